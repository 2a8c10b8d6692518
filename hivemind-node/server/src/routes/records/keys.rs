//! The keys of a table.

use std::time::Duration;

use axum::http::header;
use axum::response::Response;
use hivemind_api::ConsulSwitch;
use hivemind_api::model::{self, ApiErrorKind, DeletedKeys, KeyPage, Written};
use hivemind_client::internal::{
    NodeSide as _, PROBLEM_HOOK_KEYS, PROTECTED, Query, RecordSelection, requests,
};
use hivemind_client::{Consistency, Records};
use hivemind_core::regions::{
    DEFAULT_TABLE, NewRecord, Record, Revision, StreamName, Subject, SubjectFilter,
};
use hivemind_core::wire::region::RegionName;
use tokio::time::Instant;

use super::queries::{KeysQuery, TableQuery};
use super::{KEY_PATTERN, RegionAccess, Waiting, bad_path, entity_tag, record_json, record_stream};
use crate::api_error::ApiError;
use crate::client_addr::ClientAddr;
use crate::operation::handler::WithQuery;
use crate::operation::{Method, Operation, RequestBody, ResponseBody, Route};
use crate::query::parameter::{
    ACCEPT_RECORD, AFTER_REVISION, IF_MATCH, IF_NONE_MATCH, KNOWN_REVISION, Parameter,
    RECORD_CONSISTENCY, REGION, Rule, WAIT,
};
use crate::query::route_query;
use crate::request::context::{RequestContext, weight};
use crate::request::response;
use crate::state::record_reads::bytes_of;

/// The maximum number of keys that one request deletes.
const MAX_DELETED: usize = 1_000;
/// The maximum size of these keys together. It leaves space for the rest of a command.
const MAX_DELETED_BYTES: usize = 512 << 10;
/// For this time, a node does not ask again whether a stream is a table.
const KNOWN_TABLE_TIME: Duration = Duration::from_secs(5);

pub(super) const KEY: Parameter = Parameter::in_path(
    "key",
    "A key: parts with slashes between them. The slashes need no encoding: `settings/colour`.",
    &[Rule::Pattern(KEY_PATTERN)],
);

pub(crate) const ROUTES: &[Route] = &[
    Operation::read_records::<KeyPage>(
        "/api/v1/kv",
        "listKeys",
        "The keys of a table, sorted, with their values",
    )
    .stream("All keys as events `record`, then `synced`, then changes as events `record` and `removed`. \
             `Last-Event-ID` resumes the stream; if changes are missing, it begins with `gap` and all keys.")
    .handled(&WithQuery(|request, query| Box::pin(keys(request, query)))),
    Operation::read_records::<model::KeyNames>(
        "/api/v1/folder",
        "listFolder",
        "The keys and directories that start with a text, without values",
    )
    .handled(&WithQuery(|request, query| {
        Box::pin(folder(request, query))
    })),
    Operation::write_records::<DeletedKeys>(
        Method::Delete,
        "/api/v1/kv",
        "deleteKeys",
        "Delete up to 1,000 keys at once. `prefix` or `filter` is required",
    )
    .handled(&WithQuery(|request, query| {
        Box::pin(delete_keys(request, query))
    })),
    Operation::read_records::<model::Record>(
        "/api/v1/kv/{*key}",
        "getKey",
        "The value of a key. The header `ETag` has its revision",
    )
    .path_parameters(&[KEY])
    .parameters(&[
        REGION,
        AFTER_REVISION,
        WAIT,
        RECORD_CONSISTENCY,
        KNOWN_REVISION,
        ACCEPT_RECORD,
    ])
    .response(ResponseBody::Content)
    .handled(&WithQuery(|request, query| Box::pin(key(request, query)))),
    Operation::write_records::<Written>(Method::Put, "/api/v1/kv/{*key}", "putKey", "Set a key")
        .path_parameters(&[KEY])
        .parameters(&[REGION, IF_MATCH, IF_NONE_MATCH])
        .body(RequestBody::Content)
        .answers_from_results()
        .handled(&WithQuery(|request, query| {
            Box::pin(put_key(request, query))
        })),
    Operation::write_records::<Written>(
        Method::Delete,
        "/api/v1/kv/{*key}",
        "deleteKey",
        "Delete a key",
    )
    .path_parameters(&[KEY])
    .parameters(&[REGION, IF_MATCH])
    .answers_from_results()
    .handled(&WithQuery(|request, query| {
        Box::pin(delete_key(request, query))
    })),
    Operation::write_records::<Written>(
        Method::Post,
        "/api/v1/renew/{*key}",
        "renewKey",
        "Give the key with the revision in `If-Match` a new TTL. It keeps that revision",
    )
    .path_parameters(&[KEY])
    .parameters(&[REGION, IF_MATCH])
    .answers_from_results()
    .handled(&WithQuery(|request, query| {
        Box::pin(renew_key(request, query))
    })),
];

