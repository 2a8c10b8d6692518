//! `hivemind explain`: which hosts a DNS name or an HTTP server name leads to, what is left out and
//! why, and what a client gets.

use std::collections::BTreeSet;
use std::net::IpAddr;

use domain::base::Rtype;
use hivemind_api::model::{
    ConfigDetail, Configs, FormerHost, HostListeners, ListedInstance, Member, MemberProblem,
    MemberState, Problems, ProxyRoutes, Registration,
};
use hivemind_api::text_table::table;
use hivemind_core::ids::NodeName;
use hivemind_daemon::roles::{HOST_ROLE, file_rules};
use hivemind_sections::catalog::names::{self, ServiceNames};
use hivemind_sections::catalog::{Distance, is_site_local};
use hivemind_sections::dns_names::reversed_address;
use hivemind_sections::internal::is_server_name_of;
use hivemind_sections::{DnsSection, HostSection, HttpRoutes, HttpSection, Section, dns_names};
use serde::Serialize;

use super::similar_name::similar_name;
use crate::client_way::{self, Outcome, Question, Resolver, Route, Servers, Stage, Way};
use crate::connection::client::ApiClient;
use crate::connection::pagination::{ServiceDetails, fetch_all, fetch_failed, fetch_members};
use crate::connection::server_address::ServerArgs;
use crate::error::CliError;
use crate::system_clock::format_time;
use crate::terminal::printer::Printer;

/// The output of `hivemind explain`.
#[derive(Debug, Serialize)]
struct Explanation {
    name: String,
    /// What the hosts publish at this name.
    published: Vec<Published>,
    /// Hosts that had this service until they left the cluster.
    former: Vec<FormerHost>,
    /// Problems that mention the name, such as a conflict between two hosts.
    problems: Vec<MemberProblem>,
    /// Whether the asked node stores the configs of all hosts.
    complete: bool,
    /// What the way of a client has shown.
    #[serde(flatten)]
    way: Way,
    /// A published name that the user may have meant.
    similar: Option<String>,
}

impl Explanation {
    /// What clients get of something that a host publishes.
    fn answer(&self, published: &Published) -> String {
        if let Some(reason) = &published.left_out {
            return format!("left out: {reason}");
        }
        if published.only_aboard {
            return format!(
                "its private address is answered only in the site of {}",
                published.host
            );
        }
        let stage = if published.route.is_some() {
            Stage::Proxy
        } else {
            Stage::Dns
        };
        let is_resolved =
            stage == Stage::Dns && self.way.outcome_of(Stage::Resolver) == Some(Outcome::Ok);
        match (self.way.outcome_of(stage), published.doubt) {
            (Some(Outcome::Fail), _) => format!("published, but the step {} fails", stage.name()),
            (Some(Outcome::NotTried), _) if !is_resolved => {
                format!("published, but the step {} was not tried", stage.name())
            }
            (_, Some(doubt)) => format!("answered, but only because {doubt}"),
            _ if self.problems.is_empty() => "answered".to_owned(),
            _ => "answered, unless a problem below says otherwise".to_owned(),
        }
    }
}

/// What one host publishes at a name.
#[derive(Debug, PartialEq, Eq, Serialize)]
struct Published {
    host: String,
    /// What publishes it: `host`, `service`, `dns` or `http`, like the tables in host files.
    source: &'static str,
    data: String,
    /// Why clients do not get it. `None` if they do, unless a problem says otherwise.
    left_out: Option<String>,
    /// Why clients get it although it may not work.
    doubt: Option<&'static str>,
    /// Whether it has a private address of a site behind NAT, which only clients in that site get.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    only_aboard: bool,
    /// The path and the service of an HTTP route.
    #[serde(skip)]
    route: Option<(String, String)>,
}

