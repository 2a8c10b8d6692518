//! `hivemind hook`: web-hooks of applications and services.

use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;

use clap::{Args, Subcommand};
use hivemind_api::model::{KeyPage, Record, WebHook, Written};
use hivemind_api::registry::EntryName;
use hivemind_api::text_table::table;
use hivemind_client::routes;
use hivemind_core::printable::Printable;
use hivemind_core::regions::Revision;
use hivemind_sections::ShownUrl;
use hivemind_services::web_hooks;
use serde::Serialize;
use serde_json::json;

use crate::connection::client::ApiClient;
use crate::connection::pagination::fetch_all;
use crate::error::CliError;
use crate::terminal::input::read_file;
use crate::terminal::printer::Printer;

/// An application or service: `app/dm` or `srv/dm`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Resource(String);

impl FromStr for Resource {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.trim_start_matches('/').split_once('/') {
            Some((tree @ ("app" | "srv"), name)) => {
                EntryName::new(name).map(|name| Resource(format!("{tree}/{name}"))).map_err(|error| error.to_string())
            }
            _ => Err("write app/NAME or srv/NAME".to_owned()),
        }
    }
}

impl fmt::Display for Resource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// The subcommands of `hivemind hook`.
#[derive(Clone, Debug, Subcommand)]
pub enum HookSubcommand {
    /// List web-hooks
    #[command(after_help = "Example:\n  hivemind hook list app/dm")]
    List {
        /// Only those of an application or service: app/NAME or srv/NAME
        resource: Option<Resource>,
    },
    /// Send an HTTP request to a URL after each change of an application or service
    ///
    /// The node that receives this command delivers, so localhost is its machine.
    #[command(
        name = "create",
        alias = "add",
        after_help = "Example:\n  hivemind hook create app/dm dm-host1 http://localhost:4322/web-hooks"
    )]
    Add(HookAddArgs),
    /// Show a web-hook
    #[command(after_help = "Example:\n  hivemind hook show app/dm 2d711642b726b044")]
    Show {
        /// The application or service: app/NAME or srv/NAME
        resource: Resource,
        /// The id in `hivemind hook list`
        id: String,
    },
    /// Delete a web-hook
    #[command(after_help = "Example:\n  hivemind hook delete app/dm 2d711642b726b044")]
    Delete {
        /// The application or service: app/NAME or srv/NAME
        resource: Resource,
        /// The id in `hivemind hook list`
        id: String,
    },
    /// Continue a parked web-hook. It gets all changes that it has missed
    #[command(after_help = "Example:\n  hivemind hook resume app/dm 2d711642b726b044")]
    Resume {
        /// The application or service: app/NAME or srv/NAME
        resource: Resource,
        /// The id in `hivemind hook list`
        id: String,
    },
}

/// Options of `hivemind hook create`.
#[derive(Clone, Debug, Args)]
pub struct HookAddArgs {
    /// The application or service: app/NAME or srv/NAME
    pub resource: Resource,
    /// The name of the receiver. Each notification repeats it
    pub name: String,
    /// The URL that gets the requests
    pub url: String,
    /// File with the secret for signatures: `whsec_` and then 24 to 64 bytes in Base64
    #[arg(long, value_name = "FILE")]
    pub secret_file: Option<PathBuf>,
}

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

fn listed(record: &Record) -> Option<ListedHook> {
    let mut hook = web_hooks::WebHook::from_parts(&record.subject, record.text.as_deref()?.as_bytes(), Revision(record.revision))?;
    // The record of an earlier version shows it.
    hook.hide_query(&mut web_hooks::HookSecrets::default());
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

pub(crate) async fn run(client: &ApiClient, subcommand: &HookSubcommand, printer: &Printer) -> Result<(), CliError> {
    match subcommand {
        HookSubcommand::List { resource } => {
            let hooks = list(client, resource.as_ref()).await?;
            printer.data(&json!({ "hooks": hooks }), |_| hook_table(&hooks))
        }
        HookSubcommand::Show { resource, id } => {
            let hook = list(client, Some(resource)).await?.into_iter().find(|hook| hook.id == *id);
            let unknown = || CliError::Refused(format!("/{resource} has no web-hook {id}; `hivemind hook list` shows the ids"));
            printer.data(&hook.ok_or_else(unknown)?, |hook| hook_table(std::slice::from_ref(hook)))
        }
        HookSubcommand::Add(args) => add(client, args, printer).await,
        HookSubcommand::Delete { resource, id } => {
            let deleted: Written = client.write(routes::web_hook(resource, id).delete()).await?;
            printer.result(&deleted, |_| format!("deleted the web-hook {id} of /{resource}\n"))
        }
        HookSubcommand::Resume { resource, id } => {
            let hook = client.get_content(&routes::web_hook(resource, id), "application/json").await?;
            let hook: WebHook = client.write(routes::web_hook(resource, id).put().content("application/json", hook.into())).await?;
            printer.result(&hook, |hook| format!("resumed the web-hook {} of /{resource}\n", hook.name))
        }
    }
}

async fn list(client: &ApiClient, resource: Option<&Resource>) -> Result<Vec<ListedHook>, CliError> {
    let filter = resource.map_or_else(|| "*/*/web-hooks/*".to_owned(), |resource| format!("{resource}/web-hooks/*"));
    let path = routes::keys(hivemind_api::registry::TABLE).with("filter", filter);
    Ok(fetch_all::<KeyPage>(client, &path).await?.records.iter().filter_map(listed).collect())
}

fn hook_table(hooks: &[ListedHook]) -> String {
    let row = |hook: &ListedHook| {
        let host = hook.host.clone().unwrap_or_else(|| "-".to_owned());
        let state = hook.parked.as_ref().map_or_else(|| "active".to_owned(), |reason| format!("parked: {reason}"));
        // The fields are from the value of a record, which any client may have written.
        [&hook.resource, &hook.id, &hook.name, &hook.endpoint, &host, &state].map(|text| Printable(text).to_string()).to_vec()
    };
    table(&["RESOURCE", "ID", "NAME", "ENDPOINT", "REGISTERED AT", "STATE"], hooks.iter().map(row))
}

async fn add(client: &ApiClient, args: &HookAddArgs, printer: &Printer) -> Result<(), CliError> {
    let HookAddArgs { resource, name, url, secret_file } = args;
    let secret = secret_file.as_deref().map(read_file).transpose()?.map(|text| text.trim().to_owned());
    let body = WebHook { name: name.clone(), endpoint: url.clone(), secret, parked: None, others: serde_json::Map::new() };
    let hook: WebHook = client.write(routes::web_hooks(resource).post().json(&body)).await?;
    printer.result(&hook, |hook| format!("{} gets a request after each change of /{resource}\n", ShownUrl::new(&hook.endpoint)))
}
