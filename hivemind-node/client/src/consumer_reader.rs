//! Reads with a consumer.

use std::sync::Arc;
use std::time::Duration;

use hivemind_api::model::ExtendBody;
use hivemind_records::query_queue::QUERY_WAIT;
use hivemind_records::{
    ConsumerScan, Delivery, Fetched, Query, ReadStart, Record, Revision, Settlement, StreamName,
    Subject, SubjectFilter, Wanted, requests, wire,
};
use tokio::time::{Instant, timeout};

use crate::node_access::NodeSide as _;
use crate::sending::Requests as _;
use crate::transport::http_records::WAIT;
use crate::unique_id::unique_id;
use crate::waiter::{Waiter, has_wait_queues};
use crate::{Access, ApiErrorKind, ClientError, Consistency, HttpClient, RegionClient, routes};

/// A reader of a consumer.
#[derive(Clone, Debug)]
pub struct ConsumerReader {
    client: RegionClient,
    stream: StreamName,
    consumer: StreamName,
    /// Distinguishes readers of the same author.
    id: String,
    /// The results for records, to be sent with the next request.
    settled: Vec<(Revision, Settlement)>,
    scan: ConsumerScan,
    has_gap: bool,
    had_gap: bool,
    /// Whether the last fetch got as many records as it asked for, so that more probably wait.
    is_behind: bool,
}

impl ConsumerReader {
    /// A reader with a chosen `id`. A later reader with the same id can settle its records.
    pub fn new(client: RegionClient, stream: StreamName, consumer: StreamName, id: &str) -> Self {
        let id = id.replace('#', "-");
        let scan = ConsumerScan::default();
        ConsumerReader {
            client,
            stream,
            consumer,
            id,
            settled: Vec::new(),
            scan,
            has_gap: false,
            had_gap: false,
            is_behind: false,
        }
    }

    /// Remembers the result for a record. The next [`ConsumerReader::next`] or
    /// [`ConsumerReader::flush`] tells the region.
    ///
    /// If a record fails, return the later ones of the same subject with [`Settlement::Returned`],
    /// so that they stay in order.
    pub fn settle(&mut self, revision: Revision, settlement: Settlement) {
        self.settled.push((revision, settlement));
    }

    /// Sends the remembered results to the region.
    ///
    /// # Errors
    /// [`ClientError`]. The records are sent again with the next request.
    pub async fn flush(&mut self) -> Result<(), ClientError> {
        if !self.settled.is_empty() {
            if let Access::Http(http) = &self.client.access {
                return self
                    .fetch_over_http(&http.clone(), 0, false)
                    .await
                    .map(drop);
            }
            self.fetch_through_node(0).await?;
        }
        Ok(())
    }

