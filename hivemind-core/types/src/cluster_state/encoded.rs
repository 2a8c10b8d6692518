//! The serialized form of a cluster state.
//!
//! It contains each member once. The indexes by name and key are rebuilt when it is read, so a
//! sender cannot make them inconsistent.
//!
//! Features add parts after it: `credentials-2` the terms of credentials, `timing` the times and
//! the ties of hosts, `hosts-2` the hosts that are down, `sites` the preferred sites of leaders,
//! and `v0-1-3` the hosts of state machines.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};
use serde::de::value::MapAccessDeserializer;
use serde::de::{Error as _, MapAccess, SeqAccess, Visitor};
use serde::ser::SerializeTuple as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use thiserror::Error;

use super::absent_hosts::AbsentHosts;
use super::credentials::{CredentialAdditions, CredentialTable};
use super::datacenters::HostDatacenters;
use super::deleted_regions::DeletedRegions;
use super::host_ties::HostTies;
use super::local_knowledge::LocalKnowledge;
use super::region_sites::LeaderSites;
use super::state_machines::StateMachines;
use super::times_away::TimesAway;
use super::{
    ClusterState, MAX_LISTED_MEMBERS, MAX_MEMBER_LISTS, MemberList, Neighborhood,
    NeighborhoodLimits, NodeIdSet, Scope, TrustedCas,
};
use crate::ids::{ClusterId, GroupId, Index, NeighborhoodId, NodeId, Position, PublicKey};
use crate::time::Timestamp;
use crate::wire::access::{Credential, CredentialId, MAX_CREDENTIALS};
use crate::wire::event::VotingStatus;
use crate::wire::feature::{FeatureName, MAX_FEATURES};
use crate::wire::imbl_serde;
use crate::wire::member_info::MemberInfo;
use crate::wire::recovery::SignedRecovery;
use crate::wire::region::{MAX_CLUSTER_REGIONS, MAX_STATE_MACHINES, RegionInfo};

#[derive(Serialize, Deserialize)]
pub(super) struct EncodedClusterState {
    cluster: ClusterId,
    limits: NeighborhoodLimits,
    scope: Scope,
    position: Position,
    floor: Index,
    member_ids: NodeIdSet,
    members: Vec<Arc<MemberInfo>>,
    neighborhood_count: u32,
    #[serde(with = "imbl_serde::map")]
    neighborhoods: OrdMap<NeighborhoodId, Neighborhood>,
    #[serde(with = "imbl_serde::map")]
    raft_members: OrdMap<NodeId, VotingStatus>,
    #[serde(with = "imbl_serde::map")]
    restarting: OrdMap<NodeId, Timestamp>,
    listed: Vec<(MemberList, Vec<NodeId>)>,
    features: BTreeSet<FeatureName>,
    trust: TrustedCas,
    recovery_key: Option<PublicKey>,
    recovery: Option<SignedRecovery>,
    follow_until: Option<Timestamp>,
    regions: Vec<(GroupId, RegionInfo)>,
    last_region: GroupId,
    are_grants_on: bool,
    credentials: Vec<(CredentialId, Credential)>,
}

/// Why a serialized state is invalid. Its sender or the disk is at fault.
#[derive(Debug, Error)]
pub(super) enum InvalidStateError {
    #[error("two members have the same id, name or key")]
    DuplicateMember,
    #[error("members, neighborhoods and voters do not match")]
    Inconsistent,
    #[error("the neighborhood limits are invalid, or a subscriber list is too long")]
    Limits,
    #[error("two credentials have the same id or secret, or there are too many")]
    Credentials,
    #[error("there are too many features, or a member does not support an enabled one")]
    Features,
    #[error("a region is invalid or has the name of another one, or there are too many")]
    Regions,
    #[error(
        "the certificate authorities are inconsistent, or a node that is not a voter holds a key"
    )]
    TrustedCas,
    #[error("the position or floor is impossible")]
    Position,
}

/// The maximum index. It prevents overflows in calculations with positions.
const MAX_INDEX: Index = Index(1 << 60);

