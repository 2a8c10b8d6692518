//! Moves the voters of a group towards those that the control plane has chosen.
//!
//! The control plane is another Raft group, so its choice is only a goal: a group changes its
//! configuration through its own log. At each tick, its leader takes at most one of these steps:
//!
//! 1. It removes a learner that is no longer wanted.
//! 2. It adds a wanted node as a learner.
//! 3. If it must leave itself, it transfers leadership to a voter that stays, if there is one.
//! 4. It promotes the learners that have caught up, and removes surplus voters, in one change.
//!
//! # Why it is safe
//!
//! No step starts while another change is in progress, and step 4 needs a reachable majority of the
//! new voters. The steps keep no state, so a new leader simply continues from the configuration.

use std::collections::BTreeSet;

use hivemind_membership::context::Context;
use hivemind_raft::{Configuration, RaftGroup, StateMachine, VotingChange, has_majority};
use imbl::OrdMap;

use crate::groups::ReplicatedData;
use crate::groups::state::replicated_state::ReplicatedState;
use crate::ids::NodeId;
use crate::wire::event::VotingStatus;

/// What the leader does next.
#[derive(Debug, PartialEq, Eq)]
enum Step {
    Change(Vec<VotingChange>),
    /// The leader itself must leave the group.
    TransferLeadership {
        to: NodeId,
    },
}

/// As the leader, takes the next step towards the voters of the control plane. `raft_members` are
/// its voters and learners. The `spare` voters stay while they respond.
pub(super) fn follow<D: ReplicatedData>(
    group: &mut RaftGroup<ReplicatedState<D>>,
    raft_members: &OrdMap<NodeId, VotingStatus>,
    spare: &BTreeSet<NodeId>,
    ctx: &Context<'_>,
) {
    if !group.is_established() {
        return;
    }
    group.retry_snapshots(ctx.now.time);
    if group.is_changing() || group.is_stalled() {
        return;
    }
    group.release_departed_voters();
    let Some(configuration) = group
        .state()
        .map(StateMachine::configuration)
        .filter(|configuration| configuration.outgoing.is_empty())
    else {
        return;
    };
    let reachable = group.dependable_nodes(ctx);
    let staying = spare
        .intersection(&configuration.incoming)
        .filter(|node| reachable.contains(node));
    let chosen = raft_members
        .iter()
        .filter(|(_, status)| **status == VotingStatus::Voter)
        .map(|(node, _)| node);
    let wanted: BTreeSet<NodeId> = chosen.chain(staying).copied().collect();
    let caught_up: BTreeSet<NodeId> = configuration
        .learners
        .iter()
        .copied()
        .filter(|&node| group.has_caught_up(node) && reachable.contains(&node))
        .collect();
    match next_step(&configuration, &wanted, &caught_up, &reachable, ctx.node) {
        Some(Step::Change(changes)) => {
            let is_proposed = group.change_voters(&changes, ctx);
            if is_proposed {
                tracing::debug!(
                    group_id = %group.id(),
                    ?changes,
                    ?wanted,
                    ?reachable,
                    "proposed a change of voters"
                );
            }
        }
        Some(Step::TransferLeadership { to }) => {
            tracing::debug!(
                group_id = %group.id(),
                %to,
                "transferring leadership, because this voter must leave the group"
            );
            group.transfer_leadership(to);
        }
        None => {}
    }
}

