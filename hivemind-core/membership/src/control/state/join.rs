//! Decides the command with which an enrolled node joins the cluster.

use hivemind_types::bounded_map::BoundedMap;
use hivemind_types::ids::{NodeId, PublicKey};
use hivemind_types::keys::{Keys, Purpose};
use hivemind_types::wire::codec;
use hivemind_types::wire::command::Refusal;
use hivemind_types::wire::event::Event;
use hivemind_types::wire::member_info::{
    JoinRequest, MAX_ADDRESSES, MAX_ROLES, MemberInfo, RoleSpec, SignedJoin,
};
use serde::{Deserialize, Serialize};

use super::{Decision, ReplicatedState, features, invalid};

/// The number of granted joins to remember, for nodes that retry their request.
const MAX_JOIN_GRANTS: usize = 4096;

/// The node ids that were assigned to joining nodes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct JoinGrants {
    /// The counter of the last assigned node id.
    pub(super) last_counter: u64,
    /// The node ids of granted joins, by key and nonce.
    pub(in crate::control) granted: BoundedMap<(PublicKey, u64), NodeId, MAX_JOIN_GRANTS>,
}

impl JoinGrants {
    pub(super) fn new(first: NodeId) -> Self {
        JoinGrants {
            last_counter: first.counter(),
            granted: BoundedMap::default(),
        }
    }

    /// The node id that a request received. Old requests are forgotten.
    pub(in crate::control) fn get(&self, key: PublicKey, nonce: u64) -> Option<NodeId> {
        self.granted.get(&(key, nonce)).copied()
    }

    /// Assigns the next node id.
    pub(in crate::control) fn next_id(&mut self, generation: u16) -> NodeId {
        self.last_counter += 1;
        NodeId::new(generation, self.last_counter)
    }

    fn grant(&mut self, request: &JoinRequest, generation: u16) -> NodeId {
        let node = self.next_id(generation);
        self.granted.insert((request.key, request.nonce), node);
        node
    }

    /// Whether this node id was assigned.
    pub(super) fn includes(&self, node: NodeId, generation: u16) -> bool {
        node.generation() < generation
            || (node.generation() == generation && node.counter() <= self.last_counter)
    }
}

/// Validates the signature and size of a join request without regard to the state. The leader does
/// this before it appends the command to the log.
///
/// # Errors
/// [`Refusal::Invalid`]. The joining node is at fault.
pub(in crate::control) fn validate_join(join: &SignedJoin, keys: &dyn Keys) -> Result<(), Refusal> {
    let request = &join.request;
    if request.addresses.len() > MAX_ADDRESSES {
        return invalid(format!(
            "the node has {} addresses, more than {MAX_ADDRESSES}",
            request.addresses.len()
        ));
    }
    validate_roles(&request.roles)?;
    features::validate_features(&request.features)?;
    let digest = Purpose::Join.digest(&codec::encode(request));
    if !keys.verify(&request.key, &digest, &join.signature) {
        return invalid("the signature does not match the key of the request");
    }
    Ok(())
}

/// Checks the number of roles and the size of their lists.
///
/// # Errors
/// [`Refusal::Invalid`]. The node is at fault.
pub(super) fn validate_roles(roles: &[RoleSpec]) -> Result<(), Refusal> {
    if !hivemind_types::wire::member_info::fit_one_host(roles.iter().map(|role| &role.name)) {
        return invalid(format!(
            "a host has at most {MAX_ROLES} regions and {MAX_ROLES} roles; move some to another host"
        ));
    }
    match roles.iter().find(|role| longest_list(role) > MAX_ROLES) {
        Some(role) => invalid(format!(
            "the role {} has a list with more than {MAX_ROLES} entries",
            role.name.as_str()
        )),
        None => Ok(()),
    }
}

fn longest_list(role: &RoleSpec) -> usize {
    [
        &role.requires,
        &role.bootstraps_from,
        &role.publishes,
        &role.subscribes,
    ]
    .iter()
    .map(|list| list.len())
    .max()
    .unwrap_or(0)
}

