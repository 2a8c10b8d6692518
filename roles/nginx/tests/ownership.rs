//! Which route gets a server name and path. In each step, a new proxy must decide like a running
//! one.

use std::path::Path;
use std::sync::Arc;

use hivemind_nginx::{Certificate, ConfigSettings, Exclusions, Nginx, ProxyConfig, ProxyState};
use hivemind_sections::PublisherRules;
use hivemind_sections::internal::{Moment, RouteHistory};
use hivemind_sections::limits::MAX_ROUTES;
use hivemind_types::ids::{Index, Seq};
use hivemind_types::keys::Signature;
use hivemind_types::role::Role as _;
use hivemind_types::testing::fixture::{apply, id, in_site, kind, named_member, view_of};
use hivemind_types::view::{View, ViewChanges};
use hivemind_types::wire::codec::SECTION_LIMIT;
use hivemind_types::wire::event::{Event, LeaveReason};
use hivemind_types::wire::feature;
use hivemind_types::wire::host_config::{HostConfig, Section, SignedConfig};
use hivemind_types::wire::member_info::MemberInfo;
use serde_json::{Value, json};

/// The proxy `h1`, and the hosts `h2` to `h4`, which have joined in this order.
struct Cluster {
    view: View,
    state: ProxyState,
    settings: ConfigSettings,
    now: Moment,
}

fn member(number: u64) -> MemberInfo {
    MemberInfo {
        first_joined: Index(number),
        features: feature::known(),
        ..named_member(number, &format!("h{number}"))
    }
}

/// A section with routes of the form `NAME PATH SERVICE [CERTIFICATE]`.
fn http(routes: &[&str]) -> Vec<u8> {
    let route = |text: &&str| {
        let words: Vec<&str> = text.split(' ').collect();
        json!({ "names": [words[0]], "path": words[1], "service": words[2], "certificate": words.get(3) })
    };
    json!({ "routes": routes.iter().map(route).collect::<Vec<_>>() })
        .to_string()
        .into()
}

impl Cluster {
    fn new() -> Self {
        Self::of((1..=4).map(member))
    }

    fn of(members: impl IntoIterator<Item = MemberInfo>) -> Self {
        let view = view_of(members);
        let settings = ConfigSettings::new(
            vec!["0.0.0.0:80".parse().unwrap()],
            vec!["0.0.0.0:443".parse().unwrap()],
        );
        Cluster {
            state: Nginx.desired(&view),
            view,
            settings,
            now: Moment {
                index: 10,
                time: 1000,
            },
        }
    }

    fn publish(&mut self, host: u64, routes: &[&str]) {
        self.now.time += 1;
        let last = self
            .view
            .configs
            .get(&id(host))
            .map(|signed| signed.config.sections[1].body.clone())
            .unwrap_or_default();
        let plain = http(routes);
        self.publish_section(
            host,
            RouteHistory::add_to(&plain, &last, self.now, SECTION_LIMIT).unwrap_or(plain),
        );
    }

    /// The host also runs the services of its routes, except `typo`.
    fn publish_section(&mut self, host: u64, section: Vec<u8>) {
        let parsed: Value = serde_json::from_slice(&section).unwrap();
        let routes = parsed["routes"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|route| route["service"] != "typo");
        let services: Vec<Value> = routes
            .zip(80..)
            .map(|(route, port)| json!({ "name": route["service"], "port": port }))
            .collect();
        let sections = vec![
            Section {
                kind: kind("host"),
                body: json!({ "addresses": [format!("192.0.2.{host}")] })
                    .to_string()
                    .into(),
            },
            Section {
                kind: kind("http"),
                body: section.into(),
            },
            Section {
                kind: kind("service"),
                body: json!({ "services": services }).to_string().into(),
            },
        ];
        let config = HostConfig {
            node: id(host),
            seq: Seq(1),
            sections,
        };
        self.view.configs.insert(
            id(host),
            Arc::new(SignedConfig {
                config,
                signature: Signature([0; 64]),
            }),
        );
        self.update(host);
    }

    fn fail(&mut self, host: u64) {
        let reason = LeaveReason::Failed {
            reporters: vec![id(1)],
        };
        apply(
            &mut self.view.cluster_state,
            &Event::Left {
                node: id(host),
                reason,
                listed: Vec::new(),
            },
        );
        let last = self.view.configs.remove_with_key(&id(host));
        self.view.set_last_configs(last.into_iter().collect());
        self.update(host);
    }

    fn update(&mut self, host: u64) {
        let changed = ViewChanges {
            configs: [id(host)].into_iter().collect(),
            ..ViewChanges::default()
        };
        self.state = Nginx.update(&self.view, &changed, &self.state);
    }

    /// Compares all locations, in the form of [`http`]. `503` stands for the service if there is
    /// none.
    #[track_caller]
    fn expect(&self, expected: &[&str], problem_count: usize) {
        let files = |name: &str| {
            (
                name.to_owned(),
                Ok(Certificate {
                    certificate: name.into(),
                    key: name.into(),
                }),
            )
        };
        let certificates = [
            files("good"),
            files("other"),
            ("lost".to_owned(), Err(String::new())),
        ]
        .into();
        let exclusions = Exclusions {
            certificates,
            ..Exclusions::default()
        };
        for state in [&self.state, &Nginx.desired(&self.view)] {
            let (config, problems) = ProxyConfig::with_near_routes(
                &state.data(),
                &state.near_routes(),
                &self.settings,
                &exclusions,
                Path::new("/"),
            );
            let mut found = Vec::new();
            for server in json!(config)["servers"].as_array().unwrap() {
                for location in server["locations"].as_array().unwrap() {
                    let service = if location["target"] == "none" {
                        &json!("503")
                    } else {
                        &location["service"]
                    };
                    let words = [
                        &server["name"],
                        &location["path"],
                        service,
                        &server["certificate"]["key"],
                    ];
                    found.push(
                        words
                            .into_iter()
                            .filter_map(Value::as_str)
                            .collect::<Vec<_>>()
                            .join(" "),
                    );
                }
            }
            assert_eq!(found, expected);
            assert_eq!(problems.len(), problem_count, "{problems:?}");
        }
    }
}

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
    cluster.publish(3, &["a.org / web", "a.org /api/ api"]);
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
