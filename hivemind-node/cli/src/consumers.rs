//! `hivemind consumer`: durable positions in streams, which several readers share.

use std::time::Duration;

use axum::http::{HeaderMap, Method};
use hivemind_api::model::{Consumer, ConsumerBody, ConsumerDetail, Consumers, FetchBody, Fetched};
use hivemind_core::regions::StreamName;
use serde_json::to_vec;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::sleep;

use super::client::{ApiClient, RecordWrite, random_id};
use super::error::CliError;
use super::history::format_time;
use super::printer::{Printer, table};
use super::record_args::{ConsumerArgs, StreamWatchArgs};
use super::record_output::record_line;
use super::streams;

/// How long the node waits for records before it answers.
const WAIT: &str = "10s";
/// The maximum number of records that a reader has at once.
const MAX_FETCH: u16 = 100;
/// The time between attempts while the node does not answer.
const RETRY_DELAY: Duration = Duration::from_secs(1);

fn path(stream: &StreamName, consumer: &StreamName) -> String {
    format!("{}/consumers/{consumer}", streams::path(stream))
}

async fn write<T: serde::de::DeserializeOwned>(
    client: &ApiClient,
    method: Method,
    path: String,
    body: &impl serde::Serialize,
) -> Result<T, CliError> {
    let body = to_vec(body).map_err(|error| CliError::Usage(error.to_string()))?;
    client
        .write(&RecordWrite { method, path, media_type: "application/json", body, condition: HeaderMap::new(), is_repeatable: false })
        .await
}

/// A table of consumers.
pub(super) fn consumer_table(consumers: &[Consumer]) -> String {
    let row = |consumer: &Consumer| {
        let numbers = [consumer.lag, consumer.pending, consumer.failed, consumer.gaps, consumer.revision];
        [consumer.name.clone(), consumer.filter.clone()].into_iter().chain(numbers.map(|number| number.to_string())).collect()
    };
    let headers = ["CONSUMER", "FILTER", "LAG", "PENDING", "FAILED", "GAPS", "REVISION"];
    table(&headers, &consumers.iter().map(row).collect::<Vec<_>>())
}

pub(super) async fn create(client: &ApiClient, args: &ConsumerArgs, printer: &Printer) -> Result<(), CliError> {
    let body = ConsumerBody {
        filter: args.filter.clone(),
        ack_timeout_s: args.ack_timeout.map(|timeout| u32::try_from(timeout.as_secs()).unwrap_or(u32::MAX)),
        max_attempts: args.max_attempts,
        max_pending: args.max_pending,
        from: args.from.clone(),
    };
    let created: ConsumerDetail = write(client, Method::PUT, path(&args.stream, &args.consumer), &body).await?;
    printer.result(&created, |created| consumer_table(std::slice::from_ref(&created.consumer)))
}

pub(super) async fn show(client: &ApiClient, stream: &StreamName, consumer: &StreamName, printer: &Printer) -> Result<(), CliError> {
    let detail: ConsumerDetail = client.get(&path(stream, consumer)).await?;
    printer.data(&detail, |detail| {
        let consumer = consumer_table(std::slice::from_ref(&detail.consumer));
        let failed = detail.failed_records.iter().map(|failed| {
            vec![format_time(Some(failed.time_ms)), failed.revision.to_string(), failed.subject.clone(), failed.attempts.to_string()]
        });
        let failed: Vec<_> = failed.collect();
        if failed.is_empty() {
            consumer
        } else {
            format!("{consumer}\n{}", table(&["FAILED AT", "REVISION", "SUBJECT", "ATTEMPTS"], &failed))
        }
    })
}

pub(super) async fn delete(client: &ApiClient, stream: &StreamName, consumer: &StreamName, printer: &Printer) -> Result<(), CliError> {
    let deleted: ConsumerDetail = write(client, Method::DELETE, path(stream, consumer), &ConsumerBody::default()).await?;
    printer.result(&deleted, |deleted| format!("deleted the consumer {}\n", deleted.consumer.name))
}

