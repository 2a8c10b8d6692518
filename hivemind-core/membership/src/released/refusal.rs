//! Converts refusals and outcomes. An application sees a refusal that [`Refusal`] lacks as
//! [`Refusal::Invalid`], with its text.
//!
//! The refusal of a site also has that shape between nodes, because version 0.1.2 sends it so.

use hivemind_types::wire::command::{Outcome, Refusal};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::protocol::control_outcome::{ControlOutcome, ControlRefusal};

impl Serialize for ControlRefusal {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            ControlRefusal::SiteIsFixed { site } => {
                Refusal::site_is_fixed(site).serialize(serializer)
            }
            // This calls the derived function, not the trait.
            plain => ControlRefusal::serialize(plain, serializer),
        }
    }
}

impl<'de> Deserialize<'de> for ControlRefusal {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(match ControlRefusal::deserialize(deserializer)? {
            ControlRefusal::Invalid { reason } => Refusal::Invalid { reason }.into(),
            plain => plain,
        })
    }
}

impl From<Refusal> for ControlRefusal {
    fn from(refusal: Refusal) -> Self {
        if let Some(site) = refusal.fixed_site() {
            return Self::SiteIsFixed { site };
        }
        match refusal {
            Refusal::NameInUse { name, owner } => Self::NameInUse { name, owner },
            Refusal::Revoked => Self::Revoked,
            Refusal::Invalid { reason } => Self::Invalid { reason },
            Refusal::NotAMember { node } => Self::NotAMember { node },
            Refusal::StillVoter { node } => Self::StillVoter { node },
            Refusal::Restarting { node } => Self::Restarting { node },
            Refusal::NotEnrolled => Self::NotEnrolled,
            Refusal::EnrolledAs { name } => Self::EnrolledAs { name },
            Refusal::RoleNotAdmitted { role } => Self::RoleNotAdmitted { role },
            Refusal::VoterNotAdmitted => Self::VoterNotAdmitted,
            Refusal::NoSuchToken => Self::NoSuchToken,
            Refusal::TokenExpired => Self::TokenExpired,
            Refusal::TokenUsedUp => Self::TokenUsedUp,
            Refusal::BadProof => Self::BadProof,
            Refusal::NoSuchCredential { id } => Self::NoSuchCredential { id },
            Refusal::StillMember { node } => Self::StillMember { node },
            Refusal::Outdated => Self::Outdated,
            Refusal::Degraded => Self::Degraded,
            Refusal::Busy => Self::Busy,
            Refusal::NotAVoter => Self::NotAVoter,
            Refusal::FeatureUnsupported { feature, members } => {
                Self::FeatureUnsupported { feature, members }
            }
            Refusal::MissingFeatures { features } => Self::MissingFeatures { features },
            Refusal::FeatureDisabled { feature } => Self::FeatureDisabled { feature },
            Refusal::NotEligible { node } => Self::NotEligible { node },
            Refusal::NotVoting { node } => Self::NotVoting { node },
            Refusal::LastVoter { node } => Self::LastVoter { node },
            Refusal::AlreadyLeader { node } => Self::AlreadyLeader { node },
            Refusal::NotCaughtUp { node } => Self::NotCaughtUp { node },
            Refusal::FormerCaTrusted => Self::FormerCaTrusted,
            Refusal::NoFormerCa => Self::NoFormerCa,
            Refusal::CaOverlap { left } => Self::CaOverlap { left },
            Refusal::NoTransferTarget => Self::NoTransferTarget,
            Refusal::TransferFailed { node } => Self::TransferFailed { node },
            Refusal::KindNotAdmitted { role, kind } => Self::KindNotAdmitted { role, kind },
            Refusal::Full { bytes, limit } => Self::Full { bytes, limit },
            Refusal::NoSuchRegion => Self::NoSuchRegion,
            Refusal::RegionExists { name } => Self::RegionExists { name },
            Refusal::RegionSize => Self::RegionSize,
        }
    }
}

