//! SWIM in one neighborhood: a foca instance that never sees anything that contradicts the event
//! log.

use std::collections::BTreeSet;
use std::num::{NonZeroU8, NonZeroUsize};
use std::time::Duration;

use bytes::Bytes;
use foca::{
    Config, Foca, Identity, Member, Message, NoCustomBroadcast, Notification, PeriodicParams,
    Runtime, State,
};
use hivemind_types::SmallMap;
use hivemind_types::cluster_state::NeighborhoodLimits;
use hivemind_types::ids::{Index, NeighborhoodId, NodeId};
use hivemind_types::rng::Rng;
use hivemind_types::settings::MembershipSettings;
use hivemind_types::time::Time;

use super::identity::SwimIdentity;
use super::packet::{self, SwimCodec, SwimPacket};
use super::partners::Partners;
use super::retired_instance::RetiredInstance;
use crate::context::timers::Timer;
use crate::context::{Context, DropReason, Report};
use crate::protocol::frame::Channel;
use crate::protocol::message;

/// The maximum number of peers: a full neighborhood without the node itself. foca's costs are
/// linear in it.
const MAX_PEERS: usize = NeighborhoodLimits::MAX as usize - 1;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SwimStatus {
    /// Alive or suspected. It is probed.
    Up,
    /// Its latest known identity was declared down.
    Down,
    /// It is not in this neighborhood.
    Unknown,
}

/// A change of a member's state in SWIM.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SwimChange {
    /// This member is new, back, or has refuted a suspicion.
    Up(NodeId),
    /// Some member suspects this one, or declared it down.
    Down(NodeId),
    /// This member did not respond to a ping of this node in time. It may still respond to others.
    PingUnanswered(NodeId),
    /// It is the turn of this member, but its link is too slow for the period of SWIM. It needs a
    /// direct probe.
    TooSlow(NodeId),
}

/// A foca instance, its timers, and the peers that it may know.
pub(super) struct SwimInstance {
    number: u64,
    codec: SwimCodec,
    foca: Foca<SwimIdentity, SwimCodec, Rng, NoCustomBroadcast>,
    /// The other members of the neighborhood, from the event log. foca knows no others.
    peers: BTreeSet<NodeId>,
    /// The last identity that each peer itself sent.
    identities: SmallMap<NodeId, SwimIdentity>,
    timers: PendingTimers,
    changes: Vec<SwimChange>,
    /// The suspects that `changes` has named.
    known_suspects: Vec<NodeId>,
    /// Whether any probe was left incomplete on purpose.
    has_skipped_probe: bool,
    partners: Partners,
}

/// The timers of an instance, until they are due.
#[derive(Default)]
struct PendingTimers {
    next: u64,
    waiting: SmallMap<u64, foca::Timer<SwimIdentity>>,
    /// The timer for gossip, while there is nothing to tell. It would cause half of the work of an
    /// idle node.
    paused_gossip: Option<foca::Timer<SwimIdentity>>,
    /// The slot of the timer for the partners. `None` if this node has none.
    partners: Option<u64>,
}

impl PendingTimers {
    /// Sets a timer, and returns its slot.
    fn set(&mut self, instance: u64, after: Duration, ctx: &mut Context<'_>) -> u64 {
        let slot = self.next;
        self.next += 1;
        ctx.set_timer(after, Timer::Swim { instance, slot });
        slot
    }
}

impl SwimInstance {
    /// Starts SWIM for the member `ctx.node`. Each instance of a node has its own `number`.
    pub(super) fn start(
        number: u64,
        neighborhood: NeighborhoodId,
        created: Index,
        ctx: &mut Context<'_>,
    ) -> Self {
        let own = SwimIdentity::started(ctx.node, neighborhood, created, ctx.boot);
        let codec = SwimCodec {
            neighborhood,
            created,
        };
        let foca = Foca::new(own, config(&ctx.settings.membership), ctx.rng.fork(), codec);
        SwimInstance {
            number,
            codec,
            foca,
            peers: BTreeSet::new(),
            identities: SmallMap::new(),
            timers: PendingTimers::default(),
            changes: Vec::new(),
            known_suspects: Vec::new(),
            has_skipped_probe: false,
            partners: Partners::default(),
        }
    }

