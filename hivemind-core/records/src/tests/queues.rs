//! Batches from the queues of hosts.

use std::ops::Range;

use bytes::Bytes;
use hivemind_types::ids::NodeName;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::CredentialId;

use crate::handlers::queued_writes;
use crate::replicated_data::ReplicatedData as _;
use crate::request::queue::{QueuedBatch, QueuedEvent};
use crate::request::{Operation, Query, Rules, wire};
use crate::{RegionState, StreamConfig, StreamName, Subject};

const DAY_MS: u64 = 86_400_000;

fn report_of(credential: u64) -> Vec<u8> {
    wire::encode_operation(&Operation::ReportQueueCredential {
        host: NodeName::new("ship1").unwrap(),
        credential: CredentialId(credential),
    })
}

#[test]
fn the_encoding_of_requests_about_the_credentials_of_queues_is_as_released() {
    hivemind_types::testing::Format::new("queue-credentials", 1_u8)
        .with_bytes("report", report_of(7))
        .with_bytes("query", wire::encode_query(&Query::QueueCredentials {}))
        .assert_unchanged();
}

#[test]
fn the_encoding_of_the_query_about_written_ids_is_as_released() {
    let query = Query::WrittenQueueIds {
        host: NodeName::new("ship1").unwrap(),
        ids: 3..1 << 100,
    };
    hivemind_types::testing::Format::new("queue-ids", 1_u8)
        .with_bytes("query", wire::encode_query(&query))
        .assert_unchanged();
}

#[test]
fn a_month_old_event_is_written_once_and_kept_from_its_arrival_also_after_a_snapshot() {
    let now = Timestamp(31 * DAY_MS);
    let log = StreamName::new("log").unwrap();
    let mut region = RegionState::new();
    for rules in [Rules::Versions, Rules::Sessions, Rules::Records3] {
        region.apply(
            &wire::encode_operation(&Operation::BeginRules { rules }),
            now,
        );
    }
    region
        .data
        .streams
        .configure(log.clone(), StreamConfig::events(), true, now)
        .unwrap();
    let batch = |ids: Range<u128>, needs_previous| QueuedBatch {
        needs_previous,
        events: ids
            .clone()
            .map(|_| QueuedEvent::new(Subject::new("a").unwrap(), Bytes::new(), Timestamp(DAY_MS)))
            .collect(),
        ..QueuedBatch::new(
            NodeName::new("ship1").unwrap(),
            log.clone(),
            "ship1".into(),
            ids.start,
        )
    };
    assert_eq!(
        queued_writes::apply(&mut region.data, batch(12..14, true), now).unwrap(),
        0,
        "it has overtaken the first batch"
    );
    assert_eq!(
        queued_writes::apply(&mut region.data, batch(10..12, false), now).unwrap(),
        2
    );

    for credential in [1, 2, 1] {
        region.apply(&report_of(credential), now);
    }

    let mut snapshot = Vec::new();
    assert!(region.encode_part(&mut None, usize::MAX, &mut snapshot));
    let mut region = RegionState::decode(&snapshot).unwrap();
    assert!(
        region
            .data
            .queues
            .credentials()
            .into_values()
            .eq([vec![CredentialId(2), CredentialId(1)]])
    );
    assert_eq!(
        queued_writes::apply(&mut region.data, batch(11..14, true), now).unwrap(),
        3
    );
    assert_eq!(
        queued_writes::apply(&mut region.data, batch(10..10, false), now).unwrap(),
        4
    );
    let records = region
        .data
        .streams
        .find(&log)
        .unwrap()
        .exact((1..=9).map(crate::Revision))
        .unwrap();
    assert_eq!(
        records.iter().map(|record| record.time).collect::<Vec<_>>(),
        [Timestamp(DAY_MS); 4]
    );
}
