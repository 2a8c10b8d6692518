//! Lists for the service discovery of Prometheus (`http_sd_configs`). A host that is down stays a
//! target, so that alerts on `up` fire.

use std::collections::BTreeMap;

use axum::response::Response;
use hivemind_api::model::{ListedInstance, MemberState, PrometheusTargets};
use hivemind_sections::catalog::Viewpoint;

use crate::api_error::ApiError;
use crate::conversions::state;
use crate::operation::handler::WithQuery;
use crate::operation::{Operation, Route};
use crate::query::route_query;
use crate::request::context::RequestContext;
use crate::routes::lists::has_all_configs;

pub(crate) const ROUTES: &[Route] = &[
    Operation::read::<Vec<PrometheusTargets>>(
        "/api/v1/prometheus/services",
        "listServiceTargets",
        "The services as targets of Prometheus",
    )
    .for_monitoring()
    .handled_by(|request| Box::pin(service_targets(request))),
    Operation::read::<Vec<PrometheusTargets>>(
        "/api/v1/prometheus/members",
        "listMemberTargets",
        "The members as targets of Prometheus",
    )
    .for_monitoring()
    .handled(&WithQuery(|request, query| {
        Box::pin(member_targets(request, query))
    })),
];

/// Prometheus removes targets that are not in the list, but keeps them after an error.
fn incomplete(what: &str) -> ApiError {
    ApiError::unavailable(format!(
        "this node does not know all {what} now; ask one with the role observer, dns_processor or nginx"
    ))
}

fn state_name(state: MemberState) -> String {
    format!("{state:?}").to_lowercase()
}

/// `None` if the instance has no address.
fn service_target(listed: &ListedInstance) -> Option<PrometheusTargets> {
    let address = match &listed.host_name {
        Some(name) => format!("{name}:{}", listed.port),
        None => listed.address?.to_string(),
    };
    let other_tags = listed
        .all_tags
        .iter()
        .filter(|tag| !listed.tags.contains(tag));
    let tags: Vec<&str> = listed
        .tags
        .iter()
        .chain(other_tags)
        .map(String::as_str)
        .collect();
    let labels = [
        ("__meta_hivemind_service", listed.name.clone()),
        (
            "__meta_hivemind_written_name",
            listed.written_name().to_owned(),
        ),
        ("__meta_hivemind_id", listed.id.clone()),
        ("__meta_hivemind_host", listed.host.clone()),
        // With commas at both ends, a relabeling rule finds a tag with `.*,v2,.*`.
        ("__meta_hivemind_tags", format!(",{},", tags.join(","))),
        ("__meta_hivemind_state", state_name(listed.state)),
    ];
    let mut target = PrometheusTargets::new(address, labels);
    for (name, value) in &listed.meta {
        // Prometheus refuses the whole list if one label has an invalid name.
        let name = name.replace(|char: char| !char.is_ascii_alphanumeric(), "_");
        target
            .labels
            .insert(format!("__meta_hivemind_metadata_{name}"), value.clone());
    }
    Some(target)
}

async fn service_targets(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    if !has_all_configs(&view) {
        return Err(incomplete("services"));
    }
    let targets = request
        .catalog()?
        .with_down
        .into_iter()
        .filter_map(|(_, listed)| service_target(&listed));
    request.respond(&view, &targets.collect::<Vec<_>>())
}

route_query! {
    struct MemberTargetsQuery {
        port: u16 = PORT,
    }
}

async fn member_targets(
    request: &RequestContext,
    query: &MemberTargetsQuery,
) -> Result<Response, ApiError> {
    let view = request.view()?;
    if !view.cluster_state.is_full() {
        return Err(incomplete("members"));
    }
    let port = query.port;
    let targets: BTreeMap<String, PrometheusTargets> = view
        .cluster_state
        .hosts()
        .filter_map(|member| {
            let labels = [
                ("__meta_hivemind_member", member.name.to_string()),
                (
                    "__meta_hivemind_roles",
                    format!(
                        ",{},",
                        member
                            .roles
                            .iter()
                            .map(|role| role.name.as_str())
                            .collect::<Vec<_>>()
                            .join(",")
                    ),
                ),
                (
                    "__meta_hivemind_state",
                    state_name(state(&view, member.node)),
                ),
            ];
            let placement = Viewpoint::from(&*view).placement_of(member);
            let peer = member
                .addresses
                .iter()
                .find(|peer| !placement.withholds(peer.ip()))?;
            let address = std::net::SocketAddr::new(peer.ip(), port);
            Some((
                member.name.to_string(),
                PrometheusTargets::new(address.to_string(), labels),
            ))
        })
        .collect();
    request.respond(&view, &targets.into_values().collect::<Vec<_>>())
}
