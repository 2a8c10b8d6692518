//! Voters whose next command needs a damaged record, and voters that have missed writes.

use std::time::Duration;

use hivemind_core::groups::CopyState;
use hivemind_core::ids::RequestId;
use hivemind_core::machine::{MachineInput, Reply};
use hivemind_core::message::GroupOutcome;
use hivemind_core::regions::{GLOBAL, NewRecord, RegionState, Revision, StreamName, Subject};
use hivemind_core::storage::Files as _;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;
use hivemind_records::{Operation, Query, Refusal, RevisionSet, Step, Transaction, Value, wire};

use crate::damaged_copies::VOTERS;
use crate::network::{Network, seconds};
use crate::record_files::{cluster, records, storage_problems, verify, write};
use crate::regions::{commit, put_within};

pub(crate) fn table() -> StreamName {
    StreamName::new("kv").expect("a valid name")
}

/// Flips a bit in the value of the key with this number. Its revision is one higher.
fn damage(net: &Network, name: &str, key: u8) {
    let files = net.disk(name).files;
    let offset_in = |id| {
        Some((
            id,
            files
                .content(&id)?
                .chunks(5_000)
                .position(|chunk| chunk == [key; 5_000])?,
        ))
    };
    let offsets: Vec<_> = files
        .all()
        .iter()
        .filter_map(|file| offset_in(file.id()))
        .collect();
    assert!(!offsets.is_empty(), "the value is in a file");
    for (id, chunk) in offsets {
        files.damage(&id, 5_000 * chunk as u64);
    }
}

fn request(net: &mut Network, at: &str, input: impl FnOnce(RequestId) -> MachineInput) -> Reply {
    let request = RequestId(net.nodes[at].replies.len() as u64 + 40_000);
    net.handle(at, input(request));
    net.run(seconds(6));
    net.nodes[at].replies[&request].clone()
}

pub(crate) fn propose(net: &mut Network, operation: &Operation) -> GroupOutcome {
    let reply = request(net, "v1", |request| MachineInput::ProposeToGroup {
        request,
        group: GLOBAL,
        command: wire::encode_operation(operation).into(),
    });
    let Reply::GroupOutcome(outcome) = reply else {
        panic!("{reply:?}")
    };
    outcome
}

/// The reply to an operation that the region has applied, and not refused.
fn accepted(outcome: &GroupOutcome) -> Option<hivemind_records::Reply> {
    let GroupOutcome::Applied { result, .. } = outcome else {
        return None;
    };
    wire::decode_result(result)?.ok()
}

/// A transaction compares the new value with the old one, so each voter must read that.
fn overwrite(net: &mut Network, key: u8) {
    let steps = vec![(format!("k{key}"), Step::Set(Value::default(), None))];
    let transaction = Transaction {
        table: table(),
        steps,
        returns_keys: false,
    };
    let outcome = propose(
        net,
        &Operation::Transact {
            transaction,
            author: "v1".into(),
        },
    );
    assert!(
        matches!(
            accepted(&outcome),
            Some(hivemind_records::Reply::Transacted { .. })
        ),
        "{outcome:?}"
    );
}

fn read(net: &mut Network, at: &str, key: u8) -> Result<hivemind_records::Reply, Refusal> {
    let query = Query::Exact {
        stream: table(),
        revisions: vec![Revision(u64::from(key) + 1)],
    };
    let reply = request(net, at, |request| MachineInput::QueryGroup {
        request,
        group: GLOBAL,
        query: wire::encode_query(&query).into(),
        is_linearizable: true,
    });
    let Reply::GroupAnswer(Some(answer)) = reply else {
        panic!("{reply:?}")
    };
    wire::decode_answer(&query, &answer).expect("an answer")
}

fn give_up(net: &mut Network, key: u8) -> bool {
    let revisions = RevisionSet::from_iter([Revision(u64::from(key) + 1)]);
    let outcome = propose(
        net,
        &Operation::GiveUpLost {
            stream: table(),
            revisions,
        },
    );
    accepted(&outcome) == Some(hivemind_records::Reply::Done)
}

pub(crate) fn assert_whole(net: &Network, voters: &[&str]) {
    for name in voters {
        assert_eq!(
            net.machine(name).copy_progress(GLOBAL),
            None,
            "{name}: {:?}",
            storage_problems(net, name)
        );
        assert!(
            verify(net, name) && records(net, name) == records(net, "v1"),
            "{name}"
        );
    }
}

