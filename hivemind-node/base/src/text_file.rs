//! Decodes the small text files that people save: settings, secrets, certificates, templates and
//! JSON.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_8};
use hivemind_types::printable::is_invisible;
use thiserror::Error;

/// Editors on Windows put this character at the start of a file.
const BYTE_ORDER_MARK: char = '\u{feff}';

/// A file is neither UTF-8 nor UTF-16 with a byte order mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("it is not valid UTF-8 at byte {offset}; save it as UTF-8")]
pub struct NotText {
    /// The number of valid bytes.
    pub offset: usize,
}

/// The text of a file in UTF-8, or in the UTF-16 that PowerShell writes, without a byte order mark.
/// Line ends stay as they are: the parsers accept `\r\n`, and a template passes it on.
///
/// # Errors
/// [`NotText`].
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, NotText> {
    let (text, _, has_errors) = UTF_8.decode(bytes);
    if has_errors {
        let offset = Encoding::utf8_valid_up_to(bytes);
        return Err(NotText { offset });
    }
    Ok(text)
}

/// A secret that an application has read from a file itself, without the white space and the byte
/// order mark around it.
pub fn trimmed(text: &str) -> &str {
    text.trim_start_matches(BYTE_ORDER_MARK).trim()
}

/// Explains a syntax error in a line that was copied from a web page or a word processor. Names the
/// first character that only looks like a plain one, and says what to do. Texts in plain quotes and
/// comments after `#` may have any characters.
pub fn lookalike_advice(line: &str) -> Option<String> {
    let mut open_quote = None;
    let mut is_escaped = false;
    // It matters only if the text has no end.
    let mut first_in_quotes = None;
    for c in line.chars() {
        match open_quote {
            None if c == '#' => break,
            None if c == '"' || c == '\'' => open_quote = Some(c),
            None if c.is_ascii() => {}
            None => {
                if let Some(advice) = advice_for(c) {
                    return Some(advice);
                }
            }
            Some(quote) if c == quote && !is_escaped => {
                open_quote = None;
                first_in_quotes = None;
            }
            Some(_) => first_in_quotes = first_in_quotes.or_else(|| advice_for(c)),
        }
        is_escaped = open_quote == Some('"') && c == '\\' && !is_escaped;
    }
    first_in_quotes
}

fn advice_for(c: char) -> Option<String> {
    let (name, remedy) = match c {
        '\u{a0}' | '\u{2007}' | '\u{202f}' => ("a no-break space", "replace it with a plain space"),
        _ if is_invisible(c) && c.is_whitespace() => {
            ("a special space", "replace it with a plain space")
        }
        _ if is_invisible(c) => ("an invisible character", "remove it"),
        '\u{2018}'..='\u{201f}' | '«' | '»' | '′' | '″' | '´' => {
            ("a typographic quote", "replace it with \"")
        }
        '\u{2010}'..='\u{2015}' | '\u{2212}' => ("a typographic dash", "replace it with - or --"),
        '\u{ff01}'..='\u{ff5e}' => ("a full-width character", "replace it with the plain one"),
        _ => return None,
    };
    Some(format!(
        "there is {name} (U+{:04X}); {remedy}",
        u32::from(c)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_has_the_same_text_in_each_encoding() {
        let text = "é 😀\r\n";
        let marked = "\u{feff}é 😀\r\n";
        let utf16 =
            |bytes: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
        for file in [
            text.into(),
            marked.into(),
            utf16(u16::to_le_bytes),
            utf16(u16::to_be_bytes),
        ] {
            assert_eq!(decode(&file).as_deref(), Ok(text));
        }
        assert_eq!(
            [decode(b"caf\xe9"), decode(b"\xff\xfea")],
            [Err(NotText { offset: 3 }), Err(NotText { offset: 0 })]
        );
    }
}
