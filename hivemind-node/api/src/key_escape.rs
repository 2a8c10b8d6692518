//! The keys of other stores as keys of a table. They can have spaces, control characters, wildcards
//! and empty parts.
//!
//! A space or a control character becomes its symbol, such as `␠`. A part that is empty or a
//! wildcard gets `∅` at its end. Escaping twice changes nothing, so a reader can also name a key as
//! the table has it. `key-names.js` has these rules for the console.

use hivemind_records::{ALL_KEYS, PROTECTED, mark_of};

const MARK: char = '∅';

/// The symbol of U+0000. Those up to the space follow it.
const FIRST_SYMBOL: u32 = 0x2400;

fn is_reserved(part: &str) -> bool {
    matches!(part, "" | "*" | ">")
}

/// The key in a table.
pub fn escape(key: &str) -> String {
    let mut escaped = escape_prefix(key);
    escaped.extend(
        key.rsplit('/')
            .next()
            .is_some_and(is_reserved)
            .then_some(MARK),
    );
    escaped
}

/// The text with which those keys start in a table that start with this one elsewhere.
pub fn escape_prefix(prefix: &str) -> String {
    let mut escaped = String::with_capacity(prefix.len());
    for part in prefix.split_inclusive('/') {
        escaped.extend(part.chars().map(|char| {
            if char <= ' ' {
                char::from_u32(FIRST_SYMBOL + u32::from(char)).unwrap_or(char)
            } else {
                char
            }
        }));
        if part.strip_suffix('/').is_some_and(is_reserved) {
            escaped.insert(escaped.len() - 1, MARK);
        }
    }
    escaped
}

/// The reverse of [`escape`], unless the key has had such symbols before.
pub fn unescape(key: &str) -> String {
    let parts: Vec<_> = key
        .split('/')
        .map(|part| {
            part.strip_suffix(MARK)
                .filter(|rest| is_reserved(rest))
                .unwrap_or(part)
        })
        .collect();
    let plain = |char| {
        u32::from(char)
            .checked_sub(FIRST_SYMBOL)
            .and_then(char::from_u32)
            .filter(|plain| *plain <= ' ')
            .unwrap_or(char)
    };
    parts.join("/").chars().map(plain).collect()
}

/// Like [`escape`], for users of hivemind itself, who can also name the mark of a protected path. The empty key stays invalid.
pub fn stored_key(key: &str) -> String {
    // The mark without a path closes the whole table.
    if key == PROTECTED {
        return mark_of(ALL_KEYS);
    }
    outside_protection_mark(key, escape)
}

/// Like [`stored_key`], for the beginning of keys.
pub fn stored_prefix(prefix: &str) -> String {
    outside_protection_mark(prefix, escape_prefix)
}

/// The empty part of a mark is what distinguishes it from all keys, so it must stay.
fn outside_protection_mark(text: &str, translate: fn(&str) -> String) -> String {
    let path = text.strip_prefix(PROTECTED).unwrap_or(text);
    if path.is_empty() {
        return text.to_owned();
    }
    let mark = &text[..text.len() - path.len()];
    format!("{mark}{}", translate(path))
}

/// The message for a reader that finds nothing under this key or prefix. `None` if the name does not look like a mistake.
///
/// The tools of Consul drop a leading slash, but a key can have one. Dropping it here would hide such keys, and make `/` select all others.
pub fn refusal_if_missing(written: &str) -> Option<String> {
    written.starts_with('/').then(|| {
        format!(
            "no key matches {written:?}; a leading slash is part of a key, so try it without one"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_escaped_key_is_valid_and_keeps_its_prefixes() {
        for key in ["a/b", "dir/", "/a//*/>", "a b\t/*x", "*"] {
            let escaped = hivemind_records::Subject::key(&escape(key)).unwrap();
            assert_eq!(unescape(escaped.as_str()), key);
            assert_eq!(stored_key(escaped.as_str()), escaped.as_str());
            assert!(
                (0..=key.len())
                    .all(|end| escaped.as_str().starts_with(&escape_prefix(&key[..end]))),
                "{key}"
            );
        }
    }
}
