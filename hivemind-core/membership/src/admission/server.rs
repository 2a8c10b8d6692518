//! Responds to requests of other nodes to join, to resume or to resync, and notifies those that do
//! not know about their membership.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{BootNonce, Epoch, Index, NodeId, Position, PublicKey};
use hivemind_types::keys::Purpose;
use hivemind_types::time::Time;
use hivemind_types::wire::codec;
use hivemind_types::wire::command::{Outcome, Refusal};
use hivemind_types::wire::member_info::SignedJoin;

use super::own_membership::{OwnMembership, Phase};
use super::snapshot_transfer::{SnapshotSender, chunk_size};
use super::{Admission, EventSource};
use crate::context::timers::Timer;
use crate::context::{Context, DropReason, Recipient};
use crate::protocol::frame::Channel;
use crate::protocol::message::{
    AdmissionMessage, ClusterSnapshot, EventsMessage, MembershipMessage, ResumeResponse,
};
use crate::protocol::node_message::NodeMessage;

/// The minimum time between two notices to the same peer.
const NOTICE_INTERVAL: Duration = Duration::from_secs(1);
/// How often a voter of a recovered cluster tells this to nodes that do not follow yet.
const ANNOUNCEMENT_INTERVAL: Duration = Duration::from_secs(5);
/// It tells this many members at once. They tell the others.
const MAX_INFORMED: usize = 64;
/// The maximum number of peers that get a notice per interval.
const MAX_NOTICES: usize = 256;

/// The approximate size of a member in a snapshot, in bytes.
const MEMBER_SIZE: usize = 200;

/// A join request that this node handles for a joiner. There is at most one per key, so that a
/// single node cannot fill the queue and the log.
#[derive(Clone, Copy, Debug)]
struct PendingJoin {
    peer: PublicKey,
    nonce: u64,
    /// The id of the new member, if its join event was applied in the meantime.
    node: Option<NodeId>,
    /// `None` until the join is committed.
    grant: Option<Grant>,
}

/// A join that was committed. The joiner gets its response once this node has applied the event.
#[derive(Clone, Copy, Debug)]
struct Grant {
    index: Index,
    deadline: Time,
}

/// The requests of other nodes that this node handles, and the notices that it has sent.
#[derive(Debug, Default)]
pub(super) struct Server {
    joins: Vec<PendingJoin>,
    /// When this node last notified each peer that the peer is not a member, or must resync. Keys
    /// cannot be forged, unlike ids.
    notices: BTreeMap<PublicKey, Time>,
    /// The last announcement of a new generation.
    announced: Option<(Epoch, Time)>,
    snapshots: SnapshotSender,
}

impl Admission {
    /// Handles a join request. Returns it if this node must propose it. `log` is `None` if this
    /// node cannot do that now. `is_granted`: the control plane of this node has granted the
    /// request already.
    pub fn handle_join_request(
        &mut self,
        peer: PublicKey,
        join: SignedJoin,
        is_granted: bool,
        log: Option<&mut impl EventSource>,
        ctx: &mut Context<'_>,
    ) -> Option<SignedJoin> {
        let request = &join.request;
        let digest = Purpose::Join.digest(&codec::encode(request));
        if request.key != peer || !ctx.keys.verify(&peer, &digest, &join.signature) {
            ctx.report_dropped(
                peer,
                DropReason::Invalid("a join request with a wrong signature"),
            );
            return None;
        }
        let nonce = request.nonce;
        let pending = self
            .server
            .joins
            .iter()
            .find(|join| join.peer == peer)
            .map(|join| join.nonce);
        match (log, pending) {
            (Some(_), Some(pending)) if pending == nonce => {}
            (None, _) | (Some(_), Some(_)) => postpone_join(peer, nonce, ctx),
            // The join is committed, but the member that proposed it could not send the snapshot.
            (Some(log), None) if is_granted => {
                let deadline = ctx.now.time + ctx.settings.raft.proposal_timeout;
                let grant = Some(Grant {
                    index: Index::default(),
                    deadline,
                });
                self.server.joins.push(PendingJoin {
                    peer,
                    nonce,
                    node: None,
                    grant,
                });
                self.answer_granted_joins(log, ctx);
            }
            (Some(_), None) => {
                self.server.joins.push(PendingJoin {
                    peer,
                    nonce,
                    node: None,
                    grant: None,
                });
                return Some(join);
            }
        }
        None
    }

