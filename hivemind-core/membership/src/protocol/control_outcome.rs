//! The outcome of a proposal to the control plane, as open enums.

use std::time::Duration;

use hivemind_types::ids::{NodeId, NodeName, Position, PublicKey, SectionKind};
use hivemind_types::wire::access::CredentialId;
use hivemind_types::wire::feature::FeatureName;
use hivemind_types::wire::region::RegionName;
use hivemind_types::wire::site::SiteName;
use serde::{Deserialize, Serialize};

/// The result of a proposal. A proposal is applied at most once, however often it is sent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "Outcome")]
pub enum ControlOutcome {
    /// The operation was applied, and the event log then had this position.
    Committed {
        /// A view at this position or a later one includes the operation.
        position: Position,
    },
    /// The operation was not applied and never will be.
    Refused(ControlRefusal),
    /// The operation may be applied or not: the leader changed, or there was no response in time.
    OutcomeUnknown,
}

/// Why an operation was refused. [`Refusal`](hivemind_types::wire::command::Refusal) describes the
/// variants that it has too, and has their texts.
///
/// The position of a variant is its number in the encoding. With `remote`, serde derives plain
/// functions. The module `released` adds its disguise to them, and implements the traits.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self", rename = "Refusal")]
#[allow(missing_docs, reason = "`Refusal` documents the same variants")]
pub enum ControlRefusal {
    NameInUse {
        name: NodeName,
        owner: PublicKey,
    },
    Revoked,
    Invalid {
        /// Only for people. A refusal on which code decides gets a variant.
        #[serde(deserialize_with = "hivemind_types::internal::printable")]
        reason: String,
    },
    NotAMember {
        node: NodeId,
    },
    StillVoter {
        node: NodeId,
    },
    Restarting {
        node: NodeId,
    },
    NotEnrolled,
    EnrolledAs {
        name: NodeName,
    },
    RoleNotAdmitted {
        role: SectionKind,
    },
    VoterNotAdmitted,
    NoSuchToken,
    TokenExpired,
    TokenUsedUp,
    BadProof,
    NoSuchCredential {
        id: CredentialId,
    },
    StillMember {
        node: NodeId,
    },
    Outdated,
    Degraded,
    Busy,
    NotAVoter,
    FeatureUnsupported {
        feature: FeatureName,
        members: Vec<NodeName>,
    },
    MissingFeatures {
        features: Vec<FeatureName>,
    },
    FeatureDisabled {
        feature: FeatureName,
    },
    NotEligible {
        node: NodeId,
    },
    NotVoting {
        node: NodeId,
    },
    LastVoter {
        node: NodeId,
    },
    AlreadyLeader {
        node: NodeId,
    },
    NotCaughtUp {
        node: NodeId,
    },
    FormerCaTrusted,
    NoFormerCa,
    CaOverlap {
        left: Duration,
    },
    NoTransferTarget,
    TransferFailed {
        node: NodeId,
    },
    KindNotAdmitted {
        role: SectionKind,
        kind: SectionKind,
    },
    Full {
        bytes: u64,
        limit: u64,
    },
    NoSuchRegion,
    RegionExists {
        name: RegionName,
    },
    RegionSize,

    // Add variants here. The remaining one has no number: the module `released` disguises it.
    /// The host is admitted only for this site.
    #[serde(skip)]
    SiteIsFixed {
        /// The site that its join token or an operator has fixed.
        site: SiteName,
    },
}

impl ControlRefusal {
    /// Whether the refusal describes a temporary condition of the leader. The leader then did not
    /// look into the log, which may contain an earlier copy of the proposal.
    pub fn is_temporary(&self) -> bool {
        matches!(
            self,
            Self::Degraded
                | Self::Busy
                | Self::StillVoter { .. }
                | Self::NotAVoter
                | Self::Full { .. }
        )
    }
}
