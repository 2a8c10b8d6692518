//! The changes below `/v1/agent`: services, checks and maintenance.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_sections::catalog::{
    Change, ChangeRequest, CheckKey, CheckSpec, Probe, Redirects, RegistryHost, ServiceEntry,
    Target, UrlProbe,
};
use hivemind_sections::{Health, HealthStatus, Url, WhenAllFail};
use hivemind_types::wire::access::Label;
use hivemind_types::wire::command::Outcome;
use hivemind_types::wire::control_operation::ControlOperation;
use http::{Response, StatusCode};
use serde_json::{Map, Value, json};
use tokio::time::timeout;

use super::fields::{Fields, decode};
use super::objects::status_name;
use super::reply::{Refusal, Reply};
use super::request::{READY_TIMEOUT, Request};
use crate::directory::{DRAIN_CHECK, Host, SERVICE_DRAIN_CHECK};

/// Makes the changes, and waits until the catalog of this node has them. `if_missing` is the reply
/// for an unknown id.
async fn change(request: &Request<'_>, changes: Vec<Change>, if_missing: Reply) -> Reply {
    let grants = request.registration_grants()?;
    let view = request.view()?;
    let mut change = ChangeRequest::new(changes);
    // A client that may drain the whole host may also drain the services from other sources. It
    // cannot delete them.
    let removes = change
        .changes
        .iter()
        .any(|change| matches!(change, Change::Remove(_)));
    change.requester.is_limited = removes
        || grants
            .as_ref()
            .is_some_and(|grants| !grants.allow_registration("*"));
    change.requester.grants = grants;
    change.keeps_reports = true;
    change.may_defer = matches!(change.changes.first(), Some(Change::Put(_)));
    change.in_registry = RegistryHost::of(&view, view.node)
        .unwrap_or_default()
        .entries;
    let no_role = || {
        Refusal::failed(
            "this node publishes no services; add the table [roles.host] to its node.toml, and restart it",
        )
    };
    let registry = request.node.services().ok_or_else(no_role)?;
    let seq = match registry.change(change).await.map_err(Refusal::from) {
        Err(Refusal(StatusCode::NOT_FOUND, _)) => return if_missing,
        response => response?.seq,
    };
    // The change is stored, even if it is not visible in time.
    let _ = timeout(READY_TIMEOUT, request.wait_for_own_config(seq)).await;
    Ok(Response::default())
}

pub(super) fn status(fields: &Fields) -> Result<Option<HealthStatus>, Refusal> {
    let find = |name: String| {
        [
            HealthStatus::Passing,
            HealthStatus::Warning,
            HealthStatus::Failing,
        ]
        .into_iter()
        .find(|status| status_name(*status) == name)
    };
    fields
        .text("Status")?
        .map(|name| {
            find(name)
                .ok_or_else(|| Refusal::bad("Bad check status: write passing, warning or critical"))
        })
        .transpose()
}

fn definition(fields: &Fields, name: String) -> Result<Box<CheckSpec>, Refusal> {
    if ["Args", "ScriptArgs", "Script", "DockerContainerID"]
        .iter()
        .any(|name| fields.is_set(name))
    {
        return Err(Refusal::bad(
            "Scripts are disabled: this API never accepts a check that runs a program; write it to a host file",
        ));
    }
    if let Some(name) = [
        "UDP",
        "H2PING",
        "OSService",
        "AliasNode",
        "AliasService",
        "TCPUseTLS",
    ]
    .iter()
    .find(|name| fields.is_set(name))
    {
        return Err(Refusal::bad(format!(
            "Invalid check: this API has no checks with {name}; use TTL, TCP, HTTP or GRPC"
        )));
    }
    if fields.is_set("GRPC") && (fields.is_set("HTTP") || fields.is_set("TCP")) {
        return Err(Refusal::bad(
            "Invalid check: give one of HTTP, TCP and GRPC; for several, register several checks",
        ));
    }
    let time = |name| {
        fields
            .duration(name)
            .map(|time| time.filter(|time| !time.is_zero()))
    };
    let (probe, interval) = match (url_probe(fields)?, time("Interval")?, time("TTL")?) {
        (Some(probe), Some(interval), None) => (Probe::Url(probe), interval),
        (None, None, Some(ttl)) => (Probe::Report, ttl),
        _ => {
            return Err(Refusal::bad(
                "Invalid check: give a TTL, or an Interval with HTTP, TCP or GRPC",
            ));
        }
    };
    let check = CheckSpec {
        name,
        notes: fields.get("Notes")?,
        probe,
        interval,
        timeout: time("Timeout")?.unwrap_or(Duration::from_secs(10)),
        failures: fields.get("FailuresBeforeCritical")?,
        failures_before_warning: fields.get_or_default("FailuresBeforeWarning"),
        successes: fields.get("SuccessBeforePassing")?,
        first_status: status(fields)?,
        // As in Consul: a service that starts slowly must not be removed.
        remove_after: time("DeregisterCriticalServiceAfter")?
            .map(|time| time.max(Duration::from_mins(1))),
    };
    Ok(Box::new(check))
}

