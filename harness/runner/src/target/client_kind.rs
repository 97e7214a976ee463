//! Who turns the answers of a node into replies, and so who is to blame for one that cannot be read.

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
    /// A target file describes the requests, and what the answers mean.
    Described,
    /// A program of the user is the client. It may send a request to another node than the one that it was given.
    Program {
        /// The file with its standard error.
        stderr: PathBuf,
    },
}

impl ClientKind {
    /// What the user should look at if answers cannot be read, and none has shown that the clients work.
    pub fn remedy(&self) -> String {
        match self {
            Self::BuiltIn | Self::Protocol => "check that the program speaks this protocol".to_owned(),
            Self::Described => "compare the target file with this answer: `value` must point to the result, as in \
                                value = \"/value\", and [errors] must list the answers without one, such as `absent`"
                .to_owned(),
            Self::Program { stderr } => match log_tail(stderr, SHOWN_LINES).unwrap_or_default().join("\n    ") {
                lines if lines.is_empty() => "fix the client program; its standard error is empty".to_owned(),
                lines => format!("fix the client program; its standard error ends with:\n    {lines}"),
            },
        }
    }
}
