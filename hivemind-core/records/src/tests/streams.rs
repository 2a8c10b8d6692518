//! Records, conditions, limits and reads.

use super::*;
use crate::request::wire;

#[test]
fn a_backup_that_is_restored_twice_does_not_repeat_revisions() {
    let mut region = TestRegion::new();
    region.put("kv", "a", "1");
    let backup = region.region.clone();
    let [first, second] = [1, 2].map(|steps| {
        region.region = backup.clone();
        region.region.begin_generation(steps);
        region.put("kv", "a", "2")
    });
    assert!(second > first);
}

#[test]
fn a_table_has_the_newest_value_of_each_key_and_shows_every_change() {
    let mut region = TestRegion::new();
    region.put("kv", "settings/colour", "blue");
    region.put("kv", "settings/size", "5");
    region.put("kv", "other", "x");
    let red = region.put("kv", "settings/colour", "red");
    assert_eq!(
        region.newest("kv", "settings/>"),
        ["settings/colour=red", "settings/size=5"]
    );
    assert_eq!(region.newest("kv", "other"), ["other=x"]);
    region
        .write("kv", vec![NewRecord::deletion(subject("settings/size"))])
        .unwrap();
    assert_eq!(region.newest("kv", ">"), ["other=x", "settings/colour=red"]);
    let changes = [
        "settings/colour=blue",
        "settings/size=5",
        "settings/colour=red",
        "settings/size deleted",
    ];
    assert_eq!(
        region.read("kv", "settings/>", ReadStart::Oldest),
        (changes.map(String::from).to_vec(), false)
    );
    assert_eq!(
        region.read("kv", ">", ReadStart::After(red)),
        (vec!["settings/size deleted".into()], false)
    );
    region.reload();
    assert_eq!(
        region.read("kv", "settings/>", ReadStart::Oldest).0.len(),
        4
    );
    // A key that does not exist is not deleted again.
    assert!(matches!(
        region.write("kv", vec![NewRecord::deletion(subject("settings/size"))]),
        Ok(Reply::Written(Written { count: 0, .. }))
    ));
}

#[test]
fn a_batch_with_an_unexpected_revision_changes_nothing() {
    let mut region = TestRegion::new();
    let first = region.put("kv", "a", "1");
    let expect = |about: &str, expected: Revision| NewRecord {
        expected: Some(expected),
        ..record(about, "2")
    };
    let conflict = |found| {
        Err(Refusal::Conflict {
            subject: subject("a"),
            found,
        })
    };
    assert_eq!(
        region.write("kv", vec![record("b", "2"), expect("a", Revision(0))]),
        conflict(first)
    );
    assert_eq!(region.newest("kv", ">"), ["a=1"]);
    assert!(matches!(
        region.write("kv", vec![expect("a", first), expect("b", Revision(0))]),
        Ok(Reply::Written(Written { count: 2, .. }))
    ));
    region
        .write("kv", vec![NewRecord::deletion(subject("a"))])
        .unwrap();
    assert_eq!(
        region.write("kv", vec![expect("a", first)]),
        conflict(Revision(0))
    );
}

#[test]
fn a_repeated_batch_is_written_once() {
    let mut region = TestRegion::new();
    let command = |body| Operation::Write {
        stream: name("kv"),
        records: vec![record("a", body)].into(),
        author: "x".into(),
        batch: Some(7),
    };
    let first = region.apply(command("1"));
    region.put("kv", "a", "2");
    region.reload();
    assert_eq!(region.apply(command("1")), first);
    assert_eq!(region.newest("kv", ">"), ["a=2"]);
}

#[test]
fn a_log_keeps_what_its_limits_allow_and_a_late_reader_sees_the_gap() {
    let mut region = TestRegion::new();
    region.create_log(
        "orders",
        StreamConfig {
            max_records: Some(3),
            ..StreamConfig::log(Some(std::time::Duration::from_secs(60)))
        },
    );
    let first = region.put("orders", "eu.created", "1");
    region.put("orders", "us.created", "2");
    region.put("orders", "eu.created", "3");
    assert_eq!(
        region.read("orders", "eu.>", ReadStart::After(first)),
        (vec!["eu.created=3".into()], false)
    );
    region.put("orders", "eu.paid", "4");
    assert!(
        !region.read("orders", ">", ReadStart::After(first)).1,
        "the reader knows the removed record"
    );
    region.put("orders", "eu.paid", "5");
    let expected = (
        ["eu.created=3", "eu.paid=4", "eu.paid=5"]
            .map(String::from)
            .to_vec(),
        true,
    );
    assert_eq!(
        region.read("orders", ">", ReadStart::After(first)),
        expected
    );
    assert_eq!(
        region.read("orders", ">", ReadStart::Oldest),
        (expected.0, false)
    );
    region.wait(60_000);
    assert_eq!(
        region.read("orders", ">", ReadStart::Oldest),
        (Vec::new(), false)
    );
    assert_eq!(region.region.bytes(), 0);
}

