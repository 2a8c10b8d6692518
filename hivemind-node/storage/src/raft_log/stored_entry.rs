//! The form in which raft-engine stores an entry.
//!
//! Each entry has a *link*: it names its log, its history, and the term of the entry before it.
//! With that, the entries in a damaged log can be joined again. Versions up to 0.1.2 write no link,
//! and ignore it.

use hivemind_core::ids::GroupId;
use hivemind_core::storage::RaftEntry;
use hivemind_core::wire::codec;
use raft::eraftpb::Entry;
use serde::{Deserialize, Serialize};

use super::scramble::scramble;
use crate::snapshot_files::LogOwner;

/// Identifies the log of one group on one member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LogTag([u8; 4]);

impl LogTag {
    pub(crate) fn of(owner: LogOwner, group: GroupId) -> Self {
        LogTag(crc32fast::hash(&codec::encode(&(owner, group))).to_le_bytes())
    }

    /// Whether an entry names another log.
    pub(crate) fn rejects(self, stored: &Entry) -> bool {
        Link::of(stored).is_some_and(|link| link.log != self)
    }
}

/// Identifies the entries that a group has stored since its log was last empty. A cleared group may
/// use an index and a term again, so these identify an entry only within one history.
///
/// It is the place in the files at which the first of these entries was written. So a later history
/// is greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct HistoryId {
    pub(crate) file: u64,
    pub(crate) offset: usize,
}

impl HistoryId {
    pub(crate) fn of(stored: &Entry) -> Option<Self> {
        Link::of(stored)?.history
    }
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Link {
    pub(crate) log: LogTag,
    /// `None` if the history has entries without a link.
    pub(crate) history: Option<HistoryId>,
    pub(crate) previous_term: u64,
}

impl Link {
    pub(crate) fn of(stored: &Entry) -> Option<Link> {
        codec::decode::<Link, 64>(&stored.context).ok()
    }
}

/// Encodes consecutive entries. `link` is that of the first one.
pub(crate) fn encode_entries(entries: &[RaftEntry], mut link: Link) -> Vec<Entry> {
    let encode = |entry: &RaftEntry| {
        let context = codec::encode(&link).into();
        link.previous_term = entry.term;
        Entry {
            index: entry.index,
            term: entry.term,
            data: scramble(entry.index, &entry.bytes).into(),
            context,
            ..Entry::default()
        }
    };
    entries.iter().map(encode).collect()
}

pub(crate) fn decode_entry(stored: Entry) -> RaftEntry {
    RaftEntry {
        index: stored.index,
        term: stored.term,
        bytes: scramble(stored.index, &stored.data).into(),
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::ids::{ClusterId, NodeId};

    use super::*;

    #[test]
    fn the_encoding_of_links_is_as_released() {
        let tag = LogTag::of(
            LogOwner {
                cluster: ClusterId(1),
                node: NodeId::new(1, 2),
            },
            GroupId(3),
        );
        hivemind_types::testing::Format::new("entry-link", 1_u8)
            .with::<Link>("Link")
            .with_bytes("tag", tag.0)
            .assert_unchanged();
    }
}
