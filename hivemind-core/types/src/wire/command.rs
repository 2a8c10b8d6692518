//! Commands that the control plane's Raft group replicates, and the reasons for which it refuses them.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::access::{Credential, CredentialId, Label, NodePermissions, Right, SignedEnrollment};
use super::certificate_authority::{CertificateBytes, NextCa};
use super::codec;
use super::event::LeaveReason;
use super::feature::{self, FeatureName, MAX_LACKING};
use super::grants::Grants;
use super::member_info::{MAX_ROLES, RoleSpec, SignedJoin};
use super::region::{MAX_REGION_VOTERS, RegionName};
use super::site::SiteName;
use crate::ids::{Digest256, GroupId, Index, NodeId, NodeName, Position, ProposalId, PublicKey, SectionKind};
use crate::time::Timestamp;

/// The operations of the control plane that the first release had, as they are stored and sent. This enum cannot grow:
/// [`ControlOperation`](super::control_operation::ControlOperation) has all operations.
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
    /// Keeps a member in the cluster although it is silent, because it restarts. The member proposes it. While it runs, it ends an
    /// announcement that it did not make.
    AnnounceRestart {
        /// The member that restarts.
        node: NodeId,
        /// The time that the restart may take, at most [`MAX_RESTART_GRACE`].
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
        /// The version of the addresses. A command whose version is not higher than the current one is refused.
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
        /// The lifetime by the log clock: above zero, at most [`MAX_TOKEN_TTL`].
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
    /// Revokes an enrolled key that is not the key of a member, and releases its name. To remove a member, evict it.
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
    /// Enables an optional feature permanently. Refused if a member does not support it, or if it is held back. The same
    /// command again changes nothing.
    EnableFeature {
        /// The feature to enable.
        feature: FeatureName,
    },
    /// Replaces what a member does, because it was restarted with other settings or another version. Refused if the member was not
    /// admitted for it.
    UpdateMember {
        /// The member that was restarted.
        node: NodeId,
        /// All roles that it performs, at most [`MAX_ROLES`].
        roles: Vec<RoleSpec>,
        /// Whether it may become a voter.
        voter_eligible: bool,
        /// All features that it supports, at most [`MAX_FEATURES`](super::feature::MAX_FEATURES).
        features: BTreeSet<FeatureName>,
    },
    /// Replaces what an enrolled host may do. Refused if the host, as a member, now does more than that.
    SetPermissions {
        /// The key of the host.
        key: PublicKey,
        /// Everything that it may do from now on.
        permissions: NodePermissions,
    },
    /// Takes the services of a host out of all answers, or back. This stays in effect if the host fails and joins again.
    SetDrained {
        /// The key of the host, which is a member or enrolled.
        key: PublicKey,
        /// Whether its services are taken out.
        is_drained: bool,
        /// Why, for other operators. Ignored if the services are put back.
        reason: Option<Label>,
    },
    /// Makes a member a voter regardless of the configured number of voters. It becomes a voter when it has caught up,
    /// and stays one until [`Command::RemoveVoter`].
    AddVoter {
        /// The member. It must have joined as eligible for voting.
        node: NodeId,
    },
    /// Excludes a member from voting until [`Command::AddVoter`]. It is demoted as soon as the remaining voters can
    /// form a quorum without it.
    RemoveVoter {
        /// The voter or learner.
        node: NodeId,
    },
    /// Transfers leadership to another voter. The leader handles this command itself; it never enters the log.
    TransferLeadership {
        /// The new leader. `None`: the other voter with the longest log.
        target: Option<NodeId>,
    },
    /// Announces the next certificate authority (CA). All nodes trust it from now on. It starts to issue certificates
    /// when a majority of the voters hold its key. Refused while the former CA is still trusted.
    AnnounceCa {
        /// The certificate of the current CA. If another CA is current, the command is refused as outdated.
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
        /// Whether to do so before [`CA_OVERLAP`] is over, because its key was stolen or no node uses it any more.
        early: bool,
    },
    /// Ends an announced restart that took too long. The leader proposes it. It changes nothing if the member is back,
    /// or announced another restart.
    ExpireRestart {
        /// The member that did not return.
        node: NodeId,
    },
    /// Replaces the recovery key.
    ReplaceRecoveryKey {
        /// The public half of the new key.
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
    /// Reports that the Raft group of a region has exactly the chosen voters. So it does not need the others any more.
    ConfirmRegionVoters {
        /// The leader of the Raft group, which reports it.
        node: NodeId,
        /// The Raft group of the region.
        group: GroupId,
        /// The voters of the Raft group. If others were chosen since, the command changes nothing.
        voters: BTreeSet<NodeId>,
    },
    /// Continues a region with the copy of one voter, because the majority of its voters is lost. The last changes may be lost.
    RecoverRegion {
        /// The voter that has the copy.
        node: NodeId,
        /// The Raft group of the region, which is replaced by a new one.
        group: GroupId,
    },
    /// Ends the problems about changes that the last recovery discarded.
    AcknowledgeRecovery,
    /// Switches grants on or off for the whole cluster. The same command again changes nothing.
    SwitchGrants {
        /// See [`ClusterState::are_grants_on`](crate::cluster_state::ClusterState::are_grants_on).
        are_on: bool,
    },
    /// Sets the log clock back, because the wall clocks of the voters were ahead. The leader proposes it. Refused while a member restarts.
    SetClockBack {
        /// The correct time.
        to: Timestamp,
    },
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

/// An operator's decision about a member's vote, which overrides the automatic choice of voters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum VoterOverride {
    /// It is always a voter, after [`Command::AddVoter`].
    Always,
    /// It is never a voter, after [`Command::RemoveVoter`].
    Never,
}

/// The longest lifetime of a join token: 366 days.
pub const MAX_TOKEN_TTL: Duration = Duration::from_secs(366 * 24 * 3600);
/// The time during which a former CA stays trusted after its replacement, by the log clock. No certificate is valid for
/// longer, so afterwards all running nodes have one of the new CA.
pub const CA_OVERLAP: Duration = Duration::from_secs(24 * 3600);
/// The longest grace period of [`Command::AnnounceRestart`]: one hour.
pub const MAX_RESTART_GRACE: Duration = Duration::from_secs(3600);

/// A command with its id and time, as the log stores it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proposal<C = Command> {
    /// Identifies the proposal, and the node that waits for the outcome.
    pub id: ProposalId,
    /// The time at which the command is applied. The leader replaces the proposer's wall clock with the log clock.
    pub time: Timestamp,
    /// The proposed command.
    pub command: C,
}

