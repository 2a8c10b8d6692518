//! All that the import reads from a running Consul.

use std::collections::BTreeMap;

use data_encoding::BASE64;
use http::StatusCode;
use serde::{Deserialize, Deserializer};

use super::acl::Acl;
use super::catalog::{self, Check, Instance, Node, or_default};
use super::connection::Consul;
use super::policy::Access;
use crate::error::CliError;

/// One datacenter, as one of its agents sees it.
pub(crate) struct Site {
    pub(crate) agent: Agent,
    pub(crate) acl: Acl,
    pub(crate) keys: BTreeMap<String, Key>,
    pub(crate) sessions: Vec<Session>,
    pub(crate) nodes: Vec<Node>,
    /// What the agent has by their ids: from its files, and from its API.
    pub(crate) own_instances: BTreeMap<String, Instance>,
    pub(crate) own_checks: BTreeMap<String, Check>,
}

/// The settings that the agent uses.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(crate) struct Agent {
    pub(crate) datacenter: String,
    pub(crate) node_name: String,
    #[serde(deserialize_with = "or_default")]
    pub(crate) node_meta: BTreeMap<String, String>,
    #[serde(rename = "HTTPAddrs", deserialize_with = "or_default")]
    pub(crate) http_addresses: Vec<String>,
    #[serde(rename = "HTTPSAddrs", deserialize_with = "or_default")]
    pub(crate) https_addresses: Vec<String>,
    #[serde(rename = "DNSAddrs", deserialize_with = "or_default")]
    pub(crate) dns_addresses: Vec<String>,
    #[serde(rename = "DNSDomain")]
    dns_domain: String,
    #[serde(rename = "DNSAltDomain")]
    dns_alt_domain: String,
    #[serde(rename = "ACLEnableKeyListPolicy")]
    pub(crate) has_list_policy: bool,
    #[serde(rename = "ACLsEnabled")]
    has_acls: bool,
    #[serde(rename = "ACLDefaultPolicy")]
    default_policy: String,
    /// Newer versions have the default policy in this object.
    #[serde(rename = "ACLResolverSettings")]
    resolver: Option<Box<Agent>>,
    /// The services in its files.
    #[serde(deserialize_with = "or_default")]
    services: Vec<FileDefinition>,
    /// The checks in its files that are outside of a service's block.
    #[serde(deserialize_with = "or_default")]
    checks: Vec<FileDefinition>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct FileDefinition {
    #[serde(rename = "ID")]
    id: String,
    name: String,
}

impl FileDefinition {
    fn has_id(&self, id: &str) -> bool {
        self.id == id || (self.id.is_empty() && self.name == id)
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Description {
    debug_config: Option<Agent>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Member {
    #[serde(default, deserialize_with = "or_default")]
    tags: BTreeMap<String, String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct Key {
    #[serde(rename = "Key")]
    name: String,
    #[serde(deserialize_with = "from_base64")]
    pub(crate) value: Vec<u8>,
    pub(crate) flags: u64,
    /// The session that holds it.
    pub(crate) session: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(crate) struct Session {
    #[serde(rename = "ID")]
    pub(crate) id: String,
    pub(crate) name: String,
    pub(crate) node: String,
    /// What its end does to its keys: `release` or `delete`.
    pub(crate) behavior: String,
}

fn from_base64<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
    let text: String = or_default(deserializer)?;
    BASE64.decode(text.as_bytes()).map_err(serde::de::Error::custom)
}

impl Agent {
    /// Its domains with and without the datacenter, and without their last dots.
    pub(crate) fn zones(&self) -> Vec<String> {
        let domains = [&self.dns_domain, &self.dns_alt_domain].map(|name| name.trim_matches('.').to_lowercase());
        let domains = domains.into_iter().filter(|domain| !domain.is_empty());
        domains.flat_map(|domain| [domain.clone(), format!("{}.{domain}", self.datacenter)]).collect()
    }

    /// Whether one of its files defines the instance with this id.
    pub(crate) fn has_in_files(&self, id: &str) -> bool {
        self.services.iter().any(|service| service.has_id(id))
    }

    /// The same for a check.
    pub(crate) fn has_check_in_files(&self, id: &str) -> bool {
        self.checks.iter().any(|check| check.has_id(id))
    }
}

impl Site {
    pub(crate) async fn read(consul: &Consul) -> Result<Self, CliError> {
        let description: Description = consul.get("agent/self").await?;
        // After the move, hivemind itself answers at the address of the agent.
        let Some(agent) = description.debug_config.filter(|agent| !agent.datacenter.is_empty()) else {
            return Err(CliError::Refused(format!(
                "there is no {consul}: another program answers there, maybe hivemind; pass --consul-address; nothing was changed"
            )));
        };
        Ok(Site {
            acl: read_acl(consul, &agent).await?,
            agent,
            keys: read_keys(consul).await?,
            sessions: consul.get::<Option<_>>("session/list").await?.unwrap_or_default(),
            nodes: catalog::read(consul).await?,
            own_instances: consul.get("agent/services").await?,
            own_checks: consul.get("agent/checks").await?,
        })
    }

    /// Each instance of the catalog with its node.
    pub(crate) fn instances(&self) -> impl Iterator<Item = (&Node, &Instance)> {
        self.nodes.iter().flat_map(|node| node.instances.iter().map(move |instance| (node, instance)))
    }
}

async fn read_acl(consul: &Consul, agent: &Agent) -> Result<Acl, CliError> {
    if agent.has_acls {
        let allows = agent.resolver.as_deref().unwrap_or(agent).default_policy == "allow";
        return Acl::read(consul, &agent.datacenter, if allows { Access::Write } else { Access::Deny }).await;
    }
    let members: Vec<Member> = consul.get("agent/members").await?;
    if members.iter().any(|member| member.tags.get("acls").is_some_and(|mode| mode != "0")) {
        return Err(CliError::Refused(format!(
            "{consul} has no ACLs, but other agents have, so a copy could be incomplete; set acl.enabled on this agent; nothing was changed"
        )));
    }
    Ok(Acl::disabled())
}

async fn read_keys(consul: &Consul) -> Result<BTreeMap<String, Key>, CliError> {
    let path = "kv/?recurse&consistent";
    let answer = consul.send(path).await?;
    if answer.status == StatusCode::NOT_FOUND && answer.body.is_empty() {
        return Ok(BTreeMap::new());
    }
    let keys: Vec<Key> = consul.parse(path, &answer)?;
    Ok(keys.into_iter().map(|key| (key.name.clone(), key)).collect())
}
