//! JSON objects that stay as the client has sent them.

use std::collections::BTreeMap;
use std::fmt::{self, Write as _};

use serde_json::Value;
use serde_json::value::RawValue;
use thiserror::Error;

/// Indentation makes a text at most this many times longer, or as long as [`MAX_INDENTED_BYTES`]. Without a limit, a list of deeply nested values
/// would need a hundred times the memory of its records.
const MAX_INDENTED_GROWTH: usize = 4;
const MAX_INDENTED_BYTES: usize = 256 << 10;

/// A JSON object, sorted by the names of its fields. Their values are texts, so numbers keep all digits: a [`Value`] has only as many as a `f64`
/// or `u64`.
///
/// `{}` formats it on one line, and `{:#}` with indentation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JsonObject {
    /// Valid JSON without whitespace.
    fields: BTreeMap<String, String>,
}

/// Why a text is not a JSON object.
#[derive(Debug, Error)]
pub enum JsonObjectError {
    #[error("it is not JSON: {0}")]
    NotJson(#[from] serde_json::Error),
    #[error("it is not a JSON object")]
    NotAnObject,
}

impl JsonObject {
    /// # Errors
    /// `JsonObjectError`.
    pub fn parse(text: &[u8]) -> Result<Self, JsonObjectError> {
        let Value::Object(_) = serde_json::from_slice(text)? else {
            return Err(JsonObjectError::NotAnObject);
        };
        let fields: BTreeMap<String, Box<RawValue>> = serde_json::from_slice(text)?;
        let fields = fields
            .into_iter()
            .map(|(name, json)| (name, without_whitespace(json.get())))
            .collect();
        Ok(JsonObject { fields })
    }

    /// The number of levels of objects and arrays, including this object.
    pub(super) fn depth(&self) -> usize {
        let mut depth = 1;
        let mut deepest = depth;
        for json in self.fields.values() {
            for_each_token(json, |token| {
                depth += usize::from(is_start(token));
                depth -= usize::from(is_end(token));
                deepest = deepest.max(depth);
            });
        }
        deepest
    }

    /// Whether the object has a field.
    pub fn contains(&self, field: &str) -> bool {
        self.fields.contains_key(field)
    }

    /// The value of a field.
    pub fn get(&self, field: &str) -> Option<Value> {
        serde_json::from_str(self.fields.get(field)?).ok()
    }

    /// The value of a field, if it is a string.
    pub fn get_str(&self, field: &str) -> Option<String> {
        serde_json::from_str(self.fields.get(field)?).ok()
    }

    /// The JSON of a field.
    pub fn get_json(&self, field: &str) -> Option<&str> {
        self.fields.get(field).map(String::as_str)
    }

    /// Sets a field.
    pub fn insert(&mut self, field: &str, value: impl Into<Value>) {
        self.fields
            .insert(field.to_owned(), value.into().to_string());
    }

    /// Inserts a field with this JSON.
    ///
    /// # Errors
    /// If it is not valid.
    pub fn insert_json(&mut self, field: &str, json: &[u8]) -> serde_json::Result<()> {
        let _: Value = serde_json::from_slice(json)?;
        self.fields.insert(
            field.to_owned(),
            without_whitespace(&String::from_utf8_lossy(json)),
        );
        Ok(())
    }

    /// Sets a field to an object.
    pub fn insert_object(&mut self, field: &str, object: &JsonObject) {
        self.fields.insert(field.to_owned(), object.to_string());
    }

    /// Removes a field, and returns its value.
    pub fn remove(&mut self, field: &str) -> Option<Value> {
        serde_json::from_str(&self.fields.remove(field)?).ok()
    }
}

impl fmt::Display for JsonObject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = "{".to_owned();
        for (number, (name, json)) in self.fields.iter().enumerate() {
            write!(
                text,
                "{}{}:{json}",
                if number == 0 { "" } else { "," },
                Value::from(name.as_str())
            )?;
        }
        text.push('}');
        if f.alternate() {
            f.write_str(&indented(&text))
        } else {
            f.write_str(&text)
        }
    }
}

fn is_start(token: &str) -> bool {
    matches!(token, "{" | "[")
}

fn is_end(token: &str) -> bool {
    matches!(token, "}" | "]")
}

