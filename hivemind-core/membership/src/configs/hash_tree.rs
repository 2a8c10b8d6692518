//! A hash tree (Merkle tree) over the versions in a store, with two levels: buckets, and leaves
//! within a bucket.
//!
//! Two stores are compared by their hashes, so the cost depends on the differences, not on the
//! number of configs.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_types::ids::NodeId;
use hivemind_types::rng::split_mix;
use hivemind_types::wire::host_config::{
    CompactConfigVersion, ConfigVersion, LeafHashes, LeafSelection,
};

/// The number of buckets. All their hashes fit in a datagram.
pub const HASH_TREE_BUCKETS: usize = 64;
/// The binary logarithm of the maximum number of leaves in a bucket.
const MAX_LEAVES_LOG2: u8 = 8;
/// A bucket with at most this many versions has one leaf. More hashes would save less than their
/// round trip costs.
const MAX_UNSPLIT_BUCKET: usize = 12;
/// The average number of versions in a leaf. A hash is a fifth of the size of a version, so this
/// number is small.
const VERSIONS_PER_LEAF: usize = 2;

/// The bucket of a member, and the bits that choose its leaf there. Any set of ids is spread
/// evenly.
fn position_of(member: NodeId) -> (usize, u64) {
    let mut mixed = member.as_u64();
    let mixed = split_mix(&mut mixed);
    (
        (mixed % HASH_TREE_BUCKETS as u64) as usize,
        mixed / HASH_TREE_BUCKETS as u64,
    )
}

/// The hash of a version. A bucket's hash is the sum of these, so their order does not matter.
fn entry_hash(held: &CompactConfigVersion) -> u64 {
    let (node, seq, hash) = held.order();
    let parts = [held.member.as_u64(), node.as_u64(), seq.0, hash];
    let mut mixed = parts
        .iter()
        .fold(0, |mut mixed, part| split_mix(&mut mixed) ^ part);
    split_mix(&mut mixed)
}

#[derive(Clone, Debug, Default)]
struct Bucket {
    sum: u64,
    held: BTreeMap<NodeId, CompactConfigVersion>,
}

/// The versions of the configs that this node subscribes to, and the hosts whose configs it lacks.
#[derive(Debug)]
pub(super) struct HashTree {
    buckets: Vec<Bucket>,
    missing_hosts: BTreeSet<NodeId>,
    held: usize,
}

impl Default for HashTree {
    fn default() -> Self {
        HashTree {
            buckets: vec![Bucket::default(); HASH_TREE_BUCKETS],
            missing_hosts: BTreeSet::new(),
            held: 0,
        }
    }
}

impl HashTree {
    /// Adds a host that this node subscribes to.
    pub(super) fn add_host(&mut self, member: NodeId, version: Option<&ConfigVersion>) {
        self.remove_version(member);
        self.missing_hosts.insert(member);
        if let Some(version) = version {
            self.set_version(member, version);
        }
    }

    pub(super) fn remove_host(&mut self, member: NodeId) {
        self.missing_hosts.remove(&member);
        self.remove_version(member);
    }

    /// Sets the version of a host. Hosts that this node does not subscribe to are ignored.
    pub(super) fn set_version(&mut self, member: NodeId, version: &ConfigVersion) {
        if !self.remove_version(member) && !self.missing_hosts.remove(&member) {
            return;
        }
        let held = CompactConfigVersion::of(member, version);
        let bucket = &mut self.buckets[position_of(member).0];
        bucket.sum = bucket.sum.wrapping_add(entry_hash(&held));
        bucket.held.insert(member, held);
        self.held += 1;
    }

    fn remove_version(&mut self, member: NodeId) -> bool {
        let bucket = &mut self.buckets[position_of(member).0];
        let Some(held) = bucket.held.remove(&member) else {
            return false;
        };
        bucket.sum = bucket.sum.wrapping_sub(entry_hash(&held));
        self.held -= 1;
        true
    }

    /// Whether this node subscribes to the host `member`.
    pub(super) fn includes(&self, member: NodeId) -> bool {
        self.missing_hosts.contains(&member)
            || self.buckets[position_of(member).0]
                .held
                .contains_key(&member)
    }

    pub(super) fn missing_hosts(&self) -> &BTreeSet<NodeId> {
        &self.missing_hosts
    }

    /// All hosts that this node subscribes to, in no particular order.
    pub(super) fn hosts(&self) -> impl Iterator<Item = NodeId> {
        self.missing_hosts.iter().copied().chain(
            self.buckets
                .iter()
                .flat_map(|bucket| bucket.held.keys().copied()),
        )
    }

    /// The version that this node holds of the host `member`.
    pub(super) fn version(&self, member: NodeId) -> Option<&CompactConfigVersion> {
        self.buckets[position_of(member).0].held.get(&member)
    }
}

/// The part of a hash tree that two subscribers can compare: the hosts that both know and subscribe
/// to.
pub(super) struct HashTreeView<'a> {
    pub(super) tree: &'a HashTree,
    /// Selects the hosts. `None` selects all.
    pub(super) filter: Option<&'a dyn Fn(NodeId) -> bool>,
}

