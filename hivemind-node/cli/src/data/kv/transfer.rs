//! `hivemind kv export` and `hivemind kv import`. They use the format of `consul kv export`, with lifetimes, and with a mark for each
//! protected path.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read as _;
use std::path::Path;

use data_encoding::BASE64;
use hivemind_api::key_escape::{stored_key, unescape};
use hivemind_api::model::{Content, KeyEntries, KeyEntry, NewRecord, RecordBatch, StepBody, Stream, Written};
use hivemind_client::later::{MAX_STEPS, PROTECTED, prefix_meets_path};
use hivemind_client::routes;
use hivemind_core::regions::{MAX_BODY_BYTES, Subject};
use hivemind_core::text_file;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::protection::listed;
use super::{Table, content_of};
use crate::error::CliError;
use crate::system_clock::wall_time;
use crate::terminal::printer::{Printer, json_text};

/// The maximum size of a file. It is read and checked as a whole, before anything is written.
const MAX_FILE_BYTES: u64 = 1 << 30;
/// The maximum number of keys in one request, and the size after which it gets no further one.
const BATCH: (usize, usize) = (1_000, 256 << 10);
/// The longest lifetime in seconds: 100 years.
const MAX_TTL_S: u64 = 100 * 365 * 86_400;

#[derive(Serialize, Deserialize)]
struct Entry {
    key: String,
    /// A number that only programs interpret.
    #[serde(default)]
    flags: u64,
    /// In Base64. `null` is an empty value, but the field must be there.
    #[serde(deserialize_with = "Option::deserialize")]
    value: Option<String>,
    /// The rest of the lifetime in seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    ttl_s: Option<u64>,
    #[serde(flatten)]
    unknown: BTreeMap<String, Value>,
}

impl Entry {
    fn of(KeyEntry { record, attributes }: &KeyEntry) -> Result<Entry, CliError> {
        let ttl_s = record.expires_ms.map(|end| end.saturating_sub(wall_time().0).div_ceil(1_000).clamp(1, MAX_TTL_S));
        Ok(Entry {
            key: unescape(&record.subject),
            flags: attributes.flags,
            value: Some(BASE64.encode(&content_of(record)?)),
            ttl_s,
            unknown: BTreeMap::new(),
        })
    }

    fn mark(path: &str) -> Entry {
        Entry { key: unescape(&format!("{PROTECTED}{path}")), flags: 0, value: Some(String::new()), ttl_s: None, unknown: BTreeMap::new() }
    }

    /// The record, and its flags.
    fn into_record(self) -> Result<(NewRecord, u64), String> {
        let Entry { key, flags, value, ttl_s, unknown: _ } = self;
        let invalid = |reason: String| format!("the key {key:?}: {reason}");
        let subject = stored_key(&key);
        Subject::key(&subject).map_err(|error| invalid(error.to_string()))?;
        // A protection has neither a value nor an end.
        if subject.starts_with(PROTECTED) {
            return Ok((NewRecord { subject, ..NewRecord::default() }, 0));
        }
        let content = BASE64.decode(value.as_deref().unwrap_or_default().as_bytes());
        if content.map_err(|error| invalid(format!("`value` is not Base64: {error}")))?.len() > MAX_BODY_BYTES {
            return Err(invalid(format!("its value is larger than {} KiB", MAX_BODY_BYTES >> 10)));
        }
        if ttl_s.is_some_and(|ttl_s| !(1..=MAX_TTL_S).contains(&ttl_s)) {
            return Err(invalid(format!("`ttl_s` must be from 1 to {MAX_TTL_S}")));
        }
        Ok((NewRecord { subject, base64: value, ttl_s, ..NewRecord::default() }, flags))
    }
}

/// The text of a file in UTF-8, or in the UTF-16 that PowerShell writes. `-` is standard input.
pub(super) fn read_text(file: &Path) -> Result<String, String> {
    let mut bytes = Vec::new();
    let mut read = |source: &mut dyn std::io::Read| source.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes);
    let size =
        if file == Path::new("-") { read(&mut std::io::stdin()) } else { std::fs::File::open(file).and_then(|mut file| read(&mut file)) };
    if size.map_err(|error| error.to_string())? as u64 > MAX_FILE_BYTES {
        return Err("it is larger than 1 GiB; export its parts with a prefix each".to_owned());
    }
    text_file::decode(&bytes).map(String::from).map_err(|error| error.to_string())
}

