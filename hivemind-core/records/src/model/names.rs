//! The names of built-in streams, and the subjects of records.

use smol_str::SmolStr;
use thiserror::Error;

/// The table for keys and the `kv` commands. It
/// always exists.
pub const DEFAULT_TABLE: &str = "kv";

/// The table with the registry and the locks. Like [`EVENTS`], it can be created beyond
/// [`MAX_STREAMS`](crate::MAX_STREAMS).
pub const REGISTRY: &str = "registry";

/// The stream with the events of all hosts, in the region `global`.
pub const EVENTS: &str = "events";

/// The stream with a record for each run, and for each target that has ended. The grants on it also
/// decide who may send and see runs.
pub const RUNS_STREAM: &str = "runs";

/// The directory whose keys protect paths. No other key has an empty part, so none of an earlier
/// version is in it.
pub const PROTECTED: &str = ".protected//";

/// The path that covers all keys of a table. No key has this name.
pub const ALL_KEYS: &str = "*";

/// Precedes the path in the mark of an exception, which a closed table leaves open. No grant can
/// name this directory.
pub const EXCEPTION: &str = "*except/";

/// Stands for [`ALL_KEYS`] in a mark. It is the stored form of the empty path, which earlier
/// versions refuse to import.
pub(crate) const STORED_ALL_KEYS: &str = "∅";

/// The path that a key protects, if it is a mark.
pub fn marked_path(key: &str) -> Option<&str> {
    key.strip_prefix(PROTECTED).map(path_from_stored)
}

/// The key that protects a path.
pub fn mark_of(path: &str) -> String {
    format!(
        "{PROTECTED}{}",
        if path == ALL_KEYS {
            STORED_ALL_KEYS
        } else {
            path
        }
    )
}

/// What the end of a mark means.
pub(crate) fn path_from_stored(stored: &str) -> &str {
    if stored == STORED_ALL_KEYS {
        ALL_KEYS
    } else {
        stored
    }
}

/// The maximum size of a subject or filter without the feature `records-3`.
pub(crate) const SHORT_BYTES: usize = 512;

/// Readers wait for changes in directories up to this depth. One of a deeper directory also wakes
/// for its neighbors, and then waits again. Otherwise the write of a key with 2,000 parts would
/// copy it 2,000 times.
const MAX_TOPIC_DEPTH: usize = 40;

hivemind_types::encoded_as_text!(Subject::new, SubjectFilter::new);

/// The subject of a record: a list of tokens, separated by `.` in a log (`ship1.event.nginx`), and
/// by `/` in a table (`settings/colour`).
///
/// It has 1 to 4,096 bytes, without spaces, control characters or empty tokens. No token is `*` or
/// `>`. Without the feature `records-3`, a region takes at most 512 bytes and 32 tokens.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Subject(SmolStr);

/// Why a text is not a valid [`Subject`] or [`SubjectFilter`]. The caller is at fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum SubjectError {
    /// The text is empty or too long.
    #[error("a subject or key has 1 to {} bytes, not {length}", Subject::MAX_LEN)]
    Length {
        /// The length of the text in bytes.
        length: usize,
    },
    /// The text contains a space or control character.
    #[error(
        "a subject or key must not contain spaces or control characters, but this one has {found:?}"
    )]
    Character {
        /// The first such character.
        found: char,
    },
    /// A token is empty.
    #[error("a subject or key must not start or end with {separator:?}, or have two in a row")]
    EmptyToken {
        /// The separator of the tokens.
        separator: char,
    },
    /// There are too many tokens. No text within [`Subject::MAX_LEN`] has that many.
    #[error(
        "a subject or key has at most {} parts, not {tokens}",
        Subject::MAX_TOKENS
    )]
    TooManyTokens {
        /// Their number.
        tokens: usize,
    },
    /// A token of a subject is a wildcard.
    #[error("{found:?} is only possible in a filter, not in a subject or key")]
    Wildcard {
        /// The wildcard.
        found: char,
    },
    /// Tokens follow `>`.
    #[error("'>' stands for all remaining parts, so it must be the last one")]
    NotLast,
}

