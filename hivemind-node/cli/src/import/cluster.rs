//! What hivemind has before the import, and the requests that several subjects share.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use data_encoding::BASE64;
use hivemind_api::model::{
    ConfigDetail, Content, KeyEntries, KeyEntry, KeyPage, ListedInstance, Member, Status, StepBody,
    Stream, StreamBody, TransactionBody, VotingStatus,
};
use hivemind_client::internal::{PROTECTED, routes};
use hivemind_core::role::SettingValue;
use hivemind_core::wire::grants::{Grant, Grants};
use hivemind_core::wire::region::RegionName;
use hivemind_daemon::roles::DNS_ROLE;
use hivemind_daemon::settings_file::NodeSettings;
use hivemind_records::marked_path;
use hivemind_sections::CONSUL_ROLE;
use hivemind_sections::catalog::names;

use super::consul::site::Site;
use crate::connection::client::ApiClient;
use crate::connection::pagination::{fetch_all, fetch_members, fetch_services};
use crate::connection::server_address::ServerArgs;
use crate::error::CliError;
use crate::terminal::printer::Printer;

pub(super) const KEY_TABLE: &str = "kv";
pub(super) const CREDENTIAL_ADVICE: &str =
    "pass --credential-file with a credential that has the admin permission";

pub(super) struct Cluster {
    pub(super) client: ApiClient,
    /// A client for [`region`](Self::region).
    pub(super) key_client: ApiClient,
    /// The region that has the keys of Consul's API.
    pub(super) region: String,
    /// The name of the node that responds.
    pub(super) name: String,
    pub(super) site: Option<String>,
    /// Its settings, if it runs on this machine.
    pub(super) settings: Option<NodeSettings>,
    /// The hosts that replace the agents, by the names of Consul's nodes.
    pub(super) hosts: BTreeMap<String, Host>,
    pub(super) instances: Vec<ListedInstance>,
    pub(super) own_grants: Vec<String>,
}

pub(super) struct Host {
    pub(super) name: String,
    pub(super) is_voter: bool,
    /// Its addresses in DNS.
    pub(super) addresses: Vec<IpAddr>,
}

/// Keys of a table.
#[derive(Default)]
pub(super) struct Entries {
    pub(super) by_key: BTreeMap<String, KeyEntry>,
    pub(super) protected: BTreeSet<String>,
    pub(super) revision: u64,
}

impl Cluster {
    pub(super) async fn read(
        server: &ServerArgs,
        site: &Site,
        printer: &Printer,
    ) -> Result<Self, CliError> {
        let new_client = || ApiClient::new(server, printer).map(ApiClient::with_exact_texts);
        let client = new_client()?;
        let status: Status = client.get(&routes::status()).await?;

        let settings = match server.settings() {
            Err(error) if !error.is_missing() && !server.is_remote() => return Err(error.into()),
            settings => settings
                .ok()
                .filter(|settings| settings.name.as_str() == status.name),
        };
        let services = fetch_services(&client, None, true).await?;
        if !services.complete {
            return Err(CliError::NoAnswer(format!(
                "{client} does not know all services yet; see `hivemind status`; nothing was changed"
            )));
        }
        let mut cluster = Cluster {
            client,
            key_client: new_client()?,
            region: RegionName::GLOBAL.to_owned(),
            name: status.name,
            site: status.site,
            settings,
            hosts: BTreeMap::new(),
            instances: services.services,
            own_grants: Vec::new(),
        };
        if let Some(region) = cluster.setting(CONSUL_ROLE, "region", |value| {
            RegionName::new(value.text("")?).map_err(|_| String::new())
        }) {
            cluster.region = region.as_str().to_owned();
            cluster.key_client = cluster.key_client.with_region(Some(&region));
        }
        cluster.find_hosts(site).await?;
        Ok(cluster)
    }

    /// A setting of a role. `None` if this host does not have the role.
    pub(super) fn setting<T>(
        &self,
        role: &str,
        name: &'static str,
        read: impl FnOnce(&SettingValue) -> Result<T, String>,
    ) -> Option<T> {
        self.settings
            .as_ref()?
            .roles
            .get(role)?
            .get(name, read)
            .ok()
    }

    /// The name of a host is one DNS label. So `web1.example.org` is `web1-example-org` or `web1`.
    /// Two datacenters can have nodes of the same name, so there the address comes first.
    async fn find_hosts(&mut self, site: &Site) -> Result<(), CliError> {
        let members = fetch_members(&self.client).await?.members;
        let mut by_address: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        if site.is_federated() {
            for member in members.iter().filter(|member| !member.behind_nat) {
                for address in &member.addresses {
                    by_address
                        .entry(address.ip().to_string())
                        .or_default()
                        .insert(member.name.clone());
                }
            }
        }
        let members: BTreeMap<String, Member> = members
            .into_iter()
            .map(|member| (member.name.clone(), member))
            .collect();
        self.own_grants = members
            .get(&self.name)
            .map(|own| own.grants.clone())
            .unwrap_or_default();
        for node in site.nodes.iter().filter(|node| node.has_agent()) {
            let by_name = names::hosts_of_node(&node.name)
                .map(String::from)
                .find(|name| members.contains_key(name));
            let at_address = by_address
                .get(&node.address)
                .filter(|names| names.len() == 1)
                .and_then(BTreeSet::first)
                .cloned();
            let name = if node.name == site.agent.node_name {
                Some(self.name.clone())
            } else {
                at_address.or(by_name)
            };
            if let Some(name) = name {
                let addresses = self.addresses_of(&name).await?;
                let is_voter = members
                    .get(&name)
                    .is_some_and(|member| member.voting_status == VotingStatus::Voter);
                self.hosts.insert(
                    node.name.clone(),
                    Host {
                        name,
                        is_voter,
                        addresses,
                    },
                );
            }
        }
        Ok(())
    }

