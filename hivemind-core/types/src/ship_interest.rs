//! What a ship uses of other sites. Only that must cross its link.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::ids::NodeId;
use crate::wire::host_config::{HostConfig, Section};
use crate::wire::member_info::MemberInfo;

/// What a host aboard wants to know of other sites. The default is all that it can use.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ShipInterest {
    /// The labels of the services. `None`: all.
    pub services: Option<BTreeSet<String>>,
    /// The hosts that count even if they publish none of these, for example because the registry
    /// has an instance for them.
    pub hosts: BTreeSet<NodeId>,
}

impl ShipInterest {
    /// Whether it names only some services.
    pub fn is_limited(&self) -> bool {
        self.services.is_some()
    }

    /// Whether it includes all of `other`.
    pub fn covers(&self, other: &ShipInterest) -> bool {
        let Some(own) = &self.services else {
            return true;
        };
        other
            .services
            .as_ref()
            .is_some_and(|theirs| own.is_superset(theirs))
            && self.hosts.is_superset(&other.hosts)
    }
}

/// Returns the part of a config from another site on which the answers aboard depend. `None`: the
/// ship has no use for the host.
///
/// The driver supplies this pure function, because the protocol cannot read sections.
pub type UsedPart = fn(&ShipInterest, &MemberInfo, &HostConfig) -> Option<Vec<Section>>;
