//! Events on disk that the cluster does not have yet: syslog messages, and the events that
//! applications have queued.
//!
//! Each domain of syslog and each region has an outbox with a limit of its own, so none delays or
//! displaces the events of another.

mod checked;
mod files;
mod repair;

pub(crate) use checked::CheckedOutbox;
pub(crate) use files::create_folder;
pub use files::{Batch, Outbox};
pub(crate) use repair::{format_line, parse_line};

/// The directory with all outboxes, in the data directory.
pub const FOLDER: &str = "outbox";
/// The directory in it with those of the regions. No domain can have this name, which ends with the
/// number of the format.
pub const QUEUE_FOLDER: &str = ".queue-1";
