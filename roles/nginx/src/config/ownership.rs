//! Decides which route gets a server name and path, if several hosts publish them.
//!
//! **A path belongs to the hosts that have served it. Its route changes when none of them that is up
//! publishes it any more, or when only the newer one works.** A new path needs the senior host of
//! its server name, or all of the name's hosts that are up. If `publishers` has a rule for the name,
//! each path has a senior host of its own.
//!
//! A proxy has no memory, so all proxies decide alike. It reads the
//! [history](hivemind_sections::internal::RouteHistory) that each host publishes, and asks the hosts
//! whose routes it uses to add a [`UseRecord`]. That record keeps a path theirs when the senior host
//! leaves, and marks the routes of absent hosts as replaced.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use hivemind_sections::PublisherRules;
use hivemind_sections::internal::{Moment, RouteUse, UseRecord};
use hivemind_types::ids::NodeName;

use super::advice::{Conflict, SharingAdvice, absolute};
use crate::claim::Claim;
use crate::data::{NearRoutes, ProxyData};
use crate::route_faults::Findings;
use crate::settings::Exclusions;

/// How well a route works. Better ones sort first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fitness {
    Works,
    /// Its service has instances, but they fail or are drained.
    Impaired,
    /// It lacks a service or a certificate.
    Broken,
}

/// What a route needs in order to work on this proxy.
///
/// A missing include does not count: it must not hand a path to a route without it.
struct Resources<'a> {
    services: HashMap<&'a str, Fitness>,
    exclusions: &'a Exclusions,
}

impl<'a> Resources<'a> {
    fn new(data: &'a ProxyData, near: &'a NearRoutes, exclusions: &'a Exclusions) -> Self {
        let served = data.instances.chunk_by(|a, b| a.service == b.service);
        let served = served.map(|group| (&*group[0].service, Fitness::Works));
        let impaired = near.failing_services.iter().chain(&near.withheld_services);
        let impaired = impaired.map(|service| (service.as_str(), Fitness::Impaired));
        Resources {
            services: served.chain(impaired).collect(),
            exclusions,
        }
    }

    fn is_usable(&self, claim: &Claim<'_>) -> bool {
        let certificate = self.exclusions.certificate_of(claim);
        !claim.is_placeholder && certificate.is_none_or(|(_, files)| files.is_ok())
    }

    fn fitness(&self, claim: &Claim<'_>) -> Fitness {
        if !self.is_usable(claim) {
            return Fitness::Broken;
        }
        let Some(service) = claim.content.service else {
            return Fitness::Works;
        };
        let fitness = self.services.get(service).copied();
        fitness.unwrap_or(Fitness::Broken)
    }

    /// The chosen route. If its certificate is not usable, a like route with another one stands in.
    fn with_usable_certificate<'c, 'b>(
        &self,
        chosen: &'c Claim<'b>,
        claims: &'c [Claim<'b>],
    ) -> &'c Claim<'b> {
        if self.is_usable(chosen) {
            return chosen;
        }
        let can_replace = |claim: &&Claim<'_>| {
            claim.content.service == chosen.content.service
                && claim.content.redirect == chosen.content.redirect
                && claim.protects_like(chosen)
                && self.is_usable(claim)
        };
        claims.iter().find(can_replace).unwrap_or(chosen)
    }
}

/// The hosts that have served a server name, or one path of a shared name.
#[derive(Clone)]
struct Owners<'a> {
    /// When the first of them published it. Records with another date are from a rival site, which
    /// a proxy has served before it knew this one.
    since: Moment,
    /// A claim of the host that has served it longest.
    senior: Claim<'a>,
    /// While the senior host is down, the owners that are up. Together, they can add a path.
    deputies: BTreeSet<&'a NodeName>,
    /// Whether a proxy has made any of them keep a record.
    has_records: bool,
}

