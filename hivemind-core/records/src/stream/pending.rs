//! The records of a consumer that are not settled, with indexes. No operation on a few of them
//! looks at the others.
//!
//! Records of one subject are delivered in order: none while a reader has one of them, and none
//! after one that is delayed.

use std::collections::BTreeSet;
use std::sync::Arc;

use hivemind_types::time::Timestamp;
use hivemind_types::wire::imbl_serde;
use imbl::{OrdMap, OrdSet};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::model::{EffectHash, Revision, Subject};

/// The approximate size of a pending or failed record without its subject, in bytes.
const RECORD_BYTES: u64 = 128;

/// A record that is not done after this many attempts is *stuck*.
pub(crate) const STUCK_ATTEMPTS: u32 = 10;

/// The size of a record of this subject in a consumer.
pub(crate) fn record_size(subject: &Subject) -> u64 {
    RECORD_BYTES + subject.as_str().len() as u64
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum PendingState {
    /// To be delivered, as soon as no earlier record of the subject is pending.
    Waiting,
    /// To be delivered after this time.
    Delayed { until: Timestamp },
    /// A reader has it.
    Delivered { reader: Arc<str>, until: Timestamp },
}

/// A [`PendingState`] without its fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Delivered,
    Delayed,
    Waiting,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Pending {
    pub(crate) subject: Subject,
    pub(crate) attempts: u32,
    pub(crate) state: PendingState,
}

impl Pending {
    pub(crate) fn is_delivered(&self) -> bool {
        self.stage() == Stage::Delivered
    }

    pub(crate) fn is_with_other(&self, reader: &str) -> bool {
        matches!(&self.state, PendingState::Delivered { reader: other, .. } if **other != *reader)
    }

    fn is_stuck(&self) -> bool {
        self.attempts >= STUCK_ATTEMPTS
    }

    fn stage(&self) -> Stage {
        match self.state {
            PendingState::Waiting => Stage::Waiting,
            PendingState::Delayed { .. } => Stage::Delayed,
            PendingState::Delivered { .. } => Stage::Delivered,
        }
    }

    fn hash(&self, revision: Revision) -> u64 {
        let hash = EffectHash::new(revision.0).number(self.attempts.into());
        let hash = match &self.state {
            PendingState::Waiting => hash,
            PendingState::Delayed { until } => hash.number(until.0),
            PendingState::Delivered { reader, until } => {
                hash.number(until.0).bytes(reader.as_bytes())
            }
        };
        hash.finish()
    }

    fn due_at(&self) -> Option<Timestamp> {
        match self.state {
            PendingState::Waiting => None,
            PendingState::Delayed { until } | PendingState::Delivered { until, .. } => Some(until),
        }
    }
}

/// Only `records` is encoded. All other fields follow from it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct PendingRecords {
    records: OrdMap<Revision, Pending>,
    by_subject: OrdSet<(Subject, Stage, Revision)>,
    by_time: OrdSet<(Timestamp, Revision)>,
    /// The first record of each subject that can be delivered now.
    ready: OrdSet<Revision>,
    /// The same records by their ranks: the attempts of a stuck record, and 0 for any other.
    ranked: OrdSet<(u32, Revision)>,
    stuck: OrdSet<Revision>,
    delivered: usize,
    bytes: u64,
    /// The XOR of the hashes of all records.
    hash: u64,
}

impl PendingRecords {
    pub(crate) fn len(&self) -> usize {
        self.records.len()
    }

    /// The number of records that readers have.
    pub(crate) fn delivered(&self) -> usize {
        self.delivered
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(crate) fn hash(&self) -> u64 {
        self.hash
    }

    pub(crate) fn get(&self, revision: Revision) -> Option<&Pending> {
        self.records.get(&revision)
    }

    /// All records, the oldest first.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (Revision, &Pending)> {
        self.records
            .iter()
            .map(|(revision, pending)| (*revision, pending))
    }

    /// The ends of all timeouts and delays, the earliest first.
    pub(crate) fn by_time(&self) -> impl Iterator<Item = (Timestamp, Revision)> {
        self.by_time.iter().copied()
    }

