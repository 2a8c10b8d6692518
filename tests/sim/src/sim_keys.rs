//! Node keys for simulations: fast, deterministic, and **not secure**.
//!
//! The seed of the world is enough to compute every signature. Verification takes nanoseconds, and
//! still rejects a signature by another key.

use hivemind_core::ids::{Digest256, PublicKey};
use hivemind_core::keys::{Keys, Signature};
use hivemind_core::rng::split_mix;

/// The key pair of one simulated node. It can verify the signatures of all keys of the same world.
#[derive(Clone, Debug)]
pub struct SimKeys {
    world_seed: u64,
    public: PublicKey,
}

impl SimKeys {
    /// Creates key number `number` of the world with seed `world_seed`.
    pub fn new(world_seed: u64, number: u64) -> Self {
        let mut state = world_seed ^ number.wrapping_mul(0xA24B_AED4_963E_E407);
        let mut public = [0; 32];
        for part in public.chunks_exact_mut(8) {
            part.copy_from_slice(&split_mix(&mut state).to_le_bytes());
        }
        SimKeys {
            world_seed,
            public: PublicKey(public),
        }
    }

    fn signature(&self, key: &PublicKey, digest: &Digest256) -> Signature {
        let mut state = self.world_seed;
        for word in key.0.chunks_exact(8).chain(digest.0.chunks_exact(8)) {
            state ^= u64::from_le_bytes(word.try_into().expect("a chunk of eight bytes"));
            state = split_mix(&mut state);
        }
        let mut signature = [0; 64];
        for part in signature.chunks_exact_mut(8) {
            part.copy_from_slice(&split_mix(&mut state).to_le_bytes());
        }
        Signature(signature)
    }
}

impl Keys for SimKeys {
    fn public(&self) -> PublicKey {
        self.public
    }

    fn sign(&self, digest: &Digest256) -> Signature {
        self.signature(&self.public, digest)
    }

    fn verify(&self, key: &PublicKey, digest: &Digest256, signature: &Signature) -> bool {
        self.signature(key, digest) == *signature
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_signature_is_valid_for_one_key_and_one_digest() {
        let alice = SimKeys::new(7, 1);
        let bob = SimKeys::new(7, 2);
        let one = Digest256([1; 32]);
        let two = Digest256([2; 32]);
        let signature = alice.sign(&one);
        assert!(bob.verify(&alice.public(), &one, &signature));
        assert!(!bob.verify(&alice.public(), &two, &signature));
        assert!(!bob.verify(&bob.public(), &one, &signature));
        assert_ne!(alice.public(), bob.public());
        assert_ne!(SimKeys::new(8, 1).public(), alice.public());
    }
}
