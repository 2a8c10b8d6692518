//! A Bloom filter of the keys in one leaf. It rules out about 99 of 100 other keys, so that a
//! search need not read the leaf.
//!
//! The hash and the bits are part of the format of files.

const BITS_PER_KEY: usize = 10;
const PROBES: u32 = 6;

/// All that a filter needs of a key.
#[derive(Clone, Copy)]
pub(super) struct KeyHash(u64);

impl KeyHash {
    pub(super) fn of(key: &[u8]) -> Self {
        // Similar keys have related checksums.
        KeyHash(hivemind_types::rng::split_mix(
            &mut crc32fast::hash(key).into(),
        ))
    }

    /// The byte and the mask of each bit of the key, in a filter of this size (Kirsch and
    /// Mitzenmacher, "Less hashing, same performance").
    fn bits(self, bytes: usize) -> impl Iterator<Item = (usize, u8)> {
        let first = self.0 as u32;
        let step = (self.0 >> 32) as u32;
        let bits = (0..PROBES).map(move |probe| {
            (u64::from(first.wrapping_add(step.wrapping_mul(probe))) * (bytes as u64 * 8)) >> 32
        });
        bits.map(|bit| (bit as usize / 8, 1 << (bit % 8)))
    }

    /// An empty filter rules nothing out.
    pub(super) fn may_be_in(self, filter: &[u8]) -> bool {
        filter.is_empty()
            || self
                .bits(filter.len())
                .all(|(byte, mask)| filter[byte] & mask != 0)
    }
}

/// Appends the filter of these keys.
pub(super) fn write_filter(keys: &[KeyHash], bytes: &mut Vec<u8>) {
    let start = bytes.len();
    let size = (keys.len() * BITS_PER_KEY).div_ceil(8);
    bytes.resize(start + size, 0);
    keys.iter()
        .flat_map(|key| key.bits(size))
        .for_each(|(byte, mask)| bytes[start + byte] |= mask);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(number: u32) -> KeyHash {
        KeyHash::of(format!("key/{number}").as_bytes())
    }

    #[test]
    fn a_filter_has_all_its_keys_and_few_others() {
        let mut filter = Vec::new();
        assert!(key(0).may_be_in(&filter));
        write_filter(&(0..128).map(key).collect::<Vec<_>>(), &mut filter);
        assert!((0..128).all(|number| key(number).may_be_in(&filter)));
        assert!(
            (128..10_128)
                .filter(|number| key(*number).may_be_in(&filter))
                .count()
                < 200
        );
    }

    #[test]
    fn the_bits_of_a_key_never_change() {
        let mut filter = Vec::new();
        write_filter(&[0, 1, 2, 3].map(key), &mut filter);
        assert_eq!(filter, [36, 201, 191, 38, 43]);
    }
}
