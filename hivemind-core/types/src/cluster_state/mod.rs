//! The cluster state: the result of applying all events of the event log.
//!
//! The control plane and every node's view use this same type, so they always agree on the meaning
//! of an event.
//!
//! Voters, subscribers and the hosts of regions hold the complete state ([`Scope::All`]). Every
//! other node holds a [slice](Scope::Slice): the details of the members in its own neighborhood, of
//! the voters and of the [listed members](MemberList). Of all others it only knows the ids. A slice
//! depends only on the position and the neighborhood. Any neighbor can therefore provide the state
//! of a new member.

mod absent_hosts;
mod apply_event;
mod chunked_encoding;
mod credentials;
mod datacenters;
mod deleted_regions;
mod encoded;
mod host_ties;
#[cfg(feature = "injected-bugs")]
mod injected_bug;
mod local_knowledge;
mod local_regions;
mod node_id_set;

mod region_sites;
mod replay;
mod sites;
mod slice;
mod state_machines;
mod times_away;
mod trusted_cas;

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};
use serde::{Deserialize, Serialize};

pub use self::absent_hosts::AbsentHost;
use self::absent_hosts::AbsentHosts;
pub use self::apply_event::ApplyEventError;
pub use self::chunked_encoding::{ClusterStateCursor, put_entries};
pub use self::credentials::{CredentialTable, KnownCredential, SecretStatus};
use self::datacenters::HostDatacenters;
use self::deleted_regions::DeletedRegions;
use self::host_ties::HostTies;
use self::local_knowledge::LocalKnowledge;
pub use self::node_id_set::NodeIdSet;
use self::region_sites::LeaderSites;
use self::state_machines::StateMachines;
use self::times_away::TimesAway;
pub use self::trusted_cas::TrustedCas;
use crate::codec::feature_hold;
use crate::ids::{
    ClusterId, Digest256, Epoch, GroupId, Index, NeighborhoodId, NodeId, NodeName, Position,
    PublicKey, SectionKind,
};
use crate::time::Timestamp;
use crate::wire::access::{Credential, CredentialId};
use crate::wire::command::Refusal;
use crate::wire::control_operation::ControlOperation;
use crate::wire::event::{VotingStatus, chain_genesis};
use crate::wire::feature::{self, FeatureName};
use crate::wire::grants::{Grants, Right};
use crate::wire::imbl_serde;
use crate::wire::member_info::{MemberInfo, RoleSpec};
use crate::wire::recovery::{Recovery, SignedRecovery};
use crate::wire::region::{RegionInfo, RegionName};
use crate::wire::timing::Timing;

/// The maximum number of members in a [`MemberList`].
pub const MAX_LISTED_MEMBERS: usize = 8;
/// The maximum number of [`MemberList`]s.
pub(crate) const MAX_MEMBER_LISTS: usize = 128;

/// The first event of a generation has an index this much above the last one of the former
/// generation. So its index is higher than that of any event that the former voters may have
/// committed.
const GENERATION_STEP: u64 = 1 << 32;

/// The entry in `restarting` of a voter or learner that failed.
const FAILED: Timestamp = Timestamp(0);
/// The restart deadline of a member that is [partitioned](ClusterState::is_cut_off). All later
/// times are real ones.
const CUT_OFF: Timestamp = Timestamp(1);

/// A list of members that every node knows, whatever its scope. So a host finds its subscribers,
/// and a new node the roles that it depends on.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum MemberList {
    /// Members that subscribe to this section kind, except those behind NAT: hosts cannot send
    /// their configs to these.
    Subscribers(SectionKind),
    /// Members that perform the role with this name.
    Role(SectionKind),
}

impl MemberList {
    /// The lists that `member` belongs to.
    fn of(member: &MemberInfo) -> impl Iterator<Item = MemberList> + '_ {
        let subscribers = |role: &RoleSpec| {
            if member.is_behind_nat() {
                return Vec::new();
            }
            role.subscribes
                .iter()
                .cloned()
                .map(MemberList::Subscribers)
                .collect::<Vec<_>>()
        };
        member.roles.iter().flat_map(move |role| {
            subscribers(role)
                .into_iter()
                .chain([MemberList::Role(role.name.clone())])
        })
    }
}

