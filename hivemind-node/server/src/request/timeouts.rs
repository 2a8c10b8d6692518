//! How long a request waits for a region.
//!
//! On a slow link, a call can take minutes. Only the node sees whether it makes progress, and ends
//! it if it does not. So the server gives up only if the node itself is blocked.

use std::pin::pin;
use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::connection_slot::ConnectionSlot;
use crate::client_addr::ClientAddr;
use crate::limits::open_connections::STALL_POLL;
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

/// Waits for a read. If that takes long while all slots for connections are taken, it counts as a
/// stream, so that other clients get in.
pub(crate) async fn wait_yielding_slot<T>(
    app: &AppState,
    slot: &ConnectionSlot,
    client: ClientAddr,
    read: impl Future<Output = T>,
) -> T {
    let mut read = pin!(read);
    while !slot.is_stream() {
        let deadline = Instant::now() + STALL_POLL;
        let blocks_other_clients = async {
            // So short a timer would be the next one of the runtime. Setting it would wake a thread
            // for each read.
            slot.until_listener_is_full().await;
            sleep_until(deadline).await;
        };
        tokio::select! {
            biased;
            output = &mut read => return output,
            () = blocks_other_clients => {}
        }
        if slot.is_listener_full() && slot.become_stream(app, client).is_err() {
            break;
        }
    }
    read.await
}
