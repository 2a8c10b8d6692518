//! Which instances of silent hosts clients get. Each step also compares DNS with the proxies, and
//! an update with a new start.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;

use domain::base::iana::Rtype;
use hivemind_dns_processor::role::DnsProcessor;
use hivemind_dns_processor::zone::{Zone, ZoneSettings};
use hivemind_sections::catalog::{CheckSpec, CheckState, HostServices, RegistryHost, ServiceEntry};
use hivemind_sections::{
    DnsSection, Health, HealthStatus, HostProbes, HostSection, HttpSection, IntoSections as _,
    PortProbes, PortState, ProbePlanner, Section as _, ServiceInstances, WhenAllFail,
};
use hivemind_types::ids::Seq;
use hivemind_types::keys::Signature;
use hivemind_types::role::Role as _;
use hivemind_types::testing::fixture::{apply, in_site, named_member, view_of};
use hivemind_types::time::Timestamp;
use hivemind_types::view::{View, ViewChanges};
use hivemind_types::wire::event::{Event, LeaveReason};
use hivemind_types::wire::feature;
use hivemind_types::wire::host_config::{HostConfig, Section, SignedConfig};
use hivemind_types::wire::member_info::MemberInfo;

use crate::fixture::{ask, cname, node};

const SITES: [Option<&str>; 2] = [None, Some("oslo")];
const NONE: [u8; 0] = [];

/// Member 1 answers. The members 2 to 4 run `web` at 10.0.0.2 to 10.0.0.4, with a TCP check.
struct Cluster {
    view: View,
    role: DnsProcessor,
    zone: Zone,
    planner: ProbePlanner,
    changed: ViewChanges,
}

fn address(number: u8) -> IpAddr {
    IpAddr::from([10, 0, 0, number])
}

fn check(kind: &str, status: HealthStatus) -> [(String, CheckState); 1] {
    let state = CheckSpec::default().state(
        String::new(),
        Health {
            status,
            output: String::new(),
        },
    );
    [(
        "check".to_owned(),
        CheckState {
            kind: kind.to_owned(),
            ..state
        },
    )]
}

impl Cluster {
    fn new(site: Option<&str>, change: fn(&mut HostServices)) -> Self {
        let mut view = view_of((1..=4).map(|number| {
            let member = MemberInfo {
                features: feature::known(),
                ..named_member(number, &format!("n{number}"))
            };
            site.map_or(member.clone(), |site| in_site(member, site, false))
        }));
        PortProbes::set(&mut view, Some(Arc::default()));
        let role = DnsProcessor::new(ZoneSettings::new(&["hive.", "consul."]).expect("zones"));
        let mut cluster = Cluster {
            zone: role.desired(&view),
            view,
            role,
            planner: ProbePlanner::default(),
            changed: ViewChanges::default(),
        };
        let mut services = HostServices::new(vec![ServiceEntry::new("web", 80)]);
        services.entries[0].checks = check("tcp", HealthStatus::Passing).into();
        change(&mut services);
        let aliases = DnsSection {
            records: vec![cname("www.hive.", "web.service.hive.")],
        };
        for number in 2..=4 {
            let host = HostSection {
                addresses: vec![address(number)],
            };
            cluster.publish(
                number,
                [(&aliases, &host).into_sections(), services.into_sections()]
                    .map(|valid| valid.expect("sections"))
                    .concat(),
            );
        }
        cluster
    }

    fn publish(&mut self, number: u8, sections: Vec<Section>) {
        let config = HostConfig {
            node: node(number.into()),
            seq: Seq(1),
            sections,
        };
        self.changed.configs.insert(config.node);
        self.view.configs.insert(
            config.node,
            Arc::new(SignedConfig {
                config,
                signature: Signature([0; 64]),
            }),
        );
    }

    fn fail(&mut self, numbers: &[u64]) {
        let mut last_configs = self.view.last_configs().clone();
        for node in numbers.iter().copied().map(node) {
            let reason = LeaveReason::Failed {
                reporters: vec![self.view.node],
            };
            apply(
                &mut self.view.cluster_state,
                &Event::Left {
                    node,
                    reason,
                    listed: Vec::new(),
                },
            );
            last_configs.extend(self.view.configs.remove_with_key(&node));
            self.changed.members.insert(node);
        }
        self.view.set_last_configs(last_configs);
    }

