//! A worker: it calls a function for each record of a consumer, and settles the record by the result.

use std::convert::Infallible;
use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use hivemind_records::internal::requests;
use hivemind_supervisor::Backoff;
use tokio::time::sleep;

use crate::sending::Requests as _;
use crate::{
    ApiErrorKind, ClientError, Consistency, ConsumerConfig, ConsumerReader, RETRY_DELAY, Record, RegionClient, Revision, Settlement,
    StreamName, milliseconds,
};

/// The time before a record is delivered again whose attempt with this number has failed: 1 s, and then twice as long, up to a minute.
pub fn retry_delay(attempt: u32) -> Duration {
    Backoff::new(Duration::from_secs(1), Duration::from_mins(1)).delay_after(attempt)
}

/// A record for a worker.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Job {
    /// The record as it was written.
    pub record: Arc<Record>,
    /// How often it was delivered, including this time.
    pub attempt: u32,
    /// Whether the limits of the stream have removed earlier records that no worker got.
    pub follows_gap: bool,
}

impl RegionClient {
    /// Calls `work` for each record of a consumer, one at a time. It creates the consumer if that is missing, and outlasts failures of the
    /// cluster. Several workers can share a consumer. Each record reaches one of them at least once, in the order of its subject.
    ///
    /// `work` may take any time, but must not block its thread. If it fails, the record comes again [after a growing delay](retry_delay),
    /// until the consumer lists it as failed. Drop the future to stop: the current record then comes again after the consumer's timeout.
    ///
    /// ```no_run
    /// # use hivemind_client::{ClientError, RegionClient};
    /// # async fn example(region: RegionClient) -> Result<(), ClientError> {
    /// # async fn send_invoice(_order: &[u8]) -> std::io::Result<()> { Ok(()) }
    /// region.consume("orders", "billing", async |job| send_invoice(&job.record.body).await).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// It returns only with a [`ClientError`] that waiting does not end, for example because the stream was deleted.
    pub async fn consume<F, E>(&self, stream: &str, consumer: &str, mut work: impl FnMut(Job) -> F) -> Result<Infallible, ClientError>
    where
        F: Future<Output = Result<(), E>>,
        E: Display,
    {
        let mut worker = Box::pin(Worker::start(self, StreamName::new(stream)?, StreamName::new(consumer)?)).await?;
        loop {
            let job = Box::pin(worker.next()).await?;
            let outcome = tokio::select! {
                outcome = work(job.clone()) => outcome.map_err(|error| error.to_string()),
                never = Box::pin(worker.keep(job.record.revision)) => match never {},
            };
            worker.settle(&job, outcome);
        }
    }

    /// Gives records on the consumer's list of failed ones new attempts: those with these revisions, or else all. Returns their revisions.
    /// No other record is delivered again.
    ///
    /// # Errors
    /// [`ClientError`], also if one of the revisions is not on the list.
    pub async fn retry_failed(&self, stream: &str, consumer: &str, revisions: &[Revision]) -> Result<Vec<Revision>, ClientError> {
        let stream = StreamName::new(stream)?;
        let consumer = StreamName::new(consumer)?;
        let query = requests::FailedRecords { stream: stream.clone(), consumer: consumer.clone() };
        let failed = self.read(query, Consistency::Latest).await?;
        let mut chosen: Vec<Revision> = failed.iter().map(|failed| failed.revision).collect();
        if let Some(other) = revisions.iter().find(|revision| !chosen.contains(revision)) {
            let detail = format!("{other} is not a failed record; `hivemind consumer show {stream} {consumer}` lists these");
            return Err(ClientError::rejected(ApiErrorKind::NotFound, detail));
        }
        chosen.retain(|revision| revisions.is_empty() || revisions.contains(revision));
        let mut reader = self.consumer(stream, consumer);
        for revision in &chosen {
            reader.settle(*revision, Settlement::Returned);
        }
        reader.flush().await?;
        Ok(chosen)
    }

    /// The settings of a consumer, which is created if it is missing.
    async fn consumer_config(&self, stream: &StreamName, consumer: &StreamName) -> Result<ConsumerConfig, ClientError> {
        let query = requests::Consumers { stream: stream.clone() };
        let all = self.read(query, Consistency::Latest).await?;
        if let Some(existing) = all.into_iter().find(|status| status.name == *consumer) {
            return Ok(existing.config);
        }
        let config = ConsumerConfig::default();
        let create =
            requests::ConfigureConsumer { stream: stream.clone(), consumer: consumer.clone(), config: config.clone(), start: None };
        self.propose(create).await.map(|_| config)
    }
}

struct Worker<'a> {
    client: &'a RegionClient,
    reader: ConsumerReader,
    ack_timeout: Duration,
}

impl<'a> Worker<'a> {
    async fn start(client: &'a RegionClient, stream: StreamName, consumer: StreamName) -> Result<Self, ClientError> {
        let mut has_answered = false;
        let config = loop {
            match client.consumer_config(&stream, &consumer).await {
                Err(error) if client.outlasts(&error, has_answered) => sleep(RETRY_DELAY).await,
                config => break config?,
            }
            has_answered = true;
        };
        Ok(Worker { client, reader: client.consumer(stream, consumer), ack_timeout: Duration::from_millis(config.ack_timeout_ms) })
    }

    /// Sends the last result, and waits for a record.
    async fn next(&mut self) -> Result<Job, ClientError> {
        loop {
            match self.reader.next(1).await {
                Err(error) if self.client.outlasts(&error, true) => sleep(RETRY_DELAY).await,
                records => {
                    let (delivery, record) = records?.remove(0);
                    return Ok(Job { record, attempt: delivery.attempt, follows_gap: self.reader.take_gap() });
                }
            }
        }
    }

    /// Keeps a record from timing out.
    async fn keep(&self, revision: Revision) -> Infallible {
        let interval = self.ack_timeout / 4;
        let revisions = [revision];
        let mut pause = interval;
        loop {
            sleep(pause).await;
            let extension = self.reader.extend(&revisions);
            let result = match self.client.http() {
                // A node that is paused or cut off must not use up the time.
                Some(http) => http.or_next_node(self.ack_timeout / 5, extension).await,
                None => extension.await,
            };
            // At worst, the record is delivered again. The next fetch reports an error that lasts.
            pause = if result.is_err_and(|error| error.is_temporary()) { interval.min(RETRY_DELAY) } else { interval };
        }
    }

    fn settle(&mut self, Job { record, attempt, .. }: &Job, outcome: Result<(), String>) {
        let Err(error) = outcome else { return self.reader.settle(record.revision, Settlement::Done) };
        tracing::warn!(revision = %record.revision, subject = %record.subject, attempt, error, "a worker could not process a record");
        self.reader.settle(record.revision, Settlement::Failed { retry_after_ms: milliseconds(retry_delay(*attempt)) });
    }
}
