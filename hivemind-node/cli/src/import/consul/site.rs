//! All that the import reads from a running Consul.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use data_encoding::BASE64;
use http::StatusCode;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer};

use super::acl::Acl;
use super::agent_files::{AgentFiles, invalid};
use super::catalog::{self, Check, Instance, Node, or_default};
use super::connection::Consul;
use super::fields::Fields;
use super::policy::Access;
use crate::error::CliError;

/// How much of Consul the import has read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Extent {
    Datacenter,
    /// No keys, tokens, sessions and other nodes.
    Agent,
    /// The same, but the agent hides something from the token. Its files tell the rest.
    Files,
}

/// One datacenter, as one of its agents sees it.
pub(crate) struct Site {
    pub(crate) extent: Extent,
    pub(crate) other_datacenters: Vec<String>,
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
    #[serde(default)]
    pub(crate) modify_index: u64,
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
    BASE64
        .decode(text.as_bytes())
        .map_err(serde::de::Error::custom)
}

/// One server of an agent, as its files describe it.
struct Listener {
    name: &'static str,
    /// Separated by spaces. `None`: those in `client_addr`.
    addresses: Option<String>,
    /// It is off unless this is positive.
    port: f64,
}

impl Listener {
    /// In the form in which a running agent lists them.
    fn urls(&self, default: &str) -> Vec<String> {
        let written = self.addresses.as_deref().unwrap_or(default);
        // Only the agent can evaluate a template.
        let addresses = if written.contains("{{") {
            vec![written]
        } else {
            written.split_whitespace().collect()
        };
        let url = |address: &str| match address.trim_matches(['[', ']']).parse() {
            Ok(ip) => format!("tcp://{}", SocketAddr::new(ip, self.port as u16)),
            Err(_) => address.to_owned(),
        };
        if self.port > 0.0 {
            addresses.into_iter().map(url).collect()
        } else {
            Vec::new()
        }
    }
}

impl Agent {
    /// The settings of an agent that refuses to tell them, and thus has ACLs. The options of its
    /// command line are missing.
    fn from_files(files: &AgentFiles, datacenter: String) -> Result<Self, CliError> {
        let mut agent = Agent {
            datacenter,
            node_name: hivemind_base::net::host_name(),
            dns_domain: "consul".to_owned(),
            has_acls: true,
            ..Agent::default()
        };
        let mut client_address = "127.0.0.1".to_owned();
        let mut listeners =
            [("http", 8500.0), ("https", -1.0), ("dns", 8600.0)].map(|(name, port)| Listener {
                name,
                addresses: None,
                port,
            });
        for definition in &files.settings {
            let added = agent.add_file(
                definition.fields.clone(),
                &mut client_address,
                &mut listeners,
            );
            added.map_err(|reason| invalid(&definition.file, &reason))?;
        }
        let [http_addresses, https_addresses, dns_addresses] =
            listeners.map(|listener| listener.urls(&client_address));
        Ok(Agent {
            http_addresses,
            https_addresses,
            dns_addresses,
            ..agent
        })
    }

    fn add_file(
        &mut self,
        mut fields: Fields,
        client_address: &mut String,
        listeners: &mut [Listener],
    ) -> Result<(), String> {
        let texts = [
            ("datacenter", &mut self.datacenter),
            ("node_name", &mut self.node_name),
            ("domain", &mut self.dns_domain),
            ("alt_domain", &mut self.dns_alt_domain),
            ("client_addr", client_address),
        ];
        for (name, setting) in texts {
            if let Some(text) = fields.text(name)? {
                *setting = text;
            }
        }
        self.datacenter.make_ascii_lowercase();
        self.node_meta
            .extend(fields.map::<String>("node_meta", "a text")?);
        let mut addresses = fields.block("addresses")?;
        let mut ports = fields.block("ports")?;
        for listener in listeners {
            listener.addresses = addresses.text(listener.name)?.or(listener.addresses.take());
            listener.port = ports
                .typed::<Option<f64>>(listener.name, "a number")?
                .unwrap_or(listener.port);
        }
        Ok(())
    }

    fn default_access(&self) -> Access {
        if self.resolver.as_deref().unwrap_or(self).default_policy == "allow" {
            Access::Write
        } else {
            Access::Deny
        }
    }

