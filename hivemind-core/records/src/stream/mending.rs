//! What a node can do about the damaged files of a stream without other voters.
//!
//! It saves the readable entries in new files. The indexes follow from the records, so it fills
//! their gaps itself. Records that it cannot read become
//! [missing](crate::stream::record_map::Missing).
//!
//! A plain file with a wrong hash may have misplaced pieces that pass their checksums. So an index
//! in such a file is derived as a whole, and all its records become missing. A record returns if
//! the index confirms it, from another voter, or as the [last resort](Evidence).

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{self, Excluded, Included, Unbounded};
use std::ops::RangeInclusive;
use std::sync::Arc;

use super::Stream;
use super::history::Replaced;
use super::record_map::revisions_of;
use super::stored::{Newest, StoredRecord};
use crate::model::{
    Attributes, Revision, RevisionExt as _, RevisionSet, RevisionSetExt as _, Subject,
};
use crate::storage::{
    AnyMap, Evidence, FileError, FileReader, Files, Key, KeyRange, Layout, Merge, Part, ReadError,
    Rescue, fill_gaps,
};

/// The places of the indexes in [`Stream::maps`].
const SUBJECTS: usize = 1;
const HISTORY: usize = 2;
const HISTORY_BY_SUBJECT: usize = 3;
/// If the gaps concern more subjects, all are indexed again. That needs no memory for them.
const MAX_SELECTED: usize = 100_000;

/// The result of one step.
pub(crate) enum Mending {
    /// These files match their names, so their fault has passed.
    Intact(Vec<Part>),
    Records {
        rescue: Box<Rescue>,
        missing: RevisionSet,
    },
    Indexes(Vec<MendedIndex>),
    /// Missing records that this node can read again.
    Returned(Vec<StoredRecord>),
}

pub(crate) struct MendedIndex {
    place: usize,
    rescues: Vec<Rescue>,
    /// The entries that the rescues lack.
    filling: Part,
}

#[derive(Clone, Debug)]
pub(crate) enum MendingError {
    Unreadable(ReadError),
    /// An entry of an index is damaged, and so is all that it follows from.
    NotDerivable,
}

impl<E: Into<ReadError>> From<E> for MendingError {
    fn from(error: E) -> Self {
        MendingError::Unreadable(error.into())
    }
}

/// What the indexes need of a record.
struct Head {
    subject: Subject,
    entry: Newest,
    is_deletion: bool,
}

/// The subjects whose entries are derived again.
#[derive(Default)]
struct Selection {
    has_all: bool,
    ranges: Vec<RangeInclusive<Subject>>,
    listed: BTreeSet<Subject>,
}

impl Selection {
    fn contains(&self, subject: &Subject) -> bool {
        self.has_all
            || self.listed.contains(subject)
            || self.ranges.iter().any(|range| range.contains(subject))
    }
}

/// The keys at the two ends of a gap.
fn ends<K: Key>((start, end): &KeyRange) -> Result<(K, K), MendingError> {
    let key = |bound: &Bound<Vec<u8>>| {
        if let Included(key) | Excluded(key) = bound {
            K::read(key)
        } else {
            None
        }
    };
    key(start).zip(key(end)).ok_or(MendingError::NotDerivable)
}

/// If an entry is doubted, its key may be wrong too. Then the whole file is one gap.
fn rescue_index(
    part: &Part,
    has_filters: bool,
    evidence: Evidence,
    files: &dyn Files,
) -> Result<Rescue, FileError> {
    let mut has_doubted = false;
    let mut rescue = Rescue::run(part, has_filters, evidence, files, |_| has_doubted = true)?;
    if has_doubted {
        let (first, last) = part.key_range();
        rescue.gaps = vec![(Included(first.to_vec()), Included(last.to_vec()))];
    }
    Ok(rescue)
}

fn suspects(map: &dyn AnyMap) -> impl Iterator<Item = &Part> {
    map.parts().iter().filter(|part| part.is_suspect())
}

impl Stream {
    pub(crate) fn has_suspect_records(&self) -> bool {
        suspects(&self.records.map).next().is_some()
    }

    /// The files in use that are missing, or of which a read has failed.
    pub(crate) fn suspect_files(&self) -> impl Iterator<Item = &Part> {
        self.maps().into_iter().flat_map(suspects)
    }

    pub(crate) fn is_damaged(&self) -> bool {
        self.records.missing.count > 0 || self.suspect_files().next().is_some()
    }

    /// Whether less [`Evidence`] may save more.
    pub(crate) fn has_unconfirmed_damage(&self) -> bool {
        self.suspect_files()
            .chain(&self.records.missing.sources)
            .any(|part| !part.is_confirmed() && part.handle().is_some())
    }

