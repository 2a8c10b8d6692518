//! When each port is tried, and what counts as its result meanwhile. The time is an argument.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use hivemind_types::ids::NodeName;
use hivemind_types::time::Time;
use hivemind_types::{HostProbes, PortProbes, PortState};

use super::probe_plan::{PlannedHost, ProbePlan};

/// The maximum number of probes that a round starts: 500 in a second.
const MAX_PER_ROUND: usize = 25;
/// The maximum number of sockets. It allows the full rate for the first probes of dead machines.
const MAX_RUNNING: usize = 400;
/// The kernel retransmits a lost SYN after a second, so one lost packet closes no open port.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// A port without a result counts as open for this time. With the rounds before and after it, that
/// is less than a second.
const FIRST_RESULT: Duration = Duration::from_millis(750);
/// After a daemon has announced a restart, an open port counts as much as that daemon for this
/// time.
const RESTART: Duration = Duration::from_secs(10);
/// The pause between two probes of an open port.
const MIN_PAUSE: Duration = Duration::from_millis(500);
/// While a port is closed, the pause doubles up to this time.
const MAX_PAUSE: Duration = Duration::from_secs(8);
/// Over the link of a ship, the pauses are longer by this factor.
const UPLINK_FACTOR: u32 = 30;

/// A connection to make.
#[derive(Clone, Debug)]
pub struct PortProbe {
    /// Where to connect.
    pub port: SocketAddr,
    /// The port is closed if it has not accepted the connection after this time.
    pub timeout: Duration,
    host: NodeName,
    /// Tells it from a probe during an earlier silence of the host.
    planned_at: Time,
}

/// The probes of one node.
#[derive(Debug, Default)]
pub struct ProbeSchedule {
    hosts: BTreeMap<NodeName, Host>,
    routed_services: Arc<BTreeSet<String>>,
    knows_all_hosts: bool,
    has_started: bool,
    running: usize,
}

#[derive(Debug, Default)]
struct Host {
    plan: PlannedHost,
    just_stopped_until: Option<Time>,
    ports: BTreeMap<SocketAddr, Port>,
}

#[derive(Debug)]
struct Port {
    planned_at: Time,
    state: Option<PortState>,
    /// `None` while a probe runs.
    due: Option<Time>,
    /// When its first probe began.
    first_probed_at: Option<Time>,
    pause: Duration,
}

impl ProbeSchedule {
    /// The least time between two calls of [`advance`](Self::advance). The results of a round reach
    /// the roles together.
    pub const ROUND: Duration = Duration::from_millis(50);

