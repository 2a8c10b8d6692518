//! `hivemind kv history` and `hivemind kv rollback`: the former values of a key.

use std::time::Duration;

use hivemind_api::key_escape::stored_key;
use hivemind_api::model::{Record, RecordPage};
use hivemind_api::text_table::table;
use hivemind_client::routes;
use hivemind_core::printable::Printable;
use hivemind_core::regions::Subject;
use hivemind_daemon::settings_file::format_duration;
use serde_json::json;

use super::{Table, content_of, restore_key};
use crate::data::record_output::value_text;
use crate::error::CliError;
use crate::system_clock::format_time;
use crate::terminal::printer::{Printer, shortened};

impl Table {
    /// The versions of a key, the oldest first. Their texts are as they were written.
    async fn versions(&self, key: &str) -> Result<Vec<Record>, CliError> {
        let stored = Subject::key(&stored_key(key)).map_err(CliError::refused)?;
        let (mut versions, mut from) = (Vec::new(), "start".to_owned());
        loop {
            let path = routes::records(&self.name).with("filter", &stored).with("from", &from);
            let mut page: RecordPage = self.client.get_exact_records(&path).await?;
            page.records.iter_mut().for_each(restore_key);
            versions.extend(page.records);
            if !page.more {
                break;
            }
            from = page.next.to_string();
        }
        if versions.is_empty() { Err(CliError::Refused(format!("there is no key {key}, and no former value of it"))) } else { Ok(versions) }
    }

    pub(super) async fn history(&self, key: &str, printer: &Printer) -> Result<(), CliError> {
        let versions = self.versions(key).await?;
        printer.data(&json!({ "records": versions }), |_| {
            let row = |record: &Record| {
                let author = if record.author.is_empty() { "(end of lifetime)" } else { &record.author };
                let cells = [&record.revision.to_string(), &format_time(Some(record.time_ms)), author, &shortened(&value_text(record))];
                cells.map(|cell| Printable(cell).to_string()).to_vec()
            };
            table(&["REVISION", "TIME", "AUTHOR", "VALUE"], versions.iter().map(row))
        })
    }

    /// Writes a former value again, unless the key changes meanwhile.
    pub(super) async fn rollback(&self, key: &str, revision: Option<u64>, printer: &Printer) -> Result<(), CliError> {
        let versions = self.versions(key).await?;
        let expected = versions.last().filter(|newest| !newest.deleted).map_or(0, |newest| newest.revision);
        let is_wanted = |record: &&Record| revision.map_or(record.revision != expected, |revision| record.revision == revision);
        let Some(former) = versions.iter().filter(|record| !record.deleted).rfind(is_wanted) else {
            let wanted = revision.map_or("no former value".to_owned(), |revision| format!("no value with revision {revision}"));
            return Err(CliError::Refused(format!("{key} has {wanted}; `hivemind kv history {key}` lists its values")));
        };
        let lifetime = former.expires_ms.map(|end| Duration::from_millis(end.saturating_sub(former.time_ms).max(1)));
        let path = self.path(&stored_key(key)).with_ttl(lifetime);
        let written = self.write(path.put(), content_of(former)?, Some(expected)).await?;
        let lifetime = lifetime.map(|time| format!(" for {}", format_duration(time))).unwrap_or_default();
        printer.result(&written, |written| {
            format!("set {key} to its value of revision {}{lifetime}, revision {}\n", former.revision, written.revision)
        })
    }
}
