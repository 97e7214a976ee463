//! Why a proxied connection is closed.

/// Why a connection ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CloseReason {
    /// The sender closed the connection gracefully, and all its data was delivered.
    Closed,
    /// One side reset the connection, so the other side is reset too.
    Broken,
    /// The rule resets connections.
    Rejected,
    /// The sender is reset, and the receiver gets the held requests later.
    Abandoned,
    /// The receiver could not be reached.
    Unreachable,
    /// The network was dropped.
    Shutdown,
}
