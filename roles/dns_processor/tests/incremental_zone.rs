//! Updating a zone change by change gives the same result as building it at once, in any order.

use std::collections::BTreeMap;
use std::sync::Arc;

use domain::base::iana::Rtype;
use hivemind_dns_processor::role::DnsProcessor;
use hivemind_dns_processor::zone::{NameServer, PublishedHost, Zone};
use hivemind_sections::catalog::{RegistryHost, ServiceEntry};
use hivemind_sections::{
    DnsRecord, DnsSection, Readiness, RecordData, Registration, Section as _, Service,
};
use hivemind_types::ids::{NodeId, PublicKey, Seq};
use hivemind_types::keys::Signature;
use hivemind_types::role::Role;
use hivemind_types::testing::fixture::{named_member, view_of};
use hivemind_types::time::Timestamp;
use hivemind_types::view::{View, ViewChanges};
use hivemind_types::wire::event::{Event, LeaveReason, LogEvent};
use hivemind_types::wire::host_config::{HostConfig, Section, SignedConfig};
use hivemind_types::wire::member_info::MemberInfo;
use proptest::collection::vec;
use proptest::prelude::{Just, ProptestConfig, Strategy, any, prop_oneof, proptest};
use proptest::sample::select;

use crate::fixture::{Host, ask, cname, name, node, record, service, settings, txt};

/// Few different names, so that hosts conflict often.
fn records() -> impl Strategy<Value = Vec<DnsRecord>> {
    let owner = select(vec![
        "x.hive.",
        "y.example.org.",
        "web.hive.",
        "h1.hive.",
        "1.0.0.10.in-addr.arpa.",
        "a.x.hive.",
    ]);
    let one = (owner, 0..5u8, 0..3u8).prop_map(|(owner, kind, value)| match kind {
        0 => record(owner, RecordData::A([10, 9, 0, value].into())),
        1 => cname(
            owner,
            ["x.hive.", "y.example.org.", "away.example.com."][value as usize],
        ),
        2 => txt(owner, &value.to_string()),
        3 => record(owner, RecordData::Ptr("h1.node.hive.".into())),
        _ => DnsRecord {
            ttl: value.into(),
            ..record(owner, RecordData::A([10, 9, 0, 9].into()))
        },
    });
    vec(one, 0..3)
}

fn services() -> impl Strategy<Value = Vec<Service>> {
    let one = (
        select(vec!["web", "db", "web2"]),
        select(vec![80u16, 81]),
        select(vec![&[][..], &["v1"], &["v1", "v2"]]),
    );
    vec(
        one.prop_map(|(name, port, tags)| service(name, port, tags)),
        0..3,
    )
}

/// Hosts with valid sections, which have no duplicates.
fn host() -> impl Strategy<Value = Host> {
    let addresses = vec(
        select(vec![
            "10.0.0.1",
            "10.0.0.2",
            "fd00::1",
            "203.0.113.9",
            "8.8.8.8",
        ]),
        0..3,
    );
    (addresses, services(), records()).prop_map(|(mut addresses, mut services, records)| {
        addresses.sort_unstable();
        addresses.dedup();
        services.sort_by(|one, other| (&one.name, one.port).cmp(&(&other.name, other.port)));
        services.dedup_by(|one, other| (&one.name, one.port) == (&other.name, other.port));
        for service in &mut services {
            service.tags.sort();
            service.tags.dedup();
        }
        Host {
            addresses,
            services,
            records,
        }
    })
}

#[derive(Clone, Debug)]
enum Change {
    Host(u64, Host),
    /// The host publishes an invalid section.
    InvalidHost(u64, Host),
    Removed(u64),
    Readiness(u64, Readiness),
    Server(u64, bool),
}

const MEMBERS: u64 = 5;

fn change() -> impl Strategy<Value = Change> {
    prop_oneof![
        4 => (1..=MEMBERS, host()).prop_map(|(number, host)| Change::Host(number, host)),
        1 => (1..=MEMBERS, host()).prop_map(|(number, host)| Change::InvalidHost(number, host)),
        2 => (1..=MEMBERS).prop_map(Change::Removed),
        2 => (1..=MEMBERS, 0..3usize).prop_map(|(number, readiness)| {
            Change::Readiness(number, [Readiness::Ready, Readiness::Doubtful, Readiness::Down][readiness])
        }),
        1 => (1..=2u64, any::<bool>()).prop_map(|(number, is_present)| Change::Server(number, is_present)),
    ]
}

