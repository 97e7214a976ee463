//! The units of metrics, and their format.

use serde::{Deserialize, Serialize};

use crate::verdict::text::{count, duration, three_digits};

/// The unit of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub enum MetricUnit {
    /// A plain number without a unit.
    #[serde(rename = "count")]
    Count,
    /// Operations per second.
    #[serde(rename = "1/s")]
    PerSecond,
    /// Microseconds.
    #[serde(rename = "us")]
    Microseconds,
    /// Milliseconds.
    #[serde(rename = "ms")]
    Milliseconds,
    /// A fraction, 0 to 1.
    #[serde(rename = "fraction")]
    Fraction,
    /// A number per operation.
    #[serde(rename = "1/op")]
    PerOperation,
    /// Bytes per operation.
    #[serde(rename = "B/op")]
    BytesPerOperation,
}

impl MetricUnit {
    /// Formats a value with three significant digits and its unit: `1.24 ms`, `998/s`, `2.31`.
    pub fn text(self, value: f64) -> String {
        let sign = if value < 0.0 { "−" } else { "" };
        sign.to_owned() + &self.unsigned(value.abs())
    }

    /// Formats a difference with its sign and unit.
    pub fn signed(self, value: f64) -> String {
        let sign = if value > 0.0 { "+" } else { "" };
        sign.to_owned() + &self.text(value)
    }

    fn unsigned(self, value: f64) -> String {
        match self {
            MetricUnit::PerSecond => format!("{}/s", number(value)),
            MetricUnit::Microseconds | MetricUnit::Milliseconds if value == 0.0 => "0 ms".to_owned(),
            MetricUnit::Microseconds => duration((value * 1e3) as u64),
            MetricUnit::Milliseconds => duration((value * 1e6) as u64),
            MetricUnit::Fraction => format!("{:.2} %", value * 100.0),
            MetricUnit::Count | MetricUnit::PerOperation => number(value),
            MetricUnit::BytesPerOperation => format!("{} B", number(value)),
        }
    }
}

/// A number with three significant digits, or without decimals if it is an integer.
fn number(value: f64) -> String {
    if value.fract() == 0.0 || value >= 99.95 { count(value.round() as u64) } else { three_digits(value) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metrics_have_three_digits_and_a_unit_that_fits() {
        assert_eq!(MetricUnit::Microseconds.text(812.4), "812 µs");
        assert_eq!(MetricUnit::Microseconds.text(1240.0), "1.24 ms");
        assert_eq!(MetricUnit::Milliseconds.text(0.05), "50.0 µs");
        assert_eq!(MetricUnit::Milliseconds.signed(-12_400.0), "−12.4 s");
        assert_eq!(MetricUnit::PerSecond.signed(31.26), "+31.3/s");
        assert_eq!(MetricUnit::Fraction.text(0.98765), "98.77 %");
        assert_eq!(
            (MetricUnit::Count.text(12345.0), MetricUnit::PerOperation.text(2.314)),
            ("12,345".into(), "2.31".into())
        );
        assert_eq!(MetricUnit::Milliseconds.signed(0.0), "0 ms");
    }
}
