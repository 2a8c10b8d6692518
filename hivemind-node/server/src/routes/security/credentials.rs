//! Lists, creates, changes, rotates and revokes API credentials.

use std::time::Duration;

use axum::response::Response;
use hivemind_api::model::{
    AdoptedSecret, ApiErrorKind, ChangedCredential, CredentialBody, CredentialDetail,
    CredentialRights, CredentialUse, Credentials, FormerSecretEnd, LifetimeBody, NewCredential,
    RevokeResult, Right, RotationBody,
};
use hivemind_core::cluster_state::KnownCredential;
use hivemind_core::feature_hold::held_feature;
use hivemind_core::view::View;
use hivemind_core::wire::access::{self, CredentialId, Label};
use hivemind_core::wire::command::Refusal;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::grants::Grants;
use hivemind_runtime::{CredentialSecret, issue_credential_by};
use tokio::time::timeout_at;

use crate::api_error::ApiError;
use crate::conversions::credential_json;
use crate::operation::{Operation, ResponseBody, Route};
use crate::peers::use_reports;
use crate::query::parameter::{DRY_RUN, IF_NONE_MATCH, Parameter, Rule};
use crate::request::context::{RequestContext, bad_body};
use crate::routes::changes::{
    apply, created, created_or_dry_run, dry_run_result, parse_grants, revoke, revoke_result,
    unconfirmed_voters, view_for_change, view_for_dry_run,
};
use crate::routes::refusal_error::refusal_error;
use crate::state::credential_uses::Use;

const CREDENTIAL: Parameter = Parameter::in_path(
    "credential",
    "The id of a credential.",
    &[Rule::Pattern("^[0-9a-f]{16}$")],
);

/// How long a secret works after its rotation, unless the request says otherwise.
const DEFAULT_OVERLAP: Duration = Duration::from_hours(24);

pub(crate) const ROUTES: &[Route] = &[
    Operation::read::<Credentials>(
        "/api/v1/credentials",
        "listCredentials",
        "The credentials for this API",
    )
    .right(access::Right::Admin)
    .handled_by(|request| Box::pin(credentials(request))),
    Operation::voter_change::<NewCredential>(
        "/api/v1/credentials",
        "createCredential",
        "Create a credential; its secret is shown only once",
    )
    .parameters(&[DRY_RUN, IF_NONE_MATCH])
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
    Operation::voter_change::<ChangedCredential>(
        "/api/v1/credentials/{credential}/lifetime",
        "renewCredential",
        "Give a credential a new TTL, also if it has expired",
    )
    .path_parameters(&[CREDENTIAL])
    .required_json::<LifetimeBody>()
    .handled_by(|request| Box::pin(renew_credential(request))),
    Operation::voter_change::<NewCredential>(
        "/api/v1/credentials/{credential}/rotate",
        "rotateCredential",
        "Give a credential a new secret, and restart its TTL",
    )
    .path_parameters(&[CREDENTIAL])
    .optional_json::<RotationBody>()
    .response(ResponseBody::Json(created_or_dry_run::<NewCredential>))
    .handled_by(|request| Box::pin(rotate_credential(request))),
    Operation::voter_change::<RevokeResult>(
        "/api/v1/credentials/{credential}/revoke",
        "revokeCredential",
        "Revoke a credential",
    )
    .path_parameters(&[CREDENTIAL])
    .handled_by(|request| Box::pin(revoke_credential(request))),
];

async fn credentials(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let uses_complete = use_reports::fetch(&request.app, &view).await;
    let known = view
        .cluster_state
        .credential_table()
        .iter()
        .filter(|known| held_feature(known.id, known.credential).is_none());
    let mut credentials: Vec<_> = known
        .map(|known| detail_json(request, &view, known))
        .collect();
    credentials.sort_unstable_by(|one, other| one.credential.id.cmp(&other.credential.id));
    let list = Credentials {
        credentials,
        uses_complete,
    };
    request.respond(&view, &list)
}

