//! Protection closes a path of a table, or a whole log, to those with a grant on everything.
//!
//! It is a property of the stream, and only a command that does nothing else ends it. A table also shows each protected path as a *mark*, a
//! record below [`PROTECTED`]. So lists, exports and the copies on hosts get the paths in the same order as the keys.

use hivemind_types::wire::grants::Right;

use crate::access::{Access, AccessError};
use crate::key_rights::{KeyRights, covers, guard};
use crate::names::PROTECTED;
use crate::operation::{Operation, author_of_reader};
use crate::transaction::{Step, Transaction};
use crate::{EVENTS, MAX_STREAMS, REGISTRY, RUNS_STREAM, RegionError, RegionState, RegionTopic, StreamName};

/// The target of the log lines about reads of protected keys. Only the voter that answers knows both the keys and the reader.
pub const AUDIT_READ: &str = "hivemind::audit::read";

/// The target of the log lines about changes that need the right `admin`.
pub const AUDIT_CHANGE: &str = "hivemind::audit::change";

/// What the tool of version 0.1.1 and Consul's port make of a mark, because they escape its empty part.
const ESCAPED_MARK: &str = ".protected/∅/";

/// What a list of keys lacks, because its reader has no grant for it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct LeftOut {
    /// Protected paths. They need not have any keys.
    pub protected: Vec<String>,
    /// Whether the reader has grants only on some paths, and has asked for more.
    pub outside_grants: bool,
}

impl LeftOut {
    /// What a reader does not get of the keys with a prefix. `protected` has the sorted paths of the table.
    ///
    /// # Errors
    /// The reader may not read any key.
    pub fn of(access: &Access<'_>, table: &StreamName, prefix: &str, protected: &[String]) -> Result<Self, AccessError> {
        let rights = KeyRights::new(access, Right::Read, table.as_str(), Some(protected))?;
        let closed = protected.iter().filter(|path| path.starts_with(prefix) && !rights.allows(path));
        Ok(LeftOut { protected: closed.cloned().collect(), outside_grants: !rights.allows_folder(prefix) })
    }

    /// Whether the list is whole.
    pub fn is_empty(&self) -> bool {
        self.protected.is_empty() && !self.outside_grants
    }
}

/// Whether a key that starts with `prefix` can be at or below a path.
pub fn prefix_meets_path(prefix: &str, path: &str) -> bool {
    path.starts_with(prefix) || covers(path, prefix)
}

struct KeyChange<'a> {
    table: &'a StreamName,
    key: &'a str,
    is_deletion: bool,
}

/// The keys that an operation sets or deletes by their names.
fn changed_keys(operation: &Operation) -> impl Iterator<Item = KeyChange<'_>> {
    let mut written = None;
    let mut steps = None;
    match operation {
        Operation::Write { stream: table, records, .. } => {
            written = Some(records.iter().map(|record| KeyChange { table, key: record.subject.as_str(), is_deletion: record.is_deletion }));
        }
        Operation::Transact(Transaction { table, steps: all, .. }, _) => {
            let changes = all.iter().filter(|(_, step)| matches!(step, Step::Set(..) | Step::Delete(_)));
            steps = Some(changes.map(|(key, step)| KeyChange { table, key, is_deletion: matches!(step, Step::Delete(_)) }));
        }
        _ => {}
    }
    written.into_iter().flatten().chain(steps.into_iter().flatten())
}

/// The route of such a request looks like any other write.
pub(crate) fn log_changes(operation: &Operation, access: &Access<'_>) {
    for KeyChange { table, key, is_deletion } in changed_keys(operation) {
        if let Some((path, by)) = key.strip_prefix(PROTECTED).zip(access.name()) {
            let protected = !is_deletion;
            tracing::info!(target: AUDIT_CHANGE, by, region = access.region(), %table, path, protected, "accepted a change of a protection");
        }
    }
}

/// Refuses what would end a protection as a side effect, now or later.
pub(crate) fn check_marks(operation: &Operation) -> Result<(), RegionError> {
    if changed_keys(operation).any(|change| !change.is_deletion && change.key.starts_with(ESCAPED_MARK)) {
        let reason = "this import would open protected keys; import the file with the tool of hivemind 0.1.2 or later";
        return Err(RegionError::denial(reason.to_owned()));
    }
    match operation {
        Operation::Write { stream, records, .. } => records
            .iter()
            .try_for_each(|record| check_mark(stream, record.subject.as_str(), record.is_deletion || record.lifetime_ms.is_some())),
        Operation::Renew { stream, subject: key, .. } | Operation::Purge { stream, key, .. } => check_mark(stream, key.as_str(), true),
        Operation::Transact(transaction, _) => transaction.steps.iter().try_for_each(|(key, step)| {
            let may_end = match step {
                // A transaction of this one step is what the tool sends for `--off`.
                Step::Delete(_) => transaction.steps.len() > 1,
                Step::Acquire(..) => true,
                // A deletion by prefix passes over the marks.
                Step::Get | Step::List | Step::Check(_) | Step::Set(..) | Step::Release(..) | Step::DeleteAll => false,
            };
            check_mark(&transaction.table, key, may_end)
        }),
        _ => Ok(()),
    }
}

