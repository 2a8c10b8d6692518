//! L2: no running member is evicted, unless faults really cut it off.

use std::time::Duration;

use hivemind_core::time::Time;
use hivemind_core::wire::event::{Event, LeaveReason};

use super::{CheckContext, Invariant, Violation};

/// A process that has run undisturbed for this long must not be evicted. Failure reports about its
/// previous start have expired by then.
pub const STABLE_PERIOD: Duration = Duration::from_secs(15);

/// Whether a member was alive when it was evicted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Liveness {
    /// Its process has run and been connected since this time.
    AliveSince(Time),
    /// Its process is dead, isolated or stopped.
    NotAlive,
}

/// The checker of wrong evictions. The health checker covers the other half of L2: the removal of
/// crashed members.
#[derive(Debug, Default)]
pub struct EvictionChecker {
    /// If true, no running process may be evicted, however recently it started.
    pub is_strict: bool,
}

impl EvictionChecker {
    /// Checks a committed event that may evict a member. `decided_at`: when the leader proposed it.
    ///
    /// # Errors
    /// Returns a violation of L2.
    pub fn event_committed(
        &self,
        at: CheckContext<'_>,
        event: &Event,
        liveness: Liveness,
        decided_at: Time,
    ) -> Result<(), Violation> {
        let Event::Left {
            node,
            reason: LeaveReason::Failed { reporters },
            ..
        } = event
        else {
            return Ok(());
        };
        match liveness {
            Liveness::AliveSince(since)
                if self.is_strict || decided_at.since(since) >= STABLE_PERIOD =>
            {
                let details = format!(
                    "{node} has been alive since {since:?}, and was evicted because of reports from {reporters:?}"
                );
                Err(at.violation(Invariant::L2, details))
            }
            Liveness::AliveSince(_) | Liveness::NotAlive => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::ids::NodeId;

    use super::*;
    use crate::checkers::test_history::name;
    use crate::network::Slot;

    #[test]
    fn the_eviction_of_a_running_member_is_found() {
        let node = name("voter1");
        let at = CheckContext {
            slot: Slot(0),
            name: &node,
            time: Time::from_origin(Duration::from_secs(60)),
        };
        let failed = Event::Left {
            node: NodeId::new(1, 5),
            reason: LeaveReason::Failed {
                reporters: Vec::new(),
            },
            listed: vec![],
        };
        let alive = Liveness::AliveSince(Time::from_origin(Duration::from_secs(10)));
        let mut eviction = EvictionChecker::default();
        let check = |eviction: &EvictionChecker, liveness| {
            eviction.event_committed(at, &failed, liveness, at.time)
        };
        assert_eq!(
            check(&eviction, alive).expect_err("it is alive").invariant,
            Invariant::L2
        );
        check(&eviction, Liveness::NotAlive).expect("it is dead");
        check(&eviction, Liveness::AliveSince(at.time)).expect("its previous process had died");
        let early = at.time - Duration::from_secs(45);
        eviction
            .event_committed(at, &failed, alive, early)
            .expect("it was dead when the leader decided");
        eviction.is_strict = true;
        check(&eviction, Liveness::AliveSince(at.time)).expect_err("no process had died before");
        let requested = Event::Left {
            node: NodeId::new(1, 5),
            reason: LeaveReason::Requested,
            listed: vec![],
        };
        eviction
            .event_committed(at, &requested, alive, at.time)
            .expect("it left on its own request");
    }
}
