//! Translates the operations and queries of a region into requests to the HTTP API, and the
//! responses back.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use data_encoding::BASE64;
use hivemind_api::model::{self, ApiErrorBody, ApiErrorKind};
use hivemind_api::{ALLOW_PARTIAL, FAIL_FAST, STALE_SINCE};
use hivemind_records::{
    ConsumerConfig, ConsumerStatus, Delivery, FailedRecord, MAX_BODY_BYTES, NewRecord, Operation,
    Page, Query, ReadStart, Record, Refusal, Reply, Revision, Settlement, StreamConfig, StreamName,
    StreamStatus, Subject, SubjectFilter, Written,
};
use hivemind_types::time::Timestamp;
use http::HeaderValue;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::http_client::{HttpClient, parse};
use super::server::ApiResponse;
use crate::request::{ApiRequest, IDEMPOTENCY_KEY};
use crate::routes::{self, Route};
use crate::sending::{BoxFuture, DatedReply, Link};
use crate::{ClientError, Consistency, RegionClient};

/// How long a node may wait for records.
pub(crate) const WAIT: Duration = Duration::from_secs(30);
/// The maximum size of a request with several records.
const MAX_BATCH_BYTES: usize = 1 << 20;

/// Records that a reader of a consumer got.
type Delivered = Vec<(Delivery, Arc<Record>)>;

impl Link for HttpClient {
    fn send_operation<'a>(
        &'a self,
        client: &'a RegionClient,
        operation: &'a Operation,
        _: bool,
    ) -> BoxFuture<'a, Result<Reply, ClientError>> {
        Box::pin(self.change(&client.region, operation))
    }

    fn send_query<'a>(
        &'a self,
        client: &'a RegionClient,
        query: &'a Query,
        consistency: Consistency,
    ) -> BoxFuture<'a, Result<DatedReply, ClientError>> {
        Box::pin(self.answer(client, query, consistency))
    }
}

impl HttpClient {
    async fn change(&self, region: &str, operation: &Operation) -> Result<Reply, ClientError> {
        match operation {
            Operation::Write {
                stream,
                records,
                author: _,
                batch,
            } => self.write(region, stream, records, *batch).await,
            Operation::ConfigureStream {
                stream,
                config,
                is_new,
            } => {
                let StreamConfig {
                    is_table,
                    max_age_ms,
                    max_records,
                    max_bytes,
                } = *config;
                let body = model::StreamBody {
                    table: is_table,
                    keep_s: max_age_ms.map(seconds),
                    max_records,
                    max_bytes,
                };
                let request = routes::stream(stream)
                    .in_region(region)
                    .put()
                    .json(&body)
                    .if_revision(is_new.then_some(0));
                match self.send(&request).await {
                    Err(ClientError::Rejected(problem))
                        if problem.error_kind() == Some(ApiErrorKind::Changed) =>
                    {
                        Err(Refusal::StreamExists {
                            stream: stream.clone(),
                        }
                        .into())
                    }
                    result => result.map(|_| Reply::Done),
                }
            }
            Operation::DeleteStream { stream } => {
                self.delete(routes::stream(stream).in_region(region)).await
            }
            Operation::ConfigureConsumer {
                stream,
                consumer,
                config,
                start,
            } => {
                let ConsumerConfig {
                    filter,
                    ack_timeout_ms,
                    max_attempts,
                    max_pending,
                    secret,
                } = config;
                if secret.is_some() {
                    return Err(ClientError::NeedsNode);
                }
                let body = model::ConsumerBody {
                    filter: Some(filter.to_string()),
                    ack_timeout_s: Some(
                        u32::try_from(seconds(*ack_timeout_ms)).unwrap_or(u32::MAX),
                    ),
                    max_attempts: Some(*max_attempts),
                    max_pending: Some(*max_pending),
                    from: start.map(start_text),
                    force: false,
                };
                let path = routes::consumer(stream, consumer).in_region(region);
                self.send(&path.put().json(&body))
                    .await
                    .map(|_| Reply::Done)
            }
            Operation::DeleteConsumer { stream, consumer } => {
                self.delete(routes::consumer(stream, consumer).in_region(region))
                    .await
            }
            Operation::Renew {
                stream,
                subject,
                revision,
                lifetime_ms,
            } => {
                let route = routes::renew_key(stream, subject)
                    .in_region(region)
                    .with_ttl(Duration::from_millis(*lifetime_ms));
                match self.send(&route.post().if_revision(Some(revision.0))).await {
                    Err(ClientError::Rejected(problem)) => refused_write(problem),
                    result => result.map(|_| Reply::Done),
                }
            }
            _ => Err(ClientError::NeedsNode),
        }
    }

