//! Subjects beyond the limits of the released versions.

use super::*;
use crate::request::wire;

/// Keys of 4 KiB: with one part, with 2,048 parts, and with the longest stored forms of spaces and
/// of slashes.
fn longest_keys() -> [String; 4] {
    [
        "k".repeat(4_096),
        "a/".repeat(2_047) + "aa",
        "␠".repeat(4_096),
        ["∅"; 4_097].join("/"),
    ]
}

fn needs_feature(refusal: &Refusal) -> bool {
    matches!(refusal, Refusal::InvalidSubject { reason, .. } if reason.contains("records-3"))
}

#[test]
fn a_key_can_have_4_kib_as_its_user_writes_it() {
    for key in longest_keys() {
        assert!(Subject::key(&key).is_ok() && Subject::key(&format!("{}{key}", PROTECTED)).is_ok());
        assert_eq!(
            Subject::key(&format!("{key}/")),
            Err(SubjectError::Length { length: 4_097 })
        );
        assert_eq!(
            SubjectFilter::new(&format!("{key}/")),
            Err(SubjectError::Length { length: 4_097 })
        );
    }
}

#[test]
fn long_keys_survive_files_restarts_and_whole_snapshots() {
    let mut test = TestRegion::with_files();
    let numbered = (0..40).map(|number| format!("{}/{number:02}", "n".repeat(4_000)));
    let mut keys = Vec::from_iter(numbered.chain(longest_keys()));
    keys.sort();
    for body in ["first", "second"] {
        for key in &keys {
            test.put("kv", key, body);
            test.settle();
        }
    }
    let expected: Vec<_> = keys.iter().map(|key| format!("{key}=second")).collect();
    assert!(!test.region.file_ids().is_empty());
    test.restart();
    assert!(test.newest("kv", ">") == expected);
    assert!(
        keys.iter()
            .all(|key| test.newest("kv", key) == [format!("{key}=second")])
    );
    test.reload();
    assert!(test.newest("kv", ">") == expected);
}

#[test]
fn under_the_old_rules_no_command_stores_a_long_subject() {
    let mut test = TestRegion::new();
    test.begin_rules_up_to(Rules::Sessions);
    test.put("kv", &"k".repeat(512), "fits");
    test.put("kv", &["a"; 32].join("/"), "fits");
    for key in ["k".repeat(513), ["a"; 33].join("/")] {
        let config = ConsumerConfig {
            filter: select(&key),
            ..ConsumerConfig::default()
        };
        let steps = vec![(key.clone(), Step::Set(Value::default(), None))];
        let commands = [
            wire::encode_operation(&Operation::Write {
                stream: name("kv"),
                records: vec![record(&key, "")].into(),
                author: "test".into(),
                batch: None,
            }),
            wire::encode_operation(&Operation::ConfigureConsumer {
                stream: name("kv"),
                consumer: name("c"),
                config,
                start: None,
            }),
            wire::encode_operation(&Operation::Transact {
                transaction: Transaction {
                    table: name("kv"),
                    steps,
                    returns_keys: false,
                },
                author: "test".into(),
            }),
        ];
        for (number, command) in commands.iter().enumerate() {
            // A transaction has its keys as plain texts, which every version decodes.
            let is_undecodable = key.len() > 512 && number < 2;
            assert_eq!(
                test.region.check(command, u64::MAX, &Access::FULL).is_err(),
                is_undecodable
            );
            let refusal =
                decode_result(&test.region.apply(command, Timestamp(test.now))).unwrap_err();
            assert!(needs_feature(&refusal), "{refusal}");
        }
    }
    assert_eq!(test.newest("kv", ">").len(), 2);
    test.run_maintenance(u64::MAX);
    test.put("kv", &"k".repeat(513), "fits now");
}

#[test]
fn a_write_of_a_deep_key_wakes_the_readers_of_each_folder_with_few_topics() {
    let mut test = TestRegion::upgraded();
    let key = "a/".repeat(2_047) + "aa";
    test.region.take_changes();
    test.put("kv", &key, "");
    let changed = test.region.take_changes();
    assert!(changed.len() < 50, "{} topics", changed.len());
    let folders = [0, 1, 39, 40, 41, 2_047].map(|depth| "a/".repeat(depth) + ">");
    for filter in folders.iter().chain([&key]) {
        let query = Query::Records {
            stream: name("kv"),
            filter: select(filter),
            from: ReadStart::Oldest,
            limit: 1,
            wait: true,
        };
        assert!(
            test.region
                .topics_of(&query)
                .iter()
                .any(|topic| changed.contains(topic)),
            "{} bytes",
            filter.len()
        );
    }
}

#[test]
fn a_page_of_a_folder_with_long_names_fits_in_an_answer() {
    let mut test = TestRegion::upgraded();
    for number in 0..300 {
        test.put("kv", &format!("{number:04096}"), "");
    }
    let query = Query::ListFolder {
        stream: name("kv"),
        prefix: String::new(),
        after: String::new(),
        limit: 1_000,
    };
    let Some(Ok(Reply::Folder(page))) = test.ask(query, false) else {
        panic!("no folder")
    };
    assert_eq!(page.names.len(), 256);
    assert!(page.next.as_ref() == page.names.last());
}

#[test]
fn each_map_counts_its_long_keys_for_the_limit_of_memory() {
    let mut test = TestRegion::with_files();
    for key in longest_keys() {
        for _ in 0..3 {
            test.write(
                "kv",
                vec![NewRecord {
                    lifetime_ms: Some(60_000),
                    ..record(&key, "")
                }],
            )
            .unwrap();
        }
    }
    for ((_, place), map) in test.region.data.streams.maps() {
        let in_manifest = codec::encode(&map.head()).len() as u64;
        assert!(
            in_manifest <= map.memory(),
            "the map {place} has {in_manifest} bytes, and counts {}",
            map.memory()
        );
    }
}
