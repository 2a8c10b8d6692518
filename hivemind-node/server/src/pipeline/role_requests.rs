//! Passes requests to the API of a role.

use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::Response;
use hivemind_api::model::ApiErrorKind;
use hivemind_client::internal::{ApiCall, RoleApi};
use hyper::body::Incoming;
use tokio::time::Instant;

use super::Exchange;
use crate::api_error::ApiError;
use crate::auth::authorization::PresentedCredential;
use crate::limits::response_budget::Reservation;
use crate::request::context::budget_exhausted;
use crate::request::{body, timeouts};
use crate::request_log::Change;
use crate::state::AppState;

const MAX_BODY_BYTES: usize = 1 << 20;

pub(crate) async fn handle(
    api: &dyn RoleApi,
    exchange: &Exchange<'_>,
    credential: Option<&PresentedCredential>,
    head: &mut Parts,
    body: Incoming,
) -> Result<Response, ApiError> {
    let Exchange {
        app, slot, client, ..
    } = *exchange;
    head.extensions.insert(Instant::now().into_std());
    if let Some(switch) = app.consul_switch.borrow().as_ref() {
        head.extensions.insert(Arc::clone(switch));
    }
    let head = &*head;
    let limits = app.settings.limits;
    let mut shutdown = app.shutdown.clone();
    if let Some(credential) = credential {
        credential.check_beyond_monitoring()?;
    }
    body::check_length(&head.headers, MAX_BODY_BYTES)?;
    let may_wait = api.may_wait(head);
    if may_wait {
        slot.become_stream(app, client)?;
    }
    let (body, _upload_turn) =
        body::read(slot, body, MAX_BODY_BYTES, limits.request_timeout).await?;
    let body = Bytes::from(body);
    exchange.upload.complete();
    if !head.method.is_safe() {
        exchange.change.set(if api.changes_cluster(head) {
            Change::Cluster
        } else {
            Change::Data
        });
    }
    let mut reservation = Reservation::new(Arc::clone(&app.budget), Arc::clone(&slot.connection));
    loop {
        let call = ApiCall {
            node: &app.handle,
            head,
            body: body.clone(),
            anonymous: app.anonymous(client, &head.headers).0.right(),
        };
        let response = tokio::select! {
            biased;
            response = api.answer(call) => Ok(response),
            () = shutdown.stopped(), if may_wait => Err("the node stops"),
            () = timeouts::node_blocked(app, limits.write_timeout), if !may_wait => Err("no answer in time; a change may have happened or not"),
        };
        let response = response.map_err(ApiError::unavailable)?;
        if may_wait
            && response.status() != StatusCode::FORBIDDEN
            && credential.is_some_and(|credential| has_ended(app, credential))
        {
            return Err(ApiError::new(
                ApiErrorKind::Forbidden,
                "the credential was revoked or has expired while the request waited",
            ));
        }
        let size = response.body().len();
        // A change must not be retried.
        if !head.method.is_safe() || reservation.try_share(response.body()) {
            return Ok(body::count_until_sent(
                response.map(Body::from),
                Arc::new(reservation),
            ));
        }
        drop(response);
        let capacity = reservation.wait_while_queue_advances(size, limits.write_timeout);
        if !capacity.await {
            // Clients of other APIs may retry only after a server error.
            return Err(ApiError {
                kind: ApiErrorKind::Unavailable,
                ..budget_exhausted()
            });
        }
    }
}

fn has_ended(app: &AppState, credential: &PresentedCredential) -> bool {
    PresentedCredential::with_hash(&app.handle, credential.hash)
        .is_none_or(|found| !found.status.is_valid())
}
