//! A Jepsen-style generator interpreter. It pulls operations from a generator, assigns them to threads and
//! processes, and converts replies to events.
//!
//! The interpreter performs no I/O. The runner drives it with wall-clock time, and the simulator with virtual
//! time.

use std::collections::BTreeMap;

use ordalia_history::verdict::{FinalReadResults, LivenessProbeResults, probe_kind};
use ordalia_history::{Event, EventType, Name, Process, Value};
use ordalia_node::NodeId;

use crate::sessions::Sessions;
use crate::{
    Completion, Context, ConvergenceReads, FinalReadRound, Generator, LivenessProbe, NextOp, Op,
    StaleReadProbes, Thread,
};

/// A burst does not skip a longer pause of the generator than this, in nanoseconds. Such a pause is no pacing.
const MAX_SKIPPED_NS: u64 = 1_000_000_000;

/// The driver's next action.
#[derive(Clone, Debug, PartialEq)]
pub enum InterpreterAction {
    /// Record and execute this invocation.
    Invoke(Box<Invocation>),
    /// Wait until an operation completes, or until the given time on the driver's clock, whichever is first.
    Wait {
        /// The deadline on the driver's clock, in nanoseconds, or `None` to wait only for a completion.
        until: Option<u64>,
    },
    /// The phase is over, and no operations are in flight.
    Finished,
}

/// The invocation of an operation.
#[derive(Clone, Debug, PartialEq)]
pub struct Invocation {
    /// The thread that performs the operation.
    pub thread: Thread,
    /// The thread's current process.
    pub process: u64,
    /// The operation to invoke.
    pub op: Op,
    /// The event to record. The recorder sets its index and time.
    pub event: Event,
    /// The destination node for a final read, targeted read or probe operation. If `None`,
    /// [routing](crate::ClientRouting) selects the node.
    pub node: Option<NodeId>,
}

/// A kind of operation that was invoked in a phase.
#[derive(Clone, Copy, Debug)]
pub(crate) struct InvokedKind {
    /// The name of the operations of this kind.
    pub f: &'static str,
    /// The lowest thread that invoked an operation of this kind.
    pub thread: Thread,
}

/// A finished load phase that a [`LivenessProbe`] can resume.
pub struct SuspendedLoad<'g> {
    pub(crate) generator: Box<dyn Generator + 'g>,
    /// The time on the generator's clock, in nanoseconds.
    pub(crate) time_ns: u64,
    pub(crate) kinds: BTreeMap<&'static str, InvokedKind>,
}

