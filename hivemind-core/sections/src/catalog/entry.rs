//! An instance of a service, from any source.

use std::collections::BTreeMap;
use std::fmt;
use std::net::IpAddr;

use hivemind_types::ids::NodeName;
use hivemind_types::wire::access::CredentialId;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::check::CheckState;
use super::{is_default, names};
use crate::limits::{MAX_WEIGHT, invalid_address_reason};
use crate::{DEFAULT_WEIGHT, WhenAllFail, dns_names};

/// An instance of a service, as its source describes it. Hosts store and publish it as JSON, so a
/// new field needs a default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ServiceEntry {
    /// Identifies it on its host. `None`: its name and port do that.
    #[serde(skip_serializing_if = "is_default")]
    pub id: Option<String>,
    /// The name of its service, as it was written. See [`names`].
    pub name: String,
    /// The TCP port. 0: it has none, and proxies leave it out.
    pub port: u16,
    /// Whether it has health checks, but no port and no clients. DNS servers and proxies leave it
    /// out.
    #[serde(skip_serializing_if = "is_default")]
    pub is_worker: bool,
    /// An IP address or a host name. Empty: the addresses of the host.
    #[serde(skip_serializing_if = "is_default")]
    pub address: String,
    /// Any texts, as they were written.
    #[serde(skip_serializing_if = "is_default")]
    pub tags: Vec<String>,
    /// Any names and values.
    #[serde(skip_serializing_if = "is_default")]
    pub meta: BTreeMap<String, String>,
    /// The share of requests relative to the other instances. Readers use
    /// [`valid_weight`](Self::valid_weight).
    pub weight: u16,
    /// Whether clients may get it when the checks of all instances fail.
    #[serde(skip_serializing_if = "is_default")]
    pub when_all_fail: WhenAllFail,
    /// Why it is drained, which may be empty. `None`: it is not.
    #[serde(skip_serializing_if = "is_default")]
    pub drain: Option<String>,
    /// The results of its own checks, by their ids.
    #[serde(skip_serializing_if = "is_default")]
    pub checks: BTreeMap<String, CheckState>,
    /// Whether a check may have seen only a former process. Readers use
    /// [`HostServices::awaits_check`](super::HostServices::awaits_check).
    #[serde(skip_serializing_if = "is_default")]
    pub awaits_check: bool,
    /// Whether it has failed or left repeatedly. Readers use
    /// [`HostServices::is_flapping`](super::HostServices::is_flapping).
    #[serde(skip_serializing_if = "is_default")]
    pub is_flapping: bool,
    /// Whether its host has seen its listening socket close, before a check could notice that. It
    /// is a hint for routing, and says nothing about the results of its checks.
    #[serde(skip_serializing_if = "is_default")]
    pub lost_listener: bool,
    /// How often it has stopped listening while it was in rotation. The count begins again after ten
    /// minutes without a crash.
    #[serde(skip_serializing_if = "is_default")]
    pub crashes: u32,
    /// The credential that has registered it at its host.
    #[serde(skip_serializing_if = "is_default")]
    pub credential: Option<CredentialId>,
    /// Its entry in the registry, if it has one.
    #[serde(skip_serializing_if = "is_default")]
    pub registration: Option<Registration>,
    /// What only the API that has registered it interprets.
    #[serde(skip_serializing_if = "is_default")]
    pub extra: Map<String, Value>,
}

/// The origin of a registered service: its entry in the registry, and the author of that entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Registration {
    /// The path of the entry in the registry: `srv/dm/host1`.
    pub entry: String,
    /// The credential, or the user and host.
    pub author: String,
}

/// Identifies an instance on its host. As text, it is the id that lists show.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ServiceKey {
    /// The [label](names::label) and the port of an instance without an id: `web:8080`. A
    /// worker has the port 0, which its text omits.
    Port(String, u16),
    /// The id that its source has chosen.
    Id(String),
}

