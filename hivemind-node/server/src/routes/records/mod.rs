//! Reads and writes the records of a region: keys, streams and consumers.

mod acquiring;
pub(super) mod consumers;
pub(super) mod date;
pub(super) mod keys;
pub(super) mod protection;
pub(super) mod purge;
pub(super) mod queries;
pub(super) mod queue;
mod reader_rights;
mod record_stream;
pub(crate) mod retries;
pub(super) mod salvage;
pub(super) mod sessions;
pub(super) mod streams;
mod waiting;

use std::future::Future;
use std::sync::Arc;

use axum::http::HeaderValue;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hivemind_api::model::{self, ApiErrorKind};
use hivemind_client::internal::{
    ANONYMOUS, BoxFuture, KeyClient, NodeSide as _, Operation, Query, RecordSelection, Request,
    Requests as _, Waiter, WatchCursor, idempotency_key, requests,
};
use hivemind_client::{ClientError, Consistency, Records, Refusal, RegionClient, Written};
use hivemind_core::duration_text::milliseconds;
use hivemind_core::regions::{
    NewRecord, ReadStart, Record, Revision, StreamName, StreamStatus, Subject, SubjectFilter,
};
use hivemind_core::time::Timestamp;
use hivemind_core::wire::codec;

pub(super) use self::waiting::Waiting;
use crate::api_error::ApiError;
use crate::client_addr::ClientAddr;
use crate::conversions::short_header;
use crate::query::read_start::Start;
use crate::request::context::RequestContext;
use crate::request::timeouts;

/// Parts without spaces and control characters, of which none is a wildcard.
const KEY_PATTERN: &str = r"^([^/*>\s\x00-\x1f\x7f-\x9f][^/\s\x00-\x1f\x7f-\x9f]*)(/[^/*>\s\x00-\x1f\x7f-\x9f][^/\s\x00-\x1f\x7f-\x9f]*)*$";

/// The region, for one request.
pub(super) struct RegionAccess<'a> {
    request: &'a RequestContext,
    pub(super) client: RegionClient,
    /// Whether the client gets what this host knows if no voter responds.
    pub(super) reads_copies: bool,
}

impl<'a> RegionAccess<'a> {
    pub(super) fn new(request: &'a RequestContext) -> Self {
        let clients = request.slot.last_region.clients(
            &request.app.handle,
            request.options.region.as_str(),
            request.client,
        );
        let client = match &request.credential {
            Some(credential) => clients.of_node.clone().with_credential(&credential.secret),
            None if matches!(request.client, ClientAddr::Unix(_)) || request.app.is_demo => {
                clients.of_user.clone()
            }
            None => clients.of_user.clone().for_anonymous(),
        };
        RegionAccess {
            request,
            client: client.with_retry(request.retry.clone()),
            reads_copies: false,
        }
    }

    /// The secret of the credential, or the user. It is the same if a client on another machine
    /// retries the request at another node.
    fn sender(&self) -> &str {
        match &self.request.credential {
            Some(credential) => &credential.secret,
            None if matches!(self.request.client, ClientAddr::Plaintext(_)) => ANONYMOUS,
            // The users of two machines are different clients.
            None => self.client.author(),
        }
    }

    /// If no voter responds, the client gets what this host knows, unless it has asked for the
    /// latest data.
    pub(super) fn or_copies(self) -> Self {
        RegionAccess {
            reads_copies: self.request.options.record_consistency != Some(Consistency::Latest),
            ..self
        }
    }

    /// Lets the client skip the keys for which it has no grant, if it has asked for that.
    pub(super) fn allow_partial(mut self, is_allowed: bool) -> Self {
        if is_allowed {
            self.client = self.client.allow_partial();
        }
        self
    }