/// Calls `token` for each string of valid JSON, and for each character outside of strings that is not whitespace.
fn for_each_token<'a>(json: &'a str, mut token: impl FnMut(&'a str)) {
    let mut rest = json.trim_ascii_start();
    while let Some(first) = rest.chars().next() {
        let end = if first == '"' {
            string_length(rest)
        } else {
            first.len_utf8()
        };
        token(&rest[..end]);
        rest = rest[end..].trim_ascii_start();
    }
}

/// The length of the string with which `json` begins, including its quotes.
fn string_length(json: &str) -> usize {
    let is_end = |quote: &usize| {
        json[..*quote]
            .bytes()
            .rev()
            .take_while(|byte| *byte == b'\\')
            .count()
            .is_multiple_of(2)
    };
    json.match_indices('"')
        .skip(1)
        .map(|(quote, _)| quote)
        .find(is_end)
        .map_or(json.len(), |quote| quote + 1)
}

fn without_whitespace(json: &str) -> String {
    let mut text = String::with_capacity(json.len());
    for_each_token(json, |token| text.push_str(token));
    text
}

/// Formats valid JSON like `{:#}` of a [`Value`], but leaves the numbers and the order of the fields as they are. If the result would be too long,
/// it is on one line.
pub fn indented(json: &str) -> String {
    let limit = json
        .len()
        .saturating_mul(MAX_INDENTED_GROWTH)
        .max(MAX_INDENTED_BYTES);
    let mut text = String::with_capacity(json.len());
    let mut depth = 0_usize;
    let mut is_empty = false;
    let new_line = |text: &mut String, depth: usize| {
        text.push('\n');
        text.extend(std::iter::repeat_n("  ", depth));
    };
    for_each_token(json, |token| {
        if text.len() > limit {
            return;
        }
        depth -= usize::from(is_end(token));
        if is_empty != is_end(token) {
            new_line(&mut text, depth);
        }
        text.push_str(token);
        is_empty = is_start(token);
        depth += usize::from(is_empty);
        match token {
            "," => new_line(&mut text, depth),
            ":" => text.push(' '),
            _ => {}
        }
    });
    if text.len() > limit {
        without_whitespace(json)
    } else {
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn indentation_is_that_of_serde_json() {
        for json in [
            "{}",
            "[]",
            "[[]]",
            r#"{"a":[],"b":{"c":[1,2,{"d":null}],"e":{}},"f":"x, \"y\": {\\"}"#,
            r#"" a""#,
            "[1,[2,[3]],\"\\\\\",\"é}\"]",
            "0.5",
        ] {
            let value: Value = serde_json::from_str(json).unwrap();
            assert_eq!(indented(json), format!("{value:#}"), "{json}");
            assert_eq!(without_whitespace(&indented(json)), json);
        }
    }

    #[test]
    fn indentation_of_nested_values_does_not_fill_the_memory() {
        let nested = |depth: usize, items: usize| {
            format!(
                "{}{}0{}",
                "[".repeat(depth),
                "0,".repeat(items),
                "]".repeat(depth)
            )
        };
        let small = nested(100, 10);
        let large = nested(100, 100_000);
        assert!(indented(&small).lines().count() > 200);
        assert_eq!(indented(&large), large);
    }

    #[test]
    fn values_stay_as_they_were_sent() {
        let sent = r#" { "n" : 123456789012345678901234567890.10, "b" : { "z" : 1e0, "a" : [ 9007199254740993 , "x  y" ] }, "n":0.10 } "#;
        let mut object = JsonObject::parse(sent.as_bytes()).unwrap();
        assert_eq!(
            object.to_string(),
            r#"{"b":{"z":1e0,"a":[9007199254740993,"x  y"]},"n":0.10}"#
        );
        for same in ["{}", r#"{"a":{},"b":[],"c":"}:,","d":[{"e":":"},","]}"#] {
            assert_eq!(
                JsonObject::parse(same.as_bytes()).unwrap().to_string(),
                same
            );
        }
        object.insert("n", 7);
        assert_eq!(
            (object.get("n"), object.get_str("n")),
            (Some(7.into()), None)
        );
    }

    #[test]
    fn texts_that_other_programs_cannot_read_are_refused() {
        for text in ["{", r#"{"a":1e999}"#, r#"{"a":"\ud800"}"#, "", "{} {}"] {
            assert!(
                matches!(
                    JsonObject::parse(text.as_bytes()),
                    Err(JsonObjectError::NotJson(_))
                ),
                "{text}"
            );
        }
        assert!(matches!(
            JsonObject::parse(b"[]"),
            Err(JsonObjectError::NotAnObject)
        ));
    }
}
