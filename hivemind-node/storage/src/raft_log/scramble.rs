//! Scrambles log entries, so that written data never contains long runs of zeros.
//!
//! [`super::repair`] can then distinguish data that never reached the disk, which reads as
//! zeros, from written data. This is not encryption.

/// Scrambles or unscrambles the bytes of the entry at `index`. Applying it twice returns the
/// original bytes.
pub(crate) fn scramble(index: u64, bytes: &[u8]) -> Vec<u8> {
    let mut state = index ^ 0x6869_7665_6d69_6e64;
    let mut out = bytes.to_vec();
    let (words, rest) = out.as_chunks_mut();
    for word in words {
        *word = (u64::from_le_bytes(*word) ^ split_mix(&mut state)).to_le_bytes();
    }
    for (byte, key) in rest.iter_mut().zip(split_mix(&mut state).to_le_bytes()) {
        *byte ^= key;
    }
    out
}

/// SplitMix64 (Steele, Lea and Flood, "Fast splittable pseudorandom number generators", 2014).
fn split_mix(state: &mut u64) -> u64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mut mixed = *state;
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}
