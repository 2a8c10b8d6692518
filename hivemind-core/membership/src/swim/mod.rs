//! Failure detection: finds members that this node cannot reach, and reports them to the voters.
//!
//! SWIM (the foca crate) finds suspects cheaply, but gossip multiplies the opinion of a single
//! node. So each node pings a suspect itself (`direct_probe`). Only if these pings fail is the
//! member *unreachable* for this node, and reported. The event log decides which nodes are members.
//! foca never sees anything that contradicts it (`instance`). In a site, `partners` limit the
//! time until the first suspicion.
//!
//! When the neighborhood changes, a new SWIM instance starts. The old one only responds to probes,
//! for the [`overlap_period`](hivemind_types::settings::MembershipSettings::overlap_period)
//! (`retired_instance`), because members apply the change at different times. A member that is late
//! seems down to the new instance. It still responds to direct pings, so a crash during a split is
//! found and reported without delay.
//!
//! A node also keeps connections to a few members of other neighborhoods (`peer_sampling`), and
//! voters watch for neighborhoods that fail as a whole (`neighborhood_monitor`). Members behind NAT
//! without a site are not in SWIM: they send keepalives (`nat_keepalives`).

mod direct_probe;
mod failure_reporter;
mod identity;
mod instance;
mod nat_keepalives;
mod neighborhood_monitor;
mod packet;
mod partners;
mod peer_sampling;
mod retired_instance;
#[cfg(test)]
mod tests;

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use hivemind_types::SmallMap;
use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{Index, NeighborhoodId, NodeId};
use hivemind_types::wire::member_info::PeerHint;
use imbl::OrdSet;

use self::direct_probe::{DirectProbe, ProbeAction, ProbeState};
use self::failure_reporter::FailureReporter;
use self::instance::{SwimChange, SwimInstance, SwimStatus};
use self::nat_keepalives::NatKeepalives;
use self::neighborhood_monitor::NeighborhoodMonitor;
use self::peer_sampling::PeerSampling;
use self::retired_instance::RetiredInstance;
use crate::context::timers::Timer;
use crate::context::{Context, DropReason, Report};
use crate::protocol::frame::Channel;
use crate::protocol::message::{self, FailureReport};

/// The maximum number of former neighborhoods in which this node still responds to probes.
const MAX_RETIRED_INSTANCES: usize = 4;
/// The maximum number of members of other neighborhoods that a voter probes at a time. The leader
/// limits the rate of removals anyway.
const MAX_REMOTE_PROBES: usize = 96;
/// A voter probes at most this many members behind NAT at a time, so that it can probe other
/// members too.
const MAX_NAT_PROBES: usize = MAX_REMOTE_PROBES / 2;

/// With many failed neighbors, each gets a ping up to this many times less often.
const MAX_SLOWDOWN: usize = 8;

/// What the machine must do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// A member became reachable or unreachable for this node.
    Reachability {
        /// The member that changed.
        node: NodeId,
        /// Whether this node reaches it now.
        reachable: bool,
    },
    /// A member of the neighborhood did not respond to a ping. It may still respond to other
    /// members.
    PingUnanswered(NodeId),
    /// This node is a voter, and this is its own failure report.
    FailureReport(FailureReport),
}

/// Failure detection of one node.
///
/// It starts with [`Membership::enter_neighborhood`], once the node is a member.
#[derive(Default)]
#[doc(alias = "Swim", alias = "FailureDetector")]
pub struct Membership {
    /// SWIM in the current neighborhood. `None` if the node is not a member.
    instance: Option<SwimInstance>,
    /// SWIM in former neighborhoods, the latest last.
    retired_instances: VecDeque<RetiredInstance>,
    next_instance: u64,
    peer_sampling: PeerSampling,
    neighborhood_monitor: NeighborhoodMonitor,
    nat_keepalives: NatKeepalives,
    /// The members of the neighborhood that are behind NAT and have no addresses. This node may be
    /// one of them.
    behind_nat: BTreeSet<NodeId>,
    /// The current round of the timers of `peer_sampling` and `neighborhood_monitor`. Timers of
    /// earlier rounds do nothing.
    periodic_timer_round: u64,
    /// The members that this node pings itself, including unreachable ones.
    probes: SmallMap<NodeId, DirectProbe>,
    /// The round of the last timer of a direct probe or failure report. Each timer has its own.
    probe_timer_round: u64,
    failure_reporter: FailureReporter,
    /// The members of `probes` that failed.
    unreachable: OrdSet<NodeId>,
    /// The members that are out of reach according to other members, or because their whole site
    /// is.
    hidden: OrdSet<NodeId>,
    /// Both sets together.
    out_of_reach: OrdSet<NodeId>,
    voters: Vec<NodeId>,
    outputs: VecDeque<Output>,
}

