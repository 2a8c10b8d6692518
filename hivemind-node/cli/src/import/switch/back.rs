//! `hivemind consul back`.
//!
//! The agents can start only when the ports are free. So the command first returns to standby, and
//! then copies the changed keys.

use data_encoding::BASE64;
use hivemind_api::key_escape::unescape;
use hivemind_api::{ConsulHost, KeysAtSwitch, PortOwner};
use hivemind_client::internal::percent_encoded;
use http::{Method, StatusCode};
use serde::de::IgnoredAny;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::key_space::KeySpace;
use super::sites::{ROUND, Sites, some_names};
use crate::data::kv::{content_of, is_in_path};
use crate::error::CliError;
use crate::import::key_paths::guard;
use crate::import::ledger::Step;
use crate::terminal::printer::counted;

const UNFINISHED: &str =
    "the sites are on standby, and nothing is lost; the same command finishes the rest";

/// A change since the switch that Consul lacks.
struct Change {
    name: String,
    /// The flags and the value. `None` for a deletion.
    content: Option<(u64, Vec<u8>)>,
    /// The index of the key in Consul. 0 if it does not exist there.
    consul_index: u64,
}

#[derive(Default)]
struct Changes {
    lacking: Vec<Change>,
    /// The keys in protected paths that only hivemind has, if Consul would show them to every
    /// client.
    secrets: Vec<String>,
}

pub(super) async fn run(mut sites: Sites<'_>, copies_keys: bool) -> Result<(), CliError> {
    let has_left = |host: &ConsulHost| !host.standby || host.ports != PortOwner::Hivemind;
    let in_use = KeySpace::all(&sites, |host| {
        sites.is_switched(host) || host.ports == PortOwner::Hivemind
    });
    let former = sites.decision.clone();
    if !in_use.is_empty() {
        let mut obstacles = sites.obstacles(false);
        obstacles.extend(key_obstacles(&sites, &in_use, copies_keys).await);
        sites.pass(&obstacles)?;
        for space in &in_use {
            // If the hosts have switched without the command, all keys count as changed.
            sites.decision.keys.entry(space.name()).or_default();
        }
        sites.decide(false).await?;
    }
    sites
        .wait_for_hosts(has_left)
        .await
        .map_err(|error| error.after(UNFINISHED))?;
    // An application may have taken a lock before its host has closed the port. No agent runs yet,
    // so the decision is free to undo.
    if !sites.is_forced()
        && let Err(refusal) = sites.pass(&key_obstacles(&sites, &in_use, copies_keys).await)
    {
        sites.decision = former;
        sites.save().await.map_err(|error| {
            error.after("the sites are on standby, but a program still used their keys; stop it")
        })?;
        sites.ask_again().await?;
        sites.tell_other_sites().await;
        return Err(refusal);
    }
    if !copies_keys {
        return sites.print("the hosts are on standby; start the agents now");
    }
    sites
        .printer
        .note("the hosts are on standby; start the agents now, but not yet the programs");
    let copied = copy_all(&mut sites)
        .await
        .map_err(|error| error.after(UNFINISHED))?;
    sites.print(&format!(
        "copied {} of keys to Consul, but no tokens or services; start the programs again",
        counted(copied, "change")
    ))
}

async fn key_obstacles(sites: &Sites<'_>, spaces: &[KeySpace], copies_keys: bool) -> Vec<String> {
    let mut obstacles = Vec::new();
    for space in spaces {
        let datacenter = &space.datacenter;
        let here = match space.here().await {
            Ok(here) => here.by_key,
            Err(error) => {
                obstacles.push(format!(
                    "the locks and keys of the datacenter {datacenter} are unknown: {}",
                    error.message().unwrap_or_default()
                ));
                continue;
            }
        };
        let held = here
            .iter()
            .filter(|(_, entry)| entry.attributes.session.is_some())
            .map(|(stored, _)| unescape(stored));
        if let Some(names) = some_names(held) {
            obstacles.push(format!(
                "locks are held in the datacenter {datacenter}: {names}; stop their programs"
            ));
        }
        let at_switch = sites
            .decision
            .keys
            .get(&space.name())
            .copied()
            .unwrap_or_default();
        let written = here
            .iter()
            .filter(|(_, entry)| entry.record.revision > at_switch.revision)
            .map(|(stored, _)| unescape(stored));
        let changed = some_names(written)
            .or_else(|| (here.len() < at_switch.count).then(|| "some were deleted".to_owned()));
        // The operator may have copied them to servers of Consul that still run.
        if let Some(names) = changed
            && !copies_keys
            && !changes(space, at_switch)
                .await
                .is_ok_and(|changes| changes.lacking.is_empty())
        {
            obstacles.push(format!(
                "keys of the datacenter {datacenter} have changed since the switch: {names}; add --copy-keys"
            ));
        }
    }
    obstacles
}

fn path_of(name: &str) -> String {
    format!(
        "kv/{}",
        Vec::from_iter(name.split('/').map(percent_encoded)).join("/")
    )
}

