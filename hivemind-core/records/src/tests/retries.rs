//! Idempotency records, and the whole results of transactions.

use super::*;
use crate::request::wire;

fn step(key: u32) -> RequestStep {
    RequestKey::new(Sender::Anyone, &[&key.to_be_bytes()]).first_step(0)
}

fn once(step: RequestStep, operation: Operation) -> Operation {
    Operation::Once {
        step,
        answer: None,
        operation: Box::new(operation),
    }
}

fn append() -> Operation {
    Operation::Write {
        stream: name("log"),
        records: vec![record("a", "")].into(),
        author: "test".into(),
        batch: None,
    }
}

impl TestRegion {
    fn is_repeated(&mut self, step: RequestStep) -> bool {
        let command = wire::encode_operation(&once(step, append()));
        wire::first_result(&self.region.apply(&command, Timestamp(self.now))).is_some()
    }

    /// The values in the result of a transaction, as a voter would send it now.
    fn values_in(&self, result: &[u8]) -> Vec<String> {
        let whole = self.region.complete_result(result).unwrap().unwrap();
        let result = wire::decode_result(wire::first_result(&whole).unwrap_or(&whole));
        let Some(Ok(Reply::Transacted { outcome, .. })) = result else {
            panic!("{result:?}")
        };
        outcome
            .returned
            .iter()
            .flat_map(|returned| &returned.entry)
            .map(|entry| text(&entry.record))
            .collect()
    }
}

#[test]
fn a_receipt_lasts_a_minute_with_a_leader_however_many_follow() {
    let mut test = TestRegion::upgraded();
    test.create_log("log", StreamConfig::log(None));
    assert!((0..33_000).all(|key| !test.is_repeated(step(key))));
    test.now += 3_600_000;
    test.apply(Operation::BeginTerm {}).unwrap();
    test.wait(59_000);
    assert!(!test.is_repeated(step(u32::MAX)));
    test.reload();
    assert!(test.is_repeated(step(0)));
    test.wait(20_000);
    assert!(
        !test.is_repeated(step(0)) && test.is_repeated(step(32_999)),
        "the last ones stay longer"
    );
}

#[test]
fn only_a_later_attempt_of_the_same_request_replaces_a_refusal() {
    let mut test = TestRegion::upgraded();
    assert!(!test.is_repeated(step(1)));
    test.create_log("log", StreamConfig::log(None));
    assert!(test.is_repeated(step(1)) && test.newest("log", ">").is_empty());
    let mut second = step(1);
    second.advance(true);
    assert!(
        !test.is_repeated(second.clone()) && test.is_repeated(second) && test.is_repeated(step(1))
    );
    assert_eq!(test.read("log", ">", ReadStart::Oldest).0, ["a="]);
    assert_eq!(
        test.region.check(
            &wire::encode_operation(&once(step(2), once(step(3), append()))),
            u64::MAX,
            &Access::FULL
        ),
        Err(GroupOutcome::Invalid)
    );
}

#[test]
fn a_transaction_returns_the_values_that_its_table_has_dropped_but_no_backup_has_them() {
    let mut test = TestRegion::upgraded();
    test.create_log(
        "jobs",
        StreamConfig {
            max_records: Some(0),
            ..StreamConfig::table()
        },
    );
    test.put("jobs", "a", "secret");
    let steps = vec![
        (String::new(), Step::List),
        (String::new(), Step::DeleteAll),
    ];
    let take = Operation::Transact {
        transaction: Transaction {
            table: name("jobs"),
            steps,
            returns_keys: true,
        },
        author: "test".into(),
    };
    let command = wire::encode_operation(&once(step(1), take));
    for _ in 0..2 {
        let result = test.region.apply(&command, Timestamp(test.now));
        test.put("jobs", "b", "later");
        test.reload();
        assert_eq!(test.values_in(&result), ["a=secret"]);
    }

    let erasures: [fn(&mut TestRegion); 3] = [
        |test| drop(test.region.prepare_backup().unwrap()),
        |test| {
            drop(test.apply_unchecked(&Operation::Purge {
                stream: name("jobs"),
                key: subject("a"),
                author: "test".into(),
            }))
        },
        |test| test.wait(610_000),
    ];
    let has_secret = |test: &TestRegion| test.encoded().windows(6).any(|bytes| bytes == b"secret");
    assert!(has_secret(&test));
    for erase in erasures {
        let mut copy = TestRegion {
            region: test.region.clone(),
            ..TestRegion::new()
        };
        erase(&mut copy);
        assert!(!has_secret(&copy));
    }
}
