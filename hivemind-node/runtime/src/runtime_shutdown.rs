//! Ends a runtime of Tokio whose threads may hang.

use std::time::Duration;

use tokio::runtime::Runtime;

/// Idle threads need much less time to exit.
const JOIN_TIMEOUT: Duration = Duration::from_millis(50);

/// Joins the threads of the runtime, unless one is blocked.
///
/// [`Runtime::shutdown_background`] would detach them just as they exit. In that race, glibc's
/// `pthread_detach` can read an unmapped stack, and crash the process.
pub fn shut_down_promptly(runtime: Runtime) {
    runtime.shutdown_timeout(JOIN_TIMEOUT);
}
