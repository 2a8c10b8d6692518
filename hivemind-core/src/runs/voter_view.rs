//! What a voter knows about the targets of runs.

use imbl::OrdSet;

use super::departures::VacatedNames;
use crate::cluster_state::ClusterState;
use crate::ids::{NodeId, NodeName};
use crate::regions::{RUNS_STREAM, Run, RunTable};
use crate::view::View;
use crate::wire::access::Right;
use crate::wire::region::RegionName;

/// What a voter knows.
#[derive(Clone, Copy)]
pub(crate) struct VoterView<'a> {
    pub(crate) runs: &'a RunTable,
    /// The complete state.
    pub(crate) cluster_state: &'a ClusterState,
    pub(crate) unreachable: &'a OrdSet<NodeId>,
    /// Has the home voters of ships.
    pub(crate) node_view: &'a View,
    /// The leader of the region.
    pub(crate) leader: NodeId,
    /// `None` on a learner that waits for the state of the control plane.
    pub(crate) vacated: Option<VacatedNames<'a>>,
}

impl VoterView<'_> {
    /// The id of a host, if it is a member that has neither stopped nor failed.
    pub(super) fn running_member(&self, host: &NodeName) -> Option<NodeId> {
        self.cluster_state
            .member_by_name(host)
            .map(|member| member.node)
            .filter(|node| self.is_running(*node))
    }

    /// Whether a host is a member that responds.
    pub(super) fn reaches(&self, host: &NodeName) -> bool {
        self.running_member(host)
            .is_some_and(|node| self.is_reachable(node))
    }

    /// The site of a member, or of a host that is down.
    pub(super) fn site_of(&self, host: &NodeName) -> Option<&str> {
        match self.cluster_state.member_by_name(host) {
            Some(member) => member.site(),
            None => self.cluster_state.absent_hosts().get(host)?.member.site(),
        }
    }

    pub(super) fn is_vacated(&self, host: &NodeName) -> bool {
        self.vacated
            .is_some_and(|vacated| vacated.names.contains_key(host))
    }

    pub(super) fn last_departure(&self) -> Option<u64> {
        self.vacated?.names.values().max().copied()
    }

    /// Whether a member is so new that this voter may not know yet that its name was vacated.
    pub(super) fn is_too_new(&self, node: NodeId) -> bool {
        let known = self.vacated.map(|vacated| vacated.index);
        self.cluster_state
            .member(node)
            .is_some_and(|member| Some(member.first_joined) > known)
    }

    pub(super) fn is_running(&self, node: NodeId) -> bool {
        !self.cluster_state.restarting().contains_key(&node)
    }

    pub(super) fn is_reachable(&self, node: NodeId) -> bool {
        let is_offline =
            self.cluster_state.is_aboard(node) && self.node_view.home_voter_of(node).is_none();
        self.is_running(node) && !self.unreachable.contains(&node) && !is_offline
    }

    /// The voter that sends to a member, instead of the `usual` one. `None` for a ship without a
    /// link.
    pub(super) fn sender_to(&self, node: NodeId, usual: NodeId) -> Option<NodeId> {
        if self.cluster_state.is_aboard(node) {
            self.node_view.home_voter_of(node)
        } else {
            Some(usual)
        }
    }

    /// Whether the credential that sent a run may not do that any more.
    pub(super) fn is_revoked(&self, run: &Run) -> bool {
        let may_send = |id| {
            let credential = self.cluster_state.credentials().get(&id);
            credential.is_some_and(|credential| {
                self.cluster_state.allows(
                    &credential.grants,
                    Right::Write,
                    RegionName::GLOBAL,
                    RUNS_STREAM,
                )
            })
        };
        run.summary().credential.is_some_and(|id| !may_send(id))
    }
}
