//! The clients. They use the same interpreter, routing and workload as in a test with real processes.

use std::time::Duration;

use ordalia_generator::{ClientRouting, Interpreter, InterpreterAction, Invocation, Op, Reply, Thread};
use ordalia_history::nanos;
use ordalia_history::verdict::only_reads;
use ordalia_history::{Event, EventType, OpError};
use ordalia_node::{Body, ErrorReply, NodeId, RequestHandle, process};

use super::{World, WorldEvent};
use crate::SimSettings;
use crate::rng::Rng;
use crate::trace::TraceEventKind;

/// An operation in progress.
#[derive(Debug)]
struct Call {
    number: u64,
    node: NodeId,
    op: Op,
    request: Body,
    /// When the request was invoked, in nanoseconds since the start of the load.
    invoked_ns: u64,
    /// Whether the connection is closed, but the client does not know it yet.
    broken: bool,
}

/// The client threads.
pub(super) struct Clients<'a> {
    pub(super) interpreter: Interpreter<'a>,
    pub(super) routing: ClientRouting,
    calls: Vec<Option<Call>>,
    pub(super) rng: Rng,
    /// The last number that was given to a request or a message.
    last_number: u64,
    /// Operations invoked so far, excluding probes and targeted reads.
    pub(super) invoked: u64,
    /// How long a client waits for a response.
    timeout: Duration,
    /// When the interpreter is polled again.
    poll_ns: u64,
    finished: bool,
}

impl Clients<'_> {
    pub(super) fn new(settings: &SimSettings, nodes: Vec<NodeId>, rng: Rng) -> Self {
        let threads = settings.concurrency();
        Self {
            interpreter: Interpreter::new(threads),
            routing: ClientRouting::new(nodes, threads),
            calls: (0..threads).map(|_| None).collect(),
            rng,
            last_number: 0,
            invoked: 0,
            timeout: settings.client_timeout(),
            poll_ns: u64::MAX,
            finished: true,
        }
    }

    /// The next unused number for a message or a request.
    pub(super) fn next_number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }

    /// Whether no operation is in progress, and no more will be invoked.
    pub(super) fn is_finished(&self) -> bool {
        self.finished
    }

    /// The current call of the thread, if it has this number.
    fn call(&self, thread: Thread, number: u64) -> Option<&Call> {
        self.calls.get(thread)?.as_ref().filter(|call| call.number == number)
    }
}