    pub(super) fn number(&self) -> u64 {
        self.number
    }

    /// Turns this into an instance that only responds to probes.
    pub(super) fn retire(self) -> RetiredInstance {
        RetiredInstance::new(self.number, self.codec, *self.foca.identity(), self.peers)
    }

    /// The members that are suspected, but not declared down yet.
    pub(super) fn suspects(&self) -> Vec<NodeId> {
        let suspects = self
            .foca
            .iter_membership_state()
            .filter(|member| member.state() == State::Suspect);
        suspects.map(|member| member.id().node).collect()
    }

    /// The neighborhood, and the event that created it.
    pub(super) fn neighborhood(&self) -> (NeighborhoodId, Index) {
        (self.codec.neighborhood, self.codec.created)
    }

    pub(super) fn peers(&self) -> &BTreeSet<NodeId> {
        &self.peers
    }

    /// The changes since the last call, in order.
    pub(super) fn take_changes(&mut self) -> Vec<SwimChange> {
        // foca has no notification for a suspicion, but it gossips about each.
        if self.foca.updates_backlog() > 0 {
            let suspects = self.suspects();
            self.changes.extend(
                suspects
                    .iter()
                    .filter(|node| !self.known_suspects.contains(node))
                    .map(|node| SwimChange::Down(*node)),
            );
            for node in std::mem::replace(&mut self.known_suspects, suspects) {
                if self
                    .member(node)
                    .is_some_and(|member| member.state() == State::Alive)
                {
                    self.changes.push(SwimChange::Up(node));
                }
            }
        }
        std::mem::take(&mut self.changes)
    }

    /// Adds members from the event log. Their identities become known when they send a packet.
    pub(super) fn add_peers(&mut self, nodes: &[NodeId], ctx: &mut Context<'_>) {
        let own = self.foca.identity().node;
        let mut new = Vec::new();
        for &node in nodes.iter().filter(|&&node| node != own) {
            if self.peers.len() >= MAX_PEERS && !self.peers.contains(&node) {
                debug_assert!(
                    false,
                    "the event log gives {own:?} more than {MAX_PEERS} neighbors"
                );
                ctx.report(Report::Limit("members of a neighborhood"));
            } else if self.peers.insert(node) {
                new.push(node);
            }
        }
        let codec = self.codec;
        let members = new.into_iter().map(|node| {
            Member::alive(SwimIdentity::unheard(
                node,
                codec.neighborhood,
                codec.created,
            ))
        });
        self.call_foca(ctx, |foca, runtime| {
            foca.apply_many(members, false, runtime)
        });
    }

    /// Sends this node's identity to a few peers, and asks two of them for theirs.
    pub(super) fn announce_self(&mut self, ctx: &mut Context<'_>) {
        self.call_foca(ctx, |foca, runtime| foca.gossip(runtime));
        let peers: Vec<NodeId> = self.peers.iter().copied().collect();
        for node in ctx.rng.sample(&peers, 2) {
            self.announce_to(node, ctx);
        }
    }

    pub(super) fn remove_peer(&mut self, node: NodeId, ctx: &mut Context<'_>) {
        if self.peers.remove(&node) {
            self.identities.remove(&node);
            self.remove_from_foca(node, ctx);
            self.changes.retain(|change| !matches!(change, SwimChange::Up(of) | SwimChange::Down(of) if *of == node));
        }
    }

    /// Makes foca forget the identity of a peer and learn it again. The peer responds, so the
    /// identity was wrong.
    pub(super) fn reset_peer(&mut self, node: NodeId, ctx: &mut Context<'_>) {
        if self.peers.contains(&node) {
            self.remove_from_foca(node, ctx);
            self.peers.remove(&node);
            self.add_peers(&[node], ctx);
        }
    }

