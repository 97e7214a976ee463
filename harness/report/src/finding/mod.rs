//! The opening section of an invalid run's report: what was expected, what was observed, and under which
//! faults.
//!
//! It works for every checker, because a [`Finding`] has its operations, nodes, times and faults as data.

mod causes;
mod context;
pub(crate) mod page;
mod quotes;
mod story;
#[cfg(test)]
mod tests;
pub(crate) mod timeline;
mod traffic;
mod trail;

use std::collections::BTreeSet;

use ordalia_checker::transactions::{IsolationChecker, IsolationDetails};
use ordalia_history::verdict::details::CheckedModel;
use ordalia_history::verdict::{Finding, Interval, Judgement, LinearizabilityFailure, MessagePart, Verdict};
use ordalia_history::{Operation, Outcome};
use ordalia_judge::Trail;
use ordalia_node::NodeId;
pub use story::FindingSummary;
pub use trail::{TrailLine, TrailSummary};

use crate::load::LoadedRun;
use crate::{Reporter, claim, format, violation};

/// The maximum number of operations shown.
const MAX_OPERATIONS: usize = 7;
/// The longest sentence of a story, in characters.
const MAX_CHARACTERS: usize = 480;

/// The main finding of a run, with the operations that it cites.
pub(crate) struct Explanation<'a> {
    loaded: &'a LoadedRun,
    pub checker: &'a str,
    judgement: &'a Judgement,
    pub finding: &'a Finding,
    /// The operations that show the finding, in order of invocation.
    pub core: Vec<&'a Operation>,
    /// When the finding begins, in nanoseconds since the start of the load. `end_ns` is when it is evident.
    pub start_ns: u64,
    pub end_ns: u64,
    /// Whether `start_ns` and `end_ns` are known. If not, they are the start and the end of the whole run.
    pub is_timed: bool,
}

fn end(operation: &Operation) -> u64 {
    operation.completed_ns.unwrap_or(operation.invoked_ns)
}

/// Returns the operations that a finding cites. If a linearizability violation has no simple explanation, the
/// minimal history's operations are included too.
fn core<'a>(loaded: &'a LoadedRun, finding: &Finding) -> Vec<&'a Operation> {
    let cited = finding.facts.wrong.iter().chain(&finding.facts.operations);
    let is_unexplained = finding.kind == LinearizabilityFailure::UNEXPLAINED;
    let keys = loaded.visualization.iter().flat_map(|shown| &shown.keys);
    let key = keys.filter(|key| is_unexplained && key.key == finding.facts.key);
    let minimal = key.flat_map(|key| key.minimal.iter().rev()).filter_map(|at| loaded.depicted().get(*at));
    // Without a minimal history, the last operation that could be linearized has made the state.
    let violation = if is_unexplained && loaded.visualization.is_none() {
        violation::Violation::new(loaded)
    } else {
        None
    };
    let last = violation
        .and_then(|found| found.order.into_iter().rfind(|operation| operation.outcome == Outcome::Ok));
    let mut seen = BTreeSet::new();
    let candidates = cited.filter_map(|index| loaded.operation(*index)).chain(minimal).chain(last);
    let mut core: Vec<_> =
        candidates.filter(|operation| seen.insert(operation.invoke_index)).take(MAX_OPERATIONS).collect();
    core.sort_by_key(|operation| operation.invoke_index);
    core
}

impl<'a> Explanation<'a> {
    /// `None` unless the run is invalid. A new finding is preferred to an accepted one, and what clients saw to
    /// what was found inside the nodes.
    pub fn new(loaded: &'a LoadedRun) -> Option<Self> {
        let inside = |name: &str| {
            let found = loaded.info.as_ref()?.findings.iter().find(|finding| finding.property == name)?;
            Some(found.time_ns().unwrap_or(u64::MAX))
        };
        let checkers = &loaded.verdict.as_ref()?.checkers;
        let failed = checkers.iter().filter(|(_, judgement)| judgement.valid == Verdict::Invalid);
        // A crash comes first, unless clients saw wrong data whose writes precede it: then it is probably a consequence.
        let start_ns = |judgement: &Judgement| Some(judgement.main_finding()?.facts.interval?.start_ns);
        let crash_ns = checkers.get("run").filter(|run| run.valid == Verdict::Invalid).and_then(start_ns);
        let (checker, judgement) = failed.min_by_key(|(name, judgement)| {
            let has_operations =
                judgement.main_finding().is_some_and(|finding| !finding.facts.operations.is_empty());
            let is_wrong_data = judgement.main_finding().is_some_and(|finding| {
                LinearizabilityFailure::are_related(&finding.kind, LinearizabilityFailure::LOST_WRITE)
            });
            let precedes_crash = is_wrong_data && start_ns(judgement) < crash_ns;
            let is_accepted = judgement.main_finding().is_some_and(|finding| finding.accepted);
            let is_liveness = *name == ordalia_judge::LIVENESS;
            (is_accepted, !precedes_crash, *name != "run", is_liveness, inside(name), !has_operations)
        })?;
        let finding = judgement.main_finding()?;
        let core = core(loaded, finding);
        let mut facts = finding.facts.clone();
        for operation in &core {
            facts.add_operation(operation);
        }
        let Interval { start_ns, end_ns } =
            facts.interval.unwrap_or(Interval { start_ns: 0, end_ns: u64::MAX });
        let end_ns = end_ns.min(loaded.end_ns);
        let start_ns = start_ns.min(end_ns);
        let is_timed = facts.interval.is_some();
        Some(Self { loaded, checker, judgement, finding, core, start_ns, end_ns, is_timed })
    }

