//! The operations of the control plane's state machine.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::access::{Credential, CredentialId, Label, NodePermissions, Right, SignedEnrollment};
use super::certificate_authority::{CertificateBytes, NextCa};
use super::event::LeaveReason;
use super::feature::FeatureName;
use super::grants::Grants;
use super::member_info::{RoleSpec, SignedJoin};
use super::region::RegionName;
use super::site::{HostDatacenter, SiteName};
use super::timing::{Reboot, Timing};
use crate::ids::{Digest256, GroupId, Index, NodeId, PublicKey};
use crate::time::Timestamp;

/// A change that a node asks the control plane for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
// The position of a variant is its number in the encoding. With `remote`, serde derives plain
// functions, with which `codec` implements the traits.
#[serde(remote = "Self", rename = "Command")]
pub enum ControlOperation {
    /// Adds a member.
    Join(SignedJoin),
    /// Ends a membership.
    Leave {
        /// The member that leaves.
        node: NodeId,
        /// The reason. [`LeaveReason::Failed`] is refused while the member is restarting.
        reason: LeaveReason,
    },
    /// Keeps a member in the cluster although it is silent, because it restarts. The member
    /// proposes it. While it runs, it ends an announcement that it did not make.
    AnnounceRestart {
        /// The member that restarts.
        node: NodeId,
        /// The time that the restart may take, at most
        /// [`MAX_RESTART_GRACE`](super::command::MAX_RESTART_GRACE).
        grace: Duration,
    },
    /// Ends an announced restart: the member is back.
    FinishRestart {
        /// The member that restarted.
        node: NodeId,
    },
    /// Replaces the addresses of a member.
    UpdateAddresses {
        /// The member that changed its addresses.
        node: NodeId,
        /// The version of the addresses. An operation whose version is not higher than the current
        /// one is refused.
        seq: u64,
        /// The addresses at which it listens for peers.
        addresses: Vec<SocketAddr>,
    },
    /// Drops the events below `floor` from the log, and increments the epoch number.
    AdvanceEpoch {
        /// The first index that is kept.
        floor: Index,
    },
    /// Creates a join token. The same operation again changes nothing.
    CreateToken {
        /// The public key of the token. Its secret is the private key.
        id: PublicKey,
        /// A label for people.
        label: Label,
        /// What a node may do that joins with this token.
        permissions: NodePermissions,
        /// The TTL by the log clock: above zero, at most
        /// [`MAX_TOKEN_TTL`](super::command::MAX_TOKEN_TTL).
        ttl: Duration,
        /// The number of keys that may enroll with it, at least 1.
        uses: u32,
    },
    /// Revokes a join token. Keys that enrolled with it stay enrolled.
    RevokeToken {
        /// The public key of the token.
        id: PublicKey,
    },
    /// Enrolls a key with a join token. The same key and token again do not count as a second use.
    Enroll(Box<SignedEnrollment>),
    /// Revokes an enrolled key that is not the key of a member, and releases its name. To remove a
    /// member, evict it.
    RevokeEnrollment {
        /// The enrolled key.
        key: PublicKey,
    },
    /// Creates a credential for the API. The same operation again changes nothing.
    CreateCredential {
        /// The id of the new credential.
        id: CredentialId,
        /// The hash of the secret, and what it permits.
        credential: Credential,
    },
    /// Revokes a credential for the API.
    RevokeCredential {
        /// The id of the credential.
        id: CredentialId,
    },
    /// Enables an optional feature permanently. Refused if a member does not support it, or if it
    /// is held back. The same operation again changes nothing.
    EnableFeature {
        /// The feature to enable.
        feature: FeatureName,
    },
    /// Replaces what a member does, because it was restarted with other settings or another
    /// version. Refused if the member was not admitted for it.
    UpdateMember {
        /// The member that was restarted.
        node: NodeId,
        /// All roles that it performs, at most [`MAX_ROLES`](super::member_info::MAX_ROLES).
        roles: Vec<RoleSpec>,
        /// Whether it may become a voter.
        voter_eligible: bool,
        /// All features that it supports, at most [`MAX_FEATURES`](super::feature::MAX_FEATURES).
        features: BTreeSet<FeatureName>,
    },
    /// Replaces what an enrolled host may do. Refused if the host, as a member, now does more than
    /// that.
    SetPermissions {
        /// The key of the host.
        key: PublicKey,
        /// Everything that it may do from now on.
        permissions: NodePermissions,
    },
    /// Takes the services of a host out of rotation, or back. This stays in effect if the host
    /// fails and joins again.
    SetDrained {
        /// The key of the host, which is a member or enrolled.
        key: PublicKey,
        /// Whether its services are taken out.
        is_drained: bool,
        /// Why, for other operators. Ignored if the services are put back.
        reason: Option<Label>,
    },
    /// Makes a member a voter regardless of the configured number of voters. It becomes a voter
    /// when it has caught up, and stays one until [`Self::RemoveVoter`].
    AddVoter {
        /// The member. It must have joined as eligible for voting.
        node: NodeId,
    },
    /// Excludes a member from voting until [`Self::AddVoter`]. It is demoted as soon as the
    /// remaining voters can form a quorum without it.
    RemoveVoter {
        /// The voter or learner.
        node: NodeId,
    },
    /// Transfers leadership to another voter. The leader handles this operation itself; it never
    /// enters the log.
    TransferLeadership {
        /// The new leader. `None`: the other voter with the longest log.
        target: Option<NodeId>,
    },
    /// Announces the next certificate authority (CA). All nodes trust it from now on. It starts to
    /// issue certificates when a majority of the voters hold its key. Refused while the former CA
    /// is still trusted.
    AnnounceCa {
        /// The certificate of the current CA. If another CA is current, the operation is refused as
        /// outdated.
        present: CertificateBytes,
        /// The next CA. It replaces one that was announced before.
        next: NextCa,
    },
    /// Reports that a voter holds the private key of a CA and can issue certificates.
    ReportCaKey {
        /// The voter that holds the key.
        node: NodeId,
        /// The CA: its [`CertificateBytes::digest`].
        authority: Digest256,
    },
    /// Stops trusting the former CA.
    RetireCa {
        /// Whether to do so before [`CA_OVERLAP`](super::command::CA_OVERLAP) is over, because its
        /// key was stolen or no node uses it any more.
        early: bool,
    },
    /// Ends an announced restart that took too long. The leader proposes it. It changes nothing if
    /// the member is back, or announced another restart.
    ExpireRestart {
        /// The member that did not return.
        node: NodeId,
    },
    /// Replaces the recovery key.
    ReplaceRecoveryKey {
        /// The new public key.
        key: PublicKey,
    },
    /// Replaces what a credential permits.
    ChangeCredential {
        /// The id of the credential.
        id: CredentialId,
        /// See [`Credential::right`].
        right: Option<Right>,
        /// See [`Credential::grants`].
        grants: Grants,
    },
    /// Creates a region. It starts when enough members take part in it. If a host has installed a
    /// state machine with this name, that is its content.
    CreateRegion {
        /// The name, which no other region has.
        name: RegionName,
        /// The number of voters that it should have, which is odd.
        voters: u8,
    },
    /// Deletes a region with all its records.
    DeleteRegion {
        /// The name of the region.
        name: RegionName,
    },
    /// Chooses the voters of a region. The leader of the control plane proposes it.
    SetRegionVoters {
        /// The Raft group of the region.
        group: GroupId,
        /// All voters that it should have.
        voters: BTreeSet<NodeId>,
    },
    /// Reports that the Raft group of a region has exactly the chosen voters. So it does not need
    /// the others any more.
    ConfirmRegionVoters {
        /// The leader of the Raft group, which reports it.
        node: NodeId,
        /// The Raft group of the region.
        group: GroupId,
        /// The voters of the Raft group. If others were chosen since, the operation changes
        /// nothing.
        voters: BTreeSet<NodeId>,
    },
    /// Continues a region with the replica of one voter, because the majority of its voters is
    /// lost. The last changes may be lost.
    RecoverRegion {
        /// The voter that has the replica.
        node: NodeId,
        /// The Raft group of the region, which is replaced by a new one.
        group: GroupId,
    },
    /// Ends the problems about changes that the last recovery discarded.
    AcknowledgeRecovery,
    /// Switches grants on or off for the whole cluster. The same operation again changes nothing.
    SwitchGrants {
        /// See [`ClusterState::are_grants_on`](crate::cluster_state::ClusterState::are_grants_on).
        are_on: bool,
    },
    /// Sets the log clock back, because the wall clocks of the voters were ahead. The leader
    /// proposes it. Refused while a member restarts.
    SetClockBack {
        /// The correct time.
        to: Timestamp,
    },
    /// Creates a region whose content is the state machine of an application. It starts when enough
    /// of its hosts have installed that.
    CreateStateMachine {
        /// The name of the state machine, which no other region has.
        name: RegionName,
        /// The number of voters that it should have, which is odd.
        voters: u8,
    },
    /// Replaces the state machines that a member has installed. Those that it may not hold are
    /// ignored.
    ///
    /// A member repeats its declaration to become the first voter of a state machine whose replica
    /// waits on a daemon.
    DeclareStateMachines {
        /// The member that runs the application.
        node: NodeId,
        /// At most [`MAX_STATE_MACHINES`](super::region::MAX_STATE_MACHINES) names.
        names: BTreeSet<RegionName>,
    },
    /// Makes a region of a running state machine that has the voters of the control plane.
    AdoptStateMachine {
        /// The voter of the state machine that proposes this.
        node: NodeId,
        /// The name of the state machine.
        name: RegionName,
        /// The voters of its Raft group.
        voters: BTreeSet<NodeId>,
    },
    /// Like [`Self::IssueCredential`], but refused if another credential has the label.
    IssueUniqueCredential {
        /// The id of the new credential.
        id: CredentialId,
        /// The hash of the secret, and what it permits.
        credential: Credential,
        /// The TTL by the log clock. `None`: it does not expire.
        ttl: Option<Duration>,
        /// Whether it reads only metrics and lists of targets.
        is_for_monitoring: bool,
    },
    /// Changes the number of voters that a region should have. The leader of the control plane then
    /// chooses them.
    ResizeRegion {
        /// The name of the region.
        name: RegionName,
        /// The new number, which is odd.
        voters: u8,
    },
    /// Sets how long a ship may be partitioned before that is more than a notice. Refused for a
    /// site with hosts ashore.
    SetTimeAway {
        /// The name of the ship.
        site: SiteName,
        /// Zero: it has no such time.
        time: Duration,
    },
    /// Notes the datacenter of Consul in the settings of a member.
    DeclareDatacenter {
        /// The member that has these settings.
        node: NodeId,
        /// It replaces an earlier one.
        datacenter: HostDatacenter,
    },

