//! Decides a level when several versions explain why a read did not find a row.
//!
//! The level holds if it holds for some choice of these versions. The search leaves all such reads out, finds an execution of the
//! rest, and chooses the versions that are current there. If that fails, it tries each version for one read that does not fit.
//! A refutation that also holds without the last choice saves the other versions of that choice (backjumping).

use std::time::Instant;

use ordalia_history::verdict::text::many;
use ordalia_history::verdict::{Budget, Verdict};

use super::claim::{Claim, Node};
use super::finding::{Case, Evidence, Finding, Subject};
use super::history::{Access, Op};
use super::{Analysis, BaseIsolationLevel, Id, Level, TransactionHistory};

/// The maximum number of reads chosen at a time, which bounds the recursion depth.
const DEEPEST: usize = 1_000;
/// The operations that may be analysed for a level that nobody has asked for, and what an analysis costs beyond its operations.
const SIDE_WORK: usize = 500_000;
const OVERHEAD: usize = 50;
/// The maximum number of cases per sentence.
const MAX_SHOWN: usize = 4;
const TOO_MANY: &str = "too many reads could have seen any of several versions of an absent row; use fewer writes per \
     key, or raise the time limit";

/// A read whose version is open.
#[derive(Clone, Copy)]
struct Read {
    txn: Id,
    at: usize,
    key: Id,
    query: Id,
}

/// Whether a level holds.
pub(crate) enum LevelOutcome {
    /// It does with these versions for the open reads, in their order.
    Holds(Vec<Id>),
    Refuted(Finding),
}

/// Why no choice below some point works.
#[derive(Default)]
struct Refutation {
    nodes: Vec<Node>,
    /// The findings of the leaves.
    leaves: Vec<Leaf>,
}

struct Leaf {
    name: String,
    level: Level,
    sentence: String,
    txns: Vec<Id>,
    /// The choices that lead to the leaf, the last one first.
    choices: Vec<(Read, Id)>,
}

enum Outcome {
    Holds(Vec<Id>),
    Refuted(Refutation),
    /// The versions of this read must be tried, in this order.
    Split(Read, Vec<Id>),
}

/// A copy of a history in which versions are chosen.
pub(crate) struct Cases {
    history: TransactionHistory,
    reads: Vec<Read>,
    level: Level,
}

/// What a search may still spend.
struct Allowance {
    budget: Budget,
    begun: Instant,
    /// The operations that may still be analysed; `None` if only the time counts.
    work: Option<usize>,
}

impl Cases {
    pub fn new(history: &TransactionHistory, level: Level) -> Self {
        let reads = (0..history.count()).flat_map(|txn| {
            history.ops.get(txn).iter().enumerate().filter_map(move |(at, op)| match op.kind {
                Access::Open(query) => Some(Read { txn, at, key: op.key, query }),
                _ => None,
            })
        });
        Self { history: history.clone(), reads: reads.collect(), level }
    }

