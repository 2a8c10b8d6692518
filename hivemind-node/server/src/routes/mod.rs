//! The resources of the API. Each file declares its routes in `ROUTES`, above their handlers.

mod access;
mod admitted;
mod backup;
mod ca;
mod changes;
mod configs;
mod credentials;
mod events;
mod fault_tolerance;
mod features;
mod grants;
mod health;
mod host_instances;
mod host_services;
mod list_stream;
mod lists;
pub(super) mod lite;
mod member_actions;
mod member_history;
mod members;
mod metrics;
mod own_settings;
mod problems;
mod prometheus_targets;
mod records;
mod recovery;
mod refusal_error;
mod region_recovery;
mod regions;
mod registry;
mod runs;
mod services;
mod status;
mod status_page;
mod timeline;
mod timing;
mod tokens;
pub(super) mod use_reports;
mod voters;

use serde_json::Value;

use crate::operation::{Operation, Route};
use crate::{openapi, response};
pub(super) use access::record_request;
pub(super) use records::retries;
pub use region_recovery::region_plans;

static RESOURCES: &[&[Route]] = &[
    access::ROUTES,
    admitted::ROUTES,
    backup::ROUTES,
    ca::ROUTES,
    configs::ROUTES,
    credentials::ROUTES,
    events::ROUTES,
    fault_tolerance::ROUTES,
    features::ROUTES,
    grants::ROUTES,
    timing::ROUTES,
    health::ROUTES,
    host_instances::ROUTES,
    host_services::ROUTES,
    member_actions::ROUTES,
    member_history::ROUTES,
    members::ROUTES,
    metrics::ROUTES,
    own_settings::ROUTES,
    problems::ROUTES,
    prometheus_targets::ROUTES,
    records::consumers::ROUTES,
    records::keys::ROUTES,
    records::protection::ROUTES,
    records::purge::ROUTES,
    records::salvage::ROUTES,
    records::sessions::ROUTES,
    records::streams::ROUTES,
    recovery::ROUTES,
    region_recovery::ROUTES,
    regions::ROUTES,
    registry::applications::ROUTES,
    registry::leader::ROUTES,
    registry::services::ROUTES,
    registry::web_hooks::ROUTES,
    runs::ROUTES,
    services::ROUTES,
    status::ROUTES,
    status_page::ROUTES,
    timeline::ROUTES,
    tokens::ROUTES,
    voters::ROUTES,
    &[Operation::text("/openapi.json", "getOpenApi", "This document", "application/json")
        .handled_by(|_| Box::pin(async { Ok(response::json(&document())) }))],
];

/// All routes of the API.
pub(super) fn all() -> impl Iterator<Item = &'static Route> {
    RESOURCES.iter().copied().flatten()
}

/// The OpenAPI document, as served at `/openapi.json`.
pub fn document() -> Value {
    openapi::document(all().map(|route| &route.operation))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_schema_reference_exists() {
        let document = document();
        let mut missing = Vec::new();
        let mut stack = vec![&document];
        while let Some(value) = stack.pop() {
            match value {
                Value::Object(fields) => {
                    if let Some(Value::String(reference)) = fields.get("$ref")
                        && document.pointer(reference.trim_start_matches('#')).is_none()
                    {
                        missing.push(reference.clone());
                    }
                    stack.extend(fields.values());
                }
                Value::Array(items) => stack.extend(items),
                Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
            }
        }
        assert!(missing.is_empty(), "{missing:?}");
        assert!(document.pointer("/components/schemas/LoggedEvent").is_some());
    }

    #[test]
    fn operation_ids_are_unique() {
        let mut ids: Vec<&str> = all().map(|route| route.operation.id).collect();
        ids.sort_unstable();
        ids.dedup();
        assert_eq!(ids.len(), all().count());
    }

    #[test]
    fn every_route_describes_the_parameters_in_its_path() {
        for Route { operation, .. } in all() {
            let in_path = operation.path.split('/').filter_map(|part| part.strip_prefix('{')).map(|part| part.trim_matches(['*', '}']));
            assert!(in_path.eq(operation.path_parameters.iter().map(|parameter| parameter.name)), "{}", operation.id);
        }
    }
}
