//! Keeps a wrong clock from deleting the records of a region.
//!
//! Streams drop records by age, and age is measured with the *log clock*: the time that the leader
//! puts into each entry. A leader whose wall clock is a year ahead would expire them all at once.
//!
//! So the leader notes each large jump in the first entry with the new time. The skipped time
//! counts for the age of records only after a second entry has confirmed the date. Until then,
//! [`JumpStatus`] says whether records are being kept because of it.
//!
//! The note and the confirmation are both commands in the log, so all voters remove the same
//! records, whatever their own clocks say.

use hivemind_membership::context::Context;
use hivemind_raft::{RaftGroup, StateMachine};
use hivemind_records::{Ages, KnownDate, MAX_CLOCK_STEP_MS, Operation, StreamName, wire};

use super::append_own;
use crate::groups::state::replicated_state::ReplicatedState;
use crate::groups::{AccessRules, ReplicatedData};
use crate::ids::ProposalId;
use crate::time::{Now, Timestamp};

type Group<D> = RaftGroup<ReplicatedState<D>>;

/// What the machine knows of the jumps of a region.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum JumpStatus {
    /// All time counts, or this node is not the leader.
    #[default]
    None,
    /// Some time does not count, but that keeps no record.
    Harmless,
    /// This stream keeps records that the date of this node would remove.
    Keeps(StreamName),
}

#[derive(Default)]
pub(crate) struct ClockGuard {
    /// The last note of a jump, and when this node proposed it.
    note: Option<(ProposalId, Now)>,
    confirmation: Option<ProposalId>,
    /// As of the last [`ClockGuard::handle_date`].
    waiting_stream: Option<StreamName>,
}

impl ClockGuard {
    /// As the leader, notes that the log clock is about to jump. Call this before any other command
    /// is appended.
    pub(crate) fn note_jump<D: ReplicatedData>(
        &mut self,
        group: &mut Group<D>,
        rules: &AccessRules,
        ctx: &mut Context<'_>,
    ) {
        if led_region(group).is_none() {
            return;
        }
        let pending = self
            .note
            .filter(|(id, _)| group.is_pending(*id))
            .map(|(_, proposed)| proposed);
        let jump = group.log_clock_jump(pending, ctx);
        // The clock of a new region starts at 0.
        let is_new = group
            .state()
            .is_some_and(|state| state.log_time() == Timestamp(0));
        if jump <= MAX_CLOCK_STEP_MS || is_new || !rules.has_passed_gate() {
            return;
        }
        let note = Operation::NoteClockJump {
            from: Timestamp(group.log_time(ctx).0.saturating_sub(jump)),
        };
        self.note = Some((append(group, &note, ctx), ctx.now));
    }

    /// As the leader, confirms the jumps for which a date is evidence, and checks whether the
    /// others keep records.
    pub(crate) fn handle_date<D: ReplicatedData>(
        &mut self,
        group: &mut Group<D>,
        known: KnownDate,
        ctx: &mut Context<'_>,
    ) {
        let Some(ages) = led_region(group) else {
            return;
        };
        let now = group.log_time(ctx);
        self.waiting_stream = ages.waiting_stream(known.date, now);
        let is_pending = self.confirmation.is_some_and(|id| group.is_pending(id));
        if ages.would_change(known, now) && !is_pending && !group.is_stalled() {
            self.confirmation = Some(append(group, &Operation::ConfirmDate { known }, ctx));
        }
    }

    pub(crate) fn status<D: ReplicatedData>(&self, group: &Group<D>) -> JumpStatus {
        if !led_region(group).is_some_and(Ages::has_jumps) {
            return JumpStatus::None;
        }
        self.waiting_stream
            .clone()
            .map_or(JumpStatus::Harmless, JumpStatus::Keeps)
    }
}

/// `None` unless the group is a region, and this node is its leader.
fn led_region<D: ReplicatedData>(group: &Group<D>) -> Option<Ages<'_>> {
    if group.is_leader() {
        group.state()?.region().map(Ages)
    } else {
        None
    }
}

fn append<D: ReplicatedData>(
    group: &mut Group<D>,
    operation: &Operation,
    ctx: &mut Context<'_>,
) -> ProposalId {
    append_own(group, wire::encode_operation(operation), ctx)
}
