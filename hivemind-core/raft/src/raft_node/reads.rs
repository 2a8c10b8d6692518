//! The Raft messages of linearizable reads.
//!
//! They bypass raft-rs on the leader. It would ask all followers and learners for each read, and
//! send appends after their responses.

use bytes::Bytes;
use hivemind_types::ids::{NodeId, ProposalId};
use hivemind_types::wire::codec;
use raft::eraftpb::{Message, MessageType};

use super::RaftNode;
use crate::log::raft_log;

/// What another voter has sent for a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReadMessage {
    /// A read of the sender. `is_witness` says that the sender was in the term of this leader after
    /// the read had begun.
    Request { id: ProposalId, is_witness: bool },
    /// The sender was in the term of this leader when it got this round.
    Confirmation { round: u64 },
}

impl RaftNode {
    /// Includes the old voters of a joint configuration.
    pub(crate) fn other_voters(&self) -> Vec<NodeId> {
        let voters = self.raft.raft.prs().conf().voters().ids();
        let mut others: Vec<NodeId> = voters
            .iter()
            .map(NodeId::from_u64)
            .filter(|voter| *voter != self.id)
            .collect();
        // raft-rs keeps them in hash sets.
        others.sort_unstable();
        others
    }

    /// Whether these nodes and this one are a majority of the voters: in a joint configuration, of
    /// both sets.
    pub(crate) fn is_quorum_with(&self, others: &[NodeId]) -> bool {
        let nodes = others
            .iter()
            .chain([&self.id])
            .map(|node| node.as_u64())
            .collect();
        self.raft.raft.prs().has_quorum(&nodes)
    }

    /// A heartbeat whose response names the round. Followers of all versions respond to it without
    /// waiting for their disks.
    pub(crate) fn confirmation_request(&self, to: NodeId, round: u64) -> Bytes {
        debug_assert!(
            self.is_leader() && self.term() <= self.durable_term,
            "a leader that needed votes has a durable term"
        );
        let mut heartbeat =
            self.message_for_read(MessageType::MsgHeartbeat, to, round.to_be_bytes().to_vec());
        heartbeat.commit = self.matched(to).min(self.commit_index());
        raft_log::protobuf_bytes(&heartbeat)
    }

    /// A read of this follower that names its term. `None` if its disk does not have that term yet,
    /// or has lost something.
    pub(crate) fn witnessed_request(&self, leader: NodeId, id: ProposalId) -> Option<Bytes> {
        if self.loss.is_some() || self.term() > self.durable_term {
            return None;
        }
        let mut request =
            self.message_for_read(MessageType::MsgReadIndex, leader, codec::encode(&id));
        request.index = self.last_index();
        Some(raft_log::protobuf_bytes(&request))
    }

    fn message_for_read(&self, kind: MessageType, to: NodeId, context: Vec<u8>) -> Message {
        let mut message = Message {
            from: self.id.as_u64(),
            to: to.as_u64(),
            term: self.term(),
            ..Message::default()
        };
        message.set_msg_type(kind);
        message.context = context.into();
        message
    }

    /// `None` if the message is for raft-rs.
    ///
    /// # Errors
    /// The rule that the sender violated.
    pub(crate) fn as_read_message(
        &self,
        message: &Message,
    ) -> Result<Option<ReadMessage>, &'static str> {
        let leads_its_term = self.is_leader() && message.term == self.term();
        match message.get_msg_type() {
            MessageType::MsgReadIndex => {
                let id = codec::decode::<ProposalId, 64>(&message.context)
                    .map_err(|_| "a read without an id")?;
                if id.node.as_u64() != message.from {
                    return Err("a read in the name of another node");
                }
                // A voter with an old copy of its disk may have forgotten a later term too.
                let has_its_entries = message.index >= self.matched(id.node);
                Ok(Some(ReadMessage::Request {
                    id,
                    is_witness: leads_its_term && has_its_entries,
                }))
            }
            MessageType::MsgHeartbeatResponse if leads_its_term => {
                let round = <[u8; 8]>::try_from(&message.context[..])
                    .ok()
                    .map(u64::from_be_bytes);
                Ok(round.map(|round| ReadMessage::Confirmation { round }))
            }
            _ => Ok(None),
        }
    }
}
