//! The operations of the control plane, as the first release names them.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::cluster_state::ClusterState;
use crate::ids::{Digest256, GroupId, Index, NodeId, PublicKey};
use crate::time::Timestamp;
use crate::wire::access::{
    Credential, CredentialId, Label, NodePermissions, Right, SignedEnrollment,
};
use crate::wire::certificate_authority::{CertificateBytes, NextCa};
use crate::wire::command::{AllowedProposers, Refusal};
use crate::wire::control_operation::ControlOperation;
use crate::wire::event::LeaveReason;
use crate::wire::feature::FeatureName;
use crate::wire::grants::Grants;
use crate::wire::member_info::{RoleSpec, SignedJoin};
use crate::wire::region::RegionName;

/// The operations of the control plane that the first release had, as they are stored and sent.
/// This enum cannot grow: [`ControlOperation`] has all operations.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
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
        /// [`MAX_RESTART_GRACE`](crate::wire::command::MAX_RESTART_GRACE).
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
        /// The version of the addresses. A command whose version is not higher than the current one
        /// is refused.
        seq: u64,
        /// The addresses at which it listens for peers.
        addresses: Vec<SocketAddr>,
    },
    /// Drops the events below `floor` from the log, and increments the epoch number.
    AdvanceEpoch {
        /// The first index that is kept.
        floor: Index,
    },
    /// Creates a join token. The same command again changes nothing.
    CreateToken {
        /// The public key of the token. Its secret is the private key.
        id: PublicKey,
        /// A label for people.
        label: Label,
        /// What a node may do that joins with this token.
        permissions: NodePermissions,
        /// The TTL by the log clock: above zero, at most
        /// [`MAX_TOKEN_TTL`](crate::wire::command::MAX_TOKEN_TTL).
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
    /// Creates a credential for the API. The same command again changes nothing.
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
    /// is held back. The same command again changes nothing.
    EnableFeature {
        /// The feature to enable.
        feature: FeatureName,
    },
    /// Replaces what a member does, because it was restarted with other settings or another
    /// version. Refused if the member was not admitted for it.
    UpdateMember {
        /// The member that was restarted.
        node: NodeId,
        /// All roles that it performs, at most [`MAX_ROLES`](crate::wire::member_info::MAX_ROLES).
        roles: Vec<RoleSpec>,
        /// Whether it may become a voter.
        voter_eligible: bool,
        /// All features that it supports, at most
        /// [`MAX_FEATURES`](crate::wire::feature::MAX_FEATURES).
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
    /// when it has caught up, and stays one until [`Command::RemoveVoter`].
    AddVoter {
        /// The member. It must have joined as eligible for voting.
        node: NodeId,
    },
    /// Excludes a member from voting until [`Command::AddVoter`]. It is demoted as soon as the
    /// remaining voters can form a quorum without it.
    RemoveVoter {
        /// The voter or learner.
        node: NodeId,
    },
    /// Transfers leadership to another voter. The leader handles this command itself; it never
    /// enters the log.
    TransferLeadership {
        /// The new leader. `None`: the other voter with the longest log.
        target: Option<NodeId>,
    },
    /// Announces the next certificate authority (CA). All nodes trust it from now on. It starts to
    /// issue certificates when a majority of the voters hold its key. Refused while the former CA
    /// is still trusted.
    AnnounceCa {
        /// The certificate of the current CA. If another CA is current, the command is refused as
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
        /// Whether to do so before [`CA_OVERLAP`](crate::wire::command::CA_OVERLAP) is over,
        /// because its key was stolen or no node uses it any more.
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
    /// Creates a region. It starts when enough members take part in it.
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
        /// The voters of the Raft group. If others were chosen since, the command changes nothing.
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
    /// Switches grants on or off for the whole cluster. The same command again changes nothing.
    SwitchGrants {
        /// See [`ClusterState::are_grants_on`].
        are_on: bool,
    },
    /// Sets the log clock back, because the wall clocks of the voters were ahead. The leader
    /// proposes it. Refused while a member restarts.
    SetClockBack {
        /// The correct time.
        to: Timestamp,
    },
}

impl Command {
    /// See [`ControlOperation::reports_own_change`].
    pub fn reports_own_change(&self) -> bool {
        ControlOperation::from(self.clone()).reports_own_change()
    }

    /// See [`ControlOperation::required_feature`].
    pub fn required_feature(&self) -> Option<&'static str> {
        ControlOperation::from(self.clone()).required_feature()
    }

    /// See [`ControlOperation::proposers`].
    pub fn proposers(&self) -> AllowedProposers {
        ControlOperation::from(self.clone()).proposers()
    }
}

impl ClusterState {
    /// [`ClusterState::hold_conflict`] for a [`Command`].
    #[deprecated(since = "0.1.2", note = "use `hold_conflict`")]
    pub fn hold_refusal(&self, command: &Command) -> Option<Refusal> {
        self.hold_conflict(&command.clone().into())
    }
}
