//! Small services in the simulator. Each run starts this program again, with only its test function.

#![allow(clippy::unwrap_used, reason = "tests")]

mod bad_input;
mod determinism;
mod differential;
mod faults;
mod files;
mod impostors;
mod machine;
mod power_loss;
mod register;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use ordalia_store::plan::Rate;
use ordalia_turmoil::ordalia::{SimulatorEngine, Test};
use ordalia_turmoil::{Service, sim};

/// A test with few and short runs.
fn short<S: Service>(faults: &str) -> Test<SimulatorEngine> {
    let test = sim::<S>().faults(faults).seeds(0..4).time_limit(Duration::from_secs(8));
    let test = test.results(env!("CARGO_TARGET_TMPDIR"));
    let test = test.plan(|plan| plan.rate = Some(Rate(Some(60.0))));
    let interval = (faults != "none").then_some(Duration::from_secs(1));
    test.plan(|plan| plan.fault_interval = interval).shrink_time(Duration::from_secs(2))
}

/// Checks that a test fails, with all these parts in its message.
#[track_caller]
fn assert_fails(test: Test<SimulatorEngine>, parts: &[&str]) {
    let outcome = catch_unwind(AssertUnwindSafe(|| test.assert_valid()));
    let message = *outcome.expect_err("the test has passed").downcast::<String>().unwrap();
    for part in parts {
        assert!(message.contains(part), "expected {part:?} in:\n{message}");
    }
}
