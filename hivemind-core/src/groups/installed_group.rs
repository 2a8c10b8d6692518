//! A group before it runs: its id, its name and the type of its data.

use std::sync::Arc;

use hivemind_membership::context::Context;
use hivemind_membership::storage::RecoveredRaftLog;
use hivemind_raft::{LogEnd, end_of_log};
use hivemind_records::store::Files;

use super::group::Group;
use super::replica::Replica;
use super::replica::slot::ReplicaSlot;
use super::{FrozenCopy, ReplicatedData, snapshot_time};
use crate::ids::{GroupId, NodeId};
use crate::wire::region::RegionName;

/// Creates a replica with the initial data, for any group.
pub(super) type ReplicaFactory = Box<dyn Fn(GroupId) -> Box<dyn Replica> + Send>;

/// A group that a node installs.
pub struct InstalledGroup {
    pub(super) id: GroupId,
    pub(super) name: String,
    pub(crate) replica: Box<dyn Replica>,
    /// Set for the state machine of an application.
    pub(super) program: Option<(RegionName, ReplicaFactory)>,
}

impl InstalledGroup {
    /// Installs a group. A new cluster starts it with this data. All voters of a cluster must
    /// install the same groups.
    ///
    /// # Panics
    /// If `id` is [`GroupId::CONTROL`].
    pub fn new<D: ReplicatedData>(id: GroupId, data: D) -> Self {
        assert_ne!(
            id,
            GroupId::CONTROL,
            "the control plane's group is always installed"
        );
        InstalledGroup {
            id,
            name: id.to_string(),
            replica: Box::new(ReplicaSlot::new(id, data)),
            program: None,
        }
    }

    /// Installs the state machine of an application. It becomes a region, and requests reach it
    /// under [`GroupId::of_state_machine`].
    pub fn state_machine<D: ReplicatedData>(name: RegionName, data: D) -> Self {
        let id = GroupId::of_state_machine(name.as_str());
        let factory: ReplicaFactory =
            Box::new(move |group| Box::new(ReplicaSlot::new(group, data.clone())));
        InstalledGroup {
            id,
            name: name.to_string(),
            replica: factory(id),
            program: Some((name, factory)),
        }
    }

    /// Sets the name of the data for messages. Default: the id of the group.
    #[must_use]
    pub fn named(self, name: &str) -> Self {
        InstalledGroup {
            name: name.to_owned(),
            ..self
        }
    }

    pub(crate) fn with_files(mut self, files: Option<&Arc<dyn Files>>) -> Self {
        self.replica.set_files(files);
        self
    }

    pub(crate) fn is_program(&self) -> bool {
        self.program.is_some()
    }

    pub(crate) fn id(&self) -> GroupId {
        self.id
    }

    /// All that `node` has in a log whose replica has not started. `None` if the log has no data,
    /// or is damaged.
    pub(crate) fn freeze_log(
        self,
        node: NodeId,
        log: &RecoveredRaftLog,
        seed: u64,
        ctx: &mut Context<'_>,
    ) -> Option<(LogEnd, Box<dyn FrozenCopy>)> {
        let mut group = Group::new(self);
        group.recover(node, log, seed, ctx);
        end_of_log(log, snapshot_time).zip(group.replica.wait().freeze())
    }
}
