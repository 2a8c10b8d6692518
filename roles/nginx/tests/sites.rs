//! Routes that prefer the nearest site, and the routes of ships.

use std::path::Path;
use std::sync::Arc;

use hivemind_nginx::{
    ConfigSettings, Exclusions, IncrementalRenderer, Nginx, ProxyConfig, ProxyState,
};
use hivemind_sections::{HostSection, HttpRoutes, HttpSection, Section as _, ServiceSection};
use hivemind_types::ids::Seq;
use hivemind_types::keys::Signature;
use hivemind_types::role::Role as _;
use hivemind_types::testing::fixture::{id, in_site, named_member, view_of};
use hivemind_types::view::{View, ViewChanges};
use hivemind_types::wire::host_config::{HostConfig, Section, SignedConfig};
use serde_json::{Value, json};

/// The view of the first host. Each has a site, an address, a service and a section `http`.
fn cluster(hosts: &[(&str, &str, &str, &Value)]) -> View {
    let member = |number, site: &str| {
        in_site(
            named_member(number, &format!("h{number}")),
            site,
            site.starts_with("ship"),
        )
    };
    let mut view = view_of(
        (1..)
            .zip(hosts)
            .map(|(number, (site, ..))| member(number, site)),
    );
    for (number, (_, address, service, http)) in (1..).zip(hosts) {
        let sections = vec![
            Section {
                kind: HostSection::kind(),
                body: json!({ "addresses": [address] }).to_string().into(),
            },
            Section {
                kind: HttpSection::kind(),
                body: http.to_string().into(),
            },
            Section {
                kind: ServiceSection::kind(),
                body: json!({ "services": [{ "name": service, "port": 80 }] })
                    .to_string()
                    .into(),
            },
        ];
        let config = HostConfig {
            node: id(number),
            seq: Seq(1),
            sections,
        };
        view.configs.insert(
            id(number),
            Arc::new(SignedConfig {
                config,
                signature: Signature([0; 64]),
            }),
        );
    }
    view
}

/// The addresses in an upstream of a configuration that has no problems.
fn upstream(state: &ProxyState, name: &str) -> String {
    let settings = ConfigSettings::new(vec!["0.0.0.0:80".parse().unwrap()], Vec::new());
    let (config, problems) = ProxyConfig::new(
        &state.data(),
        &state.near_routes(),
        &settings,
        &Exclusions::default(),
        Path::new("/"),
    );
    assert_eq!([problems, state.problems()].concat(), Vec::<String>::new());
    let text = IncrementalRenderer::default().render(&config).unwrap().text;
    let lines = text
        .lines()
        .skip_while(|line| *line != format!("upstream hivemind_{name} {{"))
        .skip(1)
        .take_while(|line| *line != "}");
    lines
        .filter_map(|line| line.strip_prefix("    server "))
        .map(|line| line.replace(":80 weight=1 max_fails=0", ""))
        .collect()
}

#[test]
fn a_near_route_leaves_its_site_only_without_an_instance_there() {
    let plain = json!({ "routes": [{ "names": ["all.org"], "service": "web" }, { "names": ["near.org"], "service": "web" }] });
    let near = json!({ "routes": plain["routes"], "near": [1] });
    let mut view = cluster(&[
        ("oslo", "10.1.0.1", "other", &plain),
        ("oslo", "10.1.0.2", "web", &near),
        ("oslo", "10.1.0.3", "web", &plain),
        ("rome", "10.2.0.1", "web", &plain),
        ("bern", "10.3.0.1", "web", &plain),
    ]);
    view.set_nearest_sites(["rome", "bern"].map(|site| site.parse().ok()).into());
    let mut state = Nginx.desired(&view);
    assert_eq!(
        upstream(&state, "web"),
        "10.1.0.2;10.1.0.3;10.2.0.1;10.3.0.1;"
    );
    assert_eq!(upstream(&state, "web_near"), "10.1.0.2;10.1.0.3;");
    for (number, expected) in [
        (2, "10.1.0.3;10.2.0.1 backup;"),
        (3, "10.2.0.1;10.3.0.1 backup;"),
        (4, "10.3.0.1;"),
    ] {
        view.unreachable.insert(id(number));
        state = Nginx.update(
            &view,
            &ViewChanges {
                reachability: view.unreachable.clone(),
                ..ViewChanges::default()
            },
            &state,
        );
        assert_eq!(upstream(&state, "web_near"), expected);
    }
}

#[test]
fn a_released_proxy_reads_a_near_route_as_a_plain_one() {
    let mut routes =
        HttpRoutes::decode(br#"{"routes": [{"names": ["a.org"], "service": "web"}], "near": [0]}"#)
            .unwrap();
    assert_eq!(
        HttpSection::decode(&routes.encode()).unwrap(),
        routes.section
    );
    routes.near.clear();
    assert_eq!(routes.encode(), routes.section.encode());
    assert!(HttpRoutes::decode(br#"{"near": [0]}"#).is_err());
}

#[test]
fn two_ships_can_have_the_same_addresses_and_server_names() {
    let route = |service| json!({ "routes": [{ "names": ["bridge.org"], "service": service }] });
    let mut view = cluster(&[
        ("oslo", "10.1.0.1", "other", &json!({})),
        ("ship-a", "192.168.1.1", "chart", &route("chart")),
        ("ship-b", "192.168.1.1", "radar", &route("radar")),
        ("ship-b", "192.168.1.2", "chart", &json!({})),
    ]);
    for (number, expected) in [
        (1, ["", ""]),
        (2, ["192.168.1.1;", ""]),
        (3, ["", "192.168.1.1;"]),
    ] {
        view.node = id(number);
        assert_eq!(
            ["chart", "radar"].map(|name| upstream(&Nginx.desired(&view), name)),
            expected
        );
    }
}
