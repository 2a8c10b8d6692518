#![doc = include_str!("../README.md")]

mod copies;
pub mod groups;
pub mod machine;
mod node_message;
pub mod raft;
pub mod regions;
pub mod runs;
#[cfg(test)]
mod tests;

use hivemind_types::{bounded_map, caught_panic};
pub use hivemind_types::{
    cluster_state, duration_text, error, feature_hold, injected_bug, keys, map_changes, printable,
    rng, size_text, time,
};

pub use hivemind_types::{ids, problem, role, settings, view, wire};

pub use hivemind_membership::protocol::node_message::{
    ControlGroupMessage, NodeFrame, NodeMessage,
};
pub use hivemind_membership::protocol::{frame, message};
pub use hivemind_membership::{bootstrap, context, control, storage};

pub use hivemind_membership::context::links::may_overtake;
pub use hivemind_raft::{
    CONTROL_PLANE_NAME, EntryFault, EntryId, LogLoss, VoterChange, changes_voters,
    lose_entries_above,
};
pub use hivemind_types::{
    Diagnosis, ExpectedDuring, FORK_PROBLEM, MAX_NAMED_HOSTS, MORE_PROBLEMS, ProblemList,
    ProblemSeverity, ProblemSubject, QUORUM_PROBLEM, ROLE_REPORT_PREFIX, Symptom, SymptomReport,
    host_list, problem_tolerance,
};

pub use copies::fixed_copies::region_of_fixed_group;
pub use copies::is_recovered_with_cluster;
pub use copies::region_backup::{RegionBackup, SavedRegion};
pub use copies::stored_copy::FoundLog;
pub use groups::health::surveyed_comparisons;
pub use groups::replica::program::{GRANTED_STREAM, StateMark};
pub use groups::state::history::with_required_version;
pub use groups::state::json_digest::{dropped_values, json_hash};
pub use machine::health::clock_monitor::common_time;
pub use machine::health::problems::replica_panics::{
    assert_no_replica_panicked, entry_panic, stopped_state_machine,
};
pub use machine::interface::inspection::{
    AppliedState, applied_state, is_ready_to_stop, overdue_leaders, unsaved_state_machines,
};
pub use machine::interface::source::{Source, SourceState};
pub use machine::recovery::backup::{SavedStateMachine, held_backup, unconfirmed_backup};
pub use machine::recovery::offline_backup::{
    OfflineBackup, OfflineChoice, OfflineError, SavedGroup,
};
pub use machine::routing::comparisons::{comparison, continues_outvoted_copy, requested_scrubs};
pub use machine::routing::ships::set_used_parts;
pub use node_message::backup::{BackupMessage, BackupStep, BackupTransfer};
pub use node_message::comparison::{
    ComparisonFinding, ComparisonStatus, CopyChoice, Verdict, VersionStatus,
};
