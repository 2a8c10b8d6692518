//! Lists, creates and revokes join tokens.

use std::time::Duration;

use axum::response::Response;
use hivemind_api::model::{NewToken, RevokeResult, RoleSectionKinds, Token, TokenBody, Tokens};
use hivemind_api::rfc3339;
use hivemind_core::ids::{PublicKey, SectionKind};
use hivemind_core::wire::access::{Label, NodePermissions, Right, RolePermissions, TokenInfo};
use hivemind_core::wire::command::{Refusal, check_token};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::ephemeral::{DEFAULT_FORGET_AFTER, check_ephemeral_token};
use hivemind_core::wire::grants::Grants;
use hivemind_runtime::JoinTokenRequest;
use hivemind_runtime::enroll::JoinToken;
use hivemind_runtime::enroll::role_permissions;
use tokio::time::timeout_at;

use crate::api_error::ApiError;
use crate::operation::{Operation, PARTIAL_LIST_PROBLEMS, Responder, ResponseBody, Route};
use crate::query::parameter::{Parameter, Rule};
use crate::request::context::{RequestContext, bad_body};
use crate::routes::changes::{
    created, created_or_dry_run, dry_run_result, parse_grants, parse_site, revoke, revoke_result,
    view_for_dry_run,
};
use crate::routes::lists::query_as_voter;
use crate::routes::refusal_error::refusal_error;

/// Maximum number of section kinds that a role may publish, and that it may subscribe to.
const MAX_KINDS: usize = 16;

const TOKEN: Parameter = Parameter::in_path(
    "token",
    "The id of a join token.",
    &[Rule::Pattern("^[0-9a-f]{64}$")],
);

pub(crate) const ROUTES: &[Route] = &[
    Operation::read::<Tokens>(
        "/api/v1/tokens",
        "listTokens",
        "The join tokens; only voters know them",
    )
    .right(Right::Admin)
    .problems(PARTIAL_LIST_PROBLEMS)
    .responder(Responder::Voter)
    .handled_by(|request| Box::pin(tokens(request))),
    Operation::voter_change::<NewToken>(
        "/api/v1/tokens",
        "createToken",
        "Create a join token; it is shown only once",
    )
    .required_json::<TokenBody>()
    .response(ResponseBody::Json(created_or_dry_run::<NewToken>))
    .handled_by(|request| Box::pin(create_token(request))),
    Operation::voter_change::<RevokeResult>(
        "/api/v1/tokens/{token}/revoke",
        "revokeToken",
        "Revoke a join token",
    )
    .path_parameters(&[TOKEN])
    .handled_by(|request| Box::pin(revoke_token(request))),
];

async fn tokens(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let (known_tokens, ephemeral) = query_as_voter(request, &view, "the join tokens", |queries| {
        queries.tokens().zip(queries.ephemeral_tokens())
    })
    .await?;
    let sites = query_as_voter(request, &view, "the join tokens", |queries| {
        queries.token_sites()
    })
    .await?;
    let token = |TokenInfo { id, token }: TokenInfo| Token {
        id: id.to_string(),
        label: token.label.to_string(),
        roles: token
            .permissions
            .roles
            .iter()
            .map(|role| role.name.to_string())
            .collect(),
        section_kinds: token.permissions.roles.iter().map(section_kinds).collect(),
        voter: token.permissions.voter,
        grants: token.permissions.grants.names(),
        expires_ms: token.expires.0,
        expires: rfc3339(token.expires),
        uses_left: token.uses,
        ephemeral: ephemeral.contains_key(&id),
        forget_after_s: ephemeral.get(&id).map(Duration::as_secs),
        site: sites.get(&id).map(ToString::to_string),
    };
    let body = Tokens {
        tokens: known_tokens.into_iter().map(token).collect(),
    };
    request.respond(&view, &body)
}

fn section_kinds(role: &RolePermissions) -> RoleSectionKinds {
    let kinds = |kinds: &Option<Vec<SectionKind>>| {
        kinds
            .as_ref()
            .map(|kinds| kinds.iter().map(ToString::to_string).collect())
    };
    RoleSectionKinds {
        role: role.name.to_string(),
        publishes: kinds(&role.publishes),
        subscribes: kinds(&role.subscribes),
    }
}

