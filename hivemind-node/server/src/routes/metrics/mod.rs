//! The metrics of the node, and on a voter those of the cluster. `docs/reference/metrics.md` states
//! the limit of each list.

mod cluster;
mod comparisons;
mod instances;
mod queues;
mod regions;
mod sites;
mod sources;
mod system;
mod text;

use std::sync::Arc;
use std::time::SystemTime;

use axum::response::Response;
use hivemind_api::model::{ApiErrorKind, MemberState};
use hivemind_core::problem::ProblemKind;
use hivemind_core::role::Metric;
use hivemind_core::wire::access::Right;
use hivemind_runtime::{NodeHandle, NodeStatus, RoleReport};
use hivemind_services::web_hooks::WebHookDeliveries;
use hivemind_transport::{ConnectionRefusal, DiscardReason, FrameTraffic, TransportStats};

use crate::api_error::ApiError;
use crate::client_addr::ClientAddr;
use crate::conversions::state;
use crate::expiry::{self, Kind};
use crate::operation::openapi::VERSION;
use crate::operation::{Operation, Responder, Route};
use crate::request::context::RequestContext;
use crate::request::response;
use crate::state::{AppState, member_metrics};
use regions::RegionList;
use sources::{ClusterMetrics, read_machine};
use text::{MetricType, MetricsText, labels};

const METRICS_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

const METRICS: Operation = Operation::text(
    "/metrics",
    "getMetrics",
    "Metrics in the Prometheus text format",
    METRICS_TYPE,
);
const WITH_RIGHT: Route = METRICS
    .right(Right::Read)
    .for_monitoring()
    .handled_by(|request| Box::pin(metrics(request)));

pub(super) const ROUTES: &[Route] = &[WITH_RIGHT, WITH_RIGHT.as_health_check("checkMetrics")];

/// The routes of the listener for metrics. They need no credential.
pub(crate) const OPEN_ROUTES: &[Route] =
    &[METRICS.handled_by(|request| Box::pin(metrics(request)))];

/// These routes are not a part of the API for clients.
pub(crate) const MEMBER_ROUTES: &[Route] = &[Operation::text(
    member_metrics::PATH,
    "getFigures",
    "Figures for a voter",
    "application/json",
)
.responder(Responder::KnowsConfigs)
.handled_by(|request| Box::pin(metrics_for_voter(request)))];

/// The metrics name streams for which other members may have no grant.
async fn metrics_for_voter(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    if let ClientAddr::Member(peer) = request.client
        && let Some(key) = request.app.handle.tunnel_client(peer)
        && view
            .cluster_state
            .member_by_key(&key)
            .is_some_and(|member| view.cluster_state.is_voter(member.node))
    {
        return Ok(response::json(
            &sources::own_metrics(&request.app, &view).await,
        ));
    }
    Err(ApiError::new(
        ApiErrorKind::Forbidden,
        "only voters send this request; read /metrics",
    ))
}

/// Also works before the node is a member.
async fn metrics(request: &RequestContext) -> Result<Response, ApiError> {
    let app = &request.app;
    let status = app.handle.status();
    let mut text = MetricsText::default();
    text.gauges(
        "hivemind_build_info",
        "The version of hivemind.",
        [(labels(&[("version", VERSION)]), 1)],
    );
    node(&mut text, &app.handle, &status);
    members(&mut text, &app.handle);
    transport(&mut text, &status.transport);
    roles(&mut text, &status.roles);
    latencies(&mut text, app);
    system::write_process(&mut text);
    cluster_or_own_part(&mut text, app, status.machine.name.as_str()).await;
    let groups = read_machine(&app.handle, |machine| {
        (regions::terms(machine), comparisons::equal_times(machine))
    });
    let (groups, ()) = tokio::join!(
        groups,
        queues::write(&mut text, &app.handle, &status.machine.name)
    );
    if let Some((terms, equal_times)) = groups {
        comparisons::write(&mut text, &equal_times);
        regions::write_terms(&mut text, &terms);
    }
    regions::write_copies(&mut text, &app.handle.table_copies());
    web_hooks(&mut text, &app.web_hooks);
    http(&mut text, app);
    instances::write_requests(&mut text, app);
    instances::write_releases(&mut text, app).await;
    expiries(&mut text, app).await;
    for Metric { name, help, value } in app
        .handle
        .role_metrics()
        .into_iter()
        .chain(app.settings.metrics.read())
    {
        if name.ends_with("_total") {
            text.counter(name, help, value);
        } else {
            text.gauge(name, help, value);
        }
    }
    Ok(response::text(METRICS_TYPE, text.0))
}

