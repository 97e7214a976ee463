//! Detects stalls of the controller itself.
//!
//! Clients, proxies and probes share one runtime. While it is suspended or overloaded, requests time out and links go
//! silent, through no fault of the system under test.
//!
//! A compressed clock multiplies every delay, so the meter's times are multiplied by its highest rate. A finding that a shorter
//! stall has caused does not recur in real time.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use ordalia_history::verdict::Interval;
use ordalia_store::record::RunInfo;
use ordalia_supervisor::clock::max_rate;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::{Recorder, lock};

/// How long the meter's background task sleeps between wake-ups.
const PERIOD_NS: u64 = 20_000_000;
/// The minimum delay that is recorded as a stall. Shorter delays are normal scheduling jitter.
const MIN_STALL_NS: u64 = 50_000_000;

/// Detects stalls with a background task that records its late wake-ups. Dropping the meter aborts the task.
pub(crate) struct StallMeter {
    log: Arc<Mutex<WakeLog>>,
    recorder: Arc<Recorder>,
    _task: JoinSet<()>,
}

#[derive(Debug, Default)]
struct WakeLog {
    /// When the task should run next, in nanoseconds since the start of the load.
    due_ns: u64,
    wakes: u64,
    /// The total delay across all wake-ups.
    delay_ns: u64,
    stalls: Vec<Interval>,
}

impl StallMeter {
    pub(crate) fn start(recorder: &Arc<Recorder>) -> Self {
        let log = Arc::new(Mutex::new(WakeLog { due_ns: recorder.now_ns(), ..WakeLog::default() }));
        let shared = Arc::clone(&log);
        let clock = Arc::clone(recorder);
        let mut task = JoinSet::new();
        // Measure in a spawned task, so that it sees the same scheduling delays as the client and proxy tasks.
        task.spawn(async move {
            loop {
                let rate = max_rate().into();
                lock(&shared).wake(clock.now_ns(), rate);
                sleep(Duration::from_nanos(PERIOD_NS * rate)).await;
            }
        });
        Self { log, recorder: Arc::clone(recorder), _task: task }
    }

    /// Stores the stalls and the mean delay in `info`. Includes a stall that the task has not yet noticed.
    pub(crate) fn finish(self, info: &mut RunInfo) {
        let mut log = lock(&self.log);
        log.wake(self.recorder.now_ns(), max_rate().into());
        info.stalls = std::mem::take(&mut log.stalls);
        info.controller_delay_us = log.mean_delay_us();
    }
}

impl WakeLog {
    /// `rate` is the highest rate that the clock may have.
    fn wake(&mut self, now_ns: u64, rate: u64) {
        let period_ns = PERIOD_NS * rate;
        let due_ns = std::mem::replace(&mut self.due_ns, now_ns + period_ns);
        self.wakes += 1;
        self.delay_ns += now_ns.saturating_sub(due_ns) / rate;
        if now_ns < due_ns + MIN_STALL_NS * rate {
            return;
        }
        match self.stalls.last_mut() {
            Some(last) if last.end_ns + period_ns >= due_ns => last.end_ns = now_ns,
            _ => self.stalls.push(Interval { start_ns: due_ns, end_ns: now_ns }),
        }
    }

    fn mean_delay_us(&self) -> Option<u64> {
        let mean_ns = self.delay_ns.checked_div(self.wakes)?;
        Some(mean_ns / 1_000)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    #[test]
    fn mean_delay_includes_short_delays() {
        let mut log = WakeLog::default();
        for ms in [0, 21, 46] {
            log.wake(ms * MS, 1);
        }
        assert_eq!(log.mean_delay_us(), Some(2_000));
    }

    #[test]
    fn a_compressed_clock_does_not_turn_jitter_into_stalls() {
        let mut log = WakeLog::default();
        for ms in [0, 500] {
            log.wake(ms * MS, 10);
        }
        assert_eq!((log.stalls.len(), log.mean_delay_us()), (0, Some(15_000)));
    }

    #[test]
    fn ignores_short_delays_and_merges_consecutive_stalls() {
        let mut log = WakeLog::default();
        for ms in [0, 21, 80, 400, 700, 720, 5_000] {
            log.wake(ms * MS, 1);
        }
        let stalls: Vec<_> =
            log.stalls.iter().map(|stall| (stall.start_ns / MS, stall.end_ns / MS)).collect();
        assert_eq!(stalls, [(100, 700), (740, 5_000)]);
    }
}
