//! Random stories in which hosts publish, change, die, return and leave. The checker remembers all
//! that has happened, and the proxy nothing.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_types::rng::Rng;

use crate::cluster::{Cluster, member};

const PATHS: [&str; 2] = ["/", "/api/"];
const SERVICES: [&str; 4] = ["blue", "green", "red", "typo"];
const PROXY: u64 = 1;
const LAST_HOST: u64 = 7;
const STEPS: usize = 40;

/// What a host publishes at one path.
#[derive(Clone)]
struct Route {
    service: &'static str,
    /// The step at which the host last changed it. A route in use is as old as on its first host.
    changed: usize,
    /// Whether the proxy has used it, while its host was up.
    was_used: bool,
    /// The hosts whose newer route the proxy has used in its place, while its host was down or had
    /// never served the path. Each counts until it gives up the path, or goes back to this route.
    replaced_by: BTreeSet<u64>,
    /// Whether the proxy has used this route or an earlier one of the host at this path.
    has_served_path: bool,
}

#[derive(Clone, Default)]
struct Host {
    routes: BTreeMap<&'static str, Route>,
    is_down: bool,
    /// Whether the proxy has used any of its routes, since it last had none.
    has_served_name: bool,
}

#[derive(Debug, PartialEq)]
enum Violation {
    RouteInUseIsLost,
    AbsentHostBlocks,
    ReturningHostUndoes,
    StrangerTakesPath,
}

/// A defect that the checker must notice.
#[derive(Clone, Copy, PartialEq)]
enum Defect {
    NoRecords,
    /// The proxy takes each host for up.
    NoFailureDetection,
}

struct Story {
    defect: Option<Defect>,
    cluster: Cluster,
    rng: Rng,
    hosts: BTreeMap<u64, Host>,
    /// The service at each path. `typo` stands for the status 503.
    in_use: BTreeMap<&'static str, &'static str>,
    log: Vec<String>,
}

impl Story {
    fn new(seed: u64, defect: Option<Defect>) -> Self {
        Story {
            defect,
            cluster: Cluster::of((PROXY..=LAST_HOST).map(member)),
            rng: Rng::new(seed),
            hosts: (2..=LAST_HOST)
                .map(|host| (host, Host::default()))
                .collect(),
            in_use: BTreeMap::new(),
            log: Vec::new(),
        }
    }

    fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.rng.below(items.len() as u64) as usize]
    }

    fn act(&mut self, step: usize) {
        let number = self.pick(&Vec::from_iter(self.hosts.keys().copied()));
        let action = self.rng.below(12);
        let path = self.pick(&PATHS);
        let random = self.pick(&SERVICES);
        // Most hosts of a site get the same file.
        let common = self.in_use.get(path).copied().unwrap_or(random);
        if action == 0 && self.hosts.len() > 2 {
            self.log.push(format!("h{number} leaves"));
            self.hosts.remove(&number);
            return self.cluster.leave(number);
        }
        let host = self.hosts.get_mut(&number).unwrap();
        if host.is_down || action <= 2 {
            host.is_down = !host.is_down;
            self.log.push(format!("h{number} down: {}", host.is_down));
            let is_reachable = !host.is_down || self.defect == Some(Defect::NoFailureDetection);
            return self.cluster.set_reachable(number, is_reachable);
        }
        let service = if action < 8 { common } else { random };
        let last = host.routes.get(path);
        if action == 3 {
            host.routes.remove(path);
        } else if last.is_none_or(|last| last.service != service) {
            let route = Route {
                service,
                changed: step,
                was_used: false,
                replaced_by: BTreeSet::new(),
                has_served_path: last.is_some_and(|last| last.has_served_path),
            };
            host.routes.insert(path, route);
        }
        let lines: Vec<String> = (host.routes.iter())
            .map(|(path, route)| format!("a.org {path} {}", route.service))
            .collect();
        self.log.push(format!("h{number} publishes {lines:?}"));
        self.cluster
            .publish(number, &Vec::from_iter(lines.iter().map(String::as_str)));
    }

    /// A route is no longer replaced once its successors are gone, or one of them has gone back.
    fn forget_successors(&mut self) {
        let all = self.hosts.clone();
        for host in self.hosts.values_mut() {
            for (path, route) in &mut host.routes {
                let service_on = |number: &u64| Some(all.get(number)?.routes.get(path)?.service);
                route.replaced_by.retain(|one| service_on(one).is_some());
                if (route.replaced_by.iter()).any(|one| service_on(one) == Some(route.service)) {
                    route.replaced_by.clear();
                }
            }
        }
    }

    /// What the proxy serves now. Without instances, a route hides its service.
    fn served(&self) -> BTreeMap<&'static str, &'static str> {
        let (lines, _) = self.cluster.served();
        let service_at = |path: &'static str| {
            let prefix = format!("a.org {path} ");
            let service = lines.iter().find_map(|line| line.strip_prefix(&prefix))?;
            let known = SERVICES.into_iter().find(|known| *known == service);
            Some((path, known.unwrap_or("typo")))
        };
        PATHS.into_iter().filter_map(service_at).collect()
    }

    fn at(&self, path: &str) -> Vec<(&Host, &Route)> {
        let hosts = self.hosts.values();
        hosts
            .filter_map(|host| Some((host, host.routes.get(path)?)))
            .collect()
    }

    fn check(&self, path: &str, all_served: &BTreeMap<&str, &str>) -> Result<(), Violation> {
        let served = all_served.get(path).copied();
        let all = self.at(path);
        // A host runs the services of its routes.
        let works = |(host, route): &(&Host, &Route)| !host.is_down && route.service != "typo";
        let (winners, others): (Vec<_>, Vec<_>) = all
            .iter()
            .partition(|(_, route)| Some(route.service) == served);
        let working_rivals = || {
            let rivals = others.iter().filter(|one| works(one));
            rivals
                .map(|(_, route)| *route)
                .filter(|route| route.has_served_path)
        };

        let newest = winners.iter().map(|(_, route)| route.changed).max();
        if newest.is_some_and(|newest| working_rivals().any(|rival| rival.changed > newest)) {
            if winners
                .iter()
                .all(|(_, route)| !route.replaced_by.is_empty())
            {
                return Err(Violation::ReturningHostUndoes);
            }
            if winners.iter().all(|(host, _)| host.is_down) {
                return Err(Violation::AbsentHostBlocks);
            }
        }
        let was_in_use =
            |route: &Route| route.was_used && Some(&route.service) == self.in_use.get(path);
        let is_lost = others.iter().any(|one @ (_, route)| {
            was_in_use(route) && (served.is_none() || (works(one) && route.replaced_by.is_empty()))
        });
        if is_lost {
            return Err(Violation::RouteInUseIsLost);
        }
        // Only a record keeps the claim of a host that is not the first, so it needs a served path.
        let has_path = |host: &Host| host.routes.values().any(|route| route.has_served_path);
        let has_joined = |host: &Host| {
            let mut routes = host.routes.iter();
            routes.any(|(path, route)| {
                // An owner can also change its route to that of another host.
                let is_of_owner = |(owner, other): &(&Host, &Route)| {
                    owner.has_served_name && other.service == route.service
                };
                let is_adopted = all_served.get(path) == Some(&route.service)
                    && self.at(path).iter().any(is_of_owner);
                is_adopted || self.in_use.get(path) == Some(&route.service)
            })
        };
        let is_of_stranger =
            !(winners.iter()).any(|(host, _)| host.has_served_name || has_joined(host));
        if served.is_some() && is_of_stranger && self.hosts.values().any(has_path) {
            return Err(Violation::StrangerTakesPath);
        }
        Ok(())
    }

    fn remember(&mut self, served: BTreeMap<&'static str, &'static str>) {
        for (path, service) in &served {
            // The hosts that serve it, each with the step of its last change.
            let users: BTreeMap<u64, usize> = (self.hosts.iter())
                .filter_map(|(number, host)| {
                    let route = host.routes.get(path)?;
                    (route.service == *service && !host.is_down).then_some((*number, route.changed))
                })
                .collect();
            let equal = self.at(path).into_iter().map(|(_, route)| route);
            let since = equal
                .filter(|route| route.service == *service && route.was_used)
                .map(|route| route.changed)
                .chain(users.values().copied())
                .min();
            // An owner has published the route again, so it is no longer a replaced one.
            let is_restored = self.at(path).iter().any(|(host, route)| {
                let is_current = route.has_served_path && route.replaced_by.is_empty();
                route.service == *service && !host.is_down && is_current
            });
            for host in self.hosts.values_mut() {
                let Some(route) = host.routes.get_mut(path) else {
                    continue;
                };
                if route.service != *service {
                    let is_older = since.is_some_and(|since| route.changed < since);
                    let has_missed_it = host.is_down && *service != "typo";
                    if is_older && (has_missed_it || !route.has_served_path) {
                        route.replaced_by.extend(users.keys());
                    }
                    route.was_used = false;
                } else if !host.is_down {
                    route.changed = since.unwrap_or(route.changed);
                    if is_restored {
                        route.replaced_by.clear();
                    }
                    route.was_used = true;
                    route.has_served_path = true;
                    host.has_served_name = true;
                }
            }
        }
        for host in self.hosts.values_mut() {
            host.has_served_name &= !host.routes.is_empty();
        }
        self.in_use = served;
    }

    /// Plays the story up to its first violation.
    fn play(&mut self) -> Result<(), Violation> {
        for step in 0..STEPS {
            self.act(step);
            self.forget_successors();
            if self.defect != Some(Defect::NoRecords) {
                self.cluster.record_uses();
            }
            let served = self.served();
            self.log.push(format!("    {served:?}"));
            for path in PATHS {
                self.check(path, &served)?;
            }
            self.remember(served);
        }
        Ok(())
    }
}

#[test]
fn a_route_in_use_stays_and_neither_an_absent_host_nor_a_stranger_decides() {
    let seeds = if std::env::var_os("LONG_TESTS").is_some() {
        2_000
    } else {
        100
    };
    for seed in 0..seeds {
        let mut story = Story::new(seed, None);
        let result = story.play();
        assert_eq!(result, Ok(()), "seed {seed}:\n{}", story.log.join("\n"));
    }
}

#[test]
fn the_checker_finds_each_kind_of_violation() {
    for (defect, violation) in [
        (Defect::NoRecords, Violation::RouteInUseIsLost),
        (Defect::NoRecords, Violation::ReturningHostUndoes),
        (Defect::NoRecords, Violation::StrangerTakesPath),
        (Defect::NoFailureDetection, Violation::AbsentHostBlocks),
    ] {
        let shows_it = |seed| Story::new(seed, Some(defect)).play().as_ref() == Err(&violation);
        assert!((0..2_000).any(shows_it), "{violation:?}");
    }
}