    /// Its domains with and without the datacenter, and without their last dots.
    pub(crate) fn zones(&self) -> Vec<String> {
        let domains = [&self.dns_domain, &self.dns_alt_domain]
            .map(|name| name.trim_matches('.').to_lowercase());
        let domains = domains.into_iter().filter(|domain| !domain.is_empty());
        domains
            .flat_map(|domain| [domain.clone(), format!("{}.{domain}", self.datacenter)])
            .collect()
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
    /// Reads everything, which needs a management token.
    pub(crate) async fn read(consul: &Consul) -> Result<Self, CliError> {
        let agent = agent_in(consul.get("agent/self").await?, consul)?;
        Ok(Site {
            extent: Extent::Datacenter,
            acl: read_acl(consul, &agent).await?,
            other_datacenters: read_datacenters(consul)
                .await?
                .into_iter()
                .filter(|name| *name != agent.datacenter)
                .collect(),
            agent,
            keys: read_keys(consul).await?,
            sessions: read_sessions(consul).await?,
            nodes: catalog::read(consul).await?,
            own_instances: consul.get("agent/services").await?,
            own_checks: consul.get("agent/checks").await?,
        })
    }

    /// Reads only what the agent has itself, as far as the token allows.
    pub(crate) async fn read_agent(consul: &Consul, files: &AgentFiles) -> Result<Self, CliError> {
        let description: Option<Description> = if_allowed(consul, "agent/self").await?;
        let instances: Option<BTreeMap<String, Instance>> =
            if_allowed(consul, "agent/services").await?;
        let checks: Option<BTreeMap<String, Check>> = if_allowed(consul, "agent/checks").await?;
        let extent = if description.is_some() && instances.is_some() && checks.is_some() {
            Extent::Agent
        } else {
            Extent::Files
        };
        let datacenters = read_datacenters(consul).await?;
        let agent = match description {
            Some(description) => agent_in(description, consul)?,
            // The list begins with the nearest one.
            None => Agent::from_files(
                files,
                datacenters.first().map_or("dc1", String::as_str).to_owned(),
            )?,
        };
        let own_instances = instances.unwrap_or_default();
        let own_checks = checks.unwrap_or_default();
        let node = Node::of_agent(
            agent.node_name.clone(),
            own_instances.values().cloned().collect(),
            own_checks.values().cloned().collect(),
        );
        Ok(Site {
            extent,
            acl: if agent.has_acls {
                Acl::read_public(consul, agent.default_access()).await?
            } else {
                Acl::disabled()
            },
            other_datacenters: datacenters
                .into_iter()
                .filter(|name| *name != agent.datacenter)
                .collect(),
            agent,
            keys: BTreeMap::new(),
            sessions: Vec::new(),
            nodes: vec![node],
            own_instances,
            own_checks,
        })
    }

    pub(crate) fn is_federated(&self) -> bool {
        !self.other_datacenters.is_empty()
    }

    /// Whether the agent may have an instance. Its list has only the services that the token can
    /// read.
    pub(crate) fn may_have(&self, id: &str) -> bool {
        let may_be_hidden = match self.extent {
            Extent::Datacenter => false,
            Extent::Agent => self.acl.is_enabled && self.agent.has_in_files(id),
            Extent::Files => true,
        };
        may_be_hidden || self.own_instances.contains_key(id)
    }

    /// Each instance of the catalog with its node.
    pub(crate) fn instances(&self) -> impl Iterator<Item = (&Node, &Instance)> {
        self.nodes
            .iter()
            .flat_map(|node| node.instances.iter().map(move |instance| (node, instance)))
    }
}

fn agent_in(description: Description, consul: &Consul) -> Result<Agent, CliError> {
    // After the move, hivemind itself listens at the address of the agent.
    description
        .debug_config
        .filter(|agent| !agent.datacenter.is_empty())
        .ok_or_else(|| {
            CliError::Refused(format!(
                "there is no {consul}: another program answers there, maybe hivemind; pass --consul-address; nothing was changed"
            ))
        })
}

/// `None` if Consul refuses the token, or says that it hides a part.
async fn if_allowed<T: DeserializeOwned>(
    consul: &Consul,
    path: &str,
) -> Result<Option<T>, CliError> {
    match consul.get(path).await {
        Err(CliError::Refused(_)) => Ok(None),
        result => result.map(Some),
    }
}

/// The list needs no token, but the setting `block_endpoints` can close it.
async fn read_datacenters(consul: &Consul) -> Result<Vec<String>, CliError> {
    let path = "catalog/datacenters";
    let answer = consul.send(path).await?;
    if answer.status.is_client_error() {
        Ok(Vec::new())
    } else {
        consul.parse(path, &answer)
    }
}

pub(crate) async fn read_sessions(consul: &Consul) -> Result<Vec<Session>, CliError> {
    Ok(consul
        .get::<Option<_>>("session/list")
        .await?
        .unwrap_or_default())
}

async fn read_acl(consul: &Consul, agent: &Agent) -> Result<Acl, CliError> {
    if agent.has_acls {
        return Acl::read(consul, &agent.datacenter, agent.default_access()).await;
    }
    require_no_acls(consul).await?;
    Ok(Acl::disabled())
}

/// Fails if Consul could hide a key or a lock of a datacenter from the token of the connection.
pub(crate) async fn check_token(
    consul: &Consul,
    agent: &Agent,
    datacenter: &str,
) -> Result<(), CliError> {
    if agent.has_acls {
        Acl::check_token(consul, datacenter, agent.default_access()).await
    } else {
        require_no_acls(consul).await
    }
}

async fn require_no_acls(consul: &Consul) -> Result<(), CliError> {
    let members: Vec<Member> = consul.get("agent/members").await?;
    if members
        .iter()
        .any(|member| member.tags.get("acls").is_some_and(|mode| mode != "0"))
    {
        return Err(CliError::Refused(format!(
            "{consul} has no ACLs, but other agents have, so a copy could be incomplete; set acl.enabled on this agent; nothing was changed"
        )));
    }
    Ok(())
}

pub(crate) async fn read_keys(consul: &Consul) -> Result<BTreeMap<String, Key>, CliError> {
    let path = "kv/?recurse&consistent";
    let answer = consul.send(path).await?;
    if answer.status == StatusCode::NOT_FOUND && answer.body.is_empty() {
        return Ok(BTreeMap::new());
    }
    let keys: Vec<Key> = consul.parse(path, &answer)?;
    Ok(keys
        .into_iter()
        .map(|key| (key.name.clone(), key))
        .collect())
}
