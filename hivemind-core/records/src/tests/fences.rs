//! Transactions that require a lock.

use super::*;
use crate::request::transaction::Fence;
use crate::request::{Operation, Refusal, wire};

fn fenced_put(table: &str, token: Revision) -> Operation {
    let steps = vec![(
        "data".to_owned(),
        Step::Set(
            Value {
                body: token.to_string().into(),
                flags: 0,
            },
            None,
        ),
    )];
    Operation::TransactFenced {
        fences: vec![Fence {
            table: name(table),
            key: subject("lock"),
            token,
        }],
        transaction: Transaction {
            table: name("kv"),
            steps,
            returns_keys: true,
        },
        author: "test".into(),
    }
}

fn refusal_of(test: &mut TestRegion, operation: &Operation) -> Option<Refusal> {
    let result = test
        .region
        .apply(&wire::encode_operation(operation), Timestamp(test.now));
    wire::decode_result(&result).unwrap().err()
}

#[test]
fn only_the_current_holder_of_a_lock_writes() {
    let mut test = TestRegion::upgraded();
    let conflict = |found| {
        Some(Refusal::Conflict {
            subject: subject("lock"),
            found,
        })
    };
    for table in ["kv", "missing"] {
        assert_eq!(
            refusal_of(&mut test, &fenced_put(table, Revision(0))),
            conflict(Revision(0))
        );
    }
    test.write(
        "kv",
        vec![NewRecord {
            lifetime_ms: Some(1_000),
            ..record("lock", "first")
        }],
    )
    .unwrap();
    let first = test.region.revision();
    assert_eq!(refusal_of(&mut test, &fenced_put("kv", first)), None);
    test.wait(2_000);
    assert_eq!(
        refusal_of(&mut test, &fenced_put("kv", first)),
        conflict(Revision(0))
    );

    let second = test.put("kv", "lock", "second");
    assert_eq!(refusal_of(&mut test, &fenced_put("kv", second)), None);
    assert_eq!(
        refusal_of(&mut test, &fenced_put("kv", first)),
        conflict(second)
    );
    assert_eq!(test.newest("kv", "data"), [format!("data={second}")]);
}

#[test]
fn the_encoding_of_a_fenced_transaction_is_as_released() {
    hivemind_types::testing::Format::new("fenced-transaction", 1_u8)
        .with_bytes(
            "put",
            wire::encode_operation(&fenced_put("registry", Revision(7))),
        )
        .assert_unchanged();
}