    async fn delete(&self, path: Route) -> Result<Reply, ClientError> {
        self.send(&path.delete()).await.map(|_| Reply::Done)
    }

    async fn write(
        &self,
        region: &str,
        stream: &StreamName,
        records: &[NewRecord],
        batch: Option<u128>,
    ) -> Result<Reply, ClientError> {
        check_sizes(records.iter().map(|record| &record.body))?;
        let path = routes::records(stream).in_region(region);
        let request = match records {
            // The content is sent as it is.
            [record] if !record.is_deletion => {
                let path = path
                    .for_subject(&record.subject)
                    .with_ttl(record.lifetime_ms.map(Duration::from_millis));
                ApiRequest {
                    body: record.body.clone(),
                    ..path.post()
                }
                .if_revision(record.expected.map(|expected| expected.0))
            }
            _ => {
                let records = records.iter().map(record_to_write).collect();
                path.post().json(&model::RecordBatch { records })
            }
        };
        let response = match batch {
            Some(batch) => {
                self.send_until_decided(&request.idempotency_key(batch))
                    .await
            }
            None => self.send(&request).await,
        };
        match response {
            Ok(response) => {
                let model::Written { revision, count } = parse(&response)?;
                Ok(Reply::Written(Written {
                    first: Revision(revision + 1 - u64::from(count).min(revision)),
                    count,
                }))
            }
            Err(ClientError::Rejected(problem)) => refused_write(problem),
            Err(error) => Err(error),
        }
    }

    pub(crate) async fn queue(
        &self,
        region: &str,
        stream: &StreamName,
        events: &[NewRecord],
        key: &str,
    ) -> Result<(), ClientError> {
        let path = routes::queue(stream).in_region(region);
        let request = match events {
            // JSON could make a large content too large.
            [
                NewRecord {
                    subject,
                    body,
                    expected: None,
                    lifetime_ms: None,
                    is_deletion: false,
                },
            ] => {
                let path = path.for_subject(subject);
                ApiRequest {
                    body: body.clone(),
                    ..path.post()
                }
            }
            _ => path.post().json(&model::RecordBatch {
                records: events.iter().map(record_to_write).collect(),
            }),
        };
        // The node refuses an empty key, and states the rule.
        let key = HeaderValue::from_str(key).unwrap_or(HeaderValue::from_static(""));
        self.send_to_first(&request.header(IDEMPOTENCY_KEY, key))
            .await
            .map(drop)
    }

    /// The revision from which on the records have arrived at `time` or later. `None` if the node
    /// does not accept the time.
    pub(crate) async fn first_since(
        &self,
        region: &str,
        stream: &StreamName,
        time: Timestamp,
        consistency: Consistency,
    ) -> Result<Option<Revision>, ClientError> {
        let time = OffsetDateTime::from_unix_timestamp_nanos(i128::from(time.0) * 1_000_000).ok();
        let Some(time) = time.and_then(|time| time.format(&Rfc3339).ok()) else {
            return Ok(None);
        };
        let path = routes::records(stream)
            .in_region(region)
            .with("from", time)
            .with("limit", 1);
        let path = path.with("consistency", consistency_text(consistency));
        let page: model::RecordPage = parse(&self.send(&path.get()).await?)?;
        Ok(Some(Revision(
            page.records
                .first()
                .map_or(page.next.saturating_add(1), |first| first.revision),
        )))
    }

