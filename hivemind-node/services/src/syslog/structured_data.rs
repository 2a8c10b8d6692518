//! The structured data of a syslog message (RFC 5424, section 6.3): `[id name="value"][id]`.

use std::collections::BTreeMap;
use std::fmt::Write as _;

/// The parameters of each element, by its id.
pub(super) type Elements = BTreeMap<String, BTreeMap<String, String>>;

/// Reads the elements at the start of a text, and returns them with the rest. Of several parameters
/// with one name, the last counts. `None` if the text does not start with an element, or if an
/// element is damaged.
pub(super) fn split(mut text: &str) -> Option<(Elements, &str)> {
    let mut elements = Elements::new();
    while let Some(element) = text.strip_prefix('[') {
        let (id, mut rest) = split_name(element)?;
        let parameters = elements.entry(id.to_owned()).or_default();
        while !rest.trim_start_matches(' ').starts_with(']') {
            let (name, quoted) = split_name(rest.trim_start_matches(' '))?;
            let (value, after) = split_value(quoted.strip_prefix("=\"")?)?;
            parameters.insert(name.to_owned(), value);
            rest = after;
        }
        text = &rest.trim_start_matches(' ')[1..];
    }
    (!elements.is_empty()).then_some((elements, text))
}

fn is_in_name(c: char) -> bool {
    !c.is_whitespace() && !c.is_control() && !matches!(c, '=' | ']' | '"')
}

fn split_name(text: &str) -> Option<(&str, &str)> {
    text.find(|c| !is_in_name(c))
        .filter(|end| *end > 0)
        .map(|end| text.split_at(end))
}

/// Reads a value up to its closing quote. A backslash is an ordinary character unless it escapes
/// one of three others.
fn split_value(text: &str) -> Option<(String, &str)> {
    let mut value = String::new();
    let mut chars = text.char_indices().peekable();
    loop {
        match chars.next()? {
            (end, '"') => return Some((value, &text[end + 1..])),
            (_, '\\') => value.push(
                chars
                    .next_if(|(_, next)| matches!(next, '"' | '\\' | ']'))
                    .map_or('\\', |(_, escaped)| escaped),
            ),
            (_, c) => value.push(c),
        }
    }
}

/// The reverse of [`split`]. Empty without elements.
pub(super) fn format(elements: &Elements) -> String {
    let name = |text: &str| {
        if text.is_empty() {
            "_".to_owned()
        } else {
            text.replace(|c| !is_in_name(c), "_")
        }
    };
    let mut text = String::new();
    for (id, parameters) in elements {
        let _ = write!(text, "[{}", name(id));
        for (key, value) in parameters {
            let _ = write!(
                text,
                " {}=\"{}\"",
                name(key),
                value
                    .replace('\\', "\\\\")
                    .replace('"', "\\\"")
                    .replace(']', "\\]")
            );
        }
        text.push(']');
    }
    text
}
