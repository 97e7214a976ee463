//! `ordalia check` for a history of transactions.

use std::io::Write;
use std::path::Path;
use std::time::Instant;

use ordalia::Catalog;
use ordalia_checker::transactions::{Analysis, Example, Isolation, Level, Order, Transactions};
use ordalia_checker::{Judgement, TestVerdict, Verdict};
use ordalia_history::verdict::text::{abridge, count, many};
use ordalia_history::{EventType, Format, Recorded, Value};
use serde::Deserialize;

use super::jepsen::Test;
use super::renumber::renumber;
use super::{account, errors, input, output, report};
use crate::args::CheckArgs;
use crate::commands::proof::{write_event, written};
use crate::exit::Outcome;
use crate::streams::{note, stdout};

/// The models of transactions. One checker judges both, and their mix.
pub const MODELS: [(&str, &str); 2] = [
    ("list-append", "transactions that append to lists and read them, judged by --level"),
    ("rw-register", "transactions that write unique values and read them, judged by --level"),
];
/// The maximum number of transactions that are printed for an example.
const PRINTED: usize = 10;

pub fn is_model(name: &str) -> bool {
    MODELS.iter().any(|(known, _)| *known == name)
}

/// The isolation level to check. In formats that have only sessions, a level includes the order of sessions.
pub fn level_in(format: Format, given: Option<Level>) -> Level {
    let given = given.unwrap_or(Level::STRICT);
    let meant = if format.has_only_sessions() { given.with_sessions() } else { given };
    if meant != given {
        note!(
            "ordalia: for the tools of this format, {given} includes the order of sessions; here that is called {meant}"
        );
    }
    meant
}

pub fn check(
    catalog: &Catalog,
    args: &CheckArgs,
    test: Option<&Test>,
    history: &Transactions,
    source: &mut Recorded,
) -> Outcome {
    if args.model.is_none() {
        note!(
            "ordalia: using the model {}, because of the micro-operations of its transactions",
            history.model()
        );
    }
    let level = level_in(source.format, args.level);
    let begun = Instant::now();
    if level.1 == Order::Session || level.1 == Order::RealTime && !history.has_invocations {
        input::demand_plain_sessions(source)?;
    }
    let analysis = Analysis::new(history, level, &args.budget());
    let mut judgement = analysis.judgement();
    judgement.detail("seconds", begun.elapsed().as_secs_f64());
    if level.1 == Order::RealTime && !history.has_invocations {
        without_real_time(args.level, analysis.level, &mut judgement);
    }
    if args.initial.is_none()
        && history.model() == "rw-register"
        && judgement.kinds().contains(&"garbage-read")
    {
        note!("ordalia: hint: if all keys have a value at first, name it, as in --initial 0");
    }
    note_timestamps(history, source);
    let number = |name: &str| judgement.details.get(name).and_then(Value::as_u64).unwrap_or(0);
    if judgement.valid == Verdict::Unknown && number("committed") <= number("transactions") / 2 {
        errors::note_in_file(args);
    }
    renumber(&mut judgement, &source.numbering);
    write_files(args, args.html.as_deref().filter(|_| test.is_none()), &analysis, &judgement)?;
    let mut verdict = TestVerdict::compose([(Isolation::NAME.to_owned(), judgement.clone())].into());
    if let Some(test) = test.filter(|test| args.html.is_some() || test.demands.availability.is_some()) {
        // The events were not kept, because most checks do not need them.
        let mut again = args.reader().read(&args.file)?;
        let events = input::history(&args.file, &mut again, None)?;
        test.demands.judge((&events.operations).into(), &mut verdict);
        report::write(catalog, args, Some(test), (events, &*source), &verdict)?;
    }
    if let Some(test) = &test {
        test.compare(verdict.valid, source);
    }
    if args.display.json {
        account::print_json(json(&verdict, &judgement)?, source)?;
    } else {
        let mut others = verdict.clone();
        others.checkers.remove(Isolation::NAME);
        if !others.checkers.is_empty() {
            output::print(&others, args)?;
            write!(stdout(), "\n{}: ", Isolation::NAME)?;
        }
        print(&judgement, history)?;
        account::print(source)?;
    }
    Ok(Some(verdict.valid))
}

/// Says that only a weaker level was analysed. That is not enough if the user has asked for real time.
fn without_real_time(asked: Option<Level>, analysed: Level, judgement: &mut Judgement) {
    let why = format!("there are no invocations, so real time cannot be judged, only {analysed}");
    let Some(asked) = asked else {
        note!("ordalia: {why}");
        return;
    };
    judgement.unknown("unsupported-level", why);
    // A violation is one of the level that was analysed, but what stays unknown is the level that was asked for.
    if judgement.valid == Verdict::Unknown {
        judgement.detail("level", asked.to_string());
    }
}

/// Says which commit timestamps are missing, or could be used.
fn note_timestamps(history: &Transactions, source: &Recorded) {
    let is_timestamp = |name: &&String| {
        let name = name.to_lowercase();
        let rest = name.replacen("committed", "", 1).replacen("commit", "", 1);
        let rest = rest.trim_matches(|letter: char| !letter.is_alphanumeric());
        let words = ["ts", "time", "order", "version", "seq", "index", "lsn", "rev"];
        name.contains("commit")
            && (["", "at", "id", "no"].contains(&rest) || words.iter().any(|word| rest.contains(word)))
    };
    match (history.writers_without_timestamp(), source.reading.ignored.iter().find(is_timestamp)) {
        (Some(count @ 1..), _) => note!(
            "ordalia: there is no commit timestamp for {}; their writes may come in any order",
            many(count, "committed writer")
        ),
        (None, Some(name)) => {
            note!("ordalia: hint: if the field {name} orders the writes of each key, use --map commit={name}")
        }
        _ => {}
    }
}

