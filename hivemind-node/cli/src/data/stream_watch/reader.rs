//! One reader of a consumer: it fetches records, keeps them while it works, and settles them.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::future::poll_fn;
use std::pin::Pin;
use std::time::Duration;

use hivemind_api::model::{DeliveredRecord, ExtendBody, FetchBody, Fetched};
use hivemind_base::supervisor::Backoff;
use hivemind_client::internal::{RetryPolicy, duration_parameter, routes};
use hivemind_core::regions::{Settlement, StreamName};
use tokio::sync::Notify;
use tokio::time::{Instant, timeout, timeout_at};

use crate::connection::client::{ApiClient, random_id};
use crate::connection::event_follower::{as_outage, until_answered};
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// How long the node waits for records before it responds.
const WAIT: Duration = Duration::from_secs(10);
/// The time between attempts while the node does not respond.
const RETRY_DELAYS: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(1));
/// The maximum number of results in one request.
const MAX_SETTLED: usize = 1_000;
/// How long a reader that ends tries to send its last results.
const FINISH_TIMEOUT: Duration = Duration::from_secs(5);

type Results = Vec<(u64, Settlement)>;
/// After an error, it returns the results that it has carried.
type Taking = Pin<Box<dyn Future<Output = Result<Fetched, (CliError, Results)>>>>;

pub(super) struct Reader<'a> {
    client: &'a ApiClient,
    printer: &'a Printer,
    /// Distinguishes this reader from others of the same user.
    id: String,
    stream: &'a StreamName,
    consumer: &'a StreamName,
    ack_timeout: Duration,
    /// The records that this reader has, and has not settled.
    held: RefCell<BTreeSet<u64>>,
    /// Results that the node does not know yet.
    settled: RefCell<Results>,
    /// Whether a request of their own has the first ones of them.
    is_reporting: Cell<bool>,
    has_settled: Notify,
    /// The request that takes records. It outlives a cancelled fetch, because its records must be
    /// returned.
    taking: RefCell<Option<Taking>>,
}

impl<'a> Reader<'a> {
    pub(super) fn new(
        client: &'a ApiClient,
        stream: &'a StreamName,
        consumer: &'a StreamName,
        ack_timeout: Duration,
        printer: &'a Printer,
    ) -> Self {
        let id = format!("{:032x}", random_id());
        Reader {
            client,
            printer,
            id,
            stream,
            consumer,
            ack_timeout,
            held: RefCell::default(),
            settled: RefCell::default(),
            is_reporting: Cell::new(false),
            has_settled: Notify::new(),
            taking: RefCell::default(),
        }
    }

    /// Waits for up to `max` records. If this is cancelled, [`Reader::return_late_records`] returns
    /// the records on their way.
    pub(super) async fn fetch(&self, max: u16) -> Result<Vec<DeliveredRecord>, CliError> {
        loop {
            // If taking overtook results, their subjects would still be blocked, and the consumer
            // would track all later records of these as pending. A busy reader sends both together.
            if !self.can_carry_results() {
                self.wait().await?;
            }
            let records = until_answered(self.client, self.printer, RETRY_DELAYS, async || {
                self.take(max).await
            })
            .await?;
            if !records.is_empty() {
                return Ok(records);
            }
        }
    }

    fn can_carry_results(&self) -> bool {
        !self.is_reporting.get() && (1..=MAX_SETTLED).contains(&self.settled.borrow().len())
    }

    fn fetch_body(&self, max: u16, results: &[(u64, Settlement)]) -> FetchBody {
        let mut body = FetchBody {
            max: Some(max),
            reader: Some(self.id.clone()),
            ..FetchBody::default()
        };
        for &(revision, settlement) in results {
            match settlement {
                Settlement::Done => body.done.push(revision),
                Settlement::Returned => body.returned.push(revision),
                Settlement::Failed { retry_after_ms } => {
                    body.failed.push(revision);
                    body.retry_after_s = body
                        .retry_after_s
                        .max(u32::try_from(retry_after_ms / 1000).ok());
                }
            }
        }
        body
    }

    /// Waits until there may be records, and takes none.
    async fn wait(&self) -> Result<(), CliError> {
        let path = routes::fetch(self.stream, self.consumer).with("wait", duration_parameter(WAIT));
        let body = self.fetch_body(0, &[]);
        loop {
            let start = Instant::now();
            let answer: Fetched =
                until_answered(self.client, self.printer, RETRY_DELAYS, async || {
                    self.client.post(&path, &body).await
                })
                .await?;
            self.note_gap(answer.gap);
            // Taking is a write of the region, so an idle reader does not try it after each wait.
            if start.elapsed() < WAIT {
                return Ok(());
            }
        }
    }

