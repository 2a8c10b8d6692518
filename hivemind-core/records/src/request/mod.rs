//! What a client can ask of a region: commands, queries, their replies and errors, and the rights that they need.

pub mod access;
pub(crate) mod browse;
pub(crate) mod command;
pub(crate) mod entries;
pub(crate) mod error;
pub(crate) mod key_rights;
pub mod later;
pub(crate) mod operation;
pub(crate) mod outcome;
pub(crate) mod protection;
pub(crate) mod query;
pub(crate) mod queue;
pub(crate) mod retry;
pub(crate) mod runs;
pub(crate) mod session;
pub(crate) mod subject_limits;
pub(crate) mod transaction;
