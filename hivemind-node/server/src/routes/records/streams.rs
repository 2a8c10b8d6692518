//! Streams, and the records in them.

use axum::response::Response;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hivemind_api::model::{
    self, KeptVersions, RecordBatch, RecordPage, Stream, StreamBody, Streams, Written,
};
use hivemind_client::Refusal;
use hivemind_client::internal::requests;
use hivemind_core::regions::{
    DEFAULT_TABLE, NewRecord, ReadStart, Revision, StreamConfig, StreamName, StreamStatus, Subject,
};
use hivemind_core::time::Timestamp;
use hivemind_core::wire::access::Right;

use super::queries::{LifetimeQuery, RecordsQuery};
use super::reader_rights::ReaderRights;
use super::{
    KEY_PATTERN, RegionAccess, Selection, Waiting, api_error, bad_path, entity_tag, gap,
    record_json, record_stream, retries,
};
use crate::api_error::ApiError;
use crate::operation::handler::WithQuery;
use crate::operation::{Method, Operation, RequestBody, Route};
use crate::query::parameter::{
    IF_MATCH, IF_NONE_MATCH, Parameter, RECORD_CONSISTENCY, REGION, Rule, STREAM_PATTERN, WAIT,
};
use crate::query::read_start::Start;
use crate::request::context::{RequestContext, bad_body};

pub(super) const STREAM: Parameter = Parameter::in_path(
    "stream",
    "The name of a stream or table.",
    &[Rule::Pattern(STREAM_PATTERN)],
);
pub(super) const SUBJECT: Parameter = Parameter::in_path(
    "subject",
    "What the record is about: parts with dots between them, or with slashes in a table.",
    &[Rule::Pattern(KEY_PATTERN)],
);

pub(crate) const ROUTES: &[Route] = &[
    Operation::read_records::<Streams>("/api/v1/streams", "listStreams", "The streams and tables")
        .handled_by(|request| Box::pin(streams(request))),
    Operation::read_records::<Stream>("/api/v1/streams/{stream}", "getStream", "One stream")
        .path_parameters(&[STREAM])
        .handled_by(|request| Box::pin(stream(request))),
    Operation::write_records::<Stream>(
        Method::Put,
        "/api/v1/streams/{stream}",
        "putStream",
        "Create a stream, or change its limits",
    )
    .path_parameters(&[STREAM])
    .parameters(&[REGION, IF_NONE_MATCH])
    .optional_json::<StreamBody>()
    .handled_by(|request| Box::pin(put_stream(request))),
    Operation::write_records::<Stream>(
        Method::Delete,
        "/api/v1/streams/{stream}",
        "deleteStream",
        "Delete a stream with its records and consumers",
    )
    .right(Right::Admin)
    .path_parameters(&[STREAM])
    .handled_by(|request| Box::pin(delete_stream(request))),
    Operation::read_records::<KeptVersions>(
        "/api/v1/streams/{stream}/versions",
        "getVersions",
        "How many former values of each key stay",
    )
    .path_parameters(&[STREAM])
    .parameters(&[REGION])
    .handled_by(|request| Box::pin(versions(request))),
    Operation::write_records::<KeptVersions>(
        Method::Put,
        "/api/v1/streams/{stream}/versions",
        "putVersions",
        "Set how many former values of each key stay",
    )
    .path_parameters(&[STREAM])
    .required_json::<KeptVersions>()
    .answers_from_results()
    .handled_by(|request| Box::pin(put_versions(request))),
    Operation::read_records::<model::Histogram>(
        "/api/v1/streams/{stream}/rate",
        "getRate",
        "The numbers of new records in the last five minutes",
    )
    .path_parameters(&[STREAM])
    .handled_by(|request| Box::pin(rate(request))),
    Operation::read_records::<RecordPage>(
        "/api/v1/streams/{stream}/records",
        "listRecords",
        "Records in the order of their revisions",
    )
    .path_parameters(&[STREAM])
    .parameters(&[REGION, WAIT, RECORD_CONSISTENCY])
    .stream("Records as events `record`, by default only new ones. An event `gap` reports missing ones. Event ids are revisions; \
             `Last-Event-ID` resumes the stream.")
    .handled(&WithQuery(|request, query| {
        Box::pin(records(request, query))
    })),
    Operation::write_records::<Written>(
        Method::Post,
        "/api/v1/streams/{stream}/records",
        "appendRecords",
        "Write records: all of them or none",
    )
    .path_parameters(&[STREAM])
    .batch_json::<RecordBatch>()
    .answers_from_results()
    .handled_by(|request| Box::pin(append_batch(request))),
    Operation::write_records::<Written>(
        Method::Post,
        "/api/v1/streams/{stream}/records/{*subject}",
        "appendRecord",
        "Write one record",
    )
    .path_parameters(&[STREAM, SUBJECT])
    .parameters(&[REGION, IF_MATCH, IF_NONE_MATCH])
    .body(RequestBody::Content)
    .answers_from_results()
    .handled(&WithQuery(|request, query| {
        Box::pin(append_record(request, query))
    })),
];

