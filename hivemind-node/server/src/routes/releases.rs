//! Lists the releases of a service.

use axum::response::Response;
use hivemind_api::model;
use hivemind_client::internal::requests;
use hivemind_core::regions::{Release, ReleaseResult};
use hivemind_core::wire::feature::V0_2_0;
use hivemind_sections::catalog::names;

use super::records::RegionAccess;
use crate::api_error::ApiError;
use crate::operation::{Operation, Route};
use crate::query::parameter::Parameter;
use crate::request::context::RequestContext;

const SERVICE: Parameter = Parameter::in_path("service", "The name of a service.", &[]);

pub(super) const ROUTES: &[Route] = &[Operation::read_records::<model::Releases>(
    "/api/v1/releases/{service}",
    "listReleases",
    "The last rollouts of a service, and its current release",
)
.path_parameters(&[SERVICE])
.parameters(&[])
.handled_by(|request| Box::pin(list(request)))];

async fn list(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    if !view.cluster_state.has_feature(V0_2_0) {
        let detail = format!(
            "the list of releases needs the feature {V0_2_0}; see `hivemind features list`"
        );
        return Err(ApiError::conflict(detail));
    }
    let service = names::label(request.path_parameter(0));
    let query = requests::Releases { service };
    let releases = RegionAccess::new(request).read(query).await?;
    let current = releases
        .iter()
        .find(|release| release.result == ReleaseResult::Succeeded);
    let body = model::Releases {
        current: current.map(|release| release.name.clone()),
        releases: releases.into_iter().map(release_json).collect(),
    };
    request.respond(&view, &body)
}

fn release_json(release: Release) -> model::Release {
    model::Release {
        name: release.name,
        run: release.run.to_string(),
        author: release.author.to_string(),
        time_ms: release.time.0,
        result: match release.result {
            ReleaseResult::Running => model::ReleaseResult::Running,
            ReleaseResult::Succeeded => model::ReleaseResult::Succeeded,
            ReleaseResult::Failed => model::ReleaseResult::Failed,
            ReleaseResult::Cancelled => model::ReleaseResult::Cancelled,
            ReleaseResult::RolledBack => model::ReleaseResult::RolledBack,
        },
    }
}
