//! A simulated node: its disk, its clocks, its faults, and the process that runs now.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::frame::Header;
use hivemind_core::ids::{GroupId, NodeId, NodeName, PublicKey};
use hivemind_core::keys::Keys;
use hivemind_core::machine::{ClusterBootstrap, HaltReason, Machine, StartError, Startup};
use hivemind_core::regions::{RegionState, global_group};
use hivemind_core::role::InstalledRole;
use hivemind_core::settings::Settings;
use hivemind_core::storage::RecoveredRaftLog;
use hivemind_core::time::Time;
use hivemind_core::view::View;
use hivemind_core::wire::host_config::Section;
use hivemind_core::wire::site::{Location, SiteName};
use hivemind_sections::{RemoteServices, used_part};

use crate::byzantine_member::ByzantineMember;
use crate::checkers::opened_on;
use crate::clock::SimClock;
use crate::disk::SimDisk;
use crate::network::Slot;
use crate::process_delay::ProcessDelay;
use crate::process_queue::ProcessQueue;
use crate::program::Program;
use crate::roles::{self, ConfigDirectory, Zone};
use crate::sim_keys::SimKeys;
use crate::text_change::TextChange;
use crate::trace::RecentTrace;
use crate::workers::SimWorkers;
use crate::world::{CommandRunner, SimEvent};

/// The port on which nodes listen for peers.
const PEER_PORT: u16 = 6550;

/// What a simulated node does in the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum NodeKind {
    /// Can vote in the Raft group; has no role.
    Voter,
    /// Subscribes to all configs and answers DNS queries.
    Subscriber,
    /// Publishes a config.
    Host,
    /// Takes part in the region of the scenario `region`.
    RegionHost,
}

/// A simulated node. It outlives its processes and its memberships.
pub struct SimNode {
    /// Index of the node in the world.
    pub slot: Slot,
    /// Name of the node.
    pub name: NodeName,
    /// What the node does in the cluster.
    pub kind: NodeKind,
    /// The application that embeds the node. `None` for a daemon.
    pub program: Option<Program>,
    /// The features that its processes lack, because they run an earlier version.
    pub missing_features: &'static [&'static str],
    /// Key pair of the node.
    pub keys: Arc<SimKeys>,
    /// Address on which it listens for peers.
    pub address: SocketAddr,
    /// Whether it is behind NAT. Without a site, it then advertises no address.
    pub is_behind_nat: bool,
    /// The data centre or ship of the host.
    pub site: Option<SiteName>,
    /// The services of other sites that it uses, if it is on a ship.
    pub remote_services: RemoteServices,
    /// Addresses of the nodes through which it joins. `None`: all voters.
    pub seeds: Option<Vec<SocketAddr>>,
    /// The disk, which outlives the process.
    pub disk: SimDisk,
    /// Time at which the last pending write is durable.
    pub disk_busy_until: Time,
    /// The disk completes no write before this time.
    pub disk_hung_until: Time,
    /// Number of writes that wait for a hung disk.
    pub hung_writes: u32,
    /// Extra time for each write, and the end of this fault.
    pub slow_disk: Option<(Duration, Time)>,
    /// An earlier copy of the disk, to restore later.
    pub disk_backup: Option<Box<SimDisk>>,
    /// What the disk contained before it was last restored from a backup. Other nodes may know of
    /// later starts than the restored disk does.
    pub overwritten_disk: Option<Box<SimDisk>>,
    /// The monotonic and the wall clock.
    pub clock: SimClock,
    /// Inputs that wait for a CPU core.
    pub(super) queue: ProcessQueue<(Time, SimEvent)>,
    /// How late the process handles its inputs.
    pub delay: ProcessDelay,
    /// Present while the node is Byzantine.
    pub byzantine: Option<ByzantineMember>,
    /// Present while a bug changes the commands that it gets from the leader of a region.
    pub command_change: Option<Box<TextChange>>,
    /// Header of the last frame that it sent.
    pub last_header: Option<Header>,
    /// Number of process starts. It identifies the current process.
    pub boot_count: u32,
    /// The sections that the host publishes, like a host file.
    pub sections: Arc<Vec<Section>>,
    /// The running process, if any.
    pub process: Option<Box<Process>>,
    /// Why the last process stopped, if it was not killed.
    pub halt_reason: Option<HaltReason>,
    /// Time since which the process has run without a pause. In the future while it is paused.
    pub stable_since: Time,
    /// Time at which it was killed, until its removal is committed.
    pub crashed_at: Option<Time>,
    /// Bytes that it sent, on the wire.
    pub sent_bytes: u64,
    /// Bytes on the wire between it and other sites, in both directions.
    pub bytes_beyond_site: u64,
    /// Number of frames that it sent.
    pub sent_messages: u64,
    /// Number of inputs that its machines got.
    pub steps: u64,
    /// The most recent actions of the node.
    pub recent_trace: RecentTrace,
}

