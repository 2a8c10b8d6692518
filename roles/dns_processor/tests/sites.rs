//! The answers of a server depend on its site: near names, the private addresses of ships, and
//! hosts out of reach.

use std::sync::Arc;

use domain::base::iana::{Rcode, Rtype};
use hivemind_dns_processor::role::DnsProcessor;
use hivemind_dns_processor::zone::{Zone, ZoneSettings};
use hivemind_sections::catalog::CatalogHost;
use hivemind_sections::{CONSUL_ROLE, Health, HealthStatus, RecordData};
use hivemind_types::ids::{Index, Seq};
use hivemind_types::keys::Signature;
use hivemind_types::role::Role as _;
use hivemind_types::testing::fixture::{
    add, cut_off, declare_datacenter, in_site, named_member, view_of,
};
use hivemind_types::view::{View, ViewChanges};
use hivemind_types::wire::feature;
use hivemind_types::wire::host_config::{HostConfig, Section, SignedConfig};
use hivemind_types::wire::member_info::{MemberInfo, RoleSpec};

use crate::fixture::{Host, ask, cname, node, record, service};

/// The name, site and address of each host, from the number 1 on. Each is a DNS server, and runs
/// `web` with its site as a tag.
const HOSTS: [(&str, &str, &str); 7] = [
    ("oslo1", "oslo", "10.1.0.1"),
    ("near", "oslo", "10.1.0.2"),
    ("rome1", "rome", "10.2.0.1"),
    ("bern1", "bern", "10.3.0.1"),
    ("a1", "ship-a", "192.168.1.1"),
    ("a2", "ship-a", "192.168.1.2"),
    ("b1", "ship-b", "192.168.1.1"),
];

fn role() -> DnsProcessor {
    DnsProcessor::new(
        ZoneSettings::new(&["hive.", "consul.", "dc1.consul.", "near.consul."]).expect("zones"),
    )
}

fn publish(view: &mut View, number: u64, change: impl FnOnce(&mut Host)) {
    let (name, site, address) = HOSTS[number as usize - 1];
    let mut host = Host {
        addresses: vec![address],
        services: vec![service("web", 80, &[site])],
        records: Vec::new(),
    };
    change(&mut host);
    let sections = host
        .published(name, number)
        .sections
        .into_iter()
        .map(|(kind, body)| Section { kind, body })
        .collect();
    let config = HostConfig {
        node: node(number),
        seq: Seq(1),
        sections,
    };
    view.configs.insert(
        node(number),
        Arc::new(SignedConfig {
            config,
            signature: Signature([0; 64]),
        }),
    );
}

/// The view of `oslo1`.
fn cluster() -> View {
    with_datacenters(&[])
}

/// The same, if the first hosts name these datacenters.
fn with_datacenters(names: &[&str]) -> View {
    let mut view = view_of((1_u64..).zip(HOSTS).map(|(number, (name, site, address))| {
        let addresses = vec![format!("{address}:6550").parse().expect("an address")];
        let roles = vec![role().spec(), RoleSpec::new(CONSUL_ROLE)];
        let member = MemberInfo {
            addresses,
            roles,
            first_joined: Index(number),
            features: feature::known(),
            ..named_member(number, name)
        };
        in_site(member, site, site.starts_with("ship"))
    }));
    (1..)
        .zip(names)
        .for_each(|(number, name)| declare_datacenter(&mut view.cluster_state, node(number), name));
    (1..=7).for_each(|number| publish(&mut view, number, |_| ()));
    view
}

fn zone_of(view: &View, number: u64) -> Zone {
    role().desired(&View {
        node: node(number),
        ..view.clone()
    })
}

/// The last word of each answer, sorted.
fn answers(zone: &Zone, name: &str, rtype: Rtype) -> String {
    let answers = ask(zone, name, rtype).answers();
    let mut words: Vec<&str> = answers
        .iter()
        .filter_map(|answer| answer.trim_end_matches('.').rsplit(' ').next())
        .collect();
    words.sort_unstable();
    words.join(" ")
}