    fn restart(&mut self, number: u64) {
        apply(
            &mut self.view.cluster_state,
            &Event::Restarting {
                node: node(number),
                until: Timestamp(60_000),
            },
        );
        self.changed.members.insert(node(number));
    }

    /// Tries the planned ports, long after any restart. Those of these hosts are closed.
    fn try_ports(&mut self, closed: &[u8]) {
        let plan = self.planner.plan(&Arc::new(self.view.clone()));
        let mut probes = PortProbes {
            routed_services: plan.routed_services,
            ..PortProbes::default()
        };
        for (name, host) in plan.hosts {
            let mut results = HostProbes {
                is_suspect: host.is_suspect,
                ..HostProbes::default()
            };
            for port in host.ports.union(&host.lost_ports) {
                let is_closed = host.lost_ports.contains(port)
                    || closed.iter().any(|number| address(*number) == port.ip());
                results.ports.insert(
                    *port,
                    if is_closed {
                        PortState::Closed
                    } else {
                        PortState::Open
                    },
                );
            }
            probes.hosts.insert(name, results);
        }
        self.set_probes(probes);
    }

    fn set_probes(&mut self, probes: PortProbes) {
        self.changed
            .reachability
            .extend(probes.changed_hosts(PortProbes::of(&self.view), &self.view));
        PortProbes::set(&mut self.view, Some(Arc::new(probes)));
    }

    /// The last byte of each address at a name.
    fn resolve(&self, name: &str) -> Vec<u8> {
        let answers = ask(&self.zone, name, Rtype::A).answers();
        let numbers: BTreeSet<u8> = answers
            .iter()
            .filter_map(|answer| answer.rsplit('.').next()?.parse().ok())
            .collect();
        numbers.into_iter().collect()
    }

    fn served(&mut self) -> Vec<u8> {
        self.zone = self
            .role
            .update(&self.view, &std::mem::take(&mut self.changed), &self.zone);
        assert_eq!(self.zone, self.role.desired(&self.view));
        let served = self.resolve("web.service.hive.");
        let of_proxies: BTreeSet<_> = ServiceInstances::new(&self.view)
            .served()
            .iter()
            .map(|instance| instance.address.ip())
            .collect();
        assert_eq!(of_proxies, served.iter().copied().map(address).collect());
        served
    }
}

#[test]
fn a_suspect_loses_only_the_instances_whose_ports_are_dead() {
    for site in SITES {
        let mut cluster = Cluster::new(site, |_| ());
        PortProbes::set_suspects(&mut cluster.view, [2, 3].map(node).into_iter().collect());
        assert_eq!(cluster.served(), [2, 3, 4]);
        cluster.try_ports(&[2, 4]);
        assert_eq!(cluster.served(), [3, 4]);
        assert_eq!(cluster.resolve("web.service.consul."), [3, 4]);

        PortProbes::set_suspects(&mut cluster.view, [2, 3, 4].map(node).into_iter().collect());
        cluster.try_ports(&[2, 3, 4]);
        assert_eq!(cluster.served(), [2, 3, 4], "the fault may be on this side");

        PortProbes::set_suspects(&mut cluster.view, Default::default());
        cluster.try_ports(&[2]);
        assert_eq!(cluster.served(), [2, 3, 4]);
    }
}

#[test]
fn an_instance_of_a_suspect_stays_if_its_port_cannot_be_probed() {
    let mut cluster = Cluster::new(None, |services| services.entries[0].checks.clear());
    PortProbes::set_suspects(&mut cluster.view, [node(2)].into_iter().collect());
    cluster.try_ports(&[2]);
    assert_eq!(cluster.served(), [2, 3, 4]);
}

#[test]
fn one_crash_leaves_the_answers_and_a_common_failure_does_not() {
    for site in SITES {
        let mut cluster = Cluster::new(site, |_| ());
        cluster.fail(&[2]);
        assert_eq!(cluster.served(), [3, 4]);
        assert_eq!(cluster.resolve("n2.node.hive."), NONE);

        cluster.view.unreachable.insert(node(3));
        cluster.changed.reachability.insert(node(3));
        assert_eq!(cluster.served(), [2, 3, 4]);
        assert_eq!(
            cluster.resolve("n2.node.hive."),
            [2],
            "the target of its SRV record"
        );

        cluster.fail(&[3, 4]);
        cluster.try_ports(&[2]);
        assert_eq!(cluster.served(), [3, 4]);
        assert_eq!(cluster.resolve("www.hive."), [3, 4]);
        assert_eq!(cluster.resolve("n2.node.hive."), NONE);
        assert_eq!(cluster.resolve("web.service.consul."), NONE);
    }
}

