//! What the voters of a Raft group exchange to compare their replicas.

pub use hivemind_raft::{
    ComparisonFinding, ComparisonMessage, ComparisonStatus, CopyChoice, Verdict, VersionStatus,
};
