//! Encodes a region in parts: first everything but the records, then the records of each stream.
//!
//! A region keeps format 1 until it is upgraded. Format 2 has additions for each stream after the
//! head. Format 3 is the manifest of a region that uses files: their list comes first, and a
//! [`StreamManifest`] for each stream takes the place of the records. In format 4, the index of
//! subjects may also have filters, and the sizes of records.
//!
//! With the feature `sessions`, format 5 replaces 2, and format 6 replaces 4. The sessions and the
//! [`KeyState`] of each stream follow the additions, and records have attributes.
//!
//! With the feature `records-3`, formats 7 and 8 replace these. The [`Removals`] of each stream
//! follow the sessions, and then the [`Guarantees`]. In a manifest, a [`LocalState`] follows each
//! stream, and the list of files also has the damaged ones that the node keeps.
//!
//! Once a host has used its queue, which needs the feature `sites`, formats 9 and 10 replace these.
//! The [`HostQueues`] follow the guarantees.
//!
//! While the clock has [jumps](ClockJumps) or a queue has credentials, formats 11 and 12 replace
//! these. Both need the feature `v0-1-3`, and follow the queues.
//!
//! The [`SavedMarks`] and the [`FileIdentities`] can come before any of these formats.
//!
//! With the feature `v0-2-0`, format 15 is one byte before all that. It stands for [`Rules::Jobs`].

use hivemind_types::error::SnapshotError;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::codec;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::batches::Batches;
use super::data::{LastAuthor, RegionData};
use super::file_identities::FileIdentities;
use super::host_queues::HostQueues;
use super::idempotency::Receipts;
use super::protected_logs::ProtectedLogs;
use super::revisions::Revisions;
use super::run_table::RunTable;
use super::run_table::turn_changes::SavedMarks;
use super::session_owners::SessionOwners;
use super::sessions::{SessionTerms, Sessions};
use super::streams::Streams;
use crate::model::clock_jumps::ClockJumps;
use crate::model::{MAX_BODY_BYTES, Record, Revision, RevisionSet, StreamConfig, StreamName};
use crate::request::Rules;
use crate::storage::{FileId, ReadError};
use crate::stream::consumer::Consumer;
use crate::stream::history::{History, HistoryHead};
use crate::stream::map::StreamMap;
use crate::stream::{KeyState, LocalState, Stream, StreamManifest};

/// The newest version of the format.
pub const JOB_RULES_VERSION: u8 = 15;
/// The newest format that follows the [`FileIdentities`]. These have the next number.
const VERSION: u8 = 12;
const JUMPS_VERSION: u8 = 11;
const QUEUES_MANIFEST_VERSION: u8 = 10;
const QUEUES_VERSION: u8 = 9;
pub(crate) const RECORDS_3_MANIFEST_VERSION: u8 = 8;
const RECORDS_3_VERSION: u8 = 7;
const SESSIONS_MANIFEST_VERSION: u8 = 6;
const SESSIONS_VERSION: u8 = 5;
const MANIFEST_VERSION: u8 = 4;
const FIRST_MANIFEST_VERSION: u8 = 3;
const UPGRADED_VERSION: u8 = 2;
const FIRST_VERSION: u8 = 1;
/// The maximum size of the encoded part without records.
const MAX_HEAD_BYTES: usize = 1 << 30;
/// The maximum size of an encoded record.
const MAX_RECORD_BYTES: usize = MAX_BODY_BYTES + (64 << 10);

/// How far a region is encoded: the stream, by its number, and its last encoded record. `None` at
/// the start.
pub(crate) type Progress = Option<(u32, Revision)>;

#[derive(Serialize, Deserialize)]
struct Head {
    revision: Revision,
    last_time: Timestamp,
    skipped: Vec<(Revision, Revision)>,
    batches: Batches,
    streams: Vec<StreamHead>,
    runs: RunTable,
}

#[derive(Serialize, Deserialize)]
struct StreamHead {
    name: StreamName,
    config: StreamConfig,
    last: Revision,
    removed_through: Revision,
    consumers: Vec<(StreamName, Consumer)>,
}

/// What format 2 adds to a [`StreamHead`].
#[derive(Serialize, Deserialize)]
struct StreamAdditions {
    versions: Option<u32>,
    history: HistoryHead,
    /// For each consumer.
    is_caught_up: Vec<bool>,
}

