//! The cluster loses the majority of its voters, and continues with one.

use std::time::Duration;

use hivemind_core::context::Report;
use hivemind_core::frame::Header;
use hivemind_core::ids::{PublicKey, RequestId};
use hivemind_core::keys::Keys;
use hivemind_core::machine::{MachineInput, Phase, RecoveryError, Reply};
use hivemind_core::message::{AdmissionMessage, EventsMessage, ResumeResponse};
use hivemind_core::problem::ProblemKind;
use hivemind_core::wire::access::{Label, NodePermissions};
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::recovery::SignedRecovery;
use hivemind_core::{NodeFrame, NodeMessage};

use crate::network::{CapturedFrame, Network, NodeKind, keys_of, seconds};

pub(crate) const MEMBERS: [&str; 6] = ["v1", "v2", "v3", "h1", "h2", "d1"];
const REQUEST: u64 = 900;

/// Three voters, two hosts and a subscriber.
pub(crate) fn cluster() -> Network {
    let mut net = Network::new();
    net.settings.control.recovery_key = Some(keys_of("recovery").public());
    net.bootstrap("v1", NodeKind::Voter);
    net.run(seconds(1));
    for name in &MEMBERS[1..] {
        let kind = match &name[..1] {
            "v" => NodeKind::Voter,
            "h" => NodeKind::Host,
            _ => NodeKind::Subscriber,
        };
        net.start(
            name,
            kind,
            &["v1", "v2", "v3"].map(|seed| {
                if net.nodes.contains_key(seed) {
                    seed
                } else {
                    "v1"
                }
            }),
        );
        net.run(seconds(2));
    }
    net.run(seconds(5));
    net
}

/// Begins a new generation at a node. The operator signs it with the key of this name.
pub(crate) fn recover(
    net: &mut Network,
    name: &str,
    key: Option<&str>,
) -> Result<SignedRecovery, RecoveryError> {
    let signed = plan(net, name, key)?;
    follow(net, name, &signed).map(|()| signed)
}

fn plan(net: &mut Network, name: &str, key: Option<&str>) -> Result<SignedRecovery, RecoveryError> {
    let number = net.now.since_origin().as_secs() as u32;
    let recovery = net.plan_recovery(name, 0, number)?;
    Ok(match key {
        Some(key) => SignedRecovery::sign(recovery, &keys_of(key)),
        None => SignedRecovery {
            recovery,
            signature: None,
        },
    })
}

pub(crate) fn follow(
    net: &mut Network,
    name: &str,
    signed: &SignedRecovery,
) -> Result<(), RecoveryError> {
    net.handle(
        name,
        MachineInput::Recover {
            request: RequestId(REQUEST),
            recovery: Box::new(signed.clone()),
        },
    );
    net.run(seconds(1));
    match net.nodes[name].replies.get(&RequestId(REQUEST)) {
        Some(Reply::Recovered(result)) => *result,
        other => panic!("{other:?}"),
    }
}

pub(crate) fn generation(net: &Network, name: &str) -> u16 {
    net.machine(name)
        .view()
        .map_or(0, |view| view.cluster_state.epoch().generation)
}

/// Checks that these nodes are members at the same position, and that a command is committed.
pub(crate) fn assert_healthy(net: &mut Network, names: &[&str], request: u64) {
    let node = net.node(names[0]);
    net.propose(
        names[0],
        request,
        ControlOperation::AnnounceRestart {
            node,
            grace: seconds(1),
        },
    );
    net.run(seconds(10));
    assert!(
        matches!(
            net.outcome(names[0], request),
            Some(Outcome::Committed { .. })
        ),
        "{:?}",
        net.outcome(names[0], request)
    );
    let position = net.machine(names[0]).status().position;
    for name in names {
        let status = net.machine(name).status();
        assert_eq!(
            (status.phase, status.position, status.condition),
            (Phase::Member, position, Default::default()),
            "{name}"
        );
    }
}

