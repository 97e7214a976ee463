//! Checks a concurrent data structure against a typed model, without files or JSON.

use std::fmt::Debug;
use std::hash::Hash;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use ordalia_history::{Event, EventType, Operation, Process, Value, nanos};

use crate::linearizable::{Model, ParsedOp, UnsupportedOperation, ValueInterner};
use crate::{Budget, Checker, History, Judgement, Linearizable, Verdict};

/// A single-threaded implementation that serves as the specification for a concurrent object.
///
/// Keep the state small, because a search stores many copies. If an operation can have several results in the
/// same state, implement [`Model`] instead.
pub trait SequentialSpec: Clone + Eq + Hash + Debug + Send + Sync + 'static {
    /// An operation with its arguments.
    type Op: Clone + Eq + Hash + Debug + Send + Sync;
    /// The result of an operation.
    type Output: Clone + Eq + Hash + Debug + Send + Sync;

    /// Returns the initial state.
    fn init() -> Self;

    /// Applies an operation, and returns its result.
    fn step(&mut self, op: &Self::Op) -> Self::Output;
}

/// Records operations from multiple threads on a single object, and checks that they are linearizable.
///
/// The recorder takes a lock before and after each operation, but does not hold it during the operation.
///
/// ```
#[doc = include_str!("../examples/own_model.rs")]
/// ```
#[derive(Debug)]
pub struct Recorder<S: SequentialSpec> {
    started: Instant,
    log: Mutex<Log<S>>,
}

#[derive(Debug)]
struct Log<S: SequentialSpec> {
    events: Vec<Event>,
    /// For each event, its operation if it is an invocation.
    calls: Vec<Option<Call<S>>>,
    /// The processes without an open operation. Operations that overlap need different processes.
    idle: Vec<u64>,
    processes: u64,
}

/// An operation, with its result if it has returned.
type Call<S> = (<S as SequentialSpec>::Op, Option<<S as SequentialSpec>::Output>);

/// An operation that has been invoked but not completed. Dropping it makes the operation indeterminate,
/// meaning that it may take effect at any later time.
#[derive(Debug)]
#[must_use = "the operation is indeterminate unless you call `complete`"]
pub struct PendingOperation<'a, S: SequentialSpec> {
    recorder: &'a Recorder<S>,
    invocation: usize,
    process: u64,
}

impl<S: SequentialSpec> Default for Recorder<S> {
    fn default() -> Self {
        let log = Log { events: Vec::new(), calls: Vec::new(), idle: Vec::new(), processes: 0 };
        Self { started: Instant::now(), log: Mutex::new(log) }
    }
}

impl<S: SequentialSpec> Recorder<S> {
    /// Runs `perform`, records it as the given operation, and returns its result.
    pub fn record(&self, op: S::Op, perform: impl FnOnce() -> S::Output) -> S::Output {
        let pending = self.invoke(op);
        let output = perform();
        pending.complete(output.clone());
        output
    }

    /// Records an invocation. Call this before the operation can have any effect.
    pub fn invoke(&self, op: S::Op) -> PendingOperation<'_, S> {
        let name = format!("{op:?}");
        let mut log = self.log();
        let process = log.idle.pop().unwrap_or(log.processes);
        log.processes = log.processes.max(process + 1);
        let invocation = log.events.len();
        let event = Event::new(
            invocation as u64,
            self.now_ns(),
            Process::Client(process),
            EventType::Invoke,
            name.into(),
            Value::Null,
        );
        log.events.push(event);
        log.calls.push(Some((op, None)));
        PendingOperation { recorder: self, invocation, process }
    }

    /// Checks the operations recorded so far. The verdict is unknown if none has completed or the budget runs
    /// out.
    pub fn check(&self, budget: &Budget) -> Judgement {
        let log = self.log();
        let events = log.events.clone();
        let calls = log.calls.clone();
        drop(log);
        let history =
            History::new(events).expect("a process has one operation at a time, and time does not go back");
        Linearizable::new(SpecModel::<S> { calls }).check(&history, budget)
    }

    /// Checks the operations recorded so far, using the default [`Budget`].
    ///
    /// # Panics
    /// Panics with an explanation if the verdict is invalid or unknown.
    #[track_caller]
    pub fn assert_linearizable(&self) {
        let judgement = self.check(&Budget::default());
        assert!(
            judgement.valid == Verdict::Valid,
            "the history is {}: {}",
            judgement.valid,
            judgement.reasons().join("\n")
        );
    }

    fn log(&self) -> MutexGuard<'_, Log<S>> {
        self.log.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// It is read under the lock, so that the times are in the order of the events.
    fn now_ns(&self) -> u64 {
        nanos(self.started.elapsed())
    }
}

