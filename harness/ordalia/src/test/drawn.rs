//! Draws the settings of a test with real processes from its seed, in the same way as for a simulated test.
//!
//! Clusters are smaller, so that a small machine can run them. What only the simulator has is left out: latencies, drift,
//! bursts of operations, and some faults.

use ordalia_nemesis::{Schedule, Scope, TimedFault};
use ordalia_runner::target::Target;
use ordalia_sim::SimSettings;
use ordalia_store::plan::{Concurrency, Rate, TestPlan};

use super::SimTests;
use crate::Catalog;
use crate::Failure;
use crate::catalog::Startable;

/// The most nodes of a cluster whose size is drawn.
const MOST_NODES: u16 = 5;

/// The plan with all settings that the seed draws, and the drawn faults.
///
/// # Errors
/// Fails if the simulator cannot run the test.
pub(super) fn draw(
    catalog: &Catalog,
    target: &Startable,
    plan: &TestPlan,
    seed: u64,
) -> Result<(TestPlan, Schedule), Failure> {
    if !matches!(target, Startable::Own(_)) {
        let why = "--draw draws what the simulator would, but it cannot run external systems";
        return Err(Failure::wrong("draw", why));
    }
    // The simulator has another default for the time limit, and only this build.
    let simulated = TestPlan { time_limit: Some(plan.time_limit()), executable: None, ..plan.clone() };
    let tests = SimTests::new(catalog, &simulated)?.with_at_most(MOST_NODES);
    let SimSettings { target, nodes, concurrency, rate, shape, client_timeout, schedule, .. } =
        tests.test(seed).settings;
    let plan = TestPlan {
        options: target.options,
        nodes: Some(nodes),
        concurrency: Some(Concurrency::Total(concurrency)),
        rate: Some(Rate(rate)),
        keys: shape.keys,
        value_bytes: shape.value_bytes,
        client_timeout: Some(client_timeout),
        ..plan.clone()
    };
    Ok((plan, schedule))
}

/// The drawn faults that real processes can have. With `direct` there are no proxies for faults of links.
pub(super) fn possible(drawn: Schedule, target: &dyn Target, scope: &Scope, direct: bool) -> Schedule {
    let triggers = target.info().fault_model.triggers;
    let is_visible =
        |name: &str| triggers.iter().any(|trigger| trigger.name == name && trigger.in_status.is_some());
    let is_possible = |timed: &TimedFault| {
        scope.check_fault(timed).is_ok()
            && !(direct && timed.fault.kind().is_of_links())
            && timed.target_trigger().is_none_or(is_visible)
    };
    let faults = drawn.faults.into_iter().filter(is_possible).collect();
    Schedule::new(drawn.nodes, drawn.seed, faults)
}
