//! `hivemind configs` and `hivemind services`: what hosts publish.

use hivemind_api::model::{Config, ConfigDetail, Configs, Registration, SectionContent, ServiceInstance, Services};
use hivemind_api::text_table::table;
use hivemind_core::ids::NodeName;

use crate::connection::client::ApiClient;
use crate::connection::pagination::fetch_all;
use crate::error::CliError;
use crate::terminal::printer::Printer;

pub(crate) async fn list_configs(client: &ApiClient, printer: &Printer) -> Result<(), CliError> {
    let configs: Configs = fetch_all(client, "/api/v1/configs").await?;
    printer.data(&configs, |configs| {
        let row = |config: &Config| {
            let sections: Vec<String> = config.sections.iter().map(|section| format!("{} ({} B)", section.kind, section.bytes)).collect();
            vec![config.host.clone(), config.member_id.clone(), config.seq.to_string(), sections.join(", ")]
        };
        table(&["HOST", "ID", "VERSION", "SECTIONS"], configs.configs.iter().map(row))
    })?;
    note_if_incomplete(printer, configs.complete, "configs");
    Ok(())
}

/// Shows the sections of one host.
pub(crate) async fn show_config(client: &ApiClient, host: &NodeName, printer: &Printer) -> Result<(), CliError> {
    let config: ConfigDetail = client.get(&format!("/api/v1/configs/{host}")).await?;
    printer.data(&config, |config| {
        let section = |SectionContent { kind, json, base64 }: &SectionContent| {
            let json = json.as_ref().and_then(|json| serde_json::to_string_pretty(json).ok());
            format!("{kind}: {}\n", json.or_else(|| base64.clone()).unwrap_or_default())
        };
        config.contents.iter().map(section).collect()
    })
}

pub(crate) async fn list_services(client: &ApiClient, printer: &Printer) -> Result<(), CliError> {
    let services: Services = fetch_all(client, "/api/v1/services").await?;
    printer.data(&services, |services| {
        let has_registered = services.services.iter().any(|service| service.registered.is_some());
        let row = |service: &ServiceInstance| {
            let addresses: Vec<String> = service.addresses.iter().map(ToString::to_string).collect();
            let port = service.port.to_string();
            let separator = if service.output.is_empty() { "" } else { ": " };
            let status = format!("{}{separator}{}", service.status.name(), service.output);
            let registration = |registered: &Registration| format!("{} by {}", registered.entry, registered.author);
            let registered = has_registered.then(|| service.registered.as_ref().map(registration).unwrap_or_default());
            let columns = [
                service.name.clone(),
                service.host.clone(),
                printer.state(service.state),
                addresses.join(","),
                port,
                service.tags.join(","),
                status,
                if service.served { "yes" } else { "no" }.to_owned(),
            ];
            columns.into_iter().chain(registered).collect()
        };
        let rows: Vec<Vec<String>> = services.services.iter().map(row).collect();
        let headers = ["SERVICE", "HOST", "HOST STATE", "ADDRESSES", "PORT", "TAGS", "STATUS", "SERVED", "REGISTERED"];
        table(if has_registered { &headers } else { &headers[..8] }, rows)
    })?;
    note_if_incomplete(printer, services.complete, "services");
    Ok(())
}

fn note_if_incomplete(printer: &Printer, is_complete: bool, items: &str) {
    if !is_complete {
        printer.note(&format!("this node may not know all {items}; ask a node with the role observer"));
    }
}
