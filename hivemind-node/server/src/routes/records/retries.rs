//! Replays the first response if a write is retried with the same `Idempotency-Key`.
//!
//! The region's client already ensures that each command takes effect once. But a handler also
//! reads, and would see another state on a retry: the key that it has deleted is gone, for example.
//! So the whole response is saved in the region, where any node can find it:
//!
//! 1. If the region has a response for the key, return that.
//! 2. Otherwise run the handler, and save its response. An error is saved only if it depends on the
//!    state of the region, so a retry after a timeout runs the handler again.
//! 3. If a concurrent attempt has saved its response first, return that one.
//!
//! A failure between the handler and the save loses only the response; the commands are still
//! deduplicated. Operations whose response follows from the results of their commands skip these
//! steps.

use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::http::request::Parts;
use axum::http::{HeaderName, HeaderValue, StatusCode};
use axum::response::Response;
use hivemind_api::model::ApiErrorKind;
use hivemind_client::internal::{RequestKey, Retry, Sender, idempotency_key, requests};
use hivemind_core::wire::codec;
use serde::{Deserialize, Serialize};

use super::RegionAccess;
use crate::api_error::ApiError;
use crate::auth::authorization::AuthorizedCredential;
use crate::client_addr::ClientAddr;
use crate::operation::{BoundRoute, conditions};
use crate::request::context::RequestContext;
use crate::request::region_clients::user_of;
use crate::state::AppState;

/// The maximum size of a saved response, which must fit in one command.
const MAX_ANSWER_BYTES: usize = 1 << 20;
/// The refusals that depend on the state of the region.
const SAVED_PROBLEMS: [ApiErrorKind; 3] = [
    ApiErrorKind::NotFound,
    ApiErrorKind::Conflict,
    ApiErrorKind::Changed,
];

/// Other nodes read this. Add variants at the end.
#[derive(Serialize, Deserialize)]
enum SavedAnswer {
    Response {
        status: u16,
        headers: Vec<(String, Vec<u8>)>,
        body: Bytes,
    },
    Problem {
        kind: String,
        detail: String,
        revision: Option<u64>,
        subject: Option<String>,
    },
}

impl SavedAnswer {
    async fn of_response(response: &mut Response) -> Self {
        let body = axum::body::to_bytes(std::mem::take(response.body_mut()), usize::MAX)
            .await
            .expect("the answer to a write is in memory");
        *response.body_mut() = Body::from(body.clone());
        let headers = response
            .headers()
            .iter()
            .map(|(name, value)| (name.to_string(), value.as_bytes().to_vec()))
            .collect();
        SavedAnswer::Response {
            status: response.status().as_u16(),
            headers,
            body,
        }
    }

    fn of_problem(error: &ApiError) -> Self {
        let ApiError {
            kind,
            detail,
            revision,
            subject,
            ..
        } = error.clone();
        SavedAnswer::Problem {
            kind: kind.name().to_owned(),
            detail,
            revision,
            subject,
        }
    }

    /// `None` if it is malformed.
    fn decode(bytes: &[u8]) -> Option<Result<Response, ApiError>> {
        match codec::decode::<SavedAnswer, MAX_ANSWER_BYTES>(bytes).ok()? {
            SavedAnswer::Response {
                status,
                headers,
                body,
            } => {
                let mut response = Response::new(Body::from(body));
                *response.status_mut() = StatusCode::from_u16(status).ok()?;
                for (name, value) in headers {
                    response.headers_mut().append(
                        HeaderName::try_from(name).ok()?,
                        HeaderValue::try_from(value).ok()?,
                    );
                }
                Some(Ok(response))
            }
            SavedAnswer::Problem {
                kind,
                detail,
                revision,
                subject,
            } => {
                let kind = SAVED_PROBLEMS
                    .into_iter()
                    .find(|known| known.name() == kind)?;
                Some(Err(ApiError {
                    revision,
                    subject,
                    ..ApiError::new(kind, detail)
                }))
            }
        }
    }
}

/// Identifies a write of records that has a key.
pub(crate) fn identify(
    app: &AppState,
    client: ClientAddr,
    credential: Option<&AuthorizedCredential>,
    head: &Parts,
    body: &[u8],
) -> Result<Option<Arc<Retry>>, ApiError> {
    let invalid = |error: hivemind_client::internal::IdempotencyKeyError| {
        ApiError::bad_request(error.to_string())
    };
    if idempotency_key(&head.headers).map_err(invalid)?.is_none() {
        return Ok(None);
    }
    let view = app.view()?;
    let sender = match (credential, client) {
        (Some(credential), _) => Sender::Credential(credential.id),
        // A client on another machine may retry its request at another node.
        (None, ClientAddr::Plaintext(_)) => Sender::Anyone,
        // The users of two machines are different clients.
        (None, _) => Sender::Host(
            view.member(view.node)
                .map_or_else(|| app.handle.status().machine.name, |own| own.name.clone()),
        ),
    };
    let user = if credential.is_some() {
        String::new()
    } else {
        user_of(client)
    };
    Ok(Retry::of(sender, &user, head, body)
        .map_err(invalid)?
        .map(Arc::new))
}

/// Calls the handler of a request, unless the region has its response.
pub(crate) async fn call(
    route: &BoundRoute,
    request: &mut RequestContext,
) -> Result<Response, ApiError> {
    if !route.operation.answers_from_results
        && let Some(retry) = request.retry.clone()
    {
        Box::pin(call_once(route, request, retry.key())).await
    } else {
        conditions::call(route, request).await
    }
}

async fn call_once(
    route: &BoundRoute,
    request: &mut RequestContext,
    key: &RequestKey,
) -> Result<Response, ApiError> {
    if let Some(first) = first_answer(request, key).await? {
        return first;
    }
    let mut answer = conditions::call(route, request).await;
    let saved = match &mut answer {
        Ok(response) => SavedAnswer::of_response(response).await,
        Err(error) if SAVED_PROBLEMS.contains(&error.kind) => SavedAnswer::of_problem(error),
        Err(_) => return answer,
    };
    let save = requests::SaveAnswer {
        request: key.clone(),
        answer: codec::encode(&saved).into(),
        has_values: answer.is_ok(),
    };
    // If saving fails, the response is still true, and a retry still has no effect.
    if RegionAccess::new(request)
        .propose(save)
        .await
        .inspect_err(|error| tracing::debug!(error = %error.detail, "cannot save a response"))
        .is_ok_and(|saved| saved.count == 0)
    {
        // Another attempt has run at the same time.
        return first_answer(request, key)
            .await
            .ok()
            .flatten()
            .unwrap_or(answer);
    }
    answer
}

async fn first_answer(
    request: &RequestContext,
    key: &RequestKey,
) -> Result<Option<Result<Response, ApiError>>, ApiError> {
    match RegionAccess::new(request)
        .read(requests::SavedAnswer {
            request: key.clone(),
        })
        .await
    {
        Ok(Some(bytes)) => Ok(SavedAnswer::decode(&bytes)),
        Err(error) if error.status().is_server_error() => Err(error),
        // The handler names the grant that is missing.
        _ => Ok(None),
    }
}

/// For a handler that returns what it is going to delete: the region saves the response with the
/// deletion.
pub(super) async fn answer_ahead(request: &RequestContext, response: &mut Response) {
    if let Some(retry) = &request.retry {
        retry.answer_ahead(codec::encode(&SavedAnswer::of_response(response).await).into());
    }
}