impl<'a> Owners<'a> {
    /// `claims` has the oldest members first, and is not empty.
    fn of(claims: &[Claim<'a>], own_since: fn(&Claim<'a>) -> Moment) -> Self {
        let inherited_since = |claim: &Claim<'a>| match claim.record() {
            Some(record) => record.name_since.min(own_since(claim)),
            None => own_since(claim),
        };
        let rank = |claim: &&Claim<'a>| {
            let inherited = inherited_since(claim);
            let own = own_since(claim);
            // Any host but the first may have been left out for long before it served the name.
            let used_since = match claim.history {
                Some(history) if inherited < own => history.used_since,
                _ => None,
            };
            (inherited, used_since, own)
        };
        let senior = claims.iter().min_by_key(rank).expect("there is a claim");
        let since = inherited_since(senior);
        let mut deputies = BTreeSet::new();
        if senior.is_down {
            let is_deputy = |claim: &&Claim<'a>| !claim.is_down && inherited_since(claim) == since;
            deputies.extend(
                claims
                    .iter()
                    .filter(is_deputy)
                    .map(|claim| &claim.host.host),
            );
        }
        Owners {
            since,
            senior: senior.clone(),
            deputies,
            has_records: claims.iter().any(|claim| claim.record().is_some()),
        }
    }

    fn record_of(&self, claim: &Claim<'_>) -> Option<UseRecord> {
        claim
            .record()
            .filter(|record| record.name_since == self.since)
    }

    /// The age of a route. A route in use is as old as on its first host.
    fn route_since(&self, claim: &Claim<'_>) -> Moment {
        match self.record_of(claim) {
            Some(record) if record.is_current => record.route_since,
            _ => claim.unchanged_since(),
        }
    }

    /// Those of the claims for one path that may get it.
    fn candidates<'c>(&self, claims: &'c [Claim<'a>]) -> Vec<&'c Claim<'a>> {
        let is_senior = |claim: &Claim<'a>| claim.host.host == self.senior.host.host;
        let of_senior = claims.iter().find(|claim| is_senior(claim));
        // Without records, the best evidence is a route that a host once shared with the senior one.
        let has_shared = |claim: &Claim<'a>| {
            claim.continues_route_of(&self.senior)
                || of_senior.is_some_and(|senior| senior.continues_route_of(claim))
        };
        let has_served = |claim: &&Claim<'a>| {
            let would_have_record = self.has_records && claim.always_gets_records();
            is_senior(claim)
                || self.record_of(claim).is_some()
                || (!would_have_record && has_shared(claim))
        };
        let candidates: Vec<&Claim<'a>> = claims.iter().filter(has_served).collect();
        if !candidates.is_empty() {
            return candidates;
        }
        let is_of_deputy = |claim: &&Claim<'a>| self.deputies.contains(&claim.host.host);
        let of_deputies: Vec<&Claim<'a>> = claims.iter().filter(is_of_deputy).collect();
        if of_deputies.len() < self.deputies.len() {
            return Vec::new();
        }
        of_deputies
    }
}

/// The decision about one path.
struct Contest<'c, 'a> {
    owners: &'c Owners<'a>,
    /// The claims of its owners. The oldest route that has not been replaced is first.
    candidates: Vec<&'c Claim<'a>>,
    /// The age of the newest route that has been in use.
    replaced_before: Moment,
}

