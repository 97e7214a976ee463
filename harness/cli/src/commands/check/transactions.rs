//! Prints the verdict on a history of transactions.

use std::io::Write;

use anyhow::Context;
use ordalia::check::{Check, Checked, Subject};
use ordalia_checker::transactions::{Example, Isolation, Level, Order};
use ordalia_checker::{Judgement, TestVerdict};
use ordalia_history::Value;
use ordalia_history::verdict::text::{abridge, count, many};
use serde::Deserialize;

use super::{account, output};
use crate::streams::stdout;

/// The maximum number of transactions that are printed for an example.
const MAX_PRINTED: usize = 10;

/// Prints the verdict, as JSON or as text.
pub fn print(check: &Check, checked: &Checked, json: bool) -> anyhow::Result<()> {
    let mut others = checked.verdict.clone();
    let isolation = others.checkers.remove(Isolation::NAME).context("expected a judgement of isolation")?;
    if json {
        return account::print_json(to_json(&checked.verdict, &isolation)?, &checked.source);
    }
    if !others.checkers.is_empty() {
        output::print(&others, check)?;
        write!(stdout(), "\n{}: ", Isolation::NAME)?;
    }
    print_isolation(&isolation, checked.subject)?;
    account::print(&checked.source)
}

/// The verdict, with the main results at the top too.
fn to_json(verdict: &TestVerdict, judgement: &Judgement) -> anyhow::Result<Value> {
    let mut json = serde_json::to_value(verdict)?;
    for name in ["anomalies", "holds", "violated", "transactions", "committed"] {
        json[name] = judgement.details[name].clone();
    }
    Ok(json)
}

/// The undecided levels that a check with `--level` may decide. If not even the weakest level holds, the reason applies to all.
fn decidable(judgement: &Judgement, subject: Subject) -> Value {
    let listed = |head: &str| judgement.details[head].as_array().map_or(&[][..], Vec::as_slice);
    let can_judge = |level: Level| match level.1 {
        Order::RealTime => matches!(subject, Subject::Transactions { has_invocations: true, .. }),
        Order::Session => matches!(subject, Subject::Transactions { has_sessions: true, .. }),
        Order::Any => true,
    };
    let levels = Level::ALL.into_iter().filter(|(_, level)| can_judge(*level) && !listed("holds").is_empty());
    levels.map(|(name, _)| Value::from(name)).filter(|name| listed("undecided").contains(name)).collect()
}

fn print_isolation(judgement: &Judgement, subject: Subject) -> anyhow::Result<()> {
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

        // Only the first reason is followed by an example.
        if at > 0 {
            continue;
        }
        let Some(kind) = judgement.kinds().first().copied() else { continue };
        let example = Example::deserialize(&details["anomalies"][kind][0])?;
        for (at, txn) in example.transactions.iter().take(MAX_PRINTED).enumerate() {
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
        ("undecided", &decidable(judgement, subject)),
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
