//! The timeline: what has changed in the cluster, in one list. It has two sources, and neither
//! needs a quorum or a replicated write.
//!
//! - Voters and observers write their [`History`](crate::history::History) to a [`Journal`] of their own.
//! - Changes of keys and runs are in the regions already. [`RecordChanges`] reads them there, with
//!   the permissions of the reader.

pub use crate::history::recorder::is_observer;
pub use crate::history::timeline::{
    JOURNAL_FILE, Journal, RecordChanges, Selection, entry, of_event,
};
