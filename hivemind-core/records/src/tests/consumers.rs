//! Consumers with one or several readers.

use super::*;
use crate::request::{Readiness, wire};
use crate::state::revisions::GENERATION_STEP;
use crate::state::streams::MAX_CONSUMER_BYTES;

impl TestRegion {
    fn create_consumer(&mut self, config: ConsumerConfig) {
        let command = Operation::ConfigureConsumer {
            stream: name("log"),
            consumer: name("billing"),
            config,
            start: None,
        };
        assert_eq!(self.apply(command), Ok(Reply::Done));
    }

    /// Settles records, and returns the next ones with their attempts.
    fn fetch(&mut self, settled: &[(u64, Settlement)], max: u16) -> Vec<(u64, u32)> {
        self.fetch_as("r", settled, max)
    }

    fn fetch_as(
        &mut self,
        reader: &str,
        settled: &[(u64, Settlement)],
        max: u16,
    ) -> Vec<(u64, u32)> {
        let settled = settled
            .iter()
            .map(|&(revision, settlement)| (Revision(revision), settlement))
            .collect();
        let command = Operation::Fetch {
            stream: name("log"),
            consumer: name("billing"),
            reader: reader.into(),
            settled,
            max,
            with_records: false,
        };
        match self.apply(command) {
            Ok(Reply::Fetched(Fetched { deliveries, .. })) => deliveries
                .iter()
                .map(|found| (found.revision.0, found.attempt))
                .collect(),
            result => panic!("{result:?}"),
        }
    }

    fn has_records(&self) -> bool {
        let query = Query::ConsumerReady {
            stream: name("log"),
            consumer: name("billing"),
            scan: ConsumerScan::default(),
        };
        let may_wait = self.ask(query.clone(), true).is_none();
        let Some(Ok(Reply::Ready(Readiness { has_records, .. }))) = self.ask(query, false) else {
            panic!("no answer")
        };
        assert_eq!(has_records, !may_wait);
        has_records
    }

    fn status(&self) -> ConsumerStatus {
        let all = Query::Consumers {
            stream: name("log"),
        };
        let Some(Ok(Reply::Consumers(mut consumers))) = self.ask(all, false) else {
            panic!("no list of consumers")
        };
        let status = consumers.remove(0);
        assert_eq!(self.status_of(status.name.as_str()).as_ref(), Some(&status));
        status
    }

    fn status_of(&self, consumer: &str) -> Option<ConsumerStatus> {
        let query = Query::OneConsumer {
            stream: name("log"),
            consumer: name(consumer),
        };
        self.ask(query, false).unwrap().unwrap().decode().unwrap()
    }
}

/// A region with the log `log`, these records, and the consumer `billing`.
fn region_with(records: &[&str], config: ConsumerConfig) -> TestRegion {
    let mut region = TestRegion::new();
    region.create_log("log", StreamConfig::log(None));
    for about in records {
        region.put("log", about, "x");
    }
    region.create_consumer(config);
    region
}

const FAILED: Settlement = Settlement::Failed {
    retry_after_ms: 1_000,
};

#[test]
fn each_record_goes_to_one_reader_and_subjects_stay_in_order() {
    let mut region = region_with(&["a", "b", "a", "c"], ConsumerConfig::default());
    assert_eq!(region.fetch(&[], 1), [(1, 1)]);
    // Record 3 has the subject of record 1, which another reader has.
    assert_eq!(region.fetch(&[], 10), [(2, 1), (4, 1)]);
    assert!(!region.has_records());
    assert_eq!(region.fetch(&[(2, Settlement::Done)], 10), []);
    region.reload();
    assert_eq!(region.status().floor, Revision(0));
    assert_eq!(region.fetch(&[(1, Settlement::Done)], 10), [(3, 1)]);
    assert_eq!(
        region.fetch(&[(3, Settlement::Done), (4, Settlement::Done)], 10),
        []
    );
    assert_eq!(region.status().floor, Revision(4));
    region.put("log", "a", "x");
    assert!(region.has_records());
}

