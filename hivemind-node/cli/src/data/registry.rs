//! `hivemind app` and `hivemind srv`: read and change the registry.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use clap::{Args, Subcommand};
use hivemind_api::model::{
    Application, Record, RegisteredHost, RegisteredService, Status, Written,
};
use hivemind_api::registry::{BOUND, Entry, EntryName, EntryPath, JsonObject, TABLE, indented};
use hivemind_api::text_table::table;
use hivemind_base::text_file;
use hivemind_client::internal::routes;
use hivemind_core::duration_text::parse as parse_duration;
use serde_json::{Map, Value};

use super::kv::read_content;
use crate::command_tips;
use crate::connection::client::ApiClient;
use crate::data::kv::partial::PartialArgs;
use crate::error::CliError;
use crate::system_clock::wall_time;
use crate::terminal::printer::{Printer, shortened};

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum AppSubcommand {
    /// Print the configuration of an application. With --json also its other fields. Exit status 1
    /// if it does not exist
    #[command(
        name = "show",
        visible_alias = "get",
        after_help = "Example:\n  hivemind app show dm"
    )]
    Get {
        /// Application
        #[arg(value_parser = EntryName::new)]
        name: EntryName,
    },
    /// Set the configuration of an application. Other fields stay as they are
    #[command(
        name = "set",
        visible_alias = "put",
        after_help = "Example:\n  hivemind app set dm '{\"port\": 5432}'\n  hivemind app set dm - < dm.json"
    )]
    Put(AppArgs),
    /// Set the configuration of a new application. Exit status 1 if it exists
    #[command(after_help = "Example:\n  hivemind app create dm '{\"port\": 5432}'")]
    Create(AppArgs),
    /// Change the configuration of an application with your editor: $VISUAL, $EDITOR, or else
    /// `editor`
    #[command(after_help = "Example:\n  hivemind app edit dm")]
    Edit {
        /// Application
        #[arg(value_parser = EntryName::new)]
        name: EntryName,
    },
    /// List the applications and their configurations
    #[command(after_help = "Example:\n  hivemind app list")]
    List {
        #[command(flatten)]
        partial: PartialArgs,
    },
    /// Delete the configuration of an application. Exit status 1 if it does not exist
    #[command(after_help = "Example:\n  hivemind app delete dm")]
    Delete {
        /// Application
        #[arg(value_parser = EntryName::new)]
        name: EntryName,
    },
}

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum SrvSubcommand {
    /// Print what a host has registered, as JSON. Exit status 1 if it does not exist
    #[command(
        name = "show",
        visible_alias = "get",
        after_help = "Example:\n  hivemind srv show dm host1"
    )]
    Get {
        /// Service
        #[arg(value_parser = EntryName::new)]
        service: EntryName,
        /// Host
        #[arg(value_parser = EntryName::new)]
        host: EntryName,
    },
    /// Register a host of a service, or change its endpoints. Other fields stay as they are
    #[command(
        name = "set",
        visible_alias = "put",
        after_help = "Example:\n  hivemind srv set dm host1 http=http://localhost:5432/ --ttl 2m"
    )]
    Put(SrvArgs),
    /// Register a new host of a service. Exit status 1 if it exists
    #[command(after_help = "Example:\n  hivemind srv create dm host1 http=http://localhost:5432/")]
    Create(SrvArgs),
    /// Change the endpoints of a host with your editor: $VISUAL, $EDITOR, or else `editor`. Other
    /// fields stay as they are
    #[command(after_help = "Example:\n  hivemind srv edit dm host1")]
    Edit {
        /// Service
        #[arg(value_parser = EntryName::new)]
        service: EntryName,
        /// Host
        #[arg(value_parser = EntryName::new)]
        host: EntryName,
    },
    /// List the registered services, or the hosts of one
    #[command(after_help = "Example:\n  hivemind srv list dm")]
    List {
        /// Service
        #[arg(value_parser = EntryName::new)]
        service: Option<EntryName>,
        #[command(flatten)]
        partial: PartialArgs,
    },
    /// Remove a host of a service, or all its hosts. Exit status 1 if there are none
    #[command(after_help = "Example:\n  hivemind srv delete dm host1")]
    Delete {
        /// Service
        #[arg(value_parser = EntryName::new)]
        service: EntryName,
        /// Host. Default: all
        #[arg(value_parser = EntryName::new)]
        host: Option<EntryName>,
    },
}

