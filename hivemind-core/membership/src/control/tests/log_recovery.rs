//! Tests of recovery after crashes, and of the detection of damaged logs.

use std::time::Duration;

use bytes::Bytes;
use hivemind_types::ids::NodeId;
use hivemind_types::settings::Settings;
use hivemind_types::testing::seeds::seeds;
use hivemind_types::wire::command::Outcome;
use protobuf::Message as _;
use raft::eraftpb::{Entry, HardState};

use super::network::{Network, V1, V2, V3, key_of, request, signed};
use crate::control::{ControlPlane, RecoverError};
use crate::fixture::TestContext;
use crate::storage::{RaftEntry, RecoveredRaftLog};

const LONG: Duration = Duration::from_secs(10);

fn recover(node: NodeId, log: &RecoveredRaftLog) -> Result<ControlPlane, RecoverError> {
    ControlPlane::recover(node, log, 1, &mut TestContext::new(node.counter()).ctx())
}

/// The log of a voter with some entries after its snapshot.
fn log() -> RecoveredRaftLog {
    let mut net = Network::of_voters(1, 3);
    net.join("a");
    net.join("b");
    net.run(Duration::from_millis(100));
    net.node(V2).disk.log.clone()
}

fn entry(index: u64, term: u64) -> RaftEntry {
    let entry = Entry {
        index,
        term,
        ..Entry::default()
    };
    RaftEntry {
        index,
        term,
        bytes: entry.write_to_bytes().unwrap().into(),
    }
}

fn hard_state(term: u64, commit: u64) -> Option<Bytes> {
    Some(
        HardState {
            term,
            commit,
            ..HardState::default()
        }
        .write_to_bytes()
        .unwrap()
        .into(),
    )
}

fn error(log: &RecoveredRaftLog) -> RecoverError {
    recover(V2, log)
        .map(|_| ())
        .expect_err("the log is damaged")
}

#[test]
fn acknowledged_commands_survive_a_restart_of_all_voters() {
    for seed in seeds(10) {
        let mut net = Network::of_voters(seed, 3);
        for nonce in 1..=5 {
            assert!(matches!(
                net.propose_and_wait(V1, signed(request(&format!("a{nonce}"), nonce))),
                Outcome::Committed { .. }
            ));
        }
        for voter in [V1, V2, V3] {
            net.crash(voter);
        }
        for voter in [V1, V2, V3] {
            net.restart(voter);
        }
        net.until(LONG, "a leader", |net| {
            net.leader()
                .is_some_and(|leader| net.control(leader).group.is_established())
        });
        net.run(Duration::from_millis(300));
        for voter in [V1, V2, V3] {
            for nonce in 1..=5 {
                assert!(
                    net.cluster_state(voter)
                        .member_by_key(&key_of(&format!("a{nonce}")))
                        .is_some()
                );
            }
        }
    }
}

#[test]
fn a_proposal_is_not_applied_again_after_a_restart() {
    let mut net = Network::of_voters(1, 3);
    let id = net.propose(V1, signed(request("a", 5)));
    net.until(LONG, "an outcome", |net| net.outcome(id).is_some());
    let members = net.cluster_state(V1).members().len();
    net.crash(V1);
    net.restart(V1);
    net.until(LONG, "a leader", |net| {
        net.leader()
            .is_some_and(|leader| net.control(leader).group.is_established())
    });
    net.node_mut(V1).outcomes.clear();
    net.until(LONG, "v1 knows the leader", |net| {
        net.control(V1).leader().is_some()
    });
    net.propose_as(id, signed(request("a", 5)));
    net.run(Duration::from_millis(300));
    assert_eq!(net.cluster_state(V1).members().len(), members);
}

