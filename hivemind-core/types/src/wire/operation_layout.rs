//! The encoding of a [`ControlOperation`] in the log and in frames.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::access::{Credential, CredentialId, Label, NodePermissions, Right, SignedEnrollment};
use super::certificate_authority::{CertificateBytes, NextCa};
use super::control_operation::ControlOperation;
use super::event::LeaveReason;
use super::feature::FeatureName;
use super::grants::Grants;
use super::member_info::{RoleSpec, SignedJoin};
use super::region::RegionName;
use super::site::{HostDatacenter, SiteName};
use crate::ids::{Digest256, GroupId, Index, NodeId, PublicKey};
use crate::time::Timestamp;

/// The place of a variant is its number in the encoding. The compiler checks that the list is
/// complete.
///
/// The public enum cannot derive this itself: serde would give it public functions that bypass the
/// disguises.
#[derive(Serialize, Deserialize)]
#[serde(remote = "ControlOperation", rename = "Command")]
pub(crate) enum OperationLayout {
    Join(SignedJoin),
    Leave {
        node: NodeId,
        reason: LeaveReason,
    },
    AnnounceRestart {
        node: NodeId,
        grace: Duration,
    },
    FinishRestart {
        node: NodeId,
    },
    UpdateAddresses {
        node: NodeId,
        seq: u64,
        addresses: Vec<SocketAddr>,
    },
    AdvanceEpoch {
        floor: Index,
    },
    CreateToken {
        id: PublicKey,
        label: Label,
        permissions: NodePermissions,
        ttl: Duration,
        uses: u32,
    },
    RevokeToken {
        id: PublicKey,
    },
    Enroll(Box<SignedEnrollment>),
    RevokeEnrollment {
        key: PublicKey,
    },
    CreateCredential {
        id: CredentialId,
        credential: Credential,
    },
    RevokeCredential {
        id: CredentialId,
    },
    EnableFeature {
        feature: FeatureName,
    },
    UpdateMember {
        node: NodeId,
        roles: Vec<RoleSpec>,
        voter_eligible: bool,
        features: BTreeSet<FeatureName>,
    },
    SetPermissions {
        key: PublicKey,
        permissions: NodePermissions,
    },
    SetDrained {
        key: PublicKey,
        is_drained: bool,
        reason: Option<Label>,
    },
    AddVoter {
        node: NodeId,
    },
    RemoveVoter {
        node: NodeId,
    },
    TransferLeadership {
        target: Option<NodeId>,
    },
    AnnounceCa {
        present: CertificateBytes,
        next: NextCa,
    },
    ReportCaKey {
        node: NodeId,
        authority: Digest256,
    },
    RetireCa {
        early: bool,
    },
    ExpireRestart {
        node: NodeId,
    },
    ReplaceRecoveryKey {
        key: PublicKey,
    },
    ChangeCredential {
        id: CredentialId,
        right: Option<Right>,
        grants: Grants,
    },
    CreateRegion {
        name: RegionName,
        voters: u8,
    },
    DeleteRegion {
        name: RegionName,
    },
    SetRegionVoters {
        group: GroupId,
        voters: BTreeSet<NodeId>,
    },
    ConfirmRegionVoters {
        node: NodeId,
        group: GroupId,
        voters: BTreeSet<NodeId>,
    },
    RecoverRegion {
        node: NodeId,
        group: GroupId,
    },
    AcknowledgeRecovery,
    SwitchGrants {
        are_on: bool,
    },
    SetClockBack {
        to: Timestamp,
    },
    CreateStateMachine {
        name: RegionName,
        voters: u8,
    },
    DeclareStateMachines {
        node: NodeId,
        names: BTreeSet<RegionName>,
    },
    AdoptStateMachine {
        node: NodeId,
        name: RegionName,
        voters: BTreeSet<NodeId>,
    },
    IssueUniqueCredential {
        id: CredentialId,
        credential: Credential,
        ttl: Option<Duration>,
        is_for_monitoring: bool,
    },
    ResizeRegion {
        name: RegionName,
        voters: u8,
    },
    SetTimeAway {
        site: SiteName,
        time: Duration,
    },
    DeclareDatacenter {
        node: NodeId,
        datacenter: HostDatacenter,
    },

    // Add variants here. The remaining ones have no number: the module `released` disguises them.
    #[serde(skip)]
    AdoptRegion {},
    #[serde(skip)]
    ContinueRegion {},
    #[serde(skip)]
    IssueCredential {},
    #[serde(skip)]
    RenewCredential {},
    #[serde(skip)]
    RotateCredential {},
    #[serde(skip)]
    ExpireCredential {},
    #[serde(skip)]
    SetTiming {},
    #[serde(skip)]
    ReleaseTies {},
    #[serde(skip)]
    ReportReboot {},
    #[serde(skip)]
    CreateEphemeralToken {},
    #[serde(skip)]
    ForgetHost {},
    #[serde(skip)]
    ConfirmRunsEnded {},
    #[serde(skip)]
    MarkCutOff {},
    #[serde(skip)]
    SetLeaderSite {},
    #[serde(skip)]
    FixTokenSite {},
    #[serde(skip)]
    FixHostSite {},
    #[serde(skip)]
    HoldFeature {},
    #[serde(skip)]
    ReleaseFeature {},
}
