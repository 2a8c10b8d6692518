//! A worker: it calls a function for each record of a consumer, and settles the record by the
//! result.
//!
//! A task talks to the region, and the caller runs the function. The task never waits for a record
//! and takes it in the same request. A stop cancels only the wait, so the worker knows each record
//! that it has, and can return it.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::fmt::Display;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use hivemind_base::supervisor::Backoff;
use hivemind_records::requests;
use tokio::sync::mpsc;
use tokio::time::sleep;

use crate::retry_policy::Attempts;
use crate::sending::Requests as _;
use crate::stop::Stop;
use crate::{
    ApiErrorKind, ClientError, Consistency, ConsumerReader, RETRY_DELAY, Record, RegionClient,
    Revision, Settlement, StreamName, WRITE_REPETITION, milliseconds,
};
use hivemind_records::ConsumerConfig;

/// The maximum number of results in one request.
const MAX_SETTLED: usize = 1_000;

/// The time before a record is delivered again whose attempt with this number has failed: 1 s, and
/// then twice as long, up to a minute.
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
    /// Calls `work` for each record of a consumer, one at a time. It creates the consumer if that
    /// is missing, and outlasts failures of the cluster. Several workers can share a consumer. Each
    /// record reaches one of them at least once, in the order of its subject.
    ///
    /// `work` may take any time, but must not block its thread. If it fails, the record comes again
    /// [after a growing delay](retry_delay), unless the consumer has a limit of attempts. If the future
    /// is dropped, a task returns the current record without the loss of an attempt.
    /// [`consume_until`](Self::consume_until) finishes that record first.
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
    /// It returns only with a [`ClientError`] that waiting does not end, for example because the
    /// stream was deleted.
    pub async fn consume<F, E>(
        &self,
        stream: &str,
        consumer: &str,
        work: impl FnMut(Job) -> F,
    ) -> Result<Infallible, ClientError>
    where
        F: Future<Output = Result<(), E>>,
        E: Display,
    {
        self.consume_until(stream, consumer, pending::<()>(), work)
            .await?;
        unreachable!("a worker without a stop ends only with an error")
    }

    /// Like [`consume`](Self::consume), and stops in order when `stop` completes: `work` finishes
    /// its record, and the region gets the result. A record that was not begun is returned at once,
    /// and loses no attempt. Stop an embedded node only after this has returned.
    ///
    /// ```no_run
    /// # use hivemind_client::{ClientError, RegionClient};
    /// # async fn example(region: RegionClient) -> Result<(), ClientError> {
    /// # async fn send_invoice(_order: &[u8]) -> std::io::Result<()> { Ok(()) }
    /// let stop = tokio::signal::ctrl_c();
    /// region.consume_until("orders", "billing", stop, async |job| send_invoice(&job.record.body).await).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// Those of `consume`, and the last error if the region does not confirm the last result for 15
    /// s. That record may then come again.
    pub async fn consume_until<F, E>(
        &self,
        stream: &str,
        consumer: &str,
        stop: impl Future,
        mut work: impl FnMut(Job) -> F,
    ) -> Result<(), ClientError>
    where
        F: Future<Output = Result<(), E>>,
        E: Display,
    {
        let stream = StreamName::new(stream)?;
        let consumer = StreamName::new(consumer)?;
        Stop::on(stop, |stop| async move {
            let Some(worker) = stop
                .interrupting(Box::pin(Worker::start(self, stream, consumer)))
                .await
                .transpose()?
            else {
                return Ok(());
            };
            let (job_sender, mut jobs) = mpsc::channel(1);
            let (results, result_receiver) = mpsc::channel(1);
            // Not supervised: this call returns its error. It outlives a dropped call only to settle the last record.
            let task = tokio::spawn(worker.run(stop.clone(), job_sender, result_receiver));
            while let Some(job) = jobs.recv().await {
                // The region reports a gap only once, so the next worker would not learn of it.
                if stop.is_requested() && !job.follows_gap {
                    break;
                }
                let attempt = Attempt {
                    job: job.clone(),
                    results: &results,
                };
                let outcome = work(job).await;
                attempt.report(outcome.map_err(|error| error.to_string()));
            }
            drop(results);
            task.await.unwrap_or(Err(ClientError::OutcomeUnknown))
        })
        .await
    }

    /// Gives records on the consumer's list of failed ones new attempts: those with these
    /// revisions, or else all. Returns their revisions. No other record is delivered again.
    ///
    /// # Errors
    /// [`ClientError`], also if one of the revisions is not on the list.
    pub async fn retry_failed(
        &self,
        stream: &str,
        consumer: &str,
        revisions: &[Revision],
    ) -> Result<Vec<Revision>, ClientError> {
        self.settle_failed(stream, consumer, revisions, Settlement::Returned)
            .await
    }

    /// Like [`retry_failed`](Self::retry_failed), but gives the records up.
    ///
    /// # Errors
    /// [`ClientError`], also if one of the revisions is not on the list.
    pub async fn drop_failed(
        &self,
        stream: &str,
        consumer: &str,
        revisions: &[Revision],
    ) -> Result<Vec<Revision>, ClientError> {
        self.settle_failed(stream, consumer, revisions, Settlement::Done)
            .await
    }

    async fn settle_failed(
        &self,
        stream: &str,
        consumer: &str,
        revisions: &[Revision],
        settlement: Settlement,
    ) -> Result<Vec<Revision>, ClientError> {
        let stream = StreamName::new(stream)?;
        let consumer = StreamName::new(consumer)?;
        let query = requests::FailedRecords {
            stream: stream.clone(),
            consumer: consumer.clone(),
        };
        let mut reader = self.consumer(stream.clone(), consumer.clone());
        let mut settled = BTreeSet::new();
        // A response has only the newest failed records, so settling these brings the others into
        // view. A record that fails again meanwhile stays on the list.
        loop {
            let failed = self.read(query.clone(), Consistency::Latest).await?;
            let listed = BTreeSet::from_iter(failed.iter().map(|failed| failed.revision));
            if let Some(other) = revisions.iter().find(|revision| !listed.contains(revision)) {
                let detail = format!(
                    "{other} is not a failed record; `hivemind consumer show {stream} {consumer}` lists these"
                );
                return Err(ClientError::rejected(ApiErrorKind::NotFound, detail));
            }
            let chosen = match revisions {
                [] => Vec::from_iter(listed.difference(&settled).copied()),
                _ => revisions.to_vec(),
            };
            for batch in chosen.chunks(MAX_SETTLED) {
                for revision in batch {
                    reader.settle(*revision, settlement);
                }
                reader.flush().await?;
            }
            settled.extend(&chosen);
            if chosen.is_empty() || !revisions.is_empty() {
                return Ok(Vec::from_iter(settled));
            }
        }
    }

    /// The settings of a consumer, which is created if it is missing.
    async fn consumer_config(
        &self,
        stream: &StreamName,
        consumer: &StreamName,
    ) -> Result<ConsumerConfig, ClientError> {
        let query = requests::OneConsumer {
            stream: stream.clone(),
            consumer: consumer.clone(),
        };
        if let Some(existing) = self.read(query, Consistency::Latest).await? {
            return Ok(existing.config);
        }
        let config = ConsumerConfig::default();
        let create = requests::ConfigureConsumer {
            stream: stream.clone(),
            consumer: consumer.clone(),
            config: config.clone(),
            start: None,
        };
        self.propose(create).await.map(|_| config)
    }
}

