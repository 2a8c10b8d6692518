//! Records that no voter can read, and what a node tells about its damage.

use hivemind_types::time::Timestamp;

use crate::attributes::Entry;
use crate::error::Fault;
use crate::file_jobs::Obstacle;
use crate::later::Loss;
use crate::names::SESSIONS_TABLE;
use crate::session::Session;
use crate::store::{FileError, ReadError};
use crate::stream::Stream;
use crate::{RegionError, RegionState, RegionTopic, RevisionSet, StreamName};

/// The maximum number of streams that have a problem of their own.
const MAX_REPORTED: usize = 4;
/// With one more record of the largest size, this still fits in a command. In bytes.
const SALVAGE_PAGE_BYTES: u64 = 256 << 10;

/// What is wrong with the copy of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Damage {
    /// The number of damaged files that the node has not replaced yet.
    pub files: u64,
    /// The number of records that it must get from other voters.
    pub missing_records: u64,
    /// What the repair waits for, and what an operator can do. `None` if only a salvage is left.
    pub problem: Option<String>,
}

impl RegionState {
    /// Whether this node knows of a damaged file, or misses records.
    pub fn is_damaged(&self) -> bool {
        self.streams.values().any(Stream::is_damaged)
    }

    /// Whether a file in use is known to be damaged or missing.
    pub fn has_damaged_files(&self) -> bool {
        self.streams.values().any(|stream| stream.suspect_files().next().is_some())
    }

    pub(crate) fn has_unreadable_records(&self) -> bool {
        self.streams.values().any(|stream| stream.records.missing.count > 0 || !stream.records.lost.is_empty())
    }

    /// `None` if this node knows of no damage. `region` is the name of the region.
    pub fn damage(&self, region: &str) -> Option<Damage> {
        let damaged: Vec<_> = self.streams.iter().filter(|(_, stream)| stream.is_damaged()).collect();
        let is_in_repair =
            |stream: &Stream| stream.suspect_files().next().is_some() || !stream.records.missing.revisions.is_subset(&stream.records.lost);
        let problem = damaged.iter().find(|(_, stream)| is_in_repair(stream)).map(|(name, _)| {
            let next = match self.jobs.as_ref().and_then(|jobs| jobs.mender.obstacle(name)) {
                None => "the host repairs that by itself, from any voter that has the records. Check its disk".to_owned(),
                Some(Obstacle::Disk(error)) => format!("its repair waits, because {error}. Check the disk and its free space"),
                Some(Obstacle::NeedsFeature) => "its repair needs the features sessions and records-3: `hivemind features list` shows what they wait for".to_owned(),
                Some(Obstacle::NotDerivable) => "an index is damaged too, so the host needs a voter with an intact copy. If there is none, see `hivemind restore --help`".to_owned(),
            };
            format!("a file of the stream {name} in the region {region} is damaged, missing or unreadable on this host; {next}")
        });
        (!damaged.is_empty()).then(|| Damage {
            files: damaged.iter().map(|(_, stream)| stream.suspect_files().count() as u64).sum(),
            missing_records: damaged.iter().map(|(_, stream)| stream.records.missing.count).sum(),
            problem,
        })
    }

    /// The streams with records that no voter can read.
    pub fn losses(&self) -> impl Iterator<Item = Loss> {
        let streams = self.streams.iter().filter(|(_, stream)| !stream.records.lost.is_empty());
        streams.map(|(name, stream)| Loss {
            stream: name.clone(),
            revisions: stream.records.lost.clone(),
            records: stream.records.missing.count,
        })
    }

    pub(crate) fn loss_problems(&self, region: &str) -> impl Iterator<Item = String> {
        self.losses().take(MAX_REPORTED).map(move |Loss { stream, revisions, .. }| {
            format!(
                "no voter can read the records of the stream {stream} with the revisions {revisions}, because files are damaged; \
                 `hivemind region salvage {region}` shows how to take them from a backup, or to give them up"
            )
        })
    }

    /// In the region of a backup: the first of the wanted records, as many as fit in one command. Takes their revisions out of `wanted`, so
    /// call it until that is empty.
    ///
    /// # Errors
    /// [`ReadError`]: the backup is damaged.
    pub fn entries_for_salvage(&self, stream: &StreamName, wanted: &mut RevisionSet) -> Result<Vec<Entry>, ReadError> {
        let all = std::mem::take(wanted);
        let Some(stream) = self.streams.get(stream) else { return Ok(Vec::new()) };
        let page = stream.record_page(&all, self.revision, SALVAGE_PAGE_BYTES);
        if page.is_uncertain {
            return Err(stream.suspect_files().next().map_or(ReadError::Missing, |file| FileError::Damaged(file.id()).into()));
        }
        *wanted = all.without(&RevisionSet::of(crate::Revision(0)..=page.through));
        Ok(page.records.into_iter().map(|(record, attributes)| Entry { record, attributes }).collect())
    }

    /// As the leader, refuses a salvage while a voter may still have the records.
    pub(crate) fn check_salvage(&self, name: &StreamName) -> Result<(), RegionError> {
        let records = &self.stream(name)?.records;
        let is_confirmed = self.jobs.as_ref().is_some_and(|jobs| jobs.is_loss_confirmed) && records.missing.revisions == records.lost;
        if records.lost.is_empty() || is_confirmed {
            return Ok(());
        }
        Err(RegionError::about_lost(format!(
            "not every voter has answered whether it has the lost records of {name}, so a salvage must wait; start the voters that are down, or \
             remove them with `hivemind member delete NAME`"
        )))
    }

    pub(crate) fn mark_lost(&mut self, streams: Vec<(StreamName, RevisionSet)>) {
        for (name, lost) in streams {
            if let Some(stream) = self.streams.get_mut(&name) {
                stream.records.lost = lost;
                self.note_loss_changed(name);
            }
        }
    }

    pub(crate) fn restore_lost(&mut self, name: StreamName, mut entries: Vec<Entry>) -> Result<u32, Fault> {
        // The backup may be from before a recovery.
        entries.retain(|entry| !self.is_undone(entry.record.revision));
        entries.sort_by_key(|entry| entry.record.revision);
        entries.dedup_by_key(|entry| entry.record.revision);
        let count = self.change(&name, |stream| Ok(stream.restore_lost(entries)?))?;
        self.note_loss_changed(name);
        Ok(count)
    }

    pub(crate) fn give_up_lost(&mut self, name: StreamName, revisions: &RevisionSet, now: Timestamp) -> Result<(), Fault> {
        if revisions.is_empty() || self.stream(&name)?.records.lost != *revisions {
            return Err(
                RegionError::about_lost(format!("the lost records of {name} have changed; look at them again before the salvage")).into()
            );
        }
        // A session must not end with its description, because that would free its locks.
        let description = || serde_json::to_vec(&Session::default()).expect("texts and numbers are valid JSON").into();
        let placeholder = (name.as_str() == SESSIONS_TABLE).then(description);
        let mut last = self.revision;
        self.change(&name, |stream| Ok(stream.give_up_lost(placeholder, &mut last, now)?))?;
        self.finish_writes(&name, last)?;
        self.note_loss_changed(name);
        Ok(())
    }

    fn note_loss_changed(&mut self, name: StreamName) {
        self.changes.push(RegionTopic::Stream(name));
        if let Some(jobs) = &mut self.jobs {
            jobs.is_outdated = true;
        }
    }
}
