//! Handles requests to recover a cluster that lost the majority of its voters.

pub(crate) mod backup;
pub(crate) mod region_backups;
pub(crate) mod region_recovery;

use std::time::Duration;

use axum::response::Response;
use data_encoding::HEXLOWER;
use hivemind_api::model::{
    ApiErrorKind, RecoveryBody, RecoveryKeyBody, RecoveryKeyResult, RecoveryPlan, RecoveryResult,
};
use hivemind_core::ids::{NodeName, Position, PublicKey};
use hivemind_core::machine::{CopyInfo, HostCopies, Machine, Phase, RecoveryError};
use hivemind_core::regions::GLOBAL;
use hivemind_core::view::View;
use hivemind_core::wire::access::Right;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_core::{is_recovered_with_cluster, stopped_state_machine};
use hivemind_runtime::RecoveryStatement;
use hivemind_runtime::enroll::{ClusterStatus, ask_members};
use hivemind_services::region_copies::region_plans;
use tokio::time::{Instant, timeout_at};

use self::region_recovery::{all_copies, refuse_entry_panic};
use super::changes::{MAY_BE_RETRIED, commit, view_for_dry_run};
use crate::api_error::ApiError;
use crate::conversions::member_ref_of;
use crate::operation::{Operation, Route};
use crate::request::context::{RequestContext, bad_body};

/// How long to wait until the node is a member of the new generation.
const MEMBER_TIMEOUT: Duration = Duration::from_secs(5);
/// The number of members besides the voters to ask whether the cluster works. This voter may only
/// be partitioned from the other voters.
const MAX_ASKED_HOSTS: usize = 64;

pub(super) const ROUTES: &[Route] = &[
    Operation::read::<RecoveryPlan>(
        "/api/v1/recovery",
        "planRecovery",
        "What this voter would keep if it continued the cluster alone",
    )
    .right(Right::Admin)
    .parameters(&[])
    .problems(&[ApiErrorKind::Conflict, ApiErrorKind::Unavailable])
    .handled_by(|request| Box::pin(recovery_plan(request))),
    Operation::change::<RecoveryResult>(
        "/api/v1/recovery",
        "recover",
        "Continue the cluster with this voter alone, or follow another one that does",
    )
    .parameters(&[])
    .required_json::<RecoveryBody>()
    .handled_by(|request| Box::pin(recover(request))),
    Operation::voter_change::<RecoveryKeyResult>(
        "/api/v1/recovery/key",
        "replaceRecoveryKey",
        "Replace the recovery key",
    )
    .required_json::<RecoveryKeyBody>()
    .handled_by(|request| Box::pin(replace_recovery_key(request))),
    Operation::voter_change::<RecoveryKeyResult>(
        "/api/v1/recovery/acknowledge",
        "acknowledgeRecovery",
        "End the problems about changes that the last recovery discarded",
    )
    .problems(&[
        ApiErrorKind::Conflict,
        ApiErrorKind::Unavailable,
        ApiErrorKind::NoQuorum,
        ApiErrorKind::OutcomeUnknown,
    ])
    .handled_by(|request| Box::pin(acknowledge_recovery(request))),
];

async fn recovery_plan(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    check_own_state(request, &view).await?;
    let (running, copies) =
        tokio::join!(running_members(request, &view), all_copies(request, &view));
    let running = running?;
    let (copies, _) = copies?;
    // Members may follow a later generation, whose voters are lost too.
    let last_generation = running
        .iter()
        .map(|(_, status)| status.generation)
        .max()
        .unwrap_or_default();
    let planned = request
        .app
        .handle
        .plan_recovery(last_generation)
        .await
        .ok_or_else(stopped)?;
    if let Err(error @ (RecoveryError::HasMajority | RecoveryError::Outdated)) = planned {
        return Err(refused(error));
    }
    let running_voters = || {
        running
            .iter()
            .filter(|(member, _)| view.cluster_state.is_voter(member.node))
    };
    let newest = running_voters().max_by_key(|(_, status)| (status.generation, status.progress));
    let statement = match (planned, newest.filter(|(_, status)| status.is_voter)) {
        (Ok(statement), _) => statement,
        (Err(_), Some((voter, _))) => {
            return Err(ApiError::conflict(format!(
                "this host is not a voter. Run the command on {}, which has the newest data",
                voter.name
            )));
        }
        (Err(_), None) => {
            let voters: Vec<&str> = other_voters(&view)
                .map(|voter| voter.name.as_str())
                .collect();
            return Err(ApiError::conflict(format!(
                "this host is not a voter, and {} does not answer as one. Start one of them, or continue with a backup: see `hivemind restore --help`",
                voters.join(", ")
            )));
        }
    };
    check_other_hosts(request, &statement, &running, newest, &copies).await?;
    let is_running =
        |voter: &MemberInfo| running_voters().any(|(other, _)| other.node == voter.node);
    let (running_voters, lost_voters): (Vec<_>, Vec<_>) =
        other_voters(&view).partition(|voter| is_running(voter));
    let mut regions = region_plans(&view.cluster_state, &copies);
    for (group, region) in view.cluster_state.regions() {
        if statement.0.recovery.kept_until.contains_key(group)
            && is_recovered_with_cluster(&view.cluster_state, &region.name)
        {
            regions.retain(|plan| plan.name.as_deref() != Some(region.name.as_str()));
        }
    }
    let plan = RecoveryPlan {
        position: format!(
            "{}-{}",
            view.cluster_state.epoch(),
            statement.0.recovery.last.0
        ),
        lost_voters: lost_voters.into_iter().map(member_ref_of).collect(),
        running_voters: running_voters.into_iter().map(member_ref_of).collect(),
        statement: statement.to_string(),
        regions,
    };
    request.respond(&view, &plan)
}

