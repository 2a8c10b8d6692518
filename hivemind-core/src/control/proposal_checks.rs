//! The leader's checks of a command before it is appended to the log.

use super::ControlGroup;
use super::state::{admission, join, leave, member_updates};
use crate::context::Context;
use crate::ids::NodeId;
use crate::wire::command::{AllowedProposers, Command, Proposal, Refusal};
use crate::wire::feature_hold::held_feature;

/// Why the leader refuses a proposal, if it does.
pub(super) fn refusal(proposal: &Proposal, group: &ControlGroup, ctx: &Context<'_>) -> Option<Refusal> {
    let (proposer, command) = (proposal.id.node, &proposal.command);
    let is_allowed = match command.proposers() {
        AllowedProposers::AnyMember => true,
        AllowedProposers::VotersAndMember(node) => proposer == node || group.is_in_group(proposer),
        AllowedProposers::VotersAndKey(key) => {
            let member = group.state().and_then(|state| state.cluster_state.member_by_key(&key));
            group.is_in_group(proposer) || member.is_some_and(|member| member.node == proposer)
        }
        AllowedProposers::Voters => group.is_in_group(proposer),
        AllowedProposers::Voter(node) => proposer == node && group.is_in_group(node),
    };
    validate(command, ctx)
        .err()
        .or_else(|| group.state()?.cluster_state.require_feature(command.required_feature()).err())
        .or_else(|| admission_refusal(command, group))
        .or_else(|| size_refusal(command, group, ctx))
        .or_else(|| (!is_allowed).then_some(Refusal::NotAVoter))
        .or_else(|| hold_refusal(command, group, ctx))
}

/// Checks a hold on a feature, or the enabling of one. Older voters apply both commands without this rule, so only the leader checks it.
/// It includes the entries that are not applied yet: of two such commands, only one succeeds.
fn hold_refusal(command: &Command, group: &ControlGroup, ctx: &Context<'_>) -> Option<Refusal> {
    let is_hold = matches!(command, Command::CreateCredential { id, credential } if held_feature(*id, credential).is_some());
    let is_concerned = is_hold || matches!(command, Command::EnableFeature { .. });
    is_concerned.then(|| group.state_after_log(ctx.keys))??.cluster_state.hold_refusal(command)
}

/// Refuses joins, enrollments and updates of members that would be refused when applied. Any node can send them, and they must not
/// fill the log. Returns `None` if the leader has not applied all committed entries.
fn admission_refusal(command: &Command, group: &ControlGroup) -> Option<Refusal> {
    let state = group.state().filter(|_| group.is_established() && group.has_applied_all())?;
    if let Command::Join(join) = command {
        state.check_join_allowed(&join.request).err()
    } else if let Command::Enroll(signed) = command {
        state.admission.usable_token(&signed.enrollment, &state.cluster_state, state.log_time).err()
    } else if let Command::UpdateMember { node, roles, voter_eligible, .. } = command {
        state.check_update_allowed(*node, roles, *voter_eligible).err()
    } else {
        None
    }
}

/// Refuses commands that enlarge the state if it has reached its maximum size. Voters cannot
/// load a larger snapshot.
fn size_refusal(command: &Command, group: &ControlGroup, ctx: &Context<'_>) -> Option<Refusal> {
    let (bytes, limit) = (group.state_bytes(), ctx.settings.control.max_state_bytes);
    let grows = match command {
        Command::Join(join) => group.state().is_none_or(|state| !state.has_join_grant(&join.request)),
        Command::Enroll(_)
        | Command::CreateToken { .. }
        | Command::CreateCredential { .. }
        | Command::ChangeCredential { .. }
        | Command::UpdateAddresses { .. }
        | Command::UpdateMember { .. }
        | Command::SetPermissions { .. }
        | Command::CreateRegion { .. }
        | Command::SetDrained { is_drained: true, .. } => true,
        Command::Leave { .. }
        | Command::AnnounceRestart { .. }
        | Command::FinishRestart { .. }
        | Command::ExpireRestart { .. }
        | Command::AdvanceEpoch { .. }
        | Command::RevokeToken { .. }
        | Command::RevokeEnrollment { .. }
        | Command::RevokeCredential { .. }
        | Command::EnableFeature { .. }
        | Command::SetDrained { is_drained: false, .. }
        | Command::AddVoter { .. }
        | Command::RemoveVoter { .. }
        | Command::TransferLeadership { .. }
        | Command::AnnounceCa { .. }
        | Command::ReportCaKey { .. }
        | Command::RetireCa { .. }
        | Command::ReplaceRecoveryKey { .. }
        | Command::SetClockBack { .. }
        | Command::AcknowledgeRecovery
        | Command::SwitchGrants { .. }
        | Command::DeleteRegion { .. }
        | Command::SetRegionVoters { .. }
        | Command::ConfirmRegionVoters { .. }
        | Command::RecoverRegion { .. } => false,
    };
    (grows && bytes >= limit).then_some(Refusal::Full { bytes: bytes as u64, limit: limit as u64 })
}

/// The member whose membership a command ends.
pub(super) fn ended_membership(command: &Command, group: &ControlGroup) -> Option<NodeId> {
    if let Command::Leave { node, reason: _ } = command {
        return Some(*node);
    }
    let Command::Join(join) = command else { return None };
    let state = group.state().filter(|state| !state.has_join_grant(&join.request))?;
    state.membership_of(&join.request).filter(|node| join.request.previous == Some(*node))
}

/// Checks a command without regard to the state.
fn validate(command: &Command, ctx: &Context<'_>) -> Result<(), Refusal> {
    if let Command::Join(join) = command {
        join::validate_join(join, ctx.keys)
    } else if let Command::Enroll(enrollment) = command {
        admission::validate_enrollment(enrollment, ctx.keys)
    } else if let Command::Leave { reason, .. } = command {
        leave::validate_reason(reason)
    } else if let Command::UpdateMember { roles, features, .. } = command {
        member_updates::validate_update(roles, features)
    } else {
        Ok(())
    }
}
