//! `hivemind configs` and `hivemind services`: what hosts publish.

use clap::Args;
use hivemind_api::model::{
    Config, ConfigDetail, Configs, FailedHost, ListedInstance, Registration, SectionContent,
    ServiceRequests, ServiceStatus, Services,
};
use hivemind_api::text_table::table;
use hivemind_core::ids::NodeName;
use hivemind_sections::catalog::{ServiceKey, names};
use serde::Serialize;

use super::request_columns::{RequestColumns, fetch_requests};
use crate::connection::client::ApiClient;
use crate::connection::pagination::{fetch_all, fetch_failed, fetch_services};
use crate::error::CliError;
use crate::system_clock::format_time;
use crate::terminal::printer::Printer;

pub(crate) async fn list_configs(client: &ApiClient, printer: &Printer) -> Result<(), CliError> {
    let configs: Configs = fetch_all(client, "/api/v1/configs").await?;
    printer.data(&configs, |configs| {
        let row = |config: &Config| {
            let sections: Vec<String> = config
                .sections
                .iter()
                .map(|section| format!("{} ({} B)", section.kind, section.bytes))
                .collect();
            vec![
                config.host.clone(),
                config.member_id.clone(),
                config.seq.to_string(),
                sections.join(", "),
            ]
        };
        table(
            &["HOST", "ID", "VERSION", "SECTIONS"],
            configs.configs.iter().map(row),
        )
    })?;
    note_if_incomplete(printer, configs.complete, "configs");
    Ok(())
}

