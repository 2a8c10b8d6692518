//! The plain data and the file traits that Raft, membership and the state machine of a region
//! share. They are here so that the first two do not depend on `hivemind-records`.
//!
//! `hivemind-records` exports some of these types in its public API, so their public methods must
//! stay. What only the workspace needs of such a type is a free function or an extension trait.

pub(crate) mod chunk;
pub(crate) mod content_digest;
pub(crate) mod effect_hash;
pub(crate) mod files;
pub(crate) mod free_space;
pub(crate) mod known_date;
pub(crate) mod outcome;
pub(crate) mod range_sums;
pub(crate) mod revision;
pub(crate) mod revision_set;
pub(crate) mod stream_name;