    // Add variants here. The remaining ones have no number: `codec` encodes them as others.
    /// Takes over a running Raft group that the cluster does not know since its recovery, or knows
    /// with other voters.
    #[serde(skip)]
    AdoptRegion {
        /// The leader of the Raft group, which proposes this.
        node: NodeId,
        /// The name of the region.
        name: RegionName,
        /// The number of voters that the region should have.
        size: u8,
        /// The Raft group.
        group: GroupId,
        /// The voters of the Raft group.
        voters: BTreeSet<NodeId>,
    },
    /// Continues a region with a replica that `node` has, as a new Raft group. Unlike in
    /// `Self::RecoverRegion`, the node does not have to be a voter of the region, and the cluster
    /// does not have to know the region.
    #[serde(skip)]
    ContinueRegion {
        /// The host that has the replica.
        node: NodeId,
        /// The name of the region.
        name: RegionName,
        /// The number of voters that the region should have, if the cluster does not know it.
        size: u8,
        /// The Raft group that the region has now. If it has another one, the operation is refused
        /// as outdated. For a state machine that the cluster does not know, it is the group of the
        /// replica.
        replaces: Option<GroupId>,
    },
    /// Keeps the cluster from enabling a feature. Refused if the feature is enabled. The same
    /// operation again changes nothing.
    #[serde(skip)]
    HoldFeature {
        /// The feature to hold back.
        feature: FeatureName,
    },
    /// Ends the hold on a feature. Without a hold, it is refused with
    /// [`NoSuchCredential`](super::command::Refusal::NoSuchCredential).
    #[serde(skip)]
    ReleaseFeature {
        /// The feature that is held back.
        feature: FeatureName,
    },
    /// Creates a credential with terms. Its encoding has room for about 1,500 bytes of grants.
    #[serde(skip)]
    IssueCredential {
        /// The id of the new credential.
        id: CredentialId,
        /// The hash of the secret, and what it permits.
        credential: Credential,
        /// Its TTL, at most [`MAX_LIFETIME`](super::credential_terms::MAX_LIFETIME). `None`: it
        /// does not expire.
        ttl: Option<Duration>,
        /// Whether it reads only metrics and lists of targets. It must have no permission and no
        /// grants then.
        is_for_monitoring: bool,
    },
    /// Gives a credential a new TTL, also if it has expired.
    #[serde(skip)]
    RenewCredential {
        /// The id of the credential.
        id: CredentialId,
        /// Its TTL from now. `None`: it does not expire.
        ttl: Option<Duration>,
    },
    /// Replaces the secret of a credential, and begins its TTL again, also if it has expired.
    #[serde(skip)]
    RotateCredential {
        /// The id of the credential, which stays.
        id: CredentialId,
        /// The hash of the new secret.
        hash: Digest256,
        /// The former secrets work for at most this long. None works longer than without the
        /// rotation.
        overlap: Duration,
    },
    /// Ends the TTL or the overlaps of a credential, if their time has come. The leader proposes
    /// it.
    #[serde(skip)]
    ExpireCredential {
        /// The id of the credential.
        id: CredentialId,
    },
    /// Sets the times of the cluster. The same operation again changes nothing.
    #[serde(skip)]
    SetTiming {
        /// All times. They must pass [`Timing::check`].
        timing: Timing,
    },
    /// Ends the sessions and bound entries of a host that has been down for too long. The leader
    /// proposes it.
    #[serde(skip)]
    ReleaseTies {
        /// The last id of the host.
        node: NodeId,
        /// The event since which it is down. If it has returned since, the operation changes
        /// nothing.
        down_since: Index,
    },
    /// Ends the sessions and bound entries of a member whose machine has rebooted. The same
    /// operation again changes nothing.
    #[serde(skip)]
    ReportReboot {
        /// The member on that machine.
        node: NodeId,
        /// Its former and its current boot.
        reboot: Reboot,
    },
    /// Like [`Self::CreateToken`], for ephemeral hosts. Its encoding has room for about 1,500 bytes
    /// of permissions.
    #[serde(skip)]
    CreateEphemeralToken {
        /// The public key of the token. Its secret is the private key.
        id: PublicKey,
        /// A label for people.
        label: Label,
        /// What its hosts may do, which includes no vote and no region.
        permissions: NodePermissions,
        /// The TTL of the token by the log clock.
        ttl: Duration,
        /// The number of hosts that it admits at a time, at least 1.
        uses: u32,
        /// A host that has been down for this time is forgotten.
        forget_after: Duration,
    },
    /// Ends the admission of an ephemeral host that has been down for the time that its token
    /// names. The leader proposes it.
    #[serde(skip)]
    ForgetHost {
        /// The key of the host.
        key: PublicKey,
        /// The number of the absence that the leader has measured. If the host has returned since,
        /// the operation changes nothing.
        absence: u64,
    },
    /// Reports that the runs of ephemeral hosts that are gone have ended. The leader of the region
    /// `global` proposes it.
    #[serde(skip)]
    ConfirmRunsEnded {
        /// The number of the last departure that the report covers.
        through: u64,
    },
    /// Marks a member as [partitioned](crate::cluster_state::ClusterState::is_cut_off). The leader
    /// proposes it, and `FinishRestart` ends it.
    #[serde(skip)]
    MarkCutOff {
        /// A member with a site, which no voter has heard for some time.
        node: NodeId,
    },
    /// Sets the site in which the leader of a region should be. Refused if no host of that site can
    /// vote in the region.
    #[serde(skip)]
    SetLeaderSite {
        /// The region, which may be `global`.
        region: RegionName,
        /// `None`: any site.
        site: Option<SiteName>,
    },
    /// Fixes the site of all hosts that enroll with a join token from now on.
    #[serde(skip)]
    FixTokenSite {
        /// The public key of the token.
        id: PublicKey,
        /// The site of its hosts.
        site: SiteName,
    },
    /// Fixes the only site to which an enrolled host may move, and in which it joins.
    #[serde(skip)]
    FixHostSite {
        /// The key of the host.
        key: PublicKey,
        /// `None`: its settings decide.
        site: Option<SiteName>,
    },
}

