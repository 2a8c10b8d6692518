//! Rollouts with releases that fail late, with broken hosts, and on a single host. As in
//! [`crate::rollouts`], an application is a file that must say `good`.

use std::fs;
use std::net::{TcpListener, TcpStream};

use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::process::Process;
use hivemind_test_support::time_limit::when_readable;
use hivemind_test_support::wait::{TIMEOUT, until};
use serde_json::Value;

use crate::rollouts::{ROLLOUT, install, roll_out, take_touched, wait_for_statuses};
use crate::runs::{Cluster, assert_fails};

/// Registers an instance of `web` whose check reads the file with its id. It has no port if `port`
/// is empty.
fn create(cluster: &Cluster, host: &Host, id: &str, port: &str) {
    set_release(cluster, id, "good");
    let check = format!("grep good {} || exit 2", cluster.voter.path(id).display());
    let mut arguments = vec!["service", "create", "web", "--id", id];
    if !port.is_empty() {
        arguments.extend(["--port", port, "--address", "127.0.0.1"]);
    }
    arguments.extend(["--check-interval", "1s", "--check-timeout", "1m"]);
    arguments.extend(["--", "/bin/sh", "-c", &check]);
    host.hivemind(&arguments).success();
}

/// A check must never read a half-written file.
fn set_release(cluster: &Cluster, id: &str, release: &str) {
    fs::write(cluster.voter.path("next"), release).unwrap();
    fs::rename(cluster.voter.path("next"), cluster.voter.path(id)).unwrap();
}

fn wait_until_selected(cluster: &Cluster, name: &str) {
    cluster
        .voter
        .poll(&["runs", "hosts", name], |host: &Value| {
            host["services"][0] == "web"
        });
}

/// The hosts `web1` and so on, each with one instance that has its name, and a listener.
fn fleet(cluster: &Cluster, count: usize) -> Vec<(Host, Process, TcpListener)> {
    let start = |number| {
        let name = format!("web{number}");
        let (host, daemon) = cluster.start(&name);
        let port = free_port();
        let listener = TcpListener::bind(("127.0.0.1", port)).unwrap();
        create(cluster, &host, &name, &port.to_string());
        wait_until_selected(cluster, &name);
        (host, daemon, listener)
    };
    let hosts = (1..=count).map(start).collect();
    wait_for_statuses(cluster, &vec!["passing"; count].join(" "));
    hosts
}

/// Both ends of a connection. It keeps an instance in its drain.
fn connect(listener: &TcpListener) -> [TcpStream; 2] {
    let client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    client.set_read_timeout(Some(TIMEOUT)).unwrap();
    let (server, _) = when_readable(listener).accept().unwrap();
    [client, server]
}

fn wait_for_output(cluster: &Cluster, id: &str, host: &str, text: &str) {
    let mut logs = cluster.voter.hivemind_command();
    let file = cluster.voter.path("logs");
    logs.args(["runs", "logs", id, host])
        .stdout(fs::File::create(&file).unwrap());
    let _logs = Process::spawn(&mut logs);
    until(
        || {
            format!(
                "{host} does not print `{text}`: {:?}",
                fs::read_to_string(&file)
            )
        },
        || {
            fs::read_to_string(&file)
                .ok()
                .filter(|logs| logs.contains(text))
        },
    );
}

fn assert_failed_late(target: &Value, instance: &str) {
    let reason = target["reason"].as_str().unwrap_or_default();
    assert!(
        target["exit_status"] == 124
            && reason.contains(instance)
            && reason.contains("hivemind rollback web"),
        "{target}"
    );
}

#[test]
fn a_release_that_fails_or_restarts_under_its_clients_reaches_no_further_host() {
    for only_restarts in [false, true] {
        let cluster = Cluster::new();
        let mut hosts = fleet(&cluster, 3);
        let connection = connect(&hosts[1].2);
        let options = "--rollout web --drain-time 0s --drain-timeout 1h --min-healthy 0";
        let id = cluster.detach(options, &install(&cluster, "good"));
        cluster.wait_for(&id, "done running waiting");
        let (_web1, _daemon, listener) = hosts.remove(0);
        let address = listener.local_addr().unwrap();
        let _listener = if only_restarts {
            drop(listener);
            cluster.voter.poll(&["services", "web"], |list: &Value| {
                let first = &list["services"][0];
                first["lost_listener"] == true || first["status"] == "draining"
            });
            TcpListener::bind(address).unwrap()
        } else {
            set_release(&cluster, "web1", "bad");
            listener
        };
        let run = cluster.wait_for(&id, "done cancelled cancelled");
        assert_failed_late(&run["targets"][0], "web1");
        assert_eq!(take_touched(&cluster), "web1");
        wait_for_statuses(&cluster, "draining passing passing");

        drop(connection);
        roll_out(&cluster, "--replace", "good").success();
        assert!(take_touched(&cluster).starts_with("web1"));
        wait_for_statuses(&cluster, "passing passing passing");
    }
}

