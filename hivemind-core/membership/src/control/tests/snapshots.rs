//! Tests of the creation and transfer of snapshots.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use hivemind_raft::{MAX_CHUNK, SnapshotBuilder, encode_snapshot};
use hivemind_types::error::UnknownData;
use hivemind_types::ids::{Digest256, NodeId, SectionKind};
use hivemind_types::settings::Settings;
use hivemind_types::wire::codec;
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::member_info::{JoinRequest, MAX_ROLES, RoleSpec};

use super::member_commands::complex_state;
use super::network::{Network, V1, V2, V3, request, signed};
use crate::control::state::snapshot_format;
use crate::protocol::frame::STREAM_LIMIT;
use crate::protocol::message::{SnapshotChunk, SnapshotChunkRequest};
use crate::protocol::node_message::{ControlGroupMessage, NodeMessage};

const LONG: Duration = Duration::from_secs(20);

#[test]
fn the_chunks_together_equal_the_complete_encoding() {
    let state = complex_state();
    let whole = [
        &[snapshot_format::version_of(&state)][..],
        &codec::encode(&state),
    ]
    .concat();
    for budget in [1, 7, 100, 1000, usize::MAX] {
        let mut snapshot_builder = SnapshotBuilder::new(state.clone(), 5);
        let mut slices = 1;
        while !snapshot_builder.encode_next(budget) {
            slices += 1;
        }
        let snapshot = snapshot_builder.finish();
        assert_eq!(snapshot.data, whole);
        assert_eq!(snapshot.digest, hivemind_types::keys::hash(&[&whole]));
        assert!(slices == 1 || slices * (budget + 4096) > whole.len());
        assert!(budget != 1 || slices > 100, "{slices}");
    }
    assert_eq!(snapshot_format::decode(&whole).unwrap(), state);
}

fn large_request(number: u64) -> JoinRequest {
    let kinds = |list: usize| {
        (0..MAX_ROLES)
            .map(|kind| {
                SectionKind::new(&format!("{number:08}-{list}-a-long-kind-{kind:02}")).unwrap()
            })
            .collect()
    };
    let role = |role: usize| RoleSpec {
        name: SectionKind::new(&format!("role-{role}")).unwrap(),
        requires: kinds(role),
        bootstraps_from: kinds(role),
        publishes: kinds(role),
        subscribes: Vec::new(),
    };
    JoinRequest {
        roles: (0..MAX_ROLES).map(role).collect(),
        voter_eligible: false,
        ..request(&format!("f{number}"), number)
    }
}

/// A voter and another eligible member, with a state that exceeds one frame.
fn network_with_large_state() -> Network {
    let mut settings = Settings::default();
    settings.control.voters = Some(1);
    settings.raft.snapshot_entries = 100_000;
    let mut net = Network::of(1, 2, settings);
    for number in 1000..1240 {
        net.propose(V1, signed(large_request(number)));
        net.run(Duration::from_millis(5));
    }
    assert!(
        encode_snapshot(net.control(V1).group.state().unwrap().clone(), 1)
            .data
            .len()
            > STREAM_LIMIT
    );
    net.log = Some(Vec::new());
    net.propose(V1, ControlOperation::AddVoter { node: V2 });
    net
}

/// The number of times that each chunk was sent, by offset.
fn chunk_counts(net: &Network) -> BTreeMap<u64, u32> {
    let mut chunk_counts = BTreeMap::new();
    for (_, _, message) in net.sent() {
        if let NodeMessage::Control(ControlGroupMessage::SnapshotChunk(chunk)) = message {
            assert!(chunk.bytes.len() <= MAX_CHUNK);
            *chunk_counts.entry(chunk.offset).or_default() += 1;
        }
    }
    chunk_counts
}

#[test]
fn a_snapshot_larger_than_a_frame_is_sent_in_chunks() {
    let mut net = network_with_large_state();
    net.until(LONG, "v2 votes", |net| net.voters(V1) == [V1, V2]);
    net.until(LONG, "v2 has the complete state", |net| {
        net.cluster_state(V2) == net.cluster_state(V1)
    });
    let chunk_counts = chunk_counts(&net);
    assert!(
        chunk_counts.len() > STREAM_LIMIT / MAX_CHUNK
            && chunk_counts.values().all(|times| *times == 1),
        "{chunk_counts:?}"
    );
}

#[test]
fn a_voter_commits_commands_while_it_encodes_a_snapshot() {
    let mut net = network_with_large_state();
    net.until(LONG, "a snapshot is being encoded", |net| {
        net.control(V1).group.snapshots().is_encoding_snapshot()
    });
    let mut decided = 0;
    while net.control(V1).group.snapshots().is_encoding_snapshot() {
        let begin = net.now;
        net.propose_and_wait(
            V1,
            ControlOperation::AnnounceRestart {
                node: V1,
                grace: Duration::from_secs(1),
            },
        );
        assert!(net.now.since(begin) < Duration::from_millis(50));
        decided += 1;
    }
    assert!(decided > 5, "{decided}");
    net.until(LONG, "v2 votes", |net| net.voters(V1) == [V1, V2]);
}

