//! Scales the durations of [sparse](super::sparse) faults, and the gaps between them, to the system under test.
//!
//! The fault tables assume a fast system. If the system's timing is known, their durations are stretched to its
//! failover time. Otherwise they are shortened as needed to keep the requested interval between faults.

use ordalia_history::FaultEffect;

use crate::fault::definition::TableRow;
use crate::generate::rng::Rng;
use crate::generate::table::FaultTable;
use crate::system::timing::{ELECTION_MS, TABLE_LONGEST_MS};
use crate::{ClusterUnderTest, FaultKind, FaultSelection, SystemTiming};

/// The minimum duration of a random fault, before scaling.
const MIN_FAULT_MS: u64 = 100;

/// The range of start times for the first fault: early enough for short tests, but after the clients' first writes.
const FIRST_START_MS: (u64, u64) = (500, 1000);

/// A [hurried](FaultSelection::is_hurried) test divides its outages and minimum gaps by this factor.
const HURRY_FACTOR: u64 = 3;
/// Hurrying never shortens an outage below this duration.
const MIN_HURRIED_MS: u64 = 300;

/// The time scale of one schedule. All times are in milliseconds.
pub(super) struct Pacing<'a> {
    selection: &'a FaultSelection,
    /// The system's timing, or the default if it is unknown.
    pub timing: SystemTiming,
    /// The target's minimum election timeout.
    election_ms: u64,
    /// The percentage by which the table's durations are multiplied. Below 100 if they are too long for the requested
    /// interval.
    scale_percent: u64,
    /// The mean fault-free time between two bursts.
    mean_quiet_ms: u64,
}

impl<'a> Pacing<'a> {
    pub fn new(cluster: &ClusterUnderTest, selection: &'a FaultSelection, table: &FaultTable) -> Self {
        let timing = selection.timing.clone().unwrap_or_default();
        let election_ms = cluster.election_timeout.map_or(ELECTION_MS, |timeout| timeout.as_millis() as u64);
        let interval_ms = selection.interval_ms.max(1);

        let (scale_percent, mean_quiet_ms) = if selection.timing.is_some() || selection.fixed_ms.is_some() {
            // These durations were measured or set explicitly, so a short interval only shortens the gaps.
            let mean_fault_ms = selection.fixed_ms.unwrap_or(timing.stretched_ms(table.mean_ms()));
            let min_quiet_ms = timing.min_quiet_ms() / if selection.is_hurried() { HURRY_FACTOR } else { 1 };
            (100, interval_ms.saturating_sub(mean_fault_ms).max(min_quiet_ms))
        } else {
            fit_interval(interval_ms, table.mean_ms(), table.kinds() > 1)
        };
        Self { selection, timing, election_ms, scale_percent, mean_quiet_ms }
    }

    /// Returns the timing for guaranteed faults. If it is unknown, a failover is assumed to take two election timeouts.
    pub fn agenda_timing(&self) -> SystemTiming {
        self.selection.timing.clone().unwrap_or_else(|| SystemTiming {
            failover_ms: Some(self.election_ms.saturating_mul(2)),
            ..SystemTiming::default()
        })
    }

    /// Returns the earliest and latest start of the first fault. A very short load gets its first fault within the
    /// first quarter.
    pub fn first_start_range_ms(&self, load_ms: u64) -> (u64, u64) {
        let earliest_ms = FIRST_START_MS.0.min(load_ms / 8) + self.warm_up_ms();
        let latest_ms = FIRST_START_MS.1.min(load_ms / 4) + self.warm_up_ms();
        (earliest_ms, latest_ms)
    }

    /// Returns the longest expected time before the first fault, including the wait for the first write.
    pub fn max_lead_ms(&self) -> u64 {
        self.timing.first_write_ms.saturating_add(FIRST_START_MS.1 + self.warm_up_ms())
    }

    /// Returns the extra time under load that a slow system gets before its first fault.
    fn warm_up_ms(&self) -> u64 {
        if self.selection.timing.is_some() { self.timing.unit_ms() / 10 } else { 0 }
    }

