//! Runs a transaction on a draft of its table. The table changes only if all steps succeed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::grants::Right;

use crate::model::{
    Attributes, Entry, MAX_ANSWER_BYTES, NewRecord, PROTECTED, Record, Revision, StreamName,
    Subject,
};
use crate::request::Refusal;
use crate::request::access::Access;
use crate::request::error::{Fault, shown};
use crate::request::transaction::{
    Condition, Failure, Fence, MAX_STEPS, Outcome, Returned, Step, Transaction,
};
use crate::state::data::RegionData;
use crate::state::sessions::Sessions;
use crate::storage::{FileError, ReadError};
use crate::stream::Stream;
use crate::stream::map::StreamMap;
use crate::stream::stored::{Newest, StoredRecord};

/// The maximum number of keys that a transaction returns. Their revisions must fit in the 4 KiB
/// that voters remember of a result.
const MAX_RETURNED: usize = 300;

/// The maximum number of keys that a transaction changes.
const MAX_CHANGED: usize = 10_000;

/// The maximum numbers of held keys in a table: of one session, and of all.
const MAX_HELD: (usize, usize) = (1_000, 100_000);

impl Condition {
    fn check(self, found: Option<&Newest>) -> Result<(), Failure> {
        match (self, found) {
            (Condition::Revision(Revision(0)), None) => Ok(()),
            (_, None) => Err(Failure::Missing),
            (Condition::Revision(wanted), Some(found)) if found.revision != wanted => {
                Err(Failure::Revision(found.revision))
            }
            (Condition::Holder(wanted), Some(found)) if found.attributes.holder != wanted => {
                Err(Failure::Holder(found.attributes.holder))
            }
            (_, Some(_)) => Ok(()),
        }
    }
}

type Write = (Record, Attributes);

/// A transaction while it runs. The table stays as it is. Conditions need only its index, so they
/// also work for a key whose value is lost.
struct Draft<'a> {
    sessions: &'a Sessions,
    /// The last revision of the region.
    last: Revision,
    now: Timestamp,
    table: &'a Stream,
    author: &'a Arc<str>,
    writes: Vec<Write>,
    /// The index of the last write of each key.
    last_writes: BTreeMap<Subject, usize>,
    /// See [`Attempt::loss`].
    loss: Option<ReadError>,
}

/// What a transaction would do.
struct Attempt {
    outcome: Outcome,
    writes: Vec<Write>,
    /// Set if it returns or keeps a lost value. That must not change its effect: it may be
    /// acknowledged, and applied again after a restart.
    loss: Option<ReadError>,
}

/// `None` for a deletion.
fn index_entry((record, attributes): &Write) -> Option<Newest> {
    (!record.is_deletion).then(|| Newest {
        revision: record.revision,
        size: record.size().try_into().ok(),
        attributes: *attributes,
        checksum: None,
    })
}

