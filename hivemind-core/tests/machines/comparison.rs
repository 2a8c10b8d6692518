//! The voters compare their replicas. A replica is falsified by changing an entry on its way to one
//! voter.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_core::frame::{Header, STREAM_LIMIT};
use hivemind_core::groups::ReplicatedData as _;
use hivemind_core::ids::{GroupId, NodeId, PublicKey, RequestId};
use hivemind_core::machine::MachineInput;
use hivemind_core::regions::{GLOBAL, NewRecord, RegionState, StreamName, Subject};
use hivemind_core::rng::Rng;
use hivemind_core::wire::access::{Label, NodePermissions};
use hivemind_core::wire::codec;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::{
    ComparisonFinding, ComparisonStatus, CopyChoice, NodeMessage, Verdict, comparison,
    surveyed_comparisons,
};
use hivemind_records::{Operation, wire};

use crate::damaged_copies::VOTERS;
use crate::frame_corpus::CorpusFrame;
use crate::frame_mutation::mutate;
use crate::network::{CapturedFrame, Network, NodeKind, seconds};
use crate::record_files::storage_problems;
use crate::regions::put_within;

const SENT: &str = "genuine";

/// Three voters that have compared their replicas. `v1` leads.
fn cluster() -> Network {
    let mut net = Network::new();
    net.has_region = true;
    net.uses_files = true;
    net.bootstrap("v1", NodeKind::Voter);
    net.run(seconds(2));
    net.start("v2", NodeKind::Voter, &["v1"]);
    net.start("v3", NodeKind::Voter, &["v1"]);
    net.run(seconds(16));
    for group in [GLOBAL, GroupId::CONTROL] {
        assert_eq!(verdict(&net, group).agreeing, nodes(&net, &VOTERS));
    }
    net
}

fn nodes(net: &Network, names: &[&str]) -> BTreeSet<NodeId> {
    names.iter().map(|name| net.node(name)).collect()
}

fn status(net: &Network, at: &str, group: GroupId) -> ComparisonStatus {
    comparison(net.machine(at), group).expect("a voter compares its copy")
}

fn verdict(net: &Network, group: GroupId) -> Verdict {
    Verdict::clone(&status(net, "v1", group).last.expect("a round has ended"))
}

fn next_verdict(net: &mut Network, group: GroupId) -> Verdict {
    let before = verdict(net, group).index;
    for _ in 0..200 {
        net.run(Duration::from_millis(50));
        if verdict(net, group).index > before {
            return verdict(net, group);
        }
    }
    panic!("no round has ended: {:?}", status(net, "v1", group));
}

fn verify(net: &mut Network, group: GroupId, trusted: Option<&str>) -> Verdict {
    let trusted = trusted.map(|name| CopyChoice {
        voter: net.node(name),
        seen: verdict(net, group).index,
    });
    net.handle("v2", MachineInput::CompareCopies { group, trusted });
    next_verdict(net, group)
}

fn offset_of(text: &str, bytes: &[u8]) -> Option<usize> {
    bytes
        .windows(text.len())
        .position(|window| window == text.as_bytes())
}

/// Lets `v1` propose something that contains [`SENT`]. `v2` and `v3` get these texts in its place.
fn falsify(net: &mut Network, input: MachineInput, received: [&str; 2]) {
    net.captured = Some(Vec::new());
    net.isolate("v1", true);
    net.handle("v1", input);
    net.run(Duration::from_millis(1));
    net.isolate("v1", false);
    for mut frame in net.captured.take().expect("it was set above") {
        let Some(offset) = offset_of(SENT, &frame.bytes) else {
            continue;
        };
        let mut bytes = frame.bytes.to_vec();
        bytes[offset..offset + SENT.len()]
            .copy_from_slice(received[usize::from(frame.to == "v3")].as_bytes());
        frame.bytes = bytes.into();
        net.replay(&frame);
    }
    net.run(Duration::from_millis(20));
}

fn falsify_value(net: &mut Network, received: [&str; 2]) {
    let records = vec![NewRecord::new(
        Subject::new("colour").expect("a valid key"),
        SENT.into(),
    )];
    let command = Operation::Write {
        stream: StreamName::new("kv").expect("a valid name"),
        records: records.into(),
        author: "v1".into(),
        batch: None,
    };
    falsify(
        net,
        MachineInput::ProposeToGroup {
            request: RequestId(1),
            group: GLOBAL,
            command: wire::encode_operation(&command).into(),
        },
        received,
    );
}

fn has_value(net: &Network, at: &str, value: &str) -> bool {
    let mut bytes = Vec::new();
    net.machine(at)
        .group_data::<RegionState>(GLOBAL)
        .expect("a copy")
        .encode_part(&mut Default::default(), usize::MAX, &mut bytes);
    offset_of(value, &bytes).is_some()
}

fn assert_repaired(net: &mut Network, value: &str) {
    net.run(seconds(15));
    assert_eq!(verdict(net, GLOBAL).finding, ComparisonFinding::Equal);
    for name in VOTERS {
        assert!(has_value(net, name, value), "{name}");
        assert_eq!(storage_problems(net, name), Vec::<String>::new());
    }
}

