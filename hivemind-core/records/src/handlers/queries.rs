//! Responds to queries.

use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::wire::grants::Right;

use super::admission::audit;
use super::admission::problem_hooks;
use super::{browse, entries, host_events, run_blobs, transaction};
use crate::model::instance_filter::InstanceFilter;
use crate::model::{
    ConsumerScan, MAX_ANSWER_BYTES, Piece, REGISTRY, RUNS_STREAM, ReadStart, Record, RegionTopic,
    Revision, RevisionExt as _, RevisionSetExt as _, StreamName, Subject, SubjectFilter,
};
use crate::request::access::Access;
use crate::request::error::Fault;
use crate::request::key_rights::{KeyRights, asks_for_marks};
use crate::request::queries::{
    BodyChunk, IsFetchUseful, IsRunOpen, KeptOutput, LaterTurns, OneConsumer, OtherTurns,
    QueueCredentials, ReadRunFile, ReceivedBytes, Releases, ReplacedTurns, StartPage,
    UntouchedTargets, WrittenQueueIds,
};
use crate::request::reply_parts::PageStart;
use crate::request::retry::RequestStep;
use crate::request::runs::RunQuery;
use crate::request::transaction::Transaction;
use crate::request::{NeededRight, Page, Query, Readiness, Refusal, Reply, wire};
use crate::state::data::RegionData;
use crate::state::run_table::Rollouts;
use crate::state::streams::Streams;
use crate::state::untouched_targets;
use crate::storage::ReadError;
use crate::stream::Stream;
use crate::stream::consumer::Consumer;
use crate::stream::map::StreamMap;
use crate::stream::stored::StoredRecord;

/// The maximum number of records in a response.
const MAX_RECORDS: usize = 10_000;

/// Collects records until a response is full.
struct Records<'a> {
    /// Whether the sender may read a subject.
    is_visible: &'a dyn Fn(&Subject) -> bool,
    /// Selects among the records that match.
    instances: Option<&'a InstanceFilter>,
    /// Whether the sender follows changes, and so may have the former records of the keys.
    follows_changes: bool,
    records: Vec<Arc<Record>>,
    limit: usize,
    bytes: u64,
    max_bytes: u64,
}

impl<'a> Records<'a> {
    fn new(limit: u32, max_bytes: u64, is_visible: &'a dyn Fn(&Subject) -> bool) -> Self {
        Records {
            is_visible,
            instances: None,
            follows_changes: false,
            records: Vec::new(),
            limit: (limit as usize).clamp(1, MAX_RECORDS),
            bytes: 0,
            max_bytes,
        }
    }

    fn is_full(&self) -> bool {
        self.records.len() >= self.limit || self.bytes >= self.max_bytes
    }

    fn push(&mut self, record: Arc<Record>) {
        self.bytes += record.size();
        self.records.push(record);
    }

    /// Whether the sender wants a record that matches. It also wants the successor of a selected
    /// record, to update its cache.
    fn is_wanted(&self, stream: &Stream, record: &StoredRecord) -> Result<bool, ReadError> {
        let Some(instances) = self.instances else {
            return Ok(true);
        };
        if let Some(is_selected) = instances.selects_key(&record.head) {
            return Ok(is_selected);
        }
        let record = stream.load_for_reader(record.clone())?;
        let is_selected = instances.selects(&record);
        if is_selected || !self.follows_changes {
            return Ok(is_selected);
        }
        let before = record.revision.previous();
        let Some(former) = stream.history.version_at(&record.subject, before)? else {
            return Ok(record.is_deletion || !stream.history.reaches(before));
        };
        // If the former record cannot be read, one record too many does no harm.
        let Ok(Some(former)) = stream.records.get(former.revision) else {
            return Ok(true);
        };
        let former = stream.load_for_reader(former)?;
        Ok(instances.selects(&former))
    }