impl<'c, 'a> Contest<'c, 'a> {
    /// `None` if no host may add this path.
    fn new(owners: &'c Owners<'a>, claims: &'c [Claim<'a>]) -> Option<Self> {
        let mut candidates = owners.candidates(claims);
        if candidates.is_empty() {
            return None;
        }
        let records = candidates
            .iter()
            .filter_map(|claim| owners.record_of(claim));
        let newest = records.map(|record| record.route_since).max();
        let replaced_before = newest.unwrap_or_default();
        candidates.sort_by_cached_key(|claim| {
            let since = owners.route_since(claim);
            (since < replaced_before, since)
        });
        Some(Contest {
            owners,
            candidates,
            replaced_before,
        })
    }

    fn is_replaced(&self, claim: &Claim<'_>) -> bool {
        self.owners.route_since(claim) < self.replaced_before
    }

    fn was_in_use(&self, claim: &Claim<'_>) -> bool {
        // The senior host has no record if it was the only publisher until it went down.
        self.owners.record_of(claim).is_some() || claim.host.host == self.owners.senior.host.host
    }

    fn choose(&self, resources: &Resources<'_>) -> &'c Claim<'a> {
        let oldest = self.candidates[0];
        let rank = |claim: &&Claim<'a>| {
            let fitness = resources.fitness(claim);
            let is_broken = fitness == Fitness::Broken;
            let gives_way = claim.is_down && !is_broken;
            // A replaced route is the last resort, because its release may no longer fit the data.
            (is_broken, self.is_replaced(claim), fitness, gives_way)
        };
        let candidates = self.candidates.iter().copied();
        candidates
            .filter(|claim| !self.is_replaced(claim) || claim.protects_like(oldest))
            .min_by_key(rank)
            .unwrap_or(oldest)
    }

    /// Notes the records that the hosts of the chosen route lack.
    fn find_missing_records(
        &self,
        chosen: &Claim<'_>,
        claims: &[Claim<'_>],
        resources: &Resources<'_>,
        findings: &mut Findings,
    ) {
        // A record is lasting, so a route must work before it replaces another one.
        let is_established = chosen.has_same_route(self.candidates[0])
            || resources.fitness(chosen) == Fitness::Works;
        let first_of_route = self
            .candidates
            .iter()
            .find(|claim| claim.has_same_route(chosen) && !self.is_replaced(claim));
        let Some(first_of_route) = first_of_route else {
            return;
        };
        if !is_established || !self.owners.since.is_known() {
            return;
        }
        let record = UseRecord {
            name_since: self.owners.since,
            route_since: self.owners.route_since(first_of_route),
            is_current: true,
        };
        let is_disputed = claims.iter().any(|claim| !claim.has_same_route(chosen));
        for claim in claims.iter().filter(|claim| claim.has_same_route(chosen)) {
            // Each record makes its host publish, so it is renewed only if it decides something.
            let is_needed = self
                .owners
                .record_of(claim)
                .is_none_or(|known| known != record && (is_disputed || self.is_replaced(claim)));
            if let Some(history) = claim.history
                && is_needed
                && history.used.is_some()
                && !claim.is_down
                && !claim.is_placeholder
            {
                let version = history.version(claim.name, &claim.path);
                findings.add_missing_record(claim, RouteUse { version, record });
            }
        }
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
    let resources = Resources::new(data, near, exclusions);
    let mut sharing = SharingAdvice::new(data);
    let mut winners = Vec::new();
    for (name, mut claims) in allowed_claims(data, near, publishers, findings) {
        keep_former_successors(&mut claims, near);
        let of_name = Owners::of(&claims, Claim::name_since);
        let is_shared = publishers.covers(&absolute(name));
        let has_one_host = claims
            .iter()
            .all(|claim| claim.host.host == of_name.senior.host.host);
        claims.sort_by_cached_key(|claim| (claim.path.clone(), claim.path_since()));
        for claims in claims.chunk_by(|a, b| a.path == b.path) {
            let of_path = is_shared.then(|| Owners::of(claims, Claim::path_since));
            let owners = of_path.as_ref().unwrap_or(&of_name);
            let Some(contest) = Contest::new(owners, claims) else {
                let reason = sharing.foreign_name(name, &owners.senior.host.host);
                for claim in claims {
                    findings.leave_out(claim, reason.to_owned());
                }
                continue;
            };
            let chosen = contest.choose(&resources);
            if !has_one_host {
                contest.find_missing_records(chosen, claims, &resources, findings);
            }
            let winner = resources.with_usable_certificate(chosen, claims);
            // A newer route can win only once it has its certificate.
            let mut contenders = contest.candidates.iter().chain([&winner]);
            if contenders.any(|claim| claim.asks_for_automatic_certificate()) {
                findings.automatic_names.insert(name.to_owned());
            }
            winners.push(settle(winner, claims, &contest, exclusions, findings));
        }
    }
    winners
}

/// Gives the winner of a path the options of the equal claims, and leaves out the others.
fn settle<'a>(
    winner: &Claim<'a>,
    claims: &[Claim<'a>],
    contest: &Contest<'_, 'a>,
    exclusions: &Exclusions,
    findings: &mut Findings,
) -> Claim<'a> {
    let mut settled = winner.clone();
    let mut conflict = None;
    for claim in claims {
        if claim.has_same_route(winner) {
            settled.is_near |= claim.is_near;
            settled.content.options.include(claim.content.options);
        } else {
            let conflict = conflict.get_or_insert_with(|| Conflict::new(winner, claims));
            let is_replaced = contest.is_replaced(claim) && contest.was_in_use(claim);
            let reason = conflict.reason(claim, is_replaced, exclusions);
            findings.leave_out(claim, reason);
        }
    }
    settled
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
            for name in &route.names {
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
