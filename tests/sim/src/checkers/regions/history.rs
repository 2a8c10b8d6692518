//! All records that the voters of a region have committed, with those that the limits of the
//! streams have removed since.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hivemind_core::regions::{
    RUNS_STREAM, ReadStart, Record, RegionState, Revision, StreamName, Subject, SubjectFilter,
};
use hivemind_core::time::Time;
use hivemind_records::{Query, Reply};

use super::{RegionReply, ask};
use crate::checkers::Replicas;

/// A recovery raises the revision of a region by this much.
const GENERATION_STEP: u64 = 1 << 32;

/// A TTL may end earlier by one part in this many, because the clocks of nodes may run too fast.
const CLOCK_ERROR: u32 = 50;
/// A TTL may also end earlier by this time, because the region counts in milliseconds.
const ROUNDING: Duration = Duration::from_millis(2);

/// The records of one stream. If it was deleted and created again, these are the records of all
/// streams with this name.
#[derive(Clone, Debug, Default)]
struct StreamHistory {
    records: BTreeMap<Revision, Arc<Record>>,
    /// The versions of each subject.
    subjects: BTreeMap<Subject, BTreeMap<Revision, Arc<Record>>>,
    /// The revisions at which there was no stream with this name.
    deletions: BTreeSet<Revision>,
}

impl StreamHistory {
    /// The last deletion of the stream up to a revision. 0 if there was none.
    fn deleted_at(&self, at: Revision) -> Revision {
        self.deletions
            .range(..=at)
            .next_back()
            .copied()
            .unwrap_or_default()
    }

    /// The newest record of a subject at a revision, or its deletion.
    fn newest(&self, subject: &Subject, at: Revision) -> Option<&Arc<Record>> {
        self.subjects
            .get(subject)?
            .range((Excluded(self.deleted_at(at)), Included(at)))
            .next_back()
            .map(|(_, record)| record)
    }

    fn insert(&mut self, record: &Arc<Record>) {
        self.records.insert(record.revision, Arc::clone(record));
        self.subjects
            .entry(record.subject.clone())
            .or_default()
            .insert(record.revision, Arc::clone(record));
    }
}

/// The committed records of a region.
#[derive(Clone, Debug, Default)]
pub struct RecordHistory {
    streams: BTreeMap<StreamName, StreamHistory>,
    /// The last revision that a voter has applied.
    last: Revision,
    /// Records that took effect with too few replicas on disk.
    unsafe_records: BTreeMap<Revision, Replicas>,
    /// Until when the TTLs of records last, as clients were told.
    lifetimes: BTreeMap<Revision, Time>,
    /// The bodies of all records. Each body is written once.
    bodies: BTreeSet<Bytes>,
    /// Revisions of which no record was seen. A voter can apply several commands in one step, so a
    /// stream can be written, deleted and created again between two looks at it. A deletion takes a
    /// revision too.
    unseen: BTreeSet<Revision>,
    /// The streams that clients have asked to delete.
    deletable: BTreeSet<StreamName>,
    /// The records that recoveries have undone.
    undone: BTreeMap<StreamName, BTreeSet<Revision>>,
    /// The history of the former generation, until the first voter has begun the new one.
    former: Option<Box<RecordHistory>>,
}

impl RecordHistory {
    /// The last revision that a voter has applied.
    pub fn last(&self) -> Revision {
        self.last
    }

