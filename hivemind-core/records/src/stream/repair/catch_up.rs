//! The steps that turn an older state of a stream into a newer one, and what the voter with the
//! newer one sends for them.

use std::ops::Bound::{Excluded, Included};
use std::sync::Arc;

use hivemind_types::time::Timestamp;
use serde::{Deserialize, Serialize};

use super::from_peer::RecordPage;
use crate::model::{Revision, RevisionExt as _, RevisionSet, RevisionSetExt as _};
use crate::request::error::unless_lost;
use crate::storage::{Map, ReadError};
use crate::stream::Stream;
use crate::stream::digest::hash_of_record;
use crate::stream::history::{History, Replaced};
use crate::stream::lifetimes::Lifetimes;
use crate::stream::stored::StoredRecord;

/// About the size of one revision in a page, in bytes.
const ITEM_BYTES: u64 = 32;

/// Which of the older records a stream has removed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RemovalPage {
    /// The stream has no record with one of these revisions.
    pub(crate) absent: RevisionSet,
    /// The number of all older records that it has.
    pub(crate) kept: u64,
    /// Where the next page starts.
    pub(crate) next: Option<Revision>,
}

/// The ends of TTLs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct EndPage {
    ends: Vec<(Revision, Timestamp)>,
    /// The revision after which the next page starts.
    pub(crate) next: Option<Revision>,
}

/// What the comparison with a page of records has changed.
#[derive(Clone, Copy, Default)]
pub(crate) struct Correction {
    /// The indexes do not fit the records any more.
    pub(crate) has_changed: bool,
    /// A record is gone that the newer state never had.
    pub(crate) has_dropped: bool,
}

fn content_of(stored: &StoredRecord) -> Result<u64, ReadError> {
    let record = stored.clone().load_once()?;
    Ok(hash_of_record(&record, stored.attributes))
}

fn max_items(max_bytes: u64) -> usize {
    (max_bytes / ITEM_BYTES).max(2) as usize
}

/// The side that has the newer state.
impl Stream {
    /// What is removed from `first` to `last`. The other voter has `count` records up to `last`.
    pub(crate) fn removal_page(
        &self,
        first: Revision,
        last: Revision,
        count: u64,
        max_bytes: u64,
    ) -> Result<RemovalPage, ReadError> {
        let kept = self.records.map.sweep().count(&Revision(0), &last.next())?
            + self.records.missing.count;
        let mut page = RemovalPage {
            absent: RevisionSet::default(),
            kept,
            next: None,
        };
        // With the same history, the same number means the same records. The other voter compares
        // the content at its end.
        if kept == count {
            return Ok(page);
        }
        if !self.config.is_table {
            return Ok(RemovalPage {
                absent: self.removed_from_log(),
                ..page
            });
        }
        let last = last.min(self.removed_through);
        let mut unseen = first;
        for (number, revision) in self.records.map.keys_from(Included(first)).enumerate() {
            let revision = revision?;
            if revision > last {
                break;
            }
            if number == max_items(max_bytes) {
                page.next = Some(unseen);
                break;
            }
            page.absent.insert(unseen..=revision.previous());
            unseen = revision.next();
        }
        if page.next.is_none() {
            page.absent.insert(unseen..=last);
        }
        Ok(RemovalPage {
            absent: page.absent.without(&self.records.missing.revisions),
            ..page
        })
    }

    /// The last ends of the records up to `last` that were replaced after a revision.
    pub(crate) fn last_end_page(
        &self,
        after: Revision,
        last: Revision,
        max_bytes: u64,
    ) -> Result<EndPage, ReadError> {
        let mut page = EndPage::default();
        let mut replaced = Vec::new();
        // Each of these may take a read.
        for version in self
            .history
            .entries(Excluded(Replaced {
                by: after,
                revision: Revision::MAX,
            }))
            .take(max_items(max_bytes / 8))
        {
            let Replaced { by, revision } = version?.replaced;
            page.next = Some(by);
            replaced.extend((revision <= last).then_some(revision));
        }
        for revision in replaced {
            let record = unless_lost(self.records.get(revision))?.flatten();
            page.ends
                .extend(record.and_then(|record| Some((revision, record.head.expires?))));
        }
        Ok(page)
    }

    pub(crate) fn lifetime_page(
        &self,
        after: Revision,
        max_bytes: u64,
    ) -> Result<EndPage, ReadError> {
        let ends = self
            .lifetimes
            .after(after)
            .take(max_items(max_bytes))
            .collect::<Result<Vec<_>, _>>()?;
        Ok(EndPage {
            next: ends.last().map(|(revision, _)| *revision),
            ends,
        })
    }

    pub(crate) fn has_lifetimes(&self) -> bool {
        !self.lifetimes.is_empty()
    }
}

