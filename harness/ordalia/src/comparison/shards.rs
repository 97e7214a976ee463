//! The shards of a comparison. All runs of a seed are made by one shard, so each pair is measured on one machine. The page plots
//! every run, so valid runs are uploaded too.

use std::collections::BTreeMap;
use std::path::Path;

use ordalia_campaign::shard::{Attempt, MergedResults, MissingResults, Shards, TestResult};
use ordalia_checker::Verdict;
use ordalia_runner::Observer;
use ordalia_store::metrics::comparison::{Comparison, ComparisonInput};
use ordalia_store::plan::{Seeds, TestPlan};
use ordalia_store::record::RunDirectory;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::conditions::Conditions;
use super::seeds::Step;
use super::{ComparisonDirectory, ComparisonRequest, ComparisonSettings, Runs, entry, side};
use crate::run::info_of;
use crate::shard::{
    Assignment, NoteCallback, Outcome, PublishedShard, ShardSetDefinition, ShardedBatch, Worker, as_failure,
    import, note_attempts, replace_command,
};
use crate::{Catalog, Error};

/// The runs of one seed.
#[derive(Serialize, Deserialize)]
struct Pair {
    seed: u64,
    /// The worst verdict of the runs.
    verdict: Verdict,
    /// The directory of the run of each side.
    runs: Vec<String>,
}

impl TestResult for Pair {
    type Id = u64;

    fn id(&self) -> u64 {
        self.seed
    }

    fn verdict(&self) -> Verdict {
        self.verdict
    }
}

/// What a shard records beside its pairs: the notes for the reader.
type Notes = Vec<String>;

impl ComparisonRequest<'_> {
    /// Defines `shards` shards of this comparison.
    ///
    /// # Errors
    /// Fails if the sides cannot be compared, or if this executable cannot be read.
    pub fn definition(&self, shards: u32) -> Result<ShardSetDefinition, Error> {
        let (sides, notes) = side::sides(self, 2)?;
        let conditions = Conditions::new(self.catalog, &self.plan, &sides, notes)?;
        let settings = ComparisonSettings {
            sides: sides.iter().map(|side| side.name.clone()).collect(),
            plan: TestPlan { seeds: Seeds::default(), ..conditions.plan },
            seeds: self.plan.seeds.range().unwrap_or_default(),
            command: self.command().to_string(),
        };
        let plans: Vec<TestPlan> = sides.iter().map(|side| side.plan(&settings.plan)).collect();
        ShardSetDefinition::new(
            ShardedBatch::Comparison(Box::new(settings)),
            shards,
            &plans,
            self.catalog.fingerprint(&plans),
        )
    }

    /// Makes the runs of one shard, and publishes them. When `interrupted` becomes true, it publishes the complete pairs so far.
    ///
    /// # Errors
    /// Fails for the same reasons as [`ComparisonRequest::compare`], or if the results cannot be published.
    pub fn run_shard(
        &self,
        assignment: &Assignment,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<PublishedShard, Error> {
        let (sides, notes) = side::sides(self, 2)?;
        let conditions = Conditions::new(self.catalog, &self.plan, &sides, notes)?;
        for note in &conditions.notes {
            observer.note(note);
        }
        let own = assignment.shard.part(&self.plan.seeds.range().unwrap_or_default());
        let worker = Worker::begin(assignment, self.definition(assignment.shard.count())?)?;
        let work = worker.directory();
        let here = ComparisonRequest {
            plan: self.plan.clone(),
            results: &work,
            is_unchanged: assignment.is_unchanged,
            ..*self
        };
        // The journal is removed with the work directory.
        let mut progress = here.open_progress(&sides, &conditions, None, observer)?;
        if self.warm_up.is_some() {
            here.warm_up(&sides, &conditions, observer, interrupted)?;
        }
        let step = Step { value: None, sides, conditions };
        let directory = ComparisonDirectory::create(&work)?;
        let runs = here.make_runs(&step, own.clone(), &directory, &mut progress, observer, interrupted)?;
        for (_, run) in &runs.entries {
            run.compress().map(drop)?;
        }
        let pairs = pairs(runs.entries, &work);
        let outcome = Outcome {
            totals: runs.notes,
            tests: &pairs,
            planned: own.end - own.start,
            runs: pairs.iter().flat_map(|pair| &pair.runs).map(String::as_str).collect(),
            interrupted: runs.interrupted,
        };
        worker.publish(&outcome, &|text| observer.note(text))
    }
}

