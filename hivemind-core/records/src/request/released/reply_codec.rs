//! The released shapes and bytes of replies.

use std::sync::Arc;

use hivemind_types::wire::codec;

use super::command::RegionResult;
use super::error::to_error;
use super::later::{self, LaterAnswer, MARKER, OUTCOME_MARKER, ResultWithRecords};
use super::query::RegionAnswer;
use super::query_codec::{first_query, is_first};
use crate::model::{Record, StreamName};
use crate::request::reply::MAX_REPLY_BYTES;
use crate::request::transaction::Outcome;
use crate::request::{Fetched, Page, Query, Readiness, Refusal, Reply, Written};

/// Converts the result of a command, and the records that came with it.
pub fn from_result(result: RegionResult, records: Vec<Arc<Record>>) -> Result<Reply, Refusal> {
    Ok(match result {
        RegionResult::Done => Reply::Done,
        RegionResult::Written { first, written } => Reply::Written(Written {
            first,
            count: written,
        }),
        RegionResult::Fetched {
            deliveries,
            has_gap,
            timeout_ms,
        } => Reply::Fetched(Fetched {
            deliveries,
            records,
            has_gap,
            timeout_ms,
        }),
        RegionResult::Refused(error) => return Err(error.into()),
    })
}

/// The reverse of [`from_result`]. `None` if the reply has another shape.
pub fn to_result(reply: Result<Reply, Refusal>) -> Option<(RegionResult, Vec<Arc<Record>>)> {
    Some(match reply {
        Ok(Reply::Done) => (RegionResult::Done, Vec::new()),
        Ok(Reply::Written(Written { first, count })) => (
            RegionResult::Written {
                first,
                written: count,
            },
            Vec::new(),
        ),
        Ok(Reply::Fetched(Fetched {
            deliveries,
            records,
            has_gap,
            timeout_ms,
        })) => (
            RegionResult::Fetched {
                deliveries,
                has_gap,
                timeout_ms,
            },
            records,
        ),
        Ok(_) => return None,
        Err(refusal) => (RegionResult::Refused(to_error(refusal).ok()?), Vec::new()),
    })
}

/// Converts the response to a query of the first release.
pub fn from_answer(answer: RegionAnswer) -> Result<Reply, Refusal> {
    Ok(match answer {
        RegionAnswer::Records {
            records,
            through,
            has_gap,
            has_more,
        } => Reply::Page(Page {
            records,
            through,
            has_gap,
            has_more,
        }),
        RegionAnswer::Ready {
            has_records,
            scan,
            next,
            had_gap,
        } => Reply::Ready(Readiness {
            has_records,
            scan,
            next,
            had_gap,
        }),
        RegionAnswer::Streams(streams) => Reply::Streams(streams),
        RegionAnswer::Consumers(consumers) => Reply::Consumers(consumers),
        RegionAnswer::FailedRecords(records) => Reply::FailedRecords(records),
        RegionAnswer::ReaderSecret(secret) => Reply::ReaderSecret(secret),
        RegionAnswer::Runs(answer) => Reply::Runs(answer),
        RegionAnswer::Continue { query, through } => Reply::Continue {
            query: Box::new(Query::from(*query)),
            through,
        },
        RegionAnswer::Refused(error) => return Err(error.into()),
    })
}

/// The reverse of [`from_answer`]. `None` if the reply has another shape.
pub fn to_answer(reply: Result<Reply, Refusal>) -> Option<RegionAnswer> {
    Some(match reply {
        Ok(Reply::Page(Page {
            records,
            through,
            has_gap,
            has_more,
        })) => RegionAnswer::Records {
            records,
            through,
            has_gap,
            has_more,
        },
        Ok(Reply::Ready(Readiness {
            has_records,
            scan,
            next,
            had_gap,
        })) => RegionAnswer::Ready {
            has_records,
            scan,
            next,
            had_gap,
        },
        Ok(Reply::Streams(streams)) => RegionAnswer::Streams(streams),
        Ok(Reply::Consumers(consumers)) => RegionAnswer::Consumers(consumers),
        Ok(Reply::FailedRecords(records)) => RegionAnswer::FailedRecords(records),
        Ok(Reply::ReaderSecret(secret)) => RegionAnswer::ReaderSecret(secret),
        Ok(Reply::Runs(answer)) => RegionAnswer::Runs(answer),
        Ok(Reply::Continue { query, through }) => RegionAnswer::Continue {
            query: Box::new(first_query(*query)?),
            through,
        },
        Ok(_) => return None,
        Err(refusal) => RegionAnswer::Refused(to_error(refusal).ok()?),
    })
}

