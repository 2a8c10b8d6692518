//! A client retries a write whose response was lost, when the region has no space for new records.

use hivemind_core::ids::RequestId;
use hivemind_core::machine::{MachineInput, Reply};
use hivemind_core::message::GroupOutcome;
use hivemind_core::problem::{Finding, ProblemKind};
use hivemind_core::regions::{DEFAULT_TABLE, GLOBAL, NewRecord, StreamName, Subject};
use hivemind_records::{Operation, Refusal, Written, wire};

use crate::network::{Network, NodeKind, seconds};

const LEADER: &str = "v1";

pub(crate) fn cluster(max_bytes: u64) -> Network {
    let mut net = Network::new();
    net.has_region = true;
    net.settings.regions.max_bytes = max_bytes;
    net.bootstrap(LEADER, NodeKind::Voter);
    for name in ["v2", "v3"] {
        net.run(seconds(2));
        net.start(name, NodeKind::Voter, &[LEADER]);
    }
    net.run(seconds(10));
    net
}

pub(crate) fn set_disk_full(net: &mut Network, name: &str, is_full: bool) {
    let finding = Finding {
        kind: ProblemKind::DiskFull,
        message: "full".to_owned(),
    };
    net.handle(
        name,
        MachineInput::DriverFindings {
            findings: if is_full { vec![finding] } else { Vec::new() },
        },
    );
}

/// Proposes 2,000 bytes as this batch. No time passes.
fn write(net: &mut Network, request: u64, batch: u128) {
    let record = NewRecord::new(
        Subject::new("a").expect("a valid key"),
        vec![0; 2_000].into(),
    );
    let stream = StreamName::new(DEFAULT_TABLE).expect("a valid name");
    let command = Operation::Write {
        stream,
        records: [record].into(),
        author: LEADER.into(),
        batch: Some(batch),
    };
    net.handle(
        LEADER,
        MachineInput::ProposeToGroup {
            request: RequestId(request),
            group: GLOBAL,
            command: wire::encode_operation(&command).into(),
        },
    );
}

fn outcome(
    net: &mut Network,
    request: u64,
) -> Result<Result<hivemind_records::Reply, Refusal>, GroupOutcome> {
    net.run(seconds(1));
    match &net.nodes[LEADER].replies[&RequestId(request)] {
        Reply::GroupOutcome(GroupOutcome::Applied { result, .. }) => {
            Ok(wire::decode_result(result).expect("results decode"))
        }
        Reply::GroupOutcome(refusal) => Err(refusal.clone()),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_full_region_answers_a_repeated_write_like_the_first_one() {
    let mut net = cluster(1_000);
    write(&mut net, 1, 7);
    let first = outcome(&mut net, 1);
    assert!(
        matches!(
            first,
            Ok(Ok(hivemind_records::Reply::Written(Written {
                count: 1,
                ..
            })))
        ),
        "{first:?}"
    );
    write(&mut net, 2, 7);
    assert_eq!(outcome(&mut net, 2), first);
    write(&mut net, 3, 8);
    assert!(matches!(
        outcome(&mut net, 3),
        Err(GroupOutcome::Full { .. })
    ));
}

#[test]
fn a_leader_with_a_full_disk_recognizes_a_write_before_and_after_it_is_applied() {
    let mut net = cluster(1 << 20);
    write(&mut net, 1, 7);
    for name in [LEADER, "v2", "v3"] {
        set_disk_full(&mut net, name, true);
    }
    assert!(
        !net.nodes[LEADER].replies.contains_key(&RequestId(1)),
        "the first attempt waits for the followers"
    );
    write(&mut net, 2, 7);
    let first = outcome(&mut net, 1);
    assert!(
        matches!(
            first,
            Ok(Ok(hivemind_records::Reply::Written(Written {
                count: 1,
                ..
            })))
        ),
        "{first:?}"
    );
    assert_eq!(outcome(&mut net, 2), first);
    write(&mut net, 3, 7);
    assert_eq!(outcome(&mut net, 3), first);
    write(&mut net, 4, 8);
    assert_eq!(outcome(&mut net, 4), Err(GroupOutcome::NoDiskSpace));
}
