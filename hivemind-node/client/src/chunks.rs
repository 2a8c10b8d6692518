//! Adapts the size of chunks to their link, and reads the pages of a table in chunks.

use std::sync::Arc;

use hivemind_records::{ChunkSize, Page, PageStart, Query, Reply, Revision, requests, wire};
use tokio::time::Instant;

use crate::sending::Requests as _;
use crate::{ClientError, Consistency, Records, RegionClient};

/// How many of the first items with these sizes fit in a chunk. At least one does, so that a large
/// item blocks no others.
pub fn count_within(sizes: impl Iterator<Item = usize>, max_bytes: u64) -> usize {
    let mut bytes = 0;
    let fitting = sizes.take_while(|size| {
        bytes += *size as u64;
        bytes <= max_bytes
    });
    fitting.count().max(1)
}

/// Awaits the transfer of a chunk with this many bytes, and fits the size of the next one to its
/// time.
///
/// # Errors
/// Returns the error of the transfer.
pub async fn transfer_chunk<T, E>(
    size: &mut ChunkSize,
    bytes: u64,
    transfer: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    measure(size, |_| bytes, transfer).await
}

/// Like [`cross`], if only the result tells the number of bytes.
async fn measure<T, E>(
    size: &mut ChunkSize,
    bytes: impl FnOnce(&T) -> u64,
    transfer: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    let started = Instant::now();
    let result = transfer.await;
    match &result {
        Ok(value) => size.confirmed(bytes(value), started.elapsed()),
        Err(_) => size.failed(),
    }
    result
}

/// Reads pages for the cache of a table. On a ship, a page is as large as one chunk, and a larger
/// record takes several.
#[derive(Clone, Debug, Default)]
pub(crate) struct PageReader {
    size: ChunkSize,
    /// The page that has begun to arrive. It outlasts errors.
    unfinished: Option<UnfinishedPage>,
    /// Whether further records follow the last page, so that a wait for them would only cost a
    /// round trip.
    is_behind: bool,
}

#[derive(Clone, Debug)]
struct UnfinishedPage {
    page: Page,
    /// The number of bytes that the body of the last record lacks.
    missing: u64,
}

impl PageReader {
    /// Like [`page`](crate::sending::Requests::page). After an error, the next query must ask for
    /// the same position. Cancel safe.
    pub(crate) async fn read(
        &mut self,
        client: &RegionClient,
        query: &Query,
        consistency: Consistency,
    ) -> Result<Records, ClientError> {
        let (_, link) = client.sender();
        let stream = match query {
            Query::Newest { stream, .. } | Query::Records { stream, .. }
                if self.unfinished.is_some() || link.reads_in_chunks(&client.region) =>
            {
                stream
            }
            _ => return client.page(query, consistency).await,
        };
        loop {
            if let Some(UnfinishedPage { page, .. }) = self
                .unfinished
                .take_if(|unfinished| unfinished.missing == 0)
            {
                let Page {
                    records,
                    through,
                    has_gap,
                    has_more,
                } = page;
                self.is_behind = has_more;
                return Ok(Records {
                    records,
                    through,
                    has_gap,
                    has_more,
                    stale_since: None,
                });
            }
            let Some(UnfinishedPage { page, missing }) = &mut self.unfinished else {
                self.unfinished = Some(self.start(client, query.clone(), consistency).await?);
                continue;
            };
            let last = Arc::make_mut(page.records.last_mut().ok_or(ClientError::Unsupported)?);
            let max = self.size.bytes().min(*missing);
            let request = requests::BodyChunk {
                stream: stream.clone(),
                revision: last.revision,
                offset: last.body.len() as u64,
                max,
            };
            let bytes =
                transfer_chunk(&mut self.size, max, client.read(request, consistency)).await?;
            if bytes.len() as u64 == max {
                last.body = [&last.body[..], &bytes[..]].concat().into();
                *missing -= max;
            } else {
                // The table has dropped that record meanwhile.
                self.unfinished = None;
            }
        }
    }

    async fn start(
        &mut self,
        client: &RegionClient,
        mut query: Query,
        consistency: Consistency,
    ) -> Result<UnfinishedPage, ClientError> {
        let mut complete_through = Revision(u64::MAX);
        loop {
            let mut missing = 0;
            let reply = if matches!(query, Query::Records { wait: true, .. }) && !self.is_behind {
                // The link may have another speed after the wait.
                self.size = ChunkSize::default();
                // Instead of many changes, the voter returns a query that does not wait.
                let (_, link) = client.sender();
                link.send_query(client, &query, consistency).await?.reply
            } else {
                let request = requests::StartPage {
                    query: wire::encode_query(&query).into(),
                    max: self.size.bytes(),
                };
                let size_of = |start: &PageStart| start.answer.len() as u64;
                let start =
                    measure(&mut self.size, size_of, client.read(request, consistency)).await?;
                missing = start.missing;
                wire::decode_answer(&query, &start.answer).ok_or(ClientError::Unsupported)??
            };
            match reply {
                Reply::Page(mut page) => {
                    page.through = page.through.min(complete_through);
                    return Ok(UnfinishedPage { page, missing });
                }
                Reply::Continue {
                    query: rest,
                    through,
                } => {
                    query = *rest;
                    complete_through =
                        through.map_or(complete_through, |through| through.min(complete_through));
                }
                _ => return Err(ClientError::Unsupported),
            }
        }
    }
}
