//! The members and service instances of a view, as the API shows them.
//!
//! A new view converts only the hosts that have changed, once for all readers. Two versions share
//! their memory, so their differences are found quickly.

mod health;
mod instances;
mod members;
mod run_drains;
mod tallies;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};

use hivemind_api::model::{ListedInstance, Member};
use hivemind_core::ids::NodeId;
use hivemind_core::view::View;
use hivemind_core::wire::site::SiteName;
use hivemind_runtime::NodeHandle;
use hivemind_sections::catalog::{CatalogHost, Viewpoint};
use hivemind_sections::{HealthRank, PortProbes, Tally};
use hivemind_types::map_changes::{changed_keys, differences};
use imbl::{OrdMap, OrdSet};
use parking_lot::Mutex;

use self::health::HealthIndex;
pub use self::health::ServiceHealth;
pub use self::members::{member_json, state, voting_status};
use self::tallies::Tallies;

/// The lists of one view. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Catalog {
    /// The view that the lists reflect.
    pub view: Arc<View>,
    /// The members, by name.
    pub members: OrdMap<String, Arc<Member>>,
    /// The instances, by a key that begins with `SERVICE/HOST/`.
    pub listed: OrdMap<String, Arc<ListedInstance>>,
    /// The same, with the last instances of the hosts that are down. People and monitoring read
    /// this list.
    pub with_down: OrdMap<String, Arc<ListedInstance>>,
    /// By the same key. A kept instance of a host that is down is here even while it is not served,
    /// and so not listed.
    ranks: OrdMap<String, instances::Rank>,
    /// The sums of `ranks`, by service.
    tallies: OrdMap<String, Tallies>,
    /// The sums of `with_down`.
    health: HealthIndex,
    /// With these, the removal of a host does not decode its config again.
    keys: OrdMap<NodeId, Arc<HostKeys>>,
    clients: Clients,
    /// The sites that have had instances.
    sites: OrdSet<Option<String>>,
}

/// The keys of the instances of one host.
#[derive(Debug, Default, PartialEq, Eq)]
struct HostKeys {
    /// Those in `ranks`.
    ranked: Vec<String>,
    /// Those of its last instances, if it is down.
    down: Vec<String>,
}

/// Where the clients of a catalog are.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Clients {
    /// In the site of this node.
    Here,
    /// In the site of a member that passes their requests on.
    In(Option<SiteName>),
}

impl Clients {
    fn site<'a>(&'a self, view: &'a View) -> Option<&'a str> {
        match self {
            Clients::Here => view.site(),
            Clients::In(site) => site.as_ref().map(SiteName::as_str),
        }
    }

    fn viewpoint<'a>(&'a self, view: &'a View) -> Viewpoint<'a> {
        Viewpoint::new(view, self.site(view))
    }
}

type Latest = Mutex<Option<Catalog>>;

/// The catalog of a node. It is built when the first reader needs it. Clones are the same.
#[derive(Clone, Debug)]
pub struct SharedCatalog {
    node: NodeHandle,
    latest: Arc<Latest>,
    clients: Clients,
    /// The catalogs for other sites, while they have readers.
    others: Arc<Mutex<BTreeMap<Clients, Weak<Latest>>>>,
}

impl SharedCatalog {
    /// A catalog that follows the views of this node.
    pub fn new(node: NodeHandle) -> Self {
        SharedCatalog {
            node,
            latest: Arc::default(),
            clients: Clients::Here,
            others: Arc::default(),
        }
    }

    /// The catalog for clients in a site. It starts as a copy of this one, and shares most of its
    /// memory.
    #[must_use]
    pub fn for_site(&self, site: Option<SiteName>) -> Self {
        let clients = Clients::In(site);
        let Some(own) = self
            .current()
            .filter(|own| own.clients.site(&own.view) != clients.site(&own.view))
        else {
            return self.clone();
        };
        let mut others = self.others.lock();
        others.retain(|_, latest| latest.strong_count() > 0);
        let known = others.get(&clients).and_then(Weak::upgrade);
        let latest =
            known.unwrap_or_else(|| Arc::new(Mutex::new(Some(own.for_clients(clients.clone())))));
        others.insert(clients.clone(), Arc::downgrade(&latest));
        SharedCatalog {
            latest,
            clients,
            ..self.clone()
        }
    }

