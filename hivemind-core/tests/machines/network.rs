//! A simulated network of machines in virtual time. No frame is lost. A frame takes 1 ms, and a
//! write 0.5 ms.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hivemind_core::NodeFrame;
use hivemind_core::context::Report;
use hivemind_core::frame::Channel;
use hivemind_core::groups::GroupHealth;
use hivemind_core::ids::{
    ClusterId, GroupId, Index, NodeId, NodeName, PublicKey, RequestId, Seq, WriteId,
};
use hivemind_core::keys::{Keys, hash};
use hivemind_core::machine::{
    ClusterBootstrap, Destination, Effect, HaltReason, InputAnswer, Machine, MachineInput, Phase,
    RecoveryError, Reply, Startup,
};
use hivemind_core::regions::global_group;
use hivemind_core::settings::Settings;
use hivemind_core::storage::Write;
use hivemind_core::time::{Now, Time, Timestamp};
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::Event;
use hivemind_core::wire::host_config::Section;
use hivemind_core::wire::recovery::Recovery;
use hivemind_core::wire::site::{Location, SiteName};

pub(crate) use hivemind_types::testing::fixture::{FakeKeys, kind, role as spec};

use super::content::{Content, KeySet};
use super::memory_disk::Disk;
pub(crate) use super::node_kind::NodeKind;
use super::script_output;

pub(crate) const CLUSTER: ClusterId = ClusterId(0xC1);
pub(crate) const TAG: u64 = 0x7A6;
const LATENCY: Duration = Duration::from_millis(1);
/// A NAT forgets a mapping after this time without a frame from the inside.
const NAT_TIMEOUT: Duration = Duration::from_secs(20);
/// The same for the NAT of a ship.
const SHIP_NAT_TIMEOUT: Duration = Duration::from_secs(30);
pub(crate) const SYNC: Duration = Duration::from_micros(500);

pub(crate) fn keys_of(name: &str) -> FakeKeys {
    FakeKeys(PublicKey(hash(&[b"key of ", name.as_bytes()]).0))
}

pub(crate) fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

pub(crate) struct TestNode {
    pub(crate) keys: FakeKeys,
    pub(crate) address: SocketAddr,
    pub(crate) machine: Option<Machine>,
    pub(crate) replies: BTreeMap<RequestId, Reply>,
    pub(crate) halted: Option<HaltReason>,
    /// All reports, except about dropped frames.
    pub(crate) reports: Vec<Report>,
    /// The versions that each role returned last, if it returns versions.
    pub(crate) desired_versions: BTreeMap<usize, BTreeMap<NodeName, Seq>>,
    /// How far its wall clock is ahead of that of a new node.
    pub(crate) clock_offset: Duration,
    node_kind: NodeKind,
    seeds: Vec<SocketAddr>,
    awaits_seeds: bool,
    first_voters: Vec<PublicKey>,
    pub(crate) disk: Disk,
    /// The number of syncs that it has requested.
    pub(crate) syncs: u64,
    starts: u64,
    is_isolated: bool,
    /// If the node is behind NAT: when it last sent a frame to each node.
    nat_mappings: Option<BTreeMap<String, Time>>,
    site: Option<SiteName>,
}

/// A frame with its sender and recipient. [`Network::replay`] delivers it again.
#[derive(Clone)]
pub(crate) struct CapturedFrame {
    pub(crate) from: String,
    pub(crate) to: String,
    pub(crate) channel: Channel,
    pub(crate) bytes: Bytes,
}

enum Pending {
    Frame {
        from: String,
        to: String,
        channel: Channel,
        bytes: Bytes,
    },
    Stored {
        at: String,
        start: u64,
        write_id: WriteId,
        writes: Vec<Write>,
    },
}