fn published_host(number: u64, seq: u64, host: &Host) -> PublishedHost {
    // The order of joins is the reverse of the order of ids, so that the test notices if they are
    // confused.
    PublishedHost {
        seq: Seq(seq),
        ..host.published(&format!("h{number}"), 100 - number)
    }
}

fn name_server(number: u64) -> NameServer {
    NameServer {
        name: name(&format!("h{number}")),
        joined: 100 - number,
        addresses: vec![[127, 0, 0, number as u8].into()],
    }
}

/// All versions that each member published since it joined. They determine the last valid sections.
type Histories = BTreeMap<u64, Vec<PublishedHost>>;

/// Builds a new zone from the histories, one host after the other.
fn rebuild_zone(host_order: &[u64], histories: &Histories, servers: &BTreeMap<u64, bool>) -> Zone {
    let mut zone = Zone::new(settings());
    for number in host_order {
        let history = histories.get(number).into_iter().flatten();
        // Only the sections of earlier versions matter.
        let readiness = history
            .clone()
            .last()
            .map_or(Readiness::Down, |last| last.readiness);
        for published in history {
            let mut edit = zone.edit();
            edit.set_host(
                node(*number),
                Some(PublishedHost {
                    readiness,
                    ..published.clone()
                }),
            );
            zone = edit.finish();
        }
        let mut edit = zone.edit();
        edit.set_server(
            node(*number),
            servers
                .get(number)
                .filter(|is_present| **is_present)
                .map(|_| name_server(*number)),
        );
        zone = edit.finish();
    }
    zone
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn the_order_of_changes_does_not_matter(
        changes in vec(change(), 1..40),
        host_order in Just((1..=MEMBERS).collect::<Vec<_>>()).prop_shuffle(),
        batch in 1..5usize,
    ) {
        let mut zone = Zone::new(settings());
        let mut histories = Histories::new();
        let mut servers = BTreeMap::new();
        let mut seq = 0;
        for changes in changes.chunks(batch) {
            let mut edit = zone.edit();
            for change in changes {
                seq += 1;
                let (number, published) = match change {
                    Change::Server(number, is_present) => {
                        servers.insert(*number, *is_present);
                        edit.set_server(node(*number), is_present.then(|| name_server(*number)));
                        continue;
                    }
                    Change::Host(number, host) => (*number, Some(published_host(*number, seq, host))),
                    Change::InvalidHost(number, host) => {
                        let mut published = published_host(*number, seq, host);
                        published.sections.insert(DnsSection::kind(), vec![0xff; 3].into());
                        (*number, Some(published))
                    }
                    Change::Removed(number) => (*number, None),
                    Change::Readiness(number, readiness) => {
                        let last = histories.get(number).and_then(|history| history.last()).cloned();
                        let Some(published) = last else { continue };
                        (*number, Some(PublishedHost { readiness: *readiness, ..published }))
                    }
                };
                match &published {
                    Some(published) => histories.entry(number).or_default().push(published.clone()),
                    None => drop(histories.remove(&number)),
                }
                edit.set_host(node(number), published);
            }
            zone = edit.finish();
        }
        assert_eq!(zone, rebuild_zone(&host_order, &histories, &servers));
    }

    #[test]
    fn an_incremental_update_of_the_role_equals_a_full_one(steps in vec((1..=MEMBERS, host(), any::<bool>(), 0..7u8), 1..30)) {
        let role = DnsProcessor::new(settings());
        let mut test_view = TestView::new(&role);
        let mut last = None;
        for (number, host, up, kind) in steps {
            let changed = test_view.change_host(number, &host, up, kind);
            let desired = next_zone(&role, &test_view.view, &changed, last.as_ref());
            assert_eq!(desired, role.desired(&test_view.view));
            last = Some(desired);
        }
    }
}

/// The services of a host may run or not while its daemon restarts.
#[test]
fn a_restarting_host_is_in_the_answers_only_while_no_other_is_up() {
    let role = DnsProcessor::new(settings());
    let mut test_view = TestView::new(&role);
    let host = |address| Host {
        addresses: vec![address],
        services: vec![service("web", 80, &[])],
        ..Host::default()
    };
    let hosts = [host("10.0.0.1"), host("10.0.0.2")];
    let mut zone = None;
    let mut served = |number: u64, up: bool, kind: u8| {
        let changed = test_view.change_host(number, &hosts[number as usize - 1], up, kind);
        let desired = next_zone(&role, &test_view.view, &changed, zone.as_ref());
        let count = ask(&desired, "web.service.hive", Rtype::A).answers().len();
        zone = Some(desired);
        count
    };
    let leave = 0;
    let reach = 1;
    let restart = 3;
    let publish = 4;
    assert_eq!(served(1, true, publish), 1);
    assert_eq!(served(1, true, restart), 1, "there is no other instance");
    assert_eq!(served(1, false, reach), 1);
    assert_eq!(served(2, true, publish), 1, "only the other instance");
    assert_eq!(
        served(2, true, leave),
        1,
        "the restarting host is the last one again"
    );
    assert_eq!(served(2, true, publish), 1);
    assert_eq!(
        served(1, true, restart),
        1,
        "the restart ended, but the host is unreachable"
    );
    assert_eq!(served(1, true, reach), 2);
}

