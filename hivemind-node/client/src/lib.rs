//! The client of regions and of the HTTP API, for programs, for the tool and for the node itself.
//!
//! A [`RegionClient`] sends its requests with an [`HttpClient`], or through a node in the same process ([`NodeAccess`]).
//! An [`Endpoint`] has the connections to one node. The tool uses it too, because it needs all routes, and has its own messages.

mod consumer_reader;
mod endpoint;
mod http_client;
mod http_records;
mod key_client;
mod key_pages;
mod node_access;
mod queue;
mod request;
mod retry;
mod role_api;
mod server_address;
mod shared_reads;
mod socket_owner;
mod watch_cursor;
mod watcher;

use std::hash::{BuildHasher, Hasher, RandomState};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
pub use hivemind_records::later;
#[doc(inline)]
pub use hivemind_records::{
    ConsumerConfig, ConsumerScan, ConsumerStatus, Delivery, FailedRecord, NewRecord, ReadStart, ReaderSecret, Record, RegionAnswer,
    RegionCommand, RegionError, RegionQuery, RegionResult, Revision, Settlement, StreamConfig, StreamName, StreamNameError, StreamStatus,
    Subject, SubjectError, SubjectFilter,
};
use hivemind_records::{DEFAULT_TABLE, EVENTS};
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::PresentedSecret;
use hivemind_types::wire::region::RegionName;
use thiserror::Error;
use tokio::time::{Instant, sleep};

pub use self::consumer_reader::ConsumerReader;
pub use self::endpoint::{Endpoint, EventSource, ExchangeError, Limits, MAX_RESPONSE_BYTES, Response, ServerSentEvent};
pub use self::http_client::{HttpClient, HttpSettings, HttpSettingsError};
pub use self::key_client::KeyClient;
pub use self::key_pages::{KeyPages, RecordSelection};
pub use self::node_access::{Answered, BoxFuture, Changed, NodeAccess, NodeSide};
pub use self::request::{ApiRequest, duration_parameter, percent_encoded};
pub use self::retry::{IdempotencyKeyError, MAX_IDEMPOTENCY_KEY, Retry, idempotency_key};
pub use self::role_api::{ApiCall, ApiNode, RoleApi};
pub use self::server_address::{AddressError, ConnectError, NodeUrl, ServerAddress, read_ca_certificates};
pub use self::shared_reads::{ReadKey, SharedAnswer, SharedReads};
pub use self::socket_owner::daemon_user_and_group;
pub use self::watch_cursor::WatchCursor;
pub use self::watcher::{RecordWatcher, TableWatcher};
use hivemind_api::model::ApiErrorBody;

/// The time between attempts while no voter answers.
const RETRY_DELAY: Duration = Duration::from_millis(250);
/// A batch of unknown outcome is sent again for this time.
const WRITE_REPETITION: Duration = Duration::from_secs(15);

