//! Tests of the commands about join tokens, enrolled keys and credentials.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_raft::encode_snapshot;
use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{ClusterId, Digest256, Epoch, NodeId, NodeName, PublicKey};
use hivemind_types::keys::{Keys, hash};
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::{
    AdmissionPolicy, Credential, CredentialChange, CredentialId, Enrollment, Label,
    MAX_CREDENTIALS, MAX_ENROLLED, MAX_TOKENS, NodePermissions, PresentedSecret, Right,
    RolePermissions, SignedEnrollment, Token,
};
use hivemind_types::wire::codec;
use hivemind_types::wire::command::{AllowedProposers, MAX_TOKEN_TTL, Refusal};
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::event::{Event, LeaveReason};
use hivemind_types::wire::feature::{FeatureName, MANY_HOSTS, V0_1_3};
use hivemind_types::wire::grants::Grants;
use hivemind_types::wire::member_info::{JoinRequest, RoleSpec};
use hivemind_types::wire::recovery::{Recovery, SignedRecovery};

use super::member_commands::{StateHarness, failed, leave};
use super::network::{V1, key_of, request, signed};
use crate::control::state::snapshot_format;
use crate::fixture::{FakeKeys, kind};

/// The TTL of tokens in these tests. They are created soon after timestamp 1,000 and have
/// expired at [`LATER`].
const TTL: Duration = Duration::from_millis(900_000);
const LATER: Timestamp = Timestamp(1_000_000);

pub(super) fn permissions(roles: &[&str], voter: bool) -> NodePermissions {
    NodePermissions {
        roles: roles
            .iter()
            .map(|role| RolePermissions::unrestricted(kind(role)))
            .collect(),
        voter,
        grants: Grants::default(),
    }
}

fn token(uses: u32) -> Token {
    Token {
        label: Label::new("rack 7").unwrap(),
        permissions: permissions(&["host"], false),
        created: Timestamp(0),
        expires: LATER,
        uses,
    }
}

pub(super) fn secret(name: &str) -> FakeKeys {
    FakeKeys(key_of(&format!("token {name}")))
}

fn create(name: &str, token: Token) -> ControlOperation {
    lasting(name, token, TTL)
}

fn lasting(name: &str, token: Token, ttl: Duration) -> ControlOperation {
    let Token {
        label,
        permissions,
        uses,
        created: _,
        expires: _,
    } = token;
    ControlOperation::CreateToken {
        id: secret(name).public(),
        label,
        permissions,
        ttl,
        uses,
    }
}

pub(super) fn enrollment_for(token: &str, node: &str) -> Enrollment {
    Enrollment {
        cluster: ClusterId(7),
        token: secret(token).public(),
        key: key_of(node),
        name: NodeName::new(node).unwrap(),
        roles: vec![role("host", &[], &[])],
        voter: false,
        channel: Digest256::default(),
    }
}

fn role(name: &str, publishes: &[&str], subscribes: &[&str]) -> RoleSpec {
    let kinds = |kinds: &[&str]| kinds.iter().map(|name| kind(name)).collect();
    RoleSpec {
        name: kind(name),
        requires: vec![],
        bootstraps_from: vec![],
        publishes: kinds(publishes),
        subscribes: kinds(subscribes),
    }
}

/// Signs an enrollment with the keys of the token and the node.
pub(super) fn proven(enrollment: Enrollment) -> ControlOperation {
    signed_by(enrollment.key, enrollment)
}

/// Signs an enrollment with the key of the token, and with another key instead of the node's.
fn signed_by(key: PublicKey, enrollment: Enrollment) -> ControlOperation {
    let token = FakeKeys(enrollment.token);
    ControlOperation::Enroll(SignedEnrollment::new(enrollment, &token, &FakeKeys(key)).into())
}

fn enroll(token: &str, node: &str) -> ControlOperation {
    proven(enrollment_for(token, node))
}

pub(super) fn host(node: &str, nonce: u64) -> JoinRequest {
    JoinRequest {
        roles: vec![role("host", &[], &[])],
        voter_eligible: false,
        ..request(node, nonce)
    }
}

fn join(node: &str, nonce: u64) -> ControlOperation {
    signed(host(node, nonce))
}

