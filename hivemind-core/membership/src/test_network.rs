//! A simulated network for unit tests: many nodes that each run one subsystem, in virtual time. A
//! seed determines the whole run.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{BootNonce, NodeId};
use hivemind_types::rng::Rng;
use hivemind_types::settings::Settings;
use hivemind_types::time::{Now, Time, Timestamp};

use crate::context::timers::Timer;
use crate::context::transmit::Transmit;
use crate::context::{Context, Recipient, Report};
use crate::fixture::TestContext;
use crate::protocol::frame::{Channel, DATAGRAM_LIMIT, Header, LeaderHeartbeat};
use crate::protocol::node_message::{NodeFrame, NodeMessage};

/// The size of the IP, UDP and QUIC headers of a frame, in bytes.
const PACKET_HEADER_BYTES: usize = 70;

/// What each node of a [`TestNetwork`] runs: the state machine of a subsystem, and what the test
/// records about it.
pub(crate) trait Subsystem: Sized {
    type Output: Clone;

    fn handle_message(&mut self, sender: &Header, message: NodeMessage, ctx: &mut Context<'_>);
    fn handle_timer(&mut self, timer: Timer, ctx: &mut Context<'_>);
    fn poll_output(&mut self) -> Option<Self::Output>;

    /// If the output starts a write to disk, returns its number.
    fn handle_output(&mut self, output: Self::Output, ctx: &mut Context<'_>) -> Option<u64>;

    /// A write to disk is complete.
    fn handle_persisted(&mut self, number: u64, _ctx: &mut Context<'_>) {
        unreachable!("this subsystem did not start the write {number}")
    }

    /// Sees each frame before it leaves, and may change it. If the result is false, the frame is
    /// not sent.
    fn filter_outgoing(&mut self, _to: NodeId, _frame: &mut NodeFrame, _rng: &mut Rng) -> bool {
        true
    }

    /// Called after each step, for example to check invariants.
    fn after_step(_net: &mut TestNetwork<Self>) {}
}

/// What a node did, in [`TestNetwork::log`].
#[derive(Clone, Debug, PartialEq)]
#[expect(clippy::large_enum_variant, reason = "tests match the message")]
pub(crate) enum Action<O> {
    Output(O),
    Send(NodeId, NodeMessage),
}

/// What each node did, and when.
type Log<O> = Vec<(Time, NodeId, Action<O>)>;

/// What a node waits for, besides its timers.
enum Arrival {
    Frame(Box<NodeFrame>),
    Persisted { boot: BootNonce, number: u64 },
}

struct Node<S> {
    subsystem: S,
    context: TestContext,
    is_running: bool,
    paused_until: Time,
    /// The entry of this node in [`TestNetwork::timers`].
    next_timer: Option<Time>,
    /// When the last write to disk completes.
    last_write: Time,
}

pub(crate) struct TestNetwork<S: Subsystem> {
    pub(crate) now: Time,
    /// What all wall clocks show at [`Time::ZERO`].
    pub(crate) wall_clock: Timestamp,
    pub(crate) settings: Settings,
    /// The complete cluster state. Nodes may know less.
    pub(crate) cluster_state: ClusterState,
    pub(crate) rng: Rng,
    /// The minimum and the maximum time that a frame takes.
    pub(crate) latency: (Duration, Duration),
    /// The minimum and the maximum time that a write to disk takes.
    pub(crate) disk_latency: (Duration, Duration),
    pub(crate) loss_ppm: u32,
    pub(crate) duplicate_ppm: u32,
    /// Frames from the first to the second node are lost.
    pub(crate) cut: BTreeSet<(NodeId, NodeId)>,
    pub(crate) frames: u64,
    pub(crate) sent_bytes: BTreeMap<NodeId, usize>,
    /// What all nodes did since the test set this to an empty list.
    pub(crate) log: Option<Log<S::Output>>,
    nodes: BTreeMap<NodeId, Node<S>>,
    /// When the next timer of each node is due.
    timers: BTreeSet<(Time, NodeId)>,
    /// By time. The number keeps the order of arrivals at the same time.
    arrivals: BTreeMap<(Time, u64), (NodeId, Arrival)>,
    arrival_count: u64,
}

impl<S: Subsystem> TestNetwork<S> {
    /// A fast network without loss. No node has started.
    pub(crate) fn of_cluster(cluster_state: ClusterState, seed: u64) -> Self {
        TestNetwork {
            now: Time::from_origin(Duration::from_secs(1)),
            wall_clock: Timestamp(1_000_000),
            settings: Settings::default(),
            cluster_state,
            rng: Rng::new(seed),
            latency: (Duration::from_micros(200), Duration::from_micros(2_000)),
            disk_latency: (Duration::from_millis(1), Duration::from_millis(1)),
            loss_ppm: 0,
            duplicate_ppm: 0,
            cut: BTreeSet::new(),
            frames: 0,
            sent_bytes: BTreeMap::new(),
            log: None,
            nodes: BTreeMap::new(),
            timers: BTreeSet::new(),
            arrivals: BTreeMap::new(),
            arrival_count: 0,
        }
    }

    /// Starts or restarts a node.
    pub(crate) fn start_node(&mut self, id: NodeId, subsystem: S) {
        let former = self
            .nodes
            .get(&id)
            .map(|former| (former.context.boot.count(), former.next_timer));
        let (starts, next_timer) = former.unwrap_or_default();
        let mut context = TestContext::new(id.counter());
        context.rng = self.rng.fork();
        context.boot = BootNonce::new(starts + 1, self.rng.next() as u32);
        let node = Node {
            subsystem,
            context,
            is_running: true,
            paused_until: Time::ZERO,
            next_timer,
            last_write: Time::ZERO,
        };
        self.nodes.insert(id, node);
        self.update_next_timer(id);
    }

    /// Stops a node. The test can still read its state.
    pub(crate) fn stop_node(&mut self, id: NodeId) {
        self.nodes
            .get_mut(&id)
            .expect("the node has started")
            .is_running = false;
        self.update_next_timer(id);
    }

    /// For `time`, the node reads nothing and handles no timers.
    pub(crate) fn pause(&mut self, id: NodeId, time: Duration) {
        self.nodes
            .get_mut(&id)
            .expect("the node has started")
            .paused_until = self.now + time;
        self.update_next_timer(id);
    }

    /// Cuts all links between two groups of nodes.
    pub(crate) fn partition(&mut self, one: &[NodeId], other: &[NodeId]) {
        self.cut.extend(
            one.iter()
                .flat_map(|&a| other.iter().flat_map(move |&b| [(a, b), (b, a)])),
        );
    }

    pub(crate) fn node(&self, id: NodeId) -> &S {
        &self.nodes[&id].subsystem
    }

    pub(crate) fn node_mut(&mut self, id: NodeId) -> &mut S {
        &mut self
            .nodes
            .get_mut(&id)
            .expect("the node has started")
            .subsystem
    }

    /// All nodes, including those that do not run.
    pub(crate) fn nodes(&self) -> impl Iterator<Item = (NodeId, &S)> {
        self.nodes.iter().map(|(id, node)| (*id, &node.subsystem))
    }

    /// The ids of the running nodes.
    pub(crate) fn ids(&self) -> Vec<NodeId> {
        self.nodes
            .iter()
            .filter(|(_, node)| node.is_running)
            .map(|(id, _)| *id)
            .collect()
    }

    /// All reports of a node since its start.
    pub(crate) fn reports(&self, id: NodeId) -> impl Iterator<Item = &Report> {
        self.nodes[&id].context.out.reports.iter()
    }

    pub(crate) fn total_bytes(&self) -> usize {
        self.sent_bytes.values().sum()
    }

    /// The messages in the log, with sender and recipient.
    pub(crate) fn sent(&self) -> impl Iterator<Item = (NodeId, NodeId, &NodeMessage)> {
        let log = self.log.as_ref().expect("the test started a log").iter();
        log.filter_map(|(_, from, action)| {
            if let Action::Send(to, message) = action {
                Some((*from, *to, message))
            } else {
                None
            }
        })
    }

    /// Calls a node, and handles the outputs and messages that follow.
    pub(crate) fn with<T>(
        &mut self,
        id: NodeId,
        call: impl FnOnce(&mut S, &mut Context<'_>) -> T,
    ) -> T {
        let node = self.nodes.get_mut(&id).expect("the node has started");
        let wall = Timestamp(self.wall_clock.0 + self.now.since_origin().as_millis() as u64);
        node.context.now = Now {
            time: self.now,
            wall,
        };
        let mut ctx = Context {
            settings: &self.settings,
            ..node.context.ctx()
        };
        let result = call(&mut node.subsystem, &mut ctx);
        let mut writes = Vec::new();
        while let Some(output) = node.subsystem.poll_output() {
            if let Some(log) = &mut self.log {
                log.push((self.now, id, Action::Output(output.clone())));
            }
            writes.extend(node.subsystem.handle_output(output, &mut ctx));
        }
        let boot = node.context.boot;
        let sent = node.context.take_transmits();
        for number in writes {
            let time = self.now + self.random_duration(self.disk_latency);
            let last = &mut self
                .nodes
                .get_mut(&id)
                .expect("the node has started")
                .last_write;
            *last = time.max(*last);
            let time = *last;
            self.schedule(time, id, Arrival::Persisted { boot, number });
        }
        sent.into_iter().for_each(|message| self.send(id, message));
        self.update_next_timer(id);
        result
    }

    fn send(
        &mut self,
        from: NodeId,
        Transmit {
            to,
            channel,
            message,
        }: Transmit,
    ) {
        let Recipient::Node(to) = to else {
            panic!("subsystems only send to members")
        };
        assert_ne!(from, to, "a node does not send to itself");
        let node = self.nodes.get_mut(&from).expect("the node has started");
        let position = self.cluster_state.position();
        let header = Header {
            cluster: Some(self.cluster_state.cluster()),
            epoch: position.epoch,
            from,
            boot: node.context.boot,
            index: position.index,
            chain: Header::chain_prefix(&position),
            leader_heartbeat: LeaderHeartbeat {
                term: 7,
                count: 100_000,
            },
            clock: 1_800_000_000,
        };
        let mut frame = NodeFrame { header, message };
        if !node
            .subsystem
            .filter_outgoing(to, &mut frame, &mut self.rng)
        {
            return;
        }
        let bytes = frame.encode().len();
        assert!(
            channel != Channel::Datagram || bytes <= DATAGRAM_LIMIT,
            "a datagram of {bytes} bytes"
        );
        self.frames += 1;
        *self.sent_bytes.entry(from).or_default() += bytes + PACKET_HEADER_BYTES;
        if let Some(log) = &mut self.log {
            log.push((self.now, from, Action::Send(to, frame.message.clone())));
        }
        if self.cut.contains(&(from, to)) || self.rng.chance_ppm(self.loss_ppm) {
            return;
        }
        if self.duplicate_ppm > 0 && self.rng.chance_ppm(self.duplicate_ppm) {
            let time = self.now + self.random_duration(self.latency);
            let duplicate = NodeFrame {
                header: frame.header,
                message: frame.message.clone(),
            };
            self.schedule(time, to, Arrival::Frame(Box::new(duplicate)));
        }
        let time = self.now + self.random_duration(self.latency);
        self.schedule(time, to, Arrival::Frame(Box::new(frame)));
    }

    fn random_duration(&mut self, (min, max): (Duration, Duration)) -> Duration {
        min + self.rng.duration_below(max - min)
    }

    fn schedule(&mut self, time: Time, id: NodeId, arrival: Arrival) {
        self.arrivals
            .insert((time, self.arrival_count), (id, arrival));
        self.arrival_count += 1;
    }

    fn update_next_timer(&mut self, id: NodeId) {
        let node = self.nodes.get_mut(&id).expect("the node has started");
        let next = match node.context.timers.next_due() {
            Some(due) if node.is_running => Some(due.max(node.paused_until)),
            _ => None,
        };
        if let Some(former) = std::mem::replace(&mut node.next_timer, next) {
            self.timers.remove(&(former, id));
        }
        self.timers.extend(next.map(|due| (due, id)));
    }

    pub(crate) fn run(&mut self, time: Duration) {
        self.run_until(time, |_| false);
    }

    /// Advances the time until `done`, at most by `max`. Returns whether `done` became true.
    pub(crate) fn run_until(&mut self, max: Duration, done: impl Fn(&Self) -> bool) -> bool {
        let end = self.now + max;
        while !done(self) {
            if !self.step(end) {
                self.now = end;
                return done(self);
            }
        }
        true
    }

    /// Handles the next arrival or timer, if it is due by `end`.
    pub(crate) fn step(&mut self, end: Time) -> bool {
        let arrival = self.arrivals.first_key_value().map(|((time, _), _)| *time);
        let timer = self.timers.first().copied();
        match (arrival, timer) {
            (Some(time), _) if time <= end && timer.is_none_or(|(due, _)| time <= due) => {
                self.now = time;
                let (_, (id, arrival)) = self.arrivals.pop_first().expect("there is an arrival");
                self.handle_arrival(id, arrival);
            }
            (_, Some((due, id))) if due <= end => {
                self.now = self.now.max(due);
                let node = self.nodes.get_mut(&id).expect("the node has started");
                let timer = node
                    .context
                    .timers
                    .take_due(self.now)
                    .expect("a timer is due");
                self.with(id, |subsystem, ctx| subsystem.handle_timer(timer, ctx));
            }
            _ => return false,
        }
        S::after_step(self);
        true
    }

    fn handle_arrival(&mut self, id: NodeId, arrival: Arrival) {
        let Some(node) = self.nodes.get(&id).filter(|node| node.is_running) else {
            return;
        };
        if node.paused_until > self.now {
            // After a pause, the late timers come first. This is the worst order.
            return self.schedule(node.paused_until + Duration::from_nanos(1), id, arrival);
        }
        let boot = node.context.boot;
        self.with(id, |subsystem, ctx| match arrival {
            Arrival::Frame(frame) => subsystem.handle_message(&frame.header, frame.message, ctx),
            Arrival::Persisted {
                boot: started,
                number,
            } if started == boot => subsystem.handle_persisted(number, ctx),
            Arrival::Persisted { .. } => {}
        });
    }
}
