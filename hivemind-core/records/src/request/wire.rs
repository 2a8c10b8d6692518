//! The bytes of requests and replies. Each has exactly one encoding.
//!
//! | what | bytes |
//! |---|---|
//! | a request with `wire: codec`, and its reply | see the tables of the module `codec` |
//! | a request with a number in its declaration | 220, that number, its fields |
//! | its reply | 220, the declared type |
//! | a refusal that the codec lacks | 221, the [`Refusal`] |

use bytes::Bytes;
use hivemind_types::wire::codec;

pub use super::codec::operations::encode_step;
pub(crate) use super::codec::queries::is_plain;
pub use super::codec::replies::first_result;
pub(crate) use super::codec::replies::{encode_outcome, lacks_records, mark_as_repeated};
use super::codec::{MARKER, operations, queries, replies};
use super::reply::MAX_REPLY_BYTES;
use super::{Operation, Query, Refusal, Reply};

const NUMBERED: u8 = 220;
const REFUSAL: u8 = 221;

/// Encodes an operation as a command of its Raft group.
pub fn encode_operation(operation: &Operation) -> Vec<u8> {
    if let Operation::Once {
        step,
        answer,
        operation,
    } = operation
    {
        return encode_step(step, answer.as_ref(), &encode_operation(operation).into());
    }
    let encoded = operation
        .encode_numbered(NUMBERED)
        .or_else(|| operations::encode(operation));
    encoded.expect("an operation has a number or is in the codec")
}

/// `None`: the bytes are malformed, or of a newer version.
pub fn decode_operation(bytes: &[u8]) -> Option<Operation> {
    // A step cannot contain further steps.
    decode_with(bytes, |content| decode_with(content, |_| None))
}

fn decode_with(bytes: &[u8], in_step: fn(&[u8]) -> Option<Operation>) -> Option<Operation> {
    match bytes {
        [NUMBERED, number, fields @ ..] => Operation::decode_numbered(*number, fields),
        _ => operations::decode(bytes, in_step),
    }
}

/// Like [`decode_operation`], but the records of a write borrow their bodies from the command.
pub(crate) fn borrow_operation(command: &Bytes) -> Option<Operation> {
    operations::borrow_write(command)
        .or_else(|| operations::borrow_step(command))
        .or_else(|| decode_operation(command))
}

/// A number that is equal for all encoded operations of one kind.
pub fn kind_of(command: &[u8]) -> u16 {
    match *command {
        [marker @ (NUMBERED | MARKER), number, ..] => u16::from_be_bytes([marker, number]),
        [number, ..] => number.into(),
        [] => 0,
    }
}

/// Encodes a query.
pub fn encode_query(query: &Query) -> Vec<u8> {
    let encoded = query
        .encode_numbered(NUMBERED)
        .or_else(|| queries::encode(query));
    encoded.expect("a query has a number or is in the codec")
}

/// `None`: the bytes are malformed, or of a newer version.
pub fn decode_query(bytes: &[u8]) -> Option<Query> {
    match bytes {
        [NUMBERED, number, fields @ ..] => Query::decode_numbered(*number, fields),
        _ => queries::decode(bytes),
    }
}

/// Whether an encoded query is [`Query::AwaitTurn`] or [`Query::LeaveWaitQueue`].
pub fn is_about_wait_queue(query: &[u8]) -> bool {
    matches!(query, [NUMBERED, 0 | 1, ..])
}

/// Encodes the result of an operation.
pub fn encode_result(result: Result<Reply, Refusal>) -> Vec<u8> {
    // Most results fit.
    let mut bytes = Vec::with_capacity(64);
    encode_result_into(result, &mut bytes);
    bytes
}

/// Like [`encode_result`], and appends to a buffer.
pub(crate) fn encode_result_into(result: Result<Reply, Refusal>, bytes: &mut Vec<u8>) {
    match encode_numbered(&result) {
        Some(newer) => bytes.extend(newer),
        None => replies::encode_result(result, bytes),
    }
}

/// `None`: the bytes are malformed, or of a newer version.
pub fn decode_result(bytes: &[u8]) -> Option<Result<Reply, Refusal>> {
    decode_numbered(bytes).or_else(|| replies::decode_result(bytes))
}

/// Like [`encode_answer`], for any query that has a number.
pub(crate) fn encode_numbered_answer(answer: Result<Reply, Refusal>) -> Vec<u8> {
    // A refusal has the same bytes for all queries with a marker.
    encode_answer(&Query::Losses {}, answer)
}

pub(crate) fn encode_answer(query: &Query, answer: Result<Reply, Refusal>) -> Vec<u8> {
    encode_numbered(&answer).unwrap_or_else(|| replies::encode_answer(query, answer))
}

/// `None`: the bytes are malformed, or of a newer version.
pub fn decode_answer(query: &Query, bytes: &[u8]) -> Option<Result<Reply, Refusal>> {
    decode_numbered(bytes).or_else(|| replies::decode_answer(query, bytes))
}

/// `None` if the codec has bytes for it.
fn encode_numbered(reply: &Result<Reply, Refusal>) -> Option<Vec<u8>> {
    match reply {
        Ok(Reply::Encoded(value)) => Some([&[NUMBERED], value.as_slice()].concat()),
        Err(refusal) if !replies::has_refusal(refusal) => Some(codec::encode(&(REFUSAL, refusal))),
        _ => None,
    }
}

fn decode_numbered(bytes: &[u8]) -> Option<Result<Reply, Refusal>> {
    match bytes {
        [NUMBERED, value @ ..] => Some(Ok(Reply::Encoded(value.to_vec()))),
        [REFUSAL, refusal @ ..] => {
            let refusal = codec::decode::<Refusal, MAX_REPLY_BYTES>(refusal).ok()?;
            // No refusal has two encodings.
            (!replies::has_refusal(&refusal)).then_some(Err(refusal))
        }
        _ => None,
    }
}