/// A voter describes the whole cluster. Another node has only its disk and its replicas of regions.
async fn cluster_or_own_part(text: &mut MetricsText, app: &Arc<AppState>, host: &str) {
    // Only one node of `hivemind-lite` can be scraped, and it may lose its vote.
    let view = app
        .handle
        .view()
        .filter(|view| view.cluster_state.is_voter(view.node) || app.lite.is_some());
    text.gauge(
        "hivemind_is_voter",
        "1 if the node is a voter, and so has the metrics of the whole cluster.",
        u8::from(view.is_some()),
    );
    if let Some(view) = view {
        let metrics = ClusterMetrics::collect(app, view).await;
        cluster::write(text, &metrics, app.last_backup.get(app.handle.wall_time()));
    } else {
        let own = sources::node_metrics(app).await;
        RegionList::new(
            own.regions
                .iter()
                .map(|(name, copy)| (name.as_str(), copy))
                .collect(),
        )
        .write(text);
        system::write_disks(text, own.disk.map(|disk| (host, disk)).as_slice());
    }
}

fn latencies(text: &mut MetricsText, app: &AppState) {
    text.histograms(
        "hivemind_http_request_duration_seconds",
        "Time until the response to a read or write begins. Requests that ask to wait are left out.",
        "kind",
        &[
            ("read", &app.counters.reads),
            ("write", &app.counters.writes),
        ],
    );
    let measured = app.handle.measurements();
    for (name, help, logs) in [
        (
            "hivemind_commit_duration_seconds",
            "Time from a proposal through this node to its outcome.",
            &measured.commits,
        ),
        (
            "hivemind_sync_duration_seconds",
            "Time to write a batch to the disk and to sync it.",
            &measured.syncs,
        ),
    ] {
        text.histograms(
            name,
            help,
            "log",
            &[("control", &logs.control), ("regions", &logs.regions)],
        );
    }
}

fn node(text: &mut MetricsText, handle: &NodeHandle, status: &NodeStatus) {
    let machine = &status.machine;
    let ready = machine.phase == hivemind_core::machine::Phase::Member && status.stopped.is_none();
    text.gauge(
        "hivemind_ready",
        "1 if the node is a member and not resyncing.",
        u8::from(ready),
    );
    text.gauge(
        "hivemind_degraded",
        "1 if the voters have no quorum, as far as the node knows.",
        u8::from(machine.condition.degraded),
    );
    text.gauge(
        "hivemind_stale",
        "1 if the node's data may be old.",
        u8::from(machine.condition.stale),
    );
    text.gauge(
        "hivemind_incomplete",
        "1 if a subscriber has not received all configs yet.",
        u8::from(machine.condition.incomplete),
    );
    let last_contact = handle
        .time_since_leader_contact()
        .unwrap_or_else(|| handle.uptime())
        .as_secs_f64();
    text.gauge(
        "hivemind_leader_last_contact_seconds",
        "Time since the node last heard from the leader, or since its start.",
        format!("{last_contact:.3}"),
    );
    problem_counts(text, status);
    control_plane(text, status);
    text.gauge(
        "hivemind_configs",
        "Hosts whose config the node stores.",
        machine.configs,
    );
    text.gauge(
        "hivemind_own_config_seq",
        "The version of the node's own config.",
        machine.own_seq,
    );
    if let Some(validity) = status.certificate {
        let until = validity
            .until
            .duration_since(SystemTime::UNIX_EPOCH)
            .unwrap_or_default()
            .as_secs();
        text.gauge(
            "hivemind_certificate_expiry_timestamp_seconds",
            "When the node's certificate expires. The node renews it after half of its lifetime.",
            until,
        );
    }
    text.counter(
        "hivemind_dropped_frames_total",
        "Frames from the network that the machine dropped.",
        machine.dropped_frames,
    );
}

