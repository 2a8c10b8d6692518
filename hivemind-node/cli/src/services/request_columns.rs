//! The requests of the last minute in `hivemind services NAME`.

use std::collections::BTreeMap;

use hivemind_api::model::{ListedInstance, RequestStep, ServiceRequests};
use hivemind_client::internal::percent_encoded;
use hivemind_sections::RequestCount;

use crate::connection::client::ApiClient;
use crate::terminal::printer::Printer;

const SECONDS: u32 = 60;

/// `None` if no proxy has had a request for the service. The instances are still worth listing if the
/// node cannot count, as one of version 0.1.5.
pub(super) async fn fetch_requests(
    client: &ApiClient,
    service: &str,
    printer: &Printer,
) -> Option<ServiceRequests> {
    let service = percent_encoded(service);
    let path = format!("/api/v1/requests?service={service}&seconds={SECONDS}&step={SECONDS}");
    let requests: ServiceRequests = client.get(&path).await.ok()?;
    if requests.instances.is_empty() {
        return None;
    }
    if !requests.silent_proxies.is_empty() {
        let silent = requests.silent_proxies.join(", ");
        printer.note(&format!("the requests through {silent} are not counted"));
    }
    Some(requests)
}

/// The requests by host and id.
pub(super) struct RequestColumns<'a>(BTreeMap<(&'a str, &'a str), RequestCount>);

impl<'a> RequestColumns<'a> {
    pub(super) const HEADERS: [&'static str; 3] = ["REQUESTS", "ERRORS", "LATENCY"];

    pub(super) fn new(requests: &'a ServiceRequests) -> Self {
        let counts = requests.instances.iter().map(|one| {
            let count = one.steps.iter().map(RequestStep::count).sum();
            ((&*one.host, &*one.id), count)
        });
        RequestColumns(counts.collect())
    }

    pub(super) fn cells(&self, listed: &ListedInstance) -> [String; 3] {
        let Some(count) = self.0.get(&(&listed.host, &listed.id)) else {
            return ["0/s".to_owned(), String::new(), String::new()];
        };
        let requests = count.requests.max(1);
        let rate = count.requests as f64 / f64::from(SECONDS);
        let decimals = if rate < 0.1 { 2 } else { 1 };
        let errors = match count.errors.saturating_mul(100) / requests {
            _ if count.errors == 0 => "0".to_owned(),
            0 => format!("{} (<1%)", count.errors),
            percent => format!("{} ({percent}%)", count.errors),
        };
        let latency = format!("{} ms", count.time_ms / requests);
        [format!("{rate:.decimals$}/s"), errors, latency]
    }
}
