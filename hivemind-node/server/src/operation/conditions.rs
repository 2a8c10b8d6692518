//! Conditional requests: the headers `If-Match` and `If-None-Match` (RFC 9110, section 13).
//!
//! A region checks one expected revision, atomically with the write. A condition that several
//! revisions meet takes several attempts.

use axum::http::header;
use axum::response::Response;
use hivemind_api::model::ApiErrorKind;
use hivemind_core::regions::Revision;

use super::{BoundRoute, Method};
use crate::api_error::ApiError;
use crate::query::parameter::{IDEMPOTENCY_KEY, IF_MATCH, IF_NONE_MATCH};
use crate::request::context::RequestContext;
use crate::request::entity_tags::{ABSENT, Tags, revision_of};

/// No record has this revision. A write that expects it learns the real one.
const UNUSED: Revision = Revision(Revision::ANY.0 - 1);
/// The maximum number of revisions with which a write is tried.
const MAX_ATTEMPTS: usize = 16;

/// Calls the handler of a request, if its conditions hold.
pub(crate) async fn call(
    route: &BoundRoute,
    request: &mut RequestContext,
) -> Result<Response, ApiError> {
    let wanted = Tags::of(&request.headers, header::IF_MATCH)?;
    let operation = route.operation;
    if operation.method == Method::Get {
        let response = route.handler.call(request).await?;
        return match wanted {
            Some(Tags::List(wanted))
                if revision_of(&response).is_none_or(|found| !wanted.contains(&found)) =>
            {
                let error = ApiError::new(
                    ApiErrorKind::Changed,
                    "this does not have the revision in `If-Match`",
                );
                Err(ApiError {
                    revision: revision_of(&response).map(|found| found.0),
                    ..error
                })
            }
            _ => Ok(response),
        };
    }
    if !operation.parameters.contains(&IF_MATCH) {
        if matches!(wanted, Some(Tags::List(_))) {
            return Err(ApiError::new(
                ApiErrorKind::Changed,
                "this path has no revision; send the request without `If-Match`",
            ));
        }
        if operation.parameters.contains(&IF_NONE_MATCH) {
            request.expected = (Tags::of(&request.headers, header::IF_NONE_MATCH)?
                == Some(Tags::Any))
            .then_some(ABSENT);
        }
        return route.handler.call(request).await;
    }
    let condition = Condition {
        wanted,
        unwanted: Tags::of(&request.headers, header::IF_NONE_MATCH)?,
    };
    let mut tried = Vec::new();
    request.expected = condition.first_attempt();
    loop {
        let error = match route.handler.call(request).await {
            Err(error) if error.kind == ApiErrorKind::Changed && request.expected.is_some() => {
                error
            }
            result => return result,
        };
        tried.extend(request.expected);
        // The region knows a retried write by the revision that it expected.
        let listed = if request.headers.contains_key(IDEMPOTENCY_KEY.name) {
            condition.listed()
        } else {
            &[]
        };
        let mut candidates = error
            .revision
            .map(Revision)
            .into_iter()
            .chain(listed.iter().copied());
        request.expected =
            candidates.find(|revision| condition.holds(*revision) && !tried.contains(revision));
        if request.expected.is_none() || tried.len() == MAX_ATTEMPTS {
            return Err(error);
        }
    }
}

/// The conditions of a write.
struct Condition {
    wanted: Option<Tags>,
    unwanted: Option<Tags>,
}

impl Condition {
    fn holds(&self, found: Revision) -> bool {
        self.wanted.as_ref().is_none_or(|tags| tags.matches(found))
            && self
                .unwanted
                .as_ref()
                .is_none_or(|tags| !tags.matches(found))
    }

    fn listed(&self) -> &[Revision] {
        if let Some(Tags::List(revisions)) = &self.wanted {
            revisions
        } else {
            &[]
        }
    }

    fn first_attempt(&self) -> Option<Revision> {
        match (&self.wanted, &self.unwanted) {
            (None, None) => None,
            (Some(Tags::Any), None) => Some(Revision::ANY),
            _ => Some(
                self.listed()
                    .iter()
                    .copied()
                    .chain([ABSENT])
                    .find(|revision| self.holds(*revision))
                    .unwrap_or(UNUSED),
            ),
        }
    }
}
