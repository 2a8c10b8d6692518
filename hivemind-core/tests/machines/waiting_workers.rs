//! What the workers of a consumer cost while they wait on all voters and on a non-voter.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_core::ids::RequestId;
use hivemind_core::machine::{MachineInput, Reply};
use hivemind_core::message::{GroupOutcome, GroupRequest};
use hivemind_core::regions::{
    ConsumerConfig, GLOBAL, NewRecord, Revision, Settlement, StreamConfig, StreamName, Subject,
    SubjectFilter,
};
use hivemind_records::{CALL_TIME, Operation, Query, Refusal, Ticket, Turn, Wanted, wire};

use crate::network::{Network, NodeKind, seconds};

const LEADER: &str = "v1";
const NODES: [&str; 4] = ["v2", "h1", "v3", LEADER];
/// Enough for a few round trips, and too short for any timer to repair a lost wake-up.
const MOMENT: Duration = Duration::from_millis(150);
const STEP: Duration = Duration::from_millis(5);

fn name(text: &str) -> StreamName {
    StreamName::new(text).unwrap()
}

fn wanted() -> Wanted {
    Wanted::Records {
        stream: name("jobs"),
        consumer: name("all"),
    }
}

fn await_turn(worker: usize, ticket: Option<Ticket>) -> Query {
    Query::AwaitTurn {
        wanted: wanted(),
        waiter: worker as u128,
        ticket,
        wait: true,
    }
}

fn node_of(worker: usize) -> &'static str {
    NODES[worker % NODES.len()]
}

/// Each worker waits, and fetches when its turn has come.
struct Workers {
    net: Network,
    last_request: u64,
    /// The open request of each worker that has no record. A worker that is removed here has gone.
    open: BTreeMap<usize, RequestId>,
    held: BTreeMap<usize, Revision>,
    writes: usize,
}

impl Workers {
    fn start(count: usize, config: ConsumerConfig) -> Self {
        let mut net = crate::repeated_writes::cluster(1 << 30);
        net.start("h1", NodeKind::Host, &[LEADER]);
        net.run(seconds(3));
        let mut workers = Workers {
            net,
            last_request: 0,
            open: BTreeMap::new(),
            held: BTreeMap::new(),
            writes: 0,
        };
        workers.change(&Operation::ConfigureStream {
            stream: name("jobs"),
            config: StreamConfig::log(None),
            is_new: true,
        });
        workers.configure(config);
        for worker in 0..count {
            workers.wait(worker, None);
            workers.run(STEP * 6);
        }
        workers.writes = 0;
        workers
    }

    fn propose(&mut self, node: &str, operation: &Operation) -> RequestId {
        self.writes += 1;
        self.last_request += 1;
        let request = RequestId(self.last_request);
        self.net.handle(
            node,
            MachineInput::ProposePatiently {
                request,
                group: GLOBAL,
                command: wire::encode_operation(operation).into(),
            },
        );
        request
    }

    fn ask(&mut self, node: &str, query: GroupRequest) -> RequestId {
        self.last_request += 1;
        let request = RequestId(self.last_request);
        self.net.handle(
            node,
            MachineInput::QueryGroup {
                request,
                group: GLOBAL,
                query,
                is_linearizable: false,
            },
        );
        request
    }

    fn change(&mut self, operation: &Operation) {
        self.propose("v2", operation);
        self.run(MOMENT);
    }

    fn configure(&mut self, config: ConsumerConfig) {
        self.change(&Operation::ConfigureConsumer {
            stream: name("jobs"),
            consumer: name("all"),
            config,
            start: None,
        });
    }

    fn append(&mut self, subjects: &[impl AsRef<str>]) {
        let records = subjects
            .iter()
            .map(|subject| NewRecord::new(Subject::new(subject.as_ref()).unwrap(), "job".into()))
            .collect();
        self.change(&Operation::Write {
            stream: name("jobs"),
            records,
            author: "v2".into(),
            batch: None,
        });
    }

