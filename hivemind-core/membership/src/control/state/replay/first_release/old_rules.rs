//! Converts the commands of version 96024b3, and applies them with exactly the effect that they had
//! there.
//!
//! Most commands still have that effect. If a later version changes one, the old rule must be added
//! here.

use std::collections::BTreeSet;

use hivemind_types::ids::{Digest256, NodeId, PublicKey};
use hivemind_types::keys::{Keys, Purpose, Signature};
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::{Enrollment, SignedEnrollment};
use hivemind_types::wire::codec;
use hivemind_types::wire::command::{Outcome, Proposal};
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::event::Event;
use hivemind_types::wire::feature::FeatureName;
use hivemind_types::wire::member_info::{MemberInfo, RoleSpec, SignedJoin};

use super::formats::{self, Command as Old};
use super::{ReplicatedState, converted_id};
use crate::control::state::join::validate_join;
use crate::control::state::{DecidedEvent, Decision, features, neighborhoods};

/// Converts a proposal of the old log. `keys` verifies signatures.
pub(super) fn convert(old: Proposal<Old>, keys: &dyn Keys) -> Proposal<ControlOperation> {
    let command = match old.command {
        Old::Join(join) => ControlOperation::Join(join),
        Old::Leave(node, reason) => ControlOperation::Leave { node, reason },
        Old::Restarting(node, grace) => ControlOperation::AnnounceRestart { node, grace },
        Old::Restarted(node) => ControlOperation::FinishRestart { node },
        Old::Addresses(node, seq, addresses) => ControlOperation::UpdateAddresses {
            node,
            seq,
            addresses,
        },
        Old::AdvanceEpoch(floor) => ControlOperation::AdvanceEpoch { floor },
        Old::TokenCreate(id, label, permissions, ttl, uses) => ControlOperation::CreateToken {
            id,
            label,
            permissions: permissions.convert(),
            ttl,
            uses,
        },
        Old::TokenRevoke(id) => ControlOperation::RevokeToken { id },
        Old::Enroll(enrollment, signature) => convert_enrollment(enrollment, signature, keys),
        Old::EnrollmentRevoke(key) => ControlOperation::RevokeEnrollment { key },
        Old::CredentialCreate(id, credential) => ControlOperation::CreateCredential {
            id,
            credential: credential.convert(),
        },
        Old::CredentialRevoke(id) => ControlOperation::RevokeCredential { id },
        Old::FeatureOn(feature) => ControlOperation::EnableFeature { feature },
        Old::Features(node, features) => ControlOperation::UpdateMember {
            node,
            roles: Vec::new(),
            voter_eligible: false,
            features,
        },
        Old::VoterAdd(node) => ControlOperation::AddVoter { node },
        Old::VoterRemove(node) => ControlOperation::RemoveVoter { node },
        Old::Lead(target) => ControlOperation::TransferLeadership { target },
        Old::AuthorityNext(present, next) => ControlOperation::AnnounceCa { present, next },
        Old::AuthorityHeld(node, authority) => ControlOperation::ReportCaKey { node, authority },
        Old::AuthorityRetire(early) => ControlOperation::RetireCa { early },
    };
    Proposal {
        id: converted_id(old.id),
        time: old.time,
        command,
    }
}

/// The old signature does not cover the new encoding, so it is verified now. If it is wrong, the
/// result is a command without an effect.
fn convert_enrollment(
    old: formats::Enrollment,
    signature: Signature,
    keys: &dyn Keys,
) -> ControlOperation {
    if !keys.verify(
        &old.token,
        &Purpose::Enrollment.digest(&codec::encode(&old)),
        &signature,
    ) {
        return ControlOperation::TransferLeadership { target: None };
    }
    let formats::Enrollment {
        cluster,
        token,
        key,
        name,
        wants,
    } = old;
    let roles = wants
        .roles
        .iter()
        .map(|role| RoleSpec::new(role.as_str()))
        .collect();
    let enrollment = Enrollment {
        cluster,
        token,
        key,
        name,
        roles,
        voter: wants.voter,
        channel: Digest256::default(),
    };
    ControlOperation::Enroll(Box::new(SignedEnrollment {
        enrollment,
        by_token: signature,
        by_node: signature,
    }))
}

