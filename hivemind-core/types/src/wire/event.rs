//! The events in the cluster's event log, and the checkpoints that prove their order.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::access::{AdmissionChange, CredentialChange, Label};
use super::certificate_authority::CaChange;
use super::codec;
use super::credential_terms::CredentialTerms;
use super::feature::FeatureName;
use super::grants::Grants;
use super::member_info::MemberInfo;
use super::region::{RegionInfo, RegionName};
use super::site::{HostDatacenter, SiteName};
use super::timing::{Reboot, Timing};
use crate::error::WireError;
use crate::ids::{
    ClusterId, Digest256, Epoch, GroupId, Index, NeighborhoodId, NodeId, NodeName, PublicKey,
};
use crate::keys::{self, Purpose, Signature};
use crate::time::Timestamp;

/// The maximum size of an encoded event: 4 MiB.
const EVENT_LIMIT: usize = 4 << 20;
/// The size of an encoded time, in bytes.
const TIME_LEN: usize = 8;

/// A change of the cluster state. Events are the result of applied commands.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    /// A node became a member. If its key was already a member, that earlier membership ended.
    Joined {
        /// The new member.
        member: MemberInfo,
        /// The neighborhood of the new member.
        neighborhood: NeighborhoodId,
        /// The earlier membership of the same key, which ended.
        supersedes: Option<NodeId>,
        /// Subscribers that replace the former member in the lists of subscribers.
        listed: Vec<MemberInfo>,
    },
    /// A membership ended.
    Left {
        /// The former member's id.
        node: NodeId,
        /// The reason for which it ended.
        reason: LeaveReason,
        /// Subscribers that replace the former member in the lists of subscribers.
        listed: Vec<MemberInfo>,
    },
    /// A full neighborhood was split in two, or a member changes its site. Both parts count as
    /// newly created. If no member moves, the new neighborhood is for the first host of a site, and
    /// the other one stays as it is.
    Split {
        /// The neighborhood that was split.
        from: NeighborhoodId,
        /// The new neighborhood.
        into: NeighborhoodId,
        /// The members that moved to the new neighborhood.
        moved: Vec<NodeId>,
    },
    /// Two small neighborhoods were merged. The result counts as newly created.
    Merged {
        /// The neighborhood that no longer exists.
        from: NeighborhoodId,
        /// The neighborhood that received its members.
        into: NeighborhoodId,
        /// All members of the merged neighborhood. The event contains them because the members of
        /// each half do not know the other half.
        members: Vec<MemberInfo>,
    },
    /// A member became a learner or voter, or stopped being one.
    VotingStatusChanged {
        /// The member. Its key verifies the checkpoints that it signs as a voter.
        member: MemberInfo,
        /// Its new voting status.
        status: VotingStatus,
    },
    /// A member announced a restart. Until it returns or the time is over, it does not count as
    /// failed.
    Restarting {
        /// The member that restarts.
        node: NodeId,
        /// The latest time of its return, by the log clock.
        until: Timestamp,
    },
    /// A member returned from an announced restart.
    Restarted {
        /// The member that restarted.
        node: NodeId,
    },
    /// The addresses of a member changed.
    AddressesChanged {
        /// The member that changed its addresses.
        node: NodeId,
        /// The version of the addresses, which the member increments.
        seq: u64,
        /// The addresses at which it listens for peers.
        addresses: Vec<SocketAddr>,
    },
    /// The events below `floor` were dropped, and the epoch number was incremented.
    EpochAdvanced {
        /// The new epoch number.
        number: u32,
        /// The first index that is still in the log.
        floor: Index,
    },
    /// A credential for the API was created or revoked.
    CredentialsChanged(CredentialChange),
    /// An optional feature was enabled. All members support it, and new members must.
    FeatureEnabled {
        /// The enabled feature.
        feature: FeatureName,
    },
    /// The roles of a member, its eligibility to vote, or the features that it supports changed,
    /// because it was restarted with other settings or another version.
    MemberUpdated {
        /// The member after the change.
        member: MemberInfo,
        /// Members that replace it in the lists to which it no longer belongs. After a change of
        /// its site, also the subscribers there.
        listed: Vec<MemberInfo>,
    },
    /// The services of a member were taken out of rotation, or back.
    DrainChanged {
        /// The member.
        node: NodeId,
        /// Whether its services are taken out.
        is_drained: bool,
        /// Why, if an operator said so.
        reason: Option<Label>,
    },
    /// The trusted certificate authorities changed, or a voter received a CA key.
    CaChanged(CaChange),
    /// A member did not return from an announced restart in time, so its silence counts as a
    /// failure from now on. Or a voter failed, and stays a member until it is replaced. See also
    /// [`EventDetail::TiesReleased`].
    RestartOverdue {
        /// The member that does not respond.
        node: NodeId,
    },
    /// The recovery key was replaced.
    RecoveryKeyReplaced {
        /// The new public key.
        key: PublicKey,
    },
    /// What a member may do with the records of regions was changed.
    GrantsChanged {
        /// The member.
        node: NodeId,
        /// All its grants from now on.
        grants: Grants,
    },
    /// A region was created, or its voters changed.
    RegionChanged {
        /// The Raft group of the region.
        group: GroupId,
        /// The region after the change.
        region: RegionInfo,
        /// The details of its members, with which every node reaches them, and of its former
        /// members.
        members: Vec<MemberInfo>,
    },
    /// A region was deleted, with all its records.
    RegionDeleted {
        /// The Raft group of the region.
        group: GroupId,
        /// The name of the region.
        name: RegionName,
        /// The nodes that were its members.
        members: Vec<NodeId>,
    },
    /// An operator evicted an admitted host that was not a member. Its key is revoked. See also
    /// [`EventDetail::EphemeralHostGone`].
    AbsentHostEvicted {
        /// The key of the host.
        key: PublicKey,
        /// The name that it had.
        name: NodeName,
    },
    /// An operator has seen which changes the last recovery discarded.
    RecoveryAcknowledged,
    /// Grants were switched on or off for the whole cluster.
    GrantsSwitched {
        /// Whether grants limit the access to records from now on.
        are_on: bool,
    },
    /// An operator revoked a join token, or changed an admitted host. The cluster state stays the
    /// same.
    AdmissionChanged(AdmissionChange),
}

