//! Sends the syslog messages of all hosts to a syslog server, over TCP (RFC 6587, octet counting).
//!
//! A message stays in the consumer until the machine of the server has acknowledged it.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use data_encoding::HEXLOWER;
use hivemind_client::internal::{
    NodeSide as _, ReaderTurns, Requests as _, SYSLOG_CONSUMERS, requests,
};
use hivemind_client::{ClientError, ConsumerReader, RegionClient};
use hivemind_core::problem::ProblemKind;
use hivemind_core::regions::{
    ConsumerConfig, Delivery, Record, Settlement, StreamName, SubjectFilter,
};
use hivemind_core::wire::region::RegionName;
use hivemind_runtime::{NodeHandle, is_temporary};
use ring::digest::{SHA256, digest};
use tokio::time::{Instant, sleep};

use super::message::SyslogMessage;
use super::server_connection::{AckStatus, ServerConnection};
use super::settings::SyslogServer;
use super::{Counters, METHOD, stream};

/// The maximum number of messages that are sent at once.
const MAX_BATCH: u16 = 500;
/// A server that has not acknowledged a batch after this time is reported. The node shows that only
/// if it lasts.
const SLOW: Duration = Duration::from_secs(1);
/// A connection that ends sooner after a batch probably did not deliver it.
const MIN_CONNECTION: Duration = Duration::from_secs(5);
/// The length of the readable part of a consumer's name.
const MAX_READABLE: usize = 40;
/// How long `hivemind problems` reports that the server has missed messages.
const GAP_SHOWN: Duration = Duration::from_secs(3600);
/// The pause after a failure.
const PAUSE: Duration = Duration::from_secs(2);

pub(super) struct Forwarder {
    node: NodeHandle,
    region: RegionClient,
    server: SyslogServer,
    counters: Arc<Counters>,
    /// The size of the next batch. It shrinks after a failure, so that a slow server gets on too.
    batch_size: u16,
    /// Whether the server must still learn that messages were removed.
    has_gap: bool,
    /// When the server last missed messages.
    last_gap: Option<Instant>,
    /// Whether the current problem says that the server does not respond.
    is_unanswered: bool,
}

impl Forwarder {
    pub(super) fn new(node: &NodeHandle, server: SyslogServer, counters: Arc<Counters>) -> Self {
        let region = node.region(RegionName::GLOBAL).without_copies();
        Forwarder {
            node: node.clone(),
            region,
            server,
            counters,
            batch_size: MAX_BATCH,
            has_gap: false,
            last_gap: None,
            is_unanswered: false,
        }
    }

    pub(super) async fn run(&mut self) {
        let mut reader = self.region.consumer(stream(), self.consumer());
        loop {
            let ended = match ServerConnection::open(self.server.as_str()).await {
                Ok(connection) => self.forward(connection, &mut reader).await,
                Err(error) => Err(error),
            };
            match ended {
                Ok(problem) => self.report(problem),
                Err(error) => self.report_unanswered(&error),
            }
            sleep(PAUSE).await;
        }
    }

    fn report(&mut self, problem: Option<String>) {
        self.is_unanswered = false;
        let missed = self
            .last_gap
            .filter(|at| at.elapsed() < GAP_SHOWN)
            .map(|_| {
                format!(
                    "the syslog server {} has missed messages in the last hour, because the limits of the stream removed them first; \
                 `hivemind stream show events` shows the limits",
                    self.server.as_str()
                )
            });
        let problem = problem.or(missed);
        self.node.set_problems_of(
            &format!("syslog server {}", self.server.as_str()),
            ProblemKind::Region,
            problem,
        );
    }

    /// Keeps the first error of an outage: with each new text, the problem would disappear for a
    /// while.
    fn report_unanswered(&mut self, error: &io::Error) {
        if !self.is_unanswered {
            self.report(Some(format!(
                "the syslog server {} does not answer: {error}; its messages wait in the cluster",
                self.server.as_str()
            )));
            self.is_unanswered = true;
        }
    }

    /// The consumer that all hosts with this server share. The hash keeps similar addresses apart.
    fn consumer(&self) -> StreamName {
        let server = self.server.as_str().to_ascii_lowercase();
        let hash = HEXLOWER.encode(&digest(&SHA256, server.as_bytes()).as_ref()[..4]);
        let readable: String = server
            .chars()
            .map(|c| if c.is_ascii_alphanumeric() { c } else { '-' })
            .take(MAX_READABLE)
            .collect();
        StreamName::new(&format!("{SYSLOG_CONSUMERS}{readable}-{hash}"))
            .expect("all characters are valid")
    }