    async fn take(&self, max: u16) -> Result<Vec<DeliveredRecord>, CliError> {
        if !self.is_taking() {
            let client = self.client.clone();
            let path = routes::fetch(self.stream, self.consumer);
            let results = if self.can_carry_results() {
                self.settled.take()
            } else {
                Results::new()
            };
            let body = self.fetch_body(max, &results);
            *self.taking.borrow_mut() = Some(Box::pin(async move {
                let answer = client.post::<Fetched>(&path, &body).await;
                answer.map_err(|error| (error, results))
            }));
        }
        let answer = poll_fn(|context| {
            self.taking
                .borrow_mut()
                .as_mut()
                .expect("one fetch runs at a time")
                .as_mut()
                .poll(context)
        })
        .await;
        *self.taking.borrow_mut() = None;
        let Fetched { mut records, gap } = answer.map_err(|(error, results)| {
            self.settled.borrow_mut().extend(results);
            self.has_settled.notify_one();
            error
        })?;
        self.note_gap(gap);
        // After an outage, a record can come again while this reader still has it.
        records.retain(|delivered| self.held.borrow_mut().insert(delivered.record.revision));
        Ok(records)
    }

    /// Whether records may be on their way.
    pub(super) fn is_taking(&self) -> bool {
        self.taking.borrow().is_some()
    }

    /// Returns the records of a cancelled fetch. Without a response, they come again after the
    /// timeout. Cancel safe.
    pub(super) async fn return_late_records(&self) {
        if self.is_taking() {
            for delivered in self.take(0).await.unwrap_or_default() {
                self.settle(delivered.record.revision, Some(Settlement::Returned));
            }
        }
    }

    fn note_gap(&self, has_gap: bool) {
        if has_gap {
            self.printer
                .note("records may be missing: the limits of the stream or a salvage have removed some before the consumer got them");
        }
    }

    /// Ends the work on a record. With `None`, another client must settle it.
    pub(super) fn settle(&self, revision: u64, settlement: Option<Settlement>) {
        self.held.borrow_mut().remove(&revision);
        self.settled
            .borrow_mut()
            .extend(settlement.map(|settlement| (revision, settlement)));
        self.has_settled.notify_one();
    }

    /// Sends results to the node, and keeps the other records from timing out. Returns only if the
    /// node refuses results.
    pub(super) async fn report(&self) -> CliError {
        let policy = RetryPolicy::UNTIL_ANSWERED.with_delays(RETRY_DELAYS);
        let interval = self.ack_timeout / 3;
        let mut next_extension = Instant::now() + interval;
        let mut can_extend = true;
        loop {
            let _ = timeout_at(next_extension, self.has_settled.notified()).await;
            if let Err(refusal) = policy
                .run(|| async { self.send_results().await.map_err(as_outage) })
                .await
            {
                return refusal;
            }
            if next_extension <= Instant::now() {
                next_extension = Instant::now() + interval;
                if can_extend
                    && let Err(CliError::Refused(reason) | CliError::Denied(reason)) =
                        self.extend().await
                {
                    self.printer.note(&format!(
                        "records that take longer than the consumer's timeout are delivered again: {reason}"
                    ));
                    can_extend = false;
                }
            }
        }
    }

    async fn extend(&self) -> Result<(), CliError> {
        let body = ExtendBody {
            revisions: self.held.borrow().iter().copied().collect(),
            reader: Some(self.id.clone()),
        };
        if body.revisions.is_empty() {
            Ok(())
        } else {
            self.client
                .post::<ExtendBody>(&routes::extend(self.stream, self.consumer), &body)
                .await
                .map(drop)
        }
    }

    async fn send_results(&self) -> Result<(), CliError> {
        while !self.settled.borrow().is_empty() {
            let count = self.settled.borrow().len().min(MAX_SETTLED);
            let body = self.fetch_body(0, &self.settled.borrow()[..count]);
            let path = routes::fetch(self.stream, self.consumer);
            self.is_reporting.set(true);
            let answer = self.client.post::<Fetched>(&path, &body).await;
            self.is_reporting.set(false);
            let answer = answer?;
            self.settled.borrow_mut().drain(..count);
            self.note_gap(answer.gap);
        }
        Ok(())
    }

    /// Sends the last results, and returns the other records, so that they need not wait for their
    /// timeout.
    pub(super) async fn finish(self) -> Result<(), CliError> {
        for revision in self.held.take() {
            self.settle(revision, Some(Settlement::Returned));
        }
        let late = || {
            CliError::ResultUnknown(format!(
                "{} does not answer; the last records may be delivered again",
                self.client
            ))
        };
        let send = async {
            self.return_late_records().await;
            self.send_results().await
        };
        timeout(FINISH_TIMEOUT, send)
            .await
            .unwrap_or_else(|_| Err(late()))
    }
}
