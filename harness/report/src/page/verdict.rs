//! The verdict, and the judgement of each checker.

use maud::{Markup, html};
use ordalia_history::verdict::AvailabilityGapSummary;
use ordalia_history::verdict::details::ImportHints;
use ordalia_history::verdict::{AvailabilityChecker, Judgement, Verdict};

use super::details;
use crate::finding::Explanation;
use crate::format;
use crate::load::LoadedRun;
use crate::markup::appearance;
use crate::quantiles::Basis;
use crate::summary::{by_severity, recoveries, what_held};

/// The verdict as a word.
pub(super) fn word(loaded: &LoadedRun) -> String {
    match &loaded.verdict {
        Some(verdict) => verdict.valid.to_string(),
        None => "not judged".to_owned(),
    }
}

/// A verdict as a small label.
fn pill(verdict: Verdict) -> Markup {
    let (class, sign) = appearance(verdict);
    html! { span class={ "pill " (class) } { (sign) " " (verdict) } }
}

/// The verdict in large letters, with the finding, or else with its first reason and the most important numbers.
pub(super) fn banner(loaded: &LoadedRun, finding: Option<crate::FindingSummary>) -> Markup {
    let (class, sign) =
        loaded.verdict.as_ref().map_or(("unjudged", "–"), |verdict| appearance(verdict.valid));
    html! {
        section.verdict.(class) #verdict {
            div.word {
                span.sign aria-hidden="true" { (sign) }
                span { (word(loaded)) }
                @if loaded.visualization.is_some() { a href=(crate::linearization::LINEARIZATION) { "All operations" } }
                @if loaded.space_time { a href=(crate::spacetime::PAGE) { "Space–time diagram" } }
            }
            @if let Some(finding) = finding {
                (finding)
            } @else {
                p.because { (first_reason(loaded)) }
                @if let Some(claim) = crate::claim::chosen(loaded) { p.because { "The claim is " (claim) "." } }
                (tested(loaded))
                dl.metrics { (metrics(loaded)) }
            }
            @if let Some(time) = loaded.info.as_ref().and_then(|info| info.compressed_time) {
                p.because #clock {
                    strong { "Compressed time: " (time) "." }
                    " All other times are on the test's clock, so latencies are longer than in real time."
                }
            }
            @if let Some(text) = crate::summary::earlier_tests(loaded) {
                p.because #cluster { "The cluster " (text) "." }
            }
            @if let Some(determinism) = loaded.info.as_ref().and_then(|info| info.determinism.as_ref()) {
                p.because #engine {
                    strong { "Deterministic engine, " (determinism) "." }
                    " It does not model " (ordalia_store::record::DeterministicRunInfo::LIMITS) "."
                }
            }
        }
        @for hint in hints(loaded) { aside.warning { (format::sentence(&hint)) } }
        @if !loaded.missing.is_empty() || ended_early(loaded).is_some() {
            aside.missing {
                strong { "This report is incomplete." }
                ul {
                    @if let Some(why) = ended_early(loaded) { li { "The run ended early: " (why) } }
                    @for missing in &loaded.missing { li { (missing) } }
                }
            }
        }
    }
}

/// What the run has tested, beside what it has not.
fn tested(loaded: &LoadedRun) -> Markup {
    let Some(coverage) = loaded.verdict.as_ref().and_then(ordalia_judge::Coverage::from_verdict) else {
        return html! {};
    };
    let phrases = coverage.tested();
    let not_tested = coverage.not_tested();
    html! {
        div.tested {
            div {
                h3 { "Tested" }
                ul {
                    @for phrase in &phrases { li { (phrase) } }
                    @if coverage.faults == 0 { li { "the workload alone, without faults" } }
                }
            }
            @if !not_tested.is_empty() {
                div { h3 { "Not tested" } p { (not_tested.join("; ")) } }
            }
        }
    }
}

/// The flags with which `check` has found that the history would be valid.
fn hints(loaded: &LoadedRun) -> impl Iterator<Item = String> {
    let judgements = loaded.verdict.iter().flat_map(|verdict| verdict.checkers.values());
    judgements.filter_map(Judgement::get::<ImportHints>).flat_map(|found| found.hints)
}

/// Why the run ended early, unless a finding ended it: then nothing is missing.
fn ended_early(loaded: &LoadedRun) -> Option<&String> {
    loaded.info.as_ref().filter(|info| !info.simulated || info.findings.is_empty())?.ended_early.as_ref()
}

/// The first reason of the worst judgement, or a sentence if there is no reason.
fn first_reason(loaded: &LoadedRun) -> String {
    let Some(verdict) = &loaded.verdict else {
        return "The run has not been checked yet. This page shows what has been recorded so far.".to_owned();
    };
    let judgements = by_severity(verdict);
    let worst = judgements.iter().find(|(_, judgement)| judgement.valid == verdict.valid);
    match worst.and_then(|(name, judgement)| Some((name, judgement.main_finding()?))) {
        Some((name, reason)) => format!("{name}: {}", format::shorten(&reason.to_string(), 400)),
        None if verdict.valid == Verdict::Valid => {
            format!("All checks passed: {}.", what_held(loaded, verdict))
        }
        None => "No checker gave a reason.".to_owned(),
    }
}

/// The maximum number of workload metrics at the start of the headline numbers. A table lists them all.
const MAX_OWN_METRICS: usize = 4;

