//! Streams a list: all items, and then each change. The client needs no other request to have the
//! current list at any time.

use std::sync::Arc;

use axum::response::Response;
use hivemind_api::model::{Gap, SyncCompleted};
use hivemind_core::map_changes::differences;
use hivemind_core::view::View;
use hivemind_runtime::NodeHandle;
use hivemind_services::catalog::{Catalog, SharedCatalog};
use hivemind_services::history::Cursor;
use imbl::OrdMap;
use serde::Serialize;
use tokio::time::{Instant, sleep};

use super::events::last_event_id;
use super::lists::ListQuery;
use crate::api_error::ApiError;
use crate::request::context::RequestContext;
use crate::request::event_stream::{self, Closed, EventStreamWriter};
use crate::request::response;

/// After each comparison of two lists, the stream rests for this multiple of the time that it took.
/// So a stream uses at most a tenth of a processor, also in a large cluster with constant changes.
const REST_FACTOR: u32 = 9;
/// The estimated memory of an item, in bytes.
const ITEM_BYTES: usize = 512;

/// The items of a list, and how to find them in the catalog.
pub(super) struct ItemKind<T> {
    /// The name of the event that has an item.
    pub(super) name: &'static str,
    /// All items by a key that identifies them.
    pub(super) items: fn(&Catalog) -> &OrdMap<String, Arc<T>>,
    /// The stream has only the items whose keys begin with this text.
    pub(super) prefix: String,
    /// Whether the node knows all items.
    pub(super) is_complete: fn(&View) -> bool,
}

impl<T> ItemKind<T> {
    fn selected<'a>(
        &'a self,
        catalog: &'a Catalog,
    ) -> impl Iterator<Item = (&'a String, &'a Arc<T>)> {
        (self.items)(catalog)
            .range(self.prefix.clone()..)
            .take_while(|(key, _)| key.starts_with(&self.prefix))
    }
}

/// Starts a stream with the items in `view` and their later changes. Fails if this node will never
/// know all items: no other member has taken the request then, but one may return.
pub(super) fn start<T>(
    request: &RequestContext,
    query: &ListQuery,
    view: Arc<View>,
    kind: ItemKind<T>,
) -> Result<Response, ApiError>
where
    T: Serialize + PartialEq + Send + Sync + 'static,
{
    let is_subscriber = view
        .cluster_state
        .member(view.node)
        .is_some_and(|own| own.is_subscriber());
    if !is_subscriber && !(kind.is_complete)(&view) {
        let detail = "this node does not know all hosts, and no other node has answered it; the cluster needs a running member with the role `observer`";
        return Err(ApiError::unavailable(detail).retry_after(1));
    }
    let resumed_from = last_event_id(request)?;
    let handle = request.app.handle.clone();
    let catalog = request.shared_catalog();
    let response = event_stream::start(request, |writer| {
        Box::pin(write(writer, handle, catalog, kind, resumed_from))
    })?;
    Ok(response::with_view_headers(
        &request.app,
        &view,
        ignoring_after(query, response),
    ))
}

/// A stream has the whole list, also if the client has asked for a later page.
pub(super) fn ignoring_after(query: &ListQuery, mut response: Response) -> Response {
    if query.after.as_ref().is_some_and(|after| !after.is_empty()) {
        response::name_ignored(&mut response, "after");
    }
    response
}

/// Tells a client that resumes a stream that it starts again from the beginning.
pub(super) async fn send_gap(
    writer: &EventStreamWriter,
    resumed_from: Option<Cursor>,
    id: &str,
) -> Result<(), Closed> {
    let Some(after) = resumed_from else {
        return Ok(());
    };
    let reason = "these changes have no positions, so the whole current list follows; what is not in it does not exist any more";
    writer
        .send(
            "gap",
            id,
            &Gap {
                after: Some(after.to_string()),
                until: id.to_owned(),
                reason: reason.to_owned(),
            },
        )
        .await
}

/// A slow client gets only the latest state of each item.
async fn write<T: Serialize + PartialEq + Send + Sync>(
    mut writer: EventStreamWriter,
    mut handle: NodeHandle,
    shared: SharedCatalog,
    kind: ItemKind<T>,
    resumed_from: Option<Cursor>,
) -> Result<(), Closed> {
    send_gap(
        &writer,
        resumed_from,
        &handle
            .view()
            .ok_or(Closed)?
            .cluster_state
            .position()
            .to_string(),
    )
    .await?;
    let mut sent = None;
    let mut was_complete = None;
    loop {
        // A slow client keeps an old version of the list in memory.
        let size = |(_, catalog): &(Instant, Option<Catalog>)| {
            catalog
                .as_ref()
                .map_or(0, |catalog| (kind.items)(catalog).len() * ITEM_BYTES)
        };
        let (start, catalog) = writer
            .read_within_budget(|| async { (Instant::now(), shared.current()) }, size)
            .await?;
        let catalog = catalog.ok_or(Closed)?;
        let id = catalog.view.cluster_state.position().to_string();
        let items = (kind.items)(&catalog);
        let complete = (kind.is_complete)(&catalog.view);
        // While the node collects the items again, the client keeps its complete list.
        if !complete && was_complete == Some(true) {
            drop(catalog);
            writer.wait_for(handle.changed()).await?.ok_or(Closed)?;
            continue;
        }
        let mut changes: Vec<_> = match &sent {
            Some(sent) => differences(sent, items).collect(),
            None => kind
                .selected(&catalog)
                .map(|(key, item)| (key, None, Some(item)))
                .collect(),
        };
        changes.retain(|(key, ..)| key.starts_with(&kind.prefix));
        let rest = start.elapsed() * REST_FACTOR;
        let mut events = Vec::new();
        for (_, before, after) in changes {
            events.extend(after.map(|item| (kind.name, &id, item)));
            if after.is_none() {
                events.extend(before.map(|item| ("removed", &id, item)));
            }
        }
        events.sort_by_key(|(name, ..)| *name != "removed");
        writer.send_all(events).await?;
        if was_complete.replace(complete) != Some(complete) {
            let count = kind.selected(&catalog).count() as u64;
            writer
                .send("synced", &id, &SyncCompleted { count, complete })
                .await?;
        }
        sent = Some(items.clone());
        drop(catalog);
        writer.wait_for(sleep(rest)).await?;
        if writer.wait_for(handle.changed()).await?.is_none() {
            return Ok(());
        }
    }
}
