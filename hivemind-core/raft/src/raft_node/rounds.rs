//! On the leader of a region: which followers get entries and commits at once, and which ones
//! later.
//!
//! A *round* brings new entries to a majority. Each further follower would cost two messages and a
//! sync, and so would delay the next round.
//!
//! | a follower | gets at once |
//! |---|---|
//! | is among the quickest that a majority needs, or has proposed an entry | the entries |
//! | has readers, or has not told the leader about its readers | the entries, and their commit |
//! | has the entries, and much to apply | their commit, so that it is done before the next round |
//! | any, if the round is late, rounds are slow, or the voters or the leader are changing | the entries |
//!
//! All else is *deferred*: it joins the next append or response for that follower, or leaves at the
//! next tick.
//!
//! This only delays and joins messages, as a network may. So no time or estimate here can affect
//! what is committed.

use std::time::Duration;

use bytes::Bytes;
use hivemind_types::SmallMap;
use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;
use raft::eraftpb::{Message, MessageType};
use raft::{ProgressState, Raft, StateRole};

use super::flow_control;
use super::flow_control::MAX_INFLIGHT;
use super::response_time::ResponseTime;
use crate::BULK_BYTES;
use crate::log::raft_log::RaftLog;

/// After a sign of a reader, a follower gets this many entries at once. Time does not count, so a
/// watcher stays known through a pause.
pub const READER_ENTRIES: u64 = 32;
/// The context of an append that only has a new commit index, and needs no response. Version 0.1.2
/// responds anyway.
pub(crate) const COMMIT_NOTICE: &[u8] = b"c";
/// Slower rounds go to all followers, and overlap. They wait for links or disks, so saved work
/// would gain little.
const SLOW_ROUND: Duration = Duration::from_millis(4);
/// Delays that differ by less than this are noise.
const JITTER: Duration = Duration::from_millis(1);
/// raft-rs counts deferred messages as sent, so they must not use up its limit.
const MAX_DEFERRED_ENTRIES: usize = MAX_INFLIGHT / 2;
/// With the next entries, they should still fit in a small frame.
const MAX_DEFERRED_BYTES: usize = BULK_BYTES / 2;
/// The commit of at most this many entries stays back in a round. Applying more at once would delay
/// a later round.
const MAX_UNTOLD_ENTRIES: u64 = 8;
/// The same for their size in bytes.
const MAX_UNTOLD_BYTES: usize = 4 << 10;

#[derive(Default)]
struct Follower {
    deferred: Option<Message>,
    /// The last entry that a round or its proposer needs there.
    needed_through: u64,
    /// It counts as having readers up to this entry. `None` until it has told the leader about
    /// them.
    read_through: Option<u64>,
    sent_commit: u64,
    delay: ResponseTime<4>,
}

impl Follower {
    fn has_readers(&self, last_index: u64) -> bool {
        self.read_through
            .is_none_or(|through| last_index <= through)
    }

    /// Rounds choose the lowest ones. A follower that gets the entries anyway costs nothing more,
    /// so only a much quicker one comes first.
    fn rank(&self, last_index: u64, now: Time) -> Duration {
        let delay = self.delay.expected(now);
        if self.needed_through >= last_index || self.has_readers(last_index) {
            delay
        } else {
            delay * 3 / 2 + JITTER
        }
    }

    fn is_due(&self, raft: &Raft<RaftLog>) -> bool {
        let Some(append) = &self.deferred else {
            return false;
        };
        let last_index = raft.raft_log.last_index();
        if append.entries.is_empty() {
            // With the next entries, a large commit would delay their round.
            return append.commit > self.sent_commit
                && (self.has_readers(last_index)
                    || !is_small_commit(raft, self.sent_commit, append.commit));
        }
        append.index < self.needed_through
            || self.has_readers(last_index)
            || append.entries.len() >= MAX_DEFERRED_ENTRIES
            || append
                .entries
                .iter()
                .map(|entry| entry.data.len())
                .sum::<usize>()
                >= MAX_DEFERRED_BYTES
    }

