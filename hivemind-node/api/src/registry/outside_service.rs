//! The entries for services on named machines outside the cluster, as Consul's catalog has them.
//!
//! Such an entry is an ordinary host of a service, with one endpoint, `tags`, `meta` and `weight`.
//! The field `outside` has the rest. Each entry has a copy of its node, so a grant for one service
//! is enough to write it.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr};

use hivemind_sections::WhenAllFail;
use hivemind_sections::catalog::{CheckState, OutsideNode, ServiceEntry, names};
use hivemind_sections::limits::invalid_address_reason;
use hivemind_types::keys::hash;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use thiserror::Error;

use super::endpoint::Endpoint;
use super::entry::Entry;
use super::path::{EntryName, EntryPath};

const FIELD: &str = "outside";
const ENDPOINT: &str = "tcp";

/// Takes the place of the service in the path of a node that was registered without one. No label of a service looks like this.
const NO_SERVICE: &str = "_node";

/// The maximum length of the name of a node, in bytes.
const MAX_NODE_NAME: usize = 253;

/// The maximum size of an entry, in bytes. Each node that reads services caches it.
const MAX_BYTES: usize = 64 << 10;

/// An instance of a service on a named machine outside the cluster, or that machine itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutsideService {
    /// The machine on which the instance runs.
    pub node: OutsideNode,
    /// The instance. `None`: the entry only says that the node exists.
    ///
    /// The entry keeps `id`, `name`, `address`, `port`, `tags`, `meta`, `weight`, `checks` and `extra`. The default of the id is the name,
    /// and an empty address means the node. Clients do not get the instance while one of its checks, or one of the node, is failing.
    pub service: Option<ServiceEntry>,
}

/// Why a service cannot be an entry. The caller is at fault.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum OutsideServiceError {
    /// The name of the node is empty, too long, or has a control character.
    #[error("the name of a node must be one line of 1 to {MAX_NODE_NAME} bytes")]
    NodeName,
    /// The name of the service is empty.
    #[error("the service has no name; give it one")]
    ServiceName,
    /// Clients could not connect to this address.
    #[error(
        "{0:?} is neither the IP address of a machine nor a host name; give an address at which clients reach it"
    )]
    Address(String),
    /// The entry would have this many bytes.
    #[error(
        "the service and its node have {0} bytes, and the maximum is {MAX_BYTES}; shorten their tags, metadata or checks"
    )]
    TooLarge(usize),
}

/// The value of [`FIELD`].
#[derive(Serialize, Deserialize)]
struct Details {
    node: OutsideNode,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    service: Option<ServiceDetails>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct ServiceDetails {
    id: String,
    name: String,
    /// Whether the service has an address of its own, even if the node has the same.
    has_address: bool,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    checks: BTreeMap<String, CheckState>,
    #[serde(skip_serializing_if = "Map::is_empty")]
    extra: Map<String, Value>,
}

impl OutsideService {
    /// The value with these fields.
    pub fn new(node: OutsideNode, service: Option<ServiceEntry>) -> Self {
        OutsideService { node, service }
    }

    /// An instance with the defaults of such an entry.
    pub fn instance(id: &str, name: &str, port: u16) -> ServiceEntry {
        let mut service = ServiceEntry::new(name, port);
        service.id = Some(id.to_owned());
        service.when_all_fail = WhenAllFail::Empty;
        service
    }

    /// The id of the instance. `None` for a node without one.
    pub fn id(&self) -> Option<&str> {
        let service = self.service.as_ref()?;
        Some(service.id.as_deref().unwrap_or(&service.name))
    }

    /// The path and the entry in the registry. The path depends only on the node's identity, and on the name and id of the service.
    ///
    /// # Errors
    /// [`OutsideServiceError`] says what to change.
    pub fn to_entry(&self) -> Result<(EntryPath, Entry), OutsideServiceError> {
        self.check()?;
        let path = self.path();
        let mut fields = json!({ "name": path.name().as_str(), "endpoints": {} });
        let mut details = Details {
            node: self.node.clone(),
            service: None,
        };
        if let Some(service) = &self.service {
            let has_address = !service.address.is_empty();
            let address = if has_address {
                &service.address
            } else {
                &self.node.address
            };
            fields["endpoints"][ENDPOINT] = endpoint_url(address, service.port).into();
            fields["tags"] = json!(service.tags);
            fields["meta"] = json!(service.meta);
            fields["weight"] = json!(service.weight);
            details.service = Some(ServiceDetails {
                id: self.id().unwrap_or_default().to_owned(),
                name: service.name.clone(),
                has_address,
                checks: service.checks.clone(),
                extra: service.extra.clone(),
            });
        }
        fields[FIELD] = json!(details);
        let text = fields.to_string();
        if text.len() > MAX_BYTES {
            return Err(OutsideServiceError::TooLarge(text.len()));
        }
        let entry = Entry::from_body(text.as_bytes()).expect("the text is a JSON object");
        Ok((path, entry))
    }

