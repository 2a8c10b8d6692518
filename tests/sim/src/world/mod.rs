//! The simulated world: all nodes, their network and disks, a queue of future events, and the
//! checkers.
//!
//! A world depends only on its options: it reads no clock, and its seed decides all random choices.
//! [`World::step`] handles the next event.
//!
//! | module | job |
//! |---|---|
//! | `driver` | does what the driver of a real node does: inputs in, effects out |
//! | `handshakes` | opens connections |
//! | `slow_links` | sends frames packet by packet, and reports round trips and progress |
//! | `cpu_scheduling` | lets processes share CPU cores |
//! | `effect_checks` | passes effects to the checkers, the measurements and the trace |
//! | `client_requests`, `region_requests` | requests of clients, and what the checkers learn from them |
//! | `commands` | runs the commands of runs on each host |
//! | `programs` | nodes with a state machine of their own |
//! | `faults` | causes faults |
//! | `reverts` | returns virtual machines to snapshots |

mod client_requests;
mod commands;
mod cpu_scheduling;
mod driver;
mod effect_checks;
mod event;
mod faults;
mod handshakes;
mod log_failures;
mod programs;
mod record_files;
mod recovery;
mod region_copies;
mod region_requests;
mod reverts;
mod sites;
mod slow_links;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::cluster_state::ClusterState;
use hivemind_core::ids::{
    ClusterId, GroupId, Index, NeighborhoodId, NodeId, NodeName, PublicKey, RequestId,
};
use hivemind_core::keys::Keys;
use hivemind_core::machine::{ClusterBootstrap, Effect, MachineInput, Reply};
use hivemind_core::regions::GLOBAL;
use hivemind_core::rng::Rng;
use hivemind_core::settings::Settings;
use hivemind_core::time::Time;
use hivemind_core::wire::codec;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::host_config::Section;

pub use self::commands::CommandRunner;
pub(crate) use self::event::SimEvent;
pub use self::faults::CutDirection;
use self::region_requests::RegionVoters;
use crate::checkers::{CheckContext, Checkers, ClientRequest, Invariant, Violation};
use crate::convergence::{ConvergenceTimers, Goal};
use crate::cpu_scheduler::CpuScheduler;
use crate::fault_profile::FaultProfile;
use crate::incidents::{Incident, IncidentCounts};
use crate::latency_samples::{LatencyMetric, LatencySamples};
use crate::network::{Network, Slot};
use crate::node::{NodeKind, Process, SharedStartup, SimNode, peer_address};
use crate::prebuilt_cluster;
use crate::roles::resolves;
use crate::time_queue::TimeQueue;
use crate::trace::{FullTrace, TraceEntry, TraceHash};
use crate::traffic::Traffic;
pub use recovery::BackupWithFiles;

/// Seed, faults and settings of a world.
#[derive(Clone, Debug)]
pub struct WorldOptions {
    /// Seed of all random choices.
    pub seed: u64,
    /// Behaviour of links, disks and clocks.
    pub profile: FaultProfile,
    /// Settings of every node.
    pub settings: Settings,
}

/// An entry of the event queue.
#[derive(Debug)]
struct ScheduledEvent {
    event: SimEvent,
    /// True if the event was due before, but the process could not handle it yet.
    was_deferred: bool,
}

/// A local request that waits for its reply.
#[derive(Debug)]
struct PendingRequest {
    slot: Slot,
    sent_at: Time,
    purpose: RequestPurpose,
}

/// The purpose of a local request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RequestPurpose {
    /// Publish sections, and measure how long they take to become active everywhere.
    Publish,
    /// Publish the host file at startup.
    PublishFile,
    Propose,
    Read,
    /// Read or change the records of the region.
    UseRegion,
    /// Begin a new generation.
    Recover,
}

impl RequestPurpose {
    fn text(self) -> &'static str {
        match self {
            RequestPurpose::Publish => "publish",
            RequestPurpose::PublishFile => "publish its file",
            RequestPurpose::Propose => "propose",
            RequestPurpose::Read => "read",
            RequestPurpose::UseRegion => "use the region",
            RequestPurpose::Recover => "recover",
        }
    }
}

