//! The timeline: what has changed in the cluster, in one list. It has two sources, and neither needs a quorum or a replicated write.
//!
//! - Voters and observers write what they see of members, services and problems to a [`Journal`] of their own.
//! - Changes of keys and runs are in the regions already. [`RecordChanges`] reads them there, with the rights of the reader.

mod entry;
mod journal;
mod record_changes;
mod recorder;
mod selection;

pub use self::entry::{entry, of_event};
pub use self::journal::{JOURNAL_FILE, Journal};
pub use self::record_changes::RecordChanges;
pub use self::recorder::{is_observer, record};
pub use self::selection::Selection;
