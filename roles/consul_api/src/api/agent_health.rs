//! `/v1/agent/health/service`: the health of this host's instances as an HTTP status, for load
//! balancers.

use hivemind_sections::{CheckState, HealthStatus};
use http::{HeaderValue, StatusCode};
use serde_json::{Value, json};

use super::agent::own_host;
use super::objects;
use super::reply::{Refusal, Reply, json, text};
use super::request::Request;
use crate::directory::{HOST_CHECK, Host, MAINTENANCE_KIND};

/// The worst result of several checks. Worse ones sort last.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Summary {
    Passing,
    Warning,
    Critical,
    Maintenance,
}

impl Summary {
    fn of_check(check: &CheckState) -> Self {
        match check.health.status {
            HealthStatus::Passing => Summary::Passing,
            HealthStatus::Warning => Summary::Warning,
            HealthStatus::Failing if check.kind == MAINTENANCE_KIND => Summary::Maintenance,
            HealthStatus::Failing => Summary::Critical,
        }
    }

    fn name(self) -> &'static str {
        match self {
            Summary::Passing => "passing",
            Summary::Warning => "warning",
            Summary::Critical => "critical",
            Summary::Maintenance => "maintenance",
        }
    }

    fn status(self) -> StatusCode {
        match self {
            Summary::Passing => StatusCode::OK,
            Summary::Warning => StatusCode::TOO_MANY_REQUESTS,
            Summary::Critical | Summary::Maintenance => StatusCode::SERVICE_UNAVAILABLE,
        }
    }
}

/// The health of an instance, and its JSON. `None` if the host lacks it.
fn health_of(host: &Host, id: &str) -> Option<(Summary, Value)> {
    let service = objects::service(id, host.instances.get(id)?);
    let checks: Vec<_> = host
        .checks_of(id)
        .filter(|(id, _)| *id != HOST_CHECK)
        .collect();
    let summary = checks
        .iter()
        .map(|(_, check)| Summary::of_check(check))
        .max()
        .unwrap_or(Summary::Passing);
    let checks: Vec<_> = checks
        .into_iter()
        .map(|check| objects::check(host, check))
        .collect();
    Some((
        summary,
        json!({ "AggregatedStatus": summary.name(), "Service": service, "Checks": checks }),
    ))
}

/// Without a summary, the host has no such instance.
fn respond(request: &Request<'_>, summary: Option<Summary>, body: &Value) -> Reply {
    let reason = summary.map_or("not found", Summary::name);
    let wants_text = request.text("format") == Some("text") || request.accepts_only_text();
    let mut response = if wants_text {
        text(StatusCode::OK, reason)
    } else {
        json(body)
    };
    *response.status_mut() = summary.map_or(StatusCode::NOT_FOUND, Summary::status);
    response
        .headers_mut()
        .insert("x-consul-reason", HeaderValue::from_static(reason));
    Ok(response)
}

pub(super) async fn by_id(request: &Request<'_>, id: &str) -> Reply {
    if id.is_empty() {
        return Err(Refusal::bad("Missing service ID at the end of the path"));
    }
    match health_of(&own_host(request).await?, id) {
        Some((summary, body)) => respond(request, Some(summary), &body),
        None => respond(
            request,
            None,
            &json!({ "AggregatedStatus": Summary::Critical.name(), "Service": null, "Checks": null }),
        ),
    }
}

pub(super) async fn by_name(request: &Request<'_>, name: &str) -> Reply {
    if name.is_empty() {
        return Err(Refusal::bad("Missing service name at the end of the path"));
    }
    let host = own_host(request).await?;
    let instances = host
        .instances
        .iter()
        .filter(|(_, instance)| instance.name == name);
    let (summaries, bodies): (Vec<_>, Vec<_>) =
        instances.filter_map(|(id, _)| health_of(&host, id)).unzip();
    respond(request, summaries.into_iter().max(), &bodies.into())
}