fn put(net: &mut Network, at: &str) -> bool {
    put_within(
        net,
        (at, GLOBAL),
        "other",
        "1".into(),
        Duration::from_millis(200),
    )
}

#[test]
fn the_last_write_with_another_effect_is_found_and_repaired_also_on_the_leader() {
    for (received, odd) in [([SENT, "altered"], "v3"), (["altered", "altered"], "v1")] {
        let mut net = cluster();
        falsify_value(&mut net, received);
        let found = next_verdict(&mut net, GLOBAL);
        assert_eq!(
            (found.finding, found.differing),
            (ComparisonFinding::Outvoted, nodes(&net, &[odd]))
        );
        assert_repaired(&mut net, received[0]);
    }
}

#[test]
fn a_copy_that_keeps_differing_stops_and_none_is_deleted() {
    let mut net = cluster();
    let set_aside = |net: &Network| {
        net.machine("v3")
            .region_copies()
            .copies
            .iter()
            .filter(|copy| !copy.is_replica)
            .count()
    };
    for count in 1..=9 {
        falsify_value(&mut net, [SENT, "altered"]);
        net.run(seconds(20));
        let has_stopped = net
            .machine("v3")
            .status()
            .problems
            .iter()
            .any(|problem| problem.finding.message.contains("keeps differing"));
        assert_eq!(has_stopped, count >= 8, "{count}");
        if has_stopped {
            assert!(put(&mut net, "v3"), "the other voters continue");
            assert_eq!(
                net.survey("v1")[&GLOBAL].tolerated_failures(),
                0,
                "a stopped copy is a failed one"
            );
            net.kill("v3");
            net.restart("v3");
            net.run(seconds(20));
        }
        assert!(!has_value(&net, "v3", "altered"));
        assert_eq!(set_aside(&net), count);
    }
}

#[test]
fn without_a_majority_nothing_stops_until_an_operator_chooses() {
    let mut net = cluster();
    falsify_value(&mut net, ["altered", "changed"]);
    assert_eq!(
        next_verdict(&mut net, GLOBAL).finding,
        ComparisonFinding::Undecided
    );
    net.run(seconds(10));
    for (name, value) in VOTERS.into_iter().zip([SENT, "altered", "changed"]) {
        assert!(
            put(&mut net, name) && has_value(&net, name, value),
            "{name}"
        );
    }
    assert!(matches!(&storage_problems(&net, "v1")[..], [problem] if problem.contains("--trust")));

    assert_eq!(
        verify(&mut net, GLOBAL, Some("v3")).differing,
        nodes(&net, &["v1", "v2"])
    );
    assert_repaired(&mut net, "changed");
}

#[test]
fn a_choice_counts_only_for_the_difference_that_the_operator_has_seen() {
    let mut net = cluster();
    let choose = |net: &mut Network, name: &str, seen: u64| {
        let trusted = Some(CopyChoice {
            voter: net.node(name),
            seen,
        });
        net.handle(
            "v2",
            MachineInput::CompareCopies {
                group: GLOBAL,
                trusted,
            },
        );
    };
    let earlier = verdict(&net, GLOBAL).index;
    falsify_value(&mut net, ["altered", "changed"]);
    let seen = next_verdict(&mut net, GLOBAL).index;
    choose(&mut net, "v2", earlier);
    assert_eq!(
        next_verdict(&mut net, GLOBAL).finding,
        ComparisonFinding::Undecided
    );

    // That round has found the same again, so it voids no choice. Of two operators, the first one
    // decides.
    choose(&mut net, "v3", seen);
    assert_eq!(
        next_verdict(&mut net, GLOBAL).agreeing,
        nodes(&net, &["v3"])
    );
    choose(&mut net, "v2", seen);
    assert_repaired(&mut net, "changed");
}

#[test]
fn a_voter_is_checking_until_it_has_read_its_logs_after_the_request() {
    let mut net = cluster();
    verify(&mut net, GLOBAL, None);
    let node = net.node("v3");
    for (requests, damaged) in [(0, None), (1, Some(GLOBAL)), (1, None)] {
        net.handle(
            "v3",
            MachineInput::LogsChecked {
                damaged: damaged.into_iter().collect(),
                requests,
            },
        );
        net.run(seconds(1));
        let found = surveyed_comparisons(&net.survey("v2")[&GLOBAL])[&node].clone();
        assert_eq!(
            (found.is_checking, found.is_damaged),
            (requests == 0, damaged.is_some())
        );
    }
}

#[test]
fn a_voter_that_returns_decides_between_two_copies() {
    let mut net = cluster();
    falsify_value(&mut net, ["altered", SENT]);
    let absent = nodes(&net, &["v3"]);
    net.kill("v3");
    let found = verify(&mut net, GLOBAL, None);
    assert_eq!(
        (found.finding, found.unchecked),
        (ComparisonFinding::Undecided, absent)
    );
    net.restart("v3");
    net.run(seconds(10));
    assert_repaired(&mut net, SENT);
}

