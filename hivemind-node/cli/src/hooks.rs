//! `hivemind hook`: web-hooks of applications and services.

use axum::http::{HeaderMap, Method};
use hivemind_api::model::{KeyPage, Record, WebHook, Written};
use hivemind_core::printable::Printable;
use hivemind_core::regions::Revision;
use hivemind_services::web_hooks;
use serde::Serialize;
use serde_json::json;

use super::client::{ApiClient, RecordWrite, url_encode};
use super::error::CliError;
use super::hook_args::{HookAddArgs, HookSubcommand, Resource};
use super::printer::{Printer, table};

/// A web-hook in a list.
#[derive(Serialize)]
struct ListedHook {
    resource: String,
    id: String,
    name: String,
    endpoint: String,
    /// The host that delivers. `None`: a voter does.
    host: Option<String>,
    /// Why nothing is delivered.
    parked: Option<String>,
}

fn path(resource: &Resource, id: &str) -> String {
    format!("/{resource}/web-hooks/{}", url_encode(id))
}

fn listed(record: &Record) -> Option<ListedHook> {
    let hook = web_hooks::WebHook::from_parts(&record.subject, record.text.as_deref()?.as_bytes(), Revision(record.revision))?;
    let fields = hook.answer();
    Some(ListedHook {
        resource: hook.resource().to_owned(),
        id: hook.id().to_owned(),
        name: hook.name(),
        endpoint: fields.get_str("endpoint")?,
        host: hook.origin().member.as_ref().map(ToString::to_string),
        parked: fields.get_str("parked"),
    })
}

pub(super) async fn run(client: &ApiClient, subcommand: &HookSubcommand, printer: &Printer) -> Result<(), CliError> {
    match subcommand {
        HookSubcommand::List { resource } => list(client, resource.as_ref(), printer).await,
        HookSubcommand::Add(args) => add(client, args, printer).await,
        HookSubcommand::Delete { resource, id } => {
            let deleted: Written = write(client, Method::DELETE, path(resource, id), Vec::new()).await?;
            printer.result(&deleted, |_| format!("deleted the web-hook {id} of /{resource}\n"))
        }
        HookSubcommand::Resume { resource, id } => {
            let hook = client.get_content(&path(resource, id), "application/json").await?;
            let hook: WebHook = write(client, Method::PUT, path(resource, id), hook.into()).await?;
            printer.result(&hook, |hook| format!("resumed the web-hook {} of /{resource}\n", hook.name))
        }
    }
}

fn encode(body: &impl Serialize) -> Result<Vec<u8>, CliError> {
    serde_json::to_vec(body).map_err(|error| CliError::Usage(error.to_string()))
}

async fn write<T: serde::de::DeserializeOwned>(client: &ApiClient, method: Method, path: String, body: Vec<u8>) -> Result<T, CliError> {
    let (media_type, condition) = ("application/json", HeaderMap::new());
    client.write(&RecordWrite { method, path, media_type, body, condition, is_repeatable: true }).await
}

async fn list(client: &ApiClient, resource: Option<&Resource>, printer: &Printer) -> Result<(), CliError> {
    let filter = resource.map_or_else(|| "*/*/web-hooks/*".to_owned(), |resource| format!("{resource}/web-hooks/*"));
    let path = format!("/api/v1/kv?table=registry&filter={}", url_encode(&filter));
    let (mut hooks, mut next) = (Vec::new(), Some(String::new()));
    while let Some(after) = next {
        let after = if after.is_empty() { after } else { format!("&after={}", url_encode(&after)) };
        let page: KeyPage = client.get(&format!("{path}{after}")).await?;
        hooks.extend(page.records.iter().filter_map(listed));
        next = page.next;
    }
    printer.data(&json!({ "hooks": hooks }), |_| {
        let row = |hook: &ListedHook| {
            let host = hook.host.clone().unwrap_or_else(|| "-".to_owned());
            let state = hook.parked.as_ref().map_or_else(|| "active".to_owned(), |reason| format!("parked: {reason}"));
            // The fields are from the value of a record, which any client may have written.
            [&hook.resource, &hook.id, &hook.name, &hook.endpoint, &host, &state].map(|text| Printable(text).to_string()).to_vec()
        };
        table(&["RESOURCE", "ID", "NAME", "ENDPOINT", "REGISTERED AT", "STATE"], &hooks.iter().map(row).collect::<Vec<_>>())
    })
}

async fn add(client: &ApiClient, args: &HookAddArgs, printer: &Printer) -> Result<(), CliError> {
    let HookAddArgs { resource, name, url, secret_file } = args;
    let read = |file: &std::path::PathBuf| {
        let text = std::fs::read_to_string(file).map_err(|error| CliError::Usage(format!("cannot read {}: {error}", file.display())));
        text.map(|text| text.trim().to_owned())
    };
    let secret = secret_file.as_ref().map(read).transpose()?;
    let body = WebHook { name: name.clone(), endpoint: url.clone(), secret, parked: None, others: serde_json::Map::new() };
    let hook: WebHook = write(client, Method::POST, format!("/{resource}/web-hooks"), encode(&body)?).await?;
    printer.result(&hook, |hook| format!("{} gets a request after each change of /{resource}\n", hook.endpoint))
}
