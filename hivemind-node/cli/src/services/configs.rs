//! `hivemind configs` and `hivemind services`: what hosts publish.

use clap::Args;
use hivemind_api::model::{Config, ConfigDetail, Configs, FailedHost, ListedInstance, Registration, SectionContent};
use hivemind_api::text_table::table;
use hivemind_core::ids::NodeName;
use hivemind_sections::catalog::names;
use serde::Serialize;

use crate::connection::client::ApiClient;
use crate::connection::pagination::{ServiceDetails, fetch_all, fetch_failed};
use crate::error::CliError;
use crate::system_clock::format_time;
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

/// Arguments of `hivemind services`.
#[derive(Clone, Debug, Args)]
pub struct ServicesArgs {
    /// Only the instances of this service. Exit status 1 if it has none
    pub name: Option<String>,
    /// With --json, add the list `failed` of hosts that have failed. The table always has their services
    #[arg(long)]
    pub failed: bool,
}

/// The output of `hivemind services --json`.
#[derive(Serialize)]
struct ServiceList {
    #[serde(flatten)]
    services: ServiceDetails,
    /// With `--failed`, and for the table. `former` has their services.
    #[serde(skip_serializing_if = "Option::is_none")]
    failed: Option<Vec<FailedHost>>,
}

pub(crate) async fn list_services(client: &ApiClient, args: &ServicesArgs, printer: &Printer) -> Result<(), CliError> {
    let mut services: ServiceDetails = fetch_all(client, "/api/v1/services").await?;
    if let Some(name) = &args.name {
        services.services.retain(|listed| names::selects(name, listed.written_name()));
        services.former.retain_mut(|host| {
            host.services.retain(|service| names::is_same_service(name, service));
            !host.services.is_empty()
        });
        if services.services.is_empty() && services.former.is_empty() && services.complete {
            return Err(CliError::Refused(format!("no host publishes the service `{name}`; `hivemind services` lists all")));
        }
    }
    let failed = match (args.failed || !printer.json, services.former.is_empty()) {
        (true, false) => Some(fetch_failed(client).await?),
        (is_wanted, _) => is_wanted.then(Vec::new),
    };
    let list = ServiceList { services, failed };
    printer.data(&list, |ServiceList { services, failed }| {
        let has_registered = services.services.iter().any(|listed| origin(listed).is_some());
        let row = |listed: &ListedInstance| {
            let service = &listed.detail.instance;
            let port = service.port.to_string();
            let separator = if service.output.is_empty() { "" } else { ": " };
            let status = format!("{}{separator}{}", service.status.name(), service.output);
            let registered = has_registered.then(|| origin(listed).unwrap_or_default());
            let served = match service.served {
                true => "yes",
                false if listed.only_in_dns => "in DNS",
                false => "no",
            };
            let tags: Vec<String> = listed.all_tags().iter().filter_map(|tag| names::dns_part(tag)).collect();
            let columns = [
                service.name.clone(),
                service.host.clone(),
                printer.state(service.state),
                listed.shown_addresses(),
                port,
                tags.join(","),
                status,
                served.to_owned(),
            ];
            columns.into_iter().chain(registered).collect()
        };
        let mut rows: Vec<Vec<String>> = services.services.iter().map(row).collect();
        for (host, failed) in
            services.former.iter().filter_map(|host| Some((host, failed.iter().flatten().find(|one| one.name == host.host)?)))
        {
            let state = printer.failed_state(&format_time(Some(failed.failed_ms)));
            let row = |service: &String| [service, &host.host, &state, "", "", "", "unknown", "no", ""].map(str::to_owned);
            rows.extend(host.services.iter().map(|service| row(service)[..8 + usize::from(has_registered)].to_vec()));
        }
        rows.sort_by(|one, other| one[..2].cmp(&other[..2]));
        let headers = ["SERVICE", "HOST", "HOST STATE", "ADDRESSES", "PORT", "TAGS", "STATUS", "SERVED", "REGISTERED"];
        table(if has_registered { &headers } else { &headers[..8] }, rows)
    })?;
    note_if_incomplete(printer, list.services.complete, "services");
    Ok(())
}

/// The entry of an instance in the registry, or its id if that says more than its name and port.
fn origin(listed: &ListedInstance) -> Option<String> {
    let instance = &listed.detail.instance;
    if let Some(Registration { entry, author }) = &instance.registered {
        return Some(format!("{entry} by {author}"));
    }
    let id = &listed.detail.identity.as_ref()?.id;
    (*id != format!("{}:{}", instance.name, instance.port)).then(|| format!("id {id}"))
}

fn note_if_incomplete(printer: &Printer, is_complete: bool, items: &str) {
    if !is_complete {
        printer.note(&format!("this node may not know all {items}, and no other node has answered it. The cluster needs a member with the role observer or dns_processor"));
    }
}
