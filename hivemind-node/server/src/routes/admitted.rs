//! Lists all admitted hosts, and changes hosts that are not members.

use std::collections::BTreeSet;

use std::time::Duration;

use axum::response::Response;
use hivemind_api::model::{
    Action, ActionResult, AdmittedHost, AdmittedHosts, EvictedToken, MemberRef, MemberState,
    PermissionsBody, PermissionsResult, SiteBody, SiteResult,
};
use hivemind_core::ids::{NodeId, NodeName, Position, PublicKey};
use hivemind_core::machine::Queries;
use hivemind_core::view::View;
use hivemind_core::wire::access::{EnrolledKey, Label, NodePermissions, Right, RolePermissions};
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::ephemeral::refuse_votes;
use hivemind_core::wire::region::RegionName;
use hivemind_runtime::enroll::role_permissions;
use tokio::time::timeout_at;

use super::changes::{
    MAY_BE_RETRIED, choose_site, commit, parse_grants, parse_site, unconfirmed_voters,
    view_for_change, view_for_dry_run,
};
use super::lists::{ListQuery, page_of, query_as_voter};
use super::members::{MEMBER_NAME, unknown_member};
use super::refusal_error::refusal_error;
use super::security::tokens::reject_duplicate_roles;
use crate::api_error::ApiError;
use crate::conversions::state;
use crate::operation::handler::WithQuery;
use crate::operation::{Operation, PARTIAL_LIST_PROBLEMS, Responder, Route};
use crate::request::context::{RequestContext, bad_body};

/// The number of other hosts that an eviction names.
const MAX_OTHER_HOSTS: usize = 100;

pub(super) const ROUTES: &[Route] = &[
    Operation::read::<AdmittedHosts>(
        "/api/v1/admitted",
        "listAdmittedHosts",
        "All hosts that were admitted, members or not; only voters know them",
    )
    .right(Right::Admin)
    .problems(PARTIAL_LIST_PROBLEMS)
    .responder(Responder::Voter)
    .handled(&WithQuery(|request, query| {
        Box::pin(admitted_hosts(request, query))
    })),
    Operation::voter_change::<PermissionsResult>(
        "/api/v1/members/{name}/permissions",
        "setPermissions",
        "Change which roles a host may have, and whether it may become a voter",
    )
    .path_parameters(&[MEMBER_NAME])
    .optional_json::<PermissionsBody>()
    .handled_by(|request| Box::pin(set_permissions(request))),
    Operation::voter_change::<SiteResult>(
        "/api/v1/members/{name}/site",
        "fixSite",
        "Change the only site for which a host is admitted",
    )
    .path_parameters(&[MEMBER_NAME])
    .optional_json::<SiteBody>()
    .handled_by(|request| Box::pin(fix_site(request))),
];

async fn admitted_hosts(request: &RequestContext, query: &ListQuery) -> Result<Response, ApiError> {
    let view = request.view()?;
    let (hosts, ephemeral) = query_as_voter(request, &view, "the admitted hosts", |queries| {
        queries.enrolled_keys().zip(queries.ephemeral_hosts())
    })
    .await?;
    let sites = query_as_voter(request, &view, "the admitted hosts", |queries| {
        queries.fixed_sites()
    })
    .await?;
    let mut hosts: Vec<_> = hosts
        .into_iter()
        .map(|host| (host.info.name.to_string(), host))
        .collect();
    hosts.sort_unstable_by(|a, b| a.0.cmp(&b.0));
    let (page, next) = page_of(hosts, query.after.as_deref(), query.limit);
    let detail = |host: EnrolledKey| {
        let forget_after = ephemeral.get(&host.key).copied();
        let site = sites.get(&host.key).map(ToString::to_string);
        admitted_host(host, forget_after, site, request, &view)
    };
    let body = AdmittedHosts {
        hosts: page.into_iter().map(detail).collect(),
        complete: true,
        next,
    };
    request.respond(&view, &body)
}

async fn known_hosts(request: &RequestContext, view: &View) -> Result<Vec<EnrolledKey>, ApiError> {
    query_as_voter(request, view, "the admitted hosts", |queries| {
        queries.enrolled_keys()
    })
    .await
}

