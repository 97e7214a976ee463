//! Network proxy errors.

use std::io;

use ordalia_node::NodeId;
use thiserror::Error;

use crate::network::proxy::RuleError;

/// A network proxy error. An error on an individual connection only closes that connection.
#[derive(Debug, Error)]
pub enum ProxyError {
    /// The proxy was not started in a tokio runtime.
    #[error("the network proxy must be started in a tokio runtime")]
    NoRuntime,
    /// A node is listed twice.
    #[error("expected each node once, found {0} twice")]
    Duplicate(NodeId),
    /// No listener could be opened.
    #[error("cannot listen on 127.0.0.1 for the link from {from} to {to}: {source}")]
    Listen {
        /// The sending node.
        from: NodeId,
        /// The receiving node.
        to: NodeId,
        /// The underlying OS error.
        source: io::Error,
    },
    /// There is no such link.
    #[error("there is no link from {from} to {to}")]
    UnknownLink {
        /// The sending node.
        from: NodeId,
        /// The receiving node.
        to: NodeId,
    },
    /// There is no such node.
    #[error("there is no node {0} in this network")]
    UnknownNode(NodeId),
    /// The rule is invalid.
    #[error("the rule for the link from {from} to {to} is invalid: {source}")]
    Rule {
        /// The sending node.
        from: NodeId,
        /// The receiving node.
        to: NodeId,
        /// The invalid field.
        source: RuleError,
    },
}
