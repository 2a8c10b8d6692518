//! Sends a request through each proxy, and connects to the ports of the instances.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use hivemind_api::model::{ListedInstance, ServiceStatus};
use hivemind_base::net::http::{Answer, HttpSender, Method, header, request};
use hivemind_sections::Url;
use tokio::net::{TcpStream, UdpSocket};
use tokio::time::timeout;

use super::servers::Servers;
use super::step::{Observation, Outcome, Probes, Stage, Step, TIMEOUT, no_answer};

pub(super) const PROXY_ROLE: &str = "nginx";
/// The number of paths that each proxy is asked for.
const MAX_PATHS: usize = 8;
/// The number of instances that are tried.
const MAX_INSTANCES: usize = 64;
/// A closed UDP port is expected to refuse a packet within this time.
const REFUSAL_TIMEOUT: Duration = Duration::from_secs(1);

/// An HTTP route of the name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Route {
    pub(crate) path: String,
    pub(crate) service: String,
    pub(crate) is_served: bool,
    /// The same for each proxy that has said it. One may lack a certificate or an include.
    pub(crate) is_served_by: BTreeMap<String, bool>,
}

pub(super) async fn ask_proxies(name: &str, routes: &[Route], servers: &Servers) -> Vec<Step> {
    if routes.is_empty() {
        return Vec::new();
    }
    let mut probes = Probes::new(Stage::Proxy);
    let paths: BTreeSet<&String> = routes.iter().map(|route| &route.path).collect();
    if paths.len() > MAX_PATHS {
        probes.note(
            "-",
            Outcome::NotTried,
            format!("{} more paths", paths.len() - MAX_PATHS),
        );
    }
    for proxy in servers.to_try(PROXY_ROLE, "proxy", &mut probes) {
        let http = match servers.address_of(&proxy.host, &proxy.http) {
            Ok(address) => address,
            Err((outcome, reason)) => {
                probes.note(&proxy.host, outcome, reason);
                continue;
            }
        };
        let https = servers.address_of(&proxy.host, &proxy.https).ok();
        for &path in paths.iter().take(MAX_PATHS) {
            let is_served = routes.iter().any(|route| {
                let by_proxy = route.is_served_by.get(&proxy.host).copied();
                route.path == *path && by_proxy.unwrap_or(route.is_served)
            });
            let request = ProxyRequest {
                name: name.to_owned(),
                path: path.clone(),
                is_served,
                http,
                https,
            };
            probes.start(format!("{}, {http}", proxy.host), request.judge());
        }
    }
    probes.finish().await
}

/// A request with the method HEAD, which changes nothing.
struct ProxyRequest {
    name: String,
    path: String,
    is_served: bool,
    http: SocketAddr,
    https: Option<SocketAddr>,
}

impl ProxyRequest {
    async fn judge(self) -> Observation {
        let mut what = format!("HEAD {}", self.path);
        let mut answer = self.send(self.http, None).await;
        if let Some(https) = self.https
            && answer
                .as_ref()
                .is_ok_and(|answer| self.demands_https(answer))
        {
            what += &format!(" over HTTPS at {https}");
            answer = self.send(https, Some(&self.name)).await;
        }
        let status = match answer {
            Ok(answer) => answer.status,
            Err(reason) => return (Outcome::Fail, format!("{what}: {reason}")),
        };
        let text = format!("{what} answers {status}");
        match status.as_u16() {
            _ if !self.is_served => (Outcome::Fail, format!("{text}; its route is left out")),
            502 | 504 => (
                Outcome::Fail,
                format!("{text}; the proxy gets no answer from an instance"),
            ),
            500 | 503 => (Outcome::Fail, text),
            404 => (
                Outcome::Warn,
                format!("{text}; the application has no such page, or this proxy lacks the route"),
            ),
            // An application can also refuse the method, or ask for a password.
            _ => (Outcome::Ok, text),
        }
    }

    fn demands_https(&self, answer: &Answer) -> bool {
        let location = answer
            .headers
            .get(header::LOCATION)
            .and_then(|location| Url::parse(location.to_str().ok()?));
        location.is_some_and(|url| url.scheme() == Some("https") && url.host() == self.name)
    }

