//! What is large crosses a link in chunks. Each is confirmed separately, so a cut of the link
//! wastes only those under way.

use std::time::Duration;

use hivemind_types::Piece;
use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::NodeId;

use super::limits::MAX_BODY_BYTES;

// A region stores each chunk as the body of one record.
const _: () = assert!(Piece::MAX_BYTES == MAX_BODY_BYTES as u64);

/// The time for which a single chunk should occupy its link. With more, it would overflow the queue
/// of a router, and a cut would waste more.
const CHUNK_TIME: Duration = Duration::from_millis(1_200);
/// The same if the next chunk is already under way. Then the link does not idle during a
/// confirmation.
const OVERLAPPING_TIME: Duration = Duration::from_millis(500);
/// The same on a link that has confirmed chunks for [`STEADY_AFTER`].
const STEADY_TIME: Duration = Duration::from_secs(3);
const STEADY_AFTER: Duration = Duration::from_secs(60);
/// Other traffic delays small chunks just as much. So a chunk gets below this size only if it would
/// take more than [`SLOW_TIME`].
const SMALL_BYTES: u64 = 8 << 10;
const SLOW_TIME: Duration = Duration::from_secs(5);
/// A slower confirmation has waited for something else than the distance.
const MAX_ROUND_TRIP: Duration = Duration::from_secs(4);
/// One confirmation changes the size by at most this factor.
const MAX_FACTOR: u64 = 4;

/// Whether a node fetches its caches of a region's tables in chunks, because they cross the link of
/// its ship.
pub fn reads_in_chunks(node: NodeId, region: &str, state: &ClusterState) -> bool {
    state.is_aboard(node) && state.local_region(region, node).is_none()
}

/// Fits the bytes that a transfer has under way to its link. It measures time, so transfers that
/// share a link get smaller chunks.
#[derive(Clone, Copy, Debug)]
pub struct ChunkSize {
    bytes: u64,
    /// The time of the quickest confirmation.
    round_trip: Option<Duration>,
    /// The sum of the times of all chunks since the last failure.
    working_for: Duration,
    /// Whether the last chunk has failed. Retries can pile up while the link is down, so they must
    /// be cheap.
    has_failed: bool,
}

impl Default for ChunkSize {
    fn default() -> Self {
        ChunkSize {
            bytes: Piece::DEFAULT_BYTES,
            round_trip: None,
            working_for: Duration::ZERO,
            has_failed: false,
        }
    }
}

impl ChunkSize {
    /// The maximum size of the next chunk, or of all chunks that overlap.
    pub fn bytes(&self) -> u64 {
        if self.has_failed {
            Piece::MIN_BYTES
        } else {
            self.bytes
        }
    }

    /// The time of the quickest confirmation.
    pub fn round_trip(&self) -> Option<Duration> {
        self.round_trip
    }

    /// A single chunk of this size has crossed in this time, including its confirmation.
    pub fn confirmed(&mut self, bytes: u64, took: Duration) {
        self.fit(bytes, took, CHUNK_TIME, 1);
    }

    /// The same for one of several chunks under way. `bytes` includes those that were ahead of it.
    pub fn confirmed_overlapping(&mut self, bytes: u64, took: Duration) {
        self.fit(bytes, took, OVERLAPPING_TIME, 2);
    }

    fn fit(&mut self, bytes: u64, took: Duration, chunk_time: Duration, chunks: u32) {
        // That chunk may have waited for the link to return, so it can only improve a measurement.
        if std::mem::take(&mut self.has_failed) {
            self.round_trip = self.round_trip.map(|known| known.min(took));
            return;
        }
        let round_trip = self.round_trip.unwrap_or(MAX_ROUND_TRIP).min(took);
        self.round_trip = Some(round_trip);
        self.working_for += took / chunks;
        let wanted = round_trip
            + if self.working_for < STEADY_AFTER {
                chunk_time
            } else {
                STEADY_TIME
            };
        let scaled = |bytes: u64, time: Duration| {
            bytes * time.as_millis() as u64 / (took.as_millis() as u64).max(1)
        };
        let next = if took > wanted {
            scaled(self.bytes, wanted).max(self.bytes / MAX_FACTOR)
        } else {
            // A short chunk says little about a larger one. A large size fades while it is not
            // used, because the link may become slower.
            let kept = self.bytes.min(Piece::DEFAULT_BYTES).max(self.bytes / 2);
            scaled(bytes, wanted).min(bytes * MAX_FACTOR).max(kept)
        };
        let least =
            scaled(bytes, SLOW_TIME).clamp(Piece::MIN_BYTES, SMALL_BYTES * u64::from(chunks));
        self.bytes = next.clamp(least, Piece::MAX_BYTES);
    }

    /// A chunk got no confirmation. The link may return with another speed.
    pub fn failed(&mut self) {
        self.bytes = self.bytes.min(Piece::DEFAULT_BYTES);
        // The contact may have been too short for one chunk of this size.
        if !self.has_failed && self.working_for.is_zero() {
            self.bytes = Piece::MIN_BYTES.max(self.bytes / 2);
        }
        self.working_for = Duration::ZERO;
        self.has_failed = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The size after some chunks on a link with a round trip of 600 ms.
    fn settled(size: &mut ChunkSize, chunks: usize, bytes_per_ms: u64) -> u64 {
        for _ in 0..chunks {
            size.confirmed(
                size.bytes(),
                Duration::from_millis(600 + size.bytes() / bytes_per_ms),
            );
        }
        size.bytes()
    }

    #[test]
    fn pieces_follow_the_speed_of_their_link_and_grow_when_it_is_steady() {
        let mut size = ChunkSize::default();
        assert_eq!(settled(&mut size, 10, 10_000), Piece::MAX_BYTES);
        size.failed();
        assert!(
            (18_000..21_000).contains(&settled(&mut size, 10, 16)),
            "{size:?}"
        );
        assert!(
            (46_000..50_000).contains(&settled(&mut size, 40, 16)),
            "{size:?}"
        );
        assert!(
            (4_000..5_000).contains(&settled(&mut size, 10, 1)),
            "{size:?}"
        );
    }

    #[test]
    fn pieces_are_tiny_while_the_link_is_down_and_shrink_until_one_fits_in_a_contact() {
        let mut size = ChunkSize::default();
        for expected in [8 << 10, 4 << 10, 2 << 10] {
            size.failed();
            size.failed();
            assert_eq!(size.bytes(), Piece::MIN_BYTES);
            assert_eq!(settled(&mut size, 1, 16), expected);
        }
    }
}
