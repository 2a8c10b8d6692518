//! S7, S8 and S9 for regions: everything that clients are told about records is true.
//!
//! Each response names a revision: the one that a write got, or the last one that a read includes.
//! So the order of all operations is known, and the checker only has to verify it (compare Herlihy
//! and Wing, "Linearizability", 1990):
//!
//! - S7: the revision of an operation is not below that of any operation that ended before it
//!   started.
//! - S7: the response is right for this revision, according to the records that the voters have
//!   committed.
//! - S8: when a record takes effect, enough voters have it on disk.
//! - S9: a reader gets every record after its position, or an announced gap.
//! - S9: no TTL ends before the time that a client was told.

mod consumers;
mod history;

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_core::groups::{Access, ReplicatedData};
use hivemind_core::ids::RequestId;
use hivemind_core::machine;
use hivemind_core::message::GroupOutcome;
use hivemind_core::regions::{
    NewRecord, ReadStart, Record, RegionState, Revision, StreamName, SubjectFilter,
};
use hivemind_core::time::Time;
use hivemind_core::wire::codec;
use hivemind_records::store::ReadError;
use hivemind_records::{Operation, Page, Query, Refusal, Reply, RevisionSet, Written, wire};

pub use self::consumers::ConsumerChecker;
pub use self::history::RecordHistory;
use self::history::is_copy;
use super::{CheckContext, Invariant, Replicas, Violation};
use crate::network::Slot;

/// A client's request to a region.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RegionRequest {
    /// Propose a change. The checker verifies the replies to writes and renewals, and the client
    /// any other.
    Change(Operation),
    /// Send a query, with or without a linearizable read.
    Ask {
        /// The query.
        query: Query,
        /// Whether the response must include everything that was acknowledged before.
        is_linearizable: bool,
    },
}

/// What a reply says to a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RegionReply {
    /// The region has applied the change, or run the query.
    Accepted(Reply),
    /// The region has refused the change or the query.
    Refused(Refusal),
    /// Nothing was changed, or there is no response.
    Failed,
    /// The change may have happened, or may still happen.
    Unknown,
}

impl RegionReply {
    /// Decodes the reply of a node to a request.
    pub fn of(request: &RegionRequest, reply: &machine::Reply) -> RegionReply {
        match (request, reply) {
            (RegionRequest::Change(_), _) => RegionReply::of_change(reply),
            (RegionRequest::Ask { query, .. }, machine::Reply::GroupAnswer(Some(answer))) => {
                RegionReply::of_answer(query, answer)
            }
            (RegionRequest::Ask { .. }, _) => RegionReply::Failed,
        }
    }

    /// Decodes the reply of a node to a [`RegionRequest::Change`].
    pub fn of_change(reply: &machine::Reply) -> RegionReply {
        match reply {
            machine::Reply::GroupOutcome(GroupOutcome::Applied { result, .. }) => {
                let result = wire::first_result(result).unwrap_or(result);
                wire::decode_result(result)
                    .expect("a region returns valid results")
                    .map_or_else(RegionReply::Refused, RegionReply::Accepted)
            }
            machine::Reply::GroupOutcome(GroupOutcome::Unknown) => RegionReply::Unknown,
            _ => RegionReply::Failed,
        }
    }

    fn of_answer(query: &Query, answer: &[u8]) -> RegionReply {
        wire::decode_answer(query, answer)
            .expect("a region returns valid answers")
            .map_or_else(RegionReply::Refused, RegionReply::Accepted)
    }

    /// Whether the region has acknowledged a write.
    pub fn is_written(&self) -> bool {
        matches!(self, RegionReply::Accepted(Reply::Written(_)))
    }
}

/// A request that waits for its reply.
#[derive(Debug)]
struct Pending {
    slot: Slot,
    sent_at: Time,
    request: RegionRequest,
    /// The highest revision that an operation had which ended before this one started.
    completed_before: Revision,
}

/// The checker of the responses of a region.
#[derive(Debug, Default)]
pub struct RegionChecker {
    /// The committed records.
    pub history: RecordHistory,
    /// The checker of consumers.
    pub consumers: ConsumerChecker,
    /// The lost records that an operator has given up.
    pub given_up: Vec<(StreamName, RevisionSet)>,
    pending: BTreeMap<RequestId, Pending>,
    /// The highest revision of an operation that has ended.
    completed: Revision,
    /// For batches that clients may send again: what was completed when they were sent first.
    batches: BTreeMap<u128, Revision>,
    checked: u64,
}

