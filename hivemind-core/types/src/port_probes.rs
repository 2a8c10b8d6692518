//! What a node has found at the ports of hosts whose daemons it does not hear. Its driver tries
//! them, and roles read the results in the view.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;

use crate::ids::NodeName;

/// All results of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PortProbes {
    /// Whether the node has not yet tried the hosts that were silent at its start. These may have
    /// been dead for weeks.
    pub is_starting: bool,
    /// The services that any host has an HTTP route for.
    pub routed_services: Arc<BTreeSet<String>>,
    /// The results by the name of the host, which stays the same if the host returns with a new id.
    pub hosts: BTreeMap<NodeName, HostProbes>,
}

/// The results for one host.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HostProbes {
    /// Whether its daemon announced a restart a few seconds ago.
    pub has_just_stopped: bool,
    /// Whether it counts as up, and is probed only because a voter suspects it.
    pub is_suspect: bool,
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
