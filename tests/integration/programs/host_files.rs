//! A daemon publishes its directory of host files, and follows changes.

use hivemind_api::model::Services;
use hivemind_test_support::host::Host;
use hivemind_test_support::process::Process;

/// The first voter of a new cluster with the role `host`. Its daemon is not running.
fn new_publisher() -> Host {
    let host = Host::new();
    host.init_with(&["--roles", "host"]).success();
    host
}

fn write_host_file(host: &Host, file: &str, text: &str) {
    std::fs::write(host.path("hosts.d").join(file), text).unwrap();
}

fn remove_host_file(host: &Host, file: &str) {
    std::fs::remove_file(host.path("hosts.d").join(file)).unwrap();
}

fn service(name: &str, port: u16) -> String {
    format!("[[service]]\nname = \"{name}\"\nport = {port}\n")
}

/// Waits until the cluster knows exactly the services with these ports.
fn wait_for_ports(host: &Host, expected: &[u16]) {
    host.poll(&["services"], |services: &Services| {
        let mut ports: Vec<u16> = services
            .services
            .iter()
            .map(|service| service.port)
            .collect();
        ports.sort_unstable();
        ports == expected
    });
}

/// Restarts the daemon, and returns the log of the old process.
fn restart(host: &Host, daemon: Process) -> (Process, String) {
    let log = daemon.stop();
    host.wait_for_notification("STOPPING=1");
    (host.start_daemon(), log)
}

#[test]
fn all_files_describe_one_host_and_an_invalid_file_removes_nothing() {
    let host = new_publisher();
    write_host_file(
        &host,
        "10-base.toml",
        "name = \"eu1\"\naddresses = [\"10.0.0.1\"]\n",
    );
    write_host_file(&host, "web.toml", &service("web", 80));
    let daemon = host.start_daemon();
    wait_for_ports(&host, &[80]);
    write_host_file(&host, "db.toml", &service("db", 5432));
    wait_for_ports(&host, &[80, 5432]);

    write_host_file(&host, "web.toml", "prot = 81\n");
    remove_host_file(&host, "db.toml");
    let (daemon, _) = restart(&host, daemon);
    wait_for_ports(&host, &[80, 5432]);
    write_host_file(&host, "web.toml", &service("web", 81));
    wait_for_ports(&host, &[81]);
    let (daemon, log) = restart(&host, daemon);
    assert!(log.contains("web.toml:1: prot: "), "{log}");

    write_host_file(
        &host,
        "other.toml",
        "name = \"eu2\"\naddresses = [\"10.0.0.2\"]\n",
    );
    write_host_file(&host, "twice.toml", &service("web", 81));
    let (daemon, _) = restart(&host, daemon);
    wait_for_ports(&host, &[81]);
    remove_host_file(&host, "other.toml");
    write_host_file(&host, "twice.toml", &service("web", 82));
    wait_for_ports(&host, &[81, 82]);

    ["10-base.toml", "web.toml", "twice.toml"]
        .iter()
        .for_each(|file| remove_host_file(&host, file));
    wait_for_ports(&host, &[]);
    let (_daemon, log) = restart(&host, daemon);
    assert!(
        log.contains("other.toml:1: name: "),
        "the name of another host: {log}"
    );
    assert!(
        log.contains("web.toml:1: service[0]: ") && log.contains("twice.toml:1"),
        "the same service twice: {log}"
    );
    wait_for_ports(&host, &[]);
}