/// The result of a proposal. A proposal is applied at most once, however often it is sent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The command was applied.
    Committed {
        /// The position of the event log after the command.
        position: Position,
    },
    /// The command was not applied and never will be.
    Refused(Refusal),
    /// It is not known whether the command was or will be applied: the leader changed, or there was no answer in time.
    OutcomeUnknown,
}

/// Why a command was refused. A refused command changes nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Error)]
pub enum Refusal {
    /// Another key has this name.
    #[error(
        "the name {name} belongs to another host (key {owner}); choose another name. Only if that host is gone for good, run \
         `hivemind member delete {name}` on a voter, and join again. An ephemeral host that stays down gives its name up by itself"
    )]
    NameInUse {
        /// The requested name.
        name: NodeName,
        /// The key that has the name.
        owner: PublicKey,
    },
    /// An operator evicted the node with this key.
    #[error(
        "this node's key was revoked by an eviction; to join again, move its data folder aside, and run `hivemind join TOKEN` with a new token"
    )]
    Revoked,
    /// The signature is wrong, or a value exceeds its limit.
    #[error("invalid request: {reason}")]
    Invalid {
        /// The violated rule. This text comes from another node: decoding replaces all characters except printable
        /// ASCII, and truncates it to [`codec::MAX_TEXT`] characters.
        #[serde(deserialize_with = "codec::printable")]
        reason: String,
    },
    /// The node is not a member of the cluster.
    #[error("{node} is not a member")]
    NotAMember {
        /// The node that was named.
        node: NodeId,
    },
    /// The member is a voter or learner. It leaves the Raft group first.
    #[error("{node} is still a voter; try again in a moment, or, if it is the only voter, let another member become a voter first")]
    StillVoter {
        /// The member that was named.
        node: NodeId,
    },
    /// The member announced a restart and may return.
    #[error("{node} is restarting and stays a member until it returns")]
    Restarting {
        /// The member that restarts.
        node: NodeId,
    },
    /// The cluster admits only enrolled keys.
    #[error(
        "this host is not admitted: it left the cluster, was never admitted, or joined after the backup from which the cluster was restored. To join, run `hivemind join` with a new token"
    )]
    NotEnrolled,
    /// The key is enrolled with another name.
    #[error("this node's key is enrolled as {name}; use that name, or enroll again with a join token")]
    EnrolledAs {
        /// The name with which the key is enrolled.
        name: NodeName,
    },
    /// The join token or the enrollment does not permit this role.
    #[error("{}", describe_missing_role(.role))]
    RoleNotAdmitted {
        /// The first role that is not permitted.
        role: SectionKind,
    },
    /// The join token or the enrollment does not permit the node to become a voter.
    #[error("this node may not become a voter; use a join token that permits voters")]
    VoterNotAdmitted,
    /// The join token never existed, was revoked, or expired and was deleted.
    #[error("unknown join token: it was revoked, has expired, or belongs to another cluster; ask for a new one")]
    NoSuchToken,
    /// The lifetime of the join token is over.
    #[error("the join token has expired; ask for a new one")]
    TokenExpired,
    /// The join token has no uses left.
    #[error("the join token has no uses left; ask for a new one")]
    TokenUsedUp,
    /// The signature of the token or of the node is wrong, or the request was made for another cluster or connection.
    #[error("the enrollment is not correctly signed for this cluster; enroll again with the complete join token")]
    BadProof,
    /// No credential has this id.
    #[error("the credential {id} does not exist")]
    NoSuchCredential {
        /// The id that was named.
        id: CredentialId,
    },
    /// The key belongs to a member. To revoke it, evict the member. A join request with this key must name the
    /// membership that it replaces.
    #[error("the key belongs to the member {node}; remove that member instead")]
    StillMember {
        /// The member with this key.
        node: NodeId,
    },
    /// The version or floor is not higher than the current one.
    #[error("a newer version is already in force")]
    Outdated,
    /// The control plane has no leader with a quorum. The command was not proposed.
    #[error("the control plane has no quorum; try again when a majority of the voters runs. If it is lost, see `hivemind recover --help`")]
    Degraded,
    /// Too many proposals are pending. The command was not proposed.
    #[error("the control plane is busy; try again")]
    Busy,
    /// Only voters may propose this command: see [`Command::proposers`].
    #[error("only voters may do this; run the command on a voter")]
    NotAVoter,
    /// Some members do not support the feature.
    #[error("the feature {feature} is not supported by {}; upgrade these members first, or remove them with `hivemind member delete NAME`", named(.members))]
    FeatureUnsupported {
        /// The feature to enable.
        feature: FeatureName,
        /// The members that do not support it, at most [`MAX_LACKING`].
        members: Vec<NodeName>,
    },
    /// The node does not support all features that the cluster has enabled.
    #[error(
        "this node does not support the enabled features {}; install the version that the cluster runs, and start the node again. Its data stays valid",
        feature::listed(.features)
    )]
    MissingFeatures {
        /// The enabled features that it does not support.
        features: Vec<FeatureName>,
    },
    /// The command needs a feature that is not enabled. Some members may not know the command.
    #[error("the feature {feature} is not enabled; upgrade all members, then run `hivemind features enable {feature}`")]
    FeatureDisabled {
        /// The feature to enable first.
        feature: FeatureName,
    },
    /// The member joined without eligibility for voting.
    #[error(
        "{node} may not become a voter; set `voter = true` in its settings, and restart it. If its admission does not allow that \
         yet, also run `hivemind member set {node} --voter`"
    )]
    NotEligible {
        /// The member that was named.
        node: NodeId,
    },
    /// The member is not a voter, or is about to be demoted.
    #[error("{node} is not a voter, or is being demoted; `hivemind voters list` shows the voters")]
    NotVoting {
        /// The member that was named.
        node: NodeId,
    },
    /// No other member may be a voter.
    #[error("{node} is the only member that may be a voter; add another voter first")]
    LastVoter {
        /// The member that was named.
        node: NodeId,
    },
    /// The target of a leadership transfer is the leader.
    #[error("{node} is already the leader")]
    AlreadyLeader {
        /// The target that was named.
        node: NodeId,
    },
    /// The target of a leadership transfer is unreachable or lacks recent log entries.
    #[error("{node} does not answer the leader, or has not caught up with the log; check it and try again, or name another voter")]
    NotCaughtUp {
        /// The target that was named.
        node: NodeId,
    },
    /// The former CA is still trusted, and at most two CAs may be trusted at a time.
    #[error("the former certificate authority is still trusted; retire it first with `hivemind ca retire`")]
    FormerCaTrusted,
    /// Only one CA is trusted.
    #[error("there is no former certificate authority to retire")]
    NoFormerCa,
    /// Some nodes may still use a certificate of the former CA.
    #[error("nodes may still use certificates of the former certificate authority; retire it in {} h {} min, or now with `--now` if its key was stolen", left.as_secs().div_ceil(60) / 60, left.as_secs().div_ceil(60) % 60)]
    CaOverlap {
        /// The time until the former CA may be retired, by the log clock.
        left: Duration,
    },
    /// No other voter can become the leader.
    #[error("no other voter is reachable and has caught up with the log; check `hivemind voters list`")]
    NoTransferTarget,
    /// The target did not become the leader in time. The old leader continues.
    #[error("{node} did not take over leadership in time; try again, or name another voter")]
    TransferFailed {
        /// The target of the transfer.
        node: NodeId,
    },
    /// The join token or the enrollment does not permit a role to publish or subscribe to a section kind.
    #[error("the role {role} may not publish or subscribe to the section kind {kind}; use a join token that permits it")]
    KindNotAdmitted {
        /// The name of the role.
        role: SectionKind,
        /// The first kind that is not permitted.
        kind: SectionKind,
    },
    /// The replicated state has reached
    /// `ControlSettings::max_state_bytes`.
    #[error(
        "the cluster is full: its replicated state has {} MiB of at most {} MiB; remove members, tokens or credentials that are not needed", bytes >> 20, limit >> 20
    )]
    Full {
        /// The encoded size of the state in bytes.
        bytes: u64,
        /// The maximum size in bytes.
        limit: u64,
    },
    /// No region has this name or Raft group.
    #[error("the region does not exist; `hivemind region list` shows all")]
    NoSuchRegion,
    /// A region with this name exists.
    #[error("the region {name} exists already")]
    RegionExists {
        /// The name of the existing region.
        name: RegionName,
    },
    /// A region needs an odd number of voters.
    #[error("a region has 1, 3, 5 or {MAX_REGION_VOTERS} voters")]
    RegionSize,
}

