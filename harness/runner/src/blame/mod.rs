//! Evidence of who has failed: the clients, the controller, or the nodes.
//!
//! # A finding about time needs a harness that worked
//! A missing answer looks the same whether the node hangs, the client gave up, or the controller did not run. So the runner
//! records its own stalls, and repeats requests that timed out with more time, after the history has ended.
//! The judge then replaces the findings about time that this explains by one unknown finding. It is a separate
//! step, so that a checker needs to know nothing about the harness, and it never touches safety.

pub(crate) mod audit;
mod interference;
pub(crate) mod stalls;
pub(crate) mod stopped;
pub(crate) mod timeouts;
mod unresponsive;
