//! Delivers the notifications of one webhook, one after the other.
//!
//! To fetch a change from the consumer is a write to the region. If all earlier changes are
//! settled, the first attempt does not wait for that: the worker sends the notification, and then
//! fetches and settles the change. If the node fails in between, the change is delivered again.

use std::sync::Arc;
use std::time::Duration;

use hivemind_base::supervisor::{Backoff, TaskOwner as _};
use hivemind_client::internal::{NodeSide as _, Query, Requests as _};
use hivemind_client::{ClientError, Consistency, ConsumerReader, RegionClient};
use hivemind_core::regions::{Delivery, NewRecord, Record, Revision, Settlement, Subject};
use hivemind_core::time::Timestamp;
use hivemind_core::view::View;
use hivemind_core::wire::region::RegionName;
use hivemind_runtime::NodeHandle;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::hook::WebHook;
use super::request::{AttemptError, Notification};
use super::sender::{HookSender, MIN_ATTEMPTS};
use super::shared::Shared;
use super::table;

/// The maximum number of changes that a worker gets at once.
const MAX_BATCH: u16 = 64;
/// After this time, a worker returns the rest of a batch, and gets it again. Shorter than the
/// timeout of the consumer.
const MAX_BATCH_TIME: Duration = Duration::from_secs(5);
/// The pauses after failed attempts. They differ, so that receivers do not get everything at once.
const PAUSES: Backoff = Backoff::new(Duration::from_secs(1), MAX_PAUSE).with_jitter(50, 150);
const MAX_PAUSE: Duration = Duration::from_mins(5);
/// The pause after a request to the region failed.
const REGION_PAUSE: Duration = Duration::from_secs(1);
/// The maximum time to return changes when a worker stops.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct Worker {
    hook: WebHook,
    sender: HookSender,
    /// Where the receiver can read what has changed.
    base_url: String,
    node: NodeHandle,
    region: RegionClient,
    reader: ConsumerReader,
    shared: Arc<Shared>,
    stop: watch::Receiver<()>,
    /// Changes may be missing because the table does not have them any more. The receiver must read
    /// the entry again.
    has_gap: bool,
    /// The number of requests for changes that the region has refused in a row.
    refusals: u32,
    /// Whether the region has not responded to this worker yet.
    is_new: bool,
    /// The highest revision of all attempts.
    attempted: Revision,
    /// The result of the attempt for a change that is not fetched yet.
    early_attempt: Option<(Revision, Result<(), AttemptError>)>,
}

/// Why a batch was not delivered completely.
struct Failure {
    error: AttemptError,
    /// The number of attempts, and the time of the change. `None` for a gap.
    change: Option<(u32, Timestamp)>,
}

/// The worker must stop.
struct Stopped;

impl Worker {
    /// The worker stops when the sender of `stop` is dropped.
    pub(super) fn new(
        hook: WebHook,
        node: NodeHandle,
        view: &View,
        shared: Arc<Shared>,
        sender: HookSender,
        stop: watch::Receiver<()>,
    ) -> Self {
        let origin = hook.origin();
        let own = view.cluster_state.member(view.node);
        // Another node delivers only if the one of the registration has failed.
        let is_replaced =
            hook.names_its_node() && origin.member.as_ref() != Some(&node.status().machine.name);
        let own_url = shared.settings.url_instead_of(
            &origin.base_url,
            own.and_then(|own| own.addresses.first())
                .map(|address| address.ip()),
        );
        let base_url = match own_url {
            Some(url) if is_replaced => url,
            _ => origin.base_url.clone(),
        };
        let region = node.region(RegionName::GLOBAL).without_copies();
        let reader = region.consumer(table(), hook.consumer());
        Worker {
            hook,
            sender,
            base_url,
            node,
            region,
            reader,
            shared,
            stop,
            has_gap: false,
            refusals: 0,
            is_new: true,
            attempted: Revision(0),
            early_attempt: None,
        }
    }

    /// Delivers until it must stop.
    pub(super) async fn run_supervised(mut self) {
        let job = format!(
            "delivers the web-hook {} of /{}",
            self.hook.short_name(),
            self.hook.resource()
        );
        let mut supervisor = self.node.supervisor(&job);
        let mut stop = self.stop.clone();
        while supervisor.must_restart(self.run(), stop.changed()).await {}
    }

    async fn run(&mut self) {
        while let Ok(()) = self.work().await {}
        // The next node can deliver them at once.
        let _ = timeout(STOP_TIMEOUT, self.reader.flush()).await;
    }

    /// Waits, unless the worker must stop.
    async fn pause(&mut self, time: Duration) -> Result<(), Stopped> {
        tokio::select! {
            _ = self.stop.changed() => Err(Stopped),
            () = sleep(time) => Ok(()),
        }
    }

