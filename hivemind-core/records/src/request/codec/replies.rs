//! The bytes of replies and refusals.
//!
//! | number | result of an operation | response to a query | response to a query with a marker |
//! |---|---|---|---|
//! | 0 | `Done` | `Page` | a response from the left |
//! | 1 | `Written` | `Ready` | `Versions` |
//! | 2 | `Fetched`, without its records | `Streams` | `Changes` |
//! | 3 | a refusal | `Consumers` | `Folder` |
//! | 4 | | `FailedRecords` | `Counts` |
//! | 5 | | `ReaderSecret` | `Entries` |
//! | 6 | | a refusal | `Outcome` |
//! | 7 | | `Runs` | `Losses` |
//! | 8 | | `Continue` | `SavedAnswer` |
//! | 9 | | | `IsProtected` |
//! | 10 | | | `OwnEvent` |
//! | 11 | | | `Queues` |
//! | 12 | | | `Revision` |
//! | 13 | | | `OwnSessions` |
//! | 200 | a stream, a result, its records | | |
//! | 202 | `Transacted` | | |
//! | 203 | the first result of a retried step | | |
//!
//! Lost records and prohibitions have the bytes of an invalid subject with a fixed text.

use hivemind_types::wire::codec;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::queries::{encode_plain, is_plain};
use super::{MARKER, plain};
use crate::model::StreamName;
use crate::request::reply::MAX_REPLY_BYTES;
use crate::request::transaction::Outcome;
use crate::request::{Fetched, LostRecords, Prohibition, Query, Refusal, Reply};

// `encode_room` uses 201.
const TRANSACTED: u8 = 202;
const REPEATED: u8 = 203;

/// The subject that stands for [`Refusal::LostRecords`].
const LOST: &str = "damaged records";
/// The subject that stands for [`Refusal::Forbidden`].
const FORBIDDEN: &str = "not permitted";
/// Both have a space. So if a user chooses one as a key, this is the reason of its refusal.
const HAS_SPACE: &str =
    "a subject or key must not contain spaces or control characters, but this one has ' '";

const HAS_BYTES: &str = "a request of the codec has a reply of the codec";

/// Whether the codec has bytes for a refusal. The others follow a marker of their own.
pub(in crate::request) fn has_refusal(refusal: &Refusal) -> bool {
    matches!(
        refusal,
        Refusal::NoSuchStream { .. }
            | Refusal::StreamExists { .. }
            | Refusal::OtherKind
            | Refusal::NoSuchConsumer { .. }
            | Refusal::Conflict { .. }
            | Refusal::InvalidSubject { .. }
            | Refusal::NotATable { .. }
            | Refusal::TooMany { .. }
            | Refusal::BodyTooLarge { .. }
            | Refusal::TooLarge { .. }
            | Refusal::InvalidDeletion
            | Refusal::Empty
            | Refusal::Denied(_)
            | Refusal::Run(_)
            | Refusal::LostRecords(_)
            | Refusal::Forbidden(_)
    )
}

fn disguise(refusal: Refusal) -> Refusal {
    let (text, reason) = match refusal {
        Refusal::LostRecords(reason) => (LOST, reason.to_string()),
        Refusal::Forbidden(reason) => (FORBIDDEN, reason.to_string()),
        other => return other,
    };
    Refusal::InvalidSubject {
        text: text.into(),
        reason,
    }
}

fn take_refusal(rest: &mut &[u8]) -> Option<Refusal> {
    match take(rest)? {
        // A user chooses `text`, but no part of the reason that goes with these two.
        Refusal::InvalidSubject { text, reason } => Some(match text.as_str() {
            LOST if reason.contains("salvage") => LostRecords::Reported(reason).into(),
            FORBIDDEN if reason != HAS_SPACE => Prohibition::Reported(reason).into(),
            _ => Refusal::InvalidSubject { text, reason },
        }),
        Refusal::LostRecords(_) | Refusal::Forbidden(_) => None,
        other => has_refusal(&other).then_some(other),
    }
}

