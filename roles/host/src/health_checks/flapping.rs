//! Flap damping: finds the instances that fail and recover again and again.
//!
//! Each such change would reload all proxies. An *outage* begins when a healthy instance fails or
//! is removed, without a drain. After [`OUTAGES`] of them, the instance is *held*: it is published
//! as flapping until it has not changed for a while. Each outage after the end of a hold doubles
//! that time, up to the maximum of [`HOLDS`]. A drain, or [`RESET_AFTER`] without a change or a
//! hold, resets the count.
//!
//! A hold cannot take a service offline. It only lowers the rank of an instance: readers still
//! serve the flapping instances if these outnumber the healthy ones.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_base::supervisor::Backoff;
use hivemind_sections::catalog::{HostServices, ServiceEntry, ServiceKey};
use hivemind_sections::limits::MAX_INSTANCES;
use hivemind_sections::{HealthStatus, ServiceSelector};
use hivemind_types::problem::ProblemKind;
use hivemind_types::{ProblemSubject, Symptom};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

/// Fewer outages can be a crash and a failed repair.
const OUTAGES: u32 = 3;
const HOLDS: Backoff = Backoff::new(Duration::from_mins(1), Duration::from_mins(8));
/// Outages are forgotten after this time without a change or a hold.
const RESET_AFTER: Duration = Duration::from_mins(3);
/// Both identities of all instances, and as many of removed ones.
const MAX_HISTORIES: usize = 4 * MAX_INSTANCES;

/// An application that registers again can have another id, or another port. So each instance has
/// both identities.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum Identity {
    Key(ServiceKey),
    Endpoint {
        service: String,
        address: String,
        port: u16,
    },
}

fn identities(entry: &ServiceEntry) -> [Identity; 2] {
    [
        Identity::Key(entry.key()),
        Identity::Endpoint {
            service: entry.label(),
            address: entry.address.clone(),
            port: entry.port,
        },
    ]
}

/// The recent outages of an instance.
#[derive(Clone, Serialize, Deserialize)]
struct History {
    /// The name and the port, for people.
    name: String,
    /// Those during a hold do not count, because no client has noticed them.
    outages: u32,
    has_recovered: bool,
    #[serde(skip, default = "Instant::now")]
    changed_at: Instant,
}

impl History {
    fn held_until(&self) -> Instant {
        if self.outages < OUTAGES {
            return self.changed_at;
        }
        self.changed_at + HOLDS.delay_after(self.outages - OUTAGES + 1)
    }
}

/// A [`History`] for the next process.
#[derive(Serialize, Deserialize)]
pub(crate) struct SavedHistory {
    identity: Identity,
    history: History,
    unchanged_for: Duration,
}

#[derive(Default)]
pub(crate) struct FlapDetector {
    /// The instances that were healthy at the last look, with their names.
    healthy: BTreeMap<Identity, String>,
    histories: BTreeMap<Identity, History>,
    /// When the first hold ends. [`mark`](Self::mark) has another result then.
    pub(crate) next_release: Option<Instant>,
}

impl FlapDetector {
    /// Compares the services with those of the last call, and marks the instances that are held.
    pub(crate) fn mark(&mut self, services: &mut HostServices) {
        let now = Instant::now();
        self.histories
            .retain(|_, history| now < history.held_until() + RESET_AFTER);
        let mut lost = std::mem::take(&mut self.healthy);
        for entry in &services.entries {
            let is_failing = services
                .checks_of(entry)
                .any(|(_, check)| check.health.status == HealthStatus::Failing);
            for identity in identities(entry) {
                if entry.drain.is_some() {
                    // An operator works on it, so its past says nothing about the next process.
                    lost.remove(&identity);
                    self.histories.remove(&identity);
                } else if entry.awaits_check {
                    lost.remove(&identity);
                } else if !is_failing {
                    lost.remove(&identity);
                    self.note_healthy(identity, entry, now);
                }
            }
        }
        for (identity, name) in lost {
            self.note_outage(identity, name, now);
        }
        for entry in &mut services.entries {
            entry.is_flapping = !self.histories.is_empty()
                && identities(entry)
                    .iter()
                    .filter_map(|identity| self.histories.get(identity))
                    .any(|history| now < history.held_until());
        }
        self.next_release = self
            .histories
            .values()
            .map(History::held_until)
            .filter(|end| now < *end)
            .min();
    }

    fn note_healthy(&mut self, identity: Identity, entry: &ServiceEntry, now: Instant) {
        if let Some(history) = self.histories.get_mut(&identity)
            && !history.has_recovered
        {
            history.has_recovered = true;
            history.changed_at = now;
        }
        self.healthy
            .insert(identity, ServiceSelector::from(entry).to_string());
    }

    fn note_outage(&mut self, identity: Identity, name: String, now: Instant) {
        if self.histories.len() >= MAX_HISTORIES && !self.histories.contains_key(&identity) {
            return;
        }
        let outages = match self.histories.get(&identity) {
            None => 1,
            Some(history) if now < history.held_until() => history.outages,
            Some(history) => history.outages.saturating_add(1),
        };
        self.histories.insert(
            identity,
            History {
                name,
                outages,
                has_recovered: false,
                changed_at: now,
            },
        );
    }