async fn keys(request: &RequestContext, query: &KeysQuery) -> Result<Response, ApiError> {
    let view = request.view()?;
    if request.wants_stream() {
        return record_stream::start_table(request, query).await;
    }
    let region = RegionAccess::new(request);
    let selected = SelectedKeys {
        table: &query.table,
        prefix: &query.prefix,
        filter: &query.filter,
    };
    let read = selected.page(query.after.clone(), query.limit);
    let page = match query.revision {
        Some(revision) => keys_at(&region, read, revision).await,
        None => region.records(&read).await,
    }?;
    // The page counts during the check, and is converted only if there is memory for it.
    request.reserve(bytes_of(&page))?;
    let through = query.revision.is_none().then_some(page.through);
    let left_out = region.left_out(&selected.records(), through).await?;
    let next = if page.has_more {
        page.records.last().map(|last| last.subject.to_string())
    } else {
        None
    };
    let envelope = KeyPage {
        records: Vec::new(),
        revision: page.through.0,
        next,
        left_out,
    };
    let json = request
        .app
        .last_key_page
        .encode(envelope, &page.records, record_json);
    Ok(response::with_view_headers(
        &request.app,
        &view,
        response::text("application/json", json),
    ))
}

route_query! {
    struct FolderQuery {
        table: StreamName = TABLE,
        prefix: String = PREFIX,
        after: Option<Subject> = AFTER_KEY,
        limit: usize = LIMIT,
    }
}

async fn folder(request: &RequestContext, query: &FolderQuery) -> Result<Response, ApiError> {
    let view = request.view()?;
    let region = RegionAccess::new(request);
    let stream = query.table.clone();
    let prefix = query.prefix.clone();
    let after = query
        .after
        .as_ref()
        .map(ToString::to_string)
        .unwrap_or_default();
    let folder = region
        .read(requests::ListFolder {
            stream,
            prefix,
            after,
            limit: query.limit as u32,
        })
        .await?;
    let selection =
        RecordSelection::new(query.table.clone(), SubjectFilter::all()).with_prefix(&query.prefix);
    let left_out = region.left_out(&selection, None).await?;
    let names = model::KeyNames {
        names: folder.names,
        next: folder.next,
        left_out,
    };
    request.respond(&view, &names)
}

/// The keys of a table that have a prefix and match a filter.
struct SelectedKeys<'a> {
    table: &'a StreamName,
    prefix: &'a str,
    filter: &'a SubjectFilter,
}

impl SelectedKeys<'_> {
    fn page(&self, after: Option<Subject>, limit: usize) -> Query {
        let limit = u32::try_from(limit).unwrap_or(u32::MAX);
        Query::Newest {
            stream: self.table.clone(),
            filter: self.filter.clone(),
            prefix: self.prefix.to_owned(),
            after,
            limit,
        }
    }

    fn records(&self) -> RecordSelection {
        RecordSelection::new(self.table.clone(), self.filter.clone()).with_prefix(self.prefix)
    }
}

/// A page of the table as it was at a revision.
async fn keys_at(
    region: &RegionAccess<'_>,
    query: Query,
    revision: Revision,
) -> Result<Records, ApiError> {
    let former = Query::At {
        revision,
        query: Box::new(query.clone()),
    };
    // If nothing has changed, this needs no voter.
    if region.consistency() == Consistency::Stale {
        let current = region.records(&query).await?;
        if current.through == revision {
            return Ok(current);
        }
    }

    let page = region.page(&former, region.consistency()).await?;
    if page.has_gap {
        let detail = format!(
            "the table does not know its keys of revision {revision}; list them again without `revision`"
        );
        return Err(ApiError::conflict(detail));
    }
    Ok(page)
}

