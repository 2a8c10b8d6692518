//! Encodes a region in parts: first everything but the records, then the records of each stream.
//!
//! A region keeps format 1 until it is upgraded. Format 2 has additions for each stream after the head.

use std::sync::Arc;

use hivemind_types::bounded_map::BoundedMap;
use hivemind_types::error::SnapshotError;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::codec;
use serde::{Deserialize, Serialize};

use super::consumer::Consumer;
use super::history::{History, HistoryHead};
use super::names::StreamName;
use super::record::{Record, Revision};
use super::run_table::RunTable;
use super::stream::Stream;
use super::{LastAuthor, MAX_BODY_BYTES, RegionState, StreamConfig};

/// The newest version of the format.
pub const VERSION: u8 = 2;
const FIRST_VERSION: u8 = 1;
/// The maximum size of the encoded part without records.
const MAX_HEAD_BYTES: usize = 1 << 30;
/// The maximum size of an encoded record.
const MAX_RECORD_BYTES: usize = MAX_BODY_BYTES + (64 << 10);

/// How far a region is encoded: the stream, by its number, and its last encoded record. `None` at the start.
pub(super) type Progress = Option<(u32, Revision)>;

#[derive(Serialize, Deserialize)]
struct Head {
    revision: Revision,
    last_time: Timestamp,
    skipped: Vec<(Revision, Revision)>,
    batches: BoundedMap<u128, (Revision, u32), { super::MAX_REMEMBERED_BATCHES }>,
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
        let is_caught_up = stream.consumers.values().map(|consumer| consumer.is_caught_up).collect();
        StreamAdditions { versions: stream.versions, history: stream.history.head, is_caught_up }
    }
}

/// Appends about `budget` bytes. Returns whether the region is complete.
pub(super) fn encode_part(region: &RegionState, progress: &mut Progress, budget: usize, bytes: &mut Vec<u8>) -> bool {
    let end = bytes.len().saturating_add(budget);
    let (mut number, mut last) = progress.unwrap_or_else(|| {
        bytes.push(if region.is_upgraded { VERSION } else { FIRST_VERSION });
        codec::encode_into(&head(region), bytes);
        if region.is_upgraded {
            codec::encode_into(&region.streams.values().map(StreamAdditions::of).collect::<Vec<_>>(), bytes);
        }
        (0, Revision(0))
    });
    for stream in region.streams.values().skip(number as usize) {
        for record in stream.records_after(last) {
            if bytes.len() >= end {
                *progress = Some((number, last));
                return false;
            }
            codec::encode_into(&(number, &**record), bytes);
            last = record.revision;
        }
        (number, last) = (number + 1, Revision(0));
    }
    true
}

fn head(region: &RegionState) -> Head {
    let stream = |(name, stream): (&StreamName, &Stream)| StreamHead {
        name: name.clone(),
        config: stream.config,
        last: stream.last,
        removed_through: stream.removed_through,
        consumers: stream.consumers.iter().map(|(name, consumer)| (name.clone(), consumer.clone())).collect(),
    };
    Head {
        revision: region.revision,
        last_time: region.last_time,
        skipped: region.skipped.clone(),
        batches: region.batches.clone(),
        streams: region.streams.iter().map(stream).collect(),
        runs: region.runs.clone(),
    }
}

/// Decodes a region.
///
/// # Errors
/// [`SnapshotError`] if the bytes are not a valid region.
pub(super) fn decode(bytes: &[u8]) -> Result<RegionState, SnapshotError> {
    let (&version, bytes) = bytes.split_first().ok_or(SnapshotError::Version { found: None, expected: VERSION })?;
    if !(FIRST_VERSION..=VERSION).contains(&version) {
        return Err(SnapshotError::Version { found: Some(version), expected: VERSION });
    }
    let (head, read) = codec::decode_prefix::<Head, MAX_HEAD_BYTES>(bytes).map_err(SnapshotError::Malformed)?;
    let (mut rest, is_upgraded) = (&bytes[read..], version > FIRST_VERSION);
    let (additions, read) = match is_upgraded {
        true => codec::decode_prefix::<Vec<StreamAdditions>, MAX_HEAD_BYTES>(rest).map_err(SnapshotError::Malformed)?,
        false => (Vec::new(), 0),
    };
    rest = &rest[read..];
    let names: Vec<StreamName> = head.streams.iter().map(|stream| stream.name.clone()).collect();
    let mut authors = LastAuthor(Arc::from(""));
    let Head { revision, last_time, skipped, batches, runs, .. } = head;
    let mut region =
        RegionState { revision, last_time, skipped, streams: Default::default(), batches, runs, is_upgraded, ..RegionState::new() };
    for (number, StreamHead { name, config, last, removed_through, consumers }) in head.streams.iter().enumerate() {
        let (mut stream, additions) = (Stream::new(*config, *removed_through, is_upgraded), additions.get(number));
        stream.history = History::new(additions.map_or(HistoryHead::complete_from(*last), |additions| additions.history));
        stream.versions = additions.and_then(|additions| additions.versions);
        for (number, (name, mut consumer)) in consumers.iter().cloned().enumerate() {
            consumer.is_caught_up = additions.is_some_and(|additions| additions.is_caught_up.get(number) == Some(&true));
            stream.insert_consumer(name, consumer);
        }
        region.streams.insert(name.clone(), stream);
    }
    while !rest.is_empty() {
        let ((number, mut record), read) =
            codec::decode_prefix::<(u32, Record), MAX_RECORD_BYTES>(rest).map_err(SnapshotError::Malformed)?;
        rest = &rest[read..];
        let stream = names.get(number as usize).and_then(|name| region.streams.get_mut(name));
        let stream = stream.ok_or(SnapshotError::Inconsistent("a record of an unknown stream"))?;
        if record.revision > revision {
            return Err(SnapshotError::Inconsistent("a record after the last revision"));
        }
        record.author = authors.share(record.author);
        stream.insert(record);
    }
    for StreamHead { name, last, .. } in head.streams {
        if let Some(stream) = region.streams.get_mut(&name) {
            stream.last = last;
            region.bytes += stream.bytes();
            region.consumer_bytes += stream.consumer_bytes();
        }
    }
    Ok(region)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_region_snapshots_is_as_released() {
        let mut empty = Vec::new();
        assert!(encode_part(&RegionState::new(), &mut None, usize::MAX, &mut empty));
        let format =
            hivemind_types::testing::Format::new("region-snapshot", FIRST_VERSION).with::<Head>("Head").with::<(u32, Record)>("Record");
        format.with_bytes("new-region", empty).assert_unchanged();
        hivemind_types::testing::Format::new("region-snapshot-additions", VERSION).with::<StreamAdditions>("Stream").assert_unchanged();
    }
}
