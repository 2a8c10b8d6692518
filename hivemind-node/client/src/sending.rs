//! The one path of all requests to a region: from a declared request over a [`Link`] to its typed
//! reply.
//!
//! The functions that do the work are not generic, and return boxed futures. So a caller neither
//! compiles their code again, nor holds their state.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use hivemind_records::{
    EVENTS, NewRecord, Operation, Page, Query, Refusal, Reply, Request, Revision, StreamConfig,
};
use hivemind_types::time::Timestamp;
use hivemind_types::wire::region::RegionName;

use crate::{Access, ClientError, Consistency, Records, RegionClient};

/// A future that a trait object can return.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// A reply, and its age.
#[derive(Debug)]
pub struct DatedReply {
    /// What the region or a cache has replied.
    pub reply: Reply,
    /// See [`Records::stale_since`].
    pub stale_since: Option<Timestamp>,
}

impl From<Reply> for DatedReply {
    fn from(reply: Reply) -> Self {
        DatedReply {
            reply,
            stale_since: None,
        }
    }
}

/// Carries requests to a region: over HTTP, or through a node in this process. A refusal is an
/// error.
pub trait Link: Sync {
    /// Proposes an operation. If `retries_unknown`, a node retries it for some time while its
    /// outcome is unknown, and applies it at most once.
    fn send_operation<'a>(
        &'a self,
        client: &'a RegionClient,
        operation: &'a Operation,
        retries_unknown: bool,
    ) -> BoxFuture<'a, Result<Reply, ClientError>>;

    /// Sends a query. The reply can be [`Reply::Continue`].
    fn send_query<'a>(
        &'a self,
        client: &'a RegionClient,
        query: &'a Query,
        consistency: Consistency,
    ) -> BoxFuture<'a, Result<DatedReply, ClientError>>;

    /// Whether caches of the tables of a region cross this link in chunks.
    fn reads_in_chunks(&self, _region: &str) -> bool {
        false
    }

    /// Writes or deletes an instance of a service by `with_quorum`. A node in a site that is
    /// partitioned announces the record instead.
    fn change_instance<'a>(
        &'a self,
        _client: &'a RegionClient,
        _record: &'a NewRecord,
        with_quorum: BoxFuture<'a, Result<Revision, ClientError>>,
    ) -> BoxFuture<'a, Result<Revision, ClientError>> {
        with_quorum
    }
}

/// Sends declared requests.
pub trait Requests {
    /// The client that has the region and the permissions, and the link to that region.
    fn sender(&self) -> (&RegionClient, &dyn Link);

    /// Changes the region. The first write to the stream `events` of the region `global` creates
    /// it.
    fn propose<R: Request + Into<Operation>>(&self, request: R) -> Pending<'_, R::Reply> {
        let (client, link) = self.sender();
        Pending::of_operation(client, link, request, client.retries_unknown)
    }

    /// Sends a query to the region.
    fn read<R: Request + Into<Query>>(
        &self,
        request: R,
        consistency: Consistency,
    ) -> Pending<'_, R::Reply> {
        let (client, link) = self.sender();
        let query: Query = request.into();
        Pending {
            reply: send_query(client, link, query, consistency),
            typed: |found| R::typed_reply(found.reply).ok_or(ClientError::Unsupported),
        }
    }

    /// Sends any query whose reply is a page, and also returns the age of that.
    fn page(&self, query: &Query, consistency: Consistency) -> Pending<'_, Records> {
        let (client, link) = self.sender();
        Pending {
            reply: send_query(client, link, query.clone(), consistency),
            typed: dated_page,
        }
    }
}

impl Requests for RegionClient {
    fn sender(&self) -> (&RegionClient, &dyn Link) {
        match &self.access {
            Access::Node(node) => (self, &**node),
            Access::Http(http) => (self, http),
        }
    }
}

impl RegionClient {
    /// Like [`Requests::propose`]. A node retries the operation for some time while its outcome is
    /// unknown.
    pub(crate) fn propose_patiently<R: Request + Into<Operation>>(
        &self,
        request: R,
    ) -> Pending<'_, R::Reply> {
        let (client, link) = self.sender();
        Pending::of_operation(client, link, request, true)
    }
}

type ReplyFuture<'a> = BoxFuture<'a, Result<DatedReply, ClientError>>;

/// The future of a request with a reply of the type `T`.
#[must_use = "the request is sent only if this is awaited"]
pub struct Pending<'a, T> {
    reply: ReplyFuture<'a>,
    typed: fn(DatedReply) -> Result<T, ClientError>,
}

impl<'a, T> Pending<'a, T> {
    fn of_operation<R: Request<Reply = T> + Into<Operation>>(
        client: &'a RegionClient,
        link: &'a dyn Link,
        request: R,
        retries_unknown: bool,
    ) -> Self {
        let operation: Operation = request.into();
        Pending {
            reply: send_operation(client, link, operation, retries_unknown),
            // The region has not refused the operation, so the error must not say that nothing was
            // changed.
            typed: |found| R::typed_reply(found.reply).ok_or(ClientError::OutcomeUnknown),
        }
    }
}

impl<T> Future for Pending<'_, T> {
    type Output = Result<T, ClientError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let reply = ready!(self.reply.as_mut().poll(context));
        Poll::Ready(reply.and_then(self.typed))
    }
}

fn dated_page(DatedReply { reply, stale_since }: DatedReply) -> Result<Records, ClientError> {
    let Reply::Page(Page {
        records,
        through,
        has_gap,
        has_more,
    }) = reply
    else {
        return Err(ClientError::Unsupported);
    };
    Ok(Records {
        records,
        through,
        has_gap,
        has_more,
        stale_since,
    })
}

#[inline(never)]
fn send_operation<'a>(
    client: &'a RegionClient,
    link: &'a dyn Link,
    operation: Operation,
    retries_unknown: bool,
) -> ReplyFuture<'a> {
    Box::pin(async move {
        let stream = match (
            link.send_operation(client, &operation, retries_unknown)
                .await,
            &operation,
        ) {
            (Err(error), Operation::Write { stream, .. })
                if error.is_missing_stream()
                    && stream.as_str() == EVENTS
                    && *client.region == *RegionName::GLOBAL =>
            {
                stream
            }
            (result, _) => return result.map(DatedReply::from),
        };

        // Boxed, because it would make the state of each write larger.
        let create = Box::new(Operation::ConfigureStream {
            stream: stream.clone(),
            config: StreamConfig::events(),
            is_new: true,
        });
        // Another host may have created it meanwhile.
        if let Err(error) = link.send_operation(client, &create, retries_unknown).await
            && !matches!(error.refusal(), Some(Refusal::StreamExists { .. }))
        {
            return Err(error);
        }
        link.send_operation(client, &operation, retries_unknown)
            .await
            .map(DatedReply::from)
    })
}

/// Follows a search until it has a match or ends.
#[inline(never)]
fn send_query<'a>(
    client: &'a RegionClient,
    link: &'a dyn Link,
    mut query: Query,
    consistency: Consistency,
) -> ReplyFuture<'a> {
    Box::pin(async move {
        let mut complete_through = Revision(u64::MAX);
        loop {
            let mut found = link.send_query(client, &query, consistency).await?;
            if let Reply::Page(page) = &mut found.reply {
                page.through = page.through.min(complete_through);
            }
            let Reply::Continue {
                query: rest,
                through,
            } = found.reply
            else {
                return Ok(found);
            };

            query = query.continued_by(rest);
            if let Some(through) = through {
                complete_through = complete_through.min(through);
            }
            tokio::task::yield_now().await;
        }
    })
}
