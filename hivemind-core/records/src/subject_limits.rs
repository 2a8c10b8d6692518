//! The lengths of subjects and filters.
//!
//! Released versions cannot decode more than [`SHORT_BYTES`], and refuse more than [`SHORT_TOKENS`]. So a region takes longer subjects only
//! with the feature `records-3`. The leader keeps what cannot be decoded out of the log, and all voters refuse the rest alike.

use crate::error::shown;
use crate::names::PROTECTED;
use crate::operation::Operation;
use crate::{RegionError, RegionQuery, RunQuery, Subject, SubjectFilter};

/// The maximum size of a subject or filter without the feature `records-3`.
pub(crate) const SHORT_BYTES: usize = 512;
/// The maximum number of its tokens.
const SHORT_TOKENS: usize = 32;

/// The length of a key as its user has written it, in bytes.
///
/// A table stores a space or control character as its symbol, and adds `∅` to a part that is empty or a wildcard. These escapes do not
/// count, and neither does the folder of the marks. So the stored form can be four times as long.
pub(crate) fn written_length(text: &str) -> usize {
    let text = text.strip_prefix(PROTECTED).unwrap_or(text);
    let symbols = text.chars().filter(|char| matches!(char, '␀'..='␠')).count();
    let marks = text.split('/').filter(|part| matches!(*part, "∅" | "*∅" | ">∅")).count();
    text.len() - symbols * ('␠'.len_utf8() - 1) - marks * '∅'.len_utf8()
}

fn needs_feature(text: &str) -> RegionError {
    let reason = format!(
        "a subject or key with more than {SHORT_BYTES} bytes or {SHORT_TOKENS} parts needs the feature records-3; \
         `hivemind features list` shows what it waits for"
    );
    RegionError::InvalidSubject { text: shown(text), reason }
}

fn check_bytes(text: &str) -> Result<(), RegionError> {
    if text.len() > SHORT_BYTES { Err(needs_feature(text)) } else { Ok(()) }
}

/// Refuses a subject or filter that released versions refuse for its length.
pub(crate) fn check_short(text: &str, separator: char) -> Result<(), RegionError> {
    check_bytes(text)?;
    for filter in text.split(' ') {
        let path = filter.strip_prefix(PROTECTED).filter(|_| separator == '/').unwrap_or(filter);
        if path.split(separator).count() > SHORT_TOKENS {
            return Err(needs_feature(text));
        }
    }
    Ok(())
}

impl Operation {
    /// Fails if released versions know the operation, but cannot decode its subjects.
    pub(crate) fn check_released_lengths(&self) -> Result<(), RegionError> {
        match self {
            Operation::Write { records, .. } => records.iter().try_for_each(|record| check_bytes(record.subject.as_str())),
            Operation::Renew { subject, .. } => check_bytes(subject.as_str()),
            Operation::ConfigureConsumer { config, .. } => check_bytes(config.filter.as_str()),
            _ => Ok(()),
        }
    }
}

/// Explains why a leader has taken an encoded command for invalid, if the reason is a long subject.
pub fn refusal_of_long_subject(command: &[u8]) -> Option<RegionError> {
    crate::later::decode_operation(command)?.check_released_lengths().err()
}

impl RegionQuery {
    /// Checks that a voter without the feature `records-3` can decode the query.
    ///
    /// # Errors
    /// [`RegionError::InvalidSubject`] names the feature.
    pub fn check_released_lengths(&self) -> Result<(), RegionError> {
        match self {
            RegionQuery::Newest { filter, after, .. } => {
                check_bytes(filter.as_str())?;
                check_bytes(after.as_ref().map_or("", Subject::as_str))
            }
            RegionQuery::Records { filter, .. } | RegionQuery::Runs(RunQuery::List { filter, .. }) => check_bytes(filter.as_str()),
            _ => Ok(()),
        }
    }
}

impl SubjectFilter {
    /// Whether it also works without the feature `records-3`, in a table.
    pub fn is_short(&self) -> bool {
        check_short(self.as_str(), '/').is_ok()
    }
}