#[test]
fn a_transfer_survives_lost_and_duplicate_chunks() {
    let mut net = network_with_large_state();
    net.loss_ppm = 100_000;
    net.duplicate_ppm = 100_000;
    net.until(Duration::from_secs(60), "v2 votes", |net| {
        net.voters(V1) == [V1, V2]
    });
    net.loss_ppm = 0;
    net.duplicate_ppm = 0;
    net.until(LONG, "v2 has the complete state", |net| {
        net.cluster_state(V2) == net.cluster_state(V1)
    });
}

#[test]
fn an_interrupted_transfer_continues_where_it_stopped() {
    let mut net = network_with_large_state();
    let half = (STREAM_LIMIT / 2) as u64;
    net.until(LONG, "half of the snapshot has arrived", |net| {
        chunk_counts(net).keys().any(|offset| *offset > half)
    });
    net.partition(&[V1], &[V2]);
    net.run(Duration::from_secs(5));
    net.log = Some(Vec::new());
    net.cut.clear();
    net.until(LONG, "v2 votes", |net| net.voters(V1) == [V1, V2]);
    let again: Vec<u64> = chunk_counts(&net)
        .keys()
        .copied()
        .filter(|offset| *offset > 0 && *offset <= half)
        .collect();
    assert_eq!(
        again,
        Vec::<u64>::new(),
        "only the first chunk is sent again"
    );
}

#[test]
fn the_log_keeps_the_entries_after_a_snapshot_that_is_being_sent() {
    let mut net = network_with_large_state();
    net.settings.raft.snapshot_entries = 16;
    net.until(LONG, "the transfer has started", |net| {
        chunk_counts(net).len() > 2
    });
    net.cut.insert((V2, V1));
    for _ in 0..40 {
        net.propose_and_wait(
            V1,
            ControlOperation::AnnounceRestart {
                node: V1,
                grace: Duration::from_secs(1),
            },
        );
    }
    net.cut.clear();
    net.until(LONG, "v2 votes", |net| net.voters(V1) == [V1, V2]);
    assert_eq!(
        chunk_counts(&net).get(&(3 * MAX_CHUNK as u64)),
        Some(&1),
        "one snapshot was sufficient"
    );
}

#[test]
fn voters_create_snapshots_at_different_times() {
    let mut settings = Settings::default();
    settings.raft.snapshot_entries = 64;
    let mut net = Network::of(1, 3, settings);
    for nonce in 0..200 {
        net.propose(V1, signed(request(&format!("m{nonce}"), nonce)));
        net.run(Duration::from_millis(10));
    }
    let snapshots: Vec<Vec<u64>> = [V1, V2, V3]
        .iter()
        .map(|node| net.node(*node).disk.snapshots.clone())
        .collect();
    assert!(
        snapshots.iter().all(|snapshots| snapshots.len() > 2),
        "{snapshots:?}"
    );
    for index in snapshots[0].iter().filter(|index| **index > 20) {
        assert!(
            !snapshots[1].contains(index) && !snapshots[2].contains(index),
            "{snapshots:?}"
        );
    }
}

fn offer(
    net: &Network,
    from: NodeId,
    to: NodeId,
    change: impl FnOnce(&mut raft::eraftpb::Message, &mut SnapshotChunk),
) -> ControlGroupMessage {
    let snapshot = encode_snapshot(net.control(V1).group.state().unwrap().clone(), 500);
    let mut head = raft::eraftpb::Message {
        from: from.as_u64(),
        to: to.as_u64(),
        term: net.control(V1).term(),
        ..Default::default()
    };
    head.set_msg_type(raft::eraftpb::MessageType::MsgSnapshot);
    let metadata = head.mut_snapshot().mut_metadata();
    metadata.index = snapshot.index;
    metadata.term = 2;
    metadata.set_conf_state(snapshot.configuration.conf_state());
    let total = snapshot.data.len() as u64;
    let mut chunk = SnapshotChunk {
        head: Bytes::new(),
        digest: snapshot.digest,
        total,
        offset: 0,
        bytes: snapshot.data.into(),
    };
    change(&mut head, &mut chunk);
    if chunk.head.is_empty() {
        chunk.head = protobuf::Message::write_to_bytes(&head).unwrap().into();
    }
    ControlGroupMessage::SnapshotChunk(chunk)
}

