//! Operation counts for progress reports.

use ordalia_history::EventType;

/// Completions so far, by outcome.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Counts {
    pub ok: u64,
    pub fail: u64,
    pub info: u64,
    /// The highest latency of any `ok` operation since the last progress report.
    pub slowest_ns: u64,
}

impl Counts {
    pub(crate) fn count(&mut self, kind: EventType, took_ns: u64) {
        match kind {
            EventType::Ok => {
                self.ok += 1;
                self.slowest_ns = self.slowest_ns.max(took_ns);
            }
            EventType::Fail => self.fail += 1,
            EventType::Info => self.info += 1,
            EventType::Invoke => {}
        }
    }
}
