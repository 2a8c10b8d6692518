//! Records what earlier imports have written, so that an import can be repeated.
//!
//! # Problem
//!
//! Both systems stay writable during a migration. If a key differs between them, a second import
//! must copy it if it has changed in Consul, but must keep it if it has changed in hivemind. The
//! two values do not say which has happened. So the ledger stores a hash of what the import last
//! wrote, which [`Ledger::decide`] uses as the base of a three-way merge.
//!
//! # States of a write
//!
//! The ledger and the data cannot be written atomically, so each write has three steps:
//!
//! 1. The ledger *announces* it: it saves the hashes of both the old and the new content.
//! 2. The import writes the data.
//! 3. The ledger *confirms* it, and keeps only the new hash.
//!
//! # Why it is safe
//!
//! After an interruption at any step, the content matches a saved hash, unless another client has
//! changed it. One case is ambiguous: a missing key whose creation is announced may never have been
//! written, or may have been deleted since. [`Ledger::settle_by_history`] decides that from the
//! history of its table.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use data_encoding::HEXLOWER;
use hivemind_api::model::{NewRecord, RecordBatch, RecordPage, Written};
use hivemind_client::internal::{PROTECTED, routes};
use hivemind_core::keys::hash;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::cluster::{self, Entries};
use crate::connection::client::ApiClient;
use crate::error::CliError;

/// The table of the region `global` with the notes about keys, protections, tokens and outside
/// services.
pub(super) const TABLE: &str = "consul-import";
/// The directory in it that has all notes, so that one mark protects them.
const FOLDER: &str = "notes";
/// The maximum number of notes in one request.
const BATCH: usize = 500;

/// A hash of the content of a thing. The default stands for its absence.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Version(String);

impl Version {
    /// Only the last part may vary in length.
    pub(super) fn of(parts: &[&[u8]]) -> Self {
        Version(short_hash(parts))
    }

    /// The version of a thing without content, which only exists or not.
    pub(super) fn of_mark(exists: bool) -> Self {
        if exists {
            Version::of(&[])
        } else {
            Version::default()
        }
    }

    pub(super) fn is_absent(&self) -> bool {
        self.0.is_empty()
    }
}

pub(super) fn short_hash(parts: &[&[u8]]) -> String {
    HEXLOWER.encode(&hash(parts).0[..16])
}

/// What the import does with a thing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Step {
    /// Both systems have the same.
    Equal,
    Create,
    Replace,
    Delete,
    /// The systems differ, for this reason, and what is here stays.
    Keep(&'static str),
    /// Consul does not have it, and it is not from an import of this datacenter.
    Ignore,
}

impl Step {
    pub(super) fn writes(self) -> bool {
        matches!(self, Step::Create | Step::Replace | Step::Delete)
    }
}

/// The system whose content stays if a thing was changed here.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Winner {
    Hivemind,
    Consul,
}

/// A thing in both systems.
#[derive(Debug)]
pub(super) struct Decision {
    /// Its name in the ledger.
    name: String,
    wanted: Version,
    present: Version,
    pub(super) step: Step,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Note {
    /// The datacenter that the thing is from.
    source: String,
    /// What the import has left here.
    left: Version,
    /// What it has announced, and not confirmed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    announced: Option<Announcement>,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Announcement {
    version: Version,
    /// The write comes after this revision of its table.
    after: u64,
}

enum Store {
    Table { exists: bool, is_protected: bool },
    File(PathBuf),
}

pub(super) struct Ledger {
    datacenter: String,
    store: Store,
    notes: BTreeMap<String, Note>,
    /// The names of the notes that the store does not have yet.
    unsaved: BTreeSet<String>,
}

impl Ledger {
    /// The ledger that all hosts share.
    pub(super) async fn of_cluster(client: &ApiClient, datacenter: &str) -> Result<Self, CliError> {
        let found = cluster::find_entries(client, TABLE, "").await?;
        let exists = found.is_some();
        let entries = found.unwrap_or_default();
        let notes = parse_folder(&entries, &format!("{FOLDER}/"))?;
        let store = Store::Table {
            exists,
            is_protected: entries.protected.contains(FOLDER),
        };
        Ok(Ledger {
            datacenter: datacenter.to_owned(),
            store,
            notes,
            unsaved: BTreeSet::new(),
        })
    }

    /// The ledger of one host.
    pub(super) fn in_file(file: PathBuf, datacenter: &str) -> Result<Self, CliError> {
        let location = file.display().to_string();
        let content =
            hivemind_base::atomic_file::read(&file).map_err(|error| damaged(&location, error))?;
        let notes = content
            .map(|json| serde_json::from_slice(&json))
            .transpose()
            .map_err(|error| damaged(&location, error))?;
        Ok(Ledger {
            datacenter: datacenter.to_owned(),
            store: Store::File(file),
            notes: notes.unwrap_or_default(),
            unsaved: BTreeSet::new(),
        })
    }

    pub(super) fn names(&self) -> Vec<String> {
        self.notes.keys().cloned().collect()
    }