impl Draft<'_> {
    fn written(&self, key: &Subject) -> Option<&Write> {
        self.last_writes.get(key).map(|index| &self.writes[*index])
    }

    fn get(&self, key: &Subject) -> Result<Option<Newest>, FileError> {
        self.written(key)
            .map_or_else(|| self.table.indexed(key), |write| Ok(index_entry(write)))
    }

    /// A record of the table. `None` if it is lost.
    fn stored(&mut self, revision: Revision) -> Result<Option<StoredRecord>, ReadError> {
        match self.table.records.get(revision) {
            Err(loss @ ReadError::Lost { .. }) => {
                self.loss = Some(loss);
                Ok(None)
            }
            found => found,
        }
    }

    /// The record with a revision, of the table or of this transaction.
    fn entry(&mut self, revision: Revision, has_value: bool) -> Result<Option<Entry>, ReadError> {
        let Some(index) = revision.0.checked_sub(self.last.0 + 1) else {
            return Ok(self
                .stored(revision)?
                .map(|stored| self.table.entry(stored, has_value))
                .transpose()?);
        };
        let (record, attributes) = &self.writes[index as usize];
        let body = if has_value {
            record.body.clone()
        } else {
            Bytes::new()
        };
        Ok(Some(Entry {
            record: Arc::new(Record {
                body,
                ..record.clone()
            }),
            attributes: attributes.at(revision),
        }))
    }

    /// Whether a key has this value, and no TTL.
    fn has_body(&self, key: &Subject, found: Newest, body: &Bytes) -> Result<bool, ReadError> {
        if let Some((record, _)) = self.written(key) {
            return Ok(record.body == body);
        }
        // Without a checksum, a restart could not decide alike if the value were lost by then.
        // Writing it once more gives it one.
        if found.revision <= self.table.summed_after && self.table.is_paced {
            return Ok(false);
        }
        if self.table.records.lost.contains(found.revision) {
            return Ok(self.table.had_body(found, body)?);
        }
        let Some(stored) = self.table.records.get(found.revision)? else {
            return Ok(false);
        };
        let record = self.table.load(stored)?;
        Ok(record.body == body && record.expires.is_none())
    }

    /// The keys that exist with a prefix, without those that protect paths.
    fn list(&self, prefix: &str, limit: usize) -> Result<BTreeSet<Subject>, Fault> {
        let written = self
            .last_writes
            .keys()
            .filter(|key| key.as_str().starts_with(prefix))
            .cloned()
            .map(Ok);
        let stored = self
            .table
            .newest_after(prefix, None)
            .map(|entry| entry.map(|(key, _)| key));
        let all = stored
            .filter(|key| {
                !key.as_ref()
                    .is_ok_and(|key| self.last_writes.contains_key(key))
            })
            .chain(written);
        let listed = all.filter(|key| {
            !key.as_ref()
                .is_ok_and(|key| key.as_str().starts_with(PROTECTED))
        });
        let mut keys = listed.take(limit + 1).collect::<Result<BTreeSet<_>, _>>()?;
        Refusal::at_most(
            "or more keys in one step of a transaction",
            keys.len(),
            limit,
        )?;
        keys.retain(|key| {
            self.written(key)
                .is_none_or(|(record, _)| !record.is_deletion)
        });
        Ok(keys)
    }

    /// Without a content, it deletes the key.
    fn write(&mut self, subject: Subject, content: Option<(Bytes, Attributes)>) -> Option<Newest> {
        let revision = Revision(self.last.0 + self.writes.len() as u64 + 1);
        let is_deletion = content.is_none();
        let (body, attributes) = content.unwrap_or_default();
        self.last_writes.insert(subject.clone(), self.writes.len());
        let record = Record {
            revision,
            subject,
            body,
            author: Arc::clone(self.author),
            time: self.now,
            expires: None,
            is_deletion,
        };
        index_entry(self.writes.push_mut((record, attributes)))
    }

    /// Returns the keys of the step.
    fn run(&mut self, text: &str, step: &Step) -> Result<Result<Vec<Newest>, Failure>, Fault> {
        let body = match step {
            Step::List => {
                let keys = self.list(text, MAX_RETURNED)?;
                return Ok(Ok(keys
                    .iter()
                    .filter_map(|key| self.get(key).transpose())
                    .collect::<Result<_, _>>()?));
            }
            Step::DeleteAll => {
                for key in self.list(text, MAX_CHANGED.saturating_sub(self.writes.len()))? {
                    self.write(key, None);
                }
                return Ok(Ok(Vec::new()));
            }
            Step::Set(value, _) | Step::Acquire(value, _) | Step::Release(value, _) => {
                value.body.clone()
            }
            Step::Get | Step::Check(_) | Step::Delete(_) => Bytes::new(),
        };
        let key = Subject::new(text).map_err(|reason| Refusal::InvalidSubject {
            text: shown(text),
            reason: reason.to_string(),
        })?;
        self.table
            .check(&NewRecord::new(key.clone(), body.clone()))?;
        let found = self.get(&key)?;
        if let Step::Acquire(_, session) = step
            && found
                .as_ref()
                .is_none_or(|found| found.attributes.holder.is_none())
        {
            Refusal::at_most(
                "keys that one session holds",
                self.table.held_by(*session).count() + 1,
                MAX_HELD.0,
            )?;
            Refusal::at_most(
                "held keys in a table",
                self.table.held_count() + 1,
                MAX_HELD.1,
            )?;
        }
        let has_body = match (step, found) {
            (Step::Set(..) | Step::Acquire(..) | Step::Release(..), Some(found)) => {
                self.has_body(&key, found, &body)?
            }
            _ => false,
        };
        Ok(self.run_on(key, found, has_body, step).map(Vec::from_iter))
    }

    /// `has_body`: the key already has the value of the step.
    fn run_on(
        &mut self,
        key: Subject,
        found: Option<Newest>,
        has_body: bool,
        step: &Step,
    ) -> Result<Option<Newest>, Failure> {
        let check = |condition: Option<Condition>| {
            condition.map_or(Ok(()), |condition| condition.check(found.as_ref()))
        };
        let former = found
            .as_ref()
            .map(|found| found.attributes.at(found.revision))
            .unwrap_or_default();
        let (value, locks, holder) = match *step {
            Step::Get | Step::List => return found.map(Some).ok_or(Failure::Missing),
            Step::Check(condition) => return check(Some(condition)).map(|()| found),
            Step::Delete(condition) if found.is_some() => {
                return check(condition).map(|()| self.write(key, None));
            }
            Step::Delete(_) | Step::DeleteAll => return Ok(None),
            Step::Set(ref value, condition) => {
                check(condition).map(|()| (value, 0, former.holder))?
            }
            Step::Release(ref value, session) => check(Some(Condition::Holder(Some(session))))
                .map(|()| (value, former.locks, None))?,
            Step::Acquire(..) if self.table.is_delayed(&key, self.now) => {
                return Err(Failure::Delayed);
            }
            Step::Acquire(_, session) if !self.sessions.contains(session) => {
                return Err(Failure::NoSession);
            }
            Step::Acquire(_, session) if former.holder.is_some_and(|holder| holder != session) => {
                return Err(Failure::Holder(former.holder));
            }
            Step::Acquire(ref value, session) => (
                value,
                former.locks + u64::from(former.holder.is_none()),
                Some(session),
            ),
        };
        let attributes = Attributes {
            flags: value.flags,
            locks,
            holder,
            ..former
        };
        let kept = match found {
            // A step that changes nothing writes no record.
            Some(found) if has_body && attributes == former => found,
            _ => return Ok(self.write(key, Some((value.body.clone(), attributes)))),
        };
        self.loss = self
            .loss
            .take()
            .or(self.table.records.check(kept.revision).err());
        Ok(Some(kept))
    }
}

