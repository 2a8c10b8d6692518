//! `hivemind app` and `hivemind srv`: read and change the registry.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use axum::http::{HeaderMap, HeaderValue, Method, header};
use hivemind_api::model::{Application, Record, RegisteredHost, RegisteredService, Status, Written};
use hivemind_api::registry::{BOUND, Entry, EntryName, EntryPath, JsonObject, TABLE, indented};
use hivemind_client::duration_parameter;
use serde_json::{Map, Value};

use super::client::{ApiClient, RecordWrite};
use super::error::CliError;
use super::kv::read_content;
use super::printer::{Printer, table};
use super::system_clock::wall_time;

/// The longest configuration in a list. Longer ones are shortened.
const MAX_LISTED_CONFIG: usize = 60;

/// An entry that this command changes. Nobody else may change it meanwhile.
struct Edited {
    path: EntryPath,
    fields: JsonObject,
    /// 0 if the entry does not exist.
    revision: u64,
    /// The new lifetime of the entry. `None`: it stays until it is deleted.
    ttl: Option<Duration>,
}

impl Edited {
    async fn read(client: &ApiClient, path: EntryPath) -> Result<Self, CliError> {
        let found = client.find_content(&format!("/{path}")).await?;
        let revision = found.as_ref().map_or(0, |found| found.revision);
        let fields = found.map(|found| parse(client, &found.value)).transpose()?.unwrap_or_default();
        Ok(Edited { path, fields, revision, ttl: None })
    }

    /// Sets a field to a JSON text.
    fn set(&mut self, field: &str, json: &[u8]) -> Result<(), CliError> {
        let set = self.fields.insert_json(field, json);
        set.map_err(|error| CliError::Usage(format!("the value of `{field}` is not JSON: {error}; write a text as '\"text\"'")))
    }

    async fn write(mut self, client: &ApiClient) -> Result<Value, CliError> {
        self.fields.insert("name", self.path.name().as_str());
        let ttl = self.ttl.map(|ttl| format!("?ttl={}", duration_parameter(ttl))).unwrap_or_default();
        let condition = match self.revision {
            0 => (header::IF_NONE_MATCH, HeaderValue::from_static("*")),
            revision => (header::IF_MATCH, revision.into()),
        };
        let write = RecordWrite {
            method: Method::PUT,
            path: format!("/{}{ttl}", self.path),
            media_type: "application/json",
            body: self.fields.to_string().into(),
            condition: HeaderMap::from_iter([condition]),
            is_repeatable: true,
        };
        client.write(&write).await
    }

    /// Lets the user change a field in an editor, and writes the entry. Returns `None` if nothing was changed.
    async fn edit(mut self, field: &str, client: &ApiClient, printer: &Printer) -> Result<Option<Value>, CliError> {
        let before = self.fields.clone();
        let file = EditedFile::create(&format!("{}\n", indented(self.fields.get_json(field).unwrap_or("{}"))))?;
        let text = file.edit()?;
        if let Err(error) = self.fields.insert_json(field, &text) {
            return Err(CliError::Refused(file.keep(&format!("the text is not JSON: {error}"))));
        }
        if self.fields == before {
            printer.note("nothing was changed");
            return file.remove().map(|()| None);
        }
        let written = self.write(client).await.map_err(|error| match error {
            CliError::Refused(reason) => CliError::Refused(file.keep(&reason)),
            CliError::NoAnswer(reason) => CliError::NoAnswer(file.keep(&reason)),
            CliError::ResultUnknown(reason) => CliError::ResultUnknown(format!("{reason}; your text is in {}", file.0.display())),
            error => error,
        })?;
        file.remove()?;
        Ok(Some(written))
    }
}

/// Parses an object without changing its texts: JSON escapes control characters itself.
fn parse(client: &ApiClient, json: &[u8]) -> Result<JsonObject, CliError> {
    JsonObject::parse(json).map_err(|error| CliError::NoAnswer(format!("{client}: invalid response: {error}")))
}

async fn delete(client: &ApiClient, path: &str, printer: &Printer) -> Result<(), CliError> {
    let (method, condition) = (Method::DELETE, HeaderMap::new());
    let write =
        RecordWrite { method, path: format!("/{path}"), media_type: "application/json", body: Vec::new(), condition, is_repeatable: true };
    let written: Written = client.write(&write).await?;
    printer.result(&written, |_| format!("deleted {path}\n"))
}

