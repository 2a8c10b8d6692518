//! The scenarios that `hivemind-sim` can run. Each forms a cluster, applies its kind of load or
//! faults, and requires a healthy cluster at the end.

mod busy_fleet;
mod chaos;
mod crash;
mod damaged_copy;
mod damaged_files;
mod dead_rack;
mod deaf_host;
mod delays;
mod differing_copies;
mod ephemeral;
mod event;
mod failing_logs;
mod gray_failure;
mod halves;
mod idle;
mod join;
mod large_run;
mod leader_crash;
mod list;
mod mass_crash;
mod mass_start;
mod membership;
mod nat;
mod old_disk;
mod overload;
mod partition;
mod pauses;
mod pieces;
mod publish;
mod recovery;
mod region;
mod region_recovery;
mod sick_disks;
mod sites;
mod slow_links;
mod starvation;
mod state_machine;
mod watchers;

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use hivemind_core::ids::NodeName;
use hivemind_core::rng::Rng;
use hivemind_core::settings::Settings;
use hivemind_core::time::Time;

use self::chaos::{ChaosSetup, ChaosState};
pub use self::damaged_files::FileFlaw;
use self::damaged_files::FileWatch;
use self::delays::Delays;
pub use self::list::Scenario;
use crate::checkers::{HealthChecker, Invariant, SickVoterChecker, Violation};
use crate::dialer::TransportLimits;
use crate::fault_profile::FaultLevel;
use crate::incidents::IncidentCounts;
use crate::journal_client::JournalClient;
use crate::latency_samples::{LatencyMetric, LatencySamples};
use crate::ledger::Ledger;
use crate::network::Slot;
use crate::node::NodeKind;
use crate::region_clients::RegionClients;
use crate::roles;
use crate::traffic::Traffic;
use crate::world::{CatchUpSources, World, WorldOptions};

/// Number of samples to take if no duration is given. With fewer, the 99th percentile would be the
/// maximum.
pub const MIN_SAMPLES: usize = 200;
/// A condition is checked this often while the run waits for it.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Interval between the starts of two nodes of a prebuilt cluster: 2,000 per second.
const START_INTERVAL: Duration = Duration::from_micros(500);
/// Pause after a prebuilt cluster has started. Voters still send member lists to the new nodes.
const SETTLE_TIME: Duration = Duration::from_secs(10);
/// Pause before a cluster counts as idle. Each node first connects to all its neighbors.
const IDLE_SETTLE_TIME: Duration = Duration::from_secs(60);

/// The options that determine a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SimRunOptions {
    /// Number of nodes: 3 voters (chaos: 3 to 7), about 4 % subscribers (2 to 10), and hosts.
    pub nodes: u32,
    /// Seed of all random choices.
    pub seed: u64,
    /// Virtual duration of the load. If absent, it lasts until there are [`MIN_SAMPLES`] samples;
    /// idle: 60 s, chaos: 20 s, starvation: one hour, mass-crash: 3 times, partition: 10 times.
    pub duration: Option<Duration>,
    /// The scenario to run.
    pub scenario: Scenario,
    /// The fault level.
    pub faults: FaultLevel,
}

impl SimRunOptions {
    /// Number of voters.
    pub const VOTERS: u32 = 3;
    /// Up to this size, nodes join at the start of a run. Larger clusters start from prebuilt
    /// disks.
    pub const MAX_JOINING: u32 = 200;
    /// Smallest cluster: 3 voters, 2 subscribers and 3 hosts. The scenario `starvation` needs three
    /// hosts.
    pub const MIN_NODES: u32 = 8;

    /// Returns the number of subscribers.
    pub fn subscribers(&self) -> u32 {
        let max = match self.scenario {
            Scenario::MassPublish => 50,
            // Each has a zone with all hosts.
            _ if self.nodes > 50_000 => 5,
            _ => 10,
        };
        (self.nodes / 25).clamp(2, max)
    }

