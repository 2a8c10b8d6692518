//! All requests and event streams of a server read their pages of records here.

use std::sync::{Arc, Weak};

use axum::body::Bytes;
use hivemind_api::model::{self, KeyPage};
use hivemind_client::internal::{Query, ReadKey, Requests as _, SharedReads, wire};
use hivemind_client::{ClientError, Consistency, Records, RegionClient};
use hivemind_core::regions::{ReadStart, Record};
use tokio::sync::Mutex;

use crate::conversions::json_body;
use crate::limits::response_budget::SMALL_RESPONSE;

/// What a record needs besides its subject and its body, in memory or as JSON. In bytes.
const RECORD_OVERHEAD: usize = 128;

pub(crate) fn bytes_of_record(record: &Record) -> usize {
    RECORD_OVERHEAD + record.subject.as_str().len() + record.body.len()
}

pub(crate) fn bytes_of(page: &Records) -> usize {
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
pub(crate) struct RecordReads {
    shared: SharedReads<Records>,
    /// Readers get their large pages one by one.
    hand_over: Mutex<()>,
}

impl RecordReads {
    pub(crate) fn new() -> Self {
        RecordReads {
            shared: SharedReads::new(bytes_of),
            hand_over: Mutex::new(()),
        }
    }

    /// Reads a page in its turn. The query must not wait for records, because it would keep that
    /// turn.
    pub(crate) async fn read(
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

struct EncodedPage {
    /// No other record can get one of these addresses while they are here.
    records: Vec<Weak<Record>>,
    /// The page without its records.
    envelope: KeyPage,
    json: Bytes,
}

/// Caches the JSON of the last large page of keys. The requests that share a read follow each
/// other, so only the first ones encode it.
#[derive(Default)]
pub(crate) struct LastKeyPage(parking_lot::Mutex<Option<EncodedPage>>);

impl LastKeyPage {
    /// The JSON of `envelope` with these records.
    pub(crate) fn encode(
        &self,
        envelope: KeyPage,
        records: &[Arc<Record>],
        convert: fn(&Record) -> model::Record,
    ) -> Bytes {
        let last = || self.0.lock();
        if let Some(last) = &*last()
            && last.envelope == envelope
            && last
                .records
                .iter()
                .map(Weak::as_ptr)
                .eq(records.iter().map(Arc::as_ptr))
        {
            return last.json.clone();
        }
        let mut page = envelope.clone();
        page.records = records.iter().map(|record| convert(record)).collect();
        let json = json_body(&page);
        if json.len() > SMALL_RESPONSE {
            *last() = Some(EncodedPage {
                records: records.iter().map(Arc::downgrade).collect(),
                envelope,
                json: json.clone(),
            });
        }
        json
    }
}