impl PendingRequest {
    /// Returns the request for the availability checker, if the control plane must respond to it.
    fn client_request(&self) -> Option<ClientRequest> {
        match self.purpose {
            RequestPurpose::Publish
            | RequestPurpose::PublishFile
            | RequestPurpose::UseRegion
            | RequestPurpose::Recover => None,
            RequestPurpose::Propose => Some(ClientRequest {
                slot: self.slot,
                sent_at: self.sent_at,
                is_read: false,
            }),
            RequestPurpose::Read => Some(ClientRequest {
                slot: self.slot,
                sent_at: self.sent_at,
                is_read: true,
            }),
        }
    }
}

/// Events that new nodes received in their first seconds, counted by sender.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CatchUpSources {
    /// Events received from voters.
    pub voters: u64,
    /// Events received from other members.
    pub others: u64,
}

/// A simulated world.
pub struct World {
    now: Time,
    shared: SharedStartup,
    profile: FaultProfile,
    queue: TimeQueue<ScheduledEvent>,
    /// The CPU cores that all processes share. Without them, every input is handled when it
    /// arrives.
    cores: Option<CpuScheduler>,
    network: Network,
    /// The delay of slow links that each process knows, by its slot and its peer.
    reported_delays: BTreeMap<(Slot, Slot), Duration>,
    nodes: Vec<SimNode>,
    slots_by_key: BTreeMap<PublicKey, Slot>,
    slots_by_address: BTreeMap<SocketAddr, Slot>,
    slots_by_name: BTreeMap<NodeName, Slot>,
    /// The last slice with which a host of each neighborhood has started.
    slices: BTreeMap<NeighborhoodId, Option<ClusterState>>,
    disks_rng: Rng,
    crash_rng: Rng,
    fault_rng: Rng,
    incidents: IncidentCounts,
    /// The current generation. Nodes that still follow a former one are not checked against the
    /// history.
    generation: u16,
    /// Whether the voters were reverted, so that there is no single history to check against.
    is_forked: bool,
    /// The latest term in which a leader was elected.
    term: u64,
    /// Each leader, with the time at which it was elected.
    leader_history: Vec<(Slot, Time)>,
    /// True once there were as many voters as the settings want.
    had_enough_voters: bool,
    /// The region that clients use, and its voters.
    region: GroupId,
    region_voters: RegionVoters,
    checkers: Checkers,
    convergence: ConvergenceTimers,
    catch_up_sources: CatchUpSources,
    /// Sender of the frame that is being handled.
    current_sender: Option<Slot>,
    traffic: Traffic,
    trace: TraceHash,
    full_trace: FullTrace,
    steps: u64,
    pending_requests: BTreeMap<RequestId, PendingRequest>,
    replies: BTreeMap<RequestId, Reply>,
    next_request: u64,
    /// Buffer for the effects of one step, to reuse its memory.
    effects: Vec<Effect>,
    /// Whether latencies are measured now.
    is_measuring: bool,
    dropped_frames: u64,
    /// The node whose machine was called last. After a panic, this is the node that panicked.
    last_active: Slot,
}

impl World {
    /// Creates a world without nodes at time 0. Joining nodes contact the first `voters` slots.
    pub fn new(options: WorldOptions, voters: u32) -> Self {
        let mut rng = Rng::new(options.seed);
        let bootstrap = ClusterBootstrap {
            cluster: ClusterId(rng.next()),
            tag: rng.next(),
            admissions: None,
        };
        let mut settings = options.settings;
        settings.control.recovery_key = Some(recovery::recovery_key(options.seed).public());
        let seeds = (0..voters).map(|slot| peer_address(Slot(slot))).collect();
        World {
            now: Time::ZERO,
            shared: SharedStartup {
                seed: options.seed,
                settings,
                bootstrap,
                seeds,
                has_region: true,
                has_file_faults: false,
            },
            network: Network::new(options.profile.clone(), rng.fork()),
            profile: options.profile,
            queue: TimeQueue::default(),
            cores: None,
            reported_delays: BTreeMap::new(),
            nodes: Vec::new(),
            slots_by_key: BTreeMap::new(),
            slots_by_address: BTreeMap::new(),
            slots_by_name: BTreeMap::new(),
            slices: BTreeMap::new(),
            disks_rng: rng.fork(),
            crash_rng: rng.fork(),
            fault_rng: rng.fork(),
            incidents: IncidentCounts::default(),
            generation: 1,
            is_forked: false,
            term: 0,
            leader_history: Vec::new(),
            had_enough_voters: false,
            region: GLOBAL,
            region_voters: RegionVoters::default(),
            checkers: Checkers::default(),
            convergence: ConvergenceTimers::default(),
            catch_up_sources: CatchUpSources::default(),
            current_sender: None,
            traffic: Traffic::default(),
            trace: TraceHash::default(),
            full_trace: FullTrace::default(),
            steps: 0,
            pending_requests: BTreeMap::new(),
            replies: BTreeMap::new(),
            next_request: 1,
            effects: Vec::new(),
            is_measuring: false,
            dropped_frames: 0,
            last_active: Slot(0),
        }
    }

