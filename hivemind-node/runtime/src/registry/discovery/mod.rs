//! Shows the hosts in the registry to the roles of this node. DNS servers, proxies and applications
//! find them in the view, like the services that hosts publish themselves.
//!
//! An endpoint on `localhost` belongs to the member through which it was registered, and so does
//! one with the address or name of a member. Any other address is a host outside the cluster. A
//! private address that is registered on a ship means a machine of that ship. An entry can also
//! name a node outside the cluster, as Consul's catalog does. All entries with that name are one
//! host. `hivemind problems` reports an entry that the roles do not get completely.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::IpAddr;
use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use hivemind_api::registry::TABLE;
use hivemind_api::registry::entry::IGNORE_DNS_PROBLEMS;
use hivemind_core::cluster_state::ClusterState;
use hivemind_core::ids::NodeId;
use hivemind_core::machine::MachineInput;
use hivemind_core::problem::ProblemKind;
use hivemind_core::regions::{Revision, StreamName, Subject, TableCopy};
use hivemind_core::view::View;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_core::{ProblemSubject, Source, SourceState, Symptom, keys};
use hivemind_sections::catalog::{OutsideNode, RegistryHost, ServiceEntry, is_site_local, names};
use hivemind_sections::{Datacenters, ON_EPHEMERAL_HOST, RemoteServices, keep_own_node};
use tokio::sync::watch;
use tokio::time::timeout;

use super::announced::Announced;
use super::catch_up::{until_caught_up, until_members_are_current};
use super::instances::{EntryInstances, Target, service_in};
use super::name_owners::NameOwners;
use crate::NodeHandle;
use crate::table_copies::KeptTable;

/// The maximum number of registered endpoints on one host. After each change, the roles read all of
/// them again.
const MAX_ENDPOINTS_PER_HOST: usize = 4_096;
/// A change of a host with more endpoints is followed by a pause, in which further changes collect.
/// Otherwise, registering many would take quadratic time, partly on the thread of the protocol.
const UNPACED_ENDPOINTS: usize = 64;
/// The pause for each further endpoint. The roles need about a tenth of that to read it.
const PAUSE_PER_ENDPOINT: Duration = Duration::from_micros(100);
/// The maximum number of entries that are problems of their own. One more problem counts the
/// others.
const MAX_LISTED: usize = 500;

/// The task that keeps [`View::registered`] up to date.
pub(crate) struct ServiceDiscovery {
    node: NodeHandle,
    table: StreamName,
    copies: watch::Receiver<KeptTable>,
    remote_services: RemoteServices,
}

impl ServiceDiscovery {
    /// Call it before [`TableCopies::load`](crate::table_copies::TableCopies::load).
    pub(crate) fn new(node: NodeHandle, remote_services: RemoteServices) -> Self {
        let table = StreamName::new(TABLE).expect("a valid name");
        let copies = node.table_copies.keep_instances();
        ServiceDiscovery {
            node,
            table,
            copies,
            remote_services,
        }
    }

    /// Runs until the node stops.
    pub(crate) async fn run(&mut self) {
        let ServiceDiscovery {
            node,
            table,
            copies,
            remote_services,
        } = self;
        let mut views = node.clone();
        let mut registered = RegisteredServices {
            remote_services: remote_services.clone(),
            ..RegisteredServices::default()
        };
        let mut last = TableCopy::new(table.clone());
        let mut caught_up = pin!(until_caught_up(node, table, copies.clone()));
        let mut state_of_copy = SourceState::Stored;
        let mut reported = SourceState::Missing;
        let mut has_news = false;
        let mut members = pin!(until_members_are_current(node));
        let mut awaits_members = false;
        while let Some(view) = node.wait_for_view(|_| true).await {
            let (copy, state) = match copies.borrow_and_update().clone() {
                KeptTable::Awaited => (TableCopy::new(table.clone()), SourceState::Missing),
                KeptTable::Absent => (TableCopy::new(table.clone()), state_of_copy),
                KeptTable::Copied(copy) => (*copy, state_of_copy),
            };
            let changes = registered.update(&copy, &copy.changed_since(&last), &view);
            last = copy;
            if !changes.is_empty() {
                node.send_input(MachineInput::Registered { hosts: changes })
                    .await;
                has_news = true;
            }
            // The entries go first, because this report can complete the view.
            if std::mem::take(&mut has_news) || state != reported {
                node.send_input(MachineInput::SourceChanged {
                    source: Source::Registry,
                    state,
                })
                .await;
                reported = state;
            }
            if std::mem::take(&mut registered.has_new_problems) {
                let symptom = |message: String| {
                    Symptom::new(ProblemKind::Role, "registry-entries", message)
                        .about(ProblemSubject::Cluster)
                };
                node.report_symptoms(
                    "registered services",
                    registered.problems().into_iter().map(symptom).collect(),
                );
            }
            if !awaits_members && std::mem::take(&mut registered.may_lack_hosts) {
                members.set(until_members_are_current(node));
                awaits_members = true;
            }
            let pause = std::mem::take(&mut registered.pause);
            if !pause.is_zero() && timeout(pause, node.stopped()).await.is_ok() {
                return;
            }
            tokio::select! {
                () = &mut members, if awaits_members => awaits_members = false,
                changed = copies.changed() => match changed {
                    Ok(()) => has_news = true,
                    Err(_) => return,
                },
                changed = views.changed() => if changed.is_none() { return },
                () = &mut caught_up, if state_of_copy != SourceState::Current => state_of_copy = SourceState::Current,
                _ = node.stopped() => return,
            }
        }
    }
}

