//! `stats`: did each kind of operation succeed often enough for the test to prove anything?

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::verdict::key_evidence::{Accesses, judge_keys};
use crate::verdict::late_evidence::judge_late_writes;
use crate::verdict::shape_evidence::judge_shapes;
use crate::verdict::text::{count, many};
use crate::verdict::{Budget, Checker, Judgement, Scope, Verdict, View, operation_kind};
use crate::{Operation, Outcome, fault_windows};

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
    pub fn sparing<'a>(mut self, kinds: impl IntoIterator<Item = &'a str>) -> Self {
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
}

impl Count {
    fn add(&mut self, operation: &Operation) {
        match operation.outcome {
            Outcome::Ok => self.ok += 1,
            Outcome::Fail => self.fail += 1,
            Outcome::Info => self.info += 1,
        }
        self.refused += u64::from(operation.is_refused());
        if let Some(error) = &operation.error {
            *self.errors.entry(error.kind.clone()).or_default() += 1;
        }
    }
}

impl Checker for Stats {
    fn name(&self) -> &str {
        "stats"
    }

    fn scope(&self) -> Scope {
        Scope::Everyone
    }

    fn requires(&self, f: &str) -> bool {
        self.expected.contains(f) || !self.rare.contains(f)
    }

    fn judge(&self, seen: &View<'_>, _budget: &Budget) -> Judgement {
        let mut total = Count::default();
        let mut by_kind: BTreeMap<&str, Count> =
            self.expected.iter().map(|kind| (kind.as_str(), Count::default())).collect();
        let mut demanded: BTreeSet<&str> = self.expected.iter().map(String::as_str).collect();
        for operation in seen.operations.iter() {
            // Operations of nodes have no minimum.
            if operation.is_client() {
                demanded.insert(&operation.f);
            }
            by_kind.entry(&operation.f).or_default().add(operation);
            total.add(operation);
        }
        let mut judgement = Judgement::new(Verdict::Valid);
        if seen.operations.is_empty() {
            judgement.unknown("nothing-invoked", "no operation was invoked");
        }
        let judged = |kind: &str| demanded.contains(kind) && !self.rare.contains(kind);
        for (kind, count) in by_kind.iter().filter(|(kind, _)| judged(kind)) {
            if let Some(reason) = self.too_few(kind, count) {
                judgement.unknown("too-few", reason);
            }
        }
        self.judge_writes(&seen.operations, &mut judgement);
        if let Some((writes, shows_write)) = self.writes.filter(|_| judgement.valid == Verdict::Valid) {
            judge_keys(
                &seen.operations,
                &fault_windows(seen.events),
                Accesses { writes, shows_write },
                &mut judgement,
            );
            judge_shapes(&seen.operations, &mut judgement);
            if judgement.valid == Verdict::Valid {
                judge_late_writes(&seen.operations, &mut judgement);
            }
        }
        judgement.detail("count", seen.operations.len());
        judgement.detail("total", total);
        judgement.detail("by_f", by_kind);
        judgement
    }
}

impl Stats {
    fn judge_writes(&self, operations: &[Operation], judgement: &mut Judgement) {
        let Some((kinds, shows_write)) = self.writes else { return };
        let mut counts = WriteCounts::default();
        for one in operations.iter().filter(|one| one.is_client()) {
            let (writes, is_ok) =
                (kinds.contains(&operation_kind(&one.f, &one.input)), one.outcome == Outcome::Ok);
            counts.invoked += u64::from(writes);
            counts.committed += u64::from(writes && is_ok);
            counts.seen_by += u64::from(is_ok && shows_write(one));
        }
        if counts.committed == 0 {
            let invoked = many(counts.invoked, "write");
            judgement.unknown(
                "nothing-committed",
                format!("none of {invoked} committed, so there was nothing to check"),
            );
        } else if counts.seen_by == 0 {
            let (committed, invoked) = (count(counts.committed), many(counts.invoked, "write"));
            let why = format!("{committed} of {invoked} committed, but no read saw any of them");
            judgement.unknown("nothing-observed", why);
        }
        judgement.detail("writes", counts);
    }

    fn too_few(&self, kind: &str, count: &Count) -> Option<String> {
        let (answered, ok) = (count.ok + count.refused, count.ok);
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
    use crate::verdict::History;
    use crate::{Event, EventType, Process};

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
        let spared = judged(Stats::default().sparing(["lead"]));
        assert_eq!(spared.valid, Verdict::Valid);
    }
}
