//! The servers of the configuration: one for each server name, with its certificate and its paths.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use hivemind_sections::is_server_name_of;
use serde::Serialize;

use super::https_rules::{HttpsRule, challenge_route, https_rules};
use super::locations::{Location, LocationBuilder};
use super::path_guards::{PathGuards, path_guards};
use super::upstreams::Upstreams;
use crate::claim::Claim;
use crate::includes::Includes;
use crate::protections::Protections;
use crate::route_faults::Findings;
use crate::settings::{Certificate, Exclusions, RefusedRoutes, is_automatic_name};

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
    /// `None` if no route of the name has an include.
    guards: Option<PathGuards>,
    /// Whether the name asks for an automatic certificate, so that the proxy responds to its challenges.
    is_automatic: bool,
    /// The path of the route that gets the challenges over plain HTTP instead, if there is one.
    challenge_route: Option<String>,
    /// The exceptions to the redirect to HTTPS.
    https_rules: Vec<HttpsRule>,
}

/// The path of a route without its final slash, unless a route at exactly that path serves it.
#[derive(Clone, Debug, PartialEq, Serialize)]
struct Folder {
    path: String,
    /// The path with the slash, as it is written in a URL.
    url: String,
    /// The route with the slash if it has an include, or else the one with the longest path that
    /// matches.
    location: Option<Location>,
}

impl Server {
    fn find_folder_routes(&mut self) {
        let locations = &self.locations;
        self.folders.retain(|folder| {
            let names_include = |path: &str| {
                let location = locations.iter().find(|location| location.path == path)?;
                Some(location.names_include)
            };
            // A route without the slash takes that path over, but does not open it.
            let is_guarded = names_include(&format!("{}/", folder.path)) == Some(true);
            names_include(&folder.path).is_none_or(|has_own| is_guarded && !has_own)
        });
        for folder in &mut self.folders {
            // Many applications serve `/admin` like `/admin/`.
            let matching = locations.iter().filter(|location| {
                let is_own = location.path.strip_suffix('/') == Some(&folder.path);
                folder.path.starts_with(&location.path) || (is_own && location.has_include)
            });
            let longest = matching.max_by_key(|location| location.path.len());
            // nginx allows no locations within an exact one. A redirect leads to their rules.
            let has_locations = |location: &&Location| {
                location
                    .include
                    .as_ref()
                    .is_some_and(|include| include.has_locations)
            };
            folder.location = longest.filter(|location| !has_locations(location)).cloned();
        }
    }
}

/// Turns the winning routes into servers, and notes which upstreams these need.
pub(crate) fn servers<'a>(
    claims: &[Claim<'a>],
    exclusions: &'a Exclusions,
    includes: &'a Includes,
    former: &'a Protections,
    upstreams: &mut Upstreams<'a>,
    findings: &mut Findings,
) -> BTreeMap<&'a str, Server> {
    for claim in claims {
        findings.set_winner(claim);
    }
    let mut builder = LocationBuilder::new(exclusions, includes, former, upstreams, findings);
    let mut servers = BTreeMap::new();
    let mut refused = BTreeSet::new();
    for claims in claims.chunk_by(|a, b| a.name == b.name) {
        let Claim { name, host, .. } = claims[0];
        let Some(reason) = exclusions.refused.reason_without(name) else {
            servers.insert(name, server(claims, exclusions, &mut builder));
            continue;
        };
        refused.insert(name);
        let problem = format!(
            "the server name `{name}` of host {} is left out: {reason}",
            host.host
        );
        for claim in claims {
            let findings = &mut builder.findings;
            findings.set_unavailable(claim.key(), reason.to_owned(), Some(&problem));
        }
        builder.findings.problems.push(problem);
    }
    set_refused_names(&mut servers, &refused);
    set_wildcard_certificates(&mut servers, &builder.lacking_certificate);
    servers
}

fn server<'a>(
    claims: &[Claim<'a>],
    exclusions: &Exclusions,
    builder: &mut LocationBuilder<'a, '_>,
) -> Server {
    let (certificate_name, certificate) = certificate_of_name(claims, exclusions).unzip();
    if let Some(name) = certificate_name
        && !is_automatic_name(name)
    {
        let remembered = &mut builder.findings.protections.own_certificates;
        remembered.insert(claims[0].name.to_owned(), name.clone());
    }
    let mut server = Server {
        name: claims[0].name.to_owned(),
        certificate: certificate.cloned(),
        is_automatic: builder.findings.automatic_names.contains(claims[0].name),
        guards: path_guards(claims),
        ..Server::default()
    };
    let guarded = claims
        .iter()
        .filter_map(|claim| Some((&*claim.path, claim.content.include?)));
    let guarded: Vec<(&str, &str)> = guarded.collect();
    for claim in claims {
        if let Some(folder) = claim
            .path
            .strip_suffix('/')
            .filter(|folder| !folder.is_empty())
        {
            server.folders.push(Folder {
                path: folder.to_owned(),
                url: claim.content.route.path.clone(),
                location: None,
            });
        }
        // The paths are sorted, so the last prefix is the longest.
        let enclosing = guarded
            .iter()
            .rfind(|(path, _)| claim.path.starts_with(path));
        let enclosing = enclosing.map(|(_, include)| *include);
        let mut location = builder.location(claim, certificate, enclosing);
        location.number = server.locations.len();
        server.locations.push(location);
    }
    if server.certificate.is_some() {
        if !server.is_automatic {
            server.challenge_route = challenge_route(&server.locations);
        }
        server.https_rules = https_rules(&server.locations, server.challenge_route.is_some());
    }
    server.find_folder_routes();
    server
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

/// The usable certificate of the oldest route of a server name, with its name. So a further path
/// does not change it.
fn certificate_of_name<'a>(
    claims: &[Claim<'_>],
    exclusions: &'a Exclusions,
) -> Option<(&'a String, &'a Certificate)> {
    let usable = claims.iter().filter_map(|claim| {
        let (name, files) = exclusions.certificate_of(claim)?;
        Some((claim, (name, files.as_ref().ok()?)))
    });
    let (_, certificate) = usable.min_by_key(|(claim, _)| claim.published())?;
    Some(certificate)
}