/// An address that identifies a machine. Several ships can have the same private addresses.
#[derive(PartialEq, Eq, Hash)]
struct ScopedAddress {
    address: IpAddr,
    ship: Option<String>,
}

impl ScopedAddress {
    /// What an address means on a host.
    fn new(address: IpAddr, host: Option<&MemberInfo>) -> Self {
        let ship = host
            .filter(|host| host.is_aboard() && is_site_local(address))
            .and_then(MemberInfo::site);
        ScopedAddress {
            address,
            ship: ship.map(str::to_owned),
        }
    }

    fn in_entry(address: IpAddr, entry: &EntryInstances, view: &View) -> Self {
        Self::new(
            address,
            entry
                .origin
                .as_ref()
                .and_then(|name| view.cluster_state.host_by_name(name))
                .map(AsRef::as_ref),
        )
    }

    /// The id of the host outside the cluster that has this address.
    fn outside_host(&self) -> NodeId {
        match (self.address, &self.ship) {
            (address, Some(ship)) => outside_id(format!("{address}@{ship}").as_bytes()),
            (IpAddr::V4(address), None) => outside_id(&address.octets()),
            (IpAddr::V6(address), None) => outside_id(&address.octets()),
        }
    }
}

/// An entry, and where its instances run now.
struct ResolvedEntry {
    entry: EntryInstances,
    /// The host of each instance, or that of its outside node. `None`: it is not a member, or the
    /// outside node has the name of one.
    hosts: Vec<Option<NodeId>>,
}

impl ResolvedEntry {
    fn services_on(&self, host: NodeId) -> impl Iterator<Item = &(Target, ServiceEntry)> {
        self.entry
            .instances
            .iter()
            .zip(&self.hosts)
            .filter(move |(_, own)| **own == Some(host))
            .map(|(instance, _)| instance)
    }

    /// Whether it is bound, and all its instances are on a host that was removed as failed.
    fn is_bound_to_down_host(&self, view: &View) -> bool {
        let state = &view.cluster_state;
        let is_down = |host: &Option<NodeId>| {
            host.is_some_and(|host| {
                (!state.is_member(host) || state.is_dormant(host))
                    && state.absent_by_id().contains_key(&host)
            })
        };
        self.entry.is_bound
            && self.entry.fault.is_none()
            && !self.hosts.is_empty()
            && self.hosts.iter().all(is_down)
    }

    /// Why the roles do not get all endpoints. It is not a fault if they disappear with the member
    /// that has registered them.
    fn fault(&self) -> Option<String> {
        if self.entry.ignores_problems {
            return None;
        }
        let unknown_name = || {
            self.entry
                .instances
                .iter()
                .zip(&self.hosts)
                .find_map(|instance| match instance {
                    ((Target::Member(name), _), None) => {
                        Some(format!("an endpoint names {name}, which is not a member"))
                    }
                    _ => None,
                })
        };
        let taken_name = || {
            if self.hosts != [None] {
                return None;
            }
            let node = self.entry.outside_node.as_ref()?;
            Some(format!(
                "its node has the name of the host {}",
                names::host_of_node(&node.name)?
            ))
        };
        self.entry
            .fault
            .clone()
            .or_else(unknown_name)
            .or_else(taken_name)
    }
}

