//! Decides what becomes of this node's copies of regions. The library `groups` runs the replicas
//! that this subsystem starts.
//!
//! ```text
//! log on disk --> replica --> set aside in its log --> set aside in a slot --> deleted
//!      ^                               |                        |
//!      +---- an operator continues the region with the copy ----+
//! ```
//!
//! | module | job |
//! |---|---|
//! | `replicas` | starts and stops replicas, as the cluster state says |
//! | `fixed_groups` | makes a region of a state machine of version 0.1.2 |
//! | `fixed_copies` | keeps the data of such a state machine until then |
//! | `retention` | sets copies aside, and deletes them when that loses nothing |
//! | `differing` | sets a copy aside that differs from those of the other voters |
//! | `set_aside` | the list of these copies, and their format on disk |
//! | `recovery` | lists the copies, and continues a region with one |
//! | `region_backup` | continues a region with its backup |
//! | `handover` | passes the copy of a state machine from a daemon to its application |
//! | `choice` | compares the copies of several hosts |
//! | `repair` | gets new copies for a voter that has lost a log |
//! | `log_failures` | continues the groups after a failed write |
//! | `stored_copy` | decodes the copies of a stopped node |
//! | `record_files` | decides when a file of records is deleted |

mod choice;
mod differing;
pub(crate) mod fixed_copies;
mod fixed_groups;
mod handover;
mod host;
mod log_failures;
mod record_files;
mod recovery;
pub(crate) mod region_backup;
mod repair;
mod replicas;
mod retention;
mod set_aside;
pub(crate) mod stored_copy;

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;

pub use self::choice::{
    CopyInfo, HostCopies, RegionOutlook, RegionRecoveryError, is_recovered_with_cluster,
    region_outlooks,
};
pub(crate) use self::host::{HostAccess, HostView};
pub(crate) use self::log_failures::ControlPart;
use self::log_failures::LogFailures;
use self::record_files::RecordFiles;
pub use self::record_files::{files_named_by, region_in};
use self::repair::CopyRepair;
use self::replicas::RegionReplicas;
pub(crate) use self::retention::{ControlCopy, asked_group};
use self::set_aside::{CopyLabel, SetAsideCopies};
pub(crate) use self::set_aside::{RestoredCopies, copy_of_backup};
use hivemind_membership::storage::{RecoveredRaftLog, Write};

use crate::groups::Groups;
use crate::ids::GroupId;

/// What the node must do for its copies. Carry it out directly after each call: the node's next
/// write may drop the log that an output saves.
#[derive(Debug)]
pub(crate) enum Output {
    /// Store this as a batch of its own.
    Persist(Write),
    /// Add this to the outbox, after the earlier outputs.
    PersistLater(Write),
    /// Store a batch. Then pass `replacement` to [`RegionCopies::on_log_replaced`] or
    /// [`RegionCopies::on_replacement_failed`].
    ReplaceLog {
        writes: Vec<Write>,
        replacement: LogReplacement,
    },
    /// Give up the id, and join again. The groups then send new copies.
    Rejoin,
    /// Start the installed groups when their founders are known.
    AwaitFounders,
}

/// A replacement of the log of a region that is not durable yet.
#[derive(Debug)]
pub(crate) struct LogReplacement {
    group: GroupId,
    new_log: NewLog,
}

#[derive(Debug)]
enum NewLog {
    /// Only the term and the vote remain, or nothing.
    Empty { ballot: Option<Bytes> },
    /// The region continues on this node with a log that contains all of the copy `source`. `None`:
    /// no copy here is replaced.
    Continued {
        log: RecoveredRaftLog,
        source: Option<Box<CopyLabel>>,
    },
    /// The region of a state machine takes over the log of its fixed group.
    Moved {
        log: RecoveredRaftLog,
        fixed: GroupId,
    },
}

/// The copies of regions on one node.
#[derive(Default)]
pub(crate) struct RegionCopies {
    /// The Raft logs as found on disk, until their groups start from them.
    recovered_logs: BTreeMap<GroupId, RecoveredRaftLog>,
    replicas: RegionReplicas,
    set_aside: SetAsideCopies,
    /// `None` on a node that keeps its regions in memory.
    record_files: Option<RecordFiles>,
    repair: CopyRepair,
    log_failures: LogFailures,
    outputs: VecDeque<Output>,
}

impl RegionCopies {
    /// Starts with the logs and slots that the node found on disk.
    pub(crate) fn new(mut logs: BTreeMap<GroupId, RecoveredRaftLog>) -> Self {
        let set_aside = SetAsideCopies::extract(&mut logs);
        logs.retain(|_, log| *log != RecoveredRaftLog::default());
        RegionCopies {
            recovered_logs: logs,
            set_aside,
            ..RegionCopies::default()
        }
    }

    pub(crate) fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// The groups that have a log on disk, and have not started from it.
    pub(crate) fn waiting_groups(&self) -> impl Iterator<Item = &GroupId> {
        self.recovered_logs.keys()
    }

    /// Keeps logs until their groups start. Meanwhile, they are this node's copies.
    pub(crate) fn keep_logs(&mut self, logs: BTreeMap<GroupId, RecoveredRaftLog>) {
        self.recovered_logs.extend(logs);
    }

    pub(crate) fn take_control_log(&mut self) -> Option<RecoveredRaftLog> {
        self.recovered_logs.remove(&GroupId::CONTROL)
    }

    /// Takes the logs of the groups that have the voters of the control plane. The log of a state
    /// machine stays if the node has no such group.
    pub(crate) fn take_installed_logs(
        &mut self,
        groups: &Groups,
    ) -> BTreeMap<GroupId, RecoveredRaftLog> {
        let stays = |group: GroupId| {
            group.is_created_region()
                || (group.is_state_machine() && !groups.overview().contains(group))
        };
        self.recovered_logs
            .extract_if(.., |group, _| !stays(*group))
            .collect()
    }

    /// Returns the write that drops the Raft logs, and forgets those that wait in memory.
    ///
    /// A crash can leave a log on disk from which no group starts. If it stayed in memory, the node
    /// would take it for its copy of the group, and would not set the real one aside.
    pub(crate) fn drop_raft_logs(&mut self, keeps_regions: bool) -> Write {
        self.recovered_logs
            .retain(|group, _| keeps_regions && group.is_created_region());
        Write::DropRaftLogs { keeps_regions }
    }
}