/// Where the operations of a phase come from.
enum Source<'g> {
    Workload(Box<dyn Generator + 'g>),
    FinalReads(Box<ConvergenceReads<'g>>),
    Probe(Box<LivenessProbe<'g>>),
}

impl Source<'_> {
    fn generator(&mut self) -> &mut dyn Generator {
        match self {
            Source::Workload(generator) => generator.as_mut(),
            Source::FinalReads(reads) => reads.as_mut(),
            Source::Probe(probe) => probe.as_mut(),
        }
    }
}

/// The state of a thread.
#[derive(Clone, Debug)]
struct ThreadState {
    /// The current process number of the thread in the history.
    process: u64,
    /// The operation that the thread has invoked and not completed, if there is one.
    open: Option<Op>,
    /// The node that the process was created for, if that is not the one that the thread prefers.
    guest_of: Option<NodeId>,
    /// The process numbers that replace `process` in the history, if sessions are bound to nodes. Generators never see them.
    sessions: Option<Sessions>,
}

/// Operations that are invoked ahead of their time.
#[derive(Clone, Debug, Default)]
struct Burst {
    /// The threads that may invoke them.
    threads: Vec<Thread>,
    remaining: u64,
}

/// Runs the current phase's generator on a test's client threads.
pub struct Interpreter<'g> {
    threads: Vec<ThreadState>,
    /// The threads without an open operation, in ascending order.
    free: Vec<Thread>,
    /// The generator of the current phase.
    source: Option<Source<'g>>,
    /// Reads that come before the operations of the source.
    stale_read_probes: Option<StaleReadProbes>,
    /// The keys that were read. `None` unless [`Interpreter::track_reads`] was called.
    reads: Option<FinalReadRound>,
    /// True if the phase invokes no more operations. Its generator still gets the completions.
    is_over: bool,
    /// The kinds of operation that the phase has invoked.
    kinds: BTreeMap<&'static str, InvokedKind>,
    /// Whether any operation in this phase received a response.
    has_response: bool,
    /// The start of the phase on the driver's clock. The times of the generator count from here.
    phase_start: u64,
    burst: Burst,
    /// The time that bursts have skipped on the generator's clock, in nanoseconds.
    skipped_ns: u64,
    /// When the generator's clock was stopped, on the driver's clock.
    stopped_ns: Option<u64>,
    /// The names of the operations so far. Events share them, instead of allocating a copy each.
    names: Vec<(&'static str, Name)>,
}

impl<'g> Interpreter<'g> {
    /// Creates an interpreter with idle threads and no generator. Thread `t` starts as process `t`.
    pub fn new(threads: usize) -> Self {
        let state =
            |thread| ThreadState { process: thread as u64, open: None, guest_of: None, sessions: None };
        Self {
            threads: (0..threads).map(state).collect(),
            free: (0..threads).collect(),
            source: None,
            stale_read_probes: None,
            reads: None,
            is_over: true,
            kinds: BTreeMap::new(),
            has_response: false,
            phase_start: 0,
            burst: Burst::default(),
            skipped_ns: 0,
            stopped_ns: None,
            names: Vec::new(),
        }
    }

    /// Gives each thread a separate process number at each node from now on. This is necessary if a checker treats a
    /// process as a session.
    pub fn bind_sessions_to_nodes(&mut self) {
        let threads = self.threads.len();
        for (thread, state) in self.threads.iter_mut().enumerate() {
            state.sessions = Some(Sessions::new(thread, threads));
        }
    }

    /// Addresses an invocation to the node that the driver has chosen. Call this before recording its event.
    pub fn address(&mut self, invocation: &mut Invocation, node: NodeId) {
        if let Some(sessions) = &mut self.threads[invocation.thread].sessions {
            invocation.process = sessions.invoke(node);
            invocation.event.process = Process::Client(invocation.process);
        }
    }

    /// Starts a phase. The generator's times are relative to `now_ns`.
    pub fn begin(&mut self, generator: Box<dyn Generator + 'g>, now_ns: u64) {
        self.begin_with(Source::Workload(generator), now_ns);
    }

    /// Starts the final reads. The driver sends each read to the node specified in its invocation.
    pub fn begin_final_reads(&mut self, reads: ConvergenceReads<'g>, now_ns: u64) {
        self.begin_with(Source::FinalReads(Box::new(reads)), now_ns);
    }

    /// Takes the results of the completed final reads. Returns `None` if the last phase was not the final
    /// reads.
    pub fn end_final_reads(&mut self) -> Option<FinalReadResults> {
        let Source::FinalReads(reads) = self.source.take()? else { return None };
        Some(reads.into_results())
    }

    /// Says what the final reads are waiting for, once they have taken long. Returns `None` in other phases, and after the first
    /// explanation.
    pub fn take_explanation(&mut self, now_ns: u64) -> Option<String> {
        let Some(Source::FinalReads(reads)) = &mut self.source else { return None };
        reads.take_explanation(now_ns.saturating_sub(self.phase_start))
    }

    /// Returns the number of client threads.
    pub fn threads(&self) -> usize {
        self.threads.len()
    }

    /// Starts the probe phase. The driver sends each operation to the node specified in its invocation, but
    /// does not record it.
    pub fn begin_probe(&mut self, probe: LivenessProbe<'g>, now_ns: u64) {
        self.begin_with(Source::Probe(Box::new(probe)), now_ns);
    }

    fn begin_with(&mut self, source: Source<'g>, now_ns: u64) {
        self.source = Some(source);
        self.phase_start = now_ns;
        self.burst = Burst::default();
        self.skipped_ns = 0;
        self.stopped_ns = None;
        self.is_over = false;
        self.has_response = false;
        self.stale_read_probes = None;
        self.kinds.clear();
    }

    /// Invokes the next `count` operations of the generator at once, or as many as the free ones of `threads` can take. The
    /// generator's clock skips the time between them, so they come in addition to its usual rate.
    pub fn add_burst(&mut self, threads: Vec<Thread>, count: u64) {
        self.burst = Burst { threads, remaining: count };
    }

    /// Stops the generator's clock until the next [`Interpreter::poll`], so that no operations become overdue meanwhile.
    pub fn stop_clock(&mut self, now_ns: u64) {
        self.stopped_ns = Some(now_ns);
    }

    /// Adds targeted reads to the current phase.
    pub fn add_targeted_reads(&mut self, reads: StaleReadProbes) {
        self.stale_read_probes = Some(reads);
    }

    /// Returns the current phase's targeted reads, if any. The driver notifies them of every request and
    /// acknowledged write.
    pub fn targeted_reads(&mut self) -> Option<&mut StaleReadProbes> {
        self.stale_read_probes.as_mut()
    }

    /// Starts tracking which keys are read. Tracking continues across phases.
    pub fn track_reads(&mut self) {
        self.reads = Some(FinalReadRound::default());
    }

    /// Takes the reads recorded since [`Interpreter::track_reads`].
    pub fn take_reads(&mut self) -> FinalReadRound {
        self.reads.take().unwrap_or_default()
    }

    /// Takes the finished load so that it can be resumed. Returns `None` if the last phase was the probe, or
    /// if no phase has run.
    pub fn suspend(&mut self, now_ns: u64) -> Option<SuspendedLoad<'g>> {
        let Source::Workload(generator) = self.source.take()? else { return None };
        let time_ns = self.generator_time(now_ns);
        Some(SuspendedLoad { generator, time_ns, kinds: std::mem::take(&mut self.kinds) })
    }

    /// Takes the results of the completed probe. Returns `None` if the last phase was not the probe, or if
    /// there was nothing to probe.
    pub fn end_probe(&mut self) -> Option<LivenessProbeResults> {
        let Source::Probe(probe) = self.source.take()? else { return None };
        probe.into_results()
    }

    /// Returns true if the last phase invoked operations but received no responses.
    pub fn got_no_response(&self) -> bool {
        !self.kinds.is_empty() && !self.has_response
    }

    /// Ends the phase: stops invoking operations and lets in-flight ones complete.
    pub fn finish(&mut self) {
        self.is_over = true;
    }

    /// Returns what the driver must do at `now_ns` on its clock. Call this again until it returns something other than
    /// [`InterpreterAction::Invoke`].
    pub fn poll(&mut self, now_ns: u64) -> InterpreterAction {
        if let Some(stopped_ns) = self.stopped_ns.take() {
            self.phase_start += now_ns.saturating_sub(stopped_ns);
        }
        if self.is_over {
            return self.drain();
        }
        if let Some(action) = self.continue_burst(now_ns) {
            return action;
        }
        let time = self.generator_time(now_ns);
        let threads = self.threads.len();
        let Some(source) = &mut self.source else { return self.drain() };

        // Nothing can be invoked until a thread is free.
        let Some(&last_free) = self.free.last() else { return InterpreterAction::Wait { until: None } };

        // Targeted reads take priority over generated operations. They use the last free thread, because many
        // generators prefer the first.
        if let Some(stale_read_probes) = &mut self.stale_read_probes
            && let Some((read, node)) = stale_read_probes.take(last_free)
        {
            let mut invocation = self.open(read, last_free, time);
            invocation.node = Some(node);
            return InterpreterAction::Invoke(Box::new(invocation));
        }

        match source.generator().next(&Context { time, free: &self.free, threads }) {
            NextOp::Op { op, thread, intended } => self.invoke(op, thread, intended, time),
            NextOp::Pending { until } => {
                InterpreterAction::Wait { until: until.map(|ns| self.driver_time(ns)) }
            }
            NextOp::Done => {
                self.finish();
                self.drain()
            }
        }
    }

    /// Invokes the next operation of the burst. Returns `None` if the burst is over, or cannot continue at once.
    fn continue_burst(&mut self, now_ns: u64) -> Option<InterpreterAction> {
        // The burst continues only if this call invokes an operation.
        let remaining = std::mem::take(&mut self.burst.remaining).checked_sub(1)?;
        let mut free = self.free.clone();
        free.retain(|thread| self.burst.threads.contains(thread));
        if free.is_empty() {
            return None;
        }

        let mut context =
            Context { time: self.generator_time(now_ns), free: &free, threads: self.threads.len() };
        let generator = self.source.as_mut()?.generator();
        let mut next = generator.next(&context);
        if let NextOp::Pending { until: Some(due) } = next
            && let Some(gap_ns @ ..=MAX_SKIPPED_NS) = due.checked_sub(context.time)
        {
            self.skipped_ns += gap_ns;
            context.time = due;
            next = generator.next(&context);
        }
        let NextOp::Op { op, thread, intended } = next else { return None };
        self.burst.remaining = remaining;
        Some(self.invoke(op, thread, intended, context.time))
    }

    /// Converts a time on the driver's clock to the generator's, which counts from the start of the phase.
    fn generator_time(&self, driver_ns: u64) -> u64 {
        self.stopped_ns.unwrap_or(driver_ns).saturating_sub(self.phase_start).saturating_add(self.skipped_ns)
    }

    /// The inverse of [`Self::generator_time`].
    fn driver_time(&self, generator_ns: u64) -> u64 {
        generator_ns.saturating_sub(self.skipped_ns).saturating_add(self.phase_start)
    }

    /// Completes a thread's in-flight operation. Returns the event to record, or `None` if the thread was
    /// idle. After an `info`, the thread continues as a new process.
    pub fn complete(&mut self, now_ns: u64, thread: Thread, completion: Completion) -> Option<Event> {
        let threads = self.threads.len() as u64;
        let state = self.threads.get_mut(thread)?;
        let op = state.open.take()?;
        let Completion { kind, value, error } = completion;
        if let Some(reads) = &mut self.reads {
            reads.note(&op, kind);
        }
        let mut event = event(state.process, kind, shared_name(&mut self.names, op.f), op.key, value);
        event.error = error;

        // After an `info` the operation may still take effect, so its process can never invoke another one. Adding the number
        // of threads gives a process number that no other thread uses.
        if kind == EventType::Info {
            state.process += threads;
        }
        let session = state.sessions.as_mut().and_then(|sessions| sessions.complete(kind == EventType::Info));

        // Free the thread, and keep the list sorted.
        let position = self.free.partition_point(|free| *free < thread);
        self.free.insert(position, thread);

        // Report the completion to everything that tracks the phase, and finally to the generator.
        if let Some(stale_read_probes) = &mut self.stale_read_probes {
            stale_read_probes.note_end(thread);
        }
        self.has_response |= event.is_response();
        if let Some(Source::Probe(probe)) = &mut self.source {
            probe.count(now_ns.saturating_sub(self.phase_start), thread, &event);
        }
        self.update(now_ns, &event);
        event.process = session.map_or(event.process, Process::Client);
        Some(event)
    }

    /// Tells the driver to wait while any operation is open, and then that the phase is finished.
    fn drain(&self) -> InterpreterAction {
        if self.free.len() == self.threads.len() {
            InterpreterAction::Finished
        } else {
            InterpreterAction::Wait { until: None }
        }
    }

    /// Gives an operation to a free thread. `intended` is the time at which it was due, counted from the start of the phase.
    fn open(&mut self, op: Op, thread: Thread, intended: u64) -> Invocation {
        self.free.retain(|free| *free != thread);
        let intended = Some(self.driver_time(intended));
        let state = &mut self.threads[thread];
        let f = shared_name(&mut self.names, op.f);
        let mut event = event(state.process, EventType::Invoke, f, op.key.clone(), op.value.clone());
        event.intended = intended;
        state.open = Some(op.clone());
        Invocation { thread, process: state.process, op, event, node: None }
    }

    /// Invokes an operation of the generator. `intended` and `time` count from the start of the phase.
    fn invoke(&mut self, op: Op, thread: Thread, intended: u64, time: u64) -> InterpreterAction {
        // The final reads and the probe choose their own nodes. For all other operations the routing chooses.
        let (node, is_guest) = match &self.source {
            Some(Source::FinalReads(reads)) => reads.node_of(thread).unzip(),
            Some(Source::Probe(probe)) => (probe.node_of(thread), None),
            _ => (None, None),
        };
        // A guest is a new process, because a session guarantee need not hold for a client that moves between replicas.
        let guest_of = node.filter(|_| is_guest == Some(true));
        if std::mem::replace(&mut self.threads[thread].guest_of, guest_of) != guest_of {
            self.threads[thread].process += self.threads.len() as u64;
        }

        let mut invocation = Box::new(self.open(op, thread, intended.min(time)));
        invocation.node = node;
        self.update(self.driver_time(time), &invocation.event);

        // Remember each kind of operation with the lowest thread that invoked it, for the probe.
        let op = &invocation.op;
        let kind = self.kinds.entry(probe_kind(op.f, &op.value)).or_insert(InvokedKind { f: op.f, thread });
        kind.thread = kind.thread.min(thread);
        InterpreterAction::Invoke(invocation)
    }

    /// Passes an event to the generator of the phase.
    fn update(&mut self, now_ns: u64, event: &Event) {
        let time = self.generator_time(now_ns);
        let threads = self.threads.len();
        if let Some(source) = &mut self.source {
            source.generator().update(&Context { time, free: &self.free, threads }, event);
        }
    }
}

