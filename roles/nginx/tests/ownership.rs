//! Which route gets a server name and path. In each step, a new proxy must decide like a running
//! one.

use hivemind_sections::limits::MAX_ROUTES;
use hivemind_sections::{Moment, PublisherRules, RouteHistory};
use hivemind_types::testing::fixture::{apply, in_site};
use hivemind_types::wire::codec::SECTION_LIMIT;
use hivemind_types::wire::event::Event;
use serde_json::json;

use crate::cluster::{Cluster, http, member};

#[test]
fn a_host_that_is_down_keeps_its_names_paths_and_certificates_until_it_is_evicted() {
    for owner in [
        member(4),
        in_site(member(4), "rome", false),
        in_site(member(4), "ship", true),
    ] {
        let mut cluster = Cluster::of((1..=3).map(member).chain([owner.clone()]));
        cluster.settings.publishers = PublisherRules::parse(&["b.org h?"]).unwrap();
        cluster.publish(4, &["pay.a.org / pay good", "b.org /api/ pay"]);
        cluster.publish(2, &["*.a.org / web", "b.org / web", "pay.a.org / web"]);
        cluster.fail(4);
        cluster.expect(
            &[
                "*.a.org / web",
                "b.org / web",
                "b.org /api/ 503",
                "pay.a.org / 503 good",
            ],
            2,
        );
        apply(
            &mut cluster.view.cluster_state,
            &Event::AbsentHostEvicted {
                key: owner.key,
                name: owner.name,
            },
        );
        cluster.update(4);
        cluster.expect(&["*.a.org / web", "b.org / web", "pay.a.org / web"], 0);
    }
}

#[test]
fn an_older_member_gains_no_name_or_path_until_the_owner_removes_it() {
    let mut cluster = Cluster::new();
    cluster.publish(4, &["a.org / web"]);
    cluster.publish(3, &["a.org /api/ api"]);
    // After an event, not even the time matters.
    cluster.now = Moment { index: 11, time: 0 };
    cluster.publish(2, &["a.org / shop"]);
    cluster.expect(&["a.org / web"], 2);
    cluster.publish(3, &[]);
    cluster.publish(4, &["a.org /v2/ next"]);
    cluster.expect(&["a.org /v2/ next"], 1);
    cluster.publish(4, &[]);
    cluster.publish(4, &["a.org / web"]);
    cluster.expect(&["a.org / shop"], 1);
}

#[test]
fn each_host_whose_route_is_in_use_adds_a_path_and_keeps_it() {
    let mut cluster = Cluster::new();
    cluster.publish(2, &["a.org / web"]);
    cluster.publish(3, &["a.org / web"]);
    cluster.publish(4, &["a.org / shop", "a.org /login shop"]);
    cluster.record_uses();
    cluster.publish(3, &["a.org / web", "a.org /api/ api"]);
    cluster.record_uses();
    cluster.publish(2, &["a.org / web", "a.org /api/ web"]);
    cluster.expect(&["a.org / web", "a.org /api/ api"], 3);
}

#[test]
fn a_route_of_a_host_without_contact_is_as_old_as_its_next_contact() {
    let mut cluster = Cluster::new();
    cluster.now.index = Moment::UNKNOWN;
    cluster.publish(2, &["a.org / shop", "b.org / shop"]);
    cluster.now.index = 10;
    cluster.publish(3, &["a.org / web"]);
    cluster.now.index = 11;
    cluster.publish(2, &["a.org / shop", "b.org / shop"]);
    cluster.publish(4, &["b.org / web"]);
    cluster.expect(&["a.org / web", "b.org / shop"], 2);
}

#[test]
fn an_upgrade_changes_no_owner_in_any_order() {
    for order in [[2, 3], [3, 2]] {
        let mut cluster = Cluster::new();
        for host in order {
            cluster.publish_section(host, http(&[&format!("a.org / s{host}")]));
        }
        for host in order {
            cluster.publish(host, &[&format!("a.org / s{host}")]);
            cluster.expect(&["a.org / s2"], 1);
        }
    }
}

