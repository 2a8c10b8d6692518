//! `hivemind explain`: which hosts a DNS name or an HTTP server name leads to, what is left out and
//! why, and what a client gets.

mod explanation;
mod published;

use std::collections::BTreeSet;
use std::net::IpAddr;

use domain::base::Rtype;
use hivemind_api::model::{
    ConfigDetail, Configs, FormerHost, HttpRouteList, ListedInstance, MemberProblem, Problems,
    Services,
};
use hivemind_core::ids::NodeName;
use hivemind_daemon::roles::{HOST_ROLE, file_rules};
use hivemind_sections::catalog::names::{self, ServiceNames};
use hivemind_sections::dns_names::reversed_address;
use hivemind_sections::{DnsSection, HttpSection, Section, Url, dns_names};

use self::explanation::Explanation;
use self::published::{
    Published, Source, address_type, follow_proxy, mark_private_addresses, names_in, of_config,
    of_instance, pointer_to, prefer_datacenter, prefer_exact_names, prefer_nearest_site,
    prefer_own_records, prefer_running_hosts, verdicts_of_proxies,
};
use super::similar_name::similar_name;
use crate::client_path::{self, Outcome, PathReport, Question, Resolver, Route, Servers, Stage};
use crate::connection::client::ApiClient;
use crate::connection::pagination::{fetch_all, fetch_failed, fetch_members};
use crate::connection::server_address::ServerArgs;
use crate::error::CliError;
use crate::terminal::printer::Printer;

pub(crate) async fn explain(
    client: &ApiClient,
    server: &ServerArgs,
    name: &str,
    is_offline: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let name = Url::parse(name).map_or(name, |url| url.host());
    let name = dns_names::parse_absolute(name)
        .map_err(|error| CliError::Usage(format!("not a valid DNS name: {error}")))?;
    let reversed = reversed_address(&name);
    // Only DNS servers have this zone in their settings.
    let zones = if is_in_zone(&name, "consul") {
        None
    } else {
        zones_in_settings(server)
    };
    let is_refused = reversed.is_none()
        && zones
            .as_ref()
            .is_some_and(|zones| !zones.iter().any(|zone| is_in_zone(&name, zone)));
    let services: Services = fetch_all(client, "/api/v1/services").await?;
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
    let host = if is_refused { None } else { host_of(&name) };
    let from_configs = search_configs(client, &configs, &services, &name, host.as_ref()).await?;
    published.extend(from_configs.published);
    mark_left_out(client, &name, &mut published).await?;
    let shown_name = name.trim_end_matches('.');
    let problems = related_problems(client, shown_name, &published).await?;

    let mut path_report = PathReport::default();
    let mut zone = zones_in_settings(server).and_then(|zones| zones.into_iter().next());
    // No client has a way to a worker, and the missing DNS name is not a fault.
    let has_only_workers = !instances.is_empty()
        && published.len() == instances.len()
        && instances.iter().all(|listed| listed.worker);
    if !is_offline && !has_only_workers {
        let _progress = printer.progress("following the way of a client".to_owned());
        let servers = Servers::fetch(client, own_host(server)).await?;
        zone = servers.zone().map(str::to_owned).or(zone);
        if let Some(nearest) = servers.nearest_dns_server() {
            prefer_datacenter(&mut published, &instances, &name, nearest);
        }
        path_report = follow_client(
            client,
            &name,
            &published,
            &instances,
            &services.services,
            &servers,
        )
        .await?;
    }

    // A wildcard, a name below `near` and one in a zone of Consul are right, although they are not
    // among the known names.
    let has_other_form = near_name.is_some()
        || is_in_zone(&name, "consul")
        || published.iter().any(|one| one.route.is_some());
    let is_answered = path_report.outcome_of(Stage::Dns) == Some(Outcome::Ok);
    let exists = is_answered
        || has_only_workers
        || !former.is_empty()
        || (has_other_form && !published.is_empty());
    let known = known_names(
        from_configs.names,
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
        path_report,
        similar,
    };
    printer.data(&explanation, |explanation| explanation.to_text(&failed))?;
    if let Some(zones) = zones
        && is_refused
        && !is_answered
    {
        note_refused(shown_name, &zones, printer);
    }
    print_hints(&explanation, &name, server, printer);
    Ok(())
}

/// The result of [`search_configs`].
#[derive(Default)]
struct ConfigMatches {
    /// The addresses, DNS records and HTTP routes at the name.
    published: Vec<Published>,
    /// The names of all records and routes, to suggest a similar one.
    names: BTreeSet<String>,
}

