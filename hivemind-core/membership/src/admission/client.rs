//! Requests to join, to resume after a restart, or to resync, retries the request until there is a
//! response, and decides what follows from it.

use std::net::SocketAddr;
use std::time::Duration;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{NodeId, PublicKey};
use hivemind_types::keys::Purpose;
use hivemind_types::time::Time;
use hivemind_types::wire::codec;
use hivemind_types::wire::command::Refusal;
use hivemind_types::wire::member_info::{JoinRequest, MemberInfo, SignedJoin};

use super::claim_verifier::{Claim, ClaimVerifier};
use super::join_responses::JoinResponses;
use super::own_membership::{OwnMembership, Phase};
use super::snapshot_transfer::SnapshotReceiver;
use super::{Admission, Output};
use crate::context::links::voters_for_ship;
use crate::context::timers::Timer;
use crate::context::{Context, DropReason, Recipient};
use crate::protocol::batch_verification::is_signed;
use crate::protocol::frame::{Channel, Header};
use crate::protocol::message::{AdmissionMessage, ClusterSnapshot, EventsMessage, ResumeResponse};
use crate::protocol::node_message::NodeMessage;
use crate::storage::RecoveredVoter;

/// Each request goes to this many seeds, and to as many known members.
const RECIPIENTS: usize = 3;
/// The pause before a retry is this fraction of the time that the request has waited: an eighth.
const BACKOFF_DIVISOR: u32 = 8;
/// It is at most this many times `admission_retry`.
const MAX_BACKOFF_FACTOR: u32 = 6;
/// A restarted node asks the same members for at most this many times `admission_retry`.
const MAX_TURN_FACTOR: u32 = 20;
/// A ship that reaches no voter asks this many other members ashore.
const WITNESSES: usize = 2;
/// While one member refuses a ship, the ship asks the others this often. That member may be wrong.
const SEARCH_INTERVAL: Duration = Duration::from_mins(10);
/// A restarted member with a site waits this long for a response.
const RESUME_TIMEOUT: Duration = Duration::from_secs(2);
/// It waits this long for a snapshot.
const RESYNC_TIMEOUT: Duration = Duration::from_secs(15);

/// The current request to join, resume or resync.
#[derive(Debug, Default)]
struct Attempt {
    /// Identifies the timer of the current request.
    number: u64,
    /// The nonce of the join request. Retries have the same one.
    nonce: Option<u64>,
    /// The id of the node's last membership, which the new one replaces.
    previous: Option<NodeId>,
    /// The host was not admitted for the vote that its settings have, so it asks without it.
    is_vote_refused: bool,
    /// A grant was accepted, and is being written to disk.
    grant_accepted: bool,
    /// A member requested a new snapshot. It continues to work meanwhile.
    member_needs_snapshot: bool,
    /// The join was granted, but the new membership has ended already. The next request has a new
    /// nonce.
    grant_expired: bool,
    responses: JoinResponses,
    /// When the request was last sent.
    sent_at: Option<Time>,
    /// When it was first sent, or when a part of the response last arrived.
    progress_at: Time,
    /// The members that a restarted node asks, and the time at which it chooses others.
    turn: Option<(Vec<NodeId>, Time)>,
}

impl Attempt {
    /// Chooses the members that a restarted node asks.
    ///
    /// Each new one costs a handshake. After a mass start, these would take the CPU time that the
    /// responses need. So the retries ask the same members until the wait has doubled.
    fn members_to_ask(&mut self, members: &[NodeId], ctx: &mut Context<'_>) -> Vec<NodeId> {
        let now = ctx.now.time;
        self.turn.take_if(|(_, end)| *end <= now);
        let longest = ctx.settings.admission_retry * MAX_TURN_FACTOR;
        let end = now + now.since(self.progress_at).min(longest);
        let (asked, _) = self
            .turn
            .get_or_insert_with(|| (ctx.rng.sample(members, RECIPIENTS), end));
        asked.clone()
    }
}

/// The requests with which this node obtains and confirms its membership.
#[derive(Debug, Default)]
pub(super) struct Client {
    seeds: Vec<SocketAddr>,
    /// Whether the driver may supply seeds later.
    awaits_seeds: bool,
    attempt: Attempt,
    claims: ClaimVerifier,
    snapshots: SnapshotReceiver,
    /// When this node last asked whether it is still a member, because it hears no leader.
    asked_at: Option<Time>,
    /// When that request last went to the seeds and voters.
    searched_at: Time,
}

