//! `/v1/catalog/register` and `/v1/catalog/deregister`: services outside the cluster, as entries of
//! the registry.

use std::collections::BTreeMap;

use hivemind_api::registry::{Entry, EntryPath, OutsideService, TABLE};
use hivemind_client::internal::{KeyPages, NodeSide as _, RecordSelection, Requests as _};
use hivemind_client::{
    ClientError, Consistency, NewRecord, Revision, StreamConfig, StreamName, Subject, SubjectFilter,
};
use hivemind_sections::catalog::{CheckState, OutsideNode, ServiceEntry, names};
use hivemind_sections::limits::short_line;
use hivemind_sections::{Health, HealthStatus};
use hivemind_types::ids::NodeName;
use hivemind_types::view::View;
use hivemind_types::wire::region::RegionName;
use tokio::time::timeout;

use super::fields::{Fields, decode};
use super::registration::{extra, status};
use super::reply::{Refusal, Reply, json};
use super::request::{READY_TIMEOUT, Request};
use super::scope;
use crate::directory::Directory;

/// How often a request starts again because another one has changed the same node.
const MAX_ATTEMPTS: usize = 8;

/// What the registry has for one node.
///
/// Each entry has its own copy of the node, and changes only as the request says. Otherwise, a
/// client with a wide grant would spread what the writer of one service has put into its entry.
#[derive(Clone, PartialEq)]
struct NodeState {
    /// The oldest one is first. With an entry without a service, the node outlasts its services.
    entries: Vec<OutsideService>,
}

/// An entry as it was read.
struct StoredEntry {
    revision: Revision,
    origin: Option<NodeName>,
    content: OutsideService,
}

type StoredEntries = BTreeMap<Subject, StoredEntry>;

fn label_in(entry: &OutsideService) -> Option<String> {
    entry.service.as_ref().map(ServiceEntry::label)
}

/// A node as a request describes it, with what a request does not replace.
fn updated(known: &OutsideNode, described: &OutsideNode) -> OutsideNode {
    let mut node = described.clone();
    // A node that all datacenters have stays in all.
    node.datacenter.clone_from(&known.datacenter);
    node.checks.clone_from(&known.checks);
    node
}

impl NodeState {
    fn of(stored: &StoredEntries) -> Self {
        let mut entries: Vec<_> = stored.values().collect();
        entries.sort_by_cached_key(|entry| entry.revision);
        NodeState {
            entries: entries
                .into_iter()
                .map(|entry| entry.content.clone())
                .collect(),
        }
    }

    /// The copy of the node for an instance. It comes from its own entry, or else from the most
    /// closely related one.
    fn node_for(&self, service: Option<&ServiceEntry>) -> Option<OutsideNode> {
        let label = service.map(ServiceEntry::label);
        let id = service.and_then(|service| service.id.as_deref());
        let related = self
            .entries
            .iter()
            .filter(|entry| entry.service.is_none() || label_in(entry) == label);
        let closest = related.max_by_key(|entry| (entry.id() == id, entry.service.is_some()));
        closest
            .map(|entry| entry.node.clone())
            .or_else(|| OutsideNode::of_copies(self.entries.iter().map(|entry| &entry.node)))
    }

    /// Whether a new service could get an address that only the writer of another service has
    /// chosen.
    fn lacks_address_for(&self, service: &ServiceEntry) -> bool {
        let has_related = self
            .entries
            .iter()
            .any(|entry| entry.service.is_none() || label_in(entry) == Some(service.label()));
        !has_related
            && self
                .entries
                .iter()
                .any(|entry| entry.node.address != self.entries[0].node.address)
    }

    fn register(&mut self, named: &OutsideNode, fields: &Fields) -> Result<(), Refusal> {
        let keeps_node = !self.entries.is_empty() && fields.get::<bool>("SkipNodeUpdate")?;
        let described = if keeps_node {
            None
        } else {
            Some(read_node(&named.name, fields)?)
        };
        let service = if fields.is_set("Service") {
            Some(read_service(&fields.get("Service")?)?)
        } else {
            None
        };
        if keeps_node
            && service
                .as_ref()
                .is_some_and(|service| self.lacks_address_for(service))
        {
            return Err(Refusal::bad(
                "the services of this node disagree about its address; send the Address, without SkipNodeUpdate",
            ));
        }
        let mut checks: Vec<Fields> = fields.get("Checks")?;
        if fields.is_set("Check") {
            checks.push(fields.get("Check")?);
        }
        let mut node = self
            .node_for(service.as_ref())
            .unwrap_or_else(|| named.clone());
        if let Some(described) = &described {
            node = updated(&node, described);
            // A client that only repeats the node needs no grant for an entry that disagrees.
            let is_repeated = self
                .entries
                .iter()
                .any(|entry| updated(&entry.node, described) == entry.node);
            if !is_repeated || (service.is_none() && checks.is_empty()) {
                for entry in &mut self.entries {
                    entry.node = updated(&entry.node, described);
                }
            }
        }
        match service {
            Some(service) => self.put_service(node, service),
            None if self.entries.is_empty() => self.entries.push(OutsideService::new(node, None)),
            None => {}
        }
        for check in &checks {
            let (id, check) = read_check(&named.name, check)?;
            self.put_check(&id, &check)?;
        }
        Ok(())
    }

