//! Identifies which component parses a node's responses, and is therefore responsible when one cannot be
//! parsed.

use std::path::PathBuf;

use crate::placement::{SHOWN_LINES, log_tail};

/// How the clients of a target talk to a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum ClientKind {
    /// The clients and the nodes are built from the same types.
    #[default]
    BuiltIn,
    /// The clients speak a fixed protocol with an external program.
    Protocol,
    /// A target file defines the requests and how to interpret the responses.
    Described,
    /// The client is a user-supplied program, which may send a request to a node other than its assigned
    /// node.
    Program {
        /// The file that captures the client program's standard error.
        stderr: PathBuf,
    },
}

impl ClientKind {
    /// Returns troubleshooting advice for when responses cannot be parsed and no earlier response has shown
    /// that the clients work.
    pub fn remedy(&self) -> String {
        match self {
            Self::BuiltIn | Self::Protocol => "check that the program speaks this protocol".to_owned(),
            Self::Described => {
                "compare the target file with this response: `value` must point to the result, as in \
                 value = \"/value\", and responses without a result must be listed in [errors], for \
                 example under `absent`"
                    .to_owned()
            }
            Self::Program { stderr } => {
                match log_tail(stderr, SHOWN_LINES).unwrap_or_default().join("\n    ") {
                    lines if lines.is_empty() => {
                        "fix the client program; its standard error is empty".to_owned()
                    }
                    lines => format!("fix the client program; its standard error ends with:\n    {lines}"),
                }
            }
        }
    }
}

/// The request types whose timeout a client program survives. Others may leave it holding a lock, a session or a message that
/// the workload does not know about.
pub const STATELESS_REQUESTS: [&str; 9] =
    ["add", "cas", "delete", "enqueue", "read", "scan", "send", "txn", "write"];