#[test]
fn one_voter_and_all_hosts_continue_after_the_majority_is_lost() {
    let mut net = cluster();
    let ids = ["v1", "h1", "h2", "d1"].map(|name| net.node(name));
    net.publish("h1", 1, "before");
    net.run(seconds(2));
    assert_eq!(
        recover(&mut net, "v1", Some("recovery")),
        Err(RecoveryError::HasMajority)
    );
    for lost in ["v2", "v3"] {
        net.kill(lost);
        net.lose_disk(lost);
    }
    net.run(seconds(20));
    assert_eq!(
        recover(&mut net, "h1", Some("recovery")),
        Err(RecoveryError::NotAVoter)
    );
    assert_eq!(
        recover(&mut net, "v1", Some("stolen")),
        Err(RecoveryError::WrongKey)
    );
    recover(&mut net, "v1", Some("recovery")).expect("the others are gone");
    net.run(seconds(30));
    assert_healthy(&mut net, &["v1", "h1", "h2", "d1"], 2);
    assert_eq!(
        ["v1", "h1", "h2", "d1"].map(|name| net.node(name)),
        ids,
        "no member joined again"
    );
    assert_eq!(net.config_text("d1", "h1").as_deref(), Some("before"));
    // New machines take the places of the lost ones.
    net.restart("v2");
    net.restart("v3");
    net.run(seconds(60));
    assert_healthy(&mut net, &MEMBERS, 3);
    assert_eq!(
        net.machine("v1")
            .view()
            .expect("a member")
            .cluster_state
            .voters()
            .count(),
        3
    );
    assert!(
        net.node("v2").generation() == 2 && MEMBERS.iter().all(|name| generation(&net, name) == 2)
    );
}

#[test]
fn a_majority_that_was_only_cut_off_follows_and_reports_what_it_discards() {
    // In the second run, the two parts have time to remove each other's members.
    for cut_off_for in [10, 240].map(seconds) {
        let mut net = cluster();
        let cut = |net: &mut Network, is_cut| {
            ["v1", "h1"]
                .into_iter()
                .for_each(|one| cut(net, one, &["v2", "v3", "h2", "d1"], is_cut))
        };
        create_token(&mut net, "v2", 10, "earlier");
        cut(&mut net, true);
        net.run(seconds(10));
        create_token(&mut net, "v2", 11, "rack7");
        let node = net.node("h2");
        net.propose(
            "v2",
            1,
            ControlOperation::AnnounceRestart {
                node,
                grace: seconds(600),
            },
        );
        net.propose(
            "v2",
            2,
            ControlOperation::SetDrained {
                key: keys_of("h2").public(),
                is_drained: true,
                reason: None,
            },
        );
        net.run(seconds(5));
        assert!(
            matches!(net.outcome("v2", 1), Some(Outcome::Committed { .. })),
            "the others have a majority"
        );
        recover(&mut net, "v1", Some("recovery")).expect("it hears no other voter");
        net.run(cut_off_for);
        assert_eq!(
            (
                generation(&net, "v1"),
                generation(&net, "h1"),
                generation(&net, "v2")
            ),
            (2, 2, 1)
        );
        cut(&mut net, false);
        net.run(seconds(90));
        assert_healthy(&mut net, &MEMBERS, 2);
        let discards = |name: &str| {
            net.nodes[name].reports.iter().any(|report| matches!(report, Report::NewGeneration { discarded, .. } if !discarded.is_empty()))
        };
        assert!(discards("v2") && discards("v3") && !discards("h1"));
        assert_eq!(notice(&net, "h1"), None, "it has discarded nothing");
        let [began, discarded] = ["v1", "v2"].map(|name| notice(&net, name).unwrap_or_default());
        assert!(began.contains("generation 2"), "{began}");
        assert!(
            discarded.contains("v1 recovered")
                && discarded.contains("`rack7`")
                && !discarded.contains("`earlier`"),
            "{discarded}"
        );
        assert!(
            discarded.contains(": h2 was drained; the join token"),
            "only what a person did, with names: {discarded}"
        );
        // The notice survives a restart, and ends after a day, or when an operator acknowledges it.
        net.kill("v2");
        net.restart("v2");
        net.run(seconds(10));
        assert_eq!(notice(&net, "v2").as_ref(), Some(&discarded));
        net.propose("v1", 3, ControlOperation::AcknowledgeRecovery);
        net.run(seconds(3));
        assert_eq!(
            ["v1", "v2", "v3"].map(|name| notice(&net, name)),
            [None, None, None]
        );
        net.kill("v2");
        net.restart("v2");
        net.run(seconds(10));
        assert_eq!(notice(&net, "v2"), None, "it stays acknowledged");
    }
}

/// What a node reports about the last recovery.
pub(crate) fn notice(net: &Network, name: &str) -> Option<String> {
    let status = net.machine(name).status();
    let mut findings = status.problems.into_iter().map(|problem| problem.finding);
    findings
        .find(|finding| finding.kind == ProblemKind::Recovered)
        .map(|finding| finding.message)
}