/// The nodes, and the frames and writes that are on their way.
pub(crate) struct Network {
    pub(crate) now: Time,
    pub(crate) nodes: BTreeMap<String, TestNode>,
    pub(crate) settings: Settings,
    /// The time that a frame takes.
    pub(crate) latency: Duration,
    /// Whether the nodes install the region `global`.
    pub(crate) has_region: bool,
    /// What the hosts of the region `eu` expect in it.
    pub(crate) content: Content,
    /// Those of them that install no state machine.
    pub(crate) daemons: BTreeSet<String>,
    /// Whether regions keep their records in files. Jobs take no time.
    pub(crate) uses_files: bool,
    /// One line for each effect and frame, if a test wants them.
    pub(crate) lines: Option<Vec<String>>,
    /// All frames that any node sent, if a test wants them.
    pub(crate) sent_frames: Option<Vec<(Channel, Bytes)>>,
    /// All frames with an existing recipient, delivered or not, if a test wants them.
    pub(crate) captured: Option<Vec<CapturedFrame>>,
    /// The key and join index of every node id. No id may be assigned twice.
    has_forged_cluster: bool,
    pub(crate) memberships: BTreeMap<NodeId, (PublicKey, Index)>,
    /// Pairs of sender and recipient between which frames are lost.
    cut_links: BTreeSet<(String, String)>,
    /// By recipient and key of the sender: the node that used this key last.
    connections: BTreeMap<(String, PublicKey), String>,
    pending: BTreeMap<(Time, u64), Pending>,
    count: u64,
}

impl Network {
    pub(crate) fn new() -> Self {
        Network {
            now: Time::from_origin(Duration::from_secs(1)),
            nodes: BTreeMap::new(),
            settings: Settings::default(),
            latency: LATENCY,
            has_region: false,
            content: Content::Records,
            daemons: BTreeSet::new(),
            uses_files: false,
            lines: None,
            sent_frames: None,
            captured: None,
            has_forged_cluster: false,
            memberships: BTreeMap::new(),
            cut_links: BTreeSet::new(),
            connections: BTreeMap::new(),
            pending: BTreeMap::new(),
            count: 0,
        }
    }

    /// Adds a malicious node that pretends to be the only voter of the cluster. Node ids are then
    /// no longer unique.
    pub(crate) fn bootstrap_forged_cluster(&mut self, name: &str) {
        self.has_forged_cluster = true;
        self.bootstrap(name, NodeKind::Voter);
    }

    /// Adds the first node of the cluster.
    pub(crate) fn bootstrap(&mut self, name: &str, node_kind: NodeKind) {
        self.add(name, node_kind, &[]);
        self.boot(
            name,
            Some(ClusterBootstrap {
                cluster: CLUSTER,
                tag: TAG,
                admissions: None,
            }),
        );
    }

    /// Adds a node that joins through the nodes of `via`.
    pub(crate) fn start(&mut self, name: &str, node_kind: NodeKind, via: &[&str]) {
        self.add(name, node_kind, via);
        self.boot(name, None);
    }

    /// Adds a node behind a NAT of its own.
    pub(crate) fn start_behind_nat(&mut self, name: &str, node_kind: NodeKind, via: &[&str]) {
        self.add(name, node_kind, via);
        self.set_behind_nat(name, true);
        self.boot(name, None);
    }

    /// Adds a node with a site. Without `via`, it is the first one of the cluster.
    pub(crate) fn start_in_site(
        &mut self,
        name: &str,
        node_kind: NodeKind,
        via: &[&str],
        site: &str,
        is_behind_nat: bool,
    ) {
        self.add(name, node_kind, via);
        self.set_behind_nat(name, is_behind_nat);
        self.set_site(name, Some(site));
        self.boot(
            name,
            via.is_empty().then_some(ClusterBootstrap {
                cluster: CLUSTER,
                tag: TAG,
                admissions: None,
            }),
        );
    }

    /// Moves a node to a site. Its settings change at its next start.
    pub(crate) fn set_site(&mut self, name: &str, site: Option<&str>) {
        self.node_mut(name).site =
            site.map(|site| SiteName::new(site).expect("the sites in tests are valid"));
    }

    /// Cuts or repairs all links between the nodes of a site and the others.
    pub(crate) fn cut_site(&mut self, site: &str, is_cut: bool) {
        let is_inside = |name: &String| {
            self.nodes[name]
                .site
                .as_ref()
                .is_some_and(|own| own.as_str() == site)
        };
        let (inside, outside): (Vec<String>, Vec<String>) =
            self.nodes.keys().cloned().partition(is_inside);
        for (one, other) in inside
            .iter()
            .flat_map(|one| outside.iter().map(move |other| (one, other)))
        {
            self.cut_link(one, other, is_cut);
            self.cut_link(other, one, is_cut);
        }
    }

