//! Handles received frames: drops those of other clusters, wrong senders and outdated senders, and
//! passes the messages of the others on.

use std::net::SocketAddr;

use hivemind_membership::context::{Context, DropReason, Recipient};
use hivemind_membership::protocol::frame::{Channel, Header};
use hivemind_membership::protocol::message::{
    AdmissionMessage, ConfigsMessage, EventsMessage, MembershipMessage,
};
use hivemind_membership::storage::Identity;

use super::peer_table::Sender;
use crate::ids::{NodeId, PublicKey};
use crate::injected_bug::InjectedBug;
use crate::machine::requests::control_plane::ProposalOrigin;
use crate::machine::{Machine, Phase};
use crate::node_message::{NodeFrame, NodeMessage};
use crate::wire::control_operation::ControlOperation;
use crate::wire::member_info::{JoinRequest, SignedJoin};

impl Machine {
    /// Validates a frame and handles its message.
    ///
    /// # Errors
    /// The reason why the frame was dropped.
    pub(crate) fn handle_frame(
        &mut self,
        peer: PublicKey,
        source: SocketAddr,
        frame: NodeFrame,
    ) -> Result<(), DropReason> {
        if let NodeMessage::Admission(AdmissionMessage::NewGeneration(recovery)) = frame.message {
            return self.handle_new_generation(peer, *recovery);
        }
        if self.intercept_refused(peer, &frame) {
            return Ok(());
        }
        if let Err(reason) = check_cluster(self.identity.as_ref(), &frame)
            && !self.settings.has_bug(InjectedBug::AcceptedFormerGeneration)
        {
            if self
                .identity
                .as_ref()
                .is_some_and(|identity| frame.header.cluster == Some(identity.cluster))
            {
                self.admission.on_other_generation(
                    peer,
                    frame.header.epoch,
                    &own_membership!(self),
                    &mut context!(self),
                );
            }
            return Err(reason);
        }
        let NodeFrame { header, message } = frame;
        if let Some(log) = &self.event_log {
            self.forks.on_header(peer, &header, log, &context!(self));
        }
        // The listed messages come from or go to nodes that need not be members.
        match message {
            NodeMessage::Fork(message) => {
                if let Some(log) = &self.event_log {
                    self.forks
                        .handle_message(peer, message, log, &mut context!(self));
                }
                Ok(())
            }
            NodeMessage::Admission(AdmissionMessage::Join(join)) => {
                self.handle_join_frame(peer, source, &header, *join)
            }
            NodeMessage::Admission(AdmissionMessage::SnapshotChunkRequest { position, offset }) => {
                let Some(log) = self
                    .event_log
                    .as_mut()
                    .filter(|_| self.phase == Phase::Member)
                else {
                    return Ok(());
                };
                self.admission.handle_chunk_request(
                    peer,
                    position,
                    offset,
                    log,
                    &mut context!(self),
                )
            }
            NodeMessage::Admission(
                AdmissionMessage::Granted { .. }
                | AdmissionMessage::Refused { .. }
                | AdmissionMessage::RetryLater { .. }
                | AdmissionMessage::GrantExpired { .. }
                | AdmissionMessage::Redirect { .. }
                | AdmissionMessage::SnapshotChunk { .. },
            ) => {
                self.handle_admission_answer(peer, &header, message);
                Ok(())
            }
            _ => self.route_by_sender(peer, source, header, message),
        }
    }

    /// Handles a request to join, and proposes it if it is new and this node can propose now.
    fn handle_join_frame(
        &mut self,
        peer: PublicKey,
        source: SocketAddr,
        header: &Header,
        join: SignedJoin,
    ) -> Result<(), DropReason> {
        if let Some(log) = &self.event_log {
            self.peers.check_joiner(
                peer,
                source,
                header,
                log.cluster_state(),
                &mut context!(self),
            )?;
        }
        let is_granted = self
            .control
            .as_ref()
            .and_then(|control| control.granted_node(peer, join.request.nonce))
            .is_some();
        let can_propose = self.phase == Phase::Member
            && !self.condition_monitor.condition().degraded
            && !self.would_oust(&join.request);
        let log = self.event_log.as_mut().filter(|_| can_propose);
        if let Some(join) =
            self.admission
                .handle_join_request(peer, join, is_granted, log, &mut context!(self))
        {
            let origin = ProposalOrigin::Joiner {
                peer,
                nonce: join.request.nonce,
            };
            self.propose(ControlOperation::Join(join), origin);
        }
        Ok(())
    }

