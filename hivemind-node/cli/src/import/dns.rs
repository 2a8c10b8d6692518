//! Lists the DNS names of Consul's catalog, and compares the present answer to each with a forecast
//! of hivemind's.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use domain::base::Rtype;
use hivemind_api::model::ListedInstance;
use hivemind_sections::HealthStatus;
use hivemind_sections::catalog::names::{self, ServiceNames};
use hivemind_sections::limits::MAX_WEIGHT;

use super::cluster::Cluster;
use super::consul::catalog::{Instance, Node};
use super::consul::policy::Access;
use super::consul::site::{Agent, Site};
use super::dns_answers::{self, Answer, DnsServer, answer_text};
use super::gaps::Gaps;
use super::outside::origin_of;
use super::plan::{Kind, Plan, Verdict};
use crate::error::CliError;

const OF_NODE: &[Rtype] = &[Rtype::A, Rtype::AAAA];
const OF_SERVICE: &[Rtype] = &[Rtype::A, Rtype::AAAA, Rtype::SRV];
const OF_RFC_2782: &[Rtype] = &[Rtype::SRV];

const HIDDEN: &str = "The ACLs of Consul hide it from DNS, and hivemind answers every client";

/// What differs for all names, and the kinds of names that are not listed.
const GENERAL: [(&str, Verdict, &str); 5] = [
    (
        "the time to live",
        Verdict::Differs,
        "resolvers may keep an answer for 5 s",
    ),
    (
        "the targets of SRV records",
        Verdict::Differs,
        "they can have other names; this plan compares their addresses",
    ),
    (
        "addresses at the names _SERVICE._TAG",
        Verdict::Differs,
        "these names have only SRV records",
    ),
    (
        "reverse names",
        Verdict::Differs,
        "they lead to HOST.node.hive, and the address of a service has none",
    ),
    (
        "names below query and connect",
        Verdict::CannotMove,
        "use the names below service",
    ),
];

/// What hivemind will answer for a name, in each zone.
pub(super) struct Forecast {
    pub(super) types: &'static [Rtype],
    answer: Answer,
    /// Known reasons for another answer than Consul's.
    reasons: Vec<String>,
    /// Whether nothing can remove these reasons before the switch.
    is_expected: bool,
    /// The reasons that outlast the switch, and that no other line of the plan has.
    losses: Vec<String>,
}

/// An instance that clients get.
struct Served {
    names: ServiceNames,
    /// Its IP addresses, or the name of its machine.
    targets: Vec<String>,
    port: u16,
    weight: u16,
}

impl Forecast {
    fn new(types: &'static [Rtype]) -> Self {
        Forecast {
            types,
            answer: Answer::new(),
            reasons: Vec::new(),
            is_expected: true,
            losses: Vec::new(),
        }
    }

    fn add_reason(&mut self, reason: String, is_expected: bool) {
        if !self.reasons.contains(&reason) {
            self.reasons.push(reason);
        }
        self.is_expected &= is_expected;
    }

    fn add_loss(&mut self, reason: String, is_expected: bool) {
        if !self.losses.contains(&reason) {
            self.losses.push(reason.clone());
        }
        self.add_reason(reason, is_expected);
    }

    /// Adds a line that needs a decision only for the losses.
    fn add_line(&self, name: String, verdict: Verdict, detail: String, plan: &mut Plan) {
        if self.losses.is_empty() {
            plan.remark(Kind::Dns, name, verdict, detail);
        } else {
            plan.add_about(&self.losses.join(". "), Kind::Dns, name, verdict, detail);
        }
    }

    /// Adds the line of `--verify` for the answers of both systems.
    pub(super) fn judge(&self, name: String, of_consul: &Answer, here: &Answer, plan: &mut Plan) {
        if of_consul == here {
            plan.add(Kind::Dns, name, Verdict::Same, answer_text(here));
            return;
        }
        let answers = format!(
            "Consul answers {}, and hivemind {}",
            answer_text(of_consul),
            answer_text(here)
        );
        // A missing instance does not explain a further one, which may be the primary of another
        // datacenter.
        if self.reasons.is_empty() || (self.losses.is_empty() && !here.is_subset(of_consul)) {
            plan.add_about(&answers, Kind::Dns, name, Verdict::Differs, &answers);
            return;
        }
        let verdict = if self.is_expected {
            Verdict::CannotMove
        } else {
            Verdict::Differs
        };
        self.add_line(
            name,
            verdict,
            format!("{answers}. {}", self.reasons.join(". ")),
            plan,
        );
    }

    fn add_target(&mut self, target: &str) {
        let address = target.parse::<IpAddr>().map(|address| address.to_string());
        self.answer
            .insert(address.unwrap_or_else(|_| dns_answers::alias(target)));
    }

