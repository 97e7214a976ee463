//! Evidence of who has failed: the clients, the controller, or the nodes.

pub(crate) mod audit;
mod interference;
pub(crate) mod stalls;
pub(crate) mod stopped;
pub(crate) mod timeouts;
mod unresponsive;