impl Client {
    /// `first_voters` are the keys of the voters that admitted this node.
    pub(super) fn new(
        seeds: Vec<SocketAddr>,
        awaits_seeds: bool,
        first_voters: Vec<PublicKey>,
    ) -> Self {
        let mut client = Client {
            awaits_seeds,
            claims: ClaimVerifier::new(first_voters),
            ..Client::default()
        };
        client.set_seeds(seeds);
        client
    }

    pub(super) fn set_seeds(&mut self, seeds: Vec<SocketAddr>) {
        self.claims.seeds =
            Some(seeds.clone()).filter(|seeds| !seeds.is_empty() || !self.awaits_seeds);
        self.seeds = seeds;
    }
}

impl Admission {
    /// The next join replaces the membership with this id.
    pub fn set_previous(&mut self, node: NodeId) {
        self.client.attempt.previous = Some(node);
    }

    /// The node is a member. Ends the current request.
    pub fn finish_request(&mut self) {
        self.client.attempt = Attempt {
            number: self.client.attempt.number + 1,
            ..Attempt::default()
        };
        self.client.snapshots.end_request();
        self.client.claims.clear();
    }

    /// The node follows the generation that this voter has begun. The voter's signature on a
    /// cluster state counts, and it responds to requests. Forgets the request in the former
    /// generation, and a grant that is being written.
    pub fn follow_generation(&mut self, voter: RecoveredVoter) {
        let previous = self.client.attempt.previous;
        self.finish_request();
        self.client.attempt.previous = previous;
        self.client.claims.recovered_by = Some(voter);
    }

    /// A known voter sent a frame to this node.
    pub fn on_voter_frame(&mut self) {
        self.refusal = None;
        self.refused_by = None;
        self.client.claims.on_voter_frame();
    }

    /// `peer` no longer has the events that this node lacks. Returns whether to believe that the
    /// voters lack them too.
    pub fn on_events_compacted(
        &mut self,
        peer: PublicKey,
        own: &OwnMembership<'_>,
        ctx: &mut Context<'_>,
    ) -> bool {
        self.client
            .claims
            .verify(peer, Claim::EventsCompacted, own, ctx)
    }

    /// Sends the request that fits the phase of this node, and retries it until there is a
    /// response.
    pub fn start_request(&mut self, own: &OwnMembership<'_>, ctx: &mut Context<'_>) {
        self.client.attempt.number += 1;
        self.client.attempt.sent_at = None;
        self.client.attempt.turn = None;
        self.client.attempt.progress_at = ctx.now.time;
        self.send_request(self.client.attempt.number, own, ctx);
    }

    /// Whether this node should act as a member with the state that it has, because no response
    /// comes. Its site must work while it is partitioned, even if all its hosts have restarted. If
    /// the membership has ended, the first member that knows will say so.
    pub fn may_continue_alone(&self, own: &OwnMembership<'_>, ctx: &Context<'_>) -> bool {
        let Some(state) = own
            .cluster_state
            .filter(|state| own.follows(state) && state.is_sufficient_for(ctx.node))
        else {
            return false;
        };
        if state
            .member(ctx.node)
            .is_none_or(|member| member.site().is_none())
        {
            return false;
        }
        self.is_unanswered(own.phase, ctx)
    }

    /// Whether the response to a request to resume or to resync is overdue.
    pub fn is_unanswered(&self, phase: Phase, ctx: &Context<'_>) -> bool {
        let timeout = match phase {
            // The node may need a certificate of a new CA first.
            Phase::Resuming | Phase::Resyncing if self.client.claims.recovered_by.is_some() => {
                RESYNC_TIMEOUT * 2
            }
            Phase::Resuming => RESUME_TIMEOUT,
            Phase::Resyncing => RESYNC_TIMEOUT,
            Phase::Starting | Phase::Joining | Phase::Member | Phase::Stopped => return false,
        };
        ctx.now.time
            >= ctx
                .timers
                .links
                .to_any()
                .overdue_at(self.client.attempt.progress_at, timeout)
    }

