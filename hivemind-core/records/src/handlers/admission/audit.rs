//! Writes the audit log about protected keys.

use super::protection::{KeyChange, changed_keys};
use crate::model::{StreamName, marked_path};
use crate::request::Operation;
use crate::request::access::Access;
use crate::request::key_rights::guard;
use crate::request::protection::{AUDIT_CHANGE, AUDIT_READ, prefix_meets_path};
use crate::request::transaction::Step;
use crate::stream::map::StreamMap;

/// The route of such a request looks like any other write.
pub(crate) fn log_changes(operation: &Operation, access: &Access<'_>) {
    for KeyChange {
        table,
        key,
        is_deletion,
    } in changed_keys(operation)
    {
        if let Some((path, by)) = marked_path(key).zip(access.name()) {
            let protected = !is_deletion;
            tracing::info!(target: AUDIT_CHANGE, by, region = access.region(), %table, path, protected, "accepted a change of a protection");
        }
    }
}

/// Logs that a request reads these keys, if any is protected. A log is left out: with syslog, each
/// line would wake its reader again.
pub(crate) fn log_read<'a>(
    streams: &StreamMap,
    name: &StreamName,
    keys: impl Iterator<Item = &'a str>,
    access: &Access<'_>,
) {
    let paths = streams
        .get(name)
        .and_then(|stream| stream.protected())
        .unwrap_or_default();
    if paths.is_empty() {
        return;
    }
    let mut protected = keys.filter(|key| guard(paths, key).is_some());
    let (Some(first), Some(reader)) = (protected.next(), access.name()) else {
        return;
    };
    let count = 1 + protected.count();
    tracing::info!(target: AUDIT_READ, by = reader, region = access.region(), table = %name, first, count, "read protected keys");
}

/// Logs the protected paths that a command is going to read. Only the leader knows its sender.
pub(crate) fn log_reads_of(streams: &StreamMap, operation: &Operation, access: &Access<'_>) {
    let paths = |table| {
        streams
            .get(table)
            .and_then(|table| table.protected())
            .unwrap_or_default()
            .iter()
            .map(String::as_str)
    };
    match operation {
        Operation::Transact { transaction, .. } if transaction.returns_keys => {
            let mut keys = Vec::new();
            for (text, step) in &transaction.steps {
                match step {
                    Step::Get => keys.push(text.as_str()),
                    Step::List => keys.extend(
                        paths(&transaction.table).filter(|path| prefix_meets_path(text, path)),
                    ),
                    _ => {}
                }
            }
            log_read(streams, &transaction.table, keys.into_iter(), access);
        }
        Operation::Fetch {
            stream, max: 1.., ..
        } => log_read(streams, stream, paths(stream), access),
        _ => {}
    }
}
