//! What a table has with the feature `sessions`: held keys, lock delays and protected paths.

use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::imbl_serde;
use imbl::{OrdMap, OrdSet};
use serde::{Deserialize, Serialize};

use super::Stream;
use super::stored::Newest;
use crate::model::{
    Attributes, Entry, PROTECTED, Record, Revision, RevisionExt as _, SessionId, Subject,
    SubjectError,
};
use crate::request::error::unless_lost;
use crate::storage::ReadError;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct KeyState {
    /// The keys that have a holder.
    #[serde(with = "imbl_serde::set")]
    held: OrdSet<(SessionId, Subject)>,
    /// Until when no session can acquire a key.
    #[serde(with = "imbl_serde::map")]
    delays: OrdMap<Subject, u64>,
    /// The latest of these times.
    delays_end: u64,
    /// The [protected](crate::request::protection) paths. Sorted.
    pub(crate) protected: Arc<Vec<String>>,
    /// The last change of `protected`. A reader before it gets a gap, because it may see other keys
    /// now.
    pub(crate) protected_since: Revision,
    /// The last deletion that the history has lost.
    pub(crate) forgotten: Revision,
}

impl KeyState {
    /// Notes a new record, and the holders of its key before and after it.
    pub(super) fn note(
        &mut self,
        record: &Record,
        (former, holder): (Option<SessionId>, Option<SessionId>),
    ) {
        if former != holder {
            former.and_then(|former| self.held.remove(&(former, record.subject.clone())));
            self.held
                .extend(holder.map(|holder| (holder, record.subject.clone())));
        }
        let Some(path) = record.subject.as_str().strip_prefix(PROTECTED) else {
            return;
        };
        match (
            self.protected
                .binary_search_by(|known| known.as_str().cmp(path)),
            record.is_deletion,
        ) {
            (Ok(at), true) => drop(Arc::make_mut(&mut self.protected).remove(at)),
            (Err(at), false) => Arc::make_mut(&mut self.protected).insert(at, path.to_owned()),
            _ => return,
        }
        self.protected_since = record.revision;
    }
}

impl Stream {
    /// A table uses the rules of the feature from now on.
    pub(crate) fn begin_key_state(&mut self) {
        self.keys = self.config.is_table.then(|| KeyState {
            forgotten: self.removed_through,
            ..KeyState::default()
        });
    }

    /// Without the feature, a table refuses the keys that protect paths, as earlier versions do.
    pub(super) fn check_feature(&self, text: &str) -> Result<(), SubjectError> {
        let is_refused = self.config.is_table && self.keys.is_none() && text.contains(PROTECTED);
        if is_refused {
            Err(SubjectError::EmptyToken { separator: '/' })
        } else {
            Ok(())
        }
    }

    /// The paths that need a grant of their own. `None` without the feature, and in a log.
    pub(crate) fn protected(&self) -> Option<&[String]> {
        self.keys.as_ref().map(|keys| &keys.protected[..])
    }

    pub(crate) fn held_count(&self) -> usize {
        self.keys.as_ref().map_or(0, |keys| keys.held.len())
    }

    pub(crate) fn held_by(&self, session: SessionId) -> impl Iterator<Item = &Subject> {
        let from_first = self
            .keys
            .iter()
            .flat_map(move |keys| keys.held.range((session, Subject::prefix(""))..));
        from_first.map_while(move |(holder, key)| (*holder == session).then_some(key))
    }

    pub(crate) fn is_delayed(&self, key: &Subject, now: Timestamp) -> bool {
        self.keys
            .as_ref()
            .and_then(|keys| keys.delays.get(key))
            .is_some_and(|until| now.0 < *until)
    }

    /// Adds records that are checked already, with their attributes.
    pub(crate) fn commit(
        &mut self,
        records: Vec<(Record, Attributes)>,
        now: Timestamp,
    ) -> Result<(), ReadError> {
        let written = records.len();
        for (record, attributes) in records {
            self.append(record, Some(attributes))?;
        }
        self.sweep_after_write(written, now)
    }

    /// A key that is going to be released. If its value is lost, it gets an empty one: later
    /// commands in the log may rely on the key.
    fn held_entry(&self, key: &Subject) -> Result<Option<Entry>, ReadError> {
        if let Some(stored) = unless_lost(self.stored(key))?.flatten() {
            return Ok(Some(self.entry(stored, true)?));
        }
        let Some(Newest {
            revision,
            attributes,
            ..
        }) = self.indexed(key)?
        else {
            return Ok(None);
        };
        let expires = self.lifetimes.end_of(revision)?;
        let record = Record {
            revision,
            subject: key.clone(),
            body: Bytes::new(),
            author: Arc::from(""),
            time: Timestamp(0),
            expires,
            is_deletion: false,
        };
        Ok(Some(Entry {
            record: Arc::new(record),
            attributes: attributes.at(revision),
        }))
    }

    /// Releases or deletes the keys of a session that has ended.
    pub(crate) fn free_keys(
        &mut self,
        session: SessionId,
        (is_deletion, delay_ms): (bool, u64),
        last: &mut Revision,
        now: Timestamp,
    ) -> Result<(), ReadError> {
        for subject in self.held_by(session).cloned().collect::<Vec<_>>() {
            let released = if is_deletion {
                None
            } else {
                self.held_entry(&subject)?
            };
            if delay_ms > 0
                && let Some(KeyState {
                    delays, delays_end, ..
                }) = &mut self.keys
            {
                if delays.len().is_multiple_of(256) {
                    *delays = std::mem::take(delays)
                        .into_iter()
                        .filter(|(_, until)| now.0 < *until)
                        .collect();
                }
                *delays_end = now.0.saturating_add(delay_ms).max(*delays_end);
                delays.insert(subject.clone(), now.0.saturating_add(delay_ms));
            }
            match released {
                Some(Entry { record, attributes }) => {
                    *last = last.next();
                    let record = Record {
                        revision: *last,
                        author: Arc::from(""),
                        time: now,
                        ..Arc::unwrap_or_clone(record)
                    };
                    self.append(
                        record,
                        Some(Attributes {
                            holder: None,
                            ..attributes
                        }),
                    )?;
                }
                None => self.delete(subject, Arc::from(""), last, now)?,
            }
            self.sweep_after_write(1, now)?;
        }
        Ok(())
    }

    /// Moves the ends of all lock delays.
    pub(super) fn postpone_delays(&mut self, pause_ms: u64) {
        if let Some(KeyState {
            delays, delays_end, ..
        }) = &mut self.keys
        {
            *delays_end = delays_end.saturating_add(pause_ms);
            *delays = std::mem::take(delays)
                .into_iter()
                .map(|(key, until)| (key, until.saturating_add(pause_ms)))
                .collect();
        }
    }

    /// When the last lock delay ends.
    pub(crate) fn last_delay(&self) -> Option<Timestamp> {
        self.keys.as_ref().map(|keys| Timestamp(keys.delays_end))
    }
}
