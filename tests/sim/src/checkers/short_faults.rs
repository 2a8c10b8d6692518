//! S14: a fault that ends before its time limit changes no vote, replica, session or bound entry.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_core::regions::{GLOBAL, RegionState, StreamName, SubjectFilter};
use hivemind_core::wire::timing::Timing;
use hivemind_records::{Query, Reply};

use super::{Invariant, RegionReply, Violation, ask_region};
use crate::world::World;

/// The leader last heard a voter up to one heartbeat before its fault, and notices its return at
/// the next review.
const HEARTBEAT_MARGIN: Duration = Duration::from_secs(1);

/// The checker of S14. Create it in a healthy cluster, just before a fault.
#[derive(Debug)]
pub struct ShortFaultChecker {
    /// What must stay. `None` if the fault is long enough to change it.
    votes: Option<BTreeSet<String>>,
    ties: Option<BTreeSet<String>>,
}

impl ShortFaultChecker {
    /// Notes what a fault of this length must not change.
    pub fn new(world: &World, length: Duration) -> Self {
        let timing = world
            .cluster_state()
            .and_then(|state| state.timing())
            .unwrap_or_else(|| Timing::of(world.settings()));
        ShortFaultChecker {
            votes: (length + HEARTBEAT_MARGIN < timing.replace_after).then(|| votes(world)),
            ties: (length < timing.release_after).then(|| ties(world)),
        }
    }

    /// Call this during the fault, and after it.
    ///
    /// # Errors
    /// A violation of S14.
    pub fn check(&self, world: &World) -> Result<(), Violation> {
        for (before, now) in [(&self.votes, votes(world)), (&self.ties, ties(world))] {
            if let Some(changed) = before
                .as_ref()
                .and_then(|before| before.symmetric_difference(&now).next())
            {
                return Err(world.context(world.last_active()).violation(
                    Invariant::S14,
                    format!("a short fault has changed {changed}"),
                ));
            }
        }
        Ok(())
    }
}

/// The votes that the control plane has chosen, and the replicas that these members have.
fn votes(world: &World) -> BTreeSet<String> {
    let Some(state) = world.cluster_state() else {
        return BTreeSet::new();
    };
    let global = state.raft_members().keys().map(|node| (GLOBAL, *node));
    let regions = state
        .regions()
        .iter()
        .flat_map(|(group, region)| region.members().map(|node| (*group, node)));
    let mut votes: BTreeSet<String> = state
        .voters()
        .map(|node| format!("the vote of {node} in the control plane"))
        .collect();
    for (group, node) in global.chain(regions) {
        let process = world
            .slot_of_member(node)
            .and_then(|slot| world.node(slot).process.as_ref());
        let copy = process.and_then(|process| {
            process
                .machine
                .groups()
                .find(|status| status.group == group && status.applied.is_some())
        });
        votes.insert(format!(
            "the copy of {group:?} on {node}, with the voters {:?}",
            copy.map(|copy| copy.voters)
        ));
    }
    votes
}

/// The sessions, and the hosts whose bound entries the leader would keep.
fn ties(world: &World) -> BTreeSet<String> {
    let hosts = world.nodes().iter().filter(|node| {
        world
            .cluster_state()
            .is_some_and(|state| state.holds_ties_of(&node.name))
    });
    let mut ties: BTreeSet<String> = hosts
        .map(|node| format!("the bound entries of {}", node.name))
        .collect();
    ties.extend(
        session_ids(world)
            .into_iter()
            .map(|id| format!("the session {id}")),
    );
    ties
}

/// The sessions in the most recent replica of the region.
pub(crate) fn session_ids(world: &World) -> BTreeSet<String> {
    let list = |region: &RegionState| {
        let stream = StreamName::sessions();
        ask_region(
            region,
            &Query::Newest {
                stream,
                filter: SubjectFilter::all(),
                prefix: String::new(),
                after: None,
                limit: u32::MAX,
            },
        )
    };
    match world.region_copy().map(|(_, region)| list(&region)) {
        Some(Ok(RegionReply::Accepted(Reply::Page(page)))) => page
            .records
            .iter()
            .map(|record| record.subject.as_str().to_owned())
            .collect(),
        _ => BTreeSet::new(),
    }
}
