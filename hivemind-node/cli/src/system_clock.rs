//! The clock of this machine, for commands that work without a daemon, and times as text.

use std::time::SystemTime;

use hivemind_api::rfc3339;
use hivemind_core::time::Timestamp;

use crate::error::CliError;

/// The start of 2026, in milliseconds since 1970. This binary is newer.
const START_OF_2026: Timestamp = Timestamp(1_767_225_600_000);

#[expect(
    clippy::disallowed_methods,
    reason = "no driver runs, whose clock could be used"
)]
pub(crate) fn wall_time() -> Timestamp {
    let since_1970 = SystemTime::now()
        .duration_since(SystemTime::UNIX_EPOCH)
        .unwrap_or_default();
    Timestamp(u64::try_from(since_1970.as_millis()).unwrap_or(u64::MAX))
}

/// Whether the clock is earlier than this binary, as on a machine without a battery before NTP sets
/// the time.
pub(crate) fn is_clock_unset() -> bool {
    wall_time() < START_OF_2026
}

/// Formats a time in UTC, to the second. `None` is a time before the node started to record.
pub(crate) fn format_time(unix_ms: Option<u64>) -> String {
    unix_ms
        .map(|time| rfc3339(Timestamp(time)))
        .filter(|text| !text.is_empty())
        .unwrap_or_else(|| "earlier".to_owned())
}

/// Refuses to issue certificates while the clock is not set.
pub(crate) fn check_clock_is_set() -> Result<(), CliError> {
    let message = "the system clock is years behind; set the clock and try again: other machines would reject certificates issued now";
    if is_clock_unset() {
        Err(CliError::refused(message))
    } else {
        Ok(())
    }
}
