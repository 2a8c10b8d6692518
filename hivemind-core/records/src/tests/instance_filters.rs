//! Reads of the instances in the registry.

use super::*;

fn registry() -> TestRegion {
    let mut test = TestRegion::upgraded();
    test.create_log(REGISTRY, StreamConfig::table());
    for key in [
        "app/dm",
        "srv/Web_UI/a",
        "srv/db/a",
        "srv/db/leader",
        "srv/db/web-hooks/a",
        "srv/jobs/import/leader",
    ] {
        test.put(REGISTRY, key, "1");
    }
    test
}

#[test]
fn a_reader_of_instances_gets_other_keys_only_if_it_names_them() {
    let test = registry();
    for (filter, expected) in [
        ("srv/*/*//*", &["srv/Web_UI/a=1", "srv/db/a=1"][..]),
        ("srv/*/*//web-ui-admin,dbx", &["srv/Web_UI/a=1"]),
        (
            "srv/*/*// app/* srv/db/leader",
            &["app/dm=1", "srv/db/leader=1"],
        ),
    ] {
        assert_eq!(test.newest(REGISTRY, filter), expected, "{filter}");
        assert_eq!(
            test.read(REGISTRY, filter, ReadStart::Oldest).0,
            expected,
            "{filter}"
        );
    }
}

#[test]
fn a_lock_does_not_end_the_wait_of_a_reader_of_instances() {
    let mut test = registry();
    let from = ReadStart::After(test.put(REGISTRY, "srv/db/b", "1"));
    let query = Query::Records {
        stream: name(REGISTRY),
        filter: select("srv/*/*//*"),
        from,
        limit: 9,
        wait: true,
    };
    test.put(REGISTRY, "srv/report/leader", "1");
    assert!(test.ask(query.clone(), true).is_none());
    test.put(REGISTRY, "srv/report/a", "1");
    assert!(test.ask(query, true).is_some());
}

#[test]
fn a_reader_of_the_instances_of_a_host_sees_them_end_and_move_away() {
    let mut test = registry();
    test.put(REGISTRY, "srv/radar/ends", "ship1:80");
    test.put(REGISTRY, "srv/radar/moves", "ship1:81");
    let from = ReadStart::After(test.put(REGISTRY, "srv/radar/other", "ship10:80"));
    assert_eq!(test.newest(REGISTRY, "srv/*/*//@ship1").len(), 2);

    test.put(REGISTRY, "srv/radar/moves", "ship2:81");
    for key in ["srv/radar/ends", "srv/radar/moves", "srv/radar/other"] {
        test.write(REGISTRY, vec![NewRecord::deletion(subject(key))])
            .unwrap();
    }
    assert_eq!(
        test.read(REGISTRY, "srv/*/*//@ship1", from).0,
        ["srv/radar/moves=ship2:81", "srv/radar/ends deleted"]
    );
}

#[test]
fn a_ship_hears_nothing_of_the_private_instances_of_another_one() {
    let mut test = registry();
    let from = ReadStart::After(test.put(REGISTRY, "srv/pump/a", r#"{"@private_to":"aurora"}"#));
    test.put(REGISTRY, "srv/pump/b", r#"{"@private_to":"aurora2"}"#);
    for key in ["srv/pump/a", "srv/pump/b", "srv/db/a"] {
        test.write(REGISTRY, vec![NewRecord::deletion(subject(key))])
            .unwrap();
    }
    assert_eq!(
        test.read(REGISTRY, "srv/*/*//*,!aurora", from).0,
        ["srv/pump/a deleted", "srv/db/a deleted"]
    );
}