#[test]
fn one_delivery_may_contain_several_records_of_a_subject() {
    let mut region = region_with(&["a", "a", "a"], ConsumerConfig::default());
    assert_eq!(region.fetch(&[], 2), [(1, 1), (2, 1)]);
    // The first one failed, so the reader did not start the second one.
    assert_eq!(
        region.fetch(&[(1, FAILED), (2, Settlement::Returned)], 10),
        [],
        "all of them wait for the first one"
    );
    region.wait(1_000);
    assert_eq!(region.fetch(&[], 10), [(1, 2), (2, 1), (3, 1)]);
}

#[test]
fn a_record_that_no_reader_settles_is_delivered_again_and_listed_after_the_last_attempt() {
    let mut region = region_with(
        &["a", "b"],
        ConsumerConfig {
            max_attempts: 2,
            ..ConsumerConfig::default()
        },
    );
    assert_eq!(region.fetch(&[], 1), [(1, 1)]);
    region.wait(30_000);
    assert_eq!(region.fetch(&[], 1), [(1, 2)]);
    assert_eq!(region.fetch(&[(1, FAILED)], 1), [(2, 1)]);
    let status = region.status();
    assert_eq!((status.floor, status.failed), (Revision(1), 1));
    let query = Query::FailedRecords {
        stream: name("log"),
        consumer: name("billing"),
    };
    let Some(Ok(Reply::FailedRecords(failed))) = region.ask(query, false) else {
        panic!("no answer")
    };
    assert_eq!((failed[0].revision, failed[0].attempts), (Revision(1), 2));
    region.reload();
    assert_eq!(region.status(), status);
    assert_eq!(problems_of(&region.region, "global", u64::MAX).len(), 1);
    // An operator lets it be delivered again.
    assert_eq!(region.fetch(&[(1, Settlement::Returned)], 10), [(1, 1)]);
    assert_eq!(
        region.fetch(&[(1, Settlement::Done), (2, Settlement::Done)], 10),
        []
    );
    assert!(problems_of(&region.region, "global", u64::MAX).is_empty());
}

#[test]
fn a_reader_that_is_too_late_does_not_settle_the_record_for_the_next_one() {
    let mut region = region_with(&["a", "a"], ConsumerConfig::default());
    assert_eq!(region.fetch_as("slow", &[], 1), [(1, 1)]);
    region.wait(30_000);
    assert_eq!(region.fetch_as("next", &[], 1), [(1, 2)]);
    for settlement in [
        Settlement::Done,
        Settlement::Returned,
        Settlement::Failed { retry_after_ms: 0 },
    ] {
        assert_eq!(
            region.fetch_as("slow", &[(1, settlement)], 1),
            [],
            "the other reader works on record 1"
        );
    }
    assert_eq!(
        region.fetch_as("next", &[(1, Settlement::Done)], 1),
        [(2, 1)]
    );
    region.wait(30_000);
    assert_eq!(
        region.fetch_as("next", &[(2, Settlement::Done)], 1),
        [],
        "nobody else has it, so it is settled"
    );
    assert_eq!(region.status().floor, Revision(2));
}

#[test]
fn the_filter_and_the_limit_of_pending_records_are_respected() {
    let config = ConsumerConfig {
        filter: select("eu.>"),
        max_pending: 2,
        ..ConsumerConfig::default()
    };
    let mut region = region_with(&["eu.a", "us.a", "eu.b", "eu.c"], config);
    assert_eq!(region.fetch(&[], 10), [(1, 1), (3, 1)]);
    assert!(!region.has_records());
    assert_eq!(region.fetch(&[(3, Settlement::Done)], 10), [(4, 1)]);
}

#[test]
fn a_failing_subject_does_not_stop_the_others() {
    let mut region = region_with(
        &["a", "a", "a", "b", "c"],
        ConsumerConfig {
            max_pending: 2,
            ..ConsumerConfig::default()
        },
    );
    assert_eq!(region.fetch(&[], 1), [(1, 1)]);
    assert_eq!(region.fetch(&[(1, FAILED)], 10), [(4, 1), (5, 1)]);
}

