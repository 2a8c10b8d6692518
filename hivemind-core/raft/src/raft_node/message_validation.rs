//! Validates Raft messages from the network. raft-rs panics on messages that no correct node sends;
//! each check prevents some of these panics.

use bytes::Bytes;
use hivemind_types::error::SnapshotError;
use hivemind_types::ids::NodeId;
use protobuf::Message as _;
use raft::eraftpb::{Message, MessageType};

use crate::log::recovery::decode_state;
use crate::{STREAM_LIMIT, StateMachine};

/// The maximum term and index. It prevents overflows.
const MAX_NUMBER: u64 = 1 << 60;
/// The maximum size of a message context. The largest one is from a leader of version 0.1.2: two
/// ids for a read, at most 54 bytes.
const MAX_CONTEXT: usize = 64;

/// The state of the receiving node that the checks need.
pub struct Receiver {
    /// Its id.
    pub node: NodeId,
    /// The last entry in its log.
    pub last_index: u64,
    /// The leader that it knows.
    pub leader: Option<NodeId>,
    /// Whether it is the leader itself.
    pub is_leader: bool,
    /// Whether entries or a snapshot are being written.
    pub is_writing: bool,
}

/// Decodes and validates a raft-rs message.
///
/// # Errors
/// The violated rule. The sender is at fault.
pub fn read(from: NodeId, bytes: &Bytes, receiver: &Receiver) -> Result<Message, &'static str> {
    if bytes.len() > STREAM_LIMIT {
        return Err("a Raft message above the size limit");
    }
    let message =
        Message::parse_from_carllerche_bytes(bytes).map_err(|_| "an invalid Raft message")?;
    check(from, &message, receiver)?;
    Ok(message)
}

/// Whether a message proves that this node has forgotten entries that it acknowledged, because its
/// disk was replaced by an old copy.
///
/// The commit index in a heartbeat is never above the last entry that the recipient acknowledged to
/// this leader. `term` and `last_index` are those of the recipient.
pub(crate) fn proves_forgotten_entries(message: &Message, term: u64, last_index: u64) -> bool {
    message.get_msg_type() == MessageType::MsgHeartbeat
        && message.term >= term
        && message.commit > last_index
}

/// Whether the bytes are a message that only a leader sends.
pub fn is_from_leader(bytes: &[u8]) -> bool {
    let kind = Message::parse_from_bytes(bytes).map(|message| message.get_msg_type());
    matches!(kind, Ok(MessageType::MsgHeartbeat | MessageType::MsgAppend))
}

/// Whether the bytes are a valid request for a vote or pre-vote.
pub(crate) fn is_vote_request(bytes: &[u8]) -> bool {
    let kind = Message::parse_from_bytes(bytes).map(|message| message.get_msg_type());
    matches!(
        kind,
        Ok(MessageType::MsgRequestVote | MessageType::MsgRequestPreVote)
    )
}

/// Whether the bytes are a message with entries of the log.
pub(crate) fn has_entries(bytes: &bytes::Bytes) -> bool {
    Message::parse_from_carllerche_bytes(bytes).is_ok_and(|message| !message.entries.is_empty())
}

/// Whether the bytes are a response message of Raft.
pub(crate) fn is_answer(bytes: &[u8]) -> bool {
    use MessageType::{
        MsgAppendResponse, MsgHeartbeatResponse, MsgRequestPreVoteResponse, MsgRequestVoteResponse,
    };
    let answers = [
        MsgAppendResponse,
        MsgHeartbeatResponse,
        MsgRequestVoteResponse,
        MsgRequestPreVoteResponse,
    ];
    bytes.len() <= STREAM_LIMIT
        && Message::parse_from_bytes(bytes)
            .is_ok_and(|message| answers.contains(&message.get_msg_type()))
}

/// Decodes and validates the head of a chunked snapshot: the raft-rs message without the snapshot's
/// data.
///
/// # Errors
/// The violated rule. The sender is at fault.
pub(crate) fn read_head(from: NodeId, bytes: &[u8], node: NodeId) -> Result<Message, &'static str> {
    let head = Message::parse_from_bytes(bytes).map_err(|_| "an invalid Raft message")?;
    check_envelope(from, &head, node)?;
    if head.get_msg_type() != MessageType::MsgSnapshot
        || !head.entries.is_empty()
        || !head.get_snapshot().data.is_empty()
    {
        return Err("an invalid head of a snapshot");
    }
    let metadata = head.get_snapshot().get_metadata();
    if metadata.index == 0
        || metadata.term == 0
        || metadata.index >= MAX_NUMBER
        || metadata.term > head.term
    {
        return Err("a snapshot with an impossible index or term");
    }
    let state = metadata.get_conf_state();
    if ![&state.voters, &state.voters_outgoing, &state.learners]
        .iter()
        .any(|part| part.contains(&node.as_u64()))
    {
        return Err("a snapshot that does not contain its recipient");
    }
    Ok(head)
}

