//! Since when a host has published its routes. Proxies decide from this which route was first,
//! without a memory of their own.
//!
//! The node adds the field `history` to each section `http` that it publishes, and takes the
//! earlier entries from its stored config. So they last as long as its data folder. Version 0.1.2
//! ignores the field, and its routes count as old as their host.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::limits::MAX_ROUTES;
use crate::{HttpRoute, HttpSection};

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
}

/// A route that a host no longer publishes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerRoute {
    /// Its path, without escapes.
    pub path: String,
    service: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    certificate: Option<String>,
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
}

fn path_of(route: &HttpRoute) -> String {
    route
        .decoded_path()
        .map_or_else(|| route.path.clone(), Into::into)
}

fn by_name(section: &HttpSection) -> BTreeMap<&str, Vec<&HttpRoute>> {
    let mut routes: BTreeMap<&str, Vec<&HttpRoute>> = BTreeMap::new();
    for route in &section.routes {
        for name in &route.names {
            routes.entry(name).or_default().push(route);
        }
    }
    routes
}

impl NameHistory {
    /// Follows a change of the routes at this name.
    fn update(&mut self, before: &[&HttpRoute], after: &[&HttpRoute], now: Moment) {
        if before.is_empty() {
            self.since = now;
        }
        let mut known = std::mem::take(&mut self.paths);
        for route in before {
            // A route of 0.1.2 has no entry.
            known.entry(path_of(route)).or_default();
            let former = FormerRoute {
                path: path_of(route),
                service: route.service.clone(),
                certificate: route.certificate.clone(),
                until: now,
            };
            self.former.push(former);
        }
        for route in after {
            let path = path_of(route);
            let since = known.get(&path).copied().unwrap_or(now);
            self.paths.insert(path, since);
            self.former.retain(|former| !former.is_like(route));
        }
        for moment in self
            .paths
            .values_mut()
            .chain(self.former.iter_mut().map(|former| &mut former.until))
            .chain([&mut self.since])
        {
            *moment = moment.completed(now);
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

    /// Adds the history to the section `next`, which replaces `last`. `None` if it has no routes,
    /// or would exceed `limit` bytes.
    pub fn add_to(next: &[u8], last: &[u8], now: Moment, limit: usize) -> Option<Vec<u8>> {
        let next_routes: HttpSection = serde_json::from_slice(next).ok()?;
        if next_routes.routes.is_empty() {
            return None;
        }
        let last_routes: HttpSection = serde_json::from_slice(last).unwrap_or_default();
        let before = by_name(&last_routes);
        let mut known = Self::of(last);
        let mut history = Self::default();
        for (name, after) in by_name(&next_routes) {
            let mut entry = known.0.remove(name).unwrap_or_default();
            entry.update(before.get(name).map_or(&[], Vec::as_slice), &after, now);
            history.0.insert(name.to_owned(), entry);
        }
        let mut fields: Map<String, Value> = serde_json::from_slice(next).ok()?;
        // The ages matter more than the former routes.
        for kept in [MAX_ROUTES, 0] {
            history.limit_former_routes(kept);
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