fn credential(number: u64, right: Right) -> ControlOperation {
    let hash = hash(&[&number.to_be_bytes()]);
    let credential = Credential {
        label: Label::new("ci").unwrap(),
        hash,
        right: Some(right),
        grants: Grants::default(),
    };
    ControlOperation::CreateCredential {
        id: CredentialId(number),
        credential,
    }
}

pub(super) fn uses(state: &StateHarness, name: &str) -> Option<u32> {
    state
        .replicated
        .admission
        .tokens
        .get(&secret(name).public())
        .map(|token| token.uses)
}

/// Adds enough tokens, enrollments and credentials that a snapshot has several chunks.
pub(super) fn add_access_data(state: &mut StateHarness) {
    for number in 0..30 {
        let name = format!("t{number}");
        state.event(create(&name, token(3)));
        state.event(enroll(&name, &format!("e{number}")));
        state.event(credential(number, Right::Write));
    }
}

fn enrollment_required() -> StateHarness {
    StateHarness::with(AdmissionPolicy::Enrolled)
}

#[test]
fn only_enrolled_keys_can_join() {
    let mut state = enrollment_required();
    assert_eq!(state.refusal(join("a", 1)), Refusal::NotEnrolled);
    state.event(create("t", token(1)));
    state.event(enroll("t", "a"));
    assert!(matches!(
        state.event(join("a", 2)),
        Some(Event::Joined { .. })
    ));
    assert_eq!(
        state.refusal(join("b", 3)),
        Refusal::NotEnrolled,
        "each key must be enrolled itself"
    );
}

#[test]
fn an_open_cluster_admits_any_key() {
    let mut state = StateHarness::with(AdmissionPolicy::Open);
    assert!(matches!(
        state.event(join("a", 1)),
        Some(Event::Joined { .. })
    ));
}

#[test]
fn a_join_must_match_its_enrollment() {
    let mut state = enrollment_required();
    state.event(create("t", token(2)));
    state.event(enroll("t", "a"));
    let mut other = host("b", 1);
    other.key = key_of("a");
    assert_eq!(
        state.refusal(signed(other)),
        Refusal::EnrolledAs {
            name: NodeName::new("a").unwrap()
        }
    );
}

#[test]
fn a_token_restricts_section_kinds() {
    let mut state = enrollment_required();
    let of_hosts = RolePermissions {
        name: kind("host"),
        publishes: None,
        subscribes: Some(vec![]),
    };
    state.event(create(
        "t",
        Token {
            permissions: NodePermissions {
                roles: vec![of_hosts],
                voter: false,
                grants: Grants::default(),
            },
            ..token(3)
        },
    ));
    let mut greedy = enrollment_for("t", "a");
    greedy.roles = vec![role("host", &["host"], &["dns", "host", "service"])];
    assert_eq!(
        state.refusal(proven(greedy)),
        Refusal::KindNotAdmitted {
            role: kind("host"),
            kind: kind("dns")
        }
    );
    // A key that is enrolled as a host cannot join with more permissions.
    for (name, subscribes, is_admitted) in [("a", &["service"][..], false), ("b", &[], true)] {
        state.event(enroll("t", name));
        let mut joining = host(name, 1);
        joining.roles = vec![role("host", &["host", "a_later_kind"], subscribes)];
        let Some(Event::Joined { member, .. }) = state.event(signed(joining)) else {
            panic!("it joins")
        };
        assert_eq!(member.roles.len(), usize::from(is_admitted));
    }
}

#[test]
fn a_token_can_permit_custom_roles() {
    let mut state = enrollment_required();
    let listed = RolePermissions::from(&role("upstreams", &[], &["service"]));
    let permissions = NodePermissions {
        roles: vec![listed, RolePermissions::unrestricted(kind("motd"))],
        voter: false,
        grants: Grants::default(),
    };
    state.event(create(
        "t",
        Token {
            permissions,
            ..token(3)
        },
    ));
    let wants = |roles| Enrollment {
        roles,
        ..enrollment_for("t", "a")
    };
    let beyond = wants(vec![role("upstreams", &["service"], &["service"])]);
    assert_eq!(
        state.refusal(proven(beyond)),
        Refusal::KindNotAdmitted {
            role: kind("upstreams"),
            kind: kind("service")
        }
    );
    state.event(proven(wants(vec![
        role("upstreams", &[], &["service"]),
        role("motd", &["motd"], &["motd"]),
    ])));
}