    /// What the checker demands, as a sentence.
    pub fn promise(&self, reporter: &Reporter<'_>) -> String {
        // A checker's name does not identify the claim: the linearizability checker handles both ordered and
        // unordered queues.
        if let Some(claim) = claim::for_checker(self.loaded, self.checker)
            && claim.name != self.checker
            && self.checker != IsolationChecker::NAME
        {
            return format::sentence(&format!(
                "the {} claim: {} ({})",
                claim.name, claim.about, self.checker
            ));
        }
        let shown = self.loaded.visualization.as_ref().map(|shown| shown.object.as_str());
        let object = self.judgement.get::<CheckedModel>().and_then(|model| model.object);
        let text = match (self.checker, object.as_deref().or(shown), self.judgement.get()) {
            (violation::CHECKER, Some(object), _) => format!(
                "the cluster behaves like a single {object}: each operation sees the effects of every \
                 operation that completed before it began"
            ),
            (IsolationChecker::NAME, _, Some(IsolationDetails { level, .. })) => {
                format!("transactions satisfy the {level} isolation level")
            }
            _ => self.demand(reporter).unwrap_or("this property holds").to_owned(),
        };
        format::sentence(&format!("{text} ({})", self.checker))
    }

    /// The finding's own rule or, for a built-in checker, its description in the catalog.
    fn demand<'r>(&'r self, reporter: &Reporter<'r>) -> Option<&'r str> {
        let rule = self.finding.rule.as_deref();
        // A custom checker may have the name of a built-in checker that the workload does not use.
        let is_own =
            self.loaded.info.as_ref().is_some_and(|info| info.programs.checkers.contains_key(self.checker));
        if is_own { rule } else { rule.or(reporter.promises.get(self.checker).copied()) }
    }

    /// What holds instead, as sentences. `None` unless the finding violates a claim and a weaker one holds.
    pub fn weaker(&self) -> Option<String> {
        claim::for_checker(self.loaded, self.checker)?.weaker.as_ref().and_then(claim::weaker)
    }

    /// What happened, as a sentence.
    pub fn happened(&self) -> String {
        let mut finding = self.finding.clone();
        for part in &mut finding.message {
            if let MessagePart::Node(node) | MessagePart::Actor { node: Some(node), .. } = part {
                *node = self.node_name(node);
            }
        }
        format::sentence(&format::shorten(&finding.sentence(), MAX_CHARACTERS))
    }

    /// A node with its role or service, if the cluster has several: `n2 (worker)`.
    fn node_name(&self, node: &str) -> String {
        let group = self.loaded.info.as_ref().and_then(|info| info.group_of(node.parse().ok()?));
        group.map_or_else(|| node.to_owned(), |group| format!("{node} ({group})"))
    }

    /// The reasons of a judgement that the story does not tell already.
    pub fn other_reasons(&self, judgement: &Judgement) -> Vec<String> {
        let is_whole = self.finding.sentence().chars().count() <= MAX_CHARACTERS;
        let already_reported = if is_whole { Some(self.finding) } else { None };
        judgement.reasons_without(already_reported)
    }

    /// Whether the checker's other findings are only further instances of this one.
    pub fn has_one_kind(&self) -> bool {
        let is_whole = self.finding.sentence().chars().count() <= MAX_CHARACTERS;
        let is_alike = |other: &Finding| {
            other.kind == self.finding.kind || other.kind == LinearizabilityFailure::UNEXPLAINED
        };
        is_whole && self.judgement.findings.iter().all(is_alike)
    }

    /// The nodes that the finding is about, and those that served its operations.
    fn nodes(&self) -> BTreeSet<NodeId> {
        let serving = self.core.iter().filter_map(|operation| operation.node.as_deref());
        let names = self.finding.facts.nodes.iter().map(String::as_str).chain(serving);
        names
            .filter_map(|name| name.parse().ok())
            .collect::<BTreeSet<_>>()
            .into_iter()
            .take(MAX_OPERATIONS)
            .collect()
    }

    /// Whether the violation comes after all of its operations, as when a time limit passes.
    fn is_evident_later(&self) -> bool {
        self.failing().is_none() && self.core.iter().all(|operation| end(operation) < self.end_ns)
    }

    /// The operations that the finding itself cites.
    fn cited(&self) -> Vec<&'a Operation> {
        self.finding.facts.operations.iter().filter_map(|index| self.loaded.operation(*index)).collect()
    }

    /// What became of the value that the finding is about, if there is one.
    fn trail(&self) -> Option<&'a Trail> {
        let LoadedRun { history, info, trail_source, trail, .. } = self.loaded;
        trail
            .get_or_init(|| {
                Trail::new(self.finding, &self.cited(), history, info.as_ref()?, trail_source.as_ref())
            })
            .as_ref()
    }

    /// The operation whose result is wrong.
    pub fn failing(&self) -> Option<&'a Operation> {
        self.loaded.operation(self.finding.facts.wrong?)
    }
}