// The configuration of an application.
#[derive(Clone, Debug, Args)]
pub(crate) struct AppArgs {
    /// Application
    #[arg(value_parser = EntryName::new)]
    name: EntryName,
    /// Any JSON, or `-` for standard input. At most 512 KiB
    #[arg(value_name = "CONFIG", allow_hyphen_values = true)]
    value: String,
}

// A host of a service.
#[derive(Clone, Debug, Args)]
pub(crate) struct SrvArgs {
    /// Service
    #[arg(value_parser = EntryName::new)]
    service: EntryName,
    /// Host
    #[arg(value_parser = EntryName::new)]
    host: EntryName,
    /// Where clients reach it. `localhost` stands for this host
    #[arg(required = true, value_name = "NAME=URL", value_parser = parse_endpoint)]
    endpoints: Vec<(String, String)>,
    /// Remove the host after this time, unless it is registered again
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    ttl: Option<Duration>,
    /// Remove the host when this machine leaves the cluster, or fails
    #[arg(long)]
    bind: bool,
    /// Tag; repeatable. The tags replace the former ones
    #[arg(long = "tag", value_name = "TAG")]
    tags: Vec<String>,
    /// Metadata; repeatable. It replaces the former metadata
    #[arg(long, value_name = "NAME=VALUE", value_parser = crate::value_parsers::parse_meta)]
    meta: Vec<(String, String)>,
    /// Share of requests relative to the other instances, 1 to 256
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=256))]
    weight: Option<u16>,
}

pub(crate) async fn app(
    client: &ApiClient,
    subcommand: &AppSubcommand,
    printer: &Printer,
) -> Result<(), CliError> {
    match subcommand {
        AppSubcommand::Get { name } => get_application(client, name, printer).await,
        AppSubcommand::Put(args) => put_application(client, args, None, printer).await,
        AppSubcommand::Create(args) => put_application(client, args, Some(0), printer).await,
        AppSubcommand::Edit { name } => edit_application(client, name, printer).await,
        AppSubcommand::List { partial } => list_applications(client, *partial, printer).await,
        AppSubcommand::Delete { name } => delete_application(client, name, printer).await,
    }
}

pub(crate) async fn srv(
    client: &ApiClient,
    subcommand: &SrvSubcommand,
    printer: &Printer,
) -> Result<(), CliError> {
    match subcommand {
        SrvSubcommand::Get { service, host } => get_host(client, service, host, printer).await,
        SrvSubcommand::Put(args) => put_host(client, args, None, printer).await,
        SrvSubcommand::Create(args) => put_host(client, args, Some(0), printer).await,
        SrvSubcommand::Edit { service, host } => edit_host(client, service, host, printer).await,
        SrvSubcommand::List { service, partial } => {
            list_hosts(client, service.as_ref(), *partial, printer).await
        }
        SrvSubcommand::Delete { service, host } => {
            delete_host(client, service, host.as_ref(), printer).await
        }
    }
}

/// An entry that this command changes.
struct Edited {
    path: EntryPath,
    fields: JsonObject,
    /// 0 if the entry does not exist.
    revision: u64,
    /// The new TTL of the entry. `None`: it stays until it is deleted.
    ttl: Option<Duration>,
}

impl Edited {
    async fn read(client: &ApiClient, path: EntryPath) -> Result<Self, CliError> {
        let found = client.find_content(&routes::registry_entry(&path)).await?;
        let revision = found.as_ref().map_or(0, |found| found.revision);
        let fields = found
            .map(|found| parse(client, &found.value))
            .transpose()?
            .unwrap_or_default();
        Ok(Edited {
            path,
            fields,
            revision,
            ttl: None,
        })
    }

    /// Sets a field to a JSON text.
    fn set(&mut self, field: &str, json: &[u8]) -> Result<(), CliError> {
        let set = self.fields.insert_json(field, json);
        set.map_err(|error| {
            CliError::Usage(format!(
                "the value of `{field}` is not JSON: {error}; write a text as '\"text\"'"
            ))
        })
    }

    /// With `expected`, only if the entry still has this revision.
    async fn write(mut self, client: &ApiClient, expected: Option<u64>) -> Result<Value, CliError> {
        self.fields.insert("name", self.path.name().as_str());
        let request = routes::registry_entry(&self.path)
            .with_ttl(self.ttl)
            .put()
            .if_revision(expected);
        client
            .write(request.content("application/json", self.fields.to_string().into()))
            .await
    }

