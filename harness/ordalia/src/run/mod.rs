//! Checks a test plan against the catalog and runs it, simulated or with real processes.
//!
//! [`SimTests`] are the simulated tests of a plan, one for each seed, and `RealTest` is one test with real processes.
//! Both check the plan when they are created. They print nothing, and can run several times.

mod applicable;
mod claim;
#[cfg(feature = "real")]
mod cluster;
#[cfg(feature = "real")]
mod compressed;
#[cfg(feature = "real")]
mod convergence;
#[cfg(feature = "real")]
mod cross_check;
#[cfg(feature = "real")]
mod earlier;
#[cfg(feature = "real")]
pub(crate) mod fitting;
#[cfg(feature = "real")]
mod generator;
mod keep;
#[cfg(feature = "real")]
mod keeper;
mod original;
mod rate;
#[cfg(feature = "real")]
mod real;
mod resolve;
#[cfg(feature = "real")]
mod runner;
#[cfg(feature = "real")]
mod sampling;
mod scope;
mod shrinking;
mod simulated;
mod stored;

pub(crate) use applicable::{printable, without_unused};
#[cfg(feature = "real")]
pub(crate) use cluster::{Cluster, default_nodes};
#[cfg(feature = "real")]
pub use earlier::after_earlier_tests;
#[cfg(feature = "real")]
pub(crate) use generator::Generator;
pub use keep::{StoredSimRun, keep, repeat_command};
#[cfg(feature = "real")]
pub(crate) use keeper::Keeper;
use ordalia_history::verdict::text::{bytes, many};
#[cfg(feature = "real")]
use ordalia_nemesis::{ClusterUnderTest, Schedule, generate_for};
use ordalia_nemesis::{FaultSelection, FaultSelectionError};
use ordalia_store::plan::{TestPlan, span, unknown};
pub use original::OriginalSimRun;
#[cfg(feature = "real")]
pub use real::{RealTest, judge_run};
#[cfg(feature = "real")]
pub(crate) use resolve::resolve;
pub(crate) use resolve::{ResolvedPlan, check_value_size, resolve_simulated};
#[cfg(feature = "real")]
pub use runner::{as_usage, block_on, runtime};
#[cfg(all(test, feature = "real"))]
pub(crate) use sampling::Leads;
#[cfg(feature = "real")]
pub(crate) use sampling::{
    Company, CoveredWorkload, Focus, Lead, TestSpace, fault_list, is_weak_variant, sample_schedule,
    vary_cluster,
};
#[cfg(feature = "real")]
pub(crate) use scope::real as real_scope;
pub(crate) use scope::{check_schedule, simulated as simulated_scope};
pub use shrinking::{fault_lines, shrink, shrink_if};
pub use simulated::{SimTest, SimTests};
pub use stored::{INTERACTIVE, command_for_file, info_of, plan_of, read_info, replay_plan};
pub(crate) use stored::{plan_in, target_of};

use crate::Error;

/// The error for a wrong list of faults.
pub(crate) fn wrong_faults(error: &FaultSelectionError) -> Error {
    let why = match error {
        FaultSelectionError::Unknown { name, known } => {
            unknown("fault", name, ["none"].into_iter().chain(known.iter().map(String::as_str)))
        }
        _ => error.to_string(),
    };
    Error::setting("faults", why)
}

/// The size of the largest schedule that is generated, in bytes of its file.
const MAX_SCHEDULE: u64 = 100_000_000;