/// Whether this node knows that a host is ephemeral. Only voters do.
pub(super) async fn is_ephemeral(request: &RequestContext, view: &View, key: &PublicKey) -> bool {
    let hosts = query_as_voter(request, view, "the admitted hosts", |queries| {
        queries.ephemeral_hosts()
    })
    .await;
    hosts.is_ok_and(|hosts| hosts.contains_key(key))
}

fn admitted_host(
    known: EnrolledKey,
    forget_after: Option<Duration>,
    site: Option<String>,
    request: &RequestContext,
    view: &View,
) -> AdmittedHost {
    let EnrolledKey {
        key,
        info: enrolled,
    } = known;
    let member = view
        .cluster_state
        .member_by_key(&key)
        .filter(|member| !view.cluster_state.is_dormant(member.node));
    let last_seen_ms = match member.map(|member| state(view, member.node)) {
        Some(MemberState::Reachable) => request.app.handle.wall_time().0,
        Some(_) => request
            .app
            .history
            .lost_at(enrolled.name.as_str())
            .unwrap_or(enrolled.last_seen.0),
        None => enrolled.last_seen.0,
    };
    let NodePermissions {
        roles,
        voter,
        grants,
    } = enrolled.permissions;
    AdmittedHost {
        name: enrolled.name.to_string(),
        public_key: key.to_string(),
        roles: role_names(&roles),
        voter,
        grants: grants.names(),
        token: enrolled.token.map(|token| token.to_string()),
        member: member.is_some(),
        last_seen_ms,
        ephemeral: forget_after.is_some(),
        forget_after_s: forget_after.map(|time| time.as_secs()),
        site,
    }
}

fn role_names(roles: &[RolePermissions]) -> Vec<String> {
    roles.iter().map(|role| role.name.to_string()).collect()
}

/// Evicts, drains or resumes the admitted host with this name, which is not a member. Returns
/// `None` if this node does not know one.
pub(super) async fn change(
    request: &RequestContext,
    view: &View,
    name: &NodeName,
    (action, reason): (Action, Option<Label>),
    keep_token: bool,
) -> Result<Option<Response>, ApiError> {
    let Ok(admitted) = known_hosts(request, view).await else {
        return Ok(None);
    };
    // A cluster with open admission has hosts that are not enrolled.
    let down = if action == Action::Evict {
        let absent = view.cluster_state.absent_hosts();
        absent.get(name).map(|host| host.member.key)
    } else {
        None
    };
    let known = admitted
        .iter()
        .find(|host| host.info.name == *name)
        .map(|host| HostKeys {
            key: host.key,
            token: host.info.token,
        });
    let mut host = known.or(down.map(|key| HostKeys { key, token: None }));
    // Of a gone host, only its token is left to remove.
    if host.is_none() && action == Action::Evict && !keep_token {
        host = gone_host(request, view, name).await?;
    }
    let Some(HostKeys { key, token }) = host else {
        return Ok(None);
    };
    let command = match action {
        Action::Evict => ControlOperation::RevokeEnrollment { key },
        Action::Drain | Action::Resume => ControlOperation::SetDrained {
            key,
            is_drained: action == Action::Drain,
            reason,
        },
        Action::Leave | Action::AddVoter | Action::RemoveVoter => return Ok(None),
    };
    let mut result = ActionResult {
        action,
        member: MemberRef {
            id: NodeId::NONE.to_string(),
            name: Some(name.to_string()),
        },
        outcome: request.outcome(),
        position: view.cluster_state.position().to_string(),
        token: None,
    };
    if request.options.dry_run {
        return request.respond(view, &result).map(Some);
    }
    let position = commit(
        request,
        command,
        &format!("the outcome is unknown; check `{name}` with `hivemind members --all` before you try again"),
    )
    .await?;
    tracing::info!(host = %name, %key, ?action, %position, "changed an admitted host over HTTP");
    result.position = position.to_string();
    if let Some(token) = token
        && action == Action::Evict
    {
        let others = other_hosts(&admitted, key, token);
        result.token = Some(revoke_token(request, token, others, keep_token).await);
    }
    request.respond(view, &result).map(Some)
}

