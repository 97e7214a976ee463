//! The operations on a register.

use crate::linearizable::ValueId;

/// An operation on a register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum RegisterOp {
    /// The register held that value.
    Read(ValueId),
    /// The register holds that value afterwards.
    Write(ValueId),
    /// The register held the first value, and holds the second afterwards.
    Cas(ValueId, ValueId),
    /// A cas from the first to the second value was refused, so the register did not hold the first.
    Refused(ValueId, ValueId),
}
