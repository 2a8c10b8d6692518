//! What the round of a write costs, and when the followers of a region get its entries. All times
//! are virtual.

use std::time::Duration;

use hivemind_core::ids::RequestId;
use hivemind_core::machine::{MachineInput, Reply};
use hivemind_core::message::GroupOutcome;
use hivemind_core::regions::{
    DEFAULT_TABLE, GLOBAL, NewRecord, ReadStart, StreamConfig, StreamName, Subject, SubjectFilter,
};
use hivemind_core::{is_ready_to_stop, overdue_leaders};
use hivemind_records::{Operation, Query, wire};

use crate::damaged_copies::VOTERS;
use crate::network::{Network, SYNC, keys_of, seconds};
use crate::repeated_writes::cluster;

const LEADER: &str = "v1";
const FOLLOWERS: [&str; 2] = ["v2", "v3"];
const LOG: &str = "log";
const STEP: Duration = Duration::from_micros(100);
const HOP: Duration = Duration::from_millis(1);
/// Two hops and a sync.
const ROUND: Duration = Duration::from_micros(2_500);

struct Callers {
    net: Network,
    last_request: u64,
}

fn name(stream: &str) -> StreamName {
    StreamName::new(stream).expect("a valid name")
}

impl Callers {
    fn new() -> Self {
        let mut callers = Callers {
            net: cluster(1 << 30),
            last_request: 0,
        };
        callers.propose(
            LEADER,
            &Operation::ConfigureStream {
                stream: name(LOG),
                config: StreamConfig::log(None),
                is_new: true,
            },
        );
        callers.outlast_readers();
        callers
    }

    /// Writes until no follower counts as having readers of the table.
    fn outlast_readers(&mut self) {
        for _ in 0..40 {
            self.write(LEADER, DEFAULT_TABLE);
        }
        self.net.run(self.net.settings.raft.tick * 2);
    }

    fn next_request(&mut self) -> RequestId {
        self.last_request += 1;
        RequestId(self.last_request)
    }

    fn propose(&mut self, at: &str, command: &Operation) -> RequestId {
        let request = self.next_request();
        self.net.handle(
            at,
            MachineInput::ProposeToGroup {
                request,
                group: GLOBAL,
                command: wire::encode_operation(command).into(),
            },
        );
        request
    }

    fn start_write(&mut self, at: &str, stream: &str) -> RequestId {
        let records = vec![NewRecord::new(
            Subject::new("a").expect("a valid key"),
            "x".into(),
        )];
        self.propose(
            at,
            &Operation::Write {
                stream: name(stream),
                records: records.into(),
                author: at.into(),
                batch: None,
            },
        )
    }

    fn start_read(&mut self, at: &str, stream: &str, wait: bool) -> RequestId {
        let request = self.next_request();
        let query = Query::Records {
            stream: name(stream),
            filter: SubjectFilter::all(),
            from: ReadStart::Newest,
            limit: 1,
            wait,
        };
        self.net.handle(
            at,
            MachineInput::QueryGroup {
                request,
                group: GLOBAL,
                query: wire::encode_query(&query).into(),
                is_linearizable: false,
            },
        );
        request
    }

    fn time_until(&mut self, is_done: impl Fn(&Network) -> bool) -> Duration {
        let start = self.net.now;
        while !is_done(&self.net) {
            assert!(self.net.now < start + seconds(1), "it never happens");
            self.net.run(STEP);
        }
        self.net.now.since(start)
    }

    fn await_reply(&mut self, at: &str, request: RequestId) -> Duration {
        self.time_until(|net| {
            let reply = net.nodes[at].replies.get(&request);
            matches!(
                reply,
                Some(
                    Reply::GroupOutcome(GroupOutcome::Applied { .. }) | Reply::GroupAnswer(Some(_))
                )
            )
        })
    }

    fn write(&mut self, at: &str, stream: &str) -> Duration {
        let request = self.start_write(at, stream);
        self.await_reply(at, request)
    }

