//! A host that is down stays in all that people and monitoring read, and in nothing that routes
//! traffic.

use std::fs;
use std::net::SocketAddr;

use hivemind_test_support::blocking_http;
use hivemind_test_support::dns::resolve_until;
use hivemind_test_support::host::{Host, free_port, try_send};
use hivemind_test_support::process::Process;
use hivemind_test_support::wait::until;
use serde_json::Value;

use crate::sessions::run;

/// A node with all roles that read services.
struct Reader {
    host: Host,
    dns: SocketAddr,
    consul: SocketAddr,
}

/// What to read, and the texts that it has while `db1` is down. A path with `/v1` first is one of
/// Consul.
const READINGS: [(&str, &[&str]); 13] = [
    ("members", &["db1"]),
    ("member show db1", &["db1", "host", "127.0.0.1"]),
    ("services db", &["192.0.2.7", "5432", "failed at"]),
    (
        "services queue --json --failed",
        &["192.0.2.7:5672", "down_since_ms"],
    ),
    ("configs db1", &["192.0.2.7"]),
    (
        "problems",
        &[
            "`db` has no healthy instance",
            "`queue` has no healthy instance",
        ],
    ),
    (
        "/api/v1/services?down=true",
        &["192.0.2.7:5432", "192.0.2.7:5672", "its host is down"],
    ),
    (
        "/api/v1/prometheus/services",
        &["192.0.2.7:5432", "192.0.2.7:5672", "unreachable"],
    ),
    ("/api/v1/prometheus/members", &["db1", "unreachable"]),
    ("/v1/health/service/db", &["192.0.2.7", "critical"]),
    ("/v1/health/service/queue", &["192.0.2.7", "critical"]),
    ("/v1/health/state/critical", &["db1", "serfHealth"]),
    ("/v1/agent/members", &["db1", "\"Status\":4"]),
];

impl Reader {
    /// The first voter, or a member of the cluster of `voter`.
    fn new(voter: Option<&Host>) -> Self {
        let [dns, consul] = [(); 2].map(|()| SocketAddr::from(([127, 0, 0, 1], free_port())));
        let options = format!(
            "--roles dns_processor,consul_api --set dns_processor.listen={dns} --set consul_api.listen={consul}"
        );
        let options: Vec<&str> = options.split(' ').collect();
        let host = Host::new();
        match voter {
            Some(voter) => host
                .join(
                    &[&[voter.create_token(&options[..2]).as_str()], &options[..]].concat(),
                    "late",
                )
                .success(),
            None => host.init_with(&options).success(),
        };
        Reader { host, dns, consul }
    }

    fn read(&self, what: &str) -> Option<String> {
        if what.starts_with("/v1") {
            return blocking_http::json::<Value>(self.consul, what).map(|json| json.to_string());
        }
        if what.starts_with('/') {
            let (status, body) = try_send(&self.host.path("data/hivemind.sock"), "GET", what, "")?;
            return (status == 200).then_some(body);
        }
        let output = run(&self.host, what);
        (output.status <= 1).then_some(output.stdout)
    }

    fn wait_for(&self, what: &str, condition: impl Fn(&str) -> bool) {
        until(
            || format!("{what} changes from {:?}", self.read(what)),
            || self.read(what).filter(|text| condition(text)),
        );
    }

    fn expect_down(&self) {
        for (what, parts) in READINGS {
            self.wait_for(what, |text| parts.iter().all(|part| text.contains(part)));
        }
        for what in [
            "/api/v1/services",
            "/v1/health/service/db?passing",
            "/v1/health/service/queue?passing",
            "services --json",
        ] {
            assert!(!self.read(what).unwrap().contains("192.0.2.7"), "{what}");
        }
        for name in [
            "db.service.hive A",
            "queue.service.hive A",
            "db1.node.hive A",
        ] {
            resolve_until(self.dns, name, &[]);
        }
        assert_eq!(run(&self.host, "problems --check").status, 1);
    }

    fn expect_up(&self) {
        for name in ["db", "queue"] {
            resolve_until(self.dns, &format!("{name}.service.hive A"), &["192.0.2.7"]);
        }
        self.wait_for("/v1/health/state/critical", |checks| checks == "[]");
        self.wait_for("/api/v1/services?down=true", |list| {
            list.contains("\"total\":2") && !list.contains("down_since_ms")
        });
        self.wait_for("problems", |problems| {
            !problems.contains("healthy instance")
        });
    }

    fn expect_gone(&self) {
        for (what, parts) in READINGS {
            self.wait_for(what, |text| !text.contains(parts[0]));
        }
    }
}

/// Starts `db1`, with one service in a host file and one in the registry.
fn database(voter: &Host, options: &[&str]) -> (Host, Process) {
    let host = Host::new();
    let token = voter.create_token(&[options, &["--grant", "write global/registry"]].concat());
    host.join(&[&[token.as_str()], options].concat(), "db1")
        .success();
    fs::write(
        host.path("hosts.d/db.toml"),
        "addresses = ['192.0.2.7']\n[[service]]\nname = 'db'\nport = 5432\n",
    )
    .unwrap();
    let daemon = host.start_daemon();
    run(&host, "srv set queue one amqp=localhost:5672").success();
    (host, daemon)
}

