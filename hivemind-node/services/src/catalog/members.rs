//! Members as the API shows them.

use std::collections::BTreeMap;

use hivemind_api::model::{self, Member, MemberState};
use hivemind_core::ids::NodeId;
use hivemind_core::view::View;
use hivemind_core::wire::event::VotingStatus;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_sections::catalog::{CatalogHost, is_absent};

/// Converts a voting status to the type of the API.
pub fn voting_status(status: VotingStatus) -> model::VotingStatus {
    match status {
        VotingStatus::None => model::VotingStatus::None,
        VotingStatus::Learner => model::VotingStatus::Learner,
        VotingStatus::Voter => model::VotingStatus::Voter,
    }
}

/// The state of a member in this view.
pub fn state(view: &View, node: NodeId) -> MemberState {
    if view.cluster_state.is_awaited(node) || is_absent(view, node) {
        MemberState::Unreachable
    } else if view.cluster_state.restarting_until(node).is_some() {
        MemberState::Restarting
    } else if !view.is_reachable(node) || view.has_failed(node) {
        MemberState::Unreachable
    } else if view.condition.stale && node != view.node {
        MemberState::Unknown
    } else {
        MemberState::Reachable
    }
}

/// The labels that a member publishes, or the metadata of a host outside the cluster.
pub(super) fn labels_of(host: &CatalogHost) -> BTreeMap<String, String> {
    host.outside_node
        .as_ref()
        .map_or_else(|| host.services.label_values(), |node| node.meta.clone())
}

/// Converts a member to the type of the API.
pub fn member_json(view: &View, member: &MemberInfo) -> Member {
    with_host(view, member, CatalogHost::of(view, member.node).as_ref())
}

/// Like [`member_json`], for a caller that has decoded the host already.
pub(super) fn with_host(view: &View, member: &MemberInfo, host: Option<&CatalogHost>) -> Member {
    let labels = host.map(labels_of).or_else(|| {
        CatalogHost::last_known(view, member.node)
            .as_ref()
            .map(labels_of)
    });
    Member {
        id: member.node.to_string(),
        name: member.name.to_string(),
        public_key: member.key.to_string(),
        addresses: member.addresses.clone(),
        behind_nat: member.is_behind_nat(),
        roles: member
            .roles
            .iter()
            .map(|role| role.name.to_string())
            .collect(),
        state: state(view, member.node),
        restarting_until_ms: view
            .cluster_state
            .restarting_until(member.node)
            .map(|until| until.0),
        drained: member.is_drained,
        drain_reason: member.drain_reason.as_ref().map(ToString::to_string),
        voting_status: voting_status(view.cluster_state.voting_status(member.node)),
        voter_eligible: member.voter_eligible,
        grants: member.grants.names(),
        neighborhood: view
            .cluster_state
            .neighborhood_of(member.node)
            .map(|(id, _)| id.0),
        joined_index: member.joined.0,
        site: member.site().map(str::to_owned),
        // A member is not partitioned for the hosts of its own site.
        cut_off: view.cluster_state.is_cut_off(member.node) && view.has_failed(member.node),
        labels: labels.unwrap_or_default(),
    }
}
