//! The one loop that runs tests: for sweeps, campaigns, gates, comparisons, searches, shrinking and verifying.
//!
//! A [`Batch`] asks its [`Source`] for a test whenever a thread is free, and passes each outcome back. A source therefore needs no
//! locking, and can choose each test from all earlier outcomes. The batch decides when no more tests may start, stops those in
//! progress, and keeps the journal. A shard is a batch whose source has only a part of the tests.

mod budget;
mod journal;
mod panic;
#[cfg(test)]
mod tests;

use std::io;
use std::marker::PhantomData;
use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

pub use budget::TimeBudget;
pub use journal::{BatchJournal, Earlier, Recording, UNFINISHED};
use ordalia_store::record::RecordError;
pub use panic::{CaughtPanic, catch_panic};
use serde::Serialize;
use serde::de::DeserializeOwned;
use thiserror::Error;

use crate::Row;

/// How often the batch checks whether it must stop while tests are running.
const TICK: Duration = Duration::from_millis(50);

/// A test that has taken this long is made durable at once.
const COSTLY: Duration = Duration::from_millis(500);

/// The batch could not spawn a thread.
#[derive(Debug, Error)]
#[error("cannot start the threads for {threads} parallel tests: {source}")]
pub struct ThreadError {
    threads: usize,
    source: io::Error,
}

/// Decides which tests run, and receives their outcomes. `R` is what it records about a test, and `X` about all of them.
pub trait Source<R = Row, X: Default = ()> {
    /// The description of one test.
    type Test: Send;
    /// What a thread returns for a test.
    type Outcome: Send;
    /// The error that ends the batch.
    type Error: From<ThreadError> + From<RecordError>;

    /// Returns the next test, or `None` if none can start right now. The batch ends when no test is running and none can start.
    ///
    /// # Errors
    /// An error ends the batch.
    fn next(&mut self) -> Result<Option<Self::Test>, Self::Error>;

    /// Receives a test's outcome, and returns its rows for the journal. Outcomes arrive in any order, also after an error.
    ///
    /// # Errors
    /// An error ends the batch.
    fn finish(&mut self, test: Self::Test, outcome: Self::Outcome) -> Result<Vec<R>, Self::Error>;

    /// Returns whether the result is certain, so that no further test is needed.
    fn is_decided(&self) -> bool {
        false
    }

    /// Returns whether a test must run even if the budget is spent or the result is certain.
    fn owes_test(&self) -> bool {
        false
    }

    /// Returns what the journal must know beyond the rows.
    fn totals(&self) -> X {
        X::default()
    }

    /// Receives an error of the journal.
    ///
    /// # Errors
    /// By default, the error ends the batch.
    fn on_journal_error(&mut self, error: RecordError) -> Result<(), Self::Error> {
        Err(error.into())
    }
}

/// Why the tests in progress should stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StopReason {
    /// The batch was interrupted, has failed or is decided.
    Cancelled,
    /// The [cutoff](TimeBudget::cutoff) has passed.
    Overdue,
}

/// The limits of a batch.
pub struct Batch<'a, R = Row, X = ()> {
    /// The maximum number of parallel tests.
    pub jobs: usize,
    /// When tests no longer start, and when they are stopped.
    pub budget: TimeBudget,
    /// Returns true once the user has interrupted the batch.
    pub is_interrupted: &'a dyn Fn() -> bool,
    /// Called when the tests in progress should stop, at most once for each reason.
    pub on_stop: &'a dyn Fn(StopReason),
    /// Without a journal, the batch cannot be resumed.
    pub journal: Option<&'a BatchJournal<R, X>>,
}

/// A test with its duration, and with its outcome or the payload of its panic.
type Finished<T, O> = (T, Duration, thread::Result<O>);

impl<'a, R: Serialize + DeserializeOwned, X: Serialize + DeserializeOwned + Default> Batch<'a, R, X> {
    /// Creates a batch without a journal, whose tests watch for an interrupt themselves.
    pub fn new(jobs: usize, budget: TimeBudget, is_interrupted: &'a dyn Fn() -> bool) -> Self {
        Self { jobs, budget, is_interrupted, on_stop: &|_| {}, journal: None }
    }

    /// Runs a source's tests, and returns once every test that has started is finished.
    ///
    /// # Errors
    /// Returns the first error of the source or the journal. Fails before any test if the threads cannot be spawned.
    ///
    /// # Panics
    /// A panic in `execute` reaches the calling thread once the other tests in progress have finished.
    pub fn run<S: Source<R, X>>(
        &self,
        source: &mut S,
        execute: impl Fn(&S::Test) -> S::Outcome + Sync,
    ) -> Result<(), S::Error> {
        let threads = self.jobs.max(1);
        let (test_sender, test_receiver) = mpsc::channel::<S::Test>();
        let (finished_sender, finished_receiver) = mpsc::channel();
        let test_receiver = Mutex::new(test_receiver);

        let work = || {
            // The lock is released before the test runs.
            let receive = || test_receiver.lock().unwrap_or_else(PoisonError::into_inner).recv();
            while let Ok(test) = receive() {
                let started = Instant::now();
                let outcome = catch_unwind(AssertUnwindSafe(|| execute(&test)));
                if finished_sender.send((test, started.elapsed(), outcome)).is_err() {
                    return;
                }
            }
        };

        thread::scope(|scope| {
            // The threads end when this sender is dropped, on every way out of the scope.
            let test_sender = test_sender;
            for _ in 0..threads {
                let spawned = thread::Builder::new().spawn_scoped(scope, work);
                spawned.map_err(|source| ThreadError { threads, source })?;
            }
            self.dispatch(source, &test_sender, &finished_receiver)
        })
    }