    fn release(&mut self, raft: &Raft<RaftLog>, now: Time) -> Option<Message> {
        let mut append = self.deferred.take()?;
        self.sent_commit = append.commit;
        if let Some(last) = append.entries.last() {
            self.delay.on_sent(last.index, now);
        } else if is_replicating(raft, append.to) && matched(raft, append.to) >= append.index {
            // Any other empty append finds out whether entries or their acknowledgement were lost.
            append.context = Bytes::from_static(COMMIT_NOTICE);
        }
        Some(append)
    }

    /// Like [`Follower::release`], but a small commit that no caller waits for stays deferred. The
    /// follower would apply those entries before it stores the new ones, and the round would wait
    /// for that.
    fn release_for_round(&mut self, raft: &Raft<RaftLog>, now: Time) -> Option<Message> {
        let log = &raft.raft_log;
        let told = self.sent_commit;
        let mut append = self.release(raft, now)?;
        let Some(last) = append.entries.last() else {
            return Some(append);
        };
        // The outcomes of entries that the leader has yet to apply need their commit anyway.
        let is_awaited = self.has_readers(log.last_index()) || log.applied < log.committed;
        if !is_awaited && is_small_commit(raft, told, append.commit) {
            let Message {
                msg_type,
                from,
                to,
                term,
                commit,
                ..
            } = append;
            self.deferred = Some(Message {
                msg_type,
                from,
                to,
                term,
                commit,
                index: last.index,
                log_term: last.term,
                ..Message::default()
            });
            self.sent_commit = told;
            append.commit = told;
        }
        Some(append)
    }
}

/// A round that is expected to end soon.
#[derive(Clone, Copy)]
struct Round {
    last_index: u64,
    late_at: Time,
}

/// It lasts for one term of a leader.
#[derive(Default)]
pub(crate) struct Rounds {
    term: u64,
    followers: SmallMap<u64, Follower>,
    /// The last entry that has had a round.
    last_index: u64,
    open: Option<Round>,
}

impl Rounds {
    /// When the open round is late. Until its end or that time, proposals gather for the next one.
    pub(crate) fn late_at(&self) -> Option<Time> {
        self.open.map(|round| round.late_at)
    }

    pub(crate) fn deferred_entries(&self, node: NodeId) -> u64 {
        let deferred = self
            .followers
            .get(&node.as_u64())
            .and_then(|follower| follower.deferred.as_ref());
        deferred.map_or(0, |append| append.entries.len() as u64)
    }

    /// A node has proposed an entry up to this one. Its caller may read it there next.
    pub(crate) fn on_proposal(&mut self, node: NodeId, last_index: u64) {
        if let Some(follower) = self.followers.get_mut(&node.as_u64()) {
            follower.needed_through = last_index;
        }
    }

    /// From now on, the leader learns of each reader of this node.
    pub(crate) fn track_readers(&mut self, node: NodeId) {
        if let Some(follower) = self.followers.get_mut(&node.as_u64()) {
            follower.read_through.get_or_insert(0);
        }
    }

    /// Lets all followers count as having readers, until they tell the leader about these again.
    pub(crate) fn stop_deferring(&mut self) {
        for follower in self.followers.values_mut() {
            follower.read_through = None;
        }
    }

    pub(crate) fn on_reader(&mut self, node: NodeId) {
        if let Some(through) = self
            .followers
            .get_mut(&node.as_u64())
            .and_then(|follower| follower.read_through.as_mut())
        {
            *through = self.last_index + READER_ENTRIES;
        }
    }

    /// Takes what is deferred for the selected followers.
    pub(crate) fn release(
        &mut self,
        raft: &Raft<RaftLog>,
        is_selected: impl Fn(NodeId) -> bool,
        now: Time,
    ) -> Vec<Message> {
        let selected = self
            .followers
            .iter_mut()
            .filter(|(id, _)| is_selected(NodeId::from_u64(**id)));
        selected
            .filter_map(|(_, follower)| follower.release(raft, now))
            .collect()
    }