pub(crate) fn create_token(net: &mut Network, name: &str, request: u64, label: &str) {
    let id = keys_of(label).public();
    let label = Label::new(label).expect("a valid label");
    net.propose(
        name,
        request,
        ControlOperation::CreateToken {
            id,
            label,
            permissions: NodePermissions::default(),
            ttl: seconds(9000),
            uses: 1,
        },
    );
    net.run(seconds(2));
    assert!(matches!(
        net.outcome(name, request),
        Some(Outcome::Committed { .. })
    ));
}

#[test]
fn a_former_voter_does_not_recover_the_cluster_with_its_old_data() {
    let mut net = cluster();
    net.start("v4", NodeKind::Voter, &["v1"]);
    net.run(seconds(3));
    let former = net.node("v3");
    net.propose("v1", 1, ControlOperation::RemoveVoter { node: former });
    net.run(seconds(10));
    assert!(net.machine("v1").view().is_some_and(
        |view| !view.cluster_state.is_voter(former) && view.cluster_state.is_member(former)
    ));
    for lost in ["v2", "v4"] {
        net.kill(lost);
    }
    net.run(seconds(20));
    assert_eq!(
        recover(&mut net, "v3", Some("recovery")),
        Err(RecoveryError::NotAVoter)
    );
    recover(&mut net, "v1", Some("recovery")).expect("it is a voter");
}

#[test]
fn a_discarded_removal_of_a_voter_is_listed() {
    let mut net = cluster();
    // They replace the voter that is partitioned, and the removed one.
    for spare in ["v4", "v5"] {
        net.start(spare, NodeKind::Voter, &["v1", "v2", "v3"]);
    }
    net.run(seconds(10));
    let cut = |net: &mut Network, is_cut| {
        for other in MEMBERS[1..].iter().chain(&["v4", "v5"]) {
            net.cut_link("v1", other, is_cut);
            net.cut_link(other, "v1", is_cut);
        }
    };
    cut(&mut net, true);
    net.run(seconds(30));
    let node = net.node("v3");
    net.propose("v2", 1, ControlOperation::RemoveVoter { node });
    net.run(seconds(10));
    assert!(
        !net.machine("v2")
            .view()
            .expect("a member")
            .cluster_state
            .is_voter(node),
        "{:?}",
        net.outcome("v2", 1)
    );
    recover(&mut net, "v1", Some("recovery")).expect("it hears no other voter");
    cut(&mut net, false);
    net.run(seconds(90));
    let discarded = notice(&net, "v2").unwrap_or_default();
    assert!(
        discarded.contains("v3 does not vote") && !discarded.contains("v1 does not vote"),
        "{discarded}"
    );
}

#[test]
fn a_host_that_was_down_before_the_recovery_is_removed_soon() {
    let mut net = cluster();
    let dead = net.node("h2");
    for lost in ["v2", "v3", "h2"] {
        net.kill(lost);
    }
    net.run(seconds(20));
    recover(&mut net, "v1", Some("recovery")).expect("the others are gone");
    net.run(seconds(40));
    let is_member = |name: &str| {
        net.machine(name)
            .view()
            .is_some_and(|view| view.cluster_state.is_member(dead))
    };
    assert_eq!(["v1", "h1", "d1"].map(is_member), [false; 3]);
}

#[test]
fn the_new_generation_is_announced_to_a_host_that_counts_as_failed() {
    let mut net = cluster();
    let failed = net.node("h2");
    net.isolate("h2", true);
    net.run(seconds(120));
    let view = net.machine("v1").view().expect("a view");
    assert!(!view.cluster_state.is_member(failed));
    for lost in ["v2", "v3"] {
        net.kill(lost);
    }
    net.run(seconds(20));
    recover(&mut net, "v1", Some("recovery")).expect("the others are gone");
    // As after a restore, when the host knows neither the key nor the certificate of the voter.
    net.isolate("h2", false);
    for other in ["v1", "h1", "d1"] {
        net.cut_link("h2", other, true);
    }
    net.run(seconds(20));
    let follows = |report: &Report| matches!(report, Report::NewGeneration { .. });
    assert!(net.nodes["h2"].reports.iter().any(follows));
}

