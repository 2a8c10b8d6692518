//! Says which turns a run has replaced, and for which runs it waits.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_api::model::Run;

use super::run_state::{RunState, name_list};
use crate::connection::client::ApiClient;
use crate::terminal::printer::Printer;

/// The number of blocking runs that are described.
const MAX_BLOCKERS: usize = 5;

pub(super) async fn note_order(client: &ApiClient, state: &RunState, printer: &Printer) {
    let mut replaced: BTreeMap<(&str, bool), Vec<&str>> = BTreeMap::new();
    for turn in &state.replaced {
        replaced
            .entry((&turn.run, turn.active))
            .or_default()
            .push(&turn.host);
    }
    for ((run, is_active), hosts) in &replaced {
        let hosts = name_list(hosts.iter().copied());
        printer.note(&if *is_active {
            format!("run {run} has begun its turn on {hosts}; that is cancelled unless its command has started")
        } else {
            format!("cancelled run {run} on {hosts}")
        });
    }
    // A host that is down has its turns later, and holds no other host back.
    let blockers: BTreeSet<&str> = state
        .targets
        .values()
        .filter(|target| !state.is_unreachable(&target.host))
        .filter_map(|target| target.waits_for.as_deref())
        .collect();
    if state.run.rollout.is_none() && !state.run.reboot {
        if !blockers.is_empty() {
            let runs = name_list(blockers.into_iter());
            printer.note(&format!(
                "on some hosts, this command waits for the end of run {runs}; commands with another --domain do not"
            ));
        }
        return;
    }
    for id in blockers.into_iter().take(MAX_BLOCKERS) {
        let reason = match RunState::load(client, id).await {
            Ok(blocker) if blocker.is_stalled() => stalled_reason(&state.run, &blocker.run),
            Ok(blocker) => reason(&state.run, &blocker.run),
            Err(_) => format!("which `hivemind runs show {id}` describes"),
        };
        printer.note(&format!("waiting for run {id}, {reason}"));
    }
}

fn stalled_reason(own: &Run, blocker: &Run) -> String {
    // Each good reboot has a host that does not respond for a while.
    let condition = if blocker.reboot {
        "unless it is just booting, "
    } else {
        ""
    };
    format!(
        "{}. Its host does not respond; {condition}`hivemind runs cancel --force {}` ends that turn",
        reason(own, blocker),
        blocker.id
    )
}

fn reason(own: &Run, blocker: &Run) -> String {
    let is_same_service = blocker.rollout.is_some() && blocker.rollout == own.rollout;
    match &blocker.rollout {
        _ if own.replace && (is_same_service || blocker.reboot) => {
            "until its current turn ends".to_owned()
        }
        Some(service) if is_same_service => format!(
            "an earlier rollout of {service}; to cancel its remaining turns, retry this command \
             with --replace"
        ),
        Some(service) if own.reboot => format!("a rollout of {service}"),
        None if blocker.reboot => "a reboot".to_owned(),
        _ => "because a host runs the commands of one --domain in order; another --domain does not wait".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_reboot_whose_host_does_not_respond_can_be_cancelled_by_force() {
        let reboot: Run = serde_json::from_value(json!({
            "id": "1.7", "author": "ops", "key": "", "time_ms": 0, "expires_ms": 0, "method": "shellcommand", "domain": "os",
            "arguments": [], "variables": [], "targets": 2, "at_once": 1, "active": 1, "succeeded": 0, "failed": 0, "reboot": true,
        }))
        .unwrap();
        let own = Run {
            reboot: false,
            ..reboot.clone()
        };
        assert!(stalled_reason(&own, &reboot).contains("`hivemind runs cancel --force 1.7`"));
    }
}