    async fn answer(
        &self,
        client: &RegionClient,
        query: &Query,
        consistency: Consistency,
    ) -> Result<DatedReply, ClientError> {
        let region = &*client.region;
        let consistency = consistency_text(consistency);
        let get = async |path: Route| {
            let mut request = path.with("consistency", consistency).get();
            if self.fails_fast {
                request
                    .headers
                    .insert(FAIL_FAST, HeaderValue::from_static("true"));
            }
            self.send(&request).await
        };
        match query {
            Query::Newest {
                stream,
                filter,
                prefix,
                after,
                limit,
            } => {
                let path = routes::keys(stream)
                    .in_region(region)
                    .with("filter", filter)
                    .with("prefix", prefix);
                let response = get(path
                    .with_optional("after", after.as_ref())
                    .with("limit", limit))
                .await?;
                // A node of version 0.1.5 takes one key for a prefix.
                let is_one_key = filter.prefix('/') == filter.as_str();
                key_page(&response, client.allows_partial || is_one_key)
            }
            Query::Records {
                stream,
                filter,
                from,
                limit,
                wait,
            } => {
                let path = routes::records(stream)
                    .in_region(region)
                    .with("filter", filter);
                let path = path.with("from", start_text(*from)).with("limit", limit);
                let path = if *wait { path.waiting(WAIT) } else { path };
                if client.allows_partial
                    && matches!(from, ReadStart::Oldest | ReadStart::After(Revision(0)))
                {
                    match get(path.clone().with(ALLOW_PARTIAL, true)).await {
                        // A node of version 0.1.5 does not know the parameter, and always allows it.
                        Err(error) if error.kind() == ApiErrorKind::BadQuery => {}
                        response => return record_page(&response?),
                    }
                }
                let response = get(path).await?;
                record_page(&response)
            }
            Query::Streams {} => {
                let model::Streams { streams } =
                    parse(&get(routes::streams().in_region(region)).await?)?;
                Ok(Reply::Streams(
                    streams
                        .iter()
                        .map(stream_status)
                        .collect::<Result<_, _>>()?,
                )
                .into())
            }
            Query::Consumers { stream } => {
                let response = get(routes::consumers(stream).in_region(region)).await?;
                let model::Consumers { consumers } = parse(&response)?;
                Ok(Reply::Consumers(
                    consumers
                        .iter()
                        .map(consumer_status)
                        .collect::<Result<_, _>>()?,
                )
                .into())
            }
            Query::OneConsumer { stream, consumer } => {
                let status = match get(routes::consumer(stream, consumer).in_region(region)).await {
                    // The API does not tell a missing consumer from a missing stream.
                    Err(error) if error.kind() == ApiErrorKind::NotFound => None,
                    response => {
                        let model::ConsumerDetail { consumer, .. } = parse(&response?)?;
                        Some(consumer_status(&consumer)?)
                    }
                };
                Ok(Reply::to::<hivemind_records::requests::OneConsumer>(&status).into())
            }
            Query::FailedRecords { stream, consumer } => {
                let response = get(routes::consumer(stream, consumer).in_region(region)).await?;
                let model::ConsumerDetail { failed_records, .. } = parse(&response)?;
                let failed = failed_records.into_iter().map(failed_record);
                Ok(Reply::FailedRecords(failed.collect::<Result<_, ClientError>>()?).into())
            }
            _ => Err(ClientError::NeedsNode),
        }
    }