#[test]
fn a_near_name_has_the_healthy_instances_of_the_nearest_site() {
    let mut view = cluster();
    let mut zone = role().desired(&view);
    assert_eq!(
        answers(&zone, "web.service.hive.", Rtype::A),
        "10.1.0.1 10.1.0.2 10.2.0.1 10.3.0.1"
    );
    assert_eq!(
        answers(&zone, "Web.NEAR.hive.", Rtype::A),
        "10.1.0.1 10.1.0.2"
    );
    assert_eq!(
        answers(&zone, "web.near.dc1.consul.", Rtype::A),
        "10.1.0.1 10.1.0.2"
    );
    assert_eq!(
        answers(&zone, "_web._tcp.near.hive.", Rtype::SRV),
        "near.node.hive oslo1.node.hive"
    );
    assert_eq!(answers(&zone, "rome.web.near.hive.", Rtype::A), "10.2.0.1");
    for (name, rcode) in [
        ("near.hive.", Rcode::NOERROR),
        ("_tcp.near.hive.", Rcode::NOERROR),
        ("db.near.hive.", Rcode::NXDOMAIN),
    ] {
        assert_eq!(ask(&zone, name, Rtype::A).rcode(), rcode, "{name}");
    }
    let failing = Health {
        status: HealthStatus::Failing,
        output: String::new(),
    };
    for (number, expected) in [
        (1, "10.1.0.2"),
        (2, "10.3.0.1"),
        (3, "10.3.0.1"),
        (4, "10.1.0.1 10.1.0.2"),
    ] {
        publish(&mut view, number, |host| {
            host.services[0].health = Some(failing.clone())
        });
        zone = role().update(
            &view,
            &ViewChanges {
                configs: [node(number)].into_iter().collect(),
                ..ViewChanges::default()
            },
            &zone,
        );
        assert_eq!(answers(&zone, "web.near.hive.", Rtype::A), expected);
        assert_eq!(zone, role().desired(&view));
    }
}

#[test]
fn a_measurement_has_priority_over_the_names_of_sites() {
    let mut view = cluster();
    (1..=2).for_each(|number| publish(&mut view, number, |host| host.services.clear()));
    let zone = role().desired(&view);
    assert_eq!(answers(&zone, "web.near.hive.", Rtype::A), "10.3.0.1");
    view.set_nearest_sites(["rome", "bern"].map(|site| site.parse().ok()).into());
    assert_eq!(
        answers(
            &role().update(&view, &ViewChanges::everything(), &zone),
            "web.near.hive.",
            Rtype::A
        ),
        "10.2.0.1"
    );
}

#[test]
fn other_names_with_the_label_near_keep_their_meaning() {
    let mut view = cluster();
    publish(&mut view, 3, |host| {
        host.services.push(service("near", 81, &["web"]));
        host.records
            .push(cname("web.near.hive.", "www.example.org."));
    });
    let zone = role().desired(&view);
    assert_eq!(
        answers(&zone, "web.near.hive.", Rtype::A),
        "www.example.org"
    );
    assert_eq!(answers(&zone, "near.node.hive.", Rtype::A), "10.1.0.2");
    assert_eq!(
        answers(&zone, "web.near.service.hive.", Rtype::A),
        "10.2.0.1"
    );
    assert_eq!(
        answers(&zone, "web.service.near.consul.", Rtype::A),
        answers(&zone, "web.service.hive.", Rtype::A)
    );
    assert_eq!(zone.rejected(), []);
}

#[test]
fn a_private_address_of_a_ship_is_answered_only_there() {
    let mut view = cluster();
    let printer = record("printer.hive.", RecordData::A([192, 168, 1, 9].into()));
    publish(&mut view, 5, |host| host.records.push(printer));
    publish(&mut view, 6, |host| host.addresses.push("192.0.2.6"));
    publish(&mut view, 7, |host| {
        host.records.push(record(
            "2.1.168.192.in-addr.arpa.",
            RecordData::Ptr("radar.hive.".into()),
        ))
    });
    let zones = [1, 5, 7].map(|number| zone_of(&view, number));
    for (name, rtype, expected) in [
        ("a1.node.hive.", Rtype::A, ["", "192.168.1.1", ""]),
        (
            "a2.node.consul.",
            Rtype::A,
            ["192.0.2.6", "192.0.2.6 192.168.1.2", "192.0.2.6"],
        ),
        (
            "ship-a.web.service.hive.",
            Rtype::SRV,
            ["a2.node.hive", "a1.node.hive a2.node.hive", "a2.node.hive"],
        ),
        ("ship-b.web.near.hive.", Rtype::A, ["", "", "192.168.1.1"]),
        ("printer.hive.", Rtype::A, ["", "192.168.1.9", ""]),
        (
            "1.1.168.192.in-addr.arpa.",
            Rtype::PTR,
            ["", "a1.node.hive", "b1.node.hive"],
        ),
        (
            "2.1.168.192.in-addr.arpa.",
            Rtype::PTR,
            ["", "a2.node.hive", "radar.hive"],
        ),
        ("a1.ns.hive.", Rtype::A, ["", "192.168.1.1", ""]),
    ] {
        assert_eq!(
            zones.each_ref().map(|zone| answers(zone, name, rtype)),
            expected,
            "{name}"
        );
    }
    assert_eq!(
        zones
            .each_ref()
            .map(|zone| answers(zone, "hive.", Rtype::NS).contains("b1.ns")),
        [false, false, true]
    );
    assert!(
        zones
            .iter()
            .all(|zone| zone.rejected().is_empty() && zone.hosts_without_address().count() == 0)
    );
}

