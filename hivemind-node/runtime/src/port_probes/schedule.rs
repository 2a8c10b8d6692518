//! When each port is tried, and what counts as its result meanwhile. The time is an argument.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::ids::NodeName;
use hivemind_sections::internal::{HostProbes, PlannedHost, PortProbes, PortState, ProbePlan};
use hivemind_supervisor::Backoff;
use tokio::time::Instant;

/// A port without a result counts as open for this time. With the rounds before and after it, that
/// is less than a second.
const FIRST_RESULT: Duration = Duration::from_millis(750);
/// After a daemon has announced a restart, an open port counts as much as that daemon for this
/// time.
const RESTART: Duration = Duration::from_secs(10);
/// The pauses between the probes of a port. They grow while it is closed.
const PAUSES: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(8));
/// Over the link of a ship, the pauses are longer by this factor.
const UPLINK_FACTOR: u32 = 30;

/// A connection to make.
#[derive(Clone, Debug)]
pub(super) struct Probe {
    pub(super) port: SocketAddr,
    host: NodeName,
    /// Tells it from a probe during an earlier silence of the host.
    planned_at: Instant,
}

#[derive(Default)]
pub(super) struct Schedule {
    hosts: BTreeMap<NodeName, Host>,
    routed_services: Arc<BTreeSet<String>>,
    knows_all_hosts: bool,
    has_started: bool,
}

#[derive(Default)]
struct Host {
    plan: PlannedHost,
    just_stopped_until: Option<Instant>,
    ports: BTreeMap<SocketAddr, Port>,
}

struct Port {
    planned_at: Instant,
    state: Option<PortState>,
    /// `None` while a probe runs.
    due: Option<Instant>,
    pauses: Backoff,
}

impl Schedule {
    /// Continues with a new plan. The ports that stay in it keep their results.
    pub(super) fn follow(&mut self, plan: ProbePlan, knows_all_hosts: bool, now: Instant) {
        self.routed_services = plan.routed_services;
        self.knows_all_hosts = knows_all_hosts;
        self.hosts.retain(|name, _| plan.hosts.contains_key(name));
        for (name, plan) in plan.hosts {
            let host = self.hosts.entry(name).or_default();
            // The time goes on after the end of the restart, because this node may reach the new
            // daemon later than the voters do.
            if plan.restart.is_some() && plan.restart != host.plan.restart {
                host.just_stopped_until = Some(now + RESTART);
            }
            host.ports.retain(|port, _| plan.ports.contains(port));
            for &port in &plan.ports {
                host.ports.entry(port).or_insert(Port {
                    planned_at: now,
                    state: None,
                    due: Some(now),
                    pauses: PAUSES,
                });
            }
            host.plan = plan;
        }
    }

    /// Lets time pass, and returns at most `limit` probes to start.
    pub(super) fn advance(&mut self, now: Instant, limit: usize) -> Vec<Probe> {
        let mut due = Vec::new();
        let mut has_all_results = self.knows_all_hosts;
        for (name, host) in &mut self.hosts {
            host.just_stopped_until.take_if(|until| *until <= now);
            for (address, port) in &mut host.ports {
                if port.state.is_none() && now >= port.planned_at + FIRST_RESULT {
                    port.state = Some(if port.due.is_none() {
                        PortState::Closed
                    } else {
                        PortState::Unknown
                    });
                }
                has_all_results &= port.state.is_some();
                if port.due.is_some_and(|due| due <= now) {
                    due.push((name, *address, port));
                }
            }
        }
        self.has_started |= has_all_results;
        // Machines that have been dead for long must not delay a first result.
        due.sort_by_key(|(_, _, port)| (port.state.is_some(), port.due));
        let mut probes = Vec::new();
        for (name, address, port) in due.into_iter().take(limit) {
            port.due = None;
            probes.push(Probe {
                port: address,
                host: name.clone(),
                planned_at: port.planned_at,
            });
        }
        probes
    }