#[test]
fn a_table_removes_only_replaced_records() {
    let mut region = TestRegion::new();
    let old = region.put("kv", "a", "1");
    region.put("kv", "b", "1");
    region.wait(10 * 3_600_000);
    region.put("kv", "a", "2");
    region
        .write("kv", vec![NewRecord::deletion(subject("b"))])
        .unwrap();
    assert_eq!(
        region.read("kv", ">", ReadStart::Oldest).0.len(),
        4,
        "the history of the last hour"
    );
    region.wait(3_600_000);
    assert_eq!(
        region.read("kv", ">", ReadStart::Oldest),
        (vec!["a=2".into()], false)
    );
    assert_eq!(
        region.read("kv", ">", ReadStart::After(old)),
        (vec!["a=2".into()], true),
        "a deletion is missing"
    );
    region.reload();
    assert_eq!(region.newest("kv", ">"), ["a=2"]);
}

#[test]
fn a_lifetime_ends_with_a_deletion_unless_it_is_renewed() {
    let mut region = TestRegion::new();
    let lease = NewRecord {
        lifetime_ms: Some(10_000),
        ..record("leader", "web1")
    };
    let Ok(Reply::Written(Written { first, .. })) = region.write("kv", vec![lease]) else {
        panic!("not written")
    };
    let renew = |revision| Operation::Renew {
        stream: name("kv"),
        subject: subject("leader"),
        revision,
        lifetime_ms: 10_000,
    };
    region.wait(9_000);
    assert_eq!(region.apply(renew(first)), Ok(Reply::Done));
    region.reload();
    region.wait(9_000);
    assert_eq!(region.newest("kv", ">"), ["leader=web1"]);
    region.wait(1_000);
    assert_eq!(
        region.read("kv", ">", ReadStart::After(first)),
        (vec!["leader deleted".into()], false)
    );
    assert!(matches!(
        region.apply(renew(first)),
        Err(Refusal::Conflict { .. })
    ));
    region.put("kv", "leader", "web2");
    region.wait(100_000);
    assert_eq!(
        region.newest("kv", ">"),
        ["leader=web2"],
        "the new record has no lifetime"
    );
}

#[test]
fn the_time_without_a_leader_does_not_count_for_lifetimes() {
    let mut region = TestRegion::new();
    let lease = NewRecord {
        lifetime_ms: Some(10_000),
        ..record("leader", "web1")
    };
    region.write("kv", vec![lease]).unwrap();
    region.now += 3_600_000;
    assert_eq!(region.apply(Operation::BeginTerm {}), Ok(Reply::Done));
    region.wait(9_999);
    region.reload();
    assert_eq!(region.newest("kv", ">"), ["leader=web1"]);
    region.wait(1);
    assert!(region.newest("kv", ">").is_empty());
}

#[test]
fn a_large_removal_is_spread_over_several_commands() {
    let mut region = TestRegion::new();
    region.create_log("log", StreamConfig::log(None));
    for _ in 0..25 {
        region
            .write("log", (0..1_000).map(|_| record("a", "")).collect())
            .unwrap();
    }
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
    let mut commands = 0;
    while let Some(command) = region.region.due_command(Timestamp(region.now)) {
        region.region.apply(&command, Timestamp(region.now));
        commands += 1;
    }
    assert_eq!(
        (commands, region.read("log", ">", ReadStart::Oldest).0.len()),
        (2, 1)
    );
}

