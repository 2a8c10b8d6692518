//! Tests of two replicas that exchange their messages directly.

use std::time::Duration;

use hivemind_membership::fixture::TestContext;
use hivemind_membership::protocol::message::GroupMessage;
use hivemind_membership::protocol::node_message::NodeMessage;
use hivemind_raft::{Job, map_message};
use hivemind_records::Operation;
use hivemind_records::wire::encode_operation;
use imbl::OrdMap;

use super::*;
use crate::groups::channel::{Batch, BatchOutcome};
use crate::regions::{DEFAULT_TABLE, NewRecord, RegionState, StreamName, Subject};
use crate::wire::command::Proposal;

pub(super) type Voter<D = RegionState> = (ReplicaSlot<D>, TestContext);

/// Lets a tick pass. Then stores all writes, and delivers all messages between `voters`. Returns
/// the other outputs.
pub(super) fn tick<D: ReplicatedData>(voters: &mut [Voter<D>]) -> Vec<ReplicaOutput> {
    let mut others = Vec::new();
    for (replica, test) in voters.iter_mut() {
        test.now.time = test.now.time + test.settings.raft.tick;
        replica.handle(
            ReplicaInput::Tick {
                raft_members: OrdMap::new(),
                spare: BTreeSet::new(),
                name: String::new(),
            },
            &mut test.ctx(),
        );
    }
    for turn in 0..40 {
        let (replica, test) = &mut voters[turn % voters.len()];
        replica.process(true, &mut test.ctx());
        for output in replica.take_outputs() {
            match output {
                ReplicaOutput::Persist { number, .. } => {
                    replica.handle(ReplicaInput::Persisted { number }, &mut test.ctx())
                }
                ReplicaOutput::Job(job) if !D::RUNS_PROGRAM => job(&|_| ()),
                output => others.push(output),
            }
        }
        let from = test.node;
        let sent = test.take_transmits();
        for sent in sent {
            if let (NodeMessage::Group { message, .. }, [_, _]) = (sent.message, &*voters) {
                let (replica, test) = &mut voters[(turn + 1) % 2];
                let message = map_message(message, Batch::from, BatchOutcome::Whole);
                replica.handle(ReplicaInput::Message { from, message }, &mut test.ctx());
            }
        }
    }
    others
}

fn leader_and_follower() -> [Voter; 2] {
    voters_of(&RegionState::new())
}

/// A leader and its follower.
pub(super) fn voters_of<D: ReplicatedData>(data: &D) -> [Voter<D>; 2] {
    let mut voters = [1, 2].map(|number| {
        (
            ReplicaSlot::new(GroupId(1), data.clone()),
            TestContext::new(number),
        )
    });
    let ids: BTreeSet<NodeId> = voters.iter().map(|(_, test)| test.node).collect();
    voters
        .iter_mut()
        .for_each(|(replica, test)| replica.bootstrap(test.node, &ids, 1, &mut test.ctx()));
    for _ in 0..50 {
        tick(&mut voters);
    }
    voters.sort_by_key(|(replica, _)| replica.status().leader != replica.status().node);
    voters
}

#[test]
fn proposals_that_arrive_together_share_one_message() {
    let [(mut leader, mut test), _] = leader_and_follower();
    for counter in 1..=20 {
        let id = ProposalId {
            node: test.node,
            boot: test.ctx().boot,
            counter,
        };
        let proposal = Proposal {
            id,
            time: test.now.wall,
            command: vec![0; 100].into(),
        };
        leader
            .group
            .as_mut()
            .unwrap()
            .append_with_next_write(proposal, test.now.time + Duration::from_secs(1));
    }
    leader.process(true, &mut test.ctx());
    let sizes: Vec<usize> = test
        .take_transmits()
        .iter()
        .map(|sent| crate::wire::codec::encode(&sent.message).len())
        .collect();
    assert!(matches!(sizes[..], [size] if size > 2_000), "{sizes:?}");
}

