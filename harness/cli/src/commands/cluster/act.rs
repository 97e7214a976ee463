//! Acts on the cluster that `ordalia cluster up` has started.

use std::io::Write;
use std::path::Path;

use ordalia::Catalog;
use ordalia::Error;
use ordalia_checker::{Budget, HistoryView};
use ordalia_generator::Workload;
use ordalia_history::verdict::{TestVerdict, Verdict};
use ordalia_history::{Event, EventType, OpError, Process, pair};
use ordalia_report::format::{many, shorten, time, value};
use ordalia_runner::NodeState;
use ordalia_store::record::{ConfinedPath, RunDirectory, last_lines, read_history};

use crate::args::Action;
use crate::commands::table::table;
use crate::exit::Outcome;
use crate::interactive::{InteractiveWorkload, Reply, ask};
use crate::streams::{note, stdout, wrapped};

/// Sends an action to the cluster and prints the response.
pub fn act(catalog: &Catalog, results: &Path, action: &Action) -> Outcome {
    let text = match (ask(results, action)?, action) {
        (_, Action::Down) => {
            format!("the cluster is down; `{} results open` shows its report", catalog.program())
        }
        (Reply::Text(text), _) => text,
        (Reply::Completed(event), _) => return completed(&event),
        (Reply::Status(nodes, faults), _) => {
            let rows = nodes.into_iter().map(|cells| cells.map(|cell| shorten(&cell, 48)));
            let faults = if faults.is_empty() { "none".to_owned() } else { faults.join("; ") };
            table([NodeState::HEADS.map(str::to_owned)].into_iter().chain(rows), &[]) + "faults: " + &faults
        }
        (Reply::File(log), Action::Logs { lines, .. }) => {
            last_lines(&ConfinedPath::new(log), u64::MAX, *lines)?.join("\n")
        }
        (Reply::File(file), Action::History) => history(&file)?,
        (Reply::File(file), _) => {
            return check(catalog, &RunDirectory::open(file.parent().unwrap_or(&file))?);
        }
    };
    writeln!(stdout(), "{}", text.trim_end())?;
    Ok(None)
}

/// Checks the history so far.
fn check(catalog: &Catalog, run: &RunDirectory) -> Outcome {
    let events = read_history(&run.history())?.events;
    let seen = HistoryView { events: &events, operations: pair(&events).map_err(Error::harness)?.into() };
    let judgements = InteractiveWorkload
        .checkers()
        .into_iter()
        .map(|checker| (checker.name().to_owned(), checker.judge(&seen, &Budget::default())));
    let verdict = TestVerdict::compose(judgements.collect());
    let reasons = verdict
        .checkers
        .values()
        .flat_map(|judgement| judgement.reasons())
        .map(|reason| format!("  {reason}\n"))
        .collect();
    let valid = verdict.valid;
    let why = catalog.reporter(run).story(run, verdict).map_or(reasons, |story| story.to_string());
    let operations = many(seen.operations.len(), "operation");
    write!(
        stdout(),
        "verdict     {} after {operations}\n{}",
        valid.to_string().to_uppercase(),
        wrapped(&why)
    )?;
    Ok(Some(valid))
}

fn completed(event: &Event) -> Outcome {
    let node = event.node.as_deref().unwrap_or_default();
    let why = event.error.as_ref().map(ToString::to_string).unwrap_or_default();
    let (text, status) = match event.kind {
        EventType::Ok if event.f == "read" => {
            // Only the value goes to the standard output, for scripts.
            note!("read at {node}:");
            let exact = || if event.value.is_null() { "nil".to_owned() } else { event.value.to_string() };
            (event.value.as_str().map_or_else(exact, str::to_owned), Verdict::Valid)
        }
        EventType::Ok => (format!("ok, at {node}"), Verdict::Valid),
        EventType::Fail if event.error.as_ref().is_some_and(OpError::is_unreachable) => {
            (format!("failed, because {node} is down: {why}"), Verdict::Invalid)
        }
        EventType::Fail => (format!("failed at {node}: {why}"), Verdict::Invalid),
        _ => (format!("unknown at {node}, so it may still take effect: {why}"), Verdict::Unknown),
    };
    writeln!(stdout(), "{text}")?;
    Ok(Some(status))
}

/// The completions, and the beginning and the end of each fault.
fn history(file: &Path) -> anyhow::Result<String> {
    let row = |event: &Event| {
        let what = match (event.process, event.value["phase"].as_str()) {
            (Process::Nemesis, Some("started")) => value(&event.value["label"]),
            (Process::Nemesis, Some("healed")) => format!("healed: {}", value(&event.value["label"])),
            (Process::Client(_), _) if event.kind != EventType::Invoke => {
                let outcome = format!("{:?}", event.kind).to_lowercase();
                format!(
                    "{} {} {} at {}: {outcome}",
                    event.f,
                    value(event.key.as_ref()?),
                    if event.f == "read" && event.kind != EventType::Ok {
                        "?".to_owned()
                    } else {
                        value(&event.value)
                    },
                    event.node.as_ref()?
                )
            }
            _ => return None,
        };
        Some([event.index.to_string(), time(event.time), what])
    };
    Ok(table(
        [["event", "time", "what"].map(str::to_owned)]
            .into_iter()
            .chain(read_history(&ConfinedPath::new(file))?.events.iter().filter_map(row)),
        &[0, 1],
    ))
}
