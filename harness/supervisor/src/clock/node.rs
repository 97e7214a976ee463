//! A node's wall clock, which faults give an offset and a rate of its own.

use std::collections::BTreeMap;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::Ordering::{Relaxed, Release};

use nix::time::ClockId;
use serde::{Deserialize, Serialize};

use super::layout::WallClock;
use super::timeline::read_ns;
use super::{Clock, Shared, entrance};
use crate::{SupervisorError, SyscallFaultEffect};

const MILLION: i64 = 1_000_000;

/// Describes how a wall clock deviates from the true time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Skew {
    /// The initial offset in milliseconds. A negative value means that the clock is behind.
    pub offset_ms: i64,
    /// The drift rate in parts per million. A negative value means that the clock runs slow.
    pub drift_ppm: i64,
    /// If non-zero, the offset is toggled on and off at this interval, in milliseconds.
    pub strobe_ms: u64,
}

/// The supervisor's side of a [`WallClock`].
#[derive(Debug)]
pub(crate) struct NodeClock {
    wall: Shared<WallClock>,
    /// A clock at the rate 1, unless the whole test is on a clock already.
    own: Option<Arc<Clock>>,
    /// The index of each active fault's period, and the number of readings before it.
    faults: BTreeMap<u64, (usize, i64)>,
}

/// Starts processes with a node's wall clock.
#[derive(Clone, Debug)]
pub(crate) struct NodeEntrance {
    id: i32,
    own: Option<Arc<Clock>>,
}

impl NodeEntrance {
    pub fn admit(&self, command: &mut Command) {
        if let Some(clock) = &self.own {
            clock.admit(command);
        }
        entrance::join(command, self.id);
    }
}

impl NodeClock {
    pub fn new() -> Result<Self, SupervisorError> {
        let own = (!entrance::is_inherited()).then(|| Clock::start(1).map(Arc::new)).transpose()?;
        Ok(Self { wall: Shared::<WallClock>::new()?, own, faults: BTreeMap::new() })
    }

    pub fn entrance(&self) -> NodeEntrance {
        NodeEntrance { id: self.wall.id(), own: self.own.clone() }
    }

    /// Once the clock has no room for more periods, faults have no effect, as their evidence shows.
    pub fn begin(&mut self, fault: u64, skew: Skew) {
        self.end(fault);
        let index = self.wall.count.load(Relaxed);
        let Some(period) = self.wall.periods.get(index) else { return };
        // Files get their times from the coarse clock, which is up to a tick behind.
        period.start_ns.store(read_ns(ClockId::CLOCK_MONOTONIC_COARSE), Relaxed);
        period.end_ns.store(i64::MAX, Relaxed);
        period.offset_ns.store(skew.offset_ms.saturating_mul(MILLION), Relaxed);
        period.drift_ppm.store(skew.drift_ppm, Relaxed);
        period
            .strobe_ns
            .store(i64::try_from(skew.strobe_ms).unwrap_or(i64::MAX).saturating_mul(MILLION), Relaxed);
        self.faults.insert(fault, (index, self.wall.readings.load(Relaxed)));
        self.wall.count.store(index + 1, Release);
    }

    /// `None` unless the fault is an active one of this clock.
    pub fn effect(&self, fault: u64) -> Option<SyscallFaultEffect> {
        let (_, readings_before) = self.faults.get(&fault)?;
        let calls = self.wall.readings.load(Relaxed).abs_diff(*readings_before);
        let [read_ms, ahead_ms] = [&self.wall.read_ns, &self.wall.read_ahead_ns]
            .map(|time_ns| (calls > 0).then(|| time_ns.load(Relaxed) / MILLION));
        Some(SyscallFaultEffect { calls, read_ms, ahead_ms, ..SyscallFaultEffect::default() })
    }

    /// Ends a fault and returns its effect, or `None` unless it is an active one of this clock.
    pub fn end(&mut self, fault: u64) -> Option<Result<SyscallFaultEffect, SupervisorError>> {
        let effect = self.effect(fault)?;
        let (index, _) = self.faults.remove(&fault)?;
        self.wall.periods[index].end_ns.store(read_ns(ClockId::CLOCK_MONOTONIC), Relaxed);
        let first_open = self.faults.values().map(|(index, _)| *index).min();
        self.wall.first_open.store(first_open.unwrap_or(self.wall.count.load(Relaxed)), Release);
        Some(self.escape().map_or(Ok(effect), Err))
    }

    /// Why the node may have seen two inconsistent clocks, which cannot happen on a real machine.
    pub fn escape(&self) -> Option<SupervisorError> {
        self.wall.escape().filter(|_| self.wall.count.load(Relaxed) > 0).map(SupervisorError::Escaped)
    }
}

#[cfg(all(test, target_arch = "x86_64"))]
mod tests {
    use super::*;

    #[test]
    fn offset_drift_and_strobe_add_up() {
        let mut clock = NodeClock::new().unwrap();
        clock.begin(0, Skew { offset_ms: -500, drift_ppm: 100_000, strobe_ms: 1_000 });
        let start_ns = clock.wall.periods[0].start_ns.load(Relaxed);
        let ahead_ms =
            [0, 900, 1_000, 2_000].map(|ms| clock.wall.ahead_ns(start_ns + ms * MILLION) / MILLION);
        assert_eq!(ahead_ms, [-500, -410, 100, -300]);
    }

    #[test]
    fn a_fault_outlasts_an_earlier_one_that_it_overlaps() {
        let mut clock = NodeClock::new().unwrap();
        for (fault, offset_ms) in [(7, 1), (3, 10), (5, 100)] {
            clock.begin(fault, Skew { offset_ms, ..Skew::default() });
        }
        let ahead_ms = [7, 5, 3].map(|fault| {
            clock.end(fault).unwrap().unwrap();
            clock.wall.ahead_ns(read_ns(ClockId::CLOCK_MONOTONIC)) / MILLION
        });
        assert_eq!(ahead_ms, [110, 10, 0]);
    }
}
