//! The agents at which their hosts cannot watch the keys, for example because they have only HTTPS.
//!
//! Only the agent of the command tells of a write through such an agent. So it must outlast them.

use std::collections::BTreeSet;

use hivemind_api::model::Status;
use hivemind_api::{ConsulHost, PortOwner};
use hivemind_client::internal::routes;
use hivemind_sections::catalog::names;
use serde_json::Value;

use super::sites::{Sites, some_names};
use crate::error::CliError;

pub(super) struct UnwatchedAgents {
    /// The host of the command's agent.
    own_host: String,
    /// The other hosts whose agents ran at their last responses.
    running: BTreeSet<String>,
}

impl UnwatchedAgents {
    pub(super) async fn new(sites: &Sites<'_>) -> Result<Self, CliError> {
        let description: Value = sites.consul.get("agent/self").await?;
        let settings = &description["DebugConfig"];
        let mut candidates =
            names::hosts_of_node(settings["NodeName"].as_str().unwrap_or_default())
                .map(String::from);
        let named = candidates.find(|name| {
            sites
                .hosts
                .iter()
                .any(|host| host.name == *name && settings["Datacenter"] == host.datacenter)
        });
        let own_host = match named {
            Some(name) => name,
            None => sites.client.get::<Status>(&routes::status()).await?.name,
        };
        Ok(UnwatchedAgents {
            own_host,
            running: BTreeSet::new(),
        })
    }

    /// The hosts whose agents must still stop before the command's agent.
    ///
    /// Fails if the agent of the command has stopped, and one of them has run since the last call.
    pub(super) async fn awaited(&mut self, sites: &Sites<'_>) -> Result<Option<String>, CliError> {
        // The command waits for a host without a response anyway.
        let is_concerned = |host: &&ConsulHost| {
            host.name != self.own_host
                && host.ports != PortOwner::Unknown
                && !sites.is_switched(host)
        };
        let hosts: Vec<&ConsulHost> = sites.hosts.iter().filter(is_concerned).collect();
        let at_other_addresses = hidden_agents(sites, &hosts).await;
        let mut unwatched = Vec::new();
        for host in hosts {
            let has_run = self.running.remove(&host.name);
            let runs = host.ports == PortOwner::Agent || at_other_addresses.contains(&host.name);
            if runs {
                self.running.insert(host.name.clone());
            }
            if host.consul_index.is_none() && (runs || has_run) {
                unwatched.push(&host.name);
            }
        }
        // Any status shows that it runs.
        if let Some(names) = some_names(&unwatched)
            && sites.consul.send("agent/members").await.is_err()
        {
            sites.pass(&[format!(
                "{} has stopped too early, so a key may have changed unseen through the agents on {names}; start all agents again",
                sites.consul
            )])?;
        }
        Ok(some_names(
            unwatched
                .into_iter()
                .filter(|name| self.running.contains(*name)),
        ))
    }
}

/// The hosts that see no agent at their addresses, although Consul lists theirs as alive.
async fn hidden_agents(sites: &Sites<'_>, hosts: &[&ConsulHost]) -> BTreeSet<String> {
    let unsure: Vec<_> = hosts
        .iter()
        .filter(|host| host.ports != PortOwner::Agent && host.consul_index.is_none())
        .collect();
    let datacenters: BTreeSet<&String> = unsure.iter().map(|host| &host.datacenter).collect();
    let mut found = BTreeSet::new();
    for datacenter in datacenters {
        // Without a leader, this fails, and so does each write.
        let consul = sites.consul.in_datacenter(datacenter);
        let checks: Vec<Value> = consul
            .get("health/state/passing?filter=CheckID%3D%3DserfHealth")
            .await
            .unwrap_or_default();
        let nodes = checks
            .iter()
            .filter(|check| check["CheckID"] == "serfHealth")
            .filter_map(|check| check["Node"].as_str());
        let alive: BTreeSet<String> = nodes
            .flat_map(names::hosts_of_node)
            .map(String::from)
            .collect();
        found.extend(
            unsure
                .iter()
                .filter(|host| host.datacenter == *datacenter && alive.contains(&host.name))
                .map(|host| host.name.clone()),
        );
    }
    found
}