    /// Decides the level. With `is_side`, nobody has asked for it, and the search gives up early.
    pub(crate) fn decide(mut self, budget: &Budget, is_side: bool) -> Result<LevelOutcome, &'static str> {
        let mut allowance =
            Allowance { budget: *budget, begun: Instant::now(), work: is_side.then_some(SIDE_WORK) };
        Ok(match self.solve(0, &mut allowance)? {
            Ok(versions) => LevelOutcome::Holds(versions),
            Err(refutation) => LevelOutcome::Refuted(self.finding(refutation)),
        })
    }

    /// The history with these versions for its open reads; `None` unless each read has one that explains it.
    pub fn chosen(mut self, versions: &[Id]) -> Option<TransactionHistory> {
        let reads = std::mem::take(&mut self.reads);
        for (read, version) in reads.iter().zip(versions) {
            if !self.versions(*read).contains(version) {
                return None;
            }
            self.choose(*read, Some(*version));
        }
        self.history.has_open_reads = false;
        (reads.len() == versions.len()).then_some(self.history)
    }

    /// Checks that a refutation covers all versions of the reads that it splits, and that each of its claims holds.
    pub(crate) fn verify(&mut self, nodes: &[Node]) -> Result<(), String> {
        // For each split, the versions that are still to be refuted after the current one.
        let mut splits: Vec<(Read, std::vec::IntoIter<Id>)> = Vec::new();
        let mut nodes = nodes.iter();
        let verified = loop {
            match nodes.next() {
                None => break Err("a case is missing".to_owned()),
                Some(&Node::Split(txn, at)) => {
                    match self.open_reads().find(|read| (read.txn, read.at) == (txn, at)) {
                        Some(read) => splits.push((read, self.versions(read).into_iter())),
                        None => break Err("a case does not refer to an ambiguous read".to_owned()),
                    }
                }
                Some(Node::Leaf(claim)) => {
                    if let Err(why) =
                        Analysis::begin(&self.history, self.level, &Budget::default()).verify_violation(claim)
                    {
                        break Err(why);
                    }
                }
            }
            while let Some((read, _)) = splits.pop_if(|(_, versions)| versions.len() == 0) {
                self.choose(read, None);
            }
            let Some((read, versions)) = splits.last_mut() else { break Ok(()) };
            self.choose(*read, versions.next());
        };
        for (read, _) in splits {
            self.choose(read, None);
        }
        verified
    }

    fn op(&self, read: Read) -> Op {
        self.history.ops.get(read.txn)[read.at]
    }

    fn open_reads(&self) -> impl Iterator<Item = Read> {
        self.reads.iter().copied().filter(|read| matches!(self.op(*read).kind, Access::Open(_)))
    }

    fn versions(&self, read: Read) -> Vec<Id> {
        self.history.explanations(read.txn, read.key, read.query).collect()
    }

    fn choose(&mut self, read: Read, version: Option<Id>) {
        let kind =
            if version.is_some() { Access::for_absent_row(read.query) } else { Access::Open(read.query) };
        let version = version.unwrap_or(self.history.key(read.key).initial);
        self.history.ops.get_mut(read.txn)[read.at] = Op { version, key: read.key, kind };
    }

    fn solve(
        &mut self,
        depth: usize,
        allowance: &mut Allowance,
    ) -> Result<Result<Vec<Id>, Refutation>, &'static str> {
        let (read, versions) = match self.examine(allowance)? {
            Outcome::Holds(versions) => return Ok(Ok(versions)),
            Outcome::Refuted(refutation) => return Ok(Err(refutation)),
            Outcome::Split(..) if depth == DEEPEST => return Err(TOO_MANY),
            Outcome::Split(read, versions) => (read, versions),
        };
        let mut refutations = Vec::new();
        for version in versions {
            self.choose(read, Some(version));
            let solved = self.solve(depth + 1, allowance)?;
            self.choose(read, None);
            let Err(refutation) = solved else { return Ok(solved) };
            allowance.charge(&self.history, refutation.leaves.len())?;
            if refutation.nodes.len() > 1 && self.verify(&refutation.nodes).is_ok() {
                return Ok(Err(refutation));
            }
            refutations.push((version, refutation));
        }
        Ok(Err(Refutation::join(read, refutations)))
    }

    /// Analyses the history with the current choices, and then with a guess for all other reads.
    fn examine(&mut self, allowance: &mut Allowance) -> Result<Outcome, &'static str> {
        let analysis = allowance.analyse(&self.history, self.level)?;
        if let Some(finding) = analysis.violation(self.level) {
            return Ok(Outcome::Refuted(Refutation::from_finding(&analysis, finding)));
        }
        let execution = analysis.execution().ok_or(TOO_MANY)?;
        let guesses = self.guess(&analysis, &execution);
        let outdated = guesses.iter().find(|guess| !guess.is_current).map(|guess| guess.read);
        let needs_current = self.level.0 == BaseIsolationLevel::SnapshotIsolation
            || self.level.0 == BaseIsolationLevel::Serializable;
        let mut suspects = Vec::new();
        if outdated.is_none() || !needs_current {
            for guess in &guesses {
                self.choose(guess.read, Some(guess.version));
            }
            let analysis = allowance.analyse(&self.history, self.level)?;
            let Some(finding) = analysis.violation(self.level) else {
                return Ok(Outcome::Holds(self.reads.iter().map(|read| self.op(*read).version).collect()));
            };
            suspects = analysis.involved(finding);
            for guess in &guesses {
                self.choose(guess.read, None);
            }
        }
        let rank = |guess: &&Guess| (suspects.binary_search(&guess.read.txn).is_err(), guess.is_current);
        let guess = guesses.iter().min_by_key(rank).ok_or(TOO_MANY)?;
        // Transactions are numbered in the order of their completion, so near writers are the likely ones.
        let mut versions = self.versions(guess.read);
        let distance =
            |version: &Id| self.history.writer(*version).wrapping_add(1).abs_diff(guess.read.txn + 1);
        versions.sort_by_key(distance);
        Ok(Outcome::Split(guess.read, versions))
    }

    /// For each open read, the last version that explains it and is committed when its transaction starts in an execution.
    fn guess(&self, analysis: &Analysis<'_>, execution: &[Id]) -> Vec<Guess> {
        let history = &self.history;
        let mut committed: Vec<Vec<Id>> = history.keys.iter().map(|key| vec![key.initial]).collect();
        let mut has_started = vec![false; history.txns.len()];
        let mut guesses = Vec::new();
        for &txn in execution {
            if std::mem::replace(&mut has_started[txn as usize], true) {
                for (key, version) in analysis.facts.writes.get(txn) {
                    committed[*key as usize].push(*version);
                }
                continue;
            }
            for (at, op) in history.ops.get(txn).iter().enumerate() {
                let Access::Open(query) = op.kind else { continue };
                let read = Read { txn, at, key: op.key, query };
                let versions = &committed[op.key as usize];
                let explains =
                    |version: &Id| history.matches(history.predicate(query), *version) == Some(false);
                let last = versions.iter().copied().rfind(explains);
                let version = last.or_else(|| history.explanations(txn, op.key, query).next());
                guesses.extend(version.map(|version| Guess {
                    read,
                    version,
                    is_current: versions.last() == Some(&version),
                }));
            }
        }
        guesses
    }

    /// The finding has the name of the mildest case, and the weakest level that forbids all of them.
    fn finding(&self, Refutation { nodes, leaves }: Refutation) -> Finding {
        let forbids_all = |level: &Level| leaves.iter().all(|leaf| level.implies(leaf.level));
        let weaker =
            Level::ALL.into_iter().map(|(_, level)| level).filter(|level| self.level.implies(*level));
        let level = weaker.rev().find(forbids_all).unwrap_or(self.level);
        let name =
            leaves.iter().max_by_key(|leaf| leaf.level).map(|leaf| leaf.name.clone()).unwrap_or_default();
        let mut sentences = vec![
            "several versions could explain why a row was not found, but each leads to an anomaly".to_owned(),
        ];
        for leaf in leaves.iter().take(MAX_SHOWN) {
            let choices: Vec<String> =
                leaf.choices.iter().rev().map(|(read, version)| self.describe(*read, *version)).collect();
            sentences.push(format!(
                "If {}, there is {}: {}",
                choices.join(" and "),
                leaf.name,
                leaf.sentence
            ));
        }
        sentences.extend(
            (leaves.len() > MAX_SHOWN)
                .then(|| format!("--certificate writes all {}", many(leaves.len(), "case"))),
        );
        let first = leaves.iter().find_map(|leaf| leaf.choices.last());
        let subject = first.map_or(Subject::key(super::NONE), |(read, _)| Subject {
            wrong: read.txn,
            ..Subject::key(read.key)
        });
        let txns = leaves.iter().flat_map(|leaf| &leaf.txns).copied().collect();
        let case = Case { sentence: sentences.join(". "), txns, subject };
        Finding { name, level, evidence: Evidence::Cases(case, nodes) }
    }

    fn describe(&self, read: Read, version: Id) -> String {
        let history = &self.history;
        let state = match history.value(version) {
            _ if history.is_initial(version) => "in its initial state".to_owned(),
            serde_json::Value::Null => format!("after {} deleted it", history.name(history.writer(version))),
            _ => format!("with the value {}", history.text(version)),
        };
        format!("{} saw key {} {state}", history.name(read.txn), history.key_name(read.key))
    }
}

