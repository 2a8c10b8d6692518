//! `hivemind hook`: webhooks of applications and services, and those for problems.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use clap::{Args, Subcommand};
use hivemind_api::model::{KeyPage, Problems, Record, Status, WebHook, Written};
use hivemind_api::registry::{Endpoint, EntryName, hide_password};
use hivemind_api::text_table::table;
use hivemind_client::internal::routes;
use hivemind_core::duration_text::{format as format_duration, parse as parse_duration};
use hivemind_core::printable::Printable;
use hivemind_core::regions::Revision;
use hivemind_sections::{ShownUrl, Url};
use hivemind_services::web_hooks;
use serde::Serialize;
use serde_json::json;
use tokio::time::timeout;

use crate::connection::client::ApiClient;
use crate::connection::pagination::fetch_all;
use crate::ensure::{EnsureArgs, Plan};
use crate::error::CliError;
use crate::terminal::input::read_file;
use crate::terminal::printer::Printer;

/// The number of hexadecimal digits in the id of a hook.
const ID_LENGTH: usize = 16;
/// How long a list of hooks waits for the problems, which take longer without a quorum.
const PROBLEMS_TIMEOUT: Duration = Duration::from_secs(3);

/// What a hook reports: `problems`, `app/dm` or `srv/dm`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Resource(String);

impl Resource {
    fn is_problems(&self) -> bool {
        self.0 == web_hooks::WebHook::PROBLEMS
    }
}

impl FromStr for Resource {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let text = text.trim_start_matches('/');
        match text.split_once('/') {
            None if text == web_hooks::WebHook::PROBLEMS => Ok(Resource(text.to_owned())),
            Some((tree @ ("app" | "srv"), name)) => EntryName::new(name)
                .map(|name| Resource(format!("{tree}/{name}")))
                .map_err(|error| error.to_string()),
            _ => Err("write problems, app/NAME or srv/NAME".to_owned()),
        }
    }
}

impl fmt::Display for Resource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum HookSubcommand {
    /// List webhooks
    #[command(after_help = "Example:\n  hivemind hook list app/dm")]
    List {
        /// Only those for problems, app/NAME or srv/NAME
        resource: Option<Resource>,
    },
    /// Send an HTTP request to a URL when problems begin and end, or after each change of an entry
    /// in the registry
    ///
    /// A hook for problems needs the `admin` permission, and suits the incoming webhooks of chats.
    /// A hook of srv/NAME reports registrations, not health.
    ///
    /// The node that receives this command delivers, so localhost is its machine.
    #[command(
        name = "create",
        alias = "add",
        override_usage = "hivemind hook create [OPTIONS] <RESOURCE> <NAME> <URL>\n       hivemind hook create [OPTIONS] problems [NAME] <URL>",
        after_help = "Example:\n  hivemind hook create problems https://chat.example.org/hooks/SECRET\n  hivemind hook create app/dm dm-host1 http://localhost:4322/web-hooks"
    )]
    Add(HookAddArgs),
    /// Send a test to the webhooks for problems, and wait for their responses
    #[command(after_help = "Example:\n  hivemind hook test problems")]
    Test {
        /// What they report
        #[arg(value_parser = [web_hooks::WebHook::PROBLEMS], default_value = web_hooks::WebHook::PROBLEMS)]
        resource: String,
        /// Only the one with this id or name in `hivemind hook list`
        id: Option<String>,
    },
    /// Show a webhook
    #[command(after_help = "Example:\n  hivemind hook show app/dm 2d711642b726b044")]
    Show {
        /// What it reports: problems, app/NAME or srv/NAME
        resource: Resource,
        /// Its id or name in `hivemind hook list`
        id: String,
    },
    /// Delete a webhook
    #[command(after_help = "Example:\n  hivemind hook delete app/dm 2d711642b726b044")]
    Delete {
        /// What it reports: problems, app/NAME or srv/NAME
        resource: Resource,
        /// Its id or name in `hivemind hook list`
        id: String,
    },
    /// Resume a parked webhook. It gets all changes that it has missed
    #[command(after_help = "Example:\n  hivemind hook resume app/dm 2d711642b726b044")]
    Resume {
        /// What it reports: problems, app/NAME or srv/NAME
        resource: Resource,
        /// Its id or name in `hivemind hook list`
        id: String,
    },
}