impl Membership {
    /// Starts SWIM among `peers`, the other members of `neighborhood`. The event `created` created
    /// it. If this node is already in that neighborhood, only the list of peers changes. The node
    /// responds to probes in the former neighborhood for a while, and continues its direct probes
    /// of members that stay neighbors.
    pub fn enter_neighborhood(
        &mut self,
        neighborhood: NeighborhoodId,
        created: Index,
        peers: &[NodeId],
        ctx: &mut Context<'_>,
    ) {
        if let Some(instance) = self
            .instance
            .as_ref()
            .filter(|instance| instance.neighborhood() == (neighborhood, created))
        {
            let gone: Vec<NodeId> = instance
                .peers()
                .iter()
                .copied()
                .filter(|node| !peers.contains(node))
                .collect();
            gone.into_iter()
                .for_each(|node| self.member_left(node, ctx));
            peers
                .iter()
                .for_each(|&node| self.neighbor_joined(node, ctx));
            return;
        }
        let suspects = self
            .instance
            .as_ref()
            .map(SwimInstance::suspects)
            .unwrap_or_default();
        let former: Vec<NodeId> = self.neighbors().collect();
        match self.instance.take() {
            Some(instance) => self.retire(instance, ctx),
            None => self.start_periodic_timers(ctx),
        }
        // A voter may probe any member.
        let dropped = former
            .into_iter()
            .filter(|node| !peers.contains(node) && !self.voters.contains(&ctx.node));
        dropped
            .collect::<Vec<_>>()
            .into_iter()
            .for_each(|node| self.end_probe(node, ctx));
        peers
            .iter()
            .for_each(|&node| self.peer_sampling.forget(node));
        let mut instance = SwimInstance::start(self.next_instance, neighborhood, created, ctx);
        instance.add_peers(peers, ctx);
        // A peer in the list may still be down, so these are not signs of life.
        instance.take_changes();
        instance.announce_self(ctx);
        self.instance = Some(instance);
        self.next_instance += 1;
        self.handle_swim_changes(ctx);
        // The new instance does not know of these suspicions.
        suspects
            .into_iter()
            .for_each(|node| self.probe_suspect(node, ctx));
    }

    fn retire(&mut self, instance: SwimInstance, ctx: &mut Context<'_>) {
        let retired = instance.retire();
        ctx.set_timer(
            ctx.settings.membership.overlap_period,
            Timer::Overlap {
                instance: retired.number(),
            },
        );
        self.retired_instances.push_back(retired);
        if self.retired_instances.len() > MAX_RETIRED_INSTANCES {
            self.retired_instances.pop_front();
            ctx.report(Report::Limit(
                "former neighborhoods in which this node still answers",
            ));
        }
    }

    fn start_periodic_timers(&mut self, ctx: &mut Context<'_>) {
        self.periodic_timer_round += 1;
        self.peer_sampling.start(self.periodic_timer_round, ctx);
        self.neighborhood_monitor
            .start(self.periodic_timer_round, ctx);
    }

    /// Stops failure detection and forgets all members, because this node is not a member any more.
    pub fn reset(&mut self) {
        *self = Membership {
            next_instance: self.next_instance,
            probe_timer_round: self.probe_timer_round,
            periodic_timer_round: self.periodic_timer_round,
            hidden: self.hidden.clone(),
            out_of_reach: self.hidden.clone(),
            ..Membership::default()
        };
    }

