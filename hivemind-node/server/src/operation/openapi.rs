//! Generates the OpenAPI 3.1 document from the descriptions of the routes and the types in `model`.

use std::collections::BTreeMap;

use hivemind_api::model::{self, ApiErrorKind};
use hivemind_core::wire::access::Right;
use schemars::generate::SchemaSettings;
use schemars::{Schema, SchemaGenerator};
use serde_json::{Map, Value, json};

use super::{Operation, RequestBody, ResponseBody};
use crate::query::parameter::{DRY_RUN, KNOWN_REVISION, RECORD_CONSISTENCY};
use crate::request::response::{self, CONTENT_TYPE, EVENT_STREAM_TYPE};
use crate::state::request_id::REQUEST_ID;

/// The version of hivemind.
pub(crate) const VERSION: &str = env!("CARGO_PKG_VERSION");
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

/// The document that describes these operations.
pub(crate) fn document<'a>(operations: impl Iterator<Item = &'a Operation>) -> Value {
    let settings = SchemaSettings::draft2020_12()
        .with(|settings| settings.definitions_path = "/components/schemas".into());
    let mut generator = settings.into_generator();
    let mut paths: BTreeMap<String, Map<String, Value>> = BTreeMap::new();
    for operation in operations {
        let description = describe_operation(operation, &mut generator);
        paths
            .entry(operation.path.replace("{*", "{"))
            .or_default()
            .insert(operation.method.names()[0].to_lowercase(), description);
    }
    // The types of stream events, which no response schema mentions.
    generator.subschema_for::<model::LoggedEvent>();
    generator.subschema_for::<model::HostRemoved>();
    generator.subschema_for::<model::SyncCompleted>();
    let mut schemas = generator.take_definitions(true);
    schemas.values_mut().for_each(describe_defaults);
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

/// `openapi-typescript` requires each field that has a `default`. So in requests, which take no
/// unknown fields, the text states it instead.
fn describe_defaults(schema: &mut Value) {
    if schema["additionalProperties"] != false {
        return;
    }
    let properties = schema
        .get_mut("properties")
        .and_then(Value::as_object_mut)
        .into_iter()
        .flat_map(Map::values_mut);
    for property in properties.filter_map(Value::as_object_mut) {
        let default = property
            .remove("default")
            .filter(|default| !default.is_null());
        if let (Some(default), Some(Value::String(text))) =
            (default, property.get_mut("description"))
            && !text.contains("Default")
        {
            *text += &format!(" Default: `{default}`.");
        }
    }
}

fn describe_operation(operation: &Operation, generator: &mut SchemaGenerator) -> Value {
    let key = operation
        .writes_records()
        .then_some(&crate::query::parameter::IDEMPOTENCY_KEY);
    let parameters: Value = operation
        .query_and_headers()
        .chain(key)
        .chain(operation.path_parameters)
        .map(|parameter| parameter.to_json())
        .collect();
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
        description["description"] = match operation.is_about_records {
            true => format!("Requires a grant on the stream with the `{right}` permission."),
            false if operation.is_for_monitoring => {
                format!("Requires the `{right}` permission, or a credential for monitoring.")
            }
            false if operation.parameters.contains(&DRY_RUN) => {
                format!("Requires the `{right}` permission, or `write` for a dry run.")
            }
            false => format!("Requires the `{right}` permission."),
        }
        .into();
    }
    let json_body = |schema: Schema, required: bool| json!({ "required": required, "content": { "application/json": { "schema": schema } } });
    match &operation.body {
        Some(RequestBody::Json { schema, required }) => {
            description["requestBody"] = json_body(schema(generator), *required)
        }
        Some(RequestBody::Batch(schema) | RequestBody::Entry(schema)) => {
            description["requestBody"] = json_body(schema(generator), true)
        }
        Some(RequestBody::Content) => {
            description["requestBody"] = json!({ "required": false, "content": bytes_content() })
        }
        None => {}
    }
    description
}

fn responses(operation: &Operation, generator: &mut SchemaGenerator) -> Value {
    let mut content = match operation.response {
        ResponseBody::Json(schema) => {
            json!({ "application/json": { "schema": schema(generator) } })
        }
        ResponseBody::Content => {
            let mut content = bytes_content();
            content["application/json"] =
                json!({ "schema": generator.subschema_for::<model::Record>() });
            content
        }
        ResponseBody::Text("application/json") => {
            json!({ "application/json": { "schema": { "type": "object" } } })
        }
        ResponseBody::Text(media_type) => {
            let mime_type = media_type.split(';').next().unwrap_or(media_type);
            json!({ mime_type: { "schema": { "type": "string" } } })
        }
    };
    if let Some(streamed) = operation.stream {
        content[EVENT_STREAM_TYPE] =
            json!({ "schema": { "type": "string", "description": streamed } });
    }
    let mut headers = json!({ REQUEST_ID.as_str(): header("The id of the request.") });
    if operation.path.starts_with("/api/") {
        headers[response::POSITION.as_str()] =
            header("The position of the event log that the response reflects.");
        headers[response::LAST_CONTACT.as_str()] =
            header("Seconds since the node last heard from the leader.");
        headers[response::DEGRADED.as_str()] =
            header("`true` if the voters have no quorum, as far as the node knows.");
    }
    if operation.parameters.contains(&RECORD_CONSISTENCY) {
        headers[hivemind_api::STALE_SINCE] =
            header("No voter answers; the records are from a cache as of this time (RFC 3339).");
    }
    let mut responses = json!({ "200": { "description": operation.summary, "headers": headers, "content": content } });
    if operation.announces {
        responses["202"] = responses["200"].clone();
        responses["202"]["description"] =
            "The site is partitioned. It has the change, and the host commits it when the link \
             returns"
                .into();
    }
    if operation.creates {
        responses["201"] = responses["200"].clone();
        responses["201"]["description"] = "The same, and the object is new".into();
    }
    if operation.parameters.contains(&KNOWN_REVISION) {
        responses["304"] = json!({ "description": "The client has the newest revision" });
    }
    let rights: &[ApiErrorKind] = match operation.right {
        None => &[],
        Some(Right::Read | Right::Write | Right::Admin) => {
            &[ApiErrorKind::Unauthorized, ApiErrorKind::Forbidden]
        }
    };
    let mut problems: BTreeMap<u16, Vec<&str>> = BTreeMap::new();
    for problem in COMMON_PROBLEMS
        .iter()
        .chain(rights)
        .chain(operation.problems)
    {
        problems
            .entry(problem.status())
            .or_default()
            .push(problem.name());
    }
    if operation.is_about_records {
        problems
            .entry(ApiErrorKind::Unavailable.status())
            .or_default()
            .push(model::LOST_RECORDS);
    }
    let schema = generator.subschema_for::<model::ApiErrorBody>();
    for (status, names) in problems {
        let content = json!({ "application/problem+json": { "schema": schema } });
        responses[status.to_string()] =
            json!({ "description": names.join(", "), "content": content });
    }
    responses
}

/// Generators skip an operation whose body has no schema.
fn bytes_content() -> Value {
    json!({ CONTENT_TYPE: { "schema": { "type": "string", "format": "binary" } } })
}

fn header(description: &str) -> Value {
    json!({ "description": description, "schema": { "type": "string" } })
}
