//! The state of a key, and the operations on it.

use super::text::PersistentString;
use crate::linearizable::ValueId;

/// The state of a key.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum KvState {
    /// The key holds a string.
    Text(PersistentString),
    /// The key holds a value that is not a string; nil if the key is missing.
    Other(ValueId),
}

/// A history value and the state it represents.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct KvValue {
    pub(super) id: ValueId,
    pub(super) held: KvState,
}

impl KvValue {
    /// The state that the value stands for.
    pub(crate) fn held(&self) -> &KvState {
        &self.held
    }
}

/// An operation on a key.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum KvOp {
    /// The key held the given value.
    Get(KvValue),
    /// The key was set to the given value.
    Put(KvValue),
    /// The given string was appended to a key that held a string or was absent.
    Append(PersistentString),
    /// The key held the first value and was set to the second.
    Cas(KvValue, KvValue),
    /// A cas from the first value to the second was rejected, so the key did not hold the first value.
    Refused(KvValue, KvValue),
    /// The key was deleted and now reads as the given value.
    Delete(KvValue),
    /// An operation found the key absent. An absent key reads as the given value.
    Missing(KvValue),
}