#[derive(Clone, Debug, Args)]
pub(crate) struct HookAddArgs {
    /// What it reports: problems, app/NAME or srv/NAME
    pub resource: Resource,
    /// The name of the receiver. Each notification includes it. For problems, the default is the
    /// host in the URL
    #[arg(value_name = "NAME")]
    pub name_or_url: String,
    /// The URL that gets the requests
    pub url: Option<String>,
    /// File with the secret for signatures: `whsec_` and then 24 to 64 bytes in Base64
    #[arg(long, value_name = "FILE")]
    pub secret_file: Option<PathBuf>,
    /// Report only problems of at least this severity [default: warning]
    #[arg(long, ignore_case = true, value_parser = ["notice", "warning", "critical"])]
    pub severity: Option<String>,
    /// Report only problems that have lasted this long [default: 30s]
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub delay: Option<Duration>,
    #[command(flatten)]
    ensure: EnsureArgs,
}

/// A webhook in a list.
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
    /// Whether `hivemind problems` reports that its deliveries fail.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    failing: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    severity: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    delay_seconds: Option<u64>,
}

fn listed(record: &Record) -> Option<ListedHook> {
    let mut hook = web_hooks::WebHook::from_parts(
        &record.subject,
        record.text.as_deref()?.as_bytes(),
        Revision(record.revision),
    )?;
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
        failing: false,
        severity: if hook.is_for_problems() {
            fields.get_str("severity")
        } else {
            None
        },
        delay_seconds: if hook.is_for_problems() {
            fields.get("delay_seconds").and_then(|delay| delay.as_u64())
        } else {
            None
        },
    })
}

pub(crate) async fn run(
    client: &ApiClient,
    subcommand: &HookSubcommand,
    printer: &Printer,
) -> Result<(), CliError> {
    match subcommand {
        HookSubcommand::List { resource } => {
            let hooks = list_with_failures(client, resource.as_ref(), printer).await?;
            printer.data(&json!({ "hooks": hooks }), |_| hook_table(&hooks))
        }
        HookSubcommand::Show { resource, id } => {
            let id = resolve_id(client, resource, id).await?;
            let hook = list_with_failures(client, Some(resource), printer)
                .await?
                .into_iter()
                .find(|hook| hook.id == id);
            let unknown = || {
                CliError::Refused(format!(
                    "/{resource} has no webhook {id}; `hivemind hook list` shows the ids"
                ))
            };
            printer.data(&hook.ok_or_else(unknown)?, |hook| {
                hook_table(std::slice::from_ref(hook))
            })
        }
        HookSubcommand::Add(args) => add(client, args, printer).await,
        HookSubcommand::Test { resource, id } => {
            test(client, &Resource(resource.clone()), id.as_deref(), printer).await
        }
        HookSubcommand::Delete { resource, id } => {
            let id = &resolve_id(client, resource, id).await?;
            let deleted: Written = client
                .write(routes::web_hook(resource, id).delete())
                .await?;
            printer.result(&deleted, |_| {
                format!("deleted the web-hook {id} of /{resource}\n")
            })
        }
        HookSubcommand::Resume { resource, id } => {
            let id = &resolve_id(client, resource, id).await?;
            let hook = client
                .get_content(&routes::web_hook(resource, id), "application/json")
                .await?;
            let hook: WebHook = client
                .write(
                    routes::web_hook(resource, id)
                        .put()
                        .content("application/json", hook.into()),
                )
                .await?;
            printer.result(&hook, |hook| {
                format!("resumed the web-hook {} of /{resource}\n", hook.name)
            })
        }
    }
}

