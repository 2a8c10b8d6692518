//! A real Prometheus scrapes only the voters, with the settings of the manual, and with the rules
//! and the dashboard of the release.

use std::collections::BTreeSet;
use std::fs;

use hivemind_test_support::host::Host;
use hivemind_test_support::network::Family;
use hivemind_test_support::process::Process;
use hivemind_test_support::time_limit::TimedCommand as _;
use hivemind_test_support::wait::until;
use serde_json::Value;

use crate::cluster::{Cluster, VOTERS};
use crate::disk_failures::{free_disk, leave_free, mount_disk};

const MANUAL: &str = include_str!("../../../docs/guides/monitoring.md");
const RULES: &str = include_str!("../../../hivemind-node/packaging/monitoring/alerts.yml");
const DASHBOARD: &str = include_str!("../../../hivemind-node/packaging/monitoring/dashboard.json");

/// All alerts that page, and those about the faults of this test. Others depend on the speed and
/// the disk of the machine.
const WATCHED_ALERTS: &str = r#"ALERTS{alertstate="firing", severity="critical"}
    or ALERTS{alertstate="firing", alertname=~"Hivemind(ConsumerStuck|NoBackup|StateUnknown)", part!~"problems|groups"}"#;

/// The first block of code in this language, for the network of this test.
fn from_manual(language: &str) -> String {
    MANUAL
        .split("```")
        .find_map(|block| block.strip_prefix(language))
        .unwrap()
        .replace("192.0.2.", "10.0.0.")
}

struct Prometheus {
    _process: Process,
    host: Host,
}

impl Prometheus {
    /// Only the intervals and the delays of the rules are shorter than in production.
    fn start(host: Host) -> Self {
        let rules: Vec<&str> = RULES
            .lines()
            .map(|line| {
                if line.starts_with("        for: ") {
                    "        for: 1s"
                } else {
                    line
                }
            })
            .collect();
        fs::write(host.path("alerts.yml"), rules.join("\n")).unwrap();
        let config = format!(
            "global: {{ scrape_interval: 2s, evaluation_interval: 1s }}{}",
            from_manual("yaml")
        );
        fs::write(host.path("prometheus.yml"), config).unwrap();
        let mut command = host.namespaces.command("prometheus");
        command
            .arg("--config.file")
            .arg(host.path("prometheus.yml"))
            .arg("--storage.tsdb.path")
            .arg(host.path("data"));
        command.arg("--web.listen-address=127.0.0.1:9090");
        Prometheus {
            _process: Process::with_log(&mut command, host.path("log")),
            host,
        }
    }

    /// `None` if Prometheus does not run yet, or refuses the query.
    fn query(&self, query: &str) -> Option<Vec<Value>> {
        let mut curl = self.host.namespaces.command("curl");
        curl.args([
            "--silent",
            "--noproxy",
            "*",
            "http://127.0.0.1:9090/api/v1/query",
            "--data-urlencode",
            &format!("query={query}"),
        ]);
        let response: Value = serde_json::from_slice(&curl.timed_output().unwrap().stdout).ok()?;
        response["data"]["result"].as_array().cloned()
    }

    fn wait_for_data(&self, query: &str) {
        let has_number = |series: &Vec<Value>| series.iter().any(|one| one["value"][1] != "NaN");
        until(
            || {
                format!(
                    "{query} has data: {:?}\n{}",
                    self.query(query),
                    self.host.log()
                )
            },
            || self.query(query).filter(has_number),
        );
    }

    fn wait_for_all_voters(&self, condition: &str) {
        self.wait_for_data(&format!("count({condition}) == {VOTERS}"));
    }

    /// Waits until exactly these alerts fire. Each has its name, and what it is about.
    fn wait_for_alerts(&self, expected: &[&str]) {
        let describe = |alert: &Value| {
            let labels = [
                "alertname",
                "host",
                "service",
                "group",
                "part",
                "region",
                "consumer",
            ];
            labels
                .iter()
                .filter_map(|label| alert["metric"][label].as_str())
                .collect::<Vec<_>>()
                .join(" ")
        };
        let firing = || {
            Some(
                self.query(WATCHED_ALERTS)?
                    .iter()
                    .map(describe)
                    .collect::<BTreeSet<_>>(),
            )
        };
        let expected: BTreeSet<String> = expected
            .iter()
            .map(|alert| format!("Hivemind{alert}"))
            .collect();
        until(
            || format!("{expected:?} fire, not {:?}", firing()),
            || firing().filter(|firing| *firing == expected),
        );
    }

    fn check_dashboard(&self) {
        let dashboard: Value = serde_json::from_str(DASHBOARD).unwrap();
        for panel in dashboard["panels"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|panel| panel["type"] != "row")
            // These need a proxy with requests, which this cluster lacks.
            .filter(|panel| panel["fieldConfig"]["defaults"]["noValue"].is_null())
        {
            for target in panel["targets"].as_array().unwrap() {
                self.wait_for_data(
                    &target["expr"]
                        .as_str()
                        .unwrap()
                        .replace("$job", "hivemind")
                        .replace("$__rate_interval", "5m"),
                );
            }
        }
    }
}

