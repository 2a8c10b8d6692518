//! Damages frames at random.

use hivemind_core::rng::Rng;

use super::frame_corpus::CorpusFrame;

/// Bytes with a meaning for the decoder: small numbers, sign limits, and the prefixes of bincode's
/// longer numbers.
const SPECIAL_BYTES: [u8; 10] = [0, 1, 2, 0x7f, 0x80, 0xfa, 0xfb, 0xfc, 0xfd, 0xff];

/// Damages `bytes` one to four times. May insert parts of `others`.
pub(crate) fn mutate(bytes: &mut Vec<u8>, others: &[CorpusFrame], rng: &mut Rng) {
    for _ in 0..=rng.below(4) {
        mutate_once(bytes, others, rng);
    }
}

fn mutate_once(bytes: &mut Vec<u8>, others: &[CorpusFrame], rng: &mut Rng) {
    let offset = |rng: &mut Rng, end: usize| rng.below(end as u64 + 1) as usize;
    let at = offset(rng, bytes.len());
    let end = (at + offset(rng, 12)).min(bytes.len());
    match rng.below(9) {
        0 if at < bytes.len() => bytes[at] ^= 1 << rng.below(8),
        1 if at < bytes.len() => bytes[at] = SPECIAL_BYTES[offset(rng, SPECIAL_BYTES.len() - 1)],
        2 if at < bytes.len() => {
            bytes[at] = bytes[at].wrapping_add(rng.below(5) as u8).wrapping_sub(2)
        }
        3 => bytes.truncate(at),
        4 => drop(bytes.drain(at..end)),
        5 => {
            let repeated = bytes[at..end].to_vec();
            bytes.splice(at..at, repeated);
        }
        // One of the highest 64-bit numbers, with its prefix.
        6 => {
            let number = u64::MAX - rng.below(3);
            bytes.splice(at..at, [0xfd]);
            bytes.splice(
                at + 1..(at + 1 + rng.below(2) as usize).min(bytes.len()),
                number.to_le_bytes(),
            );
        }
        7 => {
            let other = &others[rng.below(others.len() as u64) as usize].bytes;
            let from = offset(rng, other.len());
            let to = (from + offset(rng, 40)).min(other.len());
            bytes.splice(at..end, other[from..to].iter().copied());
        }
        _ => {
            let random: Vec<u8> = (0..rng.below(9)).map(|_| rng.next() as u8).collect();
            bytes.splice(at..end, random);
        }
    }
}
