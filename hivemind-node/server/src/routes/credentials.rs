//! Lists, creates, changes and revokes API credentials.

use axum::response::Response;
use hivemind_api::model::{
    ActionOutcome, ApiErrorKind, ChangedCredential, Credential, CredentialBody, CredentialRights, Credentials, NewCredential, Right,
};
use hivemind_core::view::View;
use hivemind_core::wire::access::{self, CredentialId, Label};
use hivemind_core::wire::command::{Command, Outcome, Refusal};
use hivemind_core::wire::feature_hold::held_feature;
use hivemind_core::wire::grants::{Grant, Grants};
use tokio::time::timeout_at;

use super::refusal_error::refusal_error;
use super::tokens::{created, dry_run_result, revoke, revoke_result, view_for_dry_run};
use crate::api_error::ApiError;
use crate::request_context::{RequestContext, bad_body};

/// `GET /api/v1/credentials`.
pub(crate) fn credentials(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let credentials = view.cluster_state.credentials().iter().filter(|(id, credential)| held_feature(**id, credential).is_none());
    let credentials = credentials.map(|(id, credential)| credential_json(*id, credential));
    request.respond(&view, &Credentials { credentials: credentials.collect() })
}

fn credential_json(id: CredentialId, credential: &access::Credential) -> Credential {
    let right = credential.right.map(|right| match right {
        access::Right::Read => Right::Read,
        access::Right::Write => Right::Write,
        access::Right::Admin => Right::Admin,
    });
    Credential { id: id.to_string(), label: credential.label.to_string(), right, grants: credential.grants.names() }
}

fn parse_right(right: Right) -> access::Right {
    match right {
        Right::Read => access::Right::Read,
        Right::Write => access::Right::Write,
        Right::Admin => access::Right::Admin,
    }
}

/// Parses the grants of a request body.
pub(super) fn parse_grants(texts: &[String]) -> Result<Grants, ApiError> {
    let grants = texts.iter().map(|text| text.parse::<Grant>()).collect::<Result<Vec<_>, _>>().map_err(bad_body)?;
    Grants::new(grants).map_err(bad_body)
}

/// Waits until the voters decide by the latest rights. Returns the names of those that have not confirmed it.
pub(super) async fn unconfirmed_voters(request: &RequestContext, view: &View) -> Vec<String> {
    let index = view.cluster_state.position().index;
    let missing = timeout_at(request.deadline, request.app.handle.confirm_at_voters(index)).await.unwrap_or_default();
    missing
        .into_iter()
        .map(|node| view.cluster_state.member(node).map_or_else(|| node.to_string(), |member| member.name.to_string()))
        .collect()
}

/// `POST /api/v1/credentials`.
pub(crate) async fn create_credential(request: &RequestContext) -> Result<Response, ApiError> {
    let CredentialBody { label, right, grants } = request.body()?;
    let valid_label = Label::new(&label).map_err(bad_body)?;
    let right = right.map(parse_right);
    let grants = match (right, grants) {
        (_, Some(grants)) => parse_grants(&grants)?,
        (Some(right), None) => Grants::on_everything(right),
        (None, None) => return Err(bad_body("a credential needs `right`, `grants` or both")),
    };
    if request.query.dry_run {
        return dry_run_result(request).await;
    }
    let creation = request.app.handle.create_credential(valid_label, right, grants.clone());
    let created = created(request, timeout_at(request.deadline, creation).await.ok())?;
    let view = request.view_after_change()?;
    let (id, unconfirmed) = (created.id.to_string(), unconfirmed_voters(request, &view).await);
    tracing::info!(credential = id, label, ?right, ?grants, "created a credential over HTTP");
    request.respond(&view, &NewCredential { id, secret: created.secret.line().to_owned(), unconfirmed })
}

/// The credential in the path.
fn credential_id(request: &RequestContext) -> Result<CredentialId, ApiError> {
    let text = request.path_parameter(0);
    let is_valid = text.len() == 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    let id = u64::from_str_radix(text, 16).ok().filter(|_| is_valid);
    let invalid_id =
        || ApiError::new(ApiErrorKind::NotFound, "a credential id has 16 hexadecimal digits; get it from the list of credentials");
    id.map(CredentialId).ok_or_else(invalid_id)
}

/// `POST /api/v1/credentials/{credential}/permissions`.
pub(crate) async fn change_credential(request: &RequestContext) -> Result<Response, ApiError> {
    let (id, CredentialRights { right, grants }) = (credential_id(request)?, request.body()?);
    let view = if request.query.dry_run { view_for_dry_run(request).await? } else { request.view()? };
    let known = view.cluster_state.credentials().get(&id);
    let known = known.ok_or_else(|| refusal_error(request, &Refusal::NoSuchCredential { id }))?;
    let changed = access::Credential {
        right: right.map(parse_right).or(known.right),
        grants: grants.map(|grants| parse_grants(&grants)).transpose()?.unwrap_or_else(|| known.grants.clone()),
        ..known.clone()
    };
    let credential = credential_json(id, &changed);
    if request.query.dry_run {
        let position = view.cluster_state.position().to_string();
        let body = ChangedCredential { credential, outcome: ActionOutcome::DryRun, position, unconfirmed: Vec::new() };
        return request.respond(&view, &body);
    }
    let access::Credential { right, grants, .. } = changed;
    let command = Command::ChangeCredential { id, right, grants: grants.clone() };
    match timeout_at(request.deadline, request.app.handle.propose(command)).await {
        Ok(Outcome::Committed { position }) => {
            tracing::info!(credential = %id, ?right, ?grants, "changed the rights of a credential over HTTP");
            let view = request.view_after_change()?;
            let unconfirmed = unconfirmed_voters(request, &view).await;
            let body = ChangedCredential { credential, outcome: ActionOutcome::Committed, position: position.to_string(), unconfirmed };
            request.respond(&view, &body)
        }
        Ok(Outcome::Refused(refusal)) => Err(refusal_error(request, &refusal)),
        Ok(Outcome::OutcomeUnknown) | Err(_) => {
            Err(ApiError::new(ApiErrorKind::OutcomeUnknown, "the outcome is unknown; the same request again does no harm"))
        }
    }
}

/// `POST /api/v1/credentials/{credential}/revoke`.
pub(crate) async fn revoke_credential(request: &RequestContext) -> Result<Response, ApiError> {
    let id = credential_id(request)?;
    if request.query.dry_run {
        let view = view_for_dry_run(request).await?;
        if !view.cluster_state.credentials().contains_key(&id) {
            return Err(refusal_error(request, &Refusal::NoSuchCredential { id }));
        }
        return revoke_result(request, id.to_string(), ActionOutcome::DryRun, view.cluster_state.position(), Vec::new());
    }
    revoke(request, id.to_string(), Command::RevokeCredential { id }).await
}