fn detail_json(
    request: &RequestContext,
    view: &View,
    known: KnownCredential<'_>,
) -> CredentialDetail {
    let now = request.app.handle.wall_time();
    let uses = &request.app.credential_uses;
    let use_json = |last: Use| CredentialUse {
        time_ms: last.time.0,
        host: last.host.to_string(),
    };
    let mut detail = CredentialDetail::from(credential_json(known.id, known.credential));
    detail.monitoring = known.terms.is_for_monitoring;
    detail.grants_off = !detail.monitoring && !view.cluster_state.are_grants_on();
    detail.expires_ms = known.terms.lifetime.map(|lifetime| lifetime.end.0);
    detail.ttl_s = known
        .terms
        .lifetime
        .map(|lifetime| lifetime.length().as_secs());
    detail.fingerprint = Some(CredentialSecret::fingerprint(
        &detail.credential.id,
        &known.credential.hash,
    ));
    detail.expired = known.has_expired(now);
    detail.last_use = uses.of_credential(known).map(use_json);
    for former in known
        .terms
        .former_secrets
        .iter()
        .filter(|former| former.is_valid(now) && !known.has_expired(now))
    {
        detail.former_secrets.push(FormerSecretEnd {
            expires_ms: former.overlap.end.0,
            last_use: uses.of_secret(former.hash).map(use_json),
        });
    }
    detail
}

fn detail_of(request: &RequestContext, view: &View, id: CredentialId) -> Option<CredentialDetail> {
    let known = view.cluster_state.credential_table().get(id)?;
    Some(detail_json(request, view, known))
}

fn parse_right(right: Right) -> access::Right {
    match right {
        Right::Read => access::Right::Read,
        Right::Write => access::Right::Write,
        Right::Admin => access::Right::Admin,
    }
}

async fn create_credential(request: &RequestContext) -> Result<Response, ApiError> {
    let CredentialBody {
        label,
        right,
        grants,
        monitoring,
        ttl_s,
        secret,
        ..
    } = request.body()?;
    let valid_label = Label::new(&label).map_err(bad_body)?;
    let right = right.map(parse_right);
    let ttl = ttl_s.map(Duration::from_secs);
    let grants = match (right, grants) {
        (None, None) if monitoring => Grants::default(),
        _ if monitoring => {
            return Err(bad_body(
                "a credential for monitoring cannot have `right` or `grants`",
            ));
        }
        (_, Some(grants)) => parse_grants(&grants)?,
        (Some(right), None) => Grants::on_everything(right),
        (None, None) => {
            return Err(bad_body(
                "a credential needs `right`, `grants` or both, or else `monitoring`",
            ));
        }
    };
    let must_be_new = request.expected.is_some();
    if must_be_new
        && view_for_dry_run(request)
            .await?
            .cluster_state
            .credential_table()
            .iter()
            .any(|known| known.credential.label == valid_label)
    {
        return Err(ApiError::conflict(
            "a credential with this label exists; change that one, or choose another label",
        ));
    }
    if request.options.dry_run {
        return dry_run_result(request).await;
    }
    // Only the log can decide between two requests that have both passed the check above.

    let issue = |id, hash| {
        let credential = access::Credential {
            label: valid_label.clone(),
            hash,
            right,
            grants: grants.clone(),
        };
        match must_be_new {
            true => ControlOperation::IssueUniqueCredential {
                id,
                credential,
                ttl,
                is_for_monitoring: monitoring,
            },
            false => ControlOperation::IssueCredential {
                id,
                credential,
                ttl,
                is_for_monitoring: monitoring,
            },
        }
    };
    let node = &request.app.handle;
    let adopted = secret.as_ref().map(AdoptedSecret::as_str);
    let creation = async {
        if must_be_new || monitoring {
            return issue_credential_by(node, adopted, issue).await;
        }
        node.issue_credential(valid_label.clone(), right, grants.clone(), ttl, adopted)
            .await
    };
    let created = created(request, timeout_at(request.deadline, creation).await.ok())?;
    tracing::info!(
        credential = created.id.to_string(),
        label,
        ?right,
        ?grants,
        monitoring,
        ttl_s,
        "created a credential over HTTP"
    );
    respond_with_secret(request, created).await
}

async fn rotate_credential(request: &RequestContext) -> Result<Response, ApiError> {
    let RotationBody { overlap_s } = request.body()?;
    let view = view_for_change(request).await?;
    let id = find(request, &view)?.id;
    if request.options.dry_run {
        return dry_run_result(request).await;
    }
    let rotation = request
        .app
        .handle
        .rotate_credential(id, overlap_s.map_or(DEFAULT_OVERLAP, Duration::from_secs));
    match created(request, timeout_at(request.deadline, rotation).await.ok()) {
        Ok(rotated) => respond_with_secret(request, rotated).await,
        Err(error) if error.kind == ApiErrorKind::OutcomeUnknown => Err(ApiError::new(
            error.kind,
            "the outcome is unknown, so the overlap may have begun; rotate the credential again",
        )),
        Err(error) => Err(error),
    }
}