    /// Adds a member of this node's neighborhood.
    pub(crate) fn neighbor_joined(&mut self, node: NodeId, ctx: &mut Context<'_>) {
        if let Some(instance) = &mut self.instance {
            instance.add_peers(&[node], ctx);
        }
        self.peer_sampling.forget(node);
        self.handle_swim_changes(ctx);
    }

    /// Forgets a member that left, without an output. Gossip cannot bring it back.
    pub fn member_left(&mut self, node: NodeId, ctx: &mut Context<'_>) {
        self.probes.remove(&node);
        self.unreachable.remove(&node);
        self.hidden.remove(&node);
        self.out_of_reach.remove(&node);
        self.peer_sampling.forget(node);
        self.neighborhood_monitor.forget(node);
        self.retired_instances
            .iter_mut()
            .for_each(|retired| retired.remove_peer(node));
        if let Some(instance) = &mut self.instance {
            instance.remove_peer(node, ctx);
        }
        self.handle_swim_changes(ctx);
    }

    /// Members of other neighborhoods that this node is connected to: at most
    /// [`sampled_peers`](hivemind_types::settings::MembershipSettings::sampled_peers), and none if
    /// there is only one neighborhood. Other members named their keys and addresses, which may be
    /// false.
    pub fn sampled_peers(&self) -> impl Iterator<Item = &PeerHint> {
        self.peer_sampling.active()
    }

    /// The key and addresses of a member of another neighborhood, if another member named them.
    /// They may be false.
    pub fn peer_hint(&self, node: NodeId) -> Option<&PeerHint> {
        self.peer_sampling.find(node)
    }

    /// Sets the recipients of failure reports.
    pub fn set_voters(&mut self, voters: Vec<NodeId>) {
        self.voters = voters;
    }

    /// Sets the members of the neighborhood that are behind NAT and have no addresses.
    pub fn set_behind_nat(&mut self, nodes: BTreeSet<NodeId>) {
        self.behind_nat = nodes;
    }

    /// The members of the neighborhood that are behind NAT and have no addresses. This node may be
    /// one of them.
    pub fn behind_nat(&self) -> &BTreeSet<NodeId> {
        &self.behind_nat
    }

    /// If this node is behind NAT, connects to new voters, neighbors and subscribers. Call this
    /// when the cluster state has changed.
    pub fn connect_from_behind_nat(&mut self, cluster_state: &ClusterState, ctx: &mut Context<'_>) {
        if self.instance.is_some() {
            for node in self
                .nat_keepalives
                .update_recipients(ctx.node, cluster_state)
            {
                self.send_nat_keepalive(node, ctx);
            }
        }
    }

    /// The connection to `node` was lost. If this node is behind NAT, only it can open a new one.
    pub fn handle_disconnected(&mut self, node: NodeId, ctx: &mut Context<'_>) {
        if self.nat_keepalives.recipients().contains(&node) {
            self.send_nat_keepalive(node, ctx);
        }
    }

    /// Pings a voter until it responds, and any other node once: a firewall may admit only the
    /// connections to voters.
    fn send_nat_keepalive(&mut self, node: NodeId, ctx: &mut Context<'_>) {
        if self.voters.contains(&node) {
            self.start_probe(node, Duration::ZERO, ctx);
        } else {
            ctx.ping(node, 0);
        }
    }

