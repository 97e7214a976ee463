//! The shards of a comparison. All runs of a seed are made by one shard, so each pair is measured on one machine. The page plots
//! every run, so valid runs are uploaded too.

use std::collections::BTreeMap;
use std::path::Path;

use ordalia_campaign::Row;
use ordalia_campaign::shard::{Attempt, MergedResults, MissingResults, Shards};
use ordalia_checker::Verdict;
use ordalia_runner::Observer;
use ordalia_store::metrics::comparison::{Comparison, Design};
use ordalia_store::plan::{Seeds, TestPlan};
use ordalia_store::record::RunDirectory;
use tokio::sync::watch;

use super::experiment::Experiment;
use super::pairwise::Runs;
use super::{Compared, ComparisonDirectory, ComparisonRequest, ComparisonSettings};
use crate::run::info_of;
use crate::shard::{
    Assignment, NoteCallback, Outcome, PublishedShard, ShardSetDefinition, ShardedBatch, Worker, import_runs,
    merge_shards, replace_command,
};
use crate::{Catalog, Error};

/// What a shard records beside its rows: the notes for the reader.
type Notes = Vec<String>;

impl ComparisonRequest<'_> {
    /// Defines `shards` shards of this comparison.
    ///
    /// # Errors
    /// Fails if the sides cannot be compared, or if this executable cannot be read.
    pub fn definition(&self, shards: u32) -> Result<ShardSetDefinition, Error> {
        let experiment = Experiment::new(self, 2)?;
        let settings = ComparisonSettings {
            sides: experiment.names.clone(),
            plan: TestPlan { seeds: Seeds::default(), ..experiment.groups[0].conditions.plan.clone() },
            seeds: self.plan.seeds.range().unwrap_or_default(),
            command: self.command().to_string(),
        };
        let plans = experiment.plans();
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
        let experiment = Experiment::new(self, 2)?;
        for note in &experiment.notes {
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
        let planned = (own.end - own.start) * experiment.names.len() as u64;
        let measured =
            here.measure(&experiment, own, &ComparisonDirectory::create(&work)?, observer, interrupted)?;
        let outcome = Outcome {
            totals: experiment.notes,
            tests: &measured.rows,
            planned,
            interrupted: !measured.is_complete,
        };
        worker.publish(&outcome, &|text| observer.note(text))
    }
}

/// The result of merging the shards of a comparison.
pub enum MergedComparison {
    /// The comparison of the available pairs. Its notes list what is missing.
    Compared(Box<Compared<Comparison>>),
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
    let mut merged: MergedResults<Notes, Row> = merge_shards(
        shards,
        |shard, row| shard.part(&seeds).contains(&row.seed) && sides.contains(&row.cell),
        note,
    )?;
    let failures = import_runs(&mut merged, results, |_| true, |run| replace_command(catalog, run));
    let MergedResults { attempts, tests, mut gaps, .. } = merged;
    gaps.extend(
        failures.into_iter().map(|why| MissingResults::Damaged { address: shards.first().address(), why }),
    );

    // A violation counts even if the files of its run are lost.
    let is_whole =
        gaps.is_empty() && tests.len() as u64 == seeds.end.saturating_sub(seeds.start) * sides.len() as u64;
    let problems = tests.iter().filter(|(_, row)| row.is_problem()).map(|(_, row)| row.verdict);
    let min_verdict = problems.fold(if is_whole { Verdict::Valid } else { Verdict::Unknown }, Verdict::max);

    let mut by_seed = BTreeMap::<u64, Vec<Row>>::new();
    for (_, row) in tests {
        if let Some(run) = &row.directory {
            let reproduce = info_of(&RunDirectory::open(&results.join(run))?)?.command;
            by_seed.entry(row.seed).or_default().push(Row { reproduce, ..row });
        }
    }
    let rows = Vec::from_iter(by_seed.into_values().filter(|rows| rows.len() == sides.len()).flatten());
    if rows.is_empty() {
        return Ok(MergedComparison::Nothing { verdict: min_verdict.max(Verdict::Unknown), gaps });
    }
    let runs = Runs {
        names: sides,
        rows,
        notes: notes(&attempts, &gaps),
        command,
        design: Design::Fixed,
        min_verdict,
    };
    Ok(MergedComparison::Compared(Box::new(runs.compare(ComparisonDirectory::create(results)?, results)?)))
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