/// Combines the head and data of a snapshot, and decodes its state.
///
/// # Errors
/// [`SnapshotError`] if the state is invalid or has an unknown format.
pub(crate) fn complete_snapshot<S: StateMachine>(
    mut head: Message,
    data: Vec<u8>,
) -> Result<(Message, S), SnapshotError> {
    head.mut_snapshot().data = data.into();
    let state = decode_state(head.get_snapshot())?;
    Ok((head, state))
}

fn check(from: NodeId, message: &Message, receiver: &Receiver) -> Result<(), &'static str> {
    check_envelope(from, message, receiver.node)?;
    let kind = message.get_msg_type();
    if kind != MessageType::MsgAppend && !message.entries.is_empty() {
        return Err("a Raft message with unexpected entries");
    }
    if message.has_snapshot() {
        return Err("a Raft message with an unexpected snapshot");
    }
    match kind {
        // Every log starts with a snapshot, either from the bootstrap or from the leader.
        MessageType::MsgAppend if receiver.last_index == 0 && message.index == 0 => {
            Err("entries for a node without a snapshot")
        }
        MessageType::MsgAppend => check_append(message),
        MessageType::MsgAppendResponse
            if !message.reject && message.index > receiver.last_index =>
        {
            Err("an acknowledgement of an unknown entry")
        }
        MessageType::MsgAppendResponse | MessageType::MsgHeartbeatResponse => Ok(()),
        MessageType::MsgHeartbeat | MessageType::MsgReadIndex => Ok(()),
        // A node with an empty log may have lost entries that it acknowledged, so it does not vote
        // before it has a snapshot. Besides, raft-rs would respond with term zero, on which it
        // panics.
        MessageType::MsgRequestVote | MessageType::MsgRequestPreVote
            if receiver.last_index == 0 =>
        {
            Err("a vote request to a node with an empty log")
        }
        MessageType::MsgRequestVote | MessageType::MsgRequestPreVote => check_log_term(message),
        // A candidate's log is durable before it requests votes. A leader ignores late votes.
        MessageType::MsgRequestVoteResponse | MessageType::MsgRequestPreVoteResponse
            if receiver.is_writing && !receiver.is_leader =>
        {
            Err("a vote for a node that did not request it")
        }
        MessageType::MsgRequestVoteResponse | MessageType::MsgRequestPreVoteResponse => Ok(()),
        MessageType::MsgTimeoutNow if receiver.leader != Some(from) => {
            Err("a leadership transfer from a node that is not the leader")
        }
        MessageType::MsgTimeoutNow if receiver.is_writing => {
            Err("a leadership transfer to a node with pending writes")
        }
        MessageType::MsgTimeoutNow => Ok(()),
        _ => Err("a Raft message type that nodes do not send"),
    }
}

/// Checks the fields that all messages have.
fn check_envelope(from: NodeId, message: &Message, node: NodeId) -> Result<(), &'static str> {
    if message.from != from.as_u64() || message.to != node.as_u64() || from == node {
        return Err("a Raft message with a wrong sender or recipient");
    }
    let numbers = [
        message.term,
        message.log_term,
        message.index,
        message.commit,
        message.commit_term,
        message.reject_hint,
    ];
    if message.term == 0 || numbers.iter().any(|number| *number >= MAX_NUMBER) {
        return Err("a Raft message with an impossible term or index");
    }
    if message.context.len() > MAX_CONTEXT
        || message.priority != 0
        || message.deprecated_priority != 0
        || message.request_snapshot != 0
    {
        return Err("a Raft message with unsupported fields");
    }
    Ok(())
}

fn check_log_term(message: &Message) -> Result<(), &'static str> {
    if message.log_term > message.term || (message.log_term == 0) != (message.index == 0) {
        return Err("a log term that does not match its index");
    }
    Ok(())
}

fn check_append(message: &Message) -> Result<(), &'static str> {
    check_log_term(message)?;
    let mut last = (message.index, message.log_term);
    for entry in message.get_entries() {
        if entry.index != last.0 + 1
            || entry.term < last.1
            || entry.term > message.term
            || entry.term == 0
        {
            return Err("entries that are not consecutive");
        }
        last = (entry.index, entry.term);
    }
    Ok(())
}