/// A running process.
pub struct Process {
    /// The state machine under test.
    pub machine: Machine,
    /// The number of its jobs whose end is scheduled.
    pub scheduled_jobs: usize,
    /// The hosts of ships that have connected to it, each with the start of its process.
    pub greeted_by: BTreeMap<Slot, Time>,
    /// Whether an attempt to open the logs of its regions again is scheduled.
    pub is_reopening_logs: bool,
    /// `None` if the machine works on its regions itself.
    pub workers: Option<Arc<SimWorkers>>,
    /// Runs its commands. It is created for the first one.
    pub commands: Option<Box<CommandRunner>>,
    /// Time of its next timeout event in the queue.
    pub next_wakeup: Option<Time>,
    /// The latest view.
    pub view: Option<Arc<View>>,
    /// Node id on the disk when the process started, if it was a member.
    pub previous_node: Option<NodeId>,
    /// Active configs, on a subscriber.
    pub directory: Option<ConfigDirectory>,
    /// DNS zone, on a subscriber.
    pub zone: Option<Zone>,
    /// Time of the start.
    pub started_at: Time,
    /// Time of the start, until the node is a member.
    pub joining_since: Option<Time>,
    /// Time of the start, until the node has caught up.
    pub catching_up_since: Option<Time>,
}

/// Startup parameters that all nodes of a world share.
#[derive(Clone, Debug)]
pub struct SharedStartup {
    /// Seed of the world.
    pub seed: u64,
    /// Settings of every node.
    pub settings: Settings,
    /// Identity of the cluster, for its first node.
    pub bootstrap: ClusterBootstrap,
    /// Addresses of the nodes that joining nodes contact.
    pub seeds: Vec<SocketAddr>,
    /// Whether the cluster has the region `global`.
    pub has_region: bool,
    /// Whether the scenario damages files of records.
    pub has_file_faults: bool,
}

impl SharedStartup {
    /// With every fourth seed, regions keep all but a few records in files. With the others, they
    /// stay in memory, as small regions do.
    pub fn uses_files(&self) -> bool {
        self.has_region && (self.has_file_faults || self.seed % 4 == 3)
    }

    /// See [`World::observed_region`](crate::world::World::observed_region).
    pub(crate) fn observe<'a>(
        &self,
        region: &'a RegionState,
        disk: &SimDisk,
    ) -> Cow<'a, RegionState> {
        if self.has_file_faults && disk.files.has_faults() {
            Cow::Owned(opened_on(region, disk.files.copy_without_faults()))
        } else {
            Cow::Borrowed(region)
        }
    }

    /// Whether the regions have workers and a [lane](hivemind_core::storage::Lane) on the disk, as
    /// in the daemon. A driver needs neither.
    pub fn uses_workers(&self) -> bool {
        self.has_region && self.seed % 2 == 1
    }
}

impl SimNode {
    /// Creates a node without a process.
    pub fn new(slot: Slot, name: NodeName, kind: NodeKind, seed: u64) -> Self {
        SimNode {
            slot,
            name,
            kind,
            program: None,
            missing_features: &[],
            keys: Arc::new(SimKeys::new(seed, u64::from(slot.0))),
            address: peer_address(slot),
            is_behind_nat: false,
            site: None,
            remote_services: RemoteServices::default(),
            seeds: None,
            disk: SimDisk::default(),
            disk_busy_until: Time::ZERO,
            disk_hung_until: Time::ZERO,
            hung_writes: 0,
            slow_disk: None,
            disk_backup: None,
            overwritten_disk: None,
            clock: SimClock::default(),
            queue: ProcessQueue::default(),
            delay: ProcessDelay::default(),
            byzantine: None,
            command_change: None,
            last_header: None,
            boot_count: 0,
            sections: Arc::default(),
            process: None,
            halt_reason: None,
            stable_since: Time::ZERO,
            crashed_at: None,
            sent_bytes: 0,
            bytes_beyond_site: 0,
            sent_messages: 0,
            steps: 0,
            recent_trace: RecentTrace::default(),
        }
    }

    /// Returns whether the disk hangs now.
    pub fn is_disk_hung(&self, now: Time) -> bool {
        now < self.disk_hung_until
    }

    /// Returns the addresses that other nodes can connect to.
    pub fn advertised(&self) -> Vec<SocketAddr> {
        if self.is_behind_nat && self.site.is_none() {
            Vec::new()
        } else {
            vec![self.address]
        }
    }

    /// Returns the shared settings with the location of this node.
    pub fn settings(&self, shared: &SharedStartup) -> Settings {
        let mut settings = shared.settings.clone();
        settings
            .features
            .retain(|name| !self.missing_features.contains(&name.as_str()));
        settings.set_location(
            self.site
                .clone()
                .map(|site| Location::new(site, self.is_behind_nat))
                .as_ref(),
        );
        settings
    }

    /// Returns the public key.
    pub fn key(&self) -> PublicKey {
        self.keys.public()
    }

    /// Returns the roles of the node.
    pub fn roles(&self) -> Vec<InstalledRole> {
        match self.kind {
            NodeKind::Voter => Vec::new(),
            NodeKind::Subscriber => roles::subscriber_roles(),
            NodeKind::Host => roles::host_roles(),
            NodeKind::RegionHost => roles::region_host_roles(),
        }
    }