    /// Adds, replaces or removes a record.
    pub(crate) fn set(&mut self, revision: Revision, new: Option<Pending>) {
        let Some(subject) = new
            .as_ref()
            .or_else(|| self.get(revision))
            .map(|pending| pending.subject.clone())
        else {
            return;
        };
        if let Some(first) = self.first_ready(&subject) {
            self.ready.remove(&first);
            self.ranked.remove(&(self.rank(first), first));
        }
        if let Some(old) = self.records.remove(&revision) {
            self.delivered -= usize::from(old.is_delivered());
            self.bytes -= record_size(&subject);
            self.hash ^= old.hash(revision);
            if old.is_stuck() {
                self.stuck.remove(&revision);
            }
            if let Some(due) = old.due_at() {
                self.by_time.remove(&(due, revision));
            }
            self.by_subject
                .remove(&(subject.clone(), old.stage(), revision));
        }
        if let Some(new) = new {
            self.delivered += usize::from(new.is_delivered());
            self.bytes += record_size(&subject);
            self.hash ^= new.hash(revision);
            if new.is_stuck() {
                self.stuck.insert(revision);
            }
            self.by_time.extend(new.due_at().map(|due| (due, revision)));
            self.by_subject
                .insert((subject.clone(), new.stage(), revision));
            self.records.insert(revision, new);
        }
        if let Some(first) = self.first_ready(&subject) {
            self.ready.insert(first);
            self.ranked.insert((self.rank(first), first));
        }
    }

    fn rank(&self, revision: Revision) -> u32 {
        self.get(revision)
            .filter(|pending| pending.is_stuck())
            .map_or(0, |pending| pending.attempts)
    }

    /// The oldest stuck record.
    pub(crate) fn first_stuck(&self) -> Option<Revision> {
        self.stuck.get_min().copied()
    }

    /// Whether the next record of a subject can be delivered now, and is stuck.
    pub(crate) fn is_stuck(&self, subject: &Subject) -> bool {
        !self.stuck.is_empty()
            && self
                .first_ready(subject)
                .is_some_and(|first| self.stuck.contains(&first))
    }

    /// Of the stuck records that can be delivered now, the one with the fewest attempts.
    pub(crate) fn next_stuck(&self) -> Option<(Revision, &Pending)> {
        let (_, revision) = self.ranked.get_next(&(STUCK_ATTEMPTS, Revision(0)))?;
        Some((*revision, self.get(*revision)?))
    }

    /// Changes a record, if it is pending.
    pub(crate) fn change(&mut self, revision: Revision, change: impl FnOnce(&mut Pending)) {
        let Some(mut pending) = self.get(revision).cloned() else {
            return;
        };
        change(&mut pending);
        self.set(revision, Some(pending));
    }

    /// Whether a new record of the subject has to wait for an earlier one that a reader has, or
    /// that is delayed.
    pub(crate) fn is_blocked(&self, subject: &Subject) -> bool {
        [Stage::Delivered, Stage::Delayed]
            .into_iter()
            .any(|stage| self.first(subject, stage, Revision(0)).is_some())
    }

    /// The first record of each subject that can be delivered now, in order.
    pub(crate) fn first_of_subjects(&self) -> impl Iterator<Item = (Revision, &Pending)> {
        self.ready
            .iter()
            .filter_map(|revision| Some((*revision, self.get(*revision)?)))
    }

    /// The records that can be delivered now, in order. It can leave out the subjects that
    /// [are stuck](Self::is_stuck).
    pub(crate) fn deliverable(
        &self,
        skips_stuck: bool,
    ) -> impl Iterator<Item = (Revision, &Pending)> {
        let mut all = self.ready.iter().copied();
        let mut not_stuck = self
            .ranked
            .iter()
            .take_while(|(rank, _)| *rank == 0)
            .map(|(_, revision)| *revision);
        let mut next = BTreeSet::new();
        std::iter::from_fn(move || {
            // Each step takes one record, so it suffices to offer one more subject in each.
            next.extend(if skips_stuck {
                not_stuck.next()
            } else {
                all.next()
            });
            let revision = next.pop_first()?;
            let pending = self.get(revision)?;
            next.extend(self.next_waiting(&pending.subject, Revision(revision.0 + 1)));
            Some((revision, pending))
        })
    }

