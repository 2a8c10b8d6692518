//! Keeps the JSON of the last large page of keys. The requests that share a read follow each other,
//! so only the first ones encode it.

use std::sync::{Arc, Mutex, PoisonError, Weak};

use axum::body::Bytes;
use hivemind_api::model::{self, KeyPage, Permitted};
use hivemind_core::regions::Record;

use crate::conversions::json_body;
use crate::response_budget::SMALL_RESPONSE;

struct EncodedPage {
    /// No other record can get one of these addresses while they are here.
    records: Vec<Weak<Record>>,
    /// The page without its records.
    envelope: Permitted<KeyPage>,
    json: Bytes,
}

/// The last page of one server.
#[derive(Default)]
pub(super) struct LastKeyPage(Mutex<Option<EncodedPage>>);

impl LastKeyPage {
    /// The JSON of `envelope` with these records.
    pub(super) fn encode(
        &self,
        envelope: Permitted<KeyPage>,
        records: &[Arc<Record>],
        convert: fn(&Record) -> model::Record,
    ) -> Bytes {
        let last = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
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
        page.answer.records = records.iter().map(|record| convert(record)).collect();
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
