//! Decides which route gets a server name and path, if several hosts publish them.
//!
//! 1. A server name belongs to the host that has published it longest. If `publishers` has a rule
//!    for the name, each path has its own owner.
//! 2. A route that the owner has changed or removed stays while other hosts still publish it,
//!    unless only the new one works.
//! 3. If the certificate of that route is not usable, a route to the same service with a usable one
//!    replaces it.
//!
//! The ages come from the [history](hivemind_sections::internal::RouteHistory) that each host
//! publishes. They do not depend on what this proxy has seen before.

use std::collections::{BTreeMap, HashSet};

use hivemind_sections::PublisherRules;
use hivemind_sections::internal::Moment;
use hivemind_types::ids::NodeName;

use crate::claim::Claim;
use crate::data::{NearRoutes, ProxyData};
use crate::route_faults::Findings;
use crate::settings::Exclusions;

/// What a route needs in order to work on this proxy.
struct Resources<'a> {
    /// The services with instances.
    services: HashSet<&'a str>,
    exclusions: &'a Exclusions,
}

impl Resources<'_> {
    fn is_usable(&self, claim: &Claim<'_>) -> bool {
        let certificate = claim
            .route
            .certificate
            .as_ref()
            .and_then(|name| self.exclusions.certificates.get(name));
        !claim.is_placeholder && certificate.is_none_or(Result::is_ok)
    }

    fn works(&self, claim: &Claim<'_>) -> bool {
        self.is_usable(claim) && self.services.contains(claim.route.service.as_str())
    }

    /// Chooses among the claims for one path, which are sorted by age. `None` if no host may add
    /// this path.
    fn choose<'c, 'a>(&self, claims: &'c [Claim<'a>], owner: &Claim<'_>) -> Option<&'c Claim<'a>> {
        let own = claims
            .iter()
            .find(|claim| claim.host.host == owner.host.host);
        let mut continued: Vec<&Claim<'a>> = claims
            .iter()
            .filter(|claim| claim.continues_route_of(owner))
            .collect();
        continued.sort_by_key(|claim| claim.unchanged_since());
        let working = continued
            .iter()
            .copied()
            .chain(own)
            .find(|claim| self.works(claim));
        let chosen = working.or(continued.first().copied()).or(own)?;
        if self.is_usable(chosen) {
            return Some(chosen);
        }
        // A missing certificate must not open a site to plain HTTP.
        let keeps_tls = |claim: &Claim<'_>| {
            claim.route.certificate.is_some() || chosen.route.certificate.is_none()
        };
        let can_replace = |claim: &&Claim<'_>| {
            claim.route.service == chosen.route.service && self.is_usable(claim) && keeps_tls(claim)
        };
        Some(claims.iter().find(can_replace).unwrap_or(chosen))
    }
}

/// The route for each server name and path, sorted by both.
pub(crate) fn winning_claims<'a>(
    data: &'a ProxyData,
    near: &'a NearRoutes,
    publishers: &PublisherRules,
    exclusions: &Exclusions,
    findings: &mut Findings,
) -> Vec<Claim<'a>> {
    let services = data
        .instances
        .chunk_by(|a, b| a.service == b.service)
        .map(|group| &*group[0].service)
        .collect();
    let resources = Resources {
        services,
        exclusions,
    };
    let mut winners = Vec::new();
    for (name, mut claims) in allowed_claims(data, near, publishers, findings) {
        keep_former_successors(&mut claims, near);
        let name_owner = claims
            .iter()
            .min_by_key(|claim| claim.name_since())
            .expect("each name has a claim")
            .clone();
        let is_shared = publishers.covers(&absolute(name));
        claims.sort_by_cached_key(|claim| (claim.path.clone(), claim.path_since()));
        for claims in claims.chunk_by(|a, b| a.path == b.path) {
            let owner = if is_shared { &claims[0] } else { &name_owner };
            let mut winner = resources.choose(claims, owner).cloned();
            for claim in claims {
                match &mut winner {
                    Some(winner) if winner.has_same_route(claim) => {
                        winner.is_near |= claim.is_near;
                        winner.options.include(claim.options);
                    }
                    Some(winner) => findings.leave_out(claim, conflict(claim, winner, &resources)),
                    None => findings.leave_out(claim, foreign_name(claim, &owner.host.host)),
                }
            }
            winners.extend(winner);
        }
    }
    winners
}

