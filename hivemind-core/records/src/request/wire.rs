//! The bytes of requests and replies. Each has exactly one encoding.
//!
//! | what | bytes |
//! |---|---|
//! | all that version 0.1.2 has | as the module `released` writes them |
//! | a newer request | 220, the number in its declaration, its fields |
//! | its reply | 220, the declared type |
//! | a newer refusal | 221, the [`Refusal`] |

use bytes::Bytes;
use hivemind_types::wire::codec;

pub(crate) use super::released::{encode_outcome, lacks_records, mark_as_repeated};
pub use super::released::{encode_step, first_result};
use super::reply::MAX_REPLY_BYTES;
use super::{Operation, Query, Refusal, Reply, released};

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
        .or_else(|| released::encode_operation(operation));
    encoded.expect("an operation has a number or a released shape")
}

/// `None`: the bytes are malformed, or of a newer version.
pub fn decode_operation(bytes: &[u8]) -> Option<Operation> {
    // A step cannot contain further steps.
    decode_with(bytes, |content| decode_with(content, |_| None))
}

fn decode_with(bytes: &[u8], in_step: fn(&[u8]) -> Option<Operation>) -> Option<Operation> {
    match bytes {
        [NUMBERED, number, fields @ ..] => Operation::decode_numbered(*number, fields),
        _ => released::decode_operation(bytes, in_step),
    }
}

/// Like [`decode_operation`], but the records of a write borrow their bodies from the command.
pub(crate) fn borrow_operation(command: &Bytes) -> Option<Operation> {
    released::borrow_write(command)
        .or_else(|| released::borrow_step(command))
        .or_else(|| decode_operation(command))
}

/// A number that is equal for all encoded operations of one kind.
pub fn kind_of(command: &[u8]) -> u16 {
    match *command {
        [NUMBERED, number, ..] => u16::from_be_bytes([NUMBERED, number]),
        _ => released::later::kind_of(command),
    }
}

/// Encodes a query.
pub fn encode_query(query: &Query) -> Vec<u8> {
    let encoded = query
        .encode_numbered(NUMBERED)
        .or_else(|| released::encode_query(query));
    encoded.expect("a query has a number or a released shape")
}

/// `None`: the bytes are malformed, or of a newer version.
pub fn decode_query(bytes: &[u8]) -> Option<Query> {
    match bytes {
        [NUMBERED, number, fields @ ..] => Query::decode_numbered(*number, fields),
        _ => released::decode_query(bytes),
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
    match encode_newer(&result) {
        Some(newer) => bytes.extend(newer),
        None => released::encode_result(result, bytes),
    }
}

/// `None`: the bytes are malformed, or of a newer version.
pub fn decode_result(bytes: &[u8]) -> Option<Result<Reply, Refusal>> {
    decode_newer(bytes).or_else(|| released::decode_result(bytes))
}

/// Like [`encode_answer`], for any query that has a number.
pub(crate) fn encode_numbered_answer(answer: Result<Reply, Refusal>) -> Vec<u8> {
    // A refusal has the same bytes for all queries that came after the first release.
    encode_answer(&Query::Losses {}, answer)
}

pub(crate) fn encode_answer(query: &Query, answer: Result<Reply, Refusal>) -> Vec<u8> {
    encode_newer(&answer).unwrap_or_else(|| released::encode_answer(query, answer))
}

/// `None`: the bytes are malformed, or of a newer version.
pub fn decode_answer(query: &Query, bytes: &[u8]) -> Option<Result<Reply, Refusal>> {
    decode_newer(bytes).or_else(|| released::decode_answer(query, bytes))
}

/// `None` if it has a released shape.
fn encode_newer(reply: &Result<Reply, Refusal>) -> Option<Vec<u8>> {
    match reply {
        Ok(Reply::Encoded(value)) => Some([&[NUMBERED], value.as_slice()].concat()),
        Err(refusal) => released::to_error(refusal.clone())
            .err()
            .map(|newer| codec::encode(&(REFUSAL, newer))),
        Ok(_) => None,
    }
}

fn decode_newer(bytes: &[u8]) -> Option<Result<Reply, Refusal>> {
    match bytes {
        [NUMBERED, value @ ..] => Some(Ok(Reply::Encoded(value.to_vec()))),
        [REFUSAL, refusal @ ..] => {
            let refusal = codec::decode::<Refusal, MAX_REPLY_BYTES>(refusal).ok()?;
            // A released refusal has no second encoding.
            released::to_error(refusal).err().map(Err)
        }
        _ => None,
    }
}
