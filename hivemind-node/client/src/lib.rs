//! The client of a hivemind cluster: keys, locks, streams and services. An application that does
//! not embed a node needs only this crate.
//!
//! Create an [`HttpClient`] from `HttpSettings`. [`HttpClient::region`] returns a
//! [`RegionClient`], which has all operations. They fail with a [`ClientError`].

// Without that feature, nothing creates an `HttpClient`.
#![cfg_attr(not(feature = "http"), allow(dead_code))]

mod chunks;
mod consumer_reader;
mod error;
#[doc(hidden)]
pub mod internal;
mod key_pages;
mod keys;
mod lock;
mod node_access;
mod own_instances;
mod queue;

mod registry_names;
mod renewals;
mod request;
mod retry;
mod retry_policy;
mod role_api;
mod routes;
mod sending;
mod services;
mod session;
mod shared_reads;
mod sharers;
mod stop;
mod transport;
mod unique_id;
mod waiter;
mod watcher;
mod worker;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
#[doc(inline)]
pub use hivemind_api::model::{ApiErrorBody, ApiErrorKind};
#[doc(inline)]
pub use hivemind_records::access::AccessError;
#[doc(inline)]
pub use hivemind_records::{
    Delivery, FileRefusal, LostRecords, NewRecord, Prohibition, ReadStart, Record, Refusal,
    Revision, RunError, SessionId, Settlement, StreamConfig, StreamName, StreamNameError, Subject,
    SubjectError, SubjectFilter,
};
use hivemind_records::{Query, requests};
use hivemind_types::duration_text::milliseconds;
use hivemind_types::wire::access::PresentedSecret;
#[doc(inline)]
pub use hivemind_types::{
    error::NameError,
    ids::NodeName,
    time::Timestamp,
    wire::access::{CredentialId, Label, LabelError, Right},
    wire::grants::Grant,
    wire::run::{RunId, RunSpecError},
};

pub use self::consumer_reader::ConsumerReader;
pub use self::error::ClientError;
pub use self::keys::KeyValue;
use self::keys::key_client::KeyClient;
pub use self::keys::stale_reads::MaybeStale;
pub use self::keys::transaction::Transaction;
pub use self::lock::{Leadership, Lock, LockRequest};
use self::node_access::NodeAccess;
pub use self::renewals::Lost;
use self::retry::Retry;
use self::retry_policy::RetryPolicy;
use self::role_api::ApiNode;
use self::sending::Requests as _;
pub use self::services::{Instance, Registration};
pub use self::session::{Session, SessionRequest};
pub use self::transport::http_client::HttpClient;
#[cfg(feature = "http")]
pub use self::transport::http_settings::{HttpSettings, HttpSettingsError};
#[cfg(feature = "http")]
pub use self::transport::server_address::AddressError;
pub use self::watcher::RecordWatcher;
pub use self::worker::{Job, retry_delay};
use crate::unique_id::unique_id;

/// The time between attempts while no voter responds.
const RETRY_DELAY: Duration = Duration::from_millis(250);
/// A batch of unknown outcome is sent again for this time.
const WRITE_REPETITION: RetryPolicy = RetryPolicy::lasting(Duration::from_secs(15));

/// Whether a read must include everything that was acknowledged before it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Consistency {
    /// It must (linearizable).
    #[default]
    Latest,
    /// It need not. The node responds from its own replica or cache if it has one, otherwise a
    /// voter from its replica. Both may be slightly older. Works without a majority. If the node
    /// caches the table, it also works without any voter: see [`Records::stale_since`].
    Stale,
}