impl RegionChecker {
    /// Records the state of a voter. `replicas_of` counts the voters that have a command with this
    /// text on disk.
    ///
    /// # Errors
    /// S9, if a batch was written twice, or a TTL ended too early.
    pub fn voter_applied(
        &mut self,
        at: CheckContext<'_>,
        region: &RegionState,
        replicas_of: impl Fn(&[u8]) -> Replicas,
    ) -> Result<(), Violation> {
        let recorded = self.history.record(region, at.time, replicas_of);
        recorded.map_err(|details| at.violation(Invariant::S9, format!("the region: {details}")))
    }

    /// Records a client's request to a node.
    pub fn request_sent(
        &mut self,
        id: RequestId,
        (slot, sent_at): (Slot, Time),
        request: RegionRequest,
    ) {
        let mut completed_before = self.completed;
        if let RegionRequest::Change(Operation::Write {
            batch: Some(batch), ..
        }) = &request
        {
            completed_before = *self.batches.entry(*batch).or_insert(completed_before);
        }
        if let RegionRequest::Change(Operation::DeleteStream { stream }) = &request {
            self.history.deletion_requested(stream);
        }
        self.pending.insert(
            id,
            Pending {
                slot,
                sent_at,
                request,
                completed_before,
            },
        );
    }

    /// Forgets the requests of a stopped process.
    pub fn process_gone(&mut self, slot: Slot) {
        self.pending.retain(|_, pending| pending.slot != slot);
    }

    /// The number of requests whose replies were checked.
    pub fn checked(&self) -> u64 {
        self.checked
    }

    /// Checks the reply to a client's request.
    ///
    /// # Errors
    /// S7, S8 or S9.
    pub fn reply_received(
        &mut self,
        at: CheckContext<'_>,
        id: RequestId,
        reply: &machine::Reply,
    ) -> Result<(), Violation> {
        let Some(Pending {
            slot: _,
            sent_at,
            request,
            completed_before,
        }) = self.pending.remove(&id)
        else {
            return Ok(());
        };
        let reply = RegionReply::of(&request, reply);
        if matches!(reply, RegionReply::Failed | RegionReply::Unknown) {
            return Ok(());
        }
        self.checked += 1;
        let checked = match &request {
            RegionRequest::Change(Operation::Write {
                stream, records, ..
            }) => {
                self.note_lifetimes(records, &reply, sent_at);
                self.check_write(stream, records, &reply, completed_before)
            }
            RegionRequest::Change(Operation::Renew {
                stream,
                subject,
                revision,
                lifetime_ms,
            }) => {
                let (found, is_explained) = match &reply {
                    RegionReply::Accepted(Reply::Done) => {
                        self.history.lifetime_confirmed(
                            *revision,
                            sent_at,
                            Duration::from_millis(*lifetime_ms),
                        );
                        (*revision, true)
                    }
                    RegionReply::Refused(Refusal::Conflict { found, .. }) => {
                        (*found, found != revision)
                    }
                    _ => (Revision(0), false),
                };
                self.completed = self.completed.max(found);
                (is_explained
                    && self
                        .history
                        .had_newest(stream, subject, found, completed_before))
                .then_some(())
                .ok_or_else(|| {
                    (
                        Invariant::S7,
                        format!("{subject} did not have revision {found} meanwhile"),
                    )
                })
            }
            RegionRequest::Ask {
                query,
                is_linearizable,
            } => self.check_answer(query, &reply, is_linearizable.then_some(completed_before)),
            RegionRequest::Change(_) => Ok(()),
        };
        checked.map_err(|(invariant, details)| {
            at.violation(
                invariant,
                format!("the region: {details}; {request:?} = {reply:?}"),
            )
        })
    }

    /// Remembers the TTLs of acknowledged records.
    fn note_lifetimes(&mut self, records: &[NewRecord], reply: &RegionReply, sent_at: Time) {
        let RegionReply::Accepted(Reply::Written(Written { first, count })) = reply else {
            return;
        };
        // A deletion of an absent subject gets no revision, so the others cannot be matched up.
        if records.len() != *count as usize {
            return;
        }
        let revisions = (first.0..first.0 + u64::from(*count)).map(Revision);
        for (record, revision) in records.iter().zip(revisions) {
            if let Some(lifetime) = record.lifetime_ms {
                self.history
                    .lifetime_confirmed(revision, sent_at, Duration::from_millis(lifetime));
            }
        }
    }

