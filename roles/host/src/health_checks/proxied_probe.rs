//! Looks behind a redirect to HTTPS, for a rollout.
//!
//! An application that forces HTTPS redirects a check before its health page runs, so a broken
//! release passes. A rollout therefore repeats the request as nginx would send it. Only the rollout
//! gets that result, and requests are sent only while it asks for them.

use std::sync::Arc;
use std::time::Duration;

use hivemind_sections::HttpRoutes;
use hivemind_sections::catalog::{CheckSpec, Probe, names};
use hivemind_sections::limits::short_line;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use super::http_probe::{HttpProbe, HttpsRedirect};
use super::probe_slots::ProbeSlots;

const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// What a client of the proxy would get from an instance whose check passes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Pending,
    Works,
    Fails(String),
}

/// The repeated request of one check. A recheck replaces it, and so discards its verdict.
pub(super) struct ProxiedProbe {
    /// The redirect in the last successful run of the check.
    redirect: watch::Receiver<Option<HttpsRedirect>>,
    /// Has at most one task.
    request: JoinSet<Verdict>,
    next_request: Instant,
    verdict: Verdict,
}

impl ProxiedProbe {
    pub(super) fn new(redirect: watch::Receiver<Option<HttpsRedirect>>) -> Self {
        ProxiedProbe {
            redirect,
            request: JoinSet::new(),
            next_request: Instant::now(),
            verdict: Verdict::Pending,
        }
    }

    /// Returns the latest verdict. Until the instance works, this also starts the next request.
    /// `server_name` is from a route of the service.
    pub(super) fn poll(
        &mut self,
        check: &CheckSpec,
        server_name: Option<&str>,
        slots: &Arc<ProbeSlots>,
    ) -> Verdict {
        let Some(redirect) = self.redirect.borrow().clone() else {
            return Verdict::Works;
        };
        if let Some(ended) = self.request.try_join_next() {
            self.verdict = ended.unwrap_or_else(|error| Verdict::Fails(error.to_string()));
            self.next_request = Instant::now() + RETRY_INTERVAL;
        }
        let is_due = self.request.is_empty() && self.next_request <= Instant::now();
        if is_due && self.verdict != Verdict::Works {
            let site = redirect.site(server_name);
            // Not supervised: a failure is the verdict, and the request is retried.
            self.request
                .spawn(request(redirect, site, check.clone(), Arc::clone(slots)));
        }
        self.verdict.clone()
    }
}

/// A name under which clients reach the service. A wildcard does not say which names the application
/// knows.
pub(super) fn server_name<'a>(routes: &'a HttpRoutes, service: &str) -> Option<&'a str> {
    routes
        .contents()
        .filter(|content| {
            content
                .service
                .is_some_and(|own| names::is_same_service(own, service))
        })
        .flat_map(|content| &content.route.names)
        .find(|name| !name.starts_with('*'))
        .map(String::as_str)
}

async fn request(
    redirect: HttpsRedirect,
    site: String,
    check: CheckSpec,
    slots: Arc<ProbeSlots>,
) -> Verdict {
    let Probe::Url(probe) = &check.probe else {
        return Verdict::Works;
    };
    let _slot = slots.acquire(&check.probe).await;
    let mut http = HttpProbe::default();
    let error = match timeout(check.timeout, http.run_as_proxy(redirect, &site, probe)).await {
        Ok(Ok(())) => return Verdict::Works,
        Ok(Err(error)) => error.to_string(),
        Err(_elapsed) => format!("no answer within {} s", check.timeout.as_secs_f64()),
    };
    Verdict::Fails(short_line(&format!(
        "with `Host: {site}` and `X-Forwarded-Proto: https`, {error}"
    )))
}
