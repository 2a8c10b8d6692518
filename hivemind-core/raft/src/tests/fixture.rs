//! A state machine that lists numbers, and a cluster that runs it in virtual time.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use hivemind_types::ReadError;
use hivemind_types::error::SnapshotError;
use hivemind_types::ids::{BootNonce, GroupId, Index, NodeId, ProposalId};
use hivemind_types::keys::Keys;
use hivemind_types::rng::Rng;
use hivemind_types::settings::Settings;
use hivemind_types::testing::fixture::{FakeKeys, id};
use hivemind_types::time::{Now, Time, Timestamp};
use hivemind_types::wire::codec;
use hivemind_types::wire::command::Proposal;
use serde::{Deserialize, Serialize};

use crate::{
    Channel, ComparisonMessage, Configuration, Environment, GroupMessage, GroupOutput, GroupTimer,
    Link, LocalStorage, NoCatchUp, NotApplied, RaftGroup, RecoveredRaftLog, STREAM_LIMIT,
    StateMachine, VotingChange,
};

const GROUP: GroupId = GroupId(1);

/// The applied proposals, in order.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Numbers {
    applied: Vec<(ProposalId, u32)>,
    configuration: Configuration,
    time: Timestamp,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Applied,
    NotApplied(NotApplied),
}

impl From<NotApplied> for Outcome {
    fn from(reason: NotApplied) -> Self {
        Outcome::NotApplied(reason)
    }
}

#[derive(Clone)]
pub(crate) enum Message {
    Group(GroupMessage<u32, Outcome>),
    Comparison(ComparisonMessage),
}

impl LocalStorage for Numbers {
    type CatchUp = NoCatchUp;
}

impl StateMachine for Numbers {
    type Command = u32;
    type Outcome = Outcome;
    type Event = ();
    type Encoder = Bytes;
    type Message = Message;
    type Context<'a> = Host;

    const HAS_OBSERVED_MEMBERS: bool = false;
    const MAX_PROPOSAL_BYTES: usize = 1 << 10;
    const MAX_SNAPSHOT_BYTES: usize = 1 << 20;
    const HAS_LARGE_STATE: bool = false;

    fn apply(
        &mut self,
        proposal: &Proposal<u32>,
        _: &dyn Keys,
    ) -> Result<(Vec<()>, Outcome), ReadError> {
        if self.known_outcome(proposal.id, None).is_none() {
            self.applied.push((proposal.id, proposal.command));
            self.time = self.time.max(proposal.time);
        }
        Ok((Vec::new(), Outcome::Applied))
    }

    fn known_outcome(&self, id: ProposalId, _: Option<&u32>) -> Option<Outcome> {
        let is_known = self.applied.iter().any(|(known, _)| *known == id);
        is_known.then_some(Outcome::Applied)
    }

    fn effects(&self) -> Option<u64> {
        Some(self.position().0)
    }

    fn log_time(&self) -> Timestamp {
        self.time
    }

    fn position(&self) -> Index {
        Index(self.applied.len() as u64)
    }

    fn configuration(&self) -> Configuration {
        self.configuration.clone()
    }

    fn is_in_group(&self, node: NodeId) -> bool {
        self.configuration.contains(node)
    }

    fn may_belong_to(&self, _: NodeId) -> bool {
        true
    }

    fn change_configuration(&mut self, changes: &[VotingChange], _: Timestamp) -> Option<Vec<()>> {
        self.configuration.apply(changes).then(Vec::new)
    }

    fn leave_joint_configuration(&mut self) -> Option<Vec<()>> {
        self.configuration.leave_joint().then(Vec::new)
    }

    fn encoder(self) -> Bytes {
        codec::encode(&self).into()
    }

    fn decode(bytes: &[u8]) -> Result<Self, SnapshotError> {
        codec::decode::<Self, STREAM_LIMIT>(bytes)
            .map_err(|_| SnapshotError::Inconsistent("it does not decode"))
    }