fn problem_counts(text: &mut MetricsText, status: &NodeStatus) {
    let counts = ProblemKind::ALL.map(|kind| {
        let problems = status.machine.problems.iter();
        let count = problems.filter(|one| one.finding.kind == kind).count();
        (labels(&[("kind", kind.name())]), count)
    });
    text.gauges(
        "hivemind_problems",
        "Lasting problems of the node by kind.",
        counts,
    );
}

fn control_plane(text: &mut MetricsText, status: &NodeStatus) {
    let machine = &status.machine;
    text.gauge(
        "hivemind_raft_term",
        "The latest Raft term that the node knows.",
        machine.term,
    );
    text.gauge(
        "hivemind_raft_leader",
        "1 if the node is the leader.",
        u8::from(machine.leader == Some(machine.node) && !machine.node.is_none()),
    );
    if let Some(position) = machine.position {
        text.gauge(
            "hivemind_position_index",
            "The index of the last event that the node has applied.",
            position.index,
        );
        text.gauge(
            "hivemind_epoch_generation",
            "The generation of the current epoch.",
            position.epoch.generation,
        );
        text.gauge(
            "hivemind_epoch_number",
            "The number of the current epoch.",
            position.epoch.number,
        );
    }
}

async fn expiries(text: &mut MetricsText, app: &AppState) {
    let Some(view) = app.handle.view() else {
        return;
    };
    let metric = "hivemind_expiry_timestamp_seconds";
    text.head(
        metric,
        MetricType::Gauge,
        "When a credential, token or certificate expires. Only voters have those of the whole cluster.",
    );
    for kind in Kind::ALL {
        for end in expiry::list(app, &view, kind).await.unwrap_or_default() {
            let labels = labels(&[("kind", kind.name()), ("id", &end.id), ("name", &end.name)]);
            text.sample(metric, &labels, end.period.end.0 / 1000);
        }
    }
}

fn members(text: &mut MetricsText, handle: &NodeHandle) {
    let Some(view) = handle.view() else { return };
    let mut counters = [
        (MemberState::Reachable, "reachable", 0),
        (MemberState::Unreachable, "unreachable", 0),
        (MemberState::Restarting, "restarting", 0),
        (MemberState::Unknown, "unknown", 0),
    ];
    for node in view
        .cluster_state
        .members()
        .keys()
        .filter(|node| !view.cluster_state.is_dormant(**node))
    {
        let found = state(&view, *node);
        counters
            .iter_mut()
            .filter(|(state, ..)| *state == found)
            .for_each(|(_, _, count)| *count += 1);
    }
    text.gauges(
        "hivemind_known_members",
        "Members that the node has details of, by state.",
        counters.map(|(_, name, count)| (labels(&[("state", name)]), count)),
    );
    sites::write_own(text, &view);
    sites::write_bytes(text, &view, handle.ship_bytes());
    text.gauge(
        "hivemind_members",
        "Members of the cluster.",
        view.cluster_state.active_member_count(),
    );
    text.gauge(
        "hivemind_neighborhoods",
        "Neighborhoods of the cluster.",
        view.cluster_state.neighborhood_count(),
    );
    text.gauge(
        "hivemind_voters",
        "Voters of the Raft group.",
        view.cluster_state.voters().count(),
    );
}