/// A record on which the function of the application works.
struct Attempt<'a> {
    job: Job,
    results: &'a mpsc::Sender<Settlement>,
}

impl Attempt<'_> {
    fn report(&self, outcome: Result<(), String>) {
        let Job {
            record, attempt, ..
        } = &self.job;
        let settlement = match outcome {
            Ok(()) => Settlement::Done,
            Err(error) => {
                tracing::warn!(revision = %record.revision, subject = %record.subject, attempt, error, "a worker could not process a record");
                Settlement::Failed {
                    retry_after_ms: milliseconds(retry_delay(*attempt)),
                }
            }
        };
        // The channel has capacity, because the task waits for this result. If it has ended, the
        // call reports that.
        let _ = self.results.try_send(settlement);
    }
}

impl Drop for Attempt<'_> {
    fn drop(&mut self) {
        // A panic must use up an attempt. Otherwise its record would end one worker after the other
        // for ever.
        if std::thread::panicking() {
            self.report(Err("the function has panicked".to_owned()));
        }
    }
}

/// The task that takes, keeps and settles records.
struct Worker {
    client: RegionClient,
    reader: ConsumerReader,
    ack_timeout: Duration,
}

impl Worker {
    async fn start(
        client: &RegionClient,
        stream: StreamName,
        consumer: StreamName,
    ) -> Result<Self, ClientError> {
        let mut has_answered = false;
        let config = loop {
            match client.consumer_config(&stream, &consumer).await {
                Err(error) if client.outlasts(&error, has_answered) => sleep(RETRY_DELAY).await,
                config => break config?,
            }
            has_answered = true;
        };
        // A record in a lost response would use up an attempt, and wait for the timeout.
        let client = RegionClient {
            retries_unknown: true,
            ..client.without_restart_wait()
        };
        Ok(Worker {
            reader: client.consumer(stream, consumer),
            client,
            ack_timeout: Duration::from_millis(config.ack_timeout_ms),
        })
    }

