//! Load generation for a program with one script per client thread. A script receives the outcome of each of
//! its operations and responds with its next step, which is an operation or a wait.
//!
//! The rate limit is shared by all scripts. The script whose operation has been ready the longest goes next.

use std::sync::mpsc::Receiver;

use ordalia_generator::{Context, Generator, NextOp, Op, Thread, WorkloadSettings, generators};
use ordalia_history::{Event, Process, Value};
use ordalia_runner::target::TargetError;

use super::requests::{self, Step};
use super::worker::{POLL_NS, Worker};
use crate::programs::channel::Channel;
use crate::programs::protocol::ScriptCompletion;

/// The state of one script. Times are in nanoseconds since the load phase started.
enum State {
    /// Waiting for the program to return the next step.
    Requested(Receiver<Step>),
    /// Sleeping until the given time.
    Waiting { until_ns: u64 },
    /// Waiting for the rate limit to allow the operation.
    Ready { op: Op, since_ns: u64 },
    /// Waiting for the operation to complete.
    Invoked,
}

impl State {
    fn from_step(step: Step, now_ns: u64) -> Self {
        match step {
            Step::Invoke(op) => Self::Ready { op, since_ns: now_ns },
            Step::Wait { ms } => {
                Self::Waiting { until_ns: now_ns.saturating_add(ms.saturating_mul(1_000_000)) }
            }
        }
    }

    fn resumed(worker: &Worker, client: Thread, completion: Option<ScriptCompletion>) -> Self {
        Self::Requested(worker.submit(move |channel| requests::resume(channel, client, completion.as_ref())))
    }
}

/// A generator that runs one script per client thread.
pub(super) struct Scripts {
    worker: Worker,
    /// The state of each thread's script.
    states: Vec<State>,
    /// The rate limiter, which yields dummy operations. Each one allows one script to invoke its real operation.
    turns: Box<dyn Generator>,
    /// The time of the last [`Generator::next`] call, in nanoseconds since the load phase started.
    now_ns: u64,
}

impl Scripts {
    /// Waits for each script's first step, and then hands the program over to a worker.
    pub fn start(mut channel: Channel, clients: usize) -> Result<(Self, Worker), TargetError> {
        let mut states = Vec::new();
        for client in 0..clients {
            let step = requests::resume(&mut channel, client, None)?;
            states.push(State::from_step(step, 0));
        }
        let worker = Worker::start(channel)?;
        let turns = Box::new(generators::idle());
        Ok((Self { worker: worker.clone(), states, turns, now_ns: 0 }, worker))
    }

    /// Starts a load phase at the configured rate. Its clock starts at 0, and the scripts continue where they
    /// left off.
    pub fn begin(&mut self, settings: &WorkloadSettings) {
        let turn = Op { f: "turn", key: None, value: Value::Null };
        self.turns = settings.paced(generators::repeat(turn));
        for state in &mut self.states {
            match state {
                State::Waiting { until_ns } => *until_ns = until_ns.saturating_sub(self.now_ns),
                State::Ready { since_ns, .. } => *since_ns = 0,
                State::Requested(_) | State::Invoked => {}
            }
        }
        self.now_ns = 0;
    }

    /// Collects any steps that have arrived, and resumes scripts whose wait has expired.
    fn advance(&mut self, now_ns: u64) {
        self.now_ns = now_ns;
        for (client, state) in self.states.iter_mut().enumerate() {
            if let State::Requested(response) = state
                && let Ok(step) = response.try_recv()
            {
                *state = State::from_step(step, now_ns);
            }
            if let State::Waiting { until_ns } = state
                && *until_ns <= now_ns
            {
                *state = State::resumed(&self.worker, client, None);
            }
        }
    }

    /// Returns when [`Scripts::advance`] should next run, or `None` if only a completion can make progress.
    fn wake_ns(&self) -> Option<u64> {
        let wake_ns = |state: &State| match state {
            State::Requested(_) => Some(self.now_ns.saturating_add(POLL_NS)),
            State::Waiting { until_ns } => Some(*until_ns),
            State::Ready { .. } | State::Invoked => None,
        };
        self.states.iter().filter_map(wake_ns).min()
    }

    /// Returns the free thread whose operation has been ready the longest, as a pair of ready time and thread.
    fn longest_ready(&self, free: &[Thread]) -> Option<(u64, Thread)> {
        let ready = |thread: &Thread| match self.states.get(*thread) {
            Some(State::Ready { since_ns, .. }) => Some((*since_ns, *thread)),
            _ => None,
        };
        free.iter().filter_map(ready).min()
    }
}

impl Generator for Scripts {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        self.advance(context.time);
        let Some((since_ns, thread)) = self.longest_ready(context.free) else {
            return NextOp::Pending { until: self.wake_ns() };
        };
        let due_ns = match self.turns.next(context) {
            NextOp::Op { intended, .. } => intended,
            NextOp::Pending { until } => {
                return NextOp::Pending { until: until.into_iter().chain(self.wake_ns()).min() };
            }
            NextOp::Done => return NextOp::Done,
        };
        let State::Ready { op, .. } = std::mem::replace(&mut self.states[thread], State::Invoked) else {
            unreachable!("`longest_ready` has chosen this thread")
        };
        // An operation cannot be due before it is ready. Otherwise, a script's waits would be measured as system
        // latency.
        NextOp::Op { op, thread, intended: due_ns.max(since_ns) }
    }

    fn update(&mut self, context: &Context<'_>, event: &Event) {
        let Process::Client(process) = event.process else { return };
        let Some(completion) = ScriptCompletion::new(event) else { return };
        // After each indeterminate outcome, a thread's process number increases by the number of threads.
        let client = process as Thread % context.threads;
        if let Some(state) = self.states.get_mut(client)
            && matches!(state, State::Invoked)
        {
            *state = State::resumed(&self.worker, client, Some(completion));
        }
    }
}
