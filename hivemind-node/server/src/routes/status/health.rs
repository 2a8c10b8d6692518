//! Health and readiness checks.

use std::time::Duration;

use axum::http::HeaderValue;
use axum::response::Response;
use hivemind_api::model::{ApiErrorKind, Readiness};
use hivemind_core::duration_text::milliseconds;
use hivemind_core::machine::Phase;
use hivemind_services::catalog::is_collecting;

use super::phase;
use crate::api_error::ApiError;
use crate::operation::handler::WithQuery;
use crate::operation::{Operation, Route};
use crate::query::route_query;
use crate::request::context::RequestContext;
use crate::request::response;

const TEXT_TYPE: &str = "text/plain; charset=utf-8";

const HEALTH: Route = Operation::text(
    "/healthz",
    "getHealth",
    "Whether the process is running",
    TEXT_TYPE,
)
.handled_by(|request| Box::pin(healthz(request)));
const READINESS: Route = Operation {
    right: None,
    ..Operation::read::<Readiness>(
        "/readyz",
        "getReadiness",
        "Whether the node is a member and ready for requests",
    )
}
.parameters(&[])
.problems(&[ApiErrorKind::Unavailable])
.handled(&WithQuery(|request, query| {
    Box::pin(readyz(request, query))
}));

pub(crate) const ROUTES: &[Route] = &[
    HEALTH,
    HEALTH.as_health_check("checkHealth"),
    READINESS,
    READINESS.as_health_check("checkReadiness"),
];

async fn healthz(_request: &RequestContext) -> Result<Response, ApiError> {
    let mut response = response::text(TEXT_TYPE, "ok\n");
    response.headers_mut().insert(
        hivemind_api::REPEATS_WRITES,
        HeaderValue::from_static("true"),
    );
    Ok(response)
}

route_query! {
    struct ReadinessQuery {
        max_stale: Option<Duration> = MAX_STALE,
    }
}

async fn readyz(request: &RequestContext, query: &ReadinessQuery) -> Result<Response, ApiError> {
    let status = request.app.handle.status();
    if let Some(reason) = status.stopped {
        return Err(ApiError::unavailable(format!(
            "the node has stopped: {reason}"
        )));
    }
    let detail = match status.machine.phase {
        Phase::Member
            if request
                .app
                .handle
                .view()
                .is_some_and(|view| is_collecting(&view)) =>
        {
            "the node is collecting the services"
        }
        Phase::Member => {
            let silence = request
                .app
                .handle
                .time_since_leader_contact()
                .unwrap_or_else(|| request.app.handle.uptime());
            if let Some(max_stale) = query.max_stale.filter(|max_stale| silence > *max_stale) {
                let detail = format!(
                    "the node has had no contact with the leader for {} s, which is longer than `max_stale` ({} s). It still serves its last data",
                    silence.as_secs(),
                    max_stale.as_secs()
                );
                return Err(ApiError::unavailable(detail).retry_after(1));
            }
            return Ok(response::json(&Readiness {
                phase: phase(status.machine.phase),
                degraded: status.machine.condition.degraded,
                leader_last_contact_ms: milliseconds(silence),
            }));
        }
        Phase::Starting => "the node is starting",
        Phase::Joining => "the node is joining the cluster",
        Phase::Resuming => "the node is checking whether it is still a member",
        Phase::Resyncing => "the node is fetching the state of the cluster again",
        Phase::Stopped => "the node has stopped",
    };
    Err(ApiError::unavailable(detail).retry_after(1))
}
