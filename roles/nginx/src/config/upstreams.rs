//! Decides how the requests of a route reach its service: through which upstream of nginx, or
//! through DNS.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use hivemind_sections::RouteOptions;
use serde::Serialize;

use super::backends::{Backend, Backends};
use super::second_try::{self, Group};
use crate::data::{Instance, Layout, NearRoutes, ProxyData};
use crate::settings::ConfigSettings;

/// How many instances get a request at most. With more, a request that makes an instance crash
/// could stop the service.
const TRIES: usize = 2;
/// The largest sum of the weights in a sticky upstream. nginx needs 2.5 KiB for each unit.
const MAX_STICKY_WEIGHT: usize = 10_000;

/// The instances of a service, for all routes with the same options.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct Service {
    pub(crate) name: String,
    #[serde(flatten)]
    backends: Backends,
    #[serde(flatten)]
    pub(crate) options: RouteOptions,
    /// Empty if one upstream is enough.
    groups: Vec<Group>,
    /// The variable of nginx that has the number of a request's group. `None` without groups.
    group_variable: Option<String>,
    #[serde(skip)]
    tries: usize,
}

impl Service {
    fn new(
        name: String,
        mut instances: Vec<Backend>,
        backups: Vec<Backend>,
        options: RouteOptions,
        layout: &Layout,
    ) -> Self {
        let mut groups = Vec::new();
        let mut tries = TRIES;
        if options.sticky {
            // Groups change with the instances, and would move most clients.
            tries =
                second_try::tries_to_leave_a_host(&instances, &backups, layout).unwrap_or(TRIES);
            limit_weights(&mut instances);
        } else {
            groups = second_try::groups(&instances, &backups, layout);
        }
        let group_variable = second_try::variable(&groups);
        Service {
            name,
            backends: Backends {
                instances: instances.into(),
                backups,
            },
            options,
            groups,
            group_variable,
            tries,
        }
    }
}

/// Divides by a power of two, so that the weights seldom change with the number of instances. Such
/// a change moves clients.
fn limit_weights(instances: &mut [Backend]) {
    let total: usize = instances.iter().map(|one| usize::from(one.weight)).sum();
    let divisor =
        u16::try_from(total.div_ceil(MAX_STICKY_WEIGHT).next_power_of_two()).unwrap_or(u16::MAX);
    for instance in instances {
        instance.weight = instance.weight.div_ceil(divisor);
    }
}

/// How requests leave nginx.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
enum TargetKind {
    Upstream,
    Dns,
    /// The include of the route has a directive that responds.
    Include,
    /// Clients get the status 503.
    #[default]
    None,
}

/// Where a location sends its requests.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(crate) struct Target {
    #[serde(rename = "target")]
    kind: TargetKind,
    /// The name of a [`Service`].
    service: String,
    group_variable: Option<String>,
    /// The name and port of the service in DNS.
    dns_name: String,
    /// Whether nginx also asks DNS for IPv6 addresses.
    dns_ipv6: bool,
    tries: usize,
    /// Whether the route allows buffering.
    is_buffered: bool,
    /// Whether the requests for streams move to a copy of the location without buffering.
    pub(super) moves_streams: bool,
    #[serde(flatten)]
    pub(crate) options: RouteOptions,
}

impl Target {
    /// The target of a route that cannot be served, and keeps its options.
    pub(crate) fn none(service: &str, options: RouteOptions) -> Self {
        Target {
            service: service.to_owned(),
            tries: TRIES,
            options,
            ..Target::default()
        }
    }

    /// The target of an include that responds itself.
    pub(crate) fn of_include(options: RouteOptions) -> Self {
        Target {
            kind: TargetKind::Include,
            is_buffered: !options.unbuffered,
            ..Target::none("", RouteOptions::default())
        }
    }

    /// Whether clients get the status 503.
    pub(crate) fn is_none(&self) -> bool {
        self.kind == TargetKind::None
    }
}

/// Collects the upstreams that routes need.
pub(crate) struct Upstreams<'a> {
    settings: &'a ConfigSettings,
    layout: &'a Layout,
    all: HashMap<&'a str, Vec<Backend>>,
    near: HashMap<&'a str, Vec<Backend>>,
    near_backups: HashMap<&'a str, Vec<Backend>>,
    /// The services whose DNS answers contain addresses that must get no requests.
    unfit_for_dns: HashSet<&'a str>,
    /// See [`NearRoutes::withheld_services`].
    pub(super) withheld: &'a BTreeSet<String>,
    used: BTreeMap<String, Service>,
}