impl ControlOperation {
    /// Whether a member reports a restart, or a change of itself, with this operation.
    pub fn reports_own_change(&self) -> bool {
        matches!(
            self,
            Self::AnnounceRestart { .. }
                | Self::FinishRestart { .. }
                | Self::UpdateAddresses { .. }
                | Self::UpdateMember { .. }
                | Self::ReportReboot { .. }
                | Self::DeclareStateMachines { .. }
                | Self::DeclareDatacenter { .. }
        )
    }

    /// The nodes that may propose this operation.
    ///
    /// Operations about other members or the whole cluster are reserved to voters. Voters hold the
    /// CA key and decide everything anyway, so a compromised ordinary member gains nothing.
    pub fn proposers(&self) -> AllowedProposers {
        match self {
            // Any member may forward the join request of a new node.
            Self::Join(_) => AllowedProposers::AnyMember,
            Self::Leave { node, .. }
            | Self::AnnounceRestart { node, .. }
            | Self::FinishRestart { node }
            | Self::UpdateAddresses { node, .. }
            | Self::UpdateMember { node, .. }
            | Self::ConfirmRegionVoters { node, .. }
            | Self::RecoverRegion { node, .. }
            | Self::AdoptRegion { node, .. }
            | Self::DeclareStateMachines { node, .. }
            | Self::DeclareDatacenter { node, .. }
            | Self::AdoptStateMachine { node, .. }
            | Self::ReportReboot { node, .. }
            | Self::ContinueRegion { node, .. } => AllowedProposers::VotersAndMember(*node),
            Self::CreateToken { .. }
            | Self::RevokeToken { .. }
            | Self::Enroll(_)
            | Self::RevokeEnrollment { .. }
            | Self::CreateCredential { .. }
            | Self::RevokeCredential { .. }
            | Self::AdvanceEpoch { .. }
            | Self::EnableFeature { .. }
            | Self::HoldFeature { .. }
            | Self::ReleaseFeature { .. }
            | Self::SetPermissions { .. }
            | Self::AddVoter { .. }
            | Self::RemoveVoter { .. }
            | Self::TransferLeadership { .. }
            | Self::AnnounceCa { .. }
            | Self::RetireCa { .. }
            | Self::ExpireRestart { .. }
            | Self::ReplaceRecoveryKey { .. }
            | Self::SetClockBack { .. }
            | Self::AcknowledgeRecovery
            | Self::ChangeCredential { .. }
            | Self::SwitchGrants { .. }
            | Self::CreateRegion { .. }
            | Self::DeleteRegion { .. }
            | Self::SetLeaderSite { .. }
            | Self::SetTimeAway { .. }
            | Self::FixTokenSite { .. }
            | Self::FixHostSite { .. }
            | Self::IssueCredential { .. }
            | Self::IssueUniqueCredential { .. }
            | Self::ResizeRegion { .. }
            | Self::RenewCredential { .. }
            | Self::RotateCredential { .. }
            | Self::ExpireCredential { .. }
            | Self::SetTiming { .. }
            | Self::ReleaseTies { .. }
            | Self::CreateEphemeralToken { .. }
            | Self::ForgetHost { .. }
            | Self::ConfirmRunsEnded { .. }
            | Self::MarkCutOff { .. }
            | Self::CreateStateMachine { .. }
            | Self::SetRegionVoters { .. } => AllowedProposers::Voters,
            Self::SetDrained { key, .. } => AllowedProposers::VotersAndKey(*key),
            Self::ReportCaKey { node, .. } => AllowedProposers::Voter(*node),
        }
    }

