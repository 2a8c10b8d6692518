//! Contact between sites. Failure detection works within a site; this subsystem finds out which
//! sites and ships can be reached.
//!
//! | module | runs on | job |
//! |---|---|---|
//! | `uplink` | hosts of ships | keeps one connection ashore |
//! | `contacts` | voters | finds the members that are cut off |
//! | `event_notices` | voters | tells ships of the events that they need |
//! | `revivals` | hosts with a site | finds the failed members that return while the site is partitioned |
//! | `watch`, `poll` | subscribers | measures the way to other sites, and finds failed members without a leader |
//!
//! Silence between sites does not show which side has failed. So this subsystem only marks or hides
//! members, and ends no membership. It stores nothing. A node that loses one of these jobs forgets
//! what it knew there, and counts silence from zero if the job returns.

mod contacts;
mod event_notices;
mod poll;
mod revivals;
mod uplink;
mod watch;

use std::sync::Arc;
use std::time::Duration;

use hivemind_types::cluster_state::{ClusterState, NodeIdSet};
use hivemind_types::ids::{Index, NodeId};
use hivemind_types::settings::Settings;
use hivemind_types::time::Time;
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::event::Event;
use hivemind_types::wire::site::SiteName;
use imbl::{OrdMap, OrdSet};

use self::contacts::Contacts;
use self::revivals::Revivals;
use self::uplink::Uplink;
use self::watch::{Situation, Watch};
use crate::context::{Context, DropReason};
use crate::protocol::frame::Channel;
use crate::protocol::message::{EventsMessage, FailureReport, MAX_REPORTED_MEMBERS};
use crate::protocol::node_message::{NodeMessage, SiteMessage};

/// What this node knows about the leader.
#[derive(Clone, Copy, Debug)]
pub struct LeaderContact {
    /// This node leads, and has a quorum.
    pub is_leader: bool,
    /// When the last new leader heartbeat arrived.
    pub heard_at: Option<Time>,
    /// Whether this node considers the cluster to be without a leader.
    pub is_degraded: bool,
}

/// What this node knows about the reachability of other sites.
#[derive(Debug, Default)]
pub struct Sites {
    uplink: Uplink,
    contacts: Contacts,
    watch: Watch,
    revivals: Revivals,
    /// Whether this node lacked a leader at the last tick.
    is_degraded: bool,
}