    /// Adds a node. [`World::start`] starts its process.
    pub fn add(&mut self, name: NodeName, kind: NodeKind, sections: Vec<Section>) -> Slot {
        let slot = Slot(u32::try_from(self.nodes.len()).expect("fewer nodes than 2^32"));
        let mut node = SimNode::new(slot, name.clone(), kind, self.shared.seed);
        node.sections = Arc::new(sections);
        node.clock = self.draw_clock();
        self.slots_by_key.insert(node.key(), slot);
        self.slots_by_address.insert(node.address, slot);
        self.slots_by_name.insert(name, slot);
        self.nodes.push(node);
        self.network.add();
        slot
    }

    /// Prepares all disks as if the nodes had joined a cluster and then lost power. The first
    /// `voters` nodes vote. [`World::start`] resumes them.
    pub fn prebuild_cluster(&mut self, voters: u32, has_region: bool) {
        self.shared.has_region = has_region;
        let cluster_state =
            prebuilt_cluster::write_disks(&self.shared, &mut self.nodes, u64::from(voters));
        let at = CheckContext {
            slot: Slot(0),
            name: &self.nodes[0].name,
            time: self.now,
        };
        self.checkers.history.begin(cluster_state, at);
    }

    /// Changes the limits of all nodes.
    pub fn set_transport_limits(&mut self, limits: crate::dialer::TransportLimits) {
        self.network.set_limits(limits);
    }

    /// Makes a node join through the given nodes instead of all voters.
    pub fn join_through(&mut self, slot: Slot, through: &[Slot]) {
        self.nodes[slot.index()].seeds =
            Some(through.iter().map(|&member| peer_address(member)).collect());
    }

    /// Starts the process of a node with its existing disk. Does nothing if one runs.
    ///
    /// # Errors
    /// [`Invariant::Sound`] if the machine cannot start from its own data.
    pub fn start(&mut self, slot: Slot) -> Result<(), Violation> {
        if self.nodes[slot.index()].process.is_some() {
            return Ok(());
        }
        let node = &mut self.nodes[slot.index()];
        node.crashed_at = None;
        // The history begins anew with each generation.
        let is_bootstrapped = self.generation > 1 || self.checkers.history.has_begun();
        let started = node.start(&self.shared, is_bootstrapped, self.now);
        if let Err(error) = started {
            return Err(self.context(slot).violation(
                Invariant::Sound,
                format!("the node does not start: {error}"),
            ));
        }
        self.share_memory(slot);
        let boot_count = self.nodes[slot.index()].boot_count;
        self.network.process_started(slot, boot_count);
        self.checkers.process_started(slot);
        self.record(slot, TraceEntry::Started);
        self.trace.add_word(u64::from(slot.0) << 8 | 1);
        self.apply_effects(slot, None)?;
        self.publish_file(slot)
    }

