//! The outcome of a proposal to the control plane.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::ids::{NodeId, NodeName, Position, PublicKey, SectionKind};
use crate::wire::access::CredentialId;
use crate::wire::codec;
use crate::wire::feature::{self, FeatureName, MAX_LACKING};
use crate::wire::region::{MAX_REGION_VOTERS, RegionName};
use crate::wire::site::SiteName;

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
    /// It is not known whether the command was or will be applied: the leader changed, or there was
    /// no response in time.
    OutcomeUnknown,
}

/// Why a command was refused. A refused command changes nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Error)]
// The position of a variant is its number in the encoding. With `remote`, serde derives plain
// functions, with which `codec` implements the traits.
#[serde(remote = "Self")]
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
        /// The violated rule. This text comes from another node: decoding replaces all characters
        /// except printable ASCII, and truncates it to [`codec::MAX_TEXT`] characters.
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
    #[error(
        "{node} is still a voter; try again in a moment, or, if it is the only voter, let another member become a voter first"
    )]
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
    #[error(
        "this node's key is enrolled as {name}; use that name, or enroll again with a join token"
    )]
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
    #[error(
        "unknown join token: it was revoked, has expired, or belongs to another cluster; ask for a new one"
    )]
    NoSuchToken,
    /// The TTL of the join token has expired.
    #[error("the join token has expired; ask for a new one")]
    TokenExpired,
    /// The join token has no uses left.
    #[error("the join token has no uses left; ask for a new one")]
    TokenUsedUp,
    /// The signature of the token or of the node is wrong, or the request was made for another
    /// cluster or connection.
    #[error(
        "the enrollment is not correctly signed for this cluster; enroll again with the complete join token"
    )]
    BadProof,
    /// No credential has this id.
    #[error("the credential {id} does not exist")]
    NoSuchCredential {
        /// The id that was named.
        id: CredentialId,
    },
    /// The key belongs to a member. To revoke it, evict the member. A join request with this key
    /// must name the membership that it replaces.
    #[error("the key belongs to the member {node}; remove that member instead")]
    StillMember {
        /// The member with this key.
        node: NodeId,
    },
    /// The version or floor is not higher than the current one.
    #[error("a newer version is already in force")]
    Outdated,
    /// The control plane has no leader with a quorum. The command was not proposed.
    #[error(
        "the control plane has no quorum; try again when a majority of the voters runs. If it is lost, see `hivemind recover --help`"
    )]
    Degraded,
    /// Too many proposals are pending. The command was not proposed.
    #[error("the control plane is busy; try again")]
    Busy,
    /// Only voters may propose this command: see
    /// [`ControlOperation::proposers`](crate::wire::control_operation::ControlOperation::proposers).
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
    #[error(
        "the feature {feature} is not enabled; upgrade all members, then run `hivemind features enable {feature}`"
    )]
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
    #[error(
        "{node} does not answer the leader, or has not caught up with the log; check it and try again, or name another voter"
    )]
    NotCaughtUp {
        /// The target that was named.
        node: NodeId,
    },
    /// The former CA is still trusted, and at most two CAs may be trusted at a time.
    #[error(
        "the former certificate authority is still trusted; retire it first with `hivemind ca retire`"
    )]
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
    #[error(
        "no other voter is reachable and has caught up with the log; check `hivemind voters list`"
    )]
    NoTransferTarget,
    /// The target did not become the leader in time. The old leader continues.
    #[error("{node} did not take over leadership in time; try again, or name another voter")]
    TransferFailed {
        /// The target of the transfer.
        node: NodeId,
    },
    /// The join token or the enrollment does not permit a role to publish or subscribe to a section
    /// kind.
    #[error(
        "the role {role} may not publish or subscribe to the section kind {kind}; use a join token that permits it"
    )]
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

    // Add variants here. The remaining one has no number.
    /// The host is admitted only for this site.
    #[error("this host is admitted only for the site {site}")]
    #[serde(skip)]
    SiteIsFixed {
        /// The site that its join token or an operator has fixed.
        site: SiteName,
    },
}

impl Refusal {
    /// Whether the refusal describes a temporary condition of the leader. The leader then did not
    /// look into the log, which may contain an earlier copy of the proposal.
    pub fn is_temporary(&self) -> bool {
        matches!(
            self,
            Refusal::Degraded
                | Refusal::Busy
                | Refusal::StillVoter { .. }
                | Refusal::NotAVoter
                | Refusal::Full { .. }
        )
    }
}

fn describe_missing_role(role: &SectionKind) -> String {
    match RegionName::of_role(role) {
        Some(region) => format!(
            "this host was not admitted for the region {region}; remove it from `regions` in its settings, or run `hivemind member set NAME \
             --regions {region}` on a voter. For a new host, use a token of `hivemind token create --regions {region}`"
        ),
        None => format!(
            "the role {role} is not permitted; omit it, or use a join token that permits it"
        ),
    }
}

fn named(members: &[NodeName]) -> String {
    let more = if members.len() < MAX_LACKING {
        ""
    } else {
        " and maybe more"
    };
    format!("{}{more}", feature::listed(members))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_from_another_node_contains_only_printable_characters() {
        let said = |refusal: Refusal| {
            codec::decode::<Refusal, 100_000>(&codec::encode(&refusal))
                .unwrap()
                .to_string()
        };
        let reason = format!(
            "\n2026-12-17 ERROR forged\u{1b}[2J\u{202e}{}",
            "x".repeat(50_000)
        );
        let text = said(Refusal::Invalid { reason });
        assert!(
            text.chars().all(|c| matches!(c, ' '..='~')) && text.len() < 2 * codec::MAX_TEXT,
            "{text}"
        );
        assert!(text.contains("?2026-12-17 ERROR forged?[2J?xxx"), "{text}");
        let members = vec![NodeName::new("web1").unwrap(); 5_000];
        assert!(
            said(Refusal::FeatureUnsupported {
                feature: FeatureName::new("x").unwrap(),
                members
            })
            .len()
                < 300
        );
    }
}