    /// Moves a node behind NAT, or back. Its settings change at its next start.
    pub(crate) fn set_behind_nat(&mut self, name: &str, is_behind_nat: bool) {
        self.node_mut(name).nat_mappings = is_behind_nat.then(BTreeMap::new);
    }

    /// Ends all connections through a NAT that this node has, at either end.
    pub(crate) fn drop_nat_mappings(&mut self, name: &str) {
        for (inside, node) in &mut self.nodes {
            node.nat_mappings.iter_mut().for_each(|mappings| {
                mappings.retain(|outside, _| inside != name && outside != name)
            });
        }
    }

    /// Whether no NAT drops a frame between these nodes.
    pub(crate) fn passes_nat(&self, from: &str, to: &str) -> bool {
        let site = &self.nodes[to].site;
        if site.is_some() && *site == self.nodes[from].site {
            return true;
        }
        let timeout = if site.is_some() {
            SHIP_NAT_TIMEOUT
        } else {
            NAT_TIMEOUT
        };
        let is_open = |mappings: &BTreeMap<String, Time>| {
            mappings
                .get(from)
                .is_some_and(|sent| self.now.since(*sent) < timeout)
        };
        self.nodes[to].nat_mappings.as_ref().is_none_or(is_open)
    }

    /// Adds a node that knows no other, and waits for [`Network::set_seeds`].
    pub(crate) fn start_without_seeds(&mut self, name: &str, node_kind: NodeKind) {
        self.add(name, node_kind, &[]);
        self.node_mut(name).awaits_seeds = true;
        self.boot(name, None);
    }

    /// Adds a node that joins through the nodes of `via`, and knows the voters that admitted it.
    pub(crate) fn start_admitted_by(
        &mut self,
        name: &str,
        node_kind: NodeKind,
        via: &[&str],
        voters: &[&str],
    ) {
        self.add(name, node_kind, via);
        self.set_first_voters(name, voters);
        self.boot(name, None);
    }

    /// Sets the voters that admitted a node. Takes effect at its next start.
    pub(crate) fn set_first_voters(&mut self, name: &str, voters: &[&str]) {
        let first_voters = voters
            .iter()
            .map(|voter| self.nodes[*voter].keys.public())
            .collect();
        self.node_mut(name).first_voters = first_voters;
    }

    /// Tells a node through which addresses to join.
    pub(crate) fn set_seeds(&mut self, name: &str, addresses: Vec<SocketAddr>) {
        self.handle(name, MachineInput::SeedsChanged { addresses });
    }

    fn add(&mut self, name: &str, node_kind: NodeKind, via: &[&str]) {
        let address = SocketAddr::from((
            [
                10,
                0,
                0,
                u8::try_from(self.nodes.len() + 1).expect("few nodes"),
            ],
            6550,
        ));
        let seeds = via.iter().map(|seed| self.nodes[*seed].address).collect();
        let node = TestNode {
            keys: keys_of(name),
            address,
            machine: None,
            replies: BTreeMap::new(),
            halted: None,
            reports: Vec::new(),
            desired_versions: BTreeMap::new(),
            clock_offset: Duration::ZERO,
            node_kind,
            seeds,
            awaits_seeds: false,
            first_voters: Vec::new(),
            disk: Disk::default(),
            syncs: 0,
            starts: 0,
            is_isolated: false,
            nat_mappings: None,
            site: None,
        };
        self.nodes.insert(name.into(), node);
    }

    pub(crate) fn kill(&mut self, name: &str) {
        self.node_mut(name).machine = None;
    }

    pub(crate) fn lose_log(&mut self, name: &str) {
        self.node_mut(name).disk.lose_log();
    }

    pub(crate) fn lose_disk(&mut self, name: &str) {
        self.node_mut(name).disk = Disk::default();
    }

    pub(crate) fn disk(&self, name: &str) -> Disk {
        self.nodes[name].disk.clone()
    }

    pub(crate) fn replace_disk(&mut self, name: &str, disk: Disk) {
        self.node_mut(name).disk = disk;
    }