/// The length of a key as its user has written it, in bytes.
///
/// A table stores a space or control character as its symbol, and adds `∅` to a part that is empty
/// or a wildcard. These escapes do not count, and neither does the directory of the marks. So the
/// stored form can be four times as long.
fn written_length(text: &str) -> usize {
    let text = text.strip_prefix(PROTECTED).unwrap_or(text);
    let symbols = text
        .chars()
        .filter(|char| matches!(char, '␀'..='␠'))
        .count();
    let marks = text
        .split('/')
        .filter(|part| matches!(*part, "∅" | "*∅" | ">∅"))
        .count();
    text.len() - symbols * ('␠'.len_utf8() - 1) - marks * '∅'.len_utf8()
}

fn check_length(text: &str) -> Result<(), SubjectError> {
    let length = if text.len() > Subject::MAX_LEN {
        written_length(text)
    } else {
        text.len()
    };
    if (1..=Subject::MAX_LEN).contains(&length) {
        Ok(())
    } else {
        Err(SubjectError::Length { length })
    }
}

fn check_text(text: &str) -> Result<(), SubjectError> {
    check_length(text)?;
    // Each voter checks each subject, and most are ASCII.
    if text.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Ok(());
    }
    match text.chars().find(|c| c.is_whitespace() || c.is_control()) {
        Some(found) => Err(SubjectError::Character { found }),
        None => Ok(()),
    }
}

/// The text without [`PROTECTED`], whose empty part is no token. Only the keys of a table can have
/// that prefix.
pub(crate) fn without_mark_prefix(text: &str, separator: char) -> &str {
    match text.strip_prefix(PROTECTED) {
        Some(path) if separator == '/' => path,
        _ => text,
    }
}

fn check_tokens(text: &str, separator: char) -> Result<(), SubjectError> {
    let text = without_mark_prefix(text, separator);
    // Separators are ASCII.
    let mut tokens = text.as_bytes().split(|byte| char::from(*byte) == separator);
    if tokens.any(<[u8]>::is_empty) {
        Err(SubjectError::EmptyToken { separator })
    } else {
        Ok(())
    }
}

/// Cuts a text after the directory at [`MAX_TOPIC_DEPTH`].
fn topic_of(text: &str, separator: char) -> &str {
    if text.len() < MAX_TOPIC_DEPTH {
        return text;
    }
    text.match_indices(separator)
        .nth(MAX_TOPIC_DEPTH - 1)
        .map_or(text, |(end, _)| &text[..=end])
}

impl Subject {
    /// The maximum length in bytes. An escape in a key, such as `␠`, counts as what it stands for.
    pub const MAX_LEN: usize = 4_096;
    /// The maximum number of tokens. Only the length limits it.
    pub const MAX_TOKENS: usize = Subject::MAX_LEN + 1;

    /// Checks a subject. The stream in which it is used checks its tokens.
    ///
    /// # Errors
    /// [`SubjectError`] names the rule that the text breaks.
    pub fn new(text: &str) -> Result<Self, SubjectError> {
        check_text(text)?;
        Ok(Subject(text.into()))
    }

    /// Checks a key of a table, with its parts.
    ///
    /// # Errors
    /// [`SubjectError`] names the rule that the text breaks.
    pub fn key(text: &str) -> Result<Self, SubjectError> {
        let key = Subject::new(text)?;
        key.check('/').map(|()| key)
    }

    /// The smallest text with a prefix, for searches. It may be empty.
    pub(crate) fn prefix(text: &str) -> Self {
        Subject(text.into())
    }

