//! Which problems a webhook reports.

use std::time::Duration;

use hivemind_api::decode_body;
use hivemind_api::registry::JsonObject;
use hivemind_core::ProblemSeverity;
use serde_json::Value;
use thiserror::Error;

const SEVERITY: &str = "severity";
const DELAY: &str = "delay_seconds";
/// Longer than a restart or an election. An outage of a minute is still reported while it lasts.
const DEFAULT_DELAY: Duration = Duration::from_secs(30);
const MAX_DELAY: Duration = Duration::from_hours(24);

#[derive(Clone, Copy, Debug)]
pub(super) struct ProblemFilter {
    /// The lowest severity that is reported.
    pub(super) severity: ProblemSeverity,
    /// How long a problem must have lasted.
    pub(super) delay: Duration,
}

/// Why the fields of a hook are not a filter. The caller is at fault.
#[derive(Clone, Copy, Debug, Error)]
pub enum ProblemFilterError {
    #[error("the field `{SEVERITY}` must be `notice`, `warning` or `critical`")]
    Severity,
    #[error("the field `{DELAY}` must be a whole number from 0 to {}, which is a day", MAX_DELAY.as_secs())]
    Delay,
}

impl ProblemFilter {
    /// Reads the fields of a hook. Missing ones have their defaults.
    pub(super) fn of(fields: &JsonObject) -> Result<Self, ProblemFilterError> {
        let severity = match fields.get(SEVERITY) {
            None | Some(Value::Null) => ProblemSeverity::Warning,
            Some(name) => serde_json::from_value(name).map_err(|_| ProblemFilterError::Severity)?,
        };
        let json = fields.get_json(DELAY).unwrap_or("null");
        let seconds: Option<u64> =
            decode_body(json.as_bytes()).map_err(|_| ProblemFilterError::Delay)?;
        let delay = seconds.map_or(DEFAULT_DELAY, Duration::from_secs);
        if delay > MAX_DELAY {
            Err(ProblemFilterError::Delay)
        } else {
            Ok(ProblemFilter { severity, delay })
        }
    }

    pub(super) fn write_to(self, fields: &mut JsonObject) {
        fields.insert(SEVERITY, self.severity.name());
        fields.insert(DELAY, self.delay.as_secs());
    }
}
