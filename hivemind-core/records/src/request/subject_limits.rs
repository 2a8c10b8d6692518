//! The limits of subjects and filters in released versions.
//!
//! Released versions cannot decode more than [`SHORT_BYTES`], and refuse more than
//! [`SHORT_TOKENS`]. So a region takes longer subjects only with the feature `records-3`. The
//! leader keeps what cannot be decoded out of the log, and all voters refuse the rest alike.

use super::Refusal;
use super::error::shown;
use crate::model::{SHORT_BYTES, SubjectFilter, without_mark_prefix};

/// The maximum number of tokens without the feature.
const SHORT_TOKENS: usize = 32;

fn needs_feature(text: &str) -> Refusal {
    let reason = format!(
        "a subject or key with more than {SHORT_BYTES} bytes or {SHORT_TOKENS} parts needs the feature records-3; \
         `hivemind features list` shows what it waits for"
    );
    Refusal::InvalidSubject {
        text: shown(text),
        reason,
    }
}

/// Refuses a subject or filter that released versions cannot decode.
pub(crate) fn check_bytes(text: &str) -> Result<(), Refusal> {
    if text.len() > SHORT_BYTES {
        Err(needs_feature(text))
    } else {
        Ok(())
    }
}

/// Refuses a subject or filter that released versions refuse for its length.
pub(crate) fn check_short(text: &str, separator: char) -> Result<(), Refusal> {
    check_bytes(text)?;
    for filter in text.split(' ') {
        let path = without_mark_prefix(filter, separator);
        if path.split(separator).count() > SHORT_TOKENS {
            return Err(needs_feature(text));
        }
    }
    Ok(())
}

impl SubjectFilter {
    /// Whether it also works without the feature `records-3`, in a table.
    pub fn is_short(&self) -> bool {
        check_short(self.as_str(), '/').is_ok()
    }
}
