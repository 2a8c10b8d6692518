//! What a replica does if its state differs from that of a majority which agrees.
//!
//! Raft sends a snapshot only to a follower that lacks entries. This replica has them all, so it
//! must stop using its state, and ask for a later one itself.
//!
//! | what differs | the replica |
//! |---|---|
//! | only records | treats their ranges as damaged: a query that reads one goes to other voters, and such a command stalls |
//! | anything else | stalls at once, because the next revision may depend on it |
//!
//! In both cases it keeps its log and its vote, and sets a clone of its state aside. It creates no
//! snapshot, and gives its data to no voter or backup. That ends when it has
//! [caught up](crate::transfer) to a later snapshot of the leader.
//!
//! The clone has the index of the state. So after a restart, a snapshot up to that index still
//! differs, and a later one is repaired.

use std::collections::BTreeSet;

use hivemind_types::Difference;
use hivemind_types::ids::NodeId;

use crate::{ComparisonHandler, LogEnd, RaftSnapshot, StateMachine};

impl<S: StateMachine> ComparisonHandler<'_, S> {
    /// The state has differed at an index from that of the voters in `majority`.
    pub(super) fn distrust(
        &mut self,
        index: u64,
        difference: &Difference,
        majority: BTreeSet<NodeId>,
    ) {
        if index < self.backlog.base || !self.core.has_other_voters() {
            return;
        }
        if self.backlog.majority.replace(majority).is_none() {
            self.core.set_state_aside();
        }
        self.refuse(difference);
    }

    /// Call this after a restart, if a state with this end was set aside. The ranges and the
    /// majority are forgotten.
    pub fn resume_distrust(&mut self, end: LogEnd, snapshot: &RaftSnapshot) {
        // If the majority has rolled back, a later term can have a lower index.
        if snapshot.index <= end.index && snapshot.term <= end.term && self.core.has_other_voters()
        {
            self.backlog.majority = Some(BTreeSet::new());
            self.refuse(&Difference::everything());
        }
    }

    /// An operator has chosen this replica, although it differs.
    pub(super) fn trust_again(&mut self) {
        if self.backlog.majority.take().is_none() {
            return;
        }
        self.backlog.has_diverged = false;
        self.backlog.checkpoint = None;
        if let Some(state) = &mut self.core.state {
            state.trust();
        }
        self.snapshots.outdate_snapshot(self.core);
    }

    fn refuse(&mut self, difference: &Difference) {
        // Rolling back would remove the marks.
        self.backlog.checkpoint = None;
        let can_go_on = self
            .core
            .state
            .as_mut()
            .is_some_and(|state| state.distrust(difference));
        self.backlog.has_diverged |= !can_go_on;
        self.snapshots.discard_coming_snapshot();
        self.core.raft.withdraw_snapshot();
        self.transfer.forget_proof();
    }
}
