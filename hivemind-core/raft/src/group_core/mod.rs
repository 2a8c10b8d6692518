//! What all parts of a group share: raft-rs, the state, the members, and the queue of outputs.

pub(crate) mod contacts;
pub(crate) mod forwarders;
pub(crate) mod members;
pub(crate) mod output;

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use hivemind_types::Files;
use hivemind_types::error::UnknownData;
use hivemind_types::ids::{GroupId, NodeId};
use hivemind_types::time::Time;
use raft::eraftpb::Snapshot;

use self::contacts::Contacts;
use self::forwarders::Forwarders;
use self::members::Members;
use crate::log::log_clock::LogClock;
use crate::log::recovery::decode_state;
use crate::raft_node::{RaftMessage, RaftMessageBody, RaftNode};
use crate::{
    Channel, DifferingState, Environment as _, GroupMessage, GroupOutput, LogEnd, LogTail, Offer,
    RaftWrite, RepairCounts, StateMachine,
};

pub(crate) struct GroupCore<S: StateMachine> {
    pub(crate) id: GroupId,
    pub(crate) node: NodeId,
    pub(crate) raft: RaftNode,
    /// `None` if the node is a learner that waits for its first snapshot.
    pub(crate) state: Option<S>,
    /// The decoded state of the last received snapshot, with its Raft index.
    pub(crate) received_state: Option<(u64, S)>,
    pub(crate) files: Option<Arc<dyn Files>>,
    pub(crate) clock: LogClock,
    pub(crate) members: Members,
    pub(crate) contacts: Contacts,
    pub(crate) forwarders: Forwarders,
    pub(crate) outputs: VecDeque<GroupOutput<S>>,
    pub(crate) differing_state: Option<Box<DifferingState<S>>>,
    pub(crate) repair_counts: RepairCounts,
    /// Set if the group stopped on this node, because it does not know this data.
    pub(crate) unknown_data: Option<UnknownData>,
}

impl<S: StateMachine> GroupCore<S> {
    pub(crate) fn new(
        id: GroupId,
        node: NodeId,
        raft: RaftNode,
        state: Option<S>,
        now: Time,
    ) -> Self {
        let mut clock = LogClock::default();
        if let Some(state) = &state {
            clock.follow(state.log_time(), now);
        }
        GroupCore {
            id,
            node,
            raft,
            state,
            received_state: None,
            files: None,
            clock,
            members: Members::default(),
            contacts: Contacts::new(now),
            forwarders: Forwarders::default(),
            outputs: VecDeque::new(),
            differing_state: None,
            repair_counts: RepairCounts::default(),
            unknown_data: None,
        }
    }

    pub(crate) fn voters(&self) -> BTreeSet<NodeId> {
        self.state
            .as_ref()
            .map(|state| state.configuration().incoming)
            .unwrap_or_default()
    }

    pub(crate) fn has_other_voters(&self) -> bool {
        self.state
            .as_ref()
            .is_some_and(|state| !state.configuration().is_sole_voter(self.node))
    }

    pub(crate) fn set_state_aside(&mut self) {
        let Some(state) = self.state.clone() else {
            return;
        };
        let end = LogEnd {
            term: self.raft.last_term(),
            index: self.raft.applied_index(),
            time: state.log_time(),
        };
        self.differing_state = Some(Box::new(DifferingState {
            end,
            state,
            tail: self.log_tail().proposals(),
        }));
    }

    /// Sends a message to the same group on another node.
    pub(crate) fn send(
        &self,
        to: NodeId,
        channel: Channel,
        message: GroupMessage<S::Command, S::Outcome>,
        ctx: &mut S::Context<'_>,
    ) {
        let (channel, message) = S::wrap(self.id, channel, message);
        ctx.transmit(to, channel, message);
    }

    /// Sends the entries and the commit that the leader has deferred for the selected followers.
    pub(crate) fn send_deferred(
        &mut self,
        is_selected: impl Fn(NodeId) -> bool,
        ctx: &mut S::Context<'_>,
    ) {
        let messages = self.raft.release_deferred(is_selected, ctx.now().time);
        self.send_raft_messages(messages, ctx);
    }

    pub(crate) fn note_reader(&mut self, node: NodeId, ctx: &mut S::Context<'_>) {
        self.raft.rounds.on_reader(node);
        self.send_deferred(|follower| follower == node, ctx);
    }

    /// Responds to a request of another node, directly and through the voter that forwarded it. A
    /// large response takes only the way of its request.
    pub(crate) fn answer(
        &mut self,
        to: NodeId,
        answer: GroupMessage<S::Command, S::Outcome>,
        ctx: &mut S::Context<'_>,
    ) {
        let forwarder = self.forwarders.of(to);
        // A caller that has its response may read the data there next.
        self.send_deferred(
            |follower| follower == to || Some(follower) == forwarder,
            ctx,
        );
        let (channel, message) = S::wrap(self.id, Channel::Ordered, answer);
        if let Some(forwarder) = forwarder {
            ctx.transmit(forwarder, channel, message.clone());
            if channel == Channel::Bulk {
                return;
            }
        }
        ctx.transmit(to, channel, message);
    }

