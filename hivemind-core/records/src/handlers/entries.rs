//! Reads keys with their attributes, and says when the response last changed.

use hivemind_types::wire::grants::Right;

use crate::model::{MAX_ANSWER_BYTES, Subject};
use crate::request::Refusal;
use crate::request::access::Access;
use crate::request::entries::{Entries, EntryQuery};
use crate::request::error::Fault;
use crate::state::streams::Streams;

/// The maximum number of keys that one query looks at, including deleted ones.
const MAX_SEARCHED: usize = 5_000;

pub(crate) fn read_page(
    streams: &Streams,
    query: &EntryQuery,
    access: &Access<'_>,
) -> Result<Entries, Fault> {
    let rights = streams.rights_for_key(access, Right::Read, &query.table, &query.text)?;
    let table = streams.find(&query.table)?;
    let key = Subject::prefix(&query.text);
    table.require_table("keys")?;
    let through = query.at.unwrap_or(streams.revision());
    // A key keeps its last versions for longer than the table knows its whole state.
    if !query.is_prefix
        && !table.history.reaches(through)
        && rights.allows(&query.text)
        && let Some(found) = table.records.get(through)?
        && found.head.subject == key
        && !found.head.is_deletion
    {
        return Ok(Entries {
            entries: vec![table.entry(found, query.with_values)?],
            changed: through,
            through,
            next: None,
        });
    }
    if through > streams.revision()
        || streams.revisions.is_undone(through)
        || !table.history.reaches(through)
    {
        return Err(Refusal::Conflict {
            subject: Subject::prefix(query.table.as_str()),
            found: streams.revision(),
        }
        .into());
    }
    rights.check_list(&query.text)?;
    if !query.is_prefix {
        rights.check(&query.text)?;
        if let Some(found) = table
            .stored(&key)?
            .filter(|found| found.head.revision <= through)
        {
            return Ok(Entries {
                changed: found.head.revision,
                entries: vec![table.entry(found, query.with_values)?],
                through,
                next: None,
            });
        }
    }
    let unknown = table.keys.as_ref().map_or(table.removed_through, |keys| {
        keys.forgotten.max(keys.protected_since)
    });
    // A recovery may have undone changes.
    let changed = unknown
        .max(
            streams
                .revisions
                .last_recovery()
                .unwrap_or_default()
                .continued,
        )
        .min(through);
    let mut page = Entries {
        changed,
        through,
        ..Entries::default()
    };
    let mut bytes = 0;
    for (searched, found) in table
        .newest_at(&query.text, query.after.as_ref(), through)?
        .enumerate()
    {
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
            bytes += entry.as_ref().map_or(0, |entry| {
                entry.record.size() + entry.record.author.len() as u64
            });
            page.entries.extend(entry);
        }
        page.next = Some(key);
    }
    Ok(Entries { next: None, ..page })
}
