//! Many event logs in a [`TestNetwork`]. Nodes also ping their neighbors regularly, as failure
//! detection does.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_types::ids::{Index, NodeId};
use hivemind_types::rng::Rng;
use hivemind_types::time::{Time, Timestamp};
use hivemind_types::wire::event::{Event, LogEvent};

use crate::context::Context;
use crate::context::timers::Timer;
use crate::events::{EventLog, EventLogOutput, GossipPeers};
use crate::fixture::{cluster, id};
use crate::protocol::frame::{Channel, Header};
use crate::protocol::message::{EventsMessage, MembershipMessage};
use crate::protocol::node_message::{NodeFrame, NodeMessage};
use crate::test_network::{Subsystem, TestNetwork};

/// The interval at which a node pings a neighbor.
const PING_INTERVAL: Duration = Duration::from_millis(500);
const PING_TIMER: Timer = Timer::Swim {
    instance: 0,
    slot: 0,
};
const REMOTE_PEERS: usize = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Misbehavior {
    /// It claims to have newer events, and responds to pulls with old ones.
    ClaimsNewerEvents,
    /// It alters the events that it forwards.
    AltersEvents,
    /// It sends nothing.
    Silent,
}

pub(super) type Network = TestNetwork<Node>;

pub(super) struct Node {
    log: EventLog,
    peers: GossipPeers,
    pub(super) misbehavior: Option<Misbehavior>,
    pub(super) received_events: usize,
    pub(super) pulls: usize,
    /// When this node applied each event.
    applied_at: BTreeMap<Index, Time>,
}

impl Subsystem for Node {
    type Output = EventLogOutput;

    fn handle_message(&mut self, sender: &Header, message: NodeMessage, ctx: &mut Context<'_>) {
        self.log
            .on_peer_position(sender.from, sender.index, sender.chain, ctx);
        match message {
            NodeMessage::Membership(MembershipMessage::Ping { token }) => {
                ctx.transmit(
                    sender.from,
                    Channel::Datagram,
                    NodeMessage::Membership(MembershipMessage::Pong { token }),
                );
            }
            NodeMessage::Events(message) => {
                if let EventsMessage::Push(batch) | EventsMessage::PullResponse(batch) = &message {
                    self.received_events += batch.events.len();
                }
                self.log
                    .handle_message(sender.from, message, &self.peers, ctx);
            }
            _ => {}
        }
    }

    fn handle_timer(&mut self, timer: Timer, ctx: &mut Context<'_>) {
        if timer != PING_TIMER {
            return self.log.handle_timer(timer, &self.peers, ctx);
        }
        ctx.set_timer(PING_INTERVAL, PING_TIMER);
        if let Some(to) = ctx.rng.sample(&self.peers.neighbors, 1).pop() {
            ctx.transmit(
                to,
                Channel::Datagram,
                NodeMessage::Membership(MembershipMessage::Ping { token: 0 }),
            );
        }
    }

    fn poll_output(&mut self) -> Option<EventLogOutput> {
        self.log.poll_output()
    }

    fn handle_output(&mut self, output: EventLogOutput, ctx: &mut Context<'_>) -> Option<u64> {
        match output {
            EventLogOutput::Applied { position, .. } => {
                self.applied_at.insert(position.index, ctx.now.time);
            }
            EventLogOutput::MissingEvents | EventLogOutput::DamagedState => {
                panic!("{} must resync", ctx.node)
            }
            EventLogOutput::UnknownEvent { index } => {
                panic!("{} does not know event {index}", ctx.node)
            }
        }
        None
    }