/// Accepts every signature, for commands that were changed after their signatures were verified.
struct AlreadyVerified;

impl Keys for AlreadyVerified {
    fn public(&self) -> PublicKey {
        PublicKey([0; 32])
    }

    fn sign(&self, _digest: &Digest256) -> Signature {
        Signature([0; 64])
    }

    fn verify(&self, _key: &PublicKey, _digest: &Digest256, _signature: &Signature) -> bool {
        true
    }
}

/// Applies a converted command. The state does not have the normal form afterwards.
pub(super) fn apply(
    state: &mut ReplicatedState,
    proposal: &Proposal<ControlOperation>,
    keys: &dyn Keys,
) {
    if state.recent_outcomes.get(&proposal.id).is_some() {
        return;
    }
    state
        .recent_outcomes
        .insert(proposal.id, Outcome::OutcomeUnknown);
    state.log_time = state.log_time.max(proposal.time);
    // No command of that version has an event with a detail.
    let event_of = |decided: Option<DecidedEvent>| decided.map(|decided| decided.event);
    let decision = match &proposal.command {
        ControlOperation::Join(request) => join(state, request, keys),
        ControlOperation::UpdateMember { node, features, .. } => {
            update_features(state, *node, features)
        }
        // Today, this would mark a voter as failed.
        ControlOperation::AnnounceRestart { node, grace } if grace.is_zero() => {
            state.cluster_state.require_member(*node).map(|_| {
                Some(Event::Restarting {
                    node: *node,
                    until: state.log_time,
                })
            })
        }
        ControlOperation::Enroll(_) => state
            .decide(&proposal.command, &AlreadyVerified)
            .map(event_of),
        // These had no event.
        ControlOperation::RevokeToken { .. } | ControlOperation::RevokeEnrollment { .. } => {
            state.decide(&proposal.command, keys).map(|_| None)
        }
        command => state.decide(command, keys).map(event_of),
    };
    if let ControlOperation::CreateToken { id, .. } = &proposal.command
        && let Some(token) = state.admission.tokens.get_mut(id)
    {
        token.created = Timestamp::default();
    }
    let Ok(Some(event)) = decision else { return };
    state.append_event(&event);
    if let Some(merge) = event
        .ended()
        .and_then(|_| neighborhoods::merge_if_small(&state.cluster_state))
    {
        state.append_event(&merge);
    }
}

/// A request did not have to name the membership that it replaced. It was refused if the node
/// wanted more than it was admitted for.
fn join(state: &mut ReplicatedState, join: &SignedJoin, keys: &dyn Keys) -> Decision {
    validate_join(join, keys)?;
    let mut join = join.clone();
    let request = &mut join.request;
    state.admission.require_enrollment(
        &request.key,
        &request.name,
        &request.roles,
        request.voter_eligible,
    )?;
    request.previous = state.membership_of(request);
    let Some(Event::Joined {
        member,
        supersedes,
        listed,
        ..
    }) = state.join(&join, &AlreadyVerified)?
    else {
        return Ok(None);
    };
    if let Some(split) = neighborhoods::split_if_full(None, &state.cluster_state) {
        state.append_event(&split);
    }
    let MemberInfo {
        node,
        name,
        key,
        addresses,
        address_seq,
        roles,
        voter_eligible,
        features,
        ..
    } = member;
    let joined = state.cluster_state.position().index.next();
    let member = formats::Member {
        node,
        name,
        key,
        addresses,
        address_seq,
        roles,
        voter_eligible,
        features,
        joined,
    };
    let member = member.convert(state.admission.policy());
    Ok(Some(Event::Joined {
        member,
        neighborhood: state.cluster_state.next_neighborhood(),
        supersedes,
        listed,
    }))
}

/// A member could only change its features.
fn update_features(
    state: &ReplicatedState,
    node: NodeId,
    features: &BTreeSet<FeatureName>,
) -> Decision {
    let known = state.cluster_state.require_member(node)?;
    features::require_enabled(&state.cluster_state, features)?;
    let member = MemberInfo {
        features: features.clone(),
        ..known.clone()
    };
    Ok((member != *known).then_some(Event::MemberUpdated {
        member,
        listed: Vec::new(),
    }))
}