    fn add_instance(&mut self, instance: &Served) {
        for target in &instance.targets {
            self.answer
                .insert(dns_answers::service(target, instance.port, instance.weight));
            if self.types == OF_SERVICE {
                self.add_target(target);
            }
        }
    }
}

/// The names of Consul without their zone, such as `web.service`.
pub(super) fn forecasts(site: &Site, cluster: &Cluster, gaps: &Gaps) -> BTreeMap<String, Forecast> {
    let mut all: BTreeMap<String, Forecast> = BTreeMap::new();
    let mut here = cluster.instances_by_origin();
    let mut served = Vec::new();
    let rules = site.acl.without_token();
    for (node, instance) in site.instances() {
        let origin = origin_of(node, instance, cluster);
        let mut gap = gaps.get(node, instance);
        if gap.is_none() {
            here.remove(&origin);
            served.extend(after_import(node, instance, cluster));
        } else if here.get(&origin).is_some_and(|listed| {
            is_served(listed) || node.status_of(instance) == HealthStatus::Failing
        }) {
            gap = None;
        }
        let names_here = ServiceNames::new(&instance.name, &instance.tags);
        for (name, types) in names_in_consul(instance) {
            for full_name in full_names(&name) {
                let forecast = all.entry(full_name).or_insert_with(|| Forecast::new(types));
                if rules
                    .services
                    .access(&instance.name)
                    .min(rules.nodes.access(&node.name))
                    == Access::Deny
                {
                    forecast.add_loss(HIDDEN.to_owned(), true);
                } else if instance.is_server()
                    && !cluster
                        .hosts
                        .get(&node.name)
                        .is_some_and(|host| host.is_voter)
                {
                    let loss = "It leads to the voters in this datacenter, and not to these servers; its clients need a voter with the role consul_api";
                    forecast.add_loss(loss.to_owned(), true);
                } else if let Some(gap) = gap {
                    forecast.add_reason(
                        format!("{} on {}: {}", instance.id, node.name, gap.reason),
                        gap.is_expected,
                    );
                } else if !names_here.iter().any(|known| *known == name) {
                    forecast.add_loss(
                        format!("DNS has this service as {}", names::label(&instance.name)),
                        true,
                    );
                }
            }
        }
    }
    // The hosts of other datacenters are not in these answers.
    if site.is_federated() {
        let own: BTreeSet<&String> = cluster.hosts.values().map(|host| &host.name).collect();
        here.retain(|(host, _), _| own.contains(host));
    }
    served.extend(
        here.into_values()
            .filter(|listed| is_served(listed))
            .map(as_it_is),
    );
    for instance in &served {
        for name in instance.names.iter().flat_map(|name| full_names(name)) {
            if let Some(forecast) = all.get_mut(&name) {
                forecast.add_instance(instance);
            }
        }
    }
    for forecast in all.values_mut() {
        let addresses = forecast
            .answer
            .iter()
            .filter(|record| !record.starts_with("SRV"));
        if addresses.count() > 1
            && forecast
                .answer
                .iter()
                .any(|record| record.starts_with("CNAME"))
        {
            forecast.add_loss(
                "Some instances have only a host name; hivemind prefers IP addresses, and Consul takes turns".to_owned(),
                true,
            );
        }
    }
    for node in &site.nodes {
        let Some(name) = names::dns_part(&node.name) else {
            continue;
        };
        let mut forecast = of_node(node, cluster, gaps);
        if rules.nodes.access(&node.name) == Access::Deny {
            forecast.add_loss(HIDDEN.to_owned(), true);
        }
        all.insert(format!("{name}.node"), forecast);
    }
    all
}

/// The names of an instance below `service`, with their types.
fn names_in_consul(instance: &Instance) -> Vec<(String, &'static [Rtype])> {
    let Some(name) = names::dns_part(&instance.name) else {
        return Vec::new();
    };
    // The SRV records of servers have the port for their peers, which no client uses.
    if instance.is_server() {
        return vec![(name, OF_NODE)];
    }
    let mut all = vec![
        (name.clone(), OF_SERVICE),
        (format!("_{name}._tcp"), OF_RFC_2782),
    ];
    for tag in instance.tags.iter().filter_map(|tag| names::dns_part(tag)) {
        all.push((format!("{tag}.{name}"), OF_SERVICE));
        if !tag.contains('.') {
            all.push((format!("_{name}._{tag}"), OF_RFC_2782));
        }
    }
    // With its underscore, a label can become too long.
    all.retain(|(name, _)| name.split('.').all(|label| label.len() < 64));
    all
}

/// A name below `service`, relative to the zone.
fn full_names(name: &str) -> impl Iterator<Item = String> {
    let short = name.ends_with("._tcp").then(|| name.to_owned());
    [format!("{name}.service")].into_iter().chain(short)
}

