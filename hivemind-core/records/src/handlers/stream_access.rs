//! Checks the right of a command on the stream that it changes.

use super::host_events;
use crate::request::access::Access;
use crate::request::{NeededRight, Operation, Refusal};
use crate::stream::map::StreamMap;

pub(crate) fn check_stream_access(streams: &StreamMap, operation: &Operation, access: &Access<'_>) -> Result<(), Refusal> {
    let NeededRight::On(stream, right) = operation.needed_right() else { return Ok(()) };
    if host_events::is_own_event(streams, operation, access)? {
        return Ok(());
    }
    let first_key = match operation {
        Operation::Write { records, .. } => records.first().map_or("", |record| record.subject.as_str()),
        Operation::Renew { subject: key, .. } | Operation::Purge { key, .. } => key.as_str(),
        _ => "",
    };
    let rights = streams.rights_for_key(access, right, stream, first_key)?;
    match operation {
        Operation::Write { records, .. } => records.iter().try_for_each(|record| rights.check(record.subject.as_str()))?,
        Operation::Renew { subject: key, .. } | Operation::Purge { key, .. } => rights.check(key.as_str())?,
        // Consumers and limits concern all keys.
        _ => rights.check_prefix("")?,
    }
    Ok(())
}