impl Event {
    /// The member whose membership this event ends.
    pub fn ended(&self) -> Option<NodeId> {
        match self {
            Event::Left { node, .. } => Some(*node),
            Event::Joined { supersedes, .. } => *supersedes,
            _ => None,
        }
    }
}

/// What an [`Event`] has no field for. It follows the event in the log, and needs a feature. Add
/// variants at the end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum EventDetail {
    /// The secret and the terms of the credential that was created or changed.
    CredentialTerms {
        /// The SHA-256 hash of its newest secret.
        hash: Digest256,
        /// Its terms from now on.
        terms: CredentialTerms,
    },
    /// The credential was revoked because its TTL has expired.
    CredentialExpired,
    /// With [`Event::FeatureEnabled`] for `timing`, which was enabled before: an operator set the
    /// times of the cluster.
    TimingChanged(Timing),
    /// With [`Event::RestartOverdue`]: the host has been down for so long that its sessions and
    /// bound entries end. It may not be a member.
    TiesReleased,
    /// With [`Event::Restarted`]: the machine of the member has rebooted, so its earlier sessions
    /// and bound entries end.
    Rebooted(Reboot),
    /// With [`Event::Left`] or [`Event::AbsentHostEvicted`]: an ephemeral host has left, was
    /// forgotten, or has lost its name to a new one.
    EphemeralHostGone,
    /// With [`Event::RestartOverdue`]: the member [is
    /// partitioned](crate::cluster_state::ClusterState::is_cut_off).
    CutOff,
    /// With [`Event::FeatureEnabled`] for `sites`, which was enabled before: an operator chose the
    /// site for the leader of a region.
    LeaderSiteChanged {
        /// The region, which may be `global`.
        region: RegionName,
        /// `None`: any site.
        site: Option<SiteName>,
    },
    /// With [`Event::MemberUpdated`]: all state machines that the member has installed, and may
    /// hold.
    StateMachinesDeclared(BTreeSet<RegionName>),
    /// With [`Event::RegionChanged`]: the group continues the log of a state machine that had the
    /// voters of the control plane.
    StateMachineAdopted,
    /// With [`Event::RestartOverdue`]: the member has failed, and
    /// [is dormant](crate::cluster_state::ClusterState::is_dormant).
    Dormant {
        /// The members whose probes failed.
        reporters: Vec<NodeId>,
    },
    /// With [`Event::Restarted`]: the member was dormant.
    Returned {
        /// The member, which may be out of scope.
        member: Box<MemberInfo>,
        /// The neighborhood in which it has stayed.
        neighborhood: NeighborhoodId,
    },
    /// With [`Event::FeatureEnabled`] for `sites`, which was enabled before: an operator set how
    /// long a ship may be away.
    TimeAwayChanged {
        /// The name of the ship.
        site: SiteName,
        /// Zero: it has no such time.
        time: Duration,
    },
    /// With [`Event::MemberUpdated`], which changes nothing else: the member names this datacenter.
    DatacenterDeclared(HostDatacenter),
}