fn transport(text: &mut MetricsText, stats: &TransportStats) {
    let mut flows: Vec<(String, &FrameTraffic)> = Vec::new();
    for (direction, all) in [("sent", &stats.sent), ("received", &stats.received)] {
        for (channel, flow) in [
            ("datagram", &all.datagram),
            ("ordered", &all.ordered),
            ("bulk", &all.bulk),
        ] {
            let series = labels(&[("direction", direction), ("channel", channel)]);
            flows.push((series, flow));
        }
    }
    text.counters(
        "hivemind_transport_frames_total",
        "Frames between nodes.",
        flows
            .iter()
            .map(|(series, flow)| (series.clone(), flow.frames)),
    );
    text.counters(
        "hivemind_transport_bytes_total",
        "Bytes in frames between nodes, without the overhead of QUIC.",
        flows.into_iter().map(|(series, flow)| (series, flow.bytes)),
    );
    text.gauge(
        "hivemind_transport_connections",
        "Open connections to other nodes.",
        stats.open,
    );
    text.counter(
        "hivemind_transport_dials_total",
        "Connections that this node opened.",
        stats.dialed,
    );
    text.counter(
        "hivemind_transport_dial_failures_total",
        "Connections that this node failed to open.",
        stats.dial_failures,
    );
    text.counter(
        "hivemind_transport_busy_peers_total",
        "Connections that a busy node refused. They are retried soon.",
        stats.busy_peers,
    );
    text.counter(
        "hivemind_transport_accepts_total",
        "Connections that other nodes opened.",
        stats.accepted,
    );
    text.counters(
        "hivemind_transport_discarded_frames_total",
        "Dropped frames by reason.",
        DiscardReason::ALL.map(|reason| {
            let count = stats.discarded.get(&reason).copied().unwrap_or(0);
            (labels(&[("reason", reason.name())]), count)
        }),
    );
    text.counters(
        "hivemind_transport_refused_connections_total",
        "Refused connections by reason.",
        ConnectionRefusal::ALL.map(|reason| {
            let count = stats.refused.get(&reason).copied().unwrap_or(0);
            (labels(&[("reason", reason.name())]), count)
        }),
    );
}

/// A node has few roles, so they need no limit.
fn roles(text: &mut MetricsText, roles: &[RoleReport]) {
    let samples = |value: fn(&RoleReport) -> u64| {
        roles
            .iter()
            .map(move |role| (labels(&[("role", role.spec.name.as_str())]), value(role)))
    };
    text.counters(
        "hivemind_role_applies_total",
        "How often a role has applied its desired state.",
        samples(|role| role.apply.as_ref().map_or(0, |apply| apply.applied)),
    );
    text.counters(
        "hivemind_role_apply_failures_total",
        "How often applying it failed.",
        samples(|role| role.apply.as_ref().map_or(0, |apply| apply.failures)),
    );
    text.gauges(
        "hivemind_role_failing",
        "1 if the last attempt of a role failed.",
        samples(|role| {
            let apply_error = role.apply.as_ref().and_then(|apply| apply.error.as_ref());
            u64::from(role.role.failing.is_some() || apply_error.is_some())
        }),
    );
}

fn web_hooks(text: &mut MetricsText, deliveries: &WebHookDeliveries) {
    text.gauge(
        "hivemind_web_hooks",
        "Webhooks that this node delivers.",
        deliveries.hooks(),
    );
    let name = "hivemind_web_hook_attempts_total";
    text.head(
        name,
        MetricType::Counter,
        "Requests to the receivers of webhooks, by result.",
    );
    let (delivered, failed) = deliveries.attempts();
    for (result, count) in [("delivered", delivered), ("failed", failed)] {
        text.sample(name, &format!("{{result=\"{result}\"}}"), count);
    }
}

fn http(text: &mut MetricsText, app: &AppState) {
    text.counters(
        "hivemind_http_responses_total",
        "HTTP responses by class of status.",
        app.counters
            .responses()
            .map(|(class, count)| (labels(&[("class", class)]), count)),
    );
    text.counter(
        "hivemind_http_connections_total",
        "HTTP connections.",
        app.counters.connections(),
    );
    if app.settings.tls.is_some() {
        text.counters(
            "hivemind_http_rejected_connections_total",
            "Connections that were rejected before the first request, by reason.",
            app.counters
                .rejections()
                .map(|(reason, count)| (labels(&[("reason", reason)]), count)),
        );
    }
    text.counter(
        "hivemind_http_streams_total",
        "Event streams that were opened.",
        app.counters.streams(),
    );
    text.gauge(
        "hivemind_http_open_streams",
        "Event streams that are open now.",
        app.admission.streams(),
    );
    text.gauge(
        "hivemind_http_response_bytes",
        "Memory of the large responses that are being built or sent.",
        app.budget.used(),
    );
    text.counter(
        "hivemind_http_stalled_connections_total",
        "Connections without progress that were closed to make room for other clients.",
        app.connections.closed(),
    );
}