#[test]
fn a_host_is_shown_as_down_after_restarts_and_on_new_nodes_until_it_returns_or_is_deleted() {
    let voter = Reader::new(None);
    let voter_daemon = voter.host.start_daemon();
    voter.host.poll(&["problems", "--check"], |_: &Value| true);
    let (db, db_daemon) = database(&voter.host, &[]);
    voter.expect_up();
    db_daemon.kill();
    voter.expect_down();

    voter_daemon.kill();
    let _voter_daemon = voter.host.start_daemon();
    voter.expect_down();
    let late = Reader::new(Some(&voter.host));
    let _late_daemon = late.host.start_daemon();
    voter.wait_for("members", |members| members.contains("late"));
    late.expect_down();
    late.wait_for("explain --offline db.service.hive", |text| {
        text.contains("db1") && text.contains("it failed at")
    });

    run(&voter.host, "drain db1 --allow-outage").success();
    voter.wait_for("problems", |problems| {
        !problems.contains("healthy instance")
    });
    late.wait_for("/v1/health/node/db1", |checks| {
        checks.contains("_node_maintenance")
    });
    run(&voter.host, "resume db1").success();
    let db_daemon = db.start_daemon();
    voter.expect_up();
    late.expect_up();

    // With its last instance, even a planned stop costs a service.
    run(&voter.host, "drain db1 --allow-outage").success();
    db_daemon.stop();
    voter.wait_for("/api/v1/problems", |problems| {
        problems.contains("service/db/stopped/db1")
    });
    run(&voter.host, "resume db1").success();
    let db_daemon = db.start_daemon();
    voter.expect_up();
    late.expect_up();

    db_daemon.kill();
    late.expect_down();
    run(&voter.host, "member delete db1 --yes").success();
    voter.expect_gone();
    late.expect_gone();
}

#[test]
fn a_voter_of_a_region_stays_a_member_and_is_shown_like_any_host_that_is_down() {
    let voter = Reader::new(None);
    let _voter_daemon = voter.host.start_daemon();
    let (db, db_daemon) = database(&voter.host, &["--roles", "host", "--regions", "eu"]);
    run(&voter.host, "region create eu --voters 1").success();
    voter.wait_for("region list", |regions| regions.contains("db1"));
    voter.expect_up();
    db_daemon.kill();
    voter.expect_down();
    run(&voter.host, "member show db1").success();
    let _db_daemon = db.start_daemon();
    voter.expect_up();
}

#[test]
fn the_check_does_not_pass_if_no_member_knows_the_services() {
    let voter = Host::new();
    voter.init_with(&["--roles", "host"]).success();
    let _daemon = voter.start_daemon();
    let check = run(&voter, "problems --check");
    assert!(
        check.status == 3 && check.stderr.contains("observer"),
        "{check:?}"
    );
}

#[test]
fn an_instance_outlives_its_daemon_until_its_port_closes_unless_a_setting_forbids_that() {
    let application = std::net::TcpListener::bind("127.0.0.7:0").unwrap();
    let address = application.local_addr().unwrap();
    let voter = Reader::new(None);
    let _voter_daemon = voter.host.start_daemon();
    let strict = Reader::new(Some(&voter.host));
    fs::create_dir_all(strict.host.path("conf.d")).unwrap();
    fs::write(
        strict.host.path("conf.d/strict.toml"),
        "keep_silent_instances = false\n",
    )
    .unwrap();
    let _strict_daemon = strict.host.start_daemon();
    let web = Host::new();
    web.join(&[voter.host.create_token(&[]).as_str()], "web1")
        .success();
    let service = format!(
        "[[service]]\nname = 'web'\nport = {}\ncheck = 'tcp://{address}'\n",
        address.port()
    );
    fs::write(
        web.path("hosts.d/web.toml"),
        format!("addresses = ['127.0.0.7']\n{service}"),
    )
    .unwrap();
    let web_daemon = web.start_daemon();
    voter.wait_for("/api/v1/services", |list| list.contains("\"passing\""));
    resolve_until(strict.dns, "web.service.hive A", &["127.0.0.7"]);

    web_daemon.kill();
    resolve_until(strict.dns, "web.service.hive A", &[]);
    voter.wait_for("/api/v1/services", |list| {
        ["down_since_ms", "\"kept\":true", "\"served\":true"]
            .iter()
            .all(|part| list.contains(part))
    });
    voter.wait_for("problems", |problems| {
        problems.contains("daemons are silent: web1")
    });
    resolve_until(voter.dns, "web.service.hive A", &["127.0.0.7"]);
    voter.wait_for("/v1/health/service/web?passing", |instances| {
        instances == "[]"
    });

    drop(application);
    resolve_until(voter.dns, "web.service.hive A", &[]);
    voter.wait_for("/api/v1/services", |list| !list.contains("127.0.0.7"));
    voter.wait_for("problems", |problems| {
        !problems.contains("daemons are silent")
    });
}