/// The services in the registry, by entry and by host.
#[derive(Default)]
struct RegisteredServices {
    remote_services: RemoteServices,
    announced: Announced,
    name_owners: NameOwners,
    entries: BTreeMap<Subject, ResolvedEntry>,
    /// The entries that were deleted while their hosts are down. They stay until these return.
    outlived: BTreeSet<Subject>,
    /// The entries with an endpoint on each host.
    entries_of: BTreeMap<NodeId, BTreeSet<Subject>>,
    /// What the view has for each host.
    shown: BTreeMap<NodeId, RegistryHost>,
    /// The entries that the roles do not get completely, with the reason.
    faults: BTreeMap<Subject, String>,
    /// The entries for which a host has no capacity.
    over_capacity: BTreeMap<NodeId, Vec<Subject>>,
    /// The problem of each outside node whose entries have different addresses.
    disputes: BTreeMap<NodeId, String>,
    has_new_problems: bool,
    /// How long the next update must wait. See [`UNPACED_ENDPOINTS`].
    pause: Duration,
    /// Whether an entry may belong to a host that the node does not know. A ship that uses only
    /// some services learns late of new hosts.
    may_lack_hosts: bool,
    /// The state of the cluster for which the hosts were found. `None` before the first update.
    cluster_state: Option<ClusterState>,
    by_address: HashMap<ScopedAddress, NodeId>,
    datacenters: Datacenters,
}

impl RegisteredServices {
    /// Handles changes of entries and members. Returns the hosts for which something else is
    /// registered now.
    fn update(
        &mut self,
        copy: &TableCopy,
        changed: &[Subject],
        view: &View,
    ) -> Vec<(NodeId, Option<Bytes>)> {
        let mut affected = BTreeSet::new();
        let announced = self.announced.update(view, copy.revision());
        if self.cluster_state.is_none() {
            // After a restart of the task, the view and the problems are those of its last run.
            self.shown = view
                .registered
                .keys()
                .map(|host| (*host, RegistryHost::default()))
                .collect();
            affected.extend(self.shown.keys());
            self.has_new_problems = true;
        } else if changed.is_empty() && announced.is_empty() && self.entries.is_empty() {
            return Vec::new();
        }
        let members = view.cluster_state.members();
        let absent = view.cluster_state.absent_by_id();
        let is_outdated = |known: &ClusterState| {
            !known.members().ptr_eq(members)
                || !known.absent_by_id().ptr_eq(absent)
                || !known.shares_datacenters(&view.cluster_state)
        };
        if self.cluster_state.as_ref().is_none_or(is_outdated) {
            self.datacenters = Datacenters::of(view);
            self.cluster_state = Some(view.cluster_state.clone());
            // Members come last, so they win the address of a host that is down.
            let hosts = absent
                .values()
                .map(|host| &host.member)
                .chain(members.values());
            let by_address = hosts.flat_map(|host| {
                host.addresses.iter().map(move |peer| {
                    (
                        ScopedAddress::new(peer.ip().to_canonical(), Some(host)),
                        host.node,
                    )
                })
            });
            self.by_address = by_address.collect();
            let has_moved =
                |resolved: &ResolvedEntry| self.hosts_of(&resolved.entry, view) != resolved.hosts;
            let moved: Vec<Subject> = self
                .entries
                .iter()
                .filter(|(_, resolved)| has_moved(resolved))
                .map(|(key, _)| key.clone())
                .collect();
            moved
                .iter()
                .for_each(|key| self.read_entry(copy, key, view, &mut affected));
        }
        // A dormant host returns with the same id, so its entries have not moved.
        let has_returned = |key: &Subject| {
            self.entries
                .get(key)
                .is_none_or(|resolved| !resolved.is_bound_to_down_host(view))
        };
        let ended: Vec<Subject> = self
            .outlived
            .iter()
            .filter(|key| has_returned(key))
            .cloned()
            .collect();
        for key in &ended {
            self.outlived.remove(key);
            self.read_entry(copy, key, view, &mut affected);
        }
        changed
            .iter()
            .chain(&announced)
            .for_each(|key| self.read_entry(copy, key, view, &mut affected));
        for key in self.name_owners.update(view) {
            self.read_entry(copy, &key, view, &mut affected);
        }
        affected
            .into_iter()
            .filter_map(|host| Some((host, self.show(host, copy.revision(), view)?)))
            .collect()
    }

