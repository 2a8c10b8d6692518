//! Tests of the commands about ephemeral hosts.

use std::time::Duration;

use hivemind_raft::encode_snapshot;
use hivemind_types::ids::{NodeId, NodeName};
use hivemind_types::keys::Keys as _;
use hivemind_types::wire::access::{AdmissionPolicy, Enrollment, Label, NodePermissions};
use hivemind_types::wire::command::Refusal;
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::event::{Event, LeaveReason};
use hivemind_types::wire::feature;
use hivemind_types::wire::member_info::JoinRequest;

use super::member_commands::{StateHarness, failed, leave};
use super::network::{V1, key_of, signed};
use super::tokens_and_credentials::{enrollment_for, host, permissions, proven, secret, uses};
use crate::control::state::snapshot_format;

const POLICIES: [AdmissionPolicy; 2] = [AdmissionPolicy::Enrolled, AdmissionPolicy::Open];
const HOUR: Duration = Duration::from_hours(1);

fn create(token: &str, permissions: NodePermissions, forget_after: Duration) -> ControlOperation {
    let label = Label::new(token).unwrap();
    ControlOperation::CreateEphemeralToken {
        id: secret(token).public(),
        label,
        permissions,
        ttl: HOUR,
        uses: 1,
        forget_after,
    }
}

/// All machines of these tests want this name.
fn name() -> NodeName {
    NodeName::new("web").unwrap()
}

fn enroll(token: &str, machine: &str) -> ControlOperation {
    proven(Enrollment {
        name: name(),
        ..enrollment_for(token, machine)
    })
}

fn join_request(machine: &str, nonce: u64) -> ControlOperation {
    signed(JoinRequest {
        name: name(),
        features: feature::known(),
        ..host(machine, nonce)
    })
}

fn join(state: &mut StateHarness, machine: &str) -> NodeId {
    state.event(join_request(machine, state.time));
    state
        .replicated
        .cluster_state
        .member_by_key(&key_of(machine))
        .unwrap()
        .node
}

/// A cluster with the tokens `t` and `u` of one use each, in which the machine `a` is enrolled with
/// `t`.
fn cluster(policy: AdmissionPolicy) -> StateHarness {
    let mut state = StateHarness::with(policy);
    let create = |token| create(token, permissions(&["host"], false), HOUR);
    assert!(matches!(
        state.refusal(create("t")),
        Refusal::FeatureDisabled { .. }
    ));
    state.event(ControlOperation::UpdateMember {
        node: V1,
        roles: Vec::new(),
        voter_eligible: true,
        features: feature::known(),
    });
    for feature in feature::known() {
        state.event(ControlOperation::EnableFeature { feature });
    }
    for operation in [create("t"), create("u"), enroll("t", "a")] {
        state.event(operation);
    }
    state
}

fn end_sessions(state: &mut StateHarness, node: NodeId) {
    let down_since = state.replicated.cluster_state.down_hosts()[&node];
    state.event(ControlOperation::ReleaseTies { node, down_since });
}

fn forget(state: &StateHarness, machine: &str) -> ControlOperation {
    let key = key_of(machine);
    ControlOperation::ForgetHost {
        key,
        absence: state.replicated.admission.ephemeral.absences[&key],
    }
}

#[test]
fn only_the_same_token_takes_over_a_name_and_only_after_its_sessions() {
    for mut state in POLICIES.map(cluster) {
        let in_use = Refusal::NameInUse {
            name: name(),
            owner: key_of("a"),
        };
        assert_eq!(state.refusal(enroll("t", "b")), in_use, "it is starting");
        let node = join(&mut state, "a");
        assert_eq!(state.refusal(enroll("t", "b")), in_use, "it runs");
        state.event(failed(node));
        assert_eq!(
            state.refusal(enroll("t", "b")),
            in_use,
            "it has its sessions"
        );
        end_sessions(&mut state, node);
        assert_eq!(
            state.refusal(enroll("u", "b")),
            in_use,
            "it has another token"
        );
        assert_eq!(
            state.event(enroll("t", "b")),
            Some(Event::AbsentHostEvicted {
                key: key_of("a"),
                name: name()
            })
        );
        assert_eq!(state.refusal(join_request("a", 1)), Refusal::NotEnrolled);
        assert!(state.replicated.admission.revoked_keys.is_empty());
        assert_eq!(
            snapshot_format::decode(&encode_snapshot(state.replicated.clone(), 1).data).unwrap(),
            state.replicated
        );
        state.time += 15_000;
        assert!(
            state.event(enroll("t", "c")).is_some(),
            "its predecessor has never joined"
        );
        assert_eq!(uses(&state, "t"), Some(0));
    }
}