    /// Adds the records that no voter had before. `replicas_of` counts the voters that have a
    /// command with this text on disk.
    ///
    /// # Errors
    /// Describes a batch that was written twice, or a TTL that ended too early.
    pub(super) fn record(
        &mut self,
        region: &RegionState,
        now: Time,
        replicas_of: impl Fn(&[u8]) -> Replicas,
    ) -> Result<(), String> {
        let last = region.revision();
        if last <= self.last {
            return Ok(());
        }
        let former = self.former.take();
        let Ok(RegionReply::Accepted(Reply::Streams(streams))) = ask(region, &Query::Streams {})
        else {
            return Ok(());
        };
        let names: BTreeSet<StreamName> = streams.into_iter().map(|status| status.name).collect();
        // A new generation skips revisions.
        let first = if Self::are_in_generation(self.last, last) {
            self.last.0
        } else {
            last.0
        };
        self.unseen.extend((first + 1..=last.0).map(Revision));
        for stream in names.iter().cloned() {
            // A voter can apply more at once than one response has.
            let mut records = Vec::new();
            let mut position = Some(self.last);
            while let Some(from) = position.map(ReadStart::After) {
                let query = Query::Records {
                    stream: stream.clone(),
                    filter: SubjectFilter::all(),
                    from,
                    limit: u32::MAX,
                    wait: false,
                };
                let RegionReply::Accepted(Reply::Page(page)) =
                    ask(region, &query).expect("new records are readable")
                else {
                    break;
                };
                position = match page.records.last() {
                    Some(last) if page.has_more => Some(last.revision),
                    _ => None,
                };
                records.extend(page.records);
            }
            for record in &records {
                self.unseen.remove(&record.revision);
            }
            // The region itself writes the records about runs, which have a checker of their own.
            if stream.as_str() == RUNS_STREAM {
                continue;
            }
            let history = self.streams.entry(stream).or_default();
            for record in &records {
                if !record.body.is_empty() && !self.bodies.insert(record.body.clone()) {
                    return Err(format!(
                        "record {} was written twice: {record:?}",
                        record.revision
                    ));
                }
                if !record.body.is_empty() && former.is_none() {
                    let replicas = replicas_of(&record.body);
                    if !replicas.is_safe() {
                        self.unsafe_records.insert(record.revision, replicas);
                    }
                }
                // The region itself deletes subjects whose TTL has ended.
                if record.is_deletion
                    && record.author.is_empty()
                    && let Some(ended) = history.newest(&record.subject, record.revision)
                    && let Some(&end) = self.lifetimes.get(&ended.revision)
                    && end > now
                {
                    return Err(format!(
                        "the lifetime of {ended:?} ended too early, and not at {end:?}"
                    ));
                }
                history.insert(record);
            }
        }
        self.last = last;
        if let Some(former) = former {
            self.find_undone(*former, region.kept_by_recovery());
        }
        for (_, deleted) in self
            .streams
            .iter_mut()
            .filter(|(name, _)| !names.contains(name))
        {
            deleted.deletions.insert(last);
        }
        Ok(())
    }

    /// Compares the first state of a new generation with the former one.
    fn find_undone(&mut self, former: RecordHistory, kept_through: Revision) {
        self.undone = former.undone;
        self.unseen.extend(former.unseen.range(..=kept_through));
        self.lifetimes = former.lifetimes;
        for (name, stream) in former.streams {
            let undone = stream
                .records
                .range((Excluded(kept_through), Unbounded))
                .map(|(revision, _)| *revision);
            self.undone.entry(name.clone()).or_default().extend(undone);
            // The survivor may have removed older records, which readers can still ask about.
            let kept = stream
                .records
                .range(..=kept_through)
                .map(|(_, record)| record);
            let history = self.streams.entry(name).or_default();
            kept.for_each(|record| history.insert(record));
            history
                .deletions
                .extend(stream.deletions.range(..=kept_through));
        }
    }

    /// A client was told that a record has this TTL from a request that it sent at `since`.
    pub(super) fn lifetime_confirmed(
        &mut self,
        revision: Revision,
        since: Time,
        lifetime: Duration,
    ) {
        let end = since + lifetime.saturating_sub(lifetime / CLOCK_ERROR + ROUNDING);
        let known = self.lifetimes.entry(revision).or_insert(end);
        *known = end.max(*known);
    }

    /// The last deletion of a stream up to a revision. 0 if there was none.
    pub(super) fn deleted_at(&self, stream: &StreamName, at: Revision) -> Revision {
        self.streams
            .get(stream)
            .map_or(Revision(0), |history| history.deleted_at(at))
    }

    /// A client asks to delete a stream.
    pub(super) fn deletion_requested(&mut self, stream: &StreamName) {
        self.deletable.insert(stream.clone());
    }

    /// Whether a stream may have been deleted after `position`, up to `through`.
    pub(super) fn may_be_deleted(
        &self,
        stream: &StreamName,
        position: Revision,
        through: Revision,
    ) -> bool {
        self.deletable.contains(stream)
            && self
                .unseen
                .range((Excluded(position), Unbounded))
                .next()
                .is_some_and(|next| *next <= through)
    }

    /// Whether a record may have been deleted with its stream before it was seen.
    pub(super) fn is_deleted_unseen(&self, stream: &StreamName, revision: Revision) -> bool {
        self.unseen.contains(&revision) && self.may_be_deleted(stream, revision, self.last)
    }

    /// Whether a recovery has happened between two revisions.
    pub(super) fn are_in_generation(one: Revision, other: Revision) -> bool {
        one.0 / GENERATION_STEP == other.0 / GENERATION_STEP
    }

