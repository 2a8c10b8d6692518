//! The part of the timeline that the regions keep: changes of keys and of the registry, and runs.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_api::command_text::command_text;
use hivemind_api::key_escape::unescape;
use hivemind_api::model::{Timeline, TimelineEntry};
use hivemind_api::registry::TABLE as REGISTRY;
use hivemind_client::internal::{
    ChangeQuery, Changes, KeyClient, Moment, NodeSide as _, Query, Requests as _, SESSIONS_TABLE,
    requests, with_secret,
};
use hivemind_client::{ClientError, Consistency, RegionClient};
use hivemind_core::printable::Printable;
use hivemind_core::regions::{
    DEFAULT_TABLE, RUNS_STREAM, ReadStart, Record, Revision, StreamName, SubjectFilter,
};
use hivemind_core::time::Timestamp;
use hivemind_core::wire::region::RegionName;
use hivemind_runtime::NodeHandle;
use serde::Deserialize;
use tokio::time::{sleep, timeout};

use super::entry::{entry, first_id};
use super::selection::Selection;
use crate::web_hooks::WebHook;

/// The number of changes in each region that a histogram counts.
const MAX_COUNTED: u32 = 5_000;

/// The maximum number of new changes in each region that a follower gets at once.
const MAX_NEW: u32 = 1_000;

/// A region that does not respond within this time is left out.
const TIMEOUT: Duration = Duration::from_secs(1);

/// The same for `global`. It leaves time to pass over several dead voters.
const GLOBAL_TIMEOUT: Duration = Duration::from_secs(5);

/// How often a follower looks at other tables than `kv` and the registry of `global`.
const INTERVAL: Duration = Duration::from_secs(2);

/// Reads the changes in all regions for one reader.
pub struct RecordChanges {
    node: NodeHandle,
    /// A client of any region, with the permissions of the reader.
    reader: RegionClient,
    selection: Selection,
    /// The last revision of each region that the reader knows.
    seen: BTreeMap<String, Revision>,
}

impl RecordChanges {
    /// Nothing is read yet.
    pub fn new(node: NodeHandle, reader: RegionClient, selection: Selection) -> Self {
        RecordChanges {
            node,
            reader,
            selection,
            seen: BTreeMap::new(),
        }
    }

    fn client(&self, region: &str) -> RegionClient {
        let client = self.node.region(region);
        match self.reader.credential() {
            Some(secret) => with_secret(client, secret.clone()),
            None if self.reader.is_anonymous() => client.for_anonymous(),
            None => client,
        }
    }

    /// The regions that can have selected entries.
    fn regions(&self) -> Vec<String> {
        // The regions keep no entries of the other kinds.
        if !matches!(
            self.selection.kind.as_str(),
            "" | "key" | "registry" | "run"
        ) {
            return Vec::new();
        }
        let view = self.node.view();
        let created = view
            .iter()
            .flat_map(|view| {
                view.cluster_state
                    .record_regions()
                    .map(|(_, region)| region)
            })
            .filter(|region| region.has_started);
        [RegionName::GLOBAL]
            .into_iter()
            .chain(created.map(|region| region.name.as_str()))
            .map(str::to_owned)
            .collect()
    }

    /// The unseen changes of a region, the newest first, and the id below which there may be more.
    async fn read(
        &mut self,
        region: &str,
        limit: u32,
    ) -> Result<(Vec<TimelineEntry>, Option<String>), ClientError> {
        let Selection {
            host,
            service,
            key,
            kind,
            since_ms,
            ..
        } = &self.selection;
        let streams: &[&str] = match kind.as_str() {
            "run" => &[RUNS_STREAM],
            "registry" => &[REGISTRY],
            _ if !host.is_empty() || !service.is_empty() => &[REGISTRY, RUNS_STREAM],
            _ => &[],
        };
        let query = ChangeQuery {
            prefix: key.clone(),
            streams: streams
                .iter()
                .map(|name| StreamName::new(name))
                .collect::<Result<_, _>>()?,
            after: self.seen.get(region).copied().unwrap_or_default(),
            since: Timestamp(*since_ms),
            before: moment_of(&self.selection.end(), region),
            limit,
        };
        let read_timeout = if region == RegionName::GLOBAL {
            GLOBAL_TIMEOUT
        } else {
            TIMEOUT
        };
        let answer = timeout(
            read_timeout,
            self.client(region)
                .read(requests::LastChanges { query }, Consistency::Stale),
        )
        .await;
        let Changes {
            records,
            rest,
            through,
        } = answer.map_err(|_| ClientError::Unavailable)??;
        self.seen
            .entry(region.to_owned())
            .and_modify(|seen| *seen = through.max(*seen))
            .or_insert(through);
        // The timeline has the problems themselves.
        let shown = records.iter().filter(|(stream, record)| {
            stream.as_str() != REGISTRY || !WebHook::is_ledger_key(record.subject.as_str())
        });
        Ok((
            shown
                .map(|(stream, record)| describe(region, stream, record))
                .collect(),
            rest.map(|rest| id_of(rest, region)),
        ))
    }