/// The next step from `configuration` to the voters `wanted`. New voters first follow as learners.
/// Then they replace old voters in one joint change, so that there are never fewer voters than
/// wanted.
fn next_step(
    configuration: &Configuration,
    wanted: &BTreeSet<NodeId>,
    caught_up: &BTreeSet<NodeId>,
    reachable: &BTreeSet<NodeId>,
    leader: NodeId,
) -> Option<Step> {
    let voters = &configuration.incoming;
    let change = |node: NodeId, status: VotingStatus| VotingChange { node, status };
    // Without any wanted voter this node does not know those of the control plane.
    if wanted.is_empty() {
        return None;
    }
    if let Some(&unwanted) = configuration.learners.difference(wanted).next() {
        return Some(Step::Change(vec![change(unwanted, VotingStatus::None)]));
    }
    if let Some(&new) = wanted
        .iter()
        .find(|node| !voters.contains(node) && !configuration.learners.contains(node))
    {
        return Some(Step::Change(vec![change(new, VotingStatus::Learner)]));
    }
    let successor = voters
        .iter()
        .copied()
        .find(|node| wanted.contains(node) && reachable.contains(node));
    // A learner without a copy ignores a leader that is not eligible as a voter any more.
    if let Some(to) = successor
        && !wanted.contains(&leader)
        && !configuration.learners.is_subset(reachable)
    {
        return Some(Step::TransferLeadership { to });
    }
    let entering: Vec<NodeId> = caught_up.intersection(wanted).copied().collect();
    let surplus = (voters.len() + entering.len()).saturating_sub(wanted.len());
    // Unreachable voters leave first, and the leader last.
    let mut leaving: Vec<NodeId> = voters.difference(wanted).copied().collect();
    leaving.sort_by_cached_key(|node| (reachable.contains(node), *node == leader));
    leaving.truncate(surplus);
    let next: BTreeSet<NodeId> = voters
        .iter()
        .chain(&entering)
        .copied()
        .filter(|node| !leaving.contains(node))
        .collect();
    if (entering.is_empty() && leaving.is_empty()) || !has_majority(&next, reachable) {
        return None;
    }
    if let Some(to) = successor
        && leaving.contains(&leader)
    {
        return Some(Step::TransferLeadership { to });
    }
    let entering = entering
        .into_iter()
        .map(|node| change(node, VotingStatus::Voter));
    Some(Step::Change(
        entering
            .chain(
                leaving
                    .into_iter()
                    .map(|node| change(node, VotingStatus::None)),
            )
            .collect(),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: NodeId = NodeId::new(1, 1);
    const B: NodeId = NodeId::new(1, 2);
    const C: NodeId = NodeId::new(1, 3);
    const D: NodeId = NodeId::new(1, 4);

    fn set(nodes: &[NodeId]) -> BTreeSet<NodeId> {
        nodes.iter().copied().collect()
    }

    fn step(
        voters: &[NodeId],
        learners: &[NodeId],
        wanted: &[NodeId],
        reachable: &[NodeId],
    ) -> Option<Step> {
        let configuration = Configuration {
            incoming: set(voters),
            outgoing: BTreeSet::new(),
            learners: set(learners),
        };
        let caught_up = set(learners)
            .intersection(&set(reachable))
            .copied()
            .collect();
        next_step(&configuration, &set(wanted), &caught_up, &set(reachable), A)
    }

    fn changes(changes: &[(NodeId, VotingStatus)]) -> Option<Step> {
        Some(Step::Change(
            changes
                .iter()
                .map(|&(node, status)| VotingChange { node, status })
                .collect(),
        ))
    }

    #[test]
    fn a_failed_voter_is_replaced_in_one_change_after_its_successor_caught_up() {
        assert_eq!(
            step(&[A, B, C], &[], &[A, B, D], &[A, B]),
            changes(&[(D, VotingStatus::Learner)])
        );
        assert_eq!(
            step(&[A, B, C], &[D], &[A, B, D], &[A, B]),
            None,
            "the successor has not caught up"
        );
        let replaced = changes(&[(D, VotingStatus::Voter), (C, VotingStatus::None)]);
        assert_eq!(step(&[A, B, C], &[D], &[A, B, D], &[A, B, D]), replaced);
    }

    #[test]
    fn a_leader_that_must_leave_transfers_leadership_first() {
        assert_eq!(
            step(&[A, B, C], &[D], &[B, C, D], &[A, B, C, D]),
            Some(Step::TransferLeadership { to: B })
        );
        assert_eq!(
            step(&[A, B, C], &[D], &[B, C, D], &[A, B, C]),
            Some(Step::TransferLeadership { to: B }),
            "the learner ignores it"
        );
        assert_eq!(
            step(&[A], &[B], &[B], &[A, B]),
            changes(&[(B, VotingStatus::Voter), (A, VotingStatus::None)]),
            "there is no other voter"
        );
    }

    #[test]
    fn no_change_leads_to_a_group_without_a_quorum() {
        assert_eq!(step(&[A, B, C], &[], &[A, B], &[A, C]), None);
        assert_eq!(
            step(&[A, B, C], &[], &[A, B], &[A, B]),
            changes(&[(C, VotingStatus::None)])
        );
        assert_eq!(
            step(&[A, B, C], &[], &[], &[A, B, C]),
            None,
            "the voters of the control plane are unknown"
        );
    }
}
