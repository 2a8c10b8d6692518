//! Commands for records: keys, streams, the registry, and the regions that keep them.

pub(crate) mod consumers;
pub(crate) mod hooks;
pub(crate) mod kv;
pub(crate) mod lock;
pub(crate) mod logs;
pub(crate) mod once;
pub(crate) mod queue;
mod record_output;
pub(crate) mod regions;
pub(crate) mod registry;
pub(crate) mod sessions;
mod stream_append;
mod stream_limits;
mod stream_watch;
pub(crate) mod streams;
