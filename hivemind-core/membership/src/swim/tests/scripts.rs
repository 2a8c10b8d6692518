//! Scripts in `testdata/swim`: commands with the full expected output.
//!
//! A block is some commands, `----`, and the output, up to an empty line. `REWRITE=1` writes the
//! current output, for review. Commands: `net COUNT SEED` (starts the nodes without output),
//! `add NODE`, `leave NODE`, `crash NODE`, `start NODE`, `pause NODE MS`, `cut FROM TO`, `mend`,
//! `run MS` (prints each event as `time node what`), `skip MS` (the same without output),
//! `unreachable`.

use std::fmt::Write;
use std::path::PathBuf;

use foca::{Message as Swim, State};
use hivemind_types::ids::NodeId;
use hivemind_types::wire::event::{Event, LeaveReason};

use super::network::{CREATED, NEIGHBORHOOD, Network, id, ms};
use crate::fixture::joined;
use crate::protocol::message::MembershipMessage as Wire;
use crate::protocol::node_message::NodeMessage;
use crate::swim::identity::SwimIdentity;
use crate::swim::packet::{SwimCodec, SwimPacket};
use crate::test_network::Action;

#[test]
fn scripts_have_the_expected_output() {
    for name in ["join", "crash", "refuted", "restart"] {
        run_script(name);
    }
}

#[expect(clippy::disallowed_methods, reason = "REWRITE=1 writes the scripts")]
fn run_script(name: &str) {
    let path: PathBuf = [
        env!("CARGO_MANIFEST_DIR"),
        "testdata",
        "swim",
        &format!("{name}.txt"),
    ]
    .iter()
    .collect();
    let text = std::fs::read_to_string(&path).expect("the script exists");
    let mut net = Network::new(1, 0);
    let mut actual = String::new();
    for block in text
        .split("\n\n")
        .map(str::trim)
        .filter(|block| !block.is_empty())
    {
        let (commands, _expected) = block.split_once("----").unwrap_or((block, ""));
        actual.push_str(commands.trim_end());
        actual.push_str("\n----\n");
        for command in commands.lines().filter(|line| !line.starts_with('#')) {
            actual.push_str(&execute(&mut net, command));
        }
        actual.push('\n');
    }
    if std::env::var_os("REWRITE").is_some() {
        std::fs::write(&path, &actual).expect("the script is writable");
    } else if actual != text {
        let difference = actual
            .lines()
            .zip(text.lines())
            .enumerate()
            .find(|(_, (a, b))| a != b);
        panic!(
            "{} has a different output, first at {difference:?}; run with REWRITE=1 and review the change",
            path.display()
        );
    }
}

fn execute(net: &mut Network, command: &str) -> String {
    let words: Vec<&str> = command.split_whitespace().collect();
    let number = |at: usize| words[at].parse::<u64>().expect("a number");
    net.log = Some(Vec::new());
    match words[0] {
        "net" => *net = Network::new(number(1), number(2)),
        "add" => {
            let index = net.cluster_state.position().index.next().0;
            net.apply(&joined(number(1), false, index), |membership, ctx| {
                membership.neighbor_joined(id(number(1)), ctx)
            });
            net.start(id(number(1)));
        }
        "leave" => {
            let left = Event::Left {
                node: id(number(1)),
                reason: LeaveReason::Requested,
                listed: vec![],
            };
            net.apply(&left, |membership, ctx| {
                membership.member_left(id(number(1)), ctx)
            });
        }
        "crash" => net.stop_node(id(number(1))),
        "start" => net.start(id(number(1))),
        "pause" => net.pause(id(number(1)), ms(number(2))),
        "cut" => {
            net.cut.insert((id(number(1)), id(number(2))));
        }
        "mend" => net.cut.clear(),
        "run" => net.run(ms(number(1))),
        "skip" => {
            net.log = None;
            net.run(ms(number(1)));
        }
        "unreachable" => {
            let mut lines = String::new();
            for (id, node) in net.nodes() {
                writeln!(
                    lines,
                    "{} cannot reach {:?}",
                    id.counter(),
                    node.membership.unreachable()
                )
                .expect("writing to a string succeeds");
            }
            return lines;
        }
        other => panic!("no such command: {other}"),
    }
    let lines = net
        .log
        .take()
        .unwrap_or_default()
        .into_iter()
        .map(|(time, node, action)| match action {
            Action::Output(output) => format!("{time:?} {} {output:?}\n", node.counter()),
            Action::Send(to, message) => format!(
                "{time:?} {} -> {} {}\n",
                node.counter(),
                to.counter(),
                show(&message)
            ),
        });
    lines.collect()
}