/// The stream in the path.
pub(super) fn stream_name(request: &RequestContext) -> Result<StreamName, ApiError> {
    StreamName::new(request.path_parameter(0)).map_err(bad_path)
}

async fn streams(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let streams = RegionAccess::new(request).streams().await?;
    request.respond(
        &view,
        &Streams {
            streams: streams.iter().map(stream_json).collect(),
        },
    )
}

async fn stream(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let name = stream_name(request)?;
    let region = RegionAccess::new(request);
    let streams = region.streams().await?;
    if let Some(stream) = streams.iter().find(|stream| stream.name == name) {
        return request.respond(&view, &stream_json(stream));
    }
    // The list also leaves out what the client may not read. Then this fails with the missing grant.
    let stream = name.clone();
    region.read(requests::Consumers { stream }).await?;
    Err(api_error(Refusal::NoSuchStream { stream: name }.into()))
}

fn stream_json(status: &StreamStatus) -> Stream {
    let StreamConfig {
        is_table,
        max_age_ms,
        max_records,
        max_bytes,
    } = status.config;
    Stream {
        name: status.name.to_string(),
        table: is_table,
        keep_s: max_age_ms.map(|age| age / 1000),
        max_records,
        max_bytes,
        records: status.records,
        subjects: status.subjects,
        bytes: status.bytes,
        revision: status.last.0,
        consumers: status.consumers,
    }
}

async fn put_stream(request: &RequestContext) -> Result<Response, ApiError> {
    let StreamBody {
        table,
        keep_s,
        max_records,
        max_bytes,
    } = request.body()?;
    let name = stream_name(request)?;
    if name.as_str() == hivemind_api::registry::TABLE && !table {
        return Err(ApiError::conflict(
            "`registry` is a table, which the first entry of the registry creates; choose another name",
        ));
    }
    if name.as_str() == hivemind_core::regions::EVENTS && table {
        return Err(ApiError::conflict(
            "`events` is a log, which the first event of a host creates; choose another name",
        ));
    }
    let default = if table {
        StreamConfig::table()
    } else {
        StreamConfig::log(None)
    };
    let config = StreamConfig {
        is_table: table,
        max_age_ms: keep_s
            .map(|seconds| seconds.saturating_mul(1000))
            .or(default.max_age_ms),
        max_records: max_records.or(default.max_records),
        max_bytes: max_bytes.or(default.max_bytes),
    };
    let region = RegionAccess::new(request);
    let is_new = request.expected.is_some();
    // A request that only lowers limits drops the versions, so that a client can remove former values.
    let raises_limit =
        config.max_age_ms > default.max_age_ms || config.max_bytes > default.max_bytes;
    if table && raises_limit && !is_new {
        keep_default_versions(&region, &name).await?;
    }
    region
        .propose(requests::ConfigureStream {
            stream: name,
            config,
            is_new,
        })
        .await?;
    stream(request).await
}

/// A table loses its default number of versions with its default limits, unless that number is set.
async fn keep_default_versions(
    region: &RegionAccess<'_>,
    table: &StreamName,
) -> Result<(), ApiError> {
    let has_default_limits = region
        .streams()
        .await?
        .iter()
        .any(|found| found.name == *table && found.config == StreamConfig::table());
    if !has_default_limits {
        return Ok(());
    }
    let versions = region
        .read(requests::Versions {
            stream: table.clone(),
        })
        .await?;
    if versions > 0 {
        region
            .propose(requests::KeepVersions {
                stream: table.clone(),
                versions,
            })
            .await?;
    }
    Ok(())
}

/// Returns the stream as it was.
async fn delete_stream(request: &RequestContext) -> Result<Response, ApiError> {
    let name = stream_name(request)?;
    if name.as_str() == DEFAULT_TABLE {
        return Err(ApiError::conflict(format!(
            "the table {name} always exists; delete its keys instead"
        )));
    }
    let mut response = stream(request).await?;
    retries::answer_ahead(request, &mut response).await;
    RegionAccess::new(request)
        .propose(requests::DeleteStream { stream: name })
        .await?;
    Ok(response)
}

async fn versions(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let region = RegionAccess::new(request);
    let versions = region
        .read(requests::Versions {
            stream: stream_name(request)?,
        })
        .await?;
    request.respond(&view, &KeptVersions { versions })
}

async fn rate(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let region = RegionAccess::new(request);
    let step_ms = 10_000;
    let steps = 30;
    let start_ms = request
        .app
        .handle
        .wall_time()
        .0
        .saturating_sub(steps * step_ms);
    let times = (0..=steps)
        .map(|step| Timestamp(start_ms + step * step_ms))
        .collect();
    let counts = region
        .read(requests::CountRecords {
            stream: stream_name(request)?,
            times,
        })
        .await?;
    request.respond(
        &view,
        &model::Histogram {
            start_ms,
            step_ms,
            counts,
            failures: Vec::new(),
        },
    )
}