fn is_served(listed: &ListedInstance) -> bool {
    listed.served || listed.only_in_dns
}

fn as_it_is(listed: &ListedInstance) -> Served {
    let targets = listed
        .addresses
        .iter()
        .map(ToString::to_string)
        .chain(listed.host_name.clone())
        .collect();
    Served {
        names: ServiceNames::new(listed.written_name(), &listed.all_tags),
        targets,
        port: listed.port,
        weight: listed.weight,
    }
}

/// `None` if it fails, as it does in Consul.
fn after_import(node: &Node, instance: &Instance, cluster: &Cluster) -> Option<Served> {
    let weight = match node.status_of(instance) {
        HealthStatus::Failing => return None,
        HealthStatus::Passing => instance.weights.passing,
        HealthStatus::Warning if node.has_agent() => 1,
        HealthStatus::Warning => instance.weights.warning,
    };
    let is_host = |name: &str| {
        instance
            .address
            .split('.')
            .next()
            .is_some_and(|first| first.is_empty() || first.eq_ignore_ascii_case(name))
    };
    let targets = match cluster.hosts.get(&node.name) {
        Some(host) if is_host(&host.name) => {
            host.addresses.iter().map(ToString::to_string).collect()
        }
        _ if instance.address.is_empty() => vec![node.address.clone()],
        _ => vec![instance.address.clone()],
    };
    let names = ServiceNames::new(&instance.name, &instance.tags);
    Some(Served {
        names,
        targets,
        port: instance.port,
        weight: weight.clamp(1, MAX_WEIGHT),
    })
}

fn of_node(node: &Node, cluster: &Cluster, gaps: &Gaps) -> Forecast {
    let mut forecast = Forecast::new(OF_NODE);
    match cluster.hosts.get(&node.name) {
        _ if !node.has_agent() => match gaps.of_outside_node(node) {
            Some(gap) => {
                forecast.add_reason(format!("{}: {}", node.name, gap.reason), gap.is_expected)
            }
            None => forecast.add_target(&node.address),
        },
        Some(host) if names::hosts_of_node(&node.name).any(|name| name.as_str() == host.name) => {
            forecast
                .answer
                .extend(host.addresses.iter().map(ToString::to_string));
        }
        Some(host) => forecast.add_loss(format!("Its host has the name {} here", host.name), true),
        None => forecast.add_loss(
            format!(
                "No member has the name {}; join its host with it, with hyphens for dots",
                node.name
            ),
            false,
        ),
    }
    forecast
}

/// Each name in each zone.
pub(super) fn in_zones<'a>(
    forecasts: &'a BTreeMap<String, Forecast>,
    agent: &Agent,
) -> Vec<(String, String, &'a Forecast)> {
    let zones = agent.zones();
    let all = forecasts.iter().flat_map(|(name, forecast)| {
        zones
            .iter()
            .map(move |zone| (format!("{name}.{zone}"), zone.clone(), forecast))
    });
    all.filter(|(name, _, _)| name.len() <= 253).collect()
}

pub(super) async fn plan(
    site: &Site,
    cluster: &Cluster,
    gaps: &Gaps,
    consul: &mut DnsServer,
    plan: &mut Plan,
) -> Result<(), CliError> {
    let forecasts = forecasts(site, cluster, gaps);
    for (name, zone, forecast) in in_zones(&forecasts, &site.agent) {
        let mut reasons = forecast.reasons.clone();
        if zone.rsplit('.').next() != Some("consul") {
            reasons.push("Only zones that end in consul have all these names; make this domain the first zone of the cluster".to_owned());
        } else if cluster.serves_zone(&zone) == Some(false) {
            reasons.push(format!("roles.dns_processor.zones lacks \"{zone}.\""));
        }
        let present = consul.ask(&name, forecast.types).await?;
        if reasons.is_empty() && present != forecast.answer {
            reasons.push(format!(
                "Consul answers {}, and hivemind will answer {}",
                answer_text(&present),
                answer_text(&forecast.answer)
            ));
        }
        let verdict = if reasons.is_empty() {
            Verdict::Same
        } else {
            Verdict::Differs
        };
        forecast.add_line(name, verdict, reasons.join(". "), plan);
    }
    Ok(())
}

/// The lines that are about all names.
pub(super) fn plan_general(site: &Site, plan: &mut Plan) {
    for (subject, verdict, detail) in GENERAL {
        plan.remark(Kind::Dns, subject, verdict, detail);
    }
    if site
        .nodes
        .iter()
        .flat_map(|node| node.meta.keys())
        .any(|name| !name.starts_with("consul-"))
    {
        plan.add(
            Kind::Dns,
            "TXT records of nodes",
            Verdict::CannotMove,
            "read the metadata from /v1/catalog/node/NODE",
        );
    }
}
