//! Runs a workload's operations, one phase at a time.

pub(crate) mod availability;
pub(crate) mod backoff;
pub(crate) mod blocked_writes;
pub(crate) mod clients;
pub(crate) mod counts;
pub(crate) mod preload;
mod repeated;
pub(crate) mod sessions;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use ordalia_generator::{
    ClientRouting, Interpreter, InterpreterAction, Invocation, Op, Reply, Thread, Workload,
};
use ordalia_history::verdict::only_reads;
use ordalia_history::{Event, EventType, nanos};
use ordalia_nemesis::TimedFault;
use ordalia_node::{NodeId, Value};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use crate::blame::audit::Audit;
use crate::blame::timeouts::Timeouts;
use crate::load::availability::{Availability, RequestStatus};
use crate::load::backoff::{Backoff, OUTAGE_PAUSE_NS};
use crate::load::blocked_writes::NotedWrites;
use crate::load::clients::{Clients, Job, TaskResult};
use crate::load::counts::Counts;
use crate::load::preload::old_keys::{OldKey, WrittenKeys};
use crate::world::World;
use crate::world::kept::Legacy;
use crate::world::monitor::SharedView;
use crate::world::signals::LoadSignal;
use crate::{Observer, Recorder, lock};

/// A test's clients and their state, shared by all phases.
pub(crate) struct Load<'a> {
    pub(crate) world: &'a World<'a>,
    pub(crate) view: &'a SharedView,
    pub(crate) observer: &'a dyn Observer,
    pub(crate) workload: &'a dyn Workload,
    pub(crate) recorder: &'a Arc<Recorder>,
    pub(crate) counts: &'a RefCell<Counts>,
    pub(crate) availability: &'a RefCell<Availability>,
    pub(crate) interpreter: Interpreter<'a>,
    pub(crate) clients: Clients,
    pub(crate) routing: ClientRouting,
    pub(crate) audit: Audit<'a>,
    pub(crate) timeouts: Timeouts,
    pub(crate) writes: NotedWrites,
    /// `None` unless the cluster may be kept.
    pub(crate) written_keys: Option<WrittenKeys>,
    /// How long a client waits for a reply.
    pub(crate) timeout: Duration,
    /// The threads that use a longer timeout, and that timeout. Their requests can outlast a partition, which matters
    /// because many systems wrongly acknowledge operations just as it heals. `None` after the load phase.
    pub(crate) long_timeout: Option<(Range<Thread>, Duration)>,
    /// Operations waiting for their thread's client program to start, each with its target node.
    pub(crate) waiting: BTreeMap<Thread, (Invocation, NodeId)>,
    /// `None` after the load phase, and in a test that has none.
    pub(crate) backoff: Option<Backoff>,
    /// Operations that wait because every node is being backed off from, oldest first.
    pub(crate) held: Vec<Invocation>,
    /// Operations invoked so far, excluding targeted reads.
    pub(crate) invoked: u64,
    /// The number of operations so far that named a specific node. During the load phase, these are the *targeted
    /// reads*, which read recent writes from nodes that may be stale.
    pub(crate) targeted: u64,
    /// The length of the longest string in any acknowledged write so far, in bytes.
    pub(crate) largest_value_bytes: u64,
}

/// What to do once all due operations have been invoked.
enum NextStep {
    /// Wait for a completion, or until the deadline if there is one.
    Wait { until: Option<Instant> },
    /// The phase is over, and no operations are in flight.
    Finished,
}

/// Returns the length of the longest string within a value, in bytes.
fn longest_string(value: &Value) -> u64 {
    match value {
        Value::String(text) => text.len() as u64,
        Value::Array(elements) => elements.iter().map(longest_string).max().unwrap_or(0),
        Value::Object(members) => members.values().map(longest_string).max().unwrap_or(0),
        _ => 0,
    }
}

