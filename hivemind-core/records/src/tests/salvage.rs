//! Records that no voter can read.

use std::collections::BTreeSet;

use hivemind_types::ids::NodeId;

use super::*;
use crate::repair::Situation;
use crate::request::wire;

/// A value that is outside its block, so that it is lost alone.
const DOOMED: &str = "doomed value, which has more than 32 bytes";

impl TestRegion {
    /// Damages all copies of [`DOOMED`], and lets the sole voter mark them as lost. Returns the
    /// region as a backup has it.
    fn lose_doomed(&mut self, stream: &str) -> RegionState {
        self.append(stream, 100..130);
        let mut backup = TestRegion {
            region: self.region.clone(),
            files: self.files.copy(),
            ..TestRegion::new()
        };
        backup.restart();
        for id in self.region.file_ids() {
            let content = self.files.content(&id).unwrap();
            for (offset, _) in (0..)
                .zip(content.windows(DOOMED.len()))
                .filter(|(_, found)| *found == DOOMED.as_bytes())
            {
                self.files.damage(&id, offset);
            }
        }
        let repair = self.repair_from(&mut []);
        let command = repair
            .loss_command(&self.region, Situation::new(1, false, self.time()))
            .expect("a loss");
        self.region.apply(&command, Timestamp(self.now));
        backup.region
    }

    fn give_up_command(&self) -> Operation {
        let loss = self.region.losses().next().unwrap();
        Operation::GiveUpLost {
            stream: loss.stream,
            revisions: loss.revisions,
        }
    }

    fn give_up(&mut self) {
        assert_eq!(
            self.apply_unchecked(&self.give_up_command()),
            Ok(Reply::Done)
        );
        assert_eq!(problems_of(&self.region, "global", u64::MAX), [""; 0]);
        self.restart();
        // The counts and the indexes must be those that follow from the records.
        self.reload();
    }

    fn fails_as_lost(&self, query: Query) -> bool {
        matches!(self.ask(query, false), Some(Err(Refusal::LostRecords(_))))
    }

    fn fetch_from_log(&mut self) -> (usize, bool) {
        let Ok(Reply::Fetched(Fetched {
            deliveries,
            has_gap,
            ..
        })) = self.apply(fetch())
        else {
            panic!("no delivery")
        };
        (deliveries.len(), has_gap)
    }
}

fn fetch() -> Operation {
    Operation::Fetch {
        stream: name("log"),
        consumer: name("c"),
        reader: "r".into(),
        settled: Vec::new(),
        max: 5,
        with_records: false,
    }
}

fn get(key: &str) -> Query {
    Query::Newest {
        stream: name("kv"),
        filter: select(key),
        prefix: String::new(),
        after: None,
        limit: 1,
    }
}

#[test]
fn readers_of_a_log_stop_at_a_lost_record_and_get_a_gap_when_it_is_given_up() {
    let mut test = TestRegion::with_files();
    test.create_log("log", StreamConfig::log(None));
    test.apply(Operation::ConfigureConsumer {
        stream: name("log"),
        consumer: name("c"),
        config: ConsumerConfig::default(),
        start: None,
    })
    .unwrap();
    let before = test.put("log", "a", "before");
    let lost = test.put("log", "a", DOOMED);
    test.lose_doomed("log");
    assert!(
        problems_of(&test.region, "global", u64::MAX)[0]
            .contains(&format!("stream log with the revisions {lost},"))
    );
    assert_eq!(
        test.read("log", ">", ReadStart::Oldest),
        (vec!["a=before".to_owned()], false)
    );
    assert!(test.fails_as_lost(Query::Records {
        stream: name("log"),
        filter: select(">"),
        from: ReadStart::After(before),
        limit: 9,
        wait: false
    }));
    assert_eq!(test.fetch_from_log(), (1, false));
    assert!(matches!(test.apply(fetch()), Err(Refusal::LostRecords(_))));
    test.put("log", "b", "later");
    test.give_up();
    assert!(test.read("log", ">", ReadStart::After(before)).1);
    assert!(!test.read("log", ">", ReadStart::After(lost)).1);
    assert_eq!(
        [test.fetch_from_log(), test.fetch_from_log()],
        [(5, true), (5, false)]
    );
}

#[test]
fn a_key_that_is_given_up_never_has_an_older_value() {
    let mut test = TestRegion::with_files();
    for (key, value) in [("a", "old"), ("b", "old"), ("a", DOOMED), ("b", DOOMED)] {
        test.put("kv", key, value);
    }
    let then = test.region.revision();
    test.put("kv", "b", "new");
    test.lose_doomed("kv");
    assert!(test.fails_as_lost(get("a")));
    test.give_up();
    assert_eq!(
        test.read("kv", "a b", ReadStart::After(Revision(1))),
        (vec!["b=new".to_owned(), "a deleted".to_owned()], true)
    );
    assert_eq!(test.keys_at(then), None);
}

