//! L3: while a majority of the voters is healthy and connected, members get responses to reads and
//! proposals in time.
//!
//! The scenario `gray-failure` tells the checker which voter is impaired and since when. All others
//! are healthy.

use std::time::Duration;

use hivemind_core::machine::Reply;
use hivemind_core::settings::Settings;
use hivemind_core::time::Time;
use hivemind_core::wire::command::{Outcome, Refusal};

use super::{CheckContext, Invariant, Violation};
use crate::network::Slot;
use crate::time_bounds::TimeBounds;

/// The faults during which members must get responses.
#[derive(Clone, Copy, Debug)]
struct FaultPeriod {
    /// Time at which these faults began.
    since: Time,
    impaired_voter: Option<Slot>,
    /// Time at which a healthy voter became the leader, if it did since then.
    new_leader_since: Option<Time>,
    /// Extra time for each response, because of slow disks.
    extra_time: Duration,
}

/// A client's request to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClientRequest {
    /// The node that got the request.
    pub slot: Slot,
    /// Time at which it was sent.
    pub sent_at: Time,
    /// True for a read, false for a proposal.
    pub is_read: bool,
}

/// The checker of L3. It checks nothing before [`AvailabilityChecker::start`].
#[derive(Debug, Default)]
pub struct AvailabilityChecker {
    period: Option<FaultPeriod>,
    takeover: Duration,
    response: Duration,
    leader_announcement: Duration,
    checked_requests: u64,
}

impl AvailabilityChecker {
    /// Starts to check: at most one voter is impaired, and everything else is healthy. Slow disks
    /// may delay responses by `extra_time`.
    pub fn start(
        &mut self,
        now: Time,
        impaired_voter: Option<Slot>,
        extra_time: Duration,
        settings: &Settings,
    ) {
        let bounds = TimeBounds::new(settings, 1);
        self.takeover = bounds.takeover();
        self.response = bounds.response();
        self.leader_announcement = bounds.leader_announcement();
        self.period = Some(FaultPeriod {
            since: now,
            impaired_voter,
            new_leader_since: None,
            extra_time,
        });
    }

    /// Stops checking until the next impairment.
    pub fn stop(&mut self) {
        self.period = None;
    }

    /// Records a newly elected leader.
    pub fn leader_changed(&mut self, leader: Option<Slot>, now: Time) {
        if let Some(period) = &mut self.period {
            period.new_leader_since =
                (leader.is_some() && leader != period.impaired_voter).then_some(now);
        }
    }

    /// Returns the number of responses that were checked.
    pub fn checked_requests(&self) -> u64 {
        self.checked_requests
    }

    /// Returns since when a leader can respond to a request, and how long the response may take.
    /// `None` if nothing is checked.
    fn available_since(&self, request: &ClientRequest) -> Option<(Time, Duration)> {
        let period = self
            .period
            .filter(|period| period.impaired_voter != Some(request.slot))?;
        // A new leader can respond to reads at once. A proposal may have been lost with the
        // previous leader; the client notices only at the timeout, and retries.
        let available_since = match period.new_leader_since {
            Some(new_leader_since) if request.is_read => new_leader_since,
            Some(_) | None => period.since + self.takeover,
        };
        Some((available_since, self.response + period.extra_time))
    }

    /// Checks a request that has no response yet.
    ///
    /// # Errors
    /// Returns a violation of L3.
    pub fn check_waiting(
        &self,
        at: CheckContext<'_>,
        request: &ClientRequest,
    ) -> Result<(), Violation> {
        match self.available_since(request) {
            Some((available_since, time_limit))
                if at.time > request.sent_at.max(available_since) + time_limit =>
            {
                Err(at.violation(
                    Invariant::L3,
                    format!("{} has no answer", self.describe(request)),
                ))
            }
            Some(_) | None => Ok(()),
        }
    }

