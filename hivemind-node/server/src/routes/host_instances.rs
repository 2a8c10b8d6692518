//! Changes the instances with an id of the node's own host. The grant `register NAME` is enough for that.

use std::time::Duration;

use axum::response::Response;
use hivemind_api::model::{ApiErrorKind, DrainBody, HostServicesResult, InstanceBody, ReportBody};
use hivemind_client::ApiNode as _;
use hivemind_core::wire::feature::SESSIONS;
use hivemind_core::wire::grants::Right;
use hivemind_sections::{CheckDefinition, Instance, InstanceChange, InstanceList, InstanceRequest};

use super::host_services::{health_of, in_time, registry};
use super::member_actions::drain_reason;
use crate::api_error::ApiError;
use crate::operation::{Operation, Route};
use crate::parameter::Parameter;
use crate::request_context::{RequestContext, bad_body};

const ID: &[Parameter] = &[Parameter::in_path("id", "The id of an instance on this node's host.", &[])];

const fn action(path: &'static str, id: &'static str, summary: &'static str) -> Operation {
    Operation {
        is_about_records: true,
        ..Operation::change::<HostServicesResult>(path, id, summary).right(Right::Write).path_parameters(ID)
    }
}

pub(super) const ROUTES: &[Route] = &[
    action("/api/v1/host/instances/{id}/register", "putInstance", "Register or replace an instance with an id on this node's host")
        .required_json::<InstanceBody>()
        .handled_by(|request| Box::pin(put(request))),
    action("/api/v1/host/instances/{id}/remove", "removeInstance", "Remove an instance with its checks")
        .handled_by(|request| Box::pin(change_one(request, InstanceChange::Remove))),
    action("/api/v1/host/instances/{id}/drain", "drainInstance", "Stop sending clients to an instance")
        .optional_json::<DrainBody>()
        .handled_by(|request| Box::pin(drain(request))),
    action("/api/v1/host/instances/{id}/resume", "resumeInstance", "Put a drained instance back into the answers")
        .handled_by(|request| Box::pin(change_one(request, |id| InstanceChange::Drain(id, None)))),
    action("/api/v1/host/instances/{id}/report", "reportInstance", "Set the result of its checks without a URL")
        .required_json::<ReportBody>()
        .handled_by(|request| Box::pin(report(request))),
];

async fn put(request: &RequestContext) -> Result<Response, ApiError> {
    request.require_feature(SESSIONS, "a service with an id")?;
    let id = request.path_parameter(0).to_owned();
    let InstanceBody { name, port, address, tags, meta, weight, checks, check_interval } = request.body()?;
    let instance = Instance { name, port, address, tags, meta, weight: weight.unwrap_or(1), ..Instance::default() };
    let instance = instance.registered_by(request.credential.as_ref().map(|credential| credential.id));
    let mut changes = vec![InstanceChange::Put(id.clone(), instance), InstanceChange::ClearChecks(id.clone())];
    for (number, text) in (1..).zip(checks) {
        let ttl = text
            .strip_suffix('s')
            .filter(|digits| digits.len() <= 5 && !digits.starts_with(['0', '+']))
            .and_then(|digits| digits.parse().ok());
        if ttl.is_none() && !text.contains("://") {
            return Err(bad_body("a check is a URL, or a time such as `30s`"));
        }
        let (url, interval) =
            (if ttl.is_some() { String::new() } else { text }, Duration::from_secs(ttl.or(check_interval).unwrap_or(5).into()));
        let check = CheckDefinition {
            instance: id.clone(),
            url,
            interval,
            timeout: Some(Duration::from_secs(2)),
            failures: 2,
            ..Default::default()
        };
        changes.push(InstanceChange::PutCheck(format!("service:{id}:{number}"), check));
    }
    change(request, id, changes).await
}

async fn drain(request: &RequestContext) -> Result<Response, ApiError> {
    let DrainBody { reason } = request.body()?;
    drain_reason(reason.as_deref())?;
    change_one(request, |id| InstanceChange::Drain(id, Some(reason.unwrap_or_default()))).await
}

async fn report(request: &RequestContext) -> Result<Response, ApiError> {
    let (id, health) = (request.path_parameter(0), health_of(request.body()?));
    let checks = send(request, Vec::new()).await?.checks.into_iter().filter(|(_, check)| check.instance == id && check.kind == "ttl");
    let changes: Vec<_> = checks.map(|(id, _)| InstanceChange::Report(id, health.clone())).collect();
    if changes.is_empty() {
        return Err(ApiError::new(ApiErrorKind::NotFound, format!("this host has no service with the id {id:?} that reports itself")));
    }
    change(request, id.to_owned(), changes).await
}

async fn change_one(request: &RequestContext, create: impl FnOnce(String) -> InstanceChange) -> Result<Response, ApiError> {
    change(request, request.path_parameter(0).to_owned(), vec![create(request.path_parameter(0).to_owned())]).await
}

async fn change(request: &RequestContext, id: String, changes: Vec<InstanceChange>) -> Result<Response, ApiError> {
    send(request, changes).await?;
    request.respond(&*request.view_after_change()?, &HostServicesResult { services: vec![id], dry_run: request.options.dry_run })
}

async fn send(request: &RequestContext, changes: Vec<InstanceChange>) -> Result<InstanceList, ApiError> {
    let grants = request.credential.as_ref().and_then(|credential| request.app.handle.registration_grants(&credential.secret));
    Ok(in_time(request, registry(request)?.instances(InstanceRequest { changes, grants, dry_run: request.options.dry_run })).await?.list)
}
