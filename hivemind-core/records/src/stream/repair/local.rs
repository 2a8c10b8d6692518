//! The steps that repair a stream from this node's own files.
//!
//! The records are the source of truth, and the indexes are derived from them. So each call of
//! [`Stream::repair_locally`] takes the first of these steps that applies:
//!
//! 1. It copies the readable entries of a damaged file of records to a new file. The others become
//!    [missing](crate::stream::record_map::Missing).
//! 2. It reads missing records again, because the fault may have been temporary.
//! 3. It copies the readable entries of damaged indexes, and derives the rest. It must derive
//!    exactly as many entries as were unreadable.
//!
//! A suspect file that turns out to match its hash is kept as it is.
//!
//! A file in the [plain layout](Layout::Plain) with a wrong hash may have misplaced extents that
//! pass their checksums. So an index in such a file is derived as a whole, and all its records
//! become missing. A record returns if the index confirms it, from another voter, or as the
//! [last resort](Evidence).

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{self, Excluded, Included, Unbounded};
use std::ops::RangeInclusive;
use std::sync::Arc;

use crate::model::{
    Attributes, Revision, RevisionExt as _, RevisionSet, RevisionSetExt as _, Subject,
};
use crate::storage::{
    AnyMap, Evidence, FileError, FileReader, FileRepair, Files, Key, KeyRange, Layout, Merge, Part,
    ReadError, fill_gaps,
};
use crate::stream::Stream;
use crate::stream::history::Replaced;
use crate::stream::record_map::revisions_of;
use crate::stream::stored::{Newest, StoredRecord};

/// The slots of the indexes in [`Stream::maps`].
const SUBJECTS: usize = 1;
const HISTORY: usize = 2;
const HISTORY_BY_SUBJECT: usize = 3;
/// If the gaps concern more subjects, all are indexed again. That needs no memory for them.
const MAX_SELECTED: usize = 100_000;

/// The result of one step.
pub(crate) enum RepairStep {
    /// These files match their names, so their fault has passed.
    Intact(Vec<Part>),
    Records {
        file_repair: Box<FileRepair>,
        missing: RevisionSet,
    },
    Indexes(Vec<RepairedIndex>),
    /// Missing records that this node can read again.
    Returned(Vec<StoredRecord>),
}

pub(crate) struct RepairedIndex {
    slot: usize,
    file_repairs: Vec<FileRepair>,
    /// The entries that the repairs lack.
    filling: Part,
}

#[derive(Clone, Debug)]
pub(crate) enum RepairError {
    Unreadable(ReadError),
    /// An entry of an index is damaged, and so is all that it follows from.
    NotDerivable,
}

impl<E: Into<ReadError>> From<E> for RepairError {
    fn from(error: E) -> Self {
        RepairError::Unreadable(error.into())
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
fn ends<K: Key>((start, end): &KeyRange) -> Result<(K, K), RepairError> {
    let key = |bound: &Bound<Vec<u8>>| {
        if let Included(key) | Excluded(key) = bound {
            K::read(key)
        } else {
            None
        }
    };
    key(start).zip(key(end)).ok_or(RepairError::NotDerivable)
}

/// If an entry is doubted, its key may be wrong too. Then the whole file is one gap.
fn repair_index_file(
    part: &Part,
    has_filters: bool,
    evidence: Evidence,
    files: &dyn Files,
) -> Result<FileRepair, FileError> {
    let mut has_doubted = false;
    let mut file_repair =
        FileRepair::run(part, has_filters, evidence, files, |_| has_doubted = true)?;
    if has_doubted {
        let (first, last) = part.key_range();
        file_repair.gaps = vec![(Included(first.to_vec()), Included(last.to_vec()))];
    }
    Ok(file_repair)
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

    /// Whether one of the two maps of TTLs can still read each end.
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
    pub(crate) fn repair_locally(
        self,
        evidence: Evidence,
        files: &dyn Files,
    ) -> Result<RepairStep, RepairError> {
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
                Ok(RepairStep::Intact(vec![part]))
            } else {
                self.repair_record_file(&part, files)
            };
        }
        let returned = self.read_missing_again(evidence, files.sizes().memory_bytes);
        if !returned.is_empty() || self.suspect_files().next().is_none() {
            return Ok(RepairStep::Returned(returned));
        }
        let intact: Vec<Part> = self
            .suspect_files()
            .filter(|part| is_intact(part))
            .cloned()
            .collect();
        if !intact.is_empty() {
            return Ok(RepairStep::Intact(intact));
        }
        match self.clone().repair_indexes(Evidence::Confirmed, files) {
            Err(RepairError::NotDerivable) if evidence == Evidence::Plausible => {
                self.repair_indexes(evidence, files)
            }
            result => result,
        }
    }

