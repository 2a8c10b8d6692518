//! Lifetimes, rotations and uses of credentials, end dates, and the audit log. The rules for
//! requests are tested on all routes.

use std::net::SocketAddr;
use std::time::Duration;

use hivemind_api::model::{CredentialDetail, Problems};
use hivemind_test_support::host::{Host, add_second_voter, free_port};
use hivemind_test_support::http::{EventStream, JSON, get, get_until, send_request};
use hivemind_test_support::process::Process;
use hivemind_test_support::wait::until;

/// A voter that serves both APIs, and lets clients without a credential write.
struct Voter {
    host: Host,
    own: SocketAddr,
    consul: SocketAddr,
}

#[derive(Debug)]
struct Route {
    at: SocketAddr,
    method: String,
    path: String,
    /// Whether it needs no credential anywhere.
    is_public: bool,
    needs_admin: bool,
}

impl Voter {
    fn new() -> Self {
        let [own, consul] =
            [free_port(), free_port()].map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
        let host = Host::new();
        let settings = format!(
            "--http-listen {own} --set consul_api.listen={consul} --set http.anonymous=write --set http.max_rate=100000"
        );
        host.set_up(&words(&format!("init --roles host,consul_api {settings}")))
            .success();
        Voter { host, own, consul }
    }

    fn start(&self) -> Process {
        let daemon = self.host.start_daemon();
        until(
            || "Consul's port is closed".to_owned(),
            || hivemind_test_support::blocking_http::get(self.consul, "/"),
        );
        daemon
    }

    fn own_routes(&self) -> Vec<Route> {
        let mut routes = Vec::new();
        for (path, methods) in hivemind_node::http::document()["paths"]
            .as_object()
            .unwrap()
        {
            for (method, operation) in methods.as_object().unwrap() {
                let is_public = operation["security"].as_array().unwrap().is_empty();
                let needs_admin = operation["description"]
                    .as_str()
                    .is_some_and(|text| text.contains("the `admin` permission"));
                routes.push(Route {
                    at: self.own,
                    method: method.to_uppercase(),
                    path: example(path),
                    is_public,
                    needs_admin,
                });
            }
        }
        routes
    }

    fn consul_routes(&self) -> Vec<Route> {
        let route = |route: &hivemind_consul_api::Route| {
            let needs_admin = route.path() == "/v1/agent/maintenance";
            Route {
                at: self.consul,
                method: route.method().to_owned(),
                path: example(route.path()),
                is_public: false,
                needs_admin,
            }
        };
        hivemind_consul_api::routes().iter().map(route).collect()
    }

    fn routes(&self) -> impl Iterator<Item = Route> {
        self.own_routes().into_iter().chain(self.consul_routes())
    }
}

impl Route {
    fn writes(&self) -> bool {
        !matches!(self.method.as_str(), "GET" | "OPTIONS")
    }

    /// Sends the request. Its body is not JSON, so it changes little.
    async fn status(&self, secret: &str) -> u16 {
        let bearer = format!("Bearer {secret}");
        let credential = if self.path.starts_with("/v1/") {
            ("X-Consul-Token", secret)
        } else {
            ("Authorization", bearer.as_str())
        };
        send_request(
            self.at,
            &self.method,
            &self.path,
            &[credential, JSON],
            if self.writes() { "?" } else { "" },
        )
        .await
        .status
    }

    fn assert_logged(&self, log: &str, kind: &str, label: &str) {
        let parts = [
            format!("hivemind::audit::{kind}"),
            format!("method={} path={:?} ", self.method, self.path),
            format!("credential={label:?}"),
        ];
        assert!(
            log.lines()
                .any(|line| parts.iter().all(|part| line.contains(part))),
            "{parts:?}: {log}"
        );
    }
}

fn example(path: &str) -> String {
    path.split('/')
        .map(|part| if part.starts_with('{') { "x" } else { part })
        .collect::<Vec<_>>()
        .join("/")
}

