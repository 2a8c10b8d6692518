//! Changes the services of the node's own host. A route selects them by name, or by id. For those
//! by id, the grant `register NAME` is enough.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::response::Response;
use hivemind_api::model::ApiErrorKind::{
    BadBody, Conflict, MediaType, NotFound, OutcomeUnknown, TooSlow, Unavailable,
};
use hivemind_api::model::{
    ApiErrorKind, DrainBody, HostServicesResult, InstanceBody, ReportBody, ReportedStatus,
    ServiceBody,
};
use hivemind_client::ClientError;
use hivemind_client::internal::ApiNode as _;
use hivemind_core::view::View;
use hivemind_core::wire::access::Right;
use hivemind_runtime::registry::own_instances;
use hivemind_sections::catalog::{
    Change, ChangeRequest, HostServices, RegistryHost, Requester, ServiceEntry, Target,
};
use hivemind_sections::{Health, HealthStatus, ServiceRequestError, ServiceSelector};
use serde::Serialize;
use serde_json::{Map, Value};
use tokio::time::{timeout, timeout_at};

use super::own_drains::OwnDrains;
use crate::api_error::ApiError;
use crate::client_addr::{ClientAddr, UnixPeer};
use crate::operation::handler::WithQuery;
use crate::operation::{Operation, Route};
use crate::query::parameter::{Parameter, Rule};
use crate::query::route_query;
use crate::request::context::{RequestContext, bad_body};
use crate::routes::member_actions::drain_reason;

const SERVICE: Parameter = Parameter::in_path(
    "service",
    "The name of a service, or its name and port: `web:8080`.",
    &[Rule::Pattern("^[^:]+(:[1-9][0-9]{0,4})?$")],
);
const ID: Parameter = Parameter::in_path("id", "The id of an instance on this node's host.", &[]);
/// How long a change waits for the registry. A drain must also work without a quorum.
const REGISTRY_TIMEOUT: Duration = Duration::from_secs(2);
/// Problems of an operation with a body.
const BODY_PROBLEMS: &[ApiErrorKind] = &[
    NotFound,
    BadBody,
    MediaType,
    TooSlow,
    Conflict,
    Unavailable,
    OutcomeUnknown,
];

/// An operation on the service in the path.
const fn action(path: &'static str, id: &'static str, summary: &'static str) -> Operation {
    Operation::change::<HostServicesResult>(path, id, summary)
        .path_parameters(&[SERVICE])
        .problems(&[NotFound, Conflict, Unavailable, OutcomeUnknown])
}

/// An operation on the instance in the path.
const fn on_instance(path: &'static str, id: &'static str, summary: &'static str) -> Operation {
    Operation {
        is_about_records: true,
        ..Operation::change::<HostServicesResult>(path, id, summary)
            .right(Right::Write)
            .path_parameters(&[ID])
    }
}