    /// The lists of the latest view. `None` until the node has one.
    pub fn current(&self) -> Option<Catalog> {
        let mut latest = self.latest.lock();
        let view = self.node.view()?;
        let catalog = match latest.take() {
            Some(catalog) if Arc::ptr_eq(&catalog.view, &view) => catalog,
            Some(catalog) => catalog.update(view),
            None => Catalog::new(view, self.clients.clone()),
        };
        Some(latest.insert(catalog).clone())
    }
}

impl Catalog {
    /// The health of each service, by its name. Complete if [`has_all_configs`] is true.
    pub fn service_health(&self) -> &OrdMap<String, ServiceHealth> {
        self.health.all()
    }

    /// The health of the services without a healthy instance that still listens.
    pub(crate) fn unhealthy_services(&self) -> BTreeMap<String, ServiceHealth> {
        self.health.unhealthy()
    }

    /// The instances in `with_down` of one service.
    pub fn of_service(
        &self,
        service: &str,
    ) -> impl Iterator<Item = &Arc<ListedInstance>> + use<'_> {
        self.with_down
            .range(keys_of(service))
            .map(|(_, listed)| listed)
    }

    /// The keys in `with_down` of the instances on one host.
    pub fn keys_on_host(&self, node: NodeId) -> BTreeSet<&String> {
        let keys = self.keys.get(&node).into_iter();
        keys.flat_map(|keys| keys.ranked.iter().chain(&keys.down))
            .collect()
    }

    /// The instances in `with_down` on one host.
    pub fn on_host(&self, node: NodeId) -> impl Iterator<Item = &Arc<ListedInstance>> {
        self.keys_on_host(node)
            .into_iter()
            .filter_map(|key| self.with_down.get(key))
    }

    fn new(view: Arc<View>, clients: Clients) -> Self {
        let nodes = all_nodes(&view).collect();
        let catalog = Catalog {
            view,
            members: OrdMap::new(),
            listed: OrdMap::new(),
            with_down: OrdMap::new(),
            ranks: OrdMap::new(),
            tallies: OrdMap::new(),
            health: HealthIndex::default(),
            keys: OrdMap::new(),
            clients,
            sites: OrdSet::new(),
        };
        catalog.clone().with_hosts(&nodes, &catalog)
    }

    fn update(self, view: Arc<View>) -> Self {
        let has_moved = |site: &Option<String>| {
            self.view.site_rank(site.as_deref()) != view.site_rank(site.as_deref())
        };
        if self.view.site() != view.site() || self.sites.iter().any(has_moved) {
            return Catalog::new(view, self.clients);
        }
        let nodes = changed_nodes(&self.view, &view);
        Catalog {
            view,
            ..self.clone()
        }
        .with_hosts(&nodes, &self)
    }

    /// Only the hosts in the sites of the former and the new clients look different to them.
    fn for_clients(self, clients: Clients) -> Self {
        let sites = [self.clients.site(&self.view), clients.site(&self.view)];
        let differs = |node: &NodeId| {
            node.is_outside() || sites.contains(&self.view.cluster_state.site_of(*node))
        };
        let nodes = all_nodes(&self.view).filter(differs).collect();
        Catalog {
            clients,
            ..self.clone()
        }
        .with_hosts(&nodes, &self)
    }

    /// Converts these hosts again. So far, the lists are those of `before`.
    fn with_hosts(mut self, nodes: &BTreeSet<NodeId>, before: &Catalog) -> Self {
        self.remove_hosts(nodes, &before.view);
        let added = self.add_hosts(nodes);
        self.choose_instances(before, added);
        for (key, old, new) in differences(&before.with_down, &self.with_down) {
            self.health
                .replace(service_of(key), old.map(Arc::as_ref), new.map(Arc::as_ref));
        }
        self
    }

    fn remove_hosts(&mut self, nodes: &BTreeSet<NodeId>, former_view: &View) {
        for &node in nodes {
            if let Some(member) = former_view.member(node) {
                self.members.remove(member.name.as_str());
            }
            let Some(keys) = self.keys.remove(&node) else {
                continue;
            };
            for key in &keys.down {
                self.with_down.remove(key);
            }
            for key in &keys.ranked {
                self.listed.remove(key);
                self.with_down.remove(key);

                self.ranks.remove(key);
            }
        }
    }

    /// Returns the instances of the hosts, which are not in the lists yet.
    fn add_hosts(&mut self, nodes: &BTreeSet<NodeId>) -> BTreeMap<String, ListedInstance> {
        let viewpoint = self.clients.viewpoint(&self.view);
        let mut added = BTreeMap::new();
        for &node in nodes {
            let host = CatalogHost::seen_from(viewpoint, node);
            if let Some(member) = self.view.member(node) {
                let listed = members::with_host(&self.view, member, host.as_ref());
                self.members.insert(listed.name.clone(), Arc::new(listed));
            }
            let mut keys = HostKeys::default();
            for (key, listed) in instances::of_down_host(viewpoint, node) {
                keys.down.push(key.clone());
                self.with_down.insert(key, listed);
            }
            for candidate in instances::of_host(viewpoint, node, host.as_ref()) {
                keys.ranked.push(candidate.key.clone());
                self.ranks.insert(candidate.key.clone(), candidate.rank);
                self.sites.insert(candidate.listed.site.clone());
                added.insert(candidate.key, candidate.listed);
            }
            if !keys.ranked.is_empty() || !keys.down.is_empty() {
                self.keys.insert(node, Arc::new(keys));
            }
        }
        added
    }

    /// Decides which of the `added` instances clients get. The other instances of their services
    /// are read only if the decision for a health rank has changed since `before`.
    fn choose_instances(&mut self, before: &Catalog, mut added: BTreeMap<String, ListedInstance>) {
        for (key, old, new) in differences(&before.ranks, &self.ranks) {
            let service = service_of(key);
            let mut tallies = self.tallies.remove(service).unwrap_or_default();
            if let Some(&rank) = old {
                tallies.remove(rank);
            }
            if let Some(&rank) = new {
                tallies.add(rank);
            }
            if tallies != Tallies::default() {
                self.tallies.insert(service.to_owned(), tallies);
            }
        }
        for (service, old, new) in differences(&before.tallies, &self.tallies) {
            let old = old.copied().unwrap_or_default();
            let new = new.copied().unwrap_or_default();
            if old.serves_like(&new) {
                continue;
            }
            for (key, &rank) in self.ranks.range(keys_of(service)) {
                let is_outdated = old.is_served(rank) != new.is_served(rank)
                    || old.is_only_in_dns(rank) != new.is_only_in_dns(rank);
                if is_outdated && let Some(known) = self.listed.get(key).or(self.with_down.get(key))
                {
                    added
                        .entry(key.clone())
                        .or_insert_with(|| (**known).clone());
                }
            }
        }
        for (key, listed) in added {
            self.insert(key, listed);
        }
    }

    fn insert(&mut self, key: String, mut listed: ListedInstance) {
        let rank = self.ranks[&key];
        let tallies = self
            .tallies
            .get(service_of(&key))
            .copied()
            .unwrap_or_default();
        let is_served = tallies.is_served(rank);
        listed.only_in_dns = tallies.is_only_in_dns(rank);
        listed.kept = is_served && rank.is_kept && rank.health.is_some_and(HealthRank::passes);
        listed.served = is_served;
        listed.reason = listed.reason();
        let listed = Arc::new(listed);
        // A voter that is down stays a member, so both lists have its entries of the registry.
        if rank.is_kept
            || self
                .with_down
                .get(&key)
                .is_none_or(|known| known.down_since_ms.is_none())
        {
            self.with_down.insert(key.clone(), Arc::clone(&listed));
        }
        if is_served || listed.down_since_ms.is_none() {
            self.listed.insert(key, listed);
        } else {
            self.listed.remove(&key);
        }
    }

    /// The number of instances on the largest host that has got or lost some since an `earlier`
    /// version.
    pub(crate) fn largest_changed_host(&self, earlier: &Catalog) -> usize {
        differences(&earlier.keys, &self.keys)
            .filter_map(|(_, _, keys)| Some(keys?.ranked.len()))
            .max()
            .unwrap_or(0)
    }

    /// The services of which clients get an instance on a silent host, if only at the DNS name of a
    /// tag.
    pub(crate) fn services_on_silent_hosts(&self) -> BTreeSet<&str> {
        let silent = PortProbes::unheard_hosts(&self.view)
            .flat_map(|node| self.keys_on_host(node))
            .filter(|key| {
                self.ranks
                    .get(*key)
                    .is_some_and(|rank| rank.health == Some(HealthRank::Silent))
            });
        let mut tags_by_service = BTreeMap::<&str, BTreeSet<&String>>::new();
        let mut services = BTreeSet::new();
        for listed in silent.filter_map(|key| self.with_down.get(key)) {
            if listed.served {
                services.insert(listed.name.as_str());
            } else {
                tags_by_service
                    .entry(&listed.name)
                    .or_default()
                    .extend(&listed.tags);
            }
        }
        tags_by_service.retain(|service, tags| {
            tags.iter()
                .any(|tag| self.tally_of_tag(service, tag).serves(HealthRank::Silent))
        });
        services.extend(tags_by_service.into_keys());
        services
    }

    /// The silent hosts on which a service has an open port.
    pub(crate) fn silent_hosts_of(&self, service: &str) -> BTreeSet<&str> {
        self.ranks
            .range(keys_of(service))
            .filter(|(_, rank)| rank.health == Some(HealthRank::Silent))
            .filter_map(|(key, _)| Some(self.with_down.get(key)?.host.as_str()))
            .collect()
    }

    fn tally_of_tag(&self, service: &str, tag: &String) -> Tally {
        let tagged = self
            .with_down
            .range(keys_of(service))
            .filter(|(_, listed)| listed.tags.contains(tag));
        tagged
            .filter_map(|(key, _)| self.ranks.get(key)?.health)
            .collect()
    }
}