#[test]
fn what_is_given_up_stays_protected_and_locked() {
    let mut test = TestRegion::with_files();
    let [holder, other] = [1, 2].map(|number| SessionId([number; 16]));
    for id in [holder, other] {
        test.session(SessionCommand::Create(
            id,
            Session {
                note: DOOMED.into(),
                ..Session::default()
            },
            None,
        ))
        .unwrap();
    }
    test.put("kv", ".protected//secrets", DOOMED);
    test.write(
        "kv",
        vec![NewRecord {
            lifetime_ms: Some(60_000),
            ..record("lease", DOOMED)
        }],
    )
    .unwrap();
    test.transact(&[(
        "lock",
        Step::Acquire(
            Value {
                body: DOOMED.into(),
                flags: 0,
            },
            holder,
        ),
    )])
    .unwrap();
    test.lose_doomed("kv");
    while test.region.losses().count() > 1 {
        test.apply_unchecked(&test.give_up_command()).unwrap();
    }
    test.give_up();
    assert_eq!(
        test.region.data.streams[&name("kv")].protected().unwrap(),
        ["secrets"]
    );
    assert_eq!(
        test.transact(&[("lock", Step::Acquire(Value::default(), other))]),
        Err(vec![(0, Failure::Holder(Some(holder)))])
    );
    let take = vec![NewRecord {
        expected: Some(Revision(0)),
        ..record("lease", "mine")
    }];
    assert!(matches!(
        test.write("kv", take.clone()),
        Err(Refusal::Conflict { .. })
    ));
    test.wait(60_000);
    assert!(matches!(test.write("kv", take), Ok(Reply::Written(_))));
}

#[test]
fn a_lost_key_can_be_written_and_ends_with_its_lifetime() {
    let mut test = TestRegion::with_files();
    test.write(
        "kv",
        vec![
            record("a", DOOMED),
            NewRecord {
                lifetime_ms: Some(60_000),
                ..record("lease", DOOMED)
            },
        ],
    )
    .unwrap();
    test.lose_doomed("kv");
    test.transact(&[(
        "a",
        Step::Set(
            Value {
                body: "new".into(),
                flags: 0,
            },
            None,
        ),
    )])
    .unwrap();
    test.wait(60_000);
    assert_eq!(test.newest("kv", "a lease"), ["a=new"]);
    test.give_up();
}

#[test]
fn a_loss_stays_a_loss_in_a_backup_and_an_older_backup_ends_it() {
    let mut test = TestRegion::with_files();
    test.put("kv", "a", DOOMED);
    let older = test.lose_doomed("kv");
    let mut restored = test.restored_backup();
    assert!(restored.fails_as_lost(get("a")));
    let mut wanted = restored.region.losses().next().unwrap().revisions;
    let entries = older.entries_for_salvage(&name("kv"), &mut wanted).unwrap();
    assert!(matches!(
        restored.apply_unchecked(&Operation::RestoreLost {
            stream: name("kv"),
            entries
        }),
        Ok(Reply::Written(Written { count: 1, .. }))
    ));
    assert_eq!(restored.newest("kv", "a"), [format!("a={DOOMED}")]);
    assert!(wanted.is_empty() && !restored.region.data.streams.has_unreadable_records());
}

#[test]
fn a_salvage_waits_for_every_voter() {
    let mut test = TestRegion::with_files();
    test.put("kv", "a", DOOMED);
    test.lose_doomed("kv");
    let mut repair = test.repair_from(&mut []);
    let command = wire::encode_operation(&test.give_up_command());
    for voters in [BTreeSet::from([NodeId::from_u64(2)]), BTreeSet::new()] {
        for _ in 0..10 {
            test.now += 1_000;
            let situation = Situation::new(1, false, test.time());
            repair.poll(&mut test.region, &voters, situation);
        }
        assert_eq!(
            test.region.check(&command, u64::MAX, &Access::FULL).is_ok(),
            voters.is_empty()
        );
    }
}

/// A restart applies the end of the log again. By then, a record that these commands have read may
/// be lost.
#[test]
fn acknowledged_commands_write_the_same_without_a_lost_value() {
    let mut test = TestRegion::with_files();
    let holder = SessionId([1; 16]);
    let value = |text: &'static str| Value {
        body: text.into(),
        flags: 0,
    };
    test.session(SessionCommand::Create(holder, Session::default(), None))
        .unwrap();
    test.transact(&[
        ("lock", Step::Acquire(value(DOOMED), holder)),
        ("b", Step::Set(value(DOOMED), None)),
    ])
    .unwrap();
    let revision = test.region.revision();
    let mut intact = TestRegion {
        region: test.lose_doomed("kv"),
        now: test.now,
        ..TestRegion::new()
    };

    let transaction = |steps: &[(&str, Step)]| {
        let steps = steps
            .iter()
            .map(|(key, step)| ((*key).to_owned(), step.clone()))
            .collect();
        Operation::Transact {
            transaction: Transaction {
                table: name("kv"),
                steps,
                returns_keys: true,
            },
            author: "test".into(),
        }
    };
    for (command, is_admitted) in [
        (
            transaction(&[("b", Step::Get), ("c", Step::Set(value("read"), None))]),
            false,
        ),
        (transaction(&[("b", Step::Set(value(DOOMED), None))]), false),
        (
            transaction(&[(
                "b",
                Step::Set(value("new"), Some(Condition::Revision(revision))),
            )]),
            true,
        ),
        (
            Operation::Session {
                command: SessionCommand::End(vec![holder]),
                author: "test".into(),
                owner: None,
            },
            true,
        ),
        (
            Operation::Purge {
                stream: name("kv"),
                key: subject("lock"),
                author: "test".into(),
            },
            false,
        ),
    ] {
        let encoded = wire::encode_operation(&command);
        assert_eq!(
            test.region.check(&encoded, u64::MAX, &Access::FULL).is_ok(),
            is_admitted,
            "{command:?}"
        );
        for copy in [&mut test, &mut intact] {
            copy.region.apply(&encoded, Timestamp(copy.now));
        }
        assert_eq!(
            test.region.revision(),
            intact.region.revision(),
            "{command:?}"
        );
    }
    assert_eq!(test.newest("kv", "b c lock"), ["b=new", "c=read"]);
}
