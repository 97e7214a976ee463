//! Exit statuses: 0 valid, 1 invalid, 2 unknown, 254 wrong usage, 255 the harness failed.
//!
//! A verdict keeps its status even if it could not be printed. Without a verdict, lost output is a failure.

use std::io::ErrorKind;
use std::process::ExitCode;

use ordalia::{Error, HarnessError};
use ordalia_campaign::batch::catch_panic;
use ordalia_checker::Verdict;
use ordalia_host::HostError;
use ordalia_runner::PANICKED;
use ordalia_runner::target::TargetError;
use ordalia_store::record::RecordError;

use crate::streams::{is_cut_off, note};

/// Wrong usage.
const USAGE: u8 = 254;

/// The harness failed, so there is no verdict.
const FAILED: u8 = 255;

/// The result of a command. Commands that check nothing have no verdict.
pub type Outcome = Result<Option<Verdict>, Error>;

/// Runs a command, and returns its exit status. A panic is a failure of the harness.
pub fn code_unless_panicked(command: impl FnOnce() -> Outcome) -> ExitCode {
    catch_panic(command).map(code).unwrap_or_else(|panic| {
        note!("ordalia: {panic}\nThere is no verdict. Everything recorded so far has been kept; please report this bug.");
        ExitCode::from(FAILED)
    })
}

/// Prints a failure and returns the exit status.
pub fn code(outcome: Outcome) -> ExitCode {
    match outcome {
        Ok(Some(verdict)) => ExitCode::from(verdict.exit_status()),
        Ok(None) => ExitCode::from(if is_cut_off() { FAILED } else { 0 }),
        Err(failure) => {
            note!("ordalia: {failure}");
            ExitCode::from(match failure {
                Error::Usage(_) => USAGE,
                Error::Calibration(calibration) => calibration.verdict.valid.exit_status(),
                // The runner must distinguish a panic of the node from a failure of the harness.
                Error::Harness(error) if is_panic(&error) => PANICKED,
                Error::Harness(error) if is_under_way(&error) || is_missing_file(&error) => USAGE,
                _ => FAILED,
            })
        }
    }
}

/// Whether this process is a node, and its code panicked.
fn is_panic(error: &HarnessError) -> bool {
    matches!(error.find_cause(), Some(HostError::Panicked { .. }))
}

/// Whether the command was for a run that another process still writes to.
fn is_under_way(error: &HarnessError) -> bool {
    matches!(error.find_cause(), Some(RecordError::UnderWay { .. }))
}

/// Whether a file or a directory does not exist.
///
/// A missing file that causes a [`TargetError`] does not count: the user did not name it on the command line.
fn is_missing_file(error: &HarnessError) -> bool {
    if error.find_cause::<TargetError>().is_some() {
        return false;
    }
    matches!(error.find_cause(), Some(RecordError::NoRun { .. }))
        || error.find_cause::<std::io::Error>().is_some_and(|cause| cause.kind() == ErrorKind::NotFound)
}

/// Prints clap's error, or the help. Clap's exit status for wrong usage is 2, which means unknown here.
pub fn usage_or_help(error: &clap::Error) -> ExitCode {
    // The reader of the help may have closed its pipe, which is no failure.
    let is_lost = error.print().is_err_and(|error| error.kind() != ErrorKind::BrokenPipe);
    ExitCode::from(match error.use_stderr() {
        true => USAGE,
        false if is_lost => FAILED,
        false => 0,
    })
}

#[cfg(test)]
mod tests {
    use ordalia_runner::RunError;

    use super::*;

    #[test]
    fn a_panic_exits_with_255() {
        assert_eq!(code_unless_panicked(|| panic!("planted")), ExitCode::from(FAILED));
    }

    #[test]
    fn the_source_of_a_target_error_changes_neither_the_status_nor_the_message() {
        let missing = || std::io::Error::new(ErrorKind::NotFound, "missing");
        let error = || RunError::Target(TargetError::caused("build: missing".to_owned(), missing()));
        assert_eq!(code(Err(Error::harness(missing()))), ExitCode::from(USAGE));
        assert_eq!(code(Err(Error::harness(error()))), ExitCode::from(FAILED));
        assert_eq!(Error::harness(error()).to_string(), "build: missing");
    }
}
