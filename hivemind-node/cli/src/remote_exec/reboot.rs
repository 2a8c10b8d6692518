//! `hivemind run --reboot`: what the CLI can tell before a host is touched. Each host decides again
//! in its turn.

use std::collections::BTreeSet;

use hivemind_api::model::{ServiceStatus, Status, VoterCopyState, Voters};
use hivemind_core::ids::NodeName;

use super::rollout::{Outage, RolloutArgs, last_instances, list};
use super::run_state::name_list;
use crate::connection::client::ApiClient;
use crate::connection::pagination::fetch_services;
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// Refuses a reboot that would stop halfway. `targets` is sorted.
pub(super) async fn check(
    client: &ApiClient,
    targets: &[String],
    args: &RolloutArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let is_target = |host: &String| targets.binary_search(host).is_ok();
    let mut outages = Vec::new();
    let mut unchecked = None;
    if let Some(page) = unless_denied(fetch_services(client, None, true).await)? {
        outages = last_instances(
            &page.services,
            targets,
            ServiceStatus::Maintenance,
            |listed| Outage::WithHost(&listed.host),
        );
        let with_status = |status| {
            list(page.services.iter().filter(|listed| {
                listed.status == status && is_target(&listed.host) && listed.down_since_ms.is_none()
            }))
        };
        unchecked = with_status(ServiceStatus::Unchecked);
        for (status, state) in [
            (ServiceStatus::Failing, "are failing"),
            (ServiceStatus::Warning, "have a warning"),
        ] {
            if let Some(names) = with_status(status) {
                printer.note(&format!(
                    "these instances {state}, and stop the run unless they pass after the boot: {names}"
                ));
            }
        }
    }
    match unless_denied(client.get::<Voters>("/api/v1/voters").await)? {
        Some(report) => outages.extend(needed_votes(&report, targets)),
        None => printer.note("this credential cannot list the voters, so each host checks for outages only in its turn"),
    }
    if !outages.is_empty() {
        let outages = name_list(outages.iter().map(String::as_str));
        if !args.allow_outage {
            return Err(CliError::Refused(format!(
                "nothing was rebooted, because {outages}; let another host take over, select the \
                 other hosts with --on, or pass --allow-outage"
            )));
        }
        printer.note(&format!("warning: {outages}"));
    }
    match unchecked {
        Some(names) if !args.allow_unchecked && !args.allow_outage => {
            Err(CliError::Refused(format!(
                "nothing was rebooted, because the run cannot tell whether these instances work \
             again: {names}; add `check` to their services, or pass --allow-unchecked"
            )))
        }
        Some(_) | None => Ok(()),
    }
}

/// Describes the targets without which a Raft group has no quorum.
fn needed_votes(report: &Voters, targets: &[String]) -> Option<String> {
    let mut needed = BTreeSet::new();
    let mut unready = BTreeSet::new();
    let groups = report
        .groups
        .iter()
        .filter(|group| group.tolerated_failures == 0);
    for copy in groups.flat_map(|group| &group.copies) {
        let Some(name) = &copy.member.name else {
            continue;
        };
        if copy.state != VoterCopyState::Current {
            unready.insert(name.as_str());
        } else if targets.binary_search(name).is_ok() {
            needed.insert(name.as_str());
        }
    }
    if needed.is_empty() {
        return None;
    }
    let mut text = format!(
        "a quorum needs the vote of {}",
        name_list(needed.into_iter())
    );
    if !unready.is_empty() {
        text += &format!(
            " (wait for {}; see `hivemind voters`)",
            name_list(unready.into_iter())
        );
    }
    Some(text)
}

/// The host of the node that the CLI uses. It goes last, so that the operator sees the other turns.
pub(super) async fn own_host(client: &ApiClient) -> Result<Option<NodeName>, CliError> {
    let status = unless_denied(client.get::<Status>("/api/v1/status").await)?;
    Ok(status.and_then(|status| NodeName::new(&status.name).ok()))
}

/// Whether a command plainly reboots its host.
pub(super) fn is_reboot_command(command: &[String]) -> bool {
    let words: Vec<&str> = command
        .iter()
        .flat_map(|argument| argument.split([' ', ';', '&']))
        .filter_map(|word| word.rsplit('/').next())
        .collect();
    let has_pair = |pair: [&str; 2]| words.windows(2).any(|found| found == pair);
    matches!(
        words[..],
        ["reboot", ..] | ["sh" | "bash", "-c", "reboot", ..]
    ) || has_pair(["sudo", "reboot"])
        || has_pair(["", "reboot"])
        || has_pair(["systemctl", "reboot"])
        || has_pair(["shutdown", "-r"])
}

/// The grant for runs is enough for a reboot.
fn unless_denied<T>(response: Result<T, CliError>) -> Result<Option<T>, CliError> {
    match response {
        Err(CliError::Denied(_)) => Ok(None),
        response => response.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_that_only_mentions_a_reboot_is_not_one() {
        let cases = [
            ("/sbin/reboot", true),
            ("systemctl reboot", true),
            ("apt-get upgrade && reboot", true),
            ("shutdown -r now", true),
            ("sh -c reboot", true),
            ("sudo reboot -f", true),
            ("grep -c reboot log", false),
            ("last reboot", false),
            ("cat /run/reboot-required", false),
        ];
        for (command, reboots) in cases {
            assert_eq!(
                is_reboot_command(&[command.to_owned()]),
                reboots,
                "{command}"
            );
        }
    }
}