    async fn addresses_of(&self, host: &str) -> Result<Vec<IpAddr>, CliError> {
        let path = format!("/api/v1/configs/{host}");
        // A host without the role `host` has no config.
        if !self.client.exists(&path).await? {
            return Ok(Vec::new());
        }
        let config: ConfigDetail = self.client.get(&path).await?;
        let section = config
            .contents
            .into_iter()
            .find(|section| section.kind == "host")
            .and_then(|section| section.json);
        Ok(section
            .and_then(|json| serde_json::from_value(json["addresses"].clone()).ok())
            .unwrap_or_default())
    }

    /// The instances here by the host and the id, or by their entry in the registry with an empty
    /// host.
    pub(super) fn instances_by_origin(&self) -> BTreeMap<(String, String), &ListedInstance> {
        let origin = |listed: &ListedInstance| match &listed.registered {
            Some(registration) => (String::new(), registration.entry.clone()),
            None => (listed.host.clone(), listed.id.clone()),
        };
        self.instances
            .iter()
            .map(|listed| (origin(listed), listed))
            .collect()
    }

    /// The paths that are protected now. A client without any grant on the table sees none, and
    /// reaches no key either.
    pub(super) async fn protected_paths(&self) -> Result<BTreeSet<String>, CliError> {
        let marks = match fetch_all::<KeyPage>(
            &self.key_client,
            &routes::keys(KEY_TABLE).with("prefix", PROTECTED),
        )
        .await
        {
            Err(CliError::Denied(_)) => Vec::new(),
            page => page?.records,
        };
        Ok(marks
            .iter()
            .filter_map(|mark| marked_path(&mark.subject))
            .map(str::to_owned)
            .collect())
    }

    /// Whether the DNS server of this host has a zone. `None` if it has no DNS server.
    pub(super) fn serves_zone(&self, zone: &str) -> Option<bool> {
        let zones = self.setting(DNS_ROLE, "zones", SettingValue::texts)?;
        Some(
            zones
                .iter()
                .any(|own| own.trim_end_matches('.').eq_ignore_ascii_case(zone)),
        )
    }

    /// Whether the grants of this host allow all that these do, also within protected paths.
    pub(super) fn has_grants(&self, grants: &[String]) -> bool {
        let known = self
            .own_grants
            .iter()
            .filter_map(|grant| grant.parse::<Grant>().ok());
        let Ok(own) = Grants::new(known) else {
            return false;
        };
        let is_included = |grant: Grant| {
            !grant.has_path() && Grants::new([grant]).is_ok_and(|needed| own.include(&needed))
        };
        grants
            .iter()
            .all(|grant| self.own_grants.contains(grant) || grant.parse().is_ok_and(is_included))
    }
}

/// Reads all keys with a prefix from the voters. Fails if any is closed to the client, because that
/// would look like a deletion.
pub(super) async fn read_entries(
    client: &ApiClient,
    table: &str,
    prefix: &str,
) -> Result<Entries, CliError> {
    let first_page = routes::entries(table).with("prefix", prefix);
    let mut entries = Entries::default();
    let mut next = Some(first_page.clone());
    while let Some(path) = next {
        let page: KeyEntries = client.get(&path).await?;
        if page.left_out.is_some() {
            return Err(CliError::Refused(format!(
                "some keys of the table {table} are protected; {CREDENTIAL_ADVICE}; nothing was changed"
            )));
        }
        entries.revision = page.revision;
        for entry in page.records {
            if let Some(path) = marked_path(&entry.record.subject) {
                entries.protected.insert(path.to_owned());
            } else {
                entries.by_key.insert(entry.record.subject.clone(), entry);
            }
        }
        next = page
            .next
            .map(|after| first_page.clone().with("after", after));
    }
    Ok(entries)
}

/// Like [`read_entries`]. `None` if the table does not exist.
pub(super) async fn find_entries(
    client: &ApiClient,
    table: &str,
    prefix: &str,
) -> Result<Option<Entries>, CliError> {
    if !client.exists(&routes::stream(table)).await? {
        return Ok(None);
    }
    read_entries(client, table, prefix).await.map(Some)
}

pub(super) async fn create_table(client: &ApiClient, table: &str) -> Result<(), CliError> {
    let request = routes::stream(table).put().json(&StreamBody {
        table: true,
        ..StreamBody::default()
    });
    client.write_once::<Stream>(request).await.map(drop)
}

/// With `revision`, the step fails if the key has changed since it was read.
pub(super) fn set_step(key: String, value: &[u8], flags: u64, revision: Option<u64>) -> StepBody {
    let value = Some(Content::Bytes {
        base64: BASE64.encode(value),
    });
    StepBody {
        action: "set".to_owned(),
        key,
        value,
        flags: Some(flags),
        revision,
        ..StepBody::default()
    }
}

pub(super) async fn transact(
    client: &ApiClient,
    table: &str,
    steps: Vec<StepBody>,
) -> Result<KeyEntries, CliError> {
    let request = routes::transactions(table).post();
    client
        .write::<KeyEntries>(request.json(&TransactionBody { steps }))
        .await
}