    /// Adds the selected changes to a page.
    pub async fn add_to(&mut self, page: &mut Timeline) {
        let mut on_ships = Vec::new();
        for region in self.regions() {
            match self.read(&region, MAX_COUNTED).await {
                Ok((entries, rest)) => self.selection.add_to(page, &mut entries.iter(), rest),
                Err(ClientError::OnOtherShip { .. }) => on_ships.push(region),
                Err(error) => page.missing.push(format!(
                    "changes of keys in the region {region} are missing: {error}"
                )),
            }
        }
        if !on_ships.is_empty() {
            page.missing.push(format!(
                "changes of keys in regions behind NAT are shown only in their sites: {}",
                on_ships.join(", ")
            ));
        }
        if self.selection.kind == "key" || !self.selection.key.is_empty() {
            page.missing.extend(self.missing_grant().await);
        }
        if self.selection.kind == "run" {
            page.missing.extend(self.denial_of_runs().await);
        }
    }

    /// Says why the reader may not see runs.
    async fn denial_of_runs(&self) -> Option<String> {
        let client = self.client(RegionName::GLOBAL);
        let query = requests::UntouchedTargets { ids: Vec::new() };
        let read = timeout(TIMEOUT, client.read(query, Consistency::Stale)).await;
        let error = read.ok()?.err()?;
        error.is_denial().then(|| error.to_string())
    }

    /// Says which of the selected keys in the default table the reader may not see.
    async fn missing_grant(&self) -> Option<String> {
        let keys = KeyClient {
            node: &self.node,
            region: self.client(RegionName::GLOBAL),
        };
        let table = StreamName::new(DEFAULT_TABLE).ok()?;
        let read = keys.left_out(&table, &self.selection.key, Consistency::Stale);
        // The page already reports a region that does not respond.
        let left_out = timeout(TIMEOUT, read).await.ok()?.ok()?;
        if left_out.outside_grants {
            Some("changes of keys are missing outside the paths on which you have a grant".into())
        } else if left_out.protected.is_empty() {
            None
        } else {
            Some(format!(
                "changes of the protected keys in {} are missing without a grant on them",
                left_out.protected.join(", ")
            ))
        }
    }

    /// The selected changes since the last read, the oldest first, and whether there were too many
    /// to return them all.
    pub async fn new_entries(&mut self) -> (Vec<TimelineEntry>, bool) {
        let mut new = Vec::new();
        let mut has_gap = false;
        for region in self.regions() {
            // After an error, the next call gets these changes.
            let (entries, rest) = self
                .read(&region, MAX_NEW)
                .await
                .inspect_err(|error| tracing::debug!(%region, %error, "cannot read new changes"))
                .unwrap_or_default();
            new.extend(
                entries
                    .into_iter()
                    .rev()
                    .filter(|entry| self.selection.selects(entry)),
            );
            has_gap |= rest.is_some();
        }
        (new, has_gap)
    }

    /// Waits until there may be new changes. Cancel safe.
    pub async fn changed(&self) {
        let client = self.client(RegionName::GLOBAL);
        let change_of = async |name: &str| {
            let stream = StreamName::new(name).ok()?;
            let from = ReadStart::After(*self.seen.get(RegionName::GLOBAL)?);
            client
                .page(
                    &Query::Records {
                        stream,
                        filter: SubjectFilter::all(),
                        from,
                        limit: 1,
                        wait: true,
                    },
                    Consistency::Stale,
                )
                .await
                .ok()
        };
        tokio::select! {
            Some(_) = change_of(DEFAULT_TABLE) => {}
            Some(_) = change_of(REGISTRY) => {}
            Some(_) = change_of(RUNS_STREAM) => {}
            () = sleep(INTERVAL) => {}
        }
    }
}

