//! The addresses and names at which applications reach the agent, and what this host serves there
//! after the switch.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use hivemind_api::Anonymous;
use hivemind_base::net::{accepts_remote_clients, has_ipv6, host_name};
use hivemind_daemon::lasting_addresses;
use hivemind_daemon::roles::DNS_ROLE;
use hivemind_daemon::settings_file::HttpTable;
use hivemind_sections::CONSUL_ROLE;

use super::cluster::Cluster;
use super::consul::site::Agent;
use super::plan::{Kind, Plan, Verdict, assignment};
use crate::error::CliError;

/// One address of the agent's HTTP API. It is never a wildcard.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Endpoint {
    has_tls: bool,
    address: SocketAddr,
}

/// The endpoints of the agent, beside the settings of this host.
pub(super) struct Endpoints<'a> {
    pub(super) all: BTreeSet<Endpoint>,
    /// The names that URLs can have in place of an address, apart from `localhost`.
    pub(super) names: BTreeSet<String>,
    listen: Vec<SocketAddr>,
    http: &'a HttpTable,
}

impl std::fmt::Display for Endpoint {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "{}://{}",
            if self.has_tls { "https" } else { "http" },
            self.address
        )
    }
}

/// The TCP addresses in a list of the agent.
pub(super) fn tcp_addresses(written: &[String]) -> impl Iterator<Item = SocketAddr> {
    written.iter().filter_map(|address| tcp_address(address))
}

fn tcp_address(written: &str) -> Option<SocketAddr> {
    written.strip_prefix("tcp://")?.parse().ok()
}

/// Whether a listener gets the connections to an address.
fn covers(listener: SocketAddr, address: SocketAddr) -> bool {
    let has_family = listener.is_ipv4() == address.is_ipv4();
    listener == address
        || (listener.ip().is_unspecified() && has_family && listener.port() == address.port())
}

/// A value of the setting `listen` with these addresses, and with the present ones that do not
/// conflict with them.
fn listen_with(present: &[SocketAddr], wanted: &[SocketAddr]) -> Vec<SocketAddr> {
    let is_free = |own: &&SocketAddr| {
        !wanted
            .iter()
            .any(|address| covers(**own, *address) || covers(*address, **own))
    };
    present
        .iter()
        .filter(is_free)
        .chain(wanted)
        .copied()
        .collect()
}

/// The pairs of an address and a name in `/etc/hosts`.
fn static_names() -> Vec<(IpAddr, String)> {
    let text = std::fs::read_to_string("/etc/hosts").unwrap_or_default();
    let mut pairs = Vec::new();
    for line in text.lines() {
        let mut words = line
            .split_whitespace()
            .take_while(|word| !word.starts_with('#'));
        if let Some(Ok(ip)) = words.next().map(str::parse::<IpAddr>) {
            pairs.extend(words.map(|name| (ip, name.to_lowercase())));
        }
    }
    pairs
}

