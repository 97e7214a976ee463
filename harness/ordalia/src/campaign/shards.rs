//! The shards of a campaign or of a gate.

use std::collections::BTreeMap;
use std::path::Path;

use ordalia_campaign::gate::Baseline;
use ordalia_campaign::shard::{Attempt, MergedResults, Shards};
use ordalia_campaign::{
    CampaignDirectory, CampaignObserver, CampaignOutcome, CampaignRunner, CampaignSettings,
    CampaignStopReason, JobSummary, Plan, PlanRecord, Results, ShardAllocation, Summary,
    UnreachedCoveragePoints,
};
use ordalia_checker::Verdict;
use ordalia_history::verdict::text::many;
use ordalia_store::record::{ConfinedPath, DirectoryLock, RunDirectory, time_stamp};
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::executor::{KEPT_PER_CELL, LocalExecutor};
use super::{Campaign, resume_journal};
use crate::run::SimTest;
use crate::shard::{
    NoteCallback, Outcome, PublishedShard, ShardSetDefinition, ShardedBatch, Worker, as_failure, import,
    note_attempts, replace_command,
};
use crate::{Catalog, Error};

/// What a shard records beside the rows of its jobs.
#[derive(Serialize, Deserialize)]
struct Totals {
    ended: CampaignStopReason,
    not_reached: UnreachedCoveragePoints,
    machine: Option<String>,
}

impl Campaign<'_> {
    /// Defines `shards` shards of this campaign.
    ///
    /// # Errors
    /// Fails if this executable cannot be read.
    pub fn definition(&self, shards: u32) -> Result<ShardSetDefinition, Error> {
        self.define(shards, ShardedBatch::Campaign)
    }

    /// Defines `shards` shards of a gate that compares this campaign with a baseline.
    ///
    /// # Errors
    /// Fails if this executable cannot be read.
    pub fn gate_definition(
        &self,
        shards: u32,
        baseline: &Baseline,
        any_machine: bool,
    ) -> Result<ShardSetDefinition, Error> {
        self.define(shards, |campaign| ShardedBatch::Gate {
            campaign,
            baseline: baseline.clone(),
            any_machine,
        })
    }

    fn define(
        &self,
        shards: u32,
        tests: impl FnOnce(CampaignSettings) -> ShardedBatch,
    ) -> Result<ShardSetDefinition, Error> {
        let tests = tests(CampaignSettings::new(self.plan, self.check_time, self.check_memory));
        let plans = self.plan.cells.iter().map(|cell| &cell.plan);
        Ok(ShardSetDefinition::new(tests, shards, plans, self.fingerprint())?.with_campaign_file(self.text))
    }

    /// Runs jobs in a worker's directory, skipping any already in this round's journal. [`Campaign::order`]
    /// must contain only jobs from the worker's shard. Stops cleanly when `interrupted` becomes true.
    ///
    /// # Errors
    /// Fails if the journal cannot be written.
    pub fn run_shard(
        &self,
        worker: &Worker,
        round: usize,
        observer: &dyn CampaignObserver,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<CampaignOutcome, Error> {
        let directory = worker.directory();
        let journal = ConfinedPath::new(&directory).join(format!("journal-{}.jsonl", round + 1));
        let (journal, past) = resume_journal(&journal, worker.system(), observer)?;
        let runs = many(self.order.len(), "run");
        let done = past.done.len();
        observer.note(&format!(
            "shard {}: {runs}, {done} already done; working in {}",
            worker.shard(),
            directory.display()
        ));
        // Storing a run costs more than simulating it, so the shards share the limit.
        let kept = KEPT_PER_CELL.div_ceil(worker.shard().count());
        let executor = LocalExecutor::new(self, observer, interrupted.clone()).storing(directory, kept);
        let stop = || *interrupted.borrow();
        let work = CampaignRunner { plan: self.plan, executor: &executor, observer, stop: &stop };
        Ok(work.run(&self.order, journal, &past, self.limits)?)
    }

    /// Publishes the results of a shard, with the runs that are not valid. A campaign has one round, a gate may have more.
    /// `machine` describes this machine, for a gate.
    ///
    /// # Errors
    /// Fails if the results cannot be written. The error says where they are.
    pub fn publish(
        &self,
        worker: Worker,
        rounds: &[CampaignOutcome],
        machine: Option<String>,
        note: NoteCallback<'_>,
    ) -> Result<PublishedShard, Error> {
        let of_round = |(worked, round): (&CampaignOutcome, u8)| JobSummary::all(self.plan, worked, round);
        let mut rows: Vec<JobSummary> = rounds.iter().zip(0..=u8::MAX).flat_map(of_round).collect();
        for row in rows.iter_mut().filter(|row| row.verdict == Verdict::Valid) {
            row.directory = None;
        }
        let later: usize = rounds.iter().skip(1).map(|worked| worked.done.len()).sum();
        let first = rounds.first();
        let outcome = Outcome {
            totals: Totals {
                ended: first.map_or(CampaignStopReason::Interrupted, |worked| worked.ended.clone()),
                not_reached: first
                    .map(|worked| UnreachedCoveragePoints::new(self.plan, worked))
                    .unwrap_or_default(),
                machine,
            },
            tests: &rows,
            planned: (self.order.len() + later) as u64,
            runs: rows.iter().filter_map(|row| row.directory.as_deref()).collect(),
            interrupted: rounds.iter().any(|worked| worked.ended == CampaignStopReason::Interrupted),
        };
        let mut published = worker.publish(&outcome, note)?;
        if let Some(first) = first
            && !published.interrupted
        {
            published.verdict = self.shard_verdict(first);
        }
        Ok(published)
    }

    /// The worst verdict of the jobs of a shard. Cells that expect a violation do not count, because only all shards together can
    /// show whether they have found it. The same goes for thin runs.
    fn shard_verdict(&self, worked: &CampaignOutcome) -> Verdict {
        let mut verdict = Verdict::Valid;
        for job in &self.order {
            if self.plan.cell(*job).is_some_and(|cell| cell.expected_violation().is_none()) {
                match worked.done.get(job) {
                    Some(result) if result.is_thin() => {}
                    Some(result) => verdict = verdict.max(result.verdict),
                    None => verdict = verdict.max(Verdict::Unknown),
                }
            }
        }
        verdict
    }
}