impl StreamAdditions {
    fn of(stream: &Stream) -> Self {
        let is_caught_up = stream
            .consumers
            .values()
            .map(|consumer| consumer.is_caught_up)
            .collect();
        StreamAdditions {
            versions: stream.versions,
            history: stream.history.head,
            is_caught_up,
        }
    }
}

/// What format 7 adds to a [`StreamHead`].
#[derive(Serialize, Deserialize)]
struct Removals {
    lost: RevisionSet,
    gaps: RevisionSet,
    purges: u64,
    summed_after: Revision,
}

/// What format 7 adds to the [`Head`].
#[derive(Default, Serialize, Deserialize)]
struct Guarantees {
    session_owners: SessionOwners,
    protected_logs: Vec<StreamName>,
    receipts: Receipts,
}

/// Appends about `budget` bytes. Returns whether the region is complete.
pub(crate) fn encode_part(
    region: &RegionData,
    progress: &mut Progress,
    budget: usize,
    bytes: &mut Vec<u8>,
) -> Result<bool, ReadError> {
    let end = bytes.len().saturating_add(budget);
    let (mut number, mut last) = progress.unwrap_or_else(|| {
        let version = match region.streams.rules() {
            Rules::First => FIRST_VERSION,
            Rules::Versions => UPGRADED_VERSION,
            Rules::Sessions => SESSIONS_VERSION,
            _ if has_jumps_or_credentials(region) => JUMPS_VERSION,
            _ if region.queues.is_empty() => RECORDS_3_VERSION,
            _ => QUEUES_VERSION,
        };
        encode_job_rules(region, bytes);
        SavedMarks::encode(&region.runs, bytes);
        bytes.push(version);
        encode_head(region, version, bytes);
        (0, Revision(0))
    });
    // A replica that differs is set aside with all its records.
    let mut streams = StreamMap::clone(&region.streams);
    streams.trust_all();
    for stream in streams.values().skip(number as usize) {
        for record in stream.records.after(last) {
            let record = record?;
            if bytes.len() >= end {
                *progress = Some((number, last));
                return Ok(false);
            }
            let attributes = record.attributes;
            let record = stream.load(record)?;
            codec::encode_into(&(number, &*record), bytes);
            if region.streams.rules() >= Rules::Sessions {
                codec::encode_into(&attributes, bytes);
            }
            last = record.revision;
        }
        number += 1;
        last = Revision(0);
    }
    Ok(true)
}

pub(crate) fn encode_manifest(region: &RegionData, files: &[FileId], bytes: &mut Vec<u8>) {
    let version = match region.streams.rules() {
        Rules::First | Rules::Versions => MANIFEST_VERSION,
        // A repair can begin before the region has applied the command that begins the new rules.
        Rules::Sessions if !region.streams.has_unreadable_records() => SESSIONS_MANIFEST_VERSION,
        Rules::Records3 | Rules::Jobs if has_jumps_or_credentials(region) => VERSION,
        _ if region.queues.is_empty() => RECORDS_3_MANIFEST_VERSION,
        _ => QUEUES_MANIFEST_VERSION,
    };
    encode_job_rules(region, bytes);
    SavedMarks::encode(&region.runs, bytes);
    FileIdentities::encode(&region.streams, bytes);
    bytes.push(version);
    codec::encode_into(files, bytes);
    encode_head(region, version, bytes);
    for stream in region.streams.values() {
        codec::encode_into(&stream.manifest(), bytes);
        if version >= RECORDS_3_MANIFEST_VERSION {
            codec::encode_into(&stream.local_state(), bytes);
        }
    }
}

/// The files that the snapshot of a region needs.
///
/// # Errors
/// [`SnapshotError`] if the bytes are malformed, or of a newer version.
pub fn files_of_snapshot(mut bytes: &[u8]) -> Result<Vec<FileId>, SnapshotError> {
    take_job_rules(&mut bytes);
    SavedMarks::take(&mut bytes)?;
    FileIdentities::take(&mut bytes)?;
    if is_manifest(take_version(&mut bytes)?) {
        take::<_, MAX_HEAD_BYTES>(&mut bytes)
    } else {
        Ok(Vec::new())
    }
}