    /// Returns the command that repeats this run.
    pub fn replay_command(&self) -> String {
        let duration = self.duration.map_or_else(String::new, |duration| {
            format!(" --duration {}", duration.as_secs())
        });
        let scenario = self.scenario.name();
        let faults = self.faults.name();
        format!(
            "hivemind-sim --nodes {} --seed {}{duration} --scenario {scenario} --faults {faults}",
            self.nodes, self.seed
        )
    }
}

/// The result of a run.
#[derive(Debug)]
pub struct RunResult {
    /// The options of the run.
    pub options: SimRunOptions,
    /// Hash over everything that happened.
    pub trace: String,
    /// Number of members at the end.
    pub members: usize,
    /// Number of committed events.
    pub events: u64,
    /// Virtual duration of the whole run.
    pub virtual_time: Duration,
    /// Virtual duration of the load.
    pub load_time: Duration,
    /// Bytes that the leader sent under load, on the wire. Absent if the leader changed.
    pub leader_sent: Option<u64>,
    /// What hosts, DNS servers and the leader did under load.
    pub node_costs: Vec<NodeCost>,
    /// Latencies measured under load.
    pub samples: LatencySamples,
    /// Messages sent under load.
    pub traffic: Traffic,
    /// Cost of each resync after a partition.
    pub resync_costs: Vec<ResyncCost>,
    /// Events that new nodes received, counted by sender.
    pub catch_up_sources: CatchUpSources,
    /// Number of simulated events.
    pub steps: u64,
    /// Counts of faults and cluster changes.
    pub incidents: IncidentCounts,
    /// Number of invalid frames that nodes dropped.
    pub dropped_frames: u64,
    /// Number of reads and proposals that the availability checker (L3) checked.
    pub checked_requests: u64,
    /// Number of replies of the region that were checked.
    pub checked_region_replies: u64,
    /// The number of targets of runs in each state, at the end.
    pub run_targets: BTreeMap<&'static str, u64>,
    /// The most messages of any kind that the leader sent until all targets had taken a run.
    pub run_messages: u64,
    /// The bytes a day on the link of a ship, in each half of the scenario `busy-fleet`.
    pub daily_ship_bytes: Vec<u64>,
    /// The violation, if any, with the most recent actions of the nodes involved.
    pub violation: Option<(Violation, Vec<String>)>,
}

/// What all nodes of one kind did together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeCost {
    /// The name of the kind.
    pub kind: &'static str,
    /// The number of nodes.
    pub nodes: usize,
    /// Bytes on the wire, without handshakes.
    pub sent_bytes: u64,
    /// Inputs of their machines.
    pub steps: u64,
}

/// What it cost to resync subscribers after a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ResyncCost {
    /// Size of the configs that they missed, over all of them.
    pub missing_bytes: u64,
    /// Size of all config messages sent meanwhile.
    pub sent_bytes: u64,
}

/// A run in progress.
pub struct ScenarioRun<'a> {
    options: SimRunOptions,
    world: World,
    rng: Rng,
    progress: &'a mut dyn FnMut(&World),
    /// Number of nodes that can vote.
    voters: u32,
    chaos: ChaosState,
    delays: Delays,
    /// Only in the scenario `damaged-files`, like the next field.
    file_watch: Option<FileWatch>,
    file_flaw: Option<FileFlaw>,
    /// Only in the scenarios `sick-disks` and `differing-copies`, like the next field.
    ledger: Option<Ledger>,
    sick_voters: Option<SickVoterChecker>,
    /// Only in the scenario `state-machine`.
    journal: Option<JournalClient>,
    load_time: Duration,
    leader_sent: Option<u64>,
    node_costs: Vec<NodeCost>,
    traffic: Traffic,
    resync_costs: Vec<ResyncCost>,
    run_messages: u64,
    daily_ship_bytes: Vec<u64>,
    next_host: u32,
}

/// Runs one seed. `progress` is called regularly; it must not change the run.
pub fn run(options: SimRunOptions, progress: &mut dyn FnMut(&World)) -> RunResult {
    run_with(options, |_| {}, progress)
}