/// The side that has the older state. Only its maps and [`Stream::last`] are valid until
/// [`Stream::take_maps`].
impl Stream {
    /// TTLs change in place, so all come from the newer state.
    pub(crate) fn begin_catch_up(&mut self, newer: &Stream) {
        self.keys = None;
        self.records.distrusted = RevisionSet::default();
        self.summed_after = newer.summed_after;
        self.records.lost = newer.records.missing.revisions.clone();
        self.lifetimes = Lifetimes::default();
        self.lifetimes.paused_ms = newer.lifetimes.paused_ms;
        for map in self.maps_mut() {
            map.finish_flush(None);
        }
    }

    /// Removes the records that the newer state lacks. It reads the indexes, but no record, because
    /// these may be damaged. Returns whether the indexes are still valid.
    pub(crate) fn remove_absent(
        &mut self,
        absent: &RevisionSet,
        kept: u64,
    ) -> Result<bool, ReadError> {
        self.records.remove_present(absent)?;
        self.records.missing.count = kept.saturating_sub(self.records.map.len());
        self.records.missing.rule_out(absent);
        let mut remove_entries = || {
            self.newest
                .remove_if(|_, entry| absent.contains(entry.revision))?;
            self.history
                .in_order
                .remove_if(|replaced, _| absent.contains(replaced.revision))?;
            self.history
                .by_subject
                .remove_if(|(_, revision), _| absent.contains(*revision))
        };
        Ok(remove_entries().is_ok())
    }

    pub(crate) fn drop_indexes(&mut self) {
        self.newest = Map::default();
        self.history = History::default();
    }

    pub(crate) fn take_last_ends(&mut self, page: &EndPage) -> Result<(), ReadError> {
        page.ends
            .iter()
            .try_for_each(|(revision, end)| self.set_last_end(*revision, *end))
    }

    pub(crate) fn take_new_records(&mut self, page: RecordPage) -> Result<(), ReadError> {
        for (record, attributes) in page.records {
            if record.revision > self.last {
                self.insert(Arc::unwrap_or_clone(record), Some(attributes))?;
            }
        }
        self.last = self.last.max(page.through);
        Ok(())
    }

    pub(crate) fn take_lifetimes(&mut self, page: &EndPage) -> Result<(), ReadError> {
        Ok(page
            .ends
            .iter()
            .try_for_each(|(revision, end)| self.lifetimes.set(*revision, *end))?)
    }

    /// Makes the records with some revisions equal to those of `newer`. The page has all of these.
    /// It writes only what differs.
    pub(crate) fn correct(
        &mut self,
        revisions: &RevisionSet,
        page: RecordPage,
        newer: &Stream,
    ) -> Result<Correction, ReadError> {
        let absent = revisions.without(
            &page
                .records
                .iter()
                .map(|(record, _)| record.revision)
                .collect(),
        );
        let mut correction = Correction::default();
        let count = self.records.map.len();
        self.records
            .remove_present(&absent.without(&newer.removed_from_log()))?;
        correction.has_dropped = self.records.map.len() < count;
        self.records.remove_present(&absent)?;
        correction.has_changed = self.records.map.len() < count;

        for (record, attributes) in page
            .records
            .into_iter()
            .filter(|(record, _)| revisions.contains(record.revision))
        {
            let own = self.records.map.get(&record.revision)?;
            match &own {
                None => correction.has_changed = true,
                Some(own) if content_of(own)? != hash_of_record(&record, attributes) => {
                    correction = Correction {
                        has_changed: true,
                        has_dropped: true,
                    };
                }
                Some(own) if self.last_end_of(&own.head)? != self.last_end_of(&record)? => {}
                Some(_) => continue,
            }
            let ordinal = own.map_or_else(
                || self.ordinal_of_missing(record.revision),
                |own| own.ordinal,
            );
            self.records.map.insert(
                record.revision,
                StoredRecord::new(ordinal, record, attributes),
            )?;
        }
        Ok(correction)
    }

    /// Whether the last record of this stream is one that `newer` never had.
    pub(crate) fn contradicts(&self, newer: &Stream) -> Result<bool, ReadError> {
        let Some(own) = self.records.down_from(self.last).next().transpose()? else {
            return Ok(false);
        };
        match newer.records.get(own.head.revision)? {
            Some(other) => Ok(content_of(&own)? != content_of(&other)?),
            None => Ok(!newer.removed_from_log().contains(own.head.revision)),
        }
    }

    /// Whether both have the same number of entries in each map, and this one misses at most as
    /// many records.
    pub(crate) fn has_counts_of(&self, other: &Stream) -> bool {
        self.counts() == other.counts() && self.records.missing.count <= other.records.missing.count
    }

    /// Replaces the maps of the newer state, which name the files of another voter.
    pub(crate) fn take_maps(&mut self, own: Stream) {
        self.records.map = own.records.map;
        self.records.missing = own.records.missing;
        // The removals take each record that another history lacks for a missing one.
        if self.records.missing.revisions.is_empty() {
            self.records.missing.count = 0;
        }
        self.newest = own.newest;
        self.history.in_order = own.history.in_order;
        self.history.by_subject = own.history.by_subject;
        self.lifetimes = own.lifetimes;
        self.next_ordinal = own.next_ordinal;
        self.erased = own.erased.min(self.purges);
    }
}
