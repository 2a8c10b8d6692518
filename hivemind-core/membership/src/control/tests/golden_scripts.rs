//! Runs the scripts in `testdata/control` and compares their complete output, as etcd's interaction
//! tests do.
//!
//! A script consists of lines `> command`, each followed by all messages and outputs that result.
//! Run the tests with `REWRITE=1` to update the files, and review the difference.

use std::path::PathBuf;
use std::time::Duration;

use hivemind_types::ids::NodeId;
use hivemind_types::settings::Settings;
use hivemind_types::wire::command::Outcome;
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::event::{Event, LeaveReason};

use super::joint_changes::until_joint;
use super::network::{Network, V1, raft, request, signed};
use crate::control::Output;
use crate::protocol::message;
use crate::protocol::node_message::ControlGroupMessage;
use crate::storage::{RaftWrite, Write};

pub(super) fn describe_message(message: &ControlGroupMessage) -> String {
    match message {
        ControlGroupMessage::Raft(_) => {
            let raft = raft(message).expect("a valid Raft message");
            let mut text = format!("{:?} term {}", raft.get_msg_type(), raft.term);
            for (name, value) in [
                ("index", raft.index),
                ("log-term", raft.log_term),
                ("commit", raft.commit),
                ("hint", raft.reject_hint),
            ] {
                if value > 0 {
                    text += &format!(" {name} {value}");
                }
            }
            if let (Some(first), Some(last)) = (raft.entries.first(), raft.entries.last()) {
                text += &format!(" entries {}..{}", first.index, last.index);
            }
            if raft.has_snapshot() {
                let metadata = raft.get_snapshot().get_metadata();
                text += &format!(" snapshot {}@{}", metadata.index, metadata.term);
            }
            if raft.reject {
                text += " reject";
            }
            if !raft.context.is_empty() {
                text += " context";
            }
            text
        }
        ControlGroupMessage::Forward(proposal) => format!("forward #{}", proposal.id.counter),
        ControlGroupMessage::Outcome { id, outcome } => format!(
            "outcome of {}#{}: {}",
            id.node,
            id.counter,
            describe_outcome(outcome)
        ),
        ControlGroupMessage::ReadIndex { id } => format!("read-index #{}", id.counter),
        ControlGroupMessage::ReadIndexResponse {
            id,
            index,
            raft_index: _,
        } => format!("read {}#{} at {index:?}", id.node, id.counter),
        ControlGroupMessage::SnapshotChunk(part) => {
            let metadata = raft(message)
                .map(|head| head.get_snapshot().get_metadata().clone())
                .unwrap_or_default();
            format!(
                "snapshot chunk {}@{}: {}..{} of {}",
                metadata.index,
                metadata.term,
                part.offset,
                part.offset + part.bytes.len() as u64,
                part.total
            )
        }
        ControlGroupMessage::SnapshotChunkRequest(want) => {
            format!("requests snapshot chunk at {}", want.offset)
        }
        ControlGroupMessage::Query { .. } | ControlGroupMessage::Answer { .. } => "query".into(),
        ControlGroupMessage::NotInGroup { raft_index } => {
            format!("not in group at {raft_index}")
        }
    }
}

pub(super) fn describe_membership_message(message: &message::MembershipMessage) -> String {
    match message {
        message::MembershipMessage::ProbeRequest { suspect } => {
            format!("requests a probe of {suspect}")
        }
        message::MembershipMessage::NotFollowing { nodes } => {
            format!("reports lagging nodes {nodes:?}")
        }
        other => unreachable!("the control plane does not send this: {other:?}"),
    }
}

fn describe_outcome(outcome: &Outcome) -> String {
    match outcome {
        Outcome::Committed { position } => format!("committed at {position}"),
        Outcome::Refused(refusal) => format!("refused: {refusal:?}"),
        Outcome::OutcomeUnknown => "unknown".into(),
    }
}

pub(super) fn describe_output(output: &Output) -> String {
    match output {
        Output::Persist { number, writes } => {
            format!(
                "persists {number}: {}",
                writes
                    .iter()
                    .map(describe_write)
                    .collect::<Vec<_>>()
                    .join(", ")
            )
        }
        Output::Committed { events } => {
            let events: Vec<String> = events
                .iter()
                .map(|logged| {
                    format!(
                        "{} {}",
                        logged.index,
                        describe_event(&logged.event().unwrap())
                    )
                })
                .collect();
            format!("commits {}", events.join("; "))
        }
        Output::SnapshotInstalled {
            cluster_state,
            tail,
        } => {
            format!(
                "installs {} with {} events",
                cluster_state.position(),
                tail.len()
            )
        }
        Output::Outcome { id, outcome } => {
            format!("#{}: {}", id.counter, describe_outcome(outcome))
        }
        Output::ReadIndex { id, index } => format!("#{} readable at {index:?}", id.counter),
        Output::LeaderHeartbeat(leader_heartbeat) => {
            format!(
                "leader heartbeat {}/{}",
                leader_heartbeat.term, leader_heartbeat.count
            )
        }
        Output::LeaderChanged { leader, term } => match leader {
            Some(leader) => format!("sees leader {leader} in term {term}"),
            None => format!("sees no leader in term {term}"),
        },
        Output::Probe { suspect } => format!("probes {suspect}"),
        Output::EntriesForgotten | Output::OtherHistory => "has forgotten entries".into(),
        Output::RemovedFromGroup => "is removed from the group".into(),
        Output::UnknownData(data) => format!("does not know {data}"),
    }
}

