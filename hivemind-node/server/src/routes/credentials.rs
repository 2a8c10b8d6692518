//! Lists, creates, changes and revokes API credentials.

use axum::response::Response;
use hivemind_api::model::{
    ActionOutcome, ApiErrorKind, ChangedCredential, Credential, CredentialBody, CredentialRights, Credentials, NewCredential, RevokeResult,
    Right,
};
use hivemind_core::wire::access::{self, CredentialId, Label};
use hivemind_core::wire::command::Refusal;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::feature_hold::held_feature;
use hivemind_core::wire::grants::Grants;
use tokio::time::timeout_at;

use super::changes::{
    commit, created, created_or_dry_run, dry_run_result, parse_grants, revoke, revoke_result, unconfirmed_voters, view_for_dry_run,
};
use super::refusal_error::refusal_error;
use crate::api_error::ApiError;
use crate::operation::{Operation, ResponseBody, Route};
use crate::parameter::{Parameter, Rule};
use crate::request_context::{RequestContext, bad_body};

const CREDENTIAL: Parameter = Parameter::in_path("credential", "The id of a credential.", &[Rule::Pattern("^[0-9a-f]{16}$")]);

pub(super) const ROUTES: &[Route] = &[
    Operation::read::<Credentials>("/api/v1/credentials", "listCredentials", "The credentials for this API")
        .right(access::Right::Admin)
        .handled_by(|request| Box::pin(credentials(request))),
    Operation::voter_change::<NewCredential>(
        "/api/v1/credentials",
        "createCredential",
        "Create a credential; its secret is shown only once",
    )
    .required_json::<CredentialBody>()
    .response(ResponseBody::Json(created_or_dry_run::<NewCredential>))
    .handled_by(|request| Box::pin(create_credential(request))),
    Operation::voter_change::<ChangedCredential>(
        "/api/v1/credentials/{credential}/permissions",
        "changeCredential",
        "Change what a credential allows",
    )
    .path_parameters(&[CREDENTIAL])
    .required_json::<CredentialRights>()
    .handled_by(|request| Box::pin(change_credential(request))),
    Operation::voter_change::<RevokeResult>("/api/v1/credentials/{credential}/revoke", "revokeCredential", "Revoke a credential")
        .path_parameters(&[CREDENTIAL])
        .handled_by(|request| Box::pin(revoke_credential(request))),
];

async fn credentials(request: &RequestContext) -> Result<Response, ApiError> {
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

async fn create_credential(request: &RequestContext) -> Result<Response, ApiError> {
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

async fn change_credential(request: &RequestContext) -> Result<Response, ApiError> {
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
    let command = ControlOperation::ChangeCredential { id, right, grants: grants.clone() };
    let position = commit(request, command, "the outcome is unknown; the same request again does no harm").await?;
    tracing::info!(credential = %id, ?right, ?grants, "changed the rights of a credential over HTTP");
    let view = request.view_after_change()?;
    let unconfirmed = unconfirmed_voters(request, &view).await;
    let body = ChangedCredential { credential, outcome: ActionOutcome::Committed, position: position.to_string(), unconfirmed };
    request.respond(&view, &body)
}

async fn revoke_credential(request: &RequestContext) -> Result<Response, ApiError> {
    let id = credential_id(request)?;
    if request.query.dry_run {
        let view = view_for_dry_run(request).await?;
        if !view.cluster_state.credentials().contains_key(&id) {
            return Err(refusal_error(request, &Refusal::NoSuchCredential { id }));
        }
        return revoke_result(request, id.to_string(), ActionOutcome::DryRun, view.cluster_state.position(), Vec::new());
    }
    revoke(request, id.to_string(), ControlOperation::RevokeCredential { id }).await
}
