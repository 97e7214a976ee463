//! Tests that resemble a failing one. A partial fix, such as a longer timeout, passes the original test and fails one of these.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use ordalia_nemesis::{Fault, Schedule};
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{ConfinedPath, RecordError, RunDirectory, read_json};

use crate::Error;
use crate::run::{fault_list, info_of};

/// The factors by which the faults are made longer. Each factor gets two tests.
const FACTORS: [u64; 3] = [2, 4, 8];
/// A test is not stretched beyond this length, unless it is merely doubled.
const MAX_STRETCHED_TIME: Duration = Duration::from_secs(60);

/// Returns endless variants of `test`, which replays a failing run: the same faults for longer, and then new schedules with the
/// kinds of fault of `original`. The stretched schedules are written to `directory`, and used if such a test `is_possible`.
pub(super) fn nearby_tests<P: Fn(&TestPlan) -> bool>(
    original: &RunDirectory,
    test: &TestPlan,
    directory: &Path,
    is_possible: P,
) -> Result<impl Iterator<Item = TestPlan> + use<P>, Error> {
    let mut stretched = Vec::new();
    for factor in FACTORS {
        if factor == FACTORS[0] || test.time_limit().saturating_mul(factor as u32) <= MAX_STRETCHED_TIME {
            let plan = stretched_plan(test, factor, directory)?;
            stretched.extend([plan.clone(), plan]);
        }
    }
    stretched.retain(&is_possible);

    let faults = Some(fault_names(original)?);
    let regenerated = TestPlan { schedule: None, faults, time_limit: None, randomize: true, ..test.clone() };
    // The faults of a script may be impossible to generate. Other seeds then still vary the operations.
    let varied = if is_possible(&regenerated) { regenerated } else { test.clone() };

    let seed = test.seeds.get(0).unwrap_or_default();
    let tests = stretched.into_iter().chain(std::iter::repeat(varied));
    Ok((1..).zip(tests).map(move |(number, plan)| plan.with_seed(seed.wrapping_add(number))))
}

fn stretched_plan(test: &TestPlan, factor: u64, directory: &Path) -> Result<TestPlan, Error> {
    let path = test.schedule.as_deref().expect("a replay has a schedule");
    let parent = ConfinedPath::new(path.parent().unwrap_or(Path::new("")));
    let mut schedule: Schedule = read_json(&parent.join(path.file_name().unwrap_or_default()), "a schedule")?;
    stretch(&mut schedule, factor);

    let file = ConfinedPath::new(directory).join(format!("stretched-{factor}.json"));
    file.write(schedule.to_json()).map_err(RecordError::at(&file))?;
    let time_limit = Some(test.time_limit().saturating_mul(factor as u32));
    Ok(TestPlan { schedule: Some(file.path().to_owned()), time_limit, ..test.clone() })
}

/// Multiplies the times of the faults, and the latency that they add.
fn stretch(schedule: &mut Schedule, factor: u64) {
    for timed in &mut schedule.faults {
        timed.stretch(factor);
        // The latency of rounds is only their background, and more of it would prevent their events.
        if let (Fault::Delay(delay), None) = (&mut timed.fault, timed.round) {
            delay.delay_ms = delay.delay_ms.saturating_mul(factor);
        }
    }
}

/// The value of `--faults` from which a run's schedule was generated, or else the kinds in that schedule.
fn fault_names(run: &RunDirectory) -> Result<String, Error> {
    let schedule: Schedule = read_json(&run.schedule(), "a schedule")?;
    // A calibration has `none`, and a schedule of its own.
    if let Some(names) = info_of(run)?.plan.faults.filter(|names| names != "none") {
        return Ok(names);
    }
    Ok(fault_list(&BTreeSet::from_iter(schedule.faults.iter().map(|timed| timed.fault.name().to_owned()))))
}

#[cfg(test)]
mod tests {
    use ordalia_nemesis::{Delay, TimedFault};

    use super::*;

    #[test]
    fn a_stretched_delay_lasts_longer_and_adds_more_latency() {
        let delay = |at_ms, for_ms, delay_ms| {
            TimedFault::new(at_ms, for_ms, Delay { links: Vec::new(), delay_ms, jitter_ms: 0 })
        };
        let mut schedule = Schedule { faults: vec![delay(10, 200, 30)], ..Schedule::empty(3) };
        stretch(&mut schedule, 4);
        assert_eq!(schedule.faults, [delay(40, 800, 120)]);
    }
}
