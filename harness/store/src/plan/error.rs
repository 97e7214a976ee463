//! Errors of a test plan.

use std::fmt;

/// Why a plan is invalid.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct PlanError {
    /// The invalid setting, by its name in files. Absent if several settings contradict each other.
    pub setting: Option<&'static str>,
    /// What was expected, and what was found.
    pub why: String,
}

impl PlanError {
    /// Creates an error for a single setting.
    pub fn new(setting: &'static str, why: impl Into<String>) -> Self {
        Self { setting: Some(setting), why: why.into() }
    }

    /// Creates an error for conflicting settings.
    pub fn together(why: impl Into<String>) -> Self {
        Self { setting: None, why: why.into() }
    }
}

impl fmt::Display for PlanError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.why)
    }
}

impl std::error::Error for PlanError {}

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