    fn check_write(
        &mut self,
        stream: &StreamName,
        records: &[NewRecord],
        reply: &RegionReply,
        completed_before: Revision,
    ) -> Result<(), (Invariant, String)> {
        match reply {
            RegionReply::Accepted(Reply::Written(Written { first, count })) if *count > 0 => {
                if *first <= completed_before {
                    return Err((
                        Invariant::S7,
                        format!("an operation that ended before saw revision {completed_before}"),
                    ));
                }
                self.completed = self
                    .completed
                    .max(Revision(first.0 + u64::from(*count) - 1));
                self.check_written(stream, records, *first, *count)
            }
            RegionReply::Accepted(Reply::Written(_)) => {
                let was_absent = |record: &NewRecord| {
                    record.is_deletion
                        && self.history.had_newest(
                            stream,
                            &record.subject,
                            Revision(0),
                            completed_before,
                        )
                };
                records
                    .iter()
                    .all(was_absent)
                    .then_some(())
                    .ok_or_else(|| (Invariant::S7, "the deleted subjects existed".into()))
            }
            RegionReply::Refused(Refusal::Conflict { subject, found }) => {
                self.completed = self.completed.max(*found);
                let is_explained =
                    self.history
                        .had_newest(stream, subject, *found, completed_before)
                        && records.iter().any(|record| {
                            record.subject == *subject
                                && record.expected.is_some_and(|expected| expected != *found)
                        });
                is_explained.then_some(()).ok_or_else(|| {
                    (
                        Invariant::S7,
                        format!("{subject} did not have revision {found} meanwhile"),
                    )
                })
            }
            _ => Ok(()),
        }
    }

    /// Checks the records of an acknowledged batch.
    fn check_written(
        &self,
        stream: &StreamName,
        records: &[NewRecord],
        first: Revision,
        written: u32,
    ) -> Result<(), (Invariant, String)> {
        let mut revisions = (first.0..first.0 + u64::from(written)).map(Revision);
        for new in records {
            let before = self
                .history
                .newest(stream, &new.subject, Revision(first.0 - 1));
            if let Some(expected) = new.expected.filter(|expected| *expected != before) {
                return Err((
                    Invariant::S7,
                    format!("{} had revision {before}, and not {expected}", new.subject),
                ));
            }
            if new.is_deletion && before == Revision(0) {
                continue;
            }
            let Some(revision) = revisions.next() else {
                return Err((Invariant::S7, "some records were not written".into()));
            };
            if self.history.is_deleted_unseen(stream, revision) {
                continue;
            }
            let Some(found) = self.history.record_at(stream, revision) else {
                return Err((
                    Invariant::S8,
                    format!("record {revision} is acknowledged, but no voter has it"),
                ));
            };
            if (&found.subject, &found.body, found.is_deletion)
                != (&new.subject, &new.body, new.is_deletion)
            {
                return Err((
                    Invariant::S8,
                    format!("record {revision} is acknowledged, but the voters have {found:?}"),
                ));
            }
            if let Some(replicas) = self.history.unsafe_replicas(revision) {
                let on_disk = replicas.on_disk;
                let voters = replicas.voters;
                let details = format!(
                    "record {revision} is acknowledged, but only {on_disk} of {voters} voters had it on disk"
                );
                return Err((Invariant::S8, details));
            }
        }
        Ok(())
    }

    /// Checks a response. `completed_before` is set if the read was linearizable.
    fn check_answer(
        &mut self,
        query: &Query,
        reply: &RegionReply,
        completed_before: Option<Revision>,
    ) -> Result<(), (Invariant, String)> {
        let RegionReply::Accepted(Reply::Page(Page {
            records,
            through,
            has_gap,
            has_more,
        })) = reply
        else {
            return Ok(());
        };
        if let Some(completed) = completed_before
            && matches!(query, Query::Newest { .. } | Query::Exact { .. })
        {
            if *through < completed {
                return Err((
                    Invariant::S7,
                    format!("an operation that ended before saw revision {completed}"),
                ));
            }
            self.completed = self.completed.max(*through);
        }
        let found: Vec<&Record> = records
            .iter()
            .map(|record| self.before_salvage(record))
            .collect();
        match query {
            Query::Newest {
                stream,
                filter,
                after: None,
                ..
            } if !*has_more => {
                let expected = self.history.newest_records(stream, filter, *through);
                are_copies(&found, &expected).then_some(()).ok_or_else(|| {
                    (
                        Invariant::S7,
                        format!("at revision {through}, the records are {expected:?}"),
                    )
                })
            }
            Query::Records {
                stream,
                filter,
                from,
                ..
            } => self.check_read(stream, filter, *from, (&found, *through, *has_gap)),
            _ => Ok(()),
        }
    }