fn check_mark(table: &StreamName, key: &str, may_end: bool) -> Result<(), RegionError> {
    let Some(path) = key.strip_prefix(PROTECTED) else { return Ok(()) };
    if table.as_str() == REGISTRY {
        return Err(RegionError::unsuitable(table, "its keys cannot be protected, because DNS servers and web-hooks read all"));
    }
    if may_end {
        return Err(RegionError::denial(format!("only `hivemind kv protect {path} --off` ends the protection of a path")));
    }
    Ok(())
}

impl RegionState {
    pub(crate) fn protect_log(&mut self, name: StreamName, is_protected: bool) -> Result<(), RegionError> {
        if name.as_str() == RUNS_STREAM {
            return Err(RegionError::unsuitable(&name, "it cannot be protected, because the grants on it also permit runs"));
        }
        // The first event creates its stream, also after a deletion. So the name keeps the protection.
        let needs_stream = name.as_str() != EVENTS && !self.protected_logs.contains(&name);
        if needs_stream && self.stream(&name)?.config.is_table {
            return Err(RegionError::unsuitable(&name, "it is a table; protect its paths with `hivemind kv protect`"));
        }
        if is_protected {
            RegionError::at_most("protected logs", self.protected_logs.len(), MAX_STREAMS)?;
            self.protected_logs.insert(name.clone());
        } else {
            self.protected_logs.remove(&name);
        }
        self.changes.push(RegionTopic::Stream(name));
        Ok(())
    }

    pub(crate) fn is_protected_log(&self, name: &StreamName) -> bool {
        self.protected_logs.contains(name) && self.streams.get(name).is_none_or(|stream| !stream.config.is_table)
    }

    /// Refuses a request for the records of a protected log, unless it has a credential for exactly this stream.
    pub(crate) fn check_log_access(&self, name: &StreamName, access: &Access<'_>) -> Result<(), RegionError> {
        if !self.is_protected_log(name) || access.passes_protection(name.as_str()) {
            return Ok(());
        }
        if access.host().is_some() {
            let grant = format!("read {}/{name}", access.region());
            return Err(RegionError::denial(format!("the log {name} is protected; use a credential with the grant `{grant}`")));
        }
        let is_named = access.grants().is_some_and(|grants| grants.name_stream(access.region(), name.as_str()));
        if is_named { Ok(()) } else { Err(access.refusal(Right::Read, name.as_str(), None).into()) }
    }

    /// The rules of protected logs for commands. Appending needs no further right.
    pub(crate) fn check_log_operation(&self, operation: &Operation, access: &Access<'_>) -> Result<(), RegionError> {
        match operation {
            // The daemon itself forwards messages to syslog servers. Its clients have longer names.
            Operation::Fetch { reader, .. } if access.host().is_some_and(|host| host.as_str() == author_of_reader(reader)) => Ok(()),
            Operation::Fetch { stream, .. } => self.check_log_access(stream, access),
            Operation::ProtectLog { stream, is_protected: false } if !access.passes_protection(stream.as_str()) => {
                Err(RegionError::denial("only a credential with the right admin on a log ends its protection".to_owned()))
            }
            _ => Ok(()),
        }
    }

    /// Logs that a request reads these keys, if any is protected. A log is left out: with syslog, each line would wake its reader again.
    pub(crate) fn log_protected_read<'a>(&self, name: &StreamName, keys: impl Iterator<Item = &'a str>, access: &Access<'_>) {
        let paths = self.streams.get(name).and_then(|stream| stream.protected()).unwrap_or_default();
        if paths.is_empty() {
            return;
        }
        let mut protected = keys.filter(|key| guard(paths, key).is_some());
        let (Some(first), Some(reader)) = (protected.next(), access.name()) else { return };
        let count = 1 + protected.count();
        tracing::info!(target: AUDIT_READ, by = reader, region = access.region(), table = %name, first, count, "read protected keys");
    }

    /// Logs the protected paths that a command is going to read. Only the leader knows its sender.
    pub(crate) fn log_protected_reads_of(&self, operation: &Operation, access: &Access<'_>) {
        let paths = |table| self.streams.get(table).and_then(|table| table.protected()).unwrap_or_default().iter().map(String::as_str);
        match operation {
            Operation::Transact(transaction, _) if transaction.returns_keys => {
                let mut keys = Vec::new();
                for (text, step) in &transaction.steps {
                    match step {
                        Step::Get => keys.push(text.as_str()),
                        Step::List => keys.extend(paths(&transaction.table).filter(|path| prefix_meets_path(text, path))),
                        _ => {}
                    }
                }
                self.log_protected_read(&transaction.table, keys.into_iter(), access);
            }
            Operation::Fetch { stream, max: 1.., .. } => self.log_protected_read(stream, paths(stream), access),
            _ => {}
        }
    }
}
