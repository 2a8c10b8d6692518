//! What a node knows about itself and its own membership.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{Epoch, NodeId, NodeName, Position, PublicKey};
use hivemind_types::settings::Settings;
use hivemind_types::wire::feature::FeatureName;
use hivemind_types::wire::member_info::RoleSpec;
use imbl::OrdSet;

use crate::context::Context;
use crate::storage::Identity;

/// The phase of a node's membership.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// The node writes its new start to disk. It sends nothing before that.
    Starting,
    /// The node requests to join.
    Joining,
    /// The node restarted, and asks whether it is still a member.
    Resuming,
    /// The node is a member.
    Member,
    /// The node is a member and requests a new snapshot of the cluster.
    Resyncing,
    /// The node has stopped for good.
    Stopped,
}

/// What a node tells others about itself. It does not change while the process runs.
#[derive(Clone, Debug)]
pub struct NodeProfile {
    /// The name of the host, unique in the cluster.
    pub name: NodeName,
    /// The addresses at which the node listens for peers, best first.
    pub addresses: Vec<SocketAddr>,
    /// The roles that the node runs.
    pub roles: Vec<RoleSpec>,
    /// Whether its application has asked for all members since the start.
    pub watches_members: bool,
    /// Whether the node may become a voter.
    pub voter_eligible: bool,
}

/// What a node knows about its own membership at the moment.
#[derive(Clone, Copy)]
pub struct OwnMembership<'a> {
    /// What the node tells others about itself.
    pub profile: &'a NodeProfile,
    /// Whether the node is a member, or on its way to become one.
    pub phase: Phase,
    /// The control plane does not seem to work.
    pub is_degraded: bool,
    /// `None` while the node knows no members: it has not joined yet, or its cache was lost.
    pub cluster_state: Option<&'a ClusterState>,
    /// The epoch that the node follows. After a recovery, it changes before the cluster state does.
    /// `None` before the first join is granted.
    pub epoch: Option<Epoch>,
    /// The last known position. If the cache was lost, only its epoch is known. `None` before the
    /// first join is granted.
    pub position: Option<Position>,
}

impl OwnMembership<'_> {
    /// Whether this member lost contact with the leader some time ago.
    pub(crate) fn has_lost_leader(&self) -> bool {
        self.phase == Phase::Member && self.is_degraded
    }

    /// The addresses that the cluster may know. A host of a ship tells them only once it is a
    /// member on a ship. Until then, other nodes, and all of an older version, would take them for
    /// addresses that they can reach.
    pub(crate) fn declared_addresses(&self, ctx: &Context<'_>) -> &[SocketAddr] {
        let is_aboard = ctx
            .settings
            .location()
            .is_some_and(|location| location.is_behind_nat);
        let is_known = self
            .cluster_state
            .is_some_and(|state| state.is_aboard(ctx.node));
        if is_aboard && !is_known {
            &[]
        } else {
            &self.profile.addresses
        }
    }

    /// Whether a cluster state belongs to the generation that this node follows.
    pub fn follows(&self, state: &ClusterState) -> bool {
        self.epoch
            .is_none_or(|epoch| epoch.history() == state.epoch().history())
    }

    /// Whether another node with this key is a voter, as far as this node knows. Its id may have
    /// changed since. The voters of a former generation do not count.
    pub(crate) fn is_known_voter(&self, key: &PublicKey, ctx: &Context<'_>) -> bool {
        let state = self.cluster_state.filter(|state| self.follows(state));
        let is_voter = state.is_some_and(|state| {
            state
                .member_by_key(key)
                .is_some_and(|member| state.is_voter(member.node))
        });
        is_voter && *key != ctx.keys.public()
    }
}

/// The features of a node, and its location if the cluster knows sites.
pub(crate) fn declared_features(settings: &Settings, has_sites: bool) -> BTreeSet<FeatureName> {
    settings
        .features
        .iter()
        .filter(|feature| has_sites || !feature.declares_location())
        .cloned()
        .collect()
}

/// Whether another node has left or failed, restarts, or does not respond to this node.
pub fn is_down(node: NodeId, state: &ClusterState, unreachable: &OrdSet<NodeId>) -> bool {
    !state.is_member(node) || state.restarting().contains_key(&node) || unreachable.contains(&node)
}

/// Whether a host of a ship has followed a recovery, but still has only the state from before. It
/// never voted, so it can fall back to that.
pub fn can_postpone_recovery(identity: &Identity, state: &ClusterState) -> bool {
    identity.recovered_by.is_some()
        && state.epoch().generation < identity.epoch.generation
        && state.is_aboard(identity.node)
}
