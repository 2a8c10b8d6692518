//! `hivemind run --rollout` with real daemons. The application of a host is a file, and its check
//! passes if that says `good`.

use std::fs;
use std::net::TcpListener;
use std::process::Stdio;

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::dns::addresses;
use hivemind_test_support::host::{Host, free_port, instance, send};
use hivemind_test_support::process::Process;
use hivemind_test_support::wait::until;
use serde_json::Value;

use crate::runs::{Cluster, assert_fails};

pub(crate) const ROLLOUT: &str =
    "--rollout web --drain-time 0s --drain-timeout 0s --min-healthy 100ms --watch-time 0";

/// Adds an instance of `web`, and returns its name with the port.
pub(crate) fn add_instance(cluster: &Cluster, host: &Host, name: &str) -> String {
    let file = cluster.voter.path(name).display().to_string();
    fs::write(&file, "good").unwrap();
    let port = free_port().to_string();
    let check = format!("grep good {file} || {{ cat {file}; exit 2; }}");
    let options = [
        "--port",
        &port,
        "--address",
        "192.0.2.1",
        "--check-interval",
        "1h",
        "--check-timeout",
        "1m",
    ];
    host.hivemind(
        &[
            &["service", "create", "web"],
            &options[..],
            &["--", "/bin/sh", "-c", &check],
        ]
        .concat(),
    )
    .success();
    cluster
        .voter
        .poll(&["runs", "hosts", name], |host: &Value| {
            host["services"][0] == "web"
        });
    format!("web:{port}")
}

/// A script that installs a release, and notes its host.
pub(crate) fn install(cluster: &Cluster, release: &str) -> String {
    format!(
        "cd {}; host=${{HIVEMIND_SUBJECT%%.*}}; echo {release} > $host; echo $host >> touched",
        cluster.voter.path("").display()
    )
}

pub(crate) fn roll_out(cluster: &Cluster, options: &str, release: &str) -> CommandOutput {
    cluster.run(&format!("{ROLLOUT} {options}"), &install(cluster, release))
}

/// The hosts that have installed a release since the last call.
pub(crate) fn take_touched(cluster: &Cluster) -> String {
    let touched = fs::read_to_string(cluster.voter.path("touched")).unwrap_or_default();
    fs::write(cluster.voter.path("touched"), "").unwrap();
    touched.trim().replace('\n', " ")
}

/// Waits until the instances have these statuses, in any order.
pub(crate) fn wait_for_statuses(cluster: &Cluster, sorted: &str) {
    cluster.voter.poll(&["services", "web"], |list: &Value| {
        let mut statuses: Vec<&str> = list["services"]
            .as_array()
            .unwrap()
            .iter()
            .map(|one| one["status"].as_str().unwrap())
            .collect();
        statuses.sort_unstable();
        statuses.join(" ") == sorted
    });
}

#[test]
fn an_instance_that_has_lost_its_listener_is_no_substitute() {
    let cluster = Cluster::new();
    let (web1, _daemon) = cluster.start("web1");
    let (web2, _daemon) = cluster.start("web2");
    add_instance(&cluster, &web1, "web1");
    let port = free_port();
    let listener = TcpListener::bind(("127.0.0.1", port)).unwrap();
    let create = format!(
        "service create web --port {port} --address 127.0.0.1 --check tcp://127.0.0.1:{port} --check-interval 1h"
    );
    web2.hivemind(&create.split(' ').collect::<Vec<_>>())
        .success();
    wait_for_statuses(&cluster, "passing passing");
    drop(listener);
    cluster.voter.poll(&["services", "web"], |list: &Value| {
        list.to_string().contains("lost_listener")
    });
    assert_fails(
        &roll_out(&cluster, "--on web1", "good"),
        1,
        "the last healthy instance",
    );
    assert_eq!(take_touched(&cluster), "");
}

