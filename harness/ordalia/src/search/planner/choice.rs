//! What the planner decides about a test. The test's seed determines the rest.

use std::fmt;
use std::time::Duration;

use ordalia_history::verdict::text::{bytes, many};
use ordalia_store::plan::{Concurrency, PreloadSize, Rate, TestPlan, ValueSize, span};
use serde::{Deserialize, Serialize};

use crate::run::fitting::rate_for_values;
use crate::run::{TestSpace, fault_list};

/// The ratio of the longest to the shortest value in a test with large values.
const VALUE_SIZE_SPREAD: u64 = 64;
/// A probe has about this many operations, so that several of them write the largest size.
const PROBE_OPERATIONS: f64 = 200.0;
/// A lower rate, in operations per second, does not make a probe any longer.
const MIN_PROBE_RATE: f64 = 10.0;
/// The shortest values of a probe have about this many bytes.
pub(in crate::search) const MIN_PROBE_BYTES: u64 = 8;
/// The rate of a quiet test, in operations per second.
const QUIET_RATE: f64 = 20.0;
/// The size of a small preload. It is not 0, because a preload shows that the system takes the workload's larger values.
const SMALL_PRELOAD_BYTES: u64 = 20_000;
/// The load before and after a long outage, in addition to the recovery.
const OUTAGE_MARGIN: Duration = Duration::from_secs(4);

/// The workload, the faults and the magnitude that a search chose for one test.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TestChoice {
    /// The name of the fault that the test is built around.
    #[serde(rename = "scenario")]
    pub lead: String,
    /// The name of the workload.
    pub workload: String,
    /// The faults, as in `--faults`, starting with the lead. Empty if there are none, or if the user chose them.
    pub faults: Vec<String>,
    /// What is larger than usual in this test.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub magnitude: Option<Magnitude>,
    /// The length of the load, if it is longer than the faults need.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub load_seconds: Option<u64>,
    /// Whether the load is so light that the system is idle most of the time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_quiet: bool,
    /// Whether the preload is cut to a few values, so that restarts and snapshots take little time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_small_preload: bool,
    /// True if the lead did not fit the user's settings, so that the seed chose the faults instead.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_replaced: bool,
}

/// A dimension in which a test is larger than usual.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Magnitude {
    /// A brief test without faults, which shows whether the system accepts values of up to this many bytes.
    ValueProbe(u64),
    /// Values have up to this many bytes.
    Values(u64),
    /// This many bytes are written before the load.
    Volume(u64),
    /// This many small keys are written before the load.
    Keys(u64),
    /// No process is restarted for this many seconds.
    Age(u64),
    /// A fault lasts this many seconds.
    Outage(u64),
}

impl TestChoice {
    /// The name of the test that measures the timing.
    pub const FIRST: &str = "first-episodes";

    /// Returns true for the test that measures the timing.
    pub fn is_first(&self) -> bool {
        self.lead == Self::FIRST
    }