/// The records of a file, with their flags.
fn read_records(file: &Path, printer: &Printer) -> Result<Vec<(NewRecord, u64)>, String> {
    let entries: Vec<Entry> = serde_json::from_str(&read_text(file)?)
        .map_err(|error| format!(r#"{error}; expected the output of `hivemind kv export`: [{{"key": "a", "value": "BASE64"}}]"#))?;
    let unknown: BTreeSet<_> = entries.iter().flat_map(|entry| entry.unknown.keys().cloned()).collect();
    if !unknown.is_empty() {
        printer.note(&format!("only key, value, flags and ttl_s are imported, and not these fields: {}", listed(&Vec::from_iter(unknown))));
    }
    entries.into_iter().map(Entry::into_record).collect()
}

/// Splits records into requests. Those with flags need other requests than the rest.
fn in_batches(records: Vec<(NewRecord, u64)>) -> Vec<Vec<(NewRecord, u64)>> {
    let mut records = records.into_iter().peekable();
    let mut batches = Vec::new();
    while let Some(has_flags) = records.peek().map(|(_, flags)| *flags != 0) {
        let max = if has_flags { MAX_STEPS } else { BATCH.0 };
        let batch: &mut Vec<_> = batches.push_mut(Vec::new());
        let mut bytes = 0;
        while batch.len() < max
            && bytes < BATCH.1
            && let Some((record, flags)) = records.next_if(|(_, flags)| (*flags != 0) == has_flags)
        {
            bytes += 2 * record.subject.len() + record.base64.as_ref().map_or(0, String::len) + 128;
            batch.push((record, flags));
        }
    }
    batches
}

impl Table {
    pub(super) async fn export(&self, prefix: &str, printer: &Printer) -> Result<(), CliError> {
        let mut separator = "[\n";
        // Without the feature `sessions`, keys have no flags.
        let resource = match self.client.get::<KeyEntries>(&routes::entries(&self.name).with("prefix", '/')).await {
            Err(CliError::Refused(_)) => routes::keys(&self.name),
            _ => routes::entries(&self.name),
        };
        let prefix = self.checked_prefix(prefix).await?;
        // The marks are outside most prefixes, but belong to their keys.
        let protected = self.protected_paths(&prefix).await?;
        let mut marks = protected.iter().map(|path| Ok(Entry::mark(path)));
        let is_listed = |key: &str| key.strip_prefix(PROTECTED).is_some_and(|path| protected.iter().any(|known| known == path));
        self.print_pages(resource, &prefix, printer, |page| {
            let mut text = String::new();
            let keys = page.records.iter().filter(|entry| !is_listed(&entry.record.subject));
            for entry in marks.by_ref().chain(keys.map(Entry::of)) {
                text += std::mem::replace(&mut separator, ",\n");
                text += &json_text(&entry?)?;
            }
            let end = if separator == "[\n" { "[]\n" } else { "\n]\n" };
            Ok(if page.next.is_none() { text + end } else { text })
        })
        .await
    }

    pub(super) async fn import(&self, file: &Path, printer: &Printer) -> Result<(), CliError> {
        let mut records = read_records(file, printer)
            .map_err(|reason| CliError::Usage(format!("cannot import {}: {reason}; nothing was changed", file.display())))?;
        self.refuse_log().await?;
        let protected = self.put_marks_first(&mut records, printer).await?;
        let is_key = |(record, _): &&(NewRecord, u64)| !record.subject.starts_with(PROTECTED);
        let total = records.iter().filter(is_key).count();
        let batches = in_batches(records);
        if batches.first().is_some_and(|first| first.len() < protected) && !self.client.has_credential() {
            let advice = "pass --credential-file with a credential that has the right admin";
            return Err(CliError::Refused(format!(
                "this host could not write the keys after it has protected them; {advice}; nothing was changed"
            )));
        }
        let mut count = 0;
        for batch in batches {
            let done = format!("the first {count} of {total} keys were imported before this error; the import can be repeated");
            let keys = batch.iter().filter(is_key).count();
            self.write_batch(batch).await.map_err(|error| if count > 0 { error.after(&done) } else { error })?;
            count += keys;
        }
        printer.result(&json!({ "count": count }), |_| format!("imported {count} {}\n", if count == 1 { "key" } else { "keys" }))
    }

    /// Orders the records so that no key is written before its protection. Returns the number of new marks and their keys, which come first.
    async fn put_marks_first(&self, records: &mut Vec<(NewRecord, u64)>, printer: &Printer) -> Result<usize, CliError> {
        let path_of = |record: &NewRecord| record.subject.strip_prefix(PROTECTED).map(str::to_owned);
        // Writing a protection again would need the right to end it.
        let known = self.protected_paths("").await?;
        records.retain(|(record, _)| path_of(record).is_none_or(|path| !known.contains(&path)));
        let paths: Vec<String> = records.iter().filter_map(|(record, _)| path_of(record)).collect();
        if !paths.is_empty() {
            printer.note(&format!("the file protects {}", listed(&paths)));
        }
        // Keys in the same request as their mark need no grant on its path yet.
        let is_protected = |key: &str| paths.iter().any(|path| key.len() >= path.len() && prefix_meets_path(key, path));
        records.sort_by_cached_key(|(record, _)| (path_of(record).is_none(), !is_protected(&record.subject)));
        Ok(records.partition_point(|(record, _)| path_of(record).is_some() || is_protected(&record.subject)))
    }

    /// Only a transaction sets flags, and only a plain write sets a lifetime.
    async fn write_batch(&self, batch: Vec<(NewRecord, u64)>) -> Result<(), CliError> {
        let step = |(record, flags): (NewRecord, u64)| {
            let value = Some(Content::Bytes { base64: record.base64.unwrap_or_default() });
            StepBody { action: "set".to_owned(), key: record.subject, value, flags: Some(flags), ..StepBody::default() }
        };
        let steps: Vec<_> = batch.iter().filter(|(_, flags)| *flags != 0).cloned().map(step).collect();
        if !steps.is_empty() {
            self.transact(steps).await?;
        }
        let records: Vec<_> =
            batch.into_iter().filter(|(record, flags)| *flags == 0 || record.ttl_s.is_some()).map(|(record, _)| record).collect();
        if !records.is_empty() {
            let request = routes::records(&self.name).post().json(&RecordBatch { records });
            self.client.write::<Written>(request).await?;
        }
        Ok(())
    }

    /// A log would accept the keys as subjects, but not keep them.
    async fn refuse_log(&self) -> Result<(), CliError> {
        let stream: Stream = self.client.get(&routes::stream(&self.name)).await?;
        stream.table.then_some(()).ok_or_else(|| CliError::Refused(format!("{} is a log, not a table; nothing was changed", self.name)))
    }
}
