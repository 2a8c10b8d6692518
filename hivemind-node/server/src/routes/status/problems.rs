//! Lists the lasting problems of the cluster.

use axum::response::Response;
use hivemind_api::model::{Problem, Problems};
use hivemind_api::rfc3339;
use hivemind_core::problem;
use tokio::time::timeout_at;

use crate::api_error::ApiError;
use crate::operation::{Operation, Route};
use crate::request::context::RequestContext;

pub(crate) const ROUTES: &[Route] = &[Operation::read::<Problems>(
    "/api/v1/problems",
    "listProblems",
    "The lasting problems of the whole cluster",
)
.handled_by(|request| Box::pin(problems(request)))];

async fn problems(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let stopped = || ApiError::unavailable("the node has stopped");
    request.respond(&view, &cluster_problems(request).await.ok_or_else(stopped)?)
}

/// `None` if the node has stopped.
pub(crate) async fn cluster_problems(request: &RequestContext) -> Option<Problems> {
    let list = timeout_at(request.deadline, request.app.handle.problem_list())
        .await
        .ok()??;
    Some(Problems::from(&list))
}

pub(crate) fn problem_json(problem: problem::Problem) -> Problem {
    let problem::Problem { since, finding } = problem;
    Problem {
        kind: finding.kind.name().to_owned(),
        message: finding.message,
        since_ms: since.0,
        since: rfc3339(since),
    }
}
