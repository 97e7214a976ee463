//! An analysis as the judgement of a checker.

use std::collections::BTreeMap;

use ordalia_history::verdict::details::{ConsistencyLevelVerdicts, Details};
use ordalia_history::verdict::{
    Budget, Checker, CheckerInputs, Finding, HistoryView, Judgement, Message, Verdict, message, wording,
};
use serde::{Deserialize, Serialize};

use crate::transactions::history::Access;
use crate::transactions::{Analysis, AnomalyExample, Level, OrderConstraint, TransactionHistoryBuilder};

/// Checks an isolation level.
#[derive(Clone, Copy, Debug)]
pub struct IsolationChecker(pub Level);

impl IsolationChecker {
    /// The name of the checker in verdicts.
    pub const NAME: &str = "isolation";
}

/// The details of an [`IsolationChecker`] judgement, which also includes [`ConsistencyLevelVerdicts`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct IsolationDetails {
    /// The name of the level that the verdict applies to.
    pub level: String,
    /// The data model of the transactions, such as `list-append`.
    pub model: String,
    /// The number of transactions in the history.
    pub transactions: u64,
    /// The number of transactions that are known to have committed.
    pub committed: u64,
    /// Whether the analysis had to search for a version order.
    pub searched: bool,
    /// Examples of each anomaly, keyed by name, including anomalies that the level allows.
    pub anomalies: BTreeMap<String, Vec<AnomalyExample>>,
}

impl Details for IsolationDetails {}

impl Checker for IsolationChecker {
    fn name(&self) -> &str {
        Self::NAME
    }

    fn inputs(&self) -> CheckerInputs {
        CheckerInputs { sessions: self.0.1 == OrderConstraint::Session, ..CheckerInputs::default() }
    }

    fn judges_prefixes(&self) -> bool {
        true
    }

    fn judge(&self, history: &HistoryView<'_>, budget: &Budget) -> Judgement {
        TransactionHistoryBuilder::from_events(history.events).map_or_else(
            |(event, why)| {
                let mut judgement = Judgement::new(Verdict::Unknown);
                judgement.unknown("unsupported", message!("{}: {why}", wording::event(event)));
                judgement
            },
            |transactions| Analysis::new(&transactions, self.0, budget).judgement(),
        )
    }
}

impl Analysis<'_> {
    /// Why no level can be said to hold, even if no anomaly was found.
    pub(crate) fn doubts(&self) -> Vec<String> {
        let history = self.facts.history;
        if let Some(why) = history.unsupported() {
            return vec![why];
        }
        let mut doubts = history.doubts();
        doubts.extend(self.facts.coarse_timestamps());
        if !history.has_predicates() && history.ops.pairs().all(|(_, op)| op.kind == Access::Write) {
            doubts.push("nothing was observed: no committed transaction contains a read".to_owned());
        } else {
            doubts.extend(self.facts.unobserved());
        }
        doubts
    }

    /// Returns the judgement for the analysed level, including [`IsolationDetails`] and [`ConsistencyLevelVerdicts`].
    pub fn judgement(&self) -> Judgement {
        let history = self.facts.history;
        let mut judgement = Judgement::new(Verdict::Valid);
        let doubts = self.doubts();
        let mut anomalies: BTreeMap<String, Vec<AnomalyExample>> = BTreeMap::new();
        for finding in self.findings() {
            let example = self.explain(finding);
            if self.level.implies(finding.level) && !judgement.kinds().contains(&finding.name.as_str()) {
                let message = Message::from(format!("{}: {}", finding.name, example.sentence));
                judgement.broken(&finding.name, message.with([self.cite(finding)]));
            }
            anomalies.entry(finding.name.clone()).or_default().push(example);
        }
        let gave_up = if self.verdict(self.level) == Verdict::Unknown { self.gave_up } else { None };
        for why in doubts.iter().map(String::as_str).chain(gave_up) {
            judgement.unknown(Finding::UNDECIDED, why);
        }
        let lacks_sessions = |level: Level| level.1 == OrderConstraint::Session && !history.has_sessions;
        if lacks_sessions(self.level) {
            judgement.unknown(
                "no-sessions",
                format!("the transactions have no sessions, so {} cannot be checked", self.level),
            );
        }
        if judgement.valid < self.verdict(self.level) {
            let is_named = Level::ALL.iter().any(|(_, level)| *level == self.level);
            assert!(!is_named, "a named level that is not shown to hold has a finding");
            judgement.unknown(
                Finding::UNDECIDED,
                "this level is not a named one, and no stronger named level holds",
            );
        }
        let verdict = |level| {
            let is_proved = doubts.is_empty() && !lacks_sessions(level);
            self.verdict(level).max(if is_proved { Verdict::Valid } else { Verdict::Unknown })
        };
        judgement.set(&self.levels(&verdict));
        judgement.set(&IsolationDetails {
            level: self.level.to_string(),
            model: history.model().to_owned(),
            transactions: history.count() as u64,
            committed: self.facts.is_committed.iter().filter(|is| **is).count() as u64,
            searched: self.has_searched,
            anomalies,
        });
        judgement
    }

    fn levels(&self, verdict: &dyn Fn(Level) -> Verdict) -> ConsistencyLevelVerdicts {
        type NamedLevel = (&'static str, Level);
        let verdicts = Level::ALL.map(|(name, level)| ((name, self.effective_level(level)), verdict(level)));
        let with =
            |wanted| verdicts.iter().filter(move |(_, verdict)| *verdict == wanted).map(|(named, _)| *named);
        let is_strongest = |(name, level): &NamedLevel| {
            with(Verdict::Valid)
                .find(|(_, other)| other.implies(*level))
                .is_some_and(|first| first.0 == *name)
        };
        let is_weakest = |(_, level): &NamedLevel| {
            with(Verdict::Invalid).all(|(_, other)| other == *level || !level.implies(other))
        };
        let name = |(name, _): NamedLevel| name.to_owned();
        ConsistencyLevelVerdicts {
            holds: with(Verdict::Valid).map(name).collect(),
            violated: with(Verdict::Invalid).map(name).collect(),
            undecided: with(Verdict::Unknown).map(name).collect(),
            strongest: with(Verdict::Valid).filter(is_strongest).map(name).collect(),
            weakest: with(Verdict::Invalid).filter(is_weakest).map(name).collect(),
        }
    }
}
