//! Remembers which paths have had an include, so that only an edit opens them.
//!
//! A route that disappears looks the same whether its host has removed it or is gone. So a [`Guard`]
//! names one config that had the route:
//!
//! | no owner of the name publishes the include, and that host | the path |
//! |---|---|
//! | has a later config without it | opens |
//! | is gone, or its config is invalid, or is older | gets the status 503 until an operator releases it |
//!
//! A certificate has a guard too while other hosts of its server name rely on it. Without a publisher,
//! it stays in use.
//!
//! A proxy never forgets a guard because other proxies or hosts lack it. Only a newer record replaces
//! it, so the order in which records arrive does not matter.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use hivemind_sections::{ConfigVersion, Guard, GuardState, MissingRecords, Moment, PublisherRules};
use hivemind_types::ids::NodeName;
use serde::{Deserialize, Serialize};

use crate::claim::{Claim, Standing};
use crate::config::lost_guards::{problem, provides};
use crate::config::ownership::RouteChooser;
use crate::config::sites::Sites;
use crate::data::{NearRoutes, ProxyData};
use crate::role::{KnownHost, ProxyState};
use crate::route_faults::{Findings, RouteFaults};
use crate::settings::Exclusions;

/// How many hosts of a server name get a copy of a guard. Each copy makes its host publish.
const COPIES: usize = 5;
/// How many publishers a [`GuardState`] lists.
const LISTED_PUBLISHERS: usize = 16;
/// How many server names without routes keep their guards. The oldest ones are forgotten first.
const MAX_UNUSED_NAMES: usize = 10_000;

/// The newest guards that one proxy knows, by server name. That includes released ones.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Guards(BTreeMap<String, Vec<Guard>>);

/// What follows from the guards and the current routes.
#[derive(Clone, Debug, Default)]
pub(crate) struct GuardReport {
    /// The guards that the configuration must enforce, by server name.
    pub(crate) in_force: BTreeMap<String, Vec<Guard>>,
    pub(crate) states: Vec<GuardState>,
    /// The records that hosts lack.
    missing: BTreeMap<NodeName, Vec<Guard>>,
}

impl GuardReport {
    /// All records that hosts lack after an installation with these faults.
    pub(crate) fn missing_records(&self, faults: &RouteFaults) -> MissingRecords {
        let mut missing = MissingRecords::new();
        for (host, uses) in &faults.missing_records {
            missing
                .entry(host.clone())
                .or_default()
                .uses
                .clone_from(uses);
        }
        for (host, guards) in &self.missing {
            missing
                .entry(host.clone())
                .or_default()
                .guards
                .clone_from(guards);
        }
        missing
    }
}

impl Guards {
    /// Ends the guard with this [key](Guard::key). If a host still publishes it, it returns at once.
    pub fn release(&mut self, key: &str) {
        for guard in self.0.values_mut().flatten() {
            guard.is_released |= guard.key() == key;
        }
    }

    /// Brings the guards up to date. `data` and `near` are those of `state`.
    pub(crate) fn follow(
        &mut self,
        state: &ProxyState,
        data: &ProxyData,
        near: &NearRoutes,
        publishers: &PublisherRules,
    ) -> GuardReport {
        let mut report = GuardReport::default();
        let names = names_to_guard(data, near);
        if names.is_empty() && self.0.is_empty() {
            return report;
        }
        // The installer reports the faults of routes.
        let mut ignored = Findings::default();
        let is_wanted =
            |name: &str| names.contains(name) || self.0.contains_key(name) || name.starts_with('*');
        let sites = Sites::new(data, near, publishers, is_wanted, &mut ignored);
        let exclusions = Exclusions::default();
        let mut chooser = RouteChooser::new(data, near, &exclusions);
        let hosts = Hosts::new(state, data, near);
        for name in sites.0.keys() {
            self.0.entry((*name).to_owned()).or_default();
        }
        for (name, guards) in &mut self.0 {
            let claims = sites.0.get(name.as_str()).map_or(&[][..], Vec::as_slice);
            let mut site = GuardedSite {
                claims,
                guards,
                hosts: &hosts,
            };
            site.learn_from_hosts();
            site.follow_removals();
            let mut winners = Vec::new();
            if !claims.is_empty() {
                winners = chooser.winners(claims, &site.active(), &mut ignored);
                site.follow_winners(&winners);
            }
            site.report(&winners, &sites, &mut report);
        }
        self.0.retain(|_, guards| !guards.is_empty());
        self.forget_oldest(&sites);
        report
    }