    /// Identifies the sender of a frame, which decides how far this node trusts the message.
    fn route_by_sender(
        &mut self,
        peer: PublicKey,
        source: SocketAddr,
        header: Header,
        message: NodeMessage,
    ) -> Result<(), DropReason> {
        let Some(log) = &self.event_log else {
            return self.handle_frame_without_cluster_state(peer, &header, message);
        };
        let cluster_state = log.cluster_state();
        if header.from.is_none() {
            // If the sender answers a ping, its join was committed, but it has not received the
            // grant yet. Its key identifies the member.
            let member = cluster_state.member_by_key(&peer).map(|member| member.node);
            let member = member.filter(|_| {
                matches!(
                    message,
                    NodeMessage::Membership(MembershipMessage::Pong { .. })
                )
            });
            self.record_frame(member.ok_or(DropReason::NotAMember)?, true);
            return Ok(());
        }
        let sender = self.peers.identify(
            peer,
            source,
            &header,
            &message,
            cluster_state,
            &mut context!(self),
        )?;
        // The event log believes only the voters that it knows, and all of them may be gone.
        if matches!(message, NodeMessage::Events(EventsMessage::Compacted { floor }) if floor > log.position().index.next())
            && self.phase == Phase::Member
            && self.timers.links.home_voter.is_none()
            && self
                .admission
                .on_events_compacted(peer, &own_membership!(self), &mut context!(self))
        {
            self.start_resync_for(header.from);
            return Ok(());
        }
        match sender {
            Sender::Unknown => {
                return self.handle_frame_of_unknown_sender(
                    peer,
                    source,
                    NodeFrame { header, message },
                );
            }
            // If another process uses the id and key of this node, other members decide which one
            // keeps them.
            Sender::ThisNode => return Ok(()),
            Sender::Member if cluster_state.is_voter(header.from) => {
                self.admission.on_voter_frame()
            }
            Sender::Member | Sender::OutOfScope => {}
        }
        let index = header.index;
        let handled = self.handle_member_frame(peer, header, message);
        self.check_caught_up(index);
        handled
    }

    /// Whether a join must wait, because it would end the membership of a process that may still
    /// run.
    pub(crate) fn would_oust(&mut self, request: &JoinRequest) -> bool {
        let Some(log) = &self.event_log else {
            return false;
        };
        self.peers
            .would_oust(request, log.cluster_state(), &context!(self))
    }

    /// Handles a frame while this node knows no members, because its cache was lost. It accepts
    /// only pings and what it asked for.
    fn handle_frame_without_cluster_state(
        &mut self,
        peer: PublicKey,
        header: &Header,
        message: NodeMessage,
    ) -> Result<(), DropReason> {
        match message {
            NodeMessage::Admission(AdmissionMessage::ResumeResponse { .. })
            | NodeMessage::Events(EventsMessage::Snapshot(_)) => {
                self.handle_admission_answer(peer, header, message);
            }
            NodeMessage::Membership(MembershipMessage::Ping { token }) => {
                answer_ping(peer, token, &mut context!(self))
            }
            _ => {
                return Err(DropReason::NotAMember);
            }
        }
        Ok(())
    }

    /// Handles a frame of a sender that is not a member as far as this node knows.
    ///
    /// If the sender has newer events, it may have joined since. Otherwise its membership has
    /// ended, and it is notified. Snapshots and responses are accepted from any sender: all members
    /// that this node knew may have joined again under new ids.
    fn handle_frame_of_unknown_sender(
        &mut self,
        peer: PublicKey,
        source: SocketAddr,
        frame: NodeFrame,
    ) -> Result<(), DropReason> {
        let NodeFrame { header, message } = frame;
        let is_member = self.phase == Phase::Member;
        let has_lost_leader = is_member && self.condition_monitor.condition().degraded;
        let is_awaited = match &message {
            NodeMessage::Events(EventsMessage::Snapshot(_)) => {
                is_member || self.phase == Phase::Resyncing
            }
            NodeMessage::Admission(AdmissionMessage::ResumeResponse { .. }) => true,
            _ => false,
        };
        if is_awaited {
            self.handle_admission_answer(peer, &header, message);
            return Ok(());
        }
        let Some(log) = self.event_log.as_mut() else {
            return Err(DropReason::NotAMember);
        };
        if header.index <= log.position().index {
            if is_member {
                self.admission.notify_not_a_member(
                    header.from,
                    peer,
                    header.index,
                    log,
                    &mut context!(self),
                );
            }
            return Err(DropReason::NotAMember);
        }
        // This node cannot verify the response to its pull, because the voters that it knows are
        // outdated.
        if matches!(
            message,
            NodeMessage::Events(EventsMessage::PullResponse(_) | EventsMessage::Compacted { .. })
        ) && has_lost_leader
        {
            self.start_resync_for(header.from);
            return Ok(());
        }
        if is_member {
            log.on_peer_position(header.from, header.index, header.chain, &mut context!(self));
        }
        match message {
            NodeMessage::Membership(MembershipMessage::Ping { token }) => {
                answer_ping(peer, token, &mut context!(self))
            }
            // The config is kept until it can be verified.
            NodeMessage::Configs(ConfigsMessage::Offer { ref entry, .. })
                if entry.member == header.from && is_member =>
            {
                return self.dispatch(header.from, message);
            }
            message => {
                self.early_frames
                    .keep(peer, source, NodeFrame { header, message }, self.now.time)
            }
        }
        Ok(())
    }