    fn wrap(
        _: GroupId,
        channel: Channel,
        message: GroupMessage<u32, Outcome>,
    ) -> (Channel, Message) {
        (channel, Message::Group(message))
    }
}

pub(crate) struct Host {
    now: Now,
    settings: Settings,
    keys: FakeKeys,
    rng: Rng,
    timers: Vec<(Time, GroupTimer)>,
    sent: Vec<(NodeId, Message)>,
}

impl Host {
    fn new(node: NodeId) -> Self {
        Host {
            now: Now::default(),
            settings: Settings::default(),
            keys: FakeKeys::of(1),
            rng: Rng::new(node.as_u64()),
            timers: Vec::new(),
            sent: Vec::new(),
        }
    }
}

impl Environment<Message> for Host {
    fn now(&self) -> Now {
        self.now
    }

    fn boot(&self) -> BootNonce {
        BootNonce::new(1, 0)
    }

    fn settings(&self) -> &Settings {
        &self.settings
    }

    fn keys(&self) -> &dyn Keys {
        &self.keys
    }

    fn random(&mut self) -> u64 {
        self.rng.next()
    }

    fn schedule(&mut self, at: Time, _: GroupId, timer: GroupTimer) {
        self.timers.push((at, timer));
    }

    fn cancel(&mut self, _: Time, _: GroupId, _: GroupTimer) {}

    fn tick_delay(&mut self) -> Duration {
        self.settings.raft.tick
    }

    fn link(&self, _: NodeId) -> Link {
        Link::default()
    }

    fn has_slow_links(&self) -> bool {
        false
    }

    fn transmit(&mut self, to: NodeId, _: Channel, message: Message) {
        self.sent.push((to, message));
    }

    fn send_comparison(&mut self, _: GroupId, to: NodeId, message: ComparisonMessage) {
        self.sent.push((to, Message::Comparison(message)));
    }
}

/// The owner of a group.
pub(crate) struct Node {
    pub(crate) group: RaftGroup<Numbers>,
    pub(crate) host: Host,
    disk: RecoveredRaftLog,
    pub(crate) outcomes: Vec<Outcome>,
    pub(crate) reads: Vec<Option<Index>>,
    pub(crate) installed_snapshots: usize,
}

impl Node {
    fn new(group: RaftGroup<Numbers>, host: Host) -> Self {
        Node {
            group,
            host,
            disk: RecoveredRaftLog::default(),
            outcomes: Vec::new(),
            reads: Vec::new(),
            installed_snapshots: 0,
        }
    }

    pub(crate) fn voter(node: NodeId, voters: BTreeSet<NodeId>) -> Self {
        let state = Numbers {
            applied: Vec::new(),
            configuration: Configuration::of_voters(voters),
            time: Timestamp::default(),
        };
        let mut host = Host::new(node);
        let group = RaftGroup::bootstrap((GROUP, None), node, state, 1, &mut host);
        Node::new(group, host)
    }

    pub(crate) fn learner(node: NodeId) -> Self {
        let mut host = Host::new(node);
        let group = RaftGroup::new_learner((GROUP, None), node, 1, &mut host);
        Node::new(group, host)
    }

    /// Forgets all but the disk.
    pub(crate) fn restart(self) -> Self {
        let node = self.group.node();
        let mut host = Host::new(node);
        let group = RaftGroup::recover((GROUP, None), node, &self.disk, 2, &mut host).unwrap();
        Node {
            disk: self.disk,
            ..Node::new(group, host)
        }
    }

    /// The id of the proposal follows from the number.
    pub(crate) fn propose(&mut self, number: u32) {
        let id = ProposalId {
            node: self.group.node(),
            boot: self.host.boot(),
            counter: number.into(),
        };
        let proposal = Proposal {
            id,
            time: self.host.now.wall,
            command: number,
        };
        self.group.propose(proposal, &mut self.host);
        self.process();
    }