    /// Replaces the instance with this id, and keeps its checks.
    fn put_service(&mut self, node: OutsideNode, mut service: ServiceEntry) {
        let with_id = self
            .entries
            .iter_mut()
            .filter(|entry| entry.id() == service.id.as_deref());
        match with_id.max_by_key(|entry| label_in(entry) == Some(service.label())) {
            Some(former) => {
                service.checks = former.service.take().unwrap_or_default().checks;
                *former = OutsideService::new(node, Some(service));
            }
            None => self.entries.push(OutsideService::new(node, Some(service))),
        }
    }

    /// The checks of the instance with this id. For the empty id, those of each copy of the node.
    fn checks_of(&mut self, instance: &str) -> Vec<&mut BTreeMap<String, CheckState>> {
        if instance.is_empty() {
            return self
                .entries
                .iter_mut()
                .map(|entry| &mut entry.node.checks)
                .collect();
        }
        let with_id = self
            .entries
            .iter_mut()
            .filter(|entry| entry.id() == Some(instance));
        with_id
            .filter_map(|entry| entry.service.as_mut())
            .map(|service| &mut service.checks)
            .collect()
    }

    fn put_check(&mut self, id: &str, check: &CheckState) -> Result<(), Refusal> {
        // A check can move from another instance. A mere report changes no other entry.
        if !self
            .checks_of(&check.instance)
            .iter()
            .any(|checks| checks.contains_key(id))
        {
            self.remove_check(id);
        }
        let all = self.checks_of(&check.instance);
        if all.is_empty() {
            return Err(Refusal::failed(format!(
                "Missing service registration: this node has no service with the ID {:?}",
                check.instance
            )));
        }
        for checks in all {
            checks.insert(id.to_owned(), check.clone());
        }
        Ok(())
    }

    fn remove_check(&mut self, id: &str) {
        for entry in &mut self.entries {
            entry.node.checks.remove(id);
            if let Some(service) = &mut entry.service {
                service.checks.remove(id);
            }
        }
    }

    fn deregister(&mut self, fields: &Fields) -> Result<(), Refusal> {
        if let Some(id) = fields.text("ServiceID")? {
            let node = self.node_for(None);
            self.entries.retain(|entry| entry.id() != Some(id.as_str()));
            // A failing check of the node must also count for its next service.
            if let Some(node) = node
                && self.entries.is_empty()
                && !node.checks.is_empty()
            {
                self.entries.push(OutsideService::new(node, None));
            }
        } else if let Some(id) = fields.text("CheckID")? {
            self.remove_check(&id);
        } else {
            self.entries.clear();
        }
        Ok(())
    }
}

fn read_node(name: &str, fields: &Fields) -> Result<OutsideNode, Refusal> {
    let address = fields.required(
        "Address",
        "Must provide address: an IP address or a host name",
    )?;
    let mut node = OutsideNode::new(name, &address);
    node.id = fields.get("ID")?;
    node.meta = fields.pairs("NodeMeta")?;
    node.tagged_addresses = fields.get("TaggedAddresses")?;
    Ok(node)
}

fn read_service(fields: &Fields) -> Result<ServiceEntry, Refusal> {
    let name = fields.required(
        "Service",
        "Must provide service name in the field Service.Service",
    )?;
    let id = fields.text("ID")?.unwrap_or_else(|| name.clone());
    let mut service = OutsideService::instance(&id, &name, fields.get("Port")?);
    service.address = fields.get("Address")?;
    service.tags = fields.get("Tags")?;
    service.meta = fields.pairs("Meta")?;
    service.extra = extra(fields)?;
    service.weight = fields
        .get::<Fields>("Weights")?
        .get::<u16>("Passing")?
        .max(1);
    Ok(service)
}

