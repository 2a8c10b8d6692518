//! Events of the cluster's event log.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

use super::members::VotingStatus;
use crate::model::Gap;
use crate::model::member_ref::MemberRef;

/// A page of consecutive events, oldest first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct EventPage {
    /// The events of this page.
    pub events: Vec<LoggedEvent>,
    /// Set if events are missing between `after` and the first event of the page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gap: Option<Gap>,
    /// The value of `after` for the next page. Missing if nothing has happened yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// Whether the next page already has events.
    pub more: bool,
}

/// An event with its position in the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct LoggedEvent {
    /// The position of the event, also its id in the stream.
    pub position: String,
    /// When it was committed, in milliseconds since 1970 by the clock of the voters. Missing for the first events of a cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time_ms: Option<u64>,
    /// What changed in the cluster.
    #[serde(flatten)]
    pub event: Event,
}

/// A change of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Event {
    /// A node became a member.
    Joined {
        /// The new member.
        member: MemberRef,
        /// The roles of the member.
        roles: Vec<String>,
        /// The neighborhood that it was assigned to.
        neighborhood: u32,
        /// The earlier membership of the same host, which ended with this event.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        replaces: Option<MemberRef>,
    },
    /// A membership ended.
    Left {
        /// The former member.
        member: MemberRef,
        /// Why it ended.
        reason: LeaveReason,
        /// The members that could not reach it, if it failed.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        reporters: Vec<MemberRef>,
    },
    /// A full neighborhood was split.
    NeighborhoodSplit {
        /// The neighborhood that was split.
        from: u32,
        /// The new neighborhood.
        into: u32,
        /// The members that moved to the new one.
        moved: Vec<MemberRef>,
    },
    /// Two small neighborhoods were merged.
    NeighborhoodsMerged {
        /// The neighborhood that was dissolved.
        from: u32,
        /// The neighborhood that took its members.
        into: u32,
        /// All members of the merged neighborhood.
        members: Vec<MemberRef>,
    },
    /// A member became a voter or learner, or lost its vote.
    VotingStatusChanged {
        /// The member that it concerns.
        member: MemberRef,
        /// Its new status.
        voting_status: VotingStatus,
    },
    /// A member announced a restart. Until the deadline it is not removed, even if it does not answer.
    Restarting {
        /// The member that it concerns.
        member: MemberRef,
        /// The deadline in milliseconds since 1970.
        until_ms: u64,
    },
    /// A member is back from its announced restart, from a failure as a voter, or from a reboot.
    Restarted {
        /// The member that it concerns.
        member: MemberRef,
    },
    /// A member did not return from its restart in time. From now on it counts as failed if it does not answer. Or a voter is down, and
    /// stays a member. Or a host has been down for so long that its sessions end; it may have left before.
    RestartOverdue {
        /// The member that it concerns.
        member: MemberRef,
    },
    /// A member has new addresses.
    AddressesChanged {
        /// The member that it concerns.
        member: MemberRef,
        /// The addresses where it listens.
        #[cfg_attr(feature = "schema", schemars(with = "Vec<String>"))]
        addresses: Vec<SocketAddr>,
    },
    /// Old events were removed from the log.
    EpochAdvanced {
        /// The number of the new epoch.
        number: u32,
        /// The first index that the log still has.
        floor: u64,
    },
    /// What a member may do with records was changed.
    GrantsChanged {
        /// The member that it concerns.
        member: MemberRef,
        /// All its grants.
        grants: Vec<String>,
    },
    /// Grants were switched on or off for the whole cluster.
    GrantsSwitched {
        /// Whether grants limit the access to records from now on.
        enabled: bool,
    },
    /// An API credential was created.
    CredentialCreated {
        /// The id of the credential.
        credential: String,
        /// The description of the credential.
        label: String,
        /// Its right: `read`, `write` or `admin`. Missing: only the grants.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        right: Option<String>,
        /// Its grants on records.
        #[serde(default)]
        grants: Vec<String>,
    },
    /// What an API credential allows was changed.
    CredentialChanged {
        /// The id of the credential.
        credential: String,
        /// Its right: `read`, `write` or `admin`. Missing: only the grants.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        right: Option<String>,
        /// Its grants on records.
        #[serde(default)]
        grants: Vec<String>,
    },
    /// An API credential was revoked.
    CredentialRevoked {
        /// The id of the credential.
        credential: String,
    },
    /// A join token was revoked.
    TokenRevoked {
        /// The id of the token.
        token: String,
    },
    /// An operator changed what an admitted host may do. If the grants of a member changed too, the event is `grants_changed`.
    PermissionsChanged {
        /// The host that it concerns.
        member: MemberRef,
    },
    /// A CA rotation began: all nodes trust the new CA in addition to the current one.
    CaAnnounced {
        /// SHA-256 of the new CA's public key, in hexadecimal.
        fingerprint: String,
    },
    /// A voter received the key of a CA. A new CA becomes the current one when a majority of the voters has its key.
    CaKeyHeld {
        /// The voter that has it.
        member: MemberRef,
    },
    /// The former CA is no longer trusted.
    CaRetired {},
    /// The recovery key was replaced.
    RecoveryKeyReplaced {},
    /// An operator has seen which changes the last recovery discarded.
    RecoveryAcknowledged {},
    /// An optional feature was enabled. Nodes without it can no longer join. For `timing`, the event repeats when the times change.
    FeatureEnabled {
        /// The name of the feature.
        feature: String,
    },
    /// A member was restarted with other settings, or another version.
    MemberUpdated {
        /// The member that it concerns.
        member: MemberRef,
        /// Its roles now.
        roles: Vec<String>,
        /// Whether it may become a voter now.
        voter_eligible: bool,
        /// The optional features that it supports now.
        features: Vec<String>,
    },
    /// An operator drained a member: clients do not get its services.
    Drained {
        /// The member that it concerns.
        member: MemberRef,
        /// Why, if the operator said so.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reason: Option<String>,
    },
    /// An operator put the services of a member back into the answers.
    Resumed {
        /// The member that it concerns.
        member: MemberRef,
    },
    /// A region was created, or its voters changed.
    RegionChanged {
        /// The name of the region.
        region: String,
        /// Its voters now. None while too few hosts take part in it.
        voters: Vec<MemberRef>,
    },
    /// A region was deleted with all its records.
    RegionDeleted {
        /// The name of the region.
        region: String,
    },
}

/// Why a membership ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum LeaveReason {
    /// The member failed: it did not answer.
    Failed,
    /// The member or an operator requested it.
    Requested,
    /// An operator evicted the member and revoked its key.
    Evicted,
}