    /// Compares what Consul has, what is here, and what the import has left here.
    pub(super) fn decide(&mut self, name: String, wanted: Version, present: Version) -> Decision {
        let note = self.notes.get(&name);
        let is_ours = note.is_some_and(|note| note.source == self.datacenter);
        let is_untouched = match note {
            Some(note) => {
                is_ours
                    && (note.left == present
                        || note
                            .announced
                            .as_ref()
                            .is_some_and(|write| write.version == present))
            }
            None => present.is_absent(),
        };
        let step = match (wanted.is_absent(), present.is_absent()) {
            (true, _) if !is_ours => Step::Ignore,
            _ if wanted == present => Step::Equal,
            (false, true) if is_untouched => Step::Create,
            (false, false) if is_untouched => Step::Replace,
            (true, _) if is_untouched => Step::Delete,
            (_, true) => Step::Keep("it was deleted here after an import, and stays deleted"),
            (true, _) => {
                Step::Keep("Consul no longer has it, but it was changed here, so it stays")
            }
            _ if is_ours => Step::Keep("it was changed here after an import, and stays as it is"),
            _ => Step::Keep("it exists here with another content, which stays"),
        };
        // What was deleted here must stay deleted, even if Consul lacks it for a while.
        let is_settled = step == Step::Equal
            && (is_untouched || !present.is_absent())
            && (is_ours || note.is_none());
        let decision = Decision {
            name,
            wanted,
            present,
            step,
        };
        if is_settled {
            self.confirm(&decision);
        }
        decision
    }

    /// Whether an interrupted import has announced to create this. If it is missing, only a history
    /// tells whether it was deleted since.
    pub(super) fn has_open_creation(&self, name: &str) -> bool {
        self.open_creation(name).is_some()
    }

    fn open_creation(&self, name: &str) -> Option<&Announcement> {
        let note = self.notes.get(name).filter(|note| note.left.is_absent())?;
        note.announced.as_ref()
    }

    /// Notes that the announced write has happened.
    pub(super) fn confirm_announced(&mut self, name: &str) {
        if let Some(Announcement { version, .. }) =
            self.notes.get(name).and_then(|note| note.announced.clone())
        {
            self.set(name, version, None);
        }
    }

    /// For a missing key: confirms its open creation if the history of its table has any record of
    /// it since then.
    pub(super) async fn settle_by_history(
        &mut self,
        name: &str,
        client: &ApiClient,
        table: &str,
        key: &str,
    ) -> Result<(), CliError> {
        let Some(mut after) = self.open_creation(name).map(|write| write.after) else {
            return Ok(());
        };
        if !client.exists(&routes::stream(table)).await? {
            return Ok(());
        }
        loop {
            let page: RecordPage = client
                .get(
                    &routes::records(table)
                        .with("filter", key)
                        .with("from", after),
                )
                .await?;
            if !page.records.is_empty() {
                self.confirm_announced(name);
                return Ok(());
            }
            if !page.more {
                return Ok(());
            }
            after = page.next;
        }
    }

    /// Call [`save`](Self::save) between this and the write. `after` is the revision of the table,
    /// if the thing is in one.
    pub(super) fn announce(&mut self, decision: &Decision, after: u64) {
        self.set(
            &decision.name,
            decision.present.clone(),
            Some(Announcement {
                version: decision.wanted.clone(),
                after,
            }),
        );
    }

    pub(super) fn confirm(&mut self, decision: &Decision) {
        self.set(&decision.name, decision.wanted.clone(), None);
    }

    /// Whether an import of this datacenter has written a thing.
    pub(super) fn has_written(&self, name: &str) -> bool {
        self.notes
            .get(name)
            .is_some_and(|note| note.source == self.datacenter && !note.left.is_absent())
    }

    /// Whether the import of another datacenter has written a thing, or is about to.
    pub(super) fn is_of_other_datacenter(&self, name: &str) -> bool {
        self.notes.get(name).is_some_and(|note| {
            note.source != self.datacenter && (!note.left.is_absent() || note.announced.is_some())
        })
    }

    /// Another datacenter that has imported a thing whose name has this start.
    pub(super) fn other_source(&self, prefix: &str) -> Option<&str> {
        let (_, note) = self
            .notes
            .iter()
            .find(|(name, _)| name.starts_with(prefix) && self.is_of_other_datacenter(name))?;
        Some(&note.source)
    }

    /// Lets the content of Consul replace what is here, unless that is from another datacenter.
    pub(super) fn overrule(&self, decision: &mut Decision) {
        if decision.wanted == decision.present || self.is_of_other_datacenter(&decision.name) {
            return;
        }
        decision.step = match (decision.wanted.is_absent(), decision.present.is_absent()) {
            (true, _) => Step::Delete,
            (false, true) => Step::Create,
            (false, false) => Step::Replace,
        };
    }

