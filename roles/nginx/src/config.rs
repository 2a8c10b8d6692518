//! Computes what nginx has to do: server names, paths, and the instances that get their requests. It is the data of the template.
//!
//! Equal input gives an equal configuration.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::fmt::Write as _;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use hivemind_sections::{HttpRoute, PublisherRules};
use hivemind_template::LazyList;
use hivemind_types::ids::NodeName;
use serde::ser::SerializeStruct as _;
use serde::{Deserialize, Serialize, Serializer};

use crate::data::{HostRoutes, Instance, LocalInstance, NearRoutes, ProxyData};
use crate::options::{Build, ClientSettings, TemplateOptions};

/// The settings of the machine that decide about the content of the configuration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigSettings {
    /// The addresses for HTTP, at least one. hivemind asks nginx for its generation at the first.
    pub listen: Vec<SocketAddr>,
    /// The addresses for HTTPS. Only used if a route has a certificate.
    pub listen_tls: Vec<SocketAddr>,
    /// Which hosts may publish which server names.
    pub publishers: PublisherRules,
    /// The DNS servers that nginx asks for the addresses of services. Empty: the configuration contains the addresses.
    pub resolvers: Vec<SocketAddr>,
    /// The zone of the cluster, without the final dot.
    pub zone: String,
    /// Maximum size of the body of a request, in MiB. 0: no limit.
    pub max_upload: u32,
    /// How long an instance may send and accept nothing before nginx ends the request, in seconds. Also applies to WebSockets.
    pub idle_timeout: u64,
}

/// The default of [`ConfigSettings::max_upload`], in MiB.
pub(crate) const DEFAULT_MAX_UPLOAD: u32 = 100;
/// The default of [`ConfigSettings::idle_timeout`], in seconds.
const DEFAULT_IDLE_TIMEOUT: u64 = 600;

impl ConfigSettings {
    /// The defaults, with these addresses for HTTP and HTTPS.
    pub fn new(listen: Vec<SocketAddr>, listen_tls: Vec<SocketAddr>) -> Self {
        ConfigSettings {
            listen,
            listen_tls,
            publishers: PublisherRules::default(),
            resolvers: Vec::new(),
            zone: "hive".to_owned(),
            max_upload: DEFAULT_MAX_UPLOAD,
            idle_timeout: DEFAULT_IDLE_TIMEOUT,
        }
    }
}

/// What is left out of the configuration, and why.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Exclusions {
    /// What nginx refuses.
    pub refused: RefusedRoutes,
    /// The files of each certificate that a route names, or why they are not usable.
    pub certificates: BTreeMap<String, Result<Certificate, String>>,
    /// Whether the operator's own files set the size of nginx's hash table of server names. nginx refuses a second value.
    pub server_names_hash: bool,
}

/// The routes that make nginx refuse the configuration.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RefusedRoutes {
    /// Server names of other sites on the same nginx. These sites serve them.
    pub taken_names: BTreeSet<String>,
    /// Server names that are left out, with the reason.
    pub names: BTreeMap<String, String>,
    /// Server names and paths where clients get the status 503, with the reason.
    pub paths: BTreeMap<(String, String), String>,
}

/// The files of a TLS certificate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Certificate {
    /// The certificate and its chain.
    pub certificate: PathBuf,
    /// The private key.
    pub key: PathBuf,
}

/// The data of the template. `docs/reference/nginx.md` documents its fields.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct ProxyConfig {
    listen: Vec<SocketAddr>,
    listen_tls: Vec<SocketAddr>,
    /// The port in redirects to HTTPS: empty for 443, otherwise `:8443`.
    tls_port: String,
    /// The addresses of DNS servers with spaces between them.
    resolver: Option<String>,
    max_upload: u32,
    idle_timeout: u64,
    /// The folder with the files of ACME clients.
    webroot: PathBuf,
    /// Sorted by name.
    pub(crate) services: LazyList<Service>,
    /// Sorted by name.
    pub(crate) servers: LazyList<Server>,
    /// The length of the longest server name, in bytes. The hash tables of nginx must have space for it.
    longest_name: usize,
    /// Whether the operator's own files set the size of nginx's hash table of server names.
    has_server_names_hash: bool,
    #[serde(flatten)]
    pub(crate) options: TemplateOptions,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Service {
    pub(crate) name: String,
    instances: LazyList<Backend>,
    backups: Vec<Backend>,
}

