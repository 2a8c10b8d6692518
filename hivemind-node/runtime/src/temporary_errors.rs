//! Which errors of a region a background task retries without a report.

use hivemind_client::ClientError;

/// Whether an error ends without an operator, or `hivemind problems` already reports it.
pub fn is_temporary(error: &ClientError) -> bool {
    matches!(
        error,
        ClientError::Unavailable
            | ClientError::NotReady { .. }
            | ClientError::Busy
            | ClientError::OutcomeUnknown
    )
}
