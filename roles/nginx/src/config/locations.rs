//! The location of one route: where its requests go, or why they get the status 503.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_types::ids::NodeName;
use serde::Serialize;

use super::advice::how_to_free;
use super::lost_guards;
use super::upstreams::{Target, Upstreams};
use crate::claim::Claim;
use crate::include::{Include, NO_RESPONSE, marker};
use crate::includes::Includes;
use crate::protections::Protections;
use crate::route_faults::Findings;
use crate::settings::{Certificate, Exclusions, is_automatic_name};

#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct Location {
    /// The host that published the route.
    host: NodeName,
    pub(crate) path: String,
    /// Its position among those of its server.
    pub(super) number: usize,
    /// Whether only HTTPS is allowed.
    pub(super) tls: bool,
    /// A route with an include or a redirect has none here. So a template that lacks these fields
    /// responds with 503.
    #[serde(flatten)]
    pub(crate) target: Target,
    headers: BTreeMap<String, String>,
    /// `None` also if the route cannot be served.
    pub(crate) include: Option<IncludedFile>,
    /// The URL of a redirect. `None` also if the route cannot be served.
    pub(crate) redirect: Option<String>,
    /// Whether the route names or inherits an include, even if that is not usable.
    #[serde(skip)]
    pub(super) has_include: bool,
    #[serde(skip)]
    pub(super) names_include: bool,
}

/// The include of a route.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct IncludedFile {
    pub(crate) name: String,
    /// The comment that precedes its directives in the configuration.
    pub(crate) marker: String,
    directives: String,
    #[serde(skip)]
    pub(super) has_locations: bool,
    /// Whether it is from a route with a shorter path.
    #[serde(skip)]
    pub(crate) is_inherited: bool,
    /// Where the requests go, unless the directives respond themselves.
    #[serde(flatten)]
    pub(crate) target: Target,
}

/// Whether a route has HTTPS.
#[derive(PartialEq)]
enum Tls<'a> {
    No,
    Yes,
    /// The operator's certificate is not usable, for this reason.
    Unusable(String),
    /// The automatic certificate is missing, for this reason. Once an order has failed, the server
    /// name has a problem with the same text.
    Awaited(&'a str),
}

/// Creates the locations of a configuration.
pub(super) struct LocationBuilder<'a, 'b> {
    exclusions: &'a Exclusions,
    includes: &'a Includes,
    former: &'a Protections,
    upstreams: &'b mut Upstreams<'a>,
    pub(super) findings: &'b mut Findings,
    /// The services without instances. Each has one problem.
    missing_services: BTreeMap<&'a str, String>,
    /// The server names with a certificate that is not usable.
    pub(super) lacking_certificate: BTreeSet<&'a str>,
}

impl<'a, 'b> LocationBuilder<'a, 'b> {
    pub(super) fn new(
        exclusions: &'a Exclusions,
        includes: &'a Includes,
        former: &'a Protections,
        upstreams: &'b mut Upstreams<'a>,
        findings: &'b mut Findings,
    ) -> Self {
        LocationBuilder {
            exclusions,
            includes,
            former,
            upstreams,
            findings,
            missing_services: BTreeMap::new(),
            lacking_certificate: BTreeSet::new(),
        }
    }

    /// `enclosing` is the include of the longest shorter path that has one.
    pub(super) fn location(
        &mut self,
        claim: &Claim<'a>,
        server_certificate: Option<&Certificate>,
        enclosing: Option<&str>,
    ) -> Location {
        let content = claim.content;
        let tls = self.tls(claim, server_certificate);
        let mut location = Location {
            host: claim.host.host.clone(),
            path: claim.path.to_string(),
            number: 0,
            tls: tls == Tls::Yes && !content.options.allows_http,
            target: Target::none(&content.route.service, content.options),
            // The values are written in quotes.
            headers: (content.route.headers.iter())
                .map(|(name, value)| (name.clone(), value.replace('"', "\\\"")))
                .collect(),
            include: None,
            redirect: None,
            has_include: content.include.is_some(),
            names_include: content.include.is_some(),
        };
        if let Some(guard) = claim.lost_guard {
            location.tls = tls == Tls::Yes;
            location.headers.clear();
            let problem = lost_guards::problem(guard);
            self.findings
                .set_unavailable(claim.key(), problem.clone(), Some(&problem));
        } else if let Some(reason) = self.refusal(claim) {
            self.refuse(claim, &reason);
        } else if let Tls::Unusable(reason) = &tls {
            self.refuse(claim, reason);
        } else if let Tls::Awaited(reason) = tls {
            self.set_unavailable(claim, reason, reason);
        } else if let Some(url) = content.redirect {
            location.redirect = Some(url.to_owned());
        } else if let Some(name) = content.include {
            let include = self.own_include(claim, name);
            location.include = self.included_file(claim, name, include);
        } else if let Some(name) = enclosing
            && let Some(include) = self.inherited_include(claim, name).transpose()
        {
            location.has_include = true;
            location.include = self.included_file(claim, name, include);
        } else if let Some(service) = content.service {
            location.target = self.target(claim, service, true);
        }
        location
    }

