//! The first thing in the report of an invalid run: what was promised, what happened, and under which faults.
//!
//! It works for every checker, because reasons name their operations in one way: by the numbers of their events.

mod causes;
mod context;
pub(crate) mod page;
mod story;
pub(crate) mod timeline;

use std::collections::BTreeSet;

use ordalia_history::{Operation, Outcome};
use ordalia_node::NodeId;
use ordalia_transactions::Isolation;
use ordalia_verdict::{Judgement, Verdict};
use regex_lite::Regex;

use crate::load::Loaded;
use crate::{Reporter, format, violation};
pub use story::Story;

/// The most operations that are shown.
const MOST_OPERATIONS: usize = 7;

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
        let core = core(loaded, checker, reason);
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
            .chain(inside(checker))
            .chain(death)
            .collect();
        // A write alone shows nothing. It was missed later.
        if checker != violation::CHECKER && matches!(core[..], [only] if only.f == "write") {
            times.insert(loaded.end_ns);
        }
        if times.is_empty() {
            times.extend(named);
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
        let text = format::unpadded(&pattern(r" \(events? [–\d]+\)").replace_all(&text, ""))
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

    /// The operation that shows the violation: the one that cannot be linearized, or the first read that the reason names, or
    /// else the first operation that it names.
    fn failing(&self) -> Option<&'a Operation> {
        if self.checker == violation::CHECKER {
            return violation::Violation::of(self.loaded)?.failing;
        }
        let events = all::<u64>(r"\bevents? (\d+)", self.reason).into_iter();
        let named = events.filter_map(|event| self.core.iter().find(|one| one.invoke_index == event));
        named.min_by_key(|one| one.f != "read").copied()
    }
}

/// The operations that the reason names, and then those of the minimal history.
fn core<'a>(loaded: &'a Loaded, checker: &str, reason: &str) -> Vec<&'a Operation> {
    let with_event = |index: u64| {
        loaded
            .operations
            .iter()
            .position(|one| one.invoke_index == index || one.complete_index == Some(index))
    };
    let events = all(if checker == Isolation::NAME { r"\bT(\d+)\b" } else { r"\bevents? (\d+)" }, reason);
    let mut places: Vec<usize> =
        events.into_iter().take(4 * MOST_OPERATIONS).filter_map(with_event).collect();
    let mut keys =
        loaded.visualization.iter().flat_map(|shown| &shown.keys).filter(|_| checker == violation::CHECKER);
    if let Some(key) = keys.find(|key| key.stuck.is_some_and(|stuck| places.contains(&stuck))) {
        places.extend(
            key.failure.iter().filter_map(|failure| failure.setter).chain(key.core.iter().rev().copied()),
        );
    }
    // Without a minimal history, the last operation that could be linearized has made the state.
    let violation = violation::Violation::of(loaded)
        .filter(|_| checker == violation::CHECKER && loaded.visualization.is_none());
    places.extend(violation.and_then(|found| {
        with_event(found.order.iter().rfind(|one| one.outcome == Outcome::Ok)?.invoke_index)
    }));
    let mut seen = BTreeSet::new();
    let places: BTreeSet<usize> =
        places.into_iter().filter(|at| seen.insert(*at)).take(MOST_OPERATIONS).collect();
    places.into_iter().filter_map(|at| loaded.operations.get(at)).collect()
}
