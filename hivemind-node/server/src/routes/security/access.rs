//! Tells a client what it may do.

use axum::http::header;
use axum::response::Response;
use hivemind_api::model::OwnAccess;
use hivemind_client::internal::{AccessRules, NodeSide as _, PRIVATE_LOGS};
use hivemind_core::wire::grants::{Grants, Right};
use hivemind_core::wire::region::RegionName;
use hivemind_services::history::AdminRequest;

use crate::api_error::ApiError;
use crate::operation::{Operation, Route};
use crate::request::context::RequestContext;
use crate::routes::records::RegionAccess;

pub(crate) const ROUTES: &[Route] = &[Operation::read_records::<OwnAccess>(
    "/api/v1/access",
    "getAccess",
    "What the client may do",
)
.parameters(&[])
.handled_by(|request| Box::pin(access(request)))];

async fn access(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let state = &view.cluster_state;
    let right = request.right(&view);
    let everything = Grants::everything();
    let grants = if state.are_grants_on() {
        request.grants(&view)
    } else {
        Some(&everything)
    };
    // Without a credential, the permission limits the grants of the host.
    let limit = match right {
        Some(right) if request.credential.is_none() => right,
        _ => Right::Admin,
    };
    let usable = grants
        .iter()
        .flat_map(|grants| grants.iter())
        .filter(|grant| limit >= Right::Write || !grant.only_appends());
    let client = RegionAccess::new(request).client;
    let rules = AccessRules::of(state).for_region(RegionName::GLOBAL);
    let access = rules.access(view.node, client.credential());
    let is_private = |log: &&str| {
        client.is_anonymous() || access.is_some_and(|access| access.check_private_log(log).is_err())
    };
    let private_logs = PRIVATE_LOGS.into_iter().filter(is_private);
    let body = OwnAccess {
        name: client.author().to_string(),
        private_streams: private_logs.map(str::to_owned).collect(),
        right: right.map(|right| right.to_string()),
        grants: usable
            .map(|grant| grant.at_most(limit).to_string())
            .collect(),
        manages_hosts: right == Some(Right::Admin)
            && (state.is_voter(view.node) || request.headers.contains_key(header::AUTHORIZATION)),
        lite: request.app.lite.is_some(),
    };
    request.respond(&view, &body)
}

/// A request for people: `drain member web1`.
fn in_words(operation: &Operation, path_parameters: &[String]) -> String {
    let mut words = String::new();
    for letter in operation.id.chars() {
        if letter.is_ascii_uppercase() {
            words.push(' ');
        }
        words.push(letter.to_ascii_lowercase());
    }
    for value in path_parameters {
        words.push(' ');
        words.push_str(value);
    }
    words
}

/// Adds a change and its author to the history.
pub(crate) fn record_request(request: &RequestContext, operation: &Operation) {
    let named = |parent: &str| {
        operation.path.contains(parent).then(|| {
            request
                .path_parameter(0)
                .split(':')
                .next()
                .unwrap_or_default()
                .to_owned()
        })
    };
    let recorded = AdminRequest {
        line: in_words(operation, &request.path_parameters),
        author: RegionAccess::new(request).client.author().to_string(),
        host: named("/members/").or_else(|| named("/voters/")),
        service: named("/services/"),
        is_drain: operation.path.ends_with("/drain") || operation.path.ends_with("/resume"),
    };
    request
        .app
        .history
        .add_request(request.app.handle.wall_time(), recorded);
}