#[test]
fn the_last_host_is_watched_and_an_unchanged_instance_stops_nothing() {
    let cluster = Cluster::new();
    let _hosts = fleet(&cluster, 3);
    let options = "--rollout web --on web1 --drain-time 0s --min-healthy 0 --watch-time 1h";
    let id = cluster.detach(options, "true");
    wait_for_output(&cluster, &id, "web1", "watching");
    set_release(&cluster, "web3", "bad");
    wait_for_statuses(&cluster, "failing passing passing");
    cluster.wait_for(&id, "running");
    set_release(&cluster, "web1", "bad");
    assert_failed_late(&cluster.wait_for(&id, "done")["targets"][0], "web1");
    wait_for_statuses(&cluster, "draining failing passing");
}

#[test]
fn a_rollback_repairs_any_two_of_three_hosts_before_the_healthy_one() {
    let cluster = Cluster::new();
    let _hosts = fleet(&cluster, 3);
    for healthy in ["web1", "web2", "web3"] {
        for broken in ["web1", "web2", "web3"] {
            if broken != healthy {
                set_release(&cluster, broken, "bad");
            }
        }
        wait_for_statuses(&cluster, "failing failing passing");
        roll_out(&cluster, "--replace", "good").success();
        let touched = take_touched(&cluster);
        assert!(
            touched.len() == 14 && !touched.starts_with(healthy),
            "{touched}"
        );
        wait_for_statuses(&cluster, "passing passing passing");
    }
}

#[test]
fn a_host_that_becomes_the_last_healthy_one_lets_the_broken_one_go_first() {
    let cluster = Cluster::new();
    let hosts = fleet(&cluster, 2);
    let connection = connect(&hosts[0].2);
    let options = "--rollout web --drain-time 0s --drain-timeout 1h --min-healthy 0 --watch-time 0";
    let script = format!("{}; {}", cluster.gated_script(), install(&cluster, "good"));
    let id = cluster.detach(options, &script);
    wait_for_statuses(&cluster, "draining passing");
    set_release(&cluster, "web2", "bad");
    cluster.wait_for(&id, "running running");
    cluster.voter.poll(&["services", "web"], |list: &Value| {
        list["services"][0]["status"] == "passing"
    });
    drop(connection);
    fs::write(cluster.voter.path("go"), "").unwrap();
    assert_eq!(cluster.wait_for(&id, "done done")["run"]["succeeded"], 2);
    assert_eq!(take_touched(&cluster), "web2 web1");
}

#[test]
fn the_drain_of_a_failed_rollout_yields_and_that_of_an_operator_does_not() {
    let cluster = Cluster::new();
    let hosts = fleet(&cluster, 2);
    let download_fails = |options| cluster.run(&format!("{ROLLOUT} --on web1 {options}"), "exit 1");
    assert_fails(&download_fails(""), 1, "stays drained");
    wait_for_statuses(&cluster, "draining passing");
    hosts[1]
        .0
        .hivemind(&["service", "drain", "web", "--allow-outage"])
        .success();
    let statuses_are = |expected: [&'static str; 2]| {
        cluster.voter.poll(&["services", "web"], |list: &Value| {
            [0, 1].map(|index| &list["services"][index]["status"]) == expected
        });
    };
    statuses_are(["passing", "draining"]);

    assert_fails(&download_fails(""), 1, "--per-instance");
    let failed = download_fails("--allow-outage");
    assert!(
        failed.status == 1 && failed.stdout.contains("not draining"),
        "{failed:?}"
    );
    statuses_are(["passing", "draining"]);
}

#[test]
fn the_instances_of_a_single_host_take_turns() {
    let cluster = Cluster::new();
    let (web1, _daemon) = cluster.start("web1");
    let ports = [free_port(), free_port()];
    create(&cluster, &web1, "a", &ports[0].to_string());
    create(&cluster, &web1, "b", &ports[1].to_string());
    wait_until_selected(&cluster, "web1");
    wait_for_statuses(&cluster, "passing passing");
    assert_fails(&roll_out(&cluster, "", "good"), 1, "--per-instance");
    // Each command notes the instances that clients get meanwhile.
    let per_instance = |options: &str, release: &str| {
        let script = format!(
            "cd {}; echo {release} > $HIVEMIND_INSTANCE; {} --config node.toml services web --json > during-$HIVEMIND_INSTANCE; \
             echo $HIVEMIND_INSTANCE:$HIVEMIND_PORT >> touched",
            cluster.voter.path("").display(),
            env!("CARGO_BIN_EXE_hivemind"),
        );
        cluster.run(&format!("{ROLLOUT} --per-instance {options}"), &script)
    };
    let [a, b] = [format!("a:{}", ports[0]), format!("b:{}", ports[1])];

    per_instance("", "good").success();
    assert_eq!(take_touched(&cluster), format!("{a} {b}"));
    for (changed, other) in [("a", "b"), ("b", "a")] {
        let during = fs::read(cluster.voter.path(&format!("during-{changed}"))).unwrap();
        let list: Value = serde_json::from_slice(&during).unwrap();
        let instances = list["services"].as_array().unwrap().iter();
        let served: Vec<&Value> = instances
            .filter(|one| one["served"] == true)
            .map(|one| &one["id"])
            .collect();
        assert_eq!(served, [other]);
    }

    assert_fails(
        &per_instance("--healthy-timeout 1s", "bad"),
        1,
        "stays drained",
    );
    assert_eq!(take_touched(&cluster), a);
    wait_for_statuses(&cluster, "draining passing");
    per_instance("--replace", "good").success();
    assert_eq!(take_touched(&cluster), format!("{a} {b}"));

    set_release(&cluster, "b", "bad");
    wait_for_statuses(&cluster, "failing passing");
    per_instance("--replace", "good").success();
    assert_eq!(take_touched(&cluster), format!("{b} {a}"));
    wait_for_statuses(&cluster, "passing passing");
}

