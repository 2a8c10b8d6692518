//! `hivemind service resume web --wait`: waits until the new process of a service has passed its
//! health checks.

use std::time::Duration;

use hivemind_api::model::{HostServicesResult, ReportBody, ReportedStatus};
use serde_json::json;
use tokio::time::{Instant, sleep};

use crate::connection::client::ApiClient;
use crate::error::CliError;

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// `path` is the route `check` of the service.
pub(super) async fn wait_until_healthy(
    client: &ApiClient,
    path: &str,
    seconds: u32,
) -> Result<(), CliError> {
    let start = Instant::now();
    let _: HostServicesResult = client.post(path, &json!({})).await?;
    loop {
        let found: HostServicesResult = client
            .query(&format!("{path}?dry_run=true"), &json!({}))
            .await?;
        if found.health.is_empty() {
            return Err(CliError::Refused(format!(
                "{} was not resumed, because it has no health check to wait for; add one, or leave out --wait",
                found.services.join(", ")
            )));
        }
        let failures: Vec<String> = found
            .health
            .iter()
            .filter_map(|(id, health)| failure(id, health))
            .collect();
        if failures.is_empty() {
            return Ok(());
        }
        if start.elapsed() >= Duration::from_secs(seconds.into()) {
            return Err(CliError::Refused(format!(
                "nothing was resumed, because a health check did not pass within {seconds} s: \
                 {}. Repair the service, and retry this command. If it only starts slowly, raise \
                 --timeout",
                failures.join("; ")
            )));
        }
        sleep(POLL_INTERVAL).await;
    }
}

fn failure(id: &str, health: &ReportBody) -> Option<String> {
    match health.status {
        ReportedStatus::Passing | ReportedStatus::Warning => None,
        ReportedStatus::Failing if health.output.is_empty() => Some(format!("{id} is failing")),
        ReportedStatus::Failing => Some(format!("{id}: {}", health.output)),
    }
}
