//! The queue of what the driver must do, and what the machine does once its writes are durable.
//!
//! The machine never waits for the disk, but many steps must not happen before a write is durable.
//! For example, a voter must store its vote before it responds. So each batch of writes gets a
//! [`WriteId`] and a continuation, [`AfterWrite`], which runs when the driver reports that id.
//!
//! The node may give up its id or its logs while a write is under way. A late continuation must not
//! act on their successors. So it either names the id of the node, or is
//! [cancelled](EffectQueue::cancel_raft_starts) when the logs are dropped.

use std::collections::{BTreeMap, VecDeque};

use hivemind_membership::context::Outbox;
use hivemind_membership::protocol::message::ClusterSnapshot;
use hivemind_membership::storage::{Lane, RecoveredRaftLog, Write};

use super::RecoveryError;
use super::interface::effect::{Effect, Reply};
use crate::copies::LogReplacement;
use crate::ids::{GroupId, NodeId, RequestId, Seq, WriteId};

/// What the machine does once the writes are durable.
#[derive(Debug)]
pub(crate) enum AfterWrite {
    Nothing,
    /// This start is on disk. The node may send frames.
    Start,
    /// Notifies the control plane.
    Control {
        /// The number that the control plane gave to the batch.
        number: u64,
        /// The node's id at that time. If it has changed since, the notification is dropped.
        node: NodeId,
    },
    /// Notifies a Raft group other than the control plane's.
    Group {
        group: GroupId,
        /// The number that the group gave to the batch.
        number: u64,
        /// The node's id at that time. If it has changed since, the notification is dropped.
        node: NodeId,
    },
    /// The own config with this seq is on disk.
    OwnConfig(Seq),
    /// The grant of a join is on disk. The node is a member under its new id.
    JoinGranted(Box<ClusterSnapshot>),
    /// The identity on disk says that the node is a learner or voter. The control plane may start.
    BecomeLearner {
        /// The node's id at that time. Its membership may have ended since.
        node: NodeId,
    },
    /// The control plane's log of a new generation is on disk. The request gets its response then.
    GenerationBegun {
        log: Box<RecoveredRaftLog>,
        request: Option<RequestId>,
    },
    /// The logs with which the other Raft groups continue in a new generation are on disk.
    GroupsContinueAlone,
    /// The log of a region is replaced on disk, or deleted.
    RegionLogReplaced(LogReplacement),
}

#[derive(Debug, Default)]
pub(crate) struct EffectQueue {
    effects: VecDeque<Effect>,
    next_write: u64,
    after: BTreeMap<WriteId, AfterWrite>,
    /// The last batch that is ordered with those of the Raft groups other than the control plane's.
    last_of_groups: Option<WriteId>,
    /// The last batch that removes all Raft logs.
    last_drop_of_logs: Option<WriteId>,
}

impl EffectQueue {
    pub(crate) fn push(&mut self, effect: Effect) {
        self.effects.push_back(effect);
    }

    pub(crate) fn pop(&mut self) -> Option<Effect> {
        if self.effects.is_empty() {
            // The effects of a usual step need no allocation.
            self.effects.shrink_to(4);
        }
        self.effects.pop_front()
    }

    /// Responds to a request of the driver.
    pub(crate) fn reply(&mut self, request: RequestId, reply: Reply) {
        self.push(Effect::Reply { request, reply });
    }

    /// Writes a batch. Earlier writes from the outbox go first.
    pub(crate) fn store(&mut self, writes: Vec<Write>, then: AfterWrite, out: &mut Outbox) {
        self.store_outbox(out);
        self.add_writes(writes, then);
    }

    /// Writes what subsystems left in the outbox.
    pub(crate) fn store_outbox(&mut self, out: &mut Outbox) {
        if !out.writes.is_empty() {
            self.add_writes(std::mem::take(&mut out.writes), AfterWrite::Nothing);
        }
    }

    fn add_writes(&mut self, writes: Vec<Write>, then: AfterWrite) {
        let write_id = WriteId(self.next_write);
        self.next_write += 1;
        self.after.insert(write_id, then);
        if Lane::of(&writes) != Lane::Control {
            self.last_of_groups = Some(write_id);
        }
        if writes.contains(&Write::DropRaftLogs {
            keeps_regions: false,
        }) {
            self.last_drop_of_logs = Some(write_id);
        }
        self.push(Effect::Store { write_id, writes });
    }

    pub(crate) fn may_change_group_logs_after(&self, write_id: WriteId) -> bool {
        self.last_of_groups > Some(write_id)
    }

    pub(crate) fn precedes_drop_of_logs(&self, write_id: WriteId) -> bool {
        self.last_drop_of_logs > Some(write_id)
    }

    /// The node's Raft logs are dropped, so pending writes must not start Raft groups any more. A
    /// pending recovery fails.
    pub(crate) fn cancel_raft_starts(&mut self) {
        let starts_raft = |_: &WriteId, after: &mut AfterWrite| {
            matches!(
                after,
                AfterWrite::BecomeLearner { .. }
                    | AfterWrite::GenerationBegun { .. }
                    | AfterWrite::GroupsContinueAlone
            )
        };
        for (_, after) in self.after.extract_if(.., starts_raft) {
            if let AfterWrite::GenerationBegun {
                request: Some(request),
                ..
            } = after
            {
                self.effects.push_back(Effect::Reply {
                    request,
                    reply: Reply::Recovered(Err(RecoveryError::Outdated)),
                });
            }
        }
    }

    /// The batch is durable, or has failed. Returns what was to follow.
    pub(crate) fn finish_write(&mut self, write_id: WriteId) -> Option<AfterWrite> {
        self.after.remove(&write_id)
    }
}