    /// Starts the timeout of records again on which this reader still works.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn extend(&self, revisions: &[Revision]) -> Result<(), ClientError> {
        if let Some(http) = self.client.http() {
            let body = ExtendBody {
                revisions: revisions.iter().map(|revision| revision.0).collect(),
                reader: Some(self.id.clone()),
            };
            return http
                .send(
                    &routes::extend(&self.stream, &self.consumer)
                        .in_region(&self.client.region)
                        .post()
                        .json(&body),
                )
                .await
                .map(drop);
        }
        let command = requests::Extend {
            stream: self.stream.clone(),
            consumer: self.consumer.clone(),
            reader: self.full_name(),
            revisions: revisions.to_vec(),
        };
        self.client.propose_patiently(command).await
    }

    fn full_name(&self) -> Arc<str> {
        format!("{}#{}", self.client.author, self.id).into()
    }

    async fn fetch_over_http(
        &mut self,
        http: &HttpClient,
        max: u16,
        waits: bool,
    ) -> Result<Vec<(Delivery, Arc<Record>)>, ClientError> {
        let names = (&self.stream, &self.consumer, self.id.as_str());
        let (records, has_gap) = http
            .fetch(
                &self.client.region,
                names,
                &self.settled,
                max,
                waits,
                unique_id(),
            )
            .await?;
        self.has_gap |= has_gap;
        self.settled.clear();
        Ok(records)
    }

    fn fetch_command(&self, max: u16) -> requests::Fetch {
        requests::Fetch {
            stream: self.stream.clone(),
            consumer: self.consumer.clone(),
            reader: self.full_name(),
            settled: self.settled.clone(),
            max,
            with_records: true,
        }
    }

    /// Settles records, and gets new ones.
    async fn fetch_through_node(&mut self, max: u16) -> Result<Fetched, ClientError> {
        let fetched = self.client.propose(self.fetch_command(max)).await?;
        self.settled.clear();
        self.has_gap |= fetched.has_gap;
        if max > 0 {
            self.is_behind = fetched.deliveries.len() == usize::from(max);
        }
        Ok(fetched)
    }

    /// Reads the records of deliveries that came without them.
    async fn read_records(
        &mut self,
        deliveries: &[Delivery],
    ) -> Result<Vec<Arc<Record>>, ClientError> {
        let revisions = deliveries
            .iter()
            .map(|delivery| delivery.revision)
            .collect();
        let query = Query::Exact {
            stream: self.stream.clone(),
            revisions,
        };
        // The nearest voter usually has them. Records never change, so its replica is as good as
        // the leader's.
        let mut found = self.client.page(&query, Consistency::Stale).await;
        if found
            .as_ref()
            .is_ok_and(|found| found.records.len() < deliveries.len())
        {
            found = self.client.page(&query, Consistency::Latest).await;
        }
        if found.is_err() {
            // The next request returns them, so that other readers do not have to wait for the
            // timeout.
            deliveries
                .iter()
                .for_each(|delivery| self.settle(delivery.revision, Settlement::Returned));
        }
        found.map(|found| found.records)
    }

    /// Like [`ConsumerReader::next`], but does not wait. It searches a limited number of records,
    /// so more may follow an empty result.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn fetch(&mut self, max: u16) -> Result<Vec<(Delivery, Arc<Record>)>, ClientError> {
        if let Access::Http(http) = &self.client.access {
            return self.fetch_over_http(&http.clone(), max, false).await;
        }
        let start = Instant::now();
        let Fetched {
            deliveries,
            records: mut found,
            timeout_ms,
            ..
        } = self.fetch_through_node(max).await?;
        if deliveries.is_empty() {
            return Ok(Vec::new());
        }
        if found.is_empty() {
            found = self.read_records(&deliveries).await?;
        }
        let mut records = Vec::with_capacity(deliveries.len());
        let mut found = found.into_iter().peekable();
        for delivery in deliveries {
            match found.next_if(|record| record.revision == delivery.revision) {
                Some(record) => records.push((delivery, record)),
                // It did not fit in the response, or the limits of the stream have removed it
                // since.
                None => self.settle(delivery.revision, Settlement::Returned),
            }
        }
        self.flush().await?;
        if Delivery::is_too_late(start.elapsed(), timeout_ms) {
            records
                .drain(..)
                .for_each(|(delivery, _)| self.settle(delivery.revision, Settlement::Returned));
            self.flush().await?;
        }
        Ok(records)
    }

    /// Whether the limits of the stream have removed records since the last call of this method
    /// that no reader of the consumer got. They may not match its filter.
    pub fn take_gap(&mut self) -> bool {
        std::mem::take(&mut self.has_gap)
    }

    /// Whether the consumer has ever had a gap, according to the last [`ConsumerReader::ready`].
    /// Another reader may have got it.
    pub fn had_gap(&self) -> bool {
        self.had_gap
    }

    /// Whether some results are not sent yet.
    pub fn has_settled(&self) -> bool {
        !self.settled.is_empty()
    }

    /// Waits until there are records for a reader, but not for long. Returns whether there are any.
    /// Cancel safe.
    ///
    /// A record wakes all readers that wait with this method, but only one reader that waits with
    /// [`ConsumerReader::next`].
    pub async fn ready(&mut self) -> Result<bool, ClientError> {
        self.ready_with_next()
            .await
            .map(|(has_records, _)| has_records)
    }

    /// Like [`ConsumerReader::ready`]. Also returns the first record, if all earlier ones are
    /// settled. Another reader may get it too.
    pub async fn ready_with_next(
        &mut self,
    ) -> Result<(bool, Option<(Revision, Subject)>), ClientError> {
        let stream = self.stream.clone();
        let consumer = self.consumer.clone();
        let query = requests::ConsumerReady {
            stream,
            consumer,
            scan: self.scan.clone(),
        };
        let readiness = self.client.read(query, Consistency::Stale).await?;
        self.scan = readiness.scan;
        self.had_gap = readiness.had_gap;
        Ok((readiness.has_records, readiness.next))
    }

    /// Waits until a fetch is useful. It takes no record, so it is cancel safe.
    pub(crate) async fn wait(&mut self) -> Result<(), ClientError> {
        debug_assert!(
            self.settled.is_empty(),
            "a request with results does not wait"
        );
        if let Access::Http(http) = &self.client.access {
            return self.wait_over_http(&http.clone()).await;
        }
        let mut turns = ReaderTurns::of(self);
        while !turns.ready(self).await? {}
        Ok(())
    }

    async fn wait_over_http(&mut self, http: &HttpClient) -> Result<(), ClientError> {
        loop {
            let start = Instant::now();
            self.fetch_over_http(http, 0, true).await?;
            if start.elapsed() < WAIT {
                return Ok(());
            }
            // A node that is partitioned has no news either. There, this empty read fails, and the
            // client goes to the next node.
            let nothing = requests::Records {
                stream: self.stream.clone(),
                filter: SubjectFilter::all(),
                from: ReadStart::Newest,
                limit: 1,
                wait: false,
            };
            self.client.read(nothing, Consistency::Latest).await?;
        }
    }

    /// Waits for the next records, at most `max`. Each must be settled before the consumer's
    /// timeout, otherwise another reader gets it. If this future is dropped, records that it got
    /// are delivered again after the timeout.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn next(&mut self, max: u16) -> Result<Vec<(Delivery, Arc<Record>)>, ClientError> {
        if let Access::Http(http) = &self.client.access {
            let http = http.clone();
            loop {
                let records = self.fetch_over_http(&http, max, true).await?;
                if !records.is_empty() {
                    return Ok(records);
                }
            }
        }
        loop {
            // Each fetch is a change of the region, so a reader without records only asks.
            if !self.is_behind && self.settled.is_empty() {
                self.wait().await?;
            }
            let records = self.fetch(max).await?;
            if !records.is_empty() {
                return Ok(records);
            }
        }
    }
}

