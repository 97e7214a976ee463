//! The shards of a campaign or of a gate.

use std::collections::BTreeMap;
use std::path::Path;

use ordalia_campaign::gate::Expectations;
use ordalia_campaign::shard::{Attempt, MergedResults, Shards};
use ordalia_campaign::{
    CampaignDirectory, CampaignObserver, CampaignOutcome, CampaignSettings, CampaignStopReason, Plan,
    PlanRecord, Results, Row, ShardAllocation, Summary, UnreachedCoveragePoints,
};
use ordalia_checker::Verdict;
use ordalia_history::verdict::text::many;
use ordalia_store::record::{ConfinedPath, DirectoryLock, RunDirectory, time_stamp};
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::executor::{KEPT_PER_CELL, LocalExecutor};
use super::{Campaign, open_journal};
use crate::run::SimTest;
use crate::shard::{
    NoteCallback, Outcome, PublishedShard, ShardSetDefinition, ShardedBatch, Worker, as_failure, import_runs,
    merge_shards, replace_command,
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
        expectations: &Expectations,
    ) -> Result<ShardSetDefinition, Error> {
        self.define(shards, |campaign| ShardedBatch::Gate { campaign, expectations: expectations.clone() })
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

    /// Runs jobs in a worker's directory, skipping any already in its journal. [`Campaign::order`]
    /// must contain only jobs from the worker's shard. Stops cleanly when `interrupted` becomes true.
    ///
    /// # Errors
    /// Fails if the journal cannot be written.
    pub fn run_shard(
        &self,
        worker: &Worker,
        observer: &dyn CampaignObserver,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<CampaignOutcome, Error> {
        let directory = worker.directory();
        let (journal, earlier) =
            open_journal(ConfinedPath::new(&directory).join("journal.jsonl"), worker.system(), observer)?;
        let runs = many(self.order.len(), "run");
        let done = earlier.rows.len();
        observer.note(&format!(
            "shard {}: {runs}, {done} already done; working in {}",
            worker.shard(),
            directory.display()
        ));
        // Storing a run costs more than simulating it, so the shards share the limit.
        let kept = KEPT_PER_CELL.div_ceil(worker.shard().count());
        let executor = LocalExecutor::new(self, observer, interrupted.clone()).storing(directory, kept);
        self.run_jobs(&executor, (&journal, earlier), &PlanRecord::new(self.plan), observer, interrupted)
    }

    /// Publishes the results of a shard, with the runs that are not valid. `machine` describes this machine, for a gate.
    ///
    /// # Errors
    /// Fails if the results cannot be written. The error says where they are.
    pub fn publish(
        &self,
        worker: Worker,
        worked: &CampaignOutcome,
        machine: Option<String>,
        note: NoteCallback<'_>,
    ) -> Result<PublishedShard, Error> {
        let mut rows = worked.rows(self.plan);
        for row in rows.iter_mut().filter(|row| row.verdict == Verdict::Valid) {
            row.directory = None;
        }
        let not_reached = UnreachedCoveragePoints::new(self.plan, worked);
        let outcome = Outcome {
            totals: Totals { ended: worked.ended.clone(), not_reached, machine },
            tests: &rows,
            planned: (self.order.len() + rows.iter().filter(|row| row.round > 0).count()) as u64,
            interrupted: worked.ended == CampaignStopReason::Interrupted,
        };
        let mut published = worker.publish(&outcome, note)?;
        if !published.interrupted {
            published.verdict = self.shard_verdict(worked);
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
    /// The results of all shards.
    pub summary: Summary,
    /// For a gate, a machine on which a shard ran. It is the baseline's only if all of them ran there.
    pub machine: String,
}

/// Merges the shards of a campaign, or of a gate with these expectations. Stores the summary, the page and the runs in `results`.
///
/// # Errors
/// Fails if the shards do not belong together, or if the summary cannot be written.
pub fn merge(
    catalog: &Catalog,
    (shards, settings): (&Shards, &CampaignSettings),
    gate: Option<&Expectations>,
    results: &Path,
    note: NoteCallback<'_>,
) -> Result<MergedCampaign, Error> {
    let plan = settings.plan().map_err(|why| as_failure(shards.wrong_settings(why.to_string())))?;
    let division =
        if gate.is_some() { ShardAllocation::for_gate(&plan) } else { ShardAllocation::for_campaign(&plan) };
    let job_of = plan.job_finder();
    let mut merged: MergedResults<Totals, Row> =
        merge_shards(shards, |shard, row| job_of(row).is_some_and(|job| division.has(shard, job)), note)?;

    // Of a simulated cell, the runs with the lowest seeds are copied.
    let mut copied = BTreeMap::<usize, u32>::new();
    let is_wanted = |row: &Row| {
        let Some(job) = job_of(row) else { return false };
        let count = copied.entry(job.cell).or_default();
        *count += 1;
        *count <= KEPT_PER_CELL || !plan.cells[job.cell].plan.is_simulated()
    };
    // A shrunk test cannot be repeated from its seed.
    let adapt = |run: &RunDirectory| match SimTest::read(catalog, run.root()) {
        Ok(test) if test.command.is_none() => replace_command(catalog, run),
        _ => Ok(()),
    };
    for failure in import_runs(&mut merged, results, is_wanted, adapt) {
        note(&failure);
    }

    let record = record(&plan, shards, &merged.attempts)?;
    let recorded_on = gate.map(|gate| gate.baseline.machine.clone()).unwrap_or_default();
    let mut machines = merged.attempts.iter().filter_map(|attempt| attempt.header.totals.machine.clone());
    let machine = machines.find(|machine| *machine != recorded_on).unwrap_or(recorded_on);
    let mut summary = summary(&plan, &record, merged);
    if let Some(gate) = gate {
        gate.compare(&summary, &machine).record_in(&mut summary);
    }
    let text = shards.first().get(ShardSetDefinition::CAMPAIGN_FILE).unwrap_or_else(|error| {
        note(&format!("the stored copy of the campaign file is missing: {error}"));
        Vec::new()
    });
    let directory =
        CampaignDirectory::create(results, &time_stamp(), &record, &String::from_utf8_lossy(&text))?;
    let _lock = DirectoryLock::new(directory.root())?;
    directory.write_summary(&summary)?;
    ordalia_report::render_campaign(&summary, &directory.page())?;
    Ok(MergedCampaign { directory, summary, machine })
}

/// The record of the plan, with the build of the workers and the start of the first.
fn record(plan: &Plan, shards: &Shards, attempts: &[Attempt<Totals>]) -> Result<PlanRecord, Error> {
    let own = PlanRecord::new(plan);
    let settings = shards.settings::<IgnoredAny>().map_err(as_failure)?;
    let started =
        attempts.iter().map(|attempt| &attempt.header.started).min().unwrap_or(&own.started).clone();
    Ok(PlanRecord { version: settings.version, binary: settings.build, started, ..own })
}

fn summary(plan: &Plan, record: &PlanRecord, merged: MergedResults<Totals, Row>) -> Summary {
    let MergedResults { attempts, tests, gaps, .. } = merged;
    let rows = Vec::from_iter(tests.into_iter().map(|(_, row)| row));
    let mut not_reached = UnreachedCoveragePoints::default();
    for attempt in &attempts {
        not_reached.merge(&attempt.header.totals.not_reached);
    }
    // An interrupted shard is a gap. The merged campaign itself cannot be resumed.
    let mut ends = attempts.iter().map(|attempt| &attempt.header.totals.ended);
    let early =
        ends.find(|ended| matches!(ended, CampaignStopReason::Stopped(_) | CampaignStopReason::OutOfTime));
    let ended = match early {
        Some(ended) if (rows.iter().filter(|row| row.round == 0).count() as u64) < plan.job_count() => {
            ended.clone()
        }
        _ => CampaignStopReason::All,
    };
    Summary::from_results(plan, record, Results { rows, not_reached, ended, gaps })
}
