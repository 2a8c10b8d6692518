//! Notices a gap in a stream that the peer does not fill.
//!
//! If a virtual machine is reverted with its memory, its node forgets data that it has
//! acknowledged. QUIC never sends that again, and holds back all later data of the stream. Datagrams
//! still arrive, so the connection looks healthy. Only a new one cures it.

use std::time::Duration;

use tokio::time::Instant;

/// The streams are checked at most this often.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// A gap needs this many checks with unreadable data. A single one may see a duplicate, or data
/// that the reader is about to get.
const MIN_CHECKS: u32 = 3;

/// Two counters of a connection's incoming streams.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct StreamCounts {
    /// The STREAM frames that QUIC has received, in any order.
    pub(super) arrivals: u64,
    /// Rises with each read. `None` while a reader waits for space in the inbox.
    pub(super) reads: Option<u64>,
}

#[derive(Debug)]
struct Gap {
    since: Instant,
    /// The number of checks that have found further data behind it.
    checks: u32,
}

/// Compares the data that arrives with the data that can be read.
#[derive(Debug)]
pub(super) struct GapCheck {
    checked_at: Instant,
    last: StreamCounts,
    gap: Option<Gap>,
}

impl GapCheck {
    pub(super) fn new() -> Self {
        GapCheck {
            checked_at: Instant::now(),
            last: StreamCounts::default(),
            gap: None,
        }
    }

    /// Call this before each frame is sent. Returns whether data has kept arriving for `timeout`,
    /// and none could be read.
    pub(super) fn has_lasting_gap(
        &mut self,
        counts: impl FnOnce() -> StreamCounts,
        timeout: impl FnOnce() -> Duration,
    ) -> bool {
        let now = Instant::now();
        if now.duration_since(self.checked_at) < CHECK_INTERVAL {
            return false;
        }
        self.checked_at = now;
        let counts = counts();
        let last = std::mem::replace(&mut self.last, counts);
        if counts.reads.is_none() || counts.reads != last.reads {
            self.gap = None;
            return false;
        }
        if counts.arrivals == last.arrivals {
            return false;
        }
        let gap = self.gap.get_or_insert(Gap {
            since: now,
            checks: 0,
        });
        gap.checks += 1;
        gap.checks >= MIN_CHECKS && now.duration_since(gap.since) >= timeout()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks once a second, with a timeout of 10 s. Returns the second that finds a gap.
    async fn second_of_gap(counts_at: impl Fn(u64) -> (u64, Option<u64>)) -> Option<u64> {
        let mut check = GapCheck::new();
        for second in 1..100 {
            tokio::time::advance(Duration::from_secs(1)).await;
            let (arrivals, reads) = counts_at(second);
            let counts = StreamCounts { arrivals, reads };
            if check.has_lasting_gap(|| counts, || Duration::from_secs(10)) {
                return Some(second);
            }
        }
        None
    }

    #[tokio::test(start_paused = true)]
    async fn data_that_stays_unreadable_for_the_timeout_is_a_gap() {
        let reads_end = |second: u64| (second, Some(second.min(20)));
        assert_eq!(second_of_gap(reads_end).await, Some(31));
        let rare_data = |second| (second / 30, Some(0));
        assert_eq!(second_of_gap(rare_data).await, Some(90));
    }

    #[tokio::test(start_paused = true)]
    async fn silence_duplicates_a_short_loss_and_a_full_inbox_are_not_a_gap() {
        let silence = |_| (5, Some(5));
        assert_eq!(second_of_gap(silence).await, None);
        let two_duplicates = |second| (5 + second / 40, Some(5));
        assert_eq!(second_of_gap(two_duplicates).await, None);
        let short_losses = |second| (second, Some(second / 9));
        assert_eq!(second_of_gap(short_losses).await, None);
        let full_inbox = |second| (second, None);
        assert_eq!(second_of_gap(full_inbox).await, None);
    }
}
