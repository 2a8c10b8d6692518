//! A node that meets committed data of a newer version stops, and continues from its disk after an
//! upgrade.

use std::time::Duration;

use bytes::Bytes;
use hivemind_core::error::UnknownData;
use hivemind_core::frame::Channel;
use hivemind_core::ids::PublicKey;
use hivemind_core::keys::Keys;
use hivemind_core::machine::{HaltReason, MachineInput, Phase};
use hivemind_core::message::{EventBatch, EventsMessage};
use hivemind_core::wire::codec;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::{Checkpoint, LogEvent, VotingStatus};
use hivemind_core::{NodeFrame, NodeMessage};
use protobuf::Message as _;
use raft::eraftpb::Snapshot;

use super::network::{CLUSTER, CapturedFrame, Network, NodeKind, seconds};

/// The index of an enum variant that no version has.
const UNKNOWN_VARIANT: u8 = 250;

fn cluster() -> Network {
    let mut net = Network::new();
    net.bootstrap("v1", NodeKind::Voter);
    for (name, kind) in [
        ("v2", NodeKind::Voter),
        ("v3", NodeKind::Voter),
        ("h1", NodeKind::Host),
    ] {
        net.start(name, kind, &["v1"]);
        net.run(seconds(2));
    }
    assert_eq!(
        net.machine("v3").status().voting_status,
        VotingStatus::Voter
    );
    net
}

/// Replaces `old` by `new`, which has the same length. `None` if `bytes` do not contain it.
fn replaced(bytes: &Bytes, old: &[u8], new: &[u8]) -> Option<Bytes> {
    let at = bytes.windows(old.len()).position(|part| part == old)?;
    Some(
        [&bytes[..at], new, &bytes[at + old.len()..]]
            .concat()
            .into(),
    )
}

/// Starts a node again, and returns why it stopped.
fn restart(net: &mut Network, name: &str) -> Option<HaltReason> {
    net.kill(name);
    net.restart(name);
    net.run(seconds(2));
    // A node that runs again may still have the reason of an earlier halt.
    if net.phase(name).is_some() {
        return None;
    }
    net.nodes[name].halted.clone()
}

#[test]
fn a_voter_stops_at_an_unknown_command_and_continues_after_an_upgrade() {
    let mut net = cluster();
    let node = net.node("v3");
    let command = ControlOperation::RevokeToken {
        id: PublicKey([0xAB; 32]),
    };
    let known = codec::encode(&command);
    let unknown = [&[UNKNOWN_VARIANT], &known[1..]].concat();
    // v3 receives the entry as if the leader ran a newer version.
    net.cut_link("v1", "v3", true);
    net.captured = Some(Vec::new());
    net.propose("v1", 1, command);
    net.run(Duration::from_millis(50));
    let captured = net.captured.take().expect("it was set above");
    let to_v3 = captured
        .iter()
        .filter(|frame| (frame.from.as_str(), frame.to.as_str()) == ("v1", "v3"));
    let altered = |frame: &CapturedFrame| {
        Some(CapturedFrame {
            bytes: replaced(&frame.bytes, &known, &unknown)?,
            ..frame.clone()
        })
    };
    let append = to_v3
        .filter_map(altered)
        .next()
        .expect("the leader sends the entry");
    net.replay(&append);
    net.cut_link("v1", "v3", false);
    net.run(seconds(1));
    let reason = net.nodes["v3"].halted.clone().expect("v3 has stopped");
    assert!(
        matches!(
            reason,
            HaltReason::UnknownData(UnknownData::RaftEntry { .. })
        ),
        "{reason}"
    );
    assert_eq!(
        restart(&mut net, "v3"),
        Some(reason),
        "the same version stops again"
    );

    let mut disk = net.disk("v3");
    for entry in &mut disk.log_mut().expect("a voter has a log").entries {
        entry.bytes =
            replaced(&entry.bytes, &unknown, &known).unwrap_or_else(|| entry.bytes.clone());
    }
    net.replace_disk("v3", disk);
    assert_eq!(restart(&mut net, "v3"), None);
    assert_eq!(
        (net.phase("v3"), net.node("v3")),
        (Some(Phase::Member), node)
    );
    assert_eq!(
        net.machine("v3").status().position,
        net.machine("v1").status().position
    );
}

#[test]
fn a_voter_stops_at_a_snapshot_of_a_newer_version() {
    let mut net = cluster();
    let set_version = |net: &mut Network, change: fn(u8) -> u8| {
        let mut disk = net.disk("v3");
        let stored = disk
            .log_mut()
            .and_then(|log| log.snapshot.as_mut())
            .expect("a voter has a snapshot");
        let mut snapshot = Snapshot::parse_from_bytes(&stored.bytes).expect("a valid snapshot");
        let version = change(snapshot.data[0]);
        snapshot.data = [&[version], &snapshot.data[1..]].concat().into();
        stored.bytes = snapshot.write_to_bytes().expect("a valid snapshot").into();
        net.replace_disk("v3", disk);
        version
    };
    net.kill("v3");
    let version = set_version(&mut net, |version| version + 1);
    assert_eq!(
        restart(&mut net, "v3"),
        Some(HaltReason::UnknownData(UnknownData::Snapshot { version }))
    );
    set_version(&mut net, |version| version - 1);
    assert_eq!(restart(&mut net, "v3"), None);
    assert_eq!(
        net.machine("v3").status().voting_status,
        VotingStatus::Voter
    );
}

#[test]
fn a_host_stops_at_an_unknown_event_that_a_voter_signed() {
    let mut net = cluster();
    let node = net.node("h1");
    let voter = net.node("v1");
    net.captured = Some(Vec::new());
    net.run(seconds(1));
    let captured = net.captured.take().expect("it was set above");
    let frame = captured
        .iter()
        .rfind(|frame| frame.from == "v1")
        .expect("it sends frames");
    let header = NodeFrame::decode(&frame.bytes, frame.channel)
        .expect("machines send valid frames")
        .header;
    let position = net.machine("h1").status().position.expect("a member");
    let event = LogEvent {
        index: position.index.next(),
        payload: vec![UNKNOWN_VARIANT].into(),
    };
    let epoch = position.epoch;
    let index = event.index;
    let chain = event.chain_after(&position.chain);
    let signature = net.nodes["v1"]
        .keys
        .sign(&Checkpoint::digest(CLUSTER, epoch, index, &chain, voter));
    let checkpoint = Checkpoint {
        cluster: CLUSTER,
        epoch,
        index,
        chain,
        voter,
        signature,
    };
    let message = NodeMessage::Events(EventsMessage::Push(EventBatch {
        events: vec![event],
        checkpoints: vec![checkpoint],
    }));
    let peer = net.nodes["v1"].keys.0;
    let source = net.nodes["v1"].address;
    let bytes = NodeFrame { header, message }.encode();
    net.handle(
        "h1",
        MachineInput::Received {
            peer,
            source,
            channel: Channel::Ordered,
            bytes,
            queued_for: Duration::ZERO,
        },
    );
    assert_eq!(
        net.nodes["h1"].halted,
        Some(HaltReason::UnknownData(UnknownData::Event {
            index: index.0
        }))
    );
    assert_eq!(restart(&mut net, "h1"), None);
    assert_eq!(
        (net.phase("h1"), net.node("h1")),
        (Some(Phase::Member), node)
    );
}