/// The members, the hosts that are down, and those outside the cluster. A host can occur twice.
fn all_nodes(view: &View) -> impl Iterator<Item = NodeId> {
    view.cluster_state
        .hosts()
        .map(|member| member.node)
        .chain(CatalogHost::ids(view))
}

fn service_of(key: &str) -> &str {
    let (service, _) = key.split_once('/').expect("a key begins with its service");
    service
}

/// The keys of all instances of a service. The zero follows the slash.
pub fn keys_of(service: &str) -> std::ops::Range<String> {
    format!("{service}/")..format!("{service}0")
}

/// Whether the node of this view has the configs of all hosts.
pub fn has_all_configs(view: &View) -> bool {
    view.cluster_state
        .member(view.node)
        .is_some_and(|own| own.is_subscriber())
        && !view.condition.incomplete
        && !view.condition.stale
}

/// Whether clients can route by the services of this view. Like DNS, they follow a node that has
/// started without the voters.
pub fn can_route(view: &View) -> bool {
    let is_subscriber = view
        .member(view.node)
        .is_some_and(|own| own.is_subscriber());
    is_subscriber && !view.condition.incomplete
}

/// Whether the node of this view collects the services, and must not list them yet.
pub fn is_collecting(view: &View) -> bool {
    // A node whose role is not admitted gets none, and responds like a non-voter without roles.
    view.condition.incomplete && view.member(view.node).is_none_or(|own| own.is_subscriber())
}

