//! Decides commands in which a member reports a restart, or a change of itself.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::NodeId;
use hivemind_types::member_watch;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::command::{MAX_RESTART_GRACE, Refusal};
use hivemind_types::wire::event::{Event, EventDetail};
use hivemind_types::wire::feature::FeatureName;
use hivemind_types::wire::member_info::{MAX_ADDRESSES, MemberInfo, RoleSpec};
use hivemind_types::wire::site::HostDatacenter;

use super::features::{require_enabled, validate_features};
use super::join::validate_roles;
use super::{DecidedEvent, Decision, DetailedDecision, ReplicatedState, invalid};

/// Whether a voter or learner that has failed must still be marked. It may have failed while its
/// site was partitioned.
pub(in crate::control) fn lacks_failure_mark(cluster_state: &ClusterState, node: NodeId) -> bool {
    cluster_state.stays_when_down(node)
        && (!cluster_state.has_failed(node) || cluster_state.is_cut_off(node))
}

/// Announces a restart. Without a grace period, a voter or learner counts as failed at once,
/// although it stays a member.
pub(super) fn announce_restart(
    cluster_state: &ClusterState,
    node: NodeId,
    grace: Duration,
    now: Timestamp,
) -> Decision {
    cluster_state.require_member(node)?;
    if grace > MAX_RESTART_GRACE {
        return invalid(format!(
            "the restart takes {} s, longer than {} s",
            grace.as_secs(),
            MAX_RESTART_GRACE.as_secs()
        ));
    }
    if grace.is_zero() && cluster_state.stays_when_down(node) {
        return Ok(
            lacks_failure_mark(cluster_state, node).then_some(Event::RestartOverdue { node })
        );
    }
    let grace_ms = u64::try_from(grace.as_millis()).expect("the grace period is at most an hour");
    let until = Timestamp(now.0.saturating_add(grace_ms));
    Ok(Some(Event::Restarting { node, until }))
}

/// Marks a member with a site as cut off. Has no effect while it restarts, or has a mark.
pub(super) fn mark_cut_off(cluster_state: &ClusterState, node: NodeId) -> DetailedDecision {
    if cluster_state.require_member(node)?.site().is_none()
        || cluster_state.restarting().contains_key(&node)
    {
        return Ok(None);
    }
    Ok(Some(DecidedEvent::new(
        Event::RestartOverdue { node },
        EventDetail::CutOff,
    )))
}

/// Ends an announced restart. Has no effect if there is none.
pub(super) fn finish_restart(cluster_state: &ClusterState, node: NodeId) -> DetailedDecision {
    let member = cluster_state.require_member(node)?;
    let detail = match cluster_state.neighborhood_of(node) {
        Some((neighborhood, _)) if cluster_state.is_dormant(node) => Some(EventDetail::Returned {
            member: Box::new(member.clone()),
            neighborhood,
        }),
        Some(_) | None => None,
    };
    Ok(cluster_state
        .restarting()
        .contains_key(&node)
        .then_some(DecidedEvent {
            event: Event::Restarted { node },
            detail,
        }))
}

/// Ends an overdue restart. Uses the log clock, so all voters agree. Has no effect if the member is
/// back or announced another restart.
pub(super) fn expire_restart(
    cluster_state: &ClusterState,
    node: NodeId,
    now: Timestamp,
) -> DetailedDecision {
    let member = cluster_state.require_member(node)?;
    let is_over = cluster_state
        .restarting_until(node)
        .is_some_and(|until| until <= now);
    // A member with a site may have returned while its link was down.
    let detail = super::neighborhoods::site_of(member, cluster_state).map(|_| EventDetail::CutOff);
    Ok(is_over.then_some(DecidedEvent {
        event: Event::RestartOverdue { node },
        detail,
    }))
}

/// Checks the size of an update without regard to the state.
pub(in crate::control) fn validate_update(
    roles: &[RoleSpec],
    features: &BTreeSet<FeatureName>,
) -> Result<(), Refusal> {
    validate_roles(roles)?;
    validate_features(features)
}

impl ReplicatedState {
    /// Replaces the roles, the eligibility to vote and the features of a member.
    pub(in crate::control) fn update_member(
        &self,
        node: NodeId,
        roles: &[RoleSpec],
        voter_eligible: bool,
        features: &BTreeSet<FeatureName>,
    ) -> Decision {
        validate_update(roles, features)?;
        let known = self.cluster_state.require_member(node)?;
        require_enabled(&self.cluster_state, features)?;
        let grants = self.admission.grants_of(&known.key);
        let member = MemberInfo {
            roles: roles.to_vec(),
            voter_eligible,
            features: features.clone(),
            grants,
            ..known.clone()
        };
        if member == *known {
            return Ok(None);
        }
        self.check_update_allowed(node, roles, voter_eligible, features)?;
        let listed = self
            .cluster_state
            .replacements_in_lists(node, Some(&member));
        Ok(Some(Event::MemberUpdated { member, listed }))
    }

    /// Refuses roles, votes and sites for which a member was not admitted, and to lose the last
    /// voter.
    pub(in crate::control) fn check_update_allowed(
        &self,
        node: NodeId,
        roles: &[RoleSpec],
        voter_eligible: bool,
        features: &BTreeSet<FeatureName>,
    ) -> Result<(), Refusal> {
        let known = self.cluster_state.require_member(node)?;
        self.admission.fixed_sites.check_update(known, features)?;
        if !voter_eligible && self.cluster_state.raft_members().contains_key(&node) {
            self.voters.require_another(node, &self.cluster_state)?;
        }
        let roles = member_watch::other_roles(roles, &self.cluster_state);
        self.admission
            .require_enrollment(&known.key, &known.name, &roles, voter_eligible)
    }
}

pub(super) fn update_addresses(
    cluster_state: &ClusterState,
    node: NodeId,
    seq: u64,
    addresses: &[SocketAddr],
) -> Decision {
    let known = cluster_state.require_member(node)?;
    if addresses.len() > MAX_ADDRESSES {
        return invalid(format!(
            "the member has {} addresses, more than {MAX_ADDRESSES}",
            addresses.len()
        ));
    }
    if seq <= known.address_seq {
        return Err(Refusal::Outdated);
    }
    let member = MemberInfo {
        addresses: addresses.to_vec(),
        address_seq: seq,
        ..known.clone()
    };
    if member.is_behind_nat() != known.is_behind_nat() {
        // A subscriber enters or leaves the lists of subscribers.
        let listed = cluster_state.replacements_in_lists(node, Some(&member));
        return Ok(Some(Event::MemberUpdated { member, listed }));
    }
    Ok(Some(Event::AddressesChanged {
        node,
        seq,
        addresses: addresses.to_vec(),
    }))
}

/// Decides the declaration of a host's datacenter.
pub(super) fn declare_datacenter(
    cluster_state: &ClusterState,
    node: NodeId,
    datacenter: &HostDatacenter,
) -> DetailedDecision {
    let member = cluster_state.require_member(node)?.clone();
    if cluster_state.declared_datacenter(&member.key) == Some(datacenter) {
        return Ok(None);
    }
    let event = Event::MemberUpdated {
        member,
        listed: Vec::new(),
    };
    Ok(Some(DecidedEvent::new(
        event,
        EventDetail::DatacenterDeclared(datacenter.clone()),
    )))
}
