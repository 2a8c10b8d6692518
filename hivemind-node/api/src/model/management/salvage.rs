//! Records that no voter can read, and the two ways to continue.

use hivemind_records::repair::Loss;
use hivemind_records::{Revision, RevisionSet};
use serde::{Deserialize, Serialize};

/// The records of a region that no voter can read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Losses {
    /// The id of the cluster. Only its own backups have the records.
    pub cluster_id: String,
    /// The streams with lost records that the client may read, sorted by name.
    pub streams: Vec<StreamLoss>,
}

/// The lost records of one stream.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct StreamLoss {
    /// The name of the stream.
    pub stream: String,
    /// The number of lost records.
    pub records: u64,
    /// Each has one of these revisions. The others belong to other streams, or to removed records.
    pub revisions: Vec<RevisionRange>,
}

impl From<Loss> for StreamLoss {
    fn from(loss: Loss) -> Self {
        let ranges = loss.revisions.ranges().map(|range| RevisionRange {
            first: range.start().0,
            last: range.end().0,
        });
        StreamLoss {
            stream: loss.stream.to_string(),
            records: loss.records,
            revisions: ranges.collect(),
        }
    }
}

impl StreamLoss {
    /// The revisions as a set.
    pub fn revision_set(&self) -> RevisionSet {
        self.revisions
            .iter()
            .map(|range| Revision(range.first)..=Revision(range.last))
            .collect()
    }
}

/// Revisions that follow each other.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RevisionRange {
    /// The lowest revision in the range.
    pub first: u64,
    /// The highest revision in the range.
    pub last: u64,
}

/// Records from a backup.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct SalvageBody {
    /// The records with their attributes, in hivemind's binary encoding and then in Base64. Those that are not lost are ignored.
    pub entries: String,
}

/// The lost records without which a stream continues.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct GiveUpBody {
    /// The revisions, exactly as the list of losses has them. So a loss that the client has not seen is never given up.
    pub revisions: Vec<RevisionRange>,
}

/// The result of a salvage.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Salvaged {
    /// The number of records that were restored, or given up.
    pub count: u64,
}
