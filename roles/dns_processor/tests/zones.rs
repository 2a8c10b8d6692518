//! The zone follows from what hosts publish: active data, rejected data, and the services of
//! unreachable hosts.

use std::net::Ipv4Addr;

use domain::base::iana::{Rcode, Rtype};
use hivemind_dns_processor::zone::{
    LastValidSections, NameServer, PublishedHost, RejectReason, SettingsError, Zone, ZoneSettings,
};
use hivemind_sections::{
    DnsSection, Health, HealthStatus, HostSection, Readiness, RecordData, Section, SectionError,
    Service, ServiceSection, WhenAllFail,
};
use hivemind_types::ids::Seq;
use hivemind_types::wire::codec::SECTION_LIMIT;

use crate::fixture::{Host, ask, cname, name, node, record, service, settings, txt, zone};

/// The zone after a change of one host.
fn with_host(zone: &Zone, number: u64, published: Option<PublishedHost>) -> Zone {
    let mut edit = zone.edit();
    edit.set_host(node(number), published);
    edit.finish()
}

fn reasons(zone: &Zone) -> Vec<RejectReason> {
    zone.rejected()
        .into_iter()
        .map(|rejected| rejected.reason)
        .collect()
}

/// The reason why the data of this host is rejected. There must be exactly one.
fn reason_of(host: Host) -> RejectReason {
    let zone = zone(&[("a", host)]);
    let [reason] = &reasons(&zone)[..] else {
        panic!("expected one reason: {:?}", zone.rejected())
    };
    reason.clone()
}

#[test]
fn the_last_valid_section_stays_active_if_a_new_one_is_invalid() {
    let host = Host {
        addresses: vec!["10.0.0.1"],
        services: vec![service("web", 80, &[])],
        ..Host::default()
    };
    let first = zone(&[("a", host.clone())]);
    let mut published = Host {
        addresses: vec!["10.0.0.2"],
        ..host.clone()
    }
    .published("a", 10);
    published.seq = Seq(2);
    published
        .sections
        .insert(ServiceSection::kind(), vec![0xff; 9].into());
    let second = with_host(&first, 10, Some(published.clone()));
    let [rejected] = &second.rejected()[..] else {
        panic!("expected one rejected section")
    };
    assert_eq!(
        (rejected.host, &rejected.name, rejected.seq, &rejected.kind),
        (node(10), &name("a"), Seq(2), &ServiceSection::kind())
    );
    assert!(matches!(
        rejected.reason,
        RejectReason::Section(SectionError::Decode(_))
    ));
    // The valid sections of the same config are active.
    assert_eq!(
        ask(&second, "web.service.hive", Rtype::A).answers(),
        ["web.service.hive. 5 A 10.0.0.2"]
    );
    // A valid section replaces it. If a section is no longer published, its names disappear.
    published.sections.insert(
        ServiceSection::kind(),
        ServiceSection {
            services: vec![service("db", 5432, &[])],
        }
        .encode()
        .into(),
    );
    let third = with_host(&second, 10, Some(published.clone()));
    assert_eq!(third.rejected(), []);
    assert_eq!(
        ask(&third, "web.service.hive", Rtype::A).rcode(),
        Rcode::NXDOMAIN
    );
    published.sections.remove(&ServiceSection::kind());
    assert_eq!(
        ask(
            &with_host(&third, 10, Some(published)),
            "db.service.hive",
            Rtype::A
        )
        .rcode(),
        Rcode::NXDOMAIN
    );
}

#[test]
fn a_host_that_joins_again_keeps_its_last_valid_sections() {
    let host = Host {
        addresses: vec!["10.0.0.1"],
        services: vec![service("web", 80, &[])],
        ..Host::default()
    };
    let first = zone(&[("a", host.clone())]);
    let mut published = host.published("a", 20);
    published
        .sections
        .insert(ServiceSection::kind(), vec![0xff].into());
    let mut edit = first.edit();
    edit.set_host(node(20), Some(published));
    edit.set_host(node(10), None);
    let second = edit.finish();
    assert_eq!(
        ask(&second, "web.service.hive", Rtype::A).answers().len(),
        1
    );
    assert_eq!(second.hosts(), 1);
}