fn pairs(mut entries: Vec<(ComparisonInput, RunDirectory)>, work: &Path) -> Vec<Pair> {
    entries.sort_by_key(|(entry, _)| entry.side);
    let mut pairs = BTreeMap::new();
    for (entry, run) in entries {
        let seed = entry.info.seed;
        let verdict = entry.verdict.valid;
        let pair = pairs.entry(seed).or_insert(Pair { seed, verdict, runs: Vec::new() });
        pair.verdict = pair.verdict.max(verdict);
        pair.runs.push(run.root().strip_prefix(work).unwrap_or(run.root()).display().to_string());
    }
    pairs.into_values().collect()
}

/// The result of merging the shards of a comparison.
pub enum MergedComparison {
    /// The comparison of the available pairs. Its notes list what is missing.
    Compared(Box<Comparison>, ComparisonDirectory),
    /// No pair can be compared.
    Nothing {
        /// Invalid if any shard is invalid, and unknown otherwise.
        verdict: Verdict,
        /// What is missing.
        gaps: Vec<MissingResults>,
    },
}

/// Merges the shards of a comparison, and stores its runs and its page in `results`.
///
/// # Errors
/// Fails if the shards do not belong together, or if the page cannot be written.
pub fn merge(
    catalog: &Catalog,
    shards: &Shards,
    settings: &ComparisonSettings,
    results: &Path,
    note: NoteCallback<'_>,
) -> Result<MergedComparison, Error> {
    let ComparisonSettings { sides, seeds, command, .. } = settings.clone();
    let merged: MergedResults<Notes, Pair> = shards
        .merge(|shard, pair: &Pair| shard.part(&seeds).contains(&pair.seed) && pair.runs.len() == sides.len())
        .map_err(as_failure)?;
    note_attempts(&merged, note);
    let MergedResults { attempts, tests, mut gaps, .. } = merged;
    let mut runs = Vec::new();
    for (attempt, pair) in tests.iter().map(|(attempt, pair)| (&attempts[*attempt], pair)) {
        match import_pair(catalog, attempt, pair, results) {
            Ok(of_pair) => runs.extend(of_pair.into_iter().enumerate()),
            Err(failure) => {
                let why = format!("the runs for seed {} ({}): {failure}", pair.seed, pair.verdict);
                gaps.push(MissingResults::Damaged { address: attempt.set.address(), why });
            }
        }
    }
    // A violation counts even if the files of its run are lost.
    let is_whole = gaps.is_empty() && tests.len() as u64 == seeds.end.saturating_sub(seeds.start);
    let min_verdict = if is_whole { Verdict::Valid } else { Verdict::Unknown };
    let verdict = tests.iter().map(|(_, pair)| pair.verdict).fold(min_verdict, Verdict::max);
    if runs.is_empty() {
        return Ok(MergedComparison::Nothing { verdict: verdict.max(Verdict::Unknown), gaps });
    }
    let directory = ComparisonDirectory::create(results)?;
    let with_entry = |(side, run): (usize, RunDirectory)| {
        Ok((entry(side, info_of(&run)?, &run, directory.relative(&run))?, run))
    };
    let entries = runs.into_iter().map(with_entry).collect::<Result<_, Error>>()?;
    let runs = Runs { names: sides, entries, notes: notes(&attempts, &gaps), interrupted: false, command };
    Ok(MergedComparison::Compared(Box::new(runs.compare(&directory, results, verdict)?), directory))
}

fn import_pair(
    catalog: &Catalog,
    attempt: &Attempt<Notes>,
    pair: &Pair,
    results: &Path,
) -> Result<Vec<RunDirectory>, Error> {
    let copy = |run: &String| {
        let run = RunDirectory::open(&results.join(import(attempt, run, results)?))?;
        replace_command(catalog, &run).map(|()| run)
    };
    pair.runs.iter().map(copy).collect()
}

/// The notes of all shards, each once, and then the gaps.
fn notes(attempts: &[Attempt<Notes>], gaps: &[MissingResults]) -> Notes {
    let mut notes = Notes::new();
    for note in attempts.iter().flat_map(|attempt| &attempt.header.totals) {
        if !notes.contains(note) {
            notes.push(note.clone());
        }
    }
    notes.into_iter().chain(gaps.iter().map(|gap| format!("Incomplete: {gap}."))).collect()
}
