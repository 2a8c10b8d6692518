//! Streams records as server-sent events.

use std::sync::Arc;
use std::time::Duration;

use axum::response::Response;
use hivemind_api::model::{ApiErrorKind, Gap, SyncCompleted};
use hivemind_client::{ClientError, Consistency, Records, RegionClient};
use hivemind_core::regions::{ReadStart, Record, RegionQuery, Revision, StreamName, Subject, SubjectFilter};
use hivemind_core::time::Timestamp;
use hivemind_runtime::NodeHandle;
use serde_json::json;
use tokio::time::sleep;

use super::queries::{KeysQuery, RecordsQuery};
use super::{RegionAccess, Selection, gap, record_json};
use crate::api_error::ApiError;
use crate::conversions::rfc3339;
use crate::event_stream::{self, Closed, EventStreamWriter};
use crate::read_start::{Start, parse_revision};
use crate::record_reads::{RecordReads, bytes_of_record};
use crate::request_context::RequestContext;
use crate::response;
use crate::routes::events::LAST_EVENT_ID;

/// The maximum number of records that are read at once.
const BATCH_SIZE: usize = 1_000;
/// The time between attempts while no voter answers.
const RETRY_DELAY: Duration = Duration::from_millis(250);
/// The time between attempts while the next keys are lost.
const SALVAGE_DELAY: Duration = Duration::from_secs(1);

/// The position in the header `Last-Event-ID`, if the client sent one.
fn last_event_id(request: &RequestContext) -> Result<Option<Revision>, ApiError> {
    let Some(value) = request.headers.get(LAST_EVENT_ID) else { return Ok(None) };
    let revision = value.to_str().ok().and_then(parse_revision);
    revision.map(Some).ok_or_else(|| ApiError::new(ApiErrorKind::BadRequest, "the header `Last-Event-ID` is not a revision"))
}

/// Streams all keys of a table, and then their changes.
pub(super) async fn start_table(request: &RequestContext, query: &KeysQuery) -> Result<Response, ApiError> {
    if query.revision.is_some() {
        return Err(ApiError::new(
            ApiErrorKind::BadQuery,
            "an event stream has no `revision`; it continues after the header `Last-Event-ID`",
        ));
    }
    let prefix = &query.prefix;
    // Without the part after the last slash, which may be incomplete.
    let parts =
        prefix.rsplit_once('/').filter(|(parts, _)| Subject::key(&format!("{parts}/x")).is_ok()).map(|(parts, _)| format!("{parts}/>"));
    let wanted = &query.filter;
    let filter = parts.and_then(|filter| SubjectFilter::new(&filter).ok()).filter(|_| *wanted == SubjectFilter::all());
    let filter = filter.unwrap_or_else(|| wanted.clone());
    let selection = Selection { stream: query.table.clone(), filter, limit: BATCH_SIZE };
    // The events of the list have the id 0, because a client cannot resume a part of the list.
    let resumed_from = last_event_id(request)?;
    let from = resumed_from.filter(|revision| *revision > Revision(0));
    start(request, selection, from.map_or(ReadStart::Newest, ReadStart::After), resumed_from, Some(query)).await
}

/// Streams the records of a stream.
pub(super) async fn start_log(request: &RequestContext, query: &RecordsQuery, stream: StreamName) -> Result<Response, ApiError> {
    let selection = Selection { stream, filter: query.filter.clone(), limit: BATCH_SIZE };
    let from = last_event_id(request)?.map(|id| Start::Position(ReadStart::After(id))).or(query.from);
    let from = RegionAccess::new(request).position(&selection.stream, from.unwrap_or(Start::Position(ReadStart::Newest))).await?;
    let resumed_from = match from {
        ReadStart::After(revision) => Some(revision),
        ReadStart::Oldest | ReadStart::Newest => None,
    };
    start(request, selection, from, resumed_from, None).await
}

