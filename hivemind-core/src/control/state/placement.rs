//! Appends the events that put a member into a neighborhood of its site.

use super::{ReplicatedState, neighborhoods};
use crate::ids::NeighborhoodId;
use crate::wire::event::{Event, LogEvent};
use crate::wire::feature::SITES;
use crate::wire::member_info::MemberInfo;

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
        let site = neighborhoods::site_of(member, &self.cluster_state);
        if let Some(split) = neighborhoods::split_if_full(site, &self.cluster_state) {
            logged.push(self.append_event(&split));
        }
        neighborhoods::next_in(site, &self.cluster_state).expect("the site has a neighborhood now")
    }

    pub(super) fn changes_site(&self, updated: &MemberInfo) -> bool {
        self.cluster_state.has_feature(SITES)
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
        if let Some(split) = neighborhoods::separate(node, &self.cluster_state) {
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
            logged.push(self.append_event(&neighborhoods::merge(from, into, &self.cluster_state)));
        }
        if let Some(merge) = neighborhoods::merge_if_small(&self.cluster_state) {
            logged.push(self.append_event(&merge));
        }
        logged
    }
}
