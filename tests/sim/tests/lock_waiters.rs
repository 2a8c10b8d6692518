//! Waiters on all kinds of nodes pass one lock on: the order of their turns, the number of their
//! requests, and the cost of lost waiters.

use std::time::Duration;

use hivemind_core::ids::RequestId;
use hivemind_core::machine::Reply;
use hivemind_core::regions::{
    DEFAULT_TABLE, NewRecord, Revision, StreamConfig, StreamName, Subject,
};
use hivemind_records::{Operation, Query, Ticket, Turn, Wanted, wire};
use hivemind_sim::checkers::{RegionReply, RegionRequest};
use hivemind_sim::cluster::SimCluster;
use hivemind_sim::network::Slot;

use crate::cluster::healthy_cluster;

// All times are virtual.
const STEP: Duration = Duration::from_millis(2);
const TIMEOUT: Duration = Duration::from_secs(60);

fn table() -> StreamName {
    StreamName::new(DEFAULT_TABLE).expect("a valid name")
}

fn key() -> Subject {
    Subject::new("srv/backup/leader").expect("a valid key")
}

fn write(record: NewRecord) -> RegionRequest {
    RegionRequest::Change(Operation::Write {
        stream: table(),
        records: [record].into(),
        author: "simulated".into(),
        batch: None,
    })
}

/// Each attempt has its own number.
fn take(number: usize, lifetime_ms: Option<u64>) -> RegionRequest {
    write(NewRecord {
        expected: Some(Revision(0)),
        lifetime_ms,
        ..NewRecord::new(key(), format!("attempt {number:020}").into())
    })
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Waiting,
    Taking,
    Releasing,
    Gone,
}

struct Waiter {
    slot: Slot,
    state: State,
    ticket: Option<Ticket>,
    pending: Option<RequestId>,
}

struct Scene {
    cluster: SimCluster,
    /// In the order of their arrival.
    waiters: Vec<Waiter>,
    /// The numbers of the waiters that have had the lock.
    turns: Vec<usize>,
    proposals: usize,
    queries: usize,
}

impl Scene {
    /// Another client has the lock, and all waiters have their tickets.
    fn new(count: usize, lifetime_ms: Option<u64>) -> Self {
        let mut cluster = healthy_cluster(62);
        let is_ready = |cluster: &SimCluster| {
            cluster
                .world()
                .region_voters()
                .is_some_and(|(voters, _)| voters.len() == 3)
        };
        cluster
            .wait("the region has three voters", TIMEOUT, is_ready)
            .expect("they start");
        let create = Operation::ConfigureStream {
            stream: table(),
            config: StreamConfig::table(),
            is_new: true,
        };
        // The region refuses this if the table exists already.
        let _ = cluster
            .use_region("web1", &RegionRequest::Change(create))
            .expect("the table exists now");
        assert!(matches!(
            cluster.use_region("web1", &take(0, lifetime_ms)),
            Ok(Ok(hivemind_records::Reply::Written(_)))
        ));

        let mut scene = Scene {
            cluster,
            waiters: Vec::new(),
            turns: Vec::new(),
            proposals: 0,
            queries: 0,
        };
        for number in 0..count {
            scene.arrive();
            scene.run_until(|scene| scene.waiters[number].ticket.is_some());
        }
        scene
    }

    fn arrive(&mut self) {
        let nodes = self.cluster.world().nodes();
        let slot = nodes[self.waiters.len() % nodes.len()].slot;
        self.waiters.push(Waiter {
            slot,
            state: State::Waiting,
            ticket: None,
            pending: None,
        });
    }

    fn release(&mut self) {
        assert!(matches!(
            self.cluster
                .use_region("web1", &write(NewRecord::deletion(key()))),
            Ok(Ok(hivemind_records::Reply::Written(_)))
        ));
    }

    /// Returns the time that it took.
    fn run_until(&mut self, is_met: impl Fn(&Scene) -> bool) -> Duration {
        let start = self.cluster.now();
        while !is_met(self) {
            assert!(
                self.cluster.now().since(start) < TIMEOUT,
                "the line is stuck after {:?}",
                self.turns
            );
            for number in 0..self.waiters.len() {
                self.take_reply(number);
                self.send_request(number);
            }
            self.cluster.run_for(STEP).expect("no violation");
        }
        self.cluster.now().since(start)
    }

    fn run_for(&mut self, time: Duration) {
        let end = self.cluster.now() + time;
        self.run_until(|scene| scene.cluster.now() >= end);
    }

    fn finish(&mut self) {
        self.run_until(|scene| {
            scene
                .waiters
                .iter()
                .all(|waiter| waiter.state == State::Gone)
        });
    }