    fn forget_oldest(&mut self, sites: &Sites<'_>) {
        let unused = self
            .0
            .iter()
            .filter(|(name, _)| !sites.0.contains_key(name.as_str()));
        let newest = |guards: &[Guard]| {
            guards
                .iter()
                .map(|guard| (!guard.is_released, guard.version))
                .max()
        };
        let mut unused =
            Vec::from_iter(unused.map(|(name, guards)| (newest(guards), name.clone())));
        unused.sort_unstable();
        for (_, name) in &unused[..unused.len().saturating_sub(MAX_UNUSED_NAMES)] {
            self.0.remove(name);
        }
    }
}

/// The server names with an include, with records, or with routes both with and without a certificate.
fn names_to_guard<'a>(data: &'a ProxyData, near: &'a NearRoutes) -> HashSet<&'a str> {
    let recorded = near.histories.values().flat_map(|history| history.guards());
    let mut names: HashSet<&str> = recorded.map(|guard| guard.server_name.as_str()).collect();
    let mut has_certificate = HashMap::new();
    for content in data.hosts.iter().flat_map(|host| near.contents_of(host)) {
        let is_secure = content.route.certificate.is_some();
        for name in &content.route.names {
            let is_mixed = *has_certificate.entry(name).or_insert(is_secure) != is_secure;
            if is_mixed || content.include.is_some() {
                names.insert(name);
            }
        }
    }
    names
}

/// What the proxy knows of all hosts, even of those without routes.
struct Hosts<'a> {
    known: HashMap<&'a NodeName, &'a KnownHost>,
    data: &'a ProxyData,
    near: &'a NearRoutes,
}

impl<'a> Hosts<'a> {
    fn new(state: &'a ProxyState, data: &'a ProxyData, near: &'a NearRoutes) -> Self {
        let known = state
            .known_hosts()
            .map(|host| (&host.config.host, host))
            .collect();
        Hosts { known, data, near }
    }

    fn config_of(&self, claim: &Claim<'_>) -> Option<&'a ConfigVersion> {
        Some(&self.known.get(&claim.host.host)?.config)
    }

    /// Whether the host that a guard names has removed it in a later config.
    fn has_removed(&self, guard: &Guard) -> bool {
        let seen = &guard.seen_in;
        let current = self.known.get(&seen.host).map(|host| &host.config);
        if !current.is_some_and(|current| current.joined == seen.joined && current > seen) {
            return false;
        }
        // This includes the routes that `publishers` forbids, because that setting names no include.
        let routes = self.data.hosts.iter().filter(|host| host.host == seen.host);
        let mut routes = routes.flat_map(|host| self.near.contents_of(host));
        !routes.any(|content| {
            let has_it = match guard.decoded_path() {
                Some(path) => {
                    content.route.decoded_path() == Some(path)
                        && content.include == Some(&guard.name)
                }
                None => content.route.certificate.is_some(),
            };
            has_it && content.route.names.contains(&guard.server_name)
        })
    }
}

/// The routes and the guards of one server name.
struct GuardedSite<'s, 'a> {
    claims: &'s [Claim<'a>],
    guards: &'s mut Vec<Guard>,
    hosts: &'s Hosts<'a>,
}

