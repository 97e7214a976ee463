//! The interface for a program under test: a state machine that performs no I/O.
//!
//! The `ordalia-node` package is internal. Depend on `ordalia`, and use this API as `ordalia::node`.
//!
//! A [`Node`] handles one [`Input`] at a time (a peer message, a client request or a timer) and emits
//! [`Effects`] (send, reply, set a timer, persist). Time and randomness come only from [`Env`]. A driver
//! performs the I/O: either `ordalia-host`, with sockets, files and fsync in a real process, or the
//! simulator, in virtual time. The same node runs unchanged in both.
//!
//! The driver enforces one storage rule for all nodes: *an effect is executed only once all previously
//! persisted records are durable*. See [`Effects::persist`].
//!
//! Requests and replies are sent as a [`Body`], a Maelstrom-style JSON object with a `type` field. Each node
//! defines its own serde types for them ([`Node::Request`], [`Node::Reply`]).
//!
//! Drivers run a node as a type-erased [`process::Process`].
//!
//! This crate does not use sockets, files, clocks or threads.

pub mod assertion;
mod assumptions;
mod body;
pub mod byzantine;
mod claim;
mod declared;
mod distribution;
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
#[doc(hidden)]
pub mod process;
mod status;
mod topology;
#[doc(hidden)]
pub mod wire;

pub use assertion::{Assertion, AssertionEvent, Assertions};
pub use assumptions::{
    ByzantineTolerance, CrashLimit, CrashModel, FailureMode, LinkModel, SystemAssumptions, TimingModel,
};
pub use body::{Body, BodyError};
pub use claim::{Claim, ExpectedFailure, MessagePurpose, TheoreticalCost};
pub use declared::{Bug, PlantedBugs, concat};
pub use distribution::{OptionDistribution, OptionDistributionError};
pub use effects::{Effect, EffectTypes, Effects};
pub use env::{Env, Time};
pub use error::{BoxError, ErrorCode, ErrorReply};
pub use event::{NodeEvent, NodeEventKind};
pub use external_service::{ExternalService, ExternalServiceReply, HttpCallError};
pub use fault_model::{FaultModel, FaultTrigger};
pub use group::NodeGroup;
pub use id::{NodeId, NodeIdError};
pub use info::{BugInfo, DeclaredOption, NodeInfo, OptionInfo, TargetDeclaration};
pub use invariant::{GlobalClusterState, Invariant, InvariantInfo, InvariantViolation};
pub use key::Key;
pub use membership::ReconfigureRequest;
pub use message_types::MessageTypes;
pub use node::{
    ClusterSizeError, Input, Node, NodeConfig, RecoveredState, RequestHandle, StartError, at_least,
};
pub use serde_json::Value;
pub use status::{ReplicaDump, Status};
pub use topology::{ExternalServiceFactory, Topology};
