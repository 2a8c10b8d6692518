//! Keeps what arrives in [chunks](Piece). Such a byte string is a *blob*.
//!
//! Each chunk is a record of one table, with the key `NAME/END`. So blobs are stored, repaired and
//! counted like all records, and the index alone has their lengths. No ordinary request reaches
//! that table: each user of blobs has its own requests and permissions.
//!
//! All chunks of a blob expire at the same time, so an abandoned blob leaves nothing behind.

use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::time::Timestamp;

use super::streams::Streams;
use crate::model::{
    CHUNKS_TABLE, NewRecord, Piece, Revision, StreamConfig, StreamName, Subject, built_in_name,
};
use crate::request::error::Fault;
use crate::stream::map::StreamMap;

pub(crate) static TABLE: StreamName = built_in_name(CHUNKS_TABLE);
const WITHOUT_HISTORY: StreamConfig = StreamConfig {
    is_table: true,
    max_age_ms: None,
    max_records: Some(0),
    max_bytes: None,
};

fn key_of(name: &str, end: u64) -> Subject {
    Subject::prefix(&format!("{name}/{end:016x}"))
}

/// `None` if the key belongs to another blob.
fn end_in(key: &Subject, name: &str) -> Option<u64> {
    let end = key.as_str().strip_prefix(name)?.strip_prefix('/')?;
    u64::from_str_radix(end, 16).ok()
}

/// The number of bytes that have arrived. It reads no record, so a loss does not change it.
pub(crate) fn length(streams: &StreamMap, name: &str) -> Result<u64, Fault> {
    let Some(table) = streams.get(&TABLE) else {
        return Ok(0);
    };
    let last = table.subject_before(key_of(name, u64::MAX))?;
    Ok(last.and_then(|key| end_in(&key, name)).unwrap_or(0))
}

/// Appends a chunk if it is the next one, and returns the length of the blob. The TTL counts from
/// the first chunk.
pub(crate) fn add(
    streams: &mut Streams,
    name: &str,
    piece: Piece,
    lifetime_ms: u64,
    now: Timestamp,
) -> Result<u64, Fault> {
    let arrived = length(streams, name)?;
    if piece.offset != arrived || piece.bytes.is_empty() {
        return Ok(arrived);
    }
    if !streams.contains_key(&TABLE) {
        streams.create(TABLE.clone(), WITHOUT_HISTORY);
    }
    let expires = streams
        .find(&TABLE)?
        .end_of_lifetime(&key_of(name, arrived))?;
    let lifetime_ms = expires.map_or(lifetime_ms, |expires| expires.0.saturating_sub(now.0));
    let end = piece.end();
    let record = NewRecord {
        lifetime_ms: Some(lifetime_ms),
        ..NewRecord::new(key_of(name, end), piece.bytes)
    };
    write(streams, vec![record], now)?;
    Ok(end)
}

/// Up to `max` bytes from an offset on. They end before a chunk that has expired, or that a salvage
/// has given up.
pub(crate) fn read(streams: &StreamMap, name: &str, offset: u64, max: u64) -> Result<Bytes, Fault> {
    let Some(table) = streams.get(&TABLE) else {
        return Ok(Bytes::new());
    };
    let mut bytes = Vec::new();
    let mut position = offset;
    let limit = offset.saturating_add(max.min(Piece::MAX_BYTES));
    for entry in table.newest_after(&format!("{name}/"), Some(&key_of(name, offset))) {
        if position == limit {
            break;
        }
        let (key, revision) = entry?;
        let (Some(end), Some(stored)) = (end_in(&key, name), table.records.get(revision)?) else {
            break;
        };
        let record = stored.load(None)?;
        let start = end.saturating_sub(record.body.len() as u64);
        let Some(skipped) = position.checked_sub(start) else {
            break;
        };
        bytes.extend_from_slice(&Piece::of(&record.body, skipped, limit - position).bytes);
        position = offset + bytes.len() as u64;
    }
    Ok(bytes.into())
}

/// Gives a blob a new TTL.
pub(crate) fn keep(
    streams: &mut Streams,
    name: &str,
    lifetime_ms: u64,
    now: Timestamp,
) -> Result<(), Fault> {
    for (key, revision) in chunks_in(streams, name)? {
        streams.change(&TABLE, |table| {
            table.renew(&key, revision, lifetime_ms, now)
        })?;
    }
    Ok(())
}

/// Removes one blob, or all below a directory. Each chunk takes a revision of the region.
pub(crate) fn remove(streams: &mut Streams, folder: &str, now: Timestamp) -> Result<(), Fault> {
    let deletions: Vec<NewRecord> = chunks_in(streams, folder)?
        .into_iter()
        .map(|(key, _)| NewRecord::deletion(key))
        .collect();
    if deletions.is_empty() {
        Ok(())
    } else {
        write(streams, deletions, now)
    }
}

fn chunks_in(streams: &StreamMap, folder: &str) -> Result<Vec<(Subject, Revision)>, Fault> {
    let Some(table) = streams.get(&TABLE) else {
        return Ok(Vec::new());
    };
    Ok(table
        .newest_after(&format!("{folder}/"), None)
        .collect::<Result<Vec<_>, _>>()?)
}

fn write(streams: &mut Streams, records: Vec<NewRecord>, now: Timestamp) -> Result<(), Fault> {
    let mut last = streams.revision();
    streams.change(&TABLE, |table| {
        table.write(records, &Arc::from(""), &mut last, now)
    })?;
    streams.finish_writes(&TABLE, last);
    Ok(())
}