impl Serialize for ClusterState {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let encoded = EncodedClusterState::from(self.clone());
        let additions = [
            self.keeps_credential_terms(),
            self.keeps_ties(),
            self.keeps_absent_hosts(),
            self.keeps_sites(),
            self.has_rules_of_0_1_3(),
        ]
        .into_iter()
        .filter(|is_kept| *is_kept)
        .count();
        if additions == 0 {
            return encoded.serialize(serializer);
        }
        let mut parts = serializer.serialize_tuple(1 + additions)?;
        parts.serialize_element(&encoded)?;
        if self.keeps_credential_terms() {
            parts.serialize_element(&self.credentials.additions)?;
        }
        if self.keeps_ties() {
            parts.serialize_element(&(self.timing, &self.ties))?;
        }
        if self.keeps_absent_hosts() {
            parts.serialize_element(&self.absent)?;
        }
        if self.keeps_sites() {
            parts.serialize_element(&self.leader_sites)?;
        }
        if self.has_rules_of_0_1_3() {
            parts.serialize_element(&(
                &self.state_machines,
                &self.times_away,
                &self.datacenters,
            ))?;
        }
        parts.end()
    }
}

impl<'de> Deserialize<'de> for ClusterState {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_struct(
            "EncodedClusterState",
            &[
                "state",
                "credential_additions",
                "timing",
                "absent_hosts",
                "leader_sites",
                "state_machines",
            ],
            StateVisitor,
        )
    }
}

/// Reads a state, and then what its features add.
struct StateVisitor;

impl<'de> Visitor<'de> for StateVisitor {
    type Value = ClusterState;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a cluster state")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut parts: A) -> Result<ClusterState, A::Error> {
        let encoded: EncodedClusterState = parts
            .next_element()?
            .ok_or_else(|| A::Error::invalid_length(0, &self))?;
        let mut state = ClusterState::try_from(encoded).map_err(A::Error::custom)?;
        if state.keeps_credential_terms() {
            state.credentials.additions = parts
                .next_element()?
                .ok_or_else(|| A::Error::invalid_length(1, &self))?;
        }
        if state.keeps_ties() {
            let (timing, ties) = parts
                .next_element()?
                .ok_or_else(|| A::Error::invalid_length(2, &self))?;
            state.timing = timing;
            state.ties = ties;
        }
        if state.keeps_absent_hosts() {
            state.absent = parts
                .next_element()?
                .ok_or_else(|| A::Error::invalid_length(3, &self))?;
        }
        if state.keeps_sites() {
            state.leader_sites = parts
                .next_element()?
                .ok_or_else(|| A::Error::invalid_length(4, &self))?;
        }
        if state.has_rules_of_0_1_3() {
            let (state_machines, times_away, datacenters) = parts
                .next_element()?
                .ok_or_else(|| A::Error::invalid_length(5, &self))?;
            state.state_machines = state_machines;
            state.times_away = times_away;
            state.datacenters = datacenters;
        }
        if !state.has_valid_leader_sites() {
            return Err(A::Error::custom(InvalidStateError::Regions));
        }
        if let Some(timing) = state.timing {
            timing.check().map_err(A::Error::custom)?;
        }
        if !state.credentials.has_valid_additions() {
            return Err(A::Error::custom(InvalidStateError::Credentials));
        }
        Ok(state)
    }

    /// A state without additions, in a format that names its fields.
    fn visit_map<A: MapAccess<'de>>(self, fields: A) -> Result<ClusterState, A::Error> {
        let encoded = EncodedClusterState::deserialize(MapAccessDeserializer::new(fields))?;
        ClusterState::try_from(encoded).map_err(A::Error::custom)
    }
}

impl From<ClusterState> for EncodedClusterState {
    fn from(cluster_state: ClusterState) -> Self {
        let regions = cluster_state.encoded_regions();
        EncodedClusterState {
            cluster: cluster_state.cluster,
            limits: cluster_state.limits,
            scope: cluster_state.scope,
            position: cluster_state.position,
            floor: cluster_state.floor,
            member_ids: cluster_state.member_ids,
            members: cluster_state.members.values().cloned().collect(),
            neighborhood_count: cluster_state.neighborhood_count,
            neighborhoods: cluster_state.neighborhoods,
            raft_members: cluster_state.raft_members,
            restarting: cluster_state.restarting,
            listed: cluster_state
                .listed
                .into_iter()
                .map(|(list, listed)| (list, listed.into_iter().collect()))
                .collect(),
            features: cluster_state.features.into_iter().collect(),
            trust: cluster_state.trust,
            recovery_key: cluster_state.recovery_key,
            recovery: cluster_state.recovery,
            follow_until: cluster_state.follow_until,
            regions,
            last_region: cluster_state.last_region,
            are_grants_on: cluster_state.are_grants_on,
            credentials: cluster_state.credentials.active.into_iter().collect(),
        }
    }
}

