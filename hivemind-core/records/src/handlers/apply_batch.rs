//! Applies the operations of a batch, with the same results as one by one.
//!
//! Consecutive writes to one stream find it, and the topics of its watchers, only once.

use bytes::Bytes;
use hivemind_types::time::Timestamp;

use super::apply::Applier;
use crate::model::{NewRecord, Revision, SESSIONS_TABLE, StreamName};
use crate::request::{Operation, Reply, Written, wire};
use crate::state::data::RegionData;
use crate::storage::ReadError;
use crate::stream::map::StreamMap;
use crate::stream::record_chunk::RecordChunk;

/// The stream of a write that concerns nothing else in the region.
fn stream_of_plain_write(operation: &Operation) -> Option<&StreamName> {
    let Operation::Write {
        stream,
        batch: None,
        ..
    } = operation
    else {
        return None;
    };
    (stream.as_str() != SESSIONS_TABLE && operation.check_limits().is_ok()).then_some(stream)
}

/// The bodies of the writes are parts of one buffer.
pub(crate) fn apply_all(
    mut applier: Applier<'_>,
    mut operations: Vec<Operation>,
    now: Timestamp,
    on_result: &mut dyn FnMut(&[u8]),
) -> Result<(), ReadError> {
    if let Some(name) = only_log(&applier.data.streams, &operations).cloned() {
        let chunk = RecordChunk::new(
            operations
                .iter()
                .map(|operation| records_of(operation).len())
                .sum(),
        );
        return write_all(
            applier.data,
            &name,
            operations.into_iter(),
            chunk,
            now,
            on_result,
        );
    }
    operations.iter_mut().for_each(copy_bodies);
    let mut operations = operations.into_iter().peekable();
    while let Some(operation) = operations.next() {
        let Some(name) = stream_of_plain_write(&operation)
            .filter(|name| applier.data.streams.contains_key(*name))
            .cloned()
        else {
            on_result(&applier.result_of(operation, now)?);
            continue;
        };
        let following = std::iter::from_fn(|| {
            operations.next_if(|next| stream_of_plain_write(next) == Some(&name))
        });
        write_all(
            applier.data,
            &name,
            std::iter::once(operation).chain(following),
            RecordChunk::default(),
            now,
            on_result,
        )?;
    }
    Ok(())
}

/// The log to which all operations append. Its records stay in memory equally long, so they can
/// share it. Otherwise, one of them could keep all others there.
fn only_log<'a>(streams: &StreamMap, operations: &'a [Operation]) -> Option<&'a StreamName> {
    let name = stream_of_plain_write(operations.first()?)?;
    let is_append = |operation| {
        stream_of_plain_write(operation) == Some(name)
            && records_of(operation)
                .iter()
                .all(|record| record.expected.is_none())
    };
    (!streams.get(name)?.config.is_table && operations.iter().all(is_append)).then_some(name)
}

fn write_all(
    data: &mut RegionData,
    name: &StreamName,
    writes: impl Iterator<Item = Operation>,
    chunk: RecordChunk,
    now: Timestamp,
    on_result: &mut dyn FnMut(&[u8]),
) -> Result<(), ReadError> {
    data.last_time = now;
    let mut last = data.streams.revision();
    let mut authors = data.last_author.clone();
    let mut encoded = Vec::new();
    let written = data.streams.change(name, |stream| {
        stream.chunk = chunk;
        for write in writes {
            let Operation::Write {
                records, author, ..
            } = write
            else {
                unreachable!("the caller passes only writes")
            };
            let first = Revision(last.0 + 1);
            let result = match stream.write(records, &authors.share(&author), &mut last, now) {
                Ok(count) => Ok(Reply::Written(Written { first, count })),
                Err(fault) => Err(fault.refusal()?),
            };
            encoded.clear();
            wire::encode_result_into(result, &mut encoded);
            on_result(&encoded);
        }
        stream.chunk = RecordChunk::default();
        Ok(())
    });
    data.last_author = authors;
    if let Err(fault) = written.and_then(|()| data.finish_writes(name, last)) {
        unreachable!(
            "the stream exists, and each write has its own refusal: {}",
            fault.refusal()?
        );
    }
    Ok(())
}

fn records_of(operation: &Operation) -> &[NewRecord] {
    if let Operation::Write { records, .. } = operation {
        records
    } else {
        &[]
    }
}

fn copy_bodies(operation: &mut Operation) {
    match operation {
        Operation::Write { records, .. } => {
            for record in records {
                record.body = Bytes::copy_from_slice(&record.body);
            }
        }
        Operation::Once { operation, .. } => copy_bodies(operation),
        _ => {}
    }
}