    /// Returns the plan of a space with this choice. Consecutive seeds take turns with the variants of a fault kind.
    pub(in crate::search) fn apply(&self, space: &TestSpace) -> TestPlan {
        let mut plan = TestPlan { workload: Some(self.workload.clone()), ..space.plan.clone() };
        if plan.faults.is_none() && plan.schedule.is_none() {
            let seed = plan.seeds.get(0).unwrap_or_default();
            let names = self.faults.iter().map(|name| match space.variants.get(name) {
                Some(variants) if !variants.is_empty() => &variants[(seed % variants.len() as u64) as usize],
                _ => name,
            });
            plan.faults = Some(fault_list(names));
        }
        // Otherwise the printed command would calibrate again, and add a preload that the test did not have.
        if plan.first_write_time.is_some() {
            plan.preload.get_or_insert(PreloadSize(0));
        }

        if self.has_small_preload {
            plan.preload = plan.preload.map(|preload| PreloadSize(preload.0.min(SMALL_PRELOAD_BYTES)));
        }
        if self.is_quiet {
            plan.rate.get_or_insert(Rate(Some(QUIET_RATE)));
            plan.concurrency.get_or_insert(Concurrency::PerNode(1));
        }

        let first_write = plan.first_write_time.unwrap_or_default();
        if let Some(seconds) = self.load_seconds {
            plan.time_limit = Some(first_write.saturating_add(Duration::from_secs(seconds)));
        }
        match self.magnitude {
            None => {}
            Some(Magnitude::Values(size)) => {
                plan.value_size = Some(ValueSize { min: Some(size / VALUE_SIZE_SPREAD), max: size })
            }
            Some(Magnitude::ValueProbe(size)) => {
                plan.time_limit = Some(first_write.saturating_add(probe_time(&plan, size)));
                // If the system rejected every write, it would seem to be unavailable. The sizes double from the shortest one.
                let doublings = (size / MIN_PROBE_BYTES).ilog2();
                plan.value_size = Some(ValueSize { min: Some(size >> doublings), max: size });
                plan.faults = Some("none".to_owned());
                plan.schedule = None;
            }
            Some(Magnitude::Volume(size)) => plan.preload = Some(PreloadSize(size)),
            Some(Magnitude::Keys(keys)) => plan.preload_keys = Some(keys),
            Some(Magnitude::Age(seconds)) => {
                plan.time_limit = Some(first_write.saturating_add(Duration::from_secs(seconds)));
            }
            Some(Magnitude::Outage(seconds)) => {
                let outage = Duration::from_secs(seconds);
                let margin =
                    plan.recovery_time.unwrap_or_default().saturating_mul(2).saturating_add(OUTAGE_MARGIN);
                plan.fault_duration = Some(outage);
                plan.time_limit = Some(first_write.saturating_add(outage).saturating_add(margin));
            }
        }
        plan
    }

    /// Returns ever simpler forms of this choice, starting with itself. A short time limit may leave no room for all faults.
    pub(in crate::search) fn simplifications(&self) -> Vec<Self> {
        let mut forms = vec![self.clone()];
        for count in (1..self.faults.len()).rev() {
            forms.push(Self { faults: self.faults[..count].to_vec(), ..self.clone() });
        }
        forms
    }
}

/// The length of the load in a probe of values of up to `size` bytes.
fn probe_time(plan: &TestPlan, size: u64) -> Duration {
    let sustainable = plan.sustained_rate.map_or(f64::MAX, |rate| rate as f64 / 2.0);
    let rate =
        plan.rate.and_then(|rate| rate.0).unwrap_or(rate_for_values(size, Duration::ZERO).min(sustainable));
    Duration::from_secs((PROBE_OPERATIONS / rate.max(MIN_PROBE_RATE)).ceil().max(2.0) as u64)
}

/// Writes the choice as in `store · blackouts,clock · values of up to 100 kB`.
impl fmt::Display for TestChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.workload)?;
        if !self.faults.is_empty() {
            write!(f, " · {}", fault_list(&self.faults))?;
        }
        if self.is_first() {
            f.write_str(" · first episodes")?;
        }
        if self.is_quiet {
            f.write_str(" · light load")?;
        }
        let time = |seconds| span::text(Duration::from_secs(seconds));
        match self.magnitude {
            None => Ok(()),
            Some(Magnitude::ValueProbe(size)) => write!(f, " · probing values of up to {}", bytes(size)),
            Some(Magnitude::Values(size)) => write!(f, " · values of up to {}", bytes(size)),
            Some(Magnitude::Volume(size)) => write!(f, " · {} of data", bytes(size)),
            Some(Magnitude::Keys(keys)) => write!(f, " · {}", many(keys, "preloaded key")),
            Some(Magnitude::Age(seconds)) => write!(f, " · {} without a restart", time(seconds)),
            Some(Magnitude::Outage(seconds)) => write!(f, " · an outage of {}", time(seconds)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_probe_also_writes_values_that_any_system_accepts() {
        let probe = TestChoice { magnitude: Some(Magnitude::ValueProbe(100_000)), ..TestChoice::default() };
        assert_eq!(
            probe.apply(&TestSpace::default()).value_size,
            Some(ValueSize { min: Some(12), max: 100_000 })
        );
    }
}
