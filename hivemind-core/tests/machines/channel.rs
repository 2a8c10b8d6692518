//! The channel between a non-voter and the voters of a region.

use std::time::Duration;

use bytes::Bytes;
use hivemind_core::ids::RequestId;
use hivemind_core::machine::{MachineInput, Reply};
use hivemind_core::message::{GroupOutcome, GroupRequest};
use hivemind_core::regions::{GLOBAL, NewRecord, RegionState, Revision, StreamName, Subject};
use hivemind_records::{Operation, Query, Step, Transaction, Value, wire};

use crate::damaged_copies::VOTERS;
use crate::network::{CapturedFrame, Network, NodeKind, seconds};

const HOST: &str = "h1";
const LEADER: &str = "v1";
const LARGE: usize = 200_000;

/// The host has written the key `large`, so it knows the leader.
fn cluster() -> Network {
    let mut net = crate::repeated_writes::cluster(1 << 30);
    net.start(HOST, NodeKind::Host, &[LEADER]);
    net.run(seconds(3));
    propose(&mut net, HOST, 0, put(HOST, "large", LARGE));
    net.run(seconds(1));
    result(&net, 0);
    net.captured = Some(Vec::new());
    net
}

fn table() -> StreamName {
    StreamName::new("kv").expect("a valid name")
}

fn put(author: &str, key: &str, bytes: usize) -> GroupRequest {
    let record = NewRecord::new(
        Subject::new(key).expect("a valid key"),
        vec![7; bytes].into(),
    );
    wire::encode_operation(&Operation::Write {
        stream: table(),
        records: [record].into(),
        author: author.into(),
        batch: None,
    })
    .into()
}

fn propose(net: &mut Network, at: &str, request: u64, command: GroupRequest) {
    net.handle(
        at,
        MachineInput::ProposePatiently {
            request: RequestId(request),
            group: GLOBAL,
            command,
        },
    );
}

fn read(net: &mut Network, request: u64, revisions: Vec<Revision>) {
    let query = wire::encode_query(&Query::Exact {
        stream: table(),
        revisions,
    })
    .into();
    net.handle(
        HOST,
        MachineInput::QueryGroup {
            request: RequestId(request),
            group: GLOBAL,
            query,
            is_linearizable: true,
        },
    );
}

fn reply(net: &Network, request: u64) -> Option<&Reply> {
    net.nodes[HOST].replies.get(&RequestId(request))
}

/// The result of a command that was applied, or the response to a query.
fn result(net: &Network, request: u64) -> &Bytes {
    match reply(net, request) {
        Some(
            Reply::GroupOutcome(GroupOutcome::Applied { result, .. })
            | Reply::GroupAnswer(Some(result)),
        ) => result,
        other => panic!("request {request}: {other:?}"),
    }
}

fn revision(net: &Network) -> u64 {
    net.machine("v2")
        .group_data::<RegionState>(GLOBAL)
        .expect("a voter")
        .revision()
        .0
}

/// The frames from or to the host that have at least this many bytes.
fn frames(net: &Network, bytes: usize) -> Vec<CapturedFrame> {
    net.captured
        .iter()
        .flatten()
        .filter(|frame| (frame.from == HOST || frame.to == HOST) && frame.bytes.len() >= bytes)
        .cloned()
        .collect()
}

fn set_deaf(net: &mut Network, is_deaf: bool) {
    for voter in VOTERS {
        net.cut_link(voter, HOST, is_deaf);
    }
}

#[test]
fn concurrent_commands_share_a_frame_and_each_has_its_own_rights_and_outcome() {
    let mut net = cluster();
    for request in 1..=50 {
        let command = match request {
            10 => GroupRequest {
                credential: Some("unknown".into()),
                ..put(HOST, "a", 2_000)
            },
            20 => vec![255; 10].into(),
            30 => put(HOST, "a", 2 << 20),
            _ => put(HOST, "a", 2_000),
        };
        propose(&mut net, HOST, request, command);
    }
    net.run(seconds(1));
    assert_eq!(
        frames(&net, 2_000).len(),
        4,
        "three batches wait for nothing, and the other commands travel together"
    );
    assert!(matches!(
        reply(&net, 10),
        Some(Reply::GroupOutcome(GroupOutcome::Denied { .. }))
    ));
    assert!(matches!(
        reply(&net, 20),
        Some(Reply::GroupOutcome(GroupOutcome::Invalid))
    ));
    assert!(matches!(
        reply(&net, 30),
        Some(Reply::GroupOutcome(GroupOutcome::TooLarge { .. }))
    ));
    let results: Vec<&Bytes> = (1..=50)
        .filter(|request| ![10, 20, 30].contains(request))
        .map(|request| result(&net, request))
        .collect();
    assert!(
        results.is_sorted_by(|earlier, later| earlier < later),
        "each has its own revision"
    );
    assert_eq!(revision(&net), 48);
}

