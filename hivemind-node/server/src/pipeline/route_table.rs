//! Finds the route of a request by its path and its method.
//!
//! This uses the matcher of axum without its `Router`. That passes all values to a handler in
//! boxes, about twenty for each request.

use std::borrow::Cow;
use std::collections::BTreeMap;

use axum::http::{self, HeaderValue};
use percent_encoding::percent_decode_str;

use crate::operation::Route;

/// The routes of a listener, by the patterns of their paths.
pub(crate) struct RouteTable(matchit::Router<Vec<&'static Route>>);

/// What a [`RouteTable`] has for a request.
pub(crate) enum Found {
    /// The route, and the decoded parameters of the path. These are `None` if one is not UTF-8.
    Route(&'static Route, Option<Vec<String>>),
    /// The path has only other methods. This is the value of the header `Allow`.
    OtherMethods(HeaderValue),
    Nothing,
}

impl RouteTable {
    pub(crate) fn new(routes: impl Iterator<Item = &'static Route>) -> Self {
        let mut by_path: BTreeMap<&str, Vec<&'static Route>> = BTreeMap::new();
        for route in routes {
            let of_path = by_path.entry(route.operation.path).or_default();
            assert!(
                of_path
                    .iter()
                    .all(|other| other.operation.method != route.operation.method),
                "a path has each method once"
            );
            of_path.push(route);
        }
        let mut paths = matchit::Router::new();
        for (path, routes) in by_path {
            paths
                .insert(path, routes)
                .expect("the patterns are valid, and do not overlap");
        }
        RouteTable(paths)
    }

    pub(crate) fn find(&self, method: &http::Method, path: &str) -> Found {
        let Ok(matched) = self.0.at(path) else {
            return Found::Nothing;
        };
        let routes = matched.value;
        let Some(route) = routes
            .iter()
            .find(|route| route.operation.method.names().contains(&method.as_str()))
        else {
            let allowed: Vec<&str> = routes
                .iter()
                .flat_map(|route| route.operation.method.names())
                .copied()
                .collect();
            return Found::OtherMethods(
                HeaderValue::from_str(&allowed.join(","))
                    .expect("the names of methods are letters"),
            );
        };
        let parameters = matched.params.iter().map(|(_, value)| {
            percent_decode_str(value)
                .decode_utf8()
                .ok()
                .map(Cow::into_owned)
        });
        Found::Route(route, parameters.collect())
    }
}
