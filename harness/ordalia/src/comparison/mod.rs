//! Compares targets, or one target with different options, under the same faults and operations.
//!
//! [`Sides`] makes the runs and compares them, [`stored`] compares stored runs. Both write a [`Directory`] with
//! `compare.json`, a page and links to the runs.

mod by;
mod conditions;
mod curves;
mod directory;
mod environment;
mod runs;
mod shards;
mod side;
mod stored;

use std::ops::Range;
use std::path::Path;
use std::time::Duration;

pub use by::By;
use conditions::Conditions;
pub use directory::Directory;
pub use environment::SimEnvironment;
use ordalia_checker::Verdict;
use ordalia_runner::Observer;
use ordalia_store::metrics::comparison::{Comparison, Entry, Unit, Unlike, compare};
use ordalia_store::metrics::metrics_of;
use ordalia_store::plan::{Command, Mode, TestPlan, span};
use ordalia_store::record::{RunDirectory, RunInfo, read_json};
pub use shards::{ComparisonSettings, MergedComparison, merge};
use side::Side;
pub use stored::stored;
use tokio::sync::watch;

use crate::Catalog;
use crate::Failure;
use crate::run::info_of;

/// The settings of a comparison, with the targets to compare.
pub struct Sides<'a> {
    /// The catalog in which the names of targets and workloads are looked up.
    pub catalog: &'a Catalog,
    /// Targets with their options, as on the command line. The others are compared with the first.
    pub sides: &'a [String],
    /// The settings that all sides share. Each seed gives one fault schedule and one sequence of operations.
    pub plan: TestPlan,
    /// The duration of a first run of each side, without faults, which does not count.
    pub warm_up: Option<Duration>,
    /// The network and the disks of simulated runs.
    pub environment: SimEnvironment,
    /// The directory for stored runs.
    pub results: &'a Path,
}

/// The runs of a comparison.
struct Runs {
    /// The names of the sides, in their order.
    names: Vec<String>,
    /// One for each side and seed.
    entries: Vec<(Entry, RunDirectory)>,
    /// Notes for the reader of the comparison.
    notes: Vec<String>,
    /// Whether some runs are missing.
    interrupted: bool,
    /// The command that repeats the comparison.
    command: String,
}

