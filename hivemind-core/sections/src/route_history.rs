//! Since when a host has published its routes. Proxies decide from this which route was first,
//! without a memory of their own.
//!
//! The node adds the field `history` to each section `http` that it publishes, and takes the
//! earlier entries from its stored config. So they last as long as its data directory. Version
//! 0.1.2 ignores the field, and its routes count as old as their host.
//!
//! Dates are not enough once the first host of a name has left, or has missed a change. So a proxy
//! also tells each host which of its routes are in use, and the host keeps that as a [`UseRecord`].
//! In the same way, it keeps a [`Guard`] for a protection that only other hosts publish.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::limits::MAX_ROUTES;
use crate::route_content::{RouteContent, number_of};
use crate::route_guard::Guard;
use crate::{HttpRoute, HttpRoutes};

/// The field of the section that has the history.
const FIELD: &str = "history";

/// A moment in the life of the cluster. The event log orders moments, and the time only those
/// between two events. The default is earliest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Moment {
    /// The index of the last event.
    pub index: u64,
    /// The time of most members, in milliseconds since 1970.
    pub time: u64,
}

impl Moment {
    /// A part that the node does not know yet. It is later than all known ones, and is exact in
    /// each reader of JSON.
    pub const UNKNOWN: u64 = (1 << 53) - 1;

    /// Whether no part is [unknown](Self::UNKNOWN).
    pub fn is_known(self) -> bool {
        self.index != Self::UNKNOWN && self.time != Self::UNKNOWN
    }

    /// This moment, with its unknown parts from `now`.
    #[must_use]
    pub fn completed(self, now: Moment) -> Moment {
        let known = |own, current| if own == Self::UNKNOWN { current } else { own };
        Moment {
            index: known(self.index, now.index),
            time: known(self.time, now.time),
        }
    }
}

/// The history of each server name that a host publishes now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RouteHistory(BTreeMap<String, NameHistory>);

/// What a host has published at one server name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameHistory {
    /// Since when the host has had any route here.
    pub since: Moment,
    /// The same for each path with a route, without escapes.
    pub paths: BTreeMap<String, Moment>,
    /// The routes that it has changed or removed, the earliest first. Other hosts may still serve
    /// them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former: Vec<FormerRoute>,
    /// When the route of a path last changed, if it has. Version 0.1.4 has only `former`, which
    /// lacks changes of headers.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub changed: BTreeMap<String, Moment>,
    /// The paths that the host has served. `None` if it cannot record that: it has version 0.1.4, or
    /// too many routes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub used: Option<BTreeMap<String, UseRecord>>,
    /// What proxies have said about the includes and the certificate that other hosts publish here.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub guards: Vec<Guard>,
}

/// Says that a proxy has used the route of a host at one path.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UseRecord {
    /// When the first host published the server name. This date outlives that host.
    pub name_since: Moment,
    /// When the first host published that route. It has replaced all older routes.
    pub route_since: Moment,
    /// Whether the host still publishes that route, and has not changed it.
    pub is_current: bool,
}

/// A record that a proxy asks a host to keep.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RouteUse {
    /// Identifies the route: see [`NameHistory::version`].
    pub version: u64,
    /// The record for its path.
    pub record: UseRecord,
}

/// All records that a proxy asks one host to keep.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HostRecords {
    /// About its own routes.
    pub uses: Vec<RouteUse>,
    /// About those of other hosts.
    pub guards: Vec<Guard>,
}

/// A route that a host no longer publishes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerRoute {
    /// Its path, without escapes.
    pub path: String,
    service: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    certificate: Option<String>,
    /// See [`RouteContent::digest`]. Version 0.1.4 has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    digest: Option<String>,
    /// When it ended.
    pub until: Moment,
}

impl FormerRoute {
    /// Whether a route has the same path, service and certificate.
    pub fn is_like(&self, route: &HttpRoute) -> bool {
        self.service == route.service
            && self.certificate == route.certificate
            && self.path == path_of(route)
    }