#[test]
fn a_consumer_counts_the_gaps_that_the_limits_of_the_stream_caused() {
    let mut region = region_with(&["a", "b"], ConsumerConfig::default());
    assert_eq!(region.fetch(&[], 1), [(1, 1)]);
    let config = StreamConfig {
        max_records: Some(1),
        ..StreamConfig::log(None)
    };
    region
        .apply(Operation::ConfigureStream {
            stream: name("log"),
            config,
            is_new: false,
        })
        .unwrap();
    region.put("log", "c", "x");
    assert_eq!(region.fetch(&[], 10), [(3, 1)]);
    assert_eq!(region.status().gaps, 1);
    assert_eq!(
        region.status().floor,
        Revision(0),
        "a reader works on record 1, although it is removed"
    );
    assert_eq!(
        region.fetch(&[(1, Settlement::Done), (3, Settlement::Done)], 10),
        []
    );
    assert_eq!(
        (region.status().gaps, region.status().floor),
        (1, Revision(3))
    );
}

#[test]
fn a_consumer_can_start_again() {
    let mut region = region_with(&["a", "b"], ConsumerConfig::default());
    assert_eq!(region.fetch(&[], 10), [(1, 1), (2, 1)]);
    let start = Some(ReadStart::After(Revision(1)));
    let config = ConsumerConfig::default();
    region
        .apply(Operation::ConfigureConsumer {
            stream: name("log"),
            consumer: name("billing"),
            config,
            start,
        })
        .unwrap();
    assert_eq!(region.fetch(&[], 10), [(2, 1)]);
    assert_eq!(
        region.apply(Operation::DeleteConsumer {
            stream: name("log"),
            consumer: name("billing")
        }),
        Ok(Reply::Done)
    );
    let query = Query::ConsumerReady {
        stream: name("log"),
        consumer: name("billing"),
        scan: ConsumerScan::default(),
    };
    assert!(matches!(
        region.ask(query, true),
        Some(Err(Refusal::NoSuchConsumer { .. }))
    ));
}

#[test]
fn a_search_continues_where_the_last_one_ended_unless_the_consumer_has_changed() {
    let mut region = region_with(
        &["us.a", "us.b"],
        ConsumerConfig {
            filter: select("eu.>"),
            ..ConsumerConfig::default()
        },
    );
    let search = |region: &TestRegion, scan| match region.ask(
        Query::ConsumerReady {
            stream: name("log"),
            consumer: name("billing"),
            scan,
        },
        false,
    ) {
        Some(Ok(Reply::Ready(Readiness {
            has_records, scan, ..
        }))) => (has_records, scan),
        answer => panic!("{answer:?}"),
    };
    let (has_records, scan) = search(&region, ConsumerScan::default());
    assert!(!has_records);
    region.put("log", "eu.a", "x");
    assert!(search(&region, scan.clone()).0);
    assert_eq!(region.fetch(&[], 1), [(3, 1)]);
    assert_eq!(region.fetch(&[(3, Settlement::Done)], 1), []);
    let (has_records, scan) = search(&region, scan);
    assert!(!has_records);
    // With another filter, records match that the search has passed.
    region.create_consumer(ConsumerConfig {
        filter: select("us.>"),
        ..ConsumerConfig::default()
    });
    let start = Some(ReadStart::After(Revision(0)));
    let config = ConsumerConfig {
        filter: select("us.>"),
        ..ConsumerConfig::default()
    };
    region
        .apply(Operation::ConfigureConsumer {
            stream: name("log"),
            consumer: name("billing"),
            config,
            start,
        })
        .unwrap();
    assert!(search(&region, scan).0);
}

#[test]
fn the_next_record_is_announced_only_if_all_earlier_ones_are_settled() {
    let mut region = region_with(
        &["us.a"],
        ConsumerConfig {
            filter: select("eu.>"),
            ..ConsumerConfig::default()
        },
    );
    let next = |region: &TestRegion| {
        let query = Query::ConsumerReady {
            stream: name("log"),
            consumer: name("billing"),
            scan: ConsumerScan::default(),
        };
        let Some(Ok(Reply::Ready(Readiness { next, .. }))) = region.ask(query, false) else {
            panic!("no answer")
        };
        next
    };
    assert_eq!(next(&region), None);
    let [first, _, second] = ["eu.a", "us.a", "eu.b"].map(|about| region.put("log", about, "x"));
    assert_eq!(next(&region), Some((first, subject("eu.a"))));
    assert_eq!(region.fetch(&[], 1), [(first.0, 1)]);
    assert_eq!(next(&region), None, "a reader has the first one");
    region.fetch(&[(first.0, FAILED)], 0);
    assert_eq!(next(&region), None, "the first one has failed");
    region.wait(1_000);
    assert_eq!(next(&region), None, "the first one waits");
    assert_eq!(region.fetch(&[], 1), [(first.0, 2)]);
    region.fetch(&[(first.0, Settlement::Done)], 0);
    assert_eq!(next(&region), Some((second, subject("eu.b"))));
}

