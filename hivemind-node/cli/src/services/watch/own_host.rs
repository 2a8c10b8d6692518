//! The variable `host` of templates: the host of the node that `hivemind watch` asks.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use hivemind_api::model::{ConfigDetail, Member, Status};
use hivemind_sections::{HostSection, Section as _};
use serde::Serialize;

use crate::connection::client::ApiClient;
use crate::error::CliError;

#[derive(Serialize)]
pub(super) struct OwnHost {
    name: String,
    /// The first of `addresses`.
    address: Option<IpAddr>,
    /// Those of its host files, or else those at which other nodes reach it.
    addresses: Vec<IpAddr>,
    labels: BTreeMap<String, String>,
    site: Option<String>,
}

impl OwnHost {
    /// `None` while the node is not a member. No request leaves the node.
    pub(super) async fn fetch(client: &ApiClient) -> Result<Option<Self>, CliError> {
        let status: Status = client.get("/api/v1/status").await?;
        if status.id.is_none() {
            return Ok(None);
        }
        let Some(member) = client
            .find_locally::<Member>(&format!("/api/v1/members/{}", status.name))
            .await?
        else {
            return Ok(None);
        };
        let config = client
            .find_locally::<ConfigDetail>(&format!("/api/v1/configs/{}", status.name))
            .await?;
        let mut addresses = config.map(published_addresses).unwrap_or_default();
        if addresses.is_empty() {
            addresses = member.addresses.iter().map(SocketAddr::ip).collect();
        }
        Ok(Some(OwnHost {
            name: status.name,
            address: addresses.first().copied(),
            addresses,
            labels: status.labels,
            site: status.site,
        }))
    }
}

fn published_addresses(config: ConfigDetail) -> Vec<IpAddr> {
    let section = config
        .contents
        .into_iter()
        .find(|section| section.kind == HostSection::kind().as_str());
    section
        .and_then(|section| serde_json::from_value::<HostSection>(section.json?).ok())
        .unwrap_or_default()
        .addresses
}
