//! Waits until all voters have applied an event.
//!
//! Voters check the rights of requests for records with their own view. A change of rights is complete when each of them has applied it.

use std::collections::BTreeSet;
use std::time::Duration;

use super::Machine;
use super::effect::Reply;
use crate::events::EventLog;
use crate::frame::Channel;
use crate::ids::{Index, NodeId, RequestId};
use crate::message::{MembershipMessage, Message};
use crate::time::Time;
use crate::timers::Timer;
use crate::wire::region::RegionInfo;

/// A voter that has not confirmed the event after this time is named in the answer.
const TIMEOUT: Duration = Duration::from_secs(3);
/// The time between two pings to a voter that has not confirmed the event.
const PING_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug)]
struct PendingConfirmation {
    request: RequestId,
    index: Index,
    /// The voters and learners that have not applied the event, as far as this node knows.
    missing: BTreeSet<NodeId>,
    deadline: Time,
}

/// The requests that wait for voters.
#[derive(Debug, Default)]
pub(super) struct VoterConfirmations {
    pending: Vec<PendingConfirmation>,
    next_ping: Time,
}

impl Machine {
    /// Answers the request when all voters and learners of all Raft groups have applied the events up to `index`.
    pub(super) fn confirm_at_voters(&mut self, request: RequestId, index: Index) {
        let state = self.event_log.as_ref().map(EventLog::cluster_state);
        let control = state.iter().flat_map(|state| state.raft_members().keys().copied());
        let in_regions = state.iter().flat_map(|state| state.regions().values().flat_map(RegionInfo::members));
        let missing: BTreeSet<NodeId> = control.chain(in_regions).chain(self.groups.statuses().flat_map(|group| group.voters)).collect();
        let round_trip = missing.iter().map(|node| self.timers.links.get(*node).round_trip).max().unwrap_or_default();
        self.confirmations.pending.push(PendingConfirmation { request, index, missing, deadline: self.now.time + TIMEOUT + round_trip });
        self.answer_confirmed();
        self.ping_unconfirmed();
    }

    /// A member has applied the events up to an index, as the header of its frame says.
    pub(super) fn on_applied_elsewhere(&mut self, from: NodeId, applied: Index) {
        if !self.confirmations.pending.is_empty() {
            self.confirmations.on_applied(from, applied);
            self.answer_confirmed();
        }
    }

    /// Answers the requests that are complete or too old.
    fn answer_confirmed(&mut self) {
        let (now, own) = (self.now.time, self.node());
        if let Some(state) = self.event_log.as_ref().map(EventLog::cluster_state) {
            self.confirmations.on_applied(own, state.position().index);
            for pending in &mut self.confirmations.pending {
                // A node whose membership has ended answers no requests.
                pending.missing.retain(|node| state.is_member(*node));
            }
        }
        let is_finished = |pending: &mut PendingConfirmation| pending.missing.is_empty() || pending.deadline <= now;
        for PendingConfirmation { request, missing, .. } in self.confirmations.pending.extract_if(.., is_finished) {
            self.effects.reply(request, Reply::ConfirmedAtVoters { missing: missing.into_iter().collect() });
        }
    }

    /// Pings the voters that have not confirmed an event. Their answers contain their position, and the ping itself tells them that they are
    /// behind.
    fn ping_unconfirmed(&mut self) {
        let own = self.node();
        let missing: BTreeSet<NodeId> = self.confirmations.pending.iter().flat_map(|pending| &pending.missing).copied().collect();
        for &node in missing.iter().filter(|node| **node != own) {
            context!(self).send(node, Channel::Datagram, Message::Membership(MembershipMessage::Ping { token: 0 }));
        }
        if !missing.is_empty() {
            self.confirmations.next_ping = self.now.time + PING_INTERVAL;
            context!(self).set_timer(PING_INTERVAL, Timer::PendingRequests);
        }
    }

    pub(super) fn expire_confirmations(&mut self) {
        self.answer_confirmed();
        if self.confirmations.next_ping <= self.now.time {
            self.ping_unconfirmed();
        }
    }
}

impl VoterConfirmations {
    fn on_applied(&mut self, node: NodeId, applied: Index) {
        for pending in self.pending.iter_mut().filter(|pending| pending.index <= applied) {
            pending.missing.remove(&node);
        }
    }
}