route_query! {
    struct DeleteKeysQuery {
        table: StreamName = TABLE,
        prefix: String = PREFIX,
        filter: Option<SubjectFilter> = EXPLICIT_FILTER,
        allows_partial: bool = ALLOW_PARTIAL,
    }
}

async fn delete_keys(
    request: &RequestContext,
    query: &DeleteKeysQuery,
) -> Result<Response, ApiError> {
    let view = request.view()?;
    let region = RegionAccess::new(request);
    if query.prefix.is_empty() && query.filter.is_none() {
        return Err(ApiError::new(
            ApiErrorKind::BadQuery,
            "say which keys to delete: `prefix=settings/`, or `filter=>` for all",
        ));
    }
    let filter = query.filter.clone().unwrap_or_else(SubjectFilter::all);
    let selected = SelectedKeys {
        table: &query.table,
        prefix: &query.prefix,
        filter: &filter,
    };
    let mut keys = Vec::new();
    let mut after = None;
    let mut more = true;
    // With large values, a page has only a few keys.
    while more && keys.len() < MAX_DELETED {
        let page = region
            .records(&selected.page(after, MAX_DELETED - keys.len()))
            .await?;
        after = page.records.last().map(|last| last.subject.clone());
        let without_marks = page
            .records
            .iter()
            .filter(|record| !record.subject.as_str().starts_with(PROTECTED));
        keys.extend(without_marks.map(|record| (record.subject.clone(), record.revision)));
        more = page.has_more;
    }
    let mut bytes = 0;
    let is_beyond_limit = |(key, _): &(Subject, _)| {
        bytes += key.as_str().len();
        bytes > MAX_DELETED_BYTES
    };
    if let Some(first_left) = keys.iter().position(is_beyond_limit) {
        keys.truncate(first_left);
        more = true;
    }
    let left_out = if query.allows_partial {
        region.left_out(&selected.records(), None).await?
    } else {
        region.check_list(&selected.records(), None).await?;
        None
    };
    let mut deleted = DeletedKeys {
        count: 0,
        more,
        left_out,
    };
    // An earlier attempt may have deleted the keys. Then the region has its result.
    if !keys.is_empty() || request.retry.is_some() {
        let deletions = keys
            .iter()
            .map(|(key, _)| NewRecord::deletion(key.clone()))
            .collect();
        match region.write_as(&query.table, deletions, None).await {
            Ok(written) if region.client.was_repeated() => {
                deleted.count = written.count.into();
                deleted.more |= keys.iter().any(|(_, revision)| *revision < written.first);
            }
            Ok(written) => deleted.count = written.count.into(),
            // The first attempt had nothing to delete.
            Err(error) if error.kind == ApiErrorKind::BadBody => deleted.more = false,
            Err(error) => return Err(error),
        }
    }
    request.respond(&view, &deleted)
}

/// A log would accept a key as a subject, but not keep it.
async fn refuse_log(request: &RequestContext, table: &StreamName) -> Result<(), ApiError> {
    let region = &request.options.region;
    let known = || request.app.known_tables.lock();
    let is_recent = |seen: &Instant| seen.elapsed() < KNOWN_TABLE_TIME;
    if table.as_str() == DEFAULT_TABLE
        || known()
            .get(&(region.clone(), table.clone()))
            .is_some_and(is_recent)
    {
        return Ok(());
    }
    // The write reports a missing stream or grant.
    let Some(stream) = RegionAccess::new(request)
        .streams()
        .await?
        .into_iter()
        .find(|stream| stream.name == *table)
    else {
        return Ok(());
    };
    if !stream.config.is_table {
        let detail = format!(
            "{table} is a log, not a table; write to it with `hivemind stream append`, or POST /api/v1/streams/{table}/records"
        );
        return Err(ApiError::conflict(detail));
    }
    known().retain(|_, seen| is_recent(seen));
    known().insert((region.clone(), table.clone()), Instant::now());
    Ok(())
}

fn subject(request: &RequestContext) -> Result<Subject, ApiError> {
    Subject::new(request.path_parameter(0)).map_err(bad_path)
}

async fn key(request: &RequestContext, query: &TableQuery) -> Result<Response, ApiError> {
    let view = request.view()?;
    let key = subject(request)?;
    let region = RegionAccess::new(request);
    let waiting = Waiting::for_key(&region, &query.table, &key).await?;
    let found = region.key(&query.table, &key, &waiting).await?;
    match found {
        Some(record) => {
            let response =
                response::with_view_headers(&request.app, &view, respond(request, &record)?);
            Ok(request.unless_known(response))
        }
        None => Err(not_found(&key)),
    }
}