    /// Adds the records of the candidates that match. `read` can still leave one out. If it stops
    /// before the end, returns the last searched candidate.
    fn search<T: Clone, E: Into<ReadError>>(
        &mut self,
        (stream, filter): (&Stream, &SubjectFilter),
        candidates: &mut dyn Iterator<Item = Result<T, E>>,
        subject_of: fn(&T) -> &Subject,
        read: impl Fn(T) -> Result<Option<StoredRecord>, ReadError>,
    ) -> Result<Option<T>, ReadError> {
        let max_scanned = filter.max_scanned();
        let mut last = None;
        for (number, candidate) in candidates.enumerate() {
            let next = candidate.map_err(E::into).and_then(|candidate| {
                let subject = subject_of(&candidate);
                let is_match = filter.matches(subject, stream.config.separator())
                    && (self.is_visible)(subject);
                let record = if is_match {
                    read(candidate.clone())?
                } else {
                    None
                };
                match record {
                    Some(record) if self.is_wanted(stream, &record)? => {
                        Ok((Some(record), candidate))
                    }
                    _ => Ok((None, candidate)),
                }
            });
            let (record, candidate) = match next {
                // The reader gets all records before a lost one. Its next page has the error.
                Err(ReadError::Lost { .. }) if !self.records.is_empty() => return Ok(last),
                next => next?,
            };
            if number == max_scanned || (record.is_some() && self.is_full()) {
                return Ok(last);
            }
            if let Some(record) = record {
                self.push(stream.load_for_reader(record)?);
            }
            last = Some(candidate);
        }
        Ok(None)
    }
}

impl Stream {
    /// The records with these revisions, as far as they exist and fit in a response.
    pub(crate) fn exact(
        &self,
        revisions: impl Iterator<Item = Revision>,
    ) -> Result<Vec<Arc<Record>>, ReadError> {
        let mut found = Records::new(u32::MAX, MAX_ANSWER_BYTES, &|_| true);
        let mut records = self.records.map.sweep();
        for revision in revisions {
            if found.is_full() {
                break;
            }
            self.records.check(revision)?;
            if let Some((record, _)) = records.get(&revision)? {
                found.push(self.load_for_reader(record)?);
            }
        }
        Ok(found.records)
    }
}

/// The result of a search.
enum Search<P> {
    Ended(Reply),
    /// Nothing matches up to this position.
    Paused(P),
}

/// Responds to the queries of one sender.
pub(crate) struct Reader<'a> {
    streams: &'a Streams,
    data: &'a RegionData,
    access: &'a Access<'a>,
    /// A page of this size gets no further records.
    page_bytes: u64,
}

impl<'a> Reader<'a> {
    pub(crate) fn new(data: &'a RegionData, access: &'a Access<'a>) -> Self {
        Reader {
            streams: &data.streams,
            data,
            access,
            page_bytes: MAX_ANSWER_BYTES,
        }
    }

    /// Responds to a query. `None`: the query must wait for another record. If `may_wait` is false,
    /// there is always a response.
    pub(crate) fn answer(
        &self,
        query: &mut Query,
        may_wait: bool,
    ) -> Result<Option<Result<Reply, Refusal>>, ReadError> {
        match self.answer_at(query, may_wait, None) {
            Ok(reply) => Ok(reply.map(Ok)),
            Err(fault) => Ok(Some(Err(fault.refusal()?))),
        }
    }