    pub(super) fn key_client(&self) -> KeyClient<'_> {
        KeyClient {
            node: &self.request.app.handle,
            region: self.client.clone(),
        }
    }

    /// The revision up to which the protected paths must be known for a response. `through` is that
    /// of a page of current keys.
    fn needed_revision(&self, through: Option<Revision>) -> Revision {
        match (through, self.consistency()) {
            _ if self.request.stale_since.get().is_some() => Revision(0),
            (Some(through), _) => through,
            (None, Consistency::Stale) => Revision(0),
            (None, Consistency::Latest) => Revision(u64::MAX),
        }
    }

    /// What the client has not got of the selected keys.
    async fn left_out(
        &self,
        selection: &RecordSelection,
        through: Option<Revision>,
    ) -> Result<Option<model::LeftOut>, ApiError> {
        let keys = self.key_client();
        let read =
            keys.left_out_of_page(selection, self.needed_revision(through), self.consistency());
        let read = self.unless_offline(self.consistency(), Box::pin(read));
        let left_out = self.read_in_time(read).await?;
        Ok(model::LeftOut::of(left_out))
    }

    /// Refuses a request that would skip some of the selected keys, unless the client
    /// [allows that](Self::allow_partial).
    async fn check_list(
        &self,
        selection: &RecordSelection,
        through: Option<Revision>,
    ) -> Result<(), ApiError> {
        let keys = self.key_client();
        let check = keys.check_list(selection, self.needed_revision(through));
        let check = self.unless_offline(self.consistency(), Box::pin(check));
        self.read_in_time(check).await
    }

    /// Ends a read with a quorum early if this host is offline, and the client then takes older
    /// data.
    fn unless_offline<'r, T: Send + 'r>(
        &'r self,
        consistency: Consistency,
        read: BoxFuture<'r, Result<T, ClientError>>,
    ) -> BoxFuture<'r, Result<T, ClientError>> {
        let takes_older_data = self.request.is_read
            && (self.reads_copies || self.request.headers.contains_key(hivemind_api::FAIL_FAST));
        if consistency == Consistency::Stale || !takes_older_data {
            return read;
        }
        Box::pin(async move {
            tokio::select! {
                biased;
                result = read => result,
                () = hivemind_runtime::until_offline(&self.request.app.handle, self.client.region()) => Err(ClientError::Unavailable),
            }
        })
    }

    fn consistency(&self) -> Consistency {
        let accepts_stale = self.request.options.record_consistency == Some(Consistency::Stale);
        // Once no voter has responded, further attempts would take too long.
        let is_stale =
            accepts_stale || (self.reads_copies && self.request.stale_since.get().is_some());
        if is_stale {
            Consistency::Stale
        } else {
            Consistency::Latest
        }
    }

    /// Waits for a call. The error is `late` if the node is blocked.
    async fn in_time<T>(
        &self,
        call: impl Future<Output = Result<T, ClientError>>,
        late: ClientError,
    ) -> Result<T, ApiError> {
        let app = &self.request.app;
        let mut _turn = None;
        if self.request.slot.is_stream() {
            _turn = Some(app.watcher_turn().await.map_err(api_error)?);
        }
        timeouts::wait_for(app, call)
            .await
            .unwrap_or(Err(late))
            .map_err(api_error)
    }

    /// Waits for a read. After the timeout, the region counts as unavailable.
    pub(super) fn read_in_time<T>(
        &self,
        read: impl Future<Output = Result<T, ClientError>>,
    ) -> impl Future<Output = Result<T, ApiError>> {
        self.in_time(read, ClientError::Unavailable)
    }

    /// Waits for a write. After the timeout, its outcome is unknown.
    pub(super) fn write_in_time<T>(
        &self,
        write: impl Future<Output = Result<T, ClientError>>,
    ) -> impl Future<Output = Result<T, ApiError>> {
        self.in_time(write, ClientError::OutcomeUnknown)
    }

    /// Reads a page in its turn.
    async fn page(&self, query: &Query, consistency: Consistency) -> Result<Records, ApiError> {
        let read = Box::pin(
            self.request
                .app
                .record_reads
                .read(&self.client, query, consistency),
        );
        let read = timeouts::wait_for(&self.request.app, self.unless_offline(consistency, read));
        let page = read.await;
        page.unwrap_or(Err(ClientError::Busy)).map_err(api_error)
    }

    /// The id of a waiter that this client calls `name`.
    pub(super) fn waiter_id(&self, name: &str) -> u128 {
        batch_id([
            b"waiter",
            self.sender().as_bytes(),
            self.client.region().as_bytes(),
            name.as_bytes(),
        ])
    }

    /// Joins a wait queue without waiting. Returns whether the turn has come already.
    pub(super) async fn join_wait_queue(&self, waiter: &mut Waiter) -> Result<bool, ApiError> {
        self.read_in_time(waiter.ask(false)).await
    }

    /// Changes the region.
    pub(super) async fn propose<R: Request + Into<Operation>>(
        &self,
        request: R,
    ) -> Result<R::Reply, ApiError> {
        self.write_in_time(self.client.propose(request)).await
    }

    /// Asks the region, with the consistency that the client wants.
    pub(super) async fn read<R: Request + Into<Query>>(
        &self,
        request: R,
    ) -> Result<R::Reply, ApiError> {
        self.read_in_time(self.client.read(request, self.consistency()))
            .await
    }

    /// The position of a reader that starts here.
    async fn position(&self, stream: &StreamName, start: Start) -> Result<ReadStart, ApiError> {
        let time = match start {
            Start::Position(position) => return Ok(position),
            Start::Time(_) | Start::Ago(_) => {
                Timestamp(start.time_ms(self.request.app.handle.wall_time()))
            }
        };
        self.read_in_time(self.client.position_at(stream, time, self.consistency()))
            .await
    }

    /// Refuses a client that may not write to a stream. The region checks that before it looks for
    /// a consumer.
    pub(super) async fn require_write(&self, stream: StreamName) -> Result<(), ApiError> {
        match self
            .read(requests::ConsumerSecret {
                consumer: stream.clone(),
                stream,
            })
            .await
        {
            Err(error) if error.kind != ApiErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }

    pub(super) async fn records(&self, query: &Query) -> Result<Records, ApiError> {
        let read = |consistency| self.page(query, consistency);
        let mut first = read(self.consistency()).await;
        // The client has seen more than this replica has. It gets older data only without a quorum,
        // and the response says so.
        let is_older = |records: &Records| {
            records.through < self.request.options.after_revision && records.stale_since.is_none()
        };
        let is_behind = self.consistency() == Consistency::Stale
            && self.request.stale_since.get().is_none()
            && first.as_ref().is_ok_and(is_older);
        if is_behind {
            first = read(Consistency::Latest).await;
        }
        let records = match first {
            Err(error)
                if (self.reads_copies || is_behind) && error.kind == ApiErrorKind::NoQuorum =>
            {
                // A voter without a majority does not mark its own replica.
                let time = self.last_contact();
                read(Consistency::Stale).await.map(|records| Records {
                    stale_since: records.stale_since.or(Some(time)),
                    ..records
                })
            }
            records => records,
        };
        records.map(|records| self.note_age(records))
    }

    /// When this node has last heard from the leader, or else when it has started.
    pub(super) fn last_contact(&self) -> Timestamp {
        let handle = &self.request.app.handle;
        let age = handle
            .time_since_leader_contact()
            .unwrap_or_else(|| handle.uptime());
        Timestamp(handle.wall_time().0.saturating_sub(milliseconds(age)))
    }

    /// Lets the response say if the records are old.
    fn note_age(&self, records: Records) -> Records {
        if let Some(time) = records.stale_since {
            // The first one is as old as the others.
            let _ = self.request.stale_since.set(time);
        }
        records
    }

    /// The newest record of a key. If the client waits, this is the first one that it does not have
    /// yet, or `None` if it was deleted meanwhile.
    pub(super) async fn key(
        &self,
        stream: &StreamName,
        key: &Subject,
        waiting: &Waiting,
    ) -> Result<Option<Arc<Record>>, ApiError> {
        let known = self.request.options.after_revision;
        let filter = SubjectFilter::new(key.as_str()).map_err(bad_path)?;
        loop {
            let query = Query::newest(stream.clone(), filter.clone(), 1);
            let mut page = self.records(&query).await?;
            // A key with wildcards selects other keys.
            let found = page.records.pop().filter(|record| record.subject == *key);
            // A key that the client has seen and that does not exist any more has changed too.
            let is_new = found
                .as_ref()
                .map_or(known > Revision(0), |record| record.revision > known);
            let is_undone = found.as_ref().is_some_and(|record| record.revision < known)
                && waiting.has_gap(self, stream, &filter, known).await;
            if is_new
                || is_undone
                || !waiting
                    .until_changed(self, stream, &filter, page.through)
                    .await
            {
                return Ok(found);
            }
        }
    }

    /// The first records that a client reads. If it has a position that the region has never
    /// reached, for example because it is from another cluster, the response starts with the oldest
    /// record after a gap.
    async fn read_first(
        &self,
        selection: &Selection,
        from: ReadStart,
    ) -> Result<Records, ApiError> {
        let read = |from| async move {
            self.page(&selection.query(from, false), self.consistency())
                .await
        };
        let first = self.note_age(read(from).await?);
        if let ReadStart::After(position) = from
            && first.through == position
            && !self
                .read_in_time(self.client.has_reached(
                    &selection.stream,
                    &selection.filter,
                    position,
                ))
                .await?
        {
            return Ok(Records {
                has_gap: true,
                ..read(ReadStart::Oldest).await?
            });
        }
        Ok(first)
    }

    async fn streams(&self) -> Result<Vec<StreamStatus>, ApiError> {
        self.read(requests::Streams {}).await
    }

    /// Writes records: all of them or none. Returns the revision of the last one, or `None` if
    /// there was nothing to delete.
    pub(super) async fn write(
        &self,
        stream: &StreamName,
        records: Vec<NewRecord>,
    ) -> Result<Option<Revision>, ApiError> {
        Ok(self.write_batch(stream, records).await?.last())
    }

    async fn write_batch(
        &self,
        stream: &StreamName,
        records: Vec<NewRecord>,
    ) -> Result<Written, ApiError> {
        self.write_guarded(stream, records, None).await
    }

    /// Writes records. `guard` is a revision that this server expects, not the client. It can
    /// differ if the client retries its request.
    pub(super) async fn write_guarded(
        &self,
        stream: &StreamName,
        mut records: Vec<NewRecord>,
        guard: Option<Revision>,
    ) -> Result<Written, ApiError> {
        let batch = self.batch_of(stream, &records);
        records
            .iter_mut()
            .for_each(|record| record.expected = guard.or(record.expected));
        self.write_as(stream, records, batch).await
    }

    /// The id by which a region recognizes a retried write of these records, also without
    /// `records-3`. `None` without an `Idempotency-Key`.
    pub(super) fn batch_of(&self, stream: &StreamName, records: &[NewRecord]) -> Option<u128> {
        let key = idempotency_key(&self.request.headers).ok()??;
        // The region takes no such id from this client. The idempotency record of its request,
        // which belongs to its sender, prevents a second write.
        if self.client.retry().is_some() && self.only_appends_to(stream) {
            return None;
        }
        Some(batch_id([
            self.sender().as_bytes(),
            stream.as_str().as_bytes(),
            key.as_bytes(),
            &codec::encode_exact(&records),
        ]))
    }

    fn only_appends_to(&self, log: &StreamName) -> bool {
        let Some(view) = self.request.app.handle.view() else {
            return false;
        };
        self.request
            .grants(&view)
            .is_some_and(|grants| grants.only_append_to(self.client.region(), log.as_str()))
    }

    /// The revision of a batch that is written already, or else `refusal`. A check that precedes a
    /// write must not refuse its retry.
    pub(super) async fn written_or(
        &self,
        stream: &StreamName,
        batch: Option<u128>,
        refusal: ApiError,
    ) -> Result<Revision, ApiError> {
        if (batch.is_none() && self.client.retry().is_none()) || refusal.status().is_server_error()
        {
            return Err(refusal);
        }
        // A region looks for the id first, and refuses an unknown batch without records.
        match self.write_as(stream, Vec::new(), batch).await {
            Err(unanswered) if unanswered.status().is_server_error() => Err(unanswered),
            written => written
                .ok()
                .and_then(|written| written.last())
                .ok_or(refusal),
        }
    }

    /// Writes records, unless the region knows the id `batch`.
    pub(super) async fn write_as(
        &self,
        stream: &StreamName,
        records: Vec<NewRecord>,
        batch: Option<u128>,
    ) -> Result<Written, ApiError> {
        let author = Arc::clone(self.client.author()).into();
        let written = self
            .propose(requests::Write {
                stream: stream.clone(),
                records: records.into(),
                author,
                batch,
            })
            .await?;
        Ok(Written {
            first: written.first,
            count: written.count,
        })
    }
}