async fn list(
    client: &ApiClient,
    resource: Option<&Resource>,
) -> Result<Vec<ListedHook>, CliError> {
    let filter = web_hooks::WebHook::all(resource.map(|resource| resource.0.as_str()));
    let path = routes::keys(hivemind_api::registry::TABLE).with("filter", filter.as_str());
    Ok(fetch_all::<KeyPage>(client, &path)
        .await?
        .records
        .iter()
        .filter_map(listed)
        .collect())
}

/// Only the sender of a hook knows that it fails, so that comes from the problems.
async fn list_with_failures(
    client: &ApiClient,
    resource: Option<&Resource>,
    printer: &Printer,
) -> Result<Vec<ListedHook>, CliError> {
    let mut hooks = list(client, resource).await?;
    if hooks.is_empty() {
        return Ok(hooks);
    }
    let route = routes::problems();
    let request = client.get::<Problems>(&route);
    match timeout(PROBLEMS_TIMEOUT, request).await {
        Ok(Ok(reported)) => {
            for hook in &mut hooks {
                hook.failing = web_hooks::is_reported_as_failing(&hook.id, &reported.problems);
            }
        }
        Ok(Err(error)) => printer.note(&format!(
            "cannot tell whether deliveries fail: {}",
            error.message().unwrap_or_default()
        )),
        Err(_elapsed) => printer.note("cannot tell whether deliveries fail: the request timed out"),
    }
    Ok(hooks)
}

/// The id of the hook with this id or name. Unknown text is returned as it is.
async fn resolve_id(
    client: &ApiClient,
    resource: &Resource,
    text: &str,
) -> Result<String, CliError> {
    if text.len() == ID_LENGTH && text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return Ok(text.to_owned());
    }
    let hooks = list(client, Some(resource)).await?;
    let named = hooks.iter().filter(|hook| hook.name == text);
    let ids: Vec<&str> = named.map(|hook| hook.id.as_str()).collect();
    match ids[..] {
        [] => Ok(text.to_owned()),
        [id] => Ok(id.to_owned()),
        _ => Err(CliError::Refused(format!(
            "several webhooks of /{resource} have the name {}; pass one of their ids: {}",
            Printable(text),
            ids.join(", ")
        ))),
    }
}

fn hook_table(hooks: &[ListedHook]) -> String {
    let row = |hook: &ListedHook| {
        let host = hook.host.clone().unwrap_or_else(|| "-".to_owned());
        let state = match (&hook.parked, hook.severity.as_ref().zip(hook.delay_seconds)) {
            (Some(reason), _) => format!("parked: {reason}"),
            (None, _) if hook.failing => "failing: see `hivemind problems`".to_owned(),
            (None, Some((severity, delay))) => format!(
                "active: from {severity}, after {}",
                format_duration(Duration::from_secs(delay))
            ),
            (None, None) => "active".to_owned(),
        };
        // The fields are from the value of a record, which any client may have written.
        [
            &hook.resource,
            &hook.id,
            &hook.name,
            &hook.endpoint,
            &host,
            &state,
        ]
        .map(|text| Printable(text).to_string())
        .to_vec()
    };
    table(
        &[
            "RESOURCE",
            "ID",
            "NAME",
            "ENDPOINT",
            "REGISTERED AT",
            "STATE",
        ],
        hooks.iter().map(row),
    )
}

impl HookAddArgs {
    fn url(&self) -> &str {
        self.url.as_ref().unwrap_or(&self.name_or_url)
    }