#[test]
fn only_readers_get_the_secret_of_a_consumer() {
    let secret = Some(ReaderSecret::from("whsec_x"));
    let mut region = region_with(
        &[],
        ConsumerConfig {
            secret: secret.clone(),
            ..ConsumerConfig::default()
        },
    );
    region.reload();
    assert_eq!(region.status().config.secret, None);
    let query = Query::ConsumerSecret {
        stream: name("log"),
        consumer: name("billing"),
    };
    assert_eq!(
        region.ask(query, false),
        Some(Ok(Reply::ReaderSecret(secret.clone())))
    );
    assert_eq!(format!("{secret:?}"), "Some(ReaderSecret)");
}

#[test]
fn a_reader_that_waits_learns_of_removed_records() {
    let mut region = TestRegion::new();
    region.create_log(
        "log",
        StreamConfig::log(Some(std::time::Duration::from_secs(1))),
    );
    region.create_consumer(ConsumerConfig::default());
    region.put("log", "a", "x");
    region.wait(2_000);
    assert!(region.has_records());
    assert_eq!((region.fetch(&[], 1), region.status().gaps), (vec![], 1));
    assert!(!region.has_records());
}

#[test]
fn consumers_that_are_stuck_cannot_fill_the_memory_or_stop_others() {
    let mut region = region_with(&[], ConsumerConfig::default());
    let long = "x".repeat(500);
    for _ in 0..20 {
        region.write("log", vec![record(&long, ""); 1_000]).unwrap();
    }
    let stream = name("log");
    let config = ConsumerConfig::default();
    let configure = |consumer| Operation::ConfigureConsumer {
        stream: stream.clone(),
        consumer,
        config: config.clone(),
        start: None,
    };
    let stuck: Vec<StreamName> = (0..10)
        .map(|number| name(&format!("stuck{number}")))
        .collect();
    for consumer in &stuck {
        assert_eq!(region.apply(configure(consumer.clone())), Ok(Reply::Done));
    }
    for consumer in stuck.iter().flat_map(|consumer| [consumer; 2]) {
        _ = region.apply(Operation::Fetch {
            stream: name("log"),
            consumer: consumer.clone(),
            reader: "r".into(),
            settled: vec![],
            max: 1,
            with_records: false,
        });
    }
    assert!(
        (MAX_CONSUMER_BYTES..MAX_CONSUMER_BYTES * 5 / 4).contains(&consumer_bytes(&region.region))
    );
    assert_eq!(problems_of(&region.region, "global", u64::MAX).len(), 1);
    assert!(matches!(
        region.apply(configure(name("new"))),
        Err(Refusal::TooMany { .. })
    ));
    assert_eq!(region.fetch(&[], 2), [(1, 1), (2, 1)]);
    region.reload();
}

#[test]
fn new_settings_without_a_secret_keep_the_secret() {
    let mut region = region_with(
        &[],
        ConsumerConfig {
            secret: Some("s".into()),
            ..ConsumerConfig::default()
        },
    );
    region.create_consumer(ConsumerConfig::default());
    let query = Query::ConsumerSecret {
        stream: name("log"),
        consumer: name("billing"),
    };
    assert_eq!(
        region.ask(query, false),
        Some(Ok(Reply::ReaderSecret(Some("s".into()))))
    );
}

#[test]
fn a_record_that_ends_its_readers_fails_alone() {
    for (max_attempts, poison) in [(10, 1), (10, 7), (2, 10), (3, 5)] {
        let subjects: Vec<String> = (1..=30).map(|number| format!("s{number}")).collect();
        let subjects: Vec<&str> = subjects.iter().map(String::as_str).collect();
        let mut region = region_with(&subjects, ConsumerConfig::default());
        region.run_maintenance(u64::MAX);
        region.create_consumer(limited_to(max_attempts));
        let mut done = Vec::new();
        for _ in 0..60 {
            let got = region.fetch(&std::mem::take(&mut done), 10);
            if got.iter().all(|(revision, _)| *revision != poison) {
                done = got
                    .iter()
                    .map(|(revision, _)| (*revision, Settlement::Done))
                    .collect();
            }
            region.wait(if done.is_empty() { 30_000 } else { 0 });
        }
        let status = region.status();
        assert_eq!(
            (status.floor, status.failed),
            (Revision(30), 1),
            "{max_attempts} attempts, record {poison}"
        );
    }
}