#[test]
fn an_enrollment_needs_the_signature_of_its_key() {
    let mut state = enrollment_required();
    state.event(create("t", token(2)));
    for node in ["thief", "web1"] {
        state.event(enroll("t", node));
    }
    // A token without remaining uses still allows a new name for a key that enrolled with it.
    let mut renamed = enrollment_for("t", "web1");
    renamed.name = NodeName::new("nobody").unwrap();
    assert_eq!(
        state.refusal(signed_by(key_of("thief"), renamed.clone())),
        Refusal::BadProof
    );
    let mut taken = enrollment_for("t", "thief");
    taken.name = NodeName::new("web1").unwrap();
    assert!(matches!(
        state.refusal(proven(taken)),
        Refusal::NameInUse { .. }
    ));
    state.event(proven(renamed));
}

#[test]
fn more_hosts_than_earlier_versions_admit_need_the_feature() {
    let mut state = enrollment_required();
    state.event(create("t", token(2)));
    state.event(enroll("t", "first"));
    let enrolled = &mut state.replicated.admission.enrolled_keys;
    let mut info = enrolled.get(&key_of("first")).unwrap().clone();
    for number in enrolled.len()..MAX_ENROLLED {
        info.name = NodeName::new(&format!("host{number}")).unwrap();
        enrolled.insert(key_of(info.name.as_str()), info.clone());
    }
    assert!(
        state
            .refusal(enroll("t", "last"))
            .to_string()
            .contains("65536 keys are already enrolled")
    );

    let feature = FeatureName::new(MANY_HOSTS).unwrap();
    state.event(ControlOperation::UpdateMember {
        node: V1,
        roles: Vec::new(),
        voter_eligible: true,
        features: [feature.clone()].into(),
    });
    state.event(ControlOperation::EnableFeature { feature });
    state.event(enroll("t", "last"));
}

#[test]
fn a_token_enrolls_a_limited_number_of_keys() {
    let mut state = enrollment_required();
    state.event(create("t", token(2)));
    state.event(enroll("t", "a"));
    state.event(enroll("t", "a"));
    assert_eq!(
        uses(&state, "t"),
        Some(1),
        "the same key and token twice cost one use"
    );
    state.event(enroll("t", "b"));
    assert_eq!(state.refusal(enroll("t", "c")), Refusal::TokenUsedUp);
    state.event(enroll("t", "a"));
    let mut renamed = enrollment_for("t", "a");
    renamed.name = NodeName::new("a2").unwrap();
    state.event(proven(renamed));
    assert_eq!(
        uses(&state, "t"),
        Some(0),
        "a new name does not count as a use"
    );
    state.event(create("u", token(1)));
    state.event(enroll("u", "c"));
}

#[test]
fn an_expired_token_is_refused_and_deleted() {
    let mut state = enrollment_required();
    state.event(create("t", token(5)));
    state.event(enroll("t", "a"));
    state.time = LATER.0;
    assert_eq!(state.refusal(enroll("t", "b")), Refusal::TokenExpired);
    state.event(enroll("t", "a"));
    state.event(create("u", token(5)));
    assert_eq!(uses(&state, "t"), None);
    assert_eq!(state.refusal(enroll("t", "b")), Refusal::NoSuchToken);
    assert!(
        state
            .replicated
            .admission
            .enrolled_keys
            .get(&key_of("a"))
            .is_some(),
        "the key stays enrolled"
    );
}

#[test]
fn with_the_feature_a_snapshot_remembers_expired_and_revoked_tokens() {
    let mut state = enrollment_required();
    for name in ["early", "revoked", "expired"] {
        state.event(create(name, token(1)));
    }
    state.event(ControlOperation::RevokeToken {
        id: secret("early").public(),
    });
    let feature = FeatureName::new(V0_1_3).unwrap();
    state.event(ControlOperation::UpdateMember {
        node: V1,
        roles: Vec::new(),
        voter_eligible: true,
        features: [feature.clone()].into(),
    });
    state.event(ControlOperation::EnableFeature { feature });
    state.time = LATER.0;
    state.event(ControlOperation::RevokeToken {
        id: secret("revoked").public(),
    });
    let restored =
        snapshot_format::decode(&encode_snapshot(state.replicated.clone(), 1).data).unwrap();
    assert!(restored.admission.tokens.is_empty());
    let is_known = |name| {
        restored
            .admission
            .label_of_token(&secret(name).public())
            .is_some()
    };
    assert_eq!(
        ["early", "revoked", "expired", "stranger"].map(is_known),
        [false, true, true, false]
    );
}

