//! The upstreams that follow from a view. `tests/system/proxy` sends requests through them.

use std::path::Path;
use std::sync::Arc;

use hivemind_nginx::{
    ConfigSettings, Exclusions, IncrementalRenderer, Nginx, ProxyConfig, load_template, render,
};
use hivemind_sections::{HostSection, HttpRoutes, HttpSection, Section as _, ServiceSection};
use hivemind_types::ids::{Index, Seq};
use hivemind_types::keys::Signature;
use hivemind_types::role::Role as _;
use hivemind_types::testing::fixture::{id, in_site, named_member, view_of};
use hivemind_types::wire::host_config::{HostConfig, Section, SignedConfig};
use hivemind_types::wire::member_info::MemberInfo;
use serde_json::{Value, json};

struct Host {
    id: u64,
    name: String,
    site: &'static str,
    addresses: Value,
    services: Vec<Value>,
    http: Value,
}

/// A host with a route, and instances at the ports from 1 on.
fn host(number: u64, instances: u16) -> Host {
    Host {
        id: number,
        name: format!("h{number}"),
        site: "oslo",
        addresses: json!([format!("10.0.0.{number}")]),
        services: (1..=instances)
            .map(|port| json!({ "name": "web", "port": port }))
            .collect(),
        http: json!({ "routes": [{ "names": ["a.org"], "service": "web" }] }),
    }
}

/// The configuration of a proxy with a resolver, on the first host.
fn text(hosts: &[Host]) -> String {
    let member = |host: &Host| MemberInfo {
        first_joined: Index(host.id),
        ..in_site(named_member(host.id, &host.name), host.site, false)
    };
    let mut view = view_of(hosts.iter().map(member));
    for host in hosts {
        let sections = vec![
            Section {
                kind: HostSection::kind(),
                body: json!({ "addresses": host.addresses }).to_string().into(),
            },
            Section {
                kind: HttpSection::kind(),
                body: host.http.to_string().into(),
            },
            Section {
                kind: ServiceSection::kind(),
                body: json!({ "services": host.services }).to_string().into(),
            },
        ];
        let config = HostConfig {
            node: id(host.id),
            seq: Seq(1),
            sections,
        };
        view.configs.insert(
            id(host.id),
            Arc::new(SignedConfig {
                config,
                signature: Signature([0; 64]),
            }),
        );
    }
    let state = Nginx.desired(&view);
    let mut settings = ConfigSettings::new(vec!["0.0.0.0:80".parse().unwrap()], Vec::new());
    settings.resolvers.push("127.0.0.1:5300".parse().unwrap());
    // The service `hivemind-nginx` gets the data as JSON.
    let near = serde_json::from_str(&serde_json::to_string(&state.near_routes()).unwrap()).unwrap();
    let (config, problems) = ProxyConfig::new(
        &state.data(),
        &near,
        &settings,
        &Exclusions::default(),
        Path::new("/"),
    );
    assert_eq!([problems, state.problems()].concat(), Vec::<String>::new());
    let rendered = IncrementalRenderer::default().render(&config).unwrap();
    assert_eq!(
        rendered,
        render(&config, &load_template(None).unwrap()).unwrap()
    );
    rendered.text
}

/// The content of the block that begins with these words, in one short line.
fn block(text: &str, start: &str) -> String {
    let lines = text
        .lines()
        .skip_while(|line| !line.starts_with(&format!("{start} ")))
        .skip(1)
        .take_while(|line| *line != "}");
    lines
        .map(|line| {
            line.trim()
                .replace("server 10.0.0.", "")
                .replace(" weight=1 max_fails=0", "")
        })
        .collect()
}

#[test]
fn no_group_has_a_host_twice_and_each_has_a_second_one() {
    let text = text(&[host(1, 3), host(2, 2)]);
    assert_eq!(block(&text, "split_clients"), "39.99% 1;40.00% 2;* 3;");
    let groups = [1, 2, 3].map(|number| block(&text, &format!("upstream hivemind_web_{number}")));
    assert_eq!(
        groups,
        [
            "1:1;2:1;random;",
            "1:2;2:2;random;",
            "1:3;2:1 backup;2:2 backup;"
        ]
    );
}

#[test]
fn the_second_try_leaves_a_site_with_a_single_host() {
    let mut hosts = [
        host(1, 2),
        Host {
            site: "rome",
            ..host(2, 1)
        },
    ];
    hosts[0].http["near"] = json!([0]);
    assert_eq!(
        block(&text(&hosts), "upstream hivemind_web_near_2"),
        "1:2;2:1 backup;"
    );
}

#[test]
fn member_ids_and_instances_that_are_not_served_do_not_change_the_text() {
    let expected = text(&[host(1, 2), host(2, 3), host(3, 1)]);
    assert_eq!(
        text(&[
            Host {
                id: 1,
                ..host(3, 1)
            },
            Host {
                id: 9,
                ..host(1, 2)
            },
            Host {
                id: 8,
                ..host(2, 3)
            }
        ]),
        expected
    );
    for (is_drained, status) in [(false, "failing"), (true, "failing"), (true, "passing")] {
        let mut hosts = [host(1, 2), host(2, 3), host(3, 1)];
        hosts[2].services.push(json!({ "name": "web", "port": 9, "drained": is_drained, "health": { "status": status, "output": "" } }));
        assert_eq!(text(&hosts), expected);
    }
}

#[test]
fn dns_is_used_only_if_it_gives_one_address_of_each_instance() {
    for (first, second, expected) in [
        (
            json!(["10.0.0.1", "fd00::1"]),
            json!(["10.0.0.2"]),
            "valid=1s ipv6=off;",
        ),
        (json!(["fd00::1"]), json!(["fd00::2"]), "valid=1s;"),
        (
            json!(["10.0.0.1"]),
            json!(["fd00::2"]),
            "http://hivemind_web;",
        ),
        (
            json!(["fd00::1", "10.0.0.1"]),
            json!(["fd00::2"]),
            "http://hivemind_web;",
        ),
        (
            json!(["10.0.0.1", "10.1.0.1"]),
            json!(["10.0.0.2"]),
            "http://hivemind_web;",
        ),
    ] {
        let text = text(&[
            Host {
                addresses: first,
                ..host(1, 1)
            },
            Host {
                addresses: second,
                ..host(2, 1)
            },
        ]);
        assert!(text.contains(expected), "{expected}\n{text}");
    }
}

#[test]
fn large_weights_of_a_sticky_route_are_scaled_down() {
    let mut hosts = [host(1, 40), host(2, 1)];
    for service in &mut hosts[0].services {
        service["weight"] = json!(256);
    }
    // One host with the option is enough.
    hosts[1].http["options"] = json!({ "0": { "sticky": true } });
    let upstream = block(&text(&hosts), "upstream hivemind_web_sticky");
    assert!(
        upstream.ends_with("1:40 weight=128 max_fails=0;2:1;hash $remote_addr consistent;"),
        "{upstream}"
    );
}

#[test]
fn a_released_proxy_reads_a_route_with_options_as_a_plain_one() {
    let routes =
        HttpRoutes::decode(br#"{"routes": [{"names": ["a.org"], "service": "web"}], "options": {"0": {"sticky": true}}}"#).unwrap();
    assert_eq!(
        HttpSection::decode(&routes.encode()).unwrap(),
        routes.section
    );
    assert!(HttpRoutes::decode(br#"{"options": {"0": {}}}"#).is_err());
}
