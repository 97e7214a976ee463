//! Decides all levels, the strongest first. What holds or fails at one level decides many others.

use std::cell::OnceCell;
use std::time::Instant;

use ordalia_history::verdict::{Budget, Verdict};

use crate::transactions::facts::Facts;
use crate::transactions::finding::{Evidence, Finding};
use crate::transactions::graph::{Edges, Graph, View, cycles};
use crate::transactions::groups::Groups;
use crate::transactions::search::{Limits, Stop, search};
use crate::transactions::visibility::Visibility;
use crate::transactions::{Base, Id, Level, Order, Transactions};

/// From this number of operations on, a weak level that holds is enough. The stronger ones would take much longer.
const LARGE: usize = 250_000;
/// The work of a search for a level that nobody has asked for: a base, and more for each operation.
const SIDE_WORK: (u64, u64) = (5_000_000, 30);

/// What is known about the levels of a history.
pub struct Analysis<'h> {
    /// The level that decides the verdict.
    pub level: Level,
    pub(crate) facts: Facts<'h>,
    pub(crate) unplaced: Groups<Id>,
    /// The whole graph, and the readers of each version.
    whole: OnceCell<(Graph, Groups<Id>)>,
    held: Vec<Level>,
    pub(crate) has_searched: bool,
    /// Why `level` is not decided.
    pub(crate) gave_up: Option<&'static str>,
    pub(crate) budget: Budget,
}

impl<'h> Analysis<'h> {
    /// Decides a level, and the others as far as that is cheap. Without invocations, sessions take the place of real time.
    /// Without sessions too, no order is demanded.
    ///
    /// The budget limits only the search for open orders of versions, and the clocks for `causal`.
    pub fn of(history: &'h Transactions, level: Level, budget: &Budget) -> Self {
        let mut analysis = Self::begin(history, level, budget);
        let level = analysis.level;
        let is_weak = level.0 < Base::SnapshotIsolation;
        if is_weak
            && level.0 > Base::ReadCommitted
            && history.ops.items() > LARGE
            && analysis.violation(level).is_none()
            && matches!(analysis.visible(level), Ok(Ok(_)))
        {
            analysis.held.push(level);
            return analysis;
        }
        let found = cycles(&analysis.whole().0);
        analysis.facts.findings.extend(found.into_iter().map(Finding::from));
        let possible = Level::ALL.into_iter().filter(|(name, level)| {
            *name != "repeatable-read" && (history.has_invocations || level.1 < Order::RealTime)
        });
        let (strong, weak): (Vec<Level>, Vec<Level>) =
            possible.map(|(_, level)| level).partition(|level| level.0 >= Base::SnapshotIsolation);
        // Among the weak ones, the anomaly of the weakest says the most.
        strong.into_iter().chain(weak.into_iter().rev()).for_each(|level| analysis.decide(level));
        analysis
    }

    /// Begins an analysis, with only the anomalies that need no graph.
    pub(crate) fn begin(history: &'h Transactions, Level(base, order): Level, budget: &Budget) -> Self {
        let order = match order {
            Order::RealTime if !history.has_invocations && history.has_sessions => Order::Session,
            Order::RealTime if !history.has_invocations => Order::Any,
            order => order,
        };
        let (facts, level) = (Facts::of(history), Level(base, order));
        Self {
            level,
            unplaced: facts.unplaced(),
            facts,
            whole: OnceCell::new(),
            held: Vec::new(),
            has_searched: false,
            gave_up: None,
            budget: *budget,
        }
    }

    /// Whether a level holds, on the keys that can be judged.
    pub fn verdict(&self, level: Level) -> Verdict {
        match self.violation(level) {
            Some(_) => Verdict::Invalid,
            None if self.held.iter().any(|held| held.implies(level)) => Verdict::Valid,
            None => Verdict::Unknown,
        }
    }

    /// The anomalies, the simplest first: direct ones, then Adya's cycles, then those of visibility, each by their level.
    pub(crate) fn findings(&self) -> Vec<&Finding> {
        let mut findings: Vec<&Finding> = self.facts.findings.iter().collect();
        let rank = |found: &Finding| match found.evidence {
            Evidence::Direct(_) => 0,
            Evidence::Cycle(_) => 1,
            Evidence::Visibility(_) => 2,
        };
        findings.sort_by_key(|found| (rank(found), found.level.1, found.level.0));
        findings
    }

    pub(crate) fn violation(&self, level: Level) -> Option<&Finding> {
        self.findings().into_iter().find(|found| level.implies(found.level))
    }

    pub(crate) fn whole(&self) -> &(Graph, Groups<Id>) {
        self.whole.get_or_init(|| {
            let (mut edges, readers) =
                (Edges::dependencies(&self.facts, &self.unplaced), self.facts.readers());
            edges.add_anti_dependencies(&self.unplaced, &readers);
            edges.add_real_time();
            (edges.graph(), readers)
        })
    }

    pub(crate) fn visible(&self, level: Level) -> Result<Result<Graph, Finding>, &'static str> {
        Ok(Visibility::new(&self.facts, level, self.budget.memory_bytes)?.check(&self.unplaced))
    }

    pub(crate) fn search(&self, level: Level) -> Result<Vec<Id>, Stop> {
        let (graph, readers) = self.whole();
        let work = if level == self.level {
            u64::MAX
        } else {
            SIDE_WORK.0 + SIDE_WORK.1 * self.facts.history.ops.items() as u64
        };
        let limits = Limits {
            work,
            bytes: self.budget.memory_bytes,
            deadline: Instant::now().checked_add(self.budget.time),
        };
        search(&self.facts, View::new(graph, level), &self.unplaced, readers, limits)
    }

    /// In a serial order, appends that nobody has read may come in any order.
    fn needs_search(&self, base: Base) -> bool {
        (0..self.unplaced.count()).any(|key| match self.facts.history.is_list(key) {
            true => base == Base::SnapshotIsolation && self.unplaced.get(key).len() > 1,
            false => !self.unplaced.get(key).is_empty(),
        })
    }

    fn decide(&mut self, level: Level) {
        if self.verdict(level) != Verdict::Unknown {
            return;
        }
        let found = match level.0 {
            Base::MonotonicAtomicView | Base::ReadAtomic | Base::Causal => {
                self.visible(level).map(Result::err)
            }
            Base::SnapshotIsolation | Base::Serializable if self.needs_search(level.0) => {
                self.has_searched = true;
                match self.search(level) {
                    Ok(_) => Ok(None),
                    Err(Stop::Refuted(proof)) => Ok(Some(proof.into())),
                    Err(Stop::GaveUp(why)) => Err(why),
                }
            }
            _ => Ok(None),
        };
        match found {
            Ok(None) => self.held.push(level),
            Ok(Some(finding)) => self.facts.findings.push(finding),
            Err(why) if level == self.level => self.gave_up = Some(why),
            Err(_) => {}
        }
    }
}
