//! The task that turns what a node sees into occurrences.

use std::sync::Arc;
use std::time::Duration;

use hivemind_core::problem::ProblemKind;
use hivemind_core::view::View;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_runtime::NodeHandle;
use hivemind_sections::limits::MAX_INSTANCES;
use hivemind_types::map_changes::differences;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

use super::membership;
use super::occurrence::Fact;
use super::problem_changes::{OpenProblems, ProblemChange};
use super::problem_file;
use super::store::History;
use super::timeline::Journal;
use crate::catalog::{SharedCatalog, has_all_configs};

/// The minimum time between two looks at the view, and between two writes to the file.
const PAUSE: Duration = Duration::from_millis(50);

/// A look converts all instances of a changed host. This further pause for each lets one look cover
/// a series of registrations.
const PAUSE_PER_INSTANCE: Duration = Duration::from_micros(500);

/// How often a voter looks at the problems of the cluster, and how often a failed write is retried.
const INTERVAL: Duration = Duration::from_secs(2);

/// How often another node asks the voters for the problems.
const REMOTE_INTERVAL: Duration = Duration::from_secs(15);

/// The same on a ship, where each list crosses the link ashore.
const SHIP_INTERVAL: Duration = Duration::from_mins(10);

/// Whether a member has the role `observer`. Its journal has all kinds of entries.
pub fn is_observer(member: &MemberInfo) -> bool {
    member
        .roles
        .iter()
        .any(|role| role.name.as_str() == "observer")
}

pub(crate) fn keeps_journal(view: &View) -> bool {
    view.cluster_state.is_voter(view.node) || view.member(view.node).is_some_and(is_observer)
}

/// Fills the history of a node until the node stops.
pub async fn record(node: &NodeHandle, catalog: &SharedCatalog, history: &History) {
    tokio::select! {
        () = membership::follow(node, history) => {}
        () = keep_journal(node, catalog, history) => {}
    }
}

/// Adds what only the timeline shows, once the node is a voter or observer. It would cost each
/// other non-voter a catalog, and requests to the voters.
async fn keep_journal(node: &NodeHandle, catalog: &SharedCatalog, history: &History) {
    if node.wait_for_view(keeps_journal).await.is_none() {
        return;
    }
    history.start_journal(node.status().machine.name.to_string());
    tokio::select! {
        () = follow_instances(node.clone(), catalog, history) => {}
        () = follow_elections(node, history) => {}
        () = follow_problems(node, history) => {}
        () = save(node, history.journal()) => {}
    }
}

async fn follow_instances(mut node: NodeHandle, catalog: &SharedCatalog, history: &History) {
    // What a node collects after its start is not new. Without a quorum, that may never end.
    while !node
        .view()
        .is_some_and(|view| has_all_configs(&view) || view.condition.degraded)
    {
        if !next_view(&mut node).await {
            return;
        }
    }
    let Some(mut known) = catalog.current() else {
        return;
    };
    while next_view(&mut node).await {
        let Some(current) = catalog.current() else {
            continue;
        };
        let now = node.wall_time();
        for (_, old, new) in differences(&known.with_down, &current.with_down) {
            let (old, new) = (old.cloned(), new.cloned());
            history.add(now, Fact::InstanceChanged { old, new });
        }
        let instances = current.largest_changed_host(&known).min(MAX_INSTANCES);
        known = current;
        sleep(PAUSE_PER_INSTANCE * u32::try_from(instances).expect("the limit is small")).await;
    }
}

/// Waits for a new view. Returns false if the node has stopped.
async fn next_view(node: &mut NodeHandle) -> bool {
    sleep(PAUSE).await;
    node.changed().await.is_some()
}

/// Only voters know the leader. Other nodes hear of a new term.
async fn follow_elections(node: &NodeHandle, history: &History) {
    let mut known = None;
    while let Some(view) = node.view()
        && node.is_running()
    {
        let machine = node.status().machine;
        let leader = machine
            .leader
            .and_then(|leader| view.member(leader))
            .map(|leader| leader.name.to_string());
        let is_decided = leader.is_some()
            || (!view.cluster_state.is_voter(view.node)
                && node.time_since_leader_contact().is_some());
        if is_decided
            && known
                .replace(machine.term)
                .is_some_and(|term| term != machine.term)
        {
            history.add(
                node.wall_time(),
                Fact::Elected {
                    leader,
                    term: machine.term,
                },
            );
        }
        drop(view);
        node.wait_for_status(|status| {
            known.is_none()
                || (status.machine.term, status.machine.leader) != (machine.term, machine.leader)
        })
        .await;
        sleep(PAUSE).await;
    }
}

async fn follow_problems(node: &NodeHandle, history: &History) {
    let mut open = OpenProblems::restored(problem_file::load(node).await, Instant::now());
    let mut is_saved = true;
    while let Some(list) = node.problem_list().await {
        for (change, problem) in open.update(&list, Instant::now()) {
            let time = if change == ProblemChange::Began {
                problem.since
            } else {
                node.wall_time()
            };
            history.add(time, Fact::Problem(change, Box::new(problem)));
            is_saved = false;
        }
        if !is_saved {
            // The journal reports a disk that fails.
            is_saved = problem_file::save(node, open.problems())
                .await
                .inspect_err(|error| tracing::debug!(%error, "cannot save the open problems"))
                .is_ok();
        }
        let interval = match node.view() {
            Some(view) if view.cluster_state.is_voter(view.node) => INTERVAL,
            Some(view) if view.cluster_state.is_aboard(view.node) => SHIP_INTERVAL,
            _ => REMOTE_INTERVAL,
        };
        sleep(interval).await;
    }
}

async fn save(node: &NodeHandle, journal: &Arc<Journal>) {
    let mut added = journal.subscribe();
    let mut problem = None;
    loop {
        let journal = Arc::clone(journal);
        let now = node.wall_time();
        let budget = node.disk_budget();
        let Ok(result) = spawn_blocking(move || journal.save(now, &budget)).await else {
            return;
        };
        if std::mem::replace(&mut problem, result.err()) != problem {
            node.set_problems_of("timeline", ProblemKind::Storage, problem.clone());
        }
        sleep(if problem.is_some() { INTERVAL } else { PAUSE }).await;
        if problem.is_none() && added.changed().await.is_err() {
            return;
        }
    }
}
