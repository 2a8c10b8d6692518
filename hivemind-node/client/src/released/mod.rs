//! The calls that take or return the released types of requests. They convert, and use
//! [the one path](crate::sending).

mod links;
mod node_access;

use hivemind_records::internal::released;
use hivemind_records::{RegionAnswer, RegionCommand, RegionQuery, RegionResult};

pub use self::node_access::{Answered, Changed, NodeAccess};
use crate::sending::{Requests as _, send_operation, send_query};
use crate::{ClientError, Consistency, KeyPages, Records, RegionClient, WatchCursor};

impl RegionClient {
    /// Proposes a change. The first write to the stream `events` of the region `global` creates it.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn change(&self, command: &RegionCommand) -> Result<RegionResult, ClientError> {
        let (client, link) = self.sender();
        let found = send_operation(client, link, command.clone().into(), false).await?;
        let (result, _) =
            released::to_result(Ok(found.reply)).ok_or(ClientError::OutcomeUnknown)?;
        Ok(result)
    }

    /// Sends a query.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn ask(
        &self,
        query: &RegionQuery,
        consistency: Consistency,
    ) -> Result<RegionAnswer, ClientError> {
        let (client, link) = self.sender();
        let found = send_query(client, link, query.clone().into(), consistency).await?;
        released::to_answer(Ok(found.reply)).ok_or(ClientError::Unsupported)
    }

    /// Like [`RegionClient::ask`], for a query about records.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn records(
        &self,
        query: &RegionQuery,
        consistency: Consistency,
    ) -> Result<Records, ClientError> {
        self.page(&query.clone().into(), consistency).await
    }
}

impl KeyPages {
    /// The query for the next page, with at most `limit` keys.
    pub fn query(&self, limit: u32) -> RegionQuery {
        released::first_query(self.next_query(limit)).expect("the first release could list keys")
    }
}

impl WatchCursor {
    /// The next query, for at most `limit` records. With `may_wait`, a query for changes waits a
    /// while for the first one.
    pub fn query(&self, limit: u32, may_wait: bool) -> RegionQuery {
        released::first_query(self.next_query(limit, may_wait))
            .expect("the first release could follow keys")
    }
}
