//! The history as sentences for people, together with the changes of records.

mod entry;
mod journal;
mod record_changes;
mod selection;

pub(super) use self::entry::describe;
pub use self::entry::{entry, of_event};
pub use self::journal::{JOURNAL_FILE, Journal};
pub use self::record_changes::RecordChanges;
pub use self::selection::Selection;