    /// Adds a node with the key of the node `original` and a copy of its disk.
    pub(crate) fn start_copy(
        &mut self,
        name: &str,
        node_kind: NodeKind,
        original: &str,
        disk: Disk,
    ) {
        self.add(name, node_kind, &[]);
        let keys = self.nodes[original].keys;
        let seeds = self.nodes[original].seeds.clone();
        let node = self.node_mut(name);
        node.keys = keys;
        node.seeds = seeds;
        node.disk = disk;
        self.boot(name, None);
    }

    /// Adds a node whose disk has the result of `writes`, which gets the key and address of the
    /// node.
    pub(crate) fn start_from(
        &mut self,
        name: &str,
        node_kind: NodeKind,
        writes: impl FnOnce(FakeKeys, SocketAddr) -> Vec<Write>,
    ) {
        self.add(name, node_kind, &[]);
        let node = self.node_mut(name);
        writes(node.keys, node.address)
            .into_iter()
            .for_each(|write| node.disk.write(write));
        self.boot(name, None);
    }

    /// Cuts or repairs a link in one direction.
    pub(crate) fn cut_link(&mut self, from: &str, to: &str, is_cut: bool) {
        let link = (from.to_owned(), to.to_owned());
        if is_cut {
            self.cut_links.insert(link);
        } else {
            self.cut_links.remove(&link);
        }
    }

    /// Delivers a frame once more, at once.
    pub(crate) fn replay(&mut self, frame: &CapturedFrame) {
        let peer = self.nodes[&frame.from].keys.0;
        let source = self.nodes[&frame.from].address;
        let channel = frame.channel;
        let bytes = frame.bytes.clone();
        self.handle(
            &frame.to,
            MachineInput::Received {
                peer,
                source,
                channel,
                bytes,
                queued_for: Duration::ZERO,
            },
        );
    }

    /// Restarts a node with other settings.
    pub(crate) fn restart_as(&mut self, name: &str, node_kind: NodeKind) {
        self.node_mut(name).node_kind = node_kind;
        self.boot(name, None);
    }

    pub(crate) fn restart(&mut self, name: &str) {
        self.boot(name, None);
    }

    /// Cuts or repairs all links of a node, in both directions.
    pub(crate) fn isolate(&mut self, name: &str, is_isolated: bool) {
        self.node_mut(name).is_isolated = is_isolated;
    }

    pub(crate) fn node_mut(&mut self, name: &str) -> &mut TestNode {
        self.nodes
            .get_mut(name)
            .unwrap_or_else(|| panic!("no node {name}"))
    }

    pub(crate) fn boot(&mut self, name: &str, bootstrap: Option<ClusterBootstrap>) {
        self.drop_nat_mappings(name);
        let now = self.wall(name);
        let mut settings = self.settings.clone();
        let has_region = self.has_region;
        let uses_files = self.uses_files;
        let runs_program = self.content == Content::StateMachine && !self.daemons.contains(name);
        let node = self.node_mut(name);
        node.starts += 1;
        if let Some(site) = &node.site {
            settings.set_location(Some(&Location::new(
                site.clone(),
                node.nat_mappings.is_some(),
            )));
        }
        let mut groups = if has_region {
            vec![global_group()]
        } else {
            Vec::new()
        };
        if runs_program
            && matches!(
                node.node_kind,
                NodeKind::RegionHost | NodeKind::RegionVoter | NodeKind::VotingHost
            )
        {
            groups.push(KeySet::installed());
        }
        let roles = node.node_kind.roles();
        // A copy of a node has the same name, followed by a hyphen and a suffix.
        let own_name = name.split('-').next().expect("a split has a first part");
        let seed = hash(&[name.as_bytes(), &node.starts.to_be_bytes()]).prefix();
        let startup = Startup {
            name: NodeName::new(own_name).expect("the names in tests are valid"),
            addresses: if node.nat_mappings.is_some() && node.site.is_none() {
                Vec::new()
            } else {
                vec![node.address]
            },
            roles,
            groups,
            voter_eligible: matches!(
                node.node_kind,
                NodeKind::Voter
                    | NodeKind::VotingHost
                    | NodeKind::VotingSubscriber
                    | NodeKind::RegionVoter
            ),
            seeds: node.seeds.clone(),
            awaits_seeds: node.awaits_seeds,
            first_voters: node.first_voters.clone(),
            bootstrap,
            recovered: node.disk.recover(),
            settings,
            keys: Arc::new(node.keys),
            seed,
        };
        let machine = node
            .machine
            .insert(Machine::new(startup, now).expect("a machine starts"));
        if uses_files {
            machine.use_record_files(Arc::new(node.disk.files.clone()));
        }
        self.run_effects(name);
    }

