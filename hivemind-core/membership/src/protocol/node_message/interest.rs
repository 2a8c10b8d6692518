//! What a follower of a region tells its leader about its readers.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// The changes for which queries wait at a follower. It replaces the last one, and needs the
/// feature `v0-1-3`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Interest {
    /// The keys of their topics, at most [`Interest::MAX_KEYS`].
    Keys(BTreeSet<u64>),
    /// There are too many to list.
    All,
}

impl Interest {
    /// A follower with more keys sends [`Interest::All`].
    pub const MAX_KEYS: usize = 128;

    /// Whether a query may wait for the topic with this key.
    #[inline]
    pub fn contains(&self, key: u64) -> bool {
        match self {
            Interest::Keys(keys) => keys.contains(&key),
            Interest::All => true,
        }
    }
}
