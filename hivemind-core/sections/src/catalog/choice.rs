//! Chooses among the instances of a service. DNS, nginx, lists, templates and applications all ask
//! [`Tally::serves`].

use hivemind_types::view::Availability;

use super::entry::ServiceEntry;
use super::host_services::HostServices;
use crate::{HealthStatus, Service, WhenAllFail};

/// What is known about an instance that clients may get. Better ones sort first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum HealthRank {
    /// It has no check, or a fresh result that does not fail. Its host is up, or has just announced
    /// a restart and the port is open.
    Healthy,
    /// The same, but it has failed repeatedly.
    Flapping,
    /// It was healthy when its host fell silent, and its port is open.
    Silent,
    /// It awaits the first result of its check, or has lost its listener since the last one.
    Unconfirmed,
    /// Its check fails, or its host restarts.
    Doubtful,
    /// Its host is down.
    Down,
}

impl HealthRank {
    /// The health rank of an instance on a host that is up.
    pub(super) fn of_entry(services: &HostServices, entry: &ServiceEntry) -> Option<Self> {
        let health_rank = if services.awaits_check(entry) {
            HealthRank::Unconfirmed
        } else if services
            .checks_of(entry)
            .any(|(_, check)| check.health.status == HealthStatus::Failing)
        {
            HealthRank::Doubtful
        } else if services.is_flapping(entry) {
            HealthRank::Flapping
        } else {
            HealthRank::Healthy
        };
        if entry.drain.is_some()
            || (!health_rank.passes() && entry.when_all_fail == WhenAllFail::Empty)
        {
            return None;
        }
        Some(if services.is_shutting_down {
            // This also covers the time after the reboot, until the new config arrives.
            health_rank.max(HealthRank::Doubtful)
        } else if entry.lost_listener {
            // No check has failed, so this never empties a service, whatever `when_all_fail` says.
            health_rank.max(HealthRank::Unconfirmed)
        } else {
            health_rank
        })
    }

    /// Whether the instance is known to work.
    pub fn passes(self) -> bool {
        self <= HealthRank::Silent
    }

    /// The health rank of the same instance on a host with this readiness.
    #[must_use]
    pub fn on_host(self, host: Readiness) -> Self {
        match host {
            Readiness::Ready => self,
            Readiness::Doubtful => self.max(HealthRank::Doubtful),
            Readiness::Down => HealthRank::Down,
        }
    }

    pub(super) fn readiness(self) -> Readiness {
        match self {
            HealthRank::Healthy | HealthRank::Flapping => Readiness::Ready,
            HealthRank::Unconfirmed | HealthRank::Doubtful => Readiness::Doubtful,
            HealthRank::Silent | HealthRank::Down => Readiness::Down,
        }
    }
}

/// How suitable an instance of a service is, by its check and the state of its host.
///
/// To choose instances, use [`ServiceInstances`](crate::ServiceInstances). It also considers
/// flapping, and the ports of silent hosts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Readiness {
    /// The host is up, and the health check does not fail.
    Ready,
    /// The health check fails, or the host restarts.
    Doubtful,
    /// The host is down.
    Down,
}

impl Readiness {
    /// The readiness of services without a health check on a host. `None` if the host is drained:
    /// clients never get these.
    pub fn of_host(availability: Availability) -> Option<Self> {
        match availability {
            Availability::Up => Some(Readiness::Ready),
            Availability::Restarting => Some(Readiness::Doubtful),
            Availability::Down => Some(Readiness::Down),
            Availability::Drained => None,
        }
    }

    /// The readiness of a service on a host with this readiness. `None` if clients never get it.
    pub fn of_service(self, service: &Service) -> Option<Self> {
        let health_rank = HealthRank::of_entry(&HostServices::default(), &service.clone().into())?;
        Some(health_rank.on_host(self).readiness())
    }
}

/// The number of instances with each health rank, at one name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally([u32; 6]);