    /// Takes the result of [`Stream::repair_locally`]. Returns whether it has changed something.
    pub(crate) fn finish_repair(&mut self, step: &RepairStep) -> bool {
        let counts = self.counts();
        match step {
            RepairStep::Intact(parts) => parts.iter().for_each(|part| part.set_suspect(false)),
            RepairStep::Records {
                file_repair,
                missing,
            } => {
                if !file_repair.is_current(self.records.map.parts()) {
                    return false;
                }
                self.records.map.finish_file_repair(file_repair);
                if file_repair.unreadable.len() > 0 {
                    self.records.missing.count += u64::from(file_repair.unreadable.len());
                    self.records.missing.revisions.add(missing);
                    self.records
                        .missing
                        .sources
                        .push(file_repair.unreadable.clone());
                }
            }
            RepairStep::Indexes(indexes) => {
                let maps = self.maps_mut();
                if !indexes.iter().all(|index| {
                    index
                        .file_repairs
                        .iter()
                        .all(|file_repair| file_repair.is_current(maps[index.slot].parts()))
                }) {
                    return false;
                }
                for RepairedIndex {
                    slot,
                    file_repairs,
                    filling,
                } in indexes
                {
                    for file_repair in file_repairs.iter() {
                        maps[*slot].finish_file_repair(file_repair);
                    }
                    maps[*slot].add_part(filling.clone());
                }
            }
            RepairStep::Returned(records) => {
                return self.restore_missing(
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

    fn repair_record_file(
        &self,
        damaged: &Part,
        files: &dyn Files,
    ) -> Result<RepairStep, RepairError> {
        let mut missing = RevisionSet::default();
        let file_repair = FileRepair::run(damaged, false, Evidence::Confirmed, files, |key| {
            if let Some(revision) = Revision::read(key) {
                missing.insert(revision..=revision);
            }
        })?;
        for gap in &file_repair.gaps {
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
        Ok(RepairStep::Records {
            file_repair: Box::new(file_repair),
            missing,
        })
    }

    /// All revisions of a log whose records are removed.
    pub(crate) fn removed_from_log(&self) -> RevisionSet {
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

    fn repair_indexes(
        mut self,
        evidence: Evidence,
        files: &dyn Files,
    ) -> Result<RepairStep, RepairError> {
        let layout = self.layout();
        let missing = self.heads_of_missing()?;
        let mut repaired = Vec::new();
        for (slot, map) in self.maps_mut().into_iter().enumerate().skip(SUBJECTS) {
            let file_repairs = suspects(map)
                .map(|part| repair_index_file(part, map.has_filters(), evidence, files))
                .collect::<Result<Vec<_>, _>>()?;
            for file_repair in file_repairs.iter() {
                map.finish_file_repair(file_repair);
            }
            let gaps: Vec<KeyRange> = file_repairs
                .iter()
                .flat_map(|file_repair| file_repair.gaps.iter().cloned())
                .collect();
            repaired.extend((!file_repairs.is_empty()).then_some((slot, file_repairs, gaps)));
        }
        let mut selection = Selection {
            listed: missing.values().map(|head| head.subject.clone()).collect(),
            ..Selection::default()
        };
        for (slot, _, gaps) in &repaired {
            gaps.iter()
                .try_for_each(|gap| self.select(*slot, gap, &mut selection))?;
        }
        let mut derived = self.derive_indexes(&selection, missing, files)?;
        if repaired.iter().any(|(slot, ..)| *slot > HISTORY_BY_SUBJECT) {
            derived.lifetimes.paused_ms = self.lifetimes.paused_ms;
            for (revision, end) in self.lifetimes.readable() {
                derived.lifetimes.set(revision, end)?;
                derived.spill(files.sizes().memory_bytes, layout, files)?;
            }
        }
        derived.spill(0, layout, files)?;
        let mut indexes = Vec::new();
        for (slot, file_repairs, gaps) in repaired {
            let filling = fill_gaps(
                self.maps()[slot],
                &gaps,
                derived.maps()[slot].parts(),
                files,
            )?;
            if filling.len()
                != file_repairs
                    .iter()
                    .map(|file_repair| file_repair.unreadable.len())
                    .sum::<u32>()
            {
                return Err(RepairError::NotDerivable);
            }
            indexes.push(RepairedIndex {
                slot,
                file_repairs,
                filling,
            });
        }
        Ok(RepairStep::Indexes(indexes))
    }

    /// What the indexes know about the missing records. Without one of them, an older record of its
    /// subject would seem to be the newest.
    fn heads_of_missing(&self) -> Result<BTreeMap<Revision, Head>, RepairError> {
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
            Err(RepairError::NotDerivable)
        }
    }

    /// Adds the subjects that may have entries in the gap of an index.
    fn select(
        &self,
        slot: usize,
        gap: &KeyRange,
        selection: &mut Selection,
    ) -> Result<(), RepairError> {
        match slot {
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
