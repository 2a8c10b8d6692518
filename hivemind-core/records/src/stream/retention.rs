//! Removes the records that exceed the limits of a stream, or whose TTL has expired.
//!
//! A *sweep* removes many records in the order of each index, so it reads each block once. With the
//! feature `records-3`, sweeps are paced: the leader proposes one step per tick, and a write does
//! at most a small multiple of its own work.

use std::collections::BTreeMap;
use std::ops::Bound::Unbounded;
use std::sync::Arc;

use hivemind_types::time::Timestamp;

use super::Stream;
use super::history::{Amount, Version};
use crate::model::clock_jumps::ClockJumps;
use crate::model::{Revision, StreamConfig, StreamName, Subject};
use crate::request::Refusal;
use crate::request::error::{Fault, unless_lost};
use crate::request::replay::UNPACED_STEP;
use crate::storage::ReadError;

/// The maximum number of records in a paced step.
const STEP: usize = 8_192;
/// A deleted key loses all its versions at once. So a table that keeps more than this many has
/// smaller steps.
const VERSIONS_OF_FULL_STEP: u32 = 10;
/// The maximum number of TTLs that end in a paced step. Each costs as much as a write.
const ENDED_PER_STEP: usize = 2_048;
/// Up to this number of records, each write keeps a stream exactly within its limits.
const SMALL: u64 = 1_024;
/// A larger history is swept at the latest when it exceeds its limits by this fraction, or after
/// [`SWEEP_INTERVAL_MS`].
const SLACK: u64 = 12;
const SWEEP_INTERVAL_MS: u64 = 1_000;
/// All voters apply a step at the same time, and all requests wait for it. So the leader already
/// proposes one for this many records.
const SHORT_STEP: u64 = 64;
/// Short steps read the same blocks again and again. Above this many records per millisecond, they
/// would take too much from the writes.
const MAX_RATE_OF_SHORT_STEPS: u64 = 10;
/// If a history exceeds its limits by this fraction, the steps of the leader do not keep up. Then
/// writes help.
const MAX_SLACK: u64 = 2;

impl StreamConfig {
    /// Whether an amount exceeds the limits by more than a fraction of them.
    fn is_exceeded_by(&self, amount: Amount, fraction: u64) -> bool {
        let exceeds = |value: u64, limit: Option<u64>| {
            limit.is_some_and(|limit| value > limit.saturating_add(limit / fraction))
        };
        exceeds(amount.records, self.max_records) || exceeds(amount.bytes, self.max_bytes)
    }

    fn is_exceeded(&self, amount: Amount) -> bool {
        self.is_exceeded_by(amount, u64::MAX)
    }

    /// About how many records of an amount are beyond the limits.
    fn excess_of(&self, amount: Amount) -> u64 {
        let beyond =
            |value: u64, limit: Option<u64>| limit.map_or(0, |limit| value.saturating_sub(limit));
        let average_bytes = (amount.bytes / amount.records.max(1)).max(1);
        beyond(amount.records, self.max_records)
            .max(beyond(amount.bytes, self.max_bytes) / average_bytes)
    }
}

impl Stream {
    /// Changes the limits.
    pub(crate) fn configure(&mut self, config: StreamConfig, now: Timestamp) -> Result<(), Fault> {
        if config.is_table != self.config.is_table {
            return Err(Refusal::OtherKind.into());
        }
        self.config = config;
        self.restart_limits();
        self.sweep(self.step(), now)?;
        Ok(())
    }

    pub(super) fn restart_limits(&mut self) {
        self.history.restart_limits();
        self.oldest_time = Timestamp(0);
    }

    /// Changes the number of former versions of each key that stay beyond the limits.
    pub(crate) fn keep_versions(&mut self, versions: u32, now: Timestamp) -> Result<(), Fault> {
        self.require_table("versions of keys")?;
        self.versions = Some(versions);
        self.configure(self.config, now)
    }

    fn step(&self) -> usize {
        let factor = self.versions().div_ceil(VERSIONS_OF_FULL_STEP).max(1);
        if self.is_paced {
            (STEP / factor as usize).max(SMALL as usize)
        } else {
            UNPACED_STEP
        }
    }

    /// What counts for the limits.
    fn limited(&self) -> Amount {
        if self.config.is_table {
            self.history.recent
        } else {
            Amount {
                records: self.records.len(),
                bytes: self.bytes,
            }
        }
    }

    fn is_too_old(&self, since: Timestamp, now: Timestamp) -> bool {
        let limit = self
            .config
            .max_age_ms
            .and_then(|age| self.clock_jumps.time_with_age(age, now));
        limit.is_some_and(|limit| since <= limit)
    }