#[test]
fn records_that_a_consumer_does_not_want_are_neither_a_lag_nor_a_gap() {
    let mut region = region_with(
        &["us.a"],
        ConsumerConfig {
            filter: select("eu.> *.urgent"),
            ..ConsumerConfig::default()
        },
    );
    let config = StreamConfig {
        max_records: Some(3),
        ..StreamConfig::log(None)
    };
    region
        .apply(Operation::ConfigureStream {
            stream: name("log"),
            config,
            is_new: false,
        })
        .unwrap();
    region.run_maintenance(u64::MAX);
    assert!(
        region.has_records(),
        "a consumer from before the upgrade needs one fetch"
    );
    let mut done = Vec::new();
    let flood = vec![record("us.a", ""); 10];
    for wanted in ["eu.a", "us.urgent", "eu.b"] {
        assert_eq!(region.fetch(&done, 1), []);
        region.write("log", flood.clone()).unwrap();
        region.reload();
        let status = region.status();
        assert_eq!(
            (status.floor, status.lag, status.gaps, region.has_records()),
            (region.region.revision(), 0, 0, false)
        );
        let revision = region.put("log", wanted, "").0;
        region.put("log", "us.a", "");
        assert_eq!(region.fetch(&[], 1), [(revision, 1)]);
        region.write("log", flood.clone()).unwrap();
        done = vec![(revision, Settlement::Done)];
    }
    region
        .write("log", [vec![record("eu.c", "")], flood].concat())
        .unwrap();
    assert_eq!(
        (region.fetch(&done, 1), region.status().gaps),
        (vec![], 1),
        "this one is missed"
    );
}

#[test]
fn only_the_reader_of_a_record_can_start_its_timeout_again() {
    let mut region = TestRegion::upgraded();
    region.create_log("log", StreamConfig::log(None));
    let [first, second] = ["a", "b"].map(|about| region.put("log", about, "x"));
    region.create_consumer(ConsumerConfig {
        ack_timeout_ms: 1_000,
        ..ConsumerConfig::default()
    });
    assert_eq!(region.fetch(&[], 2).len(), 2);
    region.wait(600);
    for (reader, revision) in [("r", first), ("other", second)] {
        let extend = Operation::Extend {
            stream: name("log"),
            consumer: name("billing"),
            reader: reader.into(),
            revisions: vec![revision],
        };
        assert_eq!(region.apply_unchecked(&extend), Ok(Reply::Done));
    }
    region.reload();
    region.wait(600);
    assert_eq!(region.fetch_as("other", &[], 2), [(second.0, 2)]);
    region.wait(600);
    assert_eq!(region.fetch_as("other", &[], 2), [(first.0, 2)]);
}

#[test]
fn readers_wake_when_the_limits_remove_the_failed_record_that_others_wait_for() {
    let mut region = TestRegion::upgraded();
    region.create_log(
        "log",
        StreamConfig {
            max_records: Some(2),
            ..StreamConfig::log(None)
        },
    );
    let [failed, next] = ["a", "a"].map(|about| region.put("log", about, "x"));
    region.create_consumer(ConsumerConfig {
        filter: select("a"),
        ..ConsumerConfig::default()
    });
    assert_eq!(
        (region.fetch(&[], 1), region.fetch(&[(failed.0, FAILED)], 0)),
        (vec![(failed.0, 1)], Vec::new())
    );
    region.region.take_changes();
    region.put("log", "other", "x");
    assert!(
        region
            .region
            .take_changes()
            .contains(&RegionTopic::Consumer(name("log"), name("billing")))
    );
    assert_eq!(region.fetch(&[], 1), [(next.0, 1)]);
}