/// Prints JSON that others may have written.
fn print_json(json: &str, printer: &Printer) -> Result<(), CliError> {
    let text = if printer.json { format!("{json}\n") } else { format!("{}\n", indented(json)) };
    printer.content(text.as_bytes())
}

async fn get_object(client: &ApiClient, path: &EntryPath) -> Result<JsonObject, CliError> {
    parse(client, &client.get_content(&format!("/{path}"), "application/json").await?)
}

pub(super) async fn get_application(client: &ApiClient, name: &EntryName, printer: &Printer) -> Result<(), CliError> {
    let application = get_object(client, &EntryPath::Application(name.clone())).await?;
    let config = application.get_json("config").filter(|_| !printer.json).map(str::to_owned);
    print_json(&config.unwrap_or_else(|| application.to_string()), printer)
}

pub(super) async fn put_application(client: &ApiClient, name: &EntryName, config: &str, printer: &Printer) -> Result<(), CliError> {
    let config = if config == "-" { read_content()? } else { config.as_bytes().to_vec() };
    let mut application = Edited::read(client, EntryPath::Application(name.clone())).await?;
    application.set("config", &config)?;
    let written = application.write(client).await?;
    printer.result(&written, |_| format!("set the configuration of {name}\n"))
}

pub(super) async fn edit_application(client: &ApiClient, name: &EntryName, printer: &Printer) -> Result<(), CliError> {
    let application = Edited::read(client, EntryPath::Application(name.clone())).await?;
    let Some(written) = application.edit("config", client, printer).await? else { return Ok(()) };
    printer.result(&written, |_| format!("set the configuration of {name}\n"))
}

/// A temporary file that the user edits. Only the user can read it.
struct EditedFile(PathBuf);

impl EditedFile {
    fn create(text: &str) -> Result<Self, CliError> {
        let path = std::env::temp_dir().join(format!("hivemind-{}.json", std::process::id()));
        let error = |error| CliError::Refused(format!("cannot write {}: {error}", path.display()));
        let mut file = std::fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path).map_err(error)?;
        file.write_all(text.as_bytes()).map_err(error)?;
        Ok(EditedFile(path))
    }

    /// Runs the user's editor, and returns the text.
    fn edit(&self) -> Result<Vec<u8>, CliError> {
        let editor = ["VISUAL", "EDITOR"].iter().find_map(|name| std::env::var(name).ok().filter(|editor| !editor.is_empty()));
        let editor = editor.unwrap_or_else(|| "editor".to_owned());
        let status = Command::new("sh").arg("-c").arg(format!("{editor} \"$0\"")).arg(&self.0).status();
        match status {
            Ok(status) if status.success() => {}
            Ok(_) => return Err(CliError::Refused(self.keep(&format!("the editor `{editor}` failed")))),
            Err(error) => return Err(CliError::Refused(self.keep(&format!("cannot run the editor: {error}")))),
        }
        std::fs::read(&self.0).map_err(|error| CliError::Refused(format!("cannot read {}: {error}", self.0.display())))
    }

    /// The reason for a failure, and where the user finds the text.
    fn keep(&self, reason: &str) -> String {
        format!("{reason}; nothing was changed, and your text is in {}", self.0.display())
    }

    fn remove(&self) -> Result<(), CliError> {
        remove_file(&self.0)
    }
}

fn remove_file(path: &Path) -> Result<(), CliError> {
    std::fs::remove_file(path).map_err(|error| CliError::Refused(format!("cannot remove {}: {error}", path.display())))
}

pub(super) async fn list_applications(client: &ApiClient, printer: &Printer) -> Result<(), CliError> {
    let applications: BTreeMap<String, Application> = client.get("/app").await?;
    printer.data(&applications, |applications| {
        let row = |application: &Application| {
            let config = application.config.to_string();
            let is_long = config.chars().count() > MAX_LISTED_CONFIG;
            let config = if is_long { config.chars().take(MAX_LISTED_CONFIG).chain(['…']).collect() } else { config };
            vec![application.name.clone(), changed_at(application.updated_at.as_deref()), config]
        };
        table(&["APPLICATION", "CHANGED", "CONFIG"], &applications.values().map(row).collect::<Vec<_>>())
    })
}

