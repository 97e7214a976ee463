//! The effects of a node: what the driver does for it.
//!
//! # A record is durable without a call to fsync
//! All effects after `Effects::persist` wait for its record. Nothing waits for the record of `Effects::write_behind`. So a
//! node cannot forget an fsync by accident, and planting that bug changes a single word.
//!
//! # A core writes the same effects as a node
//! Any type that names its messages, records, timers and replies (`Emits`) can write `Effects`. So a consensus algorithm, and
//! the service that embeds it, need no effects of their own. The embedding node takes them over with `Effects::embed`, which
//! keeps their order and the rule about durable records. Options and bugs work in the same way: a core reads its part of the
//! configuration, and the node adds the options and bugs of the core to its own.

use std::fmt::Debug;
use std::time::Duration;

use crate::{ErrorCode, Node, NodeEvent, NodeId, Refusal, Ticket, Value};

/// The types in the effects of a node. Every [`Node`] has them. A core that nodes embed has its own, and
/// writes [`Effects`] like a node. The node adds them to its own with [`Effects::embed`].
pub trait Emits {
    /// A message to a peer.
    type Message: Debug;
    /// A record in durable storage.
    type Record: Debug;
    /// The name of a timer.
    type Timer: Debug;
    /// A reply to a client.
    type Reply: Debug;
}

impl<N: Node> Emits for N {
    type Message = N::Message;
    type Record = N::Record;
    type Timer = N::Timer;
    type Reply = N::Reply;
}

/// An action that a node asks its driver to take. Drivers carry effects out in the order in which the node wrote them.
#[derive(Clone, Debug)]
pub enum Effect<E: Emits> {
    /// Send a message to a peer. It may be lost, delayed, duplicated or overtaken. One to the node
    /// itself, or to a node that the cluster does not have, is dropped.
    Send {
        /// The peer that receives the message.
        to: NodeId,
        /// The message, which is sent as JSON between real processes.
        message: E::Message,
    },
    /// Answer a client's request. Each ticket is answered at most once; a further answer is dropped.
    Reply {
        /// The ticket with which the request arrived.
        ticket: Ticket,
        /// The answer, or the refusal.
        result: Result<E::Reply, Refusal>,
    },
    /// Set a timer. It fires as [`Input::Timer`](crate::Input::Timer) after this time on the node's own clock. A
    /// timer of the same name is replaced. Expired timers come after the inputs that already wait, in the order of
    /// their deadlines, and with the same deadline in the order in which they were set.
    SetTimer {
        /// The timer's name.
        timer: E::Timer,
        /// The time from now until the timer fires.
        after: Duration,
    },
    /// Cancel a timer. Nothing happens if it is not set.
    CancelTimer(E::Timer),
    /// Append a record to durable storage. Effects after this one wait until it, and all records
    /// written ahead of it, are durable.
    Persist(E::Record),
    /// Append a record without waiting. It becomes durable with the next `Persist` or `Snapshot`,
    /// and a crash before that loses it.
    WriteBehind(E::Record),
    /// Replace all that is stored by a state and the records that follow it, atomically. Effects
    /// after this one wait until it is durable.
    Snapshot {
        /// The state, in the node's own encoding.
        state: Vec<u8>,
        /// The records that remain after it, in order.
        records: Vec<E::Record>,
    },
    /// Add an event to the log and to the trace of the simulator, which the space-time diagram shows.
    Trace {
        /// A name from a small set. Faults can wait for `become-candidate`, `append`, `snapshot` and
        /// `install-snapshot`; `become-leader` and `commit` are for those who read the trace.
        event: &'static str,
        /// Free text that is shown with the event.
        detail: String,
    },
    /// Add an event to the history of the run. It is recorded before any effect after it leaves.
    NodeEvent(Box<NodeEvent>),
    /// Send a JSON body to an HTTP address outside the cluster, with POST. The outcome comes back as
    /// [`Input::HttpReply`](crate::Input::HttpReply), unless the node is killed before.
    HttpCall {
        /// The number of the call, which comes back with its outcome. Should be unique until the node restarts.
        call: u64,
        /// The address to call, in the form `http://HOST:PORT/PATH`.
        url: String,
        /// The JSON body of the request.
        body: Value,
        /// How long to wait for the reply. After that, the call ends with an error.
        timeout: Duration,
    },
}

/// The list that a node writes its effects to.
///
/// The order matters: effects before a [`persist`](Effects::persist) are carried out at once, and those after it wait
/// until the record is durable.
#[derive(Debug)]
pub struct Effects<E: Emits> {
    list: Vec<Effect<E>>,
}

impl<E: Emits> Default for Effects<E> {
    fn default() -> Self {
        Self { list: Vec::new() }
    }
}

impl<E: Emits> Effects<E> {
    /// Creates an empty list of effects.
    pub fn new() -> Self {
        Self::default()
    }

    /// Sends a message to a peer; see [`Effect::Send`].
    pub fn send(&mut self, to: NodeId, message: E::Message) {
        self.list.push(Effect::Send { to, message });
    }

    /// Sends the same message to several peers.
    pub fn send_all(&mut self, peers: &[NodeId], message: &E::Message)
    where
        E::Message: Clone,
    {
        for peer in peers {
            self.send(*peer, message.clone());
        }
    }

    /// Refuses a request; see [`Effect::Reply`].
    pub fn refuse(&mut self, ticket: Ticket, code: ErrorCode, text: impl Into<String>) {
        self.reply(ticket, Err(Refusal::new(code, text)));
    }

    /// Answers a client's request; see [`Effect::Reply`].
    pub fn reply(&mut self, ticket: Ticket, result: Result<E::Reply, Refusal>) {
        self.list.push(Effect::Reply { ticket, result });
    }