/// Converts the response to a later query.
pub fn from_later_answer(answer: LaterAnswer) -> Result<Reply, Refusal> {
    Ok(match answer {
        LaterAnswer::Answer(answer) => from_answer(answer)?,
        LaterAnswer::Versions(versions) => Reply::Versions(versions),
        LaterAnswer::Changes(changes) => Reply::Changes(changes),
        LaterAnswer::Folder(folder) => Reply::Folder(folder),
        LaterAnswer::Written(counts) => Reply::Counts(counts),
        LaterAnswer::Entries(entries) => Reply::Entries(entries),
        LaterAnswer::Outcome(outcome) => Reply::Outcome(outcome),
        LaterAnswer::Losses(losses) => Reply::Losses(losses),
        LaterAnswer::SavedAnswer(answer) => Reply::SavedAnswer(answer),
        LaterAnswer::IsProtected(is_protected) => Reply::IsProtected(is_protected),
        LaterAnswer::OwnEvent(event) => Reply::OwnEvent(event),
        LaterAnswer::Queues(reports) => Reply::Queues(reports),
        LaterAnswer::Revision(revision) => Reply::Revision(revision),
        LaterAnswer::OwnSessions(sessions) => Reply::OwnSessions(sessions),
    })
}

/// The reverse of [`from_later_answer`]. `None` if the reply has another shape.
pub fn to_later_answer(reply: Result<Reply, Refusal>) -> Option<LaterAnswer> {
    Some(match reply {
        Ok(Reply::Versions(versions)) => LaterAnswer::Versions(versions),
        Ok(Reply::Changes(changes)) => LaterAnswer::Changes(changes),
        Ok(Reply::Folder(folder)) => LaterAnswer::Folder(folder),
        Ok(Reply::Counts(counts)) => LaterAnswer::Written(counts),
        Ok(Reply::Entries(entries)) => LaterAnswer::Entries(entries),
        Ok(Reply::Outcome(outcome)) => LaterAnswer::Outcome(outcome),
        Ok(Reply::Losses(losses)) => LaterAnswer::Losses(losses),
        Ok(Reply::SavedAnswer(answer)) => LaterAnswer::SavedAnswer(answer),
        Ok(Reply::IsProtected(is_protected)) => LaterAnswer::IsProtected(is_protected),
        Ok(Reply::OwnEvent(event)) => LaterAnswer::OwnEvent(event),
        Ok(Reply::Queues(reports)) => LaterAnswer::Queues(reports),
        Ok(Reply::Revision(revision)) => LaterAnswer::Revision(revision),
        Ok(Reply::OwnSessions(sessions)) => LaterAnswer::OwnSessions(sessions),
        other => LaterAnswer::Answer(to_answer(other)?),
    })
}

const HAS_SHAPE: &str = "a released request has a released reply, and a newer one uses `Reply::to`";

pub(crate) fn encode_result(reply: Result<Reply, Refusal>, bytes: &mut Vec<u8>) {
    match reply {
        Ok(Reply::Transacted { table, outcome }) => bytes.extend(encode_outcome(&table, &outcome)),
        Ok(Reply::FetchedWithRecords { stream, fetched }) => {
            let (result, records) = to_result(Ok(Reply::Fetched(fetched))).expect(HAS_SHAPE);
            let marked = (
                MARKER,
                ResultWithRecords {
                    stream,
                    result,
                    records,
                },
            );
            bytes.reserve_exact(codec::size(&marked));
            codec::encode_into(&marked, bytes);
        }
        other => codec::encode_into(&to_result(other).expect(HAS_SHAPE).0, bytes),
    }
}

/// Encodes [`Reply::Transacted`] for a caller that keeps the outcome.
pub(crate) fn encode_outcome(table: &StreamName, outcome: &Outcome) -> Vec<u8> {
    codec::encode(&(OUTCOME_MARKER, table, outcome))
}

pub(crate) fn decode_result(bytes: &[u8]) -> Option<Result<Reply, Refusal>> {
    match bytes {
        [OUTCOME_MARKER, ..] => later::decode_outcome(bytes)
            .map(|(table, outcome)| Ok(Reply::Transacted { table, outcome })),
        [MARKER, rest @ ..] => {
            let ResultWithRecords {
                stream,
                result,
                records,
            } = codec::decode::<_, MAX_REPLY_BYTES>(rest).ok()?;
            Some(match from_result(result, records) {
                Ok(Reply::Fetched(fetched)) => Ok(Reply::FetchedWithRecords { stream, fetched }),
                other => other,
            })
        }
        _ => codec::decode::<RegionResult, MAX_REPLY_BYTES>(bytes)
            .ok()
            .map(|result| from_result(result, Vec::new())),
    }
}

/// Whether a voter may have to add records to this result. It need not decode the others.
pub(crate) fn lacks_records(result: &[u8]) -> bool {
    matches!(result, [MARKER | OUTCOME_MARKER, ..])
}

pub(crate) fn encode_answer(query: &Query, reply: Result<Reply, Refusal>) -> Vec<u8> {
    if is_first(query) {
        codec::encode_exact(&to_answer(reply).expect(HAS_SHAPE))
    } else {
        codec::encode(&to_later_answer(reply).expect(HAS_SHAPE))
    }
}

pub(crate) fn decode_answer(query: &Query, bytes: &[u8]) -> Option<Result<Reply, Refusal>> {
    if is_first(query) {
        codec::decode::<_, MAX_REPLY_BYTES>(bytes)
            .ok()
            .map(from_answer)
    } else {
        codec::decode::<_, MAX_REPLY_BYTES>(bytes)
            .ok()
            .map(from_later_answer)
    }
}
