//! Short names for contents.

use hivemind_types::keys::hash;

/// The first 8 bytes of the SHA-256 hash, in hexadecimal.
pub(crate) fn short_hash(bytes: &[u8]) -> String {
    format!("{:016x}", hash(&[bytes]).prefix())
}