    async fn send(&self, address: SocketAddr, tls_host: Option<&str>) -> Result<Answer, String> {
        let exchange = async {
            let stream = TcpStream::connect(address)
                .await
                .map_err(|error| format!("cannot connect: {error}; check that nginx runs"))?;
            let request = request(Method::HEAD, &self.name, &self.path)
                .body(String::new())
                .map_err(|error| error.to_string())?;
            let mut connection = HttpSender::default()
                .open(stream, tls_host)
                .await
                .map_err(|error| error.to_string())?;
            connection
                .send(request)
                .await
                .map_err(|error| error.to_string())
        };
        timeout(TIMEOUT, exchange)
            .await
            .unwrap_or_else(|_| Err(no_answer()))
    }
}

/// `instances` are those that clients get.
pub(super) async fn try_instances(
    instances: &[&ListedInstance],
    routes: &[Route],
    servers: &Servers,
) -> Vec<Step> {
    let mut probes = Probes::new(Stage::Instance);
    if instances.len() > MAX_INSTANCES {
        probes.note(
            "-",
            Outcome::NotTried,
            format!("{} more instances", instances.len() - MAX_INSTANCES),
        );
    }
    for listed in instances.iter().take(MAX_INSTANCES) {
        let host = &listed.host;
        if listed.port == 0 || listed.addresses.is_empty() {
            probes.note(
                host,
                Outcome::NotTried,
                "the cluster publishes no IP address with a port for it",
            );
            continue;
        }
        for ip in &listed.addresses {
            let address = SocketAddr::new(*ip, listed.port);
            let target = format!("{host}, {address}");
            if ip.is_loopback() && !servers.is_here(host) {
                probes.note(
                    &target,
                    Outcome::NotTried,
                    format!("only its own machine reaches this address; run this on {host}"),
                );
            } else {
                probes.start(
                    target,
                    try_port(address, !routes.is_empty(), judge_open_port(listed)),
                );
            }
        }
    }
    probes.finish().await
}

/// An open port proves little: if all health checks fail, clients get the failing instances.
fn judge_open_port(listed: &ListedInstance) -> Observation {
    if listed.awaits_check {
        (
            Outcome::Warn,
            "accepts connections, but its health check has no result yet".to_owned(),
        )
    } else if listed.status == ServiceStatus::Failing {
        let mut message = "accepts connections, but is failing its health check".to_owned();
        if !listed.output.is_empty() {
            message += &format!(": {}", listed.output);
        }
        (Outcome::Fail, message)
    } else {
        (Outcome::Ok, "accepts connections".to_owned())
    }
}

async fn try_port(address: SocketAddr, needs_tcp: bool, if_open: Observation) -> Observation {
    match timeout(TIMEOUT, TcpStream::connect(address)).await {
        Ok(Ok(_)) => if_open,
        Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => {
            // A service does not say which protocol it has.
            if !needs_tcp && try_udp(address).await.is_ok() {
                return (
                    Outcome::Warn,
                    "refuses TCP connections, but not UDP; that is expected if it serves only UDP"
                        .to_owned(),
                );
            }
            (
                Outcome::Fail,
                "refuses TCP connections; check that the program runs, and listens not only on loopback".to_owned(),
            )
        }
        Ok(Err(error)) => (Outcome::Fail, format!("cannot connect: {error}")),
        Err(_) => (
            Outcome::Fail,
            format!(
                "{}; check the firewalls between this machine and that one",
                no_answer()
            ),
        ),
    }
}

/// Sends an empty packet. A closed port causes an error, and an open one usually does not respond.
async fn try_udp(address: SocketAddr) -> io::Result<()> {
    let any = if address.is_ipv4() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED)
    } else {
        IpAddr::V6(Ipv6Addr::UNSPECIFIED)
    };
    let socket = UdpSocket::bind((any, 0)).await?;
    socket.connect(address).await?;
    socket.send(&[]).await?;
    if let Ok(received) = timeout(REFUSAL_TIMEOUT, socket.recv(&mut [0])).await {
        received?;
    }
    socket.take_error()?.map_or(Ok(()), Err)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_open_port_is_not_ok_while_the_health_check_disagrees() {
        for (status, awaits_check, outcome) in [
            ("unchecked", false, Outcome::Ok),
            ("passing", false, Outcome::Ok),
            ("failing", true, Outcome::Warn),
            ("failing", false, Outcome::Fail),
        ] {
            let instance = json!({
                "id": "web:80", "name": "web", "host": "web1", "port": 80, "tags": [], "addresses": [], "state": "reachable",
                "status": status, "awaits_check": awaits_check, "weight": 1, "served": true, "all_tags": [], "meta": {}, "checks": {},
            });
            let instance = serde_json::from_value(instance).unwrap();
            assert_eq!(judge_open_port(&instance).0, outcome, "{status}");
        }
    }
}