impl TryFrom<EncodedClusterState> for ClusterState {
    type Error = InvalidStateError;

    fn try_from(mut encoded: EncodedClusterState) -> Result<Self, InvalidStateError> {
        let last = encoded.position.index;
        let floor = encoded.floor;
        if last > MAX_INDEX || floor == Index(0) || floor > last.next() {
            return Err(InvalidStateError::Position);
        }
        let count = encoded.members.len();
        let members: OrdMap<NodeId, Arc<MemberInfo>> = encoded
            .members
            .iter()
            .map(|member| (member.node, Arc::clone(member)))
            .collect();
        let names: OrdMap<_, _> = members
            .values()
            .map(|member| (member.name.clone(), member.node))
            .collect();
        let keys: OrdMap<_, _> = members
            .values()
            .map(|member| (member.key, member.node))
            .collect();
        if [members.len(), names.len(), keys.len()] != [count; 3] {
            return Err(InvalidStateError::DuplicateMember);
        }
        let lists_fit = encoded.listed.len() <= MAX_MEMBER_LISTS
            && encoded
                .listed
                .iter()
                .all(|(_, listed)| listed.len() <= MAX_LISTED_MEMBERS);
        if !encoded.limits.is_valid() || !lists_fit {
            return Err(InvalidStateError::Limits);
        }
        let credentials = checked_credentials(encoded.credentials)?;
        let lacks = |member: &Arc<MemberInfo>| !encoded.features.is_subset(&member.features);
        if encoded.features.len() > MAX_FEATURES || members.values().any(lacks) {
            return Err(InvalidStateError::Features);
        }
        let deleted_regions =
            DeletedRegions::extract(&mut encoded.regions).ok_or(InvalidStateError::Regions)?;
        let regions = checked_regions(encoded.regions, encoded.last_region)?;
        if !encoded.trust.is_valid(&encoded.raft_members) {
            return Err(InvalidStateError::TrustedCas);
        }
        let homes = if encoded.scope == Scope::All {
            encoded
                .neighborhoods
                .iter()
                .flat_map(|(id, neighborhood)| neighborhood.members.iter().map(|node| (*node, *id)))
                .collect()
        } else {
            OrdMap::new()
        };
        let cluster_state = ClusterState {
            cluster: encoded.cluster,
            limits: encoded.limits,
            scope: encoded.scope,
            position: encoded.position,
            floor: encoded.floor,
            member_ids: encoded.member_ids,
            eligible: members
                .values()
                .filter(|member| member.voter_eligible)
                .map(|member| member.node)
                .collect(),
            members,
            names,
            keys,
            neighborhoods: encoded.neighborhoods,
            homes,
            neighborhood_count: encoded.neighborhood_count,
            raft_members: encoded.raft_members,
            listed: encoded
                .listed
                .into_iter()
                .map(|(list, listed)| (list, OrdSet::from_iter(listed)))
                .collect(),
            restarting: encoded.restarting,
            credentials: CredentialTable {
                active: credentials,
                additions: CredentialAdditions::default(),
            },
            features: encoded.features.into_iter().collect(),
            trust: encoded.trust,
            recovery_key: encoded.recovery_key,
            recovery: encoded.recovery,
            follow_until: encoded.follow_until,
            regions,
            deleted_regions,
            last_region: encoded.last_region,
            are_grants_on: encoded.are_grants_on,
            timing: None,
            ties: HostTies::default(),
            absent: AbsentHosts::default(),
            leader_sites: LeaderSites::default(),
            state_machines: StateMachines::default(),
            times_away: TimesAway::default(),
            datacenters: HostDatacenters::default(),
            local: LocalKnowledge::default(),
        };
        if cluster_state.is_consistent() {
            Ok(cluster_state)
        } else {
            Err(InvalidStateError::Inconsistent)
        }
    }
}

