//! The services that the registry adds to a host.

use std::collections::BTreeMap;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use super::check::CheckState;
use super::entry::ServiceEntry;
use super::is_default;

/// The key in [`ServiceEntry::extra`] for [`own_node`].
const OWN_NODE: &str = "OwnNode";

/// What the registry has for one host. A node computes it, and roles find it in their view.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RegistryHost {
    /// The address of a host outside the cluster. `None` for a member, and if the entries have a
    /// host name.
    pub address: Option<IpAddr>,
    /// The site behind NAT in which `address` is a private one.
    pub ship: Option<String>,
    /// The name, metadata and checks of a host outside the cluster, if its entries have them.
    pub outside_node: Option<OutsideNode>,
    /// Whether the entries disagree about the address of that node, and its former address is
    /// unknown. Its DNS name then has no answer.
    pub is_disputed: bool,
    /// The datacenter of a host outside the cluster in Consul's API and zones, in lower case.
    /// `None`: all.
    pub datacenter: Option<String>,
    /// The revision of the last change.
    pub revision: u64,
    /// The instances on the host.
    pub entries: Vec<ServiceEntry>,
}

impl RegistryHost {
    /// The value with these fields.
    pub fn new(address: Option<IpAddr>, revision: u64, entries: Vec<ServiceEntry>) -> Self {
        RegistryHost {
            address,
            revision,
            entries,
            ..RegistryHost::default()
        }
    }
}

/// A machine outside the cluster that has a name of its own, like a node in Consul's catalog.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct OutsideNode {
    /// Its name, as it was written. It can have dots. Case does not matter.
    pub name: String,
    /// An IP address or a host name.
    pub address: String,
    /// The id that a client has given it. It can be empty.
    #[serde(skip_serializing_if = "is_default")]
    pub id: String,
    /// Its datacenter in Consul's API and zones, if the cluster has several. Empty: all.
    #[serde(skip_serializing_if = "is_default")]
    pub datacenter: String,
    /// Any names and values.
    #[serde(skip_serializing_if = "is_default")]
    pub meta: BTreeMap<String, String>,
    /// Further addresses by their purpose, such as `wan`. Only Consul's API returns them.
    #[serde(skip_serializing_if = "is_default")]
    pub tagged_addresses: BTreeMap<String, String>,
    /// The checks that count for all its instances, by their ids. Nothing runs them: a status stays
    /// until a client writes another.
    #[serde(skip_serializing_if = "is_default")]
    pub checks: BTreeMap<String, CheckState>,
}

impl OutsideNode {
    /// The key in [`ServiceEntry::extra`] of an instance that has no address of its own, and got
    /// the host name of its node.
    pub const LENT_ADDRESS: &str = "HasNodeAddress";

    /// A node without metadata and checks.
    pub fn new(name: &str, address: &str) -> Self {
        OutsideNode {
            name: name.to_owned(),
            address: address.to_owned(),
            ..OutsideNode::default()
        }
    }

    /// What tells it apart from other nodes. Two datacenters can each have a node with one name.
    pub fn identity(&self) -> String {
        match self.datacenter.as_str() {
            "" => self.name.to_lowercase(),
            // No name has a line break.
            datacenter => format!("{}\n{datacenter}", self.name).to_lowercase(),
        }
    }

    /// One node from its copies in several entries, the oldest one first. That one counts, with the
    /// checks on which all agree.
    ///
    /// A change of the node rewrites all copies. They differ only after a write of one entry, whose
    /// grant may cover no other service.
    pub fn of_copies<'a>(
        mut copies: impl DoubleEndedIterator<Item = &'a OutsideNode>,
    ) -> Option<Self> {
        let mut node = copies.next()?.clone();
        for copy in copies {
            node.checks
                .retain(|id, check| copy.checks.get(id) == Some(&*check));
        }
        Some(node)
    }

    fn without_checks(&self) -> Self {
        OutsideNode {
            checks: BTreeMap::new(),
            ..self.clone()
        }
    }
}

/// Gives an instance what the node in its own entry, `copy`, has beyond the `shared` node. So only
/// that entry can move or stop it.
pub fn keep_own_node(service: &mut ServiceEntry, copy: &OutsideNode, shared: &OutsideNode) {
    for (id, check) in copy
        .checks
        .iter()
        .filter(|(id, _)| !shared.checks.contains_key(*id))
    {
        let mut id = id.clone();
        while service.checks.contains_key(&id) {
            id.push('+');
        }
        service.checks.insert(
            id,
            CheckState {
                instance: service.key().to_string(),
                ..check.clone()
            },
        );
    }
    service.extra.remove(OWN_NODE);
    let own = copy.without_checks();
    if own != shared.without_checks() {
        service
            .extra
            .insert(OWN_NODE.to_owned(), serde_json::json!(own));
    }
    if !service.address.is_empty() {
        return;
    }
    if copy.address != shared.address {
        service.address.clone_from(&copy.address);
    } else if shared.address.parse::<IpAddr>().is_err() {
        service.address.clone_from(&shared.address);
        service
            .extra
            .insert(OutsideNode::LENT_ADDRESS.to_owned(), true.into());
    }
}

/// The node of an instance outside the cluster, without checks, if the entries of other instances
/// describe it differently.
pub fn own_node(service: &ServiceEntry) -> Option<OutsideNode> {
    OutsideNode::deserialize(service.extra.get(OWN_NODE)?).ok()
}
