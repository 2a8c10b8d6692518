//! Deserializes integers as JSON Schema defines them: `266.0` is an integer too.
//!
//! The server reads each body with [`decode_body`], so a new field needs an attribute only to check
//! a range.

use std::fmt;
use std::marker::PhantomData;
use std::str::FromStr;

use serde::de::{DeserializeOwned, Error, Unexpected, Visitor};
use serde::{Deserialize, Deserializer};

/// Decodes JSON, and accepts a whole float in every integer field. Not for JSON of users, whose numbers must keep their spelling.
///
/// # Errors
/// If the text is not JSON, or not a `T`.
pub fn decode_body<T: DeserializeOwned>(json: &[u8]) -> serde_json::Result<T> {
    match serde_json::from_slice(json) {
        // Only a body that would be refused pays for the second pass.
        Err(error) if error.is_data() => serde_json::from_slice(&with_plain_integers(json)),
        result => result,
    }
}

/// Writes `7.0` and `0.7e1` as `7`. A `serde_json::Value` would hide duplicate fields, and take many times the memory of the text.
fn with_plain_integers(mut json: &[u8]) -> Vec<u8> {
    let mut plain = Vec::with_capacity(json.len());
    while !json.is_empty() {
        let (token, rest) = json.split_at(token_length(json));
        match whole_float(token) {
            // The padding keeps the columns in error messages.
            Some(number) => {
                let end = plain.len() + token.len();
                plain.extend_from_slice(number.to_string().as_bytes());
                plain.resize(plain.len().max(end), b' ');
            }
            None => plain.extend_from_slice(token),
        }
        json = rest;
    }
    plain
}

/// The length of the string or number at the beginning of `json`, or 1 for anything else.
fn token_length(json: &[u8]) -> usize {
    if !json.starts_with(b"\"") {
        return json
            .iter()
            .take_while(|byte| matches!(byte, b'0'..=b'9' | b'-' | b'+' | b'.' | b'e' | b'E'))
            .count()
            .max(1);
    }
    let mut length = 1;
    while let Some(byte) = json.get(length) {
        match byte {
            b'"' => return length + 1,
            b'\\' => length += 2,
            _ => length += 1,
        }
    }
    json.len()
}

fn whole_float(token: &[u8]) -> Option<u64> {
    // A large integer would lose digits as a float.
    if !matches!(token, [b'-' | b'0'..=b'9', ..]) || token.iter().all(u8::is_ascii_digit) {
        return None;
    }
    let number: f64 = serde_json::from_slice(token).ok()?;
    let is_whole = number.fract() == 0.0 && (0.0..u64::MAX as f64).contains(&number);
    is_whole.then_some(number as u64)
}

struct IntegerVisitor<T>(PhantomData<T>);

impl<T: FromStr> Visitor<'_> for IntegerVisitor<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an integer in the allowed range")
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<T, E> {
        number
            .to_string()
            .parse()
            .map_err(|_| E::invalid_value(Unexpected::Unsigned(number), &self))
    }

    /// An integral float prints without a decimal point, so it parses as an integer.
    fn visit_f64<E: Error>(self, number: f64) -> Result<T, E> {
        number
            .to_string()
            .parse()
            .map_err(|_| E::invalid_value(Unexpected::Float(number), &self))
    }
}

/// Reads an integer that may be written with a fraction of zero or an exponent.
pub(super) fn integer<'de, T: FromStr, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<T, D::Error> {
    deserializer.deserialize_any(IntegerVisitor(PhantomData))
}

/// Like [`integer`], for an optional field.
pub(super) fn optional_integer<'de, T: FromStr, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    Ok(Option::<Integer<T>>::deserialize(deserializer)?.map(|Integer(number)| number))
}

/// The maximum number of elements in a list of integers.
pub(super) const MAX_LIST: usize = 1_000;