fn fetch_with_records(settled: &[u64]) -> Vec<u8> {
    let settled = settled
        .iter()
        .map(|&revision| (Revision(revision), Settlement::Done))
        .collect();
    wire::encode_operation(&Operation::Fetch {
        stream: name("log"),
        consumer: name("billing"),
        reader: "r".into(),
        settled,
        max: 256,
        with_records: true,
    })
}

impl TestRegion {
    /// The revisions of the deliveries, and those of the records, in a result as a voter sends it.
    fn sent(&self, result: &[u8]) -> (Vec<u64>, Vec<u64>) {
        match wire::decode_result(&self.region.complete_result(result).unwrap().unwrap()) {
            Some(Ok(Reply::FetchedWithRecords {
                fetched:
                    Fetched {
                        deliveries,
                        records,
                        ..
                    },
                ..
            })) => (
                deliveries.iter().map(|found| found.revision.0).collect(),
                records.iter().map(|record| record.revision.0).collect(),
            ),
            result => panic!("{result:?}"),
        }
    }
}

#[test]
fn a_fetch_with_records_delivers_what_fits_in_one_answer_and_its_remembered_result_has_no_bodies() {
    let mut test = region_with(&[], ConsumerConfig::default());
    test.run_maintenance(u64::MAX);
    for _ in 0..5 {
        test.put("log", "a", &"x".repeat(400 << 10));
    }
    let result = test
        .region
        .apply(&fetch_with_records(&[]), Timestamp(test.now));
    assert!(result.len() < 100, "{} bytes", result.len());
    assert_eq!(test.sent(&result), (vec![1, 2, 3], vec![1, 2, 3]));
    // Now all five wait for another attempt.
    let returned = [1, 2, 3, 4, 5].map(|revision| (revision, Settlement::Returned));
    assert_eq!(
        test.fetch(&returned[..3], 10).len(),
        5,
        "a fetch without records has no such limit"
    );
    test.fetch(&returned, 0);
    let result = test
        .region
        .apply(&fetch_with_records(&[]), Timestamp(test.now));
    assert_eq!(test.sent(&result), (vec![1, 2, 3], vec![1, 2, 3]));
    let result = test
        .region
        .apply(&fetch_with_records(&[1, 2, 3]), Timestamp(test.now));
    assert_eq!(test.sent(&result), (vec![4, 5], vec![4, 5]));

    let config = StreamConfig {
        max_records: Some(1),
        ..StreamConfig::log(None)
    };
    test.apply(Operation::ConfigureStream {
        stream: name("log"),
        config,
        is_new: false,
    })
    .unwrap();
    assert_eq!(
        test.sent(&result),
        (vec![4, 5], vec![5]),
        "a repeated proposal gets the records that still exist"
    );
}

#[test]
fn a_fetch_can_ask_for_records_only_after_the_upgrade() {
    let mut test = region_with(&["a"], ConsumerConfig::default());
    let check =
        |test: &TestRegion, command: &[u8]| test.region.check(command, u64::MAX, &Access::FULL);
    assert_eq!(
        check(&test, &fetch_with_records(&[])),
        Err(GroupOutcome::Invalid)
    );
    test.run_maintenance(u64::MAX);
    assert_eq!(check(&test, &fetch_with_records(&[])), Ok(()));
}

#[test]
fn a_recovery_converts_the_revisions_in_a_fetch_with_records() {
    let mut test = region_with(&["a"], ConsumerConfig::default());
    test.region.begin_generation(1);
    assert_eq!(
        test.region
            .in_new_generation(fetch_with_records(&[1, 2]).into()),
        fetch_with_records(&[1, 2 + GENERATION_STEP])
    );
}

#[test]
fn failed_records_are_listed_in_their_order() {
    let mut region = region_with(
        &["a", "b", "c"],
        ConsumerConfig {
            max_attempts: 1,
            ..ConsumerConfig::default()
        },
    );
    while !region.fetch(&[], 3).is_empty() {}
    region.fetch(&[(2, FAILED), (3, FAILED), (1, FAILED)], 0);
    let query = Query::FailedRecords {
        stream: name("log"),
        consumer: name("billing"),
    };
    let Some(Ok(Reply::FailedRecords(failed))) = region.ask(query, false) else {
        panic!("no answer")
    };
    assert_eq!(
        failed
            .iter()
            .map(|record| record.revision.0)
            .collect::<Vec<_>>(),
        [1, 2, 3]
    );
}