    /// Delivers the next changes.
    async fn work(&mut self) -> Result<(), Stopped> {
        let batch = self.next_batch().await?;
        self.count_refusal(batch.as_ref().err());
        match batch {
            Ok(batch) => match self.deliver(batch).await? {
                None => Ok(()),
                Some(failure) => self.on_failure(failure).await,
            },
            Err(error) if error.is_missing_consumer() => {
                // Usually, the hook was just deleted.
                self.pause(MAX_BATCH_TIME).await?;
                self.park("its consumer was deleted, with its secrets; register the hook again")
                    .await;
                Ok(())
            }
            Err(error) => {
                tracing::debug!(hook = %self.hook.key(), %error, "cannot fetch changes");
                self.pause(REGION_PAUSE).await
            }
        }
    }

    /// Makes it a lasting error if the region refuses to give this worker the changes.
    /// `hivemind problems` separately reports a region that does not respond.
    fn count_refusal(&mut self, error: Option<&ClientError>) {
        match error {
            Some(
                ClientError::Busy
                | ClientError::NotReady { .. }
                | ClientError::OutcomeUnknown
                | ClientError::Unavailable,
            ) => {}
            Some(error) => {
                self.refusals = self.refusals.saturating_add(1);
                if self.refusals >= MIN_ATTEMPTS {
                    self.sender
                        .lasting_error
                        .send_replace(Some(format!("its changes cannot be read: {error}")));
                }
            }
            None if std::mem::take(&mut self.refusals) >= MIN_ATTEMPTS => {
                drop(self.sender.lasting_error.send_replace(None))
            }
            None => {}
        }
    }

    /// Waits for changes.
    async fn next_batch(
        &mut self,
    ) -> Result<Result<Vec<(Delivery, Arc<Record>)>, ClientError>, Stopped> {
        if !self.reader.has_settled() {
            let ready = tokio::select! {
                _ = self.stop.changed() => return Err(Stopped),
                ready = self.reader.ready_with_next() => ready,
            };
            // A former worker may have stopped before it could report the gap.
            if ready.is_ok() && std::mem::take(&mut self.is_new) {
                self.has_gap |= self.reader.had_gap();
            }
            match ready {
                Ok((true, None)) => {}
                Ok((true, Some((revision, changed)))) => {
                    self.attempt_early(&changed, revision).await?
                }
                Ok((false, _)) => return Ok(Ok(Vec::new())),
                Err(error) => return Ok(Err(error)),
            }
        }
        // Not cancelled: changes on their way would be delivered only after the timeout of the
        // consumer.
        let batch = self.reader.fetch(MAX_BATCH).await;
        self.has_gap |= self.reader.take_gap();
        if batch.as_ref().is_ok_and(|batch| !batch.is_empty())
            && let Err(error) = self.load_secrets().await
        {
            batch.into_iter().flatten().for_each(|(delivery, _)| {
                self.reader.settle(delivery.revision, Settlement::Returned)
            });
            return Ok(Err(error));
        }
        Ok(batch)
    }

    /// Reads the secrets of the hook, unless they are known.
    async fn load_secrets(&mut self) -> Result<(), ClientError> {
        // A voter that is behind may not have the query yet.
        let consistency = if self.hook.hides_query() {
            Consistency::Latest
        } else {
            Consistency::Stale
        };
        self.sender.load_secrets(&self.region, consistency).await
    }

    /// Makes the first attempt for a change before it is fetched.
    async fn attempt_early(
        &mut self,
        changed: &Subject,
        revision: Revision,
    ) -> Result<(), Stopped> {
        // The voter that announced the change may not know yet that this worker has fetched it.
        if revision > self.attempted && self.load_secrets().await.is_ok() {
            self.early_attempt = Some((revision, self.attempt(changed.as_str(), revision).await?));
        }
        Ok(())
    }

