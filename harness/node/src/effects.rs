//! Effects: the actions that a driver performs on a node's behalf.
//!
//! # Records are durable without an explicit fsync
//! Every effect after `Effects::persist` waits until the record is durable, whereas nothing waits for
//! `Effects::write_behind`. A node therefore cannot forget an fsync by accident, and planting that bug is a
//! one-word change.
//!
//! # A core emits the same effects as a node
//! Any type that declares its message, record, timer and reply types (`EffectTypes`) can write `Effects`, so a
//! consensus algorithm and the service that embeds it do not need their own effect types. The enclosing node
//! forwards the core's effects with `Effects::embed`, which preserves their order and the durability rule.
//! Options and bugs work the same way: a core reads its part of the configuration, and the node adds the
//! core's options and bugs to its own.

use std::fmt::Debug;
use std::time::Duration;

use crate::{ErrorCode, ErrorReply, Node, NodeEvent, NodeId, RequestHandle, Value};

/// The types that appear in a node's effects. Every [`Node`] implements this trait. An embedded core declares
/// its own types and writes [`Effects`] like a node, and the enclosing node forwards them with
/// [`Effects::embed`].
pub trait EffectTypes {
    /// A message to a peer.
    type Message: Debug;
    /// A record in durable storage.
    type Record: Debug;
    /// The name of a timer.
    type Timer: Debug;
    /// A reply to a client.
    type Reply: Debug;
}

impl<N: Node> EffectTypes for N {
    type Message = N::Message;
    type Record = N::Record;
    type Timer = N::Timer;
    type Reply = N::Reply;
}

/// An action that the driver performs on a node's behalf. Drivers execute effects in the order in which the
/// node emitted them.
#[derive(Clone, Debug)]
pub enum Effect<E: EffectTypes> {
    /// Send a message to a peer. It may be lost, delayed, duplicated or reordered. Messages addressed to the
    /// sender itself or to an unknown node are dropped.
    Send {
        /// The peer that receives the message.
        to: NodeId,
        /// The message, which is sent as JSON between real processes.
        message: E::Message,
    },
    /// Reply to a client's request. Only the first reply for each handle is delivered.
    Reply {
        /// The handle with which the request arrived.
        handle: RequestHandle,
        /// The response or error.
        result: Result<E::Reply, ErrorReply>,
    },
    /// Set a timer, replacing any timer with the same name. It fires as [`Input::Timer`](crate::Input::Timer)
    /// once the duration has elapsed on the node's local clock. Expired timers fire after any inputs that are
    /// already queued, in deadline order; ties fire in the order in which they were set.
    SetTimer {
        /// The timer's name.
        timer: E::Timer,
        /// The time from now until the timer fires.
        after: Duration,
    },
    /// Cancel a timer. Nothing happens if it is not set.
    CancelTimer(E::Timer),
    /// Append a record to durable storage. Subsequent effects wait until this record and all earlier ones are
    /// durable.
    Persist(E::Record),
    /// Append a record without waiting. It becomes durable with the next `Persist` or `Snapshot`,
    /// and a crash before that loses it.
    WriteBehind(E::Record),
    /// Atomically replace all stored data with a snapshot and the records that follow it. Subsequent effects
    /// wait until the snapshot is durable.
    Snapshot {
        /// The state, in the node's own encoding.
        state: Vec<u8>,
        /// The records that follow the snapshot, in order.
        records: Vec<E::Record>,
    },
    /// Add an event to the log and to the simulator's trace, which is shown in the space-time diagram.
    Trace {
        /// The event name, from a small fixed set. `become-candidate`, `append`, `snapshot` and
        /// `install-snapshot` can trigger faults; `become-leader` and `commit` are informational.
        event: &'static str,
        /// Free text that is shown with the event.
        detail: String,
    },
    /// Add an event to the run's history. It is recorded before any subsequent effect is executed.
    NodeEvent(Box<NodeEvent>),
    /// POST a JSON body to a URL outside the cluster. The outcome is delivered as
    /// [`Input::HttpReply`](crate::Input::HttpReply), unless the node is killed first.
    HttpCall {
        /// The call id, which is returned with the outcome. Should be unique until the node restarts.
        call: u64,
        /// The address to call, in the form `http://HOST:PORT/PATH`.
        url: String,
        /// The JSON body of the request.
        body: Value,
        /// How long to wait for the reply before the call fails.
        timeout: Duration,
    },
}