async fn create_token(request: &RequestContext) -> Result<Response, ApiError> {
    let TokenBody {
        label,
        roles,
        publishes,
        subscribes,
        voter,
        grants,
        ttl_s,
        uses,
        ephemeral,
        forget_after_s,
        site,
        ..
    } = request.body()?;
    let site = parse_site(site.as_deref())?;
    if forget_after_s.is_some() && !ephemeral {
        return Err(ApiError::conflict(
            "only ephemeral hosts are forgotten; set `ephemeral`, or omit `forget_after_s`",
        ));
    }
    let forget_after =
        ephemeral.then(|| forget_after_s.map_or(DEFAULT_FORGET_AFTER, Duration::from_secs));
    reject_duplicate_roles(&roles)?;
    let kinds = |names: &[String]| {
        names
            .iter()
            .map(|name| SectionKind::new(name))
            .collect::<Result<Vec<_>, _>>()
            .map_err(bad_body)
    };
    if [&publishes, &subscribes]
        .into_iter()
        .flatten()
        .any(|kinds| kinds.len() > MAX_KINDS)
    {
        return Err(bad_body(format!(
            "a role can publish and subscribe to at most {MAX_KINDS} section kinds"
        )));
    }
    let publishes = publishes.as_deref().map(kinds).transpose()?;
    let subscribes = subscribes.as_deref().map(kinds).transpose()?;
    let permissions = |name| {
        role_permissions(
            &request.app.settings.roles,
            name,
            publishes.as_deref(),
            subscribes.as_deref(),
        )
    };
    let grants = grants.map_or(Ok(Grants::on_everything(Right::Read)), |grants| {
        parse_grants(&grants)
    })?;
    let permissions = NodePermissions {
        roles: kinds(&roles)?.into_iter().map(permissions).collect(),
        voter,
        grants,
    };
    let spec = JoinTokenRequest {
        label: Label::new(&label).map_err(bad_body)?,
        permissions,
        ttl: Duration::from_secs(ttl_s),
        uses,
    };
    if request.options.dry_run {
        check_dry_run(request, &spec, forget_after)?;
        return dry_run_result(request).await;
    }
    let handle = &request.app.handle;
    let creation = async {
        match (site, forget_after) {
            (Some(site), _) => handle.create_token_for_site(spec, site, forget_after).await,
            (None, Some(forget_after)) => handle.create_ephemeral_token(spec, forget_after).await,
            (None, None) => handle.create_token(spec).await,
        }
    };
    let result = timeout_at(request.deadline, creation).await;
    let token: JoinToken = created(request, result.ok())?;
    let view = request.view_after_change()?;
    let id = token.id().to_string();
    tracing::info!(
        token = id,
        label,
        uses,
        ephemeral,
        "created a join token over HTTP"
    );
    request.respond(
        &view,
        &NewToken {
            id,
            token: token.line(),
        },
    )
}

/// Fails if the cluster would refuse to create this token.
fn check_dry_run(
    request: &RequestContext,
    spec: &JoinTokenRequest,
    forget_after: Option<Duration>,
) -> Result<(), ApiError> {
    let refused = |refusal| refusal_error(request, &refusal);
    check_token(&spec.permissions, spec.ttl, spec.uses).map_err(refused)?;
    if let Some(forget_after) = forget_after {
        check_ephemeral_token(&spec.permissions, forget_after).map_err(refused)?;
    }
    Ok(())
}

pub(crate) fn reject_duplicate_roles(roles: &[String]) -> Result<(), ApiError> {
    if let Some(duplicate) = roles
        .iter()
        .enumerate()
        .find_map(|(at, role)| roles[..at].contains(role).then_some(role))
    {
        return Err(bad_body(format!(
            "the role `{duplicate}` is listed more than once"
        )));
    }
    Ok(())
}

async fn revoke_token(request: &RequestContext) -> Result<Response, ApiError> {
    let text = request.path_parameter(0).to_owned();
    let invalid_id = || {
        ApiError::not_found("a token id has 64 hexadecimal digits; get it from the list of tokens")
    };
    let id = data_encoding::HEXLOWER
        .decode(text.as_bytes())
        .ok()
        .and_then(|bytes| bytes.try_into().ok());
    let id = PublicKey(id.ok_or_else(invalid_id)?);
    if request.options.dry_run {
        let view = view_for_dry_run(request).await?;
        let tokens = query_as_voter(request, &view, "the join tokens", |queries| {
            queries.tokens()
        })
        .await?;
        if tokens.iter().all(|token| token.id != id) {
            return Err(refusal_error(request, &Refusal::NoSuchToken));
        }
        return revoke_result(request, text, view.cluster_state.position(), Vec::new());
    }
    revoke(request, text, ControlOperation::RevokeToken { id }).await
}