    /// Whether a route is this one, as far as the history can tell.
    pub fn is(&self, content: &RouteContent<'_>) -> bool {
        self.is_like(content.route)
            && self
                .digest
                .as_ref()
                .is_none_or(|digest| *digest == content.digest())
    }
}

fn path_of(route: &HttpRoute) -> String {
    route
        .decoded_path()
        .map_or_else(|| route.path.clone(), Into::into)
}

fn by_name(routes: &HttpRoutes) -> BTreeMap<&str, Vec<RouteContent<'_>>> {
    let mut contents: BTreeMap<&str, Vec<RouteContent<'_>>> = BTreeMap::new();
    for content in routes.contents() {
        for name in &content.route.names {
            contents.entry(name).or_default().push(content);
        }
    }
    contents
}

impl NameHistory {
    /// Since when the route of a path has been as it is now.
    pub fn unchanged_since(&self, path: &str) -> Moment {
        let former = self.former.iter().filter(|former| former.path == path);
        let dates = former.map(|former| &former.until);
        let dates = dates.chain(self.paths.get(path));
        let last = dates.chain(self.changed.get(path)).max();
        last.copied().unwrap_or_default()
    }

    /// A number that identifies the route of a path until it changes. `name` is the server name.
    pub fn version(&self, name: &str, path: &str) -> u64 {
        let Moment { index, time } = self.unchanged_since(path);
        let index = index.to_be_bytes();
        let time = time.to_be_bytes();
        number_of(&[&index, &time, name.as_bytes(), path.as_bytes()])
    }

    /// Follows a change of the routes at this name.
    fn update(&mut self, before: &[RouteContent<'_>], after: &[RouteContent<'_>], now: Moment) {
        if before.is_empty() {
            self.since = now;
        }
        let before: BTreeMap<String, &RouteContent<'_>> = before
            .iter()
            .map(|content| (path_of(content.route), content))
            .collect();
        let mut known = std::mem::take(&mut self.paths);
        for (path, content) in &before {
            // A route of 0.1.2 has no entry.
            known.entry(path.clone()).or_default();
            self.former.push(FormerRoute {
                path: path.clone(),
                service: content.route.service.clone(),
                certificate: content.route.certificate.clone(),
                digest: Some(content.digest()),
                until: now,
            });
        }
        let used = self.used.get_or_insert_default();
        for content in after {
            let path = path_of(content.route);
            if before.get(&path).is_some_and(|last| !last.is_like(content)) {
                self.changed.insert(path.clone(), now);
                if let Some(record) = used.get_mut(&path) {
                    record.is_current = false;
                }
            }
            self.former.retain(|former| !former.is_like(content.route));
            if content.include.is_some() {
                // A proxy with version 0.1.4 cannot serve this route, and would prefer a former one
                // that another host still publishes, without the include.
                self.former.retain(|former| former.path != path);
            }
            let since = known.get(&path).copied().unwrap_or(now);
            self.paths.insert(path, since);
        }
        self.changed.retain(|path, _| self.paths.contains_key(path));
        used.retain(|path, _| self.paths.contains_key(path));
        let moments = [&mut self.since]
            .into_iter()
            .chain(self.paths.values_mut())
            .chain(self.changed.values_mut())
            .chain(self.former.iter_mut().map(|former| &mut former.until))
            .chain(used.values_mut().map(|record| &mut record.route_since));
        for moment in moments {
            *moment = moment.completed(now);
        }
    }

    /// Keeps the records that are about a present route. `uses` has them by version.
    fn record(&mut self, name: &str, uses: &BTreeMap<u64, UseRecord>) {
        for path in self.paths.keys() {
            if let Some(record) = uses.get(&self.version(name, path)) {
                let used = self.used.get_or_insert_default();
                used.insert(path.clone(), *record);
            }
        }
    }

