//! The timers of one machine. They also show whether the node is late.
//!
//! A node is *late* if a timer fired long after it was due, or a frame waited long before it was
//! read. A late node has not yet read what other nodes sent in the meantime. Their silence
//! therefore proves nothing, and the node neither counts nor reports it (Lifeguard, arXiv
//! 1707.00788).

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_types::ids::{GroupId, NodeId};
use hivemind_types::time::Time;

use super::links::Links;

/// A delay of this length makes the node late. A suspect responds to a ping, or is pinged again, in
/// about the same time.
const TOLERATED_DELAY: Duration = Duration::from_millis(250);
/// The node stays late for this long after the last such delay, while it reads the frames that have
/// piled up.
const RECOVERY: Duration = Duration::from_millis(500);

/// What a machine waits for. Numbers such as `round` identify the request, so that an outdated
/// timer does nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// Advances the clock of a Raft group by one tick.
    RaftTick {
        /// The group.
        group: GroupId,
    },
    /// Retries or gives up the proposals and reads that a Raft group has not responded to in time,
    /// or asks further followers.
    RaftRequests {
        /// The group.
        group: GroupId,
    },
    /// The leader increases the leader heartbeat.
    LeaderHeartbeat,
    /// Checks whether the control plane still works.
    CheckCondition {
        /// Increases with each membership of the node.
        round: u64,
    },
    /// Retries or gives up proposals and reads that got no response in time.
    PendingRequests,
    /// The leader adds voters, removes failed members and compacts the event log.
    Housekeeping,
    /// A timer of the SWIM library foca.
    Swim {
        /// The SWIM instance that set it.
        instance: u64,
        /// The key of the timer in that instance.
        slot: u64,
    },
    /// Sends the next ping of a direct probe, or ends the probe.
    DirectProbe {
        /// The member that is probed.
        suspect: NodeId,
        /// Identifies the probe.
        round: u64,
    },
    /// The node stops responding to probes of its former neighborhood.
    Overlap {
        /// The SWIM instance of that neighborhood.
        instance: u64,
    },
    /// Asks the next remote peer for a sample of members, or checks whether the last one responded.
    PeerSample {
        /// Increases with each membership of the node.
        round: u64,
    },
    /// Delegates report that their neighborhood is alive, and voters look for silent neighborhoods.
    Keepalive {
        /// Increases with each membership of the node.
        round: u64,
    },
    /// Tells the voters which members this node cannot reach.
    FailureReport {
        /// Only the latest one counts.
        round: u64,
    },
    /// Pulls missing events after a random delay, or gives up a pull that got no response.
    Pull {
        /// Identifies the pull.
        attempt: u64,
    },
    /// Announces this node's position.
    Announce {
        /// Identifies the announcement.
        round: u64,
    },
    /// Retries a join, resume or resync request that got no response.
    Admission {
        /// Identifies the request.
        attempt: u64,
    },
    /// Offers the node's own config again to nodes that did not respond.
    Offer {
        /// Increases with each version of the config and with each membership.
        round: u64,
    },
    /// A subscriber compares its configs with another one.
    Compare {
        /// Increases with each membership of the node.
        round: u64,
    },
    /// Updates the roles, or retries a role that panicked.
    Roles,
    /// A voter sends the steps of runs that are due, and proposes the reports of their targets.
    RunSteps,
    /// A relay sends the reports that it has collected.
    RunReports,
    /// Gives up a request about runs.
    #[doc(alias = "RunRequestTimeout")]
    RunQuestion {
        /// Identifies the request.
        number: u64,
    },
}

/// The timers that a machine has set.
#[derive(Debug, Default)]
pub struct Timers {
    next: u64,
    entries: BTreeMap<(Time, u64), Timer>,
    /// When the last long delay was noticed.
    late: Option<Time>,
    /// The time from which the [ticks of the node](Timers::align) count.
    pub tick_origin: Option<Time>,
    /// The delays of the network, as `late` is the delay of this node.
    pub links: Links,
}

impl Timers {
    /// Sets a timer. If the same timer is set twice, it fires twice.
    #[inline]
    pub fn set(&mut self, at: Time, timer: Timer) {
        self.entries.insert((at, self.next), timer);
        self.next += 1;
    }

    /// Removes one timer that was set for this time. A worker cannot reach the timers of the
    /// machine, so the timer may still fire.
    pub(crate) fn cancel(&mut self, at: Time, timer: Timer) {
        let found = self
            .entries
            .range((at, 0)..=(at, u64::MAX))
            .find(|(_, set)| **set == timer);
        if let Some((&key, _)) = found {
            self.entries.remove(&key);
        }
    }

    /// The delay of a periodic timer. If its period is a multiple of `tick`, it ends with a tick of
    /// the node, so that all such timers share their wake-ups. It is then shorter than the period
    /// by less than a tick.
    #[inline]
    pub fn align(&mut self, period: Duration, tick: Duration, now: Time) -> Duration {
        if period.is_zero() || !period.as_nanos().is_multiple_of(tick.as_nanos()) {
            return period;
        }
        let origin = *self.tick_origin.get_or_insert(now);
        period - Duration::from_nanos((now.since(origin).as_nanos() % tick.as_nanos()) as u64)
    }

    /// Takes over the timers of `other`.
    #[inline]
    pub fn append(&mut self, other: &mut Timers) {
        std::mem::take(&mut other.entries)
            .into_iter()
            .for_each(|((at, _), timer)| self.set(at, timer));
    }

    /// When the next timer is due.
    #[inline]
    pub fn next_due(&self) -> Option<Time> {
        self.entries.first_key_value().map(|((at, _), _)| *at)
    }

    /// Removes and returns the first timer that is due.
    pub fn take_due(&mut self, now: Time) -> Option<Timer> {
        let entry = self.entries.first_entry()?;
        let due = entry.key().0;
        if due > now {
            return None;
        }
        let timer = entry.remove();
        self.note_delay(now.since(due), now);
        Some(timer)
    }

    /// Records how long a due timer or an arrived frame waited for this node.
    #[inline]
    pub fn note_delay(&mut self, delay: Duration, now: Time) {
        if delay >= TOLERATED_DELAY {
            self.late = Some(now);
        }
    }

    /// Whether this node is late, or was late less than 0.5 s ago.
    #[inline]
    pub fn is_late(&self, now: Time) -> bool {
        self.late.is_some_and(|at| now.since(at) < RECOVERY)
    }

    /// Removes all timers.
    #[inline]
    pub fn clear(&mut self) {
        self.entries.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn periodic_timers_share_the_ticks_whenever_they_start_and_however_late_they_fire() {
        let ms = Duration::from_millis;
        let mut timers = Timers::default();
        for (now, period, due) in [
            (7, 50, 57),
            (31, 50, 57),
            (58, 50, 107),
            (60, 200, 257),
            (420, 50, 457),
            (420, 70, 490),
        ] {
            assert_eq!(
                ms(now) + timers.align(ms(period), ms(50), Time::from_origin(ms(now))),
                ms(due)
            );
        }
    }
}
