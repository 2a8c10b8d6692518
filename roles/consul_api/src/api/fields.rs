//! Reads the JSON of requests as Go does: the case of a name does not matter, and `null` is the
//! same as nothing.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use super::reply::Refusal;

/// A JSON object. `input.rs` has checked the names of its fields.
#[derive(Debug, Default, Deserialize)]
pub(super) struct Fields(Map<String, Value>);

fn undecodable(reason: impl std::fmt::Display) -> Refusal {
    Refusal::bad(format!("Request decode failed: {reason}"))
}

/// An empty body is the default.
pub(super) fn decode<T: DeserializeOwned + Default>(body: &[u8]) -> Result<T, Refusal> {
    let text = hivemind_base::text_file::decode(body).map_err(undecodable)?;
    if text.trim().is_empty() {
        Ok(T::default())
    } else {
        serde_json::from_str(&text)
            .map(Option::unwrap_or_default)
            .map_err(undecodable)
    }
}

/// Whether a client means the field `name`.
pub(super) fn is_named(sent: &str, name: &str) -> bool {
    sent.replace('_', "").eq_ignore_ascii_case(name)
}

/// Go clients send such values for what is not set.
pub(super) fn is_zero(value: &Value) -> bool {
    match value {
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.values().all(is_zero),
        other => other.is_null() || other == false || other == 0 || other == "",
    }
}

/// A duration in Go's format: `1m30s`, `15.0s`, `0`.
pub(super) fn parse_duration(text: &str) -> Option<Duration> {
    const UNITS: [(&str, f64); 7] = [
        ("ns", 1e-9),
        ("us", 1e-6),
        ("µs", 1e-6),
        ("ms", 1e-3),
        ("s", 1.0),
        ("m", 60.0),
        ("h", 3600.0),
    ];
    let mut rest = if text == "0" { "0s" } else { text };
    let mut seconds = 0.0;
    loop {
        let (number, after) =
            rest.split_at(rest.find(|char: char| !char.is_ascii_digit() && char != '.')?);
        let (unit, factor) = UNITS.iter().find(|(unit, _)| after.starts_with(unit))?;
        seconds += number.parse::<f64>().ok()? * factor;
        rest = &after[unit.len()..];
        if rest.is_empty() {
            return Duration::try_from_secs_f64(seconds).ok();
        }
    }
}

impl Fields {
    pub(super) fn value(&self, name: &str) -> Option<&Value> {
        self.0
            .iter()
            .find(|(found, value)| !value.is_null() && is_named(found, name))
            .map(|(_, value)| value)
    }

    /// Whether the client has sent a field, even as `null`.
    pub(super) fn has(&self, name: &str) -> bool {
        self.0.keys().any(|found| is_named(found, name))
    }

    pub(super) fn is_set(&self, name: &str) -> bool {
        self.value(name).is_some_and(|value| !is_zero(value))
    }

    /// An object of texts, in which `null` is an empty one.
    pub(super) fn pairs(&self, name: &str) -> Result<BTreeMap<String, String>, Refusal> {
        let pairs: BTreeMap<String, Option<String>> = self.get(name)?;
        Ok(pairs
            .into_iter()
            .map(|(name, value)| (name, value.unwrap_or_default()))
            .collect())
    }

    /// A missing field is the default.
    pub(super) fn get<T: DeserializeOwned + Default>(&self, name: &str) -> Result<T, Refusal> {
        self.value(name)
            .map_or_else(|| Ok(T::default()), T::deserialize)
            .map_err(|error| undecodable(format!("{name}: {error}")))
    }

    /// Like [`Fields::get`], for a field whose type `input.rs` has checked. A value of another type
    /// is the default.
    pub(super) fn get_or_default<T: DeserializeOwned + Default>(&self, name: &str) -> T {
        self.get(name).unwrap_or_default()
    }

    /// A text that is not empty.
    pub(super) fn text(&self, name: &str) -> Result<Option<String>, Refusal> {
        Ok(Some(self.get::<String>(name)?).filter(|text| !text.is_empty()))
    }

    /// Like [`Fields::text`]. Without one, the request is refused with `reason`.
    pub(super) fn required(&self, name: &str, reason: &str) -> Result<String, Refusal> {
        self.text(name)?.ok_or_else(|| Refusal::bad(reason))
    }

    /// A text such as `10s`, or a number of nanoseconds.
    pub(super) fn duration(&self, name: &str) -> Result<Option<Duration>, Refusal> {
        let parse = |value: &Value| {
            value.as_str().map_or_else(
                || Duration::try_from_secs_f64(value.as_f64()? / 1e9).ok(),
                parse_duration,
            )
        };
        let invalid = || undecodable(format!("{name}: write a duration such as \"10s\""));
        self.value(name)
            .filter(|value| *value != "")
            .map(|value| parse(value).ok_or_else(invalid))
            .transpose()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_those_of_go() {
        let milliseconds = |text| parse_duration(text).map(|duration| duration.as_millis());
        assert_eq!(
            ["0", "15.0s", "1.8172581195831299s", "300000ms", "1h2m"].map(milliseconds),
            [0, 15_000, 1_817, 300_000, 3_720_000].map(Some)
        );
        assert_eq!(
            ["", "10", "s", "-1s", "1d", "1s1", "99999999999999999999h"].map(milliseconds),
            [None; 7]
        );
    }
}