    /// Keeps the threads busy until no more tests can start.
    fn dispatch<S: Source<R, X>>(
        &self,
        source: &mut S,
        tests: &Sender<S::Test>,
        finished: &Receiver<Finished<S::Test, S::Outcome>>,
    ) -> Result<(), S::Error> {
        let mut running = 0;
        let mut first_error = None;
        let mut first_panic = None;
        let mut stops = Vec::new();
        loop {
            let must_end = first_error.is_some() || first_panic.is_some() || (self.is_interrupted)();
            let is_cancelled = must_end || source.is_decided();
            let is_wanted = !must_end && (source.owes_test() || !(is_cancelled || self.budget.is_spent()));
            if is_wanted && running < self.jobs.max(1) {
                match source.next() {
                    Ok(Some(test)) => {
                        // Sending cannot fail, because the receiver outlives this function.
                        let _ = tests.send(test);
                        running += 1;
                        continue;
                    }
                    Ok(None) => {}
                    Err(error) => first_error = Some(error),
                }
            }
            if running == 0 {
                break;
            }
            for (reason, applies) in
                [(StopReason::Cancelled, is_cancelled), (StopReason::Overdue, self.budget.is_overdue())]
            {
                if applies && !stops.contains(&reason) {
                    stops.push(reason);
                    (self.on_stop)(reason);
                }
            }

            let mut is_costly = false;
            if let Ok((test, time, outcome)) = finished.recv_timeout(TICK) {
                running -= 1;
                is_costly = time >= COSTLY;
                match outcome.map(|outcome| source.finish(test, outcome)) {
                    Ok(Ok(rows)) => self.record(rows),
                    Ok(Err(error)) => first_error = first_error.or(Some(error)),
                    Err(panic) => first_panic = first_panic.or(Some(panic)),
                }
            }
            first_error = first_error.or(self.save(source, is_costly, false).err());
        }
        first_error = first_error.or(self.save(source, false, true).err());
        if let Some(panic) = first_panic {
            resume_unwind(panic);
        }
        first_error.map_or(Ok(()), Err)
    }

    fn record(&self, rows: Vec<R>) {
        if let Some(journal) = self.journal {
            journal.push(rows);
        }
    }

    fn save<S: Source<R, X>>(
        &self,
        source: &mut S,
        is_urgent: bool,
        is_ending: bool,
    ) -> Result<(), S::Error> {
        match self.journal.filter(|journal| is_urgent || journal.is_due(is_ending)) {
            Some(journal) => journal
                .flush(source.totals(), self.budget.elapsed())
                .or_else(|error| source.on_journal_error(error)),
            None => Ok(()),
        }
    }

    /// Runs the tests of an iterator. `finish` returns each test's rows, within [`ControlFlow::Break`] if no more tests may start.
    ///
    /// # Errors
    /// Returns the first error of `finish`, or fails like [`Self::run`].
    pub fn run_each<T: Send, O: Send, E: From<ThreadError> + From<RecordError>>(
        &self,
        tests: impl IntoIterator<Item = T>,
        execute: impl Fn(&T) -> O + Sync,
        finish: impl FnMut(T, O) -> Result<ControlFlow<Vec<R>, Vec<R>>, E>,
    ) -> Result<(), E> {
        self.run(
            &mut IteratorSource { tests: Some(tests.into_iter()), finish, outcome: PhantomData },
            execute,
        )
    }
}

struct IteratorSource<I, F, O> {
    /// `None` after a break.
    tests: Option<I>,
    finish: F,
    outcome: PhantomData<fn(O)>,
}

impl<R, X: Default, I, F, O: Send, E> Source<R, X> for IteratorSource<I, F, O>
where
    I: Iterator<Item: Send>,
    F: FnMut(I::Item, O) -> Result<ControlFlow<Vec<R>, Vec<R>>, E>,
    E: From<ThreadError> + From<RecordError>,
{
    type Test = I::Item;
    type Outcome = O;
    type Error = E;

    fn next(&mut self) -> Result<Option<I::Item>, E> {
        Ok(self.tests.as_mut().and_then(Iterator::next))
    }

    fn finish(&mut self, test: I::Item, outcome: O) -> Result<Vec<R>, E> {
        match (self.finish)(test, outcome)? {
            ControlFlow::Continue(rows) => Ok(rows),
            ControlFlow::Break(rows) => {
                self.tests = None;
                Ok(rows)
            }
        }
    }
}
