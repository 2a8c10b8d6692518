//! Streams records as server-sent events.

use std::sync::Arc;
use std::time::Duration;

use axum::response::Response;
use hivemind_api::model::{ApiErrorKind, Gap, SyncCompleted};
use hivemind_api::rfc3339;
use hivemind_client::internal::{
    Query, RecordSelection, Requests as _, WatchCursor, require_whole,
};
use hivemind_client::{ClientError, Consistency, Records, RegionClient};
use hivemind_core::regions::{ReadStart, Record, Revision, StreamName, SubjectFilter};
use hivemind_core::time::Timestamp;
use hivemind_runtime::NodeHandle;
use serde_json::json;
use tokio::time::sleep;

use super::queries::{KeysQuery, RecordsQuery};
use super::reader_rights::ReaderRights;
use super::{RegionAccess, Selection, gap, record_json};
use crate::api_error::ApiError;
use crate::query::read_start::{Start, parse_revision};
use crate::request::context::RequestContext;
use crate::request::event_stream::{self, Closed, EventStreamWriter};
use crate::request::response;
use crate::routes::events::LAST_EVENT_ID;
use crate::state::record_reads::{RecordReads, bytes_of_record};

/// The maximum number of records that are read at once.
const BATCH_SIZE: usize = 1_000;

/// The position in the header `Last-Event-ID`, if the client sent one.
fn last_event_id(request: &RequestContext) -> Result<Option<Revision>, ApiError> {
    let Some(value) = request.headers.get(LAST_EVENT_ID) else {
        return Ok(None);
    };
    let revision = value.to_str().ok().and_then(parse_revision);
    revision
        .map(Some)
        .ok_or_else(|| ApiError::bad_request("the header `Last-Event-ID` is not a revision"))
}

/// Streams all keys of a table, and then their changes.
pub(super) async fn start_table(
    request: &RequestContext,
    query: &KeysQuery,
) -> Result<Response, ApiError> {
    if query.revision.is_some() {
        return Err(ApiError::new(
            ApiErrorKind::BadQuery,
            "an event stream has no `revision`; it continues after the header `Last-Event-ID`",
        ));
    }
    let prefix = &query.prefix;
    let wanted = &query.filter;
    let filter = if *wanted == SubjectFilter::all() {
        RecordSelection::filter_for_prefix(prefix)
    } else {
        wanted.clone()
    };
    let selection = Selection {
        stream: query.table.clone(),
        filter,
        limit: BATCH_SIZE,
    };
    // The events of the list have the id 0, because a client cannot resume a part of the list.
    let resumed_from = last_event_id(request)?;
    let from = resumed_from.filter(|revision| *revision > Revision(0));
    start(
        &RegionAccess::new(request).allow_partial(query.allows_partial),
        selection,
        from.map_or(ReadStart::Newest, ReadStart::After),
        resumed_from,
        Some(query),
    )
    .await
}

/// Streams the records of a stream.
pub(super) async fn start_log(
    request: &RequestContext,
    query: &RecordsQuery,
    stream: StreamName,
) -> Result<Response, ApiError> {
    let selection = Selection {
        stream,
        filter: query.filter.clone(),
        limit: BATCH_SIZE,
    };
    let from = last_event_id(request)?
        .map(|id| Start::Position(ReadStart::After(id)))
        .or(query.from);
    let region = RegionAccess::new(request).allow_partial(query.allows_partial);
    let from = region
        .position(
            &selection.stream,
            from.unwrap_or(Start::Position(ReadStart::Newest)),
        )
        .await?;
    let resumed_from = match from {
        ReadStart::After(revision) => Some(revision),
        ReadStart::Oldest | ReadStart::Newest => None,
    };
    start(&region, selection, from, resumed_from, None).await
}

async fn start(
    region: &RegionAccess<'_>,
    selection: Selection,
    from: ReadStart,
    resumed_from: Option<Revision>,
    keys: Option<&KeysQuery>,
) -> Result<Response, ApiError> {
    let request = region.request;
    let view = request.view()?;
    let rights = ReaderRights::new(request, selection.stream.clone());
    // Responds to invalid requests with an error, and finds the position of this response.
    let first = region.read_first(&selection, from).await?;
    request.reserve(memory_of(&first))?;
    if let Some(keys) = keys {
        refuse_protected_folder(region, &selection, &keys.prefix).await?;
    }
    let needs_list = keys.is_some() && from == ReadStart::Newest;
    let client = region.client.clone();
    let handle = request.app.handle.clone();
    let prefix = keys.map(|keys| keys.prefix.clone());
    let after_key = keys.and_then(|keys| keys.after.clone());
    let reads = Arc::clone(&request.app.record_reads);
    let wanted = selection
        .records()
        .with_prefix(prefix.as_deref().unwrap_or_default())
        .after_key(after_key);
    region.check_list(&wanted, Some(first.through)).await?;
    let cursor = WatchCursor::new(wanted, from);
    let response = event_stream::start(request, |writer| {
        let follower = Follower {
            writer,
            client,
            handle,
            reads,
            cursor,
            rights,
            is_table: prefix.is_some(),
            unsynced: None,
            is_stale: false,
        };
        Box::pin(follower.run(first, resumed_from, needs_list))
    })?;
    Ok(response::with_view_headers(&request.app, &view, response))
}