    fn wait(&mut self, worker: usize, ticket: Option<Ticket>) {
        let request = self.ask(
            node_of(worker),
            wire::encode_query(&await_turn(worker, ticket)).into(),
        );
        self.open.insert(worker, request);
    }

    fn fetch(&mut self, worker: usize, settled: Vec<(Revision, Settlement)>, max: u16) {
        let reader = format!("{}#{worker}", node_of(worker)).into();
        let fetch = Operation::Fetch {
            stream: name("jobs"),
            consumer: name("all"),
            reader,
            settled,
            max,
            with_records: false,
        };
        let request = self.propose(node_of(worker), &fetch);
        self.open.insert(worker, request);
    }

    /// The worker takes nothing with this request, so only a wake-up delivers the next record.
    fn settle(&mut self, worker: usize, settlement: Settlement) {
        let revision = self.held.remove(&worker).unwrap();
        self.fetch(worker, vec![(revision, settlement)], 0);
        self.run(MOMENT);
    }

    fn run(&mut self, time: Duration) {
        for _ in 0..time.as_millis() / STEP.as_millis() {
            self.net.run(STEP);
            for (worker, request) in self.open.clone() {
                if let Some(reply) = self.net.node_mut(node_of(worker)).replies.remove(&request) {
                    self.open.remove(&worker);
                    self.on_reply(worker, reply);
                }
            }
        }
    }

    fn on_reply(&mut self, worker: usize, reply: Reply) {
        match reply {
            Reply::GroupAnswer(Some(answer)) => {
                let turn: Turn = wire::decode_answer(&await_turn(worker, None), &answer)
                    .unwrap()
                    .unwrap()
                    .decode()
                    .unwrap();
                if turn.has_come {
                    self.fetch(worker, Vec::new(), 1)
                } else {
                    self.wait(worker, Some(turn.ticket))
                }
            }
            Reply::GroupOutcome(GroupOutcome::Applied { result, .. }) => {
                let Some(Ok(hivemind_records::Reply::Fetched(fetched))) =
                    wire::decode_result(&result)
                else {
                    panic!("{result:?}")
                };
                match fetched.deliveries.first() {
                    Some(delivery) => _ = self.held.insert(worker, delivery.revision),
                    None => self.wait(worker, None),
                }
            }
            other => panic!("worker {worker}: {other:?}"),
        }
    }

    fn busy(&self) -> Vec<usize> {
        self.held.keys().copied().collect()
    }

    fn refusal(&self, request: RequestId) -> Refusal {
        let Reply::GroupAnswer(Some(answer)) = &self.net.nodes["v2"].replies[&request] else {
            panic!("no answer")
        };
        wire::decode_answer(&await_turn(0, None), answer)
            .unwrap()
            .unwrap_err()
    }
}

#[test]
fn a_record_wakes_one_of_a_hundred_workers_and_a_burst_wakes_many() {
    let mut workers = Workers::start(100, ConsumerConfig::default());
    workers.run(seconds(5));
    assert_eq!(workers.writes, 0);
    for worker in 0..8 {
        workers.append(&["a"]);
        assert_eq!(workers.busy(), [worker]);
        workers.settle(worker, Settlement::Done);
        assert_eq!(std::mem::take(&mut workers.writes), 3);
    }
    workers.append(
        &(0..60)
            .map(|number| format!("s{number}"))
            .collect::<Vec<_>>(),
    );
    assert_eq!(workers.busy().len(), 60);
    assert_eq!(workers.writes, 61);
}

