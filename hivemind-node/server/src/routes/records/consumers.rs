//! Consumers of a stream.

use std::sync::Arc;

use axum::response::Response;
use hivemind_api::model::{
    ApiErrorKind, Consumer, ConsumerBody, ConsumerDetail, Consumers, DeliveredRecord, ExtendBody,
    FailedRecord, FetchBody, Fetched, RetriedRecords,
};
use hivemind_api::registry::TABLE;
use hivemind_client::internal::{NodeSide as _, ReaderTurns, is_fetch_useful, requests};
use hivemind_client::{ConsumerReader, Refusal};
use hivemind_core::regions::{
    ConsumerConfig, ConsumerStatus, Delivery, ReadStart, Record, Revision, Settlement, StreamName,
    SubjectFilter,
};
use hivemind_services::web_hooks::WebHook;

use super::streams::{STREAM, stream_name};
use super::{RegionAccess, Waiting, api_error, bad_path, record_json, retries};
use crate::api_error::ApiError;
use crate::operation::{Method, Operation, Route};
use crate::query::parameter::{IF_NONE_MATCH, Parameter, REGION, Rule, STREAM_PATTERN, WAIT};
use crate::query::read_start::Start;
use crate::request::context::{RequestContext, bad_body};

/// The maximum number of characters in the id of a reader.
const MAX_READER_ID: usize = 40;
/// The maximum number of records whose timeout one request starts again.
const MAX_EXTENDED: usize = 1_000;

const CONSUMER: Parameter = Parameter::in_path(
    "consumer",
    "The name of a consumer.",
    &[Rule::Pattern(STREAM_PATTERN)],
);

pub(crate) const ROUTES: &[Route] = &[
    Operation::read_records::<Consumers>(
        "/api/v1/streams/{stream}/consumers",
        "listConsumers",
        "The consumers of a stream",
    )
    .path_parameters(&[STREAM])
    .handled_by(|request| Box::pin(consumers(request))),
    Operation::read_records::<ConsumerDetail>(
        "/api/v1/streams/{stream}/consumers/{consumer}",
        "getConsumer",
        "One consumer, and the records that it could not process",
    )
    .path_parameters(&[STREAM, CONSUMER])
    .handled_by(|request| Box::pin(consumer(request))),
    Operation::write_records::<ConsumerDetail>(
        Method::Put,
        "/api/v1/streams/{stream}/consumers/{consumer}",
        "putConsumer",
        "Create a consumer, or change its settings and position",
    )
    .path_parameters(&[STREAM, CONSUMER])
    .parameters(&[REGION, IF_NONE_MATCH])
    .optional_json::<ConsumerBody>()
    .handled_by(|request| Box::pin(put_consumer(request))),
    Operation::write_records::<ConsumerDetail>(
        Method::Delete,
        "/api/v1/streams/{stream}/consumers/{consumer}",
        "deleteConsumer",
        "Delete a consumer",
    )
    .path_parameters(&[STREAM, CONSUMER])
    .handled_by(|request| Box::pin(delete_consumer(request))),
    Operation::write_records::<Fetched>(
        Method::Post,
        "/api/v1/streams/{stream}/consumers/{consumer}/fetch",
        "fetchRecords",
        "Settle records that a reader got before, and give it new ones",
    )
    .path_parameters(&[STREAM, CONSUMER])
    .parameters(&[REGION, WAIT])
    .optional_json::<FetchBody>()
    .answers_from_results()
    .handled_by(|request| Box::pin(fetch(request))),
    Operation::write_records::<ExtendBody>(
        Method::Post,
        "/api/v1/streams/{stream}/consumers/{consumer}/extend",
        "extendRecords",
        "Start the timeout of records again on which a reader still works",
    )
    .path_parameters(&[STREAM, CONSUMER])
    .required_json::<ExtendBody>()
    .answers_from_results()
    .handled_by(|request| Box::pin(extend(request))),
    Operation::write_records::<RetriedRecords>(
        Method::Post,
        "/api/v1/streams/{stream}/consumers/{consumer}/retry",
        "retryRecords",
        "Give failed records new attempts, and no others",
    )
    .path_parameters(&[STREAM, CONSUMER])
    .optional_json::<RetriedRecords>()
    .handled_by(|request| Box::pin(retry(request))),
];

/// The consumer in the path.
fn consumer_name(request: &RequestContext) -> Result<StreamName, ApiError> {
    StreamName::new(request.path_parameter(1)).map_err(bad_path)
}

/// The stream and the consumer in the path, if clients may change it. A webhook would lose changes
/// otherwise.
fn changeable_consumer(request: &RequestContext) -> Result<(StreamName, StreamName), ApiError> {
    let stream = stream_name(request)?;
    let name = consumer_name(request)?;
    if stream.as_str() == TABLE && WebHook::owns_consumer(&name) {
        let detail = format!(
            "the consumer {name} is reserved for a webhook; `hivemind hook list` shows these"
        );
        return Err(ApiError::conflict(detail));
    }
    Ok((stream, name))
}