    /// Reads an entry again. Adds its former and its current hosts to `affected`.
    fn read_entry(
        &mut self,
        copy: &TableCopy,
        key: &Subject,
        view: &View,
        affected: &mut BTreeSet<NodeId>,
    ) {
        // Without its last entry, a lost service would look as if it had never existed.
        if copy.get(key).is_none()
            && self
                .entries
                .get(key)
                .is_some_and(|former| former.is_bound_to_down_host(view))
        {
            self.outlived.insert(key.clone());
            return;
        }
        affected.extend(
            self.entries
                .remove(key)
                .into_iter()
                .flat_map(|former| former.hosts)
                .flatten(),
        );
        let former_fault = self.faults.remove(key);
        let entry = self.announced.instances(key, copy);
        self.name_owners.note_entry(key, entry.as_ref());
        if let Some(mut entry) = entry {
            self.name_owners.remove_foreign(key, &mut entry);
            if self.remote_services.labels().is_some() && !self.is_of_own_site(&entry, view) {
                entry
                    .instances
                    .retain(|(_, service)| self.remote_services.includes(&service.name));
            }
            let resolved = ResolvedEntry {
                hosts: self.hosts_of(&entry, view),
                entry,
            };
            let has_unknown_host = resolved
                .hosts
                .iter()
                .any(|host| host.is_none_or(|host| host.is_outside()));
            self.may_lack_hosts |= has_unknown_host && self.remote_services.labels().is_some();
            for host in resolved.hosts.iter().flatten() {
                self.entries_of
                    .entry(*host)
                    .or_default()
                    .insert(key.clone());
                affected.insert(*host);
            }
            self.faults
                .extend(resolved.fault().map(|fault| (key.clone(), fault)));
            self.entries.insert(key.clone(), resolved);
        }
        self.has_new_problems |= self.faults.get(key) != former_fault.as_ref();
    }

    /// Whether an entry was registered in the site of this node, or has an instance there.
    fn is_of_own_site(&self, entry: &EntryInstances, view: &View) -> bool {
        let state = &view.cluster_state;
        let origin = entry
            .origin
            .as_ref()
            .and_then(|name| state.host_by_name(name));
        let hosts = self
            .hosts_of(entry, view)
            .into_iter()
            .flatten()
            .filter_map(|host| state.host(host));
        hosts.chain(origin).any(|host| host.site() == view.site())
    }

    /// The host that each instance belongs to. `None`: it is neither a member nor down.
    fn hosts_of(&self, entry: &EntryInstances, view: &View) -> Vec<Option<NodeId>> {
        if let Some(node) = &entry.outside_node {
            return vec![host_of_outside_node(node, entry, view)];
        }
        let owner = entry.owner.as_ref().and_then(|owner| owner.find(view));
        // Two datacenters can use the same address, and each must get only its own entries.
        let in_datacenter = |host: NodeId| match self.datacenter_of(entry, view) {
            Some(datacenter) => outside_id(format!("{host} in {datacenter}").as_bytes()),
            None => host,
        };
        let hosts = entry.instances.iter().map(move |(target, _)| match target {
            // The leader is about to delete the entry.
            _ if entry.owner.is_some() && owner.is_none() => None,
            _ if owner.is_some_and(|owner| target.leads_to(owner)) => owner.map(|owner| owner.node),
            Target::Origin(name) | Target::Member(name) => view
                .cluster_state
                .host_by_name(name)
                .map(|member| member.node),
            Target::HostName(name) => Some(in_datacenter(outside_id(name.as_bytes()))),
            Target::Address(address) => {
                let address = ScopedAddress::in_entry(*address, entry, view);
                Some(
                    self.by_address
                        .get(&address)
                        .copied()
                        .unwrap_or_else(|| in_datacenter(address.outside_host())),
                )
            }
            Target::OutsideNode => None,
        });
        hosts.collect()
    }