#[test]
fn a_waiting_read_is_answered_by_the_first_matching_record() {
    let mut region = TestRegion::new();
    let mut query = Query::Records {
        stream: name("kv"),
        filter: select("a/*"),
        from: ReadStart::Newest,
        limit: 10,
        wait: true,
    };
    assert_eq!(
        region.region.decoded_answer(&mut query, true).unwrap(),
        None
    );
    let other = region.put("kv", "b", "1");
    assert_eq!(
        region.region.decoded_answer(&mut query, true).unwrap(),
        None
    );
    assert!(
        matches!(&query, Query::Records { from: ReadStart::After(seen), .. } if *seen == other),
        "{query:?}"
    );
    region.put("kv", "a/1", "2");
    let Some(Ok(Reply::Page(Page {
        records, through, ..
    }))) = region.region.decoded_answer(&mut query, true).unwrap()
    else {
        panic!("no answer")
    };
    assert_eq!((records.len(), through), (1, region.region.revision()));
    let after = |revision| Query::Records {
        stream: name("kv"),
        filter: select(">"),
        from: ReadStart::After(Revision(revision)),
        limit: 10,
        wait: true,
    };
    assert_eq!(
        region.ask(after(99), true),
        None,
        "the reader is ahead of this copy"
    );
    assert!(matches!(
        region.ask(after(99), false),
        Some(Ok(Reply::Page(Page {
            through: Revision(99),
            ..
        })))
    ));
}

#[test]
fn a_reader_can_wait_for_a_stream_that_does_not_exist() {
    let mut region = TestRegion::new();
    let mut query = Query::Records {
        stream: name("t"),
        filter: select(">"),
        from: ReadStart::Newest,
        limit: 10,
        wait: true,
    };
    let refused = region.ask(query.clone(), false);
    assert!(
        matches!(refused, Some(Err(Refusal::NoSuchStream { .. }))),
        "{refused:?}"
    );
    let topics = region.region.topics_of(&query);
    assert_eq!(
        region.region.decoded_answer(&mut query, true).unwrap(),
        None
    );
    region.region.take_changes();
    region.create_log("t", StreamConfig::table());
    assert_eq!(region.region.take_changes(), topics);
    region.put("t", "a", "1");
    let answer = region.region.decoded_answer(&mut query, true).unwrap();
    assert!(
        matches!(&answer, Some(Ok(Reply::Page(Page { records, .. }))) if records.len() == 1),
        "{answer:?}"
    );
}

#[test]
fn a_reader_that_saw_more_than_a_recovered_region_has_is_told() {
    let mut region = TestRegion::new();
    let kept = region.put("kv", "a", "1");
    let before = region.region.clone();
    let lost = region.put("kv", "a", "2");
    region.region = before;
    region.region.begin_generation(1);
    region.reload();
    let current = region.region.revision();
    assert_eq!(
        region.read("kv", ">", ReadStart::After(lost)),
        (Vec::new(), true)
    );
    assert_eq!(
        region.read("kv", ">", ReadStart::After(kept)),
        (Vec::new(), false)
    );
    let new = region.put("kv", "a", "3");
    assert!(new > current);
    assert_eq!(
        region.read("kv", ">", ReadStart::After(lost)),
        (vec!["a=3".into()], true)
    );
    assert_eq!(
        region.read("kv", ">", ReadStart::After(current)),
        (vec!["a=3".into()], false)
    );
}

#[test]
fn records_that_were_perhaps_not_committed_get_new_revisions() {
    let mut region = TestRegion::new();
    let kept = region.put("kv", "a", "1");
    let mut recovered = region.region.clone();
    let last = region.put("kv", "a", "2");
    recovered.begin_generation(1);
    let write = |expected: Revision, body: &str| Operation::Write {
        stream: name("kv"),
        records: vec![NewRecord {
            expected: Some(expected),
            ..NewRecord::new(Subject::new("a").expect("valid"), body.to_owned().into())
        }]
        .into(),
        author: "test".into(),
        batch: None,
    };
    for command in [write(kept, "2"), write(last, "3")] {
        let command = recovered.in_new_generation(wire::encode_operation(&command).into());
        let result = decode_result(&recovered.apply(&command, Timestamp(1)));
        assert!(
            matches!(result, Ok(Reply::Written(Written { first, .. })) if first.0 > 1 << 32),
            "{result:?}"
        );
    }
    region.region = recovered;
    assert_eq!(
        region.read("kv", ">", ReadStart::After(kept)),
        (vec!["a=2".into(), "a=3".into()], false)
    );
    assert_eq!(
        region.read("kv", ">", ReadStart::After(last)),
        (vec!["a=2".into(), "a=3".into()], true),
        "it may have seen another record"
    );
}