#[test]
fn stored_last_valid_sections_are_active_again_after_a_restart() {
    let host = Host {
        addresses: vec!["10.0.0.1"],
        services: vec![service("web", 80, &[])],
        records: vec![txt("x.hive.", "a")],
    };
    let mut wrong = host.published("a", 10);
    wrong.seq = Seq(2);
    wrong.sections = [
        (ServiceSection::kind(), vec![0xff; 9].into()),
        (DnsSection::kind(), vec![0xff].into()),
    ]
    .into();
    let before = with_host(
        &zone(&[("a", host.clone()), ("b", host.clone())]),
        10,
        Some(wrong.clone()),
    );
    let kept = before.last_valid_sections();
    let kinds = |last_valid_sections: &[LastValidSections]| -> Vec<String> {
        last_valid_sections
            .iter()
            .flat_map(|host| host.sections.iter().map(|section| section.kind.to_string()))
            .collect()
    };
    assert_eq!(
        (kept.len(), &kept[0].name, kinds(&kept)),
        (1, &name("a"), vec!["dns".to_owned(), "service".to_owned()])
    );

    // Without stored sections, the host has no names.
    let without_store = with_host(&Zone::new(settings()), 10, Some(wrong.clone()));
    assert_eq!(
        (without_store.names(), without_store.last_valid_sections()),
        (0, vec![])
    );
    let started = Zone::new(settings()).with_last_valid(&kept);
    assert_eq!(
        started.names(),
        0,
        "the config of the host has not arrived yet"
    );
    assert_eq!(
        kinds(&started.last_valid_sections()).len(),
        2,
        "the config may still arrive"
    );
    let mut known = with_host(&started, 20, Some(host.published("b", 20))).edit();
    known.set_complete(true);
    assert_eq!(
        known.finish().last_valid_sections(),
        [],
        "the host no longer exists"
    );
    let now = with_host(&started, 10, Some(wrong.clone()));
    assert_eq!(
        (now.rejected().len(), now.last_valid_sections()),
        (2, kept.clone())
    );
    assert_eq!(
        ask(&now, "x.hive", Rtype::TXT).answers(),
        ask(&before, "x.hive", Rtype::TXT).answers()
    );
    assert!(
        !ask(&now, "web.service.hive", Rtype::SRV)
            .answers()
            .is_empty()
    );

    // A valid section replaces the stored one. A section that was withdrawn does not return with
    // the next invalid one.
    let corrected = with_host(&now, 10, Some(host.published("a", 10)));
    assert_eq!(
        (corrected.rejected(), corrected.last_valid_sections()),
        (vec![], vec![])
    );
    let mut without = wrong.clone();
    without.sections.remove(&DnsSection::kind());
    let again = with_host(&with_host(&now, 10, Some(without)), 10, Some(wrong));
    assert!(ask(&again, "x.hive", Rtype::TXT).answers().is_empty());
}

#[test]
fn stored_sections_outside_the_current_zones_are_omitted() {
    let host = Host {
        records: vec![txt("www.example.org.", "a")],
        ..Host::default()
    };
    let mut wrong = host.published("a", 10);
    wrong.sections = [(DnsSection::kind(), vec![0xff].into())].into();
    let kept = with_host(&zone(&[("a", host)]), 10, Some(wrong.clone())).last_valid_sections();
    let narrower = Zone::new(ZoneSettings::new(&["hive."]).expect("a zone")).with_last_valid(&kept);
    assert_eq!(with_host(&narrower, 10, Some(wrong)).names(), 0);
}

#[test]
fn removing_a_host_removes_all_its_names() {
    let a = Host {
        addresses: vec!["10.0.0.1"],
        services: vec![service("web", 80, &["v1"])],
        records: vec![txt("x.hive.", "a")],
    };
    let empty = zone(&[]);
    let full = with_host(&empty, 10, Some(a.published("a", 10)));
    assert_ne!(full, empty);
    assert_eq!(with_host(&full, 10, None), empty);
}