    /// Notes acknowledgements, and ends the open round if it is committed or late. Returns the
    /// messages that cannot wait any longer.
    pub(crate) fn advance(&mut self, raft: &Raft<RaftLog>, now: Time) -> Vec<Message> {
        if raft.state != StateRole::Leader || raft.term != self.term {
            let rest = self.release(raft, |_| true, now);
            *self = Rounds {
                term: raft.term,
                ..Rounds::default()
            };
            return rest;
        }
        for (id, follower) in &mut self.followers {
            follower.delay.on_answer(matched(raft, *id), now);
        }
        self.open
            .take_if(|round| round.last_index <= raft.raft_log.committed);
        let is_late = self.open.take_if(|round| round.late_at <= now).is_some();
        if is_late || is_changing(raft) {
            self.release(raft, |_| true, now)
        } else {
            Vec::new()
        }
    }

    /// Takes the messages of raft-rs, and returns the ones to send now.
    pub(crate) fn dispatch(
        &mut self,
        raft: &Raft<RaftLog>,
        messages: Vec<Message>,
        now: Time,
    ) -> Vec<Message> {
        if raft.state != StateRole::Leader {
            return messages;
        }
        let mut leaving = Vec::new();
        let mut others = Vec::new();
        for mut message in messages {
            if message.get_msg_type() != MessageType::MsgAppend {
                others.push(message);
                continue;
            }
            let follower = self.followers.entry(message.to).or_default();
            if !follower
                .deferred
                .as_mut()
                .is_some_and(|deferred| flow_control::join(deferred, &mut message))
            {
                leaving.extend(follower.release(raft, now));
                follower.deferred = Some(message);
            }
        }
        if raft.raft_log.last_index() > self.last_index {
            self.begin_round(raft, now);
        }
        for (id, follower) in &mut self.followers {
            if is_changing(raft) || !is_replicating(raft, *id) {
                leaving.extend(follower.release(raft, now));
            } else if follower.is_due(raft) {
                leaving.extend(follower.release_for_round(raft, now));
            }
        }
        self.followers.retain(|id, _| raft.prs().get(*id).is_some());
        leaving.append(&mut others);
        leaving
    }

    fn begin_round(&mut self, raft: &Raft<RaftLog>, now: Time) {
        let last_index = raft.raft_log.last_index();
        self.last_index = last_index;
        let voters = raft.prs().conf().voters();
        // The leader completes the majority.
        let needed = voters.ids().iter().count() / 2;
        let ready = self
            .followers
            .iter_mut()
            .filter(|(id, _)| voters.contains(**id) && is_replicating(raft, **id));
        let mut chosen: Vec<&mut Follower> = ready.map(|(_, follower)| follower).collect();
        chosen.sort_by_key(|follower| follower.rank(last_index, now));
        let delay = chosen
            .iter()
            .take(needed)
            .map(|follower| follower.delay.expected(now))
            .max();
        if let Some(delay) = delay
            && delay < SLOW_ROUND
        {
            chosen.truncate(needed);
            // The leader's own entries do not wait for the end of a round, and must not prolong it.
            let late_at = self
                .open
                .map_or(now + delay * 2 + JITTER, |round| round.late_at);
            self.open = Some(Round {
                last_index,
                late_at,
            });
        }
        for follower in chosen {
            follower.needed_through = last_index;
        }
    }
}

/// Whether a follower that knows the commit index `told` has something to apply up to `commit`, but
/// only little.
fn is_small_commit(raft: &Raft<RaftLog>, told: u64, commit: u64) -> bool {
    (told + 1..=told + MAX_UNTOLD_ENTRIES).contains(&commit)
        && raft
            .store()
            .entries_above(told)
            .iter()
            .map(|entry| entry.data.len())
            .sum::<usize>()
            <= MAX_UNTOLD_BYTES
}

/// Whether a change of the voters or a leadership transfer may be in progress.
pub(crate) fn is_changing(raft: &Raft<RaftLog>) -> bool {
    raft.has_pending_conf() || raft.lead_transferee.is_some()
}

/// Whether raft-rs sends new entries to a follower without waiting for a response.
fn is_replicating(raft: &Raft<RaftLog>, follower: u64) -> bool {
    raft.prs()
        .get(follower)
        .is_some_and(|progress| progress.state == ProgressState::Replicate && !progress.is_paused())
}

fn matched(raft: &Raft<RaftLog>, follower: u64) -> u64 {
    raft.prs()
        .get(follower)
        .map_or(0, |progress| progress.matched)
}