/// Like [`optional_integer`], but only accepts integers from `MIN` to `MAX`.
pub(super) fn integer_in<
    'de,
    const MIN: u64,
    const MAX: u64,
    T: TryFrom<u64>,
    D: Deserializer<'de>,
>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    optional_integer::<u64, D>(deserializer)?
        .map(|number| in_range::<MIN, MAX, T, D::Error>(number))
        .transpose()
}

/// Like [`integer_in`], for a list.
pub(super) fn integers_in<
    'de,
    const MIN: u64,
    const MAX: u64,
    T: TryFrom<u64>,
    D: Deserializer<'de>,
>(
    deserializer: D,
) -> Result<Vec<T>, D::Error> {
    let numbers = many_integers_in::<MIN, MAX, T, D>(deserializer)?;
    if numbers.len() > MAX_LIST {
        return Err(D::Error::custom(format_args!(
            "a list has more than {MAX_LIST} numbers"
        )));
    }
    Ok(numbers)
}

/// Like [`integers_in`], for a list of any length.
pub(super) fn many_integers_in<
    'de,
    const MIN: u64,
    const MAX: u64,
    T: TryFrom<u64>,
    D: Deserializer<'de>,
>(
    deserializer: D,
) -> Result<Vec<T>, D::Error> {
    let numbers = Vec::<Integer<u64>>::deserialize(deserializer)?;
    numbers
        .into_iter()
        .map(|Integer(number)| in_range::<MIN, MAX, T, D::Error>(number))
        .collect()
}

fn in_range<const MIN: u64, const MAX: u64, T: TryFrom<u64>, E: Error>(
    number: u64,
) -> Result<T, E> {
    let checked = Some(number)
        .filter(|number| (MIN..=MAX).contains(number))
        .and_then(|number| T::try_from(number).ok());
    checked.ok_or_else(|| E::custom(format_args!("{number} is not between {MIN} and {MAX}")))
}

struct Integer<T>(T);

impl<'de, T: FromStr> Deserialize<'de> for Integer<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        integer(deserializer).map(Integer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, Default, PartialEq, Deserialize)]
    #[serde(default)]
    struct Body {
        text: String,
        numbers: Vec<u64>,
    }

    #[test]
    fn a_field_without_an_attribute_accepts_whole_floats_and_nothing_else_changes() {
        let json =
            br#"{"text": "1.0 \" 2.0 \\", "numbers": [1771.0, 1e5, -0.0, 9007199254740993]}"#;
        let expected = Body {
            text: r#"1.0 " 2.0 \"#.to_owned(),
            numbers: vec![1771, 100_000, 0, 9_007_199_254_740_993],
        };
        assert_eq!(decode_body::<Body>(json).unwrap(), expected);
        for rest in [
            "1.5]}",
            "-1.0]}",
            "1e20]}",
            "01.0]}",
            "1.]}",
            r#""1"]}"#,
            r#"1], "numbers": []}"#,
            r#"1], "text": "\"#,
        ] {
            assert!(
                decode_body::<Body>(format!(r#"{{"numbers": [1.0, {rest}"#).as_bytes()).is_err(),
                "{rest}"
            );
        }
    }

    #[test]
    fn integers_are_accepted_in_every_notation() {
        let read =
            |json: &str| integer::<u32, _>(&mut serde_json::Deserializer::from_str(json)).ok();
        assert_eq!(
            ["7", "7.0", "7e0", "4294967295"].map(read),
            [Some(7), Some(7), Some(7), Some(u32::MAX)]
        );
        let read_in_range = |json: &str| {
            integer_in::<1, 10, u8, _>(&mut serde_json::Deserializer::from_str(json)).ok()
        };
        assert_eq!(
            ["1.0", "10", "null", "0", "11"].map(read_in_range),
            [Some(Some(1)), Some(Some(10)), Some(None), None, None]
        );
        assert_eq!(
            ["7.5", "-1", "4294967296", "1e300", "\"7\"", "null"].map(read),
            [None; 6]
        );
    }
}
