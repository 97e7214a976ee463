//! Errors of a test plan.

use std::error::Error;
use std::fmt;
use std::sync::Arc;

/// Why a plan is invalid.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct PlanError {
    /// The invalid setting, by its name in files. Absent if several settings contradict each other.
    pub setting: Option<&'static str>,
    /// What was expected, and what was found.
    pub why: String,
    source: Option<Arc<dyn Error + Send + Sync>>,
}

impl PlanError {
    /// Creates an error for a single setting.
    pub fn new(setting: &'static str, why: impl Into<String>) -> Self {
        Self { setting: Some(setting), why: why.into(), source: None }
    }

    /// Creates an error for conflicting settings.
    pub fn together(why: impl Into<String>) -> Self {
        Self { setting: None, why: why.into(), source: None }
    }

    /// Creates an error with the message of `cause`, and keeps `cause` as its source.
    pub fn caused_by(setting: Option<&'static str>, cause: impl Into<Box<dyn Error + Send + Sync>>) -> Self {
        let cause = cause.into();
        Self { setting, why: cause.to_string(), source: Some(cause.into()) }
    }
}

/// Sources are not compared, since the message includes them.
impl PartialEq for PlanError {
    fn eq(&self, other: &Self) -> bool {
        self.setting == other.setting && self.why == other.why
    }
}

impl fmt::Display for PlanError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.why)
    }
}

impl Error for PlanError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        Some(self.source.as_deref()?)
    }
}

/// Why the value of a setting, flag or key is invalid. Each message states what was expected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ValueError {
    /// The text cannot be parsed as a value of the expected type.
    #[error("{0}")]
    Invalid(String),
    /// The value was parsed, but is outside the permitted range.
    #[error("{0}")]
    OutOfRange(String),
    /// The value is not one of the known alternatives.
    #[error("{0}")]
    Unknown(String),
}