    /// Starts a process with the existing disk. Slot 0 bootstraps the cluster if `is_bootstrapped`
    /// is false. A disk that is found empty later never bootstraps a second cluster.
    ///
    /// # Errors
    /// As [`Machine::new`].
    pub fn start(
        &mut self,
        shared: &SharedStartup,
        is_bootstrapped: bool,
        now: Time,
    ) -> Result<(), StartError> {
        self.boot_count += 1;
        self.halt_reason = None;
        self.stable_since = now;
        self.delay.reset();
        let startup = Startup {
            name: self.name.clone(),
            addresses: self.advertised(),
            roles: self.roles(),
            groups: shared
                .has_region
                .then(global_group)
                .into_iter()
                .chain(self.program.map(Program::installation))
                .collect(),
            voter_eligible: self.kind == NodeKind::Voter,
            seeds: self
                .seeds
                .as_ref()
                .unwrap_or(&shared.seeds)
                .iter()
                .filter(|seed| **seed != self.address)
                .copied()
                .collect(),
            awaits_seeds: false,
            first_voters: Vec::new(),
            bootstrap: (self.slot == Slot(0) && !is_bootstrapped)
                .then_some(shared.bootstrap.clone()),
            recovered: self.disk.recover(),
            settings: self.settings(shared),
            keys: self.keys.clone(),
            seed: shared.seed ^ (u64::from(self.slot.0) << 32) ^ u64::from(self.boot_count),
        };
        let mut machine = Machine::new(startup, self.clock.read(now))?;
        hivemind_core::set_used_parts(
            &mut machine,
            used_part,
            self.remote_services.labels().cloned(),
        );
        if shared.uses_files() {
            machine.use_record_files(Arc::new(self.disk.files.clone()));
        }
        let workers = shared.uses_workers().then(Arc::<SimWorkers>::default);
        workers
            .iter()
            .for_each(|workers| machine.use_workers(Arc::clone(workers) as _));
        let since = Some(now);
        let previous_node = self
            .disk
            .identity()
            .map(|identity| identity.node)
            .filter(|node| !node.is_none());
        let directory = None;
        let zone = None;
        self.disk.are_group_logs_closed = false;
        self.process = Some(Box::new(Process {
            machine,
            scheduled_jobs: 0,
            greeted_by: BTreeMap::new(),
            is_reopening_logs: false,
            workers,
            commands: None,
            next_wakeup: None,
            view: None,
            previous_node,
            directory,
            zone,
            started_at: now,
            joining_since: since,
            catching_up_since: since,
        }));
        Ok(())
    }

    /// Returns the state of the node as text, for error reports.
    pub fn describe(&self) -> String {
        let Some(process) = &self.process else {
            return format!("{} is dead: {:?}", self.name, self.halt_reason);
        };
        let status = process.machine.status();
        let at = status
            .position
            .map(|position| position.to_string())
            .unwrap_or_default();
        let name = &self.name;
        let node = status.node;
        let phase = status.phase;
        let term = status.term;
        let raft = format!(
            "{:?} in term {term} with leader {:?}",
            status.voting_status, status.leader
        );
        let leader_heartbeat = self.last_header.map(|header| header.leader_heartbeat);
        format!(
            "{name} is {node}, {phase:?} at {at}, {raft}, {:?}, last sent {leader_heartbeat:?}",
            status.condition
        )
    }

    /// Returns the latest view of the running process.
    pub fn view(&self) -> Option<&Arc<View>> {
        self.process.as_ref()?.view.as_ref()
    }

    /// Returns the node id that the running process knows.
    pub fn id(&self) -> Option<NodeId> {
        self.view().map(|view| view.node)
    }

    /// Returns the durable log that the acknowledgments of the voter `id` in a group are about. An
    /// acknowledgment may still be on its way when a backup overwrites the disk. It was true when
    /// it was sent, so the overwritten log counts until the restored one is longer.
    pub fn acknowledged_log(&self, id: NodeId, group: GroupId) -> Option<&RecoveredRaftLog> {
        let current = self.disk.raft_log(group)?;
        let overwritten = self
            .overwritten_disk
            .as_ref()
            .filter(|disk| disk.identity().is_some_and(|identity| identity.node == id));
        let end = |log: &RecoveredRaftLog| {
            log.entries
                .last()
                .map(|entry| (entry.term, entry.index))
                .max(
                    log.snapshot
                        .as_ref()
                        .map(|snapshot| (snapshot.term, snapshot.index)),
                )
        };
        Some(
            overwritten
                .and_then(|disk| disk.raft_log(group))
                .filter(|log| end(log) > end(current))
                .unwrap_or(current),
        )
    }
}

/// Returns the address on which the node in `slot` listens. Each node has its own.
pub fn peer_address(slot: Slot) -> SocketAddr {
    let [high, mid, low] =
        [(slot.0 + 1) >> 16, (slot.0 + 1) >> 8, slot.0 + 1].map(|part| (part & 0xFF) as u8);
    SocketAddr::new(IpAddr::V4(Ipv4Addr::new(10, high, mid, low)), PEER_PORT)
}
