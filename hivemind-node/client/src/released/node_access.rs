//! The released interface of a node in the same process.

use std::fmt::Debug;
use std::sync::Arc;

use hivemind_records::{
    NewRecord, Record, RegionAnswer, RegionCommand, RegionQuery, RegionResult, Revision, StreamName,
};
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::PresentedSecret;

use crate::sending::Link;
use crate::{ApiNode, BoxFuture, ClientError, Consistency, RegionClient};

/// A response, and [`Records::stale_since`](crate::Records::stale_since).
pub type Answered = (RegionAnswer, Option<Timestamp>);

/// The result of a command, and the records that came with it.
pub type Changed = (RegionResult, Vec<Arc<Record>>);

/// A node that sends the requests of clients to the voters of a region.
pub trait NodeAccess: Debug + Send + Sync {
    /// Proposes a command once.
    fn change<'a>(
        &'a self,
        client: &'a RegionClient,
        command: &'a RegionCommand,
    ) -> BoxFuture<'a, Result<RegionResult, ClientError>>;

    /// Proposes a command, and retries it for some time while its outcome is unknown. It is applied
    /// at most once.
    #[doc(alias = "change_with_retries")]
    fn change_patiently<'a>(
        &'a self,
        client: &'a RegionClient,
        command: &'a RegionCommand,
    ) -> BoxFuture<'a, Result<RegionResult, ClientError>> {
        self.change(client, command)
    }

    /// Whether the node implements [`NodeAccess::change_patiently`]. If not, the client retries its
    /// writes, under an id of its own.
    fn repeats_commands(&self) -> bool {
        false
    }

    /// Proposes a [`RegionCommand::Fetch`] once, and asks for its records. Before the feature
    /// `records-2`, the result has none.
    fn fetch<'a>(
        &'a self,
        client: &'a RegionClient,
        command: &'a RegionCommand,
    ) -> BoxFuture<'a, Result<Changed, ClientError>>;

    /// The response of the node's cache of the table, or of the voters.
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

    /// Asks [`LaterQuery::RevisionBefore`](crate::later::LaterQuery::RevisionBefore).
    /// [`ClientError::Unsupported`]: the stream has no queued events, so the client can search by
    /// the times of its records.
    fn revision_before<'a>(
        &'a self,
        _client: &'a RegionClient,
        _stream: &'a StreamName,
        _time: Timestamp,
        _consistency: Consistency,
    ) -> BoxFuture<'a, Result<Revision, ClientError>> {
        Box::pin(async { Err(ClientError::Unsupported) })
    }

    /// How the nodes of this workspace take requests. It is not offered to applications.
    #[doc(hidden)]
    fn region_link(&self) -> Option<&dyn Link> {
        None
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
