//! Signatures and hashes. The driver supplies the signature scheme: Ed25519 on real nodes, a cheap
//! one in simulations.

use std::fmt;

use ring::digest::{Context, SHA256};
use serde::{Deserialize, Serialize};

use crate::ids::{Digest256, PublicKey};

/// A signature in the machine's scheme.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Signature(pub [u8; 64]);

impl Serialize for Signature {
    fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let (low, high) = self.0.split_at(32);
        (
            <[u8; 32]>::try_from(low).expect("half of 64"),
            <[u8; 32]>::try_from(high).expect("half of 64"),
        )
            .serialize(to)
    }
}

impl<'de> Deserialize<'de> for Signature {
    fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let (low, high) = <([u8; 32], [u8; 32])>::deserialize(from)?;
        let mut whole = [0; 64];
        whole[..32].copy_from_slice(&low);
        whole[32..].copy_from_slice(&high);
        Ok(Signature(whole))
    }
}

impl fmt::Debug for Signature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "sig{:02x}{:02x}", self.0[0], self.0[1])
    }
}

/// What a signature is for. The purpose is hashed before the content, so that a signature for one
/// purpose is never valid for another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// A checkpoint of the event chain, signed by a voter.
    Checkpoint,
    /// A host's config.
    Config,
    /// A request to join.
    Join,
    /// A node's own addresses.
    Addresses,
    /// An enrollment, signed with the keys of the join token and of the node.
    Enrollment,
    /// The start of a new generation, signed with the recovery key.
    Recovery,
    /// A run, signed with the signing key of its sender.
    Run,
    /// A step of a run, signed by a voter.
    RunStep,
    /// A report about a run, signed by its target.
    RunReport,
}

impl Purpose {
    fn label(self) -> &'static [u8] {
        match self {
            Purpose::Checkpoint => b"hivemind checkpoint 1\0",
            Purpose::Config => b"hivemind config 1\0",
            Purpose::Join => b"hivemind join 1\0",
            Purpose::Addresses => b"hivemind addresses 1\0",
            Purpose::Enrollment => b"hivemind enrollment 1\0",
            Purpose::Recovery => b"hivemind recovery 1\0",
            Purpose::Run => b"hivemind run 1\0",
            Purpose::RunStep => b"hivemind run step 1\0",
            Purpose::RunReport => b"hivemind run report 1\0",
        }
    }

    /// The digest that is signed for `content`.
    pub fn digest(self, content: &[u8]) -> Digest256 {
        hash(&[self.label(), content])
    }
}

/// A node's key pair, and the verification of other nodes' signatures.
pub trait Keys: Send + Sync + 'static {
    /// The node's public key.
    fn public(&self) -> PublicKey;

    /// Signs a digest with the node's private key.
    fn sign(&self, digest: &Digest256) -> Signature;

    /// Whether `signature` was made for `digest` with the private key of `key`.
    fn verify(&self, key: &PublicKey, digest: &Digest256, signature: &Signature) -> bool;
}

/// Computes SHA-256 over data that arrives in pieces.
#[derive(Clone)]
pub struct Hasher(Context);

impl Default for Hasher {
    fn default() -> Self {
        Hasher(Context::new(&SHA256))
    }
}

impl fmt::Debug for Hasher {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Hasher").finish_non_exhaustive()
    }
}

impl Hasher {
    /// Adds the next piece.
    pub fn update(&mut self, piece: &[u8]) {
        self.0.update(piece);
    }

    /// The hash of all pieces.
    pub fn digest(self) -> Digest256 {
        let digest = self.0.finish();
        Digest256(digest.as_ref().try_into().expect("SHA-256 has 32 bytes"))
    }
}

/// The SHA-256 hash of the concatenated `parts`.
pub fn hash(parts: &[&[u8]]) -> Digest256 {
    let mut hasher = Hasher::default();
    for part in parts {
        hasher.update(part);
    }
    hasher.digest()
}
