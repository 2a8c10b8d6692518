//! The entries with a TTL that applications have registered on this host. These rules have no
//! clock, disk or network.
//!
//! | state | begins when | the site hears of it |
//! |---|---|---|
//! | committed | the quorum has taken the entry | only if it has waited before |
//! | waiting | it is announced or withdrawn without the quorum | yes |
//! | refused | the quorum has refused the announcement | no |
//! | ended | it expires, or is deleted | if it has waited before, or once the site is partitioned |
//!
//! A commit does not withdraw the notice, because the link can fail again before a reader has the
//! record. It adds the revision, and each reader changes over when its cache gets there. So DNS has
//! no gap.

use std::collections::BTreeMap;

use bytes::Bytes;
use hivemind_core::regions::{Revision, Subject};
use hivemind_core::time::Timestamp;
use serde::{Deserialize, Serialize};

use super::section::{self, Notice, Notices};
use crate::event_queue::entry::Caller;

/// An entry that has ended stays until the link has worked for this time. By then, the readers have
/// its deletion.
const LINGER_MS: u64 = 60_000;
/// The file has the end of a committed entry this much later, so that few renewals write it.
const SAVED_AHEAD_MS: u64 = 60_000;
/// The maximum size of all entries, and of the notices. The latter leaves room in the section for
/// entries that expire.
const MAX_BYTES: usize = 1 << 20;
const MAX_NOTICE_BYTES: usize = 64 << 10;
/// Beyond this number of entries that have ended, an entry is forgotten unless the voters may have
/// it. A voyage can take months.
const MAX_ENDED: usize = 32;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct OwnEntry {
    /// The value of its record.
    pub(super) body: Bytes,
    pub(super) notice: Notice,
    /// When the body has last changed.
    pub(super) time: Timestamp,
    pub(super) lifetime_ms: u64,
    /// The uptime of the node at which it expires, or after that, at which it is forgotten.
    pub(super) end_ms: u64,
    /// The permissions for its commit, while it waits.
    pub(super) caller: Option<Caller>,
    pub(super) is_published: bool,
    /// Whether the voters may have a record of it.
    pub(super) is_registered: bool,
    /// Why its last commit has failed.
    pub(super) failure: Option<String>,
}

impl OwnEntry {
    pub(super) fn has_ended(&self) -> bool {
        self.notice.entry.is_none()
    }

    pub(super) fn is_waiting(&self) -> bool {
        self.caller.is_some()
    }

    pub(super) fn is_refused(&self) -> bool {
        !self.is_waiting() && self.notice.revision.is_none()
    }

    fn end(&mut self, now_ms: u64) {
        self.notice.entry = None;
        self.notice.revision = self.notice.revision.map(|last| Revision(last.0 + 1));
        self.end_ms = now_ms + LINGER_MS;
    }
}

/// The host has too many entries.
#[derive(Debug)]
pub(super) struct CapacityExceeded;

#[derive(Debug, Default)]
pub(super) struct OwnEntries {
    entries: BTreeMap<Subject, OwnEntry>,
    /// Counts the changes that the file and the section must get.
    version: u64,
}

impl OwnEntries {
    /// Continues with [saved](OwnEntries::to_save) entries. `elapsed_ms` has passed since the start
    /// of the node that saved them.
    pub(super) fn from_saved(
        mut entries: BTreeMap<Subject, OwnEntry>,
        elapsed_ms: u64,
        now_ms: u64,
    ) -> Self {
        for entry in entries.values_mut() {
            // The clock may have been set back.
            let left = entry
                .end_ms
                .saturating_sub(elapsed_ms)
                .min(entry.lifetime_ms);
            entry.end_ms = now_ms.saturating_add(if entry.has_ended() { LINGER_MS } else { left });
        }
        OwnEntries {
            entries,
            version: 0,
        }
    }

    pub(super) fn to_save(&self) -> BTreeMap<Subject, OwnEntry> {
        let mut entries = self.entries.clone();
        for entry in entries.values_mut().filter(|entry| !entry.is_waiting()) {
            entry.end_ms = saved_end(entry.end_ms);
        }
        entries
    }

    pub(super) fn version(&self) -> u64 {
        self.version
    }

    pub(super) fn all(&self) -> &BTreeMap<Subject, OwnEntry> {
        &self.entries
    }

    pub(super) fn notices(&self) -> Notices {
        self.entries
            .iter()
            .filter(|(_, entry)| entry.is_published)
            .map(|(key, entry)| (key.clone(), entry.notice.clone()))
            .collect()
    }