#[test]
fn a_broken_release_touches_one_host_and_the_next_rollout_starts_there() {
    let cluster = Cluster::new();
    let (web1, _daemon) = cluster.start("web1");
    let (web2, daemon) = cluster.start("web2");
    let spare = add_instance(&cluster, &web1, "web1");
    add_instance(&cluster, &web1, "web1");
    add_instance(&cluster, &web2, "web2");
    web1.hivemind(&[
        "service",
        "drain",
        &spare,
        "--reason",
        "rollout 1.1",
        "--allow-outage",
    ])
    .success();
    wait_for_statuses(&cluster, "draining passing passing");
    assert_fails(
        &roll_out(&cluster, "--at-once 2", "good"),
        1,
        "lower --at-once",
    );

    assert_fails(
        &roll_out(&cluster, "--on web2 --healthy-timeout 2s", "no database"),
        1,
        "web stays drained",
    );
    drop(daemon);
    let _daemon = web2.start_daemon();
    cluster.voter.poll(&["problems"], |problems: &Value| {
        problems.to_string().contains("a rollout has left")
    });
    assert_fails(
        &roll_out(&cluster, "--on web1", "good"),
        1,
        "the last healthy instance",
    );
    assert_fails(
        &roll_out(&cluster, "--healthy-timeout 4s", "no database"),
        1,
        "2: no database",
    );
    assert_eq!(take_touched(&cluster), "web2 web2");
    wait_for_statuses(&cluster, "draining draining passing");

    // The second rollout waits for the first one, although it has another domain.
    let first = cluster.detach(ROLLOUT, &install(&cluster, "good"));
    assert!(
        roll_out(&cluster, "--domain other", "good")
            .success()
            .contains(&format!("by an operator: {spare}"))
    );
    assert_eq!(take_touched(&cluster), "web2 web1 web1 web2");
    assert_eq!(
        cluster.wait_for(&first, "done done")["run"]["rollout"],
        "web"
    );
    wait_for_statuses(&cluster, "draining passing passing");

    assert_fails(
        &cluster.run(&format!("{ROLLOUT} --on web2"), "exit 3"),
        1,
        "exit status 3",
    );
    wait_for_statuses(&cluster, "draining draining passing");
    let of_host = web2.hivemind(&["resume"]);
    assert!(of_host.stderr.contains("service resume web"), "{of_host:?}");
    let resumed = web2.hivemind(&["service", "resume", "web"]).success();
    assert!(resumed.starts_with("resumed web"), "{resumed}");
    wait_for_statuses(&cluster, "draining passing passing");

    send(
        &cluster.voter,
        "PUT",
        "/srv/web/outside",
        &instance("outside", "http://192.0.2.9:80"),
    );
    web2.hivemind(&["service", "create", "web", "--port", "81"])
        .success();
    wait_for_statuses(&cluster, "draining passing passing unchecked unchecked");
    let refused = roll_out(&cluster, "", "good");
    assert_fails(&refused, 1, "none for web:81 on web2");
    assert_fails(&refused, 1, "/srv/web/outside");
    assert_eq!(take_touched(&cluster), "");
}

#[test]
fn a_rollout_of_the_root_service_survives_the_daemon_and_keeps_the_drain_of_an_operator() {
    let cluster = Cluster::new();
    let socket = cluster.voter.path("service.sock");
    let settings = cluster.voter.path("commands.toml");
    let allow = |method: &str| {
        fs::write(
            &settings,
            format!(
                "name = \"web1\"\n[commands]\nallow = [\"{method}={}\"]\n",
                cluster.key
            ),
        )
        .unwrap()
    };
    allow("backup");
    let mut service = cluster.voter.hivemind_command();
    service
        .arg("serve-commands")
        .arg("--socket")
        .arg(&socket)
        .arg("--settings")
        .arg(&settings)
        .arg("--data-dir");
    let _service = Process::spawn(
        service
            .arg(cluster.voter.path("service"))
            .stderr(Stdio::null()),
    );
    let web1 = cluster.add("web1", &format!("service = \"{}\"", socket.display()));
    until(
        || "the service does not listen".to_owned(),
        || socket.metadata().ok(),
    );
    let daemon = web1.start_daemon();
    add_instance(&cluster, &web1, "web1");
    let options = format!("{ROLLOUT} --allow-outage");
    assert_fails(
        &cluster.run(&format!("{options} --method backup"), "true"),
        1,
        "add \"rollout=",
    );
    allow("shellcommand");

    // Without a substitute, nothing would be drained.
    let substitute = instance("outside", "http://192.0.2.9:80");
    send(&cluster.voter, "PUT", "/srv/web/outside", &substitute);
    wait_for_statuses(&cluster, "passing unchecked");
    let cancelled = cluster.detach("--rollout web --drain-time 1h", &cluster.gated_script());
    wait_for_statuses(&cluster, "draining unchecked");
    cluster
        .voter
        .hivemind(&["runs", "cancel", &cancelled])
        .success();
    cluster.wait_for(&cancelled, "cancelled");
    wait_for_statuses(&cluster, "passing unchecked");

    let id = cluster.detach(&options, &cluster.gated_script());
    until(
        || "the command does not start".to_owned(),
        || cluster.voter.path("starts").metadata().ok(),
    );
    web1.hivemind(&[
        "service",
        "drain",
        "web",
        "--reason",
        "new disk",
        "--allow-outage",
    ])
    .success();
    drop(daemon);
    fs::write(cluster.voter.path("go"), "").unwrap();
    let _daemon = web1.start_daemon();
    assert_eq!(
        cluster.wait_for(&id, "done")["targets"][0]["exit_status"],
        0
    );
    assert_eq!(cluster.starts(), 1);
    cluster.voter.poll(&["services", "web"], |list: &Value| {
        list.to_string().contains("new disk")
    });

    // The drain outlasts an instance that the release removes.
    let remove = format!(
        "{} --config {} service delete web",
        env!("CARGO_BIN_EXE_hivemind"),
        web1.path("node.toml").display()
    );
    assert_fails(
        &cluster.run(&format!("{options} --healthy-timeout 1ms"), &remove),
        1,
        "no instance",
    );
    assert_eq!(
        cluster.run("--rollout web --dry-run", "true").success(),
        "web1\n"
    );
    let resumed = web1.hivemind(&["service", "resume", "web"]).success();
    assert!(resumed.starts_with("resumed web"), "{resumed}");
    cluster
        .voter
        .poll(&["runs", "hosts", "web1"], |host: &Value| {
            host["services"][0].is_null()
        });
}

