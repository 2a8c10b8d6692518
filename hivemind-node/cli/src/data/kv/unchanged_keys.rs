//! Compares the keys of an import with the table. An import that is repeated must not push former
//! values out of the history.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use data_encoding::BASE64;
use hivemind_api::model::{KeyEntries, KeyEntry, NewRecord};
use hivemind_client::internal::{PROTECTED, routes};
use hivemind_core::regions::Subject;

use super::{Table, content_of};
use crate::error::CliError;

/// A key of an import.
#[derive(Clone)]
pub(super) struct ImportedKey {
    pub(super) record: NewRecord,
    /// `None` if the key keeps its flags.
    pub(super) flags: Option<u64>,
}

impl ImportedKey {
    /// Whether the table has this value already. A TTL may have another length.
    fn has_value_of(&self, KeyEntry { record, .. }: &KeyEntry) -> bool {
        let content = BASE64.decode(self.record.base64.as_deref().unwrap_or_default().as_bytes());
        self.record.ttl_s.is_some() == record.expires_ms.is_some()
            && content.is_ok_and(|new| content_of(record).is_ok_and(|old| old == new))
    }
}

/// A key that needs only a new TTL.
pub(super) struct Renewal {
    key: ImportedKey,
    revision: u64,
}

/// What the table has for a key of an import.
struct Present {
    revision: u64,
    flags: u64,
    has_same_value: bool,
}

impl Table {
    /// Removes the keys that the table has already, and the flags that need no change. If a key
    /// occurs twice, the last one counts.
    pub(super) async fn drop_unchanged(
        &self,
        keys: &mut Vec<ImportedKey>,
    ) -> Result<Vec<Renewal>, CliError> {
        let mut seen = BTreeSet::new();
        keys.reverse();
        keys.retain(|key| seen.insert(key.record.subject.clone()));
        keys.reverse();
        let present = self.compare(keys).await?;
        let mut renewals = Vec::new();
        keys.retain_mut(|key| {
            let found = present.get(&key.record.subject);
            key.flags = key
                .flags
                .filter(|flags| *flags != found.map_or(0, |found| found.flags));
            let Some(found) = found.filter(|found| found.has_same_value && key.flags.is_none())
            else {
                return true;
            };
            if key.record.ttl_s.is_some() {
                renewals.push(Renewal {
                    key: key.clone(),
                    revision: found.revision,
                });
            }
            false
        });
        Ok(renewals)
    }

    /// Looks the keys up, page by page. Keys that this client cannot read count as missing, so they
    /// are written.
    async fn compare(&self, keys: &[ImportedKey]) -> Result<BTreeMap<String, Present>, CliError> {
        let without_marks = keys
            .iter()
            .filter(|key| !key.record.subject.starts_with(PROTECTED));
        let wanted: BTreeMap<&str, &ImportedKey> = without_marks
            .map(|key| (key.record.subject.as_str(), key))
            .collect();
        let mut present = BTreeMap::new();
        let (Some(first), Some(last)) = (wanted.keys().next(), wanted.keys().next_back()) else {
            return Ok(present);
        };
        let prefix: String = first
            .chars()
            .zip(last.chars())
            .take_while(|(one, other)| one == other)
            .map(|(same, _)| same)
            .collect();
        let all = routes::entries(&self.name).with("prefix", prefix);
        let mut after = None;
        loop {
            let page: KeyEntries = match self
                .client
                .get_current_records(&all.clone().with_optional("after", after))
                .await
            {
                Err(CliError::Refused(_) | CliError::Denied(_)) => return Ok(present),
                page => page?,
            };
            for entry in &page.records {
                let Some(key) = wanted.get(entry.record.subject.as_str()) else {
                    continue;
                };
                let found = Present {
                    revision: entry.record.revision,
                    flags: entry.attributes.flags,
                    has_same_value: key.has_value_of(entry),
                };
                present.insert(entry.record.subject.clone(), found);
            }
            let Some(end) = page.next else {
                return Ok(present);
            };
            let Some(next) = wanted
                .range(end.as_str()..)
                .map(|(key, _)| *key)
                .find(|key| *key != end)
            else {
                return Ok(present);
            };
            // The table may have far more keys than the file.
            after = Some(
                just_before(next)
                    .filter(|start| *start > end.as_str())
                    .map_or_else(|| end.clone(), str::to_owned),
            );
        }
    }

    /// Writes the key after all if it has changed or ended since the comparison.
    pub(super) async fn renew_imported(
        &self,
        Renewal { key, revision }: Renewal,
    ) -> Result<(), CliError> {
        let ttl = Duration::from_secs(key.record.ttl_s.unwrap_or_default());
        match self.renew(&key.record.subject, revision, ttl).await {
            Err(CliError::Refused(_) | CliError::Denied(_)) => self.write_batch(vec![key]).await,
            renewed => renewed.map(drop),
        }
    }
}

/// The longest beginning of a key that is a key too. It sorts before the whole one.
fn just_before(key: &str) -> Option<&str> {
    key.char_indices()
        .rev()
        .map(|(end, _)| &key[..end])
        .find(|start| Subject::key(start).is_ok())
}
