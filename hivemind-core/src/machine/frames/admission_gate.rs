//! Identifies the senders of frames, and handles the nodes that are not let in yet or any more:
//! joiners, former members and refused ships.

use std::net::SocketAddr;

use hivemind_membership::admission::{Admission, RefusedShips};
use hivemind_membership::context::{Context, DropReason};
use hivemind_membership::control::ControlPlane;
use hivemind_membership::events::EventLog;
use hivemind_membership::protocol::frame::Header;
use hivemind_membership::protocol::message::AdmissionMessage;

use super::peer_table::{KeyOwner, PeerTable};
use super::trust::{MessageKind, Sender};
use crate::ids::PublicKey;
use crate::injected_bug::InjectedBug;
use crate::machine::requests::control_plane::ProposalOrigin;
use crate::machine::{Machine, Phase};
use crate::node_message::{NodeFrame, NodeMessage};
use crate::wire::control_operation::ControlOperation;
use crate::wire::member_info::{JoinRequest, SignedJoin};

impl Machine {
    pub(crate) fn admission_gate(&mut self) -> AdmissionGate<'_> {
        AdmissionGate {
            ctx: context!(self),
            phase: self.phase,
            is_degraded: self.condition_monitor.condition().degraded,
            control: self.control.as_deref(),
            log: self.event_log.as_mut(),
            admission: &mut self.admission,
            refused_ships: &mut self.refused_ships,
            peers: &mut self.peers,
        }
    }
}

/// Checks peers against the cluster state.
pub(crate) struct AdmissionGate<'a> {
    ctx: Context<'a>,
    phase: Phase,
    is_degraded: bool,
    control: Option<&'a ControlPlane>,
    log: Option<&'a mut EventLog>,
    admission: &'a mut Admission,
    refused_ships: &'a mut RefusedShips,
    peers: &'a mut PeerTable,
}

impl AdmissionGate<'_> {
    /// Handles a frame of a refused ship, or the notice that this node is on one. Returns false for
    /// any other frame.
    pub(super) fn intercept_refused(&mut self, peer: PublicKey, frame: &NodeFrame) -> bool {
        let Some(state) = self.log.as_deref().map(EventLog::cluster_state) else {
            return false;
        };
        if let NodeMessage::Admission(AdmissionMessage::Refused { refusal, .. }) = &frame.message
            && state.is_aboard(self.ctx.node)
        {
            self.admission.on_ship_refused(peer, refusal.clone());
            return true;
        }
        let replicated = self.control.and_then(|control| control.state());
        let is_decided =
            || replicated.is_some_and(|replicated| replicated.admission.has_decided_on(&peer));
        self.phase == Phase::Member
            && self
                .refused_ships
                .refuses(peer, frame, is_decided, state, &mut self.ctx)
    }

    /// Identifies the sender of a frame with a message of this kind.
    ///
    /// # Errors
    /// The key or the process contradicts the id in the header, or the message needs a key that
    /// this node cannot verify.
    pub(super) fn identify(
        &mut self,
        peer: PublicKey,
        source: SocketAddr,
        frame: &NodeFrame,
        kind: MessageKind,
    ) -> Result<Sender, DropReason> {
        if kind.needs_no_membership() {
            return Ok(Sender::Anyone);
        }
        let Some(log) = self.log.as_deref() else {
            return Ok(Sender::Unverifiable);
        };
        let NodeFrame { header, message } = frame;
        let state = log.cluster_state();
        if header.from.is_none() {
            let member = state.member_by_key(&peer).map(|member| member.node);
            return Ok(Sender::Joiner(member));
        }
        let lacks_compacted_events = !self.ctx.settings.has_bug(InjectedBug::AcceptedStaleEpoch)
            && header.epoch.number < state.epoch().number
            && header.index.next() < state.floor();
        let owner = self
            .peers
            .identify(peer, source, header, message, state, &mut self.ctx)?;
        Ok(match owner {
            KeyOwner::Unknown if header.index <= log.position().index => Sender::Former,
            KeyOwner::Unknown => Sender::Newer,
            KeyOwner::ThisNode => Sender::ThisNode,
            KeyOwner::Member | KeyOwner::OutOfScope if lacks_compacted_events => Sender::Outdated,
            KeyOwner::Member | KeyOwner::OutOfScope => Sender::Member,
        })
    }

    /// Handles a request to join. Returns its proposal if it is new and this node can propose now.
    ///
    /// # Errors
    /// Another process runs with the key of the joiner.
    pub(super) fn handle_join(
        &mut self,
        peer: PublicKey,
        source: SocketAddr,
        header: &Header,
        join: SignedJoin,
    ) -> Result<Option<(ControlOperation, ProposalOrigin)>, DropReason> {
        if let Some(log) = &self.log {
            self.peers
                .check_joiner(peer, source, header, log.cluster_state(), &mut self.ctx)?;
        }
        let is_granted = self
            .control
            .and_then(|control| control.granted_node(peer, join.request.nonce))
            .is_some();
        let can_propose =
            self.phase == Phase::Member && !self.is_degraded && !self.would_oust(&join.request);
        let log = if can_propose {
            self.log.as_deref_mut()
        } else {
            None
        };
        let new = self
            .admission
            .handle_join_request(peer, join, is_granted, log, &mut self.ctx);
        Ok(new.map(|join| {
            let nonce = join.request.nonce;
            (
                ControlOperation::Join(join),
                ProposalOrigin::Joiner { peer, nonce },
            )
        }))
    }

    /// Whether a join must wait, because it would end the membership of a process that may still
    /// run.
    pub(crate) fn would_oust(&self, request: &JoinRequest) -> bool {
        self.log.as_ref().is_some_and(|log| {
            self.peers
                .would_oust(request, log.cluster_state(), &self.ctx)
        })
    }

    /// Sends their grants to the joiners whose joins this node has applied.
    pub(crate) fn answer_granted_joins(&mut self) {
        if let Some(log) = self.log.as_deref_mut() {
            self.admission.answer_granted_joins(log, &mut self.ctx);
        }
    }

    /// Tells the sender of a frame that its membership has ended.
    pub(super) fn notify_not_a_member(&mut self, peer: PublicKey, header: &Header) {
        if let Some(log) = self.log.as_deref_mut() {
            self.admission
                .notify_not_a_member(header.from, peer, header.index, log, &mut self.ctx);
        }
    }
}