async fn respond_with_secret(
    request: &RequestContext,
    new: hivemind_runtime::NewCredential,
) -> Result<Response, ApiError> {
    let view = request.view_after_change()?;
    let unconfirmed = unconfirmed_voters(request, &view).await;
    let detail = detail_of(request, &view, new.id);
    let result = NewCredential {
        id: new.id.to_string(),
        secret: new.secret.line().to_owned(),
        unconfirmed,
        detail,
    };
    request.respond(&view, &result)
}

/// The credential in the path.
fn credential_id(request: &RequestContext) -> Result<CredentialId, ApiError> {
    let text = request.path_parameter(0);
    let is_valid = text.len() == 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    match u64::from_str_radix(text, 16) {
        Ok(id) if is_valid => Ok(CredentialId(id)),
        _ => Err(ApiError::not_found(
            "a credential id has 16 hexadecimal digits; get it from the list of credentials",
        )),
    }
}

fn find<'a>(request: &RequestContext, view: &'a View) -> Result<KnownCredential<'a>, ApiError> {
    let id = credential_id(request)?;
    view.cluster_state
        .credential_table()
        .get(id)
        .ok_or_else(|| refusal_error(request, &Refusal::NoSuchCredential { id }))
}

async fn change_credential(request: &RequestContext) -> Result<Response, ApiError> {
    let id = credential_id(request)?;
    let CredentialRights {
        right,
        no_right,
        grants,
        ..
    } = request.body()?;
    let view = view_for_change(request).await?;
    let known = find(request, &view)?.credential;
    let before = credential_json(id, known);
    let (right, kept_grants) = if right.is_some() || no_right {
        (right, before.grants_with_right(right))
    } else {
        (before.right, before.grants)
    };
    let right = right.map(parse_right);
    let grants = parse_grants(&grants.unwrap_or(kept_grants))?;
    let changed = access::Credential {
        right,
        grants: grants.clone(),
        ..known.clone()
    };
    let response = apply_change(
        request,
        id,
        &changed,
        ControlOperation::ChangeCredential { id, right, grants },
    )
    .await?;
    if !request.options.dry_run {
        tracing::info!(credential = %id, ?right, grants = ?changed.grants, "changed the permissions of a credential over HTTP");
    }
    Ok(response)
}

async fn renew_credential(request: &RequestContext) -> Result<Response, ApiError> {
    let LifetimeBody { ttl_s } = request.body()?;
    let view = view_for_change(request).await?;
    let KnownCredential { id, credential, .. } = find(request, &view)?;
    apply_change(
        request,
        id,
        credential,
        ControlOperation::RenewCredential {
            id,
            ttl: ttl_s.map(Duration::from_secs),
        },
    )
    .await
}

/// Commits an operation, unless the request is a dry run. `changed` is the credential after it.
async fn apply_change(
    request: &RequestContext,
    id: CredentialId,
    changed: &access::Credential,
    operation: ControlOperation,
) -> Result<Response, ApiError> {
    let (view, position) = apply(request, request.view()?, operation).await?;
    let mut result = ChangedCredential {
        credential: credential_json(id, changed),
        outcome: request.outcome(),
        position: position.to_string(),
        unconfirmed: Vec::new(),
        detail: None,
    };
    if !request.options.dry_run {
        result.unconfirmed = unconfirmed_voters(request, &view).await;
        result.detail = detail_of(request, &view, id);
    }
    request.respond(&view, &result)
}

async fn revoke_credential(request: &RequestContext) -> Result<Response, ApiError> {
    let id = credential_id(request)?;
    if request.options.dry_run {
        let view = view_for_dry_run(request).await?;
        find(request, &view)?;
        let position = view.cluster_state.position();
        return revoke_result(request, id.to_string(), position, Vec::new());
    }
    revoke(
        request,
        id.to_string(),
        ControlOperation::RevokeCredential { id },
    )
    .await
}
