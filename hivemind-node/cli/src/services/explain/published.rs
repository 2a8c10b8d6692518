//! What the hosts publish at a name, and the rules by which DNS servers and proxies leave some of
//! it out.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use hivemind_api::model::{
    ConfigDetail, HostListeners, HttpRouteList, ListedInstance, Member, MemberState, ProxyRoutes,
    Registration,
};
use hivemind_core::ids::NodeName;
use hivemind_sections::catalog::{Distance, is_site_local};
use hivemind_sections::{DnsSection, HostSection, HttpRoutes, Section, is_server_name_of};
use serde::Serialize;

/// What publishes something at a name. The variants are named after the tables in host files.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Source {
    Host,
    Service,
    Dns,
    Http,
}

impl Source {
    pub(super) fn name(self) -> &'static str {
        match self {
            Source::Host => "host",
            Source::Service => "service",
            Source::Dns => "dns",
            Source::Http => "http",
        }
    }
}

/// What one host publishes at a name.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub(super) struct Published {
    pub(super) host: String,
    pub(super) source: Source,
    pub(super) data: String,
    /// Why clients do not get it. `None` if they do, unless a problem says otherwise.
    pub(super) left_out: Option<String>,
    /// Why clients get it although it may not work.
    pub(super) doubt: Option<&'static str>,
    /// Whether it has a private address of a site behind NAT, which only clients in that site get.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) only_aboard: bool,
    /// The path and the service of an HTTP route.
    #[serde(skip)]
    pub(super) route: Option<(String, String)>,
}

impl Published {
    fn new(host: &str, source: Source, data: String) -> Self {
        Published {
            host: host.to_owned(),
            source,
            data,
            left_out: None,
            doubt: None,
            only_aboard: false,
            route: None,
        }
    }
}

/// The names of the records and routes of a host.
pub(super) fn names_in(config: &ConfigDetail) -> Vec<String> {
    let records = section::<DnsSection>(config)
        .into_iter()
        .flat_map(|section| section.records)
        .map(|record| record.name);
    let routes = section::<HttpRoutes>(config)
        .into_iter()
        .flat_map(|http| http.section.routes)
        .flat_map(|route| route.names);
    records
        .chain(routes)
        .map(|name| name.trim_end_matches('.').to_owned())
        .collect()
}

/// The name to which the reverse name of an address leads, if the host publishes the address.
pub(super) fn pointer_to(config: &ConfigDetail, ip: IpAddr) -> Option<Published> {
    let host = config.config.host.clone();
    let has_address =
        section::<HostSection>(config).is_some_and(|section| section.addresses.contains(&ip));
    has_address.then(|| {
        Published::new(
            &host,
            Source::Host,
            format!("PTR to the node name of {host}"),
        )
    })
}

pub(super) fn of_instance(listed: &ListedInstance) -> Published {
    let left_out = if listed.served || listed.only_in_dns {
        None
    } else {
        listed.reason()
    };
    let mut data = if listed.worker {
        "a worker".to_owned()
    } else {
        format!("{} port {}", listed.shown_addresses(), listed.port)
    };
    if let Some(Registration { entry, author }) = &listed.registered {
        data += &format!(", registered as {entry} by {author}");
    }
    if let Some(site) = &listed.site {
        data += &format!(", in {site}");
    }
    let only_aboard = !listed.withheld_addresses.is_empty();
    Published {
        left_out,
        doubt: listed.doubt(),
        only_aboard,
        ..Published::new(&listed.host, Source::Service, data)
    }
}

/// A name below `near` has only the instances of one site. Both lists have the same order.
pub(super) fn prefer_nearest_site(published: &mut [Published], instances: &[&ListedInstance]) {
    let distance = |listed: &ListedInstance| {
        Distance::new(listed.distance.unwrap_or_default(), listed.site.as_deref())
    };
    let answered: Vec<_> = published
        .iter_mut()
        .zip(instances.iter().copied())
        .filter(|(one, _)| one.left_out.is_none())
        .collect();
    let Some(nearest) = answered
        .iter()
        .map(|(_, listed)| *listed)
        .min_by_key(|listed| distance(listed))
    else {
        return;
    };
    for (one, _) in answered
        .into_iter()
        .filter(|(_, listed)| listed.site != nearest.site)
    {
        one.left_out = Some(match &nearest.site {
            Some(site) => format!("the site {site} is nearer"),
            None => "the hosts without a site are nearer".to_owned(),
        });
    }
}

