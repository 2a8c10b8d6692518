//! A hash tree (Merkle tree) over the names of the targets of a run.
//!
//! The sender signs the root. A target gets only the hashes on the path from its own name to the
//! root, and not 10,000 names.

use serde::{Deserialize, Serialize};

use crate::ids::{Digest256, NodeName};
use crate::keys::hash;

/// The hashes of all names, and of all pairs above them.
#[derive(Clone, Debug)]
pub struct TargetTree {
    /// The sorted names.
    names: Vec<NodeName>,
    /// The leaves first, the root last. A hash without a partner moves up unchanged.
    levels: Vec<Vec<Digest256>>,
}

/// Proves that a name is in a tree: the partner of each hash on the way to the root.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TargetProof(Vec<Digest256>);

/// Leaves and pairs have different prefixes, so a pair never passes for a name.
fn leaf(name: &NodeName) -> Digest256 {
    hash(&[&[0], name.as_str().as_bytes()])
}

/// The smaller hash comes first, so a proof needs no directions.
fn pair(one: &Digest256, other: &Digest256) -> Digest256 {
    hash(&[&[1], &one.0.min(other.0), &one.0.max(other.0)])
}

impl TargetTree {
    /// The tree of these names. Their order does not matter.
    pub fn new(names: impl IntoIterator<Item = NodeName>) -> Self {
        let mut names: Vec<NodeName> = names.into_iter().collect();
        names.sort_unstable();
        names.dedup();
        let mut levels: Vec<Vec<Digest256>> = vec![names.iter().map(leaf).collect()];
        while let Some(level) = levels.last().filter(|level| level.len() > 1) {
            levels.push(
                level
                    .chunks(2)
                    .map(|two| two.get(1).map_or(two[0], |other| pair(&two[0], other)))
                    .collect(),
            );
        }
        TargetTree { names, levels }
    }

    /// The hash that stands for all names.
    pub fn root(&self) -> Digest256 {
        self.levels
            .last()
            .and_then(|level| level.first())
            .copied()
            .unwrap_or_default()
    }

    /// The proof for a name. `None` if it is not in the tree.
    pub fn proof(&self, name: &NodeName) -> Option<TargetProof> {
        let position = self.names.binary_search(name).ok()?;
        Some(TargetProof(
            self.levels
                .iter()
                .enumerate()
                .filter_map(|(height, level)| level.get((position >> height) ^ 1))
                .copied()
                .collect(),
        ))
    }
}

impl TargetProof {
    /// Whether the tree with this root contains the name.
    pub fn proves(&self, name: &NodeName, root: &Digest256) -> bool {
        self.0
            .iter()
            .fold(leaf(name), |below, partner| pair(&below, partner))
            == *root
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proof_is_valid_only_for_its_name_and_tree() {
        let name = |number: usize| NodeName::new(&format!("host{number}")).unwrap();
        for size in 1..20 {
            let tree = TargetTree::new((0..size).map(name));
            let larger = TargetTree::new((0..=size).map(name));
            assert_eq!(
                tree.root(),
                TargetTree::new((0..size).rev().map(name)).root()
            );
            assert_eq!(tree.proof(&name(size)), None);
            for target in (0..size).map(name) {
                let proof = tree.proof(&target).unwrap();
                assert!(proof.proves(&target, &tree.root()));
                assert!(
                    !proof.proves(&name(size), &tree.root())
                        && !proof.proves(&target, &larger.root())
                );
            }
        }
    }
}
