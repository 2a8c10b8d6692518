//! The versions of keys, and the ends of their TTLs.

use super::*;
use crate::request::wire;

const HOUR: u64 = 3_600_000;

fn versions(region: &TestRegion, key: &str) -> Vec<String> {
    region.read("kv", key, ReadStart::Oldest).0
}

fn numbered(numbers: std::ops::RangeInclusive<u32>) -> Vec<String> {
    numbers.map(|number| format!("a={number}")).collect()
}

#[test]
fn a_key_keeps_its_last_versions_until_it_has_been_deleted_for_an_hour() {
    let mut region = TestRegion::upgraded();
    (1..=15).for_each(|number| _ = region.put("kv", "a", &number.to_string()));
    assert_eq!(versions(&region, "a"), numbered(1..=15));
    region.wait(HOUR);
    assert_eq!(versions(&region, "a"), numbered(5..=15));
    region.reload();
    region.put("kv", "a", "16");
    region.wait(HOUR);
    assert_eq!(versions(&region, "a"), numbered(6..=16));
    assert_eq!(region.keep_versions("kv", 2), Ok(Reply::Done));
    assert_eq!(versions(&region, "a"), numbered(14..=16));
    region
        .write("kv", vec![NewRecord::deletion(subject("a"))])
        .unwrap();
    assert_eq!(
        versions(&region, "a"),
        ["a=14", "a=15", "a=16", "a deleted"]
    );
    region.wait(HOUR);
    assert_eq!(
        (versions(&region, "a").len(), region.region.bytes()),
        (0, 0)
    );
}

#[test]
fn versions_stay_only_with_the_feature_and_without_limits_of_the_user() {
    let mut old = TestRegion::new();
    let mut limited = TestRegion::upgraded();
    let config = StreamConfig {
        max_age_ms: Some(1_000),
        ..StreamConfig::table()
    };
    limited
        .apply(Operation::ConfigureStream {
            stream: name("kv"),
            config,
            is_new: false,
        })
        .unwrap();
    for region in [&mut old, &mut limited] {
        for body in ["1", "2"] {
            _ = region.put("kv", "a", body);
        }
        region.wait(HOUR);
        assert_eq!(versions(region, "a"), ["a=2"]);
    }
    assert_eq!(old.region.upkeep_command(u64::MAX, &|_| false), None);
    let check = |test: &TestRegion, operation| {
        test.region
            .check(&wire::encode_operation(&operation), u64::MAX, &Access::FULL)
    };
    assert_eq!(
        check(
            &old,
            Operation::KeepVersions {
                stream: name("kv"),
                versions: 1
            }
        ),
        Err(GroupOutcome::Invalid)
    );
    assert_eq!(
        check(&limited, Operation::TrimHistory { bytes: 1 }),
        Err(GroupOutcome::Invalid),
        "only the leader proposes it"
    );
    limited.create_log("log", StreamConfig::log(None));
    assert!(matches!(
        limited.keep_versions("log", 1),
        Err(Refusal::NotATable { .. })
    ));
    assert!(matches!(
        limited.keep_versions("kv", MAX_VERSIONS + 1),
        Err(Refusal::TooLarge { .. })
    ));
}

#[test]
fn a_former_state_is_unknown_after_its_history_was_removed_or_undone() {
    let mut region = TestRegion::upgraded();
    region.keep_versions("kv", 0).unwrap();
    let [first, second] = ["1", "2"].map(|body| region.put("kv", "a", body));
    assert_eq!(region.keys_at(first).unwrap()[0].body, "1");
    region.wait(HOUR);
    assert_eq!(region.keys_at(first), None);
    assert_eq!(region.keys_at(second).unwrap()[0].body, "2");
    assert_eq!(
        region.keys_at(Revision(second.0 + 1)),
        None,
        "it is in the future"
    );
    region.region.begin_generation(1);
    assert_eq!(
        region.keys_at(Revision(second.0 + 1)),
        None,
        "a lost voter may have had it"
    );
}

#[test]
fn a_new_leader_adds_little_more_than_the_time_without_one_to_a_lifetime() {
    for (lifetime_ms, max_added, max_commands) in [(12_000, 1_000, 12), (24 * HOUR, HOUR / 5, 50)] {
        let mut region = TestRegion::new();
        region
            .write(
                "kv",
                vec![NewRecord {
                    lifetime_ms: Some(lifetime_ms),
                    ..record("a", "")
                }],
            )
            .unwrap();
        let end = region.now + lifetime_ms;
        let step = lifetime_ms / 1_200;
        let mut commands = 0;
        for _ in 0..1_100 {
            commands += u32::from(
                region
                    .region
                    .due_command(Timestamp(region.now + step))
                    .is_some(),
            );
            region.wait(step);
        }
        region.now += 2_000;
        region.apply(Operation::BeginTerm {}).unwrap();
        let table = region.region.data.streams.find(&name("kv")).unwrap();
        let added = table
            .load(table.stored(&subject("a")).unwrap().unwrap())
            .unwrap()
            .expires
            .unwrap()
            .0
            - end;
        assert!(
            (2_000..=2_000 + max_added).contains(&added) && commands <= max_commands,
            "{added} ms, {commands} commands"
        );
    }
    assert_eq!(
        TestRegion::new().region.due_command(Timestamp(u64::MAX)),
        None,
        "a region without lifetimes stays idle"
    );
}

#[test]
fn a_reader_of_one_key_gets_no_version_twice() {
    let mut test = TestRegion::upgraded();
    let [first, second] = ["1", "2"].map(|value| test.put("kv", "a", value));
    test.put("kv", "b", "3");
    assert_eq!(test.read("kv", "a", ReadStart::After(first)).0, ["a=2"]);
    assert_eq!(
        test.read("kv", "a", ReadStart::After(second)),
        (Vec::new(), false)
    );
}

#[test]
fn the_last_changes_end_at_a_revision_and_at_a_time() {
    let mut test = TestRegion::upgraded();
    let first = test.put("kv", "a", "1");
    test.wait(10);
    test.put("kv", "b", "2");
    let before = (Timestamp(u64::MAX), Revision(u64::MAX));
    for (after, since) in [(first, Timestamp(0)), (Revision(0), Timestamp(test.now))] {
        let query = ChangeQuery {
            prefix: String::new(),
            streams: Vec::new(),
            after,
            since,
            before,
            limit: 10,
        };
        let changes =
            handlers::browse::last_changes(&test.region.data.streams, &query, &Access::FULL)
                .unwrap();
        assert_eq!(
            changes
                .records
                .iter()
                .map(|(_, record)| record.subject.as_str())
                .collect::<Vec<_>>(),
            ["b"]
        );
    }
}