    fn filter_outgoing(&mut self, _: NodeId, frame: &mut NodeFrame, _: &mut Rng) -> bool {
        let position = self.log.position();
        frame.header.index = position.index;
        frame.header.chain = Header::chain_prefix(&position);
        self.pulls += usize::from(matches!(
            frame.message,
            NodeMessage::Events(EventsMessage::Pull { .. })
        ));
        if self.misbehavior == Some(Misbehavior::ClaimsNewerEvents) {
            frame.header.index = Index(u64::MAX);
        }
        if let NodeMessage::Events(
            EventsMessage::Push(batch) | EventsMessage::PullResponse(batch),
        ) = &mut frame.message
        {
            match self.misbehavior {
                Some(Misbehavior::ClaimsNewerEvents) => {
                    batch.events.truncate(1);
                    batch
                        .events
                        .iter_mut()
                        .for_each(|logged| logged.index = Index(1));
                    frame.message =
                        NodeMessage::Events(EventsMessage::PullResponse(std::mem::take(batch)));
                }
                Some(Misbehavior::AltersEvents) => {
                    batch.events.iter_mut().for_each(|logged| {
                        *logged = LogEvent::new(
                            logged.index,
                            Default::default(),
                            &Event::Restarted { node: id(1) },
                        )
                    });
                }
                Some(Misbehavior::Silent) | None => {}
            }
        }
        self.misbehavior != Some(Misbehavior::Silent)
    }
}

impl Network {
    /// `count` members in neighborhoods of at most 48. Member 1 is the leader.
    pub(super) fn new(count: u64, seed: u64) -> Self {
        let mut net = TestNetwork::of_cluster(cluster(count, count), seed);
        let all: Vec<NodeId> = net.cluster_state.member_ids().iter().collect();
        for &id in &all {
            let (_, neighborhood) = net
                .cluster_state
                .neighborhood_of(id)
                .expect("every member has a neighborhood");
            let others = net.rng.sample(&all, REMOTE_PEERS + 48).into_iter();
            let peers = GossipPeers {
                neighbors: neighborhood
                    .members
                    .iter()
                    .copied()
                    .filter(|other| *other != id)
                    .collect(),
                remote: others
                    .filter(|other| !neighborhood.members.contains(other))
                    .take(REMOTE_PEERS)
                    .collect(),
                ..GossipPeers::default()
            };
            let log = EventLog::new(
                net.cluster_state.state_for(id).expect("it is a member"),
                64 << 10,
            );
            net.start_node(
                id,
                Node {
                    log,
                    peers,
                    misbehavior: None,
                    received_events: 0,
                    pulls: 0,
                    applied_at: BTreeMap::new(),
                },
            );
            let first_ping = net.rng.duration_below(PING_INTERVAL);
            net.with(id, |_, ctx| ctx.set_timer(first_ping, PING_TIMER));
        }
        net
    }

    /// The leader commits an event.
    pub(super) fn commit(&mut self) {
        self.with(id(1), |leader, ctx| {
            let number = leader.applied_at.len() as u64;
            let event = Event::Restarting {
                node: id(1 + number % 7),
                until: Timestamp(number),
            };
            let logged = LogEvent::new(
                leader.log.position().index.next(),
                Default::default(),
                &event,
            );
            leader.log.commit(vec![logged], true, &leader.peers, ctx);
        });
    }

    /// The running nodes that are not malicious.
    pub(super) fn honest(&self) -> impl Iterator<Item = &Node> {
        self.ids()
            .into_iter()
            .map(|id| self.node(id))
            .filter(|node| node.misbehavior.is_none())
    }

    /// How often an honest node receives each event, in hundredths.
    pub(super) fn copies(&self) -> usize {
        let received: usize = self.honest().map(|node| node.received_events).sum();
        100 * received / (self.honest().count() * self.node(id(1)).applied_at.len())
    }

    /// The time within which the given share of honest nodes, in millionths, has applied an event.
    /// `None` if they have not yet.
    pub(super) fn applied_within(&self, ppm: usize) -> Option<Duration> {
        let mut delays: Vec<Option<Duration>> = Vec::new();
        for (index, committed_at) in &self.node(id(1)).applied_at {
            delays.extend(self.honest().map(|node| {
                node.applied_at
                    .get(index)
                    .map(|applied_at| applied_at.since(*committed_at))
            }));
        }
        delays.sort_by_key(|delay| delay.unwrap_or(Duration::MAX));
        delays[(delays.len() * ppm / 1_000_000).saturating_sub(1)]
    }

    /// Random nodes, but not the leader.
    pub(super) fn sample(&mut self, count: usize) -> Vec<NodeId> {
        let all: Vec<NodeId> = self
            .ids()
            .into_iter()
            .filter(|&node| node != id(1))
            .collect();
        self.rng.sample(&all, count)
    }
}
