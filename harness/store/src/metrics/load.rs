//! The part of a run to which the metrics apply: the load without the final phase.

use ordalia_history::verdict::AvailabilityGapFinder;
use ordalia_history::{Operation, Outcome};

use crate::metrics::{Latencies, Latency, MIN_GAP, PERCENTILES, Quantiles};
use crate::record::RunInfo;

/// What the client operations of the load add up to. If the phases are unknown because the controller was killed, the whole run
/// counts as load.
pub(crate) struct Load {
    /// The end of the load in nanoseconds, if it is known.
    end_ns: Option<u64>,
    limit_ns: u64,
    /// The last event of these operations.
    last_ns: u64,
    pub ok: u64,
    pub fail: u64,
    pub info: u64,
    pub answered: u64,
    pub gaps: AvailabilityGapFinder,
    from_invocation: Latencies,
    from_intended: Latencies,
}

/// When the load ended, in nanoseconds since its start; `None` if that was not recorded.
pub(crate) fn end_ns(info: &RunInfo) -> Option<u64> {
    info.phases.iter().find(|phase| phase.name == "load").map(|phase| phase.end_ns)
}

impl Load {
    /// Starts without operations. `operations` is their number in the whole run.
    pub fn new(info: &RunInfo, operations: usize) -> Self {
        Self {
            end_ns: end_ns(info),
            limit_ns: info.load_duration_ms().saturating_mul(1_000_000),
            last_ns: 0,
            ok: 0,
            fail: 0,
            info: 0,
            answered: 0,
            gaps: AvailabilityGapFinder::new(MIN_GAP),
            from_invocation: Latencies::for_run(operations),
            from_intended: Latencies::for_run(operations),
        }
    }

    /// Adds the next operation of a client, in order of invocation, if it belongs to the load.
    pub fn add(&mut self, operation: &Operation) {
        if self.end_ns.is_some_and(|end_ns| operation.invoked_ns > end_ns) {
            return;
        }
        let last_ns = operation.completed_ns.unwrap_or(operation.invoked_ns);
        self.last_ns = self.last_ns.max(last_ns);
        self.answered += u64::from(operation.received_response());
        self.gaps.add(operation);
        match operation.outcome {
            Outcome::Ok => {
                self.ok += 1;
                self.from_invocation.add(last_ns.saturating_sub(operation.invoked_ns));
                if let Some(at_ns) = operation.intended_ns {
                    self.from_intended.add(last_ns.saturating_sub(at_ns));
                }
            }
            Outcome::Fail => self.fail += 1,
            Outcome::Info => self.info += 1,
        }
    }

    /// The length of the load in nanoseconds; at least 1.
    pub fn length_ns(&self) -> u64 {
        // After the time limit the load only waits for the operations in progress.
        self.end_ns.unwrap_or(self.last_ns).min(self.limit_ns).max(1)
    }

    /// Whether the load has ended before its time limit.
    pub fn is_short(&self) -> bool {
        self.end_ns.is_none_or(|end_ns| end_ns < self.limit_ns)
    }

    /// The latency at each of the [`PERCENTILES`] in microseconds, from the intended start if there is one.
    pub fn percentiles_us(&self) -> Vec<f64> {
        let fractions = PERCENTILES.map(|percentile| percentile / 100.0);
        let latencies =
            self.from_intended.quantiles(fractions).or_else(|| self.from_invocation.quantiles(fractions));
        latencies.into_iter().flatten().map(|ns| ns as f64 / 1e3).collect()
    }

    /// The latency of the ok operations. `None` if there are none.
    pub fn latency(&self) -> Option<Latency> {
        Some(Latency {
            invocation: Quantiles::new(&self.from_invocation)?,
            intended: Quantiles::new(&self.from_intended),
        })
    }
}
