//! A batch of commands has the same effect as these commands one by one.

use std::collections::BTreeSet;

use proptest::prelude::*;

use super::*;
use crate::request::wire;

fn any_operation() -> impl Strategy<Value = Operation> {
    let stream = || {
        prop::sample::select(vec![
            "kv",
            "kv",
            "log",
            "log",
            "log",
            "missing",
            RUNS_STREAM,
        ])
        .prop_map(name)
    };
    let subject = prop::sample::select(vec!["a", "a/b", "a.b", "a//b"]);
    let rarely = |range| prop::option::weighted(0.2, range);
    let record = (
        subject,
        0..3_usize,
        rarely(0..9_u64),
        rarely(1..9),
        prop::bool::weighted(0.2),
    )
        .prop_map(
            |(subject, bytes, expected, lifetime_ms, is_deletion)| NewRecord {
                expected: expected.map(Revision),
                lifetime_ms,
                is_deletion,
                ..NewRecord::new(Subject::new(subject).unwrap(), vec![7; bytes].into())
            },
        );
    let write = (
        stream(),
        prop::collection::vec(record, 0..3),
        prop::sample::select(vec!["one", "other"]),
        rarely(0..3),
    );
    prop_oneof![
        10 => write.prop_map(|(stream, records, author, batch)| {
            Operation::Write { stream, records: records.into(), author: author.into(), batch: batch.map(u128::from) }
        }),
        2 => stream().prop_map(|stream| {
            Operation::ConfigureStream { stream, config: StreamConfig { max_records: Some(3), ..StreamConfig::log(None) }, is_new: true }
        }),
    ]
}

fn as_step(key: u8, operation: Operation) -> Operation {
    Operation::Once {
        step: RequestKey::new(Sender::Anyone, &[&[key]]).first_step(0),
        answer: None,
        operation: Box::new(operation),
    }
}

fn any_encoded() -> impl Strategy<Value = Bytes> {
    (any_operation(), prop::option::weighted(0.2, 0..3_u8)).prop_map(|(operation, key)| {
        let operation = match key {
            Some(key) => as_step(key, operation),
            None => operation,
        };
        wire::encode_operation(&operation).into()
    })
}

#[test]
fn a_write_in_a_step_borrows_its_body() {
    let write = Operation::Write {
        stream: name("kv"),
        records: vec![record("a", "body")].into(),
        author: "test".into(),
        batch: None,
    };
    let command = Bytes::from(wire::encode_operation(&as_step(0, write)));
    let Some(Operation::Once { operation, .. }) = wire::borrow_operation(&command) else {
        panic!("not a step")
    };
    assert!(
        matches!(*operation, Operation::Write { records, .. } if command.as_ptr_range().contains(&records[0].body.as_ptr()))
    );
}

proptest! {
    #[test]
    fn results_state_and_topics_do_not_depend_on_batches(batches in prop::collection::vec(prop::collection::vec(any_encoded(), 1..8), 1..5)) {
        let mut together = TestRegion::upgraded();
        let mut alone = TestRegion::upgraded();
        for (time, commands) in (2_000_000..).map(Timestamp).zip(batches) {
            for command in &commands {
                let checked = alone.region.check(command, u64::MAX, &Access::FULL);
                prop_assert_eq!(together.region.check_shared(command, u64::MAX, &Access::FULL), checked);
            }
            let mut results = Vec::new();
            together.region.try_apply_all(&commands, time, &mut |result| results.push(result.to_vec())).unwrap();
            prop_assert_eq!(results, commands.iter().map(|command| alone.region.apply(command, time)).collect::<Vec<_>>());
            prop_assert_eq!(together.encoded(), alone.encoded());
            prop_assert_eq!(BTreeSet::from_iter(together.region.take_changes()), BTreeSet::from_iter(alone.region.take_changes()));
        }
    }
}