pub(crate) fn check_access(
    streams: &StreamMap,
    transaction: &Transaction,
    access: &Access<'_>,
) -> Result<(), Refusal> {
    Refusal::at_most("steps in a transaction", transaction.steps.len(), MAX_STEPS)?;
    for (text, step) in &transaction.steps {
        let rights = streams.rights_for_key(access, step.right(), &transaction.table, text)?;
        if matches!(step, Step::List | Step::DeleteAll) {
            rights.check_prefix(text)?
        } else {
            rights.check(text)?
        }
    }
    Ok(())
}

/// A refusal tells the revision of a lock, so the sender must be allowed to read it.
pub(crate) fn check_fence_access(
    streams: &StreamMap,
    fences: &[Fence],
    access: &Access<'_>,
) -> Result<(), Refusal> {
    Refusal::at_most("locks in a transaction", fences.len(), MAX_STEPS)?;
    for Fence { table, key, .. } in fences {
        streams
            .rights_for_key(access, Right::Read, table, key.as_str())?
            .check(key.as_str())?;
    }
    Ok(())
}

/// Refuses a transaction whose lock has ended. Like a condition, it needs only the index.
pub(crate) fn check_fence(streams: &StreamMap, fence: &Fence) -> Result<(), Fault> {
    let mut found = None;
    if let Some(table) = streams.get(&fence.table) {
        table.require_table("locks")?;
        found = table.indexed(&fence.key)?.map(|lease| lease.revision);
    }
    if found != Some(fence.token) {
        return Err(Refusal::Conflict {
            subject: fence.key.clone(),
            found: found.unwrap_or_default(),
        }
        .into());
    }
    Ok(())
}