#[test]
fn long_answers_continue_where_they_ended() {
    let mut region = TestRegion::new();
    for number in 0..25 {
        region.put("kv", &format!("key/{number:02}"), "x");
    }
    let mut after = None;
    let mut found = Vec::new();
    loop {
        let query = Query::Newest {
            stream: name("kv"),
            filter: select("key/*"),
            prefix: String::new(),
            after: after.take(),
            limit: 10,
        };
        let Some(Ok(Reply::Page(Page {
            records, has_more, ..
        }))) = region.ask(query, false)
        else {
            panic!("no answer")
        };
        after = records.last().map(|record| record.subject.clone());
        found.extend(records.iter().map(|record| record.subject.to_string()));
        if !has_more {
            break;
        }
    }
    assert_eq!(found.len(), 25);
    assert!(found.is_sorted());
    let mut from = ReadStart::Oldest;
    let mut count = 0;
    loop {
        let query = Query::Records {
            stream: name("kv"),
            filter: select(">"),
            from,
            limit: 10,
            wait: false,
        };
        let Some(Ok(Reply::Page(Page {
            records,
            through,
            has_more,
            ..
        }))) = region.ask(query, false)
        else {
            panic!("no answer")
        };
        from = ReadStart::After(through);
        count += records.len();
        if !has_more {
            break;
        }
    }
    assert_eq!(count, 25);
}

#[test]
fn invalid_commands_are_refused_with_the_reason() {
    let mut region = TestRegion::new();
    region.create_log("log", StreamConfig::log(None));
    let refusal = |result: Result<Reply, Refusal>| match result {
        Err(refusal) => refusal,
        result => panic!("not refused: {result:?}"),
    };
    assert_eq!(
        refusal(region.write("none", vec![record("a", "")])),
        Refusal::NoSuchStream {
            stream: name("none")
        }
    );
    assert_eq!(refusal(region.write("kv", Vec::new())), Refusal::Empty);
    assert!(matches!(
        refusal(region.write("kv", vec![record("a//b", "")])),
        Refusal::InvalidSubject { .. }
    ));
    assert!(matches!(
        refusal(region.write("log", vec![record("a.*", "")])),
        Refusal::InvalidSubject { .. }
    ));
    assert!(matches!(
        refusal(region.write("log", vec![NewRecord::deletion(subject("a"))])),
        Refusal::NotATable { .. }
    ));
    let deletion = NewRecord {
        lifetime_ms: Some(1),
        ..NewRecord::deletion(subject("a"))
    };
    assert_eq!(
        refusal(region.write("kv", vec![deletion])),
        Refusal::InvalidDeletion
    );
    assert!(matches!(
        refusal(region.write("kv", vec![record("a", ""); 1_001])),
        Refusal::TooLarge { .. }
    ));
    let author = "x".repeat(300).into();
    let command = Operation::Write {
        stream: name("kv"),
        records: vec![record("a", "")].into(),
        author,
        batch: None,
    };
    assert!(matches!(
        refusal(region.apply(command)),
        Refusal::TooLarge { .. }
    ));
    let large = "x".repeat(MAX_BODY_BYTES + 1);
    assert!(matches!(
        refusal(region.write("kv", vec![record("a", &large)])),
        Refusal::BodyTooLarge { .. }
    ));
    let again = Operation::ConfigureStream {
        stream: name("log"),
        config: StreamConfig::log(None),
        is_new: true,
    };
    assert_eq!(
        refusal(region.apply(again)),
        Refusal::StreamExists {
            stream: name("log")
        }
    );
    let other = Operation::ConfigureStream {
        stream: name("log"),
        config: StreamConfig::table(),
        is_new: false,
    };
    assert_eq!(refusal(region.apply(other)), Refusal::OtherKind);
    assert_eq!(
        region.region.check(b"nonsense", u64::MAX, &Access::FULL),
        Err(GroupOutcome::Invalid)
    );
}

#[test]
fn a_full_region_accepts_only_deletions() {
    let mut region = TestRegion::new();
    region.put("kv", "a", "1");
    let check = |region: &TestRegion, record| {
        let command = Operation::Write {
            stream: name("kv"),
            records: vec![record].into(),
            author: "x".into(),
            batch: None,
        };
        region
            .region
            .check(&wire::encode_operation(&command), 100, &Access::FULL)
    };
    assert!(matches!(
        check(&region, record("b", "1")),
        Err(GroupOutcome::Full { limit: 100, .. })
    ));
    assert_eq!(check(&region, NewRecord::deletion(subject("a"))), Ok(()));
}