    fn tls(&mut self, claim: &Claim<'a>, server_certificate: Option<&Certificate>) -> Tls<'a> {
        let is_inherited = claim.content.route.certificate.is_none();
        let (name, reason) = match (self.exclusions.certificate_of(claim), server_certificate) {
            (Some((_, Err(reason))), Some(_)) if !is_inherited => {
                self.findings.problems.push(format!(
                    "the route `{}` of host {} uses the certificate of its server name, because its own is not usable: {reason}",
                    claim.key(), claim.host.host
                ));
                return Tls::Yes;
            }
            (Some((_, Ok(files))), Some(used)) if !is_inherited && files != used => {
                self.findings.problems.push(format!(
                    "the routes of `{}` name different certificates; the one of `{}` from host {} is not used; give all routes of a \
                     server name the same certificate",
                    claim.name, claim.path, claim.host.host
                ));
                return Tls::Yes;
            }
            (_, Some(_)) => return Tls::Yes,
            (Some((name, Err(reason))), None) => (name, reason),
            (_, None) => {
                if !claim.is_placeholder {
                    self.findings.protections.plain_routes.insert(claim.key());
                }
                return Tls::No;
            }
        };
        // This is also remembered before `hivemind acme enable`, which this proxy may learn of
        // after the route. A typo in the certificate of another path takes no route down.
        if (is_inherited || claim.asks_for_automatic_certificate())
            && self.former.plain_routes.contains(&claim.key())
        {
            self.findings.protections.plain_routes.insert(claim.key());
            if is_inherited || is_automatic_name(name) {
                return Tls::No;
            }
        }
        self.lacking_certificate.insert(claim.name);
        if is_automatic_name(name) {
            return Tls::Awaited(reason);
        }
        Tls::Unusable(format!("the certificate `{name}` is not usable: {reason}"))
    }

    /// Notes that clients get the status 503, which `hivemind problems` reports.
    fn refuse(&mut self, claim: &Claim<'_>, reason: &str) {
        let problem = problem_of(claim, reason);
        self.set_unavailable(claim, reason, &problem);
        self.findings.problems.push(problem);
    }

    /// Why the route itself is not valid, if it is not.
    fn refusal(&self, claim: &Claim<'_>) -> Option<String> {
        if claim.is_placeholder {
            return Some("the routes of this host are not valid".to_owned());
        }
        let route = (claim.name.to_owned(), claim.path.to_string());
        let reason = self.exclusions.refused.paths.get(&route)?;
        Some(format!("nginx refuses the route: {reason}"))
    }

    /// Notes why clients get the status 503. The caller adds the problem.
    fn set_unavailable(&mut self, claim: &Claim<'_>, reason: &str, problem: &str) {
        let reason = format!("clients get the status 503, because {reason}");
        self.findings
            .set_unavailable(claim.key(), reason, Some(problem));
    }

    fn included_file(
        &mut self,
        claim: &Claim<'a>,
        name: &str,
        include: Result<Include, &str>,
    ) -> Option<IncludedFile> {
        let include = match include {
            Ok(include) => include,
            Err(reason) => {
                let reason = format!("the include `{name}` is not usable: {reason}");
                let problem = format!("on this host, {}", problem_of(claim, &reason));
                self.set_unavailable(claim, &reason, &problem);
                self.findings
                    .add_own_problem(&format!("include/{name}"), problem);
                return None;
            }
        };
        if let Some(reason) = self.includes.invalid_edit(name) {
            let problem = format!(
                "on this host, the include `{name}` keeps its last valid version: {reason}"
            );
            if !self.findings.problems.contains(&problem) {
                self.findings
                    .add_own_problem(&format!("include/{name}"), problem);
            }
        }
        let mut target = match claim.content.service {
            Some(service) if !include.responds_itself => {
                self.target(claim, service, !include.has_resolver)
            }
            _ => Target::of_include(claim.content.options),
        };
        // The copy of the location ends with `break`, which would keep such a request there.
        target.moves_streams &= !include.leaves_after_rewrite();
        Some(IncludedFile {
            name: name.to_owned(),
            marker: marker(name, &claim.path),
            is_inherited: claim.content.include.is_none(),
            directives: include.directives,
            has_locations: include.has_locations,
            target,
        })
    }

    fn own_include(&self, claim: &Claim<'_>, name: &str) -> Result<Include, &'a str> {
        let include = self.includes.get(name, &claim.path)?;
        if claim.content.service.is_none() && !include.responds_itself {
            return Err(NO_RESPONSE);
        }
        Ok(include.clone())
    }

    /// `None` if the file has no rule for this path.
    fn inherited_include(&self, claim: &Claim<'_>, name: &str) -> Result<Option<Include>, &'a str> {
        Ok(self.includes.get(name, &claim.path)?.below(&claim.path))
    }

    /// Where the requests for a service go.
    fn target(&mut self, claim: &Claim<'a>, service: &'a str, allows_dns: bool) -> Target {
        let options = claim.content.options;
        let target = self
            .upstreams
            .target(service, claim.is_near, options, allows_dns);
        if !target.is_none() {
            return target;
        }
        // The voters know whether such a service is drained, or lost.
        let is_withheld = self.upstreams.withheld.contains(service);
        let problem = self.missing_services.entry(service).or_insert_with(|| {
            let mut reason = format!(
                "the service `{service}` has no usable instance: none exists, or all are down, drained or failing; see \
                 `hivemind services`"
            );
            // If running hosts withhold the service, the removal of another host does not help.
            if claim.is_down && !is_withheld {
                reason = format!("{reason}. {}", how_to_free(claim.host.host.as_str()));
            }
            let problem = problem_of(claim, &reason);
            self.findings
                .add_missing_service(claim, service, problem.clone());
            problem
        });
        let reason = format!(
            "clients get the status 503, because `{service}` has no instance that they can use"
        );
        let problem = (!is_withheld).then_some(problem.as_str());
        self.findings.set_unavailable(claim.key(), reason, problem);
        target
    }
}

fn problem_of(claim: &Claim<'_>, reason: &str) -> String {
    format!(
        "clients get the status 503 for `{}` of host {}: {reason}",
        claim.key(),
        claim.host.host
    )
}