/// `None` if the check connects to nothing.
fn url_probe(fields: &Fields) -> Result<Option<UrlProbe>, Refusal> {
    let with_scheme = |scheme, address: String| {
        format!(
            "{scheme}://{}{address}",
            if address.starts_with(':') {
                "localhost"
            } else {
                ""
            }
        )
    };
    let grpc = if fields.is_set("GRPC") {
        fields.text("GRPC")?
    } else {
        None
    };
    let mut probe = match (fields.text("HTTP")?, grpc, fields.text("TCP")?) {
        (Some(url), ..) if url.starts_with("tcp://") => UrlProbe::new(url),
        (Some(url), ..) => http_probe(fields, url)?,
        (_, Some(target), _) => UrlProbe::new(with_scheme(
            if fields.get("GRPCUseTLS")? {
                "grpcs"
            } else {
                "grpc"
            },
            target,
        )),
        (.., Some(address)) => UrlProbe::new(with_scheme("tcp", address)),
        (None, None, None) => return Ok(None),
    };
    probe.server_name = fields.text("TLSServerName")?.or(probe.server_name);
    probe.accepts_any_certificate = fields.get("TLSSkipVerify")?;
    Ok(Some(probe))
}

fn http_probe(fields: &Fields, url: String) -> Result<UrlProbe, Refusal> {
    // Another scheme would make it another kind of check, which passes without the page.
    if !["http://", "https://"]
        .iter()
        .any(|scheme| url.starts_with(scheme))
    {
        return Err(Refusal::bad(
            "Invalid check: HTTP needs a URL that starts with http:// or https://",
        ));
    }
    let headers = fields
        .get::<BTreeMap<String, Vec<String>>>("Header")?
        .into_iter()
        .map(|(name, values)| (name, values.join(", ")));
    let mut probe = UrlProbe::new(url);
    probe.method = fields.text("Method")?.map(|method| method.to_uppercase());
    probe.headers = headers.collect();
    if fields.is_set("Body") {
        probe.request_body = fields.get("Body")?;
    }
    probe.redirects = if fields.get_or_default("DisableRedirects") {
        Redirects::Fail
    } else {
        Redirects::Follow
    };
    // For Consul, this header does not change the name that the certificate must have.
    if probe
        .headers
        .keys()
        .any(|name| name.eq_ignore_ascii_case("host"))
    {
        probe.server_name = Some(Url::split(&probe.url).host().to_owned());
    }
    Ok(probe)
}