    /// Settles records of a consumer, and gets new ones. If `waits` is set, the node waits for
    /// them. Also returns whether there is a gap.
    ///
    /// `key` lets it get a lost response again. Otherwise its records would use up an attempt, and
    /// delay their subjects until the timeout.
    pub(crate) async fn fetch(
        &self,
        region: &str,
        (stream, consumer, reader): (&StreamName, &StreamName, &str),
        settled: &[(Revision, Settlement)],
        max: u16,
        waits: bool,
        key: u128,
    ) -> Result<(Delivered, bool), ClientError> {
        let reader = Some(reader.to_owned());
        let mut has_gap = false;
        let revisions = |wanted: Settlement| {
            settled
                .iter()
                .filter(move |(_, settlement)| *settlement == wanted)
                .map(|(revision, _)| revision.0)
        };
        let mut body = model::FetchBody {
            done: revisions(Settlement::Done).collect(),
            returned: revisions(Settlement::Returned).collect(),
            ..model::FetchBody::default()
        };
        let path = routes::fetch(stream, consumer).in_region(region);
        // One request can have only one delay for failed records.
        let mut delays: Vec<u64> = settled
            .iter()
            .filter_map(|(_, settlement)| failure_delay(*settlement))
            .collect();
        delays.sort_unstable();
        delays.dedup();
        for (number, delay) in delays.iter().enumerate() {
            body.failed = revisions(Settlement::Failed {
                retry_after_ms: *delay,
            })
            .collect();
            body.retry_after_s = Some(u32::try_from(seconds(*delay)).unwrap_or(u32::MAX));
            if number + 1 < delays.len() {
                let settled = model::FetchBody {
                    max: Some(0),
                    reader: reader.clone(),
                    ..std::mem::take(&mut body)
                };
                has_gap |= parse::<model::Fetched>(
                    &self.send(&path.clone().post().json(&settled)).await?,
                )?
                .gap;
            }
        }
        body.max = Some(max);
        body.reader = reader;
        let path = if waits { path.waiting(WAIT) } else { path };
        let request = path.post().json(&body);
        let response = if max == 0 {
            self.send(&request).await
        } else {
            self.send_until_decided(&request.idempotency_key(key)).await
        };
        let model::Fetched { records, gap } = parse(&response?)?;
        let delivered = records.into_iter().map(|delivered| {
            let record = record(delivered.record)?;
            Ok((
                Delivery {
                    revision: record.revision,
                    attempt: delivered.attempt,
                },
                record,
            ))
        });
        Ok((
            delivered.collect::<Result<_, ClientError>>()?,
            has_gap || gap,
        ))
    }
}

fn failure_delay(settlement: Settlement) -> Option<u64> {
    match settlement {
        Settlement::Failed { retry_after_ms } => Some(retry_after_ms),
        Settlement::Done | Settlement::Returned => None,
    }
}

/// A node may close the connection during a large upload, and the outcome would seem to be unknown.
pub(crate) fn check_sizes<'a>(bodies: impl Iterator<Item = &'a Bytes>) -> Result<(), ClientError> {
    let mut total = 0;
    for body in bodies {
        total += body.len();
        if body.len() > MAX_BODY_BYTES || total > MAX_BATCH_BYTES {
            let detail = format!(
                "a value can have {MAX_BODY_BYTES} bytes, and all values of a request {MAX_BATCH_BYTES}; nothing was changed"
            );
            return Err(ClientError::rejected(ApiErrorKind::TooLarge, detail));
        }
    }
    Ok(())
}

/// Rounded up, so that nothing is removed too early.
fn seconds(milliseconds: u64) -> u64 {
    milliseconds.div_ceil(1000)
}

fn consistency_text(consistency: Consistency) -> &'static str {
    match consistency {
        Consistency::Latest => "linearizable",
        Consistency::Stale => "local",
    }
}

fn start_text(start: ReadStart) -> String {
    match start {
        ReadStart::Oldest => "start".to_owned(),
        ReadStart::Newest => "new".to_owned(),
        ReadStart::After(revision) => revision.to_string(),
    }
}

fn stale_since(response: &ApiResponse) -> Option<Timestamp> {
    let time =
        OffsetDateTime::parse(response.headers.get(STALE_SINCE)?.to_str().ok()?, &Rfc3339).ok()?;
    u64::try_from(time.unix_timestamp())
        .ok()
        .map(|seconds| Timestamp(seconds * 1000))
}

fn key_page(response: &ApiResponse, allows_partial: bool) -> Result<DatedReply, ClientError> {
    let page: model::KeyPage = parse(response)?;
    if let Some(left_out) = &page.left_out
        && !allows_partial
    {
        return Err(ClientError::rejected(
            ApiErrorKind::Forbidden,
            left_out.refusal(),
        ));
    }
    let model::KeyPage {
        records,
        revision,
        next,
        ..
    } = page;
    let records = records.into_iter().map(record).collect::<Result<_, _>>()?;
    Ok(DatedReply {
        reply: Reply::Page(Page {
            records,
            through: Revision(revision),
            has_gap: false,
            has_more: next.is_some(),
        }),
        stale_since: stale_since(response),
    })
}

