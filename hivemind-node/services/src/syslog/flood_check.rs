//! Notices a domain that writes so much that the stream soon removes the events of other hosts.

use std::time::Duration;

use tokio::time::Instant;

/// A domain floods the stream if it writes more than this within [`PERIOD`]: half of the stream's
/// default size.
pub(super) const FLOOD_BYTES: usize = 32 << 20;
const PERIOD: Duration = Duration::from_hours(1);

/// Counts the bytes that one domain writes.
#[derive(Debug, Default)]
pub(super) struct FloodCheck {
    /// When the count began, and the bytes since then.
    counted: Option<(Instant, usize)>,
    /// When the count was last too high.
    exceeded_at: Option<Instant>,
}

impl FloodCheck {
    pub(super) fn add(&mut self, bytes: usize) {
        let now = Instant::now();
        let (since, before) = self
            .counted
            .filter(|(since, _)| now - *since < PERIOD)
            .unwrap_or((now, 0));
        self.counted = Some((since, before + bytes));
        if before + bytes > FLOOD_BYTES {
            self.counted = None;
            self.exceeded_at = Some(now);
        }
    }

    /// If the domain floods the stream: when that ends, unless it goes on.
    pub(super) fn flood_until(&self) -> Option<Instant> {
        self.exceeded_at
            .map(|at| at + PERIOD)
            .filter(|until| *until > Instant::now())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_many_bytes_within_an_hour_are_a_flood() {
        let mut check = FloodCheck::default();
        for _ in 0..10 {
            check.add(FLOOD_BYTES / 3);
            assert_eq!(check.flood_until(), None);
            tokio::time::advance(PERIOD / 2).await;
        }
        check.add(FLOOD_BYTES);
        check.add(1);
        assert_eq!(check.flood_until(), Some(Instant::now() + PERIOD));
        tokio::time::advance(PERIOD).await;
        assert_eq!(check.flood_until(), None);
    }
}
