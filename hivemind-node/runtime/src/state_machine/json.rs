//! Converts the commands, queries and results of an application to JSON and back. A panic in its
//! code for that is an error.

use hivemind_types::caught_panic::catch_panic;
use serde::de::DeserializeOwned;
use serde::ser::{self, Error as _, Serialize, Serializer};
use serde_json::Error;

pub(super) fn encode<T: Serialize>(value: &T) -> Result<Vec<u8>, String> {
    guarded("Serialize", || {
        let json = serde_json::to_vec(value)?;
        // serde_json writes that for a float that is not finite, so `Some(f64::NAN)` would arrive
        // as `None`.
        if json.windows(4).any(|word| word == b"null") {
            value.serialize(FloatCheck)?;
        }
        Ok(json)
    })
}

pub(super) fn decode<T: DeserializeOwned>(json: &[u8]) -> Result<T, String> {
    guarded("Deserialize", || serde_json::from_slice(json))
}

fn guarded<T>(name: &str, convert: impl FnOnce() -> Result<T, Error>) -> Result<T, String> {
    catch_panic(convert)
        .map_err(|message| format!("its `{name}` panicked: {message}"))?
        .map_err(|error| error.to_string())
}

/// Visits all parts of a value, and fails at a float that is not finite.
struct FloatCheck;

/// Defines methods that ignore their arguments.
macro_rules! accept {
    ($output:ty = $value:expr; $($method:ident($($argument:ty),*))*) => {$(
        fn $method(self, $(_: $argument),*) -> Result<$output, Error> {
            Ok($value)
        }
    )*};
}

impl Serializer for FloatCheck {
    type Ok = ();
    type Error = Error;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = Self;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    fn serialize_f64(self, float: f64) -> Result<(), Error> {
        if float.is_finite() {
            Ok(())
        } else {
            Err(Error::custom(format!(
                "it contains the float {float}, and only finite ones are allowed"
            )))
        }
    }

    fn serialize_f32(self, float: f32) -> Result<(), Error> {
        self.serialize_f64(float.into())
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<(), Error> {
        value.serialize(self)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        value: &T,
    ) -> Result<(), Error> {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        _: &'static str,
        value: &T,
    ) -> Result<(), Error> {
        value.serialize(self)
    }

    accept! {
        () = ();
        serialize_i8(i8) serialize_i16(i16) serialize_i32(i32) serialize_i64(i64) serialize_i128(i128)
        serialize_u8(u8) serialize_u16(u16) serialize_u32(u32) serialize_u64(u64) serialize_u128(u128)
        serialize_bool(bool) serialize_char(char) serialize_str(&str) serialize_bytes(&[u8])
        serialize_none() serialize_unit() serialize_unit_struct(&'static str) serialize_unit_variant(&'static str, u32, &'static str)
    }

    accept! {
        Self = FloatCheck;
        serialize_seq(Option<usize>) serialize_map(Option<usize>) serialize_tuple(usize)
        serialize_tuple_struct(&'static str, usize) serialize_tuple_variant(&'static str, u32, &'static str, usize)
        serialize_struct(&'static str, usize) serialize_struct_variant(&'static str, u32, &'static str, usize)
    }
}

/// Implements the trait for a compound value, with methods that check each of its parts.
macro_rules! check_parts {
    ($compound:ident: $($method:ident($($name:ty)?))+) => {
        impl ser::$compound for FloatCheck {
            type Ok = ();
            type Error = Error;

            $(fn $method<T: Serialize + ?Sized>(&mut self, $(_: $name,)? part: &T) -> Result<(), Error> {
                part.serialize(FloatCheck)
            })+

            fn end(self) -> Result<(), Error> {
                Ok(())
            }
        }
    };
}

check_parts!(SerializeSeq: serialize_element());
check_parts!(SerializeTuple: serialize_element());
check_parts!(SerializeTupleStruct: serialize_field());
check_parts!(SerializeTupleVariant: serialize_field());
check_parts!(SerializeMap: serialize_key() serialize_value());
check_parts!(SerializeStruct: serialize_field(&'static str));
check_parts!(SerializeStructVariant: serialize_field(&'static str));

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::{decode, encode};

    #[derive(serde::Serialize)]
    enum Shape {
        Newtype(Option<f32>),
        Tuple(Option<u128>, f64),
        Struct { deep: BTreeMap<u8, Vec<((), f64)>> },
    }

    #[test]
    fn a_float_that_is_not_finite_is_refused_at_any_depth() {
        for float in [1.5, f64::NAN, f64::INFINITY, f64::NEG_INFINITY] {
            let deep = BTreeMap::from([(1, vec![((), float)])]);
            for shape in [
                Shape::Newtype(Some(float as f32)),
                Shape::Tuple(None, float),
                Shape::Struct { deep },
            ] {
                assert_eq!(encode(&shape).is_ok(), float.is_finite(), "{float}");
            }
        }
    }

    #[test]
    fn a_finite_float_arrives_with_all_its_bits() {
        let spread = (0..5_000_u64).map(|number| number.wrapping_mul(0x9e37_79b9_7f4a_7c15));
        for bits in spread.chain([-0.0, f64::MAX, f64::MIN_POSITIVE, 5e-324].map(f64::to_bits)) {
            let sent = (f64::from_bits(bits), f32::from_bits((bits >> 33) as u32));
            if sent.0.is_finite() && sent.1.is_finite() {
                let arrived: (f64, f32) = decode(&encode(&sent).unwrap()).unwrap();
                assert_eq!(
                    (arrived.0.to_bits(), arrived.1.to_bits()),
                    (bits, sent.1.to_bits())
                );
            }
        }
    }
}
