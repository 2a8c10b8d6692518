//! Tracks the leader heartbeat, which shows that the control plane works.

use std::time::Duration;

use hivemind_membership::protocol::frame::LeaderHeartbeat;

use crate::time::Time;

/// After a value expired, lower values count again once they have increased this often.
const REQUIRED_INCREASES: u32 = 4;

/// The newest leader heartbeat that this node has received.
///
/// The leader increases the heartbeat at a fixed interval, and every frame carries the highest
/// value that its sender knows. A malicious member can therefore spread a forged high value, which
/// hides the real one. To limit this, a value *expires* if no higher one follows: the node no
/// longer forwards it, and accepts lower values once they increase at the interval of the leader.
/// Values from voters always count, because voters accept heartbeats only from each other. A forged
/// value thus has an effect only while it is repeated, and shortly after.
#[derive(Debug, Default)]
pub(crate) struct LeaderHeartbeatTracker {
    /// The value that this node forwards.
    current: LeaderHeartbeat,
    /// When the last new heartbeat arrived, or when the node became a member.
    updated_at: Time,
    /// A new heartbeat has arrived since the start of the process.
    has_arrived: bool,
    /// The first value that arrived. A leader that has failed long ago may have sent it.
    first: Option<LeaderHeartbeat>,
    /// A higher value has followed it.
    has_increased: bool,
    /// The highest value that came directly from a voter.
    highest_from_voter: LeaderHeartbeat,
    /// The highest value that has expired.
    expired: Option<LeaderHeartbeat>,
    /// How often `current` increased at the interval of the leader since the last expiry.
    increases: u32,
    counted_at: Time,
    increased_at: Time,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HeartbeatSource {
    /// A voter, or the control plane of this node.
    Voter,
    /// A node that forwards it.
    Other,
}

impl LeaderHeartbeatTracker {
    pub(crate) fn current(&self) -> LeaderHeartbeat {
        self.current
    }

    /// When the last new heartbeat arrived. `None` if there was none since the start of the
    /// process.
    pub(crate) fn last_arrival(&self) -> Option<Time> {
        self.has_arrived.then_some(self.updated_at)
    }

    /// Like [`last_arrival`](Self::last_arrival), but only if a leader has certainly worked since
    /// the start of the process.
    pub(crate) fn last_contact(&self) -> Option<Time> {
        self.has_increased.then_some(self.updated_at)
    }

    /// The node becomes a member. Silence is measured from now on.
    pub(crate) fn start(&mut self, now: Time) {
        self.updated_at = now;
    }

    /// Handles a received heartbeat. Returns whether it shows that the leader is alive. `interval`
    /// is the leader's.
    pub(crate) fn update(
        &mut self,
        received: LeaderHeartbeat,
        source: HeartbeatSource,
        interval: Duration,
        now: Time,
    ) -> bool {
        let is_new_from_voter =
            source == HeartbeatSource::Voter && received > self.highest_from_voter;
        if is_new_from_voter {
            self.highest_from_voter = received;
        }
        let is_below_expired = self.expired.is_some_and(|expired| received <= expired);
        if self.expired == Some(received) && !is_new_from_voter {
            return false;
        }
        if received > self.current {
            self.current = received;
            self.increased_at = now;
            if is_below_expired && now.since(self.counted_at) >= interval / 2 {
                self.increases += 1;
                self.counted_at = now;
            }
        } else if !is_new_from_voter {
            return false;
        }
        let is_new = is_new_from_voter || !is_below_expired || self.increases >= REQUIRED_INCREASES;
        if is_new {
            self.has_arrived = true;
            self.has_increased |= received > *self.first.get_or_insert(received);
            self.updated_at = now;
        }
        is_new
    }

    /// Expires the current value if it has not increased for longer than `timeout`.
    pub(crate) fn expire(&mut self, timeout: Duration, now: Time) {
        if self.current > LeaderHeartbeat::default() && now.since(self.increased_at) > timeout {
            self.expired = self.expired.max(Some(self.current));
            self.current = LeaderHeartbeat::default();
            self.increases = 0;
        }
    }

