//! Prints the verdict on a history of transactions.

use std::io::Write;

use anyhow::Context;
use ordalia::check::{Check, CheckedHistoryKind, HistoryCheckResult};
use ordalia_checker::transactions::{
    AnomalyExample, IsolationChecker, IsolationDetails, Level, OrderConstraint,
};
use ordalia_checker::{Judgement, TestVerdict};
use ordalia_history::Value;
use ordalia_history::verdict::details::{CheckDuration, ConsistencyLevelVerdicts};
use ordalia_history::verdict::text::{abridge, count, many};
use serde_json::json;

use super::{account, output};
use crate::streams::stdout;

/// The maximum number of transactions that are printed for an example.
const MAX_PRINTED: usize = 10;

/// Prints the verdict, as JSON or as text.
pub fn print(check: &Check, checked: &HistoryCheckResult, json: bool) -> anyhow::Result<()> {
    let mut others = checked.verdict.clone();
    let isolation = others
        .checkers
        .remove(IsolationChecker::NAME)
        .context("expected a result from the isolation checker")?;
    let details = isolation.get().context("expected the details of the isolation check")?;
    let levels = isolation.get().context("expected the verdicts on all isolation levels")?;
    if json {
        return account::print_json(to_json(&checked.verdict, &details, &levels)?, &checked.source);
    }
    if !others.checkers.is_empty() {
        output::print(&others, check)?;
        write!(stdout(), "\n{}: ", IsolationChecker::NAME)?;
    }
    print_isolation(&isolation, &details, &levels, checked.kind)?;
    account::print(&checked.source)
}

/// The verdict, with the main results at the top too.
fn to_json(
    verdict: &TestVerdict,
    details: &IsolationDetails,
    levels: &ConsistencyLevelVerdicts,
) -> anyhow::Result<Value> {
    let mut json = serde_json::to_value(verdict)?;
    json["anomalies"] = serde_json::to_value(&details.anomalies)?;
    json["holds"] = json!(levels.holds);
    json["violated"] = json!(levels.violated);
    json["transactions"] = json!(details.transactions);
    json["committed"] = json!(details.committed);
    Ok(json)
}

/// The undecided levels below `checked` that a check with `--level` may decide. If not even the weakest level holds, the reason
/// applies to all.
fn decidable(levels: &ConsistencyLevelVerdicts, checked: &str, kind: CheckedHistoryKind) -> Vec<String> {
    let checked = checked.parse().unwrap_or(Level::STRICT);
    if levels.holds.is_empty() {
        return Vec::new();
    }
    let can_judge = |level: Level| match level.1 {
        OrderConstraint::RealTime => {
            matches!(kind, CheckedHistoryKind::Transactions { has_invocations: true, .. })
        }
        OrderConstraint::Session => {
            matches!(kind, CheckedHistoryKind::Transactions { has_sessions: true, .. })
        }
        OrderConstraint::Any => true,
    };
    let possible = Level::ALL.into_iter().filter(|(_, level)| can_judge(*level) && checked.implies(*level));
    possible.map(|(name, _)| name.to_owned()).filter(|name| levels.undecided.contains(name)).collect()
}

fn print_isolation(
    judgement: &Judgement,
    details: &IsolationDetails,
    levels: &ConsistencyLevelVerdicts,
    kind: CheckedHistoryKind,
) -> anyhow::Result<()> {
    let mut out = stdout();
    let IsolationDetails { level, model, anomalies, .. } = details;
    let transactions = many(details.transactions, "transaction");
    let committed = count(details.committed);
    writeln!(out, "{}: {level}, {model}, {transactions}, {committed} committed\n", judgement.valid)?;

    // Only the first reason is followed by an example.
    let first_kind = judgement.kinds().first().copied();
    let mut example = first_kind.and_then(|kind| anomalies.get(kind)?.first());
    for reason in judgement.reasons() {
        writeln!(out, "{reason}\n")?;
        if let Some(example) = example.take() {
            print_example(&mut out, example)?;
        }
    }
    for (head, list, tail) in [
        ("holds", &levels.strongest, ", and all weaker levels"),
        ("violated", &levels.weakest, ", and all stronger levels"),
        ("undecided", &decidable(levels, level, kind), "; use --level to check one of them"),
        ("anomalies", &anomalies.keys().cloned().collect(), ""),
    ] {
        if !list.is_empty() {
            writeln!(out, "{head:11}{}{tail}", list.join(", "))?;
        }
    }
    let search = if details.searched { ", including a search for the version order" } else { "" };
    let seconds = judgement.get::<CheckDuration>().map_or(0.0, |time| time.seconds);
    writeln!(out, "checked in {seconds:.3} s{search}")?;
    if let Some(kind) = first_kind {
        writeln!(
            out,
            "`explain {kind}` describes this anomaly; --html, --minimal and --certificate write a \
             diagram, a minimal history and a proof"
        )?;
    }
    Ok(())
}

/// Prints the transactions of an anomaly, with the dependencies between them.
fn print_example(out: &mut impl Write, example: &AnomalyExample) -> std::io::Result<()> {
    for (at, txn) in example.transactions.iter().take(MAX_PRINTED).enumerate() {
        let operations: Vec<&str> = txn.operations.iter().map(|(text, _)| text.as_str()).collect();
        let node = txn.node.as_ref().map_or(String::new(), |node| format!(" at {node}"));
        let about = format!("process {}{node}, {}", txn.process, txn.outcome);
        writeln!(out, "  {} ({about}): {}", txn.name, abridge(&operations.join(", "), 200))?;
        if let Some(arrow) = example.cycle.get(at) {
            let next = &example.transactions[(at + 1) % example.transactions.len()].name;
            let reason = arrow.reasons.first().map_or(String::new(), |reason| format!(" ({reason})"));
            writeln!(out, "    {} → {next}{reason}", arrow.kind)?;
        }
    }
    writeln!(out)
}