    /// Returns the time by which all faults must be healed. If the timing is known, this leaves time to wait for the
    /// first write, and to run some load after the last fault.
    pub fn deadline_ms(&self, load_ms: u64) -> u64 {
        if self.selection.timing.is_none() {
            return load_ms;
        }
        let tail_ms = self.max_gap_ms().min(load_ms / 10);
        (load_ms - tail_ms).saturating_sub(self.timing.first_write_ms)
    }

    /// Samples a duration from a table row, and scales it to the system.
    pub fn sample_duration_ms(&self, row: TableRow, rng: &mut Rng) -> u64 {
        let table_ms = rng.between(row.min_ms, row.max_ms);
        if row.by_election {
            (table_ms.saturating_mul(self.election_ms) / ELECTION_MS).max(1)
        } else {
            self.scaled(self.timing.stretched_ms(table_ms))
        }
    }

    /// Clamps a random fault's duration to the usual range, unless the row is relative to the election timeout.
    pub fn clamp_duration_ms(&self, row: TableRow, for_ms: u64) -> u64 {
        if row.by_election {
            return for_ms;
        }
        let max_ms = self.scaled(self.timing.stretched_ms(TABLE_LONGEST_MS)).max(self.min_fault_ms());
        for_ms.clamp(self.min_fault_ms(), max_ms)
    }

    /// Returns the duration of the shortest fault that is worth injecting.
    pub fn min_fault_ms(&self) -> u64 {
        self.scaled(MIN_FAULT_MS).max(1)
    }

    /// In a [hurried](FaultSelection::is_hurried) test, shortens a fault that terminates processes, unless it is a disk
    /// fault. Other durations are returned unchanged.
    pub fn shorten_if_hurried(&self, kind: FaultKind, for_ms: u64) -> u64 {
        let keeps_nodes_down = kind != FaultKind::Disk && kind.effects().contains(&FaultEffect::EndsProcess);
        if self.selection.is_hurried() && keeps_nodes_down {
            for_ms.min(MIN_HURRIED_MS.max(for_ms / HURRY_FACTOR))
        } else {
            for_ms
        }
    }

    /// Samples the fault-free time between two bursts, within 50% of its mean.
    pub fn sample_quiet_ms(&self, rng: &mut Rng) -> u64 {
        rng.between(self.mean_quiet_ms / 2, self.max_quiet_ms()).max(1)
    }

    /// Returns the longest planned gap between two bursts, including recovery.
    pub fn max_gap_ms(&self) -> u64 {
        self.timing.planned_recovery_ms().saturating_add(self.max_quiet_ms())
    }

    fn max_quiet_ms(&self) -> u64 {
        self.mean_quiet_ms.saturating_mul(3) / 2
    }

    fn scaled(&self, time_ms: u64) -> u64 {
        time_ms.saturating_mul(self.scale_percent) / 100
    }
}

/// Returns `(scale_percent, mean_quiet_ms)` such that, on average, one fault starts every `interval_ms`.
fn fit_interval(interval_ms: u64, mean_fault_ms: u64, has_pairs: bool) -> (u64, u64) {
    // One burst in four is a pair, whose second fault starts halfway through the first on average. The mean burst
    // therefore has 5/4 faults, and lasts 9/8 as long as one fault.
    let (period_ms, burst_ms) = if has_pairs {
        (interval_ms.saturating_mul(5) / 4, mean_fault_ms * 9 / 8)
    } else {
        (interval_ms, mean_fault_ms)
    };
    let min_quiet_ms = (period_ms / 5).min(300);
    let max_burst_ms = period_ms - min_quiet_ms;

    // If the burst fits into the period, the remainder is quiet. Otherwise, shorten the faults until it does.
    if burst_ms <= max_burst_ms {
        return (100, period_ms - burst_ms);
    }
    ((max_burst_ms.saturating_mul(100) / burst_ms).max(1), min_quiet_ms)
}
