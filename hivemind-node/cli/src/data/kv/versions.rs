//! `hivemind kv history` and `hivemind kv rollback`: the former values of a key.

use std::time::Duration;

use data_encoding::BASE64;
use hivemind_api::key_escape::stored_key;
use hivemind_api::model::{Content, KeyEntries, Record, RecordPage, StepBody, Written};
use hivemind_api::text_table::table;
use hivemind_client::internal::routes;
use hivemind_core::printable::Printable;
use hivemind_core::regions::Subject;
use hivemind_daemon::settings_file::format_duration;
use serde_json::json;

use super::{Table, content_of, restore_key};
use crate::data::record_output::value_text;
use crate::error::CliError;
use crate::system_clock::format_time;
use crate::terminal::printer::{Printer, shortened};

/// What a rollback writes.
struct Version {
    content: Vec<u8>,
    /// `None` if the key keeps its flags.
    new_flags: Option<u64>,
    ttl: Option<Duration>,
}

impl Table {
    /// The versions of a key, the oldest first. Their texts are as they were written.
    async fn versions(&self, key: &str) -> Result<Vec<Record>, CliError> {
        let stored = Subject::key(&stored_key(key)).map_err(CliError::refused)?;
        let mut versions = Vec::new();
        let mut from = "start".to_owned();
        loop {
            let path = routes::records(&self.name)
                .with("filter", &stored)
                .with("from", &from);
            let mut page: RecordPage = self.client.get_exact_records(&path).await?;
            page.records.iter_mut().for_each(restore_key);
            versions.extend(page.records);
            if !page.more {
                break;
            }
            from = page.next.to_string();
        }
        if versions.is_empty() {
            Err(CliError::Refused(format!(
                "there is no key {key}, and no former value of it"
            )))
        } else {
            Ok(versions)
        }
    }

    pub(super) async fn history(&self, key: &str, printer: &Printer) -> Result<(), CliError> {
        let versions = self.versions(key).await?;
        printer.data(&json!({ "records": versions }), |_| {
            let row = |record: &Record| {
                let author = if record.author.is_empty() {
                    "(end of lifetime)"
                } else {
                    &record.author
                };
                let cells = [
                    &record.revision.to_string(),
                    &format_time(Some(record.time_ms)),
                    author,
                    &shortened(&value_text(record)),
                ];
                cells.map(|cell| Printable(cell).to_string()).to_vec()
            };
            table(
                &["REVISION", "TIME", "AUTHOR", "VALUE"],
                versions.iter().map(row),
            )
        })
    }

    /// The flags of a version of a key. `None` if the table has lost that revision.
    async fn flags_of(&self, key: &str, version: &Record) -> Result<Option<u64>, CliError> {
        let path = routes::entries(&self.name)
            .with("key", stored_key(key))
            .with("revision", version.revision);
        match self.client.get_current_records::<KeyEntries>(&path).await {
            Ok(found) => Ok(found.records.first().map(|entry| entry.attributes.flags)),
            Err(CliError::Refused(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// The version to which a key returns by default: the last one that differs from the present
    /// one. Each write of an equal value has added a version.
    async fn last_different<'a>(
        &self,
        key: &str,
        versions: &'a [Record],
    ) -> Result<Option<&'a Record>, CliError> {
        let Some((newest, former)) = versions.split_last() else {
            return Ok(None);
        };
        let Some(previous) = former.iter().rfind(|record| !record.deleted) else {
            return Ok(None);
        };
        let differs = |record: &&Record| {
            record.text != newest.text
                || record.base64 != newest.base64
                || record.expires_ms.is_some() != newest.expires_ms.is_some()
        };
        if newest.deleted
            || differs(&previous)
            || self.flags_of(key, previous).await? != self.flags_of(key, newest).await?
        {
            return Ok(Some(previous));
        }
        Ok(former
            .iter()
            .filter(|record| !record.deleted)
            .rfind(differs)
            .or(Some(previous)))
    }

    /// Writes a former value again with its flags and its TTL, unless the key changes
    /// meanwhile.
    pub(super) async fn rollback(
        &self,
        key: &str,
        revision: Option<u64>,
        printer: &Printer,
    ) -> Result<(), CliError> {
        let versions = self.versions(key).await?;
        let former = match revision {
            Some(revision) => versions
                .iter()
                .find(|record| record.revision == revision && !record.deleted),
            None => self.last_different(key, &versions).await?,
        };
        let Some(former) = former else {
            let wanted = revision.map_or("no former value".to_owned(), |revision| {
                format!("no value with revision {revision}")
            });
            return Err(CliError::Refused(format!(
                "{key} has {wanted}; `hivemind kv history {key}` lists its values"
            )));
        };
        let present = versions.last().filter(|newest| !newest.deleted);
        let present_flags = match present {
            Some(present) => self.flags_of(key, present).await?,
            None => Some(0),
        };
        let flags = self.flags_of(key, former).await?;
        if flags.is_none() && present_flags.is_some_and(|flags| flags != 0) {
            printer.note(
                "the voters cannot tell the former flags of the key, so it keeps its present ones",
            );
        }
        let version = Version {
            content: content_of(former)?,
            new_flags: if flags == present_flags { None } else { flags },
            ttl: former
                .expires_ms
                .map(|end| Duration::from_millis(end.saturating_sub(former.time_ms).max(1))),
        };
        let ttl = version
            .ttl
            .map(|time| format!(" for {}", format_duration(time)))
            .unwrap_or_default();
        let written = self
            .write_version(
                &stored_key(key),
                version,
                present.map_or(0, |present| present.revision),
            )
            .await?;
        printer.result(&written, |written| {
            format!(
                "set {key} to its value of revision {}{ttl}, revision {}\n",
                former.revision, written.revision
            )
        })
    }

    /// Only a transaction sets flags, and it sets no TTL.
    async fn write_version(
        &self,
        stored: &str,
        version: Version,
        expected: u64,
    ) -> Result<Written, CliError> {
        let Version {
            content,
            new_flags,
            ttl,
        } = version;
        if new_flags.is_none() {
            return self
                .write(
                    self.path(stored).with_ttl(ttl).put(),
                    content,
                    Some(expected),
                )
                .await;
        }
        let step = StepBody {
            action: "set".to_owned(),
            key: stored.to_owned(),
            value: Some(Content::Bytes {
                base64: BASE64.encode(&content),
            }),
            flags: new_flags,
            revision: Some(expected),
            session: None,
        };
        let revision = self.transact(vec![step]).await?.revision;
        match ttl {
            Some(ttl) => self
                .renew(stored, revision, ttl)
                .await
                .map_err(|error| error.after("the key has its value, but no TTL")),
            None => Ok(Written { revision, count: 1 }),
        }
    }
}