    /// The hook that these options describe. It has only the fields that they name.
    fn to_hook(&self) -> Result<WebHook, CliError> {
        let resource = &self.resource;
        let url = self.url();
        let name = match &self.url {
            Some(_) => self.name_or_url.clone(),
            // The node explains what is wrong with a URL.
            None if resource.is_problems() => {
                Url::parse(url).map_or_else(|| resource.to_string(), |url| url.host().to_owned())
            }
            None => {
                return Err(CliError::Usage(format!(
                    "a webhook of {resource} needs a name, and then its URL"
                )));
            }
        };
        let mut others = serde_json::Map::new();
        others.extend(
            self.severity
                .as_ref()
                .map(|severity| ("severity".to_owned(), json!(severity.to_lowercase()))),
        );
        others.extend(
            self.delay
                .map(|delay| ("delay_seconds".to_owned(), json!(delay.as_secs()))),
        );
        if !others.is_empty() && !resource.is_problems() {
            return Err(CliError::Usage(format!(
                "--severity and --delay are only for problems; a webhook of {resource} reports \
                 each change"
            )));
        }
        let secret = self
            .secret_file
            .as_deref()
            .map(read_file)
            .transpose()?
            .map(|text| text.trim().to_owned());
        Ok(WebHook {
            name,
            endpoint: url.to_owned(),
            secret,
            parked: None,
            others,
        })
    }

    /// Says what the new hook does not report.
    fn note_limits(&self, printer: &Printer) {
        if self.resource.0.starts_with("srv/") {
            printer.note("it reports only changes in the registry: neither health, nor instances from host files. To hear when a service is lost, \
                 run `hivemind hook create problems URL`");
        }
        if self.resource.is_problems()
            && Endpoint::parse(self.url()).is_some_and(|endpoint| endpoint.is_local())
        {
            printer.note("only this node reaches a loopback address, so its own failure is not reported. Prefer an address that all voters reach");
        }
    }
}

async fn add(client: &ApiClient, args: &HookAddArgs, printer: &Printer) -> Result<(), CliError> {
    let resource = &args.resource;
    let wanted = args.to_hook()?;
    if args.ensure.is_on {
        let report = args
            .ensure
            .apply(client, printer, async || plan(client, args, &wanted).await)
            .await?;
        if report.changed {
            args.note_limits(printer);
        }
        return report.print(printer);
    }
    let hook: WebHook = client
        .write(routes::web_hooks(resource).post().json(&wanted))
        .await?;
    let occasion = match resource.is_problems() {
        true => "when problems begin and end; try it with `hivemind hook test problems`".to_owned(),
        false => format!("after each change of /{resource}"),
    };
    printer.result(&hook, |hook| {
        format!(
            "{} gets a request {occasion}\n",
            ShownUrl::new(&hook.endpoint)
        )
    })?;
    args.note_limits(printer);
    // The hook exists by now, so a failed read must not fail the command.
    let namesakes = with_name(client, resource, &wanted.name)
        .await
        .unwrap_or_default();
    if namesakes.len() > 1 {
        printer.note(&duplicate_warning(&wanted.name));
    }
    Ok(())
}

fn duplicate_warning(name: &str) -> String {
    format!(
        "warning: another webhook already has the name {}, and also gets requests; `hivemind \
         hook list` shows both",
        Printable(name)
    )
}

/// The hooks with this name, by their ids. A hook that calls `localhost` on another host belongs to
/// another application.
async fn with_name(
    client: &ApiClient,
    resource: &Resource,
    name: &str,
) -> Result<BTreeMap<String, WebHook>, CliError> {
    let found: Option<BTreeMap<String, WebHook>> = client
        .clone()
        .with_exact_texts()
        .find_latest(&routes::web_hooks(resource))
        .await?;
    let mut hooks = found.unwrap_or_default();
    hooks.retain(|_, hook| hook.name == name);
    let is_local =
        |endpoint: &str| Endpoint::parse(endpoint).is_some_and(|endpoint| endpoint.is_local());
    if hooks.values().any(|hook| is_local(&hook.endpoint)) {
        let own = client.get::<Status>(&routes::status()).await?.name;
        for hook in list(client, Some(resource)).await? {
            if is_local(&hook.endpoint) && hook.host.is_some_and(|host| host != own) {
                hooks.remove(&hook.id);
            }
        }
    }
    Ok(hooks)
}

