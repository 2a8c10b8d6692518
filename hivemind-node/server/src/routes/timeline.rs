//! Returns pages of the timeline, and streams new entries.
//!
//! The journal may come from another member. The changes of records are always read here, with the
//! permissions of the client.

use std::sync::Arc;
use std::time::Duration;

use axum::response::Response;
use hivemind_api::model::{Timeline, TimelineEntry};
use hivemind_client::internal::EventSource;
use hivemind_core::time::Timestamp;
use hivemind_services::timeline::{Journal, RecordChanges, Selection, is_observer};
use tokio::time::{sleep, timeout_at};

use crate::api_error::ApiError;
use crate::client_addr::ClientAddr;
use crate::operation::handler::WithQuery;
use crate::operation::{Operation, Responder, Route};
use crate::peers::forwarding;
use crate::query::read_start::Start;
use crate::query::route_query;
use crate::request::context::RequestContext;
use crate::request::event_stream::{self, Closed, EventStreamWriter};
use crate::request::response;
use crate::routes::records::RegionAccess;

/// The default of `since`, in milliseconds before the end.
const DEFAULT_SPAN_MS: u64 = 86_400_000;

/// The minimum time between two reads of new changes of records.
const PAUSE: Duration = Duration::from_millis(100);

pub(super) const ROUTES: &[Route] = &[Operation::read_records::<Timeline>(
    "/api/v1/timeline",
    "getTimeline",
    "What has changed, the newest first",
)
.parameters(&[])
.stream("The first page as an event `page`, then new entries as events `entry`. An event `gap` reports that some were left out.")
.responder(Responder::KeepsJournal)
.handled(&WithQuery(|request, query| {
    Box::pin(timeline(request, query))
}))];

/// Where the new entries of a journal come from.
enum Source {
    /// The journal of this node, and the number of entries that the client knows.
    Own(Arc<Journal>, u64),
    Other(EventSource),
}

impl Source {
    /// `None` if the other member has ended the stream. Cancel safe.
    async fn next(&mut self) -> Option<Vec<Arc<TimelineEntry>>> {
        match self {
            Source::Own(journal, seen) => {
                journal
                    .subscribe()
                    .wait_for(|added| added > seen)
                    .await
                    .ok()?;
                Some(journal.added_after(seen))
            }
            Source::Other(events) => Some(Vec::from_iter(serde_json::from_str(
                &events.next().await?.data,
            ))),
        }
    }
}

route_query! {
    struct TimelineQuery {
        host: String = HOST,
        service: String = SERVICE,
        prefix: String = PREFIX,
        kind: String = KIND,
        since: Option<Start> = SINCE,
        until: Option<Start> = UNTIL,
        after: Option<String> = AFTER_NAME,
        limit: usize = LIMIT,
    }
}

impl TimelineQuery {
    fn selection(&self, now: Timestamp) -> Selection {
        let until_ms = self.until.map(|until| until.time_ms(now));
        let since_ms = match self.since {
            Some(since) => since.time_ms(now),
            None => until_ms.unwrap_or(now.0).saturating_sub(DEFAULT_SPAN_MS),
        };
        Selection {
            host: self.host.clone(),
            service: self.service.clone(),
            key: self.prefix.clone(),
            kind: self.kind.clone(),
            since_ms,
            until_ms,
            after: self.after.clone(),
            limit: self.limit,
        }
    }
}

async fn timeline(request: &RequestContext, query: &TimelineQuery) -> Result<Response, ApiError> {
    let view = request.view()?;
    let now = request.app.handle.wall_time();
    let selection = query.selection(now);
    let (mut page, source) = journal_page(request, &selection, now).await?;
    let reader = RegionAccess::new(request).client;
    // Another member must not get the records that this one may read.
    let is_member = matches!(request.client, ClientAddr::Member(_));
    let mut records = (!is_member)
        .then(|| RecordChanges::new(request.app.handle.clone(), reader, selection.clone()));
    if let Some(records) = &mut records {
        records.add_to(&mut page).await;
    }
    if !request.wants_stream() {
        return request.respond(&view, &page);
    }
    let response = event_stream::start(request, |writer| {
        Box::pin(write(writer, page, selection, source, records))
    })?;
    Ok(response::with_view_headers(&request.app, &view, response))
}

async fn journal_page(
    request: &RequestContext,
    selection: &Selection,
    now: Timestamp,
) -> Result<(Timeline, Source), ApiError> {
    let view = request.view()?;
    if request.right(&view).is_none() {
        let missing =
            vec!["changes of hosts and services are missing, because the credential lacks the `read` permission".to_owned()];
        return Ok((
            Timeline {
                missing,
                ..selection.empty_page(now)
            },
            Source::Own(Arc::default(), 0),
        ));
    }
    let of_other = async {
        let mut events =
            forwarding::open_event_stream(request, Responder::KeepsJournal, &selection.path())
                .await?;
        Some((
            serde_json::from_str(&events.next().await?.data).ok()?,
            Source::Other(events),
        ))
    };
    if let Ok(Some(found)) = timeout_at(request.deadline, of_other).await {
        return Ok(found);
    }
    let journal = Arc::clone(request.app.history.journal());
    let seen = *journal.subscribe().borrow();
    let mut page = journal.page(selection, now);
    if !view.member(view.node).is_some_and(is_observer)
        && !matches!(selection.kind.as_str(), "key" | "registry" | "run")
    {
        let what = if view.cluster_state.is_voter(view.node) {
            "services"
        } else {
            "hosts and services"
        };
        page.missing.push(format!(
            "changes of {what} may be missing: no observer answers; give a voter the role `observer`"
        ));
    }
    Ok((page, Source::Own(journal, seen)))
}

async fn write(
    mut writer: EventStreamWriter,
    page: Timeline,
    selection: Selection,
    mut source: Source,
    records: Option<RecordChanges>,
) -> Result<(), Closed> {
    writer.send("page", "0", &page).await?;
    drop(page);
    // A region that does not respond must not delay the entries of the journal.
    let mut reading = Box::pin(next_changes(records));
    loop {
        let next = async {
            tokio::select! {
                entries = source.next() => entries.map(|entries| (entries, false)),
                (records, (entries, has_gap)) = &mut reading => {
                    reading.set(next_changes(Some(records)));
                    Some((entries.into_iter().map(Arc::new).collect(), has_gap))
                }
            }
        };
        let (entries, has_gap) = writer.wait_for(next).await?.ok_or(Closed)?;
        if has_gap {
            writer
                .send(
                    "gap",
                    "0",
                    &serde_json::json!({ "reason": "too many keys change to send them all" }),
                )
                .await?;
        }
        for entry in entries {
            if selection.selects(&entry) {
                writer.send("entry", &entry.id, &entry).await?;
            }
        }
    }
}

async fn next_changes(
    records: Option<RecordChanges>,
) -> (RecordChanges, (Vec<TimelineEntry>, bool)) {
    let Some(mut records) = records else {
        return std::future::pending().await;
    };
    sleep(PAUSE).await;
    records.changed().await;
    let changes = records.new_entries().await;
    (records, changes)
}
