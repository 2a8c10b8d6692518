//! Refuses commands that would end the protection of a path as a side effect.

use crate::model::{ALL_KEYS, REGISTRY, StreamName, marked_path};
use crate::request::transaction::{Step, Transaction};
use crate::request::{Operation, Prohibition, Refusal};

/// What the CLI of version 0.1.1 and Consul's port make of a mark, because they escape its empty
/// part.
const ESCAPED_MARK: &str = ".protected/∅/";

pub(crate) struct KeyChange<'a> {
    pub(crate) table: &'a StreamName,
    pub(crate) key: &'a str,
    pub(crate) is_deletion: bool,
}

/// The keys that an operation sets or deletes by their names.
pub(crate) fn changed_keys(operation: &Operation) -> impl Iterator<Item = KeyChange<'_>> {
    let mut written = None;
    let mut steps = None;
    match operation {
        Operation::Write {
            stream: table,
            records,
            ..
        } => {
            written = Some(records.iter().map(|record| KeyChange {
                table,
                key: record.subject.as_str(),
                is_deletion: record.is_deletion,
            }));
        }
        Operation::Transact {
            transaction: Transaction {
                table, steps: all, ..
            },
            ..
        } => {
            let changes = all
                .iter()
                .filter(|(_, step)| matches!(step, Step::Set(..) | Step::Delete(_)));
            steps = Some(changes.map(|(key, step)| KeyChange {
                table,
                key,
                is_deletion: matches!(step, Step::Delete(_)),
            }));
        }
        _ => {}
    }
    written
        .into_iter()
        .flatten()
        .chain(steps.into_iter().flatten())
}

/// Refuses what would end a protection as a side effect, now or later.
pub(crate) fn check_marks(operation: &Operation) -> Result<(), Refusal> {
    if changed_keys(operation)
        .any(|change| !change.is_deletion && change.key.starts_with(ESCAPED_MARK))
    {
        return Err(Prohibition::OpeningImport.into());
    }
    match operation {
        Operation::Write {
            stream, records, ..
        } => records.iter().try_for_each(|record| {
            check_mark(
                stream,
                record.subject.as_str(),
                record.is_deletion || record.lifetime_ms.is_some(),
            )
        }),
        Operation::Renew {
            stream,
            subject: key,
            ..
        }
        | Operation::Purge { stream, key, .. } => check_mark(stream, key.as_str(), true),
        Operation::Transact { transaction, .. } => {
            transaction.steps.iter().try_for_each(|(key, step)| {
                let may_end = match step {
                    // A transaction of this one step is what the CLI sends for `--off`.
                    Step::Delete(_) => transaction.steps.len() > 1,
                    Step::Acquire(..) => true,
                    // A deletion by prefix passes over the marks.
                    Step::Get
                    | Step::List
                    | Step::Check(_)
                    | Step::Set(..)
                    | Step::Release(..)
                    | Step::DeleteAll => false,
                };
                check_mark(&transaction.table, key, may_end)
            })
        }
        _ => Ok(()),
    }
}

fn check_mark(table: &StreamName, key: &str, may_end: bool) -> Result<(), Refusal> {
    let Some(path) = marked_path(key) else {
        return Ok(());
    };
    if table.as_str() == REGISTRY {
        return Err(Refusal::unsuitable(
            table,
            "its keys cannot be protected, because DNS servers and web-hooks read all",
        ));
    }
    if may_end {
        // The message has a command of the CLI.
        let path = if path == ALL_KEYS { "--all" } else { path };
        return Err(Prohibition::EndOfPathProtection { path: path.into() }.into());
    }
    Ok(())
}
