//! The shards of a gate.

use std::path::Path;

use ordalia::Catalog;
use ordalia::campaign::Campaign;
use ordalia::shard::{Assignment, Worker};
use ordalia_campaign::gate::order::order;
use ordalia_campaign::gate::{Baseline, GateIssue, compare};
use ordalia_campaign::shard::Shards;
use ordalia_campaign::{CampaignSettings, Plan, PlanRecord, ShardAllocation, Summary};
use ordalia_checker::Verdict;

use super::machine::machine;
use super::{outputs, outputs_of, round, rounds};
use crate::args::GateArgs;
use crate::commands::batch::{self, BatchSize, BundledFile, Outputs, Submitter, print_note};
use crate::commands::campaign::{Display, carried};
use crate::commands::interrupt;
use crate::exit::Outcome;
use crate::view::waiting;

/// Runs one shard of a gate, or submits all of them. The campaign has this plan, this text and this file.
pub fn distribute(
    catalog: &Catalog,
    (plan, text, file): (&Plan, &str, &Path),
    baseline: &Baseline,
    args: &GateArgs,
) -> Outcome {
    let outputs = outputs_of(args);
    let size = BatchSize { count: plan.job_count(), unit: "run" };
    let whole = Campaign {
        timings: baseline.timings(),
        ..round(catalog, plan, text, order(plan, baseline), args, None)
    };
    if let Some(assignment) = batch::assignment(&args.batch, &outputs, size)? {
        return run_shard(whole, baseline, &assignment, args);
    }
    let Some(on) = args.batch.on else { return Ok(None) };

    let define = |shards| whole.gate_definition(shards, baseline, args.any_machine);
    let baseline_file = BundledFile {
        path: args.baseline.display().to_string(),
        name: "baseline.json".to_owned(),
        text: serde_json::to_string(baseline)?,
    };
    let mut submitter = Submitter {
        schedulers: plan.schedulers.clone(),
        files: vec![carried(file, plan, text), baseline_file],
        has_job_for_each_cpu: plan.jobs.is_none(),
        ..Submitter::new(catalog, &args.batch, &outputs, size, &define)
    };
    // A copy of the baseline does not lie beside its campaign.
    if args.campaign.is_none() {
        submitter.words = vec!["--campaign".to_owned(), file.display().to_string()];
    }
    submitter.submit(on)
}

/// Runs one shard's jobs, plus any reruns that its native cells require. The verdict reflects only new
/// findings, because judging metrics and missing findings requires all seeds.
fn run_shard(
    mut own: Campaign<'_>,
    baseline: &Baseline,
    assignment: &Assignment,
    args: &GateArgs,
) -> Outcome {
    let plan = own.plan;
    let division = ShardAllocation::for_gate(plan);
    own.order.retain(|job| division.has(assignment.shard, *job));
    let definition = own.gate_definition(assignment.shard.count(), baseline, args.any_machine)?;
    let worker = Worker::begin(assignment, definition)?;
    let interrupted = interrupt::flag("publishing the results so far")?;

    let record = PlanRecord::new(plan);
    let mut worked = Vec::new();
    let (found, _) = rounds(plan, baseline, own.order.clone(), args, |jobs, budget| {
        // Each round of a shard has a journal of its own, so all of them can be resumed.
        let round = Campaign {
            timings: baseline.timings(),
            ..round(own.catalog, plan, own.text, jobs, args, budget)
        };
        let done = round.run_shard(&worker, worked.len(), &Display::new(args.plain), &interrupted)?;
        let summary = Summary::new(plan, &record, &done);
        worked.push(done);
        Ok(summary)
    })?;

    let mut published = own.publish(worker, &worked, Some(machine()), &print_note)?;
    let new_findings = found.issues.iter().filter(|issue| matches!(issue, GateIssue::NewFinding { .. }));
    let min_verdict = if published.interrupted { Verdict::Unknown } else { Verdict::Valid };
    published.verdict = new_findings.map(GateIssue::verdict).fold(min_verdict, Verdict::max);
    batch::conclude_shard(assignment, &published, "run")
}

/// Merges the shards of a gate, and compares them with their baseline. The times of real runs count only if all shards ran on the
/// machine of the baseline, or with `any_machine`.
pub fn merge(
    catalog: &Catalog,
    shards: &Shards,
    settings: &CampaignSettings,
    baseline: &Baseline,
    any_machine: bool,
    outputs: &Outputs,
) -> Outcome {
    let merged = waiting("merging", || {
        ordalia::campaign::merge(
            catalog,
            (shards, settings),
            ShardAllocation::for_gate,
            &outputs.results,
            &print_note,
        )
    })?;
    if merged.summary.totals.jobs > Plan::MAX_LISTED {
        return Err(super::too_large(merged.summary.totals.jobs));
    }
    let other_machine = merged.machines.iter().find(|machine| !any_machine && **machine != baseline.machine);
    let found = compare(&merged.summary, &merged.again, baseline, other_machine.map(String::as_str));
    let verdict = found.verdict();
    outputs::print(found, outputs)?;
    Ok(Some(verdict))
}
