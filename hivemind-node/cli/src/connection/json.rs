//! Parses the JSON of a node, and makes its texts safe for a terminal.

use std::borrow::Cow;
use std::collections::BTreeMap;

use hivemind_core::printable::{Printable, is_control};
use serde::de::DeserializeOwned;
use serde_json::value::RawValue;

/// Parses JSON from a node. Any member may have written the texts in it. Control characters are
/// escaped for text output, so that they can neither forge lines nor control the terminal.
pub(super) fn parse<T: DeserializeOwned>(json: &[u8], keeps_controls: bool) -> Result<T, String> {
    let json = str::from_utf8(json).map_err(|error| error.to_string())?;
    let json = if keeps_controls {
        Cow::Borrowed(json)
    } else {
        escape_controls(json)
    };
    serde_json::from_slice(json.as_bytes()).map_err(|error| error.to_string())
}

/// Parses a list of the registry, entry by entry. One entry can have all the levels that the parser
/// accepts, so the list around it must not count.
pub(crate) fn parse_entries<T: DeserializeOwned>(
    json: &[u8],
    keeps_controls: bool,
) -> Result<BTreeMap<String, T>, String> {
    let entries: BTreeMap<String, Box<RawValue>> = parse(json, true)?;
    entries
        .into_iter()
        .map(|(name, entry)| Ok((name, parse(entry.get().as_bytes(), keeps_controls)?)))
        .collect()
}

/// The same JSON, with each control character of its strings as [`Printable`] shows it.
fn escape_controls(json: &str) -> Cow<'_, str> {
    // The usual case needs no look at single bytes.
    if json.is_ascii() && memchr::memchr2(b'\\', 0x7f, json.as_bytes()).is_none() {
        return Cow::Borrowed(json);
    }
    let mut escaped = String::new();
    let mut rest = json;
    while let Some(at) = rest.bytes().position(|byte| byte == b'\\' || byte > b'~') {
        let (plain, tail) = rest.split_at(at);
        let (written, character) = first_character(tail);
        escaped.push_str(plain);
        match character {
            // The escape begins with a backslash, which JSON doubles.
            Some(control) if is_control(control) => escaped += &format!("\\{}", Printable(control)),
            _ => escaped.push_str(written),
        }
        rest = &tail[written.len()..];
    }
    if escaped.is_empty() {
        Cow::Borrowed(json)
    } else {
        Cow::Owned(escaped + rest)
    }
}

/// The start of a JSON string that stands for one character, and that character if it could be a
/// control character.
fn first_character(text: &str) -> (&str, Option<char>) {
    let length = match text.as_bytes() {
        [b'\\', b'u', ..] => 6,
        [b'\\', ..] => 2,
        _ => return (&text[..text.ceil_char_boundary(1)], text.chars().next()),
    };
    let escape = &text[..text.floor_char_boundary(length)];
    let character = match &escape[1..] {
        "b" => Some('\u{8}'),
        "f" => Some('\u{c}'),
        "n" => Some('\n'),
        "r" => Some('\r'),
        "t" => Some('\t'),
        other => other
            .strip_prefix('u')
            .and_then(|digits| char::from_u32(u32::from_str_radix(digits, 16).ok()?)),
    };
    (escape, character)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_way_to_write_a_control_character_is_escaped_and_other_text_stays() {
        let strings = [
            r#""plain""#,
            "\"\u{7f}\"",
            r#""\n\r\t\b\f\u001b\u009B\u202e""#,
            "\"\u{7f}\u{9b}\u{202e}\"",
            r#""\\n \\\n \\u001b \" \/ é \u00e9 😀 \ud83d\ude00""#,
        ];
        for json in strings {
            let exact: String = parse(json.as_bytes(), true).unwrap();
            let shown: String = parse(json.as_bytes(), false).unwrap();
            assert_eq!(shown, Printable(exact).to_string());
        }
        for invalid in [r#""\"#, r#""\é""#, r#""\u00é€""#, r#""\ud83d""#] {
            assert!(parse::<String>(invalid.as_bytes(), false).is_err());
        }
    }
}
