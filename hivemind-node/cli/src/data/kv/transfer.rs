//! `hivemind kv export` and `hivemind kv import`. They use the format of `consul kv export`, with
//! TTLs, and with a mark for each protected path.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read as _;
use std::path::Path;

use data_encoding::BASE64;
use hivemind_api::key_escape::{stored_key, unescape};
use hivemind_api::model::{
    Content, KeyEntries, KeyEntry, NewRecord, RecordBatch, Region, StepBody, Stream, Written,
};
use hivemind_base::text_file;
use hivemind_client::internal::routes::{self, Route};
use hivemind_client::internal::{MAX_STEPS, PROTECTED};
use hivemind_core::regions::{MAX_BODY_BYTES, Subject};
use hivemind_records::{mark_of, marked_path};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::protection::{is_in_path, is_protected, listed};
use super::unchanged_keys::ImportedKey;
use super::{Table, content_of};
use crate::cluster::lock_out::hosts_aboard;
use crate::data::kv::partial::PartialArgs;
use crate::error::CliError;
use crate::system_clock::wall_time;
use crate::terminal::printer::{Printer, counted, json_text};
use crate::terminal::private_output::make_stdout_private;
use crate::terminal::progress::ProgressCount;

/// The maximum size of a file. It is read and checked as a whole, before anything is written.
const MAX_FILE_BYTES: u64 = 1 << 30;
/// The maximum number of keys in one request, and the size after which it gets no further one.
const BATCH: (usize, usize) = (1_000, 256 << 10);
/// The longest TTL in seconds: 100 years.
const MAX_TTL_S: u64 = 100 * 365 * 86_400;

#[derive(Serialize, Deserialize)]
struct Entry {
    key: String,
    /// A number that only applications interpret. Without it, a key keeps its flags.
    #[serde(default)]
    flags: Option<u64>,
    /// In Base64. `null` is an empty value, but the field must be there.
    #[serde(deserialize_with = "Option::deserialize")]
    value: Option<String>,
    /// The remaining TTL in seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    ttl_s: Option<u64>,
    #[serde(flatten)]
    unknown: BTreeMap<String, Value>,
}

impl Entry {
    fn of(KeyEntry { record, attributes }: &KeyEntry) -> Result<Entry, CliError> {
        let ttl_s = record.expires_ms.map(|end| {
            end.saturating_sub(wall_time().0)
                .div_ceil(1_000)
                .clamp(1, MAX_TTL_S)
        });
        let written = unescape(&record.subject);
        // An import must find the same key. The key `∅` would become the empty one, which makes the
        // whole file invalid.
        let key = if stored_key(&written) == record.subject {
            written
        } else {
            record.subject.clone()
        };
        Ok(Entry {
            key,
            flags: Some(attributes.flags),
            value: Some(BASE64.encode(&content_of(record)?)),
            ttl_s,
            unknown: BTreeMap::new(),
        })
    }

    fn mark(path: &str) -> Entry {
        Entry {
            key: unescape(&mark_of(path)),
            flags: Some(0),
            value: Some(String::new()),
            ttl_s: None,
            unknown: BTreeMap::new(),
        }
    }

    fn into_key(self) -> Result<ImportedKey, String> {
        let Entry {
            key,
            flags,
            value,
            ttl_s,
            unknown: _,
        } = self;
        let invalid = |reason: String| format!("the key {key:?}: {reason}");
        let subject = stored_key(&key);
        Subject::key(&subject).map_err(|error| invalid(error.to_string()))?;
        // A protection has neither a value nor an end.
        if subject.starts_with(PROTECTED) {
            return Ok(ImportedKey {
                record: NewRecord {
                    subject,
                    ..NewRecord::default()
                },
                flags: None,
            });
        }
        let content = BASE64.decode(value.as_deref().unwrap_or_default().as_bytes());
        if content
            .map_err(|error| invalid(format!("`value` is not Base64: {error}")))?
            .len()
            > MAX_BODY_BYTES
        {
            return Err(invalid(format!(
                "its value is larger than {} KiB",
                MAX_BODY_BYTES >> 10
            )));
        }
        if ttl_s.is_some_and(|ttl_s| !(1..=MAX_TTL_S).contains(&ttl_s)) {
            return Err(invalid(format!("`ttl_s` must be from 1 to {MAX_TTL_S}")));
        }
        Ok(ImportedKey {
            record: NewRecord {
                subject,
                base64: value,
                ttl_s,
                ..NewRecord::default()
            },
            flags,
        })
    }
}