    /// The clocks of a node.
    pub(crate) fn wall(&self, name: &str) -> Now {
        let since =
            u64::try_from((self.now.since_origin() + self.nodes[name].clock_offset).as_millis())
                .expect("a short run");
        Now {
            time: self.now,
            wall: Timestamp(1_000_000 + since),
        }
    }

    /// Gives a node an input, and carries out the effects.
    pub(crate) fn handle(&mut self, name: &str, input: MachineInput) {
        self.answer_to(name, input);
    }

    /// Like [`Network::handle`], and returns the [`InputAnswer`]. `None` if there is none, or if
    /// the node does not run.
    pub(crate) fn answer_to(&mut self, name: &str, input: MachineInput) -> Option<InputAnswer> {
        let now = self.wall(name);
        let answer = self
            .node_mut(name)
            .machine
            .as_mut()?
            .handle_input(input, now);
        self.run_effects(name);
        answer
    }

    /// The statement with which a running node would continue the cluster alone.
    pub(crate) fn plan_recovery(
        &mut self,
        name: &str,
        last_generation: u16,
        number: u32,
    ) -> Result<Recovery, RecoveryError> {
        match self.answer_to(
            name,
            MachineInput::PlanRecovery {
                last_generation,
                number,
            },
        ) {
            Some(InputAnswer::RecoveryPlan(plan)) => plan,
            other => panic!("not a plan: {other:?}"),
        }
    }

    /// Calls a method of a running machine, and carries out the effects.
    pub(crate) fn call<T>(&mut self, name: &str, call: impl FnOnce(&mut Machine) -> T) -> T {
        let result = call(self.node_mut(name).machine.as_mut().expect("the node runs"));
        self.run_effects(name);
        result
    }

    /// Lets a node ask the voters of all groups, for at most two seconds.
    pub(crate) fn survey(&mut self, name: &str) -> BTreeMap<GroupId, GroupHealth> {
        let Some(InputAnswer::SurveyStarted(id)) = self.answer_to(name, MachineInput::StartSurvey)
        else {
            panic!("{name} does not run")
        };
        let end = self.now + seconds(2);
        loop {
            let answer = self.answer_to(name, MachineInput::PollSurvey { id });
            let Some(InputAnswer::Survey(Some(result))) = answer else {
                panic!("the survey has ended: {answer:?}")
            };
            if result.is_complete || self.now >= end {
                return result.groups;
            }
            self.run(Duration::from_millis(5));
        }
    }

    fn run_effects(&mut self, name: &str) {
        while let Some(effect) = self
            .node_mut(name)
            .machine
            .as_mut()
            .and_then(Machine::poll_effect)
        {
            if let Some(line) = self
                .lines
                .is_some()
                .then(|| script_output::effect(&effect))
                .flatten()
            {
                self.note(format!("{name}: {line}"));
            }
            match effect {
                Effect::Store { write_id, writes } => {
                    let start = self.node_mut(name).starts;
                    self.node_mut(name).syncs += 1;
                    self.schedule(
                        SYNC,
                        Pending::Stored {
                            at: name.into(),
                            start,
                            write_id,
                            writes,
                        },
                    );
                }
                Effect::Send { to, channel, bytes } => self.send(name, &to, channel, bytes),
                Effect::Reply { request, reply } => {
                    drop(self.node_mut(name).replies.insert(request, reply))
                }
                Effect::Halt(reason) => {
                    self.node_mut(name).machine = None;
                    self.node_mut(name).halted = Some(reason);
                }
                Effect::Applied { event, .. } => self.check_node_ids(&event),
                Effect::Desired { role, desired } => {
                    if let Some(versions) = desired.downcast_ref::<BTreeMap<NodeName, Seq>>() {
                        self.node_mut(name)
                            .desired_versions
                            .insert(role, versions.clone());
                    }
                }
                Effect::Report(Report::Dropped { .. })
                | Effect::View { .. }
                | Effect::Order(_)
                | Effect::ReadOutput(_) => {}
                Effect::Report(report) => self.node_mut(name).reports.push(report),
            }
        }
        while self.uses_files && self.nodes[name].disk.files.jobs() > 0 {
            self.nodes[name].disk.files.run_job(0);
        }
        if let Some(machine) = &self.nodes[name].machine {
            hivemind_core::assert_no_replica_panicked(machine);
        }
    }

