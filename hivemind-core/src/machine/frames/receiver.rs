//! Handles a received frame in four steps:
//!
//! 1. Drop it if it comes from another cluster or generation, or from a refused ship.
//! 2. Identify its sender.
//! 3. [`classify`] it, by the table of sender, message and phase.
//! 4. Use what its header says, and carry out the verdict.

use std::net::SocketAddr;

use hivemind_membership::context::{Context, DropReason, Recipient};
use hivemind_membership::events::EventLog;
use hivemind_membership::protocol::frame::{Channel, Header};
use hivemind_membership::protocol::message::{AdmissionMessage, EventsMessage, MembershipMessage};
use hivemind_membership::storage::Identity;

use super::trust::{MessageKind, Sender, Verdict, classify};
use crate::cluster_state::ClusterState;
use crate::ids::PublicKey;
use crate::injected_bug::InjectedBug;
use crate::machine::{Machine, Phase};
use crate::node_message::{NodeFrame, NodeMessage};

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
        // This notice comes from another generation, so the check of the cluster would drop it.
        if let NodeMessage::Admission(AdmissionMessage::NewGeneration(recovery)) = frame.message {
            return self.handle_new_generation(peer, *recovery);
        }
        // No subsystem may see a refused ship, or it would count as connected.
        if self.admission_gate().intercept_refused(peer, &frame) {
            return Ok(());
        }
        if let Err(reason) = check_cluster(self.identity.as_ref(), &frame)
            && !self.settings.has_bug(InjectedBug::AcceptedFormerGeneration)
        {
            // A node of another generation may not know of the recovery yet.
            if let Some(identity) = &self.identity
                && frame.header.cluster == Some(identity.cluster)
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
        let header = frame.header;
        if let Some(log) = &self.event_log {
            self.forks.on_header(peer, &header, log, &context!(self));
        }

        let kind = MessageKind::of(&frame.message, header.from);
        let sender = self.admission_gate().identify(peer, source, &frame, kind)?;
        // The peer has compacted events that this node lacks. The event log accepts that only from
        // a known voter, but all of those may have been replaced. So let admission verify the
        // claim, and then resync from a snapshot.
        if let NodeMessage::Events(EventsMessage::Compacted { floor }) = frame.message
            && !matches!(sender, Sender::Joiner(_))
            && let Some(log) = &self.event_log
            && floor > log.position().index.next()
            && self.phase == Phase::Member
            && self.timers.links.home_voter.is_none()
            && self
                .admission
                .on_events_compacted(peer, &own_membership!(self), &mut context!(self))
        {
            self.start_resync_for(header.from);
            return Ok(());
        }

        let is_degraded = self.condition_monitor.condition().degraded;
        let verdict = classify(sender, kind, self.phase, is_degraded);
        self.observe_header(sender, verdict, &frame);
        let handled = self.carry_out(verdict, peer, source, frame);
        if matches!(sender, Sender::Member | Sender::Outdated) {
            self.condition_updater().check_caught_up(header.index);
        }
        handled
    }

    /// Uses what a frame says about its sender and the cluster, as far as the sender is trusted.
    fn observe_header(&mut self, sender: Sender, verdict: Verdict, frame: &NodeFrame) {
        let NodeFrame { header, message } = frame;
        if matches!(sender, Sender::Member | Sender::Outdated) {
            self.record_member_frame(header, message);
        }
        // Only a member pulls events.
        if self.phase != Phase::Member {
            return;
        }
        let Some(log) = &mut self.event_log else {
            return;
        };
        match (sender, verdict) {
            (Sender::Member, Verdict::Dispatch) => {
                log.on_frame(header, message, &mut context!(self))
            }
            // The events that this node lacks may contain the join of the sender.
            (Sender::Newer, Verdict::Dispatch | Verdict::RespondToPing | Verdict::Defer) => {
                log.on_peer_position(header.from, header.index, header.chain, &mut context!(self))
            }
            _ => {}
        }
    }

    /// Each frame of a member shows that it is alive, and carries its clock and the latest leader
    /// heartbeat.
    fn record_member_frame(&mut self, header: &Header, message: &NodeMessage) {
        let from = header.from;
        // The key of a member is verified only if the cluster state has its entry.
        let is_verified_voter =
            |state: &ClusterState| state.member(from).is_some() && state.is_voter(from);
        if let Some(log) = &self.event_log
            && is_verified_voter(log.cluster_state())
        {
            self.admission.on_voter_frame();
        }
        self.condition_updater()
            .on_leader_heartbeat(header.leader_heartbeat, Some(from));
        let pong = match message {
            NodeMessage::Membership(MembershipMessage::Pong { token }) => Some(*token),
            _ => None,
        };
        self.failure_detection().record_frame(from, pong.is_some());
        self.clocks.on_frame(from, header.clock, self.now.time);
        let state = self.event_log.as_ref().map(EventLog::cluster_state);
        self.confirmations
            .on_frame(header, state, &mut self.effects, &context!(self));
        if let Some((token, state)) = pong.zip(state) {
            self.sites.handle_pong(from, token, state, &context!(self));
        }
    }

    fn carry_out(
        &mut self,
        verdict: Verdict,
        peer: PublicKey,
        source: SocketAddr,
        frame: NodeFrame,
    ) -> Result<(), DropReason> {
        let from = frame.header.from;
        match verdict {
            Verdict::Dispatch => return self.dispatch(from, frame.message),
            Verdict::Verify => return self.dispatch_unverified(peer, source, frame),
            Verdict::RespondToPing => respond_if_ping(peer, &frame.message, &mut context!(self)),
            Verdict::RecordPong(node) => self.failure_detection().record_frame(node, true),
            Verdict::Defer => self.early_frames.keep(peer, source, frame, self.now.time),
            Verdict::Resync => self.start_resync_for(from),
            Verdict::DemandResync => {
                let mut ctx = context!(self);
                respond_if_ping(peer, &frame.message, &mut ctx);
                self.admission.notify_must_resync(from, peer, &mut ctx);
            }
            Verdict::Ignore => {}
            Verdict::Reject => return Err(DropReason::NotAMember),
            Verdict::RejectAndNotify => {
                self.admission_gate()
                    .notify_not_a_member(peer, &frame.header);
                return Err(DropReason::NotAMember);
            }
        }
        Ok(())
    }

    /// Passes a message to the handler that verifies it.
    fn dispatch_unverified(
        &mut self,
        peer: PublicKey,
        source: SocketAddr,
        frame: NodeFrame,
    ) -> Result<(), DropReason> {
        let NodeFrame { header, message } = frame;
        match message {
            NodeMessage::Fork(message) => {
                if let Some(log) = &self.event_log {
                    self.forks
                        .handle_message(peer, message, log, &mut context!(self));
                }
            }
            NodeMessage::Admission(AdmissionMessage::Join(join)) => {
                let proposal = self
                    .admission_gate()
                    .handle_join(peer, source, &header, *join)?;
                if let Some((operation, origin)) = proposal {
                    self.propose(operation, origin);
                }
            }
            NodeMessage::Admission(AdmissionMessage::SnapshotChunkRequest { position, offset }) => {
                if let Some(log) = &mut self.event_log {
                    self.admission.handle_chunk_request(
                        peer,
                        position,
                        offset,
                        log,
                        &mut context!(self),
                    )?;
                }
            }
            NodeMessage::Admission(AdmissionMessage::Resume { position }) => {
                if let Some(log) = &mut self.event_log {
                    self.admission.handle_resume_request(
                        header.from,
                        peer,
                        position,
                        log,
                        &mut context!(self),
                    );
                }
            }
            NodeMessage::Events(EventsMessage::ResyncRequest) => {
                if let Some(log) = &mut self.event_log {
                    self.admission.handle_resync_request(
                        header.from,
                        peer,
                        log,
                        &mut context!(self),
                    );
                }
            }
            response => self.handle_admission_answer(peer, &header, response),
        }
        Ok(())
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

/// Responds over the connection that a ping came from, because its sender may be a new member.
fn respond_if_ping(peer: PublicKey, message: &NodeMessage, ctx: &mut Context<'_>) {
    if let NodeMessage::Membership(MembershipMessage::Ping { token }) = *message {
        ctx.transmit_to(
            Recipient::Key(peer),
            Channel::Datagram,
            MembershipMessage::Pong { token },
        );
    }
}
