//! Checks that a command has permission on the stream that it changes.

use crate::handlers::host_events;
use crate::model::{DEFAULT_TABLE, NewRecord, REGISTRY, SESSIONS_TABLE, StreamConfig, StreamName};
use crate::request::access::Access;
use crate::request::{NeededRight, Operation, Refusal};
use crate::stream::map::StreamMap;

pub(crate) fn check_stream_access(
    streams: &StreamMap,
    operation: &Operation,
    access: &Access<'_>,
) -> Result<(), Refusal> {
    let NeededRight::On(stream, right) = operation.needed_right() else {
        return Ok(());
    };
    if host_events::is_own_event(streams, operation, access)? {
        return Ok(());
    }
    if access.only_appends_to(stream.as_str())
        && let Some(records) = appended_records(streams, operation)
    {
        return Ok(records.iter().try_for_each(|record| {
            access.check_append(stream.as_str(), record.subject.as_str())
        })?);
    }
    let first_key = match operation {
        Operation::Write { records, .. } => {
            records.first().map_or("", |record| record.subject.as_str())
        }
        Operation::Renew { subject: key, .. } | Operation::Purge { key, .. } => key.as_str(),
        _ => "",
    };
    let rights = streams.rights_for_key(access, right, stream, first_key)?;
    match operation {
        Operation::Write { records, .. } => records
            .iter()
            .try_for_each(|record| rights.check(record.subject.as_str()))?,
        Operation::Renew { subject: key, .. } | Operation::Purge { key, .. } => {
            rights.check(key.as_str())?
        }
        // The first entry creates the registry, so a grant on any path is enough. Its writer
        // chooses no limit.
        Operation::ConfigureStream {
            config,
            is_new: true,
            ..
        } if stream.as_str() == REGISTRY && *config == StreamConfig::table() => {}
        // Consumers and limits concern all keys.
        _ => rights.check_prefix("")?,
    }
    Ok(())
}

/// The records of an operation that adds them to a log, and has no other effect.
fn appended_records<'a>(streams: &StreamMap, operation: &'a Operation) -> Option<&'a [NewRecord]> {
    // All senders share the ids of batches. So a sender could take the id of another's write, which
    // would then count as a retry.
    let Operation::Write {
        stream,
        records,
        batch: None,
        ..
    } = operation
    else {
        return None;
    };
    let is_table = is_built_in_table(stream)
        || streams
            .get(stream)
            .is_some_and(|found| found.config.is_table);
    // The refusal of a condition tells what the log has.
    let is_plain = |record: &NewRecord| {
        record.expected.is_none() && record.lifetime_ms.is_none() && !record.is_deletion
    };
    (!is_table && records.iter().all(is_plain)).then_some(records.as_slice())
}

pub(crate) fn is_built_in_table(stream: &StreamName) -> bool {
    [DEFAULT_TABLE, REGISTRY, SESSIONS_TABLE].contains(&stream.as_str())
}
