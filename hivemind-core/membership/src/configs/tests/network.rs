//! Hundreds of nodes that run [`Configs`] in a [`TestNetwork`].

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_types::rng::Rng;
use hivemind_types::wire::codec;
use hivemind_types::wire::event::LeaveReason;
use hivemind_types::wire::host_config::Section;
use imbl::OrdSet;

use super::super::*;
use crate::context::timers::Timer;
use crate::fixture::{apply, cluster, id, join, kind};
use crate::protocol::frame::Header;
use crate::protocol::message::ConfigsMessage;
use crate::protocol::node_message::{NodeFrame, NodeMessage};
use crate::test_network::{Subsystem, TestNetwork};

pub(super) type Network = TestNetwork<Node>;

pub(super) struct Node {
    pub(super) configs: Configs,
    pub(super) cluster_state: ClusterState,
    pub(super) unreachable: OrdSet<NodeId>,
    pub(super) is_complete: bool,
    /// The number of configs that this node received.
    pub(super) copies: usize,
    own_config: Option<SignedConfig>,
    reserved_seq: Seq,
}

impl Node {
    pub(super) fn parts(&mut self) -> (&mut Configs, ClusterContext<'_>) {
        (
            &mut self.configs,
            ClusterContext {
                state: &self.cluster_state,
                unreachable: &self.unreachable,
            },
        )
    }
}

impl Subsystem for Node {
    type Output = Output;

    fn handle_message(&mut self, sender: &Header, message: NodeMessage, ctx: &mut Context<'_>) {
        let NodeMessage::Configs(message) = message else {
            panic!("only messages about configs are sent")
        };
        if self.cluster_state.member(sender.from).is_some() {
            self.copies += match &message {
                ConfigsMessage::Offer { .. } => 1,
                ConfigsMessage::Batch { configs, .. } => configs.len(),
                _ => 0,
            };
            let (configs, cluster) = self.parts();
            configs.handle_message(sender.from, message, &cluster, ctx);
        }
    }

    fn handle_timer(&mut self, timer: Timer, ctx: &mut Context<'_>) {
        let (configs, cluster) = self.parts();
        match timer {
            Timer::Offer { round } => configs.handle_offer_timer(round, &cluster, ctx),
            Timer::Compare { round } => configs.handle_compare_timer(round, &cluster, ctx),
            other => panic!("not a timer of this subsystem: {other:?}"),
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.configs.poll_output()
    }

    fn handle_output(&mut self, output: Output, _: &mut Context<'_>) -> Option<u64> {
        match output {
            Output::Persist {
                version,
                reserve,
                write,
            } => {
                let Write::OwnConfig(own_config) = write else {
                    panic!("only the node's own config is persisted")
                };
                self.own_config = own_config;
                self.reserved_seq = reserve.unwrap_or(self.reserved_seq);
                return Some(version.0);
            }
            Output::InitialSync { complete } => self.is_complete = complete,
            Output::ConfigChanged { .. } => {}
        }
        None
    }

    fn handle_persisted(&mut self, version: u64, ctx: &mut Context<'_>) {
        let (configs, cluster) = self.parts();
        if configs.handle_persisted(Seq(version)) {
            configs.activate_own_config(&cluster, ctx);
        }
    }

    /// The machine does not send to members that are out of scope.
    fn filter_outgoing(&mut self, to: NodeId, _: &mut NodeFrame, _: &mut Rng) -> bool {
        self.cluster_state.member(to).is_some()
    }
}

pub(super) fn section(body: &[u8]) -> Section {
    Section {
        kind: kind("host"),
        body: bytes::Bytes::copy_from_slice(body),
    }
}

impl Network {
    /// Hosts 1 to `hosts` and subscribers up to `all`. None of them has started.
    pub(super) fn new(hosts: u64, all: u64) -> Self {
        let mut net = TestNetwork::of_cluster(cluster(hosts, all), 7);
        net.latency = (Duration::from_millis(2), Duration::from_millis(4));
        net
    }

