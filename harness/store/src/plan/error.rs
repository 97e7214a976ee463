//! Errors of a test plan.

use std::fmt;

/// Why a plan is invalid.
#[derive(Clone, Debug, PartialEq, Eq)]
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
