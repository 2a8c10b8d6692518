//! The types and bytes that releases up to 0.1.2 have for requests, replies and refusals. None of
//! them ever changes or grows.
//!
//! Applications match the enums of the first release exhaustively. So later releases added [further
//! enums](later) behind a marker byte, and disguised further refusals. This module converts all of
//! them to and from the open enums on which the inside works.

pub(crate) mod command;
pub(crate) mod error;
pub(crate) mod later;
mod operation_codec;
pub(crate) mod query;
mod query_codec;
mod reply_codec;

pub use self::error::to_error;
pub use self::later::first_result;
pub(crate) use self::later::mark_as_repeated;
pub(crate) use self::operation_codec::{
    borrow_step, borrow_write, decode_operation, encode_operation,
};
pub use self::operation_codec::{encode_step, first_command};
pub(crate) use self::query_codec::{decode_query, encode_query, is_first};
pub use self::query_codec::{first_query, later_query};
pub(crate) use self::reply_codec::{
    decode_answer, decode_result, encode_answer, encode_outcome, encode_result, lacks_records,
};
pub use self::reply_codec::{
    from_answer, from_later_answer, from_result, to_answer, to_later_answer, to_result,
};
