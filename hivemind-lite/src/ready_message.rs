//! The message after the start: whether all nodes are ready, the addresses of the servers, and
//! `dig` commands to try.

use std::fmt::Write as _;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use crate::roles::HostDefinition;
use hivemind_sections::RecordData;
use hivemind_sections::catalog::ServiceEntry;

use crate::cluster::StartupProgress;
use crate::display::count;

/// A cluster that has started.
pub(crate) struct Summary<'a> {
    pub(crate) voters: usize,
    pub(crate) dns_servers: &'a [SocketAddr],
    pub(crate) http: SocketAddr,
    pub(crate) hosts: &'a [HostDefinition],
    /// The time that the start took.
    pub(crate) duration: Duration,
}

impl Summary<'_> {
    pub(crate) fn first_line(&self, progress: &StartupProgress) -> String {
        let seconds = self.duration.as_secs_f64();
        if progress.is_done() {
            let servers = count(self.dns_servers.len(), "DNS server");
            format!(
                "ready in {seconds:.1} s: {}, {servers}, {}\n",
                count(self.voters, "voter"),
                count(self.hosts.len(), "host")
            )
        } else {
            format!(
                "not ready after {seconds:.1} s: {}; the cluster runs, and `status` shows what is missing\n",
                progress.missing()
            )
        }
    }

    pub(crate) fn to_text(&self, progress: &StartupProgress) -> String {
        let mut text = self.first_line(progress);
        for (number, server) in (1..).zip(self.dns_servers) {
            // Writing to a String does not fail.
            let _ = writeln!(text, "dns{number} listens on {server}, UDP and TCP");
        }
        text + &format!("voter1 serves http://{}/\n", self.http)
    }

    /// The `dig` commands to try. `zone` is the cluster's own zone.
    pub(crate) fn queries(&self, zone: &str) -> String {
        let queries = example_queries(self.hosts, zone.trim_end_matches('.'));
        if queries.is_empty() {
            return String::new();
        }
        let Some(server) = self.dns_servers.first() else {
            return String::new();
        };
        queries.iter().fold("\ntry:\n".to_owned(), |text, query| {
            text + &format!("  dig @{} -p {} {query}\n", server.ip(), server.port())
        })
    }
}

/// The arguments of `dig` for the records of one host: the one with the most kinds of records.
fn example_queries(hosts: &[HostDefinition], zone: &str) -> Vec<String> {
    let record_kinds = |host: &HostDefinition| {
        let has_family = |family: fn(&IpAddr) -> bool| host.host.addresses.iter().any(family);
        let has_tags = served(host).any(|service| !service.tags.is_empty());
        let kinds = [
            has_family(IpAddr::is_ipv4),
            has_family(IpAddr::is_ipv6),
            served(host).next().is_some(),
            has_tags,
            first_cname(host).is_some(),
            !host.dns.records.is_empty(),
        ];
        kinds.into_iter().filter(|has_kind| *has_kind).count()
    };
    // `max_by_key` returns the last maximum, so the order is reversed to get the first one.
    let Some(host) = hosts.iter().rev().max_by_key(|host| record_kinds(host)) else {
        return Vec::new();
    };
    let mut queries = Vec::new();
    if let Some(record_type) = host.host.addresses.first().map(address_type) {
        queries.push(format!("{}.node.{zone} {record_type}", host.name));
        if let Some(service) = served(host).next() {
            queries.push(format!("{}.service.{zone} {record_type}", service.label()));
            queries.push(format!("_{}._tcp.service.{zone} SRV", service.label()));
        }
    }
    if let Some(name) = first_cname(host) {
        queries.push(format!("+tcp {} CNAME", name.trim_end_matches('.')));
    } else if let Some(record) = host.dns.records.first() {
        queries.push(format!(
            "+tcp {} {}",
            record.name.trim_end_matches('.'),
            record.data.type_name()
        ));
    }
    queries
}

/// The instances that DNS has at the addresses of their host.
pub(crate) fn served(host: &HostDefinition) -> impl Iterator<Item = &ServiceEntry> {
    let entries = host.services.entries.iter();
    entries.filter(|entry| !entry.is_worker && entry.address.is_empty())
}

/// The name of the first CNAME record of a host.
fn first_cname(host: &HostDefinition) -> Option<&str> {
    host.dns
        .records
        .iter()
        .find(|record| matches!(record.data, RecordData::Cname(_)))
        .map(|record| record.name.as_str())
}

fn address_type(address: &IpAddr) -> &'static str {
    if address.is_ipv4() { "A" } else { "AAAA" }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use crate::roles::{HostFileRules, parse_host_file as parse};

    use super::*;

    fn host(file: &str, text: &str) -> HostDefinition {
        let rules = HostFileRules::new("hive.")
            .unwrap()
            .with_zone("example.org.")
            .unwrap();
        parse(Path::new(file), text.as_bytes(), &rules).unwrap()
    }

    fn message(progress: &StartupProgress, server: &str, hosts: &[HostDefinition]) -> String {
        let summary = Summary {
            voters: 1,
            dns_servers: &[server.parse().unwrap()],
            http: "127.0.0.1:6553".parse().unwrap(),
            hosts,
            duration: Duration::ZERO,
        };
        summary.to_text(progress) + &summary.queries("hive.")
    }

    fn complete() -> StartupProgress {
        StartupProgress {
            has_leader: true,
            ..StartupProgress::default()
        }
    }

    #[test]
    fn a_cluster_with_missing_nodes_is_not_called_ready() {
        assert!(message(&complete(), "127.0.0.1:5300", &[]).starts_with("ready in "));
        let progress = StartupProgress {
            joining: vec!["web1".to_owned()],
            members: 4,
            ..complete()
        };
        let text = message(&progress, "127.0.0.1:5300", &[]);
        assert!(
            text.starts_with("not ready ")
                && text.contains("1 of 5 nodes")
                && text.contains("dns1 listens on "),
            "{text}"
        );
    }

    /// The `dig` commands in the message for one DNS server and these hosts.
    fn dig_commands(server: &str, hosts: &[HostDefinition]) -> Vec<String> {
        let message = message(&complete(), server, hosts);
        message
            .lines()
            .filter(|line| line.starts_with("  dig"))
            .map(|line| line.trim_start().to_owned())
            .collect()
    }

    #[test]
    fn the_dig_commands_are_for_the_host_with_the_most_kinds_of_records() {
        let small = host("a.toml", "addresses = ['fd00::1']");
        let large = host(
            "web1.toml",
            "addresses = ['10.0.0.11']\n[[service]]\nname = 'web'\nport = 80\n[[dns]]\nname = 'blog.example.org'\ntype = 'CNAME'\ndata = 'web1.node.hive.'",
        );
        assert_eq!(
            dig_commands("127.0.0.1:5300", &[small, large]),
            [
                "dig @127.0.0.1 -p 5300 web1.node.hive A",
                "dig @127.0.0.1 -p 5300 web.service.hive A",
                "dig @127.0.0.1 -p 5300 _web._tcp.service.hive SRV",
                "dig @127.0.0.1 -p 5300 +tcp blog.example.org CNAME",
            ]
        );
    }

    #[test]
    fn the_message_works_without_hosts_and_with_ipv6() {
        assert!(dig_commands("127.0.0.1:5300", &[]).is_empty());
        let hosts = [host("a.toml", "addresses = ['fd00::1']")];
        assert_eq!(
            dig_commands("[::1]:53", &hosts),
            ["dig @::1 -p 53 a.node.hive AAAA"]
        );
    }
}