async fn changes(space: &KeySpace, at_switch: KeysAtSwitch) -> Result<Changes, CliError> {
    let state = space.compare().await?;
    // Without its primary datacenter, Consul may serve keys but no policies. That must not block
    // the way back.
    if let Err(refusal @ CliError::Refused(_)) = space.check_token().await {
        return Err(refusal);
    }
    let mut changes = Changes::default();
    // Only the ledger of the import knows whether a missing key was deleted here, or never copied.
    let deleted = state
        .differences
        .into_iter()
        .filter(|key| key.here.is_none() && matches!(key.step, Step::Keep(_)));
    let mut candidates: Vec<_> = deleted.map(|key| (key.name, None)).collect();
    let here = space.here().await?;
    let mut only_here = here.protected.clone();
    only_here.retain(|path| !state.in_consul.keys().any(|name| is_in_path(name, path)));
    for (stored, entry) in here
        .by_key
        .iter()
        .filter(|(_, entry)| entry.record.revision > at_switch.revision)
    {
        let name = unescape(stored);
        let is_secret = guard(&here.protected, stored).is_some_and(|path| only_here.contains(path));
        if is_secret && is_open_in_consul(space, &name).await? {
            changes.secrets.push(name);
        } else {
            candidates.push((
                name,
                Some((entry.attributes.flags, content_of(&entry.record)?)),
            ));
        }
    }
    for (name, content) in candidates {
        let present = state.in_consul.get(&name);
        if present.map(|key| (key.flags, &key.value))
            != content.as_ref().map(|(flags, value)| (*flags, value))
        {
            changes.lacking.push(Change {
                name,
                content,
                consul_index: present.map_or(0, |key| key.modify_index),
            });
        }
    }
    Ok(changes)
}

/// Whether a request without a token could read a key that Consul lacks.
async fn is_open_in_consul(space: &KeySpace, name: &str) -> Result<bool, CliError> {
    let path = path_of(name);
    let answer = space.consul.without_token().send(&path).await?;
    if answer.status.is_server_error() {
        space.consul.parse::<IgnoredAny>(&path, &answer)?;
    }
    Ok(answer.status != StatusCode::FORBIDDEN)
}

/// Waits for Consul, and writes the changes. Returns their number.
async fn copy_all(sites: &mut Sites<'_>) -> Result<u64, CliError> {
    let start = Instant::now();
    let mut copied = 0;
    let mut conflicts = Vec::new();
    for space in KeySpace::all(sites, |_| true) {
        let Some(&at_switch) = sites.decision.keys.get(&space.name()) else {
            continue;
        };
        let mut shown = String::new();
        let changes = loop {
            // Until it has a leader, Consul can also refuse a valid token.
            let error = match changes(&space, at_switch).await {
                Err(error) if !sites.is_late(start) => error,
                changes => break changes?,
            };
            let reason = error
                .message()
                .unwrap_or_default()
                .trim_end_matches("; nothing was changed");
            if reason != shown {
                sites.printer.note(&format!(
                    "waiting for the datacenter {}: {reason}",
                    space.datacenter
                ));
                shown = reason.to_owned();
            }
            sleep(ROUND).await;
        };
        if let Some(names) = some_names(&changes.secrets) {
            sites.printer.note(&format!(
                "warning: these protected keys are not copied, because Consul would show them to all: {names}"
            ));
        }
        for change in changes.lacking {
            let is_newer_in_consul = at_switch
                .consul_index
                .is_some_and(|index| change.consul_index > index);
            if (sites.is_forced() || !is_newer_in_consul) && write(&space, &change).await? {
                copied += 1;
            } else {
                conflicts.push(change.name);
            }
        }
        // The ledger notes that both systems agree, so the next import follows Consul again.
        space.compare().await?.ledger.save(&sites.client).await?;
        if conflicts.is_empty() {
            sites.decision.keys.remove(&space.name());
            sites.save().await?;
        }
    }
    if let Some(names) = some_names(conflicts) {
        return Err(CliError::Refused(format!(
            "these keys have changed in both systems, and were not copied: {names}; to replace them in Consul, add --force"
        )));
    }
    sites.ask_again().await?;
    Ok(copied)
}

/// Returns false if the key has changed in Consul since it was read.
async fn write(space: &KeySpace, change: &Change) -> Result<bool, CliError> {
    // Consul redirects such a path to another key. A transaction takes any name, but only smaller
    // values.
    let without_final_slash = change.name.strip_suffix('/').unwrap_or(&change.name);
    if without_final_slash
        .split('/')
        .any(|part| matches!(part, "" | "." | ".."))
    {
        return write_in_transaction(space, change).await;
    }
    let path = format!("{}?cas={}", path_of(&change.name), change.consul_index);
    let (method, target, body) = match &change.content {
        Some((flags, value)) => (Method::PUT, format!("{path}&flags={flags}"), value.clone()),
        None => (Method::DELETE, path.clone(), Vec::new()),
    };
    let answer = space.consul.request(method, &target, body.into()).await?;
    space.consul.parse(&path, &answer)
}

async fn write_in_transaction(space: &KeySpace, change: &Change) -> Result<bool, CliError> {
    let Change {
        name,
        content,
        consul_index,
    } = change;
    let step = match content {
        Some((flags, value)) => {
            json!({ "Verb": "cas", "Key": name, "Index": consul_index, "Flags": flags, "Value": BASE64.encode(value) })
        }
        None => json!({ "Verb": "delete-cas", "Key": name, "Index": consul_index }),
    };
    let body = json!([{ "KV": step }]).to_string();
    let answer = space
        .consul
        .request(Method::PUT, "txn", body.into())
        .await?;
    if answer.status == StatusCode::CONFLICT {
        return Ok(false);
    }
    space.consul.parse::<IgnoredAny>("txn", &answer)?;
    Ok(true)
}
