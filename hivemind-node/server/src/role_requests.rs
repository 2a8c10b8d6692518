//! Passes requests to the API of a role.

use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::Request;
use axum::http::StatusCode;
use axum::response::Response;
use hivemind_api::model::ApiErrorKind;
use hivemind_client::{ApiCall, RoleApi};
use tokio::time::{Instant, sleep, timeout};

use crate::api_error::ApiError;
use crate::app_state::AppState;
use crate::authorization::PresentedCredential;
use crate::body::{self, Upload};
use crate::client_addr::ClientAddr;
use crate::connection_slot::ConnectionSlot;
use crate::request_context::no_room;
use crate::request_log::{Change, ChangeMark};
use crate::response_budget::Reservation;

const MAX_BODY_BYTES: usize = 1 << 20;

pub(super) async fn handle(
    api: &dyn RoleApi,
    app: &AppState,
    slot: &ConnectionSlot,
    client: ClientAddr,
    credential: Option<&PresentedCredential>,
    request: Request,
) -> Result<Response, ApiError> {
    let ((head, body), limits, mut shutdown) = (request.into_parts(), app.settings.limits, app.shutdown.clone());
    if let Some(credential) = credential {
        credential.check_beyond_monitoring()?;
    }
    body::check_length(&head.headers, MAX_BODY_BYTES)?;
    let may_wait = api.may_wait(&head);
    if may_wait {
        slot.become_stream(app, client)?
    } else {
        slot.become_connection().await?
    }
    let body = Bytes::from(body::read(body, MAX_BODY_BYTES, Instant::now() + limits.request_timeout).await?);
    head.extensions.get().map(Upload::complete);
    if let Some(mark) = head.extensions.get::<ChangeMark>() {
        mark.set(if api.changes_cluster(&head) { Change::Cluster } else { Change::Data });
    }
    let reservation = Arc::new(Reservation::new(Arc::clone(&app.budget), Arc::clone(&slot.connection)));
    loop {
        let call =
            ApiCall { node: &app.handle, head: &head, body: body.clone(), anonymous: app.anonymous(client, &head.headers).0.right() };
        let response = tokio::select! {
            biased;
            response = api.answer(call) => Ok(response),
            () = shutdown.stopped(), if may_wait => Err("the node stops"),
            () = sleep(limits.write_timeout), if !may_wait => Err("no answer in time; a change may have happened or not"),
        };
        let response = response.map_err(|reason| ApiError::new(ApiErrorKind::Unavailable, reason))?;
        if may_wait && response.status() != StatusCode::FORBIDDEN && credential.is_some_and(|credential| has_ended(app, credential)) {
            return Err(ApiError::new(ApiErrorKind::Forbidden, "the credential was revoked or has expired while the request waited"));
        }
        let size = response.body().len();
        // A change must not be repeated.
        if !head.method.is_safe() || reservation.try_grow(size) {
            return Ok(body::count_until_sent(response.map(Body::from), reservation));
        }
        drop(response);
        timeout(limits.write_timeout, reservation.wait_for(size)).await.map_err(|_| no_room())?;
    }
}

fn has_ended(app: &AppState, credential: &PresentedCredential) -> bool {
    PresentedCredential::with_hash(&app.handle, credential.hash).is_none_or(|found| !found.status.is_valid())
}
