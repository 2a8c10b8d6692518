//! Limits what a leader sends to each follower: about 1 MiB in one message, and about 4 MiB that
//! are not acknowledged.
//!
//! The transport drops frames above these sizes. raft-rs only counts messages, and exceeds its own
//! limits in several ways. `docs/internals/raft-rs.md` lists the upstream fixes that this file
//! replaces.

use protobuf::Message as _;
use raft::eraftpb::{Message, MessageType};
use raft::{ProgressState, Raft, StateRole};

use hivemind_types::SmallMap;

use crate::BULK_BYTES;
use crate::log::raft_log::RaftLog;

/// The maximum size of the entries in one append message. A single entry may be larger by its
/// header.
pub(crate) const MAX_MESSAGE_BYTES: u64 = 1 << 20;
/// The maximum number of unacknowledged append messages to one follower.
pub(crate) const MAX_INFLIGHT: usize = 64;
/// The same for a follower that lags: each of its messages may be full.
const MAX_INFLIGHT_IF_LAGGING: usize = 4;
/// A follower lags if it has not acknowledged more than this many entries, or bytes.
const LAG_ENTRIES: u64 = 1024;
const LAG_BYTES: usize = 3 << 20;

/// Chooses the append messages that take the channel for large frames. On a slow link, heartbeats
/// would wait behind them, and the follower would start an election.
#[derive(Default)]
pub(crate) struct BulkAppends {
    /// The last entry that each follower was sent in this way, until it has acknowledged that.
    last: SmallMap<u64, u64>,
}

impl BulkAppends {
    pub(crate) fn is_bulk(&mut self, raft: &Raft<RaftLog>, message: &Message) -> bool {
        // Only appends carry entries.
        if message.get_msg_type() != MessageType::MsgAppend {
            return false;
        }
        let Some(progress) = raft.prs().get(message.to) else {
            return false;
        };
        self.last.retain(|follower, last| {
            raft.prs()
                .get(*follower)
                .is_some_and(|progress| progress.matched < *last)
        });
        let mut bytes = 0;
        let mut unacknowledged = raft.store().entries_above(progress.matched).iter();
        // A message that overtook earlier ones would be rejected, and all would be sent again.
        let is_bulk = self.last.contains_key(&message.to)
            || unacknowledged.any(|entry| {
                bytes += entry.data.len();
                bytes > BULK_BYTES
            });
        if is_bulk && let Some(entry) = message.entries.last() {
            self.last.insert(message.to, entry.index);
        }
        is_bulk
    }
}

/// Sets the number of messages that may be on their way to each follower. Call it after the log of
/// the leader has grown.
pub(crate) fn limit_all_followers(raft: &mut Raft<RaftLog>) {
    let followers: Vec<u64> = raft
        .prs()
        .iter()
        .map(|(&id, _)| id)
        .filter(|id| *id != raft.id)
        .collect();
    followers
        .into_iter()
        .for_each(|follower| limit_follower(raft, follower));
}

fn limit_follower(raft: &mut Raft<RaftLog>, follower: u64) {
    let Some(matched) = raft.prs().get(follower).map(|progress| progress.matched) else {
        return;
    };
    let unacknowledged = raft
        .store()
        .entries_above(matched)
        .iter()
        .chain(raft.raft_log.unstable_entries());
    let is_compacted = matched + 1 < raft.raft_log.first_index();
    let is_lagging = is_compacted
        || raft.raft_log.last_index() > matched + LAG_ENTRIES
        || unacknowledged.map(|entry| entry.data.len()).sum::<usize>() > LAG_BYTES;
    raft.adjust_max_inflight_msgs(
        follower,
        if is_lagging {
            MAX_INFLIGHT_IF_LAGGING
        } else {
            MAX_INFLIGHT
        },
    );
}