/// The consumer in the path, if it exists.
async fn status(request: &RequestContext) -> Result<Option<ConsumerStatus>, ApiError> {
    let query = requests::OneConsumer {
        consumer: consumer_name(request)?,
        stream: stream_name(request)?,
    };
    RegionAccess::new(request).read(query).await
}

fn consumer_json(status: &ConsumerStatus) -> Consumer {
    let ConsumerConfig {
        filter,
        ack_timeout_ms,
        max_attempts,
        max_pending,
        secret: _,
    } = &status.config;
    Consumer {
        name: status.name.to_string(),
        filter: filter.to_string(),
        ack_timeout_s: ack_timeout_ms / 1000,
        max_attempts: *max_attempts,
        max_pending: *max_pending,
        revision: status.floor.0,
        lag: status.lag,
        pending: status.pending,
        failed: status.failed,
        gaps: status.gaps,
    }
}

async fn consumers(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let stream = stream_name(request)?;
    let statuses = RegionAccess::new(request)
        .read(requests::Consumers { stream })
        .await?;
    let consumers = statuses.iter().map(consumer_json).collect();
    request.respond(&view, &Consumers { consumers })
}

async fn consumer(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let name = consumer_name(request)?;
    let Some(status) = status(request).await? else {
        return Err(api_error(Refusal::NoSuchConsumer { consumer: name }.into()));
    };
    let mut consumer = consumer_json(&status);
    let query = requests::FailedRecords {
        stream: stream_name(request)?,
        consumer: name,
    };
    let failed = RegionAccess::new(request).read(query).await?;
    // Another one may have failed since the first query.
    consumer.failed = consumer.failed.max(failed.len() as u64);
    let failed_records = failed.into_iter().map(|failed| FailedRecord {
        revision: failed.revision.0,
        subject: failed.subject.to_string(),
        time_ms: failed.time.0,
        attempts: failed.attempts,
    });
    request.respond(
        &view,
        &ConsumerDetail {
            consumer,
            failed_records: failed_records.collect(),
        },
    )
}

async fn put_consumer(request: &RequestContext) -> Result<Response, ApiError> {
    let ConsumerBody {
        filter,
        ack_timeout_s,
        max_attempts,
        max_pending,
        from,
        force,
    } = request.body()?;
    let (stream, name) = changeable_consumer(request)?;
    // Settings that the client does not name stay.
    let existing = status(request).await?;
    let default = existing
        .as_ref()
        .map(|status| status.config.clone())
        .unwrap_or_default();
    let config = ConsumerConfig {
        filter: filter
            .map(|filter| SubjectFilter::new(&filter))
            .transpose()
            .map_err(bad_body)?
            .unwrap_or(default.filter),
        ack_timeout_ms: ack_timeout_s
            .map_or(default.ack_timeout_ms, |seconds| u64::from(seconds) * 1000),
        max_attempts: max_attempts.unwrap_or(default.max_attempts),
        max_pending: max_pending.unwrap_or(default.max_pending),
        secret: None,
    };
    let mut start = match from {
        Some(from) => Some(
            RegionAccess::new(request)
                .position(&stream, Start::parse(&from).map_err(bad_body)?)
                .await?,
        ),
        None => None,
    };
    let region = RegionAccess::new(request);
    let must_be_new = request.expected.is_some();
    if let (Some(existing), Some(wanted)) = (&existing, start)
        && !must_be_new
        && !force
    {
        region.require_write(stream.clone()).await?;
        start = move_without_loss(existing, wanted)?;
    }
    let is_applied = if must_be_new {
        region
            .propose(requests::CreateConsumer {
                stream,
                consumer: name,
                config,
                start,
            })
            .await?
    } else {
        region
            .propose(requests::ConfigureConsumer {
                stream,
                consumer: name,
                config,
                start,
            })
            .await?;
        true
    };
    if !is_applied {
        return Err(ApiError::new(
            ApiErrorKind::Changed,
            "this consumer exists; to change it, send the request without `If-None-Match`",
        ));
    }
    consumer(request).await
}

/// Refuses a position that could skip records which the consumer has not done. `None` if it is
/// there already.
fn move_without_loss(
    consumer: &ConsumerStatus,
    wanted: ReadStart,
) -> Result<Option<ReadStart>, ApiError> {
    let open = consumer.lag + consumer.pending;
    // Each move empties the list of failed records, and these can be anywhere before the floor.
    let at_risk = match wanted {
        ReadStart::Oldest => 0,
        ReadStart::After(revision) if revision <= consumer.floor => consumer.failed,
        ReadStart::After(_) | ReadStart::Newest => open + consumer.failed,
    };
    if at_risk > 0 {
        let detail = format!(
            "the consumer {} exists, and this position can skip its unfinished or failed records ({at_risk}); to \
             confirm that, pass --yes, or `\"force\": true` over HTTP",
            consumer.name
        );
        return Err(ApiError::conflict(detail));
    }
    // A move to the end would skip a record that has arrived since this check.
    Ok(Some(wanted).filter(|wanted| *wanted != ReadStart::Newest))
}