#[test]
fn an_expired_token_stays_expired_if_the_clock_goes_back() {
    let mut state = enrollment_required();
    state.event(create("t", token(5)));
    state.time = LATER.0;
    assert_eq!(state.refusal(enroll("t", "a")), Refusal::TokenExpired);
    state.time = 2_000;
    assert_eq!(state.refusal(enroll("t", "a")), Refusal::TokenExpired);
}

#[test]
fn a_refusal_names_the_missing_permission() {
    let mut state = enrollment_required();
    assert_eq!(state.refusal(enroll("t", "a")), Refusal::NoSuchToken);
    state.event(create("t", token(5)));
    let mut greedy = enrollment_for("t", "a");
    greedy.roles.push(role("dns_processor", &[], &[]));
    assert_eq!(
        state.refusal(proven(greedy)),
        Refusal::RoleNotAdmitted {
            role: kind("dns_processor")
        }
    );
    let mut voter = enrollment_for("t", "a");
    voter.voter = true;
    assert_eq!(state.refusal(proven(voter)), Refusal::VoterNotAdmitted);
    let mut many = enrollment_for("t", "a");
    many.roles = vec![role("host", &[], &[]); 17];
    assert!(matches!(
        state.refusal(proven(many)),
        Refusal::Invalid { .. }
    ));
    assert_eq!(
        uses(&state, "t"),
        Some(5),
        "a refusal does not count as a use"
    );
}

#[test]
fn an_intercepted_enrollment_is_useless() {
    let mut state = enrollment_required();
    state.event(create("t", token(5)));
    let ControlOperation::Enroll(mut stolen) = enroll("t", "a") else {
        panic!("not an enrollment")
    };
    stolen.enrollment.key = key_of("thief");
    assert_eq!(
        state.refusal(ControlOperation::Enroll(stolen)),
        Refusal::BadProof
    );
    let mut elsewhere = enrollment_for("t", "a");
    elsewhere.cluster = ClusterId(8);
    assert_eq!(state.refusal(proven(elsewhere)), Refusal::BadProof);
}

#[test]
fn an_enrolled_name_belongs_to_its_key() {
    let mut state = enrollment_required();
    state.event(create("t", token(5)));
    state.event(enroll("t", "a"));
    let mut other = enrollment_for("t", "b");
    other.name = NodeName::new("a").unwrap();
    assert_eq!(
        state.refusal(proven(other.clone())),
        Refusal::NameInUse {
            name: other.name.clone(),
            owner: key_of("a")
        }
    );
    let mut founder = other.clone();
    founder.name = NodeName::new("v1").unwrap();
    assert_eq!(
        state.refusal(proven(founder.clone())),
        Refusal::NameInUse {
            name: founder.name,
            owner: key_of("v1")
        }
    );
    // If a host is lost before it joins, revoking its key releases its name.
    let name = NodeName::new("a").unwrap();
    let evicted = state.event(ControlOperation::RevokeEnrollment { key: key_of("a") });
    assert_eq!(
        evicted,
        Some(Event::AbsentHostEvicted {
            key: key_of("a"),
            name
        })
    );
    state.event(proven(other));
    assert_eq!(state.refusal(enroll("t", "a")), Refusal::Revoked);
}

#[test]
fn the_key_of_a_member_is_only_revoked_by_an_eviction() {
    let mut state = enrollment_required();
    assert_eq!(
        state.refusal(ControlOperation::RevokeEnrollment { key: key_of("v1") }),
        Refusal::StillMember { node: V1 }
    );
    assert_eq!(
        state.event(ControlOperation::RevokeEnrollment {
            key: key_of("nobody")
        }),
        None
    );
    assert!(state.replicated.admission.revoked_keys.is_empty());
}

