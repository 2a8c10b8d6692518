//! Measures how long a node takes to build its new DNS zone, and its new configuration of nginx,
//! after a change of one of many hosts.
//!
//! `zone_change [--hosts N] [--changes N]` (defaults: 10000, 400). The time covers only the role,
//! from the changed view to the new zone or to the text of the configuration. Prints a table and
//! one line of JSON per row.

use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};
use hivemind_core::cluster_state::{ClusterState, NeighborhoodLimits};
use hivemind_core::ids::{ClusterId, Epoch, Index, NodeId, NodeName, PublicKey, Seq};
use hivemind_core::keys::Signature;
use hivemind_core::role::{InstalledRole, InstalledRoles, Role};
use hivemind_core::time::Time;
use hivemind_core::view::{Condition, View, ViewChanges};
use hivemind_core::wire::event::{Event, LeaveReason, LogEvent};
use hivemind_core::wire::host_config::{HostConfig, Section, SignedConfig};
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_dns_processor::role::DnsProcessor;
use hivemind_dns_processor::zone::ZoneSettings;
use hivemind_nginx::{
    ConfigSettings, Exclusions, IncrementalRenderer, Nginx, ProxyConfig, ProxyState,
};
use hivemind_sections::{
    HostSection, HttpRoute, HttpSection, Section as _, Service, ServiceSection,
};

/// Number of services in the shape `spread`. In the shape `shared`, all hosts have the same one.
const SERVICES: u64 = 500;
/// Time limit for one change.
const LIMIT: Duration = Duration::from_millis(20);

fn main() -> Result<()> {
    let mut hosts = 10_000;
    let mut changes = 400;
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    for pair in arguments.chunks(2) {
        match pair {
            [name, value] if name == "--hosts" => hosts = value.parse()?,
            [name, value] if name == "--changes" => changes = value.parse()?,
            _ => bail!("unknown option {pair:?}; valid options are --hosts N and --changes N"),
        }
    }
    ensure!(hosts > 0 && changes > 0, "all numbers must be above 0");
    println!(
        "{:<14} {:<14} {:>11} {:>11} {:>11}",
        "shape", "change", "median ms", "p99 ms", "first ms"
    );
    for (shape, services) in [("spread", SERVICES), ("shared", 1)] {
        let mut benchmark = ZoneBenchmark::new(hosts, services)?;
        let first = benchmark.run_roles(ViewChanges::everything());
        for (name, change) in CHANGES {
            let times = (0..changes).map(|number| {
                let changed = change(&mut benchmark, number * 7_919 % hosts);
                benchmark.run_roles(changed)
            });
            let (mut dns, mut nginx): (Vec<Duration>, Vec<Duration>) = times.unzip();
            dns.sort_unstable();
            nginx.sort_unstable();
            report("zone", shape, name, hosts, first.0, &dns);
            report("nginx", shape, name, hosts, first.1, &nginx);
        }
    }
    Ok(())
}

type Change = fn(&mut ZoneBenchmark, u64) -> ViewChanges;

const CHANGES: [(&str, Change); 3] = [
    ("config", ZoneBenchmark::change_config),
    ("reachability", ZoneBenchmark::change_reachability),
    ("leave and join", ZoneBenchmark::leave_and_join),
];

fn report(
    result: &str,
    shape: &str,
    change: &str,
    hosts: u64,
    first: Duration,
    times: &[Duration],
) {
    let ms = |time: Duration| time.as_secs_f64() * 1000.0;
    let median = times[times.len() / 2];
    let p99 = times[times.len() * 99 / 100];
    println!(
        "{:<14} {change:<14} {:>11.3} {:>11.3} {:>11.1}",
        format!("{result} {shape}"),
        ms(median),
        ms(p99),
        ms(first)
    );
    let line = serde_json::json!({
        "bench": "zone_change", "result": result, "shape": shape, "change": change, "hosts": hosts, "samples": times.len(),
        "median_ms": ms(median), "p99_ms": ms(p99), "from_nothing_ms": ms(first), "within_limit": p99 <= LIMIT,
    });
    println!("{line}");
}

/// A node's view of many hosts, and its DNS role.
struct ZoneBenchmark {
    view: View,
    roles: InstalledRoles,
    proxy: ProxyState,
    proxy_settings: ConfigSettings,
    renderer: IncrementalRenderer,
    template: MemberInfo,
    services: u64,
    ids: Vec<NodeId>,
    seq: u64,
}

