//! The config that a host publishes: its sections, version and signature.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::codec;
use crate::ids::{Digest256, NodeId, PublicKey, SectionKind, Seq};
use crate::keys::{self, Keys, Purpose, Signature};

/// The maximum number of sections in a config.
pub(crate) const MAX_SECTIONS: usize = 32;
/// The section with what clients have announced on a host while its site was partitioned. The node
/// publishes it, and no role declares it.
pub const ANNOUNCED_SECTION: &str = "hivemind-announced";
/// The maximum total size of all sections in a config, in bytes.
pub const CONFIG_LIMIT: usize = 256 << 10;

/// A part of a host's config. The cluster does not interpret it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Section {
    /// The kind of the section. A config has at most one section of each kind.
    pub kind: SectionKind,
    /// The content, at most [`codec::SECTION_LIMIT`] bytes.
    pub body: Bytes,
}

/// The config that a host publishes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostConfig {
    /// The host's node id when it published the config.
    pub node: NodeId,
    /// The sequence number. Each new config of a host has a higher one.
    pub seq: Seq,
    /// The sections, ordered by kind.
    pub sections: Vec<Section>,
}

impl HostConfig {
    /// The version of this config.
    pub fn version(&self) -> ConfigVersion {
        ConfigVersion {
            node: self.node,
            seq: self.seq,
            hash: self.content_hash(),
        }
    }

    /// Whether the sections are ordered, unique and within their limits.
    pub fn is_within_limits(&self) -> bool {
        let ordered = self
            .sections
            .windows(2)
            .all(|pair| pair[0].kind < pair[1].kind);
        let small = self
            .sections
            .iter()
            .all(|section| section.body.len() <= codec::SECTION_LIMIT);
        let total: usize = self.sections.iter().map(|section| section.body.len()).sum();
        ordered && small && total <= CONFIG_LIMIT && self.sections.len() <= MAX_SECTIONS
    }

    /// The section of this kind, if there is one.
    pub fn section(&self, kind: &SectionKind) -> Option<&Section> {
        self.sections.iter().find(|section| &section.kind == kind)
    }

    /// The hash of the whole config.
    pub fn content_hash(&self) -> Digest256 {
        keys::hash(&[b"hivemind content 1\0", &codec::encode(self)])
    }
}

/// A config with the host's signature.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedConfig {
    /// The signed config.
    pub config: HostConfig,
    /// The signature by the host's key.
    pub signature: Signature,
}

impl SignedConfig {
    /// Signs a config with the host's key.
    pub fn new(config: HostConfig, keys: &dyn Keys) -> Self {
        let signature = keys.sign(&Self::digest(&config));
        SignedConfig { config, signature }
    }

    fn digest(config: &HostConfig) -> Digest256 {
        Purpose::Config.digest(&config.content_hash().0)
    }

    /// Whether the signature is valid for this public key.
    pub fn is_signed_by(&self, key: &PublicKey, keys: &dyn Keys) -> bool {
        keys.verify(key, &Self::digest(&self.config), &self.signature)
    }
}

/// A config that a subscriber or neighbor stores. If the host joined again and has not published
/// since, the config contains the host's former node id.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldConfig {
    /// The host's current node id.
    pub member: NodeId,
    /// The config with its signature.
    pub config: SignedConfig,
}

/// The version of a config. The greatest version is in force. A host's later membership outranks an
/// earlier one, since node ids grow with each join. If two configs have the same seq, the larger
/// hash wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ConfigVersion {
    /// The host's node id when it published the config.
    pub node: NodeId,
    /// The sequence number.
    pub seq: Seq,
    /// The hash of the content: [`HostConfig::content_hash`].
    pub hash: Digest256,
}

/// A [`ConfigVersion`] in a compact form for long lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CompactConfigVersion {
    /// The host's current node id.
    pub member: NodeId,
    /// The node id under which the host published the config, if it was an earlier one.
    pub former: Option<NodeId>,
    /// The sequence number.
    pub seq: Seq,
    /// The first 64 bits of the content hash. They suffice to order almost all configs with the
    /// same seq.
    pub hash: u64,
}

impl CompactConfigVersion {
    /// The compact form of a version that is in force for `member`.
    pub fn of(member: NodeId, version: &ConfigVersion) -> Self {
        let former = (version.node != member).then_some(version.node);
        CompactConfigVersion {
            member,
            former,
            seq: version.seq,
            hash: version.hash.prefix(),
        }
    }

    /// A key that orders the versions of one member. The greatest is in force.
    pub fn order(&self) -> (NodeId, Seq, u64) {
        (self.former.unwrap_or(self.member), self.seq, self.hash)
    }
}

/// The leaf hashes of one bucket in the hash tree over all configs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeafHashes {
    /// The number of the bucket.
    pub bucket: u8,
    /// One hash for each leaf. Their number is a power of two, at most 256.
    pub hashes: Vec<u32>,
}

/// Some leaves of one bucket.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeafSelection {
    /// The number of the bucket.
    pub bucket: u8,
    /// The binary logarithm of the number of leaves in the bucket, at most 8.
    pub width_log2: u8,
    /// The numbers of the selected leaves.
    pub at: Vec<u8>,
}
