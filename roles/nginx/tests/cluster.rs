//! Proxies and their hosts, without nodes and without nginx.

use std::sync::Arc;

use hivemind_nginx::{
    Certificate, ConfigSettings, Exclusions, Guards, Nginx, ProxyConfig, ProxyState, configure,
};
use hivemind_sections::{MissingRecords, Moment, RouteHistory};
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
    pub(crate) state: ProxyState,
    pub(crate) settings: ConfigSettings,
    pub(crate) now: Moment,
    /// They all have the view of `h1`. The first one has all files, and always runs.
    pub(crate) proxies: Vec<Proxy>,
}

/// What one proxy has on its disk.
#[derive(Clone, Default)]
pub(crate) struct Proxy {
    pub(crate) guards: Guards,
    /// A certificate or an include.
    pub(crate) missing_file: &'static str,
    pub(crate) is_stopped: bool,
}

impl Proxy {
    /// The data of its template, its problems, and the records that hosts lack.
    pub(crate) fn follow(
        &mut self,
        state: &ProxyState,
        settings: &ConfigSettings,
    ) -> (ProxyConfig, Vec<String>, MissingRecords) {
        let certificate = |name: &str| {
            let files = Certificate {
                certificate: name.into(),
                key: name.into(),
            };
            let is_missing = name == "lost" || name == self.missing_file;
            (
                name.to_owned(),
                if is_missing {
                    Err(String::new())
                } else {
                    Ok(files)
                },
            )
        };
        let exclusions = Exclusions {
            certificates: ["good", "other", "lost"].map(certificate).into(),
            ..Exclusions::default()
        };
        let mut includes = vec![
            ("staff", "deny all;"),
            ("vpn", "deny all;"),
            ("files", "root /srv;"),
        ];
        includes.retain(|(name, _)| *name != self.missing_file);
        configure(state, &mut self.guards, settings, &exclusions, &includes)
    }
}

pub(crate) fn member(number: u64) -> MemberInfo {
    MemberInfo {
        first_joined: Index(number),
        features: feature::known(),
        ..named_member(number, &format!("h{number}"))
    }
}

/// A section with routes of the form `NAME PATH SERVICE [CERTIFICATE] [+INCLUDE]`.
pub(crate) fn http(routes: &[&str]) -> Vec<u8> {
    let mut section = json!({});
    let mut list = Vec::new();
    for (position, text) in routes.iter().enumerate() {
        let mut words: Vec<&str> = text.split(' ').collect();
        if let Some(include) = words.pop_if(|word| word.starts_with('+')) {
            section["extensions"][position.to_string()] =
                json!({ "service": words[2], "include": include[1..] });
            words[2] = "needs-newer-proxy";
        }
        list.push(json!({ "names": [words[0]], "path": words[1], "service": words[2], "certificate": words.get(3) }));
    }
    section["routes"] = list.into();
    section.to_string().into()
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
            proxies: vec![Proxy::default()],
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
        let routes = parsed["routes"].as_array().unwrap().iter().enumerate();
        let services: Vec<Value> = routes
            .map(|(position, route)| {
                &parsed["extensions"]
                    .get(position.to_string())
                    .unwrap_or(route)["service"]
            })
            .filter(|service| *service != "typo")
            .zip(80..)
            .map(|(service, port)| json!({ "name": service, "port": port }))
            .collect();
        let last = self.view.configs.get(&id(host));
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
            seq: Seq(last.map_or(0, |last| last.config.seq.0) + 1),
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

    /// The hosts record what the proxies tell them. A record can let a host add paths, which need
    /// records too, but that must end.
    pub(crate) fn record_uses(&mut self) {
        for _ in 0..5 {
            let missing: Vec<_> = self.follow().into_iter().flatten().collect();
            if missing.is_empty() {
                return;
            }
            for (name, records) in missing {
                let host: u64 = name.as_str()[1..].parse().unwrap();
                let last = &self.view.configs[&id(host)].config.sections[1].body;
                let section =
                    RouteHistory::record(last, &records, self.now, SECTION_LIMIT).unwrap();
                if *last != section {
                    self.publish_section(host, section);
                }
            }
        }
        panic!("a proxy keeps asking for records");
    }

    /// Lets the running proxies see the state. Returns the records that each asks for.
    pub(crate) fn follow(&mut self) -> Vec<MissingRecords> {
        let running = self.proxies.iter_mut().filter(|proxy| !proxy.is_stopped);
        running
            .map(|proxy| proxy.follow(&self.state, &self.settings).2)
            .collect()
    }

    pub(crate) fn update(&mut self, host: u64) {
        let changed = ViewChanges {
            configs: [id(host)].into_iter().collect(),
            ..ViewChanges::default()
        };
        self.state = Nginx.update(&self.view, &changed, &self.state);
        self.follow();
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
        let [running, started] = [&self.state, &Nginx.desired(&self.view)].map(|state| {
            let (config, problems, _) = self.proxies[0].clone().follow(state, &self.settings);
            let mut found = Vec::new();
            for server in json!(config)["servers"].as_array().unwrap() {
                for location in server["locations"].as_array().unwrap() {
                    let include = location["include"].as_object();
                    let target = if include.is_some() {
                        &location["include"]
                    } else {
                        location
                    };
                    let service = if target["target"] == "none" {
                        &json!("503")
                    } else {
                        &target["service"]
                    };
                    let include =
                        json!(include.map(|_| format!("+{}", target["name"].as_str().unwrap())));
                    let words = [
                        &server["name"],
                        &location["path"],
                        service,
                        &server["certificate"]["key"],
                        &include,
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