fn encode_job_rules(region: &RegionData, bytes: &mut Vec<u8>) {
    if region.streams.rules() >= Rules::Jobs {
        bytes.push(JOB_RULES_VERSION);
    }
}

/// Whether a snapshot has these rules.
fn take_job_rules(bytes: &mut &[u8]) -> bool {
    let Some((&JOB_RULES_VERSION, rest)) = bytes.split_first() else {
        return false;
    };
    *bytes = rest;
    true
}

fn is_manifest(version: u8) -> bool {
    matches!(
        version,
        FIRST_MANIFEST_VERSION
            | MANIFEST_VERSION
            | SESSIONS_MANIFEST_VERSION
            | RECORDS_3_MANIFEST_VERSION
            | QUEUES_MANIFEST_VERSION
            | VERSION
    )
}

fn take_version(bytes: &mut &[u8]) -> Result<u8, SnapshotError> {
    let found = bytes.split_off_first().copied();
    found
        .filter(|version| (FIRST_VERSION..=VERSION).contains(version))
        .ok_or(SnapshotError::Version {
            found,
            expected: JOB_RULES_VERSION,
        })
}

fn take<T: DeserializeOwned, const LIMIT: usize>(bytes: &mut &[u8]) -> Result<T, SnapshotError> {
    let (value, read) =
        codec::decode_prefix::<T, LIMIT>(bytes).map_err(SnapshotError::Malformed)?;
    *bytes = &bytes[read..];
    Ok(value)
}

fn has_jumps_or_credentials(region: &RegionData) -> bool {
    !region.streams.clock_jumps().is_empty() || !region.queues.credentials().is_empty()
}

fn encode_head(region: &RegionData, version: u8, bytes: &mut Vec<u8>) {
    region.streams.debug_assert_invariants();
    let rules = region.streams.rules();
    codec::encode_into(&head(region), bytes);
    if rules >= Rules::Versions {
        codec::encode_into(
            &region
                .streams
                .values()
                .map(StreamAdditions::of)
                .collect::<Vec<_>>(),
            bytes,
        );
    }
    if rules >= Rules::Sessions {
        codec::encode_into(
            &(
                &region.sessions.terms,
                region
                    .streams
                    .values()
                    .map(|stream| &stream.keys)
                    .collect::<Vec<_>>(),
            ),
            bytes,
        );
    }
    if version >= RECORDS_3_VERSION {
        let removals = |stream: &Stream| Removals {
            lost: stream.records.lost.clone(),
            gaps: stream.gaps.clone(),
            purges: stream.purges,
            summed_after: stream.summed_after,
        };
        codec::encode_into(
            &(
                rules >= Rules::Records3,
                region.streams.values().map(removals).collect::<Vec<_>>(),
            ),
            bytes,
        );
        let guarantees = Guarantees {
            session_owners: region.sessions.owners.clone(),
            protected_logs: region.protected_logs.names.iter().cloned().collect(),
            receipts: region.receipts.clone(),
        };
        codec::encode_into(&guarantees, bytes);
    }
    if version >= QUEUES_VERSION {
        codec::encode_into(&region.queues, bytes);
    }
    if version >= JUMPS_VERSION {
        codec::encode_into(region.streams.clock_jumps(), bytes);
        codec::encode_into(&region.queues.credentials(), bytes);
    }
}

fn head(region: &RegionData) -> Head {
    let stream = |(name, stream): (&StreamName, &Stream)| StreamHead {
        name: name.clone(),
        config: stream.config,
        last: stream.last,
        removed_through: stream.removed_through,
        consumers: stream
            .consumers
            .iter()
            .map(|(name, consumer)| (name.clone(), consumer.clone()))
            .collect(),
    };
    Head {
        revision: region.streams.revision(),
        last_time: region.last_time,
        skipped: region.streams.revisions.skipped.clone(),
        batches: region.batches.clone(),
        streams: region.streams.iter().map(stream).collect(),
        runs: region.runs.clone(),
    }
}

