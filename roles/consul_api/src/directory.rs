//! The hosts of the view in Consul's model: each service has an id, and failures and drains are checks.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use hivemind_sections::{
    CheckState, Health, HealthStatus, HostSection, Instance, InstanceList, Section as _, Service, ServiceHost, ServiceSection,
};
use hivemind_types::ids::{NodeId, Seq};
use hivemind_types::role::{Role, RoleSpec};
use hivemind_types::view::{View, ViewChanges};
use imbl::OrdMap;

/// The check that fails while a host is down.
pub(crate) const HOST_CHECK: &str = "serfHealth";

/// The check that a drained host has.
pub(crate) const DRAIN_CHECK: &str = "_node_maintenance";

/// The service that stands for the voters.
pub(crate) const VOTER_SERVICE: &str = "consul";

/// The pure half of the role `consul_api`.
#[derive(Clone, Copy, Debug, Default)]
pub struct ConsulApi;

/// Hosts in the order of their names.
pub(crate) type Hosts = OrdMap<(String, NodeId), Arc<Host>>;

/// All hosts with their services. Cheap to clone; an update reads only the hosts that have changed.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Directory {
    pub(crate) hosts: Hosts,
    /// The hosts of each service, by its name in lower case.
    pub(crate) services: OrdMap<String, Hosts>,
    by_id: OrdMap<NodeId, Arc<Host>>,
    /// The version of this node's own config.
    pub(crate) own_seq: Seq,
    pub(crate) is_complete: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Host {
    pub(crate) name: String,
    /// The start of its public key. `None` for a host outside the cluster.
    pub(crate) id: Option<[u8; 16]>,
    pub(crate) address: Option<IpAddr>,
    pub(crate) list: InstanceList,
}

fn check(name: &str, instance: &str, health: Health) -> CheckState {
    CheckState { name: name.to_owned(), notes: String::new(), instance: instance.to_owned(), kind: String::new(), health }
}

fn maintenance(name: &str, instance: &str, reason: &str) -> CheckState {
    let failing = Health { status: HealthStatus::Failing, output: String::new() };
    CheckState { notes: reason.to_owned(), kind: "maintenance".to_owned(), ..check(name, instance, failing) }
}

/// Adds a service of a host file or of the registry.
fn add_service(list: &mut InstanceList, Service { name, port, tags, weight, health, drained, drain_reason, .. }: Service) {
    let mut id = format!("{name}:{port}");
    while list.instances.contains_key(&id) {
        id.push('+');
    }
    list.checks.extend(health.map(|health| (format!("service:{id}"), check(&format!("Service '{name}' check"), &id, health))));
    let drain = drained.then(|| drain_reason.map(|reason| reason.to_string()).unwrap_or_default());
    list.instances.insert(id, Instance { name, port, tags, weight, drain, ..Instance::default() });
}

impl Host {
    /// A host of the view, with these instances.
    pub(crate) fn new(view: &View, node: NodeId, mut list: InstanceList) -> Option<Host> {
        let (member, published) = (view.member(node), ServiceHost::of(view, node));
        let peer = member.and_then(|member| member.addresses.first());
        let address = published.as_ref().and_then(|host| host.addresses.first().copied()).or(peer.map(SocketAddr::ip));
        let name = member.map(|member| member.name.to_string()).or(address.map(|address| address.to_string()))?;
        published.into_iter().flat_map(|host| host.services).for_each(|(service, _)| add_service(&mut list, service));
        for (id, reason) in list.instances.iter().filter_map(|(id, instance)| Some((id, instance.drain.as_ref()?))) {
            list.checks.insert(format!("_service_maintenance:{id}"), maintenance("Service Maintenance Mode", id, reason));
        }
        if let Some(member) = member.filter(|member| member.is_drained) {
            let reason = member.drain_reason.as_ref().map_or("", |reason| reason.as_str());
            list.checks.insert(DRAIN_CHECK.to_owned(), maintenance("Node Maintenance Mode", "", reason));
        }
        if let Some(peer) = peer.filter(|_| view.cluster_state.is_voter(node)) {
            let voter = Instance { name: VOTER_SERVICE.to_owned(), port: peer.port(), ..Instance::default() };
            list.instances.entry(VOTER_SERVICE.to_owned()).or_insert(voter);
        }
        // The services of a host go on while its daemon restarts.
        let (status, output) = match view.cluster_state.restarting_until(node).is_some() || is_up(view, node) {
            true => (HealthStatus::Passing, "Agent alive and reachable"),
            false => (HealthStatus::Failing, "Agent not live or unreachable"),
        };
        list.checks.insert(HOST_CHECK.to_owned(), check("Serf Health Status", "", Health { status, output: output.to_owned() }));
        Some(Host { name, id: member.and_then(|member| member.key.0.first_chunk().copied()), address, list })
    }

    fn service_names(&self) -> impl Iterator<Item = String> {
        self.list.instances.values().map(|instance| instance.name.to_lowercase())
    }
}

pub(crate) fn is_up(view: &View, node: NodeId) -> bool {
    view.is_reachable(node) && !view.cluster_state.has_failed(node)
}

impl Directory {
    fn update_host(&mut self, view: &View, node: NodeId) {
        let host = Host::new(view, node, InstanceList::on(view, node)).map(Arc::new);
        if host.as_ref() == self.by_id.get(&node) {
            return;
        }
        if let Some(former) = self.by_id.remove(&node) {
            let key = (former.name.clone(), node);
            self.hosts.remove(&key);
            for name in former.service_names() {
                let rest = self.services.remove(&name).map(|hosts| hosts.without(&key));
                self.services.extend(rest.filter(|rest| !rest.is_empty()).map(|rest| (name, rest)));
            }
        }
        let Some(host) = host else { return };
        for name in host.service_names() {
            self.services.entry(name).or_default().insert((host.name.clone(), node), Arc::clone(&host));
        }
        self.hosts.insert((host.name.clone(), node), Arc::clone(&host));
        self.by_id.insert(node, host);
    }

    fn with_hosts(mut self, view: &View, nodes: impl Iterator<Item = NodeId>) -> Self {
        nodes.for_each(|node| self.update_host(view, node));
        let own_seq = view.configs.get(&view.node).map(|signed| signed.config.seq).unwrap_or_default();
        Directory { own_seq, is_complete: !view.condition.incomplete && view.cluster_state.is_full(), ..self }
    }
}

impl Role for ConsulApi {
    type Desired = Directory;

    fn spec(&self) -> RoleSpec {
        RoleSpec::new("consul_api").subscribing([HostSection::kind(), ServiceSection::kind()])
    }

    fn desired(&self, view: &View) -> Directory {
        Directory::default().with_hosts(view, view.members().map(|member| member.node).chain(view.registered.keys().copied()))
    }

    fn update(&self, view: &View, changed: &ViewChanges, last: &Directory) -> Directory {
        if changed.everything {
            return self.desired(view);
        }
        let former_voters = last.services.get(VOTER_SERVICE).into_iter().flat_map(OrdMap::keys).map(|(_, node)| node);
        let voters = view.cluster_state.raft_members().keys().chain(former_voters).copied().filter(|_| changed.position);
        last.clone().with_hosts(view, changed.nodes().chain(voters))
    }
}
