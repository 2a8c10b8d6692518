//! Sends records to another voter by their revisions, and takes the ones that this node misses.

use std::ops::Bound::{Excluded, Included};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::model::{
    Attributes, Record, Revision, RevisionExt as _, RevisionSet, RevisionSetExt as _,
};
use crate::storage::FileError;
use crate::stream::Stream;
use crate::stream::stored::StoredRecord;

/// The first of the records that another voter has asked for.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RecordPage {
    /// In the order of their revisions.
    pub(crate) records: Vec<(Arc<Record>, Attributes)>,
    /// The sender has no other record with one of these revisions, and misses none.
    pub(crate) covered: RevisionSet,
    /// The sender has looked at the wanted revisions up to this one.
    pub(crate) through: Revision,
    /// The sender has met damage that it has not examined yet, so it may have more later.
    pub(crate) is_uncertain: bool,
}

impl Stream {
    /// About `max_bytes` of the wanted records, also of those that count as lost. The region has
    /// the revision `last`.
    pub(crate) fn record_page(
        &self,
        wanted: &RevisionSet,
        last: Revision,
        max_bytes: u64,
    ) -> RecordPage {
        let mut page = RecordPage {
            through: wanted.last_through(Revision::MAX).unwrap_or_default(),
            ..RecordPage::default()
        };
        let mut bytes = 0;
        for range in wanted
            .within(Revision(0)..=last)
            .without(&self.records.missing.revisions)
            .ranges()
        {
            let mut covered_through = range.start().previous();
            let mut records = self.records.map.up_from(Included(*range.start()));
            while covered_through < *range.end() && bytes < max_bytes {
                let next = records
                    .next()
                    .transpose()
                    .map(|next| next.filter(|(revision, _)| range.contains(revision)));
                // The TTLs are apart from the records, so a damaged one keeps no record back.
                let load = |(_, record): (_, StoredRecord)| {
                    Ok((record.clone().load(None)?, record.attributes))
                };
                match next.and_then(|next| next.map(load).transpose()) {
                    Ok(Some((record, attributes))) => {
                        covered_through = record.revision;
                        bytes += record.size() + record.author.len() as u64;
                        page.records.push((record, attributes));
                    }
                    Ok(None) => covered_through = *range.end(),
                    Err(_) => {
                        page.is_uncertain = true;
                        break;
                    }
                }
            }
            page.covered.insert(*range.start()..=covered_through);
            if bytes >= max_bytes {
                page.through = covered_through;
                break;
            }
        }
        page
    }

    /// Whether the stream has not removed a record that it had once.
    pub(crate) fn has_kept(&self, record: &Record) -> Result<bool, FileError> {
        if record.revision > self.removed_through || !self.config.is_table {
            return Ok(
                record.revision > self.removed_through && !self.gaps.contains(record.revision)
            );
        }
        self.is_indexed(record)
    }

    /// Whether the indexes of a table name a record. One that does suffices, even if the other one
    /// is damaged.
    pub(crate) fn is_indexed(&self, record: &Record) -> Result<bool, FileError> {
        let is_newest = self
            .newest_revision(&record.subject)
            .map(|newest| newest == Some(record.revision));
        Ok(is_newest == Ok(true)
            || self
                .history
                .by_subject
                .get(&(record.subject.clone(), record.revision))?
                .is_some()
            || is_newest?)
    }

    /// Takes those of these records that are missing. The stream must have kept all. Returns their
    /// number.
    pub(crate) fn restore_missing(
        &mut self,
        records: impl IntoIterator<Item = (Arc<Record>, Attributes)>,
    ) -> u64 {
        let counts = self.counts();
        let mut found = RevisionSet::default();
        let mut count = 0;
        let mut last_ordinal = None;
        for (record, attributes) in records {
            let revision = record.revision;
            if !self.records.missing.revisions.contains(revision) || self.records.missing.count == 0
            {
                continue;
            }
            // Another damaged file may have the record. It stays missing until that one is
            // examined.
            let Ok(present) = self.records.map.get(&revision) else {
                continue;
            };
            if present.is_none() {
                let ordinal = match last_ordinal {
                    Some(last) if found.contains(revision.previous()) => last + 1,
                    _ => self.ordinal_of_missing(revision),
                };
                last_ordinal = Some(ordinal);
                self.records
                    .map
                    .add(revision, StoredRecord::new(ordinal, record, attributes));
                self.records.missing.count -= 1;
            }
            found.insert(revision..=revision);
            count += 1;
        }
        self.records.missing.rule_out(&found);
        debug_assert_eq!(
            self.counts(),
            counts,
            "each record takes the place of a missing one"
        );
        count
    }

    /// Each voter has its own ordinals. They only serve statistics, so an estimate does no harm.
    pub(crate) fn ordinal_of_missing(&self, revision: Revision) -> u64 {
        match self.records.map.down_from(Excluded(revision)).next() {
            Some(Ok((_, before))) => before.ordinal + 1,
            _ => self.next_ordinal.saturating_sub(self.records.len()),
        }
    }
}