/// Why a membership ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LeaveReason {
    /// The member did not respond to direct probes.
    Failed {
        /// The members whose probes failed.
        reporters: Vec<NodeId>,
    },
    /// The member asked to leave.
    Requested,
    /// An operator evicted the member. Its key is revoked.
    Evicted,
}

/// The role of a member in the Raft group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum VotingStatus {
    /// The member is neither a voter nor a learner.
    None,
    /// The member receives the log but does not vote.
    Learner,
    /// The member votes and counts for the quorum.
    Voter,
}

/// An encoded event with its index, as it is stored and sent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogEvent {
    /// The position in the event log, from 1.
    pub index: Index,
    /// The time by the log clock, the encoded [`Event`], and its [`EventDetail`] if it has one.
    /// The chain hash is computed over these bytes.
    pub payload: Bytes,
}

impl LogEvent {
    /// Encodes an event for an index.
    pub fn new(index: Index, time: Timestamp, event: &Event) -> Self {
        LogEvent::with_detail(index, time, event, None)
    }

    /// Encodes an event and its detail for an index.
    pub fn with_detail(
        index: Index,
        time: Timestamp,
        event: &Event,
        detail: Option<&EventDetail>,
    ) -> Self {
        let mut payload = time.0.to_be_bytes().to_vec();
        codec::encode_into(event, &mut payload);
        if let Some(detail) = detail {
            codec::encode_into(detail, &mut payload);
        }
        // Nodes keep thousands of events.
        payload.shrink_to_fit();
        LogEvent {
            index,
            payload: payload.into(),
        }
    }

    /// Decodes the event.
    ///
    /// # Errors
    /// [`WireError`] if the payload is not an event of this version. The sender is at fault.
    pub fn event(&self) -> Result<Event, WireError> {
        self.event_and_detail().map(|(event, _)| event)
    }