async fn plan(client: &ApiClient, args: &HookAddArgs, wanted: &WebHook) -> Result<Plan, CliError> {
    let resource = &args.resource;
    let mut plan = Plan::new("hook", format!("{resource}/{}", wanted.name));
    let namesakes = with_name(client, resource, &wanted.name).await?;
    let endpoint = hide_password(&wanted.endpoint);
    let mut found = namesakes.iter().find(|(_, hook)| hook.endpoint == endpoint);
    // Two channels of one chat have the same default name. So only a name that the user gave lets
    // the URL change.
    if found.is_none() && args.url.is_some() {
        if namesakes.len() > 1 {
            return Err(plan.refusal(
                "several have this name. Delete all but one: `hivemind hook list` shows them",
            ));
        }
        found = namesakes.first_key_value();
    }
    if namesakes.len() > usize::from(found.is_some()) {
        plan.warn(duplicate_warning(&wanted.name));
    }
    let Some((id, found)) = found else {
        plan.create(routes::web_hooks(resource).post().json(wanted));
        return Ok(plan);
    };

    // Any part of a URL after its host can be a secret.
    let host_of = |endpoint: &str| {
        Url::parse(endpoint)
            .map(|url| url.host().to_owned())
            .unwrap_or_default()
    };
    if found.endpoint != endpoint {
        plan.change(
            "url",
            &format!("old at {}", host_of(&found.endpoint)),
            &format!("new at {}", host_of(&endpoint)),
        );
    }
    let mut changed = WebHook {
        others: found.others.clone(),
        ..wanted.clone()
    };
    for (field, value) in &wanted.others {
        plan.compare(field, found.others.get(field), Some(value), |value| {
            value.to_string().replace('"', "")
        });
        changed.others.insert(field.clone(), value.clone());
    }
    let route = routes::web_hook(resource, id);
    if wanted.secret.is_some() || endpoint != wanted.endpoint {
        let tried: WebHook = client
            .read(route.clone().with("dry_run", true).put().json(&changed))
            .await?;
        if tried.others.get(web_hooks::WebHook::NEW_SECRETS) == Some(&json!(true)) {
            plan.change("secret", "old", "new");
        }
    }
    if plan.has_changes() {
        plan.send(route.put().json(&changed));
    } else if let Some(reason) = &found.parked {
        plan.warn(format!(
            "warning: the webhook is parked: {}. To continue it, run `hivemind hook resume \
             {resource} {id}`",
            Printable(reason)
        ));
    }
    Ok(plan)
}

/// One receiver that fails does not keep the test from the others.
async fn test(
    client: &ApiClient,
    resource: &Resource,
    id: Option<&str>,
    printer: &Printer,
) -> Result<(), CliError> {
    let ids = match id {
        Some(id) => vec![resolve_id(client, resource, id).await?],
        None => client
            .get_records::<BTreeMap<String, WebHook>>(&routes::web_hooks(resource))
            .await?
            .into_keys()
            .collect(),
    };
    if ids.is_empty() {
        return Err(CliError::refused(
            "no webhook reports problems; run `hivemind hook create problems URL`",
        ));
    }
    let mut accepted: Vec<WebHook> = Vec::new();
    let mut failures = Vec::new();
    for id in ids {
        match client
            .write_once(routes::web_hook(resource, id).for_subject("test").post())
            .await
        {
            Ok(hook) => accepted.push(hook),
            Err(CliError::Refused(reason)) => failures.push(reason),
            Err(error) => return Err(error),
        }
    }
    let lines: Vec<String> = accepted
        .iter()
        .map(|hook| format!("{} has accepted the test\n", ShownUrl::new(&hook.endpoint)))
        .collect();
    printer.result(&json!({ "accepted": accepted }), |_| lines.concat())?;
    if failures.is_empty() {
        Ok(())
    } else {
        Err(CliError::Refused(failures.join("\n")))
    }
}