    /// Handles the outcome of a join that [`Admission::handle_join_request`] returned.
    pub fn on_join_outcome(
        &mut self,
        peer: PublicKey,
        nonce: u64,
        outcome: Outcome,
        log: Option<&mut impl EventSource>,
        ctx: &mut Context<'_>,
    ) {
        let node = self
            .server
            .joins
            .extract_if(.., |join| join.peer == peer)
            .next()
            .and_then(|join| join.node);
        match outcome {
            Outcome::Committed { position } => {
                let deadline = ctx.now.time + ctx.settings.raft.proposal_timeout;
                self.server.joins.push(PendingJoin {
                    peer,
                    nonce,
                    node,
                    grant: Some(Grant {
                        index: position.index,
                        deadline,
                    }),
                });
                // New requests of the joiner are ignored while its grant is pending, so the grant
                // must expire.
                ctx.timers.set(deadline, Timer::PendingRequests);
                if let Some(log) = log {
                    self.answer_granted_joins(log, ctx);
                }
            }
            Outcome::OutcomeUnknown
            | Outcome::Refused(Refusal::Degraded | Refusal::Busy | Refusal::StillVoter { .. }) => {
                postpone_join(peer, nonce, ctx);
            }
            Outcome::Refused(refusal) => {
                send(peer, AdmissionMessage::Refused { nonce, refusal }, ctx)
            }
        }
    }

    /// A join event was applied.
    pub fn on_joined(&mut self, key: &PublicKey, node: NodeId) {
        for join in self
            .server
            .joins
            .iter_mut()
            .filter(|join| join.peer == *key)
        {
            join.node = Some(node);
        }
    }

    /// Forgets grants whose response could not be sent in time.
    pub fn expire_grants(&mut self, now: Time) {
        self.server
            .joins
            .retain(|join| join.grant.is_none_or(|grant| grant.deadline > now));
    }

    /// Sends a snapshot to each new member whose join event this node has applied.
    pub fn answer_granted_joins(&mut self, log: &mut impl EventSource, ctx: &mut Context<'_>) {
        let last = log.cluster_state().position().index;
        let is_applied =
            |join: &mut PendingJoin| join.grant.is_some_and(|grant| grant.index <= last);
        let applied: Vec<PendingJoin> = self.server.joins.extract_if(.., is_applied).collect();
        for join in applied {
            self.answer_granted_join(&join, log, ctx);
        }
    }

    fn answer_granted_join(
        &mut self,
        join: &PendingJoin,
        log: &mut impl EventSource,
        ctx: &mut Context<'_>,
    ) {
        let nonce = join.nonce;
        let cluster_state = log.cluster_state();
        let node = cluster_state
            .member_by_key(&join.peer)
            .map(|member| member.node)
            .or(join.node);
        let has_left = match node {
            Some(node) => !cluster_state.is_member(node),
            None => cluster_state.is_full(),
        };
        // The new member did not receive its grant, and was removed as failed.
        if has_left {
            return send(join.peer, AdmissionMessage::GrantExpired { nonce }, ctx);
        }
        match node.and_then(|node| Some((node, snapshot_for(node, log, ctx)?))) {
            Some((node, snapshot)) => {
                let granted = |snapshot| {
                    NodeMessage::Admission(AdmissionMessage::Granted {
                        nonce,
                        node,
                        snapshot,
                    })
                };
                self.server
                    .snapshots
                    .send(join.peer, Channel::Ordered, snapshot, granted, ctx);
            }
            None => redirect_to_voters(join.peer, log.cluster_state(), ctx),
        }
    }

    /// A restarted node asks whether it is still a member.
    pub fn handle_resume_request(
        &mut self,
        from: NodeId,
        peer: PublicKey,
        position: Position,
        log: &mut impl EventSource,
        ctx: &mut Context<'_>,
    ) {
        if !log.cluster_state().is_member(from) {
            return self.notify_not_a_member(from, peer, position.index, log, ctx);
        }
        let is_compacted = position.index.next() < log.cluster_state().floor();
        let answer = if is_compacted {
            ResumeResponse::MustResync
        } else {
            ResumeResponse::Accepted
        };
        respond(peer, from, answer, ctx);
    }

