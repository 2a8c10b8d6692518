//! What only other crates of hivemind need. It is not offered to applications, and may change with
//! any version.


pub use crate::diagnosis::{
    Diagnosis, ExpectedDuring, FORK_PROBLEM, MAX_EXPLANATIONS, MAX_NAMED_HOSTS, MORE_PROBLEMS,
    Outage, ProblemList, ProblemSeverity, ProblemSubject, QUORUM_PROBLEM, ROLE_REPORT_PREFIX,
    Symptom, SymptomReport, host_list, problem_tolerance,
};
pub use crate::port_probes::{HostProbes, PortProbes, PortState};
pub use crate::wire::codec::free_space::{decode_room, encode_room};
pub use crate::wire::codec::operations::check_encoding;
pub use crate::replication::chunk::Piece;
pub use crate::replication::content_digest::{Agreement, ContentDigest, Difference, StreamDigest};
pub use crate::replication::effect_hash::EffectHash;
pub use crate::replication::files::{
    DISK_RESERVE, File, FileError, FileId, FileReader, FileWriter, Files, Job, NewFile, Pass,
    ReadError, Sizes, pace_writer,
};
pub use crate::replication::known_date::{KnownDate, MAX_CLOCK_STEP_MS};
pub use crate::replication::outcome::GroupOutcome;
pub use crate::replication::range_sums::{RangeSums, hash_of, hash_of_all};
pub use crate::replication::revision::{Revision, RevisionExt};
pub use crate::replication::revision_set::{RevisionSet, RevisionSetExt};
pub use crate::replication::stream_name::{
    ACME_TABLE, CHUNKS_TABLE, SESSIONS_TABLE, StreamName, StreamNameError, built_in_name,
};
pub use crate::ship_interest::{ShipInterest, UsedPart};
pub use crate::turn_plan::{Standing, Substitutes, TurnFacts, TurnPlan, plan_turn};
pub use crate::wire::reboot::{is_after_reboot, is_bare_reboot, is_reboot};
pub use crate::wire::rollout::{RolloutExt, drained_label, idle_label, standing_of};

/// Deserializes a free text from another node as short, printable ASCII.
///
/// # Errors
/// The error of the deserializer.
pub fn printable<'de, D: serde::Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    crate::wire::codec::printable(from)
}

/// Whether one host can have these roles. Its regions and its other roles each have the limit
/// [`MAX_ROLES`](crate::wire::member_info::MAX_ROLES).
pub fn fit_one_host<'a>(roles: impl Iterator<Item = &'a crate::ids::SectionKind>) -> bool {
    crate::wire::member_info::fit_one_host(roles)
}

/// The section with what clients have announced on a host while its site was partitioned. The node
/// publishes it, and no role declares it.
pub const ANNOUNCED_SECTION: &str = "hivemind-announced";

/// Sets the members of the node's site that the voters have marked as failed, and that respond
/// again.
pub fn set_revived(view: &mut crate::view::View, members: imbl::OrdSet<crate::ids::NodeId>) {
    view.cluster_state.local.revived = members;
}

