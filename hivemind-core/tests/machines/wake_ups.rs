//! Counts what wakes the threads of a voter: timers, and the tasks of workers.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use hivemind_core::ids::{GroupId, RequestId};
use hivemind_core::machine::{MachineInput, Reply, Task, Workers};
use hivemind_core::message::GroupOutcome;
use hivemind_core::regions::{GLOBAL, StreamConfig, StreamName};
use hivemind_records::{Operation, Query, wire};

use crate::damaged_copies::VOTERS;
use crate::network::{Network, seconds};
use crate::repeated_writes::cluster;

const ROUNDS: u64 = 10;

/// The worker of one group.
#[derive(Default)]
#[expect(
    clippy::disallowed_types,
    reason = "it stands for the threads of a driver"
)]
struct CountingWorker {
    task: std::sync::Mutex<Option<Box<Task>>>,
    started: AtomicU64,
}

impl Workers for CountingWorker {
    fn start(&self, mut task: Box<Task>) {
        self.started.fetch_add(1, Ordering::Relaxed);
        task.run();
        assert!(self.task.lock().expect("no panic").replace(task).is_none());
    }

    fn has_finished(&self, _group: GroupId) -> bool {
        true
    }

    fn take(&self, _group: GroupId) -> Box<Task> {
        self.task
            .lock()
            .expect("no panic")
            .take()
            .expect("the machine has started a task")
    }
}

#[test]
fn an_idle_voter_wakes_for_little_more_than_the_ticks_of_one_group() {
    let mut net = cluster(1 << 30);
    net.run(seconds(10));
    let ticks = 10_000 / net.machine(VOTERS[0]).settings().raft.tick.as_millis() as usize;
    let timeouts = net.run(seconds(10)) / VOTERS.len();
    assert!(
        timeouts <= ticks * 3 / 2,
        "{timeouts} timeouts in {ticks} ticks"
    );
}

#[test]
fn a_tick_and_a_write_cost_each_voter_one_task_and_a_read_only_one_voter() {
    let mut net = cluster(1 << 30);
    net.run(seconds(10));
    let workers = VOTERS.map(|voter| {
        let worker = Arc::new(CountingWorker::default());
        net.call(voter, |machine| {
            machine.use_workers(Arc::clone(&worker) as _)
        });
        worker
    });
    let tick = net.machine(VOTERS[0]).settings().raft.tick;
    // Returns the tasks of all voters in two ticks.
    let run_round = |net: &mut Network| -> u64 {
        for _ in 0..2 * tick.as_millis() {
            net.run(Duration::from_millis(1));
            for voter in VOTERS {
                net.handle(voter, MachineInput::TasksFinished);
            }
        }
        workers
            .iter()
            .map(|worker| worker.started.swap(0, Ordering::Relaxed))
            .sum()
    };
    let request = RequestId(1_000);
    let mut idle = 0;
    let mut with_writes = 0;
    let mut with_reads = 0;
    for _ in 0..ROUNDS {
        idle += run_round(&mut net);

        let command = Operation::ConfigureStream {
            stream: StreamName::new("log").unwrap(),
            config: StreamConfig::log(None),
            is_new: false,
        };
        net.handle(
            VOTERS[0],
            MachineInput::ProposePatiently {
                request,
                group: GLOBAL,
                command: wire::encode_operation(&command).into(),
            },
        );
        with_writes += run_round(&mut net);
        assert!(matches!(
            net.node_mut(VOTERS[0]).replies.pop_last(),
            Some((_, Reply::GroupOutcome(GroupOutcome::Applied { .. })))
        ));

        let query = wire::encode_query(&Query::Streams {}).into();
        net.handle(
            VOTERS[0],
            MachineInput::QueryGroup {
                request,
                group: GLOBAL,
                query,
                is_linearizable: true,
            },
        );
        with_reads += run_round(&mut net);
        assert!(matches!(
            net.node_mut(VOTERS[0]).replies.pop_last(),
            Some((_, Reply::GroupAnswer(Some(_))))
        ));
    }
    let voters = VOTERS.len() as u64;
    // The voters also compare their effects now and then.
    let background = ROUNDS * 2 * voters + ROUNDS / 2;
    let counts = format!("{idle}, {with_writes} and {with_reads} tasks");
    assert!(idle <= background, "{counts}");
    assert!(with_writes <= background + ROUNDS * voters, "{counts}");
    assert!(with_reads <= background + ROUNDS, "{counts}");
}