    /// The datacenter of the outside machines in an entry. Unless it names a node, the member that
    /// has registered it decides.
    fn datacenter_of(&self, entry: &EntryInstances, view: &View) -> Option<String> {
        match &entry.outside_node {
            Some(node) => Some(node.datacenter.to_lowercase()).filter(|name| !name.is_empty()),
            None => self.datacenters.of_host(
                view,
                view.cluster_state
                    .host_by_name(entry.origin.as_ref()?)?
                    .node,
            ),
        }
    }

    /// Returns what is registered for a host, if that has changed.
    fn show(&mut self, host: NodeId, revision: Revision, view: &View) -> Option<Option<Bytes>> {
        let mut keys = self.entries_of.remove(&host).unwrap_or_default();
        keys.retain(|key| {
            self.entries
                .get(key)
                .is_some_and(|resolved| resolved.hosts.contains(&Some(host)))
        });
        let over_capacity = self.entries_over_capacity(host, &keys);
        let entries = keys
            .iter()
            .filter(|key| over_capacity.binary_search(key).is_err())
            .filter_map(|key| self.entries.get(key));
        let entries: Vec<&ResolvedEntry> = entries.collect();
        let mut registered = registry_host(host, &entries, self.shown.get(&host), view);
        if host.is_outside() {
            registered.datacenter = entries
                .first()
                .and_then(|resolved| self.datacenter_of(&resolved.entry, view));
        }
        let paced = registered.entries.len().saturating_sub(UNPACED_ENDPOINTS);
        self.pause = self.pause.max(PAUSE_PER_ENDPOINT * paced as u32);
        let dispute = dispute_among(&entries);
        self.has_new_problems |= self.disputes.remove(&host) != dispute;
        self.disputes.extend(dispute.map(|problem| (host, problem)));
        self.has_new_problems |=
            self.over_capacity.remove(&host).unwrap_or_default() != over_capacity;
        self.over_capacity
            .extend((!over_capacity.is_empty()).then_some((host, over_capacity)));
        self.entries_of
            .extend((!keys.is_empty()).then_some((host, keys)));
        if registered == RegistryHost::default() {
            return self.shown.remove(&host).map(|_| None);
        }
        // An application that renews its entry every minute must not change the view each time.
        if self.shown.get(&host) == Some(&registered) {
            return None;
        }
        self.shown.insert(host, registered.clone());
        registered.revision = revision.0;
        Some(Some(registered.encode().into()))
    }

    /// The sorted entries that exceed the limit of a host. Smaller services have priority, so that
    /// one cannot crowd out the others. Among equal ones, a new entry does not displace an older
    /// one.
    fn entries_over_capacity(&self, host: NodeId, keys: &BTreeSet<Subject>) -> Vec<Subject> {
        let mut entries: Vec<_> = keys
            .iter()
            .filter_map(|key| self.entries.get_key_value(key))
            .collect();
        let mut sizes: BTreeMap<&str, usize> = BTreeMap::new();
        for (key, resolved) in entries.iter().copied() {
            *sizes.entry(service_in(key)).or_default() += resolved.services_on(host).count();
        }
        entries.sort_by_cached_key(|(key, resolved)| {
            (sizes[service_in(key)], resolved.entry.revision)
        });
        let mut capacity = MAX_ENDPOINTS_PER_HOST;
        entries.retain(|(_, resolved)| {
            capacity
                .checked_sub(resolved.services_on(host).count())
                .map(|left| capacity = left)
                .is_none()
        });
        entries
            .into_iter()
            .map(|(key, _)| key.clone())
            .collect::<BTreeSet<_>>()
            .into_iter()
            .collect()
    }

    /// Describes the entries that the roles do not get completely.
    fn problems(&self) -> Vec<String> {
        let faults = self.faults.iter().map(|(key, fault)| {
            format!("the entry /{key} is missing in DNS and proxies: {fault}. Correct the entry, or give it the field \"{IGNORE_DNS_PROBLEMS}\": true")
        });
        let over_capacity = self
            .over_capacity
            .values()
            .flatten()
            .map(|key| format!("the entry /{key} is missing in DNS and proxies: a host can have {MAX_ENDPOINTS_PER_HOST} registered endpoints; delete some"));
        let count = self.faults.len() + self.over_capacity.values().map(Vec::len).sum::<usize>();
        let others = (count > MAX_LISTED)
            .then(|| format!("{count} entries of the registry are missing in DNS and proxies; {MAX_LISTED} are listed"));
        others
            .into_iter()
            .chain(
                over_capacity
                    .chain(faults)
                    .chain(self.disputes.values().cloned())
                    .take(MAX_LISTED),
            )
            .collect()
    }
}

