//! The instances with an id, as further fields of the section `service`.

use std::collections::BTreeMap;
use std::net::IpAddr;

use hivemind_types::ids::NodeName;
use hivemind_types::wire::access::CredentialId;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::catalog::{CheckState, HostServices, ServiceEntry, names};
use crate::limits::{MAX_SERVICES, MAX_TAGS_PER_HOST, check_count};
use crate::{Section, SectionError, ServiceSection};

/// The maximum number of checks in an [`InstanceList`].
const MAX_CHECKS: usize = 512;
/// The name in [`Instance::extra`] of the credential that has registered an instance.
pub(super) const CREDENTIAL: &str = "@credential";

/// The instances with an id on one host, and their checks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct InstanceList {
    /// The instances, by their ids.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub instances: BTreeMap<String, Instance>,
    /// The checks, by their ids.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub checks: BTreeMap<String, CheckState>,
}

/// An instance with an id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Instance {
    /// The name of its service: any text. DNS and proxies use its [label](Self::label).
    pub name: String,
    /// The TCP port. 0: it has none, and proxies leave it out.
    pub port: u16,
    /// An IP address or a host name. Empty: the addresses of the host.
    pub address: String,
    /// Any texts. Those that are DNS labels are in DNS too.
    pub tags: Vec<String>,
    /// Any names and values.
    pub meta: BTreeMap<String, String>,
    /// See [`Service::weight`]. A value out of range counts as the nearest valid one.
    pub weight: u16,
    /// Why it is drained, which may be empty. `None`: it is not.
    pub drain: Option<String>,
    /// What only the API that has registered it interprets.
    pub extra: Map<String, Value>,
}

impl Instance {
    /// Remembers the credential that registers it, if the client has one.
    #[must_use]
    pub fn registered_by(mut self, credential: Option<CredentialId>) -> Self {
        if let Some(id) = credential {
            self.extra
                .insert(CREDENTIAL.to_owned(), id.to_string().into());
        }
        self
    }

    /// The credential that has registered it.
    pub fn credential(&self) -> Option<CredentialId> {
        u64::from_str_radix(self.extra.get(CREDENTIAL)?.as_str()?, 16)
            .ok()
            .map(CredentialId)
    }

    /// The name as a DNS label: in lower case, with a hyphen for each other character.
    pub fn label(&self) -> String {
        names::label(&self.name)
    }

    /// Where clients reach it, if its host has this name and these addresses. Empty if it has the
    /// name of another machine.
    pub fn addresses(&self, host: &NodeName, of_host: &[IpAddr]) -> Vec<IpAddr> {
        ServiceEntry::from(self.clone()).addresses(host, of_host)
    }
}

impl Section for InstanceList {
    const KIND: &'static str = ServiceSection::KIND;

    fn decode(bytes: &[u8]) -> Result<Self, SectionError> {
        HostServices::decode(bytes).map(|services| InstanceList::from(&services))
    }

    fn check(&self) -> Result<(), SectionError> {
        check_count("services with an id", self.instances.len(), MAX_SERVICES)?;
        check_count("checks", self.checks.len(), MAX_CHECKS)?;
        check_count(
            "tags that are DNS labels",
            self.instances
                .values()
                .map(|instance| ServiceEntry::from(instance.clone()).label_tags().len())
                .sum(),
            MAX_TAGS_PER_HOST,
        )
    }
}