/// The hosts that may look different in two views.
fn changed_nodes(old: &View, new: &View) -> BTreeSet<NodeId> {
    let before = &old.cluster_state;
    let after = &new.cluster_state;
    let mut nodes: BTreeSet<_> = changed_keys(&old.configs, &new.configs)
        .chain(changed_keys(&old.registered, &new.registered))
        .copied()
        .collect();
    nodes.extend(
        changed_keys(before.members(), after.members())
            .chain(changed_keys(before.raft_members(), after.raft_members())),
    );
    nodes.extend(
        changed_keys(before.absent_by_id(), after.absent_by_id())
            .chain(changed_keys(old.last_configs(), new.last_configs())),
    );
    nodes.extend(changed_keys(before.restarting(), after.restarting()));
    nodes.extend(
        after
            .failed()
            .filter(|node| old.has_failed(*node) != new.has_failed(*node)),
    );
    if let Some(probes) = PortProbes::of(new) {
        nodes.extend(probes.changed_hosts(PortProbes::of(old), new));
    }
    for (_, _, neighborhood) in differences(before.neighborhoods(), after.neighborhoods()) {
        nodes.extend(
            neighborhood
                .iter()
                .flat_map(|neighborhood| neighborhood.members.iter()),
        );
    }
    if (old.node, before.position(), old.condition) != (new.node, after.position(), new.condition)
        || old.unreachable != new.unreachable
    {
        let look = |view: &View, node| {
            (
                state(view, node),
                view.availability(node),
                view.cluster_state.restarting_until(node),
                view.has_failed(node),
            )
        };
        nodes.extend(
            after
                .members()
                .keys()
                .chain(new.registered.keys())
                .filter(|node| look(old, **node) != look(new, **node)),
        );
    }
    nodes
}