impl fmt::Display for ServiceKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ServiceKey::Port(label, 0) => f.write_str(label),
            ServiceKey::Port(label, port) => write!(f, "{label}:{port}"),
            ServiceKey::Id(id) => f.write_str(id),
        }
    }
}

/// Identifies a check on its host.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CheckKey {
    /// The instance for which it counts. `None`: all instances with an id.
    pub service: Option<ServiceKey>,
    /// The id that lists show.
    pub id: String,
}

impl CheckKey {
    /// The key of the only check of an instance.
    pub fn only(service: ServiceKey) -> Self {
        CheckKey {
            id: format!("service:{service}"),
            service: Some(service),
        }
    }

    /// The key of a check in a list. Numbers start with 1.
    pub fn numbered(service: ServiceKey, number: usize) -> Self {
        CheckKey {
            id: format!("service:{service}:{number}"),
            service: Some(service),
        }
    }

    /// The key of a check with an id of its own, for the instance with the id `instance`. If that
    /// is empty, it counts for all.
    pub fn with_id(id: String, instance: &str) -> Self {
        CheckKey {
            id,
            service: (!instance.is_empty()).then(|| ServiceKey::Id(instance.to_owned())),
        }
    }

    /// The id of its instance. Empty if it counts for all.
    pub fn instance(&self) -> String {
        self.service
            .as_ref()
            .map(ToString::to_string)
            .unwrap_or_default()
    }
}

impl ServiceEntry {
    /// An instance with the defaults of a host file.
    pub fn new(name: &str, port: u16) -> Self {
        ServiceEntry {
            name: name.to_owned(),
            port,
            weight: DEFAULT_WEIGHT,
            ..ServiceEntry::default()
        }
    }

    /// What identifies it on its host.
    pub fn key(&self) -> ServiceKey {
        match &self.id {
            Some(id) => ServiceKey::Id(id.clone()),
            None => ServiceKey::Port(self.label(), self.port),
        }
    }

    /// The [label](names::label) of its service.
    pub fn label(&self) -> String {
        names::label(&self.name)
    }

    /// The tags that are [plain labels](names::plain_label), each once. With an id, they are
    /// sorted.
    pub fn label_tags(&self) -> Vec<String> {
        let mut labels: Vec<String> = self
            .tags
            .iter()
            .filter_map(|tag| names::plain_label(tag))
            .collect();
        if self.id.is_some() {
            labels.sort_unstable();
        }
        let mut seen = std::collections::BTreeSet::new();
        labels.retain(|label| seen.insert(label.clone()));
        labels
    }

    /// The number of its tags that create names in DNS.
    pub fn dns_tag_count(&self) -> usize {
        self.tags
            .iter()
            .filter_map(|tag| names::dns_part(tag))
            .count()
    }

    /// The nearest weight from 1 to [`MAX_WEIGHT`].
    pub fn valid_weight(&self) -> u16 {
        self.weight.clamp(1, MAX_WEIGHT)
    }

    /// Its IP addresses, if its host has this name and these addresses. Empty if it has the name of
    /// another machine.
    pub fn addresses(&self, host: &NodeName, of_host: &[IpAddr]) -> Vec<IpAddr> {
        let is_host = |first: &str| first.is_empty() || first.eq_ignore_ascii_case(host.as_str());
        match self.address.parse() {
            Ok(own) if invalid_address_reason(own).is_none() => vec![own],
            Err(_) if self.address.split('.').next().is_some_and(is_host) => of_host.to_vec(),
            Ok(_) | Err(_) => Vec::new(),
        }
    }

    /// Its address, if that is a valid host name.
    pub fn host_name(&self) -> Option<&str> {
        let name = self.address.strip_suffix('.').unwrap_or(&self.address);
        // A mistyped IP address is not a name.
        let ends_with_word = name
            .rsplit('.')
            .next()?
            .starts_with(|char: char| char.is_ascii_alphabetic());
        (ends_with_word && dns_names::parse_absolute(name).is_ok()).then_some(name)
    }
}