    /// Lets the user change a field in an editor, and writes the entry, unless it has changed
    /// meanwhile. Returns `None` if nothing was changed.
    async fn edit(
        mut self,
        field: &str,
        client: &ApiClient,
        printer: &Printer,
    ) -> Result<Option<Value>, CliError> {
        let before = self.fields.clone();
        let revision = self.revision;
        let file = EditedFile::create(&format!(
            "{}\n",
            indented(self.fields.get_json(field).unwrap_or("{}"))
        ))?;
        let text = file.edit()?;
        if let Err(error) = self.fields.insert_json(field, text.as_bytes()) {
            return Err(CliError::Refused(
                file.keep(&format!("the text is not JSON: {error}")),
            ));
        }
        if self.fields == before {
            printer.note("nothing was changed");
            return file.remove().map(|()| None);
        }
        let written = self
            .write(client, Some(revision))
            .await
            .map_err(|error| match error {
                CliError::Refused(reason) => CliError::Refused(file.keep(&reason)),
                CliError::Denied(reason) => CliError::Denied(file.keep(&reason)),
                CliError::NoAnswer(reason) => CliError::NoAnswer(file.keep(&reason)),
                CliError::ResultUnknown(reason) => CliError::ResultUnknown(format!(
                    "{reason}; your text is in {}",
                    file.0.display()
                )),
                error => error,
            })?;
        file.remove()?;
        Ok(Some(written))
    }
}

/// Parses an object without changing its texts: JSON escapes control characters itself.
fn parse(client: &ApiClient, json: &[u8]) -> Result<JsonObject, CliError> {
    JsonObject::parse(json)
        .map_err(|error| CliError::NoAnswer(format!("{client}: invalid response: {error}")))
}

async fn delete(client: &ApiClient, path: &str, printer: &Printer) -> Result<(), CliError> {
    let written: Written = client.write(routes::registry_entry(path).delete()).await?;
    printer.result(&written, |_| format!("deleted {path}\n"))
}

/// Prints JSON that others may have written.
fn print_json(json: &str, printer: &Printer) -> Result<(), CliError> {
    let text = if printer.json {
        format!("{json}\n")
    } else {
        format!("{}\n", indented(json))
    };
    printer.content(text.as_bytes())
}

async fn get_object(client: &ApiClient, path: &EntryPath) -> Result<JsonObject, CliError> {
    parse(
        client,
        &client
            .get_content(&routes::registry_entry(path), "application/json")
            .await?,
    )
}

async fn get_application(
    client: &ApiClient,
    name: &EntryName,
    printer: &Printer,
) -> Result<(), CliError> {
    let application = get_object(client, &EntryPath::Application(name.clone())).await?;
    match application.get_json("config") {
        Some(config) if !printer.json => print_json(config, printer),
        _ => print_json(&application.to_string(), printer),
    }
}

async fn put_application(
    client: &ApiClient,
    args: &AppArgs,
    expected: Option<u64>,
    printer: &Printer,
) -> Result<(), CliError> {
    let AppArgs {
        name,
        value: config,
    } = args;
    let config = if config == "-" {
        read_content()?
    } else {
        config.as_bytes().to_vec()
    };
    let config = text_file::decode(&config)
        .map_err(|error| CliError::Usage(format!("cannot read the configuration: {error}")))?;
    let mut application = Edited::read(client, EntryPath::Application(name.clone())).await?;
    application.set("config", config.as_bytes())?;
    let written = application.write(client, expected).await?;
    printer.result(&written, |_| format!("set the configuration of {name}\n"))
}

async fn edit_application(
    client: &ApiClient,
    name: &EntryName,
    printer: &Printer,
) -> Result<(), CliError> {
    let application = Edited::read(client, EntryPath::Application(name.clone())).await?;
    let Some(written) = application.edit("config", client, printer).await? else {
        return Ok(());
    };
    printer.result(&written, |_| format!("set the configuration of {name}\n"))
}

/// A temporary file that the user edits. Only the user can read it.
struct EditedFile(PathBuf);

