//! The requests that this node's proxy has sent to each instance, and the releases of its own ones.
//!
//! Prometheus uses the label `instance` for the scraped node, so that of the id is `service_instance`.

use hivemind_sections::catalog::HostServices;
use hivemind_sections::{ProxyHandle, RequestCount, Section as _};
use hivemind_services::requests::history_of;

use super::sources::read_machine;
use super::text::{MetricsText, labels};
use crate::state::AppState;

pub(super) fn write_requests(text: &mut MetricsText, app: &AppState) {
    let Some(proxy) = app.handle.role_handle::<Box<dyn ProxyHandle>>() else {
        return;
    };
    // A proxy builds no catalog without need.
    if proxy.requested_addresses().is_none_or(|all| all.is_empty()) {
        return;
    }
    let Some(catalog) = app.catalog.current() else {
        return;
    };
    let mut totals: Vec<(String, RequestCount)> = Vec::new();
    for listed in catalog.listed.values() {
        let total = history_of(&**proxy, listed).total;
        if total.requests > 0 {
            let labels = labels(&[
                ("service", &listed.name),
                ("host", &listed.host),
                ("service_instance", &listed.id),
            ]);
            totals.push((labels, total));
        }
    }
    let samples = |value: fn(&RequestCount) -> f64| {
        let all = totals.iter();
        all.map(move |(labels, total)| (labels.clone(), value(total)))
    };
    text.counters(
        "hivemind_instance_requests_total",
        "Requests that this proxy has sent to an instance. Each try counts.",
        samples(|total| total.requests as f64),
    );
    text.counters(
        "hivemind_instance_errors_total",
        "Those with a status from 500 on or a failed connection, or that the client gave up after 5 s.",
        samples(|total| total.errors as f64),
    );
    text.counters(
        "hivemind_instance_response_seconds_total",
        "The sum of their times until the headers of the response.",
        samples(|total| total.time_ms as f64 / 1_000.0),
    );
}

pub(super) async fn write_releases(text: &mut MetricsText, app: &AppState) {
    let section = read_machine(&app.handle, |machine| {
        machine.own_section(&HostServices::kind())
    });
    let Some(body) = section.await.flatten() else {
        return;
    };
    let services = HostServices::decode(&body).unwrap_or_default();
    let samples = services.entries.iter().filter_map(|entry| {
        let labels = labels(&[
            ("service", &entry.label()),
            ("service_instance", &entry.key().to_string()),
            ("release", &services.release_of(entry)?.name),
        ]);
        Some((labels, 1))
    });
    text.gauges(
        "hivemind_instance_release_info",
        "The release of each instance on this host that a rollout has changed.",
        samples,
    );
}
