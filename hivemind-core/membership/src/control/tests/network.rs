//! Nodes that run a [`ControlPlane`] in a [`TestNetwork`], with a disk each. Only writes that were
//! confirmed survive a crash.

mod actions;
mod disk;
mod join_requests;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use hivemind_raft::StateMachine;
use hivemind_types::cluster_state::ClusterState;
use hivemind_types::error::UnknownData;
use hivemind_types::ids::{ClusterId, Index, NodeId, ProposalId};
use hivemind_types::rng::Rng;
use hivemind_types::settings::{Settings, odd_voters};
use hivemind_types::time::Time;
use hivemind_types::wire::command::Outcome;
use hivemind_types::wire::event::LogEvent;

use super::golden_scripts::{describe_membership_message, describe_message, describe_output};
use crate::context::Context;
use crate::context::timers::Timer;
use crate::control::{ControlPlane, Output};
use crate::fixture::bootstrap;
use crate::protocol::frame::Header;
use crate::protocol::message::MembershipMessage;
use crate::protocol::node_message::{ControlGroupMessage, NodeFrame, NodeMessage};
use crate::storage::Write;
use crate::test_network::{Action, Subsystem, TestNetwork};
pub(super) use actions::raft;
use disk::Disk;
pub(super) use join_requests::{first_member, key_of, request, signed};

pub(super) const V1: NodeId = NodeId::new(1, 1);
pub(super) const V2: NodeId = NodeId::new(1, 2);
pub(super) const V3: NodeId = NodeId::new(1, 3);
pub(super) const V4: NodeId = NodeId::new(1, 4);

pub(super) type Network = TestNetwork<Node>;

#[derive(Default)]
pub(super) struct Node {
    pub(super) control: Option<ControlPlane>,
    seed: u64,
    /// The last nonce of a join request.
    nonces: u64,
    /// The number of requests since the last start.
    counter: u64,
    pub(super) disk: Disk,
    /// Writes that are not on disk yet.
    writing: VecDeque<Vec<Write>>,
    /// New writes never complete.
    pub(super) disk_hangs: bool,
    /// Other nodes may break the invariants because of this one.
    pub(super) is_malicious: bool,
    pub(super) events: Vec<LogEvent>,
    pub(super) outcomes: BTreeMap<ProposalId, Outcome>,
    pub(super) reads: BTreeMap<ProposalId, Option<Index>>,
    pub(super) heartbeats: u64,
    /// The node's view of the cluster when it became a learner.
    view: Option<ClusterState>,
    pub(super) probes: Vec<NodeId>,
    /// The received failure reports, by reporter and member: the time, and whether it is failed or
    /// only suspected.
    reported: BTreeMap<NodeId, BTreeMap<NodeId, (Time, bool)>>,
    pub(super) removed: bool,
    pub(super) unknown_data: Option<UnknownData>,
}

impl Node {
    fn receive(&mut self, from: NodeId, message: ControlGroupMessage, ctx: &mut Context<'_>) {
        match (&mut self.control, message) {
            (Some(control), message) => {
                control.record_frame(from, false, ctx);
                control.handle_group_message(from, message, ctx);
            }
            (None, ControlGroupMessage::Outcome { id, outcome }) => {
                drop(self.outcomes.insert(id, outcome))
            }
            (
                None,
                ControlGroupMessage::ReadIndexResponse {
                    id,
                    index,
                    raft_index: _,
                },
            ) => drop(self.reads.insert(id, index)),
            (None, _) => {}
        }
    }
}

impl Node {
    pub(super) fn receive_membership(
        &mut self,
        from: NodeId,
        message: MembershipMessage,
        ctx: &mut Context<'_>,
    ) {
        let Some(control) = &mut self.control else {
            return;
        };
        match message {
            MembershipMessage::ProbeRequest { suspect } => {
                control.handle_probe_request(from, suspect, ctx)
            }
            MembershipMessage::NotFollowing { nodes } => {
                control.handle_not_following(from, nodes, ctx)
            }
            other => panic!("the control plane does not send this: {other:?}"),
        }
    }
}

impl Subsystem for Node {
    type Output = Output;

