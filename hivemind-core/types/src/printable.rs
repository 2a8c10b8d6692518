//! Makes text from untrusted sources safe for terminals and logs.

use std::borrow::Borrow;
use std::fmt::{self, Display, Write};

/// Displays a value on one line. Escapes characters that would end the line, move the cursor,
/// change colors or change the direction of the text (`\n`, `\u{1b}`).
#[derive(Clone, Copy, Debug)]
pub struct Printable<T>(pub T);

impl<T: Display> Display for Printable<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(EscapingWriter(f), "{}", self.0)
    }
}

/// The lines of a text, each as [`Printable`] and followed by a newline.
pub fn printable_lines(text: &str) -> String {
    text.lines()
        .map(|line| format!("{}\n", Printable(line)))
        .collect()
}

/// Whether a character affects more of the screen than its own cell.
pub fn is_control(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

struct EscapingWriter<'a, 'f>(&'a mut fmt::Formatter<'f>);

impl Write for EscapingWriter<'_, '_> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        let mut rest = text;
        while let Some(at) = rest.find(is_control) {
            let (plain, tail) = rest.split_at(at);
            self.0.write_str(plain)?;
            let mut tail = tail.chars();
            match tail.next() {
                Some(c @ ('\t' | '\n' | '\r')) => write!(self.0, "{}", c.escape_default())?,
                Some(c) => write!(self.0, "{}", c.escape_unicode())?,
                None => {}
            }
            rest = tail.as_str();
        }
        self.0.write_str(rest)
    }
}

/// Whether a character looks like a plain space, or like nothing at all.
pub fn is_invisible(c: char) -> bool {
    let has_no_width = matches!(c, '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}');
    has_no_width || (c.is_whitespace() && !c.is_ascii())
}

/// The items with a separator between them, or `if_empty` if there are none.
pub fn join_or(items: &[impl Borrow<str>], separator: &str, if_empty: &str) -> String {
    if items.is_empty() {
        if_empty.to_owned()
    } else {
        items.join(separator)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn untrusted_text_stays_on_one_line_and_cannot_control_the_terminal() {
        let attack =
            "web\n2026-12-17 ERROR forged\r\u{1b}]0;title\u{7}\u{1b}[2J\u{9b}31m\u{202e}\tend ä€";
        let shown = Printable(attack).to_string();
        assert!(!shown.contains(is_control), "{shown:?}");
        assert_eq!(
            shown,
            "web\\n2026-12-17 ERROR forged\\r\\u{1b}]0;title\\u{7}\\u{1b}[2J\\u{9b}31m\\u{202e}\\tend ä€"
        );
    }
}
