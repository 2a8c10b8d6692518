//! Scrubs the files of a region: reads each one, and compares its hash with its name.
//!
//! Old records may go unread for months. Without a scrub, they could decay on one voter after the
//! other. With it, damage is found while the other voters still have their copies.

use std::sync::Arc;
use std::time::Duration;

use hivemind_types::time::Time;

use super::{FileJobs, Outcome, start_job};
use crate::storage::{File, FileId, FileReader, Files, Part};
use crate::stream::map::StreamMap;

/// Each file is verified about this often, but no two within [`MIN_PAUSE`].
const INTERVAL: Duration = Duration::from_hours(24);
const MIN_PAUSE: Duration = Duration::from_secs(10);
/// The minimum time between two checks of all files at once.
const FULL_CHECK_PAUSE: Duration = Duration::from_secs(60);

/// Verifies a set of files in turns. It takes the one that has waited longest, so it resumes after
/// a restart. What it finds is in [`Files::damaged`].
#[derive(Clone, Default)]
#[doc(alias = "scrub")]
pub struct Verifier {
    running: Option<Outcome<()>>,
    /// When it last began a file in its turn.
    last_scrub: Option<Time>,
    /// When it looks at the files again.
    next_look: Option<Time>,
    wants_full_check: bool,
    last_full_check: Option<Time>,
    /// An operator wants a check of all files. It neither waits for [`FULL_CHECK_PAUSE`], nor
    /// begins one.
    pub(crate) is_requested: bool,
}

impl Verifier {
    /// Verifies all files soon, because faults of disks come in groups.
    pub(crate) fn check_all(&mut self) {
        self.wants_full_check = true;
    }

    /// Starts a job if one is due. Call it several times per second. Returns the file whose turn
    /// has come.
    #[doc(alias = "poll")]
    pub fn tend(
        &mut self,
        files: &Arc<dyn Files>,
        all: impl FnOnce() -> Vec<Arc<dyn File>>,
        now: Time,
    ) -> Option<FileId> {
        self.running.take_if(|outcome| outcome.get().is_some());
        if self.running.is_some() {
            return None;
        }
        let is_full_check_due = self.wants_full_check
            && self
                .last_full_check
                .is_none_or(|last| now.since(last) >= FULL_CHECK_PAUSE);
        if is_full_check_due {
            self.wants_full_check = false;
            self.last_full_check = Some(now);
        }
        if std::mem::take(&mut self.is_requested) || is_full_check_due {
            let mut all = all();
            // This keeps the order of their turns.
            all.sort_by_cached_key(|file| file.verified_at());
            self.start(files, all);
            return None;
        }
        if now < *self.next_look.get_or_insert(now + MIN_PAUSE) {
            return None;
        }
        self.next_look = Some(now + MIN_PAUSE);
        let damaged = files.damaged();
        let all = all();
        if self
            .last_scrub
            .is_some_and(|last| now.since(last) * (all.len() as u32) < INTERVAL)
        {
            return None;
        }
        let next = all
            .into_iter()
            .min_by_key(|file| (damaged.contains(&file.id()), file.verified_at()))?;
        self.last_scrub = Some(now);
        self.start(files, vec![Arc::clone(&next)]);
        Some(next.id())
    }

    fn start(&mut self, files: &Arc<dyn Files>, chosen: Vec<Arc<dyn File>>) {
        self.running = Some(start_job(files, |_| {
            for file in chosen {
                let _marks_the_file = FileReader::new(file).verify();
            }
            Ok(())
        }));
    }

    pub(crate) fn is_running(&self) -> bool {
        self.running.is_some()
    }
}

impl FileJobs {
    /// Confirms the plain files after a start, so that few reads must wait for that.
    pub(super) fn poll_confirmation(&mut self, streams: &StreamMap) {
        if self
            .confirmation
            .as_ref()
            .is_some_and(|outcome| outcome.get().is_none())
        {
            return;
        }
        // Each write needs the indexes, which follow the records. And the newest files have the
        // most readers.
        let next = streams
            .parts()
            .filter(|part| part.awaits_confirmation())
            .last()
            .cloned();
        self.confirmation = next.map(|part| start_job(&self.files, move |_| part.confirm()));
    }

    pub(super) fn poll_scrub(&mut self, streams: &StreamMap, now: Time) {
        // A file that still has removed records at its turn is written again. This limits how long
        // they stay on the disk.
        if let Some(id) = self.scrubber.tend(
            &self.files,
            || streams.parts().filter_map(Part::handle).cloned().collect(),
            now,
        ) && streams
            .parts()
            .any(|part| part.id() == id && part.has_removed())
        {
            self.merges.to_erase.insert(id);
        }
    }
}