/// A client of one region, through an embedded node or over HTTP. Cheap to clone.
///
/// | subject | methods |
/// |---|---|
/// | keys | [`get`](Self::get), [`put`](Self::put), [`get_json`](Self::get_json), [`put_json`](Self::put_json), [`delete`](Self::delete), [`list`](Self::list), [`watch_keys`](Self::watch_keys), [`transaction`](Self::transaction) |
/// | keys without a quorum | [`get_allowing_stale`](Self::get_allowing_stale), [`list_allowing_stale`](Self::list_allowing_stale), [`watch_keys_allowing_stale`](Self::watch_keys_allowing_stale) |
/// | only the keys that it may read | [`allow_partial`](Self::allow_partial) |
/// | one at a time | [`lock`](Self::lock), [`leader`](Self::leader), [`session`](Self::session) |
/// | streams | [`create_stream`](Self::create_stream), [`append`](Self::append), [`queue`](Self::queue), [`watch`](Self::watch), [`consume`](Self::consume), [`consume_until`](Self::consume_until) |
/// | services | [`register`](Self::register), [`instances`](Self::instances) |
///
/// These methods retry a change whose response is lost, and it has its effect at most once.
#[derive(Clone, Debug)]
pub struct RegionClient {
    access: Access,
    region: Arc<str>,
    author: Arc<str>,
    /// `None`: the requests have the permissions of the node.
    credential: Option<PresentedSecret>,
    /// Whether the node's caches of tables can serve reads, and reads create them.
    uses_copies: bool,
    /// Whether it serves a client that has neither a credential nor access to the Unix socket.
    is_anonymous: bool,
    retry: Option<Arc<Retry>>,
    /// The table of the methods for keys. `None`: the default one.
    table: Option<StreamName>,
    /// Whether the node retries transactions and changes of sessions while their outcome is
    /// unknown.
    retries_unknown: bool,
    /// Whether lists and watchers may omit the keys that the client may not read.
    allows_partial: bool,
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
    /// The limits of the stream have removed records that the reader may not have seen, or a
    /// recovery has undone some that it has seen. What follows starts with the oldest existing
    /// record. A [`RecordWatcher`] of a table then returns all keys, until `has_more` is false:
    /// forget those that are missing.
    pub has_gap: bool,
    /// Whether there are further records.
    pub has_more: bool,
    /// If no voter responds, the records are from this node's cache of the table, as they were at
    /// this time. `None`: they are up to date.
    pub stale_since: Option<Timestamp>,
}

impl Records {
    /// No records.
    pub fn none() -> Self {
        Records {
            records: Vec::new(),
            through: Revision(0),
            has_gap: false,
            has_more: false,
            stale_since: None,
        }
    }
}

impl RegionClient {
    fn new(access: Access, region: &str, author: Arc<str>) -> Self {
        RegionClient {
            uses_copies: matches!(access, Access::Node(_)),
            is_anonymous: false,
            access,
            region: region.into(),
            author,
            credential: None,
            retry: None,
            table: None,
            retries_unknown: false,
            allows_partial: false,
        }
    }

    fn http(&self) -> Option<&HttpClient> {
        match &self.access {
            Access::Http(http) => Some(http),
            Access::Node(_) => None,
        }
    }

    fn node(&self) -> Result<&dyn ApiNode, ClientError> {
        match &self.access {
            Access::Node(node) => Ok(node.api_node()),
            Access::Http(_) => Err(ClientError::NeedsNode),
        }
    }

