//! The node's clock: monotonic time and wall time.

use std::time::SystemTime;

use hivemind_core::time::{Now, Time, Timestamp};
use tokio::time::Instant;

/// Reads a monotonic clock, counted from the start of the node, and the wall clock.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clock {
    origin: Instant,
}

impl Clock {
    pub(crate) fn starting_now() -> Self {
        Clock {
            origin: Instant::now(),
        }
    }

    /// The current time of both clocks. A wall clock before 1970 reads as 1970.
    #[expect(clippy::disallowed_methods, reason = "this is the driver's clock")]
    pub(crate) fn now(&self) -> Now {
        let wall = SystemTime::now()
            .duration_since(SystemTime::UNIX_EPOCH)
            .unwrap_or_default();
        let wall =
            u64::try_from(wall.as_millis()).expect("u64 milliseconds last for 584 million years");
        Now {
            time: Time::from_origin(self.origin.elapsed()),
            wall: Timestamp(wall),
        }
    }

    /// Converts the state machine's time to the runtime's.
    pub(crate) fn instant(&self, time: Time) -> Instant {
        self.origin + time.since_origin()
    }
}
