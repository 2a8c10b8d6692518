//! What the holder of a lease has to know.
//!
//! A lease is a record of a table with a TTL, which its holder renews. The region ends it when the
//! TTL expires, and then another client can write it. The holder has to stop its work before.

use std::time::Duration;

use hivemind_types::time::Time;

use super::Revision;

/// The clocks of nodes may run too fast by less than this part of the time: one in 50.
const CLOCK_ERROR: u32 = 50;
/// The region counts in milliseconds.
const ROUNDING: Duration = Duration::from_millis(2);

/// A lease, as its holder sees it. All times are of one monotonic clock.
///
/// The TTL counts from the moment when the holder *sent* its last successful request, because the
/// region may have received it at once, and delayed the response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HeldLease {
    token: Revision,
    lifetime: Duration,
    asked_at: Time,
}

impl HeldLease {
    /// A new lease. The holder sent the request for it at `asked_at`.
    pub const fn new(token: Revision, lifetime: Duration, asked_at: Time) -> Self {
        HeldLease {
            token,
            lifetime,
            asked_at,
        }
    }

    /// The revision of the record. It is a fencing token: each later holder has a higher one.
    pub const fn token(&self) -> Revision {
        self.token
    }

    /// The region has renewed the lease. The holder sent the request at `asked_at`.
    pub fn renewed(&mut self, asked_at: Time) {
        self.asked_at = self.asked_at.max(asked_at);
    }

    /// When to renew the lease. There is time for several attempts.
    pub fn renew_at(&self) -> Time {
        self.asked_at + self.lifetime / 3
    }

    /// When to begin to stop the work if the lease was not renewed.
    pub fn stop_at(&self) -> Time {
        self.asked_at + self.lifetime / 4 * 3
    }

    /// When the work must have ended. Afterwards, another client may have the lease.
    pub fn valid_until(&self) -> Time {
        self.asked_at
            + self
                .lifetime
                .saturating_sub(self.lifetime / CLOCK_ERROR + ROUNDING)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_holder_renews_its_lease_before_it_stops_and_stops_before_it_ends() {
        let at = |seconds| Time::from_origin(Duration::from_secs(seconds));
        let mut lease = HeldLease::new(Revision(17), Duration::from_secs(15), at(100));
        assert_eq!(lease.renew_at(), at(105));
        assert!(
            lease.renew_at() < lease.stop_at()
                && lease.stop_at() < lease.valid_until()
                && lease.valid_until() < at(115)
        );
        lease.renewed(at(105));
        assert_eq!(lease.renew_at(), at(110));
        lease.renewed(at(100));
        assert_eq!(
            lease.renew_at(),
            at(110),
            "responses can arrive in another order"
        );
    }
}
