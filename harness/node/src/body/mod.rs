//! The bodies of requests and replies exchanged between clients and nodes.
//!
//! # Request types are extensible
//! On the wire, a request is a type name plus fields, as in Maelstrom. Each node defines its own types, which
//! the driver parses once. Workloads depend only on type names, so adding a request affects no other crate.

mod fields;

use std::borrow::Cow;
use std::fmt;

use serde::de::value::{BorrowedStrDeserializer, MapDeserializer};
use serde::de::{DeserializeOwned, Error as _, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;
use thiserror::Error;

/// The field that names the type.
const TYPE: &str = "type";

/// A request or reply on the wire: a JSON object with a `type` field, such as `{"type": "read", "key": "x"}`.
///
/// The harness defines no request types. Clients and nodes declare their own serde types and convert them:
///
/// ```
/// # use ordalia_node::Body;
/// # use serde::{Deserialize, Serialize};
/// #[derive(Debug, PartialEq, Serialize, Deserialize)]
/// #[serde(tag = "type", rename_all = "snake_case")]
/// enum Request {
///     Read { key: String },
/// }
/// let body = Body::new(&Request::Read { key: "x".to_owned() });
/// assert_eq!(body.kind(), "read");
/// assert_eq!(body.read::<Request>().unwrap(), Request::Read { key: "x".to_owned() });
/// ```
#[derive(Clone, PartialEq, Eq)]
pub struct Body(Vec<Field>);

/// A name and its value. The first field of a body is its type; the others keep their order.
type Field = (Cow<'static, str>, Value);

/// The error for a body that does not have the expected form.
#[derive(Debug, Error)]
#[error(transparent)]
pub struct BodyError(#[from] serde_json::Error);

impl Body {
    /// Converts a typed request or reply to a body.
    ///
    /// # Panics
    /// Panics if `T` does not serialize to a JSON object with a `type` field, which indicates a bug in the
    /// declaration of `T`.
    pub fn new<T: Serialize + ?Sized>(typed: &T) -> Self {
        let body = typed.serialize(fields::Gather).and_then(Self::from_fields);
        body.expect("a request or reply must serialize to an object with a `type`")
    }

    /// Returns the `type` field, such as `read`.
    pub fn kind(&self) -> &str {
        self.0.first().and_then(|(_, kind)| kind.as_str()).unwrap_or_default()
    }

    /// Returns the value of the given field, or `None` if it is absent.
    pub fn get(&self, name: &str) -> Option<&Value> {
        self.0.iter().find(|(field, _)| field == name).map(|(_, value)| value)
    }

    /// Iterates over the values of all fields, including `type`.
    pub fn values(&self) -> impl Iterator<Item = &Value> {
        self.0.iter().map(|(_, value)| value)
    }

    /// Parses the body as a typed request or reply.
    ///
    /// # Errors
    /// Fails if the body cannot be deserialized as a `T`.
    pub fn read<T: DeserializeOwned>(&self) -> Result<T, BodyError> {
        let fields = self.0.iter().map(|(name, value)| (BorrowedStrDeserializer::new(name), value));
        Ok(T::deserialize(MapDeserializer::new(fields))?)
    }

    /// Moves the type to the front.
    fn from_fields(mut fields: Vec<Field>) -> Result<Self, serde_json::Error> {
        let position = fields.iter().position(|(name, _)| name == TYPE);
        let position = position.ok_or_else(|| serde_json::Error::missing_field(TYPE))?;
        if !fields[position].1.is_string() {
            return Err(serde_json::Error::custom("expected `type` to be a string"));
        }
        fields[..=position].rotate_right(1);
        Ok(Self(fields))
    }
}

impl Serialize for Body {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(name, value)| (name, value)))
    }
}

impl<'de> Deserialize<'de> for Body {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Fields;
        impl<'de> Visitor<'de> for Fields {
            type Value = Body;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object with a `type`")
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Body, A::Error> {
                let mut fields: Vec<Field> = Vec::with_capacity(map.size_hint().unwrap_or(4).min(64));
                while let Some(name) = map.next_key::<String>()? {
                    fields.push((name.into(), map.next_value()?));
                }
                Body::from_fields(fields).map_err(A::Error::custom)
            }
        }
        deserializer.deserialize_map(Fields)
    }
}

impl fmt::Display for Body {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&serde_json::to_string(self).map_err(|_| fmt::Error)?)
    }
}

impl fmt::Debug for Body {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
    #[serde(tag = "type", rename_all = "snake_case")]
    enum Request {
        Sync,
        Cas { key: String, from: Value, to: u8 },
    }

    fn parsed(text: &str) -> Result<Body, String> {
        serde_json::from_str(text).map_err(|error| error.to_string())
    }

    #[test]
    fn typed_values_and_bodies_convert_both_ways_and_fields_keep_their_order() {
        let cas = Request::Cas { key: "x".to_owned(), from: json!([1, {"b": null}]), to: 2 };
        for (typed, text) in [
            (Request::Sync, r#"{"type":"sync"}"#),
            (cas, r#"{"type":"cas","key":"x","from":[1,{"b":null}],"to":2}"#),
        ] {
            let body = Body::new(&typed);
            assert_eq!(body.to_string(), text);
            assert_eq!(parsed(text), Ok(body.clone()));
            assert_eq!(body.read::<Request>().unwrap(), typed);
        }
    }

    #[test]
    fn the_type_may_be_any_field_and_must_be_a_string() {
        let body = parsed(r#"{"key":"x","type":"read","path":"/"}"#).unwrap();
        assert_eq!(body.to_string(), r#"{"type":"read","key":"x","path":"/"}"#);
        assert_eq!((body.kind(), body.get("key"), body.get("value")), ("read", Some(&json!("x")), None));
        for (text, said) in [
            (r#"{"key":"x"}"#, "missing field `type`"),
            (r#"{"type":7}"#, "expected `type` to be a string"),
            ("[]", "expected an object with a `type`"),
        ] {
            let error = parsed(text).unwrap_err();
            assert!(error.contains(said), "{error}");
        }
    }

    #[test]
    fn errors_describe_the_problem() {
        for (text, said) in [
            (r#"{"type":"cas","key":"x","from":1}"#, "missing field `to`"),
            (r#"{"type":"cas","key":"x","from":1,"to":256}"#, "invalid value: integer `256`, expected u8"),
            (r#"{"type":"cas","key":"x","key":"y"}"#, "duplicate field `key`"),
            (r#"{"type":"fly"}"#, "unknown variant `fly`, expected `sync` or `cas`"),
        ] {
            assert_eq!(parsed(text).unwrap().read::<Request>().unwrap_err().to_string(), said);
        }
    }
}