/// Version 0.1.2 passed a name on while its host was down, and an upgrade must not undo that. So a
/// host that went down with that version ranks after the other routes from before the upgrade.
fn keep_former_successors(claims: &mut [Claim<'_>], near: &NearRoutes) {
    let undated = claims
        .iter()
        .filter(|claim| claim.published() == Moment::default());
    let Some(index) = undated.map(|claim| claim.host.joined).max() else {
        return;
    };
    for claim in claims
        .iter_mut()
        .filter(|claim| near.down_without_history.contains(&claim.host.host))
    {
        claim.earliest = Moment { index, time: 1 };
    }
}

/// The claims that `publishers` allows, by server name. The oldest members are first.
fn allowed_claims<'a>(
    data: &'a ProxyData,
    near: &'a NearRoutes,
    publishers: &PublisherRules,
    findings: &mut Findings,
) -> BTreeMap<&'a str, Vec<Claim<'a>>> {
    let mut claims: BTreeMap<&str, Vec<Claim<'_>>> = BTreeMap::new();
    for host in &data.hosts {
        let is_placeholder = near.placeholders.contains(&host.host);
        if let Some(error) = &host.error {
            let effect = if is_placeholder {
                "none of them is used"
            } else {
                "its last valid ones are used"
            };
            findings.problems.push(format!(
                "the HTTP routes of host {} are not valid, so {effect}: {error}",
                host.host
            ));
        }
        let near_positions = near.positions.get(&host.host);
        let host_options = near.options.get(&host.host);
        let earliest = Moment {
            index: host.joined,
            time: 0,
        };
        let histories = near.histories.get(&host.host);
        for (position, route) in host.section.routes.iter().enumerate() {
            let is_near = near_positions.is_some_and(|positions| positions.contains(&position));
            let options = host_options
                .and_then(|options| options.get(&position))
                .copied()
                .unwrap_or_default();
            // All sections were checked.
            let Some(path) = route.decoded_path() else {
                continue;
            };
            for name in &route.names {
                let history = histories.and_then(|histories| histories.name(name));
                let claim = Claim {
                    name,
                    path: path.clone(),
                    host,
                    route,
                    options,
                    is_near,
                    is_placeholder,
                    history,
                    earliest,
                };
                if may_publish(publishers, &host.host, name) {
                    claims.entry(name).or_default().push(claim);
                } else {
                    findings.leave_out(
                        &claim,
                        "the host may not publish this name; add it to `roles.nginx.publishers`"
                            .to_owned(),
                    );
                }
            }
        }
    }
    claims
}

fn may_publish(publishers: &PublisherRules, host: &NodeName, name: &str) -> bool {
    if publishers.is_empty() {
        return true;
    }
    if name.starts_with('*') {
        publishers.allows_below(host, &absolute(name))
    } else {
        publishers.allows(host, &absolute(name))
    }
}

fn absolute(server_name: &str) -> String {
    format!("{}.", server_name.trim_start_matches("*."))
}

fn conflict(claim: &Claim<'_>, winner: &Claim<'_>, resources: &Resources<'_>) -> String {
    let host = &winner.host.host;
    if let Some(certificate) = &claim.route.certificate
        && claim.route.service == winner.route.service
        && let Some(Err(reason)) = resources.exclusions.certificates.get(certificate)
    {
        return format!(
            "the route of {host} is used, because the certificate `{certificate}` is not usable: {reason}"
        );
    }
    format!(
        "there are different routes for `{}{}`, and {host} has priority; make them equal, or choose with `roles.nginx.publishers`. {}",
        claim.name,
        claim.path,
        how_to_free(host)
    )
}

fn foreign_name(claim: &Claim<'_>, owner: &NodeName) -> String {
    let rule = format!(
        "{} {owner} {}",
        claim.name.trim_start_matches("*."),
        claim.host.host
    );
    format!(
        "the server name belongs to {owner}; to share it, add \"{rule}\" to `roles.nginx.publishers`. {}",
        how_to_free(owner)
    )
}

/// How the routes of a host end.
pub(crate) fn how_to_free(host: &NodeName) -> String {
    format!(
        "To free the name, remove the route on {host}, or if that host is gone, run `hivemind member delete {host}`"
    )
}