/// What only this API returns. See [`super::objects::service`].
pub(super) fn extra(fields: &Fields) -> Result<Map<String, Value>, Refusal> {
    let mut extra = Map::new();
    if let Some(weights) = fields.get::<Option<Fields>>("Weights")?
        && fields.is_set("Weights")
    {
        let passing = Some(weights.get::<u16>("Passing")?)
            .filter(|weight| *weight > 0)
            .ok_or_else(|| Refusal::bad("Invalid Weights: Passing must be above 0"))?;
        extra.extend([
            ("Passing".to_owned(), passing.into()),
            ("Warning".to_owned(), weights.get::<u16>("Warning")?.into()),
        ]);
    }
    for (tag, tagged) in fields.get::<BTreeMap<String, Fields>>("TaggedAddresses")? {
        extra.entry("TaggedAddresses").or_insert(Value::Null)[tag] =
            json!([tagged.get::<String>("Address")?, tagged.get::<u16>("Port")?]);
    }
    extra.extend(
        fields
            .get::<bool>("EnableTagOverride")?
            .then(|| ("EnableTagOverride".to_owned(), true.into())),
    );
    let socket_path: String = fields.get_or_default("SocketPath");
    if !socket_path.is_empty() {
        extra.insert("SocketPath".to_owned(), socket_path.into());
    }
    let locality: Fields = fields.get_or_default("Locality");
    let region_and_zone: [String; 2] = ["Region", "Zone"].map(|name| locality.get_or_default(name));
    if region_and_zone.iter().any(|name| !name.is_empty()) {
        extra.insert("Locality".to_owned(), json!(region_and_zone));
    }
    Ok(extra)
}

pub(super) async fn add_service(request: &Request<'_>) -> Reply {
    let fields: Fields = decode(&request.body)?;
    let name = fields.required("Name", "Missing service name")?;
    if ["Kind", "Proxy", "Connect"]
        .iter()
        .any(|name| fields.is_set(name))
        || fields
            .get::<Fields>("Connect")?
            .value("SidecarService")
            .is_some()
    {
        return Err(Refusal::bad(
            "hivemind has no service mesh; register the service without Kind, Proxy and Connect",
        ));
    }
    let id = fields.text("ID")?.unwrap_or_else(|| name.clone());
    let address: String = fields.get("Address")?;
    if matches!(address.as_str(), "0.0.0.0" | "::" | "[::]") {
        return Err(Refusal::bad(
            "Invalid service address: give one at which others reach it, or none",
        ));
    }
    let mut entry = ServiceEntry::new(&name, fields.get("Port")?);
    entry.id = Some(id.clone());
    entry.address = address;
    entry.tags = fields.get("Tags")?;
    entry.meta = fields.pairs("Meta")?;
    entry.extra = extra(&fields)?;
    entry.weight = fields.get::<Fields>("Weights")?.get("Passing")?;
    entry.when_all_fail = WhenAllFail::Empty;
    entry.credential = request.credential_id();
    let mut changes = vec![Change::Put(Box::new(entry))];
    if request.boolean("replace-existing-checks")? == Some(true) {
        // For these clients, maintenance is a check too.
        changes.extend([
            Change::ClearChecks(id.clone()),
            Change::Drain(Target::Id(id.clone()), None),
        ]);
    }
    let mut checks: Vec<Fields> = fields.get("Checks")?;
    if fields.is_set("Check") {
        checks.insert(0, fields.get("Check")?);
    }
    for (number, check) in (1..).zip(&checks) {
        let default_id = if checks.len() == 1 {
            format!("service:{id}")
        } else {
            format!("service:{id}:{number}")
        };
        let definition = definition(
            check,
            check
                .text("Name")?
                .unwrap_or_else(|| CheckSpec::default_name(&name)),
        )?;
        changes.push(Change::PutCheck(
            CheckKey::with_id(check.text("CheckID")?.unwrap_or(default_id), &id),
            definition,
        ));
    }
    change(
        request,
        changes,
        Err(Refusal::failed(
            "this node cannot register services with an id",
        )),
    )
    .await
}

pub(super) async fn add_check(request: &Request<'_>) -> Reply {
    let fields: Fields = decode(&request.body)?;
    let name = fields.required("Name", "Missing check name")?;
    let instance = fields.get::<String>("ServiceID")?;
    let id = fields
        .text("ID")?
        .or(fields.text("CheckID")?)
        .unwrap_or_else(|| name.clone());
    let missing = Refusal::failed(format!("ServiceID {instance:?} does not exist"));
    change(
        request,
        vec![Change::PutCheck(
            CheckKey::with_id(id, &instance),
            definition(&fields, name)?,
        )],
        Err(missing),
    )
    .await
}