    fn check_node_ids(&mut self, event: &Event) {
        if let Event::Joined { member, .. } = event
            && !self.has_forged_cluster
        {
            let known = *self
                .memberships
                .entry(member.node)
                .or_insert((member.key, member.joined));
            assert_eq!(
                known,
                (member.key, member.joined),
                "{} was assigned twice",
                member.node
            );
        }
    }

    fn send(&mut self, from: &str, to: &Destination, channel: Channel, bytes: Bytes) {
        if let Some(sent_frames) = &mut self.sent_frames {
            sent_frames.push((channel, bytes.clone()));
        }
        let Some(to) = self.target(from, to) else {
            return;
        };
        if let Some(line) = self
            .lines
            .is_some()
            .then(|| script_output::frame(&bytes, channel))
            .flatten()
        {
            self.note(format!("{from} -> {to} {line}"));
        }
        if let Some(captured) = &mut self.captured {
            captured.push(CapturedFrame {
                from: from.to_owned(),
                to: to.clone(),
                channel,
                bytes: bytes.clone(),
            });
        }
        let link = (from.to_owned(), to.clone());
        if !self.nodes[from].is_isolated
            && !self.nodes[&to].is_isolated
            && !self.cut_links.contains(&link)
            && self.passes_nat(from, &to)
        {
            let now = self.now;
            if let Some(mappings) = &mut self.node_mut(from).nat_mappings {
                mappings.insert(to.clone(), now);
            }
            self.schedule(
                self.latency,
                Pending::Frame {
                    from: from.into(),
                    to,
                    channel,
                    bytes,
                },
            );
        }
    }

    /// The recipient of a frame. If copies of a node have the same key, it is the one at a given
    /// address, or else the one that last sent a frame.
    fn target(&self, from: &str, to: &Destination) -> Option<String> {
        let Some(key) = to.key else {
            return self
                .nodes
                .iter()
                .find(|(_, node)| to.addresses.contains(&node.address))
                .map(|(name, _)| name.clone());
        };
        let with_key: Vec<&String> = self
            .nodes
            .iter()
            .filter(|(_, node)| node.keys.0 == key)
            .map(|(name, _)| name)
            .collect();
        if let [only] = with_key[..] {
            return Some(only.clone());
        }
        let addressed = to.addresses.iter().find_map(|address| {
            with_key
                .iter()
                .find(|name| self.nodes[**name].address == *address)
        });
        addressed
            .map(|name| (*name).clone())
            .or_else(|| self.connections.get(&(from.to_owned(), key)).cloned())
    }

    fn schedule(&mut self, delay: Duration, event: Pending) {
        self.pending.insert((self.now + delay, self.count), event);
        self.count += 1;
    }

    fn note(&mut self, line: String) {
        let micros = self.now.since_origin().as_micros();
        if let Some(lines) = &mut self.lines {
            lines.push(format!(
                "{}.{:04} {line}",
                micros / 1_000_000,
                micros % 1_000_000 / 100
            ));
        }
    }

    fn next_timeout(&self) -> Option<(Time, String)> {
        let due = |(name, node): (&String, &TestNode)| {
            node.machine
                .as_ref()?
                .poll_timeout()
                .map(|due| (due, name.clone()))
        };
        self.nodes.iter().filter_map(due).min()
    }

    /// Advances the time without running any machine.
    pub(crate) fn skip_time(&mut self, time: Duration) {
        self.now = self.now + time;
    }