#[test]
fn a_rollout_and_a_drain_name_a_dns_server_that_has_failed() {
    let cluster = Cluster::new();
    let (web1, _daemon) = cluster.start("web1");
    let dns = Host::new();
    let token = cluster
        .voter
        .create_token(&["--roles", "host,dns_processor"]);
    let port = free_port();
    let listen = format!("dns_processor.listen=127.0.0.1:{port}");
    dns.join(
        &[&token, "--roles", "host,dns_processor", "--set", &listen],
        "dns1",
    )
    .success();
    let dns_daemon = dns.start_daemon();
    add_instance(&cluster, &web1, "web1");
    until(
        || "dns1 does not answer".to_owned(),
        || addresses(port, "web.service.hive")?.pop(),
    );
    dns_daemon.kill();
    cluster
        .voter
        .poll(&["members", "--failed"], |list: &Value| {
            list["failed"][0]["name"] == "dns1"
        });
    wait_for_statuses(&cluster, "passing");

    let (web2, _daemon) = cluster.start("web2");
    add_instance(&cluster, &web2, "web2");
    wait_for_statuses(&cluster, "passing passing");
    assert!(roll_out(&cluster, "", "good").success().contains("dns1"));
    let drained = web1.hivemind(&["drain", "--wait", "--allow-outage"]);
    assert!(
        drained.status == 0 && drained.stderr.contains("dns1"),
        "{drained:?}"
    );
}

#[test]
fn a_replacement_stops_each_command_that_has_not_started_and_begins_with_changed_hosts() {
    let cluster = Cluster::new();
    let (web1, _one) = cluster.start("web1");
    let (web2, _two) = cluster.start("web2");
    add_instance(&cluster, &web1, "web1");
    add_instance(&cluster, &web2, "web2");
    wait_for_statuses(&cluster, "passing passing");
    roll_out(&cluster, "--on web2", "good").success();
    let slow = cluster.detach("--rollout web --drain-time 1h", &install(&cluster, "bad"));
    wait_for_statuses(&cluster, "draining passing");
    let queued = roll_out(&cluster, "--detach", "bad");
    assert!(
        queued.stderr.contains(&slow) && queued.stderr.contains("--replace"),
        "{queued:?}"
    );
    assert_eq!(take_touched(&cluster), "web2");

    let rollback = roll_out(&cluster, "--replace", "good");
    assert!(
        rollback
            .stderr
            .contains(&format!("cancelled run {slow} on")),
        "{rollback:?}"
    );
    rollback.success();
    assert_eq!(take_touched(&cluster), "web2 web1");
    cluster.wait_for(&slow, "cancelled cancelled");

    // A command that has started ends, but its release gets no clients.
    let started = cluster.detach(ROLLOUT, &cluster.gated_script());
    until(
        || "the command does not start".to_owned(),
        || cluster.voter.path("starts").metadata().ok(),
    );
    let rollback = cluster.detach(&format!("{ROLLOUT} --replace"), "true");
    fs::write(cluster.voter.path("go"), "").unwrap();
    cluster.wait_for(&rollback, "done done");
    assert_eq!(
        cluster.wait_for(&started, "done cancelled")["targets"][0]["exit_status"],
        0
    );
    let log = cluster
        .voter
        .hivemind(&["runs", "logs", &started, "web1"])
        .success();
    assert!(log.contains("staying drained"), "{log}");
    wait_for_statuses(&cluster, "passing passing");
}

