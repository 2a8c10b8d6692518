//! Reads the nodes of Consul, with their services and checks.

use std::collections::BTreeMap;

use hivemind_client::internal::percent_encoded;
use hivemind_sections::HealthStatus;
use serde::{Deserialize, Deserializer};

use super::connection::Consul;
use crate::error::CliError;

/// The check that only a node with an agent has.
const AGENT_CHECK: &str = "serfHealth";

/// Go writes an empty list or map as `null`.
pub(super) fn or_default<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(
    deserializer: D,
) -> Result<T, D::Error> {
    Option::deserialize(deserializer).map(Option::unwrap_or_default)
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(crate) struct Node {
    #[serde(rename = "ID")]
    pub(crate) id: String,
    #[serde(rename = "Node")]
    pub(crate) name: String,
    pub(crate) address: String,
    #[serde(deserialize_with = "or_default")]
    pub(crate) tagged_addresses: BTreeMap<String, String>,
    #[serde(deserialize_with = "or_default")]
    pub(crate) meta: BTreeMap<String, String>,
    #[serde(skip)]
    pub(crate) instances: Vec<Instance>,
    /// Its datacenter, if hivemind keeps several apart.
    #[serde(skip)]
    pub(crate) datacenter: String,
    /// Those of the node and of its instances.
    #[serde(skip)]
    pub(crate) checks: Vec<Check>,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(crate) struct Instance {
    #[serde(rename = "ID")]
    pub(crate) id: String,
    #[serde(rename = "Service")]
    pub(crate) name: String,
    /// Empty unless it is a part of the service mesh.
    pub(crate) kind: String,
    pub(crate) address: String,
    pub(crate) port: u16,
    #[serde(deserialize_with = "or_default")]
    pub(crate) tags: Vec<String>,
    #[serde(deserialize_with = "or_default")]
    pub(crate) meta: BTreeMap<String, String>,
    #[serde(deserialize_with = "or_default")]
    pub(crate) weights: Weights,
    #[serde(deserialize_with = "or_default")]
    pub(crate) tagged_addresses: BTreeMap<String, TaggedAddress>,
    pub(crate) enable_tag_override: bool,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(crate) struct Weights {
    pub(crate) passing: u16,
    pub(crate) warning: u16,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(crate) struct TaggedAddress {
    pub(crate) address: String,
    pub(crate) port: u16,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(crate) struct Check {
    node: String,
    #[serde(rename = "CheckID")]
    pub(crate) id: String,
    pub(crate) name: String,
    pub(crate) notes: String,
    pub(crate) output: String,
    status: String,
    #[serde(rename = "Type")]
    kind: String,
    /// Empty if it counts for the whole node.
    #[serde(rename = "ServiceID")]
    pub(crate) instance: String,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct NodeServices {
    #[serde(deserialize_with = "or_default")]
    services: BTreeMap<String, Instance>,
}

/// All nodes of the datacenter.
pub(super) async fn read(consul: &Consul) -> Result<Vec<Node>, CliError> {
    let mut nodes: Vec<Node> = consul.get("catalog/nodes").await?;
    for node in &mut nodes {
        let found: Option<NodeServices> = consul
            .get(&format!("catalog/node/{}", percent_encoded(&node.name)))
            .await?;
        node.instances = found.unwrap_or_default().services.into_values().collect();
    }
    // The checks come last, so that no instance seems to have none.
    let mut checks: BTreeMap<String, Vec<Check>> = BTreeMap::new();
    for check in consul.get::<Vec<Check>>("health/state/any").await? {
        checks.entry(check.node.clone()).or_default().push(check);
    }
    for node in &mut nodes {
        node.checks = checks.remove(&node.name).unwrap_or_default();
    }
    Ok(nodes)
}

impl Node {
    /// The node of an agent, from what that agent has itself.
    pub(super) fn of_agent(name: String, instances: Vec<Instance>, mut checks: Vec<Check>) -> Self {
        checks.push(Check {
            id: AGENT_CHECK.to_owned(),
            status: "passing".to_owned(),
            ..Check::default()
        });
        Node {
            name,
            instances,
            checks,
            ..Node::default()
        }
    }

    /// The checks that count for the instance with this id: its own, and those of the whole node.
    pub(crate) fn checks_for(&self, id: &str) -> impl Iterator<Item = &Check> {
        self.checks
            .iter()
            .filter(move |check| check.instance.is_empty() || check.instance == id)
    }

    /// Whether an application reports the result of a check that counts for an instance.
    pub(crate) fn has_ttl_check(&self, instance: &Instance) -> bool {
        self.checks_for(&instance.id)
            .any(|check| check.kind == "ttl")
    }

    pub(crate) fn has_agent(&self) -> bool {
        self.checks.iter().any(|check| check.id == AGENT_CHECK)
    }

    /// The worst status of the checks that count for an instance.
    pub(crate) fn status_of(&self, instance: &Instance) -> HealthStatus {
        self.checks_for(&instance.id)
            .map(Check::status)
            .max_by_key(|status| *status as u8)
            .unwrap_or(HealthStatus::Passing)
    }
}

impl Instance {
    /// Nomad compares its services with those of the agent all the time, and registers the missing
    /// ones.
    pub(crate) fn is_of_nomad(&self) -> bool {
        self.id.starts_with("_nomad-")
    }

    /// Whether it stands for a server of Consul.
    pub(crate) fn is_server(&self) -> bool {
        self.id == "consul" && self.name == "consul"
    }
}

impl Check {
    pub(crate) fn status(&self) -> HealthStatus {
        match self.status.as_str() {
            "passing" => HealthStatus::Passing,
            "warning" => HealthStatus::Warning,
            _ => HealthStatus::Failing,
        }
    }
}