    /// Adds, changes or renews an entry.
    pub(super) fn put(
        &mut self,
        key: &Subject,
        mut entry: OwnEntry,
    ) -> Result<(), CapacityExceeded> {
        assert_eq!(
            entry.is_waiting(),
            entry.notice.revision.is_none(),
            "a new entry waits, or is committed"
        );
        let former = self.entries.get(key);
        if let Some(former) = former {
            entry.is_published |= former.is_published;
            entry.is_registered |= former.is_registered;
        }
        let renewed = former.filter(|former| {
            former.body == entry.body && former.notice == entry.notice && !former.is_refused()
        });
        let is_saved = match renewed {
            Some(former) => {
                entry.time = former.time;
                !entry.is_waiting()
                    && former.lifetime_ms == entry.lifetime_ms
                    && saved_end(former.end_ms) == saved_end(entry.end_ms)
            }
            None if self.has_capacity_for(key, &entry) => false,
            None => return Err(CapacityExceeded),
        };
        self.entries.insert(key.clone(), entry);
        self.version += u64::from(!is_saved);
        Ok(())
    }

    fn has_capacity_for(&self, key: &Subject, entry: &OwnEntry) -> bool {
        let others = self.entries.iter().filter(|(other, _)| *other != key);
        if others.map(|(_, other)| other.body.len()).sum::<usize>() + entry.body.len() > MAX_BYTES {
            return false;
        }
        if !entry.is_published {
            return true;
        }
        let mut notices = self.notices();
        notices.insert(key.clone(), entry.notice.clone());
        section::encode(&notices).len() <= MAX_NOTICE_BYTES
    }

    /// Only the registry decides about this key from now on.
    pub(super) fn forget(&mut self, key: &Subject) {
        self.version += u64::from(self.entries.remove(key).is_some());
    }

    /// An application has deleted an entry. With a `caller`, the deletion waits for its commit.
    pub(super) fn delete(&mut self, key: &Subject, caller: Option<Caller>, now_ms: u64) {
        let Some(entry) = self.entries.get_mut(key) else {
            return;
        };
        if caller.is_some() {
            entry.caller = caller;
            entry.notice.revision = None;
            entry.is_published = true;
        } else if entry.has_ended() {
            return;
        }
        self.end(key, now_ms);
    }

    fn end(&mut self, key: &Subject, now_ms: u64) {
        let is_crowded = self
            .entries
            .values()
            .filter(|entry| entry.has_ended())
            .count()
            >= MAX_ENDED;
        let entry = self.entries.get_mut(key).expect("only a known entry ends");
        entry.end(now_ms);
        if entry.is_refused() || (is_crowded && !entry.is_registered) {
            self.entries.remove(key);
        }
        self.version += 1;
    }

    /// Lets time pass. Returns whether an entry has expired.
    pub(super) fn advance(&mut self, now_ms: u64, is_cut_off: bool) -> bool {
        let due = self
            .entries
            .iter()
            .filter(|(_, entry)| !entry.has_ended() && entry.end_ms <= now_ms);
        let expired: Vec<Subject> = due.map(|(key, _)| key.clone()).collect();
        for key in &expired {
            self.end(key, now_ms);
        }
        for entry in self
            .entries
            .values_mut()
            .filter(|entry| entry.has_ended() && !entry.is_refused())
        {
            if is_cut_off || entry.is_waiting() {
                self.version += u64::from(!entry.is_published);
                entry.is_published = true;
                entry.end_ms = now_ms + LINGER_MS;
            }
        }
        let before = self.entries.len();
        self.entries.retain(|_, entry| entry.end_ms > now_ms);
        self.version += u64::from(self.entries.len() != before);
        !expired.is_empty()
    }

    /// Returns the entry if it waits. The voters may get it from now on.
    pub(super) fn begin_commit(&mut self, key: &Subject) -> Option<OwnEntry> {
        let entry = self
            .entries
            .get_mut(key)
            .filter(|entry| entry.is_waiting())?;
        entry.is_registered = true;
        Some(entry.clone())
    }

    /// Notes the result for what [`OwnEntries::begin_commit`] has returned. An entry that has
    /// changed meanwhile goes on waiting.
    pub(super) fn finish_commit(&mut self, key: &Subject, sent: &OwnEntry, outcome: Outcome) {
        let Some(entry) = self.entries.get_mut(key) else {
            return;
        };
        if entry.notice != sent.notice
            || entry.body != sent.body
            || (!entry.has_ended() && entry.end_ms != sent.end_ms)
        {
            return;
        }
        match outcome {
            Outcome::Committed(revision) => {
                entry.notice.revision = Some(revision);
                entry.failure = None;
            }
            Outcome::Refused(reason) => {
                entry.is_published = false;
                entry.failure = Some(reason);
            }
            Outcome::Failed(reason) => {
                self.version += u64::from(entry.failure.is_none());
                entry.failure = Some(reason);
                return;
            }
        }
        entry.caller = None;
        self.version += 1;
    }
}