    /// The latest layout among the files. It shows that all voters can read that one.
    pub(crate) fn layout(&self) -> Layout {
        self.maps()
            .into_iter()
            .flat_map(AnyMap::parts)
            .map(Part::layout)
            .max()
            .unwrap_or_default()
    }

    /// Whether one of the two maps of lifetimes can still read each end.
    #[cfg(any(test, feature = "testing"))]
    pub(crate) fn has_intact_lifetimes(&self) -> bool {
        let intact: BTreeSet<Revision> = self
            .lifetimes
            .readable()
            .map(|(revision, _)| revision)
            .collect();
        intact.len() as u64 == self.lifetimes.maps()[0].entries()
    }

    /// Does the next step on a clone. It may read the whole stream.
    pub(crate) fn mend(
        self,
        evidence: Evidence,
        files: &dyn Files,
    ) -> Result<Mending, MendingError> {
        // The steps rely on each file that is not suspect.
        for part in self
            .maps()
            .into_iter()
            .flat_map(AnyMap::parts)
            .filter(|part| part.awaits_confirmation())
        {
            let _marks_the_file = part.confirm();
        }
        let is_intact = |part: &Part| {
            part.handle()
                .is_some_and(|file| FileReader::new(Arc::clone(file)).verify().is_ok())
        };
        let damaged_records = suspects(&self.records.map).next().cloned();
        if let Some(part) = damaged_records {
            return if is_intact(&part) {
                Ok(Mending::Intact(vec![part]))
            } else {
                self.rescue_records(&part, files)
            };
        }
        let returned = self.read_missing_again(evidence, files.sizes().memory_bytes);
        if !returned.is_empty() || self.suspect_files().next().is_none() {
            return Ok(Mending::Returned(returned));
        }
        let intact: Vec<Part> = self
            .suspect_files()
            .filter(|part| is_intact(part))
            .cloned()
            .collect();
        if !intact.is_empty() {
            return Ok(Mending::Intact(intact));
        }
        match self.clone().mend_indexes(Evidence::Confirmed, files) {
            Err(MendingError::NotDerivable) if evidence == Evidence::Plausible => {
                self.mend_indexes(evidence, files)
            }
            result => result,
        }
    }

    /// Takes the result of [`Stream::mend`]. Returns whether it has changed something.
    pub(crate) fn finish_mending(&mut self, mending: &Mending) -> bool {
        let counts = self.counts();
        match mending {
            Mending::Intact(parts) => parts.iter().for_each(|part| part.set_suspect(false)),
            Mending::Records { rescue, missing } => {
                if !rescue.is_current(self.records.map.parts()) {
                    return false;
                }
                self.records.map.finish_rescue(rescue);
                if rescue.unreadable.len() > 0 {
                    self.records.missing.count += u64::from(rescue.unreadable.len());
                    self.records.missing.revisions.add(missing);
                    self.records.missing.sources.push(rescue.unreadable.clone());
                }
            }
            Mending::Indexes(indexes) => {
                let maps = self.maps_mut();
                if !indexes.iter().all(|index| {
                    index
                        .rescues
                        .iter()
                        .all(|rescue| rescue.is_current(maps[index.place].parts()))
                }) {
                    return false;
                }
                for MendedIndex {
                    place,
                    rescues,
                    filling,
                } in indexes
                {
                    rescues
                        .iter()
                        .for_each(|rescue| maps[*place].finish_rescue(rescue));
                    maps[*place].add_part(filling.clone());
                }
            }
            Mending::Returned(records) => {
                return self.refill(
                    records
                        .iter()
                        .map(|record| (record.head.clone().into_arc(), record.attributes)),
                ) > 0;
            }
        }
        debug_assert_eq!(
            self.counts(),
            counts,
            "each entry of a damaged file is saved, derived or missing"
        );
        true
    }

    fn rescue_records(&self, damaged: &Part, files: &dyn Files) -> Result<Mending, MendingError> {
        let mut missing = RevisionSet::default();
        let rescue = Rescue::run(damaged, false, Evidence::Confirmed, files, |key| {
            if let Some(revision) = Revision::read(key) {
                missing.insert(revision..=revision);
            }
        })?;
        for gap in &rescue.gaps {
            let (first, last) = ends::<Revision>(gap)?;
            let first = if matches!(gap.0, Excluded(_)) {
                first.next()
            } else {
                first
            };
            let last = if matches!(gap.1, Excluded(_)) {
                last.previous()
            } else {
                last
            };
            missing.insert(first..=last);
        }
        // A record that was written again is in a later file than its neighbors.
        missing = missing.without(
            &self
                .records
                .map
                .keys_in_memory()
                .copied()
                .filter(|key| missing.contains(*key))
                .collect(),
        );
        for other in self
            .records
            .map
            .parts()
            .iter()
            .filter(|other| !other.is_same(damaged))
        {
            if missing.overlaps(revisions_of(other)) {
                missing = missing.without(
                    &other
                        .readable_keys::<Revision>()
                        .filter(|key| missing.contains(*key))
                        .collect(),
                );
            }
        }
        if !self.config.is_table {
            missing = missing.without(&self.removed_from_log());
        }
        Ok(Mending::Records {
            rescue: Box::new(rescue),
            missing,
        })
    }

