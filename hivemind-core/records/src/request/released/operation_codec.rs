//! The released bytes of operations.

use bytes::Bytes;
use hivemind_types::wire::codec;
use serde::Serialize;
use smallvec::SmallVec;

use super::command::RegionCommand;
use super::later::{LaterCommand, MARKER, decode};
use crate::model::{MAX_COMMAND_BYTES, NewRecord, StreamName};
use crate::request::limits::MAX_BATCH;
use crate::request::retry::RequestStep;
use crate::request::{Operation, Rules};

/// The numbers of [`RegionCommand::Write`], [`RegionCommand::Fetch`] and [`LaterCommand::Once`].
const WRITE: u8 = 2;
const FETCH: u8 = 6;
const ONCE: u8 = 15;

/// The bytes of a variant of [`RegionCommand`].
fn first(variant: u8, fields: impl Serialize) -> Vec<u8> {
    codec::encode_exact(&(variant, fields))
}

/// The bytes of a variant of [`LaterCommand`].
fn later(variant: u8, fields: impl Serialize) -> Vec<u8> {
    codec::encode_exact(&(MARKER, variant, fields))
}

/// Writes the fields directly, because a released enum would need a copy of them. `None` for a
/// step, and for a newer operation.
pub(crate) fn encode_operation(operation: &Operation) -> Option<Vec<u8>> {
    Some(match operation {
        Operation::ConfigureStream {
            stream,
            config,
            is_new,
        } => first(0, (stream, config, is_new)),
        Operation::DeleteStream { stream } => first(1, stream),
        Operation::Write {
            stream,
            records,
            author,
            batch,
        } => first(WRITE, (stream, records.as_slice(), author.as_str(), batch)),
        Operation::Renew {
            stream,
            subject,
            revision,
            lifetime_ms,
        } => first(3, (stream, subject, revision, lifetime_ms)),
        Operation::ConfigureConsumer {
            stream,
            consumer,
            config,
            start,
        } => first(4, (stream, consumer, config, start)),
        Operation::DeleteConsumer { stream, consumer } => first(5, (stream, consumer)),
        Operation::Fetch {
            stream,
            consumer,
            reader,
            settled,
            max,
            with_records: false,
        } => first(FETCH, (stream, consumer, reader, settled, max)),
        Operation::Expire {} => first(7, ()),
        Operation::BeginTerm {} => first(8, ()),
        Operation::Runs { command } => first(9, command),
        Operation::BeginRules {
            rules: Rules::Versions,
        } => later(0, ()),
        Operation::TrimHistory { bytes } => later(1, bytes),
        Operation::KeepVersions { stream, versions } => later(2, (stream, versions)),
        Operation::Extend {
            stream,
            consumer,
            reader,
            revisions,
        } => later(3, (stream, consumer, reader, revisions)),
        Operation::Fetch {
            stream,
            consumer,
            reader,
            settled,
            max,
            with_records: true,
        } => later(4, (FETCH, stream, consumer, reader, settled, max)),
        Operation::BeginRules {
            rules: Rules::Sessions,
        } => later(5, ()),
        Operation::Session {
            command,
            author,
            owner: None,
        } => later(6, (command, author)),
        Operation::Transact {
            transaction,
            author,
        } => later(7, (transaction, author)),
        Operation::BeginRules {
            rules: Rules::Records3,
        } => later(8, ()),
        Operation::Purge {
            stream,
            key,
            author,
        } => later(9, (stream, key, author)),
        Operation::MarkLost { streams } => later(10, streams),
        Operation::RestoreLost { stream, entries } => later(11, (stream, entries)),
        Operation::GiveUpLost { stream, revisions } => later(12, (stream, revisions)),
        Operation::Session {
            command,
            author,
            owner: Some(owner),
        } => later(13, (command, author, owner)),
        Operation::ProtectLog {
            stream,
            is_protected,
        } => later(14, (stream, is_protected)),
        Operation::SaveAnswer {
            request,
            answer,
            has_values,
        } => later(16, (request, answer, has_values)),
        Operation::WriteQueued { batch } => later(17, batch),
        Operation::ReportQueue { host, length } => later(18, (host, length)),
        Operation::RenewTies { ties } => later(19, ties),
        _ => return None,
    })
}

