//! Converts values of the node to those of the API, for several resources and for events.

use hivemind_api::model::{self, MemberRef, MemberState};
use hivemind_core::ids::NodeId;
use hivemind_core::time::Timestamp;
use hivemind_core::view::View;
use hivemind_core::wire::event::VotingStatus;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_pki::Fingerprint;
use rustls::pki_types::CertificateDer;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

/// Converts a voting status to the type of the API.
pub(super) fn voting_status(status: VotingStatus) -> model::VotingStatus {
    match status {
        VotingStatus::None => model::VotingStatus::None,
        VotingStatus::Learner => model::VotingStatus::Learner,
        VotingStatus::Voter => model::VotingStatus::Voter,
    }
}

/// The state of a member in this view.
pub(super) fn state(view: &View, node: NodeId) -> MemberState {
    if view.cluster_state.is_awaited(node) {
        MemberState::Unreachable
    } else if view.cluster_state.restarting_until(node).is_some() {
        MemberState::Restarting
    } else if !view.is_reachable(node) || view.cluster_state.has_failed(node) {
        MemberState::Unreachable
    } else if view.condition.stale && node != view.node {
        MemberState::Unknown
    } else {
        MemberState::Reachable
    }
}

pub(super) fn member_ref(view: &View, node: NodeId) -> MemberRef {
    MemberRef { id: node.to_string(), name: view.cluster_state.member(node).map(|member| member.name.to_string()) }
}

pub(super) fn member_ref_of(member: &MemberInfo) -> MemberRef {
    MemberRef { id: member.node.to_string(), name: Some(member.name.to_string()) }
}

/// The fingerprint of a CA. Empty if its key has an unsupported type.
pub(super) fn fingerprint(authority: &CertificateDer<'_>) -> String {
    Fingerprint::of_certificate(authority).map(|one| one.to_string()).unwrap_or_default()
}

/// A time in UTC (RFC 3339), to the second. Empty after the year 9999.
pub fn rfc3339(at: Timestamp) -> String {
    let time = i64::try_from(at.0 / 1000).ok().and_then(|seconds| OffsetDateTime::from_unix_timestamp(seconds).ok());
    time.and_then(|time| time.format(&Rfc3339).ok()).unwrap_or_default()
}
