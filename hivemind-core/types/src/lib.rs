//! What every part of hivemind speaks of: ids, the types that nodes send and store, the cluster
//! state, a node's view and settings, and the traits of a role.
//!
//! A role needs only this crate. Like `hivemind-core`, it has no clock, socket, disk, thread or
//! global random generator.

pub mod bounded_map;
pub mod caught_panic;
pub mod checked_text;
pub mod cluster_state;
mod codec;
mod diagnosis;
pub mod duration_text;
pub mod error;
pub mod ids;
pub mod injected_bug;
pub mod keys;
pub mod map_changes;
pub mod member_watch;
mod port_probes;
pub mod printable;
pub mod problem;
mod quantity_text;
mod replication;
pub mod rng;
pub mod role;
pub mod settings;
mod ship_interest;
pub mod size_text;
mod small_map;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
pub mod time;
mod turn_plan;
pub mod view;
pub mod wire;

pub use codec::drain_owner::DrainOwner;
pub use codec::feature_hold;
pub use codec::free_space::{decode_room, encode_room};
pub use codec::operations::check_encoding;
pub use diagnosis::{
    Diagnosis, ExpectedDuring, FORK_PROBLEM, MAX_EXPLANATIONS, MAX_NAMED_HOSTS, MORE_PROBLEMS,
    Outage, ProblemList, ProblemSeverity, ProblemSubject, QUORUM_PROBLEM, ROLE_REPORT_PREFIX,
    Symptom, SymptomReport, host_list, problem_tolerance,
};
pub use port_probes::{HostProbes, PortProbes, PortState};
pub use replication::chunk::Piece;
pub use replication::content_digest::{Agreement, ContentDigest, Difference, StreamDigest};
pub use replication::effect_hash::EffectHash;
pub use replication::files::{
    DISK_RESERVE, File, FileError, FileId, FileReader, FileWriter, Files, Job, NewFile, Pass,
    ReadError, Sizes, pace_writer,
};
pub use replication::known_date::{KnownDate, MAX_CLOCK_STEP_MS};
pub use replication::outcome::GroupOutcome;
pub use replication::range_sums::{RangeSums, hash_of, hash_of_all};
pub use replication::revision::{Revision, RevisionExt};
pub use replication::revision_set::{RevisionSet, RevisionSetExt};
pub use replication::stream_name::{
    ACME_TABLE, CHUNKS_TABLE, SESSIONS_TABLE, StreamName, StreamNameError, built_in_name,
};
pub use ship_interest::{ShipInterest, UsedPart};
pub use small_map::SmallMap;
pub use turn_plan::{Standing, Substitutes, TurnFacts, TurnPlan, plan_turn};
pub use wire::reboot::{is_bare_reboot, is_continuation, is_reboot};
pub use wire::rollout::{
    RolloutExt, drained_label, idle_label, is_release_name, release_label, releases_of, standing_of,
};
