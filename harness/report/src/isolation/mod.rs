//! The anomalies of transactions: boxes, and the edges between them with their reasons.

use maud::{Markup, PreEscaped, html};
use ordalia_checker::transactions::{AnomalyExample, AnomalyTransaction, CycleEdge, IsolationDetails};
use ordalia_history::verdict::details::ConsistencyLevelVerdicts;
use ordalia_history::verdict::{Judgement, Verdict};

use crate::names::Names;
use crate::{format, markup};

const STYLE: &str = include_str!("style.css");
/// The maximum number of transactions per example, and of operations per transaction that force no edge.
const MAX: usize = 40;
const MAX_OPERATIONS: usize = 12;

/// Renders the `isolation` checker's result as a self-contained HTML page.
pub fn isolation_page(title: &str, judgement: &Judgement) -> String {
    let level = judgement.get::<IsolationDetails>().map(|details| details.level).unwrap_or_default();
    let markup = html! {
        p.under { (title) }
        h1 { (level) ": " span.tone.(judgement.valid) { (judgement.valid) } }
        @for reason in judgement.findings.iter().filter(|finding| finding.valid == Verdict::Unknown) { p.because { (reason) } }
        (section(judgement, Names::default()))
    };
    markup::document(&format!("{} · {title}", judgement.valid), &crate::style(), &markup, &html! {})
        .into_string()
}

/// The first example of each anomaly, those that the level forbids first, and then the levels.
pub(crate) fn section(judgement: &Judgement, names: Names) -> Markup {
    let Some(details) = judgement.get::<IsolationDetails>() else { return html! {} };
    let Some(ConsistencyLevelVerdicts { holds, violated, undecided, .. }) = judgement.get() else {
        return html! {};
    };
    let mut anomalies: Vec<_> =
        details.anomalies.iter().filter_map(|(name, examples)| Some((name, examples.first()?))).collect();
    let kinds = judgement.kinds();
    anomalies.sort_by_key(|(name, _)| kinds.iter().position(|kind| kind == *name).unwrap_or(usize::MAX));
    html! {
        style { (PreEscaped(STYLE)) }
        section #isolation {
            @for (at, (name, example)) in anomalies.into_iter().enumerate() {
                @let is_forbidden = kinds.contains(&name.as_str());
                details.anomaly open[at == 0 && is_forbidden] {
                    summary { b { (name) } " rules out " (example.violates) @if !is_forbidden { "; " (details.level) " allows it" } }
                    (picture(example, names))
                }
            }
            dl.facts {
                @for (head, tone, levels) in [("holds", "valid", &holds), ("violated", "invalid", &violated), ("undecided", "unknown", &undecided)] {
                    @if !levels.is_empty() { div.(tone) { dt { (head) } dd { @for level in levels { span.pill { (level) } " " } } } }
                }
            }
        }
    }
}

fn picture(example: &AnomalyExample, names: Names) -> Markup {
    let AnomalyExample { sentence, transactions, cycle, faults, .. } = example;
    let times = || transactions.iter().filter_map(|txn| txn.times).flatten();
    let span = [times().min().unwrap_or(0), times().max().unwrap_or(0)];
    html! {
        p.because { @if cycle.is_empty() { (sentence) "." } @else { "Each of these transactions must precede the next, forming a cycle that no serial order \
             can satisfy." } }
        div.txns.cycle[!cycle.is_empty()] {
            @for (at, txn) in transactions.iter().take(MAX).enumerate() {
                (transaction(txn, span, names))
                @if let Some(edge) = cycle.get(at) { (arrow(edge, txn, &transactions[(at + 1) % transactions.len()])) }
            }
        }
        @if transactions.len() > MAX { p.note { "Only " (MAX) " of " (transactions.len()) " transactions are shown." } }
        @if !faults.is_empty() { p.because { "Faults at that time: " (faults.join("; ")) } }
    }
}

fn transaction(txn: &AnomalyTransaction, [first, last]: [u64; 2], names: Names) -> Markup {
    let percent = |from: u64, to: u64| 100.0 * to.saturating_sub(from) as f64 / (last - first).max(1) as f64;
    html! {
        div.txn {
            div {
                b { (txn.name) } " " span.quiet { (names.at(txn.process, txn.node.as_deref())) ", " (txn.outcome) }
                div.ops {
                    @for (at, (text, matters)) in txn.operations.iter().enumerate() {
                        @if *matters || at < MAX_OPERATIONS { code.forces[*matters] { (text) } } @else if at == MAX_OPERATIONS { "…" }
                    }
                }
            }
            @if let Some([start, end]) = txn.times {
                div.when {
                    (format::time(start)) ", for " (format::duration(end.saturating_sub(start)))
                    div { div style=(format!("margin-left:{:.1}%;width:{:.1}%", percent(first, start), percent(start, end))) {} }
                }
            }
        }
    }
}

fn arrow(edge: &CycleEdge, from: &AnomalyTransaction, to: &AnomalyTransaction) -> Markup {
    let text =
        html! { b { (from.name) " before " (to.name) } span.pill { (edge.kind) } " " (edge.because) "." };
    html! {
        div.edge.invalid[edge.kind == "rw"] {
            (text)
            @if !edge.reasons.is_empty() {
                details { summary { "How was this order inferred?" } ul { @for reason in &edge.reasons { li { (reason) } } } }
            }
        }
    }
}
