//! Tests of the rotation of certificate authorities (CAs).

use std::time::Duration;

use hivemind_raft::encode_snapshot;
use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::NodeId;
use hivemind_types::settings::Settings;
use hivemind_types::wire::access::AdmissionPolicy;
use hivemind_types::wire::certificate_authority::{CaChange, CertificateBytes, NextCa};
use hivemind_types::wire::codec;
use hivemind_types::wire::command::{CA_OVERLAP, Outcome, Refusal};
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::event::{Event, LeaveReason, VotingStatus};

use super::member_commands::StateHarness;
use super::network::{Network, V1, V2, V3, V4, request, signed};
use crate::control::state::snapshot_format;

fn certificate(text: &str) -> CertificateBytes {
    CertificateBytes::new(text.as_bytes()).unwrap()
}

fn next(present: &str, name: &str) -> ControlOperation {
    let next = NextCa {
        certificate: certificate(name),
        cross_certificate: certificate(&format!("{name} by {present}")),
    };
    ControlOperation::AnnounceCa {
        present: certificate(present),
        next,
    }
}

fn held(node: NodeId, name: &str) -> ControlOperation {
    ControlOperation::ReportCaKey {
        node,
        authority: certificate(name).digest(),
    }
}

fn retire(early: bool) -> ControlOperation {
    ControlOperation::RetireCa { early }
}

/// A state with three voters. Returns the id of the third.
fn three() -> (StateHarness, NodeId) {
    let mut state = StateHarness::with(AdmissionPolicy::Open);
    for name in ["v2", "v3"] {
        state.event(signed(request(name, 1)));
    }
    let v3 = state
        .replicated
        .cluster_state
        .member_ids()
        .iter()
        .last()
        .unwrap();
    for node in [V2, v3] {
        assert!(
            state.change(node, VotingStatus::Learner) && state.change(node, VotingStatus::Voter)
        );
    }
    (state, v3)
}

fn current(state: &StateHarness) -> Option<&CertificateBytes> {
    state.replicated.cluster_state.trusted_cas().current()
}

#[test]
fn the_next_ca_becomes_current_when_a_majority_holds_its_key() {
    let (mut state, v3) = three();
    assert_eq!(state.refusal(retire(false)), Refusal::NoFormerCa);
    assert!(matches!(
        state.event(next("one", "two")),
        Some(Event::CaChanged(CaChange::Announced { .. }))
    ));
    assert_eq!(
        state.event(next("one", "two")),
        None,
        "a repeated announcement has no effect"
    );
    state.event(held(V1, "two"));
    assert_eq!(
        current(&state),
        None,
        "one of three voters is not a majority"
    );
    assert!(
        state
            .replicated
            .cluster_state
            .trusted_cas()
            .former()
            .is_none()
    );
    state.event(held(v3, "two"));
    let trust = state.replicated.cluster_state.trusted_cas();
    assert_eq!(
        (trust.current(), trust.former()),
        (Some(&certificate("two")), Some(&certificate("one")))
    );
    assert_eq!(
        (trust.cross_certificate(), trust.next()),
        (Some(&certificate("two by one")), None)
    );

    assert_eq!(
        state.refusal(next("two", "three")),
        Refusal::FormerCaTrusted
    );
    assert!(
        matches!(state.refusal(retire(false)), Refusal::CaOverlap { left } if left <= CA_OVERLAP && !left.is_zero())
    );
    state.time += u64::try_from(CA_OVERLAP.as_millis()).unwrap();
    assert_eq!(
        state.event(retire(false)),
        Some(Event::CaChanged(CaChange::Retired))
    );
    assert!(
        state
            .replicated
            .cluster_state
            .trusted_cas()
            .former()
            .is_none()
    );
    assert_eq!(
        state.refusal(next("one", "three")),
        Refusal::Outdated,
        "another certificate authority is current"
    );
    state.event(next("two", "three"));
}

#[test]
fn a_new_announcement_replaces_an_unfinished_one() {
    let (mut state, v3) = three();
    state.event(next("one", "lost"));
    state.event(held(V1, "lost"));
    state.event(next("one", "two"));
    assert_eq!(state.refusal(held(v3, "lost")), Refusal::Outdated);
    state.event(held(V2, "two"));
    assert_eq!(
        current(&state),
        None,
        "holders of the replaced key do not count"
    );
    state.event(held(V1, "two"));
    assert_eq!(current(&state), Some(&certificate("two")));
    state.event(retire(true));
}