    pub(crate) fn numbers(&self) -> Vec<u32> {
        let applied = self
            .group
            .state()
            .into_iter()
            .flat_map(|state| &state.applied);
        applied.map(|(_, number)| *number).collect()
    }

    /// Changes the state without an entry, as a bug would.
    pub(crate) fn corrupt(&mut self) {
        self.group.state_mut().unwrap().applied[0].1 += 1;
    }

    /// Handles all outputs. Writes are durable at once.
    pub(crate) fn process(&mut self) {
        self.group.process(&mut self.host);
        while let Some(output) = self.group.poll_output() {
            match output {
                GroupOutput::Persist { number, writes } => {
                    for write in writes {
                        self.disk.apply(write);
                    }
                    self.group.handle_persisted(number, &mut self.host);
                }
                GroupOutput::Proposed { proposal, deadline } => {
                    self.group.append(proposal, deadline, &mut self.host);
                }
                GroupOutput::Outcome { outcome, .. } => self.outcomes.push(outcome),
                GroupOutput::ReadIndex { index, .. } => self.reads.push(index),
                GroupOutput::SnapshotInstalled => self.installed_snapshots += 1,
                _ => {}
            }
            self.group.process(&mut self.host);
        }
    }

    fn advance(&mut self, duration: Duration) {
        let now = self.host.now.time + duration;
        self.host.now.time = now;
        let due: Vec<_> = self
            .host
            .timers
            .extract_if(.., |(at, _)| *at <= now)
            .collect();
        for (_, timer) in due {
            match timer {
                GroupTimer::Tick => self.group.handle_tick_timer(&mut self.host),
                GroupTimer::Requests => self.group.handle_request_timer(&mut self.host),
            }
            self.process();
        }
    }

    fn receive(&mut self, from: NodeId, message: Message) {
        let host = &mut self.host;
        match message {
            Message::Group(message) => self.group.handle_message(from, message, host).unwrap(),
            Message::Comparison(message) => self.group.handle_comparison(from, message, host),
        }
        self.process();
    }
}

/// The running nodes. Messages to other nodes get lost.
pub(crate) struct Cluster {
    pub(crate) nodes: BTreeMap<NodeId, Node>,
}

impl Cluster {
    pub(crate) fn of_three() -> Self {
        let voters = [1, 2, 3].map(id);
        let nodes = voters.map(|node| (node, Node::voter(node, voters.into())));
        Cluster {
            nodes: nodes.into(),
        }
    }

    pub(crate) fn node(&mut self, node: NodeId) -> &mut Node {
        self.nodes.get_mut(&node).unwrap()
    }

    fn leader(&self) -> Option<NodeId> {
        let leader = self
            .nodes
            .values()
            .find(|node| node.group.is_established())?;
        Some(leader.group.node())
    }

    pub(crate) fn elect(&mut self) -> NodeId {
        self.run_until(|cluster| cluster.leader().is_some());
        self.leader().unwrap()
    }

    pub(crate) fn follower(&mut self) -> NodeId {
        let leader = self.elect();
        *self.nodes.keys().find(|node| **node != leader).unwrap()
    }

    #[track_caller]
    pub(crate) fn await_numbers(&mut self, numbers: &[u32]) {
        self.run_until(|cluster| cluster.nodes.values().all(|node| node.numbers() == numbers));
    }

    #[track_caller]
    pub(crate) fn run_until(&mut self, is_done: impl Fn(&Cluster) -> bool) {
        for _ in 0..6_000 {
            if is_done(self) {
                return;
            }
            let mut sent = Vec::new();
            for (from, node) in &mut self.nodes {
                node.advance(Duration::from_millis(10));
                sent.extend(node.host.sent.drain(..).map(|sent| (*from, sent)));
            }
            for (from, (to, message)) in sent {
                if let Some(node) = self.nodes.get_mut(&to) {
                    node.receive(from, message);
                }
            }
        }
        panic!("the condition does not hold after a minute");
    }
}
