//! Logs the decisions behind changes of the leader, the term and the voters.
//!
//! Heartbeats and entries cause no line, so a stable group is silent.

use hivemind_types::ids::NodeId;
use raft::StateRole;
use raft::eraftpb::{Message, MessageType};

use super::RaftNode;

/// Logs at `debug`, with the group, the id and the term of a [`RaftNode`].
macro_rules! log_decision {
    ($raft:expr, $($rest:tt)+) => {
        tracing::debug!(group = %$raft.group, node = %$raft.id, term = $raft.term(), $($rest)+)
    };
}
pub(crate) use log_decision;

/// What the log says about a request for a vote or pre-vote.
pub(super) struct VoteRequest {
    candidate: NodeId,
    pre_vote: bool,
    /// The reason, in case raft-rs refuses it.
    objection: &'static str,
}

/// Why a message of this type has changed the role, the leader or the term.
pub(super) fn reason_of(kind: MessageType) -> &'static str {
    match kind {
        MessageType::MsgAppend | MessageType::MsgHeartbeat => "a leader has sent a message",
        MessageType::MsgRequestVote => "a candidate has a later term",
        MessageType::MsgRequestPreVoteResponse => "a response has decided the pre-vote",
        MessageType::MsgRequestVoteResponse => "a response has decided the election",
        MessageType::MsgTimeoutNow => "the leader transfers its leadership",
        _ => "a peer has a later term",
    }
}

impl RaftNode {
    pub(super) fn log_role(&self, before: StateRole, reason: &str, peer: Option<NodeId>) {
        let peer = peer.map(tracing::field::display);
        let decision = match self.raft.raft.state {
            StateRole::PreCandidate => "starting a pre-vote",
            StateRole::Candidate => "starting an election",
            StateRole::Leader => "won the election",
            StateRole::Follower if before == StateRole::Leader => "stepping down",
            StateRole::Follower if self.leader().is_some() => "following a leader",
            StateRole::Follower => "waiting for a leader",
        };
        log_decision!(self, peer, reason, "{decision}");
    }

    /// Call this before raft-rs gets the message.
    pub(super) fn as_vote_request(&self, message: &Message) -> Option<VoteRequest> {
        let pre_vote = match message.get_msg_type() {
            MessageType::MsgRequestPreVote => true,
            MessageType::MsgRequestVote => false,
            _ => return None,
        };
        let log = &self.raft.raft.raft_log;
        let objection = if message.term < self.term() {
            "the candidate's term is over"
        } else if !log.is_up_to_date(message.index, message.log_term) {
            "the candidate's log is behind"
        } else if self.leader().is_some() {
            "this node still has a leader"
        } else {
            "this node has already voted in this term"
        };
        Some(VoteRequest {
            candidate: NodeId::from_u64(message.from),
            pre_vote,
            objection,
        })
    }

    /// raft-rs had queued `earlier_messages` before the request. It may not respond at all.
    pub(super) fn log_vote(&self, request: VoteRequest, earlier_messages: usize) {
        let VoteRequest {
            candidate: peer,
            pre_vote,
            objection: reason,
        } = request;
        let mut sent = self.raft.raft.msgs.iter().skip(earlier_messages);
        let is_granted = sent.any(|message| {
            !message.reject
                && matches!(
                    message.get_msg_type(),
                    MessageType::MsgRequestVoteResponse | MessageType::MsgRequestPreVoteResponse
                )
        });
        if is_granted {
            log_decision!(self, %peer, pre_vote, "granted a vote");
        } else {
            log_decision!(self, %peer, pre_vote, reason, "refused a vote");
        }
    }
}
