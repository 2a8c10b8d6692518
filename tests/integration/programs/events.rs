//! `hivemind events --follow`.

use std::io::{BufRead as _, BufReader};
use std::process::{ChildStderr, ChildStdout, Command, Stdio};

use hivemind_api::model::{Event, LoggedEvent};
use hivemind_test_support::host::Host;
use hivemind_test_support::process::{PipeLines, Process};
use hivemind_test_support::time_limit::TimedChild as _;
use serde_json::Value;

/// A running `hivemind events --follow --json`.
struct Follower {
    child: Process,
    lines: PipeLines<ChildStdout>,
    messages: PipeLines<ChildStderr>,
}

impl Follower {
    fn new(mut command: Command) -> Self {
        command
            .args(["events", "--follow", "--json"])
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let (child, lines, messages) = Process::with_lines(&mut command);
        Follower {
            child,
            lines,
            messages,
        }
    }

    /// Reads events until a credential with this label is created. Returns the positions of all
    /// events, including the last one.
    fn read_until_created(&mut self, label: &str) -> Vec<String> {
        let mut positions = Vec::new();
        for line in self.lines.by_ref() {
            let line = line.unwrap();
            let logged: LoggedEvent = serde_json::from_str(&line)
                .unwrap_or_else(|error| panic!("before {label}: {line}: {error}"));
            positions.push(logged.position);
            if matches!(logged.event, Event::CredentialCreated { label: created, .. } if created == label)
            {
                return positions;
            }
        }
        let messages: Vec<String> = self.messages.by_ref().map(Result::unwrap).collect();
        panic!(
            "ended after {positions:?} with {:?}: {messages:?}",
            self.child.try_wait()
        );
    }

    /// Waits for a message on standard error.
    fn wait_for_message(&mut self) {
        assert!(
            self.messages.next().is_some_and(|message| message.is_ok()),
            "the follower ended"
        );
    }
}

fn create_credential(host: &Host, label: &str) {
    host.hivemind(&["credential", "create", label, "--right", "read"])
        .success();
}

fn event_positions(host: &Host) -> Vec<String> {
    let events = host.hivemind(&["events", "--json"]).success();
    events
        .lines()
        .map(|line| serde_json::from_str::<LoggedEvent>(line).unwrap().position)
        .collect()
}

#[test]
fn a_follower_prints_each_event_once_across_restarts_of_the_daemon() {
    let (voter, daemon) = Host::first_voter();
    let mut follower = Follower::new(voter.hivemind_command());
    create_credential(&voter, "before");
    let mut positions = follower.read_until_created("before");
    drop(daemon);
    follower.wait_for_message();
    let daemon = voter.start_daemon();
    create_credential(&voter, "between");
    positions.extend(follower.read_until_created("between"));
    drop(daemon);
    follower.wait_for_message();
    let _daemon = voter.start_daemon();
    create_credential(&voter, "after");
    positions.extend(follower.read_until_created("after"));
    assert_eq!(positions, event_positions(&voter));
}

#[test]
fn missing_events_are_reported_in_the_json_output() {
    let (voter, daemon) = Host::first_voter();
    let mut follower = Follower::new(voter.hivemind_command());
    create_credential(&voter, "first");
    follower.read_until_created("first");
    drop(daemon);
    follower.wait_for_message();
    // A new cluster at the same address has fewer events.
    std::fs::remove_dir_all(voter.path("data")).unwrap();
    std::fs::remove_file(voter.path("node.toml")).unwrap();
    voter.init().success();
    let _daemon = voter.start_daemon();
    let line = follower.lines.next().unwrap().unwrap();
    let gap: Value = serde_json::from_str(&line).unwrap();
    assert!(
        gap["gap"]["after"].is_string()
            && gap["gap"]["until"].is_string()
            && gap["gap"]["reason"].is_string(),
        "{line}"
    );
    create_credential(&voter, "second");
    assert_eq!(
        follower.read_until_created("second"),
        event_positions(&voter)
    );
}

#[test]
fn a_follower_ends_when_its_reader_is_gone_and_fails_without_a_node() {
    let (voter, daemon) = Host::first_voter();
    let mut command = voter.hivemind_command();
    let mut follower = command
        .args(["events", "--follow"])
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(follower.timed_stdout()).lines();
    assert!(lines.next().unwrap().is_ok());
    drop(lines);
    assert_eq!(follower.timed_wait().code(), Some(0));
    drop(daemon);
    assert_eq!(voter.hivemind(&["events", "--follow"]).status, 3);
}