impl Published {
    fn new(host: &str, source: &'static str, data: String) -> Self {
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

pub(crate) async fn explain(
    client: &ApiClient,
    server: &ServerArgs,
    name: &str,
    is_offline: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let name = dns_names::parse_absolute(name)
        .map_err(|error| CliError::Usage(format!("not a valid DNS name: {error}")))?;
    let reversed = reversed_address(&name);
    // Only DNS servers have this zone in their settings.
    let zones = zones_in_settings(server).filter(|_| !is_in_zone(&name, "consul"));
    let is_refused = reversed.is_none()
        && zones
            .as_ref()
            .is_some_and(|zones| !zones.iter().any(|zone| is_in_zone(&name, zone)));
    let services: ServiceDetails = fetch_all(client, "/api/v1/services").await?;
    let near_name = service_name_of_near(&name);
    let service_name = near_name.as_ref().unwrap_or(&name);
    let instances: Vec<_> = services
        .services
        .iter()
        .filter(|instance| !is_refused && is_name_of(instance, service_name))
        .collect();
    let mut published: Vec<Published> = instances.iter().copied().map(of_instance).collect();
    if near_name.is_some() {
        prefer_nearest_site(&mut published, &instances);
    }
    let served: BTreeSet<&str> = services
        .services
        .iter()
        .map(|listed| &listed.detail.instance)
        .filter(|instance| instance.served)
        .map(|instance| instance.name.as_str())
        .collect();
    let is_former = |former: &&FormerHost| {
        !is_refused
            && former
                .services
                .iter()
                .any(|service| may_be_name_of(service, service_name))
    };
    let former: Vec<FormerHost> = services.former.iter().filter(is_former).cloned().collect();
    let failed = if former.is_empty() {
        Vec::new()
    } else {
        fetch_failed(client).await?
    };
    let configs: Configs = fetch_all(client, "/api/v1/configs").await?;
    let host = host_of(&name).filter(|_| !is_refused);
    let mut written_names = BTreeSet::new();
    for config in &configs.configs {
        let has = |kind: &str| {
            config
                .sections
                .iter()
                .any(|section| section.kind == kind && section.bytes > EMPTY_SECTION)
        };
        let is_own = host
            .as_ref()
            .is_some_and(|host| host.as_str() == config.host);
        if is_own
            || reversed.is_some()
            || has(DnsSection::kind().as_str())
            || has(HttpSection::kind().as_str())
        {
            let detail: ConfigDetail = client
                .get(&format!("/api/v1/configs/{}", config.host))
                .await?;
            written_names.extend(names_in(&detail));
            published.extend(of_config(&detail, host.as_ref(), &name, &served));
            published.extend(reversed.and_then(|ip| pointer_to(&detail, ip)));
        }
    }
    prefer_exact_names(&mut published);
    match client
        .get(&format!(
            "/api/v1/http-routes/{}",
            name.trim_end_matches('.')
        ))
        .await
    {
        // A node with version 0.1.2 lacks this route.
        Err(CliError::Refused(_)) => {}
        answer => follow_proxy(&mut published, answer?),
    }
    if near_name.is_some() {
        prefer_own_records(&mut published);
    }
    if published
        .iter()
        .any(|one| matches!(one.source, "host" | "dns"))
    {
        let members = fetch_members(client).await?.members;
        prefer_running_hosts(&mut published, &members);
        mark_private_addresses(&mut published, &members, reversed);
    }
    let Problems { mut problems, .. } = client.get("/api/v1/problems").await?;
    let shown_name = name.trim_end_matches('.');
    let addresses: BTreeSet<&str> = published
        .iter()
        .flat_map(|published| published.data.split([',', ' ']))
        .filter(|word| is_ip(word))
        .collect();
    // A host that failed publishes nothing, and an error in a host file holds its new content back.
    let may_explain_absence =
        |MemberProblem { problem, .. }: &MemberProblem| match problem.kind.as_str() {
            _ if !published.is_empty() => false,
            "absent_host" => true,
            kind => kind == "role" && problem.message.contains("host files"),
        };
    problems.retain(|problem| {
        let message = &problem.problem.message;
        let has_address = message
            .split([',', ';', ' '])
            .any(|word| addresses.contains(word));
        message.contains(shown_name) || has_address || may_explain_absence(problem)
    });
    // Each DNS server reports the same problem.
    let mut seen = BTreeSet::new();
    problems.retain(|problem| seen.insert(problem.problem.message.clone()));
    let mut way = Way::default();
    let mut zone = zones_in_settings(server).and_then(|zones| zones.into_iter().next());
    if !is_offline {
        let _progress = printer.progress("following the way of a client".to_owned());
        let own_host = if server.is_remote() {
            None
        } else {
            server
                .settings()
                .ok()
                .map(|settings| settings.name.to_string())
        };
        let servers = Servers::fetch(client, own_host).await?;
        zone = servers.zone().map(str::to_owned).or(zone);
        if let Some(nearest) = servers.nearest_dns_server() {
            prefer_datacenter(&mut published, &instances, &name, nearest);
        }
        way = follow_client(&name, &published, &instances, &services.services, &servers).await?;
    }
    // A wildcard, a name below `near` and one in a zone of Consul are right, although they are not
    // among the known names.
    let has_other_form = near_name.is_some()
        || is_in_zone(&name, "consul")
        || published.iter().any(|one| one.route.is_some());
    let is_answered = way.outcome_of(Stage::Dns) == Some(Outcome::Ok);
    let exists = is_answered || !former.is_empty() || (has_other_form && !published.is_empty());
    let known = known_names(
        written_names,
        &services.services,
        &configs,
        zone.as_deref().unwrap_or("hive"),
    );
    let similar = if exists || reversed.is_some() {
        None
    } else {
        similar_name(shown_name, &known).map(str::to_owned)
    };
    let explanation = Explanation {
        name: shown_name.to_owned(),
        published,
        former,
        problems,
        complete: configs.complete,
        way,
        similar,
    };
    printer.data(&explanation, |explanation| {
        let row = |published: &Published| {
            vec![
                published.host.clone(),
                published.source.to_owned(),
                published.data.clone(),
                explanation.answer(published),
            ]
        };
        let former = |former: &FormerHost| {
            let change = if failed.iter().any(|host| host.failure.name == former.host) {
                "failed"
            } else {
                "left the cluster"
            };
            let answer = format!(
                "left out: it {change} at {}; see `hivemind history {}`",
                format_time(Some(former.left_ms)),
                former.host
            );
            vec![
                former.host.clone(),
                "service".to_owned(),
                "-".to_owned(),
                answer,
            ]
        };
        let rows: Vec<_> = explanation
            .published
            .iter()
            .map(row)
            .chain(explanation.former.iter().map(former))
            .collect();
        let problem = |MemberProblem { member, problem }: &MemberProblem| {
            format!("problem, reported by {member}: {}\n", problem.message)
        };
        table(&["HOST", "SOURCE", "DATA", "ANSWER"], rows)
            + &explanation.problems.iter().map(problem).collect::<String>()
            + &explanation.way.to_text()
    })?;
    if let Some(zones) = zones
        && is_refused
        && !is_answered
    {
        let hint = match (shown_name.contains('.'), zones.first()) {
            (false, Some(zone)) => {
                format!(
                    ". The name of a host is like {shown_name}.node.{zone}, that of a service {shown_name}.service.{zone}"
                )
            }
            _ => String::new(),
        };
        printer.note(&format!(
            "DNS servers of this cluster refuse this name, because it is not in {}{hint}",
            zones.join(" or ")
        ));
    }
    if is_in_zone(&name, "consul")
        && matches!(
            explanation.way.outcome_of(Stage::Dns),
            None | Some(Outcome::NotTried)
        )
    {
        printer.note(
            "a DNS server answers for this name only if roles.dns_processor.zones has its zone",
        );
    }
    if explanation.published.is_empty() && explanation.former.is_empty() && !is_answered {
        let reason = if explanation.problems.is_empty() {
            ""
        } else {
            ". One of the problems above may be the reason"
        };
        let hint = if shown_name.contains('.') {
            String::new()
        } else {
            format!(". Names have a zone, for example {shown_name}.node.hive")
        };
        printer.note(&format!(
            "no running host publishes this name{reason}; `hivemind members --all` also lists the others{hint}"
        ));
        if !server.is_remote() && server.settings().is_ok_and(|settings| settings.behind_nat) {
            printer.note("of other sites, a ship knows only the services in its setting `remote_services`; `hivemind config` shows it");
        }
    }
    if let Some(similar) = &explanation.similar {
        printer.note(&format!("did you mean `{similar}`?"));
    }
    if !explanation.complete {
        printer.note("this node may not know all configs; ask a node with the role observer or dns_processor");
    }
    Ok(())
}

/// Tries what is published at a name. `published` begins with the instances that are `named`, in
/// the same order.
async fn follow_client(
    name: &str,
    published: &[Published],
    named: &[&ListedInstance],
    all: &[ListedInstance],
    servers: &Servers,
) -> Result<Way, CliError> {
    let route_of = |one: &Published| {
        one.route.clone().map(|(path, service)| Route {
            path,
            service,
            is_served: one.left_out.is_none(),
        })
    };
    let mut routes: Vec<Route> = published.iter().filter_map(route_of).collect();
    // The paths of a wildcard that the exact name hides do not belong to this name.
    if published
        .iter()
        .any(|one| one.route.is_some() && !one.data.starts_with('*'))
    {
        routes = published
            .iter()
            .filter(|one| one.left_out.is_none() || !one.data.starts_with('*'))
            .filter_map(route_of)
            .collect();
    }
    let instances: Vec<&ListedInstance> = if routes.is_empty() {
        named
            .iter()
            .zip(published)
            .filter(|(_, one)| one.left_out.is_none())
            .map(|(listed, _)| *listed)
            .collect()
    } else {
        let is_routed = |service: &str| {
            routes
                .iter()
                .any(|route| route.is_served && names::label(&route.service) == service)
        };
        all.iter()
            .filter(|listed| {
                listed.detail.instance.served && is_routed(&listed.detail.instance.name)
            })
            .collect()
    };
    let mut question = question_for(name, published);
    // The cluster does not know the addresses behind a host name.
    if named.iter().any(|listed| listed.only_in_dns) {
        question.served.clear();
    }
    Ok(client_way::follow(
        &question,
        &routes,
        &instances,
        Resolver::from_environment()?,
        servers,
    )
    .await)
}

fn question_for(name: &str, published: &[Published]) -> Question {
    let records = published.iter().filter(|one| one.source == "dns");
    let types: Vec<Rtype> = records
        .filter_map(|one| one.data.split(' ').next()?.parse().ok())
        .collect();
    let has_addresses = published
        .iter()
        .any(|one| one.source != "dns" || address_type(one).is_some())
        || types.contains(&Rtype::CNAME);
    let rtype = match types.first() {
        _ if reversed_address(name).is_some() => Rtype::PTR,
        None if name.starts_with('_') => Rtype::SRV,
        Some(rtype) if !has_addresses => *rtype,
        _ => Rtype::A,
    };
    let mut question = Question::new(name.trim_end_matches('.').to_owned(), rtype);
    question.alias = published
        .iter()
        .find_map(|one| one.data.strip_prefix("CNAME "))
        .map(str::to_owned);
    question.is_only_routed =
        !published.is_empty() && published.iter().all(|one| one.route.is_some());
    for one in published
        .iter()
        .filter(|one| matches!(one.source, "host" | "service") || address_type(one).is_some())
    {
        let addresses = if one.left_out.is_none() {
            &mut question.served
        } else {
            &mut question.left_out
        };
        addresses.extend(
            one.data
                .split([',', ' '])
                .filter_map(|word| word.parse::<IpAddr>().ok()),
        );
    }
    question
}

/// The names of the records and routes of a host.
fn names_in(config: &ConfigDetail) -> Vec<String> {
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

/// Adds the names of all services and hosts.
fn known_names(
    mut known: BTreeSet<String>,
    instances: &[ListedInstance],
    configs: &Configs,
    zone: &str,
) -> BTreeSet<String> {
    for instance in instances {
        known.extend(
            ServiceNames::new(instance.written_name(), instance.all_tags())
                .iter()
                .map(|own| format!("{own}.service.{zone}")),
        );
    }
    known.extend(
        configs
            .configs
            .iter()
            .map(|config| format!("{}.node.{zone}", config.host)),
    );
    known
}

/// The zones in the settings of this machine, the cluster's own first. `None` if another machine is
/// asked, or if it has no settings.
fn zones_in_settings(server: &ServerArgs) -> Option<Vec<String>> {
    let settings = server.settings().ok().filter(|_| !server.is_remote())?;
    let rules = file_rules(settings.roles.get(HOST_ROLE)?).ok()?;
    Some(
        rules
            .zones()
            .map(|zone| zone.trim_end_matches('.').to_owned())
            .collect(),
    )
}

fn is_in_zone(name: &str, zone: &str) -> bool {
    dns_names::is_in_zone(name, &format!("{zone}."))
}

fn is_ip(word: &str) -> bool {
    word.parse::<IpAddr>().is_ok()
}

/// The name to which the reverse name of an address leads, if the host publishes the address.
fn pointer_to(config: &ConfigDetail, ip: IpAddr) -> Option<Published> {
    let host = config.config.host.clone();
    let has_address =
        section::<HostSection>(config).is_some_and(|section| section.addresses.contains(&ip));
    has_address.then(|| Published::new(&host, "host", format!("PTR to the node name of {host}")))
}

/// The size of a section without entries, in bytes: `{"records":[]}`.
const EMPTY_SECTION: u64 = 14;

/// Whether a DNS name belongs to a service: `web.service.hive.`, `v2.web.service.hive.`,
/// `_web._tcp.service.hive.` or `_web._v2.service.hive.`
fn is_name_of(instance: &ListedInstance, name: &str) -> bool {
    let names = ServiceNames::new(instance.written_name(), instance.all_tags());
    names
        .iter()
        .any(|own| name.starts_with(&format!("{own}.service.")))
}

/// Like [`is_name_of`], for a service whose tags are not known.
fn may_be_name_of(service: &str, name: &str) -> bool {
    let Some((relative, _)) = name.split_once(".service.") else {
        return false;
    };
    let named = if relative.starts_with('_') {
        relative.split('.').next()
    } else {
        relative.rsplit('.').next()
    };
    named.is_some_and(|named| names::is_same_service(named, service))
}

fn of_instance(listed: &ListedInstance) -> Published {
    let instance = &listed.detail.instance;
    let left_out = listed
        .reason()
        .filter(|_| !instance.served && !listed.only_in_dns);
    let mut data = format!("{} port {}", listed.shown_addresses(), instance.port);
    if let Some(Registration { entry, author }) = &instance.registered {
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
        ..Published::new(&instance.host, "service", data)
    }
}

/// `web.service.hive.` for `web.near.hive.`. A service, a tag or a host can also be called `near`.
fn service_name_of_near(name: &str) -> Option<String> {
    let (service, zone) = name.rsplit_once(".near.")?;
    let is_other_name = zone
        .split('.')
        .any(|label| matches!(label, "service" | "node"));
    (!is_other_name).then(|| format!("{service}.service.{zone}"))
}

/// A name below `near` has only the instances of one site. Both lists have the same order.
fn prefer_nearest_site(published: &mut [Published], instances: &[&ListedInstance]) {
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
fn prefer_datacenter(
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
        if listed.detail.instance.member_id.is_some()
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
fn prefer_own_records(published: &mut [Published]) {
    if published.iter().any(|one| one.source == "dns") {
        for one in published.iter_mut().filter(|one| one.source == "service") {
            one.left_out = Some("a host file has records at this name".to_owned());
        }
    }
}

/// Marks the private addresses of hosts on ships. `reversed` is the address of a reverse name.
fn mark_private_addresses(
    published: &mut [Published],
    members: &[Member],
    reversed: Option<IpAddr>,
) {
    for one in published.iter_mut().filter(|one| one.source != "service") {
        let address = reversed.or_else(|| one.data.rsplit(' ').next()?.parse().ok());
        // Behind NAT, only a host with a site has addresses for its peers.
        let is_aboard = members.iter().any(|member| {
            member.name == one.host && member.behind_nat && !member.addresses.is_empty()
        });
        one.only_aboard = is_aboard && address.is_some_and(is_site_local);
    }
}

/// The host that a name like `web1.node.hive.` belongs to.
fn host_of(name: &str) -> Option<NodeName> {
    let (host, rest) = name.split_once('.')?;
    rest.starts_with("node.")
        .then(|| NodeName::new(host).ok())
        .flatten()
}

/// The addresses, additional DNS records and HTTP routes of a host at a name. `served` are the
/// services with instances that clients can use.
fn of_config(
    config: &ConfigDetail,
    host: Option<&NodeName>,
    name: &str,
    served: &BTreeSet<&str>,
) -> Vec<Published> {
    let published = |source, data| Published::new(&config.config.host, source, data);
    let is_own_name = host.is_some_and(|host| host.as_str() == config.config.host);
    let addresses: BTreeSet<String> = match section::<HostSection>(config).filter(|_| is_own_name) {
        Some(section) => section.addresses.iter().map(ToString::to_string).collect(),
        None => BTreeSet::new(),
    };
    let records = section::<DnsSection>(config)
        .map(|section| section.records)
        .unwrap_or_default();
    let records = records.iter().filter(|record| record.name == name);
    let records = records.map(|record| {
        published(
            "dns",
            format!("{} {}", record.data.type_name(), record.data),
        )
    });
    let http = section::<HttpRoutes>(config).unwrap_or_default();
    let routes = http.section.routes.iter().enumerate();
    let routes = routes.flat_map(|(position, route)| {
        route
            .names
            .iter()
            .map(move |server_name| (server_name, position, route))
    });
    let routes = routes.filter(|(server_name, ..)| is_server_name_of(server_name, name));
    let routes = routes.map(|(server_name, position, route)| {
        let near = if http.near.contains(&position) {
            ", near first"
        } else {
            ""
        };
        let options: String = http
            .options
            .get(&position)
            .copied()
            .unwrap_or_default()
            .names()
            .flat_map(|name| [", ", name])
            .collect();
        let reason = || {
            format!(
                "clients get the status 503, because `{}` has no instance that they can use",
                route.service
            )
        };
        let left_out = (!served.contains(route.service.as_str())).then(reason);
        let target = (route.path.clone(), route.service.clone());
        Published {
            left_out,
            route: Some(target),
            ..published(
                "http",
                format!(
                    "{server_name}{} to {}{near}{options}",
                    route.path, route.service
                ),
            )
        }
    });
    addresses
        .into_iter()
        .map(|address| published("host", address))
        .chain(records)
        .chain(routes)
        .collect()
}

/// Replaces what the configs suggest about routes with what a proxy does. It also has the routes of
/// hosts that are down.
fn follow_proxy(published: &mut Vec<Published>, answer: ProxyRoutes) {
    let Some(proxy) = answer.proxy else { return };
    for one in published.iter_mut().filter(|one| one.source == "http") {
        one.left_out = Some(format!("the proxy {proxy} does not have this route"));
    }
    for route in answer.routes {
        let data = format!("{}{} to {}", route.server_name, route.path, route.service);
        // The options follow after a comma.
        let is_same = |one: &&mut Published| {
            one.source == "http"
                && one.host == route.host
                && (one.data == data || one.data.starts_with(&format!("{data},")))
        };
        match published.iter_mut().find(is_same) {
            Some(known) => known.left_out = route.left_out,
            None => published.push(Published {
                left_out: route.left_out,
                route: Some((route.path, route.service)),
                ..Published::new(&route.host, "http", data)
            }),
        }
    }
}

/// `A` or `AAAA`, if this is such a record of a host file.
fn address_type(published: &Published) -> Option<&'static str> {
    ["A", "AAAA"]
        .into_iter()
        .find(|rtype| published.source == "dns" && published.data.split(' ').next() == Some(rtype))
}

/// Of the addresses that several hosts publish at one name, clients get only those of the hosts
/// that are most likely up.
fn prefer_running_hosts(published: &mut [Published], members: &[Member]) {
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
        for one in published
            .iter_mut()
            .filter(|one| address_type(one) == rtype && Some(rank(one)) > best)
        {
            one.left_out = Some(
                "its host is stopped, unreachable or drained, and another host has an address here"
                    .to_owned(),
            );
        }
    }
}

/// Proxies only use a wildcard for names that have no route of their own.
fn prefer_exact_names(published: &mut [Published]) {
    let is_wildcard = |one: &Published| one.data.starts_with('*');
    if published
        .iter()
        .any(|one| one.source == "http" && !is_wildcard(one))
    {
        for one in published
            .iter_mut()
            .filter(|one| one.source == "http" && is_wildcard(one))
        {
            one.left_out = Some("the exact name has routes".to_owned());
        }
    }
}

fn section<S: Section>(config: &ConfigDetail) -> Option<S> {
    let content = config
        .contents
        .iter()
        .find(|content| content.kind == S::kind().as_str())?;
    S::decode(content.json.as_ref()?.to_string().as_bytes()).ok()
}

#[cfg(test)]
mod tests {
    use hivemind_api::model::{InstanceDetail, ServiceInstance, ServiceStatus};

    use super::*;

    #[test]
    fn a_name_belongs_to_a_service_with_or_without_a_tag() {
        let instance = ServiceInstance {
            name: "web".to_owned(),
            host: "web1".to_owned(),
            member_id: Some("1.2".to_owned()),
            port: 80,
            address: None,
            tags: vec!["v2".to_owned()],
            addresses: Vec::new(),
            state: MemberState::Reachable,
            status: ServiceStatus::Unchecked,
            output: String::new(),
            weight: 1,
            served: false,
            registered: None,
        };
        let instance = InstanceDetail {
            instance,
            reason: None,
            identity: None,
        }
        .into();
        for name in [
            "web.service.hive.",
            "v2.web.service.hive.",
            "_web._tcp.service.hive.",
            "_web._v2.service.hive.",
        ] {
            assert!(is_name_of(&instance, name), "{name}");
        }
        for name in [
            "_web._udp.service.hive.",
            "db.service.hive.",
            "v1.web.service.hive.",
            "_web._v1.service.hive.",
            "web.node.hive.",
            "web.",
            "service.hive.",
        ] {
            assert!(!is_name_of(&instance, name), "{name}");
        }
        let routes = [
            "*.example.org",
            "www.example.org",
            "example.org",
            "*.www.example.org",
        ];
        assert_eq!(
            routes.map(|route| is_server_name_of(route, "www.example.org.")),
            [true, true, false, false]
        );
        assert_eq!(
            host_of("web1.node.hive.").as_ref().map(NodeName::as_str),
            Some("web1")
        );
        assert_eq!(host_of("node.hive."), None);
    }

    #[test]
    fn a_reverse_name_leads_to_its_address() {
        let address = |name: &str| reversed_address(name).map(|ip| ip.to_string());
        assert_eq!(
            address("11.0.77.10.in-addr.arpa.").as_deref(),
            Some("10.77.0.11")
        );
        let v6 = format!("1.{}d.f.ip6.arpa.", "0.".repeat(29));
        assert_eq!(address(&v6).as_deref(), Some("fd00::1"));
        for other in ["77.10.in-addr.arpa.", "1.d.f.ip6.arpa.", "web1.node.hive."] {
            assert_eq!(address(other), None, "{other}");
        }
    }
}