    /// A lock whose record was given up stays, without its value. Returns the record that it had.
    fn before_salvage<'a>(&'a self, record: &'a Record) -> &'a Record {
        let mut losses = self
            .given_up
            .iter()
            .filter(|(_, lost)| record.body.is_empty() && lost.contains(record.revision));
        losses
            .find_map(|(stream, _)| self.history.record_at(stream, record.revision))
            .map_or(record, |original| original)
    }

    fn check_read(
        &self,
        stream: &StreamName,
        filter: &SubjectFilter,
        from: ReadStart,
        (found, through, has_gap): (&[&Record], Revision, bool),
    ) -> Result<(), (Invariant, String)> {
        let ReadStart::After(position) = from else {
            return Ok(());
        };
        if through < position {
            return Err((
                Invariant::S9,
                format!("the reader was at {position} already"),
            ));
        }
        let found: Vec<&Record> = found
            .iter()
            .copied()
            .filter(|copy| !self.history.is_deleted_unseen(stream, copy.revision))
            .collect();
        let expected = self
            .history
            .records_between(stream, filter, position, through);
        // After an announced gap, some records may be missing. A reader that starts with the oldest
        // record misses nothing.
        let is_right = match has_gap || position == Revision(0) {
            true => found
                .iter()
                .all(|copy| expected.iter().any(|record| is_copy(copy, record))),
            false => are_copies(&found, &expected),
        };
        let has_seen_undone = self.history.has_seen_undone(stream, position);
        if has_seen_undone && !has_gap {
            return Err((
                Invariant::S9,
                format!(
                    "a recovery has undone records up to {position}, and the reader does not learn of it"
                ),
            ));
        }
        let deleted_at = self.history.deleted_at(stream, through);
        let has_seen_deleted = position > Revision(0) && position < deleted_at;
        if has_seen_deleted && !has_gap {
            return Err((
                Invariant::S9,
                format!(
                    "the stream was deleted at {deleted_at}, and the reader at {position} does not learn of it"
                ),
            ));
        }
        // A reader with a filter can learn of gaps that do not concern it.
        let is_deleted =
            position < deleted_at || self.history.may_be_deleted(stream, position, through);
        let is_given_up = self.given_up.iter().any(|(name, lost)| {
            name == stream && lost.ranges().any(|range| position < *range.end())
        });
        let is_explained = is_deleted
            || is_given_up
            || !RecordHistory::are_in_generation(position, through)
            || found.len() < expected.len();
        if has_gap && *filter == SubjectFilter::all() && !is_explained {
            return Err((Invariant::S9, format!("there is no gap after {position}")));
        }
        is_right.then_some(()).ok_or_else(|| {
            let revisions: Vec<Revision> = expected.iter().map(|record| record.revision).collect();
            (
                Invariant::S9,
                format!("the records from {position} to {through} are {revisions:?}"),
            )
        })
    }

    /// A recovery may have undone records. The history begins anew with what the surviving voter
    /// has.
    pub fn generation_began(&mut self) {
        let consumers = std::mem::take(&mut self.consumers);
        let history = self.history.next_generation();
        *self = RegionChecker {
            history,
            consumers: consumers.next_generation(),
            ..RegionChecker::default()
        };
    }
}

/// Whether a node has responded with these records.
fn are_copies(found: &[&Record], expected: &[&Record]) -> bool {
    found.len() == expected.len()
        && found
            .iter()
            .zip(expected)
            .all(|(copy, record)| is_copy(copy, record))
}

/// Asks a replica of a region. Fails if the replica misses a record that the response needs.
pub(crate) fn ask(region: &RegionState, query: &Query) -> Result<RegionReply, ReadError> {
    Ok(RegionReply::of_answer(
        query,
        &encoded_answer(region, query)?,
    ))
}

fn encoded_answer(region: &RegionState, query: &Query) -> Result<Vec<u8>, ReadError> {
    let answer = region.try_answer(&mut query.clone(), false, &Access::FULL)?;
    Ok(answer.expect("a query that must not wait has an answer"))
}

/// All that must be equal in two whole replicas: the snapshot, and what follows from the indexes.
pub(crate) fn content_of(region: &RegionState) -> Vec<u8> {
    let mut bytes = Vec::new();
    region.encode_part(&mut Default::default(), usize::MAX, &mut bytes);
    for status in region.streams() {
        codec::encode_into(&status, &mut bytes);
        let query = Query::Newest {
            stream: status.name,
            filter: SubjectFilter::all(),
            prefix: String::new(),
            after: None,
            limit: u32::MAX,
        };
        bytes.extend(encoded_answer(region, &query).expect("the copy is whole"));
    }
    bytes
}
