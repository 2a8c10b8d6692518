//! What a node knows about the members beyond the replicated state.

use std::sync::Arc;

use imbl::{OrdMap, OrdSet};

use crate::ids::NodeId;
use crate::port_probes::PortProbes;
use crate::wire::host_config::SignedConfig;
use crate::wire::site::SiteName;

/// What only one node knows. It is neither encoded nor compared with the state. The methods of the
/// view describe the fields.
#[derive(Clone, Debug, Default)]
pub(crate) struct LocalKnowledge {
    pub(crate) last_configs: OrdMap<NodeId, Arc<SignedConfig>>,
    pub(crate) suspects: OrdSet<NodeId>,
    pub(crate) port_probes: Option<Arc<PortProbes>>,
    pub(crate) nearest_sites: Arc<[Option<SiteName>]>,
    pub(crate) home_voters: OrdMap<NodeId, NodeId>,
    pub(crate) overdue_restarts: OrdSet<NodeId>,
    pub(crate) revived: OrdSet<NodeId>,
}

impl PartialEq for LocalKnowledge {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for LocalKnowledge {}
