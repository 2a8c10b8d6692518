//! What only a node in the same process needs of a [`RegionClient`].

use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use hivemind_records::{NewRecord, Query, ReadStart, StreamName, SubjectFilter};
use hivemind_types::wire::access::PresentedSecret;
use tokio::time::{Instant, sleep_until};

use crate::retry::Retry;
use crate::role_api::ApiNode;
use crate::sending::{BoxFuture, Link, Requests as _};
use crate::{Access, ClientError, Consistency, RegionClient};

/// The minimum time between two checks whether a stream exists.
const MISSING_STREAM_DELAY: Duration = Duration::from_secs(1);

/// A node that sends the requests of clients to the voters of a region.
pub trait NodeAccess: Link + Debug + Send {
    /// Adds events to the queue of the node. `key` is the idempotency key of the request.
    fn queue<'a>(
        &'a self,
        client: &'a RegionClient,
        stream: &'a StreamName,
        records: &'a [NewRecord],
        key: Option<&'a str>,
    ) -> BoxFuture<'a, Result<(), ClientError>>;

    /// The same node, for transactions, sessions and services.
    fn api_node(&self) -> &dyn ApiNode;

    /// The label of a credential, if the node knows it.
    fn label_of(&self, secret: &PresentedSecret) -> Option<Arc<str>>;

    /// Whether the node has not stopped.
    fn is_running(&self) -> bool;
}

/// The methods of a [`RegionClient`] for the parts of a node. Applications do not need them.
pub trait NodeSide {
    /// A client with the permissions of a node.
    fn of_node(node: Arc<dyn NodeAccess>, region: &str, author: Arc<str>) -> Self;

    /// The same client with the permissions of the node. It reads only from voters, and its reads
    /// create no caches of tables.
    #[must_use]
    fn without_copies(self) -> Self;

    /// Whether the node's caches of tables can serve reads, and reads create them.
    fn uses_copies(&self) -> bool;

    /// The same client for a request that has neither a credential nor access to the Unix socket.
    /// It borrows the permissions of the node, apart from logs and runs.
    #[must_use]
    fn for_anonymous(self) -> Self;

    /// See [`NodeSide::for_anonymous`].
    fn is_anonymous(&self) -> bool;

    /// The name of the region.
    fn region(&self) -> &Arc<str>;

    /// The name in which the client writes.
    fn author(&self) -> &Arc<str>;

    /// The credential of the requests. `None`: they have the permissions of the node.
    fn credential(&self) -> Option<&PresentedSecret>;

    /// The same client for one request that may be a retry. None of its commands has an effect
    /// twice.
    #[must_use]
    fn with_retry(self, retry: Option<Arc<Retry>>) -> Self;

    /// See [`NodeSide::with_retry`].
    fn retry(&self) -> Option<&Retry>;

    /// Whether the last command had its effect in an earlier attempt of the request.
    fn was_repeated(&self) -> bool {
        self.retry().is_some_and(Retry::was_repeated)
    }

    /// Waits until a stream exists, but not for long. Returns whether it does.
    fn wait_for_stream(
        &self,
        stream: &StreamName,
    ) -> impl Future<Output = Result<bool, ClientError>> + Send;
}

impl NodeSide for RegionClient {
    fn of_node(node: Arc<dyn NodeAccess>, region: &str, author: Arc<str>) -> Self {
        RegionClient::new(Access::Node(node), region, author)
    }

    fn without_copies(self) -> Self {
        RegionClient {
            credential: None,
            uses_copies: false,
            ..self
        }
    }

    fn uses_copies(&self) -> bool {
        self.uses_copies
    }

    fn for_anonymous(self) -> Self {
        RegionClient {
            is_anonymous: true,
            ..self
        }
    }

    fn is_anonymous(&self) -> bool {
        self.is_anonymous
    }

    fn region(&self) -> &Arc<str> {
        &self.region
    }

    fn author(&self) -> &Arc<str> {
        &self.author
    }

    fn credential(&self) -> Option<&PresentedSecret> {
        self.credential.as_ref()
    }

    fn with_retry(self, retry: Option<Arc<Retry>>) -> Self {
        RegionClient { retry, ..self }
    }

    fn retry(&self) -> Option<&Retry> {
        self.retry.as_deref()
    }

    async fn wait_for_stream(&self, stream: &StreamName) -> Result<bool, ClientError> {
        let stream = stream.clone();
        let filter = SubjectFilter::all();
        let query = Query::Records {
            stream,
            filter,
            from: ReadStart::Newest,
            limit: 1,
            wait: true,
        };
        let start = Instant::now();
        match self.page(&query, Consistency::Stale).await {
            Ok(_) => Ok(true),
            Err(error) if error.is_missing_stream() => {
                // A refusal can also come at once, and the caller asks again.
                sleep_until(start + MISSING_STREAM_DELAY).await;
                Ok(false)
            }
            Err(error) => Err(error),
        }
    }
}