#[test]
fn a_host_catches_up_instance_by_instance() {
    let cluster = Cluster::new();
    let (web1, _one) = cluster.start("web1");
    let (web2, two) = cluster.start("web2");
    create(&cluster, &web1, "a", &free_port().to_string());
    create(&cluster, &web1, "b", &free_port().to_string());
    create(&cluster, &web2, "c", &free_port().to_string());
    create(&cluster, &web2, "d", &free_port().to_string());
    wait_until_selected(&cluster, "web1");
    wait_until_selected(&cluster, "web2");
    wait_for_statuses(&cluster, "passing passing passing passing");
    two.stop();
    let ids = [1, 2].map(|release| {
        let touched = cluster.voter.path("touched");
        let script = format!(
            "echo ${{HIVEMIND_INSTANCE}}{release} >> {}",
            touched.display()
        );
        cluster.detach(&format!("{ROLLOUT} --per-instance"), &script)
    });
    cluster.wait_for(&ids[1], "done waiting");
    assert_eq!(take_touched(&cluster), "a1 b1 a2 b2");
    let _two = web2.start_daemon();
    assert_eq!(
        cluster.wait_for(&ids[1], "done done")["run"]["succeeded"],
        2
    );
    assert_eq!(take_touched(&cluster), "c1 d1 c2 d2");
    let log = cluster.voter.hivemind(&["runs", "logs", &ids[0], "web2"]);
    assert_eq!(log.success().matches("staying drained").count(), 2);
    wait_for_statuses(&cluster, "passing passing passing passing");
}

#[test]
fn a_worker_waits_for_no_clients_and_one_failed_probe_stops_its_rollout() {
    let cluster = Cluster::new();
    let hosts = ["web1", "web2"].map(|name| {
        let (host, daemon) = cluster.start(name);
        create(&cluster, &host, name, "");
        wait_until_selected(&cluster, name);
        (host, daemon)
    });
    wait_for_statuses(&cluster, "passing passing");
    let options = "--rollout web --drain-time 1h --min-healthy 0 --watch-time";
    cluster
        .run(&format!("{options} 0"), &install(&cluster, "good"))
        .success();
    assert_eq!(take_touched(&cluster), "web1 web2");

    // The crash is over as soon as one probe has seen it.
    let crash = cluster.voter.path("crash").display().to_string();
    let check = format!("! rm {crash} || exit 2");
    let create = "service create web --id web1 --check-interval 1h -- /bin/sh -c";
    let mut arguments: Vec<&str> = create.split(' ').collect();
    arguments.push(&check);
    hosts[0].0.hivemind(&arguments).success();
    wait_for_statuses(&cluster, "passing passing");
    let id = cluster.detach(&format!("{options} 1h"), &install(&cluster, "good"));
    wait_for_output(&cluster, &id, "web1", "watching");
    fs::write(&crash, "").unwrap();
    assert_failed_late(
        &cluster.wait_for(&id, "done cancelled")["targets"][0],
        "web1",
    );
    assert_eq!(take_touched(&cluster), "web1");
}

#[test]
fn a_rollback_passes_a_turn_whose_host_has_died() {
    let cluster = Cluster::new();
    let mut hosts = fleet(&cluster, 3);
    let stalled = cluster.detach("--rollout web --drain-time 1h", "true");
    wait_for_statuses(&cluster, "draining passing passing");
    let (_web1, daemon, _listener) = hosts.remove(0);
    daemon.kill();
    let rollback = cluster.detach(&format!("{ROLLOUT} --replace"), &install(&cluster, "good"));
    cluster.wait_for(&rollback, "waiting done done");
    cluster.wait_for(&stalled, "running cancelled cancelled");
}

/// No host allows the key, so even a faulty product cannot reboot this machine.
#[test]
fn a_reboot_that_may_repair_another_host_first_is_not_refused() {
    let cluster = Cluster::new();
    let _hosts = ["web1", "web2"].map(|name| {
        let host = cluster.add(name, "");
        let daemon = host.start_daemon();
        create(&cluster, &host, name, &free_port().to_string());
        (host, daemon)
    });
    set_release(&cluster, "web2", "bad");
    wait_for_statuses(&cluster, "failing passing");
    let only_healthy = cluster.run("--reboot --on web1", "true");
    assert_fails(&only_healthy, 1, "web1 has the last healthy instance");
    let both = cluster.run("--reboot --on web1 --on web2", "true");
    assert_fails(&both, 1, "web2: ");
    assert_fails(&both, 1, "does not allow");
}