#[test]
fn each_kind_of_invalid_data_has_its_own_reason() {
    let records = |records| Host {
        records,
        ..Host::default()
    };
    let outside = reason_of(records(vec![txt("www.example.com.", "a")]));
    assert!(
        matches!(&outside, RejectReason::OutsideZones { name } if name.to_string() == "www.example.com.")
    );
    assert!(matches!(
        reason_of(records(vec![txt("b.node.hive.", "a")])),
        RejectReason::NameOfOthers { .. }
    ));
    assert!(matches!(
        reason_of(records(vec![
            cname("x.hive.", "a.hive."),
            txt("x.hive.", "a")
        ])),
        RejectReason::CnameBesideData { .. }
    ));
    assert!(matches!(
        reason_of(records(vec![
            txt("x.hive.", "a"),
            cname("x.hive.", "a.hive.")
        ])),
        RejectReason::CnameBesideData { .. }
    ));
    assert!(matches!(
        reason_of(records(vec![
            cname("x.hive.", "a.hive."),
            cname("x.hive.", "b.hive.")
        ])),
        RejectReason::CnameBesideData { .. }
    ));
    assert!(matches!(
        reason_of(records(vec![cname("example.org.", "a.hive.")])),
        RejectReason::CnameBesideData { .. }
    ));
    assert!(matches!(
        reason_of(records(vec![txt("*.hive.", "a")])),
        RejectReason::Section(SectionError::Name(_))
    ));
}

#[test]
fn only_the_configured_hosts_can_publish_at_a_name() {
    let settings = settings()
        .with_publishers(&["example.org a b", "shop.example.org b"])
        .expect("valid entries");
    let accepts = |host: &str, record_name: &str| {
        let mut edit = Zone::new(settings.clone()).edit();
        edit.set_host(
            node(1),
            Some(
                Host {
                    records: vec![txt(record_name, "x")],
                    ..Host::default()
                }
                .published(host, 1),
            ),
        );
        let zone = edit.finish();
        assert!(
            reasons(&zone)
                .iter()
                .all(|reason| matches!(reason, RejectReason::NotAllowed { .. })),
            "{:?}",
            zone.rejected()
        );
        zone.rejected().is_empty()
    };
    for (host, name, is_accepted) in [
        ("a", "example.org.", true),
        ("a", "www.example.org.", true),
        ("a", "x.shop.example.org.", false),
        ("b", "shop.example.org.", true),
        ("c", "example.org.", false),
        ("c", "www.hive.", true),
    ] {
        assert_eq!(accepts(host, name), is_accepted, "{host} {name}");
    }
    for entry in ["", "example.org", "a..b web1", "example.org WEB_1"] {
        assert!(matches!(
            ZoneSettings::new(&["hive."])
                .expect("a zone")
                .with_publishers(&[entry]),
            Err(SettingsError::InvalidPublishers { .. })
        ));
    }
}

/// Without limits, a config of 150 KB would create 46 million records: each tag has all addresses.
#[test]
fn a_config_with_8000_addresses_and_5800_tags_is_rejected() {
    let host = Host {
        addresses: vec!["10.0.0.1"],
        services: vec![service("web", 80, &["v1"])],
        ..Host::default()
    };
    let before = zone(&[("a", host.clone())]);
    let addresses = (0..8_000u32)
        .map(|number| Ipv4Addr::from_bits(0x0a00_0000 + number).into())
        .collect();
    let tags = (0..5_800).map(|number| format!("{number:x}")).collect();
    let mut oversized_config = host.published("a", 10);
    oversized_config.sections.insert(
        HostSection::kind(),
        HostSection { addresses }.encode().into(),
    );
    let services = vec![Service {
        tags,
        ..Service::new("x", 1)
    }];
    oversized_config.sections.insert(
        ServiceSection::kind(),
        ServiceSection { services }.encode().into(),
    );
    assert!(
        oversized_config
            .sections
            .values()
            .all(|body| body.len() <= SECTION_LIMIT),
        "any member can publish it"
    );

    let after_publish = with_host(&before, 10, Some(oversized_config.clone()));
    let too_many = |reason: &RejectReason| {
        matches!(reason, RejectReason::Section(SectionError::TooMany { .. }))
    };
    assert_eq!(
        reasons(&after_publish)
            .iter()
            .filter(|reason| too_many(reason))
            .count(),
        2,
        "{:?}",
        after_publish.rejected()
    );
    assert_eq!(after_publish.names(), before.names());
    assert_eq!(
        ask(&after_publish, "v1.web.service.hive", Rtype::A).answers(),
        ["v1.web.service.hive. 5 A 10.0.0.1"]
    );
    // A new server rejects it too.
    assert_eq!(
        with_host(&zone(&[]), 10, Some(oversized_config)).names(),
        zone(&[]).names()
    );
}

