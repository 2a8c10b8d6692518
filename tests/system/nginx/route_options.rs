//! The options of routes with other templates and settings, and across sites. `tests/system/proxy`
//! tests them with real daemons.

use hivemind_nginx::{ClientSettings, DEFAULT_TEMPLATE, NearRoutes, PrivateNginx, ProxyData};
use serde_json::{Value, json};

use crate::backend::{Backend, free_address, get};
use crate::rules::programs;
use crate::{Fixture, host, instance, route};

fn with_options(options: &Value) -> NearRoutes {
    let mut near = NearRoutes::default();
    near.options = serde_json::from_value(json!({ "web1": options })).unwrap();
    near
}

#[tokio::test]
async fn an_option_without_effect_is_a_problem_and_a_released_template_still_serves() {
    let fixture = Fixture::new().await;
    let one = Backend::start("one");
    let hosts = vec![host(
        "web1",
        1,
        &[route("a.org", "/", "web"), route("b.org", "/", "web")],
    )];
    let data = ProxyData {
        hosts,
        instances: vec![instance("web", one.address)],
        ..ProxyData::default()
    };
    let near =
        with_options(&json!({ "0": { "keepalive": true, "sticky": true }, "1": { "grpc": true } }));
    for (template, http2, ignored) in [
        (
            include_str!("template-0.1.2.j2"),
            true,
            &["keepalive = true", "sticky = true", "grpc = true"][..],
        ),
        (DEFAULT_TEMPLATE, true, &[]),
        (DEFAULT_TEMPLATE, false, &["grpc = true"]),
    ] {
        let mut clients = ClientSettings::default();
        clients.http2 = http2;
        let mut installer = fixture
            .strict_installer(template)
            .with_client_settings(clients);
        let problems = installer
            .install_with_near_routes(&data, &near)
            .await
            .unwrap()
            .problems;
        assert_eq!(
            problems
                .iter()
                .map(|problem| problem.split('`').nth(1).unwrap())
                .collect::<Vec<_>>(),
            ignored
        );
        assert_eq!(fixture.get("a.org", "/").0, 200);
    }
}

#[tokio::test]
async fn the_next_site_gets_what_the_only_near_host_fails_with_each_version() {
    let far = Backend::start("far");
    let hosts = vec![host(
        "web1",
        1,
        &[route("a.org", "/", "web"), route("b.org", "/", "web")],
    )];
    let data = ProxyData {
        hosts,
        ..ProxyData::default()
    };
    let mut near = with_options(&json!({ "0": { "keepalive": true, "sticky": true } }));
    near.positions
        .insert(data.hosts[0].host.clone(), [0, 1].into());
    let stopped = free_address().ip();
    near.instances = (1..=3)
        .map(|port| instance("web", (stopped, port).into()))
        .collect();
    near.backups = vec![instance("web", far.address)];
    for program in programs() {
        let folder = tempfile::tempdir().unwrap();
        let listen = free_address();
        let nginx = PrivateNginx::start(&program, folder.path(), listen)
            .await
            .unwrap();
        nginx
            .installer(None)
            .install_with_near_routes(&data, &near)
            .await
            .unwrap();
        for name in ["a.org", "b.org"].repeat(8) {
            assert!(
                get(listen, name, "/").1.starts_with("far "),
                "{program:?}: {name}"
            );
        }
    }
}

#[tokio::test]
async fn a_template_that_lacks_a_key_gives_503_for_only_that_route() {
    let fixture = Fixture::new().await;
    let one = Backend::start("one");
    let includes = fixture.folder.path().join("includes");
    std::fs::create_dir(&includes).unwrap();
    std::fs::write(includes.join("office.conf"), "deny all;").unwrap();
    let routes = [
        route("a.org", "/", "web"),
        route("a.org", "/admin/", "needs-newer-proxy"),
        route("b.org", "/", "needs-newer-proxy"),
    ];
    let data = ProxyData {
        hosts: vec![host("web1", 1, &routes)],
        instances: vec![instance("web", one.address)],
        ..ProxyData::default()
    };
    let mut near = json!(NearRoutes::default());
    near["extensions"] = json!({ "web1": {
        "1": { "service": "web", "include": "office" },
        "2": { "redirect": "https://a.org" },
    } });
    let near: NearRoutes = serde_json::from_value(near).unwrap();
    for (template, statuses, problems) in [
        (DEFAULT_TEMPLATE, [200, 403, 403, 308], 0),
        (include_str!("template-0.1.2.j2"), [200, 503, 503, 503], 2),
    ] {
        let mut installer = fixture.strict_installer(template);
        let installed = installer.install_with_near_routes(&data, &near).await;
        assert_eq!(installed.unwrap().problems.len(), problems);
        let requests = [
            ("a.org", "/"),
            ("a.org", "/admin/"),
            ("a.org", "/admin"),
            ("b.org", "/"),
        ];
        assert_eq!(
            requests.map(|(name, path)| fixture.get(name, path).0),
            statuses
        );
    }
}
