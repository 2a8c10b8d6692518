//! Keeps the records and indexes of a region in files, so that only the disk limits its size.
//!
//! A `Map` has its newest entries in memory, and the others in sorted files. A file never changes,
//! and its hash is its name. A bit in memory marks an entry of a file as removed, so each key is in
//! one place. This has three consequences:
//!
//! - A clone of a region is cheap, and stays valid. Backups and recoveries work on clones.
//! - A snapshot is a *manifest*: the list of the files, their bits, and the entries in memory.
//! - Which entries are in which file is a matter of one node. It never changes the result of a
//!   command or query.
//!
//! Jobs write and merge the files. This crate does no I/O itself: the driver of a node implements
//! [`Files`].
//!
//! A command must not continue without an entry that it cannot read. So a failed read returns a
//! [`ReadError`], and marks its file for the [repair](crate::repair).

mod binding;
mod block;
mod clean_copy;
mod confirmation;
mod file_repair;
#[cfg(any(test, feature = "testing"))]
mod fixture;
mod key_filter;
mod leaf_search;
mod map;
mod merge;
mod parts;
mod sorted_file;
mod sorted_writer;

pub(crate) use binding::{FileIdentity, Layout};
pub(crate) use file_repair::{Evidence, FileRepair, KeyRange};
#[cfg(any(test, feature = "testing"))]
pub use fixture::MemoryFiles;
pub use hivemind_types::{
    DISK_RESERVE, File, FileError, FileId, FileReader, FileWriter, Files, Job, NewFile, Pass,
    ReadError, Sizes,
};
#[cfg(test)]
pub(crate) use map::Flush;
pub(crate) use map::{AnyMap, Key, Map, MapHead, Value, fill_gaps};
pub(crate) use merge::{Merge, most_wasteful};
pub(crate) use parts::{Part, PartHead};
pub(crate) use sorted_file::{Body, LargeBody};