/// A name in a zone of Consul has the instances of one datacenter: the named one, or else the
/// server's. Both lists have the same order.
pub(super) fn prefer_datacenter(
    published: &mut [Published],
    instances: &[&ListedInstance],
    name: &str,
    server: &HostListeners,
) {
    let Some(relative) = name.strip_suffix(".consul.") else {
        return;
    };
    let named = server
        .datacenters
        .values()
        .find(|datacenter| relative.ends_with(&format!(".{datacenter}")));
    let Some(asked) = named.or(server.datacenter.as_ref()) else {
        return;
    };
    for (one, listed) in published.iter_mut().zip(instances) {
        if listed.member_id.is_some()
            && let Some(own) = server
                .datacenters
                .get(listed.site.as_deref().unwrap_or_default())
            && own != asked
        {
            one.left_out = Some(format!("it is in the datacenter {own}"));
        }
    }
}

/// The records of a host file hide the instances at a name below `near`.
pub(super) fn prefer_own_records(published: &mut [Published]) {
    if published.iter().any(|one| one.source == Source::Dns) {
        let reason = "a host file has records at this name";
        leave_out(published, reason, |one| one.source == Source::Service);
    }
}

/// Marks the private addresses of hosts on ships. `reversed` is the address of a reverse name.
pub(super) fn mark_private_addresses(
    published: &mut [Published],
    members: &[Member],
    reversed: Option<IpAddr>,
) {
    for one in published
        .iter_mut()
        .filter(|one| one.source != Source::Service)
    {
        let address = reversed.or_else(|| one.data.rsplit(' ').next()?.parse().ok());
        // Behind NAT, only a host with a site has addresses for its peers.
        let is_aboard = members.iter().any(|member| {
            member.name == one.host && member.behind_nat && !member.addresses.is_empty()
        });
        one.only_aboard = is_aboard && address.is_some_and(is_site_local);
    }
}

/// The addresses, additional DNS records and HTTP routes of a host at a name. `served` are the
/// services with instances that clients can use.
pub(super) fn of_config(
    config: &ConfigDetail,
    host: Option<&NodeName>,
    name: &str,
    served: &BTreeSet<&str>,
) -> Vec<Published> {
    let published = |source, data| Published::new(&config.config.host, source, data);
    let is_own_name = host.is_some_and(|host| host.as_str() == config.config.host);
    let addresses: BTreeSet<String> = match section::<HostSection>(config) {
        Some(section) if is_own_name => section.addresses.iter().map(ToString::to_string).collect(),
        _ => BTreeSet::new(),
    };
    let records = section::<DnsSection>(config)
        .map(|section| section.records)
        .unwrap_or_default();
    let records = records.iter().filter(|record| record.name == name);
    let records = records.map(|record| {
        published(
            Source::Dns,
            format!("{} {}", record.data.type_name(), record.data),
        )
    });
    let http = section::<HttpRoutes>(config).unwrap_or_default();
    let routes = http.contents().enumerate().flat_map(|(position, content)| {
        let names = content.route.names.iter();
        names.map(move |server_name| (server_name, position, content))
    });
    let routes = routes.filter(|(server_name, ..)| is_server_name_of(server_name, name));
    let routes = routes.map(|(server_name, position, content)| {
        let near = if http.near.contains(&position) {
            ", near first"
        } else {
            ""
        };
        let names = content.options.names();
        let options: String = names.flat_map(|name| [", ", name]).collect();
        let missing = content.service.filter(|service| !served.contains(service));
        let left_out = missing.map(|service| {
            format!(
                "clients get the status 503, because `{service}` has no instance that they can use"
            )
        });
        let path = &content.route.path;
        let target = content.target();
        let service = content.service.unwrap_or_default();
        let data = format!("{server_name}{path} to {target}{near}{options}");
        Published {
            left_out,
            route: Some((path.clone(), service.to_owned())),
            ..published(Source::Http, data)
        }
    });
    addresses
        .into_iter()
        .map(|address| published(Source::Host, address))
        .chain(records)
        .chain(routes)
        .collect()
}