/// The position of a reader in the wait queue for the records of its consumer, through a node.
#[derive(Debug)]
pub struct ReaderTurns(Waiter);

impl ReaderTurns {
    /// It joins the wait queue with its first wait.
    pub fn of(reader: &ConsumerReader) -> Self {
        // All attempts of a request wake together, so the one whose client still listens gets the
        // records too.
        let id = reader
            .client
            .retry()
            .map_or_else(unique_id, |retry| retry.key().digest());
        ReaderTurns::with_id(reader, id)
    }

    /// It also gets an unused turn of an earlier wait with this `id`.
    pub fn with_id(reader: &ConsumerReader, id: u128) -> Self {
        let wanted = Wanted::Records {
            stream: reader.stream.clone(),
            consumer: reader.consumer.clone(),
        };
        ReaderTurns(Waiter::resume(&reader.client, wanted, id, None))
    }

    /// Like [`ConsumerReader::ready`], but a record wakes only one reader. That one must fetch at
    /// once. Cancel safe.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn ready(&mut self, reader: &mut ConsumerReader) -> Result<bool, ClientError> {
        match self.0.ask(true).await {
            Ok(true) => {
                self.0.go_to_end();
                Ok(true)
            }
            // A client without permission to fetch may still watch.
            Err(error)
                if matches!(error, ClientError::Unsupported)
                    || error.kind() == ApiErrorKind::Forbidden =>
            {
                reader.ready().await
            }
            other => other,
        }
    }
}

/// Whether a request that may wait for records should fetch first. That is a write, which an idle
/// reader must not cause.
///
/// # Errors
/// [`ClientError`] if a request with an `Idempotency-Key` gets no response from a quorum.
pub async fn is_fetch_useful(reader: &ConsumerReader, wait: Duration) -> Result<bool, ClientError> {
    let client = &reader.client;
    let mut query = requests::IsFetchUseful {
        stream: reader.stream.clone(),
        consumer: reader.consumer.clone(),
        step: None,
    };
    if let Some(retry) = client.retry() {
        // The records that an earlier attempt has got are not ready any more.
        let kind = wire::kind_of(&wire::encode_operation(&reader.fetch_command(0).into()));
        query.step = Some(retry.key().first_step(kind));
        return match client.read(query, Consistency::Latest).await {
            Err(ClientError::Unavailable) => Err(ClientError::Unavailable),
            // The fetch has the better reason for a refusal.
            answer => Ok(answer.unwrap_or(true)),
        };
    }
    // The wait queue is at the leader, so a short wait could end before each of its responses. The
    // nearest replica is quicker.
    if wait < QUERY_WAIT && has_wait_queues(client) {
        return Ok(matches!(
            timeout(wait, client.read(query, Consistency::Stale)).await,
            Ok(Ok(true))
        ));
    }
    Ok(false)
}
