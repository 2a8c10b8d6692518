//! Computes what nginx has to do: server names, paths, and the instances that get their requests. It is the data of the template.
//!
//! Equal input gives an equal configuration.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use hivemind_sections::PublisherRules;
use hivemind_template::LazyList;
use serde::{Deserialize, Serialize};

use crate::data::{LocalInstance, NearRoutes, ProxyData};
use crate::options::{Build, ClientSettings, TemplateOptions};
use crate::ownership::winning_claims;
use crate::route_faults::Findings;
use crate::servers::{Server, servers};
use crate::upstreams::{Service, Upstreams};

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
        let (config, findings) = Self::with_findings(data, near, settings, exclusions, webroot);
        (config, findings.problems)
    }

    /// Like [`with_near_routes`](Self::with_near_routes), and says which routes get no requests.
    pub(crate) fn with_findings(
        data: &ProxyData,
        near: &NearRoutes,
        settings: &ConfigSettings,
        exclusions: &Exclusions,
        webroot: &Path,
    ) -> (Self, Findings) {
        let mut findings = Findings::default();
        let claims = winning_claims(data, near, &settings.publishers, exclusions, &mut findings);
        for LocalInstance { host, service, address } in &data.local_instances {
            findings.problems.push(format!(
                "the instance of `{service}` on host {host} gets no requests: at its address {address}, this proxy reaches only itself; \
                 correct `addresses` in the host file of {host}"
            ));
        }
        let mut upstreams = Upstreams::new(data, near, settings);
        let servers = servers(&claims, exclusions, &mut upstreams, &mut findings);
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
        (config, findings)
    }
}