pub(crate) const ROUTES: &[Route] = &[
    Operation::change::<HostServicesResult>(
        "/api/v1/host/services",
        "addService",
        "Register a service of this node's host, or replace the registered one with this name and port",
    )
    .required_json::<ServiceBody>()
    .problems(BODY_PROBLEMS)
    .handled_by(|request| Box::pin(add_service(request))),
    action(
        "/api/v1/host/services/{service}/remove",
        "removeService",
        "Remove a registered service of this node's host",
    )
    .handled_by(|request| Box::pin(remove(request, Addressing::Name))),
    action(
        "/api/v1/host/services/{service}/drain",
        "drainService",
        "Stop sending clients to a service of this node's host",
    )
    .optional_json::<DrainBody>()
    .problems(BODY_PROBLEMS)
    .handled_by(|request| Box::pin(drain(request, Addressing::Name))),
    action(
        "/api/v1/host/services/{service}/resume",
        "resumeService",
        "Put a drained service of this node's host back into rotation",
    )
    .handled(&WithQuery(|request, query| {
        Box::pin(resume(request, query, Addressing::Name))
    })),
    action(
        "/api/v1/host/services/{service}/check",
        "checkService",
        "Start the checks of a service again. A dry run only reads its health",
    )
    .handled_by(|request| Box::pin(check(request, Addressing::Name))),
    action(
        "/api/v1/host/services/{service}/report",
        "reportService",
        "Report the health of a service of this node's host that has a `check_ttl`",
    )
    .right(Right::Write)
    .required_json::<ReportBody>()
    .problems(BODY_PROBLEMS)
    .handled_by(|request| Box::pin(report(request, Addressing::Name))),
    on_instance(
        "/api/v1/host/instances/{id}/register",
        "putInstance",
        "Register or replace an instance with an id on this node's host",
    )
    .required_json::<InstanceBody>()
    .handled_by(|request| Box::pin(add_instance(request))),
    on_instance(
        "/api/v1/host/instances/{id}/remove",
        "removeInstance",
        "Remove an instance with its checks",
    )
    .handled_by(|request| Box::pin(remove(request, Addressing::Id))),
    on_instance(
        "/api/v1/host/instances/{id}/drain",
        "drainInstance",
        "Stop sending clients to an instance",
    )
    .optional_json::<DrainBody>()
    .handled_by(|request| Box::pin(drain(request, Addressing::Id))),
    on_instance(
        "/api/v1/host/instances/{id}/resume",
        "resumeInstance",
        "Put a drained instance back into rotation",
    )
    .handled(&WithQuery(|request, query| {
        Box::pin(resume(request, query, Addressing::Id))
    })),
    on_instance(
        "/api/v1/host/instances/{id}/check",
        "checkInstance",
        "Start the checks of an instance again. A dry run only reads its health",
    )
    .handled_by(|request| Box::pin(check(request, Addressing::Id))),
    on_instance(
        "/api/v1/host/instances/{id}/report",
        "reportInstance",
        "Set the result of its checks without a URL",
    )
    .required_json::<ReportBody>()
    .handled_by(|request| Box::pin(report(request, Addressing::Id))),
];

/// How a route selects instances.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Addressing {
    Name,
    Id,
}

impl Addressing {
    fn target(self, request: &RequestContext) -> Result<Target, ApiError> {
        let text = request.path_parameter(0);
        match self {
            Addressing::Id => Ok(Target::Id(text.to_owned())),
            Addressing::Name => text
                .parse()
                .map(Target::Named)
                .map_err(|error| ApiError::not_found(format!("not a valid service: {error}"))),
        }
    }
}

/// The fields of a body are the keys of a host file.
fn keys_of(body: &impl Serialize) -> Result<Map<String, Value>, ApiError> {
    let Value::Object(mut keys) = serde_json::to_value(body).map_err(bad_body)? else {
        return Err(bad_body("it is not a JSON object"));
    };
    keys.retain(|_, value| !value.is_null());
    Ok(keys)
}

async fn add_service(request: &RequestContext) -> Result<Response, ApiError> {
    let mut keys = keys_of(&request.body::<ServiceBody>()?)?;
    // The type cannot tell the missing port of a worker from the port 0, which stays an error.
    if request.body::<Map<String, Value>>()?.contains_key("port") {
        keys.entry("port").or_insert(0.into());
    }
    send(request, Addressing::Name, Change::Define(keys)).await
}

async fn add_instance(request: &RequestContext) -> Result<Response, ApiError> {
    let mut keys = keys_of(&request.body::<InstanceBody>()?)?;
    keys.insert("id".to_owned(), request.path_parameter(0).into());
    if let Some(worker) = keys.remove("worker") {
        keys.insert("is_worker".to_owned(), worker);
    }
    // The list of checks in the body can have only texts, so a program is beside it.
    if let Some(program) = keys.remove("check")
        && let Some(Value::Array(checks)) = keys.get_mut("checks")
    {
        checks.push(program);
    }
    send(request, Addressing::Id, Change::Define(keys)).await
}

async fn remove(request: &RequestContext, by: Addressing) -> Result<Response, ApiError> {
    send(request, by, Change::Remove(by.target(request)?)).await
}

async fn drain(request: &RequestContext, by: Addressing) -> Result<Response, ApiError> {
    let DrainBody { reason } = request.body()?;
    drain_reason(reason.as_deref())?;
    send(
        request,
        by,
        Change::Drain(by.target(request)?, Some(reason.unwrap_or_default())),
    )
    .await
}

