//! Replays the log of a region for an offline backup, and salvages what its damaged files still
//! have. No other voter can help, so unreadable records count as lost.

use std::ops::RangeInclusive;
use std::sync::Arc;

use hivemind_raft::{ReplayError, StoredLog};
use hivemind_records::store::Files;
use hivemind_records::{
    RegionState, leave_out_damaged_streams, mark_missing_as_lost, scrub_and_repair,
};

use crate::groups::state::replicated_state::ReplicatedState;
use crate::keys::Keys;
use crate::raft::replay::{CopyEnd, Replay, Replayed};

/// The stored log of a region with records.
pub(crate) struct RegionLog(pub(crate) StoredLog<ReplicatedState<RegionState>>);

impl Replay for RegionLog {
    fn end(&self) -> CopyEnd {
        CopyEnd::of(&self.0, self.0.first_state().data.revision().0)
    }

    fn range(&self) -> RangeInclusive<u64> {
        self.0.range()
    }

    fn run(
        &self,
        last: u64,
        files: &Arc<dyn Files>,
        keys: &dyn Keys,
    ) -> Result<Replayed, ReplayError> {
        let mut state = self.0.first_state().clone();
        scrub_and_repair(&mut state.data, files);
        // Each entry may replace the marks of lost records.
        self.0.apply_to(&mut state, last, keys, |state| {
            mark_missing_as_lost(&mut state.data);
        })?;

        let region = &mut state.data;
        let records_before = record_count(region);
        let damaged_streams = leave_out_damaged_streams(region);
        let left_out = records_before - record_count(region);
        let lost_records = left_out + region.losses().map(|loss| loss.records).sum::<u64>();
        Ok(Replayed {
            damaged_streams,
            lost_records,
            ..Replayed::of(state)?
        })
    }
}

fn record_count(region: &RegionState) -> u64 {
    region.streams().map(|stream| stream.records).sum()
}
