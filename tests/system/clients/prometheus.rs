//! Prometheus finds its targets through the HTTP API, and accepts the metrics and the alert rules.

use std::collections::BTreeSet;
use std::io::Write as _;
use std::process::{Command, Stdio};

use hivemind_test_support::cluster::{Cluster, loopback};
use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::{Host, free_port, instance, send};
use hivemind_test_support::http::get;
use hivemind_test_support::time_limit::{TimedChild as _, TimedCommand as _};
use hivemind_test_support::wait::until;
use serde_json::Value;

#[test]
fn prometheus_discovers_services_and_members() {
    let host = Host::new();
    let http = format!("127.0.0.1:{}", free_port());
    host.set_up(&["init", "--roles", "host,observer", "--http-listen", &http])
        .success();
    std::fs::write(
        host.path("hosts.d/web.toml"),
        "addresses = [\"127.0.0.1\"]\n[[service]]\nname = \"web\"\nport = 9\n",
    )
    .unwrap();
    let _daemon = host.start_daemon();
    send(
        &host,
        "PUT",
        "/srv/dm/host1",
        &instance("host1", "http://user:secret@localhost:7/"),
    );
    // Prometheus asks again only after a minute.
    let is_listed = |services: &Value| {
        services["services"]
            .as_array()
            .is_some_and(|services| services.len() == 2)
    };
    host.poll(&["services"], is_listed);

    // The manual has this configuration.
    let manual = include_str!("../../../docs/guides/monitoring.md");
    let (_, services) = manual.split_once("  - job_name: services\n").unwrap();
    let services = services.split("```").next().unwrap();
    let members = services
        .replace(
            "/services",
            &format!("/members?port={}", http.rsplit(':').next().unwrap()),
        )
        .replace("_service]", "_member]")
        .replace("_host]", "_state]");
    let jobs = format!(
        "scrape_configs:\n  - job_name: services\n{services}  - job_name: members\n{members}"
    );
    std::fs::write(
        host.path("prometheus.yml"),
        jobs.replace("127.0.0.1:6553", &http),
    )
    .unwrap();
    let at = format!("127.0.0.1:{}", free_port());
    let mut prometheus = Command::new("prometheus");
    prometheus.arg(format!(
        "--config.file={}",
        host.path("prometheus.yml").display()
    ));
    prometheus
        .arg(format!(
            "--storage.tsdb.path={}",
            host.path("metrics").display()
        ))
        .arg(format!("--web.listen-address={at}"));
    let mut prometheus = prometheus
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let targets = || {
        let output = Command::new("curl")
            .args(["-s", &format!("http://{at}/api/v1/targets")])
            .timed_output()
            .unwrap();
        let found: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        let text = |target: &Value, label: &str| {
            target["labels"][label]
                .as_str()
                .unwrap_or_default()
                .to_owned()
        };
        let targets = found["data"]["activeTargets"]
            .as_array()
            .cloned()
            .unwrap_or_default();
        let mut targets: Vec<_> = targets
            .iter()
            .map(|target| ["job", "instance", "service", "host"].map(|label| text(target, label)))
            .collect();
        targets.sort();
        targets
    };
    let expected = [
        ["members", http.as_str(), "eu1", "reachable"],
        ["services", "127.0.0.1:7", "dm", "eu1"],
        ["services", "127.0.0.1:9", "web", "eu1"],
    ];
    let found = std::panic::catch_unwind(|| {
        until(
            || format!("the targets are {expected:?}, not {:?}", targets()),
            || (targets() == expected).then_some(()),
        )
    });
    prometheus.kill().unwrap();
    prometheus.timed_wait();
    assert!(found.is_ok());
}

#[tokio::test]
async fn metrics_are_valid_for_prometheus() {
    let cluster = Cluster::bootstrap(loopback()).await;
    let _host = cluster.host("web1", 80).await;
    let response = get(cluster.at, "/metrics").await;
    assert!(response.body.contains("hivemind_members 2"), "{response:?}");
    let mut promtool = Command::new("promtool");
    let promtool = promtool
        .args(["check", "metrics"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let mut child = promtool
        .spawn()
        .expect("promtool is installed (prometheus)");
    child
        .stdin
        .take()
        .unwrap()
        .write_all(response.body.as_bytes())
        .unwrap();
    let output = child.timed_output();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
}

#[test]
fn each_alert_passes_its_test_and_is_in_the_manual() {
    let mut promtool = Command::new("promtool");
    promtool.current_dir(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../tests/system/clients"
    ));
    CommandOutput::new(
        &promtool
            .args(["test", "rules", "alert_tests.yml", "backup_alert_tests.yml"])
            .timed_output()
            .unwrap(),
    )
    .success();

    let tests = concat!(
        include_str!("alert_tests.yml"),
        include_str!("backup_alert_tests.yml")
    );
    let rules = include_str!("../../../hivemind-node/packaging/monitoring/alerts.yml");
    let manual = include_str!("../../../docs/reference/metrics.md");
    let names_after = |text: &'static str, start: &str| -> BTreeSet<&str> {
        text.split(start)
            .skip(1)
            .filter_map(|rest| {
                rest.split(|c: char| !c.is_alphanumeric() && c != '_')
                    .next()
            })
            .collect()
    };
    let alerts = names_after(rules, "- alert: Hivemind");
    assert_eq!(alerts.len(), rules.matches("- alert:").count());
    assert_eq!(alerts, names_after(tests, "alertname=\"Hivemind"));
    // The tests invent their series, so they would pass with a metric that no node has.
    let exported = names_after(manual, "| `hivemind_");
    for metric in names_after(rules, "hivemind_") {
        assert!(
            exported.contains(metric.trim_end_matches("_bucket")),
            "{metric}"
        );
    }
}