async fn start(
    request: &RequestContext,
    selection: Selection,
    from: ReadStart,
    resumed_from: Option<Revision>,
    keys: Option<&KeysQuery>,
) -> Result<Response, ApiError> {
    let view = request.view()?;
    let region = RegionAccess::new(request);
    // Answers invalid requests with an error, and finds the position of this response.
    let first = region.read_first(&selection, from).await?;
    request.reserve(memory_of(&first))?;
    let needs_list = keys.is_some() && from == ReadStart::Newest;
    let (client, handle) = (region.client.clone(), request.app.handle.clone());
    let prefix = keys.map(|keys| keys.prefix.clone());
    let after_key = keys.and_then(|keys| keys.after.clone());
    let reads = Arc::clone(&request.app.record_reads);
    let response = event_stream::start(request, |writer| {
        let follower = Follower { writer, client, handle, reads, selection, prefix, after_key, unsynced: None, is_stale: false };
        Box::pin(follower.run(first, resumed_from, needs_list))
    })?;
    Ok(response::with_view_headers(&request.app, &view, response))
}

/// Writes the records of one stream.
struct Follower {
    writer: EventStreamWriter,
    client: RegionClient,
    handle: NodeHandle,
    reads: Arc<RecordReads>,
    selection: Selection,
    /// The text with which keys start, if the client wants a list of the keys first.
    prefix: Option<String>,
    /// The client wants only the keys after this one.
    after_key: Option<Subject>,
    /// Set after the list of keys, until the changes that happened meanwhile are sent.
    unsynced: Option<Unsynced>,
    /// Whether the client knows that no voter answers.
    is_stale: bool,
}

struct Unsynced {
    /// The list is complete when the changes up to this revision are sent.
    until: Revision,
    /// The number of records that were sent.
    count: u64,
}

impl Follower {
    async fn run(mut self, first: Records, resumed_from: Option<Revision>, mut needs_list: bool) -> Result<(), Closed> {
        let mut position = resumed_from;
        let mut records = first;
        loop {
            let next = if needs_list || (self.prefix.is_some() && records.has_gap) {
                (needs_list, records.records) = (false, Vec::new());
                self.send_keys(position, records.through).await?
            } else {
                self.send(position, &records).await?
            };
            if let Some(Unsynced { count, .. }) = self.unsynced.take_if(|unsynced| unsynced.until <= next) {
                self.writer.send("synced", &next.to_string(), &SyncCompleted { count, complete: true }).await?;
            }
            (position, records.records) = (Some(next), Vec::new());
            if records.stale_since.is_some() {
                self.report_age(records.stale_since, next).await?;
            }
            let last_contact = self.handle.wall_time();
            records = loop {
                let following = || async {
                    // A client that is behind gets full pages, which take turns.
                    let query = self.selection.query(ReadStart::After(next), !records.has_more);
                    match records.has_more {
                        true => Box::pin(self.reads.read(&self.client, &query, Consistency::Stale)).await,
                        false => self.client.records(&query, Consistency::Stale).await,
                    }
                };
                match self.writer.read_within_budget(following, |read| read.as_ref().map_or(0, memory_of)).await? {
                    Ok(records) => {
                        self.report_age(records.stale_since, next).await?;
                        break records;
                    }
                    Err(error @ (ClientError::Unavailable | ClientError::Busy)) if self.handle.is_running() => {
                        if error == ClientError::Unavailable {
                            self.report_age(Some(last_contact), next).await?;
                        }
                        self.writer.wait_for(sleep(RETRY_DELAY)).await?
                    }
                    // For example, the stream was deleted. The client learns the reason when it connects again.
                    Err(_) => return Ok(()),
                }
            };
        }
    }

    /// Tells the client when no voter answers any more, and when one answers again.
    async fn report_age(&mut self, stale_since: Option<Timestamp>, position: Revision) -> Result<(), Closed> {
        if self.is_stale == stale_since.is_some() {
            return Ok(());
        }
        self.is_stale = stale_since.is_some();
        match stale_since {
            Some(time) => self.writer.send("stale", &position.to_string(), &json!({ "since": rfc3339(time) })).await,
            None => self.writer.send("current", &position.to_string(), &json!({})).await,
        }
    }

