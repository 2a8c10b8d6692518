//! All requests and event streams of a server read their pages of records here.

use hivemind_client::{ClientError, Consistency, ReadKey, Records, RegionClient, SharedReads};
use hivemind_core::regions::{ReadStart, Record, RegionQuery, Revision};
use tokio::sync::Mutex;

/// What a record needs besides its subject and its body, in memory or as JSON. In bytes.
const RECORD_OVERHEAD: usize = 128;

pub(super) fn bytes_of_record(record: &Record) -> usize {
    RECORD_OVERHEAD + record.subject.as_str().len() + record.body.len()
}

pub(super) fn bytes_of(page: &Records) -> usize {
    page.records.iter().map(|record| bytes_of_record(record)).sum()
}

/// Identifies a read at a former revision, or at the last one.
pub(super) fn key_of(client: &RegionClient, query: &RegionQuery, at: Option<Revision>, consistency: Consistency) -> ReadKey {
    let is_list = match query {
        RegionQuery::Records { from: ReadStart::Newest, .. } => false,
        RegionQuery::Newest { limit, .. } | RegionQuery::Records { limit, .. } => *limit > 1,
        _ => true,
    };
    ReadKey::new(client, &(query, at), consistency, is_list)
}

/// The reads of one server.
pub(super) struct RecordReads {
    shared: SharedReads<Records>,
    /// Readers get their large pages one by one.
    hand_over: Mutex<()>,
}

impl RecordReads {
    pub(super) fn new() -> Self {
        RecordReads { shared: SharedReads::new(bytes_of), hand_over: Mutex::new(()) }
    }

    /// Reads a page in its turn. The query must not wait for records, because it would keep that turn.
    pub(super) async fn read(&self, client: &RegionClient, query: &RegionQuery, consistency: Consistency) -> Result<Records, ClientError> {
        self.share(key_of(client, query, None, consistency), || client.records(query, consistency)).await
    }

    /// The same for a page that `read` gets in another way.
    pub(super) async fn share<F>(&self, key: ReadKey, read: impl FnOnce() -> F) -> Result<Records, ClientError>
    where
        F: Future<Output = Result<Records, ClientError>>,
    {
        let page = self.shared.read(key, read).await?;
        if page.is_large() {
            // Each reader converts the page. Between two of them, the threads send responses and serve small requests.
            let _turn = self.hand_over.lock().await;
            tokio::task::yield_now().await;
        }
        Ok(Records::clone(&page))
    }
}
