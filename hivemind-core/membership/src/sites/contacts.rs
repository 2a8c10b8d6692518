//! What the voters have heard from the sites. They tell each other, so a site or a ship needs
//! contact with only one of them.
//!
//! A member is *heard*, then *silent*, and then *cut off* by a mark of the leader. The leader
//! counts silence only while it has led without a pause, because it may have been partitioned
//! itself before. A wrong mark costs traffic, but no membership, and ends when the member returns.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::NodeId;
use hivemind_types::settings::Settings;
use hivemind_types::time::Time;
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::timing::Timing;
use imbl::OrdMap;

use super::event_notices::EventNotices;
use crate::context::Context;
use crate::context::links::{neighborhood_timeout, review_interval, ship_keepalive_interval};
use crate::protocol::node_message::SiteMessage;

/// The maximum number of members that are marked in one review, so that the marks do not crowd out
/// other proposals.
const MAX_MARKS: usize = 256;

#[derive(Debug, Default)]
pub(super) struct Contacts {
    /// When any voter last heard each member with a site.
    heard_at: BTreeMap<NodeId, Time>,
    /// The voter that got the last keepalive of each host of a ship.
    pub(super) home_voters: OrdMap<NodeId, NodeId>,
    /// The content of the next [`SiteMessage::Heard`].
    unshared_members: BTreeSet<NodeId>,
    unshared_homed: BTreeSet<NodeId>,
    has_new_home: bool,
    /// Voters of regions aboard that are cut off, and do not respond to a neighbor either. Only
    /// with the mark "failed" do their votes move.
    failed_aboard: BTreeSet<NodeId>,
    next_review: Time,
    /// Since when this node has led without a pause. Before that, it may have been partitioned
    /// itself.
    leads_since: Option<Time>,
    pub(super) event_notices: EventNotices,
}

/// A host of a ship is cut off if its keepalive is 90 s late, by default.
fn ship_timeout(settings: &Settings) -> Duration {
    ship_keepalive_interval(settings)
        + (settings.membership.keepalive_interval * 18).max(Timing::of(settings).down_after)
}

impl Contacts {
    /// The longest time for which a member may have been silent, before its mark if it has one.
    pub(super) fn max_silence(&self, node: NodeId, settings: &Settings, now: Time) -> Duration {
        let silence = self
            .heard_at
            .get(&node)
            .map_or_else(|| ship_timeout(settings), |at| now.since(*at));
        // The voters share what they hear, and the leader marks members, once in this time.
        silence + review_interval(settings) * 2
    }

    pub(super) fn record(&mut self, node: NodeId, now: Time) {
        self.heard_at.insert(node, now);
        self.unshared_members.insert(node);
    }

    pub(super) fn handle_keepalive(
        &mut self,
        host: NodeId,
        failed: &[NodeId],
        state: &ClusterState,
        ctx: &Context<'_>,
    ) {
        debug_assert!(
            host == ctx.node || self.unshared_members.contains(&host),
            "the frame of a keepalive is recorded first"
        );
        let is_silent = |node: NodeId| state.is_cut_off(node) && !self.heard_at.contains_key(&node);
        let is_confirmed = |node: &NodeId| {
            is_silent(*node)
                && state.stays_when_down(*node)
                && state.site_of(*node) == state.site_of(host)
        };
        self.failed_aboard
            .extend(failed.iter().copied().filter(is_confirmed));
        self.has_new_home |= self.set_home(host, ctx.node);
        self.unshared_homed.insert(host);
        self.event_notices.handle_keepalive(host, state);
    }

    /// Returns whether that is a change. Otherwise, the map keeps its memory, which the view
    /// shares.
    fn set_home(&mut self, host: NodeId, voter: NodeId) -> bool {
        let is_new = self.home_voters.get(&host) != Some(&voter);
        if is_new {
            self.home_voters.insert(host, voter);
        }
        is_new
    }

    pub(super) fn handle_heard(
        &mut self,
        voter: NodeId,
        members: &[NodeId],
        homed: &[NodeId],
        state: &ClusterState,
        now: Time,
    ) {
        self.heard_at.extend(
            members
                .iter()
                .filter(|node| state.is_member(**node))
                .map(|node| (*node, now)),
        );
        for host in homed.iter().filter(|host| state.is_aboard(**host)) {
            self.set_home(*host, voter);
        }
    }

