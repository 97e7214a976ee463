//! The host's core loop, which drives one process and its storage.
//!
//! The core reads inputs from an inbox in batches. Effects that precede the batch's first persisted record
//! are executed immediately. All of the batch's records are then written and synced together (group commit),
//! after which the remaining effects are executed in order.
//!
//! # A node is single-threaded
//! With separate network and core threads, every batch would need a futex call in each direction, which
//! dominates the work of a busy cluster. With one thread, a slow disk also stops the node from reading, but
//! it could not reply in that state anyway.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::time::Duration;

use ordalia_node::byzantine::MessageCorruptor;
use ordalia_node::process::{Effect, Effects, Input, Payload, Process, Program};
use ordalia_node::wire::InspectBody;
use ordalia_node::{
    Body, Env, ErrorReply, HttpCallError, NodeConfig, NodeEvent, NodeId, RequestHandle, Status, Time, Value,
};
use tokio::task::yield_now;
use tokio::time::{sleep, timeout};

use crate::HostError;
use crate::assertions::AssertionLog;
use crate::clock::Clock;
use crate::faults::Faults;
use crate::inbox::Inbox;
use crate::orders::Orders;
use crate::storage::{Disk, Storage};

#[cfg(test)]
mod tests;

/// The maximum number of inputs in a batch.
const BATCH: usize = 1024;

/// The time that the network gets to send what has left the node before an ordered crash.
const LAST_WORDS: Duration = Duration::from_millis(2);

/// The exit status after an ordered crash, as a shell reports a kill.
const CRASHED: i32 = 137;

/// An input from the network.
#[derive(Debug)]
pub(crate) enum Inbound {
    /// A peer's message.
    Message { from: NodeId, message: Payload },
    /// A client's request.
    Request { handle: RequestHandle, request: Body },
    /// A request for the node's status.
    Status { handle: RequestHandle },
    /// A request for the node's state machine and the length of its log.
    Inspect { handle: RequestHandle },
    /// The outcome of an HTTP call of the node.
    HttpReply { call: u64, outcome: Result<u16, HttpCallError> },
}

/// An effect that the network carries out.
#[derive(Debug)]
pub(crate) enum Outbound {
    /// A message to a peer.
    Send { to: NodeId, message: Payload },
    /// The reply to a request.
    Reply { handle: RequestHandle, result: Result<Body, ErrorReply> },
    /// The reply to a request for the status.
    Status { handle: RequestHandle, status: Status, fsyncs: u64 },
    /// An event for the history.
    NodeEvent(NodeEvent),
    /// An HTTP call to the external service.
    HttpCall { call: u64, url: String, body: Value, timeout: Duration },
}

/// An effect that has not been executed yet.
enum PendingEffect {
    Out(Outbound),
    Trace { event: &'static str, detail: String },
}

/// A process with its storage. `O` takes the outbound effects.
pub(crate) struct NodeLoop<D, O> {
    id: NodeId,
    peers: BTreeSet<NodeId>,
    program: &'static dyn Program,
    process: Box<dyn Process>,
    env: Env,
    clock: Clock,
    effects: Effects,
    storage: Storage<D>,
    assertions: AssertionLog,
    orders: Orders,
    faults: Faults,
    byzantine: Option<MessageCorruptor>,
    outlet: O,
    /// Effects before the first persisted record.
    immediate: Vec<PendingEffect>,
    /// Effects after it, which wait until the records are durable.
    held: Vec<PendingEffect>,
}

impl<D: Disk, O: FnMut(Vec<Outbound>) -> Result<(), HostError>> NodeLoop<D, O> {
    /// Recovers the durable state and starts the node from it.
    pub(crate) fn start(
        program: &'static dyn Program,
        config: &NodeConfig,
        seed: u64,
        disk: D,
        clock: Clock,
        outlet: O,
    ) -> Result<Self, HostError> {
        let (storage, recovered) = Storage::open(disk, |json| program.read_record(json))?;

        // The environment must be complete before the node starts, because the start may already make assertions.
        let mut env = Env::new(seed);
        env.set_now(clock.now());
        let assertions = AssertionLog::open(program.points());
        if assertions.is_open() {
            env.record_assertions();
        }

        // Start the node from the recovered state. Its effects are only collected for now.
        let mut effects = Effects::new();
        let process = program
            .start(config, &recovered, &mut env, &mut effects)
            .map_err(|source| HostError::Start { node: config.id, source })?;

        let immediate = Vec::new();
        let held = Vec::new();
        let id = config.id;
        let neighbours = (program.topology().neighbours)(config);
        let peers = neighbours.into_iter().filter(|peer| *peer != id).collect();
        let mut driver = Self {
            id,
            peers,
            program,
            process,
            env,
            clock,
            effects,
            storage,
            assertions,
            orders: Orders::open(),
            faults: Faults::open(),
            byzantine: None,
            outlet,
            immediate,
            held,
        };

        // Carry out the effects of the start before the node gets its first input.
        driver.accept_effects()?;
        driver.flush()?;
        Ok(driver)
    }

    /// Runs until something fails. Records that were written behind are lost when the future is dropped, as in a crash.
    pub(crate) async fn run(&mut self, inbox: &Inbox) -> Result<Infallible, HostError> {
        loop {
            self.wait(inbox).await;
            self.batch(inbox)?;
            if self.faults.has_crashed() {
                sleep(LAST_WORDS).await;
                std::process::exit(CRASHED);
            }
        }
    }

    /// Waits until there is an input or the next timer fires.
    async fn wait(&self, inbox: &Inbox) {
        if !inbox.is_empty() {
            // The last batch was full. The network runs before the next one.
            return yield_now().await;
        }
        match self.next_deadline() {
            None => inbox.filled().await,
            // Both a timeout and an input start a batch.
            Some(deadline) => {
                drop(timeout(self.faults.rest(self.clock.now(), deadline), inbox.filled()).await)
            }
        }
    }