    /// Handles a message from the member `sender`, which may be out of scope if it sends a SWIM
    /// packet or a sample. Failure reports are ignored here: the machine gives them to the control
    /// plane.
    ///
    /// # Errors
    /// [`DropReason`] if the message is invalid, which is the sender's fault. Nothing changed.
    pub fn handle_message(
        &mut self,
        sender: NodeId,
        message: message::MembershipMessage,
        cluster_state: &ClusterState,
        ctx: &mut Context<'_>,
    ) -> Result<(), DropReason> {
        match message {
            message::MembershipMessage::Swim {
                neighborhood,
                created,
                packet,
            } => {
                self.handle_packet(sender, (neighborhood, created), &packet, ctx)?;
            }
            // Respond even if foca considers the sender down, because that refutes a false alarm.
            message::MembershipMessage::Ping { token } => {
                ctx.transmit(
                    sender,
                    Channel::Datagram,
                    message::MembershipMessage::Pong { token },
                );
            }
            // `record_frame` handles responses, and the control plane the others.
            message::MembershipMessage::Pong { .. }
            | message::MembershipMessage::FailureReport(_)
            | message::MembershipMessage::ProbeRequest { .. }
            | message::MembershipMessage::NotFollowing { .. } => {}
            message::MembershipMessage::PeerSample {
                members,
                reply_wanted,
            } => {
                self.peer_sampling.handle_sample(
                    sender,
                    members,
                    reply_wanted,
                    cluster_state,
                    ctx,
                )?;
            }
            message::MembershipMessage::NeighborhoodKeepalive { neighborhood } => {
                self.neighborhood_monitor.handle_keepalive(
                    sender,
                    neighborhood,
                    cluster_state,
                    ctx.now.time,
                );
                // A small site has too few remote peers to get the leader heartbeat from them in
                // time.
                if cluster_state.site_of(sender) != cluster_state.site_of(ctx.node) {
                    ctx.transmit(sender, Channel::Datagram, message::EventsMessage::Announce);
                }
            }
        }
        Ok(())
    }

    /// Gives a SWIM packet to the instance of its neighborhood. A packet of an unknown neighborhood
    /// is ignored if another event created it: sender and recipient may be at different events.
    fn handle_packet(
        &mut self,
        sender: NodeId,
        neighborhood: (NeighborhoodId, Index),
        packet: &Bytes,
        ctx: &mut Context<'_>,
    ) -> Result<(), DropReason> {
        if let Some(retired) = self
            .retired_instances
            .iter_mut()
            .find(|retired| retired.neighborhood() == neighborhood)
        {
            if let Some(packet) = retired.answer(sender, packet)? {
                let swim = message::MembershipMessage::Swim {
                    neighborhood: neighborhood.0,
                    created: neighborhood.1,
                    packet,
                };
                ctx.transmit(sender, Channel::Datagram, swim);
            }
            return Ok(());
        }
        match &mut self.instance {
            Some(instance) if instance.neighborhood() == neighborhood => {
                instance.handle_packet(sender, packet, ctx)?;
                self.handle_swim_changes(ctx);
                Ok(())
            }
            Some(instance) if instance.neighborhood().1 != neighborhood.1 => Ok(()),
            Some(_) | None => Err(DropReason::Invalid("a SWIM packet of another neighborhood")),
        }
    }

    /// Handles a timer that is due. Timers of other subsystems do nothing.
    pub fn handle_timer(
        &mut self,
        timer: Timer,
        cluster_state: &ClusterState,
        ctx: &mut Context<'_>,
    ) {
        match timer {
            Timer::Swim {
                instance: number,
                slot,
            } => {
                if let Some(instance) = self
                    .instance
                    .as_mut()
                    .filter(|instance| instance.number() == number)
                {
                    instance.handle_timer(slot, cluster_state.site_of(ctx.node).is_some(), ctx);
                }
                self.handle_swim_changes(ctx);
            }
            Timer::DirectProbe { suspect, round } => self.handle_probe_timer(suspect, round, ctx),
            Timer::FailureReport { round } => self.send_failure_report(round, cluster_state, ctx),
            Timer::Overlap { instance } => self
                .retired_instances
                .retain(|retired| retired.number() != instance),
            Timer::PeerSample { round } => {
                self.peer_sampling
                    .handle_timer(round, cluster_state, &self.voters, ctx)
            }
            Timer::Keepalive { round } => self.handle_keepalive_timer(round, cluster_state, ctx),
            _ => {}
        }
    }