/// A group of members that probe each other.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Neighborhood {
    /// The index of the event that created it. 0 for the first neighborhood of the cluster.
    pub created: Index,
    /// The ids of its members.
    #[serde(with = "imbl_serde::set")]
    pub members: OrdSet<NodeId>,
}

/// The size limits of neighborhoods. Set when the cluster is bootstrapped, since all voters must
/// split neighborhoods alike.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NeighborhoodLimits {
    /// The maximum number of members: 4 to [`NeighborhoodLimits::MAX`]. A full neighborhood is
    /// split.
    pub max_members: u16,
    /// A neighborhood with fewer members is merged with another one, if the result stays well below
    /// `max_members`. At most a quarter of `max_members`.
    pub min_members: u16,
}

impl NeighborhoodLimits {
    /// The largest permitted value of `max_members`. SWIM was designed and measured for up to 48
    /// members.
    pub const MAX: u16 = 48;

    /// The maximum size of a merged neighborhood. It leaves room for a few joins before the next
    /// split.
    pub fn merged(self) -> usize {
        usize::from(self.max_members) * 5 / 6
    }

    fn is_valid(self) -> bool {
        (4..=Self::MAX).contains(&self.max_members)
            && self.min_members >= 1
            && self.min_members <= self.max_members / 4
    }
}

impl Default for NeighborhoodLimits {
    fn default() -> Self {
        NeighborhoodLimits {
            max_members: Self::MAX,
            min_members: 12,
        }
    }
}

/// The members whose details a cluster state contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Scope {
    /// All members of the cluster.
    All,
    /// The members in the neighborhood of this member, the voters and learners, the voters of
    /// regions, the subscribers of its site, and the members of each [`MemberList`].
    Slice(NodeId),
}

impl Scope {
    /// Whether `node` may hold a state with this scope: the complete one, or its own slice.
    pub fn is_valid_for(self, node: NodeId) -> bool {
        match self {
            Scope::All => true,
            Scope::Slice(of) => of == node,
        }
    }
}

/// The state of the cluster at a position of the event log. Clones share memory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterState {
    cluster: ClusterId,
    limits: NeighborhoodLimits,
    scope: Scope,
    position: Position,
    floor: Index,
    member_ids: NodeIdSet,
    /// The members in scope.
    members: OrdMap<NodeId, Arc<MemberInfo>>,
    names: OrdMap<NodeName, NodeId>,
    keys: OrdMap<PublicKey, NodeId>,
    /// The members in scope that may vote.
    eligible: OrdSet<NodeId>,
    /// All neighborhoods, or in a slice only the node's own.
    neighborhoods: OrdMap<NeighborhoodId, Neighborhood>,
    /// The neighborhood of each member. Empty in a slice.
    homes: OrdMap<NodeId, NeighborhoodId>,
    neighborhood_count: u32,
    raft_members: OrdMap<NodeId, VotingStatus>,
    listed: OrdMap<MemberList, OrdSet<NodeId>>,
    restarting: OrdMap<NodeId, Timestamp>,
    /// In every scope, since every node authenticates its own API requests.
    credentials: CredentialTable,
    /// The enabled features, in every scope.
    features: OrdSet<FeatureName>,
    trust: TrustedCas,
    /// In every scope, since each node decides itself whether to follow a new generation.
    recovery_key: Option<PublicKey>,
    recovery: Option<SignedRecovery>,
    /// The deadline in `restarting` of the members that have not followed the current generation
    /// yet.
    follow_until: Option<Timestamp>,
    /// The regions that operators created, in every scope.
    regions: OrdMap<GroupId, RegionInfo>,
    deleted_regions: DeletedRegions,
    /// The Raft group of the last region that was created.
    last_region: GroupId,
    /// In every scope, since each node checks the reads of its own caches of tables.
    are_grants_on: bool,
    /// In every scope, since each node detects failures.
    timing: Option<Timing>,
    /// Empty in a slice.
    ties: HostTies,
    /// Empty in a slice.
    absent: AbsentHosts,
    leader_sites: LeaderSites,
    state_machines: StateMachines,
    times_away: TimesAway,
    datacenters: HostDatacenters,
    /// Empty outside of a view.
    pub(crate) local: LocalKnowledge,
}