/// Fetches each config that can have something at `name`. `host` is the owner of a node name.
async fn search_configs(
    client: &ApiClient,
    configs: &Configs,
    services: &Services,
    name: &str,
    host: Option<&NodeName>,
) -> Result<ConfigMatches, CliError> {
    let reversed = reversed_address(name);
    let served: BTreeSet<&str> = services
        .services
        .iter()
        .filter(|instance| instance.served)
        .map(|instance| instance.name.as_str())
        .collect();
    let mut found = ConfigMatches::default();
    for config in &configs.configs {
        let has = |kind: &str| {
            config
                .sections
                .iter()
                .any(|section| section.kind == kind && section.bytes > EMPTY_SECTION)
        };
        let is_own = host.is_some_and(|host| host.as_str() == config.host);
        if is_own
            || reversed.is_some()
            || has(DnsSection::kind().as_str())
            || has(HttpSection::kind().as_str())
        {
            let detail: ConfigDetail = client
                .get(&format!("/api/v1/configs/{}", config.host))
                .await?;
            found.names.extend(names_in(&detail));
            found
                .published
                .extend(of_config(&detail, host, name, &served));
            found
                .published
                .extend(reversed.and_then(|ip| pointer_to(&detail, ip)));
        }
    }
    Ok(found)
}

/// Applies the rules by which proxies and DNS servers choose among what is published at a name.
async fn mark_left_out(
    client: &ApiClient,
    name: &str,
    published: &mut Vec<Published>,
) -> Result<(), CliError> {
    prefer_exact_names(published);
    let path = format!("/api/v1/http-routes/{}", name.trim_end_matches('.'));
    follow_proxy(published, client.get(&path).await?);
    if service_name_of_near(name).is_some() {
        prefer_own_records(published);
    }
    if published
        .iter()
        .any(|one| matches!(one.source, Source::Host | Source::Dns))
    {
        let members = fetch_members(client).await?.members;
        prefer_running_hosts(published, &members);
        mark_private_addresses(published, &members, reversed_address(name));
    }
    Ok(())
}

/// The problems that mention the name or its addresses, or that may explain why it is missing.
async fn related_problems(
    client: &ApiClient,
    shown_name: &str,
    published: &[Published],
) -> Result<Vec<MemberProblem>, CliError> {
    let Problems { mut problems, .. } = client.get("/api/v1/problems").await?;
    let addresses: BTreeSet<&str> = published
        .iter()
        .flat_map(|published| published.data.split([',', ' ']))
        .filter(|word| is_ip(word))
        .collect();
    // A host that failed publishes nothing, and an error in a host file holds its new content back.
    let may_explain_absence = |problem: &MemberProblem| {
        published.is_empty()
            && (problem.problem.kind == "absent_host" || is_about_host_files(problem))
    };
    problems.retain(|problem| {
        let message = &problem.problem.message;
        let has_address = message
            .split([',', ';', ' '])
            .any(|word| addresses.contains(word));
        mentions(message, shown_name) || has_address || may_explain_absence(problem)
    });
    // Each DNS server reports the same problem.
    let mut seen = BTreeSet::new();
    problems.retain(|problem| seen.insert(problem.problem.message.clone()));
    Ok(problems
        .into_iter()
        .map(MemberProblem::without_diagnosis)
        .collect())
}

/// Whether a host cannot publish the changes of its host files.
fn is_about_host_files(problem: &MemberProblem) -> bool {
    let name = problem.id.strip_prefix(&format!("{}/", problem.subject));
    name.is_some_and(|name| name == "unpublished" || name.starts_with("file/"))
}

/// Whether a message has a name, and not only as the end of a longer label.
fn mentions(message: &str, name: &str) -> bool {
    let is_in_label = |char: char| char.is_ascii_alphanumeric() || char == '-';
    message
        .match_indices(name)
        .any(|(start, _)| !message[..start].ends_with(is_in_label))
}

/// The name of this machine's node, unless the CLI talks to another machine.
fn own_host(server: &ServerArgs) -> Option<String> {
    if server.is_remote() {
        return None;
    }
    server
        .settings()
        .ok()
        .map(|settings| settings.name.to_string())
}