/// Services outside the cluster have a name for each address, because SRV records need one.
#[test]
fn a_registered_service_is_answered_like_a_published_one() {
    let role = DnsProcessor::new(settings());
    let mut test_view = TestView::new(&role);
    let host = |port| Host {
        addresses: vec!["10.0.0.1"],
        services: vec![service("web", port, &["v1"])],
        ..Host::default()
    };
    let register = 5;
    let register_outside = 6;
    let publish = 4;
    let mut zone = None;
    let mut count = |number: u64, host: &Host, kind: u8, name: &str, rtype: Rtype| {
        let changed = test_view.change_host(number, host, true, kind);
        let desired = next_zone(&role, &test_view.view, &changed, zone.as_ref());
        let count = ask(&desired, name, rtype).answers().len();
        zone = Some(desired);
        count
    };
    assert_eq!(
        count(1, &host(80), publish, "web.service.hive", Rtype::SRV),
        1
    );
    assert_eq!(
        count(1, &host(81), register, "web.service.hive", Rtype::SRV),
        2
    );
    assert_eq!(
        count(1, &host(80), register, "web.service.hive", Rtype::SRV),
        1,
        "the host publishes the same"
    );
    assert_eq!(
        count(
            9,
            &host(80),
            register_outside,
            "v1.web.service.hive",
            Rtype::A
        ),
        2
    );
    assert_eq!(
        count(
            9,
            &host(80),
            register_outside,
            "c6336409.addr.hive",
            Rtype::A
        ),
        1
    );
    assert_eq!(
        count(
            9,
            &Host::default(),
            register_outside,
            "web.service.hive",
            Rtype::A
        ),
        1
    );
    assert_eq!(
        count(
            9,
            &Host::default(),
            register_outside,
            "c6336409.addr.hive",
            Rtype::A
        ),
        0
    );
}

#[test]
fn registered_services_are_merged_and_do_not_depend_on_the_limits_of_sections() {
    let role = DnsProcessor::new(settings());
    let mut test_view = TestView::new(&role);
    let register = 5;
    let register_outside = 6;
    let publish = 4;
    let many = (1..=300).map(|port| service("many", port, &[]));
    let services = many
        .chain([service("twice", 80, &["a"]), service("twice", 80, &["b"])])
        .collect();
    let registered = Host {
        services,
        ..Host::default()
    };
    // The member publishes no address, so it has the one at which other nodes reach it.
    for (host, kind) in [
        (&Host::default(), publish),
        (&registered, register),
        (&registered, register_outside),
    ] {
        test_view.change_host(1, host, true, kind);
    }
    let zone = role.desired(&test_view.view);
    assert_eq!(zone.rejected(), []);
    for name in [
        "a.twice.service.hive",
        "b.twice.service.hive",
        "many.service.hive",
    ] {
        assert_eq!(ask(&zone, name, Rtype::A).answers().len(), 2, "{name}");
    }
    let query = crate::fixture::query("many.service.hive", Rtype::SRV);
    assert_eq!(
        crate::fixture::respond(
            &zone,
            &query,
            hivemind_dns_processor::answer::Transport::Tcp
        )
        .answers()
        .len(),
        600
    );
}

/// Computes the zone as a node does.
fn next_zone(role: &DnsProcessor, view: &View, changed: &ViewChanges, last: Option<&Zone>) -> Zone {
    last.map_or_else(
        || role.desired(view),
        |last| role.update(view, changed, last),
    )
}

/// A view to which the test applies events and configs.
struct TestView {
    view: View,
    dns: MemberInfo,
    seq: u64,
    ids: BTreeMap<u64, NodeId>,
}