    /// Sends the request again, unless `attempt` is outdated.
    pub fn send_request(&mut self, attempt: u64, own: &OwnMembership<'_>, ctx: &mut Context<'_>) {
        if attempt != self.client.attempt.number || self.client.attempt.grant_accepted {
            return;
        }
        let interval = ctx.settings.admission_retry;
        // Each retry would put further snapshots on a slow link.
        let link = self.client.snapshots.sender().map_or_else(
            || ctx.timers.links.to_any(),
            |sender| ctx.timers.links.of_key(&sender),
        );
        if self
            .client
            .attempt
            .sent_at
            .is_some_and(|sent_at| link.may_carry(sent_at, ctx.now.time))
        {
            return ctx.set_timer(interval, Timer::Admission { attempt });
        }
        self.client.attempt.sent_at = Some(ctx.now.time);
        self.client.attempt.responses.on_retry();
        let is_receiving = self.client.snapshots.resume(ctx);
        match own.phase {
            _ if is_receiving => {}
            Phase::Joining => {
                // The nonce changes only now. If the report that the grant has expired was false,
                // the grant had time to arrive until now.
                if std::mem::take(&mut self.client.attempt.grant_expired) {
                    self.client.attempt.nonce = None;
                }
                let request = self.join_request(own, ctx);
                self.send_to_seeds_and_members(&request, own, ctx);
            }
            Phase::Resuming => self.request_resume(own, ctx),
            Phase::Resyncing => self.send_to_seeds_and_members(
                &NodeMessage::Events(EventsMessage::ResyncRequest),
                own,
                ctx,
            ),
            Phase::Starting | Phase::Member | Phase::Stopped => return,
        }
        // After a mass start, quick retries would take the CPU time that the responses need.
        let waited = ctx.now.time.since(self.client.attempt.progress_at);
        let interval = (waited / BACKOFF_DIVISOR).clamp(interval, interval * MAX_BACKOFF_FACTOR);
        let jitter = ctx.rng.duration_below(interval / 2);
        ctx.set_timer(interval + jitter, Timer::Admission { attempt });
    }

    /// Asks whether this node is still a member. The frame also shows its current address.
    pub fn request_resume(&mut self, own: &OwnMembership<'_>, ctx: &mut Context<'_>) {
        if let Some(position) = own.position {
            self.send_to_seeds_and_members(
                &NodeMessage::Admission(AdmissionMessage::Resume { position }),
                own,
                ctx,
            );
        }
    }

    /// Asks whether this node is still a member, if it hears no leader. Its membership may have
    /// ended, or a copy of its disk may have taken its place. Other nodes send nothing else to it
    /// then.
    pub(super) fn ask_if_still_a_member(&mut self, own: &OwnMembership<'_>, ctx: &mut Context<'_>) {
        if !own.has_lost_leader() {
            self.client.asked_at = None;
            return;
        }
        let interval = ctx.settings.control.degraded_after;
        if self
            .client
            .asked_at
            .is_none_or(|asked_at| ctx.now.time.since(asked_at) >= interval)
        {
            self.client.asked_at = Some(ctx.now.time);
            let has_searched = ctx.now.time.since(self.client.searched_at) < SEARCH_INTERVAL;
            match self.refused_by.take().zip(own.position) {
                // That connection is open. After a restore, each attempt to reach a former voter
                // costs a handshake.
                Some((peer, position)) if has_searched => {
                    ctx.transmit_to(
                        Recipient::Key(peer),
                        Channel::Ordered,
                        AdmissionMessage::Resume { position },
                    );
                }
                Some(_) | None => {
                    self.client.searched_at = ctx.now.time;
                    self.request_resume(own, ctx);
                }
            }
        }
    }

    /// The event log has requested a snapshot.
    pub fn expect_snapshot(&mut self) {
        self.client.attempt.member_needs_snapshot = true;
    }

    /// Requests a snapshot for a node that continues to work meanwhile, such as a voter.
    pub fn request_snapshot_as_member(&mut self, own: &OwnMembership<'_>, ctx: &mut Context<'_>) {
        self.client.attempt.member_needs_snapshot = true;
        self.send_to_seeds_and_members(
            &NodeMessage::Events(EventsMessage::ResyncRequest),
            own,
            ctx,
        );
    }

