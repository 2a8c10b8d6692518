//! Writes what a node sees to its journal: reachability, health, elections and problems.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use hivemind_api::model::TimelineEntry;
use hivemind_core::problem::{MemberProblem, ProblemKind};
use hivemind_core::view::View;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_runtime::NodeHandle;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::entry::{entry, of_instance};
use super::journal::Journal;
use crate::catalog::{Catalog, SharedCatalog, differences, has_all_configs};

/// The minimum time between two looks at the view, and between two writes to the file.
const PAUSE: Duration = Duration::from_millis(50);

/// How often a voter looks at the problems of the cluster, and how often a failed write is repeated.
const INTERVAL: Duration = Duration::from_secs(2);

/// How often another node asks the voters for the problems.
const REMOTE_INTERVAL: Duration = Duration::from_secs(15);

/// Whether a member has the role `observer`. Its journal has all kinds of entries.
pub fn is_observer(member: &MemberInfo) -> bool {
    member.roles.iter().any(|role| role.name.as_str() == "observer")
}

/// Waits until the node is a voter or observer, and then records until it stops. `events` adds the events of the log.
pub async fn record(node: &NodeHandle, catalog: &SharedCatalog, journal: &Arc<Journal>, events: impl Future<Output = ()>) {
    let is_recorder = |view: &View| view.cluster_state.is_voter(view.node) || view.member(view.node).is_some_and(is_observer);
    let Some(view) = node.wait_for_view(is_recorder).await else { return };
    tokio::select! {
        () = events => {}
        () = follow_views(node.clone(), view, catalog, journal) => {}
        () = follow_elections(node, journal) => {}
        () = follow_problems(node, journal) => {}
        () = save(node, journal) => {}
    }
}

async fn follow_views(mut node: NodeHandle, mut old: Arc<View>, catalog: &SharedCatalog, journal: &Journal) {
    let own_name = Some(node.status().machine.name.to_string());
    let (mut new, mut known) = (Arc::clone(&old), None::<Catalog>);
    loop {
        let now = node.wall_time();
        for (from, to, failure, text) in [(&old, &new, true, "does not answer"), (&new, &old, false, "answers again")] {
            for member in to.unreachable.iter().filter(|node| from.is_reachable(**node)).filter_map(|node| new.member(*node)) {
                let (host, author) = (Some(member.name.to_string()), own_name.clone());
                journal.add(TimelineEntry { failure, host, author, ..entry(now, "member", format!("{} {text}", member.name)) });
            }
        }
        if old.condition.degraded != new.condition.degraded {
            let text = if new.condition.degraded { "no quorum of the voters answers" } else { "the voters have a quorum again" };
            journal.add(TimelineEntry {
                failure: new.condition.degraded,
                author: own_name.clone(),
                ..entry(now, "election", text.to_owned())
            });
        }
        // What a node collects after its start is not new. Without a quorum, that may never end.
        if known.is_some() || has_all_configs(&new) || new.condition.degraded {
            let former = std::mem::replace(&mut known, catalog.current());
            for (_, old, new) in former.iter().zip(&known).flat_map(|(old, new)| differences(&old.instances, &new.instances)) {
                of_instance(now, old.map(|old| &old.instance), new.map(|new| &new.instance))
                    .into_iter()
                    .for_each(|entry| journal.add(entry));
            }
        }
        old = new;
        sleep(PAUSE).await;
        let Some(view) = node.changed().await else { return };
        new = view;
    }
}

/// Only voters know the leader. Other nodes hear of a new term.
async fn follow_elections(node: &NodeHandle, journal: &Journal) {
    let mut known = None;
    while let Some(view) = node.view().filter(|_| node.is_running()) {
        let machine = node.status().machine;
        let leader = machine.leader.and_then(|leader| view.member(leader)).map(|leader| leader.name.to_string());
        let is_decided = leader.is_some() || (!view.cluster_state.is_voter(view.node) && node.time_since_leader_contact().is_some());
        if is_decided && known.replace(machine.term).is_some_and(|term| term != machine.term) {
            let text = format!("{} was elected as the leader, in term {}", leader.as_deref().unwrap_or("a voter"), machine.term);
            journal.add(TimelineEntry { host: leader, ..entry(node.wall_time(), "election", text) });
        }
        drop(view);
        node.wait_for_status(|status| known.is_none() || (status.machine.term, status.machine.leader) != (machine.term, machine.leader))
            .await;
        sleep(PAUSE).await;
    }
}

async fn follow_problems(node: &NodeHandle, journal: &Journal) {
    // Several members can report the same problem.
    let mut known = BTreeMap::new();
    while let Some((problems, is_complete)) = node.problems().await {
        let present: BTreeSet<&String> = problems.iter().map(|reported| &reported.problem.finding.message).collect();
        for (message, host) in known.extract_if(.., |message, _| is_complete && !present.contains(message)) {
            journal.add(TimelineEntry { host, ..entry(node.wall_time(), "problem", format!("solved: {message}")) });
        }
        for MemberProblem { member, problem } in problems {
            known.entry(problem.finding.message).or_insert_with_key(|message| {
                let host = Some(member.to_string());
                journal.add(TimelineEntry {
                    failure: true,
                    host: host.clone(),
                    author: host.clone(),
                    ..entry(problem.since, "problem", message.clone())
                });
                host
            });
        }
        let is_voter = node.view().is_some_and(|view| view.cluster_state.is_voter(view.node));
        sleep(if is_voter { INTERVAL } else { REMOTE_INTERVAL }).await;
    }
}

async fn save(node: &NodeHandle, journal: &Arc<Journal>) {
    let (mut added, mut problem) = (journal.subscribe(), None);
    loop {
        let (journal, now) = (Arc::clone(journal), node.wall_time());
        let Ok(result) = spawn_blocking(move || journal.save(now)).await else { return };
        if std::mem::replace(&mut problem, result.err()) != problem {
            node.set_problems_of("timeline", ProblemKind::Storage, problem.clone());
        }
        sleep(if problem.is_some() { INTERVAL } else { PAUSE }).await;
        if problem.is_none() && added.changed().await.is_err() {
            return;
        }
    }
}
