//! Decides which route gets a path, if several hosts publish it.
//!
//! **Each [owner](super::sites) of a server name can add a path, or give it an include. Otherwise, a
//! path belongs to the hosts that have served it. Its route changes when none of them that is up
//! publishes it any more, or when only the newer one has a service.**
//!
//! A proxy asks the hosts whose routes it uses to add a [`UseRecord`] to their history. That record
//! keeps a path theirs, and marks the routes of absent hosts as replaced. All proxies obey it, so no
//! file of a single proxy has a part in the choice.

use std::collections::HashMap;

use hivemind_sections::{Guard, Moment, RouteUse, UseRecord};

use super::advice::{Conflict, SharingAdvice};
use crate::claim::{Claim, Standing};
use crate::data::{NearRoutes, ProxyData};
use crate::route_faults::Findings;
use crate::settings::Exclusions;

/// How well a route works. Better ones sort first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fitness {
    Works,
    /// Its service has instances, but they fail or are drained.
    Impaired,
    /// It lacks a service.
    Broken,
}

/// Chooses the routes of one configuration.
pub(crate) struct RouteChooser<'a> {
    services: HashMap<&'a str, Fitness>,
    exclusions: &'a Exclusions,
    sharing: SharingAdvice<'a>,
}

impl<'a> RouteChooser<'a> {
    pub(crate) fn new(
        data: &'a ProxyData,
        near: &'a NearRoutes,
        exclusions: &'a Exclusions,
    ) -> Self {
        let served = data.instances.chunk_by(|a, b| a.service == b.service);
        let served = served.map(|group| (&*group[0].service, Fitness::Works));
        let impaired = near.failing_services.iter().chain(&near.withheld_services);
        let impaired = impaired.map(|service| (service.as_str(), Fitness::Impaired));
        RouteChooser {
            services: served.chain(impaired).collect(),
            exclusions,
            sharing: SharingAdvice::new(data),
        }
    }

    /// The route for each path of one server name, sorted by path. `guards` are those of the name.
    pub(crate) fn winners(
        &mut self,
        site: &[Claim<'a>],
        guards: &[Guard],
        findings: &mut Findings,
    ) -> Vec<Claim<'a>> {
        let name = site[0].name;
        let has_one_host = site
            .iter()
            .all(|claim| claim.host.host == site[0].host.host);
        let mut winners = Vec::new();
        for claims in site.chunk_by(|a, b| a.path == b.path) {
            let guard = (guards.iter())
                .find(|guard| guard.decoded_path().as_ref() == Some(&claims[0].path));
            let Some(contest) = Contest::new(claims, guard) else {
                let reason = self.sharing.foreign_name(site);
                for claim in claims {
                    findings.leave_out(claim, reason.to_owned());
                }
                continue;
            };
            let chosen = contest.choose(self);
            if !has_one_host {
                contest.find_missing_records(chosen, claims, self.fitness(chosen), findings);
            }
            let winner = self.with_usable_certificate(chosen, claims);
            // A newer route should have its certificate by the time it wins.
            let mut contenders = contest.candidates.iter().chain([&winner]);
            if contenders.any(|claim| claim.asks_for_automatic_certificate()) {
                findings.automatic_names.insert(name.to_owned());
            }
            winners.push(settle(winner, claims, &contest, self.exclusions, findings));
        }
        winners
    }

    fn fitness(&self, claim: &Claim<'_>) -> Fitness {
        if claim.is_placeholder {
            return Fitness::Broken;
        }
        let Some(service) = claim.content.service else {
            return Fitness::Works;
        };
        let fitness = self.services.get(service).copied();
        fitness.unwrap_or(Fitness::Broken)
    }

    /// The chosen route. If this proxy lacks its certificate, a like route with another one stands in.
    fn with_usable_certificate<'c>(
        &self,
        chosen: &'c Claim<'a>,
        claims: &'c [Claim<'a>],
    ) -> &'c Claim<'a> {
        let is_usable = |claim: &Claim<'_>| {
            let certificate = self.exclusions.certificate_of(claim);
            !claim.is_placeholder && certificate.is_none_or(|(_, files)| files.is_ok())
        };
        if is_usable(chosen) {
            return chosen;
        }
        let can_replace = |claim: &&Claim<'_>| {
            claim.content.service == chosen.content.service
                && claim.content.redirect == chosen.content.redirect
                && claim.protects_like(chosen)
                && is_usable(claim)
        };
        claims.iter().find(can_replace).unwrap_or(chosen)
    }
}

/// The decision about one path.
struct Contest<'c, 'a> {
    /// The claims that may get it. The oldest route that has not been replaced is first.
    candidates: Vec<&'c Claim<'a>>,
    /// The age of the newest route that has been in use.
    replaced_before: Moment,
}

impl<'c, 'a> Contest<'c, 'a> {
    /// `None` if no host may add this path.
    fn new(claims: &'c [Claim<'a>], guard: Option<&Guard>) -> Option<Self> {
        let of_owners = claims
            .iter()
            .filter(|claim| claim.standing != Standing::Stranger);
        let mut candidates = Vec::from_iter(of_owners);
        if candidates.is_empty() {
            return None;
        }
        // The include that is in force comes first, then the oldest one, and only then none.
        let in_force = guard.map(|guard| guard.name.as_str());
        let guarded = candidates
            .iter()
            .filter(|claim| claim.content.include.is_some());
        let strictest =
            guarded.min_by_key(|claim| (claim.content.include != in_force, claim.route_since()));
        let include = strictest.and_then(|claim| claim.content.include);
        candidates.retain(|claim| claim.content.include == include);
        if candidates
            .iter()
            .any(|claim| claim.standing == Standing::HasServed)
        {
            candidates.retain(|claim| claim.standing == Standing::HasServed);
        }
        let records = candidates.iter().filter_map(|claim| claim.site_record());
        let newest = records.map(|record| record.route_since).max();
        let replaced_before = newest.unwrap_or_default();
        candidates.sort_by_cached_key(|claim| {
            let since = claim.route_since();
            (since < replaced_before, since)
        });
        Some(Contest {
            candidates,
            replaced_before,
        })
    }

    fn is_replaced(&self, claim: &Claim<'_>) -> bool {
        claim.route_since() < self.replaced_before
    }

    fn choose(&self, chooser: &RouteChooser<'_>) -> &'c Claim<'a> {
        let oldest = self.candidates[0];
        let rank = |claim: &&Claim<'a>| {
            let fitness = chooser.fitness(claim);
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
        fitness: Fitness,
        findings: &mut Findings,
    ) {
        // A record is lasting, so a route must work before it replaces another one.
        let is_established = chosen.has_same_route(self.candidates[0]) || fitness == Fitness::Works;
        let first_of_route = self
            .candidates
            .iter()
            .find(|claim| claim.has_same_route(chosen) && !self.is_replaced(claim));
        let Some(first_of_route) = first_of_route else {
            return;
        };
        if !is_established || !chosen.site_since.is_known() {
            return;
        }
        let record = UseRecord {
            name_since: chosen.site_since,
            route_since: first_of_route.route_since(),
            is_current: true,
        };
        let is_disputed = claims.iter().any(|claim| !claim.has_same_route(chosen));
        for claim in claims.iter().filter(|claim| claim.has_same_route(chosen)) {
            // Each record makes its host publish, so it is renewed only if it decides something.
            let is_needed = claim
                .site_record()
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
            let is_replaced = contest.is_replaced(claim) && claim.standing == Standing::HasServed;
            let reason = conflict.reason(claim, is_replaced, exclusions);
            findings.leave_out(claim, reason);
        }
    }
    settled
}