    fn handle_message(&mut self, sender: &Header, message: NodeMessage, ctx: &mut Context<'_>) {
        match message {
            NodeMessage::Control(message) => self.receive(sender.from, message, ctx),
            NodeMessage::Membership(message) => self.receive_membership(sender.from, message, ctx),
            other => panic!("the control plane does not send this: {other:?}"),
        }
    }

    fn handle_timer(&mut self, timer: Timer, ctx: &mut Context<'_>) {
        self.control
            .iter_mut()
            .for_each(|control| control.handle_timer(timer, ctx));
    }

    fn handle_persisted(&mut self, number: u64, ctx: &mut Context<'_>) {
        self.writing
            .pop_front()
            .expect("a write is pending")
            .iter()
            .for_each(|write| self.disk.write(write));
        self.control
            .as_mut()
            .expect("it has not crashed")
            .handle_persisted(number, ctx);
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.control.as_mut()?.next_output()
    }

    fn handle_output(&mut self, output: Output, ctx: &mut Context<'_>) -> Option<u64> {
        let node = ctx.node;
        match output {
            Output::Persist { number, writes } if !self.disk_hangs => {
                self.writing.push_back(writes);
                return Some(number);
            }
            Output::Committed { events } => {
                for event in events {
                    let expected = self
                        .events
                        .last()
                        .map_or(event.index, |last| last.index.next());
                    assert_eq!(event.index, expected, "{node}: events without a gap");
                    self.events.push(event);
                }
            }
            Output::SnapshotInstalled {
                cluster_state,
                tail,
            } => {
                let position = cluster_state.position().index;
                assert!(
                    self.events.last().is_none_or(|last| last.index <= position),
                    "{node}: the position went back"
                );
                self.events = tail;
            }
            Output::Outcome { id, outcome } => {
                let earlier = self.outcomes.insert(id, outcome.clone());
                assert!(
                    earlier.is_none(),
                    "{node}: one outcome for {id:?}, not {earlier:?} and {outcome:?}"
                );
            }
            Output::ReadIndex { id, index } => {
                let earlier = self.reads.insert(id, index);
                assert_eq!(earlier, None, "{node}: one answer for a read");
            }
            Output::LeaderHeartbeat(_) => self.heartbeats += 1,
            Output::Probe { suspect } => self.probes.push(suspect),
            Output::RemovedFromGroup => self.removed = true,
            // A random message may pretend this.
            Output::EntriesForgotten | Output::OtherHistory => {}
            Output::UnknownData(data) => self.unknown_data = Some(data),
            Output::LeaderChanged { .. } | Output::Persist { .. } => {}
        }
        None
    }

    /// These nodes do not compare their replicas.
    fn filter_outgoing(&mut self, _: NodeId, frame: &mut NodeFrame, _: &mut Rng) -> bool {
        !matches!(frame.message, NodeMessage::Comparison { .. })
    }

    fn after_step(net: &mut Network) {
        net.create_learners();
        net.check();
    }
}

impl Network {
    /// Creates the control planes of new learners, as the machine does when the node's view says
    /// that it is one.
    fn create_learners(&mut self) {
        let Some(leader) = self.leader() else { return };
        let is_new =
            |node: &NodeId| self.ids().contains(node) && self.node(*node).control.is_none();
        let new: Vec<NodeId> = self
            .cluster_state(leader)
            .raft_members()
            .keys()
            .copied()
            .filter(is_new)
            .collect();
        for id in new {
            let view = self.cluster_state(leader).clone();
            self.with(id, |node, ctx| {
                let mut control = ControlPlane::new_learner(id, node.seed, ctx);
                control.handle_view(&view);
                node.control = Some(control);
                node.view = Some(view);
            });
        }
    }