fn note_refused(shown_name: &str, zones: &[String], printer: &Printer) {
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

/// Says why the explanation may be empty or incomplete.
fn print_hints(explanation: &Explanation, name: &str, server: &ServerArgs, printer: &Printer) {
    let shown_name = &explanation.name;
    let is_answered = explanation.path_report.outcome_of(Stage::Dns) == Some(Outcome::Ok);
    if is_in_zone(name, "consul")
        && matches!(
            explanation.path_report.outcome_of(Stage::Dns),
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
}

/// Tries what is published at a name. `published` begins with the instances that are `named`, in
/// the same order.
async fn follow_client(
    client: &ApiClient,
    name: &str,
    published: &[Published],
    named: &[&ListedInstance],
    all: &[ListedInstance],
    servers: &Servers,
) -> Result<PathReport, CliError> {
    let mut listed = HttpRouteList::default();
    if published.iter().any(|one| one.route.is_some()) {
        listed = client.get("/api/v1/http-routes").await?;
    }
    let route_of = |one: &Published| {
        one.route.clone().map(|(path, service)| Route {
            path,
            service,
            is_served: one.left_out.is_none(),
            is_served_by: verdicts_of_proxies(one, &listed),
        })
    };
    // The paths of a wildcard that the exact name hides do not belong to this name.
    let has_exact_route = published
        .iter()
        .any(|one| one.route.is_some() && !one.data.starts_with('*'));
    let routes: Vec<Route> = published
        .iter()
        .filter(|one| !has_exact_route || one.left_out.is_none() || !one.data.starts_with('*'))
        .filter_map(route_of)
        .collect();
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
            .filter(|listed| listed.served && is_routed(&listed.name))
            .collect()
    };
    let mut question = question_for(name, published);
    // The cluster does not know the addresses behind a host name.
    if named.iter().any(|listed| listed.only_in_dns) {
        question.served.clear();
    }
    Ok(client_path::follow(
        &question,
        &routes,
        &instances,
        Resolver::from_environment()?,
        servers,
    )
    .await)
}

fn question_for(name: &str, published: &[Published]) -> Question {
    let records = published.iter().filter(|one| one.source == Source::Dns);
    let types: Vec<Rtype> = records
        .filter_map(|one| one.data.split(' ').next()?.parse().ok())
        .collect();
    let has_addresses = published
        .iter()
        .any(|one| one.source != Source::Dns || address_type(one).is_some())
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
    for one in published.iter().filter(|one| {
        matches!(one.source, Source::Host | Source::Service) || address_type(one).is_some()
    }) {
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

/// Adds the names of all services and hosts.
fn known_names(
    mut known: BTreeSet<String>,
    instances: &[ListedInstance],
    configs: &Configs,
    zone: &str,
) -> BTreeSet<String> {
    for instance in instances {
        known.extend(
            ServiceNames::new(instance.written_name(), &instance.all_tags)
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
    if server.is_remote() {
        return None;
    }
    let settings = server.settings().ok()?;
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

/// The size of a section without entries, in bytes: `{"records":[]}`.
const EMPTY_SECTION: u64 = 14;

/// Whether a DNS name belongs to a service: `web.service.hive.`, `v2.web.service.hive.`,
/// `_web._tcp.service.hive.` or `_web._v2.service.hive.`
fn is_name_of(instance: &ListedInstance, name: &str) -> bool {
    let names = ServiceNames::new(instance.written_name(), &instance.all_tags);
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

/// `web.service.hive.` for `web.near.hive.`. A service, a tag or a host can also be called `near`.
fn service_name_of_near(name: &str) -> Option<String> {
    let (service, zone) = name.rsplit_once(".near.")?;
    let is_other_name = zone
        .split('.')
        .any(|label| matches!(label, "service" | "node"));
    (!is_other_name).then(|| format!("{service}.service.{zone}"))
}

/// The host that a name like `web1.node.hive.` belongs to.
fn host_of(name: &str) -> Option<NodeName> {
    let (host, rest) = name.split_once('.')?;
    rest.starts_with("node.")
        .then(|| NodeName::new(host).ok())
        .flatten()
}

#[cfg(test)]
mod tests {
    use hivemind_sections::is_server_name_of;

    use super::*;

    #[test]
    fn a_name_belongs_to_a_service_with_or_without_a_tag() {
        let instance: ListedInstance = serde_json::from_value(serde_json::json!({
            "name": "web", "host": "web1", "port": 80, "tags": ["v2"], "addresses": [],
            "state": "reachable", "status": "unchecked", "output": "", "weight": 1, "served": false,
            "id": "web:80", "all_tags": ["v2"], "meta": {}, "checks": {},
        }))
        .unwrap();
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
