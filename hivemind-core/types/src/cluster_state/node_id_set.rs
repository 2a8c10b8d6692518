//! A compact set of node ids. Every node holds the ids of all members in it.

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use crate::ids::NodeId;
use crate::wire::imbl_serde;

/// Each block covers 256 ids. Ids are assigned consecutively, so most blocks are densely filled.
const BLOCK_BITS: u32 = 8;
const WORD_BITS: u64 = 64;

/// A bitmap for 256 consecutive ids.
type Block = [u64; 4];

/// A set of [`NodeId`]s. Clones share memory. 5,000 consecutive ids take about 800 bytes when
/// encoded.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Blocks", into = "Blocks")]
pub struct NodeIdSet {
    blocks: OrdMap<u64, Block>,
    count: usize,
}

/// The serialized form.
#[derive(Serialize, Deserialize)]
struct Blocks(#[serde(with = "imbl_serde::map")] OrdMap<u64, Block>);

impl From<NodeIdSet> for Blocks {
    fn from(set: NodeIdSet) -> Self {
        Blocks(set.blocks)
    }
}

impl TryFrom<Blocks> for NodeIdSet {
    type Error = &'static str;

    fn try_from(Blocks(blocks): Blocks) -> Result<Self, Self::Error> {
        if blocks
            .iter()
            .any(|(&at, block)| *block == Block::default() || at > u64::MAX >> BLOCK_BITS)
        {
            return Err("an empty block, or a block of impossible ids");
        }
        let count = blocks
            .values()
            .flatten()
            .map(|word| word.count_ones() as usize)
            .sum();
        Ok(NodeIdSet { blocks, count })
    }
}

impl NodeIdSet {
    /// The number of ids.
    pub fn len(&self) -> usize {
        self.count
    }

    /// Whether the set is empty.
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Whether the set contains `node`.
    pub fn contains(&self, node: NodeId) -> bool {
        let (at, word, bit) = bit_position(node);
        self.blocks
            .get(&at)
            .is_some_and(|block| block[word] & bit != 0)
    }

    /// The greatest id in the set.
    pub fn last(&self) -> Option<NodeId> {
        let (at, block) = self.blocks.get_max()?;
        let (word, bits) = block.iter().enumerate().rfind(|(_, bits)| **bits != 0)?;
        let low = (word as u64 + 1) * WORD_BITS - 1 - u64::from(bits.leading_zeros());
        Some(NodeId::from_u64(*at << BLOCK_BITS | low))
    }

    /// All ids in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.blocks.iter().flat_map(|(&at, block)| {
            let bits = |(word, bits): (usize, u64)| {
                (0..WORD_BITS)
                    .filter(move |bit| bits >> bit & 1 == 1)
                    .map(move |bit| word as u64 * WORD_BITS + bit)
            };
            block
                .iter()
                .copied()
                .enumerate()
                .flat_map(bits)
                .map(move |low| NodeId::from_u64(at << BLOCK_BITS | low))
        })
    }

    /// Adds an id. Returns whether it was new.
    pub(super) fn insert(&mut self, node: NodeId) -> bool {
        let (at, word, bit) = bit_position(node);
        let block = self.blocks.entry(at).or_default();
        let is_new = block[word] & bit == 0;
        block[word] |= bit;
        self.count += usize::from(is_new);
        is_new
    }

    /// Removes an id. Returns whether it was in the set.
    pub(super) fn remove(&mut self, node: NodeId) -> bool {
        let (at, word, bit) = bit_position(node);
        let Some(block) = self
            .blocks
            .get_mut(&at)
            .filter(|block| block[word] & bit != 0)
        else {
            return false;
        };
        block[word] &= !bit;
        if *block == Block::default() {
            self.blocks.remove(&at);
        }
        self.count -= 1;
        true
    }
}

impl FromIterator<NodeId> for NodeIdSet {
    fn from_iter<I: IntoIterator<Item = NodeId>>(nodes: I) -> Self {
        let mut set = NodeIdSet::default();
        for node in nodes {
            set.insert(node);
        }
        set
    }
}

/// The block of an id, the word in this block, and the bit in this word.
fn bit_position(node: NodeId) -> (u64, usize, u64) {
    let low = node.as_u64() & ((1 << BLOCK_BITS) - 1);
    (
        node.as_u64() >> BLOCK_BITS,
        (low / WORD_BITS) as usize,
        1 << (low % WORD_BITS),
    )
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::NodeIdSet;
    use crate::ids::NodeId;
    use crate::rng::Rng;
    use crate::testing::fixture::id;
    use crate::wire::codec;

    #[test]
    fn it_behaves_like_a_btree_set() {
        let mut set = NodeIdSet::default();
        let mut plain = BTreeSet::new();
        let mut rng = Rng::new(3);
        for _ in 0..20_000 {
            let node = NodeId::new(1 + (rng.next() % 2) as u16, rng.next() % 2_000);
            if rng.next().is_multiple_of(2) {
                assert_eq!(set.insert(node), plain.insert(node));
            } else {
                assert_eq!(set.remove(node), plain.remove(&node));
            }
        }
        assert_eq!(set.len(), plain.len());
        assert!(set.iter().eq(plain.iter().copied()));
        assert_eq!(set.last(), plain.last().copied());
        assert!(!set.contains(NodeId::NONE));
        assert_eq!(
            codec::decode::<NodeIdSet, 65_536>(&codec::encode(&set)),
            Ok(set)
        );
    }

    #[test]
    fn five_thousand_members_take_less_than_a_kilobyte() {
        let set: NodeIdSet = (1..=5_000).map(id).collect();
        assert!(
            codec::encode(&set).len() < 1_024,
            "{} bytes",
            codec::encode(&set).len()
        );
    }

    #[test]
    fn an_empty_block_is_rejected() {
        let mut set: NodeIdSet = [id(1)].into_iter().collect();
        set.blocks.insert(9, [0; 4]);
        assert!(codec::decode::<NodeIdSet, 65_536>(&codec::encode(&set)).is_err());
    }
}