/// What admits a host.
struct HostKeys {
    key: PublicKey,
    token: Option<PublicKey>,
}

/// The gone ephemeral host with this name. `None` if no such host could return.
async fn gone_host(
    request: &RequestContext,
    view: &View,
    name: &NodeName,
) -> Result<Option<HostKeys>, ApiError> {
    let wanted = name.clone();
    let read = move |queries: Queries<'_>| {
        Some((
            queries.tokens()?,
            queries.ephemeral_tokens()?,
            queries.gone_hosts(&wanted)?,
        ))
    };
    let (mut tokens, ephemeral, gone) =
        query_as_voter(request, view, "the admitted hosts", read).await?;
    let now = request.app.handle.wall_time();
    tokens.retain(|known| known.token.expires > now && ephemeral.contains_key(&known.id));
    if tokens.is_empty() {
        return Ok(None);
    }
    tokens.retain(|known| gone.contains_key(&known.id));
    match &tokens[..] {
        [only] => Ok(Some(HostKeys {
            key: gone[&only.id],
            token: Some(only.id),
        })),
        // It may have gone before the cluster remembered such hosts.
        [] => {
            let mut error = unknown_member(view, name);
            error.detail += ". If it was an ephemeral host whose token is still in `hivemind token list`, run `hivemind token delete ID`";
            Err(error)
        }
        several => {
            let listed: Vec<String> = several
                .iter()
                .map(|known| format!("{} ({})", known.id, known.token.label))
                .collect();
            let detail = format!(
                "several hosts had the name `{name}`, with the join tokens {}; nothing was changed. Revoke each token that was stolen with \
                 `hivemind token delete ID`",
                listed.join(", ")
            );
            Err(ApiError::conflict(detail))
        }
    }
}

/// The join token by which a host came, before its eviction.
pub(super) async fn token_of(
    request: &RequestContext,
    view: &View,
    key: PublicKey,
) -> Option<(PublicKey, Vec<String>)> {
    let hosts = known_hosts(request, view)
        .await
        .inspect_err(
            |error| tracing::debug!(error = %error.detail, "cannot list the admitted hosts"),
        )
        .ok()?;
    let token = hosts.iter().find(|host| host.key == key)?.info.token?;
    Some((token, other_hosts(&hosts, key, token)))
}

/// The names of the hosts that a token has admitted, except the one with this key.
fn other_hosts(hosts: &[EnrolledKey], key: PublicKey, token: PublicKey) -> Vec<String> {
    let others = hosts
        .iter()
        .filter(|host| host.key != key && host.info.token == Some(token));
    others
        .map(|host| host.info.name.to_string())
        .take(MAX_OTHER_HOSTS)
        .collect()
}

/// Revokes the join token of an evicted host, unless it must stay.
pub(super) async fn revoke_token(
    request: &RequestContext,
    token: PublicKey,
    other_hosts: Vec<String>,
    keep: bool,
) -> EvictedToken {
    let handle = &request.app.handle;
    if !keep {
        // The token may have expired already. The list of tokens shows whether it is still there.
        let _outcome = timeout_at(
            request.deadline,
            handle.propose(ControlOperation::RevokeToken { id: token }),
        )
        .await;
    }
    let tokens = timeout_at(request.deadline, handle.tokens())
        .await
        .ok()
        .flatten();
    let usable = tokens.is_none_or(|tokens| {
        tokens
            .iter()
            .any(|known| known.id == token && known.token.uses > 0)
    });
    EvictedToken {
        id: token.to_string(),
        usable,
        other_hosts,
    }
}

async fn find_host(
    request: &RequestContext,
    view: &View,
    name: &NodeName,
) -> Result<EnrolledKey, ApiError> {
    let host = known_hosts(request, view)
        .await?
        .into_iter()
        .find(|host| host.info.name == *name);
    host.ok_or_else(|| {
        ApiError::not_found(format!(
            "no host `{name}` was admitted; `hivemind members --all` lists all hosts"
        ))
    })
}

