//! Computes what nginx has to do: server names, paths, and the instances that get their requests. It is the data of the template.
//!
//! Equal input gives an equal configuration.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use hivemind_sections::{HttpRoute, PublisherRules, RouteOptions};
use hivemind_template::LazyList;
use hivemind_types::ids::NodeName;
use serde::{Deserialize, Serialize};

use crate::data::{HostRoutes, LocalInstance, NearRoutes, ProxyData};
use crate::options::{Build, ClientSettings, TemplateOptions};
use crate::upstreams::{Service, Target, Upstreams};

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
    #[serde(flatten)]
    target: Target,
    headers: BTreeMap<String, String>,
}

/// A route, with the host that published it.
struct Claim<'a> {
    host: &'a HostRoutes,
    route: &'a HttpRoute,
    /// Whether any host that publishes this route gives it `near = true`.
    is_near: bool,
    /// The options that any of these hosts gives it.
    options: RouteOptions,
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
        let mut upstreams = Upstreams::new(data, near, settings);
        let mut missing = BTreeSet::new();
        let mut servers: BTreeMap<&str, Server> = BTreeMap::new();
        let (mut excluded_names, mut lacking_certificate) = (BTreeSet::new(), BTreeSet::new());
        for ((name, path), Claim { host, route, is_near, options }) in &claims {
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
            let target = match &unusable {
                Some(_) => Target::none(&route.service),
                None => upstreams.target(&route.service, *is_near, *options),
            };
            if target.is_none() && unusable.is_none() && missing.insert(route.service.as_str()) {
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
                target,
                // The values are written in quotes.
                headers: route.headers.iter().map(|(name, value)| (name.clone(), value.replace('"', "\\\""))).collect(),
            });
        }
        servers.values_mut().for_each(Server::find_folder_routes);
        set_wildcard_certificates(&mut servers, &lacking_certificate);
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
            services: upstreams.into_services().into(),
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
        let host_options = near.options.get(&host.host);
        let section = (Arc::as_ptr(&host.section), near_positions, host_options);
        if accepted.contains(&section) {
            continue;
        }
        let known_problems = problems.len();
        for (position, route) in host.section.routes.iter().enumerate() {
            let is_near = near_positions.is_some_and(|positions| positions.contains(&position));
            let options = host_options.and_then(|options| options.get(&position)).copied().unwrap_or_default();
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
                } else if let Some(Claim { host: winner, route: first, is_near: is_any_near, options: all_options }) =
                    claims.get_mut(&(name.as_str(), path.clone()))
                {
                    // All hosts of a service can publish its route, so that it does not depend on one of them.
                    if (&first.service, &first.certificate, &first.headers) == (&route.service, &route.certificate, &route.headers)
                        && all_options.grpc == options.grpc
                    {
                        *is_any_near |= is_near;
                        all_options.include(options);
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
                    claims.insert((name, path.clone()), Claim { host, route, is_near, options });
                }
            }
        }
        if settings.publishers.is_empty() && problems.len() == known_problems {
            accepted.insert(section);
        }
    }
    claims.into_iter().collect()
}
