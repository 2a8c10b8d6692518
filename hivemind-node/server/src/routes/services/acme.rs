//! Shows and controls the automatic certificates. Only voters and proxies can read their table, so
//! a voter responds.

use axum::response::Response;
use hivemind_api::model::{
    AcmeChange, AcmeDisableBody, AcmeEnableBody, AcmeRetryBody, AcmeStatus, ApiErrorKind,
};
use hivemind_services::acme::{Administration, AdministrationError};

use crate::api_error::ApiError;
use crate::operation::{Operation, Responder, Route};
use crate::request::context::RequestContext;
use crate::routes::changes::view_for_dry_run;
use crate::routes::records::api_error;

pub(crate) const ROUTES: &[Route] = &[
    Operation::read::<AcmeStatus>(
        "/api/v1/acme",
        "getAcme",
        "The automatic certificates, with their expiry or their error",
    )
    .responder(Responder::Voter)
    .handled_by(|request| Box::pin(show(request))),
    Operation::voter_change::<AcmeChange>(
        "/api/v1/acme/enable",
        "enableAcme",
        "Allow automatic certificates for domains",
    )
    .required_json::<AcmeEnableBody>()
    .handled_by(|request| Box::pin(enable(request))),
    Operation::voter_change::<AcmeChange>(
        "/api/v1/acme/disable",
        "disableAcme",
        "End the orders and renewals for domains",
    )
    .optional_json::<AcmeDisableBody>()
    .handled_by(|request| Box::pin(disable(request))),
    Operation::voter_change::<AcmeChange>(
        "/api/v1/acme/retry",
        "retryAcme",
        "Repeat failed orders now",
    )
    .optional_json::<AcmeRetryBody>()
    .handled_by(|request| Box::pin(retry(request))),
    Operation::voter_change::<AcmeChange>(
        "/api/v1/acme/rotate",
        "rotateAcme",
        "Replace the account at the CA and all automatic certificates",
    )
    .handled_by(|request| Box::pin(rotate(request))),
];

async fn show(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let status = begin(request).await?.status(&view);
    request.respond(&view, &status)
}

async fn enable(request: &RequestContext) -> Result<Response, ApiError> {
    let body: AcmeEnableBody = request.body()?;
    let mut administration = begin(request).await?;
    let view = request.view()?;
    let warning = administration.enable(&body, &view).await?;
    respond(request, &administration, warning)
}

async fn disable(request: &RequestContext) -> Result<Response, ApiError> {
    let body: AcmeDisableBody = request.body()?;
    let mut administration = begin(request).await?;
    let warning = administration.disable(&body.domains).await?;
    respond(request, &administration, warning)
}

async fn retry(request: &RequestContext) -> Result<Response, ApiError> {
    let body: AcmeRetryBody = request.body()?;
    let mut administration = begin(request).await?;
    administration.retry(body.name.as_deref()).await?;
    respond(request, &administration, None)
}

async fn rotate(request: &RequestContext) -> Result<Response, ApiError> {
    let mut administration = begin(request).await?;
    administration.rotate().await?;
    respond(request, &administration, None)
}

async fn begin(request: &RequestContext) -> Result<Administration, ApiError> {
    view_for_dry_run(request).await?;
    Ok(Administration::begin(&request.app.handle, request.options.dry_run).await?)
}

fn respond(
    request: &RequestContext,
    administration: &Administration,
    warning: Option<String>,
) -> Result<Response, ApiError> {
    let view = request.view_after_change()?;
    let mut change = AcmeChange::new(request.outcome(), administration.status(&view));
    change.warning = warning;
    request.respond(&view, &change)
}

impl From<AdministrationError> for ApiError {
    fn from(error: AdministrationError) -> Self {
        match error {
            AdministrationError::Invalid(reason) => ApiError::new(ApiErrorKind::BadBody, reason),
            AdministrationError::Refused(reason) => ApiError::conflict(reason),
            AdministrationError::Store(error) => api_error(error),
        }
    }
}
