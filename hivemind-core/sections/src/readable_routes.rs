//! Finds the server names and paths in an invalid section `http`, so that their requests do not
//! reach other services.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::limits::{MAX_ROUTES, MAX_SERVER_NAMES_PER_HOST};
use crate::{HttpRoute, HttpSection};

/// Stands for a service whose name is not valid.
const UNKNOWN_SERVICE: &str = "unknown";

/// A valid route for each valid server name and path. It may lack options, so a proxy must not
/// serve it.
pub fn readable_routes(section: &[u8]) -> HttpSection {
    let section: Value = serde_json::from_slice(section).unwrap_or_default();
    let mut routes = Vec::new();
    let mut seen = BTreeSet::new();
    for entry in section["routes"].as_array().into_iter().flatten() {
        let path = entry["path"].as_str().unwrap_or("/");
        for name in entry["names"]
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(Value::as_str)
        {
            let route = |service: &str| HttpRoute {
                names: vec![name.to_owned()],
                path: path.to_owned(),
                service: service.to_owned(),
                certificate: None,
                headers: BTreeMap::new(),
            };
            if seen.insert((name, path)) {
                let services = entry["service"]
                    .as_str()
                    .into_iter()
                    .chain([UNKNOWN_SERVICE]);
                routes.extend(
                    services
                        .map(route)
                        .find(|route| route.check_limits().is_ok()),
                );
            }
        }
    }
    routes.truncate(MAX_ROUTES.min(MAX_SERVER_NAMES_PER_HOST));
    HttpSection { routes }
}
