//! Describes events in words.

use super::access::{AdmissionChange, CredentialChange};
use super::certificate_authority::CaChange;
use super::event::{Event, LeaveReason, VotingStatus};
use crate::ids::NodeId;

impl Event {
    /// What happened, in words. `name_of` returns the name of a member.
    pub fn describe(&self, name_of: &dyn Fn(NodeId) -> String) -> String {
        match self {
            Event::Joined { member, .. } => format!("{} joined", member.name),
            Event::Left {
                node,
                reason: LeaveReason::Failed { .. },
                ..
            } => format!("{} failed", name_of(*node)),
            Event::Left {
                node,
                reason: LeaveReason::Requested,
                ..
            } => format!("{} left", name_of(*node)),
            Event::Left {
                node,
                reason: LeaveReason::Evicted,
                ..
            } => format!("{} was evicted", name_of(*node)),
            Event::Split { .. } => "a neighborhood was split".to_owned(),
            Event::Merged { .. } => "two neighborhoods were merged".to_owned(),
            Event::VotingStatusChanged { member, status } => match status {
                VotingStatus::None => format!("{} does not vote any more", member.name),
                VotingStatus::Learner => format!("{} became a learner", member.name),
                VotingStatus::Voter => format!("{} became a voter", member.name),
            },
            Event::Restarting { node, .. } => format!("{} announced a restart", name_of(*node)),
            Event::Restarted { node } => format!("{} restarted", name_of(*node)),
            Event::RestartOverdue { node } => format!(
                "{} does not answer, or did not return from a restart",
                name_of(*node)
            ),
            Event::AddressesChanged { node, .. } => {
                format!("{} changed its addresses", name_of(*node))
            }
            Event::EpochAdvanced { .. } => "old events were dropped".to_owned(),
            Event::CredentialsChanged(CredentialChange::Created { credential, .. }) => {
                format!("the credential `{}` was created", credential.label)
            }
            Event::CredentialsChanged(CredentialChange::Changed { id, .. }) => {
                format!("the credential {id} was changed")
            }
            Event::CredentialsChanged(CredentialChange::Revoked { id }) => {
                format!("the credential {id} was revoked")
            }
            Event::FeatureEnabled { feature } => format!("the feature {feature} was enabled"),
            Event::MemberUpdated { member, .. } => format!(
                "{} changed its roles or its eligibility to vote",
                member.name
            ),
            Event::GrantsChanged { node, .. } => {
                format!("the permissions of {} were changed", name_of(*node))
            }
            Event::DrainChanged {
                node,
                is_drained: true,
                reason: _,
            } => format!("{} was drained", name_of(*node)),
            Event::DrainChanged {
                node,
                is_drained: false,
                reason: _,
            } => format!("{} was resumed", name_of(*node)),
            Event::CaChanged(CaChange::Announced { .. }) => {
                "a new certificate authority was announced".to_owned()
            }
            Event::CaChanged(CaChange::KeyHeld { node, .. }) => format!(
                "{} received the key of a certificate authority",
                name_of(*node)
            ),
            Event::CaChanged(CaChange::Retired) => {
                "the former certificate authority was retired".to_owned()
            }
            Event::RegionChanged { group, region, .. } if region.voters.is_empty() => {
                format!("the {} {} waits for voters", group.kind(), region.name)
            }
            Event::RegionChanged { group, region, .. } => {
                let voters: Vec<String> = region.voters.iter().map(|node| name_of(*node)).collect();
                format!(
                    "the voters of the {} {} are {}",
                    group.kind(),
                    region.name,
                    voters.join(", ")
                )
            }
            Event::RegionDeleted { group, name, .. } => {
                format!("the {} {name} was deleted", group.kind())
            }
            Event::AbsentHostEvicted { name, .. } => format!("{name} was evicted"),
            Event::GrantsSwitched { are_on } => format!(
                "grants were switched {}",
                if *are_on { "on" } else { "off" }
            ),
            Event::AdmissionChanged(AdmissionChange::TokenRevoked { id }) => {
                format!("the join token {:.12} was revoked", id.to_string())
            }
            Event::AdmissionChanged(AdmissionChange::PermissionsChanged { name, .. }) => {
                format!("the permissions of {name} were changed")
            }
            Event::AdmissionChanged(AdmissionChange::DrainChanged {
                name,
                is_drained: true,
                ..
            }) => format!("{name} was drained"),
            Event::AdmissionChanged(AdmissionChange::DrainChanged {
                name,
                is_drained: false,
                ..
            }) => format!("{name} was resumed"),
            Event::RecoveryAcknowledged => "the last recovery was acknowledged".to_owned(),
            Event::RecoveryKeyReplaced { .. } => "the recovery key was replaced".to_owned(),
        }
    }
}
