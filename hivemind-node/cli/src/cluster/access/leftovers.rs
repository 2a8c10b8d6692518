//! Names what a revoked credential has made, and what can still have an effect.

use std::time::Duration;

use hivemind_api::model::{KeyPage, Record, Regions, Runs, SessionList};
use hivemind_api::registry::{EntryPath, TABLE};
use hivemind_client::internal::percent_encoded;
use hivemind_core::printable::Printable;
use hivemind_core::regions::{Revision, Subject};
use hivemind_services::web_hooks::WebHook;

use crate::connection::client::ApiClient;
use crate::connection::pagination::fetch_all;
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// A region ends the sessions of a revoked owner within this many pauses.
const SESSION_PAUSES: u32 = 4;
const SESSION_PAUSE: Duration = Duration::from_millis(500);

/// Prints a note for each webhook, registered host, lease, session and active run. The revocation
/// counts even if they cannot be read.
pub(super) async fn note(client: &ApiClient, id: &str, label: &str, printer: &Printer) {
    let searches = [
        (
            "webhooks and registered hosts",
            in_registry(client, id, label).await,
        ),
        ("sessions", sessions(client, label).await),
        ("runs", runs(client, label).await),
    ];
    for (what, found) in searches {
        let lines = found.unwrap_or_else(|error| {
            vec![format!(
                "cannot look for its {what}: {}",
                error.message().unwrap_or_default()
            )]
        });
        for line in lines {
            printer.note(&Printable(line).to_string());
        }
    }
}

async fn in_registry(client: &ApiClient, id: &str, label: &str) -> Result<Vec<String>, CliError> {
    let path = format!(
        "/api/v1/kv?table={TABLE}&filter={}",
        percent_encoded("srv/> app/*/web-hooks/* problems/web-hooks/*")
    );
    let records = match fetch_all::<KeyPage>(client, &path).await {
        Ok(page) => page.records,
        // The table does not exist before its first entry.
        Err(_) if matches!(client.find_content(&path).await, Ok(None)) => Vec::new(),
        Err(error) => return Err(error),
    };
    Ok(records
        .iter()
        .filter_map(|record| describe(record, id, label))
        .collect())
}

/// Only webhooks have the id of their credential. Other records have its label as their author.
fn describe(record: &Record, id: &str, label: &str) -> Option<String> {
    let is_author = record.author == label;
    if let Some(hook) = WebHook::from_parts(
        &record.subject,
        record.text.as_deref()?.as_bytes(),
        Revision(record.revision),
    ) {
        let name = hook.name();
        let resource = hook.resource();
        let hook_id = hook.id();
        if hook
            .credential()
            .is_some_and(|credential| credential.to_string() == id)
        {
            return Some(format!(
                "its webhook {name} stops; to continue, run `hivemind hook resume {resource} \
                 {hook_id}`"
            ));
        }
        return is_author
            .then(|| format!("the webhook {name} of {label} goes on; to end it, run `hivemind hook delete {resource} {hook_id}`"));
    }
    if !is_author {
        return None;
    }
    match EntryPath::of(&Subject::new(&record.subject).ok()?) {
        Some(EntryPath::Host { service, host }) => Some(format!(
            "/{} of {label} stays; to remove it, run `hivemind srv delete {service} {host}`",
            record.subject
        )),
        _ => record.subject.ends_with("/leader").then(|| {
            format!(
                "the lease /{} of {label} lasts until it expires",
                record.subject
            )
        }),
    }
}

/// Sessions without an owner stay.
async fn sessions(client: &ApiClient, label: &str) -> Result<Vec<String>, CliError> {
    let mut lines = Vec::new();
    for region in client.get::<Regions>("/api/v1/regions").await?.regions {
        let region = region.name;
        let describe = |id| {
            format!(
                "the session {id} of {label} goes on; to end it, run `hivemind session delete {id} --region {region}`"
            )
        };
        match lasting_sessions(client, &region, label).await {
            Ok(ids) => lines.extend(ids.into_iter().map(describe)),
            Err(error) => lines.push(format!(
                "cannot look for its sessions in {region}: {}",
                error.message().unwrap_or_default()
            )),
        }
    }
    Ok(lines)
}

async fn lasting_sessions(
    client: &ApiClient,
    region: &str,
    label: &str,
) -> Result<Vec<String>, CliError> {
    let mut pauses = 0;
    loop {
        let all = fetch_all::<SessionList>(
            client,
            &format!("/api/v1/sessions?region={region}&consistency=local"),
        )
        .await?
        .sessions;
        let ids: Vec<String> = all
            .into_iter()
            .filter(|session| session.author == label)
            .map(|session| session.id)
            .collect();
        if ids.is_empty() || pauses == SESSION_PAUSES {
            return Ok(ids);
        }
        pauses += 1;
        tokio::time::sleep(SESSION_PAUSE).await;
    }
}

async fn runs(client: &ApiClient, label: &str) -> Result<Vec<String>, CliError> {
    let mut lines = Vec::new();
    let mut next = Some(0);
    while let Some(after) = next {
        let page: Runs = client.get(&format!("/api/v1/runs?after={after}")).await?;
        for run in page.runs {
            // The voters let no further target start.
            if run.author == label && run.active > 0 {
                lines.push(format!(
                    "commands of the run {0} of {label} have started; to stop them, run `hivemind runs cancel {0}`",
                    run.id
                ));
            }
        }
        next = page.next;
    }
    Ok(lines)
}
