//! The configuration is a pure function of the data and the settings.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use hivemind_nginx::{
    Certificate, ConfigSettings, Exclusions, HostRoutes, Instance, NearRoutes, ProxyConfig,
    ProxyData, load_template, render,
};
use hivemind_sections::{HttpRoute, HttpSection, PublisherRules};
use hivemind_types::ids::NodeName;

fn settings() -> ConfigSettings {
    ConfigSettings::new(
        vec!["0.0.0.0:80".parse().unwrap()],
        vec!["0.0.0.0:8443".parse().unwrap()],
    )
}

fn route(name: &str, service: &str) -> HttpRoute {
    HttpRoute {
        names: vec![name.to_owned()],
        path: "/".to_owned(),
        service: service.to_owned(),
        certificate: None,
        headers: BTreeMap::new(),
    }
}

fn data(hosts: &[(&str, HttpRoute)], instances: &[(&str, &str)]) -> ProxyData {
    let host = |(joined, (name, route)): (usize, &(&str, HttpRoute))| {
        let section = Arc::new(HttpSection {
            routes: vec![route.clone()],
        });
        Arc::new(HostRoutes {
            host: NodeName::new(name).unwrap(),
            joined: joined as u64,
            section,
            error: None,
        })
    };
    let instance = |(service, address): &(&str, &str)| {
        let address: SocketAddr = address.parse().unwrap();
        Instance {
            service: (*service).into(),
            address,
            weight: 3,
        }
    };
    ProxyData {
        hosts: hosts.iter().enumerate().map(host).collect(),
        instances: instances.iter().map(instance).collect(),
        ..ProxyData::default()
    }
}

fn text(data: &ProxyData, settings: &ConfigSettings) -> (String, Vec<String>) {
    let (config, problems) = ProxyConfig::new(
        data,
        &NearRoutes::default(),
        settings,
        &Exclusions::default(),
        Path::new("/var/www/html"),
    );
    (
        render(&config, &load_template(None).unwrap()).unwrap().text,
        problems,
    )
}

#[test]
fn of_two_hosts_with_one_route_the_older_or_the_allowed_one_wins() {
    let instances = [("one", "10.0.0.1:80"), ("two", "10.0.0.2:80")];
    let both = data(
        &[
            ("web1", route("a.org", "one")),
            ("web2", route("a.org", "two")),
        ],
        &instances,
    );
    let (config, problems) = text(&both, &settings());
    assert!(
        config.contains("proxy_pass http://hivemind_one;") && !config.contains("hivemind_two"),
        "{config}"
    );
    assert!(
        matches!(&problems[..], [problem] if problem.contains("web1") && problem.contains("web2")),
        "{problems:?}"
    );
    let publishers = PublisherRules::parse(&["a.org web2"]).unwrap();
    let (config, problems) = text(
        &both,
        &ConfigSettings {
            publishers,
            ..settings()
        },
    );
    assert!(
        config.contains("proxy_pass http://hivemind_two;") && !config.contains("hivemind_one"),
        "{config}"
    );
    assert!(
        matches!(&problems[..], [problem] if problem.contains("web1") && problem.contains("publishers")),
        "{problems:?}"
    );
    let same = data(
        &[
            ("web1", route("a.org", "one")),
            ("web2", route("a.org", "one")),
        ],
        &instances,
    );
    assert_eq!(
        text(&same, &settings()).1,
        Vec::<String>::new(),
        "equal routes are no conflict"
    );
}

#[test]
fn hosts_that_share_their_routes_in_memory_are_treated_like_others() {
    let routes = [
        ("web1", "one"),
        ("web2", "two"),
        ("web3", "one"),
        ("web4", "two"),
    ];
    let separate = data(
        &routes.map(|(host, service)| (host, route("a.org", service))),
        &[("one", "10.0.0.1:80"), ("two", "10.0.0.2:80")],
    );
    let mut shared = separate.clone();
    for number in [2, 3] {
        let section = Arc::clone(&shared.hosts[number - 2].section);
        Arc::make_mut(&mut shared.hosts[number]).section = section;
    }
    let publishers = PublisherRules::parse(&["a.org web3"]).unwrap();
    for (settings, problems) in [
        (settings(), 2),
        (
            ConfigSettings {
                publishers,
                ..settings()
            },
            3,
        ),
    ] {
        assert_eq!(text(&shared, &settings), text(&separate, &settings));
        assert_eq!(
            text(&shared, &settings).1.len(),
            problems,
            "each host with another route is shown"
        );
    }
}

