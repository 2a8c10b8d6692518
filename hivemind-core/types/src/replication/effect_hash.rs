//! A fast hash of what a command has changed. It finds accidents, and does not resist an attacker.

use serde::Serialize;

use crate::wire::codec;

/// An odd number, so that the multiplication loses no bit.
const MULTIPLIER: u64 = 0x9E37_79B9_7F4A_7C15;

/// The hash of one effect. Each step is reversible, so a change within one word always changes the
/// result.
#[derive(Clone, Copy, Debug)]
#[must_use]
pub struct EffectHash(u64);

impl EffectHash {
    /// Raise this if the hash changes, or what is added to it. Voters do not compare the effects of
    /// different versions.
    pub const VERSION: u8 = 1;

    /// Begins with a number that tells this effect from others, such as a revision.
    #[inline]
    pub fn new(place: u64) -> Self {
        EffectHash(MULTIPLIER).number(place)
    }

    /// Adds a number.
    #[inline]
    pub fn number(self, number: u64) -> Self {
        let product = (self.0 ^ number).wrapping_mul(MULTIPLIER);
        EffectHash(product ^ (product >> 32))
    }

    /// Adds bytes and their length.
    #[inline]
    pub fn bytes(self, bytes: &[u8]) -> Self {
        /// From this length on, the processor computes a CRC faster.
        const LONG: usize = 128;

        let mut hash = self.number(bytes.len() as u64);
        if bytes.len() >= LONG {
            return hash.number(crc32fast::hash(bytes).into());
        }
        let (words, rest) = bytes.as_chunks::<8>();
        for word in words {
            hash = hash.number(u64::from_le_bytes(*word));
        }
        hash.number(
            rest.iter()
                .fold(0, |word, byte| (word << 8) | u64::from(*byte)),
        )
    }

    /// Adds the encoding of a value. That allocates, so it is not for each record.
    pub fn value(self, value: &impl Serialize) -> Self {
        self.bytes(&codec::encode(value))
    }

    /// The hash of all that was added.
    #[inline]
    pub fn finish(self) -> u64 {
        self.0
    }

    /// Adds the hash to a wrapping sum. The difference of two such sums covers the effects between
    /// them.
    #[inline]
    pub fn add_to(self, sum: &mut u64) {
        *sum = sum.wrapping_add(self.0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_bit_and_the_length_change_the_hash() {
        let hash = |bytes: &[u8]| EffectHash::new(1).bytes(bytes).0;
        for length in [1, 8, 13, 128] {
            let zeros = vec![0; length];
            assert_ne!(hash(&zeros), hash(&zeros[1..]));
            for bit in 0..length * 8 {
                let mut changed = zeros.clone();
                changed[bit / 8] = 1 << (bit % 8);
                assert_ne!(hash(&zeros), hash(&changed));
            }
        }
    }
}
