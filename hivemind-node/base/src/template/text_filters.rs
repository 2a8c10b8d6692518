//! Filters that parse a text, such as the value of a key.

use minijinja::value::{Kwargs, Serde, Value};
use minijinja::{Error, ErrorKind, State, filters};

use crate::text_file::trimmed;

/// All other texts are true.
const FALSE: [&str; 7] = ["false", "no", "off", "0", "f", "n", ""];

/// The filter `bool`. The built-in one takes each text that is not empty as true, also `false`.
pub(crate) fn boolean(state: &State, value: &Value) -> Result<bool, Error> {
    let Some(text) = value.as_str() else {
        return filters::bool(state, value);
    };
    Ok(!FALSE
        .iter()
        .any(|word| trimmed(text).eq_ignore_ascii_case(word)))
}

/// The filter `int`. The built-in one refuses a line break at the end, which `echo` writes.
pub(crate) fn int(
    state: &State,
    value: &Value,
    default: Option<Value>,
    base: Option<u32>,
    options: Kwargs,
) -> Result<Value, Error> {
    filters::int(state, &without_spaces(value), default, base, options)
}

/// The filter `float`, for the same reason.
pub(crate) fn float(
    state: &State,
    value: &Value,
    default: Option<Value>,
    options: Kwargs,
) -> Result<Value, Error> {
    filters::float(state, &without_spaces(value), default, options)
}

fn without_spaces(value: &Value) -> Value {
    value
        .as_str()
        .map_or_else(|| value.clone(), |text| Value::from(trimmed(text)))
}

/// The filter `fromjson`. Other values than texts stay as they are, so that the default of a key
/// can be a list or a map.
pub(crate) fn from_json(value: &Value) -> Result<Value, Error> {
    if value.is_undefined() {
        return Err(ErrorKind::UndefinedError.into());
    }
    let Some(text) = value.as_str() else {
        return Ok(value.clone());
    };
    match serde_json::from_str::<serde_json::Value>(trimmed(text)) {
        Ok(parsed) => Ok(Value::from(Serde(parsed))),
        Err(error) => Err(Error::new(
            ErrorKind::InvalidOperation,
            format!("the text is not JSON ({error})"),
        )),
    }
}
