//! The unit in which large data crosses an unreliable link.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

/// A part of something large.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Piece {
    /// The size of the whole in bytes.
    pub size: u64,
    /// The number of bytes before this piece.
    pub offset: u64,
    /// Without any, the piece only asks how much has arrived.
    pub bytes: Bytes,
}

impl Piece {
    /// The size of the largest piece.
    pub const MAX_BYTES: u64 = 512 << 10;
    /// Only the last piece may be smaller.
    pub const MIN_BYTES: u64 = 1 << 10;
    /// The size for a link whose speed is unknown. It takes a second at 128 kbit/s.
    pub const DEFAULT_BYTES: u64 = 16 << 10;

    /// Up to `max` bytes from an offset on.
    pub fn of(whole: &Bytes, offset: u64, max: u64) -> Self {
        let size = whole.len() as u64;
        let offset = offset.min(size);
        let end = size.min(offset + max.min(Piece::MAX_BYTES));
        Piece {
            size,
            offset,
            bytes: whole.slice(offset as usize..end as usize),
        }
    }

    /// The offset of the next piece.
    pub fn end(&self) -> u64 {
        self.offset.saturating_add(self.bytes.len() as u64)
    }

    /// Whether it keeps the limits of a piece, and the whole has at most `max_size` bytes.
    pub fn is_valid(&self, max_size: u64) -> bool {
        let length = self.bytes.len() as u64;
        let may_be_short = length == 0 || self.end() == self.size;
        self.size <= max_size
            && self.end() <= self.size
            && length <= Piece::MAX_BYTES
            && (length >= Piece::MIN_BYTES || may_be_short)
    }
}