    /// Checks the permission that the declaration of a query names. Returns the permissions on
    /// single keys.
    fn check_rights<'r>(
        &'r self,
        query: &Query,
        stream: &'r StreamName,
        right: Right,
    ) -> Result<KeyRights<'r>, Refusal> {
        let rights = self
            .streams
            .rights_for_key(self.access, right, stream, query.key_prefix())?;
        if query.shown_log().is_some() {
            self.data
                .protected_logs
                .check_access(self.streams, stream, self.access)?;
        }
        if let Query::Newest { prefix, .. } = query
            && !prefix.is_empty()
        {
            rights.check_list(prefix)?;
        }
        match query {
            // A list leaves out what the sender may not read. One key must not seem to be missing.
            Query::Newest { filter, .. } | Query::Records { filter, .. } => {
                rights.check_open(query.key_prefix())?;
                if let Some(key) = filter.only_subject('/') {
                    rights.check(key.as_str())?;
                }
            }
            // These check each key that they return.
            Query::Exact { .. } | Query::ListEntries { .. } | Query::ListFolder { .. } => {}
            // These return no keys.
            Query::Consumers { .. }
            | Query::OneConsumer { .. }
            | Query::Versions { .. }
            | Query::IsProtected { .. }
            | Query::CountRecords { .. }
            | Query::RevisionBefore { .. } => {}
            _ => rights.check_prefix("")?,
        }
        Ok(rights)
    }

    /// Checks the permissions, responds, and writes the audit log.
    ///
    /// `at`: the revision at which [`Query::Newest`] reads, if it is not the last one.
    fn answer_at(
        &self,
        query: &mut Query,
        may_wait: bool,
        at: Option<Revision>,
    ) -> Result<Option<Reply>, Fault> {
        let access = self.access;
        let needed = match query.needed_right() {
            NeededRight::On(stream, right) => Some((stream.clone(), right)),
            NeededRight::OwnRules => None,
            NeededRight::Leader => unreachable!("only operations are reserved for the leader"),
        };
        let rights = needed
            .as_ref()
            .map(|(stream, right)| self.check_rights(query, stream, *right))
            .transpose()?;
        // With a grant on a path alone, a reader still needs its marks for an export.
        let asks_for_marks = asks_for_marks(query.key_prefix());
        let is_visible = &|key: &Subject| {
            rights.as_ref().is_none_or(|rights| {
                rights.allows(key.as_str())
                    || (asks_for_marks && rights.is_concerned_by(key.as_str()))
            })
        };
        let answer = self.dispatch(query, may_wait, at, is_visible)?;
        if let Some((stream, _)) = &needed
            && let Some(Reply::Page(Page { records, .. })) = &answer
        {
            audit::log_read(
                self.streams,
                stream,
                records.iter().map(|record| record.subject.as_str()),
                access,
            );
        }
        Ok(answer)
    }

    /// Responds to a query whose declared permission has been checked.
    fn dispatch(
        &self,
        query: &mut Query,
        may_wait: bool,
        at: Option<Revision>,
        is_visible: &dyn Fn(&Subject) -> bool,
    ) -> Result<Option<Reply>, Fault> {
        let access = self.access;
        let may_read =
            |stream: &StreamName| self.streams.rights(access, Right::Read, stream).map(drop);
        let answer = match query {
            Query::Newest {
                stream,
                filter,
                prefix,
                after,
                limit,
            } => {
                let instances = instance_filter(stream, filter);
                let filter = instances
                    .as_ref()
                    .map_or(&*filter, InstanceFilter::candidates);
                let found = Records {
                    instances: instances.as_ref(),
                    ..Records::new(*limit, self.page_bytes, is_visible)
                };
                let stream = self.streams.find(stream)?;
                stream.check_filter(filter)?;
                if at.is_some() {
                    stream.require_table("a history")?;
                }
                match self.newest(stream, (filter, prefix), after.as_ref(), found, at)? {
                    Search::Ended(answer) => answer,
                    Search::Paused(last) => {
                        *after = Some(last);
                        Reply::Continue {
                            query: Box::new(query.clone()),
                            through: Some(at.unwrap_or(self.streams.revision())),
                        }
                    }
                }
            }
            Query::Records {
                stream,
                from: from @ ReadStart::Newest,
                wait: true,
                ..
            } if may_wait && !self.streams.contains_key(stream) => {
                // The first record may be written before the query is tried again.
                *from = ReadStart::Oldest;
                return Ok(None);
            }
            Query::Records {
                stream,
                filter,
                from,
                limit,
                wait,
            } => {
                let instances = instance_filter(stream, filter);
                let filter = instances
                    .as_ref()
                    .map_or(&*filter, InstanceFilter::candidates);
                let found = Records {
                    instances: instances.as_ref(),
                    follows_changes: true,
                    ..Records::new(*limit, self.page_bytes, is_visible)
                };
                let stream = self.streams.find(stream)?;
                stream.check_filter(filter)?;
                match self.records(stream, filter, from, found, *wait && may_wait)? {
                    None => return Ok(None),
                    Some(Search::Ended(answer)) => answer,
                    Some(Search::Paused(last)) => {
                        *from = ReadStart::After(last);
                        Reply::Continue {
                            query: Box::new(query.clone()),
                            through: None,
                        }
                    }
                }
            }
            Query::Exact { stream, revisions } => {
                let mut records = self
                    .streams
                    .find(stream)?
                    .exact(revisions.iter().copied())?;
                records.retain(|record| is_visible(&record.subject));
                Reply::Page(Page {
                    records,
                    through: self.streams.revision(),
                    has_gap: false,
                    has_more: false,
                })
            }
            Query::StartPage { query, max } => {
                Reply::to::<StartPage>(&self.start_page(query, *max)?)
            }
            Query::BodyChunk {
                stream,
                revision,
                offset,
                max,
            } => Reply::to::<BodyChunk>(&self.body_chunk(stream, *revision, *offset, *max)?),
            Query::ConsumerReady {
                stream,
                consumer,
                scan,
            } => return self.consumer_readiness(stream, consumer, scan, may_wait),
            // The wait queues of a replica take these before they get here. The data alone cannot
            // respond to them.
            Query::AwaitTurn { .. } | Query::LeaveWaitQueue { .. } => return Ok(None),
            Query::IsFetchUseful {
                stream,
                consumer,
                step,
            } => {
                let is_useful = self.is_fetch_useful(stream, consumer, step.as_ref())?;
                Reply::to::<IsFetchUseful>(&is_useful)
            }
            Query::ListRuns {
                before,
                filter,
                limit,
            } => {
                filter
                    .check('.')
                    .map_err(|reason| Refusal::filter(filter, reason))?;
                let list = RunQuery::List {
                    before: *before,
                    filter: filter.clone(),
                    limit: *limit,
                };
                return Ok(self.data.runs.answer(&list, may_wait)?.map(Reply::Runs));
            }
            &mut Query::FollowRun { id, after, wait } => {
                return Ok(self
                    .data
                    .runs
                    .answer(&RunQuery::Run { id, after, wait }, may_wait)?
                    .map(Reply::Runs));
            }
            Query::ReadRunFile { id, offset, max } => Reply::to::<ReadRunFile>(
                &run_blobs::read_file(self.data, *id, *offset, *max, access)?,
            ),
            Query::IsRunOpen { id, hosts } => {
                Reply::to::<IsRunOpen>(&run_blobs::is_open(self.data, *id, hosts, access)?)
            }
            Query::LaterTurns { id, service, host } => {
                if !access.is_member(|member| member.name == *host) {
                    access.check(Right::Read, RUNS_STREAM)?;
                }
                Reply::to::<LaterTurns>(&Rollouts(&self.data.runs).outlook(*id, service, host))
            }
            Query::OtherTurns { id, host } => {
                if !access.is_member(|member| member.name == *host) {
                    access.check(Right::Read, RUNS_STREAM)?;
                }
                let is_up = |other: &_| access.is_up(other);
                Reply::to::<OtherTurns>(&Rollouts(&self.data.runs).progress(*id, host, is_up))
            }
            Query::ReplacedTurns { id } => {
                Reply::to::<ReplacedTurns>(&Rollouts(&self.data.runs).replaced_turns(*id))
            }
            Query::Releases { service } => {
                let is_up = |host: &_| access.is_up(host);
                Reply::to::<Releases>(&self.data.runs.releases(service, is_up))
            }
            Query::UntouchedTargets { ids } => {
                Reply::to::<UntouchedTargets>(&untouched_targets::count(&self.data.runs, ids))
            }
            Query::ReceivedBytes { id } => {
                Reply::to::<ReceivedBytes>(&run_blobs::received(self.data, *id)?)
            }
            Query::KeptOutput { id, host } => {
                Reply::to::<KeptOutput>(&run_blobs::kept_output(self.data, *id, host)?)
            }
            Query::At { revision, query } => return self.answer_at(query, false, Some(*revision)),
            Query::ListEntries { query } => {
                let page = entries::read_page(self.streams, query, access)?;
                audit::log_read(
                    self.streams,
                    &query.table,
                    page.entries
                        .iter()
                        .map(|entry| entry.record.subject.as_str()),
                    access,
                );
                Reply::Entries(page)
            }
            Query::ListFolder {
                stream,
                prefix,
                after,
                limit,
            } => Reply::Folder(browse::folder(
                self.streams,
                stream,
                (prefix, after),
                *limit,
                access,
            )?),
            Query::ReadTransaction { transaction } => self.read_transaction(transaction)?,
            Query::LastChanges { query } => {
                Reply::Changes(browse::last_changes(self.streams, query, access)?)
            }
            Query::Versions { stream } => {
                let table = self.streams.find(stream)?;
                table.require_table("versions of keys")?;
                Reply::Versions(table.versions())
            }
            Query::IsProtected { stream } => {
                Reply::IsProtected(self.data.protected_logs.contains(self.streams, stream))
            }
            Query::CountRecords { stream, times } => {
                Reply::Counts(browse::written(self.streams, stream, times)?)
            }
            Query::RevisionBefore { stream, time } => {
                let stream = self.streams.find(stream)?;
                let revision = stream.revision_before((*time, Revision(0)))?;
                Reply::Revision(if stream.records.len() == 0 {
                    Revision(0)
                } else {
                    revision
                })
            }
            Query::Losses {} => {
                let may_salvage =
                    |stream: &StreamName| self.streams.rights(access, Right::Admin, stream).is_ok();
                Reply::Losses(
                    self.streams
                        .losses()
                        .filter(|loss| may_read(&loss.stream).is_ok() || may_salvage(&loss.stream))
                        .collect(),
                )
            }
            Query::SavedAnswer { request } => {
                request.check_answer_access(access)?;
                Reply::SavedAnswer(self.data.receipts.answer_to(request))
            }
            Query::OwnEvent { subject } => {
                Reply::OwnEvent(host_events::own_event(self.streams, subject, access)?)
            }
            Query::OwnSessions {} => Reply::OwnSessions(self.data.sessions.of_host(access)),
            Query::QueueCredentials {} => {
                Reply::to::<QueueCredentials>(&self.data.queues.credentials())
            }
            Query::WrittenQueueIds { host, ids } => {
                Reply::to::<WrittenQueueIds>(&self.data.queues.first_written(host, ids))
            }
            Query::Queues {} => Reply::Queues(self.data.queues.reports()),
            Query::Streams {} => Reply::Streams(
                self.streams
                    .statuses()
                    .filter(|status| may_read(&status.name).is_ok())
                    .collect(),
            ),
            Query::Consumers { stream } => {
                Reply::Consumers(self.streams.find(stream)?.consumer_statuses())
            }
            Query::OneConsumer { stream, consumer } => {
                Reply::to::<OneConsumer>(&self.streams.find(stream)?.consumer_status(consumer))
            }
            Query::FailedRecords { stream, consumer } => Reply::FailedRecords(
                self.streams
                    .find(stream)?
                    .consumer(consumer)?
                    .failed()
                    .cloned()
                    .collect(),
            ),
            Query::ConsumerSecret { stream, consumer } => {
                problem_hooks::check_consumer(stream, consumer, access).map_err(Refusal::from)?;
                Reply::ReaderSecret(
                    self.streams
                        .find(stream)?
                        .consumer(consumer)?
                        .secret()
                        .cloned(),
                )
            }
        };
        Ok(Some(answer))
    }

    /// Up to `max` bytes of a record's body. Empty if the record is gone, or hidden from the
    /// sender.
    fn body_chunk(
        &self,
        stream: &StreamName,
        revision: Revision,
        offset: u64,
        max: u64,
    ) -> Result<Bytes, Fault> {
        let mut exact = Query::Exact {
            stream: stream.clone(),
            revisions: vec![revision],
        };
        let Some(Reply::Page(page)) = self.answer_at(&mut exact, false, None)? else {
            unreachable!("its reply is a page")
        };
        Ok(page.records.first().map_or_else(Bytes::new, |record| {
            Piece::of(&record.body, offset, max).bytes
        }))
    }

    /// `None`: the consumer has nothing to deliver, and the query waits.
    fn consumer_readiness(
        &self,
        stream: &StreamName,
        consumer: &StreamName,
        scan: &mut ConsumerScan,
        may_wait: bool,
    ) -> Result<Option<Reply>, Fault> {
        let stream = self.streams.find(stream)?;
        let has_records =
            stream.consumer_has_records(consumer, scan, self.streams.consumer_capacity())?;
        let had_gap = stream.consumer(consumer)?.had_gap();
        let next = if has_records {
            stream.consumer_next_record(consumer, scan)?
        } else {
            None
        };
        Ok((has_records || !may_wait).then(|| {
            Reply::Ready(Readiness {
                has_records,
                scan: scan.clone(),
                next,
                had_gap,
            })
        }))
    }

    /// Whether a fetch would get records, or the saved result of an earlier attempt.
    fn is_fetch_useful(
        &self,
        stream: &StreamName,
        consumer: &StreamName,
        step: Option<&RequestStep>,
    ) -> Result<bool, Fault> {
        if let Some(step) = step {
            step.request().check_sender(self.access)?;
        }
        let is_repeated = step.is_some_and(|step| self.data.receipts.result_of(step).is_some());
        let capacity = self.streams.consumer_capacity();
        let is_useful = is_repeated
            || self.streams.find(stream)?.consumer_has_records(
                consumer,
                &mut ConsumerScan::default(),
                capacity,
            )?;
        Ok(is_useful)
    }

    fn read_transaction(&self, transaction: &Transaction) -> Result<Reply, Fault> {
        transaction::check_access(self.streams, transaction, self.access)?;
        let outcome = transaction::outcome_of(self.data, transaction)?;
        let entries = outcome.returned.iter().flat_map(|returned| &returned.entry);
        audit::log_read(
            self.streams,
            &transaction.table,
            entries.map(|entry| entry.record.subject.as_str()),
            self.access,
        );
        Ok(Reply::Outcome(outcome))
    }

    /// See [`Query::StartPage`]. The inner query checks the permissions.
    fn start_page(&self, query: &[u8], max: u64) -> Result<PageStart, Fault> {
        let Some(mut query @ (Query::Newest { .. } | Query::Records { .. })) =
            wire::decode_query(query)
        else {
            return Err(Refusal::Empty.into());
        };
        let max = max.clamp(Piece::MIN_BYTES, Piece::MAX_BYTES);
        let reader = Reader {
            page_bytes: max,
            ..*self
        };
        let mut reply = reader
            .answer_at(&mut query, false, None)?
            .expect("a query that may not wait has an answer");
        let mut missing = 0;
        if let Reply::Page(page) = &mut reply {
            let excess = page.bytes().saturating_sub(max);
            // A small rest is not worth another round trip.
            if excess > max / 2
                && let Some(last) = page.records.last_mut()
            {
                let body = &mut Arc::make_mut(last).body;
                missing = excess.min(body.len() as u64);
                body.truncate(body.len() - missing as usize);
            }
        }
        Ok(PageStart {
            answer: wire::encode_answer(&query, Ok(reply)).into(),
            missing,
        })
    }

    /// Replaces the reply to a wait if it has too many changes of a table for the link of a ship.
    /// The cache aboard then fetches them in chunks, and any other reader asks again.
    pub(crate) fn deferral_of(&self, query: &Query, reply: &Reply) -> Option<Reply> {
        let (
            Query::Records {
                stream,
                filter,
                from,
                limit,
                wait: true,
            },
            Reply::Page(page),
        ) = (query, reply)
        else {
            return None;
        };
        if page.bytes() <= Piece::DEFAULT_BYTES
            || !self.streams.get(stream)?.config.is_table
            || !self.access.takes_chunks()
        {
            return None;
        }
        let rest = Query::Records {
            stream: stream.clone(),
            filter: filter.clone(),
            from: *from,
            limit: *limit,
            wait: false,
        };
        Some(Reply::Continue {
            query: Box::new(rest),
            through: None,
        })
    }

    fn newest(
        &self,
        stream: &Stream,
        (filter, prefix): (&SubjectFilter, &str),
        after: Option<&Subject>,
        mut found: Records<'_>,
        at: Option<Revision>,
    ) -> Result<Search<Subject>, ReadError> {
        let separator = stream.config.separator();
        let through = at.unwrap_or(self.streams.revision());
        let answer = |records, has_more| {
            Ok(Search::Ended(Reply::Page(Page {
                records,
                through,
                has_gap: false,
                has_more,
            })))
        };
        if at.is_some_and(|at| {
            at > self.streams.revision()
                || self.streams.revisions.is_undone(at)
                || !stream.history.reaches(at)
        }) {
            return Ok(Search::Ended(Reply::Page(Page {
                records: Vec::new(),
                through,
                has_gap: true,
                has_more: false,
            })));
        }
        if at.is_none()
            && prefix.is_empty()
            && after.is_none()
            && filter.prefix(separator) == filter.as_str()
        {
            let record = stream
                .stored(&Subject::prefix(filter.as_str()))?
                .map(|record| stream.load_for_reader(record))
                .transpose()?;
            return answer(record.into_iter().collect(), false);
        }
        let prefix = if prefix.is_empty() {
            filter.prefix(separator)
        } else {
            prefix
        };
        let records: &mut dyn Iterator<Item = _> = match at {
            Some(at) => &mut stream.newest_at(prefix, after, at)?,
            None => &mut stream.newest_after(prefix, after),
        };
        let read = |(_, revision)| {
            Ok(stream
                .records
                .get(revision)?
                .filter(|record| at.is_none_or(|at| revision <= at && !record.head.is_deletion)))
        };
        match found.search((stream, filter), records, |(subject, _)| subject, read)? {
            Some((last, _)) if found.records.is_empty() => Ok(Search::Paused(last)),
            last => answer(found.records, last.is_some()),
        }
    }

    /// `None`: the query waits.
    fn records(
        &self,
        stream: &Stream,
        filter: &SubjectFilter,
        from: &mut ReadStart,
        mut found: Records<'_>,
        may_wait: bool,
    ) -> Result<Option<Search<Revision>>, ReadError> {
        let position = stream.start_of(*from);
        let known_from = stream
            .keys
            .as_ref()
            .map_or(Revision(0), |keys| keys.protected_since)
            .max(stream.removed_through);
        let is_removed = position > Revision(0) && position < known_from;
        let has_gap = matches!(from, ReadStart::After(_))
            && (is_removed || self.streams.revisions.is_undone(position));
        let separator = stream.config.separator();
        let records: &mut dyn Iterator<Item = _> = match filter.only_subject(separator) {
            // Only a table has an index of the versions of a key.
            Some(key) if stream.config.is_table => &mut stream.versions_after(&key, position),
            _ => &mut stream.records.after(position),
        };
        let last = found
            .search(
                (stream, filter),
                records,
                |record| &record.head.subject,
                |record| Ok(Some(record)),
            )?
            .map(|last| last.head.revision);
        // A reader can be ahead of this replica of the region.
        let through = last.unwrap_or(self.streams.revision().max(position));
        let has_gap = has_gap
            || stream
                .gaps
                .overlaps(position.max(stream.removed_through).next()..=through);
        if found.records.is_empty() && !has_gap {
            if let Some(last) = last {
                return Ok(Some(Search::Paused(last)));
            }
            if may_wait {
                *from = ReadStart::After(through);
                return Ok(None);
            }
        }
        Ok(Some(Search::Ended(Reply::Page(Page {
            records: found.records,
            through,
            has_gap,
            has_more: last.is_some(),
        }))))
    }
}

