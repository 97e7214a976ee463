//! The timestamps of a run.

use std::time::Duration;

use jiff::{SignedDuration, Timestamp};

/// The format of a time in the name of a directory.
const STAMP: &str = "%Y%m%dT%H%M%SZ";

/// The current time in UTC, in a `strftime` format.
fn now_text(form: &str) -> String {
    Timestamp::now().strftime(form).to_string()
}

/// The current time in the format of `run.json`.
pub fn time_text() -> String {
    now_text("%Y-%m-%dT%H:%M:%SZ")
}

/// The time that is `span` ago, in the format of a run's directory name. These names sort by time.
pub fn time_stamp_before(span: Duration) -> String {
    let then = SignedDuration::try_from(span).ok().and_then(|span| Timestamp::now().checked_sub(span).ok());
    then.unwrap_or(Timestamp::MIN).strftime(STAMP).to_string()
}

/// The current time in the format of a run's directory name.
pub fn time_stamp() -> String {
    now_text(STAMP)
}
