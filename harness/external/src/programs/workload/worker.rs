//! The thread that talks to a workload program.
//!
//! A test's clients, proxies and faults all run on the main thread. If that thread blocked on a program, requests would
//! time out and links would go silent. The main thread therefore only submits requests to this worker, and polls for
//! the responses later.

use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Arc, OnceLock};

use ordalia_runner::target::TargetError;

use crate::programs::channel::Channel;

/// The interval at which the load generator polls for the program's response, in nanoseconds.
pub(super) const POLL_NS: u64 = 1_000_000;

type Job = Box<dyn FnOnce(&mut Channel) -> Result<(), TargetError> + Send>;

/// A handle to the worker thread, which sends requests in submission order. The program is killed after the last
/// clone is dropped.
#[derive(Clone)]
pub(super) struct Worker {
    jobs: Sender<Job>,
    failure: Arc<OnceLock<String>>,
}

impl Worker {
    /// Spawns the worker thread.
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
        thread.map_err(|error| TargetError::caused(format!("cannot start a thread: {error}"), error))?;
        Ok(Self { jobs, failure })
    }

    /// Schedules `request` on the worker thread and returns immediately. The receiver yields the response unless
    /// the program fails.
    pub fn submit<T: Send + 'static>(
        &self,
        request: impl FnOnce(&mut Channel) -> Result<T, TargetError> + Send + 'static,
    ) -> Receiver<T> {
        let (sender, receiver) = mpsc::channel();
        let job: Job = Box::new(move |channel: &mut Channel| {
            let response = request(channel)?;
            // Nothing awaits the response once the test is over.
            let _ = sender.send(response);
            Ok(())
        });
        // Sending fails only if the program has failed, which `failure` reports.
        let _ = self.jobs.send(job);
        receiver
    }

    /// Returns the error if the program has failed.
    pub fn failure(&self) -> Option<String> {
        self.failure.get().cloned()
    }
}
