//! Conformance tests for the drivers of a [`Node`](ordalia_node::Node): scenarios that run with each driver.
//!
//! Results of the simulator are valid for real runs only if both drivers behave the same. So a [`ScriptedNode`], which
//! carries out the actions in its inputs, runs with both: [`HostDriver`] is the driver of `ordalia-host` with a disk in
//! memory, [`SimDriver`] is `ordalia-sim`. Both use the same virtual time: a write takes [`SYNC`], a start takes
//! [`BOOT`]. The effects of a node are recorded as lines of text, which the [scenarios](scenarios::scenarios) compare
//! with the expected ones. Another test compares the two drivers with random scripts.
//!
//! These differences are intended, so no scenario depends on them:
//! - A host handles at most 1024 inputs in a batch, and at most 16 Ki inputs wait. The simulator has no limits.
//! - Timers of a host may be late. Those of the simulator are exact.
//! - A host handles a request for the status like any other input, so it may wait for the disk. The simulator reads
//!   the status of a node at any time.
//! - A host writes traces to its log when it carries out a batch. The simulator keeps their order with messages.
//! - A simulated process accepts messages after its recovery. A host accepts connections earlier, and their messages
//!   wait.
//! - A host treats a flipped bit in the last record of a log as a torn write, and removes the record. The simulator
//!   detects all damage.
//! - A host may reuse the numbers of handles after a restart. The simulator never does. A node that keeps handles over
//!   a restart breaks its contract, and may answer the wrong request in a host.

mod driver;
mod drivers;
mod random;
pub mod scenarios;
mod scripted_node;
mod suite;

pub use driver::{BOOT, SYNC, Setup, TestDriver, config_of, durable, http_call, node_event, replied, sent};
pub use drivers::{HostDriver, SimDriver};
pub use scripted_node::{Action, Request, Script, ScriptMessage, ScriptedNode};
