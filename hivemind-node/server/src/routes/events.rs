//! Returns pages of events, and streams new ones.

use std::sync::Arc;

use axum::http::HeaderName;
use axum::response::Response;
use hivemind_api::model::EventPage;
use hivemind_core::ids::Index;
use hivemind_runtime::NodeHandle;
use hivemind_services::history::{Cursor, History};
use tokio::time::timeout_at;

use crate::api_error::ApiError;
use crate::operation::handler::WithQuery;
use crate::operation::{Operation, Route};
use crate::query::{field, route_query};
use crate::request::context::RequestContext;
use crate::request::event_stream::{self, Closed, EventStreamWriter};
use crate::request::response;

/// The header with the last event that a client has received (HTML standard, section 9.2.4).
pub(super) const LAST_EVENT_ID: HeaderName = HeaderName::from_static("last-event-id");

/// Events that are read at once for a stream.
const BATCH_SIZE: usize = 64;

pub(super) const ROUTES: &[Route] = &[Operation::read::<EventPage>(
    "/api/v1/events",
    "listEvents",
    "The events of the cluster that this node has",
)
.stream("New events, named `log`. An event `gap` reports missing ones. Event ids are positions; `Last-Event-ID` resumes the stream.")
.handled(&WithQuery(|request, query| {
    Box::pin(events(request, query))
}))];

route_query! {
    struct EventsQuery {
        after: Option<Cursor> = AFTER_POSITION,
        limit: usize = LIMIT,
    }
}

async fn events(request: &RequestContext, query: &EventsQuery) -> Result<Response, ApiError> {
    let app = &request.app;
    let after = last_event_id(request)?.or(query.after);
    request.view()?;
    // After a start, wait until the node has loaded the events on its disk.
    wait_for_history(request, Index(0)).await?;
    if after.is_some_and(|after| app.history.is_behind(after)) {
        catch_up(request).await?;
    }
    let view = request.view()?;
    let response = if request.wants_stream() {
        // By default, the stream begins at the position of this response.
        let after = match after {
            Some(after) => after,
            None => {
                let now = view.cluster_state.position();
                wait_for_history(request, now.index).await?;
                Cursor::of(&now)
            }
        };
        let history = Arc::clone(&app.history);
        let handle = app.handle.clone();
        event_stream::start(request, |writer| {
            Box::pin(write_events(writer, history, handle, after))
        })?
    } else {
        let page = app.history.events_after(after, query.limit);
        let next = page.next.map(|next| next.to_string());
        response::json(&EventPage {
            events: page.events,
            gap: page.gap,
            next,
            more: page.more,
        })
    };
    Ok(response::with_view_headers(app, &view, response))
}

/// The client has seen a later position than this node knows. Either this node is behind, or the
/// position is of another cluster. A quorum tells how far the log goes.
async fn catch_up(request: &RequestContext) -> Result<(), ApiError> {
    request.wait_for_quorum().await?;
    wait_for_history(request, request.view()?.cluster_state.position().index).await
}

async fn wait_for_history(request: &RequestContext, index: Index) -> Result<(), ApiError> {
    let reached = timeout_at(request.deadline, request.app.history.wait_for_index(index)).await;
    reached.map_err(|_| {
        ApiError::unavailable(
            "this node does not have the latest events yet; try again, or ask another node",
        )
        .retry_after(1)
    })
}

/// The position in the header `Last-Event-ID`, if the client sent one.
pub(super) fn last_event_id(request: &RequestContext) -> Result<Option<Cursor>, ApiError> {
    if !request.wants_stream() {
        return Ok(None);
    }
    let Some(value) = request.headers.get(LAST_EVENT_ID) else {
        return Ok(None);
    };
    let cursor = field::position(value.to_str().unwrap_or_default());
    cursor
        .map(Some)
        .map_err(|fault| ApiError::bad_request(format!("the header `Last-Event-ID` {fault}")))
}

async fn write_events(
    mut writer: EventStreamWriter,
    history: Arc<History>,
    handle: NodeHandle,
    after: Cursor,
) -> Result<(), Closed> {
    let mut changes = history.subscribe_to_events();
    writer.send_position(&after.to_string()).await?;
    let mut after = Some(after);
    loop {
        changes.borrow_and_update();
        let page = history.events_after(after, BATCH_SIZE);
        if let Some(gap) = &page.gap {
            writer.send("gap", &gap.until, gap).await?;
        }
        for event in &page.events {
            writer.send("log", &event.position, event).await?;
        }
        after = page.next;
        if page.more {
            continue;
        }
        let stopped = async {
            tokio::select! {
                changed = changes.changed() => changed.is_err(),
                _ = handle.stopped() => true,
            }
        };
        if writer.wait_for(stopped).await? {
            return Ok(());
        }
    }
}