impl ClusterState {
    /// The state of a new cluster, whose first member is its only voter. All features of this build
    /// are enabled, if the first member supports them.
    pub fn bootstrap(
        cluster: ClusterId,
        epoch: Epoch,
        limits: NeighborhoodLimits,
        first: MemberInfo,
    ) -> Self {
        let node = first.node;
        let limits = if limits.is_valid() {
            limits
        } else {
            NeighborhoodLimits::default()
        };
        let mut cluster_state = ClusterState {
            cluster,
            limits,
            scope: Scope::All,
            position: Position {
                epoch,
                index: Index(0),
                chain: chain_genesis(cluster, epoch.generation, epoch.tag),
            },
            floor: Index(1),
            member_ids: [node].into_iter().collect(),
            names: OrdMap::new(),
            keys: OrdMap::new(),
            eligible: OrdSet::new(),
            members: OrdMap::new(),
            neighborhoods: OrdMap::unit(
                NeighborhoodId(0),
                Neighborhood {
                    created: Index(0),
                    members: OrdSet::unit(node),
                },
            ),
            homes: OrdMap::unit(node, NeighborhoodId(0)),
            neighborhood_count: 1,
            raft_members: OrdMap::unit(node, VotingStatus::Voter),
            listed: OrdMap::new(),
            restarting: OrdMap::new(),
            credentials: CredentialTable::default(),
            features: feature::known()
                .into_iter()
                .filter(|feature| first.features.contains(feature))
                .collect(),
            trust: TrustedCas::default(),
            recovery_key: None,
            recovery: None,
            follow_until: None,
            regions: OrdMap::new(),
            deleted_regions: DeletedRegions::default(),
            last_region: GroupId::CONTROL,
            are_grants_on: true,
            timing: None,
            ties: HostTies::default(),
            absent: AbsentHosts::default(),
            leader_sites: LeaderSites::default(),
            state_machines: StateMachines::default(),
            times_away: TimesAway::default(),
            datacenters: HostDatacenters::default(),
            local: LocalKnowledge::default(),
        };
        cluster_state.add_to_lists(&first);
        cluster_state
            .insert_member(first)
            .expect("a new cluster has no other names and keys");
        cluster_state
    }

    /// Sets the public recovery key of a new cluster.
    pub fn with_recovery_key(self, recovery_key: Option<PublicKey>) -> ClusterState {
        ClusterState {
            recovery_key,
            ..self
        }
    }

    /// Begins a new generation after the last event. The other members count as restarting until
    /// `follow_until`.
    pub fn begin_generation(&mut self, recovery: SignedRecovery, follow_until: Timestamp) {
        let epoch = recovery.recovery.epoch;
        let generations = u64::from(
            epoch
                .generation
                .saturating_sub(self.position.epoch.generation)
                .max(1),
        );
        let index = Index(self.position.index.0 + GENERATION_STEP * generations);
        self.position = Position {
            epoch,
            index,
            chain: chain_genesis(self.cluster, epoch.generation, epoch.tag),
        };
        self.floor = index.next();
        // A region that had no voters yet may have started after the last event. Other first voters
        // would begin a second history under its id. A state machine stays if a host holds its
        // replica. The control plane gives it a new id.
        let stays = |(group, region): &(GroupId, RegionInfo)| {
            !region.reported.is_empty() || (group.is_state_machine() && !region.leaving.is_empty())
        };
        self.regions = self.regions.clone().into_iter().filter(stays).collect();
        self.state_machines.following = self
            .state_machines
            .following
            .clone()
            .into_iter()
            .filter(|(name, _)| self.is_state_machine(name))
            .collect();
        self.last_region = GroupId::before_regions(epoch.generation);
        self.recovery = Some(recovery);
        self.follow_until = Some(follow_until);
    }

    /// Whether a recovery keeps the events of this state's generation, up to some index.
    pub fn is_continued_by(&self, recovery: &Recovery) -> bool {
        recovery.last.0 / GENERATION_STEP == self.position.index.0 / GENERATION_STEP
    }

