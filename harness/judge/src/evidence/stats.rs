//! The `stats` checker, which requires each operation type to succeed often enough for the test to be meaningful.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::evidence::keys::{AccessRules, KeyEvidence};
use crate::evidence::late_writes::LateWriteEvidence;
use crate::evidence::shapes::ShapeEvidence;
use crate::{CoverageEntry, Requirement, RequirementScope};
use ordalia_history::verdict::details::Details;
use ordalia_history::verdict::text::{count, many};
use ordalia_history::verdict::{
    Budget, Checker, CheckerScope, HistoryView, Judgement, OperationSource, Verdict, operation_kind,
};
use ordalia_history::{Name, Operation, Outcome};

/// Counts operations by type and outcome, and defines the workload's [requirements](Requirement) for them.
/// The verdict is unknown if a type received too few responses, or if no [write was
/// observed](Self::observing). It is never invalid.
///
/// A rejection based on the object's state, such as a cas whose precondition failed, counts as a response.
/// However, a type that is always rejected proves little, so a few operations must also succeed.
#[derive(Clone, Debug)]
pub struct Stats {
    /// The minimum number of responses per operation type.
    pub min_responses: u64,
    /// The minimum number of successes per operation type.
    pub min_ok: u64,
    /// Operation types that must occur, in addition to those found in the history.
    pub expected: BTreeSet<String>,
    /// Operation types that are exempt from the minimum counts, typically node events such as becoming the leader.
    pub rare: BTreeSet<String>,
    /// The operation types that write, and a predicate for whether a successful operation observed another
    /// operation's write. `None` for a stateless system.
    pub writes: Option<(&'static [&'static str], ShowsWrite)>,
}

type ShowsWrite = fn(&Operation) -> bool;

/// The requirements that [`Stats`] defines, with their observed counts.
#[derive(Serialize, Deserialize)]
struct StatsRequirements {
    requirements: Vec<CoverageEntry>,
}

impl Details for StatsRequirements {}

/// The [`Stats`] details for a stateful system.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct WriteDetails {
    /// The write counts for the whole history.
    pub writes: WriteCounts,
}

impl Details for WriteDetails {}

/// How many writes were attempted, committed and observed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteCounts {
    /// The number of operations that tried to write.
    pub invoked: u64,
    /// The number of successful writes.
    pub committed: u64,
    /// The number of operations that observed another operation's write.
    pub seen_by: u64,
}

impl Default for Stats {
    /// Requires ten responses and three successes per operation type.
    fn default() -> Self {
        Self { min_responses: 10, min_ok: 3, expected: BTreeSet::new(), rare: BTreeSet::new(), writes: None }
    }
}

impl Stats {
    /// The name of the checker in verdicts.
    pub const NAME: &str = "stats";

    /// Removes the requirements from a `stats` judgement, so that they can be added to the run's coverage.
    pub(crate) fn take_requirements(judgement: &mut Judgement) -> Vec<CoverageEntry> {
        judgement.take::<StatsRequirements>().map(|details| details.requirements).unwrap_or_default()
    }

    /// Requires the given operation types to occur.
    #[must_use]
    pub fn expecting<'a>(mut self, kinds: impl IntoIterator<Item = &'a str>) -> Self {
        self.expected.extend(kinds.into_iter().map(str::to_owned));
        self
    }

    /// Requires that an operation of one of these [types](operation_kind) commits, and that `shows_write`
    /// holds for a successful client operation. Without this, a system that stores nothing would pass every
    /// checker that allows stale reads.
    #[must_use]
    pub fn observing(self, writes: &'static [&'static str], shows_write: fn(&Operation) -> bool) -> Self {
        Self { writes: Some((writes, shows_write)), ..self }
    }

    /// Allows the given operation types to be rare or absent. Types that are also [expected](Self::expecting)
    /// must still succeed at the end of a run.
    #[must_use]
    pub fn exempting<'a>(mut self, kinds: impl IntoIterator<Item = &'a str>) -> Self {
        self.rare.extend(kinds.into_iter().map(str::to_owned));
        self
    }
}

