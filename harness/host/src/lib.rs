//! Runs an [`ordalia_node::Node`] as a real process, with TCP, timers and durable storage. This crate also
//! provides a [`client`] for sending requests to the node.
//!
//! This crate is internal to Ordalia, and its API may change in any release. Depend on `ordalia` instead.
//!
//! A single thread does all the work, because system calls and context switches are the bottleneck on a busy
//! node. The *network* accepts connections and reads, parses and writes lines. The *core* runs once all ready
//! sockets have been read. It steps the node for each pending input, makes all persisted records durable with
//! one fsync, and then executes the effects that follow them (group commit). More inputs arrive during the
//! fsync, so batches grow with the load. The host guarantees that an effect is executed only after all
//! records persisted before it are durable.
//!
//! A failed write or fsync terminates the node, because its durable state is unknown from that point on.

mod assertions;
pub mod client;
mod clock;
mod connect;
mod driver;
mod error;
mod faults;
mod host;
mod http;
mod inbox;
mod network;
mod node_events;
mod orders;
mod settings;
pub mod storage;
#[doc(hidden)]
pub mod testing;
mod throttle;

pub use error::HostError;
pub use faults::HostFault;
pub use host::{Host, run, run_program, runtime};
pub use node_events::monotonic_ns;
pub use settings::HostSettings;
