//! The client threads. They have the same interpreter, routing and workload as in any other test.

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia::generator::{ClientRouting, Interpreter, InterpreterAction, Invocation, Reply, Thread};
use ordalia::history::{Event, EventType, nanos};
use ordalia::node::NodeId;
use ordalia_sim::{SimSettings, TraceEventKind};

use super::calls::{Call, Caller, RETRIES};
use super::open::OpenOperation;
use super::{Cluster, Result};

pub(super) struct Clients<'a> {
    pub(super) interpreter: Interpreter<'a>,
    /// How long a client waits for a response.
    pub(super) timeout: Duration,
    pub(super) routing: ClientRouting,
    pub(super) caller: Caller,
    open: BTreeMap<Thread, OpenOperation>,
}

impl Clients<'_> {
    pub(super) fn new(settings: &SimSettings, caller: Caller) -> Self {
        Self {
            interpreter: Interpreter::new(settings.concurrency()),
            timeout: settings.client_timeout(),
            routing: ClientRouting::new(NodeId::all(settings.nodes()), settings.concurrency()),
            caller,
            open: BTreeMap::new(),
        }
    }
}

impl Cluster<'_> {
    /// Invokes the operations of the phase that the interpreter has begun, until it is finished, `limit` is over, or the run has
    /// `max_operations` operations. Then waits for those in progress, which end at their timeout at the latest.
    pub(super) fn run_clients(&mut self, limit: Duration, max_operations: u64) -> Result {
        let end_ns = self.log.load_ns().saturating_add(nanos(limit));
        loop {
            if self.log.load_ns() >= end_ns || self.log.run.effort.operations >= max_operations {
                self.clients.interpreter.finish();
            }
            match self.clients.interpreter.poll(self.log.load_ns()) {
                InterpreterAction::Invoke(invocation) => self.invoke(*invocation),
                InterpreterAction::Wait { .. } => self.step()?,
                InterpreterAction::Finished => return Ok(()),
            }
        }
    }

    fn invoke(&mut self, mut invocation: Invocation) {
        let Invocation { thread, ref op, node, .. } = invocation;
        // Only probes and targeted reads choose their nodes, and they are not counted.
        self.log.run.effort.operations += u64::from(node.is_none());
        let now_ns = self.log.load_ns();
        let number = self.log.run.events.len() as u64;
        let node = node
            .unwrap_or_else(|| self.clients.routing.node_for(thread, now_ns, self.workload.keeps_node(op)));
        self.clients.interpreter.address(&mut invocation, node);
        let Invocation { process, op, event, .. } = invocation;
        if let Some(aim) = self.clients.interpreter.targeted_reads() {
            aim.note_request(thread, node);
        }
        self.log.record(Event { node: Some(node.to_string().into()), ..event });
        self.log.trace(|| TraceEventKind::Asked {
            node,
            thread,
            call: number,
            text: format!("{} {}", op.f, op.value),
        });
        let request = self.workload.request(&op, process);
        self.clients.caller.begin(Call {
            thread,
            node,
            request: request.clone(),
            timeout: self.clients.timeout,
        });
        self.clients.open.insert(thread, OpenOperation { number, node, op, request, invoked_ns: now_ns });
    }

    /// Records the operations that have ended in the last step.
    pub(super) fn complete_operations(&mut self) {
        for (thread, reply) in self.clients.caller.take_replies() {
            if thread == RETRIES {
                self.blame.is_retry_answered = Some(reply.is_handled());
            } else if let Some(open) = self.clients.open.remove(&thread) {
                self.complete(thread, open, reply);
            }
        }
    }

    fn complete(&mut self, thread: Thread, open: OpenOperation, reply: Reply) {
        let now_ns = self.log.load_ns();
        if !reply.is_handled() {
            self.clients.routing.failed(thread, now_ns);
        }
        let mut completion = self.workload.complete(&open.op, &open.request, reply);
        let OpenOperation { number, node, .. } = &open;
        let number = *number;
        let node = *node;
        let is_aimed = self.settings.plan.targeted_reads && completion.kind == EventType::Ok;
        if is_aimed && let Some(read) = self.workload.read_back(&open.op) {
            let leader = self.statuses.view().roles().leader;
            if let Some(aim) = self.clients.interpreter.targeted_reads() {
                aim.note_write(thread, &read, leader);
            }
        }
        self.blame.inspect(open, &mut completion, now_ns);
        self.log.trace(|| {
            let result =
                completion.error.as_ref().map_or_else(|| completion.value.to_string(), ToString::to_string);
            // The trace does not see inside of a node, so it has no event for the reply.
            TraceEventKind::Ended {
                thread,
                call: number,
                outcome: completion.kind,
                text: result,
                replied: false,
            }
        });
        if let Some(event) = self.clients.interpreter.complete(now_ns, thread, completion) {
            self.log.record(Event { node: Some(node.to_string().into()), ..event });
        }
    }
}
