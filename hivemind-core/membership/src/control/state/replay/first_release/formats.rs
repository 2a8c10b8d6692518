//! The snapshot and the commands as version 96024b3 stored them. Types whose encoding is still the
//! same are not repeated here.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use hivemind_types::cluster_state::{
    Neighborhood, NeighborhoodLimits, NodeIdSet, Scope, TrustedCas,
};
use hivemind_types::ids::{
    ClusterId, Digest256, Index, NeighborhoodId, NodeId, NodeName, Position, ProposalId, PublicKey,
    SectionKind,
};
use hivemind_types::keys::Signature;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::{
    self, AdmissionPolicy, CredentialId, Label, NodePermissions, Right, RolePermissions,
};
use hivemind_types::wire::certificate_authority::{CertificateBytes, NextCa};
use hivemind_types::wire::event::{LeaveReason, VotingStatus};
use hivemind_types::wire::feature::FeatureName;
use hivemind_types::wire::grants::Grants;
use hivemind_types::wire::member_info::{MemberInfo, RoleSpec, SignedJoin};
use serde::{Deserialize, Serialize};

use crate::control::state::voters::VoterState;

/// The first byte of a snapshot.
pub(super) const SNAPSHOT_VERSION: u8 = 5;

/// A snapshot, without the latest events at its end.
#[derive(Deserialize)]
pub(super) struct Snapshot {
    pub(super) cluster_state: ClusterState,
    pub(super) last_counter: u64,
    pub(super) granted: Vec<((PublicKey, u64), NodeId)>,
    pub(super) policy: AdmissionPolicy,
    pub(super) tokens: Vec<(PublicKey, Token)>,
    pub(super) enrolled_keys: Vec<(PublicKey, Enrolled)>,
    pub(super) revoked_keys: Vec<PublicKey>,
    pub(super) log_time: Timestamp,
    pub(super) outcomes: Vec<(ProposalId, Outcome)>,
    pub(super) voters: VoterState,
    pub(super) ca_changed_at: Timestamp,
}

#[derive(Deserialize)]
pub(super) struct ClusterState {
    pub(super) head: (
        ClusterId,
        NeighborhoodLimits,
        Scope,
        Position,
        Index,
        NodeIdSet,
    ),
    pub(super) members: Vec<Member>,
    pub(super) neighborhoods: (u32, Vec<(NeighborhoodId, Neighborhood)>),
    pub(super) raft_members: Vec<(NodeId, VotingStatus)>,
    pub(super) restarting: Vec<(NodeId, Timestamp)>,
    _listed: Vec<(SectionKind, Vec<NodeId>)>,
    pub(super) features: BTreeSet<FeatureName>,
    pub(super) trust: TrustedCas,
    pub(super) credentials: Vec<(CredentialId, Credential)>,
}

#[derive(Deserialize)]
pub(super) struct Member {
    pub(super) node: NodeId,
    pub(super) name: NodeName,
    pub(super) key: PublicKey,
    pub(super) addresses: Vec<SocketAddr>,
    pub(super) address_seq: u64,
    pub(super) roles: Vec<RoleSpec>,
    pub(super) voter_eligible: bool,
    pub(super) features: BTreeSet<FeatureName>,
    pub(super) joined: Index,
}

impl Member {
    pub(super) fn convert(self, policy: AdmissionPolicy) -> MemberInfo {
        let Member {
            node,
            name,
            key,
            addresses,
            address_seq,
            roles,
            voter_eligible,
            features,
            joined,
        } = self;
        let grants = if voter_eligible || policy == AdmissionPolicy::Open {
            Grants::everything()
        } else {
            host_grants()
        };
        let is_drained = false;
        let drain_reason = None;
        let first_joined = joined;
        MemberInfo {
            node,
            name,
            key,
            addresses,
            address_seq,
            roles,
            voter_eligible,
            features,
            is_drained,
            drain_reason,
            grants,
            joined,
            first_joined,
        }
    }
}