/// Corrects how a leader reacts to the responses of its followers. Returns the message if raft-rs
/// must still get it.
///
/// # Errors
/// raft-rs ignored the message.
pub(crate) fn intercept(
    raft: &mut Raft<RaftLog>,
    message: Message,
) -> raft::Result<Option<Message>> {
    let follower = message.from;
    // The progress of a follower counts only for the leader, and only in its term.
    if raft.state != StateRole::Leader || message.term != raft.term {
        return Ok(Some(message));
    }
    let progress = raft.prs().get(follower);
    let Some((state, matched)) = progress.map(|progress| (progress.state, progress.matched)) else {
        return Ok(Some(message));
    };
    limit_follower(raft, follower);
    let kind = message.get_msg_type();
    if kind == MessageType::MsgHeartbeatResponse
        && let Some(probe) = empty_probe(raft, follower)
    {
        raft.msgs.push(probe);
        return step_without_sending_entries(raft, message).map(|()| None);
    }
    if kind == MessageType::MsgHeartbeatResponse
        && state == ProgressState::Replicate
        && let Some(progress) = raft
            .mut_prs()
            .get_mut(follower)
            .filter(|progress| progress.is_paused())
    {
        // Its next entries are compacted. The limit must not delay the snapshot.
        progress.become_probe();
    }
    let is_old_news =
        kind == MessageType::MsgAppendResponse && matched > 0 && message.index <= matched;
    if is_old_news && message.reject {
        // The follower has acknowledged this entry since. raft-rs would continue before it, perhaps
        // with a snapshot.
        return Ok(None);
    }
    if is_old_news && message.index == matched && state == ProgressState::Probe {
        // The response to an empty probe. raft-rs ignores it, because it acknowledges no new entry.
        let progress = raft
            .mut_prs()
            .get_mut(follower)
            .expect("the sender is a follower");
        let was_paused = progress.is_paused();
        progress.become_replicate();
        if was_paused {
            raft.send_append(follower);
        }
    }
    Ok(Some(message))
}

/// An append message without entries, for a follower that may not get further entries now. Its
/// response shows whether the former ones were lost. `None` if the follower may get entries, or
/// needs a snapshot.
fn empty_probe(raft: &Raft<RaftLog>, follower: u64) -> Option<Message> {
    let progress = raft
        .prs()
        .get(follower)
        .filter(|progress| progress.is_paused() && progress.state != ProgressState::Snapshot)?;
    let index = progress.next_idx - 1;
    // raft-rs returns term 0 for a compacted entry.
    let log_term = raft.raft_log.term(index).ok().filter(|term| *term > 0)?;
    let commit = raft.raft_log.committed;
    let mut probe = Message {
        from: raft.id,
        to: follower,
        term: raft.term,
        index,
        log_term,
        commit,
        ..Message::default()
    };
    probe.set_msg_type(MessageType::MsgAppend);
    Some(probe)
}

/// raft-rs sends further entries after each heartbeat response, whatever is on its way. It does
/// not while it sends a snapshot.
fn step_without_sending_entries(raft: &mut Raft<RaftLog>, response: Message) -> raft::Result<()> {
    let follower = response.from;
    let progress = raft
        .mut_prs()
        .get_mut(follower)
        .expect("the sender is a follower");
    let before = (
        std::mem::replace(&mut progress.state, ProgressState::Snapshot),
        progress.paused,
    );
    let stepped = raft.step(response);
    let progress = raft
        .mut_prs()
        .get_mut(follower)
        .expect("a heartbeat response removes no follower");
    (progress.state, progress.paused) = before;
    stepped
}

/// Joins consecutive append messages to the same follower, up to the size limit. The option
/// `batch_append` of raft-rs has no limit.
pub(crate) fn join_appends(messages: Vec<Message>) -> Vec<Message> {
    let is_append = |message: &Message| message.get_msg_type() == MessageType::MsgAppend;
    let mut joined: Vec<Message> = Vec::with_capacity(messages.len());
    for mut message in messages {
        let earlier = joined
            .iter_mut()
            .rev()
            .find(|earlier| earlier.to == message.to && is_append(earlier));
        if !(is_append(&message) && earlier.is_some_and(|earlier| join(earlier, &mut message))) {
            joined.push(message);
        }
    }
    joined
}

/// Moves the content of an append message into an earlier one, if it continues that and fits.
/// Returns whether it did.
pub(crate) fn join(earlier: &mut Message, later: &mut Message) -> bool {
    let entry_bytes = |message: &Message| {
        message
            .entries
            .iter()
            .map(|entry| u64::from(entry.compute_size()))
            .sum::<u64>()
    };
    let continues =
        earlier.term == later.term && earlier.index + earlier.entries.len() as u64 == later.index;
    let fits = earlier.entries.is_empty()
        || later.entries.is_empty()
        || entry_bytes(earlier) + entry_bytes(later) <= MAX_MESSAGE_BYTES;
    if !continues || !fits {
        return false;
    }
    for entry in later.take_entries() {
        earlier.entries.push(entry);
    }
    earlier.commit = later.commit;
    true
}

#[cfg(test)]
mod tests;
