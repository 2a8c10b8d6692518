//! Another program removes what the daemon or the CLI has created.

use std::fs;
use std::os::unix::net::UnixDatagram;

use hivemind_api::model::Problems;
use hivemind_test_support::blocking_http;
use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::process::Process;
use hivemind_test_support::wait::until;
use serde_json::Value;

use crate::registered_services::wait_for_problem;

#[test]
fn sockets_and_generated_files_come_back_and_lost_data_is_a_problem() {
    let host = Host::new();
    let at = format!("127.0.0.1:{}", free_port());
    let hosts_file = format!("hosts_file.path={}", host.path("hosts").display());
    host.set_up(&[
        "init",
        "--http-listen",
        &at,
        "--roles",
        "host,observer,hosts_file",
        "--set",
        &hosts_file,
    ])
    .success();
    host.edit_settings(
        "\n[syslog]\n",
        &format!(
            "\n[syslog]\nlisten = [\"test={}\"]\n",
            host.path("run/syslog.sock").display()
        ),
    );
    fs::write(host.path("template"), "{{ members|length }}").unwrap();
    let _daemon = host.start_daemon();
    let mut watch = host.hivemind_command();
    let _watch = Process::spawn(
        watch
            .args([
                "watch",
                "members",
                "--template",
                "template",
                "--output",
                "output",
            ])
            .current_dir(host.path("")),
    );
    let files =
        ["data/hivemind.sock", "run/syslog.sock", "hosts", "output"].map(|name| host.path(name));
    let wait_for_files = || {
        until(
            || format!("{files:?} exist\n{}", host.log()),
            || files.iter().all(|file| file.exists()).then_some(()),
        )
    };
    wait_for_files();
    files.iter().for_each(|file| fs::remove_file(file).unwrap());
    for folder in ["run", "data/outbox"] {
        // The daemon may create a file in it meanwhile.
        let _ = fs::remove_dir_all(host.path(folder));
    }
    wait_for_files();
    UnixDatagram::unbound()
        .unwrap()
        .send_to(b"<13>a: arrived", &files[1])
        .unwrap();
    until(
        || host.log(),
        || {
            host.hivemind(&["logs"])
                .stdout
                .contains("arrived")
                .then_some(())
        },
    );

    let moved = [
        ("data/identity", "identity"),
        ("data/ca", "ca"),
        ("data/groups/raft", "raft"),
    ]
    .map(|(from, to)| (host.path(from), host.path(to)));
    moved
        .iter()
        .for_each(|(from, to)| fs::rename(from, to).unwrap());
    wait_for_problem(
        &host,
        "has lost ca/ca.key, groups/raft/*.raftlog, identity",
        true,
    );
    moved
        .iter()
        .for_each(|(from, to)| fs::rename(to, from).unwrap());
    fs::write(host.path("other"), "").unwrap();
    fs::rename(host.path("other"), &files[0]).unwrap();
    blocking_http::until(
        at.parse().unwrap(),
        "/api/v1/problems",
        |found: &Problems| format!("{found:?}").contains("is not a socket"),
    );
    fs::remove_file(&files[0]).unwrap();
    host.poll(&["problems"], |found: &Value| {
        !["is not a socket", "has lost"]
            .iter()
            .any(|text| found.to_string().contains(text))
    });
}