/// Outcome counts for one operation type.
#[derive(Clone, Debug, Default, Serialize)]
struct OutcomeCounts {
    ok: u64,
    fail: u64,
    info: u64,
    refused: u64,
    errors: BTreeMap<String, u64>,
    /// Whether the minimum counts apply. They do not apply to node events, unless the type is expected.
    #[serde(skip)]
    is_required: bool,
}

impl OutcomeCounts {
    fn add(&mut self, operation: &Operation) {
        match operation.outcome {
            Outcome::Ok => self.ok += 1,
            Outcome::Fail => self.fail += 1,
            Outcome::Info => self.info += 1,
        }
        self.is_required |= operation.is_client();
        self.refused += u64::from(operation.is_refused());
        if let Some(error) = &operation.error {
            match self.errors.get_mut(&error.kind) {
                Some(count) => *count += 1,
                None => _ = self.errors.insert(error.kind.clone(), 1),
            }
        }
    }
}

impl Checker for Stats {
    fn name(&self) -> &str {
        Self::NAME
    }

    fn scope(&self) -> CheckerScope {
        CheckerScope::Everyone
    }

    fn requires(&self, f: &str) -> bool {
        self.expected.contains(f) || !self.rare.contains(f)
    }

    fn judge(&self, history: &HistoryView<'_>, _budget: &Budget) -> Judgement {
        self.judge_source(history)
    }

    fn judge_in_passes(&self, source: &dyn OperationSource) -> Option<Judgement> {
        Some(self.judge_source(source))
    }
}

/// Evidence that a stateful system actually stores its writes.
struct WriteEvidence {
    rules: AccessRules,
    counts: WriteCounts,
    keys: KeyEvidence,
    shapes: ShapeEvidence,
    late: LateWriteEvidence,
}

impl WriteEvidence {
    fn new(rules: AccessRules, source: &dyn OperationSource) -> Self {
        Self {
            rules,
            counts: WriteCounts::default(),
            keys: KeyEvidence::new(rules, source.faults()),
            shapes: ShapeEvidence::default(),
            late: LateWriteEvidence::default(),
        }
    }

    /// Adds a client operation. Operations must be added in invocation order.
    fn add(&mut self, operation: &Operation) {
        let writes = self.rules.writes.contains(&operation_kind(&operation.f, &operation.input));
        let is_ok = operation.outcome == Outcome::Ok;
        self.counts.invoked += u64::from(writes);
        self.counts.committed += u64::from(writes && is_ok);
        self.counts.seen_by += u64::from(is_ok && (self.rules.shows_write)(operation));
        self.keys.add(operation);
        self.shapes.add(operation);
        self.late.add(operation);
    }

    /// Returns the coverage entry that requires a read to observe a write.
    fn requirement(&self) -> CoverageEntry {
        let WriteCounts { invoked, committed, seen_by } = self.counts;
        let mut entry = CoverageEntry::new(Requirement::ObservedWrite, RequirementScope::Run);
        entry.record(if committed == 0 { 0 } else { seen_by }, || {
            let invoked = many(invoked, "write");
            if committed == 0 {
                return format!("none of {invoked} committed; use a longer --time-limit");
            }
            format!(
                "{} of {invoked} committed; check that reads and writes use the same keys",
                count(committed)
            )
        });
        entry
    }

    /// Looks for signs that the system stores only some of what it acknowledges. More runs cannot make up for these
    /// findings.
    fn judge(&self, source: &dyn OperationSource, judgement: &mut Judgement) {
        let WriteCounts { invoked, committed, seen_by } = self.counts;
        judgement.set(&WriteDetails { writes: self.counts });
        if committed == 0 {
            return;
        }
        if seen_by == 0 {
            let why = format!(
                "{} of {} committed, but no read saw any of them",
                count(committed),
                many(invoked, "write")
            );
            return judgement.unknown("nothing-observed", why);
        }

        let findings_before = judgement.findings.len();
        self.keys.judge(judgement);
        self.shapes.judge(judgement);
        if judgement.findings.len() == findings_before {
            self.late.judge(source, judgement);
        }
    }
}

