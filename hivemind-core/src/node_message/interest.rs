//! What a follower of a region tells its leader about its readers.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// The changes for which queries wait at a follower. It replaces the last one, and needs the
/// feature `v0-1-3`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Interest {
    /// The keys of their topics, at most [`Interest::MAX_KEYS`].
    Keys(BTreeSet<u64>),
    /// There are too many to list.
    All,
}

impl Interest {
    pub(crate) const MAX_KEYS: usize = 128;

    pub(crate) fn contains(&self, key: u64) -> bool {
        match self {
            Interest::Keys(keys) => keys.contains(&key),
            Interest::All => true,
        }
    }
}
