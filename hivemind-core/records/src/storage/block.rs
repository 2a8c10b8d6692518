//! A block: sorted entries that are read at once. All numbers are little-endian.
//!
//! ```text
//! block:  entry ...   the end of each entry (u32) ...   the number of entries (u32)
//! entry:  length of the key (u16)   length of the value (u16)   key   value   body
//! body:   nothing  |  0  bytes  |  1  place
//! place:  offset in the file (u64)   length (u32)
//! ```
//!
//! In a file, a [trailer](super::binding) with a CRC-32 follows each place.

use super::{File, FileError};
use bytes::Bytes;
use serde::{Deserialize, Serialize};

const HERE: u8 = 0;
const ELSEWHERE: u8 = 1;
pub(super) const CHECKSUM_BYTES: usize = 4;

/// Where a block or a large body is in its file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Place {
    pub(super) offset: u64,
    pub(super) length: u32,
}

impl Place {
    pub(super) fn encode(self) -> [u8; 12] {
        let mut bytes = [0; 12];
        bytes[..8].copy_from_slice(&self.offset.to_le_bytes());
        bytes[8..].copy_from_slice(&self.length.to_le_bytes());
        bytes
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let (offset, rest) = bytes.split_first_chunk()?;
        Some(Place {
            offset: u64::from_le_bytes(*offset),
            length: u32::from_le_bytes(*rest.first_chunk()?),
        })
    }

    pub(super) fn length(self) -> usize {
        self.length as usize
    }

    /// Reads the bytes with their trailer, and verifies the CRC-32 at its end.
    pub(super) fn read(
        self,
        file: &dyn File,
        trailer_bytes: usize,
        mode: ReadMode,
    ) -> Result<Bytes, FileError> {
        let length = self.length() + trailer_bytes;
        if self.offset.saturating_add(length as u64) > file.id().bytes {
            return Err(FileError::Damaged(file.id()));
        }
        let bytes = match mode {
            ReadMode::Cached => Some(file.read_checked(self.offset, length, is_intact)?),
            ReadMode::Once => {
                Some(file.read(self.offset, length)?).filter(|bytes| is_intact(bytes))
            }
            ReadMode::Correcting => corrected(file.read(self.offset, length)?.into()),
        };
        bytes.ok_or(FileError::Damaged(file.id()))
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ReadMode {
    Cached,
    /// For a job, which must not displace the blocks that searches need.
    Once,
    /// Corrects one wrong byte. With more damage the result can be wrong, so another check must
    /// follow.
    Correcting,
}

pub(super) fn is_intact(bytes: &[u8]) -> bool {
    bytes
        .split_last_chunk()
        .is_some_and(|(content, stored)| *stored == checksum(content))
}

/// Changes at most one byte, so that the checksum at the end fits.
///
/// A CRC is linear: the difference of the checksums is the wrong bits, shifted through the register
/// once for each later bit. This shifts them back until they are one byte.
fn corrected(mut bytes: Vec<u8>) -> Option<Bytes> {
    const POLYNOMIAL: u32 = 0xedb8_8320;
    let (content, stored) = bytes.split_last_chunk_mut::<CHECKSUM_BYTES>()?;
    let mut difference = crc32fast::hash(content) ^ u32::from_le_bytes(*stored);
    // The content is intact, and the checksum itself may have the wrong byte.
    if difference
        .to_le_bytes()
        .iter()
        .filter(|byte| **byte != 0)
        .count()
        <= 1
    {
        *stored = (u32::from_le_bytes(*stored) ^ difference).to_le_bytes();
        return Some(bytes.into());
    }
    for byte in content.iter_mut().rev() {
        for _ in 0..8 {
            difference = if difference >> 31 == 1 {
                (difference ^ POLYNOMIAL) << 1 | 1
            } else {
                difference << 1
            };
        }
        if let Ok(wrong_bits) = u8::try_from(difference) {
            *byte ^= wrong_bits;
            return Some(bytes.into());
        }
    }
    None
}

pub(super) fn checksum(bytes: &[u8]) -> [u8; CHECKSUM_BYTES] {
    crc32fast::hash(bytes).to_le_bytes()
}

/// An entry of a block.
#[derive(Clone, Copy)]
pub(super) struct Entry<'a> {
    pub(super) key: &'a [u8],
    pub(super) value: &'a [u8],
    /// Empty if the body has a place of its own.
    pub(super) body: &'a [u8],
    pub(super) place: Option<Place>,
}

impl Entry<'_> {
    /// About the space that it takes in a file.
    pub(super) fn bytes(&self) -> u64 {
        (8 + self.key.len()
            + self.value.len()
            + self.body.len()
            + self.place.map_or(0, Place::length)) as u64
    }
}

#[derive(Clone)]
pub(super) struct Block {
    pub(super) bytes: Bytes,
    /// Where the list of ends begins.
    ends: usize,
    pub(super) len: usize,
}

