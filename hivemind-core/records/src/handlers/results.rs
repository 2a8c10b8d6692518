//! Adds records to the results of operations. All voters remember a result without them.

use super::transaction;
use crate::request::{Reply, wire};
use crate::state::data::RegionData;
use crate::storage::ReadError;

/// `None` if the result is complete.
pub(crate) fn add_records(data: &RegionData, result: &[u8]) -> Result<Option<Vec<u8>>, ReadError> {
    if let Some(first) = wire::first_result(result) {
        return Ok(add_records(data, first)?
            .as_deref()
            .map(wire::mark_as_repeated));
    }
    if !wire::lacks_records(result) {
        return Ok(None);
    }
    let completed = match wire::decode_result(result) {
        Some(Ok(Reply::Transacted { table, outcome }))
            if outcome
                .returned
                .iter()
                .any(|returned| returned.entry.is_none()) =>
        {
            if let Some(whole) = data.receipts.whole_result(result) {
                return Ok(Some(whole.to_vec()));
            }
            Reply::Transacted {
                outcome: transaction::add_entries(&data.streams, &table, outcome)?,
                table,
            }
        }
        Some(Ok(Reply::FetchedWithRecords {
            stream,
            mut fetched,
        })) => {
            let Some(found) = data.streams.get(&stream) else {
                return Ok(None);
            };
            fetched.records =
                found.exact(fetched.deliveries.iter().map(|delivery| delivery.revision))?;
            Reply::FetchedWithRecords { stream, fetched }
        }
        _ => return Ok(None),
    };
    Ok(Some(wire::encode_result(Ok(completed))))
}
