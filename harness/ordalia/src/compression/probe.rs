//! Tells `doctor` whether this machine can compress time.

use std::process::Command;

use ordalia_runner::compressed::{self, Clock};
use ordalia_store::plan::TestPlan;

use crate::Error;

/// Tests whether this machine can compress time, and returns a summary.
///
/// # Errors
/// Fails with the reason if it cannot.
pub fn probe() -> Result<String, Error> {
    let clock = Clock::start(TestPlan::MAX_CLOCK_RATE).map_err(Error::harness)?;
    clock.limit_rate(TestPlan::MAX_CLOCK_RATE);
    let mut command = Command::new("sleep");
    clock.admit(command.arg("1"));
    compressed::wait(command.spawn()?)?;
    match clock.escape() {
        Some((_, escape)) => {
            Err(anyhow::anyhow!("a process cannot follow the clock, because {escape}").into())
        }
        None => Ok(format!("a sleep of one second saved {} ms", clock.ahead().as_millis())),
    }
}