impl Sides<'_> {
    /// Lets the targets acquire what they need. Errors are reported by the comparison itself.
    pub fn prepare(&self) {
        drop(side::sides(self, 1));
    }

    /// Makes all runs and compares them. When `interrupted` becomes true, it compares the runs so far.
    ///
    /// # Errors
    /// Fails if a side is not a valid target, if the sides do not support the same faults, or if a run cannot be made.
    pub fn compare(
        &self,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<(Comparison, Directory), Failure> {
        let (sides, notes) = side::sides(self, 2)?;
        let conditions = Conditions::new(self.catalog, self.plan.clone(), &sides, notes)?;
        for note in &conditions.notes {
            observer.note(note);
        }
        let directory = Directory::create(self.results)?;
        let mut later = Command::new([self.catalog.program(), "compare"]);
        later.flag_if("--results", (self.results != Path::new("results")).then(|| self.results.display()));
        later.flag("--runs", directory.links().display());
        observer.note(&format!("if this is cut off, make the page of the finished runs with: {later}/*"));
        if self.warm_up.is_some() {
            self.warm_up(&sides, &conditions, observer, interrupted)?;
        }
        let seeds = self.plan.seeds.range().unwrap_or_default();
        let runs = self.make_runs(&sides, &conditions, (&directory, ""), &seeds, observer, interrupted)?;
        let directories: Vec<RunDirectory> = runs.entries.iter().map(|(_, run)| run.clone()).collect();
        let comparison = runs.compare(&directory, self.results, Verdict::Valid)?;
        // All commands can read compressed histories.
        for run in &directories {
            run.compress().map(drop)?;
        }
        Ok((comparison, directory))
    }

    /// Makes the runs of the seeds in `range`: for each seed one run of each side. Each seed starts with another side. The names of the
    /// stored schedules begin with `prefix`.
    fn make_runs(
        &self,
        sides: &[Side],
        conditions: &Conditions,
        (directory, prefix): (&Directory, &str),
        range: &Range<u64>,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<Runs, Failure> {
        let mut entries = Vec::new();
        let seeds = self.plan.seeds.iter().enumerate().filter(|(_, seed)| range.contains(seed));
        let count = self.plan.seeds.len().min(range.end - range.start);
        for (at, (position, seed)) in seeds.enumerate() {
            let schedule = conditions.schedule(seed)?;
            let path = directory.keep_schedule(&format!("{prefix}{seed}"), &schedule)?;
            let mut of_seed = Vec::new();
            for turn in 0..sides.len() {
                let number = (position + turn) % sides.len();
                let side = &sides[number];
                observer.note(&format!("seed {seed} ({} of {count}), {}", at + 1, side.name));
                let run = match self.plan.mode {
                    Mode::Sim => {
                        self.store(&self.simulated_test(side, &sides[0], conditions, seed, &schedule)?)?
                    }
                    Mode::Real => self.real(side, conditions, seed, &path, observer, interrupted)?,
                };
                // A run that was interrupted cannot be compared.
                if *interrupted.borrow() {
                    break;
                }
                let entry = entry(number, info_of(&run)?, &run, directory.relative(&run))?;
                observer.note(&line(&side.name, seed, &entry));
                let done = at * sides.len() + turn + 1;
                let all = count.saturating_mul(sides.len() as u64);
                observer.tested(&side.name, entry.verdict.valid, done as u64, all);
                of_seed.push((entry, run));
            }
            if *interrupted.borrow() {
                break;
            }
            if prefix.is_empty() {
                for (entry, run) in &of_seed {
                    directory.link(entry.side, seed, run)?;
                }
            }
            entries.append(&mut of_seed);
        }
        let names = sides.iter().map(|side| side.name.clone()).collect();
        let notes = conditions.notes.clone();
        let interrupted = *interrupted.borrow();
        Ok(Runs { names, entries, notes, interrupted, command: self.command().to_string() })
    }

    /// The command that repeats the comparison.
    fn command(&self) -> Command {
        let mut command = Command::new([self.catalog.program(), "compare"]);
        for side in self.sides {
            command.word(side);
        }
        let seeds = self.plan.seeds.range().unwrap_or_default();
        command.flag("--seeds", format!("{}..{}", seeds.start, seeds.end));
        self.plan.write_settings(&mut command);
        command.flag_if("--warm-up", self.warm_up.map(span::text));
        if self.plan.mode == Mode::Sim {
            command.word("--sim");
            let is_default = self.environment == SimEnvironment::default();
            command.flag_if("--environment", (!is_default).then_some(self.environment));
        }
        command
    }
}

/// The entry of a stored run with a verdict. `directory` is its path in `compare.json`.
fn entry(side: usize, info: RunInfo, run: &RunDirectory, directory: String) -> Result<Entry, Failure> {
    Ok(Entry {
        side,
        info,
        schedule: read_json(&run.schedule(), "a fault schedule")?,
        verdict: read_json(&run.verdict(), "a verdict")?,
        metrics: metrics_of(run)?,
        directory,
    })
}

/// A line for a run that is done.
fn line(side: &str, seed: u64, entry: &Entry) -> String {
    let metrics = &entry.metrics;
    let p99 = metrics.latency.map_or("–".to_owned(), |all| Unit::Microseconds.text(all.invocation.p99_us));
    let unavailable = Unit::Milliseconds.text(metrics.unavailable_ms as f64);
    let verdict = entry.verdict.valid;
    let ok = Unit::PerSecond.text(metrics.ok_per_s);
    format!("seed {seed}, {side}: {verdict}, {ok} ok, p99 {p99}, unavailable {unavailable}")
}

impl Runs {
    /// Compares the sides, and writes `compare.json` and the page. The verdict is at least `least`.
    fn compare(self, directory: &Directory, results: &Path, least: Verdict) -> Result<Comparison, Failure> {
        let Runs { names, entries, mut notes, interrupted, command } = self;
        if entries.is_empty() {
            let why = "nothing to compare: interrupted before every side had a run";
            return Err(anyhow::anyhow!(why).into());
        }
        let (entries, runs): (Vec<Entry>, Vec<RunDirectory>) = entries.into_iter().unzip();
        let sides_and_seeds = entries.iter().map(|entry| (entry.side, entry.info.seed)).collect::<Vec<_>>();
        // Runs that cannot be compared are wrong usage.
        let refused = |unlike: Unlike| Failure::usage(unlike.to_string());
        let mut comparison = compare(&names, entries).map_err(refused)?;
        comparison.verdict = comparison.verdict.max(least);
        if interrupted {
            notes.push("Interrupted: only seeds with a run of every side are compared.".to_owned());
            comparison.verdict = comparison.verdict.max(Verdict::Unknown);
        }
        notes.append(&mut comparison.notes);
        comparison.notes = notes;
        comparison.made = ordalia_store::record::time_text();
        comparison.command = command;
        directory.write(&comparison, &sides_and_seeds.into_iter().zip(runs).collect::<Vec<_>>())?;
        directory.point_latest(results)?;
        Ok(comparison)
    }
}
