//! The voters of the other Raft groups. A group replaces its voters some time after the control
//! plane has chosen others. Until then, it needs the data and the votes of its old ones, so their
//! memberships must not end.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::event::LeaveReason;

#[derive(Debug, Default)]
pub(crate) struct OtherVoters {
    voters: BTreeSet<NodeId>,
    /// The voters for which others were chosen, and since when.
    demoted_at: BTreeMap<NodeId, Time>,
}

impl OtherVoters {
    /// Replaces the known voters. `is_wanted` says whether a node should stay one.
    pub(crate) fn update(
        &mut self,
        voters: &BTreeSet<NodeId>,
        is_wanted: impl Fn(NodeId) -> bool,
        now: Time,
    ) {
        self.voters.clone_from(voters);
        self.demoted_at
            .retain(|node, _| voters.contains(node) && !is_wanted(*node));
        for &node in voters.iter().filter(|node| !is_wanted(**node)) {
            self.demoted_at.entry(node).or_insert(now);
        }
    }

    /// Whether a group needs a node too much for this command, which ends its membership. A member
    /// that failed or wants to leave stays until all groups have replaced it. An eviction, or a new
    /// membership of a node that lost its data, waits only for `max_delay` after the demotion,
    /// because a group without a quorum can never replace it.
    pub(crate) fn must_stay(
        &self,
        node: NodeId,
        command: &ControlOperation,
        max_delay: Duration,
        now: Time,
    ) -> bool {
        let can_wait = matches!(
            command,
            ControlOperation::Leave {
                reason: LeaveReason::Failed { .. } | LeaveReason::Requested,
                ..
            }
        );
        self.voters.contains(&node)
            && (can_wait
                || self
                    .demoted_at
                    .get(&node)
                    .is_none_or(|since| now.since(*since) < max_delay))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_eviction_does_not_wait_for_a_group_without_a_quorum() {
        let node = NodeId::new(1, 2);
        let max_delay = Duration::from_secs(30);
        let at = |seconds| Time::from_origin(Duration::from_secs(seconds));
        let leave = |reason| ControlOperation::Leave { node, reason };
        let mut others = OtherVoters::default();
        assert!(!others.must_stay(node, &leave(LeaveReason::Requested), max_delay, at(1)));
        others.update(&BTreeSet::from([node]), |_| true, at(1));
        assert!(
            others.must_stay(node, &leave(LeaveReason::Evicted), max_delay, at(100)),
            "it was demoted just now"
        );
        others.update(&BTreeSet::from([node]), |_| false, at(100));
        assert!(others.must_stay(node, &leave(LeaveReason::Evicted), max_delay, at(129)));
        assert!(!others.must_stay(node, &leave(LeaveReason::Evicted), max_delay, at(130)));
        assert!(others.must_stay(node, &leave(LeaveReason::Requested), max_delay, at(1_000)));
        assert!(others.must_stay(
            node,
            &leave(LeaveReason::Failed {
                reporters: Vec::new()
            }),
            max_delay,
            at(1_000)
        ));
        others.update(&BTreeSet::new(), |_| false, at(1_000));
        assert!(
            !others.must_stay(node, &leave(LeaveReason::Requested), max_delay, at(1_000)),
            "it was replaced"
        );
    }
}
