//! The state of a versioned register, and the operations on it.

use crate::linearizable::ValueId;

/// The value of the register and its version, or nothing.
pub type Versioned = Option<(ValueId, u64)>;

/// An operation on a versioned register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum VersionedOp {
    /// The register held this value and version.
    Read(Versioned),
    /// The register holds that value afterwards, with that version if one was returned.
    Write(ValueId, Option<u64>),
    /// The register had the first version, and holds the value afterwards, with that version if one was
    /// returned.
    Cas(u64, ValueId, Option<u64>),
    /// A cas was refused, so the register had another version.
    Refused(u64),
    /// A cas was executed, and wrote the value if the register had this version.
    Attempt(u64, ValueId),
}
