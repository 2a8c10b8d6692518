//! Generates the OpenAPI 3.1 document from the table of operations and the types in `model`.

use std::collections::BTreeMap;

use hivemind_api::model::{self, ApiErrorKind};
use hivemind_core::wire::access::Right;
use schemars::generate::SchemaSettings;
use schemars::{Schema, SchemaGenerator};
use serde_json::{Map, Value, json};

use super::operations::{CONTENT_TYPE, EVENT_STREAM_TYPE, Method, Operation, RequestBody, ResponseBody, operations};
use super::query_parameters::{Parameter, STREAM_PATTERN};
use super::request_id::REQUEST_ID;
use super::response;

/// The version of hivemind.
pub(super) const VERSION: &str = env!("CARGO_PKG_VERSION");
/// Problems that every operation can return.
const COMMON_PROBLEMS: [ApiErrorKind; 8] = [
    ApiErrorKind::BadRequest,
    ApiErrorKind::BadQuery,
    ApiErrorKind::ForeignOrigin,
    ApiErrorKind::TooLarge,
    ApiErrorKind::UriTooLong,
    ApiErrorKind::HeadTooLarge,
    ApiErrorKind::Misdirected,
    ApiErrorKind::TooMany,
];
/// Parts without spaces and control characters, of which none is a wildcard.
const KEY_PATTERN: &str =
    r"^([^/*>\s\x00-\x1f\x7f-\x9f][^/\s\x00-\x1f\x7f-\x9f]*)(/[^/*>\s\x00-\x1f\x7f-\x9f][^/\s\x00-\x1f\x7f-\x9f]*){0,31}$";
/// The name of an application, service or host in the registry.
const ENTRY_PATTERN: &str = r"^[A-Za-z0-9_-][A-Za-z0-9._-]{0,127}$";
/// Path parameters: name, description, pattern.
const PATH_PARAMETERS: [(&str, &str, &str); 16] = [
    ("run", "The id of a run: `1.4711`.", r"^[1-9][0-9]{0,8}\.[0-9]{1,9}$"),
    ("name", "The name of a member.", "^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$"),
    ("service", "The name of a service, or its name and port: `web:8080`.", "^[a-z0-9]([a-z0-9-]{0,60}[a-z0-9])?(:[1-9][0-9]{0,4})?$"),
    ("token", "The id of a join token.", "^[0-9a-f]{64}$"),
    ("credential", "The id of a credential.", "^[0-9a-f]{16}$"),
    ("feature", "The name of an optional feature.", "^[a-z0-9_-]{1,32}$"),
    ("key", "A key: parts with slashes between them. The slashes need no encoding: `settings/colour`.", KEY_PATTERN),
    ("region", "The name of a region.", "^[a-z0-9_-]{1,24}$"),
    ("copy", "The id of a copy of a region: `65537-3-120`.", "^[0-9]{1,10}-[0-9]{1,20}-[0-9]{1,20}$"),
    ("stream", "The name of a stream or table.", STREAM_PATTERN),
    ("consumer", "The name of a consumer.", STREAM_PATTERN),
    ("application", "The name of an application.", ENTRY_PATTERN),
    ("registered", "The name of a registered service.", ENTRY_PATTERN),
    ("instance", "The name of a host or instance.", ENTRY_PATTERN),
    ("hook", "The id of a web-hook.", "^[0-9a-f]{16}$"),
    ("subject", "What the record is about: parts with dots between them, or with slashes in a table.", KEY_PATTERN),
];

/// The OpenAPI document, as served at `/openapi.json`.
pub fn document() -> Value {
    let settings = SchemaSettings::draft2020_12().with(|settings| settings.definitions_path = "/components/schemas".into());
    let mut generator = settings.into_generator();
    let mut paths: BTreeMap<String, Map<String, Value>> = BTreeMap::new();
    for operation in operations() {
        let description = describe_operation(operation, &mut generator);
        paths.entry(operation.path.replace("{*", "{")).or_default().insert(method_name(operation.method).to_owned(), description);
    }
    // The types of stream events, which no response schema mentions.
    generator.subschema_for::<model::LoggedEvent>();
    generator.subschema_for::<model::HostRemoved>();
    generator.subschema_for::<model::SyncCompleted>();
    let schemas = generator.take_definitions(true);
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "hivemind",
            "version": VERSION,
            "description": "The API of a node in a hivemind cluster. Every response with a status of 400 or higher is a problem (RFC 9457).",
            "license": { "name": "MIT OR Apache-2.0", "identifier": "MIT OR Apache-2.0" },
        },
        "paths": paths,
        "components": {
            "schemas": schemas,
            "securitySchemes": { "bearer": { "type": "http", "scheme": "bearer" } },
        },
    })
}

fn method_name(method: Method) -> &'static str {
    match method {
        Method::Get => "get",
        Method::Post => "post",
        Method::Put => "put",
        Method::Delete => "delete",
        Method::Options => "options",
    }
}