impl Tally {
    /// Counts more instances.
    pub fn add(&mut self, health_rank: HealthRank, count: u32) {
        self.0[health_rank as usize] += count;
    }

    /// Undoes an [`add`](Self::add).
    pub fn remove(&mut self, health_rank: HealthRank, count: u32) {
        self.0[health_rank as usize] -= count;
    }

    /// Whether both tallies serve the same health ranks.
    pub fn serves_like(&self, other: &Tally) -> bool {
        use HealthRank::{Doubtful, Down, Flapping, Healthy, Silent, Unconfirmed};
        [Healthy, Flapping, Silent, Unconfirmed, Doubtful, Down]
            .into_iter()
            .all(|health_rank| self.serves(health_rank) == other.serves(health_rank))
    }

    /// Whether clients get the instances with this health rank.
    pub fn serves(&self, health_rank: HealthRank) -> bool {
        let [healthy, flapping, silent, ..] = self.0;
        match health_rank {
            HealthRank::Healthy => true,
            // The others take over their load only if that at most doubles their own.
            HealthRank::Flapping => flapping > healthy,
            // One silent host among many has probably a fault of its own. If half of them are
            // silent, the fault is probably ours.
            HealthRank::Silent => silent >= healthy,
            // A service must not disappear because its check is wrong, or because its last host is
            // not reachable from here.
            HealthRank::Unconfirmed | HealthRank::Doubtful | HealthRank::Down => self.0
                [..health_rank as usize]
                .iter()
                .all(|better| *better == 0),
        }
    }
}

impl FromIterator<HealthRank> for Tally {
    fn from_iter<I: IntoIterator<Item = HealthRank>>(health_ranks: I) -> Self {
        let mut tally = Tally::default();
        for health_rank in health_ranks {
            tally.add(health_rank, 1);
        }
        tally
    }
}

#[cfg(test)]
mod tests {
    use super::HealthRank::{Doubtful, Down, Flapping, Healthy, Silent, Unconfirmed};
    use super::*;

    fn served<const N: usize>(all: [HealthRank; N]) -> Vec<HealthRank> {
        let tally = Tally::from_iter(all);
        all.into_iter()
            .filter(|health_rank| tally.serves(*health_rank))
            .collect()
    }

    #[test]
    fn silent_instances_are_served_unless_more_are_healthy() {
        assert_eq!(served([Healthy, Healthy, Silent]), [Healthy, Healthy]);
        assert_eq!(served([Healthy, Silent, Down]), [Healthy, Silent]);
    }

    #[test]
    fn flapping_instances_stay_out_while_as_many_are_healthy() {
        assert_eq!(served([Healthy, Flapping]), [Healthy]);
        assert_eq!(
            served([Healthy, Flapping, Flapping]),
            [Healthy, Flapping, Flapping]
        );
    }

    #[test]
    fn an_instance_that_has_lost_its_listener_is_served_only_if_it_is_the_last() {
        for when_all_fail in [WhenAllFail::default(), WhenAllFail::Empty] {
            let mut entry = ServiceEntry::new("web", 80);
            entry.when_all_fail = when_all_fail;
            entry.lost_listener = true;
            let lost = HealthRank::of_entry(&HostServices::default(), &entry).unwrap();
            assert_eq!(served([lost, Healthy]), [Healthy]);
            assert_eq!(served([lost, Doubtful]), [lost]);
        }
    }

    #[test]
    fn a_fallback_is_served_only_without_a_better_instance() {
        assert_eq!(served([Flapping, Unconfirmed]), [Flapping]);
        assert_eq!(served([Silent, Unconfirmed]), [Silent]);
        assert_eq!(served([Unconfirmed, Doubtful]), [Unconfirmed]);
        assert_eq!(served([Doubtful, Down]), [Doubtful]);
        assert_eq!(served([Down]), [Down]);
    }
}