#[test]
fn a_server_name_with_all_its_paths_belongs_to_the_oldest_member_that_publishes_it() {
    let instances = [("one", "10.0.0.1:80"), ("two", "10.0.0.2:80")];
    let at = |name: &str, path: &str| HttpRoute {
        path: path.to_owned(),
        ..route(name, "two")
    };
    let both = data(
        &[
            ("web1", route("a.org", "one")),
            ("web2", at("a.org", "/login")),
        ],
        &instances,
    );
    let (config, problems) = text(&both, &settings());
    assert!(!config.contains("hivemind_two"), "{config}");
    assert!(
        matches!(&problems[..], [problem] if problem.contains("belongs to web1")),
        "{problems:?}"
    );
    let publishers = PublisherRules::parse(&["a.org web1 web2"]).unwrap();
    let (config, problems) = text(
        &both,
        &ConfigSettings {
            publishers,
            ..settings()
        },
    );
    assert!(
        config.contains("hivemind_two") && problems.is_empty(),
        "{problems:?}\n{config}"
    );
    let publishers = PublisherRules::parse(&["shop.a.org web1"]).unwrap();
    let wildcard = data(&[("web2", route("*.a.org", "two"))], &instances);
    let (config, problems) = text(
        &wildcard,
        &ConfigSettings {
            publishers,
            ..settings()
        },
    );
    assert!(
        !config.contains("hivemind_two") && problems.len() == 1,
        "a wildcard includes the reserved name"
    );
}

#[test]
fn a_wildcard_of_an_older_member_does_not_take_over_an_exact_name() {
    let instances = [("one", "10.0.0.1:80"), ("two", "10.0.0.2:80")];
    let both = data(
        &[
            ("web1", route("*.a.org", "one")),
            ("web2", route("only.a.org", "two")),
        ],
        &instances,
    );
    let (config, problems) = text(&both, &settings());
    assert!(
        config.contains("hivemind_one") && config.contains("hivemind_two") && problems.is_empty(),
        "{problems:?}\n{config}"
    );
}

#[test]
fn with_a_resolver_the_text_does_not_depend_on_addresses() {
    let settings = ConfigSettings {
        resolvers: ["127.0.0.1:5300", "10.0.0.9:53"]
            .map(|address| address.parse().unwrap())
            .into(),
        ..settings()
    };
    let with = |instances: &[(&str, &str)]| {
        text(
            &data(&[("web1", route("a.org", "web"))], instances),
            &settings,
        )
        .0
    };
    let one = with(&[("web", "10.0.0.1:8080")]);
    assert!(
        one.contains("resolver 127.0.0.1:5300 10.0.0.9:53 ")
            && one.contains("http://web.service.hive:8080$")
            && !one.contains("upstream hivemind_"),
        "{one}"
    );
    assert_eq!(
        one,
        with(&[("web", "10.0.0.2:8080"), ("web", "10.0.0.3:8080")])
    );
    let two_ports = with(&[("web", "10.0.0.1:8080"), ("web", "10.0.0.1:8081")]);
    assert!(
        two_ports.contains("server 10.0.0.1:8081 "),
        "DNS addresses have no port: {two_ports}"
    );
}

#[test]
fn a_certificate_redirects_http_to_https() {
    let files = Certificate {
        certificate: "/c/a.pem".into(),
        key: "/c/a.key".into(),
    };
    let exclusions = Exclusions {
        certificates: [("a".to_owned(), Ok(files))].into(),
        ..Exclusions::default()
    };
    let secure = HttpRoute {
        certificate: Some("a".to_owned()),
        headers: [("X-A".into(), "b; {\"c\"}".into())].into(),
        ..route("a.org", "web")
    };
    let (config, problems) = ProxyConfig::new(
        &data(&[("web1", secure)], &[("web", "[fd00::1]:80")]),
        &NearRoutes::default(),
        &settings(),
        &exclusions,
        Path::new("/var/www/html"),
    );
    let text = render(&config, &load_template(None).unwrap()).unwrap().text;
    println!("{text}");
    for expected in [
        "return 308 https://$host:8443$request_uri;",
        "listen 0.0.0.0:8443 ssl;",
        "ssl_certificate_key \"/c/a.key\";",
        "add_header X-A \"b; {\\\"c\\\"}\" always;",
        "server [fd00::1]:80 weight=3 ",
    ] {
        assert!(text.contains(expected), "{expected} is not in\n{text}");
    }
    assert_eq!(problems, Vec::<String>::new());
}

#[test]
fn the_template_in_the_manual_is_valid() {
    let manual = std::fs::read_to_string(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../docs/reference/nginx.md"
    ))
    .unwrap();
    let block = manual
        .split("```jinja\n")
        .nth(1)
        .and_then(|rest| rest.split("```").next())
        .unwrap();
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("template.j2");
    std::fs::write(&path, block).unwrap();
    let data = data(
        &[("web1", route("a.org", "web"))],
        &[("web", "10.0.0.1:80")],
    );
    let (config, _) = ProxyConfig::new(
        &data,
        &NearRoutes::default(),
        &settings(),
        &Exclusions::default(),
        Path::new("/var/www/html"),
    );
    let text = render(&config, &load_template(Some(&path)).unwrap())
        .unwrap()
        .text;
    assert!(
        text.contains("least_conn;\n    server 10.0.0.1:80 weight=3 max_fails=0;\n}"),
        "{text}"
    );
}
