//! An object in a file of Consul. Its reader takes the fields that it knows, so the rest can be
//! reported.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_core::duration_text;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

/// The fields that no reader has taken yet. A name is found in any case, with or without
/// underscores. Each error is a sentence about one field.
#[derive(Clone, Default)]
pub(crate) struct Fields(Map<String, Value>);

impl Fields {
    pub(crate) fn new(fields: Map<String, Value>) -> Self {
        Fields(fields)
    }

    fn take(&mut self, name: &str) -> Option<Value> {
        let plain = |name: &str| name.replace('_', "").to_lowercase();
        let written = self
            .0
            .keys()
            .find(|written| plain(written) == plain(name))?
            .clone();
        self.0.remove(&written).filter(|value| !value.is_null())
    }

    /// The default if the field is missing.
    pub(super) fn typed<T: DeserializeOwned + Default>(
        &mut self,
        name: &str,
        expected: &str,
    ) -> Result<T, String> {
        let Some(value) = self.take(name) else {
            return Ok(T::default());
        };
        serde_json::from_value(value).map_err(|_| format!("`{name}` must be {expected}"))
    }

    /// `None` if it is missing or empty.
    pub(crate) fn text(&mut self, name: &str) -> Result<Option<String>, String> {
        Ok(Some(self.typed::<String>(name, "one text")?).filter(|text| !text.is_empty()))
    }

    pub(crate) fn texts(&mut self, name: &str) -> Result<Vec<String>, String> {
        Ok(self
            .typed::<Vec<Option<String>>>(name, "a list of texts")?
            .into_iter()
            .map(Option::unwrap_or_default)
            .collect())
    }

    /// Applications that generate JSON may write `8080.0`. Consul drops the fraction.
    pub(crate) fn number(&mut self, name: &str) -> Result<u32, String> {
        let expected = "a number that is not negative";
        let number: f64 = self.typed(name, expected)?;
        if (0.0..=f64::from(u32::MAX)).contains(&number) {
            Ok(number as u32)
        } else {
            Err(format!("`{name}` must be {expected}"))
        }
    }

    pub(crate) fn flag(&mut self, name: &str) -> Result<bool, String> {
        self.typed(name, "true or false")
    }

    /// `None` if it is missing or zero.
    pub(crate) fn duration(&mut self, name: &str) -> Result<Option<Duration>, String> {
        let Some(text) = self.text(name)?.filter(|text| text != "0") else {
            return Ok(None);
        };
        let duration = duration_text::parse(&text)
            .map_err(|_| format!("`{name}` must be a time such as \"10s\""))?;
        Ok(Some(duration).filter(|duration| !duration.is_zero()))
    }

    /// One block, repeated blocks, or a list of them.
    pub(crate) fn blocks(&mut self, name: &str) -> Result<Vec<Fields>, String> {
        let Some(value) = self.take(name) else {
            return Ok(Vec::new());
        };
        Fields::all_in(value)
            .ok_or_else(|| format!("`{name}` must be a block, or a list of blocks"))
    }

    /// The objects in a value. `None` if it has anything else.
    pub(crate) fn all_in(value: Value) -> Option<Vec<Fields>> {
        match value {
            Value::Object(fields) => Some(vec![Fields(fields)]),
            Value::Array(items) => Some(
                items
                    .into_iter()
                    .filter(|item| !item.is_null())
                    .map(Fields::all_in)
                    .collect::<Option<Vec<_>>>()?
                    .concat(),
            ),
            _ => None,
        }
    }

    /// A block, which may be written in several parts.
    pub(crate) fn block(&mut self, name: &str) -> Result<Fields, String> {
        Ok(Fields(
            self.blocks(name)?
                .into_iter()
                .flat_map(Fields::into_entries)
                .collect(),
        ))
    }

    /// A block with any names. As in Consul, `null` is an empty value.
    pub(crate) fn map<T: DeserializeOwned + Default>(
        &mut self,
        name: &str,
        expected: &str,
    ) -> Result<BTreeMap<String, T>, String> {
        let values = serde_json::from_value::<BTreeMap<String, Option<T>>>(Value::Object(
            self.block(name)?.0,
        ));
        let values = values.map_err(|_| format!("each value in `{name}` must be {expected}"))?;
        Ok(values
            .into_iter()
            .map(|(name, value)| (name, value.unwrap_or_default()))
            .collect())
    }

    /// Takes a field, and tells whether it says anything.
    pub(crate) fn has(&mut self, name: &str) -> bool {
        self.take(name).is_some_and(|value| !is_empty(&value))
    }

    /// The remaining fields, with their names as they were written.
    pub(crate) fn into_entries(self) -> impl Iterator<Item = (String, Value)> {
        self.0.into_iter()
    }

    /// The names of the remaining fields that say anything.
    pub(crate) fn rest(self) -> Vec<String> {
        self.into_entries()
            .filter(|(_, value)| !is_empty(value))
            .map(|(name, _)| name)
            .collect()
    }
}

/// A block with an empty block is not empty: `connect { sidecar_service {} }`.
fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Bool(flag) => !flag,
        Value::Number(number) => number.as_f64() == Some(0.0),
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
    }
}