/// Shows the sections of one host.
pub(crate) async fn show_config(
    client: &ApiClient,
    host: &NodeName,
    printer: &Printer,
) -> Result<(), CliError> {
    let path = format!("/api/v1/configs/{host}");
    let config: ConfigDetail = match client.get(&path).await {
        Err(error @ CliError::Refused(_)) if !printer.json => {
            let last = match client.get(&format!("{path}?down=true")).await {
                // The host is not down either.
                Err(CliError::Refused(_)) => return Err(error),
                last => last?,
            };
            printer.note(&format!("{host} is down; this is its last config"));
            last
        }
        config => config?,
    };
    printer.data(&config, |config| {
        let section = |SectionContent { kind, json, base64 }: &SectionContent| {
            let json = json
                .as_ref()
                .and_then(|json| serde_json::to_string_pretty(json).ok());
            format!(
                "{kind}: {}\n",
                json.or_else(|| base64.clone()).unwrap_or_default()
            )
        };
        config.contents.iter().map(section).collect()
    })
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ServicesArgs {
    /// Only the instances of this service. Exit status 1 if it has none
    pub name: Option<String>,
    /// With --json, add the hosts that have failed as `failed`, and their instances as `down`. The
    /// table always has these
    #[arg(long)]
    pub failed: bool,
}

/// The output of `hivemind services --json`.
#[derive(Serialize)]
struct ServiceList {
    #[serde(flatten)]
    services: Services,
    /// With `--failed`, and for the table.
    #[serde(skip_serializing_if = "Option::is_none")]
    failed: Option<Vec<FailedHost>>,
    /// The last instances of the hosts that are down.
    #[serde(skip_serializing_if = "Option::is_none")]
    down: Option<Vec<ListedInstance>>,
    /// For one service, if a proxy counts its requests: those of the last minute.
    #[serde(skip_serializing_if = "Option::is_none")]
    requests: Option<ServiceRequests>,
}

pub(crate) async fn list_services(
    client: &ApiClient,
    args: &ServicesArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let shows_failures = args.failed || !printer.json;
    let name = args.name.as_deref();
    let mut services = fetch_services(client, name, shows_failures).await?;
    let is_lost = |listed: &ListedInstance| listed.down_since_ms.is_some() && !listed.served;
    services.total -= services.total.min(
        services
            .services
            .iter()
            .filter(|listed| is_lost(listed))
            .count() as u64,
    );
    if let Some(name) = name {
        if printer.json {
            // This field counts the instances of all services.
            services.total = client
                .get::<Services>("/api/v1/services?limit=1")
                .await?
                .total;
        }
        services
            .services
            .retain(|listed| names::selects(name, listed.written_name()));
        services.former.retain_mut(|host| {
            host.services
                .retain(|service| names::is_same_service(name, service));
            !host.services.is_empty()
        });
        if services.services.is_empty() && services.former.is_empty() && services.complete {
            return Err(CliError::Refused(format!(
                "no host publishes the service `{name}`; `hivemind services` lists all"
            )));
        }
    }
    let failed = match (shows_failures, services.former.is_empty()) {
        (true, false) => Some(fetch_failed(client).await?),
        (is_wanted, _) => is_wanted.then(Vec::new),
    };
    let down = shows_failures.then(|| {
        services
            .services
            .extract_if(.., |listed| is_lost(listed))
            .collect()
    });
    let requests = match name {
        Some(name) => fetch_requests(client, name, printer).await,
        None => None,
    };
    let list = ServiceList {
        requests,
        services,
        failed,
        down,
    };
    printer.data(&list, |list| services_table(list, printer))?;
    note_if_incomplete(printer, list.services.complete, "services");
    Ok(())
}

fn services_table(list: &ServiceList, printer: &Printer) -> String {
    let ServiceList {
        services,
        down,
        requests,
        ..
    } = list;
    let instances = || services.services.iter().chain(down.iter().flatten());
    let has_registered = instances().any(|listed| origin(listed).is_some());
    let has_sites = instances().any(|listed| listed.site.is_some());
    let mut headers = vec![
        "SERVICE",
        "HOST",
        "HOST STATE",
        "ADDRESSES",
        "PORT",
        "TAGS",
        "STATUS",
        "SERVED",
    ];
    headers.extend(has_sites.then_some("SITE"));
    headers.extend(has_registered.then_some("REGISTERED"));
    let has_releases = instances().any(|listed| listed.release.is_some());
    headers.extend(has_releases.then_some("RELEASE"));
    let counts = requests.as_ref().map(RequestColumns::new);
    headers.extend(counts.iter().flat_map(|_| RequestColumns::HEADERS));
    let row = |listed: &ListedInstance| {
        let port = if listed.worker {
            String::new()
        } else {
            listed.port.to_string()
        };
        let registered = has_registered.then(|| origin(listed).unwrap_or_default());
        let tags: Vec<String> = listed
            .all_tags
            .iter()
            .filter_map(|tag| names::dns_part(tag))
            .collect();
        let state = match listed.down_since_ms {
            Some(since) => printer.failed_state(&format_time(Some(since))),
            None => printer.state(listed.state),
        };
        let columns = [
            listed.name.clone(),
            listed.host.clone(),
            state,
            listed.shown_addresses(),
            port,
            tags.join(","),
            status_cell(listed),
            served_cell(listed).to_owned(),
        ];
        let site = has_sites.then(|| listed.site.clone().unwrap_or_default());
        let release = has_releases.then(|| listed.release.clone().unwrap_or_default());
        let optional = [site, registered, release].into_iter().flatten();
        let requests = counts.iter().flat_map(|counts| counts.cells(listed));
        columns
            .into_iter()
            .chain(optional)
            .chain(requests)
            .collect()
    };
    let mut rows: Vec<Vec<String>> = instances().map(row).collect();
    rows.sort_by(|one, other| one[..2].cmp(&other[..2]));
    table(&headers, rows)
}

/// The drain and the health of an instance, for the column `STATUS`.
fn status_cell(listed: &ListedInstance) -> String {
    let with_detail = |status: ServiceStatus, detail: &str| {
        let separator = if detail.is_empty() { "" } else { ": " };
        format!("{}{separator}{detail}", status.name())
    };
    let mut cell = with_detail(listed.status, &listed.output);
    if let Some(failure) = listed.failure_behind_drain() {
        cell += "; ";
        cell += &with_detail(ServiceStatus::Failing, &failure.output);
    }
    cell
}

/// Whether clients get an instance, for the column `SERVED`.
fn served_cell(listed: &ListedInstance) -> &'static str {
    match listed.served {
        true => "yes",
        false if listed.worker => "no, worker",
        false if listed.only_in_dns => "in DNS",
        false if listed.addresses.is_empty() && !listed.withheld_addresses.is_empty() => "not here",
        false if listed.awaits_check => "no, awaits check",
        false if listed.flapping => "no, flaps",
        false if listed.lost_listener => "no, lost listener",
        false => "no",
    }
}

/// The entry of an instance in the registry, or its id if that says more than its name and port.
fn origin(listed: &ListedInstance) -> Option<String> {
    if let Some(Registration { entry, author }) = &listed.registered {
        return Some(format!("{entry} by {author}"));
    }
    let id = &listed.id;
    let default_id = ServiceKey::Port(listed.name.clone(), listed.port);
    (*id != default_id.to_string()).then(|| format!("id {id}"))
}

pub(super) fn note_if_incomplete(printer: &Printer, is_complete: bool, items: &str) {
    if !is_complete {
        printer.note(&format!(
            "this node may not know all {items}, and no other node has answered it. The cluster needs a member with the role observer or dns_processor"
        ));
    }
}
