//! What a replica does if its state differs from that of a majority which agrees.
//!
//! | what differs | the replica |
//! |---|---|
//! | only records | treats their ranges as damaged: a query that reads one goes to other voters, and such a command stalls |
//! | anything else | stalls at once, because the next revision may depend on it |
//!
//! In both cases it keeps its log and its vote, and sets a clone of its state aside. It creates no
//! snapshot, and gives its data to no voter or backup. That ends when it has
//! [caught up](super::state_transfer) to a later snapshot of the leader.
//!
//! The clone has the index of the state. So after a restart, a snapshot up to that index still
//! differs, and a later one is mended.

use std::collections::BTreeSet;

use hivemind_records::internal::{Difference, distrust_records, trust_records};

use super::{LogEnd, RaftGroup, StateMachine};
use crate::ids::NodeId;
use crate::storage::RaftSnapshot;
use crate::wire::command::Proposal;

/// A state that must be set aside before the next write of its group. It may be the only copy of
/// acknowledged writes.
pub(crate) struct DifferingState<S: StateMachine> {
    /// Its index is that of the last applied entry.
    pub(crate) end: LogEnd,
    pub(crate) state: S,
    /// The commands in the log that are not applied.
    pub(crate) tail: Vec<Proposal<S::Command>>,
}

impl<S: StateMachine> RaftGroup<S> {
    /// The state has differed at an index from that of the voters in `majority`.
    pub(crate) fn distrust(
        &mut self,
        index: u64,
        difference: &Difference,
        majority: BTreeSet<NodeId>,
    ) {
        if index < self.backlog.base || !self.has_other_voters() {
            return;
        }
        if self.backlog.majority.replace(majority).is_none() {
            self.set_state_aside();
        }
        self.refuse(difference);
    }

    /// Call this after a restart, if a state with this end was set aside. The ranges and the
    /// majority are forgotten.
    pub(crate) fn resume_distrust(&mut self, end: LogEnd, snapshot: &RaftSnapshot) {
        // If the majority has gone back, a later term can have a lower index.
        if snapshot.index <= end.index && snapshot.term <= end.term && self.has_other_voters() {
            self.backlog.majority = Some(BTreeSet::new());
            self.refuse(&Difference::everything());
        }
    }

    /// An operator has chosen this copy, although it differs.
    pub(crate) fn trust_again(&mut self) {
        if self.backlog.majority.take().is_none() {
            return;
        }
        self.backlog.has_diverged = false;
        self.backlog.checkpoint = None;
        if let Some(region) = self.region_mut() {
            trust_records(region);
        }
        self.outdate_snapshot();
    }

    fn has_other_voters(&self) -> bool {
        self.state
            .as_ref()
            .is_some_and(|state| !state.configuration().is_sole_voter(self.node))
    }

    fn refuse(&mut self, difference: &Difference) {
        // Going back would remove the marks.
        self.backlog.checkpoint = None;
        let can_go_on = self
            .region_mut()
            .is_some_and(|region| distrust_records(region, difference));
        self.backlog.has_diverged |= !can_go_on;
        self.discard_coming_snapshot();
        self.raft.withdraw_snapshot();
        if let Some(receiver) = &mut self.receiver {
            receiver.forget_proof();
        }
    }

    /// The voters from which this replica differs. Empty after a restart. `None`: no comparison has
    /// found a difference.
    pub(crate) fn agreeing_voters(&self) -> Option<&BTreeSet<NodeId>> {
        self.backlog.majority.as_ref()
    }

    /// Whether the state is outvoted, or the snapshot is still that of a state which was replaced.
    pub(crate) fn awaits_mend(&self) -> bool {
        self.backlog.majority.is_some() || self.raft.snapshot_index() < self.backlog.base
    }

    pub(super) fn set_state_aside(&mut self) {
        let Some(state) = self.state.clone() else {
            return;
        };
        let end = LogEnd {
            term: self.raft.last_term(),
            index: self.raft.applied_index(),
            time: state.log_time(),
        };
        self.differing_state = Some(Box::new(DifferingState {
            end,
            state,
            tail: self.log_tail().proposals(),
        }));
    }

    /// Call this before [`RaftGroup::poll_output`].
    pub(crate) fn take_differing_state(&mut self) -> Option<DifferingState<S>> {
        self.differing_state.take().map(|differing| *differing)
    }
}