/// The problem of an outside node, if its entries have different addresses.
fn dispute_among(entries: &[&ResolvedEntry]) -> Option<String> {
    let mut copies = entries
        .iter()
        .filter_map(|resolved| resolved.entry.outside_node.as_ref());
    let first = copies.next()?;
    let other = copies.find(|copy| copy.address != first.address)?;
    Some(format!(
        "the entries of the outside node {:?} have the addresses {:?} and {:?}; send only the \
         node with its correct address to /v1/catalog/register",
        first.name, first.address, other.address
    ))
}

/// What these entries have for a host, without a revision and a datacenter. `former` is the last
/// result.
fn registry_host(
    host: NodeId,
    entries: &[&ResolvedEntry],
    former: Option<&RegistryHost>,
    view: &View,
) -> RegistryHost {
    // The grant for one entry must not move the name of its node. So the node keeps its address
    // while any entry has it.
    let agreed = former
        .filter(|former| !former.is_disputed)
        .and_then(|former| former.outside_node.as_ref());
    let has_stayed = |entry: &EntryInstances| {
        entry
            .outside_node
            .as_ref()
            .zip(agreed)
            .is_some_and(|(copy, node)| copy.address == node.address)
    };
    let mut by_age: Vec<&EntryInstances> = entries.iter().map(|resolved| &resolved.entry).collect();
    by_age.sort_by_cached_key(|entry| (!has_stayed(entry), entry.revision));
    let mut registered = RegistryHost {
        is_disputed: dispute_among(entries).is_some() && !by_age.iter().copied().any(has_stayed),
        outside_node: OutsideNode::of_copies(
            by_age
                .iter()
                .filter_map(|entry| entry.outside_node.as_ref()),
        ),
        ..Default::default()
    };
    let mut address = by_age
        .first()
        .and_then(|oldest| address_of_outside_node(oldest, view));
    let mut ids = BTreeSet::new();
    for resolved in entries {
        for (target, service) in resolved.services_on(host) {
            let mut service = service.clone();
            if let Some((copy, node)) = resolved
                .entry
                .outside_node
                .as_ref()
                .zip(registered.outside_node.as_ref())
            {
                keep_own_node(&mut service, copy, node);
            }
            // The entry of another service can have the same id. Neither instance may hide the
            // other.
            if let Some(id) = &mut service.id {
                while !ids.insert(id.clone()) {
                    id.push('+');
                }
            }
            if resolved
                .entry
                .owner
                .as_ref()
                .and_then(|owner| owner.find(view))
                .is_some_and(|owner| owner.node == host)
            {
                service
                    .extra
                    .insert(ON_EPHEMERAL_HOST.to_owned(), true.into());
            }
            registered.entries.push(service);
            if let Target::Address(ip) = target
                && host.is_outside()
            {
                address = Some(ScopedAddress::in_entry(*ip, &resolved.entry, view));
            }
        }
    }
    registered.address = address.as_ref().map(|scoped| scoped.address);
    registered.ship = address.and_then(|scoped| scoped.ship);
    registered
}

/// `None` if the entry has no such node, or that has a host name.
fn address_of_outside_node(entry: &EntryInstances, view: &View) -> Option<ScopedAddress> {
    let address = entry.outside_node.as_ref()?.address.parse().ok()?;
    Some(ScopedAddress::in_entry(address, entry, view))
}

/// `None` if a host of the cluster has this name, and so the DNS name of the node.
fn host_of_outside_node(node: &OutsideNode, entry: &EntryInstances, view: &View) -> Option<NodeId> {
    if names::host_of_node(&node.name)
        .is_some_and(|name| view.cluster_state.host_by_name(&name).is_some())
    {
        return None;
    }
    let ship = address_of_outside_node(entry, view)
        .and_then(|address| address.ship)
        .unwrap_or_default();
    Some(outside_id(
        format!("node {ship}@{}", node.identity()).as_bytes(),
    ))
}

fn outside_id(address: &[u8]) -> NodeId {
    let digest = keys::hash(&[address]);
    NodeId::outside(
        digest
            .0
            .iter()
            .take(6)
            .fold(0, |number, byte| number << 8 | u64::from(*byte)),
    )
}

#[cfg(test)]
mod tests;