/// The list that a node writes its effects to.
///
/// Order matters: effects before a [`persist`](Effects::persist) are executed immediately, while those after
/// it wait until the record is durable.
#[derive(Debug)]
pub struct Effects<E: EffectTypes> {
    list: Vec<Effect<E>>,
}

impl<E: EffectTypes> Default for Effects<E> {
    fn default() -> Self {
        Self { list: Vec::new() }
    }
}

impl<E: EffectTypes> Effects<E> {
    /// Creates an empty list of effects.
    pub fn new() -> Self {
        Self::default()
    }

    /// Sends a message to a peer; see [`Effect::Send`].
    #[inline]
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

    /// Replies to a request with an error; see [`Effect::Reply`].
    pub fn refuse(&mut self, handle: RequestHandle, code: ErrorCode, text: impl Into<String>) {
        self.reply(handle, Err(ErrorReply::new(code, text)));
    }

    /// Replies to a client's request; see [`Effect::Reply`].
    pub fn reply(&mut self, handle: RequestHandle, result: Result<E::Reply, ErrorReply>) {
        self.list.push(Effect::Reply { handle, result });
    }

    /// Sets a timer, replacing any timer with the same name; see [`Effect::SetTimer`].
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

    /// Atomically replaces the stored data with `state` and `records`; see [`Effect::Snapshot`].
    pub fn snapshot(&mut self, state: Vec<u8>, records: Vec<E::Record>) {
        self.list.push(Effect::Snapshot { state, records });
    }

    /// Adds an event to the log and to the trace; see [`Effect::Trace`].
    pub fn trace(&mut self, event: &'static str, detail: impl Into<String>) {
        self.list.push(Effect::Trace { event, detail: detail.into() });
    }

    /// Adds an event to the run's history; see [`Effect::NodeEvent`].
    pub fn node_event(&mut self, event: NodeEvent) {
        self.list.push(Effect::NodeEvent(Box::new(event)));
    }

    /// Sends an HTTP POST to an external service; see [`Effect::HttpCall`].
    pub fn post(&mut self, call: u64, url: impl Into<String>, body: Value, timeout: Duration) {
        self.list.push(Effect::HttpCall { call, url: url.into(), body, timeout });
    }

    /// Moves the effects of an embedded core into this list, in the same order.
    ///
    /// Three functions convert the core's messages, records and timers to the node's types. `reply` is called for
    /// each of the core's replies, once all earlier effects have been moved, and may emit any number of effects.
    ///
    /// ```
    /// use std::convert::identity;
    /// use ordalia_node::{Effect, Effects, EffectTypes, NodeId, RequestHandle};
    ///
    /// struct Core;
    /// impl EffectTypes for Core {
    ///     type Message = u8;
    ///     type Record = String;
    ///     type Timer = ();
    ///     type Reply = u64;
    /// }
    ///
    /// struct Owner;
    /// impl EffectTypes for Owner {
    ///     type Message = Option<u8>;
    ///     type Record = String;
    ///     type Timer = &'static str;
    ///     type Reply = u64;
    /// }
    ///
    /// let mut core: Effects<Core> = Effects::new();
    /// core.persist("vote".to_owned());
    /// core.send(NodeId::new(2), 7);
    /// core.reply(RequestHandle(1), Ok(3));
    /// let mut out: Effects<Owner> = Effects::new();
    /// out.embed(&mut core, Some, identity, |()| "core", Effects::reply);
    /// let [Effect::Persist(_), Effect::Send { message: Some(7), .. }, Effect::Reply { .. }] = out.take()[..] else {
    ///     panic!("expected the core's order");
    /// };
    /// ```
    pub fn embed<C: EffectTypes>(
        &mut self,
        core: &mut Effects<C>,
        message: impl Fn(C::Message) -> E::Message,
        record: impl Fn(C::Record) -> E::Record,
        timer: impl Fn(C::Timer) -> E::Timer,
        mut reply: impl FnMut(&mut Self, RequestHandle, Result<C::Reply, ErrorReply>),
    ) {
        for effect in core.drain() {
            let own = match effect {
                Effect::Send { to, message: said } => {
                    self.send(to, message(said));
                    continue;
                }
                Effect::Reply { handle, result } => {
                    reply(self, handle, result);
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

    /// For drivers: exchanges the effects with those in `other`.
    pub fn swap(&mut self, other: &mut Vec<Effect<E>>) {
        std::mem::swap(&mut self.list, other);
    }

    /// Returns the effects emitted so far, in order.
    pub fn as_slice(&self) -> &[Effect<E>] {
        &self.list
    }

    /// Returns true if the list contains no effects.
    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }
}
