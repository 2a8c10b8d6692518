//! Guards raft-rs against disks that have lost entries: that of this node (see [`LogLoss`]), or
//! those of a majority.

use raft::eraftpb::{EntryType, HardState, Message, MessageType};

use super::RaftNode;
use crate::{EntryId, LogLoss, VoterChange};

/// The disk of this node.
impl RaftNode {
    pub(crate) fn loss(&self) -> Option<LogLoss> {
        self.loss
    }

    /// Lets the lease of a silent leader expire, so that this node can vote for the next one.
    pub(crate) fn tick_without_campaign(&mut self) {
        self.raft.raft.election_elapsed += 1;
        if self.raft.raft.election_elapsed >= self.raft.raft.election_timeout() {
            self.forget_leader("the election timeout has passed");
        }
    }

    /// Whether a message could help to elect a leader that lacks the lost entries.
    pub(crate) fn endangers_lost_entries(&self, message: &Message) -> bool {
        let Some(loss) = self.loss else { return false };
        if is_vote_request(message) {
            return !loss.is_covered_by(EntryId {
                term: message.log_term,
                index: message.index,
            });
        }
        message.get_msg_type() == MessageType::MsgTimeoutNow
    }

    /// Of two voters, each has all committed entries, and each election needs both. So one whole
    /// log protects them, and only a voter with a whole log asks for votes. Without this rule, the
    /// two could wait for ever for entries that were never committed.
    pub(crate) fn end_loss_if_partner_is_whole(&mut self, message: &Message) {
        if !is_vote_request(message)
            || self
                .loss
                .is_none_or(|loss| loss.voter_change != VoterChange::Absent)
        {
            return;
        }
        let mut unapplied = self.raft.store().entries_above(self.applied_index).iter();
        let knows_voters = unapplied.all(|entry| entry.get_entry_type() == EntryType::EntryNormal);
        let group = self.conf_state();
        let is_partner = group.voters.len() == 2
            && group.voters_outgoing.is_empty()
            && group.voters.contains(&message.from);
        if knows_voters && is_partner {
            self.loss = None;
        }
    }

    /// Call this with new entries of a leader. Returns whether the hard state must be written with
    /// them, because the evidence has ended.
    pub(crate) fn end_loss_if_repaired(&mut self) -> bool {
        let last = EntryId {
            term: self.last_term(),
            index: self.last_index(),
        };
        self.loss.take_if(|loss| loss.is_covered_by(last)).is_some()
    }

    /// The last written hard state, with the evidence.
    pub(crate) fn hard_state_for_disk(&self) -> HardState {
        let mut hard_state = self.written.clone();
        if let Some(loss) = self.loss {
            loss.add_to(&mut hard_state);
        }
        hard_state
    }
}

/// The disks of a majority. They can elect a leader that lacks committed entries, and raft-rs never
/// compares those.
impl RaftNode {
    /// Whether the current leader has other entries in the place of those that this node has
    /// committed.
    pub(crate) fn contradicts_commit(&self, message: &Message) -> bool {
        if message.get_msg_type() != MessageType::MsgAppend || message.term < self.term() {
            return false;
        }
        let log = &self.raft.raft.raft_log;
        let differs = |entry: EntryId| match log.term(entry.index) {
            // The entry is compacted, but terms never fall.
            Ok(0) | Err(_) => entry.term > log.commit_info().1,
            Ok(own) => entry.term != own,
        };
        let previous = EntryId {
            term: message.log_term,
            index: message.index,
        };
        let entries = message.entries.iter().map(|entry| EntryId {
            term: entry.term,
            index: entry.index,
        });
        std::iter::once(previous)
            .chain(entries)
            .take_while(|entry| entry.index <= log.committed)
            .any(differs)
    }

    /// Whether this node has committed an entry of the current leader. Only that proves that both
    /// have the same history.
    pub(crate) fn shares_history_with_leader(&self) -> bool {
        self.raft.raft.commit_to_current_term()
    }

    /// raft-rs responds to an append below its commit index with that index. This acknowledges only
    /// the entries up to `last_sent` instead, so that a new leader sends the next ones for
    /// comparison.
    pub(crate) fn limit_acknowledgement(&mut self, last_sent: u64) {
        if last_sent >= self.commit_index() || self.shares_history_with_leader() {
            return;
        }
        if let Some(answer) = self.raft.raft.msgs.last_mut()
            && answer.get_msg_type() == MessageType::MsgAppendResponse
            && !answer.reject
        {
            answer.index = answer.index.min(last_sent);
        }
    }
}

fn is_vote_request(message: &Message) -> bool {
    matches!(
        message.get_msg_type(),
        MessageType::MsgRequestVote | MessageType::MsgRequestPreVote
    )
}
