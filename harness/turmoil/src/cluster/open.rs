//! The state of in-flight operations.

use ordalia::generator::Op;
use ordalia::node::{Body, NodeId};

/// An operation in progress.
pub(super) struct OpenOperation {
    /// The index of its invocation in the history, which names it in the trace.
    pub number: u64,
    pub node: NodeId,
    pub op: Op,
    pub request: Body,
    pub invoked_ns: u64,
}
