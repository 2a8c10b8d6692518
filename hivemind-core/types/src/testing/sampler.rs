//! Creates sample values of any type that implements `Deserialize`, until every enum variant in it
//! has occurred. Also records the layout of each struct and variant.

use std::collections::{BTreeMap, BTreeSet};

use serde::de::value::{Error, StrDeserializer};
use serde::de::{
    DeserializeOwned, DeserializeSeed, Deserializer, EnumAccess, IntoDeserializer, MapAccess,
    SeqAccess, VariantAccess, Visitor,
};

use crate::wire::codec::decode_seed;

/// A deserializer without input: it invents each value. Numbers and texts depend on the name of
/// their field, so that a sample changes if two fields change places.
pub struct Sampler<'de> {
    /// An encoded cluster state, since invented fields do not make a consistent one. Empty: they
    /// are invented nevertheless.
    cluster_state: &'de [u8],
    /// By enum: the variants that need no further sample, since all variants inside them have
    /// occurred too.
    finished: BTreeMap<&'static str, BTreeSet<&'static str>>,
    /// The unfinished variants in the current sample, from the outside in.
    variants: Vec<&'static str>,
    /// Whether an enum in the current sample still has unfinished variants.
    is_unfinished: bool,
    field: &'static str,
    /// The types of the values so far in the current struct, variant or list.
    types: Vec<String>,
    layouts: BTreeSet<String>,
}

impl<'de> Sampler<'de> {
    pub fn new(cluster_state: &'de [u8]) -> Self {
        let (finished, layouts) = Default::default();
        Sampler {
            cluster_state,
            finished,
            variants: Vec::new(),
            is_unfinished: false,
            field: "",
            types: Vec::new(),
            layouts,
        }
    }

    /// The fields of each struct and variant in the samples so far, with their types.
    pub(super) fn layouts(&self) -> &BTreeSet<String> {
        &self.layouts
    }

    /// Creates a value that contains others. `describe` gets their types, and returns the type of
    /// the value.
    fn nested<T>(
        &mut self,
        create: impl FnOnce(&mut Self) -> T,
        describe: impl FnOnce(&mut Self, Vec<String>) -> String,
    ) -> T {
        let outer = std::mem::take(&mut self.types);
        let value = create(self);
        let inner = std::mem::replace(&mut self.types, outer);
        let description = describe(self, inner);
        self.types.push(description);
        value
    }

    /// Samples of a type that contain all enum variants that earlier samples did not contain. Each
    /// has the names of these variants.
    pub fn samples<T: DeserializeOwned>(&mut self) -> Vec<(String, T)> {
        let mut samples = Vec::new();
        loop {
            self.is_unfinished = false;
            self.field = "";
            self.variants.clear();
            let value = T::deserialize(&mut *self).unwrap_or_else(|error| {
                panic!(
                    "{} {:?}: {error}",
                    std::any::type_name::<T>(),
                    self.variants
                )
            });
            samples.push((self.variants.join("."), value));
            if !self.is_unfinished {
                return samples;
            }
        }
    }

    fn number(&self) -> u64 {
        self.field
            .bytes()
            .fold(1, |sum, byte| (sum * 31 + u64::from(byte)) % 250)
    }
}

/// Methods for numbers, which differ only in the recorded type.
macro_rules! numbers {
    ($($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            self.types.push(stringify!($method).replace("deserialize_", ""));
            visitor.visit_u64(self.number())
        }
    )*};
}

fn describe_fields(names: &[&str], types: &[String]) -> String {
    let fields: Vec<String> = names
        .iter()
        .zip(types)
        .map(|(name, kind)| format!("{name}: {kind}"))
        .collect();
    format!("{{ {} }}", fields.join(", "))
}