/// Replaces what the configs suggest about routes with what a proxy does. It also has the routes of
/// hosts that are down.
pub(super) fn follow_proxy(published: &mut Vec<Published>, answer: ProxyRoutes) {
    let Some(proxy) = answer.proxy else { return };
    let reason = format!("the proxy {proxy} does not have this route");
    leave_out(published, &reason, |one| one.source == Source::Http);
    for route in answer.routes {
        let data = format!("{}{} to {}", route.server_name, route.path, route.service);
        // The options follow after a comma.
        let is_same = |one: &&mut Published| {
            one.source == Source::Http
                && one.host == route.host
                && (one.data == data || one.data.starts_with(&format!("{data},")))
        };
        match published.iter_mut().find(is_same) {
            Some(known) => known.left_out = route.left_out,
            None => published.push(Published {
                left_out: route.left_out,
                route: Some((route.path, route.service)),
                ..Published::new(&route.host, Source::Http, data)
            }),
        }
    }
}

/// Whether each proxy serves the route of one host, if it has said that.
pub(super) fn verdicts_of_proxies(
    published: &Published,
    listed: &HttpRouteList,
) -> BTreeMap<String, bool> {
    let route = listed.routes.iter().find(|route| {
        let start = format!("{}{} ", route.server_name, route.path);
        published.data.starts_with(&start) && route.publishers.contains(&published.host)
    });
    let proxies = route.into_iter().flat_map(|route| &route.proxies);
    proxies
        .filter_map(|one| Some((one.proxy.clone(), one.served?)))
        .collect()
}

/// `A` or `AAAA`, if this is such a record of a host file.
pub(super) fn address_type(published: &Published) -> Option<&'static str> {
    ["A", "AAAA"].into_iter().find(|rtype| {
        published.source == Source::Dns && published.data.split(' ').next() == Some(rtype)
    })
}

/// Of the addresses that several hosts publish at one name, clients get only those of the hosts
/// that are most likely up.
pub(super) fn prefer_running_hosts(published: &mut [Published], members: &[Member]) {
    let rank = |one: &Published| match members.iter().find(|member| member.name == one.host) {
        Some(member) if member.drained || member.state == MemberState::Unreachable => 2,
        Some(member) if member.state == MemberState::Restarting => 1,
        Some(_) | None => 0,
    };
    for rtype in [Some("A"), Some("AAAA")] {
        let best = published
            .iter()
            .filter(|one| address_type(one) == rtype)
            .map(rank)
            .min();
        let reason =
            "its host is stopped, unreachable or drained, and another host has an address here";
        leave_out(published, reason, |one| {
            address_type(one) == rtype && Some(rank(one)) > best
        });
    }
}

/// Proxies only use a wildcard for names that have no route of their own.
pub(super) fn prefer_exact_names(published: &mut [Published]) {
    let is_wildcard = |one: &Published| one.data.starts_with('*');
    if published
        .iter()
        .any(|one| one.source == Source::Http && !is_wildcard(one))
    {
        leave_out(published, "the exact name has routes", |one| {
            one.source == Source::Http && is_wildcard(one)
        });
    }
}

fn leave_out(published: &mut [Published], reason: &str, applies: impl Fn(&Published) -> bool) {
    for one in published.iter_mut().filter(|one| applies(one)) {
        one.left_out = Some(reason.to_owned());
    }
}

fn section<S: Section>(config: &ConfigDetail) -> Option<S> {
    let content = config
        .contents
        .iter()
        .find(|content| content.kind == S::kind().as_str())?;
    S::decode(content.json.as_ref()?.to_string().as_bytes()).ok()
}