/// Decodes a region.
///
/// # Errors
/// [`SnapshotError`] if the bytes are not a valid region.
pub(crate) fn decode(mut rest: &[u8]) -> Result<RegionData, SnapshotError> {
    let has_job_rules = take_job_rules(&mut rest);
    let marks = SavedMarks::take(&mut rest)?;
    let identities = FileIdentities::take(&mut rest)?;
    let version = take_version(&mut rest)?;
    let files: Vec<FileId> = take_if(is_manifest(version), &mut rest)?;
    let mut head = take::<Head, MAX_HEAD_BYTES>(&mut rest)?;
    marks.assign_to(&mut head.runs);
    let is_upgraded = version > FIRST_VERSION;
    let additions: Vec<StreamAdditions> = take_if(is_upgraded, &mut rest)?;
    let (terms, key_states): (SessionTerms, Vec<Option<KeyState>>) =
        take_if(version >= SESSIONS_VERSION, &mut rest)?;
    let (is_paced, removals): (bool, Vec<Removals>) =
        take_if(version >= RECORDS_3_VERSION, &mut rest)?;
    let guarantees: Guarantees = take_if(version >= RECORDS_3_VERSION, &mut rest)?;
    let mut queues: HostQueues = take_if(version >= QUEUES_VERSION, &mut rest)?;
    let clock_jumps: ClockJumps = take_if(version >= JUMPS_VERSION, &mut rest)?;
    if version >= JUMPS_VERSION {
        queues.restore_credentials(take::<_, MAX_HEAD_BYTES>(&mut rest)?);
    }
    if has_job_rules && !is_paced {
        return Err(SnapshotError::Inconsistent(
            "rules without the earlier ones",
        ));
    }

    let mut removals = removals.into_iter();
    let mut streams = StreamMap::default();
    for (number, stream_head) in head.streams.iter().enumerate() {
        let mut stream = empty_stream(
            stream_head,
            is_upgraded,
            additions.get(number),
            removals.next(),
        );
        stream.is_paced = is_paced;
        stream.has_job_rules = has_job_rules;
        if is_manifest(version) {
            restore_manifest(&mut stream, version, &mut rest)?;
        }
        streams.insert(stream_head.name.clone(), stream);
    }
    identities.assign_to(&streams);
    if files != streams.kept_file_ids() || (is_manifest(version) && !rest.is_empty()) {
        return Err(SnapshotError::Inconsistent(
            "a manifest that differs from its list of files",
        ));
    }
    let last_author = decode_records(rest, version, &head, &mut streams)?;
    let mut key_states = key_states.into_iter();
    for StreamHead { name, last, .. } in head.streams {
        if let Some(stream) = streams.get_mut(&name) {
            stream.last = last;
            stream.keys = key_states.next().flatten();
        }
    }

    let rules = match version {
        ..UPGRADED_VERSION => Rules::First,
        UPGRADED_VERSION..SESSIONS_VERSION => Rules::Versions,
        _ if has_job_rules => Rules::Jobs,
        _ if is_paced => Rules::Records3,
        _ => Rules::Sessions,
    };
    head.runs.has_job_rules = rules >= Rules::Jobs;
    let revisions = Revisions {
        last: head.revision,
        skipped: head.skipped,
    };
    let mut streams = Streams::new(streams, revisions, rules)
        .ok_or(SnapshotError::Inconsistent("an impossible size"))?;
    streams.set_clock_jumps(clock_jumps);
    streams.debug_assert_invariants();
    Ok(RegionData {
        streams,
        sessions: Sessions {
            terms,
            owners: guarantees.session_owners,
        },
        protected_logs: ProtectedLogs {
            names: guarantees.protected_logs.into_iter().collect(),
        },
        runs: head.runs,
        batches: head.batches,
        receipts: guarantees.receipts,
        queues,
        last_author,
        last_time: head.last_time,
    })
}

/// Takes a section that only some formats have. The others get its default.
fn take_if<T: DeserializeOwned + Default>(
    is_present: bool,
    rest: &mut &[u8],
) -> Result<T, SnapshotError> {
    if is_present {
        take::<T, MAX_HEAD_BYTES>(rest)
    } else {
        Ok(T::default())
    }
}