pub(super) async fn remove(request: &Request<'_>, removal: Change) -> Reply {
    change(request, vec![removal], Ok(Response::default())).await
}

/// Maintenance is a check in Consul, so its removal ends that.
pub(super) async fn remove_check(request: &Request<'_>, id: &str) -> Reply {
    if id == DRAIN_CHECK {
        return set_host_drain(request, None).await;
    }
    match id.strip_prefix(SERVICE_DRAIN_CHECK) {
        Some(instance) => {
            remove(
                request,
                Change::Drain(Target::Id(instance.to_owned()), None),
            )
            .await
        }
        None => remove(request, Change::RemoveCheck(id.to_owned())).await,
    }
}

pub(super) async fn set_status(request: &Request<'_>, id: &str, status: HealthStatus) -> Reply {
    let output = request.text("note").unwrap_or_default().to_owned();
    report(request, id, Health { status, output }).await
}

pub(super) async fn update(request: &Request<'_>, id: &str) -> Reply {
    let fields: Fields = decode(&request.body)?;
    let status = status(&fields)?.ok_or_else(|| Refusal::bad("Missing check status"))?;
    report(
        request,
        id,
        Health {
            status,
            output: fields.get("Output")?,
        },
    )
    .await
}

async fn report(request: &Request<'_>, id: &str, health: Health) -> Reply {
    let missing = Refusal::failed(format!("CheckID {id:?} does not have associated TTL"));
    change(
        request,
        vec![Change::ReportCheck(id.to_owned(), health)],
        Err(missing),
    )
    .await
}

/// The reason of a maintenance that begins. `None` if it ends.
fn reason(request: &Request<'_>) -> Result<Option<String>, Refusal> {
    let is_enabled = request
        .boolean("enable")?
        .ok_or_else(|| Refusal::bad("Missing value for enable"))?;
    Ok(is_enabled.then(|| request.text("reason").unwrap_or_default().to_owned()))
}

pub(super) async fn drain_service(request: &Request<'_>, id: &str) -> Reply {
    let missing = Refusal::missing(format!("No service registered with ID {id:?}"));
    change(
        request,
        vec![Change::Drain(Target::Id(id.to_owned()), reason(request)?)],
        Err(missing),
    )
    .await
}

pub(super) async fn drain_host(request: &Request<'_>) -> Reply {
    set_host_drain(request, reason(request)?).await
}

/// Without a reason, the drain ends.
async fn set_host_drain(request: &Request<'_>, reason: Option<String>) -> Reply {
    if request
        .registration_grants()?
        .is_some_and(|grants| !grants.allow_registration("*"))
    {
        return Err(Refusal::denied(
            "this needs a credential with the grant `register *`, or with the admin permission",
        ));
    }
    let view = request.view()?;
    let own = view.member(view.node).ok_or_else(Refusal::no_leader)?;
    let is_drained = reason.is_some();
    let reason = reason.and_then(|text| {
        Label::new(
            &text
                .replace(char::is_control, " ")
                .chars()
                .take(Label::MAX_LEN)
                .collect::<String>(),
        )
        .ok()
    });
    if own.is_drained && !is_drained {
        // This announces the resume to the role `host`. If that fails, its services only have to
        // report again.
        drop(change(request, Vec::new(), Ok(Response::default())).await);
    }
    match request
        .node
        .propose(ControlOperation::SetDrained {
            key: own.key,
            is_drained,
            reason,
        })
        .await
    {
        Outcome::Committed { .. } => {}
        Outcome::Refused(refusal) => return Err(Refusal::failed(refusal)),
        Outcome::OutcomeUnknown => {
            return Err(Refusal::failed(
                "the leader did not answer in time; try again",
            ));
        }
    }
    let key = (own.name.to_string(), own.node);
    let mut directory = request.directory.clone();
    let shows_it =
        |host: &std::sync::Arc<Host>| host.checks.contains_key(DRAIN_CHECK) == is_drained;
    drop(
        timeout(
            READY_TIMEOUT,
            directory.wait_for(|directory| directory.hosts.get(&key).is_none_or(shows_it)),
        )
        .await,
    );
    Ok(Response::default())
}
