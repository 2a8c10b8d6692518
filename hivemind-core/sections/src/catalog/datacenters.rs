//! Sites as the datacenters of Consul. Its API and its DNS zones share these rules.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hivemind_types::ids::{Index, NodeId};
use hivemind_types::view::{View, ViewChanges};
use hivemind_types::wire::site::HostDatacenter;

use super::registry_host::RegistryHost;

/// The name of the role that serves Consul's API.
pub const CONSUL_ROLE: &str = "consul_api";

/// Stands for the datacenter of a new site. No query includes it.
const UNKNOWN: &str = "?";

/// The datacenter of a site.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Datacenter {
    /// In lower case.
    pub name: String,
    /// The region that has its keys and locks. Empty if no host of the site names one.
    pub region: String,
}

/// The datacenter of each site. It is empty unless they differ: each reader then gives its own name
/// to the whole cluster. Cheap to clone.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Datacenters {
    /// The hosts without a site have the empty name.
    by_site: Arc<BTreeMap<String, Datacenter>>,
    /// The sites that have just joined. The services of a host can arrive before its declaration,
    /// and must not join another datacenter.
    new_sites: Arc<BTreeSet<String>>,
    own_site: String,
}

impl Datacenters {
    /// A site has the datacenter that most of its hosts name, so one host with a wrong setting
    /// moves nothing. In a tie, the oldest host decides.
    pub fn of(view: &View) -> Self {
        let Some(since) = view.cluster_state.datacenters_since() else {
            return Datacenters::default();
        };
        let new_sites = Arc::new(new_sites(view, since));
        let own_site = view.site().unwrap_or_default().to_owned();
        let mut votes: BTreeMap<&str, BTreeMap<&HostDatacenter, Vec<Index>>> = BTreeMap::new();
        for host in view.cluster_state.hosts() {
            let of_site = votes.entry(host.site().unwrap_or_default()).or_default();
            // The word of a host counts only while it is admitted for the role.
            if host.performs(CONSUL_ROLE)
                && let Some(named) = view.cluster_state.declared_datacenter(&host.key)
            {
                of_site.entry(named).or_default().push(host.first_joined);
            }
        }
        let mut by_site = BTreeMap::new();
        for (site, named) in &votes {
            if let Some((chosen, _)) = named
                .iter()
                .max_by_key(|(_, joined)| (joined.len(), Reverse(joined.iter().min().copied())))
            {
                by_site.insert(
                    (*site).to_owned(),
                    Datacenter {
                        name: chosen.name.to_string(),
                        region: chosen.region.to_string(),
                    },
                );
            }
        }
        if by_site
            .values()
            .zip(by_site.values().skip(1))
            .all(|(one, next)| one.name == next.name)
        {
            return if new_sites.is_empty() {
                Datacenters::default()
            } else {
                Datacenters {
                    by_site: Arc::default(),
                    new_sites,
                    own_site,
                }
            };
        }
        // A site that names none can have a primary too, which must not join those of the others.
        // It has no keys.
        for site in votes.into_keys().filter(|site| !site.is_empty()) {
            by_site
                .entry(site.to_owned())
                .or_insert_with(|| Datacenter {
                    name: site.to_owned(),
                    region: String::new(),
                });
        }
        Datacenters {
            by_site: Arc::new(by_site),
            new_sites,
            own_site,
        }
    }

    /// The datacenters of a view, if they are no longer these.
    pub fn changed(&self, view: &View, changed: &ViewChanges) -> Option<Self> {
        if !changed.everything && !changed.position && changed.members.is_empty() {
            return None;
        }
        Some(Datacenters::of(view)).filter(|new| new != self)
    }

    /// Whether the cluster has more than one.
    pub fn are_several(&self) -> bool {
        !self.by_site.is_empty()
    }

    /// Each site with its datacenter.
    pub fn sites(&self) -> impl Iterator<Item = (Option<&str>, &Datacenter)> {
        self.by_site.iter().map(|(site, datacenter)| {
            (
                Some(site.as_str()).filter(|site| !site.is_empty()),
                datacenter,
            )
        })
    }

    /// The datacenter with this name, in any case.
    pub fn find(&self, name: &str) -> Option<&Datacenter> {
        self.by_site
            .values()
            .find(|datacenter| datacenter.name.eq_ignore_ascii_case(name))
    }

    /// The name of the reader's datacenter. `None`: its clients get all hosts.
    pub fn own(&self) -> Option<&str> {
        Some(&self.by_site.get(&self.own_site)?.name)
    }

    /// Whether the reader is about to learn its datacenter, so that its clients should wait.
    pub fn awaits_own(&self, view: &View) -> bool {
        self.new_sites.contains(&self.own_site) && !view.condition.degraded && !view.condition.stale
    }

    /// The name of a host's datacenter. `None`: it is in all.
    pub fn of_host(&self, view: &View, node: NodeId) -> Option<String> {
        if let Some(host) = view.cluster_state.host(node) {
            let site = host.site().unwrap_or_default();
            if site != self.own_site && self.new_sites.contains(site) {
                return Some(UNKNOWN.to_owned());
            }
            return Some(self.by_site.get(site)?.name.clone());
        }
        if !self.are_several() {
            return None;
        }
        RegistryHost::of(view, node)?.datacenter
    }

    /// Whether a query about the datacenter `asked`, or else about the reader's, includes a host
    /// of the datacenter `of_host`.
    pub fn includes(&self, asked: Option<&str>, of_host: Option<&str>) -> bool {
        of_host != Some(UNKNOWN)
            && asked
                .or(self.own())
                .zip(of_host)
                .is_none_or(|(asked, of_host)| asked == of_host)
    }
}

/// The sites whose hosts all have the role, have joined after `since`, and have not declared a
/// datacenter.
///
/// The services of any other site may be in use already, for example during an upgrade.
fn new_sites(view: &View, since: Index) -> BTreeSet<String> {
    let state = &view.cluster_state;
    let mut is_new: BTreeMap<&str, bool> = BTreeMap::new();
    for host in state.hosts() {
        let Some(site) = host.site() else { continue };
        let will_declare = host.first_joined > since
            && host.performs(CONSUL_ROLE)
            && state.declared_datacenter(&host.key).is_none();
        *is_new.entry(site).or_insert(true) &= will_declare;
    }
    is_new
        .into_iter()
        .filter(|(_, is_new)| *is_new)
        .map(|(site, _)| site.to_owned())
        .collect()
}
