//! Runs `examples/embedded_node.rs`, the first program of docs/guides/embedding.md, on a host of its own.

use std::process::{Child, Stdio};

use hivemind_node::http::model::{Member, MemberState, Members};
use hivemind_test_support::network::{Family, Namespaces};
use hivemind_test_support::paths::program;
use hivemind_test_support::time_limit::TimedChild as _;
use hivemind_test_support::wait::until;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::cluster::Cluster;

/// The host of the program. Its folders `/var/lib` and `/etc` are empty.
struct ProgramHost {
    namespaces: Namespaces,
    /// The working directory.
    folder: TempDir,
}

impl ProgramHost {
    fn new(cluster: &Cluster, number: usize) -> Self {
        let namespaces = cluster.network.add_host(number);
        namespaces.sh("mount -t tmpfs none /var/lib; mount -t tmpfs none /etc; mkdir /etc/motd");
        ProgramHost { namespaces, folder: tempfile::tempdir().unwrap() }
    }

    fn start(&self) -> Child {
        let program = program("examples/embedded_node");
        // `nsenter` changes the working directory to the root.
        let script = format!("cd {} && exec {}", self.folder.path().display(), program.display());
        let mut command = self.namespaces.command("sh");
        command.args(["-c", &script]).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
    }

    fn wait_for_upstreams(&self, addresses: &[&str]) {
        let expected = json!(addresses);
        let upstreams = || {
            let text = std::fs::read(self.folder.path().join("upstreams.json")).ok()?;
            let list: Vec<Value> = serde_json::from_slice(&text).ok()?;
            (json!(list.iter().map(|instance| &instance["address"]).collect::<Vec<_>>()) == expected).then_some(())
        };
        until(|| format!("upstreams.json has {expected}"), upstreams);
    }
}

/// Waits until the process ends. Returns its exit status, output and errors.
fn output_of(mut process: Child, signal: Option<Signal>) -> (Option<i32>, String, String) {
    if let Some(signal) = signal {
        kill_process(Pid::from_child(&process), signal).unwrap();
    }
    until(|| "the program ends".to_owned(), || process.try_wait().unwrap());
    let output = process.timed_output();
    (output.status.code(), String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap())
}

#[test]
fn the_documented_program_joins_with_a_default_token_and_returns_without_it() {
    let cluster = Cluster::new(1, Family::V4);
    let voter = &cluster.hosts[0];
    let host = ProgramHost::new(&cluster, 2);
    let member = |state: MemberState| -> Member {
        let is_web1 = |member: &Member| member.name == "web1" && member.state == state;
        let members: Members = voter.poll(&["members"], |list: &Members| list.members.iter().any(is_web1));
        members.members.into_iter().find(is_web1).unwrap()
    };

    let (status, _, errors) = output_of(host.start(), None);
    assert_eq!(status, Some(1));
    assert!(errors.starts_with("Error: cannot read the join token from /etc/motd/token: "), "{errors}");

    let token = voter.hivemind(&["token", "create"]).success();
    host.namespaces.sh(&format!("echo {} > /etc/motd/token", token.trim()));
    let program = host.start();
    host.wait_for_upstreams(&["10.0.0.2:8080"]);
    let joined = member(MemberState::Reachable);
    let (status, output, errors) = output_of(program, Some(Signal::TERM));
    assert_eq!((status, output.as_str(), errors.as_str()), (Some(0), "h1\nweb1\n", ""));

    assert_eq!(member(MemberState::Restarting).id, joined.id);
    std::fs::remove_file(host.folder.path().join("upstreams.json")).unwrap();
    host.namespaces.sh("rm /etc/motd/token");
    let program = host.start();
    host.wait_for_upstreams(&["10.0.0.2:8080"]);
    assert_eq!(member(MemberState::Reachable).id, joined.id);

    voter.hivemind(&["evict", "web1"]).success();
    let (status, _, errors) = output_of(program, None);
    assert_eq!((status, errors.as_str()), (Some(1), "Error: this node left the cluster\n"));
}
