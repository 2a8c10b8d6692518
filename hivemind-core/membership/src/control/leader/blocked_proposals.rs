//! Proposals that the leader holds back until a voter is demoted.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_types::ids::{NodeId, ProposalId};
use hivemind_types::time::Time;
use hivemind_types::wire::command::Proposal;
use hivemind_types::wire::control_operation::ControlOperation;

#[derive(Clone, Debug)]
pub(super) struct BlockedProposal {
    pub(super) proposal: Proposal<ControlOperation>,
    /// The voter or learner that must leave the Raft group first.
    pub(super) blocker: NodeId,
    pub(super) deadline: Time,
}

#[derive(Debug, Default)]
pub(super) struct BlockedProposals {
    blocked: Vec<BlockedProposal>,
}

impl BlockedProposals {
    pub(super) fn push(
        &mut self,
        proposal: Proposal<ControlOperation>,
        blocker: NodeId,
        deadline: Time,
    ) {
        self.blocked.push(BlockedProposal {
            proposal,
            blocker,
            deadline,
        });
    }

    pub(super) fn len(&self) -> usize {
        self.blocked.len()
    }

    pub(super) fn contains(&self, id: ProposalId) -> bool {
        self.blocked.iter().any(|blocked| blocked.proposal.id == id)
    }

    /// The voters and learners whose demotion a proposal waits for.
    pub(super) fn blockers(&self) -> impl Iterator<Item = NodeId> {
        self.blocked.iter().map(|blocked| blocked.blocker)
    }

    /// The voters to demote without a replacement, because half of the timeout of a waiting
    /// proposal is over.
    pub(super) fn urgent_blockers(&self, timeout: Duration, now: Time) -> BTreeSet<NodeId> {
        self.blocked
            .iter()
            .filter(|blocked| blocked.deadline.since(now) <= timeout / 2)
            .map(|blocked| blocked.blocker)
            .collect()
    }

    /// Whether a new membership of the same key replaces that of `node`.
    pub(super) fn supersede(&self, node: NodeId) -> bool {
        self.blocked.iter().any(|blocked| {
            blocked.blocker == node && matches!(blocked.proposal.command, ControlOperation::Join(_))
        })
    }

    /// Removes and returns the proposals that match.
    pub(super) fn take(
        &mut self,
        matches: impl Fn(&BlockedProposal) -> bool,
    ) -> Vec<BlockedProposal> {
        self.blocked.extract_if(.., |one| matches(one)).collect()
    }
}
