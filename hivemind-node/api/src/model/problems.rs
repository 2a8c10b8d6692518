//! Lasting problems that operators should solve.

use serde::{Deserialize, Serialize};

/// A lasting problem of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Problem {
    /// What it is about, for alerts: `no_quorum`, `role` and others.
    pub kind: String,
    /// What is wrong, and what to do.
    pub message: String,
    /// When the node noticed it, in milliseconds since 1970 by its own clock.
    pub since_ms: u64,
    /// The same time in UTC (RFC 3339).
    pub since: String,
}

/// A problem with the member that reports it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct MemberProblem {
    /// The name of the member.
    pub member: String,
    /// The problem itself.
    #[serde(flatten)]
    pub problem: Problem,
}

/// The problems of the cluster, the oldest first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Problems {
    /// The problems, the oldest first. At most 1,000.
    pub problems: Vec<MemberProblem>,
    /// Whether the problems of all members are known. Otherwise no voter that knows them all answered, and some may be missing.
    pub complete: bool,
}
