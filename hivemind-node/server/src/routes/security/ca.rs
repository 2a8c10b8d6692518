//! Handles requests about the cluster's certificate authority (CA).

use axum::response::Response;
use hivemind_api::model::{
    ApiErrorKind, CaCertificate, CaStatus, RetireAuthorityResult, RetireBody, RotateAuthorityResult,
};
use hivemind_core::view::View;
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_pki::certificate_pem;
use hivemind_runtime::CaRotationError;
use hivemind_runtime::enroll::{ca_certificate, is_issued_by};
use rustls::pki_types::CertificateDer;
use tokio::time::timeout_at;

use crate::api_error::ApiError;
use crate::conversions::{fingerprint, member_ref};
use crate::operation::{Operation, Route};
use crate::request::context::RequestContext;
use crate::routes::changes::view_for_dry_run;
use crate::routes::refusal_error::refusal_error;

pub(crate) const ROUTES: &[Route] = &[
    Operation::read::<CaStatus>(
        "/api/v1/ca",
        "getCa",
        "The cluster's certificate authority (CA)",
    )
    .handled_by(|request| Box::pin(ca_status(request))),
    Operation::voter_change::<RotateAuthorityResult>(
        "/api/v1/ca/rotate",
        "rotateCa",
        "Replace the CA with a new one",
    )
    .handled_by(|request| Box::pin(rotate_ca(request))),
    Operation::voter_change::<RetireAuthorityResult>(
        "/api/v1/ca/retire",
        "retireFormerCa",
        "Stop trusting the former CA",
    )
    .optional_json::<RetireBody>()
    .handled_by(|request| Box::pin(retire_former_ca(request))),
];

async fn ca_status(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let identity = request.app.handle.identity();
    let cas = view.cluster_state.trusted_cas();
    let current = cas
        .current()
        .map(ca_certificate)
        .or_else(|| identity.roots().first().cloned());
    let current =
        current.ok_or_else(|| ApiError::unavailable("this node does not know the CA yet"))?;
    let next = cas.next().map(|next| ca_certificate(&next.certificate));
    let body = CaStatus {
        issued_own_certificate: is_issued_by(&identity, &current),
        key_holders: key_holders(&view),
        current: describe(&current),
        next: next.as_ref().map(describe),
        former: cas.former().map(ca_certificate).as_ref().map(describe),
    };
    request.respond(&view, &body)
}

/// The voters with the key of the next CA, or of the current CA outside a rotation.
fn key_holders(view: &View) -> Vec<hivemind_api::model::MemberRef> {
    let cas = view.cluster_state.trusted_cas();
    let wanted = cas
        .next()
        .map(|next| &next.certificate)
        .or(cas.current())
        .map(|one| one.digest());
    let holds = |node| {
        cas.ca_key_held_by(node)
            .is_some_and(|held| wanted.is_none_or(|wanted| held == wanted))
    };
    view.cluster_state
        .raft_members()
        .keys()
        .filter(|&&node| holds(node))
        .map(|&node| member_ref(view, node))
        .collect()
}

fn describe(authority: &CertificateDer<'static>) -> CaCertificate {
    CaCertificate {
        fingerprint: fingerprint(authority),
        certificate: certificate_pem(authority),
    }
}

async fn hosts_without_current_ca(request: &RequestContext) -> Result<Vec<String>, ApiError> {
    let names = request
        .app
        .handle
        .query(|machine| machine.hosts_without_current_ca())
        .await;
    let names = names.map_err(|error| ApiError::unavailable(error.to_string()))?;
    Ok(names.iter().map(ToString::to_string).collect())
}

/// Whether a restore has created the current CA. The former one has not signed it, so absent hosts
/// need their old certificates to learn of it.
fn is_ca_from_restore(view: &View) -> bool {
    let state = &view.cluster_state;
    state
        .recovery()
        .is_some_and(|signed| signed.recovery.new_ca.as_ref() == state.trusted_cas().current())
}

async fn rotate_ca(request: &RequestContext) -> Result<Response, ApiError> {
    let locked_out = hosts_without_current_ca(request).await?;
    let (view, fingerprint, position) = if request.options.dry_run {
        let view = view_for_dry_run(request).await?;
        request
            .app
            .handle
            .current_ca_for_rotation()
            .map_err(|error| rotation_error(request, &error))?;
        let position = view.cluster_state.position();
        (view, None, position)
    } else {
        let (fingerprint, position) = timeout_at(request.deadline, request.app.handle.rotate_ca())
            .await
            .map_err(|_elapsed| outcome_unknown())?
            .map_err(|error| rotation_error(request, &error))?;
        tracing::info!(%fingerprint, %position, "announced a new CA over HTTP");
        (request.view_after_change()?, Some(fingerprint), position)
    };
    let body = RotateAuthorityResult {
        fingerprint: fingerprint.as_ref().map(ToString::to_string),
        outcome: request.outcome(),
        position: position.to_string(),
        locked_out,
    };
    request.respond(&view, &body)
}

fn rotation_error(request: &RequestContext, error: &CaRotationError) -> ApiError {
    let kind = match error {
        CaRotationError::Refused(refusal) => return refusal_error(request, refusal),
        CaRotationError::OutcomeUnknown => return outcome_unknown(),
        CaRotationError::NotHeld | CaRotationError::External | CaRotationError::InProgress(_) => {
            ApiErrorKind::Conflict
        }
        _ => ApiErrorKind::Unavailable,
    };
    ApiError::new(kind, error.to_string())
}

async fn retire_former_ca(request: &RequestContext) -> Result<Response, ApiError> {
    let body: RetireBody = request.body()?;
    let locked_out = if is_ca_from_restore(&*request.view()?) {
        hosts_without_current_ca(request).await?
    } else {
        Vec::new()
    };
    let (view, position) = if request.options.dry_run {
        let view = view_for_dry_run(request).await?;
        if view.cluster_state.trusted_cas().former().is_none() {
            return Err(refusal_error(request, &Refusal::NoFormerCa));
        }
        let position = view.cluster_state.position();
        (view, position)
    } else {
        let retirement = request.app.handle.retire_former_ca(body.now);
        let position = match timeout_at(request.deadline, retirement).await {
            Ok(Outcome::Committed { position }) => position,
            Ok(Outcome::Refused(refusal)) => return Err(refusal_error(request, &refusal)),
            Ok(Outcome::OutcomeUnknown) | Err(_) => return Err(outcome_unknown()),
        };
        tracing::info!(%position, "retired the former CA over HTTP");
        (request.view_after_change()?, position)
    };
    let body = RetireAuthorityResult {
        outcome: request.outcome(),
        position: position.to_string(),
        locked_out,
    };
    request.respond(&view, &body)
}

fn outcome_unknown() -> ApiError {
    ApiError::outcome_unknown(
        "the outcome is unknown; check which CAs are trusted before you try again",
    )
}