#[test]
fn a_consumer_that_has_missed_nothing_has_no_gap() {
    let region = region_with(&["a"], ConsumerConfig::default());
    let query = Query::ConsumerReady {
        stream: name("log"),
        consumer: name("billing"),
        scan: ConsumerScan::default(),
    };
    assert!(matches!(
        region.ask(query, false),
        Some(Ok(Reply::Ready(Readiness { had_gap: false, .. })))
    ));
}

fn creation_at_the_end() -> Vec<u8> {
    let config = limited_to(10);
    let start = Some(ReadStart::Newest);
    wire::encode_operation(&Operation::CreateConsumer {
        stream: name("log"),
        consumer: name("billing"),
        config,
        start,
    })
}

#[test]
fn a_second_creation_does_not_move_a_consumer() {
    let mut test = TestRegion::upgraded();
    test.apply(Operation::ConfigureStream {
        stream: name("log"),
        config: StreamConfig::log(None),
        is_new: false,
    })
    .unwrap();
    test.write("log", vec![record("before", "1")]).unwrap();
    let first = test
        .region
        .apply(&creation_at_the_end(), Timestamp(test.now));
    test.write("log", vec![record("between", "2")]).unwrap();
    let between = test.region.revision();
    let second = test
        .region
        .apply(&creation_at_the_end(), Timestamp(test.now));
    assert_ne!(first, second, "only the first reply says that it is new");
    assert_eq!(test.fetch(&[], 10), [(between.0, 1)]);
}

#[test]
fn the_encoding_of_the_creation_of_a_consumer_is_as_released() {
    hivemind_types::testing::Format::new("consumer-creation", 1_u8)
        .with_bytes("creation", creation_at_the_end())
        .assert_unchanged();
}

fn limited_to(max_attempts: u32) -> ConsumerConfig {
    ConsumerConfig {
        max_attempts,
        ..ConsumerConfig::default()
    }
}

impl TestRegion {
    /// Writes jobs that each have their own subject.
    fn write_jobs(&mut self, count: u64) {
        let first = self.region.revision().0 + 1;
        for chunk in Vec::from_iter(first..first + count).chunks(1_000) {
            let job = |number| record(&format!("job{number}"), "x");
            self.write("log", chunk.iter().map(job).collect()).unwrap();
        }
    }

    /// Gives each record that can be delivered now this result. Returns their number.
    fn settle_all(&mut self, settlement: Settlement) -> usize {
        let mut count = 0;
        let mut settled = Vec::new();
        loop {
            let delivered = self.fetch(&settled, 256);
            if delivered.is_empty() {
                return count;
            }
            count += delivered.len();
            settled = Vec::from_iter(delivered.iter().map(|(job, _)| (*job, settlement)));
        }
    }

    /// Each job fails in so many attempts, a minute apart.
    fn fail_all(&mut self, attempts: u32) {
        for _ in 0..attempts {
            self.settle_all(FAILED);
            self.wait(60_000);
        }
    }

    fn problem_count(&self) -> usize {
        problems_of(&self.region, "global", u64::MAX).len()
    }
}

#[test]
fn a_default_consumer_does_each_job_after_an_outage_of_a_day_also_if_it_is_older_than_its_rules() {
    for config in [ConsumerConfig::default(), limited_to(10)] {
        let mut test = region_with(&["a", "b", "a"], config);
        test.fail_all(9);
        test.run_maintenance(u64::MAX);
        test.fail_all(24 * 60);
        test.reload();
        assert_eq!((test.status().failed, test.problem_count()), (0, 1));
        assert_eq!(test.settle_all(Settlement::Done), 3);
        assert_eq!(test.problem_count(), 0);
    }
}

#[test]
fn a_chosen_limit_of_attempts_outlasts_the_new_rules_and_a_restart() {
    let mut test = region_with(&[], limited_to(5));
    test.run_maintenance(u64::MAX);
    assert_eq!(test.status().config.max_attempts, 5);
    test.create_consumer(limited_to(10));
    test.reload();
    test.run_maintenance(u64::MAX);
    test.apply_unchecked(&Operation::BeginJobRules {}).unwrap();
    assert_eq!(test.status().config.max_attempts, 10);
}