/// Fails if the state of this node rules out a recovery, whatever the other hosts say.
async fn check_own_state(request: &RequestContext, view: &View) -> Result<(), ApiError> {
    refuse_entry_panic(request, GLOBAL).await?;
    let planned = request
        .app
        .handle
        .plan_recovery(0)
        .await
        .ok_or_else(stopped)?;
    if let (Err(error @ RecoveryError::HasMajority), Some(last)) =
        (&planned, view.cluster_state.recovery())
    {
        let last = RecoveryStatement(last.clone());
        let help = format!(
            "if a member does not follow the last recovery, run on it: hivemind recover --follow {last}"
        );
        return Err(ApiError::conflict(format!("{error}; {help}")));
    }
    if let Err(
        error @ (RecoveryError::HasMajority | RecoveryError::Outdated | RecoveryError::WrongKey),
    ) = planned
    {
        return Err(refused(error));
    }
    if let Some(name) = query(request, stopped_state_machine).await? {
        return Err(ApiError::conflict(format!(
            "the state machine {name} cannot continue on this host; correct its program and restart it, or run the command on another voter"
        )));
    }
    Ok(())
}

/// Fails if another host hears a leader, or has data that a recovery on this host would lose.
/// `newest` is the running voter with the newest data.
async fn check_other_hosts(
    request: &RequestContext,
    statement: &RecoveryStatement,
    running: &[(&MemberInfo, ClusterStatus)],
    newest: Option<&(&MemberInfo, ClusterStatus)>,
    copies: &[HostCopies],
) -> Result<(), ApiError> {
    let lacks_only_global = query(request, Machine::lacks_only_global).await?;
    let has_global = statement.0.recovery.kept_until.contains_key(&GLOBAL);
    if (lacks_only_global || !has_global)
        && let Some(host) = host_with_newer_global(copies)
    {
        return Err(ApiError::conflict(format!(
            "{host} has a newer replica of the region global, or hears its leader; run the \
             command there"
        )));
    }
    if let Some((member, _)) = running
        .iter()
        .find(|(_, status)| status.has_leader && !lacks_only_global)
    {
        return Err(ApiError::conflict(format!(
            "the cluster works: {} hears a leader. Check the network between this host and the other voters. If you have just stopped them, try \
             again in 15 s",
            member.name
        )));
    }
    let own = request
        .app
        .handle
        .cluster_status()
        .await
        .ok_or_else(stopped)?;
    if let Some((voter, _)) = newest.filter(|(_, status)| {
        !lacks_only_global && (status.generation, status.progress) > (own.generation, own.progress)
    }) {
        return Err(ApiError::conflict(format!(
            "{0} runs too, and knows newer changes: run the command there. To continue with this host although these would be lost, stop the \
             daemon of {0} first",
            voter.name
        )));
    }
    Ok(())
}

/// A host that has a newer replica of `global` than this host. This host is the first in `hosts`.
fn host_with_newer_global(hosts: &[HostCopies]) -> Option<&NodeName> {
    let global = |host: &HostCopies| {
        host.copies
            .iter()
            .find(|copy| copy.group == GLOBAL && copy.is_in_use)
            .cloned()
    };
    let (own, others) = hosts.split_first()?;
    let is_newer = |copy: CopyInfo| global(own).is_none_or(|own| copy.is_newer_than(&own));
    others
        .iter()
        .find(|host| global(host).is_some_and(is_newer))
        .map(|host| &host.host)
}

fn other_voters(view: &View) -> impl Iterator<Item = &MemberInfo> {
    let others = view
        .cluster_state
        .voters()
        .filter(|voter| *voter != view.node);
    others.filter_map(|voter| view.member(voter))
}

