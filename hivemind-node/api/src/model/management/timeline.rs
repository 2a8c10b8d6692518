//! The timeline: all kinds of changes in one list.

use serde::{Deserialize, Serialize};

/// A page of the timeline.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Timeline {
    /// The entries, the newest first.
    pub entries: Vec<TimelineEntry>,
    /// The value of `after` for older entries. Missing on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// When the selected entries have happened, also those of further pages.
    pub histogram: Histogram,
    /// What the page may lack, and why.
    pub missing: Vec<String>,
}

/// Numbers of events in consecutive intervals.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Histogram {
    /// The start of the first interval, in milliseconds since 1970.
    pub start_ms: u64,
    /// The length of each interval, in milliseconds.
    pub step_ms: u64,
    /// The number of events in each interval.
    pub counts: Vec<u64>,
    /// How many of these are failures. Only in a timeline.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failures: Vec<u64>,
}

/// Something that has happened in the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct TimelineEntry {
    /// Identifies the entry. Later entries have ids that sort after it.
    pub id: String,
    /// When it has happened, in milliseconds since 1970.
    pub time_ms: u64,
    /// One of `member`, `election`, `health`, `drain`, `key`, `registry`, `run`, `problem` and `cluster`.
    pub kind: String,
    /// Whether something has stopped working.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub failure: bool,
    /// What has happened, for people. It never has the value of a key.
    pub text: String,
    /// The credential, user or host that has done or reported it, if that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub author: Option<String>,
    /// The host that it concerns.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    /// The service or application that it concerns.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<String>,
    /// The key that it concerns.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The region and table of the key: `global/kv`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub table: Option<String>,
    /// The id of the run that it concerns.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<String>,
}

impl TimelineEntry {
    /// The values of [`TimelineEntry::kind`].
    pub const KINDS: &[&str] = &[
        "member", "election", "health", "drain", "key", "registry", "run", "problem", "cluster",
    ];
}