/// A campaign that was merged from shards and stored.
pub struct MergedCampaign {
    /// The directory with the summary and the page.
    pub directory: CampaignDirectory,
    /// The results of all shards, or of the first round of a gate.
    pub summary: Summary,
    /// The later rounds of a gate.
    pub again: Vec<Summary>,
    /// The machines on which the shards of a gate ran.
    pub machines: Vec<String>,
}

/// Merges the shards of a campaign or a gate, and stores the summary, the page and the runs in `results`. `divide` is how the
/// shards were divided.
///
/// # Errors
/// Fails if the shards do not belong together, or if the summary cannot be written.
pub fn merge(
    catalog: &Catalog,
    (shards, settings): (&Shards, &CampaignSettings),
    divide: fn(&Plan) -> ShardAllocation,
    results: &Path,
    note: NoteCallback<'_>,
) -> Result<MergedCampaign, Error> {
    let plan = settings.plan().map_err(|why| as_failure(shards.wrong_settings(why.to_string())))?;
    let division = divide(&plan);
    let mut merged: MergedResults<Totals, JobSummary> =
        shards.merge(|shard, row: &JobSummary| division.has(shard, row.job)).map_err(as_failure)?;
    note_attempts(&merged, note);
    import_runs(catalog, &plan, &mut merged, results, note);
    let record = record(&plan, shards, &merged.attempts)?;
    let machines =
        merged.attempts.iter().filter_map(|attempt| attempt.header.totals.machine.clone()).collect();
    let (summary, again) = summaries(&plan, &record, merged);
    let text = shards.first().get(ShardSetDefinition::CAMPAIGN_FILE).unwrap_or_else(|error| {
        note(&format!("the stored copy of the campaign file is missing: {error}"));
        Vec::new()
    });
    let directory =
        CampaignDirectory::create(results, &time_stamp(), &record, &String::from_utf8_lossy(&text))?;
    let _lock = DirectoryLock::new(directory.root())?;
    directory.write_summary(&summary)?;
    ordalia_report::render_campaign(&summary, &directory.page())?;
    Ok(MergedCampaign { directory, summary, again, machines })
}

