//! The first thing in the report of an invalid run: what was promised, what happened, and under which faults.
//!
//! It works for every checker, because reasons name their operations in one way: by the numbers of their events.

mod causes;
mod context;
mod operations;
pub(crate) mod page;
mod story;
pub(crate) mod timeline;

use std::collections::BTreeSet;

use ordalia_history::Operation;
use ordalia_node::NodeId;
use ordalia_transactions::Isolation;
use ordalia_verdict::{Judgement, Verdict};
use regex_lite::Regex;

use crate::load::Loaded;
use crate::{Reporter, format, violation};
pub use story::Story;

/// The most operations that are shown.
const MOST_OPERATIONS: usize = 7;
/// Reasons have times in milliseconds.
const ROUNDING_NS: u64 = 1_000_000;

pub(crate) struct Finding<'a> {
    loaded: &'a Loaded,
    pub checker: &'a str,
    judgement: &'a Judgement,
    /// The first reason, without what is said elsewhere.
    reason: &'a str,
    /// The operations that show it, in order of invocation.
    core: Vec<&'a Operation>,
    /// When it begins, and when it is evident, in nanoseconds since the start of the load.
    pub start_ns: u64,
    pub end_ns: u64,
    /// Whether these times are known. If not, they are those of the whole run.
    pub is_timed: bool,
}

fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("the patterns of this file are valid")
}

/// The first group of each match.
fn all<T: std::str::FromStr>(expression: &str, text: &str) -> Vec<T> {
    pattern(expression).captures_iter(text).filter_map(|found| found[1].parse().ok()).collect()
}

fn end(operation: &Operation) -> u64 {
    operation.completed_ns.unwrap_or(operation.invoked_ns)
}

/// Whether it only looks at the state.
fn is_read(operation: &Operation) -> bool {
    operation.f == "read" || operation.input.is_null() && !operation.output.is_null()
}

impl<'a> Finding<'a> {
    /// `None` unless the run is invalid. What clients saw is preferred to what was found inside the nodes.
    pub fn of(loaded: &'a Loaded) -> Option<Self> {
        let inside = |name: &str| {
            loaded
                .info
                .as_ref()?
                .findings
                .iter()
                .find(|finding| finding.property == name)
                .map(|finding| finding.time)
        };
        let failed = loaded
            .verdict
            .as_ref()?
            .checkers
            .iter()
            .filter(|(_, judgement)| judgement.valid == Verdict::Invalid);
        let (checker, judgement) = failed
            .min_by_key(|(name, _)| (*name != "run", *name == ordalia_record::LIVENESS, inside(name)))?;
        let reason = judgement.reasons.first()?;
        let reason = reason.split_once("so to be expected: ").map_or(reason.as_str(), |(_, own)| own);
        let reason = reason.split("; expected that ").next()?;
        let core = operations::core(loaded, checker, reason);
        // Assertions of other programs are collected at the end, without their times.
        let has_own_time =
            checker != "assertions" || loaded.info.as_ref().is_some_and(|info| info.target_file.is_none());
        let death = loaded
            .info
            .iter()
            .flat_map(|info| info.deaths.first())
            .filter(|_| checker == "run")
            .map(|death| death.time);
        let named = all::<f64>(r"\bat (\d+\.\d{3}) s\b", reason)
            .into_iter()
            .map(|seconds| ((seconds * 1e9) as u64).min(loaded.end_ns));
        let mut times: BTreeSet<u64> = core
            .iter()
            .flat_map(|one| [one.invoked_ns, end(one)])
            .chain(inside(checker).filter(|_| has_own_time))
            .chain(death)
            .collect();
        if times.is_empty() {
            times.extend(named);
        } else if let Some(last) = core.iter().map(|one| end(one)).max() {
            times.extend(named.filter(|time| *time > last.saturating_add(ROUNDING_NS)));
        }
        // A change alone shows nothing. It was missed later.
        if checker != violation::CHECKER
            && matches!(core[..], [only] if ["write", "cas"].contains(&only.f.as_str()))
        {
            times.insert(loaded.end_ns);
        }
        let (start_ns, end_ns) = (*times.first().unwrap_or(&0), *times.last().unwrap_or(&loaded.end_ns));
        Some(Self { loaded, checker, judgement, reason, core, start_ns, end_ns, is_timed: !times.is_empty() })
    }

    /// What the checker demands, as a sentence.
    pub fn promise(&self, reporter: &Reporter<'_>) -> String {
        let (object, level) = (
            self.loaded.visualization.as_ref().map(|shown| &shown.object),
            self.judgement.details.get("level"),
        );
        let text = match (self.checker, object, level) {
            (violation::CHECKER, Some(object), _) => format!(
                "the cluster behaves like one single {object}: each operation sees all that completed before it began"
            ),
            (violation::CHECKER, ..)
                if self
                    .judgement
                    .details
                    .get("model")
                    .is_some_and(|model| format::value(model).contains("lock")) =>
            {
                "a lock has only one holder at a time".to_owned()
            }
            (Isolation::NAME, _, Some(level)) => {
                format!("transactions are isolated at the level {}", format::value(level))
            }
            _ => reporter
                .promises
                .get(self.checker)
                .copied()
                .unwrap_or("this property holds")
                .trim_start_matches("if promised: ")
                .to_owned(),
        };
        // After a semicolon comes what the checker measures, or a hint.
        format::sentence(&format!("{} ({})", text.split(';').next().unwrap_or_default(), self.checker))
    }

    /// The reason, with clients and nodes in place of the numbers of processes and events.
    pub fn happened(&self) -> String {
        let text = self.loaded.names().reason(self.reason);
        let text = format::unpadded(&pattern(r" \(events? [–\d]+\)| at event \d+").replace_all(&text, ""))
            .replace(" s)", "\u{a0}s)");
        // Workloads of replicas keep the view of each node under its name.
        format::sentence(&format::shorten(
            &pattern(r"^key (n\d+):").replace(&text, "in the view of $1:"),
            480,
        ))
    }

    /// The nodes that served its operations, or that the reason names.
    fn nodes(&self) -> BTreeSet<NodeId> {
        let serving = self.core.iter().filter_map(|one| one.node.as_ref()?.parse().ok());
        serving.chain(all::<NodeId>(r"\b(n\d+)\b", self.reason)).take(MOST_OPERATIONS).collect()
    }

    /// Whether the violation comes after all of its operations, as when a time limit passes.
    fn is_evident_later(&self) -> bool {
        self.core.iter().all(|one| end(one) < self.end_ns)
    }

    /// The operation that shows the violation: the one that cannot be linearized, or the first read that the reason names, or
    /// else the first operation that it names.
    fn failing(&self) -> Option<&'a Operation> {
        if self.checker == violation::CHECKER {
            return violation::Violation::of(self.loaded)?.failing;
        }
        let events = all::<u64>(r"\bevents? (\d+)", self.reason).into_iter();
        let named = events.filter_map(|event| self.core.iter().find(|one| one.invoke_index == event));
        named.min_by_key(|one| !is_read(one)).copied().filter(|_| !self.is_evident_later())
    }
}
