//! Assigns new members to neighborhoods, and splits and merges neighborhoods one at a time.
//!
//! This resembles linear hashing (Litwin, 1980): growth moves the members of one bucket only. The
//! voters decide, and the events contain the result for all other nodes. A neighborhood lies within
//! one site, however small that is.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use hivemind_types::cluster_state::{ClusterState, Neighborhood};
use hivemind_types::ids::{NeighborhoodId, NodeId};
use hivemind_types::keys;
use hivemind_types::wire::event::{Event, LogEvent};
use hivemind_types::wire::member_info::MemberInfo;

use super::ReplicatedState;

/// The site that counts for the placement of a member. Older voters know no sites, and all voters
/// must decide alike.
pub(super) fn site_of<'a>(member: &'a MemberInfo, state: &ClusterState) -> Option<&'a str> {
    if !state.keeps_sites() {
        return None;
    }
    member.site()
}

/// The sizes and ids of the neighborhoods of each site, the smallest first. An empty neighborhood
/// has no site.
fn by_site(state: &ClusterState) -> BTreeMap<Option<&str>, Vec<(usize, NeighborhoodId)>> {
    let has_sites = state.keeps_sites();
    let mut sites: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (&id, neighborhood) in state.neighborhoods() {
        let site = if has_sites {
            state.site_of_neighborhood(neighborhood)
        } else {
            None
        };
        sites
            .entry(site)
            .or_default()
            .push((neighborhood.members.len(), id));
    }
    sites.values_mut().for_each(|sizes| sizes.sort_unstable());
    sites
}

fn unused_id(state: &ClusterState) -> Option<NeighborhoodId> {
    (0..)
        .map(NeighborhoodId)
        .find(|id| !state.neighborhoods().contains_key(id))
}

/// The neighborhood for the next member of a site: its smallest one, or else an empty one.
pub(super) fn next_in(site: Option<&str>, state: &ClusterState) -> Option<NeighborhoodId> {
    let sites = by_site(state);
    let empty = || sites.get(&None)?.first().filter(|(size, _)| *size == 0);
    sites
        .get(&site)
        .and_then(|sizes| sizes.first())
        .or_else(empty)
        .map(|(_, id)| *id)
}

/// Creates a neighborhood if a site has none. Splits its largest one in half if all are full.
pub(super) fn split_if_full(site: Option<&str>, state: &ClusterState) -> Option<Event> {
    let Some(next) = next_in(site, state) else {
        return Some(Event::Split {
            from: state.next_neighborhood(),
            into: unused_id(state)?,
            moved: Vec::new(),
        });
    };
    if state.neighborhoods()[&next].members.len() < usize::from(state.limits().max_members) {
        return None;
    }
    let (_, from) = by_site(state)
        .remove(&site)?
        .into_iter()
        .max_by_key(|(size, id)| (*size, Reverse(*id)))?;
    let fullest = &state.neighborhoods()[&from];
    let mut ranked: Vec<NodeId> = fullest.members.iter().copied().collect();
    ranked.sort_by_cached_key(|node| split_order(*node, from, fullest));
    let mut moved = ranked.split_off(ranked.len().div_ceil(2));
    moved.sort_unstable();
    Some(Event::Split {
        from,
        into: unused_id(state)?,
        moved,
    })
}

/// Gives a member a neighborhood of its own, unless it has one.
pub(super) fn separate(node: NodeId, state: &ClusterState) -> Option<Event> {
    let (from, _) = state
        .neighborhood_of(node)
        .filter(|(_, home)| home.members.len() > 1)?;
    Some(Event::Split {
        from,
        into: unused_id(state)?,
        moved: vec![node],
    })
}

/// Merges the smallest neighborhood of a site with the next one, if it is too small and the result
/// is not too large.
pub(super) fn merge_if_small(state: &ClusterState) -> Option<Event> {
    let limits = state.limits();
    by_site(state).values().find_map(|sizes| {
        let [(smallest, from), (next, into), ..] = sizes[..] else {
            return None;
        };
        (smallest < usize::from(limits.min_members) && smallest + next <= limits.merged())
            .then(|| merge(from, into, state))
    })
}

pub(super) fn merge(from: NeighborhoodId, into: NeighborhoodId, state: &ClusterState) -> Event {
    let all = state.neighborhoods()[&from]
        .members
        .clone()
        .union(state.neighborhoods()[&into].members.clone());
    let members = all
        .iter()
        .filter_map(|node| state.member(*node))
        .map(|member| member.as_ref().clone());
    Event::Merged {
        from,
        into,
        members: members.collect(),
    }
}

/// A pseudorandom order for a split, so that members that joined together do not all stay together.
fn split_order(node: NodeId, number: NeighborhoodId, neighborhood: &Neighborhood) -> [u8; 32] {
    keys::hash(&[
        b"hivemind split 1\0",
        &node.as_u64().to_be_bytes(),
        &number.0.to_be_bytes(),
        &neighborhood.created.0.to_be_bytes(),
    ])
    .0
}

/// A member that changes its site learns of at most this many subscribers there, so that the event
/// stays small enough.
const MAX_INTRODUCED: usize = 256;

impl ReplicatedState {
    /// Returns a neighborhood that can take a member. Adds the event that creates it to `logged`,
    /// if there is none.
    pub(super) fn assign_neighborhood(
        &mut self,
        member: &MemberInfo,
        logged: &mut Vec<LogEvent>,
    ) -> NeighborhoodId {
        let site = site_of(member, &self.cluster_state);
        if let Some(split) = split_if_full(site, &self.cluster_state) {
            logged.push(self.append_event(&split));
        }
        next_in(site, &self.cluster_state).expect("the site has a neighborhood now")
    }

    pub(super) fn changes_site(&self, updated: &MemberInfo) -> bool {
        self.cluster_state.keeps_sites()
            && self.cluster_state.site_of(updated.node) != updated.site()
    }

    /// Updates a member that changes its site. It keeps its id, and so its votes and sessions. It
    /// is alone in between, so that no neighborhood ever has two sites.
    pub(super) fn move_to_site(
        &mut self,
        member: MemberInfo,
        mut listed: Vec<MemberInfo>,
    ) -> Vec<LogEvent> {
        let node = member.node;
        let mut logged = Vec::new();
        let into = self.assign_neighborhood(&member, &mut logged);
        if let Some(split) = separate(node, &self.cluster_state) {
            logged.push(self.append_event(&split));
        }
        let subscribers = self
            .cluster_state
            .subscribers_in(member.site())
            .take(MAX_INTRODUCED);
        listed.extend(subscribers.map(|subscriber| MemberInfo::clone(subscriber)));
        logged.push(self.append_event(&Event::MemberUpdated { member, listed }));
        let (from, _) = self
            .cluster_state
            .neighborhood_of(node)
            .expect("each member has a neighborhood");
        if from != into {
            logged.push(self.append_event(&merge(from, into, &self.cluster_state)));
        }
        if let Some(merge) = merge_if_small(&self.cluster_state) {
            logged.push(self.append_event(&merge));
        }
        logged
    }
}
