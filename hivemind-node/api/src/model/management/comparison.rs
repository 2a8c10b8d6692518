//! The comparison of the replicas that the voters have of a Raft group.

use serde::{Deserialize, Serialize};

/// Which copies to compare.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct CompareBody {
    /// The name of a region. Default: the control plane.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub region: Option<String>,
    /// The name of a voter of that region. If the copies differ and no majority agrees, its copy replaces the others. For a
    /// state machine, it does so also against a majority.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trust: Option<String>,
    /// The `index` of the comparison on which that choice rests. It is refused if a later one has found something else. Default: the last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seen: Option<u64>,
}

/// What the voters of the control plane or of a region know about the comparison of their copies.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct CopyComparison {
    /// The name of the region. Missing for the control plane.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub region: Option<String>,
    /// The last entry of the Raft log that a voter has applied. A comparison that begins later has a higher `index`.
    pub applied: u64,
    /// Whether a comparison is running, or has been requested.
    pub pending: bool,
    /// How far the running comparison is, from 0 to 100.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub percent: Option<u8>,
    /// When all copies were last found equal, in milliseconds since 1970. Missing if that was before the voters started.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub equal_at_ms: Option<u64>,
    /// The last comparison that has ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last: Option<ComparisonReport>,
    /// The voters that are checking their files and logs for damage.
    pub checking: Vec<String>,
    /// The other voters that answer, and know of no damage.
    pub intact: Vec<String>,
    /// The voters of a state machine whose programs have applied their logs again, with other results than they had acknowledged.
    pub rewritten: Vec<String>,
}

/// What one comparison has found. Each voter is in one of the three lists of names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ComparisonReport {
    /// What the lists amount to.
    pub result: ComparisonResult,
    /// The entry of the Raft log at which the copies were compared.
    pub index: u64,
    /// When the comparison began, in milliseconds since 1970.
    pub time_ms: u64,
    /// The voters whose copies count as correct.
    pub agreeing: Vec<String>,
    /// The voters whose copies differ.
    pub differing: Vec<String>,
    /// The voters that did not answer, could not read their copies, or compute another version of the digest.
    pub unchecked: Vec<String>,
    /// The voter whose copy an operator has chosen for this comparison.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trusted: Option<String>,
    /// What differs, in words. It can be empty.
    pub parts: String,
}

/// The result of a comparison.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ComparisonResult {
    /// The copies of all voters are equal.
    Equal,
    /// There is only one copy, and it is readable.
    Alone,
    /// No copies differ, but some could not be compared.
    #[default]
    Incomplete,
    /// Some copies differ from a majority, or from the trusted copy. A region replaces them.
    Outvoted,
    /// Copies differ, and no majority agrees. An operator must choose one.
    Undecided,
}