    /// Remembers the identity that a peer itself sent. The connection proves it, so it replaces a
    /// later, made-up identity from gossip. foca would keep the later one, and declare down each
    /// identity that the peer takes.
    fn update_identity(&mut self, src: SwimIdentity, ctx: &mut Context<'_>) {
        if self.identities.insert(src.node, src) == Some(src) {
            return;
        }
        if self
            .member(src.node)
            .is_some_and(|held| held.id().win_addr_conflict(&src))
        {
            self.reset_peer(src.node, ctx);
        }
    }

    /// Whether a peer can have this identity. It must not be later than the last identity that the
    /// peer itself sent.
    fn is_plausible(&self, identity: &SwimIdentity) -> bool {
        self.peers.contains(&identity.node)
            && self
                .identities
                .get(&identity.node)
                .is_none_or(|sent| !identity.win_addr_conflict(sent))
    }

    fn remove_from_foca(&mut self, node: NodeId, ctx: &mut Context<'_>) {
        let Some(known) = self.member(node).cloned() else {
            return;
        };
        let identity = *known.id();
        let down = Member::new(identity, known.incarnation(), State::Down);
        self.call_foca(ctx, |foca, runtime| {
            foca.apply_many(std::iter::once(down), false, runtime)
        });
        // foca removes a member only when this timer is due.
        self.call_foca(ctx, |foca, runtime| {
            foca.handle_timer(foca::Timer::RemoveDown(identity), runtime)
        });
    }

    /// Sends an announcement to a member that foca considers down. When the member responds, foca
    /// tells it that it is down, and the member takes a new identity.
    pub(super) fn announce_to(&mut self, node: NodeId, ctx: &mut Context<'_>) {
        let to = self.identity_of(node);
        self.call_foca(ctx, |foca, runtime| foca.announce(to, runtime));
    }

    pub(super) fn status(&self, node: NodeId) -> SwimStatus {
        match self.member(node).map(Member::state) {
            Some(State::Alive | State::Suspect) => SwimStatus::Up,
            Some(State::Down) => SwimStatus::Down,
            None => SwimStatus::Unknown,
        }
    }

    /// How often this node was declared down and took a new identity.
    #[cfg(test)]
    pub(super) fn renewals(&self) -> u32 {
        self.foca.identity().renewal - 1
    }

    fn member(&self, node: NodeId) -> Option<&Member<SwimIdentity>> {
        self.foca
            .iter_membership_state()
            .find(|member| member.id().node == node)
    }

    fn identity_of(&self, node: NodeId) -> SwimIdentity {
        let known = self.member(node).map(|member| *member.id());
        known.unwrap_or_else(|| {
            SwimIdentity::unheard(node, self.codec.neighborhood, self.codec.created)
        })
    }

    pub(super) fn record_frame(&mut self, node: NodeId, now: Time) {
        self.partners.record_frame(node, now);
    }

    /// Tells the neighborhood of silent partners, as foca does after a probe without a response.
    fn check_partners(&mut self, ctx: &mut Context<'_>) {
        let check = self.partners.check(&self.peers, ctx);
        self.timers.partners = Some(self.timers.set(self.number, check.wait, ctx));
        for node in check.suspects {
            if let Some(member) = self
                .member(node)
                .filter(|member| member.state() == State::Alive)
            {
                let suspect = Member::new(*member.id(), member.incarnation(), State::Suspect);
                self.call_foca(ctx, |foca, runtime| {
                    foca.apply_many(std::iter::once(suspect), true, runtime)
                });
            }
        }
    }