fn member(state: &mut StateHarness, name: &str, nonce: u64) -> NodeId {
    match state.event(join(name, nonce)) {
        Some(Event::Joined { member, .. }) => member.node,
        other => panic!("not a join event: {other:?}"),
    }
}

#[test]
fn a_failed_member_stays_enrolled_and_a_leaving_one_does_not() {
    let mut state = enrollment_required();
    state.event(create("t", token(1)));
    state.event(enroll("t", "a"));
    let node = member(&mut state, "a", 1);
    state.event(failed(node));
    let node = member(&mut state, "a", 2);
    state.event(leave(node, LeaveReason::Requested));
    assert_eq!(state.refusal(join("a", 3)), Refusal::NotEnrolled);
    assert_eq!(
        state.refusal(enroll("t", "a")),
        Refusal::TokenUsedUp,
        "enrolling again needs another use"
    );
    state.event(create("u", token(2)));
    state.event(enroll("u", "a"));
    let node = member(&mut state, "a", 4);
    state.event(leave(node, LeaveReason::Evicted));
    assert_eq!(state.refusal(join("a", 5)), Refusal::Revoked);
    assert_eq!(state.refusal(enroll("u", "a")), Refusal::Revoked);
}

#[test]
fn creating_a_token_twice_has_no_effect() {
    let mut state = enrollment_required();
    state.event(create("t", token(2)));
    state.event(create("t", token(2)));
    let other = Token {
        permissions: permissions(&["dns_processor"], true),
        ..token(2)
    };
    assert!(matches!(
        state.refusal(create("t", other)),
        Refusal::Invalid { .. }
    ));
    for ttl in [Duration::ZERO, MAX_TOKEN_TTL + Duration::from_secs(1)] {
        assert!(matches!(
            state.refusal(lasting("u", token(1), ttl)),
            Refusal::Invalid { .. }
        ));
    }
    assert!(matches!(
        state.refusal(create("u", token(0))),
        Refusal::Invalid { .. }
    ));
    let id = secret("t").public();
    state.event(ControlOperation::RevokeToken { id });
    assert_eq!(
        state.refusal(ControlOperation::RevokeToken { id }),
        Refusal::NoSuchToken
    );
    assert_eq!(state.refusal(enroll("t", "a")), Refusal::NoSuchToken);
}

#[test]
fn expired_tokens_do_not_count_towards_the_limit() {
    let mut state = enrollment_required();
    for number in 0..MAX_TOKENS {
        state.event(create(&number.to_string(), token(1)));
    }
    assert!(matches!(
        state.refusal(create("more", token(1))),
        Refusal::Invalid { .. }
    ));
    state.time = LATER.0;
    state.event(create("more", token(1)));
    assert_eq!(state.replicated.admission.tokens.len(), 1);
}

#[test]
fn the_switch_of_grants_reaches_snapshots_and_slices() {
    let mut state = StateHarness::with(AdmissionPolicy::Open);
    let known = PresentedSecret::from("known");
    let credential = Credential {
        label: Label::new("ci").unwrap(),
        hash: known.hash(),
        right: None,
        grants: Grants::default(),
    };
    state.event(ControlOperation::CreateCredential {
        id: CredentialId(4),
        credential,
    });
    for are_on in [false, true] {
        let switch = ControlOperation::SwitchGrants { are_on };
        assert_eq!(switch.proposers(), AllowedProposers::Voters);
        assert_eq!(
            state.event(switch.clone()),
            Some(Event::GrantsSwitched { are_on })
        );
        assert_eq!(
            state.event(switch),
            None,
            "a repeated command has no effect"
        );
        let original = &state.replicated.cluster_state;
        let mut bytes = Vec::new();
        let mut cursor = Some(Default::default());
        while let Some(at) = cursor {
            cursor = original.encode_chunk(at, 1, &mut bytes);
        }
        let decoded = codec::decode::<ClusterState, 100_000>(&bytes).unwrap();
        let node = decoded.voters().next().unwrap();
        let slice = decoded.slice_for(node).unwrap();
        assert_eq!(
            slice.allows(&Grants::default(), Right::Write, "global", "runs"),
            !are_on
        );
    }
}