#[test]
fn a_crash_between_the_writes_of_a_snapshot_is_harmless() {
    for done in 0..=3 {
        let mut settings = Settings::default();
        settings.raft.snapshot_entries = 4;
        let mut net = Network::of(1, 3, settings);
        net.partition(&[V3], &[V1, V2]);
        for nonce in 1..=12 {
            net.propose_and_wait(V1, signed(request(&format!("a{nonce}"), nonce)));
        }
        net.disk_latency = (Duration::from_millis(50), Duration::from_millis(51));
        net.log = Some(Vec::new());
        net.cut.clear();
        net.until(LONG, "v3 writes a snapshot", |net| {
            net.lines()
                .last()
                .is_some_and(|line| line.contains("1.3 persists") && line.contains("snapshot"))
        });
        net.crash_after(V3, done);
        net.restart(V3);
        net.until(LONG, "v3 follows", |net| {
            net.cluster_state(V3) == net.cluster_state(V1)
        });
    }
}

#[test]
fn acknowledgements_and_votes_wait_for_the_disk() {
    let mut net = Network::of_voters(1, 3);
    net.disk_latency = (Duration::from_millis(300), Duration::from_millis(301));
    net.log = Some(Vec::new());
    let id = net.propose(V1, signed(request("a", 5)));
    net.run(Duration::from_millis(295));
    assert!(
        !net.lines()
            .iter()
            .any(|line| line.contains("MsgAppendResponse")),
        "{}",
        net.last_lines()
    );
    net.until(LONG, "an outcome", |net| net.outcome(id).is_some());
    net.crash(V1);
    net.log = Some(Vec::new());
    net.until(LONG, "a node requests votes", |net| {
        net.lines()
            .iter()
            .any(|line| line.contains("MsgRequestVote "))
    });
    net.log = Some(Vec::new());
    net.run(Duration::from_millis(295));
    assert!(
        !net.lines()
            .iter()
            .any(|line| line.contains("MsgRequestVoteResponse")),
        "{}",
        net.last_lines()
    );
    net.until(LONG, "a node votes", |net| {
        net.lines()
            .iter()
            .any(|line| line.contains("MsgRequestVoteResponse"))
    });
}

#[test]
fn the_only_voter_sends_nothing_before_its_term_is_durable() {
    let mut settings = Settings::default();
    settings.control.voters = Some(1);
    let mut net = Network::of(1, 2, settings);
    net.settings.control.voters = Some(2);
    net.until(LONG, "v2 is a learner and follows", |net| {
        net.node(V2)
            .control
            .as_ref()
            .is_some_and(|control| control.cluster_state().is_some())
    });
    net.settings.control.voters = Some(1);
    net.crash(V1);
    net.disk_latency = (Duration::from_millis(400), Duration::from_millis(401));
    net.restart(V1);
    net.log = Some(Vec::new());
    net.run(Duration::from_millis(399));
    assert!(net.control(V1).is_leader());
    assert!(
        !net.lines().iter().any(|line| line.contains("1.1 -> ")),
        "{}",
        net.last_lines()
    );
}

#[test]
fn a_voter_without_its_log_does_not_vote() {
    let mut net = Network::of_voters(1, 3);
    // Only v1 and v3 have the new entry. Then v3 loses its disk, and v1 is down.
    net.partition(&[V2], &[V1, V3]);
    assert!(matches!(
        net.propose_and_wait(V1, signed(request("a", 5))),
        Outcome::Committed { .. }
    ));
    net.crash(V3);
    net.crash(V1);
    net.wipe(V3);
    net.cut.clear();
    net.restart(V3);
    net.run(Duration::from_secs(5));
    assert_eq!(net.leader(), None);
    net.restart(V1);
    net.until(LONG, "all voters have the entry", |net| {
        [V1, V2, V3].iter().all(|voter| {
            net.control(*voter)
                .cluster_state()
                .is_some_and(|cluster_state| cluster_state.member_by_key(&key_of("a")).is_some())
        })
    });
}