#[test]
fn a_consumer_with_too_many_failed_records_stops_and_forgets_none() {
    let mut test = region_with(&[], limited_to(1));
    test.run_maintenance(u64::MAX);
    test.write_jobs(20_100);
    assert_eq!(test.settle_all(FAILED), 20_000);
    let status = test.status();
    assert_eq!((status.failed, status.lag), (20_000, 100));
    assert!(!test.has_records());
    assert_eq!(test.problem_count(), 1);
    let retried = test.fetch(&[(1, Settlement::Returned)], 10);
    assert_eq!(retried, [(1, 1)]);
    assert_eq!(test.fetch(&[(1, Settlement::Done)], 10), [(20_001, 1)]);
}

#[test]
fn the_log_of_an_earlier_version_still_leaves_1000_failed_records() {
    let mut test = region_with(&[], limited_to(1));
    test.write_jobs(1_200);
    test.settle_all(FAILED);
    assert_eq!(test.status().failed, 1_000);
}

#[test]
fn stuck_records_take_turns_and_delay_only_their_own_subjects() {
    let mut test = region_with(&["a", "b"], ConsumerConfig::default());
    test.run_maintenance(u64::MAX);
    test.fail_all(10);
    test.put("log", "a", "x");
    test.put("log", "c", "x");
    test.put("log", "d", "x");
    assert_eq!(test.fetch(&[], 1), [(4, 1)]);
    assert_eq!(test.fetch(&[(4, Settlement::Done)], 10), [(1, 11), (5, 1)]);
    test.fetch(&[(1, FAILED), (5, Settlement::Done)], 0);
    test.wait(1_000);
    assert_eq!(test.fetch(&[], 10), [(2, 11)]);
    assert_eq!(test.fetch(&[(2, Settlement::Done)], 10), [(1, 12)]);
    assert_eq!(test.fetch(&[(1, Settlement::Done)], 10), [(3, 1)]);
}

#[test]
fn a_limit_that_removes_unfinished_records_is_a_problem_until_a_reader_learns_of_it() {
    let mut test = TestRegion::upgraded();
    let config = StreamConfig {
        max_records: Some(2),
        ..StreamConfig::log(None)
    };
    test.create_log("log", config);
    test.create_consumer(ConsumerConfig::default());
    test.write_jobs(2);
    assert_eq!(test.problem_count(), 0);
    test.write_jobs(1);
    assert_eq!(test.problem_count(), 1);
    test.settle_all(FAILED);
    assert_eq!(test.problem_count(), 0);
    test.write_jobs(1);
    assert_eq!(test.problem_count(), 1, "a record that waits for a retry");
}

#[test]
fn the_encoding_of_the_rules_for_jobs_is_as_released() {
    hivemind_types::testing::Format::new("job-rules", crate::SNAPSHOT_VERSION)
        .with_bytes(
            "begin",
            wire::encode_operation(&Operation::BeginJobRules {}),
        )
        .with_bytes("new-region", TestRegion::upgraded().encoded())
        .assert_unchanged();
}

#[test]
fn ticks_and_writes_look_only_at_consumers_with_a_timeout() {
    let mut region = region_with(&["a"], ConsumerConfig::default());
    let timed = |region: &TestRegion| {
        let log = region.region.data.streams.find(&name("log")).unwrap();
        log.timed_consumers().count()
    };
    assert_eq!(timed(&region), 0);
    assert_eq!(region.fetch(&[], 1), [(1, 1)]);
    assert_eq!(timed(&region), 1);
    assert_eq!(region.fetch(&[(1, Settlement::Done)], 1), []);
    assert_eq!(timed(&region), 0);
}

#[test]
fn the_encoding_of_the_query_about_one_consumer_is_as_released() {
    let region = region_with(&["a"], ConsumerConfig::default());
    assert_eq!(region.status_of("missing"), None);
    let query = Query::OneConsumer {
        stream: name("log"),
        consumer: name("billing"),
    };
    let reply = region.ask(query.clone(), false).unwrap();
    hivemind_types::testing::Format::new("one-consumer", 1_u8)
        .with_bytes("query", wire::encode_query(&query))
        .with_bytes("reply", wire::encode_answer(&query, reply))
        .assert_unchanged();
}
