//! The runs of a comparison, as the source of a batch.
//!
//! A test is one seed at one point, with a run of each side, so no side is ever a run ahead. All points get a seed before any
//! gets the next, so a change in the machine's load does not look like an effect of the varied setting.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use ordalia_campaign::Row;
use ordalia_campaign::batch::{Batch, BatchJournal, Source};
use ordalia_checker::Verdict;
use ordalia_history::verdict::MetricUnit;
use ordalia_history::verdict::text::many;
use ordalia_report::TableCell;
use ordalia_runner::Observer;
use ordalia_store::record::RunDirectory;
use tokio::sync::watch;

use super::experiment::Experiment;
use super::runs::SideRun;
use super::{ComparisonDirectory, ComparisonRequest, pairwise};
use crate::Error;
use crate::resume::ResumeOptions;

/// A budget adds no seeds beyond this number, because each one stores a run of every side.
const MAX_SEQUENTIAL_SEEDS: u64 = 200;

/// The runs that a comparison has made.
pub(super) struct Measured {
    /// The rows, by seed, point and side.
    pub rows: Vec<Row>,
    /// The seeds, including any that were added.
    pub seeds: Range<u64>,
    /// Whether every planned seed has all its runs.
    pub is_complete: bool,
    pub journal: BatchJournal,
}

struct SeedSource<'a> {
    request: &'a ComparisonRequest<'a>,
    experiment: &'a Experiment,
    cells: Vec<TableCell>,
    observer: &'a dyn Observer,
    seeds: Range<u64>,
    /// The seed and the point of the next test.
    next: (u64, usize),
    running: usize,
    /// The row of each side, by seed and point.
    done: BTreeMap<(u64, usize), Vec<Row>>,
    /// The sides and verdicts of which a simulated run is stored already.
    stored: BTreeSet<(usize, Verdict)>,
}

impl ComparisonRequest<'_> {
    /// Makes the runs of these seeds, unless an earlier process has.
    pub(super) fn measure(
        &self,
        experiment: &Experiment,
        seeds: Range<u64>,
        directory: &ComparisonDirectory,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<Measured, Error> {
        let plans = experiment.plans();
        let resume =
            ResumeOptions { directory: self.results, fresh: self.fresh, is_unchanged: self.is_unchanged };
        let settings = (self.command().to_string(), &plans);
        let system = self.catalog.fingerprint(&plans);
        let (journal, earlier) =
            resume.open("compare", &settings, system, None, &|text| observer.note(text))?;
        journal.lock()?;

        let mut source = SeedSource {
            request: self,
            experiment,
            cells: experiment.cells(),
            observer,
            next: (seeds.start, 0),
            seeds: seeds.clone(),
            running: 0,
            done: BTreeMap::new(),
            stored: BTreeSet::new(),
        };
        source.restore(&earlier.rows);
        if self.warm_up.is_some() {
            self.warm_up(&experiment.groups[0], observer, interrupted)?;
        }
        let is_interrupted = &|| *interrupted.borrow();
        let batch = Batch { journal: Some(&journal), ..Batch::new(self.jobs, self.budget, is_interrupted) };
        batch.run(&mut source, |&(seed, point)| {
            self.run_sides(experiment, (seed, point), directory, observer, interrupted)
        })?;

        let planned = source.done.keys().filter(|(seed, _)| seeds.contains(seed)).count() as u64;
        let is_complete = planned == (seeds.end - seeds.start) * experiment.points.len() as u64;
        let end = source.done.last_key_value().map_or(0, |((seed, _), _)| seed + 1).max(seeds.end);
        Ok(Measured {
            rows: source.done.into_values().flatten().collect(),
            seeds: seeds.start..end,
            is_complete,
            journal,
        })
    }
}