    /// Whether to pass Raft messages from this node to raft-rs.
    ///
    /// raft-rs adopts any higher term, whoever sends it. Therefore only voters and learners of the
    /// latest known configuration may send messages: the applied one, or the observed one if that
    /// is newer. Nodes that an unapplied entry adds are accepted too. A voter that was disconnected
    /// while all others were replaced accepts the new ones as soon as it has observed them.
    pub(crate) fn accepts_raft_from(&self, from: NodeId) -> bool {
        if !S::HAS_OBSERVED_MEMBERS {
            return true;
        }
        let applied = self.state.as_ref().map(StateMachine::position);
        let is_in_group = self
            .members
            .is_listed(from, applied)
            .unwrap_or_else(|| self.raft.is_in_configuration(from));
        is_in_group || self.raft.is_added_by_log(from)
    }

    pub(crate) fn persist(&mut self, number: u64, writes: Vec<RaftWrite>) {
        self.outputs
            .push_back(GroupOutput::Persist { number, writes });
    }

    /// Stops the group on this node. It must not apply anything after data that it does not know.
    pub(crate) fn stop(&mut self, data: UnknownData) {
        self.unknown_data = Some(data);
        self.outputs.push_back(GroupOutput::UnknownData(data));
    }

    pub(crate) fn log_tail(&self) -> LogTail<'_, S> {
        LogTail {
            raft: &self.raft,
            state: self.state.as_ref(),
        }
    }

    pub(crate) fn send_raft_messages(&self, messages: Vec<RaftMessage>, ctx: &mut S::Context<'_>) {
        for RaftMessage { to, content } in messages {
            let (channel, message) = match content {
                RaftMessageBody::Raft(bytes) => (Channel::Ordered, GroupMessage::Raft(bytes)),
                RaftMessageBody::Bulk(bytes) => (Channel::Bulk, GroupMessage::Raft(bytes)),
                RaftMessageBody::SnapshotChunk(chunk) => {
                    (Channel::Bulk, GroupMessage::SnapshotChunk(chunk))
                }
            };
            self.send(to, channel, message, ctx);
        }
    }

    pub(crate) fn provide_entry(&mut self, after: u64) {
        if self.raft.is_established() && self.raft.last_index() <= after {
            self.raft.propose_nothing();
        }
    }

    pub(crate) fn is_voter_or_learner(&self) -> bool {
        self.state.is_some() && !self.members.is_removed
    }

    pub(crate) fn is_in_group(&self, node: NodeId) -> bool {
        self.state
            .as_ref()
            .is_some_and(|state| state.is_in_group(node))
    }

    /// Updates whether this node is a voter or learner. A removed node keeps its log and vote. If
    /// it is added again, it must not have forgotten what it acknowledged.
    ///
    /// A removed node may still apply entries from before its removal. They do not make it a voter
    /// again.
    pub(crate) fn update_membership(&mut self) {
        let state = self.state.as_ref();
        if state.is_none_or(|state| {
            state.is_in_group(self.node)
                && !self
                    .members
                    .is_observed_as_removed(self.node, state.position())
        }) {
            self.members.is_removed = false;
        } else {
            self.mark_removed();
        }
    }

    pub(crate) fn mark_removed(&mut self) {
        if !self.members.is_removed {
            self.members.is_removed = true;
            self.outputs.push_back(GroupOutput::Removed);
        }
    }

    pub(crate) fn needed_voters(&self) -> BTreeSet<NodeId> {
        let Some(configuration) = self.state.as_ref().map(StateMachine::configuration) else {
            return self.members.departed_voters.clone();
        };
        let mut voters = configuration.incoming;
        voters.extend(
            configuration
                .outgoing
                .iter()
                .chain(&self.members.departed_voters),
        );
        voters
    }

    /// Passes a snapshot to raft-rs, and keeps its decoded state until the snapshot is durable.
    pub(crate) fn step_snapshot(&mut self, offer: Offer<S>) {
        let index = offer.index();
        if self.raft.step_snapshot(offer.message) {
            self.received_state = Some((index, offer.state));
        }
    }

    /// The state and the index of the last of these snapshots, which have become durable.
    pub(crate) fn take_installed(&mut self, snapshots: &[Snapshot]) -> Option<(S, u64)> {
        let mut installed = None;
        for snapshot in snapshots {
            let index = snapshot.get_metadata().index;
            let state = match self.received_state.take().filter(|(at, _)| *at == index) {
                Some((_, state)) => state,
                None => decode_state(snapshot).expect("the snapshot was validated when it arrived"),
            };
            installed = Some((state, index));
        }
        installed
    }
}
