//! The option `--wait` of a drain. Scripts stop the service next, so it fails if clients may still
//! be sent there.

use std::time::Duration;

use hivemind_api::model::{Listeners, OutdatedProxy};
use hivemind_sections::catalog::names;
use serde_json::Value;
use tokio::time::sleep;

use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// Clients may cache DNS answers for 5 s, and proxies need some time to load their new
/// configuration.
const DRAIN_TIME: Duration = Duration::from_secs(10);
/// A proxy also lacks changes during each reload, or while its daemon restarts. So it is asked this
/// often.
const ATTEMPTS: u32 = 10;
const PAUSE: Duration = Duration::from_secs(1);

/// Waits until clients have noticed the drain of these services, or says how long that takes.
/// `None` stands for any service.
pub(crate) async fn wait_for_clients(
    client: &ApiClient,
    wait: bool,
    services: Option<&[&str]>,
    printer: &Printer,
) -> Result<(), CliError> {
    if !wait {
        let seconds = DRAIN_TIME.as_secs();
        printer.note(&format!(
            "clients may send new requests for up to {seconds} s; with --wait, the command waits for that"
        ));
        return Ok(());
    }
    sleep(DRAIN_TIME).await;
    confirm(client, services, printer)
        .await
        .map_err(|error| error.after("the drain is saved, but clients may still send requests"))
}

async fn confirm(
    client: &ApiClient,
    services: Option<&[&str]>,
    printer: &Printer,
) -> Result<(), CliError> {
    let is_affected = |proxy: &&OutdatedProxy| {
        services.is_none_or(|services| {
            services
                .iter()
                .any(|name| proxy.affects(&names::label(name)))
        })
    };
    let mut attempts = 0;
    loop {
        let listeners: Listeners = match client.get("/api/v1/listeners").await {
            // A grant for one service does not include this route.
            Err(CliError::Denied(_)) => return Ok(()),
            answer => answer?,
        };
        let Some(OutdatedProxy { host, .. }) = listeners.outdated_proxies.iter().find(is_affected)
        else {
            // Such a server is usually dead, which must not hold up the work on other hosts.
            if !listeners.silent_dns_servers.is_empty() {
                let hosts = listeners.silent_dns_servers.join(", ");
                printer.note(&format!(
                    "warning: no confirmation of the drain from {hosts}; a partitioned DNS \
                     server still answers with drained instances; see `hivemind problems`"
                ));
            }
            return if listeners.hosts.is_empty() {
                require_voters(client).await
            } else {
                Ok(())
            };
        };
        attempts += 1;
        if attempts == ATTEMPTS {
            return Err(CliError::NoAnswer(format!(
                "nginx on {host} has not loaded the drain; see `hivemind problems`"
            )));
        }
        sleep(PAUSE).await;
    }
}

/// No DNS server or proxy has responded. The cluster may have none, or this host is partitioned.
async fn require_voters(client: &ApiClient) -> Result<(), CliError> {
    match client
        .get::<Value>("/api/v1/members?consistency=linearizable")
        .await
    {
        Ok(_) => Ok(()),
        Err(error) => Err(CliError::NoAnswer(format!(
            "this host reaches no proxy, no DNS server and no quorum; check its network. Cause: {}",
            error.message().unwrap_or_default()
        ))),
    }
}