    /// Delivers changes in their order until an attempt fails. The others are returned.
    async fn deliver(
        &mut self,
        batch: Vec<(Delivery, Arc<Record>)>,
    ) -> Result<Option<Failure>, Stopped> {
        let start = Instant::now();
        let names_entry = batch
            .iter()
            .any(|(_, record)| record.subject.as_str() == self.hook.resource());
        let mut outcome = Ok(None);
        for (Delivery { revision, attempt }, record) in batch {
            if !matches!(outcome, Ok(None)) || start.elapsed() > MAX_BATCH_TIME {
                self.reader.settle(revision, Settlement::Returned);
                continue;
            }
            let result = match self.early_attempt.take() {
                Some((attempted, result)) if attempted == revision => Ok(result),
                _ => self.attempt(record.subject.as_str(), revision).await,
            };
            let settlement = match result {
                Ok(Ok(())) => Settlement::Done,
                Ok(Err(error)) => {
                    // The region keeps the pause that the receiver has asked for, so that it also
                    // binds the next worker.
                    let retry_after_ms =
                        u64::try_from(error.retry_after().as_millis()).unwrap_or(u64::MAX);
                    outcome = Ok(Some(Failure {
                        error,
                        change: Some((attempt, record.time)),
                    }));
                    Settlement::Failed { retry_after_ms }
                }
                Err(Stopped) => {
                    outcome = Err(Stopped);
                    Settlement::Returned
                }
            };
            self.reader.settle(revision, settlement);
        }
        match outcome {
            Ok(None) if self.has_gap && !names_entry => self.report_gap().await,
            Ok(None) => {
                self.has_gap = false;
                Ok(None)
            }
            outcome => outcome,
        }
    }

    /// Reports a change of the entry itself. It stands for everything that the table does not have
    /// any more.
    async fn report_gap(&mut self) -> Result<Option<Failure>, Stopped> {
        let query = Query::Exact {
            stream: table(),
            revisions: Vec::new(),
        };
        // If the region does not respond, the next call tries again.
        let now = match self.region.page(&query, Consistency::Latest).await {
            Ok(now) => now,
            Err(error) => {
                tracing::debug!(hook = %self.hook.key(), %error, "cannot read the revision");
                return Ok(None);
            }
        };
        if let Err(error) = self.load_secrets().await {
            tracing::debug!(hook = %self.hook.key(), %error, "cannot read the secrets");
            return Ok(None);
        }
        let resource = self.hook.resource().to_owned();
        let result = self.attempt(&resource, now.through).await?;
        self.has_gap = result.is_err();
        Ok(result.err().map(|error| Failure {
            error,
            change: None,
        }))
    }

    /// Sends one notification.
    async fn attempt(
        &mut self,
        changed: &str,
        revision: Revision,
    ) -> Result<Result<(), AttemptError>, Stopped> {
        self.attempted = self.attempted.max(revision);
        let id = format!("{}-{revision}", self.hook.id());
        let notification = Notification {
            id,
            revision,
            body: self.hook.notification(&self.base_url, changed),
        };
        tokio::select! {
            _ = self.stop.changed() => Err(Stopped),
            result = self.sender.attempt(&notification) => Ok(result),
        }
    }

    /// Waits before the next attempt, or parks the hook.
    async fn on_failure(&mut self, Failure { error, change }: Failure) -> Result<(), Stopped> {
        let hook = self.hook.key();
        tracing::debug!(%hook, failures = self.sender.failures, "a webhook failed: {error}");
        // The region knows it even if this node stops.
        if let Err(error) = self.reader.flush().await {
            tracing::debug!(%hook, %error, "cannot record a failed delivery");
        }
        let attempts = change.map_or(0, |(attempts, _)| attempts);
        let limit = self.shared.settings.park_after;
        let is_over = change.zip(limit).is_some_and(|((_, time), limit)| {
            let since = time.max(self.hook.since());
            let waited = Duration::from_millis(self.node.wall_time().0.saturating_sub(since.0));
            attempts >= MIN_ATTEMPTS && waited >= limit
        });
        if (is_over || error.is_final()) && self.park(&error.to_string()).await {
            tracing::warn!(%hook, "parked a webhook: {error}");
            // The node that parked it stops this worker when it sees the new record.
            return self.pause(MAX_PAUSE).await;
        }
        self.pause(
            PAUSES
                .delay_after(attempts.max(self.sender.failures))
                .max(error.retry_after()),
        )
        .await
    }

    /// Returns whether the hook is parked.
    async fn park(&self, reason: &str) -> bool {
        let parked = self.hook.clone().parked(reason.to_owned());
        let record = NewRecord {
            expected: Some(self.hook.revision),
            ..NewRecord::new(parked.key(), parked.body())
        };
        let written = self.region.write(&table(), vec![record]).await;
        if let Err(error) = &written {
            tracing::debug!(hook = %self.hook.key(), %error, "cannot park a webhook");
        }
        written.is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_grow_up_to_a_limit_and_differ() {
        for (attempts, expected) in [
            (0, 1),
            (1, 1),
            (2, 2),
            (5, 16),
            (9, 256),
            (10, 300),
            (u32::MAX, 300),
        ] {
            let pause = PAUSES.delay_after(attempts);
            let expected = Duration::from_secs(expected);
            assert!(
                pause >= expected / 2 && pause <= expected * 3 / 2,
                "{attempts}: {pause:?}"
            );
        }
        assert!((0..20).any(|_| PAUSES.delay_after(10) != PAUSES.delay_after(10)));
    }
}
