//! Decides when a follower asks for votes.

use hivemind_types::rng::split_mix;
use raft::eraftpb::{Message, MessageType};

use super::{RaftNode, config};

/// An election waits for about this many writes, one after the other.
const WRITES_PER_ELECTION: usize = 4;

impl RaftNode {
    /// Asks for votes every few ticks after the start, because all voters may have restarted.
    /// Voters that have a leader ignore that (pre-vote).
    pub(crate) fn campaign_after_start(&mut self) {
        const TICKS: u64 = 40;
        const MEAN_INTERVAL: u64 = 3;
        let raft = &self.raft.raft;
        self.start = self
            .start
            .filter(|(term, ticks)| *term == raft.term && raft.leader_id == 0 && *ticks < TICKS);
        let Some((_, ticks)) = &mut self.start else {
            return;
        };
        *ticks += 1;
        if raft.promotable() && split_mix(&mut (self.seed ^ *ticks)).is_multiple_of(MEAN_INTERVAL) {
            self.campaign();
        }
    }

    /// Sets a deterministic election timeout. It depends on the seed, the node, the term and the
    /// number of role changes. raft-rs would draw a new random one after each role change.
    pub(crate) fn set_election_timeout(&mut self) {
        // An election needs several writes. On slow disks, a shorter timeout would end each
        // election before its result.
        let write_ticks = (self.write_latency.as_millis() / self.tick.as_millis().max(1)) as usize;
        let slow_disk_ticks = if write_ticks > 2 {
            write_ticks * WRITES_PER_ELECTION
        } else {
            0
        };
        let election_timeout = self.raft.raft.election_timeout();
        let min_timeout = (election_timeout + slow_disk_ticks)
            .min(election_timeout * config::MAX_TIMEOUT_FACTOR / 2);
        let mut state = self.seed ^ self.raft.raft.term.rotate_left(32) ^ self.role_changes;
        let spread = (min_timeout as u64).saturating_sub(1).max(1);
        // The followers of a leader take turns, so the first one need not wait for chance.
        let raft = &self.raft.raft;
        let place = raft
            .prs()
            .conf()
            .voters()
            .ids()
            .iter()
            .filter(|voter| *voter < raft.id && *voter != raft.leader_id)
            .count() as u64;
        let delay = if raft.leader_id == 0 || slow_disk_ticks > 0 {
            split_mix(&mut state) % spread
        } else if self.is_ahead_of_candidate {
            place.saturating_sub(1)
        } else {
            place * spread / 3
        };
        // One tick above the minimum: by then, the leases of the other voters on the old leader
        // have expired too.
        let timeout = min_timeout + 1 + delay as usize;
        self.raft
            .raft
            .set_randomized_election_timeout(timeout.min(2 * min_timeout - 1));
    }

    /// Acts as if the leader had been silent for an election timeout. Its next message undoes that,
    /// and a candidate still needs a majority whose leases have ended. No read relies on a lease.
    pub(crate) fn end_lease(&mut self) {
        let raft = &mut self.raft.raft;
        let timeout = raft.election_timeout();
        raft.election_elapsed = timeout.max(raft.election_elapsed);
    }

    /// The follower whose turn is first may lack deferred entries, or have heard the leader last
    /// before this one did. It does not get this vote then, so this follower takes its turn.
    pub(crate) fn note_candidate(&mut self, message: &Message) {
        match message.get_msg_type() {
            MessageType::MsgRequestPreVote if self.has_large_state => {
                let raft = &self.raft.raft;
                let had_earlier_turn = message.from < raft.id && message.from != raft.leader_id;
                let is_too_early =
                    had_earlier_turn && raft.election_elapsed < raft.election_timeout();
                self.is_ahead_of_candidate =
                    is_too_early || !raft.raft_log.is_up_to_date(message.index, message.log_term);
                self.set_election_timeout();
                let raft = &self.raft.raft;
                let is_due = !self.is_leader()
                    && raft.leader_id != 0
                    && raft.promotable()
                    && raft.pass_election_timeout();
                if self.is_ahead_of_candidate && is_due && !self.is_writing_log() {
                    self.campaign();
                    self.raft.raft.election_elapsed = 0;
                }
            }
            MessageType::MsgAppend | MessageType::MsgHeartbeat => {
                self.is_ahead_of_candidate = false
            }
            _ => {}
        }
    }

    /// How many ticks of the election timeout stay used up after a message. An append with only
    /// committed entries may have been deferred for a tick, and that must not prolong the wait for
    /// a leader that fails next.
    pub(crate) fn age_in_ticks(&self, message: &Message) -> usize {
        let is_append = message.get_msg_type() == MessageType::MsgAppend
            && message.from == self.raft.raft.leader_id;
        let may_be_deferred = self.has_large_state
            && is_append
            && message.commit >= message.index + message.entries.len() as u64;
        if may_be_deferred {
            self.raft.raft.election_elapsed.min(1)
        } else {
            0
        }
    }
}
