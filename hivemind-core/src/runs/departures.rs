//! Ends the runs of hosts that have left, or were evicted or forgotten, so that the next host with
//! such a name inherits none.
//!
//! Runs name their targets, and are in another Raft group than the admission of hosts. The two
//! groups agree in three steps, without a clock:
//!
//! 1. The control plane marks the name as *vacated*. No voter sends a step to such a name.
//! 2. The leader of the region commits an update that ends the open targets with this name. After
//!    that, its replica has all earlier runs.
//! 3. If no such target is left, it tells the control plane to remove the mark.

use imbl::OrdMap;

use crate::ids::{Index, NodeName};
use crate::wire::run::{End, Progress, TargetResult, TargetState};

/// The marks in the control plane of this voter.
#[derive(Clone, Copy)]
pub(crate) struct VacatedNames<'a> {
    /// Each name with the number of the departure.
    pub(crate) names: &'a OrdMap<NodeName, u64>,
    /// The last event that the control plane has applied. The event log can be ahead of it.
    pub(crate) index: Index,
}

/// How far the leader of the region has got. Each number stands for a departure and all earlier
/// ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Departures {
    #[default]
    Idle,
    /// An update was proposed after this departure.
    Proposed(u64),
    /// That update is committed.
    Committed(u64),
    /// No open target is left.
    Settled(u64),
}

/// How the target of a gone host ends.
pub(super) fn end_of_gone_target(state: &TargetState) -> Progress {
    const REASON: &str = "the host is gone from the cluster";
    if *state == TargetState::Waiting {
        Progress::Declined(TargetResult::new(End::Cancelled, REASON).into())
    } else {
        Progress::ended(TargetResult::new(End::Interrupted, REASON))
    }
}
