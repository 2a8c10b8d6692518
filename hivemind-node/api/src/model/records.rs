//! Records of tables and streams.

use serde::{Deserialize, Serialize};

use super::integer::{integer, integer_in, integers_in, many_integers_in};
use super::protection::LeftOut;

/// A range of events that this node does not have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Gap {
    /// The requested position. Missing if the request had none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
    /// The last missing position. The events after it are complete.
    pub until: String,
    /// Why the events are missing, for people.
    pub reason: String,
}

/// The largest integer that all JSON libraries read exactly.
const MAX_INTEGER: u64 = (1 << 53) - 1;
/// 100 years.
const MAX_SECONDS: u64 = 3_153_600_000;

/// One record. In a table, its subject is the key. It has either `text` or `base64`, unless it is a deletion.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Record {
    /// What the record is about. In a table, the key.
    pub subject: String,
    /// The number of the record. Later records have higher ones.
    pub revision: u64,
    /// The content, if it is valid UTF-8.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    /// Any other content, in Base64 (RFC 4648, section 4).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base64: Option<String>,
    /// Whether the record deletes its key from the table.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub deleted: bool,
    /// The label of the credential, the user of the Unix socket, or the node that wrote it. Empty if the lifetime of the key ended.
    pub author: String,
    /// When it was written, in milliseconds since 1970 by the clock of the voters. For a queued event, when its host has queued it.
    pub time_ms: u64,
    /// When the key will be deleted, by the same clock.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_ms: Option<u64>,
}

/// A page of the keys of a table, sorted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct KeyPage {
    /// The newest record of each key.
    pub records: Vec<Record>,
    /// The page reflects all changes up to this revision.
    pub revision: u64,
    /// The value of `after` for the next page. Missing on the last one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// What the answer leaves out. Missing if it is whole.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left_out: Option<LeftOut>,
}

/// Keys that were deleted together.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct DeletedKeys {
    /// Their number.
    pub count: u64,
    /// Whether further keys are selected. Repeat the request to delete them.
    pub more: bool,
    /// What the answer leaves out. Missing if it is whole.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left_out: Option<LeftOut>,
}

/// How many former values of each key a table keeps beyond its limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct KeptVersions {
    /// Their number.
    #[serde(deserialize_with = "integer")]
    #[cfg_attr(feature = "schema", schemars(range(max = 1_000)))]
    pub versions: u32,
}

/// Records that were written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Written {
    /// The revision of the last one. Records that were written together have consecutive revisions.
    pub revision: u64,
    /// The number of records that were written. Deletions of keys that do not exist are not counted. 1 if it is missing.
    #[serde(default = "one", skip_serializing_if = "is_one")]
    pub count: u32,
}

fn one() -> u32 {
    1
}

#[allow(
    clippy::trivially_copy_pass_by_ref,
    reason = "serde passes a reference"
)]
fn is_one(count: &u32) -> bool {
    *count == 1
}

/// A page of a stream, in the order of the revisions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RecordPage {
    /// The records on this page, in order.
    pub records: Vec<Record>,
    /// Set if records are missing before this page, because the limits of the stream have removed them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gap: Option<Gap>,
    /// The value of `from` for the next page.
    pub next: u64,
    /// Whether the next page already has records.
    pub more: bool,
}

/// Records to write: all of them, or none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RecordBatch {
    /// The records, at least one.
    #[cfg_attr(feature = "schema", schemars(length(min = 1)))]
    pub records: Vec<NewRecord>,
}

/// A record to write. Without `text` and `base64`, its content is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct NewRecord {
    /// What the record is about. In a table, the key.
    #[cfg_attr(
        feature = "schema",
        schemars(
            length(min = 1, max = 4_096),
            regex(pattern = r"^[^\s\x00-\x1f\x7f-\x9f]+$")
        )
    )]
    pub subject: String,
    /// The content as text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    /// The content in Base64 (RFC 4648, section 4).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base64: Option<String>,
    /// The revision that the newest record of the subject must have. 0: there must be none.
    #[cfg_attr(feature = "schema", schemars(range(max = MAX_INTEGER)))]
    #[serde(
        default,
        deserialize_with = "integer_in::<0, MAX_INTEGER, _, _>",
        skip_serializing_if = "Option::is_none"
    )]
    pub expected: Option<u64>,
    /// Delete the key after this time in seconds. Only in tables.
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = MAX_SECONDS)))]
    #[serde(
        default,
        deserialize_with = "integer_in::<1, MAX_SECONDS, _, _>",
        skip_serializing_if = "Option::is_none"
    )]
    pub ttl_s: Option<u64>,
    /// Delete the key. Only in tables.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub deleted: bool,
}