#[test]
fn a_late_proposal_does_not_forget_a_host_that_has_returned_since() {
    let mut state = cluster(AdmissionPolicy::Enrolled);
    let late = forget(&state, "a");
    let node = join(&mut state, "a");
    assert_eq!(state.event(late.clone()), None);
    state.event(failed(node));
    assert_eq!(
        state.event(forget(&state, "a")),
        None,
        "it has its sessions"
    );
    end_sessions(&mut state, node);
    assert_eq!(state.event(late), None);
    state.event(ControlOperation::RevokeToken {
        id: secret("t").public(),
    });
    assert!(
        state.event(forget(&state, "a")).is_some(),
        "a host stays ephemeral without its token"
    );
}

#[test]
fn a_host_that_leaves_gives_its_use_back_and_leaves_nothing_behind() {
    let mut state = cluster(AdmissionPolicy::Enrolled);
    let node = join(&mut state, "a");
    assert_eq!(
        state.refusal(proven(enrollment_for("t", "b"))),
        Refusal::TokenUsedUp
    );
    state.event(leave(node, LeaveReason::Requested));
    assert!(
        state
            .replicated
            .tail
            .to_vec()
            .last()
            .unwrap()
            .is_ephemeral_departure()
    );
    assert_eq!(uses(&state, "t"), Some(1));
    let through = state.replicated.admission.ephemeral.vacated_names[&name()];
    state.event(ControlOperation::ConfirmRunsEnded {
        through: through - 1,
    });
    assert_eq!(state.replicated.admission.ephemeral.vacated_names.len(), 1);
    state.event(ControlOperation::ConfirmRunsEnded { through });
    let ephemeral = &state.replicated.admission.ephemeral;
    assert!(
        ephemeral.hosts.is_empty()
            && ephemeral.absences.is_empty()
            && ephemeral.vacated_names.is_empty()
    );
    state.time += 3_600_000;
    assert_eq!(state.refusal(enroll("t", "a")), Refusal::TokenExpired);
}

#[test]
fn a_gone_host_can_be_evicted_while_its_token_exists() {
    for mut state in POLICIES.map(cluster) {
        let node = join(&mut state, "a");
        state.event(leave(node, LeaveReason::Requested));
        let token = secret("t").public();
        assert_eq!(
            state
                .replicated
                .admission
                .gone_hosts
                .named(&name())
                .get(&token),
            Some(&key_of("a"))
        );
        assert_eq!(
            snapshot_format::decode(&encode_snapshot(state.replicated.clone(), 1).data).unwrap(),
            state.replicated
        );

        let eviction = ControlOperation::RevokeEnrollment { key: key_of("a") };
        assert_eq!(
            state.event(eviction.clone()),
            Some(Event::AbsentHostEvicted {
                key: key_of("a"),
                name: name()
            })
        );
        assert_eq!(state.event(eviction), None);
        assert_eq!(state.refusal(enroll("u", "a")), Refusal::Revoked);
        state.event(ControlOperation::RevokeToken { id: token });
        assert!(
            state
                .replicated
                .admission
                .gone_hosts
                .named(&name())
                .is_empty()
        );
    }
}

#[test]
fn no_command_gives_an_ephemeral_host_a_vote() {
    for mut state in POLICIES.map(cluster) {
        let node = join(&mut state, "a");
        let mut operations = vec![
            ControlOperation::AddVoter { node },
            proven(Enrollment {
                voter: true,
                ..enrollment_for("u", "b")
            }),
            proven(enrollment_for("u", "v1")),
        ];
        for permissions in [
            permissions(&["host"], true),
            permissions(&["host", "region-eu"], false),
        ] {
            operations.push(create("v", permissions.clone(), HOUR));
            operations.push(ControlOperation::SetPermissions {
                key: key_of("a"),
                permissions,
            });
        }
        for operation in operations {
            assert!(
                matches!(state.refusal(operation.clone()), Refusal::Invalid { .. }),
                "{operation:?}"
            );
        }
        let update = ControlOperation::UpdateMember {
            node,
            roles: Vec::new(),
            voter_eligible: true,
            features: feature::known(),
        };
        assert_eq!(state.refusal(update), Refusal::VoterNotAdmitted);
    }
}

#[test]
fn the_time_until_a_host_is_forgotten_has_limits() {
    let mut state = cluster(AdmissionPolicy::Enrolled);
    for time in [Duration::ZERO, Duration::MAX] {
        assert!(matches!(
            state.refusal(create("v", NodePermissions::default(), time)),
            Refusal::Invalid { .. }
        ));
    }
}
