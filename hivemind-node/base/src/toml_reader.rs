//! Collects the errors in host files and in `node.toml`, with their positions and suggestions.

use std::path::Path;

use hivemind_sections::spelling::closest_match;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use crate::text_file::lookalike_advice;

/// The maximum number of errors that are reported for one file.
pub const MAX_ERRORS: usize = 20;

/// An error in a file.
#[derive(Debug)]
pub struct KeyError<Problem> {
    /// A byte offset or a line, as the reader of the file chooses.
    pub position: usize,
    /// The path of the key. Empty if the error is not about a key.
    pub key: String,
    /// What is wrong.
    pub problem: Problem,
}

/// The errors found so far in one file, so that one pass reports all of them.
#[derive(Debug)]
pub struct ErrorList<Problem>(Vec<KeyError<Problem>>);

impl<Problem> Default for ErrorList<Problem> {
    fn default() -> Self {
        ErrorList(Vec::new())
    }
}

impl<Problem> ErrorList<Problem> {
    /// Adds an error. Errors at the same position keep their order.
    pub fn add(&mut self, position: usize, key: impl Into<String>, problem: Problem) {
        self.0.push(KeyError {
            position,
            key: key.into(),
            problem,
        });
    }

    /// The number of errors.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether the file is valid so far.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The first [`MAX_ERRORS`] by position, and the number of the others.
    pub fn into_first(mut self) -> (Vec<KeyError<Problem>>, usize) {
        self.0.sort_by_cached_key(|error| error.position);
        let omitted = self.0.len().saturating_sub(MAX_ERRORS);
        self.0.truncate(MAX_ERRORS);
        (self.0, omitted)
    }
}

/// Parses as much as possible of a text. Also returns the byte offset and the message of the first
/// syntax error. Later ones often only follow from it.
pub fn parse(text: &str) -> (DeTable<'_>, Option<(usize, String)>) {
    let (table, errors) = DeTable::parse_recoverable(text);
    let offset = |error: &toml::de::Error| error.span().map_or(0, |span| span.start);
    let first = errors
        .iter()
        .min_by_key(|error| offset(error))
        .map(|error| {
            let offset = offset(error);
            (offset, syntax_message(text, offset, error.message()))
        });
    (table.into_inner(), first)
}

/// A key of a table, with its value.
#[derive(Debug)]
pub struct Entry<'a, 'i, 'k> {
    /// The first 64 characters of the key.
    pub name: String,
    /// Where the key starts in the file, in bytes.
    pub offset: usize,
    /// The value, with its position.
    pub value: &'a Spanned<DeValue<'i>>,
    /// `Ok` for a known key. The error has the known key that was probably meant, if there is one.
    pub known: Result<(), Option<&'k str>>,
}

/// The entries of a table that may only have the keys `known`.
pub fn entries<'a, 'i, 'k>(
    table: &'a DeTable<'i>,
    known: &[&'k str],
) -> impl Iterator<Item = Entry<'a, 'i, 'k>> {
    table.iter().map(move |(key, value)| {
        let name: &str = key.get_ref();
        let known = if known.contains(&name) {
            Ok(())
        } else {
            Err(closest_match(name, known.iter().copied()))
        };
        Entry {
            name: name.chars().take(64).collect(),
            offset: key.span().start,
            value,
            known,
        }
    })
}

/// The path of a key: `http.listen`. The path of the top-level table is empty.
pub fn key_path(table: &str, name: &str) -> String {
    if table.is_empty() {
        name.to_owned()
    } else {
        format!("{table}.{name}")
    }
}

/// The line and column of a byte offset in `text`, both from 1.
pub fn line_and_column(text: &str, offset: usize) -> (usize, usize) {
    let mut end = offset.min(text.len());
    while !text.is_char_boundary(end) {
        end -= 1;
    }
    let before = &text[..end];
    let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
    (
        before.matches('\n').count() + 1,
        before[line_start..].chars().count() + 1,
    )
}

/// The message for a syntax error at a byte offset in `text`. It names a character in that line
/// that only looks like a plain one.
fn syntax_message(text: &str, offset: usize, message: &str) -> String {
    let line = text
        .split('\n')
        .nth(line_and_column(text, offset).0 - 1)
        .unwrap_or_default();
    lookalike_advice(line).unwrap_or_else(|| message.to_owned())
}

/// Whether a file in a directory of TOML files is one of them: `*.toml` in any letter case, unless
/// it is hidden, as the files of editors are.
pub fn is_toml_file(path: &Path) -> bool {
    let is_hidden = path
        .file_name()
        .is_none_or(|name| name.as_encoded_bytes().starts_with(b"."));
    !is_hidden
        && path
            .extension()
            .is_some_and(|extension| extension.eq_ignore_ascii_case("toml"))
}
