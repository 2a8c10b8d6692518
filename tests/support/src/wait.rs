//! Waits for conditions.

use std::thread;
use std::time::Duration;

use tokio::time::Instant;

/// The timeout for any condition. Only a failing test reaches it.
pub const TIMEOUT: Duration = Duration::from_secs(90);
/// The same for nodes in the process of the test.
const ASYNC_TIMEOUT: Duration = Duration::from_secs(60);
/// The shortest delay between two checks. It grows with the wait, because many checks start a
/// program.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Calls `check` until it returns a value. `description` is for the panic message of a timeout.
pub fn until<T>(description: impl Fn() -> String, mut check: impl FnMut() -> Option<T>) -> T {
    let start = Instant::now();
    loop {
        if let Some(value) = check() {
            return value;
        }
        assert!(start.elapsed() < TIMEOUT, "timeout: {}", description());
        thread::park_timeout((start.elapsed() / 6).clamp(POLL_INTERVAL, 10 * POLL_INTERVAL));
    }
}

/// Waits for a future. `what` is for the panic message of a timeout.
pub async fn within<T>(what: &str, future: impl Future<Output = T>) -> T {
    tokio::time::timeout(ASYNC_TIMEOUT, future)
        .await
        .unwrap_or_else(|_| panic!("timeout after {ASYNC_TIMEOUT:?}: {what}"))
}
