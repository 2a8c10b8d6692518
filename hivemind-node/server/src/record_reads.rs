//! All requests and event streams of a server read their pages of records here.

use hivemind_client::internal::{Query, Requests as _, wire};
use hivemind_client::{ClientError, Consistency, ReadKey, Records, RegionClient, SharedReads};
use hivemind_core::regions::{ReadStart, Record};
use tokio::sync::Mutex;

/// What a record needs besides its subject and its body, in memory or as JSON. In bytes.
const RECORD_OVERHEAD: usize = 128;

pub(super) fn bytes_of_record(record: &Record) -> usize {
    RECORD_OVERHEAD + record.subject.as_str().len() + record.body.len()
}

pub(super) fn bytes_of(page: &Records) -> usize {
    page.records
        .iter()
        .map(|record| bytes_of_record(record))
        .sum()
}

/// Identifies a read.
fn key_of(client: &RegionClient, query: &Query, consistency: Consistency) -> ReadKey {
    ReadKey::new(
        client,
        &wire::encode_query(query),
        consistency,
        is_list(query),
    )
}

fn is_list(query: &Query) -> bool {
    match query {
        Query::Records {
            from: ReadStart::Newest,
            ..
        } => false,
        Query::Newest { limit, .. } | Query::Records { limit, .. } => *limit > 1,
        Query::At { query, .. } => is_list(query),
        _ => true,
    }
}

/// The reads of one server.
pub(super) struct RecordReads {
    shared: SharedReads<Records>,
    /// Readers get their large pages one by one.
    hand_over: Mutex<()>,
}

impl RecordReads {
    pub(super) fn new() -> Self {
        RecordReads {
            shared: SharedReads::new(bytes_of),
            hand_over: Mutex::new(()),
        }
    }

    /// Reads a page in its turn. The query must not wait for records, because it would keep that
    /// turn.
    pub(super) async fn read(
        &self,
        client: &RegionClient,
        query: &Query,
        consistency: Consistency,
    ) -> Result<Records, ClientError> {
        let page = self
            .shared
            .read(key_of(client, query, consistency), || {
                client.page(query, consistency)
            })
            .await?;
        if page.is_large() {
            // Each reader converts the page. Between two of them, the threads send responses and
            // serve small requests.
            let _turn = self.hand_over.lock().await;
            tokio::task::yield_now().await;
        }
        Ok(Records::clone(&page))
    }
}
