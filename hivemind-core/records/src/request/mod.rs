//! What a client can ask of a region.
//!
//! [`operations`] and [`queries`] declare each request once. A region responds with a [`Reply`] or
//! a [`Refusal`]. Only [`wire`] knows their bytes.

pub mod access;
pub(crate) mod browse;
mod codec;
pub(crate) mod declaration;
pub(crate) mod entries;
pub(crate) mod error;
pub(crate) mod key_rights;
pub(crate) mod limits;
pub(crate) mod operations;
pub(crate) mod private_logs;
pub(crate) mod protection;
pub(crate) mod queries;
pub(crate) mod queue;
pub(crate) mod replay;
pub(crate) mod reply;
pub(crate) mod reply_parts;
pub(crate) mod retry;
mod rules;
pub(crate) mod runs;
pub(crate) mod session;

pub(crate) mod transaction;
pub(crate) mod untouched_count;
pub(crate) mod wait_queue;
pub mod wire;

pub(crate) use self::declaration::NeededRight;
pub use self::error::{LostRecords, Prohibition, Refusal};
pub use self::operations::{Operation, OperationRetry};
pub use self::queries::{Query, QueryRetry};
pub(crate) use self::reply::FromReply;
pub use self::reply::{Reply, Request};
pub use self::reply_parts::{Fetched, Page, Readiness, Written};
pub use self::rules::Rules;
