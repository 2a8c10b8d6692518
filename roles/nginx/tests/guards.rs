//! An include or a certificate ends only by an edit or a command.

use crate::cluster::{Cluster, Proxy};

const SITE: &str = "a.org / web";
const ADMIN: &str = "a.org /admin/ web +staff";

/// `h2` is the first host of the site.
fn site(of_h2: &[&str], of_h3: &[&str]) -> Cluster {
    let mut cluster = Cluster::new();
    cluster.publish(2, of_h2);
    cluster.publish(3, of_h3);
    cluster.record_uses();
    cluster
}

#[test]
fn a_path_whose_last_publisher_is_gone_is_closed_until_it_is_released_or_published_again() {
    for rival in [
        "a.org /other web",
        "a.org /admin/ web",
        "a.org /admin/ web +vpn",
    ] {
        for is_released in [false, true] {
            let mut cluster = site(&[SITE, ADMIN], &[SITE, rival]);
            cluster.leave(2);
            // A new proxy learns that from the other host.
            cluster.proxies = vec![Proxy::default()];
            cluster.record_uses();
            let (served, problems) = cluster.served();
            assert!(
                served.contains(&"a.org /admin/ 503".to_owned()),
                "{served:?}"
            );
            assert!(
                problems[0].contains("`hivemind routes release a.org/admin/`"),
                "{problems:?}"
            );
            if is_released {
                cluster.proxies[0].guards.release("a.org/admin/");
                cluster.record_uses();
                cluster.proxies = vec![Proxy::default()];
                cluster.expect(&[SITE, rival], 0);
            } else {
                cluster.publish(3, &[SITE, ADMIN]);
                cluster.expect(&[SITE, ADMIN], 0);
            }
        }
    }
}

#[test]
fn an_edit_opens_a_path_once_no_host_has_the_include() {
    for rest in [&[SITE][..], &[]] {
        let mut cluster = site(&[SITE, ADMIN], &[SITE, ADMIN]);
        cluster.publish(2, &[SITE, "a.org /admin/ web"]);
        cluster.expect(&[SITE, ADMIN], 1);
        cluster.publish(2, &[SITE]);
        cluster.record_uses();
        cluster.publish(3, rest);
        cluster.expect(&[SITE], 0);
        cluster.leave(3);
        cluster.expect(&[SITE], 0);
    }
}

#[test]
fn an_include_that_only_a_dead_host_still_has_ends_with_that_host() {
    let changed = "a.org /admin/ web +vpn";
    for (dead, alive) in [(2, 3), (3, 2)] {
        let mut cluster = site(&[SITE, ADMIN], &[SITE, ADMIN]);
        cluster.set_reachable(dead, false);
        cluster.publish(alive, &[SITE, changed]);
        cluster.expect(&[SITE, ADMIN], 1);
        cluster.leave(dead);
        cluster.expect(&[SITE, changed], 0);
    }
}

#[test]
fn each_host_of_a_site_can_guard_a_path_but_a_stranger_cannot() {
    let open = "a.org /admin/ web";
    let mut cluster = site(&[SITE, open], &[SITE]);
    cluster.publish(4, &[ADMIN]);
    cluster.expect(&[SITE, open], 1);
    cluster.leave(4);
    cluster.publish(3, &[SITE, ADMIN]);
    cluster.expect(&[SITE, ADMIN], 1);
}

#[test]
fn a_longer_path_keeps_the_guard_unless_it_names_its_own() {
    let longer = [
        "a.org /admin/api/ api",
        "a.org /admin/vpn/ web +vpn",
        "a.org /admin/vpn/x web",
    ];
    let mut cluster = site(&[SITE, ADMIN], &[SITE, longer[0], longer[1], longer[2]]);
    let below = [
        "a.org /admin/api/ api +staff",
        longer[1],
        "a.org /admin/vpn/x web +vpn",
    ];
    cluster.expect(&[&[SITE, ADMIN], &below[..]].concat(), 0);
    cluster.leave(2);
    cluster.expect(&[&[SITE, "a.org /admin/ 503"], &below[..]].concat(), 1);
}

#[test]
fn an_invalid_section_or_a_rule_of_publishers_opens_nothing() {
    let mut cluster = site(&[SITE, ADMIN], &[SITE]);
    cluster.publish(2, &["a;b / web"]);
    cluster.state = hivemind_types::role::Role::desired(&hivemind_nginx::Nginx, &cluster.view);
    cluster.expect(&[SITE, "a.org /admin/ 503"], 2);

    let mut cluster = site(&[SITE, ADMIN], &[SITE]);
    cluster.settings.publishers = hivemind_sections::PublisherRules::parse(&["a.org h3"]).unwrap();
    cluster.publish(2, &[SITE, ADMIN]);
    cluster.expect(&[SITE, "a.org /admin/ 503"], 3);
}

#[test]
fn a_guard_outlives_its_server_name_if_a_wildcard_or_a_later_host_serves_it() {
    let exact = ["www.a.org / web", "www.a.org /admin/ web +staff"];
    let closed = ["www.a.org / web", "www.a.org /admin/ 503"];
    let mut cluster = site(&exact, &["*.a.org / landing"]);
    cluster.leave(2);
    cluster.expect(&["*.a.org / landing"], 0);
    cluster.publish(3, &["*.a.org / web"]);
    cluster.expect(&["*.a.org / web", closed[0], closed[1]], 1);
    cluster.publish(3, &exact[..1]);
    cluster.expect(&closed, 1);
}

#[test]
fn a_certificate_stays_with_its_server_name_when_its_host_leaves() {
    let api = "a.org /api/ api";
    for is_edited in [false, true] {
        let mut cluster = site(&["a.org / web good", api], &[api]);
        cluster.expect(&["a.org / web good", "a.org /api/ api good"], 0);
        if is_edited {
            cluster.publish(2, &[api]);
        } else {
            cluster.leave(2);
            cluster.expect(&["a.org /api/ api good"], 1);
            cluster.proxies[0].guards.release("a.org");
        }
        cluster.expect(&[api], 0);
    }
}

#[test]
fn a_guard_of_a_new_host_of_the_site_does_not_wait_for_its_records() {
    let mut cluster = site(&[SITE], &[SITE]);
    cluster.publish(4, &[SITE, ADMIN]);
    cluster.expect(&[SITE, ADMIN], 0);
}
