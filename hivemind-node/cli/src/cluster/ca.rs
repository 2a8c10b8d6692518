//! `hivemind ca`: prints the CA certificate, and rotates the cluster's certificate authority (CA).

use std::time::Duration;

use clap::Subcommand;
use hivemind_api::model::{
    CaCertificate, CaStatus, RetireAuthorityResult, RetireBody, RotateAuthorityResult,
};
use hivemind_api::text_table::table;
use hivemind_core::printable::{join_or, printable_lines};
use hivemind_pki::certificate_pem;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::Instant;

use super::lock_out;
use super::member_lookup::member_name;
use crate::connection::client::ApiClient;
use crate::connection::lite;
use crate::connection::server_address::{ServerArgs, node_ca_certificates};
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// The timeout for a new CA to become active. The voters copy its key from each other, and retry
/// after some seconds.
const ACTIVATION_TIMEOUT: Duration = Duration::from_secs(60);
/// After this time without a response from the node, the command no longer waits.
const MAX_SILENCE: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum CaSubcommand {
    /// List the trusted CAs
    #[command(after_help = "Example:\n  hivemind ca show")]
    Show,
    /// Create a new CA. The old one stays trusted until you retire it
    #[command(after_help = "Example:\n  hivemind ca rotate")]
    Rotate {
        /// Confirm that absent hosts may be locked out
        #[arg(long)]
        yes: bool,
    },
    /// Stop trusting the old CA after a rotation
    #[command(after_help = "Example:\n  hivemind ca retire")]
    Retire {
        /// Retire it within a day of the rotation. Use this if its key was stolen
        #[arg(long)]
        now: bool,
        /// Confirm that absent hosts may be locked out
        #[arg(long)]
        yes: bool,
    },
}

/// Prints the CA certificates that the node of this machine trusts. Without one, asks another node.
pub(crate) async fn print_certificates(
    server: &ServerArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let text: String = match server.settings() {
        Err(error) if !error.is_missing() => return Err(CliError::Usage(error.to_string())),
        Ok(settings) if lite::named().is_none() => node_ca_certificates(&settings)?
            .iter()
            .map(certificate_pem)
            .collect(),
        _ => {
            let status = fetch(&ApiClient::new(server, printer)?.with_exact_texts()).await?;
            printable_lines(
                &[status.current]
                    .into_iter()
                    .chain(status.former)
                    .map(|ca| ca.certificate)
                    .collect::<String>(),
            )
        }
    };
    printer.text(&text)
}

pub(crate) async fn show(client: &ApiClient, printer: &Printer) -> Result<(), CliError> {
    let ca_status = fetch(client).await?;
    printer.data(&ca_status, |ca_status| {
        let row = |state: &str, certificate: &CaCertificate| {
            vec![state.to_owned(), certificate.fingerprint.clone()]
        };
        let mut rows = vec![row("active", &ca_status.current)];
        rows.extend(ca_status.next.as_ref().map(|next| row("next", next)));
        rows.extend(
            ca_status
                .former
                .as_ref()
                .map(|former| row("former", former)),
        );
        table(&["STATE", "FINGERPRINT"], rows)
    })?;
    if !ca_status.issued_own_certificate {
        printer.note(
            "this node still uses a certificate of the former CA; it will get a new one soon",
        );
    }
    if ca_status.next.is_some() {
        let holders: Vec<_> = ca_status.key_holders.iter().map(member_name).collect();
        let holders = join_or(&holders, ", ", "none");
        printer.note(&format!(
            "the next CA becomes active when a majority of the voters have its key; so far: {holders}"
        ));
    }
    Ok(())
}

/// Sends a change, and names the hosts that it may lock out.
async fn change<T: DeserializeOwned + Send>(
    client: &ApiClient,
    path: &str,
    body: &impl Serialize,
    locked_out: fn(&T) -> &[String],
    yes: bool,
    printer: &Printer,
) -> Result<T, CliError> {
    let effect = "these hosts were not heard since the previous change of the CA, so this one may lock them out until `hivemind join TOKEN` runs on each";
    if !yes {
        let plan: T = client.query(&format!("{path}?dry_run=true"), body).await?;
        lock_out::ask(
            effect,
            &locked_out(&plan).iter().cloned().collect(),
            printer,
        )?;
    }
    let result: T = client.post(path, body).await?;
    if yes {
        lock_out::warn(
            effect,
            &locked_out(&result).iter().cloned().collect(),
            printer,
        );
    }
    Ok(result)
}

pub(crate) async fn rotate(
    client: &ApiClient,
    yes: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let result = change(
        client,
        "/api/v1/ca/rotate",
        &serde_json::json!({}),
        |result: &RotateAuthorityResult| &result.locked_out,
        yes,
        printer,
    )
    .await?;
    let progress = printer.progress("waiting for the voters to copy the new CA key".to_owned());
    let deadline = Instant::now() + ACTIVATION_TIMEOUT;
    let mut is_active = Ok(false);
    let mut last_answer = Instant::now();
    while !matches!(is_active, Ok(true))
        && Instant::now() < deadline
        && last_answer.elapsed() < MAX_SILENCE
    {
        is_active = fetch(client)
            .await
            .map(|ca_status| Some(ca_status.current.fingerprint) == result.fingerprint);
        if is_active.is_ok() {
            last_answer = Instant::now();
        }
        if !matches!(is_active, Ok(true)) {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
    drop(progress);
    if let Some(reason) = is_active.as_ref().err().and_then(CliError::message) {
        printer.note(&format!(
            "{reason}; check the new CA with `hivemind ca show`"
        ));
    }
    printer.result(&result, |result| {
        let state = match is_active {
            Ok(true) => "is active",
            Ok(false) => "is not active yet: a majority of the voters must have its key",
            Err(_) => "exists, but this command could not find out whether it is active",
        };
        format!(
            "the new CA {} {state}\n",
            result.fingerprint.as_deref().unwrap_or_default()
        )
    })?;
    printer.note("all nodes get new certificates soon. Export the CA certificate again for other programs (`hivemind ca`), and create new join tokens. Then \
         stop trusting the former CA with `hivemind ca retire`");
    Ok(())
}

pub(crate) async fn retire(
    client: &ApiClient,
    now: bool,
    yes: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let result = change(
        client,
        "/api/v1/ca/retire",
        &RetireBody { now },
        |result: &RetireAuthorityResult| &result.locked_out,
        yes,
        printer,
    )
    .await?;
    printer.result(&result, |_| {
        "the former CA is not trusted any more\n".to_owned()
    })
}

async fn fetch(client: &ApiClient) -> Result<CaStatus, CliError> {
    client.get("/api/v1/ca").await
}