/// The default of a new join token.
fn host_grants() -> Grants {
    Grants::on_everything(Right::Read)
}

#[derive(Serialize, Deserialize)]
pub(super) struct Permissions {
    pub(super) roles: Vec<SectionKind>,
    pub(super) voter: bool,
}

impl Permissions {
    /// Roles were not limited to section kinds.
    pub(super) fn convert(self) -> NodePermissions {
        let roles: BTreeSet<SectionKind> = self.roles.into_iter().collect();
        NodePermissions {
            roles: roles
                .into_iter()
                .map(RolePermissions::unrestricted)
                .collect(),
            voter: self.voter,
            grants: host_grants(),
        }
    }
}

#[derive(Deserialize)]
pub(super) struct Token {
    pub(super) label: Label,
    pub(super) permissions: Permissions,
    pub(super) expires: Timestamp,
    pub(super) uses: u32,
}

#[derive(Deserialize)]
pub(super) struct Enrolled {
    pub(super) name: NodeName,
    pub(super) permissions: Permissions,
    pub(super) token: Option<PublicKey>,
}

#[derive(Deserialize)]
pub(super) struct Credential {
    label: Label,
    hash: Digest256,
    right: Right,
}

impl Credential {
    /// The permission applies to records too, as for a new credential without grants.
    pub(super) fn convert(self) -> access::Credential {
        access::Credential {
            label: self.label,
            hash: self.hash,
            right: Some(self.right),
            grants: Grants::on_everything(self.right),
        }
    }
}

#[derive(Serialize, Deserialize)]
pub(super) struct Enrollment {
    pub(super) cluster: ClusterId,
    pub(super) token: PublicKey,
    pub(super) key: PublicKey,
    pub(super) name: NodeName,
    pub(super) wants: Permissions,
}

#[derive(Deserialize)]
pub(super) enum Command {
    Join(SignedJoin),
    Leave(NodeId, LeaveReason),
    Restarting(NodeId, Duration),
    Restarted(NodeId),
    Addresses(NodeId, u64, Vec<SocketAddr>),
    AdvanceEpoch(Index),
    TokenCreate(PublicKey, Label, Permissions, Duration, u32),
    TokenRevoke(PublicKey),
    Enroll(Enrollment, Signature),
    EnrollmentRevoke(PublicKey),
    CredentialCreate(CredentialId, Credential),
    CredentialRevoke(CredentialId),
    FeatureOn(FeatureName),
    Features(NodeId, BTreeSet<FeatureName>),
    VoterAdd(NodeId),
    VoterRemove(NodeId),
    Lead(Option<NodeId>),
    AuthorityNext(CertificateBytes, NextCa),
    AuthorityHeld(NodeId, Digest256),
    AuthorityRetire(bool),
}

/// Only decoded to find what follows it.
#[derive(Serialize, Deserialize)]
pub(super) enum Outcome {
    Committed(Position),
    Refused(Refusal),
    Unknown,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Refusal {
    NameInUse(NodeName, PublicKey),
    Revoked,
    Invalid(String),
    NotAMember(NodeId),
    StillVoter(NodeId),
    Restarting(NodeId),
    NotEnrolled,
    EnrolledAs(NodeName),
    RoleNotAdmitted(SectionKind),
    VoterNotAdmitted,
    NoSuchToken,
    TokenExpired,
    TokenUsedUp,
    BadProof,
    NoSuchCredential(CredentialId),
    StillMember(NodeId),
    Outdated,
    Degraded,
    Busy,
    NotAVoter,
    Unsupported(FeatureName, Vec<NodeName>),
    LacksFeatures(Vec<FeatureName>),
    NotEligible(NodeId),
    NotVoting(NodeId),
    LastVoter(NodeId),
    LeadsAlready(NodeId),
    Lags(NodeId),
    FormerTrusted,
    NoFormer,
    Overlap(Duration),
    NoHeir,
    NotTakenOver(NodeId),
}
