//! The error type of the target traits.

use std::error::Error;
use std::io;
use std::time::Duration;

use ordalia_node::BoxError;

/// Why a system under test could not be configured, started, queried or controlled.
///
/// The message includes the cause, so print it with `{}` and do not append the chain of sources. The underlying error
/// is available from [`Error::source`].
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TargetError {
    /// The target's description or options are invalid, or do not support the requested test.
    #[error("{0}")]
    Config(String),
    /// A required program is not installed or not usable.
    #[error("{0}")]
    NotInstalled(String),
    /// A node, host or service is down, unreachable or not ready.
    #[error("{0}")]
    Unavailable(String),
    /// A node or program sent an unexpected response.
    #[error("{0}")]
    Protocol(String),
    /// A command failed, or did not have the intended effect.
    #[error("{0}")]
    Command(String),
    /// A request timed out after this duration.
    #[error("no response within {0:?}")]
    Timeout(Duration),
    /// An I/O operation failed.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// An underlying error with added context. See [`TargetError::caused`].
    #[error("{message}")]
    Caused {
        /// The complete message, including the source's message.
        message: String,
        /// The underlying error.
        source: BoxError,
    },
    /// An error of another type, for example from a client library.
    #[error("{0}")]
    Other(#[source] BoxError),
}

impl TargetError {
    /// Adds context to an error. `message` should include the message of `source`.
    pub fn caused(message: String, source: impl Error + Send + Sync + 'static) -> Self {
        Self::Caused { message, source: Box::new(source) }
    }

    /// Wraps an error without changing its message.
    pub fn other(source: impl Error + Send + Sync + 'static) -> Self {
        Self::Other(Box::new(source))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::RunError;
    use crate::placement::PlacementError;

    fn refused() -> io::Error {
        io::Error::new(io::ErrorKind::ConnectionRefused, "refused")
    }

    fn io_kind(error: &(dyn Error + 'static)) -> Option<io::ErrorKind> {
        error.downcast_ref().map(io::Error::kind).or_else(|| io_kind(error.source()?))
    }

    #[test]
    fn wrapping_preserves_message_and_source() {
        for error in [TargetError::from(refused()), TargetError::other(refused())] {
            assert_eq!(error.to_string(), "refused");
            assert_eq!(io_kind(&error), Some(io::ErrorKind::ConnectionRefused));
        }
    }

    #[test]
    fn source_is_reachable_from_run_error() {
        let why = || TargetError::caused("setup: refused".to_owned(), refused());
        let placed = RunError::from(PlacementError::Failed { place: "db1".to_owned(), why: why() });
        for (error, text) in [(RunError::Target(why()), "setup: refused"), (placed, "db1: setup: refused")] {
            assert_eq!(error.to_string(), text);
            assert_eq!(io_kind(&error), Some(io::ErrorKind::ConnectionRefused));
        }
    }
}