impl Service {
    /// The directives `server` of all instances. A loop over thousands of instances would take most of the time.
    ///
    /// nginx does not judge the instances itself (`max_fails`): a few requests on which each instance fails would stop the service.
    fn server_lines(&self) -> String {
        let mut server_lines = String::with_capacity(self.instances.len() * 80);
        for Backend { address, weight } in self.instances.iter() {
            let _ = writeln!(server_lines, "    server {address} weight={weight} max_fails=0;");
        }
        // The template ends the last line.
        server_lines.pop();
        server_lines
    }

    /// The directives `server` of the backups, each with its line break.
    fn backup_lines(&self) -> String {
        let mut lines = String::new();
        for Backend { address, weight } in &self.backups {
            let _ = writeln!(lines, "    server {address} weight={weight} max_fails=0 backup;");
        }
        lines
    }
}

impl Serialize for Service {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_struct("Service", 4)?;
        fields.serialize_field("name", &self.name)?;
        fields.serialize_field("instances", &self.instances)?;
        fields.serialize_field("server_lines", &self.server_lines())?;
        fields.serialize_field("backup_lines", &self.backup_lines())?;
        fields.end()
    }
}

/// An instance without the name of its service.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
struct Backend {
    address: SocketAddr,
    weight: u16,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct Server {
    pub(crate) name: String,
    certificate: Option<Certificate>,
    /// The certificate of the wildcard that includes this name, if the name has none of its own. HTTPS requests for the name are refused with
    /// it. Otherwise, they would reach the service of the wildcard. If a name's certificate is not usable, any other one is used.
    wildcard_certificate: Option<Certificate>,
    locations: Vec<Location>,
    folders: Vec<Folder>,
}

/// The path of a route without its final slash, if no route has exactly that path.
#[derive(Clone, Debug, PartialEq, Serialize)]
struct Folder {
    path: String,
    /// The path with the slash, as it is written in a URL.
    url: String,
    /// The route with the longest path that matches.
    location: Option<Location>,
}

impl Server {
    fn find_folder_routes(&mut self) {
        let locations = &self.locations;
        self.folders.retain(|folder| locations.iter().all(|location| location.path != folder.path));
        for folder in &mut self.folders {
            let matching = locations.iter().filter(|location| folder.path.starts_with(&location.path));
            folder.location = matching.max_by_key(|location| location.path.len()).cloned();
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize)]
struct Location {
    /// The host that published the route.
    host: NodeName,
    path: String,
    /// Whether only HTTPS is allowed.
    tls: bool,
    service: String,
    /// `upstream`, `dns`, or `none` if the route cannot be served. Clients then get the status 503.
    target: &'static str,
    /// The name and port of the service in DNS, if `target` is `dns`.
    dns_name: String,
    headers: BTreeMap<String, String>,
}

/// A route, with the host that published it.
struct Claim<'a> {
    host: &'a HostRoutes,
    route: &'a HttpRoute,
    /// Whether any host that publishes this route gives it `near = true`.
    is_near: bool,
}

/// Ends the name of the upstream with the nearest instances of a service. The label of a service has no underscore.
const NEAR_SUFFIX: &str = "_near";

/// Groups sorted instances by the name of their upstream.
fn upstreams(instances: &[Instance], suffix: &str) -> HashMap<String, Vec<Backend>> {
    let mut upstreams: HashMap<String, Vec<Backend>> = HashMap::new();
    for group in instances.chunk_by(|a, b| a.service == b.service) {
        let backends = group.iter().map(|Instance { address, weight, .. }| Backend { address: *address, weight: *weight });
        upstreams.entry(format!("{}{suffix}", group[0].service)).or_default().extend(backends);
    }
    upstreams
}

impl ProxyConfig {
    /// The addresses for HTTP.
    pub(crate) fn listen(&self) -> &[SocketAddr] {
        &self.listen
    }