    /// The history for a new generation, which begins with the records of the voter that survived.
    pub(super) fn next_generation(&self) -> RecordHistory {
        let former = self
            .former
            .clone()
            .unwrap_or_else(|| Box::new(self.clone()));
        RecordHistory {
            former: Some(former),
            deletable: self.deletable.clone(),
            ..RecordHistory::default()
        }
    }

    /// Whether a reader at a position has seen records of a stream that a recovery has undone.
    pub(super) fn has_seen_undone(&self, stream: &StreamName, position: Revision) -> bool {
        let Some(undone) = self.undone.get(stream) else {
            return false;
        };
        // The next generation begins far above the undone records of the former one.
        undone
            .range(..=position)
            .next_back()
            .is_some_and(|last| position.0 < last.0 + GENERATION_STEP / 2)
    }

    /// The record with a revision.
    pub fn record_at(&self, stream: &StreamName, revision: Revision) -> Option<&Arc<Record>> {
        self.streams.get(stream)?.records.get(&revision)
    }

    /// The replicas of a record that took effect with too few of them on disk.
    pub(super) fn unsafe_replicas(&self, revision: Revision) -> Option<Replicas> {
        self.unsafe_records.get(&revision).copied()
    }

    /// The newest record of a subject at a revision. 0 if there was none.
    pub(super) fn newest(&self, stream: &StreamName, subject: &Subject, at: Revision) -> Revision {
        let last = self
            .streams
            .get(stream)
            .and_then(|history| history.newest(subject, at));
        last.filter(|record| !record.is_deletion)
            .map_or(Revision(0), |record| record.revision)
    }

    /// Whether a subject had this newest record at `since` or later.
    pub(super) fn had_newest(
        &self,
        stream: &StreamName,
        subject: &Subject,
        newest: Revision,
        since: Revision,
    ) -> bool {
        let versions = self
            .streams
            .get(stream)
            .and_then(|history| history.subjects.get(subject));
        let mut later = versions
            .into_iter()
            .flat_map(|versions| versions.range((Excluded(since), Unbounded)));
        self.newest(stream, subject, since) == newest
            || later.any(|(revision, record)| {
                if record.is_deletion {
                    newest == Revision(0)
                } else {
                    newest == *revision
                }
            })
    }

    /// The newest record of each selected subject at a revision, in the order of the subjects.
    pub(super) fn newest_records(
        &self,
        stream: &StreamName,
        filter: &SubjectFilter,
        at: Revision,
    ) -> Vec<&Record> {
        let Some(history) = self.streams.get(stream) else {
            return Vec::new();
        };
        let selected = history
            .subjects
            .keys()
            .filter(|subject| selects(filter, subject));
        let newest = selected
            .filter_map(|subject| history.newest(subject, at))
            .map(|record| &**record);
        newest.filter(|record| !record.is_deletion).collect()
    }

    /// The selected records after one revision up to another one.
    pub(super) fn records_between(
        &self,
        stream: &StreamName,
        filter: &SubjectFilter,
        after: Revision,
        through: Revision,
    ) -> Vec<&Record> {
        if after >= through {
            return Vec::new();
        }
        let Some(history) = self.streams.get(stream) else {
            return Vec::new();
        };
        let after = after.max(history.deleted_at(through));
        let records = history
            .records
            .range((Excluded(after), Included(through)))
            .map(|(_, record)| &**record);
        records
            .filter(|record| selects(filter, &record.subject))
            .collect()
    }

    /// All records of a stream after a revision.
    pub fn records_after(
        &self,
        stream: &StreamName,
        after: Revision,
    ) -> impl Iterator<Item = &Arc<Record>> + use<'_> {
        let after = after.max(self.deleted_at(stream, self.last));
        let records = self
            .streams
            .get(stream)
            .into_iter()
            .flat_map(move |history| history.records.range((Excluded(after), Unbounded)));
        records.map(|(_, record)| record)
    }
}

/// Whether a node has the right copy of a record. The end of a TTL can differ, because each new
/// leader moves it without a new revision.
pub(super) fn is_copy(copy: &Record, record: &Record) -> bool {
    let same_end = Record {
        expires: record.expires,
        ..copy.clone()
    };
    copy.expires.is_some() == record.expires.is_some() && same_end == *record
}

/// Whether a filter selects a subject. Simulated clients use only whole subjects, `>`, and a first
/// token followed by `>`.
fn selects(filter: &SubjectFilter, subject: &Subject) -> bool {
    match filter.as_str().strip_suffix('>') {
        Some(prefix) => subject.as_str().starts_with(prefix),
        None => subject.as_str() == filter.as_str(),
    }
}