    /// Sets a timer, and replaces one of the same name; see [`Effect::SetTimer`].
    pub fn set_timer(&mut self, timer: E::Timer, after: Duration) {
        self.list.push(Effect::SetTimer { timer, after });
    }

    /// Cancels a timer, if it is set.
    pub fn cancel_timer(&mut self, timer: E::Timer) {
        self.list.push(Effect::CancelTimer(timer));
    }

    /// Stores a record. All later effects wait until it is durable; see [`Effect::Persist`].
    pub fn persist(&mut self, record: E::Record) {
        self.list.push(Effect::Persist(record));
    }

    /// Stores a record without waiting until it is durable; see [`Effect::WriteBehind`].
    pub fn write_behind(&mut self, record: E::Record) {
        self.list.push(Effect::WriteBehind(record));
    }

    /// Replaces the stored data by `state` and `records`, atomically; see [`Effect::Snapshot`].
    pub fn snapshot(&mut self, state: Vec<u8>, records: Vec<E::Record>) {
        self.list.push(Effect::Snapshot { state, records });
    }

    /// Adds an event to the log and to the trace; see [`Effect::Trace`].
    pub fn trace(&mut self, event: &'static str, detail: impl Into<String>) {
        self.list.push(Effect::Trace { event, detail: detail.into() });
    }

    /// Adds an event to the history of the run; see [`Effect::NodeEvent`].
    pub fn node_event(&mut self, event: NodeEvent) {
        self.list.push(Effect::NodeEvent(Box::new(event)));
    }

    /// Sends an HTTP POST to an external service; see [`Effect::HttpCall`].
    pub fn post(&mut self, call: u64, url: impl Into<String>, body: Value, timeout: Duration) {
        self.list.push(Effect::HttpCall { call, url: url.into(), body, timeout });
    }

    /// Moves the effects of an embedded core into this list, in the same order.
    ///
    /// Three functions convert the messages, records and timers of the core to those of the node. `reply` is called for
    /// each reply of the core, after all earlier effects were moved. It may write any effects, or none.
    ///
    /// ```
    /// use std::convert::identity;
    /// use ordalia_node::{Effect, Effects, Emits, NodeId, Ticket};
    ///
    /// struct Core;
    /// impl Emits for Core {
    ///     type Message = u8;
    ///     type Record = String;
    ///     type Timer = ();
    ///     type Reply = u64;
    /// }
    ///
    /// struct Owner;
    /// impl Emits for Owner {
    ///     type Message = Option<u8>;
    ///     type Record = String;
    ///     type Timer = &'static str;
    ///     type Reply = u64;
    /// }
    ///
    /// let mut core: Effects<Core> = Effects::new();
    /// core.persist("vote".to_owned());
    /// core.send(NodeId::new(2), 7);
    /// core.reply(Ticket(1), Ok(3));
    /// let mut out: Effects<Owner> = Effects::new();
    /// out.embed(&mut core, Some, identity, |()| "core", Effects::reply);
    /// let [Effect::Persist(_), Effect::Send { message: Some(7), .. }, Effect::Reply { .. }] = out.take()[..] else {
    ///     panic!("expected the core's order");
    /// };
    /// ```
    pub fn embed<C: Emits>(
        &mut self,
        core: &mut Effects<C>,
        message: impl Fn(C::Message) -> E::Message,
        record: impl Fn(C::Record) -> E::Record,
        timer: impl Fn(C::Timer) -> E::Timer,
        mut reply: impl FnMut(&mut Self, Ticket, Result<C::Reply, Refusal>),
    ) {
        for effect in core.drain() {
            let own = match effect {
                Effect::Send { to, message: said } => Effect::Send { to, message: message(said) },
                Effect::Reply { ticket, result } => {
                    reply(self, ticket, result);
                    continue;
                }
                Effect::SetTimer { timer: name, after } => Effect::SetTimer { timer: timer(name), after },
                Effect::CancelTimer(name) => Effect::CancelTimer(timer(name)),
                Effect::Persist(written) => Effect::Persist(record(written)),
                Effect::WriteBehind(written) => Effect::WriteBehind(record(written)),
                Effect::Snapshot { state, records } => {
                    Effect::Snapshot { state, records: records.into_iter().map(&record).collect() }
                }
                Effect::Trace { event, detail } => Effect::Trace { event, detail },
                Effect::NodeEvent(act) => Effect::NodeEvent(act),
                Effect::HttpCall { call, url, body, timeout } => {
                    Effect::HttpCall { call, url, body, timeout }
                }
            };
            self.list.push(own);
        }
    }

    /// Appends an effect.
    pub(crate) fn push(&mut self, effect: Effect<E>) {
        self.list.push(effect);
    }

    /// Replaces each message by any number of others, in its place.
    pub(crate) fn replace_messages(
        &mut self,
        mut replace: impl FnMut(NodeId, E::Message) -> Vec<E::Message>,
    ) {
        for effect in self.take() {
            match effect {
                Effect::Send { to, message } => {
                    for other in replace(to, message) {
                        self.send(to, other);
                    }
                }
                other => self.list.push(other),
            }
        }
    }

    /// For drivers: removes all effects and returns them in order.
    pub fn take(&mut self) -> Vec<Effect<E>> {
        std::mem::take(&mut self.list)
    }

    /// For drivers: removes all effects in order, and keeps the allocated memory.
    pub fn drain(&mut self) -> std::vec::Drain<'_, Effect<E>> {
        self.list.drain(..)
    }

    /// The effects so far, in order.
    pub fn as_slice(&self) -> &[Effect<E>] {
        &self.list
    }

    /// Whether the list has no effects.
    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }
}