#[test]
fn a_learner_without_a_snapshot_starts_empty() {
    let control = recover(
        V2,
        &RecoveredRaftLog {
            hard_state: hard_state(3, 0),
            ..RecoveredRaftLog::default()
        },
    )
    .unwrap();
    assert!(control.cluster_state().is_none() && control.term() == 3);
}

#[test]
fn a_valid_log_is_recovered_with_all_commits() {
    let found = log();
    assert!(
        recover(V2, &found)
            .unwrap()
            .cluster_state()
            .unwrap()
            .position()
            .index
            .0
            >= 6
    );
}

#[test]
fn a_log_without_its_snapshot_is_damage() {
    let found = RecoveredRaftLog {
        snapshot: None,
        ..log()
    };
    assert_eq!(error(&found), RecoverError::NoSnapshot);
    let committed = RecoveredRaftLog {
        hard_state: hard_state(3, 4),
        ..RecoveredRaftLog::default()
    };
    assert_eq!(error(&committed), RecoverError::NoSnapshot);
}

#[test]
fn missing_entries_are_damage() {
    let mut found = log();
    assert!(found.entries.len() > 2, "there are entries to remove");
    let removed = found.entries.remove(found.entries.len() - 2);
    assert_eq!(
        error(&found),
        RecoverError::Gap {
            last: removed.index - 1,
            found: removed.index + 1
        }
    );
    let mut found = log();
    let snapshot = found.snapshot.as_ref().unwrap().index;
    found.entries = vec![entry(snapshot + 2, 9)];
    assert_eq!(
        error(&found),
        RecoverError::Gap {
            last: snapshot,
            found: snapshot + 2
        }
    );
}

#[test]
fn missing_committed_entries_are_damage() {
    let mut found = log();
    let snapshot = found.snapshot.as_ref().unwrap().index;
    found.entries.retain(|entry| entry.index <= snapshot + 1);
    found.hard_state = hard_state(2, snapshot + 3);
    assert!(matches!(error(&found), RecoverError::Commit { .. }));
}

#[test]
fn an_impossible_term_is_damage() {
    let mut found = log();
    let next = found.entries.last().unwrap().index + 1;
    found.entries.push(entry(next, 1));
    assert_eq!(
        error(&found),
        RecoverError::Term {
            index: next,
            term: 1
        }
    );
    let mut found = log();
    found.entries.push(entry(next, 99));
    assert_eq!(
        error(&found),
        RecoverError::Term {
            index: next,
            term: 99
        }
    );
}

#[test]
fn entries_under_a_wrong_index_are_damage() {
    let mut found = log();
    found.entries[0].index += 100;
    assert!(matches!(error(&found), RecoverError::Entry { .. }));
    let mut found = log();
    found.entries[0].bytes = Bytes::from_static(&[0xff; 9]);
    assert!(matches!(error(&found), RecoverError::Entry { .. }));
    let mut found = log();
    found.hard_state = Some(Bytes::from_static(&[0xff; 9]));
    assert_eq!(error(&found), RecoverError::HardState);
    let mut found = log();
    found.snapshot.as_mut().unwrap().index += 1;
    assert_eq!(error(&found), RecoverError::Snapshot);
}

#[test]
fn a_flipped_bit_anywhere_never_panics() {
    let whole = log();
    let snapshot = whole.snapshot.clone().unwrap();
    for at in 0..snapshot.bytes.len() {
        let mut bytes = snapshot.bytes.to_vec();
        bytes[at] ^= 1 << (at % 8);
        let mut found = whole.clone();
        found.snapshot.as_mut().unwrap().bytes = bytes.into();
        // Storage verifies checksums. Here it is enough that nothing panics.
        let _result = recover(V2, &found);
    }
}

#[test]
fn the_log_of_another_node_is_refused() {
    let stranger = NodeId::new(1, 99);
    assert_eq!(
        recover(stranger, &log()).map(|_| ()).unwrap_err(),
        RecoverError::Foreign { node: stranger }
    );
}