#[test]
fn invalid_chunks_are_dropped() {
    let mut net = Network::of_voters(1, 3);
    let member = net.join("a");
    net.run(Duration::from_millis(100));
    let wrong = [
        offer(&net, V1, V2, |_, chunk| chunk.digest = Digest256([7; 32])),
        offer(&net, V1, V2, |_, chunk| chunk.total = u64::MAX),
        offer(&net, V1, V2, |_, chunk| chunk.total -= 1),
        offer(&net, V1, V2, |_, chunk| chunk.bytes = Bytes::new()),
        offer(&net, V1, V2, |_, chunk| {
            chunk.head = Bytes::from_static(b"\xff\xff\xff")
        }),
        offer(&net, V1, V2, |head, _| head.term = u64::MAX),
        offer(&net, V1, V2, |head, _| head.to = V3.as_u64()),
        offer(&net, V1, V2, |head, _| {
            head.mut_snapshot().mut_metadata().index = 0
        }),
        offer(&net, V1, V2, |head, _| {
            head.mut_snapshot()
                .mut_metadata()
                .set_conf_state(Default::default())
        }),
        offer(&net, V1, V2, |head, _| {
            head.mut_snapshot()
                .mut_metadata()
                .mut_conf_state()
                .voters
                .pop()
                .into_iter()
                .for_each(drop)
        }),
        offer(&net, V1, V2, |head, _| {
            head.set_msg_type(raft::eraftpb::MessageType::MsgAppend)
        }),
    ];
    let cluster_state = net.cluster_state(V2).clone();
    let count = wrong.len();
    for chunk in wrong {
        net.deliver(V1, V2, chunk);
    }
    assert_eq!(net.dropped_frames(V2), count);
    net.deliver(member, V2, offer(&net, member, V2, |_, _| ()));
    net.deliver(
        member,
        V1,
        ControlGroupMessage::SnapshotChunkRequest(SnapshotChunkRequest {
            digest: Digest256([7; 32]),
            offset: 0,
        }),
    );
    assert_eq!(
        (net.dropped_frames(V2), net.dropped_frames(V1)),
        (count + 1, 1),
        "messages from other nodes are dropped"
    );
    let behind = offer(&net, V1, V2, |_, chunk| chunk.offset = 9);
    net.deliver(V1, V2, behind);
    net.deliver(
        V2,
        V1,
        ControlGroupMessage::SnapshotChunkRequest(SnapshotChunkRequest {
            digest: Digest256([7; 32]),
            offset: u64::MAX,
        }),
    );
    net.run(Duration::from_secs(30));
    assert_eq!(
        (net.leader(), net.cluster_state(V2)),
        (Some(V1), &cluster_state)
    );
}

#[test]
fn a_voter_stops_at_a_snapshot_of_a_newer_version() {
    let mut net = Network::of_voters(1, 3);
    let version = snapshot_format::NEWEST_VERSION + 1;
    let newer = offer(&net, V1, V2, |_, chunk| {
        chunk.bytes = [&[version], &chunk.bytes[1..]].concat().into();
        chunk.digest = hivemind_types::keys::hash(&[&chunk.bytes]);
    });
    net.deliver(V1, V2, newer);
    assert_eq!(
        net.node(V2).unknown_data,
        Some(UnknownData::Snapshot { version })
    );
    assert_eq!(net.dropped_frames(V2), 0, "the leader is not at fault");
}

#[test]
fn a_crash_during_a_snapshot_keeps_the_previous_one() {
    let mut net = network_with_large_state();
    let before = net.node(V1).disk.snapshots.clone();
    net.until(LONG, "a snapshot is being encoded", |net| {
        net.control(V1).group.snapshots().is_encoding_snapshot()
    });
    net.crash(V1);
    assert_eq!(net.node(V1).disk.snapshots, before);
    net.restart(V1);
    net.until(LONG, "v2 votes", |net| net.voters(V1) == [V1, V2]);
}

/// A voter that has committed 40 events, and the number of Raft entries on its disk.
fn with_history(snapshot_entries: u64, compact_after_events: u64) -> (Network, usize) {
    let mut settings = Settings::default();
    settings.control.voters = Some(1);
    settings.raft.snapshot_entries = snapshot_entries;
    settings.control.compact_after_events = compact_after_events;
    let mut net = Network::of(1, 1, settings);
    for seq in 1..=40 {
        net.propose_and_wait(
            V1,
            ControlOperation::UpdateAddresses {
                node: V1,
                seq,
                addresses: Vec::new(),
            },
        );
    }
    net.run(Duration::from_secs(1));
    let entries = net.node(V1).disk.log.clone().entries.len();
    (net, entries)
}

#[test]
fn compacting_the_raft_log_keeps_the_events() {
    let (net, entries) = with_history(4, 1000);
    let cluster_state = net.cluster_state(V1);
    assert!(entries < 10, "{entries}");
    assert_eq!(
        (
            cluster_state.floor().0,
            cluster_state.epoch().number,
            net.control(V1).tail().len()
        ),
        (1, 1, 40)
    );
}

#[test]
fn compacting_the_events_keeps_the_raft_log() {
    let (net, entries) = with_history(1000, 8);
    let cluster_state = net.cluster_state(V1);
    assert!(cluster_state.floor().0 > 30 && cluster_state.epoch().number > 2);
    assert!(entries >= 40, "{entries}");
}
