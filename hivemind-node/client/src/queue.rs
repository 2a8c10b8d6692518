//! Queues events on a host, which writes them to their stream as soon as the region responds.

use crate::unique_id::unique_id;
use crate::{Access, ClientError, NewRecord, RegionClient, StreamName, WRITE_REPETITION};

impl RegionClient {
    /// Queues up to 1,000 events for a log, and returns when they are synced to the disk of the
    /// host. This needs no link to the voters.
    ///
    /// They reach the log exactly once, in order, with the present time, and with the permissions
    /// of this client. The host sets aside events that the region refuses, and reports a problem.
    /// An [`HttpClient`](crate::HttpClient) uses only its first endpoint, because each host has its
    /// own queue.
    ///
    /// # Errors
    /// [`ClientError::QueueFull`], [`ClientError::QueueUnusable`], and the refusals that the host
    /// can foresee, such as a missing grant.
    pub async fn queue(
        &self,
        stream: &StreamName,
        events: Vec<NewRecord>,
    ) -> Result<(), ClientError> {
        match &self.access {
            Access::Node(node) => node.queue(self, stream, &events, None).await,
            Access::Http(_) => {
                self.queue_once(stream, events, &format!("{:032x}", unique_id()))
                    .await
            }
        }
    }

    /// Like [`RegionClient::queue`], but a call with the same idempotency key and events adds
    /// nothing, also after a crash. The host remembers the last 16,384 keys for each region. Over
    /// HTTP, a key has 1 to 255 characters of ASCII.
    ///
    /// # Errors
    /// See [`RegionClient::queue`].
    pub async fn queue_once(
        &self,
        stream: &StreamName,
        events: Vec<NewRecord>,
        key: &str,
    ) -> Result<(), ClientError> {
        let http = match &self.access {
            Access::Node(node) => return node.queue(self, stream, &events, Some(key)).await,
            Access::Http(http) => http,
        };
        WRITE_REPETITION
            .run(|| Box::pin(http.queue(&self.region, stream, &events, key)))
            .await
    }
}