    /// Sends messages until the connection ends. Returns what an operator must do.
    ///
    /// # Errors
    /// The server did not take a batch.
    async fn forward(
        &mut self,
        mut connection: ServerConnection,
        reader: &mut ConsumerReader,
    ) -> io::Result<Option<String>> {
        let start = Instant::now();
        let name = self.server.as_str().to_owned();
        let mut has_sent = false;
        let mut warning = None;
        let mut turns = ReaderTurns::of(reader);
        loop {
            let ready = tokio::select! {
                () = connection.closed() => {
                    let is_short = has_sent && start.elapsed() < MIN_CONNECTION;
                    return Ok(is_short.then(|| format!("the syslog server {name} closes connections at once, so messages may be lost; check its log")));
                }
                ready = turns.ready(reader) => ready,
            };
            let batch = match ready {
                Ok(true) => reader.fetch(self.batch_size).await,
                Ok(false) => Ok(Vec::new()),
                Err(error) => Err(error),
            };
            let batch = match batch {
                Ok(batch) => batch,
                Err(error) if error.is_missing_consumer() => match self.create_consumer().await {
                    Ok(()) => continue,
                    Err(error) => return Ok(Some(self.describe(&error))),
                },
                Err(error) if error.is_missing_stream() => {
                    // The first message of any host creates it.
                    let _ = self.region.wait_for_stream(&stream()).await;
                    Vec::new()
                }
                // The node shows that itself.
                Err(error) if is_temporary(&error) => {
                    sleep(PAUSE).await;
                    continue;
                }
                Err(error) => return Ok(Some(self.describe(&error))),
            };
            if reader.take_gap() {
                self.has_gap = true;
                self.last_gap = Some(Instant::now());
            }
            if self.has_gap || !batch.is_empty() {
                warning = match self.deliver(&batch, &mut connection, reader).await? {
                    AckStatus::Acknowledged => None,
                    AckStatus::Unknown(error) => Some(format!(
                        "messages for the syslog server {name} are lost if its machine fails: {error}"
                    )),
                };
                has_sent = true;
            }
            if start.elapsed() >= MIN_CONNECTION {
                self.report(warning.clone());
            }
        }
    }

    /// Sends a batch, and tells the region the result.
    async fn deliver(
        &mut self,
        batch: &[(Delivery, Arc<Record>)],
        connection: &mut ServerConnection,
        reader: &mut ConsumerReader,
    ) -> io::Result<AckStatus> {
        let text = self.encode(batch);
        let mut sending = std::pin::pin!(connection.send(&text));
        let sent = tokio::select! {
            sent = &mut sending => sent,
            () = sleep(SLOW) => {
                self.report_unanswered(&io::ErrorKind::TimedOut.into());
                sending.await
            }
        };
        let settlement = if sent.is_ok() {
            Settlement::Done
        } else {
            Settlement::Returned
        };
        batch
            .iter()
            .for_each(|(delivery, _)| reader.settle(delivery.revision, settlement));
        // Otherwise, the next request tells the region.
        if let Err(error) = reader.flush().await {
            tracing::debug!(%error, "cannot settle forwarded syslog messages");
        }
        if sent.is_ok() {
            self.has_gap = false;
            self.batch_size = (self.batch_size * 2).min(MAX_BATCH);
            Counters::add(&self.counters.forwarded, batch.len());
        } else {
            self.batch_size = self.batch_size.div_ceil(8);
        }
        sent
    }

    fn encode(&self, batch: &[(Delivery, Arc<Record>)]) -> Vec<u8> {
        let notice = self.has_gap.then(|| {
            let notice = "messages before this one were removed from the cluster by the limits of their stream, before this server took them";
            SyslogMessage::own(notice.to_owned(), self.node.wall_time()).to_rfc5424("hivemind")
        });
        let messages = batch.iter().map(|(_, record)| {
            let host = record
                .subject
                .as_str()
                .split('.')
                .next()
                .unwrap_or_default();
            // Other clients can write records with any content. It becomes the text of a message.
            serde_json::from_slice(&record.body)
                .unwrap_or_else(|_| SyslogMessage::parse(&record.body, record.time))
                .to_rfc5424(host)
        });
        notice
            .into_iter()
            .chain(messages)
            .flat_map(|message| [format!("{} ", message.len()).into_bytes(), message].concat())
            .collect()
    }

    async fn create_consumer(&self) -> Result<(), ClientError> {
        let config = ConsumerConfig {
            filter: SubjectFilter::new(&format!("*.{METHOD}.>"))?,
            max_attempts: 0,
            ..ConsumerConfig::default()
        };
        let command = requests::ConfigureConsumer {
            stream: stream(),
            consumer: self.consumer(),
            config,
            start: None,
        };
        self.region.propose(command).await
    }

    fn describe(&self, error: &ClientError) -> String {
        format!(
            "no messages go to the syslog server {}: {error}",
            self.server.as_str()
        )
    }
}
