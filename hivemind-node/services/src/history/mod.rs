//! What has happened in the cluster, as one node saw it.
//!
//! One task, [`record`], turns what the node sees into *occurrences*, and adds them to the
//! [`History`]. Readers find them there in three ways: as events by position, by member, and in the
//! timeline.

mod cursor;
mod event_json;
mod event_log;
mod member_index;
mod membership;
mod occurrence;
mod problem_changes;
pub(crate) mod problem_file;
pub(crate) mod recorder;
mod store;
pub(crate) mod timeline;

pub use self::cursor::Cursor;
pub use self::event_log::EventsAfter;
pub use self::member_index::MemberEntries;
pub use self::occurrence::AdminRequest;
pub use self::recorder::record;
pub use self::store::History;
