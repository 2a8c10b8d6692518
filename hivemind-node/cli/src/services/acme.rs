//! `hivemind acme`: automatic certificates for the routes with `certificate = "auto"`.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use hivemind_api::model::{
    AcmeChange, AcmeDisableBody, AcmeEnableBody, AcmeName, AcmeRetryBody, AcmeStatus,
};
use hivemind_api::text_table::table;
use hivemind_sections::{Url, is_known_staging_ca};

use crate::connection::client::ApiClient;
use crate::connection::features::require_newest_feature;
use crate::error::CliError;
use crate::system_clock::{format_time, wall_time};
use crate::terminal::input::confirm_effect;
use crate::terminal::printer::{Printer, counted};

const PATH: &str = "/api/v1/acme";

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum AcmeSubcommand {
    /// Allow automatic certificates for domains, and for the names below them
    ///
    /// Repeat it to add domains. The options that you leave out then stay as they are, and the
    /// domains that you leave out keep their CA.
    #[command(
        after_help = "Example:\n  hivemind acme enable example.org --agree-tos --email ops@example.org"
    )]
    Enable(EnableArgs),
    /// Stop ordering and renewing. The proxies keep the certificates that they have
    #[command(after_help = "Example:\n  hivemind acme disable example.org")]
    Disable {
        /// Domains to remove. Default: all
        #[arg(value_name = "DOMAIN")]
        domains: Vec<String>,
        /// Confirm that certificates which routes use will expire
        #[arg(long)]
        yes: bool,
    },
    /// Repeat failed orders now, for example after you have opened the firewall
    #[command(after_help = "Example:\n  hivemind acme retry www.example.org")]
    Retry {
        /// Server name. Default: all that have failed
        name: Option<String>,
    },
    /// Replace the account and all certificates, for example after a proxy was stolen
    #[command(after_help = "Example:\n  hivemind acme rotate")]
    Rotate,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct EnableArgs {
    /// Domains to allow
    #[arg(value_name = "DOMAIN", required = true)]
    domains: Vec<String>,
    /// Agree to the CA's terms of service. Without it, the command only says where they are
    #[arg(long)]
    agree_tos: bool,
    /// Address at which the CA can reach you
    #[arg(long, value_name = "ADDRESS")]
    email: Option<String>,
    /// ACME directory of the CA for these domains. Default: the cluster's CA, or Let's Encrypt
    #[arg(long, value_name = "URL")]
    directory: Option<String>,
    /// Certificate to trust for that URL, if the CA is private
    #[arg(long, value_name = "FILE", requires = "directory")]
    directory_ca: Option<PathBuf>,
    /// Use Let's Encrypt's staging CA, or mark --directory as one. Working sites stay as they are.
    /// `false` returns to the trusted CA
    #[arg(long, value_name = "true|false", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    staging: Option<bool>,
}

pub(crate) async fn run(
    client: &ApiClient,
    subcommand: Option<&AcmeSubcommand>,
    printer: &Printer,
) -> Result<(), CliError> {
    match subcommand {
        None => show(client, printer).await,
        Some(AcmeSubcommand::Enable(args)) => enable(client, args, printer).await,
        Some(AcmeSubcommand::Disable { domains, yes }) => {
            disable(client, domains, *yes, printer).await
        }
        Some(AcmeSubcommand::Retry { name }) => retry(client, name.as_ref(), printer).await,
        Some(AcmeSubcommand::Rotate) => rotate(client, printer).await,
    }
}

async fn show(client: &ApiClient, printer: &Printer) -> Result<(), CliError> {
    let status: AcmeStatus = client.get(PATH).await?;
    printer.data(&status, |status| {
        describe_settings(status) + &describe_names(status)
    })?;
    if status.domains.is_empty() {
        printer.note("to get certificates, run `hivemind acme enable DOMAIN`");
    } else {
        note_next_step(&status, printer);
    }
    Ok(())
}

