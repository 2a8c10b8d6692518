//! Salvages the records that no voter can read: takes them from a backup, or gives them up.

use hivemind_types::time::Timestamp;

use crate::file_jobs::FileJobs;
use crate::model::{Entry, Revision, RevisionSet, RevisionSetExt as _, SESSIONS_TABLE, StreamName};
use crate::request::error::Fault;
use crate::request::session::Session;
use crate::request::{LostRecords, Refusal};
use crate::state::data::RegionData;
use crate::state::streams::Streams;
use crate::storage::{FileError, ReadError};
use crate::stream::map::StreamMap;

/// With one more record of the largest size, this still fits in a command. In bytes.
const SALVAGE_PAGE_BYTES: u64 = 256 << 10;

/// The first of the wanted records, as many as fit in one command. Takes their revisions out of
/// `wanted`.
pub(crate) fn entries_for_salvage(
    streams: &Streams,
    stream: &StreamName,
    wanted: &mut RevisionSet,
) -> Result<Vec<Entry>, ReadError> {
    let all = std::mem::take(wanted);
    let Some(stream) = streams.get(stream) else {
        return Ok(Vec::new());
    };
    let page = stream.record_page(&all, streams.revision(), SALVAGE_PAGE_BYTES);
    if page.is_uncertain {
        return Err(stream
            .suspect_files()
            .next()
            .map_or(ReadError::Missing, |file| {
                FileError::Damaged(file.id()).into()
            }));
    }
    *wanted = all.without(&RevisionSet::of(Revision(0)..=page.through));
    Ok(page
        .records
        .into_iter()
        .map(|(record, attributes)| Entry { record, attributes })
        .collect())
}

/// As the leader, refuses a salvage while a voter may still have the records.
pub(crate) fn check_salvage(
    streams: &StreamMap,
    jobs: Option<&FileJobs>,
    name: &StreamName,
) -> Result<(), Refusal> {
    let records = &streams.find(name)?.records;
    let is_confirmed = jobs.is_some_and(|jobs| jobs.is_loss_confirmed)
        && records.missing.revisions == records.lost;
    if records.lost.is_empty() || is_confirmed {
        return Ok(());
    }
    Err(LostRecords::Unconfirmed {
        stream: name.clone(),
    }
    .into())
}

/// Takes those records of a backup that are lost. Returns their number.
pub(crate) fn restore(
    streams: &mut Streams,
    name: &StreamName,
    mut entries: Vec<Entry>,
) -> Result<u32, Fault> {
    // The backup may be from before a recovery.
    entries.retain(|entry| !streams.revisions.is_undone(entry.record.revision));
    entries.sort_unstable_by_key(|entry| entry.record.revision);
    entries.dedup_by_key(|entry| entry.record.revision);
    streams.change(name, |stream| Ok(stream.restore_lost(entries)?))
}

/// Continues without the lost records, if these are still the ones that the operator has seen.
pub(crate) fn give_up(
    data: &mut RegionData,
    name: &StreamName,
    revisions: &RevisionSet,
    now: Timestamp,
) -> Result<(), Fault> {
    if revisions.is_empty() || data.streams.find(name)?.records.lost != *revisions {
        return Err(LostRecords::Changed {
            stream: name.clone(),
        }
        .into());
    }
    // A session must not end with its description, because that would free its locks.
    let description = || {
        serde_json::to_vec(&Session::default())
            .expect("texts and numbers are valid JSON")
            .into()
    };
    let placeholder = (name.as_str() == SESSIONS_TABLE).then(description);
    let mut last = data.streams.revision();
    data.streams.change(name, |stream| {
        Ok(stream.give_up_lost(placeholder, &mut last, now)?)
    })?;
    data.finish_writes(name, last)
}
