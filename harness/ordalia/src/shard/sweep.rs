//! Sweep shards. They store no runs, because a simulated test can be reproduced from its seed. The merge
//! shrinks the first failure, just as a single-machine sweep does.

use std::ops::Range;

use ordalia_campaign::Row;
use ordalia_campaign::shard::{MergedResults, Shards};
use ordalia_node::Assertions;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

use super::worker::Outcome;
use super::{
    Assignment, NoteCallback, PublishedShard, ShardSetDefinition, ShardedBatch, SweepSettings, Worker,
    as_failure, merge_shards,
};
use crate::resume::{ResumeOptions, plan_fingerprint};
use crate::run::SimTests;
use crate::sweep::{Sweep, SweepSummary, SweepWatcher};
use crate::{Catalog, Error};

#[derive(Serialize, Deserialize)]
struct Totals {
    wall_s: f64,
    assertions: Assertions,
}

impl SweepSettings {
    /// Defines `shards` shards of this sweep.
    ///
    /// # Errors
    /// Fails if this executable cannot be read.
    pub fn definition(&self, shards: u32) -> Result<ShardSetDefinition, Error> {
        ShardSetDefinition::new(
            ShardedBatch::Sweep(Box::new(self.clone())),
            shards,
            [&self.plan],
            plan_fingerprint([&self.plan]),
        )
    }

    fn sweep<'a>(&self, tests: &'a SimTests, seeds: Range<u64>, jobs: usize) -> Sweep<'a> {
        let Self { fail_fast, check_determinism, requires_points, .. } = *self;
        Sweep { tests, seeds, jobs, time: None, fail_fast, check_determinism, requires_points, resume: None }
    }
}

/// Runs the seeds of one shard on `jobs` threads, and publishes their results.
///
/// # Errors
/// Fails if the sweep fails, or if the results cannot be published.
pub fn sweep_shard(
    settings: &SweepSettings,
    tests: &SimTests,
    assignment: &Assignment,
    jobs: usize,
    watcher: SweepWatcher<'_>,
) -> Result<PublishedShard, Error> {
    let worker = Worker::begin(assignment, settings.definition(assignment.shard.count())?)?;
    let directory = worker.directory();
    let seeds = assignment.shard.part(&settings.seeds);
    let planned = seeds.end - seeds.start;
    let resume =
        Some(ResumeOptions { directory: &directory, fresh: false, is_unchanged: assignment.is_unchanged });
    let sweep = Sweep { resume, ..settings.sweep(tests, seeds, jobs) };

    let mut results = Vec::new();
    let swept = sweep.run_each(watcher, &mut |result| results.push(result.clone()))?;
    let totals = Totals { wall_s: swept.wall_s, assertions: swept.assertions };
    let outcome = Outcome { totals, tests: &results, planned, interrupted: swept.interrupted };
    worker.publish(&outcome, watcher.note)
}

/// Merges a sweep's shards, and returns its tests and result. The wall time is taken from the slowest shard.
///
/// # Errors
/// Fails if the shards do not belong together, or if this binary would simulate different tests than they
/// did.
pub fn merge_sweep(
    catalog: &Catalog,
    shards: &Shards,
    settings: &SweepSettings,
    note: NoteCallback<'_>,
) -> Result<(SimTests, SweepSummary), Error> {
    let stored = shards.settings::<IgnoredAny>().map_err(as_failure)?;
    let wrong = |why: String| as_failure(shards.wrong_settings(why));
    settings.plan.check().map_err(|error| wrong(error.to_string()))?;
    let tests = SimTests::with_all_workloads(catalog, &settings.plan)?;
    let own = settings.definition(stored.shards)?;
    if own.checksum != shards.checksum() {
        return Err(wrong(format!(
            "merging a sweep replays its failures, which requires the workers' build ({}) and \
             schedule; this is build {}",
            stored.build, own.build
        )));
    }
    let merged: MergedResults<Totals, Row> =
        merge_shards(shards, |shard, row| shard.part(&settings.seeds).contains(&row.seed), note)?;
    let mut swept = settings.sweep(&tests, settings.seeds.clone(), 1).empty();
    for (_, result) in &merged.tests {
        swept.add(result);
    }
    for Totals { wall_s, assertions } in merged.attempts.iter().map(|attempt| &attempt.header.totals) {
        swept.wall_s = swept.wall_s.max(*wall_s);
        swept.assertions.merge(assertions);
    }
    let is_whole = swept.ran == settings.seeds.end.saturating_sub(settings.seeds.start);
    swept.interrupted = !(is_whole || settings.fail_fast && !swept.failures.is_empty());
    swept.gaps = merged.gaps;
    swept.conclude(&settings.seeds);
    Ok((tests, swept))
}
