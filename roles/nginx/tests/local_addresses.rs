//! No host can publish an address at which a proxy reaches its own services.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use hivemind_nginx::{ConfigSettings, Exclusions, NearRoutes, Nginx, ProxyConfig, ProxyData};
use hivemind_sections::{
    HostSection, HttpRoute, HttpSection, Section as _, Service, ServiceSection,
};
use hivemind_types::ids::{Index, Seq};
use hivemind_types::keys::Signature;
use hivemind_types::role::Role as _;
use hivemind_types::testing::fixture::{named_member, view_of};
use hivemind_types::wire::host_config::{HostConfig, Section, SignedConfig};
use hivemind_types::wire::member_info::MemberInfo;

/// What a proxy sends requests to, if it listens for peers at `own_address`, and the hosts publish
/// the service `web` at these addresses. The first host is the proxy itself.
fn data(own_address: &str, published: &[&str]) -> ProxyData {
    let member = |number: usize| MemberInfo {
        addresses: vec![own_address.parse().unwrap()],
        roles: vec![Nginx.spec()],
        first_joined: Index(number as u64),
        ..named_member(1 + number as u64, &format!("h{number}"))
    };
    let mut view = view_of((0..published.len()).map(member));
    for (number, address) in published.iter().enumerate() {
        let node = member(number).node;
        let route = HttpRoute {
            names: vec!["a.org".to_owned()],
            path: "/".to_owned(),
            service: "web".to_owned(),
            certificate: None,
            headers: BTreeMap::new(),
        };
        let sections = vec![
            Section {
                kind: HostSection::kind(),
                body: HostSection {
                    addresses: vec![address.parse().unwrap()],
                }
                .encode()
                .into(),
            },
            Section {
                kind: HttpSection::kind(),
                body: HttpSection {
                    routes: vec![route],
                }
                .encode()
                .into(),
            },
            Section {
                kind: ServiceSection::kind(),
                body: ServiceSection {
                    services: vec![Service::new("web", 80)],
                }
                .encode()
                .into(),
            },
        ];
        let config = HostConfig {
            node,
            seq: Seq(1),
            sections,
        };
        view.configs.insert(
            node,
            Arc::new(SignedConfig {
                config,
                signature: Signature([0; 64]),
            }),
        );
    }
    Nginx.desired(&view).data()
}

fn addresses(data: &ProxyData) -> Vec<String> {
    data.instances
        .iter()
        .map(|instance| instance.address.to_string())
        .collect()
}

#[test]
fn only_the_proxy_itself_can_publish_its_local_addresses() {
    let data = data(
        "10.0.0.1:6550",
        &[
            "127.0.0.1",
            "10.0.0.2",
            "127.0.0.1",
            "::1",
            "169.254.169.254",
            "fe80::1",
        ],
    );
    assert_eq!(addresses(&data), ["127.0.0.1:80", "10.0.0.2:80"]);
    let resolvers = vec!["127.0.0.1:5300".parse().unwrap()];
    let settings = ConfigSettings {
        resolvers,
        ..ConfigSettings::new(vec!["0.0.0.0:80".parse().unwrap()], vec![])
    };
    let (config, problems) = ProxyConfig::new(
        &data,
        &NearRoutes::default(),
        &settings,
        &Exclusions::default(),
        Path::new("/var/www/html"),
    );
    assert!(
        problems.len() == 4
            && problems[0].contains("`web` on host h2 ")
            && problems[0].contains("127.0.0.1:80"),
        "{problems:?}"
    );
    let json = serde_json::to_value(&config).unwrap();
    assert_eq!(
        json["servers"][0]["locations"][0]["target"], "upstream",
        "DNS answers contain all addresses"
    );
}

#[test]
fn if_all_members_run_on_one_machine_their_loopback_addresses_work() {
    let data = data("127.0.0.1:6550", &["127.0.0.1", "127.0.0.2"]);
    assert_eq!((addresses(&data).len(), data.local_instances), (2, vec![]));
}
