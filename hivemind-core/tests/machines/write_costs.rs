//! Counts what appends cost, with 64 callers on one host.

use std::time::Duration;

use hivemind_core::groups::ReplicatedData as _;
use hivemind_core::ids::RequestId;
use hivemind_core::machine::{MachineInput, Reply};
use hivemind_core::message::GroupOutcome;
use hivemind_core::regions::{GLOBAL, NewRecord, RegionState, StreamConfig, StreamName, Subject};
use hivemind_core::time::Timestamp;
use hivemind_records::{Operation, RequestKey, Sender, wire};

use crate::damaged_copies::VOTERS;
use crate::network::{Network, NodeKind, seconds};

const HOST: &str = "h1";
const CALLERS: usize = 64;
const APPENDS: u64 = 100 * CALLERS as u64;
/// Callers do not return all at once, but this many in each step.
const CALLS_PER_STEP: usize = 16;
const STEP: Duration = Duration::from_micros(200);

struct Costs {
    /// Of the three voters. It includes those of the test's network, and those of the host for its
    /// responses.
    allocations: u64,
    /// Of the voter with the most.
    syncs: u64,
}

fn log() -> StreamName {
    StreamName::new("log").expect("a valid name")
}

fn propose(net: &mut Network, request: u64, command: &Operation) {
    net.handle(
        HOST,
        MachineInput::ProposePatiently {
            request: RequestId(request),
            group: GLOBAL,
            command: wire::encode_operation(command).into(),
        },
    );
}

fn append(number: u64) -> Operation {
    let record = NewRecord::new(
        Subject::new(&format!("a.{}", number % 1_000)).expect("a valid subject"),
        vec![7; 256].into(),
    );
    Operation::Write {
        stream: log(),
        records: [record].into(),
        author: HOST.into(),
        batch: None,
    }
}

/// The number of callers that have got their responses since the last call.
fn take_answers(net: &mut Network) -> usize {
    let replies = std::mem::take(&mut net.node_mut(HOST).replies);
    assert!(
        replies
            .values()
            .all(|reply| matches!(reply, Reply::GroupOutcome(GroupOutcome::Applied { .. }))),
        "{replies:?}"
    );
    replies.len()
}

fn measure() -> Costs {
    let mut net = crate::repeated_writes::cluster(1 << 30);
    net.start(HOST, NodeKind::Host, &VOTERS);
    net.run(seconds(3));
    propose(
        &mut net,
        APPENDS,
        &Operation::ConfigureStream {
            stream: log(),
            config: StreamConfig::log(None),
            is_new: true,
        },
    );
    net.run(seconds(1));
    assert_eq!(take_answers(&mut net), 1);
    net.latency = Duration::from_micros(250);
    for voter in VOTERS {
        net.node_mut(voter).syncs = 0;
    }
    let mut numbers = 0..APPENDS;
    let mut idle = CALLERS;
    let mut allocations = 0;
    while !numbers.is_empty() || idle < CALLERS {
        for number in numbers.by_ref().take(idle.min(CALLS_PER_STEP)) {
            propose(&mut net, number, &append(number));
            idle -= 1;
        }
        allocations += allocation_counter::measure(|| _ = net.run(STEP)).count_total;
        idle += take_answers(&mut net);
    }
    let region = net
        .machine(VOTERS[0])
        .group_data::<RegionState>(GLOBAL)
        .expect("a voter");
    assert_eq!(region.revision().0, APPENDS);
    Costs {
        allocations,
        syncs: VOTERS
            .iter()
            .map(|voter| net.nodes[*voter].syncs)
            .max()
            .expect("there are voters"),
    }
}

/// An append as the HTTP server sends it for a request with an `Idempotency-Key`.
fn append_with_key(number: u64) -> Vec<u8> {
    let key = RequestKey::new(Sender::Anyone, &[&number.to_be_bytes()]);
    let Operation::Write {
        stream,
        records,
        author,
        ..
    } = append(number)
    else {
        panic!("not a write")
    };
    let write = Operation::Write {
        stream,
        records,
        author,
        batch: Some(key.digest()),
    };
    wire::encode_operation(&Operation::Once {
        step: key.first_step(0),
        answer: None,
        operation: Box::new(write),
    })
}

/// The allocations of one replica, which keeps a clone as its checkpoint.
fn allocations_to_apply(command_of: fn(u64) -> Vec<u8>) -> u64 {
    let mut region = RegionState::new();
    let create = Operation::ConfigureStream {
        stream: log(),
        config: StreamConfig::log(None),
        is_new: true,
    };
    region.apply(&wire::encode_operation(&create), Timestamp(1));
    let commands: Vec<Vec<u8>> = (0..APPENDS).map(command_of).collect();
    let counted = allocation_counter::measure(|| {
        for round in commands.chunks(CALLERS) {
            let _checkpoint = region.clone();
            for command in round {
                region.apply(command, Timestamp(1));
            }
        }
    });
    assert_eq!(region.revision().0, APPENDS);
    counted.count_total
}

#[test]
fn an_idempotency_key_adds_few_allocations_to_a_write() {
    let added = allocations_to_apply(append_with_key)
        - allocations_to_apply(|number| wire::encode_operation(&append(number)));
    assert!(added <= 7 * APPENDS, "{added} for {APPENDS} appends");
}

#[test]
fn an_append_takes_few_allocations() {
    let Costs { allocations, .. } = measure();
    // One more for each record on each voter exceeds the limit.
    assert!(
        (APPENDS / 10..=8 * APPENDS).contains(&allocations),
        "{allocations} for {APPENDS} appends"
    );
}

#[test]
fn the_appends_of_all_callers_share_a_sync() {
    let Costs { syncs, .. } = measure();
    assert!(
        (55..=64).contains(&(APPENDS / syncs)),
        "{syncs} for {APPENDS} appends"
    );
}