    /// The deadline of the next timer.
    pub(crate) fn next_deadline(&self) -> Option<Time> {
        self.process.next_timer().map(|(deadline, _)| deadline)
    }

    /// Handles all waiting inputs, then the timers that are due, then carries out the effects.
    ///
    /// Timers come last, so that a waiting message, such as a heartbeat of the leader, can still reset a timer that
    /// became due while the core was busy.
    pub(crate) fn batch(&mut self, inbox: &Inbox) -> Result<(), HostError> {
        self.faults.update(self.clock.now());
        for input in std::iter::from_fn(|| inbox.pop()).take(BATCH) {
            self.take(input)?;
        }
        let now = self.faults.shown(self.clock.now());
        // The number is limited, because a timer may set itself again with a delay of zero.
        for _ in 0..self.process.timers() {
            if self.next_deadline().is_none_or(|deadline| deadline > now) {
                break;
            }
            self.step(Input::Timer)?;
        }
        self.flush()
    }

    fn take(&mut self, input: Inbound) -> Result<(), HostError> {
        match input {
            Inbound::Message { from, message } => self.step(Input::Message { from, message }),
            Inbound::Request { handle, request } => match self.program.read_request(&request) {
                Ok(request) => self.step(Input::Request { handle, request }),
                Err(refusal) => {
                    self.queue(PendingEffect::Out(Outbound::Reply { handle, result: Err(refusal) }));
                    Ok(())
                }
            },
            Inbound::HttpReply { call, outcome } => self.step(Input::HttpReply { call, outcome }),
            Inbound::Inspect { handle } => {
                let result = Ok(Body::new(&InspectBody { inspection: self.process.inspect() }));
                self.queue(PendingEffect::Out(Outbound::Reply { handle, result }));
                Ok(())
            }
            Inbound::Status { handle } => {
                let status = self.process.status();
                let fsyncs = self.storage.fsyncs();
                self.queue(PendingEffect::Out(Outbound::Status { handle, status, fsyncs }));
                Ok(())
            }
        }
    }

    fn step(&mut self, input: Input) -> Result<(), HostError> {
        self.env.set_now(self.faults.shown(self.clock.now()));
        self.process.step(input, &mut self.env, &mut self.effects);
        self.falsify_if_ordered();
        self.accept_effects()
    }

    fn falsify_if_ordered(&mut self) {
        let order = self.orders.current(self.env.now());
        if order != self.byzantine.as_ref().map(|byzantine| byzantine.order) {
            self.byzantine = order.map(MessageCorruptor::new);
        }
        let Some(byzantine) = &mut self.byzantine else { return };
        byzantine.corrupt(self.program, &*self.process, &mut self.env, &mut self.effects);
        if byzantine.messages > 0 {
            self.orders.confirm(byzantine.order);
        }
    }

    /// Stages the records that the process wrote, and queues its other effects.
    fn accept_effects(&mut self) -> Result<(), HostError> {
        let mut effects = std::mem::take(&mut self.effects);
        for effect in effects.drain() {
            match effect {
                Effect::Send { to, message } if self.peers.contains(&to) => {
                    self.queue(PendingEffect::Out(Outbound::Send { to, message }));
                }
                // To itself, or to a node that does not exist.
                Effect::Send { .. } => {}
                Effect::Reply { handle, result } => {
                    let result = result.map(|reply| reply.body());
                    self.queue(PendingEffect::Out(Outbound::Reply { handle, result }));
                }
                Effect::Trace { event, detail } => self.queue(PendingEffect::Trace { event, detail }),
                Effect::NodeEvent(event) => self.queue(PendingEffect::Out(Outbound::NodeEvent(*event))),
                Effect::HttpCall { call, url, body, timeout } => {
                    let http_call = Outbound::HttpCall { call, url, body, timeout };
                    self.queue(PendingEffect::Out(http_call));
                }

                Effect::WriteBehind(record) => self.storage.stage(&record)?,
                Effect::Persist(record) => {
                    self.storage.stage(&record)?;
                    self.storage.require_commit();
                }
                Effect::Snapshot { state, records } => self.storage.stage_snapshot(&state, &records)?,
            }
        }
        self.effects = effects;
        Ok(())
    }

    fn queue(&mut self, pending: PendingEffect) {
        let queue = if self.storage.needs_commit() { &mut self.held } else { &mut self.immediate };
        queue.push(pending);
    }

    /// Carries out the immediate effects, commits the records, and carries out the held effects.
    fn flush(&mut self) -> Result<(), HostError> {
        self.assertions.write(self.env.take_asserted());
        let immediate = std::mem::take(&mut self.immediate);
        self.immediate = self.release(immediate)?;
        if self.storage.needs_commit() && !self.faults.has_crashed() {
            self.storage.commit()?;
            let held = std::mem::take(&mut self.held);
            self.held = self.release(held)?;
        }
        Ok(())
    }

    /// Carries out effects in order, and returns the empty list for reuse.
    fn release(&mut self, mut list: Vec<PendingEffect>) -> Result<Vec<PendingEffect>, HostError> {
        let mut out = Vec::with_capacity(list.len());
        for pending in list.drain(..) {
            match pending {
                PendingEffect::Out(outbound @ Outbound::Status { .. }) => out.push(outbound),
                PendingEffect::Out(outbound) => out.extend(self.faults.survives_effect().then_some(outbound)),
                PendingEffect::Trace { event, detail } => tracing::info!(node = %self.id, event, "{detail}"),
            }
        }
        if !out.is_empty() {
            (self.outlet)(out)?;
        }
        Ok(list)
    }
}