impl EditedFile {
    fn create(text: &str) -> Result<Self, CliError> {
        let error = |error| {
            CliError::Refused(format!(
                "cannot write {}: {error}",
                std::env::temp_dir().display()
            ))
        };
        let mut file = tempfile::Builder::new()
            .prefix("hivemind-")
            .suffix(".json")
            .tempfile()
            .map_err(error)?;
        file.write_all(text.as_bytes()).map_err(error)?;
        file.disable_cleanup(true);
        Ok(EditedFile(file.path().to_owned()))
    }

    /// Runs the user's editor, and returns the text.
    fn edit(&self) -> Result<String, CliError> {
        let editor = ["VISUAL", "EDITOR"]
            .iter()
            .find_map(|name| std::env::var(name).ok().filter(|editor| !editor.is_empty()));
        let editor = editor.unwrap_or_else(|| "editor".to_owned());
        let status = Command::new("sh")
            .arg("-c")
            .arg(format!("{editor} \"$0\""))
            .arg(&self.0)
            .status();
        match status {
            Ok(status) if status.success() => {}
            Ok(_) => {
                return Err(CliError::Refused(
                    self.keep(&format!("the editor `{editor}` failed")),
                ));
            }
            Err(error) => {
                return Err(CliError::Refused(
                    self.keep(&format!("cannot run the editor: {error}")),
                ));
            }
        }
        hivemind_base::atomic_file::read_text(&self.0).map_err(|error| {
            CliError::Refused(self.keep(&format!("cannot read the text: {error}")))
        })
    }

    /// The reason for a failure, and where the user finds the text.
    fn keep(&self, reason: &str) -> String {
        format!(
            "{reason}; nothing was changed, and your text is in {}",
            self.0.display()
        )
    }

    fn remove(&self) -> Result<(), CliError> {
        std::fs::remove_file(&self.0).map_err(|error| {
            CliError::Refused(format!("cannot remove {}: {error}", self.0.display()))
        })
    }
}

async fn list_applications(
    client: &ApiClient,
    partial: PartialArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let applications: BTreeMap<String, Application> = client
        .get_entries(&partial.route(routes::applications()))
        .await?;
    printer.data(&applications, |applications| {
        let row = |application: &Application| {
            let config = shortened(&application.config.to_string());
            vec![
                application.name.clone(),
                changed_at(application.updated_at.as_deref()),
                config,
            ]
        };
        table(
            &["APPLICATION", "CHANGED", "CONFIG"],
            applications.values().map(row),
        )
    })
}

/// The time without the fraction of the second.
fn changed_at(time: Option<&str>) -> String {
    time.and_then(|time| time.split('.').next())
        .unwrap_or("-")
        .to_owned()
}

async fn delete_application(
    client: &ApiClient,
    name: &EntryName,
    printer: &Printer,
) -> Result<(), CliError> {
    delete(
        client,
        &EntryPath::Application(name.clone()).to_string(),
        printer,
    )
    .await
}

fn host_path(service: &EntryName, host: &EntryName) -> EntryPath {
    EntryPath::Host {
        service: service.clone(),
        host: host.clone(),
    }
}

async fn get_host(
    client: &ApiClient,
    service: &EntryName,
    host: &EntryName,
    printer: &Printer,
) -> Result<(), CliError> {
    print_json(
        &get_object(client, &host_path(service, host))
            .await?
            .to_string(),
        printer,
    )
}

async fn edit_host(
    client: &ApiClient,
    service: &EntryName,
    host: &EntryName,
    printer: &Printer,
) -> Result<(), CliError> {
    let mut edited = Edited::read(client, host_path(service, host)).await?;
    if edited.revision > 0 {
        let record: Record = client.get(&routes::key(TABLE, &edited.path)).await?;
        let entry = Entry::from_body(record.text.unwrap_or_default().as_bytes());
        let member = entry
            .filter(Entry::is_local)
            .and_then(|entry| entry.member())
            .map(|member| member.to_string());
        let status: Status = client.get(&routes::status()).await?;
        if let Some(member) = member.filter(|member| *member != status.name) {
            return Err(CliError::Refused(format!(
                "{host} was registered on {member}, and belongs to that machine; run the command there"
            )));
        }
        // The edited entry ends when the former one would have ended.
        let rest = |end: u64| {
            Duration::from_millis(end.saturating_sub(wall_time().0)).max(Duration::from_secs(1))
        };
        edited.ttl = record.expires_ms.map(rest);
    }
    let Some(written) = edited.edit("endpoints", client, printer).await? else {
        return Ok(());
    };
    printer.result(&written, |_| {
        format!("registered {host} for the service {service}\n")
    })
}