/// Why a request to a region failed.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ClientError {
    /// The region refused the request, and nothing was changed.
    #[error(transparent)]
    Refused(#[from] RegionError),
    /// The name of a stream or consumer is invalid.
    #[error(transparent)]
    Name(#[from] StreamNameError),
    /// A subject, key or filter is invalid.
    #[error(transparent)]
    Subject(#[from] SubjectError),
    /// The region has reached its maximum size. In its large streams, only deletions are possible.
    #[error("the region is full: it has {bytes} bytes of {limit}; delete records, or lower the limits of its large streams")]
    Full {
        /// The size of its records in bytes.
        bytes: u64,
        /// The maximum size in bytes.
        limit: u64,
    },
    /// The disk of the leader is almost full. Only deletions are possible.
    #[error(
        "the disk of the region's leader is almost full, so this stream accepts only deletions; free some space there: `hivemind problems`"
    )]
    NoDiskSpace,
    /// The request is too large. Nothing was changed.
    #[error("the request has {bytes} bytes; the limit is {limit}; write fewer records at once")]
    TooLarge {
        /// The size of the request in bytes.
        bytes: u64,
        /// The maximum size in bytes.
        limit: u64,
    },
    /// Too many requests wait. Nothing was changed.
    #[error("the region has too many requests to answer; try again later, with fewer at a time")]
    Busy,
    /// The cluster has no region with this name.
    #[error("the region {region} does not exist; `hivemind region list` shows all")]
    NoSuchRegion {
        /// The name that was requested.
        region: Arc<str>,
    },
    /// Too few hosts take part in the region, so it has no voters yet.
    #[error("the region {region} waits for more hosts that take part in it: `hivemind region show {region}`")]
    NotReady {
        /// The name of the region.
        region: Arc<str>,
    },
    /// The region has no leader. Nothing was changed.
    #[error(
        "the region does not answer, because a majority of its voters is not reachable, or a copy has failed; `hivemind status` shows more"
    )]
    Unavailable,
    /// There was no answer in time. The change may have happened, or may still happen.
    #[error("the region did not answer in time, so the change may have happened or not; read the record before you try again")]
    OutcomeUnknown,
    /// A transaction has succeeded, but the region does not have all the values any more that it has read.
    #[error("the transaction was applied, but the region has dropped some of the values that it has read; do not send it again")]
    AnswerForgotten,
    /// The voters run a version that does not know the request.
    #[error("the voters of the region run an older version of hivemind, which does not know this request")]
    Unsupported,
    /// Only for an [`HttpClient`](crate): no node answers. Nothing was changed.
    #[error("{node}: {reason}")]
    Unreachable {
        /// The address of the node that was tried last.
        node: String,
        /// Why there is no answer.
        reason: String,
    },
    /// Only for an [`HttpClient`](crate): the node refused the request, for a reason that has no variant here. Nothing was changed.
    #[error("{}", .0.detail)]
    Rejected(Box<ApiErrorBody>),
    /// The queue of the host has no room for the events. None of them was queued.
    #[error(
        "the queue of this host is full: with these events, those for the region would take more than {}; nothing was queued. Wait for the \
         link, look for refused events with `hivemind queue show`, or raise `max_queue_size`",
        hivemind_types::size_text::format(*limit)
    )]
    QueueFull {
        /// The maximum size in bytes.
        limit: u64,
    },
    /// The host cannot queue events, for example because its disk fails.
    #[error("the queue of this host cannot be used: {reason}")]
    QueueUnusable {
        /// Why the queue cannot be used.
        reason: String,
    },
    /// No voter answers, and the read needs keys that the copy on this host leaves out. They may exist.
    #[error(
        "no voter answers, and this host has copied only the keys in {prefixes}; read within these, or change `copy_prefixes` while a voter answers"
    )]
    NotCopied {
        /// The prefixes of the copy, with commas between them.
        prefixes: String,
    },
    /// The voters of the region are on a ship, and this node is not. Nothing was changed.
    #[error("the region {region} is in the site {site}, which is behind NAT; send the request to a host of that site")]
    OnOtherShip {
        /// The name of the region.
        region: Arc<str>,
        /// The name of the ship.
        site: Arc<str>,
    },
}

impl ClientError {
    /// Whether the request needs records that no voter can read. The caller is not at fault, and it can succeed after their salvage.
    pub fn is_about_lost_records(&self) -> bool {
        match self {
            ClientError::Refused(error) => error.is_about_lost_records(),
            ClientError::Rejected(problem) => problem.is_about_lost_records(),
            _ => false,
        }
    }
}

/// Whether a read must include everything that was acknowledged before it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Consistency {
    /// It must (linearizable).
    #[default]
    Latest,
    /// It need not. The node answers from its own copy if it has one, otherwise a voter from its copy. Both may be slightly older. Works without
    /// a majority. If the node copies the table, it also works without any voter: see [`Records::stale_since`].
    Stale,
}

/// A client of one region. Cheap to clone.
#[derive(Clone, Debug)]
pub struct RegionClient {
    access: Access,
    region: Arc<str>,
    author: Arc<str>,
    /// `None`: the requests have the rights of the node.
    credential: Option<PresentedSecret>,
    batches: Arc<BatchIds>,
    /// Whether the node's copies of tables can answer, and reads create them.
    uses_copies: bool,
    retry: Option<Arc<Retry>>,
}