    /// Nodes that start with equal cluster states keep only one in memory.
    fn share_memory(&mut self, slot: Slot) -> Option<()> {
        let node = &mut self.nodes[slot.index()];
        let state = &self
            .checkers
            .history
            .at(node.process.as_ref()?.machine.status().position?.index)?
            .cluster_state;
        let id = state.member_by_key(&node.key())?.node;
        let shared = if node.kind == NodeKind::Host {
            let slice = self.slices.entry(state.neighborhood_of(id)?.0).or_default();
            if slice
                .as_ref()
                .is_none_or(|slice| slice.position() != state.position())
            {
                *slice = state.slice_for(id);
            }
            slice.as_ref()?
        } else {
            state
        };
        node.process.as_mut()?.machine.share_memory_with(shared);
        Some(())
    }

    /// A host publishes its host file at every start, like the daemon, whether it is a member yet
    /// or not.
    fn publish_file(&mut self, slot: Slot) -> Result<(), Violation> {
        let node = &self.nodes[slot.index()];
        if node.kind != NodeKind::Host || node.process.is_none() || node.sections.is_empty() {
            return Ok(());
        }
        let sections = node.sections.as_ref().clone();
        self.send_request(slot, RequestPurpose::PublishFile, |request| {
            MachineInput::Publish { request, sections }
        })
        .map(drop)
    }

    /// Kills the process of a node, like `kill -9`. Writes that are not durable are lost.
    pub fn kill(&mut self, slot: Slot) {
        self.observe_running_groups();
        let node = &mut self.nodes[slot.index()];
        if node.process.take().is_none() {
            return;
        }
        node.crashed_at = Some(self.now);
        self.incidents.count(Incident::Crash);
        self.crash_disk(slot);
        self.process_gone(slot);
        self.record(slot, TraceEntry::Killed);
    }

    /// Cleans up after a process that has stopped.
    fn process_gone(&mut self, slot: Slot) {
        let node = &mut self.nodes[slot.index()];
        node.disk_busy_until = self.now;
        node.disk.files.drop_jobs();
        node.hung_writes = 0;
        node.queue = Default::default();
        self.network.process_stopped(slot);
        self.reported_delays
            .retain(|(one, other), _| *one != slot && *other != slot);
        let callers = self
            .cores
            .as_mut()
            .map(|cores| cores.process_stopped(slot))
            .unwrap_or_default();
        callers
            .into_iter()
            .for_each(|caller| self.start_dials(caller));
        self.checkers.process_gone(slot);
        self.convergence.process_gone(slot, self.now);
        self.pending_requests
            .retain(|_, request| request.slot != slot);
        self.checkers.linearizability.process_gone(slot);
        self.checkers.regions.process_gone(slot);
        self.trace.add_word(u64::from(slot.0) << 8 | 2);
    }