    /// Whether the limit of age would remove further records if the clock had made only these
    /// jumps.
    pub(crate) fn would_shrink_with(&self, jumps: &ClockJumps, now: Timestamp) -> bool {
        let Some(age) = self.config.max_age_ms else {
            return false;
        };
        if jumps.time_with_age(age, now) <= self.clock_jumps.time_with_age(age, now) {
            return false;
        }
        // A table keeps some versions beyond its limits, so only a sweep shows whether it would
        // remove any.
        let max = if self.config.is_table {
            SMALL as usize
        } else {
            1
        };
        let mut trial = Stream {
            clock_jumps: jumps.clone(),
            ..self.clone()
        };
        trial
            .sweep(max, now)
            .is_ok_and(|passed| passed == max || trial.records.len() < self.records.len())
    }

    /// Whether the limits may be exceeded. It reads nothing. They rest while the stream waits for
    /// its salvage.
    fn may_exceed_limits(&self, now: Timestamp) -> bool {
        let amount = self.limited();
        amount.records > 0
            && self.records.lost.is_empty()
            && (self.config.is_exceeded(amount) || self.is_too_old(self.oldest_time, now))
    }

    fn exceeds_limits(&self, now: Timestamp) -> Result<bool, ReadError> {
        if !self.may_exceed_limits(now) {
            return Ok(false);
        }
        if self.config.is_exceeded(self.limited()) {
            return Ok(true);
        }
        // A replaced record ages from its replacement.
        let oldest = match self.history.recent_entries().next().transpose()? {
            Some(version) => self.records.get(version.replaced.by)?,
            None => self.records.after(Revision(0)).next().transpose()?,
        };
        Ok(oldest.is_some_and(|record| self.is_too_old(record.head.time, now)))
    }

    /// Whether the leader should propose a step now. While it cannot read the oldest record, it
    /// waits for the repair.
    pub(crate) fn wants_sweep(&self, now: Timestamp) -> bool {
        let amount = self.limited();
        let can_wait = self.is_paced
            && self.config.is_table
            && amount.records > SMALL
            && !self.config.is_exceeded_by(amount, SLACK);
        let waited_ms = now.0.saturating_sub(self.swept_at.0);
        let has_short_step = (SHORT_STEP..=waited_ms.saturating_mul(MAX_RATE_OF_SHORT_STEPS))
            .contains(&self.config.excess_of(amount));
        let is_waiting = can_wait && waited_ms < SWEEP_INTERVAL_MS && !has_short_step;
        !is_waiting && self.exceeds_limits(now) == Ok(true)
    }

    /// Whether [`Stream::expire`] would change something.
    pub(crate) fn is_due(&self, now: Timestamp) -> Result<bool, ReadError> {
        Ok(self.next_due()?.is_some_and(|due| due <= now) || self.exceeds_limits(now)?)
    }

    /// Does the share of a write of this many records.
    pub(super) fn sweep_after_write(
        &mut self,
        written: usize,
        now: Timestamp,
    ) -> Result<(), ReadError> {
        let amount = self.limited();
        // A deletion adds two records to a history.
        let added = 2 * written;
        let share = match self.config.is_table {
            _ if !self.is_paced => UNPACED_STEP,
            _ if amount.records <= SMALL + added as u64 => amount.records as usize,
            false => added + 64,
            true if self.config.is_exceeded_by(amount, MAX_SLACK) => added,
            true => return Ok(()),
        };
        self.sweep(share, now).map(drop)
    }

    /// Lets the limits pass at most this many records. Returns how many they have passed.
    fn sweep(&mut self, max: usize, now: Timestamp) -> Result<usize, ReadError> {
        if !self.may_exceed_limits(now) {
            return Ok(0);
        }
        let passed = if self.config.is_table {
            self.sweep_history(max, now)?
        } else {
            self.sweep_log(max, now)?
        };
        if passed < max {
            self.swept_at = now;
        }
        Ok(passed)
    }

    fn sweep_log(&mut self, max: usize, now: Timestamp) -> Result<usize, ReadError> {
        let mut amount = self.limited();
        let mut unwanted = Vec::new();
        for record in self.records.after(Revision(0)).take(max) {
            let record = record?;
            self.oldest_time = record.head.time;
            if !self.config.is_exceeded(amount) && !self.is_too_old(record.head.time, now) {
                break;
            }
            amount = amount.without(record.size());
            unwanted.push((
                record.head.subject.clone(),
                record.head.revision,
                record.size(),
            ));
        }
        let Some(&(_, last, _)) = unwanted.last() else {
            return Ok(0);
        };
        let count = unwanted.len();
        self.records.remove_all(
            unwanted
                .iter()
                .map(|(_, revision, size)| (*revision, *size)),
        )?;
        self.bytes = amount.bytes;
        self.removed_through = self.removed_through.max(last);
        unwanted.sort_unstable();
        unwanted.dedup_by(|one, other| one.0 == other.0);
        let mut subjects = self.newest.sweep();
        let mut locations = Vec::new();
        for (subject, ..) in &unwanted {
            locations.extend(
                subjects
                    .get(subject)?
                    .filter(|(newest, _)| newest.revision <= last)
                    .map(|(_, location)| location),
            );
        }
        self.newest.remove_at(locations);
        Ok(count)
    }