fn take<T: DeserializeOwned>(rest: &mut &[u8]) -> Option<T> {
    codec::take::<T, MAX_REPLY_BYTES>(rest).ok()
}

type Response = Result<Reply, Refusal>;

/// What `take` reads, if that is all of `bytes`.
fn whole(mut bytes: &[u8], take: fn(&mut &[u8]) -> Option<Response>) -> Option<Response> {
    let response = take(&mut bytes)?;
    bytes.is_empty().then_some(response)
}

fn without_records(fetched: &Fetched) -> impl Serialize {
    (
        2_u8,
        &fetched.deliveries,
        fetched.has_gap,
        fetched.timeout_ms,
    )
}

pub(in crate::request) fn encode_result(result: Response, bytes: &mut Vec<u8>) {
    match result {
        Ok(Reply::Done) => bytes.push(0),
        Ok(Reply::Written(written)) => codec::encode_into(&(1_u8, written), bytes),
        Ok(Reply::Fetched(fetched)) => codec::encode_into(&without_records(&fetched), bytes),
        Err(refusal) => codec::encode_into(&(3_u8, disguise(refusal)), bytes),
        Ok(Reply::FetchedWithRecords { stream, fetched }) => {
            let parts = (MARKER, stream, without_records(&fetched), &fetched.records);
            bytes.reserve_exact(codec::size(&parts));
            codec::encode_into(&parts, bytes);
        }
        Ok(Reply::Transacted { table, outcome }) => bytes.extend(encode_outcome(&table, &outcome)),
        Ok(_) => unreachable!("{HAS_BYTES}"),
    }
}

/// Encodes [`Reply::Transacted`] for a caller that keeps the outcome.
pub(crate) fn encode_outcome(table: &StreamName, outcome: &Outcome) -> Vec<u8> {
    codec::encode(&(TRANSACTED, table, outcome))
}

pub(in crate::request) fn decode_result(bytes: &[u8]) -> Option<Response> {
    match bytes {
        [TRANSACTED, rest @ ..] => whole(rest, |rest| {
            take(rest).map(|(table, outcome)| Ok(Reply::Transacted { table, outcome }))
        }),
        [MARKER, rest @ ..] => whole(rest, take_result_with_records),
        _ => whole(bytes, take_result),
    }
}

fn take_result(rest: &mut &[u8]) -> Option<Response> {
    Some(Ok(match take::<u32>(rest)? {
        0 => Reply::Done,
        1 => Reply::Written(take(rest)?),
        2 => {
            let (deliveries, has_gap, timeout_ms) = take(rest)?;
            Reply::Fetched(Fetched {
                deliveries,
                records: Vec::new(),
                has_gap,
                timeout_ms,
            })
        }
        3 => return take_refusal(rest).map(Err),
        _ => return None,
    }))
}

fn take_result_with_records(rest: &mut &[u8]) -> Option<Response> {
    let stream = take(rest)?;
    let result = take_result(rest)?;
    let records = take(rest)?;
    Some(match result {
        Ok(Reply::Fetched(fetched)) => Ok(Reply::FetchedWithRecords {
            stream,
            fetched: Fetched { records, ..fetched },
        }),
        other => other,
    })
}

/// Whether a voter may have to add records to this result. It need not decode the others.
pub(crate) fn lacks_records(result: &[u8]) -> bool {
    matches!(result, [MARKER | TRANSACTED, ..])
}

pub(crate) fn mark_as_repeated(result: &[u8]) -> Vec<u8> {
    [&[REPEATED], result].concat()
}

/// If an [`Operation::Once`](crate::Operation::Once) was a retry, returns the first result.
/// Otherwise `result` is the plain result of its operation.
pub fn first_result(result: &[u8]) -> Option<&[u8]> {
    result.strip_prefix(&[REPEATED])
}

