//! Writes the events of an outbox to the stream, each exactly once.
//!
//! Only this host writes to the subject, and one batch at a time. A batch is refused unless the
//! newest event of the subject is the last one that this host knows. If a response was lost, the
//! number of the newest event therefore shows what was written.
//!
//! A batch is as large as one chunk, so that each short contact of a slow link makes progress.

use std::io;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hivemind_client::internal::{
    ChunkSize, NodeSide as _, Requests as _, count_within, requests, transfer_chunk,
};
use hivemind_client::{ClientError, Consistency, Refusal, RegionClient};
use hivemind_core::problem::ProblemKind;
use hivemind_core::regions::{NewRecord, Record, Revision, Subject};
use hivemind_core::wire::region::RegionName;
use hivemind_runtime::{NodeHandle, is_temporary, max_chunk_size};
use serde::Deserialize;
use thiserror::Error;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::flood_check::{FLOOD_BYTES, FloodCheck};
use super::outbox::{Batch, Outbox, SharedOutbox};
use super::{Counters, METHOD, stream};

/// The pause after a failure.
const PAUSE: Duration = Duration::from_secs(1);

pub(super) struct Sender {
    node: NodeHandle,
    region: RegionClient,
    domain: String,
    /// The maximum number of events per second.
    max_rate: Option<NonZeroU32>,
    flood: FloodCheck,
    outbox: Arc<SharedOutbox>,
    counters: Arc<Counters>,
    /// The revision of the newest event of the subject. `None` if a response was lost.
    newest: Option<Revision>,
    /// The maximum size of the next batch.
    size: ChunkSize,
}

#[derive(Debug, Error)]
enum SendError {
    #[error(transparent)]
    Region(#[from] ClientError),
    #[error(
        "one is larger than the size limit of the stream; raise that: `hivemind stream set events --max-size 64MiB`"
    )]
    TooLarge,
    #[error("the outbox cannot be used: {0}")]
    Disk(#[from] io::Error),
}

/// What identifies an event of this host.
#[derive(Deserialize)]
struct Numbered {
    number: u64,
}

impl Sender {
    pub(super) fn new(
        node: &NodeHandle,
        domain: &str,
        max_rate: Option<NonZeroU32>,
        outbox: Arc<SharedOutbox>,
        counters: Arc<Counters>,
    ) -> Self {
        let region = node.region(RegionName::GLOBAL).without_copies();
        Sender {
            node: node.clone(),
            region,
            domain: domain.to_owned(),
            max_rate,
            flood: FloodCheck::default(),
            outbox,
            counters,
            newest: None,
            size: ChunkSize::default(),
        }
    }

    pub(super) async fn run(&mut self) {
        self.newest = None;
        loop {
            let result = self.send().await;
            self.report(result.as_ref().err());
            if result.is_err() {
                self.newest = None;
                sleep(PAUSE).await;
            }
        }
    }

