//! The rules that the features up to version 0.1.5 have changed.
//!
//! Entries of the log are never rewritten, and a voter does not know which of its last ones are
//! committed. So each entry and event is applied by the rules of the features that were enabled
//! before it. A cluster that [has passed the gate](ClusterState::has_passed_gate) has all of them.

use super::ClusterState;
use crate::wire::access::MAX_ENROLLED;
use crate::wire::command::Refusal;
use crate::wire::control_operation::ControlOperation;
use crate::wire::feature::{
    CREDENTIALS_2, FeatureName, HOSTS_2, MANY_HOSTS, REGION_COPIES, SESSIONS, SITES, TIMING, V0_1_3,
};
use crate::wire::grants::Grants;

impl ClusterState {
    /// Whether the state has the TTLs and former secrets of credentials.
    pub fn keeps_credential_terms(&self) -> bool {
        self.has_feature(CREDENTIALS_2)
    }

    /// Whether the state has the times of the cluster, and the ties of hosts that are down.
    pub fn keeps_ties(&self) -> bool {
        self.has_feature(TIMING)
    }

    /// Whether the state has the hosts that are down, and hosts can be ephemeral.
    pub fn keeps_absent_hosts(&self) -> bool {
        self.has_feature(HOSTS_2)
    }

    /// Whether the state has the deleted regions, and takes over those of earlier generations.
    pub(super) fn keeps_region_history(&self) -> bool {
        self.has_feature(REGION_COPIES)
    }

    /// Whether the sites of members count.
    pub fn keeps_sites(&self) -> bool {
        self.has_feature(SITES)
    }

    /// Whether the state has state machines, datacenters, times away and dormant members, and the
    /// limits of version 0.1.3 apply.
    pub fn has_rules_of_0_1_3(&self) -> bool {
        self.has_feature(V0_1_3)
    }

    /// The number of hosts that the cluster can admit.
    pub fn max_enrolled(&self) -> usize {
        if self.has_feature(MANY_HOSTS) {
            2 * MAX_ENROLLED
        } else {
            MAX_ENROLLED
        }
    }

    /// Refuses an operation that needs a feature which is not enabled.
    ///
    /// A voter stops at a committed operation that it does not know. So each new operation needs
    /// the feature of its version here.
    ///
    /// # Errors
    /// [`Refusal::FeatureDisabled`].
    pub fn require_features_of(&self, operation: &ControlOperation) -> Result<(), Refusal> {
        let (features, grants) = needs(operation);
        let missing = features
            .iter()
            .copied()
            .chain(grants.and_then(feature_of_grants))
            .find(|name| !self.has_feature(name));
        match missing {
            Some(name) => Err(Refusal::FeatureDisabled {
                feature: FeatureName::known(name),
            }),
            None => Ok(()),
        }
    }
}

/// The features that an operation needs, and the grants in it.
fn needs(operation: &ControlOperation) -> (&'static [&'static str], Option<&Grants>) {
    use ControlOperation as Op;
    match operation {
        Op::CreateToken { permissions, .. } | Op::SetPermissions { permissions, .. } => {
            (&[], Some(&permissions.grants))
        }
        Op::CreateEphemeralToken { permissions, .. } => (&[HOSTS_2], Some(&permissions.grants)),
        Op::CreateCredential { credential, .. } => (&[], Some(&credential.grants)),
        Op::ChangeCredential { grants, .. } => (&[], Some(grants)),
        Op::IssueCredential { credential, .. } => (&[CREDENTIALS_2], Some(&credential.grants)),
        Op::IssueUniqueCredential { credential, .. } => {
            (&[V0_1_3, CREDENTIALS_2], Some(&credential.grants))
        }
        Op::RenewCredential { .. } | Op::RotateCredential { .. } | Op::ExpireCredential { .. } => {
            (&[CREDENTIALS_2], None)
        }
        Op::ForgetHost { .. } | Op::ConfirmRunsEnded { .. } => (&[HOSTS_2], None),
        Op::CreateStateMachine { .. }
        | Op::DeclareStateMachines { .. }
        | Op::AdoptStateMachine { .. }
        | Op::ResizeRegion { .. }
        | Op::DeclareDatacenter { .. } => (&[V0_1_3], None),
        Op::SetTimeAway { .. } => (&[HOSTS_2, SITES, V0_1_3], None),
        Op::MarkCutOff { .. }
        | Op::SetLeaderSite { .. }
        | Op::FixTokenSite { .. }
        | Op::FixHostSite { .. } => (&[SITES], None),
        Op::AdoptRegion { .. } | Op::ContinueRegion { .. } => (&[REGION_COPIES], None),
        Op::SetTiming { .. } | Op::ReleaseTies { .. } | Op::ReportReboot { .. } => {
            (&[TIMING], None)
        }
        Op::Join(_)
        | Op::Leave { .. }
        | Op::AnnounceRestart { .. }
        | Op::FinishRestart { .. }
        | Op::UpdateAddresses { .. }
        | Op::AdvanceEpoch { .. }
        | Op::RevokeToken { .. }
        | Op::Enroll(_)
        | Op::RevokeEnrollment { .. }
        | Op::RevokeCredential { .. }
        | Op::EnableFeature { .. }
        | Op::HoldFeature { .. }
        | Op::ReleaseFeature { .. }
        | Op::UpdateMember { .. }
        | Op::SetDrained { .. }
        | Op::AddVoter { .. }
        | Op::RemoveVoter { .. }
        | Op::TransferLeadership { .. }
        | Op::AnnounceCa { .. }
        | Op::ReportCaKey { .. }
        | Op::RetireCa { .. }
        | Op::ExpireRestart { .. }
        | Op::ReplaceRecoveryKey { .. }
        | Op::SwitchGrants { .. }
        | Op::CreateRegion { .. }
        | Op::DeleteRegion { .. }
        | Op::SetRegionVoters { .. }
        | Op::ConfirmRegionVoters { .. }
        | Op::RecoverRegion { .. }
        | Op::SetClockBack { .. }
        | Op::AcknowledgeRecovery => (&[], None),
    }
}

fn feature_of_grants(grants: &Grants) -> Option<&'static str> {
    if grants.has_append_or_prefix() {
        Some(V0_1_3)
    } else {
        grants.has_path().then_some(SESSIONS)
    }
}
