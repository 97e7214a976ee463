//! The interface of a program under test: a state machine that does no I/O.
//!
//! A [`Node`] takes one [`Input`] at a time (a peer's message, a client's request, a timer) and
//! writes [`Effects`] (send, reply, set a timer, persist). Time and randomness come only from [`Env`].
//! A driver does the I/O: `ordalia-host` with sockets, files and fsync in a real process, or the simulator in
//! virtual time. The same node runs in both, unchanged.
//!
//! Storage has one rule, which the driver enforces for all nodes: *an effect is carried out only when all records
//! that were persisted before it are durable*. See [`Effects::persist`].
//!
//! Requests and replies are sent as a [`Body`], Maelstrom's JSON object with a `type`. Each node defines its own serde
//! types for them ([`Node::Request`], [`Node::Reply`]).
//!
//! Drivers do not know the type of the node. They run it as a [`process::Process`].
//!
//! This crate uses no sockets, files, clocks or threads.

pub mod assertion;
mod assumptions;
mod body;
pub mod byzantine;
mod claim;
mod declared;
mod draw;
mod effects;
mod env;
mod error;
mod event;
mod external_service;
mod fault_model;
mod group;
mod id;
mod info;
mod invariant;
mod key;
mod membership;
mod message_types;
mod named;
mod node;
pub mod process;
mod status;
mod topology;
pub mod wire;

pub use assertion::{Asserted, Assertion, Assertions};
pub use assumptions::{Assumptions, ByzantineNodes, CrashLimit, Crashes, Hazard, Links, Timing};
pub use body::{Body, BodyError};
pub use claim::{Beyond, Claim, Purpose, Theory};
pub use declared::{Bug, Bugs, concat};
pub use draw::{Draw, DrawError};
pub use effects::{Effect, Effects, Emits};
pub use env::{Env, Time};
pub use error::{BoxError, ErrorCode, Refusal};
pub use event::{NodeEvent, NodeEventKind};
pub use external_service::{ExternalService, HttpCallError, ServiceReply};
pub use fault_model::{FaultModel, Trigger};
pub use group::Group;
pub use id::{NodeId, NodeIdError};
pub use info::{BugInfo, Declaration, DeclaredOption, NodeInfo, OptionInfo};
pub use invariant::{Cluster, Invariant, InvariantInfo, Violation};
pub use key::Key;
pub use membership::Reconfigure;
pub use message_types::MessageTypes;
pub use node::{Input, Node, NodeConfig, Recovered, SizeError, StartError, Ticket, at_least};
pub use serde_json::Value;
pub use status::{Inspection, Status};
pub use topology::{MakeExternalService, Topology};