fn describe_event(event: &Event) -> String {
    match event {
        Event::Joined { member, .. } => format!("joined {}", member.node),
        Event::Left { node, .. } => format!("left {node}"),
        Event::VotingStatusChanged { member, status } => {
            format!("voting-status {} {status:?}", member.node)
        }
        other => format!("{other:?}"),
    }
}

fn describe_write(write: &Write) -> String {
    let Write::Raft { write, .. } = write else {
        return "a write of another subsystem".into();
    };
    match write {
        RaftWrite::Append {
            hard_state,
            entries,
        } => {
            let state = if hard_state.is_some() {
                "state"
            } else {
                "no state"
            };
            match (entries.first(), entries.last()) {
                (Some(first), Some(last)) => {
                    format!("{state} entries {}..{}", first.index, last.index)
                }
                _ => state.into(),
            }
        }
        RaftWrite::Snapshot(snapshot) => format!("snapshot {}@{}", snapshot.index, snapshot.term),
        RaftWrite::Compact { below } => format!("compact below {below}"),
        RaftWrite::Clear { .. } => "clear".into(),
    }
}

fn node(text: &str) -> NodeId {
    NodeId::new(
        1,
        text.trim_start_matches('v')
            .parse()
            .expect("a node is written v1, v2, …"),
    )
}

struct Script {
    net: Option<Network>,
}

impl Script {
    fn net(&mut self) -> &mut Network {
        self.net
            .as_mut()
            .expect("a script starts with `voters` or `bootstrap`")
    }

    fn execute(&mut self, command: &str) -> String {
        let words: Vec<&str> = command.split_whitespace().collect();
        match words.as_slice() {
            ["voters", count, "quietly"] => {
                self.net = Some(Network::of_voters(1, count.parse().unwrap()));
                self.net().log = Some(Vec::new());
            }
            ["bootstrap", "max-voters", count] => {
                let mut settings = Settings::default();
                settings.control.voters = Some(count.parse().unwrap());
                self.net = Some(Network::with_settings(1, settings));
            }
            ["voters", voters, "of", count, "quietly"] => {
                self.net = Some(Network::of(
                    1,
                    count.parse().unwrap(),
                    super::with_late_reports(voters.parse().unwrap()),
                ));
                self.net().log = Some(Vec::new());
            }
            ["report-failed", name] => {
                let net = self.net();
                let suspect = node(name);
                let leader = net.leader().expect("there is a leader");
                let reporters = net
                    .ids()
                    .into_iter()
                    .filter(|reporter| *reporter != suspect);
                reporters.for_each(|reporter| net.report_failed(leader, reporter, suspect));
            }
            ["report-failed", name, "until", "joint"] => until_joint(self.net(), node(name)),
            ["snapshot-entries", count] => {
                self.net().settings.raft.snapshot_entries = count.parse().unwrap()
            }
            ["run", ms] => self.net().run(Duration::from_millis(ms.parse().unwrap())),
            ["join", name] => {
                let nonce = self.net().nonce();
                self.net().propose(V1, signed(request(name, nonce)));
                let number: u64 = name.trim_start_matches('v').parse().unwrap();
                self.net().add_node(NodeId::new(1, number));
            }
            ["leave", name, "through", voter] => {
                self.net().propose(
                    node(voter),
                    ControlOperation::Leave {
                        node: node(name),
                        reason: LeaveReason::Requested,
                    },
                );
            }
            ["crash", name] => self.net().crash(node(name)),
            ["restart", name] => self.net().restart(node(name)),
            ["cut", name, "from", others @ ..] => {
                let others: Vec<NodeId> = others.iter().map(|other| node(other)).collect();
                self.net().partition(&[node(name)], &others);
            }
            ["heal"] => self.net().cut.clear(),
            ["read", name] => {
                self.net().read(node(name));
            }
            _ => panic!("unknown command: {command}"),
        }
        let lines = self.net().lines().join("\n");
        self.net().log = Some(Vec::new());
        lines
    }
}

#[expect(clippy::disallowed_methods, reason = "tests update scripts on request")]
fn run(name: &str) {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR"))
        .join("testdata/control")
        .join(name);
    let expected = std::fs::read_to_string(&path).expect("the script");
    let mut script = Script { net: None };
    let mut found = String::new();
    for line in expected.lines() {
        if let Some(command) = line.strip_prefix("> ") {
            found += &format!("{line}\n");
            let output = script.execute(command);
            if !output.is_empty() {
                found += &format!("{output}\n");
            }
        } else if line.starts_with('#') || line.is_empty() {
            found += &format!("{line}\n");
        }
    }
    if std::env::var("REWRITE").is_ok_and(|value| value == "1") {
        std::fs::write(&path, &found).expect("the script is writable");
    } else {
        assert_eq!(
            found, expected,
            "{name} differs; run with REWRITE=1 and review the difference"
        );
    }
}

#[test]
fn script_election() {
    run("election.txt");
}

#[test]
fn script_prevote() {
    run("prevote.txt");
}

#[test]
fn script_join() {
    run("join.txt");
}

#[test]
fn script_demotion() {
    run("demotion.txt");
}

#[test]
fn script_replacement() {
    run("replacement.txt");
}

#[test]
fn script_joint() {
    run("joint.txt");
}

#[test]
fn script_transfer() {
    run("transfer.txt");
}

#[test]
fn script_snapshot() {
    run("snapshot.txt");
}

#[test]
fn every_script_has_a_test() {
    let folder = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("testdata/control");
    let mut names: Vec<String> = std::fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    names.sort();
    let run = [
        "demotion.txt",
        "election.txt",
        "join.txt",
        "joint.txt",
        "prevote.txt",
        "replacement.txt",
        "snapshot.txt",
        "transfer.txt",
    ];
    assert_eq!(names, run);
}