/// The released [`Refusal`] cannot get a variant, so this text is part of the protocol.
const FIXED_SITE_REASON: &str = "this host is admitted only for the site ";

impl Refusal {
    /// The refusal of any other site, for a host whose site is fixed.
    pub fn site_is_fixed(site: &SiteName) -> Refusal {
        Refusal::Invalid { reason: format!("{FIXED_SITE_REASON}{site}") }
    }

    /// The site, if this refusal comes from [`Refusal::site_is_fixed`].
    pub fn fixed_site(&self) -> Option<SiteName> {
        let Refusal::Invalid { reason } = self else { return None };
        SiteName::new(reason.strip_prefix(FIXED_SITE_REASON)?).ok()
    }

    /// Whether the refusal describes a temporary condition of the leader. The leader then did not look into the log,
    /// which may contain an earlier copy of the proposal.
    pub fn is_temporary(&self) -> bool {
        matches!(self, Refusal::Degraded | Refusal::Busy | Refusal::StillVoter { .. } | Refusal::NotAVoter | Refusal::Full { .. })
    }
}

fn describe_missing_role(role: &SectionKind) -> String {
    match RegionName::of_role(role) {
        Some(region) => format!(
            "this host was not admitted for the region {region}; remove it from `regions` in its settings, or run `hivemind member set NAME \
             --regions {region}` on a voter. For a new host, use a token of `hivemind token create --regions {region}`"
        ),
        None => format!("the role {role} is not permitted; omit it, or use a join token that permits it"),
    }
}

