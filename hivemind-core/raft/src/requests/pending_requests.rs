//! Proposals and reads that wait for a response, with their timeouts.

use std::collections::{BTreeMap, VecDeque};

use hivemind_types::ids::{BootNonce, NodeId, ProposalId};
use hivemind_types::time::Time;

use super::read_quorum::ReadQuorum;
use crate::PendingTimer;

/// Proposals of the group's owner have counters from this value on. The counters of the
/// machine start at zero.
const INTERNAL_COUNTERS: u64 = 1 << 63;

/// A node outside the group may use this fraction of the pending proposals and reads: one in four.
pub(crate) const REQUEST_SHARE: usize = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    Forwarded,
    /// This node is the leader and appends the proposal with its next write.
    Held,
    /// This node is the leader and appended the proposal to its log.
    Appended,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct PendingProposal {
    pub(crate) stage: Stage,
    pub(crate) deadline: Time,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct PendingRead {
    pub(crate) deadline: Time,
    pub(crate) retry_at: Time,
}

#[derive(Debug, Default)]
pub(crate) struct PendingRequests {
    pub(crate) proposals: BTreeMap<ProposalId, PendingProposal>,
    pub(crate) reads: BTreeMap<ProposalId, PendingRead>,
    /// Reads that Raft has confirmed, ordered by the Raft index that must be applied first.
    confirmed: VecDeque<(u64, ProposalId)>,
    /// Reads of other nodes, if this node is the leader.
    pub(crate) remote_reads: BTreeMap<ProposalId, PendingRead>,
    pub(crate) read_quorum: ReadQuorum,
    pub(crate) timer: PendingTimer,
    next_internal_counter: u64,
}

impl PendingRequests {
    /// `start` is random: ids must be unique even if the group is created twice in one process.
    pub(crate) fn new(start: u64) -> PendingRequests {
        PendingRequests {
            next_internal_counter: INTERNAL_COUNTERS | (start >> 2),
            ..PendingRequests::default()
        }
    }

    /// Creates an id for a proposal of the group's owner, or for one confirmation of a read.
    pub(crate) fn internal_id(&mut self, node: NodeId, boot: BootNonce) -> ProposalId {
        self.next_internal_counter += 1;
        ProposalId {
            node,
            boot,
            counter: self.next_internal_counter,
        }
    }

    /// Whether the owner of the group made this proposal.
    pub(crate) fn is_internal(id: ProposalId) -> bool {
        id.counter >= INTERNAL_COUNTERS
    }

    pub(crate) fn count_from(&self, node: NodeId) -> usize {
        self.proposals.keys().filter(|id| id.node == node).count()
    }

    pub(crate) fn remote_reads_from(&self, node: NodeId) -> usize {
        self.remote_reads
            .keys()
            .filter(|id| id.node == node)
            .count()
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.proposals.is_empty() && self.reads.is_empty() && self.remote_reads.is_empty()
    }

    /// Removes the pending proposals that match, and returns their ids.
    pub(crate) fn take_proposals(
        &mut self,
        matches: impl Fn(&PendingProposal) -> bool,
    ) -> Vec<ProposalId> {
        let ids: Vec<ProposalId> = self
            .proposals
            .iter()
            .filter(|(_, proposal)| matches(proposal))
            .map(|(&id, _)| id)
            .collect();
        for id in &ids {
            self.proposals.remove(id);
        }
        ids
    }

    /// Marks a read as confirmed. The response may be sent when `raft_index` is applied.
    pub(crate) fn confirm(&mut self, id: ProposalId, raft_index: u64) {
        let position = self
            .confirmed
            .partition_point(|(index, _)| *index <= raft_index);
        self.confirmed.insert(position, (raft_index, id));
    }

    pub(crate) fn is_confirmed(&self, id: ProposalId) -> bool {
        self.confirmed.iter().any(|(_, confirmed)| *confirmed == id)
    }

    /// Removes and returns the confirmed reads whose index is applied.
    pub(crate) fn take_readable(&mut self, applied_index: u64) -> Vec<ProposalId> {
        let count = self
            .confirmed
            .partition_point(|(index, _)| *index <= applied_index);
        self.confirmed.drain(..count).map(|(_, id)| id).collect()
    }

    /// Removes and returns the reads of other nodes that are not confirmed.
    pub(crate) fn take_unconfirmed(&mut self) -> Vec<ProposalId> {
        let taken: Vec<ProposalId> = self
            .remote_reads
            .keys()
            .copied()
            .filter(|id| !self.is_confirmed(*id))
            .collect();
        for id in &taken {
            self.remote_reads.remove(id);
        }
        taken
    }
}