    /// A member needs a snapshot, because events that it lacks were compacted.
    pub fn handle_resync_request(
        &mut self,
        from: NodeId,
        peer: PublicKey,
        log: &mut impl EventSource,
        ctx: &mut Context<'_>,
    ) {
        let snapshot = snapshot_for(from, log, ctx);
        let size =
            |snapshot: &ClusterSnapshot| snapshot.cluster_state.members().len() * MEMBER_SIZE;
        match snapshot.filter(|snapshot| log.use_rate_limit(from, size(snapshot), ctx)) {
            Some(snapshot) => {
                let message = |snapshot| NodeMessage::Events(EventsMessage::Snapshot(snapshot));
                self.server
                    .snapshots
                    .send(peer, Channel::Bulk, snapshot, message, ctx);
            }
            None => redirect_to_voters(peer, log.cluster_state(), ctx),
        }
    }

    /// Sends the next chunk of a large snapshot. If this node no longer has the snapshot, it starts
    /// with a newer one.
    ///
    /// # Errors
    /// [`DropReason::NotAMember`] if the peer is not a member.
    pub fn handle_chunk_request(
        &mut self,
        peer: PublicKey,
        position: Position,
        offset: u32,
        log: &mut impl EventSource,
        ctx: &mut Context<'_>,
    ) -> Result<(), DropReason> {
        let node = log
            .cluster_state()
            .member_by_key(&peer)
            .map(|member| member.node)
            .ok_or(DropReason::NotAMember)?;
        let size = chunk_size(&peer, log.cluster_state());
        let next = self.server.snapshots.chunk(position, offset as usize, size);
        let chunk = next.or_else(|| {
            snapshot_for(node, log, ctx)
                .map(|snapshot| self.server.snapshots.first_chunk(&snapshot, size))
        });
        if let Some(chunk) = chunk {
            ctx.transmit_to(Recipient::Key(peer), Channel::Bulk, chunk);
        }
        Ok(())
    }

    /// Notifies a former member that its membership has ended, unless it has newer events than this
    /// node. `last` is its last event.
    pub fn notify_not_a_member(
        &mut self,
        from: NodeId,
        peer: PublicKey,
        last: Index,
        log: &mut impl EventSource,
        ctx: &mut Context<'_>,
    ) {
        if last > log.cluster_state().position().index || !self.may_notify(peer, ctx.now.time) {
            return;
        }
        // The events that ended its membership, so that an evicted node does not join again
        // automatically.
        if let Some(batch) = log.events_for_former_member(last, ctx) {
            ctx.transmit_to(
                Recipient::Key(peer),
                Channel::Ordered,
                EventsMessage::Push(batch),
            );
        }
        respond(peer, from, ResumeResponse::NotAMember, ctx);
    }

    /// Notifies a member that the events that it lacks were compacted.
    pub fn notify_must_resync(&mut self, from: NodeId, peer: PublicKey, ctx: &mut Context<'_>) {
        if self.may_notify(peer, ctx.now.time) {
            respond(peer, from, ResumeResponse::MustResync, ctx);
        }
    }

    /// Handles a frame of this cluster from another generation. One of the two nodes has to follow
    /// the other. If that is the sender, this node informs it. Otherwise, this node responds, so
    /// that the sender informs it: the sender may have no other reason to expect that, because the
    /// members of the former generation may have removed it, and send it nothing.
    ///
    /// A node that hears no leader informs no other node. Its generation may be lost too, and
    /// former voters must then be able to continue the cluster.
    pub fn on_other_generation(
        &mut self,
        peer: PublicKey,
        epoch: Epoch,
        own: &OwnMembership<'_>,
        ctx: &mut Context<'_>,
    ) {
        let Some(own_epoch) = own.epoch else { return };
        match epoch.history().cmp(&own_epoch.history()) {
            Ordering::Less if own.phase == Phase::Member && !own.is_degraded => {
                if let Some(recovery) = own.cluster_state.and_then(ClusterState::recovery)
                    && self.may_notify(peer, ctx.now.time)
                {
                    // The peer is of a former generation, and learns that the cluster was recovered.
                    let notice = AdmissionMessage::NewGeneration(Box::new(recovery.clone()));
                    send(peer, notice, ctx);
                }
            }
            Ordering::Greater => self.show_generation(peer, ctx),
            Ordering::Less | Ordering::Equal => {}
        }
    }

    /// Sends an empty response, whose header shows the generation of this node.
    fn show_generation(&mut self, peer: PublicKey, ctx: &mut Context<'_>) {
        if self.may_notify(peer, ctx.now.time) {
            ctx.transmit_to(
                Recipient::Key(peer),
                Channel::Datagram,
                MembershipMessage::Pong { token: 0 },
            );
        }
    }

