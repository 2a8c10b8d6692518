//! Nodes that run [`Membership`] in a [`TestNetwork`]. Voters count the failure reports that they
//! receive.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{BootNonce, Index, NeighborhoodId, NodeId};
use hivemind_types::rng::Rng;
use hivemind_types::time::Time;
use hivemind_types::wire::event::Event;

use super::neighborhoods::cluster_state_with;
use crate::context::Context;
use crate::context::timers::Timer;
pub(super) use crate::fixture::id;
use crate::fixture::{apply, voter};
use crate::protocol::frame::Header;
use crate::protocol::message::{FailureReport, MembershipMessage};
use crate::protocol::node_message::{NodeFrame, NodeMessage};
use crate::swim::{Membership, Output};
use crate::test_network::{Subsystem, TestNetwork};

pub(super) const NEIGHBORHOOD: NeighborhoodId = NeighborhoodId(0);
pub(super) const CREATED: Index = Index(0);
/// How many members must report a failure before it is confirmed. This is the control plane's
/// default.
const REQUIRED_REPORTERS: usize = 3;

pub(super) fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

pub(super) fn secs(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

pub(super) type Network = TestNetwork<Node>;

pub(super) struct Node {
    pub(super) membership: Membership,
    pub(super) cluster_state: ClusterState,
    /// The members to which this node has no connection, so its frames do not leave.
    pub(super) unconnected: BTreeSet<NodeId>,
    /// The members to which this node has sent anything.
    pub(super) recipients: BTreeSet<NodeId>,
    /// Damages the messages that this node sends.
    pub(super) mutate: Option<fn(&mut Rng, &mut NodeMessage)>,
    pub(super) direct_failures: u64,
    pub(super) dropped_frames: u64,
    /// The members that enough others reported as failed to this node. Empty if it is not a voter.
    pub(super) confirmed_failures: BTreeSet<NodeId>,
    /// By suspect: the reporters, and when each last reported it.
    reports: BTreeMap<NodeId, BTreeMap<NodeId, Time>>,
    boots: BTreeMap<NodeId, BootNonce>,
}

impl Node {
    fn handle_report(&mut self, reporter: NodeId, report: &FailureReport, ctx: &Context<'_>) {
        let now = ctx.now.time;
        let window = ctx.settings.control.failure_report_window;
        for &suspect in &report.failed {
            let reporters = self.reports.entry(suspect).or_default();
            reporters.insert(reporter, now);
            if reporters
                .values()
                .filter(|&&at| now.since(at) < window)
                .count()
                >= REQUIRED_REPORTERS
            {
                self.confirmed_failures.insert(suspect);
            }
        }
    }
}

impl Subsystem for Node {
    type Output = Output;

    fn handle_message(&mut self, sender: &Header, message: NodeMessage, ctx: &mut Context<'_>) {
        let latest = self.boots.entry(sender.from).or_insert(sender.boot);
        if *latest > sender.boot || !self.cluster_state.is_member(sender.from) {
            return;
        }
        *latest = sender.boot;
        let NodeMessage::Membership(message) = message else {
            panic!("membership only sends its own messages")
        };
        if let MembershipMessage::FailureReport(report) = &message {
            self.handle_report(sender.from, report, ctx);
        }
        self.membership.record_frame(
            sender.from,
            matches!(message, MembershipMessage::Pong { .. }),
            ctx,
        );
        self.dropped_frames += u64::from(
            self.membership
                .handle_message(sender.from, message, &self.cluster_state, ctx)
                .is_err(),
        );
    }

    fn handle_timer(&mut self, timer: Timer, ctx: &mut Context<'_>) {
        self.membership
            .handle_timer(timer, &self.cluster_state, ctx);
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.membership.poll_output()
    }

    fn handle_output(&mut self, output: Output, ctx: &mut Context<'_>) -> Option<u64> {
        match output {
            Output::Reachability { reachable, .. } => self.direct_failures += u64::from(!reachable),
            Output::PingUnanswered(_) => {}
            Output::FailureReport(report) => self.handle_report(ctx.node, &report, ctx),
        }
        None
    }

    fn filter_outgoing(&mut self, to: NodeId, frame: &mut NodeFrame, rng: &mut Rng) -> bool {
        if self.unconnected.contains(&to) {
            self.membership.handle_send_failure(to);
            return false;
        }
        self.recipients.insert(to);
        if let Some(mutate) = self.mutate {
            mutate(rng, &mut frame.message);
        }
        true
    }
}

impl Network {
    /// `count` nodes in one neighborhood. The first three are voters.
    pub(super) fn new(count: u64, seed: u64) -> Self {
        let mut cluster_state = cluster_state_with(1, count);
        (2..=count.min(3)).for_each(|counter| apply(&mut cluster_state, &voter(counter)));
        Network::started(cluster_state, seed)
    }

    /// All members of `cluster_state`.
    pub(super) fn started(cluster_state: ClusterState, seed: u64) -> Self {
        let mut net = TestNetwork::of_cluster(cluster_state, seed);
        net.cluster_state
            .member_ids()
            .clone()
            .iter()
            .for_each(|node| net.start(node));
        net
    }

    /// Starts or restarts a member.
    pub(super) fn start(&mut self, node: NodeId) {
        let cluster_state = self.cluster_state.state_for(node).expect("it is a member");
        let voters = cluster_state.raft_members().keys().copied().collect();
        let mut membership = Membership::default();
        membership.set_voters(voters);
        let subsystem = Node {
            membership,
            cluster_state: cluster_state.clone(),
            unconnected: BTreeSet::new(),
            recipients: BTreeSet::new(),
            mutate: None,
            direct_failures: 0,
            dropped_frames: 0,
            confirmed_failures: BTreeSet::new(),
            reports: BTreeMap::new(),
            boots: BTreeMap::new(),
        };
        self.start_node(node, subsystem);
        self.update_state(node, cluster_state);
    }

    /// Replaces the cluster state that a node knows, and its neighborhood.
    pub(super) fn update_state(&mut self, node: NodeId, cluster_state: ClusterState) {
        let (number, neighborhood) = cluster_state.neighborhood_of(node).expect("it is a member");
        let (created, peers): (Index, Vec<NodeId>) = (
            neighborhood.created,
            neighborhood.members.iter().copied().collect(),
        );
        self.with(node, |node, ctx| {
            node.membership
                .enter_neighborhood(number, created, &peers, ctx);
            node.cluster_state = cluster_state;
        });
    }

    /// Applies an event on all running nodes.
    pub(super) fn apply(
        &mut self,
        event: &Event,
        change: impl Fn(&mut Membership, &mut Context<'_>),
    ) {
        apply(&mut self.cluster_state, event);
        for id in self.ids() {
            self.with(id, |node, ctx| {
                apply(&mut node.cluster_state, event);
                change(&mut node.membership, ctx);
            });
        }
    }

    /// The members that enough others reported as failed to one voter.
    pub(super) fn confirmed_failures(&self) -> BTreeSet<NodeId> {
        self.nodes()
            .flat_map(|(_, node)| node.confirmed_failures.iter().copied())
            .collect()
    }

    pub(super) fn is_unreachable(&self, at: NodeId, node: NodeId) -> bool {
        self.node(at).membership.unreachable().contains(&node)
    }

    pub(super) fn sum(&self, count: impl Fn(&Node) -> u64) -> u64 {
        self.nodes().map(|(_, node)| count(node)).sum()
    }
}