impl Sites {
    /// Does what is due. Call this once per `leader_heartbeat_interval` on a member. Returns the
    /// marks to propose. `verdicts` returns those of this node.
    pub fn tick(
        &mut self,
        leader: LeaderContact,
        verdicts: impl FnOnce(&Context<'_>) -> FailureReport,
        state: &ClusterState,
        ctx: &mut Context<'_>,
    ) -> Vec<ControlOperation> {
        let Some(own) = state.member(ctx.node) else {
            *self = Sites::default();
            return Vec::new();
        };
        self.is_degraded = leader.is_degraded;
        if !own.is_aboard() {
            self.uplink = Uplink::default();
        } else if let Some(voter) = self.uplink.tick(leader.is_degraded, state, ctx) {
            SiteMessage::Keepalive {
                failed: verdicts(ctx).failed,
            }
            .send(voter, ctx);
        }
        let misses_leader = leader
            .heard_at
            .is_none_or(|at| ctx.now.time.since(at) >= ctx.settings.control.voter_degraded_after);
        self.revivals.tick(misses_leader, state, ctx);
        // The leader of a region within one site ends the sessions of the hosts that fail there.
        if state.is_full()
            && (own.is_subscriber() || (own.site().is_some() && own.needs_all_members()))
        {
            // The leader removes no host of a ship.
            let situation = Situation {
                misses_leader: own.is_aboard() || misses_leader,
                is_degraded: leader.is_degraded,
                is_uplink_down: own.is_subscriber() && self.uplink.failed_voters() > 0,
                // Behind NAT, a firewall may admit only the connections to voters and subscribers.
                // Silence then says nothing.
                watches_other_sites: own.is_subscriber() && !own.is_behind_nat(),
            };
            self.watch.tick(situation, state, ctx);
        } else {
            self.watch = Watch::default();
        }
        if state.raft_members().contains_key(&ctx.node) {
            return self.contacts.tick(leader.is_leader, state, ctx);
        }
        self.contacts = Contacts::default();
        Vec::new()
    }

    /// Handles a message. `verdicts` returns those of this node. A sender in the wrong role is not
    /// at fault: it may be at another event.
    ///
    /// # Errors
    /// [`DropReason`] if the message is invalid.
    pub fn handle_message(
        &mut self,
        sender: NodeId,
        message: SiteMessage,
        verdicts: impl FnOnce(&Context<'_>) -> FailureReport,
        state: &ClusterState,
        ctx: &mut Context<'_>,
    ) -> Result<(), DropReason> {
        match message {
            SiteMessage::Keepalive { failed } => {
                if state.is_voter(ctx.node) && state.is_aboard(sender) {
                    self.contacts.handle_keepalive(sender, &failed, state, ctx);
                } else {
                    // This node may have lost its vote. The ship must pull that event, even if it
                    // defers others.
                    ctx.transmit(sender, Channel::Datagram, EventsMessage::Announce);
                }
                SiteMessage::KeepaliveAck {
                    is_degraded: self.is_degraded,
                }
                .send(sender, ctx);
            }
            SiteMessage::KeepaliveAck { is_degraded } if state.is_voter(sender) => {
                self.uplink.handle_ack(sender, is_degraded)
            }
            SiteMessage::Heard { members, homed } if state.is_voter(sender) => {
                self.contacts
                    .handle_heard(sender, &members, &homed, state, ctx.now.time);
            }
            SiteMessage::KeepaliveAck { .. } | SiteMessage::Heard { .. } => {}
            SiteMessage::VerdictRequest => SiteMessage::Verdicts(verdicts(ctx)).send(sender, ctx),
            SiteMessage::Verdicts(report)
                if report.failed.len() + report.suspected.len() > MAX_REPORTED_MEMBERS =>
            {
                return Err(DropReason::Invalid("verdicts on too many members"));
            }
            SiteMessage::Verdicts(report) => {
                self.watch
                    .handle_verdicts(sender, report, ctx.node, state, ctx.now.time)
            }
        }
        Ok(())
    }

    /// A member has sent a frame, or an event shows that it is alive.
    pub fn record_contact(&mut self, node: NodeId, state: &ClusterState, ctx: &Context<'_>) {
        if state.raft_members().contains_key(&ctx.node) && state.site_of(node).is_some() {
            self.contacts.record(node, ctx.now.time);
        }
        if self.is_uplink_down() && state.is_voter(node) {
            self.uplink.handle_frame(node);
        }
    }

    /// `is_departure`: the event says that an ephemeral host is gone.
    pub fn handle_event(
        &mut self,
        index: Index,
        event: &Event,
        is_departure: bool,
        state: &ClusterState,
        own: NodeId,
    ) {
        if state.is_voter(own) {
            self.contacts
                .event_notices
                .handle_event(index, event, is_departure, state);
        }
    }

    /// A host aboard has the events up to `index`, and names the members that it uses.
    pub fn handle_uses(&mut self, host: NodeId, index: Index, members: Option<NodeIdSet>) {
        self.contacts
            .event_notices
            .handle_uses(host, index, members);
    }

    /// On a ship: names these members to the home voter, unless it knows them. `None`: all.
    pub fn report_use(
        &mut self,
        members: Option<NodeIdSet>,
        state: &ClusterState,
        ctx: &mut Context<'_>,
    ) {
        self.uplink.report_use(members, state, ctx);
    }

    /// Has the home voter repeat its last announcement, if this node still lacks the event.
    pub fn repeat_use(&mut self) {
        self.uplink.reported = None;
    }

    /// Records the response to a ping, which shows that `sender` is reachable.
    pub fn handle_pong(
        &mut self,
        sender: NodeId,
        token: u64,
        state: &ClusterState,
        ctx: &Context<'_>,
    ) {
        self.watch
            .handle_pong(sender, token, ctx.node, state, ctx.now.time);
        self.revivals.handle_pong(sender, state, ctx);
    }

    /// Handles a closed connection. A ship that loses its home voter tries another one.
    pub fn handle_disconnected(&mut self, node: NodeId) {
        self.uplink.handle_disconnected(node);
    }

    /// The members that are out of reach, although this node does not probe them.
    pub fn hidden(&self) -> &OrdSet<NodeId> {
        &self.watch.hidden
    }

    /// On a voter: the longest time for which a member may have been silent, before its mark if it
    /// has one.
    pub fn max_silence(&self, node: NodeId, settings: &Settings, now: Time) -> Duration {
        self.contacts.max_silence(node, settings, now)
    }

    /// The members of this node's site that respond, although they are marked as failed.
    pub fn revived(&self) -> OrdSet<NodeId> {
        self.revivals.members()
    }

    /// On a ship: the voter to which this node is connected.
    pub fn home_voter(&self) -> Option<NodeId> {
        self.uplink.home_voter()
    }

    /// On a ship whose link has just returned: the voter that is about to become its home voter.
    pub fn returning_voter(&self) -> Option<NodeId> {
        self.uplink.returning_voter()
    }

    /// Whether this node is on a ship, and has tried a voter in vain since the last response.
    pub fn is_uplink_down(&self) -> bool {
        self.uplink.failed_voters() > 0
    }

    /// Whether this node is on a ship, and has tried each voter in vain.
    pub fn is_offline(&self, state: &ClusterState) -> bool {
        self.uplink.failed_voters() >= state.voters().count().max(1)
    }

    /// See [`View::home_voter_of`](hivemind_types::view::View::home_voter_of).
    pub fn home_voters(&self, own: NodeId) -> OrdMap<NodeId, NodeId> {
        self.home_voter().map_or_else(
            || self.contacts.home_voters.clone(),
            |voter| OrdMap::unit(own, voter),
        )
    }

    /// Whether no first measurement can still change the order of the sites.
    pub fn has_site_order(&self) -> bool {
        self.watch.has_site_order()
    }

    /// The other sites, the nearest first. A ship measures nothing, and knows only that it reaches
    /// the site of its home voter.
    pub fn nearest_sites(&self, state: &ClusterState) -> Arc<[Option<SiteName>]> {
        self.home_voter().map_or_else(
            || self.watch.nearest_sites(),
            |voter| Arc::from([watch::site_name(voter, state)]),
        )
    }
}

/// The members of this node's site whose announced restart should have ended. While the site is
/// partitioned, no event says whether it has.
pub fn overdue_restarts(state: &ClusterState, ctx: &Context<'_>) -> OrdSet<NodeId> {
    if !state.is_full() {
        return OrdSet::new();
    }
    let Some(site) = state.site_of(ctx.node) else {
        return OrdSet::new();
    };
    let overdue = state.restarting().keys().filter(|node| {
        state
            .restarting_until(**node)
            .is_some_and(|until| until <= ctx.now.wall)
    });
    overdue
        .copied()
        .filter(|node| state.site_of(*node) == Some(site))
        .collect()
}

impl SiteMessage {
    fn send(self, to: NodeId, ctx: &mut Context<'_>) {
        let channel = if matches!(self, SiteMessage::Heard { .. }) {
            Channel::Ordered
        } else {
            Channel::Datagram
        };
        ctx.transmit(to, channel, NodeMessage::Site(self));
    }
}
