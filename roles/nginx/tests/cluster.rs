//! A proxy and its hosts, without nodes and without nginx.

use std::path::Path;
use std::sync::Arc;

use hivemind_nginx::internal::missing_records;
use hivemind_nginx::{Certificate, ConfigSettings, Exclusions, Nginx, ProxyConfig, ProxyState};
use hivemind_sections::internal::{Moment, RouteHistory};
use hivemind_types::ids::{Index, Seq};
use hivemind_types::keys::Signature;
use hivemind_types::role::Role as _;
use hivemind_types::testing::fixture::{apply, id, kind, named_member, view_of};
use hivemind_types::view::{View, ViewChanges};
use hivemind_types::wire::codec::SECTION_LIMIT;
use hivemind_types::wire::event::{Event, LeaveReason};
use hivemind_types::wire::feature;
use hivemind_types::wire::host_config::{HostConfig, Section, SignedConfig};
use hivemind_types::wire::member_info::MemberInfo;
use serde_json::{Value, json};

/// The proxy `h1`, and the hosts `h2` to `h4`, which have joined in this order.
pub(crate) struct Cluster {
    pub(crate) view: View,
    state: ProxyState,
    pub(crate) settings: ConfigSettings,
    pub(crate) now: Moment,
}

pub(crate) fn member(number: u64) -> MemberInfo {
    MemberInfo {
        first_joined: Index(number),
        features: feature::known(),
        ..named_member(number, &format!("h{number}"))
    }
}

/// A section with routes of the form `NAME PATH SERVICE [CERTIFICATE]`.
pub(crate) fn http(routes: &[&str]) -> Vec<u8> {
    let route = |text: &&str| {
        let words: Vec<&str> = text.split(' ').collect();
        json!({ "names": [words[0]], "path": words[1], "service": words[2], "certificate": words.get(3) })
    };
    json!({ "routes": routes.iter().map(route).collect::<Vec<_>>() })
        .to_string()
        .into()
}

impl Cluster {
    pub(crate) fn new() -> Self {
        Self::of((1..=4).map(member))
    }

    pub(crate) fn of(members: impl IntoIterator<Item = MemberInfo>) -> Self {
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

    pub(crate) fn publish(&mut self, host: u64, routes: &[&str]) {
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
    pub(crate) fn publish_section(&mut self, host: u64, section: Vec<u8>) {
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

    pub(crate) fn fail(&mut self, host: u64) {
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

    pub(crate) fn leave(&mut self, host: u64) {
        let left = Event::Left {
            node: id(host),
            reason: LeaveReason::Requested,
            listed: Vec::new(),
        };
        apply(&mut self.view.cluster_state, &left);
        self.view.configs.remove(&id(host));
        self.update(host);
    }

    pub(crate) fn set_reachable(&mut self, host: u64, is_reachable: bool) {
        if is_reachable {
            self.view.unreachable.remove(&id(host));
        } else {
            self.view.unreachable.insert(id(host));
        }
        self.update(host);
    }

    /// The hosts record what the proxy tells them. A record can let a host add paths, which need
    /// records too, but that must end.
    pub(crate) fn record_uses(&mut self) {
        for _ in 0..3 {
            let missing = missing_records(&self.state, &self.settings);
            if missing.is_empty() {
                return;
            }
            for (name, uses) in missing {
                let host: u64 = name.as_str()[1..].parse().unwrap();
                let last = &self.view.configs[&id(host)].config.sections[1].body;
                let section = RouteHistory::record(last, &uses, self.now, SECTION_LIMIT).unwrap();
                self.publish_section(host, section);
            }
        }
        panic!("the proxy keeps asking for records");
    }

    pub(crate) fn update(&mut self, host: u64) {
        let changed = ViewChanges {
            configs: [id(host)].into_iter().collect(),
            ..ViewChanges::default()
        };
        self.state = Nginx.update(&self.view, &changed, &self.state);
    }

    #[track_caller]
    pub(crate) fn expect(&self, expected: &[&str], problem_count: usize) {
        let (served, problems) = self.served();
        assert_eq!(served, expected);
        assert_eq!(problems.len(), problem_count, "{problems:?}");
    }

    /// All locations in the form of [`http`], and the problems. `503` stands for the service if
    /// there is none. A proxy that has just started must agree.
    #[track_caller]
    pub(crate) fn served(&self) -> (Vec<String>, Vec<String>) {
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
        let [running, started] = [&self.state, &Nginx.desired(&self.view)].map(|state| {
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
            (found, problems)
        });
        assert_eq!(running, started);
        running
    }
}
