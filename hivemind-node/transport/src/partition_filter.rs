//! Simulates network partitions, for tests and for the commands `isolate` and `heal` of
//! hivemind-lite.

use std::collections::BTreeSet;
use std::sync::Arc;

use hivemind_core::ids::PublicKey;
use parking_lot::RwLock;

/// Blocks frames to and from certain peers. Clones share the filter.
///
/// Blocked frames are dropped silently in both directions, as in a broken network. Connections stay
/// open.
#[derive(Clone, Debug, Default)]
pub struct PartitionFilter {
    allowed: Arc<RwLock<Option<BTreeSet<PublicKey>>>>,
}

impl PartitionFilter {
    /// Allows only frames to and from these peers. Replaces an earlier list.
    pub fn isolate(&self, allowed: impl IntoIterator<Item = PublicKey>) {
        self.set(Some(allowed.into_iter().collect()));
    }

    /// Allows all frames again.
    pub fn heal(&self) {
        self.set(None);
    }

    /// Returns whether frames between this node and a peer are allowed. If the key is not known
    /// yet, they are: the filter is checked again when it is known.
    pub fn passes(&self, key: Option<&PublicKey>) -> bool {
        let allowed = self.allowed.read();
        key.is_none_or(|key| allowed.as_ref().is_none_or(|allowed| allowed.contains(key)))
    }

    fn set(&self, allowed: Option<BTreeSet<PublicKey>>) {
        *self.allowed.write() = allowed;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(number: u8) -> PublicKey {
        PublicKey([number; 32])
    }

    #[test]
    fn only_listed_peers_are_allowed_until_the_filter_is_healed() {
        let filter = PartitionFilter::default();
        assert!(filter.passes(Some(&key(1))));
        filter.isolate([key(1)]);
        assert!(filter.passes(Some(&key(1))));
        assert!(!filter.passes(Some(&key(2))));
        assert!(filter.passes(None), "the key is checked later");
        filter.heal();
        assert!(filter.passes(Some(&key(2))));
    }
}
