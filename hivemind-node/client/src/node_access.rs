//! How a [`RegionClient`] uses a node in the same process, and what only that node needs of the client.

use std::fmt::Debug;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use hivemind_records::{
    NewRecord, ReadStart, Record, RegionAnswer, RegionCommand, RegionError, RegionQuery, RegionResult, Revision, StreamName, SubjectFilter,
};
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::PresentedSecret;
use tokio::time::{Instant, sleep_until};

use crate::{Access, ApiNode, ClientError, Consistency, RegionClient};

/// The minimum time between two questions whether a stream exists.
const MISSING_STREAM_DELAY: Duration = Duration::from_secs(1);

/// A future that a trait object can return.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// An answer, and [`Records::stale_since`](crate::Records::stale_since).
pub type Answered = (RegionAnswer, Option<Timestamp>);

/// The result of a command, and the records that came with it.
pub type Changed = (RegionResult, Vec<Arc<Record>>);

/// A node that sends the requests of clients to the voters of a region.
pub trait NodeAccess: Debug + Send + Sync {
    /// Proposes a command once.
    fn change<'a>(&'a self, client: &'a RegionClient, command: &'a RegionCommand) -> BoxFuture<'a, Result<RegionResult, ClientError>>;

    /// Proposes a command, and repeats it for some time while its outcome is unknown. It is applied at most once.
    fn change_patiently<'a>(
        &'a self,
        client: &'a RegionClient,
        command: &'a RegionCommand,
    ) -> BoxFuture<'a, Result<RegionResult, ClientError>> {
        self.change(client, command)
    }

    /// Whether the node implements [`NodeAccess::change_patiently`]. If not, the client repeats its writes, under an id of its own.
    fn repeats_commands(&self) -> bool {
        false
    }

    /// Proposes a [`RegionCommand::Fetch`] once, and asks for its records. Before the feature `records-2`, the result has none.
    fn fetch<'a>(&'a self, client: &'a RegionClient, command: &'a RegionCommand) -> BoxFuture<'a, Result<Changed, ClientError>>;

    /// The answer of the node's copy of the table, or of the voters.
    fn answer<'a>(
        &'a self,
        client: &'a RegionClient,
        query: &'a RegionQuery,
        consistency: Consistency,
    ) -> BoxFuture<'a, Result<Answered, ClientError>>;

    /// Adds events to the queue of the node. `key` is the idempotency key of the request.
    fn queue<'a>(
        &'a self,
        _client: &'a RegionClient,
        _stream: &'a StreamName,
        _records: &'a [NewRecord],
        _key: Option<&'a str>,
    ) -> BoxFuture<'a, Result<(), ClientError>> {
        Box::pin(async { Err(ClientError::Unsupported) })
    }

    /// Asks [`LaterQuery::RevisionBefore`](crate::later::LaterQuery::RevisionBefore). [`ClientError::Unsupported`]: the stream has no queued
    /// events, so the client can search by the times of its records.
    fn revision_before<'a>(
        &'a self,
        _client: &'a RegionClient,
        _stream: &'a StreamName,
        _time: Timestamp,
        _consistency: Consistency,
    ) -> BoxFuture<'a, Result<Revision, ClientError>> {
        Box::pin(async { Err(ClientError::Unsupported) })
    }

    /// The same node, for transactions, sessions and services.
    fn api_node(&self) -> Option<&dyn ApiNode> {
        None
    }

    /// The label of a credential, if the node knows it.
    fn label_of(&self, secret: &PresentedSecret) -> Option<Arc<str>>;

    /// Whether the node has not stopped.
    fn is_running(&self) -> bool;
}

/// The methods of a [`RegionClient`] for the parts of a node. Programs do not need them.
pub trait NodeSide {
    /// A client with the rights of a node.
    fn of_node(node: Arc<dyn NodeAccess>, region: &str, author: Arc<str>) -> Self;

    /// The same client with the rights of the node. It reads only from voters, and its reads create no copies of tables.
    #[must_use]
    fn without_copies(self) -> Self;

    /// Whether the node's copies of tables can answer, and reads create them.
    fn uses_copies(&self) -> bool;

    /// The name of the region.
    fn region(&self) -> &Arc<str>;

    /// The name in which the client writes.
    fn author(&self) -> &Arc<str>;

    /// The credential of the requests. `None`: they have the rights of the node.
    fn credential(&self) -> Option<&PresentedSecret>;

    /// Waits until a stream exists, but not for long. Returns whether it does.
    fn wait_for_stream(&self, stream: &StreamName) -> impl Future<Output = Result<bool, ClientError>> + Send;
}

impl NodeSide for RegionClient {
    fn of_node(node: Arc<dyn NodeAccess>, region: &str, author: Arc<str>) -> Self {
        RegionClient::new(Access::Node(node), region, author)
    }

    fn without_copies(self) -> Self {
        RegionClient { credential: None, uses_copies: false, ..self }
    }

    fn uses_copies(&self) -> bool {
        self.uses_copies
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

    async fn wait_for_stream(&self, stream: &StreamName) -> Result<bool, ClientError> {
        let (stream, filter) = (stream.clone(), SubjectFilter::all());
        let query = RegionQuery::Records { stream, filter, from: ReadStart::Newest, limit: 1, wait: true };
        let start = Instant::now();
        match self.records(&query, Consistency::Stale).await {
            Ok(_) => Ok(true),
            Err(ClientError::Refused(RegionError::NoSuchStream { .. })) => {
                // Voters of an older version do not wait.
                sleep_until(start + MISSING_STREAM_DELAY).await;
                Ok(false)
            }
            Err(error) => Err(error),
        }
    }
}