    /// Checks the response to a request.
    ///
    /// # Errors
    /// L3, if the request failed although a leader could have responded to it.
    pub fn reply_received(
        &mut self,
        at: CheckContext<'_>,
        request: &ClientRequest,
        reply: &Reply,
    ) -> Result<(), Violation> {
        let Some((available_since, time_limit)) = self.available_since(request) else {
            return Ok(());
        };
        self.checked_requests += 1;
        let failed = match reply {
            Reply::NotReadable
            | Reply::Proposed(
                Outcome::OutcomeUnknown | Outcome::Refused(Refusal::Degraded | Refusal::Busy),
            ) => true,
            Reply::Proposed(Outcome::Committed { .. } | Outcome::Refused(_))
            | Reply::Readable { .. }
            | Reply::Published { .. }
            | Reply::NotPublished(_)
            | Reply::GroupOutcome(_)
            | Reply::GroupRead { .. }
            | Reply::GroupAnswer(_)
            | Reply::Recovered(_)
            | Reply::ConfirmedAtVoters { .. }
            | Reply::Problems(_)
            | Reply::Runs(_) => false,
        };
        // The request can succeed if there was a leader for at least half of its time. Members may
        // learn of a new leader a little later.
        let had_enough_time = available_since <= request.sent_at + self.response / 2;
        let is_leader_unknown = request.sent_at <= available_since + self.leader_announcement
            && at.time.since(request.sent_at) < self.response / 2;
        if at.time > request.sent_at.max(available_since) + time_limit
            || (failed && had_enough_time && !is_leader_unknown)
        {
            return Err(at.violation(
                Invariant::L3,
                format!("{} was answered {reply:?}", self.describe(request)),
            ));
        }
        Ok(())
    }

    fn describe(&self, request: &ClientRequest) -> String {
        let what = if request.is_read {
            "a read"
        } else {
            "a proposal"
        };
        let period = self.period.expect("checking has started");
        format!(
            "{what}, sent at {:?}, with one impaired voter since {:?} and a new leader since {:?},",
            request.sent_at, period.since, period.new_leader_since
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::test_history::name;

    fn at(name: &hivemind_core::ids::NodeName, count: u64) -> CheckContext<'_> {
        CheckContext {
            slot: Slot(5),
            name,
            time: seconds(count),
        }
    }

    fn seconds(count: u64) -> Time {
        Time::from_origin(Duration::from_secs(count))
    }

    fn read(sent_at: u64) -> ClientRequest {
        ClientRequest {
            slot: Slot(5),
            sent_at: seconds(sent_at),
            is_read: true,
        }
    }

    #[test]
    fn an_unanswered_read_is_found_when_a_new_leader_had_enough_time() {
        let host = name("host1");
        let mut checker = AvailabilityChecker::default();
        checker
            .check_waiting(at(&host, 1_000), &read(1))
            .expect("checking has not started");
        checker.start(
            seconds(100),
            Some(Slot(0)),
            Duration::ZERO,
            &Settings::default(),
        );
        checker
            .check_waiting(at(&host, 104), &read(100))
            .expect("the impaired voter may still lead");
        checker.leader_changed(Some(Slot(1)), seconds(102));
        checker
            .check_waiting(at(&host, 107), &read(100))
            .expect("there is still time");
        assert_eq!(
            checker
                .check_waiting(at(&host, 108), &read(100))
                .expect_err("the time is over")
                .invariant,
            Invariant::L3
        );
        checker
            .reply_received(at(&host, 103), &read(103), &Reply::NotReadable)
            .expect("the member does not know the new leader yet");
        checker
            .reply_received(at(&host, 105), &read(99), &Reply::NotReadable)
            .expect("the new leader had little time for it");
        assert_eq!(
            checker
                .reply_received(at(&host, 106), &read(101), &Reply::NotReadable)
                .expect_err("there was enough time")
                .invariant,
            Invariant::L3
        );
    }

    #[test]
    fn a_failed_read_is_found_after_the_time_limit_for_a_new_leader() {
        let host = name("host1");
        let mut checker = AvailabilityChecker::default();
        checker.start(
            seconds(100),
            Some(Slot(0)),
            Duration::ZERO,
            &Settings::default(),
        );
        checker
            .reply_received(at(&host, 105), &read(100), &Reply::NotReadable)
            .expect("the leader is impaired");
        let failed = checker.reply_received(at(&host, 125), &read(120), &Reply::NotReadable);
        assert_eq!(
            failed.expect_err("there is a majority").invariant,
            Invariant::L3
        );
        let own = ClientRequest {
            slot: Slot(0),
            ..read(120)
        };
        checker
            .reply_received(at(&host, 125), &own, &Reply::NotReadable)
            .expect("the impaired voter need not answer");
        assert_eq!(checker.checked_requests(), 2);
    }
}
