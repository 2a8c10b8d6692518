//! The catalog in Consul's terms: failures and drains are checks.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use hivemind_sections::catalog::{
    CatalogHost, CatalogInstance, CheckState, HostServices, OutsideNode, ServiceEntry, Viewpoint,
    is_absent,
};
use hivemind_sections::{
    CONSUL_ROLE, Datacenters, Health, HealthStatus, HostSection, Section as _,
};
use hivemind_types::ids::{NodeId, Seq};
use hivemind_types::role::{Role, RoleSpec};
use hivemind_types::view::{View, ViewChanges};
use imbl::OrdMap;

/// The check that fails while a host is down.
pub(crate) const HOST_CHECK: &str = "serfHealth";

/// The check that a drained host has.
pub(crate) const DRAIN_CHECK: &str = "_node_maintenance";

/// The start of the check that a drained instance has. Its id follows.
pub(crate) const SERVICE_DRAIN_CHECK: &str = "_service_maintenance:";

/// The kind of the checks that stand for drains.
pub(crate) const MAINTENANCE_KIND: &str = "maintenance";

/// The service that stands for the voters.
pub(crate) const VOTER_SERVICE: &str = "consul";

/// The pure half of the role `consul_api`.
#[derive(Clone, Copy, Debug, Default)]
pub struct ConsulApi;

/// Hosts by their names in lower case.
pub(crate) type Hosts = OrdMap<(String, NodeId), Arc<Host>>;

/// All hosts with their services. Cheap to clone; an update reads only the hosts that have changed.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Directory {
    pub(crate) hosts: Hosts,
    /// The hosts of each service, by its name in lower case.
    pub(crate) services: OrdMap<String, Hosts>,
    pub(crate) by_id: OrdMap<NodeId, Arc<Host>>,
    pub(crate) datacenters: Datacenters,
    /// The version of this node's own config.
    pub(crate) own_seq: Seq,
    pub(crate) is_complete: bool,
    /// The index of the responses that change with this directory. 0 until the API gets it.
    pub(crate) index: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Host {
    pub(crate) name: String,
    /// The start of its public key. `None` for a host outside the cluster.
    pub(crate) id: Option<[u8; 16]>,
    pub(crate) address: Option<IpAddr>,
    pub(crate) site: Option<String>,
    /// `None` if it is in all datacenters.
    pub(crate) datacenter: Option<String>,
    /// The labels of a member, or the metadata of an outside node.
    pub(crate) meta: BTreeMap<String, String>,
    /// What the registry says about a named host outside the cluster, without its checks.
    pub(crate) outside_node: Option<OutsideNode>,
    /// The instances by their ids, without their checks.
    pub(crate) instances: BTreeMap<String, Arc<ServiceEntry>>,
    /// All checks, by their ids.
    pub(crate) checks: BTreeMap<String, CheckState>,
    /// They depend on the past, so they are only set in the directory that the API gets.
    pub(crate) indexes: HostIndexes,
}

/// The indexes of a node, and those of its instances and checks by their ids.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct HostIndexes {
    pub(crate) node: Indexes,
    pub(crate) instances: BTreeMap<String, Indexes>,
    pub(crate) checks: BTreeMap<String, Indexes>,
}

/// The `CreateIndex` and `ModifyIndex` of an object.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Indexes {
    pub(crate) create: u64,
    pub(crate) modify: u64,
}

#[cfg(feature = "io")]
impl HostIndexes {
    pub(crate) fn of_instance(&self, id: &str) -> Indexes {
        self.instances.get(id).copied().unwrap_or_default()
    }

    pub(crate) fn of_check(&self, id: &str) -> Indexes {
        self.checks.get(id).copied().unwrap_or_default()
    }
}

fn check(name: &str, instance: &str, health: Health) -> CheckState {
    CheckState {
        name: name.to_owned(),
        notes: String::new(),
        instance: instance.to_owned(),
        kind: String::new(),
        health,
    }
}

fn maintenance(name: &str, instance: &str, reason: &str) -> CheckState {
    let failing = Health {
        status: HealthStatus::Failing,
        output: String::new(),
    };
    CheckState {
        notes: reason.to_owned(),
        kind: MAINTENANCE_KIND.to_owned(),
        ..check(name, instance, failing)
    }
}