    /// Sends records that follow `after`. Returns the new position.
    async fn send(&mut self, after: Option<Revision>, records: &Records) -> Result<Revision, Closed> {
        let mut sent = after.filter(|_| !records.has_gap);
        if records.has_gap {
            let gap = gap(after, records);
            self.writer.send("gap", &gap.until, &gap).await?;
        }
        for record in &records.records {
            let has_prefix = self.prefix.as_ref().is_none_or(|prefix| record.subject.as_str().starts_with(prefix));
            if has_prefix && self.after_key.as_ref().is_none_or(|after| record.subject > *after) {
                self.send_record(record, record.revision).await?;
                sent = Some(record.revision);
            }
        }
        // Other records have moved the position, or the stream has just begun.
        if sent.is_none_or(|sent| sent < records.through) {
            self.writer.send_position(&records.through.to_string()).await?;
        }
        Ok(records.through)
    }

    async fn send_record(&mut self, record: &Record, id: Revision) -> Result<(), Closed> {
        if let Some(unsynced) = &mut self.unsynced {
            unsynced.count += 1;
        }
        self.writer.send(if record.is_deletion { "removed" } else { "record" }, &id.to_string(), &record_json(record)).await
    }

    /// Sends the keys of a table as they were at the revision `position`. What has changed since follows with the changes after it.
    async fn send_keys(&mut self, resumed_from: Option<Revision>, position: Revision) -> Result<Revision, Closed> {
        let start = Revision(0);
        if let Some(after) = resumed_from {
            let reason = "the changes are not available any more, so all keys follow; a key that is not among them does not exist any more";
            let gap = Gap { after: Some(after.to_string()), until: position.to_string(), reason: reason.to_owned() };
            self.writer.send("gap", &start.to_string(), &gap).await?;
        }
        self.unsynced = Some(Unsynced { until: position, count: 0 });
        let (mut after, mut consistency) = (self.after_key.clone(), Consistency::Stale);
        let mut is_loss_reported = false;
        loop {
            let prefix = self.prefix.as_deref().unwrap_or_default();
            let keys = || read_keys(&self.client, &self.reads, &self.selection, prefix, after.clone(), consistency);
            let page = match self.writer.read_within_budget(keys, |read| read.as_ref().map_or(0, memory_of)).await? {
                Ok(page) if page.through >= position => page,
                // The copy of this node or of a voter is behind.
                Ok(_) if consistency == Consistency::Stale => {
                    consistency = Consistency::Latest;
                    continue;
                }
                Ok(_) | Err(ClientError::Unavailable | ClientError::Busy) if self.handle.is_running() => {
                    self.writer.wait_for(sleep(RETRY_DELAY)).await?;
                    continue;
                }
                // If the stream ended, the client would get the keys up to here again and again, and never the reason.
                Err(error) if error.is_about_lost_records() => {
                    if !is_loss_reported {
                        self.writer.send("lost", &start.to_string(), &json!({ "reason": error.to_string() })).await?;
                        is_loss_reported = true;
                    }
                    self.writer.wait_for(sleep(SALVAGE_DELAY)).await?;
                    continue;
                }
                Ok(_) | Err(_) => return Err(Closed),
            };
            for record in page.records.iter().filter(|record| record.revision <= position) {
                // A client that disconnects before the end of the list starts again.
                self.send_record(record, start).await?;
            }
            if let Some(unsynced) = &mut self.unsynced {
                unsynced.until = page.through;
            }
            after = page.records.last().map(|last| last.subject.clone());
            if !page.has_more {
                return Ok(position);
            }
        }
    }
}

/// The bytes that are needed to send records: all of them, a copy of the largest one, and its JSON, where a byte can become six.
fn memory_of(page: &Records) -> usize {
    let sizes = page.records.iter().map(|record| bytes_of_record(record));
    sizes.clone().sum::<usize>() + 7 * sizes.max().unwrap_or_default()
}

/// The current records of a table, in the order of the keys.
async fn read_keys(
    client: &RegionClient,
    reads: &RecordReads,
    selection: &Selection,
    prefix: &str,
    after: Option<Subject>,
    consistency: Consistency,
) -> Result<Records, ClientError> {
    let query = RegionQuery::Newest {
        stream: selection.stream.clone(),
        filter: selection.filter.clone(),
        prefix: prefix.to_owned(),
        after,
        limit: u32::try_from(selection.limit).unwrap_or(u32::MAX),
    };
    reads.read(client, &query, consistency).await
}
