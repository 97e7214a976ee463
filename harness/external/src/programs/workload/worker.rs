//! The thread that talks to a workload program.
//!
//! The clients, the proxies and the faults of a test share one thread. If that waited for a program, requests would time out and
//! links would be silent. So it only submits questions here, and looks for their answers later.

use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Arc, OnceLock};

use ordalia_runner::target::TargetError;

use crate::programs::channel::Channel;

/// How long the load waits before it looks again for an answer of the program, in nanoseconds.
pub(super) const POLL_NS: u64 = 1_000_000;

type Job = Box<dyn FnOnce(&mut Channel) -> Result<(), TargetError> + Send>;

/// A program that gets its questions in the order in which they were submitted. It is ended after the last clone is dropped.
#[derive(Clone)]
pub(super) struct Worker {
    jobs: Sender<Job>,
    failure: Arc<OnceLock<String>>,
}

impl Worker {
    /// Starts the thread. The error says why that is not possible.
    pub fn start(mut channel: Channel) -> Result<Self, TargetError> {
        let (jobs, submitted) = mpsc::channel::<Job>();
        let failure = Arc::<OnceLock<String>>::default();
        let shared_failure = Arc::clone(&failure);
        let work = move || {
            for job in submitted {
                if let Err(why) = job(&mut channel) {
                    shared_failure.get_or_init(|| why.to_string());
                    return;
                }
            }
        };
        let thread = std::thread::Builder::new().spawn(work);
        thread.map_err(|error| TargetError::caused(format!("a thread cannot be started: {error}"), error))?;
        Ok(Self { jobs, failure })
    }

    /// Lets the thread call `ask`, and returns at once. The receiver gets the answer, unless the program fails.
    pub fn submit<T: Send + 'static>(
        &self,
        ask: impl FnOnce(&mut Channel) -> Result<T, TargetError> + Send + 'static,
    ) -> Receiver<T> {
        let (sender, receiver) = mpsc::channel();
        let job: Job = Box::new(move |channel: &mut Channel| {
            let answer = ask(channel)?;
            // Nobody waits for the answer if the test is over.
            let _ = sender.send(answer);
            Ok(())
        });
        // The thread has ended only if the program has failed, which `failure` reports.
        let _ = self.jobs.send(job);
        receiver
    }

    /// Why the program gives no more answers, if it has failed.
    pub fn failure(&self) -> Option<String> {
        self.failure.get().cloned()
    }
}