/// The released enum has the texts.
impl std::fmt::Display for ControlRefusal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", Refusal::from(self.clone()))
    }
}

impl From<ControlRefusal> for Refusal {
    fn from(refusal: ControlRefusal) -> Self {
        match refusal {
            ControlRefusal::NameInUse { name, owner } => Self::NameInUse { name, owner },
            ControlRefusal::Revoked => Self::Revoked,
            ControlRefusal::Invalid { reason } => Self::Invalid { reason },
            ControlRefusal::NotAMember { node } => Self::NotAMember { node },
            ControlRefusal::StillVoter { node } => Self::StillVoter { node },
            ControlRefusal::Restarting { node } => Self::Restarting { node },
            ControlRefusal::NotEnrolled => Self::NotEnrolled,
            ControlRefusal::EnrolledAs { name } => Self::EnrolledAs { name },
            ControlRefusal::RoleNotAdmitted { role } => Self::RoleNotAdmitted { role },
            ControlRefusal::VoterNotAdmitted => Self::VoterNotAdmitted,
            ControlRefusal::NoSuchToken => Self::NoSuchToken,
            ControlRefusal::TokenExpired => Self::TokenExpired,
            ControlRefusal::TokenUsedUp => Self::TokenUsedUp,
            ControlRefusal::BadProof => Self::BadProof,
            ControlRefusal::NoSuchCredential { id } => Self::NoSuchCredential { id },
            ControlRefusal::StillMember { node } => Self::StillMember { node },
            ControlRefusal::Outdated => Self::Outdated,
            ControlRefusal::Degraded => Self::Degraded,
            ControlRefusal::Busy => Self::Busy,
            ControlRefusal::NotAVoter => Self::NotAVoter,
            ControlRefusal::FeatureUnsupported { feature, members } => {
                Self::FeatureUnsupported { feature, members }
            }
            ControlRefusal::MissingFeatures { features } => Self::MissingFeatures { features },
            ControlRefusal::FeatureDisabled { feature } => Self::FeatureDisabled { feature },
            ControlRefusal::NotEligible { node } => Self::NotEligible { node },
            ControlRefusal::NotVoting { node } => Self::NotVoting { node },
            ControlRefusal::LastVoter { node } => Self::LastVoter { node },
            ControlRefusal::AlreadyLeader { node } => Self::AlreadyLeader { node },
            ControlRefusal::NotCaughtUp { node } => Self::NotCaughtUp { node },
            ControlRefusal::FormerCaTrusted => Self::FormerCaTrusted,
            ControlRefusal::NoFormerCa => Self::NoFormerCa,
            ControlRefusal::CaOverlap { left } => Self::CaOverlap { left },
            ControlRefusal::NoTransferTarget => Self::NoTransferTarget,
            ControlRefusal::TransferFailed { node } => Self::TransferFailed { node },
            ControlRefusal::KindNotAdmitted { role, kind } => Self::KindNotAdmitted { role, kind },
            ControlRefusal::Full { bytes, limit } => Self::Full { bytes, limit },
            ControlRefusal::NoSuchRegion => Self::NoSuchRegion,
            ControlRefusal::RegionExists { name } => Self::RegionExists { name },
            ControlRefusal::RegionSize => Self::RegionSize,
            ControlRefusal::SiteIsFixed { site } => Self::site_is_fixed(&site),
        }
    }
}

impl From<Outcome> for ControlOutcome {
    fn from(outcome: Outcome) -> Self {
        match outcome {
            Outcome::Committed { position } => Self::Committed { position },
            Outcome::Refused(refusal) => Self::Refused(refusal.into()),
            Outcome::OutcomeUnknown => Self::OutcomeUnknown,
        }
    }
}

impl From<ControlOutcome> for Outcome {
    fn from(outcome: ControlOutcome) -> Self {
        match outcome {
            ControlOutcome::Committed { position } => Self::Committed { position },
            ControlOutcome::Refused(refusal) => Self::Refused(refusal.into()),
            ControlOutcome::OutcomeUnknown => Self::OutcomeUnknown,
        }
    }
}
