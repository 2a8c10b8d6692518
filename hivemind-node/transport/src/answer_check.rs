//! Notices that a peer no longer responds.
//!
//! QUIC retransmits unanswered data at longer and longer intervals. So after an outage, a
//! connection would stay unusable for about as long again. A new connection works at once.

use std::time::Duration;

use tokio::time::Instant;

use super::acknowledgements::extended_timeout;

/// The peer is checked at most this often.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// A peer that has not acknowledged anything for this long, and some round trips, does not respond.
const MAX_SILENCE: Duration = Duration::from_secs(4);

/// Compares the packets of a peer with the frames that were sent to it.
#[derive(Debug)]
pub(super) struct AnswerCheck {
    /// The time of the last check. A frame was sent then.
    checked_at: Instant,
    /// The number of packets that the peer had sent at the last check.
    received: u64,
    silent_since: Option<Instant>,
}

impl AnswerCheck {
    pub(super) fn new() -> Self {
        AnswerCheck {
            checked_at: Instant::now(),
            received: 0,
            silent_since: None,
        }
    }

    /// Call this before each frame is sent. Returns whether the peer does not respond. `received`
    /// counts its packets.
    pub(super) fn is_silent(
        &mut self,
        received: impl FnOnce() -> u64,
        round_trip: impl FnOnce() -> Duration,
    ) -> bool {
        let now = Instant::now();
        if now.duration_since(self.checked_at) < CHECK_INTERVAL {
            return false;
        }
        let received = received();
        let before = self.silent_since;
        self.silent_since = if received == self.received {
            before.or(Some(self.checked_at))
        } else {
            None
        };
        self.checked_at = now;
        self.received = received;
        // After a single check, the response may still wait in the socket, for example because this
        // process was suspended.
        before.is_some()
            && self.silent_since.is_some_and(|since| {
                now.duration_since(since) >= extended_timeout(MAX_SILENCE, round_trip())
            })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_peer_is_silent_if_several_frames_in_a_row_get_no_answer() {
        let mut check = AnswerCheck::new();
        let mut received = 10;
        let mut send_after = async |seconds: u64, answers: u64| {
            tokio::time::advance(Duration::from_secs(seconds)).await;
            let is_silent = check.is_silent(|| received, || Duration::ZERO);
            received += answers;
            is_silent
        };
        assert!(!send_after(1, 1).await);
        assert!(!send_after(60, 0).await, "it answered the last frame");
        assert!(!send_after(60, 0).await, "the answer may not be read yet");
        assert!(send_after(1, 1).await);
        assert!(!send_after(1, 0).await, "it answers again");
        for seconds in [1, 1, 1] {
            assert!(!send_after(seconds, 0).await);
        }
        assert!(send_after(1, 0).await);
    }
}
