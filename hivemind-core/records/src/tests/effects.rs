//! The running digest tells different effects apart, and does not depend on restarts.

use std::collections::BTreeSet;

use super::{TestRegion, name, select};
use crate::replicated_data::ReplicatedData as _;
use crate::{ConsumerConfig, NewRecord, Revision, Settlement, StreamConfig, Subject};
use crate::{Operation, effects_of, wire};

fn create(stream: &str, max_records: u64) -> Operation {
    let config = StreamConfig {
        max_records: Some(max_records),
        ..StreamConfig::table()
    };
    Operation::ConfigureStream {
        stream: name(stream),
        config,
        is_new: false,
    }
}

fn write(stream: &str, key: &str, value: &'static str) -> Operation {
    let records = vec![NewRecord::new(Subject::new(key).unwrap(), value.into())].into();
    Operation::Write {
        stream: name(stream),
        records,
        author: "me".into(),
        batch: None,
    }
}

fn consume(consumer: &str, filter: &str) -> Operation {
    let config = ConsumerConfig {
        filter: select(filter),
        ..ConsumerConfig::default()
    };
    Operation::ConfigureConsumer {
        stream: name("a"),
        consumer: name(consumer),
        config,
        start: None,
    }
}

fn fetch(settled: Option<u64>) -> Operation {
    let settled = settled
        .map(|revision| (Revision(revision), Settlement::Done))
        .into_iter()
        .collect();
    Operation::Fetch {
        stream: name("a"),
        consumer: name("c"),
        reader: "me".into(),
        settled,
        max: 9,
        with_records: false,
    }
}

fn renew(lifetime_ms: u64) -> Operation {
    Operation::Renew {
        stream: name("a"),
        subject: Subject::new("x").unwrap(),
        revision: Revision(1),
        lifetime_ms,
    }
}

fn effect_of(test: &mut TestRegion, operation: &Operation) -> u64 {
    let before = effects_of(&test.region).unwrap();
    test.region.apply(
        &wire::encode_operation(operation),
        hivemind_types::time::Timestamp(test.now),
    );
    effects_of(&test.region).unwrap().wrapping_sub(before)
}

fn prepared() -> TestRegion {
    let mut test = TestRegion::upgraded();
    let writes = [write("a", "x", "1"), write("a", "y", "1")];
    for operation in [create("a", 9), create("b", 9), create("c", 9)]
        .iter()
        .chain(&writes)
        .chain(&[consume("c", ">"), fetch(None)])
    {
        effect_of(&mut test, operation);
    }
    test
}

#[test]
fn changes_of_the_same_size_have_different_effects_and_a_restart_has_none() {
    let operations = [
        write("b", "x", "1"),
        write("b", "x", "2"),
        write("b", "y", "1"),
        write("c", "x", "1"),
        create("a", 8),
        create("d", 8),
        create("d", 9),
        create("e", 9),
        consume("d", "x"),
        consume("d", "y"),
        consume("e", "x"),
        fetch(Some(1)),
        fetch(Some(2)),
        renew(5_000),
        renew(6_000),
        Operation::DeleteStream { stream: name("b") },
        Operation::DeleteStream { stream: name("c") },
    ];
    let mut seen = BTreeSet::from([0]);
    for operation in &operations {
        let effect = effect_of(&mut prepared(), operation);
        assert!(seen.insert(effect), "{operation:?}");
        let mut restarted = prepared();
        restarted.restart();
        assert_eq!(
            effect_of(&mut restarted, operation),
            effect,
            "{operation:?}"
        );
    }
}
