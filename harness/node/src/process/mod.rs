//! The type-erased interface that drivers use: a [`Program`] starts a [`Process`]. Neither has type
//! parameters, so the simulator and the host are compiled once rather than once per node type.
//!
//! [`program`] turns a [`Node`](crate::Node) into a program. Its messages and records pass through the driver
//! as boxed values ([`Payload`]), which are serialized to JSON only for sockets, files, and faults that
//! inspect them. Any other type that deterministically maps inputs to effects can also implement the two
//! traits.

mod payload;
mod shell;
mod timers;

use std::any::Any;
use std::convert::Infallible;
use std::fmt::Debug;

pub use payload::{Payload, Reply};
pub use shell::program;

use crate::byzantine::Behaviour;
use crate::{
    Body, EffectTypes, Env, ErrorReply, HttpCallError, Invariant, MessagePurpose, NodeConfig, NodeId,
    RecoveredState, ReplicaDump, RequestHandle, StartError, Status, Time, Topology,
};

/// The code that all nodes of a cluster run.
///
/// Each [`Payload`] and [`Request`] that a driver passes to a program or to its processes must come from the same program.
/// Otherwise they may panic.
pub trait Program: Sync {
    /// Returns the groups, links, fault model and external service for a cluster that runs this program.
    fn topology(&self) -> Topology;

    /// Returns the coverage points that at least one run must reach; see
    /// [`Node::POINTS`](crate::Node::POINTS).
    fn points(&self) -> &'static [&'static str];

    /// Returns the invariants over a cluster's processes.
    fn invariants(&self) -> Vec<Invariant<dyn Process>>;

    /// Starts a process, or restarts it from its durable state.
    ///
    /// # Errors
    /// Fails if the configuration is invalid, or if the durable state is damaged.
    fn start(
        &self,
        config: &NodeConfig,
        disk: &RecoveredState<Payload>,
        env: &mut Env,
        out: &mut Effects,
    ) -> Result<Box<dyn Process>, StartError>;

    /// Parses a client's request.
    ///
    /// # Errors
    /// Fails with the error to send to the client if the request is unsupported or malformed.
    fn read_request(&self, body: &Body) -> Result<Request, ErrorReply>;

    /// Parses a peer message.
    ///
    /// # Errors
    /// Fails if `json` is not a valid message for this program.
    fn read_message(&self, json: &str) -> serde_json::Result<Payload>;

    /// Parses a stored record.
    ///
    /// # Errors
    /// Fails if `json` is not a valid record for this program.
    fn read_record(&self, json: &str) -> serde_json::Result<Payload>;

    /// Classifies a message; see [`Node::purpose`](crate::Node::purpose).
    fn purpose(&self, message: &Payload) -> MessagePurpose;
}

/// One incarnation of a node, from startup until it crashes. It manages its own timers; the driver only
/// signals when one is due.
pub trait Process: Any {
    /// Handles one input, and appends its effects to `out`.
    fn step(&mut self, input: Input, env: &mut Env, out: &mut Effects);

    /// Returns the number of pending timers.
    fn timers(&self) -> usize;

    /// Returns the deadline and name of the next timer to fire. Ties go to the timer that was set first.
    fn next_timer(&self) -> Option<(Time, &dyn Debug)>;

    /// Returns the role, term and leader that the process reports.
    fn status(&self) -> Status;

    /// Returns the status, possibly without its extra fields; see
    /// [`Node::brief_status`](crate::Node::brief_status).
    fn brief_status(&self) -> Status;

    /// Returns the state machine and log length, if exposed; see [`Node::inspect`](crate::Node::inspect).
    fn inspect(&self) -> Option<ReplicaDump>;

    /// Returns the messages to send instead of `message` while Byzantine; see
    /// [`Node::falsify`](crate::Node::falsify).
    fn falsify(&self, behaviour: Behaviour, message: &Payload) -> Option<Vec<Payload>>;
}

/// A client's request, as parsed by [`Program::read_request`].
pub type Request = Box<dyn Any>;

/// An input to a [`Process`].
#[derive(Debug)]
pub enum Input {
    /// A peer's message arrived.
    Message {
        /// The peer that sent the message.
        from: NodeId,
        /// A message that a process of the same program sent, or that [`Program::read_message`] parsed.
        message: Payload,
    },
    /// A client's request arrived.
    Request {
        /// Identifies the request in the reply.
        handle: RequestHandle,
        /// The parsed request.
        request: Request,
    },
    /// The timer returned by [`Process::next_timer`] is due.
    Timer,
    /// An HTTP call completed.
    HttpReply {
        /// The id that the process assigned to the call.
        call: u64,
        /// The reply's HTTP status, or the error if no reply arrived.
        outcome: Result<u16, HttpCallError>,
    },
}

/// The type-erased effect types shared by every [`Process`]. There are no timer effects, because processes
/// manage their own timers.
#[derive(Debug)]
pub struct ErasedEffectTypes;

impl EffectTypes for ErasedEffectTypes {
    type Message = Payload;
    type Record = Payload;
    type Timer = Infallible;
    type Reply = Reply;
}

/// An effect emitted by a [`Process`].
pub type Effect = crate::Effect<ErasedEffectTypes>;

/// The list that a [`Process`] writes its effects to.
pub type Effects = crate::Effects<ErasedEffectTypes>;