    /// The [topics](SubjectFilter::topics) of the filters that may select this subject. Leaves out
    /// the shorter ones that `known` has too.
    pub(crate) fn topics(
        &self,
        separator: char,
        known: Option<&Subject>,
    ) -> impl Iterator<Item = Subject> {
        let text = topic_of(self.as_str(), separator);
        let first_new = known.map_or(0, |known| {
            1 + text
                .bytes()
                .zip(known.0.bytes())
                .take_while(|(one, other)| one == other)
                .count()
        });
        // Separators are ASCII.
        let ends = (first_new..=text.len())
            .filter(move |end| *end == 0 || char::from(text.as_bytes()[end - 1]) == separator);
        ends.map(|end| Subject::prefix(&text[..end]))
            .chain([self.clone()])
    }

    /// Checks the tokens.
    pub(crate) fn check(&self, separator: char) -> Result<(), SubjectError> {
        check_tokens(&self.0, separator)?;
        if !self.0.bytes().any(|byte| matches!(byte, b'*' | b'>')) {
            return Ok(());
        }
        match self
            .0
            .split(separator)
            .find(|token| matches!(*token, "*" | ">"))
        {
            Some(token) => Err(SubjectError::Wildcard {
                found: if token == "*" { '*' } else { '>' },
            }),
            None => Ok(()),
        }
    }

    /// The subject as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

hivemind_types::checked_text!(Subject);

/// Selects subjects: `*` stands for one token, and a final `>` for all remaining ones, at least
/// one. The filter `>` selects everything. Several filters with spaces between them select what any
/// of them selects.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SubjectFilter(SmolStr);

impl SubjectFilter {
    /// Checks a filter. The stream in which it is used checks its tokens.
    ///
    /// # Errors
    /// [`SubjectError`] names the rule that the text breaks.
    pub fn new(text: &str) -> Result<Self, SubjectError> {
        check_length(text)?;
        check_text(text).or_else(|_| text.split(' ').try_for_each(check_text))?;
        Ok(SubjectFilter(text.into()))
    }

    /// The filter that selects all subjects.
    pub fn all() -> Self {
        SubjectFilter(">".into())
    }

    /// The filter as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Checks the tokens.
    pub(crate) fn check(&self, separator: char) -> Result<(), SubjectError> {
        if self.is_plain() {
            return check_tokens(&self.0, separator);
        }
        self.0.split(' ').try_for_each(|filter| {
            check_tokens(filter, separator)?;
            match filter
                .split(separator)
                .rev()
                .skip(1)
                .any(|token| token == ">")
            {
                true => Err(SubjectError::NotLast),
                false => Ok(()),
            }
        })
    }

    /// Whether it is one filter without the characters of wildcards, as in most reads.
    fn is_plain(&self) -> bool {
        !self
            .0
            .bytes()
            .any(|byte| matches!(byte, b' ' | b'*' | b'>'))
    }

    /// The maximum number of records that one command or query compares with the filter. The search
    /// blocks the voter for some milliseconds.
    pub(crate) fn max_scanned(&self) -> usize {
        const MAX_COMPARISONS: usize = 50_000;
        MAX_COMPARISONS
            / self
                .0
                .split(' ')
                .count()
                .max(self.0.len().div_ceil(SHORT_BYTES))
    }

    /// Whether the filter selects a subject.
    pub fn matches(&self, subject: &Subject, separator: char) -> bool {
        self.0
            .split(' ')
            .any(|filter| selects(filter, &subject.0, separator))
    }

    /// The subject, if the filter selects exactly one.
    pub(crate) fn only_subject(&self, separator: char) -> Option<Subject> {
        (self.prefix(separator) == self.as_str()).then(|| Subject(self.0.clone()))
    }

    /// The texts under which a reader waits for the selected subjects: one for each filter.
    pub(crate) fn topics(&self, separator: char) -> impl Iterator<Item = &str> {
        self.prefixes(separator)
            .map(move |prefix| topic_of(prefix, separator))
    }

    /// The texts with which the selected subjects start: one for each filter.
    fn prefixes(&self, separator: char) -> impl Iterator<Item = &str> {
        self.0
            .split(' ')
            .map(move |filter| literal_prefix(filter, separator))
    }