    /// All revisions of a log whose records are removed.
    pub(super) fn removed_from_log(&self) -> RevisionSet {
        let mut removed = self.gaps.clone();
        removed.insert(Revision(0)..=self.removed_through);
        removed
    }

    /// About `max_bytes` of the records that count as missing, although a file has them.
    fn read_missing_again(&self, evidence: Evidence, max_bytes: u64) -> Vec<StoredRecord> {
        let missing = &self.records.missing;
        let parts = missing
            .sources
            .iter()
            .chain(self.records.map.parts())
            .filter(|part| missing.revisions.overlaps(revisions_of(part)));
        let mut found = Vec::new();
        let mut bytes = 0;
        let is_missing = |revision: &Revision| missing.revisions.contains(*revision);
        for part in parts {
            let doubted = part.doubted(false, evidence);
            let mut trusted = part.clone();
            trusted.remove_all_of(&doubted);
            let is_confirmed = part.is_confirmed();
            for (entries, is_trusted) in [(trusted, true), (doubted, false)]
                .into_iter()
                .filter(|(entries, _)| entries.len() > 0)
            {
                // In a file that is not confirmed, the index decides wherever it can.
                let is_right = |record: &StoredRecord| {
                    is_confirmed || self.matches_index(record).unwrap_or(is_trusted)
                };
                for record in entries
                    .readable(is_missing)
                    .map(|(_, record)| record)
                    .filter(is_right)
                {
                    bytes += record.size();
                    found.push(record);
                    if bytes >= max_bytes {
                        return found;
                    }
                }
            }
        }
        found
    }

    fn mend_indexes(
        mut self,
        evidence: Evidence,
        files: &dyn Files,
    ) -> Result<Mending, MendingError> {
        let layout = self.layout();
        let missing = self.heads_of_missing()?;
        let mut rescued = Vec::new();
        for (place, map) in self.maps_mut().into_iter().enumerate().skip(SUBJECTS) {
            let rescues = suspects(map)
                .map(|part| rescue_index(part, map.has_filters(), evidence, files))
                .collect::<Result<Vec<_>, _>>()?;
            rescues.iter().for_each(|rescue| map.finish_rescue(rescue));
            let gaps: Vec<KeyRange> = rescues
                .iter()
                .flat_map(|rescue| rescue.gaps.iter().cloned())
                .collect();
            rescued.extend((!rescues.is_empty()).then_some((place, rescues, gaps)));
        }
        let mut selection = Selection {
            listed: missing.values().map(|head| head.subject.clone()).collect(),
            ..Selection::default()
        };
        for (place, _, gaps) in &rescued {
            gaps.iter()
                .try_for_each(|gap| self.select(*place, gap, &mut selection))?;
        }
        let mut derived = self.derive_indexes(&selection, missing, files)?;
        if rescued
            .iter()
            .any(|(place, ..)| *place > HISTORY_BY_SUBJECT)
        {
            derived.lifetimes.paused_ms = self.lifetimes.paused_ms;
            for (revision, end) in self.lifetimes.readable() {
                derived.lifetimes.set(revision, end)?;
                derived.spill(files.sizes().memory_bytes, layout, files)?;
            }
        }
        derived.spill(0, layout, files)?;
        let mut indexes = Vec::new();
        for (place, rescues, gaps) in rescued {
            let filling = fill_gaps(
                self.maps()[place],
                &gaps,
                derived.maps()[place].parts(),
                files,
            )?;
            if filling.len()
                != rescues
                    .iter()
                    .map(|rescue| rescue.unreadable.len())
                    .sum::<u32>()
            {
                return Err(MendingError::NotDerivable);
            }
            indexes.push(MendedIndex {
                place,
                rescues,
                filling,
            });
        }
        Ok(Mending::Indexes(indexes))
    }