/// Refuses a client that may not list the keys in a protected directory. A query for changes only
/// omits them, and after the response has begun, it can no longer have a status.
async fn refuse_protected_folder(
    region: &RegionAccess<'_>,
    selection: &Selection,
    prefix: &str,
) -> Result<(), ApiError> {
    if !prefix.contains('/') {
        return Ok(());
    }
    let list = Query::Newest {
        stream: selection.stream.clone(),
        filter: selection.filter.clone(),
        prefix: prefix.to_owned(),
        after: None,
        limit: 1,
    };
    match region.page(&list, region.consistency()).await {
        Err(error) if error.kind == ApiErrorKind::Forbidden => Err(error),
        // The stream waits until other errors pass.
        _ => Ok(()),
    }
}

/// Writes the records of one stream.
struct Follower {
    writer: EventStreamWriter,
    client: RegionClient,
    handle: NodeHandle,
    reads: Arc<RecordReads>,
    cursor: WatchCursor,
    rights: ReaderRights,
    /// Whether the client gets all keys after a gap.
    is_table: bool,
    /// The number of records since the start of a list, until the event `synced`.
    unsynced: Option<u64>,
    /// Whether the client knows that no voter responds.
    is_stale: bool,
}

impl Follower {
    async fn run(
        mut self,
        first: Records,
        resumed_from: Option<Revision>,
        mut needs_list: bool,
    ) -> Result<(), Closed> {
        let mut position = resumed_from;
        let mut answer = first;
        loop {
            let Records {
                through,
                has_gap,
                has_more,
                stale_since,
                ..
            } = answer;
            if needs_list || (self.is_table && has_gap) {
                needs_list = false;
                // The budget counts only one page.
                drop(answer);
                self.send_keys(position, through).await?;
            } else if let Some(changes) = self.cursor.advance(answer) {
                self.send(position, &changes).await?;
            }
            position = Some(through);
            if let Some(count) = self.unsynced.take_if(|_| self.cursor.is_synced()) {
                self.writer
                    .send(
                        "synced",
                        &through.to_string(),
                        &SyncCompleted {
                            count,
                            complete: true,
                        },
                    )
                    .await?;
            }
            self.report_age(stale_since, through).await?;
            match self.read_changes(through, has_more).await? {
                Some(next) => answer = next,
                None => return Ok(()),
            }
        }
    }

    /// Sends the query of the cursor. A client that is behind gets full pages, which take turns.
    /// Any other waits for a change.
    async fn read(&mut self, is_behind: bool) -> Result<Result<Records, ClientError>, Closed> {
        let query = self.cursor.next_query(BATCH_SIZE as u32, !is_behind);
        let consistency = self.cursor.consistency();
        let read = || async {
            let page = match is_behind {
                true => Box::pin(self.reads.read(&self.client, &query, consistency)).await,
                false => self.client.page(&query, consistency).await,
            }?;
            // A new protection causes a gap. The client must not take its keys for deleted.
            if page.has_gap || self.cursor.is_listing() {
                require_whole(&self.client, self.cursor.selection(), &page).await?;
            }
            Ok::<_, ClientError>(page)
        };
        self.writer
            .read_within_budget(read, |read| read.as_ref().map_or(0, memory_of))
            .await
    }

    /// `None` ends the response, for example because the stream was deleted. The client learns the
    /// reason when it connects again.
    async fn read_changes(
        &mut self,
        position: Revision,
        is_behind: bool,
    ) -> Result<Option<Records>, Closed> {
        let last_contact = self.handle.wall_time();
        loop {
            let error = match self.read(is_behind).await? {
                // The region may now omit changes, and the client would wait for them in vain.
                Ok(_) if self.rights.have_narrowed() => return Ok(None),
                Ok(answer) => {
                    self.report_age(answer.stale_since, position).await?;
                    return Ok(Some(answer));
                }
                Err(error) if error.is_about_lost_records() => return Ok(None),
                Err(error) => error,
            };
            let Some(delay) = self.retry_delay(&error) else {
                return Ok(None);
            };
            if error == ClientError::Unavailable {
                self.report_age(Some(last_contact), position).await?;
            }
            self.writer.wait_for(sleep(delay)).await?;
        }
    }