    /// Waits for events, and writes a batch of them.
    async fn send(&mut self) -> Result<(), SendError> {
        let name = self.node.status().machine.name;
        let subject =
            Subject::new(&format!("{name}.{METHOD}.{}", self.domain)).map_err(ClientError::from)?;
        match self.flood.flood_until() {
            None => self.outbox.next().await?,
            Some(until) => match timeout_at(until, self.outbox.next()).await {
                Ok(batch) => batch?,
                // The problem has ended.
                Err(_) => return Ok(()),
            },
        };
        // An outbox without a numbering was deleted and created again.
        let newest = match (
            self.newest,
            self.outbox.run(|outbox| outbox.numbering()).await?,
        ) {
            (Some(newest), Some(_)) => newest,
            _ => self.find_newest(&subject).await?,
        };
        let Batch { first, mut events } = self.outbox.next().await?;
        events.truncate(self.max_rate.map_or(usize::MAX, |rate| rate.get() as usize));
        events.truncate(count_within(
            events.iter().map(Vec::len),
            self.size.bytes().min(max_chunk_size(&self.node)),
        ));
        let bytes: usize = events.iter().map(Vec::len).sum();
        let count = events.len();
        let started = Instant::now();
        let begin = move |outbox: &mut Outbox| {
            outbox
                .begin_sending(count)
                .and_then(|()| outbox.numbering())
        };
        let numbering = self.outbox.run(begin).await?.unwrap_or_default();
        let record = |(event, index): (&Vec<u8>, u64)| {
            // The event is a JSON object, unless the file is damaged. The number becomes its first
            // field.
            let body = [
                format!("{{\"number\":{},", numbering + index).as_bytes(),
                event.get(1..).unwrap_or_default(),
            ]
            .concat();
            NewRecord::new(subject.clone(), Bytes::from(body))
        };
        let mut records: Vec<NewRecord> = events.iter().zip(first..).map(record).collect();
        records[0].expected = Some(newest);
        let region = &self.region;
        let answer = async {
            match region.write(&stream(), records).await {
                Err(error) if error.refusal().is_none() => Err(error),
                // A refusal has crossed the link too, and must not shrink the next batch.
                answer => Ok(answer),
            }
        };
        match transfer_chunk(&mut self.size, bytes as u64, answer).await? {
            Ok(written) => {
                self.newest = written.last();
                Counters::add(&self.counters.written, events.len());
                self.outbox
                    .run(move |outbox| outbox.remove(&events))
                    .await?;
                match self.max_rate {
                    Some(rate) => {
                        sleep_until(started + Duration::from_secs(count as u64) / rate.get()).await
                    }
                    None => self.flood.add(bytes),
                }
                Ok(())
            }
            // The stream has removed the newest event, or has events whose confirmation was lost.
            Err(error) if error.is_conflict() => {
                self.newest = None;
                Ok(())
            }
            Err(error) if matches!(error.refusal(), Some(Refusal::BodyTooLarge { .. })) => {
                Err(SendError::TooLarge)
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Finds the newest event of this host in the stream, and removes what the stream has from the
    /// outbox.
    async fn find_newest(&self, subject: &Subject) -> Result<Revision, SendError> {
        let newest = match self
            .region
            .newest(&stream(), subject.as_str(), Consistency::Latest)
            .await
        {
            // The first event creates the stream.
            Err(error) if error.is_missing_stream() => None,
            // Most hosts may not read the stream.
            Err(error) if error.is_denial() => self.own_event(subject).await?,
            newest => newest?,
        };
        // Others may write to the subject too, if they have the grant. Their numbers mean nothing.
        let own = newest
            .as_ref()
            .filter(|newest| *newest.author == *self.node.status().machine.name.as_str());
        let number = own
            .and_then(|newest| serde_json::from_slice::<Numbered>(&newest.body).ok())
            .map(|event| event.number);
        let next = number.map(|number| number.saturating_add(1));
        let written = move |outbox: &mut Outbox| match (outbox.numbering()?, next) {
            (Some(first), Some(next)) => outbox.confirm_until(next.saturating_sub(first)),
            (Some(_), None) => Ok(()),
            // The outbox is new, but the host may have had another one.
            (None, next) => outbox.set_numbering(next.unwrap_or(1)),
        };
        self.outbox.run(written).await?;
        Ok(newest.map_or(Revision(0), |newest| newest.revision))
    }

    async fn own_event(&self, subject: &Subject) -> Result<Option<Arc<Record>>, ClientError> {
        self.region
            .read(
                requests::OwnEvent {
                    subject: subject.clone(),
                },
                Consistency::Latest,
            )
            .await
    }

    /// Shows what needs an operator. Without a majority of the voters, the node shows that itself.
    fn report(&self, error: Option<&SendError>) {
        let is_lasting =
            |error: &&SendError| !matches!(error, SendError::Region(error) if is_temporary(error));
        let domain = &self.domain;
        let problem = error.filter(is_lasting).map(|error| {
            format!("syslog messages of the domain {domain} wait on this host: {error}")
        });
        self.node.set_problems_of(
            &format!("syslog sender {domain}"),
            ProblemKind::Region,
            problem,
        );
        let flood = self.flood.flood_until().map(|_| {
            format!(
                "this host wrote more than {} MiB of syslog messages of the domain {domain} in an hour, which pushes those of other hosts out of the \
                 stream; check the program, or set `syslog.max_rate` and restart the daemon",
                FLOOD_BYTES >> 20
            )
        });
        self.node.set_problems_of(
            &format!("syslog flood {domain}"),
            ProblemKind::Region,
            flood,
        );
    }
}
