//! Lists the services that hosts publish or that programs have registered, and streams their changes.

use axum::response::Response;
use hivemind_api::model::{ListedInstance, ServicePage};
use hivemind_services::catalog::Catalog;

use super::list_stream::{self, ItemKind};
use super::lists::{ListQuery, has_all_configs, page_of};
use crate::api_error::ApiError;
use crate::handler::WithQuery;
use crate::operation::{Expert, Operation, PARTIAL_LIST_PROBLEMS, Route};
use crate::request_context::RequestContext;

pub(super) const ROUTES: &[Route] =
    &[Operation::read::<ServicePage<ListedInstance>>("/api/v1/services", "listServices", "The services that hosts publish")
        .stream("All services as events `service`, then `synced`, then changes as events `service` and `removed`.")
        .problems(PARTIAL_LIST_PROBLEMS)
        .expert(Expert::KnowsConfigs)
        .handled(&WithQuery(|request, query| Box::pin(services(request, query))))];

async fn services(request: &RequestContext, query: &ListQuery) -> Result<Response, ApiError> {
    let view = request.view()?;
    if request.wants_stream() {
        let kind = ItemKind { name: "service", items: |catalog| &catalog.listed, is_complete: has_all_configs };
        return list_stream::start(request, query, view, kind);
    }
    let Catalog { view, listed, .. } = request.catalog()?;
    let total = listed.len() as u64;
    let (services, next) = page_of(listed.into_iter().collect(), query.after.as_deref(), query.limit);
    let mut former = if query.after.is_none() { request.app.history.former_hosts() } else { Vec::new() };
    former.retain(|former| view.cluster_state.members().values().all(|member| member.name.as_str() != former.host));
    let body = ServicePage { services, former, total, complete: has_all_configs(&view), next };
    request.respond(&view, &body)
}