impl SeedSource<'_> {
    /// Takes over the rows of earlier processes. If a run has been removed since, its test is run again.
    fn restore(&mut self, rows: &[Row]) {
        let sides = self.experiment.names.len();
        let is_kept = |row: &Row| {
            row.directory.iter().all(|run| RunDirectory::open(&self.request.results.join(run)).is_ok())
        };
        for of_test in rows.chunks_exact(sides).filter(|of_test| of_test.iter().all(is_kept)) {
            if let Some(cell) = self.cells.iter().position(|cell| cell.name == of_test[0].cell) {
                self.done.insert((of_test[0].seed, cell / sides), of_test.to_vec());
            }
        }
        if !self.done.is_empty() {
            let seeds = BTreeSet::from_iter(self.done.keys().map(|(seed, _)| seed)).len();
            self.observer.note(&format!("resuming after {}; --fresh starts over", many(seeds, "seed")));
        }
    }

    /// Adds seeds if the comparison is sequential and its headline metrics are undecided. Returns whether it has.
    fn add_seeds(&mut self) -> bool {
        if !self.request.is_sequential
            || self.running > 0
            || self.seeds.end - self.seeds.start >= MAX_SEQUENTIAL_SEEDS
        {
            return false;
        }
        let rows = Vec::from_iter(self.done.values().flatten());
        let undecided = pairwise::undecided(&self.experiment.names, &rows);
        if !undecided.is_empty() {
            self.observer.note(&format!("adding seeds for inconclusive metrics: {}", undecided.join(", ")));
            self.seeds.end = self.seeds.end.saturating_add(self.request.jobs as u64);
        }
        self.next.0 < self.seeds.end
    }
}

impl Source for SeedSource<'_> {
    type Test = (u64, usize);
    type Outcome = Result<Option<Vec<SideRun>>, Error>;
    type Error = Error;

    fn next(&mut self) -> Result<Option<(u64, usize)>, Error> {
        while self.next.0 < self.seeds.end || self.add_seeds() {
            let test @ (seed, point) = self.next;
            self.next =
                if point + 1 < self.experiment.points.len() { (seed, point + 1) } else { (seed + 1, 0) };
            if !self.done.contains_key(&test) {
                self.running += 1;
                return Ok(Some(test));
            }
        }
        Ok(None)
    }

    fn finish(&mut self, (seed, point): (u64, usize), outcome: Self::Outcome) -> Result<Vec<Row>, Error> {
        self.running -= 1;
        let Some(runs) = outcome? else { return Ok(Vec::new()) };
        let sides = runs.len();
        let total = (self.seeds.end - self.seeds.start).saturating_mul(self.cells.len() as u64);
        let mut rows = Vec::new();
        for (side, SideRun { mut row, unstored }) in runs.into_iter().enumerate() {
            row.cell.clone_from(&self.cells[point * sides + side].name);
            match unstored {
                None => self.observer.note(&describe(&row)),
                Some(test) if row.is_problem() && self.stored.insert((side, row.verdict)) => {
                    let Row { directory, reproduce, .. } = self.request.store(&test)?;
                    row = Row { directory, reproduce, ..row };
                }
                Some(_) => {
                    let plan = self.request.plan.with_seed(seed);
                    row.reproduce = ComparisonRequest { plan, ..*self.request }.command().to_string();
                }
            }
            self.observer.tested(&row.cell, row.verdict, (self.done.len() * sides + side + 1) as u64, total);
            rows.push(row);
        }
        self.done.insert((seed, point), rows.clone());
        Ok(rows)
    }
}

/// A line for a run that is done.
fn describe(row: &Row) -> String {
    let line = format!("seed {}, {}: {}", row.seed, row.cell, row.verdict);
    let Some(metrics) = &row.metrics else { return line };
    let p99_us = metrics.latency.map(|latency| latency.intended.unwrap_or(latency.invocation).p99_us);
    let p99 = p99_us.map_or("–".to_owned(), |us| MetricUnit::Microseconds.text(us));
    let unavailable = MetricUnit::Milliseconds.text(metrics.unavailable_ms as f64);
    format!(
        "{line}, {} ok, p99 {p99}, unavailable {unavailable}",
        MetricUnit::PerSecond.text(metrics.ok_per_s)
    )
}