    /// What an entry of [`to_entry`](Self::to_entry) says. `None` for other entries.
    ///
    /// # Errors
    /// A client has written such an entry itself, and it is not valid. The text says why.
    pub fn from_entry(path: &EntryPath, entry: &Entry) -> Result<Option<Self>, String> {
        // Clients can give their entries any fields. One of another type means something else.
        let has_node = entry
            .field::<Value>(FIELD)
            .is_some_and(|field| field["node"]["name"].is_string());
        if !has_node {
            return Ok(None);
        }
        let details: Details = entry
            .field(FIELD)
            .ok_or_else(|| format!("its field `{FIELD}` is not valid"))?;
        let service = details
            .service
            .map(|service| service.into_instance(&details.node, entry))
            .transpose()?;
        let outside = OutsideService {
            node: details.node,
            service,
        };
        outside.check().map_err(|error| error.to_string())?;
        // Otherwise a grant for one service would be enough to add instances to any other.
        if outside.path() != *path {
            return Err(format!(
                "its field `{FIELD}` belongs to /{}",
                outside.path()
            ));
        }
        Ok(Some(outside))
    }

    /// The path of its entry.
    pub fn path(&self) -> EntryPath {
        let node = self.node.name.to_lowercase();
        let id = self.id().unwrap_or_default();
        // Labels are for people. Different names can have the same label, so a hash tells them
        // apart.
        let digest = hash(&[self.node.identity().as_bytes(), b"\0", id.as_bytes()]);
        let suffix: String = digest.0[..6]
            .iter()
            .map(|byte| format!("{byte:02x}"))
            .collect();
        let host = EntryName::new(&format!("{}.{suffix}", names::label(&node)))
            .expect("a label and a hash are a valid name");
        let label = self
            .service
            .as_ref()
            .map_or_else(|| NO_SERVICE.to_owned(), ServiceEntry::label);
        // The registry reserves a few words.
        let service = EntryName::new(&label).or_else(|_| EntryName::new(&format!("{label}_")));
        EntryPath::Host {
            service: service.expect("a label is a valid name"),
            host,
        }
    }

    fn check(&self) -> Result<(), OutsideServiceError> {
        let name = &self.node.name;
        if name.is_empty() || name.len() > MAX_NODE_NAME || name.contains(char::is_control) {
            return Err(OutsideServiceError::NodeName);
        }
        check_address(&self.node.address)?;
        match &self.service {
            Some(service) if service.name.is_empty() => Err(OutsideServiceError::ServiceName),
            Some(service) if !service.address.is_empty() => check_address(&service.address),
            Some(_) | None => Ok(()),
        }
    }
}

impl ServiceDetails {
    fn into_instance(self, node: &OutsideNode, entry: &Entry) -> Result<ServiceEntry, String> {
        let endpoint = entry
            .endpoints()
            .get(ENDPOINT)
            .and_then(|url| Endpoint::parse(url));
        let endpoint = endpoint.ok_or_else(|| format!("it lacks the endpoint `{ENDPOINT}`"))?;
        let mut service =
            OutsideService::instance(&self.id, &self.name, endpoint.port.unwrap_or(0));
        if self.has_address || endpoint.host != node.address {
            service.address = endpoint.host;
        }
        service.tags = entry.field("tags").unwrap_or_default();
        service.meta = entry.field("meta").unwrap_or_default();
        service.weight = entry.field("weight").unwrap_or(service.weight);
        service.checks = self.checks;
        service.extra = self.extra;
        Ok(service)
    }
}

fn check_address(address: &str) -> Result<(), OutsideServiceError> {
    let mut probe = ServiceEntry::default();
    address.clone_into(&mut probe.address);
    let is_valid = match address.parse::<IpAddr>() {
        Ok(address) => invalid_address_reason(address).is_none(),
        Err(_) => probe.host_name().is_some(),
    };
    if is_valid {
        Ok(())
    } else {
        Err(OutsideServiceError::Address(address.to_owned()))
    }
}

/// Port 0 means that the service has none.
fn endpoint_url(address: &str, port: u16) -> String {
    let host = if address.parse::<Ipv6Addr>().is_ok() {
        format!("[{address}]")
    } else {
        address.to_owned()
    };
    if port == 0 {
        format!("tcp://{host}")
    } else {
        format!("tcp://{host}:{port}")
    }
}
