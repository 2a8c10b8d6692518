//! Service instances with an id, which programs register at their host. They have free texts, an address of their own, and several checks.
//!
//! They are further fields of the section `service`, because [`Service`] was released with all its fields.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use hivemind_types::ids::{NodeId, NodeName};
use hivemind_types::view::View;
use hivemind_types::wire::access::{CredentialId, Label};

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::dns_names::{MAX_SERVICE_LABEL, parse_label};
use crate::limits::{MAX_SERVICES, MAX_TAGS_PER_HOST, MAX_WEIGHT, check_count, invalid_address_reason, short_line};
use crate::{Health, HealthStatus, Section, SectionError, Service, ServiceSection, WhenAllFail};

/// The maximum number of checks in an [`InstanceList`].
const MAX_CHECKS: usize = 512;
/// The name in [`Instance::extra`] of the credential that has registered an instance.
const CREDENTIAL: &str = "@credential";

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

/// A check with its last result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckState {
    /// A short description for people.
    pub name: String,
    /// A longer one.
    pub notes: String,
    /// The id of its instance. Empty: it counts for all instances in the list.
    pub instance: String,
    /// `http`, `tcp` or `ttl`.
    pub kind: String,
    /// The last result.
    pub health: Health,
}

impl Instance {
    /// Remembers the credential that registers it, if the client has one.
    #[must_use]
    pub fn registered_by(mut self, credential: Option<CredentialId>) -> Self {
        if let Some(id) = credential {
            self.extra.insert(CREDENTIAL.to_owned(), id.to_string().into());
        }
        self
    }

    /// The credential that has registered it.
    pub fn credential(&self) -> Option<CredentialId> {
        u64::from_str_radix(self.extra.get(CREDENTIAL)?.as_str()?, 16).ok().map(CredentialId)
    }

    /// The name as a DNS label: in lower case, with a hyphen for each other character.
    pub fn label(&self) -> String {
        let valid = |char: char| if char.is_ascii_alphanumeric() { char.to_ascii_lowercase() } else { '-' };
        let label: String = self.name.chars().map(valid).take(MAX_SERVICE_LABEL).collect();
        Some(label.trim_matches('-')).filter(|label| !label.is_empty()).unwrap_or("unnamed").to_owned()
    }

    fn label_tags(&self) -> BTreeSet<String> {
        self.tags.iter().filter_map(|tag| parse_label(tag, MAX_SERVICE_LABEL).ok()).map(String::from).collect()
    }

    /// Where clients reach it, if its host has this name and these addresses. Empty if it has the name of another machine.
    pub fn addresses(&self, host: &NodeName, of_host: &[IpAddr]) -> Vec<IpAddr> {
        let is_host = |first: &str| first.is_empty() || first.eq_ignore_ascii_case(host.as_str());
        match self.address.parse() {
            Ok(own) => invalid_address_reason(own).is_none().then_some(own).into_iter().collect(),
            Err(_) if self.address.split('.').next().is_some_and(is_host) => of_host.to_vec(),
            Err(_) => Vec::new(),
        }
    }
}

impl InstanceList {
    /// The list of a host. Empty if it has none, or an invalid one.
    pub fn on(view: &View, node: NodeId) -> Self {
        view.configs.get(&node).and_then(|signed| Self::of(&signed.config)).unwrap_or_default()
    }

    /// The checks that count for an instance, with their ids.
    pub fn checks_of(&self, id: &str) -> impl Iterator<Item = (&String, &CheckState)> {
        self.checks.iter().filter(move |(_, check)| check.instance.is_empty() || check.instance == id)
    }

    /// Each instance with its id, and as DNS and proxies see it. It has the health of its worst check, and is never served if that fails.
    pub fn services(&self) -> impl Iterator<Item = (&String, &Instance, Service)> {
        self.instances.iter().map(|(id, instance)| {
            let worst = self.checks_of(id).map(|(_, check)| &check.health).max_by_key(|health| health.status as u8);
            let output = |health: &Health| if health.status == HealthStatus::Passing { String::new() } else { short_line(&health.output) };
            let service = Service {
                name: instance.label(),
                port: instance.port,
                tags: instance.label_tags().into_iter().collect(),
                weight: instance.weight.clamp(1, MAX_WEIGHT),
                health: worst.map(|health| Health { status: health.status, output: output(health) }),
                when_all_fail: WhenAllFail::Empty,
                drained: instance.drain.is_some(),
                drain_reason: instance.drain.as_deref().and_then(|reason| Label::new(reason).ok()),
            };
            (id, instance, service)
        })
    }

    /// The section with this list and these services.
    pub fn encode_with(&self, section: &ServiceSection) -> Vec<u8> {
        #[derive(Serialize)]
        struct Both<'a> {
            services: &'a [Service],
            #[serde(flatten)]
            list: &'a InstanceList,
        }
        serde_json::to_vec(&Both { services: &section.services, list: self }).expect("a section consists of strings, numbers and lists")
    }
}

impl Section for InstanceList {
    const KIND: &'static str = ServiceSection::KIND;

    fn check(&self) -> Result<(), SectionError> {
        check_count("services with an id", self.instances.len(), MAX_SERVICES)?;
        check_count("checks", self.checks.len(), MAX_CHECKS)?;
        check_count(
            "tags that are DNS labels",
            self.instances.values().map(|instance| instance.label_tags().len()).sum(),
            MAX_TAGS_PER_HOST,
        )
    }
}