    /// One for each instance that is held, also between two of its registrations.
    pub(crate) fn problems(&self) -> BTreeSet<Symptom> {
        let now = Instant::now();
        let describe = |History { name, .. }: &History| {
            let message = format!(
                "the service `{name}` flaps: it fails or is removed again and again. Until it is stable, clients get other instances if \
                 enough are healthy. Look at its log, and at its health check"
            );
            Symptom::new(ProblemKind::Role, "flaps", message)
                .about(ProblemSubject::Service(name.to_string()))
        };
        self.histories
            .values()
            .filter(|history| now < history.held_until())
            .map(describe)
            .collect()
    }

    pub(crate) fn save(&self) -> Vec<SavedHistory> {
        let histories = self.histories.clone().into_iter();
        histories
            .map(|(identity, history)| SavedHistory {
                identity,
                unchanged_for: history.changed_at.elapsed(),
                history,
            })
            .collect()
    }

    pub(crate) fn restore(&mut self, saved: Vec<SavedHistory>) {
        for SavedHistory {
            identity,
            history,
            unchanged_for,
        } in saved.into_iter().take(MAX_HISTORIES)
        {
            let Some(changed_at) = Instant::now().checked_sub(unchanged_for) else {
                continue;
            };
            self.histories.insert(
                identity,
                History {
                    changed_at,
                    ..history
                },
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use hivemind_sections::Health;
    use hivemind_sections::catalog::CheckSpec;
    use tokio::time::advance;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn web(port: u16, is_up: bool) -> ServiceEntry {
        let status = if is_up {
            HealthStatus::Passing
        } else {
            HealthStatus::Failing
        };
        let mut entry = ServiceEntry::new("web", port);
        entry.checks.insert(
            port.to_string(),
            CheckSpec::default().state(
                String::new(),
                Health {
                    status,
                    output: String::new(),
                },
            ),
        );
        entry
    }

    fn is_held(detector: &mut FlapDetector, entry: ServiceEntry) -> bool {
        let mut services = HostServices::new(vec![entry]);
        detector.mark(&mut services);
        services.is_flapping(&services.entries[0])
    }

    /// Lets a healthy instance fail once. Returns for how many seconds it is held after its
    /// recovery.
    async fn hold_after_outage(detector: &mut FlapDetector) -> u32 {
        is_held(detector, web(80, true));
        is_held(detector, web(80, false));
        let mut seconds = 0;
        while is_held(detector, web(80, true)) {
            assert_eq!(detector.problems().len(), 1);
            advance(SECOND).await;
            seconds += 1;
        }
        assert!(detector.problems().is_empty());
        seconds
    }

    #[tokio::test(start_paused = true)]
    async fn holds_grow_up_to_a_limit_and_are_forgotten_after_calm() {
        let mut detector = FlapDetector::default();
        for expected in [0, 0, 60, 120, 240, 480, 480] {
            assert_eq!(hold_after_outage(&mut detector).await, expected);
        }
        advance(RESET_AFTER).await;
        assert_eq!(hold_after_outage(&mut detector).await, 0);
    }

    #[tokio::test(start_paused = true)]
    async fn a_deployment_is_not_an_outage_and_ends_a_hold() {
        let mut detector = FlapDetector::default();
        let held = [true, false, true, false, true, false]
            .map(|is_up| is_held(&mut detector, web(80, is_up)));
        assert_eq!(held, [false, false, false, false, false, true]);
        let mut drained = web(80, false);
        drained.drain = Some(String::new());
        let mut rechecked = web(80, false);
        rechecked.awaits_check = true;
        for first in [drained, rechecked] {
            for entry in [first, web(80, false), web(80, true)]
                .iter()
                .cycle()
                .take(30)
            {
                assert!(!is_held(&mut detector, entry.clone()));
            }
        }
    }

    #[derive(Clone, Copy, Debug)]
    enum Flap {
        Check,
        NewId,
        NewPort,
    }

    impl Flap {
        fn instance(self, number: u16, round: u16, is_up: bool) -> Option<ServiceEntry> {
            let mut entry = web(1000 + number, is_up);
            match self {
                Flap::Check => {}
                Flap::NewId | Flap::NewPort if !is_up => return None,
                Flap::NewId => entry.id = Some(format!("{number}-{round}")),
                Flap::NewPort => {
                    entry.id = Some(number.to_string());
                    entry.port += 10 * round;
                }
            }
            Some(entry)
        }
    }

    #[tokio::test(start_paused = true)]
    async fn ten_flapping_instances_beside_ten_healthy_ones_change_nothing_in_the_fifth_minute() {
        for flap in [Flap::Check, Flap::NewId, Flap::NewPort] {
            for (period, uptime) in [(2, 1), (7, 3), (20, 10), (60, 5), (60, 58), (75, 40)] {
                let mut detector = FlapDetector::default();
                for second in 0..300 {
                    let mut entries: Vec<ServiceEntry> =
                        (1..=10).map(|port| web(port, true)).collect();
                    for number in 0..10 {
                        let own_time = second + number * period / 10;
                        entries.extend(flap.instance(
                            number,
                            own_time / period,
                            own_time % period < uptime,
                        ));
                    }
                    let mut services = HostServices::new(entries);
                    detector.mark(&mut services);
                    if second >= 239 {
                        let others = services
                            .entries
                            .iter()
                            .filter(|entry| !services.is_flapping(entry));
                        assert!(
                            others.map(|entry| entry.port).eq(1..=10),
                            "{flap:?}, up for {uptime} of {period} s, at {second} s"
                        );
                    }
                    advance(SECOND).await;
                }
            }
        }
    }
}
