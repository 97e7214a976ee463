//! The shards of a gate.

use std::path::Path;

use ordalia::Catalog;
use ordalia::campaign::MergedCampaign;
use ordalia::shard::Worker;
use ordalia_campaign::gate::order::order;
use ordalia_campaign::gate::{Baseline, Concern, compare};
use ordalia_campaign::shard::Shard;
use ordalia_campaign::{Division, Plan, PlanRecord, Summary};
use ordalia_checker::Verdict;

use super::machine::machine;
use super::{campaign, outputs, rounds};
use crate::args::{GateArgs, GateOutputArgs};
use crate::commands::campaign::Display;
use crate::commands::shard::print_note;
use crate::commands::{interrupt, shard};
use crate::exit::Outcome;

/// Runs the jobs of one shard, with the further rounds that its real cells need. Its verdict is that of its new findings: metrics
/// and missing findings can be judged only with all seeds.
pub fn run(
    catalog: &Catalog,
    (plan, text): (&Plan, &str),
    baseline: &Baseline,
    own: Shard,
    args: &GateArgs,
) -> Outcome {
    shard::check_count(own.count(), plan.job_count(), "run")?;
    let division = Division::of_gate(plan);
    let mut jobs = order(plan, baseline);
    jobs.retain(|job| division.has(own, *job));
    let first = campaign(catalog, plan, text, jobs.clone(), args, args.budget);
    let definition = first.gate_definition(own.count(), baseline, args.any_machine)?;
    let worker = Worker::begin(&shard::assignment(own, &args.results)?, definition, false)?;
    let interrupted = interrupt::flag("publishing the results so far")?;
    let record = PlanRecord::new(plan);
    let mut worked = Vec::new();
    let (found, _) = rounds(plan, baseline, jobs, args, |jobs, budget| {
        let round = campaign(catalog, plan, text, jobs, args, budget);
        let done = round.run_shard(&worker, worked.len(), &Display::new(args.plain), &interrupted)?;
        let summary = Summary::new(plan, &record, &done);
        worked.push(done);
        Ok(summary)
    })?;
    let published = first.publish(worker, &worked, Some(machine()), &print_note)?;
    let new = found.concerns.iter().filter(|concern| matches!(concern, Concern::NewFinding { .. }));
    let least = if published.interrupted { Verdict::Unknown } else { Verdict::Valid };
    let verdict = new.map(Concern::verdict).fold(least, Verdict::max);
    shard::print(own, verdict, &published, "run")?;
    Ok(Some(verdict))
}

/// Compares merged shards with their baseline. Metrics of real runs count only if all shards ran on the machine of the baseline,
/// or with `any_machine`.
pub fn conclude_merged(
    merged: &MergedCampaign,
    (baseline, any_machine): (&Baseline, bool),
    results: &Path,
    output: &GateOutputArgs,
) -> Outcome {
    if merged.summary.totals.jobs > Plan::MAX_LISTED {
        return Err(super::too_large(merged.summary.totals.jobs));
    }
    let other = merged.machines.iter().find(|machine| **machine != baseline.machine).filter(|_| !any_machine);
    let found = compare(&merged.summary, &merged.again, baseline, other.map(String::as_str));
    let verdict = found.verdict();
    outputs::print(found, results, output)?;
    Ok(Some(verdict))
}
