//! The record that a route protects requests. It outlives the hosts that publish the route.
//!
//! Proxies write these records, keep them on disk, and give copies to other hosts of the server name,
//! which publish them in their [history](crate::RouteHistory). So a new proxy learns them
//! too. Of two records with one [key](Guard::key), the [newer](Guard::is_newer_than) one wins
//! everywhere.

use std::borrow::Cow;
use std::collections::BTreeMap;

use hivemind_types::ids::{NodeId, NodeName, Seq};
use serde::{Deserialize, Serialize};

use crate::HttpRoute;
use crate::route_content::RouteExtension;

/// An include at a path, or the certificate of a server name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Guard {
    /// The server name.
    pub server_name: String,
    /// The path of an include, as it is written in a URL. `None` for a certificate.
    pub path: Option<String>,
    /// The name of the include or the certificate.
    pub name: String,
    /// The service of the route.
    pub service: Option<String>,
    /// One config that has the route. If a later config of that host lacks it, that is an edit.
    pub seen_in: ConfigVersion,
    /// Rises with each new record for the same key.
    pub version: u64,
    /// Whether an edit or an operator has ended the protection.
    pub is_released: bool,
}

/// Identifies one config of a host. Later configs of the same host sort last.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ConfigVersion {
    /// The name of the host.
    pub host: NodeName,
    /// The position of its first join. Another machine with the same name has another one.
    pub joined: u64,
    /// Its id when it published the config.
    pub node: NodeId,
    /// The number of the config.
    pub seq: Seq,
}

impl Guard {
    /// The path without escapes. `None` for a certificate.
    pub fn decoded_path(&self) -> Option<Cow<'_, str>> {
        crate::limits::decoded_path(self.path.as_ref()?)
    }

    /// What it protects: `example.org/admin/`, or `example.org` for a certificate.
    pub fn key(&self) -> String {
        let path = self.decoded_path().unwrap_or_default();
        format!("{}{path}", self.server_name)
    }

    /// Whether it replaces another record with the same key.
    pub fn is_newer_than(&self, other: &Guard) -> bool {
        // Two proxies may have chosen the same version.
        (self.version, self.is_released, self) > (other.version, other.is_released, other)
    }

    /// Whether its texts can become part of the configuration of a proxy.
    pub fn is_valid(&self) -> bool {
        let route = HttpRoute {
            names: vec![self.server_name.clone()],
            path: self.path.clone().unwrap_or_else(|| "/".to_owned()),
            service: RouteExtension::PLACEHOLDER_SERVICE.to_owned(),
            // Includes have the same rule for their names.
            certificate: Some(self.name.clone()),
            headers: BTreeMap::new(),
        };
        route.check_limits().is_ok()
    }
}
