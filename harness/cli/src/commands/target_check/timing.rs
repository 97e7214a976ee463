//! The last step of `target check`: calibrates the system, and prints its timing as lines for its file.

use ordalia::calibration::{is_turned_off, lines};
use ordalia::run::RealTest;
use ordalia::{Catalog, Failure};
use ordalia_runner::Observer;
use ordalia_runner::placement::Site;

use super::line;
use crate::commands::interrupt;

/// Prints the notes of a calibration like the other lines of the check.
struct Lines;

impl Observer for Lines {
    fn phase(&self, name: &str) {
        line("", name);
    }

    fn note(&self, text: &str) {
        line("note", text);
    }
}

/// Measures and prints the timing. Returns false if the system has not served or not recovered, which is printed too.
pub(super) fn print(catalog: &Catalog, test: &RealTest) -> Result<bool, Failure> {
    // A check injects no faults into a system that was already running.
    if is_turned_off() || matches!(test.target().info().site, Site::Running(_)) {
        return Ok(true);
    }
    let interrupted = interrupt::flag("stopping the calibration")?;
    let (timing, problem) = test.measure(catalog, &Lines, &interrupted)?;
    if let Some(problem) = problem {
        line("PROBLEM", problem);
        return Ok(false);
    }
    line("timing", "with these lines in the target file, no test has to measure them again:");
    line("", "[defaults]");
    for text in lines(&timing) {
        line("", text);
    }
    Ok(true)
}
