//! `stats`: did each kind of operation succeed often enough for the test to prove anything?

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::evidence::keys::{Accesses, KeyEvidence};
use crate::evidence::late::LateEvidence;
use crate::evidence::shapes::ShapeEvidence;
use ordalia_history::verdict::text::{count, many};
use ordalia_history::verdict::{
    Budget, Checker, Judgement, OperationSource, Scope, Verdict, View, operation_kind,
};
use ordalia_history::{Name, Operation, Outcome};

/// Counts operations by kind and outcome. The verdict is unknown if a kind was answered too rarely, or if no
/// [write was seen](Self::observing). It is never invalid.
///
/// A refusal because of the object's state (a cas whose precondition failed) is an answer too. But a kind
/// that is always refused shows little, so a few operations must be ok.
#[derive(Clone, Debug)]
pub struct Stats {
    /// The minimum number of answers for each kind.
    pub min_answered: u64,
    /// The minimum number of ok answers for each kind.
    pub min_ok: u64,
    /// Kinds that must occur, in addition to those in the history.
    pub expected: BTreeSet<String>,
    /// Kinds that may be rare or missing: events that a node records, such as that it is the leader now.
    pub rare: BTreeSet<String>,
    /// The kinds of operation that write, and whether an ok operation shows the effect of another one's write. `None` for a
    /// system without state.
    pub writes: Option<(&'static [&'static str], ShowsWrite)>,
}

type ShowsWrite = fn(&Operation) -> bool;

/// How many writes committed and were seen: the detail `writes` of [`Stats`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteCounts {
    /// The number of operations that tried to write.
    pub invoked: u64,
    /// The number of writes that were ok.
    pub committed: u64,
    /// The number of operations whose result shows a write of another operation.
    pub seen_by: u64,
}

impl Default for Stats {
    /// Requires ten answers, three of them ok.
    fn default() -> Self {
        Self { min_answered: 10, min_ok: 3, expected: BTreeSet::new(), rare: BTreeSet::new(), writes: None }
    }
}

impl Stats {
    /// The name of the checker in verdicts.
    pub const NAME: &str = "stats";

    /// Requires that these kinds of operations occur.
    #[must_use]
    pub fn expecting<'a>(mut self, kinds: impl IntoIterator<Item = &'a str>) -> Self {
        self.expected.extend(kinds.into_iter().map(str::to_owned));
        self
    }

    /// Requires that an operation of these [kinds](operation_kind) commits, and that `shows_write` holds for an ok operation
    /// of a client. Otherwise a system that stores nothing would pass every checker that allows stale reads.
    #[must_use]
    pub fn observing(self, writes: &'static [&'static str], shows_write: fn(&Operation) -> bool) -> Self {
        Self { writes: Some((writes, shows_write)), ..self }
    }

    /// Allows these kinds of operations to be rare or missing. Those that are also [expected](Self::expecting) must still
    /// succeed at the end of a run.
    #[must_use]
    pub fn exempting<'a>(mut self, kinds: impl IntoIterator<Item = &'a str>) -> Self {
        self.rare.extend(kinds.into_iter().map(str::to_owned));
        self
    }
}

/// The outcomes of the operations of one kind.
#[derive(Clone, Debug, Default, Serialize)]
struct Count {
    ok: u64,
    fail: u64,
    info: u64,
    refused: u64,
    errors: BTreeMap<String, u64>,
    /// Whether a minimum applies. Operations of nodes have none, unless they are expected.
    #[serde(skip)]
    is_required: bool,
}

impl Count {
    fn add(&mut self, operation: &Operation) {
        match operation.outcome {
            Outcome::Ok => self.ok += 1,
            Outcome::Fail => self.fail += 1,
            Outcome::Info => self.info += 1,
        }
        self.is_required |= operation.is_client();
        self.refused += u64::from(operation.is_refused());
        if let Some(error) = &operation.error {
            *self.errors.entry(error.kind.clone()).or_default() += 1;
        }
    }
}

impl Checker for Stats {
    fn name(&self) -> &str {
        Self::NAME
    }

    fn scope(&self) -> Scope {
        Scope::Everyone
    }

    fn requires(&self, f: &str) -> bool {
        self.expected.contains(f) || !self.rare.contains(f)
    }

    fn judge(&self, seen: &View<'_>, _budget: &Budget) -> Judgement {
        self.judge_source(seen)
    }