fn read_check(node: &str, fields: &Fields) -> Result<(String, CheckState), Refusal> {
    if let Some(other) = fields
        .text("Node")?
        .filter(|other| other.to_lowercase() != node.to_lowercase())
    {
        return Err(Refusal::bad(format!(
            "check node {other:?} does not match node {node:?}"
        )));
    }
    let id = fields
        .text("CheckID")?
        .or(fields.text("Name")?)
        .ok_or_else(|| Refusal::bad("Missing check name"))?;
    let health = Health {
        status: status(fields)?.unwrap_or(HealthStatus::Failing),
        output: short_line(&fields.get::<String>("Output")?),
    };
    let check = CheckState {
        name: fields.get("Name")?,
        notes: fields.get("Notes")?,
        instance: fields.get("ServiceID")?,
        kind: fields.get("Type")?,
        health,
    };
    Ok((id, check))
}

/// The node in a request, with only its name, and its datacenter if the cluster has several.
fn named_node(request: &Request<'_>, fields: &Fields) -> Result<OutsideNode, Refusal> {
    let in_query = scope::datacenter(|name| request.text(name));
    let other = request.find_datacenter(fields.text("Datacenter")?.as_deref().or(in_query))?;
    let mut node = OutsideNode::new(&fields.required("Node", "Must provide node")?, "");
    node.datacenter = other.map_or_else(
        || request.datacenters().own().unwrap_or_default().to_owned(),
        |other| other.name,
    );
    Ok(node)
}

fn share_datacenter(one: &OutsideNode, other: &OutsideNode) -> bool {
    one.datacenter.is_empty()
        || other.datacenter.is_empty()
        || one.datacenter.eq_ignore_ascii_case(&other.datacenter)
}

/// The host of the cluster that a client means. `db1.example.org` is the host `db1` only with its
/// address: it can also be another machine.
fn host_named(view: &View, name: &str, address: &str) -> Option<NodeName> {
    let whole = names::host_of_node(name);
    let mut hosts =
        names::hosts_of_node(name).filter_map(|name| view.cluster_state.host_by_name(&name));
    let host = hosts.find(|host| {
        Some(&host.name) == whole.as_ref()
            || host
                .addresses
                .iter()
                .any(|own| own.ip().to_string() == address)
    })?;
    Some(host.name.clone())
}

pub(super) async fn register(request: &Request<'_>) -> Reply {
    let fields: Fields = decode(&request.body)?;
    let named = named_node(request, &fields)?;
    let name = &named.name;
    if let Some(host) = host_named(&*request.view()?, name, &fields.get::<String>("Address")?) {
        return Err(Refusal::bad(format!(
            "the node {name:?} is the host {host} of this cluster; send its services to /v1/agent/service/register on that host, or choose \
             another name"
        )));
    }
    if let Some(other) = other_node_with_id(
        &request.directory.borrow(),
        &named,
        &fields.get::<String>("ID")?,
    ) {
        return Err(Refusal::bad(format!(
            "the node {other:?} has this ID; to rename it, first deregister it"
        )));
    }
    let service: Fields = fields.get("Service")?;
    let written = if fields.is_set("Service") {
        read_service(&service).ok()
    } else {
        None
    };
    change(request, &named, written.as_ref(), |state| {
        state.register(&named, &fields)
    })
    .await
}

/// Consul would rename that node. If this registered a second one, the old address would stay in
/// rotation.
fn other_node_with_id(directory: &Directory, named: &OutsideNode, id: &str) -> Option<String> {
    let name = &named.name;
    let nodes = directory
        .hosts
        .values()
        .filter_map(|host| host.outside_node.as_ref())
        .filter(|node| share_datacenter(node, named));
    let with_id: Vec<_> = nodes
        .filter(|node| !id.is_empty() && node.id.eq_ignore_ascii_case(id))
        .collect();
    // An entry that copies the id of a node must not block its changes.
    if with_id
        .iter()
        .any(|node| node.name.to_lowercase() == name.to_lowercase())
    {
        return None;
    }
    with_id.first().map(|other| other.name.clone())
}

pub(super) async fn deregister(request: &Request<'_>) -> Reply {
    let fields: Fields = decode(&request.body)?;
    let named = named_node(request, &fields)?;
    let name = &named.name;
    let host = host_named(&*request.view()?, name, "");
    let edit = |state: &mut NodeState| match &host {
        Some(host) if state.entries.is_empty() => Err(Refusal::bad(format!(
            "the node {name:?} is the host {host} of this cluster; use /v1/agent/service/deregister on that host, or `hivemind member delete`"
        ))),
        Some(_) | None => state.deregister(&fields),
    };
    change(request, &named, None, edit).await
}

