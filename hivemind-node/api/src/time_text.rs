//! Times as the API writes them.

use hivemind_types::time::Timestamp;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

/// A time in UTC (RFC 3339), to the second. Empty after the year 9999.
pub fn rfc3339(at: Timestamp) -> String {
    let time = i64::try_from(at.0 / 1000)
        .ok()
        .and_then(|seconds| OffsetDateTime::from_unix_timestamp(seconds).ok());
    time.and_then(|time| time.format(&Rfc3339).ok())
        .unwrap_or_default()
}