/// Returns the consumer as it was.
async fn delete_consumer(request: &RequestContext) -> Result<Response, ApiError> {
    let (stream, name) = changeable_consumer(request)?;
    let mut response = consumer(request).await?;
    retries::answer_ahead(request, &mut response).await;
    let command = requests::DeleteConsumer {
        stream,
        consumer: name,
    };
    RegionAccess::new(request).propose(command).await?;
    Ok(response)
}

fn reader_id(reader: Option<&str>) -> Result<String, ApiError> {
    let id = Some(reader.unwrap_or_default()).filter(|id| id.chars().count() <= MAX_READER_ID);
    id.map(|id| id.replace('#', "-"))
        .ok_or_else(|| bad_body(format!("`reader` has more than {MAX_READER_ID} characters")))
}

async fn extend(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let region = RegionAccess::new(request);
    let body = request.body::<ExtendBody>()?;
    if body.revisions.len() > MAX_EXTENDED {
        return Err(bad_body(format!(
            "`revisions` has more than {MAX_EXTENDED} entries"
        )));
    }
    let (stream, consumer) = changeable_consumer(request)?;
    let reader = format!(
        "{}#{}",
        region.client.author(),
        reader_id(body.reader.as_deref())?
    )
    .into();
    let revisions = body.revisions.iter().copied().map(Revision).collect();
    region
        .propose(requests::Extend {
            stream,
            consumer,
            reader,
            revisions,
        })
        .await?;
    request.respond(&view, &body)
}

async fn retry(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let wanted: Vec<Revision> = request
        .body::<RetriedRecords>()?
        .revisions
        .into_iter()
        .map(Revision)
        .collect();
    let (stream, consumer) = changeable_consumer(request)?;
    let region = RegionAccess::new(request);
    region.require_write(stream.clone()).await?;
    let call = region
        .client
        .retry_failed(stream.as_str(), consumer.as_str(), &wanted);
    let retried = region.write_in_time(call).await?;
    request.respond(
        &view,
        &RetriedRecords::new(retried.iter().map(|revision| revision.0)),
    )
}

async fn fetch(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let FetchBody {
        done,
        failed,
        returned,
        retry_after_s,
        max,
        reader,
    } = request.body()?;
    let id = reader_id(reader.as_deref())?;
    let failure = Settlement::Failed {
        retry_after_ms: u64::from(retry_after_s.unwrap_or_default()) * 1000,
    };
    let region = RegionAccess::new(request);
    let (stream, name) = changeable_consumer(request)?;
    let mut reader = ConsumerReader::new(region.client.clone(), stream, name, &id);
    // A fetch is a change of the region. A request that only waits for records asks for them first.
    let mut must_fetch = request.options.wait.is_zero()
        || !(done.is_empty() && failed.is_empty() && returned.is_empty());
    for (revisions, settlement) in [
        (done, Settlement::Done),
        (failed, failure),
        (returned, Settlement::Returned),
    ] {
        revisions
            .into_iter()
            .for_each(|revision| reader.settle(Revision(revision), settlement));
    }
    let max = max.unwrap_or(1);
    // The region keeps the position of a consumer.
    let waiting = Waiting::start(request, async { true }).await?;
    if !must_fetch {
        must_fetch = region
            .read_in_time(is_fetch_useful(&reader, request.options.wait))
            .await?;
        // The client only waits, and the wait is over.
        if must_fetch && max == 0 && request.retry.is_none() {
            return request.respond(
                &view,
                &Fetched {
                    records: Vec::new(),
                    gap: false,
                },
            );
        }
    }
    // A client that only waits cannot tell a turn in the last moment from the end of its wait. So
    // its next request gets that turn again.
    let mut turns = if max == 0 && !id.is_empty() {
        ReaderTurns::with_id(&reader, region.waiter_id(&id))
    } else {
        ReaderTurns::of(&reader)
    };
    let (delivered, gap) = loop {
        if must_fetch {
            // Its own future: a timeout while records are on their way would delay them until the
            // consumer's timeout.
            let delivered = region.write_in_time(reader.fetch(max)).await?;
            let has_gap = reader.take_gap();
            if max == 0 || !delivered.is_empty() || has_gap {
                break (delivered, has_gap);
            }
            // That attempt may have waited, and fetched again.
            if region.client.was_repeated() && !request.options.wait.is_zero() {
                continue;
            }
        }
        match waiting
            .wait_for(request, turns.ready(&mut reader))
            .await
            .transpose()
            .map_err(api_error)?
        {
            // The client only waits, and may be gone. Its next fetch gets the records, and the news
            // of a gap.
            Some(true) if max == 0 => break (Vec::new(), false),
            Some(has_records) => must_fetch = has_records,
            None => break (Vec::new(), false),
        }
    };
    let record = |(delivery, record): (Delivery, Arc<Record>)| DeliveredRecord {
        record: record_json(&record),
        attempt: delivery.attempt,
    };
    request.respond(
        &view,
        &Fetched {
            records: delivered.into_iter().map(record).collect(),
            gap,
        },
    )
}
