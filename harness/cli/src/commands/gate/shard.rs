//! The shards of a gate.

use std::path::Path;

use ordalia::Catalog;
use ordalia::campaign::Campaign;
use ordalia::shard::{Assignment, Worker};
use ordalia_campaign::gate::{Expectations, GateIssue};
use ordalia_campaign::shard::Shards;
use ordalia_campaign::{CampaignSettings, Plan, PlanRecord, ShardAllocation, Summary};
use ordalia_checker::Verdict;

use super::{Gate, outputs, outputs_of};
use crate::args::GateArgs;
use crate::commands::batch::{self, BatchSize, BundledFile, Outputs, Submitter, print_note};
use crate::commands::campaign::{Display, carried};
use crate::commands::interrupt;
use crate::exit::Outcome;
use crate::view::waiting;

/// Runs one shard of a gate, or submits all of them. The campaign is from this file.
pub(super) fn distribute(whole: Campaign<'_>, file: &Path, gate: &Gate<'_>, args: &GateArgs) -> Outcome {
    let Campaign { catalog, plan, text, .. } = whole;
    let outputs = outputs_of(args);
    let size = BatchSize { count: plan.job_count(), unit: "run" };
    if let Some(assignment) = batch::assignment(&args.batch, &outputs, size)? {
        return run_shard(whole, gate, &assignment, args);
    }
    let Some((on, baseline)) = args.batch.on.zip(args.baseline.as_ref()) else { return Ok(None) };

    let define = |shards| whole.gate_definition(shards, gate.expectations);
    // The copy includes the accepted findings.
    let baseline_file = BundledFile {
        path: baseline.display().to_string(),
        name: "baseline.json".to_owned(),
        text: serde_json::to_string(&gate.expectations.baseline)?,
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
fn run_shard(mut own: Campaign<'_>, gate: &Gate<'_>, assignment: &Assignment, args: &GateArgs) -> Outcome {
    let division = ShardAllocation::for_gate(own.plan);
    own.order.retain(|job| division.has(assignment.shard, *job));
    let worker =
        Worker::begin(assignment, own.gate_definition(assignment.shard.count(), gate.expectations)?)?;
    let interrupted = interrupt::flag("publishing the results so far")?;
    let worked = own.run_shard(&worker, &Display::new(args.plain), &interrupted)?;

    let mut published = own.publish(worker, &worked, Some(gate.machine.clone()), &print_note)?;
    let found = gate.compare(&Summary::new(own.plan, &PlanRecord::new(own.plan), &worked));
    let new_findings = found.issues.iter().filter(|issue| matches!(issue, GateIssue::NewFinding { .. }));
    let min_verdict = if published.interrupted { Verdict::Unknown } else { Verdict::Valid };
    published.verdict = new_findings.map(GateIssue::verdict).fold(min_verdict, Verdict::max);
    batch::conclude_shard(assignment, &published, "run")
}

/// Merges the shards of a gate, and compares them with their baseline.
pub fn merge(
    catalog: &Catalog,
    shards: &Shards,
    settings: &CampaignSettings,
    expectations: &Expectations,
    outputs: &Outputs,
) -> Outcome {
    let merged = waiting("merging", || {
        ordalia::campaign::merge(
            catalog,
            (shards, settings),
            Some(expectations),
            &outputs.results,
            &print_note,
        )
    })?;
    if merged.summary.totals.jobs > Plan::MAX_LISTED {
        return Err(super::too_large(merged.summary.totals.jobs));
    }
    outputs::print(expectations.compare(&merged.summary, &merged.machine), outputs)?;
    Ok(merged.summary.verdict_of_gate())
}