impl<'a> Endpoints<'a> {
    /// `None` if this machine has no node with the role `consul_api`.
    pub(super) fn find(agent: &Agent, cluster: &'a Cluster) -> Result<Option<Self>, CliError> {
        let Some(settings) = &cluster.settings else {
            return Ok(None);
        };
        let Some(listen) = cluster.setting(CONSUL_ROLE, "listen", |value| value.addresses(8500))
        else {
            return Ok(None);
        };
        let static_names = static_names();
        let machine = host_name().to_lowercase();
        let mut own = lasting_addresses().map_err(CliError::Refused)?;
        // Debian gives the name of a machine the address 127.0.1.1, which no interface lists.
        own.extend(
            static_names
                .iter()
                .filter(|(ip, name)| ip.is_loopback() && ip.is_ipv4() && *name == machine)
                .map(|(ip, _)| *ip),
        );
        let mut endpoints = Endpoints {
            all: BTreeSet::new(),
            names: BTreeSet::new(),
            listen,
            http: &settings.http,
        };
        for (has_tls, written) in [
            (false, &agent.http_addresses),
            (true, &agent.https_addresses),
        ] {
            for address in tcp_addresses(written) {
                // Each wildcard of an agent includes IPv4 and IPv6.
                let ips = if address.ip().is_unspecified() {
                    own.clone()
                } else {
                    vec![address.ip()]
                };
                endpoints.all.extend(ips.into_iter().map(|ip| Endpoint {
                    has_tls,
                    address: SocketAddr::new(ip, address.port()),
                }));
            }
        }
        let open = endpoints.open_ips();
        if !open.is_empty() {
            let node = agent.node_name.to_lowercase();
            let names = &mut endpoints.names;
            names.extend(agent.zones().iter().flat_map(|zone| {
                [
                    format!("{node}.node.{zone}"),
                    format!("consul.service.{zone}"),
                ]
            }));
            let with_domain = format!("{machine}.");
            names.extend(
                static_names
                    .into_iter()
                    .filter(|(ip, name)| open.contains(ip) || name.starts_with(&with_domain))
                    .map(|(_, name)| name),
            );
            names.extend([node, machine]);
            names.retain(|name| {
                !name.is_empty()
                    && name != "localhost"
                    && name
                        .chars()
                        .all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
            });
        }
        Ok(Some(endpoints))
    }

    /// The IP addresses beyond loopback at which the agent has plain HTTP.
    fn open_ips(&self) -> BTreeSet<IpAddr> {
        let open = self
            .all
            .iter()
            .filter(|endpoint| !endpoint.has_tls && accepts_remote_clients(endpoint.address));
        open.map(|endpoint| endpoint.address.ip()).collect()
    }

    fn is_plaintext(&self, ip: IpAddr) -> bool {
        self.http.plaintext.iter().any(|trusted| trusted.ip() == ip)
    }

