//! The key with which an operator signs runs. It stays on the operator's machine: no node ever gets
//! it.

use std::fmt;
use std::str::FromStr;

use data_encoding::HEXLOWER;
use hivemind_base::text_file;
use hivemind_core::ids::{ClusterId, NodeName};
use hivemind_core::keys::Keys as _;
use hivemind_core::time::Timestamp;
use hivemind_core::wire::run::{RunRequest, RunSpec, SignedRun};
use hivemind_core::wire::target_tree::TargetTree;
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_pki::random_bytes;
use thiserror::Error;

/// The start of the text. The public key has none, so a secret key cannot be mistaken for it.
const PREFIX: &str = "hivemind-signing-key-";

/// A secret Ed25519 key. Parse the content of the file that `hivemind signing-key` creates, or
/// generate one.
pub struct SigningKey([u8; 32]);

/// A text is not a [`SigningKey`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("this is not a signing key; `hivemind signing-key` creates one")]
pub struct SigningKeyError;

impl SigningKey {
    /// A new random key.
    pub fn generate() -> Self {
        SigningKey(random_bytes())
    }

    /// The public key, as [`AllowRule`](hivemind_core::runs::AllowRule) needs it.
    pub fn public(&self) -> String {
        Ed25519Keys::from_seed(&self.0).public().to_string()
    }

    /// The text to store. Whoever reads it can run commands on all hosts that allow this key.
    pub fn to_secret_text(&self) -> String {
        format!("{PREFIX}{}", HEXLOWER.encode(&self.0))
    }

    /// Signs a command for these hosts, together with a random number and the time.
    pub fn sign(
        &self,
        spec: RunSpec,
        targets: &[NodeName],
        cluster: ClusterId,
        now: Timestamp,
    ) -> SignedRun {
        let nonce = u128::from_le_bytes(random_bytes());
        let targets = TargetTree::new(targets.iter().cloned()).root();
        RunRequest {
            cluster,
            nonce,
            created: now,
            targets,
            spec,
        }
        .sign(&Ed25519Keys::from_seed(&self.0))
    }
}

impl FromStr for SigningKey {
    type Err = SigningKeyError;

    fn from_str(text: &str) -> Result<Self, SigningKeyError> {
        let bytes = text_file::trimmed(text)
            .strip_prefix(PREFIX)
            .and_then(|hex| HEXLOWER.decode(hex.as_bytes()).ok());
        bytes
            .and_then(|bytes| bytes.try_into().ok())
            .map(SigningKey)
            .ok_or(SigningKeyError)
    }
}

impl fmt::Debug for SigningKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SigningKey({})", self.public())
    }
}
