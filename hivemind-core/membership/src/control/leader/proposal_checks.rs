//! The leader's checks of a command before it is appended to the log.

use hivemind_types::ids::NodeId;
use hivemind_types::wire::command::{AllowedProposers, Proposal, Refusal};
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::site::Location;

use crate::context::Context;
use crate::control::ControlGroup;
use crate::control::state::{admission, join, leave, member_updates, state_machines};

/// Why the leader refuses a proposal, if it does.
pub(super) fn refusal(
    proposal: &Proposal<ControlOperation>,
    group: &ControlGroup,
    ctx: &Context<'_>,
) -> Option<Refusal> {
    let proposer = proposal.id.node;
    let command = &proposal.command;
    let is_allowed = match command.proposers() {
        AllowedProposers::AnyMember => true,
        AllowedProposers::VotersAndMember(node) => proposer == node || group.is_in_group(proposer),
        AllowedProposers::VotersAndKey(key) => {
            let member = group
                .state()
                .and_then(|state| state.cluster_state.member_by_key(&key));
            group.is_in_group(proposer) || member.is_some_and(|member| member.node == proposer)
        }
        AllowedProposers::Voters => group.is_in_group(proposer),
        AllowedProposers::Voter(node) => proposer == node && group.is_in_group(node),
    };
    validate(command, ctx)
        .err()
        .or_else(|| location_refusal(command))
        .or_else(|| {
            group
                .state()?
                .cluster_state
                .require_features_of(command)
                .err()
        })
        .or_else(|| admission_refusal(command, group, ctx))
        .or_else(|| size_refusal(command, group, ctx))
        .or_else(|| (!is_allowed).then_some(Refusal::NotAVoter))
        .or_else(|| hold_refusal(command, group, ctx))
}

/// Refuses a misuse of the names that declare a site. Older voters do not know them, so only the
/// leader checks this.
fn location_refusal(command: &ControlOperation) -> Option<Refusal> {
    let is_valid = match command {
        ControlOperation::Join(join) => Location::is_well_formed(&join.request.features),
        ControlOperation::UpdateMember { features, .. } => Location::is_well_formed(features),
        ControlOperation::EnableFeature { feature } => !feature.declares_location(),
        _ => true,
    };
    (!is_valid).then(|| Refusal::Invalid {
        reason:
            "the name of a feature is reserved for sites; choose a name that starts with a letter"
                .into(),
    })
}

/// Checks a hold on a feature, or the enabling of one. Older voters apply both commands without
/// this rule, so only the leader checks it. It includes the entries that are not applied yet: of
/// two such commands, only one succeeds.
fn hold_refusal(
    command: &ControlOperation,
    group: &ControlGroup,
    ctx: &Context<'_>,
) -> Option<Refusal> {
    if !matches!(
        command,
        ControlOperation::HoldFeature { .. } | ControlOperation::EnableFeature { .. }
    ) {
        return None;
    }
    let state = &group.log_tail().final_state(ctx.keys)?.cluster_state;
    // A new member withdraws its site at once if the feature is off. It gets the right neighborhood
    // only when it declares the site again.
    let enables_sites =
        matches!(command, ControlOperation::EnableFeature { feature } if feature.names_sites());
    if enables_sites
        && !state.keeps_sites()
        && state
            .members()
            .values()
            .any(|member| member.site().is_some())
    {
        return Some(Refusal::Busy);
    }
    state.hold_conflict(command)
}

/// Refuses joins, enrollments and updates of members that would be refused when applied. Any node
/// can send them, and they must not fill the log. Returns `None` if the leader has not applied all
/// committed entries.
fn admission_refusal(
    command: &ControlOperation,
    group: &ControlGroup,
    ctx: &Context<'_>,
) -> Option<Refusal> {
    // An outdated state could refuse what the log would accept.
    if !group.is_established() || !group.has_applied_all() {
        return None;
    }
    let state = group.state()?;
    if let ControlOperation::Join(join) = command {
        state.check_join_allowed(&join.request).err()
    } else if let ControlOperation::Enroll(signed) = command {
        state
            .admission
            .check_enrollment(
                &signed.enrollment,
                &state.cluster_state,
                group.log_time(ctx),
            )
            .err()
    } else if let ControlOperation::UpdateMember {
        node,
        roles,
        voter_eligible,
        features,
    } = command
    {
        state
            .check_update_allowed(*node, roles, *voter_eligible, features)
            .err()
    } else {
        None
    }
}

/// Refuses commands that enlarge the state if it has reached its maximum size. Voters cannot
/// load a larger snapshot.
fn size_refusal(
    command: &ControlOperation,
    group: &ControlGroup,
    ctx: &Context<'_>,
) -> Option<Refusal> {
    let bytes = group.state_bytes();
    let limit = ctx.settings.control.max_state_bytes;
    let grows = match command {
        ControlOperation::Join(join) => group
            .state()
            .is_none_or(|state| !state.has_join_grant(&join.request)),
        other => other.may_enlarge_state(),
    };
    (grows && bytes >= limit).then_some(Refusal::Full {
        bytes: bytes as u64,
        limit: limit as u64,
    })
}

/// The member whose membership a command ends.
pub(super) fn ended_membership(command: &ControlOperation, group: &ControlGroup) -> Option<NodeId> {
    if let ControlOperation::Leave { node, reason: _ } = command {
        return Some(*node);
    }
    let ControlOperation::Join(join) = command else {
        return None;
    };
    let state = group
        .state()
        .filter(|state| !state.has_join_grant(&join.request))?;
    state
        .membership_of(&join.request)
        .filter(|node| join.request.previous == Some(*node))
}

/// Checks a command without regard to the state.
fn validate(command: &ControlOperation, ctx: &Context<'_>) -> Result<(), Refusal> {
    if let ControlOperation::Join(join) = command {
        join::validate_join(join, ctx.keys)
    } else if let ControlOperation::Enroll(enrollment) = command {
        admission::validate_enrollment(enrollment, ctx.keys)
    } else if let ControlOperation::Leave { reason, .. } = command {
        leave::validate_reason(reason)
    } else if let ControlOperation::UpdateMember {
        roles, features, ..
    } = command
    {
        member_updates::validate_update(roles, features)
    } else if let ControlOperation::DeclareStateMachines { names, .. } = command {
        state_machines::validate_declaration(names)
    } else {
        Ok(())
    }
}