    /// The same members after a start. Each host has published its first config, and all
    /// subscribers hold it.
    pub(super) fn settled(hosts: u64, all: u64) -> Self {
        let mut net = Network::new(hosts, all);
        (1..=all).for_each(|counter| net.start(counter));
        for counter in 1..=hosts {
            net.publish(counter, b"the first");
        }
        net.run(Duration::from_secs(8));
        net.sent_bytes.clear();
        net.ids()
            .into_iter()
            .for_each(|node| net.node_mut(node).copies = 0);
        net
    }

    /// Starts a member with an empty disk.
    pub(super) fn start(&mut self, counter: u64) {
        self.start_with(counter, None, Seq(0));
    }

    /// Starts or restarts a member with an empty cache and this config on its disk.
    pub(super) fn start_with(
        &mut self,
        counter: u64,
        own_config: Option<SignedConfig>,
        reserved_seq: Seq,
    ) {
        let node = Node {
            configs: Configs::new(own_config.clone(), reserved_seq, 64),
            cluster_state: self
                .cluster_state
                .state_for(id(counter))
                .expect("it is a member"),
            unreachable: OrdSet::new(),
            is_complete: false,
            copies: 0,
            own_config,
            reserved_seq,
        };
        self.start_node(id(counter), node);
        self.with(id(counter), |node, ctx| {
            let (configs, cluster) = node.parts();
            configs.start_membership(&cluster, ctx);
        });
    }

    pub(super) fn disk(&self, counter: u64) -> (Option<SignedConfig>, Seq) {
        let node = self.node(id(counter));
        (node.own_config.clone(), node.reserved_seq)
    }

    pub(super) fn publish(&mut self, counter: u64, body: &[u8]) {
        let body = [body, b" of ", &[b'a' + (counter % 26) as u8; 90]].concat();
        self.with(id(counter), |node, ctx| {
            node.configs.publish(&[section(&body)], ctx)
        });
    }

    /// All running nodes apply an event at once.
    fn distribute(&mut self, event: &Event) {
        for node in self.ids() {
            self.with(node, |node, ctx| {
                apply(&mut node.cluster_state, event);
                let (configs, cluster) = node.parts();
                configs.handle_event(event, &cluster, ctx);
            });
        }
    }

    pub(super) fn leave(&mut self, counter: u64) {
        self.stop_node(id(counter));
        let listed = self.cluster_state.replacements_in_lists(id(counter), None);
        let left = Event::Left {
            node: id(counter),
            reason: LeaveReason::Requested,
            listed,
        };
        apply(&mut self.cluster_state, &left);
        self.distribute(&left);
    }

    pub(super) fn join(&mut self, counter: u64, is_subscriber: bool) {
        join(&mut self.cluster_state, counter, is_subscriber)
            .iter()
            .for_each(|event| self.distribute(event));
        self.start(counter);
    }

    /// Stops nodes. All their neighbors notice it.
    pub(super) fn fail(&mut self, counters: &[u64]) {
        counters
            .iter()
            .for_each(|&counter| self.stop_node(id(counter)));
        for node in self.ids() {
            for failed in counters.iter().map(|&counter| id(counter)) {
                self.with(node, |node, ctx| {
                    let neighborhood = node
                        .cluster_state
                        .neighborhood_of(ctx.node)
                        .expect("it is a member")
                        .1;
                    if neighborhood.members.contains(&failed) {
                        node.unreachable.insert(failed);
                        let (configs, cluster) = node.parts();
                        configs.handle_reachability(failed, false, &cluster, ctx);
                    }
                });
            }
        }
    }

    pub(super) fn seqs(&self, counter: u64) -> BTreeMap<NodeId, Seq> {
        self.node(id(counter))
            .configs
            .by_member()
            .iter()
            .map(|(member, held)| (*member, held.config.seq))
            .collect()
    }

    pub(super) fn held_seq(&self, at: u64, host: u64) -> Option<Seq> {
        self.node(id(at))
            .configs
            .by_member()
            .get(&id(host))
            .map(|held| held.config.seq)
    }

    pub(super) fn encoded_size(&self, host: u64) -> usize {
        let held = self
            .node(id(host))
            .configs
            .by_member()
            .get(&id(host))
            .expect("a host has its own config");
        codec::encode(&HeldConfig {
            member: id(host),
            config: SignedConfig::clone(held),
        })
        .len()
    }
}
