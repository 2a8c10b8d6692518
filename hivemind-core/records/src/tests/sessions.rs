//! Sessions, transactions, and the attributes of keys.

use super::*;
use crate::model::RevisionExt as _;
use crate::request::wire;

const ONE: SessionId = SessionId([1; 16]);
const OTHER: SessionId = SessionId([2; 16]);

fn value(text: &'static str) -> Value {
    Value {
        body: text.into(),
        flags: u64::MAX,
    }
}

impl TestRegion {
    pub(super) fn session(&mut self, command: SessionCommand) -> Result<Reply, Refusal> {
        self.apply_unchecked(&Operation::Session {
            command,
            author: "test".into(),
            owner: None,
        })
    }

    /// The returned keys, or the failures.
    pub(super) fn transact(
        &mut self,
        steps: &[(&str, Step)],
    ) -> Result<Vec<String>, Vec<(u8, Failure)>> {
        let steps = steps
            .iter()
            .map(|(key, step)| ((*key).to_owned(), step.clone()))
            .collect();
        let command = wire::encode_operation(&Operation::Transact {
            transaction: Transaction {
                table: name("kv"),
                steps,
                returns_keys: true,
            },
            author: "test".into(),
        });
        let result = self.region.apply(&command, Timestamp(self.now));
        assert!(result.len() <= 4096, "voters remember at most 4 KiB");
        let result = wire::decode_result(
            &self
                .region
                .complete_result(&result)
                .unwrap()
                .unwrap_or(result),
        );
        let Some(Ok(Reply::Transacted { outcome, .. })) = result else {
            panic!("{result:?}")
        };
        let texts = outcome
            .returned
            .into_iter()
            .map(|returned| text(&returned.entry.unwrap().record))
            .collect();
        if outcome.failures.is_empty() {
            Ok(texts)
        } else {
            Err(outcome.failures)
        }
    }

    fn entries(&self, prefix: &str) -> Entries {
        let query = EntryQuery {
            table: name("kv"),
            text: prefix.into(),
            is_prefix: true,
            with_values: true,
            after: None,
            at: None,
        };
        handlers::entries::read_page(&self.region.data.streams, &query, &Access::FULL).unwrap()
    }
}

#[test]
fn steps_see_earlier_ones_and_a_failure_writes_nothing() {
    let mut test = TestRegion::upgraded();
    let first = test.put("kv", "a/1", "old");
    let steps = [
        ("a/", Step::DeleteAll),
        ("a/2", Step::Set(value("new"), None)),
        ("a", Step::List),
        ("a/1", Step::Check(Condition::Revision(first))),
    ];
    assert_eq!(
        (test.transact(&steps), test.region.revision()),
        (Err(vec![(3, Failure::Missing)]), first)
    );
    assert_eq!(test.transact(&steps[..3]).unwrap(), ["a/2=", "a/2=new"]);
    let before = test.entries("");
    test.transact(&steps[1..2]).unwrap();
    assert_eq!(
        test.entries(""),
        before,
        "the same value is not written again"
    );
}

#[test]
fn the_largest_result_fits() {
    let mut test = TestRegion::upgraded();
    test.region.continue_above(1 << 51);
    test.write(
        "kv",
        (0..300).map(|key| record(&key.to_string(), "")).collect(),
    )
    .unwrap();
    assert_eq!(
        test.transact(&[("", Step::List), ("", Step::DeleteAll)])
            .unwrap()
            .len(),
        300
    );
}