#[test]
fn a_host_that_catches_up_stays_drained_until_no_turn_follows_or_it_is_needed() {
    let cluster = Cluster::new();
    let (web1, _one) = cluster.start("web1");
    let (web2, mut daemon) = cluster.start("web2");
    add_instance(&cluster, &web1, "web1");
    add_instance(&cluster, &web2, "web2");
    for is_cancelled in [true, false] {
        wait_for_statuses(&cluster, "passing passing");
        daemon.stop();
        let options = format!("{ROLLOUT} --allow-outage");
        let first = cluster.detach(&options, "true");
        // This command keeps the second turn of web2 waiting.
        let between = cluster.detach("--on web2 --retry", "sleep 600");
        let second = cluster.detach(&options, "true");
        cluster.wait_for(&second, "done waiting");
        daemon = web2.start_daemon();
        cluster.wait_for(&first, "done done");
        cluster.wait_for(&between, "running");
        wait_for_statuses(&cluster, "draining passing");
        let cancel = |id: &str| cluster.voter.hivemind(&["runs", "cancel", id]).success();
        if is_cancelled {
            daemon.stop();
            cancel(&second);
            daemon = web2.start_daemon();
        } else {
            web1.hivemind(&["drain", "--allow-outage"]).success();
        }
        cluster.voter.poll(&["services", "web"], |list: &Value| {
            list["services"][1]["status"] == "passing"
        });
        cancel(&between);
    }
}

/// No host allows the key, so even a faulty product cannot reboot this machine.
#[test]
fn a_reboot_protects_votes_and_tags_and_never_waits_for_an_absent_host() {
    let cluster = Cluster::new();
    let db1 = cluster.add("db1", "");
    let db2 = cluster.add("db2", "");
    let _one = db1.start_daemon();
    let two = db2.start_daemon();
    let create = ["service", "create", "web", "--port", "5432"];
    db1.hivemind(&[&create[..], &["--tag", "primary"]].concat())
        .success();
    db2.hivemind(&create).success();
    wait_for_statuses(&cluster, "unchecked unchecked");
    let refused = cluster.run("--reboot --all", "true");
    assert_fails(
        &refused,
        1,
        "db1 has the last healthy instance of web with the tag primary",
    );
    assert_fails(&refused, 1, "needs the vote");
    assert_fails(
        &cluster.run("--reboot --all --at-once 2", "true"),
        2,
        "--at-once",
    );
    assert_fails(
        &cluster.run("--reboot --on db2", "true"),
        1,
        "--allow-unchecked",
    );
    let reboot = || cluster.run("--reboot --on db2 --allow-unchecked", "true");
    assert_fails(&reboot(), 1, "does not allow");
    two.stop();
    assert_fails(&reboot(), 1, "db2: expired");
}

#[test]
fn a_rollout_leaves_no_tag_without_an_instance_unless_that_is_allowed() {
    let cluster = Cluster::new();
    let hosts = ["web1", "web2"].map(|name| cluster.start(name));
    for ((host, _), tag) in hosts.iter().zip(["primary", "v1"]) {
        let port = free_port().to_string();
        let options = ["--port", &port, "--address", "192.0.2.1", "--tag", tag];
        host.hivemind(
            &[
                &["service", "create", "web"],
                &options[..],
                &["--", "/bin/true"],
            ]
            .concat(),
        )
        .success();
    }
    wait_for_statuses(&cluster, "passing passing");
    for name in ["web1", "web2"] {
        cluster
            .voter
            .poll(&["runs", "hosts", name], |host: &Value| {
                host["services"][0] == "web"
            });
    }
    let last = "last healthy instance of web with the tag primary";
    let refused = roll_out(&cluster, "", "good");
    assert_fails(&refused, 1, last);
    assert_fails(&refused, 1, "nothing was run");

    // This credential cannot list the services, so the hosts decide.
    let grant = ["--grant", "write global/runs"];
    let credential = crate::sessions::credential(&cluster.voter, "deployer", &grant);
    let deployer = format!("{credential} --endpoint http://{}", cluster.http);
    assert_fails(
        &roll_out(&cluster, &format!("--on web1 {deployer}"), "good"),
        1,
        last,
    );
    roll_out(&cluster, &format!("--on web2 {deployer}"), "good").success();
    assert_eq!(take_touched(&cluster), "web2");

    let allowed = roll_out(&cluster, "--on web1 --allow-outage", "good").success();
    assert!(allowed.contains("drained web:"), "{allowed}");
}