/// Indexes the credentials. Their ids and their hashes must be unique.
fn checked_credentials(
    credentials: Vec<(CredentialId, Credential)>,
) -> Result<OrdMap<CredentialId, Credential>, InvalidStateError> {
    let count = credentials.len();
    let hashes: BTreeSet<_> = credentials
        .iter()
        .map(|(_, credential)| credential.hash)
        .collect();
    let credentials: OrdMap<_, _> = credentials.into_iter().collect();
    if count > MAX_CREDENTIALS || [credentials.len(), hashes.len()] != [count; 2] {
        return Err(InvalidStateError::Credentials);
    }
    Ok(credentials)
}

/// Indexes the regions. Their ids and their names must be unique.
fn checked_regions(
    regions: Vec<(GroupId, RegionInfo)>,
    last_region: GroupId,
) -> Result<OrdMap<GroupId, RegionInfo>, InvalidStateError> {
    let count = regions.len();
    let region_names: BTreeSet<_> = regions
        .iter()
        .map(|(_, region)| region.name.clone())
        .collect();
    let is_valid =
        |(group, region): &(GroupId, RegionInfo)| region.is_valid() && *group <= last_region;
    let are_valid = regions.iter().all(is_valid);
    let state_machines = regions
        .iter()
        .filter(|(group, _)| group.is_state_machine())
        .count();
    let are_too_many =
        state_machines > MAX_STATE_MACHINES || count - state_machines > MAX_CLUSTER_REGIONS;
    let regions: OrdMap<_, _> = regions.into_iter().collect();
    if are_too_many || [regions.len(), region_names.len()] != [count; 2] || !are_valid {
        return Err(InvalidStateError::Regions);
    }
    Ok(regions)
}

impl ClusterState {
    /// Whether members, neighborhoods, voters and lists are consistent: every mentioned node is a
    /// member in exactly one neighborhood, and the state contains the details of exactly the
    /// members in scope.
    fn is_consistent(&self) -> bool {
        let assigned = || {
            self.neighborhoods
                .values()
                .flat_map(|neighborhood| neighborhood.members.iter().copied())
        };
        let assigned_count = assigned().count();
        let all: OrdSet<NodeId> = assigned().collect();
        let in_regions = self.regions.values().flat_map(RegionInfo::members);
        let mentioned = assigned()
            .chain(self.raft_members.keys().copied())
            .chain(self.listed.values().flatten().copied());
        let mut mentioned = mentioned.chain(in_regions);
        let known = mentioned.all(|node| self.members.contains_key(&node))
            && self.restarting.keys().all(|&node| self.is_member(node));
        let all_in_scope = self
            .members
            .keys()
            .all(|&node| self.is_member(node) && self.is_in_scope(node));
        let complete = match self.scope {
            Scope::All => {
                let count = self.member_ids.len();
                [assigned_count, self.members.len()] == [count; 2]
                    && self.neighborhoods.len() == self.neighborhood_count as usize
            }
            Scope::Slice(of) => {
                self.neighborhoods.len() == 1 && all.contains(&of) && self.neighborhood_count > 0
            }
        };
        assigned_count == all.len() && assigned_count > 0 && known && all_in_scope && complete
    }
}

#[cfg(test)]
mod tests {
    use super::{ClusterState, EncodedClusterState};
    use crate::ids::Index;
    use crate::testing::fixture::bootstrap;

    #[test]
    fn the_encoding_of_cluster_states_is_as_released() {
        crate::testing::Format::new("cluster-state", crate::wire::PROTOCOL_VERSION)
            .with::<EncodedClusterState>("ClusterState")
            .assert_unchanged();
    }

    #[test]
    fn an_impossible_position_is_rejected() {
        let at = |index: u64, floor: u64| {
            let mut encoded = EncodedClusterState::from(bootstrap());
            encoded.position.index = Index(index);
            encoded.floor = Index(floor);
            ClusterState::try_from(encoded).is_ok()
        };
        assert!(at(0, 1) && at(7, 8));
        assert!(!at(u64::MAX, 1), "the next index would overflow");
        assert!(!at(7, 9), "the floor is above the next event");
        assert!(!at(7, 0), "the first index is 1");
    }
}