impl ReplicatedState {
    /// Adds a member. The order of the checks is part of the protocol: a revoked key is always
    /// refused, and a retried request succeeds even if its name would be refused now.
    pub(super) fn join(&mut self, join: &SignedJoin, keys: &dyn Keys) -> Decision {
        validate_join(join, keys)?;
        let request = &join.request;
        self.check_join_allowed(request)?;
        if self.join_grants.get(request.key, request.nonce).is_some() {
            return Ok(None);
        }
        features::require_enabled(&self.cluster_state, &request.features)?;
        let mut supersedes = self.membership_of(request);
        if let Some(owner) = self
            .cluster_state
            .member_by_name(&request.name)
            .filter(|owner| owner.key != request.key)
        {
            // Only its enrollment reserves the name of a host that is down.
            if !self.cluster_state.is_dormant(owner.node) || supersedes.is_some() {
                return Err(Refusal::NameInUse {
                    name: request.name.clone(),
                    owner: owner.key,
                });
            }
            supersedes = Some(owner.node);
        }
        if let Some(old) =
            supersedes.filter(|old| self.cluster_state.raft_members().contains_key(old))
        {
            return Err(Refusal::StillVoter { node: old });
        }
        let is_permitted = |roles, voter| {
            self.admission
                .require_enrollment(&request.key, &request.name, roles, voter)
                .is_ok()
        };
        let roles = request
            .roles
            .iter()
            .filter(|role| is_permitted(std::slice::from_ref(*role), false))
            .cloned()
            .collect();
        let voter_eligible = request.voter_eligible && is_permitted(&[], true);
        let features = self
            .admission
            .fixed_sites
            .at_join(&request.key, request.features.clone());
        features::validate_features(&features)?;
        let node = self
            .join_grants
            .grant(request, self.cluster_state.epoch().generation);
        let member = MemberInfo {
            node,
            name: request.name.clone(),
            key: request.key,
            addresses: request.addresses.clone(),
            address_seq: 0,
            first_joined: Default::default(),
            roles,
            voter_eligible,
            features,
            is_drained: self.admission.drained_keys.contains_key(&request.key),
            drain_reason: self
                .admission
                .drained_keys
                .get(&request.key)
                .cloned()
                .flatten(),
            grants: self.admission.grants_of(&request.key),
            joined: self.cluster_state.position().index.next(),
        };
        let listed = supersedes
            .map(|old| self.cluster_state.replacements_in_lists(old, None))
            .unwrap_or_default();
        Ok(Some(Event::Joined {
            member,
            neighborhood: self.cluster_state.next_neighborhood(),
            supersedes,
            listed,
        }))
    }

    pub(in crate::control) fn check_join_allowed(
        &self,
        request: &JoinRequest,
    ) -> Result<(), Refusal> {
        if self.admission.revoked_keys.contains(&request.key) {
            return Err(Refusal::Revoked);
        }
        if self.has_join_grant(request) {
            return Ok(());
        }
        // A member that forwarded an old request of this key could send it again. It must not
        // end the current membership.
        if let Some(node) = self
            .membership_of(request)
            .filter(|node| request.previous != Some(*node))
        {
            return Err(Refusal::StillMember { node });
        }
        // A host whose settings have more than it may do joins without that, and shows it as a
        // problem.
        self.admission
            .require_enrollment(&request.key, &request.name, &[], false)
    }

    /// The current membership of the request's key, which a join replaces.
    pub(in crate::control) fn membership_of(&self, request: &JoinRequest) -> Option<NodeId> {
        self.cluster_state
            .member_by_key(&request.key)
            .map(|member| member.node)
    }

    /// Whether the same request was granted before. In this case it does not end a membership.
    pub(in crate::control) fn has_join_grant(&self, request: &JoinRequest) -> bool {
        self.join_grants.get(request.key, request.nonce).is_some()
    }
}
