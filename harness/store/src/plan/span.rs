//! Durations.

use std::time::Duration;

use jiff::SpanRelativeTo;
use jiff::fmt::friendly::{Designator, FractionalUnit, Spacing, SpanParser, SpanPrinter};

use super::ValueError;

/// The longest accepted duration. A value above one year is probably a mistake.
const LONGEST: Duration = Duration::from_secs(366 * 24 * 3600);

/// Parses a duration such as `500ms`, `20s`, `1.5s` or `1m30s`.
///
/// # Errors
/// Fails if the text is malformed, or if the duration is shorter than 1 ms or longer than a year.
pub fn parse(text: &str) -> Result<Duration, ValueError> {
    let span = SpanParser::new().parse_unsigned_duration(text);
    span.map_err(|_| {
        ValueError::Invalid(format!("expected a duration such as 500ms, 20s, 5m or 1h, found {text:?}"))
    })
    .and_then(|span| possible(span, text))
}

/// Parses an age: a duration like [`parse`], or one with days such as `30d`.
///
/// # Errors
/// Fails if the text is neither a duration nor a number of days, or is out of range. The error says what is expected.
pub fn parse_age(text: &str) -> Result<Duration, ValueError> {
    let span = SpanParser::new().parse_span(text).ok();
    let span = span.and_then(|span| span.to_duration(SpanRelativeTo::days_are_24_hours()).ok());
    let span = span.and_then(|span| Duration::try_from(span).ok());
    span.ok_or_else(|| ValueError::Invalid(format!("expected an age such as 12h or 30d, found {text:?}")))
        .and_then(|span| possible(span, text))
}

fn possible(span: Duration, text: &str) -> Result<Duration, ValueError> {
    match in_ms(span) {
        0 => Err(ValueError::OutOfRange(format!("expected a duration of at least 1ms, found {text:?}"))),
        _ if span > LONGEST => {
            Err(ValueError::OutOfRange(format!("expected a duration of at most a year, found {text:?}")))
        }
        _ => Ok(span),
    }
}

/// Formats a duration for [`parse`]: `300ms`, `1.5s`, `1m30s`.
pub fn text(span: Duration) -> String {
    let fraction = (span >= Duration::from_secs(1)).then_some(FractionalUnit::Second);
    let printer = SpanPrinter::new().designator(Designator::Compact).spacing(Spacing::None);
    printer.fractional(fraction).unsigned_duration_to_string(&span)
}

/// Converts a duration to whole milliseconds, as stored in files.
pub fn in_ms(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_have_a_unit() {
        assert_eq!(parse("20s"), Ok(Duration::from_secs(20)));
        assert_eq!(parse("1.5s"), Ok(Duration::from_millis(1500)));
        assert_eq!(parse("1m30s"), Ok(Duration::from_secs(90)));
        assert_eq!(parse_age("30d"), Ok(Duration::from_secs(30 * 24 * 3600)));
        for wrong in ["", "20", "s", "-1s", "0s", "1e9s", "1.2.3s", "99999999h", "1d"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_formatted_duration_is_parsed_again() {
        for (ms, written) in [(300, "300ms"), (1500, "1.5s"), (20_000, "20s"), (90_000, "1m30s")] {
            let span = Duration::from_millis(ms);
            assert_eq!((text(span).as_str(), parse(written)), (written, Ok(span)));
        }
    }

    #[test]
    fn fractions_of_a_millisecond_survive_a_round_trip() {
        for span in [Duration::from_secs(10) / 6, Duration::from_secs(1) / 3] {
            assert_eq!(parse(&text(span)), Ok(span));
        }
    }
}
