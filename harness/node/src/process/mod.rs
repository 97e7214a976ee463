//! What drivers run: a [`Process`] that a [`Program`] starts. Neither has type parameters, so the simulator and the
//! host are compiled once, not once for each type of node.
//!
//! [`program`] turns a [`Node`](crate::Node) into a program. Its messages and records pass through the driver as boxed
//! values ([`Payload`]), which become JSON only for a socket, a file, or a fault that looks at their text. Anything else
//! that takes inputs and writes effects deterministically can implement the two traits too.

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
    Body, Emits, Env, HttpCallError, Inspection, Invariant, NodeConfig, NodeId, Purpose, Recovered, Refusal,
    StartError, Status, Ticket, Time, Topology,
};

/// The code that all nodes of a cluster run.
///
/// Each [`Payload`] and [`Request`] that a driver passes to a program or to its processes must come from the same program.
/// Otherwise they may panic.
pub trait Program: Sync {
    /// The groups, links, fault model and external service of a cluster that runs this program.
    fn topology(&self) -> Topology;

    /// The coverage points that some run must reach; see [`Node::POINTS`](crate::Node::POINTS).
    fn points(&self) -> &'static [&'static str];

    /// The invariants over the processes of one cluster.
    fn invariants(&self) -> Vec<Invariant<dyn Process>>;

    /// Starts a process, or restarts it from its durable state.
    ///
    /// # Errors
    /// Fails if the configuration is invalid, or if the durable state is damaged.
    fn start(
        &self,
        config: &NodeConfig,
        disk: &Recovered<Payload>,
        env: &mut Env,
        out: &mut Effects,
    ) -> Result<Box<dyn Process>, StartError>;

    /// Parses the request of a client.
    ///
    /// # Errors
    /// Fails with the refusal for the client if the request is not supported or malformed.
    fn read_request(&self, body: &Body) -> Result<Request, Refusal>;

    /// Parses a message between nodes.
    ///
    /// # Errors
    /// Fails if the text is not a message of this program.
    fn read_message(&self, json: &str) -> serde_json::Result<Payload>;

    /// Parses a stored record.
    ///
    /// # Errors
    /// Fails if the text is not a record of this program.
    fn read_record(&self, json: &str) -> serde_json::Result<Payload>;

    /// Classifies a message; see [`Node::purpose`](crate::Node::purpose).
    fn purpose(&self, message: &Payload) -> Purpose;
}

/// One incarnation of a node, from its start to its crash. It keeps its own timers; the driver only says when one is due.
pub trait Process: Any {
    /// Handles one input, and appends its effects to `out`.
    fn step(&mut self, input: Input, env: &mut Env, out: &mut Effects);

    /// The number of timers that are set.
    fn timers(&self) -> usize;

    /// The deadline and the name of the timer that fires next. Of equal deadlines, the one that was set first is next.
    fn next_timer(&self) -> Option<(Time, &dyn Debug)>;

    /// The role, term and leader that the process reports.
    fn status(&self) -> Status;

    /// The status, possibly without its fields; see [`Node::brief_status`](crate::Node::brief_status).
    fn brief_status(&self) -> Status;

    /// The state machine and the length of the log, if the process shows them; see [`Node::inspect`](crate::Node::inspect).
    fn inspect(&self) -> Option<Inspection>;

    /// The messages to send instead of `message` while Byzantine; see [`Node::falsify`](crate::Node::falsify).
    fn falsify(&self, behaviour: Behaviour, message: &Payload) -> Option<Vec<Payload>>;
}

/// A client's request, as [`Program::read_request`] has parsed it.
pub type Request = Box<dyn Any>;

/// An input of a [`Process`].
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
        ticket: Ticket,
        /// The parsed request.
        request: Request,
    },
    /// The timer of [`Process::next_timer`] is due.
    Timer,
    /// An HTTP call has ended.
    HttpReply {
        /// The number that the process gave to the call.
        call: u64,
        /// The HTTP status of the reply, or why there is none.
        outcome: Result<u16, HttpCallError>,
    },
}

/// The types in the effects of every [`Process`]. There are no effects for timers, because a process keeps its own.
#[derive(Debug)]
pub struct Erased;

impl Emits for Erased {
    type Message = Payload;
    type Record = Payload;
    type Timer = Infallible;
    type Reply = Reply;
}

/// An effect of a [`Process`].
pub type Effect = crate::Effect<Erased>;

/// The list that a [`Process`] writes its effects to.
pub type Effects = crate::Effects<Erased>;