/// The record of the plan, with the build of the workers and the start of the first.
fn record(plan: &Plan, shards: &Shards, attempts: &[Attempt<Totals>]) -> Result<PlanRecord, Error> {
    let own = PlanRecord::new(plan);
    let settings = shards.settings::<IgnoredAny>().map_err(as_failure)?;
    let started =
        attempts.iter().map(|attempt| &attempt.header.started).min().unwrap_or(&own.started).clone();
    Ok(PlanRecord { version: settings.version, binary: settings.build, started, ..own })
}

/// Returns the summaries of the first round and of the later rounds.
fn summaries(
    plan: &Plan,
    record: &PlanRecord,
    merged: MergedResults<Totals, JobSummary>,
) -> (Summary, Vec<Summary>) {
    let MergedResults { attempts, tests, gaps, .. } = merged;
    let mut rows: Vec<JobSummary> = tests.into_iter().map(|(_, row)| row).collect();
    let later = rows.split_off(rows.partition_point(|row| row.round == 0));
    let of_round = |rows: &[JobSummary]| {
        let rows = rows.to_vec();
        let not_reached = UnreachedCoveragePoints::default();
        Summary::from_results(
            plan,
            record,
            Results { rows, not_reached, ended: CampaignStopReason::All, gaps: Vec::new() },
        )
    };
    let again = later.chunk_by(|a, b| a.round == b.round).map(of_round).collect();
    let mut not_reached = UnreachedCoveragePoints::default();
    for attempt in &attempts {
        not_reached.merge(&attempt.header.totals.not_reached);
    }
    // An interrupted shard is a gap. The merged campaign itself cannot be resumed.
    let mut ends = attempts.iter().map(|attempt| &attempt.header.totals.ended);
    let early =
        ends.find(|ended| matches!(ended, CampaignStopReason::Stopped(_) | CampaignStopReason::OutOfTime));
    let ended = match early {
        Some(ended) if (rows.len() as u64) < plan.job_count() => ended.clone(),
        _ => CampaignStopReason::All,
    };
    (Summary::from_results(plan, record, Results { rows, not_reached, ended, gaps }), again)
}

/// Copies the stored runs, of a simulated cell those with the lowest seeds. A run that cannot be copied keeps its verdict.
fn import_runs(
    catalog: &Catalog,
    plan: &Plan,
    merged: &mut MergedResults<Totals, JobSummary>,
    results: &Path,
    note: NoteCallback<'_>,
) {
    let mut kept: BTreeMap<usize, u32> = BTreeMap::new();
    for (attempt, row) in &mut merged.tests {
        let Some(run) = row.directory.take() else { continue };
        let is_simulated = plan.cell(row.job).is_some_and(|cell| cell.plan.is_simulated());
        let count = kept.entry(row.job.cell).or_default();
        if is_simulated && *count == KEPT_PER_CELL {
            continue;
        }
        match import_run(catalog, &merged.attempts[*attempt], &run, results) {
            Ok(directory) => (row.directory, *count) = (Some(directory), *count + 1),
            Err(failure) => note(&format!("cannot copy the run for seed {}: {failure}", row.job.seed)),
        }
    }
}

fn import_run(
    catalog: &Catalog,
    attempt: &Attempt<Totals>,
    run: &str,
    results: &Path,
) -> Result<String, Error> {
    let directory = import(attempt, run, results)?;
    let root = results.join(&directory);
    // A shrunk test cannot be repeated from its seed.
    if SimTest::read(catalog, &root).is_ok_and(|test| test.command.is_none()) {
        replace_command(catalog, &RunDirectory::open(&root)?)?;
    }
    Ok(directory)
}