    fn join_request(&mut self, own: &OwnMembership<'_>, ctx: &mut Context<'_>) -> NodeMessage {
        let nonce = *self
            .client
            .attempt
            .nonce
            .get_or_insert_with(|| ctx.rng.next());
        let request = JoinRequest {
            nonce,
            name: own.profile.name.clone(),
            key: ctx.keys.public(),
            addresses: own.declared_addresses(ctx).to_vec(),
            roles: own.profile.roles.clone(),
            voter_eligible: own.profile.voter_eligible && !self.client.attempt.is_vote_refused,
            features: ctx.settings.features.clone(),
            previous: self.client.attempt.previous,
        };
        let signature = ctx
            .keys
            .sign(&Purpose::Join.digest(&codec::encode(&request)));
        NodeMessage::Admission(AdmissionMessage::Join(Box::new(SignedJoin {
            request,
            signature,
        })))
    }

    fn other_seeds<'a>(
        &'a self,
        own: &'a OwnMembership<'a>,
    ) -> impl Iterator<Item = SocketAddr> + 'a {
        self.client
            .seeds
            .iter()
            .copied()
            .filter(|seed| !own.profile.addresses.contains(seed))
    }

    fn send_to_seeds_and_members(
        &mut self,
        message: &NodeMessage,
        own: &OwnMembership<'_>,
        ctx: &mut Context<'_>,
    ) {
        let seeds: Vec<SocketAddr> = self.other_seeds(own).collect();
        // The seeds of a large cluster could not accept a connection from each member that starts.
        let is_large = own
            .cluster_state
            .is_some_and(|state| state.turns_at_voters() > 1);
        let asks_seeds = !is_large || own.phase != Phase::Resuming || ctx.rng.below(8) == 0;
        let mut seeds = ctx
            .rng
            .sample(&seeds, if asks_seeds { RECIPIENTS } else { 0 });
        let own_key = ctx.keys.public();
        let members = own
            .cluster_state
            .into_iter()
            .flat_map(|state| state.members().values());
        let own_member = own.cluster_state.and_then(|state| state.member(ctx.node));
        let can_connect = |member: &MemberInfo| {
            own_member.map_or(!member.is_behind_nat(), |own| {
                member.accepts_connections_from(own)
            })
        };
        let members: Vec<NodeId> = members
            .filter(|member| member.key != own_key && can_connect(member))
            .map(|member| member.node)
            .collect();
        let members = match own.cluster_state {
            Some(state) if own.phase == Phase::Member && state.is_aboard(ctx.node) => {
                if ctx.timers.links.home_voter.is_some() {
                    seeds.clear();
                }
                recipients_of_ship(&members, state, ctx)
            }
            // After a restart, the future home voter is enough. Without a response, the host
            // continues anyway, and tries the others.
            Some(state)
                if own.phase == Phase::Resuming
                    && own.follows(state)
                    && state.is_aboard(ctx.node)
                    && !self.is_unanswered(own.phase, ctx) =>
            {
                seeds.clear();
                let aboard: Vec<NodeId> = members
                    .into_iter()
                    .filter(|node| state.is_aboard(*node))
                    .collect();
                let mut recipients = ctx.rng.sample(&aboard, RECIPIENTS);
                recipients.extend(voters_for_ship(state, ctx.node).first());
                recipients
            }
            _ if own.phase == Phase::Resuming => self.client.attempt.members_to_ask(&members, ctx),
            _ => ctx.rng.sample(&members, RECIPIENTS),
        };
        if let Some(RecoveredVoter {
            key,
            address: Some(address),
        }) = self.client.claims.recovered_by
        {
            ctx.transmit_to(
                Recipient::Peer { key, address },
                Channel::Ordered,
                message.clone(),
            );
        }
        for seed in seeds {
            ctx.transmit_to(Recipient::Address(seed), Channel::Ordered, message.clone());
        }
        for node in members {
            ctx.transmit(node, Channel::Ordered, message.clone());
        }
    }

    /// Handles a response. Responses to an earlier request or for an earlier membership are
    /// ignored.
    pub fn handle_answer(
        &mut self,
        peer: PublicKey,
        header: &Header,
        answer: NodeMessage,
        own: &OwnMembership<'_>,
        ctx: &mut Context<'_>,
    ) -> Option<Output> {
        let response = match answer {
            NodeMessage::Admission(response) => response,
            NodeMessage::Events(EventsMessage::Snapshot(snapshot)) => {
                return self.on_snapshot(peer, snapshot, own, ctx);
            }
            _ => {
                return None;
            }
        };
        match response {
            AdmissionMessage::Granted {
                nonce,
                node,
                snapshot,
            } if self.is_current_join(nonce, own) => {
                self.on_join_granted(peer, node, snapshot, own, ctx)
            }
            AdmissionMessage::Refused { nonce, refusal } if self.is_current_join(nonce, own) => {
                self.on_join_refused(peer, refusal, own, ctx)
            }
            AdmissionMessage::GrantExpired { nonce } if self.is_current_join(nonce, own) => {
                self.client.attempt.grant_expired |= self
                    .client
                    .attempt
                    .responses
                    .on_grant_expired(peer, ctx.now.time, join_response_timeout(ctx));
                None
            }
            AdmissionMessage::RetryLater { nonce } if self.is_current_join(nonce, own) => {
                self.client.attempt.responses.on_retry_later(&peer);
                None
            }
            AdmissionMessage::Redirect { voters } => {
                self.follow_redirect(peer, &voters, own, ctx);
                None
            }
            AdmissionMessage::ResumeResponse { node, answer } if node == ctx.node => {
                self.on_resume_response(peer, header, answer, own, ctx)
            }
            AdmissionMessage::ResumeResponse { .. }
            | AdmissionMessage::Granted { .. }
            | AdmissionMessage::Refused { .. }
            | AdmissionMessage::RetryLater { .. }
            | AdmissionMessage::GrantExpired { .. } => None,
            AdmissionMessage::SnapshotChunk {
                position,
                total,
                offset,
                bytes,
            } if self.wants_snapshot(own) => {
                self.client.attempt.progress_at = ctx.now.time;
                match self
                    .client
                    .snapshots
                    .add_chunk(peer, position, total, offset, &bytes, ctx)
                {
                    Ok(snapshot) => self.on_complete_snapshot(peer, Box::new(snapshot?), own, ctx),
                    Err(reason) => {
                        ctx.report_dropped(peer, reason);
                        None
                    }
                }
            }
            AdmissionMessage::SnapshotChunk { .. } => None,
            AdmissionMessage::Join(_)
            | AdmissionMessage::Resume { .. }
            | AdmissionMessage::SnapshotChunkRequest { .. }
            | AdmissionMessage::NewGeneration(_) => {
                debug_assert!(false, "these are not answers");
                None
            }
        }
    }

    fn is_current_join(&self, nonce: u64, own: &OwnMembership<'_>) -> bool {
        own.phase == Phase::Joining
            && self.client.attempt.nonce == Some(nonce)
            && !self.client.attempt.grant_accepted
    }

    fn on_join_granted(
        &mut self,
        peer: PublicKey,
        node: NodeId,
        snapshot: Box<ClusterSnapshot>,
        own: &OwnMembership<'_>,
        ctx: &mut Context<'_>,
    ) -> Option<Output> {
        let own_key = ctx.keys.public();
        let state = &snapshot.cluster_state;
        let names_this_node = state
            .member(node)
            .is_some_and(|member| member.key == own_key && member.name == own.profile.name);
        if !names_this_node || !state.is_sufficient_for(node) || !is_signed(&snapshot, ctx.keys) {
            ctx.report_dropped(
                peer,
                DropReason::Invalid("a grant of a join that no voter signed"),
            );
            return None;
        }
        if !self.client.claims.verify_cluster(peer, &snapshot, own, ctx) {
            // Other members must confirm which cluster this is.
            let voters: Vec<MemberInfo> = state
                .voters()
                .filter_map(|voter| state.member(voter))
                .map(|voter| voter.as_ref().clone())
                .collect();
            self.follow_redirect(peer, &voters, own, ctx);
            return None;
        }
        self.client.attempt.grant_accepted = true;
        Some(Output::StoreGrant { node, snapshot })
    }

    /// Accepts a refusal if a known voter or enough other members refuse the join.
    fn on_join_refused(
        &mut self,
        peer: PublicKey,
        refusal: Refusal,
        own: &OwnMembership<'_>,
        ctx: &mut Context<'_>,
    ) -> Option<Output> {
        // The key still has a membership that this node does not know of. Ask again, and name it.
        if let Refusal::StillMember { node } = refusal {
            // If the request already named it, the timer retries the request.
            if self.client.attempt.previous.replace(node) != Some(node) {
                let request = self.join_request(own, ctx);
                ctx.transmit_to(Recipient::Key(peer), Channel::Ordered, request);
            }
            return None;
        }
        // As a member, it asks for the vote again, and reports a refusal as a problem.
        if refusal == Refusal::VoterNotAdmitted {
            if !std::mem::replace(&mut self.client.attempt.is_vote_refused, true) {
                let request = self.join_request(own, ctx);
                ctx.transmit_to(Recipient::Key(peer), Channel::Ordered, request);
            }
            return None;
        }
        let seeds = self.other_seeds(own).count();
        let members = own
            .cluster_state
            .map_or(0, |state| state.members().len().saturating_sub(1));
        let timeout = join_response_timeout(ctx);
        let is_accepted = own.is_known_voter(&peer, ctx)
            || self.client.attempt.responses.on_refused(
                peer,
                seeds.max(members),
                ctx.now.time,
                timeout,
            );
        is_accepted.then_some(Output::Refused(refusal))
    }

    /// `peer` cannot respond, and names voters that can. Sends the request to some of them.
    fn follow_redirect(
        &mut self,
        peer: PublicKey,
        voters: &[MemberInfo],
        own: &OwnMembership<'_>,
        ctx: &mut Context<'_>,
    ) {
        let is_waiting = matches!(own.phase, Phase::Joining | Phase::Resyncing)
            && !self.client.attempt.grant_accepted;
        if !is_waiting || !self.client.attempt.responses.on_redirect(peer) {
            return;
        }
        let request = match own.phase {
            Phase::Joining => self.join_request(own, ctx),
            _ => NodeMessage::Events(EventsMessage::ResyncRequest),
        };
        let chosen = ctx.rng.sample(voters, RECIPIENTS);
        for (key, address) in chosen
            .iter()
            .filter_map(|voter| Some((voter.key, *voter.addresses.first()?)))
        {
            ctx.transmit_to(
                Recipient::Peer { key, address },
                Channel::Ordered,
                request.clone(),
            );
        }
    }

    fn on_resume_response(
        &mut self,
        peer: PublicKey,
        header: &Header,
        response: ResumeResponse,
        own: &OwnMembership<'_>,
        ctx: &mut Context<'_>,
    ) -> Option<Output> {
        let position = own
            .cluster_state
            .map(|state| state.position())
            .filter(|known| known.epoch.history() == header.epoch.history());
        // A peer that is behind this node cannot know whether its membership has ended.
        let is_up_to_date = position.is_none_or(|position| header.index >= position.index);
        // If the epochs are equal, this node has caught up since it asked.
        let is_in_later_epoch =
            position.is_some_and(|position| position.epoch.number < header.epoch.number);
        self.membership_confirmed |= response == ResumeResponse::Accepted;
        match response {
            ResumeResponse::DuplicateId { boot } if boot != ctx.boot => None,
            ResumeResponse::DuplicateId { .. } => {
                let is_accepted = self
                    .client
                    .claims
                    .verify(peer, Claim::DuplicateId, own, ctx);
                // A node has no id while it joins again.
                let node = if ctx.node.is_none() {
                    self.client.attempt.previous?
                } else {
                    ctx.node
                };
                is_accepted.then_some(Output::DuplicateId { node })
            }
            ResumeResponse::NotAMember
                if is_up_to_date
                    && matches!(
                        own.phase,
                        Phase::Resuming | Phase::Member | Phase::Resyncing
                    ) =>
            {
                self.client
                    .claims
                    .verify(peer, Claim::NotAMember, own, ctx)
                    .then_some(self.end_of_membership())
            }
            // After a crash, the cache may be older than this membership. It may know no member
            // that could send the missing events.
            ResumeResponse::Accepted
                if own.phase == Phase::Resuming
                    && own
                        .cluster_state
                        .is_some_and(|state| state.is_member(ctx.node)) =>
            {
                Some(Output::Resume)
            }
            ResumeResponse::Accepted | ResumeResponse::MustResync
                if own.phase == Phase::Resuming =>
            {
                Some(Output::Resync)
            }
            ResumeResponse::MustResync if own.phase == Phase::Member && is_in_later_epoch => {
                if own.is_known_voter(&peer, ctx) {
                    return Some(Output::Resync);
                }
                self.client.claims.ask_voters(own, ctx);
                None
            }
            ResumeResponse::NotAMember | ResumeResponse::Accepted | ResumeResponse::MustResync => {
                None
            }
        }
    }

    fn wants_snapshot(&self, own: &OwnMembership<'_>) -> bool {
        match own.phase {
            Phase::Joining => !self.client.attempt.grant_accepted,
            Phase::Resyncing => true,
            Phase::Member => self.client.attempt.member_needs_snapshot,
            Phase::Starting | Phase::Resuming | Phase::Stopped => false,
        }
    }

    /// Handles the response to a resync request.
    fn on_snapshot(
        &mut self,
        peer: PublicKey,
        snapshot: Box<ClusterSnapshot>,
        own: &OwnMembership<'_>,
        ctx: &mut Context<'_>,
    ) -> Option<Output> {
        if own.phase == Phase::Joining || !self.wants_snapshot(own) {
            return None;
        }
        if !is_signed(&snapshot, ctx.keys) {
            ctx.report_dropped(peer, DropReason::Invalid("a snapshot that no voter signed"));
            return None;
        }
        let state = &snapshot.cluster_state;
        if !state.is_sufficient_for(ctx.node) {
            ctx.report_dropped(peer, DropReason::Invalid("a snapshot for another node"));
            return None;
        }
        if !self.client.claims.verify_cluster(peer, &snapshot, own, ctx) {
            return None;
        }
        let is_older = |known: &ClusterState| {
            known.epoch().history() == state.epoch().history()
                && state.position().index < known.position().index
        };
        if own.cluster_state.is_some_and(is_older) {
            return None;
        }
        // A neighbor aboard that lacks the same events may respond first. That must not end the
        // request.
        let has_no_news = |known: &ClusterState| {
            known.is_aboard(ctx.node)
                && known.is_sufficient_for(ctx.node)
                && known.position() == state.position()
        };
        if own.phase == Phase::Member
            && own.cluster_state.is_some_and(has_no_news)
            && !own.is_known_voter(&peer, ctx)
        {
            return None;
        }
        let own_key = ctx.keys.public();
        match state.member(ctx.node) {
            Some(member) if member.key == own_key => Some(Output::Install(snapshot)),
            Some(_) | None => Some(self.end_of_membership()),
        }
    }

    /// The last chunk of a large snapshot has arrived. It is the response to a join or resync
    /// request.
    fn on_complete_snapshot(
        &mut self,
        peer: PublicKey,
        snapshot: Box<ClusterSnapshot>,
        own: &OwnMembership<'_>,
        ctx: &mut Context<'_>,
    ) -> Option<Output> {
        match snapshot
            .cluster_state
            .member_by_key(&ctx.keys.public())
            .map(|member| member.node)
        {
            Some(node) if own.phase == Phase::Joining => {
                self.on_join_granted(peer, node, snapshot, own, ctx)
            }
            Some(_) | None => self.on_snapshot(peer, snapshot, own, ctx),
        }
    }
}