fn id_of((time, revision): Moment, region: &str) -> String {
    format!("{}{region}.{:016}", first_id(time), revision.0)
}

/// The moment before which the records of a region have smaller ids than this one.
fn moment_of(id: &str, region: &str) -> Moment {
    let (time, rest) = id.split_once('-').unwrap_or_default();
    let own = format!("{region}.");
    let revision = rest
        .strip_prefix(&own)
        .and_then(|revision| revision.parse().ok());
    (
        Timestamp(time.parse().unwrap_or_default()),
        Revision(revision.unwrap_or(if *own < *rest { u64::MAX } else { 0 })),
    )
}

/// The fields of a record in the stream `runs`.
#[derive(Default, Deserialize)]
#[serde(default)]
struct RunRecord {
    run: String,
    arguments: Vec<String>,
    release: Option<String>,
    /// Only if a target has ended.
    state: Option<String>,
    exit_status: Option<i32>,
    /// Only if its command has started.
    output_bytes: Option<u64>,
}

fn describe(region: &str, stream: &StreamName, record: &Record) -> TimelineEntry {
    let described = match stream.as_str() {
        RUNS_STREAM => describe_run(record),
        SESSIONS_TABLE => entry(
            record.time,
            "key",
            format!(
                "session {} {}",
                record.subject,
                if record.is_deletion { "ended" } else { "began" }
            ),
        ),
        _ => describe_key(region, stream, record),
    };
    let author = (!record.author.is_empty()).then(|| record.author.to_string());
    TimelineEntry {
        id: id_of((record.time, record.revision), region),
        author,
        ..described
    }
}

fn describe_run(record: &Record) -> TimelineEntry {
    let RunRecord {
        run,
        arguments,
        release,
        state,
        exit_status,
        output_bytes,
    } = serde_json::from_slice(&record.body).unwrap_or_default();
    let is_untouched =
        matches!(state.as_deref(), Some("cancelled" | "expired")) && output_bytes.is_none();
    let part = |number| {
        record
            .subject
            .as_str()
            .split('.')
            .nth(number)
            .unwrap_or_default()
    };
    let text = match (&state, exit_status) {
        (None, _) => {
            let command = command_text(part(1), &arguments);
            match release {
                Some(name) => format!("the run {run} was sent, with the release {name}: {command}"),
                None => format!("the run {run} was sent: {command}"),
            }
        }
        (Some(_), Some(status)) => {
            format!("the run {run} ended on {} with status {status}", part(0))
        }
        (Some(state), None) if is_untouched => {
            format!("the run {run} has left {} untouched: {state}", part(0))
        }
        (Some(state), None) => format!("the run {run} ended on {}: {state}", part(0)),
    };
    let failure = state.is_some() && exit_status != Some(0) && !is_untouched;
    let host = state.map(|_| part(0).to_owned());
    TimelineEntry {
        failure,
        host,
        run: Some(run),
        ..entry(record.time, "run", text)
    }
}

fn describe_key(region: &str, stream: &StreamName, record: &Record) -> TimelineEntry {
    let key = record.subject.as_str();
    let change = match (record.is_deletion, record.author.is_empty()) {
        (false, _) => "was set",
        (true, false) => "was deleted",
        (true, true) => "expired",
    };
    let is_registry = (region, stream.as_str()) == (RegionName::GLOBAL, REGISTRY);
    let part = |number| {
        // Only the keys of the registry name a service and a host.
        if !is_registry {
            return None;
        }
        key.split('/').nth(number).map(str::to_owned)
    };
    let table = format!("{region}/{stream}");
    let location = if is_registry || table == "global/kv" {
        String::new()
    } else {
        format!(" in {table}")
    };
    let host = part(2).filter(|name| !matches!(name.as_str(), "leader" | "web-hooks"));
    let described = entry(
        record.time,
        if is_registry { "registry" } else { "key" },
        format!("{} {change}{location}", Printable(&unescape(key))),
    );
    TimelineEntry {
        service: part(1),
        host,
        key: Some(key.to_owned()),
        table: Some(table),
        ..described
    }
}
