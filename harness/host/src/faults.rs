//! Faults that a real node injects into itself on the controller's behalf: clock skew, and a crash between
//! two effects.
//!
//! Like Byzantine behaviour, these faults are requested through a file, which survives restarts and cannot be
//! written by clients.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use ordalia_node::Time;
use serde::{Deserialize, Serialize};

/// The interval at which the file is read.
const INTERVAL: Duration = Duration::from_millis(10);

const MILLION: i64 = 1_000_000;

/// A fault injected inside a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum HostFault {
    /// The node's clock is skewed.
    Clock {
        /// The size of the clock jump, in milliseconds. The clock is monotonic, so a backward jump appears
        /// only as the forward correction when the fault ends.
        jump_ms: i64,
        /// The clock drift, in parts per million.
        drift_ppm: i64,
    },
    /// The process crashes.
    Crash {
        /// The number of messages, replies and events that the node emits before crashing.
        after: u64,
    },
}

impl HostFault {
    /// The environment variable that holds the path of a node's fault file. The file contains a JSON object
    /// of active faults, keyed by fault number.
    pub const VARIABLE: &str = "ORDALIA_HOST_FAULTS";

    /// Returns the path of the file that a node creates once the given fault has taken effect.
    pub fn confirmation(file: &Path, fault: u64) -> PathBuf {
        file.with_extension(fault.to_string())
    }
}

/// The current faults of this process, and its clock under them.
#[derive(Debug)]
pub(crate) struct Faults {
    file: Option<PathBuf>,
    next_read: Time,
    current: BTreeMap<u64, HostFault>,
    /// A true time, and what the clock of the node showed then.
    since: Time,
    shown: Time,
    /// The nanoseconds that the clock of the node counts in a millisecond.
    rate: u64,
    has_crashed: bool,
}

impl Faults {
    pub(crate) fn open() -> Self {
        Self::in_file(std::env::var_os(HostFault::VARIABLE).map(PathBuf::from))
    }

    fn in_file(file: Option<PathBuf>) -> Self {
        let zero = Time::ZERO;
        let current = BTreeMap::new();
        Self {
            file,
            next_read: zero,
            current,
            since: zero,
            shown: zero,
            rate: MILLION as u64,
            has_crashed: false,
        }
    }

    /// What the clock of the node shows at a true time.
    pub(crate) fn shown(&self, now: Time) -> Time {
        if self.file.is_none() {
            return now;
        }
        self.shown + scaled(now.since(self.since), self.rate, MILLION as u64)
    }

    /// How long the node may sleep until its clock shows a deadline. It wakes in time to see a jump.
    pub(crate) fn rest(&self, now: Time, deadline: Time) -> Duration {
        let rest = deadline.since(self.shown(now));
        if self.file.is_none() { rest } else { scaled(rest, MILLION as u64, self.rate).min(INTERVAL) }
    }

    /// Reads the file of faults again, unless the last read was less than `INTERVAL` ago.
    pub(crate) fn update(&mut self, now: Time) {
        if now < self.next_read {
            return;
        }
        let Some(file) = self.file.clone() else { return };
        self.next_read = now + INTERVAL;
        let ordered: BTreeMap<u64, HostFault> =
            fs::read(&file).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok()).unwrap_or_default();
        self.shown = self.shown(now);
        self.since = now;
        for (fault, what) in std::mem::take(&mut self.current) {
            match what {
                _ if ordered.contains_key(&fault) => _ = self.current.insert(fault, what),
                HostFault::Clock { jump_ms, .. } => self.jump(jump_ms.saturating_neg()),
                HostFault::Crash { .. } => {}
            }
        }
        for (fault, what) in ordered {
            match what {
                _ if self.current.contains_key(&fault) => continue,
                HostFault::Clock { jump_ms, .. } => {
                    self.jump(jump_ms);
                    confirm(&file, fault);
                }
                // An earlier incarnation has crashed already.
                HostFault::Crash { .. } if HostFault::confirmation(&file, fault).exists() => continue,
                HostFault::Crash { .. } => {}
            }
            self.current.insert(fault, what);
        }
        let drift_ppm =
            |what: &HostFault| if let HostFault::Clock { drift_ppm, .. } = what { *drift_ppm } else { 0 };
        self.rate = self.current.values().map(drift_ppm).fold(MILLION, i64::saturating_add).max(1) as u64;
    }

    fn jump(&mut self, ahead_ms: i64) {
        self.shown = self.shown + Duration::from_millis(ahead_ms.max(0) as u64);
    }

    /// Counts an effect that is about to leave the node. False if the node has crashed before it.
    pub(crate) fn survives_effect(&mut self) -> bool {
        for (fault, what) in &mut self.current {
            match (what, &self.file) {
                (HostFault::Crash { after: 0 }, Some(file)) if !self.has_crashed => {
                    confirm(file, *fault);
                    self.has_crashed = true;
                }
                (HostFault::Crash { after }, _) => *after = after.saturating_sub(1),
                (HostFault::Clock { .. }, _) => {}
            }
        }
        !self.has_crashed
    }

    pub(crate) fn has_crashed(&self) -> bool {
        self.has_crashed
    }
}

fn scaled(span: Duration, times: u64, by: u64) -> Duration {
    Duration::from_nanos(
        u64::try_from(span.as_nanos() * u128::from(times) / u128::from(by)).unwrap_or(u64::MAX),
    )
}

fn confirm(file: &Path, fault: u64) {
    if let Err(error) = fs::write(HostFault::confirmation(file, fault), "") {
        tracing::warn!(%error, "cannot confirm a fault");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> Time {
        Time::ZERO + Duration::from_millis(ms)
    }

    fn order(file: &Path, faults: &[HostFault]) {
        fs::write(file, serde_json::to_string(&BTreeMap::from_iter((0..).zip(faults))).unwrap()).unwrap();
    }

    #[test]
    fn a_clock_jumps_once_drifts_meanwhile_and_never_goes_back() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("faults.json");
        let mut faults = Faults::in_file(Some(file.clone()));
        let clock = |jump_ms, drift_ppm| HostFault::Clock { jump_ms, drift_ppm };
        order(&file, &[clock(500, -500_000), clock(-70, 0)]);
        for ms in [100, 200] {
            faults.update(at(ms));
        }
        assert_eq!(
            (faults.shown(at(300)), faults.rest(at(300), at(702))),
            (at(700), Duration::from_millis(4))
        );
        order(&file, &[]);
        faults.update(at(300));
        assert_eq!(faults.shown(at(400)), at(870));
        assert!(HostFault::confirmation(&file, 1).exists());
    }

    #[test]
    fn only_one_incarnation_crashes_after_so_many_effects() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("faults.json");
        order(&file, &[HostFault::Crash { after: 2 }]);
        for expected in [[true, true, false, false], [true; 4]] {
            let mut faults = Faults::in_file(Some(file.clone()));
            faults.update(Time::ZERO);
            assert_eq!([(); 4].map(|()| faults.survives_effect()), expected);
        }
    }
}