    /// Replaces what depends on the order of earlier events: the chain hash, and the choice of the
    /// listed members.
    pub fn forget_history(&mut self, chain: Digest256) {
        self.position.chain = chain;
        self.listed.clear();
        for member in self.members.clone().values() {
            self.add_to_lists(member);
        }
    }

    /// The public recovery key. `None` if the cluster has none.
    pub fn recovery_key(&self) -> Option<PublicKey> {
        self.recovery_key
    }

    /// How the current generation began. `None` in the first one.
    pub fn recovery(&self) -> Option<&SignedRecovery> {
        self.recovery.as_ref()
    }

    /// The id of the cluster.
    pub fn cluster(&self) -> ClusterId {
        self.cluster
    }

    /// The size limits of neighborhoods.
    pub fn limits(&self) -> NeighborhoodLimits {
        self.limits
    }

    /// The members whose details this state contains.
    pub fn scope(&self) -> Scope {
        self.scope
    }

    /// Whether the state contains the details of all members.
    pub fn is_full(&self) -> bool {
        self.scope == Scope::All
    }

    /// The position of the event log that the state reflects.
    pub fn position(&self) -> Position {
        self.position
    }

    /// The epoch at the state's position.
    pub fn epoch(&self) -> Epoch {
        self.position.epoch
    }

    /// The first index that is still in the event log.
    pub fn floor(&self) -> Index {
        self.floor
    }

    /// The ids of all members, in every scope.
    pub fn member_ids(&self) -> &NodeIdSet {
        &self.member_ids
    }

    /// Whether `node` is a member, in every scope.
    pub fn is_member(&self, node: NodeId) -> bool {
        self.member_ids.contains(node)
    }

    /// The members in scope, by id.
    pub fn members(&self) -> &OrdMap<NodeId, Arc<MemberInfo>> {
        &self.members
    }

    /// The member with this id, if it is in scope.
    pub fn member(&self, node: NodeId) -> Option<&Arc<MemberInfo>> {
        self.members.get(&node)
    }

    /// Whether a member is in scope, and [behind NAT](MemberInfo::is_behind_nat).
    pub fn is_behind_nat(&self, node: NodeId) -> bool {
        self.member(node)
            .is_some_and(|member| member.is_behind_nat())
    }

    /// The member with this id. Only for a complete state.
    ///
    /// # Errors
    /// [`Refusal::NotAMember`].
    pub fn require_member(&self, node: NodeId) -> Result<&MemberInfo, Refusal> {
        self.member(node)
            .map(AsRef::as_ref)
            .ok_or(Refusal::NotAMember { node })
    }

    /// The member with this name, if it is in scope.
    pub fn member_by_name(&self, name: &NodeName) -> Option<&Arc<MemberInfo>> {
        self.names.get(name).and_then(|node| self.members.get(node))
    }

    /// The member with this key, if it is in scope.
    pub fn member_by_key(&self, key: &PublicKey) -> Option<&Arc<MemberInfo>> {
        self.keys.get(key).and_then(|node| self.members.get(node))
    }

    /// The keys of the members in scope, in ascending order.
    pub fn member_keys(&self) -> impl Iterator<Item = &PublicKey> {
        self.keys.keys()
    }

    /// The members in scope that may vote, by id.
    pub fn eligible(&self) -> impl Iterator<Item = NodeId> {
        self.eligible.iter().copied()
    }

    /// The neighborhoods by id. A slice contains only the node's own.
    pub fn neighborhoods(&self) -> &OrdMap<NeighborhoodId, Neighborhood> {
        &self.neighborhoods
    }

    /// The number of all neighborhoods, in every scope.
    pub fn neighborhood_count(&self) -> u32 {
        self.neighborhood_count
    }

    /// Into how many groups the members must split, so that one group needs at most half of the
    /// connections of a voter.
    pub fn turns_at_voters(&self) -> u64 {
        1 + self.member_ids.len() as u64 / 256
    }

