//! The last step of `target check`: calibrates the system, and prints its timing as lines for its file.

use ordalia::calibration::{is_turned_off, lines};
use ordalia::run::RealTest;
use ordalia::{Catalog, Error};
use ordalia_history::verdict::Verdict;
use ordalia_judge::RESPONSES;
use ordalia_runner::Observer;
use ordalia_runner::placement::Site;
use ordalia_store::plan::TestPlan;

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

/// What the calibration means for the check.
pub(super) enum CalibrationCheck {
    /// There is no problem.
    Fine,
    /// The description works, but the system has violated its claim. The run is kept.
    Violation,
    /// The system cannot be tested as it is described.
    Problem(Verdict),
}

/// Calibrates the system with its default faults, and prints the timing or the problem.
pub(super) fn print(catalog: &Catalog, test: &RealTest) -> Result<CalibrationCheck, Error> {
    // A check injects no faults into a system that was already running.
    let info = test.target().info();
    if is_turned_off() || info.skips_calibration || matches!(info.site, Site::Running(_)) {
        return Ok(CalibrationCheck::Fine);
    }
    let interrupted = interrupt::flag("stopping the calibration")?;
    let test = test.with_plan(catalog, &TestPlan { faults: None, ..test.given().clone() })?;
    let calibration = test.measure(catalog, &Lines, &interrupted)?;
    let is_complete = calibration.problem.is_none() && !calibration.has_crashed;
    let violation = &calibration.run;
    if violation.verdict.valid == Verdict::Invalid {
        for reason in violation.reasons() {
            line(
                if is_complete { "note" } else { "PROBLEM" },
                format!("the calibration found a violation: {reason}"),
            );
        }
        line("", format!("to reproduce it: {}", violation.command));
        if !is_complete {
            return Ok(CalibrationCheck::Problem(Verdict::Invalid));
        }
        if violation.verdict.checkers.contains_key(RESPONSES) {
            line(
                "PROBLEM",
                "some responses could not be interpreted; if they are legitimate, list them in [errors]",
            );
            return Ok(CalibrationCheck::Problem(Verdict::Invalid));
        }
    }
    if let Some(problem) = calibration.problem {
        line("PROBLEM", problem);
        return Ok(CalibrationCheck::Problem(Verdict::Unknown));
    }
    if calibration.lacks_failover {
        line(
            "PROBLEM",
            "no failover was observed, so no test can pass; set failover-time in [defaults], or \"none\" if there is no failover",
        );
        return Ok(CalibrationCheck::Problem(Verdict::Unknown));
    }
    line("timing", "to skip calibration in future tests, add these lines to the target file's [defaults]:");
    for text in lines(&calibration.run.timing) {
        line("", text);
    }
    Ok(if violation.verdict.valid == Verdict::Invalid {
        CalibrationCheck::Violation
    } else {
        CalibrationCheck::Fine
    })
}
