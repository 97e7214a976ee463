//! Times as files have them: integers, decimals and dates. They never pass through a float, which has too few digits for the
//! nanoseconds since 1970.

use serde_json::Value;

pub(super) const BILLION: i128 = 1_000_000_000;

/// The exclusive upper limit of times, in billionths of their unit.
const LIMIT: i128 = 10_i128.pow(30);

/// A time in the unit of its file, in billionths.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Time(pub i128);

impl From<u64> for Time {
    fn from(time: u64) -> Self {
        Self(i128::from(time) * BILLION)
    }
}

/// A decimal number without trailing zeros.
impl std::fmt::Display for Time {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let sign = if self.0 < 0 { "-" } else { "" };
        let size = self.0.abs();
        let fraction = format!(".{:09}", size % BILLION);
        write!(f, "{sign}{}{}", size / BILLION, fraction.trim_end_matches('0').trim_end_matches('.'))
    }
}

impl Time {
    pub fn new(value: &Value) -> Option<Self> {
        match value {
            Value::String(text) => {
                Self::decimal(text).or_else(|| Some(Self(date(text)?.as_nanosecond() * BILLION)))
            }
            Value::Number(number) => number
                .as_i128()
                .map(|whole| Self(whole * BILLION))
                .or_else(|| Self::decimal(&number.to_string())),
            _ => None,
        }
    }

    /// Parses a number such as `-1.5`, `1.6e12` or Clojure's `1.5M`. Digits beyond the ninth decimal place are cut off.
    fn decimal(text: &str) -> Option<Self> {
        let text = text.strip_suffix('M').unwrap_or(text);
        let text = text.strip_prefix('+').unwrap_or(text);
        let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let (sign, mantissa) = mantissa.strip_prefix('-').map_or((1, mantissa), |rest| (-1, rest));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let digits = || whole.bytes().chain(fraction.bytes());
        if whole.is_empty() || !digits().all(|digit| digit.is_ascii_digit()) {
            return None;
        }
        let kept = (whole.len() + 9).saturating_add_signed(exponent.parse::<i16>().ok()?.into());
        let mut digits = digits().chain(std::iter::repeat(b'0')).take(kept);
        let billionths = digits
            .try_fold(0, |sum, digit| Some(10 * sum + i128::from(digit - b'0')).filter(|sum| *sum < LIMIT));
        Some(Self(sign * billionths?))
    }

    /// The time in nanoseconds, as [`Self::nanoseconds`] gives it. It needs no division if it is the likely one.
    #[inline]
    pub fn nanoseconds_like(self, likely: u64) -> Option<u64> {
        if Self::from(likely) == self { Some(likely) } else { self.nanoseconds() }
    }

    /// The time in nanoseconds; `None` if it is negative or has a fraction.
    pub fn nanoseconds(self) -> Option<u64> {
        u64::try_from(self.0 / BILLION).ok().filter(|whole| Self::from(*whole) == self)
    }
}

/// Parses a date in RFC 3339, or as Go's `log` and `time.Time`, databases and `date` print it, with the year first. A date
/// without an offset is in UTC.
fn date(text: &str) -> Option<jiff::Timestamp> {
    let parse = |text: &str| text.parse().or_else(|_| format!("{text}Z").parse()).ok();
    parse(text).or_else(|| {
        // Go appends the name of the zone and the reading of its monotonic clock.
        let words = Vec::from_iter(text.split_whitespace().filter(|word| !word.starts_with("m=")));
        let (day, time, offset) = match words[..] {
            [day, time] | [day, time, "UTC" | "GMT"] => (day, time, ""),
            [day, time, offset] | [day, time, offset, _] if offset.starts_with(['+', '-']) => {
                (day, time, offset)
            }
            _ => return None,
        };
        parse(&format!("{}T{time}{offset}", day.replace('/', "-")))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_begin_with_their_year() {
        let expected = date("2026-01-02T10:00:00.000001Z");
        assert!(expected.is_some());
        for text in [
            "2026-01-02 10:00:00.000001",
            "2026-01-02 11:00:00.000001+01",
            "2026/01/02 10:00:00.000001",
            "2026-01-02 10:00:00.000001 UTC",
            "2026-01-02 11:00:00.000001 +0100",
            "2026-01-02 05:00:00.000001 -0500 EST m=+0.000012345",
        ] {
            assert_eq!(date(text), expected, "{text}");
        }
        for text in
            ["01/02/2026 10:00:00", "26/01/02 10:00:00", "2026-01-02 10:00:00 CST", "2026-01-02 10:00:00 PM"]
        {
            assert_eq!(date(text), None, "{text}");
        }
    }

    #[test]
    fn decimals_keep_their_digits() {
        for (text, billionths) in [
            ("1700000000.000000001", 1_700_000_000_000_000_001),
            ("1.700000000000000001E9", 1_700_000_000_000_000_001),
            ("-1.5M", -1_500_000_000),
            ("25e-10", 2),
            ("1e-300", 0),
        ] {
            assert_eq!(Time::decimal(text), Some(Time(billionths)), "{text}");
        }
        for text in ["1700000000.000000001", "-0.5", "100"] {
            assert_eq!(Time::decimal(text).unwrap().to_string(), text);
        }
        for text in ["", "-", ".", "1e", "1e300", "1.2.3", "noon"] {
            assert_eq!(Time::decimal(text), None, "{text}");
        }
    }
}