/// How a client reaches the region.
#[derive(Clone, Debug)]
enum Access {
    Node(Arc<dyn NodeAccess>),
    Http(HttpClient),
}

impl Access {
    /// False if the node in this process has stopped.
    fn is_running(&self) -> bool {
        !matches!(self, Access::Node(node) if !node.is_running())
    }
}

/// Creates the ids by which the region recognizes a batch that is sent again.
#[derive(Debug)]
struct BatchIds {
    random: u64,
    counter: AtomicU64,
}

impl BatchIds {
    fn new() -> Self {
        BatchIds { random: random_number(), counter: AtomicU64::new(0) }
    }

    fn next(&self) -> u128 {
        u128::from(self.random) << 64 | u128::from(self.counter.fetch_add(1, Ordering::Relaxed))
    }
}

/// `RandomState` is the random generator of the standard library.
fn random_number() -> u64 {
    RandomState::new().build_hasher().finish()
}

/// Records that were written together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Written {
    /// The revision of the first one. The others follow without a gap.
    pub first: Revision,
    /// Their number. The deletion of a key that does not exist is not counted.
    pub count: u32,
}

impl Written {
    /// The revision of the last one. `None` if nothing was written.
    pub fn last(&self) -> Option<Revision> {
        (self.count > 0).then(|| Revision(self.first.0 + u64::from(self.count) - 1))
    }
}

/// Part of a stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Records {
    /// The records.
    pub records: Vec<Arc<Record>>,
    /// Everything that matches up to this revision is included.
    pub through: Revision,
    /// The limits of the stream have removed records that the reader may not have seen, or a recovery has undone some that it has seen. What
    /// follows starts with the oldest existing record. A [`RecordWatcher`] of a table then returns all keys, until `has_more` is false: forget
    /// those that are missing.
    pub has_gap: bool,
    /// Whether there are further records.
    pub has_more: bool,
    /// If no voter answers, the records are from this node's copy of the table, as they were at this time. `None`: they are up to date.
    pub stale_since: Option<Timestamp>,
}

impl Records {
    /// No records.
    pub fn none() -> Self {
        Records { records: Vec::new(), through: Revision(0), has_gap: false, has_more: false, stale_since: None }
    }
}

impl RegionClient {
    /// The same client that writes in the name of a user or program of this host: `AUTHOR on HOST`. Over HTTP, the node sets the name.
    #[must_use]
    pub fn with_author(self, author: &str) -> Self {
        RegionClient { author: format!("{author} on {}", self.author).into(), ..self }
    }

    /// The same client with the rights of a credential instead of those of the node. It writes in the name of the credential's label.
    #[must_use]
    pub fn with_credential(self, secret: &str) -> Self {
        let node = match self.access {
            Access::Http(http) => return RegionClient { access: Access::Http(http.with_credential(secret)), ..self },
            Access::Node(ref node) => node,
        };
        let secret = PresentedSecret::from(secret);
        let author = node.label_of(&secret).unwrap_or_else(|| Arc::clone(&self.author));
        RegionClient { author, credential: Some(secret), ..self }
    }

    /// For the server of a node: the same client for one request that may be a repetition. None of its commands has an effect twice.
    #[must_use]
    pub fn with_retry(self, retry: Option<Arc<Retry>>) -> Self {
        RegionClient { retry, ..self }
    }

    /// See [`RegionClient::with_retry`].
    pub fn retry(&self) -> Option<&Retry> {
        self.retry.as_deref()
    }

    /// Whether the last command had its effect in an earlier attempt of the request.
    pub fn was_repeated(&self) -> bool {
        self.retry().is_some_and(Retry::was_repeated)
    }

