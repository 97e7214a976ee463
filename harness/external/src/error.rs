//! Connection errors that are not caused by the network.

use std::io::{self, ErrorKind};

use ordalia_store::record::{ACCESS_DENIED, CLIENT_ENDED, MALFORMED_RESPONSE};
use thiserror::Error;

/// A request failure that is not the network's fault. It is wrapped in an [`io::Error`].
#[derive(Debug, Error)]
pub(crate) enum ProtocolError {
    /// The target file specifies a request that can never succeed.
    #[error("{0}")]
    Impossible(String),
    /// The server requires credentials, or rejected the ones it was given.
    #[error("the server denied access: {0}; check the user, password or token in [client]")]
    Denied(String),
    /// One side rejected the other's certificate, or the server does not support TLS.
    #[error("[client.tls]: {0}")]
    Tls(String),
    /// A response does not match the protocol or the target file. The runner decides whether to blame the system under
    /// test or the test's configuration.
    #[error("{0}")]
    Malformed(String),
    #[error("the client program exited before responding")]
    ClientEnded,
}

impl ProtocolError {
    pub fn find_in(error: &io::Error) -> Option<&Self> {
        error.get_ref()?.downcast_ref()
    }

    /// Returns the error kind to record in the history.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Impossible(_) => "impossible-request",
            Self::Denied(_) | Self::Tls(_) => ACCESS_DENIED,
            Self::Malformed(_) => MALFORMED_RESPONSE,
            Self::ClientEnded => CLIENT_ENDED,
        }
    }
}

impl From<ProtocolError> for io::Error {
    fn from(error: ProtocolError) -> Self {
        Self::new(ErrorKind::InvalidData, error)
    }
}

pub(crate) fn impossible(why: impl Into<String>) -> io::Error {
    ProtocolError::Impossible(why.into()).into()
}

pub(crate) fn denied(why: impl Into<String>) -> io::Error {
    ProtocolError::Denied(why.into()).into()
}

pub(crate) fn malformed(why: impl Into<String>) -> io::Error {
    ProtocolError::Malformed(why.into()).into()
}