    /// Decodes the event and its detail.
    ///
    /// # Errors
    /// As for [`LogEvent::event`].
    pub fn event_and_detail(&self) -> Result<(Event, Option<EventDetail>), WireError> {
        let (_, bytes) = self
            .payload
            .split_first_chunk::<TIME_LEN>()
            .ok_or(WireError::Malformed)?;
        if bytes.len() > EVENT_LIMIT {
            return Err(WireError::TooLarge {
                length: bytes.len(),
                limit: EVENT_LIMIT,
            });
        }
        let (event, length) = codec::decode_prefix::<Event, EVENT_LIMIT>(bytes)?;
        let detail = match (&event, &bytes[length..]) {
            (_, []) => None,
            (
                Event::CredentialsChanged(_)
                | Event::FeatureEnabled { .. }
                | Event::RestartOverdue { .. }
                | Event::Restarted { .. }
                | Event::Left { .. }
                | Event::MemberUpdated { .. }
                | Event::RegionChanged { .. }
                | Event::AbsentHostEvicted { .. },
                rest,
            ) => Some(codec::decode::<EventDetail, EVENT_LIMIT>(rest)?),
            (_, rest) => return Err(WireError::Trailing { extra: rest.len() }),
        };
        Ok((event, detail))
    }

    /// Whether the event has the detail [`EventDetail::EphemeralHostGone`].
    pub fn is_ephemeral_departure(&self) -> bool {
        matches!(
            self.event_and_detail(),
            Ok((_, Some(EventDetail::EphemeralHostGone)))
        )
    }

    /// When the event was committed, by the log clock.
    pub fn time(&self) -> Timestamp {
        self.payload
            .first_chunk()
            .map_or(Timestamp::default(), |time| {
                Timestamp(u64::from_be_bytes(*time))
            })
    }

    /// The chain hash after this event, given the hash before it.
    pub fn chain_after(&self, before: &Digest256) -> Digest256 {
        keys::hash(&[
            b"hivemind event 1\0",
            &before.0,
            &self.index.0.to_be_bytes(),
            &self.payload,
        ])
    }

    /// A dormant host is not among the members of a view. So for roles and applications, it leaves
    /// and joins like any other host that fails. Returns that event, or `None` if they see the
    /// event of the log.
    pub fn change_of_view(&self) -> Option<Event> {
        match self.event_and_detail().ok()? {
            (Event::RestartOverdue { node }, Some(EventDetail::Dormant { reporters })) => {
                Some(Event::Left {
                    node,
                    reason: LeaveReason::Failed { reporters },
                    listed: Vec::new(),
                })
            }
            (
                _,
                Some(EventDetail::Returned {
                    member,
                    neighborhood,
                }),
            ) => Some(Event::Joined {
                member: *member,
                neighborhood,
                supersedes: None,
                listed: Vec::new(),
            }),
            _ => None,
        }
    }
}

/// The chain hash before the first event.
pub(crate) fn chain_genesis(cluster: ClusterId, generation: u16, tag: u64) -> Digest256 {
    keys::hash(&[
        b"hivemind chain 1\0",
        &cluster.0.to_be_bytes(),
        &generation.to_be_bytes(),
        &tag.to_be_bytes(),
    ])
}

/// A voter's signed statement that the event log has a certain chain hash at an index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checkpoint {
    /// The id of the cluster.
    pub cluster: ClusterId,
    /// The epoch at `index`.
    pub epoch: Epoch,
    /// The index of the last event that it covers.
    pub index: Index,
    /// The chain hash after that event.
    pub chain: Digest256,
    /// The voter that signed it. It is a voter in the state at `index` or just before.
    pub voter: NodeId,
    /// The signature by the voter's key.
    pub signature: Signature,
}

impl Checkpoint {
    /// The hash that a voter signs for these values.
    pub fn digest(
        cluster: ClusterId,
        epoch: Epoch,
        index: Index,
        chain: &Digest256,
        voter: NodeId,
    ) -> Digest256 {
        Purpose::Checkpoint.digest(&codec::encode(&(cluster, epoch, index, chain, voter)))
    }

    /// The hash that the signature covers.
    pub fn signed_digest(&self) -> Digest256 {
        Checkpoint::digest(
            self.cluster,
            self.epoch,
            self.index,
            &self.chain,
            self.voter,
        )
    }
}