/// Changes the entries of a node: all of them or none. The instance `written` is written even if it
/// is the same, which needs the permission.
async fn change(
    request: &Request<'_>,
    named: &OutsideNode,
    written: Option<&ServiceEntry>,
    edit: impl Fn(&mut NodeState) -> Result<(), Refusal>,
) -> Reply {
    let registry = request.registry()?;
    let view = request.view()?;
    let own_name = &view.member(view.node).ok_or_else(Refusal::no_leader)?.name;
    let mut directory = request.directory.clone();
    for _ in 0..MAX_ATTEMPTS {
        let stored = read_entries(request, named).await?;
        let has_table = stored.is_some();
        let stored = stored.unwrap_or_default();
        let before = NodeState::of(&stored);
        let mut after = before.clone();
        edit(&mut after)?;
        let records = records_for(&after, stored, written, own_name)?;
        if records.is_empty() {
            return Ok(json(&true));
        }
        if !has_table {
            registry
                .clone()
                .with_retry(None)
                .create_stream(TABLE, StreamConfig::table())
                .await?;
        }
        let shown = |directory: &Directory| directory.hosts_named(&named.name);
        let former = shown(&directory.borrow());
        match registry.write(&table(), records).await {
            Err(error) if error.is_conflict() => continue,
            result => result?,
        };
        if after != before && !registry.was_repeated() {
            // The change is stored, even if it is not visible in time.
            drop(
                timeout(
                    READY_TIMEOUT,
                    directory
                        .wait_for(|directory| !directory.is_complete || shown(directory) != former),
                )
                .await,
            );
        }
        return Ok(json(&true));
    }
    Err(ClientError::Busy.into())
}

/// The writes and deletions that lead from the stored entries to a state. Each is refused if its
/// entry has changed meanwhile.
fn records_for(
    state: &NodeState,
    mut stored: StoredEntries,
    written: Option<&ServiceEntry>,
    own_name: &NodeName,
) -> Result<Vec<NewRecord>, Refusal> {
    // The origin says to which ship a private address belongs. It stays as long as the address
    // does.
    let origins: BTreeMap<String, NodeName> = stored
        .values()
        .filter_map(|entry| Some((entry.content.node.address.clone(), entry.origin.clone()?)))
        .collect();
    let mut records = Vec::new();
    for content in &state.entries {
        let (path, entry) = content.to_entry().map_err(Refusal::bad)?;
        let former = stored.remove(&path.subject());
        let origin = match &former {
            Some(former) if former.content.node.address == content.node.address => {
                former.origin.clone()
            }
            Some(_) | None => origins.get(&content.node.address).cloned(),
        };
        let origin = origin.unwrap_or_else(|| own_name.clone());
        let is_named = written.is_some_and(|named| {
            content.id() == named.id.as_deref() && label_in(content) == Some(named.label())
        });
        if is_named
            || former
                .as_ref()
                .is_none_or(|former| former.content != *content)
        {
            let expected = Some(former.map_or(Revision(0), |former| former.revision));
            records.push(NewRecord {
                expected,
                ..NewRecord::new(path.subject(), entry.into_body(Some(&origin)))
            });
        }
    }
    for (subject, former) in stored {
        records.push(NewRecord {
            expected: Some(former.revision),
            ..NewRecord::deletion(subject)
        });
    }
    Ok(records)
}

fn table() -> StreamName {
    StreamName::new(TABLE).expect("a valid name")
}

/// Reads with the permissions of this host: the client needs a grant only for the entries that
/// change. `None` if the table does not exist.
async fn read_entries(
    request: &Request<'_>,
    named: &OutsideNode,
) -> Result<Option<StoredEntries>, Refusal> {
    let node = &named.name;
    let region = request.node.region(RegionName::GLOBAL).without_copies();
    let mut pages = KeyPages::new(RecordSelection::new(
        table(),
        SubjectFilter::new("srv/*/*").expect("a valid filter"),
    ));
    let mut stored = StoredEntries::new();
    let label = names::label(&node.to_lowercase());
    while !pages.is_complete() {
        let page = match region
            .page(&pages.next_query(u32::MAX), Consistency::Latest)
            .await
        {
            Err(error) if error.is_missing_stream() => return Ok(None),
            page => page?,
        };
        pages.advance(&page);
        for record in page.records {
            let Some(path) = EntryPath::of(&record.subject)
                .filter(|path| path.name().as_str().starts_with(&label))
            else {
                continue;
            };
            let Some(entry) = Entry::of(&record) else {
                continue;
            };
            // No client gets an invalid entry; `hivemind problems` reports it.
            let Ok(Some(content)) = OutsideService::from_entry(&path, &entry) else {
                continue;
            };
            if content.node.name.to_lowercase() == node.to_lowercase()
                && share_datacenter(&content.node, named)
            {
                stored.insert(
                    record.subject.clone(),
                    StoredEntry {
                        revision: record.revision,
                        origin: entry.member(),
                        content,
                    },
                );
            }
        }
    }
    Ok(Some(stored))
}