    fn prepare_stop(&mut self, at: &str) -> Duration {
        self.net.handle(at, MachineInput::PrepareStop);
        self.time_until(|net| is_ready_to_stop(net.machine(at)))
    }

    fn syncs(&self) -> u64 {
        self.net.nodes.values().map(|node| node.syncs).sum()
    }

    /// The frames, syncs and timeouts of a second in which each of these nodes writes 100 times.
    fn costs(&mut self, writers: &[&str]) -> [usize; 3] {
        self.net.captured = Some(Vec::new());
        let syncs = self.syncs();
        let mut timeouts = 0;
        for _ in 0..100 {
            for writer in writers {
                self.start_write(writer, DEFAULT_TABLE);
            }
            timeouts += self.net.run(Duration::from_millis(10));
        }
        [
            self.net.captured.iter().flatten().count(),
            (self.syncs() - syncs) as usize,
            timeouts,
        ]
    }
}

fn is_current(net: &Network, follower: &str) -> bool {
    let applied = |name| {
        net.machine(name)
            .groups()
            .find(|status| status.group == GLOBAL)
            .expect("it has the region")
            .applied
    };
    applied(follower) == applied(LEADER)
}

#[test]
fn a_lone_write_costs_only_a_majority_although_other_streams_are_watched() {
    // A follower also sends its batch, and gets the commit with the outcome.
    for (writer, max_frames) in [(LEADER, 300), ("v3", 600)] {
        let mut callers = Callers::new();
        let [idle_frames, idle_syncs, idle_timeouts] = callers.costs(&[]);
        for follower in FOLLOWERS {
            callers.start_read(follower, LOG, true);
        }
        callers.outlast_readers();
        let [frames, syncs, timeouts] = callers.costs(&[writer]);
        assert!(
            frames <= idle_frames + max_frames,
            "{writer}: {frames} frames, {idle_frames} if idle"
        );
        assert!(
            (200..=idle_syncs + 225).contains(&syncs),
            "{writer}: {syncs} syncs"
        );
        assert!(
            timeouts <= idle_timeouts + 50,
            "{writer}: {timeouts} timeouts, {idle_timeouts} if idle"
        );
    }
}

#[test]
fn each_follower_has_a_write_after_a_tick() {
    let mut callers = Callers::new();
    callers.write(LEADER, DEFAULT_TABLE);
    callers.write(LEADER, DEFAULT_TABLE);
    let delay =
        callers.time_until(|net| FOLLOWERS.iter().all(|follower| is_current(net, follower)));
    assert!(
        delay <= callers.net.settings.raft.tick + HOP + SYNC,
        "{delay:?}"
    );
}

#[test]
fn followers_apply_a_large_write_before_the_next_round() {
    let mut callers = Callers::new();
    for _ in 0..5 {
        let records = vec![NewRecord::new(
            Subject::new("a").expect("a valid key"),
            vec![b'x'; 16 << 10].into(),
        )];
        let request = callers.propose(
            LEADER,
            &Operation::Write {
                stream: name(LOG),
                records: records.into(),
                author: LEADER.into(),
                batch: None,
            },
        );
        callers.await_reply(LEADER, request);
        assert!(
            callers.time_until(|net| FOLLOWERS.iter().any(|follower| is_current(net, follower)))
                <= HOP
        );
    }
}

#[test]
fn a_follower_has_its_own_write_when_it_gets_the_outcome() {
    let mut callers = Callers::new();
    for writer in VOTERS.repeat(10) {
        callers.write(writer, DEFAULT_TABLE);
        assert!(is_current(&callers.net, writer));
    }
}

#[test]
fn a_watcher_gets_a_change_one_hop_after_the_commit_also_after_many_other_writes() {
    let mut callers = Callers::new();
    for follower in FOLLOWERS {
        for is_rare in [false, true, false] {
            let watch = callers.start_read(follower, LOG, true);
            if is_rare {
                callers.outlast_readers();
            }
            callers.net.run(seconds(1));
            callers.write(LEADER, LOG);
            let delay = callers.await_reply(follower, watch);
            assert!(delay <= HOP, "{follower}, rare: {is_rare}: {delay:?}");
        }
    }
}