    /// All server names, sorted.
    #[cfg(feature = "io")]
    pub(crate) fn names(&self) -> impl ExactSizeIterator<Item = &str> {
        self.servers.iter().map(|server| server.name.as_str())
    }

    /// Whether requests for a server name reach a service of the cluster.
    #[cfg(feature = "io")]
    pub(crate) fn has_name(&self, name: &str) -> bool {
        self.servers.binary_search_by(|server| server.name.as_str().cmp(name)).is_ok()
    }

    /// Whether a server name has a route at exactly this path.
    #[cfg(feature = "io")]
    pub(crate) fn has_path(&self, name: &str, path: &str) -> bool {
        self.servers.iter().filter(|server| server.name == name).flat_map(|server| &server.locations).any(|location| location.path == path)
    }

    /// Computes the configuration. Also returns the lasting problems that the hosts have to solve. `webroot` is the folder with the files of
    /// ACME clients such as Certbot.
    pub fn new(data: &ProxyData, settings: &ConfigSettings, exclusions: &Exclusions, webroot: &Path) -> (Self, Vec<String>) {
        Self::with_near_routes(data, &NearRoutes::default(), settings, exclusions, webroot)
    }

    /// Like [`new`](Self::new), with routes that prefer the nearest site.
    pub fn with_near_routes(
        data: &ProxyData,
        near: &NearRoutes,
        settings: &ConfigSettings,
        exclusions: &Exclusions,
        webroot: &Path,
    ) -> (Self, Vec<String>) {
        let mut problems = Vec::new();
        let claims = winning_claims(data, near, settings, &mut problems);
        for LocalInstance { host, service, address } in &data.local_instances {
            problems.push(format!(
                "the instance of `{service}` on host {host} gets no requests: at its address {address}, this proxy reaches only itself; \
                 correct `addresses` in the host file of {host}"
            ));
        }
        let mut instances = upstreams(&data.instances, "");
        instances.extend(upstreams(&near.instances, NEAR_SUFFIX));
        let mut backups = upstreams(&near.backups, NEAR_SUFFIX);
        let local_services: BTreeSet<&str> = data.local_instances.iter().map(|instance| instance.service.as_str()).collect();
        let (mut used, mut missing) = (BTreeSet::new(), BTreeSet::new());
        let mut servers: BTreeMap<&str, Server> = BTreeMap::new();
        let (mut excluded_names, mut lacking_certificate) = (BTreeSet::new(), BTreeSet::new());
        for ((name, path), Claim { host, route, is_near }) in &claims {
            let name = *name;
            if let Some(reason) = exclusions.refused.reason_without(name) {
                if excluded_names.insert(name) {
                    problems.push(format!("the server name `{name}` of host {} is left out: {reason}", host.host));
                }
                continue;
            }
            let server = servers.entry(name).or_insert_with(|| Server {
                name: name.to_owned(),
                certificate: None,
                wildcard_certificate: None,
                locations: Vec::new(),
                folders: Vec::new(),
            });
            let (certificate, mut unusable) = match route.certificate.as_ref().and_then(|name| exclusions.certificates.get_key_value(name))
            {
                Some((_, Ok(certificate))) => (Some(certificate), None),
                Some((name, Err(reason))) => (None, Some(format!("the certificate `{name}` is not usable: {reason}"))),
                None => (None, None),
            };
            lacking_certificate.extend(unusable.as_ref().map(|_| name));
            if !exclusions.refused.paths.is_empty()
                && let Some(reason) = exclusions.refused.paths.get(&(name.to_owned(), path.to_string()))
            {
                unusable = Some(format!("nginx refuses the route: {reason}"));
            }
            if server.certificate.is_none() {
                server.certificate = certificate.cloned();
            } else if certificate.is_some() && certificate != server.certificate.as_ref() {
                problems.push(format!(
                    "the routes of `{name}` name different certificates; the one of `{path}` from host {} is not used; give all routes of \
                     a server name the same certificate",
                    host.host
                ));
            }
            // The answers of the DNS server would contain the local addresses, and be near to that server instead of this proxy.
            let uses_dns = !is_near && !local_services.contains(route.service.as_str());
            let upstream = if *is_near { format!("{}{NEAR_SUFFIX}", route.service) } else { route.service.clone() };
            let (target, dns_name) = match &unusable {
                Some(_) => ("none", String::new()),
                None => target(instances.get(&upstream), &route.service, settings, uses_dns),
            };
            if target == "upstream" {
                used.insert(upstream.clone());
            } else if target == "none" && unusable.is_none() && missing.insert(route.service.as_str()) {
                let service = &route.service;
                unusable = Some(format!(
                    "the service `{service}` has no usable instance: none exists, or all are drained or failing; see `hivemind services`"
                ));
            }
            problems
                .extend(unusable.map(|reason| format!("clients get the status 503 for `{name}{path}` of host {}: {reason}", host.host)));
            if let Some(folder) = path.strip_suffix('/').filter(|folder| !folder.is_empty()) {
                server.folders.push(Folder { path: folder.to_owned(), url: route.path.clone(), location: None });
            }
            server.locations.push(Location {
                host: host.host.clone(),
                path: path.to_string(),
                tls: certificate.is_some(),
                service: upstream,
                target,
                dns_name,
                // The values are written in quotes.
                headers: route.headers.iter().map(|(name, value)| (name.clone(), value.replace('"', "\\\""))).collect(),
            });
        }
        servers.values_mut().for_each(Server::find_folder_routes);
        set_wildcard_certificates(&mut servers, &lacking_certificate);
        let services = used.into_iter().map(|name| Service {
            instances: instances.remove(&name).unwrap_or_default().into(),
            backups: backups.remove(&name).unwrap_or_default(),
            name,
        });
        let resolvers: Vec<String> = settings.resolvers.iter().map(ToString::to_string).collect();
        let config = ProxyConfig {
            listen: settings.listen.clone(),
            listen_tls: if servers.values().any(|server| server.certificate.is_some()) { settings.listen_tls.clone() } else { Vec::new() },
            tls_port: settings
                .listen_tls
                .first()
                .map(|address| address.port())
                .filter(|port| *port != 443)
                .map_or_else(String::new, |port| format!(":{port}")),
            resolver: Some(resolvers.join(" ")).filter(|resolver| !resolver.is_empty()),
            max_upload: settings.max_upload,
            idle_timeout: settings.idle_timeout,
            webroot: webroot.to_owned(),
            services: services.collect::<Vec<_>>().into(),
            longest_name: servers.keys().map(|name| name.len()).max().unwrap_or_default(),
            servers: servers.into_values().collect::<Vec<_>>().into(),
            has_server_names_hash: exclusions.server_names_hash,
            options: TemplateOptions::new(&ClientSettings::default(), Build::default()),
        };
        (config, problems)
    }
}

impl RefusedRoutes {
    /// Why a server name is left out, if it is.
    fn reason_without(&self, name: &str) -> Option<&str> {
        let is_taken = self.taken_names.contains(name);
        is_taken.then_some("another site of this nginx has it; remove one of the two").or_else(|| self.names.get(name).map(String::as_str))
    }
}

/// Finds the servers without a certificate whose HTTPS requests would reach a wildcard. Those in `lacking` borrow any certificate.
fn set_wildcard_certificates(servers: &mut BTreeMap<&str, Server>, lacking: &BTreeSet<&str>) {
    let wildcards: HashMap<String, Certificate> =
        servers.iter().filter_map(|(name, server)| Some((name.strip_prefix("*.")?.to_owned(), server.certificate.clone()?))).collect();
    if wildcards.is_empty() && lacking.is_empty() {
        return;
    }
    let any = servers.values().find_map(|server| server.certificate.clone());
    for (name, server) in servers.iter_mut().filter(|(_, server)| server.certificate.is_none()) {
        let (borrowed, name) = (any.as_ref().filter(|_| lacking.contains(name)), name.trim_start_matches("*."));
        let mut parents = name.match_indices('.').map(|(dot, _)| &name[dot + 1..]);
        server.wildcard_certificate = parents.find_map(|parent| wildcards.get(parent)).or(borrowed).cloned();
    }
}

/// The route for each server name and path. If several hosts claim one, the operator's rules decide, then the age of the member.
fn winning_claims<'a>(
    data: &'a ProxyData,
    near: &NearRoutes,
    settings: &ConfigSettings,
    problems: &mut Vec<String>,
) -> BTreeMap<(&'a str, Cow<'a, str>), Claim<'a>> {
    // Most of thousands of hosts publish the same routes as others, so this looks up a route once, and sorts only the winning ones.
    let mut claims: HashMap<(&str, Cow<'_, str>), Claim<'_>> = HashMap::new();
    // The oldest member that publishes a server name decides about all its paths, unless a rule of the operator is about the name.
    let mut owners: HashMap<&str, &NodeName> = HashMap::new();
    // Without rules, a host that shares its routes with an earlier one adds nothing, unless they caused a problem.
    let mut accepted = HashSet::new();
    for host in &data.hosts {
        if let Some(error) = &host.error {
            problems.push(format!("the HTTP routes of host {} are not valid, so its last valid ones are used: {error}", host.host));
        }
        let near_positions = near.positions.get(&host.host);
        let section = (Arc::as_ptr(&host.section), near_positions);
        if accepted.contains(&section) {
            continue;
        }
        let known_problems = problems.len();
        for (position, route) in host.section.routes.iter().enumerate() {
            let is_near = near_positions.is_some_and(|positions| positions.contains(&position));
            let shown = |name: &str| format!("`{name}{}` of host {}", route.path, host.host);
            // All sections were checked.
            let Some(path) = route.decoded_path() else { continue };
            for name in &route.names {
                let absolute = || format!("{}.", name.trim_start_matches("*."));
                let is_allowed = match name.strip_prefix("*.") {
                    _ if settings.publishers.is_empty() => true,
                    Some(_) => settings.publishers.allows_below(&host.host, &absolute()),
                    None => settings.publishers.allows(&host.host, &absolute()),
                };
                let other_owner = || {
                    let owner = owners.get(name.as_str()).copied();
                    owner.filter(|owner| **owner != host.host && !settings.publishers.covers(&absolute()))
                };
                if !is_allowed {
                    problems.push(format!(
                        "the route {} is left out: the host may not publish this name; add it to `roles.nginx.publishers`",
                        shown(name)
                    ));
                } else if let Some(Claim { host: winner, route: first, is_near: is_any_near }) =
                    claims.get_mut(&(name.as_str(), path.clone()))
                {
                    // All hosts of a service can publish its route, so that it does not depend on one of them.
                    if (&first.service, &first.certificate, &first.headers) == (&route.service, &route.certificate, &route.headers) {
                        *is_any_near |= is_near;
                        continue;
                    }
                    problems.push(format!(
                        "the hosts {} and {} have different routes for `{name}{}`; that of {}, the older member, is used; remove one of the \
                         two, or choose with `roles.nginx.publishers`",
                        winner.host, host.host, route.path, winner.host
                    ));
                } else if let Some(owner) = other_owner() {
                    problems.push(format!(
                        "the route {} is left out: the server name belongs to {owner}, the older member; to let both publish it, add \
                         \"{} {owner} {}\" to `roles.nginx.publishers`",
                        shown(name),
                        name.trim_start_matches("*."),
                        host.host
                    ));
                } else {
                    owners.entry(name).or_insert(&host.host);
                    claims.insert((name, path.clone()), Claim { host, route, is_near });
                }
            }
        }
        if settings.publishers.is_empty() && problems.len() == known_problems {
            accepted.insert(section);
        }
    }
    claims.into_iter().collect()
}

/// How requests for a service leave nginx, and its name in DNS.
///
/// DNS addresses have no port. So a service with instances on several ports is always reached by its addresses.
fn target(instances: Option<&Vec<Backend>>, service: &str, settings: &ConfigSettings, uses_dns: bool) -> (&'static str, String) {
    let Some(first) = instances.and_then(|instances| instances.first()) else { return ("none", String::new()) };
    let port = first.address.port();
    let has_one_port = instances.is_some_and(|instances| instances.iter().all(|instance| instance.address.port() == port));
    if !settings.resolvers.is_empty() && has_one_port && uses_dns {
        ("dns", format!("{service}.service.{}:{port}", settings.zone))
    } else {
        ("upstream", String::new())
    }
}