/// The text of a file in UTF-8, or in the UTF-16 that PowerShell writes. `-` is standard input.
pub(super) fn read_text(file: &Path) -> Result<String, String> {
    let mut bytes = Vec::new();
    let mut read =
        |source: &mut dyn std::io::Read| source.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes);
    let size = if file == Path::new("-") {
        read(&mut std::io::stdin())
    } else {
        std::fs::File::open(file).and_then(|mut file| read(&mut file))
    };
    if size.map_err(|error| error.to_string())? as u64 > MAX_FILE_BYTES {
        return Err("it is larger than 1 GiB; export its parts with a prefix each".to_owned());
    }
    text_file::decode(&bytes)
        .map(String::from)
        .map_err(|error| error.to_string())
}

/// Parses the JSON in a file. An error names a character that only looks like a plain one.
pub(super) fn parse_json<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    serde_json::from_str(text).map_err(|error| {
        // The syntax is valid, so no such character is the cause.
        if error.is_data() {
            return error.to_string();
        }
        let line = text.lines().nth(error.line().saturating_sub(1));
        match line.and_then(text_file::lookalike_advice) {
            Some(advice) => format!("line {}: {advice}", error.line()),
            None => error.to_string(),
        }
    })
}

fn read_keys(file: &Path, printer: &Printer) -> Result<Vec<ImportedKey>, String> {
    let entries: Vec<Entry> = parse_json(&read_text(file)?)
        .map_err(|error| format!(r#"{error}; expected the output of `hivemind kv export`: [{{"key": "a", "value": "BASE64"}}]"#))?;
    let unknown: BTreeSet<_> = entries
        .iter()
        .flat_map(|entry| entry.unknown.keys().cloned())
        .collect();
    if !unknown.is_empty() {
        printer.note(&format!(
            "only key, value, flags and ttl_s are imported, and not these fields: {}",
            listed(&Vec::from_iter(unknown))
        ));
    }
    entries.into_iter().map(Entry::into_key).collect()
}

/// Splits keys into requests. Those with flags need other requests than the rest.
fn in_batches(keys: Vec<ImportedKey>) -> Vec<Vec<ImportedKey>> {
    let mut keys = keys.into_iter().peekable();
    let mut batches = Vec::new();
    while let Some(has_flags) = keys.peek().map(|key| key.flags.is_some()) {
        let max = if has_flags { MAX_STEPS } else { BATCH.0 };
        let batch: &mut Vec<_> = batches.push_mut(Vec::new());
        let mut bytes = 0;
        while batch.len() < max
            && bytes < BATCH.1
            && let Some(key) = keys.next_if(|key| key.flags.is_some() == has_flags)
        {
            bytes += 2 * key.record.subject.len()
                + key.record.base64.as_ref().map_or(0, String::len)
                + 128;
            batch.push(key);
        }
    }
    batches
}

impl Table {
    /// Fails if no voter responds. An export needs one, because the cache of a host has no flags.
    async fn require_voter(&self) -> Result<(), CliError> {
        let no_keys = routes::entries(&self.name).with("prefix", '/');
        self.client.get::<KeyEntries>(&no_keys).await.map(drop)
    }

    pub(super) async fn export(
        &self,
        prefix: &str,
        allow_stale: bool,
        partial: PartialArgs,
        printer: &Printer,
    ) -> Result<(), CliError> {
        let resource = routes::entries(&self.name);
        match self.require_voter().await {
            Err(CliError::NoAnswer(_)) if self.client.is_for_created_region() => {
                let local = Table {
                    client: self.client.clone().with_local_reads(),
                    name: self.name.clone(),
                };
                local.require_voter().await?;
                local
                    .print_export(resource, prefix, partial, printer)
                    .await?;
            }
            checked => {
                checked?;
                self.print_export(resource, prefix, partial, printer)
                    .await?;
                // Any page may have come from a replica, if the quorum was lost meanwhile.
                if !self.client.has_read_stale() {
                    return Ok(());
                }
            }
        }
        self.finish_stale_export(allow_stale, printer).await
    }

    /// An export from one voter is a failure by default, so that a script does not replace a
    /// complete export with it.
    async fn finish_stale_export(
        &self,
        allow_stale: bool,
        printer: &Printer,
    ) -> Result<(), CliError> {
        const STALE: &str = "the region has no quorum, so this export comes from one voter and may lack recent writes";
        if !self.client.is_for_created_region() {
            return Err(CliError::NoAnswer(format!(
                "{STALE}; start the other voters, and export again"
            )));
        }
        // The last host of a ship cannot recover its region without the link, so no better export
        // can follow. If the client may not read the members, it needs the option there too.
        if allow_stale || matches!(self.is_on_ship().await, Ok(true)) {
            printer.note(&format!("warning: {STALE}"));
            return Ok(());
        }
        Err(CliError::NoAnswer(format!(
            "{STALE}; start the other voters, or accept it with --allow-stale"
        )))
    }

    /// Whether the voters of the region are on a ship. Only hosts aboard can read such a region.
    async fn is_on_ship(&self) -> Result<bool, CliError> {
        let Some(name) = self.client.region() else {
            return Ok(false);
        };
        let cluster = self.client.clone().with_region(None);
        let aboard = hosts_aboard(&cluster).await?;
        if aboard.is_empty() {
            return Ok(false);
        }
        let report: Region = cluster.get(&routes::region(name)).await?;
        // Voters that are down may be missing from the members. One is enough, because a region
        // never spans a ship's link.
        let voters = report.hosts.iter().filter(|host| host.voter);
        Ok(voters
            .filter_map(|host| host.member.name.as_ref())
            .any(|voter| aboard.contains(voter)))
    }

    async fn print_export(
        &self,
        resource: Route,
        prefix: &str,
        partial: PartialArgs,
        printer: &Printer,
    ) -> Result<(), CliError> {
        let mut is_empty = true;
        let prefix = self.checked_prefix(prefix, printer).await;
        // The marks are outside most prefixes, but belong to their keys.
        let protected = self.protected_paths(&prefix).await?;
        let mut marks = protected.iter().map(|path| Ok(Entry::mark(path)));
        let is_listed = |key: &str| {
            marked_path(key).is_some_and(|path| protected.iter().any(|known| known == path))
        };
        self.print_pages(resource, &prefix, partial, printer, |page| {
            let is_secret = |entry: &KeyEntry| is_protected(&entry.record.subject, &protected);
            if page.records.iter().any(is_secret) {
                make_stdout_private()?;
            }
            let mut text = String::new();
            let keys = page
                .records
                .iter()
                .filter(|entry| !is_listed(&entry.record.subject));
            for entry in marks.by_ref().chain(keys.map(Entry::of)) {
                text += if is_empty { "[\n" } else { ",\n" };
                is_empty = false;
                text += &json_text(&entry?)?;
            }
            let end = if is_empty { "[]\n" } else { "\n]\n" };
            Ok(if page.next.is_none() {
                text + end
            } else {
                text
            })
        })
        .await
    }

    pub(super) async fn import(&self, file: &Path, printer: &Printer) -> Result<(), CliError> {
        let mut keys = read_keys(file, printer).map_err(|reason| {
            CliError::Usage(format!(
                "cannot import {}: {reason}; nothing was changed",
                file.display()
            ))
        })?;
        self.refuse_log().await?;
        let is_key = |key: &&ImportedKey| !key.record.subject.starts_with(PROTECTED);
        let count = keys.iter().filter(is_key).count();
        let comparing = printer.progress(format!("comparing {count} keys with the table"));
        let renewals = self.drop_unchanged(&mut keys).await?;
        drop(comparing);
        let protected = self.put_marks_first(&mut keys, printer).await?;
        let changed = keys.iter().filter(is_key).count();
        let batches = in_batches(keys);
        if batches.first().is_some_and(|first| first.len() < protected)
            && !self.client.has_credential()
        {
            let advice = "pass --credential-file with a credential that has the admin permission";
            return Err(CliError::Refused(format!(
                "this host could not write the keys after it has protected them; {advice}; nothing was changed"
            )));
        }
        let mut written = 0;
        let all = changed + renewals.len();
        let progress = ProgressCount::start(move |done| format!("imported {done} of {all} keys"));
        for batch in batches {
            let done = format!(
                "the first {written} of {changed} keys were imported before this error; the \
                 import can be retried"
            );
            let keys = batch.iter().filter(is_key).count();
            self.write_batch(batch).await.map_err(|error| {
                if written > 0 {
                    error.after(&done)
                } else {
                    error
                }
            })?;
            written += keys;
            progress.add(keys as u64);
        }
        for renewal in renewals {
            self.renew_imported(renewal).await.map_err(|error| {
                error.after("some keys were imported; the import can be retried")
            })?;
            progress.add(1);
        }
        let unchanged = count - changed;
        if unchanged > 0 {
            printer.note(&format!(
                "{} had the value already, and got no new revision",
                counted(unchanged as u64, "key")
            ));
        }
        printer.result(&json!({ "count": count, "unchanged": unchanged }), |_| {
            format!("imported {}\n", counted(count as u64, "key"))
        })
    }

    /// Orders the keys so that none is written before its protection. Returns the number of new
    /// marks and their keys, which come first.
    async fn put_marks_first(
        &self,
        keys: &mut Vec<ImportedKey>,
        printer: &Printer,
    ) -> Result<usize, CliError> {
        let path_of = |key: &ImportedKey| marked_path(&key.record.subject).map(str::to_owned);
        // Writing a protection again would need the permission to end it.
        let known = self.protected_paths("").await?;
        keys.retain(|key| path_of(key).is_none_or(|path| !known.contains(&path)));
        let paths: Vec<String> = keys.iter().filter_map(path_of).collect();
        if !paths.is_empty() {
            printer.note(&format!("the file protects {}", listed(&paths)));
        }
        // Keys in the same request as their mark need no grant on its path yet.
        let is_marked = |key: &ImportedKey| {
            paths
                .iter()
                .any(|path| is_in_path(&key.record.subject, path))
        };
        keys.sort_by_cached_key(|key| (path_of(key).is_none(), !is_marked(key)));
        Ok(keys.partition_point(|key| path_of(key).is_some() || is_marked(key)))
    }

    /// Only a transaction sets flags, and only a plain write sets a TTL.
    pub(super) async fn write_batch(&self, batch: Vec<ImportedKey>) -> Result<(), CliError> {
        let step = |ImportedKey { record, flags }: ImportedKey| {
            let value = Some(Content::Bytes {
                base64: record.base64.unwrap_or_default(),
            });
            StepBody {
                action: "set".to_owned(),
                key: record.subject,
                value,
                flags,
                ..StepBody::default()
            }
        };
        let steps: Vec<_> = batch
            .iter()
            .filter(|key| key.flags.is_some())
            .cloned()
            .map(step)
            .collect();
        if !steps.is_empty() {
            self.transact(steps).await?;
        }
        let records: Vec<_> = batch
            .into_iter()
            .filter(|key| key.flags.is_none() || key.record.ttl_s.is_some())
            .map(|key| key.record)
            .collect();
        if !records.is_empty() {
            let request = routes::records(&self.name)
                .post()
                .json(&RecordBatch { records });
            self.client.write::<Written>(request).await?;
        }
        Ok(())
    }

    /// A log would accept the keys as subjects, but not keep them.
    async fn refuse_log(&self) -> Result<(), CliError> {
        let stream: Stream = self.client.get(&routes::stream(&self.name)).await?;
        if !stream.table {
            return Err(CliError::Refused(format!(
                "{} is a log, not a table; nothing was changed",
                self.name
            )));
        }
        Ok(())
    }
}
