//! The keys of a table.

use axum::http::header;
use axum::response::Response;
use hivemind_api::model::{self, ApiErrorKind, KeyPage, Written};
use hivemind_core::regions::{NewRecord, Record, RegionQuery, Subject};

use super::{KEY_PATTERN, RegionAccess, Waiting, bad_path, entity_tag, record_json, record_stream};
use crate::api_error::ApiError;
use crate::operation::{Method, Operation, RequestBody, ResponseBody, Route};
use crate::parameter::{
    AFTER_KEY, AFTER_REVISION, FILTER, IDEMPOTENCY_KEY, IF_MATCH, IF_NONE_MATCH, KNOWN_REVISION, LIMIT, PREFIX, Parameter,
    RECORD_CONSISTENCY, REGION, Rule, TABLE, TTL, WAIT,
};
use crate::record_headers::expected_revision;
use crate::request_context::RequestContext;
use crate::response;

const KEY: Parameter = Parameter::in_path(
    "key",
    "A key: parts with slashes between them. The slashes need no encoding: `settings/colour`.",
    &[Rule::Pattern(KEY_PATTERN)],
);

pub(crate) const ROUTES: &[Route] = &[
    Operation::read_records::<KeyPage>("/api/v1/kv", "listKeys", "The keys of a table, sorted, with their values").parameters(&[REGION, TABLE, PREFIX, FILTER, AFTER_KEY, LIMIT, RECORD_CONSISTENCY]).stream("All keys as events `record`, then `synced`, then changes as events `record` and `removed`. `Last-Event-ID` resumes the stream; \
             if changes are missing, it begins with `gap` and all keys.").handled_by(|request| Box::pin(keys(request))),
    Operation::read_records::<model::Record>("/api/v1/kv/{*key}", "getKey", "The value of a key. The header `ETag` has its revision").path_parameters(&[KEY]).parameters(&[REGION, TABLE, AFTER_REVISION, WAIT, RECORD_CONSISTENCY, KNOWN_REVISION]).response(ResponseBody::Content).handled_by(|request| Box::pin(key(request))),
    Operation::write_records::<Written>(Method::Put, "/api/v1/kv/{*key}", "putKey", "Set a key").path_parameters(&[KEY]).parameters(&[REGION, TABLE, TTL, IF_MATCH, IF_NONE_MATCH, IDEMPOTENCY_KEY]).body(RequestBody::Content).handled_by(|request| Box::pin(put_key(request))),
    Operation::write_records::<Written>(Method::Delete, "/api/v1/kv/{*key}", "deleteKey", "Delete a key").path_parameters(&[KEY]).parameters(&[REGION, TABLE, IF_MATCH, IDEMPOTENCY_KEY]).handled_by(|request| Box::pin(delete_key(request))),
];

async fn keys(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    if request.wants_stream() {
        return record_stream::start_table(request).await;
    }
    let region = RegionAccess::new(request);
    let parameters = &request.query.records;
    let query = RegionQuery::Newest {
        stream: parameters.table.clone(),
        filter: parameters.filter.clone(),
        prefix: parameters.prefix.clone(),
        after: parameters.after_key.clone(),
        limit: u32::try_from(request.query.limit).unwrap_or(u32::MAX),
    };
    let page = region.records(&query).await?;
    let next = page.records.last().filter(|_| page.has_more).map(|last| last.subject.to_string());
    let records = page.records.iter().map(|record| record_json(record)).collect();
    request.respond(&view, &KeyPage { records, revision: page.through.0, next })
}

fn subject(request: &RequestContext) -> Result<Subject, ApiError> {
    Subject::new(request.path_parameter(0)).map_err(bad_path)
}

async fn key(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let key = subject(request)?;
    let found = RegionAccess::new(request).key(&request.query.records.table, &key, &Waiting::start(request)?).await?;
    match found {
        Some(record) => {
            let response = response::with_view_headers(&request.app, &view, respond(request, &record)?);
            Ok(request.unless_known(response))
        }
        None => Err(not_found(&key)),
    }
}

fn not_found(key: &Subject) -> ApiError {
    ApiError::new(ApiErrorKind::NotFound, format!("there is no key {key}"))
}

/// The value, or the whole record if the client asks for JSON.
fn respond(request: &RequestContext, record: &Record) -> Result<Response, ApiError> {
    let mut response = match request.accepts("application/json") {
        true => response::json(&record_json(record)),
        false => response::text(response::CONTENT_TYPE, record.body.clone()),
    };
    response.headers_mut().insert(header::ETAG, entity_tag(record.revision));
    Ok(response)
}

async fn put_key(request: &RequestContext) -> Result<Response, ApiError> {
    let lifetime_ms = request.query.records.lifetime_ms();
    write(request, NewRecord { lifetime_ms, ..NewRecord::new(subject(request)?, request.body.clone().into()) }).await
}

async fn delete_key(request: &RequestContext) -> Result<Response, ApiError> {
    write(request, NewRecord::deletion(subject(request)?)).await
}

async fn write(request: &RequestContext, record: NewRecord) -> Result<Response, ApiError> {
    let view = request.view()?;
    let record = NewRecord { expected: expected_revision(&request.headers)?, ..record };
    let subject = record.subject.clone();
    let written = RegionAccess::new(request).write(&request.query.records.table, vec![record]).await?;
    let revision = written.ok_or_else(|| not_found(&subject))?;
    let mut response = request.respond(&view, &Written { revision: revision.0, count: 1 })?;
    response.headers_mut().insert(header::ETAG, entity_tag(revision));
    Ok(response)
}