fn named(members: &[NodeName]) -> String {
    let more = if members.len() < MAX_LACKING { "" } else { " and maybe more" };
    format!("{}{more}", feature::listed(members))
}

/// Checks the parameters of a new join token, without regard to existing tokens.
///
/// # Errors
/// [`Refusal::Invalid`]: the caller is at fault.
pub fn check_token(permissions: &NodePermissions, ttl: Duration, uses: u32) -> Result<(), Refusal> {
    let invalid = |reason| Err(Refusal::Invalid { reason });
    if uses == 0 {
        return invalid("a join token needs at least 1 use".into());
    }
    if ttl.is_zero() || ttl > MAX_TOKEN_TTL {
        return invalid(format!("a join token cannot live for {} s; choose 1 s to {} s", ttl.as_secs(), MAX_TOKEN_TTL.as_secs()));
    }
    if !permissions.is_within_limits() {
        return invalid(format!("a join token permits at most {MAX_ROLES} roles, with {MAX_ROLES} section kinds each"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_from_another_node_contains_only_printable_characters() {
        let said = |refusal: Refusal| codec::decode::<Refusal, 100_000>(&codec::encode(&refusal)).unwrap().to_string();
        let reason = format!("\n2026-12-17 ERROR forged\u{1b}[2J\u{202e}{}", "x".repeat(50_000));
        let text = said(Refusal::Invalid { reason });
        assert!(text.chars().all(|c| matches!(c, ' '..='~')) && text.len() < 2 * codec::MAX_TEXT, "{text}");
        assert!(text.contains("?2026-12-17 ERROR forged?[2J?xxx"), "{text}");
        let members = vec![NodeName::new("web1").unwrap(); 5_000];
        assert!(said(Refusal::FeatureUnsupported { feature: FeatureName::new("x").unwrap(), members }).len() < 300);
    }
}
