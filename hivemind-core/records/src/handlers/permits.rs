//! Finds what the waiters of a wait queue can get now. A *permit* is enough for one of them: a
//! record, or a free lock.

use hivemind_types::time::Timestamp;
use hivemind_types::wire::grants::Right;

use super::queries::topics_of;
use crate::model::{ConsumerScan, RegionTopic, Revision};
use crate::request::access::Access;
use crate::request::error::Fault;
use crate::request::wait_queue::Wanted;
use crate::request::{Query, Refusal};
use crate::state::data::RegionData;

/// A waiter needs permission to take what it waits for, because its turn delays the others.
pub(crate) fn check_rights(
    data: &RegionData,
    wanted: &Wanted,
    access: &Access<'_>,
) -> Result<(), Refusal> {
    match wanted {
        Wanted::Records { stream, .. } => data
            .streams
            .rights_for_key(access, Right::Write, stream, "")?
            .check_prefix("")?,
        Wanted::Key { table, key } | Wanted::Unheld { table, key } => data
            .streams
            .rights_for_key(access, Right::Write, table, key.as_str())?
            .check(key.as_str())?,
    }
    Ok(())
}

/// The first permits, at most `max`, which is not 0. Each has a number that stays the same until
/// the permit is taken.
pub(crate) fn find(
    data: &RegionData,
    wanted: &Wanted,
    max: usize,
    now: Timestamp,
) -> Result<Vec<Revision>, Fault> {
    match wanted {
        Wanted::Records { stream, consumer } => data.streams.find(stream)?.consumer_permits(
            consumer,
            max,
            data.streams.consumer_capacity(),
        ),
        Wanted::Key { table, key } => {
            let is_taken = match data.streams.get(table) {
                Some(table) => table.indexed(key)?.is_some(),
                None => false,
            };
            Ok(if is_taken {
                Vec::new()
            } else {
                vec![Revision(0)]
            })
        }
        Wanted::Unheld { table, key } => {
            let table = data.streams.find(table)?;
            let is_held = table
                .indexed(key)?
                .is_some_and(|found| found.attributes.holder.is_some());
            // The end of a delay changes nothing. The wait queue notices it with the next query of
            // a waiter.
            Ok(if is_held || table.is_delayed(key, now) {
                Vec::new()
            } else {
                vec![Revision(0)]
            })
        }
    }
}

/// What must change before there are other permits.
pub(crate) fn topics(data: &RegionData, wanted: &Wanted) -> Vec<RegionTopic> {
    match wanted.clone() {
        Wanted::Records { stream, consumer } => topics_of(
            &data.streams,
            &Query::ConsumerReady {
                stream,
                consumer,
                scan: ConsumerScan::default(),
            },
        ),
        Wanted::Key { table, key } | Wanted::Unheld { table, key } => {
            vec![
                RegionTopic::Stream(table.clone()),
                RegionTopic::Records(table, key),
            ]
        }
    }
}
