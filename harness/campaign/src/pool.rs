//! The thread pool that runs every batch of tests: sweeps, campaigns, gates, comparisons, searches and
//! shrinking.
//!
//! A batch is a [`JobSource`]. The calling thread requests a job from the source whenever a worker is free,
//! and passes each outcome back to it. A source therefore needs no locking, and can choose each job based on
//! all earlier outcomes.

use std::any::Any;
use std::io;
use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use thiserror::Error;

/// The longest time between two calls of [`JobSource::tick`] while jobs are running.
const TICK: Duration = Duration::from_millis(100);

/// The pool could not spawn a thread.
#[derive(Debug, Error)]
#[error("cannot start the threads for {threads} parallel tests: {source}")]
pub struct PoolError {
    threads: usize,
    source: io::Error,
}

/// Decides which jobs run, and collects their outcomes.
pub trait JobSource {
    /// The description of one job.
    type Job: Send;
    /// What a worker returns for a job.
    type Outcome: Send;
    /// The error that ends the batch.
    type Error: From<PoolError>;

    /// Returns the next job, or `None` if no job can start right now. The batch finishes when no job is
    /// running and none can start.
    ///
    /// # Errors
    /// Returning an error prevents any further jobs from starting.
    fn next_job(&mut self) -> Result<Option<Self::Job>, Self::Error>;

    /// Receives a job's outcome. Outcomes arrive in any order, and continue to arrive after an error.
    ///
    /// # Errors
    /// Returning an error prevents any further jobs from starting.
    fn finish(&mut self, job: Self::Job, outcome: Self::Outcome) -> Result<(), Self::Error>;

    /// Called regularly while jobs are running, so that a source can cancel them. `has_failed` is true after an error.
    fn tick(&mut self, _has_failed: bool) {}
}

/// A job with its outcome, or with the payload of its panic.
type FinishedJob<S> = (<S as JobSource>::Job, thread::Result<<S as JobSource>::Outcome>);

/// Runs a source's jobs, at most `threads` at a time, and returns once every started job has finished.
///
/// # Errors
/// Returns the source's first error. Fails before starting any job if the threads cannot be spawned.
///
/// # Panics
/// A panic in `execute` is propagated to the calling thread once the other running jobs have finished.
pub fn run<S: JobSource>(
    source: &mut S,
    threads: usize,
    execute: impl Fn(&S::Job) -> S::Outcome + Sync,
) -> Result<(), S::Error> {
    let threads = threads.max(1);
    let (job_sender, job_receiver) = mpsc::channel::<S::Job>();
    let (finished_sender, finished_receiver) = mpsc::channel::<FinishedJob<S>>();
    let job_receiver = Mutex::new(job_receiver);

    let work = || {
        // The lock is released before the job runs.
        let receive = || job_receiver.lock().unwrap_or_else(PoisonError::into_inner).recv();
        while let Ok(job) = receive() {
            let outcome = catch_unwind(AssertUnwindSafe(|| execute(&job)));
            if finished_sender.send((job, outcome)).is_err() {
                return;
            }
        }
    };

    thread::scope(|scope| {
        // The workers end when this sender is dropped, on every way out of the scope.
        let job_sender = job_sender;
        for _ in 0..threads {
            let worker = thread::Builder::new().spawn_scoped(scope, work);
            worker.map_err(|source| PoolError { threads, source })?;
        }
        dispatch(source, threads, &job_sender, &finished_receiver)
    })
}