/// Checks that a test is not so long that its faults would fill the memory and the disk.
///
/// # Errors
/// Fails if the schedule would be larger than 100 MB.
pub(crate) fn check_length(plan: &TestPlan, nodes: usize, selection: &FaultSelection) -> Result<(), Error> {
    if selection.is_none() {
        return Ok(());
    }
    // Presets have about five faults in a second. However short the interval is, faults last at least some ms.
    let max_interval_ms = if selection.presets.is_empty() { u64::MAX } else { 200 };
    let interval_ms = span::in_ms(plan.real_fault_interval()).clamp(10, max_interval_ms);
    let faults = span::in_ms(plan.time_limit()) / interval_ms;

    // A fault takes about 100 bytes, and 12 for each link that it names: half of them on average.
    let names_links =
        !selection.presets.is_empty() || selection.all_kinds().iter().any(|kind| kind.is_of_links());
    let links = if names_links { (nodes * nodes / 2) as u64 } else { 0 };
    let size = faults.saturating_mul(100 + 12 * links);
    if size <= MAX_SCHEDULE {
        return Ok(());
    }

    let faults = many(faults, "fault");
    let time = span::text(plan.time_limit());
    let size = bytes(size);
    let max_size = bytes(MAX_SCHEDULE);
    Err(Error::usage(format!(
        "about {faults} in {time} would produce a schedule of {size}, but the maximum is {max_size}; \
         use a shorter time limit, a longer --fault-interval, or --faults none"
    )))
}

/// Generates the fault schedule of a seed.
///
/// # Errors
/// Fails if a requested fault is not possible with this cluster and time limit, or if there would be too many.
#[cfg(feature = "real")]
fn random_schedule(
    plan: &TestPlan,
    seed: u64,
    cluster: &ClusterUnderTest,
    selection: &FaultSelection,
) -> Result<Schedule, Error> {
    let plan = &TestPlan { time_limit: Some(fitting::time_limit(plan, cluster, selection)), ..plan.clone() };
    check_length(plan, cluster.groups.iter().map(|group| group.nodes.len()).sum(), selection)?;
    let schedule = generate_for(seed, cluster, span::in_ms(plan.time_limit()), selection);
    if schedule.faults.is_empty() && !selection.is_none() {
        return Err(impossible_faults(plan, schedule.nodes, selection));
    }
    // The other faults of a list would hide a preset that has none.
    let is_combined = selection.presets.len() + selection.kinds.len() + selection.group_faults.len() > 1;
    for &preset in selection.presets.iter().filter(|_| is_combined) {
        if generate_for(seed, cluster, span::in_ms(plan.time_limit()), &selection.only(preset))
            .faults
            .is_empty()
        {
            return Err(impossible_preset(plan, schedule.nodes, &selection.only(preset)));
        }
    }
    fitting::check_complete(plan, cluster, selection, &schedule)?;
    Ok(schedule)
}

/// Returns the error for a requested preset that is not possible. The selection contains only that preset.
fn impossible_preset(plan: &TestPlan, nodes: u16, alone: &FaultSelection) -> Error {
    impossible_faults(&TestPlan { faults: None, ..plan.clone() }, nodes, alone)
}

/// Returns the error for a test in which none of the requested faults is possible.
fn impossible_faults(plan: &TestPlan, nodes: u16, selection: &FaultSelection) -> Error {
    let faults = plan.faults.clone().unwrap_or_else(|| selection.to_string());
    let nodes = many(nodes, "node");
    let limit = span::text(plan.time_limit());
    let hint = if selection.fixed_ms.is_some_and(|fixed_ms| fixed_ms + 1_000 > span::in_ms(plan.time_limit()))
    {
        "; the load phase must be longer than --fault-duration"
    } else if selection.kinds.contains_key(&ordalia_nemesis::FaultKind::Disk) {
        "; data is corrupted on at most a minority of nodes, unless the target file sets \
         `damaged_nodes` in [disk]"
    } else if selection.kinds.values().any(|variants| variants.contains("leader")) {
        "; the leader variant requires a target that elects a leader, or a [leader] table in the \
         target file"
    } else if selection.presets.contains(&ordalia_nemesis::Preset::Triggers) {
        "; the triggers preset requires a target that declares triggers, for example in its [triggers] \
         table"
    } else if selection.presets.contains(&ordalia_nemesis::Preset::Rounds) {
        "; rounds require at least three nodes, and about five times the failover time"
    } else if !selection.presets.is_empty() {
        "; most presets require a target that elects a leader, and about ten times its failover time"
    } else {
        ""
    };
    Error::usage(format!(
        "no fault in {faults:?} is possible with {nodes} in {limit}{hint}; use more nodes, a longer \
         time limit, or --faults none"
    ))
}
