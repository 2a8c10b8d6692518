//! `hivemind region`: the groups of hosts that keep records.

use std::time::Duration;

use axum::http::{HeaderMap, Method};
use hivemind_api::model::{Region, RegionBody, RegionHost, RegionReport, RegionReports, Streams};
use hivemind_core::wire::region::RegionName;
use serde_json::to_vec;
use tokio::time::{Instant, sleep};

use super::client::{ApiClient, RecordWrite};
use super::error::CliError;
use super::members::member_name;
use super::printer::{Printer, table};
use super::terminal_input::confirm;
use super::voters::describe_group;

/// How long to wait until a new region has voters.
const READY_TIMEOUT: Duration = Duration::from_secs(5);
/// The time between two questions about a new region.
const READY_INTERVAL: Duration = Duration::from_millis(200);

fn path(name: &RegionName) -> String {
    format!("/api/v1/regions/{name}")
}

async fn write(client: &ApiClient, method: Method, path: String, body: &RegionBody) -> Result<Region, CliError> {
    let body = to_vec(body).map_err(|error| CliError::Usage(error.to_string()))?;
    let media_type = "application/json";
    client.write(&RecordWrite { method, path, media_type, body, condition: HeaderMap::new(), is_repeatable: false }).await
}

/// The names of the voters, or of the other hosts that take part.
fn names(region: &Region, is_voter: bool) -> String {
    let names: Vec<String> = region.hosts.iter().filter(|host| host.voter == is_voter).map(|host| member_name(&host.member)).collect();
    if names.is_empty() { "-".to_owned() } else { names.join(", ") }
}

pub(super) async fn list(client: &ApiClient, printer: &Printer) -> Result<(), CliError> {
    let regions: RegionReports = client.get("/api/v1/regions").await?;
    printer.data(&regions, |regions| {
        let row = |region: &Region| vec![region.name.clone(), region.size.to_string(), names(region, true), names(region, false)];
        table(&["REGION", "SIZE", "VOTERS", "OTHER HOSTS"], &regions.regions.iter().map(|report| row(&report.region)).collect::<Vec<_>>())
    })
}

pub(super) async fn show(client: &ApiClient, name: &RegionName, printer: &Printer) -> Result<(), CliError> {
    let report: RegionReport = client.get(&path(name)).await?;
    printer.data(&report, |RegionReport { region, group }| {
        let row = |host: &RegionHost| {
            vec![member_name(&host.member), if host.voter { "yes" } else { "no" }.to_owned(), printer.state(host.state)]
        };
        let group = group.as_ref().map(|group| format!("\n{}", describe_group(group))).unwrap_or_default();
        table(&["HOST", "VOTER", "STATE"], &region.hosts.iter().map(row).collect::<Vec<_>>()) + &group
    })?;
    note_missing_hosts(&report.region, printer);
    Ok(())
}

pub(super) async fn create(client: &ApiClient, name: &RegionName, voters: u8, printer: &Printer) -> Result<(), CliError> {
    let mut region = write(client, Method::PUT, path(name), &RegionBody { voters: Some(voters) }).await?;
    let progress = printer.progress(format!("waiting for the voters of {name}"));
    let until = Instant::now() + READY_TIMEOUT;
    let is_complete = |region: &Region| region.ready && region.hosts.iter().filter(|host| host.voter).count() as u64 >= region.size;
    while !is_complete(&region) && Instant::now() < until {
        sleep(READY_INTERVAL).await;
        region = client.get(&path(name)).await?;
    }
    drop(progress);
    printer.result(&region, |region| match region.ready {
        true => format!("created the region {name}; its voters: {}\n", names(region, true)),
        false => format!("created the region {name}, which is not ready yet\n"),
    })?;
    note_missing_hosts(&region, printer);
    Ok(())
}

/// Says what to do if too few hosts take part in a region.
fn note_missing_hosts(region: &Region, printer: &Printer) {
    let (name, present) = (&region.name, region.hosts.len() as u64);
    if present < region.size {
        let first = if region.ready { "" } else { "the region starts when enough hosts take part in it. " };
        printer.note(&format!(
            "{first}{present} of {} hosts take part. On another one, set `regions = [\"{name}\"]` in node.toml, and restart it",
            region.size
        ));
    }
}

pub(super) async fn delete(client: &ApiClient, name: &RegionName, is_confirmed: bool, printer: &Printer) -> Result<(), CliError> {
    if !is_confirmed {
        // A region without a majority does not answer, but can be deleted.
        let streams: Option<Streams> = client.get(&format!("/api/v1/streams?region={name}")).await.ok();
        let records = streams.map(|streams| streams.streams.iter().map(|stream| stream.records).sum::<u64>().to_string());
        printer.note(&format!(
            "this deletes the region {name} with {} records, and its copies that are set aside",
            records.as_deref().unwrap_or("all its")
        ));
    }
    confirm(is_confirmed, printer)?;
    let deleted = write(client, Method::DELETE, path(name), &RegionBody::default()).await?;
    printer.result(&deleted, |region| format!("deleted the region {}\n", region.name))
}