/// What the voters have said to an announcement.
pub(super) enum Outcome {
    Committed(Revision),
    /// It lacks a grant, or its name belongs to another machine.
    Refused(String),
    /// The cause can pass, like a full region.
    Failed(String),
}

fn saved_end(end_ms: u64) -> u64 {
    end_ms
        .div_ceil(SAVED_AHEAD_MS)
        .saturating_mul(SAVED_AHEAD_MS)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TTL: u64 = 15_000;

    fn key(number: u64) -> Subject {
        Subject::new(&format!("srv/radar/r{number}")).unwrap()
    }

    /// Without a revision, it is announced.
    fn entry(revision: Option<u64>, now_ms: u64) -> OwnEntry {
        OwnEntry {
            body: "{}".into(),
            notice: Notice {
                entry: Some("{}".to_owned()),
                author: "ship1".to_owned(),
                revision: revision.map(Revision),
            },
            time: Timestamp(now_ms),
            lifetime_ms: TTL,
            end_ms: now_ms + TTL,
            caller: revision.is_none().then(|| Caller {
                author: "ship1".into(),
                credential: None,
            }),
            is_published: revision.is_none(),
            is_registered: revision.is_some(),
            failure: None,
        }
    }

    fn with(entry: OwnEntry) -> OwnEntries {
        let mut own = OwnEntries::default();
        own.put(&key(1), entry).unwrap();
        own
    }

    #[test]
    fn a_registered_entry_is_published_only_when_it_has_expired_in_a_site_that_is_cut_off() {
        let mut own = with(entry(Some(7), 0));
        own.put(&key(1), entry(Some(7), 5_000)).unwrap();
        assert!(!own.advance(TTL, true));
        assert_eq!(own.version(), 1, "a renewal writes nothing");
        assert!(own.advance(2 * TTL, false));
        assert!(own.notices().is_empty());

        own.advance(100 * LINGER_MS, true);
        let notice = own.notices()[&key(1)].clone();
        assert_eq!(notice.entry, None);
        assert!(notice.is_newer_than(Revision(7)) && !notice.is_newer_than(Revision(8)));
        own.advance(101 * LINGER_MS, false);
        assert!(own.all().is_empty());
    }

    #[test]
    fn a_commit_settles_only_what_it_has_sent() {
        let mut own = with(entry(None, 0));
        let sent = own.begin_commit(&key(1)).unwrap();
        own.put(&key(1), entry(None, 1)).unwrap();
        own.finish_commit(&key(1), &sent, Outcome::Committed(Revision(7)));
        let sent = own.begin_commit(&key(1)).unwrap();
        own.finish_commit(&key(1), &sent, Outcome::Committed(Revision(7)));
        assert_eq!(own.begin_commit(&key(1)), None);
        assert_eq!(own.notices()[&key(1)], entry(Some(7), 1).notice);
    }

    #[test]
    fn a_refused_announcement_is_neither_served_nor_hides_a_record() {
        let mut own = with(entry(None, 0));
        let sent = own.begin_commit(&key(1)).unwrap();
        own.finish_commit(&key(1), &sent, Outcome::Refused("no grant".to_owned()));
        assert!(own.notices().is_empty());
        own.advance(TTL, true);
        assert!(own.all().is_empty());
    }

    #[test]
    fn a_restart_does_not_prolong_an_announcement() {
        let saved = with(entry(None, 50_000)).to_save();
        for (elapsed, left) in [(60_000, 5_000), (90_000, 0), (0, TTL)] {
            assert_eq!(
                OwnEntries::from_saved(saved.clone(), elapsed, 0).all()[&key(1)].end_ms,
                left
            );
        }
    }

    #[test]
    fn names_that_come_and_go_on_a_long_voyage_do_not_fill_the_section() {
        let mut own = OwnEntries::default();
        for number in 0..100 {
            own.put(&key(number), entry(None, number * TTL)).unwrap();
            own.advance((number + 1) * TTL, true);
        }
        assert_eq!(own.notices().len(), MAX_ENDED);
        let mut large = entry(None, 0);
        large.notice.entry = Some("x".repeat(MAX_NOTICE_BYTES));
        assert!(own.put(&key(1), large).is_err());
    }
}