fn not_found(key: &Subject) -> ApiError {
    ApiError::not_found(format!("there is no key {key}"))
}

/// The value, or the whole record if the client names JSON and prefers nothing else.
fn respond(request: &RequestContext, record: &Record) -> Result<Response, ApiError> {
    let of_value = [response::CONTENT_TYPE, "application/*", "*/*"]
        .into_iter()
        .find_map(|range| weight(&request.headers, range));
    let mut response = match request.accepts("application/json")
        && weight(&request.headers, "application/json") >= of_value
    {
        true => response::json(&record_json(record)),
        false => response::text(response::CONTENT_TYPE, record.body.clone()),
    };
    response
        .headers_mut()
        .insert(header::ETAG, entity_tag(record.revision));
    response
        .headers_mut()
        .insert(header::VARY, header::ACCEPT.into());
    Ok(response)
}

route_query! {
    struct PutKeyQuery {
        table: StreamName = TABLE,
        lifetime_ms: Option<u64> = TTL_MS,
    }
}

async fn put_key(request: &RequestContext, query: &PutKeyQuery) -> Result<Response, ApiError> {
    refuse_log(request, &query.table).await?;
    let lifetime_ms = query.lifetime_ms;
    write(
        request,
        &query.table,
        NewRecord {
            lifetime_ms,
            ..NewRecord::new(subject(request)?, request.body.clone().into())
        },
    )
    .await
}

/// Rejects an anonymous renewal of a key that only admins may change, because a TTL would delete
/// it.
///
/// The leader checks all other changes of these keys. It cannot check this one, which does not name
/// its author.
fn check_renewal(
    request: &RequestContext,
    table: &StreamName,
    key: &Subject,
) -> Result<(), ApiError> {
    let is_anonymous =
        request.credential.is_none() && !matches!(request.client, ClientAddr::Unix(_));
    let is_problem_hook = table.as_str() == hivemind_api::registry::TABLE
        && key.as_str().starts_with(PROBLEM_HOOK_KEYS);
    let needs_admin = is_problem_hook || table.as_str() == ConsulSwitch::TABLE;
    if is_anonymous && needs_admin && request.options.region.as_str() == RegionName::GLOBAL {
        let detail =
            "an anonymous client cannot renew this key; use a credential with the admin permission";
        return Err(ApiError::new(ApiErrorKind::Forbidden, detail));
    }
    Ok(())
}

async fn renew_key(request: &RequestContext, query: &PutKeyQuery) -> Result<Response, ApiError> {
    let view = request.view()?;
    let subject = subject(request)?;
    check_renewal(request, &query.table, &subject)?;
    let Some((revision, lifetime_ms)) = request
        .expected
        .filter(|revision| *revision != Revision::ANY)
        .zip(query.lifetime_ms)
    else {
        let detail = "a renewal needs the parameter `ttl`, and the revision of the key in the header `If-Match`";
        return Err(ApiError::new(ApiErrorKind::Changed, detail));
    };
    RegionAccess::new(request)
        .propose(requests::Renew {
            stream: query.table.clone(),
            subject,
            revision,
            lifetime_ms,
        })
        .await?;
    request.respond(
        &view,
        &Written {
            revision: revision.0,
            count: 1,
        },
    )
}

async fn delete_key(request: &RequestContext, query: &TableQuery) -> Result<Response, ApiError> {
    write(
        request,
        &query.table,
        NewRecord::deletion(subject(request)?),
    )
    .await
}

async fn write(
    request: &RequestContext,
    table: &StreamName,
    record: NewRecord,
) -> Result<Response, ApiError> {
    let view = request.view()?;
    let record = NewRecord {
        expected: request.expected,
        ..record
    };
    let subject = record.subject.clone();
    let written = RegionAccess::new(request)
        .write(table, vec![record])
        .await?;
    let revision = written.ok_or_else(|| not_found(&subject))?;
    let mut response = request.respond(
        &view,
        &Written {
            revision: revision.0,
            count: 1,
        },
    )?;
    response
        .headers_mut()
        .insert(header::ETAG, entity_tag(revision));
    Ok(response)
}