    fn query(&self, number: usize) -> Query {
        let ticket = self.waiters[number].ticket;
        Query::AwaitTurn {
            wanted: Wanted::Key {
                table: table(),
                key: key(),
            },
            waiter: number as u128,
            ticket,
            wait: ticket.is_some(),
        }
    }

    fn take_reply(&mut self, number: usize) {
        let Some(request) = self.waiters[number].pending else {
            return;
        };
        let Some(reply) = self.cluster.world_mut().take_reply(request) else {
            return;
        };
        let query = self.query(number);
        let waiter = &mut self.waiters[number];
        waiter.pending = None;
        waiter.state = match (waiter.state, &reply) {
            (State::Waiting, Reply::GroupAnswer(Some(answer))) => {
                let reply = wire::decode_answer(&query, answer)
                    .expect("an answer decodes")
                    .expect("no refusal");
                let turn: Turn = reply.decode().expect("a turn");
                waiter.ticket = Some(turn.ticket);
                if turn.has_come {
                    State::Taking
                } else {
                    State::Waiting
                }
            }
            (State::Taking, _) if RegionReply::of_change(&reply).is_written() => {
                self.turns.push(number);
                State::Releasing
            }
            (State::Waiting | State::Taking, _) => State::Waiting,
            (State::Releasing | State::Gone, _) => State::Gone,
        };
    }

    fn send_request(&mut self, number: usize) {
        let Waiter {
            slot,
            state,
            pending: None,
            ..
        } = self.waiters[number]
        else {
            return;
        };
        let sent = match state {
            State::Waiting => {
                self.queries += 1;
                let query = self.query(number);
                self.cluster.world_mut().send_unchecked_query(slot, &query)
            }
            State::Taking | State::Releasing => {
                self.proposals += 1;
                let request = if state == State::Taking {
                    take(self.proposals, None)
                } else {
                    write(NewRecord::deletion(key()))
                };
                self.cluster.world_mut().send_region_request(slot, request)
            }
            State::Gone => return,
        };
        self.waiters[number].pending = sent.expect("no violation");
    }
}

#[test]
fn each_of_200_waiters_writes_twice_and_in_the_order_of_arrival() {
    let mut scene = Scene::new(200, None);
    scene.run_for(Duration::from_secs(5));
    assert_eq!(
        scene.proposals, 0,
        "no waiter is called while the lock is held"
    );
    scene.queries = 0;
    scene.release();
    // This one finds the lock free.
    scene.arrive();
    scene.finish();
    assert_eq!(scene.turns, Vec::from_iter(0..201));
    assert_eq!(scene.proposals, 2 * 201);
    assert!(scene.queries <= 4 * 201, "{} queries", scene.queries);
}

#[test]
fn the_end_of_a_lifetime_calls_the_first_waiter() {
    let mut scene = Scene::new(10, Some(3_000));
    scene.finish();
    assert_eq!(scene.turns, Vec::from_iter(0..10));
    assert_eq!(scene.proposals, 2 * 10);
}

#[test]
fn waiters_keep_their_order_if_the_leader_dies() {
    let mut scene = Scene::new(24, None);
    let leader = scene.cluster.world().region_leader().expect("a leader");
    scene.cluster.world_mut().kill(leader);
    let mut survivors = Vec::new();
    for (number, waiter) in scene.waiters.iter_mut().enumerate() {
        if waiter.slot == leader {
            waiter.state = State::Gone;
        } else {
            survivors.push(number);
        }
    }
    scene.run_for(Duration::from_secs(10));
    scene.release();
    scene.finish();
    assert_eq!(scene.turns, survivors);
    assert_eq!(scene.proposals, 2 * survivors.len());
}

#[test]
fn waiters_that_go_without_a_word_delay_the_next_only_briefly() {
    for (gone, limit) in [
        (1, Duration::from_millis(500)),
        (100, Duration::from_secs(3)),
    ] {
        let mut scene = Scene::new(gone + 1, None);
        for waiter in &mut scene.waiters[..gone] {
            waiter.state = State::Gone;
        }
        scene.release();
        let delay = scene.run_until(|scene| scene.turns == [gone]);
        assert!(delay < limit, "{gone} waiters cost {delay:?}");
    }
}

#[test]
fn a_program_that_ignores_the_line_gets_a_free_lock_and_costs_no_waiter_its_place() {
    let mut scene = Scene::new(3, None);
    scene.release();
    assert!(matches!(
        scene
            .cluster
            .use_region("web1", &take(usize::MAX, Some(1_000))),
        Ok(Ok(hivemind_records::Reply::Written(_)))
    ));
    scene.finish();
    assert_eq!(scene.turns, [0, 1, 2]);
}
