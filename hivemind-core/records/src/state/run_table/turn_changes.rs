//! What can happen to a turn of a rollout, besides the reports of its command.
//!
//! | change | sender | effect |
//! |---|---|---|
//! | pause, continue | the host, if it has the last healthy instance | another host can take the slot meanwhile |
//! | mark as absent | the leader, if the host has gone | other deploys do not wait for the turn |
//! | fail | the host, if the release fails under its clients | the success becomes a failure |
//!
//! The first two are [marks](TurnMark), which end with the turn. Released snapshots have no place
//! for them, so format 14 is the marks, followed by a snapshot of any other format. A node writes it
//! only while there is a mark, which needs the feature `v0-1-5`.

use hivemind_types::error::SnapshotError;
use hivemind_types::ids::NodeName;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::codec;
use hivemind_types::wire::run::{End, RunId, TargetResult, TargetState};

use super::{RunEffects, RunTable};
use crate::model::{Run, TurnMark};
use crate::request::runs::TurnChange;

/// The version of the format.
pub(crate) const VERSION: u8 = 14;
const MAX_BYTES: usize = 32 << 20;
/// The exit status of a turn whose command has succeeded, but whose release does not work.
const FAILED_RELEASE: i32 = 124;

impl RunTable {
    /// Returns whether the change was made, or had been made before. For a failure: whether it has
    /// come before any stop of the run.
    pub(crate) fn change_turn(
        &mut self,
        id: RunId,
        host: &NodeName,
        change: TurnChange,
        now: Timestamp,
        effects: &mut RunEffects,
    ) -> bool {
        let Some(run) = self.run(id).filter(|run| run.is_open_rollout()) else {
            return false;
        };
        let mark = match change {
            TurnChange::Fail { reason } => return self.fail_turn(id, host, reason, now, effects),
            TurnChange::Pause => Some(TurnMark::Paused),
            TurnChange::MarkAbsent => Some(TurnMark::Absent),
            // Two hosts that continue together would again count on each other.
            TurnChange::Continue if self.is_other_turn_working(run, host) => return false,
            TurnChange::Continue => None,
        };
        let mut is_active = false;
        self.change(id, effects, |run, _| is_active = run.mark_turn(host, mark));
        is_active
    }

    /// Other rollouts count too: a deploy may have passed this turn while its host was absent.
    fn is_other_turn_working(&self, run: &Run, host: &NodeName) -> bool {
        let own = run.summary();
        run.has_other_working_turn(host)
            || self.open_runs().any(|other| {
                other.summary().id != own.id && other.has_working_turn_that_excludes(own.spec())
            })
    }

    fn fail_turn(
        &mut self,
        id: RunId,
        host: &NodeName,
        reason: String,
        now: Timestamp,
        effects: &mut RunEffects,
    ) -> bool {
        let Some(run) = self.run(id) else {
            return false;
        };
        let result = run.targets().get(host).and_then(|own| own.state.result());
        let Some(success) = result.filter(|result| result.end == End::Done(0)) else {
            return false;
        };
        let is_before_stop = run.summary().cancellation.is_none();
        let failure = TargetResult {
            output: success.output.clone(),
            ..TargetResult::new(End::Done(FAILED_RELEASE), reason)
        };
        let state = TargetState::Ended(Box::new(failure));
        self.advance(id, host, state, now, effects);
        is_before_stop
    }
}

/// The marks of all runs, as a snapshot has them.
#[derive(Default)]
pub(crate) struct SavedMarks(Vec<(RunId, NodeName, TurnMark)>);

impl SavedMarks {
    /// Appends nothing if no turn has a mark.
    pub(crate) fn encode(table: &RunTable, bytes: &mut Vec<u8>) {
        let mut marks = Vec::new();
        for run in table.open_runs() {
            let id = run.summary().id;
            marks.extend(run.marks().map(|(host, mark)| (id, host, mark)));
        }
        if !marks.is_empty() {
            bytes.push(VERSION);
            codec::encode_into(&marks, bytes);
        }
    }

    /// Takes them from the start of a snapshot. An earlier format has none.
    pub(crate) fn take(bytes: &mut &[u8]) -> Result<Self, SnapshotError> {
        let Some((&VERSION, rest)) = bytes.split_first() else {
            return Ok(SavedMarks::default());
        };
        let (marks, read) =
            codec::decode_prefix::<_, MAX_BYTES>(rest).map_err(SnapshotError::Malformed)?;
        *bytes = &rest[read..];
        Ok(SavedMarks(marks))
    }

    pub(crate) fn assign_to(self, table: &mut RunTable) {
        for (id, host, mark) in self.0 {
            if let Some(run) = table.runs.get_mut(&id) {
                run.mark_turn(&host, Some(mark));
            }
        }
    }
}