    /// Handles a timer that is due. `has_site`: this node is in a site, so it has partners.
    pub(super) fn handle_timer(&mut self, slot: u64, has_site: bool, ctx: &mut Context<'_>) {
        // The first timer of foca starts the checks.
        self.timers.partners.take_if(|next| *next == slot);
        if has_site && self.timers.partners.is_none() {
            self.check_partners(ctx);
        }
        if let Some(timer) = self.timers.waiting.remove(&slot) {
            let pinged = match &timer {
                foca::Timer::SendIndirectProbe { probed_id, .. } => Some(probed_id.node),
                foca::Timer::PeriodicGossip(_) if self.foca.updates_backlog() == 0 => {
                    return self.timers.paused_gossip = Some(timer);
                }
                _ => None,
            };
            // A longer period would delay the probes of all other members. Without this timer, foca
            // ends the probe and suspects no member.
            if let Some(node) = pinged.filter(|node| {
                ctx.link(*node).round_trip * 2 > ctx.settings.membership.probe_period
            }) {
                self.has_skipped_probe = true;
                return self.changes.push(SwimChange::TooSlow(node));
            }
            let has_skipped_probe = self.has_skipped_probe;
            let mut asks_others = false;
            self.call_foca(ctx, |foca, runtime| {
                let result = foca.handle_timer(timer, &mut *runtime);
                asks_others = runtime.has_sent;
                match result {
                    Err(foca::Error::IncompleteProbeCycle) if has_skipped_probe => Ok(()),
                    result => result,
                }
            });
            // foca asks other members to ping this one only if it has not responded.
            if asks_others && let Some(node) = pinged {
                self.changes.push(SwimChange::PingUnanswered(node));
            }
        }
    }

    /// Gives a packet to foca, without the parts that contradict the event log.
    ///
    /// # Errors
    /// [`DropReason`] if the packet is invalid, which is the sender's fault.
    pub(super) fn handle_packet(
        &mut self,
        sender: NodeId,
        bytes: &Bytes,
        ctx: &mut Context<'_>,
    ) -> Result<(), DropReason> {
        if !self.peers.contains(&sender) {
            return Err(DropReason::NotAMember);
        }
        let mut packet = SwimPacket::decode(bytes, self.codec)
            .map_err(|_| DropReason::Invalid("a SWIM packet that cannot be decoded"))?;
        let own = *self.foca.identity();
        if packet.header.src.node != sender || packet.header.dst.node != own.node {
            return Err(DropReason::Invalid(
                "a SWIM packet with another sender or recipient",
            ));
        }
        self.update_identity(packet.header.src, ctx);
        // Sender and recipient may be at different events, so the sender may know a member that
        // this node does not.
        let known = |peer: &SwimIdentity| peer.node == own.node || self.peers.contains(&peer.node);
        if packet.third_party().is_some_and(|peer| !known(&peer)) {
            return Ok(());
        }
        let is_readdressed = own.win_addr_conflict(&packet.header.dst);
        if is_readdressed {
            // The sender knows an earlier identity of this node, which really is down. Anything
            // else in the packet is for this node, and the response carries the current identity.
            if packet.header.message == Message::TurnUndead {
                return Ok(());
            }
            packet.header.dst = own;
        }
        let received = packet.updates.len();
        packet
            .updates
            .retain(|update| self.is_plausible(update.id()) || *update.id() == own);
        // Most packets need no change. To encode them again would be a large part of their cost.
        let clean = if is_readdressed || packet.updates.len() < received {
            Bytes::from(
                packet
                    .encode_for_foca(self.codec)
                    .map_err(|_| DropReason::Invalid("a SWIM packet that cannot be decoded"))?,
            )
        } else {
            bytes.clone()
        };
        self.try_call_foca(ctx, |foca, runtime| foca.handle_data(&clean, runtime))
            .map_err(|_| DropReason::Invalid("a SWIM packet that foca rejected"))
    }

    /// Calls foca where only a bug can make it fail. In a release build, the node continues.
    fn call_foca(
        &mut self,
        ctx: &mut Context<'_>,
        call: impl FnOnce(
            &mut Foca<SwimIdentity, SwimCodec, Rng, NoCustomBroadcast>,
            &mut FocaRuntime<'_, '_>,
        ) -> Result<(), foca::Error>,
    ) {
        let result = self.try_call_foca(ctx, call);
        debug_assert!(
            result.is_ok(),
            "foca rejected a call of this module: {result:?}"
        );
    }