/// The time without the fraction of the second.
fn changed_at(time: Option<&str>) -> String {
    time.and_then(|time| time.split('.').next()).unwrap_or("-").to_owned()
}

pub(super) async fn delete_application(client: &ApiClient, name: &EntryName, printer: &Printer) -> Result<(), CliError> {
    delete(client, &EntryPath::Application(name.clone()).to_string(), printer).await
}

fn host_path(service: &EntryName, host: &EntryName) -> EntryPath {
    EntryPath::Host { service: service.clone(), host: host.clone() }
}

pub(super) async fn get_host(client: &ApiClient, service: &EntryName, host: &EntryName, printer: &Printer) -> Result<(), CliError> {
    print_json(&get_object(client, &host_path(service, host)).await?.to_string(), printer)
}

pub(super) async fn edit_host(client: &ApiClient, service: &EntryName, host: &EntryName, printer: &Printer) -> Result<(), CliError> {
    let mut edited = Edited::read(client, host_path(service, host)).await?;
    if edited.revision > 0 {
        let record: Record = client.get(&format!("/api/v1/kv/{}?table={TABLE}", edited.path)).await?;
        let entry = Entry::from_body(record.text.unwrap_or_default().as_bytes());
        let member = entry.filter(Entry::is_local).and_then(|entry| entry.member()).map(|member| member.to_string());
        let status: Status = client.get("/api/v1/status").await?;
        if let Some(member) = member.filter(|member| *member != status.name) {
            return Err(CliError::Refused(format!(
                "{host} was registered on {member}, and belongs to that machine; run the command there"
            )));
        }
        // The edited entry ends when the former one would have ended.
        let rest = |end: u64| Duration::from_millis(end.saturating_sub(wall_time().0)).max(Duration::from_secs(1));
        edited.ttl = record.expires_ms.map(rest);
    }
    let Some(written) = edited.edit("endpoints", client, printer).await? else { return Ok(()) };
    printer.result(&written, |_| format!("registered {host} for the service {service}\n"))
}

pub(super) async fn put_host(
    client: &ApiClient,
    (service, host): (&EntryName, &EntryName),
    endpoints: &[(String, String)],
    (ttl, is_bound): (Option<Duration>, bool),
    printer: &Printer,
) -> Result<(), CliError> {
    let mut edited = Edited::read(client, host_path(service, host)).await?;
    edited.fields.insert("endpoints", endpoints.iter().map(|(name, url)| (name.clone(), url.as_str().into())).collect::<Map<_, _>>());
    edited.ttl = ttl;
    if is_bound {
        edited.fields.insert(BOUND, true);
    }
    let written = edited.write(client).await?;
    printer.result(&written, |_| format!("registered {host} for the service {service}\n"))
}

pub(super) async fn list_hosts(client: &ApiClient, service: Option<&EntryName>, printer: &Printer) -> Result<(), CliError> {
    let Some(service) = service else {
        let services: BTreeMap<String, RegisteredService> = client.get("/srv").await?;
        return printer.data(&services, |services| {
            let rows: Vec<_> = services.iter().map(|(name, service)| vec![name.clone(), service.hosts.join(", ")]).collect();
            table(&["SERVICE", "HOSTS"], &rows)
        });
    };
    let hosts: BTreeMap<String, RegisteredHost> = client.get(&format!("/srv/{service}")).await?;
    printer.data(&hosts, |hosts| {
        let row = |host: &RegisteredHost| {
            let endpoints: Vec<String> = host.endpoints.iter().map(|(name, url)| format!("{name}={url}")).collect();
            let leads = if host.master { "yes" } else { "" };
            vec![host.name.clone(), endpoints.join(" "), leads.to_owned(), changed_at(host.updated_at.as_deref())]
        };
        table(&["HOST", "ENDPOINTS", "LEADS", "CHANGED"], &hosts.values().map(row).collect::<Vec<_>>())
    })
}

pub(super) async fn delete_host(
    client: &ApiClient,
    service: &EntryName,
    host: Option<&EntryName>,
    printer: &Printer,
) -> Result<(), CliError> {
    let path = host.map_or_else(|| format!("srv/{service}"), |host| host_path(service, host).to_string());
    delete(client, &path, printer).await
}