    fn handle_keepalive_timer(
        &mut self,
        round: u64,
        cluster_state: &ClusterState,
        ctx: &mut Context<'_>,
    ) {
        if round == self.periodic_timer_round {
            for node in self.nat_keepalives.recipients().clone() {
                self.send_nat_keepalive(node, ctx);
            }
            for node in self
                .nat_keepalives
                .silent_members(cluster_state, ctx)
                .into_iter()
                .take(MAX_NAT_PROBES)
            {
                self.start_probe(node, Duration::ZERO, ctx);
            }
        }
        let is_keepalive =
            |node: &NodeId| self.behind_nat.contains(&ctx.node) && self.voters.contains(node);
        let remote: Vec<NodeId> = self
            .probes
            .keys()
            .copied()
            .filter(|node| !self.is_neighbor(*node) && !is_keepalive(node))
            .collect();
        // Only voters probe members of other neighborhoods.
        let is_voter = self.voters.contains(&ctx.node);
        for &node in &remote {
            if !is_voter || cluster_state.is_dormant(node) {
                self.end_probe(node, ctx);
            }
        }
        let capacity = MAX_REMOTE_PROBES.saturating_sub(remote.len());
        let probes = self.neighborhood_monitor.handle_timer(
            round,
            |node| self.unreachable.contains(&node),
            &self.voters,
            capacity,
            cluster_state,
            ctx,
        );
        for (node, delay) in probes {
            self.start_probe(node, delay, ctx);
        }
    }

    /// Pings a member at once, because the leader asked for it. A voter does so for any member,
    /// another node only for its neighbors.
    pub fn probe(&mut self, node: NodeId, cluster_state: &ClusterState, ctx: &mut Context<'_>) {
        if self.is_neighbor(node) {
            return self.start_probe(node, Duration::ZERO, ctx);
        }
        if !self.voters.contains(&ctx.node)
            || !cluster_state.is_member(node)
            || self.probes.contains_key(&node)
        {
            return;
        }
        if self
            .probes
            .keys()
            .filter(|probed| !self.is_neighbor(**probed))
            .count()
            >= MAX_REMOTE_PROBES
        {
            return ctx.report(Report::Limit(
                "members of other neighborhoods that a voter probes",
            ));
        }
        self.start_probe(node, Duration::ZERO, ctx);
    }

    fn probe_suspect(&mut self, node: NodeId, ctx: &mut Context<'_>) {
        if self.is_neighbor(node) && !self.probes.contains_key(&node) {
            // The whole neighborhood learns of a suspect within moments. Jitter spreads the pings.
            let jitter = ctx
                .rng
                .duration_below(ctx.settings.membership.confirm_interval);
            self.start_probe(node, jitter, ctx);
        }
    }

    fn start_probe(&mut self, node: NodeId, delay: Duration, ctx: &mut Context<'_>) {
        if node == ctx.node || self.probes.contains_key(&node) {
            return;
        }
        self.probe_timer_round += 1;
        let round = self.probe_timer_round;
        self.probes.insert(node, DirectProbe::new(round));
        ctx.set_timer(
            delay,
            Timer::DirectProbe {
                suspect: node,
                round,
            },
        );
    }

    /// Handles an authentic frame of any kind from a member. Only a response to a ping ends its
    /// direct probe: other frames do not show that the member receives anything.
    pub fn record_frame(&mut self, node: NodeId, is_ping_response: bool, ctx: &mut Context<'_>) {
        self.peer_sampling.mark_alive(node);
        self.nat_keepalives.record_frame(node, ctx.now.time);
        if let Some(instance) = &mut self.instance {
            instance.record_frame(node, ctx.now.time);
        }
        if !is_ping_response {
            return;
        }
        let Some(probe) = self.probes.get_mut(&node) else {
            return;
        };
        self.neighborhood_monitor
            .member_responded(node, ctx.now.time);
        // The probe continues only while SWIM still considers the member down.
        if self
            .instance
            .as_ref()
            .is_none_or(|instance| instance.status(node) != SwimStatus::Down)
        {
            return self.end_probe(node, ctx);
        }
        let failed = probe.state() == ProbeState::Failed;
        let was_reported = probe.should_report(&ctx.settings.membership);
        probe.response_received();
        if failed {
            // The pending timer has the longer interval of a failed probe.
            self.probe_timer_round += 1;
            probe.timer_round = self.probe_timer_round;
            ctx.set_timer(
                ctx.settings.membership.confirm_interval,
                Timer::DirectProbe {
                    suspect: node,
                    round: self.probe_timer_round,
                },
            );
            self.set_reachable(node, true);
        }
        if was_reported {
            self.update_failure_report(ctx);
        }
    }

