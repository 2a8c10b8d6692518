//! Groups the routes by server name, and finds the hosts that own each name.
//!
//! **A server name belongs to its first host, and to each host whose route for it has been in use.**
//! If `publishers` has a rule for the name, it belongs to the hosts of that rule.
//!
//! All proxies decide alike, from the [history](hivemind_sections::RouteHistory) that each
//! host publishes. A record in it says that a proxy has used a route, and outlives the first host.

use std::collections::{BTreeMap, HashSet};

use hivemind_sections::{Guard, Moment, PublisherRules};
use hivemind_types::ids::NodeName;

use super::advice::absolute;
use crate::claim::{Claim, Standing};
use crate::data::{NearRoutes, ProxyData};
use crate::route_faults::Findings;

/// The claims at each server name, sorted by path and then by age. No list is empty.
pub(crate) struct Sites<'a>(pub(crate) BTreeMap<&'a str, Vec<Claim<'a>>>);

impl<'a> Sites<'a> {
    /// Those whose server name is wanted.
    pub(crate) fn new(
        data: &'a ProxyData,
        near: &'a NearRoutes,
        publishers: &PublisherRules,
        is_wanted: impl Fn(&str) -> bool,
        findings: &mut Findings,
    ) -> Self {
        let mut sites = allowed_claims(data, near, publishers, is_wanted, findings);
        for (name, claims) in &mut sites {
            keep_former_successors(claims, near);
            claims.sort_by_cached_key(|claim| (claim.path.clone(), claim.path_since()));
            let is_shared = publishers.covers(&absolute(name));
            if is_shared {
                for of_path in claims.chunk_by_mut(|a, b| a.path == b.path) {
                    mark_served(of_path, Claim::path_since);
                }
            } else {
                mark_served(claims, Claim::name_since);
            }
            mark_owners(claims, is_shared);
        }
        Sites(sites)
    }

    /// The wildcard that would pass the requests of a guard to the same service, if the guard's own
    /// server name had no routes.
    pub(crate) fn wildcard_behind(&self, guard: &Guard) -> Option<&'a str> {
        let name = guard.server_name.trim_start_matches("*.");
        let mut wildcards = name
            .match_indices('.')
            .map(|(dot, _)| format!("*{}", &name[dot..]));
        let (wildcard, claims) = wildcards.find_map(|wildcard| self.0.get_key_value(&*wildcard))?;
        let service = guard.service.as_deref()?;
        let mut services = claims.iter().map(|claim| claim.content.service);
        services
            .any(|other| other == Some(service))
            .then_some(*wildcard)
    }
}

/// Finds the claims whose hosts have served their paths. `claims` is not empty.
fn mark_served<'a>(claims: &mut [Claim<'a>], own_since: fn(&Claim<'a>) -> Moment) {
    let recorded = claims
        .iter()
        .filter_map(|claim| Some(claim.record()?.name_since));
    let since = claims.iter().map(own_since).chain(recorded).min();
    let has_records = claims.iter().any(|claim| claim.record().is_some());
    let mut proven = Vec::new();
    // The age of the newest route that has been in use at each path.
    let mut newest: BTreeMap<String, Moment> = BTreeMap::new();
    for (position, claim) in claims.iter_mut().enumerate() {
        claim.site_since = since.expect("there is a claim");
        // The first host gets no record while it is the only one.
        if own_since(claim) == claim.site_since || claim.site_record().is_some() {
            claim.standing = Standing::HasServed;
            proven.push(position);
        }
        if let Some(record) = claim.site_record() {
            let since = newest.entry(claim.path.to_string()).or_default();
            *since = record.route_since.max(*since);
        }
    }
    for position in 0..claims.len() {
        let claim = &claims[position];
        if claim.standing == Standing::HasServed {
            continue;
        }
        let mut proven = proven.iter().map(|other| &claims[*other]);
        let is_equal = |other: &Claim<'a>| {
            let is_in_use = other.site_record().map_or(!has_records, |record| {
                record.is_current && newest.get(&*other.path) == Some(&record.route_since)
            });
            is_in_use && other.path == claim.path && other.has_same_route(claim)
        };
        if has_records && claim.always_gets_records() {
            // Its own record may still be on the way, and its other paths must not wait for that.
            if proven.any(is_equal) {
                claims[position].standing = Standing::Owner;
            }
            continue;
        }
        // Without a record, the best evidence is a route that it shares with such a host, or once did.
        let was_equal = |other: &Claim<'a>| {
            claim.continues_route_of(other)
                || (other.path == claim.path && other.continues_route_of(claim))
        };
        if proven.any(|other| is_equal(other) || was_equal(other)) {
            claims[position].standing = Standing::HasServed;
        }
    }
}

fn mark_owners(claims: &mut [Claim<'_>], is_shared: bool) {
    let owners: HashSet<&NodeName> = (claims.iter())
        .filter(|claim| claim.standing != Standing::Stranger)
        .map(|claim| &claim.host.host)
        .collect();
    for claim in claims {
        if claim.standing == Standing::Stranger && (is_shared || owners.contains(&claim.host.host))
        {
            claim.standing = Standing::Owner;
        }
    }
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
    is_wanted: impl Fn(&str) -> bool,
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
        let is_down = near.down_hosts.contains(&host.host);
        let is_behind_nat = near.hosts_behind_nat.contains(&host.host);
        let earliest = Moment {
            index: host.joined,
            time: 0,
        };
        let histories = near.histories.get(&host.host);
        for (position, content) in near.contents_of(host).enumerate() {
            let route = content.route;
            let is_near = near_positions.is_some_and(|positions| positions.contains(&position));
            // All sections were checked.
            let Some(path) = route.decoded_path() else {
                continue;
            };
            for name in route.names.iter().filter(|name| is_wanted(name)) {
                let history = histories.and_then(|histories| histories.name(name));
                let claim = Claim {
                    name,
                    path: path.clone(),
                    host,
                    content,
                    is_near,
                    is_down,
                    is_behind_nat,
                    is_placeholder,
                    history,
                    earliest,
                    standing: Standing::Stranger,
                    site_since: earliest,
                    certificate: route.certificate.as_ref(),
                    lost_guard: None,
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
