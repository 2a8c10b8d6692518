//! What the voters of a Raft group exchange to compare their replicas.

pub(crate) use hivemind_raft::ComparisonMessage;
pub use hivemind_raft::{ComparisonFinding, ComparisonStatus, CopyChoice, Verdict, VersionStatus};