#[test]
fn a_host_that_went_down_before_its_upgrade_gives_way_only_to_routes_of_that_time() {
    for (is_upgraded, expected) in [(false, "a.org / next"), (true, "a.org / 503")] {
        let mut cluster = Cluster::new();
        let routes = ["a.org / web", "b.org / web"];
        cluster.publish_section(2, http(&routes));
        cluster.publish_section(3, http(&["a.org / next"]));
        if is_upgraded {
            cluster.publish(2, &routes);
        }
        cluster.fail(2);
        cluster.publish(3, &["a.org / next", "b.org / next"]);
        cluster.expect(&[expected, "b.org / 503"], 3);
    }
}

#[test]
fn a_route_of_several_hosts_changes_with_the_last_of_them() {
    for changed in [
        "a.org / typo good",
        "a.org / web lost",
        "a.org / web other",
        "a.org / web",
        "a.org / next good",
    ] {
        for host in [2, 3] {
            let mut cluster = Cluster::new();
            cluster.publish(2, &["a.org / web good"]);
            cluster.publish(3, &["a.org / web good"]);
            cluster.publish(host, &[changed]);
            cluster.expect(&["a.org / web good"], 1);
            cluster.publish(2, &["a.org / next"]);
            cluster.publish(3, &["a.org / next"]);
            cluster.publish(3, &["a.org / web good"]);
            cluster.expect(&["a.org / next"], 1);
        }
    }
}

#[test]
fn the_owner_alone_repairs_a_route_but_cannot_take_a_path_from_others() {
    let mut cluster = Cluster::new();
    for host in [2, 3] {
        cluster.publish(host, &["a.org / typo", "a.org /api/ api"]);
    }
    cluster.publish(2, &["a.org / web"]);
    cluster.expect(&["a.org / web", "a.org /api/ api"], 1);
}

#[test]
fn a_lost_certificate_gives_way_only_to_one_for_the_same_service() {
    for (other, expected, problems) in [
        ("a.org / web good", "a.org / web good", 1),
        ("a.org / shop good", "a.org / 503", 2),
        ("a.org / web", "a.org / 503", 2),
    ] {
        let mut cluster = Cluster::new();
        cluster.publish(2, &["a.org / web lost"]);
        cluster.publish(3, &[other]);
        cluster.expect(&[expected], problems);
    }
}

#[test]
fn a_pattern_shares_a_name_but_no_working_path_or_certificate() {
    let mut cluster = Cluster::new();
    let rules = PublisherRules::parse(&["a.org *3 h4"]).unwrap();
    // The service `hivemind-nginx` gets the rules as JSON.
    cluster.settings.publishers = serde_json::from_value(json!(rules)).unwrap();
    cluster.publish(2, &["a.org / shop"]);
    cluster.publish(4, &["a.org /api/ api good"]);
    cluster.publish(3, &["a.org / web other", "a.org /api/ web"]);
    cluster.expect(&["a.org / web good", "a.org /api/ api good"], 3);
}

#[test]
fn an_invalid_section_keeps_its_names_from_the_wildcard() {
    let mut cluster = Cluster::new();
    cluster.publish(2, &["*.a.org / web"]);
    cluster.publish(3, &["pay.a.org / pay ../key", "a;b / pay"]);
    cluster.expect(&["*.a.org / web", "pay.a.org / 503"], 2);
    cluster.publish(3, &["pay.a.org / pay"]);
    cluster.expect(&["*.a.org / web", "pay.a.org / pay"], 0);
}

#[test]
fn the_history_is_bounded_and_changes_only_with_the_routes() {
    let mut section = Vec::new();
    for index in 1..=4 {
        let routes: Vec<String> = (0..100)
            .map(|path| format!("a.org /{path} s{index}"))
            .collect();
        let plain = http(&routes.iter().map(String::as_str).collect::<Vec<_>>());
        section = RouteHistory::add_to(&plain, &section, Moment { index, time: 0 }, SECTION_LIMIT)
            .unwrap();
        assert_eq!(
            RouteHistory::add_to(&plain, &section, Moment { index, time: 1 }, SECTION_LIMIT)
                .unwrap(),
            section
        );
    }
    for (limit, former) in [(SECTION_LIMIT, MAX_ROUTES), (section.len() - 1, 0)] {
        let history = RouteHistory::of(
            &RouteHistory::add_to(&section, &section, Moment::default(), limit).unwrap(),
        );
        let name = history.name("a.org").unwrap();
        assert_eq!((name.since.index, name.former.len()), (1, former));
    }
}