#[test]
fn each_reason_for_a_delivery_wakes_one_worker() {
    let config = ConsumerConfig {
        max_pending: 2,
        ack_timeout_ms: 3_000,
        ..ConsumerConfig::default()
    };
    let mut workers = Workers::start(
        12,
        ConsumerConfig {
            filter: SubjectFilter::new("eu.>").unwrap(),
            ..config.clone()
        },
    );
    workers.append(&["us.a"]);
    assert_eq!(workers.writes, 1, "the filter leaves it out");
    workers.configure(config);
    workers.append(&["us.a", "us.a", "us.b", "us.c"]);
    assert_eq!(workers.busy(), [0, 1], "only two may be pending");

    let second = *workers
        .held
        .iter()
        .max_by_key(|(_, revision)| **revision)
        .unwrap()
        .0;
    let first = 1 - second;
    workers.settle(second, Settlement::Done);
    assert_eq!(workers.busy(), [first, 2], "there is room again");
    workers.settle(2, Settlement::Done);
    assert_eq!(
        workers.busy(),
        [first],
        "the last record waits for its subject"
    );
    workers.settle(first, Settlement::Done);
    assert_eq!(workers.busy(), [3]);
    workers.settle(3, Settlement::Returned);
    assert_eq!(workers.busy(), [4]);
    workers.settle(
        4,
        Settlement::Failed {
            retry_after_ms: 500,
        },
    );
    assert!(workers.busy().is_empty());
    workers.run(Duration::from_millis(600));
    assert_eq!(workers.busy(), [5], "the delay is over");
    workers.run(seconds(3) + MOMENT);
    assert_eq!(workers.busy(), [5, 6], "the record has timed out");
    assert_eq!(workers.writes, 3 + 5 + 7, "changes, results and deliveries");
}

#[test]
fn a_worker_that_has_gone_delays_the_next_only_briefly() {
    let mut workers = Workers::start(40, ConsumerConfig::default());
    workers.open.remove(&0);
    workers.ask(
        node_of(0),
        wire::encode_query(&Query::LeaveWaitQueue {
            wanted: wanted(),
            waiter: 0,
        })
        .into(),
    );
    workers.append(&["a"]);
    assert_eq!(workers.busy(), [1]);

    workers.open.remove(&2);
    workers.append(&["b"]);
    workers.run(CALL_TIME);
    assert_eq!(workers.busy(), [1, 3]);

    workers.open.retain(|worker, _| *worker == 39);
    workers.append(&["c"]);
    workers.run(CALL_TIME * 9);
    assert_eq!(workers.busy(), [1, 3, 39]);
}

#[test]
fn workers_keep_their_order_at_a_new_leader() {
    let mut workers = Workers::start(12, ConsumerConfig::default());
    workers.run(seconds(3));
    workers.net.kill(LEADER);
    workers.run(seconds(4));
    for worker in [0, 1, 2, 4, 5] {
        workers.append(&["a"]);
        assert_eq!(workers.busy(), [worker]);
        workers.settle(worker, Settlement::Done);
    }
    assert_eq!(workers.writes, 15);
}

#[test]
fn a_worker_that_cannot_reach_the_leader_waits_at_another_voter() {
    let mut workers = Workers::start(0, ConsumerConfig::default());
    workers.net.cut_link(node_of(1), LEADER, true);
    workers.wait(1, None);
    workers.append(&["a"]);
    workers.run(seconds(5));
    assert_eq!(workers.busy(), [1]);
}

#[test]
fn a_waiter_without_the_right_or_the_consumer_is_refused() {
    let mut workers = Workers::start(0, ConsumerConfig::default());
    let query: GroupRequest = wire::encode_query(&await_turn(0, None)).into();
    let denied = workers.ask(
        "v2",
        GroupRequest {
            credential: Some("unknown".into()),
            ..query.clone()
        },
    );
    let waiting = workers.ask("v2", query);
    workers.run(MOMENT);
    assert!(matches!(workers.refusal(denied), Refusal::Denied(_)));
    workers.change(&Operation::DeleteConsumer {
        stream: name("jobs"),
        consumer: name("all"),
    });
    assert!(matches!(
        workers.refusal(waiting),
        Refusal::NoSuchConsumer { .. }
    ));
}