async fn put_host(
    client: &ApiClient,
    args: &SrvArgs,
    expected: Option<u64>,
    printer: &Printer,
) -> Result<(), CliError> {
    let SrvArgs {
        service,
        host,
        endpoints,
        ttl,
        bind,
        tags,
        meta,
        weight,
    } = args;
    let path = host_path(service, host);
    let mut edited = match Edited::read(client, path.clone()).await {
        // In a site that is partitioned, the host can announce the instance although it has no
        // cache of the registry.
        Err(CliError::NoAnswer(_))
            if ttl.is_some() && expected.is_none() && has_site(client).await =>
        {
            Edited {
                path,
                fields: JsonObject::default(),
                revision: 0,
                ttl: None,
            }
        }
        read => read?,
    };
    edited.fields.insert(
        "endpoints",
        endpoints
            .iter()
            .map(|(name, url)| (name.clone(), url.as_str().into()))
            .collect::<Map<_, _>>(),
    );
    edited.ttl = *ttl;
    if !tags.is_empty() {
        edited.fields.insert("tags", tags.clone());
    }
    if !meta.is_empty() {
        edited
            .fields
            .insert("meta", serde_json::Value::from_iter(meta.iter().cloned()));
    }
    if let Some(weight) = weight {
        edited.fields.insert("weight", *weight);
    }
    if *bind {
        edited.fields.insert(BOUND, true);
    }
    let written = edited.write(client, expected).await?;
    printer.result(&written, |_| {
        format!("registered {host} for the service {service}\n")
    })
}

async fn has_site(client: &ApiClient) -> bool {
    client
        .get::<Status>(&routes::status())
        .await
        .is_ok_and(|status| status.site.is_some())
}

async fn list_hosts(
    client: &ApiClient,
    service: Option<&EntryName>,
    partial: PartialArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let Some(service) = service else {
        let services: BTreeMap<String, RegisteredService> = client
            .get(&partial.route(routes::registered_services()))
            .await?;
        if services.is_empty() {
            point_to_services("NAME", printer);
        }
        return printer.data(&services, |services| {
            table(
                &["SERVICE", "HOSTS"],
                services
                    .iter()
                    .map(|(name, service)| vec![name.clone(), service.hosts.join(", ")]),
            )
        });
    };
    let hosts: BTreeMap<String, RegisteredHost> = client
        .get_entries(&partial.route(routes::registered_service(service)))
        .await?;
    if hosts.is_empty() {
        point_to_services(service.as_str(), printer);
    }
    printer.data(&hosts, |hosts| {
        // If several hosts say that they lead, the newest entry counts.
        let newest = hosts
            .values()
            .filter(|host| host.master)
            .map(|host| &host.updated_at)
            .max();
        let row = |host: &RegisteredHost| {
            let endpoints: Vec<String> = host
                .endpoints
                .iter()
                .map(|(name, url)| format!("{name}={url}"))
                .collect();
            let leads = match host.master {
                true if Some(&host.updated_at) == newest => "yes",
                true => "outdated",
                false => "",
            };
            vec![
                host.name.clone(),
                endpoints.join(" "),
                leads.to_owned(),
                changed_at(host.updated_at.as_deref()),
            ]
        };
        table(
            &["HOST", "ENDPOINTS", "LEADS", "CHANGED"],
            hosts.values().map(row),
        )
    })
}

/// An empty list is a success, but the user may look for the services of host files.
fn point_to_services(name: &str, printer: &Printer) {
    if let Some(tip) = command_tips::tip_for(&["srv", "list"]) {
        printer.tip(&tip.replace("NAME", name));
    }
}

async fn delete_host(
    client: &ApiClient,
    service: &EntryName,
    host: Option<&EntryName>,
    printer: &Printer,
) -> Result<(), CliError> {
    let path = host.map_or_else(
        || format!("srv/{service}"),
        |host| host_path(service, host).to_string(),
    );
    delete(client, &path, printer).await
}

fn parse_endpoint(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((name, url)) if !name.is_empty() && !name.contains("://") && !url.is_empty() => {
            Ok((name.to_owned(), url.to_owned()))
        }
        _ => Err("write a name and a URL, such as http=http://localhost:5432/".to_owned()),
    }
}