fn instance_filter(stream: &StreamName, filter: &SubjectFilter) -> Option<InstanceFilter> {
    if stream.as_str() == REGISTRY {
        InstanceFilter::of(filter)
    } else {
        None
    }
}

/// What must change before a query that waits can get a response.
pub(crate) fn topics_of(streams: &StreamMap, query: &Query) -> Vec<RegionTopic> {
    if let Query::FollowRun { id, .. } = query {
        return vec![RegionTopic::Run(*id)];
    }
    let (Query::Records { stream: name, .. } | Query::ConsumerReady { stream: name, .. }) = query
    else {
        return Vec::new();
    };
    let Some(stream) = streams.get(name) else {
        return vec![RegionTopic::Stream(name.clone())];
    };
    let (filter, consumer) = match query {
        Query::ConsumerReady { consumer, .. } => (
            stream.consumers.get(consumer).map(Consumer::filter),
            Some(consumer),
        ),
        Query::Records { filter, .. } => (Some(filter), None),
        _ => (None, None),
    };
    let records = filter
        .into_iter()
        .flat_map(|filter| RegionTopic::of_filter(name, stream.config, filter));
    let consumer = consumer.map(|consumer| RegionTopic::Consumer(name.clone(), consumer.clone()));
    records
        .chain(consumer)
        .chain([RegionTopic::Stream(name.clone())])
        .collect()
}