fn write_files(
    args: &CheckArgs,
    html: Option<&Path>,
    analysis: &Analysis<'_>,
    judgement: &Judgement,
) -> anyhow::Result<()> {
    let unwritten = |path: &Path| {
        note!("ordalia: {} was not written: the verdict is {}", path.display(), judgement.valid)
    };
    if let Some(path) = html {
        written(path, |out| {
            out.write_all(
                ordalia_report::isolation_page(&args.file.display().to_string(), judgement).as_bytes(),
            )
        })?;
    }
    match args
        .certificate
        .as_ref()
        .map(|path| (path, analysis.certificate().filter(|_| judgement.valid != Verdict::Unknown)))
    {
        Some((path, Some(certificate))) => {
            written(path, |out| Ok(serde_json::to_writer(out, &certificate)?))?
        }
        Some((path, None)) => unwritten(path),
        None => {}
    }
    match args.minimal.as_ref().map(|path| (path, analysis.minimal())) {
        Some((path, Some(events))) => {
            written(path, |out| events.iter().try_for_each(|event| write_event(path, out, event)))?;
            let count = events.iter().filter(|event| event.kind != EventType::Invoke).count();
            note!("ordalia: {} has the anomaly in {}", path.display(), many(count, "transaction"));
        }
        Some((path, None)) => unwritten(path),
        None => {}
    }
    Ok(())
}

/// The usual verdict, with the main results at the top too.
fn json(verdict: &TestVerdict, judgement: &Judgement) -> anyhow::Result<Value> {
    let mut json = serde_json::to_value(verdict)?;
    for name in ["anomalies", "holds", "violated", "transactions", "committed"] {
        json[name] = judgement.details[name].clone();
    }
    Ok(json)
}

/// The undecided levels that a check with `--level` may decide. If not even the weakest level holds, the reason applies to all.
fn decidable(judgement: &Judgement, history: &Transactions) -> Value {
    let listed = |head: &str| judgement.details[head].as_array().map_or(&[][..], Vec::as_slice);
    let can_judge = |level: Level| match level.1 {
        Order::RealTime => history.has_invocations,
        Order::Session => history.has_sessions,
        Order::Any => true,
    };
    let levels = Level::ALL.into_iter().filter(|(_, level)| can_judge(*level) && !listed("holds").is_empty());
    levels.map(|(name, _)| Value::from(name)).filter(|name| listed("undecided").contains(name)).collect()
}

fn print(judgement: &Judgement, history: &Transactions) -> anyhow::Result<()> {
    let mut out = stdout();
    let details = &judgement.details;
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let transactions = many(details["transactions"].as_u64().unwrap_or(0), "transaction");
    let committed = count(details["committed"].as_u64().unwrap_or(0));
    writeln!(
        out,
        "{}: {}, {}, {transactions}, {committed} committed\n",
        judgement.valid,
        text(&details["level"]),
        text(&details["model"])
    )?;
    for (at, reason) in judgement.reasons().iter().enumerate() {
        writeln!(out, "{reason}\n")?;
        let Some(kind) = judgement.kinds().first().copied().filter(|_| at == 0) else { continue };
        let example = Example::deserialize(&details["anomalies"][kind][0])?;
        for (at, txn) in example.transactions.iter().take(PRINTED).enumerate() {
            let operations: Vec<&str> = txn.operations.iter().map(|(text, _)| text.as_str()).collect();
            let node = txn.node.as_ref().map_or(String::new(), |node| format!(" at {node}"));
            let about = format!("process {}{node}, {}", txn.process, txn.outcome);
            writeln!(out, "  {} ({about}): {}", txn.name, abridge(&operations.join(", "), 200))?;
            if let Some(arrow) = example.cycle.get(at) {
                let next = &example.transactions[(at + 1) % example.transactions.len()].name;
                writeln!(
                    out,
                    "    {} → {next}{}",
                    arrow.kind,
                    arrow.reasons.first().map_or(String::new(), |reason| format!(" ({reason})"))
                )?;
            }
        }
        writeln!(out)?;
    }
    let names =
        details["anomalies"].as_object().into_iter().flatten().map(|(name, _)| name.as_str()).collect();
    for (head, list) in [
        ("holds", &details["strongest"]),
        ("violated", &details["weakest"]),
        ("undecided", &decidable(judgement, history)),
        ("anomalies", &names),
    ] {
        let list: Vec<String> = list.as_array().into_iter().flatten().map(text).collect();
        if !list.is_empty() {
            writeln!(
                out,
                "{head:11}{}{}",
                list.join(", "),
                match head {
                    "holds" => ", and all that is weaker",
                    "violated" => ", and all that is stronger",
                    "undecided" => "; --level asks for one of them",
                    _ => "",
                }
            )?;
        }
    }
    let search = if details["searched"] == true { ", with a search for the order of versions" } else { "" };
    writeln!(out, "checked in {:.3} s{search}", details["seconds"].as_f64().unwrap_or(0.0))?;
    if let Some(kind) = judgement.kinds().first().copied() {
        writeln!(
            out,
            "`explain {kind}` describes it; --html, --minimal and --certificate write a picture, a small history and a proof"
        )?;
    }
    Ok(())
}