    /// Continues with a new plan. The ports that stay in it keep their results.
    pub fn follow(&mut self, plan: ProbePlan, knows_all_hosts: bool, now: Time) {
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
                    first_probed_at: None,
                    pause: MIN_PAUSE,
                });
            }
            host.plan = plan;
        }
    }

    /// Lets time pass, and returns the probes to start. Each must [finish](Self::finish).
    pub fn advance(&mut self, now: Time) -> Vec<PortProbe> {
        let mut due = Vec::new();
        let mut has_all_results = self.knows_all_hosts;
        for (name, host) in &mut self.hosts {
            host.just_stopped_until.take_if(|until| *until <= now);
            for (address, port) in &mut host.ports {
                if port.state.is_none() && now >= port.planned_at + FIRST_RESULT {
                    let has_timed_out = port
                        .first_probed_at
                        .is_some_and(|at| now >= at + FIRST_RESULT);
                    port.state = Some(if has_timed_out {
                        PortState::Closed
                    } else {
                        PortState::Unknown
                    });
                }
                has_all_results &= port.state.is_some();
                if port.due.is_some_and(|due| due <= now) {
                    // A long wait for each dead machine would use up the sockets.
                    let is_urgent = port.first_probed_at.is_none() && !host.plan.is_beyond_uplink;
                    let timeout = if is_urgent {
                        FIRST_RESULT
                    } else {
                        CONNECT_TIMEOUT
                    };
                    due.push((name, *address, timeout, port));
                }
            }
        }
        self.has_started |= has_all_results;
        // Machines that have been dead for long must not delay a first result.
        due.sort_by_cached_key(|(.., port)| (port.first_probed_at.is_some(), port.due));
        let mut probes = Vec::new();
        for (name, address, timeout, port) in due.into_iter().take(MAX_PER_ROUND) {
            // Half of the sockets stay free for first probes.
            let limit = if port.first_probed_at.is_none() {
                MAX_RUNNING
            } else {
                MAX_RUNNING / 2
            };
            if self.running >= limit {
                break;
            }
            self.running += 1;
            port.first_probed_at.get_or_insert(now);
            port.due = None;
            probes.push(PortProbe {
                port: address,
                timeout,
                host: name.clone(),
                planned_at: port.planned_at,
            });
        }
        probes
    }

    /// Records the result of a probe.
    pub fn finish(&mut self, probe: &PortProbe, state: PortState, now: Time) {
        self.running -= 1;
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
            port.pause = MIN_PAUSE;
        }
        let factor = if host.plan.is_beyond_uplink {
            UPLINK_FACTOR
        } else {
            1
        };
        port.due = Some(now + port.pause * factor);
        port.pause = MAX_PAUSE.min(port.pause * 2);
        port.state = Some(state);
    }

    /// When to [advance](Self::advance) again, if no probe runs.
    pub fn next_due(&self) -> Option<Time> {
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

    /// Whether each port has a result.
    pub fn has_all_results(&self) -> bool {
        self.hosts
            .values()
            .flat_map(|host| host.ports.values())
            .all(|port| port.state.is_some())
    }

    /// The results for the view.
    pub fn results(&self) -> PortProbes {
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
                is_suspect: host.plan.is_suspect,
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
    use hivemind_types::time::Timestamp;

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

    fn results(schedule: &ProbeSchedule) -> HostProbes {
        schedule.results().hosts.pop_first().unwrap().1
    }

    #[test]
    fn each_port_has_a_result_in_time_even_beyond_the_limit() {
        let start = Time::ZERO;
        let mut schedule = ProbeSchedule::default();
        let beyond_limit = MAX_PER_ROUND as u16 + 1;
        schedule.follow(plan(beyond_limit, None), true, start);
        let probes = schedule.advance(start);
        assert!(schedule.results().is_starting);
        schedule.finish(&probes[0], PortState::Open, start);
        let probes = schedule.advance(start + FIRST_RESULT);
        let mut states = Vec::from_iter(results(&schedule).ports.into_values());
        states.dedup();
        assert_eq!(
            states,
            [PortState::Open, PortState::Closed, PortState::Unknown]
        );
        assert!(!schedule.results().is_starting);
        assert!(
            probes
                .iter()
                .map(|probe| probe.port.port())
                .eq([beyond_limit, 1]),
            "the untried port is first, and running probes are not repeated"
        );
    }

    #[test]
    fn a_probe_that_has_just_begun_closes_no_port() {
        let mut schedule = ProbeSchedule::default();
        schedule.follow(plan(1, None), true, Time::ZERO);
        schedule.advance(Time::ZERO + FIRST_RESULT - ProbeSchedule::ROUND);
        schedule.advance(Time::ZERO + FIRST_RESULT);
        assert!(
            results(&schedule)
                .ports
                .into_values()
                .eq([PortState::Unknown])
        );
    }

    #[test]
    fn probes_without_a_response_use_a_bounded_number_of_sockets() {
        let mut schedule = ProbeSchedule::default();
        schedule.follow(plan(3_000, None), true, Time::ZERO);
        let rounds =
            (0..100).map(|round| schedule.advance(Time::ZERO + ProbeSchedule::ROUND * round));
        assert_eq!(rounds.flatten().count(), MAX_RUNNING);
    }

    #[test]
    fn a_result_from_an_earlier_silence_does_not_count() {
        let start = Time::ZERO;
        let mut schedule = ProbeSchedule::default();
        schedule.follow(plan(1, None), true, start);
        let probes = schedule.advance(start);
        schedule.follow(ProbePlan::default(), true, start);
        assert_eq!(schedule.next_due(), None);
        schedule.follow(plan(1, None), true, start + FIRST_RESULT);
        schedule.finish(&probes[0], PortState::Closed, start + FIRST_RESULT);
        assert!(results(&schedule).ports.is_empty());
    }

    #[test]
    fn each_restart_counts_for_a_limited_time() {
        let start = Time::ZERO;
        let mut schedule = ProbeSchedule::default();
        let mut has_just_stopped = |restart, now| {
            schedule.follow(plan(1, Some(Timestamp(restart))), true, now);
            schedule.advance(now);
            results(&schedule).has_just_stopped
        };
        assert!(has_just_stopped(1, start));
        assert!(!has_just_stopped(1, start + RESTART));
        assert!(has_just_stopped(2, start + RESTART));
    }
}
