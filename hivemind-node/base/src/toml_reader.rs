//! Finds the positions, the unknown keys and the suggestions for errors in host files and in
//! `node.toml`.

use std::path::Path;

use hivemind_sections::spelling::closest_match;
use hivemind_types::text_file::lookalike_advice;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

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
pub fn syntax_message(text: &str, offset: usize, message: &str) -> String {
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