/// A stream with its settings and consumers, but still without records.
fn empty_stream(
    head: &StreamHead,
    is_upgraded: bool,
    additions: Option<&StreamAdditions>,
    removals: Option<Removals>,
) -> Stream {
    let StreamHead {
        name: _,
        config,
        last,
        removed_through,
        consumers,
    } = head;
    let mut stream = Stream::new(*config, *removed_through, is_upgraded);
    stream.history = History::new(
        additions.map_or(HistoryHead::complete_from(*last), |additions| {
            additions.history
        }),
    );
    stream.versions = additions.and_then(|additions| additions.versions);
    if let Some(Removals {
        lost,
        gaps,
        purges,
        summed_after,
    }) = removals
    {
        stream.records.lost = lost;
        stream.gaps = gaps;
        stream.purges = purges;
        stream.summed_after = summed_after;
    }
    for (number, (name, mut consumer)) in consumers.iter().cloned().enumerate() {
        consumer.is_caught_up =
            additions.is_some_and(|additions| additions.is_caught_up.get(number) == Some(&true));
        stream.insert_consumer(name, consumer);
    }
    stream
}

/// Takes the maps of one stream from a manifest.
fn restore_manifest(
    stream: &mut Stream,
    version: u8,
    rest: &mut &[u8],
) -> Result<(), SnapshotError> {
    let manifest = take::<StreamManifest, MAX_HEAD_BYTES>(rest)?;
    stream
        .restore(manifest)
        .ok_or(SnapshotError::Inconsistent("a malformed entry"))?;
    if version >= RECORDS_3_MANIFEST_VERSION {
        let local = take::<LocalState, MAX_HEAD_BYTES>(rest)?;
        stream
            .restore_local_state(local)
            .ok_or(SnapshotError::Inconsistent(
                "a malformed list of missing records",
            ))?;
    }
    if !stream.has_consistent_counts() {
        return Err(SnapshotError::Inconsistent(
            "indexes that do not fit the records",
        ));
    }
    Ok(())
}

/// Inserts the records that end a snapshot without files.
fn decode_records(
    mut rest: &[u8],
    version: u8,
    head: &Head,
    streams: &mut StreamMap,
) -> Result<LastAuthor, SnapshotError> {
    let mut authors = LastAuthor::default();
    while !rest.is_empty() {
        let (number, mut record) = take::<(u32, Record), MAX_RECORD_BYTES>(&mut rest)?;
        let stream = head
            .streams
            .get(number as usize)
            .and_then(|stream| streams.get_mut(&stream.name));
        let stream = stream.ok_or(SnapshotError::Inconsistent("a record of an unknown stream"))?;
        if record.revision > head.revision
            || !matches!(stream.records.get(record.revision), Ok(None))
        {
            return Err(SnapshotError::Inconsistent(
                "a record after the last revision, or a repeated record",
            ));
        }
        record.author = authors.share(&record.author);
        let attributes = (version >= SESSIONS_VERSION)
            .then(|| take::<_, MAX_RECORD_BYTES>(&mut rest))
            .transpose()?;
        stream
            .insert(record, attributes)
            .expect("the stream has no files");
    }
    Ok(authors)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_region_snapshots_is_as_released() {
        let mut empty = Vec::new();
        assert!(
            encode_part(
                &crate::RegionState::new().data,
                &mut None,
                usize::MAX,
                &mut empty
            )
            .unwrap()
        );
        let format = hivemind_types::testing::Format::new("region-snapshot", FIRST_VERSION)
            .with::<Head>("Head")
            .with::<(u32, Record)>("Record");
        format.with_bytes("new-region", empty).assert_unchanged();
        hivemind_types::testing::Format::new("region-snapshot-additions", UPGRADED_VERSION)
            .with::<StreamAdditions>("Stream")
            .assert_unchanged();
        let format = hivemind_types::testing::Format::new(
            "region-snapshot-repairs",
            RECORDS_3_MANIFEST_VERSION,
        );
        format
            .with::<Removals>("Removals")
            .with::<LocalState>("LocalState")
            .with::<Guarantees>("Guarantees")
            .assert_unchanged();
        hivemind_types::testing::Format::new("region-snapshot-queues", QUEUES_MANIFEST_VERSION)
            .with::<HostQueues>("Queues")
            .assert_unchanged();
        hivemind_types::testing::Format::new("region-snapshot-jumps", VERSION)
            .with::<ClockJumps>("Jumps")
            .with::<crate::request::queue::CredentialsByHost>("Credentials")
            .assert_unchanged();
    }
}
