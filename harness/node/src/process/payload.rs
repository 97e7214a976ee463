//! Messages, records and replies whose types the driver does not know.

use std::any::{Any, type_name};
use std::fmt::{self, Debug};
use std::mem::discriminant;

use serde::Serialize;

use crate::{Body, RecoveredState};

/// A type-erased message or record. `Debug` delegates to the inner value.
pub struct Payload(Box<dyn AnyPayload>);

trait AnyPayload: Any + Debug + Send {
    fn duplicate(&self) -> Payload;
    fn write_json(&self, bytes: &mut Vec<u8>) -> serde_json::Result<()>;
    fn has_variant_of(&self, other: &Payload) -> bool;
}

/// The place of a value. It is empty only while it is one of the [`SpareBoxes`].
struct Slot<T>(Option<T>);

const OCCUPIED: &str = "a payload has a value";

impl<T> Slot<T> {
    fn value(&self) -> &T {
        self.0.as_ref().expect(OCCUPIED)
    }
}

impl<T: Debug> Debug for Slot<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.value().fmt(f)
    }
}

impl<T: Any + Clone + Debug + Send + Serialize> AnyPayload for Slot<T> {
    fn duplicate(&self) -> Payload {
        Payload::new(self.value().clone())
    }

    fn write_json(&self, bytes: &mut Vec<u8>) -> serde_json::Result<()> {
        serde_json::to_writer(bytes, self.value())
    }

    fn has_variant_of(&self, other: &Payload) -> bool {
        discriminant(self.value()) == discriminant(other.get())
    }
}

/// The boxes of received messages. Most nodes send about as many messages as they receive, so they rarely have to allocate one.
pub(super) struct SpareBoxes<T>(Vec<Box<Slot<T>>>);

/// The most boxes that are kept. A node that only receives would collect them without end.
const MAX_SPARE_BOXES: usize = 64;

impl<T: Any + Clone + Debug + Send + Serialize> SpareBoxes<T> {
    pub(super) fn new() -> Self {
        Self(Vec::new())
    }

    /// Like [`Payload::new`].
    #[inline]
    pub(super) fn wrap(&mut self, value: T) -> Payload {
        let mut slot = self.0.pop().unwrap_or_else(|| Box::new(Slot(None)));
        slot.0.get_or_insert(value);
        Payload(slot)
    }

    /// Like [`Payload::take`].
    #[inline]
    pub(super) fn take(&mut self, payload: Payload) -> T {
        let mut slot = payload.into_slot::<T>();
        let value = slot.0.take().expect(OCCUPIED);
        if self.0.len() < MAX_SPARE_BOXES {
            self.0.push(slot);
        }
        value
    }
}

impl Payload {
    /// Boxes a message or a record.
    pub fn new<T: Any + Clone + Debug + Send + Serialize>(value: T) -> Self {
        Self(Box::new(Slot(Some(value))))
    }

    /// Borrows the value.
    ///
    /// # Panics
    /// Panics if the value is not a `T`.
    pub fn get<T: Any>(&self) -> &T {
        let any: &dyn Any = &*self.0;
        any.downcast_ref::<Slot<T>>().unwrap_or_else(|| wrong_type(type_name::<T>())).value()
    }

    /// Unboxes the value.
    ///
    /// # Panics
    /// Panics if the value is not a `T`.
    pub fn take<T: Any>(self) -> T {
        self.into_slot().0.expect(OCCUPIED)
    }

    fn into_slot<T: Any>(self) -> Box<Slot<T>> {
        let any: Box<dyn Any> = self.0;
        any.downcast().unwrap_or_else(|_| wrong_type(type_name::<T>()))
    }

    /// Appends the value as JSON.
    ///
    /// # Errors
    /// Fails if the value cannot be represented as JSON, such as a map whose keys are lists. Partial output
    /// may have been written.
    pub fn write_json(&self, bytes: &mut Vec<u8>) -> serde_json::Result<()> {
        self.0.write_json(bytes)
    }

    /// Serializes the value as JSON. Returns an empty vector if serialization fails.
    pub fn json(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(128);
        self.write_json(&mut bytes).map_or_else(|_| Vec::new(), |()| bytes)
    }

    /// Whether two values of one enum are the same variant.
    pub(crate) fn has_variant_of(&self, other: &Self) -> bool {
        self.0.has_variant_of(other)
    }
}

impl Clone for Payload {
    fn clone(&self) -> Self {
        self.0.duplicate()
    }
}

impl Debug for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl RecoveredState<Payload> {
    /// Returns a copy of the durable state with typed records.
    ///
    /// # Panics
    /// Panics if a record is not an `R`.
    pub fn typed<R: Any + Clone>(&self) -> RecoveredState<R> {
        let records = self.records.iter().map(|record| record.get::<R>().clone()).collect();
        RecoveredState { snapshot: self.snapshot.clone(), records }
    }
}

/// A type-erased reply. `Debug` delegates to the inner value.
pub struct Reply(Box<dyn AnyReply>);

trait AnyReply: Debug {
    fn body(&self) -> Body;
}

impl<T: Debug + Serialize> AnyReply for T {
    fn body(&self) -> Body {
        Body::new(self)
    }
}

impl Reply {
    /// Boxes a reply.
    pub fn new(value: impl Debug + Serialize + 'static) -> Self {
        Self(Box::new(value))
    }

    /// Returns the body that the client receives.
    ///
    /// # Panics
    /// Panics if the reply does not serialize to a JSON object with a `type` field.
    pub fn body(&self) -> Body {
        self.0.body()
    }
}

impl Debug for Reply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

pub(super) fn unbox<T: Any>(value: Box<dyn Any>) -> T {
    *value.downcast().unwrap_or_else(|_| wrong_type(type_name::<T>()))
}

#[cold]
fn wrong_type(expected: &str) -> ! {
    panic!("expected a {expected}, found a value from a different program")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_payload_behaves_like_its_value() {
        let payload = Payload::new(Some(7_u8));
        assert_eq!((format!("{payload:?}"), payload.json()), ("Some(7)".to_owned(), b"7".to_vec()));
        assert!(payload.has_variant_of(&Payload::new(Some(8_u8))));
        assert!(!payload.has_variant_of(&Payload::new(None::<u8>)));
        assert_eq!(payload.clone().take::<Option<u8>>(), *payload.get::<Option<u8>>());
    }

    #[test]
    fn a_limited_number_of_boxes_is_used_again() {
        let mut spare = SpareBoxes::<usize>::new();
        for number in 0..2 * MAX_SPARE_BOXES {
            assert_eq!(spare.take(Payload::new(number)), number);
        }
        let payload = spare.wrap(7);
        assert_eq!((payload.get::<usize>(), spare.0.len()), (&7, MAX_SPARE_BOXES - 1));
    }

    #[test]
    #[should_panic(expected = "expected a u16, found a value from a different program")]
    fn a_payload_of_another_type_is_a_mistake_of_the_driver() {
        Payload::new(7_u8).take::<u16>();
    }
}
