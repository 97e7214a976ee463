//! What a model tells about the results that some order of operations may have.

/// An over-approximation of the results that are possible after any ordering of the recorded operations.
///
/// `allows` must return true for any operation that is legal after some subset of the recorded operations,
/// each applied once and in any order. It may also return true for other operations, at the cost of detecting
/// fewer violations this way.
pub trait ReachableResults<Op> {
    /// Returns whether the operation's result is possible.
    fn allows(&self, op: &Op) -> bool;

    /// Adds an operation that may have taken effect.
    fn note(&mut self, op: &Op);
}
