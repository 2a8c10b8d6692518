//! The role `dns_processor`, which computes the zone from a node's view.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use hivemind_sections::catalog::{CatalogHost, HostServices, RegistryHost, Viewpoint};
use hivemind_sections::{Datacenters, DnsSection, HostSection, PortProbes, Readiness, Section};
use hivemind_types::ids::{NodeId, SectionKind, Seq};
use hivemind_types::role::{Role, RoleSpec};
use hivemind_types::view::{View, ViewChanges};
use hivemind_types::wire::host_selector::DNS_ZONE_LABEL;
use imbl::OrdSet;

use crate::reloaded_publishers::ReloadedPublishers;
use crate::zone::{
    HostContext, LastValidSections, NameServer, PublishedHost, Zone, ZoneEdit, ZoneSettings,
};

/// The name of the role.
pub const NAME: &str = "dns_processor";
/// The name of the role that publishes the sections.
const HOST_ROLE: &str = "host";

/// The role `dns_processor`. It computes the [`Zone`]; a [`Server`](crate::server::Server) answers
/// queries from it.
#[derive(Clone, Debug)]
pub struct DnsProcessor {
    /// The zone before any config has arrived.
    initial_zone: Zone,
    /// The last valid sections from before a restart, if there are any. They are set before the
    /// node starts.
    pub(crate) last_valid: Arc<OnceLock<Vec<LastValidSections>>>,
    pub(crate) publishers: Arc<ReloadedPublishers>,
}

impl DnsProcessor {
    /// Creates the role. All DNS servers of a cluster should have the same zones.
    pub fn new(settings: ZoneSettings) -> Self {
        DnsProcessor {
            initial_zone: Zone::new(settings),
            last_valid: Arc::default(),
            publishers: Arc::default(),
        }
    }

    /// The zone before any config has arrived. It answers queries with SERVFAIL.
    pub fn empty_zone(&self) -> Zone {
        let zone = self.initial_zone.clone();
        match self.last_valid.get() {
            Some(sections) => zone.with_last_valid(sections),
            None => zone,
        }
    }
}

/// The role's name, section kinds and dependencies.
pub(crate) fn spec() -> RoleSpec {
    RoleSpec::new(NAME)
        .subscribing(subscribed_kinds())
        .bootstrapping_from(&[NAME, HOST_ROLE])
}

impl Role for DnsProcessor {
    type Desired = Zone;

    fn spec(&self) -> RoleSpec {
        spec()
    }

    fn host_labels(&self) -> Vec<String> {
        vec![format!(
            "{DNS_ZONE_LABEL}{}",
            self.initial_zone.settings().cluster()
        )]
    }

    fn desired(&self, view: &View) -> Zone {
        self.update(view, &ViewChanges::everything(), &self.empty_zone())
    }

    fn update(&self, view: &View, changed: &ViewChanges, last: &Zone) -> Zone {
        if let Some(empty) = self.publishers.new_zone(last) {
            return self.update(view, &ViewChanges::everything(), &empty);
        }
        let serves_consul = last.settings().consul_zones().next().is_some();
        let datacenters = &last.settings().datacenters;
        if serves_consul && let Some(datacenters) = datacenters.changed(view, changed) {
            let mut settings = self
                .initial_zone
                .settings()
                .clone()
                .with_datacenters(datacenters);
            settings.publishers.clone_from(&last.settings().publishers);
            return self.update(
                view,
                &ViewChanges::everything(),
                &Zone::new(settings).with_last_valid(&last.last_valid_sections()),
            );
        }
        let mut edit = last.edit();
        // Only the zones for Consul have a name for the voters.
        let voters: OrdSet<NodeId> = if serves_consul {
            view.cluster_state.voters().collect()
        } else {
            OrdSet::new()
        };
        let nodes: Vec<NodeId> = if Viewpoint::may_have_moved(view, changed) {
            // Update the last zone instead of replacing it: it has the last valid sections of hosts
            // with invalid ones.
            let removed = last.members().filter(|node| !is_present(view, *node));
            let mut nodes: Vec<_> = view.cluster_state.hosts().map(|host| host.node).collect();
            nodes.extend(view.registered.keys().filter(|node| node.is_outside()));
            nodes.extend(removed);
            nodes
        } else {
            let with_other_vote = voters.clone().symmetric_difference(last.voters().clone());
            changed.nodes().chain(with_other_vote).collect()
        };
        set_members(&mut edit, view, &voters, datacenters, nodes.into_iter());
        edit.set_index(view.cluster_state.position().index.0);
        edit.set_complete(!view.condition.incomplete && !datacenters.awaits_own(view));
        edit.finish()
    }
}

fn subscribed_kinds() -> [SectionKind; 3] {
    [
        HostSection::kind(),
        HostServices::kind(),
        DnsSection::kind(),
    ]
}

/// Whether a node is a member, or a registered host outside the cluster.
fn is_present(view: &View, node: NodeId) -> bool {
    view.cluster_state.member(node).is_some()
        || (node.is_outside() && view.registered.contains_key(&node))
}