impl Load<'_> {
    /// Runs the interpreter's current phase until it finishes, `limit` elapses or `stop` becomes true. Then waits for
    /// the operations in flight to complete or time out.
    ///
    /// # Errors
    /// Fails if the history cannot be written.
    pub(crate) async fn run(&mut self, limit: Duration, stop: &mut watch::Receiver<bool>) -> io::Result<()> {
        let end = Instant::now() + limit;
        let mut ending = *stop.borrow();
        let mut pauses = self.world.load_pauses.subscribe();
        let mut signals = self.world.load_signals.subscribe();
        loop {
            if ending || Instant::now() >= end {
                ending = true;
                self.interpreter.finish();
                self.end_load();
            }
            let is_paused = !ending && *pauses.borrow_and_update() > 0;
            let next = if is_paused { NextStep::Wait { until: None } } else { self.invoke_all()? };
            let NextStep::Wait { until } = next else {
                self.end_load();
                return Ok(());
            };

            // Once the phase is ending, nothing more is invoked, so only completions are awaited.
            let wake_at = until.map_or(end, |until| until.min(end));
            tokio::select! {
                biased;
                // If the sender is dropped, this branch is disabled.
                Ok(_) = stop.wait_for(|stop| *stop), if !ending => ending = true,
                result = self.clients.next_result() => self.complete_all(result)?,
                _ = pauses.changed(), if is_paused => {}
                Ok(()) = signals.changed() => self.follow(*signals.borrow()),
                () = sleep_until(wake_at), if !ending => {}
            }
        }
    }

    /// Ends what applies only to the load phase.
    fn end_load(&mut self) {
        self.long_timeout = None;
        self.backoff = None;
        self.clients.end_load();
    }

    /// Invokes all operations that are due. Flushes the history before returning, so that no recorded operation is lost
    /// if the controller is killed while it waits.
    fn invoke_all(&mut self) -> io::Result<NextStep> {
        if let Some(backoff) = &mut self.backoff {
            backoff.note_leader(lock(&self.view.electing).roles().leader, self.recorder.now_ns());
        }
        for invocation in std::mem::take(&mut self.held) {
            self.invoke(invocation)?;
        }
        loop {
            let now_ns = self.recorder.now_ns();
            match self.interpreter.poll(now_ns) {
                InterpreterAction::Invoke(invocation) => {
                    self.targeted += u64::from(invocation.node.is_some());
                    self.invoked += u64::from(invocation.node.is_none());
                    self.invoke(*invocation)?;
                }
                InterpreterAction::Wait { until } => {
                    self.recorder.flush()?;
                    if let Some(explanation) = self.interpreter.take_explanation(now_ns) {
                        self.observer.phase(&format!("final phase: {explanation}"));
                    }
                    // Otherwise the operations that were saved would all be invoked as soon as a node serves again.
                    if until.is_none() && !self.held.is_empty() {
                        self.interpreter.stop_clock(now_ns);
                    }
                    let until = until.into_iter().chain(self.next_release_ns(now_ns)).min();
                    return Ok(NextStep::Wait { until: until.map(|ns| self.instant(ns)) });
                }
                InterpreterAction::Finished => {
                    self.recorder.flush()?;
                    return Ok(NextStep::Finished);
                }
            }
        }
    }

    /// Returns when to look at the held operations again. That is soon even if no node is due, because one may become the leader.
    fn next_release_ns(&self, now_ns: u64) -> Option<u64> {
        let nodes = || self.world.for_clients.iter().filter(|node| !self.world.holds.is_paused(**node));
        let due = self.held.iter().flat_map(|held| nodes().map(|node| self.due_ns(held.thread, *node)));
        let latest_ns = (!self.held.is_empty()).then_some(now_ns + OUTAGE_PAUSE_NS);
        due.chain(latest_ns).min()
    }

    /// Returns the earliest time at which a thread may send a request to a node.
    fn due_ns(&self, thread: Thread, node: NodeId) -> u64 {
        // The threads with a long timeout are meant to wait at a node that hangs.
        let patience_ns = if self.timeout_of(thread) > self.timeout { 0 } else { nanos(self.timeout) };
        self.backoff.as_ref().map_or(0, |backoff| backoff.due_ns(node, patience_ns))
    }

    fn timeout_of(&self, thread: Thread) -> Duration {
        match &self.long_timeout {
            Some((threads, timeout)) if threads.contains(&thread) => *timeout,
            _ => self.timeout,
        }
    }

    /// Chooses the node for an operation. Returns `None` if no node is due for a request.
    fn route(&mut self, thread: Thread, op: &Op) -> Option<NodeId> {
        let keeps_program = self.clients.has_programs() && self.workload.keeps_client_program(op);
        let keeps_node = keeps_program || self.workload.keeps_node(op);
        let now_ns = self.recorder.now_ns();
        let is_paused = |node| self.world.holds.is_paused(node);
        self.routing.avoid(thread, now_ns, is_paused);
        let chosen = self.routing.node_for(thread, now_ns, keeps_node);
        if keeps_node || self.due_ns(thread, chosen) <= now_ns {
            return Some(chosen);
        }
        let nodes = self.world.for_clients.iter().copied();
        let due =
            Vec::from_iter(nodes.filter(|node| !is_paused(*node) && self.due_ns(thread, *node) <= now_ns));
        self.routing.divert(thread, &due)
    }

    /// Sends an operation as soon as a node is due for it and its client is ready.
    fn invoke(&mut self, invocation: Invocation) -> io::Result<()> {
        let thread = invocation.thread;
        // Targeted reads and final reads specify their node, and never wait for it.
        let Some(node) = invocation.node.or_else(|| self.route(thread, &invocation.op)) else {
            self.held.push(invocation);
            return Ok(());
        };
        if let Some(backoff) = &mut self.backoff {
            backoff.note_request(node, self.recorder.now_ns());
        }

        // Start the client program first, so that its startup time is not part of the operation.
        if self.clients.start_program(thread, node) {
            self.waiting.insert(thread, (invocation, node));
            return Ok(());
        }
        self.send(invocation, node)
    }

    /// Records an invocation and passes its request to the thread's client.
    fn send(&mut self, mut invocation: Invocation, node: NodeId) -> io::Result<()> {
        self.interpreter.address(&mut invocation, node);
        let Invocation { thread, process, op, event, .. } = invocation;
        // Record the invocation before sending the request, so that the operation cannot take effect before its
        // recorded start time.
        let invoked_ns = self.recorder.record(Event { node: Some(node.to_string().into()), ..event })?;
        self.availability.borrow_mut().note_request(thread, &op, node, invoked_ns);
        if let Some(reads) = self.interpreter.targeted_reads() {
            reads.note_request(thread, node);
        }
        let timeout = self.timeout_of(thread);
        let request = self.workload.request(&op, process);
        self.clients.send(thread, Job { node, op, request, invoked_ns, timeout });
        Ok(())
    }

    /// Records a completed operation, and all others that have completed by now.
    fn complete_all(&mut self, mut result: Option<TaskResult>) -> io::Result<()> {
        while let Some(ended) = result {
            match ended {
                TaskResult::Called(thread, job, reply) => self.complete(thread, &job, reply)?,
                TaskResult::Started(thread) => {
                    if let Some((invocation, node)) = self.waiting.remove(&thread) {
                        self.send(invocation, node)?;
                    }
                }
            }
            result = self.clients.try_next_result();
        }
        Ok(())
    }

    /// Turns a reply into a completion, counts it, and records it in the history.
    fn complete(&mut self, thread: Thread, job: &Job, reply: Reply) -> io::Result<()> {
        if matches!(reply, Reply::Lost(_)) {
            self.clients.note_lost(thread, job.node);
        }
        let is_handled = reply.is_handled();
        let now = self.recorder.now_ns();
        if !is_handled {
            self.routing.failed(thread, now);
        }
        if let Some(backoff) = &mut self.backoff {
            backoff.note_end(job.node, job.invoked_ns, now, is_handled);
        }

        let is_served = blocked_writes::is_served(&reply);
        let mut completion = self.workload.complete(&job.op, &job.request, reply);
        let latency_ns = now.saturating_sub(job.invoked_ns);
        self.audit.inspect(job, &mut completion, now);
        self.timeouts.note(self.world, job, is_handled, latency_ns);
        self.writes.note(job, is_served, Duration::from_nanos(latency_ns));
        if let Some(keys) = &mut self.written_keys {
            keys.note(&job.request, completion.kind, &(job.invoked_ns..now));
        }
        if let Some(error) = &completion.error {
            self.writes.note_error(error);
        }
        if self.clients.has_programs() {
            let is_in_use = self.routing.preferred(thread) == job.node;
            let sessions = &mut self.availability.borrow_mut().sessions;
            sessions.note(thread, job, is_in_use, is_handled, Duration::from_nanos(latency_ns));
        }
        self.counts.borrow_mut().count(completion.kind, latency_ns);
        let is_read = only_reads(job.op.f, &job.op.value);
        let status = if !is_handled {
            RequestStatus::NoResponse
        } else if completion.kind == EventType::Ok && !is_read {
            RequestStatus::Acknowledged
        } else {
            RequestStatus::Responded
        };
        if matches!(status, RequestStatus::Acknowledged) {
            self.writes.note_acknowledged(job);
            self.world.trigger_events.fire(TimedFault::ACKNOWLEDGED, job.node, job.invoked_ns);
            let largest = job.request.values().map(longest_string).max().unwrap_or(0);
            self.largest_value_bytes = self.largest_value_bytes.max(largest);
        }
        lock(&self.world.followers).note(job.node, is_read, is_handled);
        self.availability.borrow_mut().note_end(job.node, job.invoked_ns, job.op.f, status);
        if completion.kind == EventType::Ok {
            self.writes.note_success(job);
            self.note_acknowledged(thread, &job.op);
        } else if completion.kind == EventType::Fail && !is_handled && !is_read {
            self.availability.borrow_mut().note_refusal(completion.error.as_ref());
        }

        if let Some(event) = self.interpreter.complete(now, thread, completion) {
            self.recorder.record(Event { node: Some(job.node.to_string().into()), ..event })?;
        }
        Ok(())
    }

    /// If targeted reads are enabled, records how to read back an acknowledged write.
    fn note_acknowledged(&mut self, thread: Thread, op: &Op) {
        if self.interpreter.targeted_reads().is_none() {
            return;
        }
        let Some(read) = self.workload.read_back(op) else { return };
        let leader = self.leader();
        if let Some(reads) = self.interpreter.targeted_reads() {
            reads.note_write(thread, &read, leader);
        }
    }

    /// Adds what this test has shown to the legacy of its cluster. Returns a sample of its keys, which have yet to be confirmed.
    pub(crate) fn bequeath(&mut self, legacy: &mut Legacy) -> Vec<OldKey> {
        let Some(keys) = self.written_keys.take() else { return Vec::new() };
        for (kind, request) in std::mem::take(&mut self.writes.served) {
            legacy.served.entry(kind).or_insert(request);
        }
        keys.into_sample(legacy.served.values())
    }

    fn follow(&mut self, signal: LoadSignal) {
        match signal {
            LoadSignal::Audit => {
                let leader = self.leader();
                if let Some(reads) = self.interpreter.targeted_reads() {
                    reads.audit(leader);
                }
            }
            LoadSignal::Burst { node, count } => {
                let now_ns = self.recorder.now_ns();
                if let Some((backoff, node)) = self.backoff.as_mut().zip(node) {
                    backoff.forgive(node, now_ns);
                }
                let threads = self.routing.threads_at(node, now_ns);
                self.interpreter.add_burst(threads, count);
            }
        }
    }

    /// Returns the leader as of the latest status poll.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        lock(&self.view.electing).roles().leader
    }

    /// Converts a history timestamp into an instant.
    fn instant(&self, ns: u64) -> Instant {
        Instant::from_std(self.recorder.start()) + Duration::from_nanos(ns)
    }
}