#[test]
fn in_a_conflict_the_records_of_the_host_that_joined_first_are_active() {
    let early = Host {
        records: vec![txt("x.hive.", "early")],
        ..Host::default()
    };
    let late = Host {
        records: vec![cname("x.hive.", "y.hive."), txt("late.hive.", "stays")],
        ..Host::default()
    };
    let in_order = with_host(
        &with_host(&zone(&[]), 1, Some(early.published("early", 1))),
        2,
        Some(late.published("late", 2)),
    );
    let reversed = with_host(
        &with_host(&zone(&[]), 2, Some(late.published("late", 2))),
        1,
        Some(early.published("early", 1)),
    );
    assert_eq!(in_order, reversed);
    assert_eq!(
        ask(&in_order, "x.hive", Rtype::TXT).answers(),
        ["x.hive. 60 TXT \"early\""]
    );
    assert_eq!(ask(&in_order, "late.hive", Rtype::TXT).answers().len(), 1);
    let [rejected] = &in_order.rejected()[..] else {
        panic!("expected one rejected record")
    };
    assert_eq!(
        (rejected.host, rejected.kind.clone()),
        (node(2), DnsSection::kind())
    );
    assert!(
        matches!(&rejected.reason, RejectReason::Conflict { winner, .. } if *winner == node(1))
    );
    // If that host leaves, the records of the other become active.
    let without_winner = with_host(&in_order, 1, None);
    assert_eq!(without_winner.rejected(), []);
    assert_eq!(
        ask(&without_winner, "x.hive", Rtype::CNAME).answers(),
        ["x.hive. 60 CNAME y.hive."]
    );
}

#[test]
fn records_at_names_of_others_are_never_served() {
    let web = Host {
        addresses: vec!["10.0.0.2"],
        services: vec![service("web", 80, &[])],
        ..Host::default()
    };
    let names = [
        "b.node.hive",
        "gone.node.hive",
        "web.service.hive",
        "dns1.ns.hive",
    ];
    let answers = |zone: &Zone| names.map(|name| ask(zone, name, Rtype::A).answers());
    let honest = answers(&zone(&[("a", Host::default()), ("b", web.clone())]));
    for name in names {
        let name = format!("{name}.");
        for forged in [
            cname(&name, "x.hive."),
            record(&name, RecordData::A([6, 6, 6, 6].into())),
        ] {
            let zone = zone(&[
                (
                    "a",
                    Host {
                        records: vec![forged],
                        ..Host::default()
                    },
                ),
                ("b", web.clone()),
            ]);
            assert_eq!(answers(&zone), honest);
            assert!(
                matches!(&reasons(&zone)[..], [RejectReason::NameOfOthers { .. }]),
                "{:?}",
                zone.rejected()
            );
        }
    }
    let own = zone(&[(
        "a",
        Host {
            records: vec![txt("a.node.hive.", "x")],
            ..Host::default()
        },
    )]);
    assert_eq!(ask(&own, "a.node.hive", Rtype::TXT).answers().len(), 1);
}

#[test]
fn the_reverse_name_of_an_address_belongs_to_its_host() {
    let pointer = record(
        "2.0.0.10.in-addr.arpa.",
        RecordData::Ptr("mail.example.org.".into()),
    );
    let owner = Host {
        addresses: vec!["10.0.0.2"],
        ..Host::default()
    };
    let forged = zone(&[
        (
            "a",
            Host {
                records: vec![pointer.clone()],
                ..Host::default()
            },
        ),
        ("b", owner.clone()),
    ]);
    assert_eq!(
        ask(&forged, "2.0.0.10.in-addr.arpa", Rtype::PTR).answers(),
        ["2.0.0.10.in-addr.arpa. 5 PTR b.node.hive."]
    );
    assert!(
        matches!(&reasons(&forged)[..], [RejectReason::Conflict { .. }]),
        "{:?}",
        forged.rejected()
    );
    let own = zone(&[(
        "b",
        Host {
            records: vec![pointer],
            ..owner
        },
    )]);
    assert_eq!(
        (
            ask(&own, "2.0.0.10.in-addr.arpa", Rtype::PTR)
                .answers()
                .len(),
            own.rejected()
        ),
        (2, vec![])
    );
}