/// Those of the reachable `members` that a host of a ship asks. Each new connection ashore costs
/// kilobytes, so it asks the same few.
fn recipients_of_ship(
    members: &[NodeId],
    state: &ClusterState,
    ctx: &mut Context<'_>,
) -> Vec<NodeId> {
    let (aboard, mut ashore): (Vec<NodeId>, Vec<NodeId>) =
        members.iter().partition(|node| state.is_aboard(**node));
    let mut recipients = ctx.rng.sample(&aboard, RECIPIENTS);
    if let Some(voter) = ctx.timers.links.home_voter {
        recipients.push(voter);
        return recipients;
    }
    recipients.extend(ctx.rng.sample(&Vec::from_iter(state.voters()), 1));
    // If all voters are lost, another member knows the address of the restored one. Firewalls let a
    // ship reach the subscribers.
    ashore.retain(|node| !state.is_voter(*node) && !state.has_failed(*node));
    ashore.sort_by_cached_key(|node| {
        !state
            .member(*node)
            .is_some_and(|member| member.is_subscriber())
    });
    recipients.extend(ashore.into_iter().take(WITNESSES));
    recipients
}

/// The time within which a correct member responds to a join request. It gives up on the control
/// plane after half of it.
fn join_response_timeout(ctx: &Context<'_>) -> Duration {
    ctx.settings.raft.proposal_timeout * 2 + ctx.timers.links.to_any().round_trip
}
