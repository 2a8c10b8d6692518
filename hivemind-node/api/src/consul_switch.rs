//! The switch from Consul: the decision of the operator, and what each host says about its ports.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_types::wire::site::HostDatacenter;
use serde::{Deserialize, Serialize};

/// A short read below `/v1/` of Consul. Its index rises with each change of a key or a lock. It needs neither a token nor a leader.
pub const CONSUL_INDEX_PATH: &str = "kv/?keys&separator=/&stale";

/// Which sites have switched. It is one key of the region `global`, so one write decides for all hosts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConsulSwitch {
    /// The hosts without a site have the empty name.
    sites: BTreeSet<String>,
    /// What a rollback compares with, by `DATACENTER/REGION`.
    pub keys: BTreeMap<String, KeysAtSwitch>,
}

impl ConsulSwitch {
    /// The table that has the decision. Only administrators can change it.
    pub const TABLE: &str = hivemind_records::CONSUL_SWITCH_TABLE;
    /// Its key in that table.
    pub const KEY: &str = "sites";

    /// Whether the hosts of a site serve the ports.
    pub fn includes(&self, site: Option<&str>) -> bool {
        self.sites.contains(site.unwrap_or_default())
    }

    /// Whether the keys of this datacenter have moved, and any site serves the ports.
    pub fn has_moved(&self, datacenter: &HostDatacenter) -> bool {
        !self.sites.is_empty()
            && self
                .keys
                .contains_key(&format!("{}/{}", datacenter.name, datacenter.region))
    }

    /// Switches a site, or returns it to standby.
    pub fn set(&mut self, site: Option<&str>, is_switched: bool) {
        let site = site.unwrap_or_default();
        if is_switched {
            self.sites.insert(site.to_owned());
        } else {
            self.sites.remove(site);
        }
    }
}

/// The keys of a datacenter when it switched.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeysAtSwitch {
    /// Consul may lack each key here with a later revision.
    pub revision: u64,
    /// The number of keys here.
    pub count: usize,
    /// No key in Consul had a later index.
    pub consul_index: Option<u64>,
}

/// The hosts with the role `consul_api`, up or down.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ConsulHosts {
    /// Sorted by name. The list does not ask them, so their ports are `unknown`.
    pub hosts: Vec<ConsulHost>,
}

/// A host with the role `consul_api`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ConsulHost {
    /// The name of the member.
    pub name: String,
    /// Its site, if it has one.
    pub site: Option<String>,
    /// Its setting `roles.consul_api.datacenter`. Empty if it is unknown.
    pub datacenter: String,
    /// Its setting `roles.consul_api.region`. Empty if it is unknown.
    pub region: String,
    /// The program that has the ports of Consul on it.
    pub ports: PortOwner,
    /// Its setting `roles.consul_api.standby`. False if it has not answered.
    pub standby: bool,
    /// The highest index of Consul's keys that its agent has told it, also if that has just stopped.
    pub consul_index: Option<u64>,
    /// Why it has not answered, or does not follow the switch.
    pub problem: Option<String>,
}

impl ConsulHost {
    /// The same host in this datacenter, unless it has one already.
    #[must_use]
    pub fn or_in(self, datacenter: Option<&HostDatacenter>) -> Self {
        match datacenter {
            Some(named) if self.datacenter.is_empty() => ConsulHost {
                datacenter: named.name.to_string(),
                region: named.region.to_string(),
                ..self
            },
            Some(_) | None => self,
        }
    }
}

/// The program that has the ports of Consul on a host.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum PortOwner {
    /// The host was not asked, has not answered, or cannot read whether its site has switched.
    #[default]
    Unknown,
    /// Another program has at least one of them.
    Agent,
    /// No other program has one, and hivemind does not have all.
    Free,
    /// Hivemind has all.
    Hivemind,
}