impl Host {
    /// A host of the view, with what the catalog has for it.
    pub(crate) fn new(view: &View, node: NodeId, catalog: Option<&CatalogHost>) -> Option<Host> {
        let member = view.cluster_state.host(node);
        // Such a machine has nothing but its private address.
        if node.is_outside() && catalog.is_some_and(|host| host.placement.is_on_other_ship) {
            return None;
        }
        let placement = member
            .map(|member| Viewpoint::from(view).placement_of(member))
            .unwrap_or_default();
        let peer = member.and_then(|member| {
            member
                .addresses
                .iter()
                .find(|peer| !placement.withholds(peer.ip()))
        });
        let mut host = Host {
            name: member
                .map(|member| member.name.to_string())
                .or_else(|| catalog.map(CatalogHost::shown_name))?,
            id: member.and_then(|member| member.key.0.first_chunk().copied()),
            address: catalog
                .and_then(|host| host.usable_addresses().first().copied())
                .or(peer.map(SocketAddr::ip)),
            site: placement.site.clone(),
            datacenter: None,
            meta: catalog
                .map(|host| host.services.label_values())
                .unwrap_or_default(),
            outside_node: catalog.and_then(|host| host.outside_node.clone()),
            instances: BTreeMap::new(),
            checks: catalog
                .map(|host| host.services.host_checks.clone())
                .unwrap_or_default(),
            indexes: HostIndexes::default(),
        };
        if let Some(node) = &mut host.outside_node {
            host.meta.clone_from(&node.meta);
            node.checks.clear();
        }
        for instance in catalog
            .into_iter()
            .flat_map(CatalogHost::instances)
            // Consul's clients would take a worker for an upstream at the address of its host.
            .filter(|instance| !instance.is_withheld() && !instance.entry.is_worker)
        {
            host.add(instance, member.is_some_and(|member| member.is_drained));
        }
        if let Some(member) = member.filter(|member| member.is_drained) {
            let reason = member
                .drain_reason
                .as_ref()
                .map_or("", |reason| reason.as_str());
            host.checks.insert(
                DRAIN_CHECK.to_owned(),
                maintenance("Node Maintenance Mode", "", reason),
            );
        }
        if let Some(peer) = peer
            && view.cluster_state.is_voter(node)
        {
            let voter = Arc::new(ServiceEntry::new(VOTER_SERVICE, peer.port()));
            host.instances
                .entry(VOTER_SERVICE.to_owned())
                .or_insert(voter);
        }
        // Nothing probes a machine outside the cluster, so no check may say that it is alive.
        if node.is_outside() {
            return Some(host);
        }
        let (status, output) = match is_up(view, node) {
            true => (HealthStatus::Passing, "Agent alive and reachable"),
            false => (HealthStatus::Failing, "Agent not live or unreachable"),
        };
        host.checks.insert(
            HOST_CHECK.to_owned(),
            check(
                "Serf Health Status",
                "",
                Health {
                    status,
                    output: output.to_owned(),
                },
            ),
        );
        Some(host)
    }

    fn add(
        &mut self,
        CatalogInstance {
            entry, id, health, ..
        }: CatalogInstance<'_>,
        is_host_drained: bool,
    ) {
        // Clients of Consul choose only by the checks, so these must not pass with the results of a
        // former process.
        let is_outdated = entry.awaits_check
            && !is_host_drained
            && health.is_some_and(|health| health.status != HealthStatus::Failing);
        let mut entry = entry.clone();
        for (mut check_id, mut check) in std::mem::take(&mut entry.checks) {
            if is_outdated {
                check.health = Health {
                    status: HealthStatus::Failing,
                    output: String::new(),
                };
            }
            // A client can choose the id of a check in a host file. Neither result may hide the
            // other.
            while self.checks.contains_key(&check_id) {
                check_id.push('+');
            }
            self.checks.insert(
                check_id,
                CheckState {
                    instance: id.clone(),
                    ..check
                },
            );
        }
        if let Some(reason) = &entry.drain {
            self.checks.insert(
                format!("{SERVICE_DRAIN_CHECK}{id}"),
                maintenance("Service Maintenance Mode", &id, reason),
            );
        }
        self.instances.insert(id, Arc::new(entry));
    }

    /// The checks that count for an instance, with their ids.
    #[cfg(feature = "io")]
    pub(crate) fn checks_of(&self, id: &str) -> impl Iterator<Item = (&String, &CheckState)> {
        self.checks
            .iter()
            .filter(move |(_, check)| check.instance.is_empty() || check.instance == id)
    }

    fn service_names(&self) -> impl Iterator<Item = String> {
        self.instances
            .values()
            .map(|instance| instance.name.to_lowercase())
    }
}