async fn put_versions(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let region = RegionAccess::new(request);
    let kept = request.body::<KeptVersions>()?;
    region
        .propose(requests::KeepVersions {
            stream: stream_name(request)?,
            versions: kept.versions,
        })
        .await?;
    request.respond(&view, &kept)
}

async fn records(request: &RequestContext, query: &RecordsQuery) -> Result<Response, ApiError> {
    let view = request.view()?;
    let name = stream_name(request)?;
    if request.wants_stream() {
        return record_stream::start_log(request, query, name).await;
    }
    let region = RegionAccess::new(request).allow_partial(query.allows_partial);
    let selection = Selection {
        stream: name,
        filter: query.filter.clone(),
        limit: query.limit,
    };
    let from = region
        .position(
            &selection.stream,
            query.from.unwrap_or(Start::Position(ReadStart::Oldest)),
        )
        .await?;
    // The first read checks the position, also for a client that does not wait. An unknown one is a
    // gap.
    let waiting = Waiting::start(request, async { true }).await?;
    let mut page = region.read_first(&selection, from).await?;
    // A watcher of a prefix continues with a wider filter, and checks its own keys. It gets a gap
    // when a protection changes.
    if matches!(from, ReadStart::Oldest | ReadStart::After(Revision(0))) {
        region
            .check_list(&selection.records(), Some(page.through))
            .await?;
    }
    if page.records.is_empty() && !page.has_gap {
        let mut cursor = selection.cursor_after(page.through);
        let mut rights = ReaderRights::new(request, selection.stream.clone());
        let next = async {
            tokio::select! {
                next = cursor.wait(&region.client, selection.limit as u32) => Some(next),
                () = rights.until_narrowed() => None,
            }
        };
        match waiting.wait_for(request, next).await.flatten() {
            Some(next) => page = next.map_err(api_error)?,
            // Records of other subjects may have moved the position.
            None => page.through = cursor.position().unwrap_or(page.through),
        }
    }
    let after = match from {
        ReadStart::After(revision) => Some(revision),
        ReadStart::Oldest | ReadStart::Newest => None,
    };
    let records = page
        .records
        .iter()
        .map(|record| record_json(record))
        .collect();
    let gap = page.has_gap.then(|| gap(after, &page));
    request.respond(
        &view,
        &RecordPage {
            records,
            gap,
            next: page.through.0,
            more: page.has_more,
        },
    )
}

async fn append_record(
    request: &RequestContext,
    query: &LifetimeQuery,
) -> Result<Response, ApiError> {
    let subject = Subject::new(request.path_parameter(1)).map_err(bad_path)?;
    let lifetime_ms = query.lifetime_ms;
    let expected = request.expected;
    write(
        request,
        vec![NewRecord {
            lifetime_ms,
            expected,
            ..NewRecord::new(subject, request.body.clone().into())
        }],
    )
    .await
}

async fn append_batch(request: &RequestContext) -> Result<Response, ApiError> {
    let RecordBatch { records } = request.body()?;
    write(
        request,
        records
            .into_iter()
            .map(new_record)
            .collect::<Result<_, _>>()?,
    )
    .await
}

pub(super) fn new_record(record: model::NewRecord) -> Result<NewRecord, ApiError> {
    let model::NewRecord {
        subject,
        text,
        base64,
        expected,
        ttl_s,
        deleted,
    } = record;
    let body = match (text, base64) {
        (Some(_), Some(_)) => {
            return Err(bad_body(format!(
                "the record {subject} has both `text` and `base64`"
            )));
        }
        (Some(text), None) => text.into_bytes(),
        (None, Some(base64)) => STANDARD
            .decode(base64)
            .map_err(|error| bad_body(format!("`base64` of the record {subject}: {error}")))?,
        (None, None) => Vec::new(),
    };
    if deleted && !body.is_empty() {
        return Err(bad_body(format!(
            "the record {subject} is a deletion, but has a content"
        )));
    }
    Ok(NewRecord {
        subject: Subject::new(&subject).map_err(bad_body)?,
        body: body.into(),
        expected: expected.map(Revision),
        lifetime_ms: ttl_s.map(|seconds| seconds.saturating_mul(1000)),
        is_deletion: deleted,
    })
}

async fn write(request: &RequestContext, records: Vec<NewRecord>) -> Result<Response, ApiError> {
    let view = request.view()?;
    let region = RegionAccess::new(request);
    let written = region.write_batch(&stream_name(request)?, records).await?;
    // Deletions of keys that do not exist write nothing.
    let nothing = || ApiError {
        revision: Some(0),
        ..ApiError::not_found("none of these keys exists")
    };
    let revision = written.last().ok_or_else(nothing)?;
    let mut response = request.respond(
        &view,
        &Written {
            revision: revision.0,
            count: written.count,
        },
    )?;
    response
        .headers_mut()
        .insert(axum::http::header::ETAG, entity_tag(revision));
    Ok(response)
}