#[test]
fn a_difference_in_the_control_plane_is_only_reported() {
    let mut net = cluster();
    let label = Label::new(SENT).expect("a valid label");
    let permissions = NodePermissions::default();
    let operation = ControlOperation::CreateToken {
        id: PublicKey([9; 32]),
        label,
        permissions,
        ttl: seconds(3_600),
        uses: 1,
    };
    falsify(
        &mut net,
        MachineInput::Propose {
            request: RequestId(1),
            operation,
        },
        [SENT, "altered"],
    );
    for _ in 0..2 {
        assert_eq!(
            verify(&mut net, GroupId::CONTROL, None).differing,
            nodes(&net, &["v3"])
        );
        net.run(seconds(3));
    }
    assert!(matches!(&storage_problems(&net, "v1")[..], [problem] if problem.contains("v3")));
}

#[test]
fn writes_cause_no_round_and_an_idle_group_sends_nothing() {
    let mut net = cluster();
    let before = status(&net, "v1", GLOBAL);
    assert!(VOTERS.iter().all(|name| put(&mut net, name)));
    net.run(seconds(5));
    net.captured = Some(Vec::new());
    net.run(seconds(20));
    assert!(
        net.captured
            .iter()
            .flatten()
            .all(|frame| !matches!(frame.decoded().message, NodeMessage::Comparison { .. }))
    );
    assert_eq!(
        status(&net, "v1", GLOBAL),
        ComparisonStatus {
            applied: before.applied + 3,
            ..before
        }
    );
}

#[test]
fn a_restart_and_a_day_each_cause_a_round_without_an_alarm() {
    let mut net = cluster();
    let restart = |net: &mut Network, name| {
        net.kill(name);
        net.restart(name);
    };
    let causes: [&dyn Fn(&mut Network); 3] = [
        &|net| restart(net, "v3"),
        &|net| restart(net, "v1"),
        &|net| net.skip_time(Duration::from_hours(24)),
    ];
    for cause in causes {
        assert!(put(&mut net, "v2"));
        let before = net.wall("v2").wall;
        cause(&mut net);
        net.run_checked(seconds(12), |net| {
            assert!(
                VOTERS
                    .iter()
                    .all(|name| storage_problems(net, name).is_empty())
            )
        });
        for health in net.survey("v2").values() {
            let confirmed = surveyed_comparisons(health)
                .values()
                .filter(|status| status.equal_at > Some(before));
            assert_eq!(confirmed.count(), 3, "{health:?}");
        }
    }
}

#[test]
fn a_plain_host_sees_the_last_verdict_but_cannot_start_a_round() {
    let mut net = cluster();
    net.start("h1", NodeKind::Host, &["v1"]);
    net.run(seconds(3));
    let before = verdict(&net, GLOBAL);
    net.handle(
        "h1",
        MachineInput::CompareCopies {
            group: GLOBAL,
            trusted: None,
        },
    );
    net.run(seconds(3));
    let leader = net.node("v1");
    assert_eq!(
        surveyed_comparisons(&net.survey("h1")[&GLOBAL])[&leader]
            .last
            .as_deref(),
        Some(&before)
    );
}

/// Keeps the version, the header and the kind of the message, so that it cannot become a message of
/// Raft.
fn with_damaged_message(frame: &CapturedFrame, rng: &mut Rng) -> CapturedFrame {
    let (_, header_bytes) =
        codec::decode_prefix::<Header, STREAM_LIMIT>(&frame.bytes[1..]).expect("a valid header");
    let mut bytes = frame.bytes.to_vec();
    let mut message = bytes.split_off(header_bytes + 2);
    mutate(
        &mut message,
        &[CorpusFrame {
            channel: frame.channel,
            bytes: frame.bytes.clone(),
        }],
        rng,
    );
    bytes.extend(message);
    CapturedFrame {
        bytes: bytes.into(),
        ..frame.clone()
    }
}

#[test]
fn the_voters_still_compare_after_damaged_messages_about_an_earlier_round() {
    let mut net = cluster();
    net.captured = Some(Vec::new());
    verify(&mut net, GLOBAL, None);
    net.run(seconds(3));
    assert!(net.survey("v2").contains_key(&GLOBAL));
    let mut frames = net.captured.take().unwrap();
    frames.retain(|frame| {
        matches!(
            frame.decoded().message,
            hivemind_core::NodeMessage::Comparison { .. }
        )
    });

    let mut rng = Rng::new(1);
    for frame in frames.iter().cycle().take(2_000) {
        net.replay(&with_damaged_message(frame, &mut rng));
    }
    let dropped: u64 = VOTERS
        .iter()
        .map(|name| net.machine(name).status().dropped_frames)
        .sum();
    assert!(
        (100..2_000).contains(&dropped),
        "{dropped} were dropped, and the others were handled"
    );

    net.run(seconds(10));
    for group in [GLOBAL, GroupId::CONTROL] {
        assert_eq!(
            verify(&mut net, group, None).finding,
            ComparisonFinding::Equal
        );
    }
}