#[test]
fn the_address_of_a_stopped_host_at_a_shared_name_is_omitted_unless_it_is_the_last() {
    let host = |number: u8| {
        let records = vec![
            record("www.hive.", RecordData::A([10, 0, 0, number].into())),
            txt("www.hive.", &number.to_string()),
        ];
        Host {
            records,
            ..Host::default()
        }
    };
    let mut zone = zone(&[("a", host(10)), ("b", host(11))]);
    for (number, name, readiness, left) in [
        (10, "a", Readiness::Doubtful, "10.0.0.11"),
        (11, "b", Readiness::Down, "10.0.0.10"),
    ] {
        zone = with_host(
            &zone,
            number.into(),
            Some(PublishedHost {
                readiness,
                ..host(number).published(name, number.into())
            }),
        );
        assert_eq!(
            ask(&zone, "www.hive", Rtype::A).answers(),
            [format!("www.hive. 60 A {left}")]
        );
        assert_eq!(ask(&zone, "www.hive", Rtype::TXT).answers().len(), 2);
    }
}

#[test]
fn equal_cnames_of_two_hosts_do_not_conflict() {
    let host = Host {
        records: vec![cname("x.hive.", "y.hive.")],
        ..Host::default()
    };
    let zone = zone(&[("a", host.clone()), ("b", host)]);
    assert_eq!(zone.rejected(), []);
    assert_eq!(ask(&zone, "x.hive", Rtype::CNAME).answers().len(), 1);
}

#[test]
fn an_unreachable_instance_is_omitted_unless_it_is_the_last() {
    let host = |address| Host {
        addresses: vec![address],
        services: vec![service("web", 80, &["v1"])],
        ..Host::default()
    };
    let hosts = [host("10.0.0.1"), host("10.0.0.2")];
    let mut zone = zone(&[("a", hosts[0].clone()), ("b", hosts[1].clone())]);
    let web = |zone: &Zone| ask(zone, "web.service.hive", Rtype::A).answers().len();
    let both = zone.clone();
    for (joined, left) in [(10, 1), (11, 2)] {
        let mut published =
            hosts[joined as usize - 10].published(if joined == 10 { "a" } else { "b" }, joined);
        published.readiness = Readiness::Down;
        zone = with_host(&zone, joined, Some(published));
        assert_eq!(web(&zone), left);
        assert_eq!(
            ask(&zone, "v1.web.service.hive", Rtype::A).answers().len(),
            left
        );
        assert_eq!(
            ask(&zone, "_web._tcp.service.hive", Rtype::SRV)
                .answers()
                .len(),
            left
        );
        // The name of a host does not depend on its reachability.
        assert_eq!(ask(&zone, "a.node.hive", Rtype::A).answers().len(), 1);
    }
    for (joined, host) in [(10, "a"), (11, "b")] {
        zone = with_host(
            &zone,
            joined,
            Some(hosts[joined as usize - 10].published(host, joined)),
        );
    }
    assert_eq!(zone, both);
}

#[test]
fn an_instance_with_a_failing_check_is_omitted_unless_all_fail() {
    let web = |port, passing| {
        let status = if passing {
            HealthStatus::Passing
        } else {
            HealthStatus::Failing
        };
        Service {
            health: Some(Health {
                status,
                output: String::new(),
            }),
            ..service("web", port, &["v1"])
        }
    };
    let host = |address, services: &[Service]| Host {
        addresses: vec![address],
        services: services.to_vec(),
        ..Host::default()
    };
    let counts = |a: &[Service], b: &[Service]| {
        let zone = zone(&[("a", host("10.0.0.1", a)), ("b", host("10.0.0.2", b))]);
        let names = [
            ("web.service.hive", Rtype::A),
            ("v1.web.service.hive", Rtype::A),
            ("_web._tcp.service.hive", Rtype::SRV),
        ];
        names.map(|(name, rtype)| ask(&zone, name, rtype).answers().len())
    };
    assert_eq!(counts(&[web(80, true)], &[web(80, true)]), [2, 2, 2]);
    assert_eq!(counts(&[web(80, true)], &[web(80, false)]), [1, 1, 1]);
    assert_eq!(
        counts(&[web(80, false)], &[web(80, false)]),
        [2, 2, 2],
        "a wrong check must not stop the service"
    );
    assert_eq!(
        counts(&[web(80, true), web(81, false)], &[web(80, false)]),
        [1, 1, 1],
        "one of two ports of a host fails"
    );
    assert_eq!(
        counts(&[web(80, false)], &[service("web", 80, &["v1"])]),
        [1, 1, 1],
        "a service without a check counts as passing"
    );
    let never_failing = Service {
        when_all_fail: WhenAllFail::Empty,
        ..web(80, false)
    };
    assert_eq!(
        counts(std::slice::from_ref(&never_failing), &[web(80, false)]),
        [1, 1, 1]
    );
    assert_eq!(
        counts(
            std::slice::from_ref(&never_failing),
            std::slice::from_ref(&never_failing)
        ),
        [0, 0, 0]
    );
    assert_eq!(
        counts(
            &[Service {
                drained: true,
                ..web(80, true)
            }],
            &[web(80, false)]
        ),
        [1, 1, 1],
        "a drained instance is never used"
    );
}