#[test]
fn a_restart_changes_no_answer_at_first() {
    for site in SITES {
        let mut cluster = Cluster::new(site, |services| services.is_ephemeral = true);
        cluster.restart(2);
        assert_eq!(cluster.served(), [2, 3, 4]);
        assert_eq!(cluster.resolve("web.service.consul."), [3, 4]);
        cluster.try_ports(&[]);
        assert_eq!(cluster.served(), [3, 4]);
    }
}

#[test]
fn no_exception_is_kept_or_tried() {
    let exceptions: [fn(&mut HostServices); 9] = [
        |services| services.is_shutting_down = true,
        |services| services.is_ephemeral = true,
        |services| services.unchecked_ports = [80].into(),
        |services| services.entries[0].when_all_fail = WhenAllFail::Empty,
        |services| services.entries[0].drain = Some(String::new()),
        |services| services.entries[0].awaits_check = true,
        |services| services.entries[0].address = "127.0.0.1".to_owned(),
        |services| services.entries[0].checks = check("script", HealthStatus::Passing).into(),
        |services| services.entries[0].checks = check("tcp", HealthStatus::Failing).into(),
    ];
    for (number, exception) in exceptions.into_iter().enumerate() {
        let mut cluster = Cluster::new(None, exception);
        cluster.fail(&[2, 3, 4]);
        assert_eq!(cluster.served(), NONE, "{number}");
        let plan = cluster.planner.plan(&Arc::new(cluster.view));
        assert!(
            plan.hosts.values().all(|host| host.ports.is_empty()),
            "{number}"
        );
    }
}

#[test]
fn an_address_that_another_host_has_is_not_kept() {
    let mut cluster = Cluster::new(None, |_| ());
    cluster.fail(&[2, 3, 4]);
    cluster.try_ports(&[]);
    cluster.publish(
        1,
        HostSection {
            addresses: vec![address(3)],
        }
        .into_sections()
        .unwrap(),
    );
    cluster.try_ports(&[]);
    assert_eq!(cluster.served(), [2, 4]);
}

#[test]
fn the_route_of_any_host_keeps_an_instance_of_the_registry() {
    let mut cluster = Cluster::new(None, |services| services.entries.clear());
    cluster.view.registered.insert(
        node(2),
        RegistryHost::new(None, 1, vec![ServiceEntry::new("web", 80)])
            .encode()
            .into(),
    );
    cluster.fail(&[2]);
    cluster.try_ports(&[]);
    assert_eq!(cluster.served(), NONE);
    let routes =
        HttpSection::decode(br#"{"routes": [{"names": ["example.org"], "service": "web"}]}"#)
            .unwrap();
    cluster.publish(1, routes.into_sections().unwrap());
    cluster.try_ports(&[]);
    assert_eq!(cluster.served(), [2]);
}

#[test]
fn a_node_that_starts_serves_an_untried_port_only_without_another_instance() {
    let mut cluster = Cluster::new(None, |_| ());
    cluster.set_probes(PortProbes {
        is_starting: true,
        ..PortProbes::default()
    });
    cluster.fail(&[2, 3]);
    assert_eq!(cluster.served(), [4]);
    cluster.fail(&[4]);
    assert_eq!(cluster.served(), [2, 3, 4]);
}

#[test]
fn the_choice_counts_instances_and_not_hosts() {
    let mut cluster = Cluster::new(None, |_| ());
    let host = HostSection {
        addresses: vec![address(2)],
    };
    let mut services = HostServices::default();
    for (port, expected) in [(1, &[3, 4][..]), (2, &[3, 4]), (3, &[2, 3, 4])] {
        let mut entry = ServiceEntry::new("web", port);
        entry.is_flapping = true;
        services.entries.push(entry);
        cluster.publish(2, (&host, &services).into_sections().unwrap());
        assert_eq!(cluster.served(), expected);
    }
}
