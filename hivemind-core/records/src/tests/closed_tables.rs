//! The permissions on a table that is closed as a whole, and on a registry that does not exist yet.

use hivemind_types::testing::fixture::{id, named_member, view_of};

use hivemind_types::wire::grants::{Grants, Right};

use super::*;
use crate::access::AccessRules;
use crate::handlers::admission::stream_access::check_stream_access;
use crate::model::{ALL_KEYS, EXCEPTION, mark_of};
use crate::request::Operation;

fn rules_with(grant: &str) -> AccessRules {
    let mut member = named_member(1, "web1");
    member.grants = Grants::new([grant.parse().unwrap()]).unwrap();
    AccessRules::of(&view_of([member]).cluster_state).for_region("global")
}

fn write_of(table: &str, key: &str) -> Operation {
    Operation::Write {
        stream: name(table),
        records: vec![record(key, "")].into(),
        author: "web1".into(),
        batch: None,
    }
}

#[test]
fn only_grants_on_paths_reach_a_closed_table_and_none_gains_a_key() {
    let mut test = TestRegion::upgraded();
    test.put("kv", &mark_of("db"), "");
    test.put("kv", &mark_of(ALL_KEYS), "");
    let table = name("kv");
    for (grant, expected) in [
        ("admin */*", [false, false, false, false]),
        ("write global/kv", [false, false, false, false]),
        ("admin global/kv/shop", [true, false, false, false]),
        ("write global/kv/db", [false, false, false, true]),
        ("write global/kv/*", [true, true, true, false]),
    ] {
        let rules = rules_with(grant);
        let access = rules.access(id(1), None).unwrap();
        let rights = test
            .region
            .data
            .streams
            .rights(&access, Right::Write, &table)
            .unwrap();
        assert_eq!(
            ["shop/a", "later", "∅/a", "db/a"].map(|key| rights.check(key).is_ok()),
            expected,
            "{grant}"
        );
        assert_eq!(
            rights.check_list("").is_ok(),
            expected.contains(&true),
            "{grant}"
        );
        assert!(rights.check_list(PROTECTED).is_ok(), "{grant}");
        assert!(
            [ALL_KEYS, "db", "shop/a"]
                .iter()
                .all(|path| rights.check(&mark_of(path)).is_err()),
            "{grant}"
        );
    }
    assert_eq!(write_of("kv", &mark_of(ALL_KEYS)).rules(), Rules::Records3);
}

#[test]
fn an_exception_opens_no_protected_path_and_no_host_can_add_one() {
    let mut test = TestRegion::upgraded();
    let rules = rules_with("admin */*");
    let access = rules.access(id(1), None).unwrap();
    let may_write = |test: &TestRegion, key: &str| {
        check_stream_access(&test.region.data.streams, &write_of("kv", key), &access).is_ok()
    };
    let exceptions = ["public", "db"].map(|path| mark_of(&format!("{EXCEPTION}{path}")));
    assert!(!may_write(&test, &exceptions[0]));
    for mark in ["db", "public/secret", ALL_KEYS]
        .map(mark_of)
        .iter()
        .chain(&exceptions)
    {
        test.put("kv", mark, "");
    }
    assert_eq!(
        ["public/a", "public/secret/a", "publicity", "db/a"].map(|key| may_write(&test, key)),
        [true, false, false, false]
    );
}

#[test]
fn a_grant_on_a_path_creates_the_registry_but_chooses_no_limit() {
    let test = TestRegion::upgraded();
    let rules = rules_with("write global/registry/srv/web");
    let access = rules.access(id(1), None).unwrap();
    let is_allowed = |operation: Operation| {
        check_stream_access(&test.region.data.streams, &operation, &access).is_ok()
    };
    let configure = |config, is_new| Operation::ConfigureStream {
        stream: name("registry"),
        config,
        is_new,
    };
    assert!(is_allowed(configure(StreamConfig::table(), true)));
    assert!(is_allowed(write_of("registry", "srv/web/a")));
    assert!(!is_allowed(configure(StreamConfig::table(), false)));
    assert!(!is_allowed(configure(StreamConfig::log(None), true)));
    assert!(!is_allowed(write_of("registry", "srv/pay/a")));
}