/// Runs one seed like [`run`], but with settings modified by `change`.
pub fn run_with(
    options: SimRunOptions,
    change: impl FnOnce(&mut Settings),
    progress: &mut dyn FnMut(&World),
) -> RunResult {
    run_traced(options, change, &[], progress).0
}

/// Runs one seed like [`run_with`]. Also returns all actions of the nodes in `traced`.
pub fn run_traced(
    options: SimRunOptions,
    change: impl FnOnce(&mut Settings),
    traced: &[NodeName],
    progress: &mut dyn FnMut(&World),
) -> (RunResult, Vec<String>) {
    run_seed(options, change, None, traced, progress)
}

/// Runs one seed of `damaged-files` like [`run`], with a bug in all nodes.
pub fn run_with_file_flaw(options: SimRunOptions, flaw: FileFlaw) -> RunResult {
    run_seed(options, |_| {}, Some(flaw), &[], &mut |_| {}).0
}

fn run_seed(
    options: SimRunOptions,
    change: impl FnOnce(&mut Settings),
    file_flaw: Option<FileFlaw>,
    traced: &[NodeName],
    progress: &mut dyn FnMut(&World),
) -> (RunResult, Vec<String>) {
    let profile = options.faults.profile();
    let ChaosSetup {
        mut settings,
        profile,
        voters,
    } = match options.scenario {
        Scenario::Chaos | Scenario::Runs => ChaosSetup::of(options.seed, profile),
        Scenario::DamagedFiles => damaged_files::setup(options.seed, profile),
        Scenario::SickDisks | Scenario::DifferingCopies => sick_disks::setup(options.seed, profile),
        Scenario::Watchers => ChaosSetup {
            settings: with_three_votes(),
            profile,
            voters: watchers::VOTERS,
        },
        Scenario::Sites | Scenario::Voyage | Scenario::BusyFleet | Scenario::Pieces => ChaosSetup {
            settings: sites::settings(options.scenario),
            profile,
            voters: SimRunOptions::VOTERS,
        },
        Scenario::StateMachine => state_machine::setup(options.seed, profile),
        Scenario::Pauses => ChaosSetup {
            settings: with_three_votes(),
            profile,
            voters: pauses::VOTERS,
        },
        Scenario::GrayFailure => ChaosSetup {
            settings: with_three_votes(),
            profile,
            voters: gray_failure::VOTERS,
        },
        _ => ChaosSetup {
            settings: Settings::default(),
            profile,
            voters: SimRunOptions::VOTERS,
        },
    };
    change(&mut settings);
    let mut run = ScenarioRun {
        options,
        world: World::new(
            WorldOptions {
                seed: options.seed,
                profile,
                settings,
            },
            voters,
        ),
        rng: Rng::new(options.seed ^ 0x05CE_1A21),
        progress,
        voters,
        chaos: ChaosState::default(),
        delays: Delays::default(),
        file_watch: None,
        file_flaw,
        ledger: None,
        sick_voters: None,
        journal: None,
        load_time: Duration::ZERO,
        leader_sent: None,
        node_costs: Vec::new(),
        traffic: Traffic::default(),
        resync_costs: Vec::new(),
        run_messages: 0,
        daily_ship_bytes: Vec::new(),
        next_host: 1,
    };
    if matches!(
        options.scenario,
        Scenario::DamagedFiles | Scenario::SickDisks | Scenario::DifferingCopies
    ) {
        run.world.expect_file_faults();
    }
    run.world.trace_nodes(traced);
    // A panic of a machine is reported as a violation.
    let ended = catch_unwind(AssertUnwindSafe(|| run.execute()));
    let ended = ended.unwrap_or_else(|payload| Err(run.panic_violation(payload.as_ref())));
    let actions = run.world.take_full_trace();
    (run.into_result(ended), actions)
}