impl<'a> Upstreams<'a> {
    pub(crate) fn new(
        data: &'a ProxyData,
        near: &'a NearRoutes,
        settings: &'a ConfigSettings,
    ) -> Self {
        let with_local_addresses = data
            .local_instances
            .iter()
            .map(|instance| &instance.service);
        Upstreams {
            settings,
            layout: &near.layout,
            all: by_service(&data.instances),
            near: by_service(&near.instances),
            near_backups: by_service(&near.backups),
            unfit_for_dns: with_local_addresses
                .chain(&near.layout.multihomed_services)
                .map(String::as_str)
                .collect(),
            withheld: &near.withheld_services,
            used: BTreeMap::new(),
        }
    }

    /// The target of a route. Adds the upstream that it needs.
    pub(crate) fn target(
        &mut self,
        service: &str,
        is_near: bool,
        options: RouteOptions,
        allows_dns: bool,
    ) -> Target {
        let none = Target::none(&upstream_name(service, is_near, options), options);
        let is_buffered = !options.unbuffered && !options.grpc;
        // Buffering belongs to a location, so routes with and without it share an upstream.
        let options = of_upstream(options);
        let instances = if is_near { &self.near } else { &self.all };
        let Some(instances) = instances.get(service) else {
            return none;
        };
        // DNS answers are near to the DNS server instead of this proxy, and only an upstream can
        // have options.
        if allows_dns && !is_near && options.is_default() && self.can_use_dns(service, instances) {
            let address = instances[0].address;
            let dns_name = format!(
                "{service}.service.{}:{}",
                self.settings.zone,
                address.port()
            );
            return Target {
                kind: TargetKind::Dns,
                dns_name,
                dns_ipv6: address.is_ipv6(),
                is_buffered,
                moves_streams: is_buffered,
                ..none
            };
        }
        let backups = if is_near {
            self.near_backups.get(service)
        } else {
            None
        };
        let create = |name: &String| {
            Service::new(
                name.clone(),
                instances.clone(),
                backups.cloned().unwrap_or_default(),
                options,
                self.layout,
            )
        };
        let upstream = self
            .used
            .entry(none.service.clone())
            .or_insert_with_key(create);
        Target {
            kind: TargetKind::Upstream,
            group_variable: upstream.group_variable.clone(),
            tries: upstream.tries,
            is_buffered,
            moves_streams: is_buffered,
            ..none
        }
    }

    /// Whether DNS gives nginx exactly these instances. Its addresses have no port, and nginx can
    /// only ignore all IPv6 addresses or none.
    fn can_use_dns(&self, service: &str, instances: &[Backend]) -> bool {
        let first = instances[0].address;
        let is_like_first = |one: &Backend| {
            one.address.port() == first.port() && one.address.is_ipv6() == first.is_ipv6()
        };
        !self.settings.resolvers.is_empty()
            && !self.unfit_for_dns.contains(service)
            && instances.iter().all(is_like_first)
    }

    /// The upstreams of all targets, sorted by name.
    pub(crate) fn into_services(self) -> Vec<Service> {
        self.used.into_values().collect()
    }
}

/// Routes with different options share no upstream: a connection that was kept for HTTP/1.1 is of
/// no use for gRPC.
///
/// The label of a service has no underscore, so the name is unique.
fn upstream_name(service: &str, is_near: bool, options: RouteOptions) -> String {
    let mut parts: Vec<&str> = of_upstream(options).names().collect();
    parts.insert(0, service);
    if is_near {
        parts.push("near");
    }
    parts.join("_")
}

fn of_upstream(mut options: RouteOptions) -> RouteOptions {
    options.buffering = false;
    options.unbuffered = false;
    options.allows_http = false;
    options
}

/// No list is empty.
fn by_service(instances: &[Instance]) -> HashMap<&str, Vec<Backend>> {
    let mut services: HashMap<&str, Vec<Backend>> = HashMap::new();
    for group in instances.chunk_by(|a, b| a.service == b.service) {
        let backends = group.iter().map(|one| Backend {
            address: one.address,
            weight: one.weight,
        });
        services
            .entry(&group[0].service)
            .or_default()
            .extend(backends);
    }
    services
}