    fn set(&mut self, name: &str, left: Version, announced: Option<Announcement>) {
        let note = Note {
            source: self.datacenter.clone(),
            left,
            announced,
        };
        if self.notes.get(name) != Some(&note) {
            self.notes.insert(name.to_owned(), note);
            self.unsaved.insert(name.to_owned());
        }
    }

    /// Closes the notes to hosts. A hash would let them guess a short protected value.
    pub(super) async fn protect(&mut self, client: &ApiClient) -> Result<(), CliError> {
        self.create_table(client).await?;
        if let Store::Table {
            is_protected: is_protected @ false,
            ..
        } = &mut self.store
        {
            let step = cluster::set_step(format!("{PROTECTED}{FOLDER}"), &[], 0, None);
            cluster::transact(client, TABLE, vec![step]).await?;
            *is_protected = true;
        }
        Ok(())
    }

    pub(super) async fn create_table(&mut self, client: &ApiClient) -> Result<(), CliError> {
        if let Store::Table {
            exists: exists @ false,
            ..
        } = &mut self.store
        {
            cluster::create_table(client, TABLE).await?;
            *exists = true;
        }
        Ok(())
    }

    /// Makes all notes durable.
    pub(super) async fn save(&mut self, client: &ApiClient) -> Result<(), CliError> {
        if self.unsaved.is_empty() {
            return Ok(());
        }
        let unsaved = Vec::from_iter(std::mem::take(&mut self.unsaved));
        if let Store::File(file) = &self.store {
            let saved = hivemind_base::atomic_file::replace(file, json(&self.notes).as_bytes());
            return saved.map_err(|error| {
                CliError::Refused(format!(
                    "cannot write {}: {error}; run this as root",
                    file.display()
                ))
            });
        }
        self.create_table(client).await?;
        for names in unsaved.chunks(BATCH) {
            let record = |name: &String| NewRecord {
                subject: format!("{FOLDER}/{name}"),
                text: Some(json(&self.notes[name])),
                ..NewRecord::default()
            };
            let request = routes::records(TABLE).post().json(&RecordBatch {
                records: names.iter().map(record).collect(),
            });
            client.write::<Written>(request).await?;
        }
        Ok(())
    }
}

/// The JSON values in a directory of [`TABLE`], by their names there. `folder` ends with a slash.
pub(super) fn parse_folder<T: DeserializeOwned>(
    entries: &Entries,
    folder: &str,
) -> Result<BTreeMap<String, T>, CliError> {
    let mut values = BTreeMap::new();
    for (key, entry) in &entries.by_key {
        if let Some(name) = key.strip_prefix(folder) {
            let value = serde_json::from_str(entry.record.text.as_deref().unwrap_or_default())
                .map_err(|error| damaged(&format!("the key {key} of the table {TABLE}"), error))?;
            values.insert(name.to_owned(), value);
        }
    }
    Ok(values)
}

pub(super) fn json(notes: &impl Serialize) -> String {
    serde_json::to_string(notes).expect("notes have only texts and numbers")
}

fn damaged(location: &str, error: impl std::fmt::Display) -> CliError {
    CliError::Refused(format!(
        "cannot read {location}, which tells what earlier imports have written: {error}; nothing was changed"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn version(text: &str) -> Version {
        Version(text.to_owned())
    }

    fn step(ledger: &mut Ledger, wanted: &str, present: &str) -> Step {
        ledger
            .decide("a".to_owned(), version(wanted), version(present))
            .step
    }

    /// A ledger after the import of `1`, and the announcement of `2`.
    fn interrupted() -> Ledger {
        let mut ledger = Ledger::in_file("/nonexistent/ledger".into(), "dc1").unwrap();
        assert_eq!(step(&mut ledger, "1", "1"), Step::Equal);
        let decision = ledger.decide("a".to_owned(), version("2"), version("1"));
        ledger.announce(&decision, 0);
        ledger
    }

    #[test]
    fn after_an_interruption_both_contents_are_those_of_the_import() {
        for present in ["1", "2"] {
            assert_eq!(step(&mut interrupted(), "3", present), Step::Replace);
            assert_eq!(step(&mut interrupted(), "", present), Step::Delete);
        }
        for (wanted, present) in [("3", "own"), ("3", ""), ("", "own")] {
            assert!(
                matches!(step(&mut interrupted(), wanted, present), Step::Keep(_)),
                "{wanted} {present}"
            );
        }
    }

    #[test]
    fn a_deletion_here_outlasts_a_gap_in_consul() {
        let mut ledger = interrupted();
        assert_eq!(step(&mut ledger, "", ""), Step::Equal);
        assert!(matches!(step(&mut ledger, "1", ""), Step::Keep(_)));
    }

    #[test]
    fn another_datacenter_neither_deletes_nor_replaces() {
        let mut ledger = Ledger {
            datacenter: "dc2".to_owned(),
            ..interrupted()
        };
        assert_eq!(step(&mut ledger, "", "1"), Step::Ignore);
        assert!(matches!(step(&mut ledger, "3", "1"), Step::Keep(_)));
    }
}