impl<'s, 'a> GuardedSite<'s, 'a> {
    fn of_owners(&self) -> impl Iterator<Item = &'s Claim<'a>> + use<'s, 'a> {
        self.claims
            .iter()
            .filter(|claim| claim.standing != Standing::Stranger)
    }

    /// One claim of each owner, the oldest members first.
    fn owners(&self) -> impl Iterator<Item = &'s Claim<'a>> + use<'s, 'a> {
        let by_age = self
            .of_owners()
            .map(|claim| ((claim.host.joined, &claim.host.host), claim));
        BTreeMap::from_iter(by_age).into_values()
    }

    fn publishers(&self, guard: &Guard) -> Vec<&'s Claim<'a>> {
        self.of_owners()
            .filter(|claim| provides(claim, guard))
            .collect()
    }

    fn active(&self) -> Vec<Guard> {
        self.guards
            .iter()
            .filter(|guard| !guard.is_released)
            .cloned()
            .collect()
    }

    fn position_of(&self, guard: &Guard) -> Option<usize> {
        let path = guard.decoded_path();
        self.guards
            .iter()
            .position(|known| known.decoded_path() == path)
    }

    fn keep(&mut self, guard: Guard) {
        match self.position_of(&guard) {
            Some(position) if guard.is_newer_than(&self.guards[position]) => {
                self.guards[position] = guard
            }
            Some(_) => {}
            None => self.guards.push(guard),
        }
    }

    fn learn_from_hosts(&mut self) {
        for owner in self.owners() {
            for guard in owner.history.iter().flat_map(|history| &history.guards) {
                if guard.server_name == owner.name && guard.is_valid() {
                    self.keep(guard.clone());
                }
            }
        }
    }

    fn follow_removals(&mut self) {
        for mut guard in self.active() {
            if self.publishers(&guard).is_empty() && self.hosts.has_removed(&guard) {
                guard.is_released = true;
                self.keep(guard);
            }
        }
    }

