//! The keys of a table.

use axum::http::header;
use axum::response::Response;
use hivemind_api::model::{ApiErrorKind, KeyPage, Written};
use hivemind_core::regions::{NewRecord, Record, RegionQuery, Subject};

use super::{RegionAccess, Waiting, bad_path, entity_tag, record_json, record_stream};
use crate::api_error::ApiError;
use crate::operations::CONTENT_TYPE;
use crate::record_parameters::expected_revision;
use crate::request_context::RequestContext;
use crate::response;

/// `GET /api/v1/kv`.
pub(crate) async fn keys(request: &RequestContext) -> Result<Response, ApiError> {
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

/// `GET /api/v1/kv/{key}`.
pub(crate) async fn key(request: &RequestContext) -> Result<Response, ApiError> {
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
        false => response::text(CONTENT_TYPE, record.body.clone()),
    };
    response.headers_mut().insert(header::ETAG, entity_tag(record.revision));
    Ok(response)
}

/// `PUT /api/v1/kv/{key}`.
pub(crate) async fn put_key(request: &RequestContext) -> Result<Response, ApiError> {
    let lifetime_ms = request.query.records.lifetime_ms();
    write(request, NewRecord { lifetime_ms, ..NewRecord::new(subject(request)?, request.body.clone().into()) }).await
}

/// `DELETE /api/v1/kv/{key}`.
pub(crate) async fn delete_key(request: &RequestContext) -> Result<Response, ApiError> {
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
