//! Shows transfers that make no progress as a problem.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_core::ids::PublicKey;
use hivemind_core::problem::ProblemKind;
use hivemind_core::{ProblemSubject, Symptom};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use crate::NodeHandle;

/// A stall counts for this long. The transport reports a lasting one again before that.
const LIFETIME: Duration = Duration::from_secs(40);
/// The time between two checks whether the problem is over.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// The maximum number of hosts in the message.
const MAX_NAMES: usize = 8;

pub(super) async fn report_stalls(
    node: &NodeHandle,
    stalls: &mut watch::Receiver<BTreeMap<PublicKey, Instant>>,
) {
    loop {
        let problem = describe(node, &stalls.borrow_and_update());
        let is_shown = problem.is_some();
        node.report_symptoms("transfers", Vec::from_iter(problem));
        tokio::select! {
            Ok(()) = stalls.changed() => {}
            () = sleep(CHECK_INTERVAL), if is_shown => {}
            _ = node.stopped() => return,
        }
    }
}

fn describe(node: &NodeHandle, stalls: &BTreeMap<PublicKey, Instant>) -> Option<Symptom> {
    let view = node.view()?;
    let recent = stalls.iter().filter(|(_, at)| at.elapsed() < LIFETIME);
    let members = recent.filter_map(|(key, _)| view.cluster_state.member_by_key(key));
    let names: Vec<&str> = members
        .map(|member| member.name.as_str())
        .take(MAX_NAMES)
        .collect();
    if names.is_empty() {
        return None;
    }
    let message = format!(
        "a transfer to or from {} makes no progress, although small packets arrive; check the load of both hosts, and the MTU with `hivemind doctor`",
        names.join(", ")
    );
    let hosts = names
        .into_iter()
        .map(|name| ProblemSubject::Host(name.to_owned()));
    Some(Symptom::new(ProblemKind::Unreachable, "transfers", message).explained_by(hosts))
}
