//! What a node has found at the ports of hosts whose daemons it does not hear. Its driver tries them, and roles read the results in the view.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;

use crate::ids::{NodeId, NodeName};
use crate::view::View;

/// All results of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PortTrials {
    /// Whether the node has not yet tried the hosts that were silent at its start. These may have been dead for weeks.
    pub is_starting: bool,
    /// The services that any host has an HTTP route for.
    pub routed_services: Arc<BTreeSet<String>>,
    /// The results by the name of the host, which stays the same if the host returns with a new id.
    pub hosts: BTreeMap<NodeName, HostTrials>,
}

/// The results for one host.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HostTrials {
    /// Whether its daemon announced a restart a few seconds ago.
    pub has_just_stopped: bool,
    /// A port is missing for less than a second after the host has fallen silent.
    pub ports: BTreeMap<SocketAddr, PortState>,
}

/// The last result for a port.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PortState {
    /// It accepts connections.
    Open,
    /// It does not, or its address leads to another machine.
    Closed,
    /// The node could not try it in time.
    Unknown,
}

impl PortTrials {
    /// The results in a view. `None` if its node tries no ports.
    pub fn of(view: &View) -> Option<&Self> {
        view.cluster_state.local.port_trials.as_deref()
    }

    /// Replaces the results in a view.
    pub fn set(view: &mut View, trials: Option<Arc<Self>>) {
        view.cluster_state.local.port_trials = trials;
    }

    /// The hosts that restart, are unreachable, or are down. A host can occur several times.
    pub fn unheard_hosts(view: &View) -> impl Iterator<Item = NodeId> {
        let state = &view.cluster_state;
        let down = state.absent_by_id().keys().chain(view.last_configs().keys());
        view.unreachable.iter().chain(state.restarting().keys()).chain(down).copied()
    }

    /// The hosts for which these results may mean something else than the `former` ones. A host can occur several times.
    pub fn changed_hosts(&self, former: Option<&Self>, view: &View) -> Vec<NodeId> {
        if former.is_some_and(|former| std::ptr::eq(former, self)) {
            return Vec::new();
        }
        let names = self.hosts.keys().chain(former.into_iter().flat_map(|former| former.hosts.keys()));
        let changed = names.filter(|name| self.hosts.get(*name) != former.and_then(|former| former.hosts.get(*name)));
        let mut hosts: Vec<NodeId> = changed.filter_map(|name| view.cluster_state.host_by_name(name)).map(|host| host.node).collect();
        if former.is_none_or(|former| former.is_starting != self.is_starting || former.routed_services != self.routed_services) {
            hosts.extend(Self::unheard_hosts(view));
        }
        hosts
    }
}