    /// The first record of a subject in a stage, from a revision on.
    fn first(&self, subject: &Subject, stage: Stage, from: Revision) -> Option<Revision> {
        let (found, found_stage, revision) =
            self.by_subject.get_next(&(subject.clone(), stage, from))?;
        (found == subject && *found_stage == stage).then_some(*revision)
    }

    /// The first waiting record of a subject from a revision on, unless an earlier one is delayed.
    fn next_waiting(&self, subject: &Subject, from: Revision) -> Option<Revision> {
        let waiting = self.first(subject, Stage::Waiting, from)?;
        self.first(subject, Stage::Delayed, Revision(0))
            .is_none_or(|delayed| waiting < delayed)
            .then_some(waiting)
    }

    fn first_ready(&self, subject: &Subject) -> Option<Revision> {
        // All records but the waiting ones have a time.
        if self.records.len() == self.by_time.len()
            || self.first(subject, Stage::Delivered, Revision(0)).is_some()
        {
            return None;
        }
        self.next_waiting(subject, Revision(0))
    }
}

impl Serialize for PendingRecords {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        imbl_serde::map::serialize(&self.records, serializer)
    }
}

impl<'de> Deserialize<'de> for PendingRecords {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let (records, mut indexed): (OrdMap<Revision, Pending>, _) =
            (imbl_serde::map::deserialize(deserializer)?, Self::default());
        for (revision, pending) in records {
            indexed.set(revision, Some(pending));
        }
        Ok(indexed)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// The rule as released versions apply it: the deliverable records, and the blocked subjects.
    fn by_full_search(records: &PendingRecords) -> (Vec<Revision>, BTreeSet<Subject>) {
        let mut blocked: BTreeSet<_> = records
            .iter()
            .filter(|(_, one)| one.is_delivered())
            .map(|(_, one)| one.subject.clone())
            .collect();
        let mut deliverable = Vec::new();
        for (revision, pending) in records.iter() {
            if pending.state != PendingState::Waiting {
                blocked.insert(pending.subject.clone());
            } else if !blocked.contains(&pending.subject) {
                deliverable.push(revision);
            }
        }
        (deliverable, blocked)
    }

    proptest! {
        #[test]
        fn the_indexes_give_the_same_as_a_full_search(changes in proptest::collection::vec((1..24_u64, 0..8_u64), 1..80)) {
            let subject_of = |revision: u64| Subject::new(&format!("s{}", revision * revision % 7)).unwrap();
            let mut records = PendingRecords::default();
            for (revision, kind) in changes {
                let state = match kind {
                    0 | 1 => None,
                    2 => Some(PendingState::Delivered { reader: "r".into(), until: Timestamp(revision % 3) }),
                    3 => Some(PendingState::Delayed { until: Timestamp(revision % 3) }),
                    _ => Some(PendingState::Waiting),
                };
                records.set(Revision(revision), state.map(|state| Pending { subject: subject_of(revision), attempts: u32::try_from(kind * 2).unwrap(), state }));
                let (deliverable, blocked) = by_full_search(&records);
                assert_eq!(records.deliverable(false).map(|(revision, _)| revision).collect::<Vec<_>>(), deliverable);
                let not_stuck = deliverable.iter().copied().filter(|revision| !records.is_stuck(&subject_of(revision.0)));
                assert!(records.deliverable(true).map(|(revision, _)| revision).eq(not_stuck));
                let stuck = records.first_of_subjects().filter(|(_, one)| one.is_stuck());
                assert_eq!(records.next_stuck(), stuck.min_by_key(|(_, one)| one.attempts));
                assert!((0..7).map(subject_of).all(|subject| records.is_blocked(&subject) == blocked.contains(&subject)));
                assert_eq!(records.delivered(), records.iter().filter(|(_, one)| one.is_delivered()).count());
            }
            let encoded = hivemind_types::wire::codec::encode(&records);
            assert_eq!(hivemind_types::wire::codec::decode::<PendingRecords, 100_000>(&encoded).unwrap(), records);
        }
    }
}