#[test]
fn a_host_that_lost_its_cache_verifies_a_recovery_with_the_latest_key() {
    let mut net = cluster();
    net.propose(
        "v1",
        1,
        ControlOperation::ReplaceRecoveryKey {
            key: keys_of("later").public(),
        },
    );
    net.run(seconds(3));
    net.kill("h1");
    let mut disk = net.disk("h1");
    disk.lose_cache();
    net.replace_disk("h1", disk);
    for lost in ["v2", "v3"] {
        net.kill(lost);
    }
    net.run(seconds(20));
    recover(&mut net, "v1", Some("later")).expect("the others are gone");
    net.restart("h1");
    net.run(seconds(60));
    assert_healthy(&mut net, &["v1", "h1", "h2", "d1"], 2);
}

#[test]
fn without_a_signature_a_member_follows_only_if_its_operator_says_so() {
    let mut net = cluster();
    net.kill("v2");
    net.kill("v3");
    net.run(seconds(20));
    let signed = recover(&mut net, "v1", None).expect("the others are gone");
    net.run(seconds(20));
    assert_eq!((generation(&net, "v1"), generation(&net, "h1")), (2, 1));
    assert!(
        net.nodes["h1"]
            .reports
            .iter()
            .any(|report| matches!(report, Report::UnconfirmedRecovery { .. }))
    );
    let is_awaited = |net: &Network, name: &str| {
        let node = net.node(name);
        net.machine("v1")
            .view()
            .is_some_and(|view| view.cluster_state.is_awaited(node))
    };
    assert!(
        is_awaited(&net, "h1") && !is_awaited(&net, "v1"),
        "it is not restarting"
    );
    for name in ["h1", "h2", "d1"] {
        follow(&mut net, name, &signed).expect("the next generation");
    }
    net.run(seconds(20));
    assert!(!is_awaited(&net, "h1"));
    assert_healthy(&mut net, &["v1", "h1", "h2", "d1"], 2);
    assert_eq!(
        follow(&mut net, "h1", &signed),
        Ok(()),
        "it follows already"
    );
}

#[test]
fn a_crash_at_any_time_during_a_recovery_leaves_a_usable_voter() {
    for crash_after in (0..20).map(|step| Duration::from_micros(step * 250)) {
        let mut net = cluster();
        for lost in ["v2", "v3"] {
            net.kill(lost);
            net.lose_disk(lost);
        }
        net.run(seconds(10));
        let recovery = SignedRecovery::sign(
            net.plan_recovery("v1", 0, 7).expect("the others are gone"),
            &keys_of("recovery"),
        );
        net.handle(
            "v1",
            MachineInput::Recover {
                request: RequestId(REQUEST),
                recovery: Box::new(recovery),
            },
        );
        net.run(crash_after);
        net.kill("v1");
        net.run(seconds(1));
        net.restart("v1");
        net.run(seconds(20));
        if generation(&net, "v1") == 1 {
            recover(&mut net, "v1", Some("recovery")).expect("the recovery was not durable");
        }
        net.run(seconds(30));
        assert_healthy(&mut net, &["v1", "h1", "h2", "d1"], 2);
    }
}

#[test]
fn if_two_voters_are_recovered_at_once_all_members_follow_the_later_one() {
    let mut net = cluster();
    let islands = [["v1", "h1"], ["v2", "h2"], ["v3", "d1"]];
    let cut = |net: &mut Network, is_cut| {
        for (one, other) in islands
            .iter()
            .flat_map(|one| islands.iter().map(move |other| (one, other)))
            .filter(|(one, other)| one != other)
        {
            for (from, to) in one
                .iter()
                .flat_map(|from| other.iter().map(move |to| (from, to)))
            {
                net.cut_link(from, to, is_cut);
            }
        }
    };
    cut(&mut net, true);
    net.run(seconds(10));
    recover(&mut net, "v1", Some("recovery")).expect("it hears no other voter");
    recover(&mut net, "v2", Some("recovery")).expect("it hears no other voter");
    // One of them commits more events than the other.
    for request in 10..16 {
        let node = net.node("v1");
        net.propose(
            "v1",
            request,
            ControlOperation::AnnounceRestart {
                node,
                grace: seconds(1),
            },
        );
        net.run(seconds(2));
    }
    assert_eq!(
        (
            generation(&net, "v1"),
            generation(&net, "v2"),
            generation(&net, "v3")
        ),
        (2, 2, 1)
    );
    cut(&mut net, false);
    net.run(seconds(90));
    assert_healthy(&mut net, &MEMBERS, 2);
    assert_eq!(recovered_by(&net, "v1"), Some(keys_of("v2").public()));
}

