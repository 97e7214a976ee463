//! Judges a history of transactions.

use crate::check::Source;
use std::io::Write;
use std::path::Path;
use std::time::Instant;

use crate::{Catalog, Error};
use ordalia_checker::transactions::{
    Analysis, IsolationChecker, IsolationDetails, Level, OrderConstraint, TransactionHistory,
};
use ordalia_checker::{Judgement, TestVerdict, Verdict};
use ordalia_history::verdict::details::CheckDuration;
use ordalia_history::verdict::text::many;
use ordalia_history::{EventType, Format};

use super::jepsen::Test;
use super::proof::{write_event, written};
use super::{CheckedHistoryKind, HistoryCheckResult, errors, input, report, ties};
use crate::check::Check;

/// The isolation level to check. In formats that have only sessions, a level includes the order of sessions.
pub fn level_in(check: &Check, format: Format) -> Level {
    let given = check.level.unwrap_or(Level::STRICT);
    let effective = if format.has_only_sessions() { given.with_sessions() } else { given };
    if effective != given {
        check.note(&format!(
            "in the tools that use this format, {given} includes session order; Ordalia calls that \
             level {effective}"
        ));
    }
    effective
}

/// Checks the isolation level, and writes the requested files.
pub fn judge(
    catalog: &Catalog,
    check: &Check,
    test: Option<&Test>,
    history: &mut TransactionHistory,
    mut source: Source,
) -> Result<HistoryCheckResult, Error> {
    if check.model.is_none() {
        check.note(&format!("using the {} model, inferred from the micro-operations", history.model()));
    }

    // Without invocations there is no real-time order, so the analysis falls back to a weaker level. In that case, and for
    // levels with the order of sessions, the verdict depends on the sessions being right.
    let level = level_in(check, source.format);
    let started = Instant::now();
    let lacks_real_time = level.1 == OrderConstraint::RealTime && !history.has_invocations;
    if level.1 == OrderConstraint::Session || lacks_real_time {
        input::require_plain_sessions(&source)?;
    }

    // Under a coarse clock, a history must also be valid in the order of its file.
    let doubtful_event = history.first_coarse_event().filter(|_| level.1 == OrderConstraint::RealTime);
    let doubtful_event = doubtful_event.filter(|_| {
        let judge =
            |ordered: &TransactionHistory| Analysis::up_to(ordered, level, &check.budget()).judgement();
        history.with_ordered_ties(judge).valid != Verdict::Valid
    });

    let history = &*history;
    let analysis = Analysis::up_to(history, level, &check.budget());
    let mut judgement = analysis.judgement();
    if let (Verdict::Valid, Some(index)) = (judgement.valid, doubtful_event) {
        ties::doubt(&mut judgement, index);
    }
    judgement.set(&CheckDuration { seconds: started.elapsed().as_secs_f64() });
    if lacks_real_time {
        without_real_time(check, analysis.level, &mut judgement);
    }

    // Point out likely causes of a surprising verdict: an initial value, unused timestamps, or many errors.
    if check.initial.is_none()
        && history.model() == "rw-register"
        && judgement.kinds().contains(&"garbage-read")
    {
        check.note("hint: if all keys have an initial value, specify it, as in --initial 0");
    }
    note_timestamps(check, history, &source);
    if judgement.valid == Verdict::Unknown
        && let Some(IsolationDetails { committed, transactions, .. }) = judgement.get()
        && committed <= transactions / 2
    {
        errors::note_in_file(check);
    }

    // Write the requested files. For a test of Jepsen or Maelstrom, `--html` is the whole report, which is written below.
    judgement.renumber(&source.numbering);
    let html = if test.is_none() { check.html.as_deref() } else { None };
    write_files(check, html, &analysis, &judgement)?;
    let mut verdict = TestVerdict::compose([(IsolationChecker::NAME.to_owned(), judgement)].into());
    if let Some(test) = test
        && (check.html.is_some() || test.requirements.availability.is_some())
    {
        // The report and the availability need the events. Most checks do not, so they were not kept and are read again.
        let mut recorded = check.reader().read(&check.file)?;
        let events = input::history(check, &mut recorded, None)?;
        test.requirements.judge((&events.operations).into(), &mut verdict);
        report::write(catalog, check, Some(test), events, &source, &verdict)?;
    }
    if let Some(test) = &test {
        test.compare(check.level_name.is_none() && check.model.is_none(), &mut verdict, &mut source);
    }

    let kind = CheckedHistoryKind::Transactions {
        has_invocations: history.has_invocations,
        has_sessions: history.has_sessions,
    };
    Ok(HistoryCheckResult { verdict, kind, source: source.recorded })
}

