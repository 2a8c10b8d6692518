//! What a node knows about itself and its own membership.

use std::net::SocketAddr;

use super::status::Phase;
use crate::cluster_state::ClusterState;
use crate::context::Context;
use crate::ids::{Epoch, NodeName, Position, PublicKey};
use crate::wire::member_info::RoleSpec;

/// What a node tells others about itself. It does not change while the process runs.
#[derive(Clone, Debug)]
pub(super) struct NodeProfile {
    pub(super) name: NodeName,
    /// The addresses at which the node listens for peers, best first.
    pub(super) addresses: Vec<SocketAddr>,
    pub(super) roles: Vec<RoleSpec>,
    pub(super) voter_eligible: bool,
}

/// What a node knows about its own membership at the moment.
#[derive(Clone, Copy)]
pub(super) struct OwnMembership<'a> {
    pub(super) profile: &'a NodeProfile,
    pub(super) phase: Phase,
    /// The control plane does not seem to work.
    pub(super) is_degraded: bool,
    /// `None` while the node knows no members: it has not joined yet, or its cache was lost.
    pub(super) cluster_state: Option<&'a ClusterState>,
    /// The epoch that the node follows. After a recovery, it changes before the cluster state does. `None` before the first join is granted.
    pub(super) epoch: Option<Epoch>,
    /// The last known position. If the cache was lost, only its epoch is known. `None` before the first join is granted.
    pub(super) position: Option<Position>,
}

impl OwnMembership<'_> {
    /// Whether this member lost contact with the leader some time ago.
    pub(super) fn has_lost_leader(&self) -> bool {
        self.phase == Phase::Member && self.is_degraded
    }

    /// Whether a cluster state belongs to the generation that this node follows.
    pub(super) fn follows(&self, state: &ClusterState) -> bool {
        self.epoch.is_none_or(|epoch| epoch.history() == state.epoch().history())
    }

    /// Whether another node with this key is a voter, as far as this node knows. Its id may have changed since. The voters of a former
    /// generation do not count.
    pub(super) fn is_known_voter(&self, key: &PublicKey, ctx: &Context<'_>) -> bool {
        let state = self.cluster_state.filter(|state| self.follows(state));
        let is_voter = state.is_some_and(|state| state.member_by_key(key).is_some_and(|member| state.is_voter(member.node)));
        is_voter && *key != ctx.keys.public()
    }
}
