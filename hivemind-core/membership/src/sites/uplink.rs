//! The one connection that a host of a ship keeps ashore, to its *home voter*.
//!
//! A keepalive renews the mapping of the NAT, and shows the voters that the host is alive. If the
//! voter does not respond, the next one is tried.
//!
//! | state | ends when |
//! |---|---|
//! | idle | the first keepalive is sent |
//! | trying a voter | a voter responds, or [`ATTEMPTS`] keepalives get no response |
//! | returning to a voter that was heard after an outage | the same |
//! | connected | as many get no response or show no leader, the voter loses its vote, or the connection closes |
//!
//! The voters are tried in a circle, so the host finds any that it can reach. They share what they
//! hear, so the choice decides no mark.

use std::time::Duration;

use hivemind_types::cluster_state::{ClusterState, NodeIdSet};
use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;

use crate::context::Context;
use crate::context::links::{ship_keepalive_interval, voters_for_ship};
use crate::protocol::frame::Channel;
use crate::protocol::node_message::NodeMessage;
use crate::protocol::node_message::ship::ShipMessage;

/// A keepalive without a response is retried after this time and a round trip.
const RETRY: Duration = Duration::from_millis(1_500);
/// The number of keepalives after which the next voter is tried.
const ATTEMPTS: usize = 3;
/// The used members are named again after this time, in case the voter has forgotten them.
const REPORT_INTERVAL: Duration = Duration::from_mins(30);

/// Each state but the first has the voter that gets the keepalives.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum State {
    #[default]
    Idle,
    Trying(NodeId),
    Returning(NodeId),
    Connected(NodeId),
}

#[derive(Debug, Default)]
pub(super) struct Uplink {
    state: State,
    /// Whether the last response said that the voter lacks a leader.
    is_target_degraded: bool,
    /// The number of keepalives since the last response.
    unanswered: usize,
    /// The number of keepalives in a row whose response showed no leader. That voter may be
    /// partitioned from the others.
    leaderless: usize,
    /// Whether a voter was heard in this outage, and was tried at once.
    has_jumped: bool,
    /// When the last keepalive was sent. `None`: the next one is due at once.
    sent_at: Option<Time>,
    /// The used members that were named over the current connection, and when.
    pub(super) reported: Option<(Option<NodeIdSet>, Time)>,
}

impl Uplink {
    fn target(&self) -> Option<NodeId> {
        match self.state {
            State::Idle => None,
            State::Trying(voter) | State::Returning(voter) | State::Connected(voter) => Some(voter),
        }
    }

    fn is_connected(&self) -> bool {
        matches!(self.state, State::Connected(_))
    }

    pub(super) fn home_voter(&self) -> Option<NodeId> {
        match self.state {
            State::Connected(voter) => Some(voter),
            _ => None,
        }
    }

    /// The voter that was heard after an outage, until it responds to a keepalive or its turn ends.
    pub(super) fn returning_voter(&self) -> Option<NodeId> {
        match self.state {
            State::Returning(voter) => Some(voter),
            _ => None,
        }
    }

    /// The number of voters that were tried in vain since the last response.
    pub(super) fn failed_voters(&self) -> usize {
        self.unanswered.saturating_sub(1) / ATTEMPTS
    }

    /// Returns the voter to which a keepalive is due. A host that hears no leader asks more often.
    pub(super) fn tick(
        &mut self,
        is_degraded: bool,
        state: &ClusterState,
        ctx: &Context<'_>,
    ) -> Option<NodeId> {
        let now = ctx.now.time;
        let is_degraded = is_degraded || self.is_target_degraded;
        let link = self
            .target()
            .map(|voter| ctx.link(voter))
            .unwrap_or_default();
        let pause = match self.unanswered {
            0 if is_degraded => ctx.settings.membership.keepalive_interval,
            0 => ship_keepalive_interval(ctx.settings),
            _ => RETRY + link.round_trip,
        };
        let is_voter = self.target().is_some_and(|voter| state.is_voter(voter));
        if is_voter
            && self
                .sent_at
                .is_some_and(|sent_at| now.since(sent_at) < pause)
        {
            return None;
        }
        // A transfer can fill the queue of the link, which then drops keepalives.
        let is_excused =
            self.is_connected() && self.unanswered > 0 && (ctx.is_late() || link.is_busy(now));
        self.leaderless = if is_degraded && self.is_connected() {
            self.leaderless + 1
        } else {
            0
        };
        let is_useless = !is_voter || (self.leaderless > ATTEMPTS && state.voters().count() > 1);
        if is_useless
            || (!is_excused && self.unanswered > 0 && self.unanswered.is_multiple_of(ATTEMPTS))
        {
            self.state = self
                .next_voter(state, ctx.node)
                .map_or(State::Idle, State::Trying);
        }
        if !is_excused {
            self.unanswered += 1;
        }
        self.sent_at = Some(now);
        if cfg!(debug_assertions) {
            self.check_invariants(state);
        }
        self.target()
    }

    fn check_invariants(&self, state: &ClusterState) {
        assert!(
            self.target().is_none_or(|voter| state.is_voter(voter)),
            "only voters get keepalives"
        );
        if self.is_connected() {
            assert_eq!(
                self.failed_voters(),
                0,
                "a host with a home voter is not offline"
            );
        }
    }

    fn next_voter(&self, state: &ClusterState, own: NodeId) -> Option<NodeId> {
        let voters = voters_for_ship(state, own);
        let next = voters
            .iter()
            .position(|voter| Some(*voter) == self.target())
            .map_or(0, |index| index + 1);
        voters.get(next).or(voters.first()).copied()
    }

    /// After an outage, the first voter that responds gets the next keepalive, because any other
    /// would cost a handshake. That happens only once, since this voter may not hear the ship.
    pub(super) fn handle_frame(&mut self, voter: NodeId) {
        if self.failed_voters() > 0 && !self.has_jumped {
            self.has_jumped = true;
            self.state = State::Returning(voter);
            self.unanswered = self.failed_voters() * ATTEMPTS + 1;
            self.sent_at = None;
        }
    }

    pub(super) fn handle_ack(&mut self, voter: NodeId, is_degraded: bool) {
        if self.target() == Some(voter) {
            // An announcement may have been lost meanwhile.
            if !self.is_connected() || self.unanswered > 1 {
                self.reported = None;
            }
            self.state = State::Connected(voter);
            self.is_target_degraded = is_degraded;
            self.unanswered = 0;
            self.has_jumped = false;
        } else if self.target().is_some() && !self.is_connected() {
            // The handshake took long. Another keepalive tells the voters which of them has the
            // last word.
            *self = Uplink {
                state: State::Trying(voter),
                ..Uplink::default()
            };
        }
    }

    pub(super) fn report_use(
        &mut self,
        members: Option<NodeIdSet>,
        state: &ClusterState,
        ctx: &mut Context<'_>,
    ) {
        let Some(voter) = self.home_voter() else {
            return;
        };
        let now = ctx.now.time;
        if self
            .reported
            .as_ref()
            .is_none_or(|(known, at)| *known != members || now.since(*at) >= REPORT_INTERVAL)
        {
            self.reported = Some((members.clone(), now));
            ctx.transmit(
                voter,
                Channel::Ordered,
                NodeMessage::Ship(ShipMessage::Uses {
                    index: state.position().index,
                    members,
                }),
            );
        }
    }

    /// Only this host can open the connection again.
    pub(super) fn handle_disconnected(&mut self, node: NodeId) {
        if self.home_voter() == Some(node) {
            self.state = State::Trying(node);
            self.sent_at = None;
        }
    }
}