pub(in crate::request) fn encode_answer(query: &Query, answer: Response) -> Vec<u8> {
    if is_plain(query) {
        return encode_plain_answer(answer);
    }
    match answer {
        Ok(Reply::Versions(versions)) => plain(1, versions),
        Ok(Reply::Changes(changes)) => plain(2, changes),
        Ok(Reply::Folder(folder)) => plain(3, folder),
        Ok(Reply::Counts(counts)) => plain(4, counts),
        Ok(Reply::Entries(entries)) => plain(5, entries),
        Ok(Reply::Outcome(outcome)) => plain(6, outcome),
        Ok(Reply::Losses(losses)) => plain(7, losses),
        Ok(Reply::SavedAnswer(answer)) => plain(8, answer),
        Ok(Reply::IsProtected(is_protected)) => plain(9, is_protected),
        Ok(Reply::OwnEvent(event)) => plain(10, event),
        Ok(Reply::Queues(reports)) => plain(11, reports),
        Ok(Reply::Revision(revision)) => plain(12, revision),
        Ok(Reply::OwnSessions(sessions)) => plain(13, sessions),
        other => [vec![0], encode_plain_answer(other)].concat(),
    }
}

fn encode_plain_answer(answer: Response) -> Vec<u8> {
    match answer {
        Ok(Reply::Page(page)) => plain(0, page),
        Ok(Reply::Ready(readiness)) => plain(1, readiness),
        Ok(Reply::Streams(streams)) => plain(2, streams),
        Ok(Reply::Consumers(consumers)) => plain(3, consumers),
        Ok(Reply::FailedRecords(records)) => plain(4, records),
        Ok(Reply::ReaderSecret(secret)) => plain(5, secret),
        Err(refusal) => plain(6, disguise(refusal)),
        Ok(Reply::Runs(answer)) => plain(7, answer),
        Ok(Reply::Continue { query, through }) => {
            let query = encode_plain(&query).expect(HAS_BYTES);
            [vec![8], query, codec::encode(&through)].concat()
        }
        Ok(_) => unreachable!("{HAS_BYTES}"),
    }
}

pub(in crate::request) fn decode_answer(query: &Query, bytes: &[u8]) -> Option<Response> {
    if is_plain(query) {
        whole(bytes, take_plain_answer)
    } else {
        whole(bytes, take_answer)
    }
}

fn take_answer(rest: &mut &[u8]) -> Option<Response> {
    Some(Ok(match take::<u32>(rest)? {
        0 => return take_plain_answer(rest),
        1 => Reply::Versions(take(rest)?),
        2 => Reply::Changes(take(rest)?),
        3 => Reply::Folder(take(rest)?),
        4 => Reply::Counts(take(rest)?),
        5 => Reply::Entries(take(rest)?),
        6 => Reply::Outcome(take(rest)?),
        7 => Reply::Losses(take(rest)?),
        8 => Reply::SavedAnswer(take(rest)?),
        9 => Reply::IsProtected(take(rest)?),
        10 => Reply::OwnEvent(take(rest)?),
        11 => Reply::Queues(take(rest)?),
        12 => Reply::Revision(take(rest)?),
        13 => Reply::OwnSessions(take(rest)?),
        _ => return None,
    }))
}

fn take_plain_answer(rest: &mut &[u8]) -> Option<Response> {
    Some(Ok(match take::<u32>(rest)? {
        0 => Reply::Page(take(rest)?),
        1 => Reply::Ready(take(rest)?),
        2 => Reply::Streams(take(rest)?),
        3 => Reply::Consumers(take(rest)?),
        4 => Reply::FailedRecords(take(rest)?),
        5 => Reply::ReaderSecret(take(rest)?),
        6 => return take_refusal(rest).map(Err),
        7 => Reply::Runs(take(rest)?),
        8 => Reply::Continue {
            query: take(rest)?,
            through: take(rest)?,
        },
        _ => return None,
    }))
}
