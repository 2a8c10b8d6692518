//! The conversions that all checked texts share.

/// Implements `Display` and `Debug` for a type with a method `as_str`. With an error type, also
/// implements the conversions from and to `String`, through which serde checks the text with `new`.
#[macro_export]
macro_rules! checked_text {
    ($name:ident) => {
        impl ::std::fmt::Display for $name {
            fn fmt(&self, f: &mut ::std::fmt::Formatter<'_>) -> ::std::fmt::Result {
                f.write_str(self.as_str())
            }
        }

        impl ::std::fmt::Debug for $name {
            fn fmt(&self, f: &mut ::std::fmt::Formatter<'_>) -> ::std::fmt::Result {
                f.write_str(self.as_str())
            }
        }
    };
    ($name:ident, $error:ty) => {
        $crate::checked_text!($name);

        impl TryFrom<String> for $name {
            type Error = $error;

            fn try_from(text: String) -> Result<Self, $error> {
                $name::new(&text)
            }
        }

        impl From<$name> for String {
            fn from(text: $name) -> String {
                text.as_str().into()
            }
        }
    };
}

/// Passes a text to the function that checks it, without a copy.
#[derive(Debug)]
pub struct Checked<T, E>(pub fn(&str) -> Result<T, E>);

impl<T, E: std::fmt::Display> serde::de::Visitor<'_> for Checked<T, E> {
    type Value = T;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a string")
    }

    fn visit_str<D: serde::de::Error>(self, text: &str) -> Result<T, D> {
        self.0(text).map_err(D::custom)
    }
}

/// Encodes types as their `as_str`, and decodes them with the given functions.
#[macro_export]
macro_rules! encoded_as_text {
    ($($name:ident::$read:ident),*) => {$(
        impl ::serde::Serialize for $name {
            fn serialize<S: ::serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(self.as_str())
            }
        }

        impl<'de> ::serde::Deserialize<'de> for $name {
            fn deserialize<D: ::serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                deserializer.deserialize_str($crate::checked_text::Checked($name::$read))
            }
        }
    )*};
}