    /// Proposes a change. The first write to the stream `events` of the region `global` creates it.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn change(&self, command: &RegionCommand) -> Result<RegionResult, ClientError> {
        self.change_or_create(command, false).await
    }

    async fn change_or_create(&self, command: &RegionCommand, is_patient: bool) -> Result<RegionResult, ClientError> {
        match self.change_once(command, is_patient).await {
            Err(ClientError::Refused(RegionError::NoSuchStream { stream }))
                if stream.as_str() == EVENTS && *self.region == *RegionName::GLOBAL && matches!(command, RegionCommand::Write { .. }) =>
            {
                let create = Box::new(RegionCommand::ConfigureStream { stream, config: StreamConfig::events(), is_new: true });
                // Another host may have created it meanwhile.
                match self.change_once(&create, is_patient).await {
                    Ok(_) | Err(ClientError::Refused(RegionError::StreamExists { .. })) => self.change_once(command, is_patient).await,
                    Err(error) => Err(error),
                }
            }
            result => result,
        }
    }

    async fn change_once(&self, command: &RegionCommand, is_patient: bool) -> Result<RegionResult, ClientError> {
        let result = match &self.access {
            Access::Node(node) if is_patient => node.change_patiently(self, command).await?,
            Access::Node(node) => node.change(self, command).await?,
            // Boxed, because its state would make each call through a node several times larger.
            Access::Http(http) => Box::pin(http.change(&self.region, command)).await?,
        };
        match result {
            RegionResult::Refused(error) => Err(error.into()),
            result => Ok(result),
        }
    }

    /// Asks a question.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn ask(&self, query: &RegionQuery, consistency: Consistency) -> Result<RegionAnswer, ClientError> {
        self.answer(query, consistency).await.map(|(answer, _)| answer)
    }

    /// The answer, and [`Records::stale_since`].
    async fn answer(&self, query: &RegionQuery, consistency: Consistency) -> Result<(RegionAnswer, Option<Timestamp>), ClientError> {
        let (mut rest, mut complete_through): (Option<Box<RegionQuery>>, _) = (None, Revision(u64::MAX));
        loop {
            let query = rest.as_deref().unwrap_or(query);
            let (mut answer, stale_since) = match &self.access {
                Access::Node(node) => node.answer(self, query, consistency).await?,
                Access::Http(http) => Box::pin(http.answer(&self.region, query, consistency)).await?,
            };
            if let RegionAnswer::Records { through, .. } = &mut answer {
                *through = complete_through.min(*through);
            }
            match answer {
                RegionAnswer::Continue { query, through } => {
                    rest = Some(query);
                    complete_through = through.map_or(complete_through, |through| through.min(complete_through));
                    tokio::task::yield_now().await;
                }
                RegionAnswer::Refused(error) => return Err(error.into()),
                answer => return Ok((answer, stale_since)),
            }
        }
    }

    /// Like [`RegionClient::ask`], for a question about records.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn records(&self, query: &RegionQuery, consistency: Consistency) -> Result<Records, ClientError> {
        match self.answer(query, consistency).await? {
            (RegionAnswer::Records { records, through, has_gap, has_more }, stale_since) => {
                Ok(Records { records, through, has_gap, has_more, stale_since })
            }
            _ => Err(ClientError::Unsupported),
        }
    }

    /// Writes records: all of them or none.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn write(&self, stream: &StreamName, records: Vec<NewRecord>) -> Result<Written, ClientError> {
        let must_repeat = !matches!(&self.access, Access::Node(node) if node.repeats_commands());
        let batch = must_repeat.then(|| self.batches.next());
        let command = RegionCommand::Write { stream: stream.clone(), records, author: Arc::clone(&self.author), batch };
        let mut result = self.change_or_create(&command, true).await;
        let first_result = Instant::now();
        while must_repeat
            && result == Err(ClientError::OutcomeUnknown)
            && first_result.elapsed() < WRITE_REPETITION
            && self.access.is_running()
        {
            result = match self.change(&command).await {
                // The region looks whether it has written the batch before it checks the conditions.
                decided @ (Ok(_) | Err(ClientError::Refused(RegionError::Conflict { .. }))) => decided,
                // Other errors say nothing about the first attempt.
                Err(_) => {
                    sleep(RETRY_DELAY).await;
                    Err(ClientError::OutcomeUnknown)
                }
            };
        }
        match result? {
            RegionResult::Written { first, written } => Ok(Written { first, count: written }),
            _ => Err(ClientError::Unsupported),
        }
    }

    /// Sets a key of the table `kv`. Returns the new revision.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn put(&self, key: &str, body: impl Into<Bytes>) -> Result<Revision, ClientError> {
        let record = NewRecord::new(Subject::new(key)?, body.into());
        Ok(self.write(&StreamName::new(DEFAULT_TABLE)?, vec![record]).await?.first)
    }

    /// The newest record of a key of the table `kv`.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn get(&self, key: &str) -> Result<Option<Arc<Record>>, ClientError> {
        self.newest(&StreamName::new(DEFAULT_TABLE)?, key, Consistency::Latest).await
    }

    /// Deletes a key of the table `kv`. Returns whether it existed.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn delete(&self, key: &str) -> Result<bool, ClientError> {
        let written = self.write(&StreamName::new(DEFAULT_TABLE)?, vec![NewRecord::deletion(Subject::new(key)?)]).await?;
        Ok(written.count > 0)
    }

    /// The newest record of a subject.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn newest(&self, stream: &StreamName, subject: &str, consistency: Consistency) -> Result<Option<Arc<Record>>, ClientError> {
        let filter = SubjectFilter::new(subject)?;
        let query = RegionQuery::Newest { stream: stream.clone(), filter, prefix: String::new(), after: None, limit: 1 };
        // A subject with a wildcard does not exist, although it selects others.
        Ok(self.records(&query, consistency).await?.records.pop().filter(|record| record.subject.as_str() == subject))
    }

    /// The position from which a reader gets the records that arrived at `time` or later. It can take a few dozen reads.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn position_at(&self, stream: &StreamName, time: Timestamp, consistency: Consistency) -> Result<ReadStart, ClientError> {
        let after = |revision| if revision == Revision(0) { ReadStart::Oldest } else { ReadStart::After(revision) };
        // A queued event shows its original time. Only the region knows when it has arrived.
        let first_later = match &self.access {
            Access::Node(node) => match node.revision_before(self, stream, time, consistency).await {
                Err(ClientError::Unsupported) => None,
                revision => return revision.map(after),
            },
            Access::Http(http) => Box::pin(http.first_since(&self.region, stream, time, consistency)).await?,
        };
        let is_earlier = |record: &&Arc<Record>| first_later.map_or(record.time < time, |later| record.revision < later);
        let first = async |from| {
            let query = RegionQuery::Records { stream: stream.clone(), filter: SubjectFilter::all(), from, limit: 1, wait: false };
            self.records(&query, consistency).await
        };
        // The times of records grow with their revisions. The last earlier record is from `low` to `high`.
        let (mut low, mut high) = (Revision(0), first(ReadStart::Newest).await?.through);
        while low < high {
            let middle = Revision(low.0.midpoint(high.0));
            match first(ReadStart::After(middle)).await?.records.first().filter(is_earlier) {
                Some(earlier) => low = earlier.revision,
                None => high = middle,
            }
        }
        Ok(after(low))
    }

    /// Follows a stream: all records that exist, and then each new one.
    ///
    /// # Errors
    /// [`ClientError::Name`] and [`ClientError::Subject`].
    pub fn watch(&self, stream: &str, filter: &str) -> Result<RecordWatcher, ClientError> {
        let (stream, filter) = (StreamName::new(stream)?, SubjectFilter::new(filter)?);
        Ok(self.watch_from(stream, filter, ReadStart::Oldest))
    }

    /// Follows a stream from a position.
    pub fn watch_from(&self, stream: StreamName, filter: SubjectFilter, from: ReadStart) -> RecordWatcher {
        RecordWatcher::new(self.clone(), stream, filter, from)
    }

    /// Reads with a consumer, which must exist. Several readers can share it: each record goes to one of them.
    pub fn consumer(&self, stream: StreamName, consumer: StreamName) -> ConsumerReader {
        ConsumerReader::new(self.clone(), stream, consumer, &format!("{:016x}", random_number()))
    }
}
