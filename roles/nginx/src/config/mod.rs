//! Computes what nginx has to do: server names, paths, and the instances that get their requests.
//! It is the data of the template.
//!
//! Equal input gives an equal configuration.

mod advice;
mod backends;
mod https_rules;
pub(crate) mod locations;
pub(crate) mod lost_guards;
pub(crate) mod ownership;
mod path_guards;
mod second_try;
pub(crate) mod servers;
pub(crate) mod sites;
pub(crate) mod upstreams;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use hivemind_base::template::LazyList;
use serde::Serialize;

use self::lost_guards::guarded_routes;
use self::ownership::RouteChooser;
use self::servers::{Server, servers};
use self::sites::Sites;
use self::upstreams::{Service, Upstreams};
use crate::data::{LocalInstance, NearRoutes, ProxyData};
use crate::http_block::HttpBlock;
use crate::includes::Includes;
use crate::options::{Build, ClientSettings, TemplateOptions};
use crate::protections::Protections;
use crate::route_faults::Findings;
use crate::settings::{ConfigSettings, Exclusions};

/// The length of a SHA-256 hash in base64url.
const THUMBPRINT_BYTES: usize = 43;

/// The data of the template. `docs/reference/nginx.md` documents its fields.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct ProxyConfig {
    /// The addresses for HTTP.
    pub(crate) listen: Vec<SocketAddr>,
    listen_tls: Vec<SocketAddr>,
    /// The port in redirects to HTTPS: empty for 443, otherwise `:8443`.
    tls_port: String,
    /// The addresses of DNS servers with spaces between them.
    resolver: Option<String>,
    max_upload: u32,
    idle_timeout: u64,
    /// The directory with the files of ACME clients.
    webroot: PathBuf,
    /// With it, nginx responds to the challenges for automatic certificates.
    pub(crate) acme_thumbprint: Option<String>,
    /// Sorted by name.
    pub(crate) services: LazyList<Service>,
    /// Sorted by name.
    pub(crate) servers: LazyList<Server>,
    /// The length of the longest server name, in bytes. The hash tables of nginx must have space
    /// for it.
    longest_name: usize,
    /// Whether any location passes requests on with gRPC.
    has_grpc: bool,
    #[serde(flatten)]
    pub(crate) options: TemplateOptions,
}

impl ProxyConfig {
    /// All server names, sorted.
    #[cfg(feature = "io")]
    pub(crate) fn names(&self) -> impl ExactSizeIterator<Item = &str> {
        self.servers.iter().map(|server| server.name.as_str())
    }

    /// Whether requests for a server name reach a service of the cluster.
    #[cfg(feature = "io")]
    pub(crate) fn has_name(&self, name: &str) -> bool {
        self.servers
            .binary_search_by(|server| server.name.as_str().cmp(name))
            .is_ok()
    }

    /// Whether a server name has a route at exactly this path.
    #[cfg(feature = "io")]
    pub(crate) fn has_path(&self, name: &str, path: &str) -> bool {
        self.servers
            .iter()
            .filter(|server| server.name == name)
            .flat_map(|server| &server.locations)
            .any(|location| location.path == path)
    }

    /// All locations, each with its server name.
    #[cfg(feature = "io")]
    pub(crate) fn locations(&self) -> impl Iterator<Item = (&str, &locations::Location)> {
        self.servers.iter().flat_map(|server| {
            let locations = server.locations.iter();
            locations.map(|location| (server.name.as_str(), location))
        })
    }

    /// Computes the configuration. Also returns the lasting problems that the hosts have to solve.
    /// `webroot` is the directory with the files of ACME clients such as Certbot.
    pub fn new(
        data: &ProxyData,
        near: &NearRoutes,
        settings: &ConfigSettings,
        exclusions: &Exclusions,
        webroot: &Path,
    ) -> (Self, Vec<String>) {
        let includes = Includes::default();
        let former = Protections::default();
        let (config, findings) = Self::with_findings(
            data, near, settings, exclusions, &includes, &former, webroot,
        );
        (config, findings.problems)
    }

    /// Like [`new`](Self::new), and says which routes get no requests.
    pub(crate) fn with_findings(
        data: &ProxyData,
        near: &NearRoutes,
        settings: &ConfigSettings,
        exclusions: &Exclusions,
        includes: &Includes,
        former: &Protections,
        webroot: &Path,
    ) -> (Self, Findings) {
        let mut findings = Findings::default();
        let sites = Sites::new(data, near, &settings.publishers, |_| true, &mut findings);
        let mut chooser = RouteChooser::new(data, near, exclusions);
        let claims = guarded_routes(&sites, near, &mut chooser, &mut findings);
        for LocalInstance {
            host,
            service,
            address,
        } in &data.local_instances
        {
            findings.problems.push(format!(
                "the instance of `{service}` on host {host} gets no requests: at its address {address}, this proxy reaches only itself; \
                 correct `addresses` in the host file of {host}"
            ));
        }
        let mut upstreams = Upstreams::new(data, near, settings);
        let servers = servers(
            &claims,
            exclusions,
            includes,
            former,
            &mut upstreams,
            &mut findings,
        );
        let resolvers: Vec<String> = settings.resolvers.iter().map(ToString::to_string).collect();
        let services = upstreams.into_services();
        let config = ProxyConfig {
            listen: settings.listen.clone(),
            listen_tls: if servers.values().any(|server| server.certificate.is_some()) {
                settings.listen_tls.clone()
            } else {
                Vec::new()
            },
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
            acme_thumbprint: acme_thumbprint(near),
            has_grpc: services.iter().any(|service| service.options.grpc),
            services: services.into(),
            longest_name: servers
                .keys()
                .map(|name| name.len())
                .max()
                .unwrap_or_default(),
            servers: servers.into_values().collect::<Vec<_>>().into(),
            options: TemplateOptions::new(
                &ClientSettings::default(),
                Build::default(),
                HttpBlock::default(),
            ),
        };
        (config, findings)
    }
}

/// It becomes part of the configuration, and is from another process. So only base64url counts.
fn acme_thumbprint(near: &NearRoutes) -> Option<String> {
    let thumbprint = near.automatic.as_ref()?.thumbprint.as_ref()?;
    let is_valid = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_');
    (thumbprint.len() == THUMBPRINT_BYTES && thumbprint.bytes().all(is_valid))
        .then(|| thumbprint.clone())
}
