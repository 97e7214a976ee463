//! The library's error type.

use std::fmt;
use std::path::PathBuf;

use ordalia_checker::Verdict;
use ordalia_judge::RunVerdict;
use ordalia_node::BoxError;
use ordalia_store::plan::{PlanError, TestPlan};
use ordalia_store::record::RecordError;

/// An error that prevented a test or a check from reaching a verdict.
///
/// A violation is not an error: it is reported in the [`TestReport`](crate::TestReport). The message includes all causes, and
/// [`source`](std::error::Error::source) leads to the underlying error.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// A setting or a target file is invalid, or two settings conflict.
    #[error(transparent)]
    Usage(#[from] PlanError),
    /// The harness could not do its work, for example because it could not read a history or write a report.
    #[error(transparent)]
    Harness(HarnessError),
    /// Calibration has decided the verdict before the test started. The builder reports that verdict.
    #[doc(hidden)]
    #[error("{0}")]
    Calibration(Box<CalibrationRun>),
}

/// A failure of the harness or its environment, as opposed to the system under test.
#[derive(Debug)]
pub struct HarnessError(anyhow::Error);

impl HarnessError {
    /// Returns the first cause of type `E`, such as a [`std::io::Error`].
    pub fn find_cause<E: std::error::Error + 'static>(&self) -> Option<&E> {
        self.0.chain().find_map(|cause| cause.downcast_ref())
    }
}

impl fmt::Display for HarnessError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&with_causes(&self.0))
    }
}

impl std::error::Error for HarnessError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        // An error without context is itself the cause, and must stay reachable for downcasting.
        Some(self.0.source().unwrap_or(self.0.as_ref()))
    }
}

/// The run of a calibration.
#[derive(Clone, Debug)]
pub struct CalibrationRun {
    /// The run directory.
    pub run: PathBuf,
    /// The run's verdict and findings.
    pub verdict: RunVerdict,
    /// The command that reproduces the run, if it has decided the verdict.
    pub command: String,
    /// The timing settings that the run measured. Empty if the system never served a request.
    pub timing: TestPlan,
}

impl CalibrationRun {
    /// Says why the calibration has decided the verdict.
    pub fn headline(&self) -> &'static str {
        if self.verdict.valid == Verdict::Invalid {
            "the calibration found a violation"
        } else {
            "the calibration showed that no test can pass"
        }
    }

    /// Returns the properties that decide the verdict, each with its first finding.
    pub fn reasons(&self) -> Vec<String> {
        let mut reasons = Vec::new();
        for (name, judgement) in &self.verdict.checkers {
            if judgement.valid == self.verdict.valid {
                reasons.push(format!("{name}: {}", judgement.reasons().first().map_or("", String::as_str)));
            }
        }
        reasons
    }
}

impl fmt::Display for CalibrationRun {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}: {}", self.headline(), self.reasons().join("; "))?;
        writeln!(f, "report: {}", self.run.join("report/index.html").display())?;
        write!(f, "to reproduce it: {}", self.command)
    }
}

/// Lets `?` convert these types to [`Error::Harness`].
macro_rules! harness_errors {
    ($($source:ty),+) => {$(
        #[doc(hidden)]
        impl From<$source> for Error {
            fn from(error: $source) -> Self {
                Self::harness(error)
            }
        }
    )+};
}

harness_errors!(
    anyhow::Error,
    std::io::Error,
    serde_json::Error,
    ordalia_campaign::batch::ThreadError,
    ordalia_history::ReadError,
    ordalia_report::ReportError,
    ordalia_store::record::DiskFull,
    ordalia_store::record::JudgeError
);
#[cfg(feature = "real")]
harness_errors!(ordalia_campaign::CampaignError, ordalia_deterministic::Failure);

#[doc(hidden)]
impl From<RecordError> for Error {
    fn from(error: RecordError) -> Self {
        match error {
            RecordError::Version(_) | RecordError::UnderWay { .. } => Self::usage_from(error),
            _ => Self::harness(error),
        }
    }
}

#[doc(hidden)]
impl Error {
    /// Creates a harness error with this cause.
    pub fn harness(cause: impl Into<anyhow::Error>) -> Self {
        Self::Harness(HarnessError(cause.into()))
    }

    /// Creates a usage error with this message.
    pub fn usage(text: impl Into<String>) -> Self {
        Self::Usage(PlanError::together(text))
    }

    /// Creates a usage error from another error, which remains its source.
    pub fn usage_from(cause: impl Into<BoxError>) -> Self {
        Self::Usage(PlanError::caused_by(None, cause))
    }

    /// Creates a usage error for an invalid setting from another error, which remains its source.
    pub fn setting_from(setting: &'static str, cause: impl Into<BoxError>) -> Self {
        Self::Usage(PlanError::caused_by(Some(setting), cause))
    }

    /// Creates the usage error for `what`, which requires a Cargo feature that this build lacks.
    pub fn not_built(what: &str, feature: &str) -> Self {
        Self::usage(format!("{what} is not in this build; rebuild with --features {feature}"))
    }

    /// Creates a usage error for an invalid setting.
    pub fn setting(setting: &'static str, text: impl Into<String>) -> Self {
        Self::Usage(PlanError::new(setting, text))
    }
}

/// An error with its causes. A cause that the text already contains is not repeated.
fn with_causes(error: &anyhow::Error) -> String {
    error.chain().map(ToString::to_string).fold(String::new(), |text, cause| match text.as_str() {
        "" => cause,
        so_far if so_far.contains(&cause) => text,
        _ => format!("{text}: {cause}"),
    })
}

#[cfg(test)]
mod tests {
    use anyhow::anyhow;

    use super::*;

    #[test]
    fn causes_are_printed_once() {
        assert_eq!(
            with_causes(&anyhow!("disk full").context("cannot write x: disk full")),
            "cannot write x: disk full"
        );
        assert_eq!(with_causes(&anyhow!("disk full").context("cannot write x")), "cannot write x: disk full");
    }
}