    /// Whether the leader refuses this operation if the state has reached its maximum size.
    pub fn may_enlarge_state(&self) -> bool {
        match self {
            Self::Join(_)
            | Self::Enroll(_)
            | Self::HoldFeature { .. }
            | Self::CreateToken { .. }
            | Self::CreateCredential { .. }
            | Self::ChangeCredential { .. }
            | Self::UpdateAddresses { .. }
            | Self::UpdateMember { .. }
            | Self::SetPermissions { .. }
            | Self::CreateRegion { .. }
            | Self::IssueCredential { .. }
            | Self::IssueUniqueCredential { .. }
            | Self::CreateEphemeralToken { .. }
            | Self::SetLeaderSite { .. }
            | Self::SetTimeAway { .. }
            | Self::FixTokenSite { .. }
            | Self::FixHostSite { .. }
            | Self::CreateStateMachine { .. }
            | Self::DeclareStateMachines { .. }
            | Self::DeclareDatacenter { .. }
            | Self::SetDrained {
                is_drained: true, ..
            } => true,
            Self::Leave { .. }
            | Self::AnnounceRestart { .. }
            | Self::FinishRestart { .. }
            | Self::ExpireRestart { .. }
            | Self::AdvanceEpoch { .. }
            | Self::RevokeToken { .. }
            | Self::RevokeEnrollment { .. }
            | Self::RevokeCredential { .. }
            | Self::EnableFeature { .. }
            | Self::SetDrained {
                is_drained: false, ..
            }
            | Self::AddVoter { .. }
            | Self::RemoveVoter { .. }
            | Self::TransferLeadership { .. }
            | Self::AnnounceCa { .. }
            | Self::ReportCaKey { .. }
            | Self::RetireCa { .. }
            | Self::ReplaceRecoveryKey { .. }
            | Self::SetClockBack { .. }
            | Self::AcknowledgeRecovery
            | Self::SwitchGrants { .. }
            | Self::DeleteRegion { .. }
            | Self::SetRegionVoters { .. }
            | Self::ConfirmRegionVoters { .. }
            | Self::RecoverRegion { .. }
            | Self::AdoptRegion { .. }
            | Self::ContinueRegion { .. }
            | Self::ResizeRegion { .. }
            | Self::RenewCredential { .. }
            | Self::RotateCredential { .. }
            | Self::ExpireCredential { .. }
            | Self::SetTiming { .. }
            | Self::ReleaseTies { .. }
            | Self::ReportReboot { .. }
            | Self::ForgetHost { .. }
            | Self::ConfirmRunsEnded { .. }
            | Self::MarkCutOff { .. }
            | Self::AdoptStateMachine { .. }
            | Self::ReleaseFeature { .. } => false,
        }
    }
}

/// The nodes from which the leader accepts a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AllowedProposers {
    /// Every member of the cluster.
    AnyMember,
    /// Voters and learners, and the member that the command is about.
    VotersAndMember(NodeId),
    /// Voters and learners, and the member with this key.
    VotersAndKey(PublicKey),
    /// Only voters and learners.
    Voters,
    /// Only this member, while it is a voter or learner.
    Voter(NodeId),
}
