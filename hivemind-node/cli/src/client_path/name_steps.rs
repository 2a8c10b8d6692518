//! Asks the resolver and the DNS servers for a name, and compares their answers with what the hosts
//! publish.

use std::collections::BTreeSet;
use std::net::IpAddr;

use domain::base::Rtype;
use hivemind_daemon::roles::DNS_ROLE;
use hivemind_sections::dns_names::is_in_zone;

use super::dns_records::{self, Records};
use super::port_steps::PROXY_ROLE;
use super::resolver::{Resolver, VARIABLE};
use super::servers::Servers;
use super::step::{Observation, Outcome, Probes, Stage, Step};

/// What a client asks, and what it should get.
#[derive(Clone)]
pub(crate) struct Question {
    /// Without the last dot.
    pub(crate) name: String,
    pub(crate) rtype: Rtype,
    /// The addresses that clients should get. Empty if they are unknown, as behind an alias.
    pub(crate) served: BTreeSet<IpAddr>,
    /// The other addresses that hosts publish at this name.
    pub(crate) left_out: BTreeSet<IpAddr>,
    /// Whether the name has only HTTP routes. Other DNS servers may then have it.
    pub(crate) is_only_routed: bool,
    /// The target of its CNAME record.
    pub(crate) alias: Option<String>,
}

impl Question {
    pub(crate) fn new(name: String, rtype: Rtype) -> Self {
        Question {
            name,
            rtype,
            served: BTreeSet::new(),
            left_out: BTreeSet::new(),
            is_only_routed: false,
            alias: None,
        }
    }

    fn is_in(&self, zone: &str) -> bool {
        is_in_zone(&format!("{}.", self.name), &format!("{zone}."))
    }

    fn judge(&self, answer: &Result<Records, String>) -> Observation {
        let records = match answer {
            Ok(records) => records,
            Err(reason) => return (Outcome::Fail, reason.clone()),
        };
        let text = format!("answers {}", records.to_text());
        if self.served.is_empty() || records.addresses.is_subset(&self.served) {
            (Outcome::Ok, text)
        } else if records.addresses.is_disjoint(&self.served)
            && records.addresses.is_disjoint(&self.left_out)
        {
            (
                Outcome::Fail,
                format!("{text}, which no host publishes at this name"),
            )
        } else {
            (
                Outcome::Warn,
                format!(
                    "{text}, which is more than clients here should get; the answer may be old, or for another site"
                ),
            )
        }
    }
}

pub(super) async fn ask(question: &Question, resolver: Resolver, servers: &Servers) -> Vec<Step> {
    let (observation, mut steps) = tokio::join!(
        ask_resolver(question, resolver, servers),
        ask_dns_servers(question, servers)
    );
    let mut first = Step::new(Stage::Resolver, resolver.target(), observation);
    if first.status == Outcome::Fail && steps.iter().any(|step| step.status == Outcome::Ok) {
        first.message += &advice(question, servers);
    }
    // The role hosts_file needs no DNS server.
    if first.status == Outcome::Ok
        && !question.served.is_empty()
        && servers.with_role(DNS_ROLE).next().is_none()
    {
        for step in &mut steps {
            step.status = Outcome::NotTried;
        }
    }
    steps.insert(0, first);
    steps
}

/// Whether the resolver knows the cluster's zone, and a message. `None` if no DNS server runs, or
/// the resolver is off.
pub(crate) async fn check_resolver(
    resolver: Resolver,
    servers: &Servers,
) -> Option<(bool, String)> {
    let server = servers.nearest_dns_server()?;
    // A DNS server has a name of its own, unless it has no address for its peers.
    let kind = if servers.member(&server.host)?.addresses.is_empty() {
        "node"
    } else {
        "ns"
    };
    let question = Question::new(
        format!("{}.{kind}.{}", server.host, servers.zone()?),
        Rtype::A,
    );
    Some(match resolver.ask(&question.name, question.rtype).await? {
        Ok(_) => (
            true,
            format!("programs on this machine find {}", question.name),
        ),
        Err(reason) => (
            false,
            format!(
                "programs on this machine do not find {}: {reason}{}",
                question.name,
                advice(&question, servers)
            ),
        ),
    })
}

