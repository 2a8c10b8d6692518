//! A clock that jumps by more than a day deletes no record until the date is confirmed.

use std::time::Duration;

use bytes::Bytes;
use hivemind_core::ids::{GroupId, RequestId};
use hivemind_core::machine::MachineInput;
use hivemind_core::problem::ProblemKind;
use hivemind_core::regions::{GLOBAL, NewRecord, RegionState, StreamConfig, StreamName, Subject};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_records::{KnownDate, Operation, wire};

use crate::network::{Network, NodeKind, seconds};
use crate::problems::listed;
use crate::regions::{cluster_of, commit, eu, region};

const DAY: Duration = Duration::from_hours(24);
/// The offset of a correct clock. Without it, the date would equal the monotonic time, which
/// continues across restarts here.
const CORRECT: Duration = Duration::from_hours(50 * 365 * 24);
const SHIP: [&str; 3] = ["r1", "r2", "r3"];

fn with_global() -> Network {
    let mut net = Network::new();
    net.has_region = true;
    net
}

fn sole_voter() -> Network {
    let mut net = with_global();
    net.bootstrap("v1", NodeKind::Voter);
    net.node_mut("v1").clock_offset = CORRECT;
    net.run(seconds(3));
    write_record(&mut net, "v1", GLOBAL);
    net
}

fn next_request(net: &Network, at: &str) -> u64 {
    net.nodes[at].replies.len() as u64 + 20_000
}

fn propose(net: &mut Network, at: &str, group: GroupId, operation: &Operation) {
    net.handle(
        at,
        MachineInput::ProposeToGroup {
            request: RequestId(next_request(net, at)),
            group,
            command: wire::encode_operation(operation).into(),
        },
    );
    net.run(seconds(1));
}

/// Creates a log that keeps its records for a week, with one record.
fn write_record(net: &mut Network, at: &str, group: GroupId) {
    let stream = StreamName::new("week").expect("a valid name");
    let create = Operation::ConfigureStream {
        stream: stream.clone(),
        config: StreamConfig::log(Some(7 * DAY)),
        is_new: true,
    };
    propose(net, at, group, &create);
    let records = vec![NewRecord::new(
        Subject::new("a").expect("a valid subject"),
        Bytes::new(),
    )];
    propose(
        net,
        at,
        group,
        &Operation::Write {
            stream,
            records: records.into(),
            author: at.into(),
            batch: None,
        },
    );
}

fn has_record(net: &Network, at: &str, group: GroupId) -> bool {
    let mut streams = net
        .machine(at)
        .group_data::<RegionState>(group)
        .expect("a copy")
        .streams();
    streams
        .find(|stream| stream.name.as_str() == "week")
        .expect("it was created")
        .records
        == 1
}

fn has_problem(net: &mut Network, at: &str) -> bool {
    let request = next_request(net, at);
    listed(net, at, request)
        .0
        .iter()
        .any(|(_, kind)| *kind == ProblemKind::Clock)
}

/// Sets clocks, and waits until a problem would be listed.
fn set_clocks(net: &mut Network, names: &[&str], offset: Duration, restarts: bool) {
    for name in names {
        net.node_mut(name).clock_offset = CORRECT + offset;
        if restarts {
            net.restart(name);
        }
    }
    net.run(seconds(25));
}

#[test]
fn a_sole_voter_keeps_its_records_until_the_operator_confirms_the_date() {
    for restarts in [false, true] {
        let mut net = sole_voter();
        for (days, restarts) in [
            (30, restarts),
            (30, true),
            (0, restarts),
            (0, true),
            (60, restarts),
        ] {
            set_clocks(&mut net, &["v1"], days * DAY, restarts);
            assert!(has_record(&net, "v1", GLOBAL), "{days} days");
            assert_eq!(has_problem(&mut net, "v1"), days > 0, "{days} days");
        }
        let known = KnownDate::certain(net.wall("v1").wall);
        propose(&mut net, "v1", GLOBAL, &Operation::ConfirmDate { known });
        net.run(seconds(2));
        assert!(!has_record(&net, "v1", GLOBAL));
        assert!(!has_problem(&mut net, "v1"));
    }
}

#[test]
fn the_restart_of_an_idle_voter_is_not_a_jump() {
    let mut net = sole_voter();
    for is_kept in [true, false] {
        net.skip_time(4 * DAY);
        net.run(seconds(2));
        net.restart("v1");
        net.run(seconds(5));
        assert_eq!(has_record(&net, "v1", GLOBAL), is_kept);
    }
}

#[test]
fn no_number_of_wrong_clocks_among_three_voters_deletes_a_record() {
    const VOTERS: [&str; 3] = ["v1", "v2", "v3"];
    for restarts in [false, true] {
        let mut net = cluster_of(with_global(), &[]);
        set_clocks(&mut net, &VOTERS, Duration::ZERO, false);
        write_record(&mut net, "v1", GLOBAL);
        for wrong in 1..=3 {
            set_clocks(&mut net, &VOTERS[..wrong], 30 * DAY, restarts);
            assert!(
                VOTERS.iter().all(|voter| has_record(&net, voter, GLOBAL)),
                "{wrong} wrong clocks"
            );
        }
        assert!(has_problem(&mut net, "v1"));
    }
}

#[test]
fn the_shore_confirms_the_date_of_a_ship_only_if_that_time_has_passed() {
    for has_passed in [false, true] {
        let mut net = sole_voter();
        for name in SHIP {
            net.start_in_site(name, NodeKind::RegionHost, &["v1"], "aurora", true);
            net.node_mut(name).clock_offset = CORRECT;
            net.run(seconds(2));
        }
        commit(
            &mut net,
            "v1",
            ControlOperation::CreateRegion {
                name: eu(),
                voters: 3,
            },
        );
        net.run(seconds(10));
        let (group, _) = region(&net, "r1").expect("it was created");
        write_record(&mut net, "r1", group);

        net.cut_site("aurora", true);
        SHIP.iter().for_each(|name| net.kill(name));
        let time_off = if has_passed { 30 * DAY } else { Duration::ZERO };
        net.skip_time(time_off);
        for _blackout in 0..2 {
            set_clocks(&mut net, &SHIP, 30 * DAY - time_off, true);
            assert!(SHIP.iter().all(|name| has_record(&net, name, group)));
        }
        net.cut_site("aurora", false);
        net.run(seconds(60));
        assert!(
            SHIP.iter()
                .all(|name| has_record(&net, name, group) != has_passed)
        );
    }
}