#[test]
fn a_credential_is_valid_until_it_is_revoked() {
    let mut state = StateHarness::with(AdmissionPolicy::Open);
    let created = state.event(credential(4, Right::Admin));
    assert!(matches!(
        created,
        Some(Event::CredentialsChanged(CredentialChange::Created {
            id: CredentialId(4),
            ..
        }))
    ));
    assert_eq!(
        state.event(credential(4, Right::Admin)),
        None,
        "a repeated command has no effect"
    );
    assert!(matches!(
        state.refusal(credential(4, Right::Read)),
        Refusal::Invalid { .. }
    ));
    let found = state
        .replicated
        .cluster_state
        .credential_of(&hash(&[&4_u64.to_be_bytes()]));
    assert_eq!(
        found.map(|(id, credential)| (id, credential.right)),
        Some((CredentialId(4), Some(Right::Admin)))
    );
    let change = |grants| ControlOperation::ChangeCredential {
        id: CredentialId(4),
        right: None,
        grants,
    };
    let grants = Grants::on_everything(Right::Read);
    assert!(matches!(
        state.event(change(grants.clone())),
        Some(Event::CredentialsChanged(CredentialChange::Changed { .. }))
    ));
    assert_eq!(
        state.event(change(grants.clone())),
        None,
        "a repeated command has no effect"
    );
    let changed = &state.replicated.cluster_state.credentials()[&CredentialId(4)];
    assert_eq!((changed.right, &changed.grants), (None, &grants));
    state.event(ControlOperation::RevokeCredential {
        id: CredentialId(4),
    });
    assert!(state.replicated.cluster_state.credentials().is_empty());
    let gone = CredentialId(4);
    assert_eq!(
        state.refusal(ControlOperation::RevokeCredential { id: gone }),
        Refusal::NoSuchCredential { id: gone }
    );
    assert_eq!(
        state.refusal(change(grants)),
        Refusal::NoSuchCredential { id: gone }
    );
}

#[test]
fn credentials_have_a_limit_and_unique_secrets() {
    let mut state = StateHarness::with(AdmissionPolicy::Open);
    for number in 0..MAX_CREDENTIALS as u64 {
        state.event(credential(number, Right::Read));
    }
    assert!(matches!(
        state.refusal(credential(5_000, Right::Read)),
        Refusal::Invalid { .. }
    ));
    let mut state = StateHarness::with(AdmissionPolicy::Open);
    state.event(credential(1, Right::Read));
    let ControlOperation::CreateCredential {
        credential: same, ..
    } = credential(1, Right::Admin)
    else {
        panic!("not a credential")
    };
    let again = ControlOperation::CreateCredential {
        id: CredentialId(2),
        credential: same.clone(),
    };
    assert!(matches!(state.refusal(again), Refusal::Invalid { .. }));
    let none = Credential {
        hash: Digest256::default(),
        ..same
    };
    assert!(matches!(
        state.refusal(ControlOperation::CreateCredential {
            id: CredentialId(3),
            credential: none
        }),
        Refusal::Invalid { .. }
    ));
}

#[test]
fn a_snapshot_contains_tokens_and_enforces_their_limit() {
    let mut state = enrollment_required();
    add_access_data(&mut state);
    let bytes = encode_snapshot(state.replicated.clone(), 1).data;
    assert_eq!(snapshot_format::decode(&bytes).unwrap(), state.replicated);
    let mut crowded = state.replicated.clone();
    for number in 0..=MAX_TOKENS {
        crowded
            .admission
            .tokens
            .insert(PublicKey(hash(&[&number.to_be_bytes()]).0), token(1));
    }
    assert!(snapshot_format::decode(&encode_snapshot(crowded.clone(), 1).data).is_err());
}

#[test]
fn a_host_joins_without_the_roles_and_the_vote_that_it_may_not_have() {
    let mut state = enrollment_required();
    state.event(create("t", token(1)));
    state.event(enroll("t", "a"));
    let mut request = host("a", 1);
    request.roles.push(role("dns", &[], &["host"]));
    request.voter_eligible = true;
    let Some(Event::Joined { member, .. }) = state.event(signed(request)) else {
        panic!("it joins")
    };
    assert_eq!(
        (member.roles, member.voter_eligible),
        (vec![role("host", &[], &[])], false)
    );
}