fn advice(question: &Question, servers: &Servers) -> String {
    let zone = servers
        .listeners
        .iter()
        .flat_map(|host| &host.zones)
        .find(|zone| question.is_in(zone));
    zone.map(|zone| {
        format!("; let the resolver forward the zone {zone} to the DNS servers of the cluster")
    })
    .unwrap_or_default()
}

async fn ask_resolver(question: &Question, resolver: Resolver, servers: &Servers) -> Observation {
    let Some(answer) = resolver.ask(&question.name, question.rtype).await else {
        return (Outcome::NotTried, format!("{VARIABLE} is off"));
    };
    if question.is_only_routed
        && let Ok(records) = &answer
    {
        let of_members = servers
            .with_role(PROXY_ROLE)
            .flat_map(|member| &member.addresses);
        let mut of_proxies = of_members.chain(servers.listeners.iter().flat_map(|host| &host.http));
        if !of_proxies.any(|address| records.addresses.contains(&address.ip())) {
            return (
                Outcome::Warn,
                format!(
                    "answers {}, which is not known as a proxy; check that it leads to one",
                    records.to_text()
                ),
            );
        }
    }
    question.judge(&answer)
}

async fn ask_dns_servers(question: &Question, servers: &Servers) -> Vec<Step> {
    let mut probes = Probes::new(Stage::Dns);
    let has_zone = servers
        .listeners
        .iter()
        .flat_map(|host| &host.zones)
        .any(|zone| question.is_in(zone));
    if question.is_only_routed && !has_zone {
        probes.note(
            "-",
            Outcome::NotTried,
            "no DNS server of the cluster has the zone of this name, so others must answer",
        );
        return probes.finish().await;
    }
    for server in servers.to_try(DNS_ROLE, "DNS server", &mut probes) {
        if !server.zones.is_empty() && !server.zones.iter().any(|zone| question.is_in(zone)) {
            // A resolver may forward this zone only to the servers that have it.
            let outcome = if has_zone {
                Outcome::Warn
            } else {
                Outcome::Fail
            };
            probes.note(
                &server.host,
                outcome,
                "the name is in none of its zones; see roles.dns_processor.zones",
            );
            continue;
        }
        if question.is_in("consul")
            && servers
                .nearest_dns_server()
                .is_some_and(|nearest| nearest.datacenter != server.datacenter)
        {
            probes.note(
                &server.host,
                Outcome::NotTried,
                "it serves the clients of another datacenter",
            );
            continue;
        }
        match servers.address_of(&server.host, &server.dns) {
            Ok(address) => {
                let question = question.clone();
                let probe = async move {
                    question.judge(&dns_records::ask(address, &question.name, question.rtype).await)
                };
                probes.start(format!("{}, {address}", server.host), probe);
            }
            Err((outcome, reason)) => probes.note(&server.host, outcome, reason),
        }
    }
    probes.finish().await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_with_foreign_addresses_fails_and_an_old_one_warns() {
        let addresses = |hosts: &[u8]| {
            hosts
                .iter()
                .map(|host| IpAddr::from([192, 0, 2, *host]))
                .collect::<BTreeSet<_>>()
        };
        let question = Question {
            served: addresses(&[1, 2]),
            left_out: addresses(&[3]),
            ..Question::new("a".to_owned(), Rtype::A)
        };
        for (answer, outcome) in [
            (&[1][..], Outcome::Ok),
            (&[1, 9], Outcome::Warn),
            (&[3], Outcome::Warn),
            (&[9], Outcome::Fail),
        ] {
            assert_eq!(
                question
                    .judge(&Ok(Records::of_addresses(addresses(answer))))
                    .0,
                outcome,
                "{answer:?}"
            );
        }
    }
}