    pub(crate) fn silence(&self, now: Time) -> Duration {
        now.since(self.updated_at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const INTERVAL: Duration = Duration::from_millis(500);

    fn at(intervals: u32) -> Time {
        Time::ZERO + INTERVAL * intervals
    }

    fn heartbeat(term: u64, count: u64) -> LeaderHeartbeat {
        LeaderHeartbeat { term, count }
    }

    /// Passes a heartbeat that another node forwarded.
    fn forwarded(
        tracker: &mut LeaderHeartbeatTracker,
        term: u64,
        count: u64,
        intervals: u32,
    ) -> bool {
        tracker.update(
            heartbeat(term, count),
            HeartbeatSource::Other,
            INTERVAL,
            at(intervals),
        )
    }

    #[test]
    fn only_a_higher_heartbeat_is_new() {
        let mut tracker = LeaderHeartbeatTracker::default();
        assert!(forwarded(&mut tracker, 1, 5, 1));
        assert!(!forwarded(&mut tracker, 1, 5, 2));
        assert!(!forwarded(&mut tracker, 1, 4, 2));
        assert!(forwarded(&mut tracker, 2, 0, 3));
        assert_eq!(tracker.silence(at(5)), INTERVAL * 2);
    }

    #[test]
    fn the_first_heartbeat_does_not_prove_that_a_leader_works() {
        let mut tracker = LeaderHeartbeatTracker::default();
        forwarded(&mut tracker, 1, 5, 1);
        tracker.update(heartbeat(1, 5), HeartbeatSource::Voter, INTERVAL, at(2));
        assert_eq!(tracker.last_contact(), None);
        forwarded(&mut tracker, 1, 6, 3);
        assert_eq!(tracker.last_contact(), Some(at(3)));
    }

    #[test]
    fn a_forged_heartbeat_hides_the_real_one_only_until_it_expires() {
        let mut tracker = LeaderHeartbeatTracker::default();
        forwarded(&mut tracker, 3, 10, 1);
        assert!(
            forwarded(&mut tracker, u64::MAX, u64::MAX, 2),
            "a forged value cannot be recognized yet"
        );
        assert!(!forwarded(&mut tracker, 3, 11, 3));
        tracker.expire(INTERVAL * 16, at(18));
        assert_eq!(
            tracker.current(),
            heartbeat(u64::MAX, u64::MAX),
            "the timeout has not passed"
        );
        tracker.expire(INTERVAL * 16, at(19));
        assert_eq!(
            tracker.current(),
            LeaderHeartbeat::default(),
            "an expired value is not forwarded"
        );
        assert!(
            !forwarded(&mut tracker, u64::MAX, u64::MAX, 19),
            "an expired value is not accepted again"
        );
        let accepted: Vec<bool> = (0..6)
            .map(|step| forwarded(&mut tracker, 3, 27 + u64::from(step), 20 + step))
            .collect();
        assert_eq!(
            accepted,
            [false, false, false, true, true, true],
            "lower values count after four increases"
        );
    }

    #[test]
    fn heartbeats_from_before_the_silence_do_not_end_it() {
        let mut tracker = LeaderHeartbeatTracker::default();
        forwarded(&mut tracker, 3, 100, 1);
        tracker.expire(INTERVAL * 16, at(18));
        for old in [90, 97, 98, 99, 100] {
            assert!(!forwarded(&mut tracker, 3, old, 20), "{old}");
        }
        assert!(forwarded(&mut tracker, 3, 101, 21));
    }

    #[test]
    fn a_heartbeat_from_a_voter_counts_despite_a_forged_higher_one() {
        let mut tracker = LeaderHeartbeatTracker::default();
        forwarded(&mut tracker, 9, 9, 1);
        assert!(tracker.update(heartbeat(3, 10), HeartbeatSource::Voter, INTERVAL, at(2)));
        assert!(
            !tracker.update(heartbeat(3, 10), HeartbeatSource::Voter, INTERVAL, at(3)),
            "only once"
        );
        assert_eq!(tracker.silence(at(3)), INTERVAL);
    }
}
