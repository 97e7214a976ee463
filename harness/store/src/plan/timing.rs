//! The times of a system, as a calibration measures them or as a user declares them.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use super::{ValueError, span};

/// Whether a system keeps serving after losing its leader, or any single node. Serialized as a duration,
/// `none` or `unknown`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FailoverExpectation {
    /// The system waits until the node is back.
    Never,
    /// The system is replicated, but no failover has been observed. Tests still require one, but its absence is not a violation.
    Unknown,
    /// The remaining nodes resume serving after this delay.
    After(Duration),
}

impl FailoverExpectation {
    /// The time that stands in for an [unknown](Self::Unknown) one. It keeps tests short.
    const PLACEHOLDER: Duration = Duration::from_secs(1);

    /// Returns the failover time, if the system fails over.
    pub fn time(self) -> Option<Duration> {
        match self {
            Self::Never => None,
            Self::Unknown => Some(Self::PLACEHOLDER),
            Self::After(time) => Some(time),
        }
    }
}

impl FromStr for FailoverExpectation {
    type Err = ValueError;

    fn from_str(text: &str) -> Result<Self, ValueError> {
        if text == "none" {
            return Ok(Self::Never);
        }
        if text == "unknown" {
            return Ok(Self::Unknown);
        }
        span::parse(text)
            .map(Self::After)
            .map_err(|why| ValueError::Invalid(format!("{why}; use `none` for a system without failover")))
    }
}

impl fmt::Display for FailoverExpectation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Never => f.write_str("none"),
            Self::Unknown => f.write_str("unknown"),
            Self::After(time) => f.write_str(&span::text(*time)),
        }
    }
}

/// Parses a comma-separated list of durations.
pub(super) fn durations(text: &str) -> Result<Vec<Duration>, ValueError> {
    text.split(',').map(|item| span::parse(item.trim())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrong_failover_time_is_refused_with_the_word_for_no_failover() {
        assert!(
            "never"
                .parse::<FailoverExpectation>()
                .unwrap_err()
                .to_string()
                .ends_with("use `none` for a system without failover")
        );
    }
}