route_query! {
    struct ResumeQuery {
        checked: bool = CHECKED,
    }
}

async fn resume(
    request: &RequestContext,
    query: &ResumeQuery,
    by: Addressing,
) -> Result<Response, ApiError> {
    let target = by.target(request)?;
    let change = if query.checked {
        Change::ResumeChecked(target)
    } else {
        Change::Drain(target, None)
    };
    send(request, by, change).await
}

async fn check(request: &RequestContext, by: Addressing) -> Result<Response, ApiError> {
    send(request, by, Change::Recheck(by.target(request)?)).await
}

/// The health of the instances with a check, by their ids.
fn health_by_id(services: &HostServices) -> BTreeMap<String, ReportBody> {
    let health_of =
        |entry: &ServiceEntry| Health::worst(services.checks_of(entry).map(|(_, check)| check));
    services
        .entries
        .iter()
        .filter_map(|entry| {
            Some((
                entry.key().to_string(),
                ReportBody::from(&health_of(entry)?),
            ))
        })
        .collect()
}

async fn report(request: &RequestContext, by: Addressing) -> Result<Response, ApiError> {
    let ReportBody { status, output } = request.body()?;
    let status = match status {
        ReportedStatus::Passing => HealthStatus::Passing,
        ReportedStatus::Warning => HealthStatus::Warning,
        ReportedStatus::Failing => HealthStatus::Failing,
    };
    send(
        request,
        by,
        Change::Report(by.target(request)?, Health { status, output }),
    )
    .await
}

fn requester(request: &RequestContext, by: Addressing) -> Requester {
    let mut requester = Requester::default();
    if let ClientAddr::Unix(UnixPeer { uid, .. }) = request.client {
        requester.user = Some(uid);
    }
    requester.credential = request.credential.as_ref().map(|credential| credential.id);
    // The router has checked the permission for a route by name.
    if by == Addressing::Id {
        requester.grants = request
            .credential
            .as_ref()
            .and_then(|credential| request.app.handle.registration_grants(&credential.secret));
        let is_anonymous = requester.credential.is_none() && requester.user.is_none();
        requester.is_limited = is_anonymous || requester.grants.is_some();
    }
    requester
}

/// The instances of the registry on this host that a change may concern. The error says why they
/// are not known.
async fn in_registry(
    request: &RequestContext,
    view: &View,
    change: &Change,
) -> Result<Vec<ServiceEntry>, ClientError> {
    let target = match change {
        Change::Drain(target, _) | Change::Remove(target) | Change::ResumeChecked(target) => target,
        // They have no checks, and a client repeats this while it waits, so it does not ask the
        // voters.
        Change::Recheck(_) => {
            return Ok(RegistryHost::of(view, view.node)
                .unwrap_or_default()
                .entries);
        }
        _ => return Ok(Vec::new()),
    };
    let service = match target {
        Target::Named(service) => Some(service.clone()),
        Target::Id(id) => id
            .parse()
            .ok()
            .filter(|id: &ServiceSelector| id.port.is_some()),
    };
    let Some((service, own)) = service.zip(view.member(view.node)) else {
        return Ok(Vec::new());
    };
    let found = timeout(
        REGISTRY_TIMEOUT,
        own_instances(&request.app.handle, own, &service.name),
    )
    .await;
    found.unwrap_or(Err(ClientError::Unavailable))
}