impl ScenarioRun<'_> {
    fn execute(&mut self) -> Result<(), Violation> {
        self.form_cluster()?;
        let begin = self.world.now();
        let before = self.world.traffic().clone();
        let leader = self.world.leader();
        let sent = leader.map_or(0, |leader| self.world.node(leader).sent_bytes);
        let costs_before = self.costs(leader);
        self.world.set_measuring(true);
        let loaded = match self.options.scenario {
            Scenario::Idle => self.run_idle(),
            Scenario::Membership => self.run_membership_changes(),
            Scenario::Crash => self.run_crashes(),
            Scenario::DeafHost => self.run_deaf_hosts(),
            Scenario::Join => self.run_joins(),
            Scenario::Publish => self.run_publishes(),
            Scenario::Starvation => self.run_starvation(),
            Scenario::LeaderCrash => self.run_leader_crashes(),
            Scenario::MassCrash => self.run_mass_crashes(),
            Scenario::DeadRack => self.run_dead_rack(),
            Scenario::FalseAlarm => self.run_false_alarm(),
            Scenario::Partition => self.run_partitions(),
            Scenario::Chaos => self.run_chaos(),
            Scenario::GrayFailure => self.run_gray_failures(),
            Scenario::Overload => self.run_overload(),
            Scenario::Recovery => self.run_recoveries(),
            Scenario::OldDisk => self.run_old_disks(),
            Scenario::DamagedCopy => self.run_damaged_copies(),
            Scenario::FailingLogs => self.run_failing_logs(),
            Scenario::Pauses => self.run_pauses(),
            Scenario::Ephemeral => self.run_ephemeral_hosts(),
            Scenario::DamagedFiles => self.run_damaged_files(),
            Scenario::SickDisks => self.run_sick_disks(),
            Scenario::DifferingCopies => self.run_differing_copies(),
            Scenario::SlowLinks => self.run_slow_links(),
            Scenario::Watchers => self.run_watchers(),
            Scenario::Region => self.run_region(),
            Scenario::StateMachine => self.run_state_machine(),
            Scenario::Runs => self.run_runs(),
            Scenario::LargeRun => self.run_large_runs(),
            Scenario::Event => self.run_single_events(),
            Scenario::MassStart => self.run_mass_start(),
            Scenario::MassJoin => self.run_mass_join(),
            Scenario::MassPublish => self.run_mass_publish(),
            Scenario::Halves => self.run_halves(),
            Scenario::Nat => self.run_nat(),
            Scenario::Sites => self.run_sites(),
            Scenario::Voyage => self.run_voyage(),
            Scenario::BusyFleet => self.run_busy_fleet(),
            Scenario::Pieces => self.run_pieces(),
        };
        self.world.set_measuring(false);
        self.load_time = self.world.now().since(begin);
        self.traffic = self.world.traffic().since(&before);
        let same_leader = leader.filter(|leader| self.world.leader() == Some(*leader));
        self.leader_sent = same_leader.map(|leader| self.world.node(leader).sent_bytes - sent);
        let since = |(after, before): (NodeCost, NodeCost)| NodeCost {
            sent_bytes: after.sent_bytes - before.sent_bytes,
            steps: after.steps - before.steps,
            ..after
        };
        self.node_costs = self
            .costs(leader)
            .into_iter()
            .zip(costs_before)
            .map(since)
            .collect();
        loaded?;
        self.wait_until_healthy()
    }

    fn costs(&self, leader: Option<Slot>) -> [NodeCost; 3] {
        let of_kind = |kind| self.slots(|node| node.kind == kind);
        [
            ("host", of_kind(NodeKind::Host)),
            ("DNS server", of_kind(NodeKind::Subscriber)),
            ("leader", leader.into_iter().collect()),
        ]
        .map(|(kind, slots)| {
            let nodes = || slots.iter().map(|slot| self.world.node(*slot));
            NodeCost {
                kind,
                nodes: slots.len(),
                sent_bytes: nodes().map(|node| node.sent_bytes).sum(),
                steps: nodes().map(|node| node.steps).sum(),
            }
        })
    }

    /// Adds the voters, the DNS servers and the hosts.
    fn add_nodes(&mut self) {
        let subscribers = self.options.subscribers();
        for number in 1..=self.options.nodes {
            let (name, kind) = match number.checked_sub(self.voters) {
                None | Some(0) => (format!("voter{number}"), NodeKind::Voter),
                Some(rest) if rest <= subscribers => (format!("dns{rest}"), NodeKind::Subscriber),
                Some(_) if self.options.scenario == Scenario::MassJoin => break,
                Some(_) => {
                    let host = self.add_host();
                    if self.options.scenario == Scenario::Nat && number.is_multiple_of(3) {
                        self.world.put_behind_nat(host);
                    }
                    continue;
                }
            };
            self.world.add(node_name(&name), kind, Vec::new());
        }
    }

    /// Bootstraps the cluster with its first voter, and starts the other nodes within a second. A
    /// large cluster is prebuilt instead.
    fn form_cluster(&mut self) -> Result<(), Violation> {
        match self.options.scenario {
            Scenario::Sites | Scenario::Voyage | Scenario::Pieces => self.add_sites(),
            Scenario::BusyFleet => self.add_fleet(),
            Scenario::StateMachine => self.add_nodes_with_programs(),
            _ => self.add_nodes(),
        }
        if self.world.nodes().len() > SimRunOptions::MAX_JOINING as usize {
            return self.start_prebuilt_cluster();
        }
        if self.options.scenario == Scenario::Overload {
            return self.start_on_slow_cores();
        }
        let slots: Vec<Slot> = self.world.nodes().iter().map(|node| node.slot).collect();
        for slot in slots {
            self.world.start(slot)?;
            let pause = match slot {
                Slot(0) => Duration::from_millis(200),
                Slot(_) => self
                    .rng
                    .duration_below(Duration::from_millis(1000) / self.options.nodes),
            };
            self.world.run_for(pause)?;
        }
        match self.options.scenario {
            Scenario::Idle => {
                self.wait_until_healthy()?;
                self.run_for(IDLE_SETTLE_TIME)
            }
            _ => self.wait_until_healthy(),
        }
    }

    /// Starts a prebuilt cluster: first the voters, and the others once there is a leader.
    /// Meanwhile, nodes accept any number of connections, which is cheaper to simulate. The
    /// scenario `mass-start` has the real limits.
    fn start_prebuilt_cluster(&mut self) -> Result<(), Violation> {
        self.world.prebuild_cluster(
            self.voters,
            matches!(self.options.scenario, Scenario::Runs | Scenario::LargeRun),
        );
        let unlimited = TransportLimits {
            max_connections: usize::MAX,
            max_handshakes: usize::MAX,
            ..TransportLimits::default()
        };
        self.world.set_transport_limits(unlimited);
        (0..self.voters).try_for_each(|slot| self.world.start(Slot(slot)))?;
        self.run_for(Duration::from_secs(5))?;
        // Neighbors start together, so that they do not report each other.
        let members = self
            .world
            .cluster_state()
            .into_iter()
            .flat_map(|state| state.neighborhoods().values())
            .flat_map(|one| &one.members);
        let mut slots: Vec<Slot> = members
            .filter_map(|node| self.world.slot_of_member(*node))
            .collect();
        slots.sort_by_key(|slot| self.world.node(*slot).kind);
        for slot in slots {
            self.world.start(slot)?;
            self.run_for(START_INTERVAL.min(Duration::from_secs(5) / self.options.nodes))?;
        }
        self.run_for(Duration::from_secs(5))?;
        self.world.set_transport_limits(TransportLimits::default());
        self.wait_until_healthy()?;
        self.run_for(if self.options.scenario == Scenario::Idle {
            IDLE_SETTLE_TIME
        } else {
            SETTLE_TIME
        })
    }

    /// Adds a host.
    fn add_host(&mut self) -> Slot {
        let number = self.next_host;
        self.next_host += 1;
        let sections = match self.options.scenario {
            Scenario::DeadRack | Scenario::FalseAlarm => roles::checked_sections(number),
            _ => roles::host_sections(number, 0),
        };
        self.world.add(
            node_name(&format!("host{number}")),
            NodeKind::Host,
            sections,
        )
    }

    /// Returns whether the load has lasted long enough.
    fn is_load_finished(&self, begin: Time) -> bool {
        match (
            self.options.duration,
            self.options.scenario.measured_metric(),
        ) {
            (Some(duration), _) => self.world.now().since(begin) >= duration,
            (None, Some(metric)) => self.world.samples().count(metric) >= MIN_SAMPLES,
            (None, None) => self.world.now().since(begin) >= Duration::from_secs(60),
        }
    }

    /// Returns whether a repeated fault has happened often enough: for the given duration,
    /// otherwise `times` times.
    fn has_enough_rounds(&self, begin: Time, rounds: u32, times: u32) -> bool {
        self.options.duration.map_or(rounds >= times, |duration| {
            self.world.now().since(begin) >= duration
        })
    }

    /// Runs the world. Meanwhile clients send requests, and voters report that they hold the CA
    /// key.
    fn run_for(&mut self, duration: Duration) -> Result<(), Violation> {
        let end = self.world.now() + duration;
        while self.world.now() < end {
            let has_clients = self.chaos.clients.is_some() || self.chaos.region_clients.is_some();
            let slice = if has_clients {
                POLL_INTERVAL
            } else {
                POLL_INTERVAL * 5
            };
            self.world.run_for(end.since(self.world.now()).min(slice))?;
            self.read_at_resumed_leaders()?;
            if let Some(clients) = &mut self.chaos.clients {
                clients.act(&mut self.world)?;
                self.world.check_availability()?;
            }
            if let Some(clients) = &mut self.chaos.region_clients {
                clients.act(&mut self.world)?;
            }
            if let Some(watch) = &mut self.file_watch {
                watch.act(&mut self.world, self.file_flaw)?;
            }
            if let Some(ledger) = &mut self.ledger {
                ledger.act(&mut self.world)?;
            }
            if let Some(client) = &mut self.journal {
                client.act(&mut self.world)?;
            }
            if let Some(checker) = &mut self.sick_voters {
                checker.act(&mut self.world)?;
            }
            if let Some(announcer) = &mut self.chaos.ca_key_announcer {
                announcer.act(&mut self.world)?;
            }
            if let Some((goal, slot)) = self.world.convergence().overdue(self.world.now()) {
                return Err(self.world.context(slot).violation(
                    Invariant::L1,
                    format!("it has not reached {goal:?} in time"),
                ));
            }
            (self.progress)(&self.world);
        }
        Ok(())
    }

    /// Runs the world until `is_met` returns true. Returns false if that takes longer than
    /// `timeout`.
    fn wait_until(
        &mut self,
        timeout: Duration,
        is_met: impl Fn(&World) -> bool,
    ) -> Result<bool, Violation> {
        let end = self.world.now() + timeout;
        while !is_met(&self.world) {
            if self.world.now() >= end {
                return Ok(false);
            }
            self.run_for(POLL_INTERVAL)?;
        }
        Ok(true)
    }

    /// Runs the world until the cluster is healthy. After chaos, it must also stay healthy.
    ///
    /// # Errors
    /// L1 or L2, with the first problem that exceeds its time limit.
    fn wait_until_healthy(&mut self) -> Result<(), Violation> {
        let health = HealthChecker::new(self.world.now(), self.world.settings(), BTreeSet::new());
        // Each check visits all nodes.
        let interval = POLL_INTERVAL * (1 + self.options.nodes / 2_500);
        while !health.check(&self.world)? {
            self.run_for(interval)?;
        }
        if matches!(self.options.scenario, Scenario::Chaos | Scenario::Runs) {
            self.run_for(self.world.settings().control.degraded_after)?;
            while !health.check(&self.world)? {
                self.run_for(POLL_INTERVAL)?;
            }
        }
        Ok(())
    }

    /// Waits until the cluster is healthy, and records the time since `begin`.
    fn measure_until_healthy(
        &mut self,
        metric: LatencyMetric,
        begin: Time,
    ) -> Result<(), Violation> {
        self.wait_until_healthy()?;
        self.world.add_sample(metric, self.world.now().since(begin));
        Ok(())
    }

    /// Waits until the cluster is healthy, without requests from clients.
    fn wait_until_healthy_without_clients(&mut self) -> Result<(), Violation> {
        let clients = self.chaos.clients.take();
        let region_clients = self.chaos.region_clients.take();
        self.wait_until_healthy()?;
        self.chaos.clients = clients;
        self.chaos.region_clients = region_clients;
        Ok(())
    }

    /// Checks L1 for the region: without faults and writes, all its readers reach the last record.
    fn wait_for_region_readers(&mut self) -> Result<(), Violation> {
        let set_writing = |run: &mut Self, is_writing| {
            run.chaos
                .region_clients
                .iter_mut()
                .for_each(|clients| clients.set_writing(is_writing))
        };
        set_writing(self, false);
        let end = self.world.now() + RegionClients::catch_up_time(&self.world);
        while let Some(problem) = self
            .chaos
            .region_clients
            .as_ref()
            .and_then(|clients| clients.find_late_reader(&self.world))
        {
            if self.world.now() >= end {
                let at = self.world.context(self.world.leader().unwrap_or(Slot(0)));
                return Err(at.violation(Invariant::L1, format!("the region: {problem}")));
            }
            self.run_for(POLL_INTERVAL)?;
        }
        set_writing(self, true);
        Ok(())
    }

    /// Returns a random host that runs and is a member.
    fn random_host(&mut self) -> Option<Slot> {
        let settled =
            |slot: Slot| self.world.node(slot).view().is_some() && self.world.is_member(slot);
        let hosts: Vec<Slot> = self
            .world
            .nodes()
            .iter()
            .filter(|node| node.kind == NodeKind::Host)
            .map(|node| node.slot)
            .collect();
        let hosts: Vec<Slot> = hosts.into_iter().filter(|slot| settled(*slot)).collect();
        self.rng.sample(&hosts, 1).first().copied()
    }

    fn panic_violation(&self, payload: &(dyn std::any::Any + Send)) -> Violation {
        let text = payload
            .downcast_ref::<&str>()
            .map(|text| (*text).to_owned());
        let text = text
            .or_else(|| payload.downcast_ref::<String>().cloned())
            .unwrap_or_default();
        self.world
            .context(self.world.last_active())
            .violation(Invariant::Sound, format!("panic: {text}"))
    }

    fn into_result(self, ended: Result<(), Violation>) -> RunResult {
        let world = &self.world;
        let violation = ended.err().map(|violation| {
            let mut lines = violation
                .other_node
                .as_ref()
                .map_or_else(Vec::new, |other| world.recent_trace(other));
            lines.extend(world.recent_trace(&violation.node));
            lines.extend(world.describe_voters());
            (violation, lines)
        });
        let mut run_targets = BTreeMap::new();
        for target in world
            .run_checker()
            .runs()
            .flat_map(|run| run.targets().values())
        {
            *run_targets.entry(target.state.name()).or_default() += 1;
        }
        RunResult {
            run_targets,
            run_messages: self.run_messages,
            daily_ship_bytes: self.daily_ship_bytes,
            options: self.options,
            trace: world.trace().to_string(),
            members: world.member_count(),
            events: world.last_committed().0,
            virtual_time: world.now().since_origin(),
            load_time: self.load_time,
            leader_sent: self.leader_sent,
            node_costs: self.node_costs,
            samples: world.samples().clone(),
            traffic: self.traffic,
            resync_costs: self.resync_costs,
            catch_up_sources: world.catch_up_sources(),
            steps: world.steps(),
            incidents: *world.incidents(),
            dropped_frames: world.dropped_frames(),
            checked_requests: world.checked_requests(),
            checked_region_replies: world.checked_region_replies(),
            violation,
        }
    }
}

fn node_name(name: &str) -> NodeName {
    NodeName::new(name).expect("the names made in this program are valid")
}

/// Settings with which further candidates stay spare, to replace a voter.
fn with_three_votes() -> Settings {
    let mut settings = Settings::default();
    settings.control.voters = Some(3);
    settings
}
