//! The *parity* of a file restores its damaged blocks. It costs much less than a second copy: 64
//! KiB, and a thousandth of the file.
//!
//! The blocks take turns in 16 *columns*. The parity has the XOR of each column, and a checksum of
//! each block. The checksums show which blocks are wrong, and each column restores one. That covers
//! any single block, and any 16 adjacent ones.

use std::io;

use bytes::Bytes;
use hivemind_core::wire::codec;
use serde::{Deserialize, Serialize};

/// The unit in which a disk loses or misplaces data, in bytes.
pub(crate) const BLOCK: usize = 4096;
const COLUMNS: usize = 16;
const VERSION: u8 = 1;
/// Enough for a file of 60 GiB.
const MAX_BYTES: usize = 64 << 20;

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Parity {
    file_bytes: usize,
    checksums: Vec<[u8; 4]>,
    /// One block for each column. For a file of up to 16 blocks, this is a copy.
    columns: Bytes,
}

impl Parity {
    /// The parity of a file that consists of a short `head` and a `body`.
    pub(crate) fn of(head: &[u8], body: &[u8]) -> Self {
        assert!(head.len() <= BLOCK, "the head fits into the first block");
        let file_bytes = head.len() + body.len();
        let (beginning, rest) = body.split_at(body.len().min(BLOCK - head.len()));
        let first = [head, beginning].concat();
        let mut columns = vec![0; file_bytes.min(COLUMNS * BLOCK)];
        let mut checksums = Vec::new();
        for (number, block) in first.chunks(BLOCK).chain(rest.chunks(BLOCK)).enumerate() {
            xor_into(column_of(&mut columns, number, block.len()), block);
            checksums.push(checksum(block));
        }
        Parity {
            file_bytes,
            checksums,
            columns: columns.into(),
        }
    }

    /// About the encoded size of the parity of a file.
    pub(crate) fn size_for(file_bytes: usize) -> usize {
        file_bytes.min(COLUMNS * BLOCK) + file_bytes.div_ceil(BLOCK) * 4
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut bytes = codec::encode(&(VERSION, self));
        bytes.extend(checksum(&bytes));
        bytes
    }

    /// `None` if the parity itself is damaged, or of another version.
    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let (content, stored) = bytes.split_last_chunk::<4>()?;
        if checksum(content) != *stored {
            return None;
        }
        let (version, parity) = codec::decode::<(u8, Parity), MAX_BYTES>(content).ok()?;
        let has_all_blocks = parity.checksums.len() == parity.file_bytes.div_ceil(BLOCK);
        let has_all_columns = parity.columns.len() == parity.file_bytes.min(COLUMNS * BLOCK);
        (version == VERSION && has_all_blocks && has_all_columns).then_some(parity)
    }

    /// Whether it belongs to a file with this first block.
    pub(crate) fn begins_with(&self, block: &[u8]) -> bool {
        self.checksums.first() == Some(&checksum(block))
    }

    /// The content that the file should have. `read_at` fills a buffer from an offset. `None` if a
    /// column has two bad blocks.
    pub(crate) fn restore(
        &self,
        read_at: impl Fn(&mut [u8], u64) -> io::Result<()>,
    ) -> Option<Vec<u8>> {
        let mut content = vec![0; self.file_bytes];
        let mut columns = self.columns.to_vec();
        let mut bad_blocks: Vec<(usize, &mut [u8])> = Vec::new();
        for (number, block) in content.chunks_mut(BLOCK).enumerate() {
            if read_at(block, (number * BLOCK) as u64).is_ok()
                && checksum(block) == self.checksums[number]
            {
                xor_into(column_of(&mut columns, number, block.len()), block);
            } else if bad_blocks
                .iter()
                .any(|(other, _)| other % COLUMNS == number % COLUMNS)
            {
                return None;
            } else {
                bad_blocks.push((number, block));
            }
        }
        // Without all its good blocks, a column is equal to its bad one.
        for (number, block) in bad_blocks {
            let restored = column_of(&mut columns, number, block.len());
            block.copy_from_slice(restored);
        }
        Some(content)
    }
}

/// The first `length` bytes of the column of a block.
fn column_of(columns: &mut [u8], block: usize, length: usize) -> &mut [u8] {
    let start = (block % COLUMNS) * BLOCK;
    &mut columns[start..start + length]
}

fn checksum(bytes: &[u8]) -> [u8; 4] {
    crc32fast::hash(bytes).to_le_bytes()
}

/// Works on words, because single bytes would take seconds for a large state in a debug build.
fn xor_into(target: &mut [u8], source: &[u8]) {
    assert_eq!(target.len(), source.len());
    let (target_words, target_rest) = target.as_chunks_mut::<16>();
    let (source_words, source_rest) = source.as_chunks::<16>();
    for (word, other) in target_words.iter_mut().zip(source_words) {
        *word = (u128::from_ne_bytes(*word) ^ u128::from_ne_bytes(*other)).to_ne_bytes();
    }
    for (byte, other) in target_rest.iter_mut().zip(source_rest) {
        *byte ^= other;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft_log::scramble::scramble;

    #[test]
    fn any_16_adjacent_blocks_that_cannot_be_read_are_restored_but_not_17() {
        for size in [60, BLOCK, BLOCK + 1, COLUMNS * BLOCK, 35 * BLOCK + 7] {
            let content = scramble(1, &vec![0; size]);
            let encoded = Parity::of(&content[..50], &content[50..]).encode();
            assert!(encoded.len().abs_diff(Parity::size_for(size)) < 32);
            let parity = Parity::decode(&encoded).unwrap();
            let without = |first: usize, count: usize| {
                parity.restore(|block, offset| {
                    let start = offset as usize;
                    if (first..first + count).contains(&(start / BLOCK)) {
                        return Err(io::Error::other("a bad sector"));
                    }
                    block.copy_from_slice(&content[start..start + block.len()]);
                    Ok(())
                })
            };
            for first in 0..size.div_ceil(BLOCK) {
                assert!(
                    without(first, COLUMNS).unwrap() == content,
                    "block {first} of {size} bytes"
                );
            }
            assert_eq!(without(0, COLUMNS + 1).is_some(), size <= COLUMNS * BLOCK);
        }
    }

    #[test]
    fn the_encoding_of_parities_is_as_released() {
        hivemind_types::testing::Format::new("parity", VERSION)
            .with::<Parity>("Parity")
            .with_bytes("file", Parity::of(b"head", b"body").encode())
            .assert_unchanged();
    }
}