    pub(super) fn finish(&mut self, probe: &Probe, state: PortState, now: Instant) {
        let Some(host) = self.hosts.get_mut(&probe.host) else {
            return;
        };
        let Some(port) = host
            .ports
            .get_mut(&probe.port)
            .filter(|port| port.planned_at == probe.planned_at)
        else {
            return;
        };
        if state == PortState::Open {
            port.pauses.reset();
        }
        let factor = if host.plan.is_beyond_uplink {
            UPLINK_FACTOR
        } else {
            1
        };
        port.due = Some(now + port.pauses.next_delay() * factor);
        port.state = Some(state);
    }

    /// When to [advance](Self::advance) again, if no probe runs.
    pub(super) fn next_due(&self) -> Option<Instant> {
        self.hosts
            .values()
            .flat_map(|host| {
                host.ports
                    .values()
                    .filter_map(|port| port.due)
                    .chain(host.just_stopped_until)
            })
            .min()
    }

    pub(super) fn has_all_results(&self) -> bool {
        self.hosts
            .values()
            .flat_map(|host| host.ports.values())
            .all(|port| port.state.is_some())
    }

    pub(super) fn results(&self) -> PortProbes {
        let of_host = |host: &Host| {
            let tried = host
                .ports
                .iter()
                .filter_map(|(address, port)| Some((*address, port.state?)));
            let lost = host
                .plan
                .lost_ports
                .iter()
                .map(|address| (*address, PortState::Closed));
            HostProbes {
                has_just_stopped: host.just_stopped_until.is_some(),
                ports: tried.chain(lost).collect(),
            }
        };
        PortProbes {
            is_starting: !self.has_started,
            routed_services: Arc::clone(&self.routed_services),
            hosts: self
                .hosts
                .iter()
                .map(|(name, host)| (name.clone(), of_host(host)))
                .collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::time::Timestamp;

    use super::*;

    fn plan(ports: u16, restart: Option<Timestamp>) -> ProbePlan {
        let ports = (1..=ports)
            .map(|port| SocketAddr::from(([192, 0, 2, 1], port)))
            .collect();
        let host = PlannedHost {
            restart,
            ports,
            ..PlannedHost::default()
        };
        ProbePlan {
            hosts: [(NodeName::new("web1").unwrap(), host)].into(),
            ..ProbePlan::default()
        }
    }

    fn results(schedule: &Schedule) -> HostProbes {
        schedule.results().hosts.pop_first().unwrap().1
    }

    #[test]
    fn each_port_has_a_result_in_time_even_beyond_the_limit() {
        let start = Instant::now();
        let mut schedule = Schedule::default();
        schedule.follow(plan(3, None), true, start);
        let probes = schedule.advance(start, 2);
        assert!(schedule.results().is_starting);
        schedule.finish(&probes[0], PortState::Open, start);
        schedule.advance(start + FIRST_RESULT, 0);
        assert!(results(&schedule).ports.into_values().eq([
            PortState::Open,
            PortState::Closed,
            PortState::Unknown
        ]));
        assert!(!schedule.results().is_starting);

        schedule.follow(plan(4, None), true, start + RESTART);
        let order: Vec<_> = schedule
            .advance(start + RESTART, 9)
            .iter()
            .map(|probe| probe.port.port())
            .collect();
        assert_eq!(
            order,
            [4, 3, 1],
            "the new port is first, and the running trial is not repeated"
        );
    }

    #[test]
    fn a_result_from_an_earlier_silence_does_not_count() {
        let start = Instant::now();
        let mut schedule = Schedule::default();
        schedule.follow(plan(1, None), true, start);
        let probes = schedule.advance(start, 1);
        schedule.follow(ProbePlan::default(), true, start);
        assert_eq!(schedule.next_due(), None);
        schedule.follow(plan(1, None), true, start + FIRST_RESULT);
        schedule.finish(&probes[0], PortState::Closed, start + FIRST_RESULT);
        assert!(results(&schedule).ports.is_empty());
    }

    #[test]
    fn each_restart_counts_for_a_limited_time() {
        let start = Instant::now();
        let mut schedule = Schedule::default();
        let mut has_just_stopped = |restart, now| {
            schedule.follow(plan(1, Some(Timestamp(restart))), true, now);
            schedule.advance(now, 0);
            results(&schedule).has_just_stopped
        };
        assert!(has_just_stopped(1, start));
        assert!(!has_just_stopped(1, start + RESTART));
        assert!(has_just_stopped(2, start + RESTART));
    }
}