/// The records of a stream that a client reads.
struct Selection {
    stream: StreamName,
    filter: SubjectFilter,
    /// The maximum number of records in one response.
    limit: usize,
}

impl Selection {
    async fn read(
        &self,
        client: &RegionClient,
        from: ReadStart,
        wait: bool,
        consistency: Consistency,
    ) -> Result<Records, ClientError> {
        client.page(&self.query(from, wait), consistency).await
    }

    fn cursor_after(&self, revision: Revision) -> WatchCursor {
        WatchCursor::new(self.records(), ReadStart::After(revision))
    }

    fn records(&self) -> RecordSelection {
        RecordSelection::new(self.stream.clone(), self.filter.clone())
    }

    fn query(&self, from: ReadStart, wait: bool) -> Query {
        let limit = u32::try_from(self.limit).unwrap_or(u32::MAX);
        Query::Records {
            stream: self.stream.clone(),
            filter: self.filter.clone(),
            from,
            limit,
            wait,
        }
    }
}

/// The id of a batch. Other clients, and other records with the same key, have another one.
fn batch_id(parts: [&[u8]; 4]) -> u128 {
    let mut context = ring::digest::Context::new(&ring::digest::SHA256);
    for part in parts {
        context.update(&(part.len() as u64).to_be_bytes());
        context.update(part);
    }
    context
        .finish()
        .as_ref()
        .iter()
        .take(16)
        .fold(0, |id, byte| id << 8 | u128::from(*byte))
}