    /// Makes a node publish sections, and measures how long they take to become active everywhere.
    /// `None` if no process runs, or if it is paused.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn publish(
        &mut self,
        slot: Slot,
        sections: Vec<Section>,
    ) -> Result<Option<RequestId>, Violation> {
        let node = &mut self.nodes[slot.index()];
        let mut merged: BTreeMap<_, _> = node
            .sections
            .iter()
            .map(|section| (section.kind.clone(), section.clone()))
            .collect();
        merged.extend(
            sections
                .iter()
                .map(|section| (section.kind.clone(), section.clone())),
        );
        merged.retain(|_, section| !section.body.is_empty());
        node.sections = Arc::new(merged.into_values().collect());
        self.send_request(slot, RequestPurpose::Publish, |request| {
            MachineInput::Publish { request, sections }
        })
    }

    /// Gives a running node the results of its port probes.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn report_ports(
        &mut self,
        slot: Slot,
        probes: hivemind_sections::PortProbes,
    ) -> Result<(), Violation> {
        self.handle_input(slot, MachineInput::PortsTried(Arc::new(probes)), None)
    }

    /// Makes a node propose an operation. `None` if no process runs, or if it is paused.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn propose(
        &mut self,
        slot: Slot,
        operation: ControlOperation,
    ) -> Result<Option<RequestId>, Violation> {
        self.send_request(slot, RequestPurpose::Propose, |request| {
            MachineInput::Propose { request, operation }
        })
    }

    /// Makes a node do a linearizable read. `None` if no process runs, or if it is paused.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn read(&mut self, slot: Slot) -> Result<Option<RequestId>, Violation> {
        self.send_request(slot, RequestPurpose::Read, |request| MachineInput::Read {
            request,
        })
    }

    fn send_request(
        &mut self,
        slot: Slot,
        purpose: RequestPurpose,
        input: impl FnOnce(RequestId) -> MachineInput,
    ) -> Result<Option<RequestId>, Violation> {
        let node = &self.nodes[slot.index()];
        if node.process.is_none() || node.delay.stalled_until(self.now).is_some() {
            return Ok(None);
        }
        let request = RequestId(self.next_request);
        self.next_request += 1;
        self.pending_requests.insert(
            request,
            PendingRequest {
                slot,
                sent_at: self.now,
                purpose,
            },
        );
        self.trace.add_word(u64::from(slot.0) << 8 | 5);
        self.record(slot, TraceEntry::Requested(purpose.text()));
        let input = input(request);
        if self.cores.is_some() {
            let boot_count = self.nodes[slot.index()].boot_count;
            self.schedule(
                self.now,
                SimEvent::DriverInput {
                    slot,
                    boot_count,
                    input: input.into(),
                },
            );
        } else {
            self.handle_input(slot, input, None)?;
        }
        Ok(Some(request))
    }

    /// Takes the reply to a request, if it has arrived.
    pub fn take_reply(&mut self, request: RequestId) -> Option<Reply> {
        self.replies.remove(&request)
    }

    /// Runs the world for `duration` of virtual time.
    ///
    /// # Errors
    /// The first violation.
    pub fn run_for(&mut self, duration: Duration) -> Result<(), Violation> {
        let end = self.now + duration;
        while self.queue.next_time().is_some_and(|at| at <= end) {
            self.step()?;
        }
        self.now = end;
        Ok(())
    }

    /// Measures how long it takes until no subscriber's DNS server has an address for `name`.
    pub fn measure_removal_from_dns(&mut self, name: &NodeName, since: Time) {
        let remaining = self.subscribers_where(|process| {
            process
                .zone
                .as_ref()
                .is_some_and(|zone| resolves(zone, name))
        });
        self.convergence.start(
            Goal::RemovedFromDns(name.clone()),
            LatencyMetric::RemovedFromDns,
            since,
            self.now,
            remaining,
        );
    }

    fn subscribers_where(&self, is_wanted: impl Fn(&Process) -> bool) -> BTreeSet<Slot> {
        let live = self.nodes.iter().filter(|node| {
            node.kind == NodeKind::Subscriber && !self.network.is_isolated(node.slot)
        });
        live.filter_map(|node| Some((node.slot, node.process.as_ref()?)))
            .filter(|(_, process)| is_wanted(process))
            .map(|(slot, _)| slot)
            .collect()
    }

    /// Starts or stops latency measurements. Measurements in progress continue.
    pub fn set_measuring(&mut self, is_measuring: bool) {
        self.is_measuring = is_measuring;
    }

    /// Returns the settings of every node.
    pub fn settings(&self) -> &Settings {
        &self.shared.settings
    }

    /// Returns the behaviour of links, disks and clocks.
    pub fn profile(&self) -> &FaultProfile {
        &self.profile
    }

    /// Returns the virtual time.
    pub fn now(&self) -> Time {
        self.now
    }

    /// Returns all nodes, in the order of their slots.
    pub fn nodes(&self) -> &[SimNode] {
        &self.nodes
    }

    /// Returns a node.
    pub fn node(&self, slot: Slot) -> &SimNode {
        &self.nodes[slot.index()]
    }

    /// Returns the slot of the node with this name.
    pub fn slot_of_name(&self, name: &NodeName) -> Option<Slot> {
        self.slots_by_name.get(name).copied()
    }

    /// Returns the index of the last committed event.
    pub fn last_committed(&self) -> Index {
        self.checkers.last_committed()
    }

    /// Returns the number of members, according to the committed events.
    pub fn member_count(&self) -> usize {
        self.cluster_state()
            .map_or(0, |cluster_state| cluster_state.member_ids().len())
    }

    /// Returns whether a node is a member, according to the committed events.
    pub fn is_member(&self, slot: Slot) -> bool {
        let key = self.nodes[slot.index()].key();
        self.cluster_state()
            .is_some_and(|cluster_state| cluster_state.member_by_key(&key).is_some())
    }

    /// Returns the slot of a member, even if another process runs there now.
    pub fn slot_of_member(&self, node: NodeId) -> Option<Slot> {
        self.slots_by_key
            .get(&self.cluster_state()?.member(node)?.key)
            .copied()
    }

    /// Returns the latencies measured so far.
    pub fn samples(&self) -> &LatencySamples {
        &self.convergence.samples
    }

    /// Returns the measurements in progress.
    pub fn convergence(&self) -> &ConvergenceTimers {
        &self.convergence
    }

    /// Returns the slot of the leader, if there is one.
    pub fn leader(&self) -> Option<Slot> {
        let leads = |node: &&SimNode| {
            let status = node
                .process
                .as_ref()
                .map(|process| process.machine.status());
            status.is_some_and(|status| status.leader == Some(status.node))
        };
        self.nodes
            .iter()
            .filter(|node| node.kind == NodeKind::Voter)
            .find(leads)
            .map(|node| node.slot)
    }

    /// Returns what was sent so far.
    pub fn traffic(&self) -> &Traffic {
        &self.traffic
    }

    /// Returns the hash over everything that happened so far.
    pub fn trace(&self) -> TraceHash {
        self.trace
    }

    /// Returns the number of events handled.
    pub fn steps(&self) -> u64 {
        self.steps
    }

    /// Returns the incident counts so far.
    pub fn incidents(&self) -> &IncidentCounts {
        &self.incidents
    }

    /// Returns the number of events that new nodes received, by sender.
    pub fn catch_up_sources(&self) -> CatchUpSources {
        self.catch_up_sources
    }

    /// Adds a latency sample.
    pub fn add_sample(&mut self, metric: LatencyMetric, took: Duration) {
        self.convergence.samples.add(metric, took);
    }

    /// Returns the encoded size of a host's config, as stored on its own disk.
    pub fn config_size(&self, slot: Slot) -> u64 {
        let own_config = self.nodes[slot.index()].disk.recover().own_config;
        own_config.map_or(0, |config| codec::encode(&config).len() as u64)
    }

    /// Returns the number of frames that nodes dropped as invalid.
    pub fn dropped_frames(&self) -> u64 {
        self.dropped_frames
    }

    /// Returns the node whose machine was called last.
    pub fn last_active(&self) -> Slot {
        self.last_active
    }

    /// Returns the current time and node, for a violation.
    pub fn context(&self, slot: Slot) -> CheckContext<'_> {
        CheckContext {
            slot,
            name: &self.nodes[slot.index()].name,
            time: self.now,
        }
    }

    /// Returns the state of each voter as text.
    pub fn describe_voters(&self) -> Vec<String> {
        let may_vote = self
            .nodes
            .iter()
            .filter(|node| node.kind == NodeKind::Voter);
        may_vote.map(|node| node.describe()).collect()
    }

    /// Returns the most recent actions of a node as text, the oldest first.
    pub fn recent_trace(&self, name: &NodeName) -> Vec<String> {
        self.slot_of_name(name).map_or_else(Vec::new, |slot| {
            self.nodes[slot.index()]
                .recent_trace
                .text(name, |slot| &self.nodes[slot.index()].name)
        })
    }

    /// Records all actions of these nodes from now on. The run stays the same.
    pub fn trace_nodes(&mut self, names: &[NodeName]) {
        self.full_trace = FullTrace::of(names);
    }

    /// Removes and returns the actions of the nodes given to [`World::trace_nodes`], the oldest
    /// first.
    pub fn take_full_trace(&mut self) -> Vec<String> {
        self.full_trace.take_lines()
    }

    fn schedule(&mut self, at: Time, event: SimEvent) {
        self.queue.push(
            at,
            ScheduledEvent {
                event,
                was_deferred: false,
            },
        );
    }

    fn record(&mut self, slot: Slot, entry: TraceEntry) {
        self.full_trace
            .add(self.now, &self.nodes[slot.index()].name, || {
                entry.text(&|slot| &self.nodes[slot.index()].name)
            });
        self.nodes[slot.index()].recent_trace.push(self.now, entry);
    }
}