async fn enable(client: &ApiClient, args: &EnableArgs, printer: &Printer) -> Result<(), CliError> {
    let mut body = AcmeEnableBody::default();
    body.domains.clone_from(&args.domains);
    body.agree_tos = args.agree_tos;
    body.email.clone_from(&args.email);
    body.directory.clone_from(&args.directory);
    body.directory_ca = args.directory_ca.as_deref().map(read_ca).transpose()?;
    body.staging = args.staging;
    // A voter of version 0.1.5 would give the CA to all domains, and replace their certificates.
    if is_unsafe_for_older_voters(client, args).await? {
        let what = "a staging CA, or a CA for only some domains,";
        require_newest_feature(client, what).await?;
    }
    let change: AcmeChange = client.post(&format!("{PATH}/enable"), &body).await?;
    printer.result(&change, |change| describe_settings(&change.status))?;
    if let Some(warning) = &change.warning {
        printer.note(&format!(
            "warning: {warning}. The proxies try it too, and `hivemind acme` shows their result"
        ));
    }
    note_next_step(&change.status, printer);
    Ok(())
}

async fn is_unsafe_for_older_voters(
    client: &ApiClient,
    args: &EnableArgs,
) -> Result<bool, CliError> {
    let (Some(directory), None) = (&args.directory, args.staging) else {
        return Ok(args.staging.is_some());
    };
    let status: AcmeStatus = client.get(PATH).await?;
    let names_all = status.domains.iter().all(|one| args.domains.contains(one));
    let is_change = status.directory.as_ref() != Some(directory);
    Ok(is_change && (!names_all || is_known_staging_ca(directory)))
}

fn read_ca(file: &Path) -> Result<String, CliError> {
    hivemind_base::atomic_file::read_text(file).map_err(|error| {
        CliError::Usage(format!(
            "cannot read {}: {error}; --directory-ca needs a certificate in PEM format",
            file.display()
        ))
    })
}

async fn disable(
    client: &ApiClient,
    domains: &[String],
    yes: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let body = AcmeDisableBody {
        domains: domains.to_vec(),
    };
    let path = format!("{PATH}/disable");
    if !yes {
        let before: AcmeStatus = client.get(PATH).await?;
        let plan: AcmeChange = client.query(&format!("{path}?dry_run=true"), &body).await?;
        let ended = unrenewed(&plan.status).saturating_sub(unrenewed(&before));
        let effect = format!(
            "this ends the renewal of {} that routes use",
            counted(ended, "certificate")
        );
        confirm_effect(ended == 0, &effect, printer)?;
    }
    let change: AcmeChange = client.post(&path, &body).await?;
    printer.result(&change, |change| describe_settings(&change.status))?;
    if let Some(warning) = &change.warning {
        printer.note(&format!("warning: {warning}"));
    }
    let left = unrenewed(&change.status);
    if left > 0 {
        printer.note(&format!(
            "warning: routes use {} that will expire; `hivemind acme` says when",
            counted(left, "certificate")
        ));
    }
    Ok(())
}

/// The number of certificates that routes use, and that no proxy will renew.
fn unrenewed(status: &AcmeStatus) -> u64 {
    let is_left = |name: &&AcmeName| name.expires_ms.is_some() && name.renewal_ms.is_none();
    status.names.iter().filter(is_left).count() as u64
}

async fn retry(
    client: &ApiClient,
    name: Option<&String>,
    printer: &Printer,
) -> Result<(), CliError> {
    let body = AcmeRetryBody {
        // People paste the address from their browser.
        name: name.map(|name| {
            Url::split(name)
                .host()
                .trim_end_matches('.')
                .to_ascii_lowercase()
        }),
    };
    let change: AcmeChange = client.post(&format!("{PATH}/retry"), &body).await?;
    printer.result(&change, |change| {
        let status = &change.status;
        let is_chosen = |one: &&AcmeName| body.name.as_ref().is_none_or(|name| *name == one.name);
        let mut chosen = status.names.iter().filter(is_chosen);
        let has_failed = chosen.any(|one| one.next_attempt_ms.is_some());
        if has_failed || status.account_error.is_some() {
            "a proxy tries again now; `hivemind acme` shows the result\n".to_owned()
        } else {
            "no order has failed\n".to_owned()
        }
    })
}

