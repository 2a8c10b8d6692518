//! Reads keys with their attributes, and says when the answer last changed.

use hivemind_types::wire::grants::Right;
use serde::{Deserialize, Serialize};

use crate::access::Access;
use crate::attributes::Entry;
use crate::error::Fault;
use crate::query::MAX_ANSWER_BYTES;
use crate::{RegionError, RegionState, Revision, StreamName, Subject};

/// The maximum number of keys that one query looks at, including deleted ones.
const MAX_SEARCHED: usize = 5_000;

/// Selects keys of a table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntryQuery {
    /// The table that has the keys.
    pub table: StreamName,
    /// One key, or the text with which the keys start.
    pub text: String,
    /// Which of the two `text` is.
    pub is_prefix: bool,
    /// Whether the records have their bodies.
    pub with_values: bool,
    /// For a further page: [`Entries::next`].
    pub after: Option<Subject>,
    /// The revision of the state. If the history does not reach it, the query is refused with [`RegionError::Conflict`]. Default: the last.
    pub at: Option<Revision>,
}

/// The answer to an [`EntryQuery`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entries {
    /// The keys that the sender may read, sorted.
    pub entries: Vec<Entry>,
    /// No key of this page was written or deleted after this revision. It never goes back. For one key that exists, it is its revision.
    pub changed: Revision,
    /// The revision of the state.
    pub through: Revision,
    /// The key after which the next page starts.
    pub next: Option<Subject>,
}

impl RegionState {
    pub(crate) fn entries(&self, query: &EntryQuery, access: &Access<'_>) -> Result<Entries, Fault> {
        let rights = self.rights_for_key(access, Right::Read, &query.table, &query.text)?;
        let table = self.stream(&query.table)?;
        let key = Subject::prefix(&query.text);
        table.require_table("keys")?;
        let through = query.at.unwrap_or(self.revision);
        // A key keeps its last versions for longer than the table knows its whole state.
        if !query.is_prefix
            && !table.history.reaches(through)
            && rights.allows(&query.text)
            && let Some(found) = table.records.get(through)?
            && found.head.subject == key
            && !found.head.is_deletion
        {
            return Ok(Entries { entries: vec![table.entry(found, query.with_values)?], changed: through, through, next: None });
        }
        if through > self.revision || self.is_undone(through) || !table.history.reaches(through) {
            return Err(RegionError::Conflict { subject: Subject::prefix(query.table.as_str()), found: self.revision }.into());
        }
        rights.check_list(&query.text)?;
        if !query.is_prefix {
            rights.check(&query.text)?;
            if let Some(found) = table.stored(&key)?.filter(|found| found.head.revision <= through) {
                return Ok(Entries {
                    changed: found.head.revision,
                    entries: vec![table.entry(found, query.with_values)?],
                    through,
                    next: None,
                });
            }
        }
        let unknown = table.keys.as_ref().map_or(table.removed_through, |keys| keys.forgotten.max(keys.protected_since));
        // A recovery may have undone changes.
        let changed = unknown.max(self.skipped.last().map_or(Revision(0), |(_, first)| *first)).min(through);
        let (mut page, mut bytes) = (Entries { changed, through, ..Entries::default() }, 0);
        for (searched, found) in table.newest_at(&query.text, query.after.as_ref(), through)?.enumerate() {
            let (key, revision) = found?;
            if !query.is_prefix && key.as_str() != query.text {
                break;
            }
            if searched == MAX_SEARCHED || bytes >= MAX_ANSWER_BYTES {
                return Ok(page);
            }
            if revision <= through && rights.allows(key.as_str()) {
                page.changed = page.changed.max(revision);
                let entry = table
                    .records
                    .get(revision)?
                    .filter(|found| !found.head.is_deletion)
                    .map(|found| table.entry(found, query.with_values))
                    .transpose()?;
                bytes += entry.as_ref().map_or(0, |entry| entry.record.size() + entry.record.author.len() as u64);
                page.entries.extend(entry);
            }
            page.next = Some(key);
        }
        Ok(Entries { next: None, ..page })
    }
}
