//! The bytes of operations.

use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::wire::codec;
use smallvec::SmallVec;

use super::{MARKER, fields_of, marked, number_of, plain, table};
use crate::model::{MAX_COMMAND_BYTES, NewRecord, StreamName};
use crate::request::limits::MAX_BATCH;
use crate::request::retry::RequestStep;
use crate::request::{Operation, Rules};

const WRITE: u8 = 2;
const FETCH: u8 = 6;
const ONCE: u8 = 15;

table! {
    Operation, plain, encode_plain, decode_plain;
    0 => ConfigureStream(stream, config, is_new),
    1 => DeleteStream(stream),
    3 => Renew(stream, subject, revision, lifetime_ms),
    4 => ConfigureConsumer(stream, consumer, config, start),
    5 => DeleteConsumer(stream, consumer),
    7 => Expire(),
    8 => BeginTerm(),
    9 => Runs(command),
}

table! {
    Operation, marked, encode_marked, decode_marked;
    1 => TrimHistory(bytes),
    2 => KeepVersions(stream, versions),
    3 => Extend(stream, consumer, reader, revisions),
    7 => Transact(transaction, author),
    9 => Purge(stream, key, author),
    10 => MarkLost(streams),
    11 => RestoreLost(stream, entries),
    12 => GiveUpLost(stream, revisions),
    14 => ProtectLog(stream, is_protected),
    16 => SaveAnswer(request, answer, has_values),
    17 => WriteQueued(batch),
    18 => ReportQueue(host, length),
    19 => RenewTies(ties),
}

/// `None` for a step, and for an operation that has its number in its declaration.
pub(in crate::request) fn encode(operation: &Operation) -> Option<Vec<u8>> {
    Some(match operation {
        Operation::Write {
            stream,
            records,
            author,
            batch,
        } => plain(WRITE, (stream, records.as_slice(), author.as_str(), batch)),
        Operation::Fetch {
            stream,
            consumer,
            reader,
            settled,
            max,
            with_records,
        } => {
            let fields = (stream, consumer, reader, settled, max);
            if *with_records {
                marked(4, (FETCH, fields))
            } else {
                plain(FETCH, fields)
            }
        }
        Operation::BeginRules { rules } => match rules {
            Rules::Versions => marked(0, ()),
            Rules::Sessions => marked(5, ()),
            Rules::Records3 => marked(8, ()),
            Rules::First | Rules::Jobs => return None,
        },
        Operation::Session {
            command,
            author,
            owner,
        } => match owner {
            None => marked(6, (command, author)),
            Some(owner) => marked(13, (command, author, owner)),
        },
        _ => return encode_plain(operation).or_else(|| encode_marked(operation)),
    })
}

/// Encodes [`Operation::Once`] around an operation that is encoded already.
pub fn encode_step(step: &RequestStep, answer: Option<&Bytes>, command: &Bytes) -> Vec<u8> {
    marked(ONCE, (step, answer, command))
}

/// `in_step` decodes the operation in a step.
pub(in crate::request) fn decode(
    bytes: &[u8],
    in_step: fn(&[u8]) -> Option<Operation>,
) -> Option<Operation> {
    let (is_marked, bytes) = match bytes {
        [MARKER, rest @ ..] => (true, rest),
        _ => (false, bytes),
    };
    let begin = |rules| fields_of(bytes).map(|()| Operation::BeginRules { rules });
    let fetch = |(stream, consumer, reader, settled, max)| Operation::Fetch {
        stream,
        consumer,
        reader,
        settled,
        max,
        with_records: is_marked,
    };
    match (is_marked, u8::try_from(number_of(bytes)?).ok()?) {
        (false, WRITE) => {
            let (stream, records, author, batch): (_, Vec<_>, Arc<str>, _) = fields_of(bytes)?;
            Some(Operation::Write {
                stream,
                records: records.into(),
                author: author.into(),
                batch,
            })
        }
        (false, FETCH) => fields_of(bytes).map(fetch),
        (false, _) => decode_plain(bytes),
        (true, 0) => begin(Rules::Versions),
        (true, 5) => begin(Rules::Sessions),
        (true, 8) => begin(Rules::Records3),
        (true, 4) => {
            let (inner, fields): (u32, _) = fields_of(bytes)?;
            (inner == u32::from(FETCH)).then(|| fetch(fields))
        }
        (true, 6) => fields_of(bytes).map(|(command, author)| Operation::Session {
            command,
            author,
            owner: None,
        }),
        (true, 13) => fields_of(bytes).map(|(command, author, owner)| Operation::Session {
            command,
            author,
            owner: Some(owner),
        }),
        (true, ONCE) => {
            let (step, answer, command): (_, _, Bytes) = fields_of(bytes)?;
            let operation = Box::new(in_step(&command)?);
            Some(Operation::Once {
                step,
                answer,
                operation,
            })
        }
        (true, _) => decode_marked(bytes),
    }
}

/// Decodes an [`Operation::Write`] whose records borrow their bodies from the command.
pub(in crate::request) fn borrow_write(command: &Bytes) -> Option<Operation> {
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

/// Like [`borrow_write`], for a write in an [`Operation::Once`].
pub(in crate::request) fn borrow_step(command: &Bytes) -> Option<Operation> {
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