async fn rotate(client: &ApiClient, printer: &Printer) -> Result<(), CliError> {
    let path = format!("{PATH}/rotate");
    let change: AcmeChange = client.post(&path, &serde_json::json!({})).await?;
    printer.result(&change, |_| {
        "the proxies get a new account and new certificates; `hivemind acme` shows the result\n"
            .to_owned()
    })
}

fn note_next_step(status: &AcmeStatus, printer: &Printer) {
    if let Some(domain) = status.staging_domains.first() {
        printer.note(&format!(
            "a site that has a trusted certificate or plain HTTP keeps it; to end the trial, run `hivemind acme enable {domain} --agree-tos --staging=false`"
        ));
    }
    if !status.own_certificate_on.is_empty() {
        printer.note(&format!(
            "routes use your own certificate named `auto` on {}; remove its files there to get automatic ones",
            status.own_certificate_on.join(", ")
        ));
    } else if !status.has_proxy {
        printer.note("no host has the role nginx, so none orders certificates yet");
    } else if status.names.is_empty() {
        printer.note(
            "each route with `certificate = \"auto\"` gets one; `hivemind routes` shows its state",
        );
    } else if status.names.iter().any(is_being_ordered) {
        printer.note("an order takes seconds; if it lasts, see `hivemind problems`");
    }
}

fn is_being_ordered(name: &AcmeName) -> bool {
    name.expires_ms.is_none() && name.error.is_none()
}

fn describe_settings(status: &AcmeStatus) -> String {
    let Some(directory) = &status.directory else {
        return "automatic certificates are off\n".to_owned();
    };
    let mut domains_by_source: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for domain in &status.domains {
        let mut source = status
            .other_directories
            .get(domain)
            .unwrap_or(directory)
            .clone();
        if status.staging_domains.contains(domain) {
            source.push_str(", a staging CA");
        }
        domains_by_source.entry(source).or_default().push(domain);
    }
    let mut text = String::new();
    for (source, domains) in domains_by_source {
        let domains = domains.join(", ");
        let _ = writeln!(
            text,
            "automatic certificates for {domains} come from {source}"
        );
    }
    text
}

fn describe_names(status: &AcmeStatus) -> String {
    let mut text = String::new();
    if !status.names.is_empty() {
        let row = |name: &AcmeName| {
            let time = |time: Option<u64>| time.map(|_| format_time(time)).unwrap_or_default();
            vec![
                name.name.clone(),
                state(name).to_owned(),
                time(name.expires_ms),
                time(name.next_attempt_ms.or(name.renewal_ms)),
            ]
        };
        let rows = status.names.iter().map(row);
        text = format!(
            "\n{}",
            table(&["NAME", "STATE", "EXPIRES", "NEXT ORDER"], rows)
        );
    }
    let mut errors = String::new();
    for name in &status.names {
        if let Some(error) = &name.error {
            let _ = writeln!(errors, "{}: {error}", name.name);
        }
    }
    if status
        .names
        .iter()
        .any(|name| name.next_attempt_ms.is_some())
    {
        errors.push_str(
            "the proxies notice a repair of DNS; after another one, run `hivemind acme retry`\n",
        );
    } else if let Some(error) = &status.account_error {
        let _ = writeln!(errors, "{error}");
    }
    if let Some(error) = &status.deactivation_error {
        let _ = writeln!(errors, "{error}");
    }
    if !errors.is_empty() {
        let _ = write!(text, "\n{errors}");
    }
    text
}

fn state(name: &AcmeName) -> &'static str {
    match (name.expires_ms, &name.error) {
        (Some(expiry), _) if expiry <= wall_time().0 => "expired",
        (Some(_), _) if name.staging => "staging",
        (Some(_), None) => "valid",
        (Some(_), Some(_)) => "not renewed",
        (None, None) => "ordering",
        (None, Some(_)) => "failed",
    }
}