#[test]
fn keys_of_former_voters_do_not_count() {
    let (mut state, v3) = three();
    state.event(next("one", "two"));
    state.event(held(V1, "two"));
    state.event(held(V1, "two"));
    let stranger = NodeId::new(9, 9);
    assert_eq!(
        state.refusal(held(stranger, "two")),
        Refusal::NotVoting { node: stranger }
    );
    for node in [V2, v3] {
        assert!(state.change(node, VotingStatus::None));
        state.event(ControlOperation::Leave {
            node,
            reason: LeaveReason::Requested,
        });
    }
    assert_eq!(
        current(&state),
        Some(&certificate("two")),
        "the only remaining voter holds the key"
    );
    assert!(state.replicated.cluster_state.majority_holds_ca_key());
    assert_eq!(
        state
            .replicated
            .cluster_state
            .trusted_cas()
            .ca_key_held_by(V2),
        None
    );
}

#[test]
fn trusted_cas_are_in_snapshots_and_in_every_slice() {
    let (mut state, _) = three();
    state.event(next("one", "two"));
    state.event(held(V1, "two"));
    let cluster_state = &state.replicated.cluster_state;
    let slice = cluster_state.slice_for(V2).unwrap();
    assert_eq!(slice.trusted_cas(), cluster_state.trusted_cas());
    assert_eq!(
        codec::decode::<ClusterState, 100_000>(&codec::encode(cluster_state)).unwrap(),
        *cluster_state
    );
    assert_eq!(
        snapshot_format::decode(&encode_snapshot(state.replicated.clone(), 7).data).unwrap(),
        state.replicated
    );
}

#[test]
fn the_only_holder_of_the_ca_key_is_not_demoted() {
    let mut settings = Settings::default();
    settings.control.voters = Some(3);
    let mut net = Network::of(1, 4, settings);
    let leave = ControlOperation::Leave {
        node: V2,
        reason: LeaveReason::Requested,
    };
    net.propose_and_wait(V2, held(V2, "one"));
    assert_eq!(
        net.propose_and_wait(V1, leave.clone()),
        Outcome::Refused(Refusal::StillVoter { node: V2 })
    );
    net.propose_and_wait(V1, ControlOperation::RemoveVoter { node: V2 });
    net.run(Duration::from_secs(20));
    assert_eq!(net.voters(V1), [V1, V2, V3], "no other voter has the key");
    net.propose_and_wait(V3, held(V3, "one"));
    net.until(Duration::from_secs(20), "v4 replaces v2", |net| {
        net.voters(V1) == [V1, V3, V4]
    });
    assert!(
        net.cluster_state(V1).is_last_ca_key_holder(V3),
        "now v3 is the only holder"
    );
    assert!(matches!(
        net.propose_and_wait(V1, leave),
        Outcome::Committed { .. }
    ));
}

#[test]
fn without_key_reports_no_voter_is_the_last_holder() {
    let (mut state, _) = three();
    assert!(!state.replicated.cluster_state.is_last_ca_key_holder(V1));
    state.event(next("one", "two"));
    state.event(held(V1, "two"));
    assert!(
        state.replicated.cluster_state.is_last_ca_key_holder(V1),
        "a holder of the next key also has the current one"
    );
    state.event(held(V2, "one"));
    assert!(
        !state.replicated.cluster_state.is_last_ca_key_holder(V1)
            && !state.replicated.cluster_state.is_last_ca_key_holder(V2)
    );
}

#[test]
fn a_lost_ca_key_does_not_prevent_a_demotion() {
    let mut net = Network::of_voters(1, 3);
    net.propose_and_wait(V2, held(V2, "one"));
    net.crash(V2);
    let again = net.join("v2");
    net.until(
        Duration::from_secs(20),
        "v2 is a voter again without its old disk",
        |net| net.voters(V1) == [V1, V3, again],
    );

    let mut net = Network::of_voters(2, 3);
    net.propose_and_wait(V2, held(V2, "one"));
    net.crash(V2);
    let evict = ControlOperation::Leave {
        node: V2,
        reason: LeaveReason::Evicted,
    };
    assert_eq!(
        net.propose_and_wait(V1, evict.clone()),
        Outcome::Refused(Refusal::StillVoter { node: V2 }),
        "the voter may return"
    );
    for _ in 0..20 {
        for reporter in [V1, V3] {
            net.report_failed(V1, reporter, V2);
        }
        net.run(Duration::from_millis(200));
    }
    assert!(matches!(
        net.propose_and_wait(V1, evict),
        Outcome::Committed { .. }
    ));
    assert_eq!(net.voters(V1), [V1, V3]);
}