/// Cuts or repairs the links between a node and others, in both directions.
fn cut(net: &mut Network, one: &str, others: &[&str], is_cut: bool) {
    for other in others {
        net.cut_link(one, other, is_cut);
        net.cut_link(other, one, is_cut);
    }
}

#[test]
fn a_join_request_of_the_former_generation_does_not_stop_a_host_that_is_a_member_of_the_new_one() {
    let mut net = cluster();
    let id = net.node("h1");
    // The majority removes h1, and v1 recovers the cluster with h1 as a member.
    net.isolate("v1", true);
    net.isolate("h1", true);
    net.run(seconds(240));
    let signed = recover(&mut net, "v1", Some("recovery")).expect("it hears no other voter");
    // h1 learns that it was removed, and asks h2 to join again. h2 cannot pass that on yet.
    cut(&mut net, "h1", &["v1", "v2", "v3", "d1"], true);
    net.isolate("h1", false);
    for _ in 0..6000 {
        if net.phase("h1") != Some(Phase::Joining) {
            net.run(Duration::from_millis(1));
        }
    }
    assert_eq!(net.phase("h1"), Some(Phase::Joining));
    cut(&mut net, "h2", &["v2", "v3"], true);
    net.run(Duration::from_millis(700));
    // Both follow the new generation, h1 first.
    cut(&mut net, "h1", &["v1"], false);
    net.isolate("v1", false);
    for name in ["h1", "h2"] {
        net.handle(
            name,
            MachineInput::Recover {
                request: RequestId(REQUEST),
                recovery: Box::new(signed.clone()),
            },
        );
        net.run(Duration::from_millis(100));
    }
    net.run(seconds(10));
    assert_eq!((net.phase("h1"), net.node("h1")), (Some(Phase::Member), id));
}

/// Recovers the cluster at v1, which is isolated, and starts the subscriber d2 in the former
/// generation. Returns the recovery and the grant of that join, which has not arrived yet.
fn recover_and_join_former_generation(net: &mut Network) -> (SignedRecovery, CapturedFrame) {
    net.isolate("v1", true);
    net.run(seconds(20));
    let signed = recover(net, "v1", Some("recovery")).expect("it hears no other voter");
    net.captured = Some(Vec::new());
    net.start("d2", NodeKind::Subscriber, &["v2"]);
    for _ in 0..10_000 {
        net.run(Duration::from_micros(100));
        let is_grant = |frame: &CapturedFrame| {
            matches!(
                frame.decoded().message,
                NodeMessage::Admission(AdmissionMessage::Granted { .. })
            )
        };
        if let Some(grant) = net
            .captured
            .replace(Vec::new())
            .into_iter()
            .flatten()
            .find(is_grant)
        {
            return (signed, grant);
        }
    }
    panic!("the join was not granted");
}

#[test]
fn a_host_that_learns_of_the_new_generation_while_it_stores_its_grant_joins_the_new_one() {
    let mut net = cluster();
    let (signed, grant) = recover_and_join_former_generation(&mut net);
    net.replay(&grant);
    follow(&mut net, "d2", &signed).expect("it has an identity");
    assert_ne!(
        net.phase("d2"),
        Some(Phase::Member),
        "it knows only the state of the former generation"
    );
    net.isolate("v1", false);
    net.run(seconds(3));
    assert_eq!(
        (net.phase("d2"), generation(&net, "d2")),
        (Some(Phase::Member), 2)
    );
}

#[test]
fn a_lost_voter_has_no_authority_over_a_host_that_follows_the_new_generation() {
    let mut net = cluster();
    let (signed, grant) = recover_and_join_former_generation(&mut net);
    let NodeFrame {
        header,
        message: NodeMessage::Admission(AdmissionMessage::Granted { snapshot, .. }),
    } = grant.decoded()
    else {
        unreachable!()
    };
    net.isolate("h1", true);
    follow(&mut net, "h1", &signed).expect("it is the next generation");
    // v2 pretends to have followed.
    let header = Header {
        epoch: signed.recovery.epoch,
        ..header
    };
    let not_a_member = AdmissionMessage::ResumeResponse {
        node: net.node("h1"),
        answer: ResumeResponse::NotAMember,
    };
    for message in [
        NodeMessage::Events(EventsMessage::Snapshot(snapshot)),
        NodeMessage::Admission(not_a_member),
    ] {
        net.replay(&CapturedFrame {
            to: "h1".into(),
            bytes: NodeFrame { header, message }.encode(),
            ..grant.clone()
        });
        assert_eq!(net.phase("h1"), Some(Phase::Resyncing));
    }
}