#[test]
fn a_lost_outcome_is_fetched_without_the_body_after_any_number_of_other_writes() {
    let mut net = cluster();
    set_deaf(&mut net, true);
    propose(&mut net, HOST, 1, put(HOST, "a", LARGE));
    for request in 1..=17_000 {
        propose(&mut net, LEADER, request, put(LEADER, "b", 1));
        if request % 500 == 0 {
            net.run(Duration::from_millis(25));
        }
    }
    assert_eq!(reply(&net, 1), None);
    set_deaf(&mut net, false);
    net.run(seconds(2));
    result(&net, 1);
    let [body] = &frames(&net, LARGE)[..] else {
        panic!("the body crosses the link once")
    };
    net.replay(body);
    net.run(seconds(1));
    assert_eq!(revision(&net), 17_002);
}

#[test]
fn a_host_that_returns_under_a_new_id_gets_the_outcome_of_its_write() {
    let mut net = cluster();
    let before = net.node(HOST);
    propose(&mut net, HOST, 1, put(HOST, "a", 10));
    net.isolate(HOST, true);
    net.run(seconds(8));
    net.isolate(HOST, false);
    net.run(seconds(10));
    assert_ne!(net.node(HOST), before);
    result(&net, 1);
    assert_eq!(revision(&net), 2);
}

#[test]
fn a_body_is_sent_again_if_it_or_the_way_to_its_leader_is_lost() {
    let faults: [fn(&mut Network); 3] = [
        |net| net.cut_link(HOST, LEADER, false),
        |_| (),
        |net| net.kill(LEADER),
    ];
    for fault in faults {
        let mut net = cluster();
        net.cut_link(HOST, LEADER, true);
        propose(&mut net, HOST, 1, put(HOST, "a", LARGE));
        fault(&mut net);
        net.run(seconds(2));
        result(&net, 1);
        assert_eq!(frames(&net, LARGE).len(), 2);
        assert_eq!(revision(&net), 2);
    }
}

#[test]
fn a_pause_of_the_host_is_not_reported_as_a_lost_quorum() {
    let mut net = cluster();
    set_deaf(&mut net, true);
    read(&mut net, 1, Vec::new());
    net.run(Duration::from_millis(100));
    net.skip_time(seconds(8));
    set_deaf(&mut net, false);
    net.run(seconds(3));
    result(&net, 1);
}

#[test]
fn the_outcomes_of_one_batch_can_exceed_a_frame() {
    let mut net = cluster();
    for request in 1..=25 {
        let steps = vec![
            ("large".to_owned(), Step::Get),
            (format!("k{request}"), Step::Set(Value::default(), None)),
        ];
        let transaction = Transaction {
            table: table(),
            steps,
            returns_keys: true,
        };
        propose(
            &mut net,
            HOST,
            request,
            wire::encode_operation(&Operation::Transact {
                transaction,
                author: HOST.into(),
            })
            .into(),
        );
    }
    net.run(seconds(1));
    assert!((1..=25).all(|request| result(&net, request).len() > LARGE));
    assert_eq!(frames(&net, LARGE).len(), 25);
}

#[test]
fn large_answers_wait_for_receipts_and_small_ones_do_not() {
    let mut net = cluster();
    set_deaf(&mut net, true);
    for request in 1..=100 {
        read(&mut net, request, vec![Revision(1)]);
    }
    net.run(Duration::from_millis(100));
    let lost = frames(&net, LARGE).len();
    assert_eq!(lost, 11, "2 MiB are on their way");
    set_deaf(&mut net, false);
    read(&mut net, 101, Vec::new());
    net.run(Duration::from_millis(100));
    result(&net, 101);
    net.run(seconds(8));
    assert!((1..=100).all(|request| result(&net, request).len() > LARGE));
    assert_eq!(frames(&net, LARGE).len(), 100 + lost);
}