fn describe_operation(operation: &Operation, generator: &mut SchemaGenerator) -> Value {
    let mut parameters: Vec<Value> = operation
        .parameters
        .iter()
        .map(|parameter| {
            json!({
                "name": parameter.name(),
                "in": if parameter.is_header() { "header" } else { "query" },
                "required": false,
                "description": parameter.description(),
                "schema": parameter.schema(),
            })
        })
        .collect();
    for (name, description, pattern) in PATH_PARAMETERS {
        if operation.path.contains(&format!("{{{name}}}")) || operation.path.contains(&format!("{{*{name}}}")) {
            let schema = json!({ "type": "string", "pattern": pattern });
            parameters.push(json!({ "name": name, "in": "path", "required": true, "description": description, "schema": schema }));
        }
    }
    let mut description = json!({
        "operationId": operation.id,
        "summary": operation.summary,
        "parameters": parameters,
        "responses": responses(operation, generator),
    });
    // Clients on loopback may need no credential: the empty requirement.
    description["security"] = match operation.right {
        None => json!([]),
        Some(Right::Read | Right::Write | Right::Admin) => json!([{}, { "bearer": [] }]),
    };
    if let Some(right) = operation.right {
        description["description"] = match operation.handler.is_about_records() {
            true => format!("Requires a grant on the stream with the right `{right}`."),
            false if operation.parameters.contains(&Parameter::DryRun) => {
                format!("Requires the right `{right}`, or `write` for a dry run.")
            }
            false => format!("Requires the right `{right}`."),
        }
        .into();
    }
    let json_body =
        |schema: Schema, required: bool| json!({ "required": required, "content": { "application/json": { "schema": schema } } });
    match &operation.body {
        Some(RequestBody::Json { schema, required }) => description["requestBody"] = json_body(schema(generator), *required),
        Some(RequestBody::Batch { schema } | RequestBody::Entry { schema }) => {
            description["requestBody"] = json_body(schema(generator), true)
        }
        Some(RequestBody::Content) => description["requestBody"] = json!({ "required": false, "content": { CONTENT_TYPE: {} } }),
        None => {}
    }
    description
}

fn responses(operation: &Operation, generator: &mut SchemaGenerator) -> Value {
    let mut content = match operation.response {
        ResponseBody::Json(schema) => json!({ "application/json": { "schema": schema(generator) } }),
        ResponseBody::Content => json!({ CONTENT_TYPE: {}, "application/json": { "schema": generator.subschema_for::<model::Record>() } }),
        ResponseBody::Text("application/json") => json!({ "application/json": { "schema": { "type": "object" } } }),
        ResponseBody::Text(media_type) => {
            let mime_type = media_type.split(';').next().unwrap_or(media_type);
            json!({ mime_type: { "schema": { "type": "string" } } })
        }
    };
    if let Some(streamed) = operation.stream {
        content[EVENT_STREAM_TYPE] = json!({ "schema": { "type": "string", "description": streamed } });
    }
    let mut headers = json!({ REQUEST_ID.as_str(): header("The id of the request.") });
    if operation.path.starts_with("/api/") {
        headers[response::POSITION.as_str()] = header("The position of the event log that the response reflects.");
        headers[response::LAST_CONTACT.as_str()] = header("Seconds since the node last heard from the leader.");
        headers[response::DEGRADED.as_str()] = header("`true` if the voters have no quorum, as far as the node knows.");
    }
    if operation.parameters.contains(&Parameter::RecordConsistency) {
        headers[hivemind_api::STALE_SINCE] = header("No voter answers; the records are from a copy of this time (RFC 3339).");
    }
    let mut responses = json!({ "200": { "description": operation.summary, "headers": headers, "content": content } });
    if operation.creates {
        responses["201"] = responses["200"].clone();
        responses["201"]["description"] = "The same, and the object is new".into();
    }
    if operation.parameters.contains(&Parameter::KnownRevision) {
        responses["304"] = json!({ "description": "The client has the newest revision" });
    }
    let rights: &[ApiErrorKind] = match operation.right {
        None => &[],
        Some(Right::Read | Right::Write | Right::Admin) => &[ApiErrorKind::Unauthorized, ApiErrorKind::Forbidden],
    };
    let mut problems: BTreeMap<u16, Vec<&str>> = BTreeMap::new();
    for problem in COMMON_PROBLEMS.iter().chain(rights).chain(operation.problems) {
        problems.entry(problem.status()).or_default().push(problem.name());
    }
    let schema = generator.subschema_for::<model::ApiErrorBody>();
    for (status, names) in problems {
        let content = json!({ "application/problem+json": { "schema": schema } });
        responses[status.to_string()] = json!({ "description": names.join(", "), "content": content });
    }
    responses
}

fn header(description: &str) -> Value {
    json!({ "description": description, "schema": { "type": "string" } })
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
        let mut ids: Vec<&str> = operations().map(|operation| operation.id).collect();
        ids.sort_unstable();
        ids.dedup();
        assert_eq!(ids.len(), operations().count());
    }
}