fn listen_for_metrics(host: &Host) {
    fs::create_dir(host.path("conf.d")).unwrap();
    fs::write(host.path("conf.d/metrics.toml"), from_manual("toml")).unwrap();
}

/// Only h1 knows the services, so the other voters must ask it.
fn voters_with_one_observer() -> Cluster {
    let mut cluster = Cluster::with_prepared_hosts(1, Family::V4, listen_for_metrics);
    for number in 2..=VOTERS {
        let host = Host::in_network(&cluster.network, number, Family::V4);
        listen_for_metrics(&host);
        let token = cluster.hosts[0].create_token(&["--voter", "--roles", "host"]);
        host.set_up(&["join", &token, "--voter", "--roles", "host"])
            .success();
        cluster.daemons.push(Some(host.start_daemon()));
        cluster.hosts.push(host);
    }
    cluster
}

fn succeed(host: &Host, command: &str) {
    let arguments: Vec<&str> = command.split(' ').collect();
    until(
        || format!("{:?}", host.hivemind(&arguments)),
        || (host.hivemind(&arguments).status == 0).then_some(()),
    );
}

#[test]
fn the_alerts_for_the_main_faults_fire_and_end_and_the_dashboard_has_data() {
    let mut cluster = voters_with_one_observer();
    let [regional, database, ephemeral, monitor] =
        [4, 5, 6, 7].map(|number| Host::in_network(&cluster.network, number, Family::V4));
    let prometheus = Prometheus::start(monitor);
    let first = &cluster.hosts[0];
    mount_disk(&regional, "160m");
    regional
        .set_up(&[
            "join",
            &first.create_token(&["--regions", "eu"]),
            "--regions",
            "eu",
        ])
        .success();
    database
        .set_up(&["join", &first.create_token(&[])])
        .success();
    ephemeral
        .set_up(&["join", &first.create_token(&["--ephemeral"])])
        .success();
    let [regional_daemon, database_daemon, ephemeral_daemon] =
        [&regional, &database, &ephemeral].map(Host::start_daemon);
    succeed(&database, "service create db --port 5432");
    succeed(first, "service create web --port 80 --check-ttl 1h");
    succeed(first, "service report web --status passing");
    succeed(first, "region create eu --voters 1");
    succeed(first, "stream create orders --region eu");
    succeed(first, "consumer create orders billing --region eu");
    succeed(
        first,
        "consumer create orders idle --region eu --filter other",
    );
    prometheus
        .wait_for_all_voters(r#"hivemind_service_instances{service="db", state="healthy"} == 1"#);
    prometheus
        .wait_for_all_voters(r#"hivemind_group_tolerated_failures{group="control plane"} == 1"#);
    prometheus.wait_for_alerts(&["NoBackup"]);
    succeed(
        first,
        &format!("backup {}", first.path("cluster.backup").display()),
    );
    succeed(first, "kv put a 1");
    prometheus.wait_for_all_voters("hivemind_last_backup_timestamp_seconds > 0");
    prometheus.check_dashboard();

    first
        .hivemind_with_input(
            &["stream", "append", "orders", "created", "--region", "eu"],
            "1",
        )
        .success();
    succeed(first, "service report web --status failing");
    leave_free(&regional, 7);
    ephemeral_daemon.kill();
    database_daemon.kill();
    prometheus.wait_for_alerts(&[
        "HostDown h5",
        "ServiceLost web",
        "DiskFull h4",
        "ConsumerStuck eu billing",
    ]);
    prometheus.wait_for_all_voters(
        r#"hivemind_problem{id="service/db/unhealthy", cause="host/h5/down"}"#,
    );
    prometheus.wait_for_all_voters(r#"hivemind_host_down{host="h6", ephemeral="true"}"#);
    prometheus.wait_for_all_voters(r#"hivemind_disk_free_bytes{host="h4"} < 8 * 2^20"#);

    free_disk(&regional);
    let _database_daemon = database.start_daemon();
    succeed(first, "service report web --status passing");
    succeed(
        first,
        "stream watch orders --region eu --consumer billing --ack --count 1",
    );
    prometheus.wait_for_alerts(&[]);

    regional_daemon.kill();
    cluster.daemons[0] = None;
    cluster.daemons[1] = None;
    prometheus.wait_for_alerts(&[
        "QuorumLost control plane",
        "StateUnknown services",
        "StateUnknown region eu",
    ]);
    prometheus.wait_for_data(r#"count(hivemind_group_has_quorum == 0) == 3 and count(hivemind_host_down{ephemeral="false"}) == 3"#);
    let _daemons = [first, &cluster.hosts[1], &regional].map(|host| host.spawn_daemon(&[]));
    prometheus.wait_for_alerts(&[]);
}