    /// Does what is due. Returns the marks to propose.
    pub(super) fn tick(
        &mut self,
        is_leader: bool,
        state: &ClusterState,
        ctx: &mut Context<'_>,
    ) -> Vec<ControlOperation> {
        let now = ctx.now.time;
        let was_paused = now.since(self.next_review) > ctx.settings.membership.keepalive_interval;
        if !is_leader {
            self.leads_since = None;
        } else if was_paused || self.leads_since.is_none() {
            self.leads_since = Some(now);
        }
        self.event_notices.tick(&self.home_voters, state, ctx);
        let is_due = now >= self.next_review;
        if is_due || self.has_new_home {
            self.share(state, ctx);
        }
        if !is_due {
            return Vec::new();
        }
        self.next_review = now + review_interval(ctx.settings);
        self.forget_old(state, ctx);
        let failed = std::mem::take(&mut self.failed_aboard)
            .into_iter()
            .filter(|node| !self.heard_at.contains_key(node));
        let mut marks: Vec<_> = failed
            .map(|node| ControlOperation::AnnounceRestart {
                node,
                grace: Duration::ZERO,
            })
            .collect();
        if let Some(since) = self.leads_since
            && !ctx.is_late()
        {
            marks.extend(
                self.silent_members(since, state, ctx)
                    .into_iter()
                    .map(|node| ControlOperation::MarkCutOff { node }),
            );
        }
        marks
    }

    fn share(&mut self, state: &ClusterState, ctx: &mut Context<'_>) {
        self.has_new_home = false;
        let members = Vec::from_iter(std::mem::take(&mut self.unshared_members));
        let homed = Vec::from_iter(std::mem::take(&mut self.unshared_homed));
        if members.is_empty() {
            return;
        }
        let heard = SiteMessage::Heard { members, homed };
        let own = ctx.node;
        for voter in state
            .raft_members()
            .keys()
            .filter(|voter| **voter != own && !state.has_failed(**voter))
        {
            heard.clone().send(*voter, ctx);
        }
    }

    fn forget_old(&mut self, state: &ClusterState, ctx: &Context<'_>) {
        let timeout = ship_timeout(ctx.settings);
        self.heard_at
            .retain(|node, at| state.is_member(*node) && ctx.now.time.since(*at) <= timeout);
        for (host, voter) in &self.home_voters.clone() {
            if !self.heard_at.contains_key(host)
                || !state.is_aboard(*host)
                || !state.is_voter(*voter)
            {
                self.home_voters.remove(host);
            }
        }
    }

    fn silent_members(&self, since: Time, state: &ClusterState, ctx: &Context<'_>) -> Vec<NodeId> {
        let silence = |node: &NodeId| {
            ctx.now
                .time
                .since(self.heard_at.get(node).map_or(since, |at| since.max(*at)))
        };
        let mut silent = Vec::new();
        for neighborhood in state
            .neighborhoods()
            .values()
            .filter(|neighborhood| state.site_of_neighborhood(neighborhood).is_some())
        {
            let (aboard, ashore): (Vec<NodeId>, Vec<NodeId>) = neighborhood
                .members
                .iter()
                .partition(|node| state.is_aboard(**node));
            silent.extend(
                aboard
                    .into_iter()
                    .filter(|node| silence(node) > ship_timeout(ctx.settings)),
            );
            // One member is enough, because it reports its neighbors.
            if ashore
                .iter()
                .all(|node| *node != ctx.node && silence(node) > neighborhood_timeout(ctx.settings))
            {
                silent.extend(ashore);
            }
        }
        silent.retain(|node| !state.restarting().contains_key(node));
        silent.truncate(MAX_MARKS);
        debug_assert!(
            silent.is_empty()
                || ctx.now.time.since(since)
                    > neighborhood_timeout(ctx.settings).min(ship_timeout(ctx.settings)),
            "a new leader listens before it marks"
        );
        silent
    }
}
