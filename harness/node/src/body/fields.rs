//! A serializer that preserves the declaration order of a value's fields, which a `serde_json::Map` would
//! sort.

use std::borrow::Cow;

use serde::ser::{Error as _, Impossible, SerializeMap, SerializeStruct};
use serde::{Serialize, Serializer};
use serde_json::{Error, Value};

use super::Field;

/// Collects the fields of an object; everything else is an error.
pub(super) struct Gather;

/// The fields collected so far.
pub(super) struct Fields(Vec<Field>);

fn value<T: Serialize + ?Sized>(value: &T) -> Result<Value, Error> {
    value.serialize(serde_json::value::Serializer)
}

impl SerializeStruct for Fields {
    type Ok = Vec<Field>;
    type Error = Error;

    fn serialize_field<T: Serialize + ?Sized>(&mut self, name: &'static str, field: &T) -> Result<(), Error> {
        self.0.push((Cow::Borrowed(name), value(field)?));
        Ok(())
    }

    fn end(self) -> Result<Vec<Field>, Error> {
        Ok(self.0)
    }
}

impl SerializeMap for Fields {
    type Ok = Vec<Field>;
    type Error = Error;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, name: &T) -> Result<(), Error> {
        let Value::String(name) = value(name)? else { return Err(refuse()) };
        self.0.push((Cow::Owned(name), Value::Null));
        Ok(())
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, field: &T) -> Result<(), Error> {
        if let Some((_, last)) = self.0.last_mut() {
            *last = value(field)?;
        }
        Ok(())
    }

    fn end(self) -> Result<Vec<Field>, Error> {
        Ok(self.0)
    }
}

fn refuse() -> Error {
    Error::custom("expected an object")
}

/// The functions of a serializer for values that are not objects.
macro_rules! refuse {
    ($($name:ident($($argument:ty),*) -> $ok:ty;)*) => {
        $(fn $name(self, $(_: $argument),*) -> Result<$ok, Error> { Err(refuse()) })*
    };
}

type Name = &'static str;
type None = Impossible<Vec<Field>, Error>;

impl Serializer for Gather {
    type Ok = Vec<Field>;
    type Error = Error;
    type SerializeSeq = None;
    type SerializeTuple = None;
    type SerializeTupleStruct = None;
    type SerializeTupleVariant = None;
    type SerializeStructVariant = None;
    type SerializeMap = Fields;
    type SerializeStruct = Fields;

    fn serialize_struct(self, _: Name, length: usize) -> Result<Fields, Error> {
        Ok(Fields(Vec::with_capacity(length)))
    }

    fn serialize_map(self, length: Option<usize>) -> Result<Fields, Error> {
        Ok(Fields(Vec::with_capacity(length.unwrap_or(4))))
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _: Name,
        inner: &T,
    ) -> Result<Vec<Field>, Error> {
        inner.serialize(self)
    }

    fn serialize_some<T: Serialize + ?Sized>(self, inner: &T) -> Result<Vec<Field>, Error> {
        inner.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: Name,
        _: u32,
        _: Name,
        _: &T,
    ) -> Result<Vec<Field>, Error> {
        Err(refuse())
    }

    refuse! {
        serialize_bool(bool) -> Vec<Field>;
        serialize_i8(i8) -> Vec<Field>;
        serialize_i16(i16) -> Vec<Field>;
        serialize_i32(i32) -> Vec<Field>;
        serialize_i64(i64) -> Vec<Field>;
        serialize_u8(u8) -> Vec<Field>;
        serialize_u16(u16) -> Vec<Field>;
        serialize_u32(u32) -> Vec<Field>;
        serialize_u64(u64) -> Vec<Field>;
        serialize_f32(f32) -> Vec<Field>;
        serialize_f64(f64) -> Vec<Field>;
        serialize_char(char) -> Vec<Field>;
        serialize_str(&str) -> Vec<Field>;
        serialize_bytes(&[u8]) -> Vec<Field>;
        serialize_none() -> Vec<Field>;
        serialize_unit() -> Vec<Field>;
        serialize_unit_struct(Name) -> Vec<Field>;
        serialize_unit_variant(Name, u32, Name) -> Vec<Field>;
        serialize_seq(Option<usize>) -> None;
        serialize_tuple(usize) -> None;
        serialize_tuple_struct(Name, usize) -> None;
        serialize_tuple_variant(Name, u32, Name, usize) -> None;
        serialize_struct_variant(Name, u32, Name, usize) -> None;
    }
}
