//! How long a request waits for a region.
//!
//! On a slow link, a call can take minutes. Only the node sees whether it makes progress, and ends
//! it if it does not. So the server gives up only if the node itself is blocked.

use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};

use crate::state::AppState;

/// No call waits longer, whatever its progress.
const MAX_WAIT: Duration = Duration::from_mins(10);

/// Ends when the node has been blocked for about `limit`, or after [`MAX_WAIT`].
pub(crate) async fn node_blocked(app: &AppState, limit: Duration) {
    let end = Instant::now() + MAX_WAIT;
    while Instant::now() < end {
        sleep(limit / 4).await;
        if timeout(limit, Box::pin(app.handle.query(|_| ())))
            .await
            .is_err()
        {
            return;
        }
    }
}

/// Waits for a call to a region. `None` if the node is blocked.
pub(crate) async fn wait_for<T>(app: &AppState, call: impl Future<Output = T>) -> Option<T> {
    tokio::select! {
        biased;
        output = call => Some(output),
        () = node_blocked(app, app.settings.limits.request_timeout) => None,
    }
}