async fn fix_site(request: &RequestContext) -> Result<Response, ApiError> {
    let name = request.name()?;
    let body: SiteBody = request.body()?;
    let site = parse_site(body.site.as_deref())?;
    let view = view_for_dry_run(request).await?;
    let command = ControlOperation::FixHostSite {
        key: find_host(request, &view, &name).await?.key,
        site,
    };
    choose_site(request, view, body.site, command).await
}

async fn set_permissions(request: &RequestContext) -> Result<Response, ApiError> {
    let name = request.name()?;
    let PermissionsBody {
        roles,
        voter,
        grants,
    } = request.body()?;
    let view = view_for_change(request).await?;
    let EnrolledKey { key, info } = find_host(request, &view, &name).await?;
    let mut permissions = info.permissions;
    if let Some(roles) = roles {
        permissions.roles = replace_roles(request, &permissions.roles, &roles)?;
    }
    permissions.voter = voter.unwrap_or(permissions.voter);
    if let Some(grants) = grants {
        permissions.grants = parse_grants(&grants)?;
    }
    let result = |position: Position, unconfirmed| PermissionsResult {
        name: name.to_string(),
        roles: role_names(&permissions.roles),
        voter: permissions.voter,
        grants: permissions.grants.names(),
        unconfirmed,
        outcome: request.outcome(),
        position: position.to_string(),
    };
    if request.options.dry_run {
        if is_ephemeral(request, &view, &key).await {
            let roles = permissions.roles.iter().map(|role| &role.name);
            refuse_votes(permissions.voter, roles)
                .map_err(|refusal| refusal_error(request, &refusal))?;
        }
        return request.respond(&view, &result(view.cluster_state.position(), Vec::new()));
    }
    let command = ControlOperation::SetPermissions {
        key,
        permissions: permissions.clone(),
    };
    match timeout_at(request.deadline, request.app.handle.propose(command)).await {
        Ok(Outcome::Committed { position }) => {
            tracing::info!(host = %name, roles = ?role_names(&permissions.roles), voter = permissions.voter, "changed over HTTP what a host may do");
            let view = request.view_after_change()?;
            let unconfirmed = unconfirmed_voters(request, &view).await;
            request.respond(&view, &result(position, unconfirmed))
        }
        // The text is part of the replicated state, so all versions must produce the same.
        Ok(Outcome::Refused(Refusal::Invalid { reason })) => {
            let reason = reason.replace("performs the role region-", "takes part in the region ");
            Err(refusal_error(request, &Refusal::Invalid { reason }))
        }
        Ok(Outcome::Refused(refusal)) => Err(refusal_error(request, &refusal)),
        Ok(Outcome::OutcomeUnknown) | Err(_) => Err(ApiError::outcome_unknown(MAY_BE_RETRIED)),
    }
}

/// The permissions of a host whose roles change from `before` to `roles`.
fn replace_roles(
    request: &RequestContext,
    before: &[RolePermissions],
    roles: &[String],
) -> Result<Vec<RolePermissions>, ApiError> {
    reject_duplicate_roles(roles)?;
    let names = roles
        .iter()
        .map(|name| hivemind_core::ids::SectionKind::new(name))
        .collect::<Result<Vec<_>, _>>()
        .map_err(bad_body)?;
    let old: BTreeSet<_> = before.iter().map(|role| &role.name).collect();
    let new: BTreeSet<_> = names.iter().collect();
    // A change of only the regions must not lift the limits that a join token has set for the
    // roles.
    let keeps_limits = old != new
        && old
            .symmetric_difference(&new)
            .all(|name| RegionName::of_role(name).is_some());
    let kept = |name: &_| {
        before
            .iter()
            .find(|role| keeps_limits && role.name == *name)
            .cloned()
    };
    let allow = |name| {
        kept(&name)
            .unwrap_or_else(|| role_permissions(&request.app.settings.roles, name, None, None))
    };
    Ok(names.into_iter().map(allow).collect())
}