#[test]
fn a_change_that_the_leader_has_not_foreseen_reaches_a_watcher_one_sync_later() {
    let mut callers = Callers::new();
    let watch = callers.start_read("v3", LOG, true);
    callers.outlast_readers();
    callers.propose(LEADER, &Operation::DeleteStream { stream: name(LOG) });
    assert!(callers.await_reply("v3", watch) <= ROUND + HOP + SYNC);
}

#[test]
fn a_follower_with_local_reads_stays_current() {
    let mut callers = Callers::new();
    for _ in 0..100 {
        callers.start_read("v3", DEFAULT_TABLE, false);
        callers.write(LEADER, DEFAULT_TABLE);
        assert!(callers.time_until(|net| is_current(net, "v3")) <= HOP);
    }
}

#[test]
fn the_calls_of_all_nodes_during_a_round_share_the_next_one() {
    let mut callers = Callers::new();
    let syncs = callers.net.nodes[LEADER].syncs;
    let start = callers.net.now;
    let mut requests = Vec::new();
    for writer in VOTERS.repeat(2) {
        requests.push((writer, callers.start_write(writer, DEFAULT_TABLE)));
        callers.net.run(STEP * 2);
    }
    for (writer, request) in requests {
        callers.await_reply(writer, request);
    }
    assert_eq!(callers.net.now.since(start), ROUND * 2 + HOP);
    assert_eq!(callers.net.nodes[LEADER].syncs - syncs, 2);
}

#[test]
fn rounds_overlap_on_slow_links() {
    let mut callers = Callers::new();
    callers.net.latency = HOP * 20;
    callers.write(LEADER, DEFAULT_TABLE);
    callers.net.run(seconds(1));
    callers.start_write(LEADER, DEFAULT_TABLE);
    callers.net.run(HOP);
    assert_eq!(callers.write(LEADER, DEFAULT_TABLE), HOP * 40 + SYNC);
}

#[test]
fn a_follower_that_dies_delays_one_write_briefly() {
    for follower in FOLLOWERS {
        let mut callers = Callers::new();
        callers.net.kill(follower);
        let delays: Vec<Duration> = (0..100)
            .map(|_| callers.write(LEADER, DEFAULT_TABLE))
            .filter(|delay| *delay > ROUND)
            .collect();
        assert!(
            delays.len() <= 1 && delays.iter().all(|delay| *delay <= ROUND * 4),
            "{follower}: {delays:?}"
        );
    }
}

#[test]
fn a_follower_that_lacks_deferred_entries_delays_no_election() {
    for writer in FOLLOWERS {
        let mut callers = Callers::new();
        callers.write(writer, DEFAULT_TABLE);
        callers.net.kill(LEADER);
        let leads = |net: &Network| {
            net.machine(writer)
                .groups()
                .any(|status| status.group == GLOBAL && status.leader == Some(net.node(writer)))
        };
        let delay = callers.time_until(leads);
        // The first turn comes after 11 ticks, and the second one after 14.
        assert!(
            delay < callers.net.settings.raft.tick * 13,
            "{writer}: {delay:?}"
        );
    }
}

/// The time from the silence of the leader to the next write. `pauses` come before and after its
/// last write.
fn failover(writer: &str, pauses: [u64; 2], has_readers: bool) -> Duration {
    let mut callers = Callers::new();
    if has_readers {
        for follower in FOLLOWERS {
            callers.start_read(follower, DEFAULT_TABLE, false);
        }
    }
    callers.net.run(Duration::from_millis(pauses[0]));
    callers.write(writer, DEFAULT_TABLE);
    callers.net.run(Duration::from_millis(pauses[1]));
    callers.net.kill(LEADER);
    callers.write(writer, DEFAULT_TABLE)
}