async fn send(
    request: &RequestContext,
    by: Addressing,
    change: Change,
) -> Result<Response, ApiError> {
    let view = request.view()?;
    let no_role = "this node publishes no services of its host; add the table [roles.host] to its node.toml, and restart it";
    let registry = request
        .app
        .handle
        .services()
        .ok_or_else(|| ApiError::not_found(no_role))?;
    let dry_run = request.options.dry_run;
    let mut to_host = ChangeRequest::new(vec![change.clone()]);
    to_host.requester = requester(request, by);
    to_host.dry_run = dry_run;
    to_host.may_defer = matches!(change, Change::Define(_));
    let mut warning = None;
    let mut incomplete = false;
    to_host.in_registry = in_registry(request, &view, &change)
        .await
        .unwrap_or_else(|error| {
            if matches!(change, Change::Drain(_, Some(_)) | Change::Remove(_)) {
                // An id selects one instance, so a success has missed none. A ship must be able to
                // deploy for weeks without its link.
                incomplete = error.is_temporary()
                    && by == Addressing::Name
                    && !view.cluster_state.is_aboard(view.node);
                let reason = if error == ClientError::Unavailable {
                    "the voters did not answer in time".to_owned()
                } else {
                    error.to_string()
                };
                warning = Some(format!(
                    "cannot read the registry: {reason}; if it has this service on this host, \
                 retry the command later. If this host is partitioned, proxies may send requests \
                 here until the port closes"
                ));
            }
            RegistryHost::of(&view, view.node)
                .unwrap_or_default()
                .entries
        });
    let drains_before = match change {
        Change::Drain(_, None) | Change::ResumeChecked(_) if !dry_run => {
            OwnDrains::read(request).await
        }
        _ => None,
    };
    let unknown = |_| {
        ApiError::outcome_unknown(
            "the outcome is unknown, maybe because of a slow disk; list the services",
        )
    };
    let mut response = match (
        timeout_at(request.deadline, registry.change(to_host))
            .await
            .map_err(unknown)?,
        &warning,
    ) {
        (Err(ServiceRequestError::NotFound(error)), Some(warning)) => {
            return Err(ApiError::not_found(format!("{error}. But it {warning}")));
        }
        (response, _) => response.map_err(refusal)?,
    };
    response.warnings.extend(warning);
    let warning = (!response.warnings.is_empty()).then(|| response.warnings.join(". "));
    let concerned: Vec<String> = response.concerned.iter().map(ToString::to_string).collect();
    if !dry_run
        && by == Addressing::Name
        && let Some(change) = logged_name(&change)
    {
        tracing::info!(
            services = concerned.join(","),
            change,
            "changed the services of this host over HTTP"
        );
    }
    let services = if by == Addressing::Id {
        vec![request.path_parameter(0).to_owned()]
    } else {
        concerned
    };
    let mut result = HostServicesResult {
        services,
        dry_run,
        warning,
        incomplete,
        ..HostServicesResult::default()
    };
    if matches!(change, Change::Recheck(_)) {
        result.health = health_by_id(&response.services);
    }
    if let Some(before) = drains_before {
        describe_resume(request, &before, &response.concerned, &mut result).await?;
    }
    request.respond(&*request.view_after_change()?, &result)
}

/// Adds what a resume has not changed. `concerned` has the order of the services in `result`.
async fn describe_resume(
    request: &RequestContext,
    before: &OwnDrains,
    concerned: &[ServiceSelector],
    result: &mut HostServicesResult,
) -> Result<(), ApiError> {
    let view = request.view_after_change()?;
    let drained_host = view.member(view.node).filter(|own| own.is_drained);
    result.drained_host = drained_host.map(|own| own.name.to_string());
    let Some(after) = OwnDrains::read(request).await else {
        return Ok(());
    };
    for (name, instance) in result.services.iter().zip(concerned) {
        if !before.has_ended(instance, &after) {
            result.not_drained.push(name.clone());
        }
    }
    if let Some(service) = concerned.first() {
        result.still_drained = after.ids_of(service);
    }
    Ok(())
}

fn logged_name(change: &Change) -> Option<&'static str> {
    match change {
        Change::Define(_) => Some("added"),
        Change::Remove(_) => Some("removed"),
        Change::Drain(_, Some(_)) => Some("drained"),
        Change::Drain(_, None) | Change::ResumeChecked(_) => Some("resumed"),
        // A service reports itself every few seconds.
        _ => None,
    }
}

fn refusal(error: ServiceRequestError) -> ApiError {
    let kind = match &error {
        ServiceRequestError::Invalid(reason) => return bad_body(reason),
        ServiceRequestError::Forbidden(_) => ApiErrorKind::Forbidden,
        ServiceRequestError::NotFound(_) => ApiErrorKind::NotFound,
        ServiceRequestError::Conflict(_) => ApiErrorKind::Conflict,
        ServiceRequestError::Unavailable(_) => ApiErrorKind::Unavailable,
    };
    ApiError::new(kind, error.to_string())
}