    /// What this host allows without a token at an endpoint, or why all requests fail there.
    pub(super) fn admission(&self, endpoint: Endpoint) -> Result<Anonymous, &'static str> {
        let listener = self
            .listen
            .iter()
            .find(|own| covers(**own, endpoint.address))
            .ok_or("roles.consul_api.listen lacks it")?;
        let has_tls = accepts_remote_clients(*listener) && !self.is_plaintext(listener.ip());
        match (endpoint.has_tls, has_tls) {
            (false, true) => Err("this host has only HTTPS there"),
            (true, false) => Err("this host has only plain HTTP there"),
            _ if !accepts_remote_clients(endpoint.address) => Ok(self.http.anonymous),
            (false, false) => Ok(self.http.plaintext_anonymous),
            (true, true) => Ok(Anonymous::None),
        }
    }

    pub(super) fn on_loopback(&self) -> Anonymous {
        self.http.anonymous
    }

    pub(super) fn admits_name(&self, name: &str) -> bool {
        self.http
            .allowed_hosts
            .iter()
            .any(|allowed| allowed.eq_ignore_ascii_case(name))
    }

    /// Each advice is the whole value of a setting. `anonymous` is what requests without a token
    /// need, with its name.
    pub(super) fn plan(&self, agent: &Agent, anonymous: (&str, Anonymous), plan: &mut Plan) {
        let open = self.open_ips();
        let mut wanted = Vec::new();
        for Endpoint { has_tls, address } in self.all.iter().copied() {
            if !has_tls {
                wanted.push(address);
                continue;
            }
            let (verdict, detail) = if accepts_remote_clients(address)
                && !open.contains(&address.ip())
            {
                wanted.push(address);
                (
                    Verdict::Differs,
                    "its clients need a token, the output of `hivemind ca`, and the name of this host for the certificate",
                )
            } else {
                (
                    Verdict::CannotMove,
                    "this host has no HTTPS on loopback, or on an IP address with plain HTTP; let its clients use HTTP",
                )
            };
            let subject = format!("HTTPS at {address}");
            plan.add_about(detail, Kind::Setting, subject, verdict, detail);
        }
        let written = || agent.http_addresses.iter().chain(&agent.https_addresses);
        for address in written().filter(|address| tcp_address(address).is_none()) {
            plan.add(
                Kind::Setting,
                format!("HTTP at {address}"),
                Verdict::CannotMove,
                "let its clients use TCP and a fixed address",
            );
        }
        if !wanted.is_empty() {
            let subject =
                Vec::from_iter(written().filter_map(|address| address.strip_prefix("tcp://")))
                    .join(", ");
            let advice = assignment(
                "roles.consul_api.listen",
                &listen_with(&self.listen, &wanted),
            );
            plan.compare(
                format!("HTTP at {subject}"),
                wanted.iter().all(|address| self.listen.contains(address)),
                advice,
            );
        }
        if written()
            .filter_map(|address| tcp_address(address))
            .any(|address| address.ip().is_unspecified())
        {
            let detail = "this host listens only on those in its settings; add any that the machine gets later, such as a floating one";
            plan.remark(Kind::Setting, "later addresses", Verdict::Differs, detail);
        }
        if !open.is_empty() {
            self.plan_beyond_loopback(&open, anonymous, plan);
        }
    }

    fn plan_beyond_loopback(
        &self,
        open: &BTreeSet<IpAddr>,
        (name, anonymous): (&str, Anonymous),
        plan: &mut Plan,
    ) {
        let mut plaintext = self.http.plaintext.clone();
        for ip in open.iter().filter(|ip| !self.is_plaintext(**ip)) {
            // The daemon refuses the very address at which it has HTTPS.
            let mut address = SocketAddr::new(*ip, self.http.listen.port());
            if address == self.http.listen {
                address.set_port(address.port().wrapping_add(1));
            }
            plaintext.push(address);
        }
        plan.compare(
            "plain HTTP beyond loopback",
            plaintext == self.http.plaintext,
            assignment("http.plaintext", &plaintext),
        );
        let advice = assignment("http.plaintext_anonymous", &name);
        plan.compare(
            "requests without a token beyond loopback",
            self.http.plaintext_anonymous == anonymous,
            advice,
        );
        let mut allowed = self.http.allowed_hosts.clone();
        allowed.extend(
            self.names
                .iter()
                .filter(|name| !self.admits_name(name))
                .cloned(),
        );
        plan.compare(
            "names in URLs",
            allowed == self.http.allowed_hosts,
            assignment("http.allowed_hosts", &allowed),
        );
        let detail = "they get status 421; add each alias to http.allowed_hosts, such as host.docker.internal";
        plan.remark(
            Kind::Setting,
            "other names in URLs",
            Verdict::Differs,
            detail,
        );
    }
}

/// On standby, the DNS server of this host leaves the port of the agent alone. So it can have the
/// same addresses from the start.
pub(super) fn plan_dns(agent: &Agent, cluster: &Cluster, plan: &mut Plan) {
    let mut wanted = Vec::from_iter(tcp_addresses(&agent.dns_addresses));
    let Some(port) = wanted.first().map(SocketAddr::port) else {
        return;
    };
    let subject = format!(
        "DNS at {}",
        Vec::from_iter(wanted.iter().map(ToString::to_string)).join(", ")
    );
    let Some(listen) = cluster.setting(DNS_ROLE, "listen", |value| value.addresses(53)) else {
        let advice = "give this host the role dns_processor, or point its resolver at another host";
        plan.add_about(advice, Kind::Setting, subject, Verdict::Differs, advice);
        return;
    };
    if wanted.iter().any(|address| address.ip().is_unspecified()) && has_ipv6() {
        wanted = vec![
            (Ipv4Addr::UNSPECIFIED, port).into(),
            (Ipv6Addr::UNSPECIFIED, port).into(),
        ];
    }
    let has_all = wanted
        .iter()
        .all(|address| listen.iter().any(|own| covers(*own, *address)));
    plan.compare(
        subject,
        has_all,
        assignment("roles.dns_processor.listen", &listen_with(&listen, &wanted)),
    );
    let on_standby = cluster.setting(CONSUL_ROLE, "dns_port", |value| {
        value.integer(0..=u16::MAX.into())
    });
    plan.compare(
        format!("DNS port {port}"),
        on_standby == Some(port.into()),
        assignment("roles.consul_api.dns_port", &port),
    );
}
