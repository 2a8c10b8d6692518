//! Finds the members that a subscriber must take out of rotation, although they are still members.
//!
//! The subscriber pings each other site. While no leader removes failed members, it also asks each
//! neighborhood for its verdicts. A subscriber on a ship sends nothing ashore for this, unless its
//! uplink is down.
//!
//! A member is *hidden* while its whole part is silent, or while its neighbors say that it has
//! failed. That changes only the view of this node. A member can speak only of its own
//! neighborhood, so a false verdict hides nothing else.

use std::collections::BTreeSet;
use std::sync::Arc;

use hivemind_types::SmallMap;
use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{NeighborhoodId, NodeId, Position};
use hivemind_types::time::Time;
use hivemind_types::wire::site::SiteName;
use imbl::OrdSet;

use super::poll::{Poll, PollKind};
use crate::context::Context;
use crate::protocol::message::FailureReport;

/// No contact is added while this many in polls of one kind have not responded. Each takes one
/// of the limited dials of the transport.
const MAX_WAITING: usize = 14;

/// What this node knows about its contact with the voters.
#[derive(Clone, Copy, Debug)]
pub(super) struct Situation {
    /// No new leader heartbeat has arrived for a few seconds.
    pub(super) misses_leader: bool,
    /// None has arrived for so long that this is certainly a fault.
    pub(super) is_degraded: bool,
    /// This node is on a ship, and a voter has not responded.
    pub(super) is_uplink_down: bool,
    pub(super) watches_other_sites: bool,
}

/// A part of the cluster that is polled.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    Neighborhood(NeighborhoodId),
    Site(Option<SiteName>),
    /// For a ship: all other sites.
    Shore,
}

impl Part {
    fn contains(&self, node: NodeId, own: NodeId, state: &ClusterState) -> bool {
        match self {
            Part::Neighborhood(id) => state
                .neighborhood_of(node)
                .is_some_and(|(home, _)| home == *id),
            Part::Site(site) => {
                state.is_member(node) && state.site_of(node) == site.as_ref().map(SiteName::as_str)
            }
            Part::Shore => state.is_member(node) && state.site_of(node) != state.site_of(own),
        }
    }

    fn members<'a>(&'a self, own: NodeId, state: &'a ClusterState) -> impl Iterator<Item = NodeId> {
        let all = state
            .neighborhoods()
            .iter()
            .filter(move |(id, neighborhood)| match self {
                Part::Neighborhood(wanted) => *id == wanted,
                Part::Site(_) | Part::Shore => neighborhood
                    .members
                    .get_min()
                    .is_some_and(|first| self.contains(*first, own, state)),
            });
        all.flat_map(|(_, neighborhood)| &neighborhood.members)
            .copied()
            .filter(move |node| *node != own)
    }
}

fn is_candidate(node: NodeId, own: NodeId, state: &ClusterState) -> bool {
    node != own && state.can_connect(own, node) && !state.has_failed_for(node, own)
}

pub(super) fn site_name(node: NodeId, state: &ClusterState) -> Option<SiteName> {
    SiteName::new(state.site_of(node)?).ok()
}

#[derive(Debug, Default)]
pub(super) struct Watch {
    /// The position of the state from which the next two fields come.
    position: Option<Position>,
    /// The neighborhoods with a member that can be asked, by site.
    sites: SmallMap<Option<SiteName>, Vec<NeighborhoodId>>,
    /// The neighborhoods of this node's site with members that are marked as cut off. The voters do
    /// not know which of them are alive.
    marked: BTreeSet<NeighborhoodId>,
    polls: SmallMap<Part, Poll>,
    /// What `hidden` was derived from.
    silent_parts: Vec<Part>,
    failed: Vec<NodeId>,
    pub(super) hidden: OrdSet<NodeId>,
}

impl Watch {
    pub(super) fn tick(
        &mut self,
        situation: Situation,
        state: &ClusterState,
        ctx: &mut Context<'_>,
    ) {
        let own = ctx.node;
        let has_new_state = self.position != Some(state.position());
        if has_new_state {
            self.position = Some(state.position());
            self.read_state(own, state);
        }
        let wanted = self.wanted_parts(situation, own, state);
        self.polls.retain(|part, _| wanted.contains(part));
        for part in wanted {
            let kind = if matches!(part, Part::Neighborhood(_)) {
                PollKind::Verdicts
            } else {
                PollKind::Reachability
            };
            self.polls.entry(part).or_insert_with(|| Poll::new(kind));
        }
        for kind in [PollKind::Verdicts, PollKind::Reachability] {
            let mut polls: Vec<_> = self
                .polls
                .iter_mut()
                .filter(|(_, poll)| poll.kind == kind)
                .collect();
            let mut capacity = MAX_WAITING
                .saturating_sub(polls.iter().map(|(_, poll)| poll.waiting_contacts()).sum());
            // If capacity is short, the parts that still count as reachable get it first. Among
            // equals, each gets its turn.
            polls.sort_by_cached_key(|(_, poll)| (poll.is_silent, ctx.rng.next()));
            for (part, poll) in polls {
                poll.tick(
                    || {
                        part.members(own, state)
                            .filter(|node| is_candidate(*node, own, state))
                            .collect()
                    },
                    &mut capacity,
                    ctx,
                );
            }
        }
        self.update_hidden(has_new_state, own, state);
        if cfg!(debug_assertions) {
            self.check_invariants(own, state);
        }
    }

