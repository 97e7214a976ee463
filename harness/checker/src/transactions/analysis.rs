//! Decides all levels, the strongest first. What holds or fails at one level decides many others.

use std::cell::OnceCell;
use std::time::Instant;

use ordalia_history::verdict::{Budget, Verdict};

use crate::transactions::cases::{Cases, LevelOutcome};
use crate::transactions::edge_kind::Kind;
use crate::transactions::facts::Facts;
use crate::transactions::finding::{Evidence, Finding, Proof};
use crate::transactions::graph::{Edges, Graph, View, cycles};
use crate::transactions::groups::Groups;
use crate::transactions::search::{Limits, Stop, search};
use crate::transactions::visibility::Visibility;
use crate::transactions::{BaseIsolationLevel, Id, Level, NONE, OrderConstraint, TransactionHistory, cursor};

/// From this number of operations on, a weak level that holds is enough. The stronger ones would take much longer.
const LARGE: usize = 250_000;
/// The work of a search for a level that nobody has asked for: a base, and more for each operation.
const SIDE_WORK: (u64, u64) = (5_000_000, 30);

const REPEATABLE_READ: Level = Level(BaseIsolationLevel::RepeatableRead, OrderConstraint::Any);

/// An analysis of which isolation levels a history satisfies.
pub struct Analysis<'h> {
    /// The level that determines the verdict.
    pub level: Level,
    pub(crate) facts: Facts<'h>,
    unplaced: OnceCell<Groups<Id>>,
    /// The whole graph, and the readers of each version.
    whole: OnceCell<(Graph, Groups<Id>)>,
    /// The same without the anti-dependencies of predicate reads and without real time, for repeatable read.
    item_graph: OnceCell<(Graph, Groups<Id>)>,
    /// The levels that hold, each with the versions that it needs for the open reads.
    pub(crate) held: Vec<(Level, Vec<Id>)>,
    /// Whether nobody has asked even for `level`.
    is_side: bool,
    /// Whether any level needed a search. It is only reported, as the detail `searched`.
    pub(crate) has_searched: bool,
    /// Why `level` is not decided.
    pub(crate) gave_up: Option<&'static str>,
    pub(crate) budget: Budget,
}

impl<'h> Analysis<'h> {
    /// Checks the given level, along with any other levels that are cheap to decide. If the history has no
    /// invocations, session order replaces real-time order. If it has no sessions either, no order is
    /// required.
    ///
    /// The budget limits only the search for unresolved version orders and the vector clocks for `causal`.
    pub fn new(history: &'h TransactionHistory, level: Level, budget: &Budget) -> Self {
        Self::begin(history, level, budget).decide_all(true)
    }

    /// Analyses a history like [`Analysis::new`], but skips the search for any level that `level` does not
    /// imply.
    pub fn up_to(history: &'h TransactionHistory, level: Level, budget: &Budget) -> Self {
        Self::begin(history, level, budget).decide_all(false)
    }

    fn decide_all(mut self, includes_stronger: bool) -> Self {
        let history = self.facts.history;
        let requested = self.level;
        if requested.0.is_of_visibility()
            && !history.has_open_reads
            && (!includes_stronger || history.ops.items() > LARGE)
            && self.violation(requested).is_none()
            && matches!(self.visible(requested), Ok(Ok(_)))
        {
            self.held.push((requested, Vec::new()));
            return self;
        }
        self.find_cycles();
        let possible = Level::ALL.into_iter().map(|(_, level)| level).filter(|level| {
            self.effective_level(*level) == *level
                && (history.has_invocations || level.1 < OrderConstraint::RealTime)
                && (includes_stronger || requested.implies(*level))
        });
        let (strong, weak): (Vec<Level>, Vec<Level>) =
            possible.partition(|level| level.0 >= BaseIsolationLevel::SnapshotIsolation);
        // Among the weak ones, the anomaly of the weakest says the most.
        for level in strong.into_iter().chain(weak.into_iter().rev()) {
            self.decide(level);
        }
        self
    }

    /// Decides only one level, and leaves out the open reads.
    pub(crate) fn for_case(
        history: &'h TransactionHistory,
        level: Level,
        budget: &Budget,
        is_side: bool,
    ) -> Self {
        let mut analysis = Self { is_side, ..Self::begin(history, level, budget) };
        if analysis.violation(level).is_none() {
            analysis.find_cycles();
        }
        if analysis.violation(level).is_none() {
            let outcome = analysis.decide_without_open_reads(level);
            analysis.record(level, outcome);
        }
        analysis
    }

