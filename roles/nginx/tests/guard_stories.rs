//! Random stories with several proxies, which stop, lose their disks and lack files, while hosts change
//! includes and certificates, die and leave.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_nginx::Guards;
use hivemind_types::rng::Rng;
use serde_json::{Value, json};

use crate::cluster::{Cluster, Proxy, member};

const PATHS: [&str; 3] = ["/", "/admin/", "/admin/api/"];
const LAST_HOST: u64 = 7;
const STEPS: usize = 40;

#[derive(Clone, Copy, PartialEq)]
struct Route {
    service: &'static str,
    certificate: Option<&'static str>,
    include: Option<&'static str>,
}

#[derive(Default)]
struct Host {
    routes: BTreeMap<&'static str, Route>,
    is_down: bool,
}

/// An include that the first proxy has had in force at a path.
struct Guard {
    include: String,
    /// Whether an edit or a command has removed it, and no host that is up has kept it.
    is_removed: bool,
}

#[derive(Debug, PartialEq)]
enum Violation {
    GuardIsLost,
    HttpsIsLost,
    /// A path is closed, although all its publishers have removed the include.
    EditDoesNotOpen,
    FileOfOneProxyDecides,
}

/// A defect that the checker must notice.
#[derive(Clone, Copy, PartialEq)]
enum Defect {
    /// The proxies forget their guards, and hosts keep no records.
    NoMemory,
    /// Hosts keep no records.
    NoCopies,
    /// A host that edits its routes seems to be another machine.
    EditIsDeparture,
    /// One proxy applies a rule of its own.
    LocalChoice,
}

struct Story {
    defect: Option<Defect>,
    cluster: Cluster,
    rng: Rng,
    hosts: BTreeMap<u64, Host>,
    guards: BTreeMap<&'static str, Guard>,
    /// The paths of which a publisher of an include has left.
    abandoned: BTreeSet<&'static str>,
    /// The hosts whose routes were served over HTTPS after the last step.
    secure_hosts: BTreeSet<u64>,
    log: Vec<String>,
}

/// The location that gets a request, and the target of that location.
fn serving<'a>(server: &'a Value, path: &str) -> Option<(&'a Value, &'a Value)> {
    let locations = server["locations"].as_array()?.iter();
    let location = locations
        .rev()
        .find(|location| path.starts_with(location["path"].as_str().unwrap()))?;
    let include = &location["include"];
    Some((location, if include.is_null() { location } else { include }))
}

impl Story {
    fn new(seed: u64, defect: Option<Defect>) -> Self {
        let mut cluster = Cluster::of((1..=LAST_HOST).map(member));
        cluster
            .proxies
            .extend(["staff", "good"].map(|missing_file| Proxy {
                missing_file,
                ..Proxy::default()
            }));
        Story {
            defect,
            cluster,
            rng: Rng::new(seed),
            hosts: (2..=LAST_HOST)
                .map(|host| (host, Host::default()))
                .collect(),
            guards: BTreeMap::new(),
            abandoned: BTreeSet::new(),
            secure_hosts: BTreeSet::new(),
            log: Vec::new(),
        }
    }

    fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.rng.below(items.len() as u64) as usize]
    }

    fn act(&mut self) {
        let number = self.pick(&Vec::from_iter(self.hosts.keys().copied()));
        let path = self.pick(&PATHS);
        let proxy = self.pick(&[1, 2]);
        let is_down = self.hosts[&number].is_down;
        match self.rng.below(16) {
            0 | 1 if self.hosts.len() > 2 => {
                self.log.push(format!("h{number} leaves"));
                let routes = self.hosts.remove(&number).unwrap().routes.into_iter();
                self.abandoned
                    .extend(routes.filter_map(|(path, route)| route.include.and(Some(path))));
                self.cluster.leave(number);
            }
            2 => {
                self.log.push(format!("proxy {proxy} stops or starts"));
                self.cluster.proxies[proxy].is_stopped ^= true;
            }
            3 => {
                self.log.push(format!("proxy {proxy} loses its disk"));
                self.cluster.proxies[proxy].guards = Guards::default();
            }
            4 => self.release(path),
            action if is_down || action == 5 => {
                self.log.push(format!("h{number} down: {}", !is_down));
                self.hosts.get_mut(&number).unwrap().is_down = !is_down;
                self.cluster.set_reachable(number, is_down);
            }
            6 | 7 => self.edit(number, path, None),
            action => {
                let random = Route {
                    service: self.pick(&["blue", "blue", "green"]),
                    certificate: self.pick(&[None, None, Some("good"), Some("other")]),
                    include: self.pick(&[None, None, Some("staff"), Some("vpn")]),
                };
                // Most hosts of a site get the same file.
                let common = self
                    .hosts
                    .values()
                    .find_map(|host| host.routes.get(path).copied());
                self.edit(
                    number,
                    path,
                    Some(common.filter(|_| action < 13).unwrap_or(random)),
                );
            }
        }
    }

    /// Like the command, this reaches only the running proxies, and only if the path is closed.
    fn release(&mut self, path: &'static str) {
        let command = format!("release a.org{path}`");
        if !self
            .cluster
            .served()
            .1
            .iter()
            .any(|problem| problem.contains(&command))
        {
            return;
        }
        self.log.push(format!("{path} is released"));
        self.guards.remove(path);
        for proxy in self
            .cluster
            .proxies
            .iter_mut()
            .filter(|proxy| !proxy.is_stopped)
        {
            proxy.guards.release(&format!("a.org{path}"));
        }
    }

    fn edit(&mut self, number: u64, path: &'static str, route: Option<Route>) {
        let routes = &mut self.hosts.get_mut(&number).unwrap().routes;
        let former = routes.remove(path);
        routes.extend(route.map(|route| (path, route)));
        let include_of = |route: Option<Route>| route.and_then(|route| route.include);
        if let Some(guard) = self.guards.get_mut(path)
            && include_of(former) == Some(&guard.include)
        {
            guard.is_removed |= include_of(route) != include_of(former);
        }
        self.secure_hosts.clear();
        let line = |(path, route): (&&str, &Route)| {
            let certificate = route
                .certificate
                .map(|name| format!(" {name}"))
                .unwrap_or_default();
            let include = route
                .include
                .map(|name| format!(" +{name}"))
                .unwrap_or_default();
            format!("a.org {path} {}{certificate}{include}", route.service)
        };
        let lines: Vec<String> = routes.iter().map(line).collect();
        self.log.push(format!("h{number} publishes {lines:?}"));
        if self.defect == Some(Defect::EditIsDeparture) {
            self.cluster
                .view
                .configs
                .remove(&hivemind_types::testing::fixture::id(number));
        }
        self.cluster
            .publish(number, &Vec::from_iter(lines.iter().map(String::as_str)));
    }

    fn server_of(&self, proxy: &Proxy) -> Value {
        let (config, ..) = proxy
            .clone()
            .follow(&self.cluster.state, &self.cluster.settings);
        json!(config)["servers"]
            .get_mut(0)
            .map(Value::take)
            .unwrap_or_default()
    }

    /// The hosts that are up, and publish the route of a path as a server has it.
    fn users(&self, server: &Value, path: &str) -> Vec<u64> {
        let Some((location, _)) =
            serving(server, path).filter(|(location, _)| location["path"] == path)
        else {
            return Vec::new();
        };
        let winner: u64 = location["host"].as_str().unwrap()[1..].parse().unwrap();
        let Some(route) = self.hosts[&winner].routes.get(path) else {
            return Vec::new();
        };
        let is_user = |host: &Host| !host.is_down && host.routes.get(path) == Some(route);
        self.hosts
            .iter()
            .filter(|(_, host)| is_user(host))
            .map(|(number, _)| *number)
            .collect()
    }

    /// Updates the guards from what the first proxy serves.
    fn remember(&mut self, server: &Value) {
        for path in PATHS {
            let users = self.users(server, path);
            let at_path = serving(server, path).filter(|(location, _)| location["path"] == path);
            let in_force = at_path.and_then(|(location, target)| {
                let winner: u64 = location["host"].as_str()?[1..].parse().ok()?;
                let named = self.hosts[&winner].routes.get(path)?.include?;
                (target["name"] == named).then_some(named)
            });
            match (self.guards.get_mut(path), in_force) {
                (Some(guard), Some(include)) if guard.include == include => {
                    guard.is_removed &= users.is_empty()
                }
                (
                    Some(Guard {
                        is_removed: false, ..
                    }),
                    _,
                ) => {}
                (_, None) => drop(self.guards.remove(path)),
                (_, Some(include)) => {
                    let guard = Guard {
                        include: include.to_owned(),
                        is_removed: false,
                    };
                    self.guards.insert(path, guard);
                }
            }
        }
    }

    fn check_guards(&self, server: &Value) -> Result<(), Violation> {
        for path in PATHS {
            let guard = self
                .guards
                .iter()
                .rfind(|(guarded, _)| path.starts_with(**guarded));
            if let (Some((_, guard)), Some((_, target))) = (guard, serving(server, path))
                && !guard.is_removed
                && target["target"] != "none"
                && target["name"] != guard.include
            {
                return Err(Violation::GuardIsLost);
            }
        }
        Ok(())
    }

    fn check(&mut self) -> Result<(), Violation> {
        let first = self.server_of(&self.cluster.proxies[0]);
        self.remember(&first);
        self.check_guards(&first)?;
        let users: BTreeSet<u64> = PATHS
            .iter()
            .flat_map(|path| self.users(&first, path))
            .collect();
        // A proxy that has lost its disk learns from the hosts of the site, so one of them must be up.
        for proxy in &self.cluster.proxies[1..] {
            if !proxy.is_stopped && !users.is_empty() {
                self.check_guards(&self.server_of(proxy))?;
            }
        }

        let is_secure = !first["certificate"].is_null();
        let mut locations = first["locations"].as_array().into_iter().flatten();
        if locations.any(|location| location["tls"] != is_secure)
            || (!is_secure && !users.is_disjoint(&self.secure_hosts))
        {
            return Err(Violation::HttpsIsLost);
        }
        self.secure_hosts = if is_secure { users } else { BTreeSet::new() };

        let (served, problems) = self.cluster.served();
        self.log.push(format!("    {served:?}"));
        let is_closed = |path: &&str| {
            problems
                .iter()
                .any(|problem| problem.contains(&format!("release a.org{path}`")))
        };
        if PATHS
            .into_iter()
            .filter(is_closed)
            .any(|path| !self.abandoned.contains(path) && !self.is_guard_published(path))
        {
            return Err(Violation::EditDoesNotOpen);
        }
        Ok(())
    }

    fn is_guard_published(&self, path: &str) -> bool {
        let mut routes = self.hosts.values().filter_map(|host| host.routes.get(path));
        routes.any(|route| route.include.is_some())
    }

    /// Whichever file a proxy lacks, it must ask the hosts for the same records.
    fn check_records(&self) -> Result<(), Violation> {
        let records = |missing_file| {
            let mut proxy = self.cluster.proxies[0].clone();
            proxy.missing_file = missing_file;
            let mut settings = self.cluster.settings.clone();
            if self.defect == Some(Defect::LocalChoice) && missing_file == "good" {
                settings.publishers =
                    hivemind_sections::PublisherRules::parse(&["a.org h2"]).unwrap();
            }
            proxy.follow(&self.cluster.state, &settings).2
        };
        let expected = records("");
        if ["good", "staff"]
            .into_iter()
            .any(|file| records(file) != expected)
        {
            return Err(Violation::FileOfOneProxyDecides);
        }
        Ok(())
    }

    /// Plays the story up to its first violation.
    fn play(&mut self) -> Result<(), Violation> {
        for _ in 0..STEPS {
            self.act();
            self.check_records()?;
            match self.defect {
                Some(Defect::NoMemory) => self.cluster.proxies[0].guards = Guards::default(),
                Some(Defect::NoCopies) => {}
                _ => self.cluster.record_uses(),
            }
            self.check()?;
        }
        Ok(())
    }
}

#[test]
fn no_request_reaches_an_instance_without_an_earlier_guard_unless_an_edit_removed_it() {
    let seeds = if std::env::var_os("LONG_TESTS").is_some() {
        2_000
    } else {
        25
    };
    for seed in 0..seeds {
        let mut story = Story::new(seed, None);
        let result = story.play();
        assert_eq!(result, Ok(()), "seed {seed}:\n{}", story.log.join("\n"));
    }
}

#[test]
fn the_checker_of_guards_finds_each_kind_of_violation() {
    for (defect, violation) in [
        (Defect::NoMemory, Violation::GuardIsLost),
        (Defect::NoMemory, Violation::HttpsIsLost),
        (Defect::NoCopies, Violation::GuardIsLost),
        (Defect::EditIsDeparture, Violation::EditDoesNotOpen),
        (Defect::LocalChoice, Violation::FileOfOneProxyDecides),
    ] {
        let shows_it = |seed| Story::new(seed, Some(defect)).play().as_ref() == Err(&violation);
        assert!((0..2_000).any(shows_it), "{violation:?}");
    }
}