impl ZoneBenchmark {
    fn new(hosts: u64, services: u64) -> Result<Self> {
        let role = DnsProcessor::new(ZoneSettings::new(&["hive."])?);
        let template = MemberInfo {
            node: NodeId::new(1, 1),
            name: NodeName::new("dns1")?,
            key: PublicKey([0; 32]),
            addresses: vec!["127.0.0.1:6550".parse()?],
            roles: vec![role.spec()],
            voter_eligible: true,
            features: Default::default(),
            is_drained: false,
            drain_reason: None,
            grants: Default::default(),
            address_seq: 0,
            first_joined: Default::default(),
            joined: Index(0),
        };
        let cluster_state = ClusterState::bootstrap(
            ClusterId(1),
            Epoch {
                generation: 1,
                number: 0,
                tag: 1,
            },
            NeighborhoodLimits::default(),
            template.clone(),
        );
        let configs = Default::default();
        let unreachable = Default::default();
        let view = View {
            node: template.node,
            cluster_state,
            configs,
            registered: Default::default(),
            unreachable,
            condition: Condition::default(),
        };
        let roles = InstalledRoles::new(vec![InstalledRole::new(role)]);
        let proxy_settings =
            ConfigSettings::new(vec!["0.0.0.0:80".parse()?], vec!["0.0.0.0:443".parse()?]);
        let proxy = ProxyState::default();
        let renderer = IncrementalRenderer::default();
        let mut benchmark = ZoneBenchmark {
            view,
            roles,
            proxy,
            proxy_settings,
            renderer,
            template,
            services,
            ids: Vec::new(),
            seq: 0,
        };
        for number in 0..hosts {
            let id = benchmark.join(number);
            benchmark.ids.push(id);
        }
        Ok(benchmark)
    }

    /// Runs both roles, and returns the times that they took: DNS and nginx.
    fn run_roles(&mut self, changed: ViewChanges) -> (Duration, Duration) {
        let start = Instant::now();
        self.proxy = Nginx.update(&self.view, &changed, &self.proxy);
        let (config, problems) = ProxyConfig::new(
            &self.proxy.data(),
            &self.proxy_settings,
            &Exclusions::default(),
            Path::new("/var/www/html"),
        );
        let text = self
            .renderer
            .render(&config)
            .expect("the built-in template fits the data");
        let nginx = start.elapsed();
        assert!(problems.is_empty() && text.text.contains("upstream"));
        self.roles.add_changes(changed);
        let start = Instant::now();
        let states = self.roles.update(&self.view, Time::ZERO);
        let took = start.elapsed();
        assert_eq!(states.len(), 1, "every change creates a new zone");
        (took, nginx)
    }

    fn apply_event(&mut self, event: &Event) {
        let index = self.view.cluster_state.position().index.next();
        self.view
            .cluster_state
            .apply(&LogEvent::new(index, Default::default(), event))
            .expect("the events of this benchmark are valid");
    }

    fn join(&mut self, number: u64) -> NodeId {
        let joined = self.view.cluster_state.position().index.next();
        let node = NodeId::new(1, joined.0 + 1);
        let mut key = [1; 32];
        key[..8].copy_from_slice(&number.to_be_bytes());
        let name = NodeName::new(&format!("h{number:05}")).expect("a name of letters and digits");
        let member = MemberInfo {
            node,
            name,
            key: PublicKey(key),
            roles: vec![],
            joined,
            ..self.template.clone()
        };
        let neighborhood = self.view.cluster_state.next_neighborhood();
        self.apply_event(&Event::Joined {
            member,
            neighborhood,
            supersedes: None,
            listed: vec![],
        });
        self.publish(number, node);
        node
    }

    fn publish(&mut self, number: u64, node: NodeId) {
        self.seq += 1;
        let addresses = vec![
            Ipv4Addr::from((10 << 24) + ((number as u32) << 8) + (self.seq as u32 & 0xff)).into(),
        ];
        let service = Service::new(&format!("s{}", number % self.services), 8080)
            .tag("v1")
            .tag("v2");
        let route = HttpRoute {
            names: vec![format!("{}.example.org", service.name)],
            path: "/".to_owned(),
            service: service.name.clone(),
            certificate: None,
            headers: Default::default(),
        };
        let sections = vec![
            Section {
                kind: HttpSection::kind(),
                body: HttpSection {
                    routes: vec![route],
                }
                .encode()
                .into(),
            },
            Section {
                kind: HostSection::kind(),
                body: HostSection { addresses }.encode().into(),
            },
            Section {
                kind: ServiceSection::kind(),
                body: ServiceSection {
                    services: vec![service],
                }
                .encode()
                .into(),
            },
        ];
        let config = HostConfig {
            node,
            seq: Seq(self.seq),
            sections,
        };
        self.view.configs.insert(
            node,
            Arc::new(SignedConfig {
                config,
                signature: Signature([0; 64]),
            }),
        );
    }

    fn change_config(&mut self, number: u64) -> ViewChanges {
        let node = self.ids[number as usize];
        self.publish(number, node);
        ViewChanges {
            configs: [node].into_iter().collect(),
            ..ViewChanges::default()
        }
    }

    fn change_reachability(&mut self, number: u64) -> ViewChanges {
        let node = self.ids[number as usize];
        if self.view.unreachable.remove(&node).is_none() {
            self.view.unreachable.insert(node);
        }
        ViewChanges {
            reachability: [node].into_iter().collect(),
            ..ViewChanges::default()
        }
    }

    fn leave_and_join(&mut self, number: u64) -> ViewChanges {
        let old = self.ids[number as usize];
        self.apply_event(&Event::Left {
            node: old,
            reason: LeaveReason::Requested,
            listed: vec![],
        });
        self.view.configs.remove(&old);
        let new = self.join(number);
        self.ids[number as usize] = new;
        ViewChanges {
            members: [old, new].into_iter().collect(),
            configs: [old, new].into_iter().collect(),
            ..ViewChanges::default()
        }
    }
}