    /// Begins an analysis, with only the anomalies that need no graph.
    pub(crate) fn begin(history: &'h TransactionHistory, Level(base, order): Level, budget: &Budget) -> Self {
        let order = match order {
            OrderConstraint::RealTime if !history.has_invocations && history.has_sessions => {
                OrderConstraint::Session
            }
            OrderConstraint::RealTime if !history.has_invocations => OrderConstraint::Any,
            order => order,
        };
        let facts = Facts::new(history);
        let level = effective_level(history, Level(base, order));
        Self {
            level,
            unplaced: OnceCell::new(),
            facts,
            whole: OnceCell::new(),
            item_graph: OnceCell::new(),
            held: Vec::new(),
            is_side: false,
            has_searched: false,
            gave_up: None,
            budget: *budget,
        }
    }

    pub(crate) fn effective_level(&self, level: Level) -> Level {
        effective_level(self.facts.history, level)
    }

    /// Returns whether a level holds on the keys that can be checked.
    pub fn verdict(&self, level: Level) -> Verdict {
        match self.violation(level) {
            Some(_) => Verdict::Invalid,
            None if self.held.iter().any(|(held, _)| held.implies(self.effective_level(level))) => {
                Verdict::Valid
            }
            None => Verdict::Unknown,
        }
    }

    /// Returns the anomalies, simplest first: direct anomalies, Adya's cycles, then visibility anomalies,
    /// each sorted by level.
    pub(crate) fn findings(&self) -> Vec<&Finding> {
        let mut findings: Vec<&Finding> = self.facts.findings.iter().collect();
        let rank = |finding: &Finding| match finding.evidence {
            Evidence::Direct(_) => 0,
            Evidence::Cycle(_) => 1,
            Evidence::Visibility(_) => 2,
            Evidence::Cases(..) => 3,
        };
        findings.sort_by_key(|finding| (rank(finding), finding.level.1, finding.level.0));
        findings
    }

    pub(crate) fn violation(&self, level: Level) -> Option<&Finding> {
        self.findings().into_iter().find(|finding| self.effective_level(level).implies(finding.level))
    }

    /// For each key, the versions whose place nothing shows.
    pub(crate) fn unplaced(&self) -> &Groups<Id> {
        self.unplaced.get_or_init(|| self.facts.unplaced())
    }

