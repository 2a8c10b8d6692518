//! Names the absent hosts that a command may lock out.

use std::collections::BTreeSet;

use hivemind_api::model::{AdmittedHosts, MemberState, Members};

use crate::connection::client::ApiClient;
use crate::connection::pagination::{fetch_all, fetch_failed};
use crate::error::CliError;
use crate::terminal::input::confirm;
use crate::terminal::printer::Printer;

/// The maximum number of hosts that a warning names.
const MAX_NAMED: usize = 50;

/// Prints a warning that ends with the hosts, if there are any.
pub(crate) fn warn(effect: &str, hosts: &BTreeSet<String>, printer: &Printer) {
    if hosts.is_empty() {
        return;
    }
    let named: Vec<&str> = hosts.iter().take(MAX_NAMED).map(String::as_str).collect();
    let more = if hosts.len() > named.len() {
        format!(" and {} more", hosts.len() - named.len())
    } else {
        String::new()
    };
    printer.note(&format!("warning: {effect}: {}{more}", named.join(", ")));
}

/// Like [`warn`], and then asks for confirmation.
pub(crate) fn ask(
    effect: &str,
    hosts: &BTreeSet<String>,
    printer: &Printer,
) -> Result<(), CliError> {
    warn(effect, hosts, printer);
    confirm(hosts.is_empty(), printer)
}

/// Like [`warn`], for a command that must go on if the hosts are unknown.
pub(crate) fn warn_if_known(
    effect: &str,
    hosts: Result<BTreeSet<String>, CliError>,
    printer: &Printer,
) {
    match hosts {
        Ok(hosts) => warn(effect, &hosts, printer),
        Err(error) => printer.note(&format!(
            "warning: cannot find out which hosts this locks out; see `hivemind members --all`. \
             Cause: {}",
            error.message().unwrap_or_default()
        )),
    }
}

/// The hosts that restart, are partitioned, are down, or have never run.
pub(crate) async fn absent_hosts(client: &ApiClient) -> Result<BTreeSet<String>, CliError> {
    let listed: Members = fetch_all(client, "/api/v1/members").await?;
    let silent = listed.members.into_iter().filter(|member| {
        matches!(
            member.state,
            MemberState::Unreachable | MemberState::Restarting
        )
    });
    let failed = fetch_failed(client)
        .await?
        .into_iter()
        .map(|host| host.name);
    let admitted: AdmittedHosts = fetch_all(client, "/api/v1/admitted").await?;
    let others = admitted
        .hosts
        .into_iter()
        .filter(|host| !host.member)
        .map(|host| host.name);
    Ok(silent
        .map(|member| member.name)
        .chain(failed)
        .chain(others)
        .collect())
}

/// The members that are on ships.
pub(crate) async fn hosts_aboard(client: &ApiClient) -> Result<BTreeSet<String>, CliError> {
    let listed: Members = fetch_all(client, "/api/v1/members").await?;
    Ok(listed
        .members
        .into_iter()
        .filter(|member| member.behind_nat && member.site.is_some())
        .map(|member| member.name)
        .collect())
}
