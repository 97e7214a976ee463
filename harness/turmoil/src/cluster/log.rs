//! The virtual time of a run, and its records.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use ordalia::history::Event;
use ordalia_sim::{RecordingOptions, SimRun, TraceEvent, TraceEventKind};

/// The virtual time of one step. No packet is faster. Half of it would nearly double the cost of a quiet cluster.
pub(super) const TICK: Duration = Duration::from_millis(2);

/// The records of the run so far.
pub(super) struct Log {
    pub(super) run: SimRun,
    pub(super) recording: RecordingOptions,
    digest: DefaultHasher,
    pub(super) has_load_begun: bool,
    /// The numbers of events and of statuses at the end of the history, once it is closed.
    pub(super) closed_at: Option<(usize, usize)>,
}

impl Log {
    pub(super) fn new(run: SimRun, recording: RecordingOptions) -> Self {
        Self { run, recording, digest: DefaultHasher::new(), has_load_begun: false, closed_at: None }
    }

    /// Nanoseconds since the start of the simulation.
    pub(super) fn now_ns(&self) -> u64 {
        self.run.effort.virtual_ns
    }

    /// Nanoseconds since the start of the load.
    pub(super) fn load_ns(&self) -> u64 {
        self.now_ns() - self.run.load_start_ns
    }

    pub(super) fn record(&mut self, event: Event) {
        let index = self.run.events.len() as u64;
        let time = self.load_ns();
        self.run.events.push(Event { index, time, ..event });
    }

    /// Adds an event to the trace. It is created only if the trace is kept.
    pub(super) fn trace(&mut self, what: impl FnOnce() -> TraceEventKind) {
        if self.recording.trace {
            self.run.trace.push(TraceEvent { at: self.now_ns(), what: what() });
        }
    }

    /// Adds something to the checksum of the run, with the time.
    pub(super) fn digest(&mut self, what: impl Hash) {
        (self.now_ns(), what).hash(&mut self.digest);
    }

    /// Takes the records, without what came after the end of the history.
    pub(super) fn take(&mut self) -> SimRun {
        if let Some((events, statuses)) = self.closed_at {
            self.run.events.truncate(events);
            self.run.status.truncate(statuses);
        }
        SimRun { digest: self.digest.finish(), ..std::mem::take(&mut self.run) }
    }
}
