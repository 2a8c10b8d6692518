//! Tests of replicas that run an application. A job takes as long as a test keeps it.

use std::time::Duration;

use hivemind_raft::Job;

use super::tests::{Voter, tick, voters_of};
use super::*;
use crate::groups::Access;
use crate::groups::replica::program::MAX_JOB_TIME;
use crate::ids::RequestId;
use crate::wire::command::Proposal;

/// Remembers the last command, which also says how its snapshot fails.
#[derive(Clone, Default)]
struct Program(Vec<u8>);

impl ReplicatedData for Program {
    const RUNS_PROGRAM: bool = true;

    type Query = ();
    type Topic = ();
    type EncodeProgress = ();

    fn apply(&mut self, command: &[u8], _time: Timestamp) -> Vec<u8> {
        self.0 = command.to_vec();
        Vec::new()
    }

    fn answer(&self, _query: &mut (), _may_wait: bool, _access: &Access<'_>) -> Option<Vec<u8>> {
        Some(self.0.clone())
    }

    fn encode_part(&self, _progress: &mut (), _budget: usize, bytes: &mut Vec<u8>) -> bool {
        match &self.0[..] {
            b"panic" => panic!("a bug in the snapshot"),
            // Zeros take no memory until they are used.
            b"large" => *bytes = vec![0; ReplicatedState::<Self>::MAX_SNAPSHOT_BYTES + 1],
            other => bytes.extend_from_slice(other),
        }
        true
    }

    fn decode(bytes: &[u8]) -> Result<Self, SnapshotError> {
        Ok(Program(bytes.to_vec()))
    }
}

const MOMENT: Duration = Duration::from_millis(300);

/// What the voters have put out.
#[derive(Default)]
struct Seen {
    jobs: Vec<Job>,
    answers: usize,
    passed_on: usize,
    elections: usize,
}

impl Seen {
    fn during(time: Duration, voters: &mut [Voter<Program>]) -> Seen {
        let mut seen = Seen::default();
        let end = voters[0].1.now.time + time;
        while voters[0].1.now.time < end {
            for output in tick(voters) {
                match output {
                    ReplicaOutput::Job(job) => seen.jobs.push(job),
                    ReplicaOutput::Answer { .. } => seen.answers += 1,
                    ReplicaOutput::Unanswered { .. } => seen.passed_on += 1,
                    ReplicaOutput::LeaderElected => seen.elections += 1,
                    _ => {}
                }
            }
        }
        seen
    }

    fn finish_only_job(mut self) {
        assert_eq!(self.jobs.len(), 1);
        self.jobs.remove(0)(&|_| ());
    }
}

fn group(voter: &mut Voter<Program>) -> &mut RaftGroup<ReplicatedState<Program>> {
    voter.0.group.as_mut().expect("the replica runs")
}

fn propose((leader, test): &mut Voter<Program>, counter: u64, command: &[u8]) {
    let id = ProposalId {
        node: test.node,
        boot: test.ctx().boot,
        counter,
    };
    let proposal = Proposal {
        id,
        time: test.now.wall,
        command: command.to_vec().into(),
    };
    leader
        .group
        .as_mut()
        .expect("the replica runs")
        .append_with_next_write(proposal, test.now.time + MAX_JOB_TIME);
}

fn ask_twice((replica, test): &mut Voter<Program>) {
    for number in [1, 2] {
        replica.handle(
            ReplicaInput::Query {
                requester: Asker::Driver(RequestId(number)),
                query: Vec::new().into(),
            },
            &mut test.ctx(),
        );
    }
}

fn last_command(voter: &Voter<Program>) -> &[u8] {
    &voter.0.state().expect("a voter has a state").data.0
}

#[test]
fn a_voter_commits_during_a_slow_query_and_applies_before_the_next_one() {
    for busy in [0, 1] {
        let mut voters = voters_of(&Program::default());
        ask_twice(&mut voters[busy]);
        let first = Seen::during(MOMENT, &mut voters);
        propose(&mut voters[0], 1, b"new");
        let meanwhile = Seen::during(Duration::from_secs(10), &mut voters);
        assert_eq!(
            (
                meanwhile.elections,
                meanwhile.answers,
                meanwhile.passed_on,
                meanwhile.jobs.len()
            ),
            (0, 0, 0, 0)
        );
        assert_eq!(last_command(&voters[busy]), b"");
        assert_eq!(last_command(&voters[1 - busy]), b"new");

        first.finish_only_job();
        let second = Seen::during(MOMENT, &mut voters);
        assert_eq!(second.answers, 1);
        assert_eq!(last_command(&voters[busy]), b"new");
        second.finish_only_job();
        assert_eq!(Seen::during(MOMENT, &mut voters).answers, 1);
    }
}

#[test]
fn a_leader_whose_query_hangs_passes_on_all_but_that_query() {
    let mut voters = voters_of(&Program::default());
    ask_twice(&mut voters[0]);
    let seen = Seen::during(MAX_JOB_TIME + MOMENT, &mut voters);
    assert_eq!((seen.answers, seen.passed_on), (0, 1));
    assert!(group(&mut voters[1]).is_leader());
    assert!(voters[0].0.status().copy_problem.is_some());

    seen.finish_only_job();
    assert_eq!(Seen::during(MOMENT, &mut voters).answers, 1);
    assert_eq!(voters[0].0.status().copy_problem, None);
}

#[test]
fn commands_go_on_while_a_snapshot_is_slow_and_after_it_has_failed() {
    for fault in [b"panic", b"large"] {
        let mut voters = voters_of(&Program::default());
        propose(&mut voters[0], 1, fault);
        assert!(Seen::during(MOMENT, &mut voters).jobs.is_empty());
        group(&mut voters[0]).snapshots_mut().request_snapshot();
        Seen::during(MOMENT, &mut voters).finish_only_job();
        assert!(Seen::during(MOMENT, &mut voters).jobs.is_empty());
        assert!(voters[0].0.status().copy_problem.is_some());
        assert!(
            !group(&mut voters[0]).has_nothing_to_replay(),
            "the log stays"
        );

        propose(&mut voters[0], 2, b"small");
        let retry = Seen::during(Duration::from_secs(15), &mut voters);
        propose(&mut voters[0], 3, b"later");
        assert_eq!(
            retry.elections + Seen::during(MOMENT, &mut voters).elections,
            0
        );
        assert_eq!(last_command(&voters[0]), b"later");
        retry.finish_only_job();
        Seen::during(MOMENT, &mut voters);
        assert_eq!(voters[0].0.status().copy_problem, None);
    }
}