    fn retry_delay(&self, error: &ClientError) -> Option<Duration> {
        if !self.handle.is_running() {
            return None;
        }
        WatchCursor::retry_delay(error)
    }

    /// Tells the client when no voter responds any more, and when one responds again.
    async fn report_age(
        &mut self,
        stale_since: Option<Timestamp>,
        position: Revision,
    ) -> Result<(), Closed> {
        if self.is_stale == stale_since.is_some() {
            return Ok(());
        }
        self.is_stale = stale_since.is_some();
        match stale_since {
            Some(time) => {
                self.writer
                    .send(
                        "stale",
                        &position.to_string(),
                        &json!({ "since": rfc3339(time) }),
                    )
                    .await
            }
            None => {
                self.writer
                    .send("current", &position.to_string(), &json!({}))
                    .await
            }
        }
    }

    /// Sends records that follow `after`.
    async fn send(&mut self, after: Option<Revision>, records: &Records) -> Result<(), Closed> {
        let mut sent = after;
        if records.has_gap {
            let gap = gap(after, records);
            self.writer.send("gap", &gap.until, &gap).await?;
            sent = None;
        }
        self.send_records(records, |record| record.revision).await?;
        let sent = records.records.last().map(|last| last.revision).or(sent);
        // Other records have moved the position, or the stream has just begun.
        if sent.is_none_or(|sent| sent < records.through) {
            self.writer
                .send_position(&records.through.to_string())
                .await?;
        }
        Ok(())
    }

    async fn send_records(
        &mut self,
        page: &Records,
        id_of: fn(&Record) -> Revision,
    ) -> Result<(), Closed> {
        if let Some(count) = &mut self.unsynced {
            *count += page.records.len() as u64;
        }
        let events = (0..page.records.len()).map(|index| {
            let record = &page.records[index];
            let name = if record.is_deletion {
                "removed"
            } else {
                "record"
            };
            (name, id_of(record), record_json(record))
        });
        self.writer.send_all(events).await
    }

    /// Sends the keys of a table as they were at the revision `position`. What has changed since
    /// follows with the changes after it.
    async fn send_keys(
        &mut self,
        resumed_from: Option<Revision>,
        position: Revision,
    ) -> Result<(), Closed> {
        let start = Revision(0);
        if let Some(after) = resumed_from {
            let reason = "the changes are not available any more, so all keys follow; a key that is not among them does not exist any more";
            let gap = Gap {
                after: Some(after.to_string()),
                until: position.to_string(),
                reason: reason.to_owned(),
            };
            self.writer.send("gap", &start.to_string(), &gap).await?;
        }
        self.unsynced = Some(0);
        self.cursor.list_at(position);
        let mut is_loss_reported = false;
        while self.cursor.is_listing() {
            let consistency = self.cursor.consistency();
            let error = match self.read(true).await?.map(|page| self.cursor.advance(page)) {
                Ok(Some(page)) => {
                    // A client that disconnects before the end of the list starts again.
                    self.send_records(&page, |_| Revision(0)).await?;
                    continue;
                }
                // The page is too old. The cursor now asks a quorum, which needs no pause the first
                // time.
                Ok(None) if consistency == Consistency::Stale => continue,
                Ok(None) => ClientError::Unavailable,
                Err(error) => error,
            };
            // If the stream ended, the client would get the keys up to here again and again, and
            // never the reason.
            if error.is_about_lost_records() && !is_loss_reported {
                self.writer
                    .send(
                        "lost",
                        &start.to_string(),
                        &json!({ "reason": error.to_string() }),
                    )
                    .await?;
                is_loss_reported = true;
            }
            let delay = self.retry_delay(&error).ok_or(Closed)?;
            self.writer.wait_for(sleep(delay)).await?;
        }
        Ok(())
    }
}

/// The bytes that are needed to send records: all of them, a copy of the largest one, and its JSON,
/// where a byte can become six.
fn memory_of(page: &Records) -> usize {
    let sizes = page.records.iter().map(|record| bytes_of_record(record));
    sizes.clone().sum::<usize>() + 7 * sizes.max().unwrap_or_default()
}
