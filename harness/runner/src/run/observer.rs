//! Reports the progress of a test.

use std::path::Path;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use ordalia_history::verdict::Verdict;
use ordalia_nemesis::{Injection, Schedule};
use ordalia_node::NodeId;
use serde::{Deserialize, Serialize};

use crate::{CommandReceiver, LiveCheck, NodeState};

/// The progress of a test.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Progress {
    /// The time since the load phase started.
    pub elapsed: Duration,
    /// The duration of the load phase.
    pub total: Duration,
    /// The workload's summary of the system's state, if it provides one.
    pub headline: Option<String>,
    /// The number of `ok` operations so far.
    pub ok: u64,
    /// The number of `fail` operations so far.
    pub fail: u64,
    /// The number of `info` operations so far.
    pub info: u64,
    /// Operations completed in the last second.
    pub ops_per_s: f64,
    /// The latency of the slowest ok operation since the last report; 0 if there was none.
    pub slowest: Duration,
    /// The labels of the current faults.
    pub faults: Vec<String>,
    /// What each current fault does, in the order of `faults`.
    pub injections: Vec<Injection>,
    /// The latest state of each node.
    pub nodes: Vec<NodeState>,
    /// The current leader and its term, if known.
    pub leader: Option<(NodeId, Option<u64>)>,
    /// The progress of the live check, or `None` if the history is checked only at the end.
    #[serde(skip)]
    pub check: Option<LiveCheck>,
}

/// Receives the progress of a test.
pub trait Observer: Send + Sync {
    /// Called when the run directory has been created.
    fn directory(&self, _root: &Path) {}

    /// Called with the clients' passwords and tokens before any node starts, so that the observer can redact
    /// them from its own records.
    fn secrets(&self, _secrets: Vec<String>) {}

    /// Called when a phase starts, with a short description of the phase.
    fn phase(&self, _name: &str) {}

    /// Called several times per second during the load.
    fn progress(&self, _progress: &Progress) {}

    /// Returns whether to check the history during the test and report the result in [`Progress::check`].
    /// Live checking uses some CPU time.
    fn shows_live_check(&self) -> bool {
        false
    }

    /// Returns whether the budget of the test's batch is spent. A test whose faults determine its length then finishes the
    /// episode in progress, and proceeds to its final phase.
    fn is_out_of_time(&self) -> bool {
        false
    }

    /// Called with a message for the user.
    fn note(&self, _text: &str) {}

    /// Called with the fault schedule when the load phase starts, and again after each interactive change.
    fn schedule(&self, _schedule: &Schedule) {}

    /// Called when one test in a batch finishes.
    fn tested(&self, _name: &str, _verdict: Verdict, _done: u64, _total: u64) {}

    /// Returns the receiver for interactive commands, if any. Called once, when the load phase starts.
    fn commands(&self) -> Option<CommandReceiver> {
        None
    }
}

/// An observer that does nothing.
#[derive(Clone, Copy, Debug, Default)]
pub struct NoopObserver;

impl Observer for NoopObserver {}

/// Forwards all calls to another observer, and also writes phases, notes and operation counts to the controller log.
pub(super) struct LoggingObserver<'a> {
    inner: &'a dyn Observer,
    /// When the counts are next logged, in seconds since the load phase started.
    next_counts_s: AtomicU64,
}

impl<'a> LoggingObserver<'a> {
    const COUNTS_PERIOD_S: u64 = 5;

    pub(super) fn new(inner: &'a dyn Observer) -> Self {
        Self { inner, next_counts_s: AtomicU64::new(1) }
    }
}

impl Observer for LoggingObserver<'_> {
    fn directory(&self, root: &Path) {
        self.inner.directory(root);
    }

    fn secrets(&self, secrets: Vec<String>) {
        self.inner.secrets(secrets);
    }

    fn phase(&self, name: &str) {
        tracing::info!("phase: {name}");
        self.inner.phase(name);
    }

    fn progress(&self, progress: &Progress) {
        let Progress { elapsed, ok, fail, info, .. } = progress;
        if elapsed.as_secs() >= self.next_counts_s.load(Relaxed) {
            self.next_counts_s.store(elapsed.as_secs() + Self::COUNTS_PERIOD_S, Relaxed);
            tracing::info!("operations so far: {ok} ok, {fail} failed, {info} indeterminate");
        }
        self.inner.progress(progress);
    }

    fn shows_live_check(&self) -> bool {
        self.inner.shows_live_check()
    }

    fn is_out_of_time(&self) -> bool {
        self.inner.is_out_of_time()
    }

    fn note(&self, text: &str) {
        tracing::info!("{text}");
        self.inner.note(text);
    }

    fn schedule(&self, schedule: &Schedule) {
        self.inner.schedule(schedule);
    }

    fn tested(&self, name: &str, verdict: Verdict, done: u64, total: u64) {
        self.inner.tested(name, verdict, done, total);
    }

    fn commands(&self) -> Option<CommandReceiver> {
        self.inner.commands()
    }
}