fn record_page(response: &ApiResponse) -> Result<DatedReply, ClientError> {
    let model::RecordPage {
        records,
        gap,
        next,
        more,
    } = parse(response)?;
    let records = records.into_iter().map(record).collect::<Result<_, _>>()?;
    Ok(DatedReply {
        reply: Reply::Page(Page {
            records,
            through: Revision(next),
            has_gap: gap.is_some(),
            has_more: more,
        }),
        stale_since: stale_since(response),
    })
}

fn failed_record(failed: model::FailedRecord) -> Result<FailedRecord, ClientError> {
    let model::FailedRecord {
        revision,
        subject,
        time_ms,
        attempts,
    } = failed;
    Ok(FailedRecord {
        revision: Revision(revision),
        subject: Subject::new(&subject)?,
        time: Timestamp(time_ms),
        attempts,
    })
}

/// The result of a write that a node refused.
fn refused_write(problem: Box<ApiErrorBody>) -> Result<Reply, ClientError> {
    match (
        problem.error_kind(),
        problem.revision,
        problem.subject.as_deref().map(Subject::new),
    ) {
        (Some(ApiErrorKind::Changed), Some(found), Some(Ok(subject))) => Err(Refusal::Conflict {
            subject,
            found: Revision(found),
        }
        .into()),
        // None of the keys that should be deleted exists.
        (Some(ApiErrorKind::NotFound), Some(0), _) => Ok(Reply::Written(Written {
            first: Revision(0),
            count: 0,
        })),
        _ => Err(ClientError::Rejected(problem)),
    }
}

fn record_to_write(record: &NewRecord) -> model::NewRecord {
    let (text, base64) = match std::str::from_utf8(&record.body) {
        _ if record.is_deletion => (None, None),
        Ok(text) => (Some(text.to_owned()), None),
        Err(_) => (None, Some(BASE64.encode(&record.body))),
    };
    model::NewRecord {
        subject: record.subject.to_string(),
        text,
        base64,
        expected: record.expected.map(|expected| expected.0),
        ttl_s: record.lifetime_ms.map(seconds),
        deleted: record.is_deletion,
    }
}

pub(crate) fn record(record: model::Record) -> Result<Arc<Record>, ClientError> {
    let body = match (record.text, record.base64) {
        (Some(text), _) => text.into_bytes(),
        (None, Some(base64)) => BASE64
            .decode(base64.as_bytes())
            .map_err(|_| ClientError::Unsupported)?,
        (None, None) => Vec::new(),
    };
    Ok(Arc::new(Record {
        revision: Revision(record.revision),
        subject: Subject::new(&record.subject)?,
        body: body.into(),
        author: record.author.into(),
        time: Timestamp(record.time_ms),
        expires: record.expires_ms.map(Timestamp),
        is_deletion: record.deleted,
    }))
}

fn stream_status(stream: &model::Stream) -> Result<StreamStatus, ClientError> {
    let model::Stream {
        name,
        table,
        keep_s,
        max_records,
        max_bytes,
        records,
        subjects,
        bytes,
        revision,
        consumers,
    } = stream;
    let max_age_ms = keep_s.map(|seconds| seconds.saturating_mul(1000));
    Ok(StreamStatus {
        name: StreamName::new(name)?,
        config: StreamConfig {
            is_table: *table,
            max_age_ms,
            max_records: *max_records,
            max_bytes: *max_bytes,
        },
        records: *records,
        subjects: *subjects,
        bytes: *bytes,
        last: Revision(*revision),
        consumers: *consumers,
    })
}

fn consumer_status(consumer: &model::Consumer) -> Result<ConsumerStatus, ClientError> {
    let model::Consumer {
        name,
        filter,
        ack_timeout_s,
        max_attempts,
        max_pending,
        revision,
        lag,
        pending,
        failed,
        gaps,
    } = consumer;
    Ok(ConsumerStatus {
        name: StreamName::new(name)?,
        config: ConsumerConfig {
            filter: SubjectFilter::new(filter)?,
            ack_timeout_ms: ack_timeout_s.saturating_mul(1000),
            max_attempts: *max_attempts,
            max_pending: *max_pending,
            secret: None,
        },
        floor: Revision(*revision),
        pending: *pending,
        lag: *lag,
        gaps: *gaps,
        failed: *failed,
    })
}