    fn check_invariants(&self, own: NodeId, state: &ClusterState) {
        assert!(!self.hidden.contains(&own), "a node never hides itself");
        assert!(
            self.hidden.is_empty() || self.polls.values().any(Poll::hides_members),
            "a running poll can bring hidden members back"
        );
        for (part, poll) in &self.polls {
            assert!(
                poll.failed
                    .iter()
                    .all(|node| part.contains(*node, own, state)),
                "verdicts count only within their neighborhood"
            );
        }
    }

    fn read_state(&mut self, own: NodeId, state: &ClusterState) {
        self.sites.clear();
        for (&id, neighborhood) in state.neighborhoods() {
            if let Some(&member) = neighborhood
                .members
                .iter()
                .find(|node| is_candidate(**node, own, state))
            {
                self.sites
                    .entry(site_name(member, state))
                    .or_default()
                    .push(id);
            }
        }
        let marked = state
            .failed()
            .filter(|node| !state.has_failed_for(*node, own));
        self.marked = marked
            .filter_map(|node| state.neighborhood_of(node))
            .map(|(id, _)| id)
            .collect();
        for (part, poll) in &mut self.polls {
            poll.retain_contacts(|node| {
                part.contains(node, own, state) && is_candidate(node, own, state)
            });
            poll.failed.retain(|node| {
                part.contains(*node, own, state) && !state.has_failed_for(*node, own)
            });
        }
    }

    fn wanted_parts(
        &self,
        situation: Situation,
        own: NodeId,
        state: &ClusterState,
    ) -> BTreeSet<Part> {
        let own_site = site_name(own, state);
        let mut wanted = BTreeSet::from_iter(situation.is_uplink_down.then_some(Part::Shore));
        // The last heartbeats still spread within a site for seconds after its link has failed.
        let may_be_cut_off = situation.misses_leader
            || self
                .silent_parts
                .iter()
                .any(|part| matches!(part, Part::Site(_)));
        for (site, neighborhoods) in &self.sites {
            let mut needs_verdicts = situation.is_degraded;
            if *site != own_site && situation.watches_other_sites {
                let part = Part::Site(site.clone());
                needs_verdicts &= self.polls.get(&part).is_some_and(Poll::is_answered);
                wanted.insert(part);
            } else if *site == own_site && site.is_some() {
                needs_verdicts |= may_be_cut_off;
            } else {
                needs_verdicts &= situation.watches_other_sites && state.neighborhood_count() > 1;
            }
            for &id in neighborhoods {
                // When the leader returns, it takes some time to remove the failed members.
                let part = Part::Neighborhood(id);
                if needs_verdicts
                    || self.marked.contains(&id)
                    || self.polls.get(&part).is_some_and(Poll::hides_members)
                {
                    wanted.insert(part);
                }
            }
        }
        wanted
    }

    fn update_hidden(&mut self, has_new_state: bool, own: NodeId, state: &ClusterState) {
        let silent_parts: Vec<Part> = self
            .polls
            .iter()
            .filter(|(_, poll)| poll.is_silent)
            .map(|(part, _)| part.clone())
            .collect();
        let failed: Vec<NodeId> = self
            .polls
            .values()
            .flat_map(|poll| &poll.failed)
            .copied()
            .collect();
        if has_new_state || silent_parts != self.silent_parts || failed != self.failed {
            self.hidden = silent_parts
                .iter()
                .flat_map(|part| part.members(own, state))
                .chain(failed.iter().copied())
                .collect();
            self.silent_parts = silent_parts;
            self.failed = failed;
        }
    }

    pub(super) fn handle_pong(
        &mut self,
        sender: NodeId,
        token: u64,
        own: NodeId,
        state: &ClusterState,
        now: Time,
    ) {
        if self.polls.is_empty() {
            return;
        }
        let Some((home, _)) = state.neighborhood_of(sender) else {
            return;
        };
        for part in [
            Part::Neighborhood(home),
            Part::Site(site_name(sender, state)),
            Part::Shore,
        ] {
            if let Some(poll) = self.polls.get_mut(&part)
                && part.contains(sender, own, state)
            {
                poll.handle_pong(sender, token, now);
            }
        }
    }

    /// A member can speak only of its own neighbors.
    pub(super) fn handle_verdicts(
        &mut self,
        sender: NodeId,
        mut verdicts: FailureReport,
        own: NodeId,
        state: &ClusterState,
        now: Time,
    ) {
        let Some((home, neighborhood)) = state.neighborhood_of(sender) else {
            return;
        };
        let Some(poll) = self.polls.get_mut(&Part::Neighborhood(home)) else {
            return;
        };
        verdicts
            .failed
            .retain(|node| neighborhood.members.contains(node) && is_candidate(*node, own, state));
        let before = poll.failed.len();
        poll.handle_verdicts(sender, verdicts, now);
        if poll.failed.len() != before {
            self.update_hidden(false, own, state);
        }
    }

    pub(super) fn has_site_order(&self) -> bool {
        let sites = || {
            self.polls
                .iter()
                .filter(|(part, _)| matches!(part, Part::Site(_)))
        };
        sites().count() < 2 || sites().all(|(_, poll)| poll.round_trip.is_some() || poll.is_silent)
    }

    /// The other sites that have responded, the nearest first.
    pub(super) fn nearest_sites(&self) -> Arc<[Option<SiteName>]> {
        let measured = self.polls.iter().filter_map(|(part, poll)| match part {
            Part::Site(site) => Some((poll.round_trip?, site.clone())),
            Part::Neighborhood(_) | Part::Shore => None,
        });
        BTreeSet::from_iter(measured)
            .into_iter()
            .map(|(_, site)| site)
            .collect()
    }
}
