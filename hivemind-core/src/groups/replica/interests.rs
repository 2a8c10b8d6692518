//! Lets the leader of a region know which followers have readers. These get its entries at once,
//! and the others up to a tick later.
//!
//! A follower *announces* the streams for which queries wait there. Each change of such a stream is
//! a sign of a reader, and so is the announcement itself. So a follower repeats it while it
//! responds to queries that do not wait.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_membership::context::Context;
use hivemind_membership::protocol::frame::Channel;
use hivemind_raft::{READER_ENTRIES, RaftGroup};

use crate::groups::ReplicatedData;
use crate::groups::channel::{Batch, Item};
use crate::groups::state::replicated_state::ReplicatedState;
use crate::ids::{GroupId, NodeId};
use crate::node_message::{Interest, NodeMessage};
use crate::time::Time;

/// A key stays announced for this time after a query began to wait for it. A watcher asks several
/// times as often.
const KEY_LIFETIME: Duration = Duration::from_secs(10);
/// An announcement may be lost, so it is repeated after this many entries. An idle region sends
/// none.
const REPEAT_ENTRIES: u64 = 4096;
/// The leader foresees the changes of this many commands of a batch. Decoding all would slow large
/// batches, which are hardly deferred.
const FORESEEN_COMMANDS: usize = 8;

#[derive(Clone, Copy)]
struct Announcement {
    term: u64,
    last_index: u64,
}

#[derive(Default)]
pub(super) struct Interests {
    /// When a query last began to wait for each key on this node.
    own: BTreeMap<u64, Time>,
    /// `None` if the leader may not know these keys.
    announced: Option<Announcement>,
    /// Whether a query got its response without waiting, since the last [`Interests::announce`].
    has_read: bool,
    of_followers: BTreeMap<NodeId, Interest>,
}

/// On a follower.
impl Interests {
    pub(super) fn on_read(&mut self) {
        self.has_read = true;
    }

    pub(super) fn on_connection_lost(&mut self) {
        self.announced = None;
    }

    pub(super) fn on_waiting(&mut self, keys: BTreeSet<u64>, now: Time) {
        for key in keys {
            // One key beyond the limit stands for all further ones.
            let has_capacity = self.own.len() <= Interest::MAX_KEYS || self.own.contains_key(&key);
            if has_capacity && self.own.insert(key, now).is_none() {
                self.announced = None;
            }
        }
    }

    /// Call this at each tick.
    pub(super) fn expire(&mut self, now: Time) {
        let before = self.own.len();
        self.own.retain(|_, since| now.since(*since) < KEY_LIFETIME);
        if self.own.len() < before {
            self.announced = None;
        }
    }

    /// Sends an announcement if one is due.
    pub(super) fn announce<D: ReplicatedData>(
        &mut self,
        id: GroupId,
        group: &RaftGroup<ReplicatedState<D>>,
        ctx: &mut Context<'_>,
    ) {
        let interval = if std::mem::take(&mut self.has_read) {
            READER_ENTRIES / 2
        } else {
            REPEAT_ENTRIES
        };
        let Some(leader) = group.leader() else { return };
        // An application sees its own state change without any query. So its followers stay silent,
        // and get everything at once.
        if !id.has_records() || group.is_leader() || !group.is_voter_or_learner() {
            return;
        }
        if self.announced.is_some_and(|last| {
            last.term == group.term() && group.last_index() < last.last_index + interval
        }) {
            return;
        }
        self.announced = Some(Announcement {
            term: group.term(),
            last_index: group.last_index(),
        });
        let interest = if self.own.len() > Interest::MAX_KEYS {
            Interest::All
        } else {
            Interest::Keys(self.own.keys().copied().collect())
        };
        ctx.transmit(
            leader,
            Channel::Ordered,
            NodeMessage::Interest {
                group: id,
                interest,
            },
        );
    }
}

/// On the leader.
impl Interests {
    pub(super) fn on_announcement<D: ReplicatedData>(
        &mut self,
        from: NodeId,
        interest: Interest,
        group: &mut RaftGroup<ReplicatedState<D>>,
        ctx: &mut Context<'_>,
    ) {
        self.of_followers.insert(from, interest);
        self.of_followers.retain(|node, _| group.is_in_group(*node));
        group.track_readers(from);
        // The change that a new watcher waits for may be deferred already.
        group.note_reader(from, ctx);
    }

    /// Lets the followers that wait for a batch store it during its round. Afterwards, their
    /// watchers would wait for a second sync.
    pub(super) fn on_proposed<D: ReplicatedData>(
        &self,
        batch: &Batch,
        group: &mut RaftGroup<ReplicatedState<D>>,
    ) {
        for item in batch.items().take(FORESEEN_COMMANDS) {
            let Item::Body(command) = item else { continue };
            let Some(key) = D::expected_topic_key(&command) else {
                continue;
            };
            for (follower, interest) in &self.of_followers {
                if interest.contains(key) {
                    group.expect_reader(*follower);
                }
            }
        }
    }

    /// Entries have changed these topics.
    pub(super) fn on_applied<D: ReplicatedData>(
        &self,
        topics: &[D::Topic],
        group: &mut RaftGroup<ReplicatedState<D>>,
        ctx: &mut Context<'_>,
    ) {
        if !group.is_leader() {
            return;
        }
        for (follower, interest) in &self.of_followers {
            if topics
                .iter()
                .any(|topic| D::topic_key(topic).is_none_or(|key| interest.contains(key)))
            {
                group.note_reader(*follower, ctx);
            }
        }
    }
}
