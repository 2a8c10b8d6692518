//! Says which turns a run has replaced, and for which runs it waits.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_api::model::DescribedRun;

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
    if state.described.rollout.is_none() && !state.described.reboot {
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
            Ok(blocker) if blocker.is_stalled() && blocker.described.reboot => format!(
                "{}. Its host does not respond; if it is not just booting, `hivemind runs cancel --force {id}` ends that run",
                reason(&state.described, &blocker.described)
            ),
            Ok(blocker) if blocker.is_stalled() => format!(
                "{}. Its host does not respond; `hivemind runs cancel --force {id}` ends that turn",
                reason(&state.described, &blocker.described)
            ),
            Ok(blocker) => reason(&state.described, &blocker.described),
            Err(_) => format!("which `hivemind runs show {id}` describes"),
        };
        printer.note(&format!("waiting for run {id}, {reason}"));
    }
}

fn reason(own: &DescribedRun, blocker: &DescribedRun) -> String {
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
