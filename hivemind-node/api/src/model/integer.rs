//! Deserializes integers as JSON Schema defines them: `266.0` is an integer too.

use std::fmt;
use std::marker::PhantomData;
use std::str::FromStr;

use serde::de::{Error, Unexpected, Visitor};
use serde::{Deserialize, Deserializer};

struct IntegerVisitor<T>(PhantomData<T>);

impl<T: FromStr> Visitor<'_> for IntegerVisitor<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an integer in the allowed range")
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<T, E> {
        number.to_string().parse().map_err(|_| E::invalid_value(Unexpected::Unsigned(number), &self))
    }

    /// An integral float prints without a decimal point, so it parses as an integer.
    fn visit_f64<E: Error>(self, number: f64) -> Result<T, E> {
        number.to_string().parse().map_err(|_| E::invalid_value(Unexpected::Float(number), &self))
    }
}

/// Reads an integer that may be written with a fraction of zero or an exponent.
pub(super) fn integer<'de, T: FromStr, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
    deserializer.deserialize_any(IntegerVisitor(PhantomData))
}

/// Like [`integer`], for an optional field.
pub(super) fn optional_integer<'de, T: FromStr, D: Deserializer<'de>>(deserializer: D) -> Result<Option<T>, D::Error> {
    Ok(Option::<Integer<T>>::deserialize(deserializer)?.map(|Integer(number)| number))
}

/// The maximum number of elements in a list of integers.
pub(super) const MAX_LIST: usize = 1_000;

/// Like [`optional_integer`], but only accepts integers from `MIN` to `MAX`.
pub(super) fn integer_in<'de, const MIN: u64, const MAX: u64, T: TryFrom<u64>, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    optional_integer::<u64, D>(deserializer)?.map(|number| in_range::<MIN, MAX, T, D::Error>(number)).transpose()
}

/// Like [`integer_in`], for a list.
pub(super) fn integers_in<'de, const MIN: u64, const MAX: u64, T: TryFrom<u64>, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Vec<T>, D::Error> {
    let numbers = Vec::<Integer<u64>>::deserialize(deserializer)?;
    if numbers.len() > MAX_LIST {
        return Err(D::Error::custom(format_args!("a list has more than {MAX_LIST} numbers")));
    }
    numbers.into_iter().map(|Integer(number)| in_range::<MIN, MAX, T, D::Error>(number)).collect()
}

fn in_range<const MIN: u64, const MAX: u64, T: TryFrom<u64>, E: Error>(number: u64) -> Result<T, E> {
    let checked = Some(number).filter(|number| (MIN..=MAX).contains(number)).and_then(|number| T::try_from(number).ok());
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

    #[test]
    fn integers_are_accepted_in_every_notation() {
        let read = |json: &str| integer::<u32, _>(&mut serde_json::Deserializer::from_str(json)).ok();
        assert_eq!(["7", "7.0", "7e0", "4294967295"].map(read), [Some(7), Some(7), Some(7), Some(u32::MAX)]);
        let read_in_range = |json: &str| integer_in::<1, 10, u8, _>(&mut serde_json::Deserializer::from_str(json)).ok();
        assert_eq!(["1.0", "10", "null", "0", "11"].map(read_in_range), [Some(Some(1)), Some(Some(10)), Some(None), None, None]);
        assert_eq!(["7.5", "-1", "4294967296", "1e300", "\"7\"", "null"].map(read), [None; 6]);
    }
}