impl World<'_> {
    /// Lets the clients begin with the phase that the interpreter has begun.
    pub(super) fn wake_clients(&mut self) {
        self.clients.finished = false;
        self.poll_clients();
    }

    /// Lets the clients of a node invoke `count` operations after the current event.
    pub(super) fn add_burst(&mut self, node: Option<NodeId>, count: u64) {
        let threads = self.clients.routing.threads_at(node, self.load_ns());
        self.clients.interpreter.add_burst(threads, count);
        self.clients.poll_ns = self.now_ns;
        self.queue.put(self.now_ns, WorldEvent::PollClients);
    }

    /// Records an acknowledged operation for targeted reads, using the leader that a status probe would
    /// report.
    fn note_acknowledged(&mut self, thread: Thread, op: &Op) {
        let is_aimed = self.clients.interpreter.targeted_reads().is_some();
        let Some(read) = is_aimed.then(|| self.workload.read_back(op)).flatten() else { return };
        let leader = self.leader();
        if let Some(aim) = self.clients.interpreter.targeted_reads() {
            aim.note_write(thread, &read, leader);
        }
    }

    /// The timeout of requests that must be served by one particular node. A node whose peer stays down with a damaged disk may
    /// be slow for good, which is not the same as never responding.
    fn long_timeout(&self) -> Duration {
        self.clients.timeout.max(self.settings.plan.liveness() / 10)
    }

    /// Runs the final reads until they are finished, or the time limit is over.
    pub(super) fn run_final_reads(&mut self, limit_ns: u64) {
        self.clients.timeout = self.long_timeout();
        self.run_operations(limit_ns, None);
    }

    /// Runs the probe to its end. It has time limits of its own.
    pub(super) fn run_probe(&mut self) {
        self.clients.timeout = self.long_timeout();
        self.wake_clients();
        while !self.clients.finished && self.advance(u64::MAX) {}
    }

    /// Invokes no more operations, and waits for those in progress.
    pub(super) fn finish_phase(&mut self) {
        self.clients.interpreter.finish();
        self.poll_clients();
    }

    /// Invokes all operations that are due.
    pub(super) fn poll_clients(&mut self) {
        if self.clients.poll_ns <= self.now_ns {
            self.clients.poll_ns = u64::MAX;
        }
        loop {
            match self.clients.interpreter.poll(self.load_ns()) {
                InterpreterAction::Invoke(invocation) => self.invoke(*invocation),
                InterpreterAction::Wait { until } => {
                    let at_ns = until.map(|ns| ns.saturating_add(self.load_start_ns).max(self.now_ns + 1));
                    if let Some(at_ns) = at_ns.filter(|at_ns| *at_ns < self.clients.poll_ns) {
                        self.clients.poll_ns = at_ns;
                        self.queue.put(at_ns, WorldEvent::PollClients);
                    }
                    return;
                }
                InterpreterAction::Finished => {
                    self.clients.finished = true;
                    return;
                }
            }
        }
    }

    fn invoke(&mut self, mut invocation: Invocation) {
        let Invocation { thread, ref op, node, .. } = invocation;
        let now = self.load_ns();
        let id =
            node.unwrap_or_else(|| self.clients.routing.node_for(thread, now, self.workload.keeps_node(op)));
        self.clients.interpreter.address(&mut invocation, id);
        let Invocation { process, op, event, .. } = invocation;
        self.record(Event { node: Some(self.nodes[id.index()].name.clone()), ..event });
        self.clients.invoked += u64::from(node.is_none());
        if let Some(aim) = self.clients.interpreter.targeted_reads() {
            aim.note_request(thread, id);
        }
        let request = self.workload.request(&op, process);
        let number = self.clients.next_number();
        self.digest.add([6, self.now_ns, thread as u64, number]);
        self.tracer.note(self.now_ns, || TraceEventKind::Asked {
            node: id,
            thread,
            call: number,
            text: format!("{} {}", op.f, op.value),
        });
        let latency_ns = self.clients.rng.latency(self.settings.environment.client);
        self.clients.calls[thread] =
            Some(Call { number, node: id, op, request, invoked_ns: now, broken: false });
        let node = &self.nodes[id.index()];
        if node.is_up() {
            let request =
                WorldEvent::Request { node: id, incarnation: node.incarnation, thread, call: number };
            self.queue.put(self.now_ns + latency_ns, request);
            let at_ns = self.now_ns + nanos(self.clients.timeout);
            self.queue.put_timeout(at_ns, WorldEvent::ClientTimeout { thread, call: number });
        } else {
            let refused = OpError::with_text("connection-refused", "the node is down");
            let reply = Box::new(Reply::NotSent(refused));
            self.queue.put(self.now_ns + 2 * latency_ns, WorldEvent::Reply { thread, call: number, reply });
        }
    }

    /// Delivers a client's request to a node.
    pub(super) fn receive_request(&mut self, id: NodeId, incarnation: u32, thread: Thread, number: u64) {
        let Some(call) = self.clients.call(thread, number).filter(|call| !call.broken) else { return };
        if self.nodes[id.index()].runs_incarnation(incarnation) {
            let request = self.program.read_request(&call.request);
            self.tracer.note(self.now_ns, || TraceEventKind::Heard { node: id, call: number });
            self.deliver_request(id, handle(thread, number), request);
        }
    }

    /// A node replies. A second reply to the same handle, or a reply to a handle of an earlier incarnation, is
    /// ignored.
    pub(super) fn reply(
        &mut self,
        id: NodeId,
        handle: RequestHandle,
        result: Result<process::Reply, ErrorReply>,
    ) {
        if !self.node(id).running().is_some_and(|running| running.unanswered.remove(&handle)) {
            return;
        }
        let (thread, number) = split_handle(handle);
        if thread == ADMINISTRATOR {
            return self.note_change_reply(number, result.is_ok());
        }
        self.tracer.note(self.now_ns, || TraceEventKind::Replied {
            node: id,
            call: number,
            text: format!("{result:?}"),
        });
        if self.clients.call(thread, number).is_none_or(|call| call.broken || call.node != id) {
            return;
        }
        let to_reply = |response: process::Reply| Reply::Response(response.body());
        let reply = Box::new(result.map_or_else(Reply::Refused, to_reply));
        let latency_ns = self.clients.rng.latency(self.settings.environment.client);
        self.queue.put(self.now_ns + latency_ns, WorldEvent::Reply { thread, call: number, reply });
    }

    /// Closes the connections to a process that has ended. The clients notice it after a delay.
    pub(super) fn break_connections(&mut self, id: NodeId) {
        for thread in 0..self.clients.calls.len() {
            let Some(call) = &mut self.clients.calls[thread] else { continue };
            if call.node != id || call.broken {
                continue;
            }
            call.broken = true;
            let number = call.number;
            let lost = OpError::with_text("connection-closed", "the connection was closed");
            let latency_ns = self.clients.rng.latency(self.settings.environment.client);
            let reply = Box::new(Reply::Lost(lost));
            self.queue.put(self.now_ns + latency_ns, WorldEvent::Reply { thread, call: number, reply });
        }
    }

    /// The timeout of a request is over. In most cases the reply came long before.
    pub(super) fn time_out(&mut self, thread: Thread, number: u64) {
        if self.clients.call(thread, number).is_some() {
            let text = format!("no answer within {:?}", self.clients.timeout);
            self.complete_call(thread, number, Reply::Lost(OpError::with_text("timeout", text)));
        }
    }

    /// Completes an operation of a client. Later results of the same request are ignored.
    ///
    /// `number` identifies the request. `reply` is the node's reply, or the reason why there is none. The workload turns it
    /// into `ok`, `fail` or `info`, which is recorded in the history, and the thread is free for its next operation.
    pub(super) fn complete_call(&mut self, thread: Thread, number: u64, reply: Reply) {
        if self.clients.call(thread, number).is_none() {
            return;
        }
        let Some(call) = self.clients.calls[thread].take() else { return };
        let now = self.load_ns();
        // If the node has not handled the request, the routing prefers another one for this thread. A refusal counts as
        // handled if it is about the request or the data, but not if it is about the state of the node.
        if !reply.is_handled() {
            self.clients.routing.failed(thread, now);
        }
        // For the trace, any refusal counts as a reply.
        let replied = matches!(reply, Reply::Response(_) | Reply::Refused(_));
        let completion = self.workload.complete(&call.op, &call.request, reply);
        // The digest is a checksum that shows whether two runs differ. 7 is the tag of a completion.
        self.digest.add([7, self.now_ns, thread as u64, completion.kind as u64]);
        self.tracer.note(self.now_ns, || TraceEventKind::Ended {
            thread,
            call: number,
            outcome: completion.kind,
            text: match &completion.error {
                Some(error) => error.to_string(),
                None => completion.value.to_string(),
            },
            replied,
        });
        let is_ok = completion.kind == EventType::Ok;
        if is_ok {
            self.note_acknowledged(thread, &call.op);
        }
        if let Some(event) = self.clients.interpreter.complete(now, thread, completion) {
            self.record(Event { node: Some(self.nodes[call.node.index()].name.clone()), ..event });
        }
        if is_ok && self.injectors.may_strike_in_step() && !only_reads(call.op.f, &call.op.value) {
            self.fire_acknowledged_trigger(call.node, call.invoked_ns);
        }
        self.poll_clients();
    }
}

/// The low bits of a handle hold the number of the thread.
const THREAD_BITS: u32 = 20;

/// The thread in the handles of the administrator, who changes the members. No client has such a high number.
pub(super) const ADMINISTRATOR: Thread = (1 << THREAD_BITS) - 1;

pub(super) fn handle(thread: Thread, call: u64) -> RequestHandle {
    RequestHandle(call << THREAD_BITS | thread as u64)
}

fn split_handle(handle: RequestHandle) -> (Thread, u64) {
    ((handle.0 & ((1 << THREAD_BITS) - 1)) as Thread, handle.0 >> THREAD_BITS)
}