/// The settings of a stream. Limits that are missing do not apply; a table then has the default ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct StreamBody {
    /// Whether the stream is a table: it keeps the newest record of each subject, and the limits apply only to older ones. Cannot be changed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub table: bool,
    /// The maximum age of records in seconds. Default for tables: one hour.
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = MAX_SECONDS)))]
    #[serde(
        default,
        deserialize_with = "integer_in::<1, MAX_SECONDS, _, _>",
        skip_serializing_if = "Option::is_none"
    )]
    pub keep_s: Option<u64>,
    /// The maximum number of records.
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = MAX_INTEGER)))]
    #[serde(
        default,
        deserialize_with = "integer_in::<1, MAX_INTEGER, _, _>",
        skip_serializing_if = "Option::is_none"
    )]
    pub max_records: Option<u64>,
    /// The maximum size of the records in bytes. Default for tables: 32 MiB.
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = MAX_INTEGER)))]
    #[serde(
        default,
        deserialize_with = "integer_in::<1, MAX_INTEGER, _, _>",
        skip_serializing_if = "Option::is_none"
    )]
    pub max_bytes: Option<u64>,
}

/// A stream: its settings and state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Stream {
    /// The name of the stream.
    pub name: String,
    /// Whether it is a table.
    pub table: bool,
    /// The maximum age of records in seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keep_s: Option<u64>,
    /// The maximum number of records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_records: Option<u64>,
    /// The maximum size of the records in bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_bytes: Option<u64>,
    /// The number of records.
    pub records: u64,
    /// The number of subjects. In a table, of keys that exist.
    pub subjects: u64,
    /// The size of the records in bytes.
    pub bytes: u64,
    /// The revision of the last record. If there was none yet: the last revision of the region when the stream was created.
    pub revision: u64,
    /// The number of consumers.
    pub consumers: u64,
}

/// The streams of the cluster, sorted by name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Streams {
    /// All streams, sorted by name.
    pub streams: Vec<Stream>,
}

/// The settings of a consumer, and where it reads.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ConsumerBody {
    /// The subjects that it reads, such as `eu.>`. Default: all.
    #[cfg_attr(
        feature = "schema",
        schemars(
            length(min = 1, max = 4_096),
            regex(pattern = r"^[^\s\x00-\x1f\x7f-\x9f]+$")
        )
    )]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub filter: Option<String>,
    /// A record that was not settled after this time in seconds is delivered again. Default: 30.
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 86_400)))]
    #[serde(
        default,
        deserialize_with = "integer_in::<1, 86_400, _, _>",
        skip_serializing_if = "Option::is_none"
    )]
    pub ack_timeout_s: Option<u32>,
    /// After this many attempts, a record moves to the list of failed ones. Default: 0, for no limit.
    #[cfg_attr(feature = "schema", schemars(range(max = 1_000_000)))]
    #[serde(
        default,
        deserialize_with = "integer_in::<0, 1_000_000, _, _>",
        skip_serializing_if = "Option::is_none"
    )]
    pub max_attempts: Option<u32>,
    /// The maximum number of records that are delivered but not settled. Default: 1000.
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 10_000)))]
    #[serde(
        default,
        deserialize_with = "integer_in::<1, 10_000, _, _>",
        skip_serializing_if = "Option::is_none"
    )]
    pub max_pending: Option<u32>,
    /// Where to start or continue: `start`, `new`, after this revision, at an age such as `10min`, or at a time in RFC 3339. Default: an
    /// existing consumer keeps its position, and a new one starts with the oldest record.
    #[cfg_attr(feature = "schema", schemars(regex(pattern = crate::START_PATTERN)))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// Lets `from` skip unfinished or failed records of an existing consumer. Without it, that gets status 409.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub force: bool,
}

/// A consumer: its settings and state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Consumer {
    /// The name of the consumer.
    pub name: String,
    /// The subjects that it reads.
    pub filter: String,
    /// A record that was not settled after this time in seconds is delivered again.
    pub ack_timeout_s: u64,
    /// After this many attempts, a record moves to the list of failed ones. 0: no limit.
    pub max_attempts: u32,
    /// The maximum number of records that are delivered but not settled.
    pub max_pending: u32,
    /// All records up to this revision are processed or failed.
    pub revision: u64,
    /// The number of records of the stream that it has not looked at.
    pub lag: u64,
    /// The number of records that are delivered but not settled.
    pub pending: u64,
    /// The number of records that have used up their attempts.
    pub failed: u64,
    /// How often the limits of the stream removed records before they were processed.
    pub gaps: u64,
}

/// The consumers of a stream, sorted by name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Consumers {
    /// The consumers of the stream, sorted by name.
    pub consumers: Vec<Consumer>,
}