#[test]
fn all_voters_are_damaged_and_one_read_makes_all_whole() {
    let mut net = cluster(&VOTERS);
    let ids = VOTERS.map(|name| net.node(name));
    let expected = records(&net, "v1");
    for key in 1..30 {
        damage(&net, VOTERS[usize::from(key) % 3], key);
        damage(&net, VOTERS[usize::from(key + 1) % 3], key);
    }
    assert!(
        matches!(read(&mut net, "v2", 1), Ok(hivemind_records::Reply::Page(page)) if page.records[0].body == vec![1; 20_000])
    );
    assert_whole(&net, &VOTERS);
    assert!(records(&net, "v1") == expected && VOTERS.map(|name| net.node(name)) == ids);
}

#[test]
fn a_voter_that_stalls_under_load_applies_each_earlier_write_once() {
    for damaged in ["v1", "v3"] {
        let mut net = cluster(&VOTERS);
        let revision = |net: &Network, name| {
            net.machine(name)
                .group_data::<RegionState>(GLOBAL)
                .unwrap()
                .revision()
                .0
        };
        let before = revision(&net, damaged);
        // Several entries in each tick keep one checkpoint for many ticks.
        for request in 0..60 {
            let records = vec![NewRecord::new(Subject::new("load").unwrap(), "x".into())];
            let command = wire::encode_operation(&Operation::Write {
                stream: table(),
                records: records.into(),
                author: "v1".into(),
                batch: None,
            })
            .into();
            net.handle(
                "v1",
                MachineInput::ProposeToGroup {
                    request: RequestId(50_000 + request),
                    group: GLOBAL,
                    command,
                },
            );
            net.run(Duration::from_millis(10));
        }
        damage(&net, damaged, 5);
        overwrite(&mut net, 5);
        assert_whole(&net, &VOTERS);
        assert!(net.machine(damaged).repair_counts(GLOBAL).stalls > 0);
        assert_eq!(VOTERS.map(|name| revision(&net, name)), [before + 61; 3]);
    }
}

#[test]
fn a_voter_skips_to_the_leaders_state_if_the_others_have_removed_the_record_that_it_needs() {
    for damaged in ["v1", "v3"] {
        let mut net = cluster(&VOTERS);
        // The end of a TTL is written to the record when that is replaced.
        let key = Subject::new("k5").unwrap();
        propose(
            &mut net,
            &Operation::Renew {
                stream: table(),
                subject: key.clone(),
                revision: Revision(6),
                lifetime_ms: 900_000,
            },
        );
        damage(&net, damaged, 5);
        net.sent_frames = Some(Vec::new());
        let outcome = propose(
            &mut net,
            &Operation::Purge {
                stream: table(),
                key,
                author: "v1".into(),
            },
        );
        assert!(
            matches!(outcome, GroupOutcome::Applied { .. }),
            "{outcome:?}"
        );
        assert_whole(&net, &VOTERS);
        assert!(
            net.sent_frames
                .take()
                .unwrap()
                .iter()
                .all(|(_, frame)| frame.len() < 20_000),
            "no record was sent"
        );
        net.kill(damaged);
        net.restart(damaged);
        net.run(seconds(3));
        assert_whole(&net, &VOTERS);
    }
}

#[test]
fn a_region_goes_on_if_a_command_needs_a_record_that_no_voter_has() {
    for voters in [&VOTERS[..1], &VOTERS] {
        let mut net = cluster(voters);
        voters.iter().for_each(|name| damage(&net, name, 5));
        overwrite(&mut net, 5);
        write(&mut net, 60..62);
        assert!(matches!(
            read(&mut net, "v1", 5),
            Err(Refusal::LostRecords(_))
        ));
        assert!(
            net.machine("v1")
                .backup()
                .unwrap()
                .encode_with_files()
                .is_ok()
        );
        assert!(give_up(&mut net, 5));
        assert_whole(&net, voters);
    }
}

#[test]
fn a_sole_voter_keeps_the_writes_that_it_must_apply_again_without_a_record() {
    let mut net = cluster(&["v1"]);
    overwrite(&mut net, 5);
    assert!(put_within(
        &mut net,
        ("v1", GLOBAL),
        "last",
        "x".into(),
        seconds(1)
    ));
    let revision = |net: &Network| {
        net.machine("v1")
            .group_data::<RegionState>(GLOBAL)
            .unwrap()
            .revision()
    };
    let before = revision(&net);
    net.kill("v1");
    damage(&net, "v1", 5);
    net.restart("v1");
    net.run(seconds(1));
    assert!(revision(&net) < before, "the voter is stalled");
    net.run(seconds(5));
    assert_eq!(revision(&net), before);
}

