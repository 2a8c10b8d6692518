//! The sites of members and neighborhoods, and the members that are partitioned from the voters.

use std::sync::Arc;

use super::{CUT_OFF, ClusterState, Neighborhood, Scope};
use crate::ids::{NeighborhoodId, NodeId};
use crate::wire::member_info::MemberInfo;

impl ClusterState {
    /// Sets the members of the node's site that the voters have marked as failed, and that respond
    /// again.
    pub fn set_revived(&mut self, members: imbl::OrdSet<NodeId>) {
        self.local.revived = members;
    }

    /// The site of a member in scope, or of a host that is down.
    pub fn site_of(&self, node: NodeId) -> Option<&str> {
        self.host(node)?.site()
    }

    /// The site in which all members of a neighborhood are.
    pub fn site_of_neighborhood(&self, neighborhood: &Neighborhood) -> Option<&str> {
        self.site_of(*neighborhood.members.get_min()?)
    }

    /// The subscribers of a named site. Each member of that site has their details, so that it
    /// reaches them without the other sites.
    pub fn subscribers_in<'a>(
        &'a self,
        site: Option<&'a str>,
    ) -> impl Iterator<Item = &'a Arc<MemberInfo>> {
        let members = site.map(|_| self.members.values());
        members
            .into_iter()
            .flatten()
            .filter(move |member| member.is_subscriber() && member.site() == site)
    }

    /// Whether this slice has a member among its [`ClusterState::subscribers_in`].
    pub(super) fn is_local_subscriber(&self, member: &MemberInfo) -> bool {
        let Scope::Slice(owner) = self.scope else {
            return false;
        };
        member.is_subscriber()
            && member
                .site()
                .is_some_and(|site| self.site_of(owner) == Some(site))
    }

    /// Whether a member is in scope, and
    /// [on a ship](crate::wire::member_info::MemberInfo::is_aboard).
    pub fn is_aboard(&self, node: NodeId) -> bool {
        self.member(node).is_some_and(|member| member.is_aboard())
    }

    /// The neighborhoods without `own`, unless they are empty, partitioned, or on a ship.
    pub fn other_neighborhoods_ashore(
        &self,
        own: NodeId,
    ) -> impl Iterator<Item = (NeighborhoodId, &Neighborhood)> {
        let is_ashore = |node: &NodeId| {
            !self.is_aboard(*node) && !self.is_cut_off(*node) && !self.is_dormant(*node)
        };
        let all = self
            .neighborhoods
            .iter()
            .map(|(id, neighborhood)| (*id, neighborhood));
        all.filter(move |(_, neighborhood)| {
            !neighborhood.members.contains(&own) && neighborhood.members.iter().any(is_ashore)
        })
    }

    /// Whether the member `from` can open a connection to the member `to`. True if `to` is out of
    /// scope.
    pub fn can_connect(&self, from: NodeId, to: NodeId) -> bool {
        let Some(to) = self.member(to).filter(|to| to.is_behind_nat()) else {
            return true;
        };
        self.member(from)
            .is_some_and(|from| to.accepts_connections_from(from))
    }

    /// Whether the voters have lost contact with a member, but no host of its site has reported it
    /// as failed. In every scope.
    ///
    /// It may work in its site, so it keeps its id. For all other sites, it
    /// [has failed](ClusterState::has_failed).
    pub fn is_cut_off(&self, node: NodeId) -> bool {
        self.restarting.get(&node) == Some(&CUT_OFF)
    }

    /// Whether a member has a mark that does not count in its own site: it is only partitioned, or
    /// on a ship. There it may be repaired weeks before it can lift the mark. In a view, this also
    /// holds for a failed member of a partitioned site that responds again.
    pub fn may_run_in_its_site(&self, node: NodeId) -> bool {
        self.is_cut_off(node)
            || (self.has_failed(node)
                && (self.is_aboard(node) || self.local.revived.contains(&node)))
    }

    /// Whether a member has failed, and keeps its id only because it has a site. So it can return
    /// while that site is partitioned. Lists show it as a host that is down, and not as a member.
    /// False if it is out of scope.
    pub fn is_dormant(&self, node: NodeId) -> bool {
        if !self.has_failed(node) || self.may_run_in_its_site(node) || self.stays_when_down(node) {
            return false;
        }
        // Any other member with this mark has just lost its vote, and is about to be removed.
        self.has_rules_of_0_1_3() && self.site_of(node).is_some() && !self.is_lost_voter(node)
    }

    /// The number of members that are not known to be [dormant](Self::is_dormant).
    pub fn active_member_count(&self) -> usize {
        self.member_ids.len() - self.failed().filter(|node| self.is_dormant(*node)).count()
    }

    /// Like [`ClusterState::has_failed`], but false if the member
    /// [may run](Self::may_run_in_its_site) in the site of `observer`.
    pub fn has_failed_for(&self, node: NodeId, observer: NodeId) -> bool {
        let is_in_same_site = || {
            self.site_of(node)
                .is_some_and(|site| self.site_of(observer) == Some(site))
        };
        self.has_failed(node) && !(self.may_run_in_its_site(node) && is_in_same_site())
    }
}