/// Converts an error of the region.
pub(super) fn api_error(error: ClientError) -> ApiError {
    if error.is_about_lost_records() {
        return ApiError::lost_records(error.to_string());
    }
    let converted = ApiError::new(error.kind(), error.to_string());
    if let Some(Refusal::Conflict { subject, found }) = error.refusal() {
        let mut conflict = ApiError {
            revision: Some(found.0),
            subject: Some(subject.to_string()),
            ..converted
        };
        if *found == Revision(0) {
            conflict.detail =
                format!("{subject} does not exist, so it does not have the expected revision");
        }
        return conflict;
    }
    match error {
        ClientError::LockLost { name, token, .. } => ApiError {
            subject: Some(name),
            revision: Some(token),
            ..converted
        },
        ClientError::StepFailed { key, .. } => ApiError {
            subject: Some(key),
            ..converted
        },
        ClientError::Unavailable | ClientError::Busy => converted.retry_after(1),
        _ => converted,
    }
}

/// The error for an invalid name or subject in the path.
pub(super) fn bad_path(error: impl std::fmt::Display) -> ApiError {
    ApiError::bad_request(error.to_string())
}

/// The header `ETag` of a record.
pub(super) fn entity_tag(revision: Revision) -> HeaderValue {
    short_header(format_args!("\"{revision}\""))
}

/// The gap before `records`, for a client that read up to `after`.
fn gap(after: Option<Revision>, records: &Records) -> model::Gap {
    let until = records
        .records
        .first()
        .map_or(records.through, |first| Revision(first.revision.0 - 1));
    let reason = match after.filter(|after| *after > records.through) {
        Some(after) => {
            format!("the stream does not know revision {after}, so it is read from its start")
        }
        None => "the stream does not have these records any more".to_owned(),
    };
    model::Gap {
        after: after.map(|after| after.to_string()),
        until: until.to_string(),
        reason,
    }
}

/// Converts a record to the type of the API.
fn record_json(record: &Record) -> model::Record {
    let (text, base64) = match std::str::from_utf8(&record.body) {
        _ if record.is_deletion => (None, None),
        Ok(text) => (Some(text.to_owned()), None),
        Err(_) => (None, Some(STANDARD.encode(&record.body))),
    };
    model::Record {
        subject: record.subject.to_string(),
        revision: record.revision.0,
        text,
        base64,
        deleted: record.is_deletion,
        author: record.author.to_string(),
        time_ms: record.time.0,
        expires_ms: record.expires.map(|expires| expires.0),
    }
}