/// The key numbers of the run, which are shown under the verdict.
fn metrics(loaded: &LoadedRun) -> Markup {
    let counts = loaded.statistics.clients.counts;
    let latency =
        if loaded.lacks_times { None } else { loaded.statistics.clients.latency(Basis::Invocation) };
    let gap = longest_gap(loaded);
    let recoveries = loaded.verdict.as_ref().map(recoveries).unwrap_or_default();
    let slowest = recoveries.iter().filter_map(|recovery| recovery.recovery_ns).max();
    let interrupted = recoveries.iter().filter(|recovery| recovery.is_interrupted()).count();
    let own_metrics = loaded.verdict.as_ref().map_or(&[][..], |verdict| &verdict.metrics);
    html! {
        @for own in own_metrics.iter().take(MAX_OWN_METRICS) { (metric(&own.unit.text(own.value), &own.title)) }
        (metric(&format::count(counts.total()), if counts.total() == 1 { "operation" } else { "operations" }))
        @if let Some(fraction) = counts.ok_fraction() { (metric(&format::percent(fraction), "ok")) }
        @if let Some(latency) = latency {
            (metric(&format::duration(latency.p50), "p50 latency"))
            (metric(&format::duration(latency.p99), "p99 latency"))
        }
        (metric(&loaded.windows.len().to_string(), if loaded.windows.len() == 1 { "fault" } else { "faults" }))
        @if let Some(gap) = gap { (metric(&gap, "longest time without an ok operation")) }
        @if let Some(slowest) = slowest { (metric(&format::duration(slowest), "slowest measured recovery")) }
        @if interrupted > 0 { (metric(&interrupted.to_string(), "not recovered before the next fault")) }
    }
}

/// One number with its label.
fn metric(value: &str, name: &str) -> Markup {
    html! { div { dt { (name) } dd { (value) } } }
}

/// The longest time without an ok operation, from the availability checker. If there is none above the checker's
/// minimum, the text is `<` and that minimum.
fn longest_gap(loaded: &LoadedRun) -> Option<String> {
    let gaps: AvailabilityGapSummary = loaded.verdict.as_ref()?.get(AvailabilityChecker::NAME)?;
    match gaps.longest_gap_ns {
        0 => Some(format!("< {}", format::duration(gaps.min_gap_ns))),
        longest => Some(format::duration(longest)),
    }
}

/// Every checker's judgement with its reasons, the worst first.
pub(super) fn section(loaded: &LoadedRun, explanation: Option<&Explanation<'_>>) -> Markup {
    let held = held_invariants(loaded);
    html! {
        section #why {
            h2 { "Checkers" }
            @if explanation.is_some() { (tested(loaded)) dl.metrics { (metrics(loaded)) } br; }
            @match &loaded.verdict {
                None => p.absent { "This run was not judged." },
                Some(verdict) => {
                    @let (passed, others): (Vec<_>, Vec<_>) =
                        by_severity(verdict).into_iter().partition(|(_, judgement)| judgement.valid == Verdict::Valid);
                    @for (name, judgement) in others { (article(loaded, name, judgement, explanation)) }
                    // The cards of those that have passed say little at first sight, so they are folded away.
                    @if !passed.is_empty() {
                        details.passed {
                            summary { "Statistics for the " (format::many(passed.len(), "checker")) " that passed" }
                            @for (name, judgement) in passed {
                                @if !held.contains(&name.as_str()) { (article(loaded, name, judgement, explanation)) }
                            }
                            @if !held.is_empty() {
                                article.judgement.valid {
                                    h3 { "invariants " (pill(Verdict::Valid)) }
                                    p.reason { (held.join(", ")) }
                                }
                            }
                        }
                    }
                },
            }
        }
    }
}

/// The invariants that were not violated. There can be dozens, and they have no details.
fn held_invariants(loaded: &LoadedRun) -> Vec<&str> {
    let Some((info, verdict)) = loaded.info.as_ref().zip(loaded.verdict.as_ref()) else { return Vec::new() };
    let has_held =
        |name: &&str| verdict.checkers.get(*name).is_some_and(|judgement| judgement.valid == Verdict::Valid);
    info.invariants.iter().map(String::as_str).filter(has_held).collect()
}

/// The part of the page for one checker's judgement.
fn article(
    loaded: &LoadedRun,
    name: &str,
    judgement: &Judgement,
    explanation: Option<&Explanation<'_>>,
) -> Markup {
    let reasons =
        explanation.map_or_else(|| judgement.reasons(), |explanation| explanation.other_reasons(judgement));
    let own = explanation.filter(|explanation| explanation.checker == name);
    let (class, _) = appearance(judgement.valid);
    html! {
        article.judgement.(class) {
            h3 { (name) " " (pill(judgement.valid)) }
            @if let Some(own) = own {
                p.reason {
                    a href="#verdict" { "The finding at the top" } " is classified as " code { (own.finding.kind) } "."
                    @if let Some(rule) = &own.finding.rule { " The rule is that " (rule) "." }
                }
            }
            @for reason in reasons { p.reason { (reason) } }
            (details::list(judgement))
            @if judgement.valid == Verdict::Invalid && own.is_none() {
                p.note {
                    @if loaded.space_time { a href=(crate::spacetime::PAGE) { "See the space–time diagram." } }
                    @else if !loaded.nodes().is_empty() { a href="#nodes" { "See the nodes and their logs." } }
                }
            }
        }
    }
}