impl<'de> Deserializer<'de> for &mut Sampler<'de> {
    type Error = Error;

    fn is_human_readable(&self) -> bool {
        false
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.types.push("bool".into());
        visitor.visit_bool(true)
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.types.push("text".into());
        visitor.visit_string(format!("a{}", self.field.replace('_', "")))
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_str(visitor)
    }

    fn deserialize_byte_buf<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.types.push("[u8]".into());
        visitor.visit_byte_buf(self.field.as_bytes().to_vec())
    }

    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_byte_buf(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.nested(
            |sampler| visitor.visit_some(sampler),
            |_, types| format!("Option<{}>", types.concat()),
        )
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.types.push("()".into());
        visitor.visit_unit()
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.nested(
            |sampler| visitor.visit_seq(Elements { sampler, count: 1 }),
            |_, types| format!("[{}]", types.concat()),
        )
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.nested(
            |sampler| visitor.visit_map(Elements { sampler, count: 1 }),
            |_, types| format!("[({})]", types.join(", ")),
        )
    }

    fn deserialize_tuple<V: Visitor<'de>>(
        self,
        count: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        let describe = |_: &mut Sampler<'de>, types: Vec<String>| match &types[..] {
            [first, _, _, ..] if types.iter().all(|other| other == first) => {
                format!("[{first}; {count}]")
            }
            _ => format!("({})", types.join(", ")),
        };
        self.nested(
            |sampler| visitor.visit_seq(Elements { sampler, count }),
            describe,
        )
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        count: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_tuple(count, visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        if name == "EncodedClusterState" && !self.cluster_state.is_empty() {
            self.types.push(name.into());
            return decode_seed(
                Struct {
                    name,
                    fields,
                    visitor,
                },
                self.cluster_state,
            )
            .map_err(serde::de::Error::custom);
        }
        let describe = |sampler: &mut Sampler<'de>, types: Vec<String>| {
            sampler
                .layouts
                .insert(format!("{name} {}", describe_fields(fields, &types)));
            name.to_owned()
        };
        self.nested(
            |sampler| {
                visitor.visit_seq(Fields {
                    sampler,
                    fields: fields.iter(),
                })
            },
            describe,
        )
    }

    /// Chooses the first unfinished variant, or else the first one.
    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        // With its type parameters.
        let short_name = name;
        let name = std::any::type_name::<V::Value>();
        let finished = self.finished.entry(name).or_default();
        let unfinished = variants
            .iter()
            .copied()
            .find(|variant| !finished.contains(variant));
        self.variants.extend(unfinished);
        let was_unfinished = std::mem::take(&mut self.is_unfinished);
        let variant = unfinished
            .or(variants.first().copied())
            .ok_or_else(|| serde::de::Error::custom("an enum without variants"))?;
        let describe = |sampler: &mut Sampler<'de>, types: Vec<String>| {
            let number = variants
                .iter()
                .take_while(|other| **other != variant)
                .count();
            sampler.layouts.insert(
                format!("{short_name}::{variant} = {number} {}", types.concat())
                    .trim_end()
                    .to_owned(),
            );
            short_name.to_owned()
        };
        let value = self.nested(
            |sampler| visitor.visit_enum(Variant { sampler, variant }),
            describe,
        )?;
        if !self.is_unfinished {
            self.finished.entry(name).or_default().insert(variant);
        }
        self.is_unfinished |= was_unfinished
            || self
                .finished
                .get(name)
                .is_some_and(|finished| finished.len() < variants.len());
        Ok(value)
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_unit(visitor)
    }

    numbers! {
        deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64 deserialize_i128 deserialize_f32 deserialize_f64 deserialize_char
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64 deserialize_u128
        deserialize_any deserialize_identifier deserialize_ignored_any
    }
}

/// Delegates a struct to another deserializer.
struct Struct<V> {
    name: &'static str,
    fields: &'static [&'static str],
    visitor: V,
}

impl<'de, V: Visitor<'de>> DeserializeSeed<'de> for Struct<V> {
    type Value = V::Value;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<V::Value, D::Error> {
        from.deserialize_struct(self.name, self.fields, self.visitor)
    }
}

/// The elements of a list, or the entries of a map.
struct Elements<'a, 'de> {
    sampler: &'a mut Sampler<'de>,
    count: usize,
}

impl<'de> SeqAccess<'de> for Elements<'_, 'de> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, Error> {
        let Some(rest) = self.count.checked_sub(1) else {
            return Ok(None);
        };
        self.count = rest;
        let field = self.sampler.field;
        let element = seed.deserialize(&mut *self.sampler).map(Some);
        self.sampler.field = field;
        element
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.count)
    }
}

impl<'de> MapAccess<'de> for Elements<'_, 'de> {
    type Error = Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, Error> {
        self.next_element_seed(seed)
    }

    fn next_value_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<T::Value, Error> {
        seed.deserialize(&mut *self.sampler)
    }
}

struct Fields<'a, 'de> {
    sampler: &'a mut Sampler<'de>,
    fields: std::slice::Iter<'static, &'static str>,
}

impl<'de> SeqAccess<'de> for Fields<'_, 'de> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, Error> {
        let Some(field) = self.fields.next() else {
            return Ok(None);
        };
        self.sampler.field = field;
        seed.deserialize(&mut *self.sampler).map(Some)
    }
}

struct Variant<'a, 'de> {
    sampler: &'a mut Sampler<'de>,
    variant: &'static str,
}

impl<'de> EnumAccess<'de> for Variant<'_, 'de> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<(T::Value, Self), Error> {
        let name: StrDeserializer<'_, Error> = self.variant.into_deserializer();
        Ok((seed.deserialize(name)?, self))
    }
}

impl<'de> VariantAccess<'de> for Variant<'_, 'de> {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        Ok(())
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, Error> {
        seed.deserialize(self.sampler)
    }

    fn tuple_variant<V: Visitor<'de>>(self, count: usize, visitor: V) -> Result<V::Value, Error> {
        self.sampler.deserialize_tuple(count, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.sampler.nested(
            |sampler| {
                visitor.visit_seq(Fields {
                    sampler,
                    fields: fields.iter(),
                })
            },
            |_, types| describe_fields(fields, &types),
        )
    }
}
