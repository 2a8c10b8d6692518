//! Scripts in `testdata/machine`: each line `> command` is followed by all frames and effects that
//! it causes. `REWRITE=1` writes the current output, for review.

use std::path::PathBuf;
use std::time::Duration;

use hivemind_core::ids::RequestId;
use hivemind_core::machine::MachineInput;
use hivemind_core::wire::access::AdmissionPolicy;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;

use super::enrollment::{create_token, enroll};
use super::network::{Network, NodeKind};

struct Script {
    net: Network,
    requests: u64,
}

impl Script {
    fn execute(&mut self, command: &str) -> String {
        let words: Vec<&str> = command.split_whitespace().collect();
        self.requests += 1;
        self.net.lines = Some(Vec::new());
        match words.as_slice() {
            ["require", "enrollment"] => {
                self.net.settings.control.admission = AdmissionPolicy::Enrolled
            }
            ["bootstrap", name, kind] => self.net.bootstrap(name, NodeKind::named(kind)),
            ["start", name, kind, "via", seeds @ ..] => {
                self.net.start(name, NodeKind::named(kind), seeds)
            }
            ["run", ms] => drop(self.net.run(millis(ms))),
            ["skip", ms] => {
                self.net.lines = None;
                self.net.run(millis(ms));
            }
            ["publish", name, body] => self.net.publish(name, self.requests, body),
            ["evict", name, "through", by] => self.leave(name, by, LeaveReason::Evicted),
            ["leave", name] => self.leave(name, name, LeaveReason::Requested),
            ["restarting", name] => {
                let command = ControlOperation::AnnounceRestart {
                    node: self.net.node(name),
                    grace: Duration::from_secs(30),
                };
                self.net.propose(name, self.requests, command);
            }
            ["token", token, "for", uses, "through", by] => {
                let command = create_token(token, uses.parse().expect("a number of uses"));
                self.net.propose(by, self.requests, command);
            }
            ["enroll", name, kind, "by", token, "through", by] => {
                self.net.propose(
                    by,
                    self.requests,
                    enroll(token, name, NodeKind::named(kind)),
                );
            }
            ["read", name] => self.net.handle(
                name,
                MachineInput::Read {
                    request: RequestId(self.requests),
                },
            ),
            ["kill", name] => self.net.kill(name),
            ["restart", name] => self.net.restart(name),
            ["isolate", name] => self.net.isolate(name, true),
            ["reconnect", name] => self.net.isolate(name, false),
            ["status", names @ ..] => {
                let lines: Vec<String> = names.iter().map(|name| self.status(name)).collect();
                return lines.join("\n");
            }
            _ => panic!("no such command: {command}"),
        }
        self.net.lines.take().unwrap_or_default().join("\n")
    }

    fn leave(&mut self, name: &str, by: &str, reason: LeaveReason) {
        let node = self.net.node(name);
        self.net
            .propose(by, self.requests, ControlOperation::Leave { node, reason });
    }

    fn status(&self, name: &str) -> String {
        let Some(machine) = &self.net.nodes[name].machine else {
            return format!("{name}: stopped");
        };
        let status = machine.status();
        let position = status
            .position
            .map_or("no position".into(), |position| position.to_string());
        let phase = status.phase;
        let voting_status = status.voting_status;
        let seq = status.own_seq;
        let configs = status.configs;
        format!(
            "{name}: {} {phase:?} at {position}, voting status {voting_status:?}, own seq {seq}, {configs} configs",
            status.node
        )
    }
}

fn millis(word: &str) -> Duration {
    Duration::from_millis(word.parse().expect("a number of milliseconds"))
}

#[expect(clippy::disallowed_methods, reason = "REWRITE=1 writes the scripts")]
fn run(name: &str) {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR"))
        .join("testdata/machine")
        .join(name);
    let expected = std::fs::read_to_string(&path).expect("the script exists");
    let mut script = Script {
        net: Network::new(),
        requests: 0,
    };
    let mut actual = String::new();
    for line in expected
        .lines()
        .filter(|line| line.starts_with(['>', '#']) || line.is_empty())
    {
        actual += &format!("{line}\n");
        if let Some(command) = line.strip_prefix("> ") {
            let output = script.execute(command);
            if !output.is_empty() {
                actual += &format!("{output}\n");
            }
        }
    }
    if std::env::var_os("REWRITE").is_some() {
        std::fs::write(&path, &actual).expect("the script is writable");
    } else {
        assert_eq!(
            actual, expected,
            "{name} has a different output; run with REWRITE=1 and review the change"
        );
    }
}

#[test]
fn script_bootstrap_and_join() {
    run("bootstrap_and_join.txt");
}

#[test]
fn script_voters() {
    run("voters.txt");
}

#[test]
fn script_publish() {
    run("publish.txt");
}

#[test]
fn script_restart() {
    run("restart.txt");
}

#[test]
fn script_evicted() {
    run("evicted.txt");
}

#[test]
fn script_enrolled() {
    run("enrolled.txt");
}

#[test]
fn script_failed() {
    run("failed.txt");
}

#[test]
fn every_script_is_run() {
    let folder = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("testdata/machine");
    let mut names: Vec<String> = std::fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    names.sort();
    assert_eq!(
        names,
        [
            "bootstrap_and_join.txt",
            "enrolled.txt",
            "evicted.txt",
            "failed.txt",
            "publish.txt",
            "restart.txt",
            "voters.txt"
        ]
    );
}