/// A consumer with the records that it could not process.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ConsumerDetail {
    /// The settings and state of the consumer.
    #[serde(flatten)]
    pub consumer: Consumer,
    /// The last records that failed, the oldest first.
    pub failed_records: Vec<FailedRecord>,
}

/// A record that could not be processed. The stream may have removed it since.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct FailedRecord {
    /// The revision of the failed record.
    pub revision: u64,
    /// The subject of the failed record.
    pub subject: String,
    /// When the last attempt failed, in milliseconds since 1970 by the clock of the voters.
    pub time_ms: u64,
    /// The number of attempts.
    pub attempts: u32,
}

/// What became of records that a reader got before, and how many it wants now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct FetchBody {
    /// The revisions of records that are processed.
    #[cfg_attr(feature = "schema", schemars(length(max = 1_000), inner(range(max = MAX_INTEGER))))]
    #[serde(
        default,
        deserialize_with = "integers_in::<0, MAX_INTEGER, _, _>",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub done: Vec<u64>,
    /// The revisions of records that could not be processed. They are delivered again after `retry_after_s`.
    #[cfg_attr(feature = "schema", schemars(length(max = 1_000), inner(range(max = MAX_INTEGER))))]
    #[serde(
        default,
        deserialize_with = "integers_in::<0, MAX_INTEGER, _, _>",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub failed: Vec<u64>,
    /// The revisions of records that the reader did not start to process. They are delivered again, and this does not count as an attempt.
    #[cfg_attr(feature = "schema", schemars(length(max = 1_000), inner(range(max = MAX_INTEGER))))]
    #[serde(
        default,
        deserialize_with = "integers_in::<0, MAX_INTEGER, _, _>",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub returned: Vec<u64>,
    /// The delay for failed records in seconds. Default: 0.
    #[cfg_attr(feature = "schema", schemars(range(max = 3_600)))]
    #[serde(
        default,
        deserialize_with = "integer_in::<0, 3_600, _, _>",
        skip_serializing_if = "Option::is_none"
    )]
    pub retry_after_s: Option<u32>,
    /// The maximum number of new records. 0 only settles the others. Default: 1.
    #[cfg_attr(feature = "schema", schemars(range(max = 256)))]
    #[serde(
        default,
        deserialize_with = "integer_in::<0, 256, _, _>",
        skip_serializing_if = "Option::is_none"
    )]
    pub max: Option<u16>,
    /// Any text that differs between the readers of a consumer, and is the same in all requests of one reader. Without it, readers with the same
    /// credential can settle each other's records.
    #[cfg_attr(feature = "schema", schemars(length(max = 40)))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reader: Option<String>,
}

/// Records on which a reader still works. Their timeout starts again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ExtendBody {
    /// Their revisions. A record is ignored if the reader no longer holds it.
    #[cfg_attr(feature = "schema", schemars(length(max = 1_000), inner(range(max = MAX_INTEGER))))]
    #[serde(deserialize_with = "integers_in::<0, MAX_INTEGER, _, _>")]
    pub revisions: Vec<u64>,
    /// The text with which the reader has fetched them.
    #[cfg_attr(feature = "schema", schemars(length(max = 40)))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reader: Option<String>,
}

/// Failed records of a consumer that get new attempts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub struct RetriedRecords {
    /// Their revisions. In a request, none stands for all failed records.
    #[cfg_attr(feature = "schema", schemars(inner(range(max = MAX_INTEGER))))]
    #[serde(deserialize_with = "many_integers_in::<0, MAX_INTEGER, _, _>")]
    pub revisions: Vec<u64>,
}

impl RetriedRecords {
    /// The records with these revisions.
    pub fn new(revisions: impl IntoIterator<Item = u64>) -> Self {
        RetriedRecords {
            revisions: revisions.into_iter().collect(),
        }
    }
}

/// Records for a reader of a consumer. It must settle each of them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Fetched {
    /// The records, in the order of their revisions.
    pub records: Vec<DeliveredRecord>,
    /// The limits of the stream have removed records that no reader of the consumer got. They may not match its filter.
    #[serde(default)]
    pub gap: bool,
}

/// A record for a reader of a consumer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct DeliveredRecord {
    /// The record as it was written.
    #[serde(flatten)]
    pub record: Record,
    /// How often it was delivered, including this time.
    pub attempt: u32,
}

/// A page of what is directly in a folder of a table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct KeyNames {
    /// Whole keys, and folders with their final slash. Sorted.
    pub names: Vec<String>,
    /// The value of `after` for the next page. Missing on the last one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// What the answer leaves out. Missing if it is whole.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left_out: Option<LeftOut>,
}