impl TestView {
    fn new(role: &DnsProcessor) -> Self {
        let addresses = vec!["127.0.0.1:6550".parse().expect("an address")];
        let dns = MemberInfo {
            node: node(1000),
            addresses,
            roles: vec![role.spec()],
            ..named_member(1, "dns1")
        };
        let view = view_of([dns.clone()]);
        TestView {
            view,
            dns,
            seq: 0,
            ids: BTreeMap::new(),
        }
    }

    fn apply_event(&mut self, event: &Event) {
        let index = self.view.cluster_state.position().index.next();
        self.view
            .cluster_state
            .apply(&LogEvent::new(index, Default::default(), event))
            .expect("a valid event");
    }

    /// Changes one host, and returns what changed in the view.
    fn change_host(&mut self, number: u64, host: &Host, up: bool, kind: u8) -> ViewChanges {
        let mut changed = ViewChanges::default();
        self.seq += 1;
        match (kind, self.ids.get(&number).copied()) {
            (0, Some(id)) => {
                self.apply_event(&Event::Left {
                    node: id,
                    reason: LeaveReason::Requested,
                    listed: vec![],
                });
                self.ids.remove(&number);
                self.view.configs.remove(&id);
                self.view.registered.remove(&id);
                self.view.unreachable.remove(&id);
                changed.members.insert(id);
                changed.configs.insert(id);
            }
            (1, Some(id)) => {
                match up {
                    true => self.view.unreachable.remove(&id),
                    false => self.view.unreachable.insert(id),
                };
                changed.reachability.insert(id);
            }
            (2, _) => {
                self.view.condition.incomplete = up;
                changed.condition = true;
            }
            (3, Some(id)) => {
                let until = Timestamp(60_000);
                match self.view.cluster_state.restarting_until(id) {
                    Some(_) => self.apply_event(&Event::Restarted { node: id }),
                    None => self.apply_event(&Event::Restarting { node: id, until }),
                }
                changed.members.insert(id);
            }
            (5, Some(id)) => {
                self.register(id, host);
                changed.configs.insert(id);
            }
            (6, _) => {
                let id = NodeId::outside(number);
                self.register(id, host);
                changed.configs.insert(id);
            }
            (_, Some(id)) => {
                self.publish(id, host);
                changed.configs.insert(id);
            }
            (_, None) => {
                let id = node(self.seq);
                self.ids.insert(number, id);
                let joined = self.view.cluster_state.position().index.next();
                let name = name(&format!("h{number}"));
                let key = PublicKey([100 + number as u8; 32]);
                let member = MemberInfo {
                    node: id,
                    name,
                    key,
                    joined,
                    roles: vec![],
                    ..self.dns.clone()
                };
                let neighborhood = self.view.cluster_state.next_neighborhood();
                self.apply_event(&Event::Joined {
                    member,
                    neighborhood,
                    supersedes: None,
                    listed: vec![],
                });
                self.publish(id, host);
                changed.members.insert(id);
                changed.configs.insert(id);
            }
        }
        changed
    }

    /// Replaces the services that applications have registered for a host.
    fn register(&mut self, id: NodeId, host: &Host) {
        let registration = Registration {
            entry: "srv/web/x".to_owned(),
            author: "ci".to_owned(),
        };
        let service = |service: &Service| {
            let mut entry = ServiceEntry::from(service.clone());
            entry.registration = Some(registration.clone());
            entry
        };
        let services: Vec<_> = host.services.iter().map(service).collect();
        if services.is_empty() {
            self.view.registered.remove(&id);
            return;
        }
        let address = id
            .is_outside()
            .then(|| [198, 51, 100, id.counter() as u8].into());
        self.view.registered.insert(
            id,
            RegistryHost::new(address, self.seq, services)
                .encode()
                .into(),
        );
    }

    /// Publishes the valid records of a host. With an invalid section, the result would not depend
    /// on the view only.
    fn publish(&mut self, id: NodeId, host: &Host) {
        let mut good = host.clone();
        let owners: Vec<_> = good
            .records
            .iter()
            .map(|record| record.name.clone())
            .collect();
        good.records.retain(|record| {
            let alone = owners.iter().filter(|owner| **owner == record.name).count() == 1;
            alone || !matches!(record.data, RecordData::Cname(_))
        });
        let sections = good
            .published("any", 0)
            .sections
            .into_iter()
            .map(|(kind, body)| Section { kind, body });
        let config = HostConfig {
            node: id,
            seq: Seq(self.seq),
            sections: sections.collect(),
        };
        self.view.configs.insert(
            id,
            Arc::new(SignedConfig {
                config,
                signature: Signature([0; 64]),
            }),
        );
    }
}
