//! The resources of the API. Each file declares its routes in `ROUTES`, above their handlers.

mod admitted;
mod changes;
mod configs;
mod events;
mod fault_tolerance;
mod features;
mod list_stream;
mod lists;
pub(crate) mod lite;
mod member_actions;
mod member_history;
mod members;
pub(crate) mod metrics;
mod offline_limits;
mod own_settings;
mod records;
mod recovery;
mod refusal_error;
mod regions;
mod registry;
mod releases;
mod route_guards;
mod runs;
pub(crate) mod security;
mod services;
pub(crate) mod status;
mod timeline;
mod timing;
mod voters;

use serde_json::Value;

use crate::operation::{Operation, Route, openapi};
use crate::request::response;
pub(crate) use records::retries;
pub(crate) use registry::announcing;
pub(crate) use security::access::record_request;

static RESOURCES: &[&[Route]] = &[
    security::access::ROUTES,
    services::acme::ROUTES,
    admitted::ROUTES,
    recovery::backup::ROUTES,
    security::ca::ROUTES,
    configs::ROUTES,
    services::consul_hosts::ROUTES,
    security::credentials::ROUTES,
    events::ROUTES,
    fault_tolerance::ROUTES,
    features::ROUTES,
    security::grants::ROUTES,
    offline_limits::ROUTES,
    timing::ROUTES,
    status::health::ROUTES,
    services::host_services::ROUTES,
    services::route_list::ROUTES,
    route_guards::ROUTES,
    services::http_routes::ROUTES,
    services::listeners::ROUTES,
    services::requests::ROUTES,
    member_actions::ROUTES,
    member_history::ROUTES,
    members::ROUTES,
    metrics::ROUTES,
    own_settings::ROUTES,
    status::problems::ROUTES,
    services::prometheus_targets::ROUTES,
    records::consumers::ROUTES,
    records::keys::ROUTES,
    records::protection::ROUTES,
    records::purge::ROUTES,
    records::queue::ROUTES,
    records::salvage::ROUTES,
    records::date::ROUTES,
    records::sessions::ROUTES,
    records::streams::ROUTES,
    recovery::ROUTES,
    regions::leaders::ROUTES,
    regions::comparisons::ROUTES,
    recovery::region_recovery::ROUTES,
    recovery::region_backups::ROUTES,
    regions::ROUTES,
    registry::applications::ROUTES,
    registry::leader::ROUTES,
    registry::services::ROUTES,
    registry::web_hooks::ROUTES,
    releases::ROUTES,
    runs::ROUTES,
    services::ROUTES,
    status::ROUTES,
    status::page::ROUTES,
    status::templates::ROUTES,
    timeline::ROUTES,
    security::tokens::ROUTES,
    voters::ROUTES,
    &[Operation::text(
        "/openapi.json",
        "getOpenApi",
        "This document",
        "application/json",
    )
    .handled_by(|_| Box::pin(async { Ok(response::json(&document())) }))],
];

/// All routes of the API.
pub(crate) fn all() -> impl Iterator<Item = &'static Route> {
    RESOURCES.iter().copied().flatten()
}

/// The OpenAPI document, as served at `/openapi.json`.
pub fn document() -> Value {
    openapi::document(all().map(|route| &route.operation))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use hivemind_api::model::ApiErrorKind;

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
                        && document
                            .pointer(reference.trim_start_matches('#'))
                            .is_none()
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
        assert!(
            document
                .pointer("/components/schemas/LoggedEvent")
                .is_some()
        );
    }

    fn accepts(route: &'static Route, query: &str) -> bool {
        route
            .bind(query)
            .inspect_err(|error| assert_eq!(error.kind, ApiErrorKind::BadQuery))
            .is_ok()
    }

    /// Values that the schema of a parameter allows.
    fn valid_values(schema: &Value) -> Vec<String> {
        let choices = schema["enum"].as_array().into_iter().flatten();
        let named = ["default", "minimum", "maximum"]
            .into_iter()
            .filter_map(|key| schema.get(key));
        let mut values: Vec<_> = choices
            .chain(named)
            .map(|value| value.to_string().replace('"', ""))
            .collect();
        if let Some(length) = schema["maxLength"].as_u64() {
            values.push("x".repeat(length as usize));
        }
        values
    }

    /// Values that it forbids.
    fn invalid_values(schema: &Value) -> Vec<String> {
        let mut values = Vec::new();
        if schema["type"] != "string" || schema["enum"].is_array() {
            values.extend(["", "0", "-1", "LOCAL", "%ff"].map(str::to_owned));
        }
        if schema["pattern"].is_string() {
            values.extend(["", "%00"].map(str::to_owned));
        }
        if let Some(maximum) = schema["maximum"].as_u64() {
            values.push((maximum + 1).to_string());
        }
        if let Some(length) = schema["maxLength"].as_u64() {
            values.push("x".repeat(length as usize + 1));
        }
        values
    }

    #[test]
    fn every_route_parses_its_query_as_it_describes_it() {
        for route in all() {
            let id = route.operation.id;
            for parameter in route
                .operation
                .query_and_headers()
                .filter(|parameter| parameter.is_in_query())
            {
                let name = parameter.name;
                let schema = &parameter.to_json()["schema"];
                for value in valid_values(schema) {
                    assert!(
                        accepts(route, &format!("{name}={value}")),
                        "{id}: {name}={value}"
                    );
                    assert!(
                        !accepts(route, &format!("{name}={value}&{name}={value}")),
                        "{id}: {name} twice"
                    );
                }
                for value in invalid_values(schema) {
                    assert!(
                        !accepts(route, &format!("{name}={value}")),
                        "{id}: {name}={value}"
                    );
                }
            }
        }
    }

    #[test]
    fn every_route_refuses_the_parameters_of_other_routes_and_has_no_name_twice() {
        let names: BTreeSet<_> = all()
            .flat_map(|route| route.operation.query_and_headers())
            .map(|parameter| parameter.name)
            .collect();
        for route in all() {
            let id = route.operation.id;
            for name in &names {
                match route
                    .operation
                    .query_and_headers()
                    .filter(|own| own.is_in_query() && own.name == *name)
                    .count()
                {
                    0 => assert!(!accepts(route, &format!("{name}=1")), "{id}: {name}"),
                    count => assert_eq!(count, 1, "{id}: {name}"),
                }
            }
        }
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
            let in_path = operation
                .path
                .split('/')
                .filter_map(|part| part.strip_prefix('{'))
                .map(|part| part.trim_matches(['*', '}']));
            assert!(
                in_path.eq(operation
                    .path_parameters
                    .iter()
                    .map(|parameter| parameter.name)),
                "{}",
                operation.id
            );
        }
    }
}
