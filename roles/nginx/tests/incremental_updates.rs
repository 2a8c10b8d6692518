//! The configuration after many changes is the same as one that is computed from the last view
//! alone.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use hivemind_nginx::{
    Certificate, ConfigSettings, Exclusions, IncrementalRenderer, NearRoutes, Nginx, ProxyConfig,
    load_template, render,
};
use hivemind_sections::{
    HostSection, HttpRoute, HttpSection, Section as _, Service, ServiceSection,
};
use hivemind_types::ids::{Index, Seq};
use hivemind_types::keys::Signature;
use hivemind_types::role::Role as _;
use hivemind_types::testing::fixture::{named_member, view_of};
use hivemind_types::view::{View, ViewChanges};
use hivemind_types::wire::host_config::{HostConfig, Section, SignedConfig};
use hivemind_types::wire::member_info::MemberInfo;

const HOSTS: usize = 6;

/// The same numbers in each run.
struct Random(u64);

impl Random {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % limit
    }

    fn pick(&mut self, texts: &[&str]) -> String {
        texts[self.below(texts.len())].to_owned()
    }
}

fn member(number: usize) -> MemberInfo {
    MemberInfo {
        addresses: vec!["10.0.0.1:6550".parse().unwrap()],
        roles: vec![Nginx.spec()],
        first_joined: Index(number as u64),
        ..named_member(1 + number as u64, &format!("h{}", HOSTS - number))
    }
}

fn view() -> View {
    view_of((0..HOSTS).map(member))
}

fn sections(random: &mut Random) -> Vec<Section> {
    let route = |random: &mut Random, path: &str| HttpRoute {
        names: vec![random.pick(&["a.org", "b.org", "*.b.org", "www.b.org", "c.org"])],
        path: path.to_owned(),
        service: random.pick(&["a", "b", "c"]),
        certificate: (random.below(4) == 0).then(|| "site".to_owned()),
        headers: BTreeMap::new(),
    };
    let routes = ["/", "/api"][..random.below(3)]
        .iter()
        .map(|path| route(random, path))
        .collect();
    let services = (80..80 + random.below(3) as u16)
        .map(|port| Service::new(&random.pick(&["a", "b", "c"]), port))
        .collect();
    let addresses = vec![
        random
            .pick(&["10.0.0.1", "10.0.0.2", "10.0.0.3", "127.0.0.1"])
            .parse()
            .unwrap(),
    ];
    vec![
        Section {
            kind: HostSection::kind(),
            body: HostSection { addresses }.encode().into(),
        },
        Section {
            kind: HttpSection::kind(),
            body: HttpSection { routes }.encode().into(),
        },
        Section {
            kind: ServiceSection::kind(),
            body: ServiceSection { services }.encode().into(),
        },
    ]
}

#[test]
fn equal_views_give_equal_bytes_whatever_came_before() {
    let mut view = view();
    let mut random = Random(1);
    let mut settings = ConfigSettings::new(
        vec!["0.0.0.0:80".parse().unwrap()],
        vec!["0.0.0.0:443".parse().unwrap()],
    );
    let certificate = Certificate {
        certificate: "/site.pem".into(),
        key: "/site.key".into(),
    };
    let exclusions = Exclusions {
        certificates: BTreeMap::from([("site".to_owned(), Ok(certificate))]),
        ..Exclusions::default()
    };
    let mut state = Nginx.desired(&view);
    let mut renderer = IncrementalRenderer::default();
    let template = load_template(None).unwrap();
    let mut generations = BTreeSet::new();
    for seq in 1..=400 {
        let node = member(random.below(HOSTS)).node;
        match random.below(10) {
            0 => drop(view.configs.remove(&node)),
            1 => drop(view.unreachable.insert(node)),
            2 => drop(view.unreachable.remove(&node)),
            3 => view.node = node,
            4 => settings.max_upload += 1,
            _ => {
                let config = HostConfig {
                    node,
                    seq: Seq(seq),
                    sections: sections(&mut random),
                };
                view.configs.insert(
                    node,
                    Arc::new(SignedConfig {
                        config,
                        signature: Signature([0; 64]),
                    }),
                );
            }
        }
        let changed = ViewChanges {
            configs: [node].into_iter().collect(),
            everything: seq % 50 == 0,
            ..ViewChanges::default()
        };
        state = Nginx.update(&view, &changed, &state);
        assert_eq!(state, Nginx.desired(&view), "after change {seq}");
        let (config, _) = ProxyConfig::new(
            &state.data(),
            &NearRoutes::default(),
            &settings,
            &exclusions,
            Path::new("/var/www/html"),
        );
        let text = renderer.render(&config).unwrap();
        assert_eq!(
            text,
            render(&config, &template).unwrap(),
            "after change {seq}"
        );
        generations.insert(text.generation);
    }
    assert!(
        generations.len() > 100,
        "most changes concern the configuration"
    );
}

#[test]
fn services_that_cannot_get_requests_are_a_problem_until_their_host_corrects_them() {
    let mut view = view();
    let node = member(1).node;
    let mut state = Nginx.desired(&view);
    for (addresses, port, problems) in [(0, 80, 1), (1, 0, 1), (1, 80, 0)] {
        let host = HostSection {
            addresses: vec![[10, 0, 0, 1].into(); addresses],
        };
        let sections = vec![
            Section {
                kind: HostSection::kind(),
                body: host.encode().into(),
            },
            Section {
                kind: ServiceSection::kind(),
                body: ServiceSection {
                    services: vec![Service::new("a", port)],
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
        state = Nginx.update(
            &view,
            &ViewChanges {
                configs: [node].into_iter().collect(),
                ..ViewChanges::default()
            },
            &state,
        );
        assert_eq!(
            state.problems().len(),
            problems,
            "{addresses} addresses, port {port}"
        );
    }
}
