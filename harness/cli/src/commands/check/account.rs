//! Says how a file was read: the fields that were used and ignored, and the records that were dropped.

use std::collections::BTreeMap;
use std::io::Write;

use ordalia::check::ClientOutcomeCounts;
use ordalia_history::verdict::text::{abridge, count, many, one_line};
use ordalia_history::{LoadedHistory, NumberingScheme, RecordDropReason};
use serde::Serialize;
use serde_json::Value;

use crate::streams::stdout;

/// The maximum length of a field list, in characters.
const LISTED: usize = 400;

/// The member `input` of the JSON output.
#[derive(Serialize)]
struct InputSummary<'a> {
    records: u64,
    dropped: u64,
    dropped_by_reason: BTreeMap<&'static str, u64>,
    /// The name of each field in the file, with its meaning.
    fields_used: &'a BTreeMap<String, &'static str>,
    fields_ignored: Vec<&'a str>,
    /// The number of operations that are taken for ok because they have returned.
    assumed_ok: u64,
    numbered_by: &'static str,
    /// The time of the file from which all times count, if they were shifted.
    #[serde(skip_serializing_if = "Option::is_none")]
    time_zero: Option<&'a str>,
    notices: &'a [String],
}

/// Prints the numbers of outcomes in one line. `checked` is the number of operations that the verdict mentions.
pub fn print_outcomes(outcomes: ClientOutcomeCounts, checked: Option<u64>) -> anyhow::Result<()> {
    let mut out = stdout();
    let ClientOutcomeCounts { ok, fail, info, .. } = outcomes;
    write!(
        out,
        "operations: {} ok, {} failed, {} with an unknown outcome",
        count(ok),
        count(fail),
        count(info)
    )?;
    if let Some(checked) = checked
        && checked < ok + fail + info
    {
        write!(
            out,
            "; the verdict is based on the {} that may have changed or observed the state",
            count(checked)
        )?;
    }
    Ok(writeln!(out)?)
}

/// The name of a reason in JSON, and its words after a number of records.
fn reason(why: RecordDropReason) -> (&'static str, &'static str) {
    match why {
        RecordDropReason::Torn => ("torn", "incomplete"),
        RecordDropReason::NoOperation => ("no_operation", "without an operation"),
        RecordDropReason::Nemesis => ("nemesis", "from the nemesis"),
        RecordDropReason::NoClient => ("no_client", "from nodes and services"),
        RecordDropReason::NoTransaction => ("no_transaction", "without a transaction"),
        RecordDropReason::OtherKey => ("other_key", "on other keys"),
        RecordDropReason::NilRead => ("nil_read", "with a read of nil"),
    }
}

/// The name of a numbering in JSON, and its words.
fn numbering(by: NumberingScheme) -> (&'static str, &'static str) {
    match by {
        NumberingScheme::Index => ("index", "their index"),
        NumberingScheme::Line => ("line", "their line number"),
        NumberingScheme::Position => ("position", "their zero-based position in the file"),
    }
}

/// Prints a verdict as JSON, with the account as its member `input`.
pub fn print_json(mut verdict: Value, source: &LoadedHistory) -> anyhow::Result<()> {
    let reading = &source.reading;
    verdict["input"] = serde_json::to_value(InputSummary {
        records: reading.records,
        dropped: reading.dropped.values().sum(),
        dropped_by_reason: reading.dropped.iter().map(|(why, count)| (reason(*why).0, *count)).collect(),
        fields_used: &reading.used,
        fields_ignored: reading.ignored.iter().map(String::as_str).collect(),
        assumed_ok: reading.assumed_ok,
        numbered_by: numbering(source.numbering.by).0,
        time_zero: source.numbering.time_zero.as_deref(),
        notices: &source.notices,
    })?;
    Ok(writeln!(stdout(), "{verdict:#}")?)
}

/// Prints the account as text.
pub fn print(source: &LoadedHistory) -> anyhow::Result<()> {
    let mut out = stdout();
    let reading = &source.reading;
    let reasons =
        reading.dropped.iter().map(|(why, records)| format!("{} {}", count(*records), reason(*why).1));
    let reasons = if reading.dropped.is_empty() { String::new() } else { format!(" ({})", listed(reasons)) };
    writeln!(
        out,
        "\nread {}, dropped {}{}; events are numbered by {}",
        many(reading.records, "record"),
        count(reading.dropped.values().sum()),
        reasons,
        numbering(source.numbering.by).1
    )?;
    if let Some(times) = source.numbering.describe_times() {
        writeln!(out, "{times}")?;
    }
    if !reading.used.is_empty() {
        let used = |(theirs, ours): (&String, &&str)| {
            if theirs == ours { theirs.clone() } else { format!("{theirs} (as {ours})") }
        };
        writeln!(out, "fields used: {}", listed(reading.used.iter().map(used)))?;
        writeln!(out, "fields ignored: {}", listed(reading.ignored.iter().cloned()))?;
    }
    if reading.assumed_ok > 0 {
        writeln!(
            out,
            "counted as ok, because they returned without an error: {}",
            many(reading.assumed_ok, "operation")
        )?;
    }
    Ok(())
}

fn listed(items: impl Iterator<Item = String>) -> String {
    let items: Vec<String> = items.collect();
    if items.is_empty() { "none".to_owned() } else { abridge(&one_line(&items.join(", ")), LISTED) }
}