#[test]
fn deferred_entries_do_not_prolong_the_wait_for_a_silent_leader() {
    // Followers with readers get everything at once, as all did in version 0.1.2.
    let [at_once, deferred] = [true, false].map(|has_readers| {
        let cases = [[10, 1], [80, 55], [150, 55]]
            .into_iter()
            .flat_map(|pauses| FOLLOWERS.map(|writer| (writer, pauses)));
        cases
            .map(|(writer, pauses)| failover(writer, pauses, has_readers))
            .collect::<Vec<_>>()
    });
    assert!(
        deferred.iter().sum::<Duration>() <= at_once.iter().sum::<Duration>() + ROUND * 2,
        "{deferred:?}, {at_once:?}"
    );
}

#[test]
fn a_leader_whose_port_is_closed_is_replaced_before_the_election_timeout() {
    for writer in FOLLOWERS {
        let mut callers = Callers::new();
        callers.write(writer, DEFAULT_TABLE);
        callers.net.kill(LEADER);
        let request = callers.start_write(writer, DEFAULT_TABLE);
        let silence = callers.time_until(|net| {
            FOLLOWERS
                .iter()
                .all(|follower| !overdue_leaders(net.machine(follower)).is_empty())
        });
        for follower in FOLLOWERS {
            callers.net.handle(
                follower,
                MachineInput::PortClosed {
                    peer: keys_of(LEADER).0,
                },
            );
        }
        let delay = silence + callers.await_reply(writer, request);
        assert!(
            delay < callers.net.settings.raft.tick * 8,
            "{writer}: {delay:?}"
        );
    }
}

#[test]
fn a_leader_that_works_is_never_overdue_and_outlasts_a_false_report_of_its_port() {
    let mut callers = Callers::new();
    callers.net.run_checked(seconds(2), |net| {
        assert!(
            VOTERS
                .iter()
                .all(|voter| overdue_leaders(net.machine(voter)).is_empty())
        )
    });
    for follower in FOLLOWERS.repeat(4) {
        callers.net.handle(
            follower,
            MachineInput::PortClosed {
                peer: keys_of(LEADER).0,
            },
        );
        callers.net.run(callers.net.settings.raft.tick * 9);
        let region = callers
            .net
            .machine(LEADER)
            .groups()
            .find(|status| status.group == GLOBAL)
            .expect("it has the region");
        assert_eq!(region.leader, Some(callers.net.node(LEADER)));
    }
}

#[test]
fn a_follower_that_stops_first_gets_all_confirmed_writes() {
    for follower in FOLLOWERS {
        let mut callers = Callers::new();
        callers.write(LEADER, DEFAULT_TABLE);
        assert!(callers.prepare_stop(follower) <= ROUND * 2);
        assert!(is_current(&callers.net, follower));
    }
}

#[test]
fn a_leader_that_stops_first_gives_all_confirmed_writes_to_each_follower() {
    let mut callers = Callers::new();
    callers.write(LEADER, DEFAULT_TABLE);
    assert!(callers.prepare_stop(LEADER) <= ROUND * 2);
    assert!(
        FOLLOWERS
            .iter()
            .all(|follower| is_current(&callers.net, follower))
    );
}

#[test]
fn a_stop_waits_briefly_for_a_silent_voter_and_not_for_one_that_has_stopped() {
    for (gone, stopping) in [(LEADER, "v2"), ("v2", LEADER)] {
        for has_said_so in [false, true] {
            let mut callers = Callers::new();
            callers.net.kill(gone);
            callers.start_write(stopping, DEFAULT_TABLE);
            callers.net.run(ROUND * 4);
            if has_said_so {
                callers.net.handle(
                    stopping,
                    MachineInput::Disconnected {
                        peer: keys_of(gone).0,
                    },
                );
            }
            assert_eq!(
                callers.prepare_stop(stopping) <= ROUND * 2,
                has_said_so,
                "{stopping}"
            );
        }
    }
}
