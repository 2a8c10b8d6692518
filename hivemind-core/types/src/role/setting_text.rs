//! Reads the value of a setting from an option or a variable. People write it bare, or as in a
//! settings file.

use std::net::Ipv6Addr;

use crate::printable::is_invisible;

/// The marks that open and close a text. Word processors and web pages replace the plain ones with
/// the others.
const QUOTES: [(char, char); 6] = [
    ('"', '"'),
    ('\'', '\''),
    ('“', '”'),
    ('‘', '’'),
    ('„', '“'),
    ('«', '»'),
];

/// The text without white space and invisible characters around it.
fn trimmed(text: &str) -> &str {
    text.trim_matches(|c: char| c.is_whitespace() || is_invisible(c))
}

/// Splits `"a", b` into `a` and `, b`. `None` if the text does not begin with a complete quotation.
fn split_quotation(text: &str) -> Option<(&str, &str)> {
    QUOTES
        .iter()
        .find_map(|(open, close)| text.strip_prefix(*open)?.split_once(*close))
}

/// A single value, without the quotes around it.
pub(super) fn unquoted(text: &str) -> &str {
    let text = trimmed(text);
    match split_quotation(text) {
        Some((inner, "")) => inner,
        _ => text,
    }
}

/// The entries of `a,b` or `["a", "b"]`. `None` if a bracket, a quote or a comma is missing.
pub(super) fn list_entries(text: &str) -> Option<Vec<&str>> {
    let mut rest = without_brackets(unquoted(text))?;
    let mut entries = Vec::new();
    while !rest.is_empty() {
        let (entry, after) = split_entry(rest)?;
        if !entry.is_empty() {
            entries.push(entry);
        }
        rest = trimmed(after);
    }
    Some(entries)
}

/// The text in the brackets of a list. Those of an IPv6 address, as in `[::1]:53`, stay.
fn without_brackets(text: &str) -> Option<&str> {
    let Some(inner) = text.strip_prefix('[') else {
        return Some(text);
    };
    let first = inner.split([']', '%']).next().unwrap_or_default();
    if first.parse::<Ipv6Addr>().is_ok() {
        return Some(text);
    }
    inner.strip_suffix(']').map(trimmed)
}

/// The first entry, and the text after its comma.
fn split_entry(text: &str) -> Option<(&str, &str)> {
    if let Some((entry, after)) = split_quotation(text) {
        let after = trimmed(after);
        let after = if after.is_empty() {
            after
        } else {
            after.strip_prefix(',')?
        };
        return Some((entry, after));
    }
    let (entry, after) = text.split_once(',').unwrap_or((text, ""));
    let entry = trimmed(entry);
    let has_lone_quote = QUOTES
        .iter()
        .any(|(open, close)| entry.starts_with(*open) || entry.ends_with(*close));
    let has_lone_bracket = entry.ends_with(']') && !entry.contains('[');
    (!has_lone_quote && !has_lone_bracket).then_some((entry, after))
}
