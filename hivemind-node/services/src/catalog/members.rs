//! Members as the API shows them.

use std::collections::BTreeMap;

use hivemind_api::model::{self, Located, Member, MemberState};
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

/// Like [`member_json`], with the site and the labels. A member is not partitioned for the hosts of
/// its own site.
pub fn located_member(view: &View, member: &MemberInfo) -> Located<Member> {
    located(view, member, CatalogHost::of(view, member.node).as_ref())
}

/// Like [`located_member`], for a caller that has decoded the host already.
pub(super) fn located(
    view: &View,
    member: &MemberInfo,
    host: Option<&CatalogHost>,
) -> Located<Member> {
    let is_cut_off = view.cluster_state.is_cut_off(member.node) && view.has_failed(member.node);
    let labels = host.map(labels_of).or_else(|| {
        CatalogHost::last_known(view, member.node)
            .as_ref()
            .map(labels_of)
    });
    Located::new(member_json(view, member), member.site(), is_cut_off)
        .with_labels(labels.unwrap_or_default())
}

/// The labels that a member publishes, or the metadata of a host outside the cluster.
pub(super) fn labels_of(host: &CatalogHost) -> BTreeMap<String, String> {
    host.outside_node
        .as_ref()
        .map_or_else(|| host.services.label_values(), |node| node.meta.clone())
}

/// Converts a member to the type of the API.
pub fn member_json(view: &View, member: &MemberInfo) -> Member {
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
        voting_status: voting_status(
            view.cluster_state
                .raft_members()
                .get(&member.node)
                .copied()
                .unwrap_or(VotingStatus::None),
        ),
        voter_eligible: member.voter_eligible,
        grants: member.grants.names(),
        neighborhood: view
            .cluster_state
            .neighborhood_of(member.node)
            .map(|(id, _)| id.0),
        joined_index: member.joined.0,
    }
}