    /// A frame for `node` was not sent, although `node` may be alive. The last ping does not count.
    pub fn handle_send_failure(&mut self, node: NodeId) {
        if let Some(probe) = self.probes.get_mut(&node) {
            probe.ping_not_sent();
        }
    }

    /// An attempt to connect to `node` got no response.
    pub fn handle_dial_timeout(&mut self, node: NodeId, ctx: &mut Context<'_>) {
        // While this node is late, the timeout may be its own fault.
        if ctx.is_late() {
            return;
        }
        if let Some(probe) = self.probes.get_mut(&node) {
            probe.dial_timed_out(&ctx.settings.membership);
            self.update_failure_report(ctx);
        }
    }

    /// The members that this node cannot reach.
    pub fn unreachable(&self) -> &OrdSet<NodeId> {
        &self.unreachable
    }

    /// These, and the members that this node knows to be out of reach without a probe of its own.
    pub fn out_of_reach(&self) -> &OrdSet<NodeId> {
        &self.out_of_reach
    }

    /// Replaces the members that are out of reach without a probe of this node.
    pub fn set_hidden(&mut self, hidden: &OrdSet<NodeId>) {
        if self.hidden != *hidden {
            let former = std::mem::replace(&mut self.hidden, hidden.clone());
            former
                .symmetric_difference(hidden.clone())
                .into_iter()
                .for_each(|node| self.update_reach(node));
        }
    }

    /// The members that do not respond to the probes of this node.
    pub fn verdicts(&self, ctx: &Context<'_>) -> FailureReport {
        failure_reporter::current_report(
            self.probes
                .iter()
                .filter(|(node, _)| self.is_neighbor(**node)),
            ctx,
        )
    }

    /// On a voter: the members of the neighborhoods that seem to have failed as a whole.
    pub fn silent_members(&self, cluster_state: &ClusterState, ctx: &Context<'_>) -> Vec<NodeId> {
        let silent = self.neighborhood_monitor.silent_neighborhoods(ctx);
        silent
            .iter()
            .filter_map(|id| cluster_state.neighborhoods().get(id))
            .flat_map(|neighborhood| neighborhood.members.iter().copied())
            .filter(|node| !cluster_state.is_behind_nat(*node))
            .collect()
    }

    /// The next thing that the machine must do. Call this after every method that takes a context,
    /// until it returns `None`.
    #[inline]
    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Whether SWIM considers `node` alive, and whether it knows `node` at all.
    #[cfg(test)]
    fn swim_status(&self, node: NodeId) -> (bool, bool) {
        let status = self
            .instance
            .as_ref()
            .map_or(SwimStatus::Unknown, |instance| instance.status(node));
        (status == SwimStatus::Up, status != SwimStatus::Unknown)
    }

    /// How often this node took a new SWIM identity.
    #[cfg(test)]
    fn swim_renewals(&self) -> u32 {
        self.instance.as_ref().map_or(0, SwimInstance::renewals)
    }

    fn neighbors(&self) -> impl Iterator<Item = NodeId> {
        self.instance
            .iter()
            .flat_map(|instance| instance.peers().iter().copied())
    }

    fn is_neighbor(&self, node: NodeId) -> bool {
        self.instance
            .as_ref()
            .is_some_and(|instance| instance.peers().contains(&node))
    }

    /// Starts or ends direct probes according to what SWIM found.
    fn handle_swim_changes(&mut self, ctx: &mut Context<'_>) {
        let changes: Vec<SwimChange> = self
            .instance
            .as_mut()
            .map(SwimInstance::take_changes)
            .unwrap_or_default();
        for change in changes {
            match change {
                SwimChange::Down(node) | SwimChange::TooSlow(node) => self.probe_suspect(node, ctx),
                // Only the node itself can refute a suspicion, or take a new identity.
                SwimChange::Up(node) => self.end_probe(node, ctx),
                // While this node is late, the response may wait to be read.
                SwimChange::PingUnanswered(_) if ctx.is_late() => {}
                SwimChange::PingUnanswered(node) => {
                    self.outputs.push_back(Output::PingUnanswered(node))
                }
            }
        }
    }

