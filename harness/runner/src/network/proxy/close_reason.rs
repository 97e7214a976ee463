//! Why a proxied connection is closed.

/// Why a connection ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CloseReason {
    /// The sender closed the connection gracefully, and all its data was delivered.
    Closed,
    /// One side reset the connection, so the other side is reset too.
    Broken,
    /// The link's rule rejects connections, or a reset was requested explicitly.
    Rejected,
    /// The sender is reset, and the receiver gets the held requests later.
    Abandoned,
    /// The receiver could not be reached.
    Unreachable,
    /// The network is shutting down, because its `Proxies` handle was dropped.
    Shutdown,
}
