//! Regions that are full.

use super::*;
use crate::request::wire;

const LIMIT: u64 = 1 << 20;

/// Writes a record of about 1 KiB, as the leader of a region with [`LIMIT`]. Returns whether there
/// was space.
fn try_put(test: &mut TestRegion, stream: &str, about: &str) -> bool {
    let records = vec![record(about, &"x".repeat(890))];
    let command = Operation::Write {
        stream: name(stream),
        records: records.into(),
        author: "test".into(),
        batch: None,
    };
    let has_capacity = test
        .region
        .check(&wire::encode_operation(&command), LIMIT, &Access::FULL)
        .is_ok();
    if has_capacity {
        assert!(matches!(test.apply(command), Ok(Reply::Written(_))));
    }
    test.run_maintenance(LIMIT);
    has_capacity
}

fn fill(test: &mut TestRegion, stream: &str) -> usize {
    (0..10_000)
        .take_while(|number| try_put(test, stream, &format!("k{number:05}")))
        .count()
}

#[test]
fn streams_without_limits_stop_only_themselves_and_lose_nothing() {
    let mut test = TestRegion::upgraded();
    for (number, records) in [1_024, 256, 128, 64].into_iter().enumerate() {
        let stream = format!("log{number}");
        test.create_log(&stream, StreamConfig::log(None));
        assert_eq!(fill(&mut test, &stream), records);
        assert_eq!(
            test.region
                .data
                .streams
                .find(&name(&stream))
                .unwrap()
                .status(&name(&stream))
                .records,
            records as u64
        );
    }
    assert!(try_put(&mut test, "kv", "lock") && !try_put(&mut test, "log0", "a"));
    let consumer = Operation::ConfigureConsumer {
        stream: name("log0"),
        consumer: name("c"),
        config: Default::default(),
        start: None,
    };
    assert_eq!(
        test.region
            .check(&wire::encode_operation(&consumer), LIMIT, &Access::FULL),
        Ok(())
    );
    assert!(
        problems_of(&test.region, "global", LIMIT)[0]
            .contains("large streams: log0, log1, log2, log3;")
    );
}

#[test]
fn a_deletion_frees_space_at_once() {
    let mut test = TestRegion::upgraded();
    assert_eq!(fill(&mut test, "kv"), 1_024);
    test.write("kv", vec![NewRecord::deletion(subject("k00000"))])
        .unwrap();
    assert!(try_put(&mut test, "kv", "k99998") && !try_put(&mut test, "kv", "k99999"));
}

#[test]
fn the_history_gives_way_to_new_records_but_watchers_keep_some() {
    let mut test = TestRegion::upgraded();
    assert!((0..3_000).all(|_| try_put(&mut test, "kv", "k00000")));
    assert!(
        (LIMIT * 9 / 10..=LIMIT).contains(&test.region.bytes())
            && problems_of(&test.region, "global", LIMIT).is_empty()
    );
    test.create_log("log", StreamConfig::log(None));
    assert_eq!(fill(&mut test, "log"), 1_023);
    assert_eq!(
        test.region
            .data
            .streams
            .find(&name("kv"))
            .unwrap()
            .history_bytes(),
        LIMIT / 8
    );
    test.reload();
}

#[test]
fn a_record_above_the_size_limit_of_its_log_is_refused() {
    let mut test = TestRegion::new();
    test.create_log(
        "log",
        StreamConfig {
            max_bytes: Some(1_000),
            ..StreamConfig::log(None)
        },
    );
    test.put("log", "a", "small");
    let refused = test.write(
        "log",
        vec![record("b", "small"), record("c", &"x".repeat(872))],
    );
    assert_eq!(
        refused,
        Err(Refusal::BodyTooLarge {
            bytes: 872,
            limit: 871
        })
    );
    assert_eq!(test.newest("log", ">"), ["a=small"]);
    test.put("log", "c", &"x".repeat(871));
    assert_eq!(test.newest("log", ">").len(), 1);
}

#[test]
fn a_table_without_limits_keeps_its_history_in_a_full_region() {
    let mut test = TestRegion::upgraded();
    test.create_log(
        "ledger",
        StreamConfig {
            is_table: true,
            ..StreamConfig::log(None)
        },
    );
    for number in 0..100 {
        _ = test.put("ledger", "a", &number.to_string());
    }
    test.run_maintenance(1_000);
    test.region.apply(
        &wire::encode_operation(&Operation::TrimHistory { bytes: 1_000 }),
        Timestamp(test.now),
    );
    assert_eq!(test.read("ledger", ">", ReadStart::Oldest).0.len(), 100);
}