    /// Keeps a guard, unless it has a newer one. At the limit, it forgets released ones first.
    fn keep_guard(&mut self, guard: &Guard) {
        let key = guard.key();
        match self.guards.iter_mut().find(|known| known.key() == key) {
            Some(known) if guard.is_newer_than(known) => *known = guard.clone(),
            Some(_) => {}
            None => self.guards.push(guard.clone()),
        }
        if self.guards.len() > MAX_ROUTES {
            let released = self.guards.iter().position(|known| known.is_released);
            self.guards.remove(released.unwrap_or(MAX_ROUTES));
        }
    }
}

impl RouteHistory {
    /// The history in a section `http`. Empty if it has none.
    pub fn of(section: &[u8]) -> Self {
        #[derive(Deserialize)]
        struct WithHistory {
            history: RouteHistory,
        }
        serde_json::from_slice(section)
            .map(|WithHistory { history }| history)
            .unwrap_or_default()
    }

    /// The history of one server name.
    pub fn name(&self, name: &str) -> Option<&NameHistory> {
        self.0.get(name)
    }

    /// The guards that the host keeps, at all server names.
    pub fn guards(&self) -> impl Iterator<Item = &Guard> {
        self.0.values().flat_map(|entry| &entry.guards)
    }

    /// Adds the history to the section `next`, which replaces `last`. `None` if it has no routes,
    /// or would exceed `limit` bytes.
    pub fn add_to(next: &[u8], last: &[u8], now: Moment, limit: usize) -> Option<Vec<u8>> {
        Self::of(last).continued(next, last, now, limit)
    }

    /// Adds records to the history of a section. `None` as for [`add_to`](Self::add_to).
    pub fn record(
        section: &[u8],
        records: &HostRecords,
        now: Moment,
        limit: usize,
    ) -> Option<Vec<u8>> {
        let uses = records
            .uses
            .iter()
            .map(|one| (one.version, one.record))
            .collect();
        let mut history = Self::of(section);
        for (name, entry) in &mut history.0 {
            entry.record(name, &uses);
        }
        for guard in &records.guards {
            if let Some(entry) = history.0.get_mut(&guard.server_name) {
                entry.keep_guard(guard);
            }
        }
        history.continued(section, section, now, limit)
    }

    /// The section `next`, with this history of the section `last` brought up to date.
    fn continued(mut self, next: &[u8], last: &[u8], now: Moment, limit: usize) -> Option<Vec<u8>> {
        let next_routes: HttpRoutes = serde_json::from_slice(next).ok()?;
        if next_routes.section.routes.is_empty() {
            return None;
        }
        let last_routes: HttpRoutes = serde_json::from_slice(last).unwrap_or_default();
        let before = by_name(&last_routes);
        let mut history = Self::default();
        for (name, after) in by_name(&next_routes) {
            let mut entry = self.0.remove(name).unwrap_or_default();
            entry.update(before.get(name).map_or(&[], Vec::as_slice), &after, now);
            history.0.insert(name.to_owned(), entry);
        }
        let mut fields: Map<String, Value> = serde_json::from_slice(next).ok()?;
        // The ages matter most, and the former routes least.
        for (kept, keeps_records) in [(MAX_ROUTES, true), (0, true), (0, false)] {
            history.limit_former_routes(kept);
            if !keeps_records {
                for entry in history.0.values_mut() {
                    entry.used = None;
                    entry.guards.clear();
                }
            }
            fields.insert(FIELD.to_owned(), serde_json::to_value(&history).ok()?);
            let section = serde_json::to_vec(&fields).ok()?;
            if section.len() <= limit {
                return Some(section);
            }
        }
        None
    }

    /// Forgets the earliest former routes.
    fn limit_former_routes(&mut self, max: usize) {
        let count: usize = self.0.values().map(|name| name.former.len()).sum();
        for _ in max..count {
            let lists = self
                .0
                .values_mut()
                .map(|name| &mut name.former)
                .filter(|former| !former.is_empty());
            lists
                .min_by_key(|former| former[0].until)
                .expect("a former route is left")
                .remove(0);
        }
    }
}