/// The voter that began the generation of a node.
fn recovered_by(net: &Network, name: &str) -> Option<PublicKey> {
    Some(
        net.machine(name)
            .view()?
            .cluster_state
            .recovery()?
            .recovery
            .voter,
    )
}

#[test]
fn a_recovered_voter_that_was_lost_too_does_not_take_the_cluster_when_it_returns() {
    let mut net = cluster();
    net.kill("v2");
    let node = net.node("h1");
    net.propose(
        "v1",
        1,
        ControlOperation::AnnounceRestart {
            node,
            grace: seconds(1),
        },
    );
    net.run(seconds(1));
    net.kill("v3");
    net.isolate("v1", true);
    net.run(seconds(10));
    recover(&mut net, "v1", Some("recovery")).expect("it hears no other voter");
    // v2 has fewer events than v1 had.
    net.restart("v2");
    net.run(seconds(20));
    recover(&mut net, "v2", Some("recovery")).expect("it hears no other voter");
    net.restart("v3");
    net.run(seconds(30));
    net.isolate("v1", false);
    net.run(seconds(60));
    assert_healthy(&mut net, &MEMBERS, 2);
    assert_eq!(recovered_by(&net, "v1"), Some(keys_of("v2").public()));
}

#[test]
fn former_voters_keep_their_data_if_the_new_generation_is_lost_too() {
    let mut net = cluster();
    net.kill("v2");
    net.kill("v3");
    net.run(seconds(10));
    recover(&mut net, "v1", Some("recovery")).expect("it hears no other voter");
    net.run(seconds(10));
    net.kill("v1");
    net.run(seconds(20));
    net.restart("v2");
    net.run(seconds(20));
    assert_eq!(
        (generation(&net, "h1"), net.phase("v2")),
        (2, Some(Phase::Member))
    );
    let signed = SignedRecovery::sign(
        net.plan_recovery("v2", 2, 0).expect("it has its data"),
        &keys_of("recovery"),
    );
    follow(&mut net, "v2", &signed).expect("it is the next generation");
    net.restart("v3");
    net.run(seconds(30));
    assert_healthy(&mut net, &MEMBERS[1..], 2);
    assert_eq!(generation(&net, "h1"), 3);
}

#[test]
fn a_host_that_restarts_before_it_reaches_the_recovered_voter_still_knows_it() {
    let mut net = cluster();
    // Its only seed is v1.
    net.start("h3", NodeKind::Host, &["v1"]);
    net.run(seconds(5));
    net.kill("v1");
    net.kill("v3");
    net.isolate("h3", true);
    net.run(seconds(10));
    let signed = recover(&mut net, "v2", Some("recovery")).expect("it hears no other voter");
    follow(&mut net, "h3", &signed).expect("it is the next generation");
    net.kill("h3");
    net.run(seconds(200));
    net.isolate("h3", false);
    net.restart("h3");
    net.run(seconds(10));
    assert_eq!(
        (net.phase("h3"), generation(&net, "h3")),
        (Some(Phase::Member), 2)
    );
}

#[test]
fn a_voter_that_follows_another_one_while_it_writes_its_own_recovery_gives_that_up() {
    let mut net = cluster();
    net.kill("v3");
    net.isolate("v2", true);
    net.run(seconds(10));
    let own = plan(&mut net, "v2", Some("recovery")).expect("it hears no other voter");
    let other = recover(&mut net, "v1", Some("recovery")).expect("it hears no other voter");
    net.handle(
        "v2",
        MachineInput::Recover {
            request: RequestId(1),
            recovery: Box::new(own),
        },
    );
    assert!(
        !net.nodes["v2"].replies.contains_key(&RequestId(1)),
        "it is writing"
    );
    follow(&mut net, "v2", &other).expect("it is the next generation");
    assert!(matches!(
        net.nodes["v2"].replies.get(&RequestId(1)),
        Some(Reply::Recovered(Err(RecoveryError::Outdated)))
    ));
    net.isolate("v2", false);
    net.run(seconds(30));
    assert_healthy(&mut net, &["v1", "v2", "h1", "h2", "d1"], 2);
}