#[test]
fn an_instance_on_a_dead_host_is_used_only_if_no_other_exists() {
    let web = |status| Service {
        health: Some(Health {
            status,
            output: String::new(),
        }),
        ..service("web", 80, &[])
    };
    let host = |address, status| Host {
        addresses: vec![address],
        services: vec![web(status)],
        ..Host::default()
    };
    let before = zone(&[
        ("a", host("10.0.0.1", HealthStatus::Failing)),
        ("b", host("10.0.0.2", HealthStatus::Passing)),
    ]);
    let mut dead = host("10.0.0.2", HealthStatus::Passing).published("b", 11);
    dead.readiness = Readiness::Down;
    let answers = |zone: &Zone| ask(zone, "web.service.hive", Rtype::A).answers().len();
    let after = with_host(&before, 11, Some(dead));
    assert_eq!(
        (answers(&before), answers(&after)),
        (1, 1),
        "a failing check on a running host is better than a dead host"
    );
    assert_eq!(answers(&with_host(&after, 10, None)), 1);
}

#[test]
fn a_record_set_that_exceeds_a_message_is_shortened_and_reported() {
    let mut edit = Zone::new(settings()).edit();
    for number in 0..5000u64 {
        let mut published = Host {
            services: vec![service("web", 80, &[])],
            ..Host::default()
        }
        .published(&format!("h{number}"), number);
        let [high, low] = (number as u16).to_be_bytes();
        let section = HostSection {
            addresses: vec![[10, 0, high, low].into()],
        };
        published
            .sections
            .insert(HostSection::kind(), section.encode().into());
        edit.set_host(node(number + 1), Some(published));
    }
    edit.set_complete(true);
    let zone = edit.finish();
    let oversized: Vec<_> = zone.oversized().map(|name| name.to_string()).collect();
    assert_eq!(oversized, ["web.service.hive.", "_web._tcp.service.hive."]);
    let query = crate::fixture::query("web.service.hive", Rtype::A);
    let response = crate::fixture::respond(
        &zone,
        &query,
        hivemind_dns_processor::answer::Transport::Tcp,
    );
    assert!(!response.message.header().tc());
    assert!(response.answers().len() > 3000);
}

#[test]
fn the_serial_grows_with_events_and_configs() {
    let host = Host {
        addresses: vec!["10.0.0.1"],
        ..Host::default()
    };
    let first = zone(&[("a", host.clone())]);
    let mut published = host.published("a", 10);
    published.seq = Seq(2);
    let second = with_host(&first, 10, Some(published));
    assert!(second.serial() > first.serial());
    let mut edit = second.edit();
    edit.set_index(8);
    edit.set_host(node(10), None);
    assert!(edit.finish().serial() > second.serial());
}

#[test]
fn name_servers_come_and_go() {
    let mut edit = zone(&[]).edit();
    edit.set_server(
        node(3),
        Some(NameServer {
            name: name("dns2"),
            joined: 3,
            addresses: vec!["10.0.0.54".parse().expect("an address")],
        }),
    );
    let two = edit.finish();
    assert_eq!(
        ask(&two, "hive", Rtype::NS).answers(),
        ["hive. 5 NS dns1.ns.hive.", "hive. 5 NS dns2.ns.hive."]
    );
    assert_eq!(
        ask(&two, "dns2.ns.hive", Rtype::A).answers(),
        ["dns2.ns.hive. 5 A 10.0.0.54"]
    );
    let mut edit = two.edit();
    edit.set_server(node(3), None);
    assert_eq!(edit.finish(), zone(&[]));
}
