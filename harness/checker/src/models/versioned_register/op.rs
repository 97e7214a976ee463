//! The state of a versioned register, and the operations on it.

use crate::linearizable::ValueId;

/// The register's value and version, or `None` if it is empty.
pub type VersionedRegisterState = Option<(ValueId, u64)>;

/// An operation on a versioned register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum VersionedOp {
    /// The register held this value and version.
    Read(VersionedRegisterState),
    /// The register was set to the given value. Includes the new version if one was returned.
    Write(ValueId, Option<u64>),
    /// The register had the expected version and was set to the given value. Includes the new version if one
    /// was returned.
    Cas(u64, ValueId, Option<u64>),
    /// A cas was rejected, so the register had a different version.
    Refused(u64),
    /// A cas was executed, and wrote the value if the register had this version.
    Attempt(u64, ValueId),
}