/// Updates current members first and removed ones last, so that a host that joined again inherits
/// its last valid sections.
fn set_members(
    edit: &mut ZoneEdit,
    view: &View,
    voters: &OrdSet<NodeId>,
    datacenters: &Datacenters,
    nodes: impl Iterator<Item = NodeId>,
) {
    let (present, gone): (Vec<_>, Vec<_>) = nodes.partition(|node| is_present(view, *node));
    for node in present.into_iter().chain(gone) {
        let voter = match view.member(node) {
            Some(member) if voters.contains(&node) => member.addresses.first().copied(),
            _ => None,
        };
        let has_old_results = view
            .configs
            .get(&node)
            .is_some_and(|signed| signed.config.node != node);
        let registered = RegistryHost::of(view, node)
            .and_then(|registered| registered_host_of(view, node, registered));
        let (host, context) = match registered {
            Some((host, context)) => (Some(host), context),
            None => {
                let placement = view
                    .member(node)
                    .map(|member| Viewpoint::from(view).placement_of(member))
                    .unwrap_or_default();
                // A voter is an instance of the service `consul`, even if it publishes nothing.
                let host = if voter.is_some() || view.configs.contains_key(&node) {
                    host_of(view, node)
                } else {
                    None
                };
                let context = HostContext {
                    placement,
                    ..HostContext::default()
                };
                (host, context)
            }
        };
        let context = HostContext {
            has_old_results,
            dead_ports: PortProbes::dead_ports(view, node),
            voter,
            datacenter: datacenters.of_host(view, node),
            ..context
        };
        edit.set_host_with(node, host, context);
        edit.set_kept_instances(view, node);
        edit.set_server(node, server_of(view, node));
    }
}

/// What the zone needs to know about a host. `None` if it is not a member.
fn host_of(view: &View, node: NodeId) -> Option<PublishedHost> {
    let member = view.cluster_state.member(node)?;
    let readiness = Readiness::of_host(view.availability(node));
    Some(PublishedHost {
        name: member.name.clone(),
        joined: member.first_joined.0,
        seq: view
            .configs
            .get(&node)
            .map_or(Seq(0), |signed| signed.config.seq),
        sections: published_sections(view, node, readiness),
        readiness: readiness.unwrap_or(Readiness::Down),
    })
}

/// The sections of a member that the zone uses. Clients do not get the services of a drained host.
fn published_sections(
    view: &View,
    node: NodeId,
    readiness: Option<Readiness>,
) -> BTreeMap<SectionKind, Bytes> {
    let subscribed_kinds = subscribed_kinds();
    let is_answered = |kind: &SectionKind| {
        subscribed_kinds.contains(kind) && (readiness.is_some() || *kind != HostServices::kind())
    };
    let sections = view
        .configs
        .get(&node)
        .into_iter()
        .flat_map(|signed| &signed.config.sections);
    sections
        .filter(|section| is_answered(&section.kind))
        .map(|section| (section.kind.clone(), section.body.clone()))
        .collect()
}

/// Like [`host_of`], for a host for which applications have registered services. Also returns these
/// services.
fn registered_host_of(
    view: &View,
    node: NodeId,
    registered: RegistryHost,
) -> Option<(PublishedHost, HostContext)> {
    // The zone decodes the published services itself, because it keeps the last valid ones.
    let host = CatalogHost::with_published(view, node, HostServices::default())?;
    let mut sections = published_sections(view, node, host.readiness);
    // An invalid section stays as it is, so that it is reported.
    if sections
        .get(&HostSection::kind())
        .is_none_or(|published| HostSection::decode(published).is_ok())
    {
        sections.insert(
            HostSection::kind(),
            HostSection {
                addresses: host.addresses,
            }
            .encode()
            .into(),
        );
    }
    let services = if host.readiness.is_some() {
        registered.entries
    } else {
        Vec::new()
    };
    let config_seq = view
        .configs
        .get(&node)
        .map_or(0, |signed| signed.config.seq.0);
    let published = PublishedHost {
        name: host.name,
        joined: view
            .cluster_state
            .member(node)
            .map_or(u64::MAX, |member| member.first_joined.0),
        // The registry is not part of the config, but its changes must change the serial number of
        // the zone too.
        seq: Seq(config_seq.wrapping_add(registered.revision)),
        sections,
        readiness: host.readiness.unwrap_or(Readiness::Down),
    };
    Some((
        published,
        HostContext {
            placement: host.placement,
            registered: services,
            outside_node: host.outside_node,
            is_disputed: registered.is_disputed,
            ..HostContext::default()
        },
    ))
}

/// The name server data of a member with this role. Assumes that it answers DNS on the same
/// addresses as it listens for peers. Behind NAT, it only serves its own network, so only the
/// servers of its ship name it.
fn server_of(view: &View, node: NodeId) -> Option<NameServer> {
    let member = view
        .cluster_state
        .member(node)
        .filter(|member| member.performs(NAME))?;
    let placement = Viewpoint::from(view).placement_of(member);
    if placement.is_on_other_ship
        || placement.is_out_of_reach
        || (member.is_behind_nat() && !member.is_aboard())
    {
        return None;
    }
    let mut addresses: Vec<IpAddr> = member
        .addresses
        .iter()
        .map(|address| address.ip())
        .filter(|ip| !ip.is_unspecified())
        .collect();
    addresses.sort_unstable();
    addresses.dedup();
    Some(NameServer {
        name: member.name.clone(),
        joined: member.first_joined.0,
        addresses,
    })
}