    fn try_call_foca<T>(
        &mut self,
        ctx: &mut Context<'_>,
        call: impl FnOnce(
            &mut Foca<SwimIdentity, SwimCodec, Rng, NoCustomBroadcast>,
            &mut FocaRuntime<'_, '_>,
        ) -> Result<T, foca::Error>,
    ) -> Result<T, foca::Error> {
        let mut runtime = FocaRuntime {
            instance: self.number,
            codec: self.codec,
            peers: &self.peers,
            identities: &self.identities,
            timers: &mut self.timers,
            changes: &mut self.changes,
            has_sent: false,
            ctx,
        };
        let result = call(&mut self.foca, &mut runtime);
        if let Some(timer) = runtime
            .timers
            .paused_gossip
            .take_if(|_| self.foca.updates_backlog() > 0)
        {
            runtime.submit_after(timer, Duration::ZERO);
        }
        result
    }
}

fn config(settings: &MembershipSettings) -> Config {
    let at_least_one = |count: usize| NonZeroUsize::new(count).unwrap_or(NonZeroUsize::MIN);
    Config {
        probe_period: settings.probe_period,
        // foca requires that the direct probe ends before the period does.
        probe_rtt: settings.probe_timeout.min(settings.probe_period / 2),
        num_indirect_probes: at_least_one(settings.indirect_probes),
        max_transmissions: NonZeroU8::new(settings.max_transmissions).unwrap_or(NonZeroU8::MIN),
        suspect_to_down_after: settings.suspicion_timeout,
        // The event log removes members, so they need not expire.
        remove_down_after: None,
        max_packet_size: at_least_one(packet::MAX_PACKET_BYTES),
        notify_down_members: true,
        // The list of members comes from the event log.
        periodic_announce: None,
        // Direct probes send announcements to members that are down, even if no other member is
        // left, where foca would stop.
        periodic_announce_to_down_members: None,
        periodic_gossip: Some(PeriodicParams {
            frequency: settings.gossip_period,
            num_members: at_least_one(settings.gossip_fanout),
        }),
    }
}

/// Turns foca's requests into messages, timers and changes.
struct FocaRuntime<'a, 'c> {
    instance: u64,
    codec: SwimCodec,
    peers: &'a BTreeSet<NodeId>,
    identities: &'a SmallMap<NodeId, SwimIdentity>,
    timers: &'a mut PendingTimers,
    changes: &'a mut Vec<SwimChange>,
    has_sent: bool,
    ctx: &'a mut Context<'c>,
}

impl Runtime<SwimIdentity> for FocaRuntime<'_, '_> {
    fn notify(&mut self, notification: Notification<'_, SwimIdentity>) {
        match notification {
            Notification::MemberUp(peer) => self.changes.push(SwimChange::Up(peer.node)),
            Notification::MemberDown(peer) => self.changes.push(SwimChange::Down(peer.node)),
            // Other subsystems do not use SWIM identities. Direct probes find out whether this node
            // is connected.
            Notification::Rename(..)
            | Notification::Active
            | Notification::Idle
            | Notification::Defunct
            | Notification::Rejoin(_) => {}
        }
    }

    fn send_to(&mut self, peer: SwimIdentity, data: &[u8]) {
        if !self.peers.contains(&peer.node) {
            return;
        }
        let packet = Bytes::copy_from_slice(data);
        // The first packet to a peer costs a handshake. If a whole neighborhood starts, gossip about
        // that would connect all pairs within seconds. It can wait, because a member counts as alive
        // before its first packet arrives.
        if !self.identities.contains_key(&peer.node)
            && SwimPacket::decode(&packet, self.codec).is_ok_and(|own| own.is_gossip_of_starts())
        {
            return;
        }
        self.has_sent = true;
        let swim = message::MembershipMessage::Swim {
            neighborhood: peer.neighborhood,
            created: peer.created,
            packet,
        };
        self.ctx.transmit(peer.node, Channel::Datagram, swim);
    }

    fn submit_after(&mut self, event: foca::Timer<SwimIdentity>, after: Duration) {
        let slot = self.timers.set(self.instance, after, self.ctx);
        self.timers.waiting.insert(slot, event);
    }
}