/// Asks the other voters, and some other members, whether they hear a leader and how much they
/// know. Returns those that respond.
async fn running_members<'v>(
    request: &RequestContext,
    view: &'v View,
) -> Result<Vec<(&'v MemberInfo, ClusterStatus)>, ApiError> {
    let identity = request.app.handle.identity();
    let hosts = view
        .cluster_state
        .members()
        .values()
        .map(|member| &**member)
        .filter(|member| !view.cluster_state.is_voter(member.node));
    let members: Vec<&MemberInfo> = other_voters(view)
        .chain(
            hosts
                .filter(|member| member.node != view.node && !member.is_aboard())
                .take(MAX_ASKED_HOSTS),
        )
        .collect();
    let addresses = members
        .iter()
        .filter_map(|member| member.addresses.first().copied());
    let answers = ask_members(identity.roots(), addresses).await;
    let answers = answers
        .map_err(|error| ApiError::unavailable(format!("cannot ask the other members: {error}")))?;
    let of = |member: &MemberInfo| {
        answers
            .iter()
            .find(|(address, _)| member.addresses.first() == Some(address))
            .map(|(_, status)| status.clone())
    };
    Ok(members
        .into_iter()
        .filter_map(|member| Some((member, of(member)?)))
        .collect())
}

async fn recover(request: &RequestContext) -> Result<Response, ApiError> {
    let body: RecoveryBody = request.body()?;
    let statement: RecoveryStatement = body.statement.parse().map_err(bad_body)?;
    let generation = statement.0.recovery.epoch.generation;
    let signed = statement.0.signature.is_some();
    let result = RecoveryResult {
        generation: generation.into(),
        statement: statement.to_string(),
    };
    let own_key = request.view().ok().and_then(|view| {
        view.cluster_state
            .member(view.node)
            .map(|member| member.key)
    });
    let follows = own_key != Some(statement.0.recovery.voter);
    let handle = &request.app.handle;
    let recovered = if body.force {
        handle.force_recovery(statement).await
    } else {
        handle.recover(statement).await
    };
    recovered.ok_or_else(stopped)?.map_err(refused)?;
    if follows {
        tracing::warn!(
            generation,
            signed,
            forced = body.force,
            "told over HTTP to follow a recovered cluster"
        );
    } else {
        tracing::warn!(generation, signed, "recovered the cluster over HTTP");
    }
    let has_followed = request
        .app
        .handle
        .wait_for_view(|view| view.cluster_state.epoch().generation >= generation);
    let is_member = async {
        has_followed.await;
        request
            .app
            .handle
            .wait_for_status(|status| status.machine.phase == Phase::Member)
            .await;
    };
    // A node that needs longer follows later.
    let _late = timeout_at(
        request.deadline.min(Instant::now() + MEMBER_TIMEOUT),
        is_member,
    )
    .await;
    request.respond(&*request.view_after_change()?, &result)
}

async fn acknowledge_recovery(request: &RequestContext) -> Result<Response, ApiError> {
    if request.options.dry_run {
        let position = view_for_dry_run(request).await?.cluster_state.position();
        return key_result(request, position);
    }
    let position = commit(
        request,
        ControlOperation::AcknowledgeRecovery,
        MAY_BE_RETRIED,
    )
    .await?;
    tracing::info!(%position, "acknowledged the last recovery over HTTP");
    key_result(request, position)
}

async fn replace_recovery_key(request: &RequestContext) -> Result<Response, ApiError> {
    let body: RecoveryKeyBody = request.body()?;
    let key = HEXLOWER
        .decode(body.public_key.as_bytes())
        .ok()
        .and_then(|bytes| bytes.try_into().ok())
        .map(PublicKey);
    let key = key.ok_or_else(|| bad_body("`public_key` must have 64 hexadecimal digits"))?;
    if request.options.dry_run {
        let position = view_for_dry_run(request).await?.cluster_state.position();
        return key_result(request, position);
    }
    let position = commit(
        request,
        ControlOperation::ReplaceRecoveryKey { key },
        "it is unknown which recovery key is valid; replace it again",
    )
    .await?;
    tracing::info!(%position, "replaced the recovery key over HTTP");
    key_result(request, position)
}

fn key_result(request: &RequestContext, position: Position) -> Result<Response, ApiError> {
    let result = RecoveryKeyResult {
        outcome: request.outcome(),
        position: position.to_string(),
    };
    request.respond(&*request.view_after_change()?, &result)
}

/// Reads from the machine of this node.
async fn query<T: Send + 'static>(
    request: &RequestContext,
    read: impl FnOnce(&Machine) -> T + Send + 'static,
) -> Result<T, ApiError> {
    request.app.handle.query(read).await.map_err(|_| stopped())
}

fn refused(error: RecoveryError) -> ApiError {
    ApiError::conflict(format!("{error}; nothing was changed"))
}

fn stopped() -> ApiError {
    ApiError::unavailable("the node has stopped")
}
