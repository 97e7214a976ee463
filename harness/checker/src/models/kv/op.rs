//! The state of a key, and the operations on it.

use super::text::Text;
use crate::linearizable::ValueId;

/// The state of a key.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Held {
    /// The key holds a string.
    Text(Text),
    /// The key holds a value that is not a string; nil if the key is missing.
    Other(ValueId),
}

/// A value from the history, and the state that it stands for.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Datum {
    pub(super) id: ValueId,
    pub(super) held: Held,
}

impl Datum {
    /// The state that the value stands for.
    pub(crate) fn held(&self) -> &Held {
        &self.held
    }
}

/// An operation on a key.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum KvOp {
    /// The key held that value.
    Get(Datum),
    /// The key holds that value afterwards.
    Put(Datum),
    /// The key held a string or was missing, and has this string at its end afterwards.
    Append(Text),
    /// The key held the first value, and holds the second afterwards.
    Cas(Datum, Datum),
    /// A cas from the first to the second was refused, so the key did not hold the first.
    Refused(Datum, Datum),
    /// The key is missing afterwards, and reads as this value.
    Delete(Datum),
    /// An operation found the key missing, which reads as this value.
    Missing(Datum),
}
