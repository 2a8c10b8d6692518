//! `hivemind service`: changes the services of the node's own host.

use hivemind_api::model::{DrainBody, HostServicesResult, ReportBody, ReportedStatus, ServiceBody, ServiceCheck};
use hivemind_core::wire::access::Label;
use hivemind_sections::ServiceSelector;
use serde_json::json;

use super::client::ApiClient;
use super::error::CliError;
use super::members::wait_for_clients;
use super::printer::Printer;
use super::service_args::ServiceArgs;

const PATH: &str = "/api/v1/host/services";

pub(super) async fn add(client: &ApiClient, args: &ServiceArgs, printer: &Printer) -> Result<(), CliError> {
    let program = (!args.program.is_empty()).then(|| ServiceCheck::Program(args.program.clone()));
    let check = args.check.clone().map(ServiceCheck::Url).or(program);
    let body = ServiceBody {
        name: args.name.clone(),
        port: args.port,
        tags: args.tags.clone(),
        weight: args.weight,
        when_all_fail: args.when_all_fail.clone(),
        check,
        check_ttl: args.check_ttl,
        check_interval: args.check_interval,
        check_timeout: args.check_timeout,
        check_failures: args.check_failures,
        check_successes: args.check_successes,
        check_body: args.check_body.clone(),
        check_verify: args.check_any_certificate.then_some(false),
    };
    let result: HostServicesResult = client.post(PATH, &body).await?;
    printer.result(&result, |result| format!("registered {}; it stays until `hivemind service remove`\n", names(result)))
}

pub(super) async fn remove(client: &ApiClient, service: &ServiceSelector, printer: &Printer) -> Result<(), CliError> {
    let result = change(client, service, "remove").await?;
    printer.result(&result, |result| format!("removed {}\n", names(result)))
}

pub(super) async fn drain(
    client: &ApiClient,
    service: &ServiceSelector,
    reason: Option<&Label>,
    wait: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let body = DrainBody { reason: reason.map(ToString::to_string) };
    let result: HostServicesResult = client.post(&format!("{PATH}/{service}/drain"), &body).await?;
    wait_for_clients(wait, printer).await;
    printer
        .result(&result, |result| format!("drained {}: clients do not get it until `hivemind service resume {service}`\n", names(result)))
}

pub(super) async fn resume(client: &ApiClient, service: &ServiceSelector, printer: &Printer) -> Result<(), CliError> {
    let result = change(client, service, "resume").await?;
    printer.result(&result, |result| format!("resumed {}: clients get it again, unless its health check fails\n", names(result)))
}

pub(super) async fn report(
    client: &ApiClient,
    service: &ServiceSelector,
    status: ReportedStatus,
    output: &str,
    printer: &Printer,
) -> Result<(), CliError> {
    let body = ReportBody { status, output: output.to_owned() };
    let result: HostServicesResult = client.post(&format!("{PATH}/{service}/report"), &body).await?;
    printer.result(&result, |result| format!("reported {}\n", names(result)))
}

async fn change(client: &ApiClient, service: &ServiceSelector, action: &str) -> Result<HostServicesResult, CliError> {
    client.post(&format!("{PATH}/{service}/{action}"), &json!({})).await
}

fn names(result: &HostServicesResult) -> String {
    result.services.join(", ")
}
