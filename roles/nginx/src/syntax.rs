//! Splits a configuration file of nginx into statements, as nginx does.

use std::ops::Range;

/// The words up to a `;`, a `{` or a `}`.
#[derive(Debug)]
pub(crate) struct Statement {
    /// Without their quotes.
    pub(crate) words: Vec<String>,
    /// Its bytes in the file, with the last character.
    pub(crate) range: Range<usize>,
    pub(crate) end: End,
}

/// What ends a statement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum End {
    Semicolon,
    Open,
    Close,
    /// The file ends within the statement.
    Missing,
}

impl Statement {
    /// The first word. Empty if there is none.
    pub(crate) fn name(&self) -> &str {
        self.words.first().map_or("", String::as_str)
    }
}

/// All statements of a text, also those within blocks.
pub(crate) fn statements(text: &str) -> Vec<Statement> {
    let mut found = Vec::new();
    let mut words = Vec::new();
    let mut word = None::<String>;
    let mut start = 0;
    let mut quote = None;
    let mut chars = text.char_indices().peekable();
    while let Some((position, char)) = chars.next() {
        if words.is_empty() && word.is_none() {
            start = position;
        }
        let end = match (quote, char) {
            (None, ';') => Some(End::Semicolon),
            // `${name}` is a variable.
            (None, '{') if !text[..position].ends_with('$') => Some(End::Open),
            (None, '}') if word.is_none() => Some(End::Close),
            _ => None,
        };
        if let Some(end) = end {
            words.extend(word.take());
            found.push(Statement {
                words: std::mem::take(&mut words),
                range: start..position + 1,
                end,
            });
            continue;
        }
        match (quote, char) {
            (Some(end), _) if char == end => quote = None,
            (_, '\\') => word
                .get_or_insert_default()
                .extend(chars.next().map(|(_, char)| char)),
            (None, '"' | '\'') if word.is_none() => {
                quote = Some(char);
                word = Some(String::new());
            }
            (None, '#') if word.is_none() => {
                while chars.next_if(|(_, char)| *char != '\n').is_some() {}
            }
            (None, ' ' | '\t' | '\r' | '\n') => words.extend(word.take()),
            (_, _) => word.get_or_insert_default().push(char),
        }
    }
    words.extend(word);
    if !words.is_empty() {
        found.push(Statement {
            words,
            range: start..text.len(),
            end: End::Missing,
        });
    }
    found
}