    /// The text with which all selected subjects start.
    pub fn prefix(&self, separator: char) -> &str {
        if self.is_plain() {
            return &self.0;
        }
        let common = |first: &'_ str, other: &str| {
            first
                .char_indices()
                .zip(other.chars())
                .find(|((_, a), b)| a != b)
                .map(|((end, _), _)| end)
        };
        self.prefixes(separator)
            .reduce(|first, other| {
                &first[..common(first, other).unwrap_or_else(|| first.len().min(other.len()))]
            })
            .unwrap_or_default()
    }
}

/// Whether one filter selects a subject.
fn selects(filter: &str, subject: &str, separator: char) -> bool {
    if filter == ">" {
        return true;
    }
    let mut tokens = subject.split(separator);
    for wanted in filter.split(separator) {
        match (wanted, tokens.next()) {
            (_, None) => return false,
            (">", Some(_)) => return true,
            ("*", Some(_)) => {}
            (wanted, Some(token)) if wanted == token => {}
            _ => return false,
        }
    }
    tokens.next().is_none()
}

/// The part of a filter before its first wildcard.
fn literal_prefix(filter: &str, separator: char) -> &str {
    let mut end = 0;
    for token in filter.split(separator) {
        if matches!(token, "*" | ">") {
            return &filter[..end];
        }
        end += token.len() + separator.len_utf8();
    }
    filter
}

hivemind_types::checked_text!(SubjectFilter);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{StreamName, StreamNameError};

    fn selects(filter: &str, subject: &str) -> bool {
        let filter = SubjectFilter::new(filter).expect("a valid filter");
        filter.check('.').expect("a valid filter");
        let subject = Subject::new(subject).expect("a valid subject");
        let is_selected = filter.matches(&subject, '.');
        assert!(
            !is_selected || subject.as_str().starts_with(filter.prefix('.')),
            "{filter} selects {subject}"
        );
        is_selected
    }

    #[test]
    fn wildcards_stand_for_one_or_all_remaining_tokens() {
        assert!(
            selects("eu.>", "eu.created")
                && selects("eu.>", "eu.orders.created")
                && !selects("eu.>", "eu")
        );
        assert!(selects("*.created", "eu.created") && !selects("*.created", "eu.orders.created"));
        assert!(
            selects(">", "eu")
                && selects("eu", "eu")
                && !selects("eu", "eu2")
                && !selects("eu.>", "eu2.created")
        );
        assert!(selects("a.*.c.>", "a.b.c.d") && !selects("a.*.c", "a.b"));
        assert!(
            selects("eu eu.*", "eu")
                && selects("eu eu.*", "eu.created")
                && !selects("eu eu.*", "eu.orders.created")
        );
        assert!(selects("eu.a us.a", "us.a") && selects("éa.b éc.*", "éc.d"));
    }

    #[test]
    fn invalid_subjects_and_filters_are_refused_with_the_reason() {
        assert_eq!(
            Subject::new("").unwrap_err(),
            SubjectError::Length { length: 0 }
        );
        assert_eq!(
            Subject::new("a b").unwrap_err(),
            SubjectError::Character { found: ' ' }
        );
        assert_eq!(
            Subject::new("a\0").unwrap_err(),
            SubjectError::Character { found: '\0' }
        );
        let check = |text: &str| Subject::new(text).and_then(|subject| subject.check('/'));
        assert_eq!(
            check("/a"),
            Err(SubjectError::EmptyToken { separator: '/' })
        );
        assert_eq!(
            check("a//b"),
            Err(SubjectError::EmptyToken { separator: '/' })
        );
        assert_eq!(check("a/*"), Err(SubjectError::Wildcard { found: '*' }));
        assert_eq!(check("web1.example.com/port"), Ok(()));
        assert_eq!(
            SubjectFilter::new("a  b").unwrap_err(),
            SubjectError::Length { length: 0 }
        );
        assert_eq!(
            SubjectFilter::new(">.a").and_then(|filter| filter.check('.')),
            Err(SubjectError::NotLast)
        );
        assert_eq!(
            StreamName::new("Orders").unwrap_err(),
            StreamNameError::Character { found: 'O' }
        );
    }
}