    fn end_probe(&mut self, node: NodeId, ctx: &mut Context<'_>) {
        let Some(probe) = self.probes.remove(&node) else {
            return;
        };
        if probe.state() == ProbeState::Failed {
            self.set_reachable(node, true);
        }
        if probe.should_report(&ctx.settings.membership) {
            self.update_failure_report(ctx);
        }
    }

    /// Sends the next ping, and acts on the responses so far.
    fn handle_probe_timer(&mut self, suspect: NodeId, round: u64, ctx: &mut Context<'_>) {
        let Some(probe) = self
            .probes
            .get_mut(&suspect)
            .filter(|probe| probe.timer_round == round)
        else {
            return;
        };
        let was_reported = probe.should_report(&ctx.settings.membership);
        let link = ctx.link(suspect);
        // A transfer can fill the queue of a link, which then drops pings.
        let is_excused = ctx.is_late() || link.is_busy(ctx.now.time);
        let (action, wait) = probe.next_action(is_excused, &ctx.settings.membership);
        // The next ping counts this one as unanswered.
        let wait = wait.max(link.round_trip);
        let is_news = action == ProbeAction::Fail
            || probe.should_report(&ctx.settings.membership) != was_reported;
        // After a partition or a mass failure, only voters keep the full rate: their pings decide.
        let is_slow = probe.state() == ProbeState::Failed
            && !self.voters.contains(&ctx.node)
            && !self.voters.contains(&suspect);
        let slowdown = if is_slow {
            (self.unreachable.len() / 2).clamp(1, MAX_SLOWDOWN)
        } else {
            1
        };
        ctx.set_timer(
            wait * slowdown as u32,
            Timer::DirectProbe { suspect, round },
        );
        ctx.ping(suspect, round);
        if is_news {
            self.update_failure_report(ctx);
        }
        match action {
            ProbeAction::Ping => {}
            ProbeAction::Fail => self.set_reachable(suspect, false),
            ProbeAction::Announce => {
                if let Some(instance) = self
                    .instance
                    .as_mut()
                    .filter(|instance| instance.status(suspect) == SwimStatus::Down)
                {
                    instance.announce_to(suspect, ctx);
                }
            }
            ProbeAction::Readmit => {
                if let Some(instance) = &mut self.instance {
                    instance.reset_peer(suspect, ctx);
                }
                self.handle_swim_changes(ctx);
            }
        }
    }

    fn update_failure_report(&mut self, ctx: &mut Context<'_>) {
        self.probe_timer_round += 1;
        self.failure_reporter.schedule(self.probe_timer_round, ctx);
    }

    fn send_failure_report(
        &mut self,
        round: u64,
        cluster_state: &ClusterState,
        ctx: &mut Context<'_>,
    ) {
        // If a member behind NAT gets no response, its own connection is the most probable cause.
        let is_reporter =
            !self.behind_nat.contains(&ctx.node) && !cluster_state.is_aboard(ctx.node);
        let probes = self
            .probes
            .iter()
            .filter(|(node, _)| is_reporter && !cluster_state.is_dormant(**node));
        let Some(report) = self
            .failure_reporter
            .handle_timer(round, probes, cluster_state, ctx)
        else {
            return;
        };
        for &voter in &self.voters {
            if voter == ctx.node {
                self.outputs
                    .push_back(Output::FailureReport(report.clone()));
            } else {
                ctx.transmit(
                    voter,
                    Channel::Datagram,
                    message::MembershipMessage::FailureReport(report.clone()),
                );
            }
        }
    }

    fn set_reachable(&mut self, node: NodeId, reachable: bool) {
        if reachable {
            self.unreachable.remove(&node);
        } else {
            self.unreachable.insert(node);
        }
        self.update_reach(node);
    }

    fn update_reach(&mut self, node: NodeId) {
        let reachable = !self.unreachable.contains(&node) && !self.hidden.contains(&node);
        let has_changed = if reachable {
            self.out_of_reach.remove(&node).is_some()
        } else {
            self.out_of_reach.insert(node).is_none()
        };
        if has_changed {
            self.outputs
                .push_back(Output::Reachability { node, reachable });
        }
    }
}
