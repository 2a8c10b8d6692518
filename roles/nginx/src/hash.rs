//! Short names for contents.

use sha2::{Digest as _, Sha256};

/// The first 8 bytes of the SHA-256 hash, in hexadecimal.
pub(crate) fn short_hash(bytes: &[u8]) -> String {
    let digest = Sha256::digest(bytes);
    let start: [u8; 8] = digest[..8].try_into().expect("eight bytes");
    format!("{:016x}", u64::from_be_bytes(start))
}