    /// What the indexes know about the missing records. Without one of them, an older record of its
    /// subject would seem to be the newest.
    fn heads_of_missing(&self) -> Result<BTreeMap<Revision, Head>, MendingError> {
        let missing = &self.records.missing;
        let mut heads = BTreeMap::new();
        if missing.count == 0 {
            return Ok(heads);
        }
        for (subject, entry) in self
            .newest
            .readable()
            .filter(|(_, entry)| missing.revisions.contains(entry.revision))
        {
            heads.insert(
                entry.revision,
                Head {
                    subject,
                    entry,
                    is_deletion: false,
                },
            );
        }
        for (replaced, (subject, size)) in self
            .history
            .in_order
            .readable()
            .filter(|(key, _)| missing.revisions.contains(key.revision))
        {
            let entry = Newest {
                revision: replaced.revision,
                size: size.try_into().ok(),
                attributes: Attributes::default(),
                checksum: None,
            };
            heads.insert(
                entry.revision,
                Head {
                    subject,
                    entry,
                    is_deletion: replaced.is_deletion(),
                },
            );
        }
        // The index of a log has only some of its records, so it waits until no more of them can
        // come.
        let is_final = !self.config.is_table && missing.revisions.is_subset(&self.records.lost);
        if heads.len() as u64 == missing.count || is_final {
            Ok(heads)
        } else {
            Err(MendingError::NotDerivable)
        }
    }

    /// Adds the subjects that may have entries in the gap of an index.
    fn select(
        &self,
        place: usize,
        gap: &KeyRange,
        selection: &mut Selection,
    ) -> Result<(), MendingError> {
        match place {
            SUBJECTS => selection
                .ranges
                .push(ends(gap).map(|(first, last)| first..=last)?),
            HISTORY_BY_SUBJECT => selection
                .ranges
                .push(ends::<(Subject, Revision)>(gap).map(|(first, last)| first.0..=last.0)?),
            HISTORY => {
                let (first, last) = ends::<Replaced>(gap)?;
                for entry in self.records.map.up_from(Included(first.by)) {
                    let (revision, replacement) = entry?;
                    selection.has_all |= selection.listed.len() >= MAX_SELECTED;
                    if revision > last.by || selection.has_all {
                        break;
                    }
                    selection.listed.insert(replacement.head.subject.clone());
                }
            }
            _lifetimes => {}
        }
        Ok(())
    }

    /// A stream without records, whose indexes have the entries of some subjects.
    fn derive_indexes(
        &self,
        selection: &Selection,
        missing: BTreeMap<Revision, Head>,
        files: &dyn Files,
    ) -> Result<Stream, ReadError> {
        let mut derived = Stream::new(self.config, Revision(0), self.is_upgraded);
        let layout = self.layout();
        let mut missing = missing.into_values().peekable();
        for found in self.records.map.up_from(Unbounded) {
            let (revision, record) = found?;
            while let Some(head) = missing.next_if(|head| head.entry.revision < revision) {
                derived.index(&head.subject, head.entry, head.is_deletion)?;
            }
            missing.next_if(|head| head.entry.revision == revision);
            if selection.contains(&record.head.subject) {
                let checksum = if self.has_checksum(revision) {
                    Some(crc32fast::hash(&record.clone().load(None)?.body))
                } else {
                    None
                };
                let entry = Newest {
                    revision,
                    size: record.size().try_into().ok(),
                    attributes: record.attributes,
                    checksum,
                };
                derived.index(&record.head.subject, entry, record.head.is_deletion)?;
                derived.spill(files.sizes().memory_bytes, layout, files)?;
            }
        }
        for head in missing {
            derived.index(&head.subject, head.entry, head.is_deletion)?;
        }
        Ok(derived)
    }

    /// Replaces the index of subjects and the history by ones that follow from the records.
    pub(crate) fn reindex(&mut self, files: &dyn Files) -> Result<(), ReadError> {
        let derived = self.derive_indexes(
            &Selection {
                has_all: true,
                ..Selection::default()
            },
            BTreeMap::new(),
            files,
        )?;
        self.newest = derived.newest;
        self.history = derived.history;
        Ok(())
    }

    /// Writes each map to files that has more than `max_bytes` in memory. It waits for the disk.
    fn spill(
        &mut self,
        max_bytes: u64,
        layout: Layout,
        files: &dyn Files,
    ) -> Result<(), FileError> {
        for map in self
            .maps_mut()
            .into_iter()
            .filter(|map| map.memory() > max_bytes)
        {
            let part = map.begin_flush(layout)(files)?;
            map.finish_flush(Some(&part));
            let inputs = map.choose_merge(files.sizes()).to_vec();
            if !inputs.is_empty() {
                map.finish_merge(&Merge::run(inputs, map.has_filters(), layout, files)?);
            }
        }
        Ok(())
    }
}
