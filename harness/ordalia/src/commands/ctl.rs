//! `ordalia ctl`: acts on the cluster that `up` has started.

use std::io::Write;
use std::path::Path;

use ordalia_history::{Event, EventType, Process};
use ordalia_record::{last_lines, read_history};
use ordalia_report::format::{shorten, time, value};
use ordalia_runner::NodeState;
use ordalia_verdict::Verdict;

use super::table::table;
use crate::Catalog;
use crate::args::{Action, CtlArgs, parse};
use crate::by_hand::{ByHand, Reply, ask};
use crate::exit::Outcome;
use crate::streams::{note, stdout};

/// Asks the cluster, and prints its answer.
pub fn ctl(catalog: &Catalog, args: &CtlArgs) -> Outcome {
    let text = match (ask(&args.results, &args.action)?, &args.action) {
        (_, Action::Down) => format!("the cluster is down; `{} open` shows its report", catalog.program()),
        (Reply::Text(text), _) => text,
        (Reply::Completed(event), _) => return completed(&event),
        (Reply::Status(nodes, faults), _) => {
            let rows = nodes.into_iter().map(|cells| cells.map(|cell| shorten(&cell, 48)));
            let faults = if faults.is_empty() { "none".to_owned() } else { faults.join("; ") };
            table([NodeState::HEADS.map(str::to_owned)].into_iter().chain(rows), &[]) + "faults: " + &faults
        }
        (Reply::File(log), Action::Logs { lines, .. }) => last_lines(&log, u64::MAX, *lines)?.join("\n"),
        (Reply::File(file), Action::History) => history(&file)?,
        (Reply::File(file), _) => {
            let words = [catalog.program(), "check", "--model", ByHand::MODEL].map(Into::into);
            return super::execute(catalog, parse(catalog, words.into_iter().chain([file.into()]))?);
        }
    };
    writeln!(stdout(), "{}", text.trim_end())?;
    Ok(None)
}

fn completed(event: &Event) -> Outcome {
    let (node, why) = (
        event.node.as_deref().unwrap_or_default(),
        event.error.as_ref().map(ToString::to_string).unwrap_or_default(),
    );
    let (text, status) = match event.kind {
        EventType::Ok if event.f == "read" => {
            // Only the value goes to the standard output, for scripts.
            note!("read at {node}:");
            let exact = || if event.value.is_null() { "nil".to_owned() } else { event.value.to_string() };
            (event.value.as_str().map_or_else(exact, str::to_owned), Verdict::Valid)
        }
        EventType::Ok => (format!("ok, at {node}"), Verdict::Valid),
        EventType::Fail if why.starts_with("connect") => {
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
                    value(&event.value),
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
            .chain(read_history(file)?.events.iter().filter_map(row)),
        &[0, 1],
    ))
}