#[test]
fn a_site_leaves_out_what_it_cannot_reach_but_ignores_that_it_is_cut_off() {
    let mut view = cluster();
    view.unreachable.insert(node(3));
    cut_off(&mut view.cluster_state, node(2));
    let zone = role().desired(&view);
    for name in [
        "rome1.node.hive.",
        "rome.web.service.hive.",
        "rome1.ns.hive.",
    ] {
        assert_eq!(
            ask(&zone, name, Rtype::A).rcode(),
            Rcode::NXDOMAIN,
            "{name}"
        );
    }
    assert_eq!(
        answers(&zone, "web.near.hive.", Rtype::A),
        "10.1.0.1 10.1.0.2"
    );
    assert_eq!(CatalogHost::last_known(&view, node(2)), None);
    view.node = node(4);
    assert_eq!(
        answers(&role().desired(&view), "oslo.web.service.hive.", Rtype::A),
        "10.1.0.1"
    );
    assert!(CatalogHost::last_known(&view, node(2)).is_some());
}

#[test]
fn the_zones_of_consul_have_one_datacenter_each_while_the_sites_name_several() {
    let everywhere = "10.1.0.1 10.1.0.2 10.2.0.1 10.3.0.1";
    // One host with another name does not divide its site.
    let united = with_datacenters(&["dc1", "typo", "dc1"]);
    let first = role().desired(&united);
    assert_eq!(
        answers(&first, "web.service.dc1.consul.", Rtype::A),
        everywhere
    );

    let divided = with_datacenters(&["dc1", "typo", "DC2"]);
    let changed = ViewChanges {
        position: true,
        ..ViewChanges::default()
    };
    let zone = role().update(&divided, &changed, &first);
    assert_eq!(zone, role().desired(&divided));
    for (name, expected) in [
        ("web.service.consul.", "10.1.0.1 10.1.0.2"),
        ("web.service.dc1.consul.", "10.1.0.1 10.1.0.2"),
        ("web.service.dc2.consul.", "10.2.0.1"),
        ("web.near.dc2.consul.", "10.2.0.1"),
        ("web.service.bern.consul.", "10.3.0.1"),
        ("rome.web.near.consul.", ""),
        ("rome1.node.consul.", ""),
        ("web.service.hive.", everywhere),
    ] {
        assert_eq!(answers(&zone, name, Rtype::A), expected, "{name}");
    }
    assert_eq!(
        answers(&zone, "_web._tcp.dc2.consul.", Rtype::SRV),
        "rome1.node.dc2.consul"
    );
    assert_eq!(
        answers(&zone_of(&divided, 3), "web.service.consul.", Rtype::A),
        "10.2.0.1"
    );
    assert_eq!(role().update(&united, &changed, &zone), first);

    let only_consul =
        DnsProcessor::new(ZoneSettings::new(&["consul."]).expect("zones")).desired(&divided);
    assert_eq!(
        answers(&only_consul, "web.service.consul.", Rtype::A),
        "10.1.0.1 10.1.0.2"
    );
    assert_eq!(
        answers(&only_consul, "web.service.dc2.consul.", Rtype::A),
        "10.2.0.1"
    );
}

#[test]
fn a_new_site_is_in_no_zone_of_consul_until_it_has_named_its_datacenter() {
    let member = |number, name: &str, site: &str| {
        let roles = vec![role().spec(), RoleSpec::new(CONSUL_ROLE)];
        in_site(
            MemberInfo {
                roles,
                first_joined: Index(number),
                features: feature::known(),
                ..named_member(number, name)
            },
            site,
            false,
        )
    };
    let mut view = view_of([member(1, "oslo1", "oslo"), member(2, "near", "oslo")]);
    declare_datacenter(&mut view.cluster_state, node(1), "dc1");
    add(&mut view.cluster_state, member(3, "rome1", "rome"));
    publish(&mut view, 1, |_| ());
    publish(&mut view, 3, |_| ());
    assert_eq!(
        answers(&zone_of(&view, 1), "web.service.consul.", Rtype::A),
        "10.1.0.1"
    );
    assert!(!zone_of(&view, 3).is_complete());

    declare_datacenter(&mut view.cluster_state, node(3), "dc1");
    assert_eq!(
        answers(&zone_of(&view, 1), "web.service.consul.", Rtype::A),
        "10.1.0.1 10.2.0.1"
    );
    assert!(zone_of(&view, 3).is_complete());
}