/// The command of the first release that has the same effect, if there is one.
pub fn first_command(operation: &Operation) -> Option<RegionCommand> {
    Some(match operation.clone() {
        Operation::ConfigureStream {
            stream,
            config,
            is_new,
        } => RegionCommand::ConfigureStream {
            stream,
            config,
            is_new,
        },
        Operation::DeleteStream { stream } => RegionCommand::DeleteStream { stream },
        Operation::Write {
            stream,
            records,
            author,
            batch,
        } => RegionCommand::Write {
            stream,
            records: records.into_vec(),
            author: author.into(),
            batch,
        },
        Operation::Renew {
            stream,
            subject,
            revision,
            lifetime_ms,
        } => RegionCommand::Renew {
            stream,
            subject,
            revision,
            lifetime_ms,
        },
        Operation::ConfigureConsumer {
            stream,
            consumer,
            config,
            start,
        } => RegionCommand::ConfigureConsumer {
            stream,
            consumer,
            config,
            start,
        },
        Operation::DeleteConsumer { stream, consumer } => {
            RegionCommand::DeleteConsumer { stream, consumer }
        }
        Operation::Fetch {
            stream,
            consumer,
            reader,
            settled,
            max,
            ..
        } => RegionCommand::Fetch {
            stream,
            consumer,
            reader,
            settled,
            max,
        },
        Operation::Expire {} => RegionCommand::Expire,
        Operation::BeginTerm {} => RegionCommand::BeginTerm,
        Operation::Runs { command } => RegionCommand::Runs(command),
        _ => return None,
    })
}

impl From<RegionCommand> for Operation {
    fn from(command: RegionCommand) -> Self {
        match command {
            RegionCommand::ConfigureStream {
                stream,
                config,
                is_new,
            } => Operation::ConfigureStream {
                stream,
                config,
                is_new,
            },
            RegionCommand::DeleteStream { stream } => Operation::DeleteStream { stream },
            RegionCommand::Write {
                stream,
                records,
                author,
                batch,
            } => Operation::Write {
                stream,
                records: records.into(),
                author: author.into(),
                batch,
            },
            RegionCommand::Renew {
                stream,
                subject,
                revision,
                lifetime_ms,
            } => Operation::Renew {
                stream,
                subject,
                revision,
                lifetime_ms,
            },
            RegionCommand::ConfigureConsumer {
                stream,
                consumer,
                config,
                start,
            } => Operation::ConfigureConsumer {
                stream,
                consumer,
                config,
                start,
            },
            RegionCommand::DeleteConsumer { stream, consumer } => {
                Operation::DeleteConsumer { stream, consumer }
            }
            RegionCommand::Fetch {
                stream,
                consumer,
                reader,
                settled,
                max,
            } => Operation::Fetch {
                stream,
                consumer,
                reader,
                settled,
                max,
                with_records: false,
            },
            RegionCommand::Expire => Operation::Expire {},
            RegionCommand::BeginTerm => Operation::BeginTerm {},
            RegionCommand::Runs(command) => Operation::Runs { command },
        }
    }
}

