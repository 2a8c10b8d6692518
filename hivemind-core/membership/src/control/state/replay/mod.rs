//! Applies the entries that older versions have written, by their rules. Only the replicated state
//! selects these. `ClusterState` has such a module too.

mod first_release;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::wire::command::Refusal;
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::event::Event;
use hivemind_types::wire::feature::{FeatureName, SITES, TIMING};
use hivemind_types::wire::member_info::MAX_ROLES;

pub use self::first_release::{ConversionError, Founders, cached_addresses, convert_log};

/// Refuses what a voter of the version that wrote the entry has refused.
pub(super) fn check(state: &ClusterState, operation: &ControlOperation) -> Result<(), Refusal> {
    check_role_limit(state, operation)?;
    // For these, only the leader has ever checked the features.
    let is_unchecked = matches!(
        operation,
        ControlOperation::CreateToken { .. }
            | ControlOperation::SetPermissions { .. }
            | ControlOperation::CreateCredential { .. }
            | ControlOperation::ChangeCredential { .. }
            | ControlOperation::ExpireCredential { .. }
            | ControlOperation::ForgetHost { .. }
            | ControlOperation::ConfirmRunsEnded { .. }
            | ControlOperation::MarkCutOff { .. }
            | ControlOperation::ReleaseTies { .. }
    );
    if is_unchecked {
        return Ok(());
    }
    state.require_features_of(operation)
}

/// Version 0.1.2 counts the regions of a host among its roles.
fn check_role_limit(state: &ClusterState, operation: &ControlOperation) -> Result<(), Refusal> {
    let roles = match operation {
        ControlOperation::Join(join) => join.request.roles.len(),
        ControlOperation::Enroll(signed) => signed.enrollment.roles.len(),
        ControlOperation::UpdateMember { roles, .. } => roles.len(),
        ControlOperation::CreateToken { permissions, .. }
        | ControlOperation::CreateEphemeralToken { permissions, .. }
        | ControlOperation::SetPermissions { permissions, .. } => permissions.roles.len(),
        _ => 0,
    };
    if roles > MAX_ROLES && !state.has_rules_of_0_1_3() {
        return Err(Refusal::Invalid {
            reason: format!(
                "a host has at most {MAX_ROLES} roles and regions together, until the upgrade is complete"
            ),
        });
    }
    Ok(())
}

/// The event whose detail is a change of the times.
pub(super) fn event_of_timing() -> Event {
    Event::FeatureEnabled {
        feature: FeatureName::known(TIMING),
    }
}

/// The event whose detail is a change of the settings of a site.
pub(super) fn event_of_site() -> Event {
    Event::FeatureEnabled {
        feature: FeatureName::known(SITES),
    }
}