/// The most names that are shared. A workload has only a few, so a list is enough.
const MAX_NAMES: usize = 32;

/// Returns the name `f`, and remembers it. The address identifies a literal, and is faster to compare than its text.
fn shared_name(names: &mut Vec<(&'static str, Name)>, f: &'static str) -> Name {
    if let Some((_, name)) = names.iter().find(|(known, _)| std::ptr::eq(*known, f)) {
        return name.clone();
    }
    let name = Name::from(f);
    if names.len() < MAX_NAMES {
        names.push((f, name.clone()));
    }
    name
}

/// An event of an operation, without index and time.
fn event(process: u64, kind: EventType, f: Name, key: Option<Value>, value: Value) -> Event {
    Event {
        index: 0,
        time: 0,
        process: Process::Client(process),
        kind,
        f,
        key,
        value,
        error: None,
        node: None,
        intended: None,
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::OpError;

    use super::*;

    /// Endless writes on the first free thread.
    struct Writes(u64);

    impl Generator for Writes {
        fn next(&mut self, context: &Context<'_>) -> NextOp {
            self.0 += 1;
            let op = Op { f: "write", key: None, value: self.0.into() };
            NextOp::Op { op, thread: context.free[0], intended: context.time }
        }
    }

    fn invoked(poll: InterpreterAction) -> (Thread, Process) {
        match poll {
            InterpreterAction::Invoke(invocation) => (invocation.thread, invocation.event.process),
            other => panic!("expected an invocation, found {other:?}"),
        }
    }

    #[test]
    fn after_info_a_thread_gets_a_new_process_number() {
        let mut interpreter = Interpreter::new(2);
        interpreter.begin(Box::new(Writes(0)), 100);
        assert_eq!(invoked(interpreter.poll(100)), (0, Process::Client(0)));
        assert_eq!(invoked(interpreter.poll(100)), (1, Process::Client(1)));
        assert_eq!(interpreter.poll(101), InterpreterAction::Wait { until: None });
        let lost = Completion::info(Value::Null, OpError::new("timeout"));
        assert_eq!(interpreter.complete(102, 0, lost).map(|event| event.kind), Some(EventType::Info));
        assert_eq!(invoked(interpreter.poll(103)), (0, Process::Client(2)));
        assert!(interpreter.complete(104, 1, Completion::ok(Value::Null)).is_some());
        assert_eq!(invoked(interpreter.poll(105)), (1, Process::Client(1)));
    }

    /// The processes of one thread's operations, given their nodes and whether they are indeterminate.
    fn processes(mut interpreter: Interpreter<'_>, steps: &[(u16, bool)]) -> Vec<u64> {
        interpreter.begin(Box::new(Writes(0)), 0);
        let perform = |&(node, is_lost): &(u16, bool)| {
            let InterpreterAction::Invoke(mut invocation) = interpreter.poll(0) else {
                panic!("no invocation")
            };
            interpreter.address(&mut invocation, NodeId::new(node));
            let complete = if is_lost { Completion::info } else { Completion::fail };
            let completion = interpreter.complete(0, 0, complete(Value::Null, OpError::new("down"))).unwrap();
            assert_eq!(
                [invocation.event.process, completion.process],
                [Process::Client(invocation.process); 2]
            );
            invocation.process
        };
        steps.iter().map(perform).collect()
    }

    #[test]
    fn a_bound_session_stays_at_its_node_until_an_info() {
        let steps = [(1, false), (2, false), (1, false), (2, true), (2, false), (1, false)];
        assert_eq!(processes(Interpreter::new(2), &steps), [0, 0, 0, 0, 2, 2]);
        let mut bound = Interpreter::new(2);
        bound.bind_sessions_to_nodes();
        assert_eq!(processes(bound, &steps), [0, 2, 0, 2, 4, 0]);
    }

    #[test]
    fn targeted_reads_come_first_and_end_with_their_phase() {
        let old = NodeId::new(2);
        let new = NodeId::new(1);
        let mut interpreter = Interpreter::new(2);
        interpreter.begin(Box::new(Writes(0)), 0);
        interpreter.add_targeted_reads(StaleReadProbes::new(NodeId::all(2), Some(old)));
        let read = Op { f: "read", key: None, value: Value::Null };
        interpreter.targeted_reads().unwrap().note_write(0, &read, Some(new));
        let InterpreterAction::Invoke(first) = interpreter.poll(0) else { panic!("expected an invocation") };
        assert_eq!((first.op, first.thread, first.node), (read, 1, Some(old)));
        interpreter.begin(Box::new(Writes(0)), 0);
        let InterpreterAction::Invoke(next) = interpreter.poll(0) else { panic!("expected an invocation") };
        assert_eq!((next.op.f, next.node), ("write", None));
    }

    /// Starts writes that are a millisecond apart on four threads, of which the first one takes the write at time 0.
    fn paced() -> Interpreter<'static> {
        let mut interpreter = Interpreter::new(4);
        interpreter.begin(Box::new(crate::generators::delay(1_000_000, Writes(0))), 0);
        invoked(interpreter.poll(0));
        interpreter
    }

    #[test]
    fn a_burst_comes_in_addition_to_the_usual_rate() {
        let mut interpreter = paced();
        interpreter.add_burst(vec![2, 3], 1);
        assert_eq!(invoked(interpreter.poll(5)).0, 2);
        assert_eq!(interpreter.poll(5), InterpreterAction::Wait { until: Some(1_000_005) });
    }

    #[test]
    fn no_operations_become_overdue_while_the_clock_is_stopped() {
        let mut interpreter = paced();
        interpreter.stop_clock(5);
        assert_eq!(interpreter.poll(7_000_005), InterpreterAction::Wait { until: Some(8_000_000) });
    }

    #[test]
    fn a_burst_ends_when_its_threads_are_busy() {
        let mut interpreter = paced();
        interpreter.add_burst(vec![0, 3], 5);
        assert_eq!(invoked(interpreter.poll(0)).0, 3);
        assert!(matches!(interpreter.poll(0), InterpreterAction::Wait { .. }));
        interpreter.complete(1, 3, Completion::ok(Value::Null));
        assert!(matches!(interpreter.poll(1), InterpreterAction::Wait { .. }));
    }

    #[test]
    fn a_phase_ends_after_the_last_open_operation() {
        let mut interpreter = Interpreter::new(1);
        assert_eq!(interpreter.poll(0), InterpreterAction::Finished);
        interpreter.begin(Box::new(Writes(0)), 0);
        invoked(interpreter.poll(0));
        interpreter.finish();
        assert_eq!(interpreter.poll(1), InterpreterAction::Wait { until: None });
        assert!(interpreter.complete(2, 0, Completion::ok(Value::Null)).is_some());
        assert!(interpreter.complete(2, 0, Completion::ok(Value::Null)).is_none());
        assert_eq!(interpreter.poll(3), InterpreterAction::Finished);
    }
}
