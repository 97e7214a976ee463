//! What a model tells about the results that some order of operations may have.

/// The results that are possible after the noted operations: at least all that some order of them allows.
///
/// The contract: if an operation is legal after some of the noted operations, each applied once and in any
/// order, then `allows` returns true. It may also return true for others; then fewer violations are found
/// this way.
pub trait Reachable<Op> {
    /// Whether this result is possible.
    fn allows(&self, op: &Op) -> bool;

    /// Adds an operation that may have taken effect.
    fn note(&mut self, op: &Op);
}