#[test]
fn a_member_gets_a_new_role_only_if_an_operator_permits_it() {
    let mut state = enrollment_required();
    state.event(create("t", token(1)));
    state.event(enroll("t", "a"));
    let Some(Event::Joined { member, .. }) = state.event(join("a", 1)) else {
        panic!("it joins")
    };
    let both = vec![role("host", &[], &[]), role("dns", &[], &["host"])];
    let update = |roles, voter_eligible| ControlOperation::UpdateMember {
        node: member.node,
        roles,
        voter_eligible,
        features: Default::default(),
    };
    assert_eq!(
        state.refusal(update(both.clone(), false)),
        Refusal::RoleNotAdmitted { role: kind("dns") }
    );
    state.event(ControlOperation::SetPermissions {
        key: member.key,
        permissions: permissions(&["host", "dns"], false),
    });
    assert!(
        matches!(state.event(update(both.clone(), false)), Some(Event::MemberUpdated { member, .. }) if member.roles == both)
    );
    assert_eq!(
        state.event(update(both.clone(), false)),
        None,
        "nothing has changed"
    );
    assert_eq!(state.refusal(update(both, true)), Refusal::VoterNotAdmitted);
    let fewer = ControlOperation::SetPermissions {
        key: member.key,
        permissions: permissions(&["host"], false),
    };
    assert!(
        matches!(state.refusal(fewer), Refusal::Invalid { .. }),
        "it still performs the other role"
    );
    let unknown = ControlOperation::SetPermissions {
        key: PublicKey([9; 32]),
        permissions: permissions(&["host"], false),
    };
    assert_eq!(state.refusal(unknown), Refusal::NotEnrolled);
}

#[test]
fn the_grants_of_a_host_come_from_its_token_and_from_operators() {
    let mut state = enrollment_required();
    let read = Grants::on_everything(Right::Read);
    let write = Grants::on_everything(Right::Write);
    let with = |grants: &Grants, voter| NodePermissions {
        grants: grants.clone(),
        ..permissions(&["host"], voter)
    };
    state.event(create(
        "t",
        Token {
            permissions: with(&read, true),
            ..token(1)
        },
    ));
    state.event(enroll("t", "a"));
    let Some(Event::Joined { member, .. }) = state.event(join("a", 1)) else {
        panic!("it joins")
    };
    assert_eq!(member.grants, read, "it did not ask for a vote");
    let set = |permissions| ControlOperation::SetPermissions {
        key: member.key,
        permissions,
    };
    let changed = |grants: Grants| {
        Some(Event::GrantsChanged {
            node: member.node,
            grants,
        })
    };
    assert_eq!(
        state.event(set(with(&write, false))),
        changed(write.clone())
    );
    assert_eq!(
        state.event(set(with(&write, false))),
        None,
        "nothing has changed"
    );
    assert_eq!(
        state.event(set(with(&write, true))),
        changed(Grants::everything()),
        "a voter may do everything"
    );
    assert_eq!(state.event(set(with(&read, false))), changed(read.clone()));
    state.event(failed(member.node));
    let Some(Event::Joined { member, .. }) = state.event(join("a", 2)) else {
        panic!("it returns")
    };
    assert_eq!(member.grants, read);
}

#[test]
fn a_host_that_did_not_return_from_a_restart_was_last_seen_when_it_stopped() {
    let mut state = enrollment_required();
    state.event(create("t", token(1)));
    state.event(enroll("t", "a"));
    let Some(Event::Joined { member, .. }) = state.event(join("a", 1)) else {
        panic!("it joins")
    };
    let last_seen = |state: &StateHarness| {
        state
            .replicated
            .admission
            .enrolled_keys
            .get(&member.key)
            .expect("it stays enrolled")
            .last_seen
            .0
    };
    state.event(ControlOperation::AnnounceRestart {
        node: member.node,
        grace: Duration::from_secs(60),
    });
    let stopped_at = state.time;
    state.time += 61_000;
    assert!(matches!(
        state.event(ControlOperation::ExpireRestart { node: member.node }),
        Some(Event::RestartOverdue { .. })
    ));
    state.event(failed(member.node));
    assert_eq!(last_seen(&state), stopped_at);

    let Some(Event::Joined { member, .. }) = state.event(join("a", 2)) else {
        panic!("it returns")
    };
    state.event(ControlOperation::AnnounceRestart {
        node: member.node,
        grace: Duration::from_secs(60),
    });
    state.event(ControlOperation::FinishRestart { node: member.node });
    state.event(failed(member.node));
    assert_eq!(last_seen(&state), state.time, "it had returned");
}