#[test]
fn the_end_of_a_session_frees_all_its_keys_after_the_delay_in_each_format() {
    for (deletes_keys, restart) in [
        (false, TestRegion::reload as fn(&mut TestRegion)),
        (true, TestRegion::restart),
        (false, TestRegion::restart),
    ] {
        let mut test = TestRegion::upgraded();
        restart(&mut test);
        test.session(SessionCommand::Create(
            ONE,
            Session {
                lifetime_ms: Some(1_000),
                lock_delay_ms: 500,
                deletes_keys,
                ..Session::default()
            },
            None,
        ))
        .unwrap();
        test.session(SessionCommand::Create(OTHER, Session::default(), None))
            .unwrap();
        test.transact(&["a", "b", "gone"].map(|key| (key, Step::Acquire(value("1"), ONE))))
            .unwrap();
        let attributes = test.entries("a").entries[0].attributes;
        test.write(
            "kv",
            vec![
                record("a", &"plain".repeat(100)),
                NewRecord::deletion(subject("gone")),
            ],
        )
        .unwrap();
        test.wait(900);
        assert_eq!(test.session(SessionCommand::Renew(ONE)), Ok(Reply::Done));
        test.settle();
        restart(&mut test);
        test.wait(999);
        let acquire = [("a", Step::Acquire(value("2"), OTHER))];
        assert_eq!(
            (
                test.transact(&acquire),
                test.entries("a").entries[0].attributes
            ),
            (Err(vec![(0, Failure::Holder(Some(ONE)))]), attributes)
        );
        test.wait(1);
        let holders: Vec<_> = test
            .entries("")
            .entries
            .iter()
            .map(|entry| entry.attributes.holder)
            .collect();
        assert_eq!(holders, vec![None; if deletes_keys { 0 } else { 2 }]);
        assert!(matches!(
            test.session(SessionCommand::Renew(ONE)),
            Err(Refusal::Conflict { .. })
        ));
        restart(&mut test);
        // The time without a leader does not count.
        test.now += 60_000;
        test.apply(Operation::BeginTerm {}).unwrap();
        test.wait(499);
        assert_eq!(test.transact(&acquire), Err(vec![(0, Failure::Delayed)]));
        test.wait(1);
        test.transact(&acquire).unwrap();
    }
}

#[test]
fn a_lease_from_before_the_feature_keeps_its_token_and_its_end() {
    let mut test = TestRegion::new();
    test.write(
        "kv",
        vec![NewRecord {
            lifetime_ms: Some(1_000),
            ..record("lock", "")
        }],
    )
    .unwrap();
    test.apply_unchecked(&Operation::BeginRules {
        rules: Rules::Versions,
    })
    .unwrap();
    test.use_files();
    test.restart();
    test.run_maintenance(u64::MAX);
    test.wait(999);
    assert_eq!(test.entries("").entries[0].record.revision, Revision(1));
    test.wait(1);
    assert!(matches!(
        test.write(
            "kv",
            vec![NewRecord {
                expected: Some(Revision(0)),
                ..record("lock", "")
            }]
        ),
        Ok(Reply::Written(_))
    ));
}

#[test]
fn the_revision_of_a_prefix_rises_with_a_deletion_and_stays_when_that_is_forgotten() {
    let mut test = TestRegion::upgraded();
    test.write(
        "kv",
        vec![
            record("a/1", ""),
            record("a/2", ""),
            NewRecord::deletion(subject("a/2")),
            record("b", ""),
        ],
    )
    .unwrap();
    assert_eq!(test.entries("a").changed, Revision(3));
    test.wait(2 * 3_600_000);
    test.reload();
    assert_eq!(
        (
            test.read("kv", "a/2", ReadStart::Oldest).0.len(),
            test.entries("a").changed
        ),
        (0, Revision(3))
    );
}

#[test]
fn a_copy_has_no_protected_keys_in_whatever_order_they_arrive() {
    let mut test = TestRegion::upgraded();
    test.write(
        "kv",
        [
            "!/a",
            ".protected//!",
            ".protected//db",
            "db",
            "db/password",
            "dbx",
        ]
        .map(|key| record(key, ""))
        .to_vec(),
    )
    .unwrap();
    let mut copy = TableCopy::new(name("kv"));
    for record in test.keys_at(test.region.revision()).unwrap() {
        copy.add(&record);
    }
    assert_eq!(
        copy.records()
            .map(|record| record.subject.as_str())
            .collect::<Vec<_>>(),
        [".protected//!", ".protected//db", "dbx"]
    );
    assert!(
        test.read("kv", ">", ReadStart::After(Revision(2))).1,
        "an earlier copy is built again"
    );
}

