//! The operations on a register.

use crate::linearizable::ValueId;

/// An operation on a register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum RegisterOp {
    /// The register held the given value.
    Read(ValueId),
    /// The register was set to the given value.
    Write(ValueId),
    /// The register held the first value and was set to the second.
    Cas(ValueId, ValueId),
    /// A cas from the first value to the second was rejected, so the register did not hold the first value.
    Refused(ValueId, ValueId),
}
