//! Parses the JSON of a node, and makes its texts safe for a terminal.

use std::collections::BTreeMap;

use hivemind_core::printable::{Printable, is_control};
use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_json::value::RawValue;

/// Parses JSON, and stores the result. Code that takes this instead of a type parameter is compiled
/// only once.
type Parser<'a> = &'a mut (dyn FnMut(&[u8]) -> serde_json::Result<()> + Send);

fn store_in<T: DeserializeOwned + Send>(
    value: &mut Option<T>,
) -> impl FnMut(&[u8]) -> serde_json::Result<()> + Send {
    move |json| {
        *value = Some(serde_json::from_slice(json)?);
        Ok(())
    }
}

pub(super) fn parse<T: DeserializeOwned + Send>(
    json: &[u8],
    keeps_controls: bool,
) -> Result<T, String> {
    let mut value = None;
    parse_with(json, keeps_controls, &mut store_in(&mut value))?;
    Ok(value.expect("the parser has succeeded"))
}

/// Parses a list of the registry, entry by entry. One entry can have all the levels that the parser
/// accepts, so the list around it must not count.
pub(crate) fn parse_entries<T: DeserializeOwned + Send>(
    json: &[u8],
    keeps_controls: bool,
) -> Result<BTreeMap<String, T>, String> {
    let entries: BTreeMap<String, Box<RawValue>> = parse(json, true)?;
    entries
        .into_iter()
        .map(|(name, entry)| Ok((name, parse(entry.get().as_bytes(), keeps_controls)?)))
        .collect()
}

/// Parses JSON from a node. Any member may have written the texts in it. Control characters are
/// escaped for text output, so that they can neither forge lines nor control the terminal.
fn parse_with(json: &[u8], keeps_controls: bool, parser: Parser<'_>) -> Result<(), String> {
    if keeps_controls {
        return parser(json).map_err(|error| error.to_string());
    }
    let mut value = serde_json::from_slice(json).map_err(|error| error.to_string())?;
    escape_controls(&mut value);
    // A position in the escaped text would mislead.
    let without_position = |error: serde_json::Error| {
        error
            .to_string()
            .replace(&format!(" at line 1 column {}", error.column()), "")
    };
    parser(value.to_string().as_bytes()).map_err(without_position)
}

fn escape_controls(value: &mut Value) {
    match value {
        Value::String(text) if text.contains(is_control) => *text = Printable(&text).to_string(),
        Value::Array(values) => values.iter_mut().for_each(escape_controls),
        Value::Object(fields) => {
            if fields.keys().any(|name| name.contains(is_control)) {
                *fields = std::mem::take(fields)
                    .into_iter()
                    .map(|(name, value)| (Printable(&name).to_string(), value))
                    .collect();
            }
            fields.values_mut().for_each(escape_controls);
        }
        Value::String(_) | Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}
