//! Collects evidence for attributing a failure to the clients, the controller or the nodes.
//!
//! # Timing findings require a healthy harness
//! A missing response looks the same whether the node hung, the client gave up or the controller stalled. The
//! runner therefore records its own stalls and, after the history ends, retries timed-out requests with a
//! longer timeout. The judge replaces any timing findings that this evidence explains with a single unknown
//! finding. This is a separate step, so checkers need no knowledge of the harness, and it never affects
//! safety findings.

pub(crate) mod audit;
mod interference;
pub(crate) mod stalls;
pub(crate) mod stopped;
pub(crate) mod timeouts;
mod unresponsive;