    /// Checks the invariants: all nodes agree about every event, there is one leader per term, and
    /// raft-rs has the same configuration as the state.
    fn check(&self) {
        if self.nodes().any(|(_, node)| node.is_malicious) {
            return;
        }
        let mut leaders: BTreeMap<u64, NodeId> = BTreeMap::new();
        let mut known: BTreeMap<Index, &LogEvent> = BTreeMap::new();
        for (id, node) in self.nodes() {
            let Some(control) = &node.control else {
                continue;
            };
            if control.is_leader() {
                assert_eq!(
                    *leaders.entry(control.term()).or_insert(id),
                    id,
                    "two leaders in term {}",
                    control.term()
                );
            }
            if let Some((state, conf_state)) = control
                .group
                .state()
                .zip(control.group.installed_conf_state())
            {
                assert!(
                    state.configuration().matches(&conf_state),
                    "{id}: {conf_state:?}"
                );
            }
            for event in node.events.iter().rev().take(8) {
                assert_eq!(
                    *known.entry(event.index).or_insert(event),
                    event,
                    "{id} disagrees about {}",
                    event.index
                );
            }
        }
    }

    /// A cluster whose only voter is v1.
    pub(super) fn new(seed: u64) -> Network {
        Network::with_settings(seed, Settings::default())
    }

    pub(super) fn with_settings(seed: u64, settings: Settings) -> Network {
        let mut net = TestNetwork::of_cluster(bootstrap(), seed);
        net.now = Time::ZERO;
        net.settings = settings;
        net.latency = (Duration::from_millis(1), Duration::from_millis(1));
        net.log = Some(Vec::new());
        net.start_node(
            V1,
            Node {
                seed,
                nonces: 100,
                ..Node::default()
            },
        );
        net.with(V1, |node, ctx| {
            node.control = Some(ControlPlane::bootstrap(
                ClusterId(7),
                9,
                first_member(),
                Default::default(),
                None,
                seed,
                ctx,
            ))
        });
        net
    }

    /// A cluster with `count` voters from v1 on. The leader is v1.
    pub(super) fn of_voters(seed: u64, count: u64) -> Network {
        let mut settings = Settings::default();
        settings.control.voters = Some(usize::try_from(count).unwrap());
        Network::of(seed, count, settings)
    }

    /// A cluster with `count` members from v1 on, and as many voters as configured.
    pub(super) fn of(seed: u64, count: u64, settings: Settings) -> Network {
        let eligible = usize::try_from(count).unwrap();
        let voters = odd_voters(settings.control.min_voters().min(eligible));
        let mut net = Network::with_settings(seed, settings);
        for number in 2..=count {
            net.join(&format!("v{number}"));
        }
        net.until(
            Duration::from_secs(10),
            "the configured number of members are voters",
            |net| net.voters(V1).len() == voters,
        );
        net.run(Duration::from_millis(300));
        net
    }

    pub(super) fn add_node(&mut self, node: NodeId) {
        let seed = self.node(V1).seed;
        self.start_node(
            node,
            Node {
                seed,
                ..Node::default()
            },
        );
    }

    /// Handles up to `count` messages, writes or timers.
    pub(super) fn steps(&mut self, count: usize) {
        for _ in 0..count {
            self.step(self.now + Duration::from_secs(1));
        }
    }

    /// Runs until a condition holds, and returns the elapsed time. Panics if that takes longer than
    /// `limit`.
    pub(super) fn until(
        &mut self,
        limit: Duration,
        what: &str,
        holds: impl Fn(&Network) -> bool,
    ) -> Duration {
        let begin = self.now;
        assert!(
            self.run_until(limit, holds),
            "not within {limit:?}: {what}\n{}",
            self.last_lines()
        );
        self.now.since(begin)
    }

    /// One line for each output and message in the log.
    pub(super) fn lines(&self) -> Vec<String> {
        let log = self.log.as_ref().expect("the log is on").iter();
        let lines = log.map(|(time, node, action)| {
            let what = match action {
                Action::Output(output) => describe_output(output),
                Action::Send(to, NodeMessage::Control(message)) => {
                    format!("-> {to} {}", describe_message(message))
                }
                Action::Send(to, NodeMessage::Membership(message)) => {
                    format!("-> {to} {}", describe_membership_message(message))
                }
                Action::Send(_, other) => {
                    unreachable!("the control plane does not send this: {other:?}")
                }
            };
            format!(
                "{:>7.1}ms {node} {what}",
                time.since_origin().as_micros() as f64 / 1000.0
            )
        });
        lines.collect()
    }

    pub(super) fn last_lines(&self) -> String {
        let lines = self.lines();
        lines[lines.len().saturating_sub(40)..].join("\n")
    }
}
