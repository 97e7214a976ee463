//! Runs the operations of one phase of a workload.

pub(crate) mod clients;
pub(crate) mod counts;

use std::cell::RefCell;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use ordalia_generator::{Interpreter, Invocation, Op, Poll, Routing, Thread, Workload};
use ordalia_history::{Event, EventType};
use ordalia_node::NodeId;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use crate::blame::audit::Audit;
use crate::blame::timeouts::Timeouts;
use crate::load::clients::{Clients, Done, Job};
use crate::load::counts::Counts;
use crate::world::World;
use crate::world::monitor::SharedView;
use crate::{Recorder, lock};

/// The clients of a test. They are used for all phases.
pub(crate) struct Load<'a> {
    pub(crate) world: &'a World<'a>,
    pub(crate) view: &'a SharedView,
    pub(crate) workload: &'a dyn Workload,
    pub(crate) recorder: &'a Arc<Recorder>,
    pub(crate) counts: &'a RefCell<Counts>,
    pub(crate) interpreter: Interpreter<'a>,
    pub(crate) clients: Clients,
    pub(crate) routing: Routing,
    pub(crate) audit: Audit<'a>,
    pub(crate) timeouts: Timeouts,
    /// Operations invoked so far, without the aimed reads.
    pub(crate) invoked: u64,
    /// The aimed reads so far.
    pub(crate) aimed: u64,
}

impl Load<'_> {
    /// Runs the operations that the interpreter has begun, until they are finished, the time limit is over or `stop` becomes true.
    /// Then waits for the operations in progress, which end at their timeout at the latest.
    ///
    /// # Errors
    /// Fails if the history cannot be written.
    pub(crate) async fn run(&mut self, limit: Duration, stop: &mut watch::Receiver<bool>) -> io::Result<()> {
        let end = Instant::now() + limit;
        let mut ending = *stop.borrow();
        loop {
            if ending || Instant::now() >= end {
                ending = true;
                self.interpreter.finish();
            }
            let Some(until) = self.invoke_all()? else { return Ok(()) };
            tokio::select! {
                done = self.clients.done() => self.complete_all(done)?,
                () = sleep_until(until.map_or(end, |until| until.min(end))), if !ending => {}
                // If the sender is dropped, this branch is disabled.
                Ok(_) = stop.wait_for(|stop| *stop), if !ending => ending = true,
            }
        }
    }

    /// Invokes all operations that are due, and flushes the history before any wait. So a killed controller loses no
    /// recorded operation. Returns when to poll again, or `None` if the phase is over.
    fn invoke_all(&mut self) -> io::Result<Option<Option<Instant>>> {
        loop {
            match self.interpreter.poll(self.recorder.now_ns()) {
                Poll::Invoke(invocation) => self.invoke(*invocation)?,
                Poll::Wait { until } => {
                    self.recorder.flush()?;
                    return Ok(Some(until.map(|ns| self.instant(ns))));
                }
                Poll::Finished => {
                    self.recorder.flush()?;
                    return Ok(None);
                }
            }
        }
    }

    fn invoke(&mut self, invocation: Invocation) -> io::Result<()> {
        let Invocation { thread, process, op, event, node } = invocation;
        match node {
            Some(_) => self.aimed += 1,
            None => self.invoked += 1,
        }
        let node = node.unwrap_or_else(|| {
            self.routing.node_for(thread, self.recorder.now_ns(), self.workload.keeps_node(&op))
        });
        let invoked_ns = self.recorder.record(Event { node: Some(node.to_string().into()), ..event })?;
        if let Some(aim) = self.interpreter.aimed_reads() {
            aim.note_request(thread, node);
        }
        let request = self.workload.request(&op, process);
        self.clients.send(thread, Job { node, op, request, invoked_ns });
        Ok(())
    }

    /// Records a completed operation, and all others that have completed by now.
    fn complete_all(&mut self, mut done: Option<Done>) -> io::Result<()> {
        while let Some(ended) = done {
            self.complete(ended)?;
            done = self.clients.done_now();
        }
        Ok(())
    }

    fn complete(&mut self, done: Done) -> io::Result<()> {
        let Done { thread, job, reply } = done;
        let served = reply.is_answered();
        let now = self.recorder.now_ns();
        if !served {
            self.routing.failed(thread, now);
        }
        let mut completion = self.workload.complete(&job.op, &job.request, reply);
        let latency_ns = now.saturating_sub(job.invoked_ns);
        self.audit.inspect(&job, &mut completion, now);
        self.timeouts.note(self.world, &job, served, latency_ns);
        self.counts.borrow_mut().count(completion.kind, latency_ns);
        if completion.kind == EventType::Ok {
            self.note_acknowledged(thread, &job.op);
        }
        match self.interpreter.complete(now, thread, completion) {
            Some(event) => {
                self.recorder.record(Event { node: Some(job.node.to_string().into()), ..event }).map(|_| ())
            }
            None => Ok(()),
        }
    }

    /// Tells the aimed reads of an acknowledged operation.
    fn note_acknowledged(&mut self, thread: Thread, op: &Op) {
        let is_aimed = self.interpreter.aimed_reads().is_some();
        let Some(read) = is_aimed.then(|| self.workload.read_back(op)).flatten() else { return };
        let leader = self.leader();
        if let Some(aim) = self.interpreter.aimed_reads() {
            aim.note_write(thread, &read, leader);
        }
    }

    /// The leader at the last poll of the status.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        lock(&self.view.electing).roles().leader
    }

    fn instant(&self, ns: u64) -> Instant {
        Instant::from_std(self.recorder.start()) + Duration::from_nanos(ns)
    }
}