#[test]
fn a_voter_believes_a_notice_of_its_removal_only_if_it_is_behind() {
    let [(_, leader), (mut follower, mut test)] = leader_and_follower();
    for (raft_index, stays) in [(1, true), (1_000, false)] {
        follower.handle(
            ReplicaInput::Message {
                from: leader.node,
                message: GroupMessage::NotInGroup { raft_index },
            },
            &mut test.ctx(),
        );
        assert_eq!(follower.status().is_voter_or_learner, stays);
    }
}

#[test]
fn a_leader_begins_its_term_once_for_each_jump_of_its_clock() {
    let mut voters = leader_and_follower();
    let (leader, test) = &mut voters[0];
    let before = leader.status().position.unwrap();

    for jump in [3_600_000, 0, 1_000, 0] {
        test.now.wall = Timestamp(test.now.wall.0 + jump);
        leader.process(true, &mut test.ctx());
    }
    tick(&mut voters);
    assert_eq!(voters[0].0.status().position, Some(before.next().next()));
}

#[test]
fn a_leader_whose_clock_jumps_during_a_transfer_begins_its_term_again_afterwards() {
    let mut voters = leader_and_follower();
    let [(leader, test), (_, follower)] = &mut voters;
    let before = leader.status().position.unwrap();

    leader
        .group
        .as_mut()
        .unwrap()
        .transfer_leadership(follower.node);
    test.now.wall = Timestamp(test.now.wall.0 + 3_600_000);
    leader.process(true, &mut test.ctx());
    assert!(
        leader.take_outputs().is_empty(),
        "the owner would process again, without end"
    );

    let _lost_transfer = test.take_transmits();
    leader
        .group
        .as_mut()
        .unwrap()
        .transfer_leadership(test.node);
    tick(&mut voters);
    assert_eq!(voters[0].0.status().position, Some(before.next()));
}

fn begin_snapshot((replica, test): &mut Voter) -> Job {
    let group = replica.group.as_mut().expect("the replica runs");
    group.snapshots_mut().request_snapshot();
    replica.process(true, &mut test.ctx());
    let job = replica.take_outputs().into_iter().find_map(|output| {
        if let ReplicaOutput::Job(job) = output {
            Some(job)
        } else {
            None
        }
    });
    job.expect("a job encodes the snapshot")
}

#[test]
fn large_writes_wait_for_a_slow_snapshot_while_small_ones_pass() {
    let mut voters = leader_and_follower();
    let job = begin_snapshot(&mut voters[0]);
    let position = |voters: &[Voter]| voters[0].0.status().position;
    let mut is_applied = |counter, bytes| {
        let before = position(&voters);
        let (leader, test) = &mut voters[0];
        let id = ProposalId {
            node: test.node,
            boot: test.ctx().boot,
            counter,
        };
        let record = NewRecord::new(Subject::new("key").unwrap(), vec![0; bytes].into());
        let command = Operation::Write {
            stream: StreamName::new(DEFAULT_TABLE).unwrap(),
            records: [record].into(),
            author: "writer".into(),
            batch: None,
        };
        let proposal = Proposal {
            id,
            time: test.now.wall,
            command: encode_operation(&command).into(),
        };
        let group = leader.group.as_mut().unwrap();
        group.append_with_next_write(proposal, test.now.time + Duration::from_secs(10));
        tick(&mut voters);
        position(&voters) > before
    };
    let accepted = (1..200).take_while(|counter| is_applied(*counter, 512 << 10));
    assert_eq!(accepted.count(), 96, "the log ends at 48 MiB");
    assert!(is_applied(200, 100));

    let before = position(&voters);
    job(&|_| ());
    tick(&mut voters);
    assert!(position(&voters) > before);
}

#[test]
fn a_snapshot_that_does_not_end_is_a_problem_until_it_does() {
    let mut voters = leader_and_follower();
    let job = begin_snapshot(&mut voters[1]);
    let mut has_problem_after = |minutes| {
        for (_, test) in &mut voters {
            test.now.time = test.now.time + Duration::from_mins(minutes);
        }
        tick(&mut voters);
        tick(&mut voters);
        voters[1].0.status().copy_problem.is_some()
    };
    assert!(!has_problem_after(4));
    assert!(has_problem_after(1));
    job(&|_| ());
    assert!(!has_problem_after(0));
}
