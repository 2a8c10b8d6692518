//! Shows and sets how long ships may be away.

use std::time::Duration;

use axum::response::Response;
use hivemind_api::model::{ChangedTimeAway, TimeAway, TimeAwayList};

use hivemind_core::wire::control_operation::ControlOperation;

use super::changes::{apply, parse_site, view_for_dry_run};
use crate::api_error::ApiError;
use crate::operation::{Operation, Route};
use crate::request::context::RequestContext;

pub(super) const ROUTES: &[Route] = &[
    Operation::read::<TimeAwayList>(
        "/api/v1/sites/away",
        "listTimesAway",
        "How long each ship may be away",
    )
    .handled_by(|request| Box::pin(list(request))),
    Operation::voter_change::<ChangedTimeAway>(
        "/api/v1/sites/away",
        "setTimeAway",
        "Set how long a ship may be away without an alarm",
    )
    .required_json::<TimeAway>()
    .handled_by(|request| Box::pin(set(request))),
];

async fn list(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let mut list = TimeAwayList::default();
    list.away_s.extend(
        view.cluster_state
            .times_away()
            .iter()
            .map(|(site, time)| (site.to_string(), time.as_secs())),
    );
    request.respond(&view, &list)
}

async fn set(request: &RequestContext) -> Result<Response, ApiError> {
    let body: TimeAway = request.body()?;
    let site = parse_site(Some(&body.site))?.expect("a name gives a site");
    let time = Duration::from_secs(body.away_s);
    let view = view_for_dry_run(request).await?;
    let state = &view.cluster_state;
    state
        .check_time_away(&site, time)
        .map_err(ApiError::conflict)?;
    let changed = state.time_away(site.as_str()).unwrap_or_default() != time;
    let hosts = state
        .hosts()
        .filter(|host| host.site() == Some(site.as_str()))
        .count() as u64;
    let command = ControlOperation::SetTimeAway { site, time };
    let (view, position) = apply(request, view, command).await?;
    let body = ChangedTimeAway {
        changed,
        hosts,
        outcome: request.outcome(),
        position: position.to_string(),
    };
    request.respond(&view, &body)
}