/// The whole outcome that a transaction would have. Fails if it needs a lost value.
pub(crate) fn outcome_of(data: &RegionData, transaction: &Transaction) -> Result<Outcome, Fault> {
    match try_transaction(data, transaction, &Arc::from(""))? {
        Attempt {
            loss: Some(loss), ..
        } => Err(loss.into()),
        Attempt { outcome, .. } => Ok(outcome),
    }
}

fn try_transaction(
    data: &RegionData,
    transaction: &Transaction,
    author: &Arc<str>,
) -> Result<Attempt, Fault> {
    let table = data.streams.find(&transaction.table)?;
    table.require_table("transactions")?;
    let mut draft = Draft {
        sessions: &data.sessions,
        last: data.streams.revision(),
        now: data.last_time,
        table,
        author,
        writes: Vec::new(),
        last_writes: BTreeMap::new(),
        loss: None,
    };
    let mut outcome = Outcome::default();
    let mut bytes = 0;
    for (number, (text, step)) in (0..=u8::MAX).zip(&transaction.steps) {
        let has_value = matches!(step, Step::Get | Step::List);
        let found = draft
            .run(text, step)?
            .map_err(|failure| outcome.failures.push((number, failure)))
            .unwrap_or_default();
        if !transaction.returns_keys {
            continue;
        }
        for found in &found {
            bytes += if has_value {
                table.size_of(*found)? as usize
            } else {
                0
            };
            outcome.returned.push(Returned {
                step: number,
                revision: found.revision,
                has_value,
                entry: None,
            });
        }
        Refusal::at_most(
            "keys that a transaction returns",
            outcome.returned.len(),
            MAX_RETURNED,
        )?;
        Refusal::at_most(
            "bytes that a transaction reads",
            bytes,
            MAX_ANSWER_BYTES as usize,
        )?;
    }
    if !outcome.failures.is_empty() {
        return Ok(Attempt {
            outcome: Outcome {
                returned: Vec::new(),
                ..outcome
            },
            writes: Vec::new(),
            loss: None,
        });
    }
    for returned in &mut outcome.returned {
        returned.entry = draft.entry(returned.revision, returned.has_value)?;
    }
    Ok(Attempt {
        outcome,
        writes: draft.writes,
        loss: draft.loss,
    })
}

pub(crate) fn apply(
    data: &mut RegionData,
    transaction: &Transaction,
    author: &Arc<str>,
    now: Timestamp,
) -> Result<Outcome, Fault> {
    let Attempt {
        outcome, writes, ..
    } = try_transaction(data, transaction, author)?;
    let last = Revision(data.streams.revision().0 + writes.len() as u64);
    data.streams
        .change(&transaction.table, |table| Ok(table.commit(writes, now)?))?;
    data.finish_writes(&transaction.table, last)?;
    Ok(outcome)
}

/// Fills [`Returned::entry`] with what the table still has.
pub(crate) fn add_entries(
    streams: &StreamMap,
    table: &StreamName,
    mut outcome: Outcome,
) -> Result<Outcome, ReadError> {
    let Some(table) = streams.get(table) else {
        return Ok(outcome);
    };
    for returned in &mut outcome.returned {
        returned.entry = table
            .records
            .get(returned.revision)?
            .map(|record| table.entry(record, returned.has_value))
            .transpose()?;
    }
    Ok(outcome)
}