impl Block {
    pub(super) fn parse(bytes: Bytes) -> Option<Self> {
        let (rest, len) = bytes.split_last_chunk()?;
        let len = u32::from_le_bytes(*len) as usize;
        Some(Block {
            ends: rest.len().checked_sub(len.checked_mul(4)?)?,
            len,
            bytes,
        })
    }

    /// The length of the block with which some bytes end. `None` if they cannot end with one.
    pub(super) fn length_at_end(bytes: &[u8]) -> Option<usize> {
        let (rest, len) = bytes.split_last_chunk()?;
        let ends_bytes = (u32::from_le_bytes(*len) as usize).checked_mul(4)?;
        let (before, ends) = rest.split_at(rest.len().checked_sub(ends_bytes)?);
        let entries_bytes = u32::from_le_bytes(*ends.last_chunk()?) as usize;
        let start = before.len().checked_sub(entries_bytes)?;
        // Each entry has a key and two lengths.
        let ends = ends
            .as_chunks()
            .0
            .iter()
            .map(|end| u64::from(u32::from_le_bytes(*end)));
        let has_entries = std::iter::once(0)
            .chain(ends)
            .is_sorted_by(|end, next| end + 4 < *next);
        has_entries.then_some(bytes.len() - start)
    }

    /// The entries before the first malformed one.
    pub(super) fn entries(&self) -> impl Iterator<Item = Entry<'_>> {
        (0..self.len).map_while(|number| self.entry(number))
    }

    pub(super) fn last(&self) -> Option<Entry<'_>> {
        self.entry(self.len.checked_sub(1)?)
    }

    /// `None` if the block is malformed, or has no such entry.
    pub(super) fn entry(&self, number: usize) -> Option<Entry<'_>> {
        if number >= self.len {
            return None;
        }
        let end_of = |number: usize| {
            Some(
                u32::from_le_bytes(*self.bytes.get(self.ends + 4 * number..)?.first_chunk()?)
                    as usize,
            )
        };
        let start = number.checked_sub(1).map_or(Some(0), end_of)?;
        let end = end_of(number)?;
        let (&[key_0, key_1, value_0, value_1], rest) =
            self.bytes.get(start..end)?.split_first_chunk()?;
        let (key, rest) = rest.split_at_checked(u16::from_le_bytes([key_0, key_1]).into())?;
        let (value, rest) = rest.split_at_checked(u16::from_le_bytes([value_0, value_1]).into())?;
        let (body, place) = match rest {
            [] => (rest, None),
            [HERE, body @ ..] => (body, None),
            [ELSEWHERE, place @ ..] => (&[][..], Some(Place::decode(place)?)),
            _ => return None,
        };
        Some(Entry {
            key,
            value,
            body,
            place,
        })
    }

    /// The number of leading entries for which `is_before` is true.
    pub(super) fn partition_point(
        &self,
        is_before: impl Fn(Entry<'_>) -> Option<bool>,
    ) -> Option<usize> {
        let mut low = 0;
        let mut high = self.len;
        while low < high {
            let middle = low.midpoint(high);
            (low, high) = if is_before(self.entry(middle)?)? {
                (middle + 1, high)
            } else {
                (low, middle)
            };
        }
        Some(low)
    }
}

#[derive(Default)]
pub(super) struct BlockBuilder {
    bytes: Vec<u8>,
    ends: Vec<u32>,
    /// The key of the last entry, also after [`BlockBuilder::take`].
    pub(super) last_key: Vec<u8>,
}

impl BlockBuilder {
    pub(super) fn add(
        &mut self,
        Entry {
            key,
            value,
            body,
            place,
        }: Entry<'_>,
    ) {
        for length in [key.len(), value.len()] {
            self.bytes.extend_from_slice(
                &u16::try_from(length)
                    .expect("subjects and authors are short")
                    .to_le_bytes(),
            );
        }
        self.bytes.extend_from_slice(key);
        self.bytes.extend_from_slice(value);
        if let Some(place) = place {
            self.bytes.push(ELSEWHERE);
            self.bytes.extend_from_slice(&place.encode());
        } else if !body.is_empty() {
            self.bytes.push(HERE);
            self.bytes.extend_from_slice(body);
        }
        self.ends
            .push(u32::try_from(self.bytes.len()).expect("a region has less than 4 GiB in memory"));
        key.clone_into(&mut self.last_key);
    }

    /// The size so far. 0 without entries.
    pub(super) fn bytes(&self) -> usize {
        self.bytes.len() + 4 * self.ends.len()
    }

    /// Returns the block, and begins the next one.
    pub(super) fn take(&mut self) -> Vec<u8> {
        let len = self.ends.len() as u32;
        for number in self.ends.drain(..).chain([len]) {
            self.bytes.extend_from_slice(&number.to_le_bytes());
        }
        let next = Vec::with_capacity(self.bytes.len().min(16 << 10));
        std::mem::replace(&mut self.bytes, next)
    }
}
