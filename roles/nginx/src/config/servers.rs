//! The servers of the configuration: one for each server name, with its certificate and its paths.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use hivemind_sections::internal::is_server_name_of;
use hivemind_types::ids::NodeName;
use serde::Serialize;

use super::ownership::how_to_free;
use super::upstreams::{Target, Upstreams};
use crate::claim::Claim;
use crate::route_faults::Findings;
use crate::settings::{Certificate, Exclusions, RefusedRoutes};

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(crate) struct Server {
    pub(crate) name: String,
    pub(crate) certificate: Option<Certificate>,
    /// The certificate of the wildcard that includes this name, if the name has none of its own.
    /// HTTPS requests for the name are refused with it. Otherwise, they would reach the service of
    /// the wildcard. If a name's certificate is not usable, any other one is used.
    wildcard_certificate: Option<Certificate>,
    pub(crate) locations: Vec<Location>,
    folders: Vec<Folder>,
    /// For a wildcard, regular expressions for the names below it that nginx refuses as servers of
    /// their own.
    refused_names: Vec<String>,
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
        self.folders.retain(|folder| {
            locations
                .iter()
                .all(|location| location.path != folder.path)
        });
        for folder in &mut self.folders {
            let matching = locations
                .iter()
                .filter(|location| folder.path.starts_with(&location.path));
            folder.location = matching.max_by_key(|location| location.path.len()).cloned();
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct Location {
    /// The host that published the route.
    host: NodeName,
    pub(crate) path: String,
    /// Whether only HTTPS is allowed.
    tls: bool,
    #[serde(flatten)]
    target: Target,
    headers: BTreeMap<String, String>,
}

/// Turns the winning routes into servers, and notes which upstreams these need.
pub(crate) fn servers<'a>(
    claims: &[Claim<'a>],
    exclusions: &'a Exclusions,
    upstreams: &mut Upstreams<'a>,
    findings: &mut Findings,
) -> BTreeMap<&'a str, Server> {
    let mut builder = ServerBuilder {
        exclusions,
        upstreams,
        findings,
        missing_services: BTreeSet::new(),
        lacking_certificate: BTreeSet::new(),
    };
    builder.servers(claims)
}

struct ServerBuilder<'a, 'b> {
    exclusions: &'a Exclusions,
    upstreams: &'b mut Upstreams<'a>,
    findings: &'b mut Findings,
    /// The services without instances. Each is one problem.
    missing_services: BTreeSet<&'a str>,
    /// The server names with a certificate that is not usable.
    lacking_certificate: BTreeSet<&'a str>,
}

impl<'a> ServerBuilder<'a, '_> {
    fn servers(&mut self, claims: &[Claim<'a>]) -> BTreeMap<&'a str, Server> {
        let mut servers = BTreeMap::new();
        let mut refused = BTreeSet::new();
        for claims in claims.chunk_by(|a, b| a.name == b.name) {
            let Claim { name, host, .. } = claims[0];
            let Some(reason) = self.exclusions.refused.reason_without(name) else {
                servers.insert(name, self.server(claims));
                continue;
            };
            refused.insert(name);
            self.findings.problems.push(format!(
                "the server name `{name}` of host {} is left out: {reason}",
                host.host
            ));
            for claim in claims {
                self.findings.set_unavailable(claim, reason.to_owned());
            }
        }
        set_refused_names(&mut servers, &refused);
        set_wildcard_certificates(&mut servers, &self.lacking_certificate);
        servers
    }

    fn server(&mut self, claims: &[Claim<'a>]) -> Server {
        let certificate = certificate_of_name(claims, self.exclusions);
        let mut server = Server {
            name: claims[0].name.to_owned(),
            certificate: certificate.cloned(),
            ..Server::default()
        };
        for claim in claims {
            if let Some(folder) = claim
                .path
                .strip_suffix('/')
                .filter(|folder| !folder.is_empty())
            {
                server.folders.push(Folder {
                    path: folder.to_owned(),
                    url: claim.route.path.clone(),
                    location: None,
                });
            }
            server.locations.push(self.location(claim, certificate));
        }
        server.find_folder_routes();
        server
    }

    fn location(
        &mut self,
        claim: &Claim<'a>,
        server_certificate: Option<&Certificate>,
    ) -> Location {
        let Claim {
            name,
            path,
            host,
            route,
            ..
        } = claim;
        let certificate = route
            .certificate
            .as_ref()
            .and_then(|name| self.exclusions.certificates.get_key_value(name));
        let mut unusable = None;
        match certificate {
            Some((certificate, Err(reason))) => {
                self.lacking_certificate.insert(name);
                unusable = Some(format!(
                    "the certificate `{certificate}` is not usable: {reason}"
                ));
            }
            Some((_, Ok(files))) if Some(files) != server_certificate => {
                self.findings.problems.push(format!(
                    "the routes of `{name}` name different certificates; the one of `{path}` from host {} is not used; give all routes of a \
                 server name the same certificate",
                    host.host
                ))
            }
            Some(_) | None => {}
        }
        if claim.is_placeholder {
            unusable = Some("the routes of this host are not valid".to_owned());
        } else if let Some(reason) = self
            .exclusions
            .refused
            .paths
            .get(&((*name).to_owned(), path.to_string()))
        {
            unusable = Some(format!("nginx refuses the route: {reason}"));
        }
        Location {
            host: host.host.clone(),
            path: path.to_string(),
            tls: matches!(certificate, Some((_, Ok(_)))),
            target: self.target(claim, unusable),
            // The values are written in quotes.
            headers: route
                .headers
                .iter()
                .map(|(name, value)| (name.clone(), value.replace('"', "\\\"")))
                .collect(),
        }
    }

    /// Where the requests of a route go. `unusable` says why they cannot go to its service.
    fn target(&mut self, claim: &Claim<'a>, unusable: Option<String>) -> Target {
        let service = &claim.route.service;
        let host = &claim.host.host;
        let problem = |reason: &str| {
            format!(
                "clients get the status 503 for `{}{}` of host {host}: {reason}",
                claim.name, claim.path
            )
        };
        if let Some(reason) = unusable {
            self.findings.problems.push(problem(&reason));
            self.findings.set_unavailable(
                claim,
                format!("clients get the status 503, because {reason}"),
            );
            return Target::none(service);
        }
        let target = self.upstreams.target(service, claim.is_near, claim.options);
        if target.is_none() {
            let reason = format!(
                "clients get the status 503, because `{service}` has no instance that they can use"
            );
            self.findings.set_unavailable(claim, reason);
            if self.missing_services.insert(service) {
                let message = problem(&format!(
                    "the service `{service}` has no usable instance: none exists, or all are down, drained or failing; see \
                     `hivemind services`. {}",
                    how_to_free(host)
                ));
                self.findings.add_missing_service(claim, message);
            }
        }
        target
    }
}

impl RefusedRoutes {
    /// Why a server name is left out, if it is.
    fn reason_without(&self, name: &str) -> Option<&str> {
        let is_taken = self.taken_names.contains(name);
        is_taken
            .then_some("another site of this nginx has it; remove one of the two")
            .or_else(|| self.names.get(name).map(String::as_str))
    }
}

/// Finds the servers without a certificate whose HTTPS requests would reach a wildcard. Those in
/// `lacking` borrow any certificate.
fn set_wildcard_certificates(servers: &mut BTreeMap<&str, Server>, lacking: &BTreeSet<&str>) {
    let wildcards: HashMap<String, Certificate> = servers
        .iter()
        .filter_map(|(name, server)| {
            Some((
                name.strip_prefix("*.")?.to_owned(),
                server.certificate.clone()?,
            ))
        })
        .collect();
    if wildcards.is_empty() && lacking.is_empty() {
        return;
    }
    let any = servers
        .values()
        .find_map(|server| server.certificate.clone());
    for (name, server) in servers
        .iter_mut()
        .filter(|(_, server)| server.certificate.is_none())
    {
        let borrowed = if lacking.contains(name) {
            any.as_ref()
        } else {
            None
        };
        let name = name.trim_start_matches("*.");
        let mut parents = name.match_indices('.').map(|(dot, _)| &name[dot + 1..]);
        server.wildcard_certificate = parents
            .find_map(|parent| wildcards.get(parent))
            .or(borrowed)
            .cloned();
    }
}

/// Tells each wildcard the names below it that have no server, although they have routes.
fn set_refused_names(servers: &mut BTreeMap<&str, Server>, refused: &BTreeSet<&str>) {
    for server in servers.values_mut() {
        let below = refused
            .iter()
            .filter(|name| is_server_name_of(&server.name, name));
        server.refused_names = below
            .map(|name| format!("^{}$", name.replace('.', "[.]").replace('*', ".+")))
            .collect();
    }
}

/// The usable certificate of the oldest route of a server name. So a further path does not change
/// it.
fn certificate_of_name<'a>(
    claims: &[Claim<'_>],
    exclusions: &'a Exclusions,
) -> Option<&'a Certificate> {
    let files = |claim: &Claim<'_>| {
        exclusions
            .certificates
            .get(claim.route.certificate.as_ref()?)?
            .as_ref()
            .ok()
    };
    claims
        .iter()
        .filter(|claim| files(claim).is_some())
        .min_by_key(|claim| claim.published())
        .and_then(files)
}
