//! The timestamps of a run.

use std::time::Duration;

use jiff::{SignedDuration, Timestamp};

/// The format of a time in the name of a directory.
const STAMP: &str = "%Y%m%dT%H%M%SZ";

/// The current time in UTC, in a `strftime` format.
fn now_text(form: &str) -> String {
    Timestamp::now().strftime(form).to_string()
}

/// Returns the current time in the format used by `run.json`.
pub fn time_text() -> String {
    now_text("%Y-%m-%dT%H:%M:%SZ")
}

/// Returns the time `span` ago, formatted as in run directory names, which sort chronologically.
pub fn time_stamp_before(span: Duration) -> String {
    let then = SignedDuration::try_from(span).ok().and_then(|span| Timestamp::now().checked_sub(span).ok());
    then.unwrap_or(Timestamp::MIN).strftime(STAMP).to_string()
}

/// Returns the current time, formatted as in run directory names.
pub fn time_stamp() -> String {
    now_text(STAMP)
}