#[test]
fn a_record_is_not_given_up_while_a_voter_is_down_and_returns_with_it() {
    let mut net = cluster(&VOTERS);
    net.kill("v3");
    ["v1", "v2"].iter().for_each(|name| damage(&net, name, 5));
    verify(&net, "v1");
    net.run(seconds(12));
    assert!(matches!(
        read(&mut net, "v1", 5),
        Err(Refusal::LostRecords(_))
    ));
    assert!(!give_up(&mut net, 5));
    net.restart("v3");
    net.run(seconds(10));
    assert_whole(&net, &VOTERS);
}

#[test]
fn a_region_that_stalls_without_a_dead_voter_continues_when_that_is_evicted() {
    let mut net = cluster(&VOTERS);
    let node = net.node("v3");
    net.kill("v3");
    ["v1", "v2"].iter().for_each(|name| damage(&net, name, 5));
    let transaction = Transaction {
        table: table(),
        steps: vec![("k5".into(), Step::Set(Value::default(), None))],
        returns_keys: false,
    };
    assert_eq!(
        propose(
            &mut net,
            &Operation::Transact {
                transaction,
                author: "v1".into()
            }
        ),
        GroupOutcome::Unknown
    );
    net.run(seconds(20));
    assert!(
        storage_problems(&net, "v1")
            .iter()
            .any(|problem| problem.contains("do not answer"))
    );
    commit(
        &mut net,
        "v1",
        ControlOperation::Leave {
            node,
            reason: LeaveReason::Evicted,
        },
    );
    net.run(seconds(10));
    assert!(give_up(&mut net, 5));
    assert_whole(&net, &["v1"]);
}

#[test]
fn a_returning_voter_fetches_only_what_it_has_missed() {
    let mut net = cluster(&VOTERS);
    net.kill("v3");
    for _ in 0..20 {
        assert!(put_within(
            &mut net,
            ("v1", GLOBAL),
            "large",
            vec![1; 500_000].into(),
            Duration::from_millis(200)
        ));
    }
    propose(
        &mut net,
        &Operation::Purge {
            stream: table(),
            key: Subject::new("large").unwrap(),
            author: "v1".into(),
        },
    );
    write(&mut net, 60..70);
    net.run(seconds(60));
    net.sent_frames = Some(Vec::new());
    net.restart("v3");
    net.run(seconds(10));
    assert_whole(&net, &VOTERS);
    let sent: usize = net
        .sent_frames
        .take()
        .unwrap()
        .iter()
        .map(|(_, frame)| frame.len())
        .filter(|bytes| *bytes > 2_000)
        .sum();
    assert!(sent < 2 * 200_000, "{sent} bytes");
}

#[test]
fn a_stalled_voter_is_behind_and_keeps_its_vote() {
    let mut net = cluster(&VOTERS);
    net.kill("v3");
    ["v1", "v2"]
        .into_iter()
        .for_each(|name| damage(&net, name, 5));
    let transaction = Transaction {
        table: table(),
        steps: vec![("k5".into(), Step::Set(Value::default(), None))],
        returns_keys: false,
    };
    let command = wire::encode_operation(&Operation::Transact {
        transaction,
        author: "v1".into(),
    })
    .into();
    net.handle(
        "v1",
        MachineInput::ProposeToGroup {
            request: RequestId(50_000),
            group: GLOBAL,
            command,
        },
    );
    net.run(seconds(3));
    let health = &net.survey("v1")[&GLOBAL];
    for node in ["v1", "v2"].map(|name| net.node(name)) {
        assert!(
            health.copy(node) == Some(CopyState::Behind)
                && health.is_voter(node)
                && health.is_in_repair(node),
            "{health:?}"
        );
    }
}

#[test]
fn a_survey_shows_the_transfer_of_a_learner() {
    let mut net = cluster(&VOTERS);
    assert!((0..17).all(|_| put_within(
        &mut net,
        ("v1", GLOBAL),
        "large",
        vec![1; 500_000].into(),
        Duration::from_millis(200)
    )));
    net.kill("v2");
    net.lose_disk("v2");
    net.restart("v2");
    let has_begun = |_: &u32| {
        net.run(Duration::from_millis(1));
        net.machine("v2")
            .region_transfer(GLOBAL)
            .is_some_and(|(arrived, _)| arrived > 0)
    };
    (0..20_000).find(has_begun).expect("a transfer");
    let (node, progress) = net.survey("v3")[&GLOBAL]
        .progress()
        .next()
        .expect("a report");
    assert!(
        node == net.node("v2") && progress.fetched_bytes > 0 && progress.expected_bytes.is_some(),
        "{progress:?}"
    );
}