/// Whether the daemon of a host runs. While it restarts, nothing checks its services, and the whole
/// machine may be off.
pub(crate) fn is_up(view: &View, node: NodeId) -> bool {
    // Only the voters can end an announced restart, but this node knows that it is back.
    let is_restarting = node != view.node && view.is_restarting(node);
    !is_restarting && view.is_reachable(node) && !view.has_failed(node) && !is_absent(view, node)
}

impl Directory {
    /// The hosts with this name, or else the member that it
    /// [stands for](hivemind_sections::catalog::names::hosts_of_node).
    #[cfg(feature = "io")]
    pub(crate) fn hosts_named(&self, name: &str) -> Hosts {
        let named = |name: &str| {
            let from_name = self.hosts.range((name.to_owned(), NodeId::NONE)..);
            Vec::from_iter(
                from_name
                    .take_while(|((found, _), _)| found == name)
                    .map(|(key, host)| (key.clone(), Arc::clone(host))),
            )
        };
        let mut hosts = named(&name.to_lowercase());
        if hosts.is_empty() {
            let candidates = hivemind_sections::catalog::names::hosts_of_node(name)
                .flat_map(|name| named(name.as_str()));
            hosts.extend(
                candidates
                    .filter(|((_, node), _)| !node.is_outside())
                    .take(1),
            );
        }
        hosts.into_iter().collect()
    }

    fn update_host(&mut self, view: &View, node: NodeId) {
        let catalog = CatalogHost::last_known(view, node).or_else(|| CatalogHost::of(view, node));
        let datacenter = self.datacenters.of_host(view, node);
        let host = Host::new(view, node, catalog.as_ref())
            .map(|host| Arc::new(Host { datacenter, ..host }));
        if host.as_ref() != self.by_id.get(&node) {
            self.set_host(node, host);
        }
    }

    /// Adds, replaces or removes a host.
    pub(crate) fn set_host(&mut self, node: NodeId, host: Option<Arc<Host>>) {
        if let Some(former) = self.by_id.remove(&node) {
            let key = (former.name.to_lowercase(), node);
            self.hosts.remove(&key);
            for name in former.service_names() {
                let rest = self.services.remove(&name).map(|hosts| hosts.without(&key));
                self.services.extend(
                    rest.filter(|rest| !rest.is_empty())
                        .map(|rest| (name, rest)),
                );
            }
        }
        let Some(host) = host else { return };
        let key = (host.name.to_lowercase(), node);
        for name in host.service_names() {
            self.services
                .entry(name)
                .or_default()
                .insert(key.clone(), Arc::clone(&host));
        }
        self.hosts.insert(key, Arc::clone(&host));
        self.by_id.insert(node, host);
    }

    fn with_hosts(mut self, view: &View, nodes: impl Iterator<Item = NodeId>) -> Self {
        for node in nodes {
            self.update_host(view, node);
        }
        let own_seq = view
            .configs
            .get(&view.node)
            .map(|signed| signed.config.seq)
            .unwrap_or_default();
        let is_complete = !view.condition.incomplete
            && view.cluster_state.is_full()
            && !self.datacenters.awaits_own(view);
        Directory {
            own_seq,
            is_complete,
            ..self
        }
    }
}

impl Role for ConsulApi {
    type Desired = Directory;

    fn spec(&self) -> RoleSpec {
        RoleSpec::new(CONSUL_ROLE).subscribing([HostSection::kind(), HostServices::kind()])
    }

    fn desired(&self, view: &View) -> Directory {
        let empty = Directory {
            datacenters: Datacenters::of(view),
            ..Directory::default()
        };
        empty.with_hosts(
            view,
            view.cluster_state
                .hosts()
                .map(|member| member.node)
                .chain(view.registered.keys().copied()),
        )
    }

    fn update(&self, view: &View, changed: &ViewChanges, last: &Directory) -> Directory {
        if Viewpoint::may_have_moved(view, changed)
            || last.datacenters.changed(view, changed).is_some()
        {
            return self.desired(view);
        }
        // Only an event can change the voters.
        if !changed.position {
            return last.clone().with_hosts(view, changed.nodes());
        }
        let former_voters = last
            .services
            .get(VOTER_SERVICE)
            .into_iter()
            .flat_map(OrdMap::keys)
            .map(|(_, node)| node);
        let voters = view
            .cluster_state
            .raft_members()
            .keys()
            .chain(former_voters)
            .copied();
        last.clone().with_hosts(view, changed.nodes().chain(voters))
    }
}
