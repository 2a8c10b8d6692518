//! Access to the parts of a group. A handler borrows only the parts that its subject needs.

use crate::apply::ApplyHandler;
use crate::requests::read_index::ReadHandler;
use crate::snapshots::SnapshotHandler;
use crate::{
    Backlog, ComparisonHandler, RaftGroup, Snapshots, StateMachine, StateTransfer, TransferHandler,
};

impl<S: StateMachine> RaftGroup<S> {
    /// The committed entries that are not applied.
    pub fn backlog(&self) -> &Backlog<S> {
        &self.backlog
    }

    /// See [`Self::backlog`].
    pub fn backlog_mut(&mut self) -> &mut Backlog<S> {
        &mut self.backlog
    }

    /// The snapshots of this node.
    pub fn snapshots(&self) -> &Snapshots<S> {
        &self.snapshots
    }

    /// See [`Self::snapshots`].
    pub fn snapshots_mut(&mut self) -> &mut Snapshots<S> {
        &mut self.snapshots
    }

    /// The transfer of the leader's snapshot to this node.
    pub fn transfer(&self) -> &StateTransfer<S> {
        &self.transfer
    }

    pub(super) fn apply_handler(&mut self) -> ApplyHandler<'_, S> {
        ApplyHandler {
            core: &mut self.core,
            backlog: &mut self.backlog,
            comparison: &mut self.comparison,
        }
    }

    /// Sends and receives snapshots.
    pub fn transfer_handler(&mut self) -> TransferHandler<'_, S> {
        TransferHandler {
            core: &mut self.core,
            backlog: &mut self.backlog,
            transfer: &mut self.transfer,
        }
    }

    pub(super) fn snapshot_handler(&mut self) -> SnapshotHandler<'_, S> {
        SnapshotHandler {
            core: &mut self.core,
            backlog: &mut self.backlog,
            transfer: &self.transfer,
            snapshots: &mut self.snapshots,
        }
    }

    /// Compares the replicas, and acts on the verdicts.
    pub fn comparison_handler(&mut self) -> ComparisonHandler<'_, S> {
        ComparisonHandler {
            core: &mut self.core,
            backlog: &mut self.backlog,
            transfer: &mut self.transfer,
            snapshots: &mut self.snapshots,
            comparison: &mut self.comparison,
        }
    }

    pub(super) fn read_handler(&mut self) -> ReadHandler<'_, S> {
        ReadHandler {
            core: &mut self.core,
            pending: &mut self.pending,
        }
    }
}