#[test]
fn a_new_stream_of_the_same_name_does_not_continue_the_old_one() {
    let mut region = TestRegion::new();
    region.create_log("log", StreamConfig::log(None));
    let old = region.put("log", "a", "1");
    region.put("kv", "x", "1");
    assert_eq!(
        region.apply(Operation::DeleteStream {
            stream: name("log")
        }),
        Ok(Reply::Done)
    );
    region.create_log("log", StreamConfig::log(None));
    region.put("log", "a", "2");
    assert_eq!(
        region.read("log", ">", ReadStart::After(old)),
        (vec!["a=2".into()], true)
    );
}

#[test]
fn a_stream_above_the_limit_is_refused_until_another_one_is_deleted() {
    let mut region = TestRegion::new();
    for number in region.region.data.streams.len()..MAX_STREAMS {
        region.create_log(&format!("log{number}"), StreamConfig::log(None));
    }
    let configure = |stream| Operation::ConfigureStream {
        stream: name(stream),
        config: StreamConfig::log(None),
        is_new: false,
    };
    let refused = region.apply(configure("more"));
    assert!(
        matches!(refused, Err(Refusal::TooMany { limit: 1_000, .. })),
        "{refused:?}"
    );
    assert_eq!(region.region.data.streams.len(), MAX_STREAMS);
    region.reload();
    assert_eq!(
        region.apply(configure("log999")),
        Ok(Reply::Done),
        "an existing stream can be changed"
    );
    assert_eq!(
        region.apply(Operation::DeleteStream {
            stream: name("log999")
        }),
        Ok(Reply::Done)
    );
    assert_eq!(region.apply(configure("more")), Ok(Reply::Done));
    assert_ne!(
        region.apply(configure(REGISTRY)),
        Ok(Reply::Done),
        "a voter of an earlier version would refuse it"
    );
    region.run_maintenance(u64::MAX);
    for own in [REGISTRY, EVENTS] {
        assert_eq!(
            region.apply(configure(own)),
            Ok(Reply::Done),
            "other streams cannot keep locks and logs from working"
        );
    }
    region.reload();
}

#[test]
fn each_of_many_subjects_is_found_after_a_reload() {
    let mut region = TestRegion::new();
    region.create_log("log", StreamConfig::log(None));
    for batch in 0..20 {
        let records = (0..500)
            .map(|number| record(&format!("b{batch}.n{number}"), "x"))
            .collect();
        assert!(matches!(
            region.write("log", records),
            Ok(Reply::Written(Written { count: 500, .. }))
        ));
    }
    region.reload();
    assert_eq!(
        region
            .region
            .streams()
            .map(|stream| stream.subjects)
            .sum::<u64>(),
        10_000
    );
    assert_eq!(region.newest("log", "b19.n499"), ["b19.n499=x"]);
    assert_eq!(region.newest("log", "b7.*").len(), 500);
}

#[test]
fn a_long_search_continues_in_further_queries() {
    let mut region = TestRegion::new();
    region
        .write(
            "kv",
            (0..1_000)
                .map(|number| record(&format!("k{number:03}/a"), ""))
                .collect(),
        )
        .unwrap();
    region.put("kv", "z/x", "found");
    let stream = name("kv");
    let filter = select(&["*/x"; 128].join(" "));
    let newest = Query::Newest {
        stream: stream.clone(),
        filter: filter.clone(),
        prefix: String::new(),
        after: None,
        limit: 10,
    };
    for mut query in [
        newest,
        Query::Records {
            stream,
            filter,
            from: ReadStart::Oldest,
            limit: 10,
            wait: true,
        },
    ] {
        for _ in 0..2 {
            let Some(Ok(Reply::Continue { query: next, .. })) = region.ask(query, true) else {
                panic!("the search has no limit")
            };
            query = *next;
        }
        let Some(Ok(Reply::Page(Page {
            records,
            has_more: false,
            ..
        }))) = region.ask(query, true)
        else {
            panic!("no end")
        };
        assert_eq!(
            records
                .iter()
                .map(|record| text(record))
                .collect::<Vec<_>>(),
            ["z/x=found"]
        );
    }
}
