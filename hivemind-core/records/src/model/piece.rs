//! What is large crosses a link in pieces. Each is confirmed by itself, so a cut of the link wastes only those under way.

use std::time::Duration;

use bytes::Bytes;
use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::NodeId;
use hivemind_types::wire::feature::V0_1_3;
use serde::{Deserialize, Serialize};

use super::limits::MAX_BODY_BYTES;

/// The time for which a piece should occupy its link. With less, a far link would mostly wait for confirmations.
const PIECE_TIME: Duration = Duration::from_secs(2);
/// A slower confirmation has waited for something else than the distance.
const MAX_ROUND_TRIP: Duration = Duration::from_secs(4);
/// One confirmation changes the size by at most this factor.
const MAX_FACTOR: u64 = 4;

/// Whether a node fetches its copies of a region's tables in pieces, because they cross the link of its ship.
pub fn reads_in_pieces(node: NodeId, region: &str, state: &ClusterState) -> bool {
    state.is_aboard(node) && state.has_feature(V0_1_3) && state.local_region(region, node).is_none()
}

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
    pub const MAX_BYTES: u64 = MAX_BODY_BYTES as u64;
    /// Only the last piece may be smaller.
    pub const MIN_BYTES: u64 = 1 << 10;
    /// The size for a link whose speed is unknown. It takes a second at 128 kbit/s.
    pub const DEFAULT_BYTES: u64 = 16 << 10;

    /// Up to `max` bytes from an offset on.
    pub fn of(whole: &Bytes, offset: u64, max: u64) -> Self {
        let size = whole.len() as u64;
        let offset = offset.min(size);
        let end = size.min(offset + max.min(Piece::MAX_BYTES));
        Piece { size, offset, bytes: whole.slice(offset as usize..end as usize) }
    }

    /// The offset of the next piece.
    pub fn end(&self) -> u64 {
        self.offset.saturating_add(self.bytes.len() as u64)
    }

    /// Whether it keeps the limits of a piece, and the whole has at most `max_size` bytes.
    pub fn is_valid(&self, max_size: u64) -> bool {
        let length = self.bytes.len() as u64;
        let may_be_short = length == 0 || self.end() == self.size;
        self.size <= max_size && self.end() <= self.size && length <= Piece::MAX_BYTES && (length >= Piece::MIN_BYTES || may_be_short)
    }
}

/// Fits the size of pieces to a link. It measures time, so transfers that share a link get smaller pieces.
#[derive(Clone, Copy, Debug)]
pub struct PieceSize {
    bytes: u64,
    /// The time of the quickest confirmation.
    round_trip: Duration,
    /// Whether the last piece has failed. Repetitions can pile up while the link is down, so they must be cheap.
    has_failed: bool,
}

impl Default for PieceSize {
    fn default() -> Self {
        PieceSize { bytes: Piece::DEFAULT_BYTES, round_trip: MAX_ROUND_TRIP, has_failed: false }
    }
}

impl PieceSize {
    /// The maximum size of the next piece.
    pub fn bytes(&self) -> u64 {
        if self.has_failed { Piece::MIN_BYTES } else { self.bytes }
    }

    /// A piece of this size has crossed in this time, including its confirmation.
    pub fn confirmed(&mut self, bytes: u64, took: Duration) {
        self.round_trip = self.round_trip.min(took);
        // That piece may have waited for the link to return.
        if std::mem::take(&mut self.has_failed) {
            return;
        }
        let wanted = PIECE_TIME + self.round_trip;
        let scaled = |bytes: u64| bytes * wanted.as_millis() as u64 / (took.as_millis() as u64).max(1);
        let next = if took > wanted {
            scaled(self.bytes).max(self.bytes / MAX_FACTOR)
        } else {
            // A short piece says little about a larger one.
            scaled(bytes).min(bytes * MAX_FACTOR).max(self.bytes)
        };
        self.bytes = next.clamp(Piece::MIN_BYTES, Piece::MAX_BYTES);
    }

    /// A piece got no confirmation. The link may return with another speed.
    pub fn failed(&mut self) {
        if !self.has_failed {
            self.bytes = (self.bytes / 2).clamp(Piece::MIN_BYTES, Piece::DEFAULT_BYTES);
        }
        self.has_failed = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pieces_follow_the_speed_of_their_link_and_are_small_while_it_is_down() {
        let mut size = PieceSize::default();
        for (bytes_per_ms, expected) in [(10_000, Piece::MAX_BYTES..Piece::MAX_BYTES + 1), (1, 1_800..2_200), (16, 30_000..34_000)] {
            for _ in 0..10 {
                size.confirmed(size.bytes(), Duration::from_millis(600 + size.bytes() / bytes_per_ms));
            }
            assert!(expected.contains(&size.bytes()), "{size:?}");
        }

        let before = size.bytes();
        for _ in 0..5 {
            size.failed();
            assert_eq!(size.bytes(), Piece::MIN_BYTES);
        }
        size.confirmed(Piece::MIN_BYTES, Duration::from_secs(7));
        assert_eq!(size.bytes(), before / 2);
    }
}