    /// The neighborhood of a member. A slice only knows it for the node's own neighbors.
    pub fn neighborhood_of(&self, node: NodeId) -> Option<(NeighborhoodId, &Neighborhood)> {
        let id = if self.is_full() {
            *self.homes.get(&node)?
        } else {
            self.neighborhoods.get_min()?.0
        };
        Some((
            id,
            self.neighborhoods
                .get(&id)
                .filter(|neighborhood| neighborhood.members.contains(&node))?,
        ))
    }

    /// The neighborhood for the next new member: the smallest one. If several have the same size,
    /// the one with the lowest id.
    pub fn next_neighborhood(&self) -> NeighborhoodId {
        let least = self
            .neighborhoods
            .iter()
            .min_by_key(|(id, neighborhood)| (neighborhood.members.len(), **id));
        *least.expect("there is always at least one neighborhood").0
    }

    /// The voters and learners of the Raft group. Their details are in every scope.
    pub fn raft_members(&self) -> &OrdMap<NodeId, VotingStatus> {
        &self.raft_members
    }

    /// The voters, by id. During a joint configuration change, these are the old and the new ones.
    pub fn voters(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.raft_members()
            .iter()
            .filter(|(_, status)| **status == VotingStatus::Voter)
            .map(|(node, _)| *node)
    }

    /// Whether `node` is a voter.
    pub fn is_voter(&self, node: NodeId) -> bool {
        self.raft_members.get(&node) == Some(&VotingStatus::Voter)
    }

    /// Whether `node` is a voter, a learner, or neither.
    pub fn voting_status(&self, node: NodeId) -> VotingStatus {
        self.raft_members
            .get(&node)
            .copied()
            .unwrap_or(VotingStatus::None)
    }

    /// The learners, by id.
    pub fn learners(&self) -> impl Iterator<Item = NodeId> {
        self.raft_members
            .iter()
            .filter(|(_, status)| **status == VotingStatus::Learner)
            .map(|(&node, _)| node)
    }