/// Keeps the workers busy until the source has no more jobs.
fn dispatch<S: JobSource>(
    source: &mut S,
    threads: usize,
    jobs: &Sender<S::Job>,
    finished: &Receiver<FinishedJob<S>>,
) -> Result<(), S::Error> {
    let mut running = 0;
    let mut first_error = None;
    let mut first_panic = None;
    loop {
        let has_failed = first_error.is_some() || first_panic.is_some();
        source.tick(has_failed);

        if running < threads && !has_failed {
            match source.next_job() {
                Ok(Some(job)) => {
                    // Sending cannot fail, because the receiver outlives this function.
                    let _ = jobs.send(job);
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

        let (job, outcome) = match finished.recv_timeout(TICK) {
            Ok(finished) => finished,
            Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => continue,
        };
        running -= 1;
        match outcome {
            Ok(outcome) => first_error = first_error.or(source.finish(job, outcome).err()),
            Err(panic) => first_panic = first_panic.or(Some(panic)),
        }
    }
    if let Some(panic) = first_panic {
        resume_unwind(panic);
    }
    first_error.map_or(Ok(()), Err)
}

/// Runs the jobs yielded by an iterator. Once `on_outcome` returns [`ControlFlow::Break`], no new jobs start,
/// but the outcomes of running jobs are still delivered.
///
/// # Errors
/// Returns the first error of `execute` or of `on_outcome`, or fails like [`run`].
pub fn run_each<J: Send, T: Send, E: Send + From<PoolError>>(
    jobs: impl IntoIterator<Item = J>,
    threads: usize,
    execute: impl Fn(&J) -> Result<T, E> + Sync,
    mut on_outcome: impl FnMut(J, T) -> Result<ControlFlow<()>, E>,
) -> Result<(), E> {
    let mut source =
        IteratorSource { jobs: &mut jobs.into_iter(), on_outcome: &mut on_outcome, is_stopped: false };
    run(&mut source, threads, execute)
}

struct IteratorSource<'a, J, T, E> {
    jobs: &'a mut dyn Iterator<Item = J>,
    on_outcome: &'a mut dyn FnMut(J, T) -> Result<ControlFlow<()>, E>,
    is_stopped: bool,
}

impl<J: Send, T: Send, E: Send + From<PoolError>> JobSource for IteratorSource<'_, J, T, E> {
    type Job = J;
    type Outcome = Result<T, E>;
    type Error = E;

    fn next_job(&mut self) -> Result<Option<J>, E> {
        Ok(if self.is_stopped { None } else { self.jobs.next() })
    }

    fn finish(&mut self, job: J, outcome: Result<T, E>) -> Result<(), E> {
        self.is_stopped |= (self.on_outcome)(job, outcome?)?.is_break();
        Ok(())
    }
}

/// Runs a job and converts any panic into an error.
///
/// # Errors
/// Fails if the job panics.
pub fn catch_panic<T>(job: impl FnOnce() -> T) -> Result<T, CaughtPanic> {
    let message = |panic: Box<dyn Any + Send>| {
        let formatted = panic.downcast_ref::<String>().map(String::as_str);
        let literal = panic.downcast_ref::<&str>().copied();
        CaughtPanic { message: formatted.or(literal).unwrap_or("no message").to_owned() }
    };
    catch_unwind(AssertUnwindSafe(job)).map_err(message)
}

/// A panic caught by [`catch_panic`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the harness panicked: {message}")]
pub struct CaughtPanic {
    /// The panic's payload, or a placeholder if the payload is not a string.
    pub message: String,
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;

    use super::*;

    type Error = Box<dyn std::error::Error + Send + Sync>;

    /// Runs the jobs from 0 on until `last` has finished, and returns all that have finished.
    fn run_until(
        last: u64,
        threads: usize,
        execute: impl Fn(u64) -> Result<(), Error> + Sync,
    ) -> (Vec<u64>, bool) {
        let mut finished = Vec::new();
        let on_outcome = |job, ()| {
            finished.push(job);
            Ok(if job == last { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        };
        let result = run_each(0.., threads, |job| execute(*job), on_outcome);
        finished.sort_unstable();
        (finished, result.is_ok())
    }

    #[test]
    fn each_job_that_has_begun_is_finished_once() {
        let (finished, _) = run_until(200, 3, |_| Ok(()));
        assert!(finished.len() > 200);
        assert_eq!(finished, Vec::from_iter(0..finished.len() as u64));
    }

    #[test]
    fn no_job_begins_after_a_break() {
        assert_eq!(run_until(2, 1, |_| Ok(())), (vec![0, 1, 2], true));
    }

    #[test]
    fn jobs_run_at_the_same_time() {
        let barrier = Barrier::new(3);
        let wait_for_all = |_: &u8| {
            barrier.wait();
            Ok::<_, Error>(())
        };
        run_each(0..3, 3, wait_for_all, |_, ()| Ok(ControlFlow::Continue(()))).unwrap();
    }

    #[test]
    fn an_error_ends_the_batch_and_keeps_earlier_outcomes() {
        let fail_at_two = |job| if job == 2 { Err("broken".into()) } else { Ok(()) };
        assert_eq!(run_until(9, 1, fail_at_two), (vec![0, 1], false));
    }

    #[test]
    fn a_panic_reaches_the_caller() {
        let caught = catch_panic(|| run_until(9, 2, |_| panic!("planted")));
        assert_eq!(caught.unwrap_err().to_string(), "the harness panicked: planted");
    }
}