    async fn run(
        mut self,
        stop: Stop,
        jobs: mpsc::Sender<Job>,
        mut results: mpsc::Receiver<Settlement>,
    ) -> Result<(), ClientError> {
        while !stop.is_requested() {
            let job = match self.take_or_wait(&stop).await {
                Err(error) if self.client.outlasts(&error, true) => {
                    stop.interrupting(sleep(RETRY_DELAY)).await;
                    continue;
                }
                job => job?,
            };
            let Some(job) = job else { continue };
            let revision = job.record.revision;
            // A caller that takes no further job also closes `results`.
            let _ = jobs.try_send(job);
            let result = tokio::select! {
                result = results.recv() => result,
                never = self.keep(revision) => match never {},
            };
            self.reader
                .settle(revision, result.unwrap_or(Settlement::Returned));
        }
        self.send_last_result().await
    }

    /// Sends the last result, and takes a record. If there is none, it waits until another call is
    /// useful.
    async fn take_or_wait(&mut self, stop: &Stop) -> Result<Option<Job>, ClientError> {
        if let Some((delivery, record)) = self.reader.fetch(1).await?.pop() {
            return Ok(Some(Job {
                record,
                attempt: delivery.attempt,
                follows_gap: self.reader.take_gap(),
            }));
        }
        stop.interrupting(self.reader.wait()).await.transpose()?;
        Ok(None)
    }

    /// Outlasts an election, or the restart of a node. A retried result changes nothing.
    async fn send_last_result(&mut self) -> Result<(), ClientError> {
        let mut attempts = Attempts::new(WRITE_REPETITION.waiting_for_node());
        while let Err(error) = self.reader.flush().await {
            if !self.client.outlasts(&error, true) {
                return Err(attempts.error_of_request(error));
            }
            attempts.retry_after(error).await?;
        }
        Ok(())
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
                // A node that is paused or partitioned must not use up the time.
                Some(http) => http.or_next_node(self.ack_timeout / 5, extension).await,
                None => extension.await,
            };
            // At worst, the record is delivered again. The next fetch reports an error that lasts.
            pause = if result.is_err_and(|error| error.is_temporary()) {
                interval.min(RETRY_DELAY)
            } else {
                interval
            };
        }
    }
}
