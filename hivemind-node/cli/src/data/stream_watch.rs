//! `hivemind stream watch`: prints the records of a stream, alone or as a reader of a consumer.

use std::ops::ControlFlow;
use std::time::Duration;

use clap::Args;
use hivemind_api::model::{ConsumerBody, ConsumerDetail, Consumers, FetchBody, Fetched};
use hivemind_client::{ApiRequest, ServerSentEvent, percent_encoded};
use hivemind_core::regions::StreamName;
use hivemind_supervisor::Backoff;
use http::Method;
use tokio::signal::unix::{SignalKind, signal};

use super::consumers::consumer_path;
use super::record_output::{print_received, record_line};
use crate::connection::client::{ApiClient, random_id};
use crate::connection::event_follower::{Reconnection, follow};
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// How long the node waits for records before it answers.
const WAIT: &str = "10s";
/// The maximum number of records that a reader has at once.
const MAX_FETCH: u16 = 100;
/// The time between attempts while the node does not answer.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Arguments of `hivemind stream watch`.
#[derive(Clone, Debug, Args)]
pub struct StreamWatchArgs {
    /// Stream
    #[arg(value_parser = StreamName::new)]
    pub stream: StreamName,
    /// Where to start: start, new, after a revision, or at a time such as 10min or 2026-12-24T18:00Z. Default: new, and for a new consumer start
    #[arg(long, value_name = "start|new|REVISION|TIME")]
    pub from: Option<String>,
    /// Only these subjects. `*` stands for one part, and a final `>` for all remaining ones
    #[arg(long, value_name = "FILTER")]
    pub filter: Option<String>,
    /// Read with this consumer: each record goes to one of its readers. Creates it if it is missing
    #[arg(long, value_name = "NAME", value_parser = StreamName::new)]
    pub consumer: Option<StreamName>,
    /// Acknowledge each record after it was printed. Otherwise acknowledge it over the HTTP API, or it is delivered again
    #[arg(long, requires = "consumer")]
    pub ack: bool,
    /// Stop after this number of records
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub count: Option<u64>,
}

/// Prints records until Ctrl-C.
pub(crate) async fn watch(client: &ApiClient, args: &StreamWatchArgs, printer: &Printer) -> Result<(), CliError> {
    if let Some(consumer) = &args.consumer {
        return watch_consumer(client, consumer, args, printer).await;
    }
    let from = args.from.as_deref().unwrap_or("new");
    let filter = args.filter.as_ref().map(|filter| format!("&filter={}", percent_encoded(filter))).unwrap_or_default();
    let path = format!("/api/v1/streams/{}/records?from={}{filter}", args.stream, percent_encoded(from));
    let open = async |after: &mut Option<String>| client.stream(&path, after.as_deref()).await;
    let mut left = args.count;
    let print = |event: &ServerSentEvent| {
        let is_record = print_received(client, printer, event)?;
        left = left.map(|left| left - u64::from(is_record));
        Ok(if left == Some(0) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    };
    follow(client, printer, None, open, print).await
}

/// Prints the records of a consumer until Ctrl-C. Creates the consumer if it is missing.
async fn watch_consumer(client: &ApiClient, consumer: &StreamName, args: &StreamWatchArgs, printer: &Printer) -> Result<(), CliError> {
    let consumers: Consumers = client.get(&format!("/api/v1/streams/{}/consumers", args.stream)).await?;
    match consumers.consumers.iter().find(|existing| existing.name == consumer.as_str()) {
        None => {
            let body = ConsumerBody { filter: args.filter.clone(), from: args.from.clone(), ..ConsumerBody::default() };
            let _created: ConsumerDetail =
                client.write_once(ApiRequest::new(Method::PUT, consumer_path(&args.stream, consumer)).json(&body)).await?;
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
    let (id, path) = (format!("{:032x}", random_id()?), format!("{}/fetch", consumer_path(&args.stream, consumer)));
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
        let mut reconnection = Reconnection::new(printer, Backoff::new(RETRY_DELAY, RETRY_DELAY));
        while self.left != Some(0) {
            let max = self.left.and_then(|left| u16::try_from(left).ok()).map_or(MAX_FETCH, |left| left.min(MAX_FETCH));
            let body = FetchBody { done: self.done.clone(), max: Some(max), reader: Some(self.id.clone()), ..FetchBody::default() };
            let fetched: Fetched = match self.client.post(&format!("{}?wait={WAIT}", self.path), &body).await {
                Ok(fetched) => fetched,
                // Records that were on their way are delivered again. Nothing is lost.
                Err(CliError::NoAnswer(reason) | CliError::ResultUnknown(reason)) => {
                    reconnection.wait(&reason).await;
                    continue;
                }
                Err(error) => return Err(error),
            };
            reconnection.connected();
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
        self.client.post::<Fetched>(&self.path, &body).await.map(drop)
    }
}
