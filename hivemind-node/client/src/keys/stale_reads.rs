//! Reads keys with a quorum, or else from the node's cache.

use std::sync::Arc;

use hivemind_types::wire::region::RegionName;

use crate::{Access, ClientError, Consistency, Record, RegionClient};

/// The result of a read that may use the node's cache.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct MaybeStale<T> {
    /// What was read.
    pub value: T,
    /// Whether it is from the cache because there was no quorum. Newer data may exist.
    pub is_stale: bool,
}

impl RegionClient {
    /// Like [`get`](Self::get). If there is no quorum, it reads the node's cache or replica.
    ///
    /// # Errors
    /// [`ClientError`], also if there is no quorum and the node has not cached the table.
    pub async fn get_allowing_stale(
        &self,
        key: &str,
    ) -> Result<MaybeStale<Option<Arc<Record>>>, ClientError> {
        self.read_allowing_stale(|client, consistency| async move {
            client.newest(&client.table(), key, consistency).await
        })
        .await
    }

    /// Like [`list`](Self::list). If there is no quorum, it reads the node's cache or replica.
    ///
    /// ```no_run
    /// # use hivemind_client::{ClientError, RegionClient};
    /// # async fn example(region: RegionClient) -> Result<(), ClientError> {
    /// let settings = region.list_allowing_stale("settings/").await?;
    /// if settings.is_stale {
    ///     eprintln!("starting with {} cached settings", settings.value.len());
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`ClientError`], also if there is no quorum and the node has not cached the table.
    pub async fn list_allowing_stale(
        &self,
        prefix: &str,
    ) -> Result<MaybeStale<Vec<Arc<Record>>>, ClientError> {
        self.read_allowing_stale(|client, consistency| async move {
            client.list_pages(prefix, consistency).await
        })
        .await
    }

    pub(crate) async fn read_allowing_stale<T, F: Future<Output = Result<T, ClientError>>>(
        &self,
        read: impl Fn(RegionClient, Consistency) -> F,
    ) -> Result<MaybeStale<T>, ClientError> {
        if let Some(client) = self.failing_fast() {
            match read(client, Consistency::Latest).await {
                Err(ClientError::Unavailable) => {}
                result => {
                    return result.map(|value| MaybeStale {
                        value,
                        is_stale: false,
                    });
                }
            }
        }
        Ok(MaybeStale {
            value: read(self.clone(), Consistency::Stale).await?,
            is_stale: true,
        })
    }

    /// A client that does not wait for the voters if its node knows that it is offline. `None` if
    /// the embedded node knows that now.
    fn failing_fast(&self) -> Option<RegionClient> {
        let mut client = self.clone();
        if let Access::Http(http) = &mut client.access {
            http.fails_fast = true;
            return Some(client);
        }
        let view = self.node().ok().and_then(|node| node.view());
        // Only this region has the voters of the control plane.
        let is_offline =
            *self.region == *RegionName::GLOBAL && view.is_some_and(|view| view.condition.degraded);
        (!is_offline).then_some(client)
    }
}