impl<S: SequentialSpec> PendingOperation<'_, S> {
    /// Records the result. Call it after the operation has returned.
    pub fn complete(self, output: S::Output) {
        let value = Value::from(format!("{output:?}"));
        let mut log = self.recorder.log();
        let index = log.events.len() as u64;
        let time = self.recorder.now_ns();
        let event = Event { index, time, kind: EventType::Ok, value, ..log.events[self.invocation].clone() };
        log.events.push(event);
        log.calls.push(None);
        log.idle.push(self.process);
        let (_, result) = log.calls[self.invocation].as_mut().expect("every invocation has its call");
        *result = Some(output);
    }
}

/// Adapts a [`SequentialSpec`] to [`Model`]. It parses nothing, and looks up each typed operation by its invocation
/// index.
struct SpecModel<S: SequentialSpec> {
    calls: Vec<Option<Call<S>>>,
}

impl<S: SequentialSpec> Model for SpecModel<S> {
    type State = S;
    type Op = Call<S>;

    fn name(&self) -> &'static str {
        std::any::type_name::<S>()
    }

    fn object(&self) -> &'static str {
        "object"
    }

    fn init(&self, _: &mut ValueInterner) -> S {
        S::init()
    }

    fn parse(
        &self,
        operation: &Operation,
        _: &mut ValueInterner,
    ) -> Result<ParsedOp<Call<S>>, UnsupportedOperation> {
        let call =
            self.calls[operation.invoke_index as usize].clone().expect("every invocation has its call");
        Ok(if call.1.is_some() { ParsedOp::Required(call) } else { ParsedOp::Optional(call) })
    }

    fn step(&self, state: &S, (op, result): &Call<S>) -> Option<S> {
        let mut next = state.clone();
        let output = next.step(op);
        result.as_ref().is_none_or(|result| *result == output).then_some(next)
    }

    fn depends_on_state(&self, (_, result): &Call<S>) -> bool {
        result.is_some()
    }

    fn show_state(&self, state: &S, _: &ValueInterner) -> String {
        format!("{state:?}")
    }

    fn show(&self, (op, result): &Call<S>, _: &ValueInterner) -> String {
        result.as_ref().map_or_else(|| format!("{op:?}"), |result| format!("{op:?} → {result:?}"))
    }

    fn claim(&self, (_, result): &Call<S>, _: &ValueInterner) -> String {
        result.as_ref().map_or_else(|| "did not return".to_owned(), |result| format!("returned {result:?}"))
    }

    fn legal(&self, state: &S, (op, _): &Call<S>, values: &ValueInterner) -> String {
        self.show(&(op.clone(), Some(state.clone().step(op))), values)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;
    use std::sync::atomic::AtomicU64;
    use std::sync::atomic::Ordering::SeqCst;

    use super::*;

    #[derive(Clone, Debug, PartialEq, Eq, Hash)]
    struct PendingRequests(u64);

    impl SequentialSpec for PendingRequests {
        type Op = &'static str;
        type Output = u64;

        fn init() -> Self {
            Self(0)
        }

        fn step(&mut self, _: &&'static str) -> u64 {
            self.0 += 1;
            self.0
        }
    }

    /// Two threads take 100 tickets each. Both are inside every operation when they pass the barrier.
    #[expect(clippy::disallowed_methods, reason = "a test may fail by panicking")]
    fn race(take: impl Fn(&AtomicU64, &Barrier) -> u64 + Sync) -> Judgement {
        let recorder = Recorder::<PendingRequests>::default();
        let last = AtomicU64::new(0);
        let barrier = Barrier::new(2);
        std::thread::scope(|scope| {
            for _ in 0..2 {
                scope.spawn(|| (0..100).for_each(|_| _ = recorder.record("take", || take(&last, &barrier))));
            }
        });
        recorder.check(&Budget::default())
    }

    #[test]
    fn an_atomic_counter_is_linearizable() {
        let judgement = race(|last, barrier| {
            barrier.wait();
            last.fetch_add(1, SeqCst) + 1
        });
        assert_eq!(
            (judgement.valid, &serde_json::json!(judgement)["operations"]),
            (Verdict::Valid, &Value::from(200))
        );
    }

    #[test]
    fn a_lost_update_is_found() {
        let judgement = race(|last, barrier| {
            let handle = last.load(SeqCst) + 1;
            barrier.wait();
            last.store(handle, SeqCst);
            handle
        });
        assert_eq!(judgement.valid, Verdict::Invalid);
        assert!(judgement.reasons()[0].contains("returned 1, but"), "{:?}", judgement.reasons());
    }

    #[test]
    fn an_operation_that_never_returns_takes_effect_at_most_once() {
        for (handle, expected) in [(1, Verdict::Valid), (2, Verdict::Valid), (3, Verdict::Invalid)] {
            let recorder = Recorder::<PendingRequests>::default();
            drop(recorder.invoke("take"));
            recorder.record("take", || handle);
            assert_eq!(recorder.check(&Budget::default()).valid, expected, "{handle}");
        }
    }

    #[test]
    #[should_panic(expected = "the history is unknown")]
    fn an_empty_history_does_not_pass() {
        Recorder::<PendingRequests>::default().assert_linearizable();
    }
}
