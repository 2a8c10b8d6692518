//! The limits of the [`Rules`] before [`Rules::Records3`]. Stored logs have entries from that time,
//! which must keep their effects and their results, including these texts.

use super::error::shown;
use super::{Operation, Refusal, Rules};
use crate::model::{ALL_KEYS, NewRecord, SHORT_BYTES, marked_path, without_mark_prefix};

/// The maximum number of tokens in a subject.
const SHORT_TOKENS: usize = 32;
/// The maximum number of sessions in a region.
pub(crate) const MAX_UNOWNED_SESSIONS: usize = 50_000;
/// The maximum number of records that the limits of a stream remove in one step.
pub(crate) const UNPACED_STEP: usize = 10_000;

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

/// Refuses a subject or filter that is too long for the old rules.
pub(crate) fn check_short(text: &str, separator: char) -> Result<(), Refusal> {
    if text.len() > SHORT_BYTES {
        return Err(needs_feature(text));
    }
    for filter in text.split(' ') {
        let path = without_mark_prefix(filter, separator);
        if path.split(separator).count() > SHORT_TOKENS {
            return Err(needs_feature(text));
        }
    }
    Ok(())
}

/// The rules that an operation with this subject or filter needs.
pub(super) fn rules_for_subject(text: &str) -> Rules {
    if text.len() > SHORT_BYTES {
        Rules::Records3
    } else {
        Rules::First
    }
}

/// Whether a key is the mark of a closed table. The old rules would leave the table open.
pub(super) fn closes_table(key: &str) -> bool {
    marked_path(key) == Some(ALL_KEYS)
}

pub(super) fn rules_for_write(records: &[NewRecord]) -> Rules {
    let mut subjects = records.iter().map(|record| record.subject.as_str());
    if subjects.any(|subject| subject.len() > SHORT_BYTES || closes_table(subject)) {
        Rules::Records3
    } else {
        Rules::First
    }
}

/// Whether the log clock of a region advances for an operation that exceeds a limit of requests.
pub(crate) fn counts_time_if_refused(operation: &Operation) -> bool {
    operation.rules() > Rules::First
}