    fn judge_in_passes(&self, source: &dyn OperationSource) -> Option<Judgement> {
        Some(self.judge_source(source))
    }
}

/// What shows that a system with state has stored something.
struct WriteEvidence {
    accesses: Accesses,
    counts: WriteCounts,
    keys: KeyEvidence,
    shapes: ShapeEvidence,
    late: LateEvidence,
}

impl WriteEvidence {
    fn new(accesses: Accesses, source: &dyn OperationSource) -> Self {
        Self {
            accesses,
            counts: WriteCounts::default(),
            keys: KeyEvidence::new(accesses, source.faults()),
            shapes: ShapeEvidence::default(),
            late: LateEvidence::default(),
        }
    }

    /// Adds the next operation of a client.
    fn add(&mut self, operation: &Operation) {
        let writes = self.accesses.writes.contains(&operation_kind(&operation.f, &operation.input));
        let is_ok = operation.outcome == Outcome::Ok;
        self.counts.invoked += u64::from(writes);
        self.counts.committed += u64::from(writes && is_ok);
        self.counts.seen_by += u64::from(is_ok && (self.accesses.shows_write)(operation));
        self.keys.add(operation);
        self.shapes.add(operation);
        self.late.add(operation);
    }

    /// Applies the rules from the most general one on, as long as the verdict is valid.
    fn judge(&self, source: &dyn OperationSource, judgement: &mut Judgement) {
        self.judge_counts(judgement);
        if judgement.valid == Verdict::Valid {
            self.keys.judge(judgement);
            self.shapes.judge(judgement);
        }
        if judgement.valid == Verdict::Valid {
            self.late.judge(source, judgement);
        }
    }

    fn judge_counts(&self, judgement: &mut Judgement) {
        let counts = self.counts;
        let invoked = many(self.counts.invoked, "write");
        if counts.committed == 0 {
            judgement.unknown(
                "nothing-committed",
                format!("none of {invoked} committed, so there was nothing to check"),
            );
        } else if counts.seen_by == 0 {
            let committed = count(counts.committed);
            let why = format!("{committed} of {invoked} committed, but no read saw any of them");
            judgement.unknown("nothing-observed", why);
        }
        judgement.detail("writes", counts);
    }
}

impl Stats {
    fn judge_source(&self, source: &dyn OperationSource) -> Judgement {
        let expected = |kind| (Name::from(kind), Count { is_required: true, ..Count::default() });
        let mut by_kind: BTreeMap<Name, Count> = self.expected.iter().map(expected).collect();
        let mut total = Count::default();
        let mut evidence = self
            .writes
            .map(|(writes, shows_write)| WriteEvidence::new(Accesses { writes, shows_write }, source));
        source.each(&mut |operation| {
            by_kind.entry(operation.f.clone()).or_default().add(operation);
            total.add(operation);
            if operation.is_client()
                && let Some(evidence) = &mut evidence
            {
                evidence.add(operation);
            }
        });

        let mut judgement = Judgement::new(Verdict::Valid);
        if source.operation_count() == 0 {
            judgement.unknown("nothing-invoked", "no operation was invoked");
        }
        let judged =
            by_kind.iter().filter(|(kind, count)| count.is_required && !self.rare.contains(kind.as_str()));
        for reason in judged.filter_map(|(kind, count)| self.too_few(kind, count)) {
            judgement.unknown("too-few", reason);
        }
        if let Some(evidence) = &evidence {
            evidence.judge(source, &mut judgement);
        }
        judgement.detail("count", source.operation_count());
        judgement.detail("total", total);
        judgement.detail("by_f", by_kind);
        judgement
    }

    fn too_few(&self, kind: &str, count: &Count) -> Option<String> {
        let answered = count.ok + count.refused;
        let ok = count.ok;
        let tried = count.ok + count.fail + count.info;
        if answered < self.min_answered {
            let needed = self.min_answered;
            Some(format!("{answered} of {tried} {kind} operations were answered; expected at least {needed}"))
        } else if ok < self.min_ok {
            let needed = self.min_ok;
            Some(format!("{ok} of {tried} {kind} operations were ok; expected at least {needed}"))
        } else {
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ordalia_history::verdict::History;
    use ordalia_history::{Event, EventType, Process};

    #[test]
    fn rare_kinds_are_counted_but_not_required() {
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
        let spared = judged(Stats::default().exempting(["lead"]));
        assert_eq!(spared.valid, Verdict::Valid);
    }
}
