//! Tells the random loss of a radio link or a long path from congestion, in the manner of TCP Veno
//! (Fu and Liew, 2003).
//!
//! CUBIC shrinks its window after each loss. At 2 % loss and 600 ms, it then sends about 100
//! kbit/s, however fast the link is.

use std::time::Duration;

/// Each loss counts if the window is larger, in bytes. This limits the advantage over other
/// traffic.
const MAX_WINDOW: u64 = 128 << 10;
/// At most one byte in this many counts as lost at random. A full link without a queue loses more.
const BYTES_PER_LOST_BYTE: u64 = 20;
/// The largest burst that counts as random, in bytes: four packets.
const MAX_BURST: u64 = 6_000;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct RandomLoss {
    /// The excused bytes that acknowledgements have not made up for yet.
    excused: u64,
    /// Whether packets wait on their way.
    has_queue: bool,
}

impl RandomLoss {
    pub(super) fn on_ack(&mut self, bytes: u64, round_trip: Duration, min_round_trip: Duration) {
        self.excused = self.excused.saturating_sub(bytes / BYTES_PER_LOST_BYTE);
        self.has_queue = round_trip > min_round_trip * 5 / 4;
    }

    /// Returns whether the window may stay as it is. Without lost bytes, a router has reported
    /// congestion (ECN).
    pub(super) fn excuse(&mut self, lost_bytes: u64, window: u64) -> bool {
        let is_random = lost_bytes > 0
            && !self.has_queue
            && window <= MAX_WINDOW
            && self.excused + lost_bytes <= MAX_BURST;
        if is_random {
            self.excused += lost_bytes;
        }
        is_random
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_rare_loss_without_a_queue_is_excused() {
        let base = Duration::from_millis(600);
        let mut loss = RandomLoss::default();
        assert!(!loss.excuse(0, MAX_WINDOW));
        assert!(!loss.excuse(1_200, MAX_WINDOW + 1));
        assert!(loss.excuse(MAX_BURST, MAX_WINDOW));
        assert!(!loss.excuse(1_200, MAX_WINDOW), "too much was lost");
        loss.on_ack(60_000, base * 2, base);
        assert!(!loss.excuse(1_200, MAX_WINDOW), "packets wait");
        loss.on_ack(1_200, base, base);
        assert!(loss.excuse(1_200, MAX_WINDOW));
    }
}
