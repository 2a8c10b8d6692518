//! Lets a request wait for a change after the position that its client knows.
//!
//! The position can be from another cluster, or from before this cluster was rebuilt. No change
//! would follow it for a long time, so such a request gets its response at once. A wait cannot
//! begin without that check.

use hivemind_api::model::ApiErrorKind;
use hivemind_client::Consistency;
use hivemind_client::internal::Waiter;
use hivemind_core::regions::{ReadStart, Revision, StreamName, Subject, SubjectFilter};
use tokio::time::Instant;

use super::{RegionAccess, Selection, api_error, bad_path};
use crate::api_error::ApiError;
use crate::request::context::RequestContext;

/// How long a request may wait.
pub(crate) struct Waiting {
    until: Instant,
    /// Whether the client wanted to wait after a position that does not exist.
    pub(crate) has_unknown_position: bool,
}

impl Waiting {
    /// Begins the wait. `is_known` finds out whether the position of the client exists. It runs
    /// only if the client wants to wait.
    pub(crate) async fn start(
        request: &RequestContext,
        is_known: impl Future<Output = bool>,
    ) -> Result<Self, ApiError> {
        let wait = request.options.wait;
        let mut waiting = Waiting {
            until: Instant::now() + wait,
            has_unknown_position: false,
        };
        if !wait.is_zero() {
            request.slot.become_stream(&request.app, request.client)?;
            // Boxed, because thousands of requests would keep the memory for its state while they
            // wait.
            waiting.has_unknown_position =
                waiting.wait_for(request, Box::pin(is_known)).await == Some(false);
        }
        Ok(waiting)
    }

    /// Begins a wait for the selected records, after the revision in the parameter `after`.
    pub(crate) async fn for_records(
        region: &RegionAccess<'_>,
        stream: &StreamName,
        filter: &SubjectFilter,
    ) -> Result<Self, ApiError> {
        let known = region.request.options.after_revision;
        let is_known = async {
            match region
                .read_in_time(region.client.has_reached(stream, filter, known))
                .await
            {
                Ok(has_reached) => has_reached,
                // Without a quorum, this node may only be behind. An immediate response would make
                // the client ask in a loop.
                Err(error) => error.kind != ApiErrorKind::NotFound,
            }
        };
        Waiting::start(region.request, is_known).await
    }

    /// The same for one key.
    pub(crate) async fn for_key(
        region: &RegionAccess<'_>,
        table: &StreamName,
        key: &Subject,
    ) -> Result<Self, ApiError> {
        Waiting::for_records(
            region,
            table,
            &SubjectFilter::new(key.as_str()).map_err(bad_path)?,
        )
        .await
    }

    /// Whether the client waits, and the stream cannot tell what has happened since `known`. A
    /// recovery may have undone that revision.
    pub(super) async fn has_gap(
        &self,
        region: &RegionAccess<'_>,
        stream: &StreamName,
        filter: &SubjectFilter,
        known: Revision,
    ) -> bool {
        let selection = Selection {
            stream: stream.clone(),
            filter: filter.clone(),
            limit: 1,
        };
        let read = selection.read(
            &region.client,
            ReadStart::After(known),
            false,
            Consistency::Stale,
        );
        matches!(self.wait_for(region.request, read).await, Some(Ok(records)) if records.has_gap)
    }

    /// Waits until one of the selected records follows `after`. Returns `false` if the time is
    /// over.
    pub(crate) async fn until_changed(
        &self,
        region: &RegionAccess<'_>,
        stream: &StreamName,
        filter: &SubjectFilter,
        after: Revision,
    ) -> bool {
        let selection = Selection {
            stream: stream.clone(),
            filter: filter.clone(),
            limit: 1,
        };
        // The next read reports an error.
        self.wait_for(
            region.request,
            selection.cursor_after(after).wait(&region.client, 1),
        )
        .await
        .is_some()
    }

    /// Waits in a wait queue until the turn has come. Returns `false` if the time is over.
    pub(crate) async fn until_turn(
        &self,
        request: &RequestContext,
        waiter: &mut Waiter,
    ) -> Result<bool, ApiError> {
        while Instant::now() < self.until
            && let Some(answer) = self.wait_for(request, waiter.ask(true)).await
        {
            if answer.map_err(api_error)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Waits for `event`. Returns `None` if the time is over, if the position is unknown, or if the
    /// server stops.
    pub(crate) async fn wait_for<T>(
        &self,
        request: &RequestContext,
        event: impl Future<Output = T>,
    ) -> Option<T> {
        if self.has_unknown_position {
            return None;
        }
        let mut shutdown = request.app.shutdown.clone();
        tokio::select! {
            biased;
            () = tokio::time::sleep_until(self.until) => None,
            output = event => Some(output),
            () = shutdown.stopped() => None,
        }
    }
}
