//! The functions that handle the API operations.

mod admitted;
mod backup;
mod ca;
mod configs;
mod credentials;
mod events;
mod fault_tolerance;
mod features;
mod grants;
mod health;
mod host_services;
mod list_stream;
mod member_actions;
mod member_history;
mod members;
mod metrics;
mod problems;
mod prometheus_targets;
mod records;
mod recovery;
mod refusal_error;
mod region_metrics;
mod region_recovery;
mod regions;
mod registry;
mod runs;
mod services;
mod status;
mod status_page;
mod tokens;
mod voters;

use hivemind_core::view::View;
use hivemind_core::wire::event::VotingStatus;
use hivemind_core::wire::member_info::MemberInfo;

pub(super) use admitted::{admitted_hosts, set_permissions};
pub(super) use backup::create_backup;
pub(super) use ca::{ca_status, fingerprint, retire_former_ca, rotate_ca};
pub(super) use configs::{config, configs};
pub(super) use credentials::{change_credential, create_credential, credentials, revoke_credential};
pub(super) use events::events;
pub(super) use fault_tolerance::can_stop;
pub(super) use features::{enable_feature, features, hold_feature, release_feature};
pub(super) use grants::{grants_setting, switch_grants};
pub(super) use health::{healthz, openapi, readyz};
pub(super) use host_services::{add_service, change_service, drain_service, report_service};
pub(super) use member_actions::member_action;
pub(super) use member_history::member_history;
pub(super) use members::{member, members, neighborhoods};
pub(super) use metrics::metrics;
pub(super) use problems::problems;
pub(super) use prometheus_targets::{member_targets, service_targets};
pub(super) use records::{
    append_batch, append_record, consumer, consumers, delete_consumer, delete_key, delete_stream, fetch, key, keys, put_consumer, put_key,
    put_stream, records, stream, streams,
};
pub(super) use recovery::{acknowledge_recovery, recover, recovery_plan, replace_recovery_key};
pub use region_recovery::region_plans;
pub(super) use region_recovery::{delete_region_copy, recover_region, region_copies};
pub(super) use regions::{create_region, delete_region, region, regions};
pub(super) use registry::{EndsConnection, registry};
pub(super) use runs::runs;
pub(super) use services::services;
pub(super) use status::status;
pub(super) use status_page::{status_page, stylesheet};
pub(super) use tokens::{create_token, revoke_token, tokens};
pub(super) use voters::{transfer_leadership, voters};

use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::api_error::ApiError;
use hivemind_api::model::{self, ApiErrorKind, MemberRef, MemberState};
use hivemind_core::ids::NodeId;
use hivemind_core::time::Timestamp;

/// Converts a voting status to the type of the API.
pub(super) fn voting_status(status: VotingStatus) -> model::VotingStatus {
    match status {
        VotingStatus::None => model::VotingStatus::None,
        VotingStatus::Learner => model::VotingStatus::Learner,
        VotingStatus::Voter => model::VotingStatus::Voter,
    }
}

/// The state of a member in this view.
fn state(view: &View, node: NodeId) -> MemberState {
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

/// The error if `what` is requested from a node that is not a voter.
fn only_voters_know(view: &View, what: &str) -> ApiError {
    let voters = view.cluster_state.raft_members().keys().filter_map(|voter| Some(view.cluster_state.member(*voter)?.name.as_str()));
    let voters: Vec<&str> = voters.collect();
    ApiError::new(
        ApiErrorKind::Conflict,
        format!("only voters know {what}; run the command on one of them, or send the request there: {}", voters.join(", ")),
    )
}

fn member_ref(view: &View, node: NodeId) -> MemberRef {
    MemberRef { id: node.to_string(), name: view.cluster_state.member(node).map(|member| member.name.to_string()) }
}

fn member_ref_of(member: &MemberInfo) -> MemberRef {
    MemberRef { id: member.node.to_string(), name: Some(member.name.to_string()) }
}

/// A time in UTC (RFC 3339), to the second. Empty after the year 9999.
pub fn rfc3339(at: Timestamp) -> String {
    let time = i64::try_from(at.0 / 1000).ok().and_then(|seconds| OffsetDateTime::from_unix_timestamp(seconds).ok());
    time.and_then(|time| time.format(&Rfc3339).ok()).unwrap_or_default()
}

/// Whether the node of this view has the configs of all hosts.
fn has_all_configs(view: &View) -> bool {
    view.cluster_state.member(view.node).is_some_and(|own| own.is_subscriber()) && !view.condition.incomplete && !view.condition.stale
}

/// One page of `items`, which are sorted by key: those after `after`, and the key of the last one if there are more.
fn page_of<T>(items: Vec<(String, T)>, after: Option<&str>, limit: usize) -> (Vec<T>, Option<String>) {
    let start = after.map_or(0, |after| items.partition_point(|(key, _)| key.as_str() <= after));
    let more = items.len() - start > limit;
    let mut last = None;
    let page = items.into_iter().skip(start).take(limit).map(|(key, item)| {
        last = Some(key);
        item
    });
    let page = page.collect();
    (page, last.filter(|_| more))
}

#[cfg(test)]
mod tests {
    use super::page_of;

    #[test]
    fn pages_have_the_requested_length_and_the_last_one_has_no_next_key() {
        let items = || ["a", "b", "c"].map(|key| (key.to_owned(), key)).to_vec();
        assert_eq!(page_of(items(), None, 2), (vec!["a", "b"], Some("b".to_owned())));
        assert_eq!(page_of(items(), Some("b"), 2), (vec!["c"], None));
        assert_eq!(page_of(items(), Some("bb"), 1), (vec!["c"], None));
        assert_eq!(page_of(items(), Some("z"), 1), (vec![], None));
        assert_eq!(page_of(items(), None, 3), (vec!["a", "b", "c"], None));
    }
}