impl HashTreeView<'_> {
    fn versions_in(&self, bucket: usize) -> impl Iterator<Item = &CompactConfigVersion> {
        let selected =
            |held: &&CompactConfigVersion| self.filter.is_none_or(|filter| filter(held.member));
        self.tree.buckets[bucket].held.values().filter(selected)
    }

    /// One hash for each bucket. Empty if the store is.
    pub(super) fn bucket_hashes(&self) -> Vec<u64> {
        if self.tree.held == 0 {
            return Vec::new();
        }
        (0..HASH_TREE_BUCKETS)
            .map(|bucket| self.bucket_hash(bucket))
            .collect()
    }

    fn bucket_hash(&self, bucket: usize) -> u64 {
        match self.filter {
            None => self.tree.buckets[bucket].sum,
            Some(_) => self
                .versions_in(bucket)
                .fold(0, |sum, held| sum.wrapping_add(entry_hash(held))),
        }
    }

    /// The number of leaves, as a power of two, in which to compare a bucket with one whose hash is
    /// `theirs`.
    fn width_log2(&self, bucket: u8, theirs: u64) -> u8 {
        let held = self.versions_in(usize::from(bucket)).count();
        if theirs == 0 || held <= MAX_UNSPLIT_BUCKET {
            return 0;
        }
        let wanted = (held / VERSIONS_PER_LEAF).next_power_of_two().ilog2();
        u8::try_from(wanted).map_or(MAX_LEAVES_LOG2, |wanted| wanted.min(MAX_LEAVES_LOG2))
    }

    /// The buckets whose hashes differ from `theirs`, each with the hashes of its leaves, up to
    /// about `limit` versions; and whether more buckets differ. A bucket with only one leaf hash
    /// must be listed as a whole.
    pub(super) fn differing_buckets(
        &self,
        theirs: &[u64],
        limit: usize,
    ) -> (Vec<LeafHashes>, bool) {
        let mut differing = Vec::new();
        let mut cost = 0;
        for bucket in 0..HASH_TREE_BUCKETS {
            let their = theirs.get(bucket).copied().unwrap_or(0);
            if self.bucket_hash(bucket) == their {
                continue;
            }
            if cost >= limit {
                return (differing, true);
            }
            let bucket = bucket as u8;
            let hashes = self.leaf_hashes(bucket, self.width_log2(bucket, their));
            cost += self.versions_in(usize::from(bucket)).count().max(1);
            differing.push(LeafHashes { bucket, hashes });
        }
        (differing, false)
    }

    fn leaf_hashes(&self, bucket: u8, width_log2: u8) -> Vec<u32> {
        let mut hashes = vec![0_u32; 1 << width_log2];
        for held in self.versions_in(usize::from(bucket)) {
            let leaf = &mut hashes[usize::from(leaf_index(held.member, width_log2))];
            // Half of a hash is enough. If two different leaves have the same one, the hashes of
            // their buckets still differ.
            *leaf = leaf.wrapping_add(entry_hash(held) as u32);
        }
        hashes
    }

    /// The leaves whose hashes differ from `theirs`. `None` if `theirs` is invalid. If a bucket
    /// differs, but none of its leaves does, this is the whole bucket.
    pub(super) fn differing_leaves(&self, theirs: &[LeafHashes]) -> Option<Vec<LeafSelection>> {
        let one = |theirs: &LeafHashes| {
            let width = theirs.hashes.len();
            if usize::from(theirs.bucket) >= HASH_TREE_BUCKETS
                || !width.is_power_of_two()
                || width > 1 << MAX_LEAVES_LOG2
            {
                return None;
            }
            let width_log2 = width.ilog2() as u8;
            let mine = self.leaf_hashes(theirs.bucket, width_log2);
            let at: Vec<u8> = (0..width)
                .filter(|&leaf| mine[leaf] != theirs.hashes[leaf])
                .map(|leaf| leaf as u8)
                .collect();
            let whole = LeafSelection {
                bucket: theirs.bucket,
                width_log2: 0,
                at: vec![0],
            };
            Some(if at.is_empty() {
                whole
            } else {
                LeafSelection {
                    bucket: theirs.bucket,
                    width_log2,
                    at,
                }
            })
        };
        theirs.iter().map(one).collect()
    }

    /// All versions in `leaves`, in ascending order of member.
    pub(super) fn versions(&self, leaves: &[LeafSelection]) -> Vec<CompactConfigVersion> {
        let of = |leaves: &LeafSelection| {
            let wanted: BTreeSet<u8> = leaves.at.iter().copied().collect();
            let width = leaves.width_log2;
            self.versions_in(usize::from(leaves.bucket))
                .filter(move |held| wanted.contains(&leaf_index(held.member, width)))
                .copied()
        };
        let mut versions: Vec<CompactConfigVersion> = leaves.iter().flat_map(of).collect();
        versions.sort_unstable_by_key(|held| held.member);
        versions.dedup();
        versions
    }
}

fn leaf_index(member: NodeId, width_log2: u8) -> u8 {
    (position_of(member).1 & ((1 << width_log2) - 1)) as u8
}

/// Whether the buckets are ascending and valid, and none has too many leaves.
pub(super) fn are_valid_leaves(leaves: &[LeafSelection]) -> bool {
    leaves.len() <= HASH_TREE_BUCKETS
        && leaves
            .windows(2)
            .all(|pair| pair[0].bucket < pair[1].bucket)
        && leaves.iter().all(|one| {
            usize::from(one.bucket) < HASH_TREE_BUCKETS
                && one.width_log2 <= MAX_LEAVES_LOG2
                && one.at.len() <= 1 << one.width_log2
        })
}