#[test]
fn a_host_that_did_not_follow_a_recovery_was_last_seen_before_it() {
    let mut state = enrollment_required();
    state.event(create("t", token(1)));
    state.event(enroll("t", "a"));
    let Some(Event::Joined { member, .. }) = state.event(join("a", 1)) else {
        panic!("it joins")
    };
    let recovery = Recovery {
        cluster: ClusterId(7),
        epoch: Epoch {
            generation: 2,
            number: 1,
            tag: 5,
        },
        last: state.replicated.cluster_state.position().index,
        kept_until: BTreeMap::new(),
        voter: key_of("v1"),
        addresses: Vec::new(),
        lost_voters: Vec::new(),
        new_ca: None,
    };
    let seen = Timestamp(state.time);
    let now = Timestamp(state.time + 50_000);
    let recovery = SignedRecovery {
        recovery,
        signature: None,
    };
    state.replicated =
        state
            .replicated
            .clone()
            .continue_alone(V1, &BTreeSet::new(), now, recovery, (seen, seen));
    state.time = now.0 + 130_000;
    assert!(matches!(
        state.event(ControlOperation::ExpireRestart { node: member.node }),
        Some(Event::RestartOverdue { .. })
    ));
    state.event(failed(member.node));
    assert_eq!(
        state
            .replicated
            .admission
            .enrolled_keys
            .get(&member.key)
            .expect("it stays enrolled")
            .last_seen,
        seen
    );
}

#[test]
fn a_host_that_fails_and_joins_again_keeps_its_place_before_later_ones() {
    let mut state = enrollment_required();
    state.event(create("t", token(2)));
    let first_joined =
        |state: &mut StateHarness, name: &str, nonce| match state.event(join(name, nonce)) {
            Some(Event::Joined { member, .. }) => (member.node, member.first_joined, member.joined),
            other => panic!("{other:?}"),
        };
    state.event(enroll("t", "a"));
    state.event(enroll("t", "b"));
    let (node, first, _) = first_joined(&mut state, "a", 1);
    let (_, second, _) = first_joined(&mut state, "b", 1);
    state.event(failed(node));
    let (_, again, joined) = first_joined(&mut state, "a", 2);
    assert!(
        again == first && first < second && second < joined,
        "{first} {second} {again} {joined}"
    );
}

#[test]
fn a_drained_host_stays_drained_if_it_fails_and_joins_again() {
    let mut state = enrollment_required();
    state.event(create("t", token(1)));
    state.event(enroll("t", "a"));
    let Some(Event::Joined { member, .. }) = state.event(join("a", 1)) else {
        panic!("it joins")
    };
    let reason = Some(Label::new("new disk").expect("a valid label"));
    let drain = |is_drained| ControlOperation::SetDrained {
        key: member.key,
        is_drained,
        reason: reason.clone(),
    };
    assert_eq!(
        state.event(drain(true)),
        Some(Event::DrainChanged {
            node: member.node,
            is_drained: true,
            reason: reason.clone()
        })
    );
    assert_eq!(state.event(drain(true)), None, "it is drained already");
    state.event(failed(member.node));
    let seen = state
        .replicated
        .admission
        .enrolled_keys
        .get(&member.key)
        .expect("it stays enrolled")
        .last_seen;
    assert_eq!(seen.0, state.time, "the time at which it was removed");
    assert!(
        matches!(state.event(join("a", 2)), Some(Event::Joined { member, .. }) if member.is_drained && member.drain_reason == reason)
    );
    assert!(matches!(
        state.event(drain(false)),
        Some(Event::DrainChanged {
            is_drained: false,
            reason: None,
            ..
        })
    ));
    let stranger = ControlOperation::SetDrained {
        key: PublicKey([9; 32]),
        is_drained: true,
        reason: None,
    };
    assert_eq!(state.refusal(stranger), Refusal::NotEnrolled);
}