#[test]
fn each_path_stays_with_its_hosts_when_the_first_one_leaves() {
    for (second, third) in [("/ web", "/api/ api"), ("/api/ api", "/ web")] {
        let mut cluster = Cluster::of((1..=5).map(member));
        cluster.publish(2, &["a.org / web", "a.org /api/ api"]);
        cluster.publish(5, &["a.org / shop", "a.org /login shop"]);
        cluster.publish(3, &[&format!("a.org {second}")]);
        cluster.publish(4, &[&format!("a.org {third}")]);
        cluster.record_uses();
        cluster.leave(2);
        cluster.expect(&["a.org / web", "a.org /api/ api"], 2);
    }
}

#[test]
fn a_switch_without_one_host_stays_after_its_return_and_further_changes() {
    for (absent, present) in [(2, 3), (3, 2)] {
        let mut cluster = Cluster::new();
        cluster.publish(2, &["a.org / blue"]);
        cluster.publish(3, &["a.org / blue"]);
        cluster.record_uses();
        cluster.set_reachable(absent, false);
        cluster.publish(present, &["a.org / green", "a.org /new/ api"]);
        cluster.record_uses();
        cluster.set_reachable(absent, true);
        cluster.expect(&["a.org / green", "a.org /new/ api"], 1);
        cluster.publish(present, &["a.org / red"]);
        cluster.expect(&["a.org / red"], 1);
        cluster.set_reachable(present, false);
        cluster.expect(&["a.org / red"], 1);
    }
}

#[test]
fn a_replaced_route_stands_in_for_a_broken_one_only_if_it_protects_as_much() {
    for (broken, expected, problems) in [
        ("a.org / typo", "a.org / blue", 1),
        ("a.org / typo good", "a.org / 503 good", 2),
    ] {
        let mut cluster = Cluster::new();
        cluster.publish(2, &["a.org / blue"]);
        cluster.publish(3, &["a.org / blue"]);
        cluster.record_uses();
        cluster.set_reachable(2, false);
        cluster.publish(3, &["a.org / green"]);
        cluster.record_uses();
        cluster.set_reachable(2, true);
        cluster.publish(3, &[broken]);
        cluster.record_uses();
        cluster.expect(&[expected], problems);
        cluster.publish(3, &["a.org / green"]);
        cluster.expect(&["a.org / green"], 1);
    }
}

#[test]
fn the_advised_rule_shares_a_name_and_takes_no_route_from_any_host() {
    let mut cluster = Cluster::of((1..=7).map(member));
    cluster.publish(2, &["shop.a.org / web"]);
    cluster.publish(3, &["shop.a.org / web"]);
    cluster.publish(4, &["shop.a.org /api/ api"]);
    cluster.publish(5, &["eu.shop.a.org / web"]);
    cluster.publish(6, &["*.a.org / web"]);
    cluster.publish(7, &["blog.a.org / web"]);
    let (_, problems) = cluster.served();
    let rule = problems[0].split('"').nth(1).unwrap();
    assert_eq!(rule, "shop.a.org h2 h3 h4 h5 h6");
    cluster.settings.publishers = PublisherRules::parse(&[rule]).unwrap();
    let (served, problems) = cluster.served();
    assert_eq!((served.len(), problems), (5, Vec::new()));
}

#[test]
fn a_host_without_records_switches_a_shared_route_while_the_first_host_is_down() {
    let mut cluster = Cluster::new();
    cluster.publish(2, &["a.org / blue"]);
    cluster.publish(3, &["a.org / blue"]);
    cluster.publish(4, &["a.org / red"]);
    cluster.fail(2);
    cluster.publish(3, &["a.org / green"]);
    cluster.expect(&["a.org / green"], 2);
}