fn words(command: &str) -> Vec<&str> {
    command.split(' ').collect()
}

fn run(host: &Host, command: &str) -> String {
    host.hivemind(&words(command)).success().trim().to_owned()
}

fn show(host: &Host, label: &str) -> CredentialDetail {
    host.hivemind(&["credential", "show", label, "--json"])
        .json()
}

async fn status_of(at: SocketAddr, path: &str, secret: &str) -> u16 {
    send_request(
        at,
        "GET",
        path,
        &[("Authorization", &format!("Bearer {secret}"))],
        "",
    )
    .await
    .status
}

#[tokio::test]
async fn a_credential_for_monitoring_reaches_no_other_route_and_each_refusal_is_logged() {
    let voter = Voter::new();
    for routes in [voter.own_routes(), voter.consul_routes()] {
        // Each daemon has a fresh rate limit for its log.
        let daemon = voter.start();
        run(&voter.host, "grants off --yes");
        let secret = run(&voter.host, "credential create prometheus --monitoring");
        assert_eq!(
            voter
                .host
                .hivemind(&words("credential set prometheus --right read"))
                .status,
            1
        );
        get_until(voter.own, "/api/v1/prometheus/services", |response| {
            response.status == 200
        })
        .await;
        let mut refused = Vec::new();
        for route in routes.iter().filter(|route| !route.is_public) {
            let is_open = [
                "/metrics",
                "/api/v1/prometheus/services",
                "/api/v1/prometheus/members",
            ]
            .contains(&route.path.as_str());
            assert_eq!(
                route.status(&secret).await,
                if is_open { 200 } else { 403 },
                "{route:?}"
            );
            refused.extend((!is_open).then_some(route));
        }
        run(&voter.host, "credential delete prometheus");
        let log = daemon.stop();
        refused
            .iter()
            .for_each(|route| route.assert_logged(&log, "refusal", "prometheus"));
    }
}

#[tokio::test]
async fn each_route_that_writes_is_logged_with_the_credential_and_dropped_lines_are_counted() {
    let voter = Voter::new();
    let daemon = voter.start();
    let label = r#"anna" status=200 \"#;
    let secret = voter
        .host
        .hivemind(&["credential", "create", label, "--right", "admin"])
        .success();
    for _ in 0..500 {
        assert_eq!(get(voter.own, "/api/v1/tokens").await.status, 401);
    }
    for route in voter.routes().filter(Route::writes) {
        route.status(secret.trim()).await;
    }
    let metrics = get(voter.own, "/metrics").await.body;
    let log = daemon.stop();
    for route in voter.routes().filter(Route::writes) {
        route.assert_logged(
            &log,
            if route.needs_admin { "change" } else { "write" },
            label,
        );
    }
    let counts = log
        .lines()
        .filter_map(|line| line.split_once("source=hivemind::audit::refusal lines="));
    let dropped: usize = counts
        .map(|(_, count)| count.parse::<usize>().unwrap())
        .sum();
    assert_eq!(log.matches("status=401").count() + dropped, 500);
    assert!(
        metrics.contains(&format!("\nhivemind_audit_dropped_lines_total {dropped}\n")),
        "{metrics}"
    );
}

#[tokio::test]
async fn a_page_on_another_port_writes_on_no_route() {
    let voter = Voter::new();
    let _daemon = voter.start();
    for route in voter.routes().filter(Route::writes) {
        for header in [
            ("Origin", "http://localhost:3000"),
            ("Sec-Fetch-Site", "same-site"),
        ] {
            assert_eq!(
                send_request(route.at, &route.method, &route.path, &[header], "")
                    .await
                    .status,
                403,
                "{route:?}"
            );
        }
    }
    let behind_proxy = [
        ("Origin", "http://localhost:3000"),
        ("Sec-Fetch-Site", "same-origin"),
    ];
    for headers in [&[("Origin", "http://localhost")][..], &behind_proxy] {
        assert_eq!(
            send_request(voter.own, "PUT", "/api/v1/kv/a", headers, "1")
                .await
                .status,
            200
        );
    }
}