    /// The edges that all graphs have.
    pub(crate) fn dependencies(&self) -> Edges<'_> {
        Edges::dependencies(&self.facts, |key| self.unplaced().get(key))
    }

    pub(crate) fn whole(&self) -> &(Graph, Groups<Id>) {
        self.whole.get_or_init(|| {
            let mut edges = self.dependencies();
            let readers = self.facts.readers();
            edges.add_anti_dependencies(self.unplaced(), &readers);
            edges.add_real_time();
            (edges.graph(), readers)
        })
    }

    fn item_graph(&self) -> &(Graph, Groups<Id>) {
        self.item_graph.get_or_init(|| {
            let mut edges = self.dependencies();
            let readers = self.facts.item_readers();
            edges.add_anti_dependencies(self.unplaced(), &readers);
            (edges.graph(), readers)
        })
    }

    fn find_cycles(&mut self) {
        let found: Vec<Finding> =
            cycles(&self.whole().0).into_iter().map(|proof| self.finding(proof)).collect();
        self.facts.findings.extend(found);
    }

    /// Whether any anti-dependency in a proof involves a row that a predicate read omitted.
    pub(crate) fn has_phantom(&self, proof: &Proof) -> bool {
        let mut missed = proof.cycles().flatten().filter(|edge| edge.kind == Kind::Rw);
        self.facts.history.has_predicates()
            && missed.any(|edge| self.facts.absence(edge.from, self.versions(proof, *edge).0).is_some())
    }

    fn finding(&self, proof: Proof) -> Finding {
        let has_phantom = self.has_phantom(&proof);
        let finding = Finding::new(proof, has_phantom);
        match finding.level {
            Level(BaseIsolationLevel::Serializable, OrderConstraint::Any) if !has_phantom => {
                Finding { level: self.effective_level(REPEATABLE_READ), ..finding }
            }
            _ => finding,
        }
    }

    pub(crate) fn visible(&self, level: Level) -> Result<Result<Graph, Finding>, &'static str> {
        Ok(Visibility::new(&self.facts, level, self.budget.memory_bytes)?.check(self.dependencies()))
    }

    pub(crate) fn search(&self, level: Level) -> Result<Vec<Id>, Stop> {
        let (graph, readers) =
            if level.0 == BaseIsolationLevel::RepeatableRead { self.item_graph() } else { self.whole() };
        // Cursor stability has no anti-dependencies, except those that the chains stand for.
        let nobody = (level == cursor::LEVEL)
            .then(|| Groups::from_pairs(self.facts.versions.len(), std::iter::empty()));
        let readers = nobody.as_ref().unwrap_or(readers);
        let work = if level == self.level && !self.is_side {
            u64::MAX
        } else {
            SIDE_WORK.0 + SIDE_WORK.1 * self.facts.history.ops.items() as u64
        };
        let limits = Limits {
            work,
            bytes: self.budget.memory_bytes,
            deadline: Instant::now().checked_add(self.budget.time),
        };
        search(&self.facts, View::new(graph, level), self.unplaced(), readers, limits)
    }

    /// In a serial order, appends that nobody has read may come in any order.
    fn needs_search(&self, base: BaseIsolationLevel) -> bool {
        let has_update = |key| self.facts.version(self.facts.root(key)).child != NONE;
        let is_cursor = base == BaseIsolationLevel::CursorStability;
        let has_updates = is_cursor && self.facts.versions.iter().any(|version| version.child != NONE);
        (0..self.unplaced().count()).any(|key| {
            match (self.facts.history.is_list(key), self.unplaced().get(key).len()) {
                (true, open) => {
                    open > 1
                        && (base == BaseIsolationLevel::SnapshotIsolation || is_cursor && has_update(key))
                }
                (false, open) => open > 0 && (!is_cursor || has_updates),
            }
        })
    }

    /// Tries to decide a level and records the result, unless the results so far already imply its verdict. The level stays
    /// unknown if a search gives up, which it does early for any level but `self.level`.
    ///
    /// An open read is one that found no row or nil, where several versions explain that absence. The level is first decided
    /// without these reads. If it holds, `Cases` looks for a version for each of them with which it still holds.
    fn decide(&mut self, level: Level) {
        if self.verdict(level) != Verdict::Unknown {
            return;
        }
        let outcome = match self.decide_without_open_reads(level) {
            Ok(LevelOutcome::Holds(_)) if self.facts.history.has_open_reads => {
                self.has_searched = true;
                Cases::new(self.facts.history, level).decide(&self.budget, level != self.level)
            }
            outcome => outcome,
        };
        self.record(level, outcome);
    }

    fn record(&mut self, level: Level, outcome: Result<LevelOutcome, &'static str>) {
        match outcome {
            Ok(LevelOutcome::Holds(versions)) => self.held.push((level, versions)),
            Ok(LevelOutcome::Refuted(finding)) => self.facts.findings.push(finding),
            Err(why) if level == self.level => self.gave_up = Some(why),
            Err(_) => {}
        }
    }

    /// Decides a level that allows all cycles of the whole graph, as far as these were classified.
    fn decide_without_open_reads(&mut self, level: Level) -> Result<LevelOutcome, &'static str> {
        let direct = match level.0 {
            BaseIsolationLevel::CursorStability => cursor::violation(&self.facts),
            BaseIsolationLevel::RepeatableRead => {
                let cycle = cycles(&self.item_graph().0)
                    .into_iter()
                    .find(|proof| proof.class().1 == OrderConstraint::Any);
                cycle.map(|proof| self.refuted(level, proof))
            }
            base if base.is_of_visibility() => self.visible(level)?.err(),
            _ => None,
        };
        let may_search = level.0 == BaseIsolationLevel::CursorStability
            || level.0 >= BaseIsolationLevel::SnapshotIsolation;
        if direct.is_some() || !may_search || !self.needs_search(level.0) {
            return Ok(direct.map_or(LevelOutcome::Holds(Vec::new()), LevelOutcome::Refuted));
        }
        self.has_searched = true;
        match self.search(level) {
            Ok(_) => Ok(LevelOutcome::Holds(Vec::new())),
            Err(Stop::Refuted(proof)) => Ok(LevelOutcome::Refuted(self.refuted(level, proof))),
            Err(Stop::GaveUp(why)) => Err(why),
        }
    }

    /// The finding of a proof that was made for a level.
    fn refuted(&self, level: Level, proof: Proof) -> Finding {
        match level.0 {
            BaseIsolationLevel::CursorStability => cursor::refuted(proof),
            BaseIsolationLevel::RepeatableRead => Finding { level, ..Finding::new(proof, false) },
            _ => self.finding(proof),
        }
    }
}

/// Without predicate reads, repeatable read is serializability.
fn effective_level(history: &TransactionHistory, level: Level) -> Level {
    if level == REPEATABLE_READ && !history.has_predicates() {
        Level(BaseIsolationLevel::Serializable, OrderConstraint::Any)
    } else {
        level
    }
}