/// Prints the records of a consumer until Ctrl-C. Creates the consumer if it is missing.
pub(super) async fn watch_consumer(
    client: &ApiClient,
    consumer: &StreamName,
    args: &StreamWatchArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let consumers: Consumers = client.get(&format!("{}/consumers", streams::path(&args.stream))).await?;
    match consumers.consumers.iter().find(|existing| existing.name == consumer.as_str()) {
        None => {
            let body = ConsumerBody { filter: args.filter.clone(), from: args.from.clone(), ..ConsumerBody::default() };
            let _created: ConsumerDetail = write(client, Method::PUT, path(&args.stream, consumer), &body).await?;
        }
        Some(existing) if args.filter.as_ref().is_some_and(|filter| *filter != existing.filter) => {
            let detail = format!("{consumer} has the filter {:?}; `hivemind consumer create` changes it", existing.filter);
            return Err(CliError::Usage(detail));
        }
        Some(_) if args.from.is_some() => {
            printer.note(&format!("{consumer} continues at its position; `hivemind consumer create` changes it"))
        }
        Some(_) => {}
    }
    let signal = |kind| signal(kind).map_err(|error| CliError::Refused(format!("cannot handle signals: {error}")));
    let (mut terminate, mut interrupt) = (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
    let (id, path) = (random_id()?, format!("{}/fetch", path(&args.stream, consumer)));
    let mut reader = Reader { client, id, path, settles: args.ack, done: Vec::new(), left: args.count };
    let result = tokio::select! {
        result = reader.run(printer) => result,
        () = printer.closed() => Ok(()),
        _ = terminate.recv() => Ok(()),
        _ = interrupt.recv() => Err(CliError::Interrupted),
    };
    reader.flush().await?;
    result
}

/// Prints the records of a consumer.
struct Reader<'a> {
    client: &'a ApiClient,
    /// Distinguishes this reader from others of the same user.
    id: String,
    path: String,
    /// Whether to settle each record after it was printed.
    settles: bool,
    /// Printed records that the node does not know about yet.
    done: Vec<u64>,
    /// Stop after this number of records.
    left: Option<u64>,
}

impl Reader<'_> {
    async fn run(&mut self, printer: &Printer) -> Result<(), CliError> {
        let mut is_reported = false;
        while self.left != Some(0) {
            let max = self.left.and_then(|left| u16::try_from(left).ok()).map_or(MAX_FETCH, |left| left.min(MAX_FETCH));
            let body = FetchBody { done: self.done.clone(), max: Some(max), reader: Some(self.id.clone()), ..FetchBody::default() };
            let fetched: Fetched = match self.client.post(&format!("{}?wait={WAIT}", self.path), &body).await {
                Ok(fetched) => fetched,
                // Records that were on their way are delivered again. Nothing is lost.
                Err(CliError::NoAnswer(reason) | CliError::ResultUnknown(reason)) => {
                    if !is_reported {
                        printer.note(&format!("{reason}; reconnecting"));
                    }
                    is_reported = true;
                    sleep(RETRY_DELAY).await;
                    continue;
                }
                Err(error) => return Err(error),
            };
            is_reported = false;
            self.done.clear();
            if fetched.gap {
                printer.note("records may be missing: the limits of the stream have removed some before the consumer got them");
            }
            for delivered in fetched.records {
                let is_read = printer.line(&delivered, |delivered| record_line(&delivered.record))?;
                if !is_read {
                    return Ok(());
                }
                if self.settles {
                    self.done.push(delivered.record.revision);
                }
                self.left = self.left.map(|left| left.saturating_sub(1));
            }
        }
        Ok(())
    }

    /// Tells the node about the last printed records.
    async fn flush(&mut self) -> Result<(), CliError> {
        if self.done.is_empty() {
            return Ok(());
        }
        let body = FetchBody { done: std::mem::take(&mut self.done), max: Some(0), reader: Some(self.id.clone()), ..FetchBody::default() };
        self.client.post::<_, Fetched>(&self.path, &body).await.map(drop)
    }
}
