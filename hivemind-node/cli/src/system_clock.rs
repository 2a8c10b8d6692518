//! The clock of this machine, for commands that work without a daemon.

use std::time::SystemTime;

use hivemind_core::time::Timestamp;

/// The start of 2026, in milliseconds since 1970. This program is newer.
const START_OF_2026: Timestamp = Timestamp(1_767_225_600_000);

#[expect(clippy::disallowed_methods, reason = "no driver runs, whose clock could be used")]
pub(super) fn wall_time() -> Timestamp {
    let since_1970 = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    Timestamp(u64::try_from(since_1970.as_millis()).unwrap_or(u64::MAX))
}

/// Whether the clock is earlier than this program, as on a machine without a battery before NTP sets the time.
pub(super) fn is_clock_unset() -> bool {
    wall_time() < START_OF_2026
}