/// A message in one line of a script.
fn show(message: &NodeMessage) -> String {
    match message {
        NodeMessage::Membership(Wire::Swim { packet, .. }) => {
            match SwimPacket::decode(
                packet,
                SwimCodec {
                    neighborhood: NEIGHBORHOOD,
                    created: CREATED,
                },
            ) {
                Ok(packet) => show_packet(&packet),
                Err(error) => format!("swim {error:?}"),
            }
        }
        NodeMessage::Membership(Wire::Ping { .. }) => "ping".into(),
        NodeMessage::Membership(Wire::Pong { .. }) => "pong".into(),
        NodeMessage::Membership(Wire::PeerSample {
            members,
            reply_wanted,
        }) => {
            let members: Vec<String> = members
                .iter()
                .map(|member| format!("{}@{}", member.node.counter(), member.neighborhood.0))
                .collect();
            format!(
                "sample of {}{}",
                members.join(" "),
                if *reply_wanted { "?" } else { "" }
            )
        }
        NodeMessage::Membership(Wire::NeighborhoodKeepalive { neighborhood }) => {
            format!("keepalive of {}", neighborhood.0)
        }
        NodeMessage::Membership(Wire::FailureReport(report)) => {
            let names = |nodes: &[NodeId]| {
                nodes
                    .iter()
                    .map(|node| node.counter().to_string())
                    .collect::<Vec<_>>()
                    .join(" ")
            };
            format!(
                "failure-report: failed [{}], suspected [{}]",
                names(&report.failed),
                names(&report.suspected)
            )
        }
        _ => {
            unreachable!("membership only sends its own messages")
        }
    }
}

fn show_packet(packet: &SwimPacket) -> String {
    let what = match &packet.header.message {
        Swim::Ping(number) => format!("ping#{number}"),
        Swim::Ack(number) => format!("ack#{number}"),
        Swim::PingReq { target, .. } => format!("ping-request of {}", show_peer(target)),
        Swim::IndirectPing { origin, .. } => format!("ping for {}", show_peer(origin)),
        Swim::IndirectAck { target, .. } => format!("ack for {}", show_peer(target)),
        Swim::ForwardedAck { origin, .. } => format!("forwarded ack of {}", show_peer(origin)),
        Swim::Announce => "announce".into(),
        Swim::Feed => "feed".into(),
        Swim::Gossip => "gossip".into(),
        Swim::Broadcast => unreachable!("a packet with a broadcast is invalid"),
        Swim::TurnUndead => "you-are-down".into(),
    };
    let mut line = format!(
        "swim {what} as {} to {}",
        show_peer(&packet.header.src),
        show_peer(&packet.header.dst)
    );
    for update in &packet.updates {
        let state = match update.state() {
            State::Alive => "alive",
            State::Suspect => "suspect",
            State::Down => "down",
        };
        write!(
            line,
            "; {} {state}@{}",
            show_peer(update.id()),
            update.incarnation()
        )
        .expect("writing to a string succeeds");
    }
    line
}

/// The counter of the node id, the number of its starts, and the number of its renewals.
fn show_peer(peer: &SwimIdentity) -> String {
    format!(
        "{}.{}.{}",
        peer.node.counter(),
        peer.boot.count(),
        peer.renewal
    )
}