    /// A voter announces from time to time that a new generation has begun. It tells the members
    /// that have not followed yet, and the lost voters: if these were only partitioned, but for
    /// long, both sides have removed each other's members and exchange no other message. The same
    /// holds for a host that the former voters took for failed, and that does not know a restored
    /// voter.
    pub(super) fn announce_generation(&mut self, state: &ClusterState, ctx: &mut Context<'_>) {
        let Some(signed) = state.recovery() else {
            return;
        };
        let epoch = signed.recovery.epoch;
        let is_recent = |(of, sent_at): (Epoch, Time)| {
            of == epoch && ctx.now.time.since(sent_at) < ANNOUNCEMENT_INTERVAL
        };
        if self.server.announced.is_some_and(is_recent) {
            return;
        }
        self.server.announced = Some((epoch, ctx.now.time));
        let notice =
            NodeMessage::Admission(AdmissionMessage::NewGeneration(Box::new(signed.clone())));
        let is_lost = |key: &PublicKey| state.members().values().all(|member| member.key != *key);
        for &(key, address) in signed
            .recovery
            .lost_voters
            .iter()
            .filter(|(key, _)| is_lost(key))
        {
            ctx.transmit_to(
                Recipient::Peer { key, address },
                Channel::Ordered,
                notice.clone(),
            );
        }
        // The generation began with all other members as restarting.
        let absent: Vec<NodeId> = state
            .restarting()
            .keys()
            .copied()
            .filter(|node| *node != ctx.node)
            .collect();
        for node in ctx.rng.sample(&absent, MAX_INFORMED) {
            ctx.transmit(node, Channel::Ordered, notice.clone());
        }
        let failed: Vec<Recipient> = state
            .hosts()
            .filter(|host| !state.is_member(host.node) && host.joined <= signed.recovery.last)
            .filter(|host| !host.is_behind_nat())
            .filter_map(|host| {
                let key = host.key;
                let address = *host.addresses.first()?;
                Some(Recipient::Peer { key, address })
            })
            .collect();
        for host in ctx.rng.sample(&failed, MAX_INFORMED) {
            ctx.transmit_to(host, Channel::Ordered, notice.clone());
        }
    }

    /// Whether `peer` may get a notice now. If so, it counts as sent.
    fn may_notify(&mut self, peer: PublicKey, now: Time) -> bool {
        self.server
            .notices
            .retain(|_, sent_at| now.since(*sent_at) < NOTICE_INTERVAL);
        let may_notify =
            self.server.notices.len() < MAX_NOTICES && !self.server.notices.contains_key(&peer);
        if may_notify {
            self.server.notices.insert(peer, now);
        }
        may_notify
    }
}

/// Tells the process with this start that it runs on a copy of another one's data directory.
pub fn notify_copy(node: NodeId, boot: BootNonce, peer: PublicKey, ctx: &mut Context<'_>) {
    respond(peer, node, ResumeResponse::DuplicateId { boot }, ctx);
}

fn postpone_join(peer: PublicKey, nonce: u64, ctx: &mut Context<'_>) {
    send(peer, AdmissionMessage::RetryLater { nonce }, ctx);
}

/// Tells `peer` what has become of its membership as `node`.
fn respond(peer: PublicKey, node: NodeId, answer: ResumeResponse, ctx: &mut Context<'_>) {
    send(peer, AdmissionMessage::ResumeResponse { node, answer }, ctx);
}

/// Names the voters, which know the full cluster state.
fn redirect_to_voters(peer: PublicKey, cluster_state: &ClusterState, ctx: &mut Context<'_>) {
    let voters = cluster_state
        .voters()
        .filter_map(|node| cluster_state.member(node))
        .map(|voter| (**voter).clone())
        .collect();
    send(peer, AdmissionMessage::Redirect { voters }, ctx);
}

fn send(peer: PublicKey, message: AdmissionMessage, ctx: &mut Context<'_>) {
    ctx.transmit_to(Recipient::Key(peer), Channel::Ordered, message);
}

/// The snapshot from which `node` can start. `None` if this node does not know enough.
fn snapshot_for(
    node: NodeId,
    log: &mut impl EventSource,
    ctx: &Context<'_>,
) -> Option<ClusterSnapshot> {
    let cluster_state = log.cluster_state().state_for(node)?;
    let checkpoint = log.checkpoint(ctx)?;
    Some(ClusterSnapshot {
        cluster_state,
        checkpoint,
    })
}