#[test]
fn no_name_from_before_the_feature_gets_a_new_meaning() {
    let mut test = TestRegion::new();
    assert!(StreamName::new(SESSIONS_TABLE).is_err());
    let protect = |test: &mut TestRegion| {
        test.write("kv", vec![record(&format!("{}db", PROTECTED), "")])
            .is_ok()
    };
    test.put("kv", ".protected/db", "of a user");
    assert!(!protect(&mut test));
    test.run_maintenance(u64::MAX);
    assert_eq!(
        test.region.data.streams[&name("kv")].protected(),
        Some(&[][..])
    );
    assert!(protect(&mut test));
    assert_eq!(
        test.region.data.streams[&name("kv")].protected(),
        Some(&["db".to_owned()][..])
    );
}

#[test]
fn deleting_a_missing_key_writes_nothing() {
    let mut test = TestRegion::upgraded();
    let revision = test.put("kv", "a", "1");
    assert_eq!(test.transact(&[("b", Step::Delete(None))]), Ok(Vec::new()));
    assert_eq!(test.entries("").through, revision);
}

#[test]
fn a_stored_mark_with_a_lifetime_or_a_session_becomes_permanent() {
    let mut test = TestRegion::upgraded();
    test.session(SessionCommand::Create(
        ONE,
        Session {
            deletes_keys: true,
            lifetime_ms: Some(1_000),
            ..Session::default()
        },
        None,
    ))
    .unwrap();
    // Only the leader of an earlier version admits these.
    test.transact(&[(".protected//held", Step::Acquire(value(""), ONE))])
        .unwrap();
    let records = vec![NewRecord {
        lifetime_ms: Some(1_000),
        ..record(".protected//timed", "")
    }];
    let write = Operation::Write {
        stream: name("kv"),
        records: records.into(),
        author: "test".into(),
        batch: None,
    };
    test.region
        .apply(&wire::encode_operation(&write), Timestamp(test.now));
    test.wait(2_000);
    assert_eq!(
        test.region.data.streams[&name("kv")].protected().unwrap(),
        ["held", "timed"]
    );
    assert!(
        test.entries("")
            .entries
            .iter()
            .all(|mark| mark.record.expires.is_none() && mark.attributes.holder.is_none())
    );
}

#[test]
fn an_owner_leaves_as_many_sessions_as_it_takes() {
    use hivemind_types::wire::access::CredentialId;

    let mut test = TestRegion::upgraded();
    let cluster = hivemind_types::testing::fixture::bootstrap();
    let create = |test: &mut TestRegion, owner, number: u128| {
        let command =
            SessionCommand::Create(SessionId(number.to_be_bytes()), Session::default(), None);
        let owner = CredentialTie::new(CredentialId(owner), &cluster);
        test.apply_unchecked(&Operation::Session {
            command,
            author: "test".into(),
            owner: Some(owner),
        }) == Ok(Reply::Done)
    };
    assert_eq!(
        (0..60_000).find(|number| !create(&mut test, 1, *number)),
        Some(50_000)
    );
    test.session(SessionCommand::End(vec![SessionId([0; 16])]))
        .unwrap();
    assert!(
        create(&mut test, 1, 50_000)
            && !create(&mut test, 1, 50_001)
            && create(&mut test, 2, 50_002)
    );
    assert_eq!(
        test.session(SessionCommand::Create(ONE, Session::default(), None)),
        Ok(Reply::Done)
    );
}

#[test]
fn a_value_without_a_checksum_is_written_again_only_once() {
    let mut test = TestRegion::new();
    let first = test.put("kv", "a", "same");
    test.run_maintenance(u64::MAX);
    for _ in 0..2 {
        test.transact(&[(
            "a",
            Step::Set(
                Value {
                    body: "same".into(),
                    flags: 0,
                },
                None,
            ),
        )])
        .unwrap();
        assert_eq!(test.region.revision(), first.next());
    }
}