/// Reports that only a level without real time was analysed. If the user requested a level explicitly, the judgement
/// cannot be valid.
fn without_real_time(check: &Check, analysed: Level, judgement: &mut Judgement) {
    let why =
        format!("the history has no invocations, so real-time order cannot be checked, only {analysed}");
    let Some(asked) = check.level else {
        check.note(&why);
        return;
    };
    judgement.unknown("unsupported-level", why);
    // An invalid judgement names the analysed level, which was violated. An unknown judgement names the requested level.
    if judgement.valid == Verdict::Unknown
        && let Some(details) = judgement.get()
    {
        judgement.set(&IsolationDetails { level: asked.to_string(), ..details });
    }
}

/// Says which commit timestamps are missing, or could be used.
fn note_timestamps(check: &Check, history: &TransactionHistory, source: &Source) {
    // Recognizes field names such as `commit`, `committed_at` or `commit_ts`.
    let is_timestamp = |name: &&String| {
        let name = name.to_lowercase();
        let rest = name.replacen("committed", "", 1).replacen("commit", "", 1);
        let rest = rest.trim_matches(|letter: char| !letter.is_alphanumeric());
        let words = ["ts", "time", "order", "version", "seq", "index", "lsn", "rev"];
        name.contains("commit")
            && (["", "at", "id", "no"].contains(&rest) || words.iter().any(|word| rest.contains(word)))
    };
    match (history.writers_without_timestamp(), source.reading.ignored.iter().find(is_timestamp)) {
        (Some(count @ 1..), _) => check.note(&format!(
            "there is no commit timestamp for {}; their writes may come in any order",
            many(count, "committed writer")
        )),
        (None, Some(name)) => check.note(&format!(
            "hint: if the {name} field orders the writes to each key, use --map commit={name}"
        )),
        _ => {}
    }
}

/// Writes the page, the certificate and the minimal history, each only if it was requested.
fn write_files(
    check: &Check,
    html: Option<&Path>,
    analysis: &Analysis<'_>,
    judgement: &Judgement,
) -> anyhow::Result<()> {
    let note_unwritten = |path: &Path| {
        check.note(&format!("{} was not written: the verdict is {}", path.display(), judgement.valid))
    };
    if let Some(path) = html {
        written(path, |out| {
            out.write_all(
                ordalia_report::isolation_page(&check.file.display().to_string(), judgement).as_bytes(),
            )
        })?;
    }

    if let Some(path) = &check.certificate {
        match analysis.certificate() {
            Some(certificate) if judgement.valid != Verdict::Unknown => {
                written(path, |out| Ok(serde_json::to_writer(out, &certificate)?))?;
            }
            _ => note_unwritten(path),
        }
    }

    if let Some(path) = &check.minimal {
        match analysis.minimal() {
            Some(events) => {
                written(path, |out| events.iter().try_for_each(|event| write_event(path, out, event)))?;
                let count = events.iter().filter(|event| event.kind != EventType::Invoke).count();
                check.note(&format!(
                    "{} shows the anomaly in {}",
                    path.display(),
                    many(count, "transaction")
                ));
            }
            None => note_unwritten(path),
        }
    }
    Ok(())
}