impl Stats {
    fn judge_source(&self, source: &dyn OperationSource) -> Judgement {
        let expected =
            |kind| (Name::from(kind), OutcomeCounts { is_required: true, ..OutcomeCounts::default() });
        let mut by_kind: BTreeMap<Name, OutcomeCounts> = self.expected.iter().map(expected).collect();
        let mut total = OutcomeCounts::default();
        let mut evidence = self
            .writes
            .map(|(writes, shows_write)| WriteEvidence::new(AccessRules { writes, shows_write }, source));
        source.each(&mut |operation| {
            by_kind.entry(operation.f.clone()).or_default().add(operation);
            total.add(operation);
            if operation.is_client()
                && let Some(evidence) = &mut evidence
            {
                evidence.add(operation);
            }
        });

        let mut any = CoverageEntry::new(Requirement::AnyOperation, RequirementScope::Run);
        any.record(source.operation_count() as u64, || {
            "no operation was invoked; use a --rate above 0".to_owned()
        });
        let mut requirements = vec![any];
        for (kind, count) in &by_kind {
            if count.is_required && !self.rare.contains(kind.as_str()) {
                requirements.extend(self.requirements(kind, count));
            }
        }
        requirements.extend(evidence.as_ref().map(WriteEvidence::requirement));

        let mut judgement = Judgement::new(Verdict::Valid);
        if let Some(evidence) = &evidence {
            evidence.judge(source, &mut judgement);
        }
        for entry in requirements.iter().filter(|entry| !entry.advice.is_empty()) {
            judgement.observed_too_little(entry.explain());
        }
        assert_ne!(judgement.valid, Verdict::Invalid, "a lack of evidence is never a violation");
        judgement.set(&StatsRequirements { requirements });
        judgement.detail("count", source.operation_count());
        judgement.detail("total", total);
        judgement.detail("by_f", by_kind);
        judgement
    }

    /// Returns the response and success requirements for one operation type.
    fn requirements(&self, kind: &str, count: &OutcomeCounts) -> [CoverageEntry; 2] {
        let tried = count.ok + count.fail + count.info;
        let timeouts = count.errors.get("timeout").copied().unwrap_or(0);
        let change =
            if 2 * timeouts > tried { "use a longer --client-timeout" } else { "use a longer --time-limit" };
        let advise = |observed: u64, what: &str, needed: u64| {
            format!("{observed} of {tried} {kind} operations {what}; expected at least {needed}; {change}")
        };

        let mut responses =
            CoverageEntry::new(Requirement::Responses(kind.to_owned()), RequirementScope::Run);
        responses.needed = self.min_responses;
        let responded = count.ok + count.refused;
        responses.record(responded, || advise(responded, "received a response", self.min_responses));

        let mut successes =
            CoverageEntry::new(Requirement::Successes(kind.to_owned()), RequirementScope::Run);
        successes.needed = self.min_ok;
        // If there are too few responses, that entry's advice also covers the missing successes.
        let has_responses = responses.is_met();
        successes.record(count.ok, || {
            if has_responses { advise(count.ok, "succeeded", self.min_ok) } else { String::new() }
        });
        [responses, successes]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ordalia_history::verdict::History;
    use ordalia_history::{Event, EventType, Process};

    #[test]
    fn exempt_operation_types_need_no_minimum_count() {
        let event = |index: u64, kind| Event {
            index,
            time: index,
            process: Process::Client(0),
            kind,
            f: "lead".into(),
            key: None,
            value: serde_json::Value::Null,
            error: None,
            node: None,
            intended: None,
        };
        let history = History::new(vec![event(0, EventType::Invoke), event(1, EventType::Ok)]).unwrap();
        let judged = |stats: Stats| stats.check(&history, &Budget::default());
        assert_eq!(judged(Stats::default()).valid, Verdict::Unknown);
        let exempted = judged(Stats::default().exempting(["lead"]));
        assert_eq!(exempted.valid, Verdict::Valid);
    }
}