struct Guess {
    read: Read,
    version: Id,
    /// Whether no later version is committed when the transaction starts.
    is_current: bool,
}

impl Refutation {
    fn from_finding(analysis: &Analysis<'_>, finding: &Finding) -> Self {
        let leaf = Leaf {
            name: finding.name.clone(),
            level: finding.level,
            sentence: analysis.explain(finding).sentence,
            txns: analysis.involved(finding),
            choices: Vec::new(),
        };
        Self { nodes: vec![Node::Leaf(Claim::new(finding))], leaves: vec![leaf] }
    }

    /// Joins the refutations of all versions of a read.
    fn join(read: Read, mut refutations: Vec<(Id, Self)>) -> Self {
        refutations.sort_by_key(|(version, _)| *version);
        let mut joined = Self { nodes: vec![Node::Split(read.txn, read.at)], leaves: Vec::new() };
        for (version, Self { nodes, mut leaves }) in refutations {
            for leaf in &mut leaves {
                leaf.choices.push((read, version));
            }
            joined.nodes.extend(nodes);
            joined.leaves.extend(leaves);
        }
        joined
    }
}

impl Allowance {
    /// Charges the work of `passes` passes over a history. Fails if the work or the time is used up.
    fn charge(&mut self, history: &TransactionHistory, passes: usize) -> Result<(), &'static str> {
        if let Some(work) = &mut self.work {
            *work = work.checked_sub(passes * (history.ops.items() + OVERHEAD)).ok_or(TOO_MANY)?;
        }
        if self.begun.elapsed() < self.budget.time { Ok(()) } else { Err(TOO_MANY) }
    }

    /// An analysis that has decided the level without the reads that are still open.
    fn analyse<'h>(
        &mut self,
        history: &'h TransactionHistory,
        level: Level,
    ) -> Result<Analysis<'h>, &'static str> {
        self.charge(history, 1)?;
        let budget = Budget { time: self.budget.time.saturating_sub(self.begun.elapsed()), ..self.budget };
        let analysis = Analysis::for_case(history, level, &budget, self.work.is_some());
        match analysis.verdict(level) {
            Verdict::Unknown => Err(analysis.gave_up.unwrap_or(TOO_MANY)),
            _ => Ok(analysis),
        }
    }
}