    fn follow_winners(&mut self, winners: &[Claim<'a>]) {
        for winner in winners {
            if let Some(include) = winner.content.include {
                self.follow_route(winner, Some(&winner.content.route.path), include);
            }
        }
        let secure = winners.iter().filter(|winner| winner.certificate.is_some());
        let Some(winner) = secure.min_by_key(|winner| winner.published()) else {
            // A route that is left out still keeps the certificate in force.
            for guard in self.active().iter().filter(|guard| guard.path.is_none()) {
                if let Some(publisher) = self.publishers(guard).first() {
                    self.follow_route(publisher, None, &guard.name);
                }
            }
            return;
        };
        let certificate = winner.certificate.expect("the route has one");
        let secure = self.of_owners().filter(|claim| claim.certificate.is_some());
        let secure: HashSet<&NodeName> = secure.map(|claim| &claim.host.host).collect();
        if self
            .of_owners()
            .any(|claim| !secure.contains(&claim.host.host))
        {
            self.follow_route(winner, None, certificate);
        } else if let Some(guard) = self.guards.iter_mut().find(|guard| guard.path.is_none()) {
            guard.is_released = true;
        }
    }

    /// Makes the guard of a winning route name a host whose edit would end it.
    fn follow_route(&mut self, winner: &Claim<'a>, path: Option<&String>, name: &str) {
        // The config of a host with invalid routes is not known.
        let Some(config) = self
            .of_owners()
            .find_map(|claim| self.hosts.config_of(claim))
        else {
            return;
        };
        // The date keeps versions rising even if all earlier records are lost.
        let changed = winner.unchanged_since().time;
        let mut guard = Guard {
            server_name: winner.name.to_owned(),
            path: path.cloned(),
            name: name.to_owned(),
            service: winner.content.service.map(str::to_owned),
            seen_in: config.clone(),
            version: if changed == Moment::UNKNOWN {
                0
            } else {
                changed
            },
            is_released: false,
        };
        let known = self
            .position_of(&guard)
            .map(|position| &self.guards[position]);
        let active = known.filter(|known| !known.is_released);
        if active.is_some_and(|active| !provides(winner, active)) {
            // Another include does not stand in for a lost one.
            return;
        }
        let is_named = |config: &ConfigVersion| {
            active.is_some_and(|active| {
                (&active.seen_in.host, active.seen_in.joined) == (&config.host, config.joined)
            })
        };
        let publishers = self.publishers(&guard).into_iter();
        let publishers =
            publishers.filter_map(|claim| Some((claim.is_down, self.hosts.config_of(claim)?)));
        let Some((is_down, config)) =
            publishers.min_by_key(|(is_down, config)| (*is_down, !is_named(config)))
        else {
            return;
        };
        if let Some(active) = active {
            let is_current = is_named(config)
                && (&active.name, &active.service) == (&guard.name, &guard.service);
            // If the hosts that are up have removed it, it ends with those that are down.
            if is_current || (is_down && self.hosts.has_removed(active)) {
                return;
            }
        }
        guard.seen_in = config.clone();
        guard.version = guard
            .version
            .max(known.map_or(0, |known| known.version.saturating_add(1)));
        self.keep(guard);
    }

    fn report(&self, winners: &[Claim<'a>], sites: &Sites<'a>, report: &mut GuardReport) {
        let owners = Vec::from_iter(self.owners());
        for guard in self.guards.iter() {
            let publishers = self.publishers(guard);
            let publishers: BTreeSet<&NodeName> =
                publishers.iter().map(|claim| &claim.host.host).collect();
            self.find_missing_copies(guard, &owners, &publishers, report);
            let has_wildcard = sites.wildcard_behind(guard).is_some();
            if guard.is_released || (self.claims.is_empty() && !has_wildcard) {
                continue;
            }
            let name = guard.server_name.clone();
            report.in_force.entry(name).or_default().push(guard.clone());
            let is_lost = !winners.iter().any(|winner| provides(winner, guard));
            let has_others = self
                .claims
                .iter()
                .any(|claim| !publishers.contains(&claim.host.host));
            // After an edit, the guard ends with its last publishers, and nothing is closed.
            let is_ending =
                !publishers.contains(&guard.seen_in.host) && self.hosts.has_removed(guard);
            let listed = if is_ending { 0 } else { LISTED_PUBLISHERS };
            report.states.push(GuardState {
                server_name: guard.server_name.clone(),
                path: guard.decoded_path().map(Into::into),
                name: guard.name.clone(),
                publishers: publishers.into_iter().take(listed).cloned().collect(),
                has_other_hosts: has_others || has_wildcard,
                problem: is_lost.then(|| problem(guard)),
            });
        }
    }

    /// Some owners that do not publish a guard get a copy, and each older copy is replaced.
    fn find_missing_copies(
        &self,
        guard: &Guard,
        owners: &[&Claim<'a>],
        publishers: &BTreeSet<&NodeName>,
        report: &mut GuardReport,
    ) {
        let mut wanted = if guard.is_released { 0 } else { COPIES };
        for owner in owners {
            let host = &owner.host.host;
            let keeps_guards = self
                .hosts
                .known
                .get(host)
                .is_some_and(|known| known.keeps_guards);
            if !keeps_guards || owner.is_down || !owner.always_gets_records() {
                continue;
            }
            let is_chosen = wanted > 0 && !publishers.contains(host);
            wanted -= usize::from(is_chosen);
            let mut copies = owner.history.iter().flat_map(|history| &history.guards);
            let copy = copies.find(|copy| copy.decoded_path() == guard.decoded_path());
            if copy.map_or(is_chosen, |copy| guard.is_newer_than(copy)) {
                report
                    .missing
                    .entry(host.clone())
                    .or_default()
                    .push(guard.clone());
            }
        }
    }
}
