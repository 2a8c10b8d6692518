//! The keys of one datacenter, in Consul and in a region.

use std::collections::BTreeSet;

use hivemind_api::{CONSUL_INDEX_PATH, ConsulHost};
use hivemind_core::wire::region::RegionName;
use serde::Deserialize as _;
use serde_json::Value;

use super::sites::Sites;
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::import::cluster::{self, Entries, KEY_TABLE};
use crate::import::consul::connection::Consul;
use crate::import::consul::site::{Agent, check_token};
use crate::import::keys::{self, KeyState};

pub(super) struct KeySpace {
    pub(super) datacenter: String,
    region: RegionName,
    pub(super) consul: Consul,
    client: ApiClient,
}

impl KeySpace {
    /// The key spaces of the chosen hosts.
    pub(super) fn all(sites: &Sites<'_>, is_chosen: impl Fn(&ConsulHost) -> bool) -> Vec<Self> {
        let hosts = sites.hosts.iter().filter(|host| is_chosen(host));
        let named: BTreeSet<(&String, &String)> =
            hosts.map(|host| (&host.datacenter, &host.region)).collect();
        let space = |(datacenter, region): (&String, &String)| {
            Some(KeySpace {
                datacenter: datacenter.clone(),
                // A host without a response may have none. It is an obstacle anyway.
                region: RegionName::new(region).ok()?,
                consul: sites.consul.in_datacenter(datacenter),
                client: sites.client.clone().with_exact_texts(),
            })
        };
        named.into_iter().filter_map(space).collect()
    }

    /// Its name in the decision.
    pub(super) fn name(&self) -> String {
        format!("{}/{}", self.datacenter, self.region)
    }

    fn key_client(&self) -> ApiClient {
        self.client.clone().with_region(Some(&self.region))
    }

    pub(super) async fn here(&self) -> Result<Entries, CliError> {
        cluster::read_entries(&self.key_client(), KEY_TABLE, "").await
    }

    pub(super) async fn consul_index(&self) -> Result<Option<u64>, CliError> {
        Ok(self.consul.send(CONSUL_INDEX_PATH).await?.index)
    }

    /// Fails unless Consul confirms that the token sees all keys and locks.
    pub(super) async fn check_token(&self) -> Result<(), CliError> {
        let agent = self.agent().await?;
        check_token(&self.consul, &agent, &self.datacenter).await
    }

    pub(super) async fn compare(&self) -> Result<KeyState, CliError> {
        self.agent().await?;
        keys::state(
            &self.consul,
            &self.client,
            &self.key_client(),
            &self.datacenter,
            self.region.as_str(),
        )
        .await
    }

    async fn agent(&self) -> Result<Agent, CliError> {
        // After a switch, hivemind has the address of the agent, and would agree with itself.
        let description: Value = self.consul.get("agent/self").await?;
        if !description["DebugConfig"]["Datacenter"].is_string() {
            return Err(CliError::NoAnswer(format!(
                "there is no {}, but another program; name an agent with --consul-address",
                self.consul
            )));
        }
        Agent::deserialize(&description["DebugConfig"]).map_err(CliError::refused)
    }
}