#[tokio::test]
async fn a_lifetime_and_an_overlap_end_on_all_routes_and_streams_without_a_quorum() {
    let voter = Voter::new();
    let _daemon = voter.start();
    let (_second, second_daemon) = add_second_voter(&voter.host);
    let secrets = ["expiring", "rotated"].map(|label| {
        run(
            &voter.host,
            &format!("credential create {label} --right admin"),
        )
    });
    let mut waits = Vec::new();
    for secret in &secrets {
        let stream = EventStream::open(
            voter.own,
            "/api/v1/members",
            &[("Authorization", &format!("Bearer {secret}"))],
        )
        .await
        .unwrap();
        let known = get(voter.consul, "/v1/catalog/service/web").await;
        let path = format!(
            "/v1/catalog/service/web?token={secret}&index={}",
            known.header("x-consul-index").unwrap()
        );
        waits.push((
            stream,
            tokio::spawn(async move { get(voter.consul, &path).await.status }),
        ));
    }
    assert_eq!(status_of(voter.own, "/metrics", &secrets[1]).await, 200);
    let new = run(&voter.host, "credential rotate rotated --overlap 2s");
    run(&voter.host, "credential set expiring --ttl 2s");
    second_daemon.kill();
    voter
        .host
        .poll(&["credential", "list"], |list: &serde_json::Value| {
            list.to_string().contains(r#""expired":true"#)
        });
    for route in voter.routes().filter(|route| !route.is_public) {
        for secret in &secrets {
            assert_eq!(
                route.status(secret).await,
                if route.at == voter.own { 401 } else { 403 },
                "{route:?}"
            );
        }
    }
    assert_eq!(status_of(voter.own, "/metrics", &new).await, 200);
    let service = r#"{"Name":"web","Port":80}"#;
    assert_eq!(
        send_request(
            voter.consul,
            "PUT",
            "/v1/agent/service/register",
            &[],
            service
        )
        .await
        .status,
        200
    );
    for (mut stream, blocking_query) in waits {
        assert_eq!(blocking_query.await.unwrap(), 403);
        while stream.next().await.is_some() {}
    }
}

#[tokio::test]
async fn a_rotation_keeps_the_id_and_an_expired_credential_can_be_renewed() {
    let voter = Voter::new();
    let daemon = voter.start();
    let host = &voter.host;
    let read = async |secret: &str| status_of(voter.own, "/api/v1/kv/a", secret).await;
    run(host, "kv set a 1");
    let created = host.hivemind(&words("credential create shop --right write --ttl 90d"));
    assert!(
        created.stderr.contains("delete all keys") && created.stderr.contains("expires at"),
        "{created:?}"
    );
    let mut secrets = vec![created.success().trim().to_owned()];
    let before = show(host, "shop");
    secrets.extend((0..4).map(|_| run(host, "credential rotate shop")));
    assert_eq!(
        host.hivemind(&words("credential rotate shop")).status,
        1,
        "too many secrets work"
    );
    daemon.stop();
    let _daemon = voter.start();
    let after = show(host, "shop");
    assert!(
        after.credential == before.credential && after.expires_ms > before.expires_ms,
        "{after:?}"
    );
    for secret in &secrets {
        assert_eq!(read(secret).await, 200);
    }
    let last = run(host, "credential rotate shop --overlap 0s");
    for secret in &secrets {
        assert_eq!(read(secret).await, 401);
    }

    run(host, "credential set shop --ttl 1s");
    get_until(voter.own, "/api/v1/events", |response| {
        response.body.contains("credential_revoked")
    })
    .await;
    assert_eq!(read(&last).await, 401);
    assert!(show(host, "shop").expired);
    let lifetime = format!(
        "/api/v1/credentials/{}/lifetime?dry_run=true",
        after.credential.id
    );
    for body in ["{}", r#"{"ttl_s":0}"#, r#"{"ttl_s":1e12}"#, r#"{"ttl":1}"#] {
        assert_eq!(
            send_request(voter.own, "POST", &lifetime, &[JSON], body)
                .await
                .status,
            400,
            "{body}"
        );
    }
    run(host, "credential set shop --ttl never");
    assert_eq!(read(&last).await, 200);
    assert_eq!(read(&secrets[4]).await, 401);

    let grants: Vec<String> = (0..40)
        .map(|number| format!("--grant=read global/{number:060}"))
        .collect();
    let mut command = words("credential create large --ttl 1h");
    command.extend(grants.iter().map(String::as_str));
    host.hivemind(&command).success();
    let large = show(host, "large");
    assert!(
        large.credential.grants.len() == 40 && large.expires_ms.is_some(),
        "{large:?}"
    );
}

#[test]
fn the_voters_learn_and_keep_a_use_on_a_plain_host_and_log_what_it_passes_on() {
    let (voter, daemon) = Host::first_voter();
    let (second, _second_daemon) = add_second_voter(&voter);
    let secret = run(&voter, "credential create anna --right admin --ttl 90d");
    run(&voter, "credential rotate anna");
    run(&voter, "kv set a 1");
    assert_eq!(show(&voter, "anna").last_use, None);
    let host = Host::new();
    host.join(&[&voter.create_token(&[])], "web1").success();
    let host_daemon = host.start_daemon();
    let file = host.path("credential").display().to_string();
    std::fs::write(&file, secret).unwrap();
    host.hivemind(&["kv", "get", "a", "--credential-file", &file])
        .success();
    let is_used = |detail: &CredentialDetail| {
        detail.former_secrets[0]
            .last_use
            .as_ref()
            .is_some_and(|last| last.host == "web1")
    };
    for node in [&voter, &second] {
        node.poll(&words("credential show anna"), is_used);
    }

    host.hivemind(&["token", "create", "--credential-file", &file])
        .success();
    let is_logged = |log: &str| {
        log.lines()
            .any(|line| line.contains("audit::change") && line.contains("credential=\"anna\""))
    };
    let has_line = |node: &Host| is_logged(&std::fs::read_to_string(node.path("log")).unwrap());
    until(
        || voter.log(),
        || (has_line(&voter) || has_line(&second)).then_some(()),
    );
    assert!(is_logged(&host_daemon.stop()));
    daemon.stop();
    let _daemon = voter.start_daemon();
    assert!(show(&voter, "anna").last_use.is_some());
}

#[test]
#[expect(clippy::disallowed_methods, reason = "a certificate has dates")]
fn each_kind_of_end_date_has_a_metric_and_only_a_near_one_is_a_problem() {
    let host = Host::new();
    let now = std::time::SystemTime::now();
    let write_certificate = |days_left: u64| {
        let mut parameters = rcgen::CertificateParams::new(["localhost".to_owned()]).unwrap();
        parameters.not_before = (now - Duration::from_hours(80 * 24)).into();
        parameters.not_after = (now + Duration::from_hours(days_left * 24)).into();
        let key = rcgen::KeyPair::generate().unwrap();
        std::fs::write(
            host.path("own.pem"),
            parameters.self_signed(&key).unwrap().pem() + &key.serialize_pem(),
        )
        .unwrap();
    };
    write_certificate(10);
    host.init_with(&[
        "--set",
        &format!("http.certificate={}", host.path("own.pem").display()),
    ])
    .success();
    let _daemon = host.start_daemon();
    run(&host, r#"credential create a"b --monitoring --ttl 90d"#);
    run(&host, r#"credential rotate a"b"#);
    host.create_token(&[]);
    let metrics = hivemind_test_support::host::send(&host, "GET", "/metrics", "");
    // A test of the server compares this table with its list.
    let section = include_str!("../../../docs/guides/access.md")
        .split("\n## ")
        .find(|section| section.starts_with("Expiry warnings"))
        .unwrap();
    let kinds: Vec<&str> = section
        .lines()
        .filter_map(|line| Some(line.strip_prefix("| `")?.split_once('`')?.0))
        .collect();
    assert!(
        !kinds.is_empty() && metrics.contains(r#"name="a\"b"}"#),
        "{metrics}"
    );
    for kind in kinds {
        assert!(
            metrics.contains(&format!(
                "\nhivemind_expiry_timestamp_seconds{{kind=\"{kind}\""
            )),
            "{kind}: {metrics}"
        );
    }
    let wait_for_problems = |count: usize| {
        let has_count = || {
            let found: Problems =
                serde_json::from_str(&host.hivemind(&["problems", "--json"]).stdout).ok()?;
            (found
                .problems
                .iter()
                .filter(|one| one.problem.kind == "certificate")
                .count()
                == count)
                .then_some(())
        };
        until(|| host.log(), has_count);
    };
    wait_for_problems(1);
    write_certificate(90);
    wait_for_problems(0);
}

#[test]
fn an_adopted_secret_works_and_is_stored_only_as_a_hash() {
    const SECRET: &str = "6f0c1d52-7d11-4000-8000-1b7e7c1d9a01";
    let voter = Voter::new();
    let daemon = voter.start();
    let file = voter.host.path("adopted");
    let adopt = |content: &str| {
        std::fs::write(&file, content).unwrap();
        voter.host.hivemind(&[
            "credential",
            "create",
            "shop",
            "--grant",
            "write global/kv/shop",
            "--secret-file",
            file.to_str().unwrap(),
        ])
    };
    assert_eq!([adopt("").status, adopt("two words").status], [2, 2]);
    adopt(&format!("\u{feff}{SECRET}\r\n")).success();
    assert_eq!(
        adopt(SECRET).status,
        1,
        "two credentials cannot have one secret"
    );
    let set = |key: &str| {
        voter
            .host
            .hivemind(&[
                "kv",
                "set",
                key,
                "1",
                "--credential-file",
                file.to_str().unwrap(),
            ])
            .status
    };
    assert_eq!([set("shop/size"), set("other")], [0, 1]);
    assert!(!daemon.stop().contains(SECRET));
    let mut folders = vec![std::path::PathBuf::from(voter.host.data_dir())];
    while let Some(folder) = folders.pop() {
        for path in std::fs::read_dir(folder)
            .unwrap()
            .map(|entry| entry.unwrap().path())
        {
            if path.is_dir() {
                folders.push(path);
            } else if path.is_file() {
                assert!(
                    !String::from_utf8_lossy(&std::fs::read(&path).unwrap()).contains(SECRET),
                    "{}",
                    path.display()
                );
            }
        }
    }
}

#[test]
fn a_demotion_takes_back_the_grant_that_came_with_the_permission() {
    let (host, _daemon) = Host::first_voter();
    let cases = [
        ("--right admin", "--right read", "read */*"),
        (
            "--right write",
            "--right read --grant write_global/a",
            "read */*, write global/a",
        ),
        ("--right admin", "--right read --revoke admin_*/*", ""),
        (
            "--right write --grant write_global/a",
            "--right read",
            "write global/a",
        ),
        ("--right read --grant admin_*/*", "--right read", "read */*"),
        ("--right read", "--right admin", "read */*"),
        ("--grant write_*/*", "--right read", "write */*"),
    ];
    for (number, (created, change, grants)) in cases.into_iter().enumerate() {
        let label = format!("c{number}");
        for (verb, options) in [("create", created), ("set", change)] {
            // An underscore stands for the space in a grant.
            let options = Vec::from_iter(options.split(' ').map(|word| word.replace('_', " ")));
            let mut command = vec!["credential", verb, &label];
            command.extend(options.iter().map(String::as_str));
            host.hivemind(&command).success();
        }
        let found = show(&host, &label).credential.grants;
        assert_eq!(found.join(", "), grants, "{created}, then {change}");
    }
}