    /// Advances the time. Returns how many timeouts were due.
    pub(crate) fn run(&mut self, time: Duration) -> usize {
        let end = self.now + time;
        let mut woken = 0;
        loop {
            let timeout = self.next_timeout();
            let event = self.pending.keys().next().map(|(at, _)| *at);
            let Some(at) = timeout
                .iter()
                .map(|(at, _)| *at)
                .chain(event)
                .min()
                .filter(|at| *at <= end)
            else {
                break;
            };
            self.now = self.now.max(at);
            if event == Some(at) {
                let (_, event) = self.pending.pop_first().expect("there is a first one");
                self.handle_pending(event);
            } else if let Some((_, name)) = timeout {
                woken += 1;
                self.handle(&name, MachineInput::Timeout);
            }
        }
        self.now = end;
        woken
    }

    fn handle_pending(&mut self, event: Pending) {
        match event {
            Pending::Frame {
                from,
                to,
                channel,
                bytes,
            } => {
                let peer = self.nodes[&from].keys.0;
                let source = self.nodes[&from].address;
                let sender = self.nodes[&from].machine.as_ref().filter(|machine| {
                    machine
                        .settings()
                        .location()
                        .is_some_and(|at| at.is_behind_nat)
                });
                if let Some(features) = sender.map(|machine| machine.settings().features.clone()) {
                    self.handle(&to, MachineInput::Connected { peer, features });
                }
                self.connections.insert((to.clone(), peer), from);
                self.handle(
                    &to,
                    MachineInput::Received {
                        peer,
                        source,
                        channel,
                        bytes,
                        queued_for: Duration::ZERO,
                    },
                );
            }
            Pending::Stored {
                at,
                start,
                write_id,
                writes,
            } => {
                if self.node_mut(&at).starts == start {
                    let result = self.node_mut(&at).disk.store(write_id, writes);
                    self.handle(&at, result);
                }
            }
        }
    }

    pub(crate) fn publish(&mut self, name: &str, request: u64, body: &str) {
        let section = Section {
            kind: kind("host"),
            body: Bytes::copy_from_slice(body.as_bytes()),
        };
        self.handle(
            name,
            MachineInput::Publish {
                request: RequestId(request),
                sections: vec![section],
            },
        );
    }

    pub(crate) fn propose(&mut self, name: &str, request: u64, operation: ControlOperation) {
        self.handle(
            name,
            MachineInput::Propose {
                request: RequestId(request),
                operation,
            },
        );
    }

    /// The outcome of a proposal, if the node has replied.
    pub(crate) fn outcome(&self, name: &str, request: u64) -> Option<&Outcome> {
        match self.nodes[name].replies.get(&RequestId(request))? {
            Reply::Proposed(outcome) => Some(outcome),
            other => panic!("not the reply to a proposal: {other:?}"),
        }
    }

    pub(crate) fn machine(&self, name: &str) -> &Machine {
        self.nodes[name]
            .machine
            .as_ref()
            .unwrap_or_else(|| panic!("{name} is not running"))
    }

    pub(crate) fn node(&self, name: &str) -> NodeId {
        self.machine(name).status().node
    }

    /// The first section of the config of `host`, as the node `at` sees it.
    pub(crate) fn config_text(&self, at: &str, host: &str) -> Option<String> {
        let view = self.nodes[at].machine.as_ref()?.view()?;
        let config = view.config_of(&NodeName::new(host).expect("the names in tests are valid"))?;
        config
            .config
            .sections
            .first()
            .map(|section| String::from_utf8_lossy(&section.body).into_owned())
    }

    /// Advances the time, and calls `check` every 5 ms.
    pub(crate) fn run_checked(&mut self, time: Duration, mut check: impl FnMut(&Network)) {
        let end = self.now + time;
        while self.now < end {
            self.run(Duration::from_millis(5));
            check(self);
        }
    }

    pub(crate) fn phase(&self, name: &str) -> Option<Phase> {
        self.nodes[name]
            .machine
            .as_ref()
            .map(|machine| machine.status().phase)
    }
}

impl CapturedFrame {
    pub(crate) fn decoded(&self) -> NodeFrame {
        NodeFrame::decode(&self.bytes, self.channel).expect("machines send valid frames")
    }
}
