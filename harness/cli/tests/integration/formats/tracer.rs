//! Lists the serialized names in a type, by asking its `Deserialize` implementation.
//!
//! Serde tells a deserializer the fields of each struct and the variants of each enum. A [`Probe`] follows one path into a
//! type, and then returns those names as its error, so it never has to make up a value. Serde hides the names in flattened
//! structs and in untagged or internally tagged enums; the fixtures cover those.

use std::collections::BTreeSet;
use std::fmt;

use serde::de::value::StrDeserializer;
use serde::de::{
    self, DeserializeOwned, DeserializeSeed, Deserializer, EnumAccess, MapAccess, SeqAccess, VariantAccess,
    Visitor,
};

/// Each name, with the path of the object that has it.
pub type Names = BTreeSet<(String, String)>;

/// Returns the names in `T`. Their paths start with `root`.
pub fn names_in<T: DeserializeOwned>(root: &str) -> Names {
    let mut names = Names::new();
    let mut waiting = vec![Vec::new()];
    while let Some(path) = waiting.pop() {
        let Err(Found(found)) = T::deserialize(Probe(&path)) else { continue };
        // A name that is already on the path belongs to a recursive type.
        for name in found.iter().filter(|name| !path.contains(*name)) {
            names.insert(([&[root], &path[..]].concat().join(" "), (*name).to_owned()));
            waiting.push([&path[..], &[*name]].concat());
        }
    }
    names
}

/// The names at the end of a path.
#[derive(Debug, Default)]
struct Found(&'static [&'static str]);

impl fmt::Display for Found {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.0)
    }
}

impl std::error::Error for Found {}

impl de::Error for Found {
    fn custom<T: fmt::Display>(_: T) -> Self {
        Self::default()
    }
}

/// The fields and variants that are still to be followed. Options, lists and maps are entered without a step.
#[derive(Clone, Copy)]
struct Probe<'a>(&'a [&'static str]);

/// A field or variant, and the rest of the path.
struct Step<'a>(&'static str, Probe<'a>);

impl<'a> Probe<'a> {
    fn step(self, names: &'static [&'static str]) -> Result<Step<'a>, Found> {
        let (name, rest) = self.0.split_first().ok_or(Found(names))?;
        Ok(Step(name, Probe(rest)))
    }
}

impl<'de> Deserializer<'de> for Probe<'_> {
    type Error = Found;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Found> {
        Err(Found::default())
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Found> {
        visitor.visit_some(self)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Found> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Found> {
        visitor.visit_seq(self)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Found> {
        visitor.visit_seq(self)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Found> {
        visitor.visit_map(self)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Found> {
        visitor.visit_map(self.step(fields)?)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Found> {
        visitor.visit_enum(self.step(variants)?)
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf unit unit_struct tuple_struct
        identifier ignored_any
    }
}

impl<'de> SeqAccess<'de> for Probe<'_> {
    type Error = Found;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, element: S) -> Result<Option<S::Value>, Found> {
        element.deserialize(*self).and(Err(Found::default()))
    }
}

impl<'de> MapAccess<'de> for Probe<'_> {
    type Error = Found;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, _: K) -> Result<Option<K::Value>, Found> {
        Err(Found::default())
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, value: V) -> Result<V::Value, Found> {
        value.deserialize(*self)
    }

    fn next_entry_seed<K: DeserializeSeed<'de>, V: DeserializeSeed<'de>>(
        &mut self,
        _: K,
        value: V,
    ) -> Result<Option<(K::Value, V::Value)>, Found> {
        self.next_value_seed(value).and(Err(Found::default()))
    }
}

impl<'de> MapAccess<'de> for Step<'_> {
    type Error = Found;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, key: K) -> Result<Option<K::Value>, Found> {
        key.deserialize(StrDeserializer::new(self.0)).map(Some)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, value: V) -> Result<V::Value, Found> {
        value.deserialize(self.1).and(Err(Found::default()))
    }
}

impl<'de, 'a> EnumAccess<'de> for Step<'a> {
    type Error = Found;
    type Variant = Probe<'a>;

    fn variant_seed<V: DeserializeSeed<'de>>(self, variant: V) -> Result<(V::Value, Probe<'a>), Found> {
        Ok((variant.deserialize(StrDeserializer::<Found>::new(self.0))?, self.1))
    }
}

impl<'de> VariantAccess<'de> for Probe<'_> {
    type Error = Found;

    fn unit_variant(self) -> Result<(), Found> {
        Err(Found::default())
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, content: T) -> Result<T::Value, Found> {
        content.deserialize(self)
    }

    fn tuple_variant<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Found> {
        visitor.visit_seq(self)
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Found> {
        self.deserialize_struct("", fields, visitor)
    }
}