/// `None` if the bytes are not a released command. `in_step` decodes the content of a step, which
/// may be newer.
pub(crate) fn decode_operation(
    bytes: &[u8],
    in_step: fn(&[u8]) -> Option<Operation>,
) -> Option<Operation> {
    if !bytes.starts_with(&[MARKER]) {
        return codec::decode::<RegionCommand, MAX_COMMAND_BYTES>(bytes)
            .ok()
            .map(Operation::from);
    }
    Some(match decode(bytes)? {
        LaterCommand::Upgrade => Operation::BeginRules {
            rules: Rules::Versions,
        },
        LaterCommand::BeginSessions => Operation::BeginRules {
            rules: Rules::Sessions,
        },
        LaterCommand::BeginPacing => Operation::BeginRules {
            rules: Rules::Records3,
        },
        LaterCommand::TrimHistory { bytes } => Operation::TrimHistory { bytes },
        LaterCommand::RenewTies(ties) => Operation::RenewTies { ties },
        LaterCommand::MarkLost(streams) => Operation::MarkLost { streams },
        LaterCommand::KeepVersions { stream, versions } => {
            Operation::KeepVersions { stream, versions }
        }
        LaterCommand::Extend {
            stream,
            consumer,
            reader,
            revisions,
        } => Operation::Extend {
            stream,
            consumer,
            reader,
            revisions,
        },
        LaterCommand::WithRecords(RegionCommand::Fetch {
            stream,
            consumer,
            reader,
            settled,
            max,
        }) => Operation::Fetch {
            stream,
            consumer,
            reader,
            settled,
            max,
            with_records: true,
        },
        LaterCommand::WithRecords(_) => return None,
        LaterCommand::Session(command, author) => Operation::Session {
            command,
            author,
            owner: None,
        },
        LaterCommand::OwnedSession(command, author, owner) => Operation::Session {
            command,
            author,
            owner: Some(owner),
        },
        LaterCommand::ProtectLog {
            stream,
            is_protected,
        } => Operation::ProtectLog {
            stream,
            is_protected,
        },
        LaterCommand::Once {
            step,
            answer,
            command,
        } => Operation::Once {
            step,
            answer,
            operation: Box::new(in_step(&command)?),
        },
        LaterCommand::SaveAnswer {
            request,
            answer,
            has_values,
        } => Operation::SaveAnswer {
            request,
            answer,
            has_values,
        },
        LaterCommand::Transact(transaction, author) => Operation::Transact {
            transaction,
            author,
        },
        LaterCommand::WriteQueued(batch) => Operation::WriteQueued {
            batch: Box::new(batch),
        },
        LaterCommand::ReportQueue { host, length } => Operation::ReportQueue { host, length },
        LaterCommand::Purge {
            stream,
            key,
            author,
        } => Operation::Purge {
            stream,
            key,
            author,
        },
        LaterCommand::RestoreLost { stream, entries } => Operation::RestoreLost { stream, entries },
        LaterCommand::GiveUpLost { stream, revisions } => {
            Operation::GiveUpLost { stream, revisions }
        }
    })
}

/// Encodes [`Operation::Once`] around an operation that is encoded already.
pub fn encode_step(step: &RequestStep, answer: Option<&Bytes>, command: &Bytes) -> Vec<u8> {
    later(ONCE, (step, answer, command))
}

/// Reads the fields of a [`RegionCommand::Write`] in their order.
pub(crate) fn borrow_write(command: &Bytes) -> Option<Operation> {
    let rest = &mut command.strip_prefix(&[WRITE])?;
    let (stream, count) = codec::take::<(StreamName, usize), MAX_COMMAND_BYTES>(rest).ok()?;
    // Within these limits, the other decoder accepts the same commands.
    if count > MAX_BATCH || command.len() > MAX_COMMAND_BYTES / 2 {
        return None;
    }
    let mut records = SmallVec::with_capacity(count);
    for _ in 0..count {
        let (subject, body, expected, lifetime_ms, is_deletion) =
            codec::take::<_, MAX_COMMAND_BYTES>(rest).ok()?;
        records.push(NewRecord {
            subject,
            body: command.slice_ref(body),
            expected,
            lifetime_ms,
            is_deletion,
        });
    }
    let (author, batch) = codec::take::<(&str, _), MAX_COMMAND_BYTES>(rest).ok()?;
    rest.is_empty().then(|| Operation::Write {
        stream,
        records,
        author: author.into(),
        batch,
    })
}

/// Like [`borrow_write`], for a write in a [`LaterCommand::Once`].
pub(crate) fn borrow_step(command: &Bytes) -> Option<Operation> {
    if command.len() > MAX_COMMAND_BYTES / 2 {
        return None;
    }
    let rest = &mut command.strip_prefix(&[MARKER, ONCE])?;
    let (step, answer, write) = codec::take::<_, MAX_COMMAND_BYTES>(rest).ok()?;
    let operation = Box::new(borrow_write(&command.slice_ref(write))?);
    rest.is_empty().then_some(Operation::Once {
        step,
        answer,
        operation,
    })
}
