//! Follows a calibration, and ends it when waiting for more is in vain.

use std::path::{Path, PathBuf};
use std::sync::{Mutex, OnceLock};
use std::time::{Duration, Instant};

use ordalia_runner::{Observer, Progress, lock};
use ordalia_store::record::RunDirectory;
use tokio::sync::watch;

pub(super) struct Watcher<'a> {
    /// The observer of the test. It gets only the phases, because the progress of a calibration would look like that of the test.
    observer: &'a dyn Observer,
    interrupted: &'a watch::Receiver<bool>,
    stop: watch::Sender<bool>,
    limit: Duration,
    begun: Instant,
    /// The time until the load began.
    start_time: OnceLock<Duration>,
    /// The faults in force, or none, and the time from which that has been so.
    state: Mutex<(Vec<String>, Duration)>,
    directory: OnceLock<PathBuf>,
}

impl<'a> Watcher<'a> {
    pub(super) fn new(
        observer: &'a dyn Observer,
        interrupted: &'a watch::Receiver<bool>,
        limit: Duration,
    ) -> Self {
        let stop = watch::Sender::new(false);
        Self {
            observer,
            interrupted,
            stop,
            limit,
            begun: Instant::now(),
            start_time: OnceLock::new(),
            state: Mutex::default(),
            directory: OnceLock::new(),
        }
    }

    /// Becomes true when the run must end.
    pub(super) fn stop(&self) -> watch::Receiver<bool> {
        self.stop.subscribe()
    }

    /// The run, once it exists.
    pub(super) fn run(&self) -> Option<RunDirectory> {
        RunDirectory::open(self.directory.get()?).ok()
    }
}

impl Observer for Watcher<'_> {
    fn directory(&self, root: &Path) {
        self.directory.get_or_init(|| root.to_owned());
    }

    fn phase(&self, name: &str) {
        if name.starts_with("start") {
            self.observer.phase("calibrating: starting the cluster");
        }
    }

    fn preload_failed(&self) {
        self.stop.send_replace(true);
    }

    fn progress(&self, progress: &Progress) {
        let mut state = lock(&self.state);
        let (faults, since) = &mut *state;
        if *faults != progress.faults {
            faults.clone_from(&progress.faults);
            *since = progress.elapsed;
            if let Some(fault) = faults.first() {
                self.observer.phase(&format!("calibrating: {fault}"));
            }
        }
        // Each state is a wait: for the first write, for a failover, or for a recovery. It may include the start of a node.
        let limit = self.limit + *self.start_time.get_or_init(|| self.begun.elapsed());
        if progress.elapsed.saturating_sub(*since) > limit || *self.interrupted.borrow() {
            self.stop.send_replace(true);
        }
    }
}