    fn sweep_history(&mut self, max: usize, now: Timestamp) -> Result<usize, ReadError> {
        let mut amount = self.limited();
        let mut records = self.records.map.sweep();
        let mut passed = Vec::new();
        for version in self.history.recent_entries().take(max) {
            let version = version?;
            // The time of the replacement takes a read, and does not matter if there is too much
            // anyway.
            if !self.config.is_exceeded(amount) {
                if !self.is_too_old(self.oldest_time, now) {
                    break;
                }
                self.records.check(version.replaced.by)?;
                let Some((replacement, _)) = records.get(&version.replaced.by)? else {
                    break;
                };
                self.oldest_time = replacement.head.time;
                if !self.is_too_old(self.oldest_time, now) {
                    break;
                }
            }
            amount = amount.without(version.size);
            passed.push(version);
        }
        let count = passed.len();
        let versions = self.versions();
        let mut keys = self.newest.sweep();
        let removed = self.history.pass(passed, |key| {
            Ok(if versions > 0 && keys.get(key)?.is_some() {
                versions
            } else {
                0
            })
        })?;
        self.remove_versions(&removed)?;
        Ok(count)
    }

    /// Removes the records of entries that have left the history.
    pub(super) fn remove_versions(&mut self, removed: &[Version]) -> Result<(), ReadError> {
        for Version { replaced, size, .. } in removed {
            self.bytes -= size;
            self.removed_through = self.removed_through.max(replaced.revision);
            if let Some(keys) = self.keys.as_mut()
                && replaced.is_deletion()
            {
                keys.forgotten = keys.forgotten.max(replaced.revision);
            }
        }
        let mut revisions: Vec<_> = removed
            .iter()
            .map(|version| (version.replaced.revision, version.size))
            .collect();
        revisions.sort_unstable();
        self.records.remove_all(revisions.into_iter())
    }

    /// Removes about this many bytes of the oldest history.
    pub(crate) fn trim_history(&mut self, mut bytes: u64) -> Result<(), ReadError> {
        let mut unwanted = Vec::new();
        for version in self.history.entries(Unbounded).take(self.step()) {
            if bytes == 0 {
                break;
            }
            let version = version?;
            bytes = bytes.saturating_sub(version.size);
            unwanted.push(version.replaced);
        }
        let removed = self.history.remove(unwanted)?;
        self.remove_versions(&removed)
    }

    /// Deletes a key, and removes its oldest values. Returns their number. The last deletion stays
    /// for watchers.
    pub(crate) fn purge(
        &mut self,
        key: &Subject,
        author: Arc<str>,
        last: &mut Revision,
        now: Timestamp,
    ) -> Result<u32, Fault> {
        self.require_table("keys")?;
        if self.newest_revision(key)?.is_some() {
            self.delete(key.clone(), author, last, now)?;
        }
        // The damaged files must stay, and they may have the values. The sender tries again, and
        // the leader refuses that.
        if !self.records.lost.is_empty() {
            return Ok(1);
        }
        let mut unwanted = self
            .history
            .versions(key, Revision(0))
            .take(STEP)
            .collect::<Result<Vec<_>, _>>()?;
        unwanted.pop();
        let removed = self.history.remove(unwanted)?;
        self.remove_versions(&removed)?;
        self.purges += 1;
        Ok(removed
            .iter()
            .filter(|version| !version.replaced.is_deletion())
            .count() as u32)
    }

    /// Deletes subjects whose TTL has expired, and removes old records. `swept` counts the records
    /// of this step in all streams. Returns the names of the consumers with overdue records.
    pub(crate) fn expire(
        &mut self,
        last: &mut Revision,
        swept: &mut usize,
        now: Timestamp,
    ) -> Result<Vec<StreamName>, ReadError> {
        let max_ended = if self.is_paced {
            ENDED_PER_STEP
        } else {
            UNPACED_STEP
        };
        let mut lost_keys: Option<BTreeMap<_, _>> = None;
        for revision in self
            .lifetimes
            .ended(now)
            .take(max_ended)
            .collect::<Result<Vec<_>, _>>()?
        {
            let subject = match unless_lost(self.records.get(revision))? {
                Some(record) => record.map(|record| record.head.subject.clone()),
                None => {
                    let keys = lost_keys.take().map_or_else(|| self.lost_keys(), Ok)?;
                    lost_keys.insert(keys).remove(&revision)
                }
            };
            self.delete(
                subject.expect("only the newest records have lifetimes"),
                Arc::from(""),
                last,
                now,
            )?;
        }
        let max = if self.is_paced {
            self.step().min(STEP.saturating_sub(*swept))
        } else {
            UNPACED_STEP
        };
        *swept += self.sweep(max, now)?;
        let overdue = self
            .timed_consumers()
            .filter(|(_, consumer)| consumer.next_due().is_some_and(|due| due <= now));
        Ok(overdue.map(|(name, _)| name.clone()).collect())
    }
}