    /// Members that subscribe to a section kind, at most [`MAX_LISTED_MEMBERS`]. Their details are
    /// in every scope.
    pub fn listed_subscribers(&self, kind: &SectionKind) -> impl Iterator<Item = NodeId> + use<'_> {
        self.listed
            .get(&MemberList::Subscribers(kind.clone()))
            .into_iter()
            .flatten()
            .copied()
    }

    /// Members that perform a role, at most [`MAX_LISTED_MEMBERS`]. Their details are in every
    /// scope.
    pub fn performers(&self, role: &SectionKind) -> impl Iterator<Item = &Arc<MemberInfo>> {
        let listed = self
            .listed
            .get(&MemberList::Role(role.clone()))
            .into_iter()
            .flatten();
        listed.filter_map(|node| self.members.get(node))
    }

    /// The roles that a member's roles require and that no member performs. Each is paired with the
    /// role that requires it.
    pub fn missing_roles<'a>(
        &'a self,
        member: &'a MemberInfo,
    ) -> impl Iterator<Item = (&'a SectionKind, &'a SectionKind)> {
        let required = member
            .roles
            .iter()
            .flat_map(|role| role.requires.iter().map(|required| (required, &role.name)));
        // A full table of lists says nothing about a role without a list.
        required.filter(|(required, _)| {
            self.has_capacity_for_list(&MemberList::Role(SectionKind::clone(required)))
                && self.performers(required).next().is_none()
        })
    }

    /// Each region has a role. These get only half of the lists, or hosts would not find the
    /// subscribers that join a large fleet.
    fn has_capacity_for_list(&self, list: &MemberList) -> bool {
        let is_of_region =
            matches!(list, MemberList::Role(role) if RegionName::of_role(role).is_some());
        let limit = if is_of_region && self.has_rules_of_0_1_3() {
            MAX_MEMBER_LISTS / 2
        } else {
            MAX_MEMBER_LISTS
        };
        self.listed.len() < limit
    }

    /// All lists of members.
    pub fn member_lists(&self) -> &OrdMap<MemberList, OrdSet<NodeId>> {
        &self.listed
    }

    /// The members that announced a restart, in every scope, with the latest time of their return.
    /// The time is 0 for voters that failed, and 1 for members that are partitioned.
    pub fn restarting(&self) -> &OrdMap<NodeId, Timestamp> {
        &self.restarting
    }

    /// The created regions by Raft group, in every scope. The details of their members too. The
    /// content of each is records, or a [state machine](GroupId::is_state_machine).
    pub fn regions(&self) -> &OrdMap<GroupId, RegionInfo> {
        &self.regions
    }

    /// The region with this name, and its Raft group. `None` for [`RegionName::GLOBAL`], which has
    /// no entry.
    pub fn region(&self, name: &RegionName) -> Option<(GroupId, &RegionInfo)> {
        self.regions
            .iter()
            .find(|(_, region)| region.name == *name)
            .map(|(&group, region)| (group, region))
    }

    /// The Raft group for the next region. `None` if too many were created.
    pub fn next_region(&self) -> Option<GroupId> {
        GroupId::next_region(self.last_region, self.epoch().generation)
    }

    /// Whether any Raft group of a region may have ended.
    pub fn has_deleted_regions(&self) -> bool {
        self.epoch().generation > 1 || self.last_region.region_number() > self.regions.len() as u64
    }

    /// Whether a region got this Raft group after the position of this state.
    pub fn is_older_than_region(&self, group: GroupId) -> bool {
        group > self.last_region
    }

    /// Whether a member may bring a replica of a region into the cluster: it takes part in the
    /// region, or is a voter of the cluster.
    pub fn may_have_region(&self, node: NodeId, name: &RegionName) -> bool {
        self.raft_members.contains_key(&node)
            || self.has_role(node, name)
            || (self.has_installed(node, name) && self.may_hold(node, name))
    }

    /// Whether [`ControlOperation::RecoverRegion`] accepts a member. A recovery of the cluster may
    /// have discarded the event that made it a voter.
    pub fn may_recover_region(&self, node: NodeId, region: &RegionInfo) -> bool {
        region.has_member(node) || (self.takes_part(node, &region.name) && self.recovery.is_some())
    }

    /// Whether a member may report a running Raft group that a recovery of the cluster has
    /// forgotten. It may replace only an earlier group.
    pub fn may_adopt_region(&self, node: NodeId, name: &RegionName, group: GroupId) -> bool {
        let is_earlier = group.is_created_region()
            && group.slot_number().is_none()
            && group.generation() < self.epoch().generation;
        let has_ended =
            self.is_deleted_region(name, group) || self.may_be_deleted_region(name, group);
        let is_latest = self.region(name).is_none_or(|(known, _)| known <= group) && !has_ended;
        let is_unused = self
            .regions
            .get(&group)
            .is_none_or(|region| region.name == *name);
        let has_same_content = self
            .region(name)
            .is_none_or(|(known, _)| known.is_state_machine() == group.is_state_machine());
        // Version 0.1.2 would take a state machine for records.
        let is_understood = !group.is_state_machine() || self.has_rules_of_0_1_3();
        is_earlier
            && is_latest
            && is_unused
            && has_same_content
            && is_understood
            && self.may_have_region(node, name)
    }

    /// The credentials for the API, in every scope. At most
    /// [`MAX_CREDENTIALS`](crate::wire::access::MAX_CREDENTIALS). An expired one leaves this map
    /// when the leader has written that to the log.
    pub fn credentials(&self) -> &OrdMap<CredentialId, Credential> {
        &self.credentials.active
    }

    /// The credentials with their terms, including recently expired ones. In every scope.
    pub fn credential_table(&self) -> &CredentialTable {
        &self.credentials
    }

    /// The credential whose secret has this SHA-256 hash. It knows only the ends that the log has:
    /// to authorize a request, use [`CredentialTable::find_valid`].
    pub fn credential_of(&self, hash: &Digest256) -> Option<(CredentialId, &Credential)> {
        self.credentials
            .find_valid(hash, Timestamp::default())
            .map(|known| (known.id, known.credential))
    }

    /// Whether grants limit the access to records. If not, every member and every credential may do
    /// everything with them.
    pub fn are_grants_on(&self) -> bool {
        self.are_grants_on
    }

    /// Whether a member or credential with these grants has a permission on a stream.
    pub fn allows(&self, grants: &Grants, right: Right, region: &str, stream: &str) -> bool {
        !self.are_grants_on || grants.allow(right, region, stream)
    }

    /// The enabled optional features, in every scope. At most
    /// [`MAX_FEATURES`](crate::wire::feature::MAX_FEATURES).
    pub fn features(&self) -> &OrdSet<FeatureName> {
        &self.features
    }

    /// Whether an operator holds a feature back, in every scope.
    pub fn is_held(&self, feature: &FeatureName) -> bool {
        self.credentials.is_active(feature_hold::id(feature))
    }

    /// Refuses to enable a feature that is held back, and to hold back one that is enabled.
    pub fn hold_conflict(&self, operation: &ControlOperation) -> Option<Refusal> {
        let reason = match operation {
            ControlOperation::EnableFeature { feature }
                if self.is_held(feature) && !self.features.contains(feature) =>
            {
                format!(
                    "the feature {feature} is held back; first run `hivemind features release {feature}`"
                )
            }
            ControlOperation::HoldFeature { feature } if self.features.contains(feature) => {
                format!("the feature {feature} is enabled, which cannot be undone")
            }
            _ => return None,
        };
        Some(Refusal::Invalid { reason })
    }

    /// Whether the feature with this name is enabled.
    pub fn has_feature(&self, name: &str) -> bool {
        self.features.iter().any(|feature| feature.as_str() == name)
    }

    /// Whether the cluster has enabled all features up to version 0.1.5. The leader of the control
    /// plane does that as soon as it runs this version.
    pub fn has_passed_gate(&self) -> bool {
        feature::has_passed_gate(&|name| self.has_feature(name))
    }

    /// The enabled features that are not in `supported`.
    pub fn lacking<'a>(
        &'a self,
        supported: &'a BTreeSet<FeatureName>,
    ) -> impl Iterator<Item = FeatureName> + 'a {
        self.features
            .iter()
            .filter(|feature| !supported.contains(*feature))
            .cloned()
    }

    /// Whether a member announced a restart that is not overdue at a time of the log clock.
    pub fn is_restarting(&self, node: NodeId, at: Timestamp) -> bool {
        self.restarting_until(node).is_some_and(|until| until > at)
    }

    /// Any member that announced a restart, and has not returned.
    pub fn first_restarting(&self) -> Option<NodeId> {
        self.restarting
            .iter()
            .find(|(_, until)| **until > CUT_OFF)
            .map(|(&node, _)| node)
    }

    /// Whether a member has not followed the current generation yet. It counts as restarting,
    /// although it announced no restart.
    pub fn is_awaited(&self, node: NodeId) -> bool {
        self.follow_until.is_some() && self.restarting_until(node) == self.follow_until
    }

    /// Whether a member was a voter that the last recovery gave up. If it returns, it joins again.
    pub fn is_lost_voter(&self, node: NodeId) -> bool {
        let recovery = self.recovery.as_ref().map(|signed| &signed.recovery);
        let lost = |recovery: &Recovery, member: &MemberInfo| {
            member.joined <= recovery.last
                && recovery
                    .lost_voters
                    .iter()
                    .any(|(key, _)| *key == member.key)
        };
        recovery
            .zip(self.member(node))
            .is_some_and(|(recovery, member)| lost(recovery, member))
    }

    /// The latest time at which a member returns from its announced restart, in every scope.
    pub fn restarting_until(&self, node: NodeId) -> Option<Timestamp> {
        self.restarting
            .get(&node)
            .copied()
            .filter(|until| *until > CUT_OFF)
    }

    /// Whether a voter or learner of any Raft group has failed, and stays a member until it is
    /// replaced. Also true for a member that [is partitioned](ClusterState::is_cut_off). In every
    /// scope.
    pub fn has_failed(&self, node: NodeId) -> bool {
        self.restarting
            .get(&node)
            .is_some_and(|until| *until <= CUT_OFF)
    }

    /// The members for which [`ClusterState::has_failed`] is true.
    pub fn failed(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.restarting
            .iter()
            .filter(|(_, until)| **until <= CUT_OFF)
            .map(|(&node, _)| node)
    }
}