    /// Handles a frame whose sender is a member.
    fn handle_member_frame(
        &mut self,
        peer: PublicKey,
        header: Header,
        message: NodeMessage,
    ) -> Result<(), DropReason> {
        self.on_leader_heartbeat(header.leader_heartbeat, Some(header.from));
        self.record_frame(
            header.from,
            matches!(
                message,
                NodeMessage::Membership(MembershipMessage::Pong { .. })
            ),
        );
        self.clocks
            .on_frame(header.from, header.clock, self.now.time);
        let state = self.event_log.as_ref().map(|log| log.cluster_state());
        self.confirmations
            .on_frame(&header, state, &mut self.effects, &context!(self));
        let is_member = self.phase == Phase::Member;
        let Some(log) = &mut self.event_log else {
            return Ok(());
        };
        if let NodeMessage::Membership(MembershipMessage::Pong { token }) = message {
            self.sites
                .handle_pong(header.from, token, log.cluster_state(), &context!(self));
        }
        // The events that the sender lacks were compacted, so it must resync. Its other messages
        // may follow from an outdated cluster state.
        let must_resync = !self.settings.has_bug(InjectedBug::AcceptedStaleEpoch)
            && header.epoch.number < log.cluster_state().epoch().number
            && header.index.next() < log.cluster_state().floor();
        match message {
            NodeMessage::Admission(AdmissionMessage::Resume { position }) if is_member => {
                self.admission.handle_resume_request(
                    header.from,
                    peer,
                    position,
                    log,
                    &mut context!(self),
                );
            }
            NodeMessage::Admission(AdmissionMessage::Resume { .. }) => {}
            message @ (NodeMessage::Admission(_)
            | NodeMessage::Events(EventsMessage::Snapshot(_))) => {
                self.handle_admission_answer(peer, &header, message);
            }
            NodeMessage::Events(EventsMessage::ResyncRequest) if is_member => {
                self.admission
                    .handle_resync_request(header.from, peer, log, &mut context!(self));
            }
            NodeMessage::Events(EventsMessage::ResyncRequest) => {}
            // The response says that the events were compacted.
            message @ NodeMessage::Events(EventsMessage::Pull { .. })
                if must_resync && is_member =>
            {
                self.dispatch(header.from, message)?
            }
            message if must_resync => {
                if let NodeMessage::Membership(MembershipMessage::Ping { token }) = message {
                    answer_ping(peer, token, &mut context!(self));
                }
                if is_member {
                    self.admission
                        .notify_must_resync(header.from, peer, &mut context!(self));
                }
            }
            NodeMessage::Membership(MembershipMessage::Ping { token }) if !is_member => {
                answer_ping(peer, token, &mut context!(self))
            }
            message if is_member => {
                log.on_frame(&header, &message, &mut context!(self));
                self.dispatch(header.from, message)?;
            }
            _ => {}
        }
        Ok(())
    }

    /// A member sent a valid frame. Only a response to a ping shows that it also receives frames.
    fn record_frame(&mut self, node: NodeId, is_ping_response: bool) {
        self.problems.on_frame(node);
        self.suspects.record_frame(node, self.now.time);
        self.record_site_contact(node);
        self.membership
            .record_frame(node, is_ping_response, &mut context!(self));
        if let Some(control) = &mut self.control {
            control.record_frame(node, is_ping_response, &context!(self));
        }
    }
}

fn check_cluster(own: Option<&Identity>, frame: &NodeFrame) -> Result<(), DropReason> {
    let Some(own) = own else { return Ok(()) };
    // A joining node may not know the id of the cluster yet.
    let may_lack_cluster = matches!(
        frame.message,
        NodeMessage::Admission(
            AdmissionMessage::Join(_) | AdmissionMessage::SnapshotChunkRequest { .. }
        ) | NodeMessage::Membership(MembershipMessage::Pong { .. })
    );
    let epoch = frame.header.epoch;
    let is_same_history = (epoch.generation, epoch.tag) == (own.epoch.generation, own.epoch.tag);
    match frame.header.cluster {
        None if may_lack_cluster => Ok(()),
        Some(cluster) if cluster == own.cluster && is_same_history => Ok(()),
        None | Some(_) => Err(DropReason::OtherCluster),
    }
}

/// Answers a ping over the connection that it came from, because the sender may be a new member.
/// Without an answer, it would report this node as failed.
fn answer_ping(peer: PublicKey, token: u64, ctx: &mut Context<'_>) {
    ctx.transmit_to(
        Recipient::Key(peer),
        Channel::Datagram,
        NodeMessage::Membership(MembershipMessage::Pong { token }),
    );
}