    fn key_client(&self) -> Result<KeyClient<'_>, ClientError> {
        Ok(KeyClient {
            node: self.node()?,
            region: RegionClient {
                retries_unknown: true,
                ..self.clone()
            },
        })
    }

    /// Whether a call that waits should try again after this error. Until a node `has_answered`,
    /// its address may be wrong.
    fn outlasts(&self, error: &ClientError, has_answered: bool) -> bool {
        error.is_temporary()
            && self.access.is_running()
            && (has_answered
                || self.http().is_some_and(HttpClient::has_answered)
                || !matches!(error, ClientError::Unreachable { .. }))
    }

    /// The same client that writes in the name of a user or application of this host:
    /// `AUTHOR on HOST`. Over HTTP, the node sets the name.
    #[must_use]
    pub fn with_author(self, author: &str) -> Self {
        RegionClient {
            author: format!("{author} on {}", self.author).into(),
            ..self
        }
    }

    /// The same client with the permissions of a credential instead of those of the node. It writes
    /// in the name of the credential's label.
    #[must_use]
    pub fn with_credential(self, secret: &str) -> Self {
        let node = match self.access {
            Access::Http(http) => {
                return RegionClient {
                    access: Access::Http(http.with_credential(secret)),
                    ..self
                };
            }
            Access::Node(ref node) => node,
        };
        let secret = PresentedSecret::from(secret);
        let author = node
            .label_of(&secret)
            .unwrap_or_else(|| Arc::clone(&self.author));
        RegionClient {
            author,
            credential: Some(secret),
            ..self
        }
    }

    /// Writes records: all of them or none.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn write(
        &self,
        stream: &StreamName,
        records: Vec<NewRecord>,
    ) -> Result<Written, ClientError> {
        // A node in this process recognizes its own retries.
        let batch = self.http().map(|_| unique_id());
        let author = Arc::clone(&self.author).into();
        let written = self
            .propose_patiently(requests::Write {
                stream: stream.clone(),
                records: records.into(),
                author,
                batch,
            })
            .await?;
        Ok(Written {
            first: written.first,
            count: written.count,
        })
    }

    /// Creates a stream or table, unless it exists. Returns whether it is new.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn create_stream(
        &self,
        name: &str,
        config: StreamConfig,
    ) -> Result<bool, ClientError> {
        match self
            .propose_patiently(requests::ConfigureStream {
                stream: StreamName::new(name)?,
                config,
                is_new: true,
            })
            .await
        {
            Err(error) if matches!(error.refusal(), Some(Refusal::StreamExists { .. })) => {
                Ok(false)
            }
            result => result.map(|_| true),
        }
    }

    /// Adds a record to a stream. Returns its revision.
    ///
    /// ```no_run
    /// # use hivemind_client::{ClientError, RegionClient, StreamConfig};
    /// # async fn example(region: RegionClient) -> Result<(), ClientError> {
    /// region.create_stream("orders", StreamConfig::log(None)).await?;
    /// region.append("orders", "eu.created", r#"{"id":1}"#).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn append(
        &self,
        stream: &str,
        subject: &str,
        body: impl Into<Bytes>,
    ) -> Result<Revision, ClientError> {
        let record = NewRecord::new(Subject::new(subject)?, body.into());
        Ok(self
            .write(&StreamName::new(stream)?, vec![record])
            .await?
            .first)
    }

    /// The newest record of a subject.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn newest(
        &self,
        stream: &StreamName,
        subject: &str,
        consistency: Consistency,
    ) -> Result<Option<Arc<Record>>, ClientError> {
        let filter = SubjectFilter::new(subject)?;
        let query = Query::newest(stream.clone(), filter, 1);
        // A subject with a wildcard does not exist, although it selects others.
        Ok(self
            .page(&query, consistency)
            .await?
            .records
            .pop()
            .filter(|record| record.subject.as_str() == subject))
    }

    /// The position from which a reader gets the records that arrived at `time` or later. It can
    /// take a few dozen reads.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn position_at(
        &self,
        stream: &StreamName,
        time: Timestamp,
        consistency: Consistency,
    ) -> Result<ReadStart, ClientError> {
        let after = |revision| {
            if revision == Revision(0) {
                ReadStart::Oldest
            } else {
                ReadStart::After(revision)
            }
        };
        // A queued event shows its original time. Only the region knows when it has arrived.
        let first_later = match &self.access {
            Access::Node(_) => match self
                .read(
                    requests::RevisionBefore {
                        stream: stream.clone(),
                        time,
                    },
                    consistency,
                )
                .await
            {
                // The node has a copy of this table, which it searches without a voter.
                Err(ClientError::Unsupported) => None,
                revision => return revision.map(after),
            },
            Access::Http(http) => {
                Box::pin(http.first_since(&self.region, stream, time, consistency)).await?
            }
        };
        let is_earlier = |record: &&Arc<Record>| {
            first_later.map_or(record.time < time, |later| record.revision < later)
        };
        let first = async |from| {
            let query = Query::Records {
                stream: stream.clone(),
                filter: SubjectFilter::all(),
                from,
                limit: 1,
                wait: false,
            };
            self.page(&query, consistency).await
        };
        // The times of records grow with their revisions. The last earlier record is from `low` to
        // `high`.
        let mut low = Revision(0);
        let mut high = first(ReadStart::Newest).await?.through;
        while low < high {
            let middle = Revision(low.0.midpoint(high.0));
            match first(ReadStart::After(middle))
                .await?
                .records
                .first()
                .filter(is_earlier)
            {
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
        let stream = StreamName::new(stream)?;
        let filter = SubjectFilter::new(filter)?;
        Ok(self.watch_from(stream, filter, ReadStart::Oldest))
    }

    /// Follows a stream from a position.
    pub fn watch_from(
        &self,
        stream: StreamName,
        filter: SubjectFilter,
        from: ReadStart,
    ) -> RecordWatcher {
        RecordWatcher::new(self.clone(), stream, filter, from)
    }

    /// Reads with a consumer, which must exist. Several readers can share it: each record goes to
    /// one of them.
    pub fn consumer(&self, stream: StreamName, consumer: StreamName) -> ConsumerReader {
        ConsumerReader::new(
            self.clone(),
            stream,
            consumer,
            &format!("{:016x}", unique_id() as u64),
        )
    }
}
