//! Counts the targets that a run has never touched. The stored summary of a run counts them as
//! failed, and cannot grow.

use hivemind_types::wire::run::{End, RunId, TargetResult};

use super::run_table::RunTable;
use crate::model::Run;
use crate::request::untouched_count::UntouchedCount;

/// The maximum number of runs in a reply. A list of runs is not longer.
const MAX_RUNS: usize = 1_000;

/// Runs that do not exist are left out.
pub(crate) fn count(table: &RunTable, ids: &[RunId]) -> Vec<UntouchedCount> {
    let runs = ids.iter().take(MAX_RUNS).filter_map(|id| table.run(*id));
    runs.map(count_of).collect()
}

fn count_of(run: &Run) -> UntouchedCount {
    let targets = run.targets().values();
    let results = targets.filter_map(|target| target.state.result());
    UntouchedCount {
        id: run.summary().id,
        failed: run.summary().failed,
        untouched: results.filter(|result| is_untouched(result)).count() as u32,
    }
}

fn is_untouched(result: &TargetResult) -> bool {
    matches!(result.end, End::Cancelled | End::Expired) && result.output.is_none()
}
