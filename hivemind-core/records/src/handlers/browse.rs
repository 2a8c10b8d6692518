//! Queries for people who look around: the last changes of all tables, the keys of a directory, and
//! the rate of a stream. None has values.

use std::ops::Bound;

use hivemind_types::time::Timestamp;
use hivemind_types::wire::grants::Right;

use crate::model::{
    ACME_TABLE, MAX_ANSWER_BYTES, RUNS_STREAM, Record, Revision, StreamName, Subject,
};
use crate::request::access::Access;
use crate::request::browse::{ChangeQuery, Changes, Folder, Moment};
use crate::request::error::Fault;
use crate::state::streams::Streams;
use crate::storage::ReadError;
use crate::stream::Stream;
use crate::stream::stored::StoredRecord;

/// The maximum number of records that one query looks at.
const MAX_SEARCHED: usize = 20_000;

/// The maximum number of intervals in a rate.
const MAX_INTERVALS: usize = 120;

impl Stream {
    /// The next record that this node has. A search by time does not need the damaged ones.
    fn first_readable_after(&self, revision: Revision) -> Result<Option<StoredRecord>, ReadError> {
        Ok(self
            .records
            .map
            .up_from(Bound::Excluded(revision))
            .next()
            .transpose()?
            .map(|(_, record)| record))
    }

    /// A revision that no record before this moment exceeds, and that all other records do.
    pub(crate) fn revision_before(&self, moment: Moment) -> Result<Revision, ReadError> {
        let is_earlier = |record: &Record| (record.time, record.revision) < moment;
        if self
            .records
            .down_from(self.last)
            .next()
            .transpose()?
            .is_none_or(|last| is_earlier(&last.head))
        {
            return Ok(self.last);
        }
        let mut low = Revision(0);
        let mut high = self.last;
        while low < high {
            let middle = Revision(low.0.midpoint(high.0));
            match self
                .first_readable_after(middle)?
                .filter(|record| is_earlier(&record.head))
            {
                Some(earlier) => low = earlier.head.revision,
                None => high = middle,
            }
        }
        Ok(low)
    }
}

pub(crate) fn last_changes(
    streams: &Streams,
    query: &ChangeQuery,
    access: &Access<'_>,
) -> Result<Changes, ReadError> {
    let is_selected = |(name, stream): &(&StreamName, &Stream)| {
        (stream.config.is_table || name.as_str() == RUNS_STREAM)
            // The clients of a voter or proxy borrow its permissions.
            && name.as_str() != ACME_TABLE
            && access.check_private_log(name.as_str()).is_ok()
            && (query.streams.is_empty() || query.streams.contains(name))
            && stream.last > query.after
    };
    let selected: Vec<_> = streams
        .iter()
        .filter(is_selected)
        .filter_map(|(name, stream)| {
            Some((
                name,
                stream,
                streams.rights(access, Right::Read, name).ok()?,
            ))
        })
        .collect();
    let mut scans = Vec::new();
    // The next record of each stream, sorted by revision.
    let mut next = Vec::new();
    for (number, (_, stream, _)) in selected.iter().enumerate() {
        let scan = scans.push_mut(
            stream
                .records
                .down_from(stream.revision_before(query.before)?),
        );
        next.extend(scan.next().transpose()?.map(|record| (number, record)));
    }
    next.sort_unstable_by_key(|(_, record)| record.head.revision);
    let mut changes = Changes {
        records: Vec::new(),
        rest: None,
        through: streams.revision(),
    };
    let mut bytes = 0;
    for searched in 0.. {
        let Some((number, record)) = next.pop().filter(|(_, record)| {
            record.head.revision > query.after && record.head.time >= query.since
        }) else {
            return Ok(Changes {
                rest: None,
                ..changes
            });
        };
        if searched == MAX_SEARCHED
            || changes.records.len() >= query.limit.max(1) as usize
            || bytes >= MAX_ANSWER_BYTES
        {
            break;
        }
        if let Some(earlier) = scans[number].next().transpose()? {
            next.insert(
                next.partition_point(|(_, other)| other.head.revision < earlier.head.revision),
                (number, earlier),
            );
        }
        let (name, stream, ref rights) = selected[number];
        changes.rest = Some((record.head.time, record.head.revision));
        if record.head.subject.as_str().starts_with(&query.prefix)
            && rights.allows(record.head.subject.as_str())
        {
            let record = stream.entry(record, !stream.config.is_table)?.record;
            bytes += record.size() + record.author.len() as u64;
            changes.records.push((name.clone(), record));
        }
    }
    Ok(changes)
}

/// The names that start with `prefix` and follow `after`. Each ends at the next slash.
pub(crate) fn folder(
    streams: &Streams,
    table: &StreamName,
    (prefix, after): (&str, &str),
    limit: u32,
    access: &Access<'_>,
) -> Result<Folder, Fault> {
    let rights = streams.rights(access, Right::Read, table)?;
    rights.check_open(prefix)?;
    let stream = streams.find(table)?;
    let mut folder = Folder::default();
    let mut last = after.to_owned();
    stream.require_table("folders")?;
    let mut bytes = 0;
    for _ in 0..MAX_SEARCHED {
        let start = match last.strip_suffix('/') {
            _ if last.as_str() < prefix || last.is_empty() => {
                Bound::Included(Subject::prefix(prefix))
            }
            // The zero follows the slash, so this skips the directory.
            Some(parent) => Bound::Included(Subject::prefix(&format!("{parent}0"))),
            None => Bound::Excluded(Subject::prefix(&last)),
        };
        let key = stream.newest_from(start).next().transpose()?;
        let Some(rest) = key
            .as_ref()
            .and_then(|(key, _)| key.as_str().strip_prefix(prefix))
        else {
            return Ok(folder);
        };
        if folder.names.len() >= limit.clamp(1, 1_000) as usize || bytes >= MAX_ANSWER_BYTES {
            break;
        }
        last = format!(
            "{prefix}{}",
            rest.split_inclusive('/').next().unwrap_or_default()
        );
        let is_visible = last
            .strip_suffix('/')
            .map_or_else(|| rights.allows(&last), |path| rights.reaches(path));
        if is_visible {
            bytes += last.len() as u64;
            folder.names.push(last.clone());
        }
    }
    Ok(Folder {
        next: Some(last),
        ..folder
    })
}

/// The number of records that were written between each two of these times, as far as the stream
/// still has them.
pub(crate) fn written(
    streams: &Streams,
    name: &StreamName,
    times: &[Timestamp],
) -> Result<Vec<u64>, Fault> {
    let stream = streams.find(name)?;
    let end = stream
        .records
        .down_from(stream.last)
        .next()
        .transpose()?
        .map_or(0, |last| last.ordinal + 1);
    let mut ordinals = Vec::new();
    for time in times.iter().take(MAX_INTERVALS + 1) {
        let first = stream.first_readable_after(stream.revision_before((*time, Revision(0)))?)?;
        ordinals.push(first.map_or(end, |first| first.ordinal));
    }
    Ok(ordinals
        .windows(2)
        .map(|pair| pair[1].saturating_sub(pair[0]))
        .collect())
}
